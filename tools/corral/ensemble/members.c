/* Implements the commands that change an ensemble's membership and transfer
 * leadership.
 *
 * Changes are made in steps: a new server first synchronizes as an observer and
 * becomes a voter once it has caught up. An interrupted command can be run
 * again and continues from the current state. */
#include "tools/corral/ensemble/members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/non_members.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/auth/secure.h"
#include "client-lib/report.h"
#include "proto/members_text.h"
#include "proto/server_id.h"
#include "tools/corral/ensemble/address_check.h"
#include "tools/corral/ensemble/client_addresses.h"
#include "tools/corral/ensemble/reconfig_errors.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define CONFIG_PATH "/zookeeper/config"
#define RETRY_INTERVAL_MS 300
#define NO_SERVER UINT64_MAX /* The change concerns no single server. */
#define NOTICE_INTERVAL_MS 10000

enum { OPTION_FORCE = CLI_OPTION_LAST };

struct membership_change {
    struct cli *cli;
    const char *what; /* Command name for messages. */
    struct arena *arena;
    /* Current servers according to /zookeeper/config. */
    struct member_list list;
    /* The version of that list. If conditional is true, a change is retried
     * instead of applied when the membership has another version. */
    int64_t version;
    bool conditional;
    bool absent; /* True if the server to be removed is not in the ensemble. */
    /* True if a request was retried, so an earlier attempt may have
     * succeeded. */
    bool again;
    int64_t until_ms; /* Deadline from --wait. */
    int64_t note_ms;  /* Time of the next progress notice. */
};

/* ---- current membership ---- */

static void begin_membership_change(struct cli *cli,
                                    const struct cli_args *args,
                                    struct membership_change *change)
{
    int64_t now_ms = clock_monotonic_ms();

    *change = (struct membership_change){
        .cli = cli,
        .what = args->name,
        .arena = arena_create(4096),
        .until_ms = args->wait_ms < 0 ? INT64_MAX : now_ms + args->wait_ms,
        .note_ms = now_ms + 1000};
    cli_signals_intercept(cli);
}

static int end_membership_change(struct membership_change *change, int status)
{
    arena_destroy(change->arena);
    cli_signals_end_command(change->cli);
    return status;
}

static int read_members(struct membership_change *change)
{
    struct cli *cli = change->cli;
    int status;
    struct corral *client = cli_get_root_client(cli, &status);
    const struct corral_result *answer;
    const char *wrong;

    if (client == NULL) {
        return status;
    }
    /* Sync first, because this server may lag. Ignore errors, since a read-only
     * server cannot sync and can only return its local state. */
    (void)corral_sync_wait(client, "/");
    status = cli_fail(
        cli,
        corral_get_wait(client, CONFIG_PATH, NULL, cli_reset_result_slot(cli)),
        change->what, CONFIG_PATH);
    if (status != CLI_OK) {
        return status;
    }
    answer = cli->answer;
    change->version = (int64_t)members_text_version(
        slice_make(answer->data, answer->data_len));
    wrong = members_text_parse(slice_make(answer->data, answer->data_len),
                               change->arena, &change->list);
    return wrong == NULL ? CLI_OK
                         : cli_error(cli, CLI_FAILED, "%s: cannot parse %s: %s",
                                     change->what, CONFIG_PATH, wrong);
}

/* ---- membership requests ---- */

static int report_change_error(const struct membership_change *change,
                               enum corral_members_action action, int code)
{
    switch (code) {
        case CORRAL_NO_AUTH:
            return cli_fail_needs_admin(change->cli, change->what);
        case CORRAL_RECONFIG_DISABLED:
            return cli_error(
                change->cli, CLI_FAILED,
                "%s: the leader runs Corral 0.7.0, which requires all servers "
                "to be running for the first membership change. Start any "
                "server that is down, or upgrade the leader",
                change->what);
        case CORRAL_DATA_INCONSISTENCY:
            return cli_report_unsafe_growth(change->cli, change->what,
                                            &change->list);
        case CORRAL_UNIMPLEMENTED:
            return cli_error(change->cli, CLI_FAILED,
                             "%s: the servers do not support this command (for "
                             "Apache ZooKeeper, use corral reconfig)",
                             change->what);
        case CORRAL_BAD_ARGUMENTS:
            return cli_error(
                change->cli, CLI_FAILED,
                action == CORRAL_MEMBERS_ADD && change->list.count == 0
                    ? "%s: the standalone server does not know its own "
                      "address; include it in the command as 1=HOST:2888:3888"
                    : "%s: the servers rejected the change. Possible causes: "
                      "the leader's zoo.cfg has a malformed client address, "
                      "no voter would remain, the ensemble would exceed 62 "
                      "servers, a voter would belong to no group, or a server "
                      "has an address that other machines cannot use, such as "
                      "0.0.0.0 (specify a new address for that server as "
                      "well). "
                      "The leader logs a rejected address as members_refused",
                change->what);
        default:
            return cli_fail(change->cli, code, change->what, NULL);
    }
}

