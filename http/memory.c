/* Limits the memory that the listener uses on behalf of clients: received
 * input, unsent output and the data that handlers hold for their responses.
 *
 * When the limit is exceeded, the connection that uses the most memory is
 * closed, and new requests are rejected until its request has released its
 * memory. */
#include "base/clock.h"
#include "base/log.h"
#include "http/http_internal.h"
#include "io/socket.h"

/* When choosing which connection to close to free memory, a connection that was
 * active within the last MOVING_MS counts with only 1/MOVING_SHARE of its
 * memory usage. A large response is normal as long as the client is reading
 * it. */
#define MOVING_MS 1000
#define MOVING_SHARE 16

#define UPLOAD_MAX ((size_t)32 << 20)

/* Updates the recorded usage, because the kernel's buffers drain unnoticed. */
static void measure_all_conns(struct http *http)
{
    LIST_EACH (&http->conns, at, after) {
        struct http_conn *conn = LIST_ENTRY(at, struct http_conn, link);

        if (conn->kernel_bytes > 0) {
            /* The difference wraps around if the memory has shrunk. */
            size_t added = socket_memory(conn->stream.fd) - conn->kernel_bytes;

            conn->kernel_bytes += added;
            conn->held += added;
            http->held += added;
        }
    }
}

static size_t conn_memory_usage(const struct http_conn *conn)
{
    return conn->held + (conn->request == NULL ? 0 : conn->request->held);
}

/* Returns the connection that uses the most memory, or NULL if there is none.
 * Stores the total usage of all connections that have not failed in *held. */
static struct http_conn *find_largest_conn(const struct http *http,
                                           size_t *held)
{
    int64_t now_ms = clock_monotonic_ms();
    struct http_conn *largest = NULL;
    size_t most = 0;

    *held = 0;
    LIST_EACH (&http->conns, at, after) {
        struct http_conn *conn = LIST_ENTRY(at, struct http_conn, link);
        size_t own = conn->failed ? 0 : conn_memory_usage(conn);

        *held += own;
        own /= now_ms - conn->since_ms < MOVING_MS ? MOVING_SHARE : 1;
        if (own > most) {
            most = own;
            largest = conn;
        }
    }
    return largest;
}

static void log_memory_eviction(const struct http_conn *conn)
{
    struct log_line line;

    log_begin(&line, LOG_WARN, "http_memory");
    log_text(&line, "reason",
             "HTTP memory limit exceeded; closing the connection that uses the "
             "most memory");
    log_text(&line, "address", conn->client);
    log_int(&line, "bytes", (int64_t)conn_memory_usage(conn));
    log_int(&line, "limit", (int64_t)conn->http->memory_max);
    log_end(&line);
}

/* Replaces one connection's or request's recorded memory usage, *counted, with
 * the new value held. If an increase takes the total over the limit, closes the
 * largest connections. */
static void update_memory_usage(struct http *http, size_t *counted, size_t held)
{
    bool more = held > *counted;

    http->held = http->held - *counted + held;
    *counted = held;
    if (more && http->held > http->memory_max) {
        measure_all_conns(http);
    }
    while (more && http->held > http->memory_max) {
        size_t all;
        struct http_conn *largest = find_largest_conn(http, &all);

        if (largest == NULL || all <= http->memory_max) {
            /* Close no more connections, because the memory above the limit
             * belongs to connections that are already closing. */
            return;
        }
        log_memory_eviction(largest);
        socket_discard_unsent_on_close(largest->stream.fd);
        largest->failed = true;
        http_conn_wake(largest);
    }
}

void http_account_conn_memory(struct http_conn *conn)
{
    update_memory_usage(conn->http, &conn->held,
                        conn->in.capacity + conn->out.capacity +
                            conn->kernel_bytes);
}

void http_account_request_memory(struct http_request *request)
{
    update_memory_usage(request->http, &request->held,
                        sizeof(*request) + request->body.capacity +
                            request->kept);
}

void http_set_handler_memory(struct http_request *request, size_t bytes)
{
    request->kept = bytes;
    http_account_request_memory(request);
}

size_t http_memory_max(const struct http *http)
{
    return http->memory_max;
}

size_t http_upload_max(const struct http *http)
{
    /* A body's buffer can be twice as large as the body. */
    return min_size(UPLOAD_MAX, http->memory_max / 3);
}

void http_set_memory_max(struct http *http, size_t bytes)
{
    http->memory_max = bytes;
}
