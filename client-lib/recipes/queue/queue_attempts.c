/* Implements the limit on the attempts to process a queue item. */
#include "client-lib/recipes/queue/queue_attempts.h"

#include <stdio.h>
#include <string.h>

#include "base/mem.h"

enum { LOCAL_ITEMS_MAX = 1024 };

/* The state of an entry is its number of steps modulo STATES. It is the sum of
 * a phase, and of CRASHED if an earlier attempt has ended in a crash. */
enum { PHASE_IDLE, PHASE_OPEN, PHASE_RETURNED, PHASES };
enum { CRASHED = PHASES, STATES = 2 * PHASES };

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

/* An undo re-creates an entry with its old cversion, which does not describe an
 * attempt of the new znode. */
static uint32_t current_state(const struct corral_item *item)
{
    return item->counters.untouched ? PHASE_IDLE
                                    : item->counters.steps % STATES;
}

static uint32_t phase(const struct corral_item *item)
{
    return current_state(item) % PHASES;
}

int64_t queue_attempts_used(const struct corral_item *item)
{
    const struct local_count *local = find_local_count(item);

    return item->counters.version + (phase(item) != PHASE_IDLE) +
           (local == NULL ? 0 : local->count);
}

bool queue_attempts_are_exhausted(const struct corral_item *item)
{
    return item->attempt > 0 &&
           item->attempt >= item->queue->options.max_attempts;
}

bool queue_attempts_include_crash(const struct corral_item *item)
{
    return phase(item) == PHASE_OPEN || current_state(item) >= CRASHED;
}

static void count_locally(const struct corral_item *item)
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

static void set_goal(struct corral_item *item, uint32_t state, bool counts)
{
    uint32_t steps = item->counters.steps;
    uint32_t missing = (state + STATES - steps % STATES) % STATES;

    if (missing == 0 && item->counters.untouched) {
        missing = STATES;
    }
    item->goal.steps = steps + missing;
    item->goal.version = item->counters.version + counts;
}

void queue_attempts_open(struct corral_item *item)
{
    item->attempt = (int)queue_attempts_used(item) + 1;
    item->attempt_open = true;
    set_goal(item,
             PHASE_OPEN + (queue_attempts_include_crash(item) ? CRASHED : 0),
             phase(item) != PHASE_IDLE);
}

void queue_attempts_close(struct corral_item *item, bool failed)
{
    uint32_t crashed = current_state(item) - phase(item);

    item->attempt_open = false;
    set_goal(item, (failed ? PHASE_RETURNED : PHASE_IDLE) + crashed, false);
}

static size_t count_missing_steps(const struct corral_item *item)
{
    uint32_t missing = item->goal.steps - item->counters.steps;

    return missing <= STATES ? missing : 0;
}

bool queue_attempts_are_recorded(const struct corral_item *item)
{
    return count_missing_steps(item) == 0 &&
           item->counters.version >= item->goal.version;
}

/* The child is ephemeral, so that the recovery tools never restore it. */
static int send_steps(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;
    struct corral_op ops[2 * STATES];
    char *child = recipe_join_path(item->path, "attempt");
    size_t count = 0;
    int code;

    while (count < 2 * count_missing_steps(item)) {
        ops[count++] = (struct corral_op){.type = CORRAL_OP_CREATE,
                                          .path = child,
                                          .data = "",
                                          .create.kind = CORRAL_EPHEMERAL};
        ops[count++] = (struct corral_op){
            .type = CORRAL_OP_DELETE, .path = child, .version = -1};
    }
    code = corral_multi(item->recipe.client, ops, count, done, done_arg);
    mem_free(child);
    return code;
}

/* This write is separate from the steps, because a multi with both would be too
 * large for the largest items. */
static int send_version(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;

    return corral_set(item->recipe.client, item->path, item->entry->data,
                      item->entry->data_len, (int32_t)item->counters.version,
                      done, done_arg);
}

void queue_attempts_write(struct corral_item *item, retry_write_fn *written)
{
    retry_write(&item->writer, WRITE_VERIFIED,
                count_missing_steps(item) > 0 ? send_steps : send_version,
                written, item);
}

void queue_attempts_handle_reply(struct corral_item *item, bool applied)
{
    struct entry_counters *counters = &item->counters, *goal = &item->goal;

    if (count_missing_steps(item) == 0) {
        counters->version += applied;
        goal->version = counters->version;
        if (!applied) {
            count_locally(item);
        }
    } else if (applied) {
        counters->steps = goal->steps;
        counters->untouched = false;
    } else if (!item->attempt_open) {
        /* The attempt stays open, so the next take counts it. */
        *goal = *counters;
    } else {
        item->attempt_open = phase(item) == PHASE_OPEN;
        *goal = *counters;
        goal->version++;
    }
}

