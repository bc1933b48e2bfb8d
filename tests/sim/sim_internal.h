/* Inside of the simulator; clients and checkers include only sim.h. sim.c: the
 * queue of events and the interface for tests; server.c: processes, their steps
 * and effects; wire.c: TCP connections; peer.c and dial.c: which connections
 * exist; disk.c: disks; faults.c: faults; trace.c: the hash and the lines. */
#ifndef CORRAL_TESTS_SIM_INTERNAL_H
#define CORRAL_TESTS_SIM_INTERNAL_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/prng.h"
#include "base/ring.h"
#include "proto/tick.h"
#include "replica/clients/resume.h"
#include "replica/write/resend.h"
#include "tests/sim/checker.h"
#include "tests/sim/checker_cost.h"
#include "tests/sim/client.h"
#include "tests/sim/inspection.h"
#include "tests/sim/load.h"
#include "tests/sim/operator.h"
#include "tests/sim/sim.h"

#define TICK_US (TICK_MS * SIM_MS)
#define MILLION 1000000
#define CLIENTS_MAX 64
#define COUNTERS_MAX 256
#define LINE_MAX 512
/* The coverage marks of zab, followed by those of the replica. */
#define SIM_MARK_MAP(X) ZAB_MARK_MAP(X) RESEND_MARK_MAP(X) RESUME_MARK_MAP(X)
#define SIM_MARKS_COUNT \
    ((size_t)ZAB_MARKS_COUNT + RESEND_MARKS_COUNT + RESUME_MARKS_COUNT)

enum event_kind {
    EVENT_TICK,   /* server */
    EVENT_WAKE,   /* server: its wake-up ends, and effects are executed */
    EVENT_DUE,    /* server: it wanted to be stepped by now */
    EVENT_START,  /* server: the process starts */
    EVENT_DIE,    /* server: the process ends by itself */
    EVENT_RESUME, /* server: SIGCONT */
    EVENT_DISK,   /* server: its disk has completed a batch */
    EVENT_PIPE,   /* wire, part: something arrives at the other end */
    EVENT_UP,     /* wire, part: this end learns that the connection is up */
    /* Wire, part: this end learns that the connection is closed; part + 2:
     * whether or not bytes get through again. */
    EVENT_BREAK,
    EVENT_DIAL,     /* wire: a connection is accepted or refused */
    EVENT_DRAINED,  /* wire: a client has read its output */
    EVENT_MESH,     /* a pair of servers: connect */
    EVENT_CLIENT,   /* client: its timer */
    EVENT_FAULTS,   /* draws the faults of this tick */
    EVENT_FAULT,    /* kind of fault: executes the fault (draw in stamp) */
    EVENT_DISK_END, /* server: its disk is fast again, or has space */
    /* server: its disk resumes, after a crash of the server if part is 1. */
    EVENT_HANG_END,
    /* server: the result (part) for a SASL token of a connection (stamp). */
    EVENT_SASL,
    /* server: the answer to a history query (xid in part) of a connection
     * (stamp). */
    EVENT_HISTORY,
};

struct event {
    uint64_t at_us, tie;
    uint64_t stamp; /* the event is stale if its subject has another one */
    enum event_kind kind;
    uint32_t index, part;
};

/* Bytes in flight; links that carry the same message share them. */
struct packet {
    struct packet *next; /* in the list of free packets */
    uint32_t refs, len, size_class;
    uint8_t bytes[];
};
#define PACKET_CLASSES 18 /* 64 bytes .. 8 MB */

struct item {
    uint64_t at_us;
    struct packet *packet; /* NULL: the end of the stream */
    uint32_t offset;       /* bytes before it have arrived */
};

/* One direction of a connection. */
struct pipe {
    struct ring items; /* struct item */
    size_t bytes;      /* not delivered yet */
    uint64_t last_at_us;
    bool scheduled;
    bool held;          /* partial has complete frames */
    struct buf partial; /* delivered, and not read yet */
};

enum wire_kind { WIRE_MESH, WIRE_QUORUM, WIRE_CLIENT };
enum end_state { END_NONE, END_COMING, END_UP, END_CLOSED };