/* Waits before a retry and periodically prints why. Returns CLI_OK if the
 * caller should retry, or the exit status after a timeout or signal. */
static int wait_before_retry(struct membership_change *change, uint64_t number,
                             const char *why)
{
    int64_t now_ms = clock_monotonic_ms();
    char server[32] = "";

    if (number != NO_SERVER) {
        (void)snprintf(server, sizeof(server), "server %" PRIu64 ": ", number);
    }
    if (now_ms >= change->until_ms) {
        return cli_error(change->cli, CLI_TIMED_OUT,
                         "%s: --wait timed out: %s%s", change->what, server,
                         why);
    }
    if (now_ms >= change->note_ms) {
        change->note_ms = now_ms + NOTICE_INTERVAL_MS;
        cli_notice(change->cli, "%s%s; retrying", server, why);
    }
    if ((cli_wait(change->cli, -1, RETRY_INTERVAL_MS) & CLI_WAKE_SIGNAL) != 0) {
        return cli_signal_exit_status(change->cli, change->cli->signal);
    }
    return CLI_OK;
}

/* Returns true if the error is transient, for example because of a leader
 * change or a concurrent reconfiguration. */
static bool is_transient_error(int code)
{
    return code == CORRAL_CONNECTION_LOSS || code == CORRAL_OPERATION_TIMEOUT ||
           code == CORRAL_RECONFIG_IN_PROGRESS || code == CORRAL_SESSION_MOVED;
}

/* Sends a membership change once. Removing a server that is not in the ensemble
 * succeeds and sets change->absent. Returns the exit status. If the request
 * should be retried, returns CLI_OK and sets *why, which is otherwise NULL. */
static int attempt_change(struct membership_change *change,
                          enum corral_members_action action,
                          const char *servers, const char **why)
{
    int status, code;
    struct corral *client = cli_get_root_client(change->cli, &status);

    *why = NULL;
    if (client == NULL) {
        if (change->again && action == CORRAL_MEMBERS_REMOVE) {
            cli_notice(change->cli,
                       "the server that corral was connected to may have been "
                       "removed; run 'corral server list' on another server to "
                       "check");
        }
        return status;
    }
    code = change->conditional
               ? client_change_members_if_wait(client, action, servers,
                                               change->version)
               : corral_change_members_wait(client, action, servers, NULL);
    /* If the reply to a successful transfer was lost, a new leader of release
     * 0.7.0 can reject the repeated request while some servers have not
     * connected yet. */
    if (code == CORRAL_RECONFIG_DISABLED && action == CORRAL_MEMBERS_LEAD &&
        cli_server_is_leader(change->cli, servers)) {
        code = CORRAL_OK;
    }
    change->absent = code == CORRAL_NO_NODE && action == CORRAL_MEMBERS_REMOVE;
    if (code == CORRAL_NEW_CONFIG_NO_QUORUM) {
        *why = action == CORRAL_MEMBERS_REMOVE
                   ? "the current or the remaining servers would not have a "
                     "quorum (see 'corral status')"
                   : "the server is not running, or has not synchronized with "
                     "the leader yet, or too many voters are down or have an "
                     "unresponsive disk (see 'corral status')";
    } else if (is_transient_error(code) || code == CORRAL_BAD_VERSION) {
        *why = "the leader is unreachable or busy";
    } else if (code != CORRAL_OK && !change->absent) {
        return report_change_error(change, action, code);
    }
    change->again |= *why != NULL;
    return CLI_OK;
}

