/* Access control: checks an ACL, which is a list of (perms, scheme, id)
 * entries, against the auth IDs of a connection. All functions are pure.
 *
 * session/auth.c represents a client's address as an auth ID of the scheme "ip"
 * in canonical form. This module matches such IDs by address prefix. */
#ifndef CORRAL_ZNODE_ACL_H
#define CORRAL_ZNODE_ACL_H

#include "base/arena.h"
#include "proto/client.h"

/* Returns true if an entry of the ACL grants all permissions in perm to one of
 * the auth IDs, or if the client is the superuser. An empty ACL allows
 * everything. */
bool acl_allows(const struct zk_acl *acl, size_t count, enum zk_perm perm,
                const struct zk_auth *auth, size_t auth_count);

/* Returns an upper bound for the cost of acl_allows(), in the units of
 * base/budget.h. */
uint64_t acl_check_cost(size_t count, size_t stored_bytes, size_t auth_count);
/* Returns the approximate number of bytes that the ACL adds to the record of a
 * znode. An ACL that names only world:anyone counts as 0. */
size_t acl_stored_bytes(const struct zk_acl *acl, size_t count);

bool acl_id_is_world(const struct zk_id *id);
/* Returns true for the SASL user "super", who matches every sasl entry. */
bool acl_is_sasl_super(const struct zk_auth *auth);
/* Returns true if one of the auth IDs has superuser privileges. */
bool acl_auth_is_superuser(const struct zk_auth *auth, size_t auth_count);
/* Returns true if the client is the superuser or matches one of the IDs in
 * `names`, which contains one line "scheme:id\n" per ID. Each line is matched
 * like an ACL entry. */
bool acl_auth_is_listed(struct slice names, const struct zk_auth *auth,
                        size_t auth_count);

/* Placeholder addresses that represent an arbitrary client. An "ip" ACL entry
 * matches them only if the entry matches every address. */
enum { ACL_ANYBODY_COUNT = 2 };
extern const struct zk_auth acl_anybody[ACL_ANYBODY_COUNT];

/* Optional schemes, which an ACL may use only if the server is configured for
 * them. */
enum acl_scheme {
    ACL_SASL = 1,
    ACL_X509 = 2,
    /* Together with ACL_X509: accept IDs that are not valid X.500 subject
     * names. */
    ACL_X509_ANY = 4
};

/* The credentials of the connection that sets an ACL. */
struct acl_author {
    const struct zk_auth *auth;
    size_t auth_count;
    unsigned schemes; /* the enabled schemes, as bits of enum acl_scheme */
};

/* Validates and normalizes an ACL like ZooKeeper's fixupACL(). Removes
 * duplicates, expands "auth" to the connection's authenticated IDs (except ip),
 * and validates each ID according to its scheme.
 *
 * On success, returns ZK_OK and sets *fixed to acl itself or to a list in the
 * arena. Returns ZK_INVALID_ACL if the ACL is invalid, or if it has more than
 * 1,000 entries before or after the expansion. */
enum zk_code acl_validate_and_normalize(const struct zk_acl *acl, size_t count,
                                        const struct acl_author *author,
                                        struct arena *arena,
                                        const struct zk_acl **fixed,
                                        size_t *fixed_count);

/* Returns a copy of the ACL in which digest IDs are masked as "user:x", for
 * getACL requests without ADMIN permission. The copy is allocated in the
 * arena. */
const struct zk_acl *acl_mask_digests(const struct zk_acl *acl, size_t count,
                                      struct arena *arena);

#endif
