/* Implements the limit on the attempts to process a queue item. */
#include "client-lib/recipes/queue/queue_attempts.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"

enum { LOCAL_ITEMS_MAX = 1024 };

struct local_count {
    int64_t czxid;
    char name[28]; /* possibly truncated */
    int count;
};

/* A ring of the latest items whose deliveries the servers have not counted. */
struct local_attempts {
    size_t next;
    struct local_count items[LOCAL_ITEMS_MAX];
};

/* ---- counting ------------------------------------------------------------ */

static struct local_count *find_local_count(const struct corral_item *item)
{
    struct local_attempts *ring = item->queue->local_attempts;

    for (size_t i = 0; ring != NULL && i < LOCAL_ITEMS_MAX; i++) {
        struct local_count *local = &ring->items[i];

        if (local->czxid == item->czxid &&
            strncmp(local->name, recipe_basename(item->path),
                    sizeof(local->name) - 1) == 0) {
            return local;
        }
    }
    return NULL;
}

int64_t queue_attempts_used(const struct corral_item *item)
{
    const struct local_count *local = find_local_count(item);

    return (int64_t)item->entry->stat->version +
           (local == NULL ? 0 : local->count);
}

bool queue_attempts_are_exhausted(const struct corral_item *item)
{
    return item->attempt > 0 &&
           item->attempt >= item->queue->options.max_attempts;
}

void queue_attempts_count_locally(const struct corral_item *item)
{
    struct local_count *local = find_local_count(item);
    struct local_attempts *ring = item->queue->local_attempts;

    if (ring == NULL) {
        ring = item->queue->local_attempts = MEM_NEW(struct local_attempts);
    }
    if (local == NULL) {
        local = &ring->items[ring->next++ % LOCAL_ITEMS_MAX];
        *local = (struct local_count){.czxid = item->czxid};
        (void)snprintf(local->name, sizeof(local->name), "%s",
                       recipe_basename(item->path));
    }
    local->count++;
}

static int send_count(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;

    return corral_set(item->recipe.client, item->path, item->entry->data,
                      item->entry->data_len, item->entry->stat->version, done,
                      done_arg);
}

void queue_attempts_count(struct corral_item *item, retry_write_fn *counted)
{
    retry_write(&item->writer, WRITE_VERIFIED, send_count, counted, item);
}

/* ---- moving -------------------------------------------------------------- */

static int make_parent(const struct corral_item *item, const char *name,
                       corral_done_fn *done, void *done_arg)
{
    char *path = recipe_join_path(item->queue->path, name);
    int code = corral_make_path(item->recipe.client, path, done, done_arg);

    mem_free(path);
    return code;
}

static int send_make_taken(void *item, corral_done_fn *done, void *done_arg)
{
    return make_parent(item, "failed/taken", done, done_arg);
}

static int send_make_entries(void *item, corral_done_fn *done, void *done_arg)
{
    return make_parent(item, "failed/entries", done, done_arg);
}

static void on_entries_made(void *arg, enum write_outcome outcome,
                            const struct corral_result *result)
{
    struct corral_item *item = arg;

    item->moved(item, result->code == CORRAL_OK ? WRITE_INTERRUPTED : outcome,
                result);
}

static void on_taken_made(void *arg, enum write_outcome outcome,
                          const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (result->code == CORRAL_OK) {
        retry_write(&item->writer, WRITE_REPEATABLE, send_make_entries,
                    on_entries_made, item);
    } else {
        item->moved(item, outcome, result);
    }
}

/* Omits the lock znode from the multi, which is therefore smaller than the
 * multi that added the item. */
static int send_move(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;
    const struct corral_acl_list acl = {item->acl->acl, item->acl->acl_count};
    struct corral_op ops[] = {
        {.type = CORRAL_OP_DELETE,
         .path = item->path,
         .version = item->entry->stat->version},
        {.type = CORRAL_OP_CREATE,
         .data = item->entry->data,
         .len = item->entry->data_len,
         .create = {.kind = CORRAL_PERSISTENT_SEQUENTIAL, .acl = &acl}}};
    char name[sizeof("failed/entries/entry-PPP-")];
    char *path;
    int code = queue_item_check_verified(item);

    if (code != CORRAL_OK || !item->locked) {
        return CORRAL_CONNECTION_LOSS;
    }
    (void)snprintf(name, sizeof(name), "failed/entries/%.10s",
                   recipe_basename(item->path));
    ops[1].path = path = recipe_join_path(item->queue->path, name);
    code = corral_multi(item->recipe.client, ops, 2, done, done_arg);
    mem_free(path);
    return code;
}

static void on_move_reply(void *arg, enum write_outcome outcome,
                          const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (result->code == CORRAL_NO_NODE && result->parts_count > 0 &&
        result->parts[0].code == CORRAL_OK) {
        /* Create `taken` first, so that the failed items can be drained even if
         * no space is left. */
        retry_write(&item->writer, WRITE_REPEATABLE, send_make_taken,
                    on_taken_made, item);
    } else {
        item->moved(item, outcome, result);
    }
}

/* Returns true if the server has hidden a password hash. A copy of such an ACL
 * would lock its users out. */
static bool is_acl_masked(const struct corral_result *result)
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

static void on_acl(void *arg, const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (result->code != CORRAL_OK) {
        item->moved(item, WRITE_CERTAIN, result);
    } else if (is_acl_masked(result)) {
        reason_set("copying the item's ACL requires the ADMIN permission");
        item->moved(item, WRITE_CERTAIN,
                    &(struct corral_result){.code = CORRAL_NO_AUTH});
    } else {
        corral_result_free(item->acl);
        item->acl = result_copy(result);
        retry_write(&item->writer, WRITE_VERIFIED, send_move, on_move_reply,
                    item);
    }
}

static int send_get_acl(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;

    return corral_get_acl(item->recipe.client, item->path, done, done_arg);
}

void queue_attempts_move(struct corral_item *item, retry_write_fn *moved)
{
    item->moved = moved;
    retry_start(&item->reading, &item->recipe, send_get_acl, on_acl, item);
}

void queue_report_failed_item(const struct corral_item *item, int code)
{
    const struct corral_queue *queue = item->queue;

    if (!queue->recipe.ended && queue->options.failed != NULL) {
        queue->options.failed(queue->options.failed_arg, code,
                              recipe_basename(item->path));
    }
}
