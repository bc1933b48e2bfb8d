/* Finds out which members still run ZooKeeper. Only a fresh import or a server
 * without data does this.
 *
 * ZooKeeper closes a connection that sends a hello, but so does a proxy whose
 * server is down. The next attempts therefore send probes instead of a hello,
 * and only a reply proves that the member runs ZooKeeper. */
#include "base/check.h"
#include "base/clock.h"
#include "proto/apache/quorum.h"
#include "proto/wait_reason.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

/* The interval between probes of a member that has not replied to any. */
#define PROBE_INTERVAL_MS 2000
/* How long a server without data may take to identify the other voters. */
#define IDENTIFY_MS_MAX 5000

static bool has_no_data(const struct net_peer *net)
{
    struct lineage lineage = loop_lineage(net->loop);

    return lineage.known && lineage.zxid == 0;
}

void peer_zookeeper_start(struct net_peer *net)
{
    net->replaces_zookeeper = loop_lineage(net->loop).fresh;
    if (net->replaces_zookeeper) {
        net->zookeeper_committed =
            loop_load_zookeeper_committed(net->loop, &net->refused_imports);
    }
    if (peer_is_voter(&net->members[net->self]) && has_no_data(net)) {
        net->identify_until_ms = clock_monotonic_ms() + IDENTIFY_MS_MAX;
    }
}

bool peer_zookeeper_send_probe(struct peer_conn *conn)
{
    enum peer_probe probe = conn->net->members[conn->member].zookeeper.next;
    struct buf *out = &conn->net->scratch;

    conn->probes = conn->link == PEER_LINK_ELECTION && probe != PEER_PROBE_NONE;
    if (conn->probes) {
        buf_clear(out);
        quorum_probe_encode(probe == PEER_PROBE_SASL, out);
        CHECK(evbuffer_add(conn->output, out->data, out->len) == 0);
    }
    return conn->probes;
}

void peer_zookeeper_on_probe_reply(const struct peer_conn *conn)
{
    struct net_peer *net = conn->net;
    struct peer_member *member = &net->members[conn->member];

    member->zookeeper.runs = true;
    member->zookeeper.at = conn->at;
    if (member->zookeeper.seen_ms == 0) {
        member->zookeeper.seen_ms = clock_monotonic_ms();
    }
    net->voter_ran_zookeeper |=
        peer_is_voter(member) && peer_is_voter(&net->members[net->self]);
}

void peer_zookeeper_on_hello(struct peer_member *member)
{
    member->runs_corral = true;
    member->zookeeper.runs = false;
    member->zookeeper.identified = true;
    member->zookeeper.next = PEER_PROBE_NONE;
    member->zookeeper.probe_due_ms = clock_monotonic_ms() + PROBE_INTERVAL_MS;
}

void peer_zookeeper_on_failed_dial(const struct peer_dial *dial)
{
    struct peer_zookeeper *state = &dial->net->members[dial->member].zookeeper;
    int64_t now_ms = clock_monotonic_ms();

    state->runs = state->runs && dial->connected;
    if (!dial->connected || state->runs) {
        state->next = PEER_PROBE_NONE;
    } else if (state->next == PEER_PROBE_VOTE) {
        state->next = PEER_PROBE_SASL;
    } else if (state->next == PEER_PROBE_SASL) {
        state->next = PEER_PROBE_NONE;
        state->probe_due_ms = now_ms + PROBE_INTERVAL_MS;
    } else if (now_ms >= state->probe_due_ms &&
               (loop_lineage(dial->net->loop).fresh ||
                has_no_data(dial->net))) {
        state->next = PEER_PROBE_VOTE;
    }
    state->identified |= state->next == PEER_PROBE_NONE;
}

bool net_peer_is_identifying_voters(const struct net_peer *net)
{
    if (net == NULL || clock_monotonic_ms() >= net->identify_until_ms ||
        !has_no_data(net)) {
        return false;
    }
    for (size_t i = 0; i < net->members_count; i++) {
        if (i != net->self && peer_is_voter(&net->members[i]) &&
            !net->members[i].zookeeper.identified) {
            return true;
        }
    }
    return false;
}

void net_peer_report_zookeeper(const struct net_peer *net,
                               struct wait_reason *reason)
{
    /* The election repeats, so these codes alternate. */
    if (net != NULL && net->imports_outdated && loop_lineage(net->loop).fresh &&
        (reason->code == WAIT_CODE_ELECTING ||
         reason->code == WAIT_CODE_ELECTED ||
         reason->code == WAIT_CODE_SYNCING)) {
        reason->code = WAIT_CODE_IMPORTS_OUTDATED;
        reason->leader[0] = reason->phase[0] = '\0';
    }
    if (net == NULL || reason->leader[0] != '\0') {
        return;
    }
    for (size_t i = 0; i < net->members_count; i++) {
        const struct peer_member *member = &net->members[i];

        if (member->id != 0 && member->named && member->zookeeper.runs) {
            wait_reason_add_zookeeper(reason, server_number(member->id));
        }
    }
    if (net->voter_ran_zookeeper && has_no_data(net)) {
        reason->code = WAIT_CODE_NOTHING_IMPORTED;
        reason->data_dir = net->config->data_dir;
        reason->log_dir = net->config->log_dir;
    }
}
