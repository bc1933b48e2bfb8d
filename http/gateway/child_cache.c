/* Maintains each session's cached list of children. */
#include "http/gateway/child_cache.h"

#include <string.h>

#include "base/mem.h"

enum {
    /* the maximum size of one cached list, in bytes */
    CACHE_LIST_MAX = 4 << 20,
    /* the maximum size of all sessions' cached lists, in bytes */
    CACHE_TOTAL_MAX = 32 << 20,
    /* the lists may also use at most this fraction of the listener's memory */
    CACHE_SHARE = 4,
};

void child_list_free(struct child_list *names)
{
    mem_free(names->path);
    buf_deinit(&names->text);
    mem_free(names->items);
    mem_free(names);
}

static size_t child_list_size(const struct child_list *names)
{
    return names->text.capacity + names->count * sizeof(*names->items);
}

void api_children_drop_cache(struct api_session *session)
{
    if (session->names != NULL) {
        session->gateway->child_cache_bytes -= child_list_size(session->names);
        child_list_free(session->names);
        session->names = NULL;
    }
}

bool child_cache_store(struct api_session *session, struct child_list *names)
{
    size_t size = child_list_size(names);

    api_children_drop_cache(session);
    if (size > CACHE_LIST_MAX ||
        session->gateway->child_cache_bytes + size >
            min_size(CACHE_TOTAL_MAX,
                     http_memory_max(session->gateway->http) / CACHE_SHARE)) {
        return false;
    }
    session->names = names;
    session->gateway->child_cache_bytes += size;
    return true;
}

bool child_cache_is_valid(const struct child_list *names, const char *path,
                          const struct corral_stat *stat)
{
    return names != NULL && strcmp(names->path, path) == 0 &&
           names->stat.czxid == stat->czxid &&
           names->stat.pzxid == stat->pzxid &&
           names->stat.cversion == stat->cversion &&
           names->stat.aversion == stat->aversion;
}
