/* Implements the commands that operate on a single znode: create, get, set,
 * delete, exists, stat, getacl and setacl. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "client-lib/lock_wait.h"
#include "client-lib/recipes/lock/claim_queue.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/history/read_at.h"
#include "tools/corral/output.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/text.h"

#define ACL_NOTES                                                              \
    "The ACL is a comma-separated list of SCHEME:ID:PERMS entries, or one of " \
    "the names 'open', 'read' and 'creator'. See 'corral help acl'.\n"

/* ---- create -------------------------------------------------------------- */

static const struct cli_option create_options[] = {
    CLI_CREATE_OPTIONS,
    {'p', "parents", .help = "create missing parent znodes"},
    CLI_DATA_OPTIONS,
    {0}};

struct corral_create_options
cli_create_options_from_args(const struct cli_args *args)
{
    struct corral_create_options options = {.ttl_ms =
                                                cli_opt_number(args, 't', 0)};
    bool sequential = cli_has_opt(args, 's');

    options.kind =
        cli_has_opt(args, 'c') ? CORRAL_CONTAINER
        : cli_has_opt(args, 'e')
            ? (sequential ? CORRAL_EPHEMERAL_SEQUENTIAL : CORRAL_EPHEMERAL)
        : cli_has_opt(args, 't')
            ? (sequential ? CORRAL_TTL_SEQUENTIAL : CORRAL_TTL)
        : sequential ? CORRAL_PERSISTENT_SEQUENTIAL
                     : CORRAL_PERSISTENT;
    return options;
}

int cli_make_parents(struct cli *cli, struct corral *client, const char *path,
                     const char *what)
{
    char *parent = mem_copy_text(path);
    char *slash = strrchr(parent, '/');
    int status = CLI_OK;

    if (slash != NULL && slash != parent) {
        *slash = '\0';
        status =
            cli_fail(cli, corral_make_path_wait(client, parent), what, parent);
    }
    mem_free(parent);
    return status;
}

/* Prints the path and stat as a JSON object. In text mode, prints only the
 * stat, and only if wanted is true. */
static void print_stat_result(const struct cli *cli, const char *path,
                              const struct corral_stat *stat, bool wanted)
{
    if (cli->json) {
        struct json json = cli_json_begin("path", path);

        if (stat != NULL) {
            json_stat(&json, stat);
        }
        cli_print_json(&json);
    } else if (wanted && stat != NULL) {
        cli_print_stat(cli, stat);
    }
}

/* Reports a create that failed for lack of a parent, and names the highest
 * missing ancestor. */
static int report_missing_parent(struct cli *cli, struct corral *client,
                                 const char *path)
{
    char *parent = mem_copy_text(path), *slash = parent, *cause;
    int status;

    while ((slash = strchr(slash + 1, '/')) != NULL) {
        *slash = '\0';
        if (strchr(slash + 1, '/') == NULL ||
            corral_exists_wait(client, parent, NULL, NULL) == CORRAL_NO_NODE) {
            break;
        }
        *slash = '/';
    }
    /* A top-level znode lacks its parent only if the chroot is missing. */
    cause =
        slash == NULL
            ? text_printf("the chroot %s does not exist", cli_get_chroot(cli))
            : text_printf("parent %s does not exist (use -p)", parent);
    status = cli_fail_because(cli, CORRAL_NO_NODE, "create", path, cause);
    mem_free(cause);
    mem_free(parent);
    return status;
}

/* Reports the result of a conditional update, and returns the exit status.
 * After a version mismatch, reads the current version for the message. */
static int report_update(struct cli *cli, int code, const struct cli_args *args)
{
    bool is_acl = strcmp(args->name, "setacl") == 0;
    const char *path = args->words[0];
    int64_t expected = cli_opt_number(args, 'v', -1);
    int32_t current;
    char cause[128];

    if (code == CORRAL_NOT_EMPTY) {
        return cli_fail_because(cli, code, args->name, path,
                                "the znode is not empty (use deleteall)");
    }
    if (code != CORRAL_BAD_VERSION ||
        corral_exists_wait(cli->client, path, NULL,
                           cli_reset_result_slot(cli)) != CORRAL_OK) {
        return cli_fail(cli, code, args->name, path);
    }
    current = is_acl ? cli->answer->stat->aversion : cli->answer->stat->version;
    if (current == expected) {
        /* Another client changed the znode after the request had failed. */
        return cli_fail(cli, code, args->name, path);
    }
    (void)snprintf(cause, sizeof(cause),
                   "version mismatch: expected version %" PRId64
                   ", but the current version is %" PRId32,
                   expected, current);
    return cli_fail_because(cli, code, is_acl ? "set the ACL of" : args->name,
                            path, cause);
}

