/* Parses distinguished names, which are TYPE=VALUE pairs separated by "+", ","
 * or ";". */
#include "znode/x500.h"

#include <string.h>

#include "base/array_size.h"

/* The attribute types that Java recognizes by name. Any other type must be
 * written as a numeric OID. */
static const char *const types[] = {
    "CN",
    "C",
    "L",
    "S",
    "ST",
    "O",
    "OU",
    "T",
    "IP",
    "STREET",
    "DC",
    "DNQUALIFIER",
    "DNQ",
    "SURNAME",
    "GIVENNAME",
    "INITIALS",
    "UID",
    "GENERATION",
    "EMAILADDRESS",
    "EMAIL",
    "SERIALNUMBER",
};

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_hex(uint8_t c)
{
    return is_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

static bool is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool equals_keyword_nocase(struct slice text, const char *word)
{
    if (text.len != strlen(word)) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.ptr[i];

        c = c >= 'a' && c <= 'z' ? (uint8_t)(c - 'a' + 'A') : c;
        if (c != (uint8_t)word[i]) {
            return false;
        }
    }
    return true;
}

/* Returns true if the text is an OID: two or more numbers separated by dots. */
static bool is_oid(struct slice text)
{
    size_t dots = 0;

    for (size_t i = 0; i < text.len; i++) {
        bool inside = i > 0 && i + 1 < text.len;

        if (text.ptr[i] == '.' && inside && text.ptr[i - 1] != '.') {
            dots++;
        } else if (!is_digit(text.ptr[i])) {
            return false;
        }
    }
    return dots > 0;
}

static bool type_is_valid(struct slice type)
{
    type = slice_trim(type);
    for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
        if (equals_keyword_nocase(type, types[i])) {
            return true;
        }
    }
    if (type.len > 4 &&
        equals_keyword_nocase(slice_make(type.ptr, 4), "OID.")) {
        type = slice_after(type, 4);
    }
    return is_oid(type);
}

/* Consumes a backslash escape sequence. Returns false if the sequence is
 * invalid. */
static bool consume_escape(struct slice *rest)
{
    size_t len = 2;

    if (rest->len > 2 && is_hex(rest->ptr[1]) && is_hex(rest->ptr[2])) {
        len = 3;
    } else if (rest->len < 2 || !is_one_of(rest->ptr[1], ",=\n+<>#;\\\" ")) {
        return false;
    }
    *rest = slice_after(*rest, len);
    return true;
}

/* Consumes text up to, but not including, the first unescaped character in
 * `ends`. Returns false on a forbidden character or an invalid escape
 * sequence. */
static bool consume_text(struct slice *rest, const char *ends,
                         const char *forbidden)
{
    while (rest->len > 0 && !is_one_of(*rest->ptr, ends)) {
        if (is_one_of(*rest->ptr, forbidden)) {
            return false;
        }
        if (*rest->ptr != '\\') {
            *rest = slice_after(*rest, 1);
        } else if (!consume_escape(rest)) {
            return false;
        }
    }
    return true;
}

static bool consume_hex_value(struct slice *rest)
{
    size_t digits = 0;

    *rest = slice_after(*rest, 1);
    while (digits < rest->len && is_hex(rest->ptr[digits])) {
        digits++;
    }
    *rest = slice_after(*rest, digits);
    return digits > 0 && digits % 2 == 0;
}

static void skip_blanks(struct slice *rest)
{
    while (rest->len > 0 && (*rest->ptr == ' ' || *rest->ptr == '\n')) {
        *rest = slice_after(*rest, 1);
    }
}

static bool consume_value(struct slice *rest)
{
    skip_blanks(rest);
    if (rest->len > 0 && *rest->ptr == '#') {
        return consume_hex_value(rest);
    }
    if (rest->len == 0 || *rest->ptr != '"') {
        return consume_text(rest, "+,;", "<>\"");
    }
    *rest = slice_after(*rest, 1);
    if (!consume_text(rest, "\"", "") || rest->len == 0) {
        return false;
    }
    *rest = slice_after(*rest, 1);
    skip_blanks(rest);
    return true;
}

bool x500_is_valid(struct slice text)
{
    if (text.len == 0) {
        return !slice_is_absent(text);
    }
    for (;;) {
        const uint8_t *equals = memchr(text.ptr, '=', text.len);
        size_t len = equals == NULL ? 0 : (size_t)(equals - text.ptr);

        if (len == 0 || !type_is_valid(slice_make(text.ptr, len))) {
            return false;
        }
        text = slice_after(text, len + 1);
        if (!consume_value(&text)) {
            return false;
        }
        if (text.len == 0) {
            return true;
        }
        if (!is_one_of(*text.ptr, "+,;")) {
            return false;
        }
        text = slice_after(text, 1);
        if (text.len == 0) {
            return false;
        }
    }
}
