/* Writes the operator credentials to the data directory. */
#include "server/process/operator.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "proto/operator_socket.h"
#include "store/owner.h"

static int write_file(const char *path, const struct buf *line)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int err = fd < 0 ? errno : 0;

    if (err == 0 && write(fd, line->data, line->len) != (ssize_t)line->len) {
        err = errno != 0 ? errno : ENOSPC;
    }
    if (fd >= 0) {
        owner_inherit_from_parent(path);
        /* No sync is needed, because every start rewrites the file. */
        (void)close(fd);
    }
    return err;
}

/* Writes a temporary file and renames it, so that the replacement is atomic and
 * does not inherit the old file's permissions. */
void operator_create_password(const char *data_dir, struct buf *out)
{
    char *path = text_printf("%s/" OPERATOR_FILE, data_dir);
    char *next = text_printf("%s.tmp", path);
    struct buf line = {0};
    uint8_t password[OPERATOR_PASSWORD_BYTES];
    size_t from;
    int err;

    CHECK(getrandom(password, sizeof(password), 0) == sizeof(password));
    buf_append_text(&line, "digest:");
    from = line.len;
    buf_append_text(&line, OPERATOR_LOGIN_PREFIX);
    for (size_t i = 0; i < sizeof(password); i++) {
        buf_printf(&line, "%02x", password[i]);
    }
    buf_append_text(&line, "\n");
    (void)unlink(next);
    err = write_file(next, &line);
    if (err == 0 && rename(next, path) != 0) {
        err = errno;
    }
    if (err == 0) {
        buf_append(out, slice_make(line.data + from, line.len - from - 1));
    } else {
        (void)unlink(path); /* The previous password is no longer valid. */
        log_event(LOG_WARN, "operator_file_not_written", "reason=\"%s\"",
                  errno_text(err));
    }
    explicit_bzero(line.data, line.len);
    explicit_bzero(password, sizeof(password));
    buf_deinit(&line);
    mem_free(next);
    mem_free(path);
}

void operator_append_login_fragment(const char *data_dir, struct buf *url)
{
    char *path = text_printf("%s/" OPERATOR_FILE, data_dir);
    FILE *file = fopen(path, "re");
    char login[128];

    if (file != NULL) {
        if (fscanf(file, "digest:%127s", login) == 1) {
            buf_printf(url, "#login=%s", login);
        }
        (void)fclose(file); /* Nothing was written, so ignore errors. */
    }
    mem_free(path);
}
