/* Messages from any thread to one. */
#ifndef CORRAL_IO_MAILBOX_H
#define CORRAL_IO_MAILBOX_H

#include <pthread.h>

#include "base/list.h"

struct mailbox {
    int fd; /* readable while there are messages: for poll() or event loops */
    pthread_mutex_t mutex;
    struct list messages;
};

void mailbox_init(struct mailbox *box);
void mailbox_finish(struct mailbox *box); /* all messages were taken */
/* Any thread. The message contains this link and belongs to the receiver. */
void mailbox_put(struct mailbox *box, struct list *message);
/* The oldest message; NULL: there is none. */
struct list *mailbox_take(struct mailbox *box);
/* Blocks until there is a message. */
struct list *mailbox_wait(struct mailbox *box);

#endif
