/* Merges the servers' session reports. Each server reports the sessions that
 * are connected to it, and the leader also reports the disconnected
 * sessions. */
#include "admin/session_list.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <cJSON.h>

#include "admin/json.h"
#include "base/mem.h"

#define SERVER_SHIFT \
    56 /* The top byte of a session ID is the creating server's ID. */

bool session_id_parse(const char *text, int64_t *id)
{
    const char *digits = strncmp(text, "0x", 2) == 0 ? text + 2 : text;
    size_t len = strspn(digits, "0123456789abcdefABCDEF");

    if (len == 0 || len > 16 || digits[len] != '\0') {
        return false;
    }
    *id = (int64_t)strtoull(digits, NULL, 16);
    return *id != 0;
}

static int64_t get_number_or_unknown(const cJSON *object, const char *key)
{
    return (int64_t)json_get_number(object, key, SESSION_UNKNOWN);
}

/* Formats a JSON array of identities as "scheme:id scheme:id". The caller must
 * free the result. */
static char *format_identities(const cJSON *ids)
{
    struct buf who = {0};
    const cJSON *id;

    cJSON_ArrayForEach(id, ids)
    {
        const char *scheme = json_get_text(id, "scheme");
        const char *name = json_get_text(id, "id");

        buf_printf(&who, "%s%s%s%s", who.len == 0 ? "" : " ",
                   scheme == NULL ? "" : scheme,
                   name == NULL || name[0] == '\0' ? "" : ":",
                   name == NULL ? "" : name);
    }
    return buf_text(&who);
}

/* Returns the report of the server with the given ID, or NULL if there is none.
 * A server's ID is derived from the ID of the session that requested its
 * report. */
static const struct report *
find_report_by_server_id(const struct reports *reports, int64_t number)
{
    for (size_t i = 0; i < reports->count; i++) {
        const struct report *report = &reports->items[i];

        if (report->session != 0 &&
            (int64_t)((uint64_t)report->session >> SERVER_SHIFT) == number) {
            return report;
        }
    }
    return NULL;
}

static void parse_session(const struct session_list *list,
                          const struct report *report, const cJSON *object,
                          struct listed_session *session)
{
    const char *id = json_get_text(object, "session");
    const cJSON *owner = json_get(object, "owner");

    *session = (struct listed_session){
        .id = id == NULL ? 0 : (int64_t)strtoull(id, NULL, 16),
        .local = cJSON_IsTrue(json_get(object, "local")),
        .address = json_get_text(object, "address"),
        .port = get_number_or_unknown(object, "port"),
        .timeout_ms = get_number_or_unknown(object, "timeout_ms"),
        .ephemerals = get_number_or_unknown(object, "ephemerals"),
        .watches = get_number_or_unknown(object, "watches"),
        .connected_ms = get_number_or_unknown(object, "connected_ms"),
        .heard_ms = get_number_or_unknown(object, "heard_ms"),
        .ends_ms = get_number_or_unknown(object, "ends_ms"),
        .ids = json_get(object, "ids"),
    };
    session->who = format_identities(session->ids);
    if (owner == NULL) {
        session->server = report->server;
        session->ends_ms = SESSION_UNKNOWN;
    } else if (owner->valuedouble > 0) {
        const struct report *last = find_report_by_server_id(
            &list->reports, get_number_or_unknown(object, "owner"));

        session->maybe_connected = last == NULL || last->code != CORRAL_OK;
    }
}

/* Returns true if the session is one of those that were opened to collect the
 * reports. */
static bool session_was_opened_for_report(const struct reports *reports,
                                          int64_t id)
{
    for (size_t i = 0; i < reports->count; i++) {
        if (reports->items[i].session == id) {
            return true;
        }
    }
    return false;
}

static void parse_report(struct session_list *list, struct report *report)
{
    char *rest = buf_text(&report->lines);
    char *line;

    while ((line = strsep(&rest, "\n")) != NULL && *line != '\0') {
        cJSON *object = cJSON_Parse(line);

        if (object == NULL) {
            continue;
        }
        parse_session(list, report, object, &list->items[list->count]);
        list->parsed[list->parsed_count++] = object;
        if (session_was_opened_for_report(&list->reports,
                                          list->items[list->count].id)) {
            mem_free(list->items[list->count].who);
        } else {
            list->count++;
        }
    }
}

