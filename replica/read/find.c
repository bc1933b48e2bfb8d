/* Implements the find request, which traverses a subtree and returns one page
 * of matching znodes per request. The server keeps the position of each
 * traversal (a walk) between requests, because the tree has no order in which a
 * client could specify a position. */
#include "proto/find.h"

#include "base/mem.h"
#include "replica/replica_internal.h"
#include "znode/cursor.h"

/* The maximum number of concurrent walks across all clients. When all slots are
 * in use, a walk that has been idle for IDLE_MS is evicted. Otherwise, the new
 * client must retry until a slot is free. */
#define WALKS_MAX 32
#define IDLE_MS 2000
#define FOUND_MAX 500
#define REPLY_MAX ((size_t)256 * 1024) /* The size limit of a reply. */
#define FOUND_SIZE 100 /* The encoded size of a result, excluding its path. */
/* The work of a find request is measured in search units. One unit is the cost
 * of visiting a znode, about 60 ns. Each of the following amounts of work also
 * costs about one unit. */
#define SEARCHED_PER_UNIT 256 /* Bytes of data searched for a string. */
#define COMPARED_PER_UNIT 128 /* Characters compared with a pattern. */
#define PARENTS_PER_UNIT 8
/* The cost of encoding and sending one result, in search units. */
#define FOUND_COST 4
/* The number of search units (znode visits) that equal one unit of the step's
 * work budget (see SLICE_UNITS). */
#define NODES_PER_BUDGET 4

struct find_walk {
    uint64_t conn_id; /* 0 if the slot is free. */
    int64_t id;
    int64_t used_ms; /* The time of the walk's last request. */
    struct tree_cursor cursor;
    /* The state of a partial search through one znode's data. The first
     * `searched` bytes of the version at mzxid do not contain the text, and the
     * next request searches the rest. */
    const struct znode *searching;
    zxid_t mzxid;
    size_t searched;
};

struct finds {
    struct find_walk walks[WALKS_MAX];
    int64_t requests;
};

/* The state of one find request. */
struct find_context {
    struct replica *r;
    const struct conn *conn;
    const struct zk_find_request *request;
    struct find_walk *walk;
    size_t units; /* The remaining units of search work. */
    struct zk_found *found;
    size_t count, bytes;
    int64_t visited, unreadable;
    /* Used when the request asks for totals instead of individual znodes.
     * `group` is the znode whose total the current matches are added to, and
     * `sum` is that total's entry in the reply, or NULL before the first
     * match. */
    const struct znode *group;
    struct zk_found *sum;
    /* The cached result of the last ACL check, because neighboring znodes often
     * share an ACL. */
    bool acl_known, acl_allows;
    uint32_t acl_id;
};

void find_init(struct replica *r)
{
    r->finds = MEM_NEW(struct finds);
}

static void walk_end(struct find_walk *walk)
{
    tree_cursor_close(&walk->cursor);
    walk->conn_id = 0;
}

void find_deinit(struct replica *r)
{
    for (size_t i = 0; i < WALKS_MAX; i++) {
        if (r->finds->walks[i].conn_id != 0) {
            walk_end(&r->finds->walks[i]);
        }
    }
    mem_free(r->finds);
}

void find_tick(struct replica *r)
{
    for (size_t i = 0; i < WALKS_MAX; i++) {
        struct find_walk *walk = &r->finds->walks[i];

        if (walk->conn_id != 0 && conn_find(r, walk->conn_id) == NULL) {
            walk_end(walk);
        }
    }
}

/* Returns the connection's walk with this ID, or NULL if the walk has ended or
 * belongs to another connection. */
static struct find_walk *resume_walk(struct replica *r, const struct conn *conn,
                                     int64_t id)
{
    for (size_t i = 0; i < WALKS_MAX; i++) {
        struct find_walk *walk = &r->finds->walks[i];

        if (walk->conn_id == conn_id(conn) && walk->id == id) {
            /* Check the root again, because a subtree ACL may have been added
             * above it since the last request. */
            if (!walk->cursor.lost &&
                (walk->cursor.next == NULL || !fences_exist(r->fences.table) ||
                 fence_permits(r, conn, znode_path(walk->cursor.root, r->arena),
                               ZK_PERM_READ))) {
                return walk;
            }
            walk_end(walk);
        }
    }
    return NULL;
}

/* Starts a walk at root. Returns NULL if all slots are in use and none is idle
 * enough to evict. */
