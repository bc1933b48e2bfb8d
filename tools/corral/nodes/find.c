/* Implements "corral find", which searches for znodes, and "corral du", which
 * reports the space usage of subtrees. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/find_conditions.h"
#include "admin/find_results.h"
#include "base/mem.h"
#include "proto/path.h"
#include "tools/corral/nodes/search.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

enum {
    DEFAULT_ROWS = 20, /* Default number of rows that du prints. */
    OPTION_NODES = CLI_OPTION_LAST,
    OPTION_CONDITION /* Base id to which an enum find_condition_id is added. */
};

#define CONDITION(id, name, value, type, text)          \
    CLI_ROW(OPTION_CONDITION + (id), name, value, type, \
            .max = (type) == CLI_TIME ? FIND_AGE_MAX_MS : 0, .help = (text))
#define CONDITIONS                                                             \
    CONDITION(FIND_BY_NAME, "name", "GLOB", CLI_TEXT,                          \
              "the name matches a pattern with '*', '?' and '[a-z]'"),         \
        CONDITION(FIND_BY_TEXT, "text", "TEXT", CLI_TEXT,                      \
                  "the data contains TEXT"),                                   \
        CONDITION(FIND_BY_KIND, "kind", "KIND,...", CLI_TEXT,                  \
                  "the znode is persistent, ephemeral, container or ttl; add " \
                  "sequential to also require a ten-digit suffix"),            \
        CONDITION(FIND_BY_OWNER, "owner", "SESSION", CLI_TEXT,                 \
                  "the znode is an ephemeral znode of this session"),          \
        CONDITION(FIND_BY_LARGER, "larger", "SIZE", CLI_SIZE,                  \
                  "the data has at least SIZE bytes (1000, 100k, 1M)"),        \
        CONDITION(FIND_BY_SMALLER, "smaller", "SIZE", CLI_SIZE,                \
                  "the data has at most SIZE bytes"),                          \
        CONDITION(FIND_BY_CHILDREN, "children", "N", CLI_INT,                  \
                  "the znode has at least N children"),                        \
        CONDITION(FIND_BY_OLDER, "older", "DURATION", CLI_TIME,                \
                  "the znode was created more than DURATION ago"),             \
        CONDITION(FIND_BY_NEWER, "newer", "DURATION", CLI_TIME,                \
                  "the znode was created within DURATION"),                    \
        CONDITION(FIND_BY_UNCHANGED, "unchanged", "DURATION", CLI_TIME,        \
                  "the data was last modified more than DURATION ago"),        \
        CONDITION(FIND_BY_CHANGED_WITHIN, "changed-within", "DURATION",        \
                  CLI_TIME, "the data was modified within DURATION")

static const struct cli_option find_options[] = {
    CONDITIONS,
    {'l', "long",
     .help = "also print the size, number of children, kind, modification time "
             "and owner"},
    {'0', "null", .help = "terminate each path with a NUL byte, for xargs -0"},
    {'n', "lines", "N", CLI_INT, .min = 1,
     .help = "print at most N znodes (default: no limit)"},
    {0}};
static const struct cli_option du_options[] = {
    CONDITIONS,
    {'d', "depth", "N", CLI_INT,
     .help = "show N levels of subtrees (default: 1)"},
    {'n', "lines", "N", CLI_INT,
     .help = "print the N largest entries, or all for 0 (default: 20, or all "
             "with --json)"},
    {OPTION_NODES, "znodes",
     .help = "list the znodes with the most data instead of subtrees"},
    {0}};

/* Builds the request from the conditions on the command line, and connects. */
static int prepare_search(struct cli_search *run, const struct cli_args *args)
{
    int status;

    run->search.path = args->count > 0 ? args->words[0] : "/";
    find_request_init(&run->search.request, (struct slice){0});
    for (size_t i = 0; i < FIND_CONDITIONS; i++) {
        int id = OPTION_CONDITION + (int)i;
        const char *value = cli_opt_value(args, id);
        const char *problem =
            find_condition_set(&find_conditions[i], &run->search.request, value,
                               cli_opt_number(args, id, 0));

        if (problem != NULL) {
            char *text =
                text_printf("--%s %s", find_conditions[i].name, problem);

            status = value[0] == '\0'
                         ? cli_error(run->cli, CLI_USAGE, "%s", text)
                         : cli_error_about(run->cli, CLI_USAGE, text, value);
            mem_free(text);
            return status;
        }
    }
    (void)cli_get_client(run->cli, &status);
    return status;
}

/* ---- find ---------------------------------------------------------------- */

enum style { STYLE_PATHS, STYLE_LONG, STYLE_NULL };

