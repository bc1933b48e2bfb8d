/* Human-readable errors for input that is not in Apache ZooKeeper's format. */
#ifndef CORRAL_PROTO_APACHE_ERROR_H
#define CORRAL_PROTO_APACHE_ERROR_H

#include <stdint.h>

struct apache_error {
    /* Offset of the corrupt record from the start of the input. */
    uint64_t offset;
    /* The error message. It may quote numbers from the input, but never
     * strings. */
    char text[160];
};

/* Fills in *error with the offset and a formatted message. Always returns
 * ERR_MALFORMED. */
int apache_set_error(struct apache_error *error, uint64_t offset,
                     const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
