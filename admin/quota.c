/* Implements the operations on quotas, each as a chain of requests. */
#include "admin/quota.h"

#include <string.h>

#include "admin/fence_list.h"
#include "base/mem.h"
#include "client-lib/report.h"
#include "client-lib/wait.h"
#include "client-lib/walk.h"

enum { WALK_WINDOW = 64 };

struct quota_job {
    struct corral *client;
    /* The parent of the limits and stats znodes, and those two znodes. */
    char *node, *limits_path, *stats_path;
    struct quota_state *state;
    struct quota limits; /* the limits to write */
    struct walk walk;    /* looks for nested quotas */
    size_t ancestor_len; /* the prefix of node that was checked last */
    int probe_code;      /* why the server may not support nested quotas */
    int code;            /* the result of the walk */
    char *nested;        /* the path of a nested quota, or NULL */
    corral_done_fn *done;
    void *arg;
};

static struct quota_job *create_job(struct corral *client, const char *path,
                                    corral_done_fn *done, void *arg)
{
    struct quota_job *job = MEM_NEW(struct quota_job);

    *job = (struct quota_job){
        .client = client,
        .node = text_printf(QUOTA_ROOT "%s", path),
        .limits_path = text_printf(QUOTA_ROOT "%s" QUOTA_LIMITS, path),
        .stats_path = text_printf(QUOTA_ROOT "%s" QUOTA_STATS, path),
        .done = done,
        .arg = arg};
    return job;
}

static void free_job(struct quota_job *job)
{
    mem_free(job->node);
    mem_free(job->limits_path);
    mem_free(job->stats_path);
    mem_free(job->nested);
    mem_free(job);
}

/* Returns code, which results from sending the job's first request, and frees
 * the job if that request was not sent. */
static int check_started(struct quota_job *job, int code)
{
    if (code != CORRAL_OK) {
        free_job(job);
    }
    return code;
}

static void finish_job(struct quota_job *job, int code)
{
    job->done(job->arg,
              &(struct corral_result){.code = code, .path = job->nested});
    free_job(job);
}

static void fail_on_error(struct quota_job *job, int code)
{
    if (code != CORRAL_OK) {
        finish_job(job, code);
    }
}

/* ---- reading ------------------------------------------------------------- */

static void on_usage(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;

    if (result->code == CORRAL_OK) {
        quota_parse(slice_make(result->data, result->data_len),
                    &job->state->used);
    }
    finish_job(job, result->code);
}

static void on_limits(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;
    int code = result->code;

    if (code == CORRAL_OK) {
        job->state->exists = true;
        quota_parse(slice_make(result->data, result->data_len),
                    &job->state->limits);
        code = corral_get(job->client, job->stats_path, NULL, on_usage, job);
    }
    fail_on_error(job, code);
}

int quota_get(struct corral *client, const char *path,
              struct quota_state *state, corral_done_fn *done, void *arg)
{
    struct quota_job *job = create_job(client, path, done, arg);

    job->state = state;
    state->exists = false;
    return check_started(
        job, corral_get(client, job->limits_path, NULL, on_limits, job));
}

int quota_get_wait(struct corral *client, const char *path,
                   struct quota_state *state)
{
    WAIT_FOR(NULL, quota_get(client, path, state, waiter_complete_with_result,
                             waiting));
}

/* ---- the quotas that cover a path ---------------------------------------- */

struct covering_job {
    struct corral *client;
    char *path; /* the path whose quota is being read */
    struct quota_state state;
    struct quota_list *list;
    corral_done_fn *done;
    void *arg;
};

bool quota_has_limit(const struct quota *limits)
{
    return limits->count >= 0 || limits->bytes >= 0 ||
           limits->hard_count >= 0 || limits->hard_bytes >= 0;
}

static void on_covering_quota(void *arg, const struct corral_result *result);

static int read_covering_quota(struct covering_job *job)
{
    job->state.used = (struct quota){-1, -1, -1, -1};
    /* The root has no quota, which the server reports as NO_NODE. */
    return quota_get(job->client, strcmp(job->path, "/") == 0 ? "" : job->path,
                     &job->state, on_covering_quota, job);
}

static void on_covering_quota(void *arg, const struct corral_result *result)
{
    struct covering_job *job = arg;
    struct quota_list *list = job->list;
    char *slash = strrchr(job->path, '/');
    int code = result->code == CORRAL_NO_NODE || result->code == CORRAL_NO_AUTH
                   ? CORRAL_OK
                   : result->code;

    if (job->state.exists && quota_has_limit(&job->state.limits)) {
        list->items = mem_grow(list->items, &list->capacity, list->count + 1,
                               sizeof(*list->items));
        list->items[list->count++] =
            (struct listed_quota){mem_copy_text(job->path), job->state};
    }
    if (code == CORRAL_OK && slash != NULL && slash > job->path) {
        *slash = '\0';
        code = read_covering_quota(job);
        if (code == CORRAL_OK) {
            return;
        }
    }
    job->done(job->arg, &(struct corral_result){.code = code});
    mem_free(job->path);
    mem_free(job);
}

