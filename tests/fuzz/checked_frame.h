/* A helper for frames that begin with a checksum of their remaining bytes. */
#ifndef CORRAL_TESTS_FUZZ_CHECKED_FRAME_H
#define CORRAL_TESTS_FUZZ_CHECKED_FRAME_H

#include <string.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/mem.h"

/* Returns a copy of the input without its first byte, which must exist and
 * selects whether the checksum is corrected. The copy ends where its allocation
 * ends, so that the sanitizer detects overreads. The caller must free it with
 * mem_free(). */
static inline uint8_t *checked_frame(const uint8_t *bytes, size_t len)
{
    uint8_t *frame = mem_alloc(len > 1 ? len - 1 : 1);

    memcpy(frame, bytes + 1, len - 1);
    if (bytes[0] != 0 && len - 1 >= 4) {
        bytes_store32(frame, crc32c(0, slice_make(frame + 4, len - 5)));
    }
    return frame;
}

#endif
