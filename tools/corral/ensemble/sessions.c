/* Implements "corral sessions", which lists the sessions on all servers, and
 * "corral session close", which closes sessions. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/session_list.h"
#include "base/mem.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

enum {
    DEFAULT_ROWS = 20, /* Default number of rows to print. */
    OPTION_ADDRESS = CLI_OPTION_LAST,
    OPTION_WHO,
    OPTION_EPHEMERALS,
    OPTION_SORT,
    OPTION_BY
};

/* The values that --sort and --by accept. */
enum column { EPHEMERALS, WATCHES, AGE, IDLE };
static const char *const columns[] = {"ephemerals", "watches", "age", "idle",
                                      NULL};
enum group_by { BY_ADDRESS, BY_SERVER, BY_WHO };
static const char *const groups_by[] = {"address", "server", "identity", NULL};
/* The JSON field that names a group, for each enum group_by. */
static const char *const group_keys[] = {"address", "server", "who"};

/* ---- filtering and sorting ----------------------------------------------- */

struct session_filter {
    /* Address prefix and principal substring to match; NULL matches any. */
    const char *address, *who;
    int64_t ephemerals; /* Minimum number of ephemeral znodes. */
    int64_t *ids;
    int ids_count; /* Number of entries in ids; 0 matches any session. */
};

static bool matches_filter(const struct session_filter *filter,
                           const struct listed_session *session)
{
    bool named = filter->ids_count == 0;

    for (int i = 0; i < filter->ids_count; i++) {
        named |= filter->ids[i] == session->id;
    }
    return named && session->ephemerals >= filter->ephemerals &&
           (filter->address == NULL ||
            (session->address != NULL &&
             strncmp(session->address, filter->address,
                     strlen(filter->address)) == 0)) &&
           (filter->who == NULL || strstr(session->who, filter->who) != NULL);
}

static int64_t column_value(const struct listed_session *session,
                            enum column column)
{
    switch (column) {
        case EPHEMERALS:
            return session->ephemerals;
        case WATCHES:
            return session->watches;
        case AGE:
            return session->connected_ms;
        case IDLE:
            return session->heard_ms;
    }
    return 0;
}

/* Orders sessions by descending value of the enum column that arg points to. */
static int compare_by_column(const void *a, const void *b, void *arg)
{
    enum column column = *(const enum column *)arg;
    int64_t x = column_value(a, column), y = column_value(b, column);

    return x > y ? -1 : x < y ? 1 : 0;
}

/* ---- output -------------------------------------------------------------- */

static void format_number(int64_t value, char text[24])
{
    (void)snprintf(text, 24, "%" PRId64, value);
    if (value == SESSION_UNKNOWN) {
        (void)snprintf(text, 24, "-");
    }
}

/* Formats the client address as "10.0.0.7:40312" or "[2001:db8::7]:40312", or
 * as "-" if it is unknown. */
static void format_client_address(const struct listed_session *session,
                                  char text[80])
{
    const char *address = session->address;

    if (address == NULL || session->port <= 0) {
        (void)snprintf(text, 80, "%s", address == NULL ? "-" : address);
    } else {
        (void)snprintf(text, 80,
                       strchr(address, ':') != NULL ? "[%.60s]:%" PRId64
                                                    : "%.60s:%" PRId64,
                       address, session->port);
    }
}

/* Formats the server that the session is connected to, or the reason why none
 * is known. */
static void format_session_server(const struct listed_session *session,
                                  char text[320])
{
    char left[24];

    if (session->server != NULL) {
        (void)snprintf(text, 320, "%s", session->server);
    } else if (session->maybe_connected) {
        (void)snprintf(text, 320, "unknown (a server did not reply)");
    } else {
        cli_age_format(session->ends_ms, left);
        (void)snprintf(text, 320, "not connected, expires in %s", left);
    }
}

static void print_session_row(const struct cli *cli,
                              const struct listed_session *session)
{
    char ephemerals[24], watches[24], age[24], silent[24], place[320];
    char address[80];
    char line[1024];

    format_number(session->ephemerals, ephemerals);
    format_number(session->watches, watches);
    cli_age_format(session->connected_ms, age);
    cli_age_format(session->heard_ms, silent);
    format_client_address(session, address);
    format_session_server(session, place);
    (void)snprintf(line, sizeof(line),
                   "0x%-16" PRIx64 " %10s %7s %7s %7s  %-21s %s%s%s%s",
                   (uint64_t)session->id, ephemerals, watches, age, silent,
                   address, place, session->local ? " (local)" : "",
                   session->who[0] == '\0' ? "" : "  ", session->who);
    cli_println(cli, session->server == NULL ? CLI_YELLOW : CLI_PLAIN, line);
}

