/* Implements UTF-8 encoding, decoding and validation. */
#include "base/utf8.h"

#include "base/scan.h"

size_t utf8_decode(struct slice bytes, uint32_t *character)
{
    static const uint32_t smallest[] = {0, 0, 0x80, 0x800, 0x10000};
    uint8_t first = bytes.ptr[0];
    size_t len = first < 0x80   ? 1
                 : first < 0xc0 ? 0
                 : first < 0xe0 ? 2
                 : first < 0xf0 ? 3
                 : first < 0xf8 ? 4
                                : 0;

    if (len == 0 || len > bytes.len) {
        return 0;
    }
    *character = len == 1 ? first : first & (0x7fU >> len);
    for (size_t i = 1; i < len; i++) {
        if ((bytes.ptr[i] & 0xc0) != 0x80) {
            return 0;
        }
        *character = *character << 6 | (bytes.ptr[i] & 0x3f);
    }
    if (*character < smallest[len] || *character > 0x10ffff ||
        (*character >= 0xd800 && *character <= 0xdfff)) {
        return 0;
    }
    return len;
}

size_t utf8_encode(uint32_t character, uint8_t to[4])
{
    static const uint8_t first[] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t len = character < 0x80      ? 1
                 : character < 0x800   ? 2
                 : character < 0x10000 ? 3
                                       : 4;

    to[0] = (uint8_t)(first[len] | character >> 6 * (len - 1));
    for (size_t i = 1; i < len; i++) {
        to[i] = (uint8_t)(0x80 | (character >> 6 * (len - 1 - i) & 0x3f));
    }
    return len;
}

/* Returns true if each of the SCAN_WIDTH bytes at p is valid after the three
 * bytes that precede it. The rules are those of RFC 3629, section 4. */
static bool block_is_valid(const uint8_t *p)
{
    scan_bytes byte = scan_load(p), back1 = scan_load(p - 1);
    scan_bytes back2 = scan_load(p - 2), back3 = scan_load(p - 3);

    if (scan_first((scan_matches)((byte | back1 | back2 | back3) >= 0x80)) ==
        SCAN_WIDTH) {
        return true;
    }
    return scan_first((scan_matches)(
               /* A missing or unexpected continuation byte. */
               (((back1 >= 0xc0) | (back2 >= 0xe0) | (back3 >= 0xf0)) ^
                ((byte & 0xc0) == 0x80)) |
               /* An overlong encoding. */
               ((byte & 0xfe) == 0xc0) | ((back1 == 0xe0) & (byte < 0xa0)) |
               ((back1 == 0xf0) & (byte < 0x90)) |
               /* A surrogate, or a character above U+10FFFF. */
               ((back1 == 0xed) & (byte >= 0xa0)) |
               ((back1 == 0xf4) & (byte >= 0x90)) | (byte >= 0xf5))) ==
           SCAN_WIDTH;
}

/* Decodes from the offset `at` until it reaches `end` or an invalid byte, and
 * returns the new offset. */
static size_t skip_characters(struct slice bytes, size_t at, size_t end)
{
    uint32_t character;

    for (size_t len = 1; at < end && len > 0; at += len) {
        len = bytes.ptr[at] < 0x80
                  ? 1
                  : utf8_decode(slice_after(bytes, at), &character);
    }
    return at;
}

size_t utf8_valid_length(struct slice bytes)
{
    size_t start = skip_characters(bytes, 0, min_size(bytes.len, 3));
    size_t at = start;

    while (at >= 3 && bytes.len - at >= SCAN_WIDTH &&
           block_is_valid(bytes.ptr + at)) {
        at += SCAN_WIDTH;
    }
    /* Return to the start of the last character, which may be incomplete. */
    while (at > start && (bytes.ptr[--at] & 0xc0) == 0x80) {
    }
    return skip_characters(bytes, at, bytes.len);
}

bool utf8_is_text(struct slice bytes)
{
    return bytes.len == 0 || (utf8_valid_length(bytes) == bytes.len &&
                              memchr(bytes.ptr, 0, bytes.len) == NULL);
}
