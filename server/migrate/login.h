/* Authenticates with DIGEST-MD5 to a ZooKeeper server that requires its
 * learners to do so (quorum.auth.*). */
#ifndef CORRAL_SERVER_MIGRATE_LOGIN_H
#define CORRAL_SERVER_MIGRATE_LOGIN_H

#include "server/migrate/link.h"

/* Authenticates on a newly opened link. The first line of file must be
 * "NAME:PASSWORD". Returns the same errors as link_receive(). */
int link_login(struct link *link, const char *file);

#endif
