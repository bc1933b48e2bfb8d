/* The state of the simulated clients, for client*.c, checker_linear.c,
 * checker_replies.c, checker_resume.c and checker_watches.c. The comments above
 * the declarations at the end of this file describe the job of each file. */
#ifndef CORRAL_TESTS_SIM_CLIENT_INTERNAL_H
#define CORRAL_TESTS_SIM_CLIENT_INTERNAL_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/prng.h"
#include "client-lib/net/failover.h"
#include "client-lib/session/liveness.h"
#include "client-lib/session/resume_tracker.h"
#include "proto/client.h"
#include "tests/sim/client.h"
#include "tests/sim/model_read.h"
#include "tests/sim/request_gen.h"

#define ASKS_MAX 32U /* a power of two */
#define PARTS_MAX 4U
#define PATH_SIZE 64U
#define IDS_MAX 12U
#define AUTHS_MAX 8U
#define NAMES_MAX 4U
#define REGISTERS 6U
#define EPHEMERALS 3U
/* The offset of the error code in an encoded reply, which follows the xid and
 * the zxid. */
#define CODE_AT 12U

/* A request that was sent on the current connection and is not answered yet. */
struct ask {
    struct client_request request;
    struct arena *arena; /* owns the memory of request and expected */
    uint64_t serial;     /* number among all requests of this client */
    uint64_t sent_us;
    /* The last zxid that was committed when the request was sent, and the
     * highest zxid that this client had seen. */
    zxid_t seen, seen_here;
    size_t ids_count; /* the number of the connection's IDs at that time */
    zxid_t committed; /* zxid of its txn; 0: none so far */
    /* The encoded reply that the model predicts for the committed request. */
    struct slice expected;
    /* For a client that resumes without a gap: the encoded request, the state
     * of the tracker when the request was first sent, and the number of times
     * that a learner has forwarded the request to a leader. */
    struct slice frame;
    struct resume_stamp stamp;
    unsigned leaders;
    unsigned announced; /* The earlier leaders of which the client knows. */
    /* Committed may belong to another request with the same xid. */
    bool doubtful;
    bool by_hand, last; /* last: the final write of a run */
    bool malformed;     /* the server cannot decode the request */
    bool follows_up;    /* the request asks for the next page of a result */
};

enum watch_bit {
    WATCH_BIT_DATA = 1,
    WATCH_BIT_CHILD = 2,
    WATCH_BIT_PERSISTENT = 4,
    WATCH_BIT_RECURSIVE = 8,
};
#define ONE_SHOT_WATCHES ((unsigned)(WATCH_BIT_DATA | WATCH_BIT_CHILD))
#define PERSISTENT_WATCHES \
    ((unsigned)(WATCH_BIT_PERSISTENT | WATCH_BIT_RECURSIVE))

/* A client's watches on one path. */
struct watch {
    struct slice path; /* owned by the watch */
    unsigned set; /* the watches that the server has, as watch_bit values */
    /* The watches that the server may or may not have, for example because it
     * sets them only once a subtree ACL allows it. */
    unsigned possible;
    /* The event types that a subtree ACL has withheld, with one bit each. */
    unsigned owed;
    /* The watches of an earlier connection that must be set again. */
    unsigned saved;
    bool absent;  /* the znode did not exist when the watches were saved */
    zxid_t since; /* the saved watches must report changes after this zxid */
};

/* An event that the server must or may send for the current transaction. */
struct due_event {
    struct model_event event;
    bool optional, received;
    size_t watch; /* the index of the watch with the one-shot bits `fired` */
    unsigned fired;
};

/* An event without a zxid, which the server sends for setWatches or after a
 * subtree ACL has withheld it. */
struct late_event {
    enum zk_event_type type;
    size_t watch; /* the index of the watch with the event's path */
};