/* A connection. Part 0 opened it; pipes[0] goes from part 0 to part 1. */
struct wire {
    uint32_t index;
    /* Identifies this connection, as indexes are reused; 0: free. */
    uint64_t stamp;
    enum wire_kind kind;
    /* Servers from 1; part 0 of a client's connection: the client. */
    unsigned parts[2];
    unsigned numbers[2]; /* member numbers of these servers */
    enum end_state ends[2];
    struct pipe pipes[2];
    bool black_hole;
    bool was_reset; /* The connection ends with a reset instead of a FIN. */
    /* Something is being delivered: the connection must not be freed. */
    bool busy;
    uint64_t dial_until_us;

    /* For WIRE_CLIENT: the server's end. */
    bool paused, output_full, stopped;
    size_t queued; /* bytes sent since the last REPLICA_CLIENT_DRAINED */
};

/* A quorum or election link as a server's event loop sees it. */
struct slot {
    uint64_t stamp;    /* stamp of the connection; 0: none */
    size_t changed_at; /* earlier effects are for the previous link */
};

struct disk;

/* An earlier copy of a machine's disk, and the effect of reverting to it. */
struct rollback {
    struct disk *copy; /* NULL if there is no copy */
    unsigned number;   /* the server number and the data ID of the copy */
    uint64_t data_id;
    /* True from a rollback until the server serves clients again. */
    bool is_outdated;
    /* True if the server has been a quorum by itself since the copy was made.
     */
    bool was_sole_quorum;
    uint64_t expired_waits; /* in the whole ensemble, before the rollback */
};

struct damage {
    bool has_occurred;    /* True if a fault has targeted a server's data. */
    bool may_lose_writes; /* True while the ensemble owes no durability. */
    /* The machine whose disk was copied last, and one that was stopped at that
     * time so that it lags. Either may be 0. */
    unsigned copied, stopped;
};

struct server {
    unsigned id; /* id of the machine */
    /* Its member number, which another machine may have had before. */
    unsigned number;
    uint64_t data_id; /* data id of its disk */
    uint64_t arrived_us;
    /* The machine is not used yet, or was switched off. */
    bool spare;
    struct member files[MEMBERS_MAX]; /* members in its configuration files */
    size_t files_count;
    bool files_of_record;
    struct startup *startup; /* NULL until the first start */
    bool fed;                /* an observer that followers feed */
    struct sim_traffic sent;
    bool up, paused, accepting, serving, dying, wake_scheduled, fatal;
    /* The phase of a server that is dying, and the time limit of that phase. */
    enum {
        SHUTDOWN_SIGNALED,
        SHUTDOWN_DRAINING,
        SHUTDOWN_RESIGNING,
        SHUTDOWN_DISCONNECTED,
    } shutdown;
    uint64_t shutdown_due_us;
    uint64_t incarnation;
    struct replica *replica;
    struct replica_effects effects;
    struct cost_checker cost;
    struct disk *disk;
    struct rollback rollback;
    struct store_op *ops;
    size_t ops_count, ops_capacity;
    struct slot slots[PEER_LINKS_COUNT][SIM_SERVERS_MAX + 1]; /* by number */
    /* Of the server with the lower id: its attempts to connect. */
    uint64_t mesh_stamp[SIM_SERVERS_MAX + 1];
    /* Stamp of the connection that REPLICA_CONNECT_PEER requested. */
    uint64_t dial_stamp;
    struct event *held; /* inputs that arrived while it was suspended */
    size_t held_count, held_capacity;
    /* The process dies after this many effects; SIZE_MAX: never. */
    size_t crash_at;
    int64_t skew_ppm, monotonic_base_ms, wall_offset_ms;
    uint64_t tick_due_us;
    int64_t due_ms; /* of the EVENT_DUE that was scheduled last */
    bool space_told, space_low_told;
    uint64_t started_us;
    /* The highest zxid of a digest that this machine sent, even before a
     * restart. */
    zxid_t digest_sent;
    enum zab_role role_traced;
    struct prng prng; /* generator of this server: entropy, passwords, sizes */
};

