/* Implements "corral quota set", "list" and "delete", which edit the znodes
 * below /zookeeper/quota. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/admin/fence_list.h"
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

/* Returns the path of the znode that holds the quota for path, including the
 * chroot. The caller must free the result. Returns NULL after reporting an
 * error. */
static char *quota_node_path(struct cli *cli, const char *path)
{
    char *node;

    if (path[0] != '/') {
        (void)cli_error_about(cli, CLI_USAGE, "invalid path", path);
        return NULL;
    }
    node = text_printf(QUOTA_ROOT "%s%s", cli_get_chroot(cli),
                       strcmp(path, "/") == 0 ? "" : path);
    if (strcmp(node, QUOTA_ROOT) == 0) {
        (void)cli_error(cli, CLI_USAGE,
                        "quota: the root znode cannot have a quota");
        mem_free(node);
        return NULL;
    }
    return node;
}

static bool is_limits_node(const char *path)
{
    return slice_ends_with(slice_from_text(path), SLICE_LITERAL(QUOTA_LIMITS));
}

/* Reads a quota's limits or its current usage, depending on whether child is
 * QUOTA_LIMITS or QUOTA_STATS. */
static int read_quota(struct cli *cli, struct corral *client, const char *node,
                      const char *child, struct quota *quota)
{
    char *path = text_printf("%s%s", node, child);
    int code = corral_get_wait(client, path, NULL, cli_reset_result_slot(cli));

    if (code == CORRAL_OK) {
        quota_parse(slice_make(cli->answer->data, cli->answer->data_len),
                    quota);
    }
    mem_free(path);
    return code;
}

/* Reports the error, if any, from changing a quota, and returns the exit
 * status. */
static int report_change_result(struct cli *cli, const struct cli_args *args,
                                int code)
{
    return code == CORRAL_NO_AUTH
               ? cli_fail_needs_admin_with(cli, args->name, QUOTA_PERMISSIONS)
               : cli_fail(cli, code, "quota", args->words[0]);
}

/* ---- set ----------------------------------------------------------------- */

struct limits_below {
    /* Path of the quota's own limits znode, which is not a conflict. */
    const char *own;
    char *found;
};

static void find_nested_limits(void *arg, const struct walk_node *node)
{
    struct limits_below *below = arg;

    if (below->found == NULL && is_limits_node(node->path) &&
        strcmp(node->path, below->own) != 0) {
        below->found = mem_copy_text(node->path);
    }
}

static bool server_supports_fences(struct cli *cli, struct corral *client)
{
    int code = client_report_wait(client, ZK_OP_LOAD, FENCES_QUERY, NULL,
                                  cli_reset_result_slot(cli));

    return code == CORRAL_OK || code == CORRAL_NO_AUTH;
}

/* Rejects a quota that is nested above or below another one if the servers do
 * not support fences (subtree ACLs). Such servers check only the nearest quota,
 * so they would not enforce both. */
static int check_no_nested_quota(struct cli *cli, struct corral *client,
                                 const char *node)
{
    char *own = text_printf("%s" QUOTA_LIMITS, node);
    struct limits_below below = {.own = own};
    const struct cli_walk walk = {.path = node,
                                  .what = "quota",
                                  .visit = find_nested_limits,
                                  .arg = &below};
    char *above = mem_copy_text(node);
    int code = CORRAL_NO_NODE;
    int status = CLI_OK;
    char *slash;

    while (below.found == NULL && (slash = strrchr(above, '/')) != NULL &&
           (size_t)(slash - above) > strlen(QUOTA_ROOT)) {
        char *limits;

        *slash = '\0';
        limits = text_printf("%s" QUOTA_LIMITS, above);
        code = corral_exists_wait(client, limits, NULL, NULL);
        if (code == CORRAL_OK) {
            below.found = limits;
        } else {
            mem_free(limits);
        }
    }
    code = corral_exists_wait(client, node, NULL, NULL);
    if (below.found == NULL && code == CORRAL_OK) {
        status = cli_walk(cli, client, &walk);
    }
    if (below.found != NULL && !server_supports_fences(cli, client)) {
        below.found[strlen(below.found) - strlen(QUOTA_LIMITS)] = '\0';
        status = cli_error_about(cli, CLI_FAILED, QUOTA_NESTED,
                                 below.found + strlen(QUOTA_ROOT));
    }
    mem_free(below.found);
    mem_free(above);
    mem_free(own);
    return status;
}

