/* The state of the simulated file system, which simfs.c maintains and the
 * system calls in simfs_calls.c use. */
#ifndef CORRAL_TESTS_SIM_SIMFS_INTERNAL_H
#define CORRAL_TESTS_SIM_SIMFS_INTERNAL_H

#include "base/buf.h"
#include "base/prng.h"
#include "tests/sim/simfs.h"

#define SIMFS_CAPACITY (UINT64_C(4) << 30)
enum { SIMFS_NAME_SIZE = 48, SIMFS_BLOCK = 4096, SIMFS_PID = 4242 };

struct simfs_entry {
    char name[SIMFS_NAME_SIZE];
    struct simfs_node *node;
};

struct simfs_entries {
    struct simfs_entry *items;
    size_t count, capacity;
};

/* An unsynced change of a file. */
struct simfs_write {
    bool resize; /* If true, offset is the file's new size. */
    size_t offset, len;
    size_t at; /* The position of the written sectors in unsynced_bytes. */
};

enum simfs_type { SIMFS_FILE, SIMFS_DIR, SIMFS_RANDOM };

/* An inode. */
struct simfs_node {
    enum simfs_type type;
    uint64_t number;
    unsigned links, opens;
    uint64_t charged; /* The disk space that the inode occupies. */
    uint64_t modified_us;
    bool reachable; /* Used by the garbage collector. */

    struct buf cached, durable;
    size_t data_end; /* Nothing has been written beyond this offset. */
    struct simfs_write *unsynced;
    size_t unsynced_count, unsynced_capacity;
    struct buf unsynced_bytes;
    /* True if the cache contains data that a failed sync has not written. */
    bool stale;

    struct simfs_entries entries, durable_entries;
};

/* A name in a directory. dir is NULL if there is no name. */
struct simfs_name {
    struct simfs_node *dir;
    char name[SIMFS_NAME_SIZE];
};

/* An atomic change of directories, which removes the name `from`, points the
 * name `to` at the inode, or does both. */
struct simfs_move {
    struct simfs_name from, to;
    struct simfs_node *node;
    bool selected; /* Used while a subset of the changes is chosen. */
};

struct simfs_file {
    struct simfs_node *node; /* NULL if the descriptor is unused. */
    int flags;
    size_t position;
    bool read_lock, write_lock;
};

struct simfs {
    struct prng prng;
    bool short_io;
    uint64_t now_us;
    struct simfs_node *root;
    struct simfs_node **nodes;
    size_t nodes_count, nodes_capacity;
    size_t collect_at; /* The number of inodes that triggers a collection. */
    uint64_t last_number;
    uint64_t used_bytes, foreign_bytes;
    struct simfs_move *moves; /* The unsynced changes of directories. */
    size_t moves_count, moves_capacity;
    struct simfs_file *files; /* The open descriptors. */
    size_t files_count, files_capacity;
    struct simfs_trap trap;
    int error; /* The errno of a failed call, or 0 for EIO. */
    struct simfs_status status;
};

/* Returns the file system that this thread has entered, or NULL. */
struct simfs *simfs_current(void);
/* Counts a call for the trap, and returns the fault that the call suffers. */
enum simfs_fault simfs_begin_call(struct simfs *fs, enum simfs_call call);
uint64_t simfs_free_bytes(const struct simfs *fs);

/* Resolves an absolute path. Stores the last component in *name and the
 * corresponding inode, or NULL, in *node. Returns an errno value if the parent
 * does not exist. */
int simfs_resolve(struct simfs *fs, const char *path, struct simfs_name *name,
                  struct simfs_node **node);
struct simfs_node *simfs_find(const struct simfs_node *dir, const char *name);
struct simfs_node *simfs_add(struct simfs *fs, const struct simfs_name *name,
                             enum simfs_type type);
/* Changes the cached directories. Either name may be NULL. */
void simfs_move(struct simfs *fs, const struct simfs_name *from,
                const struct simfs_name *to, struct simfs_node *node);
/* Updates the used space after an inode's size or references have changed. */
void simfs_account(struct simfs *fs, struct simfs_node *node);

void simfs_write(struct simfs *fs, struct simfs_node *node, size_t offset,
                 struct slice bytes);
void simfs_resize(struct simfs *fs, struct simfs_node *node, size_t size);
void simfs_sync(struct simfs *fs, struct simfs_node *node);
/* Writes some of a file's unsynced data, and marks all of it as clean. */
void simfs_fail_sync(struct simfs *fs, struct simfs_node *node);
/* Evicts the clean pages of a file from the cache. */
void simfs_evict(struct simfs_node *node);

#endif
