/* Implements the big-endian archives of recordio.h. An output archive writes to
 * a growing buffer, and an input archive reads from the caller's buffer. */
#include "client-lib/compat/zookeeper/recordio.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_ROOM 128

struct out {
    int32_t len, room;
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

static int out_bytes(struct oarchive *oa, const void *bytes, int32_t len)
{
    struct out *out = oa->priv;
    if (len > INT32_MAX - out->len) {
        return -E2BIG;
    }
    if (len > out->room - out->len) {
        int64_t room = (int64_t)out->room * 2;
        if (room < out->len + len) {
            room = out->len + len;
        }
        room = room > INT32_MAX ? INT32_MAX : room;
        char *data = realloc(out->data, (size_t)room);
        if (!data) {
            return -ENOMEM;
        }
        out->data = data;
        out->room = (int32_t)room;
    }
    if (len > 0) {
        memcpy(out->data + out->len, bytes, (size_t)len);
        out->len += len;
    }
    return 0;
}

static int out_int(struct oarchive *oa, const char *name, const int32_t *v)
{
    (void)name;
    uint32_t wire = htobe32((uint32_t)*v);
    return out_bytes(oa, &wire, sizeof(wire));
}

static int out_long(struct oarchive *oa, const char *name, const int64_t *v)
{
    (void)name;
    uint64_t wire = htobe64((uint64_t)*v);
    return out_bytes(oa, &wire, sizeof(wire));
}

static int out_bool(struct oarchive *oa, const char *name, const int32_t *v)
{
    (void)name;
    char wire = (char)(*v != 0);
    return out_bytes(oa, &wire, 1);
}

static int out_buffer(struct oarchive *oa, const char *name,
                      const struct buffer *b)
{
    static const int32_t none = -1;
    if (!b || b->len < 0) {
        return out_int(oa, name, &none);
    }
    int rc = out_int(oa, name, &b->len);
    return rc ? rc : out_bytes(oa, b->buff, b->len);
}

static int out_string(struct oarchive *oa, const char *name, char **s)
{
    struct buffer b = {.len = -1, .buff = *s};
    if (*s) {
        size_t len = strlen(*s);
        if (len > INT32_MAX) {
            return -E2BIG;
        }
        b.len = (int32_t)len;
    }
    return out_buffer(oa, name, &b);
}

static int out_nothing(struct oarchive *oa, const char *tag)
{
    (void)oa, (void)tag;
    return 0;
}

struct oarchive *create_buffer_oarchive(void)
{
    static const struct oarchive calls = {
        .start_record = out_nothing,
        .end_record = out_nothing,
        .start_vector = out_int,
        .end_vector = out_nothing,
        .serialize_Bool = out_bool,
        .serialize_Int = out_int,
        .serialize_Long = out_long,
        .serialize_Buffer = out_buffer,
        .serialize_String = out_string,
    };
    struct oarchive *oa = malloc(sizeof(*oa));
    struct out *out = calloc(1, sizeof(*out));
    char *data = malloc(FIRST_ROOM);
    if (!oa || !out || !data) {
        free(oa);
        free(out);
        free(data);
        return NULL;
    }
    out->data = data;
    out->room = FIRST_ROOM;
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

static int in_bytes(struct iarchive *ia, void *bytes, int32_t len)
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

static int in_int(struct iarchive *ia, const char *name, int32_t *v)
{
    (void)name;
    uint32_t wire;
    int rc = in_bytes(ia, &wire, sizeof(wire));
    if (rc == 0) {
        *v = (int32_t)be32toh(wire);
    }
    return rc;
}

static int in_long(struct iarchive *ia, const char *name, int64_t *v)
{
    (void)name;
    uint64_t wire;
    int rc = in_bytes(ia, &wire, sizeof(wire));
    if (rc == 0) {
        *v = (int64_t)be64toh(wire);
    }
    return rc;
}

static int in_bool(struct iarchive *ia, const char *name, int32_t *v)
{
    (void)name;
    char wire;
    int rc = in_bytes(ia, &wire, 1);
    if (rc == 0) {
        *v = wire != 0;
    }
    return rc;
}

/* Reads a length-prefixed buffer, and appends a NUL so that it can be used as a
 * string. */
static int in_buffer(struct iarchive *ia, const char *name, struct buffer *b)
{
    b->buff = NULL;
    b->len = -1;
    int32_t len;
    int rc = in_int(ia, name, &len);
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
    return in_bytes(ia, b->buff, len);
}

static int in_string(struct iarchive *ia, const char *name, char **s)
{
    struct buffer b;
    int rc = in_buffer(ia, name, &b);
    *s = b.buff;
    return rc == 0 && !b.buff ? -EINVAL : rc;
}

static int in_nothing(struct iarchive *ia, const char *tag)
{
    (void)ia, (void)tag;
    return 0;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the interface's */
struct iarchive *create_buffer_iarchive(char *buffer, int len)
{
    static const struct iarchive calls = {
        .start_record = in_nothing,
        .end_record = in_nothing,
        .start_vector = in_int,
        .end_vector = in_nothing,
        .deserialize_Bool = in_bool,
        .deserialize_Int = in_int,
        .deserialize_Long = in_long,
        .deserialize_Buffer = in_buffer,
        .deserialize_String = in_string,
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
