/* Fuzzes the decoder of messages between servers. A decoded message must
 * round-trip. The input is one byte followed by a frame without its length. If
 * the first byte is 0, the CRC is left unchanged. Otherwise, the CRC is
 * corrected, so that corrupt data reaches the decoder. */
#include "base/arena.h"
#include "base/bytes.h"
#include "base/check.h"
#include "tests/fuzz/checked_frame.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/peer_samples.h"
#include "tests/support/peer_text.h"

/* Limits the memory used to decode a frame. A field of two bytes needs an entry
 * in protobuf-c's list of fields, and another in its list of unknown fields. */
#define ARENA_PER_BYTE_MAX 96
#define ARENA_MAX 8192

static void check_text(const struct peer_msg *msg)
{
    char text[512], piece[8];
    size_t len = peer_msg_format(msg, text, sizeof(text));

    CHECK(len > 0 && len < sizeof(text));
    for (size_t i = 0; i < len; i++) {
        CHECK(text[i] >= 0x20 && text[i] < 0x7f);
    }
    CHECK(peer_msg_format(msg, piece, sizeof(piece)) == len);
    CHECK(strlen(piece) < sizeof(piece));
}

static void check_message(const struct peer_msg *msg, struct arena *arena)
{
    struct buf out = {0};
    struct peer_msg again;

    peer_frame(msg, &out);
    CHECK(bytes_load32(out.data) == out.len - 4);
    CHECK(peer_msg_decode(slice_after(buf_bytes(&out), 4), arena, &again) == 0);
    CHECK(peer_msg_is_equal(msg, &again));
    peer_msg_release_payloads(&again);
    buf_deinit(&out);
    check_text(msg);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct arena *arena;
    struct peer_msg msg;
    uint8_t *frame;

    if (len == 0) {
        return 0;
    }
    frame = checked_frame(bytes, len);
    len--;
    arena = arena_create(4096);
    if (peer_msg_decode(slice_make(frame, len), arena, &msg) == 0) {
        CHECK(arena_used(arena) <= ARENA_PER_BYTE_MAX * len + ARENA_MAX);
        check_message(&msg, arena);
        peer_msg_release_payloads(&msg);
    } else {
        CHECK(arena_used(arena) <= ARENA_PER_BYTE_MAX * len + ARENA_MAX);
    }
    arena_destroy(arena);
    mem_free(frame);
    return 0;
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    struct arena *arena = arena_create(4096);
    struct buf input = {0};

    for (size_t i = 0; i < peer_samples_count(); i++) {
        struct peer_msg msg;

        peer_sample(i, arena, &msg);
        buf_clear(&input);
        peer_frame(&msg, &input);
        /* Replace the last byte of the length with the CRC selector. */
        input.data[3] = i % 2 == 0 ? 1 : 0;
        give(arg, slice_after(buf_bytes(&input), 3));
        peer_msg_release_payloads(&msg);
    }
    buf_deinit(&input);
    arena_destroy(arena);
}
