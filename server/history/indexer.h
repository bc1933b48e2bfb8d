/* Puts a chapter's base and transactions into its index. It does to the index
 * what znode/apply.c does to the tree. What does not fit is a doubt of the
 * index, never a CHECK. */
#ifndef CORRAL_SERVER_HISTORY_INDEXER_H
#define CORRAL_SERVER_HISTORY_INDEXER_H

#include "server/history/segments.h"

/* The doubt, if a transaction needs a node that the index lacks. */
#define INDEXER_MISFIT "a transaction does not fit"

/* Told of each change; path "": of one that may concern any node. */
struct change_listener {
    void (*changed)(void *arg, struct slice path, zxid_t zxid);
    void *arg;
};

/* A base on its way into an empty index. */
struct base_loader;

struct base_loader *base_loader_create(const char *dir, zxid_t base);
void base_loader_destroy(struct base_loader *loader); /* NULL is fine */
/* Adds up to count nodes; at the end the progress has the base. ERR_CORRUPT:
 * its files are damaged. ERR_IO. */
int base_loader_run(struct base_loader *loader, struct index *index,
                    size_t count);
const char *base_loader_failure(const struct base_loader *loader);

/* Adds the record that the reader has just read. Returns a measure of the work:
 * 1 for a small change. */
size_t indexer_add(struct index *index, const struct reader *reader,
                   struct arena *arena, struct change_listener listener);

#endif
