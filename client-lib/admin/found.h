/* What the gateway and `corral find` share: names of kinds of nodes, and a node
 * that was found as JSON. Pure. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_FOUND_H
#define CORRAL_CLIENT_LIB_ADMIN_FOUND_H

#include "client-lib/admin/json.h"
#include "client-lib/find_nodes.h"

/* The size of a set of znodes. */
struct found_sums {
    int64_t nodes, bytes, name_bytes;
};

/* A call of /v1/find or /v1/du. */
struct search_request {
    struct zk_find_request find;
    int64_t limit; /* of nodes; INT64_MAX: none */
    bool sums;     /* a line for each child, not for each node */
};
struct found_totals {
    struct found_sums found;
    int64_t visited, unreadable;
};

/* "persistent", "ephemeral", "container", "ttl"; NULL: not known. */
const char *found_kind_text(int32_t kind);
/* Reads a list with commas of these words and "sequential". */
bool found_kinds_parse(const char *text, int32_t *kinds);
/* From a stat, as servers without find give it: they show containers and nodes
 * with a TTL as persistent ones. */
enum zk_find_kind found_kind_of(const struct corral_stat *stat);
/* Checks all conditions on a node that was read; data only if a text is
 * searched. */
bool found_matches(const struct zk_find_request *request, const char *path,
                   const struct corral_stat *stat, struct slice data);

/* Returns the size of a single znode. */
struct found_sums found_sums_of_node(const char *path, int64_t bytes);
/* Returns the size that one entry in the reply to request contributes to the
 * sums. */
struct found_sums found_sums_of_part(const struct zk_find_request *request,
                                     const struct corral_result *part);
void found_sums_add(struct found_sums *to, struct found_sums more);
/* Estimates the memory that each server needs for the znodes. */
int64_t found_memory(const struct found_sums *sums);
/* Falls back for a server that does not support ZK_FIND_NAME_BYTES, by changing
 * the request to list every znode so that the caller can measure the names.
 * Returns true if the caller must send the request again. */
bool found_retry_without_names(struct zk_find_request *request, int code);

/* The fields "kind" and "stat". */
void found_json(struct json *json, int32_t kind,
                const struct corral_stat *stat);
/* The fields "nodes", "data_bytes" and "memory_bytes". */
void found_json_sums(struct json *json, const struct found_sums *sums);
/* The fields of the last line. */
void found_json_end(struct json *json, const struct search_request *asked,
                    const struct found_totals *totals);

#endif
