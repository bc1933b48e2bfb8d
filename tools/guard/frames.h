/* Finds where frames begin in a stream that is passed on in pieces, and keeps
 * the first bytes of each. Pure. */
#ifndef CORRAL_TOOLS_GUARD_FRAMES_H
#define CORRAL_TOOLS_GUARD_FRAMES_H

#include <stdbool.h>

#include "base/slice.h"

/* With the length: all of a handshake's answer, and more than the header of any
 * request. */
#define FRAMES_HEAD_MAX 64

/* Zeroed: before the first frame. */
struct frames {
    uint64_t size;   /* of this frame, with its length; 0: not known yet */
    uint64_t passed; /* bytes of it */
    uint64_t count;  /* heads so far */
    uint8_t head[FRAMES_HEAD_MAX];
};

/* Takes bytes up to the next whole head. False: there is none in them, and all
 * were taken. */
bool frames_next(struct frames *frames, struct slice *bytes);
/* The frame's first bytes behind its length. */
struct slice frames_head(const struct frames *frames);
/* True: nothing of a frame has passed without its rest. */
bool frames_is_between(const struct frames *frames);

#endif
