/* The half of client connections that lives on the loop, for this folder only.
 *
 * A client_conn speaks for one client_socket (client_socket.h): it passes
 * frames on to the replica when they may have their turn, and sets the others
 * aside. */
#ifndef CORRAL_SERVER_CLIENTS_CLIENTS_INTERNAL_H
#define CORRAL_SERVER_CLIENTS_CLIENTS_INTERNAL_H

#include "io/thread.h"
#include "server/clients/client_socket.h"
#include "server/clients/clients.h"
#include "server/loop_input.h"

#define NET_SLOT_BITS 24 /* of a connection id */
#define NET_SLOTS_MAX ((size_t)1 << NET_SLOT_BITS)

/* A four-letter word being answered. */
struct net_word {
    struct list link; /* in net->words or net->dumps */
    struct client_conn *conn;
    const char *text;
    struct admin_job *job; /* NULL: not asked yet */
};

struct client_conn {
    uint64_t id; /* serial << NET_SLOT_BITS | slot */
    struct client_socket *sock;
    struct io_thread *io_thread; /* where the socket lives */
    struct net_address *address;
    struct list work; /* in net->work */
    struct buf input; /* whole frames that wait, or a word */
    size_t input_at;  /* how much of them the replica has */
    struct net_word *word;
    size_t closing_bytes; /* bytes it held when it was closed to free them */
    size_t unreported_output; /* bytes sent since the socket last reported its
                                 output */
    bool internal : 1;        /* net_client_adopt() */
    bool opened : 1;
    bool paused : 1;
    bool
        output_full : 1; /* as the socket, or until SOCKET_REPORT is answered */
    bool stopped : 1;    /* the replica gets no more inputs about it */
    bool closing : 1; /* after SOCKET_FINISH or SOCKET_BREAK: no more packets */
    bool input_paused : 1; /* SOCKET_PAUSE was sent */
};

/* The sockets of one thread, as the loop sees them. */
struct io_thread {
    struct client_sockets sockets; /* that thread's, except on the loop */
    struct channel up, down;
    struct batch *arrived;     /* from the sockets, oldest first */
    size_t count;              /* connections */
    bool handshakes_only;      /* does TLS handshakes, and nothing else */
    struct net_thread *thread; /* NULL: this is the loop's */
    uint64_t moves;            /* of the thread, when it was last looked at */
    unsigned stalled_checks;   /* looks since then */
};

#define NET_LISTENERS_MAX 8 /* addresses of one name */
#define NET_PLACES_MAX 2    /* clientPort and secureClientPort */
#define NET_THREADS_MAX ((size_t)64)

struct net_listener {
    struct event event;
    struct net_client *net;
    enum client_socket_speaks speaks;
};

struct net_certificates {
    struct tls_context *context; /* NULL: no listener speaks TLS */
    struct tls_id_rule *ids;     /* what identifies clients; never changes */
    struct event check_timer;
    uint64_t used, seen;     /* stamps of the files: see certificates.c */
    struct reading *reading; /* of changed files; NULL: none */
    bool asked;              /* by SIGHUP */
    int64_t daily_ms;        /* when what is done once a day is due */
};

/* Connections by the lower bits of their id. */
struct conn_slots {
    struct client_conn **conns;
    uint32_t *free;
    size_t capacity, used, free_count, free_capacity;
};

struct random_bytes {
    uint8_t bytes[4096];
    size_t used;
};

struct net_client {
    struct event_base *base;
    const struct config *config;
    struct loop *loop;
    struct net_listener listeners[NET_PLACES_MAX * NET_LISTENERS_MAX];
    size_t listeners_count;
    struct event pause; /* of accepting */
    int reserve_fd;
    struct net_certificates certificates;
    uint16_t port;

    struct io_thread
        *io_threads[1 + 2 * NET_THREADS_MAX]; /* the first: the loop's */
    size_t io_threads_count, next_io_thread;
    struct event messages_event; /* batches have arrived, or come back */
    struct event check_timer;    /* at the client threads */
    int messages_fd;
    struct message_block *free_blocks; /* free ones, for packets */

    bool serving; /* accepts clients */

    uint64_t serial;
    struct conn_slots slots;
    size_t count, count_max;
    struct map addresses;
    struct list work; /* connections with frames that may be taken */
    struct list words;
    struct list dumps; /* words that wait until one dump may begin */
    struct net_total total;
    size_t closing_bytes; /* held by connections that are closed to free them */
    uint64_t closed_for_memory;
    struct buf text; /* of four-letter words */
    struct random_bytes random;
};

