/* Tests whether a port accepts only TLS. */
#include "admin/tls_probe.h"

#include "base/clock.h"
#include "base/err.h"
#include "client-lib/auth/secure.h"
#include "client-lib/net/four_letter.h"
#include "io/blocking.h"

#define TIMEOUT_MS 1000
#define ADDRESSES_MAX 4 /* per host name */
#define TLS_ALERT 21    /* the first byte of a record that reports an error */

/* Returns true if the server completes a handshake or rejects it with a TLS
 * error, as it does with TLS 1.2 if it requires a client certificate. */
static bool speaks_tls(const struct host_address *address)
{
    struct wait_limit limit = {.deadline_ms = clock_monotonic_ms() + TIMEOUT_MS,
                               .stop_fd = -1};
    struct corral_options options = {.tls = CORRAL_TLS_INSECURE};
    struct secure *secure;
    struct stream stream;
    bool speaks = false;
    char text[200];

    if (secure_create(&options, &secure) != CORRAL_OK) {
        return false;
    }
    if (blocking_connect(&stream, &address->addr, address->len, 0, limit) ==
        0) {
        int err;

        stream.tls =
            secure_create_stream(secure, stream.fd, address->name->name);
        err = blocking_handshake(&stream, limit);
        speaks = err == 0 ||
                 (err == ERR_IO &&
                  failure_from_tls(stream.tls, text, sizeof(text)).cause ==
                      FAILURE_TLS);
    }
    stream_close(&stream);
    secure_release(secure);
    return speaks;
}

/* Tries plaintext first, because a port can accept both protocols. Servers
 * reply to srvr even without a quorum. The newline completes the five bytes for
 * which ZooKeeper's TLS port waits. */
static enum tls_probe_result probe_address(const struct host_address *address)
{
    struct four_letter_server server = {.address = address};
    struct buf reply = {0};
    struct failure why;
    int err = four_letter_send(&server, "srvr\n", TIMEOUT_MS, &reply, &why);
    bool rejected = reply.len > 0 ? reply.data[0] == TLS_ALERT
                                  : err == 0 || why.cause == FAILURE_CLOSED;

    buf_deinit(&reply);
    if (err != 0 && why.cause == FAILURE_REFUSED) {
        return TLS_PROBE_NO_SERVER;
    }
    return rejected && speaks_tls(address) ? TLS_PROBE_REQUIRED
                                           : TLS_PROBE_OTHER;
}

enum tls_probe_result tls_probe_host(const struct host_name *name)
{
    struct host_address addresses[ADDRESSES_MAX];
    int error;
    size_t count =
        hosts_resolve(name, AF_UNSPEC, addresses, ADDRESSES_MAX, &error);
    enum tls_probe_result result =
        count > 0 ? TLS_PROBE_NO_SERVER : TLS_PROBE_OTHER;

    for (size_t i = 0; i < count && result == TLS_PROBE_NO_SERVER; i++) {
        addresses[i].name = name;
        result = probe_address(&addresses[i]);
    }
    return result;
}

bool tls_probe_all_require_tls(const char *text)
{
    const struct host_name *names;
    struct hosts *hosts;
    bool found = false;
    const char *why;
    size_t count;

    if (hosts_create(text, &hosts, &why) != 0) {
        return false;
    }
    names = hosts_names(hosts, &count);
    for (size_t i = 0; i < count; i++) {
        enum tls_probe_result result = tls_probe_host(&names[i]);

        if (result == TLS_PROBE_OTHER) {
            found = false;
            break;
        }
        found = found || result == TLS_PROBE_REQUIRED;
    }
    hosts_destroy(hosts);
    return found;
}
