/* The control block of shim.c, and its journal of changes that are not durable
 * yet. This header is part of the same translation unit, because a preload
 * library must export only the names of libc functions. */
#ifndef CORRAL_TESTS_SHIM_JOURNAL_H
#define CORRAL_TESTS_SHIM_JOURNAL_H

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define DIRTY_MAX 1024
#define MAGIC 0x4d494853u

enum kind {
    KIND_WRITE = 1,
    KIND_TRUNCATE,
    KIND_SYNC,
    KIND_CREATE,
    KIND_UNLINK,
    KIND_RENAME,
    KIND_SYNC_DIR,
};

/* In the journal, this header is followed by the name and the old bytes. */
struct record {
    uint32_t magic, kind;
    uint64_t inode;     /* of the file, or of the directory (SYNC_DIR) */
    uint64_t dir_inode; /* CREATE, UNLINK, RENAME */
    /* saved identifies the link that preserves a removed file, or is 0. */
    uint64_t offset, new_len, old_size, saved;
    uint32_t name_len, old_len;
};

/* The test writes these fields, and the shim reads them. They are accessed as
 * volatile, because they can change between two iterations of a loop. */
struct control {
    uint32_t fail_syncs, delay_us_max;
    uint64_t free_bytes;
    uint32_t pause_journal, syncs;
    uint32_t trap;       /* enum trap: the event that triggers a crash */
    uint32_t trap_after; /* the number of such events to skip first */
    int64_t wall_shift_ms;
    uint32_t delay_us_min;
    uint32_t hold_syncs;
    int64_t suspended_ms;
    int64_t monotonic_shift_ms;
};

enum trap {
    TRAP_ENTRY = 1,   /* a file was created or renamed */
    TRAP_ENTRY_BELOW, /* the same in a subdirectory (the checkpoint) */
    TRAP_SYNC_BELOW,  /* a file in a subdirectory was synced */
};

/* A file or directory with unsynced changes. A directory changes when an entry
 * is created or removed. */
struct dirty {
    uint64_t inode;
    /* For an unlinked file, the directory whose sync also cleans the file. */
    uint64_t gone_from;
};

static struct dirty dirty[DIRTY_MAX];
static size_t dirty_count;
static bool dirty_too_many; /* if true, the journal is never emptied */
static bool kept_some;
static int (*real_clock_gettime)(clockid_t, struct timespec *);
static char root[PATH_MAX];
static char keep_dir[PATH_MAX];
static int journal = -1;
static volatile struct control *control;
static uint64_t saved_count;
/* The number of cut_if_due() calls (two per sync) until the crash, or 0. */
static uint32_t cut_in;
static uint64_t random_state = 88172645463325252u;

static void fatal(const char *what)
{
    char text[256];
    int len =
        snprintf(text, sizeof(text), "shim: %s: %s\n", what, strerror(errno));

    (void)syscall(SYS_write, 2, text, (size_t)len);
    _exit(99);
}

static void read_journal(void);

__attribute__((constructor)) static void start(void)
{
    const char *dir = getenv("SHIM_DIR");
    const char *journal_path = getenv("SHIM_JOURNAL");
    const char *control_path = getenv("SHIM_CONTROL");
    void *shared;
    int fd;

    *(void **)&real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    if (control_path == NULL) {
        return;
    }
    fd = (int)syscall(SYS_openat, AT_FDCWD, control_path, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        fatal(control_path);
    }
    shared =
        mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED) {
        fatal("mmap");
    }
    control = shared;
    random_state ^= (uint64_t)getpid() * 2654435761u;
    if (dir == NULL) {
        return;
    }
    if (realpath(dir, root) == NULL) {
        fatal(dir);
    }
    if (journal_path == NULL) {
        return;
    }
    (void)snprintf(keep_dir, sizeof(keep_dir), "%.4000s.kept", journal_path);
    journal = (int)syscall(SYS_openat, AT_FDCWD, journal_path,
                           O_CREAT | O_RDWR | O_APPEND | O_CLOEXEC, 0600);
    if (journal < 0) {
        fatal(journal_path);
    }
    (void)syscall(SYS_mkdirat, AT_FDCWD, keep_dir, 0700);
    read_journal();
}

static struct dirty *dirty_find(uint64_t inode)
{
    for (size_t i = 0; i < dirty_count; i++) {
        if (dirty[i].inode == inode) {
            return &dirty[i];
        }
    }
    return NULL;
}

