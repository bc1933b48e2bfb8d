/* Orders a queue's items by their znode names, which have the form
 * entry-PPP-NNNNNNNNNN. Items are sorted by priority and then by insertion
 * order, which is correct until the server's sequence numbers (see
 * claim_queue.h) wrap around a second time. The order is total for arbitrary
 * names. These functions have no side effects. */
#ifndef CORRAL_RECIPES_QUEUE_ORDER_H
#define CORRAL_RECIPES_QUEUE_ORDER_H

#include <stdbool.h>

bool queue_is_entry(const char *name);

/* Returns the priority in an entry's name, or -1 if the name has none. */
int queue_entry_priority(const char *name);

/* Returns true if a name belongs to an item of kazoo's Queue, Curator's queues
 * or ZooKeeper's queue recipe. */
bool queue_is_plain_item(const char *name);

/* Compares two entry names, and returns a negative, zero or positive value like
 * strcmp(). */
int queue_compare_entries(const char *a, const char *b);

/* Returns true if an entry's sequence number has the usual ten digits. Sorting
 * such names bytewise gives the order of queue_compare_entries(). */
bool queue_entry_sorts_as_text(const char *name);

#endif