enum fault_kind {
    FAULT_CUT,
    FAULT_JOIN,
    FAULT_RESET,
    FAULT_BLACK_HOLE,
    FAULT_CRASH,
    FAULT_RESTART,
    FAULT_WIPE,
    FAULT_PAUSE,
    FAULT_DISK_SLOW,
    FAULT_DISK_FULL,
    FAULT_WALL_JUMP,
    FAULT_RESIGN,
    FAULT_TRAP,
    FAULT_LIE,
    FAULT_ARRIVE,
    FAULT_CHANGE,
    FAULT_RESTORE,
    FAULT_BACKUP,
    FAULT_END_SESSION,
    FAULT_SYNCS,
    FAULT_NEW_ENSEMBLE,
    FAULT_LAG,
    FAULT_STORAGE,
    FAULT_EDIT,
    FAULT_OUTDATED,
    FAULT_ROLLBACK,
    FAULT_KINDS_COUNT,
};

/* Contains everything about a fault, so that it can be repeated without earlier
 * ones. */
struct fault {
    uint32_t tick; /* of the cluster */
    enum fault_kind kind;
    uint64_t draw; /* seed of all its other choices */
};

/* The faults of a run, which are recorded as they happen, or replayed. In
 * memory that outlives a crash of the simulator. */
#define SCRIPT_MAX 8192
struct script {
    bool replay;
    uint32_t count;
    struct fault faults[SCRIPT_MAX];
};

enum prng_of {
    PRNG_SCHEDULE,
    PRNG_NET,
    PRNG_DISK,
    PRNG_FAULTS,
    PRNG_SERVERS,
    PRNGS_COUNT
};

struct counter {
    const char *name;
    uint64_t count;
};

/* The revisions of the server.N lines in zoo.cfg, oldest first. */
#define EDIT_REVISIONS_MAX 16
struct edits {
    struct {
        struct member items[SIM_SERVERS_MAX];
        size_t count;
        /* One bit for each server number that has started with these voters. */
        uint64_t users;
    } revisions[EDIT_REVISIONS_MAX];
    size_t count;
};

struct sim {
    struct sim_options options;
    unsigned servers_count;
    uint64_t now_us, events, hash;
    struct prng prngs[PRNGS_COUNT];
    /* Generator for changes of members, so that others are not affected. */
    struct prng changes;

    struct event *heap;
    size_t heap_count, heap_capacity;

    struct server servers[SIM_SERVERS_MAX + 1]; /* from 1 */
    struct member members[SIM_SERVERS_MAX];
    struct edits edits;
    struct damage damage;
    struct replica_config config; /* common to all servers */
    struct clients *clients;
    struct load *load; /* NULL without options.load */
    struct checker *checker;
    struct inspections inspections;
    struct operators *operators;
    struct histories *histories; /* NULL without options.history_dir */
    /* The stamps of the timers. Operators are numbered from CLIENTS_MAX. */
    uint64_t client_stamps[CLIENTS_MAX + OPERATORS];

    struct wire **wires;
    size_t wires_count, wires_capacity;
    uint32_t *wires_free;
    size_t wires_free_count, wires_free_capacity;
    uint64_t last_stamp;
    bool blocked[SIM_SERVERS_MAX + 1][SIM_SERVERS_MAX + 1]; /* from, to */
    struct packet *packets[PACKET_CLASSES];
    struct arena *arena; /* for one message */
    struct buf scratch;
    size_t pipe_bytes_max;
    uint32_t bytes_per_ms;

    struct script *script; /* NULL: faults are not recorded */
    uint32_t script_at, fault_tick;
    bool calm; /* healed: no more faults are drawn */
    /* The last healing, or the last break of links after it. */
    uint64_t calm_since_us;
    /* Until then faults are frequent, while others are repaired. */
    uint64_t burst_until_us;
    uint64_t led_us;         /* The last tick at which there was a leader. */
    enum peer_msg_type trap; /* 0: none */
    uint64_t trap_draw;
    /* The stopped server that returns when the leader purges its log, or 0. */
    unsigned lagging;
    bool lie_due; /* the next digest is wrong */
    /* The server whose digests differ until it gives up its data, or 0. */
    unsigned differing;
    zxid_t differs_after; /* Its digests up to this zxid are correct. */
    /* The server of sim_corrupt_znode(), or 0, and that server's load count. */
    unsigned corrupt;
    uint64_t corrupt_loads;
    /* The trap is a power failure of all servers. */
    bool power_cut_due;
    /* Number of proposals that close their leader's links. */
    uint64_t breaks_due;
    struct {
        unsigned leader;
        zxid_t committed;
        uint64_t since_us;
    } uncommitted; /* the last commit while a quorum has more */