static void print_long_columns(const struct found *found)
{
    const struct corral_stat *stat = found->stat;
    char size[16], changed[40], owner[24] = "-";

    if (stat == NULL) {
        (void)printf("%7s %8s %-10s %-20s %-18s ", "-", "-", "-", "-", "-");
        return;
    }
    cli_size_format(stat->data_length, size);
    cli_time_format(stat->mtime, changed);
    changed[strcspn(changed, ".Z")] = '\0';
    if (stat->ephemeral_owner != 0) {
        (void)snprintf(owner, sizeof(owner), "0x%" PRIx64,
                       (uint64_t)stat->ephemeral_owner);
    }
    cli_ensure_newline();
    (void)printf("%7s %8" PRId32 " %-10s %-19sZ %-18s ", size,
                 stat->children_count, found_kind_text(found->kind), changed,
                 owner);
}

static void print_match(struct cli_search *run, const struct found *found)
{
    const struct cli *cli = run->cli;
    const enum style *style = run->arg;

    if (cli->json) {
        struct json json = cli_json_begin("path", found->path);

        found_write_znode_json(&json, found->kind, found->stat);
        cli_print_json(&json);
        return;
    }
    if (*style == STYLE_NULL) {
        (void)fwrite(found->path, 1, strlen(found->path) + 1, stdout);
        return;
    }
    if (*style == STYLE_LONG) {
        print_long_columns(found);
    }
    cli_println(cli, CLI_PLAIN, found->path);
}

static int run_find(struct cli *cli, const struct cli_args *args)
{
    enum style style = cli_has_opt(args, '0')   ? STYLE_NULL
                       : cli_has_opt(args, 'l') ? STYLE_LONG
                                                : STYLE_PATHS;
    struct cli_search run = {.cli = cli,
                             .what = "find",
                             .search.limit =
                                 cli_opt_number(args, 'n', INT64_MAX),
                             .take = print_match,
                             .arg = &style};
    int status = prepare_search(&run, args);

    if (status != CLI_OK) {
        return status;
    }
    if (style == STYLE_LONG && !cli->json) {
        (void)printf("%7s %8s %-10s %-20s %-18s %s\n", "SIZE", "CHILDREN",
                     "KIND", "CHANGED", "OWNER", "PATH");
    }
    status = cli_search_run(&run);
    /* Skipped subtrees do not matter if -n has been satisfied. */
    if (status == CLI_OK && run.search.total.nodes < run.search.limit) {
        status = cli_search_report_skipped(&run);
    }
    if (status == CLI_OK && run.search.total.nodes == 0) {
        cli_notice(cli, "find: no matches among %" PRId64 " znodes",
                   run.search.visited);
    }
    return status;
}

/* ---- du ------------------------------------------------------------------ */

struct du {
    struct du_table table; /* Sorted by size before printing. */
    int64_t depth;
    int64_t shown; /* Number of rows to print, or 0 for all. */
};

static int64_t row_memory_usage(const struct du_row *sum)
{
    return found_estimate_memory(&sum->size);
}

static int compare_rows_by_memory(const void *a, const void *b)
{
    const struct du_row *x = *(const struct du_row *const *)a;
    const struct du_row *y = *(const struct du_row *const *)b;

    if (row_memory_usage(x) != row_memory_usage(y)) {
        return row_memory_usage(x) < row_memory_usage(y) ? 1 : -1;
    }
    return path_text_compare(x->path, y->path);
}

static void add_to_subtree_totals(struct cli_search *run,
                                  const struct found *found)
{
    struct du *du = run->arg;

    du_table_add(&du->table, run->search.path, 0, du->depth, found);
}

/* Keeps the largest znodes. When twice the requested number has accumulated,
 * discards the smaller half and asks the server only for znodes at least as
 * large as those kept. */
static void keep_largest_nodes(struct cli_search *run,
                               const struct found *found)
{
    struct du *du = run->arg;
    struct du_row *sum =
        du_table_append(&du->table, slice_from_text(found->path));

    sum->size.nodes = 1;
    sum->size.bytes = found->size.bytes;
    sum->children = found->stat == NULL ? 0 : found->stat->children_count;
    if (du->shown == 0 || du->table.count < 2 * (size_t)du->shown) {
        return;
    }
    qsort(du->table.rows, du->table.count, sizeof(struct du_row *),
          compare_rows_by_memory);
    while (du->table.count > (size_t)du->shown) {
        mem_free(du->table.rows[--du->table.count]);
    }
    run->search.request.size_min =
        du->table.rows[du->table.count - 1]->size.bytes;
}

