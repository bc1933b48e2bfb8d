/* Provides the parts of find and du that the CLI and the HTTP gateway share:
 * the names of the znode kinds, client-side matching, size totals and JSON
 * output. This module performs no I/O. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_FIND_RESULTS_H
#define CORRAL_CLIENT_LIB_ADMIN_FIND_RESULTS_H

#include "client-lib/admin/json.h"
#include "client-lib/find_nodes.h"

/* The size of a set of znodes. */
struct found_sums {
    int64_t nodes, bytes, name_bytes;
};

/* The parameters of a request to /v1/find or /v1/du. */
struct search_request {
    struct zk_find_request find;
    int64_t limit; /* the maximum number of znodes, or INT64_MAX for no limit */
    /* Report totals for each child (du) instead of listing znodes (find). */
    bool sums;
};
struct found_totals {
    struct found_sums found;
    int64_t visited, unreadable;
};

/* Returns the name of a znode kind, such as "persistent" or "ttl", or NULL if
 * the kind is unknown. */
const char *found_kind_text(int32_t kind);
/* Parses a comma-separated list of "persistent", "ephemeral", "container",
 * "ttl" and "sequential" into a bit mask. Returns false if a name is
 * unknown. */
bool found_kinds_parse(const char *text, int32_t *kinds);
/* Derives a znode's kind from its stat, for servers that do not support find.
 * Container and TTL znodes are reported as persistent, because the stat does
 * not distinguish them. */
enum zk_find_kind found_kind_from_stat(const struct corral_stat *stat);
/* Returns true if the znode meets all conditions of the request. data is used
 * only if the request searches for text. */
bool find_request_matches_znode(const struct zk_find_request *request,
                                const char *path,
                                const struct corral_stat *stat,
                                struct slice data);

/* Returns the size of a single znode. */
struct found_sums found_size_of_znode(const char *path, int64_t bytes);
/* Returns the znode count and byte sizes that one entry (part) of a find reply
 * adds to the totals. request is the request that produced the reply. */
struct found_sums
found_size_of_reply_entry(const struct zk_find_request *request,
                          const struct corral_result *part);
void found_sums_add(struct found_sums *to, struct found_sums more);
/* Estimates the memory that each server needs for the znodes. */
int64_t found_estimate_memory(const struct found_sums *sums);
/* Checks whether code means that the server cannot total the sizes of znode
 * names (ZK_FIND_NAME_BYTES). If so, changes the request to list every znode,
 * so that the caller can measure the names itself, and returns true. The caller
 * must then send the request again. */
bool find_fall_back_to_listing(struct zk_find_request *request, int code);

/* Writes the JSON fields "kind" and "stat". */
void found_write_znode_json(struct json *json, int32_t kind,
                            const struct corral_stat *stat);
/* Writes the JSON fields "nodes", "data_bytes" and "memory_bytes". */
void found_write_totals_json(struct json *json, const struct found_sums *sums);
/* Writes the JSON fields of the summary line that ends the output. */
void found_write_summary_json(struct json *json,
                              const struct search_request *asked,
                              const struct found_totals *totals);

#endif
