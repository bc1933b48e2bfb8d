/* What the history gives, as JSON: in answers of the gateway and what corral
 * prints with --json. Each function adds fields to an open object. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_HISTORY_JSON_H
#define CORRAL_CLIENT_LIB_ADMIN_HISTORY_JSON_H

#include <corral/follow.h>

#include "base/json.h"

/* "data_missing" with the reason, if the history has lost the entry's data. */
bool json_data_missing(struct json *json, const struct corral_entry *entry);
/* The node of an entry: with_data "data" or "data_missing"; then "kind",
 * "ttl_ms" if it has one, "acl" and "stat". Only "stat", null, if the client
 * may not read it. */
void json_entry_node(struct json *json, const struct corral_entry *entry,
                     bool with_data);
/* A change: "type", "zxid", "time" and, unless it is a gap, "path", "session",
 * "address", "users", "by_server" if so, and its node. */
void json_entry(struct json *json, const struct corral_entry *entry,
                bool with_data);
/* What the moment of a question meant: "zxid", "clock_went_back". notes: of
 * enum corral_page_note. */
void json_moment(struct json *json, int64_t zxid, int notes);
/* "chapters" */
void json_chapters(struct json *json, const struct corral_page *page);
/* Of a page whose code is not OK: "error", "code", "message" and, where the
 * moment is unknown, "chapters". */
void json_page_error(struct json *json, const struct corral_page *page,
                     const char *about);
/* An event of the feed: "id" if it has one; its change, or of its end "error",
 * "code" and "message". */
void json_feed_event(struct json *json, const struct corral_feed_event *event);

#endif
