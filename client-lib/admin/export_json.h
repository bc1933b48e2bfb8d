/* Writes the export format, for the CLI and the HTTP API. An export consists of
 * one JSON object per line: a header, the znodes with parents first, and a
 * trailer with the number of znodes, which reveals a truncated file. The caller
 * opens and closes each object. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_EXPORT_JSON_H
#define CORRAL_CLIENT_LIB_ADMIN_EXPORT_JSON_H

#include <corral/history.h>

#include "client-lib/admin/json.h"
#include "client-lib/admin/walk.h"

#define EXPORT_MARK "corral_export" /* the header's key for the version */
#define EXPORT_VERSION 1
#define EXPORT_END "nodes" /* the trailer's key */

/* A znode to export. All pointers are borrowed. */
struct export_node {
    const char *path;
    struct slice data;
    struct corral_acl_list acl;
    int64_t sequence; /* the number of the next sequential child */
    bool ephemeral;
    const struct corral_stat *stat; /* needed only with EXPORT_STAT */
};

enum export_flags {
    EXPORT_NO_ACL = 1,
    EXPORT_STAT = 2,
    EXPORT_ACL_LAST = 4 /* selects the field order of the HTTP API */
};

/* node must have been read with WALK_DATA_AND_ACL. */
struct export_node export_node_from_walk(const struct walk_node *node);
struct export_node export_node_from_entry(const struct corral_entry *entry);
/* Returns true if the server hid passwords in an ACL that an import would need.
 * An import skips ephemeral znodes. */
bool export_node_is_masked(const struct export_node *node);

void export_json_header(struct json *json, const char *root);
void export_json_node(struct json *json, const struct export_node *node,
                      int flags);

#endif