static int create_node(struct cli *cli, const struct cli_args *args,
                       const struct cli_data *data,
                       const struct corral_create_options *options)
{
    const char *path = args->words[0];
    int status, code;
    struct corral *client = cli_get_client(cli, &status);

    if (client != NULL && cli_has_opt(args, 'p')) {
        status = cli_make_parents(cli, client, path, "create");
    }
    if (status != CLI_OK) {
        return status;
    }
    if (cli_has_opt(args, 'e') && lock_wait_is_active(client)) {
        (void)cli_report_lock_wait(cli);
    }
    code = corral_create_wait(client, path, data->data, data->len, options,
                              cli_reset_result_slot(cli));
    if (code == CORRAL_NO_NODE && !cli_has_opt(args, 'p')) {
        return report_missing_parent(cli, client, path);
    }
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "create", path);
    }
    if (cli->json) {
        print_stat_result(cli, cli->answer->path, cli->answer->stat, false);
    } else {
        cli_println(cli, CLI_PLAIN, cli->answer->path);
    }
    return CLI_OK;
}

static int run_create(struct cli *cli, const struct cli_args *args)
{
    /* With --file there is no data argument, so the ACL directly follows the
     * path. */
    bool from_file = cli_has_opt(args, 'f');
    const char *word = !from_file && args->count > 1 ? args->words[1] : NULL;
    const char *acl_text = args->count > (from_file ? 1 : 2)
                               ? args->words[from_file ? 1 : 2]
                               : NULL;
    struct corral_create_options options = cli_create_options_from_args(args);
    struct cli_acl acl = {0};
    struct cli_data data;
    int status;

    if (acl_text != NULL) {
        status = cli_read_acl(cli, acl_text, &acl);
        if (status != CLI_OK) {
            return status;
        }
        options.acl = &acl.list;
    }
    status = cli_read_data(cli, args, word, &data);
    if (status == CLI_OK) {
        status = create_node(cli, args, &data, &options);
        mem_free(data.memory);
    }
    if (status == CLI_OK && word == NULL && !from_file && args->dash_is_stdin &&
        cli_stdin_may_have_data()) {
        cli_notice(cli, "create: the znode has no data, because standard input "
                        "was not read (to store the input, use - as DATA)");
    }
    cli_acl_deinit(&acl);
    return status;
}

/* ---- get ----------------------------------------------------------------- */

static const struct cli_option get_options[] = {
    CLI_STAT_OPTION,
    CLI_WATCH_OPTION,
    {CLI_OPTION_HEX, "hex", .help = "print the data as a hex dump"},
    {CLI_OPTION_BASE64, "base64", .help = "print the data in base64"},
    CLI_AT_OPTION,
    {.id = 'x'}, /* zkCli's spelling of --hex. */
    {.id = 'b'}, /* zkCli's spelling of --base64. */
    {0}};

static void print_encoded_data(const struct cli *cli,
                               const struct cli_args *args, struct slice data)
{
    bool hex = cli_has_opt(args, CLI_OPTION_HEX) || cli_has_opt(args, 'x');
    struct buf out;

    if (!hex && !cli_has_opt(args, CLI_OPTION_BASE64) &&
        !cli_has_opt(args, 'b')) {
        cli_print_data(cli, data);
        return;
    }
    cli_ensure_newline();
    buf_init(&out);
    if (hex) {
        cli_hex_dump(&out, data);
    } else {
        base64_encode(&out, data);
        buf_append_text(&out, "\n");
    }
    (void)fwrite(out.data, 1, out.len, stdout);
    buf_deinit(&out);
}

/* Prints the result of the get command. past is NULL unless the znode was read
 * from the history. */
