/* Detects divergence between servers. Every server periodically records digests
 * of its tree and sessions, and learners compare theirs with the leader's. */
#include "replica/replica_internal.h"

void digest_record_current(struct replica *r)
{
    if (r->digests.count == DIGESTS_MAX) {
        memmove(r->digests.items, r->digests.items + 1,
                (DIGESTS_MAX - 1) * sizeof(r->digests.items[0]));
        r->digests.count--;
    }
    r->digests.items[r->digests.count++] =
        (struct inspect_digest){.zxid = r->zxid_delivered,
                                .digest = tree_digest(r->tree),
                                .sessions = session_digest(r->sessions)};
}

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

/* Compares this server's digest with the leader's, once the zxid of the
 * leader's digest has been applied here. On a mismatch, stops serving and tells
 * zab to resynchronize. */
static void compare_with_leader(struct replica *r)
{
    const struct inspect_digest *ours;
    struct peer_msg theirs = r->digests.leader_digest;

    if (theirs.zxid == 0 || theirs.zxid > r->zxid_delivered) {
        return;
    }
    r->digests.leader_digest.zxid = 0;
    ours = digest_at(r, theirs.zxid);
    if (ours == NULL || (ours->digest == theirs.digest.tree &&
                         ours->sessions == theirs.digest.sessions)) {
        return;
    }
    replica_log(r, REPLICA_ERROR, "diverged",
                "zxid=0x%llx tree=%016llx tree_leader=%016llx "
                "sessions=%016llx sessions_leader=%016llx",
                (unsigned long long)theirs.zxid,
                (unsigned long long)ours->digest,
                (unsigned long long)theirs.digest.tree,
                (unsigned long long)ours->sessions,
                (unsigned long long)theirs.digest.sessions);
    role_set_serving(r, false);
    replica_step_zab(r, &(struct zab_input){.type = ZAB_IN_DIVERGED});
}

void digest_send_or_compare(struct replica *r)
{
    const struct inspect_digest *ours = &r->digests.items[r->digests.count - 1];
    uint64_t learners;

    if (!r->role.leading) {
        compare_with_leader(r);
        return;
    }
    learners = zab_synced_learners(r->zab);
    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        struct peer_msg *msg;

        if ((learners >> i & 1) != 0) {
            msg = peer_send(r, zab_member_id(r->zab, i), PEER_DIGEST);
            msg->zxid = ours->zxid;
            msg->digest.tree = ours->digest;
            msg->digest.sessions = ours->sessions;
            identities_fill_digest(r, msg);
        }
    }
}

/* Handles a digest from the leader. Only the latest one is kept, because a tree
 * that has diverged stays different, so any later comparison detects the
 * divergence. */
void digest_on_message(struct replica *r, const struct peer_msg *msg)
{
    identities_on_digest(r, msg);
    r->digests.leader_digest = *msg;
    r->digests.leader_digest.payloads_count = 0;
    compare_with_leader(r);
}
