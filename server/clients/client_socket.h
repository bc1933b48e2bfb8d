/* The socket half of a client connection. It splits input into frames, writes
 * and buffers output, and enforces timeouts. It does not interpret frames,
 * except to recognize a four-letter command at the start of a connection.
 *
 * A struct client_sockets holds all sockets of one thread, which is either the
 * loop thread or a client thread (io_threads.c). An idle connection owns no
 * buffer: reads use one buffer per thread, and only incomplete frames are
 * copied. */
#ifndef CORRAL_SERVER_CLIENTS_CLIENT_SOCKET_H
#define CORRAL_SERVER_CLIENTS_CLIENT_SOCKET_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdatomic.h>
#include <sys/types.h>
#include <sys/uio.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/map.h"
#include "io/stream.h"
#include "io/tls/revoked.h"
#include "server/clients/channel.h"
#include "server/clients/round_robin.h"

struct config;
struct loop;
struct tls_context;
struct tls_id_rule;

/* Size of the per-thread buffer that is used for both reading and writing. */
#define SOCKETS_BUFFER ((size_t)256 * 1024)

/* Upper bound for the size of a multiRead request, which is moved within its
 * buffer in a single step of the event loop. */
#define MULTI_READ_REQUEST_MAX ((size_t)128 * 1024 * 1024)

/* A client IP address and its number of connections. Owned by the loop
 * thread. */
struct net_address {
    struct map_link link;
    uint8_t key[16]; /* IPv6 or IPv4-mapped address */
    uint32_t count;
};

/* Memory usage of all clients in bytes, and counters, shared by all threads. */
struct net_total {
    atomic_size_t held;   /* memory held for clients (see memory.c) */
    atomic_size_t unsent; /* output that has not been sent yet */
    atomic_size_t kernel; /* the part of `held` that is in socket buffers */
    atomic_size_t held_max;
    atomic_size_t closing;      /* the total of client_socket.closing_bytes */
    atomic_size_t receive_base; /* the initial size of a receive buffer */
    atomic_size_t granted, busy_sockets; /* totals of struct socket_buffers */
    uint32_t multi_read_max; /* the size limit of a multiRead request */
    /* While `unsent` exceeds this limit, the server does not read from
     * connections that have unsent output, and starts no new admin dump. */
    atomic_size_t unsent_max;
    /* Time at which the connection limit last caused a client to be refused, or
     * 0 if it never has. */
    atomic_int_least64_t full_ms;
    /* See struct net_counts. */
    atomic_uint_least64_t tls_pending, tls_failed, handshake_timeouts,
        oversized_requests, rejected;
};

static inline bool client_memory_exceeded(const struct net_total *total)
{
    return atomic_load_explicit(&total->held, memory_order_relaxed) >
           total->held_max;
}

/* A client's address and port, for logging. */
struct net_from {
    const uint8_t *key; /* points to the key of a struct net_address */
    uint16_t port;
};

/* One buffer in a socket's queue of unsent output. */
struct net_chunk {
    struct net_chunk *next;
    uint32_t start, len, capacity; /* bytes sent, filled and allocated */
    /* Points to `storage`, or to a packet that the chunk owns. */
    uint8_t *bytes;
    uint8_t storage[];
};

/* A frame to send at the end of this wake-up. */
struct client_socket_item {
    struct slice frame;
    uint32_t next; /* the socket's next item, or 0 if there is none */
};

struct socket_output {
    /* Indexes into sockets->items, plus 1. The value 0 means no item. */
    uint32_t first_item, last_item;
    struct net_chunk *first_chunk, *last_chunk;
    size_t unsent; /* unsent bytes in the chunks */
    size_t queued; /* bytes queued since the last CONN_OUTPUT_SENT */
    /* The size of the largest unsent reply that exceeds replySizeMax, which a
     * multiRead may. It does not count toward outputMax. */
    size_t exempt;
};

/* The position within the frame that is being encrypted. The output queue does
 * not preserve frame boundaries, so they are recovered from the length fields.
 */
struct frame_position {
    /* Body bytes remaining, once the length field is complete. */
    uint32_t left;
    uint8_t length_bytes; /* bytes of the length field consumed so far */
};

