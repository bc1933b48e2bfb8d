/* Sends a redaction request to every server, and reports where copies of the
 * redacted values remain. */
#include "admin/redact.h"

#include <corral/history.h>
#include <stdio.h>

#include "proto/history.h"

/* Returns true if the live tree still has data at the path, or if the check
 * fails. For a non-recursive request, also limits options to older versions, so
 * that the current value, which has replaced the secret, is not redacted. */
static bool check_live_data_and_limit(struct corral *client,
                                      const struct forget_request *request,
                                      struct corral_history_options *options)
{
    struct corral_result *result = NULL;
    int code = corral_exists_wait(client, request->path, NULL, &result);
    bool has = code != CORRAL_NO_NODE;

    if (code == CORRAL_OK) {
        const struct corral_stat *stat = result->stat;

        has = stat->data_length > 0 ||
              (request->recursive && stat->children_count > 0);
        if (!request->recursive && stat->mzxid > 0) {
            options->moment = CORRAL_AT_ZXID;
            options->at = stat->mzxid - 1;
        }
    }
    corral_result_free(result);
    return has;
}

static int redact_on_server(struct corral *client, const void *arg,
                            struct report *report)
{
    const struct forget_request *request = arg;
    struct corral_history_options options = {
        .question = CORRAL_HISTORY_FORGET,
        .depth = request->recursive ? CORRAL_ALL_DEPTHS : 0,
        .wait_ms = ZK_REDACTION_TIMEOUT_MS};
    struct corral_page *page = NULL;
    /* Sync first, because a lagging server could otherwise write the secret
     * values to its history after the redaction has run. */
    int code = corral_sync_wait(client, "/");
    bool in_tree;

    if (code != CORRAL_OK) {
        return code;
    }
    in_tree = check_live_data_and_limit(client, request, &options);
    code = corral_history_wait(client, request->path, &options, &page);
    if (code == CORRAL_OK) {
        report->notes = page->notes | (in_tree ? FORGET_STILL_IN_TREE : 0);
    } else if (code == CORRAL_OPERATION_TIMEOUT) {
        (void)snprintf(report->why, sizeof(report->why),
                       "the redaction timed out; check the server's disk and "
                       "repeat the redaction");
    }
    corral_page_free(page);
    return code;
}

int redact_history_on_all_servers(const struct server_access *access,
                                  const struct forget_request *request,
                                  struct reports *reports, const char **why)
{
    return reports_collect_with_callback(access, redact_on_server, request,
                                         reports, why);
}

bool redaction_is_replicated(const struct reports *reports)
{
    bool replicated = false;

    for (size_t i = 0; i < reports->count; i++) {
        replicated |= reports->items[i].code == CORRAL_OK &&
                      (reports->items[i].notes & CORRAL_PAGE_REPLICATED) != 0;
    }
    return replicated;
}

/* Writes an array of the servers whose report has the given flag. */
static void write_servers_with_flag(const struct reports *reports, int note,
                                    const char *key, struct json *json)
{
    json_open(json, key, '[');
    for (size_t i = 0; i < reports->count; i++) {
        if ((reports->items[i].notes & note) != 0) {
            json_text(json, NULL, reports->items[i].server);
        }
    }
    json_close(json, ']');
}

void redaction_write_json(const struct reports *reports, struct json *json)
{
    int notes = 0;

    for (size_t i = 0; i < reports->count; i++) {
        notes |= reports->items[i].notes;
    }
    reports_write_json(reports, json);
    json_bool(json, "still_in_tree", (notes & FORGET_STILL_IN_TREE) != 0);
    json_bool(json, "replicated", redaction_is_replicated(reports));
    write_servers_with_flag(reports, CORRAL_PAGE_STILL_ON_DISK, "still_on_disk",
                            json);
    write_servers_with_flag(reports, CORRAL_PAGE_HAS_ARCHIVE, "archives", json);
    json_text(json, "backups", FORGET_BACKUPS);
}
