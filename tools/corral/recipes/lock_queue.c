/* Implements "corral recipe" and "corral contenders", which list the clients of
 * a recipe, and "corral revoke". Also tells a user who is waiting for a lock
 * who currently holds it. */
#include "tools/corral/recipes/lock_queue.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/recipe.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/recipes/lock/claim.h"
#include "client-lib/report.h"
#include "proto/operator_socket.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

enum { DATA_SHOWN = 200, HOLDER_QUERY_MS = 2000 };

/* ---- Describing a client ---- */

/* Appends a description of the lock znode's owner: the text that the owner
 * stored in the znode, followed by its authenticated identities if they are
 * known. */
static void describe_lock_owner(struct buf *out,
                                const struct corral_result *node,
                                const struct listed_session *session)
{
    struct slice data = slice_make(node->data, node->data_len);
    bool known = session != NULL && session->who[0] != '\0';

    if (node->code != CORRAL_OK) {
        buf_append_text(out, "(permission denied)");
    } else if (slice_equal_text(data, CLAIM_REVOKE)) {
        buf_append_text(out, "(release requested)");
    } else if (data.len > DATA_SHOWN) {
        buf_append(out, slice_make(data.ptr, DATA_SHOWN));
        buf_append_text(out, "...");
    } else if (data.len > 0) {
        buf_append(out, data);
    } else if (!known) {
        buf_append_text(out, "-");
    }
    if (known) {
        buf_printf(out, data.len > 0 ? " (%s)" : "%s", session->who);
    }
}

static int64_t owner_session_id(const struct corral_result *node)
{
    return node->stat == NULL ? 0 : node->stat->ephemeral_owner;
}

/* ---- corral recipe and corral contenders ---- */

/* Fetches the sessions of all servers, and returns false on failure. If any
 * client addresses are unavailable, sets *why to a message for the user. */
static bool fetch_sessions(struct cli *cli, struct session_list *list,
                           const char **why)
{
    struct corral_result *page = NULL;
    struct reports reports;
    /* Check the permission on the connected server first, to avoid waiting
     * needlessly for another server that is down. */
    int code =
        client_report_wait(cli->client, ZK_OP_SESSIONS, NULL, NULL, &page);

    corral_result_free(page);
    if (code == CORRAL_OK &&
        cli_fetch_reports(cli, ZK_OP_SESSIONS, NULL, &reports) == CLI_OK) {
        session_list_from_reports(&reports, list);
        *why = list->whole ? NULL
                           : "some client addresses are missing because not "
                             "all servers replied";
        return true;
    }
    *why = "cannot retrieve client addresses from any server";
    if (code == CORRAL_NO_AUTH) {
        *why = "only administrators can see client addresses; on a server "
               "host, " OPERATOR_ADVICE;
    } else if (code == CORRAL_UNIMPLEMENTED) {
        *why = "these servers do not report client addresses";
    }
    return false;
}

/* Prints one row. In the rows of a contender, the znode's name is omitted
 * because it is random. */
static void print_participant(const struct cli *cli,
                              const struct participant *participant,
                              const struct session_list *sessions,
                              const char *state, bool is_contender)
{
    const struct corral_result *node = participant->node;
    const struct listed_session *session =
        participant_find_session(participant, sessions);
    struct buf line = {0};
    char age[24], asked[40], left[24], id[24] = "-", address[64] = "-";

    cli_age_format(recipe_node_age_ms(node), age);
    (void)snprintf(asked, sizeof(asked), "%s %s ago",
                   is_contender ? "queued" : "since", age);
    if (owner_session_id(node) != 0) {
        (void)snprintf(id, sizeof(id), "0x%" PRIx64,
                       (uint64_t)owner_session_id(node));
    }
    if (session != NULL && session->address != NULL) {
        (void)snprintf(address, sizeof(address), "%s", session->address);
    } else if (session != NULL && !session->maybe_connected) {
        cli_age_format(session->ends_ms, left);
        (void)snprintf(address, sizeof(address), "disconnected, expires in %s",
                       left);
    }
    buf_printf(&line, "%s  %-17s  %-17s  %-15s  ", state, asked, id, address);
    if (!is_contender) {
        buf_printf(&line, "%s  ", participant->name);
    }
    describe_lock_owner(&line, node, session);
    cli_println(cli, participant_holds(participant) ? CLI_GREEN : CLI_PLAIN,
                buf_text(&line));
    buf_deinit(&line);
}

