/* Stubs of zookeeper_interest() and zookeeper_process() for libzookeeper_mt.
 * The handle has its own I/O thread, so the application has no descriptor to
 * poll. */
#include "client-lib/compat/handle.h"

int zookeeper_interest(zhandle_t *zh, int *fd, int *interest,
                       struct timeval *tv)
{
    if (zh == NULL || fd == NULL || interest == NULL || tv == NULL) {
        return ZBADARGUMENTS;
    }
    *fd = -1;
    *interest = 0;
    *tv = (struct timeval){.tv_sec = zoo_recv_timeout(zh) / 3000};
    return is_unrecoverable(zh);
}

int zookeeper_process(zhandle_t *zh, int events)
{
    (void)events;
    return zh == NULL ? ZBADARGUMENTS : is_unrecoverable(zh);
}
