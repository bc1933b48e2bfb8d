/* Prints results and errors in the words of ZooKeeper's shell, and opens the
 * session that the commands use. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "tools/corral/output.h"
#include "tools/corral/zkcli/zkcli.h"

/* ---- results ---- */

void zkcli_write(FILE *stream, struct slice bytes)
{
    struct buf escaped = {0};

    cli_ensure_newline();
    (void)fflush(stdout); /* Keep the order if both streams are one file. */
    if (isatty(fileno(stream)) == 1) {
        cli_escape(&escaped, bytes, CLI_ESCAPE_TEXT);
        bytes = buf_bytes(&escaped);
    }
    if (bytes.len > 0) {
        (void)fwrite(bytes.ptr, 1, bytes.len, stream);
    }
    buf_deinit(&escaped);
}

void zkcli_print(FILE *stream, const char *format, ...)
{
    va_list arguments;
    char *text;
    int len;

    va_start(arguments, format);
    len = vasprintf(&text, format, arguments);
    va_end(arguments);
    CHECK(len >= 0);
    text[len] = '\n';
    zkcli_write(stream, slice_make(text, (size_t)len + 1));
    free(text);
}

void zkcli_print_data(const struct corral_result *result)
{
    struct buf line = {0};

    buf_append(&line, result->data != NULL
                          ? slice_make(result->data, result->data_len)
                          : slice_from_text("null"));
    buf_append_text(&line, "\n");
    zkcli_write(stdout, buf_bytes(&line));
    buf_deinit(&line);
}

static void print_time(const char *name, int64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm fields = {0};
    char text[64] = "";

    (void)localtime_r(&seconds, &fields);
    (void)strftime(text, sizeof(text), "%a %b %d %H:%M:%S %Z %Y", &fields);
    zkcli_print(stdout, "%s = %s", name, text);
}

void zkcli_print_stat(const struct zkcli *shell, const struct zkcli_args *args)
{
    const struct corral_stat *stat = shell->cli->answer->stat;

    if (args != NULL && zkcli_option(args, "s") == NULL) {
        return;
    }
    zkcli_print(stdout, "cZxid = 0x%" PRIx64, (uint64_t)stat->czxid);
    print_time("ctime", stat->ctime);
    zkcli_print(stdout, "mZxid = 0x%" PRIx64, (uint64_t)stat->mzxid);
    print_time("mtime", stat->mtime);
    zkcli_print(stdout, "pZxid = 0x%" PRIx64, (uint64_t)stat->pzxid);
    zkcli_print(stdout, "cversion = %" PRId32, stat->cversion);
    zkcli_print(stdout, "dataVersion = %" PRId32, stat->version);
    zkcli_print(stdout, "aclVersion = %" PRId32, stat->aversion);
    zkcli_print(stdout, "ephemeralOwner = 0x%" PRIx64,
                (uint64_t)stat->ephemeral_owner);
    zkcli_print(stdout, "dataLength = %" PRId32, stat->data_length);
    zkcli_print(stdout, "numChildren = %" PRId32, stat->children_count);
}

/* ---- errors ---- */

struct error {
    int code;
    const char *name;   /* the name in the message of ZooKeeper's exception */
    const char *prefix; /* the shell's own text before the path, or NULL */
};

