/* TLS support for client connections, connections between servers, HTTP and the
 * client library.
 *
 * A tls_context holds the certificates and verification settings of one
 * endpoint. It is loaded from files, is immutable, and can be used by any
 * thread. To change certificates, create a new context. Streams remain valid
 * after their context is destroyed.
 *
 * A tls_stream is one connection, and must be used by only one thread at a
 * time. It behaves like recv() and send() on a non-blocking socket, including
 * errno, but it can buffer data internally (see tls_has_input() and
 * tls_has_output()). */
#ifndef CORRAL_IO_TLS_TLS_H
#define CORRAL_IO_TLS_TLS_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/buf.h"
#include "io/tls/revoked.h"

struct tls_context;
struct tls_stream;

/* Checks that SHA-1 and SHA-256 are available, since a machine's OpenSSL
 * configuration can disable them. Passwords and shared secrets need them even
 * without TLS. On failure, returns ERR_INVALID with the reason in why. */
int tls_digests_check(struct buf *why);

/* Whether the peer's certificate is not checked at all (ANY), verified if it is
 * presented (MAY), or required and verified (MUST). */
enum tls_peer { TLS_PEER_ANY, TLS_PEER_MAY, TLS_PEER_MUST };

/* A file that contains certificates, keys or certificate revocation lists
 * (CRLs). The format can be PEM in any order, PKCS12, JKS, or a single DER
 * object. */
struct tls_store {
    const char *file;           /* path, or NULL if there is no file */
    const char *password;       /* NULL if there is no password */
    const char *other_password; /* A second password to try, or NULL. */
    /* The name of the setting for error messages, such as a zoo.cfg key. If
     * NULL, messages show only the path. */
    const char *name;
};

/* Writes the certificates that a trust store trusts to fd, in PEM format. On
 * failure, returns ERR_INVALID and appends a one-line reason to why. */
int tls_store_export_trusted(const struct tls_store *store, int fd,
                             struct buf *why);

enum tls_versions { TLS_1_2_AND_1_3, TLS_1_2, TLS_1_3 };

struct tls_settings {
    bool server; /* this end accepts connections */
    /* True if the context is used inside an application that may call fork() or
     * exit() at any time. */
    bool hosted;
    struct tls_store own; /* this endpoint's certificate, chain and key */
    /* A separate PEM file with the private key, or NULL if the key is in the
     * `own` file. */
    const char *own_key;
    /* Whether this endpoint's certificate, and the certificate of a peer that
     * connects to this endpoint, must list the extended key usage serverAuth.
     */
    bool own_is_server, peer_is_server;
    /* The trusted CAs. If the file is NULL, the system's CAs are used. */
    struct tls_store trust;
    /* The CRLs of all CAs involved. If the file is NULL, revocation is not
     * checked. */
    struct tls_store revoked;
    enum tls_peer peer;
    enum tls_versions versions;
    /* If true, a server accepts only the fast key exchanges (X25519 and P-256).
     * Clients ignore this field. */
    bool cheap;
    /* A comma-separated list of cipher suites by their Java or OpenSSL names,
     * or NULL for OpenSSL's defaults. A TLS version for which the list has no
     * suite is disabled. */
    const char *ciphers;
    /* The name of the ciphers setting for error messages, or NULL. */
    const char *ciphers_name;
};

/* Creates a context. On failure, returns ERR_INVALID and appends a one-line
 * reason, including the file name, to why. */
int tls_context_create(const struct tls_settings *settings,
                       struct tls_context **context, struct buf *why);
/* Frees OpenSSL's state of the calling thread. A thread that may have used a
 * hosted context calls this before it exits. */
void tls_thread_cleanup(void);
/* Validates a list of cipher suites. If a suite is unknown, returns ERR_INVALID
 * and names it in why. */
int tls_ciphers_check(const char *ciphers, struct buf *why);
/* Returns a copy of the context for another thread or object to own. The caller
 * must destroy the copy. */
struct tls_context *tls_context_copy(const struct tls_context *context);
void tls_context_destroy(struct tls_context *context); /* accepts NULL */
/* Returns the number of whole days until the context's own certificate expires,
 * or -1 if it has expired. The context must have a certificate. */
int tls_context_days_left(const struct tls_context *context);
/* Returns true if the context's own certificate is valid for this host name or
 * address. */
bool tls_context_matches(const struct tls_context *context, const char *host);
/* Appends the DNS names and IP addresses in the context's own certificate, each
 * followed by a newline. Omits names with wildcards or unusual characters. */
void tls_context_names(const struct tls_context *context, struct buf *names);
/* Returns true if the context's own certificate may authenticate outgoing
 * connections. */
bool tls_context_allows_client_auth(const struct tls_context *context);
/* Returns true if that certificate may authenticate a server. */
bool tls_context_allows_server_auth(const struct tls_context *context);
bool tls_context_is_not_yet_valid(const struct tls_context *context);
struct tls_fingerprint
tls_context_fingerprint(const struct tls_context *context);
/* Verifies the context's certificate chain as a handshake with verifier would,
 * except for the host name. Returns NULL, or a static reason for rejection. */
const char *tls_context_verify(const struct tls_context *context,
                               const struct tls_context *verifier,
                               bool checks_dates);
/* Makes new streams reject these keys, which are copied. Copies of the context
 * are not affected, and no other thread may be using this context. A resumed
 * session is not verified again, so a server must also check the key of each
 * established connection. */
