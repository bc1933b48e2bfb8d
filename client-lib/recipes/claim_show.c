/* Lists the contenders for a lock, and sends revocation requests to its holder.
 * Neither operation joins the wait queue. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/claim.h"
#include "client-lib/recipes/claim_queue.h"
#include "client-lib/recipes/gather.h"
#include "client-lib/recipes/retry.h"
#include "client-lib/wait.h"

/* The state of a pending corral_claim_line() or corral_claim_revoke() call. */
struct showing {
    struct path_call call;
    bool revokes; /* true to revoke the lock, false to list its queue */
    corral_done_fn *line_done;
    corral_code_fn *revoke_done; /* may be NULL */
    void *arg;
    size_t at;    /* index in ends[] of the parent that is being listed */
    char **paths; /* the paths of the contenders found so far */
    size_t count, capacity;
};

/* The suffixes to append to a lock's path to get every parent that may contain
 * contenders or leases. They must match lay_out() in claim_api.c. */
static const char *const ends[] = {"", "-__lock__", "/locks", "/leases"};

enum { ENDS = sizeof(ends) / sizeof(ends[0]) };

/* Returns the path of the parent to list next. The caller must free the
 * result. */
static char *directory(const struct showing *showing)
{
    const char *path = showing->call.path, *end = ends[showing->at];
    size_t size = strlen(path) + sizeof("-__lock__");
    char *text = mem_alloc(size);

    snprintf(text, size, "%s%s",
             end[0] == '/' && strcmp(path, "/") == 0 ? "" : path, end);
    return text;
}

static struct line_place place_of(const char *path)
{
    const char *name = recipe_name(path);
    struct line_place place = line_place(name);

    if (strlen(name) == RECIPE_ID_SIZE - 1 &&
        strspn(name, "0123456789abcdef") == RECIPE_ID_SIZE - 1) {
        place.role = LINE_LEASE; /* kazoo names its leases with a bare ID */
    }
    return place;
}

/* Sorts leases first, followed by the waiting contenders in queue order. */
static int compare(const void *a, const void *b)
{
    const char *left_path = *(char *const *)a, *right_path = *(char *const *)b;
    struct line_place left = place_of(left_path), right = place_of(right_path);

    if ((left.role == LINE_LEASE) != (right.role == LINE_LEASE)) {
        return left.role == LINE_LEASE ? -1 : 1;
    }
    if (left.number == right.number) {
        return strcmp(left_path, right_path);
    }
    return line_is_before(left.number, right.number) ? -1 : 1;
}

static void forget(struct showing *showing)
{
    for (size_t i = 0; i < showing->count; i++) {
        mem_free(showing->paths[i]);
    }
    mem_free(showing->paths);
    showing->paths = NULL;
    showing->count = showing->capacity = showing->at = 0;
}

static void finish(struct showing *showing, int code)
{
    struct corral_result result = {.code = code};

    if (!showing->revokes) {
        showing->line_done(showing->arg, &result);
    } else if (showing->revoke_done != NULL) {
        showing->revoke_done(showing->arg, code);
    }
    forget(showing);
    mem_free(showing);
}

static int send_names(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct showing *showing = arg;
    char *path = directory(showing);
    int code =
        corral_children(showing->call.client, path, NULL, done, done_arg);

    mem_free(path);
    return code;
}

static int send_revoke(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct showing *showing = arg;

    return corral_set(showing->call.client, showing->paths[0], CLAIM_REVOKE,
                      strlen(CLAIM_REVOKE), -1, done, done_arg);
}

/* Returns true if path is in the wait queue of a semaphore. */
static bool waits_for_lease(const struct showing *showing, const char *path)
{
    const char *root = showing->call.path;
    size_t len = strcmp(root, "/") == 0 ? 0 : strlen(root);

    return strncmp(path + len, "-__lock__/", strlen("-__lock__/")) == 0 ||
           strncmp(path + len, "/locks/", strlen("/locks/")) == 0;
}

/* Returns true if the lease at index `at` is not held yet. The first contender
 * of a Curator semaphore creates its lease before one is free, and stays in the
 * wait queue until it holds that lease. Because leases are sorted first, such a
 * lease is directly followed by its owner's znode in the wait queue. */
