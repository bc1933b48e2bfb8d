/* Locates the per-user state files of corral, such as the shell history. */
#ifndef CORRAL_TOOLS_CORRAL_USER_FILES_H
#define CORRAL_TOOLS_CORRAL_USER_FILES_H

/* Returns the path of the named file in corral's XDG state directory, creating
 * the directory if necessary. Returns NULL if the user has no home or state
 * directory. The caller must free the result. */
char *cli_state_file_path(const char *name);

#endif
