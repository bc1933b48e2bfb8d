/* Replaces a file by writing a temporary file and renaming it. */
#include "server/replace_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"

/* Writes all bytes to fd and syncs the file. Returns 0 or an errno value. */
static int write_and_sync(int fd, const struct buf *bytes)
{
    size_t done = 0;

    while (done < bytes->len) {
        ssize_t n = write(fd, bytes->data + done, bytes->len - done);

        if (n < 0 && errno != EINTR) {
            return errno;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return fsync(fd) == 0 ? 0 : errno;
}

/* Makes the directory entry of the file at path durable. Returns 0 or an errno
 * value. */
static int sync_parent_dir(const char *path)
{
    const char *slash = strrchr(path, '/');
    char *dir = slash == NULL
                    ? mem_copy_text(".")
                    : text_copy(slice_make(path, (size_t)(slash - path) + 1));
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    /* Some file systems cannot sync a directory, and report EINVAL. */
    int err = fd < 0 || (fsync(fd) != 0 && errno != EINVAL) ? errno : 0;

    if (fd >= 0) {
        (void)close(fd); /* nothing was written */
    }
    mem_free(dir);
    return err;
}

int replace_file(const char *path, const struct buf *bytes,
                 const struct stat *like)
{
    char *temporary = text_printf("%s" TEMPORARY_SUFFIX, path);
    int fd, err;

    (void)unlink(temporary); /* a killed process may have left one */
    fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && fchown(fd, like->st_uid, like->st_gid) != 0) {
        /* Ignore the error, because only root can change a file's owner. */
    }
    err = fd < 0 || fchmod(fd, like->st_mode & 0777) != 0
              ? errno
              : write_and_sync(fd, bytes);
    if (fd >= 0) {
        (void)close(fd); /* the data has already been synced */
    }
    if (err == 0 && rename(temporary, path) != 0) {
        err = errno;
    }
    if (err != 0 && fd >= 0) {
        (void)unlink(temporary);
    }
    mem_free(temporary);
    return err != 0 ? err : sync_parent_dir(path);
}
