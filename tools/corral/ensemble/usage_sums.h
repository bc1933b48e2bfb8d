/* Aggregates the figures for "corral usage" into one row for a path, one row
 * for each of its children, and one row for each identity. This module performs
 * no I/O. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_USAGE_SUMS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_USAGE_SUMS_H

#include "base/map.h"
#include "admin/session_list.h"

enum usage_column {
    USAGE_NODES, /* Number of znodes; for an identity, its ephemeral znodes. */
    USAGE_DATA,
    USAGE_READS, /* Estimated reads per second. Writes use the same unit. */
    USAGE_WRITES,
    USAGE_CONNECTIONS,
    USAGE_WATCHES,
    USAGE_COLUMNS
};

struct usage_row {
    struct map_link link;
    double values[USAGE_COLUMNS];
    /* Whether an enforced or dry-run fence (subtree ACL) is at or above the
     * subtree. */
    bool fenced, trial;
    bool closed; /* True if a fence denies this client access to the subtree. */
    bool unreadable; /* True if this client cannot read the subtree's root. */
    /* The name of a child or an identity. An empty name stands for the path
     * itself or, among identities, for disconnected owners of ephemeral
     * znodes. */
    char name[];
};

struct usage_rows {
    struct map by_name;
    struct usage_row **items;
    size_t count, capacity;
};

struct usage_sums {
    const struct session_list *sessions;
    struct usage_row *whole;
    struct usage_rows children, identities;
    struct usage_connection
        *visits; /* Pairs of a row and a session that uses it. */
    size_t visits_count, visits_capacity;
};

/* Initializes sums. sessions must outlive sums. */
void usage_sums_init(struct usage_sums *sums,
                     const struct session_list *sessions);
void usage_sums_deinit(struct usage_sums *sums);

/* The following functions must be called in the order in which they are
 * declared. name is the name of a child, or "" for the path itself. Only
 * usage_add_nodes() creates rows for children, so activity under any other name
 * counts only toward the path's own row. */
struct usage_row *usage_add_nodes(struct usage_sums *sums, struct slice name,
                                  int64_t nodes, int64_t bytes);
void usage_add_ephemeral(struct usage_sums *sums, struct slice name,
                         const struct corral_stat *stat);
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

#endif
