/* Determines the role and position of each znode in a lock's wait queue from
 * the znode's name. These functions have no side effects.
 *
 * Znodes created by kazoo, Curator and Corral can share one queue. The text
 * that precedes the sequence number identifies the role:
 *
 *     __lock__   kazoo's Lock, WriteLock and Election; Corral's default
 *     __rlock__  kazoo's ReadLock
 *     lock-      Curator's InterProcessMutex
 *     latch-     Curator's LeaderLatch
 *     __WRIT__   Curator's InterProcessReadWriteLock (writer)
 *     __READ__   Curator's InterProcessReadWriteLock (reader)
 *     lease-     Curator's InterProcessSemaphoreV2
 *
 * The server assigns the sequence number. Apache ZooKeeper uses a signed 32-bit
 * counter, which stops at 2147483647. Every later znode gets that number, or a
 * number from "-2147483648" upward if its request overlaps with another. Corral
 * uses a 64-bit number that keeps increasing. */
#ifndef CORRAL_RECIPES_CLAIM_QUEUE_H
#define CORRAL_RECIPES_CLAIM_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum lock_role {
    LOCK_ROLE_NONE,   /* the name does not belong to any known lock recipe */
    LOCK_ROLE_WRITER, /* needs exclusive access */
    LOCK_ROLE_READER, /* shares the lock with other readers */
    LOCK_ROLE_LEASE   /* a semaphore lease */
};

struct lock_queue_entry {
    enum lock_role role;
    int64_t number;
};

/* Parses a znode name into its role and sequence number. */
struct lock_queue_entry lock_queue_parse_name(const char *name);

/* Returns true if sequence number a was assigned before b. */
bool lock_queue_is_before(int64_t a, int64_t b);

/* Returns the element of names that the contender `own` must wait for: the
 * closest preceding writer if own is a reader, or the closest preceding
 * contender if own is a writer. Returns NULL if there is none. Sets *found to
 * whether names contains own, which the caller must check first. */
const char *lock_queue_predecessor(const char *const *names, size_t count,
                                   const char *own, bool *found);

/* Returns true if name has a sequence number that ZooKeeper can assign more
 * than once. */
bool lock_queue_may_have_overflowed(const char *name);

/* Returns true if names contains a contender that conflicts with `own`, and
 * whose order relative to own is unknown because the sequence numbers have
 * overflowed. Such a contender may hold the lock, whatever its number is. */
bool lock_queue_is_ambiguous(const char *const *names, size_t count,
                             const char *own);

#endif
