/* Reads data and texts from arguments and files. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "http/gateway/password.h"
#include "tools/corral/lines.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define FILE_SIZE_MAX (64U << 20) /* no server takes as much in one frame */

FILE *cli_open(const struct cli *cli, const char *name)
{
    FILE *file = strcmp(name, "-") == 0 ? stdin : fopen(name, "re");

    if (file == NULL) {
        (void)cli_error(cli, CLI_USAGE, "%.512s: %s", name, strerror(errno));
    }
    return file;
}

void cli_close(FILE *file)
{
    if (file != NULL && file != stdin) {
        (void)fclose(file); /* it was only read */
    }
}

/* Gives what was read, unless it is too long or status says that it failed. */
static int give_text(struct cli *cli, const char *name, int status,
                     struct buf *bytes, char **text)
{
    if (status == CLI_OK && bytes->len > FILE_SIZE_MAX) {
        status = cli_error(cli, CLI_USAGE, "%.512s: over %u bytes", name,
                           FILE_SIZE_MAX);
    }
    if (status == CLI_OK) {
        *text = buf_text(bytes); /* the buffer's memory is mem.h's */
    } else {
        buf_finish(bytes);
    }
    return status;
}

int cli_read_file(struct cli *cli, const char *name, char **text, size_t *len)
{
    FILE *file = cli_open(cli, name);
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
        status = cli_error(cli, CLI_USAGE, "%.512s: %s", name, strerror(errno));
    }
    cli_close(file);
    *len = bytes.len; /* NOLINT(clang-analyzer-unix.Stream): it may be stdin */
    return give_text(cli, name, status, &bytes, text);
}

int cli_lines_end(struct cli *cli, const char *name, struct cli_lines *lines)
{
    int status = CLI_OK;

    if (lines->error != NULL) {
        status = cli_error(cli, CLI_USAGE, "%.512s: line %" PRIu64 ": %s", name,
                           lines->number + 1, lines->error);
    } else if (lines->odd > 0) {
        cli_notice(cli,
                   "%.512s: line %" PRIu64
                   " is not UTF-8 (an older code page?): taken as it is",
                   name, lines->odd);
    }
    cli_lines_finish(lines);
    return status;
}

int cli_read_text(struct cli *cli, const char *name, char **text)
{
    FILE *file = cli_open(cli, name);
    struct cli_lines lines;
    struct buf all = {0};
    const char *line;
    size_t len;
    int status;

    if (file == NULL) {
        return CLI_USAGE;
    }
    cli_lines_init(&lines, file);
    while (all.len <= FILE_SIZE_MAX &&
           (line = cli_lines_next(&lines, &len)) != NULL) {
        buf_append(&all, slice_make(line, len));
        buf_append_text(&all, "\n");
    }
    status =
        cli_lines_end(cli, file == stdin ? "standard input" : name, &lines);
    cli_close(file);
    return give_text(cli, name, status, &all, text);
}

int cli_read_data(struct cli *cli, const struct cli_args *args,
                  const char *word, struct cli_data *data)
{
    const char *name = cli_value(args, 'f');
    bool hex = cli_has(args, CLI_OPTION_HEX);
    bool base64 = cli_has(args, CLI_OPTION_BASE64) || cli_has(args, 'b');
    bool coded = hex || base64;
    char *text = NULL;
    struct slice bytes = {0};
    struct buf out;
    bool sound;
    int status = CLI_OK;

    *data = (struct cli_data){0};
    if (name != NULL && word != NULL) {
        return cli_error(cli, CLI_USAGE, "data from a file, or as a word");
    }
    if (hex && base64) {
        return cli_error(cli, CLI_USAGE, "the data are --hex or --base64");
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
    *buf_extend(&out, 1) = '\0'; /* so that empty data are there */
    sound = hex ? cli_hex_decode(&out, bytes) : base64_decode(&out, bytes);
    mem_free(text);
    if (!sound) {
        buf_finish(&out);
        return cli_error(cli, CLI_USAGE, "the data are no %s",
                         hex ? "hex" : "base64");
    }
    *data = (struct cli_data){out.data + 1, out.len - 1, out.data};
    return CLI_OK;
}

/* Writes the ACL with all passwords hashed. NULL, or why not. */
static const char *hash_passwords(const struct cli_acl *acl, struct buf *text)
{
    const char *reason = NULL;

    for (size_t i = 0; i < acl->list.count && reason == NULL; i++) {
        const struct corral_acl *entry = &acl->list.items[i];
        char perms[6];

        acl_perms_format(entry->perms, perms);
        buf_printf(text, "%s%s:", i > 0 ? "," : "", entry->scheme);
        reason = password_hash(entry, text);
        buf_printf(text, ":%s", perms);
    }
    buf_append(text, slice_make("", 1));
    return reason;
}

int cli_read_acl(const struct cli *cli, const char *text, struct cli_acl *acl)
{
    struct buf hashed = {0};
    struct cli_acl given;
    const char *reason;
    int status = CLI_OK;

    if (cli_acl_parse(text, &given, &reason) != 0) {
        return cli_error_about(cli, CLI_USAGE, reason, text);
    }
    reason = hash_passwords(&given, &hashed);
    if (reason != NULL ||
        cli_acl_parse((const char *)hashed.data, acl, &reason) != 0) {
        status = cli_error(cli, CLI_USAGE, "%s", reason);
    }
    cli_acl_finish(&given);
    buf_wipe(&hashed);
    return status;
}
