/* Implements the reads that touch many znodes: getChildren, getEphemerals,
 * getAllChildrenNumber and multiRead. Small reads are answered immediately.
 * Large ones run as a job over several steps, and see a consistent state
 * (job.c). */
#include "base/check.h"
#include "proto/jute.h"
#include "replica/replica_internal.h"

/* The overhead of a multi reply: the length prefix, the reply header and the
 * end marker. */
#define MULTI_REPLY_OVERHEAD ((size_t)(4 + ZK_REPLY_HEADER_SIZE + 9))
/* The number of znodes visited per budget unit, at about 100 ns each. */
#define NAMES_PER_UNIT 2

bool child_list_is_too_long_for_step(const struct replica *r,
                                     const struct znode *node)
{
    return znode_children_count(node) > max_names_per_step(r) ||
           tree_child_list_bytes(r->tree, node) > max_bytes_per_step(r);
}

/* Fills list with the names of the znode's children, and returns the total
 * length of the names. */
static size_t collect_child_names(struct replica *r, const struct znode *node,
                                  struct zk_strings_response *list)
{
    size_t count = znode_children_count(node);
    struct slice *names = ARENA_NEW(r->arena, struct slice, count + 1);
    const struct znode *child = NULL;
    size_t at = 0, bytes = 0;

    while ((child = znode_child_next(node, child)) != NULL) {
        names[at] = znode_name(child);
        bytes += names[at++].len;
    }
    CHECK(at == count);
    list->names = names;
    list->names_count = count;
    budget_charge(&r->budget, count / NAMES_PER_UNIT);
    return bytes;
}

enum read_status read_children(struct replica *r, struct conn *conn,
                               const struct client_request *request,
                               struct client_reply *reply)
{
    struct slice path = request->path_watch.path;
    const struct znode *node;
    struct zk_strings_response list;

    reply->code = read_lookup_with_acl_check(r, conn, path, &node);
    if (reply->code != ZK_OK) {
        return READ_ANSWER;
    }
    if (znode_children_count(node) > max_names_per_step(r) ||
        collect_child_names(r, node, &list) > max_bytes_per_step(r)) {
        return READ_LONG;
    }
    if (request->path_watch.watch) {
        watch_add(r->watches, WATCH_CHILD, path, conn_id(conn));
    }
    if (request->op == ZK_OP_GET_CHILDREN) {
        reply->names = list;
    } else {
        reply->children2.names = list.names;
        reply->children2.names_count = list.names_count;
        znode_stat(node, &reply->children2.stat);
    }
    return READ_ANSWER;
}

/* Returns the path prefix of a getEphemerals request. As in ZooKeeper, an empty
 * or blank prefix matches everything, like "/". */
static struct slice ephemerals_prefix(const struct client_request *request)
{
    struct slice trimmed = slice_trim(request->path.path);

    return trimmed.len == 0 || slice_equal_text(trimmed, "/")
               ? SLICE_LITERAL("/")
               : request->path.path;
}

static bool should_list_ephemeral(const struct replica *r,
                                  const struct conn *conn, struct slice path,
                                  struct slice prefix)
{
    return slice_starts_with(path, prefix) &&
           fence_permits(r, conn, path, ZK_PERM_READ);
}

enum read_status read_ephemerals(struct replica *r, struct conn *conn,
                                 const struct client_request *request,
                                 struct client_reply *reply)
{
    struct slice prefix = ephemerals_prefix(request);
    size_t count = tree_ephemeral_count(r->tree, conn->session_id);
    const struct znode *node = NULL;
    struct slice *paths;

    if (count > max_znodes_per_step(r) ||
        tree_ephemeral_bytes(r->tree, conn->session_id) >
            (size_t)r->config.slice_units * BUDGET_PATH_BYTES_PER_UNIT) {
        return READ_LONG;
    }
    budget_charge(&r->budget, count);
    paths = ARENA_NEW(r->arena, struct slice, count + 1);
    reply->names.names = paths;
    reply->names.names_count = 0;
    while ((node = tree_ephemeral_next(r->tree, conn->session_id, node)) !=
           NULL) {
        struct slice path = tree_build_znode_path(r->tree, node, r->arena);

        if (should_list_ephemeral(r, conn, path, prefix)) {
            paths[reply->names.names_count++] = path;
        }
    }
    return READ_ANSWER;
}

