/* Moves or deletes the intact data of a stopped server, so that the server next
 * starts with empty directories. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/err.h"
#include "store/store_internal.h"

#define LEFT "left."

/* Chooses the subdirectories to move the data into, and writes their paths to
 * data and log. They are named "left.N", with the first N that is unused in
 * both the data and the log directory. Returns N. The name "damaged.N" is
 * avoided because operators treat it as a sign of corruption. */
static int choose_target_dirs(struct store_fs *fs, char *data, char *log,
                              uint64_t *number)
{
    char name[32];

    for (*number = 1;; ++*number) {
        (void)snprintf(name, sizeof(name), LEFT "%" PRIu64, *number);
        store_fs_join_path(data, fs->data_dir, name);
        store_fs_join_path(log, fs->log_dir, name);
        if (access(data, F_OK) == 0) {
            continue;
        }
        if (errno != ENOENT) {
            return store_fs_report_errno(fs, "open", data);
        }
        if (access(log, F_OK) != 0) {
            return errno == ENOENT ? 0 : store_fs_report_errno(fs, "open", log);
        }
    }
}

static int move_state_files(struct store_fs *fs, const char *kept)
{
    static const char *const names[] = {"state.0", "state.1", END_RECORD_NAME};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        char from[STORE_PATH_SIZE];
        char to[STORE_PATH_SIZE];

        store_fs_join_path(from, fs->data_dir, names[i]);
        store_fs_join_path(to, kept, names[i]);
        if (rename(from, to) != 0 && errno != ENOENT) {
            return store_fs_report_errno(fs, "rename", from);
        }
    }
    return file_sync_dir(fs, fs->data_dir);
}

int store_move_data_aside(const struct store_options *options, uint64_t *number,
                          char *error, size_t error_size)
{
    struct store *store = store_create(options);
    char data[STORE_PATH_SIZE];
    char log[STORE_PATH_SIZE];
    struct store_fs *fs;
    uint64_t next = 0;
    int err;

    if (store == NULL) {
        (void)snprintf(error, error_size, "directory path is too long");
        return ERR_INVALID;
    }
    fs = &store->fs;
    err = store_lock_dirs(store);
    err = err != 0 ? err : choose_target_dirs(fs, data, log, &next);
    if (err == 0) {
        err = store_move_files(store, fs->data_dir, data);
    }
    if (err == 0 && store->dirs_count == 2) {
        err = store_move_files(store, fs->log_dir, log);
    }
    if (err == 0 && number == NULL) {
        char spare[STORE_PATH_SIZE];

        /* The preallocated segment would count as a store's data. */
        store_fs_join_path(spare, fs->log_dir, "log.next");
        (void)unlink(spare); /* The file need not exist. */
    }
    /* Move the state files last. If the process crashes before this point, the
     * next start finds state files without data, and quarantines them as
     * corrupt. */
    err = err != 0 ? err : move_state_files(fs, data);
    if (err != 0) {
        return store_abort_open(store, err, error, error_size);
    }
    if (number != NULL) {
        *number = next;
    } else {
        /* Delete the data. Errors are ignored, because they only waste disk
         * space. */
        store_remove_moved_files(data);
        store_remove_moved_files(log);
    }
    store_destroy(store);
    return 0;
}

bool store_was_moved_aside(const char *dir)
{
    DIR *listing = opendir(dir);
    const char *name;
    bool found = false;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        found = found || strncmp(name, LEFT, strlen(LEFT)) == 0;
    }
    return found;
}

static bool is_member_data(const char *dir, const char *name)
{
    struct store_fs fs = {.read_only = true};
    struct state_found found;
    struct state state;

    store_fs_join_path(fs.data_dir, dir, name);
    return state_load(&fs, &state, &found) == 0 && state.server_id != 0 &&
           (state.flags & STATE_STANDALONE) == 0;
}

bool store_has_moved_member_data(const char *dir)
{
    DIR *listing = opendir(dir);
    const char *name;
    bool found = false;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        found = found || (strncmp(name, LEFT, strlen(LEFT)) == 0 &&
                          is_member_data(dir, name));
    }
    return found;
}
