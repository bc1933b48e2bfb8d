/* Tracks the members of a partitioned job, and acquires or releases partitions
 * until this member holds its fair number. See partition.h for the design. */
#include "client-lib/recipes/partition/partition.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/make_path.h"
#include "client-lib/reason.h"
#include "client-lib/sized.h"

enum {
    /* Limits the number of partitions, because all of their names must fit in
     * one reply, and each partition needs a watch. */
    SHARES_MAX = 10000
};

SIZED_ASSERT_NO_PADDING(struct corral_partition_options, arg);

/* Allocates the partitions and validates their names. If names is NULL, each
 * partition is named after its index. */
static int init_partitions(struct corral_partition *partition,
                           const char *const *names)
{
    partition->shares = MEM_ARRAY(struct share, partition->count);
    for (size_t i = 0; i < partition->count; i++) {
        struct share *share = &partition->shares[i];
        char number[24];

        if (names != NULL && names[i] == NULL) {
            return reason_bad_arguments("the name of partition %zu is NULL", i);
        }
        (void)snprintf(number, sizeof(number), "%zu", i);
        share->partition = partition;
        share->name = mem_copy_text(names == NULL ? number : names[i]);
        share->path = recipe_join_path(partition->shares_path, share->name);
        if (strchr(share->name, '/') != NULL || !recipe_path_ok(share->path)) {
            return reason_bad_arguments("invalid name for partition %zu: "
                                        "expected a znode name without a slash",
                                        i);
        }
        if (map_find_bytes(&partition->names, slice_from_text(share->name)) !=
            NULL) {
            return reason_bad_arguments("partition names must be unique");
        }
        map_add_bytes(&partition->names, &share->link,
                      slice_from_text(share->name));
    }
    return CORRAL_OK;
}

static void unwatch_held_partitions(struct corral_partition *partition)
{
    retry_stop(&partition->making.pending);
    recipe_unwatch(&partition->taken);
}

static void mark_partitions_lost(struct corral_partition *partition, int cause)
{
    for (size_t i = 0; i < partition->count && !partition->recipe.ended; i++) {
        share_mark_lost(&partition->shares[i], cause);
    }
}

/* Reports the held partitions as lost, and completes the pending give calls.
 * The znodes are deleted in the background. */
static void handle_session_loss(void *arg)
{
    struct corral_partition *partition = arg;

    mark_partitions_lost(partition, CORRAL_LOST);
    for (size_t i = 0; i < partition->count; i++) {
        reason_set(REASON_NO_SERVER);
        share_complete_give(&partition->shares[i], CORRAL_CONNECTION_LOSS);
    }
}

/* Deletes this member's znode and stops its watches, so that the other members
 * stop counting this member when they divide the partitions. */
static void leave_member_list(struct corral_partition *partition)
{
    child_watch_stop(&partition->members);
    unwatch_held_partitions(partition);
    if (partition->node != NULL) {
        recipe_node_remove(partition->node, NULL, NULL);
        partition->node = NULL;
    }
}

void partition_fail(struct corral_partition *partition, int code)
{
    struct recipe *recipe = recipe_ref(&partition->recipe);

    if (!partition->failed && !recipe->ended) {
        struct reason reason = reason_save();

        partition->failed = true;
        leave_member_list(partition);
        mark_partitions_lost(partition, code);
        for (size_t i = 0; i < partition->count && !recipe->ended; i++) {
            share_cancel_acquire(&partition->shares[i]);
        }
        if (!recipe->ended && partition->ended != NULL) {
            reason_restore(&reason);
            partition->ended(partition->arg, code);
        }
    }
    recipe_unref(recipe);
}

/* ---- rebalancing --------------------------------------------------------- */

static int compare_newest_first(const void *a, const void *b)
{
    const struct share *const *left = a, *const *right = b;

    return (*left)->acquire_order < (*right)->acquire_order ? 1 : -1;
}

/* Requests that the application release the excess partitions, starting with
 * the most recently acquired. An excess partition that is still being acquired
 * is released when its create request completes. */
