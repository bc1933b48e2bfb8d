/* Passes events from callbacks on the client's thread to the main thread. Each
 * event is copied into a mailbox, which wakes up cli_wait(). */
#ifndef CORRAL_TOOLS_CORRAL_EVENTS_H
#define CORRAL_TOOLS_CORRAL_EVENTS_H

#include <stdint.h>

#include "client-lib/reason.h"
#include "io/mailbox.h"

enum mail_type {
    MAIL_DONE, /* An asynchronous call completed; code is its result. */
    /* A held recipe, such as a lock, changed state; code is the new state. */
    MAIL_CHANGED,
    /* A watch fired; code is the event type, number the zxid and text the
     * path. */
    MAIL_EVENT,
    MAIL_STATE, /* The session changed state; code is the new state. */
    /* A group changed; code is the kind of change, and text and data describe
     * the member. A negative code is the error that ended the watch. */
    MAIL_MEMBER,
    MAIL_SHARE, /* A partition assignment changed; see code and number. */
    MAIL_ITEM,  /* A queue item arrived; see code and pointer. */
    /* Reports a lock's holder in text and the path of its znode in data. If
     * both are NULL, the holder has changed and must be looked up again. */
    MAIL_HOLDER
};

struct mail {
    struct list link;
    enum mail_type type;
    int code;
    int64_t number;
    void *pointer;
    char *text; /* owned; may be NULL */
    void *data; /* owned; may be NULL */
    size_t data_len;
    /* Error description, set by mail_send() if code is negative. */
    char reason[REASON_SIZE];
};

/* Posts a copy of the event, including its text and data. For an error, also
 * records corral_reason(). May be called from any thread. */
void mail_send(struct mailbox *box, const struct mail *mail);
/* Removes and returns the oldest event, or NULL if there is none. The caller
 * must free it with mail_free(). */
struct mail *mail_take(struct mailbox *box);
void mail_free(struct mail *mail); /* Frees an event. Accepts NULL. */

#endif
