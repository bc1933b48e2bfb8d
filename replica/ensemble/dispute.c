/* Decides on the leader which servers have diverged, once a learner has
 * reported a different digest (docs/internals/zab.md#divergence).
 *
 * The leader polls the voters for their digests at one zxid, and repeats the
 * poll until they agree. Only a leader whose data a quorum shares tells anyone
 * to resynchronize. Any other leader hands over, and is judged as a follower.
 */
#include "replica/inspect.h"
#include "replica/replica_internal.h"

/* The interval between polls, and between requests for a missing answer. */
#define POLL_INTERVAL_MS 500
/* The time after which a poll ends without the missing answers. */
#define POLL_TIMEOUT_MS 30000

/* ---- The servers in a dispute */

/* Converts a set to a bitmap of the voters by member index. */
static uint64_t voters_in(const struct replica *r, const struct server_set *set)
{
    uint64_t voters = 0;

    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        if (zab_member_is_voter(r->zab, i) &&
            server_set_has(set, zab_member_id(r->zab, i))) {
            voters |= UINT64_C(1) << i;
        }
    }
    return voters;
}

struct inspect_dispute inspect_dispute(const struct replica *r)
{
    if (!r->dispute.undecided) {
        return (struct inspect_dispute){0};
    }
    return (struct inspect_dispute){
        .parties = voters_in(r, &r->dispute.servers.parties),
        .corrupt = voters_in(r, &r->dispute.servers.corrupt)};
}

/* Starts the self-check when a dispute becomes undecided. */
static void set_undecided(struct replica *r, bool undecided)
{
    if (undecided && !r->dispute.undecided) {
        struct buf parties = {0};

        inspect_format_servers(r, voters_in(r, &r->dispute.servers.parties),
                               &parties);
        replica_log(r, REPLICA_ERROR, "digest_disputed", "servers=\"%s\"",
                    buf_text(&parties));
        buf_deinit(&parties);
        if (zab_role(r->zab) != ZAB_OBSERVING) {
            digest_check_request(r);
        }
    }
    r->dispute.undecided = undecided;
}

struct peer_msg *dispute_send_digest(struct replica *r, uint64_t server_id,
                                     const struct inspect_digest *digest)
{
    struct peer_msg *msg = peer_send(r, server_id, PEER_DIGEST);

    msg->zxid = digest->zxid;
    msg->digest.tree = digest->digest;
    msg->digest.sessions = digest->sessions;
    if (dispute_is_open(&r->dispute)) {
        msg->digest.undecided = r->dispute.undecided;
        msg->digest.servers =
            arena_copy(r->out->bytes, slice_make(&r->dispute.servers,
                                                 sizeof(r->dispute.servers)));
    }
    return msg;
}

void dispute_on_leader_digest(struct replica *r, const struct peer_msg *msg)
{
    struct dispute_servers *servers = &r->dispute.servers;

    if (msg->digest.servers.len == sizeof(*servers)) {
        memcpy(servers, msg->digest.servers.ptr, sizeof(*servers));
    } else {
        *servers = (struct dispute_servers){0};
    }
    set_undecided(r, msg->digest.undecided && dispute_is_open(&r->dispute));
}

/* ---- The poll */

/* Returns this server and its synchronized followers, by member index. */
static uint64_t present_voters(const struct replica *r)
{
    uint64_t present = zab_synced_learners(r->zab) |
                       UINT64_C(1) << zab_member_index(r->zab, r->self_id);

    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        if (!zab_member_is_voter(r->zab, i)) {
            present &= ~(UINT64_C(1) << i);
        }
    }
    return present;
}

static uint64_t id_of_lowest(const struct replica *r, uint64_t members)
{
    return zab_member_id(r->zab, (size_t)__builtin_ctzll(members));
}

static struct inspect_digest polled_digest(const struct replica *r)
{
    const struct poll_answer *own = &r->dispute.answers[r->self_id];

    return (struct inspect_digest){r->dispute.zxid, own->tree, own->sessions};
}

/* Returns the present voters whose intact data has the digest of this answer.
 */
static uint64_t voters_with(const struct replica *r,
                            const struct poll_answer *answer)
{
    uint64_t found = 0;

    for (uint64_t left = present_voters(r); left != 0; left &= left - 1) {
        const struct poll_answer *other =
            &r->dispute.answers[id_of_lowest(r, left)];

        if (other->answered && !other->unknown && other->tree == answer->tree &&
            other->sessions == answer->sessions) {
            found |= left & -left;
        }
    }
    return found & ~voters_in(r, &r->dispute.servers.corrupt);
}