static void print_session_json(const struct listed_session *session)
{
    struct buf text = {0};
    struct json json = {.out = &text};

    listed_session_write_json(session, &json);
    cli_print_raw_json(buf_bytes(&text));
    buf_deinit(&text);
}

static void print_sessions(const struct cli *cli,
                           const struct listed_session *items, size_t count,
                           size_t shown)
{
    if (!cli->json && count > 0) {
        cli_println(cli, CLI_DIM,
                    "SESSION            EPHEMERALS WATCHES     AGE    IDLE  "
                    "ADDRESS               SERVER, IDENTITIES");
    }
    for (size_t i = 0; i < count && i < shown; i++) {
        if (cli->json) {
            print_session_json(&items[i]);
        } else {
            print_session_row(cli, &items[i]);
        }
    }
}

/* ---- groups -------------------------------------------------------------- */

struct group {
    const char *name;
    int64_t sessions, ephemerals, watches;
};

static const char *session_group_name(const struct listed_session *session,
                                      enum group_by by)
{
    const char *name = by == BY_ADDRESS  ? session->address
                       : by == BY_SERVER ? session->server
                                         : session->who;

    return name == NULL || name[0] == '\0' ? "-" : name;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct group *)a)->name,
                  ((const struct group *)b)->name);
}

static int compare_sizes(const void *a, const void *b)
{
    const struct group *x = a, *y = b;

    return x->sessions > y->sessions   ? -1
           : x->sessions < y->sessions ? 1
                                       : strcmp(x->name, y->name);
}

/* Merges the items that have the same name and sorts the result by descending
 * session count. items initially has one entry per session. Returns the number
 * of groups. */
static size_t merge_groups(struct group *items, size_t count)
{
    size_t kept = 0;

    qsort(items, count, sizeof(*items), compare_names);
    for (size_t i = 0; i < count; i++) {
        if (kept > 0 && strcmp(items[kept - 1].name, items[i].name) == 0) {
            items[kept - 1].sessions++;
            items[kept - 1].ephemerals += items[i].ephemerals;
            items[kept - 1].watches += items[i].watches;
        } else {
            items[kept++] = items[i];
        }
    }
    qsort(items, kept, sizeof(*items), compare_sizes);
    return kept;
}

static void print_group(const struct cli *cli, const struct group *group,
                        enum group_by by)
{
    char line[1024];

    if (cli->json) {
        struct json json = cli_json_begin(group_keys[by], group->name);

        json_int(&json, "sessions", group->sessions);
        json_int(&json, "ephemerals", group->ephemerals);
        json_int(&json, "watches", group->watches);
        cli_print_json(&json);
        return;
    }
    (void)snprintf(
        line, sizeof(line), "%8" PRId64 " %10" PRId64 " %7" PRId64 "  %s",
        group->sessions, group->ephemerals, group->watches, group->name);
    cli_println(cli, CLI_PLAIN, line);
}

/* Prints the sessions grouped by address, server or principal. Returns the
 * total number of groups. */
static size_t print_groups(const struct cli *cli,
                           const struct listed_session *sessions, size_t count,
                           size_t shown, enum group_by by)
{
    struct group *groups = MEM_ARRAY(struct group, count + 1);
    size_t groups_count;

    for (size_t i = 0; i < count; i++) {
        groups[i] = (struct group){
            session_group_name(&sessions[i], by), 1, sessions[i].ephemerals,
            sessions[i].watches < 0 ? 0 : sessions[i].watches};
    }
    groups_count = merge_groups(groups, count);
    if (!cli->json && count > 0) {
        cli_println(cli, CLI_DIM,
                    by == BY_ADDRESS ? "SESSIONS EPHEMERALS WATCHES  ADDRESS"
                    : by == BY_SERVER
                        ? "SESSIONS EPHEMERALS WATCHES  SERVER"
                        : "SESSIONS EPHEMERALS WATCHES  IDENTITIES");
    }
    for (size_t i = 0; i < groups_count && i < shown; i++) {
        print_group(cli, &groups[i], by);
    }
    mem_free(groups);
    return groups_count;
}

/* ---- the command --------------------------------------------------------- */

static size_t filter_sessions(struct session_list *list,
                              const struct session_filter *filter)
{
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++) {
        if (matches_filter(filter, &list->items[i])) {
            struct listed_session session = list->items[kept];

            list->items[kept++] = list->items[i];
            list->items[i] = session;
        }
    }
    return kept;
}

