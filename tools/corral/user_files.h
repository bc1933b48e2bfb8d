/* The files that corral keeps for its user. */
#ifndef CORRAL_TOOLS_CORRAL_USER_FILES_H
#define CORRAL_TOOLS_CORRAL_USER_FILES_H

/* The path of one below XDG's state directory, whose folders are made. Gives;
 * NULL: the user has no such directory. */
char *cli_own_file(const char *name);

#endif
