/* Replaces regular files atomically, and streams to pipes and devices. */
#include "tools/corral/atomic_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "tools/corral/output.h"

#define LINKS_MAX 40 /* The kernel's limit on symbolic link chains. */

static int report_cannot_write(const struct cli *cli, const char *name,
                               const char *why)
{
    return cli_error(cli, CLI_USAGE, "cannot write to %.512s: %s", name, why);
}

/* Returns the length of the directory part of path, including the slash. */
static int directory_length(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? 0 : (int)(slash - path) + 1;
}

/* Returns true if the link is in /proc, where it refers to an open file. */
static bool is_descriptor_link(const char *path)
{
    char *directory = text_printf("%.*s.", directory_length(path), path);
    struct statfs status;
    bool found =
        statfs(directory, &status) == 0 && status.f_type == PROC_SUPER_MAGIC;

    mem_free(directory);
    return found;
}

static bool is_owned_by_other_user(const struct stat *status)
{
    return status->st_uid != geteuid() && status->st_uid != 0;
}

/* Follows symbolic links and replaces *path with the final target, which need
 * not exist yet. Stops at a link to an open descriptor. Returns NULL on
 * success, or the reason for the failure. */
static const char *follow_links(char **path, bool *is_descriptor)
{
    struct stat status;

    for (int i = 0; lstat(*path, &status) == 0 && S_ISLNK(status.st_mode);
         i++) {
        char target[PATH_MAX], *next;
        ssize_t len;

        *is_descriptor = is_descriptor_link(*path);
        if (*is_descriptor) {
            return NULL;
        }
        /* Refuse a link that another user owns, because that user could make
         * this process overwrite an arbitrary file. */
        if (is_owned_by_other_user(&status)) {
            return "the symbolic link belongs to another user (specify its "
                   "target instead)";
        }
        len = readlink(*path, target, sizeof(target));
        if (len <= 0 || i == LINKS_MAX) {
            return strerror(len < 0 ? errno : ELOOP);
        }
        next = text_printf("%.*s%.*s",
                           target[0] == '/' ? 0 : directory_length(*path),
                           *path, (int)len, target);
        mem_free(*path);
        *path = next;
    }
    return NULL;
}

static bool is_stdout(const struct stat *status)
{
    struct stat out;

    return fstat(STDOUT_FILENO, &out) == 0 && out.st_dev == status->st_dev &&
           out.st_ino == status->st_ino;
}

/* Wraps fd, the result of opening path, in file->file, or reports the error if
 * the open failed. Takes ownership of fd, and returns the exit status. */
static int attach_stream(const struct cli *cli, struct atomic_file *file,
                         const char *path, int fd)
{
    int status;

    file->file = fd < 0 ? NULL : fdopen(fd, "w");
    if (file->file != NULL) {
        return CLI_OK;
    }
    status = report_cannot_write(cli, path, strerror(errno));
    if (fd >= 0) {
        (void)close(fd); /* Ignore errors because nothing was written. */
    }
    return status;
}

static int open_temporary(const struct cli *cli, struct atomic_file *file)
{
    /* Include the PID in the temporary name, because two commands may write the
     * same file at once. */
    file->part = text_printf("%s.%ld.part", file->target, (long)getpid());
    /* Remove any temporary file that a killed process left behind. */
    (void)unlink(file->part);
    return attach_stream(
        cli, file, file->part,
        open(file->part, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
}

static int open_output(const struct cli *cli, struct atomic_file *file)
{
    bool is_descriptor = false;
    const char *problem = follow_links(&file->target, &is_descriptor);
    struct stat old;

    if (problem != NULL) {
        return report_cannot_write(cli, file->name, problem);
    }
    if (stat(file->target, &old) != 0) {
        return errno == ENOENT
                   ? open_temporary(cli, file)
                   : report_cannot_write(cli, file->name, strerror(errno));
    }
    if (is_descriptor && is_stdout(&old)) {
        return CLI_OK;
    }
    if (S_ISREG(old.st_mode) && !is_descriptor) {
        return open_temporary(cli, file);
    }
    /* Refuse a named pipe that another user owns. That user could have created
     * it, for example in /tmp, to read a backup. */
    if (S_ISFIFO(old.st_mode) && !is_descriptor &&
        is_owned_by_other_user(&old)) {
        return report_cannot_write(
            cli, file->name,
            "the pipe belongs to another user (redirect standard "
            "output to it instead)");
    }
    if (S_ISREG(old.st_mode) || S_ISFIFO(old.st_mode) || S_ISCHR(old.st_mode)) {
        return attach_stream(
            cli, file, file->name,
            open(file->target, O_WRONLY | O_APPEND | O_NOCTTY | O_CLOEXEC));
    }
    return report_cannot_write(
        cli, file->name,
        "it is not a regular file, a pipe or a character device "
        "(specify a file name)");
}

/* Makes a file private that the shell has opened with the user's umask. Errors
 * are ignored, because the file can belong to another user. */
static void restrict_mode(FILE *stream)
{
    struct stat status;

    if (fstat(fileno(stream), &status) == 0 && S_ISREG(status.st_mode)) {
        (void)fchmod(fileno(stream), status.st_mode & S_IRWXU);
    }
}

int atomic_file_open(const struct cli *cli, const char *name,
                     struct atomic_file *file)
{
    int status = CLI_OK;

    *file = (struct atomic_file){.name = name, .file = stdout};
    if (strcmp(name, "-") != 0) {
        file->target = mem_copy_text(name);
        status = open_output(cli, file);
    }
    if (status == CLI_OK) {
        restrict_mode(file->file);
    } else {
        mem_free(file->target);
        mem_free(file->part);
    }
    return status;
}

/* Reports errno unless an earlier error has been reported. */
static int report_write_error(const struct cli *cli,
                              const struct atomic_file *file, int status)
{
    return status != CLI_OK
               ? status
               : cli_error(cli, CLI_FAILED, "cannot write to %.512s: %s",
                           file->name, strerror(errno));
}

int atomic_file_finish(const struct cli *cli, struct atomic_file *file,
                       const char *unit, int status)
{
    bool prints_result = cli->json && file->file != stdout;

    if (file->part != NULL && status == CLI_OK &&
        (fflush(file->file) != 0 || fsync(fileno(file->file)) != 0)) {
        status = report_write_error(cli, file, status);
    }
    /* Leave stdout open, because main() checks it for errors. */
    if (file->file != stdout && fclose(file->file) != 0) {
        status = report_write_error(cli, file, status);
    }
    if (file->part != NULL && status == CLI_OK &&
        rename(file->part, file->target) != 0) {
        status = report_write_error(cli, file, status);
    }
    if (file->part != NULL && status != CLI_OK) {
        (void)unlink(file->part);
    }
    if (status == CLI_OK && prints_result) {
        struct json json = cli_json_begin("file", file->name);

        json_int(&json, unit, (int64_t)file->count);
        cli_print_json(&json);
    }
    mem_free(file->target);
    mem_free(file->part);
    return status;
}
