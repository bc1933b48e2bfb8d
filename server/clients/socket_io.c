/* Performs the TLS handshake of a client socket, and writes to the socket with
 * or without TLS. */
#include <errno.h>
#include <sys/socket.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "io/tls/tls.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

/* Time spent on handshakes per wake-up. One handshake takes 250 to 450
 * microseconds. */
#define HANDSHAKE_US 1000
#define TLS_HANDSHAKE 0x16 /* the first byte that a TLS client sends */
/* The number of unfinished TLS handshakes may be this many times the configured
 * handshake limit, because most of them are waiting for the client and use no
 * CPU. */
#define UNFINISHED_FACTOR 10
/* Maximum length of a client's identity, which is included in every request
 * forwarded to another server. */
#define ID_MAX ((size_t)4096)
/* Limit one write to a few milliseconds of encryption. */
#define ENCRYPT_BYTES_MAX ((size_t)512 * 1024)
#define ENCRYPT_FRAMES_MAX 2048

/* Peeks at the first bytes to decide between TLS and plaintext. Returns
 * ERR_BUSY if none have arrived, or ERR_CLOSED if the socket was closed. */
static int detect_protocol(struct client_socket *sock)
{
    uint8_t first[4];
    ssize_t got = recv(sock->stream.fd, first, sizeof(first), MSG_PEEK);
    const char *who;

    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return ERR_BUSY;
    }
    if (got <= 0) {
        client_socket_close(sock, NULL);
        return ERR_CLOSED;
    }
    if (first[0] == TLS_HANDSHAKE) {
        sock->protocol = SOCKET_TLS;
    } else if (sock->protocol == SOCKET_EITHER) {
        sock->protocol = SOCKET_PLAIN;
    } else {
        who = got < (ssize_t)sizeof(first)
                  ? NULL
                  : client_socket_wrong_protocol(bytes_load32(first));
        sock->sockets->total->tls_failed++;
        client_socket_refuse(
            sock, who != NULL
                      ? who
                      : "client does not use TLS, which this port requires");
        return ERR_CLOSED;
    }
    return 0;
}

void client_socket_end_handshake(struct client_socket *sock)
{
    tls_context_destroy(sock->context);
    sock->context = NULL;
    if (!list_empty(&sock->unfinished)) {
        list_remove(&sock->unfinished);
        sock->sockets->unfinished_count--;
        sock->sockets->total->tls_pending--;
    }
}

static int fail_handshake(struct client_socket *sock, const char *reason)
{
    sock->sockets->total->tls_failed++;
    net_log_tls_refused(&sock->from, reason);
    client_socket_close(sock, "the TLS handshake failed");
    return ERR_CLOSED;
}

/* Starts a TLS handshake. If too many are unfinished, closes the oldest,
 * because each one uses memory and its client may never complete it. */
static void begin_tls_handshake(struct client_socket *sock)
{
    struct client_sockets *sockets = sock->sockets;
    uint32_t most = sockets->config->tls_handshakes_max;

    if (most != 0 && sockets->unfinished_count / UNFINISHED_FACTOR >= most) {
        (void)fail_handshake(
            LIST_ENTRY(sockets->unfinished.next, struct client_socket,
                       unfinished),
            "too many pending TLS handshakes; closing the oldest");
    }
    list_push_back(&sockets->unfinished, &sock->unfinished);
    sockets->unfinished_count++;
    sockets->total->tls_pending++;
    sock->stream.tls = tls_stream_create(sock->context, sock->stream.fd, NULL);
}

static int step_tls_handshake(struct client_socket *sock)
{
    int err;

    if (sock->stream.tls == NULL) {
        begin_tls_handshake(sock);
    }
    err = tls_handshake(sock->stream.tls);
    return err == 0 || err == ERR_BUSY
               ? err
               : fail_handshake(sock, tls_error_message(sock->stream.tls));
}

/* Extracts the client's identity from its certificate, if it presented one, and
 * verifies the client's address if that is configured. */
static int identify_tls_client(struct client_socket *sock, struct buf *id)
{
    const struct config_tls *config = &sock->sockets->config->client_tls;
    char address[64];
    struct tls_fingerprint key;

    if (tls_peer_fingerprint(sock->stream.tls, &key)) {
        sock->key = MEM_NEW(struct tls_fingerprint);
        *sock->key = key;
    }
    (void)tls_peer_id(sock->stream.tls, sock->sockets->ids,
                      id); /* On failure, id stays empty. */
    if (id->len > ID_MAX) {
        return fail_handshake(sock,
                              "the name in the client certificate is too long");
    }
    if (!config->check_client_name ||
        (id->len == 0 && config->client_auth != TLS_PEER_MUST)) {
        return 0;
    }
    net_address_format(sock->from.key, address, sizeof(address));
    return tls_peer_matches(sock->stream.tls, address)
               ? 0
               : fail_handshake(sock, "the client certificate does not match "
                                      "the client's address");
}

