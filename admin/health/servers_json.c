/* Writes the status of an ensemble as JSON. */
#include <ctype.h>
#include <stdio.h>

#include "admin/health/verdict.h"
#include "admin/json.h"
#include "admin/non_members.h"
#include "admin/recovery.h"

static void write_text_or_null(struct json *json, const char *key,
                               const char *text)
{
    json_text(json, key, text[0] == '\0' ? NULL : text);
}

static void write_number_or_null(struct json *json, const char *key,
                                 int64_t value)
{
    if (value == HEALTH_UNKNOWN) {
        json_null(json, key);
    } else {
        json_int(json, key, value);
    }
}

static void write_history_status(struct json *json,
                                 const struct server_history *history)
{
    if (history->state[0] == '\0') {
        json_null(json, "history");
        return;
    }
    json_open(json, "history", '{');
    json_text(json, "state", history->state);
    write_text_or_null(json, "reason", history->reason);
    write_number_or_null(json, "bytes", history->bytes);
    write_number_or_null(json, "max_bytes", history->bytes_max);
    write_number_or_null(json, "since", history->since);
    if (history->since == HEALTH_UNKNOWN) {
        json_null(json, "first");
    } else {
        json_hex(json, "first", (int64_t)history->first);
    }
    json_open(json, "gaps", '[');
    for (size_t i = 0; i < history->gaps_count; i++) {
        json_open(json, NULL, '{');
        json_hex(json, "from", (int64_t)history->gaps[i].from);
        json_hex(json, "to", (int64_t)history->gaps[i].to);
        json_int(json, "ended", history->gaps[i].ended);
        if (history->gaps[i].restored) {
            json_bool(json, "restored", true);
        }
        json_close(json, '}');
    }
    json_close(json, ']');
    json_close(json, '}');
}

static void write_finding(struct json *json, const struct finding *finding)
{
    char code[64] = "";

    for (size_t i = 0; finding->name[i] != '\0' && i + 1 < sizeof(code); i++) {
        code[i] = (char)tolower((unsigned char)finding->name[i]);
    }
    json_open(json, NULL, '{');
    json_text(json, "code", code);
    json_text(json, "severity",
              finding->severity == SEVERITY_WARNING ? "warning" : "problem");
    json_text(json, "message", finding->message);
    json_text(json, "advice", finding->advice);
    json_close(json, '}');
}

static void write_findings(struct json *json, const struct findings *findings)
{
    const struct finding *problem = findings_problem(findings);
    const struct finding *warning = findings_warning(findings);

    json_text(json, "problem", problem != NULL ? problem->message : NULL);
    json_text(json, "warning", warning != NULL ? warning->message : NULL);
    json_text(json, "advice",
              findings->count > 0 ? findings->items[0].advice : NULL);
    json_open(json, "findings", '[');
    for (size_t i = 0; i < findings->count; i++) {
        if (!findings_is_redundant(findings, i)) {
            write_finding(json, &findings->items[i]);
        }
    }
    json_close(json, ']');
}

static void write_verdict(struct json *json, const struct verdict *verdict)
{
    static const char *const severities[] = {[VERDICT_OK] = "ok",
                                             [VERDICT_WARNING] = "warning",
                                             [VERDICT_CRITICAL] = "critical"};

    json_open(json, "verdict", '{');
    json_text(json, "state", verdict_state_name(verdict->state));
    json_text(json, "severity", severities[verdict->severity]);
    json_text(json, "summary", verdict->summary);
    json_open(json, "notes", '[');
    for (size_t i = 0; i < verdict->notes_count; i++) {
        json_text(json, NULL, verdict->notes[i]);
    }
    json_close(json, ']');
    json_close(json, '}');
}

static void write_server_status(struct json *json, const struct server *server)
{
    const struct server_state *state = &server->state;
    char zxid[24] = "";

    if (state->role != SERVER_ROLE_NONE) {
        (void)snprintf(zxid, sizeof(zxid), "0x%llx",
                       (unsigned long long)state->zxid);
    }
    json_open(json, NULL, '{');
    json_text(json, "server", server->address);
    write_number_or_null(json, "number",
                         state->number == 0 ? HEALTH_UNKNOWN
                                            : (int64_t)state->number);
    json_bool(json, "reachable", state->answered);
    write_text_or_null(json, "role", state->role_name);
    write_findings(json, &state->findings);
    write_text_or_null(json, "version", state->version);
    write_text_or_null(json, "zxid", zxid);
    write_number_or_null(json, "lag", state->lag);
    write_number_or_null(json, "lag_ms", state->lag_ms);
    write_number_or_null(json, "voters", state->report.voters);
    write_number_or_null(json, "leader_uptime_ms", state->leader_uptime_ms);
    write_number_or_null(json, "connections", state->connections);
    write_number_or_null(json, "outstanding", state->outstanding);
    write_number_or_null(json, "received", state->received);
    write_number_or_null(json, "nodes", state->nodes);
    write_number_or_null(json, "watches", state->watches);
    write_number_or_null(json, "ephemerals", state->ephemerals);
    write_number_or_null(json, "data_bytes", state->data_bytes);
    write_number_or_null(json, "disk_free_bytes",
                         state->report.disk_free_bytes);
    if (state->report.disk_slow == HEALTH_UNKNOWN) {
        json_null(json, "disk_slow");
    } else {
        json_bool(json, "disk_slow", state->report.disk_slow == 1);
    }
    write_number_or_null(json, "disk_sync_latency_ms",
                         state->report.disk_sync_latency_ms);
    write_number_or_null(json, "certificate_days",
                         state->report.certificate_days);
    if (state->latency_ms < 0) {
        json_null(json, "latency_ms");
    } else {
        json_double(json, "latency_ms", state->latency_ms);
    }
    write_history_status(json, &state->history);
    json_close(json, '}');
}

void servers_write_json(const struct servers *servers, struct json *json)
{
    json_open(json, NULL, '{');
    write_verdict(json, &servers->verdict);
    json_bool(json, "serves", servers->serves);
    json_bool(json, "whole", servers->whole);
    json_int(json, "missing", (int64_t)servers->missing);
    write_number_or_null(json, "voters",
                         servers->voters == 0 ? HEALTH_UNKNOWN
                                              : (int64_t)servers->voters);
    json_int(json, "voters_up", (int64_t)servers->failover.voters_up);
    write_number_or_null(json, "tolerated_failures",
                         servers->failover.tolerated_failures);
    json_bool(json, "refuses_writes", servers->refuses_writes);
    json_bool(json, "limits_open", servers->limits_open);
    json_bool(json, "root_open", servers->root_open);
    json_bool(json, "archive_gap", servers->archive_gap);
    recovery_write_json(servers, json);
    non_members_write_json(servers, json);
    json_open(json, "servers", '[');
    for (size_t i = 0; i < servers->count; i++) {
        write_server_status(json, &servers->items[i]);
    }
    json_close(json, ']');
    json_close(json, '}');
}
