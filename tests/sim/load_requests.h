/* Generates the requests of a heavy client: large multis, large ACLs and
 * values, long reads and long series of requests, on a few large directories.
 * Sizes are random, with a bias toward the limits.
 *
 * Real limits would make runs too slow, so a run has a scale. At scale N, the
 * budget of a step, the size limits of the server and the sizes of requests are
 * all 1/N of their real values. */
#ifndef CORRAL_TESTS_SIM_LOAD_REQUESTS_H
#define CORRAL_TESTS_SIM_LOAD_REQUESTS_H

#include "proto/client.h"
#include "replica/replica.h"
#include "tests/sim/request_gen.h"

#define LOAD_DIRECTORIES 3
#define LOAD_BATCHES 6

/* Siblings that are created, changed and deleted together. */
struct load_batch {
    unsigned directory, number;
    size_t count; /* 0 until the batch is first used. */
    size_t name_padding;
    /* True if the last request for the batch was to create it. A wrong value
     * only makes one request fail. */
    bool exists;
};

/* The state that all connections of the heavy client share. */
struct load_requests {
    struct gen_source *source;
    unsigned scale;
    size_t ids, id_length; /* The digest IDs of each connection. */
    struct load_batch batches[LOAD_DIRECTORIES][LOAD_BATCHES];
};

/* One operation that is applied to many znodes, or to one znode many times. */
struct load_series {
    enum zk_op op;
    const struct load_batch *batch; /* NULL for the directory itself. */
    size_t next, count;
    size_t data_size, acl_entries;
    bool own_acl; /* True if the ACL includes all IDs of the connection. */
    bool ephemeral, watch;
};

/* The state of one connection. */
struct load_stream {
    size_t sent;
    uint32_t kinds; /* The kinds of requests to choose from, one bit each. */
    unsigned directory;
    struct load_series series; /* In progress while next is below count. */
    /* True if the stream only reads its directory and replaces single children.
     * write_percent is the proportion of replacements. */
    bool contends;
    unsigned write_percent;
};

/* Reduces the budget and the size limits of a server to the scale. */
void load_scale_config(unsigned scale, struct replica_config *config);
void load_requests_init(struct load_requests *load, unsigned scale,
                        struct gen_source *source);
/* Returns a size from 1 to max, which is often one of the extremes. */
size_t load_choose_size(struct load_requests *load, size_t max);

/* Starts the stream of a new connection, with a random subset of the kinds of
 * requests. If `fills` is true, the stream only creates znodes and sets
 * ACLs. */
void load_stream_init(struct load_requests *load, struct load_stream *stream,
                      unsigned directory, bool fills);
/* Initializes a stream that contends with others for one directory, like a
 * client of a lock or a queue: it alternates at random between reading the
 * directory and replacing one child. */
void load_stream_init_contender(struct load_requests *load,
                                struct load_stream *stream, unsigned directory);
/* Generates the next request, which points into the arena. The caller must set
 * the xid. Returns the approximate size of the request, including the IDs that
 * the server will add to the ACL. */
size_t load_stream_next(struct load_requests *load, struct load_stream *stream,
                        struct arena *arena, struct client_request *request);

/* Returns true if the reply to the request includes both the number of children
 * that it has found and the znode's stat. */
bool load_request_lists_all(const struct client_request *request);
/* Returns true if the two agree in the successful reply to such a request. */
bool load_list_matches_stat(const struct client_reply *reply);

#endif
