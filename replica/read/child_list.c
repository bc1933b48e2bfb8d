/* Encodes a list of children incrementally, for getChildren, getChildren2,
 * filteredList and listWithData. The reply has separate arrays for names, stats
 * and data, so each array requires a separate pass over the children. */
#include "base/bytes.h"
#include "base/check.h"
#include "proto/jute.h"
#include "replica/replica_internal.h"

#define COUNT_SIZE ((size_t)4)
/* The work that one request may spend on reading children, about 2 s. No writes
 * are applied meanwhile. The size limit of the reply does not bound this work,
 * because filters and permission checks produce no output, and the reply to a
 * multiRead can hold hundreds of millions of names. */
#define LIST_UNITS_MAX ((uint64_t)2000 * SLICE_UNITS)

static bool has_filter_field(enum zk_op op)
{
    return op == ZK_OP_FILTERED_LIST || op == ZK_OP_LIST_WITH_DATA;
}

enum zk_code child_list_find_parent(const struct replica *r,
                                    const struct conn *conn,
                                    const struct client_request *request,
                                    const struct znode **parent)
{
    if (has_filter_field(request->op) &&
        request->list.filter > ZK_LIST_EPHEMERAL) {
        return ZK_BAD_ARGUMENTS;
    }
    return read_lookup_with_acl_check(r, conn, client_request_path(request),
                                      parent);
}

bool child_list_reads_children(const struct job_list *list)
{
    return list->request.filter != ZK_LIST_ALL || list->request.with_stat ||
           list->request.with_data;
}

/* Starts an array of the reply. end_pass() fills in the number of elements. */
static void begin_array(struct job *job, enum list_pass pass)
{
    job->list.pass = pass;
    job->list.count_at = job->bytes.len;
    job->count = 0;
    (void)job_extend_reply(job, COUNT_SIZE);
}

void child_list_begin(struct job *job, const struct client_request *request,
                      const struct znode *parent)
{
    job->root = parent;
    job->at = NULL;
    job->list = (struct job_list){.op = request->op,
                                  .pass = PASS_PERMISSIONS,
                                  .readable_acl_id = znode_acl_id(parent)};
    if (has_filter_field(request->op)) {
        job->list.request = request->list;
    } else {
        job->list.request.path = request->path_watch.path;
        job->list.request.watch = request->path_watch.watch;
    }
}

void job_append_bytes(struct replica *r, struct job *job, struct slice bytes)
{
    struct jute_writer writer = {job_extend_reply(job, jute_size_bytes(bytes))};

    if (writer.at != NULL) {
        jute_write_bytes(&writer, bytes);
        budget_charge_bytes(&r->budget, bytes.len);
    }
}

void job_append_stat(struct job *job, const struct znode *node)
{
    struct jute_writer writer = {job_extend_reply(job, ZK_STAT_SIZE)};
    struct zk_stat stat;

    if (writer.at != NULL) {
        znode_stat(node, &stat);
        client_write_stat(&writer, &stat);
    }
}

/* Returns true if the client may read a child of a znode that it may read. A
 * denial by a subtree ACL is recorded, because it fails the request. */
static bool may_read_child(struct replica *r, struct job *job,
                           const struct znode *child)
{
    uint32_t acl_id = znode_acl_id(child);

    if (fences_exist(r->fences.table) && znode_may_be_fenced(child) &&
        !fence_authorize_read(
            r, job->conn, tree_build_znode_path(r->tree, child, r->arena))) {
        return false;
    }
    if (acl_id != job->list.readable_acl_id &&
        !read_allowed(r, job->conn, acl_id, ZK_PERM_READ)) {
        return false;
    }
    job->list.readable_acl_id = acl_id;
    return true;
}

static bool matches_filter(const struct znode *child, uint8_t filter)
{
    struct zk_stat stat;

    if (filter == ZK_LIST_ALL) {
        return true;
    }
    znode_stat(child, &stat);
    return (stat.ephemeral_owner != 0) == (filter == ZK_LIST_EPHEMERAL);
}

static void visit_child(struct replica *r, struct job *job,
                        const struct znode *child)
{
    struct job_list *list = &job->list;

    budget_charge(&r->budget, child_list_reads_children(list) ||
                                  (job->count + 1) % NAMES_PER_UNIT == 0);
    if (list->pass == PASS_PERMISSIONS) {
        if (!may_read_child(r, job, child)) {
            list->pass = PASS_DENIED;
        }
    } else if (matches_filter(child, list->request.filter)) {
        job->count++;
        if (list->pass == PASS_STATS) {
            job_append_stat(job, child);
        } else {
            job_append_bytes(r, job,
                             list->pass == PASS_NAMES ? znode_name(child)
                                                      : znode_data(child));
        }
    }
}

