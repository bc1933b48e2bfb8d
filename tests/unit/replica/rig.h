/* A fixture with one replica, an in-memory disk and simulated clients that
 * exchange encoded frames. The replica advances only when the test calls a
 * function. rig_settle() completes disk operations and long-running work until
 * the replica is idle. The rig checks that every step does bounded work. */
#ifndef CORRAL_TESTS_UNIT_REPLICA_RIG_H
#define CORRAL_TESTS_UNIT_REPLICA_RIG_H

#include "proto/txn.h"
#include "replica/inspect.h"
#include "replica/replica.h"
#include "tests/support/client.h"
#include "tests/support/fake_disk.h"

#define RIG_CLIENTS_MAX 32
#define RIG_MEMBERS_MAX 5

struct rig {
    struct replica_config config;           /* adjust before rig_serve() */
    struct member members[RIG_MEMBERS_MAX]; /* by default only the first */
    /* Simulates the peers by handling SEND_PEER, CONNECT_PEER and DROP_PEER. */
    void (*on_peer)(struct rig *rig, const struct replica_effect *effect);
    void *others;
    /* If not NULL, delivers one peer reply while the rig settles. Returns false
     * if none is pending. */
    bool (*on_settle)(struct rig *rig);
    bool hold;       /* effects accumulate until rig_flush() */
    bool disk_hangs; /* no disk operation completes */
    struct fake_disk *disk;
    uint64_t data_id; /* the data ID of the disk, or 0 */
    struct replica *replica;
    struct replica_effects effects;
    struct buf frame, log;
    /* One line per REPLICA_AUTHENTICATE effect: the token, or "gone". */
    struct buf tokens;
    struct buf audit; /* lines of the audit log */
    struct test_client clients[RIG_CLIENTS_MAX];
    size_t clients_count;
    uint64_t last_conn_id;
    int64_t now_ms, wall_ms;
    bool serving, accepting, fatal; /* `accepting` includes read-only mode */
    bool damaged;
    size_t steps;       /* steps executed so far */
    size_t asked[16];   /* disk operations, by enum store_op_type */
    size_t urgent_ops;  /* disk operations that may overtake the appends */
    size_t effects_max; /* most effects in one step */
    size_t bytes_max;   /* most bytes sent to clients in one step */
};

void rig_init(struct rig *rig);
void rig_finish(struct rig *rig);
void rig_start(struct rig *rig); /* starts from the disk and ticks once */
void rig_serve(struct rig *rig); /* starts, settles and asserts serving */
/* Simulates a crash in which only the first `kept` pending disk operations
 * complete. The clients lose their connections but keep their sessions. */
void rig_crash(struct rig *rig, size_t kept);
void rig_restart(struct rig *rig); /* rig_crash(), then rig_serve() */

void rig_step(struct rig *rig, struct replica_input *input);
void rig_flush(struct rig *rig); /* executes the accumulated effects */
/* Completes one disk operation. Returns false if none is pending. */
bool rig_disk(struct rig *rig);
void rig_continue(struct rig *rig);
void rig_settle(struct rig *rig);
void rig_tick(struct rig *rig, uint32_t ticks_late);
/* Advances time, settling after each tick. */
void rig_pass(struct rig *rig, int64_t ms);

struct test_client *rig_open(struct rig *rig); /* no handshake yet */
/* Opens a new session, settles, and consumes the handshake reply. */
struct test_client *rig_connect(struct rig *rig);
/* Reconnects the client and asks to resume its session, without settling. */
void rig_resume(struct rig *rig, struct test_client *client);
/* Reconnects the client without sending a handshake. */
void rig_reopen(struct rig *rig, struct test_client *client);
void rig_hang_up(struct rig *rig, struct test_client *client);
void rig_handshake(struct rig *rig, struct test_client *client);
void rig_frame(struct rig *rig, struct test_client *client, struct slice frame);
void rig_send(struct rig *rig, struct test_client *client,
              struct client_request request);
void rig_raw(struct rig *rig, struct test_client *client, int32_t op,
             struct slice body);
void rig_ask(struct rig *rig, struct test_client *client,
             struct client_request request); /* send and settle */
/* Send a SASL token, and deliver the outcome of its verification. */
void rig_token(struct rig *rig, struct test_client *client, const char *token);
void rig_authenticated(struct rig *rig, struct test_client *client,
                       enum replica_sasl_outcome outcome, const char *token,
                       const char *id);
/* Checks the tokens that the replica has passed on since the last call. */
void rig_expect_tokens(struct rig *rig, const char *lines);
/* Creates a persistent znode, settles, and consumes the reply. */
void rig_make(struct rig *rig, struct test_client *client, const char *path,
              const char *data);

/* Checks the lines that the client has received since the last call. */
void rig_expect(struct test_client *client, const char *lines);
void rig_expect_log(struct rig *rig, const char *part);
struct inspect_server rig_view(const struct rig *rig);

/* Returns the transaction that a leader would propose for a plain create of a
 * parent's first child. The caller fills in the session and the origin. */
struct txn rig_txn_create(const char *path);

#endif