static void ask_app_to_release_excess(struct corral_partition *partition)
{
    struct share **held = MEM_ARRAY(struct share *, partition->count);
    struct recipe *recipe = recipe_ref(&partition->recipe);
    size_t count = 0;

    for (size_t i = 0; i < partition->count; i++) {
        if (partition->shares[i].step == SHARE_HELD) {
            held[count++] = &partition->shares[i];
        }
    }
    qsort(held, count, sizeof(struct share *), compare_newest_first);
    for (size_t i = 0;
         i < count && partition->have > partition->quota && !recipe->ended;
         i++) {
        share_request_release(held[i]);
    }
    mem_free(held);
    recipe_unref(recipe);
}

/* Tries to acquire free partitions until the member reaches its quota. Each
 * member starts at a different index, so that members that start together
 * rarely compete for the same partition. */
static void acquire_free_partitions(struct corral_partition *partition)
{
    size_t first = partition->rank.before * partition->quota;

    for (size_t i = 0;
         i < partition->count && partition->have < partition->quota; i++) {
        struct share *share =
            &partition->shares[(first + i) % partition->count];

        if (!share->listed && share->step == SHARE_NONE) {
            /* Mark the partition as taken, so that it is not tried again until
             * the next listing. */
            share->listed = true;
            share_acquire(share);
        }
    }
}

void partition_rebalance(struct corral_partition *partition)
{
    if (partition->recipe.ended || partition->failed ||
        !partition->quota_known) {
        return;
    }
    if (partition->have > partition->quota) {
        ask_app_to_release_excess(partition);
    } else if (partition->have == partition->quota) {
        unwatch_held_partitions(partition);
    } else if (partition->taken == NULL) {
        partition_watch_held_shares(partition);
    } else if (partition->taken_known) {
        acquire_free_partitions(partition);
    }
}

static int send_create_partitions_parent(void *arg, corral_done_fn *done,
                                         void *done_arg)
{
    const struct corral_partition *partition = arg;

    return make_path_within_chroot(partition->recipe.client,
                                   partition->shares_path, CORRAL_CONTAINER,
                                   done, done_arg);
}

static void on_partitions_parent_created(void *arg, enum write_outcome outcome,
                                         const struct corral_result *result)
{
    (void)outcome;
    if (result->code == CORRAL_OK) {
        partition_watch_held_shares(arg);
    } else {
        partition_fail(arg, result->code);
    }
}

/* Records which partitions are currently held by any member, and rebalances. */
static void on_held_partitions_listed(void *arg,
                                      const struct corral_result *result)
{
    struct corral_partition *partition = arg;

    if (result->code == CORRAL_NO_NODE) {
        retry_write(&partition->making, WRITE_REPEATABLE,
                    send_create_partitions_parent, on_partitions_parent_created,
                    partition);
        return;
    }
    if (result->code != CORRAL_OK) {
        partition_fail(partition, result->code);
        return;
    }
    for (size_t i = 0; i < partition->count; i++) {
        partition->shares[i].listed = false;
    }
    for (size_t i = 0; i < result->names_count; i++) {
        struct map_link *link = map_find_bytes(
            &partition->names, slice_from_text(result->names[i]));

        if (link != NULL) {
            MAP_ENTRY(link, struct share, link)->listed = true;
        }
    }
    partition->taken_known = true;
    partition_rebalance(partition);
}

void partition_watch_held_shares(struct corral_partition *partition)
{
    partition->taken_known = false;
    retry_stop(&partition->making.pending);
    recipe_watch(&partition->taken, partition->recipe.client, RECIPE_CHILDREN,
                 partition->shares_path, on_held_partitions_listed, partition);
}

/* ---- the member list ----------------------------------------------------- */

static void join_member_list(void *arg);

static void set_rank(struct corral_partition *partition,
                     struct partition_rank place)
{
    /* Another client has deleted this member's znode, so join again. */
    if (place.members == 0) {
        leave_member_list(partition);
        join_member_list(partition);
        return;
    }
    partition->quota_known = true;
    partition->rank = place;
    partition->quota = partition_quota(place, partition->count);
    partition_rebalance(partition);
}

