/* Implements a TLS connection with the interface of a non-blocking socket. */
#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/tls/tls_internal.h"

/* Limit on the encrypted bytes that are buffered for one send(). */
#define OUTPUT_MAX ((size_t)64 * 1024)
#define NAME_SIZE 256 /* a host name has at most 253 characters */

#define PEER_CLOSED "the other end closed the connection"

struct tls_stream {
    SSL *ssl; /* NULL if OpenSSL was shut down before the stream was created */
    char *host; /* host that the peer's certificate must match, or NULL */
    struct shared_revoked *revoked; /* may be NULL */
    int fd;
    bool hosted;
    bool established; /* application data has been received */
    /* Encrypted output. The bytes from offset out_at onward are not sent
     * yet. */
    struct buf out;
    size_t out_at;
    bool ended;        /* the peer has closed its socket */
    bool drained;      /* the buffered input is not a complete record */
    int error;         /* errno of a socket error, or 0 */
    int cause;         /* see tls_error_number() */
    struct buf reason; /* NUL-terminated error message, or empty */
};

/* A custom BIO, used because OpenSSL's socket BIO raises SIGPIPE, which could
 * kill a program that uses the client library. Writes always succeed, because
 * they are buffered until tls_flush(). */
static BIO_METHOD *method;
static pthread_once_t method_once = PTHREAD_ONCE_INIT;

/* Clears the thread's error queue, which SSL_get_error() consults. Checks the
 * queue first, because clearing even an empty queue takes as long as decrypting
 * a small record. */
static void clear_openssl_errors(void)
{
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
}

static int bio_write(BIO *bio, const char *bytes, int size)
{
    struct tls_stream *stream = BIO_get_data(bio);

    buf_append(&stream->out, slice_make(bytes, (size_t)size));
    return size;
}

static int bio_read(BIO *bio, char *bytes, int size)
{
    struct tls_stream *stream = BIO_get_data(bio);
    ssize_t got = recv(stream->fd, bytes, (size_t)size, 0);

    BIO_clear_retry_flags(bio);
    stream->ended = got == 0;
    /* OpenSSL calls this function only when it lacks a complete record. If the
     * socket has no data either, nothing is left to decrypt. */
    stream->drained = got <= 0;
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        BIO_set_retry_read(bio);
    } else if (got < 0) {
        stream->error = errno;
    }
    return (int)got;
}

static long bio_control(BIO *bio, int command, long number, void *arg)
{
    const struct tls_stream *stream = BIO_get_data(bio);

    (void)number;
    (void)arg;
    return command == BIO_CTRL_FLUSH ||
           (command == BIO_CTRL_EOF && stream->ended);
}

static void create_bio_method(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK,
                          "corral socket");
    CHECK(method != NULL);
    CHECK(BIO_meth_set_write(method, bio_write) == 1);
    CHECK(BIO_meth_set_read(method, bio_read) == 1);
    CHECK(BIO_meth_set_ctrl(method, bio_control) == 1);
}

/* Parses host as an IP address. Returns the length of the address in bytes, or
 * 0 if host is a name. */
static size_t parse_ip_address(const char *host, uint8_t address[16])
{
    return inet_pton(AF_INET, host, address) == 1    ? 4
           : inet_pton(AF_INET6, host, address) == 1 ? 16
                                                     : 0;
}

/* Returns the host name without a trailing dot, as it appears in certificates
 * (RFC 6066, section 3). Returns "." for an empty name, so that it matches
 * nothing; OpenSSL would treat an empty name as matching any host. */
static const char *strip_trailing_dot(const char *host, char name[NAME_SIZE])
{
    size_t len = strlen(host);

    if (len == 0) {
        return ".";
    }
    if (len == 1 || len > NAME_SIZE || host[len - 1] != '.') {
        return host;
    }
    memcpy(name, host, len - 1);
    name[len - 1] = '\0';
    return name;
}

static void set_expected_host(SSL *ssl, const char *host)
{
    char name[NAME_SIZE];
    uint8_t address[16];
    size_t len = parse_ip_address(host, address);

    if (len > 0) {
        CHECK(X509_VERIFY_PARAM_set1_ip(SSL_get0_param(ssl), address, len) ==
              1);
        return;
    }
    host = strip_trailing_dot(host, name);
    if (X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl), host, 0) != 1) {
        /* OpenSSL 4 rejects a malformed name. Expect a reserved name (RFC 2606)
         * instead, so that the verification fails. */
        ERR_clear_error();
        CHECK(X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl), "name.invalid",
                                          0) == 1);
    }
    /* The OpenSSL macro does not accept a const string. */
    (void)SSL_set_tlsext_host_name(ssl, (char *)(uintptr_t)host);
}

