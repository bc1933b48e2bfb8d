/* Computes how many partitions each member of a job should hold. */
#include "client-lib/recipes/partition_plan.h"

#include <string.h>

#include "client-lib/recipes/claim_queue.h"

struct partition_place partition_place(const char *const *names, size_t count,
                                       const char *own)
{
    struct line_place mine = line_place(own);
    struct partition_place place = {.members = 0};
    bool found = false;

    for (size_t i = 0; i < count; i++) {
        struct line_place other = line_place(names[i]);

        if (other.role == LINE_NOBODY) {
            continue;
        }
        place.members++;
        if (strcmp(names[i], own) == 0) {
            found = true;
        } else if (line_is_before(other.number, mine.number)) {
            place.before++;
        }
    }
    return found ? place : (struct partition_place){.members = 0};
}

size_t partition_quota(struct partition_place place, size_t shares)
{
    if (place.members == 0) {
        return 0;
    }
    return shares / place.members + (place.before < shares % place.members);
}
