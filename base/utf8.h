/* UTF-8 encoding, decoding and validation. */
#ifndef CORRAL_BASE_UTF8_H
#define CORRAL_BASE_UTF8_H

#include "base/slice.h"

/* A byte that never occurs in valid UTF-8, and can therefore separate two
 * strings. */
#define UTF8_INVALID_BYTE "\xff"

/* Decodes the first character of a nonempty slice into *character. Returns its
 * length in bytes, or 0 if the encoding is invalid. */
size_t utf8_decode(struct slice bytes, uint32_t *character);
/* Encodes a character into `to` and returns its length in bytes. */
size_t utf8_encode(uint32_t character, uint8_t to[4]);
/* Returns the length of the longest prefix that is valid UTF-8. */
size_t utf8_valid_length(struct slice bytes);
/* Returns true if the bytes are valid UTF-8 and contain no NUL. */
bool utf8_is_text(struct slice bytes);

#endif
