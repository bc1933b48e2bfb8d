/* An in-memory file system on which the simulator runs the real store/.
 *
 * The file system keeps a cached and a durable version of each file and each
 * directory. Only a sync makes a change durable for certain: a file's sync
 * covers its data and size, and a directory's sync covers its entries. A power
 * failure keeps a random subset of the other changes. It assumes only that
 * writing a sector, resizing a file and renaming a file are atomic.
 *
 * Programs use the file system through the ordinary libc calls, which the
 * linker redirects to simfs_wrap.c (see simfs_ldflags in local.mk). Between
 * simfs_enter() and simfs_leave(), those calls reach the simulated file system,
 * a virtual clock and a seeded /dev/urandom. Otherwise they reach libc. */
#ifndef CORRAL_TESTS_SIM_SIMFS_H
#define CORRAL_TESTS_SIM_SIMFS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The directory for the files of a test. No real path can begin like this, so a
 * call that is not intercepted fails instead of touching a real file. */
#define SIMFS_ROOT "/dev/null"

enum { SIMFS_SECTOR = 512 };

/* The kinds of system calls, as bits of a mask. */
enum simfs_call {
    SIMFS_READ = 1 << 0,
    SIMFS_WRITE = 1 << 1,
    SIMFS_RESIZE = 1 << 2,
    SIMFS_SYNC = 1 << 3,
    SIMFS_SYNC_DIR = 1 << 4,
    SIMFS_CREATE = 1 << 5,
    SIMFS_RENAME = 1 << 6,
    SIMFS_REMOVE = 1 << 7,
    SIMFS_LIST = 1 << 8,
    SIMFS_LOOKUP = 1 << 9, /* Opens or examines an existing file. */
    SIMFS_CALL_KINDS = 10,
    SIMFS_ANY_CALL = (1 << SIMFS_CALL_KINDS) - 1,
};

enum simfs_fault {
    SIMFS_NO_FAULT,
    /* The process stops. This call and all later calls fail without any effect
     * until simfs_end_process(), so that the caller can free its memory. */
    SIMFS_STOP,
    /* The call fails with EIO. As on Linux, a failed sync of a file leaves the
     * unwritten data in the cache, and later syncs succeed without writing
     * it. */
    SIMFS_EIO,
    /* A read returns a flipped bit, although the file is intact. */
    SIMFS_BAD_READ,
};

/* Selects the call at which a fault occurs. The trap waits for a call that
 * matches `trigger`. Starting with that call, it lets `skip` calls that match
 * `targets` pass, and the next such call suffers the fault. */
struct simfs_trap {
    enum simfs_fault fault;
    unsigned trigger, targets, skip;
};

/* What has happened to the current process. */
struct simfs_status {
    enum simfs_fault fired; /* The fault of the last trap that fired. */
    bool sync_failed;
    bool was_full; /* True if a call has failed with ENOSPC. */
};

struct simfs;

/* Creates a file system in which SIMFS_ROOT is empty. If short_io is true,
 * reads and writes sometimes transfer fewer bytes than requested. */
struct simfs *simfs_create(uint64_t seed, bool short_io);
/* Returns a new file system on which the cached state of fs is durable. */
struct simfs *simfs_copy(const struct simfs *fs);
void simfs_destroy(struct simfs *fs);

/* Redirects this thread's system calls to fs, and sets the virtual clock.
 * Aborts if the program was linked without the wrappers. */
void simfs_enter(struct simfs *fs, uint64_t now_us);
void simfs_leave(void);

/* Replaces the current trap. A trap fires at most once. */
void simfs_set_trap(struct simfs *fs, struct simfs_trap trap);
/* Makes SIMFS_EIO fail calls with another errno. */
void simfs_set_errno(struct simfs *fs, int error);
bool simfs_has_trap(const struct simfs *fs);
/* Returns the status, which the caller may reset. */
struct simfs_status *simfs_status(struct simfs *fs);
/* Resets the trap and the status for the next process. The cache survives. The
 * process must have closed all of its descriptors. */
void simfs_end_process(struct simfs *fs);
/* Ends the process and discards the cache. */
void simfs_power_failure(struct simfs *fs);
/* Makes all cached changes durable, as the kernel does after some time. */
void simfs_write_back(struct simfs *fs);

/* Lets another program occupy all space except free_bytes. UINT64_MAX releases
 * that space again. */
void simfs_fill(struct simfs *fs, uint64_t free_bytes);
/* Corrupts the stored bytes of a file. Either flips one bit of the byte at
 * offset, or zeroes `zeros` bytes from there if that is not 0. */
void simfs_corrupt(struct simfs *fs, const char *path, uint64_t offset,
                   size_t zeros);

#endif
