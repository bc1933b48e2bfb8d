/* Formats help from the tables of commands, options and topics. */
#include "tools/corral/help.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/array_size.h"
#include "base/parse.h"
#include "tools/corral/output.h"

enum {
    WIDTH = 80,
    SUMMARY_COLUMN = 23, /* Start of the descriptions in the command list. */
    OPTION_COLUMN = 26,  /* Start of the descriptions of options. */
    STATUS_COLUMN = 9,
    USAGE_INDENT = 11
};

static const char usage_text[] =
    "Usage: corral [OPTION...] [COMMAND [ARGUMENT...]]\n"
    "\n"
    "Runs a command on a Corral or Apache ZooKeeper ensemble. Without a "
    "command,\n"
    "starts an interactive shell or reads commands from standard input.\n"
    "\n"
    "Common options:\n"
    "  -s, --servers HOSTS     HOST:PORT,...[/CHROOT] "
    "(default: " CLI_DEFAULT_HOSTS ")\n"
    "  -t, --timeout DURATION  session and connection timeout (default: 10s)\n"
    "      --auth-file FILE    read credentials from FILE\n"
    "  -j, --json              print each result as one line of JSON\n"
    "\n";

static const struct {
    const char *status, *meaning;
} exit_statuses[] = {
#define X(name, number, text) {#number, text},
    CLI_EXIT_MAP(X)
#undef X
        {"128+N", "corral or COMMAND was terminated by signal N"}};

/* ---- line wrapping ---- */

static size_t current_column(const struct buf *out)
{
    size_t column = 0;

    while (column < out->len && out->data[out->len - column - 1] != '\n') {
        column++;
    }
    return column;
}

enum wrap {
    WRAP_TEXT,
    WRAP_USAGE,  /* Does not break lines inside brackets. */
    WRAP_COMMAND /* Does not break quoted words, and ends lines with " \". */
};

/* Returns the length of the first word of text. */
static size_t word_length(struct slice text, enum wrap how)
{
    int depth = 0;
    size_t len = 0;

    for (; len < text.len && (text.ptr[len] > ' ' || depth > 0); len++) {
        if (how == WRAP_USAGE) {
            depth += (text.ptr[len] == '[') - (text.ptr[len] == ']');
        } else if (how == WRAP_COMMAND && text.ptr[len] == '\'') {
            depth = !depth;
        }
    }
    return len;
}

/* Appends text and a newline, indenting the continuation lines. */
static void append_wrapped(struct buf *out, struct slice text, int indent,
                           enum wrap how)
{
    const char *line_end = how == WRAP_COMMAND ? " \\" : "";

    for (bool first = true; (text = slice_trim(text)).len > 0; first = false) {
        size_t len = word_length(text, how);

        if (!first &&
            current_column(out) + 1 + len + strlen(line_end) > WIDTH) {
            buf_printf(out, "%s\n%*s", line_end, indent, "");
        } else if (!first) {
            buf_append_text(out, " ");
        }
        buf_append(out, slice_make(text.ptr, len));
        text = slice_after(text, len);
    }
    buf_append_text(out, "\n");
}

/* Appends text that starts at a column, on a new line if necessary. */
static void append_at_column(struct buf *out, int column, const char *text)
{
    if ((int)current_column(out) + 2 > column) {
        buf_append_text(out, "\n");
    }
    buf_printf(out, "%*s", column - (int)current_column(out), "");
    append_wrapped(out, slice_from_text(text), column, WRAP_TEXT);
}

/* Appends paragraphs, wrapping all lines except those that are indented. */
static void append_paragraphs(struct buf *out, const char *text)
{
    while (*text != '\0') {
        size_t len = strcspn(text, "\n");

        if (len == 0 || *text == ' ') {
            buf_printf(out, "%.*s\n", (int)len, text);
        } else {
            while (text[len] == '\n' && text[len + 1] > ' ') {
                len += 1 + strcspn(text + len + 1, "\n");
            }
            append_wrapped(out, slice_make(text, len), 0, WRAP_TEXT);
        }
        text += len + (text[len] == '\n');
    }
}

static void print_and_free(struct buf *out)
{
    cli_ensure_newline();
    (void)fputs(buf_text(out), stdout);
    buf_deinit(out);
}

/* ---- options ---- */

/* Returns the letter of the short option, or 0 if there is none. */
static int option_letter(const struct cli_option *option)
{
    int id = option->id >= CLI_OPTION_GLOBAL ? option->id - CLI_OPTION_GLOBAL
                                             : option->id;

    return id < CLI_OPTION_WAIT ? id : 0;
}

