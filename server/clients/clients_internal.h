/* Private declarations for the half of a client connection that runs on the
 * loop thread.
 *
 * A client_conn represents one client_socket (client_socket.h). It passes
 * frames to the replica when the replica can accept them, and buffers the
 * rest. */
#ifndef CORRAL_SERVER_CLIENTS_CLIENTS_INTERNAL_H
#define CORRAL_SERVER_CLIENTS_CLIENTS_INTERNAL_H

#include "io/thread.h"
#include "server/certificates.h"
#include "server/clients/client_socket.h"
#include "server/clients/clients.h"
#include "server/loop_input.h"

#define NET_SLOT_BITS 24 /* low bits of a connection id that hold its slot */
#define NET_SLOTS_MAX ((size_t)1 << NET_SLOT_BITS)

/* A four-letter command that is being executed. */
struct net_word {
    struct list link; /* in net->words or net->dumps */
    struct client_conn *conn;
    const char *text;
    struct admin_job *job; /* NULL until the command starts executing */
};

/* The memory of an idle connection, including the session and the kernel's
 * socket. */
#define PLAIN_CONN_BYTES (5 * 1024)
#define TLS_CONN_BYTES (32 * 1024)

struct client_conn {
    uint64_t id; /* serial << NET_SLOT_BITS | slot */
    /* The hash of the client's identity as of the last reply, or 0 before the
     * first reply. */
    uint64_t identity;
    struct client_socket *sock;
    struct io_thread *io_thread; /* the thread that owns the socket */
    struct net_address *address;
    struct list work; /* in net->work */
    struct buf input; /* buffered complete frames, or a four-letter command */
    size_t input_at;  /* bytes of input already passed to the replica */
    struct net_word *word;
    size_t subscription_bytes; /* memory of its change feed subscriptions */
    /* Memory that the connection held when it was closed because of the memory
     * limit, excluding the memory of the socket. */
    size_t closing_bytes;
    /* output bytes queued since the socket last reported how much is unsent */
    size_t unreported_output;
    uint16_t fixed_bytes; /* included in net_client.fixed_bytes */
    bool internal : 1;    /* created by net_client_adopt() */
    bool is_operator : 1; /* a client of the operator socket */
    bool opened : 1;
    bool paused : 1;
    /* The socket has too much unsent output, or a reply to SOCKET_REPORT is
     * pending. */
    bool output_full : 1;
    /* the replica receives no more inputs from this connection */
    bool stopped : 1;
    /* SOCKET_FINISH or SOCKET_BREAK was sent, so no more packets may follow. */
    bool closing : 1;
    bool evicted : 1;      /* it is closing because of the memory limit */
    bool input_paused : 1; /* SOCKET_PAUSE was sent */
};

/* The loop's handle for one thread that serves sockets. */
struct io_thread {
    struct client_sockets sockets; /* owned by the thread that serves them */
    struct channel up, down;
    /* unhandled batches from the sockets, oldest first */
    struct batch *arrived;
    size_t count;              /* number of connections */
    bool handshakes_only;      /* the thread performs only TLS handshakes */
    struct net_thread *thread; /* NULL for the loop thread itself */
    uint64_t moves; /* the thread's progress counter at the last check */
    unsigned stalled_checks; /* consecutive checks that found no progress */
};

#define NET_LISTENERS_MAX 8 /* maximum addresses per host name */
#define NET_PORTS_MAX 2     /* clientPort and secureClientPort */
#define NET_THREADS_MAX ((size_t)64)

struct net_listener {
    struct event event;
    struct net_client *net;
    enum client_socket_protocol protocol;
};

struct net_certificates {
    struct certificates files;
    /* Rule that derives a client's identity from its certificate. It never
     * changes. */
    struct tls_id_rule *ids;
    struct event check_timer;
    int64_t daily_ms; /* time of the next daily check */
};

/* Table of connections, indexed by the low bits of the connection id. */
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
    struct net_listener listeners[NET_PORTS_MAX * NET_LISTENERS_MAX];
    size_t listeners_count;
    /* Listens on the operator socket. Its net field is NULL if it is closed. */
    struct net_listener operator_listener;
    struct event pause; /* timer that resumes accepting after a pause */
    int reserve_fd;
    struct net_certificates certificates;
    uint16_t port;

    /* Element 0 represents the loop thread. */
    struct io_thread *io_threads[1 + 2 * NET_THREADS_MAX];
    size_t io_threads_count, next_io_thread;
    struct event messages_event; /* fires when batches arrive or are returned */
    struct event check_timer;    /* detects stalled client threads */
    int messages_fd;
    struct message_block *free_blocks; /* unused blocks for outgoing packets */

    bool serving; /* connections are being accepted */

    uint64_t serial, hash_seed;
    /* The connection of the last frame queued since the last flush, or 0. */
    uint64_t last_recipient;
    struct conn_slots slots;
    size_t count, count_max;
    /* the estimated memory that the connections use even while they are idle */
    size_t fixed_bytes, fixed_bytes_max;
    size_t opened_bytes; /* fixed_bytes without the pending TLS handshakes */
    size_t full_share;   /* the value of total.held_max while memory is ample */
    size_t in_flight_max;   /* limits the packets in flight to all threads */
    size_t operators_count; /* included in count, but exempt from count_max */
    struct map addresses;
    /* connections with buffered frames ready for the replica */
    struct round_robin work;
    struct list words;
    struct list dumps; /* four-letter commands waiting to start a dump */
    struct net_total total;
    /* Memory still held by connections that are being closed because of the
     * memory limit. */
    size_t closing_bytes;
    uint64_t closed_for_memory;
    struct net_disconnects disconnects;
    struct buf text; /* output buffer for four-letter commands */
    struct random_bytes random;
};