    bool failed; /* True after a finding, and also after sim_end(). */
    char finding[1024];
    struct buf lines;                /* for sim_expect() */
    uint64_t marks[SIM_MARKS_COUNT]; /* marks of processes that have ended */
    struct counter counters[COUNTERS_MAX];
    size_t counters_count;
};

/* ---- sim.c */
void sim_schedule(struct sim *sim, uint64_t at_us, enum event_kind kind,
                  uint32_t index, uint32_t part, uint64_t stamp);
/* Schedules an event again that has to be run a second time; it loses its place
 * among events of the same time. */
void sim_schedule_again(struct sim *sim, const struct event *event);
struct sim *sim_create_scripted(const struct sim_options *options,
                                struct script *script);
/* Ends the run without a finding, and counts the reason, a static text. */
void sim_end(struct sim *sim, const char *reason);
uint64_t draw(struct sim *sim, enum prng_of of, uint64_t min, uint64_t max);
bool draw_chance(struct sim *sim, enum prng_of of, uint64_t one_in);
static inline struct server *server_of(struct sim *sim, unsigned id)
{
    return &sim->servers[id];
}

/* ---- options.c */
uint32_t draw_range(struct prng *prng, uint32_t min, uint32_t max);
/* Draws a number, with the same probability for each power of two. */
uint32_t draw_spread(struct prng *prng, uint32_t min, uint32_t max);
/* Draws the rate of one kind of fault. The rate is 0 in half of all runs, and
 * otherwise one fault in ms_min to ms_max on average. */
uint32_t draw_fault_rate(struct prng *prng, uint32_t ms_min, uint32_t ms_max);

/* ---- server.c */
void server_init(struct sim *sim, unsigned id);
void server_finish(struct sim *sim, struct server *server);
void server_start(struct sim *sim, struct server *server);
/* polite: the kernel closes its connections. */
void server_die(struct sim *sim, struct server *server, bool polite);
void server_pause(struct sim *sim, struct server *server, uint64_t for_us);
void server_event(struct sim *sim, const struct event *event);
void server_input(struct sim *sim, struct server *server,
                  struct replica_input *input);
/* Send SIGTERM to a server, and continue its shutdown if a phase has ended
 * (shutdown.c). */
void shutdown_begin(struct sim *sim, struct server *server);
void shutdown_advance(struct sim *sim, struct server *server);
int64_t server_wall_ms(const struct sim *sim, const struct server *server);
/* Makes the leader propose a membership without validation, for scenarios. */
void server_change(struct sim *sim, struct server *server,
                   const struct members *members);
/* Lets a function work on the server's replica, as a step would. */
void server_call(struct sim *sim, struct server *server,
                 void (*call)(struct replica *r, void *context), void *context);
/* The members by their bits in effects. */
size_t server_members(const struct server *server);
unsigned server_member(const struct server *server, size_t index);
void server_hold(struct server *server, const struct event *event);
void server_add_marks(const struct server *server, uint64_t *marks);
const struct zab *server_zab(const struct server *server);
/* True if a follower may feed the server, as no record gives it a vote. */
bool server_is_fed(const struct server *server);
/* Returns true if the server's files list another voter. Otherwise, corrald
 * refuses to start with corrupt data instead of quarantining the data. */
bool server_lists_other_voter(const struct server *server);

/* ---- startup.c */

/* Decides how the server starts, as corrald does, and sets the replica's flags.
 */
void startup_decide(struct sim *sim, struct server *server,
                    const struct durable_state *durable,
                    struct replica_config *config);
/* Chooses the members' addresses as corrald does, and checks the invariant
 * Addresses. */
void startup_check_addresses(struct sim *sim, struct server *server);
void startup_destroy(struct startup *startup); /* accepts NULL */

/* ---- packet.c */
/* Has one reference. */
struct packet *packet_create(struct sim *sim, size_t len);
void packet_unref(struct sim *sim, struct packet *packet);
void packets_finish(struct sim *sim);

/* ---- wire.c */
struct wire *wire_create(struct sim *sim, enum wire_kind kind, unsigned from,
                         unsigned to);
