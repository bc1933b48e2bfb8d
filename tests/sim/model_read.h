/* Checks the replies to reads against the reference model. Each check returns
 * NULL, or a static description of what is wrong with the reply. */
#ifndef CORRAL_TESTS_SIM_MODEL_READ_H
#define CORRAL_TESTS_SIM_MODEL_READ_H

#include "tests/sim/model_access.h"

/* ---- model_read.c */

bool model_stat_matches(const struct model_state *state,
                        const struct zk_stat *stat);
bool model_value_matches(const struct model_state *state, struct slice value);
/* Looks up a path for a read, in which an empty path means the root. */
const struct model_path *model_lookup(const struct model_view *view,
                                      struct slice path);
/* Returns the result of looking up a path and checking the permission to read
 * it. */
enum zk_code model_read_code(const struct model_view *view, struct slice path);
/* Checks a read whose result depends only on the tree and the client's IDs. */
const char *model_check_read(const struct model_view *view,
                             const struct client_request *request,
                             const struct client_reply *reply);

/* ---- model_find.c */

struct model_find_totals {
    int64_t visited, unreadable, matches, bytes, name_bytes;
    uint64_t paths; /* the sum of the hashes of the entries for all matches */
};

/* The pages of a find that a client has received so far. */
struct model_walk {
    int64_t id; /* from the latest page */
    /* The state at the first page. ids_count is 0 if a page was missed. */
    zxid_t zxid;
    size_t ids_count;
    struct model_find_totals totals;
};

/* Checks one page of a find and adds it to the walk. After the last page, also
 * checks the totals if the subtree has not changed since the first page. */
const char *model_check_find(const struct model_view *view,
                             const struct zk_find_request *request,
                             const struct client_reply *reply,
                             struct model_walk *walk);

/* ---- model_report.c */

/* Checks the error code of a sessions, load or history request, and the
 * structure of the result. */
const char *model_check_report(const struct model_view *view,
                               const struct client_request *request,
                               const struct client_reply *reply);

#endif
