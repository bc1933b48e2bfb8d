/* A message queue that any thread can send to and one thread receives from.
 * Messages are linked through an embedded list entry, so the mailbox allocates
 * no memory. */
#ifndef CORRAL_IO_MAILBOX_H
#define CORRAL_IO_MAILBOX_H

#include <pthread.h>

#include "base/list.h"

struct mailbox {
    int fd; /* an eventfd that is readable while messages are waiting */
    pthread_mutex_t mutex;
    struct list messages;
};

void mailbox_init(struct mailbox *box);
void mailbox_deinit(struct mailbox *box); /* the mailbox must be empty */
/* Appends a message, given by its embedded list entry, and transfers its
 * ownership to the receiver. Can be called from any thread. */
void mailbox_put(struct mailbox *box, struct list *message);
/* Removes and returns the oldest message, or returns NULL if there is none. */
struct list *mailbox_take(struct mailbox *box);
/* Works like mailbox_take(), but blocks until there is a message. */
struct list *mailbox_wait(struct mailbox *box);

#endif
