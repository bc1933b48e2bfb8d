/* Checks that a leader confirms its leadership with a quorum before it answers
 * a learner's sync. Clients would notice a missing confirmation only in the few
 * milliseconds during which a deposed leader has no pending write. Only each
 * leader's latest sync is tracked. */
#include "tests/sim/checker_internal.h"

struct confirmation {
    const struct checker *checker;
    unsigned leader;
};

void checker_sync_input(struct checker *c, unsigned server,
                        const struct replica_input *input)
{
    struct server *s = &c->servers[server];

    if (input->type != REPLICA_PEER_MESSAGE ||
        input->link != PEER_LINK_LEARNER) {
        return;
    }
    if (input->message->type == PEER_SYNC_REQUEST) {
        s->sync = (struct sync_proof){
            .request = input->message->sync_request.origin_request,
            .reign = s->reign,
            .ruled = s->ruled};
    } else if (input->peer_id <= SIM_SERVERS_MAX) {
        s->sync.heard[input->peer_id] = true;
    }
}

static bool has_confirmed(const void *context, unsigned server, bool wiped)
{
    const struct confirmation *confirmation = context;
    const struct server *servers = confirmation->checker->servers;
    const bool *heard = servers[confirmation->leader].sync.heard;
    const struct server *s = &servers[server];

    for (size_t i = 0; wiped && i < s->lost_count; i++) {
        if (heard[s->lost[i].identity.number]) {
            return true;
        }
    }
    return server == confirmation->leader || heard[s->identity.number];
}

void checker_sync_replied(struct checker *c, unsigned server,
                          const struct peer_msg *msg)
{
    const struct server *s = &c->servers[server];
    struct confirmation confirmation = {c, server};

    /* The quorum is ambiguous if the membership has changed in the meantime. */
    if (msg->sync_reply.origin_request == s->sync.request &&
        s->sync.reign == s->reign && s->sync.ruled == s->ruled &&
        !checker_quorum_has(c, server, has_confirmed, &confirmation)) {
        sim_fail(c->sim,
                 "Linearizable: server %u answers a sync without having heard "
                 "from a quorum",
                 server);
    }
}