/* listen.c */
/* An address and port to listen on. */
struct net_endpoint {
    const struct config *config;
    const char *address; /* NULL means all addresses */
    uint16_t port;       /* 0 means any free port */
    bool waits_for_name; /* retry until the address resolves to this machine */
};
/* Opens a listening socket for each address that the endpoint's host name
 * resolves to. Returns the number of sockets, or ERR_IO. */
int net_listen_open(const struct net_endpoint *endpoint,
                    int fds[NET_LISTENERS_MAX], uint16_t *port);
/* Converts a socket address to a 16-byte key and a port. IPv4 addresses become
 * IPv4-mapped IPv6 addresses. */
void net_address_to_key(const struct sockaddr_storage *from, uint8_t key[16],
                        uint16_t *port);
/* The key of the clients of the operator socket. It is the unspecified address,
 * from which no TCP client can connect. */
extern const uint8_t net_operator_key[16];
void net_address_format(const uint8_t key[16], char *text, size_t size);

/* accept.c */
/* Opens the configured client ports. Logs the reason and returns ERR_IO on
 * failure. */
int net_open_listeners(struct net_client *net);
void net_close_listeners(struct net_client *net);

/* certificates.c */
/* Loads the certificates and starts monitoring their files. Logs the reason and
 * returns ERR_INVALID on failure. */
int net_certificates_open(struct net_client *net);
void net_certificates_close(struct net_client *net);

/* addresses.c: counts connections by address */
/* Increments the connection count of an address and returns its entry, which is
 * created if necessary. */
struct net_address *net_address_acquire(struct net_client *net,
                                        const uint8_t key[16]);
void net_address_release(struct net_client *net, struct net_address *address);

/* client_conn.c */
struct client_conn *client_conn_create(struct net_client *net,
                                       struct io_thread *io_thread, int fd);
/* Frees a connection and its socket. The socket's thread must have exited. */
void client_conn_destroy(struct net_client *net, struct client_conn *conn);
struct client_conn *client_conn_find(const struct net_client *net,
                                     uint64_t conn_id);
/* Handles a CONN_* message from a socket. The caller must handle CONN_MEMORY
 * itself. */
void client_conn_handle_message(struct net_client *net,
                                const struct message *message);
/* Prefetches the memory that the next few messages will need. Returns the
 * number of messages covered. */
size_t client_conns_prefetch(const struct net_client *net,
                             const struct message *messages, size_t count);
void client_conn_send(struct client_conn *conn, const struct message *message);
/* Closes the connection after all its output is sent. why is a static string
 * for the log. */
void client_conn_close_after_output(struct client_conn *conn, const char *why);
/* Closes the connection and returns true if the client's key has been revoked.
 * CONN_OPENED must have arrived. The connection may be freed. */
bool client_conn_close_if_revoked(const struct net_client *net,
                                  struct client_conn *conn);
void client_conn_free_input(struct net_client *net, struct client_conn *conn);
/* Passes buffered frames to the replica. */
void client_conns_work(struct net_client *net);
/* Reports REPLICA_CLIENT_UNREAD for every connection of a stalled thread, so
 * that their sessions do not expire. */
void client_conns_keep_sessions_alive(struct net_client *net,
                                      const struct io_thread *io_thread);

/* io_threads.c */
/* Creates the io_thread for the loop and starts the client threads. If secure
 * is true, also starts as many TLS handshake threads as client threads, but at
 * least one. */
void io_threads_open(struct net_client *net, bool secure);
/* Stops and joins the threads. Afterwards, the loop may access all sockets. */
void io_threads_stop(struct net_client *net);
void io_threads_close(struct net_client *net);
/* Returns the least loaded thread for a new connection. If handshakes_only is
 * true, chooses among the TLS handshake threads. */
struct io_thread *io_thread_choose(struct net_client *net,
                                   bool handshakes_only);
/* Handles the messages that have arrived from the sockets, until the event loop
 * has used up the work budget of its current wake-up. */
void io_threads_work(struct net_client *net);
bool io_threads_have_work(const struct net_client *net);
/* Sends the connections' pending messages to their sockets. *bytes is the arena
 * that holds the packets. If a thread needs that arena, *bytes is replaced with
 * an empty one. */
void io_threads_flush(struct net_client *net, struct arena **bytes);

/* refusals.c */
/* Formats an address as "/127.0.0.1:1234". */
void net_format_remote_address(const struct net_from *from, char *text,
                               size_t size);
/* Logs a client_refused event. from is NULL if the client was refused before it
 * was accepted. */
void net_log_refused(const struct net_from *from, const char *why);
void net_log_tls_refused(const struct net_from *from, const char *reason);
/* Describes an exceeded size limit for net_log_too_big(). */
struct net_size {
    const char *why;
    int64_t bytes, max;
    const char *key; /* the configuration key that sets max, or NULL */
};
void net_log_too_big(const char *event, const struct net_from *from,
                     const struct net_size *size);

/* memory.c */
void net_memory_init(struct net_client *net);
/* Closes connections if clients hold more memory than the limit allows. The
 * caller must not hold a pointer to any connection. */
void net_memory_enforce_limit(struct net_client *net);

/* four_letter.c */
/* Starts the four-letter command in conn->input, which also holds any data that
 * followed the command. */
void four_letter_begin(struct net_client *net, struct client_conn *conn);
bool four_letter_has_work(const struct net_client *net);
void four_letter_work(struct net_client *net);
void four_letter_end(struct client_conn *conn);

#endif
