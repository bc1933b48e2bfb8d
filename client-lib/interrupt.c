/* Interrupts a client's blocking waits. The caller only sets flags, and the
 * client's thread then withdraws each wait, as it does after a timeout. */
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "client-lib/client.h"

void corral_interrupt(struct corral *client)
{
    static const uint64_t one = 1;
    int saved_errno = errno;

    /* Only a client with a dedicated thread has blocking waits. */
    if (client_usable(client) && client->driver == DRIVER_THREAD) {
        atomic_fetch_add(&client->interrupters, 1);
        atomic_store(&client->interrupted, true);
        atomic_store(&client->interrupt_pending, true);
        /* Avoid write(), which is a cancellation point. */
        (void)syscall(SYS_write, client->wake.fd, &one, sizeof(one));
        atomic_fetch_sub(&client->interrupters, 1);
    }
    errno = saved_errno;
}

void corral_interrupt_clear(struct corral *client)
{
    if (client_usable(client)) {
        atomic_store(&client->interrupted, false);
    }
}

bool client_interrupted(const struct corral *client)
{
    return atomic_load(&client->interrupted);
}

void client_handle_interrupt(struct corral *client)
{
    if (atomic_exchange(&client->interrupt_pending, false) &&
        client_interrupted(client)) {
        (void)pthread_mutex_lock(&client->lock);
        (void)pthread_cond_broadcast(&client->changed);
        (void)pthread_mutex_unlock(&client->lock);
        client_send_notice(client, NOTICE_INTERRUPTED);
    }
}
