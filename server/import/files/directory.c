/* Lists the snapshots and logs in a ZooKeeper data directory and reads its
 * epoch files. */
#include "server/import/files/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"

/* Returns the path DIR/version-2 if it exists, and otherwise DIR. The caller
 * must free the result. */
static char *resolve_version_dir(const char *dir)
{
    char *below = text_printf("%s/version-2", dir);

    if (access(below, F_OK) == 0) {
        return below;
    }
    mem_free(below);
    return mem_copy_text(dir);
}

static void free_names(struct apache_name *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        mem_free(names[i].path);
    }
    mem_free(names);
}

void apache_directory_deinit(struct apache_directory *directory)
{
    free_names(directory->snapshots, directory->snapshots_count);
    free_names(directory->logs, directory->logs_count);
    *directory = (struct apache_directory){0};
}

/* Parses a file name that consists of prefix and a hexadecimal zxid. A
 * snapshot's name may also end in .gz or .snappy. */
static bool parse_file_zxid(const char *name, const char *prefix, zxid_t *zxid)
{
    char *end;

    if (strncmp(name, prefix, strlen(prefix)) != 0) {
        return false;
    }
    name += strlen(prefix);
    if (strspn(name, "0123456789abcdefABCDEF") == 0) {
        return false;
    }
    errno = 0;
    *zxid = strtoull(name, &end, 16);
    return errno == 0 && (*end == '\0' ||
                          (prefix[0] == 's' && (strcmp(end, ".gz") == 0 ||
                                                strcmp(end, ".snappy") == 0)));
}

static int compare_by_zxid(const void *left, const void *right)
{
    zxid_t a = ((const struct apache_name *)left)->zxid;
    zxid_t b = ((const struct apache_name *)right)->zxid;

    return a < b ? -1 : a > b;
}

static int list_files_with_prefix(const char *dir, const char *prefix,
                                  struct apache_name **names, size_t *count,
                                  char text[APACHE_TEXT_SIZE])
{
    DIR *listing = opendir(dir);
    const struct dirent *entry;
    size_t capacity = 0;
    zxid_t zxid;

    if (listing == NULL) {
        (void)snprintf(text, APACHE_TEXT_SIZE, "%s: %s", dir,
                       errno_text(errno));
        return ERR_IO;
    }
    for (;;) {
        errno = 0;
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): nobody else reads this dir */
        entry = readdir(listing);
        if (entry == NULL) {
            break;
        }
        if (parse_file_zxid(entry->d_name, prefix, &zxid)) {
            *names = mem_grow(*names, &capacity, *count + 1, sizeof(**names));
            (*names)[(*count)++] = (struct apache_name){
                text_printf("%s/%s", dir, entry->d_name), zxid};
        }
    }
    /* Fail after an incomplete listing, because nothing else would reveal that
     * the newest log is missing. */
    if (errno != 0) {
        (void)snprintf(text, APACHE_TEXT_SIZE, "%s: %s", dir,
                       errno_text(errno));
        (void)closedir(listing);
        return ERR_IO;
    }
    (void)closedir(listing);
    if (*count > 0) {
        qsort(*names, *count, sizeof(**names), compare_by_zxid);
    }
    return 0;
}

static void reverse_names(struct apache_name *names, size_t count)
{
    for (size_t i = 0; i < count / 2; i++) {
        struct apache_name name = names[i];

        names[i] = names[count - 1 - i];
        names[count - 1 - i] = name;
    }
}

/* Reads an epoch file. A missing or empty file means epoch 0. Any other problem
 * is an error, because an epoch that is too low could be used a second time. */
static int read_epoch(const char *dir, const char *name, uint32_t *epoch,
                      char text[APACHE_TEXT_SIZE])
{
    char *path = text_printf("%s/%s", dir, name);
    FILE *file = fopen(path, "re");
    const char *problem = NULL;
    char line[32] = "";
    unsigned long number;
    char *end;

    if (file == NULL
            ? errno != ENOENT && errno != ENOTDIR
            : fgets(line, sizeof(line), file) == NULL && ferror(file) != 0) {
        problem = errno_text(errno);
    }
    number = strtoul(line, &end, 10);
    if (number > INT32_MAX || end[strspn(end, " \t\r\n")] != '\0') {
        problem = "the file does not contain a valid epoch number";
    }
    if (problem != NULL) {
        (void)snprintf(text, APACHE_TEXT_SIZE, "%s: %s", path, problem);
    }
    if (file != NULL) {
        (void)fclose(file); /* the file was only read */
    }
    mem_free(path);
    *epoch = (uint32_t)number;
    return problem != NULL ? ERR_IO : 0;
}

int apache_directory_read(const char *data_dir, const char *log_dir,
                          struct apache_directory *directory,
                          char text[APACHE_TEXT_SIZE])
{
    char *snapshots = resolve_version_dir(data_dir);
    char *logs = resolve_version_dir(log_dir != NULL ? log_dir : data_dir);
    int err;

    *directory = (struct apache_directory){0};
    err = list_files_with_prefix(snapshots, "snapshot.", &directory->snapshots,
                                 &directory->snapshots_count, text);
    if (err == 0) {
        err = list_files_with_prefix(logs, "log.", &directory->logs,
                                     &directory->logs_count, text);
    }
    reverse_names(directory->snapshots, directory->snapshots_count);
    if (err == 0) {
        err = read_epoch(snapshots, "acceptedEpoch", &directory->epoch_accepted,
                         text);
    }
    if (err == 0) {
        err = read_epoch(snapshots, "currentEpoch", &directory->epoch_current,
                         text);
    }
    mem_free(snapshots);
    mem_free(logs);
    if (err != 0) {
        apache_directory_deinit(directory);
    }
    return err;
}

