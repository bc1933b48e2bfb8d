/* Fuzzes the decoder of requests. A decoded request must round-trip. */
#include "base/arena.h"
#include "base/check.h"
#include "proto/client.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/client_samples.h"

/* Limits the memory used to decode a frame. The shortest operation in a multi
 * has 14 bytes, and the arrays have at most three slots for each operation. */
#define ARENA_PER_BYTE_MAX 32
#define ARENA_MAX 4096

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct arena *arena = arena_create(4096);
    struct client_request request, again;
    struct buf out = {0};

    if (client_request_decode(slice_make(bytes, len), arena, &request) == 0) {
        client_request_encode(&request, &out);
        CHECK(out.len <= len + 4);
        CHECK(arena_used(arena) <= ARENA_PER_BYTE_MAX * len + ARENA_MAX);
        CHECK(client_request_decode(slice_after(buf_bytes(&out), 4), arena,
                                    &again) == 0);
        CHECK(client_request_equal(&request, &again));
    } else {
        CHECK(arena_used(arena) <= ARENA_PER_BYTE_MAX * len + ARENA_MAX);
    }
    buf_deinit(&out);
    arena_destroy(arena);
    return 0;
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    struct buf out = {0};

    for (size_t i = 0; i < client_sample_requests_count; i++) {
        buf_clear(&out);
        client_request_encode(&client_sample_requests[i], &out);
        give(arg, slice_after(buf_bytes(&out), 4));
    }
    buf_deinit(&out);
}
