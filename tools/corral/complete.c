/* Finds the completion candidates for a partially typed command line. */
#include "tools/corral/complete.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "tools/corral/help.h"

/* Adds the command names that start with partial. If first is not NULL, adds
 * the second words of the commands whose first word is first. */
static void add_commands(const struct cli *cli, const char *first,
                         const char *partial, struct cli_paths *to)
{
    const struct cli_command *command;

    for (size_t i = 0; (command = cli_command_at(cli, i)) != NULL; i++) {
        const char *name =
            first == NULL ? command->name : cli_subcommand_name(command, first);

        if (name != NULL && cli_command_is_shown(cli, command) &&
            text_starts_with(name, partial)) {
            cli_paths_add(to, slice_make(name, strcspn(name, " ")));
        }
    }
}

static void add_topics(const char *partial, struct cli_paths *to)
{
    for (const struct cli_topic *topic = cli_topics; topic->name != NULL;
         topic++) {
        if (text_starts_with(topic->name, partial)) {
            cli_paths_add(to, slice_from_text(topic->name));
        }
    }
}

static const struct cli_option help_option[] = {{'h', .name = "help"}, {0}};

static void add_options(const struct cli_option *options, const char *partial,
                        struct cli_paths *to)
{
    for (; options != NULL && options->id != 0; options++) {
        char text[64];

        if (options->name == NULL) {
            continue;
        }
        (void)snprintf(text, sizeof(text), "--%s", options->name);
        if (text_starts_with(text, partial)) {
            cli_paths_add(to, slice_from_text(text));
        }
    }
}

/* Returns the client to use for path completion, or NULL. The shell uses only
 * an established connection, because pressing Tab must not block. */
static struct corral *get_completion_client(struct cli *cli)
{
    enum corral_state state;
    int status;

    if (!cli->shell) {
        return cli_get_client(cli, &status);
    }
    if (cli->client == NULL) {
        return NULL;
    }
    state = corral_state(cli->client);
    return state == CORRAL_STATE_CONNECTED || state == CORRAL_STATE_READ_ONLY
               ? cli->client
               : NULL;
}

static void append_slash_if_parent(struct corral *client, char *path)
{
    struct corral_result *result = NULL;

    if (corral_exists_wait(client, path, NULL, &result) == CORRAL_OK &&
        result->stat->children_count > 0) {
        memcpy(path + strlen(path), "/", 2);
    }
    corral_result_free(result);
}

static void add_paths(struct cli *cli, const char *partial,
                      struct cli_paths *to)
{
    struct corral *client = get_completion_client(cli);
    struct corral_result *result = NULL;
    size_t parent_len = (size_t)(strrchr(partial, '/') - partial);
    char *parent = mem_copy_text(parent_len == 0 ? "/" : partial);

    parent[parent_len == 0 ? 1 : parent_len] = '\0';
    if (client != NULL &&
        corral_children_wait(client, parent, NULL, &result) == CORRAL_OK) {
        for (size_t i = 0; i < result->names_count; i++) {
            const char *name = result->names[i];

            if (text_starts_with(name, partial + parent_len + 1)) {
                struct buf path = {0};

                buf_append(&path, slice_make(partial, parent_len + 1));
                buf_append_text(&path, name);
                cli_paths_add(to, buf_bytes(&path));
                buf_deinit(&path);
            }
        }
        if (to->count == 1) {
            append_slash_if_parent(client, to->items[0]);
        }
    }
    corral_result_free(result);
    mem_free(parent);
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Sorts the list and removes duplicates, which arise because several commands
 * share a first word such as "queue". */
static void sort_and_deduplicate(struct cli_paths *list)
{
    size_t kept = 0;

    if (list->count == 0) {
        return;
    }
    qsort(list->items, list->count, sizeof(*list->items), compare_texts);
    for (size_t i = 1; i < list->count; i++) {
        if (strcmp(list->items[i], list->items[kept]) == 0) {
            mem_free(list->items[i]);
        } else {
            list->items[++kept] = list->items[i];
        }
    }
    list->count = kept + 1;
}

void cli_complete(struct cli *cli, char *const *words, int count,
                  const char *partial, struct cli_paths *candidates)
{
    const struct cli_command *command = NULL;
    int used = 0;

    for (int i = 0; i < count; i++) {
        if (strcmp(words[i], "--") == 0) {
            return; /* The rest of the line is another program's command. */
        }
    }
    if (count > 0 && strcmp(words[0], "help") == 0) {
        add_commands(cli, count > 1 ? words[1] : NULL, partial, candidates);
        if (count == 1) {
            add_topics(partial, candidates);
        }
    } else if (count > 0) {
        command = cli_command_find(cli, words, count, &used);
    }
    if (count == 0 && partial[0] == '-') {
        add_options(cli_global_options, partial, candidates);
    } else if (count == 0) {
        add_commands(cli, NULL, partial, candidates);
    } else if (command == NULL && count == 1) {
        add_commands(cli, words[0], partial, candidates);
    } else if (command != NULL && partial[0] == '-') {
        add_options(command->options, partial, candidates);
        add_options(help_option, partial, candidates);
    } else if (command != NULL && partial[0] == '/') {
        add_paths(cli, partial, candidates);
    }
    sort_and_deduplicate(candidates);
}

size_t cli_common_prefix_length(const struct cli_paths *candidates)
{
    size_t len = candidates->count == 0 ? 0 : strlen(candidates->items[0]);

    for (size_t i = 1; i < candidates->count; i++) {
        size_t same = 0;

        while (same < len &&
               candidates->items[i][same] == candidates->items[0][same]) {
            same++;
        }
        len = same;
    }
    return len;
}
