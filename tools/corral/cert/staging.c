/* Stages files in a temporary directory, and renames them into place. */
#include "tools/corral/cert/staging.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "tools/corral/output.h"

static int report_errno(const struct cli *cli, const char *verb,
                        const char *path)
{
    return cli_error(cli, CLI_FAILED, "cannot %s %.512s: %s", verb, path,
                     strerror(errno));
}

int staging_make_directory(const struct cli *cli, const char *path, mode_t mode)
{
    char *prefix = mem_copy_text(path);

    /* Ignore errors here, because the last mkdir() then fails too. */
    for (char *at = prefix + 1; (at = strchr(at, '/')) != NULL; at++) {
        *at = '\0';
        (void)mkdir(prefix, 0755);
        *at = '/';
    }
    mem_free(prefix);
    return mkdir(path, mode) == 0 || errno == EEXIST
               ? CLI_OK
               : report_errno(cli, "create the directory", path);
}

int staging_begin(const struct cli *cli, struct staging *staging,
                  const char *target, bool is_new, mode_t mode)
{
    /* Stay on the file system of the destination, as rename() requires. */
    size_t len =
        is_new ? (size_t)(strrchr(target, '/') - target) : strlen(target);
    char *temporary = text_printf("%.*s/.staging-XXXXXX", (int)len, target);

    *staging = (struct staging){.target = target, .is_new = is_new};
    if (mkdtemp(temporary) == NULL) {
        int status = report_errno(cli, "write to", target);

        mem_free(temporary);
        return status;
    }
    staging->temporary = temporary;
    return chmod(temporary, mode) == 0 ? CLI_OK
                                       : report_errno(cli, "write to", target);
}

static bool write_and_sync(int fd, struct slice contents)
{
    while (contents.len > 0) {
        ssize_t written = write(fd, contents.ptr, contents.len);

        if (written < 0) {
            return false;
        }
        contents = slice_after(contents, (size_t)written);
    }
    return fsync(fd) == 0;
}

int staging_add(const struct cli *cli, struct staging *staging,
                const char *name, mode_t mode, struct slice contents)
{
    char *path = text_printf("%s/%s", staging->temporary, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    int status = fd >= 0 && write_and_sync(fd, contents)
                     ? CLI_OK
                     : report_errno(cli, "write to", staging->target);

    CHECK(staging->count < STAGING_FILES_MAX);
    staging->names[staging->count++] = name;
    if (fd >= 0) {
        (void)close(fd); /* fsync() has reported any write error. */
    }
    mem_free(path);
    return status;
}

int staging_commit(const struct cli *cli, struct staging *staging)
{
    int status = CLI_OK;

    if (staging->is_new) {
        if (rename(staging->temporary, staging->target) != 0) {
            return report_errno(cli, "create", staging->target);
        }
        mem_free(staging->temporary);
        staging->temporary = NULL;
        return CLI_OK;
    }
    for (size_t i = 0; i < staging->count && status == CLI_OK; i++) {
        char *from =
            text_printf("%s/%s", staging->temporary, staging->names[i]);
        char *to = text_printf("%s/%s", staging->target, staging->names[i]);

        if (rename(from, to) != 0) {
            status = report_errno(cli, "replace", to);
        }
        mem_free(from);
        mem_free(to);
    }
    return status;
}

void staging_deinit(struct staging *staging)
{
    if (staging->temporary == NULL) {
        return;
    }
    for (size_t i = 0; i < staging->count; i++) {
        char *path =
            text_printf("%s/%s", staging->temporary, staging->names[i]);

        (void)unlink(path);
        mem_free(path);
    }
    (void)rmdir(staging->temporary);
    mem_free(staging->temporary);
    staging->temporary = NULL;
}