/* listen.c */
/* Where to listen. */
struct net_endpoint {
    const struct config *config;
    const char *address; /* NULL: all */
    uint16_t port;       /* 0: any that is free */
};
/* Opens a socket for each address that the name has. Their number, or
 * ERR_IO. */
int net_listen_open(const struct net_endpoint *place,
                    int fds[NET_LISTENERS_MAX], uint16_t *port);
/* IPv4 addresses as IPv6: v4-mapped. */
void net_listen_key(const struct sockaddr_storage *from, uint8_t key[16],
                    uint16_t *port);
void net_listen_text(const uint8_t key[16], char *text, size_t size);

/* accept.c */
/* Opens the ports of the configuration. ERR_IO: the reason was logged. */
int net_accept_open(struct net_client *net);
void net_accept_finish(struct net_client *net);

/* certificates.c */
/* Reads them, and begins to look at their files. ERR_INVALID: the reason was
 * logged. */
int net_certificates_open(struct net_client *net);
void net_certificates_close(struct net_client *net);

/* addresses.c: counts connections by address */
/* Counts one more. */
struct net_address *net_address_enter(struct net_client *net,
                                      const uint8_t key[16]);
void net_address_leave(struct net_client *net, struct net_address *address);

/* client_conn.c */
struct client_conn *client_conn_create(struct net_client *net,
                                       struct io_thread *io_thread, int fd);
/* Frees the socket, too: when its thread has ended. */
void client_conn_destroy(struct net_client *net, struct client_conn *conn);
struct client_conn *client_conn_find(const struct net_client *net,
                                     uint64_t conn_id);
/* Carries out a message of the socket's, but for CONN_MEMORY. */
void client_conn_handle(struct net_client *net, const struct message *message);
/* Prefetches for the messages that come next, as far as it makes sense; gives
 * how many. */
size_t client_conns_prefetch(const struct net_client *net,
                             const struct message *messages, size_t count);
void client_conn_send(struct client_conn *conn, const struct message *message);
/* Closes when all output is sent. why: static text. */
void client_conn_finish(struct client_conn *conn, const char *why);
void client_conn_free_input(struct net_client *net, struct client_conn *conn);
void client_conns_work(struct net_client *net); /* takes waiting frames */
/* REPLICA_CLIENT_UNREAD for all connections of this thread. */
void client_conns_excuse(struct net_client *net,
                         const struct io_thread *io_thread);

/* io_threads.c */
/* Adds the loop's own io_thread and client threads; for TLS as many more for
 * its handshakes, one at least. */
void io_threads_open(struct net_client *net, bool secure);
/* Ends the threads: the loop may touch all sockets then. */
void io_threads_stop(struct net_client *net);
void io_threads_close(struct net_client *net);
/* Where the next connection is to live; handshakes_only: until its TLS
 * handshake is done. */
struct io_thread *io_thread_choose(struct net_client *net,
                                   bool handshakes_only);
/* Carries out what has arrived, as far as this wake-up has room. */
void io_threads_work(struct net_client *net);
bool io_threads_have_work(const struct net_client *net);
/* Sends the messages of the connections. bytes: of the packets; the threads may
 * keep it, and another one is in its place then. */
void io_threads_flush(struct net_client *net, struct arena **bytes);

/* refusals.c */
/* "/127.0.0.1:1234" */
void net_from_text(const struct net_from *from, char *text, size_t size);
/* Logs client_refused. from NULL: refused before it was accepted. */
void net_log_refused(const struct net_from *from, const char *why);
void net_log_tls_refused(const struct net_from *from, const char *reason);
/* Logs something that is too big. event: static text. */
struct net_size {
    const char *why;
    int64_t bytes, max;
    const char *key; /* the key that sets max, or NULL */
};
void net_log_too_big(const char *event, const struct net_from *from,
                     const struct net_size *size);

/* memory.c */
void net_memory_init(struct net_client *net);
/* May close connections: call it when no pointer to a connection is in use. */
void net_memory_relieve(struct net_client *net);

/* word.c */
/* conn->input is this word and what came behind it. */
void net_word_begin(struct net_client *net, struct client_conn *conn);
bool net_word_has_work(const struct net_client *net);
void net_word_work(struct net_client *net);
void net_word_end(struct client_conn *conn);

#endif
