/* Quarantines corrupt data, so that a snapshot from another server can replace
 * it. The files are moved to DIR/damaged.N. If no snapshot arrives, an operator
 * can restore them with corrald --new-ensemble.
 *
 * A flag is set in the state files first, so that the next start completes a
 * quarantine that a crash has interrupted. Otherwise the remaining files could
 * be mistaken for a valid but shorter log.
 *
 * Intact data that contains transactions which the ensemble has lost is
 * preserved in DIR/lost.N instead. The server keeps using that data until a
 * snapshot replaces it, so only immutable files are hard-linked, and the other
 * files are copied. Only an operator deletes a complete directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/log.h"
#include "store/owner.h"
#include "store/store_internal.h"

#define DAMAGED "damaged."
#define LOST "lost."
#define DIVERGED "diverged"
/* Leave space for the copy, for the snapshot and for a merge. */
#define DIVERGED_SPACE_FACTOR 4
enum { QUARANTINE_DIRS_MAX = 3 };

/* Returns true if name is a checkpoint directory or a log segment. Other files
 * in the directory, such as myid, must not be quarantined. */
static bool should_quarantine(const char *name)
{
    uint32_t generation;
    zxid_t first;

    return checkpoint_is_dir_name(name) ||
           log_parse_name(name, &generation, &first);
}

static void quarantine_dir_path(const char *dir, const char *prefix,
                                uint64_t number, char *path)
{
    char name[32];

    (void)snprintf(name, sizeof(name), "%s%" PRIu64, prefix, number);
    store_fs_join_path(path, dir, name);
}

/* Sets *found to true if a quarantine directory contains data. On failure,
 * returns false and sets errno. */
static bool find_quarantined_data(const char *dir, const char *prefix,
                                  uint64_t number, bool *found)
{
    char path[STORE_PATH_SIZE];
    const char *name;
    DIR *listing;

    quarantine_dir_path(dir, prefix, number, path);
    listing = opendir(path);
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        *found = *found || should_quarantine(name);
    }
    return file_listing_is_complete();
}

/* Returns the N in a name that consists of the prefix and N, or 0 if the name
 * has another form. */
static uint64_t parse_quarantine_number(const char *name, const char *prefix)
{
    size_t len = strlen(prefix);
    char *end;
    uint64_t number;

    if (strncmp(name, prefix, len) != 0 || name[len] < '1' || name[len] > '9') {
        return 0;
    }
    number = strtoull(name + len, &end, 10);
    return *end == '\0' ? number : 0;
}

/* Raises *max to the highest quarantine number in dir. On failure, returns
 * false and sets errno. */
static bool find_highest_quarantine_number(const char *dir, const char *prefix,
                                           uint64_t *max)
{
    const char *name;
    DIR *listing = opendir(dir);

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        uint64_t number = parse_quarantine_number(name, prefix);

        *max = number > *max ? number : *max;
    }
    return file_listing_is_complete();
}

/* Finds the N of the newest directory with the prefix, or 0, and whether it
 * contains data. On failure, returns false and sets errno. */
static bool find_last_quarantine(const struct store_fs *fs, const char *prefix,
                                 uint64_t *number, bool *has_data)
{
    *number = 0;
    *has_data = false;
    return find_highest_quarantine_number(fs->data_dir, prefix, number) &&
           find_highest_quarantine_number(fs->log_dir, prefix, number) &&
           (*number == 0 ||
            (find_quarantined_data(fs->data_dir, prefix, *number, has_data) &&
             find_quarantined_data(fs->log_dir, prefix, *number, has_data)));
}

static uint64_t last_quarantine_number(const struct store_fs *fs,
                                       const char *prefix)
{
    uint64_t number;
    bool has_data;

    /* Ignore errors, because the result is only reported to operators. */
    (void)find_last_quarantine(fs, prefix, &number, &has_data);
    return has_data ? number : 0;
}

uint64_t store_last_quarantine_number(const struct store *store)
{
    return last_quarantine_number(&store->fs, DAMAGED);
}

uint64_t store_last_lost_number(const struct store *store)
{
    return last_quarantine_number(&store->fs, LOST);
}

