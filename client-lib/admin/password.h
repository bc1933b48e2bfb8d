/* Passwords in ACLs that people write. Used by corral, too. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_PASSWORD_H
#define CORRAL_CLIENT_LIB_ADMIN_PASSWORD_H

#include <corral/corral.h>

#include "base/buf.h"

/* Appends the entry's id as the servers compare it: digest's USER:PASSWORD is
 * hashed, unless it is a hash. NULL, or why not; static text. */
const char *password_hash(const struct corral_acl *entry, struct buf *id);
/* Appends the digest ID for USER:PASSWORD, even if the password looks like a
 * hash. Returns NULL, or a static error message. */
const char *password_hash_login(const char *login, struct buf *id);
/* Returns true if a digest entry's secret has the form of a SHA-2 or SHA-3
 * hash, which ZooKeeper uses when digestAlg is set. */
bool password_resembles_long_hash(const struct corral_acl *entry);
/* Is the entry, which is hashed, a digest's user with an empty password? */
bool password_is_empty(const struct corral_acl *entry);

#endif