static void dirty_add(uint64_t inode)
{
    if (dirty_find(inode) != NULL) {
        return;
    }
    if (dirty_count == DIRTY_MAX) {
        dirty_too_many = true;
        return;
    }
    dirty[dirty_count++] = (struct dirty){inode, 0};
}

static void dirty_sync(uint64_t inode)
{
    size_t left = 0;

    for (size_t i = 0; i < dirty_count; i++) {
        if (dirty[i].inode != inode && dirty[i].gone_from != inode) {
            dirty[left++] = dirty[i];
        }
    }
    dirty_count = left;
}

/* Updates the set of unsynced files for a journal record. */
static void account(const struct record *head)
{
    struct dirty *file;

    switch ((enum kind)head->kind) {
        case KIND_WRITE:
        case KIND_TRUNCATE:
            dirty_add(head->inode);
            break;
        case KIND_SYNC:
        case KIND_SYNC_DIR:
            dirty_sync(head->inode);
            break;
        case KIND_UNLINK:
            file = dirty_find(head->inode);
            if (file != NULL) {
                file->gone_from = head->dir_inode;
            }
            dirty_add(head->dir_inode);
            break;
        case KIND_CREATE:
        case KIND_RENAME:
            dirty_add(head->dir_inode);
            break;
    }
    kept_some = kept_some || head->saved != 0;
}

/* Loads the journal of an earlier process that used this directory and exited
 * without a simulated power failure. Removes a partial record at the end, so
 * that new records can follow. */
static void read_journal(void)
{
    struct record head;
    off_t at = 0, size = lseek(journal, 0, SEEK_END);

    while (syscall(SYS_pread64, journal, &head, sizeof(head), at) ==
           (long)sizeof(head)) {
        off_t end = at + (off_t)(sizeof(head) + head.name_len + head.old_len);

        if (head.magic != MAGIC) {
            errno = EBADMSG;
            fatal("journal");
        }
        if (end > size) {
            break;
        }
        account(&head);
        at = end;
    }
    if (at < size && syscall(SYS_ftruncate, journal, at) != 0) {
        fatal("journal truncate");
    }
}

/* Empties the journal if everything is durable, because no change can be undone
 * any longer. */
static void forget_past(void)
{
    const struct dirent *entry;
    DIR *kept;

    if (dirty_count > 0 || dirty_too_many) {
        return;
    }
    if (syscall(SYS_ftruncate, journal, 0) != 0) {
        fatal("journal truncate");
    }
    if (!kept_some) {
        return;
    }
    kept_some = false;
    kept = opendir(keep_dir);
    while (kept != NULL && (entry = readdir(kept)) != NULL) {
        if (entry->d_name[0] != '.') {
            (void)syscall(SYS_unlinkat, dirfd(kept), entry->d_name, 0);
        }
    }
    if (kept != NULL) {
        (void)closedir(kept);
    }
}

static uint64_t draw(void)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    random_state ^= random_state << 17;
    return random_state;
}

static bool recording(void)
{
    return journal >= 0 && control->pause_journal == 0;
}

/* Starts the countdown to a crash if the configured trap is of this kind. */
static void trap(enum trap kind)
{
    if (control->trap != (uint32_t)kind || cut_in != 0) {
        return;
    }
    if (control->trap_after > 0) {
        control->trap_after--;
        return;
    }
    cut_in = 1 + (uint32_t)(draw() % 12);
}

/* Kills the process when the countdown ends. Runs before and after each sync,
 * because only a sync makes data durable. */
static void cut_if_due(void)
{
    if (cut_in > 0 && --cut_in == 0) {
        (void)kill(getpid(), SIGKILL);
    }
}

/* Appends a record. SIGKILL can interrupt the write at a page boundary, so
 * readers must allow for a partial record at the end of the journal. */
static void put(const struct record *head, const char *name, const void *old)
{
    struct iovec parts[3] = {
        {(void *)(uintptr_t)head, sizeof(*head)},
        {(void *)(uintptr_t)name, head->name_len},
        {(void *)(uintptr_t)old, head->old_len},
    };
    size_t size = sizeof(*head) + head->name_len + head->old_len;

    if (syscall(SYS_writev, journal, parts, 3) != (long)size) {
        fatal("journal write");
    }
    account(head);
}

#endif
