/* A variant of corral_delete_tree() that reports its progress and can be
 * interrupted, for the `corral deleteall` command. */
#ifndef CORRAL_RECIPES_DELETE_TREE_H
#define CORRAL_RECIPES_DELETE_TREE_H

#include <corral/corral.h>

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
