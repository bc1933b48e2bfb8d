/* A queue that is served in round-robin order by client identity, and in order
 * of arrival within each identity. An identity's turn covers many elements with
 * little data or few elements with much data, so that pings on thousands of
 * connections do not each wait for a pipeline of another identity.
 *
 * Elements are linked through an embedded list entry. To cancel an element,
 * call list_remove() on that entry. */
#ifndef CORRAL_SERVER_CLIENTS_ROUND_ROBIN_H
#define CORRAL_SERVER_CLIENTS_ROUND_ROBIN_H

#include "base/map.h"

struct round_robin {
    struct map by_identity; /* one group of elements for each identity */
    struct list groups;     /* the groups, in the order of their turns */
    size_t turn_bytes;      /* the cost of the first group's turn so far */
};

void round_robin_init(struct round_robin *queue, uint64_t hash_seed);
void round_robin_deinit(struct round_robin *queue);
void round_robin_push(struct round_robin *queue, uint64_t identity,
                      struct list *element);
/* Removes and returns the next element, or returns NULL if there is none. */
struct list *round_robin_pop(struct round_robin *queue);

/* Charges the data of the element that was last removed to its identity. */
static inline void round_robin_charge(struct round_robin *queue, size_t bytes)
{
    queue->turn_bytes += bytes;
}

/* Returns true if round_robin_pop() need not be called. After the last element
 * has been removed, the result remains false until the next such call. */
static inline bool round_robin_is_idle(const struct round_robin *queue)
{
    return list_empty(&queue->groups);
}

#endif
