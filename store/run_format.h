/* The file format of a run, shared by run.c and run_write.c. A run is a
 * sequence of blocks of entries, followed by a footer. */
#ifndef CORRAL_STORE_RUN_FORMAT_H
#define CORRAL_STORE_RUN_FORMAT_H

#include "store/run.h"

enum {
    /* A block header contains the block's CRC and the length of its entries. */
    RUN_BLOCK_HEADER = 8,
    /* The footer contains the magic number, the run number, the record count,
     * the run's kind and a CRC. */
    RUN_FOOTER_SIZE = 32,
};
#define RUN_MAGIC SLICE_LITERAL("CORRALCP")
/* The minimum size of the entries in a block. Only the last block may be
 * smaller. */
#define RUN_BLOCK_BYTES ((size_t)64 << 10)
/* The suffix of a run's file name while the run is being written. */
#define RUN_UNFINISHED ".new"

#endif
