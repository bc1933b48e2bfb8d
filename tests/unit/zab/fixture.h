/* A test fixture that runs one ZAB state machine on the shared disk model. The
 * test acts as all other servers and decides when disk operations complete. The
 * fixture checks and records every effect.
 *
 * fixture_leader.h and fixture_learner.h add the messages of simulated peers.
 * To run several real state machines, use net.h. */
#ifndef CORRAL_TESTS_UNIT_ZAB_FIXTURE_H
#define CORRAL_TESTS_UNIT_ZAB_FIXTURE_H

#include "base/buf.h"
#include "tests/support/disk_model.h"
#include "tests/support/lanes.h"
#include "zab/zab.h"

#define FIXTURE_MEMBERS_MAX 6
#define FIXTURE_EPOCHS_MAX 16
/* The size of a checkpoint record that fills exactly one chunk. */
#define FIXTURE_CHUNK_SIZE ((size_t)512 * 1024)

#define BIT(id) (UINT64_C(1) << (id))
#define Z(epoch, counter) ((zxid_t)(epoch) << 32 | (counter))

/* The role under test, which determines the effects that are allowed. */
enum fixture_mode { FIXTURE_STANDALONE, FIXTURE_LEADER, FIXTURE_LEARNER };

/* A recorded effect. Payloads are not kept. */
struct fixture_event {
    enum zab_effect_type type;
    enum peer_link link;
    uint64_t peers; /* A bitmask by member index. */
    const char *why;
    struct peer_msg msg; /* The message of a ZAB_SEND. */
    size_t bytes;        /* The total size of the message's payloads. */
    struct store_op op;  /* The operation of a ZAB_STORE. */
    uint64_t value;      /* A delivered or tree zxid, or a barrier number. */
};

struct fixture {
    enum fixture_mode mode;
    struct zab_config config;
    struct member members[FIXTURE_MEMBERS_MAX];
    struct zab *zab;

    struct disk_model *disk;
    struct lanes pending; /* Submitted operations that have not completed. */
    /* The state for the next start. Preparing the disk or crashing reloads it
     * from the disk, after which a test may override fields. */
    struct durable_state durable;
    zxid_t epoch_ends[FIXTURE_EPOCHS_MAX];
    size_t record_size;      /* The payload size for fixture_append(). */
    size_t records_per_read; /* Limits each log read, unless it is 0. */

    /* Observations since the last start. */
    struct fixture_event *events;
    size_t events_count, events_max;
    struct buf trace; /* A line per input and effect, in standalone mode. */
    zxid_t delivered; /* The last delivered zxid, or the zxid of the tree. */
    unsigned tree_loads;
    const char *fatal_reason; /* NULL unless there was a ZAB_FATAL. */
    bool corrupt;             /* True if ZAB_FATAL reported corruption. */
    zxid_t sent_epoch_ends[FIXTURE_EPOCHS_MAX]; /* Of the last ACK_EPOCH. */

    /* The state of the simulated peers. Bitmasks are by server ID. */
    uint32_t epoch;   /* The epoch of the last NEW_EPOCH sent. */
    uint64_t round;   /* The round of the last VOTE sent. */
    uint64_t joining; /* Learners that need a membership record. */
    uint64_t barriers;
    bool early_follower_info;    /* Server 2 connects before the election. */
    bool ignore_discovery_pings; /* Learners do not reply during discovery. */
    zxid_t snap_zxid;            /* The zxid of the last SYNC_SNAP received. */
};

/* ---- Lifecycle */

/* Initializes server 1 with an empty disk. The voters have the lowest IDs. The
 * test may change f->config before the start, and must call fixture_finish().
 */
void fixture_init(struct fixture *f, enum fixture_mode mode, unsigned voters,
                  unsigned observers);
void fixture_init_standalone(struct fixture *f);
void fixture_finish(struct fixture *f);
/* Creates the state machine from f->durable without running a step. */
void fixture_create(struct fixture *f);
/* Starts a standalone server and runs it until it accepts proposals. */
void fixture_serve(struct fixture *f);
/* Destroys the state machine and discards the pending disk operations. */
void fixture_crash(struct fixture *f);

/* ---- Preparing the disk, without notifying the state machine */

