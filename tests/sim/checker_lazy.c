/* Prompt: a COMMIT waits only for learners that are lazy, only while nobody
 * there waits for it, and not for long. Judged by what the leader has heard and
 * by the transactions, not by what zab/ makes of them. */
#include "tests/sim/checker_internal.h"

#include "proto/txn.h"
#include "replica/replica_internal.h"
#include "zab/zab_internal.h"
#include "znode/watch.h"

#define LATE_MS 40 /* between two steps of a server that runs */

/* Has it nothing to acknowledge, and still not all that is committed? */
static bool is_kept_waiting(const struct zab *zab,
                            const struct zab_peer *learner)
{
    const struct learner_sync *sync = &learner->sync;

    if (sync->stage != LEARNER_SYNCED) {
        return false;
    }
    if (zab->config.members_only && !learner->named &&
        sync->sent >= sync->removed_zxid) {
        return false; /* A removed server is owed nothing more. */
    }
    return learner->voter
               ? sync->sent >= zab->leader.announced &&
                     sync->committed_sent < zab->leader.announced
               : sync->sent < zab->leader.announced &&
                     sync->acked >= sync->sent && sync->read_seq == 0;
}

/* A transaction that the learner does not know to be committed, and for which
 * one of its clients waits; 0: none. */
static zxid_t awaited(struct checker *c, const struct zab *zab,
                      const struct zab_peer *learner)
{
    zxid_t known =
        learner->voter ? learner->sync.committed_sent : learner->sync.sent;

    for (size_t i = zab->proposal_cache.count; i > 0; i--) {
        const struct proposal *next =
            proposal_cache_at(&zab->proposal_cache, i - 1);
        struct txn txn;

        if (next->zxid <= known) {
            break;
        }
        arena_reset(c->arena);
        if (next->zxid <= zab->leader.announced &&
            txn_decode(blob_bytes(next->payload), c->arena, &txn) == 0 &&
            txn.origin_id == learner->id && txn.origin_request != 0) {
            return next->zxid;
        }
    }
    return 0;
}

/* Returns false if the learner has left this leader, which may not have noticed
 * yet. The learner's requests then arrive through an observer master. */
static bool is_attached(const struct checker *c, const struct replica *r,
                        const struct zab_peer *learner)
{
    for (unsigned id = 1; id <= c->servers_count; id++) {
        if (c->servers[id].identity.number == learner->id &&
            c->servers[id].upstream == r->self_id) {
            return true;
        }
    }
    return false;
}

static void look_at_learner(struct checker *c, unsigned server,
                            const struct replica *r, size_t index)
{
    const struct zab_peer *learner = &r->zab->peers[index];
    struct lazy *lazy = &c->servers[server].lazy[index];
    zxid_t zxid;

    if (!is_kept_waiting(r->zab, learner)) {
        lazy->since_ms = 0;
        return;
    }
    if (lazy->since_ms == 0) {
        lazy->since_ms = r->now_ms;
    }
    zxid = awaited(c, r->zab, learner);
    if (!lazy->is) {
        sim_fail(c->sim, "Prompt: server %u lets server %u wait for a COMMIT",
                 server, (unsigned)learner->id);
    } else if (zxid != 0 && is_attached(c, r, learner)) {
        sim_fail(c->sim,
                 "Prompt: server %u lets a client of server %u wait for 0x%llx",
                 server, (unsigned)learner->id, (unsigned long long)zxid);
    } else if (r->now_ms - lazy->since_ms >
               (int64_t)r->config.commit_wait_ms + LATE_MS) {
        sim_fail(c->sim, "Prompt: server %u holds a COMMIT for server %u back",
                 server, (unsigned)learner->id);
    }
}

static void heard(struct checker *c, unsigned server, const struct zab *zab,
                  const struct replica_input *input)
{
    size_t index = zab_member_index(zab, input->peer_id);

    if (index == SIZE_MAX || input->link != PEER_LINK_LEARNER) {
        return;
    }
    if (input->type == REPLICA_PEER_UP || input->type == REPLICA_PEER_DOWN) {
        c->servers[server].lazy[index] = (struct lazy){0};
    } else if (input->type == REPLICA_PEER_MESSAGE &&
               input->message->type == PEER_STATUS &&
               input->message->observer == 0) {
        c->servers[server].lazy[index].is = input->message->status.lazy;
    }
}

/* An answer that has a place is of use when everything before that is known. */
static void answered(struct checker *c, unsigned server, const struct zab *zab,
                     const struct replica_effect *effect)
{
    enum peer_msg_type type = effect->message.type;

    if (effect->feeds || effect->link != PEER_LINK_LEARNER ||
        (type != PEER_REFUSED && type != PEER_SYNC_REPLY &&
         type != PEER_REVALIDATE_REPLY)) {
        return;
    }
    for (size_t i = 0; i < zab->peers_count; i++) {
        const struct zab_peer *learner = &zab->peers[i];

        if ((effect->peers >> i & 1) != 0 && is_kept_waiting(zab, learner) &&
            learner->sync.committed_sent < effect->message.zxid) {
            sim_fail(c->sim,
                     "Prompt: server %u answers server %u at 0x%llx before "
                     "the COMMIT",
                     server, (unsigned)learner->id,
                     (unsigned long long)effect->message.zxid);
        }
    }
}

void checker_lazy(struct checker *c, unsigned server, const struct replica *r,
                  const struct replica_input *input,
                  const struct replica_effect *effects, size_t count)
{
    struct server *s = &c->servers[server];

    heard(c, server, r->zab, input);
    /* A STATUS applies only to the link that carried it. */
    if (input->type == REPLICA_PEER_UP && input->link == PEER_LINK_LEADER) {
        s->says_lazy = false;
    }
    for (size_t i = 0; i < count; i++) {
        if (effects[i].type == REPLICA_SEND_PEER) {
            answered(c, server, r->zab, &effects[i]);
            if (effects[i].link == PEER_LINK_LEADER &&
                effects[i].message.type == PEER_STATUS &&
                effects[i].message.observer == 0) {
                s->says_lazy = effects[i].message.status.lazy;
            }
        }
    }
    if (r->role.leader_id == 0 || r->role.leading) {
        s->says_lazy = false;
    }
    if (s->says_lazy && r->service.serving && r->route.ends_queued == 0 &&
        watch_count(r->watches) > 0) {
        sim_fail(c->sim, "Prompt: server %u is lazy, and its clients watch",
                 server);
    }
    for (size_t i = 0;
         i < r->zab->peers_count && zab_role(r->zab) == ZAB_LEADING; i++) {
        look_at_learner(c, server, r, i);
    }
}
