/* Implements the arena allocator as a list of chunks that grow in size. */
#include "base/arena.h"

#include "base/check.h"
#include "base/mem.h"

/* AddressSanitizer reports any access to the unallocated part of a chunk. */
#if ADDRESS_SANITIZER
#include <sanitizer/asan_interface.h>
#define POISON(at, size) ASAN_POISON_MEMORY_REGION(at, size)
#define UNPOISON(at, size) ASAN_UNPOISON_MEMORY_REGION(at, size)
#else
#define POISON(at, size) ((void)(at), (void)(size))
#define UNPOISON(at, size) ((void)(at), (void)(size))
#endif

/* Maximum bytes that arena_reset() retains in addition to the first chunk. */
#define KEPT_MAX ((size_t)256 * 1024)
/* Chunks stop growing at this size, so that a chunk and its header stay below
 * the mmap threshold that server/loop/heap.c sets for malloc(). */
#define CHUNK_MAX ((size_t)512 * 1024)
#define HEADER ((sizeof(struct chunk) + 15) & ~(size_t)15)

struct chunk {
    struct chunk *next;
    size_t size; /* Usable size, excluding the header. */
};

/* A heap allocation that arena_take() transferred to the arena. The list node
 * itself is allocated in the arena. */
struct adopted_block {
    struct adopted_block *next;
    void *memory;
};

struct arena {
    struct chunk *first;
    struct chunk *current;
    size_t used; /* Bytes used in the current chunk. */
    /* Bytes used in earlier chunks, plus bytes transferred by arena_take(). */
    size_t used_before;
    size_t next_size;
    struct adopted_block *taken;
};

static uint8_t *chunk_bytes(struct chunk *chunk)
{
    return (uint8_t *)chunk + HEADER;
}

static struct chunk *chunk_create(size_t size)
{
    struct chunk *chunk;

    CHECK(size <= SIZE_MAX - HEADER);
    chunk = mem_alloc(HEADER + size);
    chunk->next = NULL;
    chunk->size = size;
    POISON(chunk_bytes(chunk), size);
    return chunk;
}

struct arena *arena_create(size_t first_chunk_size)
{
    struct arena *arena = MEM_NEW(struct arena);

    CHECK(first_chunk_size > 0);
    arena->first = chunk_create(first_chunk_size);
    arena->current = arena->first;
    arena->next_size = first_chunk_size;
    return arena;
}

static void free_adopted_blocks(struct arena *arena)
{
    for (struct adopted_block *taken = arena->taken; taken != NULL;
         taken = taken->next) {
        mem_free(taken->memory);
    }
    arena->taken = NULL;
}

void arena_destroy(struct arena *arena)
{
    if (arena == NULL) {
        return;
    }
    free_adopted_blocks(arena);
    for (struct chunk *chunk = arena->first; chunk != NULL;) {
        struct chunk *next = chunk->next;

        mem_free(chunk);
        chunk = next;
    }
    mem_free(arena);
}

static void poison_used_chunks(struct arena *arena)
{
    for (struct chunk *chunk = arena->first; chunk != arena->current;
         chunk = chunk->next) {
        POISON(chunk_bytes(chunk), chunk->size);
    }
    POISON(chunk_bytes(arena->current), arena->used);
}

void arena_reset(struct arena *arena)
{
    struct chunk *last = arena->first;
    size_t kept = 0;

    free_adopted_blocks(arena);
    poison_used_chunks(arena);
    /* Keep the leading chunks for reuse, up to a total of KEPT_MAX bytes, and
     * free the remaining chunks. */
    while (last->next != NULL && kept + last->next->size <= KEPT_MAX) {
        last = last->next;
        kept += last->size;
    }
    for (struct chunk *chunk = last->next; chunk != NULL;) {
        struct chunk *next = chunk->next;

        mem_free(chunk);
        chunk = next;
    }
    last->next = NULL;
    arena->current = arena->first;
    arena->used = 0;
    arena->used_before = 0;
    arena->next_size = arena->first->size;
}

/* Advances to a chunk that can hold `size` bytes. Reuses the next retained
 * chunk if it is large enough, and otherwise inserts a new one. */
static void advance_to_next_chunk(struct arena *arena, size_t size)
{
    struct chunk *next = arena->current->next;

    arena->used_before += arena->used;
    if (next == NULL || next->size < size) {
        if (arena->next_size < CHUNK_MAX) {
            arena->next_size *= 2;
        }
        next = chunk_create(max_size(size, arena->next_size));
        next->next = arena->current->next;
        arena->current->next = next;
    }
    arena->current = next;
    arena->used = 0;
}

void *arena_alloc(struct arena *arena, size_t size, size_t align)
{
    size_t at = (arena->used + align - 1) & ~(align - 1);

    if (at > arena->current->size || size > arena->current->size - at) {
        advance_to_next_chunk(arena, size);
        at = 0;
    }
    arena->used = at + size;
    UNPOISON(chunk_bytes(arena->current) + at, size);
    return chunk_bytes(arena->current) + at;
}

struct slice arena_copy(struct arena *arena, struct slice bytes)
{
    uint8_t *copy;

    if (bytes.ptr == NULL) {
        return bytes;
    }
    copy = arena_alloc(arena, bytes.len, 1);
    if (bytes.len > 0) {
        memcpy(copy, bytes.ptr, bytes.len);
    }
    return slice_make(copy, bytes.len);
}

void arena_take(struct arena *arena, void *memory, size_t size)
{
    struct adopted_block *taken = ARENA_NEW(arena, struct adopted_block, 1);

    *taken = (struct adopted_block){arena->taken, memory};
    arena->taken = taken;
    arena->used_before += size;
}

void *arena_release(struct arena *arena, const void *memory)
{
    for (struct adopted_block *taken = arena->taken; taken != NULL;
         taken = taken->next) {
        void *released = taken->memory;

        if (released == memory) {
            taken->memory = NULL;
            return released;
        }
    }
    return NULL;
}

size_t arena_used(const struct arena *arena)
{
    return arena->used_before + arena->used;
}
