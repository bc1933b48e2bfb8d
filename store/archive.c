/* Copies finished log segments into the archive directory, and deletes expired
 * archive files. */
#include "store/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "proto/backup.h"
#include "proto/cluster_id.h"
#include "proto/record.h"
#include "store/log.h"
#include "store/state.h"

#define BLOCK_SIZE ((size_t)1 << 20)

/* The state of archiving one segment. */
struct archive_job {
    struct store_fs fs;
    struct state state;
    struct log_walk walk;
    char from[STORE_PATH_SIZE], part[STORE_PATH_SIZE];
    uint32_t generation;
    int fd;
    uint64_t written;
    struct backup_chain chain;
    struct buf records, bytes;
    zxid_t first, last;
    bool corrupt;
};

/* Finds the oldest log segment that is waiting to be archived, and stores its
 * path and generation in the job. Returns 1 if there is such a segment, 0 if
 * there is none, or ERR_IO. */
static int find_oldest_segment(struct archive *archive, struct archive_job *job)
{
    DIR *dir = opendir(archive->log_dir);
    uint64_t best = UINT64_MAX;
    const char *name;

    archive->waiting = 0;
    if (dir == NULL) {
        (void)snprintf(archive->error, sizeof(archive->error),
                       "cannot open %.400s: %s", archive->log_dir,
                       errno_text(errno));
        return ERR_IO;
    }
    (void)snprintf(job->fs.data_dir, sizeof(job->fs.data_dir), "%s",
                   archive->data_dir);
    (void)snprintf(job->fs.log_dir, sizeof(job->fs.log_dir), "%s",
                   archive->log_dir);
    while ((name = file_next_dir_entry(&dir)) != NULL) {
        uint32_t generation;
        uint64_t first;

        if (sscanf(name, "kept.%" SCNu32 ".%" SCNx64, // NOLINT(cert-err34-c)
                   &generation, &first) != 2) {
            continue;
        }
        archive->waiting++;
        /* Comparing the zxids is sufficient, because zxids keep increasing
         * across generations. */
        if (first < best) {
            best = first;
            job->generation = generation;
            store_fs_join_path(job->from, archive->log_dir, name);
        }
    }
    if (file_check_listing(&job->fs, archive->log_dir) != 0) {
        (void)snprintf(archive->error, sizeof(archive->error), "%s",
                       job->fs.failure);
        return ERR_IO;
    }
    return archive->waiting > 0;
}

/* Checks whether reading stopped at the real end of the segment, and sets
 * job->corrupt if it did not. The store has already verified the file, but the
 * disk may have corrupted the file since then. Returns 0 or ERR_IO. */
static int check_segment_end(struct archive_job *job, enum log_item item)
{
    struct log_walk *walk = &job->walk;
    const char *what = item == LOG_BAD ? walk->reason : LOG_RECORDS_MISSING;
    uint64_t at = walk->item;
    bool dirty;
    int err = log_walk_skip_to_next_batch(walk, &dirty);

    /* A torn write can leave a segment with batch headers but no records. */
    job->corrupt = err == 0 || item == LOG_BAD ||
                   (job->first == 0 && (dirty || !walk->linked));
    if (job->corrupt) {
        (void)store_fs_report_corruption(&job->fs, job->from, at, what);
    }
    return err == ERR_IO ? err : 0;
}

/* Writes the buffered records to the archive file as one block. If last is
 * true, also writes the empty block that terminates the file. */
static int write_block(struct archive_job *job, bool last)
{
    int err;

    if (job->records.len > 0) {
        backup_put_block(&job->bytes, &job->chain, buf_bytes(&job->records));
    }
    if (last) {
        backup_put_block(&job->bytes, &job->chain, (struct slice){0});
    }
    err = file_write(&job->fs, job->fd, job->part, buf_bytes(&job->bytes),
                     job->written);
    job->written += job->bytes.len;
    buf_clear(&job->bytes);
    buf_clear(&job->records);
    return err;
}

static int64_t file_mtime_ms(const char *path)
{
    struct stat stat_;

    return stat(path, &stat_) == 0 ? (int64_t)stat_.st_mtime * 1000 : INT64_MAX;
}

/* Copies the segment's records to the temporary archive file. */
static int copy_records(struct archive_job *job)
{
    struct log_walk *walk = &job->walk;
    enum log_item item;
    int err = 0;

    walk->salt = job->state.salt;
    walk->generation = job->generation;
    while (err == 0) {
        item = log_walk_next(walk);
        if (item == LOG_BATCH && job->written == 0 && job->bytes.len == 0) {
            struct backup_head head = {.kind = BACKUP_LOG,
                                       .zxid = walk->header.before,
                                       .time_ms = file_mtime_ms(job->from)};

            memcpy(head.cluster_id, job->state.cluster_id,
                   sizeof(head.cluster_id));
            backup_put_head(&job->bytes, &job->chain, &head);
        } else if (item == LOG_RECORD) {
            job->first = job->first == 0 ? walk->zxid : job->first;
            job->last = walk->zxid;
            record_put_log(&job->records, walk->zxid, walk->payload);
            err = job->records.len < BLOCK_SIZE ? 0 : write_block(job, false);
        } else if (item == LOG_FAILED) {
            err = ERR_IO;
        } else if (item != LOG_BATCH) {
            err = check_segment_end(job, item);
            return err != 0 ? err : write_block(job, true);
        }
    }
    return err;
}