/* Returns the N of the quarantine directory to use next. Reuses the newest
 * directory if it contains no data, so that repeated failed starts do not cause
 * older quarantined data to be deleted. On failure, returns 0 and sets errno,
 * because a guess could overwrite quarantined data. */
static uint64_t next_quarantine_number(const struct store_fs *fs,
                                       const char *prefix)
{
    uint64_t number;
    bool has_data;

    if (!find_last_quarantine(fs, prefix, &number, &has_data)) {
        return 0;
    }
    return number == 0 || has_data ? number + 1 : number;
}

/* Records in the state files that a quarantine is in progress. Preserves the
 * accepted epoch, which is a promise to other servers, and resets the current
 * epoch. */
static int set_quarantine_flag(struct store *store)
{
    struct store_fs *fs = &store->fs;
    struct state *state = &store->state;
    int err = 0;

    if ((state->flags & STATE_QUARANTINING) != 0) {
        return 0; /* The flag was set before the last exit or crash. */
    }
    if (state->generation == 0) {
        err = state_init_new(fs, state); /* Neither state file was readable. */
    }
    if (state->epoch_accepted < state->epoch_current) {
        state->epoch_accepted = state->epoch_current;
    }
    state->epoch_current = 0;
    state->flags |= STATE_RECOVERING | STATE_QUARANTINING;
    if (err == 0) {
        err = state_write(fs, state);
    }
    return err != 0 ? err : file_sync_dir(fs, fs->data_dir);
}

/* Copies the state files and the end record into the quarantine directory,
 * because the data cannot be restored without them. Does not overwrite a copy
 * that was made before the quarantine flag was set, because that copy has the
 * original contents. Returns ERR_IO if a state file cannot be copied. */
static int copy_state_files(struct store *store, const char *to)
{
    static const char *const names[] = {"state.0", "state.1", END_RECORD_NAME};
    int how = (store->state.flags & STATE_QUARANTINING) != 0 ? O_EXCL : O_TRUNC;

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        char path[STORE_PATH_SIZE];
        uint8_t bytes[STATE_SIZE];
        size_t len;
        int in, out, err;

        store_fs_join_path(path, store->fs.data_dir, names[i]);
        in = open(path, O_RDONLY | O_CLOEXEC);
        if (in < 0 && errno == ENOENT) {
            continue;
        }
        if (in < 0) {
            return store_fs_report_errno(&store->fs, "open", path);
        }
        err = file_read(&store->fs, in, path, bytes, sizeof(bytes), 0, &len);
        (void)close(in); /* Nothing was written, so ignore errors. */
        if (err != 0) {
            return err;
        }
        store_fs_join_path(path, to, names[i]);
        out = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | how, 0600);
        if (out >= 0) {
            owner_inherit_from_parent(path);
            err = file_write(&store->fs, out, path, slice_make(bytes, len), 0);
            err = err != 0 ? err : file_sync_all(&store->fs, out, path);
            (void)close(out);
        } else if (errno != EEXIST) {
            err = store_fs_report_errno(&store->fs, "create", path);
        }
        if (err != 0) {
            return err;
        }
    }
    return file_sync_dir(&store->fs, to);
}

int store_move_files(struct store *store, const char *dir, const char *kept)
{
    struct store_fs *fs = &store->fs;
    const char *name;
    int err = file_make_dir(fs, kept);
    DIR *listing;

    if (err != 0) {
        return err;
    }
    listing = opendir(dir);
    if (listing == NULL) {
        return store_fs_report_errno(fs, "open", dir);
    }
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char from[STORE_PATH_SIZE];
        char to[STORE_PATH_SIZE];

        if (err != 0 || !should_quarantine(name)) {
            continue;
        }
        store_fs_join_path(from, dir, name);
        store_fs_join_path(to, kept, name);
        if (rename(from, to) != 0) {
            err = store_fs_report_errno(fs, "rename", from);
        }
    }
    err = err != 0 ? err : file_check_listing(fs, dir);
    err = err != 0 ? err : file_sync_dir(fs, kept);
    return err != 0 ? err : file_sync_dir(fs, dir);
}

/* Writes the state files of a new, empty generation that is waiting for a
 * snapshot. */
