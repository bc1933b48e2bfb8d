/* Reads znode data and text from command-line arguments and files. */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/line_reader.h"
#include "base/base64.h"
#include "base/mem.h"
#include "client-lib/net/hosts.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define FILE_SIZE_MAX (64U << 20) /* No server accepts a frame this large. */

FILE *cli_open_input(const struct cli *cli, const char *name)
{
    FILE *file = strcmp(name, "-") == 0 ? stdin : fopen(name, "re");

    if (file == NULL) {
        (void)cli_error(cli, CLI_USAGE, "cannot read %.512s: %s", name,
                        strerror(errno));
    }
    return file;
}

void cli_close_input(FILE *file)
{
    if (file != NULL && file != stdin) {
        /* Errors can be ignored because the file was only read. */
        (void)fclose(file);
    }
}

/* Transfers the buffer's contents to *text. Frees the buffer instead if status
 * is an error or the input is too long. Returns the exit status. */
static int finish_reading(struct cli *cli, const char *name, int status,
                          struct buf *bytes, char **text)
{
    if (status == CLI_OK && bytes->len > FILE_SIZE_MAX) {
        status =
            cli_error(cli, CLI_USAGE,
                      "cannot read %.512s: the input is larger than %u bytes",
                      name, FILE_SIZE_MAX);
    }
    if (status == CLI_OK) {
        /* Hand the buffer's memory to the caller, who must free it with
         * mem_free(). */
        *text = buf_text(bytes);
    } else {
        buf_deinit(bytes);
    }
    return status;
}

int cli_read_file(struct cli *cli, const char *name, char **text, size_t *len)
{
    FILE *file = cli_open_input(cli, name);
    struct buf bytes = {0};
    size_t n;
    int status = CLI_OK;

    if (file == NULL) {
        return CLI_USAGE;
    }
    do {
        uint8_t *to = buf_extend(&bytes, 65536);

        n = fread(to, 1, 65536, file);
        bytes.len -= 65536 - n;
    } while (n == 65536 && bytes.len <= FILE_SIZE_MAX);
    if (ferror(file)) {
        status = cli_error(cli, CLI_USAGE, "cannot read %.512s: %s", name,
                           strerror(errno));
    }
    cli_close_input(file);
    *len = bytes.len; /* NOLINT(clang-analyzer-unix.Stream): it may be stdin */
    return finish_reading(cli, name, status, &bytes, text);
}

int cli_lines_close_and_report(struct cli *cli, const char *name,
                               struct line_reader *lines)
{
    int status = CLI_OK;

    if (lines->error != NULL) {
        status = cli_error(cli, CLI_USAGE, "%.512s: line %" PRIu64 ": %s", name,
                           lines->number + 1, lines->error);
    } else if (lines->first_invalid_line > 0) {
        cli_notice(cli,
                   "%.512s: line %" PRIu64
                   " is not valid UTF-8; its bytes are used unchanged",
                   name, lines->first_invalid_line);
    }
    line_reader_deinit(lines);
    return status;
}

int cli_read_text(struct cli *cli, const char *name, char **text)
{
    FILE *file = cli_open_input(cli, name);
    struct line_reader lines;
    struct buf all = {0};
    const char *line;
    size_t len;
    int status;

    if (file == NULL) {
        return CLI_USAGE;
    }
    line_reader_init(&lines, file);
    while (all.len <= FILE_SIZE_MAX &&
           (line = line_reader_next(&lines, &len)) != NULL) {
        buf_append(&all, slice_make(line, len));
        buf_append_text(&all, "\n");
    }
    status = cli_lines_close_and_report(
        cli, file == stdin ? "standard input" : name, &lines);
    cli_close_input(file);
    return finish_reading(cli, name, status, &all, text);
}

/* Returns true if word is a connect string, with an explicit port if needs_port
 * is true. Returns false for a number or a time of day such as 12:30. */
