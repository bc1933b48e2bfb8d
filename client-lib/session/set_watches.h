/* Sends the setWatches frames that restore the watches on a new connection.
 *
 * Each frame is sent only after the previous one has been answered, because the
 * last reply could otherwise take longer than the session timeout. A frame that
 * the server refuses is sent again, with a backoff, for as long as the
 * connection lasts. This code performs no I/O and reads no clock. */
#ifndef CORRAL_CLIENT_SET_WATCHES_H
#define CORRAL_CLIENT_SET_WATCHES_H

#include "base/arena.h"
#include "base/buf.h"

/* The state on one connection. Initialize to zero, and then fill `bytes`. */
struct set_watches {
    struct buf bytes;      /* the frames of the current attempt */
    size_t at;             /* bytes already sent */
    struct buf unanswered; /* the frame that awaits its reply */
    int64_t sent_ms;       /* when that frame was sent, or 0 */
    struct buf refused;    /* the frames of the next attempt */
    int64_t retry_ms;      /* when the next attempt begins */
    int64_t retries;
};

void set_watches_deinit(struct set_watches *set);
/* Returns when the next frame must be sent, or INT64_MAX. */
int64_t set_watches_due_ms(const struct set_watches *set);
/* Appends the frame that is due to out. */
void set_watches_send_next(struct set_watches *set, int64_t now_ms,
                           struct buf *out);
/* Handles the reply to the unanswered frame. Returns true if the server had
 * refused watches, and has now accepted the last of them. */
bool set_watches_on_reply(struct set_watches *set, int32_t code,
                          struct arena *arena, int64_t now_ms);

#endif
