/* Implements "corral undo" and "corral revert". Both build a plan of changes
 * from the history, print it, ask for confirmation and apply it. */
#include <inttypes.h>
#include <string.h>

#include "admin/plan_json.h"
#include "base/array_size.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "client-lib/history/plan.h"
#include "proto/path.h"
#include "tools/corral/history/changes.h"
#include "tools/corral/history/read_at.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

enum { OPTION_DRY_RUN = CLI_OPTION_LAST, OPTION_DELETED };
enum { STEPS_ON_A_SCREEN = 20 };

#define PLAN_OPTIONS                                            \
    CLI_ROW('y', "yes", .help = "do not ask for confirmation"), \
        CLI_ROW(OPTION_DRY_RUN, "dry-run",                      \
                .help = "show the plan without applying it"),   \
        CLI_ROW('p', "patch",                                   \
                .help = "include the data differences in the plan")

static const struct cli_option undo_options[] = {PLAN_OPTIONS, {0}};
static const struct cli_option revert_options[] = {
    CLI_AT_OPTION_WITH("revert to this point in time, such as 10m, 14:30 or a "
                       "zxid (required unless --deleted is given)"),
    {'R', "recursive",
     .help = "also revert all descendants, and delete those that were\n"
             "created later"},
    {OPTION_DELETED, "deleted",
     .help = "recreate the deleted znodes at or below PATH, and leave\n"
             "existing znodes unchanged; without --at, restore the\n"
             "znodes that were deleted most recently"},
    PLAN_OPTIONS,
    {0}};

struct plan_job {
    struct cli *cli;
    const struct cli_args *args;
    struct cli_history history;
    struct corral_plan_options options;
    struct corral_plan *plan;
};

/* Builds the plan on one server. A rejected plan that has steps is treated as a
 * success here, so that its steps are printed before the reason for the
 * rejection. */
static struct corral_page make_plan(struct corral *client, void *arg)
{
    struct plan_job *job = arg;
    struct corral_page page;
    int code;

    corral_plan_free(job->plan);
    code = corral_plan_make_wait(client, job->history.path, &job->options,
                                 &job->plan);
    if (job->plan == NULL || job->plan->steps_count > 0) {
        return (struct corral_page){
            .code = job->plan == NULL ? code : CORRAL_OK, .reason = ""};
    }
    page = plan_error_to_page(job->plan);
    if (page.code == CORRAL_NO_AUTH && page.reason[0] == '\0' &&
        job->options.kind == CORRAL_PLAN_UNDO) {
        page.reason = "permission denied (use 'undo ZXID PATH' with a PATH "
                      "that you can read)";
    }
    return page;
}

/* ---- the plan as text ---------------------------------------------------- */

static void print_restored_value_summary(const struct corral_entry *then)
{
    if (then->data == NULL) {
        (void)fputs("  no data", stdout);
    } else {
        (void)printf("  %zu byte%s", then->data_len,
                     then->data_len == 1 ? "" : "s");
    }
    if (then->node_kind == CORRAL_CONTAINER) {
        (void)fputs(", container", stdout);
    } else if (then->node_kind == CORRAL_TTL) {
        (void)printf(", TTL %" PRId64 " ms", then->ttl_ms);
    }
}

static void print_plan_step(const struct plan_job *job,
                            const struct corral_step *step)
{
    static const enum cli_color colors[] = {CLI_GREEN, CLI_YELLOW, CLI_RED,
                                            CLI_YELLOW, CLI_BLUE};
    const struct cli *cli = job->cli;
    char action[16];

    (void)snprintf(action, sizeof(action), "%-9s",
                   corral_action_text(step->action));
    cli_print(cli, colors[step->action], action);
    cli_print_name(cli, step->path);
    if (step->action == CORRAL_STEP_CREATE || step->action == CORRAL_STEP_SET) {
        print_restored_value_summary(step->then);
    }
    if (step->why != CORRAL_WHY_NONE) {
        (void)printf("  (%s)", corral_why_text(step->why));
    }
    (void)putchar('\n');
    if (step->action == CORRAL_STEP_SET_ACL) {
        cli_print_patch(cli, step->now, step->then,
                        entries_difference_mask(step->now, step->then) &
                            ENTRIES_ANY_ACL);
    } else if (step->action != CORRAL_STEP_STAYS &&
               cli_has_opt(job->args, 'p')) {
        cli_print_patch(cli, step->now, step->then,
                        entries_difference_mask(step->now, step->then) &
                            ~ENTRIES_ANY_ACL);
    }
}

static size_t count_steps(const struct corral_plan *plan,
                          enum corral_action action)
{
    size_t count = 0;

    for (size_t i = 0; i < plan->steps_count; i++) {
        count += plan->steps[i].action == action;
    }
    return count;
}

