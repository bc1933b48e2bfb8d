/* Implements the part of the index that is keyed by path: the states of each
 * znode, its children and its ACLs. */
#include "base/err.h"
#include "proto/client_records.h"
#include "proto/path.h"
#include "proto/pb.h"
#include "server/history/index_internal.h"

/* The maximum number of names of absent children that one index_next_child()
 * call skips. Skipping that many takes a few tens of milliseconds. */
#define NAMES_MAX 5000
/* The number of the open ACL (world:anyone), which is not stored. */
#define ACL_OPEN 0

struct cached_acl {
    struct map_link by_number, by_bytes;
    const struct zk_acl *acl;
    size_t count;
};

/* Parses an encoded ACL. The result points into `bytes`. Returns NULL if the
 * encoding is invalid. */
static struct cached_acl *parse_acl(struct index *index, struct slice bytes,
                                    struct arena *arena)
{
    struct cached_acl *parsed = ARENA_NEW(arena, struct cached_acl, 1);
    struct jute_reader reader;

    jute_reader_init(&reader, bytes);
    parsed->count = read_vector_acl(&reader, arena, &parsed->acl);
    if (reader.err != 0) {
        index_invalidate(index, "malformed ACL record");
        return NULL;
    }
    return parsed;
}

/* Parses an encoded ACL and adds it to the cache under `number`. Returns NULL
 * if the encoding is invalid. */
static struct cached_acl *cache_acl(struct index *index, uint64_t number,
                                    struct slice bytes)
{
    struct slice copy = arena_copy(index->arena, bytes);
    struct cached_acl *cached = parse_acl(index, copy, index->arena);

    if (cached == NULL) {
        return NULL;
    }
    map_add_number(&index->acls_by_number, &cached->by_number, number);
    if (map_find_bytes(&index->acls_by_bytes, copy) == NULL) {
        map_add_bytes(&index->acls_by_bytes, &cached->by_bytes, copy);
    }
    return cached;
}

/* Stores an ACL and returns its number. Only cached ACLs are deduplicated, so
 * an ACL that has been evicted from the cache gets a new number. */
uint64_t index_add_acl(struct index *index, const struct zk_acl *acl,
                       size_t count)
{
    struct jute_writer writer;
    struct map_link *link;

    if (pb_acl_is_open(acl, count)) {
        return ACL_OPEN;
    }
    buf_clear(&index->value);
    writer.at = buf_extend(&index->value, size_vector_acl(acl, count));
    write_vector_acl(&writer, acl, count);
    link = map_find_bytes(&index->acls_by_bytes, buf_bytes(&index->value));
    if (link != NULL) {
        return MAP_ENTRY(link, struct cached_acl, by_bytes)
            ->by_number.key.number;
    }
    key_begin(index, KEY_ACL);
    key_add_number(index, ++index->progress.acls);
    index_put(index, buf_bytes(&index->value));
    (void)cache_acl(index, index->progress.acls, buf_bytes(&index->value));
    return index->progress.acls;
}

static const struct zk_acl *find_acl(struct index *index, uint64_t acl,
                                     bool keep, size_t *count)
{
    static const struct zk_acl nobody = {
        .id = {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}};
    const struct cached_acl *cached = NULL;
    const struct zk_acl *open;
    struct map_link *link;

    if (acl == ACL_OPEN) {
        pb_acl_from_protobuf(NULL, 0, false, NULL, &open, count);
        return open;
    }
    link = map_find_number(&index->acls_by_number, acl);
    key_begin(index, KEY_ACL);
    key_add_number(index, acl);
    if (link != NULL) {
        cached = MAP_ENTRY(link, struct cached_acl, by_number);
    } else if (index_get_required(index)) {
        struct slice bytes = buf_bytes(&index->value);

        arena_reset(index->peeked_acl);
        cached = keep ? cache_acl(index, acl, bytes)
                      : parse_acl(index, bytes, index->peeked_acl);
    }
    *count = cached == NULL ? 1 : cached->count;
    /* Count the work of the caller, which checks every ACL entry. */
    index->work += WORK_CACHED * *count;
    return cached == NULL ? &nobody : cached->acl;
}