/* Returns true if the command line names at least one limit. */
static bool has_limit_option(const struct cli_args *args)
{
    return cli_has_opt(args, 'n') || cli_has_opt(args, 'b') ||
           cli_has_opt(args, 'N') || cli_has_opt(args, 'B');
}

/* Creates the limits znode and the usage znode in one multi, because servers
 * start counting as soon as the limits exist. */
static int create_limits(struct corral *client, const char *node,
                         struct slice limits)
{
    static const char nothing_yet[] = "count=0,bytes=0";
    char *limits_path = text_printf("%s" QUOTA_LIMITS, node);
    char *stats_path = text_printf("%s" QUOTA_STATS, node);
    const struct corral_op ops[] = {
        {.type = CORRAL_OP_CREATE,
         .path = limits_path,
         .data = limits.ptr,
         .len = limits.len},
        {.type = CORRAL_OP_CREATE,
         .path = stats_path,
         .data = nothing_yet,
         .len = sizeof(nothing_yet) - 1},
    };
    int code = corral_make_path_wait(client, node);

    if (code == CORRAL_OK) {
        code = corral_multi_wait(client, ops, 2, NULL);
    }
    mem_free(limits_path);
    mem_free(stats_path);
    return code;
}

static int set_limits(struct cli *cli, struct corral *client, const char *node,
                      const struct cli_args *args)
{
    struct quota quota = {-1, -1, -1, -1};
    int code = read_quota(cli, client, node, QUOTA_LIMITS, &quota);
    int32_t version = code == CORRAL_OK ? cli->answer->stat->version : -1;
    char *path = text_printf("%s" QUOTA_LIMITS, node);
    struct buf text = {0};

    quota.count = cli_opt_number(args, 'n', quota.count);
    quota.bytes = cli_opt_number(args, 'b', quota.bytes);
    quota.hard_count = cli_opt_number(args, 'N', quota.hard_count);
    quota.hard_bytes = cli_opt_number(args, 'B', quota.hard_bytes);
    quota_format(&quota, &text);
    if (code == CORRAL_OK) {
        code =
            corral_set_wait(client, path, text.data, text.len, version, NULL);
    } else if (code == CORRAL_NO_NODE) {
        code = create_limits(client, node, buf_bytes(&text));
    }
    buf_deinit(&text);
    mem_free(path);
    return report_change_result(cli, args, code);
}

int cli_quota_set(struct cli *cli, const struct cli_args *args)
{
    char *node = quota_node_path(cli, args->words[0]);
    struct corral *client = NULL;
    int status = node == NULL ? CLI_USAGE : CLI_OK;

    if (status == CLI_OK && !has_limit_option(args)) {
        status = cli_error(cli, CLI_USAGE,
                           "quota set: missing limit: specify -n, -b, -N or -B "
                           "(-1 removes a limit)");
    }
    if (status == CLI_OK) {
        client = cli_get_root_client(cli, &status);
    }
    if (client != NULL) {
        status = report_change_result(
            cli, args,
            corral_exists_wait(client, node + strlen(QUOTA_ROOT), NULL, NULL));
    }
    if (status == CLI_OK) {
        status = check_no_nested_quota(cli, client, node);
    }
    if (status == CLI_OK) {
        status = set_limits(cli, client, node, args);
    }
    mem_free(node);
    return cli_print_done(cli, status, args->words[0]);
}

/* ---- list ---------------------------------------------------------------- */

static void print_limit_usage(const char *name, int64_t value, int64_t used)
{
    if (value >= 0) {
        (void)printf("  %s=%" PRId64 "/%" PRId64, name, used, value);
    }
}

static bool has_limit(const struct quota *quota)
{
    return quota->count >= 0 || quota->bytes >= 0 || quota->hard_count >= 0 ||
           quota->hard_bytes >= 0;
}

static int report_quota_error(const struct cli *cli, int code, const char *path)
{
    return code == CORRAL_NO_NODE
               ? cli_fail_with_text(cli, code, "quota not found", path)
               : cli_fail(cli, code, "quota", path);
}