/* The state of the kernel's buffers for one socket. */
struct socket_buffers {
    struct list link; /* in sockets->watched */
    struct list idle; /* in sockets->initial, oversized or enlarged */
    uint32_t bytes;   /* the last measurement, included in net_total.kernel */
    uint32_t granted; /* the size of the receive buffer above receive_base */
    uint32_t sent, received; /* recent traffic in bytes */
    /* The values of sockets->sweeps when data last arrived, and when the socket
     * was last busy. */
    uint32_t received_sweep, busy_sweep;
    bool busy;
    bool fixed; /* the kernel's autotuning is off */
};

enum client_socket_protocol {
    SOCKET_PLAIN,
    SOCKET_TLS,
    SOCKET_EITHER /* TLS or plaintext, detected from the first byte */
};

struct client_socket {
    struct event event;
    struct client_sockets *sockets;
    /* The corresponding connection object on the loop thread. The pointer is
     * only used to address messages, and is never dereferenced by the socket
     * code. */
    struct client_conn *conn;
    struct net_from from;        /* valid until CONN_CLOSED is sent */
    struct tls_context *context; /* used only until the TLS handshake starts */
    /* stream.tls is NULL until the client starts a handshake. stream.fd is -1
     * while a closed socket waits for SOCKET_FREE. */
    struct stream stream;
    /* Certificate identity of a client passed to net_client_adopt(), or
     * NULL. */
    char *id;
    /* The key in the client's certificate, or NULL. The loop thread reads it
     * after CONN_OPENED. */
    struct tls_fingerprint *key;
    struct list timed; /* in sockets->silent or sockets->stuck */
    struct list dirty; /* in sockets->dirty, sockets->late or sockets->ended */
    struct list ready; /* in sockets->readable, handshaking or waiting */
    struct list unfinished; /* in sockets->unfinished */
    struct buf input;       /* an incomplete frame or four-letter command */
    uint32_t skipped; /* bytes of a rejected frame still to be discarded */
    struct socket_buffers buffers;
    struct socket_output output;
    struct frame_position encrypting;
    size_t encrypted; /* memory used by encrypted output that is still unsent */
    /* Start of the current timeout: the time of the accept, of the last write,
     * or at which closing began. */
    int64_t since_ms;
    /* The reason for closing. The loop thread reads it after CONN_CLOSED. */
    const char *why;
    enum client_socket_protocol protocol;
    uint8_t repeated_polls; /* read events since it joined sockets->readable */
    bool is_operator : 1;   /* a client of the operator socket */
    bool opened : 1;        /* CONN_OPENED was sent */
    /* the client sends frames, not a four-letter command */
    bool speaks_frames : 1;
    bool established : 1; /* the first complete frame or command has arrived */
    /* A four-letter command was received, so nothing more is read. */
    bool got_command : 1;
    bool held : 1;         /* reading is paused by SOCKET_PAUSE */
    bool reports : 1;      /* a reply to SOCKET_REPORT is pending */
    bool output_full : 1;  /* reading is paused because of unsent output */
    bool closing : 1;      /* the socket closes once all output is sent */
    bool lingers : 1;      /* input is discarded; see SOCKET_LINGER */
    bool awaits_close : 1; /* it lingers until the client closes it */
    bool reads : 1;        /* the event is registered for reading */
    bool writes : 1;
    /* These fields are atomic because the loop thread also reads them. */
    atomic_size_t memory; /* bytes allocated for input and output buffers */
    /* The memory that a pending SOCKET_BREAK will free. */
    atomic_size_t closing_bytes;
    atomic_int_least64_t last_io_ms; /* when bytes were last received or sent */
    /* A copy of client_conn.identity, which the loop thread writes. */
    atomic_uint_least64_t identity;
};

static inline uint64_t client_socket_identity(const struct client_socket *sock)
{
    return atomic_load_explicit(&sock->identity, memory_order_relaxed);
}