const struct zk_acl *index_acl(struct index *index, uint64_t acl, size_t *count)
{
    return find_acl(index, acl, true, count);
}

const struct zk_acl *index_peek_acl(struct index *index, uint64_t acl,
                                    size_t *count)
{
    return find_acl(index, acl, arena_used(index->arena) <= index->cache_max,
                    count);
}

/* Inverts all bits of a position. Keys contain inverted positions, so that a
 * seek finds the newest change first. */
static struct change_position invert_position(struct change_position position)
{
    return (struct change_position){~position.zxid, ~position.part};
}

static void key_add_name(struct index *index, struct slice name)
{
    buf_append(&index->key, name);
    *buf_extend(&index->key, 1) = '\0';
}

/* Builds the key for a change to a znode. The key starts with the parent's
 * path, so that siblings are adjacent. Returns the length of the prefix before
 * the position. */
static size_t build_node_key(struct index *index, struct slice path,
                             struct change_position position)
{
    key_begin(index, KEY_NODE);
    key_add_name(index, path.len == 1 ? SLICE_LITERAL("") : path_parent(path));
    key_add_name(index, path_name(path));
    key_add_position(index, invert_position(position));
    return index->key.len - POSITION_SIZE;
}

static size_t build_children_key(struct index *index, struct slice path,
                                 struct change_position position)
{
    key_begin(index, KEY_CHILDREN);
    key_add_name(index, path);
    key_add_position(index, invert_position(position));
    return index->key.len - POSITION_SIZE;
}

static void build_deleted_key(struct index *index, struct slice path,
                              zxid_t czxid)
{
    key_begin(index, KEY_DELETED);
    key_add_number(index, czxid);
    buf_append(&index->key, path);
}

static enum node_state node_state_after_change(uint32_t kind)
{
    return kind == ZK_HISTORY_DELETED || kind == ZK_HISTORY_EXPIRED
               ? NODE_DELETED
               : NODE_EXISTS;
}

static struct cached_node *find_cached_node(struct index *index,
                                            struct slice path)
{
    struct map_link *link = map_find_bytes(&index->nodes, path);

    index->work += WORK_CACHED + path.len;
    return link == NULL ? NULL : MAP_ENTRY(link, struct cached_node, link);
}

static struct cached_node *add_cached_node(struct index *index,
                                           struct slice path)
{
    struct cached_node *cached = ARENA_NEW(index->arena, struct cached_node, 1);

    cached->changed = false;
    map_add_bytes(&index->nodes, &cached->link, arena_copy(index->arena, path));
    return cached;
}

/* Reads the latest state of a znode from LevelDB. Uses a point lookup, which
 * reads one block thanks to the Bloom filters, whereas a seek would read one
 * block per level. */
static struct latest_node read_latest_node(struct index *index,
                                           struct slice path)
{
    struct latest_node latest = {.state = NODE_UNKNOWN};

    if (!scope_has_path(index->scope, path)) {
        index_invalidate(index, "a znode is outside the scope of the index");
    }
    key_begin(index, KEY_LATEST);
    buf_append(&index->key, path);
    if (index_find(index) && index->value.len == sizeof(latest)) {
        memcpy(&latest, index->value.data, sizeof(latest));
    }
    return latest;
}

static struct cached_node *get_or_load_cached_node(struct index *index,
                                                   struct slice path)
{
    struct cached_node *cached = find_cached_node(index, path);

    if (cached == NULL) {
        cached = add_cached_node(index, path);
        cached->latest = read_latest_node(index, path);
    }
    return cached;
}