static size_t count_unchanged_steps(const struct corral_plan *plan,
                                    enum corral_why why)
{
    size_t count = 0;

    for (size_t i = 0; i < plan->steps_count; i++) {
        count += plan->steps[i].action == CORRAL_STEP_STAYS &&
                 plan->steps[i].why == why;
    }
    return count;
}

/* Prints how many znodes are left unchanged for each reason. This summary is
 * for long plans whose first lines have scrolled off the screen. */
static void print_unchanged_summary(const struct corral_plan *plan)
{
    static const enum corral_why whys[] = {
#define X(name, word, text) name,
        CORRAL_WHY_MAP(X)
#undef X
    };

    for (size_t i = 0; i < ARRAY_SIZE(whys); i++) {
        size_t count = count_unchanged_steps(plan, whys[i]);

        if (count > 0) {
            (void)printf("%zu skipped: %s\n", count, corral_why_text(whys[i]));
        }
    }
}

static void print_plan(const struct plan_job *job)
{
    const struct corral_plan *plan = job->plan;
    size_t acls = count_steps(plan, CORRAL_STEP_SET_ACL);
    char extent[sizeof("18446744073709551615 transactions")] =
        "one transaction";

    if (job->cli->json) {
        struct json json = cli_json_begin("path", job->history.path);

        json_plan(&json, plan, cli_has_opt(job->args, 'p'));
        cli_print_json(&json);
        return;
    }
    for (size_t i = 0; i < plan->steps_count; i++) {
        print_plan_step(job, &plan->steps[i]);
    }
    if (plan->cause != NULL && plan->changes > 0) {
        (void)puts(job->options.kind == CORRAL_PLAN_UNDO
                       ? "The transaction to undo includes this change:"
                       : "The deletion started with:");
        cli_print_change(job->cli, plan->cause);
    }
    if (corral_plan_transactions(plan) > 1) {
        (void)snprintf(extent, sizeof(extent), "%zu transactions",
                       corral_plan_transactions(plan));
    }
    if (plan->changes > 0) {
        (void)printf("Plan to revert to 0x%" PRIx64
                     " in %s: %zu to create, %zu to set, %zu to delete, %zu to "
                     "skip.\n",
                     (uint64_t)plan->zxid, extent,
                     count_steps(plan, CORRAL_STEP_CREATE),
                     count_steps(plan, CORRAL_STEP_SET),
                     count_steps(plan, CORRAL_STEP_DELETE),
                     count_steps(plan, CORRAL_STEP_STAYS));
    }
    if (plan->steps_count > STEPS_ON_A_SCREEN) {
        print_unchanged_summary(plan);
    }
    if (corral_plan_transactions(plan) > 1) {
        (void)fputs("The plan is too large to be atomic. If it is interrupted, "
                    "run the same command again",
                    stdout);
        if (job->options.kind != CORRAL_PLAN_UNDO) {
            (void)printf(" with --at 0x%" PRIx64, (uint64_t)plan->zxid);
        }
        (void)puts(
            job->options.kind == CORRAL_PLAN_REVERT
                ? ".\nThe second run also reverts the changes that clients "
                  "have made in the meantime."
                : ".");
    }
    if (acls > 0) {
        (void)printf("ACLs to set: %zu.\n", acls);
    }
    (void)fflush(stdout);
}

/* ---- suggested alternatives ---------------------------------------------- */

/* Returns the deepest common ancestor of the znodes that the plan restores. The
 * caller must free the result. */
static char *find_common_ancestor(const struct corral_plan *plan)
{
    struct slice top = {0};

    for (size_t i = 0; i < plan->steps_count; i++) {
        struct slice path = slice_from_text(plan->steps[i].path);

        if (plan->steps[i].action == CORRAL_STEP_STAYS ||
            plan->steps[i].action == CORRAL_STEP_DELETE ||
            plan->steps[i].why == CORRAL_WHY_PARENT) {
            continue;
        }
        top = slice_is_absent(top) ? path : top;
        while (top.len > 1 && !path_is_within(path, top)) {
            top = path_parent(top);
        }
    }
    return text_copy(top);
}

/* Returns true if the transaction that deleted the znode plan->cause also
 * deleted the parent of that znode, as an atomic deleteall does. */
static bool deleted_with_parent(const struct corral_plan *plan)
{
    struct slice path = slice_from_text(plan->cause->path);

    for (size_t i = 0; i < plan->steps_count && path.len > 1; i++) {
        const struct corral_step *step = &plan->steps[i];

        if (slice_equal_text(path_parent(path), step->path)) {
            return step->action == CORRAL_STEP_CREATE &&
                   step->why != CORRAL_WHY_PARENT;
        }
    }
    return false;
}

