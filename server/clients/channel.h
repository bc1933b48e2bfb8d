/* Defines the messages that the two halves of a client connection exchange, and
 * the channel that carries them between threads.
 *
 * The client_socket (client_socket.h) owns the socket, and the client_conn
 * (client_conn.c) represents it on the event loop. If both are on the loop
 * thread, a message is handled by a direct call. Otherwise, messages are
 * collected in a batch that is handed over once per wake-up. A channel carries
 * batches in one direction. It consists of a list protected by a mutex, and an
 * eventfd that is signalled when the list becomes non-empty.
 *
 * Message payloads are stored in a message block, which is reused only after
 * all batches that refer to it have been returned to the sender. The number of
 * bytes in flight is limited. At the limit, the sender stops accepting input
 * that would produce more messages, but it never blocks. */
#ifndef CORRAL_SERVER_CLIENTS_CHANNEL_H
#define CORRAL_SERVER_CLIENTS_CHANNEL_H

#include <pthread.h>
#include <stdbool.h>

#include "base/arena.h"

struct blob;
struct client_conn;
struct client_socket;

enum message_type {
    /* Messages to the client_socket. A closed socket ignores all of them except
     * SOCKET_FREE. */
    SOCKET_OPEN,
    /* Sent after CONN_OPENED: the receiving thread now owns the socket. */
    SOCKET_MOVE,
    SOCKET_SEND, /* send the packet or text in bytes */
    /* Like SOCKET_SEND, but the socket takes ownership of the bytes, even if it
     * is closed. */
    SOCKET_SEND_OWNED,
    SOCKET_PAUSE,  /* stop reading */
    SOCKET_RESUME, /* resume reading */
    /* Asks the socket to report the state of its output after the next write,
     * with CONN_OUTPUT_FULL or CONN_OUTPUT_DRAINED. */
    SOCKET_REPORT,
    SOCKET_FINISH, /* close after sending all output; `why` is the reason */
    SOCKET_LINGER, /* precedes SOCKET_FINISH; see net_client_linger() */
    SOCKET_BREAK,  /* close immediately; `why` is the reason */
    SOCKET_FREE,   /* free the socket, which is no longer referenced */
    /* Messages to the client_conn. */
    /* The connection is ready, and bytes holds the client's certificate
     * identity. After a TLS handshake, the socket waits for SOCKET_MOVE. */
    CONN_OPENED,
    CONN_FRAMES, /* bytes holds complete length-prefixed frames */
    /* Like CONN_FRAMES for one frame, which follows REPLICA_FRAME_HEADROOM
     * bytes in `blob`. The connection takes ownership of the blob. */
    CONN_LARGE_FRAME,
    CONN_WORD, /* bytes holds a four-letter command and any data after it */
    /* Output has been sent. The replica is notified with
     * REPLICA_CLIENT_DRAINED. */
    CONN_OUTPUT_SENT,
    CONN_OUTPUT_FULL,    /* too much unsent output: stop processing frames */
    CONN_OUTPUT_DRAINED, /* output has drained: resume processing frames */
    /* The client memory limit is exceeded. This message does not refer to a
     * connection. */
    CONN_MEMORY,
    CONN_CLOSED /* the socket is closed; always the last message */
};

struct message {
    enum message_type type;
    union {
        struct client_conn *conn;
        struct client_socket *sock;
    };
    union {
        /* The payload. It is valid until the message has been handled and its
         * block or buffer is released. */
        struct slice bytes;
        struct blob *blob;
        const char *why; /* reason for closing, a static string for the log */
        bool busy;       /* for SOCKET_LINGER */
    };
};

/* Storage for message payloads, owned by the thread that writes into it. */
struct message_block {
    /* free_list is the list that the block returns to when it is released. */
    struct message_block *next, **free_list;
    struct arena *bytes;
    unsigned batches; /* number of unreturned batches that use this block */
};

/* Each batch counts as at least this many bytes toward the channel's in-flight
 * limit, to account for the memory of its message block. */
#define BATCH_SIZE_MIN ((size_t)16 * 1024)

struct batch {
    struct batch *next;
    struct message *messages;
    size_t count, capacity;
    size_t taken; /* number of messages that the receiver has handled */
    size_t size;  /* BATCH_SIZE_MIN plus the size of all payloads */
    struct message_block *block;
};

struct channel {
    pthread_mutex_t mutex; /* protects sent, sent_last, returned and blocked */
    struct batch *sent, *sent_last;
    struct batch *returned; /* batches that the receiver has handled */
    bool blocked;           /* the sender is waiting for returned batches */

    int receiver_fd, sender_fd; /* eventfds that wake each thread */

    /* Only the sending thread uses the remaining fields. */
    struct batch *filling, *free;
    /* bytes in unreturned batches, and their limit */
    size_t in_flight, in_flight_max;
};

void channel_init(struct channel *channel, int sender_fd, int receiver_fd,
                  size_t in_flight_max);
/* Frees the channel's resources. The other thread must have exited. */
void channel_deinit(struct channel *channel);
void channel_wake(int fd);

/* ---- Sender functions ---- */

/* Appends a message to the current batch and returns it. The caller must fill
 * it in immediately. size is the size of the message's payload. */
struct message *channel_add(struct channel *channel, size_t size);
static inline bool channel_is_filling(const struct channel *channel)
{
    return channel->filling != NULL && channel->filling->count > 0;
}
/* Returns the pending message if there is exactly one and the receiver has
 * fetched all earlier batches. Otherwise returns NULL. */
struct message *channel_sole_message(struct channel *channel);
/* Discards the message that channel_sole_message() returned. */
void channel_drop_message(struct channel *channel);
/* Completes the current batch and returns it, or returns NULL if it is empty.
 * block holds the payloads. The caller must eventually pass the batch to
 * channel_return_batch(). */
struct batch *channel_end_batch(struct channel *channel,
                                struct message_block *block);
/* Completes the current batch and hands it to the receiver. */
void channel_send(struct channel *channel, struct message_block *block);
/* Returns true if too many bytes are in flight. In that case, the sender is
 * woken when a batch is returned. */
bool channel_full(struct channel *channel);
/* Recycles the batches that the receiver has returned. */
void channel_reclaim(struct channel *channel);

/* Returns an empty block from the free list, or allocates a new one. */
struct message_block *message_block_take(struct message_block **free_list);
void message_blocks_free(struct message_block **free_list);

/* ---- Receiver functions ---- */

/* Removes and returns all sent batches, oldest first, or NULL if there are
 * none. */
struct batch *channel_receive(struct channel *channel);
/* Returns a handled batch to the sender, and wakes the sender if it is
 * waiting. */
void channel_return_batch(struct channel *channel, struct batch *batch);

#endif
