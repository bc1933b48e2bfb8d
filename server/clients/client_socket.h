/* The half of client connections that has the sockets: bytes to frames, frames
 * to bytes, what is unsent, time-outs. It never looks into a frame; of a
 * connection's first bytes it knows four-letter words.
 *
 * A struct client_sockets is all of it that lives on one thread: the loop's, or
 * a client thread (io_threads.c). An idle connection owns no buffer: reads go
 * through one shared buffer, and only an incomplete frame is copied. */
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
#include "server/clients/channel.h"

struct config;
struct loop;
struct tls_context;
struct tls_id_rule;

#define SOCKETS_BUFFER ((size_t)256 * 1024) /* for reading and for writing */

/* An address, and how many connections it has: that is the loop's. */
struct net_address {
    struct map_link link;
    uint8_t key[16]; /* IPv6, or v4-mapped */
    uint32_t count;
};

/* What all threads count together, in bytes. */
struct net_total {
    atomic_size_t held;   /* by clients: see memory.c */
    atomic_size_t unsent; /* output */
    size_t held_max;
    /* Above this, connections with unsent output are not read, and no dump
     * begins. */
    size_t unsent_max;
    /* When a client was last refused as there were too many; 0: never. */
    atomic_int_least64_t full_ms;
};

static inline bool total_is_over(const struct net_total *total)
{
    return atomic_load_explicit(&total->held, memory_order_relaxed) >
           total->held_max;
}

/* Where a client comes from, for the log. */
struct net_from {
    const uint8_t *key; /* of a struct net_address */
    uint16_t port;
};

/* Output that waits for a socket, in order. */
struct net_chunk {
    struct net_chunk *next;
    uint32_t start, len, capacity; /* start: bytes sent; len: bytes filled */
    uint8_t bytes[];
};

/* A frame to send at the end of this wake-up. */
struct client_socket_item {
    struct slice frame;
    uint32_t next; /* of the same socket; 0: none */
};

struct socket_output {
    uint32_t first_item, last_item; /* of sockets->items + 1; 0: none */
    struct net_chunk *first_chunk, *last_chunk;
    size_t unsent; /* bytes that wait in the chunks */
    size_t queued; /* bytes since the last CONN_OUTPUT_SENT */
};

/* The position within the frame that is being encrypted. The output queue does
 * not preserve frame boundaries, so they are recovered from the length fields.
 */
struct frame_position {
    /* Body bytes remaining, once the length field is complete. */
    uint32_t left;
    uint8_t length_bytes; /* bytes of the length field consumed so far */
};

enum client_socket_speaks {
    SOCKET_PLAIN,
    SOCKET_TLS,
    SOCKET_EITHER /* the first byte decides */
};

struct client_socket {
    struct event event;
    struct client_sockets *sockets;
    struct client_conn *conn;    /* the other half: only a name in messages */
    struct net_from from;        /* until CONN_CLOSED */
    struct tls_context *context; /* for tls, until that begins */
    /* stream.tls is NULL until the client starts a handshake. stream.fd is -1
     * while a closed socket waits for SOCKET_FREE. */
    struct stream stream;
    char *id;          /* of an adopted client's certificate; NULL: none */
    struct list timed; /* in sockets->silent or sockets->stuck */
    struct list dirty; /* in sockets->dirty, sockets->late or sockets->ended */
    struct list blocked;    /* in sockets->blocked, handshaking or waiting */
    struct list unfinished; /* in sockets->unfinished */
    struct buf input;       /* the beginning of a frame, or of a word */
    uint32_t skipped;       /* rest of a refused frame, still to be received */
    struct socket_output output;
    struct frame_position encrypting;
    size_t encrypted; /* memory of those that wait in tls */
    int64_t since_ms; /* when accepted, last wrote, or began to close */
    const char *why;  /* it closes, for the log */
    enum client_socket_speaks speaks;
    bool opened : 1;        /* CONN_OPENED was sent */
    bool speaks_frames : 1; /* speaks frames: no four-letter word */
    bool begun : 1;         /* its first whole frame or word has come */
    bool asked : 1;         /* by a four-letter word: nothing more is read */
    bool held : 1;          /* SOCKET_PAUSE */
    bool reports : 1;       /* SOCKET_REPORT */
    bool output_full : 1;   /* too much unsent output: no frames are taken */
    bool closing : 1;       /* closes when all output is sent */
    bool reads : 1;         /* what the event is armed for */
    bool writes : 1;
    /* The loop reads these, too. */
    atomic_size_t memory;          /* bytes of input and chunks */
    atomic_int_least64_t moved_ms; /* when bytes were last received or sent */
};

