/* Implements the state machine that acquires, holds and releases one partition
 * of a job. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/owned.h"
#include "client-lib/recipes/partition.h"

/* Changes a partition's step, updates the member's partition count, and cancels
 * any watch or request that the new step does not need. */
static void move(struct share *share, enum share_step step)
{
    struct corral_partition *partition = share->partition;
    bool had = share->step >= SHARE_MAKING && share->step <= SHARE_HELD;
    bool has = step >= SHARE_MAKING && step <= SHARE_HELD;

    partition->have = partition->have + has - had;
    share->step = step;
    if (step != SHARE_WATCHING && step != SHARE_HELD && step != SHARE_ASKED) {
        recipe_unwatch(&share->watch);
        retry_stop(&share->request);
    }
}

/* Updates the fields that other threads read. */
static void set_shared(struct share *share, int64_t token, bool asked)
{
    recipe_lock(&share->partition->recipe);
    share->token = token;
    share->asked = asked;
    recipe_unlock(&share->partition->recipe);
}

static void call_user(struct share *share, enum corral_share_change change)
{
    struct corral_partition *partition = share->partition;

    if (!partition->recipe.ended) {
        partition->changed(partition->arg, change,
                           (int)(share - partition->shares));
    }
}

/* ---- holding a partition ------------------------------------------------- */

/* Completes the acquisition of a partition and notifies the application. */
static void hold(struct share *share)
{
    struct corral_partition *partition = share->partition;

    /* Release the partition without reporting it if the member is already over
     * its quota or the session may have expired. */
    if (partition->have > partition->quota ||
        corral_time_left_ms(partition->recipe.client) <= 0) {
        share_remove(share, true);
        return;
    }
    move(share, SHARE_HELD);
    share->turn = partition->turns++;
    set_shared(share, share->czxid, false);
    call_user(share, CORRAL_SHARE_TAKEN);
}

static void on_node(void *arg, const struct corral_result *result)
{
    struct share *share = arg;
    struct recipe *recipe = recipe_ref(&share->partition->recipe);
    bool held = share->step != SHARE_WATCHING;

    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        partition_fail(share->partition, result->code);
    } else if (result->code == CORRAL_NO_NODE ||
               result->stat->czxid != share->czxid) {
        set_shared(share, 0, false);
        move(share, SHARE_NONE);
        if (held) {
            (void)recipe_lost(CORRAL_NO_NODE);
            call_user(share, CORRAL_SHARE_LOST);
        }
        partition_balance(share->partition);
    } else if (!held) {
        hold(share);
    }
    recipe_unref(recipe);
}

void share_ask(struct share *share)
{
    move(share, SHARE_ASKED);
    recipe_lock(&share->partition->recipe);
    /* A token of 0 means that the partition's loss is about to be reported. */
    share->asked = share->token != 0;
    recipe_unlock(&share->partition->recipe);
    call_user(share, CORRAL_SHARE_ASKED);
}

/* ---- acquiring a partition ----------------------------------------------- */

static int send_request(void *arg, corral_done_fn *done, void *done_arg)
{
    struct share *share = arg;
    const struct corral_partition *partition = share->partition;
    struct corral *client = partition->recipe.client;
    struct corral_result made = *partition->contents;

    switch (share->step) {
        case SHARE_MAKING:
            share->tries++;
            made.data = share->id;
            made.data_len = RECIPE_ID_SIZE - 1;
            return recipe_create(client, share->path, CORRAL_EPHEMERAL, &made,
                                 done, done_arg);
        case SHARE_CHECKING:
            return corral_get(client, share->path, NULL, done, done_arg);
        default:
            return corral_set(client, share->path, made.data, made.data_len, 0,
                              done, done_arg);
    }
}

static void on_answer(void *arg, const struct corral_result *result)
{
    struct share *share = arg;
    int code = result->code;
    bool making = share->step == SHARE_MAKING;
    bool ours =
        code == CORRAL_OK &&
        (making || (result->data_len == RECIPE_ID_SIZE - 1 &&
                    memcmp(result->data, share->id, RECIPE_ID_SIZE - 1) == 0));

    if (!making && share->step != SHARE_CHECKING) {
        /* Ignore the result of writing the holder's data. If the ACL forbids
         * the write, the znode simply keeps the attempt's ID. */
    } else if (ours) {
        share->czxid = result->stat->czxid;
        move(share, SHARE_WATCHING);
        retry_start(&share->request, &share->partition->recipe, send_request,
                    on_answer, share);
        recipe_watch(&share->watch, share->partition->recipe.client,
                     RECIPE_EXISTS, share->path, on_node, share);
    } else if (making && code == CORRAL_NODE_EXISTS && share->tries > 1) {
        /* Read the znode's data to find out whether an earlier attempt created
         * it. The ephemeral owner is not sufficient, because one session may
         * have joined the job twice. */
        move(share, SHARE_CHECKING);
        retry_start(&share->request, &share->partition->recipe, send_request,
                    on_answer, share);
    } else if (making && code == CORRAL_NO_NODE) {
        move(share, SHARE_NONE);
        partition_read_taken(share->partition);
    } else if (code == CORRAL_OK || code == CORRAL_NO_NODE ||
               code == CORRAL_NODE_EXISTS) {
        move(share, SHARE_NONE); /* another member acquired it first */
        partition_balance(share->partition);
    } else {
        partition_fail(share->partition, code);
    }
}

void share_take(struct share *share)
{
    share->czxid = 0;
    share->tries = 0;
    recipe_id(share->id);
    move(share, SHARE_MAKING);
    retry_start(&share->request, &share->partition->recipe, send_request,
                on_answer, share);
}

/* ---- releasing a partition ----------------------------------------------- */

static void remove_node(struct share *share, bool sure, corral_code_fn *done)
{
    struct owned_node node = {
        .path = share->path, .id = share->id, .czxid = share->czxid};

    owned_remove(share->partition->recipe.client, &node, sure, done, share);
}

static void on_removed(void *arg, int code)
{
    struct share *share = arg;
    struct corral_partition *partition = share->partition;
    corral_code_fn *given = share->given;

    share->given = NULL;
    if (share->step == SHARE_REMOVING) {
        move(share, SHARE_NONE);
    }
    if (given != NULL) {
        given(share->given_arg, code);
    }
    partition_balance(partition);
    recipe_unref(&partition->recipe);
}

void share_remove(struct share *share, bool sure)
{
    move(share, SHARE_REMOVING);
    recipe_ref(&share->partition->recipe);
    remove_node(share, sure, on_removed);
}

void share_lose(struct share *share, int cause)
{
    if (share->step == SHARE_HELD || share->step == SHARE_ASKED) {
        set_shared(share, 0, false);
        share_remove(share, false);
        (void)recipe_lost(cause);
        call_user(share, CORRAL_SHARE_LOST);
    }
}

void share_drop(struct share *share)
{
    if (share->step >= SHARE_MAKING && share->step <= SHARE_WATCHING) {
        share_remove(share, false);
    }
}

void share_end(struct share *share)
{
    enum share_step step = share->step;
    corral_code_fn *given = share->given;

    share->given = NULL;
    set_shared(share, 0, false);
    move(share, SHARE_NONE);
    if (step != SHARE_NONE && step != SHARE_REMOVING) {
        remove_node(share, step == SHARE_HELD || step == SHARE_ASKED, NULL);
    }
    if (given != NULL) {
        given(share->given_arg, CORRAL_CLOSING);
    }
}
