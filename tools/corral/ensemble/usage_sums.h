/* The sums of corral usage: one row for a path, one for each of its children,
 * and one for each identity. No I/O. */
#ifndef CORRAL_TOOLS_CORRAL_ENSEMBLE_USAGE_SUMS_H
#define CORRAL_TOOLS_CORRAL_ENSEMBLE_USAGE_SUMS_H

#include "base/map.h"
#include "client-lib/admin/session_list.h"

enum usage_column {
    USAGE_NODES, /* of an identity: its ephemeral ones */
    USAGE_DATA,
    USAGE_READS, /* a second, estimated; the same for writes */
    USAGE_WRITES,
    USAGE_CONNECTIONS,
    USAGE_WATCHES,
    USAGE_COLUMNS
};

struct usage_row {
    struct map_link link;
    double values[USAGE_COLUMNS];
    bool fenced, trial; /* at the subtree or above it */
    bool closed;        /* the caller does not pass its fence */
    bool unreadable;    /* the caller may not read its top node */
    /* A child's name, or an identity. "": the path itself; the owners of
     * ephemeral nodes that are not connected. */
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
    struct usage_visit *visits; /* connections and the rows that they use */
    size_t visits_count, visits_capacity;
};

/* sessions must outlive sums. */
void usage_sums_init(struct usage_sums *sums,
                     const struct session_list *sessions);
void usage_sums_finish(struct usage_sums *sums);

/* Call these in this order. name: of a child, or "" for the path itself. Only
 * usage_add_nodes() makes a row for a child: what clients do at other names
 * counts for the path alone. */
struct usage_row *usage_add_nodes(struct usage_sums *sums, struct slice name,
                                  int64_t nodes, int64_t bytes);
void usage_add_ephemeral(struct usage_sums *sums, struct slice name,
                         const struct corral_stat *stat);
/* Adds a server's answer to "usage PATH", and changes its text. */
void usage_add_report(struct usage_sums *sums, struct report *report);
/* Counts also the connections that use nothing: for the root. */
void usage_add_all_connections(struct usage_sums *sums);
/* Counts the connections, and sorts the rows by falling values. */
void usage_sums_end(struct usage_sums *sums, enum usage_column column);

#endif