struct wire *wire_find(const struct sim *sim, uint64_t stamp);
void wire_event(struct sim *sim, const struct event *event);
void wires_finish(struct sim *sim);
/* Takes a reference of its own. */
void wire_send(struct sim *sim, struct wire *wire, unsigned part,
               struct packet *packet);
enum wire_close {
    CLOSE_FIN,    /* the other end learns of it after reading everything */
    CLOSE_RESET,  /* ... and some of the bytes are lost */
    CLOSE_SILENT, /* the other end learns of it much later */
};
void wire_close(struct sim *sim, struct wire *wire, unsigned part,
                enum wire_close how);
/* Both ends learn of it; the last bytes in each direction may be lost. */
void wire_reset(struct sim *sim, struct wire *wire, struct prng *prng);
/* Something that had stopped the connection has ended. */
void wire_kick(struct sim *sim, struct wire *wire);
void wires_kick_all(struct sim *sim);
/* Delays what this end has sent. */
void wire_delay(struct sim *sim, struct wire *wire, unsigned part,
                uint64_t by_us);
/* Nothing gets through between these servers any more: draws when each one
 * notices. */
void wires_silenced(struct sim *sim, unsigned from, unsigned to);
void wire_silenced(struct sim *sim, struct wire *wire, unsigned part);
/* Breaks an isolated server's links at the other servers' ends only. Those
 * servers can elect a leader while the isolated server still leads. */
void wires_break_at_peers(struct sim *sim, unsigned isolated);
bool wire_path_is_cut(const struct sim *sim, const struct wire *wire,
                      unsigned part); /* from this server to the other */
/* The n-th open connection (modulo their number), or NULL. */
struct wire *wire_any(const struct sim *sim, uint64_t n);
static inline bool wire_end_is_server(const struct wire *wire, unsigned part)
{
    return wire->kind != WIRE_CLIENT || part == 1;
}

/* ---- peer.c: links between servers */
void sim_peer_up(struct sim *sim, struct wire *wire, unsigned part);
void sim_peer_down(struct sim *sim, struct wire *wire, unsigned part,
                   bool closed_by_peer);
void sim_peer_frame(struct sim *sim, struct wire *wire, unsigned part,
                    struct slice frame);
void sim_peer_send_effect(struct sim *sim, struct server *server,
                          const struct replica_effect *effect, size_t index);
void sim_peer_connect_effect(struct sim *sim, struct server *server,
                             const struct replica_effect *effect);
void sim_peer_drop_effect(struct sim *sim, struct server *server,
                          const struct replica_effect *effect, size_t index);
void sim_peer_dialled(struct sim *sim, struct wire *wire);
void sim_peer_mesh_due(struct sim *sim, const struct event *event);
void sim_peer_mesh_wish(struct sim *sim, unsigned a, unsigned b,
                        uint64_t delay_us);
void sim_peer_server_started(struct sim *sim, struct server *server);

/* ---- conn.c: clients' connections */
void sim_conn_up(struct sim *sim, struct wire *wire, unsigned part);
void sim_conn_down(struct sim *sim, struct wire *wire, unsigned part);
void sim_conn_bytes(struct sim *sim, struct wire *wire, unsigned part,
                    struct slice bytes);
void sim_conn_frame(struct sim *sim, struct wire *wire, struct slice frame);
void sim_conn_dialled(struct sim *sim, struct wire *wire);
/* Fewer bytes are unsent. */
void sim_conn_sent(struct sim *sim, struct wire *wire);
void sim_conn_drained(struct sim *sim, struct wire *wire);
void sim_conn_send_effect(struct sim *sim, const struct replica_effect *effect);
void sim_conn_close_effect(struct sim *sim,
                           const struct replica_effect *effect);
void sim_conn_look_ahead(struct sim *sim, const struct replica_effect *effect);
void sim_conns_serving(struct sim *sim, struct server *server);
bool sim_conn_blocked(const struct wire *wire, unsigned part);

/* ---- disk.c */
/* Makes sim_options_draw() select the real store for all seeds, or only for
 * some of them. The program must be linked with simfs_ldflags. */
