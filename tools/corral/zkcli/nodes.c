/* Implements the commands of ZooKeeper's shell that read and write znodes. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/text.h"
#include "client-lib/acl_text.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/zkcli/zkcli.h"

enum { DEFAULT_BATCH_SIZE = 1000, HEX_ROW = 16 };

#define RESULT(shell) cli_reset_result_slot((shell)->cli)

static bool has(const struct zkcli_args *args, const char *option)
{
    return zkcli_option(args, option) != NULL;
}

/* Reads the option -v. Returns false after printing an error. */
static bool read_version(struct zkcli *shell, const struct zkcli_args *args,
                         int32_t *version)
{
    const char *text = zkcli_option(args, "v");
    int64_t number = -1;

    if (text != NULL && !zkcli_parse_number(text, INT32_MAX, &number)) {
        (void)zkcli_abort(shell, "invalid version", text);
        return false;
    }
    *version = (int32_t)number;
    return true;
}

/* Returns the watch that -w or the deprecated second operand requests, or NULL.
 * synopsis is the current form of the command's options. */
static const struct corral_watch *choose_watch(struct zkcli *shell,
                                               const struct zkcli_args *args,
                                               const char *name,
                                               const char *synopsis)
{
    if (args->count < 2) {
        return zkcli_watch(shell, args);
    }
    zkcli_print(stderr,
                "'%s path [watch]' has been deprecated. Please use '%s %s "
                "path' instead.",
                name, name, synopsis);
    return &shell->watch;
}

static void read_acl(const char *text, struct cli_acl *acl)
{
    struct buf warnings = {0};

    zkcli_parse_acl(text, acl, &warnings);
    zkcli_write(stderr, buf_bytes(&warnings));
    buf_deinit(&warnings);
}

/* ---- listing ---- */

/* Appends the paths of a znode's children in sorted order. Returns a result
 * code. */
static int add_children(struct corral *client, const char *path,
                        const struct corral_watch *watch,
                        struct cli_paths *paths)
{
    struct corral_result *result = NULL;
    int code = corral_children_wait(client, path, watch, &result);
    size_t first = paths->count;

    for (size_t i = 0; code == CORRAL_OK && i < result->names_count; i++) {
        char *child =
            text_printf("%s/%s", path[1] != '\0' ? path : "", result->names[i]);

        cli_paths_add(paths, slice_from_text(child));
        mem_free(child);
    }
    if (paths->count > first) {
        qsort(paths->items + first, paths->count - first, sizeof(char *),
              text_compare_elements);
    }
    corral_result_free(result);
    return code;
}

int zkcli_visit_subtree(struct corral *client, const char *path,
                        const struct corral_watch *watch,
                        void (*visit)(void *arg, const char *path), void *arg,
                        char **failed)
{
    struct cli_paths stack = {0};
    int code = corral_get_wait(client, path, watch, NULL);

    *failed = mem_copy_text(path);
    if (code == CORRAL_OK) {
        visit(arg, path);
        cli_paths_add(&stack, slice_from_text(path));
    }
    while (code == CORRAL_OK && stack.count > 0) {
        struct cli_paths children = {0};

        mem_free(*failed);
        *failed = stack.items[--stack.count];
        code = add_children(client, *failed, watch, &children);
        code = code == CORRAL_NO_NODE ? CORRAL_OK : code;
        for (size_t i = 0; i < children.count; i++) {
            visit(arg, children.items[i]);
            cli_paths_add(&stack, slice_from_text(
                                      children.items[children.count - 1 - i]));
        }
        cli_paths_deinit(&children);
    }
    cli_paths_deinit(&stack);
    return code;
}

/* Prints the names of a result as "[a, b]". */
static void print_names(const struct corral_result *result)
{
    size_t count = result->names_count;
    const char **names = MEM_ARRAY(const char *, count + 1);
    struct buf list = {0};

    for (size_t i = 0; i < count; i++) {
        names[i] = result->names[i];
    }
    qsort(names, count, sizeof(*names), text_compare_elements);
    for (size_t i = 0; i < count; i++) {
        buf_printf(&list, "%s%s", i > 0 ? ", " : "", names[i]);
    }
    zkcli_print(stdout, "[%s]", buf_text(&list));
    buf_deinit(&list);
    mem_free(names);
}