static void print_get_result(const struct cli *cli, const struct cli_args *args,
                             struct slice data, const struct corral_stat *stat,
                             const struct cli_read_at *past)
{
    if (cli->json) {
        struct json json = cli_json_begin("path", args->words[0]);

        json_bytes(&json, "data", data);
        json_stat(&json, stat);
        cli_read_at_add_json(past, &json);
        cli_print_json(&json);
    } else {
        print_encoded_data(cli, args, data);
        if (cli_has_opt(args, 's')) {
            cli_print_stat(cli, stat);
        }
    }
}

static int get_from_history(struct cli *cli, const struct cli_args *args)
{
    struct cli_read_at past;
    int status = cli_read_at_open(cli, args, args->words[0],
                                  CORRAL_HISTORY_VALUES, &past);

    if (past.node != NULL && cli_missing_value_reason(past.node) != NULL) {
        status = cli_error(cli, CLI_UNKNOWN, "get: %.512s: %s", args->words[0],
                           cli_missing_value_reason(past.node));
    } else if (past.node != NULL) {
        print_get_result(cli, args,
                         slice_make(past.node->data, past.node->data_len),
                         &past.node->stat, &past);
    }
    cli_read_at_deinit(&past);
    return status;
}

static int run_get(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    struct corral_watch watch = cli_make_watch(cli);
    int code;

    if (cli_has_opt(args, CLI_OPTION_AT)) {
        return get_from_history(cli, args);
    }
    code = corral_get_wait(cli->client, path,
                           cli_has_opt(args, 'w') ? &watch : NULL,
                           cli_reset_result_slot(cli));
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "get", path);
    }
    print_get_result(cli, args,
                     slice_make(cli->answer->data, cli->answer->data_len),
                     cli->answer->stat, NULL);
    return cli_has_opt(args, 'w') ? cli_wait_for_watch_event(cli) : CLI_OK;
}

/* ---- set, delete --------------------------------------------------------- */

static const struct cli_option set_options[] = {
    CLI_VERSION_OPTION("znode"),
    CLI_STAT_OPTION,
    {.id = 'b'}, /* zkCli's spelling of --base64. */
    CLI_DATA_OPTIONS,
    {0}};
static const struct cli_option version_options[] = {CLI_VERSION_OPTION("znode"),
                                                    {0}};

static int run_set(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    int32_t version = (int32_t)cli_opt_number(args, 'v', -1);
    struct cli_data data;
    struct corral *client = NULL;
    int status;

    if (args->count < 2 && !cli_has_opt(args, 'f')) {
        return cli_error(cli, CLI_USAGE,
                         "set: missing DATA argument (or use --file; specify "
                         "'' for empty data)");
    }
    status = cli_read_data(cli, args, args->count > 1 ? args->words[1] : NULL,
                           &data);
    if (status == CLI_OK) {
        client = cli_get_client(cli, &status);
    }
    if (client != NULL) {
        status =
            report_update(cli,
                          corral_set_wait(client, path, data.data, data.len,
                                          version, cli_reset_result_slot(cli)),
                          args);
    }
    if (status == CLI_OK) {
        print_stat_result(cli, path, cli->answer->stat, cli_has_opt(args, 's'));
    }
    mem_free(data.memory);
    return status;
}

/* Returns the czxid of path, or 0 if path is not an ephemeral znode. */
static int64_t ephemeral_czxid(struct cli *cli, const char *path)
{
    int code =
        corral_exists_wait(cli->client, path, NULL, cli_reset_result_slot(cli));

    return code == CORRAL_OK && cli->answer->stat->ephemeral_owner != 0
               ? cli->answer->stat->czxid
               : 0;
}

/* If path is one of the two znodes of a lock's contender, returns the path of
 * the other znode, which the caller must free. Otherwise, returns NULL. */
static char *find_lock_partner(struct cli *cli, const char *path)
{
    const char *slash = strrchr(path, '/');
    char *name = slash == NULL ? NULL : lock_queue_partner(slash + 1);
    char *partner;
    int64_t czxid;

    if (name == NULL) {
        return NULL;
    }
    partner = text_printf("%.*s/%s", (int)(slash - path), path, name);
    mem_free(name);
    czxid = ephemeral_czxid(cli, path);
    if (czxid == 0 || czxid != ephemeral_czxid(cli, partner)) {
        mem_free(partner);
        return NULL;
    }
    return partner;
}

