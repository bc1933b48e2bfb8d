/* Private declarations of the peer networking module.
 *
 * One struct peer_conn represents a connection for its entire lifetime. Only
 * net_peer_work() reports links to the replica as up or down, and it first
 * executes all earlier effects. An effect therefore never reaches a newer link
 * than the one it was intended for. */
#ifndef CORRAL_SERVER_PEERS_PEERS_INTERNAL_H
#define CORRAL_SERVER_PEERS_PEERS_INTERNAL_H

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <event2/util.h>
#include <netdb.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/prng.h"
#include "io/stream.h"
#include "proto/hello.h"
#include "proto/server_id.h"
#include "proto/server_line.h"
#include "server/certificates.h"
#include "server/config/secrets.h"
#include "server/loop_input.h"
#include "server/membership/membership.h"
#include "server/peers/peers.h"

/* A keepalive of four zero bytes is sent after sending nothing for this
 * long. */
#define PEER_KEEPALIVE_MS 300
/* How long a second connection from the same member waits for the existing link
 * to show that it is alive: two keepalive intervals. */
#define PEER_DUPLICATE_MS 600
/* Time after which a pending connect of an election link is supplemented with a
 * new one. It is short because TCP retransmits a lost SYN only after a second,
 * and links must recover soon after the network does. */
#define PEER_REDIAL_MS 400
/* Time allowed for a closing link to send its output and reach end of
 * stream. */
#define PEER_CLOSING_MS 1000
#define PEER_SWEEP_MS 100
#define PEER_REFUSALS 8
/* How long the cause of a refusal is reported, in case the peer has stopped. */
#define PEER_MISMATCH_MS 10000
/* Initial backoff between attempts, which then doubles. */
#define PEER_PAUSE_MS_MIN 20
#define PEER_PAUSE_MS_MAX 100
/* The longest backoff for a peer that appears to run ZooKeeper, which logs a
 * stack trace for every attempt. */
#define PEER_ZOOKEEPER_PAUSE_MS_MAX 60000
/* The backoff is reset after a link has been up for this long. */
#define PEER_STABLE_MS 1000
/* The limit on a link's unsent bytes. Normal traffic stays below it, because
 * the leader's send window for a learner is 4 MiB of proposals or two messages
 * of any size (see zab/), and outstanding_max bounds all other output. */
#define PEER_UNSENT_MAX (3 * (size_t)PEER_FRAME_SIZE_MAX)
#define PEER_UNSENT_ELECTION_MAX ((size_t)1024 * 1024)
/* Maximum number of accepted connections that have not sent a hello. */
#define PEER_UNIDENTIFIED_MAX 256
#define PEER_CLOSING_MAX 64
#define PEER_ADDRESSES_MAX 8 /* per host name */
#define PEER_LISTENERS_MAX ((size_t)3 * PEER_ADDRESSES_MAX)
#define PEER_ADDRESS_SIZE 64 /* buffer size for a formatted address */
/* Capacity of the member table. It holds the replica's 64 entries, non-members
 * waiting for a slot, and former members whose connections are closing. */
#define PEER_MEMBERS_MAX 128
#define PEER_NO_SLOT SIZE_MAX
/* Normally only the server with the higher id opens the election link. If the
 * membership can change, the other server also tries after this long without a
 * link. */
#define PEER_REVERSE_DIAL_MS 1000
/* First byte of a TLS handshake. A plaintext hello starts with a zero byte. */
#define PEER_TLS_FIRST_BYTE 0x16

enum peer_stage {
    PEER_CONNECTING, /* the TCP connect is in progress */
    PEER_HANDSHAKE,  /* waiting for the peer's hello */
    PEER_DUPLICATE,  /* the member already has a link (see duplicate.c) */
    PEER_AGREED,     /* hellos accepted, but not yet reported as up */
    PEER_UP,
    PEER_BROKEN,  /* failed, but not yet reported as down */
    PEER_CLOSING, /* sending the remaining output before closing */
};

/* State of the shared-secret authentication of one link (see secret.c). */
struct peer_proof {
    /* The nonces of the connecting end (0) and of the accepting end (1). */
    uint8_t nonces[2][HELLO_NONCE_SIZE];
    bool begun;  /* both ends have a secret and have exchanged nonces */
    bool proven; /* the peer has proved that it knows one of our secrets */
    /* The value of peer_secrets.generation when the peer proved our first
     * secret, or 0 if the peer has not proved that secret. */
    uint64_t generation;
};

