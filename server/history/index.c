/* Opens a chapter's index, checks its integrity, and writes its batches to
 * LevelDB.
 *
 * LevelDB may silently discard corrupt parts of its write-ahead log and
 * continue with the records that follow. To detect this, each batch adds a key
 * with its own number and deletes the key of the preceding batch. If a batch is
 * lost, two such keys remain. The first batch also writes the format version
 * and the chapter's identity. */
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "server/history/index_internal.h"

#define INDEX_FORMAT 6
#define FILTER_BITS 10 /* Bloom filter bits per key. */
#define READER_CACHE_BYTES ((size_t)1 << 20)
#define ARENA_SIZE ((size_t)16 << 10)
/* The smallest open file limit that LevelDB accepts. It is sufficient because
 * tables are memory-mapped and need no descriptor. */
#define OPEN_FILES 74
/* Compression is disabled once a key exceeds this length. See
 * stop_compressing(). */
#define COMPRESSED_KEY_MAX ((size_t)2048)
#define UNCOMPRESSED_TABLE_BYTES ((size_t)16 << 20)
/* The address space that an index leaves free, as a multiple of its batch size.
 * The result is about the server's memory margin. */
#define RESERVE_BATCHES 48
#define CALLS_PER_CHECK 4

static atomic_uint disk_faults;

static void record_failure(struct index *index, int err, const char *why)
{
    if (index->err == 0) {
        index->err = err;
        (void)snprintf(index->failure, sizeof(index->failure), "%s", why);
    }
}

static void watch_address_space(struct index *index)
{
    uint64_t reserve = (uint64_t)index->batch_max * RESERVE_BATCHES;
    struct rlimit limit;

    index->statm_fd = -1;
    if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
        index->statm_fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
        index->mapped_max =
            limit.rlim_cur > reserve ? limit.rlim_cur - reserve : 0;
    }
}

/* Makes the index fail before it exhausts the address space, which would abort
 * the server. LevelDB maps every open table, and offers no limit for that. */
static void check_address_space(struct index *index)
{
    char text[32] = "";

    if (index->statm_fd >= 0 && index->calls++ % CALLS_PER_CHECK == 0 &&
        pread(index->statm_fd, text, sizeof(text) - 1, 0) > 0 &&
        strtoull(text, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE) >
            index->mapped_max) {
        record_failure(index, ERR_IO,
                       "the index does not fit into the address space; raise "
                       "RLIMIT_AS (ulimit -v or LimitAS)");
    }
}

/* Marks the index as failed if LevelDB returned an error message, and frees the
 * message. Accepts NULL. */
static void check_leveldb_error(struct index *index, char *error)
{
    if (error != NULL) {
        record_failure(
            index, strstr(error, "Corruption") == error ? ERR_CORRUPT : ERR_IO,
            error);
        leveldb_free(error);
    }
    check_address_space(index);
}

/* Returns the number of a table that LevelDB lists but whose file is missing,
 * or 0 if there is none. In LevelDB's list, the line for a table begins with a
 * space, the number and a colon. */
static unsigned long find_missing_table(const struct index *index)
{
    char *tables = leveldb_property_value(index->db, "leveldb.sstables");
    unsigned long missing = 0;

    for (const char *line = tables;
         missing == 0 && line != NULL && (line = strstr(line, "\n ")) != NULL;
         line++) {
        unsigned long number = strtoul(line, NULL, 10);
        char name[32], path[STORE_PATH_SIZE];

        (void)snprintf(name, sizeof(name), "%06lu.ldb", number);
        store_fs_join_path(path, index->dir, name);
        missing = access(path, F_OK) != 0 && errno == ENOENT ? number : 0;
    }
    leveldb_free(tables);
    return missing;
}

/* Reports a table only if it is missing twice in a row, because a compaction
 * may delete a table between the listing and the check for its file. */
void index_check_missing_tables(struct index *index)
{
    unsigned long missing = 0, before;

    if (!index->missed || index->err != 0) {
        return;
    }
    index->missed = false;
    do {
        before = missing;
        missing = find_missing_table(index);
    } while (missing != before && missing != 0);
    if (missing != 0) {
        record_failure(index, ERR_CORRUPT, "a LevelDB table is missing");
    }
}

