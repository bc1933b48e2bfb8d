/* Implements the "corral subtree-acl" commands. The code and the output call a
 * subtree ACL a fence, and a subtree ACL in dry-run mode a trial. */
#include "tools/corral/ensemble/fence.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/fence_change.h"
#include "admin/path_text.h"
#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "proto/path.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

enum { OPTION_TRIAL = CLI_OPTION_LAST };

static const struct cli_option remove_options[] = {
    {OPTION_TRIAL, "dry-run-acl", .help = "Remove only the dry-run ACL"}, {0}};

char *cli_prepend_chroot(const struct cli *cli, const char *path)
{
    const char *chroot = cli_get_chroot(cli);

    return path_text_rebase(path, "/", chroot[0] == '\0' ? "/" : chroot);
}

int cli_fences_read(struct cli *cli, const char *path, struct fence_list *list)
{
    int status, code;
    struct corral *client = cli_get_root_client(cli, &status);
    char *whole;

    if (client == NULL) {
        return CORRAL_CONNECTION_LOSS;
    }
    whole = cli_prepend_chroot(cli, path);
    code = fence_list_read_wait(client, whole, list);
    mem_free(whole);
    return code;
}

static int report_fence_error(const struct cli *cli,
                              const struct cli_args *args, int code,
                              const char *why)
{
    char *text;
    int status;

    if (code == CORRAL_NO_AUTH) {
        return cli_fail_needs_superuser(cli, args->name);
    }
    if (why == NULL) {
        return cli_fail(cli, code, args->name, NULL);
    }
    text = text_printf("%s: %s", args->name, why);
    status = cli_fail_with_text(cli, code, text, NULL);
    mem_free(text);
    return status;
}

/* ---- set, try, remove ---------------------------------------------------- */

/* Parses the arguments after the path into one ACL. Each argument holds one or
 * more entries. Returns CLI_USAGE after reporting an error. */
static int parse_acl_arguments(struct cli *cli, const struct cli_args *args,
                               struct cli_acl *acl)
{
    struct buf all = {0};
    int status = CLI_OK;

    *acl = (struct cli_acl){0};
    for (int i = 1; i < args->count && status == CLI_OK; i++) {
        /* Validate each argument separately first. After joining, an invalid
         * argument could be parsed as part of the next entry. */
        status = cli_read_fence_acl(cli, args->words[i], acl);
        for (size_t k = 0; k < acl->list.count; k++) {
            const struct corral_acl *entry = &acl->list.items[k];
            char perms[6];

            acl_perms_format(entry->perms, perms);
            buf_printf(&all, "%s%s:%s:%s", all.len > 0 ? "," : "",
                       entry->scheme, entry->id, perms);
        }
        cli_acl_deinit(acl);
    }
    if (status == CLI_OK && all.len > 0) {
        status = cli_read_fence_acl(cli, buf_text(&all), acl);
    }
    buf_deinit(&all);
    return status;
}

static const char *describe_fence_change(const struct fence_change *change)
{
    switch (change->action) {
        case FENCE_SET:
            return change->had[FENCE_ENFORCED] ? "subtree ACL replaced"
                                               : "subtree ACL is now enforced";
        case FENCE_ENFORCE:
            return "dry-run ACL is now enforced";
        case FENCE_TRY:
            return "dry run started ('corral subtree-acl list' shows the "
                   "requests that would be denied; 'corral subtree-acl set' "
                   "without an ACL enforces it)";
        case FENCE_REMOVE:
        case FENCE_REMOVE_TRIAL:
            break;
    }
    if (!change->had[FENCE_ENFORCED]) {
        return "dry-run ACL removed";
    }
    return change->action == FENCE_REMOVE_TRIAL
               ? "dry-run ACL removed; the subtree ACL is still enforced"
           : change->had[FENCE_TRIAL] ? "subtree ACL and dry-run ACL removed"
                                      : "subtree ACL removed";
}

