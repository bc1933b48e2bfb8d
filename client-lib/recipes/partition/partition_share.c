/* Implements the state machine that acquires, holds and releases one partition
 * of a job. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/partition/partition.h"

/* Changes a partition's step, updates the member's partition count, and cancels
 * any watch or request that the new step does not need. */
static void set_share_step(struct share *share, enum share_step step)
{
    struct corral_partition *partition = share->partition;
    bool had = share->step >= SHARE_CREATING && share->step <= SHARE_HELD;
    bool has = step >= SHARE_CREATING && step <= SHARE_HELD;

    partition->have = partition->have + has - had;
    share->step = step;
    if (step != SHARE_WATCHING && step != SHARE_HELD && step != SHARE_ASKED) {
        recipe_unwatch(&share->watch);
        retry_stop(&share->request);
        retry_stop(&share->writer.pending);
    }
}

/* Updates the fields that other threads read. */
static void publish_share_state(struct share *share, int64_t token, bool asked)
{
    recipe_lock(&share->partition->recipe);
    share->token = token;
    share->asked = asked;
    recipe_unlock(&share->partition->recipe);
}

static void notify_change(struct share *share, enum corral_share_change change)
{
    struct corral_partition *partition = share->partition;

    if (!partition->recipe.ended) {
        partition->changed(partition->arg, change,
                           (int)(share - partition->shares));
    }
}

/* ---- holding a partition ------------------------------------------------- */

/* Completes the acquisition of a partition and notifies the application. */
static void complete_acquire(struct share *share)
{
    struct corral_partition *partition = share->partition;

    /* Release the partition without reporting it if the member is already over
     * its quota or the session may have expired. */
    if (partition->have > partition->quota ||
        corral_time_left_ms(partition->recipe.client) <= 0) {
        share_remove(share, true);
        return;
    }
    set_share_step(share, SHARE_HELD);
    share->acquire_order = partition->acquire_count++;
    publish_share_state(share, share->czxid, false);
    notify_change(share, CORRAL_SHARE_TAKEN);
}

static void on_share_node_stat(void *arg, const struct corral_result *result)
{
    struct share *share = arg;
    struct recipe *recipe = recipe_ref(&share->partition->recipe);
    bool held = share->step != SHARE_WATCHING;

    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        partition_fail(share->partition, result->code);
    } else if (result->code == CORRAL_NO_NODE ||
               result->stat->czxid != share->czxid) {
        publish_share_state(share, 0, false);
        set_share_step(share, SHARE_NONE);
        if (held) {
            (void)recipe_set_lost_error(CORRAL_NO_NODE);
            notify_change(share, CORRAL_SHARE_LOST);
        }
        partition_rebalance(share->partition);
    } else if (!held) {
        complete_acquire(share);
    }
    recipe_unref(recipe);
}

void share_request_release(struct share *share)
{
    set_share_step(share, SHARE_ASKED);
    recipe_lock(&share->partition->recipe);
    /* Record the release request only if the partition is still held. A token
     * of 0 means that the partition has been lost, which is about to be
     * reported. */
    share->asked = share->token != 0;
    recipe_unlock(&share->partition->recipe);
    notify_change(share, CORRAL_SHARE_ASKED);
}

/* ---- storing the holder's data ------------------------------------------- */

static void store_data(struct share *share);

static int send_data(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct share *share = arg;
    const struct corral_result *contents = share->partition->contents;

    return corral_set(share->partition->recipe.client, share->path,
                      contents->data, contents->data_len, 0, done, done_arg);
}

static int send_owner_check(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct share *share = arg;

    return recipe_send_synced_read(share->partition->recipe.client,
                                   RECIPE_EXISTS, share->path, done, done_arg);
}

static void on_owner_checked(void *arg, const struct corral_result *result)
{
    struct share *share = arg;

    if (result->code == CORRAL_OK && result->stat->czxid == share->czxid &&
        result->stat->version == 0) {
        store_data(share);
    }
}

/* Verifies the znode after an interruption, because another member may have
 * replaced it. After an error such as NO_AUTH, the znode keeps the ID. */
static void on_data_stored(void *arg, enum write_outcome outcome,
                           const struct corral_result *result)
{
    struct share *share = arg;

    (void)result;
    if (outcome == WRITE_INTERRUPTED) {
        retry_start(&share->request, &share->partition->recipe,
                    send_owner_check, on_owner_checked, share);
    }
}

static void store_data(struct share *share)
{
    share->writer.waits_for_space = false;
    retry_write(&share->writer, WRITE_VERIFIED, send_data, on_data_stored,
                share);
}

/* ---- acquiring a partition ----------------------------------------------- */

static int send_create(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct share *share = arg;
    struct corral_result contents = *share->partition->contents;

    contents.data = share->id;
    contents.data_len = RECIPE_ID_SIZE - 1;
    return recipe_send_create(share->partition->recipe.client, share->path,
                              CORRAL_EPHEMERAL, &contents, done, done_arg);
}

