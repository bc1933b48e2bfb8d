/* Framing of the client port: a 32-bit length, then that many bytes. A
 * connection may also begin with a four-letter word. Reads the caller's bytes;
 * allocates nothing. */
#ifndef CORRAL_PROTO_FRAME_H
#define CORRAL_PROTO_FRAME_H

#include "base/slice.h"

enum frame_status {
    FRAME_WHOLE,  /* frame is set; used is the number of bytes consumed */
    FRAME_MORE,   /* more bytes are needed */
    FRAME_TOO_BIG /* negative or over size_max: close the connection */
};

/* Finds the first frame in bytes; frame does not include its length. size_max
 * is jute.maxbuffer. A frame of length 0 is valid. */
enum frame_status frame_next(struct slice bytes, uint32_t size_max,
                             struct slice *frame, size_t *used);

/* Returns the four-letter word in a new connection's first four bytes, as
 * static text. NULL: they are a frame's length. */
const char *frame_four_letter_word(const uint8_t first[4]);

/* Requests the version of a server that has no quorum, because such a server
 * omits the version from its reply to srvr. ZooKeeper ignores the text after
 * the four-letter command. Corral replies with its version even if envi is not
 * in the whitelist. */
#define FRAME_VERSION_QUERY "envi version\n"

#endif