static bool is_early_lease(const struct corral_result *line, size_t at)
{
    const struct corral_stat *lease = line->parts[at].stat, *first;

    if (at + 1 == line->parts_count ||
        line_place(line->names[at]).role != LINE_LEASE) {
        return false;
    }
    first = line->parts[at + 1].stat;
    return lease != NULL && first != NULL &&
           place_of(line->parts[at + 1].path).role != LINE_LEASE &&
           lease->ephemeral_owner == first->ephemeral_owner &&
           lease->czxid > first->czxid;
}

/* Determines which contenders hold the lock, and passes the list to the
 * caller. */
static void on_gathered(void *arg, const struct corral_result *result)
{
    struct showing *showing = arg;
    struct corral_result whole = *result;
    struct corral_result *parts =
        MEM_ARRAY(struct corral_result, result->parts_count + 1);
    bool empty = true, writers = false;

    for (size_t i = 0; i < result->parts_count; i++) {
        enum line_role role = place_of(result->parts[i].path).role;

        parts[i] = result->parts[i];
        if (role == LINE_LEASE) {
            parts[i].number = !is_early_lease(result, i);
        } else if (!waits_for_lease(showing, parts[i].path)) {
            parts[i].number = role == LINE_READER ? !writers : empty;
            writers |= role == LINE_WRITER;
            empty = false;
        }
    }
    whole.parts = parts;
    showing->line_done(showing->arg, &whole);
    mem_free(parts);
    mem_free(showing);
}

static void on_names(void *arg, const struct corral_result *result);

static void on_revoked(void *arg, const struct corral_result *result)
{
    struct showing *showing = arg;

    /* The holder has just left, so start over to find the next holder. */
    if (result->code == CORRAL_NO_NODE) {
        forget(showing);
        retry_in_session(showing->call.client, send_names, on_names, showing);
    } else {
        finish(showing, result->code);
    }
}

/* Collects the contenders under one parent, treating a missing parent as empty.
 * After the last parent, reads the contenders' data or sends the revocation
 * request. */
static void on_names(void *arg, const struct corral_result *result)
{
    struct showing *showing = arg;
    struct corral *client = showing->call.client;
    char *path = directory(showing);

    for (size_t i = 0; i < result->names_count; i++) {
        char *node = recipe_path(path, result->names[i]);

        if (place_of(node).role == LINE_NOBODY) {
            mem_free(node);
            continue;
        }
        showing->paths = mem_grow(showing->paths, &showing->capacity,
                                  showing->count + 1, sizeof(char *));
        showing->paths[showing->count++] = node;
    }
    mem_free(path);
    if (result->code != CORRAL_OK && result->code != CORRAL_NO_NODE) {
        finish(showing, result->code);
        return;
    }
    if (++showing->at < ENDS) {
        retry_in_session(client, send_names, on_names, showing);
        return;
    }
    if (showing->count > 0) {
        qsort(showing->paths, showing->count, sizeof(char *), compare);
    }
    if (!showing->revokes) {
        gather(client, showing->paths, showing->count, on_gathered, showing);
    } else if (showing->count == 0) {
        finish(showing, CORRAL_NO_NODE);
    } else {
        retry_in_session(client, send_revoke, on_revoked, showing);
    }
}

int corral_claim_line(struct corral *client, const char *path,
                      corral_done_fn *done, void *arg)
{
    struct showing showing = {.call = {.client = client, .path = path},
                              .line_done = done,
                              .arg = arg};

    if (done == NULL) {
        return reason_null("done");
    }
    return path_begin(&showing.call, sizeof(showing), send_names, on_names);
}

int corral_claim_line_wait(struct corral *client, const char *path,
                           struct corral_result **result)
{
    WAIT_FOR(result, corral_claim_line(client, path, waiter_done, waiting));
}

int corral_claim_revoke(struct corral *client, const char *path,
                        corral_code_fn *done, void *arg)
{
    struct showing showing = {.call = {.client = client, .path = path},
                              .revokes = true,
                              .revoke_done = done,
                              .arg = arg};

    return path_begin(&showing.call, sizeof(showing), send_names, on_names);
}

int corral_claim_revoke_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL, corral_claim_revoke(client, path, waiter_code, waiting));
}