struct peer_proofs {
    uint8_t items[CONFIG_SECRETS_MAX][HELLO_PROOF_SIZE];
};

/* The most recently loaded contents of quorumSecretFile. */
struct peer_secrets {
    struct config_secrets known; /* if empty, links are not authenticated */
    struct stat status;
    int64_t next_check_ms; /* time of the next check for a changed file */
    uint64_t generation;   /* increases whenever the first secret changes */
    bool auto_required;    /* quorumSecretAutoRequire has taken effect */
};

/* TLS state shared by all links (see secure.c). */
struct peer_secure {
    struct certificates certificates;
    int64_t next_check_ms; /* time of the next update of the flags below */
    bool crl_expired;      /* the CRL that covers the certificate has expired */
    bool chain_expired;    /* the certificate or one of its CAs has expired */
    int64_t daily_ms;      /* time of the next daily expiry check */
    /* Rate limiter for TLS handshakes from unknown addresses. Each handshake
     * advances this time, and handshakes are delayed while it is too far in the
     * future. */
    int64_t unknown_handshakes_ms;
    struct event turn; /* timer that starts rate-limited handshakes */
    char why[192];     /* reason for the last TLS failure */
};

struct peer_conn {
    struct net_peer *net;
    struct event event;
    /* Entry in net->unidentified, net->unreported or net->closing, depending on
     * the stage. */
    struct list in;
    struct list dirty; /* in net->dirty while it has output */
    /* in net->behind while received frames are unprocessed */
    struct list behind;
    struct stream stream;
    struct sockaddr_storage at; /* the peer's address */
    enum peer_stage stage;
    enum peer_link link;
    size_t member; /* index in net->members, or SIZE_MAX if not yet known */
    /* The connection attempt that owns this connection until it is up, or
     * NULL. */
    struct peer_dial *dial;
    uint32_t version; /* negotiated protocol version */
    /* The peer's highest version if there is no common version, or else 0. */
    uint32_t refused_version;
    struct peer_proof proof;
    int64_t since_ms; /* when the current stage began */
    int64_t up_ms;    /* when the link came up */
    int64_t received_ms, sent_ms;
    /* when a partial frame was last reported to the replica */
    int64_t partial_ms;
    uint8_t *input; /* the bytes from begin to end are not yet decoded */
    size_t begin, end, capacity;
    struct evbuffer *output;
    bool reads, writes; /* what the event is registered for */
    bool accepted;      /* true for an incoming connection */
    bool probes;        /* sends a probe instead of a hello (zookeeper.c) */
    bool to_feeder;     /* accepted on observerMasterPort */
    /* hellos may be exchanged: TLS is off or its handshake is done */
    bool secured;
    bool waits;        /* the TLS handshake is delayed by the rate limit */
    bool send_blocked; /* a write has failed, but input is still read */
    /* a write has consumed a reset, so a read reports the end of the stream */
    bool was_reset;
    /* the peer closed the connection, and was not silent before that */
    bool closed_by_peer;
    bool shut;         /* all output is sent and the write side is shut down */
    bool has_operator; /* the peer's hello included operator_digest */
    uint8_t operator_digest[HELLO_OPERATOR_SIZE];
};

/* The resolved addresses of a member's host name. The last known addresses are
 * used until a lookup returns different ones. */
struct peer_name {
    struct peer_lookup {
        struct lookup *lookup; /* lookup in progress, or NULL */
        struct event answered; /* fires when the lookup completes */
        /* value of net->dns.changes when the lookup began */
        unsigned dns_changes;
    } lookups[2]; /* one each for IPv4 and IPv6 */
    int64_t asked_ms;
    /* The addresses, without ports. The one that worked most recently comes
     * first. */
    struct sockaddr_storage at[PEER_ADDRESSES_MAX];
    size_t count;
    /* Static reason why there is no address, or NULL if no lookup has
     * failed. */
    const char *why;
    bool is_number; /* the host is an IP address and needs no lookup */
};

/* The state of connecting to a member. Each attempt tries every address in
 * order, and is followed by a backoff if it fails. */
