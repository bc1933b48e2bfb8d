/* Implements string copies and dynamic arrays on top of the basic allocation
 * functions, so that they work with any implementation of mem_alloc() and
 * mem_realloc(). */
#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"

char *mem_copy_text(const char *text)
{
    size_t size = text == NULL ? 0 : strlen(text) + 1;

    return text == NULL ? NULL : memcpy(mem_alloc(size), text, size);
}

void *mem_zalloc_array(size_t count, size_t size)
{
    CHECK(size == 0 || count <= SIZE_MAX / size);
    return mem_zalloc(count * size);
}

void *mem_grow(void *items, size_t *capacity, size_t wanted, size_t size)
{
    size_t grown = *capacity < 8 ? 8 : *capacity;

    if (wanted <= *capacity) {
        return items;
    }
    while (grown < wanted) {
        CHECK(grown <= SIZE_MAX / 2);
        grown *= 2;
    }
    CHECK(grown <= SIZE_MAX / size);
    *capacity = grown;
    return mem_realloc(items, grown * size);
}
