/* Gives new files the correct owner when root runs an offline command, such as
 * an import, for a server that runs as another user. */
#ifndef CORRAL_SERVER_IMPORT_AS_OWNER_H
#define CORRAL_SERVER_IMPORT_AS_OWNER_H

/* If the process runs as root, makes it create and open files as the owner of
 * dir until as_owner_end(). Does nothing if dir does not exist. */
void as_owner_begin(const char *dir);
void as_owner_end(void);

#endif