static void print_path(void *arg, const char *path)
{
    (void)arg;
    zkcli_print(stdout, "%s", path);
}

static int run_ls(struct zkcli *shell, const struct zkcli_args *args)
{
    const struct corral_watch *watch = choose_watch(shell, args, "ls", "[-w]");
    const char *path = args->words[0];
    struct corral *client = zkcli_client(shell, path);
    char *failed;
    int code;

    if (client == NULL) {
        return CLI_FAILED;
    }
    if (has(args, "R")) {
        int status;

        code =
            zkcli_visit_subtree(client, path, watch, print_path, NULL, &failed);
        status = zkcli_report(code, failed);
        mem_free(failed);
        return status;
    }
    code = corral_children_wait(client, path, watch, RESULT(shell));
    if (code == CORRAL_OK) {
        print_names(shell->cli->answer);
        zkcli_print_stat(shell, args);
    }
    return zkcli_report(code, path);
}

static int run_count(struct zkcli *shell, const struct zkcli_args *args)
{
    struct corral *client = zkcli_client(shell, args->words[0]);
    int code;

    if (client == NULL) {
        return CLI_FAILED;
    }
    code = corral_count_wait(client, args->words[0], RESULT(shell));
    if (code == CORRAL_OK) {
        zkcli_print(stdout, "%" PRId32, shell->cli->answer->number);
    }
    return zkcli_report(code, args->words[0]);
}

static int run_ephemerals(struct zkcli *shell, const struct zkcli_args *args)
{
    const char *prefix = args->count > 0 ? args->words[0] : "/";
    struct corral *client = zkcli_client(shell, prefix);
    int code;

    if (client == NULL) {
        return CLI_FAILED;
    }
    code = corral_ephemerals_wait(client, prefix, RESULT(shell));
    if (code == CORRAL_OK) {
        print_names(shell->cli->answer);
    }
    return zkcli_report(code, "");
}

/* ---- reading ---- */

/* Appends a hex dump in the format of Netty, without the last newline. */
static void append_hex_dump(struct buf *out, struct slice data)
{
    static const char rule[] = "+--------+---------------------------------"
                               "----------------+----------------+";

    if (data.len == 0) {
        return;
    }
    buf_printf(out,
               "         +%.49s+\n"
               "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |\n"
               "%s\n",
               rule + 10, rule);
    for (size_t row = 0; row < data.len; row += HEX_ROW) {
        char text[HEX_ROW + 1] = "";

        buf_printf(out, "|%08zx|", row);
        for (size_t i = 0; i < HEX_ROW; i++) {
            if (row + i < data.len) {
                uint8_t byte = data.ptr[row + i];

                buf_printf(out, " %02x", byte);
                text[i] = (char)(byte >= ' ' && byte <= '~' ? byte : '.');
            } else {
                buf_append_text(out, "   ");
            }
        }
        buf_printf(out, " |%-16s|\n", text);
    }
    buf_append_text(out, rule);
}

static void print_encoded(const struct corral_result *result, bool hex)
{
    struct slice data = result->data != NULL
                            ? slice_make(result->data, result->data_len)
                            : slice_from_text("null");
    struct buf text = {0};

    (hex ? append_hex_dump : base64_encode)(&text, data);
    zkcli_print(stdout, "%s", buf_text(&text));
    buf_deinit(&text);
}

static int run_get(struct zkcli *shell, const struct zkcli_args *args)
{
    const struct corral_watch *watch =
        choose_watch(shell, args, "get", "[-s] [-w]");
    struct corral *client = zkcli_client(shell, args->words[0]);
    int code;

    if (client == NULL) {
        return CLI_FAILED;
    }
    code = corral_get_wait(client, args->words[0], watch, RESULT(shell));
    if (code != CORRAL_OK) {
        return zkcli_report(code, args->words[0]);
    }
    if (has(args, "x") || has(args, "b")) {
        print_encoded(shell->cli->answer, has(args, "x"));
    } else {
        zkcli_print_data(shell->cli->answer);
    }
    zkcli_print_stat(shell, args);
    return CLI_OK;
}