static struct error find_error(int code)
{
    static const struct error errors[] = {
        {CORRAL_SYSTEM_ERROR, "SystemError", NULL},
        {CORRAL_RUNTIME_INCONSISTENCY, "RuntimeInconsistency", NULL},
        {CORRAL_DATA_INCONSISTENCY, "DataInconsistency", NULL},
        {CORRAL_CONNECTION_LOSS, "ConnectionLoss", NULL},
        {CORRAL_MARSHALLING_ERROR, "MarshallingError", NULL},
        {CORRAL_UNIMPLEMENTED, "Unimplemented", NULL},
        {CORRAL_OPERATION_TIMEOUT, "OperationTimeout", NULL},
        {CORRAL_BAD_ARGUMENTS, "BadArguments", "Arguments are not valid : "},
        {CORRAL_NEW_CONFIG_NO_QUORUM, "NewConfigNoQuorum",
         "No quorum of new config is connected and up-to-date with the leader "
         "of last commmitted config - try invoking reconfiguration after new "
         "servers are connected and synced"},
        {CORRAL_RECONFIG_IN_PROGRESS, "ReconfigInProgress",
         "Another reconfiguration is in progress -- concurrent reconfigs not "
         "supported (yet)"},
        {CORRAL_NO_NODE, "NoNode", "Node does not exist: "},
        {CORRAL_NO_AUTH, "NoAuth", "Insufficient permission : "},
        {CORRAL_BAD_VERSION, "BadVersion", "version No is not valid : "},
        {CORRAL_NO_CHILDREN_FOR_EPHEMERALS, "NoChildrenForEphemerals",
         "Ephemerals cannot have children: "},
        {CORRAL_NODE_EXISTS, "NodeExists", "Node already exists: "},
        {CORRAL_NOT_EMPTY, "Directory not empty", "Node not empty: "},
        {CORRAL_SESSION_EXPIRED, "Session expired", NULL},
        {CORRAL_INVALID_ACL, "InvalidACL", "Acl is not valid : "},
        {CORRAL_AUTH_FAILED, "AuthFailed", NULL},
        {CORRAL_SESSION_MOVED, "Session moved", NULL},
        {CORRAL_NOT_READ_ONLY, "Not a read-only call",
         "Not a read-only call: "},
        {CORRAL_EPHEMERAL_ON_LOCAL_SESSION, "Ephemeral node on local session",
         NULL},
        {CORRAL_NO_WATCHER, "No such watcher", NULL},
        {CORRAL_RECONFIG_DISABLED, "Reconfig is disabled", NULL},
        {CORRAL_SESSION_CLOSED_REQUIRE_SASL,
         "Session closed because client failed to authenticate", NULL},
        {CORRAL_QUOTA_EXCEEDED, "Quota has exceeded", "Quota has exceeded : "},
        {CORRAL_THROTTLED, "Op throttled due to high load", NULL}};

    for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
        if (errors[i].code == code) {
            return errors[i];
        }
    }
    return (struct error){code, corral_code_text(code), NULL};
}

int zkcli_fail(const char *text)
{
    zkcli_print(stderr, "%s", text);
    return CLI_FAILED;
}

int zkcli_abort(struct zkcli *shell, const char *what, const char *text)
{
    zkcli_print(stderr, "%s: %s", what, text);
    shell->cli->leaving = !shell->cli->prompt;
    return CLI_FAILED;
}

char *zkcli_exception_text(int code, const char *path)
{
    return text_printf("KeeperErrorCode = %s%s%s", find_error(code).name,
                       *path != '\0' ? " for " : "", path);
}

int zkcli_report(int code, const char *path)
{
    const char *prefix = find_error(code).prefix;
    char *text;

    if (code == CORRAL_OK) {
        return CLI_OK;
    }
    text = prefix != NULL ? text_printf("%s%s", prefix, path)
                          : zkcli_exception_text(code, path);
    (void)zkcli_fail(text);
    mem_free(text);
    return CLI_FAILED;
}

/* ---- the session ---- */

int zkcli_connect(struct zkcli *shell)
{
    struct cli *cli = shell->cli;
    int status;

    cli->fails_fast = !shell->waits_for_connection;
    (void)cli_get_client(cli, &status);
    cli->fails_fast = false;
    return status == CLI_OK        ? CORRAL_OK
           : status == CLI_NO_AUTH ? CORRAL_AUTH_FAILED
                                   : CORRAL_CONNECTION_LOSS;
}

bool zkcli_accept_path(const char *path)
{
    char *error = zkcli_check_path(path);

    if (error == NULL) {
        return true;
    }
    (void)zkcli_fail(error);
    mem_free(error);
    return false;
}

struct corral *zkcli_client(struct zkcli *shell, const char *path)
{
    return zkcli_accept_path(path) &&
                   zkcli_report(zkcli_connect(shell), path) == CLI_OK
               ? shell->cli->client
               : NULL;
}

const struct corral_watch *zkcli_watch(const struct zkcli *shell,
                                       const struct zkcli_args *args)
{
    return zkcli_option(args, "w") != NULL ? &shell->watch : NULL;
}
