/* Decodes the long strings of a JSON text in place of cJSON, which examines
 * every byte twice and would dominate the cost of a large value. cJSON still
 * parses the structure and detects all errors. */
#ifndef CORRAL_ADMIN_IMPORT_LONG_STRINGS_H
#define CORRAL_ADMIN_IMPORT_LONG_STRINGS_H

#include <cJSON.h>

#include "base/buf.h"

#define LONG_STRING_MIN 1024

/* A zeroed struct is empty. */
struct long_strings {
    struct buf rest; /* the text in which the long strings are empty */
    struct long_string *items;
    size_t count, capacity;
    size_t restored, visited; /* the progress of long_strings_restore() */
};

/* Returns the text to parse, which is valid until long_strings_deinit(). The
 * text must contain neither a literal nor an escaped NUL. */
struct slice long_strings_extract(struct long_strings *strings,
                                  struct slice text);
/* Moves the strings into the result of parsing that text, which may be NULL. */
void long_strings_restore(struct long_strings *strings, cJSON *json);
void long_strings_deinit(struct long_strings *strings);

#endif
