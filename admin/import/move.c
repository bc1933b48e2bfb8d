/* Deletes the source znodes of a move. */
#include "admin/import/move.h"

#include <string.h>

#include "base/mem.h"
#include "client-lib/wait.h"

static size_t estimate_delete_size(const char *path)
{
    return 2 * (IMPORT_OP_BYTES + strlen(path));
}

void move_add_source(struct move *move, const struct export_node *node)
{
    /* ZooKeeper does not reveal the type, so assume that any parent can expire.
     */
    bool can_expire = node->details == NULL ? node->stat->children_count > 0
                                            : node->kind != CORRAL_PERSISTENT;

    move->items = mem_grow(move->items, &move->capacity, move->count + 1,
                           sizeof(*move->items));
    move->items[move->count++] =
        (struct source_znode){.path = mem_copy_text(node->path),
                              .stat = *node->stat,
                              .can_expire = can_expire};
    move->bytes += estimate_delete_size(node->path);
}

void move_deinit(struct move *move)
{
    for (size_t i = 0; i < move->count; i++) {
        mem_free(move->items[i].path);
    }
    mem_free(move->items);
}

size_t move_build_deletes(const struct move *move, size_t start, size_t end,
                          struct restore_op *ops)
{
    size_t count = 0;

    while (end-- > start) {
        const struct source_znode *source = &move->items[end];

        if (move->checks_stat) {
            ops[count++] =
                (struct restore_op){.op = {.type = CORRAL_OP_CHECK_STAT,
                                           .path = source->path,
                                           .data = &source->stat,
                                           .len = sizeof(source->stat)}};
        }
        ops[count++] =
            (struct restore_op){.op = {.type = CORRAL_OP_DELETE,
                                       .path = source->path,
                                       .version = source->stat.version}};
    }
    return count;
}

static int send_multi(struct corral *client, const struct restore_op *ops,
                      size_t count, struct corral_result **result)
{
    WAIT_FOR(result,
             client_restore_multi(client, ops, count,
                                  waiter_complete_with_result, waiting));
}

int move_execute(struct corral *client, const struct restore_op *ops,
                 size_t count, size_t *failed)
{
    struct corral_result *result = NULL;
    int code = send_multi(client, ops, count, &result);

    *failed = count;
    for (size_t i = 0; code != CORRAL_OK && result != NULL &&
                       i < result->parts_count && i < *failed;
         i++) {
        if (result->parts[i].code == code) {
            *failed = i;
        }
    }
    corral_result_free(result);
    return code;
}

int move_report_failure(const struct task *task, int code, const char *path)
{
    const char *change = code == CORRAL_BAD_VERSION ? "modified"
                         : code == CORRAL_NOT_EMPTY ? "added a child to"
                         : code == CORRAL_NO_NODE   ? "deleted"
                                                    : NULL;

    return change == NULL || path == NULL
               ? task_fail(task, code, "move: cannot delete the source", path)
               : task_refuse(task, code, NULL,
                             "move: another client %s %.512s during the move",
                             change, path);
}

/* Returns the start of the batch that ends at end. */
static size_t find_batch_start(const struct move *move, size_t end)
{
    size_t start = end, bytes = 0;

    while (start > 0 && end - start < IMPORT_BATCH_NODES &&
           bytes < IMPORT_BATCH_BYTES) {
        bytes += estimate_delete_size(move->items[--start].path);
    }
    return start;
}

/* Deletes the last batch, and removes its znodes from the list. */
static int delete_batch(struct move *move, const struct task *task,
                        struct corral *client, struct import_result *result)
{
    struct restore_op *ops =
        MEM_ARRAY(struct restore_op, (size_t)2 * IMPORT_BATCH_NODES);
    size_t end = move->count, start = find_batch_start(move, end), failed;
    size_t count = move_build_deletes(move, start, end, ops);
    int code = move_execute(client, ops, count, &failed);
    struct source_znode *culprit =
        failed == count
            ? NULL
            : &move->items[end - 1 - failed / (move->checks_stat ? 2 : 1)];

    mem_free(ops);
    if (code == CORRAL_NO_NODE && culprit != NULL && culprit->can_expire) {
        /* An earlier batch may have emptied the znode, so retry without it. */
        mem_free(culprit->path);
        memmove(culprit, culprit + 1,
                (size_t)(&move->items[--move->count] - culprit) *
                    sizeof(*culprit));
        result->deleted++;
        return CORRAL_OK;
    }
    if (code != CORRAL_OK) {
        result->uncertain = culprit == NULL && code != CORRAL_BAD_ARGUMENTS;
        return move_report_failure(task, code,
                                   culprit == NULL ? NULL : culprit->path);
    }
    while (move->count > start) {
        mem_free(move->items[--move->count].path);
        result->deleted++;
    }
    return CORRAL_OK;
}

int move_delete_sources(struct move *move, const struct task *task,
                        struct corral *client, struct import_result *result)
{
    struct task_progress progress = {"move", "delete", 0, move->count};
    int code = CORRAL_OK;

    while (code == CORRAL_OK && move->count > 0) {
        progress.done = result->deleted;
        task->progress(task->arg, &progress);
        code = task_check_cancelled(task, "move");
        code =
            code == CORRAL_OK ? delete_batch(move, task, client, result) : code;
    }
    return code;
}
