/* Creates the path of a lock that may be shared with kazoo, and deletes the
 * path again if only libcorral has used it. Everything here must be used on the
 * client's thread.
 *
 * A kazoo lock object fails permanently once the lock's path has been deleted,
 * so the path cannot be a container. Instead, the path is a persistent znode
 * that contains a marker and a count, such as "libcorral lock 0". The marker
 * shows that libcorral created the path. The count is the number of children
 * that libcorral clients have created and deleted. Adding to the count is
 * called reporting.
 *
 * A client reports the children that it has deleted when one to two seconds
 * pass without another release under the path, or when the client is closed. A
 * busy lock costs only one report for every 1,024 releases. The path's stat
 * reveals how many children have ever been created. If the new count would
 * equal that number, the client deletes the path instead of updating the count.
 *
 * If a child is never reported, the path is never deleted. This is intended for
 * the children that kazoo creates, but also happens if a libcorral client
 * crashes. After any failure, the path is therefore kept.
 *
 * Every client of a semaphore passes through the wait queue, PATH-__lock__, so
 * the count is stored in that znode. PATH is created and deleted together with
 * the wait queue, unless the application has modified or replaced PATH. */
#ifndef CORRAL_RECIPES_LOCK_PATH_H
#define CORRAL_RECIPES_LOCK_PATH_H

#include "client-lib/recipes/common.h"

#define LOCK_PATH_SEMAPHORE_SUFFIX "-__lock__"

/* Returns true if a znode's data is the marker of a lock's path. */
bool lock_path_is_marker(const void *data, size_t len);

/* Starts creating the missing path of a wait queue. If semaphore is true, path
 * must end in LOCK_PATH_SEMAPHORE_SUFFIX. done receives OK if the caller should
 * retry creating the child. The path may still be missing at that point,
 * because one call creates either the missing ancestors or the path. */
int lock_path_create(struct corral *client, const char *path, bool semaphore,
                     corral_done_fn *done, void *arg);

/* Records that this client has started deleting `count` of the children that
 * the client created under path, and schedules a report. zxid identifies a
 * transaction after which the children existed. A count of 0 only schedules the
 * report, in which case zxid is ignored. */
void lock_path_release(struct corral *client, const char *path, int count,
                       int64_t zxid);

#endif
