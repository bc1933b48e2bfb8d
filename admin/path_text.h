/* Compares and rewrites znode paths that are C strings. */
#ifndef CORRAL_ADMIN_PATH_TEXT_H
#define CORRAL_ADMIN_PATH_TEXT_H

#include <stdbool.h>

/* Returns true if path is root or a descendant of root. */
bool path_text_is_within(const char *path, const char *root);
/* Returns path with its prefix from replaced by to. The caller must free the
 * result. */
char *path_text_rebase(const char *path, const char *from, const char *to);

#endif
