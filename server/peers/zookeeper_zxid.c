/* Keeps old copies of ZooKeeper's files from forming a quorum
 * (docs/internals/zab.md#complete-and-final-imports).
 *
 * While a fresh import waits, it polls the voters that run ZooKeeper for the
 * last committed zxid. Every quorum of complete imports contains that zxid. */
#include <event2/bufferevent.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "io/resolver.h"
#include "io/socket.h"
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

static void on_poll_event(struct bufferevent *poll, short what, void *arg)
{
    struct peer_member *member = arg;
    struct net_peer *net = member->dial.net;
    char reply[REPLY_SIZE_MAX + 1];
    zxid_t zxid;

    (void)what;
    reply[bufferevent_read(poll, reply, REPLY_SIZE_MAX)] = '\0';
    zxid = parse_committed_zxid(reply);
    if (zxid > net->zookeeper_committed && loop_lineage(net->loop).fresh) {
        net->zookeeper_committed = zxid;
        loop_save_zookeeper_committed(net->loop, zxid);
    }
    peer_zookeeper_stop_poll(member);
}

/* Sends srvr, which ZooKeeper allows regardless of its whitelist. If the
 * member's line has no client port, assumes this server's port number. */
static void start_poll(struct net_peer *net, struct peer_member *member)
{
    uint16_t port = member->line.client_port != 0 ? member->line.client_port
                                                  : net->config->client_port;
    struct sockaddr_storage at = member->dial.address;
    struct bufferevent *poll;
    int fd;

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

/* Returns true if the known imports form a quorum, but all of them lack a
 * transaction that ZooKeeper has committed. */
static bool quorum_lacks_commit(const struct net_peer *net, zxid_t own_zxid)
{
    uint64_t slots = 0;

    for (size_t i = 0; i < net->members_count; i++) {
        const struct peer_member *member = &net->members[i];
        zxid_t zxid = i == net->self ? own_zxid : member->zookeeper.hello_zxid;

        if (!peer_is_voter(member) || member->slot >= 64 || zxid == 0) {
            continue;
        }
        if (zxid >= net->zookeeper_committed) {
            return false;
        }
        slots |= UINT64_C(1) << member->slot;
    }
    return loop_is_quorum(net->loop, slots);
}

bool peer_zookeeper_import_is_stale(struct net_peer *net, size_t index,
                                    const struct hello *ours,
                                    const struct hello *theirs)
{
    const struct lineage *own = &ours->lineage, *other = &theirs->lineage;
    struct peer_zookeeper *state;

    if (index == SIZE_MAX || !peer_is_voter(&net->members[index])) {
        return false;
    }
    state = &net->members[index].zookeeper;
    state->hello_zxid = other->zxid;
    if (state->seen_ms != 0) {
        state->ran_later =
            clock_monotonic_ms() - state->seen_ms >= net->config->tick_ms;
        state->seen_ms = 0;
    }
    if (!own->fresh || !other->fresh) {
        return false;
    }
    /* Adopt the peer's zxid, because this server may have started too late to
     * poll ZooKeeper itself. */
    if (theirs->zookeeper_committed > net->zookeeper_committed) {
        net->zookeeper_committed = theirs->zookeeper_committed;
    }
    /* The second test works even if the polls cannot reach a client port. */
    return quorum_lacks_commit(net, own->zxid) ||
           (state->ran_later &&
            (other->epoch < own->epoch ||
             (other->epoch == own->epoch && other->zxid < own->zxid)));
}
