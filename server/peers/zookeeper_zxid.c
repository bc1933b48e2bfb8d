/* Keeps an old copy of ZooKeeper's files from becoming the leader
 * (docs/internals/zab.md#complete-and-final-imports).
 *
 * While a fresh import waits, it polls the voters that run ZooKeeper for the
 * last committed zxid. If all imports are complete, the elected leader has
 * that transaction. */
#include <event2/bufferevent.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "io/resolver.h"
#include "io/socket.h"
#include "proto/address.h"
#include "server/config/config.h"
#include "server/peers/peers_internal.h"

#define POLL_INTERVAL_MS 200
#define POLL_TIMEOUT_MS 1000
#define REPLY_SIZE_MAX 2048

void peer_zookeeper_stop_poll(struct peer_member *member)
{
    if (member->zookeeper.poll != NULL) {
        bufferevent_free(member->zookeeper.poll);
        member->zookeeper.poll = NULL;
    }
}

/* Returns the zxid of a committed transaction from a reply to srvr, or 0. A
 * read-only server also applies uncommitted transactions, and a new leader
 * reports the start of its epoch, which is not a transaction. */
static zxid_t parse_committed_zxid(const char *reply)
{
    static const char label[] = "\nZxid: ";
    const char *line = strstr(reply, label);
    zxid_t zxid;

    if (line == NULL || (strstr(line, "\nMode: leader") == NULL &&
                         strstr(line, "\nMode: follower") == NULL)) {
        return 0;
    }
    zxid = strtoull(line + strlen(label), NULL, 16);
    return zxid_counter(zxid) != 0 ? zxid : 0;
}

void peer_zookeeper_note_committed(struct net_peer *net, zxid_t zxid)
{
    if (zxid > net->zookeeper_committed && loop_lineage(net->loop).fresh) {
        net->zookeeper_committed = zxid;
        loop_save_zookeeper_committed(net->loop, zxid, net->refused_imports);
    }
}

static void on_poll_event(struct bufferevent *poll, short what, void *arg)
{
    struct peer_member *member = arg;
    char reply[REPLY_SIZE_MAX + 1];

    (void)what;
    reply[bufferevent_read(poll, reply, REPLY_SIZE_MAX)] = '\0';
    peer_zookeeper_note_committed(member->dial.net,
                                  parse_committed_zxid(reply));
    peer_zookeeper_stop_poll(member);
}

/* Sends srvr, which ZooKeeper allows regardless of its whitelist. If the
 * member's line has no client port, assumes this server's port number. */
static void start_poll(struct net_peer *net, struct peer_member *member)
{
    uint16_t port = member->line.client_port != 0 ? member->line.client_port
                                                  : net->config->client_port;
    const char *host = member->line.client_host;
    struct sockaddr_storage at = member->zookeeper.at;
    struct bufferevent *poll;
    int fd, size = sizeof(at);

    /* A host name is not parsed, and probably has the election port's address.
     */
    if (host != NULL && !address_host_is_local(host)) {
        (void)evutil_parse_sockaddr_port(host, (struct sockaddr *)&at, &size);
    }
    resolver_set_port((struct sockaddr *)&at, port);
    fd = socket_connect(&at, sizeof(at), 0);
    if (fd < 0) {
        return;
    }
    poll = bufferevent_socket_new(net->base, fd, BEV_OPT_CLOSE_ON_FREE);
    CHECK(poll != NULL);
    bufferevent_setcb(poll, NULL, NULL, on_poll_event, member);
    bufferevent_setwatermark(poll, EV_READ, 0, REPLY_SIZE_MAX);
    CHECK(bufferevent_write(poll, "srvr", 4) == 0 &&
          bufferevent_enable(poll, EV_READ) == 0);
    member->zookeeper.poll = poll;
}

void peer_zookeeper_poll(struct net_peer *net, struct peer_member *member,
                         int64_t now_ms)
{
    struct peer_zookeeper *state = &member->zookeeper;

    if (now_ms - state->polled_ms <
        (state->poll != NULL ? POLL_TIMEOUT_MS : POLL_INTERVAL_MS)) {
        return;
    }
    peer_zookeeper_stop_poll(member);
    state->polled_ms = now_ms;
    if (state->runs && net->replaces_zookeeper && peer_is_voter(member) &&
        !config_clients_must_use_tls(net->config) &&
        loop_lineage(net->loop).fresh) {
        start_poll(net, member);
    }
}

bool peer_zookeeper_import_is_stale(const struct peer_conn *conn, size_t index,
                                    const struct hello *ours,
                                    const struct hello *theirs)
{
    const struct lineage *own = &ours->lineage, *other = &theirs->lineage;
    struct net_peer *net = conn->net;
    zxid_t leader_zxid = conn->accepted ? own->zxid : other->zxid;
    struct peer_zookeeper *state;
    uint64_t bit = UINT64_C(1) << (index % MEMBERS_MAX);
    bool is_older;

    if (index == SIZE_MAX || !peer_is_voter(&net->members[index])) {
        return false;
    }
    state = &net->members[index].zookeeper;
    if (state->seen_ms != 0) {
        state->ran_later =
            clock_monotonic_ms() - state->seen_ms >= net->config->tick_ms;
        state->seen_ms = 0;
    }
    /* Election links stay up, because their hellos spread the zxid. */
    if (!own->fresh || !other->fresh || theirs->link != HELLO_QUORUM) {
        return false;
    }
    /* This test works even if the polls cannot reach a client port. */
    is_older = (state->ran_later || (net->refused_imports & bit) != 0) &&
               (other->epoch < own->epoch ||
                (other->epoch == own->epoch && other->zxid < own->zxid));
    if (!is_older && leader_zxid >= net->zookeeper_committed) {
        return false;
    }
    /* A restart must not end the refusal, although it clears ran_later. */
    if (is_older && (net->refused_imports & bit) == 0) {
        net->refused_imports |= bit;
        loop_save_zookeeper_committed(net->loop, net->zookeeper_committed,
                                      net->refused_imports);
    }
    if (!net->imports_outdated) {
        log_event(LOG_ERROR, "imports_outdated",
                  "own=0x%" PRIx64 " peer=0x%" PRIx64 " committed=0x%" PRIx64,
                  own->zxid, other->zxid, net->zookeeper_committed);
    }
    net->imports_outdated = true;
    return true;
}