void disk_use_real_store(bool always);
void disk_draw_options(struct sim_options *options);
/* Opens the store for a process that is starting. */
void disk_open(struct sim *sim, struct server *server);
/* Injects a storage fault into the real store of a random server. */
void disk_inject_fault(struct sim *sim, struct prng *prng);
struct disk *disk_create(struct sim *sim);
void disk_destroy(struct disk *disk); /* disk may be NULL */
const struct durable_state *disk_durable(struct disk *disk);
/* Takes the payloads. */
void disk_submit(struct sim *sim, struct server *server,
                 const struct store_op *ops, size_t count);
/* Executes operations on the disk of a stopped server, as a maintenance command
 * does. The operations become durable without faults, and the checkers are not
 * notified. The caller retains ownership of the payloads and must release the
 * results. */
void disk_run_stopped(struct sim *sim, struct server *server,
                      const struct store_op *ops, size_t count,
                      struct store_result *results);
void disk_event(struct sim *sim, struct server *server, uint64_t stamp);
void disk_crash(struct sim *sim, struct server *server);
void disk_wipe(struct disk *disk);
/* Returns a snapshot of the disk of a running server, which the caller must
 * destroy. Returns NULL while a storage fault is in progress. */
struct disk *disk_copy(const struct disk *disk);
/* Replaces the contents of a stopped server's disk, and destroys the copy. */
void disk_revert(struct disk *disk, struct disk *copy);
/* Returns true if the disk has no transactions. */
bool disk_is_empty(const struct disk *disk);
void disk_hold(struct sim *sim, struct server *server, bool hold);
void disk_slow(struct disk *disk, uint64_t until_us);
bool disk_idle(const struct disk *disk);
bool disk_whole(const struct disk *disk); /* false for a recovering server */
void disk_set_low(struct disk *disk, bool low);
bool disk_is_low(const struct disk *disk);

/* ---- slow.c */
/* Replaces the drawn options with those of a slow run. */
void slow_adjust_options(struct sim_options *options);
void slow_adjust_config(struct replica_config *config);
/* Returns the round-trip time that the kernel would report in a slow run, and
 * otherwise 0. */
uint32_t slow_round_trip_ms(const struct sim *sim);
/* Checks that a settled ensemble keeps its leader while the clients write. */
void slow_check_leader_stays(struct sim *sim);

/* ---- damage.c */
void damage_draw_options(struct sim_options *options);
/* Discards all copies of disks and all records of damage. */
void damage_reset(struct sim *sim);
/* Returns true if a fault should destroy this machine's data. Most runs spare
 * the last quorum in order to stay productive. No check relies on that. */
bool damage_choose(struct sim *sim, unsigned id);
/* Copies the disk of a random server, or restarts the server from its copy. */
void damage_roll_back(struct sim *sim, struct prng *prng);
/* Decides whether durability is owed. Must be called after each start of a
 * server, and periodically. */
void damage_update(struct sim *sim);
/* Returns true if the ensemble must recover now that all faults have ended. */
bool damage_owes_progress(const struct sim *sim);
/* These functions end the run if a finding, a message that a server sends, or
 * a server that begins to serve shows a loss while durability is not owed. */
void damage_on_serving(struct sim *sim, const struct server *server);
void damage_on_finding(struct sim *sim, const char *finding);
void damage_on_message(struct sim *sim, const struct server *server,
                       const struct peer_msg *msg);
/* Ends the run if the server is right to refuse to start. */
void damage_on_fatal(struct sim *sim, const struct server *server);

/* ---- recovery.c */
/* Stops all servers, and forms a new ensemble from the data of one. */
void recovery_new_ensemble(struct sim *sim, struct prng *prng);

/* ---- history.c */
#define HISTORY_STATES_TOLD "earlier states compared"
#define HISTORY_STATES_UNKNOWN "earlier states that a history does not know"
struct histories *histories_create(struct sim *sim);
void histories_destroy(struct histories *all);
void histories_started(struct histories *all, unsigned id);
/* checkpoint: the disk's durable one after this op. */
void histories_durable(struct histories *all, unsigned id,
                       const struct store_op *op, zxid_t checkpoint);
void histories_ended(struct histories *all, unsigned id);
void histories_wiped(struct histories *all, unsigned id);
/* All disks were emptied, and there is a new checker. */
void histories_lost(struct histories *all);
/* The tree is the state at this zxid, if that is committed. Takes it. */
void histories_restored(struct histories *all, zxid_t zxid, struct tree *tree);
void histories_tick(struct histories *all);
void histories_settled(struct histories *all);