static void on_member_list(void *arg, const struct corral_result *result)
{
    struct corral_partition *partition = arg;

    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        partition_fail(partition, result->code);
        return;
    }
    set_rank(partition,
             partition_member_rank(result->names, result->names_count,
                                   recipe_node_name(partition->node)));
}

static void on_member_changed(void *arg, const char *name, bool created)
{
    struct corral_partition *partition = arg;

    set_rank(partition, partition_update_rank(partition->rank,
                                              recipe_node_name(partition->node),
                                              name, created));
}

static void on_joined(void *arg, int code)
{
    struct corral_partition *partition = arg;

    if (code == CORRAL_OK) {
        child_watch_start(&partition->members, partition->recipe.client,
                          partition->members_path, on_member_list,
                          on_member_changed, partition);
    } else {
        partition_fail(partition, code);
    }
}

static void join_member_list(void *arg)
{
    struct corral_partition *partition = arg;
    char name[RECIPE_ID_SIZE + sizeof("__lock__")];
    struct recipe_node_options options = {.parent = partition->members_path,
                                          .name = name,
                                          .kind = CORRAL_EPHEMERAL_SEQUENTIAL,
                                          .waits_for_space = partition->renewed,
                                          .contents = partition->contents};

    recipe_generate_id(name);
    memcpy(name + RECIPE_ID_SIZE - 1, "__lock__", sizeof("__lock__"));
    partition->node = recipe_node_create(partition->recipe.client, &options,
                                         on_joined, partition);
}

/* ---- lifecycle ----------------------------------------------------------- */

static void partition_free(void *recipe)
{
    struct corral_partition *partition = recipe;

    for (size_t i = 0; i < partition->count && partition->shares != NULL; i++) {
        mem_free(partition->shares[i].name);
        mem_free(partition->shares[i].path);
    }
    map_deinit(&partition->names);
    mem_free(partition->shares);
    mem_free(partition->members_path);
    mem_free(partition->shares_path);
    corral_result_free(partition->contents);
    mem_free(partition);
}

static void on_session_state(void *recipe, enum corral_state state)
{
    struct corral_partition *partition = recipe;
    int code = result_code_for_state(state);

    for (size_t i = 0; i < partition->count; i++) {
        partition->shares[i].reconnected = true;
    }
    if (code != CORRAL_OK) {
        partition_fail(partition, code);
    } else if (state == CORRAL_STATE_LOST) {
        handle_session_loss(partition);
    }
}

/* Joins the job as a new member. The held partitions are already lost. */
static void on_session_expired(void *recipe)
{
    struct corral_partition *partition = recipe;

    if (partition->node == NULL) {
        return; /* The member has failed, or has not started joining. */
    }
    for (size_t i = 0; i < partition->count; i++) {
        share_forget_acquire(&partition->shares[i]);
    }
    partition->renewed = partition->making.waits_for_space = true;
    partition->quota_known = false;
    leave_member_list(partition);
    join_member_list(partition);
}

static void stop_partition(void *recipe)
{
    struct corral_partition *partition = recipe;

    for (size_t i = 0; i < partition->count; i++) {
        share_shutdown(&partition->shares[i]);
    }
    leave_member_list(partition);
}

static const struct recipe_type partition_type = {.state = on_session_state,
                                                  .expired = on_session_expired,
                                                  .end = stop_partition,
                                                  .free = partition_free};

