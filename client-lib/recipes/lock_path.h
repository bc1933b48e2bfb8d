/* Creates the path of a lock that may be shared with kazoo, and deletes the
 * path again if only libcorral has used it. Everything here must be used on the
 * client's thread.
 *
 * A kazoo lock object fails permanently once its path has been deleted, so the
 * path cannot be a container. It is a persistent znode instead, whose data is a
 * marker and a count, such as "libcorral lock 0". The marker shows that
 * libcorral created the path. The count is the number of children that
 * libcorral clients have created, deleted and reported.
 *
 * A client reports its children once it has released nothing under the path for
 * a second or two, or when it is closed, so a busy lock costs no additional
 * requests. The path's stat reveals how many children have ever been created.
 * If a report accounts for all of them, the client deletes the path instead of
 * updating the count.
 *
 * A child that nobody reports keeps the path forever. This is intended for the
 * children of kazoo, but also happens if a libcorral client crashes. Every
 * failure therefore errs on the side of keeping the path.
 *
 * Every user of a semaphore passes through its wait queue, PATH-__lock__. The
 * count is stored there, and PATH is created and deleted along with it, unless
 * the application has modified or replaced PATH. */
#ifndef CORRAL_RECIPES_LOCK_PATH_H
#define CORRAL_RECIPES_LOCK_PATH_H

#include "client-lib/recipes/common.h"

#define LOCK_PATH_SEMAPHORE_SUFFIX "-__lock__"

/* Returns true if a znode's data is the marker of a lock's path. */
bool lock_path_is_marker(const void *data, size_t len);

/* Starts creating the missing path of a wait queue. If semaphore is true, path
 * must end in LOCK_PATH_SEMAPHORE_SUFFIX. done receives OK if the caller should
 * try to create its znode again. The path may still be missing then, because
 * missing ancestors are created in a separate call. */
int lock_path_create(struct corral *client, const char *path, bool semaphore,
                     corral_done_fn *done, void *arg);

/* Records that this client has started deleting `count` children that it
 * created under path, and schedules a report. zxid is a transaction after which
 * the children existed. A count of 0 only schedules the report, in which case
 * zxid is ignored. */
void lock_path_release(struct corral *client, const char *path, int count,
                       int64_t zxid);

#endif
