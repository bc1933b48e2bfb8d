/* The conditions of the operation find. The server checks them, and clients
 * that walk over the tree of a server without this operation. Pure. */
#ifndef CORRAL_PROTO_FIND_H
#define CORRAL_PROTO_FIND_H

#include "proto/client.h"

/* Bits: a node has one of the first four. */
enum zk_find_kind {
    ZK_FIND_PERSISTENT = 1,
    ZK_FIND_EPHEMERAL = 2,
    ZK_FIND_CONTAINER = 4,
    ZK_FIND_TTL = 8,
    ZK_FIND_SEQUENTIAL = 16, /* its name ends with a sequence number */
};
enum { ZK_FIND_STORED = 15, ZK_FIND_ALL = 31 };
/* In a request for sums, this bit of the kinds field also requests the lengths
 * of the names. In the reply, the entries that contain those lengths have this
 * kind. Release 0.3.0 rejects requests with this bit. */
enum { ZK_FIND_NAME_BYTES = 32 };

/* Longer names match no pattern, because each character of a name may have to
 * be compared with the whole pattern. */
#define FIND_NAME_MAX ((size_t)1024)
#define FIND_PATTERN_MAX ((size_t)256)

/* The number of a walk that has not begun: others are under way. */
#define FIND_WALK_WAITS (-1)

/* Fills in conditions that every node meets, for all nodes below path. */
void find_request_init(struct zk_find_request *request, struct slice path);
/* False: the server refuses the request. */
bool find_request_valid(const struct zk_find_request *request);
/* Checks all conditions but text. kind: one of the first four; stat NULL: not
 * readable, so that it can only meet conditions on its name. */
bool find_matches(const struct zk_find_request *request, struct slice name,
                  enum zk_find_kind kind, const struct zk_stat *stat);
/* Checks the condition text. */
bool find_has_text(const struct zk_find_request *request, struct slice data);
/* True if name ends with the ten digits, perhaps negative, of a sequential
 * node. */
bool find_is_sequential(struct slice name);

/* A pattern as in a shell: * for any characters, ? for one, [a-z] and [!a-z]
 * for one of a set, \ before a character that stands for itself. */
bool find_glob(struct slice pattern, struct slice name);

#endif