/* Returns a payload whose content depends on the zxid. The caller must release
 * the reference. */
struct blob *fixture_payload(zxid_t zxid, size_t size);
/* Stores the epochs together with f->durable.cluster_id. */
void fixture_set_epochs(struct fixture *f, uint32_t accepted, uint32_t current);
void fixture_append(struct fixture *f, zxid_t zxid);
/* Makes the epoch current and appends its first `count` records. */
void fixture_add_epoch(struct fixture *f, uint32_t epoch, uint32_t count);
/* Stores a checkpoint that is read in `chunks` chunks. chunk_size must be at
 * least FIXTURE_CHUNK_SIZE. */
void fixture_set_checkpoint(struct fixture *f, zxid_t zxid, unsigned chunks,
                            size_t chunk_size);
/* Stores a checkpoint of one chunk and purges the log up to its zxid. */
void fixture_compact(struct fixture *f, zxid_t zxid);

/* ---- Completing disk operations. Writes are the operations of the log queue.
 * Reads are those of the background queue, apart from STORE_READ_CLOSE. */

size_t fixture_pending_writes(const struct fixture *f);
size_t fixture_pending_reads(const struct fixture *f);
/* Returns the oldest pending write or read, which must exist. */
const struct store_op *fixture_next_write(const struct fixture *f);
const struct store_op *fixture_next_read(const struct fixture *f);
/* Completes the oldest `count` writes and reports them in a single input. */
void fixture_write(struct fixture *f, size_t count);
void fixture_write_all(struct fixture *f);
void fixture_read(struct fixture *f); /* Completes the oldest read. */
void fixture_read_all(struct fixture *f);
/* Completes one operation of any type, in the order of the real store. Returns
 * false if none is pending. */
bool fixture_disk_step(struct fixture *f);
/* Completes operations until none is pending. A standalone server's writes are
 * reported in batches. */
void fixture_settle(struct fixture *f);

/* ---- Inputs */

void fixture_input(struct fixture *f, const struct zab_input *input);
void fixture_tick(struct fixture *f, unsigned count);
void fixture_link(struct fixture *f, enum peer_link link, uint64_t id, bool up);
void fixture_receive(struct fixture *f, enum peer_link link, uint64_t id,
                     const struct peer_msg *msg);
/* Proposes a payload, releases it, and returns the last logged zxid. */
zxid_t fixture_propose_blob(struct fixture *f, struct blob *payload);
/* Proposes a payload of the given size and returns its zxid. */
zxid_t fixture_propose(struct fixture *f, size_t size);
void fixture_barrier(struct fixture *f, uint64_t number);

/* ---- Queries. They cover the events since the start or fixture_clear(). An ID
 * of 0 matches any server. If nothing matches, they return NULL, or SIZE_MAX in
 * place of an index. */

void fixture_clear(struct fixture *f);
/* Returns the index of the first matching event at or after `from`. */
size_t fixture_find(const struct fixture *f, enum zab_effect_type type,
                    size_t from);
size_t fixture_find_sent(const struct fixture *f, enum peer_msg_type type,
                         uint64_t id, size_t from);
/* Returns the last matching event or store operation. */
const struct fixture_event *fixture_last(const struct fixture *f,
                                         enum zab_effect_type type);
const struct fixture_event *fixture_sent(const struct fixture *f,
                                         enum peer_msg_type type, uint64_t id);
const struct store_op *fixture_op(const struct fixture *f,
                                  enum store_op_type type);
size_t fixture_count(const struct fixture *f, enum zab_effect_type type);
size_t fixture_sent_count(const struct fixture *f, enum peer_msg_type type,
                          uint64_t id);
size_t fixture_op_count(const struct fixture *f, enum store_op_type type);
/* Returns the number of deliveries and completed barriers. */
size_t fixture_completions(const struct fixture *f);
/* Returns the nth delivery or completed barrier, which must exist. */
const struct fixture_event *fixture_completion(const struct fixture *f,
                                               size_t n);
bool fixture_in_phase(const struct fixture *f, const char *phase);
/* Asserts that the trace equals `expected`, and then clears the trace. */
void fixture_expect_trace(struct fixture *f, const char *expected);

#endif
