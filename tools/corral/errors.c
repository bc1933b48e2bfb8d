/* Reports errors with their likely causes. output.h declares the functions. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "admin/health/discover.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "proto/operator_socket.h"
#include "proto/path.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"
#include "tools/corral/tls_hints.h"

#define ABOUT_MAX 4096
#define DISK_CHECK_TIMEOUT_MS 1000

int cli_exit_status(int code)
{
    switch (code) {
        case CORRAL_OK:
            return CLI_OK;
        case CORRAL_NO_NODE:
            return CLI_NO_NODE;
        case CORRAL_NODE_EXISTS:
            return CLI_EXISTS;
        case CORRAL_BAD_VERSION:
            return CLI_BAD_VERSION;
        case CORRAL_NO_AUTH:
        case CORRAL_AUTH_FAILED:
        case CORRAL_SESSION_CLOSED_REQUIRE_SASL:
            return CLI_NO_AUTH;
        case CORRAL_CONNECTION_LOSS:
        case CORRAL_OPERATION_TIMEOUT:
        case CORRAL_SESSION_EXPIRED:
        case CORRAL_CLOSING:
            return CLI_UNREACHABLE;
        case CORRAL_NOT_EMPTY:
            return CLI_NOT_EMPTY;
        case CORRAL_QUOTA_EXCEEDED:
            return CLI_QUOTA;
        case CORRAL_NOT_READ_ONLY:
            return CLI_READ_ONLY;
        case CORRAL_HISTORY_UNKNOWN:
            return CLI_UNKNOWN;
        case CORRAL_LOST:
            return CLI_LOST;
        case CORRAL_BAD_ARGUMENTS:
            return CLI_USAGE;
        default:
            return CLI_FAILED;
    }
}

/* Returns details that supplement the standard message for an error code, or
 * "". */
static const char *error_details(int code)
{
    switch (code) {
        case CORRAL_CONNECTION_LOSS:
        case CORRAL_MARSHALLING_ERROR:
        case CORRAL_LOST:
        case CORRAL_AUTH_FAILED:
        case CORRAL_DATA_INCONSISTENCY:
            return corral_reason();
        case CORRAL_SESSION_CLOSED_REQUIRE_SASL:
            return "authenticate with --sasl or --auth-file, or use --operator "
                   "on a server's machine";
        case CORRAL_INVALID_ACL:
            return "the servers do not recognize the scheme or the ID of an "
                   "ACL entry, or an auth: entry was used without credentials; "
                   "for a certificate, write x509:CN=NAME:PERMS";
        case CORRAL_RECONFIG_DISABLED:
            return "set reconfigEnabled=true on the servers, or use 'corral "
                   "server', which does not require it";
        default:
            return "";
    }
}

/* Appends the cause of a CORRAL_QUOTA_EXCEEDED error. That code stands for
 * an exceeded quota or for a lack of disk space or memory, so this function
 * queries the servers to find out which applies. */
static void append_quota_error_cause(const struct cli *cli, struct buf *text)
{
    struct server_access access = {.client = cli_client_options(cli),
                                   .operator_link = cli->operator_link,
                                   .timeout_ms = DISK_CHECK_TIMEOUT_MS};
    const struct server *full = NULL;
    struct servers servers;
    bool sure = true;
    const char *why;

    access.client.hosts = cli->hosts;
    if (servers_query_status(&access, "", &servers, &why) == 0) {
        for (size_t i = 0; i < servers.count; i++) {
            const struct server *server = &servers.items[i];

            if (servers.refuses_writes && (server->state.report.disk_low > 0 ||
                                           server->state.report.memory_low)) {
                full = server;
            }
            sure = sure && server->state.report.disk_low == 0;
        }
    }
    if (full != NULL && full->state.report.memory_low) {
        buf_printf(text,
                   "the memory of server %s is full (delete znodes or raise "
                   "treeMemoryMax)",
                   full->address);
    } else if (full != NULL) {
        buf_printf(text,
                   "the disk of server %s is full (free some space on it)",
                   full->address);
    } else {
        buf_printf(
            text, "%s%s", corral_code_text(CORRAL_QUOTA_EXCEEDED),
            sure && servers.count > 0 && servers.missing == 0
                ? " (see corral quota list)"
                : ", or a server's disk or memory is full (see corral status)");
    }
    servers_deinit(&servers);
}

/* Appends a hint for an authorization error. The hint suggests checking the
 * password, because a wrong digest password is not rejected at login and only
 * fails to match the ACL. */
static void append_auth_hint(const struct cli *cli, struct buf *text)
{
    for (size_t i = 0; i < cli->auths_count; i++) {
        const struct cli_auth *auth = &cli->auths[i];

        if (strcmp(auth->scheme, "digest") == 0) {
            buf_printf(text,
                       " (the znode's ACL or a subtree ACL does not allow user "
                       "%.*s, or the password is wrong)",
                       (int)strcspn(auth->cert, ":"), auth->cert);
            return;
        }
    }
    buf_append_text(text, " (the znode's ACL or a subtree ACL requires other "
                          "credentials; see corral whoami)");
}

