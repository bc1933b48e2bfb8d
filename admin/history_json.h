/* Writes the results of history queries as JSON, for the HTTP gateway and the
 * CLI's --json option. Each function adds fields to an object that the caller
 * has opened. */
#ifndef CORRAL_ADMIN_HISTORY_JSON_H
#define CORRAL_ADMIN_HISTORY_JSON_H

#include <corral/follow.h>

#include "base/json.h"

/* If the entry's data is unavailable, writes "data_missing" with the reason and
 * returns true. */
bool json_write_if_data_missing(struct json *json,
                                const struct corral_entry *entry);
/* Writes the state of the entry's znode: "data" (only if with_data is true) or
 * "data_missing", followed by "kind", "ttl_ms" for a TTL znode, "acl" and
 * "stat". If the client may not read the znode, writes only a null "stat". */
void json_write_znode_state(struct json *json, const struct corral_entry *entry,
                            bool with_data);
/* Writes a change as "type", "zxid" and "time". Unless the entry is a gap in
 * the history, also writes "path", "session", "address", "users", "by_server"
 * if the server made the change, and the fields of json_write_znode_state(). */
void json_write_history_entry(struct json *json,
                              const struct corral_entry *entry, bool with_data);
/* Writes the point in time that a query resolved to, as "zxid" and
 * "clock_went_back". notes is a mask of enum corral_page_note. */
void json_point_in_time(struct json *json, int64_t zxid, int notes);
/* Writes the array "chapters", which lists the zxid ranges that the history
 * retains. */
void json_write_retained_ranges(struct json *json,
                                const struct corral_page *page);
/* Writes the error of a failed history query as "error", "code" and "message".
 * If the requested point in time is not in the history, also writes
 * "chapters". */
void json_page_error(struct json *json, const struct corral_page *page,
                     const char *about);
/* Writes a change feed event: its "id" if it has one, followed by the change.
 * For the event that ends the feed, writes "error", "code" and "message". */
void json_feed_event(struct json *json, const struct corral_feed_event *event);

#endif
