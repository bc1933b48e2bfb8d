/* Finds the open sessions in the checkpoint and the log, and closes them. */
#include "server/stored_sessions.h"

#include "base/err.h"
#include "base/map.h"
#include "base/mem.h"
#include "proto/record.h"
#include "proto/recovery.h"
#include "proto/restore_part.h"
#include "proto/txn.h"

#define READ_BYTES (1U << 20)
#define ARENA_SIZE ((size_t)64 * 1024)

struct open_session {
    struct map_link by_id;
    int32_t timeout_ms;
    bool is_placeholder;
};

static void add_session(struct map *sessions, uint64_t id, zxid_t zxid,
                        int32_t timeout_ms)
{
    if (map_find_number(sessions, id) == NULL) {
        struct open_session *session = MEM_NEW(struct open_session);

        session->timeout_ms = timeout_ms;
        session->is_placeholder = recovery_is_placeholder(id, zxid);
        map_add_number(sessions, &session->by_id, id);
    }
}

/* Accepts NULL as the link. */
static void remove_session(struct map *sessions, struct map_link *link)
{
    if (link != NULL) {
        map_remove(sessions, link);
        mem_free(MAP_ENTRY(link, struct open_session, by_id));
    }
}

static void clear_sessions(struct map *sessions)
{
    while (map_count(sessions) > 0) {
        remove_session(sessions, map_first(sessions));
    }
}

/* Returns the number of client sessions, and raises the timeout of the
 * placeholder, which may be NULL, to the longest timeout of any session. */
static size_t summarize_sessions(const struct map *sessions,
                                 struct txn *placeholder)
{
    size_t count = 0;

    for (struct map_link *link = map_first(sessions); link != NULL;
         link = map_next(sessions, link)) {
        const struct open_session *session =
            MAP_ENTRY(link, struct open_session, by_id);

        count += session->is_placeholder ? 0 : 1;
        if (placeholder != NULL &&
            session->timeout_ms > placeholder->create_session.timeout_ms) {
            placeholder->create_session.timeout_ms = session->timeout_ms;
        }
    }
    return count;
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
            add_session(sessions, session.id, session.zxid, session.timeout_ms);
        }
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

static int scan_transactions(struct slice list, struct map *sessions)
{
    struct arena *arena = arena_create(ARENA_SIZE);
    struct restore_part part;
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
        if (txn.op == ZK_OP_CREATE_SESSION) {
            add_session(sessions, txn.session_id, zxid,
                        txn.create_session.timeout_ms);
        } else if (txn.op == ZK_OP_CLOSE_SESSION) {
            remove_session(sessions, map_find_number(sessions, txn.session_id));
        } else if (txn.op == ZK_OP_RESTORE) {
            clear_sessions(sessions);
            /* The last part of a restore may contain a placeholder session. */
            if (!restore_part_decode(payload, &part) ||
                scan_checkpoint_records(part.records, sessions) != 0) {
                err = ERR_CORRUPT;
                break;
            }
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

static int append_placeholder(const struct store_runner *store,
                              struct txn *placeholder, zxid_t zxid)
{
    struct store_op op = {.type = STORE_APPEND, .zxid = zxid};
    struct store_result result = {0};
    struct buf bytes = {0};

    placeholder->session_id = recovery_session_id(zxid);
    txn_encode(placeholder, &bytes);
    op.payload = blob_copy(buf_bytes(&bytes));
    buf_deinit(&bytes);
    store->run(store->context, &op, 1, &result);
    blob_unref(op.payload);
    return result.err;
}

int stored_sessions_close(const struct store_runner *store,
                          const struct durable_state *durable, int64_t time_ms,
                          zxid_t *last, struct txn *placeholder, size_t *closed)
{
    zxid_t checkpoint = durable->zxid_checkpoint;
    struct map sessions;
    size_t count;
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
    count = summarize_sessions(&sessions, placeholder);
    if (err == 0 && placeholder != NULL) {
        err = append_placeholder(store, placeholder, ++*last);
    }
    if (closed != NULL) {
        *closed = count;
    }
    if (err == 0 && closed != NULL && map_count(&sessions) > 0) {
        err = append_close_session_txns(store, &sessions, time_ms, last);
    }
    clear_sessions(&sessions);
    map_deinit(&sessions);
    return err;
}