/* Suggests "revert --deleted" if the undone transaction deleted a znode whose
 * children were deleted earlier. Undoing the last transaction of a non-atomic
 * deleteall restores only the root of the subtree, and not its descendants. */
static void suggest_revert_deleted(const struct plan_job *job)
{
    const struct corral_plan *plan = job->plan;
    const struct corral_entry *cause = plan->cause;
    struct buf quoted = {0};

    if (job->options.kind != CORRAL_PLAN_UNDO ||
        cause->kind != CORRAL_ENTRY_DELETED || cause->stat.cversion <= 0 ||
        cause->stat.pzxid == cause->zxid) {
        return;
    }
    if (deleted_with_parent(plan)) {
        /* The last batch of a deletion looks like an atomic deletion. */
        char *top = find_common_ancestor(plan);

        cli_word_quote(&quoted, top);
        cli_notice(job->cli,
                   "if the subtree was deleted in several transactions, "
                   "restore all of it with: corral revert --deleted %s",
                   buf_text(&quoted));
        mem_free(top);
    } else {
        cli_word_quote(&quoted, cause->path);
        cli_notice(job->cli,
                   "the znode's children were deleted by other transactions; "
                   "to restore them too, run: corral revert --deleted %s",
                   buf_text(&quoted));
    }
    buf_deinit(&quoted);
}

static void print_suggestions(const struct plan_job *job)
{
    const struct corral_plan *plan = job->plan;

    suggest_revert_deleted(job);
    /* Warn that the plan may be incomplete, because the search for a deletion
     * skips znodes that this client cannot read. */
    if (job->options.kind == CORRAL_PLAN_UNDELETE && plan->cause != NULL &&
        plan->cause->session == 0 &&
        (plan->cause->flags & CORRAL_ENTRY_BY_SERVER) == 0) {
        cli_notice(
            job->cli,
            "the plan omits any deleted znodes that you may not read; to "
            "include them as the superuser " CLI_AS_OPERATOR);
    }
}

/* ---- applying the plan --------------------------------------------------- */

static int report_plan_failure(const struct plan_job *job)
{
    const struct corral_plan *plan = job->plan;
    const char *what = job->history.what;
    int status = cli_exit_status(plan->code);
    char *text;

    if (plan->reason[0] == '\0' ||
        (plan->code == CORRAL_QUOTA_EXCEEDED && plan->applied == 0)) {
        return cli_fail(job->cli, plan->code, what, job->history.path);
    }
    text = text_printf("%s: %s%s", what,
                       plan->applied == 0 && status != CLI_UNREACHABLE
                           ? "nothing was changed: "
                           : "",
                       plan->reason);
    (void)cli_fail_with_text(job->cli, plan->code, text, NULL);
    mem_free(text);
    return status;
}

static int report_no_changes(const struct plan_job *job)
{
    const struct corral_plan *plan = job->plan;
    int code = count_unchanged_steps(plan, CORRAL_WHY_UNREADABLE) > 0
                   ? CORRAL_NO_AUTH
                   : CORRAL_INVALID_STATE;

    if (plan->steps_count == 0 && job->options.moment == CORRAL_AT_TIME &&
        job->options.at > clock_wall_ms()) {
        return cli_error(job->cli, CLI_USAGE,
                         "revert: nothing was changed: --at is in the future "
                         "(times without a time zone are local)");
    }
    if (plan->steps_count == 0) {
        cli_notice(
            job->cli, "nothing to do: no differences from zxid 0x%" PRIx64 "%s",
            (uint64_t)plan->zxid,
            job->options.kind == CORRAL_PLAN_REVERT && job->options.depth == 0
                ? " (use -R to include descendants)"
                : "");
        return CLI_OK;
    }
    for (size_t i = 0; i < plan->steps_count; i++) {
        code = plan->steps[i].why == CORRAL_WHY_CHANGED ? CORRAL_BAD_VERSION
                                                        : code;
    }
    return cli_error(
        job->cli, cli_exit_status(code),
        "%s: nothing was changed: every step of the plan was skipped",
        job->history.what);
}

static int apply_plan(struct plan_job *job)
{
    struct cli *cli = job->cli;
    size_t planned = job->plan->changes;
    int code = corral_plan_apply_wait(job->history.client, job->plan);

    if (job->plan->code != code) { /* The plan was not sent to the server. */
        return cli_fail(cli, code, job->history.what, job->history.path);
    }
    if (cli->json) {
        print_plan(job);
    } else if (job->plan->applied != 0 && code == CORRAL_OK) {
        (void)printf("Applied at zxid 0x%" PRIx64 ".\n",
                     (uint64_t)job->plan->applied);
    }
    if (!cli->json && job->plan->changes < planned) {
        cli_notice(cli,
                   "znodes skipped because other clients created them in the "
                   "meantime: %zu",
                   planned - job->plan->changes);
    }
    return code == CORRAL_OK ? CLI_OK : report_plan_failure(job);
}

