/* Runs the client threads and the TLS handshake threads. Each thread serves its
 * own sockets and exchanges batches of messages with the event loop.
 *
 * In each wake-up, a thread handles the loop's messages, reads its readable
 * sockets, sends the received frames to the loop, and then writes. Neither
 * side normally waits for the other. If the loop falls behind, the thread stops
 * reading its sockets. If the thread falls behind with writing, the loop stops
 * processing that thread's frames. Messages without a payload are never held
 * back. */
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/portable.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

/* Maximum bytes of frames in flight from one thread to the loop. */
#define UP_MAX ((size_t)1024 * 1024)
/* Maximum bytes of packets in flight from the loop to one thread. */
#define DOWN_MAX ((size_t)16 * 1024 * 1024)

/* Interval of the check for stalled threads. Even an idle thread wakes up more
 * often than this. */
#define CHECK_INTERVAL_MS 250
#define STALLED_CHECKS_MAX 2
#define WAIT_MS_MAX 50
#define WAIT_STEP_US 100

struct net_thread {
    struct io_thread *io_thread;
    pthread_t thread;
    struct thread_pulse pulse;
    int fd; /* eventfd that wakes the thread */
    struct event woken;
    struct batch *taken; /* handled batches whose packets are not yet written */
    atomic_bool stopping;
};

static int make_eventfd(void)
{
    int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);

    CHECK(fd >= 0);
    return fd;
}

static void drain_eventfd(int fd)
{
    uint64_t ignored;

    /* EAGAIN is harmless: an earlier wake-up has already drained the
     * eventfd. */
    (void)!read(fd, &ignored, sizeof(ignored));
}

/* ---- Functions that run on a client thread ---- */

static void send_to_loop(struct client_sockets *sockets)
{
    channel_send(sockets->up, sockets->block);
    sockets->block = NULL;
}

static void on_messages_from_loop(evutil_socket_t fd, short what, void *arg)
{
    struct net_thread *thread = arg;
    struct batch **end = &thread->taken;

    (void)what;
    client_sockets_lock(&thread->io_thread->sockets);
    drain_eventfd((int)fd);
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = channel_receive(&thread->io_thread->down);
    for (struct batch *batch = *end; batch != NULL; batch = batch->next) {
        for (size_t i = 0; i < batch->count; i++) {
            client_sockets_handle_message(&thread->io_thread->sockets,
                                          &batch->messages[i]);
        }
    }
}

/* Finishes a wake-up. Sends the received frames to the loop before writing
 * packets, so that the loop can work in parallel. Returns true if work remains
 * for the next wake-up. */
static bool end_wake_up(struct net_thread *thread)
{
    struct client_sockets *sockets = &thread->io_thread->sockets;
    bool busy;

    client_sockets_lock(sockets);
    client_sockets_read(sockets);
    send_to_loop(sockets);
    client_sockets_flush(sockets);
    client_sockets_handshake(sockets);
    while (thread->taken != NULL) {
        struct batch *batch = thread->taken;

        thread->taken = batch->next;
        channel_return_batch(&thread->io_thread->down, batch);
    }
    if (client_memory_exceeded(sockets->total)) {
        *channel_add(sockets->up, 0) = (struct message){.type = CONN_MEMORY};
    }
    send_to_loop(sockets);
    busy =
        client_sockets_have_work(sockets) || client_sockets_can_read(sockets);
    client_sockets_unlock(sockets);
    return busy;
}

static void *io_thread_main(void *arg)
{
    struct net_thread *thread = arg;
    struct client_sockets *sockets = &thread->io_thread->sockets;
    bool stopping = false, busy = false;

    (void)pthread_setname_np(pthread_self(), thread->io_thread->handshakes_only
                                                 ? "handshakes"
                                                 : "clients");
    CHECK(event_assign(&thread->woken, sockets->base, thread->fd,
                       EV_READ | EV_PERSIST, on_messages_from_loop,
                       thread) == 0);
    CHECK(event_add(&thread->woken, NULL) == 0);
    atomic_store(&thread->pulse.tid, portable_gettid());
    while (!stopping) {
        /* Read the stop flag before running the iteration, so that the last
         * iteration writes everything that was sent before the stop request. */
        stopping = atomic_load(&thread->stopping);
        CHECK(event_base_loop(
                  sockets->base,
                  EVLOOP_ONCE | (stopping || busy ? EVLOOP_NONBLOCK : 0)) >= 0);
        busy = end_wake_up(thread);
        atomic_fetch_add(&thread->pulse.moves, 1);
    }
    return NULL;
}

