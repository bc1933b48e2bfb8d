/* The parts of net_peer, for this folder only.
 *
 * A connection is one object from its socket to its end. net_peer_work() alone
 * reports it to the replica as up or down, after the effects that were decided
 * before: so an effect never reaches a newer link than the one it was meant
 * for. */
#ifndef CORRAL_SERVER_PEERS_PEERS_INTERNAL_H
#define CORRAL_SERVER_PEERS_PEERS_INTERNAL_H

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <event2/util.h>
#include <netdb.h>
#include <pthread.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/prng.h"
#include "io/stream.h"
#include "proto/hello.h"
#include "proto/server_id.h"
#include "proto/server_line.h"
#include "server/config/secrets.h"
#include "server/loop_input.h"
#include "server/peers/peers.h"

#define PEER_SILENCE_MS 1500  /* without a byte received: broken */
#define PEER_KEEPALIVE_MS 300 /* without a byte sent: four zero bytes */
#define PEER_HELLO_MS 2000    /* from the connect to the other end's hello */
#define PEER_DUPLICATE_MS 600 /* two keepalives */
#define PEER_DIAL_MS 4000     /* for an attempt: the lookup and all addresses */
/* To connect to one address. Short, because a lost SYN is sent again after a
 * second, and a link must be back soon after the network is. Every fourth
 * attempt is long, for distant servers. */
#define PEER_CONNECT_MS 400
#define PEER_CONNECT_LONG_MS 1300
#define PEER_CONNECT_LONG_EVERY 4 /* attempts */
#define PEER_CLOSING_MS 1000      /* to send the rest and read the end */
#define PEER_SWEEP_MS 100
#define PEER_REFUSALS 8
#define PEER_PAUSE_MS_MIN 20 /* between two attempts, doubling */
#define PEER_PAUSE_MS_MAX 100
#define PEER_LASTED_MS 1000 /* after a link that lasted, pauses start over */
/* Bytes waiting for a socket. A learner's window is 4 MiB of proposals or two
 * messages of any size (zab/), and outstanding_max bounds the rest. */
#define PEER_UNSENT_MAX (3 * (size_t)PEER_FRAME_SIZE_MAX)
#define PEER_UNSENT_ELECTION_MAX ((size_t)1024 * 1024)
#define PEER_UNIDENTIFIED_MAX 256 /* accepted, hello not received */
#define PEER_CLOSING_MAX 64
#define PEER_ADDRESSES_MAX 8 /* of one name */
#define PEER_LISTENERS_MAX ((size_t)3 * PEER_ADDRESSES_MAX)
#define PEER_ADDRESS_SIZE 64 /* of one as text */
/* 64 of the replica's table, guests that wait for a slot, and former members
 * whose connections are closing. */
#define PEER_MEMBERS_MAX 128
#define PEER_NO_SLOT SIZE_MAX
#define PEER_OTHER_WAY_MS 1000   /* without a link: both ends dial */
#define PEER_TLS_FIRST_BYTE 0x16 /* a hello begins with a zero */

enum peer_stage {
    PEER_CONNECTING, /* dialled, TCP connect under way */
    PEER_HANDSHAKE,  /* waits for the other end's hello */
    PEER_DUPLICATE,  /* its member already has a link: see duplicate.c */
    PEER_AGREED,     /* hellos accepted; to be reported as up */
    PEER_UP,
    PEER_BROKEN,  /* was up; to be reported as down */
    PEER_CLOSING, /* sends the rest, then ends */
};

/* What a link's two ends prove to each other: see secret.c. */
struct peer_proof {
    uint8_t
        nonces[2][HELLO_NONCE_SIZE]; /* of the end that dialled, of the other */
    bool begun;                      /* both have a secret */
    bool proven;                     /* the other end has one of ours */
};

struct peer_proofs {
    uint8_t items[CONFIG_SECRETS_MAX][HELLO_PROOF_SIZE];
};

/* quorumSecretFile as last read. */
struct peer_secrets {
    struct config_secrets known; /* none: nothing is proven */
    struct stat status;
    int64_t look_ms; /* when to look whether the file changed */
};

