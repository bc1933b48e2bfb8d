/* Implements base64 encoding and decoding. */
#include "base/base64.h"

#include <limits.h>
#include <openssl/evp.h>

#include "base/check.h"

static const char digits_of_base64[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_encode(struct buf *out, struct slice bytes)
{
    size_t len = (bytes.len + 2) / 3 * 4;

    CHECK(len < INT_MAX);
    /* Discard the terminating NUL that OpenSSL writes. */
    (void)EVP_EncodeBlock(buf_extend(out, len + 1), bytes.ptr, (int)bytes.len);
    out->len--;
}

/* The value of a byte that is not a digit. Its bit survives a bitwise OR. */
#define NO_DIGIT 0x80

static void store_group(uint8_t *to, uint32_t bits)
{
    to[0] = (uint8_t)(bits >> 16);
    to[1] = (uint8_t)(bits >> 8);
    to[2] = (uint8_t)bits;
}

/* Decodes groups of four digits until another byte or the end of the text
 * follows, and returns their number. */
static size_t decode_groups(uint8_t *to, struct slice text,
                            const uint8_t values[256])
{
    size_t groups = 0;

    for (; groups < text.len / 4; groups++) {
        const uint8_t *from = text.ptr + 4 * groups;
        uint32_t a = values[from[0]], b = values[from[1]];
        uint32_t c = values[from[2]], d = values[from[3]];

        if (((a | b | c | d) & NO_DIGIT) != 0) {
            break;
        }
        store_group(to + 3 * groups, a << 18 | b << 12 | c << 6 | d);
    }
    return groups;
}

/* OpenSSL's decoder is not used, because it accepts misplaced padding. */
bool base64_decode(struct buf *out, struct slice text)
{
    size_t size_max = text.len / 4 * 3, digits = 0, padding = 0;
    uint8_t *to = buf_extend(out, size_max);
    uint8_t values[256];
    uint32_t bits = 0;

    out->len -= size_max;
    memset(values, NO_DIGIT, sizeof(values));
    for (uint8_t i = 0; i < 64; i++) {
        values[(uint8_t)digits_of_base64[i]] = i;
    }
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.ptr[i];

        if (c == '=') {
            padding++;
        } else if (values[c] != NO_DIGIT && padding == 0) {
            bits = bits << 6 | values[c];
            if (++digits % 4 == 0) {
                size_t groups =
                    decode_groups(to + 3, slice_after(text, i + 1), values);

                store_group(to, bits);
                to += 3 * (1 + groups);
                i += 4 * groups;
            }
        } else if (c != ' ' && c != '\t' && c != '\r' && c != '\n') {
            return false;
        }
    }
    if ((digits + padding) % 4 != 0 || padding > 2) {
        return false;
    }
    if (padding > 0) {
        store_group(to, bits << 6 * padding);
        to += 3 - padding;
    }
    out->len = (size_t)(to - out->data);
    return true;
}
