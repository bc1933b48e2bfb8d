/* Implements "corral quota set", "list" and "delete". */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/quota.h"
#include "base/mem.h"
#include "tools/corral/ensemble/quota.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/text.h"

/* Defines an option that sets a limit. The value -1 removes the limit. */
#define LIMIT(id, name, value, type, text) \
    CLI_ROW(id, name, value, type, .min = -1, .max = INT64_MAX, .help = (text))

const struct cli_option cli_quota_options[] = {
    LIMIT('n', "count", "COUNT", CLI_INT, "Soft limit on the number of znodes"),
    LIMIT('b', "bytes", "BYTES", CLI_SIZE_LIMIT,
          "Soft limit on the data size, in bytes"),
    LIMIT('N', "hard-count", "COUNT", CLI_INT,
          "Hard limit on the number of znodes"),
    LIMIT('B', "hard-bytes", "BYTES", CLI_SIZE_LIMIT,
          "Hard limit on the data size, in bytes"),
    {0}};

const struct cli_option cli_quota_delete_options[] = {
    {'n', "count", .help = ""},
    {'b', "bytes", .help = ""},
    {'N', "hard-count", .help = ""},
    {'B', "hard-bytes",
     .help = "Remove only the specified limits (default: all)"},
    {0}};

/* Returns path with the chroot applied. The caller must free the result.
 * Returns NULL after reporting an error. */
static char *full_quota_path(struct cli *cli, const char *path)
{
    bool root = strcmp(path, "/") == 0;

    if (path[0] != '/') {
        (void)cli_error_about(cli, CLI_USAGE, "invalid path", path);
        return NULL;
    }
    if (root && cli_get_chroot(cli)[0] == '\0') {
        (void)cli_error(cli, CLI_USAGE,
                        "quota: the root znode cannot have a quota");
        return NULL;
    }
    return text_printf("%s%s", cli_get_chroot(cli), root ? "" : path);
}

/* Reports the error, if any, from changing a quota, and returns the exit
 * status. */
static int report_change_result(struct cli *cli, const struct cli_args *args,
                                int code)
{
    int status;

    if (code != CORRAL_NO_AUTH) {
        return cli_fail(cli, code, "quota", args->words[0]);
    }
    status = cli_fail_needs_admin_with(cli, args->name, QUOTA_PERMISSIONS);
    if (!cli->json) {
        cli_notice(cli, QUOTA_HARD_PERMISSION);
    }
    return status;
}

/* ---- set ----------------------------------------------------------------- */

/* Returns true if the command line names at least one limit. */
static bool has_limit_option(const struct cli_args *args)
{
    return cli_has_opt(args, 'n') || cli_has_opt(args, 'b') ||
           cli_has_opt(args, 'N') || cli_has_opt(args, 'B');
}

int cli_quota_set(struct cli *cli, const struct cli_args *args)
{
    const struct quota limits = {
        .count = cli_opt_number(args, 'n', QUOTA_KEEP),
        .bytes = cli_opt_number(args, 'b', QUOTA_KEEP),
        .hard_count = cli_opt_number(args, 'N', QUOTA_KEEP),
        .hard_bytes = cli_opt_number(args, 'B', QUOTA_KEEP)};
    char *full = full_quota_path(cli, args->words[0]);
    struct corral *client = NULL;
    int status = full == NULL ? CLI_USAGE : CLI_OK;

    if (status == CLI_OK && !has_limit_option(args)) {
        status = cli_error(cli, CLI_USAGE,
                           "quota set: missing limit: specify -n, -b, -N or -B "
                           "(-1 removes a limit)");
    }
    if (status == CLI_OK) {
        client = cli_get_root_client(cli, &status);
    }
    if (client != NULL) {
        int code =
            quota_set_wait(client, full, &limits, cli_reset_result_slot(cli));

        status = code == CORRAL_UNIMPLEMENTED && cli->answer != NULL &&
                         cli->answer->path != NULL
                     ? cli_error_about(cli, CLI_FAILED, QUOTA_NESTED,
                                       cli->answer->path)
                     : report_change_result(cli, args, code);
    }
    mem_free(full);
    return cli_print_done(cli, status, args->words[0]);
}

/* ---- list ---------------------------------------------------------------- */

static void print_limit_usage(const char *name, int64_t value, int64_t used)
{
    if (value >= 0) {
        (void)printf("  %s=%" PRId64 "/%" PRId64, name, used, value);
    }
}

static int report_quota_error(const struct cli *cli, int code, const char *path)
{
    return code == CORRAL_NO_NODE
               ? cli_fail_with_text(cli, code, "quota not found", path)
               : cli_fail(cli, code, "quota", path);
}

