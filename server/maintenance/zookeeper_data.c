/* Detects ZooKeeper's files in directories that hold no Corral data, and
 * detects interrupted imports. */
#include "server/maintenance/zookeeper_data.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "server/import/files/directory.h"
#include "server/import/import.h"
#include "server/process/operator.h"
#include "store/store.h"

#define OBSOLETE_MARKER "zookeeper.old"

/* Returns true if text is a hexadecimal zxid followed by one of the given
 * suffixes. */
static bool is_zxid_with_suffix(const char *text, const char *const *suffixes)
{
    size_t digits = strspn(text, "0123456789abcdefABCDEF");

    for (; digits > 0 && *suffixes != NULL; suffixes++) {
        if (strcmp(text + digits, *suffixes) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns true if the file starts with the magic number of a ZooKeeper log or
 * snapshot. An unreadable file also matches, because ZooKeeper often runs as a
 * different user. */
static bool has_magic(const char *path, const char *magic)
{
    FILE *file = fopen(path, "re");
    char start[4];
    bool same;

    if (file == NULL) {
        return true;
    }
    same = fread(start, 1, sizeof(start), file) == sizeof(start) &&
           memcmp(start, magic, sizeof(start)) == 0;
    (void)fclose(file); /* the file was only read */
    return same;
}

static const char *const plain[] = {"", NULL};

static bool is_zookeeper_file(const char *path, const char *name)
{
    static const char *const compressed[] = {".gz", ".snappy", NULL};

    if (text_starts_with(name, "log.")) {
        return is_zxid_with_suffix(name + 4, plain) && has_magic(path, "ZKLG");
    }
    return text_starts_with(name, "snapshot.") &&
           (is_zxid_with_suffix(name + 9, compressed) ||
            (is_zxid_with_suffix(name + 9, plain) && has_magic(path, "ZKSN")));
}

/* Returns the time at which ZooKeeper's files in data_dir were marked as
 * obsolete, or 0 if they never were. */
static time_t obsolete_marker_time(const char *data_dir)
{
    char *path = text_printf("%s/" OBSOLETE_MARKER, data_dir);
    struct stat status;
    time_t when = stat(path, &status) == 0 ? status.st_mtime : 0;

    mem_free(path);
    return when;
}

static bool is_modified_after(const char *path, time_t when)
{
    struct stat status;

    return stat(path, &status) != 0 || status.st_mtime > when;
}

/* Searches one directory for a ZooKeeper file that was modified after the given
 * time. Returns true and stores the name in path if it finds one. */
static bool find_in_directory(const char *directory, time_t after,
                              struct buf *path)
{
    DIR *dir = opendir(directory);
    const struct dirent *entry;
    bool found = false;

    if (dir == NULL) {
        return false;
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads this dir */
    while (!found && (entry = readdir(dir)) != NULL) {
        buf_clear(path);
        buf_printf(path, "%s/%s", directory, entry->d_name);
        found = is_zookeeper_file(buf_text(path), entry->d_name) &&
                is_modified_after(buf_text(path), after);
    }
    (void)closedir(dir);
    return found;
}

static bool find_zookeeper_file(const char *directory, time_t after,
                                struct buf *path)
{
    char *below = text_printf("%s/version-2", directory);
    bool found = find_in_directory(directory, after, path) ||
                 find_in_directory(below, after, path);

    mem_free(below);
    return found;
}

bool zookeeper_data_is_current(const char *data_dir, const char *log_dir)
{
    time_t after = obsolete_marker_time(data_dir);
    struct buf path = {0};
    bool found = find_zookeeper_file(data_dir, after, &path) ||
                 find_zookeeper_file(log_dir, after, &path);

    buf_deinit(&path);
    return found;
}

/* Appends the remedy for a directory that has only ZooKeeper's file `path`. */
static void describe_remedy(const char *data_dir, const char *log_dir,
                            const char *path, struct buf *what)
{
    struct buf undo = {0};

    buf_printf(what, "found ZooKeeper data in %.255s but no Corral data", path);
    if (apache_directory_is_locked_out(data_dir, log_dir, &undo)) {
        buf_printf(what,
                   ", although Corral has replaced ZooKeeper here. To start "
                   "without data and resynchronize from any other servers, "
                   "move version-2 out of dataDir and dataLogDir. To use "
                   "ZooKeeper's files, which "
                   "lack all later writes, first run: %s",
                   buf_text(&undo));
    } else {
        buf_printf(what,
                   ", so clients would see an empty tree. To import the data, "
                   "stop ZooKeeper and run 'corrald --import %.255s' with this "
                   "zoo.cfg. To start with an empty tree, move ZooKeeper's "
                   "files elsewhere",
                   data_dir);
    }
    buf_deinit(&undo);
}

bool zookeeper_data_find(const char *data_dir, const char *log_dir,
                         struct buf *what)
{
    time_t after = obsolete_marker_time(data_dir);
    struct buf path = {0};
    bool found = false;

    if (import_was_interrupted(data_dir)) {
        buf_printf(what,
                   "an import into %.255s was interrupted: run 'corrald "
                   "--import' again, or remove %.255s/" IMPORT_DIR
                   " to start with an empty tree",
                   data_dir, data_dir);
        found = true;
    } else if (!store_exists_in_dir(data_dir) &&
               !store_exists_in_dir(log_dir) &&
               (find_zookeeper_file(data_dir, after, &path) ||
                find_zookeeper_file(log_dir, after, &path))) {
        describe_remedy(data_dir, log_dir, buf_text(&path), what);
        found = true;
    }
    buf_deinit(&path);
    return found;
}

int zookeeper_data_mark_obsolete(const char *data_dir)
{
    char *path = text_printf("%s/" OBSOLETE_MARKER, data_dir);
    FILE *file;
    int err = 0;

    (void)unlink(path); /* recreate the marker to update its time */
    file = fopen(path, "we");
    if (file == NULL || fclose(file) != 0) {
        err = ERR_IO;
    }
    mem_free(path);
    return err;
}

bool zookeeper_data_needs_import(const char *data_dir, const char *log_dir)
{
    char *ours = text_printf("%s/" OPERATOR_FILE, data_dir);
    struct buf what = {0};
    bool new = access(ours, F_OK) != 0 &&
               !apache_directory_is_locked_out(data_dir, log_dir, NULL) &&
               zookeeper_data_find(data_dir, log_dir, &what);

    buf_deinit(&what);
    mem_free(ours);
    return new;
}

/* Returns the time at which Corral last wrote to the directories, or 0 if it
 * never did. */
static time_t last_corral_write_time(const char *data_dir, const char *log_dir)
{
    char *path = text_printf("%s/lock", data_dir);
    struct stat status;
    time_t last = stat(path, &status) == 0 ? status.st_mtime : 0;
    DIR *dir = last != 0 ? opendir(log_dir) : NULL;
    const struct dirent *entry;

    mem_free(path);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread reads this dir */
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        path = text_printf("%s/%s", log_dir, entry->d_name);
        if (text_starts_with(entry->d_name, "log.") &&
            !is_zookeeper_file(path, entry->d_name) &&
            is_modified_after(path, last) && stat(path, &status) == 0) {
            last = status.st_mtime;
        }
        mem_free(path);
    }
    if (dir != NULL) {
        (void)closedir(dir);
    }
    return last;
}

/* Returns the earlier of `time` and the time at which a file of the lockout was
 * written. The lockout does not stop a ZooKeeper that was already running. */
static time_t before_lockout(const char *dir, const char *name, time_t time)
{
    char *path = text_printf("%s/version-2/%s", dir, name);
    struct stat status;

    if (stat(path, &status) == 0 && status.st_mtime < time) {
        time = status.st_mtime;
    }
    mem_free(path);
    return time;
}

bool zookeeper_data_is_newer(const char *data_dir, const char *log_dir,
                             struct buf *what)
{
    time_t after = last_corral_write_time(data_dir, log_dir);
    struct buf path = {0};
    bool newer;

    after = before_lockout(data_dir, APACHE_LOCKOUT_SAVED_EPOCH, after);
    after = before_lockout(data_dir, APACHE_LOCKOUT_LOG, after);
    after = before_lockout(log_dir, APACHE_LOCKOUT_LOG, after);
    newer = after != 0 && (find_zookeeper_file(data_dir, after, &path) ||
                           find_zookeeper_file(log_dir, after, &path));
    if (newer) {
        buf_printf(
            what,
            "%.255s has changed since Corral took over, so ZooKeeper has "
            "run here more recently. To import ZooKeeper's data, first "
            "move everything except version-2 and myid out of %.255s and "
            "%.255s. To keep Corral's data, move version-2 out of both "
            "directories",
            buf_text(&path), data_dir, log_dir);
    }
    buf_deinit(&path);
    return newer;
}
