/* An arena (bump allocator) for many small objects that are freed together,
 * such as those of one request or one step. Objects never move. Allocation
 * never fails, because the process aborts if it runs out of memory. */
#ifndef CORRAL_BASE_ARENA_H
#define CORRAL_BASE_ARENA_H

#include <stdalign.h>
#include <stddef.h>

#include "base/slice.h"

struct arena;

/* Creates an arena whose first chunk has the given nonzero size in bytes. */
struct arena *arena_create(size_t first_chunk_size);
/* Frees the arena and all its objects. Accepts NULL. */
void arena_destroy(struct arena *arena);
/* Frees all objects. Retains the first chunk and up to 256 kB of further chunks
 * for reuse, so that one large request does not pin its memory. */
void arena_reset(struct arena *arena);
/* Allocates uninitialized memory. The alignment must be a power of two no
 * greater than 16. Returns a valid pointer even if size is 0. */
void *arena_alloc(struct arena *arena, size_t size, size_t align);
struct slice arena_copy(struct arena *arena, struct slice bytes);
/* Takes ownership of memory from mem_alloc(), which is then freed together with
 * the arena's objects. */
void arena_take(struct arena *arena, void *memory, size_t size);
/* Reverses arena_take(), and returns the memory, which the caller must free.
 * Returns NULL if `memory` was not passed to arena_take(). */
void *arena_release(struct arena *arena, const void *memory);
/* Returns the number of bytes allocated or added by arena_take() since the last
 * reset. */
size_t arena_used(const struct arena *arena);

#define ARENA_NEW(arena, type, count) \
    ((type *)arena_alloc((arena), sizeof(type) * (count), _Alignof(type)))

#endif
