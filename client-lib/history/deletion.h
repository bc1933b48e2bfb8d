/* Finds the start of a recursive deletion, which may consist of one
 * transaction, of several batches, or of one transaction per znode. */
#ifndef CORRAL_CLIENT_DELETION_H
#define CORRAL_CLIENT_DELETION_H

#include <corral/history.h>

#include "base/arena.h"

#define DELETION_PAUSE_MS 5000 /* the default of deletion.pause_ms */

/* The deletions of one transaction. */
struct deletion_txn {
    int64_t zxid;
    /* NULL if the transaction deleted nothing in the subtree */
    const struct corral_entry *entry;
    size_t ephemerals, others;
    bool numbered; /* one of the others is a sequential znode */
    /* The sum of the hashes of the others' names, minus that of the ephemerals'
     * names, including znodes outside the subtree. It is 0 if both groups have
     * the same names. */
    uint64_t name_balance;
};

/* The state of a search. The caller sets both paths and pause_ms, and zeroes
 * the other fields. */
struct deletion {
    const char *path;        /* the root of the subtree */
    const char *search_path; /* the root of the queries */
    /* The longest pause between two deletions that are considered part of the
     * same recursive deletion. */
    int64_t pause_ms;
    /* The earliest change that is known to belong to the deletion, or NULL. */
    const struct corral_entry *first;
    int64_t last_zxid; /* the last transaction of the deletion, or 0 */
    /* The caller sets this field if last_zxid deleted the searched path. */
    bool has_root;
    bool ends_in_batch; /* last_zxid deleted that path with descendants */
    struct deletion_txn pending; /* the transaction that is being read */
};

/* Moves search_path to the parent if the subtree may contain a queue's items.
 * The new path is allocated from arena. */
void deletion_widen_search(struct deletion *deletion, struct arena *arena);
/* Reverses deletion_widen_search() if the page lacks the deletion at which the
 * query starts, because the client may not read the parent. Returns true if the
 * query must then be repeated. */
bool deletion_narrow_search(struct deletion *deletion,
                            const struct corral_history_options *query,
                            const struct corral_page *page);
/* Examines the next older change in the history. Returns false if the deletion
 * began after that change, or if search_path has changed and the search must
 * continue from `first` with a new query. Copies entries into arena. */
bool deletion_trace_back(struct deletion *deletion,
                         const struct corral_entry *entry, struct arena *arena);
/* Updates deletion->first with the transaction that was being read. Must be
 * called after the last entry of each query. */
void deletion_end_transaction(struct deletion *deletion);

#endif
