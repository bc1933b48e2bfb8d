/* Implements a mailbox as a mutex-protected list with an eventfd that wakes the
 * receiver. */
#include "io/mailbox.h"

#include <poll.h>
#include <stdint.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"

void mailbox_init(struct mailbox *box)
{
    box->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(box->fd >= 0);
    CHECK(pthread_mutex_init(&box->mutex, NULL) == 0);
    list_init(&box->messages);
}

void mailbox_deinit(struct mailbox *box)
{
    CHECK(list_empty(&box->messages));
    CHECK(pthread_mutex_destroy(&box->mutex) == 0);
    (void)close(box->fd);
}

void mailbox_put(struct mailbox *box, struct list *message)
{
    static const uint64_t one = 1;
    bool first;

    CHECK(pthread_mutex_lock(&box->mutex) == 0);
    first = list_empty(&box->messages);
    list_push_back(&box->messages, message);
    CHECK(pthread_mutex_unlock(&box->mutex) == 0);
    if (first) {
        CHECK(write(box->fd, &one, sizeof(one)) == sizeof(one));
    }
}

struct list *mailbox_take(struct mailbox *box)
{
    struct list *message = NULL;
    uint64_t ignored;

    CHECK(pthread_mutex_lock(&box->mutex) == 0);
    if (!list_empty(&box->messages)) {
        message = box->messages.next;
        list_remove(message);
    } else {
        /* Reset the eventfd while holding the mutex, so that the wake-up for a
         * later message is not lost. */
        (void)!read(box->fd, &ignored, sizeof(ignored));
    }
    CHECK(pthread_mutex_unlock(&box->mutex) == 0);
    return message;
}

struct list *mailbox_wait(struct mailbox *box)
{
    struct pollfd readable = {.fd = box->fd, .events = POLLIN};
    struct list *message;

    while ((message = mailbox_take(box)) == NULL) {
        (void)poll(&readable, 1, -1);
    }
    return message;
}