static int begin_empty_generation(struct store *store)
{
    struct store_fs *fs = &store->fs;
    struct state *state = &store->state;
    struct state next;
    int err = state_init_new(fs, &next);

    if (err != 0) {
        return err;
    }
    /* Keep a newer format, because the history may still depend on it. */
    next.format = state->format > next.format ? state->format : next.format;
    next.sequence = state->sequence;
    next.epoch_accepted = state->epoch_accepted;
    next.server_id = store->options.server_id != 0 ? store->options.server_id
                                                   : state->server_id;
    memcpy(next.cluster_id, state->cluster_id, sizeof(next.cluster_id));
    /* Keep the data ID, because the server's epoch promises are preserved. */
    next.data_id = state->data_id;
    /* Start a new generation of files, so that any log or checkpoint files of
     * the old generation that reappear after a crash are ignored. */
    next.generation = state->generation + 1;
    next.flags = STATE_RECOVERING;
    err = state_write(fs, &next);
    *state = next;
    return err != 0 ? err : file_sync_dir(fs, fs->data_dir);
}

void store_remove_moved_files(const char *path)
{
    const char *name;
    DIR *listing = opendir(path);

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char below[STORE_PATH_SIZE];

        if (checkpoint_is_dir_name(name)) {
            store_fs_join_path(below, path, name);
            file_remove_dir(below);
        }
    }
    /* This deletes the remaining files and then the directory. */
    file_remove_dir(path);
}

/* Reads the state files in damaged.N. Returns false if they are unreadable. */
static bool load_quarantined_state(const struct store *store, uint64_t number,
                                   struct state *state)
{
    struct store_fs fs = {.read_only = true};
    struct state_found found;

    quarantine_dir_path(store->fs.data_dir, DAMAGED, number, fs.data_dir);
    return state_load(&fs, state, &found) == 0;
}

/* Returns the N of the newest directory damaged.N that was not left by an
 * interrupted quarantine or resynchronization, and reads that directory's state
 * files. Returns 0 if there is no such directory. */
static uint64_t find_last_complete_data(const struct store *store,
                                        struct state *state)
{
    DIR *listing = opendir(store->fs.data_dir);
    uint64_t last = 0;
    const char *name;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        uint64_t number = parse_quarantine_number(name, DAMAGED);
        struct state found;

        if (number > last && load_quarantined_state(store, number, &found) &&
            found.epoch_current != 0 &&
            (found.flags & (STATE_RECOVERING | STATE_QUARANTINING)) == 0) {
            last = number;
            *state = found;
        }
    }
    return last;
}

/* Deletes all quarantine directories except number `needed` and the newest
 * QUARANTINE_DIRS_MAX. Errors are ignored, because leftover directories only
 * waste disk space. */
static void remove_old_quarantine_dirs(const char *dir, uint64_t newest,
                                       uint64_t needed)
{
    const char *name;
    DIR *listing = opendir(dir);

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        uint64_t number = parse_quarantine_number(name, DAMAGED);
        char path[STORE_PATH_SIZE];

        if (number != 0 && number != needed &&
            number + QUARANTINE_DIRS_MAX <= newest) {
            store_fs_join_path(path, dir, name);
            store_remove_moved_files(path);
        }
    }
}

int store_quarantine(struct store *store)
{
    struct store_fs *fs = &store->fs;
    uint64_t number = next_quarantine_number(fs, DAMAGED);
    char path[STORE_PATH_SIZE];
    struct log_line line;
    int err;

    if (number == 0) {
        fs->err = 0; /* Report this error instead of the corruption. */
        return store_fs_report_errno(fs, "find the quarantine directories in",
                                     fs->data_dir);
    }
    quarantine_dir_path(fs->data_dir, DAMAGED, number, path);
    log_begin(&line, LOG_WARN, "damage_set_aside");
    /* The flag does not record a cause, so do not report corruption. */
    log_text(&line, "reason",
             (store->state.flags & STATE_QUARANTINING) != 0
                 ? "an earlier run marked the data as corrupt, or as obsolete "
                   "if that run logged the event replaced"
                 : fs->failure);
    log_text(&line, "kept", path);
    log_text(&line, "note",
             "only if the other servers can never form a quorum, run 'corrald "
             "--new-ensemble' to recover this data");
    log_end(&line);
    fs->err = 0;
    fs->failure[0] = '\0';

    err = file_make_dir(fs, path);
    err = err != 0 ? err : copy_state_files(store, path);
    err = err != 0 ? err : set_quarantine_flag(store);
    for (size_t i = 0; i < store->dirs_count && err == 0; i++) {
        const char *dir = i == 0 ? fs->data_dir : fs->log_dir;

        quarantine_dir_path(dir, DAMAGED, number, path);
        err = store_move_files(store, dir, path);
    }
    if (err == 0) {
        err = begin_empty_generation(store);
    }
    if (err == 0 && number > QUARANTINE_DIRS_MAX) {
        struct state state;
        uint64_t needed = find_last_complete_data(store, &state);

        for (size_t i = 0; i < store->dirs_count; i++) {
            remove_old_quarantine_dirs(i == 0 ? fs->data_dir : fs->log_dir,
                                       number, needed);
        }
    }
    return err;
}

