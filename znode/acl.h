/* Access control: checks lists of (perms, scheme, id) against a connection's
 * auth ids. Pure functions. session/auth.c turns addresses into ids of the
 * scheme "ip" in canonical text, which are matched by prefix here. */
#ifndef CORRAL_ZNODE_ACL_H
#define CORRAL_ZNODE_ACL_H

#include "base/arena.h"
#include "proto/client.h"

/* True if entries grant all of perm's bits, or an auth id is super. An empty
 * list allows everything. */
bool acl_allows(const struct zk_acl *acl, size_t count, enum zk_perm perm,
                const struct zk_auth *auth, size_t auth_count);

/* Returns an upper bound for the cost of acl_allows(), in the units of
 * base/budget.h. */
uint64_t acl_allows_cost(size_t count, size_t stored_bytes, size_t auth_count);
/* Returns the approximate number of bytes that the ACL adds to the record of a
 * znode. An ACL that names only world:anyone counts as 0. */
size_t acl_stored_bytes(const struct zk_acl *acl, size_t count);

bool acl_id_is_world(const struct zk_id *id);
/* Returns true for the SASL user "super", who matches every sasl entry. */
bool acl_is_sasl_super(const struct zk_auth *auth);
bool acl_is_super(const struct zk_auth *auth, size_t auth_count);
/* True for the super user, and for the ids that names has: a line
 * "scheme:id\n" for each, which matches as an entry of an ACL does. */
bool acl_is_named(struct slice names, const struct zk_auth *auth,
                  size_t auth_count);

/* Schemes that an ACL may name only where the server is configured for them. */
enum acl_scheme {
    ACL_SASL = 1,
    ACL_X509 = 2,
    ACL_X509_ANY = 4 /* with ACL_X509: ids need not be subjects */
};

/* The connection that sets an ACL. */
struct acl_author {
    const struct zk_auth *auth;
    size_t auth_count;
    unsigned schemes; /* bits of enum acl_scheme */
};

/* As ZooKeeper's fixupACL: removes duplicates, expands "auth" to the
 * connection's authenticated ids (not ip), and checks every id by its scheme.
 * ZK_OK, with the list in the arena (or acl itself), or ZK_INVALID_ACL, also
 * for more than 1,000 entries before or after the expansion. */
enum zk_code acl_fix(const struct zk_acl *acl, size_t count,
                     const struct acl_author *author, struct arena *arena,
                     const struct zk_acl **fixed, size_t *fixed_count);

/* For getACL without ADMIN permission: digest ids become "user:x". Allocated in
 * the arena. */
const struct zk_acl *acl_mask_digests(const struct zk_acl *acl, size_t count,
                                      struct arena *arena);

#endif