static void print_summary(const struct cli *cli,
                          const struct session_list *list, size_t chosen,
                          size_t lines, size_t shown, bool asked)
{
    size_t away = 0;

    for (size_t i = 0; i < chosen; i++) {
        away += list->items[i].server == NULL;
    }
    (void)fflush(stdout);
    if (asked && chosen == 1 && list->items[0].port > 0) {
        cli_notice(cli,
                   "to find the client process, run on %s: sudo ss -tnp sport "
                   "= :%" PRId64,
                   list->items[0].address, list->items[0].port);
    }
    cli_notice(cli, "%zu session%s, %zu not connected%s", chosen,
               chosen == 1 ? "" : "s", away,
               lines > shown
                   ? "; use -n 0 to show all, --by address to group them, or "
                     "--address, --identity or --ephemerals to filter them"
               : chosen > 0 ? "; use 'session close ID' to close a session"
                            : "");
}

/* Stores the ID of the session that owns an ephemeral znode in *id. Returns the
 * exit status. */
static int find_owner(struct cli *cli, const char *path, int64_t *id)
{
    int status, code;
    struct corral *client = cli_get_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    /* The znode may have just changed hands through another server. */
    code = corral_sync_wait(client, path);
    if (code == CORRAL_OK) {
        code =
            corral_exists_wait(client, path, NULL, cli_reset_result_slot(cli));
    }
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "sessions", path);
    }
    *id = cli->answer->stat->ephemeral_owner;
    return *id != 0
               ? CLI_OK
               : cli_error_about(cli, CLI_FAILED,
                                 "sessions: the znode is not ephemeral, so no "
                                 "session owns it (to list ephemeral znodes, "
                                 "use 'corral find --kind ephemeral PATH')",
                                 path);
}

/* Converts the arguments to session IDs in *ids, which the caller must free on
 * success. If accepts_paths is true, a path stands for the owner of that znode.
 * Returns the exit status. */
static int read_session_ids(struct cli *cli, const struct cli_args *args,
                            bool accepts_paths, int64_t **ids)
{
    int status = CLI_OK;

    *ids = MEM_ARRAY(int64_t, (size_t)args->count + 1);
    for (int i = 0; i < args->count && status == CLI_OK; i++) {
        const char *word = args->words[i];

        if (accepts_paths && word[0] == '/') {
            status = find_owner(cli, word, &(*ids)[i]);
        } else if (!session_id_parse(word, &(*ids)[i])) {
            status = cli_error_about(
                cli, CLI_USAGE,
                accepts_paths
                    ? "invalid session ID (expected a hexadecimal number such "
                      "as 0x100000000000001, or an absolute path)"
                    : "invalid session ID (expected a hexadecimal number such "
                      "as 0x100000000000001)",
                word);
        }
    }
    if (status != CLI_OK) {
        mem_free(*ids);
    }
    return status;
}

static int run_sessions(struct cli *cli, const struct cli_args *args)
{
    int64_t by =
        cli_opt_number(args, OPTION_BY, -1); /* -1 means no grouping. */
    struct session_filter filter = {
        .address = cli_opt_value(args, OPTION_ADDRESS),
        .who = cli_opt_value(args, OPTION_WHO),
        .ephemerals = cli_opt_number(args, OPTION_EPHEMERALS, 0),
        .ids_count = args->count};
    int64_t most = cli_opt_number(args, 'n', cli->json ? 0 : DEFAULT_ROWS);
    struct session_list list;
    struct reports reports;
    size_t count, shown, lines;
    int status = read_session_ids(cli, args, true, &filter.ids);

    if (status != CLI_OK) {
        return status;
    }
    status = cli_fetch_reports(cli, ZK_OP_SESSIONS, NULL, &reports);
    if (status != CLI_OK) {
        mem_free(filter.ids);
        return status;
    }
    session_list_from_reports(&reports, &list);
    count = filter_sessions(&list, &filter);
    mem_free(filter.ids);
    shown = most == 0 ? SIZE_MAX : (size_t)most;
    if (by >= 0) {
        lines = print_groups(cli, list.items, count, shown, (enum group_by)by);
    } else {
        enum column column =
            (enum column)cli_opt_number(args, OPTION_SORT, EPHEMERALS);

        qsort_r(list.items, count, sizeof(*list.items), compare_by_column,
                &column);
        lines = count;
        print_sessions(cli, list.items, count, shown);
    }
    status = cli_check_reports(cli, "sessions", &list.reports);
    if (status == CLI_OK || status == CLI_FAILED) {
        print_summary(cli, &list, count, lines, shown, filter.ids_count > 0);
    }
    session_list_deinit(&list);
    return status;
}

/* Returns the address of the server that owns the local session id, or NULL if
 * there is no such local session. The caller must free the result. */
static char *find_local_session_server(struct cli *cli, int64_t id)
{
    struct session_list list;
    struct reports reports;
    char *server = NULL;

    if (cli_fetch_reports(cli, ZK_OP_SESSIONS, NULL, &reports) != CLI_OK) {
        return NULL;
    }
    session_list_from_reports(&reports, &list);
    for (size_t i = 0; i < list.count; i++) {
        const struct listed_session *session = &list.items[i];

        if (session->id == id && session->local && session->server != NULL) {
            server = mem_copy_text(session->server);
        }
    }
    session_list_deinit(&list);
    return server;
}

