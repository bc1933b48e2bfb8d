/* Recipes with a deliberate bug each, as one would write them who has not
 * thought of faults (--bug): the tests of recipes.py must find them. */
#ifndef CORRAL_TESTS_CLIENT_WORKER_BUGS_H
#define CORRAL_TESTS_CLIENT_WORKER_BUGS_H

#include "tests/client/worker.h"

/* Stands in the line and goes again, and forgets a node whose answer was lost.
 */
void bug_orphan(struct worker *w);
/* After a lost connection creates the entry again. */
int bug_put_twice(struct worker *w, const char *item, int priority);
/* Removes the entry whoever has it now, with another session if need be. */
int bug_finish_unchecked(struct worker *w, const char *name);
/* Removes the first entry, then works on it. */
void bug_take_unmarked(struct worker *w);
/* Build a view of the entries for a new session, and take an item from that
 * view, which is not read again after a reconnect. */
void stale_view_begin(struct worker *w);
void stale_view_take(struct worker *w);
/* After a lost connection adds again. */
int bug_add_again(struct worker *w, const char *path, int add, int64_t *value);

/* A cache that reads once and then believes its watch. */
struct naive_cache;
struct naive_cache *naive_cache_create(struct worker *w);
void naive_cache_destroy(struct naive_cache *cache);
/* As the "nodes" of a dump (worker_group.c). */
void naive_cache_dump(struct naive_cache *cache, char *text, int size);

#endif
