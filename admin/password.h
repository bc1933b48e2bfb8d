/* Converts plaintext passwords in user-supplied ACLs to digest hashes, for the
 * CLI and the HTTP gateway. */
#ifndef CORRAL_ADMIN_PASSWORD_H
#define CORRAL_ADMIN_PASSWORD_H

#include <corral/corral.h>

#include "base/buf.h"

/* Appends the entry's ID in the form that servers compare. A digest ID of the
 * form USER:PASSWORD is hashed unless it already contains a hash. Returns NULL
 * on success, or a static error message. */
const char *password_hash(const struct corral_acl *entry, struct buf *id);
/* Appends the digest ID for USER:PASSWORD, even if the password looks like a
 * hash. Returns NULL, or a static error message. */
const char *password_hash_login(const char *login, struct buf *id);
/* Returns true if a digest entry's secret has the form of a SHA-2 or SHA-3
 * hash, which ZooKeeper uses when digestAlg is set. */
bool password_resembles_long_hash(const struct corral_acl *entry);
/* Returns true if the entry, which must already be hashed, is a digest ID with
 * an empty password. */
bool password_is_empty(const struct corral_acl *entry);

#endif
