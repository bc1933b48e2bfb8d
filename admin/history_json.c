/* Writes the results of history queries as JSON. */
#include "admin/history_json.h"

#include "admin/json.h"

bool json_write_if_data_missing(struct json *json,
                                const struct corral_entry *entry)
{
    const char *why = (entry->flags & CORRAL_ENTRY_FORGOTTEN) != 0 ? "forgotten"
                      : (entry->flags & CORRAL_ENTRY_WITHHELD) != 0 ? "withheld"
                      : (entry->flags & CORRAL_ENTRY_NOT_RECORDED) != 0
                          ? "not-recorded"
                      : (entry->flags & CORRAL_ENTRY_DATA_LOST) != 0 ? "damaged"
                                                                     : NULL;

    if (why != NULL) {
        json_text(json, "data_missing", why);
    }
    return why != NULL;
}

void json_write_znode_state(struct json *json, const struct corral_entry *entry,
                            bool with_data)
{
    enum corral_kind kind = entry->node_kind;

    if ((entry->flags & CORRAL_ENTRY_NAME_ONLY) != 0) {
        json_stat(json, NULL);
        return;
    }
    if (!json_write_if_data_missing(json, entry) && with_data) {
        json_bytes(json, "data", slice_make(entry->data, entry->data_len));
    }
    json_text(json, "kind",
              kind == CORRAL_EPHEMERAL   ? "ephemeral"
              : kind == CORRAL_CONTAINER ? "container"
              : kind == CORRAL_TTL       ? "ttl"
                                         : "persistent");
    if (kind == CORRAL_TTL) {
        json_int(json, "ttl_ms", entry->ttl_ms);
    }
    json_acl(json, "acl", entry->acl.items, entry->acl.count, true);
    json_stat(json, &entry->stat);
}

static void write_author(struct json *json, const struct corral_entry *entry)
{
    if (entry->session != 0) {
        json_hex(json, "session", entry->session);
    } else {
        json_null(json, "session");
    }
    json_text(json, "address", entry->address);
    json_text(json, "users", entry->users);
    if ((entry->flags & CORRAL_ENTRY_BY_SERVER) != 0) {
        json_bool(json, "by_server", true);
    }
}

void json_write_history_entry(struct json *json,
                              const struct corral_entry *entry, bool with_data)
{
    json_text(json, "type", corral_entry_text(entry->kind));
    json_hex(json, "zxid", entry->zxid);
    json_int(json, "time", entry->time);
    if (entry->kind != CORRAL_ENTRY_GAP) {
        json_text(json, "path", entry->path);
        write_author(json, entry);
        json_write_znode_state(json, entry, with_data);
    } else if ((entry->flags & CORRAL_ENTRY_RESTORED) != 0) {
        json_bool(json, "restored", true);
    }
}

void json_point_in_time(struct json *json, int64_t zxid, int notes)
{
    json_hex(json, "zxid", zxid);
    json_bool(json, "clock_went_back",
              (notes & CORRAL_PAGE_CLOCK_WENT_BACK) != 0);
}

void json_write_retained_ranges(struct json *json,
                                const struct corral_page *page)
{
    json_open(json, "chapters", '[');
    for (size_t i = 0; i < page->chapters_count; i++) {
        const struct corral_chapter *chapter = &page->chapters[i];

        json_open(json, NULL, '{');
        json_hex(json, "first", chapter->first);
        json_hex(json, "last", chapter->last);
        json_int(json, "began", chapter->began);
        json_text(json, "cause",
                  chapter->cause == CORRAL_CHAPTER_CONTINUED  ? "continued"
                  : chapter->cause == CORRAL_CHAPTER_REPLACED ? "replaced"
                                                              : "began");
        json_bool(json, "after_gap",
                  i > 0 && chapter->first != page->chapters[i - 1].last);
        if (chapter->bytes > 0) {
            json_int(json, "bytes", chapter->bytes);
        } else {
            json_null(json, "bytes");
        }
        json_close(json, '}');
    }
    json_close(json, ']');
}

void json_page_error(struct json *json, const struct corral_page *page,
                     const char *about)
{
    if (page->reason[0] != '\0') {
        json_error_with_message(json, page->code, page->reason);
    } else {
        json_error(json, page->code, about);
    }
    if (page->code == CORRAL_HISTORY_UNKNOWN) {
        json_write_retained_ranges(json, page);
    }
}

void json_feed_event(struct json *json, const struct corral_feed_event *event)
{
    if (event->id != NULL) {
        json_text(json, "id", event->id);
    }
    if (event->entry != NULL) {
        json_write_history_entry(json, event->entry, true);
    }
    if (event->type == CORRAL_FEED_END) {
        json_error_with_message(json, event->code,
                                event->reason[0] != '\0'
                                    ? event->reason
                                    : corral_code_text(event->code));
    }
}