/* TLS: see secure.c. */
struct peer_secure {
    struct tls_context *dials, *accepts; /* NULL: TLS is off */
    uint64_t stamp;                      /* of the files */
    struct reading *reading;             /* of changed files; NULL: none */
    bool asked;                          /* by SIGHUP */
    int64_t look_ms;                     /* when to look at them again */
    int64_t daily_ms;                    /* when to see how old they are */
    int64_t
        strangers_ms;  /* their handshakes have used up the time until then */
    struct event turn; /* begins the handshakes that wait */
    char why[192];     /* the last one failed */
};

struct peer_conn {
    struct net_peer *net;
    struct event event;
    struct list in;    /* by stage: net->unidentified, news, closing; or none */
    struct list dirty; /* in net->dirty while it has output */
    struct list behind; /* in net->behind while frames wait */
    struct stream stream;
    struct sockaddr_storage at; /* the other end's address */
    enum peer_stage stage;
    enum peer_link link;
    size_t member; /* index; SIZE_MAX: no hello yet */
    struct peer_dial
        *dial;        /* the attempt it is part of, until it is up; else NULL */
    uint32_t version; /* agreed */
    struct peer_proof proof;
    int64_t since_ms; /* in this stage */
    int64_t up_ms;    /* UP since */
    int64_t received_ms, sent_ms;
    int64_t partial_ms; /* the last report of a partial frame to the replica */
    uint8_t *input;     /* received, not yet decoded: begin .. end */
    size_t begin, end, capacity;
    struct evbuffer *output;
    const char *why;    /* BROKEN, CLOSING: static text */
    bool reads, writes; /* what the event waits for */
    bool accepted;      /* by our port; else we dialled */
    bool to_feeder;     /* by observerMasterPort */
    bool secured;       /* hellos may pass: plain, or TLS's handshake is done */
    bool waits;         /* for its turn to begin that handshake */
    bool send_blocked;  /* writes fail; what was sent to us is still read */
    bool shut;          /* CLOSING: all sent, our direction shut down */
    bool has_operator;  /* the other end's hello had this digest */
    uint8_t operator_digest[HELLO_OPERATOR_SIZE];
};

/* A member's host name. Its last known addresses are used until a lookup finds
 * others. */
struct peer_name {
    struct peer_lookup {
        struct lookup *lookup; /* under way, or NULL */
        struct event answered; /* while it is */
        unsigned dns_changes;  /* net->dns.changes when it began */
    } lookups[2];              /* of IPv4 and IPv6 addresses */
    int64_t asked_ms;
    /* Without ports. The last that worked comes first. */
    struct sockaddr_storage at[PEER_ADDRESSES_MAX];
    size_t count;
    const char *why; /* there is no address; static; NULL: not looked up yet */
    bool is_number;  /* an address: needs no lookup */
};

/* Attempts to connect to a member: each address in turn, then a pause. */
struct peer_dial {
    struct net_peer *net;
    size_t member;
    enum peer_link link;             /* ELECTION or LEADER */
    bool active;                     /* an attempt is under way */
    size_t next;                     /* index of the next address to try */
    struct sockaddr_storage address; /* the last one dialled, without a port */
    struct peer_conn *conn;          /* NULL: waits for the first address */
    int64_t until_ms;                /* when the attempt ends */
    int64_t address_until_ms;        /* when this address is given up */
    int64_t pause_ms;                /* the last pause; 0: none yet */
    struct event again;              /* ends the pause */
    uint64_t failed;                 /* attempts since the last link */
    int64_t noted_ms;
};