static int print_quota(struct cli *cli, struct corral *client, const char *full)
{
    struct quota_state quota;
    const struct quota *limit = &quota.limits, *used = &quota.used;
    const char *path = full + strlen(cli_get_chroot(cli));
    int code = quota_get_wait(client, full, &quota);

    path = path[0] == '\0' ? "/" : path;
    if (code != CORRAL_OK) {
        return report_quota_error(cli, code, path);
    }
    if (cli->json) {
        struct json json = cli_json_begin("path", path);

        quota_write_json(&quota, &json);
        cli_print_json(&json);
    } else {
        cli_print(cli, CLI_BLUE, path);
        print_limit_usage("nodes", limit->count, used->count);
        print_limit_usage("bytes", limit->bytes, used->bytes);
        print_limit_usage("hard-nodes", limit->hard_count, used->count);
        print_limit_usage("hard-bytes", limit->hard_bytes, used->bytes);
        (void)fputs(quota_has_limit(limit) ? "" : "  no limits", stdout);
        (void)putchar('\n');
    }
    return CLI_OK;
}

/* Prints a notice for each quota on an ancestor, because any of them can cause
 * a write to be rejected. */
static void print_ancestor_quotas(struct cli *cli, struct corral *client,
                                  const char *full)
{
    size_t top = strlen(cli_get_chroot(cli));
    struct quota_list quotas = {0};

    (void)fflush(stdout);
    (void)quota_list_covering_wait(client, full, &quotas);
    for (size_t i = 0; i < quotas.count; i++) {
        const char *path = quotas.items[i].path;

        if (strlen(path) >= top && strcmp(path, full) != 0) {
            cli_notice(
                cli, "this path is subject to the quota on its ancestor %.512s",
                path[top] == '\0' ? "/" : path + top);
        }
    }
    quota_list_deinit(&quotas);
}

/* Prints all quotas. Quotas that a fence (subtree ACL) hides from this client
 * are reported as errors and skipped. */
static int print_all_quotas(struct cli *cli, struct corral *client)
{
    char *top = text_printf(QUOTA_ROOT "%s", cli_get_chroot(cli));
    struct cli_paths paths = {0};
    int status = cli_collect_subtree_paths(cli, client, top, &paths);
    bool go_on = status == CLI_OK || status == CLI_NO_AUTH;

    for (size_t i = 0; i < paths.count && go_on; i++) {
        if (strcmp(strrchr(paths.items[i], '/'), QUOTA_LIMITS) == 0) {
            int put;

            *strrchr(paths.items[i], '/') = '\0';
            put = print_quota(cli, client, paths.items[i] + strlen(QUOTA_ROOT));
            go_on = put == CLI_OK;
            status = go_on ? status : put;
        }
    }
    cli_paths_deinit(&paths);
    mem_free(top);
    return status;
}

int cli_quota_list(struct cli *cli, const struct cli_args *args)
{
    /* List all quotas if no path is given. "/" also means all quotas, except
     * under a chroot, because the real root cannot have a quota. */
    bool all = args->count == 0 || (strcmp(args->words[0], "/") == 0 &&
                                    cli_get_chroot(cli)[0] == '\0');
    char *full = all ? NULL : full_quota_path(cli, args->words[0]);
    int status = CLI_USAGE;
    struct corral *client =
        all || full != NULL ? cli_get_root_client(cli, &status) : NULL;

    if (client != NULL && all) {
        status = print_all_quotas(cli, client);
    } else if (client != NULL) {
        status = print_quota(cli, client, full);
        if (!cli->json) {
            print_ancestor_quotas(cli, client, full);
        }
    }
    mem_free(full);
    return status;
}

/* ---- delete -------------------------------------------------------------- */

/* Removes only the limits named on the command line, by setting them to -1. */
static int delete_named_limits(struct cli *cli, const struct cli_args *args)
{
    struct cli_args set = *args;

    for (size_t i = 0; i < CLI_OPTIONS_MAX; i++) {
        set.numbers[i] = -1;
    }
    return cli_quota_set(cli, &set);
}

static int delete_all_limits(struct cli *cli, const struct cli_args *args)
{
    char *full = full_quota_path(cli, args->words[0]);
    int status;
    struct corral *client;

    if (full == NULL) {
        return CLI_USAGE;
    }
    client = cli_get_root_client(cli, &status);
    if (client != NULL) {
        int code = quota_delete_wait(client, full);

        status = code == CORRAL_NO_NODE
                     ? report_quota_error(cli, code, args->words[0])
                     : report_change_result(cli, args, code);
    }
    mem_free(full);
    return cli_print_done(cli, status, args->words[0]);
}

int cli_quota_delete(struct cli *cli, const struct cli_args *args)
{
    return has_limit_option(args) ? delete_named_limits(cli, args)
                                  : delete_all_limits(cli, args);
}