static void print_report(struct cli *cli, const char *path,
                         struct recipe_report *report,
                         const struct session_list *sessions)
{
    const struct corral_result *failed = report->failed_items;
    size_t failed_count = failed == NULL ? 0 : failed->parts_count;
    char text[24];

    if (cli->json) {
        struct json json = cli_json_begin("path", path);

        recipe_report_write_json(report, sessions, &json);
        cli_print_json(&json);
        return;
    }
    cli_println(cli, CLI_PLAIN, buf_text(&report->summary));
    for (size_t i = 0; i < report->participants_count; i++) {
        const struct participant *participant = &report->participants[i];

        (void)snprintf(text, sizeof(text), "%-7s",
                       participant_state_name(participant->state));
        print_participant(cli, participant, sessions, text,
                          i < report->contenders_count);
    }
    for (size_t i = 0; i < failed_count; i++) {
        char *line;

        cli_age_format(recipe_node_age_ms(&failed->parts[i]), text);
        line = text_printf("failed   %s ago  %s", text, failed->parts[i].path);
        cli_println(cli, CLI_RED, line);
        mem_free(line);
    }
    (void)fflush(stdout);
    if (report->unlisted > 0) {
        cli_notice(cli, "%zu more participants are not listed",
                   report->unlisted);
    }
    if (report->failed > (int64_t)failed_count) {
        cli_notice(cli, "%" PRId64 " more failed items are not listed",
                   report->failed - (int64_t)failed_count);
    }
}

static void print_contenders(const struct cli *cli,
                             const struct recipe_report *report,
                             const struct session_list *sessions)
{
    for (size_t i = 0; i < report->contenders_count; i++) {
        const struct participant *contender = &report->participants[i];

        if (cli->json) {
            struct json json = cli_json_begin(NULL, NULL);

            cli_json_add_name(&json, "node", contender->name);
            participant_write_json(contender, sessions, &json);
            cli_print_json(&json);
        } else {
            print_participant(cli, contender, sessions,
                              participant_holds(contender) ? "holds" : "waits",
                              true);
        }
    }
    (void)fflush(stdout);
}

/* Prints a hint about how to free the lock if its first holder hangs. */
static void print_release_hint(const struct cli *cli, const char *path,
                               const struct participant *first)
{
    const struct corral_result *node = first->node;

    if (node->stat != NULL && owner_session_id(node) == 0) {
        cli_notice(cli,
                   "the lock znode is not ephemeral, so it never expires; if "
                   "its holder is gone, run 'corral delete %s'",
                   node->path);
    } else if (participant_holds(first) && node->stat != NULL) {
        cli_notice(cli,
                   "if the holder hangs, 'corral revoke %s' requests a release "
                   "and 'corral session close 0x%" PRIx64
                   "' closes its session",
                   path, (uint64_t)owner_session_id(node));
    }
}

static int show_recipe(struct cli *cli, const struct cli_args *args,
                       bool only_contenders)
{
    const char *path = args->words[0], *why = NULL;
    struct recipe_report *report;
    struct session_list list = {0};
    int status = cli_fail(cli, recipe_inspect_wait(cli->client, path, &report),
                          args->name, path);

    if (status != CLI_OK) {
        return status;
    }
    if ((only_contenders ? report->contenders_count
                         : report->participants_count) > 0) {
        (void)fetch_sessions(cli, &list, &why);
    }
    if (only_contenders) {
        print_contenders(cli, report, &list);
    } else {
        print_report(cli, path, report, &list);
    }
    if (why != NULL) {
        cli_notice(cli, "%s", why);
    }
    if (report->contenders_count > 0) {
        print_release_hint(cli, path, report->participants);
    } else if (only_contenders) {
        cli_notice(cli, "%s has no holders or waiters%s", path,
                   report->participants_count == 0
                       ? ""
                       : ", but other clients use it (see 'corral recipe')");
    }
    session_list_deinit(&list);
    recipe_report_free(report);
    return CLI_OK;
}

int cli_recipe_show(struct cli *cli, const struct cli_args *args)
{
    return show_recipe(cli, args, false);
}

int cli_lock_queue_list(struct cli *cli, const struct cli_args *args)
{
    return show_recipe(cli, args, true);
}

/* ---- corral revoke ---- */

/* Asks the holder to release the lock, and prints who the holder is. The wait
 * queue is read first, because the request overwrites the holder's description
 * in its znode. */
int cli_lock_revoke(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    struct recipe_report *report;
    int code = recipe_inspect_wait(cli->client, path, &report);
    int status;

    if (code == CORRAL_OK) {
        code = corral_claim_revoke_wait(cli->client, path);
    }
    status = code == CORRAL_INVALID_STATE
                 ? cli_fail_with_text(cli, code, corral_reason(), path)
                 : cli_fail(cli, code, "revoke", path);
    if (code == CORRAL_OK && report->contenders_count > 0 &&
        report->participants[0].node->data_len > 0) {
        const struct corral_result *holder = report->participants[0].node;
        struct buf who = {0};

        describe_lock_owner(&who, holder, NULL);
        cli_notice(cli, "requested a release from %s, session 0x%" PRIx64,
                   buf_text(&who), (uint64_t)owner_session_id(holder));
        buf_deinit(&who);
    }
    recipe_report_free(report);
    return cli_print_done(cli, status, path);
}

/* ---- Progress messages for waiting commands ---- */

/* Appends a description of the lock's holder. Returns false if there is no
 * holder, for example while the lock is being handed over. */