static int close_local_session(struct cli *cli, int64_t id)
{
    const char *hosts = cli->hosts;
    const bool no_early_moves = cli->no_early_moves;
    char *server = find_local_session_server(cli, id);
    struct corral *client;
    int status, code = CORRAL_NO_NODE;

    if (server != NULL) {
        cli_close_session(cli);
        cli->hosts = server;
        cli->no_early_moves = true; /* No other server knows the session. */
        client = cli_get_client(cli, &status);
        code = client == NULL ? CORRAL_CONNECTION_LOSS
                              : client_end_session_wait(client, id);
        cli_close_session(cli);
        cli->hosts = hosts;
        cli->no_early_moves = no_early_moves;
        mem_free(server);
    }
    return code;
}

static int close_session(struct cli *cli, const char *id, int64_t number)
{
    struct corral *client;
    int status, code;

    client = cli_get_client(cli, &status);
    if (client == NULL) {
        return status;
    }
    code = client_end_session_wait(client, number);
    if (code == CORRAL_NO_NODE) {
        code = close_local_session(cli, number);
    }
    switch (code) {
        case CORRAL_OK:
            cli_notice(cli, "session 0x%" PRIx64 " closed", (uint64_t)number);
            if (cli->json) {
                struct json json = cli_json_begin(NULL, NULL);

                json_hex(&json, "session", number);
                cli_print_json(&json);
            }
            return CLI_OK;
        case CORRAL_NO_AUTH:
            return cli_fail_needs_admin(cli, "session close");
        case CORRAL_NO_NODE:
            return cli_error_about(cli, CLI_NO_NODE,
                                   "session close: session not found", id);
        case CORRAL_UNIMPLEMENTED:
            return cli_error(
                cli, CLI_FAILED,
                "session close: not supported: at least one server "
                "runs ZooKeeper or an older Corral release");
        default:
            return cli_fail(cli, code, "session close", NULL);
    }
}

static int run_session_close(struct cli *cli, const struct cli_args *args)
{
    int64_t *ids;
    int status = read_session_ids(cli, args, false, &ids);

    if (status != CLI_OK) {
        return status;
    }
    for (int i = 0; i < args->count && status == CLI_OK; i++) {
        status = close_session(cli, args->words[i], ids[i]);
    }
    mem_free(ids);
    return status;
}

static const struct cli_option sessions_options[] = {
    {'n', "lines", "COUNT", CLI_INT,
     .help = "Maximum number of rows, or 0 for all\n(default: 20, or all with "
             "--json)"},
    {OPTION_ADDRESS, "address", "ADDRESS", CLI_FILTER,
     .help = "Show only clients whose address starts with ADDRESS"},
    {OPTION_WHO, "identity", "NAME", CLI_FILTER,
     .help = "Show only clients whose identities contain NAME"},
    {OPTION_EPHEMERALS, "ephemerals", "COUNT", CLI_INT,
     .help = "Show only sessions with at least COUNT ephemeral znodes"},
    {OPTION_SORT, "sort", "COLUMN", CLI_CHOICE, .choices = columns,
     .help = "Sort by ephemerals, watches, age or idle, in\ndescending order "
             "(default: ephemerals)"},
    {OPTION_BY, "by", "WHAT", CLI_CHOICE, .choices = groups_by,
     .help = "Group sessions by 'address', 'server' or 'identity'"},
    {0}};

const struct cli_command cli_session_commands[] = {
    {"sessions",
     "[-n COUNT] [--address ADDRESS] [--identity NAME] [--ephemerals COUNT]\n"
     "       [--sort ephemerals|watches|age|idle] [--by "
     "address|identity|server] "
     "[ID | PATH]...",
     "List the client sessions on all servers.", sessions_options, 0, -1,
     run_sessions, CLI_ADMIN | CLI_INSPECTS,
     .example = "sessions /workers/alpha",
     .notes = "To select a session, specify its ID or the PATH of an ephemeral "
              "znode that the session owns. Only administrators can use this "
              "command. The exit status is 1 if some servers did not respond, "
              "and 7 if no server responded.\n"
              "\n"
              "AGE is the age of the connection, and IDLE is the time since "
              "the client's last activity.\n"},
    {"session close", "ID...",
     "Close sessions and delete their ephemeral znodes.", NULL, 1, -1,
     run_session_close, CLI_ADMIN, .example = "session close 0x100000000000001",
     .notes = "The effect is the same as if the sessions had expired. Only "
              "administrators can use this command.\n"},
    {0}};
