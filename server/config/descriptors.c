/* Divides the process's file descriptor limit among the store, the other
 * servers, the clients and the HTTP listeners. */
#include "server/config/descriptors.h"

#include <sys/resource.h>

#include "base/check.h"
#include "server/config/config.h"

enum {
    /* Descriptors for the store's files, for the history indexes (four each),
     * and for files that are open only briefly. */
    STORE = 224,
    PEERS = 384, /* links to the other servers of an ensemble */
    THREAD = 4,  /* descriptors per client thread */
    /* The deleter gets a share of the descriptors beyond this low limit. */
    LOW_LIMIT = 1024,
    DELETED_FILES_MAX = 128,
    HTTP_MAX = 1000,
    METRICS_MAX = 100,
    SESSIONS_MAX = 2000,
    /* Each HTTP API session needs a socket, a timer and an eventfd. The other
     * end of its socket counts as a client connection. */
    SESSION = 3,
};

/* Limits a number of descriptors to the range from 1 to max. */
static size_t clamp_descriptor_count(size_t of, size_t max)
{
    return of == 0 ? 1 : min_size(of, max);
}

struct descriptors descriptors_get_limits(const struct config *config,
                                          bool ensemble)
{
    size_t threads = 2 * (size_t)config->client_threads + 1;
    size_t reserved = (size_t)STORE + OPERATOR_CONNS_MAX +
                      (ensemble ? PEERS : 0) + threads * THREAD;
    struct descriptors shares = {0};
    struct rlimit limit;
    size_t left;

    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    left = limit.rlim_cur > LOW_LIMIT ? limit.rlim_cur - LOW_LIMIT : 0;
    shares.deleted_files = clamp_descriptor_count(left / 32, DELETED_FILES_MAX);
    reserved += shares.deleted_files;
    left = limit.rlim_cur > reserved * 2 ? limit.rlim_cur - reserved
                                         : limit.rlim_cur / 2;
    if (config->admin.enabled) {
        shares.http = clamp_descriptor_count(left / 8, HTTP_MAX);
        shares.http_sessions =
            clamp_descriptor_count(left / 8 / SESSION, SESSIONS_MAX);
    }
    if (config->admin.metrics_port != 0) {
        shares.metrics = clamp_descriptor_count(left / 32, METRICS_MAX);
    }
    shares.clients =
        left - shares.http - shares.metrics - shares.http_sessions * SESSION;
    if (config->conns_max != 0) {
        shares.clients = min_size(shares.clients, config->conns_max);
    }
    return shares;
}