struct client_sockets {
    /* A client thread holds this mutex while it is awake. While that thread
     * sleeps, the loop thread may lock the mutex and use the sockets directly,
     * but must not touch their libevent events. */
    pthread_mutex_t awake;
    bool is_awake;
    struct event_base *base;
    const struct config *config;
    struct net_total *total;
    /* `loop`, `deliver` and `arg` are set only for the sockets that the loop
     * thread serves itself. `deliver` passes a message directly to a
     * connection. */
    struct loop *loop;
    void (*deliver)(void *arg, const struct message *message);
    void *arg;
    struct channel *up; /* channel to the connections on the loop thread */
    struct message_block
        *block; /* payloads of the messages of the current wake-up */
    struct message_block *free_blocks; /* unused message blocks */
    struct event sweep;
    /* Idle sockets that still have a larger receive buffer, oldest first. */
    struct list enlarged;
    /* The other idle sockets. They become oversized when receive_base falls. */
    struct list initial, oversized;
    size_t receive_base; /* the value of total->receive_base for `initial` */
    uint32_t sweeps;     /* the number of times that `sweep` has fired */
    struct list watched; /* sockets whose kernel buffers may contain data */
    size_t traffic;      /* bytes transferred since the last measurement */
    struct list silent;  /* sockets awaiting their first frame, oldest first */
    struct list stuck;   /* sockets that have unsent output or are closing */
    struct list dirty;   /* sockets to write at the end of this wake-up */
    /* Sockets that the last flush had no time to write. Their queued frames
     * have been copied into their output buffers. */
    struct round_robin late;
    struct round_robin readable; /* sockets that are waiting to be read */
    struct list ended; /* closed sockets to free at the end of this wake-up */
    /* Readable sockets whose TLS handshake is in progress (handshaking) or has
     * not started (waiting). */
    struct list handshaking, waiting;
    struct list unfinished; /* sockets in a TLS handshake, oldest first */
    uint32_t unfinished_count;
    const struct tls_id_rule *ids;
    struct client_socket_item *items;
    size_t items_count, items_capacity;
    uint8_t *buffer;
    /* Queue messages for the next wake-up instead of delivering them
     * directly. */
    bool defers;
};

/* ---- client_socket.c: per-thread state and socket lifecycle ---- */

void client_sockets_init(struct client_sockets *sockets, uint64_t hash_seed);
/* Frees the per-thread state. All sockets must already have been freed. */
void client_sockets_deinit(struct client_sockets *sockets);
/* Handles a SOCKET_* message from a connection. */
void client_sockets_handle_message(struct client_sockets *sockets,
                                   const struct message *message);
/* Locks the sockets for their own thread, which must call this first whenever
 * it wakes up. */
void client_sockets_lock(struct client_sockets *sockets);
void client_sockets_unlock(struct client_sockets *sockets);
/* Tries to lock the sockets for use by another thread. Returns false if their
 * own thread is awake. */
bool client_sockets_borrow(struct client_sockets *sockets);
void client_sockets_end_borrow(struct client_sockets *sockets);
/* Reads from the readable sockets, until the limits of one wake-up are reached.
 * Call this after polling. */
void client_sockets_read(struct client_sockets *sockets);
/* Returns true if sockets are waiting to be read, and may be read now. */
bool client_sockets_can_read(struct client_sockets *sockets);
/* Advances pending TLS handshakes for a limited time. */
void client_sockets_handshake(struct client_sockets *sockets);
void client_socket_end_handshake(struct client_socket *sock);
void client_socket_detach(struct client_socket *sock);
/* Writes the queued packets at the end of a wake-up, and copies any output that
 * the sockets do not accept. */
void client_sockets_flush(struct client_sockets *sockets);
/* Returns true if the sockets need another flush soon. */
bool client_sockets_have_work(const struct client_sockets *sockets);
/* Frees the closed sockets that are no longer referenced. */
void client_sockets_free_closed(struct client_sockets *sockets);

/* Creates a socket object, which takes ownership of fd. The socket is inactive
 * until it receives SOCKET_OPEN. */
struct client_socket *client_socket_create(int fd);
void client_socket_free(struct client_socket *sock);
/* Sends a message to the socket's connection. This may close the socket
 * immediately, so the caller must check stream.fd afterwards. */
void client_socket_notify(struct client_socket *sock, enum message_type type,
                          struct slice bytes);