static int run_delete(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    int32_t version = (int32_t)cli_opt_number(args, 'v', -1);
    char *partner = find_lock_partner(cli, path);
    int status = report_update(
        cli, corral_delete_wait(cli->client, path, version), args);

    if (status == CLI_OK && partner != NULL) {
        /* The contender deletes this znode itself, unless it is frozen. */
        int code = corral_delete_wait(cli->client, partner, -1);

        status = cli_fail(cli, code == CORRAL_NO_NODE ? CORRAL_OK : code,
                          "delete", partner);
    }
    mem_free(partner);
    if (status == CLI_OK) {
        print_stat_result(cli, path, NULL, false);
    }
    return status;
}

/* ---- exists, stat -------------------------------------------------------- */

static const struct cli_option watch_options[] = {CLI_WATCH_OPTION, {0}};
static const struct cli_option stat_options[] = {
    CLI_WATCH_OPTION, CLI_AT_OPTION, {0}};

static int run_exists_or_stat(struct cli *cli, const struct cli_args *args)
{
    bool only_whether = strcmp(args->name, "exists") == 0;
    const char *path = args->words[0];
    struct corral_watch watch = cli_make_watch(cli);
    int code = corral_exists_wait(cli->client, path,
                                  cli_has_opt(args, 'w') ? &watch : NULL,
                                  cli_reset_result_slot(cli));
    bool there = code == CORRAL_OK;

    if (!there && (code != CORRAL_NO_NODE || !only_whether)) {
        return cli_fail(cli, code, args->name, path);
    }
    if (cli->json && only_whether) {
        struct json json = cli_json_begin("path", path);

        json_bool(&json, "exists", there);
        cli_print_json(&json);
    } else if (only_whether) {
        cli_println(cli, CLI_PLAIN, there ? "yes" : "no");
    } else {
        print_stat_result(cli, path, cli->answer->stat, true);
    }
    if (cli_has_opt(args, 'w')) {
        return cli_wait_for_watch_event(cli);
    }
    return there ? CLI_OK : CLI_NO_NODE;
}

static int run_stat(struct cli *cli, const struct cli_args *args)
{
    struct cli_read_at past;
    int status;

    if (!cli_has_opt(args, CLI_OPTION_AT)) {
        return run_exists_or_stat(cli, args);
    }
    status = cli_read_at_open(cli, args, args->words[0], 0, &past);
    cli_read_at_report_withheld_length(cli, &past);
    if (past.node != NULL && cli->json) {
        struct json json = cli_json_begin("path", args->words[0]);

        json_stat(&json, &past.node->stat);
        cli_read_at_add_json(&past, &json);
        cli_print_json(&json);
    } else if (past.node != NULL) {
        cli_print_stat(cli, &past.node->stat);
    }
    cli_read_at_deinit(&past);
    return status;
}

/* ---- ACLs ---------------------------------------------------------------- */

static const struct cli_option getacl_options[] = {CLI_STAT_OPTION, {0}};
static const struct cli_option setacl_options[] = {
    CLI_VERSION_OPTION("ACL"),
    {'R', "recursive", .help = "also set the ACL of all descendants"},
    CLI_STAT_OPTION,
    {0}};

static int run_getacl(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    int code =
        corral_get_acl_wait(cli->client, path, cli_reset_result_slot(cli));
    const struct corral_result *answer = cli->answer;

    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "getacl", path);
    }
    if (cli->json) {
        struct json json = cli_json_begin("path", path);

        json_acl(&json, "acl", answer->acl, answer->acl_count, true);
        json_stat(&json, answer->stat);
        cli_print_json(&json);
        return CLI_OK;
    }
    for (size_t i = 0; i < answer->acl_count; i++) {
        char perms[6];

        acl_perms_format(answer->acl[i].perms, perms);
        cli_print(cli, CLI_PLAIN, answer->acl[i].scheme);
        (void)putchar(':');
        cli_print(cli, CLI_PLAIN, answer->acl[i].id);
        (void)putchar(':');
        cli_println(cli, CLI_PLAIN, perms);
    }
    if (cli_has_opt(args, 's')) {
        cli_print_stat(cli, answer->stat);
    }
    return CLI_OK;
}

