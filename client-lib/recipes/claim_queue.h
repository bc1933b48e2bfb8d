/* The line before a lock: the owner of a node, and its place. Pure.
 *
 * Nodes of kazoo, Curator and ours stand in one line. What a name says is the
 * word before its number:
 *
 *     __lock__   kazoo's Lock, WriteLock and Election, ours
 *     __rlock__  kazoo's ReadLock
 *     lock-      Curator's InterProcessMutex
 *     latch-     Curator's LeaderLatch
 *     __WRIT__   Curator's InterProcessReadWriteLock
 *     __READ__   the same
 *     lease-     Curator's InterProcessSemaphoreV2
 *
 * The number is the one that the server gave. Apache's is a signed one of 32
 * bits that goes on below zero ("-2147483648", and at the end of that
 * "-000000001"), Corral's one of 64 that goes on above. */
#ifndef CORRAL_RECIPES_CLAIM_LINE_H
#define CORRAL_RECIPES_CLAIM_LINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum line_role {
    LINE_NOBODY, /* not one of these names */
    LINE_WRITER, /* holds alone */
    LINE_READER, /* holds together with others */
    LINE_LEASE   /* a semaphore's */
};

struct line_place {
    enum line_role role;
    int64_t number;
};

struct line_place line_place(const char *name);
/* Was a given before b? */
bool line_is_before(int64_t a, int64_t b);

/* The node that own waits for: the last writer before a reader, the last node
 * before a writer. NULL: it is own's turn; also when own is not there (*found).
 * Borrowed from names. */
const char *line_wait_for(const char *const *names, size_t count,
                          const char *own, bool *found);

#endif
