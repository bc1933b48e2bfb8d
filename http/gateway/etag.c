/* Parses entity tags. */
#include "http/gateway/etag.h"

#include <stdlib.h>
#include <string.h>

void etag_parse_numbers(const char *text, const char *end, struct etag *tag)
{
    tag->count = 0;
    for (size_t count = 0; count < ETAG_NUMBERS; count++) {
        size_t digits = strspn(text, "0123456789");

        if (digits == 0 || digits > 18) {
            return;
        }
        tag->numbers[count] = strtoll(text, NULL, 10);
        text += digits;
        if (text == end) {
            tag->count = count + 1;
            return;
        }
        if (*text++ != '-') {
            return;
        }
    }
}

bool etag_parse_next(const char **list, struct etag *tag)
{
    const char *at = *list + strspn(*list, ", \t"), *end;

    *list = at;
    at += strncmp(at, "W/", 2) == 0 ? 2 : 0;
    end = *at == '"' ? strchr(at + 1, '"') : NULL;
    if (end == NULL) {
        return false;
    }
    etag_parse_numbers(at + 1, end, tag);
    *list = end + 1;
    /* strchr() also matches the terminating NUL. */
    return strchr(", \t", **list) != NULL;
}

bool etag_list_is_valid(const char *list)
{
    struct etag tag;

    if (strcmp(list, "*") == 0) {
        return true;
    }
    while (etag_parse_next(&list, &tag)) {
    }
    return *list == '\0';
}
