/* Parses numbers and fields. */
#include "base/parse.h"

#define PORT_DIGITS_MAX 5

struct slice parse_until(struct slice text, uint8_t separator)
{
    const uint8_t *end =
        text.len == 0 ? NULL : memchr(text.ptr, separator, text.len);

    return end == NULL ? text : slice_make(text.ptr, (size_t)(end - text.ptr));
}

struct slice parse_field(struct slice *rest, uint8_t separator)
{
    struct slice field = parse_until(*rest, separator);

    *rest = slice_after(*rest, min_size(field.len + 1, rest->len));
    return field;
}

int parse_hex_digit(int character)
{
    int lower = character | 0x20;

    if (character >= '0' && character <= '9') {
        return character - '0';
    }
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

bool parse_uint(struct slice text, unsigned base, uint64_t max, uint64_t *value)
{
    uint64_t number = 0;

    for (size_t i = 0; i < text.len; i++) {
        unsigned digit = (unsigned)parse_hex_digit(text.ptr[i]);

        if (digit >= base || __builtin_mul_overflow(number, base, &number) ||
            __builtin_add_overflow(number, digit, &number)) {
            return false;
        }
    }
    if (text.len == 0 || number > max) {
        return false;
    }
    *value = number;
    return true;
}

bool parse_port(struct slice text, uint16_t *port)
{
    uint64_t number;

    if (text.len > PORT_DIGITS_MAX ||
        !parse_uint(text, 10, UINT16_MAX, &number) || number == 0) {
        return false;
    }
    *port = (uint16_t)number;
    return true;
}

/* Advances *text past the prefix, if the text starts with the prefix. */
static bool consume_prefix(struct slice *text, const char *prefix)
{
    bool found = slice_starts_with(*text, slice_from_text(prefix));

    *text = slice_after(*text, found ? strlen(prefix) : 0);
    return found;
}

bool parse_int(struct slice text, unsigned flags, int64_t min, int64_t max,
               int64_t *value)
{
    bool negative, hex;
    uint64_t magnitude;
    int64_t number;

    while ((flags & PARSE_SPACE) != 0 && text.len > 0 &&
           (*text.ptr == ' ' || (*text.ptr >= '\t' && *text.ptr <= '\r'))) {
        text = slice_after(text, 1);
    }
    negative = consume_prefix(&text, "-");
    if (!negative && (flags & PARSE_PLUS) != 0) {
        (void)consume_prefix(&text, "+");
    }
    hex = (flags & PARSE_HEX) != 0 &&
          (consume_prefix(&text, "0x") || consume_prefix(&text, "0X"));
    if (!parse_uint(text, hex ? 16 : 10, (uint64_t)INT64_MAX + negative,
                    &magnitude)) {
        return false;
    }
    number = (int64_t)(negative ? 0 - magnitude : magnitude);
    if (number < min || number > max) {
        return false;
    }
    *value = number;
    return true;
}

bool parse_varint(struct slice *rest, uint64_t *value)
{
    *value = 0;
    for (unsigned shift = 0; shift < 64 && rest->len > 0; shift += 7) {
        uint8_t byte = rest->ptr[0];

        *rest = slice_after(*rest, 1);
        *value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            return true;
        }
    }
    return false;
}
