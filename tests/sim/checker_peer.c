/* Compares messages between servers with their disks and with the committed
 * txns: Durable ACK, epochs, places. */
#include "tests/sim/checker_internal.h"

static void ack_epoch(struct checker *c, unsigned server,
                      const struct peer_msg *msg)
{
    struct server *s = &c->servers[server];

    if (s->accepted > msg->epoch && s->current != 0 &&
        checker_votes(c, server)) {
        sim_fail(c->sim,
                 "ElectionSafety: server %u follows epoch %u, it has promised "
                 "%u",
                 server, msg->epoch, s->accepted);
    }
    if (!msg->ack_epoch.counted) {
        return;
    }
    if (msg->epoch <= s->counted || msg->epoch <= s->own) {
        sim_fail(c->sim,
                 "ElectionSafety: server %u promises epoch %u behind "
                 "%u",
                 server, msg->epoch, s->counted > s->own ? s->counted : s->own);
    }
    s->counted = msg->epoch;
    if (s->accepted < msg->epoch) {
        sim_fail(c->sim,
                 "DurableAck: server %u promises epoch %u, its disk has %u",
                 server, msg->epoch, s->accepted);
    }
    if (!checker_has(c, &s->durable_log, msg->zxid)) {
        sim_fail(c->sim,
                 "DurableAck: server %u says that it has 0x%llx, its disk ends "
                 "at 0x%llx",
                 server, (unsigned long long)msg->zxid,
                 (unsigned long long)runs_last(&s->durable_log));
    }
}

static void to_leader(struct checker *c, unsigned server,
                      const struct peer_msg *msg)
{
    const struct server *s = &c->servers[server];

    switch ((int)msg->type) {
        case PEER_ACK_EPOCH:
            ack_epoch(c, server, msg);
            break;
        case PEER_ACK_NEW_LEADER:
            if (s->current < msg->epoch || s->accepted < msg->epoch) {
                sim_fail(c->sim,
                         "DurableAck: server %u takes epoch %u up, its disk "
                         "has %u and %u",
                         server, msg->epoch, s->accepted, s->current);
            }
            if (!checker_has(c, &s->durable_log, msg->zxid) ||
                !runs_agree(&s->durable_log, &s->asked, msg->zxid)) {
                sim_fail(c->sim,
                         "DurableAck: server %u takes epoch %u up with "
                         "0x%llx, its disk ends at 0x%llx",
                         server, msg->epoch, (unsigned long long)msg->zxid,
                         (unsigned long long)runs_last(&s->durable_log));
            }
            break;
        case PEER_ACK:
            if (!checker_has(c, &s->durable_log, msg->zxid)) {
                sim_fail(c->sim,
                         "DurableAck: server %u acknowledges 0x%llx, its disk "
                         "ends at 0x%llx",
                         server, (unsigned long long)msg->zxid,
                         (unsigned long long)runs_last(&s->durable_log));
            }
            break;
        default:
            break;
    }
}

/* A leader's message must be true for its epoch. */
static void leads(struct checker *c, unsigned server,
                  const struct peer_msg *msg)
{
    struct server *s = &c->servers[server];

    switch ((int)msg->type) {
        case PEER_NEW_EPOCH:
            if (msg->epoch != s->own && msg->epoch <= s->counted) {
                sim_fail(c->sim,
                         "ElectionSafety: server %u proposes epoch %u, it has "
                         "promised %u",
                         server, msg->epoch, s->counted);
            }
            s->own = msg->epoch;
            break;
        case PEER_NEW_LEADER:
        case PEER_UP_TO_DATE:
        case PEER_COMMIT:
            checker_log_leader(c, server, msg->epoch);
            break;
        case PEER_SYNC_REPLY:
            checker_sync_replied(c, server, msg);
            break;
        default:
            break;
    }
}

static void told_committed(struct checker *c, unsigned server, uint64_t peers,
                           zxid_t zxid)
{
    struct server *s = &c->servers[server];

    checker_log_committed(c, server, zxid);
    for (unsigned i = 0; i < MEMBERS_MAX; i++) {
        if ((peers >> i & 1) != 0) {
            s->committed_sent[i] = zxid;
        }
    }
}

/* The reply must be sent before any commit after its place. A learner that
 * lags, and has not received these commits yet, holds the reply until it has
 * delivered up to the place. */
static void placed(struct checker *c, unsigned server, uint64_t peers,
                   const struct peer_msg *msg)
{
    const struct server *s = &c->servers[server];

    for (unsigned i = 0; i < MEMBERS_MAX; i++) {
        if ((peers >> i & 1) != 0 && s->committed_sent[i] > msg->zxid) {
            sim_fail(c->sim,
                     "Place: server %u answers at 0x%llx, it has told server "
                     "%u of 0x%llx",
                     server, (unsigned long long)msg->zxid, i + 1,
                     (unsigned long long)s->committed_sent[i]);
        }
    }
}

/* For a leader, or a follower that feeds observers: everything that it sends
 * with this message is committed. */
static void to_learners(struct checker *c, unsigned server, uint64_t peers,
                        const struct peer_msg *msg, bool feeds)
{
    switch ((int)msg->type) {
        case PEER_PROPOSE:
        case PEER_INFORM:
            checker_log_payloads(c, server, msg);
            if (msg->payloads_count > 0 &&
                (feeds || msg->type == PEER_INFORM)) {
                told_committed(c, server, peers,
                               msg->zxid + msg->payloads_count - 1);
            }
            break;
        case PEER_UP_TO_DATE:
        case PEER_COMMIT:
            told_committed(c, server, peers, msg->zxid);
            break;
        case PEER_REFUSED:
        case PEER_SYNC_REPLY:
        case PEER_REVALIDATE_REPLY:
            placed(c, server, peers, msg);
            break;
        default:
            break;
    }
}

void checker_sent(struct checker *c, unsigned server,
                  const struct replica_effect *effect)
{
    if (effect->link == PEER_LINK_LEADER) {
        to_leader(c, server, &effect->message);
    } else if (effect->link == PEER_LINK_LEARNER) {
        if (!effect->feeds) {
            leads(c, server, &effect->message);
        }
        to_learners(c, server, effect->peers, &effect->message, effect->feeds);
    }
}