struct peer_member {
    uint64_t id;               /* 0: this place is free */
    struct server_line line;   /* host "": not known */
    size_t slot;               /* the replica's index; PEER_NO_SLOT: none yet */
    bool named;                /* links to it are wanted; else it is a guest */
    bool foreign;              /* its data are another ensemble's than ours */
    int64_t unlinked_since_ms; /* since when it has no election link */
    struct peer_name name;
    struct peer_conn *links[PEER_LINKS_COUNT];      /* UP or BROKEN */
    struct peer_conn *duplicates[PEER_LINKS_COUNT]; /* DUPLICATE */
    struct peer_dial dial; /* dials the election link */
    char address[PEER_ADDRESS_SIZE];
    int64_t handshakes_ms; /* its handshakes have used up the time until then:
                              see secure.c */
    uint64_t bytes_in, bytes_out, connects, refused;
    int64_t lines_ms, lines_left; /* log_lines.c */
    uint64_t lines_held;
};

/* The last ones in the log. */
struct peer_refusal {
    uint64_t id;
    uint32_t reason; /* its checksum */
    int64_t seen_ms, noted_ms;
};

struct peer_listener {
    struct net_peer *net;
    struct event event;
    int fd;
    enum hello_link link; /* the kind of link that this port is for */
    bool feeds;           /* it is observerMasterPort */
};

/* Where we listen: see accept.c. */
struct peer_port {
    struct peer_listener listeners[PEER_LISTENERS_MAX];
    size_t listeners_count; /* 0: our name has no address here yet */
    bool must_listen;       /* or the process ends */
    uint32_t tries;
    int64_t due_ms, name_noted_ms;
    bool name_changed;  /* our name has other addresses since the last sweep */
    bool name_is_local; /* our name: so we listen on all addresses */
    bool hidden_noted;  /* the log says that others cannot reach us */
    struct event pause; /* no accept() until it ends: out of descriptors */
    int reserve_fd;
};

/* Shows that names may have other addresses: see names.c. */
struct peer_dns {
    struct stat files[2]; /* resolv.conf and hosts as last seen */
    unsigned changes;     /* how often they have changed */
};

/* What the disk thread uses while the loop sleeps, under the mutex: see
 * early_ack.c. */
struct peer_early_ack {
    pthread_mutex_t mutex;
    struct peer_conn *lent; /* changed by the loop's thread; NULL: none */
    struct peer_msg ack;    /* the last one sent; zxid 0: none yet */
    struct buf bytes;       /* its */
    size_t rest;            /* of them, not sent */
    size_t sent;            /* bytes, since it was lent */
};

struct net_peer {
    struct event_base *base;
    const struct config *config;
    struct loop *loop;
    struct prng prng;
    struct peer_member *members; /* PEER_MEMBERS_MAX: they stay in place */
    size_t members_count, self;  /* behind the last place in use */
    struct buf own_address;      /* for hellos */
    struct buf called;           /* the host by which a member knows us */
    struct peer_refusal refusals[PEER_REFUSALS];
    struct peer_dial leader_dial;
    bool leader_failed; /* dialling the leader failed: to be reported */
    bool changes;       /* members have changed, or may: see table.c */
    struct peer_port port;
    struct peer_dns dns;
    struct event sweep;
    int64_t sweep_due_ms;
    struct peer_secrets secrets;
    struct peer_secure secure;
    struct list unidentified, news, closing; /* oldest first */
    size_t unidentified_count, closing_count;
    struct list dirty;   /* with output */
    struct list behind;  /* with frames that did not fit into the wake-up */
    struct arena *arena; /* for decoding one frame */
    struct buf scratch;
    struct peer_early_ack early_ack;
    bool serving;
};

/* early_ack.c */
/* Has the disk thread sent this message since the loop fell asleep? */
bool peer_early_ack_sent(struct net_peer *net, const struct peer_msg *msg);
/* Before the socket of the link is written or closed. */
void peer_early_ack_end(struct peer_conn *conn);

/* table.c */
void peer_table_init(struct net_peer *net); /* as the configuration has it */
void peer_table_finish(struct net_peer *net);
/* Its place; SIZE_MAX: it is unknown. */
size_t peer_table_find(const struct net_peer *net, uint64_t id);
/* Adds a server that is in no configuration that we know. SIZE_MAX: there is
 * none. */
size_t peer_table_guest(struct net_peer *net, uint64_t id);
/* True: the server with this hello may be one. */
bool peer_may_be_guest(const struct net_peer *net, const struct hello *ours,
                       const struct hello *hello);
