/* Jute, ZooKeeper's binary encoding. Numbers are big-endian. Strings and
 * buffers are preceded by a 32-bit length, and vectors by a 32-bit count. A
 * length or count of -1 means null.
 *
 * After its first failure, a reader returns zeros, so a decoder needs to check
 * err only once, at the end. Lengths and counts are checked against the
 * remaining input before anything is allocated. Most functions are inline
 * because all client traffic passes through them. */
#ifndef CORRAL_PROTO_JUTE_H
#define CORRAL_PROTO_JUTE_H

#include "base/buf.h"
#include "base/bytes.h"
#include "base/slice.h"

struct jute_reader {
    struct slice left;
    int err; /* 0, or ERR_MALFORMED after a read has failed */
};

/* The length of a null string, buffer or vector. */
#define JUTE_NULL (-1)

void jute_reader_init(struct jute_reader *reader, struct slice bytes);
/* Marks the input as malformed, so that all further reads fail. */
void jute_reader_fail(struct jute_reader *reader);
/* Reads the element count of a vector, which is -1 for a null vector. Fails if
 * the remaining input cannot hold that many elements of element_size_min
 * bytes. */
int32_t jute_read_count(struct jute_reader *reader, size_t element_size_min);

/* Implements the slow path of jute_read_bytes(), for a length that is 0 or
 * negative. */
struct slice jute_read_bytes_empty(struct jute_reader *reader, int32_t len);

/* Consumes n bytes and returns a pointer to them, or NULL if the reader has
 * failed. n must be at least 1. */
static inline const uint8_t *jute_consume(struct jute_reader *reader, size_t n)
{
    const uint8_t *at = reader->left.ptr;

    if (__builtin_expect(reader->left.len < n, 0)) {
        jute_reader_fail(reader);
        return NULL;
    }
    reader->left = slice_after(reader->left, n);
    return at;
}

static inline uint8_t jute_read_byte(struct jute_reader *reader)
{
    const uint8_t *at = jute_consume(reader, 1);

    return at == NULL ? 0 : *at;
}

static inline bool jute_read_bool(struct jute_reader *reader)
{
    return jute_read_byte(reader) != 0;
}

static inline int32_t jute_read_int(struct jute_reader *reader)
{
    const uint8_t *at = jute_consume(reader, 4);

    return at == NULL ? 0 : (int32_t)bytes_load32(at);
}

static inline int64_t jute_read_long(struct jute_reader *reader)
{
    const uint8_t *at = jute_consume(reader, 8);

    return at == NULL ? 0 : (int64_t)bytes_load64(at);
}

/* Reads a string or buffer. The result points into the input, and its ptr is
 * NULL for a null value. */
static inline struct slice jute_read_bytes(struct jute_reader *reader)
{
    int32_t len = jute_read_int(reader);

    if (__builtin_expect(len <= 0, 0)) {
        return jute_read_bytes_empty(reader, len);
    }
    const uint8_t *at = jute_consume(reader, (size_t)len);

    return slice_make(at, at == NULL ? 0 : (size_t)len);
}

/* Writes to a buffer without bounds checks. The caller must compute the
 * required size in advance. */
struct jute_writer {
    uint8_t *at;
};

static inline void jute_write_byte(struct jute_writer *writer, uint8_t value)
{
    *writer->at++ = value;
}

static inline void jute_write_bool(struct jute_writer *writer, bool value)
{
    *writer->at++ = value ? 1 : 0;
}

static inline void jute_write_int(struct jute_writer *writer, int32_t value)
{
    bytes_store32(writer->at, (uint32_t)value);
    writer->at += 4;
}

static inline void jute_write_long(struct jute_writer *writer, int64_t value)
{
    bytes_store64(writer->at, (uint64_t)value);
    writer->at += 8;
}

static inline void jute_write_bytes(struct jute_writer *writer,
                                    struct slice bytes)
{
    if (slice_is_absent(bytes)) {
        jute_write_int(writer, JUTE_NULL);
        return;
    }
    jute_write_int(writer, (int32_t)bytes.len);
    if (bytes.len > 0) {
        memcpy(writer->at, bytes.ptr, bytes.len);
    }
    writer->at += bytes.len;
}

static inline size_t jute_size_bytes(struct slice bytes)
{
    return 4 + bytes.len;
}

#endif