static void create_ssl(struct tls_stream *stream,
                       const struct tls_context *context, const char *host)
{
    BIO *bio;

    CHECK(pthread_once(&method_once, create_bio_method) == 0);
    bio = BIO_new(method);
    stream->ssl = SSL_new(context->ssl);
    if (stream->ssl == NULL && OPENSSL_init_crypto(0, NULL) != 1) {
        /* SSL_new() failed because the process is exiting and OpenSSL is
         * shutting down. */
        BIO_free(bio);
        return;
    }
    CHECK(stream->ssl != NULL && bio != NULL);
    stream->revoked = shared_revoked_ref(context->revoked);
    if (stream->revoked != NULL) {
        CHECK(SSL_set_app_data(stream->ssl, stream->revoked) == 1);
    }
    BIO_set_data(bio, stream);
    BIO_set_init(bio, 1);
    SSL_set_bio(stream->ssl, bio, bio);
    if (host != NULL) {
        set_expected_host(stream->ssl, host);
    }
    if (context->server) {
        SSL_set_accept_state(stream->ssl);
    } else {
        SSL_set_connect_state(stream->ssl);
    }
}

struct tls_stream *tls_stream_create(const struct tls_context *context, int fd,
                                     const char *host)
{
    struct tls_stream *stream = MEM_NEW(struct tls_stream);

    stream->fd = fd;
    stream->host = host != NULL ? mem_copy_text(host) : NULL;
    stream->hosted = context->hosted;
    if (host_enter_openssl(stream->hosted)) {
        create_ssl(stream, context, host);
    }
    host_leave_openssl(stream->hosted);
    return stream;
}

/* Sets the stream's error message. If text is NULL, OpenSSL's error is used. */
static void set_error(struct tls_stream *stream, int cause, const char *text)
{
    stream->cause = cause;
    buf_clear(&stream->reason);
    if (text != NULL) {
        buf_append_text(&stream->reason, text);
    } else {
        errors_describe_and_clear(NULL, &stream->reason);
    }
    buf_append(&stream->reason, slice_make("", 1));
}

/* Calls host_enter_openssl(), and returns false with errno set if the stream
 * can no longer be used. After OpenSSL's cleanup, an established stream still
 * has the ciphers that it needs, so an atexit() handler can close its session.
 */
static bool enter_openssl(struct tls_stream *stream)
{
    if ((host_enter_openssl(stream->hosted) && stream->ssl != NULL) ||
        stream->established) {
        return true;
    }
    set_error(stream, EPROTO, HOST_EXITING);
    errno = EPROTO;
    return false;
}

bool tls_has_output(const struct tls_stream *stream)
{
    return stream->out_at < stream->out.len;
}

/* Returns true if send() failed because the server closed a new connection, and
 * the server's last message is still unread. In TLS 1.3, a client begins to
 * write before the server has checked its certificate, so that message is
 * usually an alert that explains the rejection. Preserves errno. */
