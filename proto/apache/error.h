/* Why bytes are not what Apache's ZooKeeper writes, for people. */
#ifndef CORRAL_PROTO_APACHE_ERROR_H
#define CORRAL_PROTO_APACHE_ERROR_H

#include <stdint.h>

struct apache_error {
    uint64_t offset; /* where the damaged record begins, in all bytes fed */
    char text[160];  /* without what came from the bytes, but for numbers */
};

/* Returns ERR_MALFORMED. */
int apache_fail(struct apache_error *error, uint64_t offset, const char *format,
                ...) __attribute__((format(printf, 3, 4)));

#endif
