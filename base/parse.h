/* Parses numbers and fields from untrusted text or bytes.
 *
 * Unlike strtol(), the number parsers require the whole text to be a number,
 * reject overflows, and do not depend on errno, the locale or a final NUL. They
 * leave the result unchanged if they fail. */
#ifndef CORRAL_BASE_PARSE_H
#define CORRAL_BASE_PARSE_H

#include "base/slice.h"

/* Returns the text before the first separator, or all of it if there is no
 * separator. */
struct slice parse_until(struct slice text, uint8_t separator);
/* Like parse_until(), but also advances *rest past the separator. */
struct slice parse_field(struct slice *rest, uint8_t separator);

/* Returns the value of a hexadecimal digit in either case, or -1. */
int parse_hex_digit(int character);
/* Parses one or more digits in base 10 or 16, without a sign or a prefix. */
bool parse_uint(struct slice text, unsigned base, uint64_t max,
                uint64_t *value);
/* Parses a port from 1 to 65535 that has at most five digits. */
bool parse_port(struct slice text, uint16_t *port);

/* Flags that make parse_int() accept additional forms. */
enum {
    PARSE_PLUS = 1,  /* a leading plus sign */
    PARSE_HEX = 2,   /* hexadecimal digits after "0x" or "0X" */
    PARSE_SPACE = 4, /* leading white space */
};
/* Parses a decimal number from min to max, with an optional minus sign. */
bool parse_int(struct slice text, unsigned flags, int64_t min, int64_t max,
               int64_t *value);

/* Reads a varint, as Protocol Buffers and LevelDB encode it, and advances
 * *rest. If the varint is truncated or longer than ten bytes, returns false and
 * sets *value to the bits that were read. */
bool parse_varint(struct slice *rest, uint64_t *value);

#endif