/* ---- faults.c */
void faults_tick(struct sim *sim);
void faults_event(struct sim *sim, const struct event *event);
void faults_heal(struct sim *sim);
/* All servers lose power at once, at one of the next messages of the broadcast
 * phase. */
void faults_power_cut(struct sim *sim);
/* Closes the leader's links to all learners when this proposal reaches one of
 * them. */
void faults_break_links(struct sim *sim, unsigned leader);
void faults_digest(struct sim *sim, const struct server *server,
                   unsigned sender, struct peer_msg *msg);
/* Checks a server that has decided to give up its data. */
void faults_diverged(struct sim *sim, const struct server *server);
/* Returns true if the ensemble has a quorum without the machine `lost`. */
bool damage_quorum_is_intact(const struct sim *sim, unsigned lost);
/* Called before a server submits a purge of its log. */
void faults_purge(struct sim *sim, struct server *server);
/* Called before an arriving message is stepped. */
void faults_message(struct sim *sim, struct wire *wire, unsigned part,
                    enum peer_msg_type type);

/* ---- change.c: changes of members */
/* Draws the spares and the rates of the faults that change the members. */
void change_draw_options(struct sim_options *options);
/* Gives machines their numbers and files; those outside of the ensemble
 * wait. */
void change_init(struct sim *sim);
/* A machine starts with an empty disk, as a guest; it may take another's
 * place. */
void change_arrive(struct sim *sim, struct prng *prng);
/* Draws a successor of the committed membership, which may be invalid. */
struct draft;
void change_draw(struct sim *sim, struct prng *prng, struct draft *draft);
/* Returns true if the change gives a vote to a server number that two machines
 * use. The leader cannot detect this mistake. */
bool change_shares_vote(const struct sim *sim, const struct members *change);
/* The machine that answers to this member number. */
unsigned change_machine(const struct sim *sim, unsigned number);
/* True if one of them lists the other, so that they connect. */
bool change_links(const struct sim *sim, unsigned a, unsigned b);
/* The members that this server knows, from its log or else from its files. */
struct member_list change_list(const struct server *server,
                               struct arena *arena);
/* The server's disk was emptied: its data get a new id. */
void change_wiped(struct sim *sim, struct server *server);
/* True if the server may lead. A new machine may not before a record of
 * members.
 */
bool change_may_lead(const struct server *server);
/* At the end of a run: a machine that has not got a member's place stops, and
 * the replaced one starts again. */
void change_heal(struct sim *sim);
/* Returns false and writes the reason if an automatic change is still due. */
bool change_is_settled(const struct sim *sim, char *why, size_t why_size);

/* ---- edit.c: edits of zoo.cfg */
void edit_init(struct sim *sim);
/* Restarts one more server with the edited file, or begins another edit. */
void edit_continue(struct sim *sim, struct prng *prng);
void edit_restart_outdated(struct sim *sim, struct prng *prng);
/* Continues the rolling restart after the faults have ended. */
void edit_finish(struct sim *sim);
/* Records the files with which a server is starting. */
void edit_note_start(struct sim *sim, const struct server *server);
/* Returns true if the ensemble has yet to adopt the latest revision. */
bool edit_is_pending(const struct sim *sim);
/* Returns true if an edited file lists this server number. */
bool edit_lists(const struct sim *sim, unsigned number);
/* Returns true if quorums of the old and the new voters have started with files
 * that list the new voters. */
bool edit_explains(const struct sim *sim, const struct members *change);
/* Returns true if the server's own files make it an observer, even if no record
 * lists the server. */
bool edit_leaves_observer(const struct sim *sim, const struct server *server);

/* ---- trace.c */
void trace_mix(struct sim *sim, uint64_t a, uint64_t b);
bool trace_on(const struct sim *sim);
void trace_input(struct sim *sim, const struct server *server,
                 const struct replica_input *input);
void trace_effect(struct sim *sim, const struct server *server,
                  const struct replica_effect *effect);
void trace_role(struct sim *sim, struct server *server);
void trace_finish(struct sim *sim);

#endif
