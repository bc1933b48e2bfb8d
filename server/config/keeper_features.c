/* Parses and prints the value of keeperFeatures, which is "all", "none", or a
 * list of features to disable, such as "-multi_read,-check_stat". */
#include <strings.h>

#include "base/array_size.h"
#include "base/parse.h"
#include "proto/keeper.h"
#include "server/config/config_internal.h"

static const struct {
    const char *item;
    uint32_t bit;
} features[] = {
#define X(name, number, text) {"-" text, name},
    KEEPER_FEATURE_MAP(X)
#undef X
};

/* Returns the feature that a list item disables, or 0 if the item is invalid.
 * Ignores case, because ClickHouse's messages use uppercase names. */
static uint32_t feature_of_item(struct slice item)
{
    for (size_t i = 0; i < ARRAY_SIZE(features); i++) {
        if (item.len == strlen(features[i].item) &&
            strncasecmp((const char *)item.ptr, features[i].item, item.len) ==
                0) {
            return features[i].bit;
        }
    }
    return 0;
}

bool config_parse_keeper_features(const char *text, uint32_t *disabled)
{
    struct slice rest = slice_from_text(text);

    *disabled = 0;
    if (strcasecmp(text, "all") == 0) {
        return true;
    }
    if (strcasecmp(text, "none") == 0) {
        *disabled = KEEPER_ALL_FEATURES;
        return true;
    }
    do {
        uint32_t bit = feature_of_item(slice_trim(parse_field(&rest, ',')));

        if (bit == 0) {
            return false;
        }
        *disabled |= bit;
    } while (rest.len > 0);
    return true;
}

void config_keeper_features_print(const char *key, uint32_t disabled,
                                  struct buf *out)
{
    char separator = '=';

    if (disabled == 0 || disabled == KEEPER_ALL_FEATURES) {
        buf_printf(out, "%s=%s\n", key, disabled == 0 ? "all" : "none");
        return;
    }
    buf_printf(out, "%s", key);
    for (size_t i = 0; i < ARRAY_SIZE(features); i++) {
        if ((disabled & features[i].bit) != 0) {
            buf_printf(out, "%c%s", separator, features[i].item);
            separator = ',';
        }
    }
    buf_printf(out, "\n");
}
