/* Reads text files line by line. */
#include "admin/line_reader.h"

#include <errno.h>
#include <string.h>

#include "base/portable.h"
#include "base/text_file.h"
#include "base/utf8.h"

#define LINE_SIZE_MAX (64U << 20) /* No server accepts a frame this large. */
#define PART_SIZE_MIN 256
#define PART_SIZE_MAX 65536

void line_reader_init(struct line_reader *lines, FILE *file)
{
    *lines = (struct line_reader){.file = file};
}

void line_reader_deinit(struct line_reader *lines)
{
    buf_wipe(&lines->bytes);
}

/* Appends a part of a line, and returns true if the line continues. getline()
 * is not used, because it cannot limit the length. */
static bool read_part(FILE *file, struct buf *bytes)
{
    size_t size = min_size(max_size(bytes->len, PART_SIZE_MIN), PART_SIZE_MAX);
    char *part = (char *)buf_extend(bytes, size);
    const char *end;

    /* The input may contain NULs, so the last NUL must be the terminator. */
    memset(part, ' ', size);
    end =
        fgets(part, (int)size, file) == NULL ? NULL : memrchr(part, '\0', size);
    bytes->len -= size - (end == NULL ? 0 : (size_t)(end - part));
    return end == part + size - 1 && end[-1] != '\n';
}

/* Reads up to and including the next LF. It does not read ahead, because the
 * input may be interactive. Returns false at the end of the file or on
 * error. */
static bool read_raw_line(struct line_reader *lines)
{
    struct buf *bytes = &lines->bytes;

    buf_clear(bytes);
    while (read_part(lines->file, bytes) && bytes->len < LINE_SIZE_MAX) {
    }
    if (bytes->len >= LINE_SIZE_MAX) {
        lines->error = "the line is longer than 64 MB";
    } else if (ferror(lines->file)) {
        lines->error = errno_text(errno);
    }
    return lines->error == NULL && bytes->len > 0;
}

static struct slice decode_raw_line(struct line_reader *lines)
{
    struct slice text = slice_from_text(buf_text(&lines->bytes));

    if (text.len < lines->bytes.len) {
        lines->error = TEXT_HAS_NUL;
    }
    return text;
}

/* Removes the next line from text. Concatenated files can have a byte order
 * mark on any line, and several marks if some of the files are empty. */
static bool take_line(struct slice *text, struct slice *line)
{
    while (slice_starts_with(*text, SLICE_LITERAL("\xef\xbb\xbf"))) {
        *text = slice_after(*text, 3);
    }
    return text_next_line(text, line);
}

char *line_reader_next(struct line_reader *lines, size_t *len)
{
    struct slice line;
    char *text;

    while (lines->error == NULL && !take_line(&lines->rest, &line)) {
        if (!read_raw_line(lines)) {
            return NULL;
        }
        lines->rest = decode_raw_line(lines);
    }
    if (lines->error != NULL) {
        return NULL;
    }
    lines->number++;
    if (lines->first_invalid_line == 0 && !utf8_is_text(line)) {
        lines->first_invalid_line = lines->number;
    }
    /* Casting away const is safe because the line is in the reader's own
     * buffer. */
    text = (char *)(uintptr_t)line.ptr;
    text[line.len] = '\0';
    *len = line.len;
    return text;
}
