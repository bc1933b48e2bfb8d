/* The history of one server: earlier states of the tree, and the changes
 * between them. docs/history.md has the rules.
 *
 * It reads what the store keeps for it (store/chapters.h) and the live log, and
 * indexes both in LevelDB. Calls block, and all are made on one thread. It
 * reads no clock. Nothing that fails here ends the process. */
#ifndef CORRAL_SERVER_HISTORY_HISTORY_H
#define CORRAL_SERVER_HISTORY_HISTORY_H

#include "base/buf.h"
#include "proto/history.h"
#include "proto/redaction.h"
#include "server/history/status.h"

struct chapters;
struct history;

/* As bytes_max: a tenth of the disk, at most 1 GB. */
#define HISTORY_BYTES_DEFAULT UINT64_MAX

struct history_options {
    const char *data_dir, *log_dir; /* of the store; copied */
    struct chapters *store;         /* store_chapters(); borrowed */
    uint64_t bytes_max;
    uint32_t days_max; /* 0: no limit */
    uint64_t hash_seed;
    bool sync; /* false: forceSync=no */
    bool skip_acl;
    bool has_archive;
};

struct history_now {
    /* The last one applied, which the log has durably. It must be 0 from before
     * the store replaces the tree until the new one is loaded. */
    zxid_t zxid;
    int64_t monotonic_ms, wall_ms;
};

struct history *history_open(const struct history_options *options);
void history_close(struct history *history); /* NULL is fine */
/* Removes the history's files of a store that keeps none. */
void history_remove(const char *data_dir, const char *log_dir);

/* To be called before the functions below, and about once a second. now.zxid
 * must have been read before the call. */
void history_advance(struct history *history, struct history_now now);
/* Applies the redactions that are stored in the tree, and takes ownership of
 * the arena that holds the list. If the list has changed at or before now.zxid,
 * call this function after history_advance() and before answering queries. */
void history_redact(struct history *history, struct redaction_list list,
                    struct arena *arena);
/* Does some tens of milliseconds of what is due: the index, limits, erasing.
 * True: more is due. */
bool history_work(struct history *history);

/* Appends the whole reply to packet. False: it did not, but has done a step
 * towards it, as of an index that is behind; call again. */
bool history_answer(struct history *history,
                    const struct history_question *question,
                    struct buf *packet);
/* Appends a reply with this outcome; on any thread. */
void history_refuse(const struct history_question *question,
                    enum zk_history_outcome outcome, const char *reason,
                    struct buf *packet);

/* Calls ring for each client that waits for changes (ZK_HISTORY_WATCH) and has
 * some now; many may take several calls. Returns whether any still waits. */
typedef void history_ring_fn(void *arg, uint64_t conn_id, struct slice path);
bool history_ring(struct history *history, history_ring_fn *ring, void *arg);

/* LevelDB maps its tables into memory. If this file is one of an index, all
 * indexes are built again, and the page that the disk did not give may be
 * replaced by zeros. For a handler of SIGBUS. */
bool history_bears_bus_error(const char *file);

void history_status(const struct history *history,
                    struct history_status *status);

#endif
