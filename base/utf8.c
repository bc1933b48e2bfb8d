/* Implements UTF-8 encoding, decoding and validation. */
#include "base/utf8.h"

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

bool utf8_is_text(struct slice bytes)
{
    for (size_t i = 0; i < bytes.len;) {
        uint32_t character;
        size_t len = utf8_decode(slice_after(bytes, i), &character);

        if (len == 0 || character == 0) {
            return false;
        }
        i += len;
    }
    return true;
}
