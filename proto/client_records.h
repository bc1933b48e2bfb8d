/* Generates three functions for each record in client_records.def. Only
 * client.c may include this file.
 *
 *     read_<name>    decodes the record, allocating arrays in the arena
 *     size_<name>    returns the number of bytes that write_<name> writes
 *     write_<name>   encodes the record
 *
 * The functions are inline, so that encoding or decoding a message compiles to
 * a straight sequence of loads and stores. */
#ifndef CORRAL_PROTO_CLIENT_RECORDS_H
#define CORRAL_PROTO_CLIENT_RECORDS_H

#include "base/check.h"
#include "proto/client.h"
#include "proto/jute.h"

/* Reads a vector of strings and returns its length. Sets *strings to NULL for a
 * null vector, but not for an empty vector. */
static inline size_t read_strings(struct jute_reader *reader,
                                  struct arena *arena,
                                  const struct slice **strings)
{
    int32_t count = jute_read_count(reader, 4);
    struct slice *items;

    *strings = NULL;
    if (count == JUTE_NULL || reader->err != 0) {
        return 0;
    }
    items = ARENA_NEW(arena, struct slice, (size_t)count);
    for (int32_t i = 0; i < count; i++) {
        items[i] = jute_read_bytes(reader);
    }
    *strings = items;
    return (size_t)count;
}

static inline size_t size_strings(const struct slice *strings, size_t count)
{
    size_t size = 4;

    for (size_t i = 0; strings != NULL && i < count; i++) {
        size += jute_size_bytes(strings[i]);
    }
    return size;
}

static inline void write_strings(struct jute_writer *writer,
                                 const struct slice *strings, size_t count)
{
    if (strings == NULL) {
        jute_write_int(writer, JUTE_NULL);
        return;
    }
    jute_write_int(writer, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        jute_write_bytes(writer, strings[i]);
    }
}

/* Reads an optional buffer at the end of a frame. A null buffer is the last
 * field, because a writer omits that buffer and could not encode another. */
static inline struct slice read_trailer(struct jute_reader *reader)
{
    struct slice trailer =
        reader->left.len > 0 ? jute_read_bytes(reader) : (struct slice){0};

    if (slice_is_absent(trailer)) {
        reader->left.len = 0;
    }
    return trailer;
}

/* Generate the size_<name>() functions. */
#define RECORD(name)                                                 \
    static inline size_t size_##name(const struct zk_##name *record) \
    {                                                                \
        size_t size = 0;
#define BOOL(name) size += 1;
#define BYTE(name) size += 1;
#define INT(name) size += 4;
#define LONG(name) size += 8;
#define ULONG(name) size += 8;
#define BYTES(name) size += jute_size_bytes(record->name);
#define TRAILER(name) \
    size += slice_is_absent(record->name) ? 0 : jute_size_bytes(record->name);
#define NESTED(type, name) size += size_##type(&record->name);
#define VECTOR(type, name) \
    size += size_vector_##type(record->name, record->name##_count);
#define STRINGS(name) size += size_strings(record->name, record->name##_count);
#define END(name)                                                           \
    (void)record;                                                           \
    return size;                                                            \
    }                                                                       \
    static inline size_t size_vector_##name(const struct zk_##name *vector, \
                                            size_t count)                   \
    {                                                                       \
        size_t size = 4;                                                    \
                                                                            \
        for (size_t i = 0; vector != NULL && i < count; i++) {              \
            size += size_##name(&vector[i]);                                \
        }                                                                   \
        return size;                                                        \
    }
#include "proto/client_records.def"

/* Generate read_<name>() and read_vector_<name>() for each record. */
#define RECORD(name)                                           \
    static inline void read_##name(struct jute_reader *reader, \
                                   struct arena *arena,        \
                                   struct zk_##name *record)   \
    {
#define BOOL(name) record->name = jute_read_bool(reader);
#define BYTE(name) record->name = jute_read_byte(reader);
#define INT(name) record->name = jute_read_int(reader);
#define LONG(name) record->name = jute_read_long(reader);
#define ULONG(name) record->name = (uint64_t)jute_read_long(reader);
#define BYTES(name) record->name = jute_read_bytes(reader);
#define TRAILER(name) record->name = read_trailer(reader);
#define NESTED(type, name) read_##type(reader, arena, &record->name);
#define VECTOR(type, name) \
    record->name##_count = read_vector_##type(reader, arena, &record->name);
#define STRINGS(name) \
    record->name##_count = read_strings(reader, arena, &record->name);
#define END(name)                                                            \
    (void)arena;                                                             \
    }                                                                        \
    static inline size_t read_vector_##name(struct jute_reader *reader,      \
                                            struct arena *arena,             \
                                            const struct zk_##name **vector) \
    {                                                                        \
        static const struct zk_##name zeros; /* has the minimum size */      \
        int32_t count = jute_read_count(reader, size_##name(&zeros));        \
        struct zk_##name *items;                                             \
                                                                             \
        *vector = NULL;                                                      \
        if (count == JUTE_NULL || reader->err != 0) {                        \
            return 0;                                                        \
        }                                                                    \
        items = ARENA_NEW(arena, struct zk_##name, (size_t)count);           \
        for (int32_t i = 0; i < count; i++) {                                \
            read_##name(reader, arena, &items[i]);                           \
        }                                                                    \
        *vector = items;                                                     \
        return (size_t)count;                                                \
    }
#include "proto/client_records.def"

/* Generate write_<name>() and write_vector_<name>() for each record. */
#define RECORD(name)                                                \
    static inline void write_##name(struct jute_writer *writer,     \
                                    const struct zk_##name *record) \
    {
#define BOOL(name) jute_write_bool(writer, record->name);
#define BYTE(name) jute_write_byte(writer, record->name);
#define INT(name) jute_write_int(writer, record->name);
#define LONG(name) jute_write_long(writer, record->name);
#define ULONG(name) jute_write_long(writer, (int64_t)record->name);
#define BYTES(name) jute_write_bytes(writer, record->name);
#define TRAILER(name)                           \
    if (!slice_is_absent(record->name)) {       \
        jute_write_bytes(writer, record->name); \
    }
#define NESTED(type, name) write_##type(writer, &record->name);
#define VECTOR(type, name) \
    write_vector_##type(writer, record->name, record->name##_count);
#define STRINGS(name) write_strings(writer, record->name, record->name##_count);
#define END(name)                                                          \
    }                                                                      \
    static inline void write_vector_##name(struct jute_writer *writer,     \
                                           const struct zk_##name *vector, \
                                           size_t count)                   \
    {                                                                      \
        if (vector == NULL) {                                              \
            jute_write_int(writer, JUTE_NULL);                             \
            return;                                                        \
        }                                                                  \
        jute_write_int(writer, (int32_t)count);                            \
        for (size_t i = 0; i < count; i++) {                               \
            write_##name(writer, &vector[i]);                              \
        }                                                                  \
    }
#include "proto/client_records.def"

/* Define the pseudo-records of client_ops.def: "nothing" is an empty body, and
 * "invalid" marks an operation that never appears on the wire. */
#define read_nothing(reader, arena, record) ((void)0)
#define size_nothing(record) 0
#define write_nothing(writer, record) ((void)0)
#define read_invalid(reader, arena, record) jute_reader_fail(reader)
#define size_invalid(record) 0
#define write_invalid(writer, record) UNREACHABLE()

#endif