struct peer_dial {
    struct net_peer *net;
    size_t member;
    enum peer_link link; /* PEER_LINK_ELECTION or PEER_LINK_LEADER */
    bool active;         /* an attempt is in progress */
    bool connected;      /* the last attempt has established a TCP connection */
    bool uses_source;    /* see dial_source_address() */
    size_t next;         /* index of the next address to try */
    /* the last address tried, without a port */
    struct sockaddr_storage address;
    struct peer_conn *conn;   /* NULL while waiting for the first address */
    int64_t until_ms;         /* deadline for the whole attempt */
    int64_t address_until_ms; /* deadline for the current address */
    int64_t pause_ms;         /* the last backoff, or 0 if there was none */
    struct event again;       /* timer that starts the next attempt */
    uint64_t failed; /* failed attempts since the last successful one */
    int64_t noted_ms;
    /* how often the timeouts have doubled since the last successful attempt */
    unsigned doublings;
    /* The connect of an earlier attempt, or NULL. The connect stays pending in
     * case the member is distant rather than unreachable. */
    struct peer_conn *slow;
    struct sockaddr_storage slow_address; /* without a port */
};

enum peer_probe { PEER_PROBE_NONE, PEER_PROBE_VOTE, PEER_PROBE_SASL };

/* What is known about whether a member runs ZooKeeper (see zookeeper.c). */
struct peer_zookeeper {
    bool runs;            /* replied to a probe, and has not stopped since */
    bool identified;      /* the first connection attempts are complete */
    enum peer_probe next; /* what the next attempt sends in place of a hello */
    int64_t probe_due_ms;
    /* When ZooKeeper first replied to a probe. A hello resets this to 0. */
    int64_t seen_ms;
    /* True if the member's hello arrived at least one tick after seen_ms. Its
     * ZooKeeper then had time to catch up with this server's import. */
    bool ran_later;
    struct sockaddr_storage at; /* the address that replied to the probe */
    struct bufferevent *poll;   /* the srvr command in progress, or NULL */
    int64_t polled_ms;
};

struct peer_member {
    uint64_t id;             /* 0 if this table entry is free */
    struct server_line line; /* line.host is "" if the address is unknown */
    size_t slot;             /* index in the replica's table, or PEER_NO_SLOT */
    /* True if links to this server should be maintained, and false for a
     * non-member. */
    bool named;
    bool provisional; /* see struct net_peer_member */
    /* `announced` is the address in the server's last handshake. If it is tried
     * after a failed connection, `replaced` holds the previous address. Either
     * host can be NULL. */
    struct server_line announced, replaced;
    /* The client ports in the server's last hello, or 0. The entry of this
     * server holds the ports that it announces. */
    uint16_t client_port, tls_port;
    bool runs_corral; /* the server has sent a hello to this process */
    bool foreign;     /* the server's data belongs to a different ensemble */
    struct peer_zookeeper zookeeper;
    /* The mistake for which the last handshake was refused, and when. */
    enum peer_mismatch mismatch;
    int64_t mismatch_ms;
    /* start of the current period without an election link */
    int64_t unlinked_since_ms;
    struct peer_name name;
    /* connections in the stage PEER_UP or PEER_BROKEN */
    struct peer_conn *links[PEER_LINKS_COUNT];
    /* connections in the stage PEER_DUPLICATE */
    struct peer_conn *duplicates[PEER_LINKS_COUNT];
    struct peer_dial dial; /* connects the election link */
    char address[PEER_ADDRESS_SIZE];
    /* Rate limiter for this member's TLS handshakes. Each handshake advances
     * this time, and handshakes are delayed while it is too far in the future
     * (see secure.c). */
    int64_t handshakes_ms;
    uint64_t bytes_in, bytes_out, connects, refused;
    /* token bucket for log lines (see log_lines.c) */
    int64_t lines_ms, lines_left;
    uint64_t lines_held;
};

/* A recently logged refusal, remembered to suppress repeated log lines. */
struct peer_refusal {
    uint64_t id;
    uint32_t reason; /* checksum of the reason text */
    int64_t seen_ms, noted_ms;
};

