/* Opens a store. Verifies the files, repairs or quarantines them if necessary,
 * and then opens the log and the checkpoint. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "store/store_internal.h"

/* A segment is limited to 1/32 of the disk, so that two segments and the
 * reserve file fit on a small disk. */
#define SEGMENT_SHARE 32

void store_destroy(struct store *store)
{
    log_close(&store->log);
    checkpoint_close(&store->checkpoint);
    if (store->volume.read_only && store->dirs_count > 0) {
        file_remove_dir(store->copy_dir);
    }
    lock_release(&store->locks[1]);
    lock_release(&store->locks[0]);
    mem_free(store);
}

int store_refuse(struct store *store, int err, char *error, size_t error_size)
{
    (void)snprintf(error, error_size, "%s",
                   store->volume.failure[0] != '\0' ? store->volume.failure
                                                    : err_text(err));
    store_destroy(store);
    return err;
}

struct store *store_create(const struct store_options *options)
{
    /* The space needed to append the store's file names to a directory's
     * path. */
    enum { NAME_ROOM = 96 };
    struct store *store;
    const char *tmp = getenv("TMPDIR"); // NOLINT(concurrency-mt-unsafe)

    if (strlen(options->data_dir) >= VOLUME_PATH_SIZE - NAME_ROOM ||
        strlen(options->log_dir) >= VOLUME_PATH_SIZE - NAME_ROOM) {
        return NULL;
    }
    store = MEM_NEW(struct store);
    store->options = *options;
    store->volume.sync = options->sync && !options->read_only;
    store->volume.read_only = options->read_only;
    (void)snprintf(store->volume.data_dir, VOLUME_PATH_SIZE, "%s",
                   options->data_dir);
    (void)snprintf(store->volume.log_dir, VOLUME_PATH_SIZE, "%s",
                   options->log_dir);
    checkpoint_find(&store->volume, 1, store->checkpoint_dir);
    if (!options->read_only) {
        volume_path(store->copy_dir, options->data_dir, "checkpoint.copy");
    } else {
        tmp = tmp == NULL || tmp[0] == '\0' || strlen(tmp) > VOLUME_TEXT_SIZE
                  ? "/tmp"
                  : tmp;
        volume_path(store->copy_dir, tmp,
                    "corral-copy.XX"
                    "XX"
                    "XX");
    }
    chapters_init(&store->chapters, options->data_dir, options->log_dir);
    if (options->history && !options->read_only) {
        store->volume.make_room = chapters_make_room;
        store->volume.make_room_arg = &store->chapters;
    }
    store->locks[0].fd = store->locks[1].fd = -1;
    store->log.fd = store->log.next_fd = -1;
    return store;
}

/* Builds log->members from the checkpoint's membership record and the
 * membership records in the log that are newer than the checkpoint. */
static int find_members(struct store *store)
{
    struct log *log = &store->log;
    struct store_members kept = {0};
    size_t count = 0;
    int err =
        checkpoint_members(&store->checkpoint.live, &store->volume, &kept);

    log->members = mem_grow(log->members, &log->members_capacity,
                            log->members_count + 1, sizeof(*log->members));
    for (size_t i = 0; i < log->members_count; i++) {
        if (log->members[i].zxid > store->checkpoint.marker.zxid) {
            log->members[count++] = log->members[i];
        } else {
            blob_unref(log->members[i].payload);
        }
    }
    if (kept.payload != NULL) {
        memmove(log->members + 1, log->members, count * sizeof(kept));
        log->members[0] = kept;
        count++;
    }
    log->members_count = count;
    return err;
}

/* Moves the base run that was converted from an older release's LevelDB
 * checkpoint into the checkpoint directory, and reopens the checkpoint
 * there. */
static int take_over(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpoint;
    char to[VOLUME_PATH_SIZE];
    int err = 0;

    run_path(store->checkpoint_dir, RUN_BASE, 1, to);
    if (checkpoint->live.count > 0 &&
        rename(checkpoint->live.runs[0]->path, to) != 0) {
        err = volume_fail(&store->volume, "rename", to);
    }
    if (err == 0) {
        err = file_sync_dir(&store->volume, store->checkpoint_dir);
    }
    checkpoint_close(checkpoint);
    file_remove_dir(store->copy_dir);
    return err != 0 ? err
                    : checkpoint_open(checkpoint, &store->volume,
                                      store->checkpoint_dir,
                                      store->state.generation);
}