/* Returns the next znode to count. A znode that a subtree ACL hides is counted,
 * because its parent lists it, but its descendants are skipped. */
static const struct znode *next_znode_to_count(const struct replica *r,
                                               const struct conn *conn,
                                               const struct znode *root,
                                               const struct znode *at)
{
    return fence_permits_child_read(r, conn, at)
               ? znode_walk_next(root, at)
               : znode_walk_skip_subtree(root, at);
}

enum read_status read_descendant_count(struct replica *r, struct conn *conn,
                                       const struct client_request *request,
                                       struct client_reply *reply)
{
    const struct znode *root, *node;
    uint64_t end = budget_spent(&r->budget) + r->config.slice_units;
    size_t count = 0;

    reply->code =
        read_lookup_with_acl_check(r, conn, request->path.path, &root);
    if (reply->code != ZK_OK) {
        return READ_ANSWER;
    }
    if (znode_parent(root) == NULL && !fences_exist(r->fences.table)) {
        /* Subtract 2, because tree_count() includes the root twice and the
         * reply excludes it. */
        reply->value.value = (int32_t)(tree_count(r->tree) - 2);
        return READ_ANSWER;
    }
    node = root;
    while ((node = next_znode_to_count(r, conn, root, node)) != NULL) {
        budget_charge(&r->budget, ++count % NAMES_PER_UNIT == 0);
        if (count > max_znodes_per_step(r) || budget_spent(&r->budget) > end) {
            return READ_LONG;
        }
    }
    reply->value.value = (int32_t)count;
    return READ_ANSWER;
}

/* Runs one operation of a multiRead. Returns the number of bytes of data or
 * names in the result. */
static size_t run_multi_read_op(struct replica *r, struct conn *conn,
                                const struct client_request *op,
                                struct client_reply *part)
{
    const struct znode *node;

    budget_charge(&r->budget, COST_MULTI_READ_OP);
    *part = (struct client_reply){.op = op->op};
    part->code =
        fence_authorize_read(r, conn, op->path_watch.path)
            ? read_lookup_with_acl_check(r, conn, op->path_watch.path, &node)
            : ZK_NO_AUTH;
    if (part->code != ZK_OK) {
        return 0;
    }
    if (op->op != ZK_OP_GET_DATA) {
        return collect_child_names(r, node, &part->names);
    }
    part->data.data = znode_data(node);
    znode_stat(node, &part->data.stat);
    return part->data.data.len;
}

enum read_status read_multi(struct replica *r, struct conn *conn,
                            const struct client_request *request,
                            struct client_reply *reply)
{
    size_t count = request->multi.count;
    struct client_reply *parts;
    size_t names = 0, bytes = 0;
    uint64_t end;

    for (size_t i = 0; i < count; i++) {
        const struct client_request *op = &request->multi.ops[i];
        const struct znode *node;

        if (op->op == ZK_OP_GET_CHILDREN &&
            read_lookup_znode(r, op->path_watch.path, &node) == ZK_OK) {
            names += znode_children_count(node);
        }
        if (i + 1 > max_znodes_per_step(r) || names > max_names_per_step(r)) {
            return READ_LONG;
        }
    }
    parts = ARENA_NEW(r->arena, struct client_reply, count + 1);
    /* Limit an immediate multiRead to three steps' worth of work: one for the
     * operations, one for the child names, and one as a margin. */
    end = budget_spent(&r->budget) + (uint64_t)3 * r->config.slice_units;
    for (size_t i = 0; i < count; i++) {
        bytes += run_multi_read_op(r, conn, &request->multi.ops[i], &parts[i]);
        if (bytes > max_bytes_per_step(r) || budget_spent(&r->budget) > end) {
            return READ_LONG;
        }
    }
    reply->multi.parts = parts;
    reply->multi.count = count;
    return READ_ANSWER;
}

static void append_name(struct replica *r, struct job *job, struct slice name)
{
    struct jute_writer writer = {
        .at = buf_extend(&job->bytes, jute_size_bytes(name))};

    jute_write_bytes(&writer, name);
    job->count++;
    budget_charge(&r->budget, job->count % NAMES_PER_UNIT == 0);
    budget_charge_bytes(&r->budget, name.len);
    job->failed = job->bytes.len > r->config.reply_size_max;
}