static int run_stat(struct zkcli *shell, const struct zkcli_args *args)
{
    const struct corral_watch *watch =
        choose_watch(shell, args, "stat", "[-w]");
    struct corral *client = zkcli_client(shell, args->words[0]);
    int code;

    if (client == NULL) {
        return CLI_FAILED;
    }
    code = corral_exists_wait(client, args->words[0], watch, RESULT(shell));
    if (code == CORRAL_OK) {
        zkcli_print_stat(shell, NULL);
    }
    return zkcli_report(code, args->words[0]);
}

static int run_sync(struct zkcli *shell, const struct zkcli_args *args)
{
    int code;

    if (!zkcli_accept_path(args->words[0])) {
        return CLI_FAILED;
    }
    code = zkcli_connect(shell);
    if (code == CORRAL_OK) {
        code = corral_sync_wait(shell->cli->client, args->words[0]);
    }
    if (code == CORRAL_OK) {
        zkcli_print(stdout, "Sync is OK");
    } else {
        zkcli_print(stdout, "Sync has failed. rc=%d", code);
    }
    return CLI_OK;
}

/* ---- writing ---- */

/* Selects the kind of znode. Returns an error, or NULL. */
static const char *choose_kind(const struct zkcli_args *args,
                               struct corral_create_options *options)
{
    bool ephemeral = has(args, "e"), sequential = has(args, "s");
    const char *ttl = zkcli_option(args, "t");

    if (has(args, "c") && (ephemeral || sequential)) {
        return "-c cannot be combined with -s or -e. Containers cannot be "
               "ephemeral or sequential.";
    }
    if (ttl == NULL) {
        options->kind = has(args, "c") ? CORRAL_CONTAINER
                        : ephemeral  ? (sequential ? CORRAL_EPHEMERAL_SEQUENTIAL
                                                   : CORRAL_EPHEMERAL)
                        : sequential ? CORRAL_PERSISTENT_SEQUENTIAL
                                     : CORRAL_PERSISTENT;
        return NULL;
    }
    if (!zkcli_parse_number(ttl, INT64_MAX, &options->ttl_ms)) {
        return "-t argument must be a long value";
    }
    if (ephemeral || has(args, "c")) {
        return ephemeral ? "TTLs cannot be used with Ephemeral znodes"
                         : "TTLs cannot be used with Container znodes";
    }
    options->kind = sequential ? CORRAL_TTL_SEQUENTIAL : CORRAL_TTL;
    return options->ttl_ms > 0 && options->ttl_ms <= CLI_TTL_MAX_MS
               ? NULL
               : "ttl must be positive and cannot be larger than: "
                 "1099511627775";
}

static int create_node(struct zkcli *shell, const char *path, const char *data,
                       const struct corral_create_options *options)
{
    bool has_acl = options->acl->count > 0;
    bool ephemeral = options->kind == CORRAL_EPHEMERAL ||
                     options->kind == CORRAL_EPHEMERAL_SEQUENTIAL;
    int code = has_acl ? zkcli_connect(shell) : CORRAL_INVALID_ACL;

    if (code == CORRAL_OK && ephemeral) {
        cli_explain_lock_wait(shell->cli, shell->cli->client);
    }
    if (code == CORRAL_OK) {
        code = corral_create_wait(shell->cli->client, path, data,
                                  data != NULL ? strlen(data) : 0, options,
                                  RESULT(shell));
    }
    if (code == CORRAL_OK) {
        shell->leaves_session |= ephemeral;
        zkcli_print(stderr, "Created %s", shell->cli->answer->path);
    } else if (code == CORRAL_INVALID_ACL) {
        char *text = zkcli_exception_text(code, has_acl ? path : "");

        (void)zkcli_fail(text);
        mem_free(text);
    }
    return zkcli_report(code, has_acl ? path : "null");
}

static int run_create(struct zkcli *shell, const struct zkcli_args *args)
{
    struct corral_create_options options = {0};
    const char *error = choose_kind(args, &options);
    struct cli_acl acl;
    char *complete;
    int status = CLI_FAILED;

    if (error != NULL) {
        return zkcli_fail(error);
    }
    read_acl(args->count > 2 ? args->words[2] : "world:anyone:cdrwa", &acl);
    options.acl = &acl.list;
    /* A sequence number completes the path. */
    complete = text_printf("%s%s", args->words[0], has(args, "s") ? "1" : "");
    if (zkcli_accept_path(complete)) {
        status = create_node(shell, args->words[0], args->words[1], &options);
    }
    mem_free(complete);
    cli_acl_deinit(&acl);
    return status;
}