/* Appends the chroot, because the ACL that denied a request depends on it. */
static void append_chroot(const struct cli *cli, struct buf *text)
{
    const char *chroot = cli_get_chroot(cli);

    if (chroot[0] != '\0') {
        buf_printf(text, " in the chroot %.512s", chroot);
    }
}

/* Appends a hint if authentication may have failed because of an unknown
 * scheme. A common mistake is to write USER:PASSWORD without "digest:". */
static bool append_unknown_scheme_hint(const struct cli *cli, struct buf *text)
{
    for (size_t i = 0; i < cli->auths_count; i++) {
        const char *scheme = cli->auths[i].scheme;

        if (!text_has_word("digest ip sasl x509", scheme)) {
            buf_printf(text,
                       " (unknown scheme \"%.64s\"; for a user name and "
                       "password, use digest:USER:PASSWORD)",
                       scheme);
            return true;
        }
    }
    return false;
}

/* Returns a copy of about truncated to ABOUT_MAX bytes, since the text may be
 * megabytes long. The caller must free the buffer. */
static struct buf truncate_for_error(struct slice about)
{
    struct buf out;
    size_t len = min_size(about.len, ABOUT_MAX);

    while (len < about.len && (about.ptr[len] & 0xc0) == 0x80) {
        len--; /* Do not split a UTF-8 character. */
    }
    buf_init(&out);
    buf_append(&out, slice_make(about.ptr, len));
    if (len < about.len) {
        buf_printf(&out, "... (%zu bytes)", about.len);
    }
    return out;
}

static void write_error(const struct cli *cli, int status, int code,
                        struct slice text, struct slice about)
{
    struct buf out;

    if (cli_wants_json(cli)) {
        struct json json = cli_json_begin(NULL, NULL);

        json_bytes(&json, "error", text);
        if (code != 0) {
            json_text(&json, "name", corral_code_name(code));
            json_int(&json, "code", code);
        }
        if (about.ptr != NULL) {
            json_bytes(&json, "about", about);
        }
        if (cli->line > 0) {
            json_int(&json, "line", (int64_t)cli->line);
        }
        json_int(&json, "status", status);
        cli_write_json(stderr, &json);
        return;
    }
    buf_init(&out);
    buf_append_text(&out, "corral: ");
    if (cli->line > 0) {
        buf_printf(&out, "line %" PRIu64 ": ", cli->line);
    }
    cli_escape(&out, text, CLI_ESCAPE_LINE);
    if (about.ptr != NULL) {
        buf_append_text(&out, ": ");
        cli_escape(&out, about, CLI_ESCAPE_NAME);
    }
    buf_append_text(&out, "\n");
    (void)fwrite(out.data, 1, out.len, stderr);
    buf_deinit(&out);
}

static void suggest_tls_dir(const struct cli *cli)
{
    const char *cert_path = cli_client_options(cli).tls_cert;
    char *directory = cert_path == NULL ? NULL : cli_suggest_tls_dir(cert_path);

    if (directory != NULL) {
        cli_notice(cli, "did you mean --tls-dir %.512s?", directory);
    }
    mem_free(directory);
}

static void print_error(const struct cli *cli, int status, int code,
                        struct slice text, struct slice about)
{
    struct buf begin = truncate_for_error(about), full = {0};

    buf_append_text(&full, cli->error_prefix != NULL ? cli->error_prefix : "");
    buf_append(&full, text);
    (void)fflush(stdout);
    write_error(cli, status, code, buf_bytes(&full),
                about.len == 0 ? about : buf_bytes(&begin));
    if (cli->unused_config != NULL && !cli_wants_json(cli) &&
        (status == CLI_NO_AUTH || status == CLI_UNREACHABLE)) {
        cli_notice(cli,
                   "the credentials and TLS settings in %.512s were not used, "
                   "because they are for other servers",
                   cli->unused_config);
    }
    if (status == CLI_USAGE && !cli_wants_json(cli)) {
        suggest_tls_dir(cli);
    }
    buf_deinit(&full);
    buf_deinit(&begin);
}

