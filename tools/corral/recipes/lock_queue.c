/* Implements "corral line", which lists the holders and waiters of a lock, and
 * "corral revoke". Also tells a user who is waiting for a lock who currently
 * holds it. */
#include "tools/corral/recipes/lock_queue.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/admin/lock_queue.h"
#include "client-lib/recipes/claim.h"
#include "client-lib/report.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

enum { DATA_SHOWN = 200 };

/* ---- Describing a client ---- */

/* Appends a description of the lock znode's owner: the text that the owner
 * stored in the znode, followed by its authenticated identities if they are
 * known. */
static void put_who(struct buf *out, const struct corral_result *node,
                    const struct listed_session *session)
{
    struct slice data = slice_make(node->data, node->data_len);
    bool known = session != NULL && session->who[0] != '\0';

    if (node->code != CORRAL_OK) {
        buf_append_text(out, "(we may not read it)");
    } else if (slice_equal_text(data, CLAIM_REVOKE)) {
        buf_append_text(out, "(was asked to give up)");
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

static int64_t session_of(const struct corral_result *node)
{
    return node->stat == NULL ? 0 : node->stat->ephemeral_owner;
}

/* ---- corral line ---- */

/* Fetches the sessions of all servers, and returns false on failure. If any
 * client addresses are unavailable, sets *why to a message for the user. */
static bool ask_sessions(struct cli *cli, struct session_list *list,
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
        cli_reports_ask(cli, ZK_OP_SESSIONS, NULL, &reports) == CLI_OK) {
        session_list_make(&reports, list);
        *why = list->whole
                   ? NULL
                   : "addresses are missing: some servers have not answered";
        return true;
    }
    *why = "no server has told addresses";
    if (code == CORRAL_NO_AUTH) {
        *why = "administrators see addresses: on a server's machine, with "
               "--auth-file /var/lib/corral/operator.auth";
    } else if (code == CORRAL_UNIMPLEMENTED) {
        *why = "these servers do not tell addresses";
    }
    return false;
}

static void put_row(const struct cli *cli, const struct corral_result *node,
                    const struct listed_session *session)
{
    struct buf line = {0};
    char age[24], asked[40], left[24], id[24] = "-", address[64] = "-";

    cli_age_format(lock_line_age_ms(node), age);
    (void)snprintf(asked, sizeof(asked), "asked %s ago", age);
    if (session_of(node) != 0) {
        (void)snprintf(id, sizeof(id), "0x%" PRIx64,
                       (uint64_t)session_of(node));
    }
    if (session != NULL && session->address != NULL) {
        (void)snprintf(address, sizeof(address), "%s", session->address);
    } else if (session != NULL && !session->maybe_connected) {
        cli_age_format(session->ends_ms, left);
        (void)snprintf(address, sizeof(address), "not connected, ends in %s",
                       left);
    }
    buf_printf(&line, "%s  %-16s  %-17s  %-15s  ",
               node->number != 0 ? "holds" : "waits", asked, id, address);
    put_who(&line, node, session);
    cli_line(cli, node->number != 0 ? CLI_GREEN : CLI_PLAIN, buf_text(&line));
    buf_finish(&line);
}

static void put_json(const char *name, const struct corral_result *node,
                     const struct listed_session *session)
{
    struct json json = cli_json_begin(NULL, NULL);

    cli_json_name(&json, "node", name);
    json_bytes(&json, "data", slice_make(node->data, node->data_len));
    lock_line_json(node, session, &json);
    cli_put_json(&json);
}

/* Prints a hint about how to free the lock if its first holder hangs. */
static void put_advice(const struct cli *cli, const char *path,
                       const struct corral_result *line)
{
    const struct corral_result *first = line->parts;

    (void)fflush(stdout);
    if (line->parts_count == 0) {
        cli_notice(cli, "nobody holds %s, and nobody waits", path);
    } else if (first->stat != NULL && session_of(first) == 0) {
        cli_notice(cli,
                   "no session's end frees it: if its holder is gone, 'corral "
                   "delete %s'",
                   first->path);
    } else if (first->number != 0 && first->stat != NULL) {
        cli_notice(cli,
                   "if the holder hangs: 'corral revoke %s' asks it to give "
                   "up, 'corral session end 0x%" PRIx64 "' ends its session",
                   path, (uint64_t)session_of(first));
    }
}

int cli_line_list(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0], *why = NULL;
    struct corral_result *line = NULL;
    struct session_list list = {0};
    int status = cli_fail(cli, corral_claim_line_wait(cli->client, path, &line),
                          "line", path);

    if (status == CLI_OK && line->parts_count > 0) {
        (void)ask_sessions(cli, &list, &why);
    }
    for (size_t i = 0; status == CLI_OK && i < line->parts_count; i++) {
        const struct corral_result *node = &line->parts[i];
        const struct listed_session *session = lock_line_session(node, &list);

        if (cli->json) {
            put_json(line->names[i], node, session);
        } else {
            put_row(cli, node, session);
        }
    }
    if (status == CLI_OK) {
        (void)fflush(stdout);
        if (why != NULL) {
            cli_notice(cli, "%s", why);
        }
        put_advice(cli, path, line);
    }
    session_list_finish(&list);
    corral_result_free(line);
    return status;
}