static int print_quota(struct cli *cli, struct corral *client, const char *node)
{
    struct quota limit, used;
    const char *path = node + strlen(QUOTA_ROOT) + strlen(cli_get_chroot(cli));
    int code = read_quota(cli, client, node, QUOTA_LIMITS, &limit);

    path = path[0] == '\0' ? "/" : path;
    if (code == CORRAL_OK) {
        code = read_quota(cli, client, node, QUOTA_STATS, &used);
    }
    if (code != CORRAL_OK) {
        return report_quota_error(cli, code, path);
    }
    if (cli->json) {
        struct json json = cli_json_begin("path", path);

        json_int(&json, "used_count", used.count);
        json_int(&json, "used_bytes", used.bytes);
        json_quota(&json, &limit);
        cli_print_json(&json);
    } else {
        cli_print(cli, CLI_BLUE, path);
        print_limit_usage("nodes", limit.count, used.count);
        print_limit_usage("bytes", limit.bytes, used.bytes);
        print_limit_usage("hard-nodes", limit.hard_count, used.count);
        print_limit_usage("hard-bytes", limit.hard_bytes, used.bytes);
        (void)fputs(has_limit(&limit) ? "" : "  no limits", stdout);
        (void)putchar('\n');
    }
    return CLI_OK;
}

/* Prints a notice for each quota on an ancestor, because any of them can cause
 * a write to be rejected. */
static void print_ancestor_quotas(struct cli *cli, struct corral *client,
                                  char *node)
{
    size_t top = strlen(QUOTA_ROOT) + strlen(cli_get_chroot(cli));
    struct quota limit;
    char *slash;

    (void)fflush(stdout);
    while ((slash = strrchr(node, '/')) >= node + top &&
           slash > node + strlen(QUOTA_ROOT)) {
        *slash = '\0';
        if (read_quota(cli, client, node, QUOTA_LIMITS, &limit) == CORRAL_OK &&
            has_limit(&limit)) {
            cli_notice(
                cli, "this path is subject to the quota on its ancestor %.512s",
                node[top] == '\0' ? "/" : node + top);
        }
    }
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
        if (is_limits_node(paths.items[i])) {
            int put;

            *strrchr(paths.items[i], '/') = '\0';
            put = print_quota(cli, client, paths.items[i]);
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
    char *node = all ? NULL : quota_node_path(cli, args->words[0]);
    int status = CLI_USAGE;
    struct corral *client =
        all || node != NULL ? cli_get_root_client(cli, &status) : NULL;

    if (client != NULL && all) {
        status = print_all_quotas(cli, client);
    } else if (client != NULL) {
        status = print_quota(cli, client, node);
        if (!cli->json) {
            print_ancestor_quotas(cli, client, node);
        }
    }
    mem_free(node);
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
    char *node = quota_node_path(cli, args->words[0]);
    char *limits, *stats;
    int status;
    int code;
    struct corral *client;

    if (node == NULL) {
        return CLI_USAGE;
    }
    client = cli_get_root_client(cli, &status);
    if (client != NULL) {
        limits = text_printf("%s" QUOTA_LIMITS, node);
        stats = text_printf("%s" QUOTA_STATS, node);
        const struct corral_op ops[] = {
            {.type = CORRAL_OP_DELETE, .path = stats, .version = -1},
            {.type = CORRAL_OP_DELETE, .path = limits, .version = -1},
        };

        code = corral_multi_wait(client, ops, 2, NULL);
        status = code == CORRAL_NO_NODE
                     ? report_quota_error(cli, code, args->words[0])
                     : report_change_result(cli, args, code);
        mem_free(limits);
        mem_free(stats);
        /* Delete the quota's znode and its ancestors, up to the first that is
         * not empty. */
        while (code == CORRAL_OK && strcmp(node, QUOTA_ROOT) != 0) {
            code = corral_delete_wait(client, node, -1);
            *strrchr(node, '/') = '\0';
        }
    }
    mem_free(node);
    return cli_print_done(cli, status, args->words[0]);
}

int cli_quota_delete(struct cli *cli, const struct cli_args *args)
{
    return has_limit_option(args) ? delete_named_limits(cli, args)
                                  : delete_all_limits(cli, args);
}
