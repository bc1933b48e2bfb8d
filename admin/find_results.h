/* Provides the results of find and du: the names of the znode kinds, size
 * totals and JSON output. This module performs no I/O. */
#ifndef CORRAL_ADMIN_FIND_RESULTS_H
#define CORRAL_ADMIN_FIND_RESULTS_H

#include "admin/json.h"
#include "base/map.h"
#include "client-lib/find_nodes.h"

/* The size of a set of znodes. */
struct found_sums {
    int64_t nodes, bytes, name_bytes;
};

/* One search result: a matching znode, or the totals of a subtree. */
struct found {
    const char *path;
    int32_t kind; /* 0 if the znode is unreadable, in which case stat is NULL */
    const struct corral_stat *stat;
    struct found_sums size;
};

/* The space usage of a subtree or of a single znode. */
struct du_row {
    struct map_link link;
    struct found_sums size;
    int32_t children; /* set only for a single znode */
    char path[];
};
struct du_table {
    struct map by_path;
    struct du_row **rows;
    size_t count, capacity;
};

/* Returns the name of a znode kind, such as "persistent" or "ttl", or NULL if
 * the kind is unknown. */
const char *found_kind_text(int32_t kind);
/* Parses a comma-separated list of "persistent", "ephemeral", "container",
 * "ttl" and "sequential" into a bit mask. Returns false if a name is
 * unknown. */
bool found_kinds_parse(const char *text, int32_t *kinds);

void found_sums_add(struct found_sums *to, struct found_sums more);
/* Estimates the memory that each server needs for the znodes. */
int64_t found_estimate_memory(const struct found_sums *sums);

void du_table_init(struct du_table *table);
void du_table_deinit(struct du_table *table);
/* Appends an empty row, which the table owns. */
struct du_row *du_table_append(struct du_table *table, struct slice path);
/* Adds the size of a result to the row of each subtree that contains the result
 * and is from depth_min to depth_max levels below root. */
void du_table_add(struct du_table *table, const char *root, int64_t depth_min,
                  int64_t depth_max, const struct found *found);

/* Writes the JSON fields "kind" and "stat". */
void found_write_znode_json(struct json *json, int32_t kind,
                            const struct corral_stat *stat);
/* Writes the JSON fields "nodes", "data_bytes" and "memory_bytes". */
void found_write_totals_json(struct json *json, const struct found_sums *sums);

#endif
