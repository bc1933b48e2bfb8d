/* Paths of znodes: validation as in ZooKeeper's PathUtils, over UTF-8 bytes;
 * parents, names and sequence suffixes. No state. */
#ifndef CORRAL_PROTO_PATH_H
#define CORRAL_PROTO_PATH_H

#include "base/arena.h"
#include "base/slice.h"

/* The longest sequence suffix: a 64-bit number has at most 20 digits. */
#define PATH_SEQUENCE_MAX 20

bool path_is_valid(struct slice path);
/* True if the path is valid with digits appended, as "/a/" is. */
bool path_is_valid_sequential(struct slice path);
/* The weaker check of delete and similar ops: the path has a slash and no
 * NUL. */
bool path_is_plausible(struct slice path);
/* True for "/", "/zookeeper", "/zookeeper/quota" and "/zookeeper/config". */
bool path_is_builtin(struct slice path);
/* True if path is top or below it. top has no slash at its end, so the root is
 * "". */
static inline bool path_is_within(struct slice path, struct slice top)
{
    return (path.len == top.len ||
            (path.len > top.len && path.ptr[top.len] == '/')) &&
           slice_starts_with(path, top);
}
/* Returns "/" for "/a". path must have a slash and not be "/". */
struct slice path_parent(struct slice path);
struct slice path_name(struct slice path); /* the part after the last slash */
/* Appends "%010" of the number to path, in the arena. */
struct slice path_with_sequence(struct slice path, uint64_t sequence,
                                struct arena *arena);
/* Parent before child, siblings in the order of their bytes. */
int path_text_compare(const char *a, const char *b);

#endif