void index_invalidate(struct index *index, const char *why)
{
    /* Report a missing table instead, if that is the root cause. */
    index_check_missing_tables(index);
    record_failure(index, ERR_CORRUPT, why);
}

void index_invalidate_all(void)
{
    atomic_fetch_add(&disk_faults, 1);
}

int index_error(struct index *index)
{
    if (index->disk_faults != atomic_load(&disk_faults)) {
        index_invalidate(index, "I/O error while reading an index page");
    }
    return index->err;
}

const char *index_failure(const struct index *index)
{
    return index->failure;
}

struct index_progress *index_progress(struct index *index)
{
    return &index->progress;
}

void index_set_scope(struct index *index, struct index_scope *scope)
{
    index->scope = scope;
}

struct index_scope *index_scope(const struct index *index)
{
    return index->scope;
}

uint64_t index_bytes_written(const struct index *index)
{
    return index->bytes_written;
}

void index_put(struct index *index, struct slice value)
{
    leveldb_writebatch_put(
        index->batch, (const char *)index->key.data, index->key.len,
        value.len == 0 ? "" : (const char *)value.ptr, value.len);
    index->batch_bytes += index->key.len + value.len;
    index->has_long_key |= index->key.len > COMPRESSED_KEY_MAX;
    index->dirty = true;
}

void index_delete(struct index *index)
{
    leveldb_writebatch_delete(index->batch, (const char *)index->key.data,
                              index->key.len);
    index->batch_bytes += index->key.len;
    index->dirty = true;
}

leveldb_iterator_t *index_iterator(struct index *index,
                                   leveldb_iterator_t **iterator)
{
    if (index->err == 0 && *iterator == NULL) {
        *iterator = leveldb_create_iterator(index->db, index->reading);
    }
    return index->err == 0 ? *iterator : NULL;
}

/* Checks the iterator's status first, because an iterator silently skips
 * corrupt blocks. */
bool index_read_iterator(struct index *index, leveldb_iterator_t *iterator,
                         struct key_value *pair)
{
    char *error = NULL;

    leveldb_iter_get_error(iterator, &error);
    check_leveldb_error(index, error);
    if (index->err != 0 || !leveldb_iter_valid(iterator)) {
        return false;
    }
    pair->key.ptr = (const uint8_t *)leveldb_iter_key(iterator, &pair->key.len);
    pair->value.ptr =
        (const uint8_t *)leveldb_iter_value(iterator, &pair->value.len);
    index->work += pair->key.len + pair->value.len;
    return true;
}

static bool current_key_has_prefix(struct index *index, size_t prefix_len,
                                   struct key_value *pair)
{
    return index_read_iterator(index, index->seeker, pair) &&
           slice_starts_with(pair->key,
                             slice_make(index->key.data, prefix_len));
}

static bool iterator_is_before_key(struct index *index, size_t prefix_len)
{
    struct key_value pair;

    return current_key_has_prefix(index, prefix_len, &pair) &&
           slice_compare(pair.key, buf_bytes(&index->key)) < 0;
}

/* Tries the iterator's next key before falling back to a seek. A seek reads one
 * block per LevelDB level, and when a znode's changes are listed, the wanted
 * key is usually the next one. */
bool index_seek(struct index *index, size_t prefix_len, struct key_value *pair)
{
    bool is_next = false;

    if (index_iterator(index, &index->seeker) == NULL) {
        return false;
    }
    if (iterator_is_before_key(index, prefix_len)) {
        leveldb_iter_next(index->seeker);
        is_next = !iterator_is_before_key(index, prefix_len);
    }
    if (!is_next) {
        index->work += WORK_LOOKUP + index->key.len;
        leveldb_iter_seek(index->seeker, (const char *)index->key.data,
                          index->key.len);
    }
    return current_key_has_prefix(index, prefix_len, pair);
}

bool index_seek_next(struct index *index, size_t prefix_len,
                     struct key_value *pair)
{
    leveldb_iter_next(index->seeker);
    return current_key_has_prefix(index, prefix_len, pair);
}

