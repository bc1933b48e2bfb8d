/* Messages from callbacks on the client's thread to the main thread. */
#ifndef CORRAL_TOOLS_CORRAL_EVENTS_H
#define CORRAL_TOOLS_CORRAL_EVENTS_H

#include <stdint.h>

#include "client-lib/reason.h"
#include "io/mailbox.h"

enum mail_type {
    MAIL_DONE,    /* a call ended with code */
    MAIL_CHANGED, /* the state of what is held changed to code */
    MAIL_EVENT,   /* event of a watch: number is its type, text its path */
    MAIL_STATE,   /* the session's state changed to code */
    MAIL_MEMBER,  /* change of a group: code, text its name, data; a negative
                     code is the error that ended the watch */
    MAIL_SHARE,   /* change of a share of a partition: code, number */
    MAIL_ITEM,    /* item of a queue: code, pointer */
    MAIL_HOLDER   /* text: who holds a lock, data: the path of its node; NULL:
                     that has changed */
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
    char reason[REASON_SIZE]; /* reason of an error; mail_send() sets it */
};

/* Copies *mail, with its text and data; corral_reason() of an error goes with
 * it. Any thread. */
void mail_send(struct mailbox *box, const struct mail *mail);
/* Gives the oldest mail; NULL: there is none. */
struct mail *mail_take(struct mailbox *box);
void mail_free(struct mail *mail); /* NULL is fine */

#endif