/* ---- corral revoke ---- */

/* Asks the holder to release the lock, and prints who the holder is. The wait
 * queue is read first, because the request overwrites the holder's description
 * in its znode. */
int cli_line_revoke(struct cli *cli, const struct cli_args *args)
{
    const char *path = args->words[0];
    struct corral_result *line = NULL;
    int listed = corral_claim_line_wait(cli->client, path, &line);
    int status = cli_fail(cli, corral_claim_revoke_wait(cli->client, path),
                          "revoke", path);

    if (status == CLI_OK && listed == CORRAL_OK && line->parts_count > 0 &&
        line->parts[0].data_len > 0) {
        struct buf who = {0};

        put_who(&who, line->parts, NULL);
        cli_notice(cli, "asked %s, session 0x%" PRIx64, buf_text(&who),
                   (uint64_t)session_of(line->parts));
        buf_finish(&who);
    }
    corral_result_free(line);
    return status;
}

/* ---- Progress messages for waiting commands ---- */

/* Appends a description of the lock's holder. Returns false if there is no
 * holder, for example while the lock is being handed over. */
static bool put_holder(struct buf *who, const struct corral_result *line)
{
    size_t holders = 0;

    for (size_t i = 0; i < line->parts_count; i++) {
        holders += line->parts[i].number != 0;
    }
    if (holders == 0 || line->parts[0].number == 0) {
        return false;
    }
    if (line->parts[0].data_len > 0) {
        put_who(who, line->parts, NULL);
        buf_append_text(who, ", ");
    }
    buf_printf(who, "session 0x%" PRIx64, (uint64_t)session_of(line->parts));
    if (holders > 1) {
        buf_printf(who, ", and %zu more", holders - 1);
    }
    return true;
}

int line_give_up(struct cli *cli, struct corral *client, const char *path)
{
    struct buf text = {0}, who = {0};
    struct corral_result *line = NULL;
    int status;

    buf_append_text(&text, "not within --wait");
    if (corral_state(client) == CORRAL_STATE_CONNECTED &&
        corral_claim_line_wait(client, path, &line) == CORRAL_OK &&
        put_holder(&who, line)) {
        buf_printf(&text, ", held by %s", buf_text(&who));
    }
    status = cli_error_about(cli, CLI_TIMED_OUT, buf_text(&text), path);
    corral_result_free(line);
    buf_finish(&text);
    buf_finish(&who);
    return status;
}

/* Sends the holder's description and znode path to the main thread. If both are
 * NULL, the holder has changed and must be looked up again. */
static void post(struct cli *cli, const char *who, const char *node)
{
    struct mail mail = {.type = MAIL_HOLDER,
                        .text = (char *)(uintptr_t)who,
                        .data = (void *)(uintptr_t)node,
                        .data_len = node == NULL ? 0 : strlen(node) + 1};

    mail_send(&cli->mailbox, &mail);
}

/* This callback and the next two run on the client's thread. */
static void on_line(void *arg, const struct corral_result *line)
{
    struct buf who = {0};

    if (put_holder(&who, line)) {
        post(arg, buf_text(&who), line->parts[0].path);
    }
    buf_finish(&who);
}

static void on_event(void *arg, const struct corral_event *event)
{
    (void)event;
    post(arg, NULL, NULL);
}

static void on_watched(void *arg, const struct corral_result *result)
{
    if (result->code == CORRAL_NO_NODE) {
        post(arg, NULL, NULL);
    }
}

void line_news_ask(struct line_news *news)
{
    news->asked = true;
    (void)corral_claim_line(news->client, news->path, on_line, news->cli);
}

static bool is_ours(const struct line_news *news, const char *node)
{
    char own[400];

    corral_claim_node(news->claim, own, sizeof(own));
    return strcmp(strrchr(node, '/') + 1, own) == 0;
}

void line_news_take(struct line_news *news, const struct mail *mail)
{
    const struct corral_watch watch = {.fn = on_event, .arg = news->cli};

    if (mail->text == NULL) {
        line_news_ask(news);
        return;
    }
    if (is_ours(news, mail->data)) {
        return;
    }
    if (news->node == NULL || strcmp(news->node, mail->data) != 0) {
        cli_notice(news->cli, "waiting for %s: held by %s", news->path,
                   mail->text);
        mem_free(news->node);
        news->node = mem_copy_text(mail->data);
    }
    (void)corral_exists(news->client, news->node, &watch, on_watched,
                        news->cli);
}

void line_news_finish(struct line_news *news)
{
    mem_free(news->node);
    news->node = NULL;
}
