/* Implements the part of the index that is keyed by zxid: the ordered list of
 * changes, and the session and timestamp of each transaction. */
#include "server/history/index_internal.h"

/* Flips the sign bit of a timestamp in a key, so that negative times sort
 * first. */
#define TIME_BIAS (UINT64_C(1) << 63)
/* A sentinel that sorts after a session's ephemeral paths. Without it, a seek
 * would have to skip the deleted keys of all later sessions. */
#define END_OF_PATHS SLICE_LITERAL("~")

static bool decode_current_change(struct index *index,
                                  struct found_change *found)
{
    struct key_value pair;

    if (!index_read_iterator(index, index->walker, &pair) ||
        pair.key.ptr[0] != KEY_CHANGE) {
        return false;
    }
    if (pair.key.len != 1 + POSITION_SIZE ||
        pair.value.len <= sizeof(found->change)) {
        index_invalidate(index, "malformed change record");
        return false;
    }
    found->position = key_position(pair.key);
    found->path = slice_after(pair.value, sizeof(found->change));
    memcpy(&found->change, pair.value.ptr, sizeof(found->change));
    return true;
}

/* Positions the walk at the first key at or after `position`. */
static bool walk_seek(struct index *index, struct change_position position)
{
    if (index_iterator(index, &index->walker) == NULL) {
        return false;
    }
    key_begin(index, KEY_CHANGE);
    key_add_position(index, position);
    leveldb_iter_seek(index->walker, (const char *)index->key.data,
                      index->key.len);
    return true;
}

bool index_walk_next(struct index *index, struct found_change *found)
{
    if (index->tail.has_walk) {
        if (index->err != 0 || !tail_next(&index->tail, found)) {
            return false;
        }
        index->work += found->path.len;
        return true;
    }
    leveldb_iter_next(index->walker);
    return decode_current_change(index, found);
}

bool index_walk_from(struct index *index, struct change_position position,
                     struct found_change *found)
{
    tail_seek(&index->tail, position, index->progress.zxid);
    if (index->tail.has_walk) {
        return index_walk_next(index, found);
    }
    if (!walk_seek(index, position) || !decode_current_change(index, found)) {
        return false;
    }
    return position_is_before(position, found->position) ||
           index_walk_next(index, found);
}

bool index_walk_back(struct index *index, struct found_change *found)
{
    leveldb_iter_prev(index->walker);
    return decode_current_change(index, found);
}

bool index_walk_back_from(struct index *index, struct change_position position,
                          struct found_change *found)
{
    struct key_value pair;

    if (!walk_seek(index, position)) {
        return false;
    }
    if (index_read_iterator(index, index->walker, &pair)) {
        return index_walk_back(index, found);
    }
    leveldb_iter_seek_to_last(index->walker);
    return decode_current_change(index, found);
}

/* Builds the key for an ephemeral znode. Returns the length of the key's prefix
 * before the path. */
static size_t build_ephemeral_key(struct index *index, uint64_t session_id,
                                  struct slice path)
{
    key_begin(index, KEY_EPHEMERAL);
    key_add_number(index, session_id);
    buf_append(&index->key, path);
    return index->key.len - path.len;
}

void index_add_ephemeral(struct index *index, uint64_t session_id,
                         struct slice path)
{
    (void)build_ephemeral_key(index, session_id, path);
    index_put(index, (struct slice){0});
    (void)build_ephemeral_key(index, session_id, END_OF_PATHS);
    index_put(index, (struct slice){0});
}

void index_remove_ephemeral(struct index *index, uint64_t session_id,
                            struct slice path)
{
    (void)build_ephemeral_key(index, session_id, path);
    index_delete(index);
}

bool index_next_ephemeral(struct index *index, uint64_t session_id,
                          struct buf *path)
{
    struct key_value pair;
    size_t path_at;

