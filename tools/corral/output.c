/* Prints results, notices and progress. */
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
#include "tools/corral/text.h"

#define PROGRESS_EVERY_MS 100

/* ---- notices and prompts ------------------------------------------------- */

bool cli_wants_json(const struct cli *cli)
{
    return cli->json || cli->json_ahead;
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

bool cli_flush_output(void)
{
    /* A large write bypasses the buffer, so the flush can succeed although that
     * write has failed. */
    return fflush(stdout) == 0 && !ferror(stdout);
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