static void print_fence_change(struct cli *cli, struct corral *client,
                               const char *path,
                               const struct fence_change *change)
{
    if (cli->json) {
        struct json json = cli_json_begin("path", path);

        json_bool(&json, "had_fence", change->had[FENCE_ENFORCED]);
        json_bool(&json, "had_trial", change->had[FENCE_TRIAL]);
        cli_print_json(&json);
        return;
    }
    cli_notice(cli, "%.512s: %s", path, describe_fence_change(change));
    /* Warn if the znode does not exist, because a misspelled path would leave
     * the intended subtree unprotected. */
    if ((change->acl.count > 0 || change->action == FENCE_ENFORCE) &&
        corral_exists_wait(client, change->path, NULL, NULL) ==
            CORRAL_NO_NODE) {
        cli_notice(cli, "%.512s: warning: the znode does not exist yet", path);
    }
}

static int run_fence_change(struct cli *cli, const struct cli_args *args,
                            enum fence_action action)
{
    const char *path = args->words[0];
    char *whole =
        path[0] == '/' ? cli_prepend_chroot(cli, path) : mem_copy_text(path);
    const char *problem = fence_validate_path(whole);
    struct corral *client = NULL;
    struct cli_acl acl = {0};
    int status = problem != NULL
                     ? cli_error_about(cli, CLI_USAGE, problem, path)
                     : parse_acl_arguments(cli, args, &acl);

    if (status == CLI_OK) {
        client = cli_get_root_client(cli, &status);
    }
    if (client != NULL) {
        struct fence_change change = {
            .action = action, .path = whole, .acl = acl.list};
        int code = fence_change_wait(client, &change);

        if (code == CORRAL_OK) {
            print_fence_change(cli, client, path, &change);
        } else {
            status = report_fence_error(cli, args, code, change.why);
        }
    }
    cli_acl_deinit(&acl);
    mem_free(whole);
    return status;
}

static int run_set(struct cli *cli, const struct cli_args *args)
{
    return run_fence_change(cli, args,
                            args->count > 1 ? FENCE_SET : FENCE_ENFORCE);
}

static int run_fence_dry_run(struct cli *cli, const struct cli_args *args)
{
    return run_fence_change(cli, args, FENCE_TRY);
}

static int run_remove(struct cli *cli, const struct cli_args *args)
{
    return run_fence_change(cli, args,
                            cli_has_opt(args, OPTION_TRIAL) ? FENCE_REMOVE_TRIAL
                                                            : FENCE_REMOVE);
}

/* ---- list ---------------------------------------------------------------- */

static void print_denied_requests(const struct cli *cli,
                                  const struct listed_fence *fence)
{
    const char *verb =
        fence->kind == FENCE_TRIAL ? "would have denied" : "denied";
    int64_t others = fence->refused;

    if (fence->refused == 0) {
        (void)printf("    %s no requests\n", verb);
        return;
    }
    (void)printf("    %s %" PRId64 " request%s:\n", verb, fence->refused,
                 fence->refused == 1 ? "" : "s");
    for (size_t i = 0; i < fence->clients_count; i++) {
        (void)printf("    %8" PRId64 "  ", fence->clients[i].requests);
        cli_println(cli, CLI_PLAIN, fence->clients[i].name);
        others -= fence->clients[i].requests;
    }
    if (others > 0) {
        (void)printf("    %8" PRId64 "  others\n", others);
    }
}

/* Prints a fence with its ACL in the argument syntax of "corral subtree-acl
 * set". */
static void print_fence(const struct cli *cli, const char *path,
                        const struct listed_fence *fence)
{
    struct buf words = {0};

    for (size_t i = 0; i < fence->node->acl_count; i++) {
        const struct corral_acl *entry = &fence->node->acl[i];
        char perms[6], *word;

        acl_perms_format(entry->perms, perms);
        word = text_printf("%s:%s:%s", entry->scheme, entry->id, perms);
        buf_append_text(&words, " ");
        cli_word_quote(&words, word);
        mem_free(word);
    }
    cli_print(cli, CLI_BLUE, path);
    (void)fputs(fence->kind == FENCE_TRIAL ? "  trial " : "  fence ", stdout);
    cli_println(cli, CLI_PLAIN, buf_text(&words));
    if (listed_fence_denies_all(fence)) {
        cli_println(cli, CLI_RED,
                    "    only superusers have access, because a newer release "
                    "created this subtree ACL; set it again");
    }
    print_denied_requests(cli, fence);
    buf_deinit(&words);
}