int quota_list_covering(struct corral *client, const char *path,
                        struct quota_list *list, corral_done_fn *done,
                        void *arg)
{
    struct covering_job *job = MEM_NEW(struct covering_job);
    int code;

    *job = (struct covering_job){.client = client,
                                 .path = mem_copy_text(path),
                                 .list = list,
                                 .done = done,
                                 .arg = arg};
    code = read_covering_quota(job);
    if (code != CORRAL_OK) {
        mem_free(job->path);
        mem_free(job);
    }
    return code;
}

int quota_list_covering_wait(struct corral *client, const char *path,
                             struct quota_list *list)
{
    WAIT_FOR(NULL, quota_list_covering(client, path, list,
                                       waiter_complete_with_result, waiting));
}

void quota_list_deinit(struct quota_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        mem_free(list->items[i].path);
    }
    mem_free(list->items);
}

/* ---- describing a quota -------------------------------------------------- */

/* Returns the percentage of the limit that is used, or -1 if there is no
 * limit. */
static int64_t percent_of_limit(int64_t used, int64_t limit)
{
    if (limit <= 0) {
        return limit < 0 ? -1 : 100;
    }
    return used < 0 ? -1 : (int64_t)(100 * (double)used / (double)limit);
}

struct quota_level quota_fullest_limit(const struct quota_state *quota)
{
    const struct quota *limits = &quota->limits;
    bool hard = limits->hard_count >= 0 || limits->hard_bytes >= 0;
    int64_t count = percent_of_limit(quota->used.count,
                                     hard ? limits->hard_count : limits->count);
    int64_t bytes = percent_of_limit(quota->used.bytes,
                                     hard ? limits->hard_bytes : limits->bytes);

    if (!quota->exists || (count < 0 && bytes < 0)) {
        return (struct quota_level){0};
    }
    return count >= bytes ? (struct quota_level){hard ? "hard_count" : "count",
                                                 hard, count}
                          : (struct quota_level){hard ? "hard_bytes" : "bytes",
                                                 hard, bytes};
}

void quota_write_json(const struct quota_state *quota, struct json *json)
{
    json_int(json, "used_count", quota->used.count);
    json_int(json, "used_bytes", quota->used.bytes);
    json_quota(json, &quota->limits);
}

/* ---- writing the limits -------------------------------------------------- */

static void on_created(void *arg, const struct corral_result *result)
{
    finish_job(arg, result->code);
}

/* Creates the limits znode and the stats znode in one multi, because the
 * servers start tracking usage as soon as the limits exist. */
static void on_parent_created(void *arg, const struct corral_result *result)
{
    static const char no_usage[] = "count=0,bytes=0";
    struct quota_job *job = arg;
    struct buf text = {0};
    int code = result->code;

    quota_format(&job->limits, &text);
    if (code == CORRAL_OK) {
        const struct corral_op ops[] = {{.type = CORRAL_OP_CREATE,
                                         .path = job->limits_path,
                                         .data = text.data,
                                         .len = text.len},
                                        {.type = CORRAL_OP_CREATE,
                                         .path = job->stats_path,
                                         .data = no_usage,
                                         .len = sizeof(no_usage) - 1}};

        code = corral_multi(job->client, ops, 2, on_created, job);
    }
    buf_deinit(&text);
    fail_on_error(job, code);
}

static void on_written(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;

    if (result->code == CORRAL_NO_NODE) {
        fail_on_error(job, corral_make_path(job->client, job->node,
                                            on_parent_created, job));
    } else {
        finish_job(job, result->code);
    }
}

static int write_limits(struct quota_job *job, int32_t version)
{
    struct buf text = {0};
    int code;

    quota_format(&job->limits, &text);
    code = corral_set(job->client, job->limits_path, text.data, text.len,
                      version, on_written, job);
    buf_deinit(&text);
    return code;
}

static int64_t merge_limit(int64_t wanted, int64_t current)
{
    return wanted == QUOTA_KEEP ? current : wanted;
}

static void on_current_limits(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;
    struct quota *limits = &job->limits, current;

    quota_parse(slice_make(result->data, result->data_len), &current);
    *limits =
        (struct quota){merge_limit(limits->count, current.count),
                       merge_limit(limits->bytes, current.bytes),
                       merge_limit(limits->hard_count, current.hard_count),
                       merge_limit(limits->hard_bytes, current.hard_bytes)};
    if (result->code == CORRAL_OK) {
        fail_on_error(job, write_limits(job, result->stat->version));
    } else {
        on_written(job, result);
    }
}

static int start_writing(struct quota_job *job)
{
    const struct quota *limits = &job->limits;

    if (limits->count == QUOTA_KEEP || limits->bytes == QUOTA_KEEP ||
        limits->hard_count == QUOTA_KEEP || limits->hard_bytes == QUOTA_KEEP) {
        return corral_get(job->client, job->limits_path, NULL,
                          on_current_limits, job);
    }
    return write_limits(job, -1);
}

/* ---- looking for nested quotas ------------------------------------------- */