static bool has_unread_rejection(const struct tls_stream *stream)
{
    int error = errno;
    uint8_t byte;
    bool unread = (error == ECONNRESET || error == EPIPE) &&
                  !stream->established && !SSL_is_server(stream->ssl) &&
                  recv(stream->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;

    errno = error;
    return unread;
}

int tls_flush(struct tls_stream *stream)
{
    while (tls_has_output(stream)) {
        ssize_t sent = send(stream->fd, stream->out.data + stream->out_at,
                            stream->out.len - stream->out_at, MSG_NOSIGNAL);

        if (sent < 0 && errno == EINTR) {
            continue;
        }
        if (sent < 0 && has_unread_rejection(stream)) {
            break; /* Discard the output. tls_recv() will report the failure. */
        }
        if (sent < 0) {
            if (errno != EAGAIN) {
                stream->error = errno;
                set_error(stream, stream->error, errno_text(stream->error));
                errno = stream->error;
            }
            return -1;
        }
        stream->out_at += (size_t)sent;
    }
    buf_deinit(&stream->out);
    stream->out_at = 0;
    return 0;
}

void tls_stream_abandon(struct tls_stream *stream)
{
    set_error(stream, ECONNABORTED, "the connection was abandoned");
}

void tls_stream_destroy(struct tls_stream *stream)
{
    if (stream == NULL) {
        return;
    }
    if (host_enter_openssl(stream->hosted) && stream->ssl != NULL) {
        if (stream->reason.len == 0 && SSL_is_init_finished(stream->ssl)) {
            (void)SSL_shutdown(stream->ssl);
            (void)tls_flush(stream);
        }
        clear_openssl_errors();
        SSL_free(stream->ssl);
    }
    host_leave_openssl(stream->hosted);
    buf_deinit(&stream->out);
    buf_deinit(&stream->reason);
    shared_revoked_release(stream->revoked);
    mem_free(stream->host);
    mem_free(stream);
}

/* Sets the error message for a peer certificate that failed verification. */
static void set_verification_error(struct tls_stream *stream)
{
    long why = SSL_get_verify_result(stream->ssl);
    struct buf text = {0};

    buf_append_text(
        &text, why == X509_V_ERR_CERT_HAS_EXPIRED
                   ? "the other end's certificate has expired"
               : why == VERIFY_NOT_A_SERVER
                   ? "the other end's certificate is not a server certificate "
                     "(it lacks the extended key usage serverAuth)"
                   : X509_verify_cert_error_string(why));
    if (stream->host != NULL && (why == X509_V_ERR_IP_ADDRESS_MISMATCH ||
                                 why == X509_V_ERR_HOSTNAME_MISMATCH)) {
        buf_printf(&text,
                   ": the other end's certificate is not valid for %s (reissue "
                   "it, or use an address that it lists)",
                   stream->host);
    }
    set_error(stream, why == X509_V_ERR_CERT_HAS_EXPIRED ? EKEYEXPIRED : EPROTO,
              buf_text(&text));
    buf_deinit(&text);
}

/* Sets the error message for the alert "certificate expired", which OpenSSL
 * also sends if the CRL for a valid certificate has expired. */
static void set_expiry_error(struct tls_stream *stream)
{
    const X509 *own = SSL_get_certificate(stream->ssl);
    bool valid = own != NULL &&
                 ASN1_TIME_cmp_time_t(X509_get0_notAfter(own), time(NULL)) > 0;

    set_error(
        stream, valid ? EPROTO : EKEYEXPIRED,
        valid ? "the other end's CRL or a CA has expired, or its clock is wrong"
              : NULL);
}

/* Translates the result of a failed OpenSSL call. Returns 0 at the end of the
 * stream, and otherwise -1 with errno set. */
static int translate_ssl_error(struct tls_stream *stream, int returned)
{
    int error = SSL_get_error(stream->ssl, returned);

    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
        errno = EAGAIN;
        return -1;
    }
    /* The socket reports a reset once, and the end of the stream afterwards. */
    if (error == SSL_ERROR_ZERO_RETURN &&
        !(stream->ended && stream->error == ECONNRESET)) {
        return 0;
    }
    if (stream->error != 0) {
        set_error(stream, stream->error, errno_text(stream->error));
        errno = stream->error;
        return -1;
    }
    if (ERR_peek_error() == 0) {
        set_error(stream, ECONNRESET, "the other end broke off the connection");
    } else if (ERR_GET_REASON(ERR_peek_last_error()) ==
               SSL_R_CERTIFICATE_VERIFY_FAILED) {
        set_verification_error(stream);
    } else if (ERR_GET_REASON(ERR_peek_error()) ==
               SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED) {
        set_expiry_error(stream);
    } else {
        set_error(stream, EPROTO, NULL);
    }
    clear_openssl_errors();
    errno = EPROTO;
    return -1;
}

static int continue_handshake(struct tls_stream *stream)
{
    int done, result = 0;

    if (SSL_is_init_finished(stream->ssl)) {
        return 0;
    }
    clear_openssl_errors();
    done = SSL_do_handshake(stream->ssl);
    if (done != 1) {
        result = translate_ssl_error(stream, done);
        if (result == 0) {
            set_error(stream, ECONNRESET,
                      SSL_is_server(stream->ssl) ? PEER_CLOSED
                                                 : PEER_CLOSED
                          " (check that the port uses TLS)");
        }
        result = result < 0 && errno == EAGAIN ? ERR_BUSY : ERR_CLOSED;
    }
    (void)tls_flush(stream); /* Flush even on failure, to send the alert. */
    return result;
}

int tls_handshake(struct tls_stream *stream)
{
    int result =
        enter_openssl(stream) ? continue_handshake(stream) : ERR_CLOSED;

    host_leave_openssl(stream->hosted);
    return result;
}

static ssize_t decrypt_records(struct tls_stream *stream, void *bytes,
                               size_t size)
{
    size_t got = 0;

    clear_openssl_errors();
    do {
        size_t part = 0;
        int ok =
            SSL_read_ex(stream->ssl, (uint8_t *)bytes + got, size - got, &part);

        if (ok != 1) {
            int result = got > 0 ? 0 : translate_ssl_error(stream, ok);
            int error = errno;

            /* Send any handshake messages or alert that the read produced. */
            (void)tls_flush(stream);
            errno = error;
            return got > 0 ? (ssize_t)got : result;
        }
        got += part;
    } while (got < size && SSL_has_pending(stream->ssl));
    return (ssize_t)got;
}