/* ---- Functions that run on the loop thread ---- */

static struct io_thread *add_io_thread(struct net_client *net)
{
    struct io_thread *io_thread = MEM_NEW(struct io_thread);

    CHECK(net->io_threads_count <= 2 * NET_THREADS_MAX);
    io_thread->sockets.config = net->config;
    io_thread->sockets.total = &net->total;
    io_thread->sockets.up = &io_thread->up;
    io_thread->sockets.ids = net->certificates.ids;
    net->io_threads[net->io_threads_count++] = io_thread;
    return io_thread;
}

static void start_client_thread(struct net_client *net, bool handshakes_only)
{
    struct io_thread *io_thread = add_io_thread(net);
    struct net_thread *thread = MEM_NEW(struct net_thread);
    struct event_config *how = event_config_new();

    CHECK(how != NULL);
    CHECK(event_config_set_flag(how, EVENT_BASE_FLAG_NOLOCK) == 0);
    io_thread->sockets.base = event_base_new_with_config(how);
    event_config_free(how);
    CHECK(io_thread->sockets.base != NULL);
    io_thread->thread = thread;
    thread->io_thread = io_thread;
    io_thread->handshakes_only = handshakes_only;
    thread->fd = make_eventfd();
    channel_init(&io_thread->up, thread->fd, net->messages_fd, UP_MAX);
    channel_init(&io_thread->down, net->messages_fd, thread->fd, DOWN_MAX);
    client_sockets_init(&io_thread->sockets, net->hash_seed);
    thread_start(&thread->thread, io_thread_main, thread);
}

/* Handles a message from a socket that the loop thread serves itself. */
static void handle_local_message(void *arg, const struct message *message)
{
    client_conn_handle_message(arg, message);
    if (message->type == CONN_FRAMES || message->type == CONN_LARGE_FRAME ||
        message->type == CONN_MEMORY) {
        net_memory_enforce_limit(arg);
    }
}

static void enqueue_batches(struct io_thread *io_thread, struct batch *batches)
{
    struct batch **end = &io_thread->arrived;

    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = batches;
}

/* Decides whether messages from the loop's own sockets must be queued. They are
 * queued during a flush, when the replica cannot accept input, and while
 * earlier messages are pending, to preserve their order. */
static void update_local_message_queuing(struct io_thread *own, bool flushing)
{
    own->sockets.defers =
        flushing || own->arrived != NULL || channel_is_filling(&own->up);
}

static bool may_handle_batch(struct io_thread *io_thread)
{
    return io_thread->arrived != NULL &&
           (io_thread->thread == NULL || !channel_full(&io_thread->down));
}

static void return_oldest_batch(struct io_thread *io_thread)
{
    struct batch *batch = io_thread->arrived;

    io_thread->arrived = batch->next;
    channel_return_batch(&io_thread->up, batch);
    if (io_thread->thread == NULL) {
        channel_reclaim(&io_thread->up);
    }
}

void io_threads_work(struct net_client *net)
{
    size_t first = net->next_io_thread++;

    for (size_t i = 0; i < net->io_threads_count; i++) {
        struct io_thread *io_thread =
            net->io_threads[(first + i) % net->io_threads_count];

        while (may_handle_batch(io_thread) &&
               !loop_budget_exhausted(net->loop)) {
            struct batch *batch = io_thread->arrived;
            size_t expected = batch->taken;

            while (batch->taken < batch->count &&
                   !loop_budget_exhausted(net->loop)) {
                if (batch->taken == expected) {
                    expected +=
                        client_conns_prefetch(net, &batch->messages[expected],
                                              batch->count - expected);
                }
                client_conn_handle_message(net,
                                           &batch->messages[batch->taken++]);
            }
            if (batch->taken < batch->count) {
                break;
            }
            return_oldest_batch(io_thread);
        }
    }
    update_local_message_queuing(net->io_threads[0], false);
    net_memory_enforce_limit(net);
}

static void on_messages_from_sockets(evutil_socket_t fd, short what, void *arg)
{
    struct net_client *net = arg;

    (void)what;
    drain_eventfd((int)fd);
    for (size_t i = 1; i < net->io_threads_count; i++) {
        enqueue_batches(net->io_threads[i],
                        channel_receive(&net->io_threads[i]->up));
    }
    io_threads_work(net);
}

