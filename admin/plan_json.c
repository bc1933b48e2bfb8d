/* Writes history diffs and restore plans as JSON. */
#include "admin/plan_json.h"

#include "admin/history_json.h"
#include "admin/json.h"
#include "base/arena.h"
#include "client-lib/history/entries.h"

#define ARENA_SIZE 256

typedef void write_entry_fn(struct json *json, const struct corral_entry *entry,
                            bool with_data);

/* Writes an entry as an object under key, with the password hashes in its ACL
 * masked. Writes null if entry is NULL. */
static void write_masked_entry(struct json *json, const char *key,
                               const struct corral_entry *entry, bool with_data,
                               write_entry_fn *put)
{
    struct corral_entry shown;
    struct arena *arena;

    if (entry == NULL) {
        json_null(json, key);
        return;
    }
    arena = arena_create(ARENA_SIZE);
    shown = *entry;
    shown.acl = entry_masked_acl(arena, entry);
    json_open(json, key, '{');
    put(json, &shown, with_data);
    json_close(json, '}');
    arena_destroy(arena);
}

void json_write_diff_item(struct json *json,
                          const struct corral_difference *item, bool with_data)
{
    json_text(json, "path", item->path);
    json_open(json, "differs", '[');
    for (int bit = 1; bit <= CORRAL_DIFFERS_UNREADABLE; bit <<= 1) {
        if ((item->differs & bit) != 0) {
            json_text(json, NULL, entries_difference_name(bit));
        }
    }
    json_close(json, ']');
    write_masked_entry(json, "from", item->from, with_data,
                       json_write_znode_state);
    write_masked_entry(json, "to", item->to, with_data, json_write_znode_state);
}

void json_diff(struct json *json, const struct corral_diff *diff,
               bool with_data)
{
    json_hex(json, "from", diff->from_zxid);
    json_hex(json, "to", diff->to_zxid);
    json_bool(json, "clock_went_back",
              (diff->notes & CORRAL_PAGE_CLOCK_WENT_BACK) != 0);
    json_open(json, "differences", '[');
    for (size_t i = 0; i < diff->count; i++) {
        json_open(json, NULL, '{');
        json_write_diff_item(json, &diff->items[i], with_data);
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void write_plan_step(struct json *json, const struct corral_step *step,
                            bool with_data)
{
    bool has_why = step->why != CORRAL_WHY_NONE;

    json_open(json, NULL, '{');
    json_text(json, "action", corral_action_text(step->action));
    json_text(json, "path", step->path);
    json_text(json, "why", has_why ? corral_why_word(step->why) : NULL);
    json_text(json, "because", has_why ? corral_why_text(step->why) : NULL);
    write_masked_entry(json, "then", step->then, with_data,
                       json_write_znode_state);
    write_masked_entry(json, "now", step->now, with_data,
                       json_write_znode_state);
    json_bool(json, "done", step->done);
    if (step->code != CORRAL_OK) {
        json_text(json, "failed", corral_code_name(step->code));
    }
    json_close(json, '}');
}

void json_plan(struct json *json, const struct corral_plan *plan,
               bool with_data)
{
    json_point_in_time(json, plan->zxid, plan->notes);
    json_hex(json, "base", plan->base);
    write_masked_entry(json, "cause", plan->cause, false,
                       json_write_history_entry);
    json_int(json, "changes", (int64_t)plan->changes);
    json_int(json, "transactions", (int64_t)corral_plan_transactions(plan));
    if (plan->applied != 0) {
        json_hex(json, "applied", plan->applied);
    } else {
        json_null(json, "applied");
    }
    json_text(json, "refused",
              plan->code == CORRAL_OK   ? NULL
              : plan->reason[0] != '\0' ? plan->reason
                                        : corral_code_text(plan->code));
    json_open(json, "steps", '[');
    for (size_t i = 0; i < plan->steps_count; i++) {
        write_plan_step(json, &plan->steps[i], with_data);
    }
    json_close(json, ']');
}

struct corral_page diff_error_to_page(const struct corral_diff *diff)
{
    return (struct corral_page){.code = diff->code,
                                .reason = diff->reason,
                                .chapters = diff->chapters,
                                .chapters_count = diff->chapters_count};
}

struct corral_page plan_error_to_page(const struct corral_plan *plan)
{
    return (struct corral_page){.code = plan->code,
                                .reason = plan->reason,
                                .chapters = plan->chapters,
                                .chapters_count = plan->chapters_count};
}
