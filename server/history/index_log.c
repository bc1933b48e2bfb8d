/* Implements the part of the index that is keyed by zxid: the ordered list of
 * changes, and the session and timestamp of each transaction. */
#include "server/history/index_internal.h"

/* Flips the sign bit of a timestamp in a key, so that negative times sort
 * first. */
#define TIME_BIAS (UINT64_C(1) << 63)
/* A sentinel that sorts after a session's ephemeral paths. Without it, a seek
 * would have to skip the deleted keys of all later sessions. */
#define END_OF_PATHS SLICE_LITERAL("~")

/* The value of a KEY_TIME key, which describes the preceding transaction. */
struct previous_txn {
    zxid_t zxid;
    int64_t time_ms;
};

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

/* Builds the key of a timestamp. Timestamps are ordered only from one setback
 * of the clock to the next, so the key starts with the zxid of the setback. */
static void build_time_key(struct index *index, zxid_t setback, int64_t time_ms)
{
    key_begin(index, KEY_TIME);
    key_add_number(index, setback);
    key_add_number(index, (uint64_t)time_ms ^ TIME_BIAS);
}

/* Records the transaction's timestamp. A chapter's first transaction is always
 * recorded as if the clock had been set back, because the preceding timestamp
 * is stored in another chapter and cannot be compared. */
void index_add_time(struct index *index, zxid_t zxid, int64_t time_ms)
{
    struct index_progress *progress = &index->progress;

    if (progress->log.segment == 0 || time_ms < progress->time_ms) {
        progress->setback = zxid;
        key_begin(index, KEY_CLOCK_BACK);
        key_add_number(index, zxid);
        index_put(index, slice_make(&time_ms, sizeof(time_ms)));
    } else if (time_ms > progress->time_ms &&
               (index->scope == NULL ||
                scope_has_time_between(index->scope, progress->time_ms,
                                       time_ms))) {
        struct previous_txn previous = {progress->zxid, progress->time_ms};

        build_time_key(index, progress->setback, time_ms);
        index_put(index, slice_make(&previous, sizeof(previous)));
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

/* Advances *zxid to the next transaction at which the clock was set back, and
 * stores that transaction's time. Returns false if there is none. */
static bool next_setback(struct index *index, zxid_t *zxid, int64_t *time_ms)
{
    struct key_value pair;

    key_begin(index, KEY_CLOCK_BACK);
    key_add_number(index, *zxid + 1);
    if (!index_seek(index, 1, &pair) || pair.key.len != 9 ||
        pair.value.len != sizeof(*time_ms)) {
        return false;
    }
    *zxid = bytes_load64(pair.key.ptr + 1);
    memcpy(time_ms, pair.value.ptr, sizeof(*time_ms));
    return true;
}

/* Searches the transactions between this setback and the next one. */
static void search_after_setback(struct index *index, zxid_t setback,
                                 zxid_t last, struct time_search *search)
{
    struct previous_txn previous = {last, index->progress.time_ms};
    struct key_value pair;

    build_time_key(index, setback, search->time_ms);
    /* Seek to the first key after that time. */
    *buf_extend(&index->key, 1) = '\0';
    if (index_seek(index, 9, &pair) && pair.value.len == sizeof(previous)) {
        memcpy(&previous, pair.value.ptr, sizeof(previous));
    }
    search->found = previous.zxid < last;
    search->zxid = previous.zxid;
    search->before_ms = previous.time_ms;
}

void index_search_time(struct index *index, zxid_t base, zxid_t last,
                       struct time_search *search)
{
    zxid_t setback = base;
    int64_t time_ms;

    while (!search->is_final && next_setback(index, &setback, &time_ms) &&
           setback <= last) {
        if (time_ms > search->time_ms) {
            /* Only the chapter's first transaction can pass the time here. */
            search->zxid = search->found ? search->zxid : base;
            search->found = true;
            continue;
        }
        search->went_back |= search->found;
        search->is_final = search->found && time_ms < search->before_ms;
        if (!search->is_final) {
            search_after_setback(index, setback, last, search);
        }
    }
}