/* ---- copying ACLs -------------------------------------------------------- */

/* Stores the result of reading an ACL in item->acl. If the ACL cannot be
 * copied, fails the move and returns false. */
static bool store_acl(struct corral_item *item,
                      const struct corral_result *result)
{
    if (result->code != CORRAL_OK) {
        item->moved(item, WRITE_CERTAIN, result);
        return false;
    }
    if (queue_acl_is_masked(result)) {
        reason_set("copying a digest ACL requires the ADMIN permission");
        item->moved(item, WRITE_CERTAIN,
                    &(struct corral_result){.code = CORRAL_NO_AUTH});
        return false;
    }
    corral_result_free(item->acl);
    item->acl = result_copy(result);
    return true;
}

/* ---- the parents of failed items ----------------------------------------- */

/* Each parent gets the ACL of its counterpart in the queue. `taken` comes
 * before `entries`, so that the failed items can be drained even if no space is
 * left. */
enum { PARENT_ROOT, PARENT_TAKEN, PARENT_ENTRIES, PARENT_COUNT };

static char *parent_path(const struct corral_item *item)
{
    static const char *const names[PARENT_COUNT] = {"failed", "failed/taken",
                                                    "failed/entries"};

    return recipe_join_path(item->queue->path, names[item->parent]);
}

static int send_find_parent(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;
    char *path = parent_path(item);
    int code = corral_exists(item->recipe.client, path, NULL, done, done_arg);

    mem_free(path);
    return code;
}

static int send_get_parent_acl(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;
    const char *const counterparts[PARENT_COUNT] = {
        item->queue->path, item->queue->taken, item->queue->entries};

    return corral_get_acl(item->recipe.client, counterparts[item->parent], done,
                          done_arg);
}

static int send_create_parent(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_item *item = arg;
    struct corral_acl_list acl = {.count = item->acl->acl_count};
    struct corral_acl *entries = MEM_ARRAY(struct corral_acl, acl.count + 1);
    char *path = parent_path(item);
    int code;

    for (size_t i = 0; i < acl.count; i++) {
        entries[i] = item->acl->acl[i];
        /* Consumers add the failed items, even if they may not put items. */
        if (item->parent == PARENT_ENTRIES &&
            (entries[i].perms & CORRAL_PERM_DELETE) != 0) {
            entries[i].perms |= CORRAL_PERM_CREATE;
        }
    }
    acl.items = entries;
    code = corral_create(item->recipe.client, path, "", 0,
                         &(struct corral_create_options){.acl = &acl}, done,
                         done_arg);
    mem_free(path);
    mem_free(entries);
    return code;
}

static void make_parent(struct corral_item *item, int parent);

static void on_parent_created(void *arg, enum write_outcome outcome,
                              const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (result->code == CORRAL_OK || result->code == CORRAL_NODE_EXISTS) {
        make_parent(item, item->parent + 1);
    } else {
        item->moved(item, outcome, result);
    }
}

static void on_parent_acl(void *arg, const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (store_acl(item, result)) {
        retry_write(&item->writer, WRITE_REPEATABLE, send_create_parent,
                    on_parent_created, item);
    }
}

static void on_parent_stat(void *arg, const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (result->code == CORRAL_NO_NODE) {
        retry_start(&item->reading, &item->recipe, send_get_parent_acl,
                    on_parent_acl, item);
    } else if (result->code == CORRAL_OK || result->code == CORRAL_NO_AUTH) {
        make_parent(item, item->parent + 1);
    } else {
        item->moved(item, WRITE_CERTAIN, result);
    }
}

/* Creates the missing parents from `parent` on, and then restarts the move. */
static void make_parent(struct corral_item *item, int parent)
{
    item->parent = parent;
    if (parent == PARENT_COUNT) {
        item->moved(item, WRITE_INTERRUPTED, &(struct corral_result){0});
    } else {
        retry_start(&item->reading, &item->recipe, send_find_parent,
                    on_parent_stat, item);
    }
}

/* ---- moving -------------------------------------------------------------- */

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
        make_parent(item, PARENT_ROOT);
    } else {
        item->moved(item, outcome, result);
    }
}

static void on_acl(void *arg, const struct corral_result *result)
{
    struct corral_item *item = arg;

    if (store_acl(item, result)) {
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
