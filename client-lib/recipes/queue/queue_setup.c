/* Creates a queue's parent znodes, and reads the ACL that its items get. */
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/make_path.h"
#include "client-lib/ordered_calls.h"
#include "client-lib/recipes/queue/queue.h"
#include "client-lib/recipes/queue/queue_order.h"

/* The requests of a setup, in the order in which they are sent. */
enum step { STEP_READ, STEP_LIST, STEP_ENTRIES, STEP_TAKEN, STEP_PUTS };

enum purpose { FOR_TAKES, FOR_ITEMS, FOR_RECEIPT };

struct setup {
    struct corral_queue *queue;
    struct retry_writer writer;
    corral_code_fn *done;
    void *arg;
    enum purpose purpose;
    enum step step;
    unsigned existing; /* has bit N set if step N would create nothing */
    int rounds;
};

static bool has_child(const struct corral_result *listing, const char *name)
{
    for (size_t i = 0; i < listing->names_count; i++) {
        if (strcmp(listing->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

int queue_check_layout(const struct corral_result *listing)
{
    if (listing->code == CORRAL_NO_NODE || listing->code == CORRAL_NO_AUTH ||
        has_child(listing, "entries")) {
        return CORRAL_OK;
    }
    for (size_t i = 0; i < listing->names_count; i++) {
        if (queue_is_plain_item(listing->names[i])) {
            return reason_bad_arguments(
                "the path contains another kind of queue, such as kazoo's "
                "Queue (use another path, or kazoo's LockingQueue)");
        }
    }
    return listing->code;
}

static int send_request(const struct setup *setup, corral_done_fn *done,
                        void *arg)
{
    const struct corral_queue *queue = setup->queue;
    struct corral *client = queue->recipe.client;

    switch (setup->step) {
        case STEP_READ:
            return client_has_default_acl(client)
                       ? corral_exists(client, queue->entries, NULL, done, arg)
                       : corral_get_acl(client, queue->entries, done, arg);
        case STEP_LIST:
            return corral_children(client, queue->path, NULL, done, arg);
        /* `entries` and `taken` are persistent, because kazoo clients create
         * them only once and expect them to remain. */
        case STEP_ENTRIES:
            return corral_make_path(client, queue->entries, done, arg);
        case STEP_TAKEN:
            return corral_make_path(client, queue->taken, done, arg);
        default:
            return make_path_within_chroot(client, queue->puts,
                                           CORRAL_CONTAINER, done, arg);
    }
}

static int send_step(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct setup *setup = arg;
    bool was_bypassed = ordered_calls_set_bypass(setup->purpose != FOR_TAKES);
    int code = send_request(setup, done, done_arg);

    (void)ordered_calls_set_bypass(was_bypassed);
    return code;
}

static void finish(struct setup *setup, int code)
{
    setup->done(setup->arg, code);
    recipe_unref(&setup->queue->recipe);
    mem_free(setup);
}

/* Stores the result of STEP_READ, and returns the code of the setup. */
static int store_target(struct corral_queue *queue,
                        const struct corral_result *result)
{
    struct queue_target *target = &queue->target;

    if (result->code != CORRAL_OK && result->code != CORRAL_NO_AUTH) {
        return result->code;
    }
    if (!client_has_default_acl(queue->recipe.client)) {
        if (result->code != CORRAL_OK || queue_acl_is_masked(result)) {
            reason_set(result->code != CORRAL_OK
                           ? "cannot copy the ACL of the queue's `entries` to "
                             "the item (grant READ permission on `entries`, or "
                             "set default_acl)"
                           : "cannot copy the digest ACL of the queue's "
                             "`entries` to the item (grant ADMIN permission on "
                             "`entries`, or set default_acl)");
            return CORRAL_NO_AUTH;
        }
        corral_result_free(target->entries);
        target->entries = result_copy(result);
        target->acl = (struct corral_acl_list){target->entries->acl,
                                               target->entries->acl_count};
        target->check = *result->stat;
        target->check.version = -1;
    }
    target->read_ms = clock_boot_ms();
    return CORRAL_OK;
}

static void run_step(struct setup *setup, enum step step);

static void create_next_parent(struct setup *setup)
{
    /* Only a receipt needs `puts`. Other calls must not fail if creating that
     * znode would exceed a quota. */
    unsigned last = setup->purpose == FOR_RECEIPT ? STEP_PUTS : STEP_TAKEN;
    unsigned next = setup->step + 1;

    while ((setup->existing & 1U << next) != 0) {
        next++;
    }
    if (setup->purpose == FOR_TAKES && setup->queue->recipe.ended) {
        finish(setup, CORRAL_CLOSING);
    } else if (next <= last) {
        run_step(setup, (enum step)next);
    } else if (setup->purpose == FOR_ITEMS) {
        run_step(setup, STEP_READ);
    } else {
        finish(setup, CORRAL_OK);
    }
}

static void on_reply(void *arg, const struct corral_result *result)
{
    struct setup *setup = arg;
    int code = result->code;

    if (setup->step == STEP_READ) {
        if (code == CORRAL_NO_NODE && setup->rounds++ < QUEUE_REPAIRS_MAX) {
            run_step(setup, STEP_LIST);
        } else {
            finish(setup, store_target(setup->queue, result));
        }
        return;
    }
    if (setup->step == STEP_LIST) {
        code = queue_check_layout(result);
        setup->existing =
            (has_child(result, "entries") ? 1U << STEP_ENTRIES : 0) |
            (has_child(result, "taken") ? 1U << STEP_TAKEN : 0);
    }
    if (code == CORRAL_OK) {
        create_next_parent(setup);
    } else {
        finish(setup, code);
    }
}

static void on_created(void *setup, enum write_outcome outcome,
                       const struct corral_result *result)
{
    (void)outcome;
    on_reply(setup, result);
}

static void run_step(struct setup *setup, enum step step)
{
    setup->step = step;
    if (step <= STEP_LIST) {
        retry_until_session_lost(setup->writer.client, send_step, on_reply,
                                 setup);
    } else {
        retry_write(&setup->writer, WRITE_REPEATABLE, send_step, on_created,
                    setup);
    }
}

static void start_setup(struct corral_queue *queue, enum purpose purpose,
                        corral_code_fn *done, void *arg)
{
    struct setup *setup = MEM_NEW(struct setup);

    recipe_ref(&queue->recipe);
    *setup = (struct setup){
        .queue = queue,
        .writer = {.client = queue->recipe.client, .until_lost = true},
        .done = done,
        .arg = arg,
        .purpose = purpose};
    run_step(setup, purpose == FOR_ITEMS ? STEP_READ : STEP_LIST);
}

void queue_prepare(struct corral_queue *queue, corral_code_fn *done, void *arg)
{
    start_setup(queue, FOR_ITEMS, done, arg);
}

void queue_create_receipt_parents(struct corral_queue *queue,
                                  corral_code_fn *done, void *arg)
{
    start_setup(queue, FOR_RECEIPT, done, arg);
}

void queue_create_take_parents(struct corral_queue *queue, corral_code_fn *done,
                               void *arg)
{
    start_setup(queue, FOR_TAKES, done, arg);
}
