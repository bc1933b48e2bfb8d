/* Reads text line by line. A UTF-8 byte order mark at the start of a line is
 * dropped, and lines may end in LF, CR LF or CR.
 *
 * Use this module for input of any length and for interactive input. For small
 * files that must exist, use base/text_file.h. Do not use it for znode data,
 * which is binary. */
#ifndef CORRAL_ADMIN_LINE_READER_H
#define CORRAL_ADMIN_LINE_READER_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/buf.h"

struct line_reader {
    FILE *file;        /* Input stream, owned by the caller. */
    struct buf bytes;  /* Raw input up to an LF. */
    struct slice rest; /* Buffered text that has not been returned yet. */
    uint64_t number;   /* Number of the last line returned, starting at 1. */
    /* Number of the first line that is not valid UTF-8, or 0. Such lines are
     * returned unchanged. */
    uint64_t first_invalid_line;
    const char *error;
};

/* Initializes a reader. file must be positioned at its beginning. */
void line_reader_init(struct line_reader *lines, FILE *file);
/* Returns the next line without its line ending. The line is NUL-terminated,
 * has no embedded NUL, and is valid until the next call. Returns NULL at the
 * end of the file or on error, in which case lines->error is a static
 * message. */
char *line_reader_next(struct line_reader *lines, size_t *len);
/* Wipes and frees the buffer, since the last line may contain a credential. */
void line_reader_deinit(struct line_reader *lines);

#endif
