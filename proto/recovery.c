/* Parses the zxid that an operator specifies for a recovery. */
#include "proto/recovery.h"

#include <string.h>

bool recovery_parse_zxid(const char *text, zxid_t *zxid)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    const zxid_t max = zxid_make(RECOVERY_EPOCH_MAX, UINT32_MAX);
    bool hex = text[0] == '0' && (text[1] == 'x' || text[1] == 'X');
    const char *first = hex ? text + 2 : text;
    unsigned base = hex ? 16 : 10;

    *zxid = 0;
    for (const char *at = first; *at != '\0'; at++) {
        const char *found = memchr(digits, *at, sizeof(digits) - 1);
        unsigned digit = found == NULL ? base : (unsigned)(found - digits) % 16;

        if (digit >= base || *zxid > (max - digit) / base) {
            return false;
        }
        *zxid = *zxid * base + digit;
    }
    return *first != '\0';
}