/* Detects stalled client threads and keeps their clients' sessions alive. A
 * stalled thread does not forward pings, which is not the clients' fault. */
static void on_check_timer(evutil_socket_t fd, short what, void *arg)
{
    struct net_client *net = arg;

    (void)fd;
    (void)what;
    for (size_t i = 1; i < net->io_threads_count; i++) {
        struct io_thread *io_thread = net->io_threads[i];
        uint64_t moves = atomic_load(&io_thread->thread->pulse.moves);

        /* Release returned batches even when the server is idle. */
        channel_reclaim(&io_thread->down);
        io_thread->stalled_checks =
            moves == io_thread->moves ? io_thread->stalled_checks + 1 : 0;
        io_thread->moves = moves;
        if (io_thread->stalled_checks >= STALLED_CHECKS_MAX) {
            client_conns_keep_sessions_alive(net, io_thread);
        }
    }
}

void io_threads_open(struct net_client *net, bool secure)
{
    static const struct timeval every = {0, CHECK_INTERVAL_MS * 1000L};
    size_t threads = net->config->client_threads;
    size_t handshake_threads = threads > 0 ? threads : 1;
    struct io_thread *own = add_io_thread(net);

    net->messages_fd = make_eventfd();
    CHECK(event_assign(&net->messages_event, net->base, net->messages_fd,
                       EV_READ | EV_PERSIST, on_messages_from_sockets,
                       net) == 0);
    CHECK(event_add(&net->messages_event, NULL) == 0);
    own->sockets.base = net->base;
    own->sockets.loop = net->loop;
    own->sockets.deliver = handle_local_message;
    own->sockets.arg = net;
    channel_init(&own->up, net->messages_fd, net->messages_fd, UP_MAX);
    channel_init(&own->down, net->messages_fd, net->messages_fd, DOWN_MAX);
    client_sockets_init(&own->sockets, net->hash_seed);
    CHECK(event_assign(&net->check_timer, net->base, -1, EV_PERSIST,
                       on_check_timer, net) == 0);
    for (size_t i = 0; i < threads; i++) {
        start_client_thread(net, false);
    }
    for (size_t i = 0; secure && i < handshake_threads; i++) {
        start_client_thread(net, true);
    }
    if (net->io_threads_count > 1) {
        CHECK(event_add(&net->check_timer, &every) == 0);
    }
}

struct io_thread *io_thread_choose(struct net_client *net, bool handshakes_only)
{
    struct io_thread *least = net->io_threads[0];

    for (size_t i = 1; i < net->io_threads_count; i++) {
        struct io_thread *io_thread = net->io_threads[i];

        if (io_thread->handshakes_only == handshakes_only &&
            (least == net->io_threads[0] || io_thread->count < least->count)) {
            least = io_thread;
        }
    }
    return least;
}

bool io_threads_have_work(const struct net_client *net)
{
    for (size_t i = 0; i < net->io_threads_count; i++) {
        if (channel_is_filling(&net->io_threads[i]->down) ||
            may_handle_batch(net->io_threads[i])) {
            return true;
        }
    }
    return client_sockets_have_work(&net->io_threads[0]->sockets) ||
           channel_is_filling(&net->io_threads[0]->up);
}

/* If exactly one reply is pending for a sleeping client thread, writes that
 * reply directly from the loop thread, because waking the client thread would
 * take longer than the write. */
static void try_send_from_loop_thread(struct io_thread *io_thread)
{
    struct message *message = channel_sole_message(&io_thread->down);

    if (message == NULL || message->type != SOCKET_SEND ||
        !client_sockets_borrow(&io_thread->sockets)) {
        return;
    }
    message->bytes = slice_after(
        message->bytes, client_socket_send_now(message->sock, message->bytes));
    client_sockets_end_borrow(&io_thread->sockets);
    if (message->bytes.len == 0) {
        channel_drop_message(&io_thread->down);
    }
}

/* Returns the bytes in flight to the threads that are not stalled. */
static size_t bytes_in_flight(const struct net_client *net)
{
    size_t bytes = 0;

    for (size_t i = 1; i < net->io_threads_count; i++) {
        const struct io_thread *io_thread = net->io_threads[i];

        bytes += io_thread->stalled_checks == 0 ? io_thread->down.in_flight : 0;
    }
    return bytes;
}

