/* The history of one server provides earlier states of the tree and the changes
 * between them. docs/internals/history.md describes its design.
 *
 * The history reads the files that the store retains for it (store/chapters.h)
 * and the active log, and indexes both in LevelDB on demand. All calls block,
 * and must be made from one thread. The caller supplies the current time. No
 * failure in this module terminates the process. */
#ifndef CORRAL_SERVER_HISTORY_HISTORY_H
#define CORRAL_SERVER_HISTORY_HISTORY_H

#include "base/buf.h"
#include "proto/history.h"
#include "proto/redaction.h"
#include "server/history/status.h"

struct chapters;
struct history;

/* The value of bytes_max that selects the default limit: a tenth of the disk,
 * but at most 1 GB. */
#define HISTORY_BYTES_DEFAULT UINT64_MAX

/* Reports the memory that a connection's subscriptions now use, in bytes. */
typedef void history_memory_fn(void *arg, uint64_t conn_id, size_t bytes);

struct history_options {
    /* The store's directories. The strings are copied. */
    const char *data_dir, *log_dir;
    /* The result of store_chapters(), which must outlive the history. */
    struct chapters *store;
    uint64_t bytes_max;
    uint32_t days_max;   /* The maximum age in days, or 0 for no limit. */
    size_t index_memory; /* See index_open(). */
    uint64_t hash_seed;
    zxid_t startup_zxid; /* The last zxid in the store when it was opened. */
    /* Called when a subscription is added or expires. May be NULL. */
    history_memory_fn *report_memory;
    void *report_arg;
    bool sync; /* False skips all syncs (forceSync=no). */
    bool skip_acl;
    bool has_archive;
    bool
        index_in_advance; /* False builds only the indexes that queries need. */
};

struct history_now {
    /* The last applied zxid, which must be durable in the log. It must be 0
     * from before the store replaces the tree with a snapshot until the new
     * tree has been loaded. */
    zxid_t zxid;
    int64_t monotonic_ms, wall_ms;
};

struct history_progress {
    char text[64];
};

struct history *history_open(const struct history_options *options);
/* Frees the history. Accepts NULL. */
void history_close(struct history *history);
/* Deletes the history files of a store whose history is disabled. */
void history_remove(const char *data_dir, const char *log_dir);

/* Updates the current zxid and time, picks up new files from the store, and
 * enforces the retention limits. Call it before the functions below, and about
 * once per second. now.zxid must have been read before the call. */
void history_advance(struct history *history, struct history_now now);
/* Applies the redactions that are stored in the tree, and takes ownership of
 * the arena that holds the list. If the list has changed at or before now.zxid,
 * call this function after history_advance() and before answering queries. */
void history_apply_redactions(struct history *history,
                              struct redaction_list list, struct arena *arena);
/* Does a few tens of milliseconds of background work, such as verifying the log
 * and erasing redacted values. Returns true if more work remains. */
bool history_do_background_work(struct history *history);

/* Answers a query by appending the complete reply to packet. Returns false if
 * the reply is not ready, for example because an index is not up to date. In
 * that case, the call has made some progress and must be repeated. */
bool history_answer_query(struct history *history,
                          const struct history_client_query *question,
                          struct buf *packet);
/* Describes the indexing that the last history_answer_query() call had to wait
 * for. The text is empty if that call did not wait for indexing. */
struct history_progress history_last_progress(const struct history *history);
/* Appends a reply that rejects the query with the given outcome and reason. May
 * be called from any thread. */
void history_reject_query(const struct history_client_query *question,
                          enum zk_history_outcome outcome, const char *reason,
                          struct buf *packet);

/* The callback that notifies a subscriber (ZK_HISTORY_WATCH) of new changes. */
typedef void history_notify_fn(void *arg, uint64_t conn_id, struct slice path);
/* Invokes the callback for each subscriber that has new changes. If there are
 * many subscribers, several calls may be needed. Returns true if any subscriber
 * is still waiting. */
bool history_notify_subscribers(struct history *history,
                                history_notify_fn *notify, void *arg);
/* Removes the subscriptions of a closed connection, without reporting their
 * memory. */
void history_unsubscribe(struct history *history, uint64_t conn_id);

/* Handles a SIGBUS in a memory-mapped file, and may be called from a signal
 * handler. If the file is a LevelDB table of an index, marks all open indexes
 * for rebuilding and returns true. The caller may then replace the unreadable
 * page with zeros. */
bool history_recover_from_sigbus(const char *file);

void history_status(const struct history *history,
                    struct history_status *status);

#endif