static int set_acl(struct cli *cli, const struct cli_args *args,
                   const struct corral_acl_list *acl, int32_t version)
{
    const char *path = args->words[0];
    int status;
    struct corral *client = cli_get_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    if (cli_has_opt(args, 'R')) {
        return cli_set_subtree_acl(cli, client, path, acl);
    }
    status = report_update(cli,
                           corral_set_acl_wait(client, path, acl, version,
                                               cli_reset_result_slot(cli)),
                           args);
    if (status == CLI_OK) {
        print_stat_result(cli, path, cli->answer->stat, cli_has_opt(args, 's'));
    }
    return status;
}

static int run_setacl(struct cli *cli, const struct cli_args *args)
{
    int32_t version = (int32_t)cli_opt_number(args, 'v', -1);
    struct cli_acl acl;
    int status;

    if (version >= 0 && cli_has_opt(args, 'R')) {
        return cli_error(cli, CLI_USAGE,
                         "setacl: --version cannot be used with --recursive");
    }
    status = cli_read_acl(cli, args->words[1], &acl);
    if (status == CLI_OK) {
        status = set_acl(cli, args, &acl.list, version);
        cli_acl_deinit(&acl);
    }
    return status;
}

const struct cli_command cli_node_commands[] = {
    {"create", "[-e | -c | -t DURATION] [-s] [-p] PATH [DATA | -f FILE] [ACL]",
     "Create a znode and print its path.", create_options, 1, 3, run_create,
     .example = "create -p /app/color blue",
     .notes =
         ACL_NOTES "\nWith --file, you omit DATA, so the argument after the "
                   "path is the ACL. Without DATA or --file, the znode has no "
                   "data. To store standard input, use '-' as DATA.\n"},
    {"get", "[-s] [-w | --at TIME|ZXID] [--hex | --base64] PATH",
     "Print the data of a znode.", get_options, 1, 1, run_get, CLI_CLIENT,
     .example = "get -s /app/color",
     .notes = "On a terminal, control characters are escaped. A file or pipe "
              "receives the data unchanged. If other output follows, such as "
              "that of --stat, it starts on a new line.\n"},
    {"set", "[-v VERSION] [-s] PATH DATA | -f FILE",
     "Replace the data of a znode.", set_options, 1, 2, run_set, CLI_OVERWRITES,
     .example = "set -v 3 /app/color green",
     .notes = "In this command, -s means --stat. To select a server, use "
              "--servers.\n"},
    {"delete", "[-v VERSION] PATH", "Delete a znode that has no children.",
     version_options, 1, 1, run_delete, CLI_CLIENT | CLI_OVERWRITES,
     .notes = "You can break a lock by deleting the holder's znode. In the "
              "default layout, each holder or waiter of an exclusive lock has "
              "two znodes, one in kazoo's format and one in Curator's. If PATH "
              "is one of such a pair, the command deletes both, so that the "
              "next client can acquire the lock.\n",
     .example = "delete /app/color"},
    {"exists", "[-w] PATH",
     "Print yes if a znode exists, or no (exit status 3).", watch_options, 1, 1,
     run_exists_or_stat, CLI_CLIENT, .example = "exists /app/color"},
    {"stat", "[-w | --at TIME|ZXID] PATH",
     "Print the metadata (stat) of a znode.", stat_options, 1, 1, run_stat,
     CLI_CLIENT, .example = "stat /app/color"},
    {"getacl", "[-s] PATH", "Print the access control list (ACL) of a znode.",
     getacl_options, 1, 1, run_getacl, CLI_CLIENT, .example = "getacl /app"},
    {"setacl", "[-v ACL-VERSION | -R] [-s] PATH ACL",
     "Replace the ACL of a znode.", setacl_options, 2, 2, run_setacl,
     CLI_OVERWRITES,
     .example = "--auth digest:bob:secret setacl -R /app creator",
     .notes = ACL_NOTES},
    {0}};