/* Moves the data from damaged.N into the given directories. */
static int move_out_of_quarantine(struct store *store, uint64_t number,
                                  const char *data_dir, const char *log_dir)
{
    struct store_fs *fs = &store->fs;
    int err = 0;

    for (size_t i = 0; i < store->dirs_count && err == 0; i++) {
        char from[STORE_PATH_SIZE];

        quarantine_dir_path(i == 0 ? fs->data_dir : fs->log_dir, DAMAGED,
                            number, from);
        err = file_make_dir(fs, from);
        err = err != 0
                  ? err
                  : store_move_files(store, from, i == 0 ? data_dir : log_dir);
    }
    return err;
}

int store_find_quarantined(struct store *store, char *data_dir, char *log_dir)
{
    const struct state *live = &store->state;
    struct state state, later;
    uint64_t number = find_last_complete_data(store, &state);
    uint64_t newest = store_last_quarantine_number(store);
    bool has_log = false;
    int err = 0;

    /* Reject data from another disk or ensemble, and data that was quarantined
     * before the last completed resynchronization. */
    if (number == 0 || (live->flags & STATE_RECOVERING) == 0 ||
        (state.data_id != 0 && state.data_id != live->data_id) ||
        memcmp(state.cluster_id, live->cluster_id, sizeof(state.cluster_id)) !=
            0 ||
        (live->base == 0 && state.generation + 1 < live->generation &&
         !(newest > number && load_quarantined_state(store, newest, &later)))) {
        return ERR_NOT_FOUND;
    }
    store->restorable = number;
    quarantine_dir_path(store->fs.data_dir, DAMAGED, number, data_dir);
    quarantine_dir_path(store->fs.log_dir, DAMAGED, number, log_dir);
    /* An interrupted quarantine continues in the next directory. */
    for (uint64_t n = newest;
         n > number && n + QUARANTINE_DIRS_MAX > newest && err == 0; n--) {
        if (load_quarantined_state(store, n, &later) &&
            later.salt == state.salt) {
            err = move_out_of_quarantine(store, n, data_dir, log_dir);
        }
    }
    /* The quarantine did not move the log if the log volume was not mounted. */
    if (err == 0 && store->dirs_count == 2 && store->log.count == 0 &&
        find_quarantined_data(store->fs.log_dir, DAMAGED, number, &has_log) &&
        !has_log) {
        err = store_move_files(store, store->fs.log_dir, log_dir);
    }
    return err;
}

/* Deletes the checkpoints and the log segments in dir. */
static int remove_data_files(struct store_fs *fs, const char *dir)
{
    DIR *listing = opendir(dir);
    const char *name;
    int err = 0;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char path[STORE_PATH_SIZE];

        if (err == 0 && should_quarantine(name)) {
            store_fs_join_path(path, dir, name);
            if (checkpoint_is_dir_name(name)) {
                file_remove_dir(path);
            }
            err = file_unlink(fs, path);
        }
    }
    err = err != 0 ? err : file_check_listing(fs, dir);
    return err != 0 ? err : file_sync_dir(fs, dir);
}