struct peer_listener {
    struct net_peer *net;
    struct event event;
    int fd;
    enum hello_link link; /* the kind of link that this port is for */
    bool feeds;           /* this listener is for observerMasterPort */
};

/* The listening sockets and their retry state (see accept.c). */
struct peer_port {
    struct peer_listener listeners[PEER_LISTENERS_MAX];
    /* 0 until our host name resolves to a local address */
    size_t listeners_count;
    bool must_listen; /* the process exits if it cannot listen */
    uint32_t tries;
    int64_t due_ms, name_noted_ms;
    bool name_changed; /* our addresses have changed since the last sweep */
    /* Our host name resolves only to loopback addresses, so we listen on all
     * addresses. */
    bool name_is_local;
    bool loopback_warned; /* the own_name_local warning has been logged */
    /* timer that resumes accepting after running out of descriptors */
    struct event pause;
    int reserve_fd;
};

/* Detects changes to the resolver's files, which may change what names resolve
 * to (see names.c). */
struct peer_dns {
    struct stat files[2]; /* last seen status of resolv.conf and hosts */
    unsigned changes;     /* number of changes detected */
};

struct net_peer {
    struct event_base *base;
    const struct config *config;
    const struct membership *membership;
    struct loop *loop;
    struct prng prng;
    /* Array of PEER_MEMBERS_MAX entries, which never move. */
    struct peer_member *members;
    /* One past the highest index used, and the index of this server. */
    size_t members_count, self;
    struct buf own_address; /* our address as advertised in hellos */
    struct buf called; /* the host name by which a member last addressed us */
    struct peer_refusal refusals[PEER_REFUSALS];
    struct peer_dial leader_dial;
    /* a failed attempt to reach the leader must be reported */
    bool leader_failed;
    /* This process started with a fresh import, so its peers may still run
     * ZooKeeper. */
    bool replaces_zookeeper;
    /* This server is a voter, and has seen ZooKeeper on another voter. */
    bool voter_ran_zookeeper;
    /* The last zxid that ZooKeeper has reported as committed, or 0. */
    zxid_t zookeeper_committed;
    /* The members whose imports were refused as older, with one bit for each
     * index in members. */
    uint64_t refused_imports;
    bool imports_outdated; /* an outdated import has been refused */
    /* The deadline for identifying the other voters, or 0 unless this process
     * started as a voter without data. */
    int64_t identify_until_ms;
    bool changes; /* the membership has changed or may change (see table.c) */
    struct peer_port port;
    struct peer_dns dns;
    struct event sweep;
    int64_t sweep_due_ms;
    uint32_t round_trip_ms; /* see net_peer_round_trip_ms() */
    struct peer_secrets secrets;
    struct peer_secure secure;
    /* Connections that await a hello, have a state change to report, or are
     * closing. Each list is oldest first. */
    struct list unidentified, unreported, closing;
    size_t unidentified_count, closing_count;
    struct list dirty;   /* connections with output to flush */
    struct list behind;  /* connections with received frames left to process */
    struct arena *arena; /* for decoding one frame */
    struct buf scratch;
    bool serving;
};

/* table.c */
/* Returns true if this server is an observer that connects to an observer
 * master instead of the leader. */
bool peer_uses_observer_master(const struct net_peer *net);
/* Fills the member table from the membership. */
void peer_table_init(struct net_peer *net);
void peer_table_deinit(struct net_peer *net);
/* Returns the table index of a server, or SIZE_MAX if it is unknown. */
size_t peer_table_find(const struct net_peer *net, uint64_t id);
/* Adds a non-member, which is a server that is in no configuration we know.
 * Returns its index, or SIZE_MAX if there are too many. */
size_t peer_table_add_non_member(struct net_peer *net, uint64_t id);
/* Returns true if the sender of hello may connect even though it is not a
 * member. */
bool peer_may_connect_as_non_member(const struct net_peer *net,
                                    const struct hello *ours,
                                    const struct hello *hello);
/* Records the address that a non-member advertised in its hello, because that
 * server may become our leader. `from` is the source address of its
 * connection. */
void peer_table_learn_address(struct net_peer *net, size_t member,
                              struct slice address,
                              const struct sockaddr_storage *from);
/* Saves the address that an authenticated peer announced in its hello. `from`
 * is the remote address of the connection. */
