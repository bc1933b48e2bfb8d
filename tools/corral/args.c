/* Parses the options and arguments of a command. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "tools/corral/names.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

struct parser {
    struct cli *cli;
    const struct cli_command *command; /* NULL: the global options */
    struct cli_args *args;
    char **words;
    int count, at;
};

/* Other options overrule what came before them; of two lists one would be
 * lost. */
static bool is_list(const struct cli_option *option)
{
    return option->id == CLI_OPTION_ADD || option->id == CLI_OPTION_REMOVE ||
           option->id == CLI_OPTION_USERS;
}

/* The second of two may have been meant as the end of a span. */
static bool is_moment(const struct cli_option *option)
{
    return option->value != NULL && (strcmp(option->value, "TIME|ZXID") == 0 ||
                                     strcmp(option->value, "PLACE") == 0);
}

static int usage_error(struct parser *parser, const char *text,
                       const char *about)
{
    const struct cli_command *command = parser->command;
    char line[256];

    (void)snprintf(line, sizeof(line), "%s%s%s",
                   command == NULL ? "" : command->name,
                   command == NULL ? "" : ": ", text);
    if (about != NULL) {
        (void)cli_error_about(parser->cli, CLI_USAGE, line, about);
    } else {
        (void)cli_error(parser->cli, CLI_USAGE, "%s", line);
    }
    if (command != NULL && !cli_wants_json(parser->cli)) {
        (void)fprintf(stderr, "Usage: %s%s%s%s\n",
                      parser->cli->shell ? "" : "corral ", command->name,
                      command->usage[0] == '\0' ? "" : " ", command->usage);
    }
    return CLI_USAGE;
}

static int take(struct parser *parser, const struct cli_option *option,
                char *value)
{
    const char **given;
    int64_t ms;

    if (option->id == CLI_OPTION_GLOBAL + 'h' && parser->command != NULL) {
        cli_help(parser->cli, parser->command);
        return CLI_ANSWERED;
    }
    if (option->id >= CLI_OPTION_GLOBAL) {
        return cli_global_option(parser->cli, option->id, value);
    }
    CHECK(parser->command != NULL); /* only a command has others */
    CHECK(option - parser->command->options < CLI_OPTIONS_MAX);
    given = &parser->args->values[option - parser->command->options];
    if (*given != NULL && is_list(option)) {
        return usage_error(parser, "given twice, make it one list with commas",
                           option->name);
    }
    if (*given != NULL && is_moment(option)) {
        return usage_error(parser, "given twice, name one moment",
                           option->name);
    }
    *given = value == NULL ? "" : value;
    if (option->id == CLI_OPTION_WAIT || option->id == CLI_OPTION_DELAY) {
        if (!cli_parse_time(value, INT_MAX, &ms)) {
            return cli_error_about(parser->cli, CLI_USAGE,
                                   "not a time (10s, 500ms, 5m, 2h, 1d)",
                                   value);
        }
        *(option->id == CLI_OPTION_WAIT ? &parser->args->wait_ms
                                        : &parser->args->delay_ms) = (int)ms;
    }
    return CLI_OK;
}

static const struct cli_option *find_name(const struct cli_option *options,
                                          const char *name, size_t len)
{
    for (; options != NULL && options->id != 0; options++) {
        if (options->name != NULL && strlen(options->name) == len &&
            strncmp(options->name, name, len) == 0) {
            return options;
        }
    }
    return NULL;
}

/* --name, --name=value or --name value; the command's own come first. */
static int take_long(struct parser *parser, const char *word, char *name)
{
    size_t len = strcspn(name, "=");
    char *value = name[len] == '=' ? name + len + 1 : NULL;
    const struct cli_option *option = NULL;

    if (parser->command != NULL) {
        option = find_name(parser->command->options, name, len);
    }
    if (option == NULL) {
        option = find_name(cli_global_options, name, len);
    }
    if (option == NULL) {
        return usage_error(parser, "no such option", word);
    }
    if (option->value == NULL && value != NULL) {
        return usage_error(parser, "the option takes no value", word);
    }
    if (option->value != NULL && value == NULL) {
        if (parser->at == parser->count) {
            return usage_error(parser, "the option wants a value", word);
        }
        value = parser->words[parser->at++];
    }
    return take(parser, option, value);
}

static const struct cli_option *find_letter(const struct cli_option *options,
                                            char letter)
{
    for (; options != NULL && options->id != 0; options++) {
        if (options->id % CLI_OPTION_GLOBAL == letter) {
            return options;
        }
    }
    return NULL;
}

/* -a, -ab, -n5 or -n 5; the command's own come first. */
static int take_letters(struct parser *parser, char *word)
{
    for (char *letter = word; *letter != '\0'; letter++) {
        const struct cli_option *option = NULL;
        char *value = NULL;
        int status;

        if (parser->command != NULL) {
            option = find_letter(parser->command->options, *letter);
        }
        if (option == NULL) {
            option = find_letter(cli_global_options, *letter);
        }
        if (option == NULL) {
            return usage_error(parser, "no such option", word - 1);
        }
        if (option->value != NULL) {
            if (letter[1] != '\0') {
                value = letter + 1;
            } else if (parser->at < parser->count) {
                value = parser->words[parser->at++];
            } else {
                return usage_error(parser, "the option wants a value",
                                   word - 1);
            }
        }
        status = take(parser, option, value);
        if (status != CLI_OK || value != NULL) {
            return status;
        }
    }
    return CLI_OK;
}