bool index_find(struct index *index)
{
    char *error = NULL;
    char *value;
    size_t len;

    if (index->err != 0) {
        return false;
    }
    value =
        leveldb_get(index->db, index->reading, (const char *)index->key.data,
                    index->key.len, &len, &error);
    check_leveldb_error(index, error);
    index->work += WORK_LOOKUP + index->key.len + (value == NULL ? 0 : len);
    if (value == NULL) {
        index->missed = true;
        return false;
    }
    buf_clear(&index->value);
    buf_append(&index->value, slice_make(value, len));
    leveldb_free(value);
    return true;
}

bool index_get_required(struct index *index)
{
    if (!index_find(index)) {
        index_invalidate(index, "a record is missing");
    }
    return index->err == 0;
}

static void destroy_iterators(struct index *index)
{
    leveldb_iterator_t **iterators[] = {&index->seeker, &index->walker};

    for (size_t i = 0; i < 2; i++) {
        if (*iterators[i] != NULL) {
            leveldb_iter_destroy(*iterators[i]);
            *iterators[i] = NULL;
        }
    }
}

/* Reopens the database without compression, to limit memory use when keys are
 * long. LevelDB keeps the index block of every open table in memory, and that
 * block contains a full key for each data block. Long paths compress so well
 * that a decompressed index block could be many times larger than its table.
 * Without compression, LevelDB reads the block directly from the mapped file.
 *
 * Also increases the table size, because LevelDB keeps two keys of every table
 * in memory. */
static void stop_compressing(struct index *index)
{
    char *error = NULL;

    if (index->err != 0) {
        return;
    }
    destroy_iterators(index);
    leveldb_close(index->db);
    index->compressed = false;
    leveldb_options_set_compression(index->options, leveldb_no_compression);
    leveldb_options_set_max_file_size(index->options, UNCOMPRESSED_TABLE_BYTES);
    index->db = leveldb_open(index->options, index->dir, &error);
    check_leveldb_error(index, error);
}

static void write_batch(struct index *index)
{
    char *error = NULL;

    for (; index->changed != NULL;
         index->changed = index->changed->next_changed) {
        struct cached_node *node = index->changed;

        node->changed = false;
        key_begin(index, KEY_LATEST);
        buf_append(&index->key, node->link.key.bytes);
        index_put(index, slice_make(&node->latest, sizeof(node->latest)));
    }
    if (index->has_long_key && index->compressed) {
        stop_compressing(index);
        key_begin(index, KEY_UNCOMPRESSED);
        index_put(index, (struct slice){0});
    }
    key_begin(index, KEY_BATCH);
    key_add_number(index, index->batches++);
    index_delete(index);
    key_begin(index, KEY_BATCH);
    key_add_number(index, index->batches);
    index_put(index, slice_make(&index->progress, sizeof(index->progress)));
    if (index_error(index) == 0) {
        leveldb_write(index->db, index->writing, index->batch, &error);
        check_leveldb_error(index, error);
    }
    leveldb_writebatch_clear(index->batch);
    index->dirty = false;
    index->bytes_written += index->batch_bytes;
    index->batch_bytes = 0;
    destroy_iterators(index);
}

void index_flush(struct index *index)
{
    if (index->dirty) {
        write_batch(index);
    }
}

static void caches_init(struct index *index)
{
    index->arena = arena_create(ARENA_SIZE);
    index->peeked_acl = arena_create(ARENA_SIZE);
    map_init(&index->nodes, index->hash_seed);
    map_init(&index->acls_by_number, index->hash_seed);
    map_init(&index->acls_by_bytes, index->hash_seed);
}

static void caches_deinit(struct index *index)
{
    map_deinit(&index->nodes);
    map_deinit(&index->acls_by_number);
    map_deinit(&index->acls_by_bytes);
    arena_destroy(index->peeked_acl);
    arena_destroy(index->arena);
}

void index_trim(struct index *index, bool grows)
{
    index_flush(index);
    if (arena_used(index->arena) >
        (grows ? index->cache_max : READER_CACHE_BYTES)) {
        caches_deinit(index);
        caches_init(index);
    }
    index->work = 0;
}

void index_flush_if_large(struct index *index)
{
    uint64_t has_base = index->progress.has_base;

    if (index->batch_bytes > index->batch_max) {
        index->progress.has_base = 0;
        index_trim(index, true);
        index->progress.has_base = has_base;
    }
}

