/* An index of one ACL for fast permission checks.
 *
 * acl_allows() compares every entry with every id of the client, which takes
 * milliseconds for the largest valid inputs. The index returns the same result
 * with one binary search for each id. */
#ifndef CORRAL_ZNODE_ACL_INDEX_H
#define CORRAL_ZNODE_ACL_INDEX_H

#include "base/budget.h"
#include "proto/client.h"

struct acl_index;

/* Creates an index that borrows the entries of acl. count must be at least 1.
 * The caller must free the index with mem_free(). */
struct acl_index *acl_index_create(const struct zk_acl *acl, size_t count);

/* Returns the same result as acl_allows() for the indexed ACL, and charges the
 * work to the budget. */
bool acl_index_allows(const struct acl_index *index, enum zk_perm perm,
                      const struct zk_auth *auth, size_t auth_count,
                      struct budget *budget);

#endif