struct watches {
    struct watch *items;
    size_t count, capacity;
    /* The index of the first transaction that has not been examined, and the
     * zxid up to which all events have been received. */
    size_t next_txn;
    zxid_t complete;
    bool started; /* the connection has received a header */
    /* The transaction whose events are arriving, or 0. */
    zxid_t current;
    bool unordered;
    /* A transaction whose events are not checked (checker_resume.c), or 0. */
    zxid_t unpredictable;
    struct due_event *due;
    size_t due_count, due_capacity;
    struct late_event *late;
    size_t late_count, late_capacity;
    /* The zxid and the number of IDs at the last reply to a read. */
    zxid_t read_zxid;
    size_t read_ids_count;
};

/* The IDs of a connection. Auth packets overtake queued reads, so a read may
 * run with more IDs than the connection had when the read was sent. */
struct identity_list {
    struct zk_auth items[IDS_MAX];
    char texts[IDS_MAX][48];
    size_t sent, confirmed; /* the number of IDs after these auth packets */
    /* The expected results of the unanswered auth packets, oldest first. */
    struct {
        enum client_op_row row;
        enum zk_code code;
        size_t count;
    } pending[AUTHS_MAX];
    size_t pending_count;
    unsigned sasl_tokens;
    bool sasl_done;
};

/* The state of a connection with respect to Keeper mode. */
struct keeper_state {
    /* The session is new, and no request has been answered yet. */
    bool eligible;
    bool active;
};

/* The state of a client that acts as a lock holder. */
struct holder {
    bool enabled;
    bool confined; /* The client reconnects only to the same server. */
    struct liveness liveness;
    /* When the session was last known to be alive, or 0. */
    int64_t alive_ms;
    int64_t handshake_ms;
    int timeout_ms;
};

/* The point at which the prediction of events stopped on a lost connection. */
struct watch_progress {
    size_t next_txn;
    zxid_t complete, current;
    /* The events of the current transaction that the client has yet to receive.
     * The list is exact only if it is predictable and the IDs are the same. */
    struct model_event *events;
    size_t count, capacity;
    bool predictable;
    uint64_t ids; /* The auth_hash() of the connection. */
};

enum resume_phase {
    PHASE_NONE,
    /* The resume request is unanswered, in a new or in an existing session. */
    PHASE_OPENING,
    PHASE_ASKING,
    PHASE_REPLAYING,
};

/* The state of a client that resumes its session without a gap. */
struct resumption {
    bool enabled;
    enum resume_phase phase;
    bool exact;         /* The last request had the flag RESUME_EXACT_EVENTS. */
    bool replay_is_due; /* The replay request has not been sent yet. */
    struct resume_tracker tracker;
    /* The unanswered requests of earlier connections, oldest first. */
    struct ask held[ASKS_MAX];
    uint32_t held_count;
    struct watch_progress progress;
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
    /* Highest zxid of an auth reply or a confirmation on this connection. */
    zxid_t aside;
    /* Number of the last request that became a txn. */
    uint64_t committed_serial;
    /* The zxid of the last write that this connection has seen succeed. */
    zxid_t written;

    struct ask asks[ASKS_MAX]; /* a ring buffer */
    uint32_t asks_first, asks_count;
    uint64_t serial;
    uint32_t pings; /* not answered yet */
    /* The last request that was sent before all unanswered pings. */
    uint64_t ping_serial;
    struct identity_list ids;
    struct keeper_state keeper;
    struct holder holder;
    struct resumption resume;
    struct server_health health[SIM_SERVERS_MAX + 1]; /* Indexed by server. */
    uint64_t served_us; /* See struct reply_wait. */
    struct watches watches;
    struct request_gen gen;
    struct model_walk walk;
    /* The encoded request for the next page of a result, or empty. */
    struct buf follow_up;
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
    unsigned touched_server; /* the server that answered at touched_us */
    uint64_t quiet_us;       /* the client only reads until then */
    /* until_us: end of a silence, earliest time to connect, or end of a
     * wait. */
    uint64_t heard_us, said_us, until_us;
    uint64_t burst; /* The requests that remain to be sent at full pace. */
    /* The rest is drawn once. */
    uint64_t pace_us, misbehaves_one_in;
    uint32_t depth;
    bool watches_much, writes_much, large;
    bool reads_flags; /* asks for the feature flags, as ClickHouse does */
    const char *credentials; /* that most connections send first, or NULL */
    /* Also records the zxids of pings as seen, as some clients do. */
    bool notes_pings;