static struct find_walk *begin_walk(struct replica *r, const struct conn *conn,
                                    const struct znode *root)
{
    struct find_walk *walk = &r->finds->walks[0];

    for (size_t i = 0; i < WALKS_MAX && walk->conn_id != 0; i++) {
        struct find_walk *other = &r->finds->walks[i];

        if (other->conn_id == 0 || other->used_ms < walk->used_ms) {
            walk = other;
        }
    }
    if (walk->conn_id != 0) {
        if (r->now_ms - walk->used_ms < IDLE_MS) {
            return NULL;
        }
        walk_end(walk);
    }
    *walk =
        (struct find_walk){.conn_id = conn_id(conn), .id = r->finds->requests};
    tree_cursor_open(r->tree, &walk->cursor, root);
    return walk;
}

static bool may_read(struct find_context *finding, const struct znode *node)
{
    uint32_t acl_id = znode_acl_id(node);

    if (!finding->acl_known || finding->acl_id != acl_id) {
        finding->acl_known = true;
        finding->acl_id = acl_id;
        finding->acl_allows =
            read_allowed(finding->r, finding->conn, acl_id, ZK_PERM_READ);
    }
    return finding->acl_allows &&
           fence_permits_child_read(finding->r, finding->conn, node);
}

static void charge_search_work(struct find_context *finding, size_t units)
{
    finding->units -= min_size(units, finding->units);
}

/* Rechecks the ancestors of the current znode, because ACLs may have changed
 * since the last request. Skips any subtree that the client may no longer
 * list. */
static void recheck_ancestor_acls(struct find_context *finding)
{
    struct tree_cursor *cursor = &finding->walk->cursor;
    const struct znode *closed = NULL;

    if (cursor->next == NULL) {
        return;
    }
    for (const struct znode *node = cursor->next; node != cursor->root;) {
        node = znode_parent(node);
        if (!may_read(finding, node)) {
            closed = node;
        }
    }
    charge_search_work(finding, cursor->depth / PARENTS_PER_UNIT);
    if (closed != NULL) {
        finding->unreadable++;
        tree_cursor_skip_subtree(cursor, closed);
    }
}

static enum zk_find_kind classify_znode(const struct znode *node)
{
    switch (zk_owner_kind(znode_owner(node))) {
        case ZK_NODE_EPHEMERAL:
            return ZK_FIND_EPHEMERAL;
        case ZK_NODE_CONTAINER:
            return ZK_FIND_CONTAINER;
        case ZK_NODE_TTL:
            return ZK_FIND_TTL;
        case ZK_NODE_PERSISTENT:
            break;
    }
    return ZK_FIND_PERSISTENT;
}

enum search { SEARCH_FOUND, SEARCH_NOT_FOUND, SEARCH_INCOMPLETE };

/* Searches a znode's data for the requested text, as far as the request's
 * remaining work allows. */
static enum search search_data(struct find_context *finding,
                               const struct znode *node)
{
    struct find_walk *walk = finding->walk;
    struct slice data = znode_data(node), part;
    size_t from = 0;

    if (finding->request->text.len == 0) {
        return SEARCH_FOUND;
    }
    if (walk->searching == node && walk->mzxid == znode_mzxid(node)) {
        from = walk->searched;
    }
    walk->searching = NULL;
    part = slice_after(data, min_size(from, data.len));
    part.len =
        min_size(part.len, max_size(finding->units, 1) * SEARCHED_PER_UNIT +
                               finding->request->text.len);
    charge_search_work(finding, part.len / SEARCHED_PER_UNIT);
    if (find_has_text(finding->request, part)) {
        return SEARCH_FOUND;
    }
    if (from + part.len == data.len) {
        return SEARCH_NOT_FOUND;
    }
    walk->searching = node;
    walk->mzxid = znode_mzxid(node);
    walk->searched = from + part.len - finding->request->text.len + 1;
    return SEARCH_INCOMPLETE;
}

/* Returns true if the request also asks for the total length of the names. Each
 * sum in the reply is then followed by an entry with that length. */
static bool wants_name_lengths(const struct zk_find_request *request)
{
    return (request->kinds & ZK_FIND_NAME_BYTES) != 0;
}

/* Adds an entry for the znode to the reply and returns it, or returns NULL if
 * the reply is full. */
static struct zk_found *add_result_entry(struct find_context *finding,
                                         const struct znode *node)
{
    size_t max = min_size(REPLY_MAX, finding->r->config.reply_size_max / 2);
    struct slice path =
        tree_build_znode_path(finding->r->tree, node, finding->r->arena);
    struct zk_found *found = &finding->found[finding->count];
    size_t entries = wants_name_lengths(finding->request) ? 2 : 1;

    if (finding->count + entries > FOUND_MAX ||
        (finding->count > 0 && finding->bytes + entries * path.len > max)) {
        return NULL;
    }
    finding->count += entries;
    finding->bytes += entries * (path.len + FOUND_SIZE);
    if (entries == 2) {
        found[1] = (struct zk_found){.path = path, .kind = ZK_FIND_NAME_BYTES};
    }
    charge_search_work(finding, finding->walk->cursor.depth / PARENTS_PER_UNIT);
    *found = (struct zk_found){.path = path};
    if (may_read(finding, node)) {
        found->kind = (int32_t)classify_znode(node);
        znode_stat(node, &found->stat);
    }
    return found;
}

