/* Parses sizes in bytes that may have a unit. */
#include "base/byte_size.h"

#include <string.h>

#include "base/parse.h"

#define DIGITS "0123456789"

/* Returns the unit's power of two, 0 if unit is empty, or -1 if it is
 * invalid. */
static int parse_unit(const char *unit)
{
    static const char letters[] = "kKmMgG";
    const char *letter = strchr(letters, unit[0]);

    if (unit[0] == '\0') {
        return 0;
    }
    unit += unit[1] == 'i' ? 2 : 1;
    if (letter == NULL || (unit[0] != '\0' && strcmp(unit, "B") != 0)) {
        return -1;
    }
    return 10 * (int)((letter - letters) / 2 + 1);
}

bool byte_size_parse(const char *text, int64_t *bytes)
{
    size_t whole_len = strspn(text, DIGITS);
    bool has_point = text[whole_len] == '.';
    const char *fraction = text + whole_len + (has_point ? 1 : 0);
    size_t fraction_len = strspn(fraction, DIGITS);
    int shift = parse_unit(fraction + fraction_len);
    uint64_t whole, part = 0;

    if (shift < 0 || (has_point && (fraction_len == 0 || shift == 0)) ||
        !parse_uint(slice_make(text, whole_len), 10,
                    (uint64_t)INT64_MAX >> shift, &whole)) {
        return false;
    }
    /* Starting at the last digit is exact for any number of digits. */
    for (size_t i = fraction_len; i > 0; i--) {
        part = (part + ((uint64_t)(fraction[i - 1] - '0') << shift)) / 10;
    }
    *bytes = (int64_t)((whole << shift) + part);
    return true;
}