/* A copy only repeats its source's data, so it does not confirm that data. */
static bool is_confirmed_by(const struct replica *r, uint64_t voters)
{
    return zab_is_quorum(r->zab,
                         voters & ~voters_in(r, &r->dispute.servers.copies));
}

static uint64_t unanswered_voters(const struct replica *r)
{
    uint64_t found = 0;

    for (uint64_t left = present_voters(r); left != 0; left &= left - 1) {
        if (!r->dispute.answers[id_of_lowest(r, left)].answered) {
            found |= left & -left;
        }
    }
    return found;
}

/* Sends the leader's digest to these learners. */
static void announce(struct replica *r, uint64_t learners, bool poll,
                     bool confirmed)
{
    const struct inspect_digest digest = polled_digest(r);

    for (learners &= zab_synced_learners(r->zab); learners != 0;
         learners &= learners - 1) {
        struct peer_msg *msg =
            dispute_send_digest(r, id_of_lowest(r, learners), &digest);

        msg->digest.poll = poll;
        msg->digest.confirmed = confirmed;
    }
}

/* Returns true if a voter had no digest for the last poll, as after a restart
 * or a snapshot. */
static bool digest_was_unknown(const struct replica *r)
{
    for (uint64_t left = present_voters(r); left != 0; left &= left - 1) {
        if (r->dispute.answers[id_of_lowest(r, left)].unknown) {
            return true;
        }
    }
    return false;
}

static void begin_poll(struct replica *r)
{
    struct dispute *dispute = &r->dispute;
    const struct inspect_digest *own;

    /* A leader that is a quorum alone has no witness but its self-check. */
    if (!dispute->awaits_check &&
        zab_is_quorum(r->zab, UINT64_C(1)
                                  << zab_member_index(r->zab, r->self_id))) {
        dispute->awaits_check = true;
        digest_check_request(r);
    }
    if (r->digests.count == 0 || digest_was_unknown(r)) {
        (void)digest_record_latest(r); /* Otherwise, the next poll retries. */
    }
    if (r->digests.count == 0 || r->digests.check == SELF_CHECK_DUE) {
        return;
    }
    own = &r->digests.items[r->digests.count - 1];
    memset(dispute->answers, 0, sizeof(dispute->answers));
    dispute->answers[r->self_id] = (struct poll_answer){
        .answered = true, .tree = own->digest, .sessions = own->sessions};
    server_set_put(&dispute->servers.corrupt, r->self_id,
                   r->digests.check == SELF_CHECK_FAILED);
    dispute->zxid = own->zxid;
    dispute->began_ms = dispute->asked_ms = r->now_ms;
    dispute->concluded = dispute->awaits_check = false;
    announce(r, present_voters(r), true, false);
}

/* Returns a follower that is more likely to have the right data, or 0. */
static uint64_t find_better_leader(const struct replica *r)
{
    bool corrupt = server_set_has(&r->dispute.servers.corrupt, r->self_id);
    uint64_t intact = 0, confirmed = 0;

    for (uint64_t left = present_voters(r); left != 0; left &= left - 1) {
        uint64_t id = id_of_lowest(r, left);
        uint64_t group = voters_with(r, &r->dispute.answers[id]);

        if (id == r->self_id || (group & left & -left) == 0) {
            continue;
        }
        intact |= left & -left;
        if (is_confirmed_by(r, group)) {
            confirmed |= left & -left;
        }
    }
    return zab_healthiest_learner(
        r->zab, confirmed == 0 && corrupt ? intact : confirmed);
}

