/* Finds the open sessions in the checkpoint and the log, and closes them. */
#include "server/stored_sessions.h"

#include "base/err.h"
#include "base/map.h"
#include "base/mem.h"
#include "proto/record.h"
#include "proto/txn.h"

#define READ_BYTES (1U << 20)
#define ARENA_SIZE ((size_t)64 * 1024)

static void set_session_open(struct map *sessions, uint64_t id, bool open)
{
    struct map_link *link = map_find_number(sessions, id);

    if (open && link == NULL) {
        map_add_number(sessions, MEM_NEW(struct map_link), id);
    } else if (!open && link != NULL) {
        map_remove(sessions, link);
        mem_free(link);
    }
}

static void clear_sessions(struct map *sessions)
{
    struct map_link *link;

    while ((link = map_first(sessions)) != NULL) {
        set_session_open(sessions, link->key.number, false);
    }
}

static int scan_checkpoint_records(struct slice list, struct map *sessions)
{
    struct session_record session;
    struct record_entry entry;
    int err;

    while ((err = record_next(&list, &entry)) == 0) {
        if (entry.key.len > 0 && entry.key.ptr[0] == 's') {
            if (record_get_session(&entry, &session) != 0) {
                return ERR_CORRUPT;
            }
            set_session_open(sessions, session.id, true);
        }
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

static int scan_transactions(struct slice list, struct map *sessions)
{
    struct arena *arena = arena_create(ARENA_SIZE);
    struct slice payload;
    struct txn txn;
    zxid_t zxid;
    int err;

    while ((err = record_next_log(&list, &zxid, &payload)) == 0) {
        arena_reset(arena);
        if (txn_decode(payload, arena, &txn) != 0) {
            err = ERR_CORRUPT;
            break;
        }
        if (txn.op == ZK_OP_CREATE_SESSION || txn.op == ZK_OP_CLOSE_SESSION) {
            set_session_open(sessions, txn.session_id,
                             txn.op == ZK_OP_CREATE_SESSION);
        } else if (txn.op == ZK_OP_RESTORE) {
            clear_sessions(sessions);
        }
    }
    arena_destroy(arena);
    return err == ERR_NOT_FOUND ? 0 : err;
}

/* Reads the entire checkpoint, or the entire log after op.zxid, and updates the
 * set of open sessions. */
static int scan_for_sessions(const struct store_runner *store,
                             struct store_op op, struct map *sessions)
{
    struct store_result result = {0};
    int err = 0;

    op.reader_id = 1;
    op.size_max = READ_BYTES;
    while (err == 0 && !result.last) {
        store->run(store->context, &op, 1, &result);
        err = result.err;
        if (err == 0 && result.payload != NULL) {
            err = op.type == STORE_READ_SNAP
                      ? scan_checkpoint_records(blob_bytes(result.payload),
                                                sessions)
                      : scan_transactions(blob_bytes(result.payload), sessions);
        }
        op.zxid = result.zxid;
        store_result_release_blobs(&result);
    }
    return err;
}

/* Appends a closeSession transaction for each session. All transactions are
 * submitted in one call, so that the log is synced only once. */
static int append_close_session_txns(const struct store_runner *store,
                                     const struct map *sessions,
                                     int64_t time_ms, zxid_t *last)
{
    size_t count = 0;
    struct store_op *ops = MEM_ARRAY(struct store_op, map_count(sessions));
    struct store_result *results =
        MEM_ARRAY(struct store_result, map_count(sessions));
    struct buf bytes = {0};
    int err = 0;

    for (const struct map_link *link = map_first(sessions); link != NULL;
         link = map_next(sessions, link)) {
        buf_clear(&bytes);
        txn_encode(&(struct txn){.op = ZK_OP_CLOSE_SESSION,
                                 .request_op = ZK_OP_CLOSE_SESSION,
                                 .session_id = link->key.number,
                                 .time_ms = time_ms},
                   &bytes);
        ops[count++] =
            (struct store_op){.type = STORE_APPEND,
                              .zxid = ++*last,
                              .payload = blob_copy(buf_bytes(&bytes))};
    }
    store->run(store->context, ops, count, results);
    for (size_t i = 0; i < count; i++) {
        err = err != 0 ? err : results[i].err;
        blob_unref(ops[i].payload);
    }
    buf_deinit(&bytes);
    mem_free(results);
    mem_free(ops);
    return err;
}

int stored_sessions_close(const struct store_runner *store,
                          const struct durable_state *durable, int64_t time_ms,
                          zxid_t *last, size_t *count)
{
    zxid_t checkpoint = durable->zxid_checkpoint;
    struct map sessions;
    int err;

    map_init(&sessions, (uint64_t)time_ms);
    err = scan_for_sessions(
        store, (struct store_op){.type = STORE_READ_SNAP, .acl_records = true},
        &sessions);
    if (err == 0 && durable->zxid_last > checkpoint) {
        err = scan_for_sessions(
            store,
            (struct store_op){.type = STORE_READ_LOG, .zxid = checkpoint},
            &sessions);
    }
    *count = map_count(&sessions);
    if (err == 0 && *count > 0) {
        err = append_close_session_txns(store, &sessions, time_ms, last);
    }
    clear_sessions(&sessions);
    map_deinit(&sessions);
    return err;
}
