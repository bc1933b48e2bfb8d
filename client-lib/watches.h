/* Tracks a client's watches, dispatches events to their watchers, and encodes
 * the watches that must be re-registered after a reconnect. This module
 * performs no I/O, and is used only by the client's thread. */
#ifndef CORRAL_CLIENT_WATCHES_H
#define CORRAL_CLIENT_WATCHES_H

#include <corral/corral.h>

#include "base/buf.h"
#include "base/slice.h"

/* The watch types, which correspond to the path lists of a setWatches2
 * request. */
enum watch_table {
    WATCH_DATA,
    WATCH_EXISTS,
    WATCH_CHILD,
    WATCH_PERSISTENT,
    WATCH_RECURSIVE,
    WATCH_TABLES
};

struct watches;

/* Creates an empty watch set. entropy seeds the hash table, because some of the
 * paths looked up come from the server. */
struct watches *watches_create(uint64_t entropy);
/* Releases all watches and frees the set. */
void watches_destroy(struct watches *watches);

/* Records a watch that the server has set. Copies path, which includes the
 * chroot. If the table already has a watch with the same path, fn and arg,
 * releases the new watch instead. */
void watches_add(struct watches *watches, enum watch_table table,
                 struct slice path, const struct corral_watch *watch);

/* Calls the watchers that match an event, in the order in which they were set,
 * and releases the one-shot watches. Each fn and arg pair is called once, even
 * if it is in several tables. path includes the chroot, while the watchers see
 * event->path.
 *
 * A watcher may add watches, which do not receive this event. It may also
 * remove watches, and a removed persistent watch is not called. */
void watches_notify(struct watches *watches, struct slice path,
                    const struct corral_event *event);
/* Delivers a session event to the watchers that have session_events set,
 * calling each fn and arg pair once. */
void watches_notify_session(struct watches *watches,
                            const struct corral_event *event);
/* Delivers CORRAL_EVENT_GAP to the persistent and recursive watches, or to all
 * watches, calling each fn and arg pair once per path. The watches remain set.
 */
void watches_notify_gap(struct watches *watches, enum corral_state state,
                        size_t chroot_len, bool all);

/* Returns true if a removeWatches request for kind (an enum corral_watch_kind
 * without the LOCAL flag) applies to the watches in table. */
bool watches_table_matches_kind(enum watch_table table, int kind);
/* Returns true if path has a matching watch. kind is an enum corral_watch_kind
 * without the LOCAL flag. A NULL watch matches any watcher. */
bool watches_has_matching(const struct watches *watches, struct slice path,
                          int kind, const struct corral_watch *watch);
/* Returns true if other watches of the same kind would remain on path after
 * this removal, in which case the server-side watch must be kept. */
bool watches_others_remain(const struct watches *watches, struct slice path,
                           int kind, const struct corral_watch *watch);
/* Returns true if the watches in table receive CHILDREN events. */
bool watches_table_reports_children(enum watch_table table);
/* Returns true if path has a watch that receives CHILDREN events, and whose
 * callback is not `ignored`. */
bool watches_report_children(const struct watches *watches, struct slice path,
                             corral_event_fn *ignored);
/* Removes and releases the matching watches. Each watcher receives one
 * *_WATCH_REMOVED event per watch type, with event_path as its path. */
void watches_remove(struct watches *watches, struct slice path, int kind,
                    const struct corral_watch *watch, enum corral_state state,
                    const char *event_path);
/* Releases all watches without delivering events, for example after a reconnect
 * with the no_watch_reset option. */
void watches_drop_all(struct watches *watches);

/* Appends setWatches frames for all watches to out, and returns the number of
 * frames. Each frame holds at most bytes_max bytes of paths. Frames that
 * contain persistent watches use setWatches2. */
size_t watches_encode_set_watches(const struct watches *watches,
                                  int64_t relative_zxid, size_t bytes_max,
                                  struct buf *out);
size_t watches_count(const struct watches *watches);
/* Returns true if any watch is persistent or recursive. */
bool watches_has_persistent(const struct watches *watches);

#endif
