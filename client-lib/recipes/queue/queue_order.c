/* Orders the entries of a queue by priority and sequence number. */
#include "client-lib/recipes/queue/queue_order.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum {
    HEAD_LEN = 10, /* the length of the prefix "entry-PPP-" */
    SEQUENCE_DIGITS = 10
};

bool queue_is_entry(const char *name)
{
    return strncmp(name, "entry-", 6) == 0;
}

int queue_entry_priority(const char *name)
{
    enum { PRIORITY_AT = 6, PRIORITY_DIGITS = 3 };

    return queue_is_entry(name) &&
                   strspn(name + PRIORITY_AT, "0123456789") ==
                       PRIORITY_DIGITS &&
                   name[HEAD_LEN - 1] == '-'
               ? (int)strtol(name + PRIORITY_AT, NULL, 10)
               : -1;
}

bool queue_is_plain_item(const char *name)
{
    static const char *const prefixes[] = {"entry-", "queue-", "qn-"};
    size_t len = strlen(name);

    if (len < SEQUENCE_DIGITS ||
        strspn(name + len - SEQUENCE_DIGITS, "0123456789") != SEQUENCE_DIGITS) {
        return false;
    }
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++) {
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return false;
}

bool queue_entry_sorts_as_text(const char *name)
{
    return strlen(name) == HEAD_LEN + SEQUENCE_DIGITS &&
           strspn(name + HEAD_LEN, "0123456789") == SEQUENCE_DIGITS;
}

/* Returns true if two sequence numbers consist of the same number of digits, in
 * which case they can be compared as text. */
static bool have_same_width(const char *a, const char *b)
{
    while (*a >= '0' && *a <= '9' && *b >= '0' && *b <= '9') {
        a++;
        b++;
    }
    return *a == '\0' && *b == '\0';
}

int queue_compare_entries(const char *a, const char *b)
{
    int order = strncmp(a, b, HEAD_LEN);
    int64_t left, right;

    if (order != 0 || strlen(a) < HEAD_LEN) {
        return order;
    }
    /* Avoid parsing in the usual case, which dominates the cost of sorting. */
    if (have_same_width(a + HEAD_LEN, b + HEAD_LEN)) {
        return strcmp(a, b);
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
