/* Parses the entity tags in the headers If-Match and If-None-Match.
 * conditions.c describes the numbers that a tag contains. */
#ifndef CORRAL_HTTP_GATEWAY_ETAG_H
#define CORRAL_HTTP_GATEWAY_ETAG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ETAG_NUMBERS = 4 };

struct etag {
    int64_t numbers[ETAG_NUMBERS];
    /* how many entries of numbers are set, or 0 if the tag is not in the
     * gateway's format */
    size_t count;
};

/* Parses the hyphen-separated numbers between text and end into tag. Sets
 * tag->count to 0 if the text has another format. */
void etag_parse_numbers(const char *text, const char *end, struct etag *tag);
/* Parses the next entity tag of a comma-separated list, and advances *list past
 * it. Returns false at the end of the list or on a syntax error. After a syntax
 * error, *list is not at the end of the string. */
bool etag_parse_next(const char **list, struct etag *tag);
/* Returns true if the text is "*" or a list of entity tags. */
bool etag_list_is_valid(const char *list);

#endif
