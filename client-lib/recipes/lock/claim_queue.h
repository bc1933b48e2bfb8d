/* Determines the role and position of each znode in a lock's wait queue from
 * the znode's name. These functions have no side effects.
 *
 * Znodes created by kazoo, Curator and Corral can share one queue. The text
 * that precedes the sequence number identifies the role:
 *
 *     __lock__   kazoo's Lock, WriteLock and Election
 *     __rlock__  kazoo's ReadLock
 *     lock-      Curator's InterProcessMutex
 *     latch-     Curator's LeaderLatch
 *     __WRIT__   Curator's InterProcessReadWriteLock (writer)
 *     __READ__   Curator's InterProcessReadWriteLock (reader)
 *     lease-     Curator's InterProcessSemaphoreV2
 *
 * kazoo ignores Curator's names, and Curator sorts kazoo's names incorrectly.
 * The default exclusive lock therefore creates a pair of znodes in one multi:
 *
 *     ID-lock-N        the companion, which excludes Curator
 *     ID__lock__N+1    the main znode, which excludes kazoo
 *
 * Curator sorts a name by the text after "lock-", or by the whole name if the
 * name does not contain "lock-". The ID of a pair starts with "f", so that
 * Curator sorts the main znode after every sequence number. A Curator client
 * would otherwise wait for a later contender, which in turn waits for the
 * Curator client.
 *
 * The companion comes first, so that Curator and older releases of libcorral
 * agree on the znode that represents the holder. The main znode comes last, so
 * that a libcorral successor needs to watch only the main znode.
 *
 * A contender loses the lock when either znode is deleted, so libcorral does
 * not wait for a companion. A companion's ID starts with LOCK_PAIR_ID_PREFIX,
 * which distinguishes it from another library's contender. The short
 * prefix "f" of an older libcorral is ambiguous, so libcorral must wait for
 * such companions.
 *
 * The server assigns the sequence number. Apache ZooKeeper uses a signed 32-bit
 * counter, which stops at 2147483647. Every later znode gets that number, or a
 * number from "-2147483648" upward if several create requests are in progress
 * at once. Corral uses a 64-bit number that keeps increasing. */
#ifndef CORRAL_RECIPES_CLAIM_QUEUE_H
#define CORRAL_RECIPES_CLAIM_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LOCK_PAIR_ID_PREFIX "f0000000"
#define LOCK_COMPANION_SUFFIX "-lock-"
enum { LOCK_ID_LEN = 32 };

enum lock_role {
    LOCK_ROLE_NONE,   /* the name does not belong to any known lock recipe */
    LOCK_ROLE_WRITER, /* needs exclusive access */
    LOCK_ROLE_READER, /* shares the lock with other readers */
    LOCK_ROLE_LEASE   /* a semaphore lease */
};

/* What a name reveals about the purpose of its wait queue. Most elections use
 * the names of an exclusive lock. */
enum lock_use { LOCK_USE_UNKNOWN, LOCK_USE_LOCK, LOCK_USE_ELECTION };

struct lock_queue_entry {
    enum lock_role role;
    enum lock_use use;
    int64_t number;
};

/* Parses a znode name into its role and sequence number. */
struct lock_queue_entry lock_queue_parse_name(const char *name);

/* Returns true if name consists only of an ID, like the leases of kazoo's
 * semaphore and the members of its double barrier. */
bool lock_queue_is_bare_id(const char *name);

/* Returns true if sequence number a was assigned before b. */
bool lock_queue_is_before(int64_t a, int64_t b);

/* Returns true if the two names are the znodes of one contender. */
bool lock_queue_is_pair(const char *companion, const char *main_name);

/* Returns true if name is certainly a companion rather than a contender. */
bool lock_queue_is_companion(const char *name);

/* Returns the name that the other znode of a pair would have, or NULL if name
 * cannot belong to a pair. The caller must free the result with mem_free(). */
char *lock_queue_partner(const char *name);

/* Returns true if a znode belongs to Curator's LeaderLatch. libcorral uses the
 * same names in Curator's layout, but its UUIDs never have version 4. */
bool lock_queue_is_curator_latch(const char *name);

/* Returns the number of names, counting each pair once. */
size_t lock_queue_length(const char *const *names, size_t count);

/* Returns the element of names that represents the first contender, which is
 * the main znode if the contender has a pair. Returns NULL if there is no
 * contender. Ignores semaphore leases. */
const char *lock_queue_first(const char *const *names, size_t count);

/* In the functions below, `own` is the name of a contender's first znode, which
 * is the companion if the contender has a pair. */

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
 * overflowed. Such a contender may hold the lock regardless of the sequence
 * numbers. */
bool lock_queue_is_ambiguous(const char *const *names, size_t count,
                             const char *own);

#endif