/* Like attempt_change(), but retries until the result is final. */
static int request_change(struct membership_change *change,
                          enum corral_members_action action,
                          const char *servers, uint64_t number)
{
    const char *why;
    int status;

    do {
        status = attempt_change(change, action, servers, &why);
        if (why != NULL) {
            status = wait_before_retry(change, number, why);
        }
    } while (status == CLI_OK && why != NULL);
    return status;
}

/* ---- servers ---- */

static int parse_server_id(const struct cli *cli, const char *text,
                           uint64_t *id)
{
    int64_t number;

    if (!cli_parse_int(text, 0, SERVER_NUMBER_MAX, &number)) {
        return cli_error_about(
            cli, CLI_USAGE,
            "invalid server ID: expected a number from 0 to 255", text);
    }
    *id = server_id_from_number((uint64_t)number);
    return CLI_OK;
}

/* Formats the server's "server.N=..." line with the given role. The caller must
 * free the result. */
static char *format_server_line(const struct membership_change *change,
                                struct member member, bool observer)
{
    members_text_set_role(&member, observer, change->arena);
    return text_printf("server.%" PRIu64 "=%.*s", server_number(member.id),
                       (int)member.address.len,
                       (const char *)member.address.ptr);
}

static int set_role(struct membership_change *change,
                    const struct member *member, bool observer)
{
    char *line = format_server_line(change, *member, observer);
    int status = request_change(change, CORRAL_MEMBERS_ADD, line,
                                server_number(member->id));

    mem_free(line);
    return status;
}

static void print_member_change_result(const struct membership_change *change,
                                       uint64_t id, const char *state)
{
    char text[80];

    (void)snprintf(text, sizeof(text), "server %" PRIu64 " %s",
                   server_number(id), state);
    if (change->cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        json_int(&json, "server", (int64_t)server_number(id));
        json_text(&json, "message", text);
        cli_print_json(&json);
    } else if (!change->cli->quiet) {
        cli_println(change->cli, CLI_GREEN, text);
    }
}

/* Adds a server as an observer and then promotes it if it is to be a voter. If
 * fresh is true, the machine has no data yet, even if a server with this number
 * is already configured. */
static int add_member(struct membership_change *change,
                      const struct member *member, bool fresh)
{
    const struct member *before = members_find(&change->list, member->id);
    bool observer = member->weight == 0;
    int status = CLI_OK;

    if (before != NULL && !fresh && before->weight == member->weight &&
        slice_equal(before->address, member->address)) {
        print_member_change_result(change, member->id,
                                   "is already in the ensemble");
        return CLI_OK;
    }
    if (before == NULL || before->weight == 0 || fresh) {
        status = set_role(change, member, true);
    }
    if (status == CLI_OK && !observer) {
        status = set_role(change, member, false);
    }
    if (status == CLI_OK) {
        print_member_change_result(change, member->id,
                                   observer ? "is now an observer"
                                            : "is now a voter");
    }
    return status;
}

/* Sets the addresses of all given servers in one request. Members keep their
 * roles, and new servers become observers. */
static int set_addresses(struct membership_change *change,
                         const struct member *members, size_t count)
{
    struct buf all = {0};
    int status;

    for (size_t i = 0; i < count; i++) {
        const struct member *old = members_find(&change->list, members[i].id);
        char *line = format_server_line(change, members[i],
                                        old == NULL || old->weight == 0);

        buf_printf(&all, "%s%s", i > 0 ? "," : "", line);
        mem_free(line);
    }
    status =
        request_change(change, CORRAL_MEMBERS_ADD, buf_text(&all), NO_SERVER);
    buf_deinit(&all);
    /* Only this list shows that a standalone server has become a voter. */
    return status == CLI_OK && change->list.count == 0 ? read_members(change)
                                                       : status;
}

static int parse_member(const struct membership_change *change,
                        const char *word, struct member *member)
{
    const char *wrong =
        members_text_parse_server(slice_from_text(word), change->arena, member);

    if (wrong == NULL) {
        wrong = members_check_client_host(member);
    }
    return wrong == NULL
               ? CLI_OK
               : cli_error(change->cli, CLI_USAGE,
                           "%s: cannot parse \"%.300s\": %s (the format is "
                           "ID=HOST:2888:3888[:observer][;PORT])",
                           change->what, word, wrong);
}

