/* Implements the reads that touch many znodes: lists of children, getEphemerals
 * and getAllChildrenNumber. Small reads are answered immediately. Large ones
 * run as a job over several steps, and see a consistent state (job.c). */
#include "base/check.h"
#include "replica/replica_internal.h"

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
    if (znode_children_count(node) >= TREE_MANY_CHILDREN) {
        /* Use child_list.c, which caches the names. */
        return child_list_is_too_long_for_step(r, node) ? READ_LONG
                                                        : READ_INCREMENTAL;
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

/* Returns the named child of the znode at path, or NULL. */
static const struct znode *find_child(struct replica *r, struct slice path,
                                      const struct znode *parent,
                                      struct slice name)
{
    struct buf whole = {0};
    const struct znode *child;

    buf_append(&whole, path);
    buf_append_text(&whole, path.len > 1 ? "/" : "");
    buf_append(&whole, name);
    budget_charge(&r->budget, whole.len / BUDGET_PATH_BYTES_PER_UNIT);
    child = tree_find(r->tree, buf_bytes(&whole));
    buf_deinit(&whole);
    return child != NULL && znode_parent(child) == parent ? child : NULL;
}

/* Appends a child unless it is NULL or is already in the sample. */
static void add_to_sample(const struct znode **sample, size_t *count,
                          const struct znode *child)
{
    for (size_t i = 0; i < *count; i++) {
        if (sample[i] == child) {
            return;
        }
    }
    if (child != NULL) {
        sample[(*count)++] = child;
    }
}

enum zk_code handle_children_sample(struct replica *r, struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply)
{
    const struct zk_sample_request *asked = &request->sample;
    const struct znode *sample[2 * ZK_SAMPLE_COUNT_MAX + 2];
    const struct znode *node, *child = NULL;
    enum zk_code code = read_lookup_with_acl_check(r, conn, asked->path, &node);
    size_t count = 0, bytes = 0, children;
    struct slice *names;

    if (code != ZK_OK) {
        return code;
    }
    if (asked->count < 0 || asked->count > ZK_SAMPLE_COUNT_MAX) {
        return ZK_BAD_ARGUMENTS;
    }
    children = znode_children_count(node);
    while (count < min_size(children, (size_t)asked->count)) {
        sample[count++] = child = znode_child_next(node, child);
    }
    for (child = znode_child_last(node);
         count < min_size(children, 2 * (size_t)asked->count);
         child = znode_child_previous(child)) {
        sample[count++] = child;
    }
    if (count < children && asked->name.len > 0 &&
        (child = find_child(r, asked->path, node, asked->name)) != NULL) {
        add_to_sample(sample, &count, child);
        add_to_sample(sample, &count, znode_child_previous(child));
    }
    budget_charge(&r->budget, count / NAMES_PER_UNIT);
    names = ARENA_NEW(r->arena, struct slice, count + 1);
    for (size_t i = 0; i < count; i++) {
        names[i] = znode_name(sample[i]);
        bytes += names[i].len;
    }
    if (bytes > ZK_SAMPLE_BYTES_MAX) {
        return read_limit_error(conn);
    }
    if (asked->watch) {
        watch_add(r->watches, WATCH_CHILD, asked->path, conn_id(conn));
    }
    reply->page.names = names;
    reply->page.names_count = count;
    reply->page.left = (int32_t)(children - count);
    znode_stat(node, &reply->page.stat);
    return ZK_OK;
}

enum read_status read_filtered_list(struct replica *r, struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply)
{
    const struct znode *parent;

    reply->code = child_list_find_parent(r, conn, request, &parent);
    if (reply->code != ZK_OK) {
        return READ_ANSWER;
    }
    return child_list_is_too_long_for_step(r, parent) ? READ_LONG
                                                      : READ_INCREMENTAL;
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

bool continue_ephemerals(struct replica *r, struct job *job)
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
            job_append_bytes(r, job, path);
            budget_charge(&r->budget, ++job->count % NAMES_PER_UNIT == 0);
        }
    } while (!job->failed && !budget_exhausted(&r->budget));
    return job->failed;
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
