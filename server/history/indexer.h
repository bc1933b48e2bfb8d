/* Adds a chapter's base checkpoint and transactions to its index. The indexer
 * applies transactions to the index as znode/apply.c applies them to the tree.
 * However, an inconsistency only marks the index as corrupt, and never aborts
 * the process. */
#ifndef CORRAL_SERVER_HISTORY_INDEXER_H
#define CORRAL_SERVER_HISTORY_INDEXER_H

#include "server/history/segments.h"

/* The index's failure message if a transaction refers to a znode that is
 * missing from the index. */
#define INDEXER_INCONSISTENT \
    "a transaction is inconsistent with the indexed state"

/* The work of indexing one small change. Skipping a change that is outside the
 * scope of a path index counts as 1. */
#define INDEXER_CHANGE_WORK ((size_t)16)

/* A callback that is invoked for each indexed change. An empty path means that
 * the change may affect any znode. */
struct change_listener {
    void (*changed)(void *arg, struct slice path, zxid_t zxid);
    void *arg;
};

/* Incrementally loads a base checkpoint into an empty index. */
struct base_loader;

struct base_loader *base_loader_create(const char *dir, zxid_t base);
/* Frees the loader. Accepts NULL. */
void base_loader_destroy(struct base_loader *loader);
/* Adds znodes to the index until about work_max units of work are done, and
 * sets progress.has_base after the last znode. Adds the number of records read
 * to *records. Returns ERR_CORRUPT if the checkpoint files are corrupt, or
 * ERR_IO. */
int base_loader_run(struct base_loader *loader, struct index *index,
                    size_t work_max, uint64_t *records);
const char *base_loader_failure(const struct base_loader *loader);

/* Indexes the transaction that the reader has just read, and adds the number of
 * its operations to *records. Returns an estimate of the work done (see
 * INDEXER_CHANGE_WORK). */
size_t indexer_add_txn(struct index *index, const struct segment_reader *reader,
                       struct arena *arena, struct change_listener listener,
                       uint64_t *records);

#endif
