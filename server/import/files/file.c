/* Reads plain, gzip-compressed and snappy-compressed files in chunks. */
#include "server/import/files/file.h"

#include <errno.h>
#include <inttypes.h>
#include <snappy-c.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <zlib.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"

enum {
    PIECE_SIZE = 256 * 1024,
    SNAPPY_HEADER_SIZE = 16, /* magic number and two version fields */
};
#define SNAPPY_BLOCK_MAX ((size_t)64 * 1024 * 1024)

static const uint8_t snappy_magic[8] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};

enum compression { PLAIN, GZIP, SNAPPY };

struct apache_file {
    enum compression kind;
    char *path;
    FILE *stream;
    gzFile gzip;
    uint64_t size, at; /* file size and read offset, before decompression */
    struct buf packed, piece;
};

static bool has_suffix(const char *path, const char *end)
{
    size_t len = strlen(path);

    return len >= strlen(end) && strcmp(path + len - strlen(end), end) == 0;
}

static int report_io_error(const struct apache_file *file,
                           char text[APACHE_TEXT_SIZE])
{
    (void)snprintf(text, APACHE_TEXT_SIZE, "%s: %s", file->path,
                   errno_text(errno));
    return ERR_IO;
}

static int report_corruption(const struct apache_file *file, const char *what,
                             char text[APACHE_TEXT_SIZE])
{
    (void)snprintf(text, APACHE_TEXT_SIZE, "%s: offset %" PRIu64 ": %s",
                   file->path, file->at, what);
    return ERR_MALFORMED;
}

static int open_stream(struct apache_file *file, char text[APACHE_TEXT_SIZE])
{
    struct stat stat;

    file->stream = fopen(file->path, "re");
    if (file->stream == NULL || fstat(fileno(file->stream), &stat) != 0) {
        return report_io_error(file, text);
    }
    file->size = (uint64_t)stat.st_size;
    if (file->kind == GZIP) {
        file->gzip = gzopen(file->path, "rbe");
        if (file->gzip == NULL) {
            return report_io_error(file, text);
        }
        /* If this call fails, zlib uses a smaller buffer. */
        (void)gzbuffer(file->gzip, PIECE_SIZE);
    }
    return 0;
}

void apache_file_close(struct apache_file *file)
{
    if (file == NULL) {
        return;
    }
    if (file->gzip != NULL) {
        (void)gzclose(file->gzip); /* the file was only read */
    }
    if (file->stream != NULL) {
        (void)fclose(file->stream);
    }
    buf_deinit(&file->packed);
    buf_deinit(&file->piece);
    mem_free(file->path);
    mem_free(file);
}

int apache_file_open(const char *path, struct apache_file **file,
                     char text[APACHE_TEXT_SIZE])
{
    struct apache_file *made = MEM_NEW(struct apache_file);
    int err;

    made->path = mem_copy_text(path);
    made->kind = has_suffix(path, ".gz")       ? GZIP
                 : has_suffix(path, ".snappy") ? SNAPPY
                                               : PLAIN;
    err = open_stream(made, text);
    if (err != 0) {
        apache_file_close(made);
        made = NULL;
    }
    *file = made;
    return err;
}

/* Reads len bytes into out, or fewer at the end of the file. */
static int read_bytes(struct apache_file *file, struct buf *out, size_t len,
                      char text[APACHE_TEXT_SIZE])
{
    size_t got;

    buf_clear(out);
    got = fread(buf_extend(out, len), 1, len, file->stream);
    out->len = got;
    file->at += got;
    return got < len && ferror(file->stream) ? report_io_error(file, text) : 0;
}

static int read_gzip(struct apache_file *file, char text[APACHE_TEXT_SIZE])
{
    int got;
    int code = Z_OK;

    buf_clear(&file->piece);
    got = gzread(file->gzip, buf_extend(&file->piece, PIECE_SIZE), PIECE_SIZE);
    file->piece.len = got > 0 ? (size_t)got : 0;
    file->at = (uint64_t)gzoffset(file->gzip);
    /* A short read may mean that the file is truncated. */
    if (got < PIECE_SIZE) {
        (void)gzerror(file->gzip, &code);
    }
    if (code == Z_ERRNO) {
        return report_io_error(file, text);
    }
    return got < 0 || code != Z_OK
               ? report_corruption(file, "corrupt gzip stream", text)
               : 0;
}

/* Skips the rest of a snappy header whose first four bytes have been read, and
 * reads the four bytes that follow the header. */
static int skip_snappy_header(struct apache_file *file,
                              char text[APACHE_TEXT_SIZE])
{
    int err = read_bytes(file, &file->packed, SNAPPY_HEADER_SIZE - 4, text);

    if (err != 0) {
        return err;
    }
    if (file->packed.len < SNAPPY_HEADER_SIZE - 4 ||
        memcmp(file->packed.data, snappy_magic + 4, 4) != 0) {
        return report_corruption(file, "corrupt snappy header", text);
    }
    return read_bytes(file, &file->packed, 4, text);
}

/* Reads and decompresses the next snappy block. The file consists of a header
 * and length-prefixed blocks. A file that was appended to contains further
 * headers. */
static int read_snappy(struct apache_file *file, char text[APACHE_TEXT_SIZE])
{
    size_t len = 0;
    int err = read_bytes(file, &file->packed, 4, text);

    buf_clear(&file->piece);
    while (err == 0 && file->packed.len == 4 &&
           memcmp(file->packed.data, snappy_magic, 4) == 0) {
        err = skip_snappy_header(file, text);
    }
    if (err != 0 || file->packed.len == 0) {
        return err;
    }
    if (file->packed.len == 4) {
        len = bytes_load32(file->packed.data);
    }
    if (len == 0 || len > SNAPPY_BLOCK_MAX) {
        return report_corruption(file, "invalid snappy block length", text);
    }
    err = read_bytes(file, &file->packed, len, text);
    if (err != 0) {
        return err;
    }
    if (file->packed.len < len ||
        snappy_uncompressed_length((const char *)file->packed.data, len,
                                   &len) != SNAPPY_OK ||
        len > SNAPPY_BLOCK_MAX ||
        snappy_uncompress((const char *)file->packed.data, file->packed.len,
                          (char *)buf_extend(&file->piece, len),
                          &len) != SNAPPY_OK) {
        buf_clear(&file->piece);
        return report_corruption(file, "corrupt snappy block", text);
    }
    return 0;
}

int apache_file_read(struct apache_file *file, struct slice *piece,
                     char text[APACHE_TEXT_SIZE])
{
    int err;

    if (file->kind == GZIP) {
        err = read_gzip(file, text);
    } else if (file->kind == SNAPPY) {
        err = read_snappy(file, text);
    } else {
        err = read_bytes(file, &file->piece, PIECE_SIZE, text);
    }
    *piece = buf_bytes(&file->piece);
    return err;
}

unsigned apache_file_progress(const struct apache_file *file)
{
    return file->size == 0 ? 1000 : (unsigned)(file->at * 1000 / file->size);
}