static int run_add(struct cli *cli, const struct cli_args *args)
{
    size_t count = (size_t)args->count;
    struct membership_change change;
    struct member *members;
    int status = CLI_OK;

    begin_membership_change(cli, args, &change);
    members = ARENA_NEW(change.arena, struct member, count);
    for (size_t i = 0; i < count && status == CLI_OK; i++) {
        status = parse_member(&change, args->words[i], &members[i]);
    }
    if (status == CLI_OK) {
        status = read_members(&change);
    }
    if (!cli_has_opt(args, OPTION_FORCE)) {
        for (size_t i = 0; i < count && status == CLI_OK; i++) {
            status =
                cli_check_address(cli, change.what, &change.list, &members[i]);
        }
    }
    if (status == CLI_OK) {
        status = cli_match_client_addresses(cli, change.what, &change.list,
                                            members, count, change.arena);
    }
    if (status == CLI_OK &&
        cli_needs_single_change(&change.list, members, count)) {
        status = set_addresses(&change, members, count);
    }
    for (size_t i = 0; i < count && status == CLI_OK; i++) {
        status = add_member(&change, &members[i], false);
    }
    return end_membership_change(&change, status);
}

/* Implements "server remove". It first tries to remove all servers in one
 * change, because several may be down and the change must not depend on them.
 * That request has no effect if one of them was already removed, in which case
 * the servers are removed one by one. */
static int run_remove(struct cli *cli, const struct cli_args *args)
{
    struct membership_change change;
    struct buf all = {0};
    uint64_t *ids;
    int status = CLI_OK;
    /* True if the first request removed all servers, possibly including the one
     * that this client is connected to. */
    bool done;

    begin_membership_change(cli, args, &change);
    ids = ARENA_NEW(change.arena, uint64_t, (size_t)args->count);
    for (int i = 0; i < args->count && status == CLI_OK; i++) {
        status = parse_server_id(cli, args->words[i], &ids[i]);
        buf_printf(&all, "%s%s", i > 0 ? "," : "", args->words[i]);
    }
    if (status == CLI_OK) {
        status = request_change(&change, CORRAL_MEMBERS_REMOVE, buf_text(&all),
                                server_number(ids[0]));
    }
    done = !change.absent;
    for (int i = 0; i < args->count && status == CLI_OK; i++) {
        if (!done && args->count > 1) {
            status = request_change(&change, CORRAL_MEMBERS_REMOVE,
                                    args->words[i], server_number(ids[i]));
        }
        if (status == CLI_OK) {
            /* If the server is absent after a retry, an earlier attempt may
             * have removed it and only the reply was lost. */
            print_member_change_result(
                &change, ids[i],
                done || !change.absent ? "was removed; you can now stop it"
                : change.again
                    ? "is no longer in the ensemble; you can now stop it"
                    : "is not in the ensemble");
        }
    }
    if (status == CLI_OK && !cli->json) {
        (void)fflush(stdout);
        cli_notice(cli, NON_MEMBERS_ADVICE);
    }
    buf_deinit(&all);
    return end_membership_change(&change, status);
}

/* Reads the membership and finds the server whose number is given in word.
 * Reports any error and returns the exit status. */
static int find_member_by_argument(struct membership_change *change,
                                   const char *word,
                                   const struct member **member)
{
    uint64_t id = 0;
    int status = parse_server_id(change->cli, word, &id);

    if (status == CLI_OK) {
        status = read_members(change);
    }
    if (status == CLI_OK) {
        *member = members_find(&change->list, id);
        if (*member == NULL) {
            status = cli_error_about(change->cli, CLI_FAILED,
                                     "the ensemble has no server with this ID "
                                     "(see 'corral server list')",
                                     word);
        }
    }
    return status;
}

/* Tries once to promote each of the servers, and removes the promoted servers
 * from the array. Appends the reason for each remaining server to reasons.
 * Reads each address again, because the server may have been replaced. */
