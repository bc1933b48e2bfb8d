/* Inside of the model clients, for client*.c, checker_linear.c and
 * checker_watches.c.
 *
 * client.c: connections, sessions, timers; client_work.c: random requests;
 * client_take.c: replies, in order; checker_linear.c and checker_watches.c:
 * comparison of replies with the model; client_text.c: requests of
 * scenarios. */
#ifndef CORRAL_TESTS_SIM_CLIENT_INTERNAL_H
#define CORRAL_TESTS_SIM_CLIENT_INTERNAL_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/prng.h"
#include "proto/client.h"
#include "tests/sim/client.h"
#include "tests/sim/model.h"

#define ASKS_MAX 32U /* a power of two */
#define PARTS_MAX 4U
#define PATH_SIZE 64U
#define WATCHES_MAX 8U
#define NAMES_MAX 4U
#define REGISTERS 6U
#define EPHEMERALS 3U

/* A request that was sent on the current connection and is not answered yet. */
struct ask_part {
    enum zk_op op;
    int32_t version;
    uint64_t data; /* model_hash() */
    char path[PATH_SIZE];
};
struct ask {
    int32_t xid;
    enum zk_op op;
    uint64_t serial; /* number among all requests of this client */
    uint64_t sent_us;
    /* Highest zxid that any client had seen when it was sent. */
    zxid_t seen;
    zxid_t relative;  /* zxid in a setWatches */
    zxid_t committed; /* zxid of its txn; 0: none so far */
    /* Committed may belong to another request with the same xid. */
    bool doubtful;
    bool watch, by_hand, last; /* last: the final write of a run */
    int32_t flags;             /* flags of a create */
    struct ask_part one;
    struct ask_part parts[PARTS_MAX];
    size_t parts_count;
};

enum watch_state {
    WATCH_FREE,
    WATCH_ARMED,
    WATCH_SETTING, /* in a pending setWatches */
    /* Fired by the reply to a pending setWatches. */
    WATCH_TOLD,
};
struct watch {
    enum watch_state state;
    enum model_watch kind;
    /* The node did not exist: the watch goes to the exist list of
     * setWatches. */
    bool absent;
    zxid_t since;
    char path[PATH_SIZE];
};

enum client_state { CLIENT_DOWN, CLIENT_DIALING, CLIENT_SHAKING, CLIENT_OPEN };

struct client {
    unsigned index;
    enum client_state state;
    struct prng prng;
    uint64_t conn_id, lingering; /* lingering: left open, but no longer read */
    unsigned server;             /* server of conn_id */
    /* Server whose connection was lost with a pending write; 0: none. */
    unsigned wrote_to;
    struct buf inbox; /* beginning of an incomplete packet */

    /* Session; id 0: none. */
    uint64_t session_id;
    uint8_t password[16];
    int32_t timeout_ms;
    int32_t xid;
    zxid_t zxid; /* highest zxid of a header, except for pings */
    /* The zxid that this process reports as seen. */
    zxid_t zxid_process;
    zxid_t floor; /* no header of this connection may be lower */
    /* The handshake of this connection had a zxid that no longer exists, as
     * after a loss of data. */
    bool outlives;
    /* The session ends, on request or because of outlives. */
    bool ends;
    bool lost;    /* the session was lost with all data */
    zxid_t first; /* zxid of the connection's first reply; 0: none */
    /* Highest zxid before the reply that is being checked. */
    zxid_t before;
    /* Highest zxid of an event or a ping on this connection. */
    zxid_t passed;
    /* Number of the last request that became a txn. */
    uint64_t committed_serial;

    struct ask asks[ASKS_MAX]; /* a ring buffer */
    uint32_t asks_first, asks_count;
    uint64_t serial;
    uint32_t pings, auths; /* not answered yet */
    char user[8];          /* of this connection's digest; or empty */
    struct watch watches[WATCHES_MAX];
    int32_t versions[REGISTERS]; /* last versions seen */
    /* Sequential nodes that this client has created. */
    char names[NAMES_MAX][PATH_SIZE];
    size_t names_count;
    uint64_t values; /* number of values written */
    bool need_parents, idle;
    bool read_only; /* the server of this connection has no leader */