static void print_du_row(const struct cli *cli, const struct du_row *sum,
                         bool nodes)
{
    char memory[16], data[16];

    if (cli->json) {
        struct json json = cli_json_begin("path", sum->path);

        if (nodes) {
            json_int(&json, "data_bytes", sum->size.bytes);
            json_int(&json, "children", sum->children);
        } else {
            found_write_totals_json(&json, &sum->size);
        }
        cli_print_json(&json);
        return;
    }
    cli_size_format(sum->size.bytes, data);
    cli_size_format(row_memory_usage(sum), memory);
    if (nodes) {
        (void)printf("%7s %10" PRId32 "  ", data, sum->children);
    } else {
        (void)printf("%7s %10" PRId64 " %7s  ", memory, sum->size.nodes, data);
    }
    cli_println(cli, CLI_PLAIN, sum->path);
}

static void print_du_table(const struct cli *cli, const struct cli_search *run,
                           bool nodes)
{
    const struct du *du = run->arg;
    size_t count = du->shown == 0
                       ? du->table.count
                       : min_size(du->table.count, (size_t)du->shown);
    struct buf word = {0};

    if (!cli->json) {
        cli_ensure_newline();
        (void)printf(nodes ? "%7s %10s  %s\n" : "%7s %10s %7s  %s\n",
                     nodes ? "DATA" : "MEMORY", nodes ? "CHILDREN" : "NODES",
                     nodes ? "PATH" : "DATA", "PATH");
    }
    for (size_t i = 0; i < count; i++) {
        print_du_row(cli, du->table.rows[i], nodes);
    }
    if (cli->json || nodes) {
        return;
    }
    if (count < du->table.count) {
        cli_notice(
            cli,
            "du: %zu smaller subtrees are not shown (use -n 0 to show all)",
            du->table.count - count);
    }
    /* Skip the first row, which is the searched path itself. */
    if (du->table.count > 1 && du->table.rows[1]->size.nodes > 1) {
        cli_word_quote(&word, du->table.rows[1]->path);
        cli_notice(cli, "du: to examine the largest subtree, run: %sdu %s",
                   cli->shell ? "" : "corral ", buf_text(&word));
        buf_deinit(&word);
    }
}

static int run_du(struct cli *cli, const struct cli_args *args)
{
    bool nodes = cli_has_opt(args, OPTION_NODES);
    struct du du = {
        .depth = cli_opt_number(args, 'd', 1),
        .shown = cli_opt_number(args, 'n', cli->json ? 0 : DEFAULT_ROWS)};
    struct cli_search run = {.cli = cli,
                             .what = "du",
                             .search.limit = INT64_MAX,
                             .take = nodes ? keep_largest_nodes
                                           : add_to_subtree_totals,
                             .arg = &du};
    int status = prepare_search(&run, args);

    if (status != CLI_OK) {
        return status;
    }
    run.search.request.depth = nodes ? -1 : (int32_t)du.depth;
    run.search.request.kinds |= nodes ? 0 : ZK_FIND_NAME_BYTES;
    du_table_init(&du.table);
    status = cli_search_run(&run);
    /* Print the totals even if some znodes were unreadable, but not after any
     * other error, which leaves them incomplete. */
    if (du.table.count > 0 && (status == CLI_OK || status == CLI_NO_AUTH)) {
        qsort(du.table.rows, du.table.count, sizeof(struct du_row *),
              compare_rows_by_memory);
        print_du_table(cli, &run, nodes);
    }
    if (status == CLI_OK) {
        status = cli_search_report_skipped(&run);
    }
    du_table_deinit(&du.table);
    return status;
}

const struct cli_command cli_find_commands[] = {
    {"find", "[-l | -0] [-n N] [CONDITION...] [PATH]",
     "Find znodes by name, data, kind, owner, size or age.", find_options, 0, 1,
     run_find, .example = "find /app --name 'job-*' --larger 100k",
     .notes =
         "The command examines PATH (default: /) and its descendants, and "
         "prints the path of each znode that meets all conditions. The --name "
         "pattern is matched against the last component of the path. "
         "If you may not read a subtree, the command names it and exits with "
         "status 6.\n"},
    {"du", "[-d DEPTH] [-n N] [--znodes] [CONDITION...] [PATH]",
     "Show the space usage of subtrees, largest first.", du_options, 0, 1,
     run_du, .example = "du /app",
     .notes =
         "For PATH (default: /) and each of its children, the command shows "
         "the number of znodes in the subtree, the size of their data, and an "
         "estimate of the memory that each server needs for them. "
         "If you may not read a subtree, the command names it and exits with "
         "status 6.\n"},
    {0}};
