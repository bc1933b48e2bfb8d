/* Verifies a data directory offline, for corral-dump --verify. Reads all files
 * without modifying them, and reports all corruption. */
#ifndef CORRAL_STORE_VERIFY_H
#define CORRAL_STORE_VERIFY_H

#include "store/store.h"

enum store_finding {
    STORE_DAMAGE,
    /* A normal result of a crash, which the next start would repair. */
    STORE_NOTE
};

/* Receives one finding. `file` is the path of the affected file, starting with
 * the directory that the caller specified. */
typedef void store_finding_fn(void *arg, enum store_finding kind,
                              const char *file, uint64_t offset,
                              const char *what);

/* Verifies a store in read-only mode, and calls `found` for each finding.
 * Returns 0 if there is no corruption. Otherwise returns ERR_CORRUPT, ERR_BUSY
 * if a server is using the directory, ERR_INVALID if the format is too new, or
 * ERR_IO. The first error is written to `error`, which must have space for at
 * least 512 bytes. */
int store_verify(const struct store_options *options, store_finding_fn *found,
                 void *arg, char *error, size_t error_size);

#endif