/* A guest says where it is, and has connected from there: it may lead us. */
void peer_table_locate(struct net_peer *net, size_t member,
                       struct slice address,
                       const struct sockaddr_storage *from);
/* Is its bit set? */
static inline bool peer_is_among(const struct peer_member *member,
                                 uint64_t peers)
{
    return member->slot < 64 && (peers >> member->slot & 1) != 0;
}
/* True: we dial the election link to this member, not it. */
bool peer_dials(const struct net_peer *net, size_t member);
/* True: we dial it although it should dial us, as one of us may not know the
 * other's address. */
bool peer_dials_too(const struct net_peer *net, size_t member);
void peer_table_sweep(struct net_peer *net, int64_t now_ms);

/* peers.c */
/* Moves a start time by the late_ms that we slept, never past latest_ms. */
int64_t peer_not_later(int64_t at_ms, int64_t late_ms, int64_t latest_ms);

/* link.c */
/* Takes over fd, which is non-blocking. Begins as CONNECTING. */
struct peer_conn *peer_link_create(struct net_peer *net, int fd);
/* Without sending the rest; NULL is fine. */
void peer_link_free(struct peer_conn *conn);
void peer_link_set_stage(struct peer_conn *conn, enum peer_stage stage);
void peer_link_watch(struct peer_conn *conn, bool reads, bool writes);
void peer_link_read(struct peer_conn *conn); /* UP */
/* Returns true if the link's frames must wait until the backlog of unapplied
 * transactions has shrunk. */
bool peer_link_is_backlogged(const struct peer_conn *conn);
void peer_link_resume(
    struct peer_conn *conn); /* UP: those, then what TLS has */
/* False: conn was freed, or is BROKEN. */
bool peer_link_write(struct peer_conn *conn);
size_t peer_link_unsent(const struct peer_conn *conn);
/* The connection failed. An UP one becomes BROKEN; any other is freed, and its
 * struct peer_dial tries the next address. why: static text. */
void peer_link_end(struct peer_conn *conn, const char *why);
/* Sends the rest of the output, then the end of the stream. */
void peer_link_close(struct peer_conn *conn);

/* log_lines.c */
const char *peer_link_name(enum peer_link link);
/* event: "peer_up" and the like. With why NULL the line has the version. */
void peer_log(struct peer_conn *conn, const char *event, const char *why);
void peer_log_sweep(struct peer_member *member);
/* Logs peer_refused, unless it has just done so. conn NULL, id 0: unknown;
 * about: what was received, or ptr NULL. */
void peer_log_refused(const struct peer_conn *conn, uint64_t id,
                      const char *why, struct slice about);
void peer_address_text(const struct sockaddr_storage *at,
                       char text[PEER_ADDRESS_SIZE]);

/* hello.c */
void peer_hello_send(struct peer_conn *conn); /* as the end that dialled */
void peer_hello_read(struct peer_conn *conn);
/* Answers a hello: AGREED, or refused and CLOSING. why: static text. */
void peer_hello_agree(struct peer_conn *conn);
void peer_hello_refuse(struct peer_conn *conn, const char *why);

/* secure.c */
int peer_secure_open(struct net_peer *net);
void peer_secure_close(struct net_peer *net);
/* Reads the certificates on another thread and logs the result; after a failure
 * the earlier ones stay. */
void peer_secure_reload(struct net_peer *net);
void peer_secure_sweep(struct net_peer *net, int64_t now_ms);
/* Connected: begins TLS if it is on, then sends our hello. */
void peer_secure_dial(struct peer_conn *conn);
/* Goes on with what comes before hellos. True: the other end's may be read;
 * false: not yet, or conn was freed. */
bool peer_secure_ready(struct peer_conn *conn);
/* False: its certificate is not for that member's host. */
bool peer_secure_is(const struct peer_conn *conn, size_t member);
/* Sends of the output: how many bytes it took, or -1 with errno. */
ssize_t peer_secure_send(struct peer_conn *conn);
/* Returns true if the output buffer or TLS holds unsent bytes. */
bool peer_secure_has_output(const struct peer_conn *conn);
/* Why recv or send failed; until the next failure. */
const char *peer_secure_why(const struct peer_conn *conn);