static void mark_changed(struct index *index, struct cached_node *cached,
                         zxid_t zxid)
{
    cached->latest.zxid = zxid;
    if (!cached->changed) {
        cached->changed = true;
        cached->next_changed = index->changed;
        index->changed = cached;
    }
}

void index_add_change(struct index *index, struct slice path,
                      struct change_position position,
                      const struct historical_change *change)
{
    struct cached_node *cached = find_cached_node(index, path);
    uint8_t kind = (uint8_t)change->kind;

    cached = cached != NULL ? cached : add_cached_node(index, path);
    cached->latest.state = node_state_after_change(kind);
    cached->latest.node = change->node;
    mark_changed(index, cached, position.zxid);
    /* Record the last ACL of a deleted znode, unless the same multi created it.
     * A later operation of that multi could create another znode with the same
     * path and czxid. */
    if (cached->latest.state == NODE_DELETED &&
        change->node.czxid != position.zxid) {
        build_deleted_key(index, path, change->node.czxid);
        index_put(index, slice_make(&change->node.acl, sizeof(uint64_t)));
    }
    (void)build_node_key(index, path, position);
    index_put(index, slice_make(&kind, 1));
    key_begin(index, KEY_CHANGE);
    key_add_position(index, position);
    buf_clear(&index->value);
    buf_append(&index->value, slice_make(change, sizeof(*change)));
    buf_append(&index->value, path);
    index_put(index, buf_bytes(&index->value));
    tail_add(&index->tail, path, position, change);
}

/* Finds the last change to the znode at or before `position`. */
static bool find_change(struct index *index, struct slice path,
                        struct change_position position,
                        struct found_change *found)
{
    struct key_value pair;

    if (!index_seek(index, build_node_key(index, path, position), &pair)) {
        return false;
    }
    found->position = invert_position(key_position(pair.key));
    found->path = path;
    key_begin(index, KEY_CHANGE);
    key_add_position(index, found->position);
    if (!index_get_required(index) ||
        index->value.len != sizeof(found->change) + path.len) {
        index_invalidate(index, "malformed change record");
        return false;
    }
    memcpy(&found->change, index->value.data, sizeof(found->change));
    return true;
}

enum node_state index_node_at(struct index *index, struct slice path,
                              struct change_position position,
                              struct historical_node *node)
{
    const struct cached_node *cached = find_cached_node(index, path);
    struct latest_node latest =
        cached != NULL ? cached->latest : read_latest_node(index, path);
    struct found_change found;
    struct key_value pair;

    *node = latest.node;
    if (!position_is_before(position, position_after(latest.zxid))) {
        return (enum node_state)latest.state;
    }
    if (!find_change(index, path, position, &found)) {
        return NODE_UNKNOWN;
    }
    *node = found.change.node;
    if (index_seek(index, build_children_key(index, path, position), &pair) &&
        position_is_before(found.position,
                           invert_position(key_position(pair.key))) &&
        pair.value.len == sizeof(node->children)) {
        memcpy(&node->children, pair.value.ptr, sizeof(node->children));
    }
    return node_state_after_change(found.change.kind);
}

enum node_state index_latest_node(struct index *index, struct slice path,
                                  struct historical_node *node)
{
    struct latest_node latest;

    /* Stop adding to a full cache, because the ancestors of one deep path can
     * require many times the size of the cache. */
    if (arena_used(index->arena) > index->cache_max &&
        find_cached_node(index, path) == NULL) {
        latest = read_latest_node(index, path);
    } else {
        latest = get_or_load_cached_node(index, path)->latest;
    }
    *node = latest.node;
    return (enum node_state)latest.state;
}

void index_set_children(struct index *index, struct slice path,
                        struct change_position position,
                        struct historical_children children)
{
    struct cached_node *cached = get_or_load_cached_node(index, path);

    cached->latest.node.children = children;
    mark_changed(index, cached, position.zxid);
    (void)build_children_key(index, path, position);
    index_put(index, slice_make(&children, sizeof(children)));
}

