/* Checks that a fresh import is current, and locks ZooKeeper out. */
#include "server/maintenance/takeover.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "proto/store_op.h"
#include "server/config/config.h"
#include "server/import/files/directory.h"
#include "server/replace_file.h"

#define COMMITTED_FILE "zookeeper.committed"
#define EPOCH_FILE_MAX 4096
/* ZooKeeper quotes the first line of an invalid epoch file in its error. */
#define EXPLANATION                                      \
    APACHE_LOCKOUT_TEXT                                  \
    " on this server, so these files lack later writes " \
    "(see \"Rolling back to ZooKeeper\" in Corral's manual)\n"

bool takeover_is_outdated(const struct config *config, uint64_t stamp)
{
    uint64_t now = apache_directory_stamp(config->data_dir, config->log_dir);

    return now != stamp && now != APACHE_STAMP_NO_FILES;
}

void takeover_save_committed(const struct config *config, uint64_t zxid,
                             uint64_t refused)
{
    char *path = text_printf("%s/" COMMITTED_FILE, config->data_dir);
    bool is_empty = zxid == 0 && refused == 0;
    int fd = is_empty ? -1 : open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    /* Overwrite the fixed-length text, because O_TRUNC could lose the zxid. */
    if (fd >= 0) {
        (void)dprintf(fd, "0x%016" PRIx64 "\n0x%016" PRIx64 "\n", zxid,
                      refused);
        (void)close(fd);
    } else if (is_empty) {
        (void)unlink(path);
    }
    mem_free(path);
}

uint64_t takeover_load_committed(const struct config *config, uint64_t *refused)
{
    char *path = text_printf("%s/" COMMITTED_FILE, config->data_dir);
    struct buf text = {0};
    uint64_t zxid = 0;
    char *end;

    *refused = 0;
    if (text_file_read_raw(path, EPOCH_FILE_MAX, &text) == 0) {
        zxid = strtoull(buf_text(&text), &end, 16);
        *refused = strtoull(end, NULL, 16);
    }
    buf_deinit(&text);
    mem_free(path);
    return zxid;
}

/* Returns the directory for the file that locks ZooKeeper out, and sets
 * *is_epoch if that file is currentEpoch. Returns NULL if no lockout is needed.
 * The caller must free the result. */
static char *choose_lockout_dir(const struct config *config, bool *is_epoch)
{
    char *epoch = text_printf("%s/version-2/currentEpoch", config->data_dir);
    const char *dirs[] = {config->log_dir, config->data_dir};

    *is_epoch = config->ensemble && access(epoch, F_OK) == 0;
    mem_free(epoch);
    if (apache_directory_stamp(config->data_dir, config->log_dir) ==
            APACHE_STAMP_NO_FILES ||
        apache_directory_is_locked_out(config->data_dir, config->log_dir,
                                       NULL)) {
        return NULL;
    }
    for (size_t i = *is_epoch ? 1 : 0; i < 2; i++) {
        char *dir = text_printf("%s/version-2", dirs[i]);

        if (access(dir, F_OK) == 0) {
            return dir;
        }
        mem_free(dir);
    }
    return NULL;
}

/* Writes a file that has the directory's owner. Returns 0 or an errno value. */
static int write_file(const char *dir, const char *name,
                      const struct buf *bytes)
{
    char *path = text_printf("%s/%s", dir, name);
    struct stat like;
    int err = stat(dir, &like) != 0 ? errno : 0;

    if (err == 0) {
        like.st_mode &= 0666;
        err = replace_file(path, bytes, &like);
    }
    mem_free(path);
    return err;
}

/* Copies currentEpoch, so that the operator can remove the lockout. Returns 0
 * or an errno value. */
static int save_epoch_file(const char *dir)
{
    char *path = text_printf("%s/currentEpoch", dir);
    struct buf bytes = {0};
    int err = text_file_read_raw(path, EPOCH_FILE_MAX, &bytes) != 0
                  ? errno
                  : write_file(dir, APACHE_LOCKOUT_SAVED_EPOCH, &bytes);

    buf_deinit(&bytes);
    mem_free(path);
    return err;
}

/* Writes the lockout if one is needed. Returns false after a failure, which is
 * not fatal because Corral has already taken over. The status reports it. */
static bool lock_zookeeper_out(const struct config *config)
{
    bool is_epoch;
    char *dir = choose_lockout_dir(config, &is_epoch);
    struct buf text = {0};
    struct log_line line;
    int err;

    if (dir == NULL) {
        return true;
    }
    buf_append_text(&text, EXPLANATION);
    err = is_epoch ? save_epoch_file(dir) : 0;
    if (err == 0) {
        err = write_file(dir, is_epoch ? "currentEpoch" : APACHE_LOCKOUT_LOG,
                         &text);
    }
    if (err == 0) {
        log_begin(&line, LOG_INFO, "zookeeper_locked_out");
    } else {
        log_begin(&line, LOG_ERROR, "zookeeper_not_locked_out");
        log_text(&line, "reason", errno_text(err));
    }
    log_text(&line, "dir", dir);
    log_end(&line);
    buf_deinit(&text);
    mem_free(dir);
    return err == 0;
}

int takeover_check_permissions(const struct config *config)
{
    bool is_epoch;
    char *dir = choose_lockout_dir(config, &is_epoch);
    int err = 0;

    if (dir != NULL && access(dir, W_OK) != 0) {
        char *reason = text_printf(
            "cannot write to %s: %s. Corral must mark ZooKeeper's files as "
            "outdated when it takes over; give this user write access to the "
            "directory",
            dir, errno_text(errno));

        log_single_field(LOG_ERROR, "start_failed", "reason", reason);
        mem_free(reason);
        err = ERR_INVALID;
    }
    mem_free(dir);
    return err;
}

bool takeover_before_epochs(void *takeover)
{
    const struct takeover *state = takeover;

    if (state->stamp == 0 ||
        !takeover_is_outdated(state->config, state->stamp)) {
        return true;
    }
    log_single_field(LOG_ERROR, "import_outdated", "reason",
                     "ZooKeeper has written to its files since they were "
                     "imported; make sure that ZooKeeper has stopped, and then "
                     "start this server again with --import-first");
    return false;
}

void takeover_after_epochs(void *takeover, const struct store_op *op)
{
    struct takeover *state = takeover;

    if (!state->done && op->import_stamp == 0 && op->epoch_current != 0) {
        state->stamp = 0;
        takeover_save_committed(state->config, 0, 0);
        state->done = lock_zookeeper_out(state->config);
        state->lockout_failed = !state->done;
    }
}

int takeover_begin(struct takeover *takeover, const struct config *config,
                   const struct durable_state *durable)
{
    /* In a live migration, ZooKeeper keeps running in other directories. */
    *takeover =
        (struct takeover){.config = config, .done = config->sources_count > 0};
    if (takeover->done || durable->import_stamp == 0) {
        takeover_after_epochs(
            takeover,
            &(struct store_op){.epoch_current = durable->epoch_current});
        return 0;
    }
    /* The ports do not reveal a ZooKeeper in another network namespace. */
    if (apache_directory_log_is_open(config->log_dir)) {
        log_single_field(LOG_ERROR, "start_failed", "reason",
                         "ZooKeeper is still writing to its transaction log, "
                         "possibly in another container; stop ZooKeeper, and "
                         "then start this server again with --import-first");
        return ERR_INVALID;
    }
    takeover->stamp = config_is_observer(config) ? 0 : durable->import_stamp;
    return takeover_before_epochs(takeover) ? takeover_check_permissions(config)
                                            : ERR_INVALID;
}
