/* Restricts writes to the built-in znodes of a new ensemble to administrators,
 * if config.restricts_root is set. The leader proposes ordinary setACL
 * transactions before it accepts any request. */
#include "base/array_size.h"
#include "base/check.h"
#include "base/parse.h"
#include "replica/replica_internal.h"

#define QUOTAS "/zookeeper/quota"

/* The root comes last, so that the next leader completes the work if this
 * leader fails in between. */
static const char *const paths[] = {QUOTAS, "/zookeeper", "/"};

static struct zk_stat stat_of(const struct replica *r, const char *path)
{
    const struct znode *node = tree_find(r->tree, slice_from_text(path));
    struct zk_stat stat;

    CHECK(node != NULL); /* Built-in znodes cannot be deleted. */
    znode_stat(node, &stat);
    return stat;
}

/* Returns true if no client has ever created a znode, written to a built-in
 * znode or set the ACL of the root. */
static bool tree_is_new(const struct replica *r)
{
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        struct zk_stat stat = stat_of(r, paths[i]);

        if (stat.mzxid != 0 || stat.pzxid != 0) {
            return false;
        }
    }
    return stat_of(r, "/").aversion == 0;
}

static bool needs_acl(const struct replica *r, const char *path)
{
    /* If there are administrators, only they can change quotas anyway. Without
     * an ACL, that includes the administrators who are added later. */
    if (strcmp(path, QUOTAS) == 0 && r->config.administrators.len > 0) {
        return false;
    }
    return stat_of(r, path).aversion == 0;
}

/* Fills in an ACL that grants READ to everyone and all permissions to each
 * administrator. The ACL is allocated in the arena. */
static void build_acl(struct replica *r, struct zk_set_acl_request *request)
{
    struct slice lines = r->config.administrators;
    size_t count = 1;
    struct zk_acl *acl;

    for (size_t i = 0; i < lines.len; i++) {
        count += lines.ptr[i] == '\n';
    }
    acl = ARENA_NEW(r->arena, struct zk_acl, count);
    acl[0] = (struct zk_acl){.perms = ZK_PERM_READ,
                             .id = {.scheme = SLICE_LITERAL("world"),
                                    .id = SLICE_LITERAL("anyone")}};
    for (size_t i = 1; i < count; i++) {
        acl[i].perms = ZK_PERM_ALL;
        acl[i].id.scheme = parse_field(&lines, ':');
        acl[i].id.id = parse_field(&lines, '\n');
    }
    request->acl = acl;
    request->acl_count = count;
}

static void propose_acl(struct replica *r, const char *path)
{
    struct client_request request = {
        .op = ZK_OP_SET_ACL,
        .set_acl = {.path = slice_from_text(path), .version = -1}};
    struct prep_context context;
    struct txn txn;
    size_t failed;
    enum zk_code code;

    build_acl(r, &request.set_acl);
    propose_init_context(r, &(struct origin){.id = r->self_id}, &context);
    context.author.auth = &(struct zk_auth){.super = true};
    context.author.auth_count = 1;
    /* Accept every administrator, even if the scheme is not enabled yet. */
    context.author.schemes = ACL_SASL | ACL_X509 | ACL_X509_ANY;
    code = prep_request(r->prep, &request, &context, r->arena, &txn, &failed);
    if (code == ZK_OK) {
        propose_txn(r, &txn);
    }
    replica_log(r, code == ZK_OK ? REPLICA_INFO : REPLICA_WARN, "initial_acl",
                "path=%s code=%d", path, (int)code);
}

void root_acl_continue(struct replica *r)
{
    while (r->role.root_acls_due > 0 && can_propose_txn(r)) {
        const char *path = paths[ARRAY_SIZE(paths) - r->role.root_acls_due--];

        if (needs_acl(r, path)) {
            propose_acl(r, path);
        }
    }
}

void root_acl_begin(struct replica *r)
{
    if (r->config.restricts_root && tree_is_new(r)) {
        r->role.root_acls_due = ARRAY_SIZE(paths);
        root_acl_continue(r);
    }
}
