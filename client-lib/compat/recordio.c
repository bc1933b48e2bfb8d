/* Implements the big-endian archives of recordio.h. An output archive writes to
 * a growing buffer, and an input archive reads from the caller's buffer. */
#include "client-lib/compat/zookeeper/recordio.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define INITIAL_CAPACITY 128

struct out {
    int32_t len, capacity;
    char *data;
};

struct in {
    int32_t off, len;
    const char *data;
};

void deallocate_String(char **s)
{
    free(*s);
    *s = NULL;
}

void deallocate_Buffer(struct buffer *b)
{
    free(b->buff);
    b->buff = NULL;
}

void deallocate_vector(void *d)
{
    free(d);
}

int64_t zoo_htonll(int64_t v)
{
    return (int64_t)htobe64((uint64_t)v);
}

/* ---- writing ---- */

static int write_bytes(struct oarchive *oa, const void *bytes, int32_t len)
{
    struct out *out = oa->priv;
    if (len > INT32_MAX - out->len) {
        return -E2BIG;
    }
    if (len > out->capacity - out->len) {
        int64_t capacity = (int64_t)out->capacity * 2;
        if (capacity < out->len + len) {
            capacity = out->len + len;
        }
        capacity = capacity > INT32_MAX ? INT32_MAX : capacity;
        char *data = realloc(out->data, (size_t)capacity);
        if (!data) {
            return -ENOMEM;
        }
        out->data = data;
        out->capacity = (int32_t)capacity;
    }
    if (len > 0) {
        memcpy(out->data + out->len, bytes, (size_t)len);
        out->len += len;
    }
    return 0;
}

static int write_int(struct oarchive *oa, const char *name, const int32_t *v)
{
    (void)name;
    uint32_t wire = htobe32((uint32_t)*v);
    return write_bytes(oa, &wire, sizeof(wire));
}

static int write_long(struct oarchive *oa, const char *name, const int64_t *v)
{
    (void)name;
    uint64_t wire = htobe64((uint64_t)*v);
    return write_bytes(oa, &wire, sizeof(wire));
}

static int write_bool(struct oarchive *oa, const char *name, const int32_t *v)
{
    (void)name;
    char wire = (char)(*v != 0);
    return write_bytes(oa, &wire, 1);
}

static int write_buffer(struct oarchive *oa, const char *name,
                        const struct buffer *b)
{
    static const int32_t none = -1;
    if (!b || b->len < 0) {
        return write_int(oa, name, &none);
    }
    int rc = write_int(oa, name, &b->len);
    return rc ? rc : write_bytes(oa, b->buff, b->len);
}

static int write_string(struct oarchive *oa, const char *name, char **s)
{
    struct buffer b = {.len = -1, .buff = *s};
    if (*s) {
        size_t len = strlen(*s);
        if (len > INT32_MAX) {
            return -E2BIG;
        }
        b.len = (int32_t)len;
    }
    return write_buffer(oa, name, &b);
}

static int write_noop(struct oarchive *oa, const char *tag)
{
    (void)oa, (void)tag;
    return 0;
}

struct oarchive *create_buffer_oarchive(void)
{
    static const struct oarchive calls = {
        .start_record = write_noop,
        .end_record = write_noop,
        .start_vector = write_int,
        .end_vector = write_noop,
        .serialize_Bool = write_bool,
        .serialize_Int = write_int,
        .serialize_Long = write_long,
        .serialize_Buffer = write_buffer,
        .serialize_String = write_string,
    };
    struct oarchive *oa = malloc(sizeof(*oa));
    struct out *out = calloc(1, sizeof(*out));
    char *data = malloc(INITIAL_CAPACITY);
    if (!oa || !out || !data) {
        free(oa);
        free(out);
        free(data);
        return NULL;
    }
    out->data = data;
    out->capacity = INITIAL_CAPACITY;
    *oa = calls;
    oa->priv = out;
    return oa;
}

void close_buffer_oarchive(struct oarchive **oa, int free_buffer)
{
    struct out *out = (*oa)->priv;
    if (free_buffer) {
        free(out->data);
    }
    free(out);
    free(*oa);
    *oa = NULL;
}

char *get_buffer(struct oarchive *oa)
{
    return ((struct out *)oa->priv)->data;
}

int get_buffer_len(struct oarchive *oa)
{
    return ((struct out *)oa->priv)->len;
}

/* ---- reading ---- */

static int read_bytes(struct iarchive *ia, void *bytes, int32_t len)
{
    struct in *in = ia->priv;
    if (len > in->len - in->off) {
        return -E2BIG;
    }
    if (len > 0) {
        memcpy(bytes, in->data + in->off, (size_t)len);
        in->off += len;
    }
    return 0;
}

static int read_int(struct iarchive *ia, const char *name, int32_t *v)
{
    (void)name;
    uint32_t wire;
    int rc = read_bytes(ia, &wire, sizeof(wire));
    if (rc == 0) {
        *v = (int32_t)be32toh(wire);
    }
    return rc;
}

static int read_long(struct iarchive *ia, const char *name, int64_t *v)
{
    (void)name;
    uint64_t wire;
    int rc = read_bytes(ia, &wire, sizeof(wire));
    if (rc == 0) {
        *v = (int64_t)be64toh(wire);
    }
    return rc;
}

static int read_bool(struct iarchive *ia, const char *name, int32_t *v)
{
    (void)name;
    char wire;
    int rc = read_bytes(ia, &wire, 1);
    if (rc == 0) {
        *v = wire != 0;
    }
    return rc;
}

/* Reads a length-prefixed buffer, and appends a NUL so that it can be used as a
 * string. */
static int read_buffer(struct iarchive *ia, const char *name, struct buffer *b)
{
    b->buff = NULL;
    b->len = -1;
    int32_t len;
    int rc = read_int(ia, name, &len);
    if (rc || len == -1) {
        return rc;
    }
    const struct in *in = ia->priv;
    if (len < 0 || len > in->len - in->off) {
        return len < 0 ? -EINVAL : -E2BIG;
    }
    b->buff = malloc((size_t)len + 1);
    if (!b->buff) {
        return -ENOMEM;
    }
    b->len = len;
    b->buff[len] = '\0';
    return read_bytes(ia, b->buff, len);
}

static int read_string(struct iarchive *ia, const char *name, char **s)
{
    struct buffer b;
    int rc = read_buffer(ia, name, &b);
    *s = b.buff;
    return rc == 0 && !b.buff ? -EINVAL : rc;
}

static int read_noop(struct iarchive *ia, const char *tag)
{
    (void)ia, (void)tag;
    return 0;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the interface's */
struct iarchive *create_buffer_iarchive(char *buffer, int len)
{
    static const struct iarchive calls = {
        .start_record = read_noop,
        .end_record = read_noop,
        .start_vector = read_int,
        .end_vector = read_noop,
        .deserialize_Bool = read_bool,
        .deserialize_Int = read_int,
        .deserialize_Long = read_long,
        .deserialize_Buffer = read_buffer,
        .deserialize_String = read_string,
    };
    struct iarchive *ia = malloc(sizeof(*ia));
    struct in *in = malloc(sizeof(*in));
    if (!ia || !in) {
        free(ia);
        free(in);
        return NULL;
    }
    *in = (struct in){.len = len, .data = buffer};
    *ia = calls;
    ia->priv = in;
    return ia;
}

void close_buffer_iarchive(struct iarchive **ia)
{
    free((*ia)->priv);
    free(*ia);
    *ia = NULL;
}