static int promote_ready_servers(struct membership_change *change,
                                 const char **words, size_t *count,
                                 struct buf *reasons)
{
    size_t remaining = 0;

    for (size_t i = 0; i < *count; i++) {
        const struct member *member;
        const char *why;
        char *line;
        int status;

        arena_reset(change->arena);
        status = find_member_by_argument(change, words[i], &member);
        if (status != CLI_OK) {
            return status;
        }
        line = format_server_line(change, *member, false);
        status = attempt_change(change, CORRAL_MEMBERS_ADD, line, &why);
        mem_free(line);
        if (status != CLI_OK) {
            return status;
        }
        if (why != NULL) {
            buf_printf(reasons, "%sserver %" PRIu64 ": %s",
                       remaining > 0 ? "; " : "", server_number(member->id),
                       why);
            words[remaining++] = words[i];
        } else {
            print_member_change_result(change, member->id, "is now a voter");
            (void)fflush(stdout);
        }
    }
    *count = remaining;
    return CLI_OK;
}

/* Promotes each server as soon as it has synchronized, so that an absent server
 * does not delay the others. The leader never promotes an absent server. */
static int run_promote(struct cli *cli, const struct cli_args *args)
{
    size_t count = (size_t)args->count;
    const char **words = MEM_ARRAY(const char *, count);
    struct membership_change change;
    const struct member *member;
    int status = CLI_OK;

    begin_membership_change(cli, args, &change);
    change.conditional = true;
    for (size_t i = 0; i < count && status == CLI_OK; i++) {
        words[i] = args->words[i];
        status = find_member_by_argument(&change, words[i], &member);
    }
    while (status == CLI_OK && count > 0) {
        struct buf reasons = {0};

        status = promote_ready_servers(&change, words, &count, &reasons);
        if (status == CLI_OK && count > 0) {
            status = wait_before_retry(&change, NO_SERVER, buf_text(&reasons));
        }
        buf_deinit(&reasons);
    }
    mem_free((void *)words);
    return end_membership_change(&change, status);
}

static int run_demote(struct cli *cli, const struct cli_args *args)
{
    struct membership_change change;
    const struct member *member;
    int status;

    begin_membership_change(cli, args, &change);
    status = find_member_by_argument(&change, args->words[0], &member);
    if (status == CLI_OK) {
        status = set_role(&change, member, true);
    }
    if (status == CLI_OK) {
        print_member_change_result(&change, member->id, "is now an observer");
    }
    return end_membership_change(&change, status);
}

/* Replaces a voter with a new machine, which takes over its vote, weight and
 * group after synchronizing. A changed address is announced to the other
 * servers first, because the new machine may not know the leader. */
static int replace_voter(struct membership_change *change,
                         const struct member *member)
{
    const struct member *before = members_find(&change->list, member->id);
    uint64_t number = server_number(member->id);
    char *line = format_server_line(change, *member, false);
    int status = CLI_OK;

    if (!slice_equal(before->address, member->address)) {
        status = request_change(change, CORRAL_MEMBERS_ADD, line, number);
    }
    if (status == CLI_OK) {
        status = request_change(change, CORRAL_MEMBERS_REPLACE, line, number);
    }
    mem_free(line);
    if (status == CLI_OK) {
        print_member_change_result(change, member->id, "is now a voter");
    }
    return status;
}

/* Implements "server replace". The argument is N, or N=... to change the
 * address as well. */
static int run_replace(struct cli *cli, const struct cli_args *args)
{
    struct membership_change change;
    char *word = mem_copy_text(args->words[0]);
    size_t number_len = strcspn(word, "=");
    bool moves = word[number_len] == '=';
    const struct member *before;
    struct member member = {0};
    int status;

    begin_membership_change(cli, args, &change);
    word[number_len] = '\0';
    status = find_member_by_argument(&change, word, &before);
    if (status == CLI_OK) {
        member = *before;
    }
    if (status == CLI_OK && moves) {
        status = parse_member(&change, args->words[0], &member);
    }
    if (status == CLI_OK && !cli_has_opt(args, OPTION_FORCE)) {
        status = cli_check_address(cli, change.what, &change.list, &member);
    }
    if (status == CLI_OK && moves) {
        status = cli_match_client_addresses(cli, change.what, &change.list,
                                            &member, 1, change.arena);
    }
    if (status == CLI_OK) {
        status = before->weight > 0 && member.weight > 0
                     ? replace_voter(&change, &member)
                     : add_member(&change, &member, true);
    }
    mem_free(word);
    return end_membership_change(&change, status);
}

