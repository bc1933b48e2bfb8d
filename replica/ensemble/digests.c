/* Detects divergence between servers. The leader periodically sends its digests
 * (own_digests.c), and learners compare them with theirs. A learner reports a
 * difference to the leader, which finds out who is wrong (dispute.c). */
#include "replica/replica_internal.h"

static const struct inspect_digest *digest_at(const struct replica *r,
                                              zxid_t zxid)
{
    for (size_t i = r->digests.count; i > 0; i--) {
        if (r->digests.items[i - 1].zxid == zxid) {
            return &r->digests.items[i - 1];
        }
    }
    return NULL;
}

/* Sends this learner's digest at zxid to the leader. */
static void send_report(struct replica *r, zxid_t zxid, bool poll)
{
    const struct inspect_digest *ours = digest_at(r, zxid);
    struct peer_msg *msg;

    /* The leader repeats an unanswered poll, and sends further digests. */
    if (!to_leader_is_ready(r)) {
        return;
    }
    msg = peer_send(r, r->role.leader_id, PEER_DIGEST);
    msg->zxid = zxid;
    msg->digest.poll = poll;
    msg->digest.unknown = ours == NULL;
    msg->digest.corrupt = r->digests.check == SELF_CHECK_FAILED;
    if (ours != NULL) {
        msg->digest.tree = ours->digest;
        msg->digest.sessions = ours->sessions;
    }
}

void digest_tick(struct replica *r)
{
    enum zab_role role = zab_role(r->zab);

    if (tree_is_corrupt(r) && !r->role.leading &&
        (role == ZAB_FOLLOWING || role == ZAB_OBSERVING) &&
        !dispute_is_open(&r->dispute)) {
        send_report(r, r->zxid_delivered, false);
    }
}

static void answer_poll(struct replica *r)
{
    struct digests *digests = &r->digests;

    if (digests->polled != 0 && digests->polled <= r->zxid_delivered &&
        digests->check != SELF_CHECK_DUE &&
        (digests->polled < r->zxid_delivered ||
         digest_at(r, digests->polled) != NULL || digest_record_latest(r))) {
        send_report(r, digests->polled, true);
        digests->polled = 0;
    }
}

/* Stops serving, and tells zab to resynchronize from a snapshot. */
static void give_up_data(struct replica *r, const struct inspect_digest *ours,
                         const struct inspect_digest *theirs)
{
    replica_log(
        r, REPLICA_ERROR, "diverged",
        "zxid=0x%llx tree=%016llx tree_leader=%016llx "
        "sessions=%016llx sessions_leader=%016llx",
        (unsigned long long)theirs->zxid, (unsigned long long)ours->digest,
        (unsigned long long)theirs->digest, (unsigned long long)ours->sessions,
        (unsigned long long)theirs->sessions);
    r->digests.polled = 0;
    role_set_serving(r, false);
    replica_step_zab(r, &(struct zab_input){.type = ZAB_IN_DIVERGED,
                                            .peer_id = r->role.leader_id});
}

/* Compares this server's digest with the leader's, once the zxid of the
 * leader's digest has been applied here. */
static void compare_with_leader(struct replica *r)
{
    const struct inspect_digest theirs = r->digests.leader, *ours;
    const struct inspect_digest unknown = {0};
    bool differs;

    if (theirs.zxid == 0 || theirs.zxid > r->zxid_delivered) {
        return;
    }
    r->digests.leader.zxid = 0;
    ours = digest_at(r, theirs.zxid);
    if (ours == NULL && tree_is_corrupt(r) && r->digests.confirmed) {
        ours = &unknown; /* No comparison is needed. */
    }
    if (ours == NULL || r->load.tree_outdated) {
        return; /* A received snapshot is about to replace an outdated tree. */
    }
    differs =
        ours->digest != theirs.digest || ours->sessions != theirs.sessions;
    if (r->digests.confirmed &&
        (differs || r->digests.check == SELF_CHECK_FAILED)) {
        give_up_data(r, ours, &theirs);
    } else if (differs) {
        send_report(r, theirs.zxid, false);
    }
}

void digest_send_or_compare(struct replica *r)
{
    const struct inspect_digest *ours = &r->digests.items[r->digests.count - 1];
    uint64_t learners;

    if (!r->role.leading) {
        compare_with_leader(r);
        answer_poll(r);
        return;
    }
    learners = zab_synced_learners(r->zab);
    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        if ((learners >> i & 1) != 0) {
            identities_fill_digest(
                r, dispute_send_digest(r, zab_member_id(r->zab, i), ours));
        }
    }
}

/* Handles a digest from the leader. Only the latest one is kept, because a tree
 * that has diverged stays different, so any later comparison detects the
 * divergence. */
void digest_on_message(struct replica *r, const struct peer_msg *msg)
{
    identities_on_digest(r, msg);
    dispute_on_leader_digest(r, msg);
    if (msg->digest.poll) {
        r->digests.polled = msg->zxid;
        answer_poll(r);
        return;
    }
    r->digests.leader = (struct inspect_digest){msg->zxid, msg->digest.tree,
                                                msg->digest.sessions};
    r->digests.confirmed = msg->digest.confirmed;
    compare_with_leader(r);
}