/* Orders sessions by ID. A session that moved during the queries appears more
 * than once, so connected entries sort first, starting with the most recent
 * connection. */
static int compare_sessions(const void *a, const void *b)
{
    const struct listed_session *x = a, *y = b;

    if (x->id != y->id) {
        return (uint64_t)x->id < (uint64_t)y->id ? -1 : 1;
    }
    if ((x->server == NULL) != (y->server == NULL)) {
        return x->server != NULL ? -1 : 1;
    }
    return x->connected_ms < y->connected_ms   ? -1
           : x->connected_ms > y->connected_ms ? 1
                                               : 0;
}

static void remove_duplicates(struct session_list *list)
{
    size_t kept = 0;

    if (list->count > 0) {
        qsort(list->items, list->count, sizeof(*list->items), compare_sessions);
    }
    for (size_t i = 0; i < list->count; i++) {
        if (kept > 0 && list->items[kept - 1].id == list->items[i].id) {
            mem_free(list->items[i].who);
        } else {
            list->items[kept++] = list->items[i];
        }
    }
    list->count = kept;
}

/* Returns an upper bound for the number of lines in the reports. The last line
 * of each report may lack its newline. */
static size_t count_lines(const struct reports *reports)
{
    size_t count = reports->count + 1;

    for (size_t i = 0; i < reports->count; i++) {
        const struct buf *lines = &reports->items[i].lines;

        for (size_t k = 0; k < lines->len; k++) {
            count += lines->data[k] == '\n';
        }
    }
    return count;
}

void session_list_from_reports(struct reports *reports,
                               struct session_list *list)
{
    size_t capacity = count_lines(reports);

    *list = (struct session_list){
        .reports = *reports,
        .items = MEM_ARRAY(struct listed_session, capacity),
        .parsed = MEM_ARRAY(struct cJSON *, capacity),
        .whole = reports->missing == 0,
    };
    *reports = (struct reports){0};
    for (size_t i = 0; i < list->reports.count; i++) {
        struct report *report = &list->reports.items[i];

        list->whole &= report->code == CORRAL_OK;
        parse_report(list, report);
    }
    remove_duplicates(list);
}

void session_list_deinit(struct session_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        mem_free(list->items[i].who);
    }
    for (size_t i = 0; i < list->parsed_count; i++) {
        cJSON_Delete(list->parsed[i]);
    }
    mem_free(list->items);
    mem_free(list->parsed);
    reports_deinit(&list->reports);
    *list = (struct session_list){0};
}

static void write_number_or_null(struct json *json, const char *key,
                                 int64_t value)
{
    if (value == SESSION_UNKNOWN) {
        json_null(json, key);
    } else {
        json_int(json, key, value);
    }
}

void listed_session_write_client_json(const struct listed_session *session,
                                      struct json *json)
{
    static const struct listed_session unknown = {.maybe_connected = true};
    const cJSON *id;

    session = session == NULL ? &unknown : session;
    if (session->maybe_connected) {
        json_null(json, "connected");
    } else {
        json_bool(json, "connected", session->server != NULL);
    }
    json_text(json, "server", session->server);
    json_text(json, "address", session->address);
    write_number_or_null(json, "port", session->port);
    json_open(json, "ids", '[');
    cJSON_ArrayForEach(id, session->ids)
    {
        json_open(json, NULL, '{');
        json_text(json, "scheme", json_get_text(id, "scheme"));
        json_text(json, "id", json_get_text(id, "id"));
        json_close(json, '}');
    }
    json_close(json, ']');
}

void listed_session_write_json(const struct listed_session *session,
                               struct json *json)
{
    json_open(json, NULL, '{');
    json_hex(json, "session", session->id);
    listed_session_write_client_json(session, json);
    write_number_or_null(json, "ephemerals", session->ephemerals);
    write_number_or_null(json, "watches", session->watches);
    write_number_or_null(json, "connected_ms", session->connected_ms);
    write_number_or_null(json, "heard_ms", session->heard_ms);
    write_number_or_null(json, "timeout_ms", session->timeout_ms);
    write_number_or_null(json, "ends_ms", session->ends_ms);
    json_bool(json, "local", session->local);
    json_close(json, '}');
}