static void continue_handshake(struct client_socket *sock)
{
    int err = sock->stream.tls == NULL ? detect_protocol(sock) : 0;
    struct buf id = {0};

    if (err == 0 && sock->protocol == SOCKET_TLS) {
        err = step_tls_handshake(sock);
        if (err == 0) {
            err = identify_tls_client(sock, &id);
        }
    }
    if (err == ERR_BUSY) {
        client_socket_update_events(sock);
    } else if (err == 0) {
        client_socket_end_handshake(sock);
        sock->opened = true;
        client_socket_detach(sock);
        client_socket_notify(sock, CONN_OPENED, buf_bytes(&id));
    }
    buf_deinit(&id);
}

/* Advances handshakes in progress before starting new ones. Under overload,
 * some clients then connect in time instead of all of them timing out. */
void client_sockets_handshake(struct client_sockets *sockets)
{
    int64_t until_us = 0;

    while (!list_empty(&sockets->handshaking) ||
           !list_empty(&sockets->waiting)) {
        struct list *next = !list_empty(&sockets->handshaking)
                                ? sockets->handshaking.next
                                : sockets->waiting.next;
        int64_t now_us = clock_monotonic_us();

        until_us = until_us == 0 ? now_us + HANDSHAKE_US : until_us;
        if (now_us > until_us) {
            return;
        }
        list_remove(next);
        continue_handshake(LIST_ENTRY(next, struct client_socket, ready));
    }
}

/* Updates the client's memory usage to include encrypted output that is still
 * unsent. */
static void account_tls_memory(struct client_socket *sock)
{
    size_t now = tls_output_buffer_size(sock->stream.tls);

    if (now != sock->encrypted) {
        client_socket_sub_memory(sock, sock->encrypted);
        client_socket_add_memory(sock, now);
        sock->encrypted = now;
    }
}

/* Advances the position through the given bytes, stopping at the end of the
 * current frame. Returns the number of bytes consumed. */
static size_t advance_in_frame(struct frame_position *position,
                               struct slice bytes)
{
    size_t passed = 0, body;

    while (position->length_bytes < sizeof(uint32_t)) {
        if (passed == bytes.len) {
            return passed;
        }
        position->left = position->left << 8 | bytes.ptr[passed++];
        position->length_bytes++;
    }
    body = min_size(position->left, bytes.len - passed);
    position->left -= (uint32_t)body;
    if (position->left == 0) {
        position->length_bytes = 0;
    }
    return passed + body;
}

/* Encrypts bytes up to the end of the current frame, so that no TLS record
 * contains parts of two frames. kazoo and Apache's C client read one frame each
 * time select() or poll() reports input. A second frame in the same record
 * would stay in OpenSSL's buffer, where these calls cannot see it. */
static ssize_t encrypt_frame(struct client_socket *sock, struct slice bytes)
{
    struct frame_position ahead = sock->encrypting;
    ssize_t taken;

    if (sock->got_command) { /* The reply to a four-letter command has no
                                frames. */
        return tls_encrypt(sock->stream.tls, bytes.ptr, bytes.len);
    }
    taken = tls_encrypt(sock->stream.tls, bytes.ptr,
                        advance_in_frame(&ahead, bytes));
    if (taken > 0) {
        (void)advance_in_frame(&sock->encrypting,
                               slice_make(bytes.ptr, (size_t)taken));
    }
    return taken;
}

/* Encrypts pieces until the socket is full or the limits for one write are
 * reached. Returns the number of bytes accepted. If none were accepted, returns
 * -1 and sets errno. */
static ssize_t encrypt_pieces(struct client_socket *sock,
                              const struct iovec *pieces, int count)
{
    size_t total = 0, frames = 0;

    for (int i = 0; i < count; i++) {
        struct slice rest = slice_make(pieces[i].iov_base, pieces[i].iov_len);

        while (rest.len > 0) {
            ssize_t taken = encrypt_frame(sock, rest);

            if (taken <= 0) {
                return total > 0 ? (ssize_t)total : taken;
            }
            total += (size_t)taken;
            if (total >= ENCRYPT_BYTES_MAX || ++frames == ENCRYPT_FRAMES_MAX) {
                return (ssize_t)total;
            }
            rest = slice_after(rest, (size_t)taken);
        }
    }
    return (ssize_t)total;
}

static ssize_t send_tls(struct client_socket *sock, const struct iovec *pieces,
                        int count)
{
    ssize_t taken;

    if (tls_has_output(sock->stream.tls) && tls_flush(sock->stream.tls) < 0) {
        return -1;
    }
    taken = encrypt_pieces(sock, pieces, count);
    if (taken < 0 || (tls_flush(sock->stream.tls) < 0 && errno != EAGAIN)) {
        return -1;
    }
    account_tls_memory(sock);
    return taken;
}

ssize_t client_socket_send(struct client_socket *sock,
                           const struct iovec *pieces, int count)
{
    if (sock->stream.tls != NULL) {
        return send_tls(sock, pieces, count);
    }
    return count == 1 ? send(sock->stream.fd, pieces[0].iov_base,
                             pieces[0].iov_len, MSG_NOSIGNAL)
                      : writev(sock->stream.fd, pieces, count);
}

bool client_socket_flush_tls(struct client_socket *sock)
{
    bool works = true;

    if (stream_has_output(&sock->stream)) {
        works = tls_flush(sock->stream.tls) == 0 || errno == EAGAIN ||
                errno == EINTR;
        account_tls_memory(sock);
    }
    return works;
}