/* Returns true if the request needs the current pass to visit the children. */
static bool pass_is_requested(const struct job_list *list)
{
    switch (list->pass) {
        case PASS_PERMISSIONS:
            return child_list_reads_children(list);
        case PASS_NAMES:
            return true;
        case PASS_STATS:
            return list->request.with_stat;
        case PASS_DATA:
            return list->request.with_data;
        case PASS_DONE:
        case PASS_DENIED:
            break;
    }
    UNREACHABLE();
}

static bool is_pass_of_all_names(const struct job_list *list)
{
    return list->pass == PASS_NAMES && list->request.filter == ZK_LIST_ALL;
}

/* Replaces a whole pass over the names with a copy from the tree's cache.
 * Returns false if the names are not cached. */
static bool append_cached_names(struct replica *r, struct job *job)
{
    struct slice names = tree_cached_names(r->tree, job->root);
    uint8_t *to;

    if (slice_is_absent(names)) {
        return false;
    }
    to = job_extend_reply(job, names.len);
    if (to != NULL) {
        memcpy(to, names.ptr, names.len);
    }
    job->count = znode_children_count(job->root);
    budget_charge_bytes(&r->budget, names.len);
    return true;
}

/* Caches the result of a complete pass over the names, provided that one step
 * can copy it. */
static void cache_names(struct replica *r, const struct job *job)
{
    struct slice names;

    if (job->size_omitted > 0) {
        return;
    }
    names =
        slice_after(buf_bytes(&job->bytes), job->list.count_at + COUNT_SIZE);
    if (names.len <= max_bytes_per_step(r)) {
        tree_cache_names(r->tree, job->root, names,
                         r->config.child_names_memory_max);
        budget_charge_bytes(&r->budget, names.len);
    }
}

static void end_pass(struct job *job)
{
    struct job_list *list = &job->list;

    if (list->pass == PASS_PERMISSIONS) {
        begin_array(job, PASS_NAMES);
        return;
    }
    if (job->size_omitted == 0) {
        bytes_store32(job->bytes.data + list->count_at, (uint32_t)job->count);
    }
    if (list->pass == PASS_NAMES && list->op != ZK_OP_GET_CHILDREN) {
        job_append_stat(job, job->root);
    }
    if (list->op != ZK_OP_LIST_WITH_DATA || list->pass == PASS_DATA) {
        list->pass = PASS_DONE;
    } else {
        begin_array(job, list->pass == PASS_NAMES ? PASS_STATS : PASS_DATA);
    }
}

/* Pauses only after visiting a child. A list of names therefore finishes in the
 * step that reads the parent's stat, which matters because transactions may
 * change the parent's data between the steps of such a list. */
static bool run_passes(struct replica *r, struct job *job)
{
    struct job_list *list = &job->list;

    while (!job->failed && list->pass != PASS_DONE &&
           list->pass != PASS_DENIED) {
        if (job->at == NULL && is_pass_of_all_names(list) &&
            append_cached_names(r, job)) {
            end_pass(job);
            continue;
        }
        job->at = pass_is_requested(list) ? znode_child_next(job->root, job->at)
                                          : NULL;
        if (job->at == NULL) {
            if (is_pass_of_all_names(list)) {
                cache_names(r, job);
            }
            end_pass(job);
            continue;
        }
        visit_child(r, job, job->at);
        if (budget_exhausted(&r->budget)) {
            return false;
        }
    }
    return true;
}

bool continue_child_list(struct replica *r, struct job *job)
{
    uint64_t before = budget_spent(&r->budget);
    bool done = run_passes(r, job);

    if (child_list_reads_children(&job->list) || job->type == JOB_MULTI_READ) {
        job->list_units += budget_spent(&r->budget) - before;
    }
    /* Measuring is cheaper than copying. Allow half of the work for measuring,
     * so that the request does not fail after the reply's memory has been
     * prepared. */
    if (job->failed ||
        job->list_units <= LIST_UNITS_MAX / (job->size_omitted > 0 ? 2 : 1)) {
        return done;
    }
    replica_log(r, REPLICA_WARN, "request_too_expensive",
                "session=0x%llx reason=\"reading the children takes too long\" "
                "path=%s",
                (unsigned long long)job->conn->session_id,
                quote_for_log(r, job->list.request.path));
    job->code = job->size_omitted > 0 || job->multi.reserved > 0
                    ? oversized_reply_error(job->conn, job->request.op)
                    : ZK_BAD_ARGUMENTS;
    return true;
}