    (void)build_ephemeral_key(index, session_id, END_OF_PATHS);
    if (path->len == 0 && !index_find(index)) {
        return false;
    }
    path_at = build_ephemeral_key(index, session_id, buf_bytes(path));
    *buf_extend(&index->key, 1) = '\0';
    if (!index_seek(index, path_at, &pair)) {
        return false;
    }
    buf_clear(path);
    buf_append(path, slice_after(pair.key, path_at));
    return !slice_equal(buf_bytes(path), END_OF_PATHS);
}

void index_add_author(struct index *index, uint64_t session_id, zxid_t zxid,
                      struct slice author)
{
    key_begin(index, KEY_AUTHOR);
    key_add_number(index, session_id);
    key_add_number(index, ~zxid);
    index_put(index, author);
}

struct slice index_find_author(struct index *index, uint64_t session_id,
                               zxid_t first, zxid_t last)
{
    struct key_value pair;

    key_begin(index, KEY_AUTHOR);
    key_add_number(index, session_id);
    key_add_number(index, ~last);
    if (!index_seek(index, 9, &pair) ||
        ~bytes_load64(pair.key.ptr + 9) < first) {
        return (struct slice){0};
    }
    return pair.value;
}

/* Records the transaction's timestamp. A chapter's first transaction is always
 * recorded as if the clock had been set back, because the preceding timestamp
 * is stored in another chapter and cannot be compared. */
void index_add_time(struct index *index, zxid_t zxid, int64_t time_ms)
{
    struct index_progress *progress = &index->progress;
    bool first = progress->log.segment == 0;

    if (first || time_ms > progress->time_max_ms) {
        if (first || index->scope == NULL ||
            scope_has_time_between(index->scope, progress->time_max_ms,
                                   time_ms)) {
            key_begin(index, KEY_TIME);
            key_add_number(index, (uint64_t)time_ms ^ TIME_BIAS);
            index_put(index, slice_make(&progress->zxid, sizeof(zxid_t)));
        }
        progress->time_max_ms = time_ms;
    }
    if (first || time_ms < progress->time_ms) {
        key_begin(index, KEY_CLOCK_BACK);
        key_add_number(index, zxid);
        index_put(index, slice_make(&time_ms, sizeof(time_ms)));
    }
    if (zxid != progress->zxid + 1) {
        key_begin(index, KEY_JUMP);
        key_add_number(index, zxid);
        index_put(index, slice_make(&progress->zxid, sizeof(zxid_t)));
    }
    progress->time_ms = time_ms;
    /* The updated progress must be flushed even if no key was added. */
    index->dirty = true;
}

bool index_zxid_was_skipped(struct index *index, zxid_t zxid)
{
    struct key_value pair;
    zxid_t before;

    key_begin(index, KEY_JUMP);
    key_add_number(index, zxid + 2);
    if (!index_seek(index, 1, &pair) || pair.value.len != sizeof(before)) {
        return false;
    }
    memcpy(&before, pair.value.ptr, sizeof(before));
    return before < zxid;
}

bool index_zxid_at_time(struct index *index, int64_t time_ms, zxid_t *zxid)
{
    struct key_value pair;

    key_begin(index, KEY_TIME);
    key_add_number(index, (uint64_t)time_ms ^ TIME_BIAS);
    /* Seek to the first key after that time. */
    *buf_extend(&index->key, 1) = '\0';
    if (!index_seek(index, 1, &pair) || pair.value.len != sizeof(*zxid)) {
        return false;
    }
    memcpy(zxid, pair.value.ptr, sizeof(*zxid));
    return true;
}

bool index_clock_went_back(struct index *index, zxid_t zxid, int64_t time_ms)
{
    struct key_value pair;

    key_begin(index, KEY_CLOCK_BACK);
    key_add_number(index, zxid + 1);
    for (bool found = index_seek(index, 1, &pair);
         found && pair.value.len == sizeof(int64_t);
         found = index_seek_next(index, 1, &pair)) {
        int64_t to_ms;

        memcpy(&to_ms, pair.value.ptr, sizeof(to_ms));
        if (to_ms <= time_ms) {
            return true;
        }
    }
    return false;
}
