/* Dispatches read requests and answers them from this server's tree. */
#include "base/check.h"
#include "proto/history.h"
#include "proto/path.h"
#include "replica/read/report.h"
#include "replica/replica_internal.h"

static enum zk_code handle_get_data(struct replica *r, struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply)
{
    const struct znode *node;
    enum zk_code code = read_lookup_znode(r, request->path_watch.path, &node);

    if (code != ZK_OK) {
        return code;
    }
    if (!read_allowed(r, conn, znode_acl_id(node), ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    if (request->path_watch.watch) {
        watch_add(r->watches, WATCH_DATA, request->path_watch.path,
                  conn_id(conn));
    }
    reply->data.data = znode_data(node);
    znode_stat(node, &reply->data.stat);
    return ZK_OK;
}

/* Handles exists. Unlike other reads, it sets its watch even if the znode does
 * not exist. */
static enum zk_code handle_exists(struct replica *r, struct conn *conn,
                                  const struct client_request *request,
                                  struct client_reply *reply)
{
    struct slice path = request->path_watch.path;
    const struct znode *node;
    enum zk_code code = read_lookup_znode(r, path, &node);

    if (code == ZK_MARSHALLING_ERROR) {
        return code;
    }
    if (node == NULL && slice_equal_text(path, ZK_HISTORY_PROBE)) {
        reply->stat = (struct zk_stat){.mzxid = r->zxid_permissions};
        if (session_find_placeholder(r->sessions) != NULL) {
            reply->stat.version = ZK_PROBE_LOCK_WAIT;
        }
        return ZK_OK;
    }
    if (path.len > 0 && memchr(path.ptr, '\0', path.len) != NULL) {
        return ZK_BAD_ARGUMENTS;
    }
    if (node != NULL &&
        !read_allowed(r, conn, znode_acl_id(node), ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    if (request->path_watch.watch) {
        watch_add(r->watches, WATCH_DATA, path, conn_id(conn));
    }
    if (node != NULL) {
        znode_stat(node, &reply->stat);
    }
    return code;
}

/* Returns the ACL of the znode at path, with password hashes masked unless the
 * client has ADMIN permission. */
static const struct zk_acl *visible_acl(struct replica *r, struct conn *conn,
                                        const struct znode *node,
                                        struct slice path, size_t *count)
{
    const struct zk_acl *acl = tree_acl(r->tree, znode_acl_id(node), count);

    if (read_allowed(r, conn, znode_acl_id(node), ZK_PERM_ADMIN) &&
        fence_permits(r, conn, path, ZK_PERM_ADMIN)) {
        return acl;
    }
    budget_charge(&r->budget, *count / 4);
    return acl_mask_digests(acl, *count, r->arena);
}

static enum zk_code handle_get_acl(struct replica *r, struct conn *conn,
                                   const struct client_request *request,
                                   struct client_reply *reply)
{
    const struct znode *node;
    enum zk_code code = read_lookup_znode(r, request->path.path, &node);

    if (code != ZK_OK) {
        return code;
    }
    if (!read_allowed(r, conn, znode_acl_id(node), ZK_PERM_READ) &&
        !read_allowed(r, conn, znode_acl_id(node), ZK_PERM_ADMIN)) {
        return ZK_NO_AUTH;
    }
    reply->acl.acl =
        visible_acl(r, conn, node, request->path.path, &reply->acl.acl_count);
    znode_stat(node, &reply->acl.stat);
    return ZK_OK;
}

static int32_t innermost_fence_depth(const struct replica *r, struct slice path)
{
    const struct fence *fence;
    int32_t depth = -1;
    size_t at = 0;

    while ((fence = fences_next_covering(r->fences.table, path, &at)) != NULL) {
        if (fence->nodes[FENCE_ENFORCED] != NULL) {
            depth = (int32_t)path_depth(fence_path(fence));
        }
    }
    return depth;
}

static enum zk_code handle_get_znode(struct replica *r, struct conn *conn,
                                     const struct client_request *request,
                                     struct client_reply *reply)
{
    struct zk_znode_response *znode = &reply->znode;
    const struct znode *node;
    enum zk_code code = read_lookup_znode(r, request->path.path, &node);

    if (code != ZK_OK) {
        return code;
    }
    if (!read_allowed(r, conn, znode_acl_id(node), ZK_PERM_READ)) {
        return ZK_NO_AUTH;
    }
    znode->data = znode_data(node);
    znode->acl =
        visible_acl(r, conn, node, request->path.path, &znode->acl_count);
    znode_stat(node, &znode->stat);
    znode->owner = znode_owner(node);
    znode->sequence = znode_sequence(node);
    znode->fence_depth = innermost_fence_depth(r, request->path.path);
    return ZK_OK;
}

/* Handles whoAmI. A superuser gets an additional "super" entry without a name,
 * after the ID that it authenticated with. */
static enum zk_code handle_who_am_i(struct replica *r, const struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply)
{
    struct zk_client_info *infos =
        ARENA_NEW(r->arena, struct zk_client_info, conn->auth.count + 1);

    (void)request;
    for (size_t i = 0; i < conn->auth.count; i++) {
        const struct zk_auth *auth = &conn->auth.items[i];

        infos[i].scheme = auth->scheme;
        infos[i].user = auth_user_name(auth);
    }
    reply->infos.infos = infos;
    reply->infos.infos_count = conn->auth.count;
    return ZK_OK;
}

/* Calls the handler that client_ops.def names. The handler of a read that can
 * be long returns an enum read_status, and any other handler returns the code
 * of the reply. */
static enum read_status dispatch_read(struct replica *r, struct conn *conn,
                                      const struct client_request *request,
                                      struct client_reply *reply)
{
#define RUN_SHORT(handler)                          \
    reply->code = handler(r, conn, request, reply); \
    return READ_ANSWER;
#define RUN_LONG(handler) return handler(r, conn, request, reply);
#define RUN_ADMIN RUN_SHORT
#define RUN_BY_CHILDREN RUN_LONG
#define RUN_BATCH(handler) break;
#define RUN_SEPARATE(handler) break;
#define CASE_READ(cost, job, handler) RUN_##cost(handler)
#define CASE_WRITE(...) break;
#define CASE_NESTED(...) break;
#define CASE_OTHER(...) break;
#define OP(id, number, text, lop, use, in, out, path, counter, audit, kind) \
    case ZK_OP_##id:                                                        \
        CASE_##kind
    switch (request->op) { /* NOLINTBEGIN(bugprone-branch-clone) */
#include "proto/client_ops.def"
    } /* NOLINTEND(bugprone-branch-clone) */
    UNREACHABLE();
}

/* A getChildren request is treated as potentially long if this many lists of
 * the same size could not be read in one step, because a connection can queue
 * dozens of such reads. */
#define SHORT_LISTS_AT_ONCE 16

bool read_may_be_long(struct replica *r, const struct client_frame *frame)
{
    struct client_request request;
    const struct znode *node;

    if (frame->op->cost != ZK_READ_BY_CHILDREN) {
        return frame->op->cost == ZK_READ_LONG ||
               frame->op->cost == ZK_READ_BATCH;
    }
    return request_decode(r, frame->bytes, &request) == 0 &&
           read_lookup_znode(r, client_op_path(frame->op, &request), &node) ==
               ZK_OK &&
           (child_list_is_too_long_for_step(r, node) ||
            znode_children_count(node) >
                max_names_per_step(r) / SHORT_LISTS_AT_ONCE);
}

bool run_read_request(struct replica *r, struct conn *conn,
                      const struct client_frame *frame)
{
    struct client_request request;
    struct client_reply reply;
    enum read_status status = READ_ANSWER;

    if (frame->op->cost == ZK_READ_BATCH) {
        /* Skip the attempt if looking up the paths would take a whole step. */
        return frame->bytes.len / BUDGET_PATH_BYTES_PER_UNIT <=
                   r->config.slice_units &&
               job_try_in_one_step(r, conn, frame);
    }
    reply.code = ZK_OK;
    if (request_decode(r, frame->bytes, &request) != 0) {
        reply.code = ZK_MARSHALLING_ERROR;
    }
    reply.xid = request.xid;
    reply.op = request.op;
    reply.zxid = r->zxid_delivered;
    if (reply.code == ZK_OK) {
        r->reading = client_op_path(frame->op, &request);
        if (!slice_is_absent(r->reading) &&
            !fence_authorize_read(r, conn, r->reading)) {
            reply.code = ZK_NO_AUTH;
        } else {
            status = dispatch_read(r, conn, &request, &reply);
        }
    }
    if (status == READ_ANSWER) {
        reply_send(r, conn, &reply);
        count_reply(r, conn, request.op, request.xid, frame->received_ms);
    }
    r->reading = (struct slice){NULL, 0};
    return status == READ_ANSWER ||
           (status == READ_INCREMENTAL && job_try_in_one_step(r, conn, frame));
}
