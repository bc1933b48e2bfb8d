/* Creates the chapters of the history, and retains log segments for them by
 * means of hard links. */
#include "store/chapters.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/checkpoint.h"
#include "store/log.h"
#include "store/owner.h"
#include "store/state.h"

#define HEAD_MAGIC SLICE_LITERAL("CORRALH1")
enum { HEAD_SIZE = 52, HEAD_CRC_AT = 48 };

static void encode_head(const struct chapter_head *head, uint8_t *to)
{
    memcpy(to, HEAD_MAGIC.ptr, HEAD_MAGIC.len);
    bytes_store64(to + 8, head->salt);
    bytes_store64(to + 16, head->data_id);
    bytes_store64(to + 24, head->base);
    bytes_store64(to + 32, (uint64_t)head->began_ms);
    bytes_store32(to + 40, head->generation);
    bytes_store32(to + 44, head->replaces);
    bytes_store32(to + HEAD_CRC_AT, crc32c(0, slice_make(to, HEAD_CRC_AT)));
}

bool chapters_error_is_transient(int error)
{
    return error == EMFILE || error == ENFILE || error == ENOMEM;
}

/* Reads up to `size` bytes from the start of a file. Returns the number of
 * bytes, which is 0 if the path is absent or is not a regular file. On failure,
 * returns -1 and sets errno. */
static ssize_t read_regular_file(const char *path, uint8_t *to, size_t size)
{
    ssize_t len = 0, more = 1;
    struct stat st;
    int fd, error;

    if (stat(path, &st) != 0) {
        return file_is_absent(errno) ? 0 : -1;
    }
    if (!S_ISREG(st.st_mode)) {
        return 0;
    }
    fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return file_is_absent(errno) ? 0 : -1;
    }
    while (more > 0 && (size_t)len < size) {
        more = read(fd, to + len, size - (size_t)len);
        len += more;
    }
    error = errno;
    (void)close(fd); /* Nothing was written, so ignore errors. */
    errno = error;
    return more < 0 ? -1 : len;
}

/* Reads the head file of the chapter in dir. Returns ERR_CORRUPT if the file is
 * missing or corrupt. Returns ERR_IO and sets errno if it cannot be read. */
static int read_head(const char *dir, struct chapter_head *head)
{
    char path[STORE_PATH_SIZE];
    uint8_t from[HEAD_SIZE];
    ssize_t len;

    store_fs_join_path(path, dir, "head");
    len = read_regular_file(path, from, sizeof(from));
    if (len < 0) {
        return ERR_IO;
    }
    if (len != HEAD_SIZE ||
        !slice_starts_with(slice_make(from, HEAD_SIZE), HEAD_MAGIC) ||
        bytes_load32(from + HEAD_CRC_AT) !=
            crc32c(0, slice_make(from, HEAD_CRC_AT))) {
        return ERR_CORRUPT;
    }
    head->salt = bytes_load64(from + 8);
    head->data_id = bytes_load64(from + 16);
    head->base = bytes_load64(from + 24);
    head->began_ms = (int64_t)bytes_load64(from + 32);
    head->generation = bytes_load32(from + 40);
    head->replaces = bytes_load32(from + 44) != 0;
    return 0;
}

bool chapter_has_head(const char *dir)
{
    char path[STORE_PATH_SIZE];

    store_fs_join_path(path, dir, "head");
    return access(path, F_OK) == 0 || errno != ENOENT;
}

bool chapter_is_head_file(const char *path)
{
    uint8_t from[HEAD_SIZE + 1] = {0};
    ssize_t len = read_regular_file(path, from, sizeof(from));
    size_t same = 0;

    for (size_t i = 0; i < HEAD_MAGIC.len; i++) {
        same += from[i] == HEAD_MAGIC.ptr[i];
    }
    return len > 0 && len <= HEAD_SIZE &&
           same >= min_size((size_t)len, HEAD_MAGIC.len - 1);
}

/* Writes the head file of the chapter in dir. On failure, returns false and
 * sets errno, as make_dir() and link_into_dir() do. */
static bool write_head(const char *dir, const struct chapter_head *head)
{
    char path[STORE_PATH_SIZE];
    uint8_t bytes[HEAD_SIZE];
    ssize_t written;
    int fd;

    encode_head(head, bytes);
    store_fs_join_path(path, dir, "head");
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return false;
    }
    owner_inherit_from_parent(path);
    written = write(fd, bytes, sizeof(bytes));
    if (written != HEAD_SIZE) {
        /* A short write does not set errno, and close() may change errno. */
        int error = written < 0 ? errno : ENOSPC;

        (void)close(fd);
        errno = error;
        return false;
    }
    return close(fd) == 0;
}