void tls_context_set_revoked(struct tls_context *context,
                             const struct tls_revoked *list);
/* Returns the revoked keys, which belong to the context. */
const struct tls_revoked *
tls_context_revoked(const struct tls_context *context);
/* Returns true if the newest CRL of any CA has expired. The context then
 * rejects all certificates from that CA. */
bool tls_context_crl_has_expired(const struct tls_context *context);
/* Returns true if the context's trust store rejects the context's own
 * certificate because that certificate or one of its CAs has expired. */
bool tls_context_chain_has_expired(const struct tls_context *context);

/* Creates a stream on a socket, without taking ownership of fd. host is the
 * name or address that the server's certificate must match, or NULL to skip
 * that check. */
struct tls_stream *tls_stream_create(const struct tls_context *context, int fd,
                                     const char *host);
/* Frees the stream, after sending close_notify if that is possible without
 * blocking. stream may be NULL. */
void tls_stream_destroy(struct tls_stream *stream);
/* Prevents tls_stream_destroy() from sending close_notify. */
void tls_stream_abandon(struct tls_stream *stream);

/* Continues the handshake. Returns 0 when it is complete, ERR_BUSY if it is
 * waiting for the socket, or ERR_CLOSED on failure (see tls_error_message()).
 * Calling this is optional, because tls_recv() and tls_send() also perform the
 * handshake. */
int tls_handshake(struct tls_stream *stream);
/* Reads like recv(). A result smaller than size means that the stream has no
 * more buffered input. */
ssize_t tls_recv(struct tls_stream *stream, void *bytes, size_t size);
/* Writes like send(). Accepted bytes are sent or buffered, so unlike with
 * SSL_write(), the caller never has to pass them again. */
ssize_t tls_send(struct tls_stream *stream, const void *bytes, size_t size);
/* Like tls_send(), but buffers the encrypted bytes until tls_flush(), so that
 * several calls can share one send(). Each call completes a TLS record after
 * the last byte that it accepts. The stream is flushed early only when its
 * output buffer is full. */
ssize_t tls_encrypt(struct tls_stream *stream, const void *bytes, size_t size);
/* Sends the buffered output. Returns 0, or -1 with errno set. */
int tls_flush(struct tls_stream *stream);
/* Returns true if the stream has buffered input. The caller must then call
 * tls_recv(), because polling the socket will not report that input. */
bool tls_has_input(const struct tls_stream *stream);
/* Returns true if the stream has buffered output. The caller must then call
 * tls_flush() when the socket is writable. */
bool tls_has_output(const struct tls_stream *stream);
/* Returns the allocated size of the output buffer in bytes. */
size_t tls_output_buffer_size(const struct tls_stream *stream);

/* Returns true if the peer's certificate is valid for this host name or
 * address. The handshake must be complete. */
bool tls_peer_matches(const struct tls_stream *stream, const char *host);

/* Gets the peer's key. Returns false if the peer presented no certificate. */
bool tls_peer_fingerprint(const struct tls_stream *stream,
                          struct tls_fingerprint *key);
/* Returns true if the context, which may be newer than the stream, lists the
 * peer's key as revoked. Returns false if stream is NULL. */
bool tls_peer_is_revoked(const struct tls_stream *stream,
                         const struct tls_context *context);

/* Works like tls_peer_matches(), for this endpoint's certificate. */
bool tls_own_certificate_matches(const struct tls_stream *stream,
                                 const char *host);

/* Determines the peer's ID from its certificate, following ZooKeeper's rules.
 * If exactly one subject alternative name of the given type matches the regular
 * expression "match", the ID is the part of that name captured by a group of
 * the regular expression "extract". Otherwise, the ID is the subject. */
struct tls_id_rule;
enum tls_id_type { TLS_SUBJECT, TLS_EMAIL = 1, TLS_DNS = 2, TLS_URI = 6 };
/* Creates a rule. match and extract are POSIX extended regular expressions, and
 * NULL matches everything. If one is invalid, returns ERR_INVALID and appends
 * the reason, without the setting's name, to why. */
int tls_id_rule_create(enum tls_id_type type, const char *match,
                       const char *extract, size_t group,
                       struct tls_id_rule **rule, struct buf *why);
void tls_id_rule_destroy(struct tls_id_rule *rule); /* accepts NULL */
/* Appends the peer's ID to id. If rule is NULL, the ID is always the subject in
 * Java's format. Java 25 changed that format for some subjects. For those, both
 * the old and the new form are appended, separated by UTF8_INVALID_BYTE.
 * Returns false if the peer presented no certificate or one without a name. */
bool tls_peer_id(const struct tls_stream *stream,
                 const struct tls_id_rule *rule, struct buf *id);

/* The channel binding (RFC 9266) is identical at both ends of a connection and
 * unique to that connection. An authentication proof that includes it cannot be
 * relayed to another connection. */
#define TLS_BINDING_SIZE 32
void tls_channel_binding(struct tls_stream *stream,
                         uint8_t binding[TLS_BINDING_SIZE]);

/* Returns the reason for the last failure. The string belongs to the stream. */
const char *tls_error_message(const struct tls_stream *stream);
/* Returns the cause of the last failure: the socket's errno value, ECONNRESET
 * if the peer closed the connection, EKEYEXPIRED if the certificate of either
 * end has expired, or EPROTO for other TLS errors. Returns 0 if there was no
 * failure. */
int tls_error_number(const struct tls_stream *stream);

#endif
