/* Supports lock handovers whose cost does not depend on the length of the wait
 * queue. Everything here must be used on the client's thread.
 *
 * In the standard recipe, a contender lists the queue twice: to find its
 * predecessor, and to verify that it is first after the predecessor has left.
 * Shared names replace the first listing in a long queue, and a handover
 * replaces the second listing in any contended queue. A contender lists the
 * queue whenever its predecessor does not follow these conventions, so kazoo,
 * Curator and other versions of libcorral can use the same path.
 *
 * Shared names. Exclusive contenders all use the same ID in their names, so a
 * contender can derive the name of its predecessor from its sequence number.
 * The ID contains the czxid of the parent. A name therefore does not recur when
 * the parent is re-created and the sequence numbers start again.
 *
 * Contenders with a pair of znodes (see claim_queue.h) need a different shared
 * ID than contenders with a single znode. A contender with a pair tries both
 * IDs to find the predecessor. A contender with a single znode that joins
 * behind a pair lists the queue once, but still receives the handover.
 *
 * Handover. An exclusive contender that is first in the queue leaves with a
 * multi that writes its znode and then deletes it. The successor has a data
 * watch, which reports the write, and a child watch, which reports the
 * deletion. If both events have the same zxid, no earlier contender remains. A
 * plain deletion proves nothing, because the predecessor may have stopped
 * waiting or lost its session. ZooKeeper before 3.9 omits the zxid from events,
 * so the successor lists the queue there, and short queues omit the handover.
 *
 * The write consumes the watch of a successor that uses another library. Most
 * libraries then list the queue, but Curator's LeaderLatch would wait forever.
 * In an election with Curator's layout, the multi therefore also checks that
 * the successor has a shared name. Otherwise, the leader deletes its znode
 * without a handover. A short queue has no shared names, so such an election
 * uses no handovers there. */
#ifndef CORRAL_RECIPES_LONG_QUEUE_H
#define CORRAL_RECIPES_LONG_QUEUE_H

#include "base/slice.h"
#include "client-lib/recipes/common/common.h"

/* The number of contenders from which a wait queue is considered long. */
enum { LONG_QUEUE_MIN = 32 };

/* Record and return whether a wait queue was long when this client last
 * examined it. The result is only a hint, which saves a request for short
 * queues, and a client remembers only a few paths. */
void long_queue_remember(struct corral *client, const char *path, bool is_long);
bool long_queue_expected(struct corral *client, const char *path);

/* Writes the ID that the contenders with a single znode share. */
void long_queue_shared_id(int64_t parent_czxid, char id[RECIPE_ID_SIZE]);

/* Returns the name or path of a contender's znode with offset added to the
 * sequence number. The caller must free the result with mem_free(). */
char *long_queue_neighbor(const char *znode, int offset);

/* An entry in the client's list of the znodes with shared names that are in
 * use. To remove an entry, call list_remove() on its link. */
struct shared_node {
    struct list link;
    const char *path;
};

/* Protects a znode from long_queue_delete_orphans(). Does not copy path. */
void long_queue_register(struct corral *client, struct shared_node *node,
                         const char *path);

/* Describes a request that creates a znode with a shared name. */
struct shared_create {
    const char *parent;
    struct slice prefix; /* the text that the requested names start with */
    int64_t after_zxid;  /* the parent's pzxid before the request was sent */
};

/* Undoes a create request whose reply was lost. A shared name does not identify
 * the request, so this function deletes every matching znode in listing that
 * this session has created since after_zxid and has not registered. Skips the
 * znodes that the client may not read, and then reports NO_AUTH. Calls done
 * exactly once, possibly before it returns. */
void long_queue_delete_orphans(struct corral *client,
                               const struct shared_create *create,
                               const struct corral_result *listing,
                               corral_code_fn *done, void *arg);

#endif