void peer_table_save_announced(struct peer_member *member, struct slice address,
                               const struct sockaddr_storage *from);
/* Switches between the listed and the announced address of a leader that could
 * not be reached, if the listed address may be outdated. */
void peer_table_try_other_address(struct net_peer *net, size_t entry);
static inline bool peer_is_voter(const struct peer_member *member)
{
    return member->id != 0 && member->named && !member->line.observer;
}
/* Returns true if the member's bit is set in peers. */
static inline bool peer_is_in_mask(const struct peer_member *member,
                                   uint64_t peers)
{
    return member->slot < 64 && (peers >> member->slot & 1) != 0;
}
/* Returns true if this server is the one that should open the election link to
 * the member. */
bool peer_should_dial(const struct net_peer *net, size_t member);
/* Returns true if the member's incoming election link should be refused because
 * this server is the one that should open it. After a membership change, the
 * incoming link is accepted if our own attempts fail, because we may not know
 * the member's address. */
bool peer_own_dial_preferred(const struct net_peer *net, size_t member);
void peer_dial_unlinked_members(struct net_peer *net, int64_t now_ms);

/* peers.c */
/* Postpones the time at_ms by late_ms, the time for which this process was
 * stalled, but not beyond latest_ms. */
int64_t peer_postpone_time(int64_t at_ms, int64_t late_ms, int64_t latest_ms);

/* timeouts.c */
/* Updates net->round_trip_ms from the election links. */
void peer_measure_round_trip(struct net_peer *net);
/* Returns the time after which a link that receives nothing is broken. */
int64_t peer_silence_timeout_ms(const struct peer_conn *conn);
/* These functions return the timeouts for connecting to one address, for the
 * handshake that follows, and for looking up and trying all addresses. */
int64_t peer_connect_timeout_ms(const struct peer_dial *dial);
int64_t peer_handshake_timeout_ms(const struct peer_conn *conn);
int64_t peer_attempt_timeout_ms(const struct peer_dial *dial);
/* Returns true if a handshake is in progress and has taken no longer than the
 * round-trip time explains. */
bool peer_handshake_is_on_time(const struct peer_conn *conn);
/* Doubles the timeouts of a dial after one has expired, up to a limit. */
void peer_grow_timeouts(struct peer_dial *dial);

/* link.c */
/* Creates a connection in the stage PEER_CONNECTING. Takes ownership of fd,
 * which must be non-blocking. */
struct peer_conn *peer_link_create(struct net_peer *net, int fd);
/* Closes and frees a connection, discarding unsent output. conn may be NULL. */
void peer_link_free(struct peer_conn *conn);
void peer_link_set_stage(struct peer_conn *conn, enum peer_stage stage);
void peer_link_set_events(struct peer_conn *conn, bool reads, bool writes);
/* Reads and processes frames from a link that is up. */
void peer_link_read(struct peer_conn *conn);
/* Returns true if the link's frames must wait until the backlog of unapplied
 * transactions has shrunk. */
bool peer_link_is_backlogged(const struct peer_conn *conn);
/* Processes the postponed frames of a link that is up, and then any input
 * buffered by TLS. */
void peer_link_resume(struct peer_conn *conn);
/* Writes pending output. Returns false if conn was freed or is now
 * PEER_BROKEN. */
bool peer_link_write(struct peer_conn *conn);
size_t peer_link_unsent(const struct peer_conn *conn);
/* Handles the failure of a connection. A link that was up becomes PEER_BROKEN.
 * Any other connection is freed, and its struct peer_dial tries the next
 * address. why must be a static string. */
void peer_link_fail(struct peer_conn *conn, const char *why);
/* Closes a connection gracefully, after sending its remaining output. */
void peer_link_close(struct peer_conn *conn);

/* log_lines.c */
const char *peer_link_name(enum peer_link link);
/* Logs a link event such as "peer_up". If why is NULL, logs the protocol
 * version instead of a reason. */
void peer_log(struct peer_conn *conn, const char *event, const char *why);
void peer_log_suppressed_count(struct peer_member *member);
/* Logs a peer_refused event, unless the same refusal was logged recently. conn
 * is NULL and id is 0 if unknown. `about` is the data received from the peer,
 * and about.ptr may be NULL. */
