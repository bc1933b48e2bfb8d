/* TLS for everything that has sockets: clients' and servers' connections, HTTP,
 * the client library.
 *
 * A tls_context has the certificates and checks of one end. It is made from
 * files, never changes, and any thread may use it. To use other certificates
 * make a new one: streams live on without the context they came from.
 *
 * A tls_stream is one connection. It reads and writes like recv() and send() on
 * a non-blocking socket, errno included, but may hold bytes itself: see
 * tls_has_input() and tls_has_output(). One thread at a time. */
#ifndef CORRAL_IO_TLS_TLS_H
#define CORRAL_IO_TLS_TLS_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/buf.h"

struct tls_context;
struct tls_stream;

/* Without TLS, too, passwords and shared secrets need SHA-1 and SHA-256, which
 * a machine's settings may keep from programs. ERR_INVALID: why says it. */
int tls_digests_check(struct buf *why);

/* Does the other end need a certificate? One that is given must be valid,
 * except with TLS_PEER_ANY, which checks nothing. */
enum tls_peer { TLS_PEER_ANY, TLS_PEER_MAY, TLS_PEER_MUST };

/* Certificates, keys and lists of revoked certificates in one file: PEM, in any
 * order, PKCS12, or one of them as DER. */
struct tls_store {
    const char *file;           /* NULL: none */
    const char *password;       /* NULL: none */
    const char *other_password; /* tried when that one is wrong; NULL: none */
    const char *name; /* what messages call it, such as a key of zoo.cfg;
                         NULL: only the file */
};

enum tls_versions { TLS_1_2_AND_1_3, TLS_1_2, TLS_1_3 };

struct tls_settings {
    bool server; /* this end accepts connections */
    bool hosted; /* runs in a program that may fork or exit at any time */
    struct tls_store own; /* our certificate, its chain and its key */
    const char *own_key;  /* PEM file with the key; NULL: it is in own */
    struct tls_store
        trust; /* authorities that we trust; file NULL: the system's */
    /* The lists of revoked certificates of all authorities concerned; file
     * NULL: revoked ones are accepted. */
    struct tls_store revoked;
    enum tls_peer peer;
    enum tls_versions versions;
    bool cheap; /* only key exchanges that cost little: without P-384 */
    /* Cipher suites as Java or OpenSSL names them, separated by commas; NULL:
     * OpenSSL's. Without one for a version, that version is off. */
    const char *ciphers;
    const char *ciphers_name; /* what messages call them; or NULL */
};

/* ERR_INVALID: why says it in one line, with the file. */
int tls_context_create(const struct tls_settings *settings,
                       struct tls_context **context, struct buf *why);
/* Frees OpenSSL's state of the calling thread. A thread that may have used a
 * hosted context calls this before it exits. */
void tls_thread_finish(void);
/* ERR_INVALID: why names the cipher suite that is unknown. */
int tls_ciphers_check(const char *ciphers, struct buf *why);
/* Gives another one like it, for a thread or an object of its own. */
struct tls_context *tls_context_copy(const struct tls_context *context);
void tls_context_destroy(struct tls_context *context); /* NULL is fine */
/* In how many whole days our own certificate expires; -1: it has. The context
 * must have one. */
int tls_context_days_left(const struct tls_context *context);

/* Does not take the socket over. host: the name or address that a server's
 * certificate must have; NULL: any. */
struct tls_stream *tls_stream_create(const struct tls_context *context, int fd,
                                     const char *host);
/* Sends close_notify if the socket takes it at once. NULL is fine. */
void tls_stream_destroy(struct tls_stream *stream);

/* Goes on with the handshake. 0: it is done; ERR_BUSY: it waits for the socket;
 * ERR_CLOSED: it failed, see tls_reason(). tls_recv() and tls_send() do this
 * too: a caller that need not know when it is done may leave it out. */
int tls_handshake(struct tls_stream *stream);
/* Fewer bytes than size: the stream holds no more. */
ssize_t tls_recv(struct tls_stream *stream, void *bytes, size_t size);
/* What it takes it will send, and needs no second call with the same bytes. */
ssize_t tls_send(struct tls_stream *stream, const void *bytes, size_t size);
/* Like tls_send(), but buffers the encrypted bytes until tls_flush(), so that
 * several calls can share one send(). Each call completes a TLS record after
 * the last byte that it accepts. The stream is flushed early only when its
 * output buffer is full. */
ssize_t tls_encrypt(struct tls_stream *stream, const void *bytes, size_t size);
/* Sends what the stream still holds. 0, or -1 with errno. */
int tls_flush(struct tls_stream *stream);
/* Received bytes are in the stream: call tls_recv(), as no poll will say so. */
bool tls_has_input(const struct tls_stream *stream);
/* Bytes wait for the socket: call tls_flush() when it is writable. */
bool tls_has_output(const struct tls_stream *stream);
/* Bytes of memory that such output takes. */
size_t tls_memory(const struct tls_stream *stream);

/* After the handshake. Has the other end shown a certificate for this name or
 * address? */
bool tls_peer_matches(const struct tls_stream *stream, const char *host);

/* Which part of the other end's certificate is its id, by ZooKeeper's rules:
 * the one alternative name of this type that fits the expression match, and of
 * it what a group of the expression extract finds; else the subject. */
struct tls_id_rule;
enum tls_id_type { TLS_SUBJECT, TLS_EMAIL = 1, TLS_DNS = 2, TLS_URI = 6 };
/* An expression is one of POSIX (extended); NULL: all. ERR_INVALID: why says
 * what is wrong with it, without its name. */
int tls_id_rule_create(enum tls_id_type type, const char *match,
                       const char *extract, size_t group,
                       struct tls_id_rule **rule, struct buf *why);
void tls_id_rule_destroy(struct tls_id_rule *rule); /* NULL is fine */
/* Appends the id, the subject as Java prints it; rule NULL: always that. Where
 * Java 25 and those before print it differently both are there, with UTF8_NEVER
 * between them. False: the other end has shown no certificate, or one without a
 * name. */
bool tls_peer_id(const struct tls_stream *stream,
                 const struct tls_id_rule *rule, struct buf *id);

/* The same bytes at both ends of this connection, and at no other's: what is
 * proven with them cannot be passed on (RFC 9266). */
#define TLS_BINDING_SIZE 32
void tls_binding(struct tls_stream *stream, uint8_t binding[TLS_BINDING_SIZE]);

/* Why a call failed: text that lives as long as the stream. */
const char *tls_reason(const struct tls_stream *stream);

#endif