/* Prepares a verified store for writing: opens the reserve files, updates the
 * state files, completes a format conversion, and opens the log. */
static int begin_writing(struct store *store)
{
    struct volume *volume = &store->volume;
    uint64_t reserve_size = store->options.reserve_size;
    int err = reserve_open(&store->reserves[0], volume, volume->data_dir,
                           reserve_size);

    if (err == 0 && store->dirs_count == 2) {
        err = reserve_open(&store->reserves[1], volume, volume->log_dir,
                           reserve_size);
    }
    /* Delete any runs that an interrupted downgrade left behind, because they
     * would become valid again once the format is upgraded. */
    if (err == 0 && store->leveldb.exists) {
        err = checkpoint_remove_runs(volume, store->checkpoint_dir);
    }
    /* Write the state files first, because data without state files is treated
     * as corrupt. */
    if (err == 0 && (store->fresh || store->repair_state ||
                     store->state.format < STATE_FORMAT)) {
        store->state.format = STATE_FORMAT;
        err = state_write(volume, &store->state);
        if (err == 0) {
            err = file_sync_dir(volume, volume->data_dir);
        }
    }
    if (err == 0) {
        err = file_make_dir(volume, store->checkpoint_dir);
    }
    if (err == 0 && store->leveldb.exists) {
        err = take_over(store);
    }
    /* Sync the directories, because a killed process may have created files
     * without syncing their directory entries. */
    if (err == 0) {
        err = file_sync_dir(volume, volume->data_dir);
    }
    if (err == 0) {
        err = file_sync_dir(volume, store->checkpoint_dir);
    }
    if (err == 0) {
        err = checkpoint_sweep(&store->checkpoint.live, volume);
    }
    if (err == 0) {
        store->log.archive_ms = store->options.archive_ms;
        err = log_open(&store->log, reserve_share(volume->log_dir,
                                                  store->options.segment_size,
                                                  SEGMENT_SHARE));
    }
    if (err == 0) {
        store->log.checkpoint = store->checkpoint.marker.zxid;
    }
    return err;
}

static int open_data(struct store *store)
{
    int err = store_examine(store);

    if (err == 0) {
        err = store_open_checkpoint(store);
    }
    if (err == 0) {
        err = store_compare(store);
    }
    if (err == 0 && !store->volume.read_only) {
        err = begin_writing(store);
    }
    if (err == 0 && !store->volume.read_only) {
        err = state_name_data(&store->volume, &store->state);
    }
    return err != 0 ? err : find_members(store);
}

static bool same_dir(const char *a, const char *b)
{
    struct stat left;
    struct stat right;

    return stat(a, &left) == 0 && stat(b, &right) == 0 &&
           left.st_dev == right.st_dev && left.st_ino == right.st_ino;
}

/* Refuses to start a new store in a directory where it would destroy files. */
static int check_foreign(struct volume *volume)
{
    char path[VOLUME_PATH_SIZE];

    if (store_find_foreign(volume->data_dir, path, sizeof(path)) ||
        (!store_is_in(volume->data_dir) &&
         store_find_foreign(volume->log_dir, path, sizeof(path)))) {
        return volume_fail_text(volume, path, STORE_FOREIGN_TEXT);
    }
    return 0;
}