    enum { WIND_NOT, WIND_ASKED, WIND_DONE } wound;
    /* For scenarios: requests that wait for the connection, one on each
     * line. */
    struct buf queued;
    struct buf lines;
    char *text; /* result of client_lines() */
};

enum write_kind {
    WRITE_REGISTER,
    WRITE_EPHEMERAL,
    WRITE_PRIVATE,
    WRITE_QUEUE,
    WRITE_LOCK,
    WRITE_MULTI,
    WRITE_LIMITS,
    WRITE_INVALID,
    WRITE_KINDS_COUNT,
};

struct clients {
    struct sim *sim;
    struct model *model;
    struct sim_features features;
    struct client *items;
    unsigned count;
    int32_t timeout_ms;
    /* The kind of write that this run prefers, if it is a valid write_kind. */
    unsigned focus;
    uint64_t diverged_us; /* when a server last gave up its data, or 0 */
    /* When that server reloaded its data, or UINT64_MAX until then. */
    uint64_t reloaded_us;
    unsigned diverged_server;
    bool winding, resting, read_only, syncs_much, sasl;
    bool upgrades; /* local sessions are upgraded when they create ephemerals */
    /* Reads must show everything that was committed when they were sent. */
    bool linear;
    zxid_t seen;                /* highest zxid in any reply to any client */
    clients_listener *listener; /* or NULL */
    void *context;
    struct buf out;
    struct arena *arena;
    bool history;      /* the run checks the servers' histories */
    bool disk_was_low; /* a server has reported a nearly full disk */
    uint64_t replies[CLIENT_OPS_COUNT];
};

static inline struct ask *ask_at(struct client *client, uint32_t index)
{
    return &client->asks[(client->asks_first + index) % ASKS_MAX];
}

/* Returns true if the client must not send requests yet. */
static inline bool resume_blocks_work(const struct client *client)
{
    return client->resume.phase >= PHASE_ASKING;
}

/* ---- client.c: connections, sessions and timers */
/* Returns the client's view of the model with the first ids_count IDs. */
struct model_view client_view(const struct clients *clients,
                              const struct client *client, zxid_t zxid,
                              size_t ids_count);
void client_say(struct clients *clients, struct client *client); /* sends out */
void client_hang_up(struct clients *clients, struct client *client);
void client_session_ended(struct client *client);
void client_later(struct clients *clients, struct client *client,
                  uint64_t max_us); /* runs its timer, not later than then */
void client_dial(struct clients *clients, struct client *client,
                 unsigned server);
void client_opened(struct clients *clients, struct client *client);
bool client_draw(struct client *client, uint64_t one_in);

/* ---- client_send.c: encodes requests into clients->out and records them */
/* Returns the empty arena of the next request. Call this function before
 * building each request. */
struct arena *send_begin(struct client *client);
/* Assigns the next xid unless the request has one, and sends the request. */
struct ask *send_request(struct clients *clients, struct client *client,
                         const struct client_request *request);
/* Sends a generated request, which may be malformed or have any opcode. */
struct ask *send_generated(struct clients *clients, struct client *client,
                           const struct client_request *request);
/* Sends the request that has been moved to the first free slot of the ring. */
void send_again(struct clients *clients, struct client *client);
void send_ping(struct clients *clients, struct client *client);
void send_close(struct clients *clients, struct client *client);

/* ---- client_auth.c: authentication */
/* Resets the IDs for a new connection, and sends the client's initial
 * credentials. */
void auth_begin(struct clients *clients, struct client *client);
/* Sends an auth packet or a SASL token, unless its effect on a pending read
 * would be unpredictable. */
