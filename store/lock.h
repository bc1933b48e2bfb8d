/* Ensures that only one process uses a directory, by means of an open file
 * description lock on DIR/lock. The file contains the owner's process ID for
 * use in error messages. The lock is released when the process exits, but the
 * file is never deleted. */
#ifndef CORRAL_STORE_LOCK_H
#define CORRAL_STORE_LOCK_H

#include "store/store_fs.h"

struct lock {
    int fd; /* The lock file, or -1 if the lock is not held. */
};

/* Locks dir. In read-only mode, takes a shared lock and does not create the
 * file. Returns ERR_BUSY if another process holds the lock, and the error
 * message then contains that process's ID. */
int lock_acquire(struct lock *lock, struct store_fs *fs, const char *dir);
void lock_release(struct lock *lock);

#endif
