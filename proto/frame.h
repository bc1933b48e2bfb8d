/* Framing for the client port. A frame is a 32-bit length followed by that many
 * bytes. A connection may instead begin with a four-letter command. These
 * functions work on the caller's buffer and allocate nothing. */
#ifndef CORRAL_PROTO_FRAME_H
#define CORRAL_PROTO_FRAME_H

#include "base/slice.h"

enum frame_status {
    /* A frame is complete: *frame is set, and *used is the number of bytes
     * consumed. */
    FRAME_COMPLETE,
    FRAME_MORE, /* more bytes are needed */
    /* The length is negative or exceeds size_max. The caller must close the
     * connection. */
    FRAME_TOO_BIG
};

/* Extracts the first frame from bytes, without its length prefix. size_max is
 * the value of jute.maxbuffer. A frame of length 0 is valid. */
enum frame_status frame_next(struct slice bytes, uint32_t size_max,
                             struct slice *frame, size_t *used);

/* Returns the four-letter command in the first four bytes of a new connection
 * as a static string, or NULL if the bytes are the length of a frame. */
const char *frame_four_letter_word(const uint8_t first[4]);

/* Requests the version of a server that has no quorum, because such a server
 * omits the version from its reply to srvr. ZooKeeper ignores the text after
 * the four-letter command. Corral replies with its version even if envi is not
 * in the whitelist. */
#define FRAME_VERSION_QUERY "envi version\n"

#endif
