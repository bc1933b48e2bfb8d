/* Parses the zxid that an operator specifies for a recovery. */
#include "proto/recovery.h"

#include "base/parse.h"

bool recovery_parse_zxid(const char *text, zxid_t *zxid)
{
    bool hex = text[0] == '0' && (text[1] == 'x' || text[1] == 'X');

    return parse_uint(slice_from_text(hex ? text + 2 : text), hex ? 16 : 10,
                      zxid_make(RECOVERY_EPOCH_MAX, UINT32_MAX), zxid);
}