uint64_t index_consume_work_count(struct index *index)
{
    uint64_t work = index->work;

    index->work = 0;
    return work;
}

/* Loads the indexing progress, and checks that the index belongs to this
 * chapter and has lost no batch. In an empty index, writes the header
 * instead. */
static void read_progress(struct index *index, struct slice head)
{
    struct key_value pair;

    buf_clear(&index->key);
    if (!index_seek(index, 0, &pair)) {
        key_begin(index, KEY_HEAD);
        index_put(index, head);
        return;
    }
    key_begin(index, KEY_HEAD);
    if (!index_get_required(index) ||
        !slice_equal(buf_bytes(&index->value), head)) {
        index_invalidate(index,
                         "the index belongs to a different chapter or release");
    }
    key_begin(index, KEY_BATCH);
    if (!index_seek(index, 1, &pair) || pair.key.len != 9 ||
        pair.value.len != sizeof(index->progress)) {
        index_invalidate(index, "the progress record is missing");
        return;
    }
    index->batches = bytes_load64(pair.key.ptr + 1);
    memcpy(&index->progress, pair.value.ptr, sizeof(index->progress));
    if (index_seek_next(index, 1, &pair)) {
        index_invalidate(index, "a batch is missing");
    }
    key_begin(index, KEY_UNCOMPRESSED);
    if (index_seek(index, 1, &pair)) {
        stop_compressing(index);
    }
}

struct index *index_open(const char *dir, uint64_t identity, uint64_t hash_seed,
                         size_t memory)
{
    const uint64_t head[] = {INDEX_FORMAT, identity};
    struct index *index = MEM_NEW(struct index);
    char *error = NULL;

    (void)snprintf(index->dir, sizeof(index->dir), "%s", dir);
    index->hash_seed = hash_seed;
    /* The batch and LevelDB's two write buffers each use an eighth. By default,
     * the cache holds about 120,000 znodes and the tail 40,000 changes. */
    index->batch_max = memory == 0 ? INDEX_WRITE_BUFFER_BYTES : memory / 8;
    index->cache_max = 3 * index->batch_max;
    index->tail.bytes_max = 2 * index->batch_max;
    index->compressed = true;
    index->disk_faults = atomic_load(&disk_faults);
    watch_address_space(index);
    caches_init(index);
    index->blocks = leveldb_cache_create_lru(index->batch_max / 4);
    index->filter = leveldb_filterpolicy_create_bloom(FILTER_BITS);
    index->options = leveldb_options_create();
    leveldb_options_set_filter_policy(index->options, index->filter);
    leveldb_options_set_create_if_missing(index->options, 1);
    leveldb_options_set_paranoid_checks(index->options, 1);
    leveldb_options_set_cache(index->options, index->blocks);
    leveldb_options_set_write_buffer_size(index->options, index->batch_max);
    leveldb_options_set_max_open_files(index->options, OPEN_FILES);
    index->reading = leveldb_readoptions_create();
    leveldb_readoptions_set_verify_checksums(index->reading, 1);
    index->writing = leveldb_writeoptions_create();
    index->batch = leveldb_writebatch_create();
    index->db = leveldb_open(index->options, dir, &error);
    check_leveldb_error(index, error);
    read_progress(index, slice_make(head, sizeof(head)));
    return index;
}

void index_close(struct index *index)
{
    if (index == NULL) {
        return;
    }
    destroy_iterators(index);
    if (index->db != NULL) {
        leveldb_close(index->db);
    }
    leveldb_writebatch_destroy(index->batch);
    leveldb_writeoptions_destroy(index->writing);
    leveldb_readoptions_destroy(index->reading);
    leveldb_options_destroy(index->options);
    leveldb_filterpolicy_destroy(index->filter);
    leveldb_cache_destroy(index->blocks);
    caches_deinit(index);
    for (size_t i = 0; i < SEARCHES; i++) {
        buf_deinit(&index->searches[i].key);
        buf_deinit(&index->searches[i].name);
    }
    if (index->statm_fd >= 0) {
        (void)close(index->statm_fd); /* The file was only read. */
    }
    tail_deinit(&index->tail);
    buf_deinit(&index->key);
    buf_deinit(&index->value);
    mem_free(index);
}