/* Waits briefly if the packets in flight endanger the memory limit. Holding
 * back frames is not enough, because the replica also answers the reads that it
 * has queued, and closing connections would not free these packets. */
static void wait_for_threads(struct net_client *net)
{
    int64_t until_ms = clock_monotonic_ms() + WAIT_MS_MAX;

    do {
        (void)usleep(WAIT_STEP_US);
        for (size_t i = 1; i < net->io_threads_count; i++) {
            channel_reclaim(&net->io_threads[i]->down);
        }
    } while (bytes_in_flight(net) > net->in_flight_max &&
             clock_monotonic_ms() < until_ms);
}

void io_threads_flush(struct net_client *net, struct arena **bytes)
{
    struct io_thread *own = net->io_threads[0];
    struct message_block *block = NULL;

    for (size_t i = 1; i < net->io_threads_count; i++) {
        struct channel *down = &net->io_threads[i]->down;

        try_send_from_loop_thread(net->io_threads[i]);
        if (channel_is_filling(down) && down->filling->size > BATCH_SIZE_MIN &&
            block == NULL) {
            struct arena *fresh;

            block = message_block_take(&net->free_blocks);
            fresh = block->bytes;
            block->bytes = *bytes;
            *bytes = fresh;
        }
        channel_send(down, block);
    }
    if (block != NULL && bytes_in_flight(net) > net->in_flight_max) {
        wait_for_threads(net);
    }
    update_local_message_queuing(own, true);
    if (client_sockets_have_work(&own->sockets)) {
        client_sockets_flush(&own->sockets);
    }
    net_memory_enforce_limit(net);
    enqueue_batches(own, channel_end_batch(&own->up, own->sockets.block));
    own->sockets.block = NULL;
    update_local_message_queuing(own, false);
}

void io_threads_stop(struct net_client *net)
{
    for (size_t i = 1; i < net->io_threads_count; i++) {
        struct io_thread *io_thread = net->io_threads[i];

        /* Send the remaining messages. They need no message block to keep their
         * payloads alive, because the payloads outlive the thread. */
        channel_send(&io_thread->down, NULL);
        atomic_store(&io_thread->thread->stopping, true);
        channel_wake(io_thread->thread->fd);
    }
    for (size_t i = 1; i < net->io_threads_count; i++) {
        CHECK(pthread_join(net->io_threads[i]->thread->thread, NULL) == 0);
    }
}

/* Releases the frames of the messages that will never be handled. */
static void discard_messages(struct batch *batch)
{
    for (; batch != NULL && batch->taken < batch->count; batch->taken++) {
        if (batch->messages[batch->taken].type == CONN_LARGE_FRAME) {
            blob_unref(batch->messages[batch->taken].blob);
        }
    }
}

static void close_io_thread(struct io_thread *io_thread)
{
    struct net_thread *thread = io_thread->thread;

    enqueue_batches(io_thread, channel_receive(&io_thread->up));
    while (io_thread->arrived != NULL) {
        discard_messages(io_thread->arrived);
        return_oldest_batch(io_thread);
    }
    discard_messages(io_thread->up.filling);
    client_sockets_deinit(&io_thread->sockets);
    channel_deinit(&io_thread->up);
    channel_deinit(&io_thread->down);
    message_blocks_free(&io_thread->sockets.free_blocks);
    if (thread != NULL) {
        (void)event_del(&thread->woken);
        (void)close(thread->fd); /* Closing an eventfd cannot lose data. */
        event_base_free(io_thread->sockets.base);
        mem_free(thread);
    }
    mem_free(io_thread);
}

void io_threads_close(struct net_client *net)
{
    for (size_t i = 0; i < net->io_threads_count; i++) {
        close_io_thread(net->io_threads[i]);
    }
    message_blocks_free(&net->free_blocks);
    (void)event_del(&net->check_timer);
    (void)event_del(&net->messages_event);
    (void)close(net->messages_fd);
}

size_t net_client_threads(const struct net_client *net)
{
    return net->io_threads_count - 1;
}

const struct thread_pulse *net_client_pulse(const struct net_client *net,
                                            size_t thread)
{
    return &net->io_threads[thread + 1]->thread->pulse;
}
