/* Imports a small, new subtree in one transaction, which also deletes the
 * source of a move. */
#include <string.h>

#include "admin/import/import_internal.h"
#include "base/arena.h"

struct import_transaction {
    struct export_line lines[IMPORT_BATCH_NODES]; /* own the data and ACLs */
    size_t lines_count;
    struct arena *arena; /* owns the destination paths */
    struct restore_op *ops;
    size_t count, capacity;
};

/* Returns the number of temporary children that a parent needs to reach its
 * counter on servers without restoreZnode. */
static int64_t count_temporary_children(const struct import *import,
                                        const struct import_parent *parent)
{
    int64_t missing = import_final_counter(import, parent) - parent->children;

    return import->restores || missing <= parent->present
               ? 0
               : missing - parent->present;
}

static bool fits_transaction(const struct import *import)
{
    const struct import_parent *parent = NULL;
    uint64_t bytes =
        import->bytes + (import->move == NULL ? 0 : import->move->bytes);
    size_t prefix = strlen(import->access->chroot) + strlen(import->options.to);

    while (bytes <= IMPORT_BATCH_BYTES &&
           (parent = import_parents_next(&import->parents, parent)) != NULL) {
        int64_t children = count_temporary_children(import, parent);

        if (children > IMPORT_BATCH_BYTES) {
            return false;
        }
        bytes += 2 * (uint64_t)children *
                 (IMPORT_OP_BYTES + prefix + strlen(parent->path));
    }
    return bytes <= IMPORT_BATCH_BYTES &&
           import_has_memory(import, import->lines_memory);
}

bool import_begin_transaction(struct import *import)
{
    uint64_t total = import->result->total;

    if (import->move != NULL) {
        import->move->checks_stat = import->restores;
    }
    /* Without restoreZnode, a transaction cannot create the children of a
     * read-only parent. Only a move is worth that restriction. */
    if (!import->only_new || !(import->restores || import->move != NULL) ||
        total == 0 || total > IMPORT_BATCH_NODES || !fits_transaction(import)) {
        return false;
    }
    import->transaction = MEM_NEW(struct import_transaction);
    import->transaction->arena = arena_create(4096);
    import->result->atomic = true;
    return true;
}

/* Makes room for count more operations, and returns the first. */
static struct restore_op *reserve_ops(struct import_transaction *txn,
                                      size_t count)
{
    txn->ops = mem_grow(txn->ops, &txn->capacity, txn->count + count,
                        sizeof(*txn->ops));
    return &txn->ops[txn->count];
}

static void append_op(struct import_transaction *txn, struct restore_op op)
{
    *reserve_ops(txn, 1) = op;
    txn->count++;
}

/* Moves text into the transaction's arena. */
static const char *keep_text(struct import_transaction *txn, char *text)
{
    struct slice copy =
        arena_copy(txn->arena, slice_make(text, strlen(text) + 1));

    mem_free(text);
    return (const char *)copy.ptr;
}

void import_add_to_transaction(struct import *import, struct export_line *line)
{
    struct import_transaction *txn = import->transaction;
    struct export_line *kept = &txn->lines[txn->lines_count++];
    struct import_parent *parent =
        import_parents_find(&import->parents, line->path);
    struct restore_znode znode = {
        .path = keep_text(txn, import_destination_path(import, line->path)),
        .flags = ZK_ZNODE_CREATE,
        .data = line->data,
        .len = line->len,
        .create = import_create_options(import, line)};

    *kept = *line;
    znode.create.acl = kept->acl.count == 0 || import->options.no_acl
                           ? &corral_acl_open
                           : &kept->acl;
    if (parent != NULL) {
        /* Each child that follows increments the counter. */
        int64_t early = import_final_counter(import, parent) - parent->children;

        parent->in_transaction = true;
        znode.sequence = early > 0 ? early : 0;
    }
    append_op(txn, import->restores ? (struct restore_op){.znode = znode}
                                    : import_ordinary_create(&znode));
}

/* Raises a counter that the creates do not raise far enough. */
static void append_counter_ops(struct import *import,
                               const struct import_parent *parent)
{
    struct import_transaction *txn = import->transaction;
    const char *path =
        keep_text(txn, import_destination_path(import, parent->path));
    const char *child =
        keep_text(txn, path_text_rebase("/" IMPORT_TEMP_NAME, "/", path));
    int64_t counter = import_final_counter(import, parent);

    if (import->restores && !parent->in_transaction && counter > 0) {
        append_op(txn, (struct restore_op){
                           .znode = {.path = path, .sequence = counter}});
    }
    for (int64_t i = count_temporary_children(import, parent); i > 0; i--) {
        append_op(txn, (struct restore_op){
                           .op = {.type = CORRAL_OP_CREATE, .path = child}});
        append_op(txn, (struct restore_op){.op = {.type = CORRAL_OP_DELETE,
                                                  .path = child,
                                                  .version = -1}});
    }
}

static int commit(struct import *import)
{
    struct import_transaction *txn = import->transaction;
    struct import_result *result = import->result;
    const struct import_parent *parent = NULL;
    size_t sources = import->move == NULL ? 0 : import->move->count;
    size_t first_delete, failed;
    const struct restore_op *op;
    int code;

    while ((parent = import_parents_next(&import->parents, parent)) != NULL) {
        append_counter_ops(import, parent);
    }
    first_delete = txn->count;
    if (sources > 0) {
        txn->count += move_build_deletes(import->move, 0, sources,
                                         reserve_ops(txn, 2 * sources));
    }
    code = move_execute(import->client, txn->ops, txn->count, &failed);
    if (code == CORRAL_OK) {
        result->created = txn->lines_count;
        result->deleted = sources;
        return CORRAL_OK;
    }
    if (failed == txn->count) {
        result->uncertain = import_may_be_applied(code);
        return task_fail(import->task, code, import->what, result->path);
    }
    op = &txn->ops[failed];
    return failed >= first_delete
               ? move_report_failure(import->task, code, op->op.path)
               : task_fail(import->task, code, import->what,
                           op->znode.path != NULL ? op->znode.path
                                                  : op->op.path);
}

int import_end_transaction(struct import *import, int status)
{
    struct import_transaction *txn = import->transaction;

    if (status == CORRAL_OK) {
        status = task_check_cancelled(import->task, import->what);
    }
    if (status == CORRAL_OK) {
        status = commit(import);
    }
    for (size_t i = 0; i < txn->lines_count; i++) {
        export_line_deinit(&txn->lines[i]);
    }
    arena_destroy(txn->arena);
    mem_free(txn->ops);
    mem_free(txn);
    import->transaction = NULL;
    return status;
}
