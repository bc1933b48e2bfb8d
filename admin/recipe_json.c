/* Matches the participants of a recipe with their sessions, and writes a report
 * as JSON. */
#include "admin/json.h"
#include "admin/recipe.h"
#include "base/clock.h"
#include "client-lib/recipes/queue/queue_order.h"

int64_t recipe_node_age_ms(const struct corral_result *node)
{
    int64_t age;

    if (node->stat == NULL) {
        return SESSION_UNKNOWN;
    }
    age = clock_wall_ms() - node->stat->ctime;
    /* The age can be negative if the leader's clock is ahead of the local
     * clock. */
    return age < 0 ? 0 : age;
}

const struct listed_session *
participant_find_session(const struct participant *participant,
                         const struct session_list *sessions)
{
    const struct corral_stat *stat = participant->node->stat;

    for (size_t i = 0; sessions != NULL && i < sessions->count; i++) {
        if (stat != NULL && sessions->items[i].id == stat->ephemeral_owner) {
            return &sessions->items[i];
        }
    }
    return NULL;
}

/* Writes null for a negative number, which means that the value is unknown. */
static void write_number(struct json *json, const char *key, int64_t value)
{
    if (value < 0) {
        json_null(json, key);
    } else {
        json_int(json, key, value);
    }
}

void participant_write_json(const struct participant *participant,
                            const struct session_list *sessions,
                            struct json *json)
{
    const struct corral_result *node = participant->node;

    json_bytes(json, "data", slice_make(node->data, node->data_len));
    json_text(json, "path", node->path);
    json_bool(json, "holds", participant_holds(participant));
    if (node->stat == NULL || node->stat->ephemeral_owner == 0) {
        json_null(json, "session");
    } else {
        json_hex(json, "session", node->stat->ephemeral_owner);
    }
    write_number(json, "age_ms", recipe_node_age_ms(node));
    listed_session_write_client_json(
        participant_find_session(participant, sessions), json);
}

static void write_failed_items(const struct corral_result *items,
                               struct json *json)
{
    json_open(json, "failed_items", '[');
    for (size_t i = 0; items != NULL && i < items->parts_count; i++) {
        json_open(json, NULL, '{');
        json_text(json, "name", items->names[i]);
        json_text(json, "path", items->parts[i].path);
        write_number(json, "priority", queue_entry_priority(items->names[i]));
        write_number(json, "age_ms", recipe_node_age_ms(&items->parts[i]));
        json_close(json, '}');
    }
    json_close(json, ']');
}

void recipe_report_write_json(const struct recipe_report *report,
                              const struct session_list *sessions,
                              struct json *json)
{
    json_open(json, "kinds", '[');
    for (unsigned kind = 1; kind <= report->kinds; kind <<= 1) {
        if ((report->kinds & kind) != 0) {
            json_text(json, NULL, recipe_kind_name(kind));
        }
    }
    json_close(json, ']');
    json_slice(json, "summary", buf_bytes(&report->summary));
    json_open(json, "participants", '[');
    for (size_t i = 0; i < report->participants_count; i++) {
        const struct participant *participant = &report->participants[i];

        json_open(json, NULL, '{');
        json_text(json, "name", participant->name);
        json_text(json, "state", participant_state_name(participant->state));
        participant_write_json(participant, sessions, json);
        json_close(json, '}');
    }
    json_close(json, ']');
    json_int(json, "unlisted", (int64_t)report->unlisted);
    write_number(json, "leases", report->leases);
    write_number(json, "waiting", report->waiting);
    write_number(json, "running", report->running);
    write_number(json, "failed", report->failed);
    write_failed_items(report->failed_items, json);
}
