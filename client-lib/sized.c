/* Copies option structs whose size differs between the application's release
 * and the library's. */
#include "client-lib/sized.h"

#include <corral/corral.h>
#include <string.h>

#include "client-lib/reason.h"

int sized_copy(void *ours, size_t ours_size, const void *given, size_t size)
{
    const unsigned char *bytes = given;

    memset(ours, 0, ours_size);
    if (given == NULL) {
        return reason_null_argument("options");
    }
    memcpy(ours, given, size < ours_size ? size : ours_size);
    for (size_t i = ours_size; i < size; i++) {
        if (bytes[i] != 0) {
            return reason_bad_arguments(
                "a struct argument sets a field that libcorral %s does not "
                "support (upgrade the library)",
                corral_version());
        }
    }
    return CORRAL_OK;
}
