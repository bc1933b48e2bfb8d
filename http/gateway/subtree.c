/* Implements the calls that traverse a subtree and stream their results: tree
 * listing and export. The traversal pauses while the HTTP
 * client is slow to read. */
#include <string.h>

#include "admin/export_json.h"
#include "base/mem.h"
#include "client-lib/caller.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/session/server_kind.h"
#include "client-lib/walk.h"
#include "http/gateway/gateway_internal.h"

enum {
    /* the window for an export, which is smaller because it holds znode data */
    WINDOW_EXPORT = 8,
};

enum kind { LIST, EXPORT };

struct subtree {
    struct call *call;
    enum kind kind;
    struct walk walk;
    int64_t nodes, limit; /* reported znodes, and their maximum */
    int64_t unreadable;   /* the znodes that a listing has skipped */
    int code;             /* the first error */
    char *about;          /* the path that caused the first error */
};

/* Reports the memory used by the job's stored paths to the HTTP listener, which
 * counts it toward its memory limit. */
static void report_job_memory_usage(const struct subtree *job)
{
    http_set_handler_memory(job->call->request, job->walk.queue.capacity);
}

/* Stops the traversal. The stored paths are freed immediately,
 * because outstanding replies may take a long time to arrive. */
static void stop_job(struct subtree *job)
{
    walk_stop(&job->walk);
    report_job_memory_usage(job);
}

static void fail_job(struct subtree *job, int code, const char *path)
{
    if (job->code == CORRAL_OK) {
        job->code = code;
        job->about = mem_copy_text(path);
    }
    stop_job(job);
}

static bool is_paused(void *arg)
{
    const struct subtree *job = arg;

    return http_unsent_bytes(job->call->request) >= HTTP_UNSENT_MAX;
}

/* ---- output -------------------------------------------------------------- */

static void write_export_fences(struct call *call)
{
    for (size_t i = 0; i < call->fences->count; i++) {
        const struct export_fence fence =
            export_fence_from_list(&call->fences->items[i]);

        if (export_includes_fence(call->path, &fence)) {
            export_json_fence(call_begin_reply(call, NULL), &fence);
            call_write_line(call);
        }
    }
}

void subtree_write_export(struct call *call, const struct export_node *node)
{
    int stat = http_query(call->request, "stat") != NULL ? EXPORT_STAT : 0;
    struct slice fence = export_hidden_fence(node, !call->streams);
    struct json *json;

    if (!call->streams) {
        export_json_header(call_begin_reply(call, NULL), call->path);
        call_write_line(call);
        write_export_fences(call);
    }
    if (call->hides_fences && !slice_is_absent(fence)) {
        export_json_hidden_fence(call_begin_reply(call, NULL), fence);
        call_write_line(call);
    }
    json = call_begin_reply(call, NULL);
    export_json_node(json, node, EXPORT_ACL_LAST | stat);
    if (node->details != NULL && http_query(call->request, "fenced") != NULL) {
        json_int(json, "fence_levels", node->details->fence_levels);
    }
    call_write_line(call);
}

void subtree_write_summary(struct call *call, int64_t nodes, int64_t limit,
                           int64_t unreadable)
{
    struct json *json = call_begin_reply(call, NULL);

    json_int(json, "nodes", nodes);
    if (unreadable > 0) {
        json_int(json, "unreadable", unreadable);
    }
    if (nodes >= limit) {
        json_bool(json, "limited", true);
    }
}

static void finish_job(void *arg)
{
    struct subtree *job = arg;

    if (job->code != CORRAL_OK) {
        call_fail_stream(job->call, job->code, job->about);
    } else {
        subtree_write_summary(job->call, job->nodes, job->limit,
                              job->unreadable);
        call_end_stream(job->call);
    }
    mem_free(job->about);
    mem_free(job);
}

/* ---- traversal ----------------------------------------------------------- */

/* Reports one znode of a tree listing. Like export_node(), returns true if the
 * znode was reported. */
static bool list_node(struct subtree *job, const struct walk_node *node)
{
    const char *match = http_query(job->call->request, "match");

    if (match != NULL &&
        strcasestr(strrchr(node->path, '/') + 1, match) == NULL) {
        return false;
    }
    (void)call_begin_reply(job->call, node->path);
    call_write_line(job->call);
    return true;
}