    /* Requests sent from steady_us to touched_us were answered, without long
     * breaks between them. */
    uint64_t steady_us, touched_us, ping_us;
    uint64_t quiet_us; /* the client only reads until then */
    /* until_us: end of a silence, earliest time to connect, or end of a
     * wait. */
    uint64_t heard_us, said_us, until_us;
    /* The rest is drawn once. */
    uint64_t pace_us;
    uint32_t depth;
    bool watches_much, writes_much, large;
    /* Also records the zxids of pings as seen, as some clients do. */
    bool notes_pings;

    enum { WIND_NOT, WIND_ASKED, WIND_DONE } wound;
    /* For scenarios: requests that wait for the connection, one on each
     * line. */
    struct buf queued;
    struct buf lines;
    char *text; /* result of client_lines() */
};

struct clients {
    struct sim *sim;
    /* NULL: replies are compared with one another only. */
    struct model *model;
    struct client *items;
    unsigned count;
    int32_t timeout_ms;
    bool winding, read_only, syncs_much, sasl;
    bool upgrades; /* local sessions are upgraded when they create ephemerals */
    /* Reads must show everything that any client had seen before. */
    bool linear;
    zxid_t seen;                /* highest zxid in any reply to any client */
    clients_listener *listener; /* or NULL */
    void *context;
    struct buf out;
    struct arena *arena;
    uint8_t padding[4096];
};

static inline struct ask *ask_at(struct client *client, uint32_t index)
{
    return &client->asks[(client->asks_first + index) % ASKS_MAX];
}

/* ---- client.c */
void client_say(struct clients *clients, struct client *client); /* sends out */
void client_hang_up(struct clients *clients, struct client *client);
void client_session_ended(struct client *client);
void client_later(struct clients *clients, struct client *client,
                  uint64_t max_us); /* runs its timer, not later than then */
void client_dial(struct clients *clients, struct client *client,
                 unsigned server);
void client_opened(struct clients *clients, struct client *client);
bool client_draw(struct client *client, uint64_t one_in);

/* ---- client_work.c: all of them append to clients->out */
void work_draw(struct clients *clients, struct client *client);
void work_ping(struct clients *clients, struct client *client);
/* SASL authentication. */
void work_log_in(struct clients *clients, struct client *client);
void work_close(struct clients *clients, struct client *client);
void work_set_watches(struct clients *clients, struct client *client);
void work_wind_up(struct clients *clients, struct client *client);
/* Returns the next free entry, which the caller fills in and sends. */
struct ask *work_ask(struct clients *clients, struct client *client,
                     enum zk_op op);
void work_path(struct ask_part *part, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void work_send(struct clients *clients, struct client *client, struct ask *ask,
               struct slice data);

/* ---- client_take.c */
void take_packet(struct clients *clients, struct client *client,
                 struct slice frame);

/* ---- checker_linear.c */
void linear_attended(struct clients *clients, struct client *client,
                     /* The time when a request that was answered had been
                      * sent. */
                     uint64_t sent_us);
void linear_committed(void *clients, zxid_t zxid, const struct txn *txn);
void linear_handshake(struct clients *clients, struct client *client,
                      const struct zk_connect_response *response);
/* Checks any header except that of an auth packet. */
void linear_header(struct clients *clients, struct client *client,
                   const struct zk_reply_header *header);
void linear_answer(struct clients *clients, struct client *client,
                   const struct ask *ask, const struct client_reply *reply);

/* ---- checker_watches.c */
/* Called before a reply with this zxid is checked. */
void watches_header(struct clients *clients, struct client *client,
                    zxid_t zxid);
/* A setWatches was answered. */
void watches_set_again(struct clients *clients, struct client *client,
                       const struct ask *ask, zxid_t zxid);
void watches_event(struct clients *clients, struct client *client, zxid_t zxid,
                   const struct zk_watcher_event *event);
/* A reply has set a watch. */
void watches_arm(struct clients *clients, struct client *client,
                 const struct ask *ask, const struct client_reply *reply);

/* ---- client_text.c */
void text_flush(struct clients *clients, struct client *client);
void text_answer(struct client *client, const struct ask *ask,
                 const struct client_reply *reply);
void text_event(struct client *client, const struct zk_watcher_event *event);
void text_line(struct client *client, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
