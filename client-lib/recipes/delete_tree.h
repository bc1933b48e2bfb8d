/* The parts of corral_delete_tree() that `corral deleteall` and the HTTP API
 * use. */
#ifndef CORRAL_RECIPES_DELETE_TREE_H
#define CORRAL_RECIPES_DELETE_TREE_H

#include <corral/corral.h>

/* The reason for NO_AUTH from an atomic delete, which names no znode. */
#define DELETE_TREE_DENIED                                               \
    "nothing was deleted, because DELETE permission is required on the " \
    "parent of the subtree, and READ and DELETE on each of its znodes "  \
    "that has children"

/* Returns BAD_ARGUMENTS and sets corral_reason() if path is the root of a
 * subtree that must not be deleted. */
int delete_tree_check_path(const struct corral *client, const char *path);

/* Receives the number of znodes that have been deleted so far, and the expected
 * total, which is 0 until the subtree has been listed. If the function returns
 * false, the deletion fails with CLOSING. */
typedef bool delete_tree_progress_fn(void *arg, size_t deleted, size_t total);

/* Like corral_delete_tree(), but also calls progress, unless it is NULL, on the
 * client's thread after each reply. */
int delete_tree_start(struct corral *client, const char *path,
                      delete_tree_progress_fn *progress, corral_done_fn *done,
                      void *arg);

#endif
