/* Reference-counted immutable byte strings. This is the only type with shared
 * ownership. It lets one proposal be in the proposal cache, a log batch and
 * every peer's send queue without being copied.
 *
 * Reference counts are not atomic, and only the event loop thread may change
 * them. The disk thread may read a blob that it was given, and hands the
 * reference back when it is done. A blob that the disk thread creates is passed
 * to the event loop thread. */
#ifndef CORRAL_BASE_BLOB_H
#define CORRAL_BASE_BLOB_H

#include "base/slice.h"

struct blob;

/* Returns a new blob with a copy of the bytes. The caller owns the only
 * reference. */
struct blob *blob_copy(struct slice bytes);
/* Returns a new blob of len uninitialized bytes. The caller owns the only
 * reference, and must fill in the contents through *bytes before sharing the
 * blob. */
struct blob *blob_create(size_t len, uint8_t **bytes);
/* Turns len bytes from mem_alloc() into a blob, which reuses their memory. The
 * blob contains `headroom` uninitialized bytes followed by those bytes. The
 * caller owns the only reference, and must no longer use `memory`. */
struct blob *blob_adopt(uint8_t *memory, size_t len, size_t headroom);
/* Adds a reference and returns the blob. */
struct blob *blob_ref(struct blob *blob);
/* Releases a reference, and frees the blob if it was the last. Accepts NULL. */
void blob_unref(struct blob *blob);
/* Returns the contents, which are valid as long as the blob exists. */
struct slice blob_bytes(const struct blob *blob);

#endif