static int set_data(struct zkcli *shell, const struct zkcli_args *args,
                    struct slice data)
{
    struct corral *client;
    int32_t version;
    int code;

    if (!read_version(shell, args, &version) ||
        (client = zkcli_client(shell, args->words[0])) == NULL) {
        return CLI_FAILED;
    }
    code = corral_set_wait(client, args->words[0], data.ptr, data.len, version,
                           RESULT(shell));
    if (code == CORRAL_OK) {
        zkcli_print_stat(shell, args);
    }
    return zkcli_report(code, args->words[0]);
}

static int run_set(struct zkcli *shell, const struct zkcli_args *args)
{
    struct slice text = slice_from_text(args->words[1]);
    struct buf decoded = {0};
    int status;

    if (!has(args, "b") || text.len == 0) {
        return set_data(shell, args, text);
    }
    status = base64_decode(&decoded, text)
                 ? set_data(shell, args, buf_bytes(&decoded))
                 : zkcli_abort(shell, "invalid base64 data", args->words[1]);
    buf_deinit(&decoded);
    return status;
}

static int run_delete(struct zkcli *shell, const struct zkcli_args *args)
{
    const char *path = args->words[0];
    struct corral *client;
    int32_t version;

    if (args->count > 1) {
        zkcli_print(stderr, "'delete path [version]' has been deprecated. "
                            "Please use 'delete [-v version] path' instead.");
    }
    if (!read_version(shell, args, &version) ||
        (client = zkcli_client(shell, path)) == NULL) {
        return CLI_FAILED;
    }
    return zkcli_report(corral_delete_wait(client, path, version), path);
}

/* Deletes the paths from last to first, in transactions of batch_size. A size
 * of 0 selects separate requests. Returns the exit status. */
static int delete_paths(struct corral *client, const struct cli_paths *paths,
                        size_t batch_size)
{
    struct corral_op *ops = MEM_ARRAY(struct corral_op, paths->count);
    size_t left = paths->count, count = 0;
    int code = CORRAL_OK;

    while (code == CORRAL_OK && left > 0) {
        ops[count++] = (struct corral_op){.type = CORRAL_OP_DELETE,
                                          .path = paths->items[--left],
                                          .version = -1};
        if (batch_size == 0) {
            code = corral_delete_wait(client, paths->items[left], -1);
        } else if (count == batch_size || left == 0) {
            code = corral_multi_wait(client, ops, count, NULL);
            count = 0;
        }
    }
    mem_free(ops);
    if (batch_size == 0) {
        return zkcli_report(code, paths->items[left]);
    }
    if (code != CORRAL_OK) {
        zkcli_print(stderr, "Failed to delete some node(s) in the subtree!");
    }
    return CLI_OK;
}

static int run_deleteall(struct zkcli *shell, const struct zkcli_args *args)
{
    const char *batch = zkcli_option(args, "b");
    int64_t size = DEFAULT_BATCH_SIZE;
    struct cli_paths paths = {0};
    struct corral *client;
    int status = CLI_OK;

    if (batch != NULL && !zkcli_parse_number(batch, INT32_MAX, &size)) {
        return zkcli_fail("-b argument must be an int value");
    }
    client = zkcli_client(shell, args->words[0]);
    if (client == NULL) {
        return CLI_FAILED;
    }
    cli_paths_add(&paths, slice_from_text(args->words[0]));
    for (size_t i = 0; status == CLI_OK && i < paths.count; i++) {
        const char *path = paths.items[i];

        status = zkcli_report(add_children(client, path, NULL, &paths), path);
    }
    if (status == CLI_OK) {
        status = delete_paths(client, &paths, size > 0 ? (size_t)size : 0);
    }
    cli_paths_deinit(&paths);
    return status;
}

/* ---- ACLs ---- */

/* Appends a string in the text format of ZooKeeper's records. */
static void append_record_field(struct buf *out, const char *text)
{
    buf_append_text(out, "'");
    for (; *text != '\0'; text++) {
        buf_printf(out, strchr("\n\r,}%", *text) != NULL ? "%%%02X" : "%c",
                   (unsigned char)*text);
    }
}

