/* Prints results, errors and progress. */
#include "tools/corral/output.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "client-lib/admin/servers.h"
#include "proto/operator_socket.h"
#include "proto/path.h"
#include "tools/corral/text.h"
#include "tools/corral/tls_hints.h"

#define PROGRESS_EVERY_MS 100
#define ABOUT_MAX 4096
#define DISK_CHECK_TIMEOUT_MS 1000

/* ---- errors -------------------------------------------------------------- */

bool cli_wants_json(const struct cli *cli)
{
    return cli->json || cli->json_ahead;
}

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

            if (servers.refuses_writes &&
                (server->state.disk_low > 0 || server->state.memory_low)) {
                full = server;
            }
            sure = sure && server->state.disk_low == 0;
        }
    }
    if (full != NULL && full->state.memory_low) {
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
                "which a server writes a new password each time it starts. If "
                "any server still runs release 0.2.0, use the leader's file "
                "and list only the leader in --servers",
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

bool cli_can_prompt(void)
{
    return isatty(STDERR_FILENO) == 1 && tcgetpgrp(STDIN_FILENO) == getpgrp();
}

/* Waits until standard input is readable. Returns false if a termination signal
 * arrives first. */
static bool wait_for_answer(struct cli *cli)
{
    /* The shell receives Ctrl-C through signal_fd, which is -1 otherwise. It
     * also receives SIGWINCH there, which must not cancel the question. */
    struct pollfd fds[] = {{STDIN_FILENO, POLLIN, 0},
                           {cli->signal_fd, POLLIN, 0}};
    int ready;

    do {
        ready = poll(fds, 2, -1);
        if (ready < 0 && errno != EINTR) {
            return true; /* Fall back to a blocking read. */
        }
        if (cli_is_interrupted(cli)) {
            return false;
        }
    } while (ready < 0 || fds[0].revents == 0);
    return true;
}

int cli_ask_confirmation(struct cli *cli, const char *what)
{
    char answer[256] = "";

    (void)fflush(stdout);
    (void)fprintf(stderr, "Type yes to continue: ");
    clearerr(stdin); /* An earlier question may have been answered by Ctrl-D. */
    if (!wait_for_answer(cli) || fgets(answer, sizeof(answer), stdin) == NULL ||
        !text_is_confirmation(answer)) {
        return cli_error(cli,
                         cli->signal != 0
                             ? cli_signal_exit_status(cli, cli->signal)
                             : CLI_FAILED,
                         "%s: canceled; nothing was changed", what);
    }
    return CLI_OK;
}

int cli_confirm(struct cli *cli, const char *what)
{
    if (cli->shell || isatty(STDIN_FILENO) != 1) {
        return cli_error(cli, CLI_USAGE,
                         "%s: nothing was changed: cannot ask for confirmation "
                         "in a script or in the corral shell (use --yes)",
                         what);
    }
    return cli_ask_confirmation(cli, what);
}

void cli_warn(const struct cli *cli, const char *text)
{
    struct buf out = {0};

    if (cli_wants_json(cli)) {
        struct json json = cli_json_begin("notice", text);

        cli_write_json(stderr, &json);
        return;
    }
    buf_append_text(&out, "corral: ");
    cli_escape(&out, slice_from_text(text), CLI_ESCAPE_LINE);
    buf_append_text(&out, "\n");
    (void)fwrite(out.data, 1, out.len, stderr);
    buf_deinit(&out);
}

void cli_notice(const struct cli *cli, const char *format, ...)
{
    char text[1024];
    va_list args;

    if (cli->quiet) {
        return;
    }
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    cli_warn(cli, text);
}

/* ---- results ------------------------------------------------------------- */

/* True if the last output was znode data without a final newline. */
static bool needs_newline;

void cli_ensure_newline(void)
{
    if (needs_newline) {
        (void)putchar('\n');
        needs_newline = false;
    }
}

static void write_escaped(struct slice text, enum cli_escape how)
{
    struct buf out = {0};

    cli_escape(&out, text, how);
    (void)fwrite(out.data, 1, out.len, stdout);
    buf_deinit(&out);
}

/* Prints escaped text in the given color. If stdout is not a terminal, fewer
 * characters are escaped, so that programs receive ordinary names unchanged. */
static void print_colored(const struct cli *cli, enum cli_color color,
                          struct slice text)
{
    static const char *const codes[] = {"", "2", "32", "31", "33", "34"};
    bool colored = cli->color && color != CLI_PLAIN;

    cli_ensure_newline();
    if (colored) {
        (void)printf("\033[%sm", codes[color]);
    }
    write_escaped(text, cli->terminal ? CLI_ESCAPE_NAME : CLI_ESCAPE_LINE);
    if (colored) {
        (void)fputs("\033[0m", stdout);
    }
}

void cli_print(const struct cli *cli, enum cli_color color, const char *text)
{
    size_t len = strlen(text);

    /* Trailing spaces are column padding, so do not escape them. */
    while (len > 0 && text[len - 1] == ' ') {
        len--;
    }
    print_colored(cli, color, slice_make(text, len));
    (void)fputs(text + len, stdout);
}

void cli_print_name(const struct cli *cli, const char *name)
{
    print_colored(cli, CLI_PLAIN, slice_from_text(name));
}

void cli_print_bytes(struct slice bytes)
{
    cli_ensure_newline();
    write_escaped(bytes, CLI_ESCAPE_LINE);
}

void cli_print_number(const struct cli *cli, const char *path, const char *key,
                      int64_t number)
{
    if (cli->json) {
        struct json json = cli_json_begin("path", path);

        json_int(&json, key, number);
        cli_print_json(&json);
    } else {
        cli_ensure_newline();
        (void)printf("%" PRId64 "\n", number);
    }
}

int cli_print_done(const struct cli *cli, int status, const char *path)
{
    if (status == CLI_OK && cli->json) {
        struct json json = cli_json_begin("path", path);

        cli_print_json(&json);
    }
    return status;
}

void cli_println(const struct cli *cli, enum cli_color color, const char *text)
{
    print_colored(cli, color, slice_from_text(text));
    (void)putchar('\n');
}

void cli_print_data(const struct cli *cli, struct slice data)
{
    bool ended = data.len > 0 && data.ptr[data.len - 1] == '\n';

    if (!cli->terminal) {
        cli_ensure_newline();
        (void)fwrite(data.ptr, 1, data.len, stdout);
        needs_newline = data.len > 0 && !ended;
    } else if (!slice_is_absent(data)) {
        write_escaped(data, CLI_ESCAPE_TEXT);
        (void)fputs(ended ? "" : "\n", stdout);
    }
}

void cli_time_format(int64_t ms, char text[40])
{
    time_t seconds = (time_t)(ms / 1000);
    int rest = (int)(ms % 1000);
    struct tm when;
    char date[32];

    if (rest < 0) {
        rest += 1000;
        seconds--;
    }
    if (gmtime_r(&seconds, &when) == NULL ||
        strftime(date, sizeof(date), "%Y-%m-%dT%H:%M:%S", &when) == 0) {
        (void)snprintf(text, 40, "%" PRId64, ms);
        return;
    }
    (void)snprintf(text, 40, "%s.%03dZ", date, rest);
}

void cli_print_entries(const struct cli *cli,
                       const struct corral_result *result, const char *key,
                       enum cli_color first)
{
    for (size_t i = 0; i < result->names_count; i++) {
        struct slice data = {0};

        if (i < result->parts_count) {
            data = slice_make(result->parts[i].data, result->parts[i].data_len);
        }
        if (cli->json) {
            struct json json = cli_json_begin(NULL, NULL);

            cli_json_add_name(&json, key, result->names[i]);
            json_bytes(&json, "data", data);
            cli_print_json(&json);
        } else {
            cli_print(cli, i == 0 ? first : CLI_PLAIN, result->names[i]);
            (void)putchar(' ');
            cli_print_bytes(data);
            (void)putchar('\n');
        }
    }
}

void cli_print_stat(const struct cli *cli, const struct corral_stat *stat)
{
    char ctime[40], mtime[40];
    const char *dim = cli->color ? "\033[2m" : "";
    const char *end = cli->color ? "\033[0m" : "";

#define FIELD(name, format, value) \
    (void)printf("%s%-9s%s " format "\n", dim, name, end, value)
    cli_ensure_newline();
    cli_time_format(stat->ctime, ctime);
    cli_time_format(stat->mtime, mtime);
    FIELD("czxid", "0x%" PRIx64, (uint64_t)stat->czxid);
    FIELD("mzxid", "0x%" PRIx64, (uint64_t)stat->mzxid);
    FIELD("pzxid", "0x%" PRIx64, (uint64_t)stat->pzxid);
    FIELD("ctime", "%s", ctime);
    FIELD("mtime", "%s", mtime);
    FIELD("version", "%" PRId32, stat->version);
    FIELD("cversion", "%" PRId32, stat->cversion);
    FIELD("aversion", "%" PRId32, stat->aversion);
    if (stat->ephemeral_owner != 0) {
        FIELD("owner", "0x%" PRIx64, (uint64_t)stat->ephemeral_owner);
    }
    FIELD("bytes", "%" PRId32, stat->data_length);
    FIELD("children", "%" PRId32, stat->children_count);
#undef FIELD
}

/* ---- JSON ---------------------------------------------------------------- */

struct json cli_json_begin(const char *key, const char *text)
{
    struct json json = {.out = MEM_NEW(struct buf), .letters = true};

    json_open(&json, NULL, '{');
    if (key != NULL) {
        json_bytes(&json, key, slice_from_text(text));
    }
    return json;
}

void cli_json_discard(struct json *json)
{
    buf_deinit(json->out);
    mem_free(json->out);
}

static void write_object(FILE *file, struct slice object)
{
    struct buf out = {0};

    if (file == stdout) {
        cli_ensure_newline();
    }
    cli_escape_json(&out, object);
    buf_append_text(&out, "\n");
    (void)fwrite(out.data, 1, out.len, file); /* The caller checks ferror(). */
    buf_deinit(&out);
}

void cli_write_json(FILE *file, struct json *json)
{
    json_close(json, '}');
    write_object(file, buf_bytes(json->out));
    cli_json_discard(json);
}

void cli_print_raw_json(struct slice object)
{
    write_object(stdout, object);
}

void cli_print_json(struct json *json)
{
    cli_write_json(stdout, json);
}

void cli_json_add_name(struct json *json, const char *key, const char *name)
{
    struct buf text = {0};

    if (utf8_is_text(slice_from_text(name))) {
        json_text(json, key, name);
        return;
    }
    cli_escape(&text, slice_from_text(name), CLI_ESCAPE_LINE);
    json_slice(json, key, buf_bytes(&text));
    buf_deinit(&text);
}

/* ---- progress ------------------------------------------------------------ */

void cli_progress_begin(const struct cli *cli, struct cli_progress *progress)
{
    *progress = (struct cli_progress){
        .shown = !cli->quiet && !cli->json && isatty(STDERR_FILENO),
        .due_ms = clock_monotonic_ms() + PROGRESS_EVERY_MS,
    };
}

void cli_progress_set(struct cli_progress *progress, const char *what,
                      uint64_t done, uint64_t total)
{
    int64_t now = clock_monotonic_ms();

    if (!progress->shown || now < progress->due_ms) {
        return;
    }
    progress->due_ms = now + PROGRESS_EVERY_MS;
    progress->printed = true;
    if (total == 0) {
        (void)fprintf(stderr, "\r\033[K%s: %" PRIu64, what, done);
    } else {
        (void)fprintf(stderr, "\r\033[K%s: %" PRIu64 " of %" PRIu64 " (%u%%)",
                      what, done, total, (unsigned)(done * 100 / total));
    }
    (void)fflush(stderr);
}

void cli_progress_end(struct cli_progress *progress)
{
    if (progress->printed) {
        (void)fputs("\r\033[K", stderr);
        (void)fflush(stderr);
        progress->printed = false;
    }
}
