/* Writes the export format, for the CLI and the HTTP API. An export consists of
 * one JSON object per line: a header, the znodes with parents first, and a
 * trailer with the number of znodes, which reveals a truncated file. Lines for
 * subtree ACLs (fences) may appear anywhere between the header and the trailer.
 * The caller opens and closes each object. */
#ifndef CORRAL_ADMIN_EXPORT_JSON_H
#define CORRAL_ADMIN_EXPORT_JSON_H

#include <corral/history.h>

#include "admin/fence_list.h"
#include "admin/json.h"
#include "client-lib/walk.h"

/* The JSON key in the header line whose value is the format version. */
#define EXPORT_MARK "corral_export"
#define EXPORT_VERSION 1
/* The JSON key in the last line whose value is the number of exported
 * znodes. */
#define EXPORT_END "nodes"
/* The JSON key of a subtree ACL's line whose value is the protected path. */
#define EXPORT_FENCE "fence"

/* A znode to export. All pointers are borrowed. */
struct export_node {
    const char *path;
    struct slice data;
    struct corral_acl_list acl;
    int64_t sequence;      /* the number of the next sequential child */
    enum corral_kind kind; /* PERSISTENT, EPHEMERAL, CONTAINER or TTL */
    int64_t ttl_ms;
    const struct corral_stat *stat; /* needed only with EXPORT_STAT */
    const struct walk_details
        *details; /* NULL unless getZnode read the znode */
};

enum export_flags {
    EXPORT_NO_ACL = 1,
    EXPORT_STAT = 2,
    /* Writes "acl" as the last field of each znode, as the HTTP API does. */
    EXPORT_ACL_LAST = 4
};

/* Converts a znode that a subtree traversal has visited into its export form.
 * The traversal must use WALK_DATA_AND_ACL. */
struct export_node export_node_from_walk(const struct walk_node *node);
struct export_node export_node_from_entry(const struct corral_entry *entry);
/* Returns the ACL without the temporary entries of an unfinished restore. */
struct corral_acl_list export_final_acl(struct corral_acl_list acl);
/* Returns true if the server masked the password hashes in the znode's ACL, so
 * that an import could not restore the ACL. Returns false for ephemeral znodes,
 * which an import skips. */
bool export_node_has_masked_acl(const struct export_node *node);

void export_json_header(struct json *json, const char *root);
void export_json_node(struct json *json, const struct export_node *node,
                      int flags);

/* A subtree ACL to export. All pointers are borrowed. */
struct export_fence {
    const char *path;
    enum fence_kind kind;
    struct corral_acl_list acl;
    bool denies_all; /* see listed_fence_denies_all() */
};

struct export_fence export_fence_from_list(const struct listed_fence *fence);
/* Returns true if an export of root records the subtree ACL, because the
 * subtree ACL is at or below root, or is enforced on an ancestor of root. */
bool export_includes_fence(const char *root, const struct export_fence *fence);
void export_json_fence(struct json *json, const struct export_fence *fence);

/* A client that may not read the subtree ACLs exports only their paths, so that
 * an import can refuse an unprotected destination.
 *
 * Returns the path that must be recorded before the znode, or an absent slice.
 * The result points into node->path. is_root is true for the first znode of the
 * export, which counts as protected if nothing is known about it. */
struct slice export_hidden_fence(const struct export_node *node, bool is_root);
/* Returns the ancestor that is `levels` above path. A subtree ACL above the
 * chroot is recorded as "/". */
struct slice export_fence_ancestor(struct slice path, int levels);
void export_json_hidden_fence(struct json *json, struct slice path);

/* The reasons for refusing an export from ClickHouse Keeper. */
#define EXPORT_KEEPER_RISK                                                     \
    "the server appears to be ClickHouse Keeper, because /keeper/api_version " \
    "exists (on other servers, delete that znode). Keeper does not expose "    \
    "its sequence counters, so a copy can reuse sequence numbers, which "      \
    "makes ClickHouse drop inserts silently"
#define EXPORT_KEEPER_SYSTEM                                                   \
    "/keeper cannot be exported from ClickHouse Keeper, because a copy would " \
    "advertise features that the destination may not support"

#endif