ssize_t tls_recv(struct tls_stream *stream, void *bytes, size_t size)
{
    ssize_t got =
        enter_openssl(stream) ? decrypt_records(stream, bytes, size) : -1;

    host_leave_openssl(stream->hosted);
    stream->established |= got > 0;
    return got;
}

static ssize_t encrypt_records(struct tls_stream *stream, const void *bytes,
                               size_t size)
{
    size_t taken = 0;

    if (stream->out.len >= OUTPUT_MAX && tls_flush(stream) < 0) {
        return -1;
    }
    clear_openssl_errors();
    while (taken < size && stream->out.len < OUTPUT_MAX) {
        size_t part = 0, left = size - taken;
        int ok = SSL_write_ex(stream->ssl, (const uint8_t *)bytes + taken,
                              min_size(left, OUTPUT_MAX), &part);

        if (ok != 1) {
            int result = taken > 0 ? 0 : translate_ssl_error(stream, ok);
            int error = errno;

            (void)tls_flush(stream);
            errno = error;
            return taken > 0 ? (ssize_t)taken : result;
        }
        taken += part;
    }
    return (ssize_t)taken;
}

ssize_t tls_encrypt(struct tls_stream *stream, const void *bytes, size_t size)
{
    ssize_t taken =
        enter_openssl(stream) ? encrypt_records(stream, bytes, size) : -1;

    host_leave_openssl(stream->hosted);
    return taken;
}

ssize_t tls_send(struct tls_stream *stream, const void *bytes, size_t size)
{
    ssize_t taken;

    if (tls_has_output(stream) && tls_flush(stream) < 0) {
        return -1;
    }
    taken = tls_encrypt(stream, bytes, size);
    if (taken > 0 && tls_flush(stream) < 0 && errno != EAGAIN) {
        return -1;
    }
    return taken;
}

bool tls_has_input(const struct tls_stream *stream)
{
    return !stream->drained && stream->ssl != NULL &&
           SSL_has_pending(stream->ssl) == 1;
}

size_t tls_output_buffer_size(const struct tls_stream *stream)
{
    return stream->out.capacity;
}

static bool certificate_matches(X509 *certificate, const char *host)
{
    uint8_t address[16];
    size_t len = parse_ip_address(host, address);
    char name[NAME_SIZE];

    if (certificate == NULL) {
        return false;
    }
    host = strip_trailing_dot(host, name);
    return len > 0
               ? X509_check_ip(certificate, address, len, 0) == 1
               : X509_check_host(certificate, host, strlen(host), 0, NULL) == 1;
}

bool tls_peer_matches(const struct tls_stream *stream, const char *host)
{
    return certificate_matches(SSL_get0_peer_certificate(stream->ssl), host);
}

bool tls_peer_fingerprint(const struct tls_stream *stream,
                          struct tls_fingerprint *key)
{
    const X509 *certificate = SSL_get0_peer_certificate(stream->ssl);

    if (certificate != NULL) {
        *key = tls_fingerprint_of(certificate);
    }
    return certificate != NULL;
}

bool tls_peer_is_revoked(const struct tls_stream *stream,
                         const struct tls_context *context)
{
    struct tls_fingerprint key;

    return stream != NULL && tls_context_revoked(context)->count > 0 &&
           tls_peer_fingerprint(stream, &key) &&
           tls_revoked_contains(tls_context_revoked(context), key);
}

bool tls_own_certificate_matches(const struct tls_stream *stream,
                                 const char *host)
{
    /* OpenSSL treats a leading dot as a wildcard for subdomains. */
    return *host != '.' &&
           certificate_matches(SSL_get_certificate(stream->ssl), host);
}

bool tls_context_matches(const struct tls_context *context, const char *host)
{
    return certificate_matches(SSL_CTX_get0_certificate(context->ssl), host);
}

bool tls_peer_id(const struct tls_stream *stream,
                 const struct tls_id_rule *rule, struct buf *id)
{
    const X509 *certificate = SSL_get0_peer_certificate(stream->ssl);
    size_t before = id->len;

    if (certificate != NULL) {
        id_from_certificate(certificate, rule, id);
    }
    /* Reject an empty subject, because it does not identify a client. */
    return id->len > before;
}

void tls_channel_binding(struct tls_stream *stream,
                         uint8_t binding[TLS_BINDING_SIZE])
{
    static const char label[] = "EXPORTER-Channel-Binding";

    CHECK(SSL_export_keying_material(stream->ssl, binding, TLS_BINDING_SIZE,
                                     label, sizeof(label) - 1, NULL, 0,
                                     1) == 1);
}

int tls_error_number(const struct tls_stream *stream)
{
    return stream->cause;
}

const char *tls_error_message(const struct tls_stream *stream)
{
    return stream->reason.len > 0 ? (const char *)stream->reason.data
                                  : "closed";
}
