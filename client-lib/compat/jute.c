/* Generates the serialization functions of zookeeper.jute.h from the record
 * definitions in jute_records.def. */
#include "client-lib/compat/zookeeper/zookeeper.jute.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* The maximum number of elements to allocate up front for a vector's untrusted
 * count. Beyond that, the array grows as elements are actually read. */
#define TRUSTED_COUNT 64

static int serialize_String(struct oarchive *out, const char *tag, char **v)
{
    return out->serialize_String(out, tag, v);
}

static int deserialize_String(struct iarchive *in, const char *tag, char **v)
{
    return in->deserialize_String(in, tag, v);
}

/* Grows a vector's array, if necessary, to hold one more element, and updates
 * *capacity. Returns the array, or NULL if the allocation fails. */
static void *grow_vector(void *data, int32_t used, int32_t *capacity,
                         int32_t count, size_t size)
{
    if (used < *capacity) {
        return data;
    }
    int32_t more = used < TRUSTED_COUNT / 2 ? TRUSTED_COUNT
                   : used > count / 2       ? count
                                            : used * 2;
    if (more > count) {
        more = count;
    }
    void *bigger = realloc(data, (size_t)more * size);
    if (bigger) {
        *capacity = more;
    }
    return bigger;
}

/* ---- deallocate, allocate ---- */

#define RECORD(type)                       \
    void deallocate_##type(struct type *v) \
    {                                      \
        (void)v;
#define INT(name)
#define LONG(name)
#define STRING(name) deallocate_String(&v->name);
#define BUFFER(name) deallocate_Buffer(&v->name);
#define NESTED(type, name) deallocate_##type(&v->name);
#define END }
#define VECTOR(type, element)                                \
    int allocate_##type(struct type *v, int32_t len)         \
    {                                                        \
        v->count = 0;                                        \
        v->data = NULL;                                      \
        if (len > 0) {                                       \
            v->data = calloc((size_t)len, sizeof(*v->data)); \
            if (!v->data) {                                  \
                return -ENOMEM;                              \
            }                                                \
            v->count = len;                                  \
        }                                                    \
        return 0;                                            \
    }                                                        \
    int deallocate_##type(struct type *v)                    \
    {                                                        \
        if (v->data) {                                       \
            for (int32_t i = 0; i < v->count; i++) {         \
                deallocate_##element(&v->data[i]);           \
            }                                                \
            free(v->data);                                   \
            v->data = NULL;                                  \
        }                                                    \
        return 0;                                            \
    }
#include "client-lib/compat/jute_records.def"
#undef RECORD
#undef INT
#undef LONG
#undef STRING
#undef BUFFER
#undef NESTED
#undef END
#undef VECTOR

/* ---- serialize, deserialize ---- */

/* These macros are expanded twice. ARCHIVE and DO() select serialization or
 * deserialization. */
#define FIELD(call) \
    if (rc == 0) {  \
        rc = call;  \
    }
#define RECORD(type)                                                        \
    int DO(type)(struct ARCHIVE * archive, const char *tag, struct type *v) \
    {                                                                       \
        int rc = archive->start_record(archive, tag);
#define INT(name) FIELD(archive->DO(Int)(archive, #name, &v->name))
#define LONG(name) FIELD(archive->DO(Long)(archive, #name, &v->name))
#define STRING(name) FIELD(archive->DO(String)(archive, #name, &v->name))
#define BUFFER(name) FIELD(archive->DO(Buffer)(archive, #name, &v->name))
#define NESTED(type, name) FIELD(DO(type)(archive, #name, &v->name))
#define END                                             \
    return rc ? rc : archive->end_record(archive, tag); \
    }

#define ARCHIVE oarchive
#define DO(type) serialize_##type
#define VECTOR(type, element)                                   \
    int serialize_##type(struct oarchive *out, const char *tag, \
                         struct type *v)                        \
    {                                                           \
        int rc = out->start_vector(out, tag, &v->count);        \
        for (int32_t i = 0; rc == 0 && i < v->count; i++) {     \
            rc = serialize_##element(out, "data", &v->data[i]); \
        }                                                       \
        return rc ? rc : out->end_vector(out, tag);             \
    }
#include "client-lib/compat/jute_records.def"
#undef ARCHIVE
#undef DO
#undef VECTOR

#define ARCHIVE iarchive
#define DO(type) deserialize_##type
/* Defines the function that deserializes a vector. After an error, the vector
 * contains the elements read so far, and the caller must deallocate it. */
#define VECTOR(type, element)                                                \
    int deserialize_##type(struct iarchive *in, const char *tag,             \
                           struct type *v)                                   \
    {                                                                        \
        int32_t count = 0, capacity = 0;                                     \
        v->count = 0;                                                        \
        v->data = NULL;                                                      \
        int rc = in->start_vector(in, tag, &count);                          \
        for (int32_t i = 0; rc == 0 && i < count; i++) {                     \
            void *data =                                                     \
                grow_vector(v->data, i, &capacity, count, sizeof(*v->data)); \
            if (!data) {                                                     \
                return -ENOMEM;                                              \
            }                                                                \
            v->data = data;                                                  \
            memset(&v->data[i], 0, sizeof(*v->data));                        \
            v->count = i + 1;                                                \
            rc = deserialize_##element(in, "value", &v->data[i]);            \
        }                                                                    \
        return rc ? rc : in->end_vector(in, tag);                            \
    }
#include "client-lib/compat/jute_records.def"