int store_begin_restore(struct store *store)
{
    struct store_fs *fs = &store->fs;
    struct state state;
    int err;

    if (!load_quarantined_state(store, store->restorable, &state)) {
        return store_fs_report_error(fs, fs->data_dir,
                                     "cannot read the quarantined state files");
    }
    /* Preserve any epoch that the server has accepted since the quarantine. */
    state.epoch_accepted = store->state.epoch_accepted;
    state.sequence = store->state.sequence;
    state.data_id = store->state.data_id;
    state.flags |= STATE_QUARANTINING;
    err = remove_data_files(fs, fs->data_dir);
    err = err != 0 ? err : remove_data_files(fs, fs->log_dir);
    err = err != 0 ? err : state_write(fs, &state);
    return err != 0 ? err
                    : move_out_of_quarantine(store, store->restorable,
                                             fs->data_dir, fs->log_dir);
}

int store_finish_restore(struct store *store)
{
    struct store_fs *fs = &store->fs;
    int err;

    store->state.flags &= ~STATE_QUARANTINING;
    err = state_write(fs, &store->state);
    for (size_t i = 0; i < store->dirs_count && err == 0; i++) {
        char path[STORE_PATH_SIZE];

        quarantine_dir_path(i == 0 ? fs->data_dir : fs->log_dir, DAMAGED,
                            store->restorable, path);
        file_remove_dir(path);
    }
    store->restoring = false;
    return err;
}

/* Sets the quarantine flag, after copying the state files to the quarantine
 * directory. The next start moves the log and the checkpoint there. */
static int mark_for_quarantine(struct store *store)
{
    const struct store_fs *fs = &store->fs;
    char path[STORE_PATH_SIZE];
    uint64_t number;

    /* Set the flag even if the copy fails, because the corrupt data must not be
     * used again. The next start then copies the state files. */
    number = next_quarantine_number(fs, DAMAGED);
    quarantine_dir_path(fs->data_dir, DAMAGED, number, path);
    if (number != 0 && (store->state.flags & STATE_QUARANTINING) == 0 &&
        (mkdir(path, 0700) == 0 || errno == EEXIST)) {
        owner_inherit_from_parent(path);
        (void)copy_state_files(store, path);
    }
    return set_quarantine_flag(store);
}

int store_mark_corrupt(struct store *store)
{
    return store->options.quarantine ? mark_for_quarantine(store) : 0;
}

int store_mark_replaced(struct store *store)
{
    return mark_for_quarantine(store);
}

/* Creates a hard link to the file in dir, under the same name. */
static int link_into_dir(struct store_fs *fs, const char *file, const char *dir)
{
    char to[STORE_PATH_SIZE];

    store_fs_join_path(to, dir, strrchr(file, '/') + 1);
    return link(file, to) == 0
               ? 0
               : store_fs_report_errno(fs, "create hard link", to);
}

/* Copies the first `size` bytes of the file into dir, under the same name. */
static int copy_into_dir(struct store_fs *fs, const char *file, uint64_t size,
                         const char *dir)
{
    char to[STORE_PATH_SIZE];

    store_fs_join_path(to, dir, strrchr(file, '/') + 1);
    return file_copy(fs, file, to, size, true);
}

/* Returns true if the log can never write to the segment again. A truncation
 * can make an earlier segment the last one, but never removes a record that the
 * checkpoint includes. */
static bool segment_is_immutable(const struct log *log, size_t index)
{
    return index + 1 < log->count &&
           log->segments[index + 1].before < log->checkpoint;
}

static int preserve_log(struct store *store, const char *kept)
{
    const struct log *log = &store->log;
    int err = file_make_dir(&store->fs, kept);

    for (size_t i = 0; i < log->count && err == 0; i++) {
        char path[STORE_PATH_SIZE];

        log_segment_path(log, &log->segments[i], path);
        err = segment_is_immutable(log, i)
                  ? link_into_dir(&store->fs, path, kept)
                  : copy_into_dir(&store->fs, path, log->segments[i].end, kept);
    }
    return err != 0 ? err : file_sync_dir(&store->fs, kept);
}

static int link_checkpoint(struct store *store, const char *kept)
{
    const struct checkpoint_files *live = &store->checkpoint.live;
    char dir[STORE_PATH_SIZE];
    int err;

    store_fs_join_path(dir, kept, strrchr(live->dir, '/') + 1);
    err = file_make_dir(&store->fs, dir);
    for (size_t i = 0; i < live->count && err == 0; i++) {
        err = link_into_dir(&store->fs, live->runs[i]->path, dir);
    }
    return err != 0 ? err : file_sync_dir(&store->fs, dir);
}

