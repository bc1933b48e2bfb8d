/* Sets the owner of files that root creates, so that a server that root has
 * started manually can later run under its usual account. */
#ifndef CORRAL_STORE_OWNER_H
#define CORRAL_STORE_OWNER_H

/* Gives a newly created file or directory the owner and group of its parent
 * directory. Does nothing unless the process runs as root. */
void owner_inherit_from_parent(const char *path);

#endif