static void print_fences(const struct cli *cli, const struct fence_list *list)
{
    char *root = cli_prepend_chroot(cli, "/");

    for (size_t i = 0; i < list->count; i++) {
        const struct listed_fence *fence = &list->items[i];
        char *path;

        if (!path_text_is_within(fence->path, root)) {
            (void)fflush(stdout);
            cli_notice(cli, "a %s exists above the chroot, at %.512s",
                       fence->kind == FENCE_TRIAL ? "dry-run subtree ACL"
                                                  : "subtree ACL",
                       fence->path);
            continue;
        }
        path = path_text_rebase(fence->path, root, "/");
        if (cli->json) {
            struct json json = cli_json_begin("path", path);

            listed_fence_write_json(fence, true, &json);
            cli_print_json(&json);
        } else {
            print_fence(cli, path, fence);
        }
        mem_free(path);
    }
    mem_free(root);
}

static int print_fences_with_counts(struct cli *cli, struct fence_list *list)
{
    struct reports reports;
    int status = cli_fetch_reports(cli, ZK_OP_LOAD, FENCES_QUERY, &reports);

    if (status == CLI_OK) {
        fence_list_add_denials(list, &reports);
        print_fences(cli, list);
        status = cli_check_reports(
            cli, "subtree-acl list: cannot count denied requests", &reports);
        reports_deinit(&reports);
    }
    return status;
}

static int run_list(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->count > 0 ? args->words[0] : "/";
    struct fence_list list = {0};
    int status = CLI_OK, code;

    if (!path_is_valid(slice_from_text(path))) {
        return cli_error_about(cli, CLI_USAGE, "invalid path", path);
    }
    if (cli_get_root_client(cli, &status) == NULL) {
        return status;
    }
    code = cli_fences_read(cli, path, &list);
    if (code != CORRAL_OK) {
        status =
            report_fence_error(cli, args, code, fence_list_explain_error(code));
    } else if (list.count > 0) {
        status = print_fences_with_counts(cli, &list);
    } else if (strcmp(path, "/") != 0) {
        status = cli_fail_with_text(
            cli, CORRAL_NO_NODE,
            "no subtree ACL found above, at or below this path", path);
    } else if (!cli->json) {
        cli_notice(cli, "no subtree ACLs found");
    }
    fence_list_deinit(&list);
    return status;
}

#define ACL_NOTES                                                           \
    "Each ACL is SCHEME:ID:PERMS (see 'corral help acl'). For example:\n"   \
    "\n"                                                                    \
    "    digest:USER:PASSWORD:cdrwa  sasl:USER:cdrwa  x509:CN=NAME:cdrwa\n" \
    "    ip:10.0.1.0/24:r  world:anyone:r\n"

const struct cli_command cli_fence_commands[] = {
    {"subtree-acl set", "PATH [ACL...]", "Restrict access to a whole subtree.",
     NULL, 1, -1, run_set, CLI_ADMIN | CLI_OVERWRITES,
     .example = "subtree-acl set /shop digest:shop:secret:cdrwa",
     .notes = ACL_NOTES
     "\n"
     "The command replaces the path's subtree ACL and removes its dry-run ACL. "
     "If you omit the ACL, the dry-run ACL becomes the enforced subtree "
     "ACL.\n"},
    {"subtree-acl dry-run", "PATH ACL...",
     "Test a subtree ACL without denying requests.", NULL, 2, -1,
     run_fence_dry_run, CLI_ADMIN | CLI_OVERWRITES,
     .example = "subtree-acl dry-run /shop ip:10.0.1.0/24:cdrwa",
     .notes = "The servers store the ACL and count the requests that it would "
              "deny. To see the counts, run 'corral subtree-acl list'. To "
              "enforce the ACL, run 'corral subtree-acl set PATH'. For the "
              "syntax of an ACL, see 'corral help acl'.\n"},
    {"subtree-acl list", "[PATH]",
     "List subtree ACLs and the requests that they deny.", NULL, 0, 1, run_list,
     CLI_ADMIN | CLI_INSPECTS, .example = "subtree-acl list",
     .notes = "With PATH, the list covers only PATH, its ancestors and its "
              "descendants. If that list is empty and PATH is not /, the exit "
              "status is 3. If a server did not respond, the status is 1.\n"},
    {"subtree-acl remove", "[--dry-run-acl] PATH",
     "Remove a path's subtree ACL and dry-run ACL.", remove_options, 1, 1,
     run_remove, CLI_ADMIN | CLI_OVERWRITES,
     .example = "subtree-acl remove /shop"},
    {0}};