static int run_get_acl(struct zkcli *shell, const struct zkcli_args *args)
{
    struct corral *client = zkcli_client(shell, args->words[0]);
    int code;

    if (client == NULL) {
        return CLI_FAILED;
    }
    code = corral_get_acl_wait(client, args->words[0], RESULT(shell));
    if (code != CORRAL_OK) {
        return zkcli_report(code, args->words[0]);
    }
    for (size_t i = 0; i < shell->cli->answer->acl_count; i++) {
        const struct corral_acl *entry = &shell->cli->answer->acl[i];
        struct buf id = {0};
        char permissions[6];

        append_record_field(&id, entry->scheme);
        buf_append_text(&id, ",");
        append_record_field(&id, entry->id);
        acl_perms_format(entry->perms, permissions);
        zkcli_print(stdout, "%s\n: %s", buf_text(&id), permissions);
        buf_deinit(&id);
    }
    zkcli_print_stat(shell, args);
    return CLI_OK;
}

struct acl_change {
    struct corral *client;
    struct cli_acl acl;
    int32_t version;
};

/* Sets one ACL of a subtree. ZooKeeper prints an error to standard output,
 * without a newline, and continues. */
static void set_acl_in_subtree(void *arg, const char *path)
{
    const struct acl_change *change = arg;
    int code = corral_set_acl_wait(change->client, path, &change->acl.list,
                                   change->version, NULL);

    if (code != CORRAL_OK) {
        char *text = zkcli_exception_text(code, path);

        zkcli_write(stdout, slice_from_text(text));
        mem_free(text);
    }
}

static int change_acl(struct zkcli *shell, const struct zkcli_args *args,
                      struct acl_change *change)
{
    const char *path = args->words[0];
    char *failed;
    int code, status;

    if (change->acl.list.count == 0) {
        return zkcli_report(CORRAL_INVALID_ACL, "null");
    }
    if (!has(args, "R")) {
        code = corral_set_acl_wait(change->client, path, &change->acl.list,
                                   change->version, RESULT(shell));
        if (code == CORRAL_OK) {
            zkcli_print_stat(shell, args);
        }
        return zkcli_report(code, path);
    }
    code = zkcli_visit_subtree(change->client, path, NULL, set_acl_in_subtree,
                               change, &failed);
    status = zkcli_report(code, failed);
    mem_free(failed);
    return status;
}

static int run_set_acl(struct zkcli *shell, const struct zkcli_args *args)
{
    struct acl_change change = {0};
    int status = CLI_FAILED;

    read_acl(args->words[1], &change.acl);
    if (read_version(shell, args, &change.version) &&
        (change.client = zkcli_client(shell, args->words[0])) != NULL) {
        status = change_acl(shell, args, &change);
    }
    cli_acl_deinit(&change.acl);
    return status;
}

const struct zkcli_command zkcli_node_commands[] = {
    {"create", "[-s] [-e] [-c] [-t ttl] path [data] [acl]", 1, run_create,
     .options = {"s", "e", "c", "t:"}},
    {"delete", "[-v version] path", 1, run_delete, .options = {"v:"}},
    {"deleteall", "path [-b batch size]", 1, run_deleteall, .options = {"b:"}},
    {"get", "[-s] [-w] [-b] [-x] path", 1, run_get,
     .options = {"s", "w", "b", "x"}},
    {"getAcl", "[-s] path", 1, run_get_acl, .options = {"s"}},
    {"getAllChildrenNumber", "path", 1, .run = run_count},
    {"getEphemerals", "path", 0, .run = run_ephemerals},
    {"ls", "[-s] [-w] [-R] path", 1, run_ls, .options = {"s", "w", "R", "?"}},
    {"set", "path data [-s] [-v version] [-b]", 2, run_set,
     .options = {"s", "v:", "b"}},
    {"setAcl", "[-s] [-v version] [-R] path acl", 2, run_set_acl,
     .options = {"s", "v:", "R"}},
    {"stat", "[-w] path", 1, run_stat, .options = {"w"}},
    {"sync", "path", 1, .run = run_sync},
    {0}};
