/* Reads text files line by line, whatever the editor: UTF-8 with or without a
 * byte order mark, or UTF-16; lines end in LF, CR LF or CR. Gives UTF-8. For
 * text of any length, and what somebody types: small files that have to be
 * there are read by base/text_file.h. Nodes' data are no text. */
#ifndef CORRAL_TOOLS_CORRAL_TEXT_FILE_H
#define CORRAL_TOOLS_CORRAL_TEXT_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/buf.h"

struct cli_lines {
    FILE *file; /* the caller's */
    bool utf16, big_endian;
    struct buf bytes; /* up to a LF; with a mark in front if they are UTF-16 */
    struct buf decoded; /* of UTF-16 */
    struct slice rest;  /* lines of these that were not given yet */
    uint64_t number;    /* number of the last line given, from 1 */
    uint64_t odd; /* the first line that is not UTF-8, which is given as it is;
                     0: none */
    const char *error;
};

/* file must be at its beginning. */
void cli_lines_init(struct cli_lines *lines, FILE *file);
/* Gives the next line without its end. It ends with a NUL, contains none, and
 * is valid until the next call. NULL: the end, or error says what went wrong
 * (static text). */
char *cli_lines_next(struct cli_lines *lines, size_t *len);
/* Overwrites the last line, which may be a credential. */
void cli_lines_finish(struct cli_lines *lines);

#endif
