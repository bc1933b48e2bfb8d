/* Probes another server's election port, and queries its client port. */
#include "server/maintenance/other_server.h"

#include <string.h>

#include "base/clock.h"
#include "io/blocking.h"
#include "io/resolver.h"
#include "proto/server_id.h"
#include "server/config/config.h"

enum { CONNECT_TIMEOUT_MS = 1000, QUERY_TIMEOUT_MS = 2000 };
#define REPLY_SIZE_MAX ((size_t)64 * 1024)

static bool is_listening(const char *host, uint16_t port)
{
    struct addrinfo *found;
    bool listens = false;

    if (resolve(host, port, -1, -1, &found) != 0) {
        return false;
    }
    for (struct addrinfo *at = found; at != NULL && !listens;
         at = at->ai_next) {
        listens = blocking_probe(at->ai_addr, at->ai_addrlen,
                                 CONNECT_TIMEOUT_MS) == 0;
    }
    freeaddrinfo(found);
    return listens;
}

/* Sends hlth to the address. Returns true if the complete reply was received.
 * tls is NULL for plaintext, and name is NULL to skip the host name check. */
static bool send_hlth(const struct addrinfo *address,
                      const struct tls_context *tls, const char *name,
                      struct buf *reply)
{
    const struct wait_limit limit = {
        .deadline_ms = clock_monotonic_ms() + QUERY_TIMEOUT_MS, .stop_fd = -1};
    uint8_t bytes[4096];
    struct stream stream;
    ssize_t result = blocking_connect(&stream, address->ai_addr,
                                      address->ai_addrlen, 0, limit);

    if (result == 0 && tls != NULL) {
        stream.tls = tls_stream_create(tls, stream.fd, name);
        result = blocking_handshake(&stream, limit);
    }
    if (result == 0) {
        result = blocking_send(&stream, SLICE_LITERAL("hlth"), limit);
    }
    buf_clear(reply);
    if (result == 0) {
        while (reply->len < REPLY_SIZE_MAX &&
               (result = blocking_recv(&stream, bytes, sizeof(bytes), limit)) >
                   0) {
            buf_append(reply, slice_make(bytes, (size_t)result));
        }
    }
    stream_close(&stream);
    return result == 0 && reply->len > 0;
}

/* Returns true if the expected server has reported its state on this port. The
 * ID is compared because the port may be a guess. */
static bool query_port(const struct config *config,
                       const struct server_line *line, uint16_t port,
                       const struct tls_context *tls,
                       struct server_state *state)
{
    const char *host = line->client_host != NULL &&
                               !config_is_wildcard_address(line->client_host)
                           ? line->client_host
                           : line->host;
    const char *name = config->client_tls.check_server_name ? line->host : NULL;
    struct addrinfo *found;
    struct buf reply = {0};
    bool answered = false;

    if (port == 0 || resolve(host, port, -1, -1, &found) != 0) {
        return false;
    }
    for (struct addrinfo *at = found; at != NULL && !answered;
         at = at->ai_next) {
        if (send_hlth(at, tls, name, &reply)) {
            state_parse_replies(state, "", NULL, buf_text(&reply));
            answered = state->data.state != DATA_UNKNOWN &&
                       state->number == server_number(line->id);
        }
    }
    freeaddrinfo(found);
    buf_deinit(&reply);
    return answered;
}

/* Assumes that the other server's ports are configured like this server's,
 * except for a client port in its server.N line. */
static bool query_client_ports(const struct config *config,
                               const struct server_line *line,
                               struct server_state *state)
{
    uint16_t port =
        line->client_port != 0 ? line->client_port : config->client_port;
    struct tls_context *tls = NULL;
    struct buf why = {0};
    bool answered = false;

    if (config_clients_may_use_tls(config) &&
        config_tls_create_context(&config->client_tls, false, &tls, &why) ==
            0) {
        answered = query_port(config, line, config->secure_port, tls, state) ||
                   query_port(config, line, port, tls, state);
        tls_context_destroy(tls);
    }
    buf_deinit(&why);
    return answered || query_port(config, line, port, NULL, state);
}

enum other_server_state other_server_query(const struct config *config,
                                           const struct server_line *line,
                                           struct server_state *state)
{
    if (!is_listening(line->host, line->election_port)) {
        return OTHER_SERVER_ABSENT;
    }
    if (!query_client_ports(config, line, state)) {
        return OTHER_SERVER_UNKNOWN;
    }
    if (state->wait_code == WAIT_CODE_NONE ||
        state->wait_code == WAIT_CODE_JOIN_SYNCED ||
        state_is_in_quorum(state)) {
        return OTHER_SERVER_IN_QUORUM;
    }
    return OTHER_SERVER_WITHOUT_QUORUM;
}
