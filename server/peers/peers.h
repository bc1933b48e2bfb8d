/* Manages the links to other servers (docs/internals/peer-protocol.md).
 * Election links are kept connected automatically, and quorum links are opened
 * when the replica requests them. This module decodes incoming messages for the
 * event loop and encodes outgoing ones, but does not interpret them.
 *
 * The server with the higher id opens the election link. Host names are
 * resolved in the background, and each connection attempt uses the last known
 * addresses. A link is reported to the replica as up once each end has accepted
 * the other's hello. A link that fails is reported as down, but a link that the
 * replica drops or replaces is not.
 *
 * The functions must be called on the loop thread and do not block. */
#ifndef CORRAL_SERVER_PEERS_PEERS_H
#define CORRAL_SERVER_PEERS_PEERS_H

#include "proto/peer.h"
#include "server/view.h"

struct certificates;
struct net_peer;
struct loop;
struct event_base;
struct config;
struct server_line;
struct wait_reason;

/* Listens on the quorum and election ports of this server's server.N line. If
 * the host name does not resolve to a local address yet, listening starts
 * later. Logs the reason and returns ERR_IO on failure. If there can be no
 * other members, sets *net to NULL, which the other functions accept.
 * has_peers is true if the data lists other members, which an outdated zoo.cfg
 * may omit. */
int net_peer_open(struct event_base *base, const struct config *config,
                  bool has_peers, struct loop *loop, struct net_peer **net);
/* Starts peer networking on a running server that has had no other members so
 * far. Unlike net_peer_open(), retries ports that are in use in the
 * background. */
int net_peer_open_at_runtime(struct event_base *base,
                             const struct config *config, struct loop *loop,
                             struct net_peer **net);
void net_peer_close(struct net_peer *net);
/* Starts connecting to other servers and accepting their connections. */
void net_peer_serve(struct net_peer *net);

/* An entry of the replica's member table. */
struct net_peer_member {
    uint64_t id;
    size_t slot;                    /* index in the replica's member table */
    const struct server_line *line; /* borrowed; NULL if unchanged or unknown */
    bool named; /* links to this server should be maintained */
    /* True if the line may be outdated, because this server has not received
     * the current membership yet. */
    bool provisional;
};
/* Replaces the member table with the given complete list. Established links
 * stay open. */
void net_peer_set_members(struct net_peer *net,
                          const struct net_peer_member *members, size_t count);
/* Returns the address that the server announced in its last handshake, or NULL.
 * net may be NULL. */
const struct server_line *net_peer_announced(const struct net_peer *net,
                                             uint64_t id);
/* Returns the host name by which a member last addressed this server, or an
 * empty slice. net may be NULL. */
struct slice net_peer_called_host(const struct net_peer *net);

/* Reloads the shared secrets and certificates. Established links stay open. */
void net_peer_reload(struct net_peer *net);

/* Queues msg for each server in peers (a bitmask of member indexes) whose link
 * is up, to be written by net_peer_flush(). Encodes the header once and takes
 * over msg's payload references. A link with too much unsent output is closed
 * and reported as down. */
void net_peer_send(struct net_peer *net, enum peer_link link, uint64_t peers,
                   struct peer_msg *msg);
/* Closes any existing leader link, and connects to the single member in the
 * bitmask peers. The replica is later told whether the link is up. If peers is
 * 0, only closes the link. */
void net_peer_connect(struct net_peer *net, uint64_t peers, const char *why);
/* Closes the given links after their output is sent, without waiting for that.
 * why is the reason for the log. Election links are reconnected. */
void net_peer_drop(struct net_peer *net, enum peer_link link, uint64_t peers,
                   const char *why);
/* Writes the queued output at the end of a wake-up. Links that fail here are
 * reported by the next net_peer_work(). */
void net_peer_flush(struct net_peer *net);
bool net_peer_has_work(const struct net_peer *net);
/* Returns true while dropped links are still sending their last messages, which
 * takes at most a second. Those messages could be lost if the process exited
 * now. */
bool net_peer_is_closing(const struct net_peer *net);
void net_peer_work(struct net_peer *net);

/* Returns the longest round-trip time to a connected voter, or 0 if there is no
 * such voter. */
uint32_t net_peer_round_trip_ms(const struct net_peer *net);
/* Returns the kernel's memory for the data on all links. net may be NULL. */
size_t net_peer_socket_memory(const struct net_peer *net);
/* Fills in the link statistics of a member. Returns false if there is no such
 * member. */
bool net_peer_info(const struct net_peer *net, size_t member_index,
                   struct net_peer_info *info);
/* Returns true if a member is connected from an address that does not belong to
 * this machine. */
bool net_peer_has_remote_member(const struct net_peer *net);
/* Adds the members whose data belongs to a different ensemble to the reason's
 * WAIT_LIST_FOREIGN. */
void net_peer_list_foreign(const struct net_peer *net,
                           struct wait_reason *reason);
/* Moves the members that run ZooKeeper to the reason's WAIT_LIST_ZOOKEEPER, and
 * sets WAIT_CODE_NOTHING_IMPORTED if this voter lacks ZooKeeper's data, or
 * WAIT_CODE_IMPORTS_OUTDATED if an outdated import blocks the election. */
void net_peer_report_zookeeper(const struct net_peer *net,
                               struct wait_reason *reason);
/* Returns true while a voter that has just started without data is checking
 * whether the other voters run ZooKeeper. */
bool net_peer_is_identifying_voters(const struct net_peer *net);
/* Returns the number of days until the quorum certificate expires, or INT_MAX
 * if TLS is not used. */
int net_peer_certificate_days(const struct net_peer *net);
/* Returns true if an expired CRL prevents new links between the servers. */
bool net_peer_crl_has_expired(const struct net_peer *net);
/* Returns NULL if net is NULL. */
const struct certificates *net_peer_certificates(const struct net_peer *net);
/* Returns true if new links require TLS and would fail because the quorum
 * certificate or one of its CAs has expired. */
bool net_peer_certificate_has_expired(const struct net_peer *net);
/* Returns true if every other member is connected, and has proved that it knows
 * the first secret in quorumSecretFile. */
bool net_peer_secret_is_shared(const struct net_peer *net);

#endif
