/* Implements a counter that is updated by compare-and-set, applying each
 * addition exactly once.
 *
 * The multi that writes the new value also creates a marker, which is an
 * ephemeral child with a unique name. If the reply is lost, the multi is sent
 * again, and fails with NODE_EXISTS if it was already applied. The marker is
 * then deleted.
 *
 * If an ACL or a quota forbids creating the marker, a plain set is used
 * instead, and is repeated with the same version if its reply is lost. If the
 * repeated set fails with BAD_VERSION, the counter is read again. If the next
 * version holds a different value, another client wrote it, so this addition
 * was not applied. If it holds the same value, or the version is higher still,
 * the outcome is unknown, and the call fails with CONNECTION_LOSS.
 *
 * The additions of one client to one path would invalidate each other's reads.
 * Only one of them, the *writer*, therefore proceeds beyond its first read. The
 * others wait for their turn, and then read the counter again.
 *
 * A counter may use the path of a lock. If the path is a container, the
 * marker's name makes Corral servers keep the path (znode/prep_retain.c). */
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/parse.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/common/context.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/wait.h"

/* The length of the longest decimal value, "-9223372036854775808". */
#define TEXT_MAX 20

struct encoded_value {
    char at[TEXT_MAX + 1];
    size_t len;
};

enum counter_step {
    STEP_READ,            /* read the value and its version */
    STEP_PATH,            /* create the counter's znode */
    STEP_SET_WITH_MARKER, /* write the sum and create the marker in one multi */
    STEP_PLAIN_SET,       /* write the sum without a marker */
    STEP_VERIFY /* read the value to see if the plain set was applied */
};

struct counter {
    struct path_call call;
    enum corral_layout layout;
    int64_t add;
    corral_number_fn *done;
    void *arg;
    enum counter_step step;
    struct retry_writer writer;
    int64_t number; /* the value that was read */
    size_t width;   /* bytes in Curator's format: 8, or 4 for SharedCount */
    int32_t version;
    struct encoded_value bytes; /* the raw data that was read */
    int64_t sum; /* the new value, which is encoded in sum_bytes */
    struct encoded_value sum_bytes;
    char *marker; /* the path of the marker znode */
    bool is_writer;
    struct list turn; /* a ring of the writer and the waiting additions */
};

static int parse_text(struct counter *counter)
{
    struct slice text = slice_make(counter->bytes.at, counter->bytes.len);

    return parse_int(text, 0, INT64_MIN, INT64_MAX, &counter->number)
               ? CORRAL_OK
               : CORRAL_DATA_INCONSISTENCY;
}

static int parse_binary(struct counter *counter)
{
    uint64_t number = 0;

    counter->width = counter->bytes.len;
    if (counter->width != 8 && counter->width != 4) {
        return CORRAL_DATA_INCONSISTENCY;
    }
    for (size_t i = 0; i < counter->width; i++) {
        number = number << 8 | (uint8_t)counter->bytes.at[i];
    }
    counter->number =
        counter->width == 4 ? (int32_t)(uint32_t)number : (int64_t)number;
    return CORRAL_OK;
}

/* Returns true for the data that libcorral 0.5.0 stores in a lock's path. */
static bool is_old_lock_path(const void *data, size_t len)
{
    return slice_starts_with(slice_make(data, len),
                             SLICE_LITERAL("libcorral lock "));
}

static int parse_value(struct counter *counter, const char *data, size_t len)
{
    /* A counter may use the path of a lock, which has no other data yet. */
    if (is_old_lock_path(data, len)) {
        len = 0;
    }
    if (len > TEXT_MAX) {
        return CORRAL_DATA_INCONSISTENCY;
    }
    counter->bytes.len = len;
    if (len > 0) {
        memcpy(counter->bytes.at, data, len);
    }
    counter->bytes.at[len] = 0;
    counter->width = 8;
    counter->number = 0;
    if (len == 0) { /* a newly created counter has no data and is 0 */
        return CORRAL_OK;
    }
    return counter->layout == CORRAL_LAYOUT_CURATOR ? parse_binary(counter)
                                                    : parse_text(counter);
}

static int encode_sum(struct counter *counter)
{
    struct encoded_value *bytes = &counter->sum_bytes;
    int64_t number = counter->sum;

    if (counter->layout != CORRAL_LAYOUT_CURATOR) {
        bytes->len =
            (size_t)snprintf(bytes->at, sizeof(bytes->at), "%" PRId64, number);
        return CORRAL_OK;
    }
    if (counter->width == 4 && (number > INT32_MAX || number < INT32_MIN)) {
        return reason_bad_arguments(
            "the result would overflow the 32-bit counter");
    }
    bytes->len = counter->width;
    for (size_t i = 0; i < bytes->len; i++) {
        bytes->at[i] =
            (char)(uint8_t)((uint64_t)number >> (8 * (bytes->len - 1 - i)));
    }
    return CORRAL_OK;
}

