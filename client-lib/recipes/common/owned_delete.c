/* Deletes an ephemeral znode of this session without accidentally deleting
 * another session's znode of the same name. */
#include "client-lib/recipes/common/owned_delete.h"

#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/common/context.h"
#include "client-lib/recipes/common/retry.h"

enum owned_step { OWNED_VERIFY, OWNED_DELETE };

struct owned {
    struct corral *client;
    char *path, *id;
    int64_t czxid; /* the znode's czxid, or 0 if unknown */
    enum owned_step step;
    struct retry_writer writer;
    uint64_t expirations; /* client_expirations() when the deletion began */
    bool checks_czxid;    /* the deletion has not been preceded by a read */
    bool harmless;
    int refusals;
    struct list link; /* the entry in recipe_context.removals */
    bool canceled;    /* the deletion was canceled by owned_cancel_removal() */
    corral_code_fn *done;
    void *arg;
};

static int send_delete(const struct owned *owned, corral_done_fn *done,
                       void *arg)
{
    struct corral_stat stat = {
        .czxid = owned->czxid, .version = -1, .aversion = -1};
    struct corral_op ops[] = {
        {.type = CORRAL_OP_CHECK_STAT,
         .path = owned->path,
         .data = &stat,
         .len = sizeof(stat)},
        {.type = CORRAL_OP_DELETE, .path = owned->path, .version = -1}};

    return owned->checks_czxid
               ? corral_multi(owned->client, ops, 2, done, arg)
               : corral_delete(owned->client, owned->path, -1, done, arg);
}

/* Sends the request that belongs to the current step. */
static int send_request(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct owned *owned = arg;

    if (owned->expirations != client_expirations(owned->client)) {
        return CORRAL_SESSION_EXPIRED;
    }
    if (owned->step == OWNED_DELETE) {
        return send_delete(owned, done, done_arg);
    }
    return recipe_send_synced_read(
        owned->client, owned->id == NULL ? RECIPE_EXISTS : RECIPE_GET,
        owned->path, done, done_arg);
}

static bool is_own_node(const struct owned *owned,
                        const struct corral_result *result)
{
    if (result->stat->ephemeral_owner != corral_session(owned->client).id) {
        return false;
    }
    if (owned->czxid != 0) {
        return owned->czxid == result->stat->czxid;
    }
    return owned->id == NULL ||
           (result->data_len == strlen(owned->id) &&
            memcmp(result->data, owned->id, result->data_len) == 0);
}

static void finish_removal(struct owned *owned, int code)
{
    corral_code_fn *done = owned->done;
    void *arg = owned->arg;
    bool gone = code == CORRAL_NO_NODE || code == CORRAL_SESSION_EXPIRED;

    list_remove(&owned->link);
    mem_free(owned->path);
    mem_free(owned->id);
    mem_free(owned);
    if (done != NULL) {
        done(arg, gone ? CORRAL_OK : code);
    }
}

static void on_reply(void *arg, const struct corral_result *result);

static void on_deleted(void *arg, enum write_outcome outcome,
                       const struct corral_result *result);

static void start_step(void *arg)
{
    struct owned *owned = arg;

    if (owned->step == OWNED_DELETE) {
        retry_write(&owned->writer, WRITE_VERIFIED, send_request, on_deleted,
                    owned);
    } else {
        retry_start_detached(owned->client, send_request, on_reply, owned);
    }
}

/* Verifies the owner again after an interruption or a failed check, because the
 * znode may have been deleted and then re-created by another session. */
static void on_deleted(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct owned *owned = arg;

    if (outcome == WRITE_INTERRUPTED ||
        (owned->checks_czxid && result->code != CORRAL_OK)) {
        owned->checks_czxid = false;
        owned->step = OWNED_VERIFY;
        start_step(owned);
    } else {
        on_reply(owned, result);
    }
}

/* Reports NO_AUTH to the caller, and schedules another attempt in the
 * background. */
static void retry_denied_removal(struct owned *owned)
{
    corral_code_fn *done = owned->done;

    owned->done = NULL;
    owned->step = OWNED_VERIFY;
    corral_post(owned->client, recipe_denied_backoff_ms(++owned->refusals),
                start_step, owned);
    if (done != NULL) {
        done(owned->arg, CORRAL_NO_AUTH);
    }
}

static void on_reply(void *arg, const struct corral_result *result)
{
    struct owned *owned = arg;

    if (owned->canceled) {
        finish_removal(owned, CORRAL_OK);
        return;
    }
    if (result->code == CORRAL_NO_AUTH && !owned->harmless) {
        retry_denied_removal(owned);
        return;
    }
    if (result->code != CORRAL_OK || owned->step == OWNED_DELETE) {
        finish_removal(owned, result->code);
        return;
    }
    if (is_own_node(owned, result)) {
        owned->czxid = result->stat->czxid;
        owned->step = OWNED_DELETE;
    } else {
        finish_removal(owned, CORRAL_OK);
        return;
    }
    start_step(owned);
}

void owned_node_remove(struct corral *client, const struct owned_node *node,
                       bool sure, corral_code_fn *done, void *arg)
{
    struct owned *owned = MEM_NEW(struct owned);

    owned->client = owned->writer.client = client;
    owned->expirations = client_expirations(client);
    owned->path = mem_copy_text(node->path);
    owned->id = node->id == NULL ? NULL : mem_copy_text(node->id);
    owned->czxid = node->czxid;
    owned->step = sure && !node->lost ? OWNED_DELETE : OWNED_VERIFY;
    owned->checks_czxid = node->unwatched && owned->step == OWNED_DELETE;
    owned->done = done;
    owned->arg = arg;
    owned->harmless = node->harmless;
    list_push_back(&recipe_context(client)->removals, &owned->link);
    if (node->lost) {
        corral_post(client, recipe_loss_delay_ms(client), start_step, owned);
    } else {
        start_step(owned);
    }
}

void owned_cancel_removal(struct corral *client, const char *path)
{
    LIST_EACH (&recipe_context(client)->removals, at, after) {
        struct owned *owned = LIST_ENTRY(at, struct owned, link);

        if (strcmp(owned->path, path) == 0) {
            owned->canceled = true;
        }
    }
}