/* Writes durable state files into `kept`. They cannot be hard links, because
 * the server overwrites its state files in place. */
static int write_state_files(struct store *store, const char *kept)
{
    struct store_fs fs = {.sync = store->fs.sync};
    struct state state = store->state;

    /* The flag is set during a restore, but the copy is complete. */
    state.flags &= ~STATE_QUARANTINING;
    memcpy(fs.data_dir, kept, strlen(kept) + 1);
    if (state_write(&fs, &state) != 0) {
        store->fs.sync_failed |= fs.sync_failed;
        return store_fs_report_error(&store->fs, kept, fs.failure);
    }
    return file_sync_dir(&store->fs, kept);
}

/* Deletes a failed attempt, so that copies do not accumulate over restarts. */
static void remove_incomplete(const struct store *store, const char *data,
                              const char *log)
{
    char checkpoint[STORE_PATH_SIZE];

    store_fs_join_path(checkpoint, data,
                       strrchr(store->checkpoint.live.dir, '/') + 1);
    file_remove_dir(checkpoint);
    file_remove_dir(data);
    file_remove_dir(log);
}

static bool has_free_space(struct store *store, uint64_t bytes)
{
    for (size_t i = 0; i < store->dirs_count; i++) {
        if (reserve_disk_free_bytes(&store->reserves[i]) <
            bytes + store->options.reserve_size) {
            return false;
        }
    }
    return true;
}

/* Keeps a complete copy of the data in the given directories, or nothing. */
static int preserve_data(struct store *store, const char *data, const char *log)
{
    struct store_fs *fs = &store->fs;
    int err = preserve_log(store, log);

    err = err != 0 ? err : link_checkpoint(store, data);
    err = err != 0 ? err : write_state_files(store, data);
    err = err != 0 ? err : file_sync_dir(fs, fs->log_dir);
    err = err != 0 ? err : file_sync_dir(fs, fs->data_dir);
    if (err != 0) {
        remove_incomplete(store, data, log);
    }
    return err;
}

int store_keep_diverged_data(struct store *store)
{
    struct store_fs *fs = &store->fs;
    char data[STORE_PATH_SIZE], log[STORE_PATH_SIZE];
    uint64_t size =
        file_dir_bytes(store->checkpoint_dir, NULL) + log_bytes(&store->log);
    struct log_line line;

    store_fs_join_path(data, fs->data_dir, DIVERGED);
    store_fs_join_path(log, fs->log_dir, DIVERGED);
    log_begin(&line, LOG_WARN, "diverged_data_kept");
    if (access(data, F_OK) == 0 || access(log, F_OK) == 0) {
        log_text(&line, "error", "the directory holds an earlier copy");
    } else if (!has_free_space(store, DIVERGED_SPACE_FACTOR * size)) {
        log_text(&line, "error", "too little free disk space");
    } else if (preserve_data(store, data, log) != 0) {
        if (fs->sync_failed) {
            return ERR_IO;
        }
        log_text(&line, "error", fs->failure);
        fs->err = 0;
        fs->failure[0] = '\0';
    }
    log_text(&line, "dir", data);
    log_end(&line);
    return 0;
}

int store_quarantine_lost_txns(struct store *store)
{
    struct store_fs *fs = &store->fs;
    uint64_t number = next_quarantine_number(fs, LOST);
    char data[STORE_PATH_SIZE], log[STORE_PATH_SIZE];
    struct log_line line;
    int err;

    if (number == 0) {
        return store_fs_report_errno(fs, "find the quarantine directories in",
                                     fs->data_dir);
    }
    quarantine_dir_path(fs->data_dir, LOST, number, data);
    quarantine_dir_path(fs->log_dir, LOST, number, log);
    err = preserve_data(store, data, log);
    if (err != 0) {
        return err;
    }
    __atomic_store_n(&store->lost, number, __ATOMIC_RELAXED);
    log_begin(&line, LOG_ERROR, "lost_writes_quarantined");
    log_text(
        &line, "reason",
        "this server has committed transactions that the ensemble has lost");
    log_text(&line, "kept", data);
    log_end(&line);
    return 0;
}