static int send_step(void *arg, corral_done_fn *done, void *done_arg)
{
    struct counter *counter = arg;
    struct corral *client = counter->call.client;
    const char *path = counter->call.path;
    struct encoded_value *sum = &counter->sum_bytes;
    /* Put the creation of the marker znode first, so that resending a multi
     * that was already applied fails with NODE_EXISTS rather than
     * BAD_VERSION. */
    struct corral_op ops[] = {{.type = CORRAL_OP_CREATE,
                               .path = counter->marker,
                               .data = "",
                               .create.kind = CORRAL_EPHEMERAL},
                              {.type = CORRAL_OP_SET,
                               .path = path,
                               .data = sum->at,
                               .len = sum->len,
                               .version = counter->version}};

    switch (counter->step) {
        case STEP_READ:
        case STEP_VERIFY:
            return corral_get(client, path, NULL, done, done_arg);
        case STEP_PATH:
            return corral_make_path(client, path, done, done_arg);
        case STEP_SET_WITH_MARKER:
            return corral_multi(client, ops, 2, done, done_arg);
        case STEP_PLAIN_SET:
            return corral_set(client, path, sum->at, sum->len, counter->version,
                              done, done_arg);
    }
    return CORRAL_BAD_ARGUMENTS;
}

static int compare_paths(const void *a, const void *b)
{
    const struct counter *left = a, *right = b;

    return strcmp(left->call.path, right->call.path);
}

/* Makes the addition the writer of its path and returns true, or makes it wait
 * for the current writer. */
static bool take_turn(struct counter *counter)
{
    struct counter **writer;

    if (!counter->is_writer) {
        writer =
            tsearch(counter, &recipe_context(counter->call.client)->counters,
                    compare_paths);
        CHECK(writer != NULL);
        counter->is_writer = *writer == counter;
        list_init(&counter->turn);
        if (!counter->is_writer) {
            list_push_back(&(*writer)->turn, &counter->turn);
        }
    }
    return counter->is_writer;
}

/* Makes the next waiting addition the writer and returns it, or returns NULL if
 * there is none. */
static struct counter *pass_turn(struct counter *counter)
{
    void **writers = &recipe_context(counter->call.client)->counters;
    struct counter *next;

    if (list_empty(&counter->turn)) {
        (void)tdelete(counter, writers, compare_paths);
        return NULL;
    }
    next = LIST_ENTRY(counter->turn.next, struct counter, turn);
    list_remove(&counter->turn);
    *(struct counter **)tfind(counter, writers, compare_paths) = next;
    next->is_writer = true;
    return next;
}

static void start_step(struct counter *counter, enum counter_step step);

/* If the session is lost or has ended, also fails the waiting additions, which
 * would otherwise pause one after another before they fail. */
static void complete_counter_add(struct counter *counter, int code)
{
    struct corral *client = counter->call.client;
    struct reason reason = reason_save();
    bool fails_all = recipe_session_ended(code) ||
                     (recipe_may_retry(code) && recipe_session_is_lost(client));
    struct counter *next;

    do {
        next = counter->is_writer ? pass_turn(counter) : NULL;
        reason_restore(&reason);
        if (counter->done != NULL) {
            counter->done(counter->arg, code,
                          code == CORRAL_OK ? counter->sum : 0);
        }
        mem_free(counter->marker);
        mem_free(counter);
        counter = next;
    } while (next != NULL && fails_all);
    if (next != NULL) {
        start_step(next, STEP_READ);
    }
}

static void on_read(void *arg, const struct corral_result *result);
static void on_written(void *arg, enum write_outcome outcome,
                       const struct corral_result *result);

static void start_step(struct counter *counter, enum counter_step step)
{
    counter->step = step;
    if (step == STEP_READ || step == STEP_VERIFY) {
        retry_until_session_lost(counter->call.client, send_step, on_read,
                                 counter);
    } else {
        retry_write(&counter->writer, WRITE_REPEATABLE, send_step, on_written,
                    counter);
    }
}

static void start_step_with_marker(struct counter *counter,
                                   enum counter_step step)
{
    char name[sizeof("add-") + RECIPE_ID_SIZE] = "add-";

    recipe_generate_id(name + strlen(name));
    mem_free(counter->marker);
    counter->marker = recipe_join_path(counter->call.path, name);
    start_step(counter, step);
}

static void write_new_counter_value(struct counter *counter)
{
    int code = CORRAL_OK;

    if (__builtin_add_overflow(counter->number, counter->add, &counter->sum)) {
        code = reason_bad_arguments(
            "the result would overflow the 64-bit counter");
    } else if (counter->add != 0) {
        code = encode_sum(counter);
    }
    if (code != CORRAL_OK || counter->add == 0) {
        complete_counter_add(counter, code);
        return;
    }
    start_step_with_marker(counter, STEP_SET_WITH_MARKER);
}