static bool make_dir(const char *path)
{
    if (mkdir(path, 0700) != 0) {
        return errno == EEXIST;
    }
    owner_inherit_from_parent(path);
    return true;
}

static bool link_into_dir(const char *dir, const char *path)
{
    char to[STORE_PATH_SIZE];

    store_fs_join_path(to, dir, strrchr(path, '/') + 1);
    return link(path, to) == 0 || errno == EEXIST;
}

static int compare_heads(const void *a, const void *b)
{
    const struct chapter_head *left = a;
    const struct chapter_head *right = b;

    return left->number < right->number ? -1 : left->number > right->number;
}

void chapter_path(const char *dir, uint64_t number, char *path)
{
    char name[32];

    (void)snprintf(name, sizeof(name), "%" PRIu64, number);
    store_fs_join_path(path, dir, name);
}

/* Implements chapters_list(). Also sets *last_denied to the highest number of a
 * chapter that it has no permission to read, or to 0. */
static int list_chapters(const char *dir, struct chapter_head **heads,
                         size_t *count, uint64_t *last_denied)
{
    DIR *listing = opendir(dir);
    int error = 0;
    size_t capacity = 0;
    const char *name;

    *heads = NULL;
    *count = 0;
    *last_denied = 0;
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        struct chapter_head head = {.number = strtoull(name, NULL, 10)};
        char path[STORE_PATH_SIZE];
        int err;

        chapter_path(dir, head.number, path);
        if (strcmp(strrchr(path, '/') + 1, name) != 0) {
            continue;
        }
        err = read_head(path, &head);
        if (err == 0) {
            *heads = mem_grow(*heads, &capacity, *count + 1, sizeof(head));
            (*heads)[(*count)++] = head;
        } else if (err == ERR_CORRUPT) {
            chapter_remove_leftovers(path);
        } else if (errno != EACCES && errno != EPERM) {
            error = errno;
        } else if (head.number > *last_denied) {
            *last_denied = head.number;
        }
    }
    if (!file_listing_is_complete()) {
        error = errno; /* The directory could not be opened or read. */
    }
    if (*count > 0) {
        qsort(*heads, *count, sizeof(**heads), compare_heads);
    }
    errno = error;
    return error != 0 ? ERR_IO : 0;
}

int chapters_list(const char *dir, struct chapter_head **heads, size_t *count)
{
    uint64_t last_denied;

    return list_chapters(dir, heads, count, &last_denied);
}

/* Sets *last to the zxid in the name of the newest retained segment of this
 * log's generation, or to 0 if there is no such segment. */
static int find_last_retained_segment(const struct chapters *chapters,
                                      const struct log *log, zxid_t *last)
{
    DIR *listing = opendir(chapters->log_dir);
    const char *name;

    *last = 0;
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        uint32_t generation;
        zxid_t first;

        if (log_parse_name(name, &generation, &first) &&
            generation == log->generation && first > *last) {
            *last = first;
        }
    }
    return file_listing_is_complete()
               ? 0
               : store_fs_report_errno(log->fs, "read directory",
                                       chapters->log_dir);
}

/* Returns true if the history is newer than the log. This happens if an
 * operator restores an older copy of the data directory but keeps the history.
 * The history is then invalid, because its zxids may be reused. */
static bool history_is_ahead_of_log(const struct chapter_head *last,
                                    zxid_t last_segment, const struct log *log)
{
    return last->generation > log->generation ||
           (last->generation == log->generation && last->base > log->last) ||
           (log->count > 0 && last_segment > log->segments[0].first);
}

/* Returns true if the history's last chapter appears to lead up to the active
 * log without a gap. A gap can exist because an older release deletes segments
 * without keeping them for the history. If any segments were kept, the history
 * thread reads them immediately and detects such a gap itself. */
static bool history_continues_into_log(const struct chapter_head *last,
                                       zxid_t last_segment,
                                       const struct log *log)
{
    return last->generation == log->generation &&
           (last->base >= log->floor || last_segment != 0);
}