void peer_log_refused(const struct peer_conn *conn, uint64_t id,
                      const char *why, struct slice about);
void peer_address_text(const struct sockaddr_storage *at,
                       char text[PEER_ADDRESS_SIZE]);

/* hello.c */
/* Sends the first hello on an outgoing connection. */
void peer_hello_send(struct peer_conn *conn);
void peer_hello_read(struct peer_conn *conn);
/* peer_hello_accept() accepts the peer's hello and moves the connection to
 * PEER_AGREED. peer_hello_refuse() rejects the hello and closes the connection.
 * `why` must be a static string. */
void peer_hello_accept(struct peer_conn *conn);
void peer_hello_refuse(struct peer_conn *conn, const char *why);

/* zookeeper.c */
/* Records whether the server starts with a fresh import or without data. */
void peer_zookeeper_start(struct net_peer *net);
/* Queues a probe and returns true, unless the connection must send a hello. */
bool peer_zookeeper_send_probe(struct peer_conn *conn);
void peer_zookeeper_on_probe_reply(const struct peer_conn *conn);
void peer_zookeeper_on_hello(struct peer_member *member);
/* Decides what the next attempt to connect the election link will send. */
void peer_zookeeper_on_failed_dial(const struct peer_dial *dial);

/* zookeeper_zxid.c */
/* Requests the member's last committed zxid, if a poll is due. */
void peer_zookeeper_poll(struct net_peer *net, struct peer_member *member,
                         int64_t now_ms);
void peer_zookeeper_stop_poll(struct peer_member *member);
/* Stores a zxid that ZooKeeper has committed, if the import is still fresh. */
void peer_zookeeper_note_committed(struct net_peer *net, zxid_t zxid);
/* Returns true if the link must be refused because a server has imported an old
 * copy of ZooKeeper's files. `index` is the sender's entry in the member table,
 * or SIZE_MAX. */
bool peer_zookeeper_import_is_stale(const struct peer_conn *conn, size_t index,
                                    const struct hello *ours,
                                    const struct hello *theirs);

/* secure.c */
int peer_tls_init(struct net_peer *net);
void peer_tls_deinit(struct net_peer *net);
/* Requests a reload of the certificates, which runs on another thread and logs
 * its result. The old certificates stay in use if it fails. */
void peer_secure_reload(struct net_peer *net);
void peer_check_certificates(struct net_peer *net, int64_t now_ms);
/* Starts the handshake on a newly connected outgoing socket: first TLS if it is
 * enabled, and then our hello. */
void peer_secure_dial(struct peer_conn *conn);
/* Advances TLS detection and the TLS handshake. Returns true if the peer's
 * hello can now be read, or false if it cannot yet or conn was freed. */
bool peer_secure_handshake(struct peer_conn *conn);
/* Returns false if the peer's certificate does not match the host name. */
bool peer_certificate_matches(const struct peer_conn *conn, const char *host);
/* Writes part of the output buffer. Returns the number of bytes consumed, or -1
 * with errno set. */
ssize_t peer_secure_send(struct peer_conn *conn);
/* Returns true if the output buffer or TLS holds unsent bytes. */
bool peer_secure_has_output(const struct peer_conn *conn);
/* Fails the connection and returns true if the peer's key has been revoked. */
bool peer_fail_if_revoked(struct peer_conn *conn);
/* Returns the reason for the last failed read or write. The text is valid until
 * the next failure. */
const char *peer_secure_error_text(const struct peer_conn *conn);

/* secret.c */
/* Loads quorumSecretFile and logs the result. The old secrets stay in use if it
 * fails. */
int peer_secrets_read(struct net_peer *net);
void peer_secrets_reload_if_changed(struct net_peer *net, int64_t now_ms);
bool peer_secret_is_set(const struct net_peer *net);
/* Applies quorumSecretAutoRequire once all members have proved the secret. */
void peer_secret_require_if_shared(struct net_peer *net);
/* Generates the nonce for our first hello. Its ptr is NULL if no secret is
 * configured. */
struct slice peer_secret_begin(struct peer_conn *conn);
/* Records the peer's nonce and starts authentication. Returns false if either
 * end has no secret or authentication has already started. On an incoming link,
 * sets *answer to the nonce for our reply. */
