/* Aggregates the figures for "corral usage" and /v1/usage into one row for a
 * path, one row for each of its children, and one row for each identity. This
 * module performs no I/O. */
#ifndef CORRAL_ADMIN_USAGE_SUMS_H
#define CORRAL_ADMIN_USAGE_SUMS_H

#include "admin/find_results.h"
#include "admin/session_list.h"
#include "base/map.h"

enum usage_column {
    USAGE_NODES, /* Number of znodes; for an identity, its ephemeral znodes. */
    USAGE_DATA,
    USAGE_READS, /* Estimated reads per second. Writes use the same unit. */
    USAGE_WRITES,
    USAGE_CONNECTIONS,
    USAGE_WATCHES,
    USAGE_COLUMNS
};

/* The name by which users select each column, followed by NULL. */
extern const char *const usage_sort_names[USAGE_COLUMNS + 1];

struct usage_row {
    struct map_link link;
    double values[USAGE_COLUMNS];
    /* Whether an enforced or dry-run fence (subtree ACL) is at or above the
     * subtree. */
    bool fenced, trial;
    bool closed; /* True if a fence denies this client access to the subtree. */
    bool unreadable; /* True if this client cannot read the subtree's root. */
    bool sizes_only; /* True if the servers' reports are not available. */
    /* The name of a child or an identity. An empty name stands for the path
     * itself or, among identities, for disconnected owners of ephemeral
     * znodes. */
    char name[];
};

struct usage_rows {
    struct map by_name;
    struct usage_row **items;
    size_t count, capacity;
    size_t name_bytes; /* the total length of the names */
};

struct usage_sums {
    const char *path;
    const struct session_list *sessions;
    struct usage_row *whole;
    struct usage_rows children, identities;
    struct usage_connection
        *visits; /* Pairs of a row and a session that uses it. */
    size_t visits_count, visits_capacity;
};

/* Initializes sums. path and sessions must outlive sums. */
void usage_sums_init(struct usage_sums *sums, const char *path,
                     const struct session_list *sessions);
void usage_sums_deinit(struct usage_sums *sums);

/* The following functions must be called in the order in which they are
 * declared. Only the first two create rows for children, so activity under any
 * other name counts only toward the path's own row. */

/* Adds a result of a search of the path with the depth 1. */
void usage_add_subtree(struct usage_sums *sums, const struct found *found);
/* Records that the client may not read a znode in the subtree. */
void usage_add_unreadable(struct usage_sums *sums, const char *path);
/* Adds a result of a search of the path for ephemeral znodes. */
void usage_add_ephemeral(struct usage_sums *sums, const struct found *found);
/* Adds a server's reply to the "usage PATH" query. The report's text is
 * modified in place. */
void usage_add_report(struct usage_sums *sums, struct report *report);
/* Counts every connection, including idle ones. Used when the path is the
 * root. */
void usage_add_all_connections(struct usage_sums *sums);
/* Counts the distinct connections of each row, and sorts the rows by column in
 * descending order. */
void usage_sums_count_and_sort(struct usage_sums *sums,
                               enum usage_column column);

/* Returns the path of a subtree's row, given the path of the whole subtree. The
 * caller must free the result. */
char *usage_row_path(const char *path, const struct usage_row *row);
/* Returns false if the client's permissions hide the value of a column. */
bool usage_is_known(const struct usage_row *row, size_t column);
bool usage_is_rate(size_t column);
/* Writes the row's values to the current JSON object. */
void usage_write_values_json(const struct usage_row *row, struct json *json);

#endif