/* Works like client_socket_notify() for CONN_LARGE_FRAME. Takes ownership of
 * the blob. */
void client_socket_notify_large_frame(struct client_socket *sock,
                                      struct blob *blob);
/* Registers the socket's event for reading, writing, both or neither, according
 * to its current state. */
void client_socket_update_events(struct client_socket *sock);
/* Closes the socket and notifies its connection. why is a static string, or
 * NULL if the client closed the connection. */
void client_socket_close(struct client_socket *sock, const char *why);
/* Closes the socket because of a client error, and logs a warning. */
void client_socket_refuse(struct client_socket *sock, const char *why);
/* Records that the first complete frame or four-letter command has arrived,
 * which cancels the handshake timeout. */
void client_socket_mark_established(struct client_socket *sock);

/* These functions increase and decrease the recorded memory usage of this
 * client, which counts toward the client memory limit. */
void client_socket_add_memory(struct client_socket *sock, size_t size);
void client_socket_sub_memory(struct client_socket *sock, size_t size);

/* ---- socket_buffers.c: the kernel's buffers ---- */

void socket_buffers_open(struct client_socket *sock);
/* Must be called when the socket has reached the thread that will serve it. */
void socket_buffers_establish(struct client_socket *sock);
/* Includes the socket in the measurements until its buffers are empty. */
void socket_buffers_watch(struct client_socket *sock);
void socket_buffers_count_sent(struct client_socket *sock, size_t bytes);
/* Also resizes the receive buffer if the socket is busy. */
void socket_buffers_count_received(struct client_socket *sock, size_t bytes);
/* Updates the memory usage of the watched sockets. */
void socket_buffers_measure(struct client_sockets *sockets);
/* Does the same if much data has been transferred since the last time. */
void socket_buffers_measure_if_due(struct client_sockets *sockets);
void socket_buffers_release(struct client_socket *sock);

/* ---- socket_io.c: low-level I/O and TLS ---- */

/* Behaves like writev(), and encrypts the data if the client uses TLS. */
ssize_t client_socket_send(struct client_socket *sock,
                           const struct iovec *pieces, int count);
/* Retries the encrypted output that the socket has not accepted yet. Returns
 * false if the connection is broken. */
bool client_socket_flush_tls(struct client_socket *sock);

/* ---- socket_input.c ---- */

/* Recognizes a client that uses the wrong protocol from its first four bytes,
 * read as a big-endian number. Returns a message for the log, or NULL if the
 * protocol is unknown. */
const char *client_socket_wrong_protocol(uint32_t first);

static inline bool client_socket_may_read(const struct client_socket *sock)
{
    return sock->lingers || (!sock->held && !sock->got_command &&
                             !sock->closing && !sock->output_full);
}
/* Reads once from the socket, and returns the number of bytes received. */
size_t client_socket_read(struct client_socket *sock);
void client_socket_free_input(struct client_socket *sock);

/* ---- socket_output.c ---- */

/* Closes a closing socket if the kernel has sent all output. Returns true if
 * the socket was closed. */
bool client_socket_close_if_sent(struct client_socket *sock);
/* Queues a packet without copying it. The packet must remain valid until
 * client_sockets_flush(). */
void client_socket_queue(struct client_socket *sock, struct slice packet);
/* Works like client_socket_queue(), but takes ownership of a packet from
 * mem_alloc(), so that the unsent part does not have to be copied. */
void client_socket_queue_owned(struct client_socket *sock, uint8_t *packet,
                               size_t len);
/* Schedules the socket for the next client_sockets_flush(). */
void client_socket_mark_dirty(struct client_socket *sock);
/* Sends as much of a packet as the socket accepts immediately, and returns the
 * number of bytes sent. The caller must have borrowed the sockets with
 * client_sockets_borrow(). */
size_t client_socket_send_now(struct client_socket *sock, struct slice packet);
/* Returns true if a lingering socket has nothing left to wait for. */
bool client_socket_has_lingered(const struct client_socket *sock);
/* Writes the socket's buffered output. */
void client_socket_write(struct client_socket *sock);
void client_socket_free_output(struct client_socket *sock);

#endif
