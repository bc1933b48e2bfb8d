/* Defines the search conditions of find and du, for both the CLI and the HTTP
 * API. Each caller parses numbers itself, because only the CLI accepts units.
 */
#ifndef CORRAL_ADMIN_FIND_CONDITIONS_H
#define CORRAL_ADMIN_FIND_CONDITIONS_H

#include "proto/find.h"

#define FIND_AGE_MAX_MS (INT64_MAX / 2)

/* The indexes of find_conditions. */
enum find_condition_id {
    FIND_BY_NAME,
    FIND_BY_TEXT,
    FIND_BY_KIND,
    FIND_BY_OWNER,
    FIND_BY_LARGER,
    FIND_BY_SMALLER,
    FIND_BY_CHILDREN,
    FIND_BY_OLDER,
    FIND_BY_NEWER,
    FIND_BY_UNCHANGED,
    FIND_BY_CHANGED_WITHIN,
    FIND_CONDITIONS
};

struct find_condition {
    const char *name; /* the condition's name as an HTTP query parameter */
    enum {
        FIND_PATTERN,
        FIND_TEXT,
        FIND_KINDS,
        FIND_SESSION,
        FIND_NUMBER,
        FIND_AGE
    } type;
    /* the offset of the condition's field in struct zk_find_request */
    size_t offset;
};
extern const struct find_condition find_conditions[FIND_CONDITIONS];

/* Adds a search condition with the value text to request. Does nothing if text
 * is NULL. For FIND_NUMBER and FIND_AGE conditions, the caller must also pass
 * the parsed value in number, with ages in milliseconds. request borrows text.
 * Returns NULL on success, or a static error message for the caller to print
 * after the condition's name. */
const char *find_condition_set(const struct find_condition *condition,
                               struct zk_find_request *request,
                               const char *text, int64_t number);

#endif
