/* Root often runs the import, and another user the server. */
#ifndef CORRAL_SERVER_IMPORT_AS_OWNER_H
#define CORRAL_SERVER_IMPORT_AS_OWNER_H

/* If we are root: from here on files are made and opened as the owner of dir,
 * until as_owner_end(). An absent directory is nobody's. */
void as_owner_begin(const char *dir);
void as_owner_end(void);

#endif