/* Appends an option as it is typed, such as "-n, --lines N". */
static void append_syntax(struct buf *out, const struct cli_option *option)
{
    if (option_letter(option) != 0) {
        buf_printf(out, "-%c%s", option_letter(option),
                   option->name != NULL ? ", " : "");
    }
    if (option->name != NULL) {
        buf_printf(out, "--%s", option->name);
    }
    if (option->value != NULL) {
        buf_printf(out, " %s", option->value);
    }
}

/* Returns true if the option is documented on the page of this topic, or of its
 * command if topic is NULL. */
static bool is_listed(const struct cli_option *option,
                      const struct cli_topic *topic)
{
    return option->help != NULL &&
           (topic == NULL || (option->id >= topic->first_option &&
                              option->id <= topic->last_option));
}

static void append_options(struct buf *out, const struct cli_option *option,
                           const struct cli_topic *topic)
{
    for (; option != NULL && option->id != 0; option++) {
        if (is_listed(option, topic)) {
            buf_append_text(out, current_column(out) > 0      ? ", "
                                 : option_letter(option) != 0 ? "  "
                                                              : "      ");
            append_syntax(out, option);
            if (option->help[0] != '\0') {
                append_at_column(out, OPTION_COLUMN, option->help);
            }
        }
    }
}

/* ---- commands ---- */

static void print_command_json(const struct cli_command *command)
{
    struct json json = cli_json_begin("command", command->name);
    struct buf options = {0};

    append_options(&options, command->options, NULL);
    append_paragraphs(&options, command->notes != NULL ? command->notes : "");
    json_text(&json, "usage", command->usage);
    json_text(&json, "description", command->help);
    json_text(&json, "options",
              command->example != NULL ? buf_text(&options) : NULL);
    json_text(&json, "example", command->example);
    cli_print_json(&json);
    buf_deinit(&options);
}

void cli_print_usage(const struct cli *cli, const struct cli_command *command,
                     FILE *file)
{
    struct buf out = {0};

    buf_printf(&out, "Usage: %s%s%s", cli->shell ? "" : "corral ",
               command->name, command->usage[0] == '\0' ? "" : " ");
    append_wrapped(&out, slice_from_text(command->usage), USAGE_INDENT,
                   WRAP_USAGE);
    (void)fputs(buf_text(&out), file);
    buf_deinit(&out);
}

static void print_command_help(const struct cli *cli,
                               const struct cli_command *command)
{
    struct buf out = {0}, options = {0};

    if (cli_wants_json(cli)) {
        print_command_json(command);
        return;
    }
    cli_print_usage(cli, command, stdout);
    buf_append_text(&out, "\n");
    append_paragraphs(&out, command->help);
    append_options(&options, command->options, NULL);
    if (options.len > 0) {
        buf_printf(&out, "\nOptions:\n%s", buf_text(&options));
    }
    buf_deinit(&options);
    if (command->notes != NULL) {
        buf_append_text(&out, "\n");
        append_paragraphs(&out, command->notes);
    }
    if (command->example != NULL && cli->shell) {
        /* The corral shell does not support continuation lines. */
        buf_printf(&out, "\nExample: %s\n", command->example);
    } else if (command->example != NULL) {
        buf_append_text(&out, "\nExample: corral ");
        append_wrapped(&out, slice_from_text(command->example), USAGE_INDENT,
                       WRAP_COMMAND);
    }
    print_and_free(&out);
}

/* Returns the command with the first name in a comma-separated list, and
 * advances the list. Returns NULL at the end of the list. */
static const struct cli_command *next_command(const struct cli *cli,
                                              struct slice *names)
{
    while (names->len > 0) {
        struct slice name = parse_field(names, ',');
        const struct cli_command *command;

        for (size_t i = 0; (command = cli_command_at(cli, i)) != NULL; i++) {
            if (slice_equal_text(name, command->name)) {
                return command;
            }
        }
    }
    return NULL;
}