/* ---- listing ---- */

static void print_member(const struct cli *cli, const struct member *member)
{
    char number[24];

    if (cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        json_int(&json, "server", (int64_t)server_number(member->id));
        json_bytes(&json, "address", member->address);
        json_bool(&json, "votes", member->weight > 0);
        cli_print_json(&json);
        return;
    }
    (void)snprintf(number, sizeof(number), "%" PRIu64 "=",
                   server_number(member->id));
    cli_print(cli, CLI_BLUE, number);
    cli_print_bytes(member->address);
    (void)putchar('\n');
}

int cli_members_list(struct cli *cli, const struct cli_args *args)
{
    struct membership_change change;
    int status;

    begin_membership_change(cli, args, &change);
    status = read_members(&change);
    if (status == CLI_OK && change.list.count == 0) {
        status = cli_error(cli, CLI_FAILED,
                           "cannot list the servers: this is a standalone "
                           "server, not an ensemble");
    }
    for (size_t i = 0; status == CLI_OK && i < change.list.count; i++) {
        print_member(cli, &change.list.items[i]);
    }
    return end_membership_change(&change, status);
}

/* ---- leadership ---- */

static int run_leader_move(struct cli *cli, const struct cli_args *args)
{
    struct membership_change change;
    const struct member *member;
    int status;

    begin_membership_change(cli, args, &change);
    status = find_member_by_argument(&change, args->words[0], &member);
    if (status == CLI_OK && member->weight == 0) {
        status = cli_error_about(
            cli, CLI_FAILED,
            "cannot transfer leadership to a server that is not a voter",
            args->words[0]);
    }
    if (status == CLI_OK) {
        status = request_change(&change, CORRAL_MEMBERS_LEAD, args->words[0],
                                server_number(member->id));
    }
    if (status == CLI_OK) {
        print_member_change_result(
            &change, member->id,
            "is taking over as the leader (see corral status)");
    }
    return end_membership_change(&change, status);
}

#define WAIT_OPTION \
    CLI_WAIT_OPTION(" and exit with status 121 (default: no limit)")

static const struct cli_option wait_options[] = {WAIT_OPTION, {0}};
static const struct cli_option address_options[] = {
    WAIT_OPTION,
    CLI_ROW(OPTION_FORCE, "force",
            .help = "skip the checks for a mistyped ID or address"),
    {0}};

const struct cli_command cli_member_commands[] = {
    {"server list", "", "List the servers of the ensemble and their addresses.",
     NULL, 0, 0, cli_members_list, CLI_ADMIN | CLI_INSPECTS,
     .example = "server list"},
    {"server add",
     "[--wait DURATION] [--force] ID=HOST:2888:3888[:observer][;PORT]...",
     "Add servers to a running ensemble.", address_options, 1, -1, run_add,
     CLI_ADMIN, .example = "server add '4=delta:2888:3888;2181'"},
    {"server remove", "[--wait DURATION] ID...",
     "Remove servers from the ensemble.", wait_options, 1, -1, run_remove,
     CLI_ADMIN, .example = "server remove 4"},
    {"server promote", "[--wait DURATION] ID...",
     "Promote observers to voters once they have synchronized.", wait_options,
     1, -1, run_promote, CLI_ADMIN, .example = "server promote 4 5"},
    {"server demote", "[--wait DURATION] ID", "Demote a voter to an observer.",
     wait_options, 1, 1, run_demote, CLI_ADMIN, .example = "server demote 4"},
    {"server replace", "[--wait DURATION] [--force] ID[=HOST:2888:3888[;PORT]]",
     "Replace a failed server with a new, empty one.", address_options, 1, 1,
     run_replace, CLI_ADMIN, .example = "server replace 3"},
    {"leader move", "[--wait DURATION] ID",
     "Transfer leadership to another voter.", wait_options, 1, 1,
     run_leader_move, CLI_ADMIN, .example = "leader move 2"},
    {0}};
