/* Implements a queue that serves client identities in turn. */
#include "server/clients/round_robin.h"

#include "base/mem.h"

/* A turn ends after this many bytes, where each element counts as ELEMENT_BYTES
 * in addition to its data. */
#define TURN_BYTES ((size_t)16 * 1024)
#define ELEMENT_BYTES 256

/* The waiting elements of one identity. */
struct group {
    struct map_link by_identity;
    struct list turn; /* in round_robin.groups */
    struct list elements;
};

void round_robin_init(struct round_robin *queue, uint64_t hash_seed)
{
    map_init(&queue->by_identity, hash_seed);
    list_init(&queue->groups);
    queue->turn_bytes = 0;
}

void round_robin_push(struct round_robin *queue, uint64_t identity,
                      struct list *element)
{
    struct map_link *link = map_find_number(&queue->by_identity, identity);
    struct group *group;

    if (link != NULL) {
        group = MAP_ENTRY(link, struct group, by_identity);
    } else {
        group = mem_alloc(sizeof(*group));
        list_init(&group->elements);
        map_add_number(&queue->by_identity, &group->by_identity, identity);
        list_push_back(&queue->groups, &group->turn);
    }
    list_push_back(&group->elements, element);
}

struct list *round_robin_pop(struct round_robin *queue)
{
    while (!list_empty(&queue->groups)) {
        struct group *group =
            LIST_ENTRY(queue->groups.next, struct group, turn);

        if (!list_empty(&group->elements) && queue->turn_bytes < TURN_BYTES) {
            struct list *element = group->elements.next;

            list_remove(element);
            queue->turn_bytes += ELEMENT_BYTES;
            return element;
        }
        queue->turn_bytes = 0;
        list_remove(&group->turn);
        if (list_empty(&group->elements)) {
            map_remove(&queue->by_identity, &group->by_identity);
            mem_free(group);
        } else {
            list_push_back(&queue->groups, &group->turn);
        }
    }
    return NULL;
}

void round_robin_deinit(struct round_robin *queue)
{
    while (!round_robin_is_idle(queue)) {
        (void)round_robin_pop(queue);
    }
    map_deinit(&queue->by_identity);
}