struct client_sockets {
    /* Held by a client thread while it is awake. While it sleeps the loop may
     * borrow the sockets, but not their events. */
    pthread_mutex_t awake;
    bool is_awake;
    struct event_base *base;
    const struct config *config;
    struct net_total *total;
    /* On the loop's thread; else NULL. take carries out a message to a
     * connection. */
    struct loop *loop;
    void (*take)(void *arg, const struct message *message);
    void *arg;
    struct channel *up; /* to the connections */
    struct message_block
        *block; /* what was copied for this wake-up's messages */
    struct message_block *free_blocks; /* free ones */
    struct event sweep;
    struct list silent; /* without a whole frame so far, oldest first */
    struct list stuck;  /* with unsent output, or closing */
    struct list dirty;  /* to write at the end of this wake-up */
    struct list
        late; /* left over from the last flush; they have copied their items */
    struct list blocked; /* readable, but the loop is behind; on the loop's
                            thread only those for which no event would come */
    struct list ended;   /* to be freed at the end of the wake-up */
    /* Readable, before the end of their TLS handshake: it has begun, or not. */
    struct list handshaking, waiting;
    struct list unfinished; /* TLS handshakes that have begun, oldest first */
    uint32_t unfinished_count;
    const struct tls_id_rule *ids;
    struct client_socket_item *items;
    size_t items_count, items_capacity;
    uint8_t *buffer;
    bool
        defers; /* messages to the connections wait for the next wake-up, too */
};

/* ---- client_socket.c: all sockets of a thread, and the life of one ---- */

void client_sockets_init(struct client_sockets *sockets);
/* All sockets were freed before. */
void client_sockets_finish(struct client_sockets *sockets);
/* Carries out a message. */
void client_sockets_handle(struct client_sockets *sockets,
                           const struct message *message);
/* The thread calls it first after it slept. */
void client_sockets_wake_up(struct client_sockets *sockets);
void client_sockets_fall_asleep(struct client_sockets *sockets);
/* For another thread; false: their own is awake. */
bool client_sockets_borrow(struct client_sockets *sockets);
void client_sockets_give_back(struct client_sockets *sockets);
/* Goes on with TLS handshakes, for a part of the wake-up. */
void client_sockets_handshake(struct client_sockets *sockets);
void client_socket_end_handshake(struct client_socket *sock);
void client_socket_detach(struct client_socket *sock);
/* At the end of a wake-up: writes what was sent, and copies what the sockets do
 * not take. */
void client_sockets_flush(struct client_sockets *sockets);
bool client_sockets_have_work(
    const struct client_sockets *sockets); /* flush again, soon */
/* Frees closed sockets that nothing points to. */
void client_sockets_free_ended(struct client_sockets *sockets);

/* Gives a socket that SOCKET_OPEN begins. Takes the socket over. */
struct client_socket *client_socket_create(int fd);
void client_socket_free(struct client_socket *sock);
/* Sends the connection a message. That may close the socket at once: check fd
 * afterwards. */
void client_socket_notify(struct client_socket *sock, enum message_type type,
                          struct slice bytes);
/* Waits for what the socket needs: to read, to write, or neither. */
void client_socket_watch(struct client_socket *sock);
/* Closes the socket and reports that to the connection; why: static text, NULL:
 * the client closed it. */
void client_socket_close(struct client_socket *sock, const char *why);
/* The same for a fault of the client, which is logged. */
void client_socket_refuse(struct client_socket *sock, const char *why);
/* Its first whole frame or word has come: no time-out of the handshake. */
void client_socket_mark_begun(struct client_socket *sock);

/* Counts memory that the client makes us hold. */
void client_socket_add_memory(struct client_socket *sock, size_t size);
void client_socket_sub_memory(struct client_socket *sock, size_t size);

/* ---- socket_io.c: the only place that reads and writes ---- */

/* Behaves like writev(), and encrypts the data if the client uses TLS. */
ssize_t client_socket_send(struct client_socket *sock,
                           const struct iovec *pieces, int count);
/* Retries the encrypted output that the socket has not accepted yet. Returns
 * false if the connection is broken. */
bool client_socket_push(struct client_socket *sock);

/* ---- socket_input.c ---- */

/* Names another protocol by the first four bytes that came, in network order;
 * NULL: unknown. */
const char *client_socket_other_protocol(uint32_t first);

static inline bool client_socket_may_read(const struct client_socket *sock)
{
    return !sock->held && !sock->asked && !sock->closing && !sock->output_full;
}
void client_socket_read(struct client_socket *sock);
/* Reads on where the loop was behind. */
void client_sockets_unblock(struct client_sockets *sockets);
void client_socket_free_input(struct client_socket *sock);

/* ---- socket_output.c ---- */

/* The packet must live until client_sockets_flush(). */
void client_socket_queue(struct client_socket *sock, struct slice packet);
void client_socket_mark_dirty(
    struct client_socket *sock); /* looked at by client_sockets_flush() */
/* While the sockets are borrowed: sends as much of a packet as the socket takes
 * at once. Gives how much. */
size_t client_socket_send_now(struct client_socket *sock, struct slice packet);
void client_socket_write(struct client_socket *sock); /* what is unsent */
void client_socket_free_output(struct client_socket *sock);

#endif