/* Acts on the answers so far. Returns false if they do not suffice. */
static bool decide(struct replica *r, bool complete)
{
    struct dispute *dispute = &r->dispute;
    uint64_t agreeing = voters_with(r, &dispute->answers[r->self_id]);
    uint64_t corrupt = voters_in(r, &dispute->servers.corrupt);
    bool intact = !server_set_has(&dispute->servers.corrupt, r->self_id);
    uint64_t successor;

    if (intact && (voters_in(r, &dispute->servers.parties) & ~agreeing) == 0) {
        dispute->servers = (struct dispute_servers){0};
        set_undecided(r, false);
    }
    if (intact && is_confirmed_by(r, agreeing)) {
        set_undecided(r, false);
        announce(r, UINT64_MAX, false, true);
        return true;
    }
    successor = find_better_leader(r);
    if (successor != 0) {
        replica_log(r, REPLICA_WARN, "diverged_hand_over", "to=%llu",
                    (unsigned long long)server_number(successor));
        announce(r, UINT64_MAX, false, false); /* Pass on the dispute. */
        replica_step_zab(r, &(struct zab_input){.type = ZAB_IN_RESIGN,
                                                .peer_id = successor});
        return true;
    }
    /* A corrupt voter is wrong in any case, but must not take a needed vote
     * with it. */
    if (intact && corrupt != 0 && zab_is_quorum(r->zab, agreeing)) {
        announce(r, corrupt, false, true);
        return true;
    }
    if (complete) {
        set_undecided(r, dispute_is_open(&r->dispute));
    }
    return complete;
}

/* Concludes the poll as early as possible. Late answers can still reveal
 * further parties, which the next poll includes. */
static void try_conclude(struct replica *r)
{
    struct dispute *dispute = &r->dispute;

    if (!dispute->concluded) {
        dispute->concluded =
            decide(r, unanswered_voters(r) == 0 ||
                          r->now_ms - dispute->began_ms >= POLL_TIMEOUT_MS);
    }
}

static void add_party(struct replica *r, uint64_t server_id)
{
    size_t index = zab_member_index(r->zab, server_id);

    if (index != SIZE_MAX && zab_member_is_voter(r->zab, index)) {
        server_set_put(&r->dispute.servers.parties, server_id, true);
        server_set_put(&r->dispute.servers.parties, r->self_id, true);
    }
}

/* Returns false if this server is not the leader, or is stepping down. */
static bool may_decide(const struct replica *r)
{
    return r->role.leading && r->route.ends_queued == 0;
}

static bool poll_may_begin(const struct replica *r)
{
    return r->dispute.zxid == 0 ||
           (r->dispute.concluded &&
            r->now_ms - r->dispute.began_ms >= POLL_INTERVAL_MS);
}

void dispute_on_report(struct replica *r, uint64_t server_id,
                       const struct peer_msg *msg)
{
    struct dispute *dispute = &r->dispute;
    const struct poll_answer *own = &dispute->answers[r->self_id];

    if (!may_decide(r) || server_id > SERVER_ID_MAX) {
        return;
    }
    if (!msg->digest.poll) {
        add_party(r, server_id);
        if (poll_may_begin(r)) {
            begin_poll(r);
        }
    } else if (msg->zxid == dispute->zxid) {
        dispute->answers[server_id] =
            (struct poll_answer){.answered = true,
                                 .unknown = msg->digest.unknown,
                                 .tree = msg->digest.tree,
                                 .sessions = msg->digest.sessions};
        server_set_put(&dispute->servers.corrupt, server_id,
                       msg->digest.corrupt);
        if (msg->digest.corrupt ||
            (!msg->digest.unknown && (msg->digest.tree != own->tree ||
                                      msg->digest.sessions != own->sessions))) {
            add_party(r, server_id);
        }
    }
    if (dispute->zxid != 0) {
        try_conclude(r);
    }
}

/* Proposes an empty transaction if the ensemble is idle at a periodic zxid, for
 * which a server that has loaded its state has no digest. */
static void pass_periodic_zxid(struct replica *r)
{
    if (digest_is_periodic(r, r->zxid_delivered)) {
        propose_empty_txn_if_idle(r);
    }
}

void dispute_tick(struct replica *r)
{
    struct dispute *dispute = &r->dispute;

    if (!may_decide(r)) {
        dispute->zxid = 0;
        dispute->awaits_check = false;
        return;
    }
    if (r->digests.check == SELF_CHECK_FAILED) {
        add_party(r, r->self_id);
    }
    if (poll_may_begin(r) &&
        (dispute_is_open(dispute) || dispute->awaits_check)) {
        begin_poll(r);
    }
    if (dispute_is_open(&r->dispute)) {
        pass_periodic_zxid(r);
    }
    if (dispute->zxid == 0 || dispute->concluded) {
        return;
    }
    if (r->now_ms - dispute->asked_ms >= POLL_INTERVAL_MS) {
        dispute->asked_ms = r->now_ms;
        announce(r, unanswered_voters(r), true, false);
    }
    try_conclude(r);
}