int store_enter(struct store *store)
{
    struct volume *volume = &store->volume;
    int err;

    if (volume->read_only) {
        if (access(volume->data_dir, R_OK | X_OK) != 0) {
            return volume_fail(volume, "open", volume->data_dir);
        }
        if (mkdtemp(store->copy_dir) == NULL) {
            return volume_fail(volume, "mkdir", store->copy_dir);
        }
    } else {
        err = file_make_dir(volume, volume->data_dir);
        if (err == 0) {
            err = file_make_dir(volume, volume->log_dir);
        }
        if (err == 0) {
            err = check_foreign(volume);
        }
        if (err != 0) {
            return err;
        }
    }
    store->dirs_count = same_dir(volume->data_dir, volume->log_dir) ? 1 : 2;
    err = lock_take(&store->locks[0], volume, volume->data_dir);
    if (err == 0 && store->dirs_count == 2) {
        err = lock_take(&store->locks[1], volume, volume->log_dir);
    }
    return err;
}

/* Closes the log and the checkpoint so that the store can be opened again.
 * Keeps the locks and the contents of the state files. */
static void close_data(struct store *store)
{
    log_close(&store->log);
    checkpoint_close(&store->checkpoint);
    file_remove_dir(store->copy_dir);
    store->log = (struct log){.fd = -1, .next_fd = -1};
    store->leveldb = (struct leveldb_scan){0};
    store->fresh = false;
    store->repair_state = false;
}

/* Locks the directories and opens the data. If the data is corrupt and
 * quarantine is enabled, quarantines it and opens an empty store instead. */
static int open_all(struct store *store)
{
    int err = store_enter(store);

    if (err == 0) {
        err = open_data(store);
    }
    if (err == ERR_CORRUPT && store->options.set_aside &&
        !store->volume.read_only) {
        close_data(store);
        err = store_set_aside(store);
        err = err != 0 ? err : open_data(store);
    }
    return err;
}

static void fill_durable(struct store *store)
{
    const struct log *log = &store->log;
    bool empty = log->last == log->floor;

    store->durable = (struct durable_state){
        .epoch_accepted = store->state.epoch_accepted,
        .epoch_current = store->state.epoch_current,
        .zxid_checkpoint = store->checkpoint.marker.zxid,
        .zxid_last = empty ? 0 : log->last,
        .zxid_committed = log->committed > store->checkpoint.marker.zxid
                              ? log->committed
                              : store->checkpoint.marker.zxid,
        .epoch_ends = log->epoch_ends,
        .epoch_ends_count = log->epoch_ends_count,
        .recovering = (store->state.flags & STATE_RECOVERING) != 0,
        .alone =
            (store->state.flags & STATE_ALONE) != 0 && log->members_count == 0,
        .data_id = store->state.data_id,
        .members = log->members,
        .members_count = log->members_count,
    };
    if (!empty) {
        store->durable.zxid_first = log->first;
    }
    memcpy(store->durable.cluster_id, store->state.cluster_id,
           sizeof(store->durable.cluster_id));
}

void store_measure(struct store *store)
{
    uint64_t data = file_dir_bytes(store->checkpoint_dir, NULL) +
                    (uint64_t)STATE_SLOTS * STATE_SIZE;

    __atomic_store_n(&store->data_bytes, data, __ATOMIC_RELAXED);
    __atomic_store_n(&store->log_bytes, log_bytes(&store->log),
                     __ATOMIC_RELAXED);
    __atomic_store_n(&store->damaged, store_kept_aside(store),
                     __ATOMIC_RELAXED);
}

int store_open(const struct store_options *options, struct store **store,
               char *error, size_t error_size)
{
    struct store *made = store_create(options);
    int err;

    *store = NULL;
    if (made == NULL) {
        (void)snprintf(error, error_size, "a directory's name is too long");
        return ERR_INVALID;
    }
    err = open_all(made);
    if (err != 0) {
        return store_refuse(made, err, error, error_size);
    }
    /* Give the checkpoint separate error state and counters, because it may be
     * used by another thread. */
    made->checkpoint_volume = made->volume;
    made->checkpoint_volume.counts = (struct volume_counts){0};
    made->checkpoint.volume = &made->checkpoint_volume;
    made->log.chapters = &made->chapters;
    if (options->history) {
        chapters_open(&made->chapters, &made->state, &made->log,
                      made->reserves[0].size,
                      made->reserves[made->dirs_count - 1].size);
        store_serve_history(made);
    }
    fill_durable(made);
    store_measure(made);
    *store = made;
    return 0;
}
