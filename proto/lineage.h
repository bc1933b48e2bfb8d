/* Describes where a server's data comes from, so that the handshake between two
 * servers can tell whether a fresh import belongs to the other's ensemble.
 * ZooKeeper has no cluster ID, and the IDs that two imports derive from its
 * data differ if the data changed in between. See
 * docs/internals/zab.md#replacing-zookeeper. */
#ifndef CORRAL_PROTO_LINEAGE_H
#define CORRAL_PROTO_LINEAGE_H

#include <stdbool.h>

#include "base/slice.h"
#include "proto/zxid.h"

enum {
    LINEAGE_ZNODES_MAX = 3,
    LINEAGE_HEAD_SIZE = 21,
    LINEAGE_ZNODE_SIZE = 16,
    LINEAGE_SIZE_MAX =
        LINEAGE_HEAD_SIZE + LINEAGE_ZNODES_MAX * LINEAGE_ZNODE_SIZE,
};

struct lineage_znode {
    zxid_t czxid;
    int64_t ctime_ms;
};

struct lineage {
    bool known;     /* false if the server did not send its lineage */
    bool loaded;    /* false while only `fresh`, `epoch` and `zxid` are valid */
    bool fresh;     /* true for a fresh import */
    uint32_t epoch; /* the current epoch, which is ZooKeeper's while fresh */
    /* The oldest epoch in the server's epoch table, or 0 if it is empty. */
    uint32_t first_epoch;
    zxid_t zxid; /* the last logged zxid */
    /* How many children of the root have ever been deleted, or UINT32_MAX if
     * `znodes` may lack the oldest child. */
    uint32_t deleted;
    /* Old children of the root that are not ephemeral, oldest first. */
    struct lineage_znode znodes[LINEAGE_ZNODES_MAX];
    size_t znodes_count;
};

enum lineage_relation {
    LINEAGE_RELATED,
    LINEAGE_UNRELATED,
    /* A fresh import would lose transactions to the other server. */
    LINEAGE_IMPORT_AHEAD,
    LINEAGE_UNDECIDED, /* A server is still loading its data. */
};

/* Encodes a known lineage into `to`, and returns the encoded bytes. */
struct slice lineage_encode(const struct lineage *lineage,
                            uint8_t to[LINEAGE_SIZE_MAX]);
/* Decodes a lineage. The result is unknown if the bytes are malformed. */
struct lineage lineage_decode(struct slice bytes);

#endif
