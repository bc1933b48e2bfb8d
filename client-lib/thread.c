/* Opens and closes clients, and runs a client's event loop on a dedicated
 * thread. */
#include "io/thread.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/loop.h"
#include "client-lib/reason.h"
#include "client-lib/sized.h"
#include "io/tls/tls.h"

SIZED_ASSERT_NO_PADDING(struct corral_options, renew_session);

static void *client_thread_main(void *arg)
{
    struct corral *client = arg;
    void (*closed)(void *arg);
    void *closed_arg;
    bool free_self;

    /* Wait until start_thread() has set client->thread. */
    (void)pthread_mutex_lock(&client->lock);
    (void)pthread_mutex_unlock(&client->lock);
    while (!drive_is_closed(client)) {
        drive_wait(client);
    }
    (void)pthread_mutex_lock(&client->lock);
    free_self = client->close.free_self;
    closed = client->close.closed;
    closed_arg = client->close.arg;
    (void)pthread_mutex_unlock(&client->lock);
    if (free_self) {
        (void)pthread_detach(pthread_self());
        client_destroy(client);
    }
    if (closed != NULL) {
        closed(closed_arg);
    }
    tls_thread_cleanup();
    return NULL;
}

static int start_thread(struct corral *client)
{
    bool started;

    (void)pthread_mutex_lock(&client->lock);
    started = thread_try_start(&client->thread, client_thread_main, client);
    (void)pthread_mutex_unlock(&client->lock);
    if (!started) {
        reason_set("cannot start the client's thread");
        client_log(client, CORRAL_LOG_ERROR, "%s", corral_reason());
        return CORRAL_SYSTEM_ERROR;
    }
    return CORRAL_OK;
}

static int open_client(const struct corral_options *given,
                       struct corral **client, size_t size,
                       const struct drive_hooks *hooks)
{
    struct corral_options full, *options = &full;
    struct corral *made;
    int code;

    *client = NULL;
    code = sized_copy(&full, sizeof(full), given, size);
    if (code != CORRAL_OK) {
        return code;
    }
    code = client_create(
        options, options->base == NULL ? DRIVER_THREAD : DRIVER_BASE, &made);
    if (code != CORRAL_OK) {
        return code;
    }
    made->hooks = *hooks;
    /* Set *client before starting the client, because the listener callback may
     * run before this function returns. */
    *client = made;
    code = options->base == NULL ? start_thread(made)
                                 : loop_start(made, options->base);
    if (code != CORRAL_OK) {
        made->options.listener = NULL;
        client_destroy(made);
        *client = NULL;
        return code;
    }
    return CORRAL_OK;
}

int corral_open_sized(const struct corral_options *options,
                      struct corral **client, size_t size)
{
    int code;

    if (client == NULL) {
        return reason_null_argument("client");
    }
    thread_cancel_disable();
    code = open_client(options, client, size, &(struct drive_hooks){0});
    thread_cancel_restore();
    return code;
}

int client_open_with_hooks(const struct corral_options *options,
                           const struct drive_hooks *hooks,
                           struct corral **client)
{
    return open_client(options, client, sizeof(*options), hooks);
}

static void close_and_join(struct corral *client, enum ending ending)
{
    client_request_close(client, &(struct close_request){.ending = ending});
    (void)pthread_join(client->thread, NULL);
}

/* Shuts down and frees the client. Does nothing for a client that was inherited
 * through fork(), because the session, the helper process and the state file
 * belong to the parent, and the child may have reused the file descriptor
 * numbers. */
static void shut_down_client(struct corral *client, enum ending ending)
{
    if (!client_usable(client)) {
        return;
    }
    thread_cancel_disable();
    if (ending == ENDING_LEAVE) {
        /* Remove the session from the state file and the helper now. On the
         * client's own thread the close is deferred, and the process may exit
         * before it completes. */
        guarded_remove_session(&client->guarded);
    }
    if (corral_on_thread(client)) {
        client_request_close(client, &(struct close_request){
                                         .ending = ending, .free_self = true});
    } else {
        close_and_join(client, ending);
        client_destroy(client);
    }
    thread_cancel_restore();
}

void corral_close(struct corral *client)
{
    shut_down_client(client, ENDING_CLOSE);
}

void corral_leave(struct corral *client)
{
    shut_down_client(client, ENDING_LEAVE);
}

void client_stop(struct corral *client)
{
    close_and_join(client, ENDING_CLOSE);
}

void corral_close_notify(struct corral *client, void (*closed)(void *arg),
                         void *arg)
{
    if (client_usable(client)) {
        client_request_close(client,
                             &(struct close_request){.ending = ENDING_CLOSE,
                                                     .free_self = true,
                                                     .closed = closed,
                                                     .arg = arg});
    } else if (closed != NULL) {
        closed(arg);
    }
}