bool index_last_acl(struct index *index, struct slice path, zxid_t czxid,
                    uint64_t *acl)
{
    build_deleted_key(index, path, czxid);
    if (!index_find(index) || index->value.len != sizeof(*acl)) {
        return false;
    }
    memcpy(acl, index->value.data, sizeof(*acl));
    return true;
}

bool index_change_before(struct index *index, struct slice path,
                         struct change_position position,
                         struct found_change *found)
{
    if (position.part == 0 && position.zxid == 0) {
        return false;
    }
    position.zxid -= position.part == 0;
    position.part--;
    return find_change(index, path, position, found) &&
           found->change.kind != ZK_HISTORY_NODE;
}

/* Advances `name` to the next name that any child of the znode has ever had,
 * and sets *existed to true if that child existed at zxid. Returns false at the
 * end. */
static bool next_child_name(struct index *index, struct slice path, zxid_t zxid,
                            struct buf *name, bool *existed)
{
    size_t name_at = 1 + path.len + 1;
    struct key_value pair;

    key_begin(index, KEY_NODE);
    key_add_name(index, path);
    buf_append(&index->key, buf_bytes(name));
    /* Append the byte 1, so that the seek skips all keys of this name, in which
     * a NUL byte follows the name. */
    *buf_extend(&index->key, 1) = 1;
    if (!index_seek(index, name_at, &pair)) {
        return false;
    }
    buf_clear(name);
    buf_append(name, slice_make(pair.key.ptr + name_at,
                                pair.key.len - name_at - 1 - POSITION_SIZE));
    index->key.len = name_at;
    key_add_name(index, buf_bytes(name));
    key_add_position(index, invert_position(position_after(zxid)));
    *existed = (invert_position(key_position(pair.key)).zxid <= zxid ||
                index_seek(index, index->key.len - POSITION_SIZE, &pair)) &&
               pair.value.len == 1 &&
               node_state_after_change(pair.value.ptr[0]) == NODE_EXISTS;
    return true;
}

/* Returns the slot of the interrupted search whose key is in index->value, or
 * SEARCHES if there is none. */
static size_t find_saved_search(const struct index *index)
{
    size_t at = 0;

    while (at < SEARCHES && !slice_equal(buf_bytes(&index->searches[at].key),
                                         buf_bytes(&index->value))) {
        at++;
    }
    return at;
}

static void copy_buf(struct buf *to, const struct buf *from)
{
    buf_clear(to);
    buf_append(to, buf_bytes(from));
}

/* Limits the work per call, because the znode of a queue or a lock may have had
 * millions of children. The position of an interrupted search is saved in the
 * index instead of being returned, because the client must not receive the name
 * of a child that did not exist at zxid as its page cursor. */
int index_next_child(struct index *index, struct slice path, zxid_t zxid,
                     struct buf *name, size_t *steps)
{
    size_t at;
    bool existed;

    buf_clear(&index->value);
    bytes_store64(buf_extend(&index->value, 8), zxid);
    buf_append(&index->value, path);
    *buf_extend(&index->value, 1) = '\0';
    buf_append(&index->value, buf_bytes(name));
    at = find_saved_search(index);
    if (at < SEARCHES) {
        copy_buf(name, &index->searches[at].name);
    }
    for (size_t passed = 0; passed < NAMES_MAX;) {
        size_t cost = 1 + (path.len + name->len) / WORK_LOOKUP;

        if (!next_child_name(index, path, zxid, name, &existed)) {
            return ERR_NOT_FOUND;
        }
        if (existed) {
            return 0;
        }
        passed += cost;
        *steps += cost;
    }
    if (at == SEARCHES) {
        at = index->searches_begun++ % SEARCHES;
        copy_buf(&index->searches[at].key, &index->value);
    }
    copy_buf(&index->searches[at].name, name);
    return ERR_BUSY;
}