/* secret.c */
/* Logs the result; after a failure the earlier secrets stay. */
int peer_secrets_read(struct net_peer *net);
void peer_secrets_sweep(struct net_peer *net, int64_t now_ms);
bool peer_secret_is_set(const struct net_peer *net);
/* The nonce of our first hello; ptr NULL: we have no secret. */
struct slice peer_secret_begin(struct peer_conn *conn);
/* False: there is nothing to prove, or it has begun. Else our answer has this
 * nonce (an accepted link), or proofs. */
bool peer_secret_take_nonce(struct peer_conn *conn, struct slice nonce,
                            struct slice *answer);
/* What we prove to the other end; ptr NULL: nothing. */
struct slice peer_secret_prove(const struct peer_conn *conn,
                               struct peer_proofs *room);
/* Why the other end is refused; NULL: accepted. */
const char *peer_secret_check(struct peer_conn *conn, struct slice proofs);

/* duplicate.c */
/* Its hello is valid. True: its member has a link, conn waits as DUPLICATE. */
bool peer_duplicate_holds(struct peer_conn *conn);
void peer_duplicate_sweep(struct peer_conn *duplicate, int64_t now_ms,
                          int64_t late_ms);

/* accept.c */
void peer_accept_open(struct net_peer *net);
int peer_accept_listen(struct net_peer *net); /* may wait for a port */
/* Listens as soon as our own name has an address of this machine. */
void peer_accept_sweep(struct net_peer *net, int64_t now_ms);
/* Our own address has changed. */
void peer_accept_again(struct net_peer *net);
void peer_accept_close(struct net_peer *net);
void peer_accept_serve(struct net_peer *net);

/* names.c */
void peer_name_init(struct peer_name *name, const char *host);
void peer_name_finish(struct peer_name *name);
/* Looks up the member's host, unless that is under way or was done within a
 * second. peer_dial_named() is called when there is an answer. */
void peer_name_ask(struct net_peer *net, size_t member);
/* Waits for that answer, but not for long. */
void peer_name_wait(struct net_peer *net, size_t member);
/* The member has connected from there: its line may have an address that only
 * its own machine can use, as members of release 0.2.0 got it. */
void peer_name_seen(struct peer_member *member,
                    const struct sockaddr_storage *from);
/* The member answered at this address: try it first next time. */
void peer_name_worked(struct peer_name *name,
                      const struct sockaddr_storage *address);
struct sockaddr_storage peer_name_address(const struct peer_name *name,
                                          size_t i, uint16_t port);
/* Is an address still being looked up? */
bool peer_name_is_asked(const struct peer_name *name);
/* Does it lead to this machine alone? False: not known yet. */
bool peer_name_is_local(const struct peer_name *name);
/* Looks up members without an address, so that the next leader's is known
 * before its election. */
void peer_names_sweep(struct net_peer *net, int64_t now_ms);

/* dial.c */
void peer_dial_init(struct peer_dial *dial, struct net_peer *net,
                    enum peer_link link);
void peer_dial_start(struct peer_dial *dial, size_t member);
void peer_dial_later(struct peer_dial *dial, size_t member); /* after a pause */
void peer_dial_stop(struct peer_dial *dial);
bool peer_dial_is_idle(const struct peer_dial *dial); /* no attempt, no pause */
/* The lookup of its member ended; changed: it found other addresses. */
void peer_dial_named(struct peer_dial *dial, bool changed);
/* The connect succeeded or failed: asks the socket. */
void peer_dial_connected(struct peer_conn *conn);
/* Its connection failed and was freed: tries the next address, or reports the
 * failure. why: static text. */
void peer_dial_lost(struct peer_dial *dial, const char *why);
void peer_dial_done(struct peer_dial *dial); /* its connection is UP */
void peer_dial_sweep(struct peer_dial *dial, int64_t now_ms, int64_t late_ms);

#endif
