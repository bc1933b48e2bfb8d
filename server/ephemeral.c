/* A directory in memory for a server that does not outlive its test suite. */
#include "server/ephemeral.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "server/config/config.h"
#include "store/remove_tree.h"
#include "store/store.h"
#include "threads/thread.h"

#define PREFIX "corral-ephemeral."
/* Containers often have little shared memory. */
#define ROOM_LEAST ((uint64_t)48 * 1024 * 1024)
#define HISTORY_BYTES ((uint64_t)16 * 1024 * 1024) /* at most; it is memory */

/* Locks the directory, unless its server lives. -1: it does, or the directory
 * is gone. */
static int lock_dir(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat stat;

    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &stat) == 0 &&
        stat.st_nlink > 0 && stat.st_uid == geteuid()) {
        return fd;
    }
    if (fd >= 0) {
        (void)close(fd); /* nothing was written */
    }
    return -1;
}

/* Returns true if the directory has a name from mkdtemp() and was used by a
 * server. A copy that a user has saved under a similar name must stay. */
static bool is_left_by_server(const char *path, const char *name)
{
    char *lock = text_printf("%s/lock", path);
    bool left = strlen(name) == strlen(PREFIX "XXXXXX") &&
                (access(lock, F_OK) == 0 || store_owns_directory(path));

    mem_free(lock);
    return left;
}

static void remove_left(const char *place)
{
    DIR *dir = opendir(place);
    const struct dirent *entry;

    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is ours alone */
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) == 0) {
            char *path = text_printf("%s/%s", place, entry->d_name);
            int fd =
                is_left_by_server(path, entry->d_name) ? lock_dir(path) : -1;

            if (fd >= 0) {
                remove_tree(path);
                (void)close(fd); /* nothing was written */
            }
            mem_free(path);
        }
    }
    if (dir != NULL) {
        (void)closedir(dir); /* it was only read */
    }
}

/* False: it cannot be written, or is nearly full. */
static bool begin_in(const char *place, struct ephemeral *ephemeral)
{
    struct statvfs room;

    remove_left(place);
    if (statvfs(place, &room) != 0 ||
        (uint64_t)room.f_bavail * room.f_frsize < ROOM_LEAST) {
        return false;
    }
    do { /* another server may have removed it before we had the lock */
        mem_free(ephemeral->dir);
        ephemeral->dir = text_printf("%s/%sXXXXXX", place, PREFIX);
        if (mkdtemp(ephemeral->dir) == NULL) {
            mem_free(ephemeral->dir);
            ephemeral->dir = NULL;
            return false;
        }
        ephemeral->fd = lock_dir(ephemeral->dir);
    } while (ephemeral->fd < 0);
    return true;
}

/* A program that reads our address from a pipe, or from a socket as Node does,
 * wants us no longer than it runs itself; a shell may leave us behind. */
static int find_starter(void)
{
    struct stat out;
    pid_t parent = getppid();

    if (fstat(STDOUT_FILENO, &out) != 0 ||
        (!S_ISFIFO(out.st_mode) && !S_ISSOCK(out.st_mode)) || parent <= 1) {
        return -1;
    }
    return pidfd_open(parent, 0);
}

int ephemeral_begin(struct ephemeral *ephemeral)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread yet */
    const char *places[] = {"/dev/shm", getenv("TMPDIR"), "/tmp", "."};

    ephemeral->starter_fd = find_starter();
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        if (places[i] != NULL && begin_in(places[i], ephemeral)) {
            return 0;
        }
    }
    (void)fputs("corrald: --ephemeral needs 48 MB that it may write to, in "
                "/dev/shm, $TMPDIR, /tmp or the working directory\n",
                stderr);
    return -1;
}

void ephemeral_configure(struct config *config)
{
    config->force_sync = false;
    config->admin.enabled = false;
    config->session_timeout_ms_min = 100; /* tests want to see some expire */
    if (config->history_bytes > HISTORY_BYTES) {
        config->history_bytes = HISTORY_BYTES;
    }
}

static void *wait_for_starter(void *arg)
{
    struct pollfd starter = {.fd = (int)(intptr_t)arg, .events = POLLIN};

    while (poll(&starter, 1, -1) < 0 && errno == EINTR) {
        /* again */
    }
    (void)kill(getpid(), SIGTERM); /* to ourselves: cannot fail */
    return NULL;
}

void ephemeral_follow_starter(const struct ephemeral *ephemeral)
{
    pthread_t thread;

    if (ephemeral->dir != NULL && ephemeral->starter_fd >= 0) {
        thread_start(&thread, wait_for_starter,
                     (void *)(intptr_t)ephemeral->starter_fd);
        (void)pthread_detach(thread); /* it is joinable */
    }
}

void ephemeral_end(struct ephemeral *ephemeral)
{
    if (ephemeral->dir != NULL) {
        remove_tree(ephemeral->dir);
        (void)close(ephemeral->fd); /* nothing was written */
        mem_free(ephemeral->dir);
        ephemeral->dir = NULL;
    }
}
