/* Decides what a connection may read and which clients are administrators of
 * the ensemble. */
#include "replica/replica_internal.h"

enum zk_code read_lookup_with_acl_check(const struct replica *r,
                                        const struct conn *conn,
                                        struct slice path,
                                        const struct znode **node)
{
    enum zk_code code = read_lookup_znode(r, path, node);

    if (code == ZK_OK &&
        !read_allowed(r, conn, znode_acl_id(*node), ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    return code;
}

bool access_root_is_open(const struct replica *r)
{
    const struct znode *root = tree_find(r->tree, SLICE_LITERAL("/"));

    return root != NULL &&
           tree_acl_allows(r->tree, znode_acl_id(root), ZK_PERM_ADMIN,
                           acl_anybody, ACL_ANYBODY_COUNT);
}

bool access_is_admin(const struct replica *r, const struct zk_auth *auth,
                     size_t auth_count)
{
    return acl_auth_is_listed(r->config.administrators, auth, auth_count);
}

bool access_may_backup(const struct replica *r, const struct conn *conn)
{
    const struct zk_auth *auth = conn->auth.items;
    size_t count = conn->auth.count;

    return access_is_admin(r, auth, count) &&
           fences_all_readable(r->tree, auth, count);
}

bool access_may_restore(const struct replica *r, const struct conn *conn)
{
    return r->fences.table->enforced > 0
               ? acl_auth_is_superuser(conn->auth.items, conn->auth.count)
               : access_may_backup(r, conn);
}

/* Returns true if the client may redact the history as requested. Redacting a
 * whole subtree requires read access under every subtree ACL, which being an
 * administrator does not grant. */
bool access_may_redact(const struct replica *r, const struct conn *conn,
                       const struct zk_history_request *request)
{
    const struct zk_auth *auth = conn->auth.items;
    size_t count = conn->auth.count;

    return access_is_admin(r, auth, count) &&
           (request->depth == 0 || fences_all_readable(r->tree, auth, count));
}

/* Verifies the credentials and adds the resulting identity to list. Returns
 * false if authentication fails. */
static bool authenticate_credentials(const struct replica *r,
                                     struct auth_list *list,
                                     const struct inspect_credentials *who)
{
    struct zk_auth_request request = {.scheme = who->scheme, .auth = who->auth};
    bool by_address = slice_equal(who->scheme, SLICE_LITERAL("ip"));

    if (by_address) {
        auth_add_address(list, who->address);
    }
    /* As on a client port, a certificate applies alongside the address. */
    if (by_address || slice_equal(who->scheme, SLICE_LITERAL("x509"))) {
        if (who->certificate.ptr != NULL) {
            auth_add_certificate(list, who->certificate, r->config.x509_super);
        }
    } else if (slice_equal(who->scheme, SLICE_LITERAL("digest"))) {
        /* Ignore the result, because invalid credentials leave the list
         * empty. */
        (void)auth_handle_packet(list, &request, &r->policy);
    }
    return list->count > 0;
}

enum zk_code inspect_may_administer(const struct replica *replica,
                                    const struct inspect_credentials *who)
{
    struct auth_list list = {0};
    enum zk_code code = ZK_AUTH_FAILED;

    if (authenticate_credentials(replica, &list, who)) {
        code = access_is_admin(replica, list.items, list.count) ? ZK_OK
                                                                : ZK_NO_AUTH;
    }
    auth_list_deinit(&list);
    return code;
}

struct slice inspect_operator_digest_id(const struct replica *replica)
{
    return replica->policy.operator_digest;
}