void auth_send(struct clients *clients, struct client *client,
               const struct client_request *request);
void auth_take_reply(struct clients *clients, struct client *client,
                     int32_t code);
/* Returns a hash of the connection's IDs. */
uint64_t auth_hash(const struct client *client);
/* Returns the author that the server must record for a write (proto/txn.h). */
struct slice auth_author(const struct client *client, struct arena *arena);

/* ---- client_keeper.c: feature discovery by clients of ClickHouse Keeper */
/* Reads the virtual znodes on a new connection. */
void keeper_begin(struct clients *clients, struct client *client);
/* Returns true if the server must answer the request without using the tree. */
bool keeper_reads_virtual_znode(const struct client *client,
                                const struct ask *ask);
/* Checks the reply to such a request and records that the connection is in
 * Keeper mode. Returns NULL, or a description of what is wrong. */
const char *keeper_check_virtual_read(struct clients *clients,
                                      struct client *client,
                                      const struct ask *ask,
                                      const struct client_reply *reply);

/* ---- client_holder.c: lock holders, and the invariant Lease */
void holder_on_connect(struct clients *clients, struct client *client);
void holder_on_open(struct client *client);
/* Returns true if the client can reach only its previous server, as if both
 * were on one side of a partition. This lasts until its session may have
 * expired. */
bool holder_is_confined(const struct clients *clients,
                        const struct client *client);
/* Appends a request for a confirmation to clients->out if one is due. */
void holder_ask_if_due(struct clients *clients, struct client *client);
void holder_take_reply(struct clients *clients, struct client *client,
                       const struct zk_reply_header *header,
                       struct slice frame);
/* Checks the transaction that expires the client's session. */
void holder_check_expiry(struct clients *clients, const struct client *client,
                         zxid_t zxid);

/* ---- client_moves.c: the reply deadline and early moves */
/* Records a packet that has just arrived. */
void moves_observe(struct client *client, int32_t xid, struct slice body);
bool moves_reply_is_overdue(struct clients *clients, struct client *client);
/* Sends a ping or checks the servers if necessary. Returns true if the client
 * must leave its server. */
bool moves_poll(struct clients *clients, struct client *client);
bool moves_avoids(const struct clients *clients, const struct client *client,
                  unsigned server);

/* ---- client_resume.c: resuming a session without a gap */
/* Sends the resume request on a new connection, or restores the watches of a
 * client that does not use the extension. */
void resume_begin(struct clients *clients, struct client *client);
/* Sends the replay request if the client has postponed it. */
void resume_continue(struct clients *clients, struct client *client);
/* Holds the unanswered requests of an open connection that has ended. */
void resume_on_disconnect(struct client *client);
/* Forgets the requests and the position when the session or process ends. */
void resume_forget(struct client *client);
/* Observes a packet, and returns true if it needs no further handling. */
bool resume_take_packet(struct clients *clients, struct client *client,
                        const struct zk_reply_header *header,
                        struct slice frame);
/* Sometimes breaks the connection after an event or during a replay. */
void resume_maybe_break(struct clients *clients, struct client *client,
                        int32_t xid);

/* ---- client_work.c: the mix of requests, and simple reads and writes */
void work_draw(struct clients *clients, struct client *client);
/* Sends a write that normally succeeds, unless too many are pending. */
void work_write_private(struct clients *clients, struct client *client);
void work_wind_up(struct clients *clients, struct client *client);

/* ---- client_generated.c: requests from request_gen.h */
void generated_init(struct clients *clients, struct client *client);
void generated_draw(struct clients *clients, struct client *client);
/* Sends a write whose result depends on the ephemeral znodes of a session that
 * another client is closing. */
void generated_race_close(struct clients *clients, struct client *client);
/* Prepares the request for the next page, if the reply has a cursor. */
void generated_take_reply(struct client *client, const struct ask *ask,
                          const struct client_reply *reply);