static int take_option(struct parser *parser, char *word)
{
    if (word[1] == '-') {
        return take_long(parser, word, word + 2);
    }
    return cli_is_java_option(word) ? take_long(parser, word, word + 1)
                                    : take_letters(parser, word + 1);
}

int cli_globals_parse(struct cli *cli, char **words, int count, int *used)
{
    struct parser parser = {.cli = cli, .words = words, .count = count};

    while (parser.at < count) {
        char *word = words[parser.at];
        int status;

        if (word[0] != '-' || word[1] == '\0') {
            break;
        }
        parser.at++;
        if (strcmp(word, "--") == 0) {
            break;
        }
        status = take_option(&parser, word);
        if (status != CLI_OK) {
            return status;
        }
    }
    *used = parser.at;
    return CLI_OK;
}

/* Whether -s was given, and did not stand for --servers, as in "ls -s". */
static bool has_own_s(const struct parser *parser)
{
    const struct cli_option *options = parser->command->options;
    const struct cli_option *option = find_letter(options, 's');

    return option != NULL && parser->args->values[option - options] != NULL;
}

/* Returns true if word is "-s" or an option group such as "-ps", and -s was
 * parsed as an option of the command instead of as --servers. */
static bool ends_with_own_s(const struct parser *parser, const char *word)
{
    return word[0] == '-' && word[1] != '-' && word[strlen(word) - 1] == 's' &&
           has_own_s(parser);
}

static int check_counts(struct parser *parser)
{
    const struct cli_command *command = parser->command;
    struct cli_args *args = parser->args;

    if (args->count < command->words_min) {
        return usage_error(parser, "too few arguments", NULL);
    }
    if (command->words_max >= 0 && args->count > command->words_max) {
        return usage_error(parser,
                           has_own_s(parser)
                               ? "too many arguments (here -s is an option of "
                                 "the command: --servers names the servers)"
                               : "too many arguments",
                           args->words[command->words_max]);
    }
    if (args->command != NULL && args->command[0] == NULL) {
        return usage_error(parser, "no command behind --", NULL);
    }
    if (args->command == NULL && (command->flags & CLI_MUST_RUN) != 0) {
        return usage_error(parser, "-- and a command are wanted", NULL);
    }
    return CLI_OK;
}

/* -5 is a number, unless the command has such an option; - means stdin. */
static bool is_option(const struct cli_command *command, const char *word)
{
    const struct cli_option *option = command->options;

    if (word[0] != '-' || word[1] == '\0') {
        return false;
    }
    while (option != NULL && option->id != 0 && option->id != word[1]) {
        option++;
    }
    return word[1] < '0' || word[1] > '9' ||
           (option != NULL && option->id != 0);
}

int cli_args_parse(struct cli *cli, const struct cli_command *command,
                   char **words, int count, struct cli_args *args)
{
    struct parser parser = {cli, command, args, words, count, 0};
    bool only_words = false, follows_s = false;

    *args = (struct cli_args){.options = command->options,
                              .name = command->name,
                              .words = words,
                              .wait_ms = -1};
    while (parser.at < count) {
        char *word = words[parser.at++];
        int status = CLI_OK;

        if (only_words || !is_option(command, word)) {
            args->after_s =
                follows_s && args->count == 1 ? word : args->after_s;
            words[args->count++] = word;
        } else if (strcmp(word, "--") == 0) {
            if ((command->flags & CLI_RUNS) != 0) {
                args->command = words + parser.at;
                break;
            }
            only_words = true;
        } else {
            status = take_option(&parser, word);
        }
        if (status != CLI_OK) {
            return status;
        }
        follows_s = !only_words && ends_with_own_s(&parser, word);
    }
    return check_counts(&parser);
}

const char *cli_value(const struct cli_args *args, int id)
{
    for (size_t i = 0; args->options != NULL && args->options[i].id != 0; i++) {
        if (args->options[i].id == id) {
            return args->values[i];
        }
    }
    return NULL;
}

bool cli_has(const struct cli_args *args, int id)
{
    return cli_value(args, id) != NULL;
}

int cli_int_option(struct cli *cli, const struct cli_args *args, int id,
                   int64_t min, int64_t *value)
{
    const char *text = cli_value(args, id);

    if (text == NULL || cli_parse_int(text, min, INT_MAX, value)) {
        return CLI_OK;
    }
    return cli_error_about(cli, CLI_USAGE, "not a number that fits here", text);
}

int cli_text_option(struct cli *cli, const struct cli_args *args, int id,
                    const char **text)
{
    *text = cli_value(args, id);
    if (*text == NULL || **text != '\0') {
        return CLI_OK;
    }
    for (size_t i = 0; args->options[i].id != 0; i++) {
        if (args->options[i].id == id) {
            return cli_error(cli, CLI_USAGE,
                             "--%s is empty: leave it out for any",
                             args->options[i].name);
        }
    }
    return CLI_USAGE;
}
