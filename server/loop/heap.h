/* Configures glibc's allocator, and returns free heap pages to the kernel
 * without blocking the event loop. Has no effect with other allocators. */
#ifndef CORRAL_SERVER_LOOP_HEAP_H
#define CORRAL_SERVER_LOOP_HEAP_H

#include <stdbool.h>
#include <stdint.h>

/* A zeroed structure means that no trim is in progress. */
struct heap_trim {
    enum { HEAP_IDLE, HEAP_COLLECTING, HEAP_FREEING } phase;
    uintptr_t end; /* The end of the heap when the trim began. */
    void **blocks; /* The collected blocks, linked by their first word. */
};

/* Call this function before starting any thread. */
void heap_init(void);
/* Begins or continues a trim, and returns true when the trim is complete. */
bool heap_trim_step(struct heap_trim *trim);
void heap_trim_cancel(struct heap_trim *trim);
/* Returns the size of the heap's large free blocks, which stay mapped but can
 * serve almost any allocation. Stops counting once the size reaches max. */
uint64_t heap_reusable_bytes(uint64_t max);

#endif