/* Appends children of job->root until the budget is exhausted. Returns true if
 * the list is complete or too large. */
static bool append_child_names(struct replica *r, struct job *job)
{
    do {
        job->at = znode_child_next(job->root, job->at);
        if (job->at == NULL) {
            return true;
        }
        append_name(r, job, znode_name(job->at));
    } while (!job->failed && !budget_exhausted(&r->budget));
    return job->failed;
}

static bool append_ephemeral_paths(struct replica *r, struct job *job)
{
    struct slice prefix = ephemerals_prefix(&job->request);

    do {
        struct slice path;

        job->at = tree_ephemeral_next(r->tree, job->conn->session_id, job->at);
        if (job->at == NULL) {
            return true;
        }
        budget_charge(&r->budget, 1);
        path = tree_build_znode_path(r->tree, job->at, r->arena);
        if (should_list_ephemeral(r, job->conn, path, prefix)) {
            append_name(r, job, path);
        }
    } while (!job->failed && !budget_exhausted(&r->budget));
    return job->failed;
}

bool continue_list_read(struct replica *r, struct job *job)
{
    return job->type == JOB_NAMES ? append_child_names(r, job)
                                  : append_ephemeral_paths(r, job);
}

bool continue_descendant_count(struct replica *r, struct job *job)
{
    do {
        job->at = next_znode_to_count(r, job->conn, job->root, job->at);
        if (job->at == NULL) {
            return true;
        }
        budget_charge(&r->budget, ++job->count % NAMES_PER_UNIT == 0);
    } while (!budget_exhausted(&r->budget));
    return false;
}

/* Appends the result of one multiRead operation to the reply. For a long list
 * of children, appends only the header and leaves the names to
 * append_child_names(). */
static void append_multi_read_result(struct replica *r, struct job *job,
                                     const struct client_request *op)
{
    struct client_reply part;
    struct client_reply one = {.op = ZK_OP_MULTI_READ,
                               .multi = {.parts = &part, .count = 1}};
    const struct znode *node;
    struct jute_writer writer;
    uint8_t *packet;
    size_t size;

    if (op->op == ZK_OP_GET_CHILDREN &&
        read_lookup_with_acl_check(r, job->conn, op->path_watch.path, &node) ==
            ZK_OK &&
        child_list_is_too_long_for_step(r, node) &&
        fence_permits(r, job->conn, op->path_watch.path, ZK_PERM_READ)) {
        writer.at = buf_extend(&job->bytes, 4 + 1 + 4 + 4);
        jute_write_int(&writer, ZK_OP_GET_CHILDREN);
        jute_write_bool(&writer, false);
        jute_write_int(&writer, ZK_OK);
        jute_write_int(&writer, (int32_t)znode_children_count(node));
        job->root = node;
        job->at = NULL;
        return;
    }
    budget_charge_bytes(&r->budget,
                        2 * run_multi_read_op(r, job->conn, op, &part));
    size = client_reply_size(&one);
    if (job->bytes.len + size > r->config.reply_size_max) {
        job->failed = true;
        return;
    }
    packet = arena_alloc(r->arena, size, 1);
    client_reply_write(&one, packet);
    buf_append(&job->bytes, slice_make(packet + 4 + ZK_REPLY_HEADER_SIZE,
                                       size - MULTI_REPLY_OVERHEAD));
}

/* Appends the results of a multiRead until the budget is exhausted. Returns
 * true if the reply is complete or too large. */
bool continue_multi_read(struct replica *r, struct job *job)
{
    do {
        if (job->root != NULL) {
            if (!append_child_names(r, job)) {
                return false;
            }
            job->root = NULL;
        } else if (job->index < job->request.multi.count) {
            append_multi_read_result(r, job,
                                     &job->request.multi.ops[job->index++]);
        } else {
            return true;
        }
        if (job->bytes.len > r->config.reply_size_max) {
            job->failed = true;
        }
        if (job->failed) {
            return true;
        }
    } while (!budget_exhausted(&r->budget));
    return false;
}
