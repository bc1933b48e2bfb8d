/* Lists the children of a znode with their data. Uses one listWithData request
 * if possible, and otherwise reads the children individually. */
#include "client-lib/recipes/children_data.h"

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/recipes/common.h"
#include "client-lib/result.h"
#include "client-lib/wait.h"

enum { WINDOW = 1000 };

/* ---- reading children individually --------------------------------------- */

struct children_reader {
    struct corral *client;
    char *prefix; /* the path of the parent, or "" for the root */
    struct corral_result *list;
    struct children_read_limits limits;
    corral_done_fn *done;
    void *arg;
    struct corral_result **replies; /* in the order of list->names */
    size_t sent, received, bytes;
    /* These fields describe the first error that fails the whole call. */
    int code;
    char reason[REASON_SIZE];
};

static void send_reads(struct children_reader *reader);

static void record_error(struct children_reader *reader, int code)
{
    if (reader->code == CORRAL_OK) {
        reader->code = code;
        (void)snprintf(reader->reason, REASON_SIZE, "%s", corral_reason());
    }
}

static void complete_reader(struct children_reader *reader)
{
    struct corral_result *parts =
        MEM_ARRAY(struct corral_result, reader->received + 1);
    struct corral_result result = {.code = reader->code};

    if (reader->code == CORRAL_OK) {
        for (size_t i = 0; i < reader->received; i++) {
            parts[i] = *reader->replies[i];
        }
        result = *reader->list;
        result.parts = parts;
        result.parts_count = reader->received;
    }
    reason_set(reader->reason);
    reader->done(reader->arg, &result);
    for (size_t i = 0; i < reader->received; i++) {
        corral_result_free(reader->replies[i]);
    }
    corral_result_free(reader->list);
    mem_free(parts);
    mem_free(reader->replies);
    mem_free(reader->prefix);
    mem_free(reader);
}

static void on_child_read(void *arg, const struct corral_result *result)
{
    struct children_reader *reader = arg;

    reader->replies[reader->received++] = result_copy(result);
    reader->bytes += result->data_len;
    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE &&
        result->code != CORRAL_NO_AUTH) {
        record_error(reader, result->code);
    }
    send_reads(reader);
}

/* Sends as many requests as the limits allow, and completes the call if no
 * request is outstanding. */
static void send_reads(struct children_reader *reader)
{
    struct buf path = {0};

    while (reader->code == CORRAL_OK &&
           reader->sent < reader->list->names_count &&
           reader->sent - reader->received < reader->limits.window &&
           reader->bytes < reader->limits.bytes) {
        int code;

        buf_clear(&path);
        buf_printf(&path, "%s/%s", reader->prefix,
                   reader->list->names[reader->sent]);
        code = (reader->limits.stat_only ? corral_exists : corral_get)(
            reader->client, buf_text(&path), NULL, on_child_read, reader);
        if (code == CORRAL_OK) {
            reader->sent++;
        } else if (code == CORRAL_BUSY && reader->sent > reader->received) {
            break; /* Try again after the next reply. */
        } else {
            record_error(reader, code);
        }
    }
    buf_deinit(&path);
    if (reader->sent == reader->received) {
        complete_reader(reader);
    }
}

void children_read_each(struct corral *client, const char *path,
                        const struct corral_result *list,
                        struct children_read_limits limits,
                        corral_done_fn *done, void *arg)
{
    struct children_reader *reader = MEM_NEW(struct children_reader);

    reader->client = client;
    reader->prefix = mem_copy_text(strcmp(path, "/") == 0 ? "" : path);
    reader->list = result_copy(list);
    reader->limits = limits;
    reader->done = done;
    reader->arg = arg;
    reader->replies = MEM_ARRAY(struct corral_result *, list->names_count + 1);
    send_reads(reader);
}

/* ---- corral_children_data() ---------------------------------------------- */

struct listing {
    struct corral *client;
    char *path;
    corral_done_fn *done;
    void *arg;
};

static void complete_listing(struct listing *job,
                             const struct corral_result *result)
{
    if (job->done != NULL) {
        job->done(job->arg, result);
    }
    mem_free(job->path);
    mem_free(job);
}

static void fail_on_error(struct listing *job, int code)
{
    if (code != CORRAL_OK) {
        complete_listing(job, &(struct corral_result){.code = code});
    }
}

/* Applies the rules of listWithData: a deleted child is omitted, and an
 * unreadable child fails the call. */
static void on_children_read(void *arg, const struct corral_result *read)
{
    const char **names = MEM_ARRAY(const char *, read->parts_count + 1);
    struct corral_result *parts =
        MEM_ARRAY(struct corral_result, read->parts_count + 1);
    struct corral_result result = {
        .zxid = read->zxid, .stat = read->stat, .names = names, .parts = parts};
    int code = read->code;

    for (size_t i = 0; i < read->parts_count; i++) {
        if (read->parts[i].code == CORRAL_OK) {
            names[result.names_count++] = read->names[i];
            parts[result.parts_count++] = read->parts[i];
        } else if (read->parts[i].code != CORRAL_NO_NODE) {
            code = read->parts[i].code;
        }
    }
    if (code != CORRAL_OK) {
        result = (struct corral_result){.code = code};
    }
    complete_listing(arg, &result);
    mem_free(names);
    mem_free(parts);
}

static void on_names(void *arg, const struct corral_result *result)
{
    struct listing *job = arg;

    if (result->code == CORRAL_OK) {
        children_read_each(
            job->client, job->path, result,
            (struct children_read_limits){.window = WINDOW, .bytes = SIZE_MAX},
            on_children_read, job);
    } else {
        complete_listing(job, result);
    }
}

static void on_list_with_data(void *arg, const struct corral_result *result)
{
    struct listing *job = arg;

    if (keeper_op_needs_fallback(result->code)) {
        fail_on_error(
            job, corral_children(job->client, job->path, NULL, on_names, job));
    } else {
        complete_listing(job, result);
    }
}

static void start_listing(void *arg)
{
    struct listing *job = arg;

    fail_on_error(job, client_list_with_data(job->client, job->path,
                                             on_list_with_data, job));
}

int corral_children_data(struct corral *client, const char *path,
                         corral_done_fn *done, void *arg)
{
    struct listing *job;
    int code = recipe_check_client_path(client, path);

    if (code != CORRAL_OK) {
        return code;
    }
    job = MEM_NEW(struct listing);
    *job = (struct listing){client, mem_copy_text(path), done, arg};
    corral_post(client, 0, start_listing, job);
    return CORRAL_OK;
}

int corral_children_data_wait(struct corral *client, const char *path,
                              struct corral_result **result)
{
    WAIT_FOR(result, corral_children_data(
                         client, path, waiter_complete_with_result, waiting));
}
