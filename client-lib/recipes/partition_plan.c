/* Computes how many partitions each member of a job should hold. */
#include "client-lib/recipes/partition_plan.h"

#include <string.h>

#include "client-lib/recipes/claim_queue.h"

struct partition_rank partition_member_rank(const char *const *names,
                                            size_t count, const char *own)
{
    struct lock_queue_entry mine = lock_queue_parse_name(own);
    struct partition_rank place = {.members = 0};
    bool found = false;

    for (size_t i = 0; i < count; i++) {
        struct lock_queue_entry other = lock_queue_parse_name(names[i]);

        if (other.role == LOCK_ROLE_NONE) {
            continue;
        }
        place.members++;
        if (strcmp(names[i], own) == 0) {
            found = true;
        } else if (lock_queue_is_before(other.number, mine.number)) {
            place.before++;
        }
    }
    return found ? place : (struct partition_rank){.members = 0};
}

size_t partition_quota(struct partition_rank place, size_t shares)
{
    if (place.members == 0) {
        return 0;
    }
    return shares / place.members + (place.before < shares % place.members);
}