static void format_archive_name(char *name, size_t size, zxid_t first,
                                zxid_t last)
{
    (void)snprintf(name, size, "log.%016" PRIx64 "-%016" PRIx64, first, last);
}

/* Returns 1 if the archive file at path was written by the ensemble from which
 * this ensemble was created, 0 if not, or ERR_IO. A new ensemble inherits the
 * last segments of its predecessor. If the predecessor has already archived
 * them, its backups depend on those files, so they must not be overwritten. */
static int archived_by_old_ensemble(struct archive_job *job, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    uint8_t bytes[BACKUP_HEAD_SIZE];
    struct backup_chain chain;
    struct backup_head head;
    size_t len;
    int err;

    if (fd < 0 && errno == EACCES) {
        /* Keep the file of a server that runs as another user. An error would
         * block the archive forever. */
        return 1;
    }
    if (fd < 0) {
        return errno == ENOENT ? 0
                               : store_fs_report_errno(&job->fs, "open", path);
    }
    err = file_read(&job->fs, fd, path, bytes, sizeof(bytes), 0, &len);
    (void)close(fd); /* Nothing was written, so ignore errors. */
    if (err != 0) {
        return err;
    }
    return len == sizeof(bytes) &&
           backup_get_head(slice_make(bytes, sizeof(bytes)), &chain, &head) ==
               0 &&
           cluster_id_is_successor(job->state.cluster_id, head.cluster_id);
}

/* Gives the temporary archive file its final name, and deletes the segment.
 * Replacing an existing file is safe: servers that share an archive may split
 * the log at different points, but files with the same name contain the same
 * transactions. */
static int install_archive_file(const struct archive *archive,
                                struct archive_job *job)
{
    char to[STORE_PATH_SIZE];
    char name[64];
    int err, skip;

    format_archive_name(name, sizeof(name), job->first, job->last);
    store_fs_join_path(to, archive->dir, name);
    skip = job->first == 0 /* no records */ ? 1
                                            : archived_by_old_ensemble(job, to);
    if (skip < 0) {
        err = skip;
    } else if (skip > 0) {
        err = file_unlink(&job->fs, job->part);
    } else if (rename(job->part, to) != 0) {
        err = store_fs_report_errno(&job->fs, "rename", job->part);
    } else {
        err = file_sync_dir(&job->fs, archive->dir);
    }
    return err != 0 ? err : file_unlink(&job->fs, job->from);
}

int archive_next_segment(struct archive *archive)
{
    struct archive_job *job = MEM_NEW(struct archive_job);
    struct state_found found;
    int err = find_oldest_segment(archive, job);

    if (err <= 0) {
        mem_free(job);
        return err;
    }
    job->fs.sync = true;
    job->fs.is_archive = true;
    err = state_load(&job->fs, &job->state, &found);
    /* Include the store's random salt to make the temporary name unique,
     * because other servers may share the archive directory. */
    (void)snprintf(job->part, sizeof(job->part), "%.4000s/%016" PRIx64 ".part",
                   archive->dir, job->state.salt);
    if (err == 0) {
        err = log_walk_open(&job->walk, &job->fs, job->from, 0);
    }
    if (err == 0) {
        err = file_open(&job->fs, job->part, O_WRONLY | O_CREAT | O_TRUNC,
                        &job->fd);
        if (err == 0) {
            err = copy_records(job);
            if (err == 0) {
                err = file_sync_all(&job->fs, job->fd, job->part);
            }
            /* Ignore errors, because the file has been synced or an error has
             * already been recorded. */
            (void)close(job->fd);
        }
        log_walk_close(&job->walk);
    }
    if (err == 0) {
        err = install_archive_file(archive, job);
    }
    if (err != 0) {
        /* file_delete() would write the unsynced contents to disk. */
        (void)unlink(job->part);
    }
    if (err != 0 || job->corrupt) {
        (void)snprintf(archive->error, sizeof(archive->error), "%s",
                       job->fs.failure);
    }
    buf_deinit(&job->records);
    buf_deinit(&job->bytes);
    if (err != 0) {
        err = ERR_IO;
    } else {
        err = job->corrupt ? ERR_CORRUPT : 1;
    }
    mem_free(job);
    return err;
}

int archive_discard_oldest(struct archive *archive)
{
    struct archive_job *job = MEM_NEW(struct archive_job);
    int err = find_oldest_segment(archive, job);

    if (err > 0) {
        err = file_unlink(&job->fs, job->from);
    }
    mem_free(job);
    return err;
}

/* Returns true if name is the name of an archive file. The check is exact
 * because the directory may also contain the active logs of Corral or
 * ZooKeeper. */
static bool is_archive_file_name(const char *name)
{
    zxid_t first, last;
    char again[64];

    if (sscanf(name, "log.%" SCNx64 "-%" SCNx64, // NOLINT(cert-err34-c)
               &first, &last) != 2) {
        return false;
    }
    format_archive_name(again, sizeof(again), first, last);
    return strcmp(again, name) == 0;
}

int archive_expire(struct archive *archive, int64_t before_s)
{
    DIR *dir = opendir(archive->dir);
    const char *name;
    int count = 0;

    if (dir == NULL) {
        return ERR_IO;
    }
    while ((name = file_next_dir_entry(&dir)) != NULL) {
        char path[STORE_PATH_SIZE];

        store_fs_join_path(path, archive->dir, name);
        if (is_archive_file_name(name) &&
            file_mtime_ms(path) / 1000 < before_s && file_delete(path) == 0) {
            count++;
        }
    }
    return count;
}