/* Records a matching znode, either as its own entry or in its group's total.
 * Returns false if the reply is full. */
static bool record_match(struct find_context *finding, const struct znode *node)
{
    bool sums = finding->request->depth >= 0;
    struct zk_found *found = finding->sum;

    if (found == NULL) {
        found = add_result_entry(finding, sums ? finding->group : node);
        if (found == NULL) {
            return false;
        }
        finding->sum = sums ? found : NULL;
    }
    if (wants_name_lengths(finding->request)) {
        found[1].bytes += (int64_t)znode_name(node).len;
    }
    found->nodes++;
    found->bytes += may_read(finding, node) ? (int64_t)znode_data(node).len : 0;
    return true;
}

/* Examines the next znode and advances the cursor. Returns false if the next
 * request must continue with the same znode. */
static bool visit_next_znode(struct find_context *finding)
{
    const struct zk_find_request *request = finding->request;
    struct tree_cursor *cursor = &finding->walk->cursor;
    const struct znode *node = cursor->next;
    struct slice name = znode_name(node);
    bool readable = may_read(finding, node);
    enum search search;
    struct zk_stat stat;

    if ((int64_t)cursor->depth <= request->depth) {
        finding->group = node;
        finding->sum = NULL;
    }
    znode_stat(node, &stat);
    charge_search_work(finding, 1 + request->name.len *
                                        min_size(name.len, FIND_NAME_MAX) /
                                        COMPARED_PER_UNIT);
    if (find_matches(request, name, classify_znode(node),
                     readable ? &stat : NULL)) {
        search = search_data(finding, node);
        if (search == SEARCH_INCOMPLETE ||
            (search == SEARCH_FOUND && !record_match(finding, node))) {
            return false;
        }
    }
    finding->visited++;
    finding->unreadable += !readable;
    tree_cursor_advance(cursor, readable);
    return true;
}

static void continue_walk(struct find_context *finding)
{
    struct tree_cursor *cursor = &finding->walk->cursor;
    const struct budget *budget = &finding->r->budget;
    uint64_t walk_end;

    recheck_ancestor_acls(finding);
    if (cursor->next != NULL && finding->request->depth >= 0) {
        finding->group = cursor->next;
        for (size_t i = cursor->depth; i > (size_t)finding->request->depth;
             i--) {
            finding->group = znode_parent(finding->group);
        }
    }
    walk_end = budget_spent(budget) + finding->r->config.slice_units;
    while (cursor->next != NULL && finding->units > 0 &&
           budget_spent(budget) < walk_end && visit_next_znode(finding)) {
    }
}

enum zk_code find_handle_request(struct replica *r, struct conn *conn,
                                 const struct client_request *request,
                                 struct client_reply *reply)
{
    const struct zk_find_request *query = &request->find;
    struct find_context finding = {.r = r,
                                   .conn = conn,
                                   .request = query,
                                   .units =
                                       max_size(max_znodes_per_step(r), 1)};
    const struct znode *root;
    enum zk_code code;

    if (!find_request_valid(query)) {
        return ZK_BAD_ARGUMENTS;
    }
    code = read_lookup_with_acl_check(r, conn, query->path, &root);
    r->finds->requests++;
    if (query->walk != 0 && query->walk != FIND_WALK_WAITS) {
        finding.walk = resume_walk(r, conn, query->walk);
        code = finding.walk == NULL ? ZK_OPERATION_TIMEOUT : ZK_OK;
    } else if (code == ZK_OK) {
        finding.walk = begin_walk(r, conn, root);
    }
    if (code != ZK_OK) {
        return code;
    }
    if (finding.walk == NULL) {
        reply->find = (struct zk_find_response){.walk = FIND_WALK_WAITS};
        return ZK_OK;
    }
    finding.walk->used_ms = r->now_ms;
    finding.found = ARENA_NEW(r->arena, struct zk_found, FOUND_MAX);
    continue_walk(&finding);
    budget_charge(&r->budget, (max_znodes_per_step(r) - finding.units +
                               finding.count * FOUND_COST) /
                                  NODES_PER_BUDGET);
    reply->find = (struct zk_find_response){.walk = finding.walk->id,
                                            .visited = finding.visited,
                                            .unreadable = finding.unreadable,
                                            .nodes = finding.found,
                                            .nodes_count = finding.count};
    if (finding.walk->cursor.next == NULL) {
        reply->find.walk = 0;
        walk_end(finding.walk);
    }
    return ZK_OK;
}