/* ---- client_take.c: matches replies to requests */
void take_packet(struct clients *clients, struct client *client,
                 struct slice frame);

/* ---- checker_linear.c: the order of replies, writes and sessions */
/* Records that a request that was sent at sent_us has been answered. */
void linear_attended(struct clients *clients, struct client *client,
                     uint64_t sent_us);
void linear_committed(void *clients, zxid_t zxid, const struct txn *txn);
void linear_handshake(struct clients *clients, struct client *client,
                      const struct zk_connect_response *response);
/* Checks any header except that of an auth packet. */
void linear_header(struct clients *clients, struct client *client,
                   const struct zk_reply_header *header);

/* ---- checker_replies.c: the contents of replies */
/* Reports a finding about a request. */
void replies_fail(struct clients *clients, const struct client *client,
                  const struct ask *ask, zxid_t zxid, const char *what);
/* Returns true if the model predicts this transaction for the write, and then
 * stores the predicted reply in ask->expected. */
bool replies_predict(struct clients *clients, const struct client *client,
                     struct ask *ask, zxid_t zxid, const struct txn *txn);
/* Checks a reply. frame is the encoded reply without its length prefix. */
void replies_check(struct clients *clients, struct client *client,
                   const struct ask *ask, const struct client_reply *reply,
                   struct slice frame);

/* ---- client_watches.c: the client's table of watches */
/* Returns the index of the path's entry, or SIZE_MAX. */
size_t watches_find(const struct watches *watches, struct slice path);
/* Returns the path's entry, and adds it if necessary. */
struct watch *watches_add(struct watches *watches, struct slice path);
void watches_drop_unused(struct watches *watches);
void watches_clear(struct watches *watches);
void watches_deinit(struct watches *watches);
/* Returns the kinds of watches that fire when an event of this type occurs on
 * the watched path itself. */
unsigned watches_triggered_by(enum zk_event_type type);
/* Saves the watches of a connection that has been lost. */
void watches_save(struct clients *clients, struct client *client);
/* Sends a setWatches request for the saved watches, if there are any. */
void watches_restore(struct clients *clients, struct client *client);

/* ---- checker_watches.c: watch events */
/* Checks that all events up to the zxid of a reply have been received. */
void watches_header(struct clients *clients, struct client *client,
                    zxid_t zxid);
void watches_event(struct clients *clients, struct client *client, zxid_t zxid,
                   const struct zk_watcher_event *event);
/* Applies the effect of a read on the watches, and checks the reply if the read
 * concerns only watches. Returns false for other reads. */
bool watches_take_read(struct clients *clients, struct client *client,
                       const struct ask *ask, const struct client_reply *reply);

/* Triggers the client's watches, and records whether the event is due. */
void watches_trigger(const struct clients *clients, struct client *client,
                     const struct model_event *event);
/* Removes a received event without a zxid. Returns false if there is none. */
bool watches_take_late_event(struct watches *watches, enum zk_event_type type,
                             struct slice path);
/* Returns the event that setWatches must send for a change after `seen`, or 0.
 * `absent` is true for the list of watches on missing znodes. */
int watches_missed_event(const struct model_state *state, enum watch_bit kind,
                         bool absent, zxid_t seen);

/* ---- checker_resume.c: watch events across a hidden disconnection */
/* Records how far a connection has got. Call it before watches_save(). */
void watches_save_progress(struct client *client);
/* Handles the reply to the setWatches request that precedes a replay. */
void watches_on_restored(struct clients *clients, struct client *client,
                         const struct ask *ask);
/* Checks that all events up to a replayed result have been received. */
void watches_on_result(struct clients *clients, struct client *client,
                       zxid_t zxid);
void watches_on_replay_done(struct client *client);

/* ---- client_text.c: the requests and replies of scenarios */
void text_flush(struct clients *clients, struct client *client);
void text_answer(struct client *client, const struct ask *ask,
                 const struct client_reply *reply);
void text_event(struct client *client, const struct zk_watcher_event *event);
void text_line(struct client *client, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