bool apache_directory_has_separate_logs(const char *log_dir)
{
    char *below = text_printf("%s/version-2", log_dir);
    char text[APACHE_TEXT_SIZE];
    struct apache_name *names = NULL;
    size_t count = 0;
    bool separate =
        list_files_with_prefix(below, "snapshot.", &names, &count, text) == 0 &&
        count == 0;

    free_names(names, count);
    mem_free(below);
    return separate;
}

static uint64_t modified_ns(const char *path)
{
    struct stat status;

    return stat(path, &status) != 0
               ? 0
               : (uint64_t)status.st_mtim.tv_sec * 1000000000 +
                     (uint64_t)status.st_mtim.tv_nsec;
}

/* Returns the path of the last file with this prefix, or NULL. The caller must
 * free the result. */
static char *find_last_file(const char *dir, const char *prefix)
{
    char *below = resolve_version_dir(dir), *path = NULL;
    char text[APACHE_TEXT_SIZE];
    struct apache_name *names = NULL;
    size_t count = 0;

    if (list_files_with_prefix(below, prefix, &names, &count, text) == 0 &&
        count > 0) {
        path = text_printf("%s", names[count - 1].path);
    }
    free_names(names, count);
    mem_free(below);
    return path;
}

/* Returns the modification time of the last file with this prefix, or 0. */
static uint64_t last_file_modified_ns(const char *dir, const char *prefix)
{
    char *path = find_last_file(dir, prefix);
    uint64_t time_ns = path != NULL ? modified_ns(path) : 0;

    mem_free(path);
    return time_ns;
}

uint64_t apache_directory_stamp(const char *data_dir, const char *log_dir)
{
    char *accepted = text_printf("%s/version-2/acceptedEpoch", data_dir);
    char *current = text_printf("%s/version-2/currentEpoch", data_dir);
    uint64_t log_ns = last_file_modified_ns(log_dir, "log.");
    uint64_t other_log_ns = last_file_modified_ns(data_dir, "log.");
    uint64_t sum = last_file_modified_ns(data_dir, "snapshot.") + log_ns;

    /* An import also reads the logs in data_dir. */
    if (other_log_ns != log_ns) {
        sum += other_log_ns;
    }
    if (sum != 0) {
        sum += modified_ns(accepted) + modified_ns(current);
    }
    mem_free(accepted);
    mem_free(current);
    return APACHE_STAMP_NO_FILES + sum;
}

/* Returns true if the kernel refuses a read lease because the file has a
 * writer. A network file system also refuses leases for other reasons. */
static bool has_writer(int fd)
{
    static const uint32_t network_types[] = {
        0x6969 /* NFS */, 0xff534d42 /* CIFS */, 0xfe534d42 /* SMB2 */};
    struct statfs volume;

    if (fstatfs(fd, &volume) != 0) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_SIZE(network_types); i++) {
        if ((uint32_t)volume.f_type == network_types[i]) {
            return false;
        }
    }
    /* A writer that opens the file during the lease causes a signal. Unlike the
     * usual SIGIO, SIGURG does not terminate the process. */
    return fcntl(fd, F_SETSIG, SIGURG) == 0 &&
           fcntl(fd, F_SETLEASE, F_RDLCK) != 0 && errno == EAGAIN;
}

bool apache_directory_log_is_open(const char *log_dir)
{
    char *path = find_last_file(log_dir, "log.");
    int fd = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    bool is_open = fd >= 0 && has_writer(fd);

    if (fd >= 0) {
        (void)close(fd); /* This also releases the lease. */
    }
    mem_free(path);
    return is_open;
}

static bool has_epoch_lockout(const char *dir, struct buf *undo)
{
    char *path = text_printf("%s/currentEpoch", dir);
    FILE *file = fopen(path, "re");
    char start[sizeof(APACHE_LOCKOUT_TEXT)];
    bool found = file != NULL && fgets(start, sizeof(start), file) != NULL &&
                 strcmp(start, APACHE_LOCKOUT_TEXT) == 0;

    if (found && undo != NULL) {
        buf_printf(undo, "mv %s/" APACHE_LOCKOUT_SAVED_EPOCH " %s", dir, path);
    }
    if (file != NULL) {
        (void)fclose(file); /* the file was only read */
    }
    mem_free(path);
    return found;
}

static bool has_log_lockout(const char *dir, struct buf *undo)
{
    char *path = text_printf("%s/" APACHE_LOCKOUT_LOG, dir);
    bool found = access(path, F_OK) == 0;

    if (found && undo != NULL) {
        buf_printf(undo, "rm %s", path);
    }
    mem_free(path);
    return found;
}

bool apache_directory_is_locked_out(const char *data_dir, const char *log_dir,
                                    struct buf *undo)
{
    char *snapshots = resolve_version_dir(data_dir);
    char *logs = resolve_version_dir(log_dir);
    bool found = has_epoch_lockout(snapshots, undo) ||
                 has_log_lockout(logs, undo) ||
                 has_log_lockout(snapshots, undo);

    mem_free(snapshots);
    mem_free(logs);
    return found;
}