static int send_id_check(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct share *share = arg;

    return recipe_send_synced_read(share->partition->recipe.client, RECIPE_GET,
                                   share->path, done, done_arg);
}

static void watch_created_node(struct share *share, int64_t czxid)
{
    share->czxid = czxid;
    set_share_step(share, SHARE_WATCHING);
    store_data(share);
    recipe_watch(&share->watch, share->partition->recipe.client, RECIPE_EXISTS,
                 share->path, on_share_node_stat, share);
}

/* Gives up an attempt because another member acquired the partition first. */
static void concede(struct share *share)
{
    set_share_step(share, SHARE_NONE);
    partition_rebalance(share->partition);
}

static void on_id_checked(void *arg, const struct corral_result *result)
{
    struct share *share = arg;

    if (result->code == CORRAL_OK && result->data_len == RECIPE_ID_SIZE - 1 &&
        memcmp(result->data, share->id, RECIPE_ID_SIZE - 1) == 0) {
        watch_created_node(share, result->stat->czxid);
    } else if (result->code == CORRAL_OK || result->code == CORRAL_NO_NODE) {
        concede(share);
    } else {
        partition_fail(share->partition, result->code);
    }
}

static void on_created(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct share *share = arg;
    int code = result->code;

    if (code == CORRAL_OK && !share->reconnected) {
        watch_created_node(share, result->stat->czxid);
    } else if (code == CORRAL_OK ||
               (code == CORRAL_NODE_EXISTS && outcome == WRITE_UNCERTAIN)) {
        /* Read the znode's data to find out whether an earlier attempt created
         * it, or whether it was replaced before the reply was replayed. The
         * ephemeral owner is not sufficient, because one session may have
         * joined the job twice. */
        set_share_step(share, SHARE_CHECKING);
        retry_start(&share->request, &share->partition->recipe, send_id_check,
                    on_id_checked, share);
    } else if (code == CORRAL_NODE_EXISTS) {
        concede(share);
    } else if (code == CORRAL_NO_NODE) {
        set_share_step(share, SHARE_NONE);
        partition_watch_held_shares(share->partition);
    } else {
        partition_fail(share->partition, code);
    }
}

void share_acquire(struct share *share)
{
    struct recipe *recipe = &share->partition->recipe;

    share->czxid = 0;
    share->reconnected = false;
    recipe_generate_id(share->id);
    set_share_step(share, SHARE_CREATING);
    share->writer =
        (struct retry_writer){.client = recipe->client,
                              .recipe = recipe,
                              .waits_for_space = share->partition->renewed};
    retry_write(&share->writer, WRITE_REPEATABLE, send_create, on_created,
                share);
}

/* ---- releasing a partition ----------------------------------------------- */

static void remove_node(struct share *share, bool sure, bool lost,
                        corral_code_fn *done)
{
    struct owned_node node = {.path = share->path,
                              .id = share->id,
                              .czxid = share->czxid,
                              .lost = lost};

    owned_node_remove(share->partition->recipe.client, &node, sure, done,
                      share);
}

void share_complete_give(struct share *share, int code)
{
    corral_code_fn *given = share->given;

    share->given = NULL;
    if (given != NULL) {
        given(share->given_arg, code);
    }
}

static void on_removed(void *arg, int code)
{
    struct share *share = arg;
    struct corral_partition *partition = share->partition;

    if (share->step == SHARE_REMOVING) {
        set_share_step(share, SHARE_NONE);
    }
    share_complete_give(share, code);
    partition_rebalance(partition);
    recipe_unref(&partition->recipe);
}

static void start_removal(struct share *share, bool sure, bool lost)
{
    set_share_step(share, SHARE_REMOVING);
    recipe_ref(&share->partition->recipe);
    remove_node(share, sure, lost, on_removed);
}

void share_remove(struct share *share, bool sure)
{
    start_removal(share, sure, false);
}

void share_mark_lost(struct share *share, int cause)
{
    if (share->step == SHARE_HELD || share->step == SHARE_ASKED) {
        publish_share_state(share, 0, false);
        start_removal(share, false, cause == CORRAL_LOST);
        (void)recipe_set_lost_error(cause);
        notify_change(share, CORRAL_SHARE_LOST);
    }
}

static bool is_acquiring(const struct share *share)
{
    return share->step >= SHARE_CREATING && share->step <= SHARE_WATCHING;
}

void share_cancel_acquire(struct share *share)
{
    if (is_acquiring(share)) {
        share_remove(share, false);
    }
}

void share_forget_acquire(struct share *share)
{
    if (is_acquiring(share)) {
        set_share_step(share, SHARE_NONE);
    }
}

void share_shutdown(struct share *share)
{
    enum share_step step = share->step;

    publish_share_state(share, 0, false);
    set_share_step(share, SHARE_NONE);
    if (step != SHARE_NONE && step != SHARE_REMOVING) {
        remove_node(share, step == SHARE_HELD || step == SHARE_ASKED, false,
                    NULL);
    }
    share_complete_give(share, CORRAL_CLOSING);
}
