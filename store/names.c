/* Recognizes the files of a store by their names. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/portable.h"
#include "base/text.h"
#include "base/text_file.h"
#include "store/checkpoint.h"
#include "store/end_record.h"
#include "store/log.h"
#include "store/store.h"

#define PID_SIZE_MAX 24

bool log_parse_name(const char *name, uint32_t *generation, zxid_t *first)
{
    char again[64];

    if (sscanf(name, "log.%" SCNu32 ".%" SCNx64, // NOLINT(cert-err34-c)
               generation, first) != 2) {
        return false;
    }
    (void)snprintf(again, sizeof(again), "log.%" PRIu32 ".%" PRIx64,
                   *generation, *first);
    return strcmp(again, name) == 0;
}

/* Returns true if name has the form log.GENERATION.ZXID. The names of
 * ZooKeeper's log files do not match, because they contain no generation. */
static bool is_segment_name(const char *name)
{
    const char *zxid =
        text_starts_with(name, "log.") ? strchr(name + 4, '.') : NULL;
    size_t digits =
        zxid != NULL ? strspn(zxid + 1, "0123456789abcdefABCDEF") : 0;

    return digits > 0 && zxid[1 + digits] == '\0';
}

int store_find_in_dir(const char *dir)
{
    DIR *listing = opendir(dir);
    const char *name;
    bool found = false;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        found = found || text_starts_with(name, "state.") ||
                text_starts_with(name, "checkpoint") ||
                text_starts_with(name, "damaged.") ||
                strcmp(name, "log.next") == 0 || is_segment_name(name);
    }
    return found || file_listing_is_complete() ? found : ERR_IO;
}

bool store_exists_in_dir(const char *dir)
{
    return store_find_in_dir(dir) > 0;
}

bool store_dir_is_unreadable(const char *dir, char *text, size_t size)
{
    if (store_find_in_dir(dir) >= 0) {
        return false;
    }
    (void)snprintf(text, size, "cannot read directory %.300s: %s%s", dir,
                   errno_text(errno),
                   errno == EACCES
                       ? " (run the command as the server's user or as root)"
                       : "");
    return true;
}

/* Returns true if the file is empty or contains only a process ID. Also accepts
 * NUL bytes, which a power failure can leave in the file. */
static bool is_lock_file(const char *path, const struct stat *status)
{
    struct buf bytes = {0};
    bool valid = S_ISREG(status->st_mode) && status->st_size <= PID_SIZE_MAX;

    /* If the file is unreadable, taking the lock reports the error. */
    if (valid && text_file_read_raw(path, PID_SIZE_MAX, &bytes) == 0) {
        for (size_t i = 0; i < bytes.len; i++) {
            valid &= strchr("0123456789\n", bytes.data[i]) != NULL;
        }
    }
    buf_deinit(&bytes);
    return valid;
}

static bool is_state_file_name(const char *name)
{
    return strcmp(name, "state.0") == 0 || strcmp(name, "state.1") == 0;
}

/* Returns true if a store may overwrite or remove a file with this name. */
static bool is_reserved_name(const char *name)
{
    return strcmp(name, "lock") == 0 || strcmp(name, "reserve") == 0 ||
           strcmp(name, "log.next") == 0 ||
           strcmp(name, END_RECORD_NAME) == 0 ||
           strcmp(name, "checkpoint.copy") == 0 || checkpoint_is_dir_name(name);
}

int store_find_foreign_file(const char *dir, char *path, size_t size)
{
    struct stat status;
    bool found = false, used = false;
    const char *name;
    DIR *listing;

    /* A store creates its lock before any other file and never removes it. */
    (void)snprintf(path, size, "%s/lock", dir);
    if (lstat(path, &status) == 0 && is_lock_file(path, &status)) {
        return 0;
    }
    listing = opendir(dir);
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        used |= is_state_file_name(name) || is_segment_name(name);
        if (is_reserved_name(name)) {
            (void)snprintf(path, size, "%s/%s", dir, name);
            found = true;
        }
    }
    if (used) {
        return 0;
    }
    return file_listing_is_complete() ? found : ERR_IO;
}

bool store_owns_directory(const char *dir)
{
    DIR *listing = opendir(dir);
    bool owned = listing != NULL;
    char path[STORE_PATH_SIZE];
    const char *name;

    while ((name = file_next_dir_entry(&listing)) != NULL) {
        owned &= strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
                 is_reserved_name(name) || is_state_file_name(name) ||
                 is_segment_name(name);
    }
    return owned && file_listing_is_complete() &&
           store_find_foreign_file(dir, path, sizeof(path)) == 0;
}
