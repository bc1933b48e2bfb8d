/* Stateless helpers for znode paths. They validate UTF-8 paths by the rules of
 * ZooKeeper's PathUtils, split paths into parent and name, and append sequence
 * numbers. */
#ifndef CORRAL_PROTO_PATH_H
#define CORRAL_PROTO_PATH_H

#include "base/arena.h"
#include "base/slice.h"

/* The longest sequence suffix: a 64-bit number has at most 20 digits. */
#define PATH_SEQUENCE_MAX 20

bool path_is_valid(struct slice path);
/* Returns true if the path is valid once a sequence number is appended. For
 * example, "/a/" is valid. */
bool path_is_valid_sequential(struct slice path);
/* Returns true if the path contains a slash and no NUL. Delete and similar
 * operations apply only this weaker check. */
bool path_is_loosely_valid(struct slice path);
/* Returns true for "/", "/zookeeper", "/zookeeper/quota" and
 * "/zookeeper/config". */
bool path_is_builtin(struct slice path);
/* Returns true if path equals `top` or is a descendant of it. `top` must not
 * end in a slash, so pass "" for the root. */
static inline bool path_is_within(struct slice path, struct slice top)
{
    return (path.len == top.len ||
            (path.len > top.len && path.ptr[top.len] == '/')) &&
           slice_starts_with(path, top);
}
/* Returns the parent's path, which is "/" for "/a". path must contain a slash
 * and must not be "/". */
struct slice path_parent(struct slice path);
/* Returns the part of the path after the last slash. */
struct slice path_name(struct slice path);
/* Returns path followed by the sequence number, zero-padded to ten digits. The
 * result is allocated in the arena. */
struct slice path_with_sequence(struct slice path, uint64_t sequence,
                                struct arena *arena);
/* Compares two paths like strcmp(), but in preorder: parents sort before their
 * children, and siblings sort bytewise. */
int path_text_compare(const char *a, const char *b);
/* Returns the number of names in a valid path, which is 0 for the root. */
size_t path_depth(struct slice path);
/* Returns an offset between low and high (exclusive) at which a component of
 * the path ends, close to the midpoint. Returns 0 if there is none. This allows
 * a binary search among the ancestors of a path. */
size_t path_prefix_between(struct slice path, size_t low, size_t high);

#endif
