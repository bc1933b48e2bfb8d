/* Caches sorted lists of children for /v1/children.
 *
 * Servers return the complete list, unsorted. Each session therefore caches the
 * last list that it read, and reuses it while the znode's stat shows no change.
 * Paging through 100,000 children then requires only one listing from the
 * servers. */
#ifndef CORRAL_HTTP_GATEWAY_CHILD_CACHE_H
#define CORRAL_HTTP_GATEWAY_CHILD_CACHE_H

#include "http/gateway/gateway_internal.h"

struct child_list {
    char *path;
    struct corral_stat stat; /* the parent's stat when the list was read */
    struct buf text;         /* the NUL-terminated names */
    const char **items;      /* pointers into text, sorted by name */
    size_t count;
};

void child_list_free(struct child_list *names);
/* Replaces the session's cached list with names and takes ownership of it.
 * Returns false, without taking ownership, if a cache size limit would be
 * exceeded. */
bool child_cache_store(struct api_session *session, struct child_list *names);
/* Returns true if names is the cached list for path, and neither the children
 * nor the ACL have changed since it was read. */
bool child_cache_is_valid(const struct child_list *names, const char *path,
                          const struct corral_stat *stat);

#endif