void chapters_init(struct chapters *chapters, const char *data_dir,
                   const char *log_dir)
{
    (void)snprintf(chapters->live_data_dir, STORE_PATH_SIZE, "%s", data_dir);
    (void)snprintf(chapters->live_log_dir, STORE_PATH_SIZE, "%s", log_dir);
    store_fs_join_path(chapters->data_dir, data_dir, CHAPTERS_DIR);
    store_fs_join_path(chapters->log_dir, log_dir, CHAPTERS_DIR);
}

int chapters_open(struct chapters *chapters, const struct state *state,
                  const struct log *log, uint64_t data_reserve,
                  uint64_t log_reserve)
{
    const struct chapter_head *last = NULL;
    struct chapter_head *heads;
    uint64_t last_denied;
    zxid_t last_segment = 0;
    size_t count;
    int err =
        list_chapters(chapters->data_dir, &heads, &count, &last_denied) != 0
            ? store_fs_report_errno(log->fs, "read the chapters in",
                                    chapters->data_dir)
            : find_last_retained_segment(chapters, log, &last_segment);

    /* Without complete listings, the history can be neither trusted nor
     * deleted. */
    if (err != 0) {
        mem_free(heads);
        return err;
    }
    if (count > 0) {
        last = &heads[count - 1];
    }
    /* Check that the history belongs to this data. Either the log's salt or the
     * data ID must match, because quarantining corrupt data changes the salt
     * but preserves the data ID. */
    if (last != NULL &&
        (last->salt == state->salt || last->data_id == state->data_id) &&
        !history_is_ahead_of_log(last, last_segment, log)) {
        chapters->last_number = last->number;
        chapters->last_base = last->base;
    } else if (last != NULL || last_denied == 0) {
        chapters_remove_all(chapters,
                            "the chapter belongs to a different data set or is "
                            "newer than this server's data");
        last = NULL;
        last_denied = 0;
    }
    chapters->has_denied = last_denied != 0;
    if (chapters->last_number < last_denied) {
        chapters->last_number = last_denied;
    }
    /* Keep enough disk space free to recreate the store's reserve file after it
     * has been deleted, which requires 2.5 times the file's size. */
    chapters->data_free_min = 3 * data_reserve;
    chapters->log_free_min = 3 * log_reserve + 2 * log->segment_size;
    chapters->segment_size = log->segment_size;
    atomic_store(&chapters->on, true);
    atomic_store(&chapters->generation, state->generation);
    atomic_store(&chapters->wanted,
                 last == NULL ||
                     !history_continues_into_log(last, last_segment, log));
    mem_free(heads);
    return 0;
}

/* Publishes the size of the tree and the space needed for a merge to the
 * history thread. The tree's size is an estimate, because deltas and a running
 * merge can make the checkpoint files several times larger than the tree. */
void chapters_update_sizes(struct chapters *chapters,
                           const struct checkpoint *checkpoint)
{
    const struct checkpoint_files *live = &checkpoint->live;
    uint64_t limit = atomic_load(&chapters->chapter_bytes);
    uint64_t tree_bytes = checkpoint->tree_bytes, files_bytes = 0, none = 0;

    for (size_t i = 0; i < live->count; i++) {
        files_bytes += live->runs[i]->size;
    }
    if (tree_bytes == 0 && live->count > 0) {
        tree_bytes = live->runs[0]->size;
    }
    atomic_store(&chapters->tree_bytes, tree_bytes);
    /* Report how much space the next checkpoint merge needs. A running merge
     * needs no more, because it has already allocated its space. */
    atomic_store(&chapters->merge_bytes,
                 checkpoint->merge.count > 0 ? 0 : files_bytes);
    /* Request a new chapter here, because the history thread reacts too slowly
     * to limit the size of a chapter during a burst of writes. */
    if (limit != 0 && chapters->appended >= limit &&
        atomic_load(&chapters->on) &&
        checkpoint->marker.zxid > chapters->last_base) {
        (void)atomic_compare_exchange_strong(&chapters->wanted, &none,
                                             1 + checkpoint->marker.zxid);
    }
}

bool chapters_want_new_chapter(const struct chapters *chapters, zxid_t base)
{
    uint64_t wanted = atomic_load(&chapters->wanted);

    return wanted != 0 && base >= wanted - 1 && atomic_load(&chapters->on);
}

/* Describes errno after a failure to link a file into the history. */
static const char *describe_link_error(bool in_log_dir)
{
    if (errno == ENOSPC || errno == EDQUOT) {
        return CHAPTERS_NO_SPACE;
    }
    if (errno == EPERM || errno == EOPNOTSUPP || errno == EMLINK ||
        errno == ENOSYS || errno == EXDEV) {
        return in_log_dir
                   ? "the file system of dataLogDir does not support hard links"
                   : "the file system of dataDir does not support hard links";
    }
    return in_log_dir ? "cannot write to dataLogDir/history"
                      : "cannot write to dataDir/history";
}