static void print_overview(const struct cli *cli)
{
    const char *program = cli->shell ? "" : "corral ";
    const struct cli_command *command;
    struct buf out = {0};

    buf_append_text(&out, cli->shell ? "" : usage_text);
    for (const struct cli_group *group = cli_groups; group->title != NULL;
         group++) {
        struct slice names = slice_from_text(group->commands);

        buf_printf(&out, "%s:\n", group->title);
        while ((command = next_command(cli, &names)) != NULL) {
            if (cli_command_is_shown(cli, command)) {
                buf_printf(&out, "  %s", command->name);
                append_at_column(&out, SUMMARY_COLUMN, command->help);
            }
        }
        buf_append_text(&out, "\n");
    }
    buf_append_text(&out, "Help topics:\n");
    for (const struct cli_topic *topic = cli_topics; topic->name != NULL;
         topic++) {
        buf_printf(&out, "  %s", topic->name);
        append_at_column(&out, SUMMARY_COLUMN, topic->summary);
    }
    buf_printf(&out, "\nFor details, run '%shelp COMMAND' or '%shelp TOPIC'.\n",
               program, program);
    print_and_free(&out);
}

void cli_help(const struct cli *cli, const struct cli_command *command)
{
    cli_ensure_newline();
    if (command != NULL) {
        print_command_help(cli, command);
        /* Also show subcommands, such as "backup verify". */
        (void)cli_print_group_help(cli, command->name, true);
    } else if (cli_wants_json(cli)) {
        for (size_t i = 0; (command = cli_command_at(cli, i)) != NULL; i++) {
            if (cli_command_is_shown(cli, command)) {
                print_command_json(command);
            }
        }
    } else {
        print_overview(cli);
    }
}

/* ---- topics ---- */

static void append_topic(struct buf *out, const struct cli_topic *topic)
{
    append_paragraphs(out, topic->text);
    if (topic->first_option != 0) {
        buf_append_text(out, "\nOptions:\n");
        append_options(out, cli_global_options, topic);
    }
    for (size_t i = 0;
         topic->lists_exit_statuses && i < ARRAY_SIZE(exit_statuses); i++) {
        buf_printf(out, "%s  %5s", i == 0 ? "\n" : "", exit_statuses[i].status);
        append_at_column(out, STATUS_COLUMN, exit_statuses[i].meaning);
    }
    if (topic->details != NULL) {
        buf_append_text(out, "\n");
        append_paragraphs(out, topic->details);
    }
}

bool cli_print_topic(const struct cli *cli, const char *name)
{
    const struct cli_topic *topic = cli_topics;
    struct buf out = {0};

    while (topic->name != NULL && strcasecmp(topic->name, name) != 0) {
        topic++;
    }
    if (topic->name == NULL) {
        return false;
    }
    append_topic(&out, topic);
    if (cli_wants_json(cli)) {
        struct json json = cli_json_begin("topic", topic->name);

        json_text(&json, "text", buf_text(&out));
        cli_print_json(&json);
        buf_deinit(&out);
    } else {
        print_and_free(&out);
    }
    return true;
}

/* ---- description for scripts/cli_docs.py ---- */

static void describe_options(struct json *json, const struct cli_option *option,
                             const struct cli_topic *topic)
{
    json_open(json, "options", '[');
    for (; option != NULL && option->id != 0; option++) {
        struct buf syntax = {0};

        if (is_listed(option, topic)) {
            append_syntax(&syntax, option);
            json_open(json, NULL, '{');
            json_text(json, "syntax", buf_text(&syntax));
            json_text(json, "help", option->help);
            json_close(json, '}');
        }
        buf_deinit(&syntax);
    }
    json_close(json, ']');
}

static void describe_command(const struct cli_command *command,
                             const char *group)
{
    struct json json = cli_json_begin("command", command->name);

    json_text(&json, "group", group);
    json_text(&json, "usage", command->usage);
    json_text(&json, "summary", command->help);
    json_text(&json, "text", command->notes);
    json_text(&json, "example", command->example);
    json_bool(&json, "shell_only", (command->flags & CLI_SHELL) != 0);
    describe_options(&json, command->options, NULL);
    cli_print_json(&json);
}

void cli_describe(const struct cli *cli)
{
    const struct cli_command *command;

    for (const struct cli_group *group = cli_groups; group->title != NULL;
         group++) {
        struct slice names = slice_from_text(group->commands);

        while ((command = next_command(cli, &names)) != NULL) {
            describe_command(command, group->title);
        }
    }
    for (const struct cli_topic *topic = cli_topics; topic->name != NULL;
         topic++) {
        struct json json = cli_json_begin("topic", topic->name);

        json_text(&json, "text", topic->text);
        describe_options(&json, cli_global_options, topic);
        json_open(&json, "statuses", '{');
        for (size_t i = 0;
             topic->lists_exit_statuses && i < ARRAY_SIZE(exit_statuses); i++) {
            json_text(&json, exit_statuses[i].status, exit_statuses[i].meaning);
        }
        json_close(&json, '}');
        cli_print_json(&json);
    }
}
