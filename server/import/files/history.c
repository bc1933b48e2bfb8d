/* Reads ZooKeeper's transaction logs in order and checks that no transaction is
 * missing. */
#include "server/import/files/history.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/apache/log.h"

enum { ARENA_CHUNK = 65536 };

struct apache_history {
    const struct apache_directory *directory;
    size_t next; /* index of the next log to open */
    struct apache_file *file;
    struct apache_log *log;
    const char *path; /* path of the open log */
    zxid_t last;
    struct arena *arena;
    struct buf torn;
};

struct apache_history *
apache_history_create(const struct apache_directory *directory, zxid_t after)
{
    struct apache_history *history = MEM_NEW(struct apache_history);

    history->directory = directory;
    history->last = after;
    history->arena = arena_create(ARENA_CHUNK);
    /* Start with the last log that can contain the next transaction. */
    while (history->next + 1 < directory->logs_count &&
           directory->logs[history->next + 1].zxid <= after + 1) {
        history->next++;
    }
    return history;
}

static void close_log(struct apache_history *history)
{
    apache_log_destroy(history->log);
    apache_file_close(history->file);
    history->log = NULL;
    history->file = NULL;
}

void apache_history_destroy(struct apache_history *history)
{
    if (history != NULL) {
        close_log(history);
        arena_destroy(history->arena);
        buf_deinit(&history->torn);
        mem_free(history);
    }
}

const char *apache_history_torn_tails(struct apache_history *history)
{
    return buf_text(&history->torn);
}

static int report_corruption(const struct apache_history *history,
                             const struct apache_error *error,
                             char text[APACHE_TEXT_SIZE])
{
    (void)snprintf(text, APACHE_TEXT_SIZE, "%s: offset %" PRIu64 ": %s",
                   history->path, error->offset, error->text);
    return ERR_MALFORMED;
}

static int open_next_log(struct apache_history *history,
                         char text[APACHE_TEXT_SIZE])
{
    const struct apache_directory *directory = history->directory;
    int err;

    if (history->next == directory->logs_count) {
        return ERR_NOT_FOUND;
    }
    history->path = directory->logs[history->next++].path;
    err = apache_file_open(history->path, &history->file, text);
    if (err == 0) {
        history->log = apache_log_create();
    }
    return err;
}

static int read_next_record(struct apache_history *history,
                            struct apache_log_record *record,
                            char text[APACHE_TEXT_SIZE])
{
    struct apache_error error;
    struct slice piece = {0};
    bool ended = false;
    uint64_t offset;

    for (;;) {
        int err = apache_log_next(history->log, record, &error);

        if (err == ERR_MALFORMED) {
            return report_corruption(history, &error, text);
        }
        if (err == 0) {
            return 0;
        }
        if (ended) {
            break;
        }
        err = apache_file_read(history->file, &piece, text);
        if (err != 0) {
            return err;
        }
        ended = piece.len == 0;
        if (ended) {
            apache_log_feed_end(history->log);
        } else {
            apache_log_feed(history->log, piece);
        }
    }
    if (apache_log_end_status(history->log, &offset) == APACHE_LOG_TORN) {
        buf_printf(&history->torn, "%s: offset %" PRIu64 "\n", history->path,
                   offset);
    }
    return ERR_NOT_FOUND;
}

/* Returns true if the log that begins with zxid directly follows the empty
 * snapshot.0. ZooKeeper purges that snapshot before any log, so no log has been
 * purged. A snapshot between the two may have come from a leader, and contain
 * transactions that no local log has. */
static bool continues_empty_snapshot(const struct apache_directory *directory,
                                     zxid_t zxid)
{
    size_t count = directory->snapshots_count;

    return count > 0 && directory->snapshots[count - 1].zxid == 0 &&
           (count == 1 || directory->snapshots[count - 2].zxid >= zxid);
}

/* Returns true if zxid can directly follow the last transaction. The counter
 * restarts at 1 in each epoch, and the first epochs have no transactions if the
 * ensemble was restarted before its first client connected. */
static bool is_next_zxid(const struct apache_history *history, zxid_t zxid)
{
    zxid_t before = history->last;

    if (zxid_epoch(before) == zxid_epoch(zxid)) {
        return zxid == before + 1;
    }
    return zxid_counter(zxid) == 1 &&
           (before != 0 || zxid_epoch(zxid) == 1 ||
            continues_empty_snapshot(history->directory, zxid));
}

int apache_history_next(struct apache_history *history, struct apache_txn *txn,
                        char text[APACHE_TEXT_SIZE])
{
    for (;;) {
        struct apache_log_record record;
        struct apache_error error;
        int err;

        if (history->log == NULL) {
            err = open_next_log(history, text);
            if (err != 0) {
                return err;
            }
        }
        err = read_next_record(history, &record, text);
        if (err == ERR_NOT_FOUND) {
            close_log(history);
            continue;
        }
        if (err != 0) {
            return err;
        }
        arena_reset(history->arena);
        err = apache_txn_decode(record.bytes, history->arena, txn, &error);
        if (err != 0) {
            error.offset = record.offset;
            return report_corruption(history, &error, text);
        }
        if (txn->zxid <= history->last) {
            continue; /* already in the snapshot, or logged twice */
        }
        if (!is_next_zxid(history, txn->zxid)) {
            return report_corruption(
                history,
                &(struct apache_error){
                    .offset = record.offset,
                    .text = "preceding transactions are missing"},
                text);
        }
        history->last = txn->zxid;
        return 0;
    }
}
