/* Deletes the source znodes of a move, but only in the state in which they were
 * copied. */
#ifndef CORRAL_ADMIN_IMPORT_MOVE_H
#define CORRAL_ADMIN_IMPORT_MOVE_H

#include "admin/export_json.h"
#include "admin/import/import.h"
#include "client-lib/restore_znode.h"

/* The limits of one transaction. */
#define IMPORT_BATCH_NODES 200
#define IMPORT_BATCH_BYTES 400000
/* A generous estimate of an operation's size without its path, data and ACL. */
#define IMPORT_OP_BYTES 64

struct source_znode {
    char *path;
    struct corral_stat stat;
    bool can_expire;
};

/* A zeroed struct is empty. */
struct move {
    struct source_znode *items; /* parents precede their children */
    size_t count, capacity;
    size_t bytes; /* the estimated size of the operations that delete them */
    /* True if the servers can also check a znode's ACL version and czxid. */
    bool checks_stat;
};

void move_add_source(struct move *move, const struct export_node *node);
void move_deinit(struct move *move);
/* Stores the operations that delete items[start] to items[end - 1], children
 * first, and returns their number. ops needs room for two per znode. */
size_t move_build_deletes(const struct move *move, size_t start, size_t end,
                          struct restore_op *ops);
/* Executes a transaction. If an operation fails, stores its index in *failed.
 * Otherwise, stores count. */
int move_execute(struct corral *client, const struct restore_op *ops,
                 size_t count, size_t *failed);
/* Reports that the source znode at path could not be deleted. Returns code. */
int move_report_failure(const struct task *task, int code, const char *path);
/* Deletes all source znodes in batches, and stops at the first failure. */
int move_delete_sources(struct move *move, const struct task *task,
                        struct corral *client, struct import_result *result);

#endif
