/* Reads small text files, such as configuration and password files. */
#include "base/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/scan.h"

#define LINE_FILE_MAX ((size_t)64 * 1024)

static struct slice strip_utf8_bom(struct slice bytes)
{
    static const char mark[] = "\xef\xbb\xbf";

    return slice_starts_with(bytes, SLICE_LITERAL(mark))
               ? slice_after(bytes, sizeof(mark) - 1)
               : bytes;
}

/* Reserves all output space at once, including a byte for a terminating NUL,
 * because growing the buffer could leave copies of a secret in freed memory. */
int text_decode(struct slice bytes, struct buf *text, const char **why)
{
    const uint8_t *zero;

    bytes = strip_utf8_bom(bytes);
    zero = bytes.len > 0 ? memchr(bytes.ptr, 0, bytes.len) : NULL;
    if (zero != NULL) {
        bytes.len = (size_t)(zero - bytes.ptr);
    }
    (void)buf_extend(text, bytes.len + 1);
    text->len -= bytes.len + 1;
    buf_append(text, bytes);
    *why = zero == NULL ? NULL : TEXT_HAS_NUL;
    return zero == NULL ? 0 : ERR_MALFORMED;
}

/* ---- Lines and word lists ---- */

static bool is_newline(uint8_t c)
{
    return c == '\n' || c == '\r';
}

bool text_next_line(struct slice *text, struct slice *line)
{
    struct slice rest = *text;
    size_t len = scan_for_either(rest, '\n', '\r');

    if (rest.len == 0) {
        return false;
    }
    *line = slice_make(rest.ptr, len);
    if (len + 1 < rest.len && rest.ptr[len] == '\r' &&
        rest.ptr[len + 1] == '\n') {
        len++;
    }
    *text = slice_after(rest, len < rest.len ? len + 1 : len);
    return true;
}

struct slice text_trim_newlines(struct slice text)
{
    while (text.len > 0 && is_newline(text.ptr[text.len - 1])) {
        text.len--;
    }
    return text;
}

static bool list_contains_word(const char *list, const char *word,
                               int compare(const char *, const char *, size_t))
{
    size_t len = strlen(word), item;

    for (; list != NULL && *list != '\0'; list += item + (list[item] != '\0')) {
        item = strcspn(list, ", \t");
        if (item == len && item > 0 && compare(list, word, len) == 0) {
            return true;
        }
    }
    return false;
}

bool text_is_confirmation(const char *answer)
{
    return slice_equal_text(slice_trim(slice_from_text(answer)), "yes");
}

bool text_has_word(const char *list, const char *word)
{
    return list_contains_word(list, word, strncmp);
}

bool text_has_word_nocase(const char *list, const char *word)
{
    return list_contains_word(list, word, strncasecmp);
}

/* ---- Files and environment variables ---- */

int text_file_read_raw(const char *path, size_t size_max, struct buf *bytes)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC), error = 0;
    uint8_t *dest;
    size_t len = 0;
    ssize_t got = 1;

    if (fd < 0) {
        return ERR_IO;
    }
    dest = buf_extend(bytes, size_max + 1);
    while (got > 0 && len <= size_max) {
        got = read(fd, dest + len, size_max + 1 - len);
        len += got > 0 ? (size_t)got : 0;
    }
    error = errno;
    bytes->len -= size_max + 1 - len;
    (void)close(fd); /* Ignore errors, because the file was only read. */
    errno = error;
    return got < 0 ? ERR_IO : 0;
}

int text_file_read(const char *path, size_t size_max, struct buf *text,
                   const char **why)
{
    struct buf bytes = {0};
    int err = text_file_read_raw(path, size_max, &bytes);

    if (err != 0) {
        *why = errno_text(errno);
    } else if (bytes.len > size_max) {
        *why = "file is too large";
        err = ERR_TOO_BIG;
    } else {
        err = text_decode(buf_bytes(&bytes), text, why);
    }
    buf_wipe(&bytes);
    return err;
}

int text_file_read_first_line(const char *path, struct buf *line,
                              const char **why)
{
    int err = text_file_read(path, LINE_FILE_MAX, line, why);
    struct slice rest = buf_bytes(line), first = {0};

    if (err == 0 && !text_next_line(&rest, &first)) {
        *why = "file is empty";
        err = ERR_NOT_FOUND;
    }
    if (line->len > first.len) {
        explicit_bzero(line->data + first.len, line->len - first.len);
    }
    line->len = first.len;
    buf_append(line, slice_make("", 1));
    return err;
}

char *text_copy_env(const char *name)
{
    const char *value = getenv(name); // NOLINT(concurrency-mt-unsafe)

    return value == NULL ? NULL
                         : text_copy(text_trim_newlines(
                               strip_utf8_bom(slice_from_text(value))));
}