int corral_partition_join_sized(struct corral *client, const char *path,
                                const struct corral_partition_options *given,
                                struct corral_partition **partition,
                                size_t size)
{
    struct corral_partition_options options;
    struct corral_partition *made;
    int code = sized_copy(&options, sizeof(options), given, size);

    if (partition == NULL) {
        return reason_null_argument("partition");
    }
    *partition = NULL;
    if (code == CORRAL_OK) {
        code = recipe_check_client_path(client, path);
    }
    if (code == CORRAL_OK) {
        code = reason_check_data_not_null(options.data, options.data_len);
    }
    if (code != CORRAL_OK) {
        return code;
    }
    if (options.count < 1 || options.count > SHARES_MAX) {
        return reason_bad_arguments(
            "invalid number of partitions %d: expected 1 to %d", options.count,
            SHARES_MAX);
    }
    if (options.changed == NULL) {
        return reason_bad_arguments("options.changed must not be NULL");
    }
    made = MEM_NEW(struct corral_partition);
    made->members_path = recipe_join_path(path, "members");
    made->shares_path = recipe_join_path(path, "shares");
    made->count = (size_t)options.count;
    /* A fixed hash seed is safe, because the application chooses the keys. */
    map_init(&made->names, 0);
    code = init_partitions(made, options.names);
    if (code != CORRAL_OK) {
        partition_free(&made->recipe);
        return code;
    }
    made->contents =
        recipe_copy_contents(options.data, options.data_len, options.acl);
    made->making =
        (struct retry_writer){.client = client, .recipe = &made->recipe};
    made->changed = options.changed;
    made->ended = options.ended;
    made->arg = options.arg;
    recipe_init(&made->recipe, client, &partition_type);
    recipe_post_call(&made->recipe, join_member_list, made);
    *partition = made;
    return CORRAL_OK;
}

void corral_partition_leave(struct corral_partition *partition)
{
    recipe_destroy(partition);
}

/* A corral_partition_give() call that is forwarded to the client's thread. */
struct release_request {
    struct share *share;
    corral_code_fn *done;
    void *arg;
};

static void handle_release(void *arg)
{
    struct release_request *request = arg;
    struct share *share = request->share;

    if (share->step == SHARE_ASKED) {
        share->given = request->done;
        share->given_arg = request->arg;
        share_remove(share, true);
    } else if (request->done != NULL) {
        /* The partition was lost after the call was queued. */
        request->done(request->arg, CORRAL_LOST);
    }
    mem_free(request);
}

int corral_partition_give(struct corral_partition *partition, int number,
                          corral_code_fn *done, void *arg)
{
    struct release_request *request;
    struct share *share;
    int code = recipe_check_handle(partition);

    if (code != CORRAL_OK) {
        return code;
    }
    if (number < 0 || (size_t)number >= partition->count) {
        return reason_bad_arguments(
            "invalid partition number %d: expected 0 to %zu", number,
            partition->count - 1);
    }
    share = &partition->shares[number];
    recipe_lock(&partition->recipe);
    if (partition->recipe.ended) {
        code = CORRAL_CLOSING;
    } else if (!share->asked) {
        code = recipe_set_invalid_state_error(
            "cannot release the partition: this member has lost it, or has not "
            "received CORRAL_SHARE_ASKED for it");
    } else {
        share->asked = false;
        share->token = 0;
        request = MEM_NEW(struct release_request);
        request->share = share;
        request->done = done;
        request->arg = arg;
        recipe_post_call_locked(&partition->recipe, handle_release, request);
    }
    recipe_unlock(&partition->recipe);
    return code;
}

/* Returns the partition's fencing token, or 0 if the partition is not held.
 * Marks all partitions as lost if the session has timed out, because after the
 * process has been suspended, this function may run before the client's thread
 * notices the timeout. */
int64_t corral_partition_token(const struct corral_partition *partition,
                               int number)
{
    /* Cast away const. Only fields that the mutex protects are modified. */
    struct corral_partition *self =
        (struct corral_partition *)(uintptr_t)partition;
    int64_t token;

    if (recipe_check_handle(self) != CORRAL_OK || number < 0 ||
        (size_t)number >= self->count) {
        return 0;
    }
    recipe_lock(&self->recipe);
    if (self->shares[number].token != 0 &&
        corral_time_left_ms(self->recipe.client) <= 0) {
        for (size_t i = 0; i < self->count; i++) {
            self->shares[i].token = 0;
            self->shares[i].asked = false;
        }
        recipe_post_call_locked(&self->recipe, handle_session_loss, self);
    }
    token = self->shares[number].token;
    recipe_unlock(&self->recipe);
    return token;
}

bool corral_partition_held(const struct corral_partition *partition, int number)
{
    return corral_partition_token(partition, number) != 0;
}