/* Returns true if a setData request whose reply was lost was certainly not
 * applied. That is the case if the counter is now at version before + 1 but
 * holds a different value, which another client must have written. */
static bool write_was_not_applied(const struct counter *counter, int32_t before)
{
    const struct encoded_value *ours = &counter->sum_bytes;

    return counter->version == (int32_t)((uint32_t)before + 1) &&
           (counter->bytes.len != ours->len ||
            memcmp(counter->bytes.at, ours->at, ours->len) != 0);
}

static void on_read(void *arg, const struct corral_result *result)
{
    struct counter *counter = arg;
    int32_t before = counter->version;
    int code = result->code;
    bool found = code == CORRAL_OK;

    if ((found || code == CORRAL_NO_NODE) && counter->add != 0 &&
        !take_turn(counter)) {
        return;
    }
    if (found) {
        counter->version = result->stat->version;
        code = parse_value(counter, result->data, result->data_len);
    }
    if (code == CORRAL_DATA_INCONSISTENCY) {
        reason_set("the znode's data is not a number in the format of the "
                   "counter's layout (kazoo or Curator)");
    }
    if (counter->step == STEP_VERIFY &&
        (found ? !write_was_not_applied(counter, before)
               : code == CORRAL_NO_NODE)) {
        complete_counter_add(counter, CORRAL_CONNECTION_LOSS);
    } else if (code == CORRAL_OK) {
        write_new_counter_value(counter);
    } else if (code == CORRAL_NO_NODE && counter->add != 0) {
        start_step(counter, STEP_PATH);
    } else { /* a missing counter reads as 0 */
        complete_counter_add(counter,
                             code == CORRAL_NO_NODE ? CORRAL_OK : code);
    }
}

/* Starts the next step after a write, or completes the call. */
static void on_written(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct counter *counter = arg;
    int code = result->code;
    struct corral *client = counter->call.client;
    struct owned_node marker = {.path = counter->marker, .harmless = true};
    bool done = code == CORRAL_OK || code == CORRAL_NODE_EXISTS;
    /* These errors mean that the znode was changed or deleted, either by
     * another client or by this client's own set whose reply was lost. */
    bool changed = code == CORRAL_BAD_VERSION || code == CORRAL_NO_NODE;

    switch (counter->step) {
        case STEP_PATH:
            changed = code == CORRAL_OK;
            break;
        case STEP_SET_WITH_MARKER:
            /* Delete the marker in the background if it may exist. */
            if (done || recipe_may_retry(code)) {
                owned_node_remove(client, &marker, true, NULL, NULL);
            }
            if (code == CORRAL_NO_AUTH || code == CORRAL_QUOTA_EXCEEDED ||
                code == CORRAL_NO_CHILDREN_FOR_EPHEMERALS) {
                start_step(counter, STEP_PLAIN_SET);
                return;
            }
            code = done ? CORRAL_OK : code;
            break;
        default: /* STEP_PLAIN_SET */
            if (changed && outcome == WRITE_UNCERTAIN) {
                start_step(counter, STEP_VERIFY);
                return;
            }
            break;
    }
    if (changed) {
        start_step(counter, STEP_READ);
    } else {
        complete_counter_add(counter, code);
    }
}

int corral_counter_add(struct corral *client, const char *path,
                       enum corral_layout layout, int64_t add,
                       corral_number_fn *done, void *arg)
{
    struct counter counter = {.call = {.client = client, .path = path},
                              .writer = {.client = client,
                                         .until_lost = true,
                                         .for_application = true},
                              .layout = layout,
                              .add = add,
                              .done = done,
                              .arg = arg};
    int code = add == 0 ? CORRAL_OK : recipe_check_write(client, path);

    return code != CORRAL_OK ? code
                             : path_call_start(&counter.call, sizeof(counter),
                                               send_step, on_read);
}

static void on_added(void *waiter, int code, int64_t value)
{
    waiter_complete_with_value(
        waiter, code, recipe_copy_bytes(&value, sizeof(value)), mem_free);
}

int corral_counter_add_wait(struct corral *client, const char *path,
                            enum corral_layout layout, int64_t add,
                            int64_t *value)
{
    struct waiter *waiting;
    void *sum;
    int code = waiter_begin(&waiting, client, false);

    if (code == CORRAL_OK) {
        code = corral_counter_add(client, path, layout, add, on_added, waiting);
    }
    code = waiter_wait_and_release(waiting, code, &sum);
    if (code == CORRAL_OK && value != NULL) {
        memcpy(value, sum, sizeof(*value));
    }
    mem_free(sum);
    return code;
}