static void on_quota_znode(void *arg, const struct walk_node *node)
{
    struct quota_job *job = arg;
    const char *name = strrchr(node->path, '/');
    struct slice parent = slice_make(node->path, (size_t)(name - node->path));

    if (job->code == CORRAL_OK && strcmp(name, QUOTA_LIMITS) == 0 &&
        !slice_equal_text(parent, job->node)) {
        job->code = job->probe_code;
        job->nested = text_copy(slice_after(parent, strlen(QUOTA_ROOT)));
        walk_stop(&job->walk);
    }
}

static void on_walk_failure(void *arg, int code, const char *path, bool listing)
{
    struct quota_job *job = arg;

    (void)path;
    (void)listing;
    if (job->code == CORRAL_OK && code != CORRAL_NO_NODE) {
        job->code = code;
        walk_stop(&job->walk);
    }
}

static void on_walk_done(void *arg)
{
    struct quota_job *job = arg;

    fail_on_error(job, job->code == CORRAL_OK ? start_writing(job) : job->code);
}

static void check_descendants(struct quota_job *job)
{
    job->walk = (struct walk){.client = job->client,
                              .window = WALK_WINDOW,
                              .visit = on_quota_znode,
                              .failed = on_walk_failure,
                              .done = on_walk_done,
                              .arg = job};
    walk_init(&job->walk, job->node);
    walk_resume(&job->walk);
}

static void check_next_ancestor(struct quota_job *job);

static void on_ancestor_limits(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;

    if (result->code == CORRAL_NO_NODE) {
        check_next_ancestor(job);
    } else if (result->code == CORRAL_OK) {
        job->nested = text_copy(slice_after(
            slice_make(job->node, job->ancestor_len), strlen(QUOTA_ROOT)));
        finish_job(job, job->probe_code);
    } else {
        finish_job(job, result->code);
    }
}

/* Tests whether the next ancestor has a limits znode, which requires no
 * permission on the ancestor. Finally checks the descendants. */
static void check_next_ancestor(struct quota_job *job)
{
    const char *slash = memrchr(job->node, '/', job->ancestor_len);
    char *limits_path;

    job->ancestor_len = (size_t)(slash - job->node);
    if (job->ancestor_len <= strlen(QUOTA_ROOT)) {
        check_descendants(job);
        return;
    }
    limits_path =
        text_printf("%.*s" QUOTA_LIMITS, (int)job->ancestor_len, job->node);
    fail_on_error(job, corral_exists(job->client, limits_path, NULL,
                                     on_ancestor_limits, job));
    mem_free(limits_path);
}

/* Servers enforce nested quotas if they support subtree ACLs (fences). Unless
 * the server confirms that support, looks for a quota above or below. */
static void on_fence_support(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;
    int code = result->code;

    if (code == CORRAL_OK || code == CORRAL_NO_AUTH) {
        fail_on_error(job, start_writing(job));
        return;
    }
    job->probe_code =
        code == CORRAL_BAD_ARGUMENTS ? CORRAL_UNIMPLEMENTED : code;
    job->ancestor_len = strlen(job->node);
    check_next_ancestor(job);
}

static void on_target(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;

    fail_on_error(job,
                  result->code != CORRAL_OK
                      ? result->code
                      : client_report(job->client, ZK_OP_LOAD, FENCES_QUERY,
                                      on_fence_support, job));
}

int quota_set(struct corral *client, const char *path,
              const struct quota *limits, corral_done_fn *done, void *arg)
{
    struct quota_job *job = create_job(client, path, done, arg);

    job->limits = *limits;
    return check_started(job,
                         corral_exists(client, path, NULL, on_target, job));
}

int quota_set_wait(struct corral *client, const char *path,
                   const struct quota *limits, struct corral_result **result)
{
    WAIT_FOR(result, quota_set(client, path, limits,
                               waiter_complete_with_result, waiting));
}

/* ---- deleting ------------------------------------------------------------ */

/* Continues upward until a znode is not empty. Errors are ignored, because the
 * quota has already been deleted. */
static void on_parent_deleted(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;

    *strrchr(job->node, '/') = '\0';
    if (result->code != CORRAL_OK || strcmp(job->node, QUOTA_ROOT) == 0 ||
        corral_delete(job->client, job->node, -1, on_parent_deleted, job) !=
            CORRAL_OK) {
        finish_job(job, CORRAL_OK);
    }
}

static void on_deleted(void *arg, const struct corral_result *result)
{
    struct quota_job *job = arg;

    if (result->code != CORRAL_OK ||
        corral_delete(job->client, job->node, -1, on_parent_deleted, job) !=
            CORRAL_OK) {
        finish_job(job, result->code);
    }
}

int quota_delete(struct corral *client, const char *path, corral_done_fn *done,
                 void *arg)
{
    struct quota_job *job = create_job(client, path, done, arg);
    const struct corral_op ops[] = {
        {.type = CORRAL_OP_DELETE, .path = job->stats_path, .version = -1},
        {.type = CORRAL_OP_DELETE, .path = job->limits_path, .version = -1},
    };

    return check_started(job, corral_multi(client, ops, 2, on_deleted, job));
}

int quota_delete_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL,
             quota_delete(client, path, waiter_complete_with_result, waiting));
}