static bool export_node(struct subtree *job, const struct walk_node *node)
{
    const struct export_node line = export_node_from_walk(node);

    if (export_node_has_masked_acl(&line)) {
        char *about =
            text_printf("%s (cannot export the ACL: reading its digest entries "
                        "requires ADMIN permission on the znode)",
                        node->path);

        fail_job(job, CORRAL_NO_AUTH, about);
        mem_free(about);
        return false;
    }
    subtree_write_export(job->call, &line);
    return true;
}

static void on_node_visited(void *arg, const struct walk_node *node)
{
    struct subtree *job = arg;

    if (job->walk.stopped) {
        return;
    }
    job->nodes +=
        job->kind == LIST ? list_node(job, node) : export_node(job, node);
    if (job->nodes >= job->limit) {
        stop_job(job);
    }
}

/* A listing counts unreadable znodes. Any other error fails the call. */
static void on_walk_failure(void *arg, int code, const char *path, bool listing)
{
    struct subtree *job = arg;

    (void)listing;
    if (code == CORRAL_NO_AUTH && job->kind == LIST) {
        job->unreadable++;
    } else {
        fail_job(job, code, path);
    }
}

static void on_path_queued(void *arg, const char *path)
{
    struct subtree *job = arg;

    report_job_memory_usage(job);
    if (job->walk.queue.len > SUBTREE_PATHS_MAX) {
        fail_job(job, CORRAL_MARSHALLING_ERROR, path);
    }
}

/* ---- calls --------------------------------------------------------------- */

static void resume_job(void *arg)
{
    struct subtree *job = arg;

    if (call_is_cancelled(job->call)) {
        fail_job(job, CORRAL_CLOSING, job->call->path);
    }
    walk_resume(&job->walk);
}

static struct subtree *create_job(struct call *call, enum kind kind,
                                  int64_t limit)
{
    struct subtree *job = MEM_NEW(struct subtree);

    *job = (struct subtree){
        .call = call,
        .kind = kind,
        .limit = limit,
        .walk = {.client = call->client,
                 .reads = kind == EXPORT ? WALK_DATA_AND_ACL : WALK_PATHS,
                 .window = kind == EXPORT ? WINDOW_EXPORT : SUBTREE_WINDOW,
                 .without_system = kind == EXPORT,
                 .list_leaves = true,
                 .visit = on_node_visited,
                 .failed = on_walk_failure,
                 .paused = is_paused,
                 .queued = on_path_queued,
                 .done = finish_job,
                 .arg = job}};
    return job;
}

static void start_job(struct subtree *job)
{
    walk_init(&job->walk, job->call->path);
    call_set_resume_callback(job->call, resume_job, job);
    resume_job(job);
}

void api_tree_get(struct call *call)
{
    int64_t limit = INT64_MAX;

    if (call_parse_number(call, "limit", 1, INT64_MAX, &limit)) {
        start_job(create_job(call, LIST, limit));
    }
}

/* Starts the export, unless it would be an unsafe copy from Keeper. */
static void on_keeper_checked(void *arg, const struct corral_result *result)
{
    struct call *call = arg;
    bool keeper = result->number == SERVER_KEEPER;

    if (result->code != CORRAL_OK) {
        call_fail(call, result->code, call->path);
    } else if (keeper &&
               client_is_keeper_system_path(call->client, call->path)) {
        call_refuse(call, 400, "BAD_ARGUMENTS", EXPORT_KEEPER_SYSTEM);
    } else if (keeper && http_query(call->request, "force") == NULL) {
        call_refuse(call, 400, "BAD_ARGUMENTS",
                    EXPORT_KEEPER_RISK
                    " (use /v1/export with the parameter force to export "
                    "anyway, without /keeper)");
    } else {
        struct subtree *job = create_job(call, EXPORT, INT64_MAX);

        job->walk.without_keeper = keeper && !client_has_chroot(call->client);
        start_job(job);
    }
}

static void start_export(struct call *call)
{
    call_fail_on_error(
        call, client_identify_server(call->client, on_keeper_checked, call));
}

void api_export_get(struct call *call)
{
    api_fences_read_for_export(call, start_export);
}
