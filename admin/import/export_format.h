/* Parses the format that export writes and import reads. An export has one JSON
 * object per line: a header with the root path, one line per subtree ACL and
 * per znode, and a trailer with the number of znodes. */
#ifndef CORRAL_ADMIN_IMPORT_EXPORT_FORMAT_H
#define CORRAL_ADMIN_IMPORT_EXPORT_FORMAT_H

#include <cJSON.h>
#include <corral/corral.h>

#include "base/buf.h"

/* One parsed line of an export. A zeroed struct is empty. */
struct export_line {
    cJSON *json; /* Parsed JSON, which owns the strings below. */
    /* Path of a znode as written in the file; NULL in all other lines. */
    const char *path;
    /* Protected path of a subtree ACL; NULL in all other lines. */
    const char *fence;
    bool trial;       /* True if the subtree ACL is in dry-run mode. */
    const char *root; /* Root path of the export; set only in the header. */
    int64_t nodes;    /* Number of znodes in the trailer; -1 in other lines. */
    /* Number of the next sequential child, or -1 if unknown. */
    int64_t sequence;
    enum corral_kind kind; /* PERSISTENT, EPHEMERAL, CONTAINER or TTL */
    int64_t ttl_ms;
    const void *data;
    size_t len;
    /* The ACL of the znode or subtree. An empty list means the open ACL for a
     * znode, and unknown entries for a subtree ACL. */
    struct corral_acl_list acl;
    /* The size of json, if an import with a memory limit has estimated it. */
    size_t memory;
};
/* Parses one line into node, which the caller must release with
 * export_line_deinit(). Returns 0, or ERR_MALFORMED after appending the reason
 * to why. */
int export_line_parse(const char *line, size_t len, struct export_line *node,
                      struct buf *why);
void export_line_deinit(struct export_line *node);

#endif
