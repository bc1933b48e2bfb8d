/* Jute archives, which serialize records to bytes and deserialize them.
 * Functions that return a status return 0 on success or a negative errno
 * value. */
#ifndef RECORDIO_H_
#define RECORDIO_H_

#include <stdint.h>
#include <sys/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct buffer {
    int32_t len; /* -1 for a null buffer, which differs from an empty one */
    char *buff;
};

void deallocate_String(char **s);
void deallocate_Buffer(struct buffer *b);
void deallocate_vector(void *d);

struct iarchive {
    int (*start_record)(struct iarchive *ia, const char *tag);
    int (*end_record)(struct iarchive *ia, const char *tag);
    int (*start_vector)(struct iarchive *ia, const char *tag, int32_t *count);
    int (*end_vector)(struct iarchive *ia, const char *tag);
    int (*deserialize_Bool)(struct iarchive *ia, const char *name, int32_t *);
    int (*deserialize_Int)(struct iarchive *ia, const char *name, int32_t *);
    int (*deserialize_Long)(struct iarchive *ia, const char *name, int64_t *);
    int (*deserialize_Buffer)(struct iarchive *ia, const char *name,
                              struct buffer *);
    int (*deserialize_String)(struct iarchive *ia, const char *name, char **);
    void *priv;
};

struct oarchive {
    int (*start_record)(struct oarchive *oa, const char *tag);
    int (*end_record)(struct oarchive *oa, const char *tag);
    int (*start_vector)(struct oarchive *oa, const char *tag,
                        const int32_t *count);
    int (*end_vector)(struct oarchive *oa, const char *tag);
    int (*serialize_Bool)(struct oarchive *oa, const char *name,
                          const int32_t *);
    int (*serialize_Int)(struct oarchive *oa, const char *name,
                         const int32_t *);
    int (*serialize_Long)(struct oarchive *oa, const char *name,
                          const int64_t *);
    int (*serialize_Buffer)(struct oarchive *oa, const char *name,
                            const struct buffer *);
    int (*serialize_String)(struct oarchive *oa, const char *name, char **);
    void *priv;
};

/* Creates an output archive that writes to a growing buffer. If you close the
 * archive with free_buffer set to 0, the buffer from get_buffer() remains
 * valid, and you must free() it. */
struct oarchive *create_buffer_oarchive(void);
void close_buffer_oarchive(struct oarchive **oa, int free_buffer);
char *get_buffer(struct oarchive *);
int get_buffer_len(struct oarchive *);

/* Creates an input archive that reads len bytes from buffer. The buffer must
 * remain valid until the archive is closed. */
struct iarchive *create_buffer_iarchive(char *buffer, int len);
void close_buffer_iarchive(struct iarchive **ia);

/* Converts a 64-bit integer between host and network byte order. */
int64_t zoo_htonll(int64_t v);

#ifdef __cplusplus
}
#endif

#endif