static bool describe_holder(struct buf *who, const struct corral_result *line)
{
    size_t holders = 0;

    for (size_t i = 0; i < line->parts_count; i++) {
        holders += line->parts[i].number != 0;
    }
    if (holders == 0 || line->parts[0].number == 0) {
        return false;
    }
    if (line->parts[0].data_len > 0) {
        describe_lock_owner(who, line->parts, NULL);
        buf_append_text(who, ", ");
    }
    buf_printf(who, "session 0x%" PRIx64,
               (uint64_t)owner_session_id(line->parts));
    if (holders > 1) {
        buf_printf(who, ", and %zu more", holders - 1);
    }
    return true;
}

/* Sends the holder's description and znode path to the main thread. If both are
 * NULL, the holder has changed and must be looked up again. */
static void post_holder_event(struct cli *cli, const char *who,
                              const char *node)
{
    struct cli_event mail = {.type = CLI_EVENT_HOLDER,
                             .text = (char *)(uintptr_t)who,
                             .data = (void *)(uintptr_t)node,
                             .data_len = node == NULL ? 0 : strlen(node) + 1};

    cli_event_post(&cli->mailbox, &mail);
}

/* This callback and the next two run on the client's thread. */
static void on_lock_queue(void *arg, const struct corral_result *line)
{
    struct buf who = {0};

    if (describe_holder(&who, line)) {
        post_holder_event(arg, buf_text(&who), line->parts[0].path);
    }
    buf_deinit(&who);
}

static void on_holder_changed(void *arg, const struct corral_event *event)
{
    (void)event;
    post_holder_event(arg, NULL, NULL);
}

static void on_holder_watch_set(void *arg, const struct corral_result *result)
{
    if (result->code == CORRAL_NO_NODE) {
        post_holder_event(arg, NULL, NULL);
    }
}

/* Like on_lock_queue(), but also posts an event if no holder is known. */
static void on_final_lock_queue(void *arg, const struct corral_result *line)
{
    on_lock_queue(arg, line);
    post_holder_event(arg, NULL, NULL);
}

/* Appends the lock's holder to text. Gives up after a short time, because the
 * query follows the attempt to join the wait queue, and the server holds back
 * that attempt after a recovery. */
static void append_holder(struct cli *cli, struct corral *client,
                          const char *path, struct buf *text)
{
    int64_t end_ms = clock_monotonic_ms() + HOLDER_QUERY_MS, left_ms;
    bool found = false;

    if (corral_state(client) != CORRAL_STATE_CONNECTED ||
        corral_claim_line(client, path, on_final_lock_queue, cli) !=
            CORRAL_OK) {
        return;
    }
    while (!found && (left_ms = end_ms - clock_monotonic_ms()) > 0 &&
           (cli_wait(cli, -1, (int)left_ms) & CLI_WAKE_SIGNAL) == 0) {
        struct cli_event *mail;

        while (!found && (mail = cli_event_pop(&cli->mailbox)) != NULL) {
            found = mail->type == CLI_EVENT_HOLDER;
            if (found && mail->text != NULL) {
                buf_printf(text, ", held by %s", mail->text);
            }
            cli_event_free(mail);
        }
    }
}

int lock_queue_report_timeout(struct cli *cli, struct corral *client,
                              const char *path)
{
    struct buf text = {0};
    int status;

    buf_append_text(&text, "timed out waiting for the lock");
    append_holder(cli, client, path, &text);
    status = cli_error_about(cli, CLI_TIMED_OUT, buf_text(&text), path);
    buf_deinit(&text);
    return status;
}

void holder_tracker_query_holder(struct holder_tracker *tracker)
{
    tracker->asked = true;
    (void)corral_claim_line(tracker->client, tracker->path, on_lock_queue,
                            tracker->cli);
}

static bool is_own_lock_node(const struct holder_tracker *tracker,
                             const char *node)
{
    char own[400];

    corral_claim_node(tracker->claim, own, sizeof(own));
    return strcmp(strrchr(node, '/') + 1, own) == 0;
}

void holder_tracker_handle_event(struct holder_tracker *tracker,
                                 const struct cli_event *mail)
{
    const struct corral_watch watch = {.fn = on_holder_changed,
                                       .arg = tracker->cli};

    if (mail->text == NULL) {
        holder_tracker_query_holder(tracker);
        return;
    }
    if (is_own_lock_node(tracker, mail->data)) {
        return;
    }
    if (tracker->node == NULL || strcmp(tracker->node, mail->data) != 0) {
        cli_notice(tracker->cli, "waiting for %s: held by %s", tracker->path,
                   mail->text);
        mem_free(tracker->node);
        tracker->node = mem_copy_text(mail->data);
    }
    (void)corral_exists(tracker->client, tracker->node, &watch,
                        on_holder_watch_set, tracker->cli);
}

void holder_tracker_deinit(struct holder_tracker *tracker)
{
    mem_free(tracker->node);
    tracker->node = NULL;
}