/* Tests whether files in live_dir can be hard-linked into dir. Testing early is
 * necessary because the first real link may be created much later, when the
 * operator already relies on the history. On failure, returns false and sets
 * errno. */
static bool can_hard_link(const char *live_dir, const char *dir)
{
    char from[STORE_PATH_SIZE], to[STORE_PATH_SIZE];

    store_fs_join_path(from, live_dir, "lock");
    store_fs_join_path(to, dir, CHAPTERS_PROBE);
    return make_dir(dir) && (link(from, to) == 0 || errno == EEXIST) &&
           unlink(to) == 0;
}

/* Creates the directory of a chapter. Returns NULL on success, or the reason
 * for the failure. */
static const char *create_chapter(struct chapters *chapters,
                                  const struct chapter_head *head,
                                  const struct checkpoint_files *live)
{
    char unfinished[STORE_PATH_SIZE], path[STORE_PATH_SIZE];
    const char *failure;
    struct stat st;
    bool made;

    if (!can_hard_link(chapters->live_data_dir, chapters->data_dir)) {
        return describe_link_error(false);
    }
    if (!can_hard_link(chapters->live_log_dir, chapters->log_dir)) {
        return describe_link_error(true);
    }
    do { /* Skip numbers whose names are taken by unrelated files. */
        chapter_path(chapters->data_dir, ++chapters->last_number, path);
    } while (lstat(path, &st) == 0);
    store_fs_join_path(unfinished, chapters->data_dir, CHAPTERS_UNFINISHED);
    chapter_remove(unfinished);
    made = make_dir(unfinished) && write_head(unfinished, head);
    for (size_t i = 0; made && i < live->count; i++) {
        made = link_into_dir(unfinished, live->runs[i]->path);
    }
    made = made && rename(unfinished, path) == 0;
    failure = made ? NULL : describe_link_error(false);
    chapter_remove(unfinished);
    return failure;
}

void chapters_begin_new(struct chapters *chapters, const struct state *state,
                        const struct checkpoint_files *live, bool replaces)
{
    struct chapter_head head = {.salt = state->salt,
                                .data_id = state->data_id,
                                .base = live->marker.zxid,
                                .began_ms = clock_wall_ms(),
                                .generation = state->generation,
                                .replaces = replaces};

    atomic_store(&chapters->generation, state->generation);
    if (!atomic_load(&chapters->on)) {
        return;
    }
    atomic_store(&chapters->failure, create_chapter(chapters, &head, live));
    chapters->appended = 0;
    chapters->last_base = head.base;
    atomic_fetch_add(&chapters->additions, 1);
    atomic_store(&chapters->wanted, 0);
}

/* Links a log segment into the history. Returns NULL on success, or the reason
 * for the failure. */
static const char *link_segment(struct chapters *chapters, const char *path)
{
    if (!make_dir(chapters->log_dir)) {
        return describe_link_error(true);
    }
    /* Delete old chapters to free space, because losing this segment would
     * leave a gap in the history. */
    while (file_free_bytes(chapters->log_dir) < chapters->log_free_min) {
        if (!chapters_drop_oldest(chapters)) {
            return CHAPTERS_NO_SPACE;
        }
    }
    return link_into_dir(chapters->log_dir, path) ? NULL
                                                  : describe_link_error(true);
}

void chapters_retain_segment(struct chapters *chapters, const char *path,
                             zxid_t before, zxid_t last)
{
    bool on = atomic_load(&chapters->on);
    const char *failure = on ? link_segment(chapters, path) : NULL;
    uint64_t none = 0;

    if (on && failure == NULL) {
        atomic_fetch_add(&chapters->additions, 1);
        return;
    }
    if (last == 0) {
        return;
    }
    atomic_store(&chapters->lost_reason, failure);
    atomic_store(&chapters->lost_last, last);
    (void)atomic_compare_exchange_strong(&chapters->lost_first, &none,
                                         before + 1);
    /* Begin a chapter at once, so that the gap is as short as possible. */
    if (on && chapters->last_base < last) {
        none = 0;
        (void)atomic_compare_exchange_strong(&chapters->wanted, &none, 1);
    }
}
