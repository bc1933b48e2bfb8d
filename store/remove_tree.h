/* Deletes directories recursively. */
#ifndef CORRAL_STORE_REMOVE_TREE_H
#define CORRAL_STORE_REMOVE_TREE_H

/* Deletes a file, or a directory with all its contents. The path need not
 * exist. Errors are ignored, because a caller that reuses the path will notice
 * any remaining files. No other thread may change the working directory during
 * the call. */
void remove_tree(const char *path);

#endif
