/* Converts the puts of a multi to creates. If the items copy the ACL of
 * `entries`, the multi also checks that this ACL has not changed. */
#include <stdio.h>

#include "base/mem.h"
#include "client-lib/ordered_calls.h"
#include "client-lib/recipes/queue/queue.h"

enum {
    PRIORITY_MAX = 999,
    /* The age up to which an ACL is used if the server cannot check it. */
    UNCHECKED_ACL_MS = 1000
};

int queue_check_put(const void *data, size_t len, int64_t priority)
{
    if (priority < 0 || priority > PRIORITY_MAX) {
        return reason_bad_arguments("invalid priority %lld: expected 0 to %d",
                                    (long long)priority, PRIORITY_MAX);
    }
    return reason_check_data_not_null(data, len);
}

static bool checks_acl(const struct corral_queue *queue)
{
    return queue->target.entries != NULL && !queue->target.cannot_check &&
           client_can_replay(queue->recipe.client);
}

bool queue_is_prepared(const struct corral_queue *queue, int64_t called_ms)
{
    const struct queue_target *target = &queue->target;

    return target->read_ms != 0 &&
           (target->entries == NULL || checks_acl(queue) ||
            called_ms < target->read_ms + UNCHECKED_ACL_MS);
}

/* Returns the create for a put. The caller must free *path. */
static struct corral_op make_create(const struct corral_op *put, char **path)
{
    const struct queue_target *target = &put->create.queue->target;
    char name[sizeof("entry-999-")];

    snprintf(name, sizeof(name), "entry-%03u-",
             (unsigned)put->create.priority % (PRIORITY_MAX + 1));
    *path = recipe_join_path(put->create.queue->entries, name);
    return (struct corral_op){
        .type = CORRAL_OP_CREATE,
        .path = *path,
        .data = put->data != NULL ? put->data : "",
        .len = put->len,
        .create = {.kind = CORRAL_PERSISTENT_SEQUENTIAL,
                   .acl = target->entries != NULL ? &target->acl : NULL}};
}

int queue_send_ops(const struct final_write *write, const struct corral_op *ops,
                   size_t count, corral_done_fn *done, void *arg)
{
    struct corral_op *sent = MEM_ARRAY(struct corral_op, 2 * count);
    char **paths = MEM_ARRAY(char *, count);
    size_t total = count;
    bool was_bypassed;
    int code;

    for (size_t i = 0; i < count; i++) {
        struct corral_queue *queue = ops[i].create.queue;

        if (ops[i].type != CORRAL_OP_PUT) {
            sent[i] = ops[i];
            continue;
        }
        sent[i] = make_create(&ops[i], &paths[i]);
        if (!queue->target.is_checked && checks_acl(queue)) {
            queue->target.is_checked = true;
            sent[total++] =
                (struct corral_op){.type = CORRAL_OP_CHECK_STAT,
                                   .path = queue->entries,
                                   .data = &queue->target.check,
                                   .len = sizeof(queue->target.check)};
        }
    }
    was_bypassed = ordered_calls_set_bypass(true);
    code = final_write_multi(write, sent, total, done, arg);
    (void)ordered_calls_set_bypass(was_bypassed);
    for (size_t i = 0; i < count; i++) {
        if (ops[i].type == CORRAL_OP_PUT) {
            ops[i].create.queue->target.is_checked = false;
            mem_free(paths[i]);
        }
    }
    mem_free(paths);
    mem_free(sent);
    return code;
}

size_t queue_first_failed_op(const struct corral_result *result)
{
    size_t i = 0;

    while (i < result->parts_count && result->parts[i].code == CORRAL_OK) {
        i++;
    }
    return i;
}

bool queue_handle_stale_target(struct corral_queue *queue,
                               const struct corral_result *result,
                               enum queue_failed_op failed)
{
    struct queue_target *target = &queue->target;
    /* The client may have moved to a server that lacks the check. */
    bool stale =
        failed == QUEUE_FAILED_CHECK ||
        (failed == QUEUE_FAILED_PUT && result->code == CORRAL_NO_NODE) ||
        (result->code == CORRAL_UNIMPLEMENTED && target->entries != NULL);

    if (stale) {
        target->read_ms = 0;
        target->cannot_check |= result->code == CORRAL_NO_AUTH;
    }
    return stale;
}

bool queue_acl_is_masked(const struct corral_result *result)
{
    for (size_t i = 0; i < result->acl_count; i++) {
        const char *hash = strrchr(result->acl[i].id, ':');

        if (strcmp(result->acl[i].scheme, "digest") == 0 && hash != NULL &&
            strcmp(hash, ":x") == 0) {
            return true;
        }
    }
    return false;
}