int cli_fail(const struct cli *cli, int code, const char *what,
             const char *path)
{
    int status = cli_exit_status(code);
    const char *reason = corral_reason();
    struct buf text = {0};

    if (code == CORRAL_OK) {
        return status;
    }
    buf_printf(&text, "%s: ", what);
    if (code == CORRAL_BAD_ARGUMENTS && reason[0] != '\0') {
        buf_append_text(&text, reason);
    } else if (code == CORRAL_BAD_ARGUMENTS && path != NULL &&
               !path_is_valid_sequential(slice_from_text(path))) {
        buf_append_text(&text, "invalid path");
    } else {
        const char *more = error_details(code);

        if (code == CORRAL_QUOTA_EXCEEDED) {
            append_quota_error_cause(cli, &text);
        } else {
            buf_append_text(&text, corral_code_text(code));
        }
        if (code == CORRAL_NO_AUTH) {
            append_chroot(cli, &text);
            append_auth_hint(cli, &text);
        }
        if (code == CORRAL_AUTH_FAILED &&
            append_unknown_scheme_hint(cli, &text)) {
            more = "";
        }
        if (more[0] != '\0') {
            buf_printf(&text, " (%s)", more);
        }
    }
    print_error(cli, status, code, buf_bytes(&text),
                path == NULL ? (struct slice){0} : slice_from_text(path));
    buf_deinit(&text);
    return status;
}

int cli_fail_with_text(const struct cli *cli, int code, const char *text,
                       const char *about)
{
    print_error(cli, cli_exit_status(code), code, slice_from_text(text),
                about == NULL ? (struct slice){0} : slice_from_text(about));
    return cli_exit_status(code);
}

int cli_fail_because(const struct cli *cli, int code, const char *verb,
                     const char *path, const char *cause)
{
    struct buf shown = truncate_for_error(slice_from_text(path)), text = {0};

    buf_printf(&text, "cannot %s %s: %.*s", verb, buf_text(&shown), ABOUT_MAX,
               cause);
    /* The text includes the path, which only JSON also needs as a field. */
    print_error(cli, cli_exit_status(code), code, buf_bytes(&text),
                cli_wants_json(cli) ? slice_from_text(path)
                                    : (struct slice){0});
    buf_deinit(&text);
    buf_deinit(&shown);
    return cli_exit_status(code);
}

int cli_error(const struct cli *cli, int status, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    print_error(cli, status, 0, slice_from_text(text), (struct slice){0});
    return status;
}

int cli_error_about(const struct cli *cli, int status, const char *text,
                    const char *about)
{
    print_error(cli, status, 0, slice_from_text(text), slice_from_text(about));
    return status;
}

/* Returns the user name of digest credentials, or an empty slice. */
static struct slice digest_user(const struct cli_auth *auth)
{
    const char *colon = strchr(auth->cert, ':');

    return strcmp(auth->scheme, "digest") == 0 && colon != NULL
               ? slice_make(auth->cert, (size_t)(colon - auth->cert))
               : SLICE_LITERAL("");
}

/* Reports that an operation requires privileges. whom names the required role,
 * and others describes who has it besides the holder of the operator
 * credentials. Only the operator's user name is known here, so any other digest
 * user may be a privileged user with a wrong password. */
static int report_missing_privilege(const struct cli *cli, const char *what,
                                    const char *whom, const char *others)
{
    struct buf hints = {0};
    int status;

    for (size_t i = 0; i < cli->auths_count; i++) {
        struct slice user = digest_user(&cli->auths[i]);

        if (slice_equal_text(user, "super")) {
            buf_deinit(&hints);
            return cli_error(
                cli, CLI_NO_AUTH,
                "%s: not authorized: the superuser password is wrong. It must "
                "match superDigest in zoo.cfg or DATADIR/operator.auth, to "
                "which a server writes a new password each time it starts",
                what);
        }
        if (user.len > 0) {
            buf_printf(&hints,
                       ". If %.*s is such a user, the password is wrong",
                       (int)user.len, (const char *)user.ptr);
        }
    }
    status = cli_error(cli, CLI_NO_AUTH,
                       "%s: not authorized: only %s can do this. On a server's "
                       "machine, " OPERATOR_ADVICE ". On other machines, "
                       "authenticate as "
                       "%s%s",
                       what, whom, others, buf_text(&hints));
    buf_deinit(&hints);
    return status;
}

int cli_fail_needs_admin(const struct cli *cli, const char *what)
{
    return report_missing_privilege(
        cli, what, "administrators",
        "the superuser or a user listed under 'administrators' in zoo.cfg");
}

const char *cli_cut_off_hint(const struct cli *cli, enum failure_cause cause)
{
    if (cause != FAILURE_CLOSED) {
        return "";
    }
    return cli_client_options(cli).tls == CORRAL_TLS_OFF
               ? "; the server may be at its connection limit; if the port "
                 "requires TLS, use --tls-dir DIR"
               : "; the server may be at its connection limit; for a plaintext "
                 "port, omit --tls-dir and the other TLS options";
}

int cli_fail_needs_superuser(const struct cli *cli, const char *what)
{
    return report_missing_privilege(
        cli, what, "the superuser",
        "a superuser that zoo.cfg defines: with "
        "X509AuthenticationProvider.superUser=CN=NAME for a certificate, "
        "superDigest for a password, or superUser for SASL (being listed under "
        "'administrators' is not sufficient)");
}