static bool is_server_address(const char *word, bool needs_port)
{
    const char *reason;
    struct hosts *hosts;

    if ((needs_port && memchr(word, ':', strcspn(word, "/")) == NULL) ||
        word[strspn(word, "0123456789:")] == '\0' ||
        hosts_create(word, &hosts, &reason) != 0) {
        return false;
    }
    hosts_destroy(hosts);
    return true;
}

bool cli_stdin_may_have_data(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    struct stat status;
    int bytes = 0;

    if (poll(&input, 1, 0) > 0) {
        return isatty(STDIN_FILENO) != 1 &&
               ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes > 0;
    }
    /* The program that writes to the pipe may not have begun its output. */
    return fstat(STDIN_FILENO, &status) == 0 && S_ISFIFO(status.st_mode);
}

/* Detects "set PATH -s HOST:PORT", where -s is an option of the command and the
 * address is therefore taken as the data. Asks a user at a terminal, even if
 * the port is missing, and fails in a script. */
static int check_data_is_not_address(struct cli *cli,
                                     const struct cli_args *args,
                                     const char *word)
{
    bool asks = cli_can_prompt();
    char text[512];

    if (word == NULL || word != args->after_s ||
        !is_server_address(word, !asks)) {
        return CLI_OK;
    }
    (void)snprintf(text, sizeof(text),
                   "%s: -s does not select a server here, so %.300s would be "
                   "stored as the znode's data (use --servers to select a "
                   "server, or put -- before the data)",
                   args->name, word);
    if (!asks) {
        return cli_error(cli, CLI_USAGE, "%s", text);
    }
    cli_warn(cli, text);
    return cli_ask_confirmation(cli, args->name);
}

int cli_read_data(struct cli *cli, const struct cli_args *args,
                  const char *word, struct cli_data *data)
{
    const char *name = cli_opt_value(args, 'f');
    bool hex = cli_has_opt(args, CLI_OPTION_HEX);
    bool base64 =
        cli_has_opt(args, CLI_OPTION_BASE64) || cli_has_opt(args, 'b');
    bool coded = hex || base64;
    char *text = NULL;
    struct slice bytes = {0};
    struct buf out;
    bool valid;
    int status;

    *data = (struct cli_data){0};
    if (name != NULL && word != NULL) {
        return cli_error(cli, CLI_USAGE,
                         "specify either a DATA argument or --file, not both");
    }
    if (hex && base64) {
        return cli_error(cli, CLI_USAGE, "--hex cannot be used with --base64");
    }
    status = check_data_is_not_address(cli, args, word);
    if (status != CLI_OK) {
        return status;
    }
    if (word != NULL && args->dash_is_stdin && strcmp(word, "-") == 0) {
        name = word;
    }
    if (name != NULL && coded) {
        status = cli_read_text(cli, name, &text);
        bytes = text != NULL ? slice_from_text(text) : bytes;
    } else if (name != NULL) {
        status = cli_read_file(cli, name, &text, &bytes.len);
        bytes.ptr = (const uint8_t *)text;
    } else if (word != NULL) {
        bytes = slice_from_text(word);
    }
    if (status != CLI_OK) {
        return status;
    }
    if (bytes.ptr == NULL || !coded) {
        *data = (struct cli_data){bytes.ptr, bytes.len, text};
        return CLI_OK;
    }
    buf_init(&out);
    /* Allocate one byte, so that empty data is distinct from NULL data. */
    *buf_extend(&out, 1) = '\0';
    valid = hex ? cli_hex_decode(&out, bytes) : base64_decode(&out, bytes);
    mem_free(text);
    if (!valid) {
        buf_deinit(&out);
        return cli_error(cli, CLI_USAGE,
                         "cannot decode the data: it is not valid %s",
                         hex ? "hex" : "base64");
    }
    *data = (struct cli_data){out.data + 1, out.len - 1, out.data};
    return CLI_OK;
}