static int show_and_apply(struct plan_job *job)
{
    const struct corral_plan *plan = job->plan;
    struct cli *cli = job->cli;
    bool dry = cli_has_opt(job->args, OPTION_DRY_RUN);
    bool at_once = cli_has_opt(job->args, 'y') && !dry &&
                   plan->code == CORRAL_OK && plan->changes > 0;
    int status;

    if (job->options.kind != CORRAL_PLAN_UNDO) {
        cli_report_resolved_zxid(
            cli, &(struct moment){job->options.moment, job->options.at},
            plan->zxid, plan->notes);
    }
    /* With --json and --yes, the plan is printed later, together with its
     * outcome. */
    if (!cli->json || !at_once) {
        print_plan(job);
    }
    if (!cli->json) {
        print_suggestions(job);
    }
    if (plan->code != CORRAL_OK) {
        return report_plan_failure(job);
    }
    if (plan->changes == 0) {
        return report_no_changes(job);
    }
    status = at_once || dry ? CLI_OK : cli_confirm(cli, job->history.what);
    return status != CLI_OK || dry ? status : apply_plan(job);
}

static int run_plan(struct cli *cli, const struct cli_args *args,
                    const char *path, const struct corral_plan_options *options)
{
    struct plan_job job = {.cli = cli,
                           .args = args,
                           .history = {.what = args->name,
                                       .path = path,
                                       .attempt = make_plan,
                                       .arg = &job},
                           .options = *options};
    int status = cli_history_query(cli, &job.history);

    if (status == CLI_OK) {
        status = show_and_apply(&job);
    } else if (status == CLI_UNKNOWN && options->moment == CORRAL_AT_NOW &&
               !cli->json) {
        cli_notice(cli, "if the znode was removed by a restore or during a gap "
                        "in the history, add --at with the last zxid before "
                        "that restore or gap");
    }
    corral_plan_free(job.plan);
    cli_history_deinit(&job.history);
    return status;
}

static int run_undo(struct cli *cli, const struct cli_args *args)
{
    struct moment moment = {.kind = CORRAL_AT_ZXID};

    if (cli_parse_decimal_zxid(args->words[0], &moment.at) ==
            CLI_NOT_DECIMAL_ZXID &&
        (parse_point_in_time(args->words[0], 0, &moment) != NULL ||
         moment.kind != CORRAL_AT_ZXID)) {
        return cli_error_about(cli, CLI_USAGE,
                               "undo: invalid zxid (expected a value such as "
                               "0x100000017 or 4294967319)",
                               args->words[0]);
    }
    return run_plan(cli, args, args->count > 1 ? args->words[1] : "/",
                    &(struct corral_plan_options){.kind = CORRAL_PLAN_UNDO,
                                                  .moment = moment.kind,
                                                  .at = moment.at});
}

static int run_revert(struct cli *cli, const struct cli_args *args)
{
    bool deleted = cli_has_opt(args, OPTION_DELETED);
    struct moment moment;
    int status = cli_parse_time_option(cli, args, CLI_OPTION_AT, &moment);

    if (status != CLI_OK) {
        return status;
    }
    if (moment.kind == CORRAL_AT_NOW &&
        (!deleted || cli_has_opt(args, CLI_OPTION_AT))) {
        return cli_error(
            cli, CLI_USAGE,
            "revert: specify an earlier point in time with --at, or use "
            "--deleted alone to restore the most recent deletion");
    }
    return run_plan(
        cli, args, args->words[0],
        &(struct corral_plan_options){
            .kind = deleted ? CORRAL_PLAN_UNDELETE : CORRAL_PLAN_REVERT,
            .moment = moment.kind,
            .at = moment.at,
            .depth =
                deleted || cli_has_opt(args, 'R') ? CORRAL_ALL_DEPTHS : 0});
}

const struct cli_command cli_revert_commands[] = {
    {"undo", "[--yes | --dry-run] [-p] ZXID [PATH]",
     "Undo one transaction, keeping later changes.", undo_options, 1, 2,
     run_undo, CLI_ADMIN, .example = "undo 0x100000017",
     .notes =
         "With PATH, only the changes at or below that path are undone. The "
         "command shows a plan, which lists the writes that will reverse the "
         "transaction, and asks for confirmation. The plan skips znodes that "
         "have changed since the transaction. If a znode in the plan changes "
         "before you confirm, the command fails with exit status 5.\n"},
    {"revert", "[--yes | --dry-run] [-p] [-R] --at TIME|ZXID | --deleted PATH",
     "Restore a znode or subtree to an earlier state.", revert_options, 1, 1,
     run_revert, CLI_ADMIN | CLI_OVERWRITES,
     .example = "revert --deleted /app"},
    {0}};
