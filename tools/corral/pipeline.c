/* Prints what a task reports, and uses a pipeline to set the ACLs of a subtree.
 */
#include "tools/corral/pipeline.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/path_text.h"
#include "base/mem.h"
#include "proto/fence.h"
#include "proto/redaction.h"
#include "tools/corral/text.h"

/* The terminal has one progress line, which the main thread updates. */
static struct cli_progress progress_line;

static void print_message(void *arg, const struct task_message *message)
{
    struct cli *cli = arg;
    int code = message->code;

    switch (message->kind) {
        case TASK_NOTICE:
            cli_notice(cli, "%s", message->text);
            break;
        case TASK_WARNING:
            cli_warn(cli, message->text);
            break;
        case TASK_FAILED:
            (void)cli_fail(cli, code, message->text, message->path);
            break;
        case TASK_REFUSED:
            (void)(message->path == NULL
                       ? cli_error(cli, cli_task_status(cli, code), "%s",
                                   message->text)
                       : cli_error_about(cli, cli_task_status(cli, code),
                                         message->text, message->path));
            break;
        case TASK_CANNOT:
            (void)cli_fail_because(cli, code, message->text, message->path,
                                   message->cause);
            break;
    }
}

static void print_progress(void *arg, const struct task_progress *progress)
{
    (void)arg;
    cli_progress_set(&progress_line, progress->what, progress->done,
                     progress->total);
}

static bool is_interrupted(void *cli)
{
    return cli_is_interrupted(cli);
}

static void begin_pipeline(void *cli)
{
    cli_progress_begin(cli, &progress_line);
    cli_signals_intercept(cli);
}

static void end_pipeline(void *arg)
{
    struct cli *cli = arg;

    cli_progress_end(&progress_line);
    if (!cli->shell) {
        cli_signals_restore(cli);
    }
}

struct task cli_task(struct cli *cli)
{
    return (struct task){.report = print_message,
                         .progress = print_progress,
                         .is_cancelled = is_interrupted,
                         .begin = begin_pipeline,
                         .end = end_pipeline,
                         .arg = cli};
}

int cli_task_status(struct cli *cli, int code)
{
    return code == CORRAL_INTERRUPTED && cli->signal != 0
               ? cli_signal_exit_status(cli, cli->signal)
               : cli_exit_status(code);
}

/* ---- recursive changes --------------------------------------------------- */

struct change_request {
    struct pipeline *pipe;
    /* Points into the path list, which outlives all requests. */
    const char *path;
};

static void on_change_reply(void *arg, const struct corral_result *result)
{
    struct change_request *change = arg;

    /* Treat a znode that no longer exists as a success. */
    pipeline_complete_request(
        change->pipe, result->code == CORRAL_NO_NODE ? CORRAL_OK : result->code,
        change->path, 0);
    mem_free(change);
}

/* Removes the paths in a system subtree from the list, unless the user
 * explicitly specified that subtree. Returns true if any path was removed.
 * Servers refuse to modify subtree ACLs and redactions, and "setacl -R /" is
 * not intended to affect them. */
static bool remove_system_paths(const struct cli *cli, const char *top,
                                const char *system, struct cli_paths *paths)
{
    size_t kept = 0, count = paths->count;

    if (cli_get_chroot(cli)[0] != '\0' || path_text_is_within(top, system)) {
        return false;
    }
    for (size_t i = 0; i < paths->count; i++) {
        if (path_text_is_within(paths->items[i], system)) {
            mem_free(paths->items[i]);
        } else {
            paths->items[kept++] = paths->items[i];
        }
    }
    paths->count = kept;
    return kept < count;
}

int cli_set_subtree_acl(struct cli *cli, struct corral *client,
                        const char *path, const struct corral_acl_list *acl)
{
    struct cli_paths paths = {0};
    struct pipeline pipe;
    int status;

    /* Sync first, because this server may not have seen znodes that a previous
     * command created through another server. If the sync fails, the listing
     * below reports the error. */
    (void)corral_sync_wait(client, path);
    status = cli_collect_subtree_paths(cli, client, path, &paths);
    if (status != CLI_OK) {
        cli_paths_deinit(&paths);
        return status;
    }
    (void)remove_system_paths(cli, path, REDACTIONS_PATH, &paths);
    if (remove_system_paths(cli, path, FENCES_PATH, &paths) && !cli->json) {
        cli_notice(
            cli, "subtree ACLs were not changed (see corral subtree-acl list)");
    }
    pipeline_init(&pipe, cli_task(cli), "setacl");
    pipe.total = paths.count;
    for (size_t i = paths.count; i-- > 0 && pipeline_reserve(&pipe, 0);) {
        struct change_request *change = MEM_NEW(struct change_request);
        int code;

        *change = (struct change_request){&pipe, paths.items[i]};
        code = corral_set_acl(client, change->path, acl, -1, on_change_reply,
                              change);
        if (code != CORRAL_OK) {
            on_change_reply(change, &(struct corral_result){.code = code});
        }
    }
    status = cli_task_status(cli, pipeline_wait_and_deinit(&pipe));
    cli_paths_deinit(&paths);
    if (cli->json) {
        cli_print_number(cli, path, "changed", (int64_t)pipe.done);
    } else {
        cli_notice(cli, "znodes changed: %" PRIu64, pipe.done);
    }
    return status;
}
