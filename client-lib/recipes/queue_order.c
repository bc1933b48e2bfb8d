/* Orders the entries of a queue by priority and sequence number. */
#include "client-lib/recipes/queue_order.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { HEAD_LEN = 10 }; /* the length of the prefix "entry-PPP-" */

bool queue_is_entry(const char *name)
{
    return strncmp(name, "entry-", 6) == 0;
}

int queue_compare_entries(const char *a, const char *b)
{
    int order = strncmp(a, b, HEAD_LEN);
    int64_t left, right;

    if (order != 0 || strlen(a) < HEAD_LEN) {
        return order;
    }
    left = strtoll(a + HEAD_LEN, NULL, 10);
    right = strtoll(b + HEAD_LEN, NULL, 10);
    if (left == right) {
        return strcmp(a, b);
    }
    if ((left < 0) != (right < 0)) {
        return left < 0 ? 1 : -1;
    }
    return left < right ? -1 : 1;
}
