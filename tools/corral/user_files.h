/* Locates the per-user files of corral, such as the shell history. */
#ifndef CORRAL_TOOLS_CORRAL_USER_FILES_H
#define CORRAL_TOOLS_CORRAL_USER_FILES_H

#include <stdbool.h>

/* Returns the path of the named file in corral's XDG state directory, creating
 * the directory if necessary. Returns NULL if the user has no home or state
 * directory. The caller must free the result. */
char *cli_state_file_path(const char *name);
/* Resolves a path that appears in the given file. Expands a leading "~/", and
 * treats a relative path as relative to the file's directory. The caller must
 * free the result. */
char *cli_resolve_path(const char *path, const char *file);

#endif
