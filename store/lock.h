/* Ensures that only one process uses a directory. The directory itself is
 * locked, because an operator may delete the file DIR/lock. That file is locked
 * as well, which excludes older releases, and contains the owner's process ID
 * for error messages. The locks are released when the process exits. */
#ifndef CORRAL_STORE_LOCK_H
#define CORRAL_STORE_LOCK_H

#include "store/store_fs.h"

struct lock {
    int fd;     /* The lock file, or -1 if the lock is not held. */
    int dir_fd; /* The directory. Valid only if fd is valid. */
};

/* Locks dir. In read-only mode, takes a shared lock and does not create the
 * file. Returns ERR_BUSY if another process holds the lock, and the error
 * message then contains that process's ID. */
int lock_acquire(struct lock *lock, struct store_fs *fs, const char *dir);
void lock_release(struct lock *lock);

#endif
