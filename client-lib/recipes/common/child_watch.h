/* Tracks the children of a znode at a constant cost for each change. These
 * functions must be called on the client's thread.
 *
 * A child watch does not report which child has changed, so each event requires
 * a listing. That is cheap for a few children. For many children, this module
 * switches to a persistent recursive watch, whose events contain the child's
 * path, and lists the children again only if events may have been missed.
 *
 * Servers drop the events for a child that the client may not read, and
 * ZooKeeper before 3.9 replaces a recursive watch when the session sets another
 * watch on the same path. The module therefore counts the events, and compares
 * the count with the znode's cversion every few seconds. If an event is
 * missing, or if the server has no persistent watches, the module returns to
 * the child watch permanently. */
#ifndef CORRAL_RECIPES_CHILD_WATCH_H
#define CORRAL_RECIPES_CHILD_WATCH_H

#include "client-lib/recipes/common/common.h"

struct child_watch;

/* Receives the creation or deletion of one child since the last listing. */
typedef void child_change_fn(void *arg, const char *name, bool created);

/* Starts tracking the children of path, and replaces any previous watch in
 * *slot. listed receives each complete listing. After listed has received an
 * error, including NO_NODE, the caller must stop or replace the watch. */
void child_watch_start(struct child_watch **slot, struct corral *client,
                       const char *path, corral_done_fn *listed,
                       child_change_fn *changed, void *arg);

/* Receives a change of a child's data since the last listing. */
typedef void child_data_fn(void *arg, const char *name);

/* Asks a watch that was just started to report changes of the children's data
 * when possible, so that the caller needs no watch on each child. */
void child_watch_request_data(struct child_watch *watch,
                              child_data_fn *written);

/* Returns true if all changes of readable children are reported from this
 * listing to the next. Earlier changes may have been missed, so the caller must
 * read every child. Must be called from the `listed` callback. Accepts NULL.
 *
 * This requires the recursive watch and a Corral server. On ZooKeeper, the
 * cversion would not reveal the data changes that a replaced watch has missed,
 * and the caller would have to read every child after every reconnection. */
bool child_watch_reports_data(const struct child_watch *watch);

/* Returns true if the caller has received a listing, and no other listing is
 * due or pending. */
bool child_watch_is_current(const struct child_watch *watch);

/* Stops the watch in *slot, if there is one, and sets *slot to NULL. No
 * callbacks run afterward. May be called from the watch's callbacks. */
void child_watch_stop(struct child_watch **slot);

#endif