bool peer_secret_accept_nonce(struct peer_conn *conn, struct slice nonce,
                              struct slice *answer);
/* Computes our proofs into the caller's buffer and returns them. The result's
 * ptr is NULL if authentication has not started. */
struct slice peer_secret_prove(const struct peer_conn *conn,
                               struct peer_proofs *storage);
/* Verifies the peer's proofs. Returns the reason for refusing the peer, or NULL
 * if it is accepted. */
const char *peer_secret_check(struct peer_conn *conn, struct slice proofs);
/* Returns true if reason is a result of peer_secret_check() on either end. */
bool peer_secret_is_refusal(struct slice reason);

/* duplicate.c */
/* Checks whether a connection with a valid hello duplicates a working link. If
 * so, parks it as PEER_DUPLICATE and returns true. */
bool peer_park_if_duplicate(struct peer_conn *conn);
void peer_resolve_duplicate(struct peer_conn *duplicate, int64_t now_ms,
                            int64_t late_ms);

/* accept.c */
void peer_listeners_init(struct net_peer *net);
/* Opens the listening sockets at startup. May block while a port is in use. */
int peer_listeners_open(struct net_peer *net);
/* Starts listening once our host name resolves to a local address. Called
 * periodically. */
void peer_listeners_update(struct net_peer *net, int64_t now_ms);
/* Closes the listeners after our address has changed, so that the next sweep
 * reopens them. */
void peer_listeners_reset(struct net_peer *net);
void peer_listeners_close(struct net_peer *net);
void peer_start_accepting(struct net_peer *net);

/* names.c */
void peer_name_init(struct peer_name *name, const char *host);
void peer_name_deinit(struct peer_name *name);
/* Starts resolving the member's host name, unless a lookup is in progress or
 * the name has addresses and was looked up within the last second.
 * peer_dial_on_resolved() is called with the result. */
void peer_name_start_lookup(struct net_peer *net, size_t member);
/* Blocks for a short time until the member's host name has an address. */
void peer_name_wait(struct net_peer *net, size_t member);
/* Uses the address that a member connected from if its configured host is a
 * loopback address. An old membership record can contain such an address (see
 * docs/internals/disk-format.md). */
void peer_name_use_source_address(struct peer_member *member,
                                  const struct sockaddr_storage *from);
/* Moves an address that worked to the front, so that it is tried first next
 * time. */
void peer_name_prefer_address(struct peer_name *name,
                              const struct sockaddr_storage *address);
struct sockaddr_storage peer_name_address(const struct peer_name *name,
                                          size_t i, uint16_t port);
/* Returns true if a lookup is in progress. */
bool peer_name_is_resolving(const struct peer_name *name);
/* Returns true if the name resolves only to loopback or wildcard addresses, and
 * false if it has other addresses or is not resolved yet. */
bool peer_name_is_local(const struct peer_name *name);
/* Resolves the members that have no address yet, so that a future leader's
 * address is known before it is elected. */
void peer_resolve_missing_addresses(struct net_peer *net, int64_t now_ms);

/* dial.c */
void peer_dial_init(struct peer_dial *dial, struct net_peer *net,
                    enum peer_link link);
void peer_dial_start(struct peer_dial *dial, size_t member);
/* Schedules the next connection attempt after a backoff. */
void peer_dial_schedule_retry(struct peer_dial *dial, size_t member);
void peer_dial_stop(struct peer_dial *dial);
/* Returns true if no attempt is in progress or scheduled. */
bool peer_dial_is_idle(const struct peer_dial *dial);
/* Continues an attempt after a name lookup has completed. changed is true if
 * the addresses have changed. */
void peer_dial_on_resolved(struct peer_dial *dial, bool changed);
/* Handles the completion of a non-blocking connect, whether it succeeded or
 * failed. */
void peer_dial_on_connect_result(struct peer_conn *conn);
/* Tries the next address after the attempt's connection has failed and been
 * freed, or reports that the attempt failed. why must be a static string. */
void peer_dial_on_failure(struct peer_dial *dial, const char *why);
/* Completes the attempt after its connection has come up. */
void peer_dial_mark_succeeded(struct peer_dial *dial);
void peer_dial_check_timeouts(struct peer_dial *dial, int64_t now_ms,
                              int64_t late_ms);

#endif
