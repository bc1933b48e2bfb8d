/* Writes to and closes the client's connection. */
#include "client-lib/session/conn.h"

#include <errno.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/auth/secure.h"
#include "client-lib/client.h"
#include "client-lib/net/blocking_job.h"
#include "client-lib/net/names.h"
#include "client-lib/net/operator_password.h"
#include "client-lib/watches.h"
#include "io/socket.h"
#include "proto/address.h"

#define ARENA_SIZE ((size_t)4 << 10)
#define WINDOW_FIRST 256
/* Limits on the request bytes in flight. Each request slot in the flow control
 * window allows WINDOW_ITEM_BYTES, up to a total of WINDOW_BYTES_MAX. Bytes are
 * limited because a server may write everything it has received to disk before
 * replying. */
#define WINDOW_ITEM_BYTES ((size_t)4 << 10)
#define WINDOW_BYTES_MAX ((size_t)16 << 20)
#define SEND_BATCH_BYTES ((size_t)128 << 10)
/* A connection that lasts less than this is considered short-lived, and
 * repeated short-lived connections cause a backoff. */
#define QUICK_MS 1000
#define QUICK_PAUSE_MS 25
#define QUICK_PAUSE_DOUBLINGS 6
/* The limit while the servers could discard what the client has missed. */
#define URGENT_PAUSE_DOUBLINGS 3
#define RESOLVE_WAIT_MAX_MS 1000
#define WATCHES_BYTES_MIN 1024
#define REFRESH_INTERVAL_MS 3000
#define CLOSE_MS 1000
/* Divides CLOSE_MS between the delay of closeSession and its reply. */
#define CLOSE_DELAY_DIVISOR 4

static void log_lookup_failure(void *client, const char *name, const char *why)
{
    client_log(client, CORRAL_LOG_INFO, "%s: %s", name, why);
}

struct names *conn_create_resolver(struct corral *client)
{
    return names_create(client->conn.search.hosts, client_waker(client),
                        log_lookup_failure);
}

void conn_init(struct corral *client, struct hosts *hosts, uint64_t entropy)
{
    struct conn *conn = &client->conn;
    struct session *session = &conn->session;
    struct search *search = &conn->search;

    *conn = (struct conn){
        .phase = CONN_IDLE,
        .search = {.hosts = hosts,
                   .reason.text = "no server address is available"},
        .monitor = monitor_create(client_waker(client)),
        .outbox = {.window = WINDOW_FIRST},
        .link = {.stream.fd = -1},
        .arena = arena_create(ARENA_SIZE),
    };
    prng_init(&search->prng, entropy);
    search->names = conn_create_resolver(client);
    search->rotation =
        rotation_create(client->options.keep_order, prng_next(&search->prng));
    session->watches = watches_create(prng_next(&search->prng));
    map_init(&conn->outbox.watch_requests, prng_next(&search->prng));
    list_init(&session->auths);
    list_init(&session->history_listeners);
}

void conn_deinit(struct conn *conn)
{
    struct session *session = &conn->session;
    struct search *search = &conn->search;
    struct outbox *outbox = &conn->outbox;

    CHECK(conn->link.stream.fd < 0);
    CHECK(list_empty(&session->auths));
    names_destroy(search->names);
    monitor_destroy(conn->monitor);
    rotation_destroy(search->rotation);
    hosts_destroy(search->hosts);
    secure_release(conn->secure);
    sasl_user_destroy(conn->user);
    mem_free(search->addresses);
    buf_deinit(&outbox->bytes);
    request_queue_deinit(&outbox->sent);
    map_deinit(&outbox->watch_requests);
    mem_free(conn->in);
    arena_destroy(conn->arena);
    watches_destroy(session->watches);
}

struct failure conn_last_error(struct conn *conn)
{
    const struct tls_stream *tls = conn->link.stream.tls;

    return tls == NULL || errno != EPROTO
               ? failure_from_errno(errno)
               : failure_from_tls(tls, conn->search.reason_text,
                                  sizeof(conn->search.reason_text));
}

bool conn_has_unread_input(const struct conn *conn)
{
    const struct link *link = &conn->link;
    int bytes = 0;

    return link->input_left || link->held ||
           (ioctl(link->stream.fd, FIONREAD, &bytes) == 0 && bytes > 0);
}

/* ---- sending ------------------------------------------------------------- */

bool conn_wants_write(const struct conn *conn)
{
    const struct link *link = &conn->link;

    return conn->phase == CONN_DIALING ||
           (link->stream.fd >= 0 && link->blocked);
}

int64_t conn_oldest_unanswered_ms(const struct conn *conn)
{
    const struct outbox *outbox = &conn->outbox;
    const struct link *link = &conn->link;
    int64_t oldest_ms = link->pings.first_ms;

    if (request_queue_in_flight(&outbox->sent) > 0) {
        int64_t sent_ms =
            request_queue_at(&outbox->sent, outbox->sent.head)->at_ms;

        oldest_ms = oldest_ms == 0 || sent_ms < oldest_ms ? sent_ms : oldest_ms;
    }
    if (link->liveness.phase != LIVENESS_IDLE &&
        (oldest_ms == 0 || link->liveness.asked_ms < oldest_ms)) {
        oldest_ms = link->liveness.asked_ms;
    }
    return oldest_ms;
}

bool conn_may_ping(const struct conn *conn)
{
    const struct link *link = &conn->link;

    return (link->pings.count == 0 || link->input_left) &&
           link->urgent.len == 0 && conn->outbox.sendable == 0;
}

void conn_queue_ping(struct conn *conn, int64_t now_ms)
{
    struct link *link = &conn->link;
    struct client_request request = {.op = ZK_OP_PING, .xid = ZK_XID_PING};

    client_request_encode(&request, &link->urgent);
    link->pings.last_ms = now_ms;
    if (link->pings.count++ == 0) {
        link->pings.first_ms = now_ms;
    }
    /* The client is idle, so release memory left over from a burst. */
    request_queue_shrink(&conn->outbox.sent);
}

int64_t conn_set_watches_due_ms(const struct conn *conn)
{
    const struct link *link = &conn->link;

    /* Interrupt neither a replay nor a frame of the outbox. */
    return conn->outbox.sendable > 0 ||
                   link->resume.step == RESUME_STEP_REPLAYING
               ? INT64_MAX
               : set_watches_due_ms(&link->set_watches);
}

static void queue_next_set_watches(struct conn *conn)
{
    int64_t due_ms = conn_set_watches_due_ms(conn);

    if (due_ms != INT64_MAX && clock_boot_ms() >= due_ms) {
        set_watches_send_next(&conn->link.set_watches, clock_boot_ms(),
                              &conn->link.urgent);
    }
}

int64_t conn_confirmation_due_ms(const struct corral *client)
{
    const struct conn *conn = &client->conn;
    const struct request_queue *sent = &conn->outbox.sent;

    if (!conn->session.may_own_ephemerals || conn->phase != CONN_UP ||
        conn->link.read_only || client->closing) {
        return INT64_MAX;
    }
    /* Request a confirmation before sending the first request, so that the
     * server keeps confirming the session even while flow control stops the
     * server from reading the connection. Do not overtake credentials, without
     * which the server may reject the ping. */
    if (conn->link.liveness.asked_ms == 0 && sent->unsent != sent->tail &&
        request_queue_at(sent, sent->unsent)->op != ZK_OP_AUTH) {
        return 0;
    }
    return liveness_due_ms(&conn->link.liveness,
                           atomic_load(&client->alive_since_ms),
                           corral_timeout_ms(client));
}

/* Queues a request for a confirmation if one is due, unless a frame of the
 * outbox may have been sent only in part. */
static void queue_confirmation_request(struct corral *client)
{
    struct conn *conn = &client->conn;
    int64_t due_ms = conn_confirmation_due_ms(client);

    if (due_ms != INT64_MAX && conn->outbox.sendable == 0 &&
        clock_boot_ms() >= due_ms) {
        liveness_ask(&conn->link.liveness, clock_boot_ms(), &conn->link.urgent);
        /* Release memory left over from a burst, as for an ordinary ping. */
        request_queue_shrink(&conn->outbox.sent);
    }
}

/* Sends the bytes from *at to end, advancing *at. Returns true if all of them
 * were sent. */
static bool send_bytes(struct corral *client, const uint8_t *from, size_t *at,
                       size_t end)
{
    struct conn *conn = &client->conn;
    struct link *link = &conn->link;

    while (*at < end) {
        ssize_t sent = stream_send(&link->stream, from + *at, end - *at);

        if (sent < 0 && errno == EINTR) {
            continue;
        }
        if (sent < 0 && (errno == EAGAIN || conn->pushing)) {
            link->blocked = true;
            return false;
        }
        if (sent < 0) {
            conn_on_failure(client, conn_last_error(conn));
            return false;
        }
        *at += (size_t)sent;
    }
    link->blocked = stream_has_output(&link->stream);
    link->sent_ms = clock_boot_ms();
    return true;
}

/* Sends encrypted data that the TLS layer has buffered. Returns false if some
 * data is still buffered or the connection has failed. */
static bool flush_tls(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct link *link = &conn->link;

    if (link->blocked || stream_flush(&link->stream) == 0) {
        return true;
    }
    if (errno == EAGAIN || conn->pushing) {
        link->blocked = true;
    } else {
        conn_on_failure(client, conn_last_error(conn));
    }
    return false;
}

/* Marks more queued requests as sent, as far as the flow control window allows.
 * Works in small batches, so that the recorded send times stay close to the
 * actual ones. */
static void fill_send_window(struct conn *conn, int64_t now_ms)
{
    struct outbox *outbox = &conn->outbox;
    struct request_queue *sent = &outbox->sent;
    struct identification *server = &conn->link.server;
    size_t bytes_max = outbox->window * WINDOW_ITEM_BYTES;

    if (bytes_max > WINDOW_BYTES_MAX) {
        bytes_max = WINDOW_BYTES_MAX;
    }
    while (sent->unsent != sent->tail && outbox->sendable < SEND_BATCH_BYTES) {
        const struct pending *next = request_queue_at(sent, sent->unsent);
        size_t size = next->size;

        /* The byte limit never blocks a request if no other request is in
         * flight. */
        if (request_queue_in_flight(sent) >= outbox->window ||
            (request_queue_in_flight(sent) > 0 &&
             sent->bytes + size > bytes_max)) {
            outbox->window_was_full = true;
            break;
        }
        if (!next->abandoned &&
            (!next->only_corral || server->kind == SERVER_CORRAL)) {
            outbox->sendable += size;
            conn->link.resume.sent_requests |= next->op != ZK_OP_AUTH;
            if (next->op == ZK_OP_BACKUP || next->op == ZK_OP_RESTORE) {
                conn->link.transfer_ms = now_ms;
            }
        } else if (outbox->sendable > 0) {
            break; /* Send the earlier frames, such as credentials, first. */
        } else if (!next->abandoned && !server_lacks_extensions(server)) {
            server_probe_send(server, &conn->link.urgent);
            break;
        } else {
            outbox->at += size; /* See input_complete_withheld(). */
        }
        request_queue_mark_sent(
            sent, now_ms, resume_tracker_stamp(&conn->resumption.tracker));
    }
}

/* Returns true if nothing may be sent yet, because the output may contain the
 * operator's password. Starts the check that conn_tick() completes. */
static bool awaits_password_check(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct link *link = &conn->link;
    char text[HOST_TEXT_SIZE];

    if (!conn->session.has_operator_password || link->passed_password_check ||
        conn->secure != NULL || client->hooks.connect != NULL ||
        address_host_is_local(host_address_name(&link->address, text))) {
        return false;
    }
    if (link->password_check == NULL) {
        link->password_check =
            operator_password_start_check(client_waker(client), &link->address);
    }
    return true;
}

void conn_flush(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct outbox *outbox = &conn->outbox;
    struct link *link = &conn->link;

    if (conn->phase == CONN_DIALING || conn->phase == CONN_TLS ||
        !flush_tls(client)) {
        return;
    }
    while (link->stream.fd >= 0 && !link->blocked) {
        queue_next_set_watches(conn);
        queue_confirmation_request(client);
        if (conn->phase == CONN_UP && outbox->sendable == 0 &&
            (!client->closing || resume_delays_requests(&link->resume))) {
            resume_queue_packets(conn);
        }
        if (awaits_password_check(client)) {
            return;
        }
        if (link->urgent.len > 0) {
            if (!send_bytes(client, link->urgent.data, &link->urgent_at,
                            link->urgent.len)) {
                return;
            }
            buf_clear(&link->urgent);
            link->urgent_at = 0;
        }
        if (outbox->sendable == 0 && conn->phase == CONN_UP &&
            link->set_watches.bytes.len == 0 &&
            !resume_delays_requests(&link->resume)) {
            fill_send_window(conn, clock_boot_ms());
        }
        if (link->urgent.len > 0) {
            continue; /* Send the probe that has just been queued. */
        }
        if (outbox->sendable == 0) {
            return;
        }
        size_t end = outbox->at + outbox->sendable;
        bool all = send_bytes(client, outbox->bytes.data, &outbox->at, end);

        if (link->stream.fd < 0) {
            return;
        }
        outbox->sendable = end - outbox->at;
        if (!all) {
            return;
        }
    }
}

/* ---- disconnecting ------------------------------------------------------- */

int64_t conn_limit_wait_ms(const struct corral *client, int64_t wait_ms,
                           int64_t now_ms)
{
    int64_t alive_ms = atomic_load(&client->alive_since_ms), limit_ms;
    int timeout_ms = corral_timeout_ms(client);
    int fd = client->conn.link.stream.fd;

    if (alive_ms == 0 || now_ms >= deadline_lost_ms(alive_ms, timeout_ms)) {
        return wait_ms;
    }
    limit_ms = deadline_step_limit_ms(
        deadline_lost_ms(alive_ms, timeout_ms) - now_ms, timeout_ms,
        fd < 0 ? 0 : socket_round_trip_ms(fd));
    return limit_ms < wait_ms ? limit_ms : wait_ms;
}

void conn_resolve_hosts(struct corral *client, int64_t now_ms)
{
    int lookup_wait_ms =
        (int)conn_limit_wait_ms(client, corral_timeout_ms(client) / 6, now_ms);

    client->conn.search.resolved_ms = now_ms;
    client->conn.search.resolving = true;
    names_start_lookups(client->conn.search.names, now_ms,
                        lookup_wait_ms < RESOLVE_WAIT_MAX_MS
                            ? lookup_wait_ms
                            : RESOLVE_WAIT_MAX_MS);
}

void conn_refresh_addresses(struct corral *client, int64_t now_ms)
{
    if (now_ms >= client->conn.search.resolved_ms + REFRESH_INTERVAL_MS) {
        conn_resolve_hosts(client, now_ms);
    }
}

void login_deinit(struct login *login)
{
    blocking_job_destroy(login->step_job);
    sasl_destroy(login->sasl);
    *login = (struct login){0};
}

void conn_close_socket(struct corral *client)
{
    struct link *link = &client->conn.link;

    if (link->stream.fd >= 0 && client->hooks.fd_closing != NULL) {
        client->hooks.fd_closing(client->hooks.arg);
    }
    monitor_stop(client->conn.monitor);
    resume_on_close(&client->conn, clock_boot_ms());
    outbox_rewind(&client->conn.outbox);
    if (client->conn.phase == CONN_HANDSHAKE) {
        /* A late handshake would detach the session from a newer connection. */
        socket_discard_unsent_on_close(link->stream.fd);
    }
    stream_close(&link->stream);
    login_deinit(&link->login);
    blocking_job_destroy(link->probe.job);
    blocking_job_destroy(link->password_check);
    buf_deinit(&link->urgent);
    set_watches_deinit(&link->set_watches);
    *link = (struct link){.stream.fd = -1};
    (void)pthread_mutex_lock(&client->lock);
    client->server[0] = '\0';
    (void)pthread_mutex_unlock(&client->lock);
}

void conn_fail_oldest(struct corral *client, int code)
{
    struct pending pending = outbox_pop(&client->conn.outbox);

    client_fail_request(client, &pending,
                        pending.unknown_to_server ? CORRAL_UNIMPLEMENTED
                                                  : code);
}

void conn_fail_all(struct corral *client, int code)
{
    struct request_queue *sent = &client->conn.outbox.sent;
    /* Take these requests first, because a callback could release them. */
    struct inbox *held = ordered_calls_take_held(client);

    atomic_fetch_add(&client->losses, 1);
    while (!request_queue_empty(sent)) {
        conn_fail_oldest(client, code);
    }
    request_queue_shrink(sent);
    ordered_calls_fail_held(client, held, code);
}

void conn_fail_submitted(struct corral *client)
{
    client_drain_inbox(client);
    conn_fail_all(client, CORRAL_CONNECTION_LOSS);
}

void conn_attempt_failed(struct corral *client)
{
    const struct search *search = &client->conn.search;

    if (client->options.fail_fast && !client->closing &&
        search->grace_rounds == 0 &&
        !rotation_has_untried_ip_family(search->rotation)) {
        conn_fail_submitted(client);
        credentials_expire(client, INT64_MAX);
    }
}

/* Schedules the next connection attempt, backing off after repeated short-lived
 * connections. This prevents a busy loop against a server that accepts each
 * session and then disconnects. */
static void schedule_reconnect(struct conn *conn, int64_t now_ms)
{
    struct search *search = &conn->search;
    int64_t pause_ms = 0;

    if (now_ms - conn->link.up_since_ms >= QUICK_MS) {
        search->quick_breaks = 0;
    } else {
        if (search->quick_breaks > URGENT_PAUSE_DOUBLINGS &&
            resume_is_urgent(conn)) {
            search->quick_breaks = URGENT_PAUSE_DOUBLINGS;
        }
        if (search->quick_breaks > 0) {
            pause_ms = QUICK_PAUSE_MS << search->quick_breaks;
            pause_ms -=
                (int64_t)prng_below(&search->prng, (uint64_t)pause_ms / 2);
        }
        if (search->quick_breaks < QUICK_PAUSE_DOUBLINGS) {
            search->quick_breaks++;
        }
    }
    search->idle_until_ms = now_ms + pause_ms;
}

/* Lets the requests wait for the next connection, except for the oldest
 * requests if they have been abandoned. */
static void keep_requests(struct corral *client)
{
    struct conn *conn = &client->conn;
    const struct request_queue *sent = &conn->outbox.sent;

    /* Wait for the rest of the current round, and for one complete round. */
    conn->search.grace_rounds = conn->waits_one_round ? 2 : 0;
    while (!request_queue_empty(sent) &&
           request_queue_at(sent, sent->head)->abandoned) {
        conn_fail_oldest(client, CORRAL_CONNECTION_LOSS);
    }
}

/* Handles the loss of an established connection: keeps or fails its requests,
 * starts reconnecting and notifies the application. */
static void handle_connection_loss(struct corral *client)
{
    struct conn *conn = &client->conn;
    bool already_lost = corral_state(client) == CORRAL_STATE_LOST;
    bool becomes_lost = corral_state(client) == CORRAL_STATE_CONNECTED &&
                        atomic_load(&client->alive_since_ms) == 0;

    /* Collect the requests that have been submitted so far, so that they share
     * the outcome of the requests in flight. Later requests must not overtake
     * an ordered call that has to be repeated. */
    ordered_calls_hold_again(client);
    client_drain_inbox(client);
    if (conn->phase != CONN_UP) {
        /* client_drain_inbox() applied a new host list and has already
         * disconnected. */
        return;
    }
    /* With a short timeout, a server that advises a move can close the
     * connection before the client has checked the other servers. */
    conn->search.moves_early |=
        client->options.no_early_moves == 0 &&
        conn->search.addresses_count > 1 &&
        clock_boot_ms() < conn->link.advised_ms + RESUME_ADVICE_INTERVAL_MS;
    schedule_reconnect(conn, clock_boot_ms());
    conn_close_socket(client);
    conn->phase = CONN_IDLE;
    atomic_fetch_add(&client->disconnects, 1);
    ordered_calls_on_disconnect(client);
    if (!client->closing) {
        conn_resolve_hosts(client, clock_boot_ms());
    }
    if (!already_lost) { /* LOST persists until the client reconnects */
        client_set_state(client, CORRAL_STATE_CONNECTING);
    }
    if (client->closing) {
        conn_fail_all(client, CORRAL_CLOSING);
    } else if (!already_lost && resume_keep_requests(conn)) {
        keep_requests(client);
    } else if (!becomes_lost) {
        /* Otherwise, the requests fail once their callers can see LOST. */
        conn_fail_all(client, CORRAL_CONNECTION_LOSS);
    }
    if (!already_lost) {
        client_notify_state(client);
    }
}

/* Saves the reason for the warning and for corral_reason(). An address that is
 * down does not replace the error of a server that was reached in this round,
 * because that error, such as a rejected certificate, tells the user more. */
static void record_failed_attempt(struct corral *client, struct failure failure)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;

    if (conn->phase != CONN_IDLE && conn->phase != CONN_DIALING) {
        search->reached = true;
    } else if (search->reached) {
        return;
    }
    search->reason = failure;
    client_set_failure(
        client,
        conn->phase == CONN_HANDSHAKE
            ? "the server did not establish a session (it may have no quorum)"
            : "cannot connect",
        failure.text);
    if (conn->phase == CONN_HANDSHAKE && failure.text != search->reason_text) {
        search->refused = failure;
    }
}

/* Halves the size of later setWatches frames, because a server closes the
 * connection if a frame exceeds its jute.maxbuffer. */
static void reduce_set_watches_size(struct conn *conn)
{
    size_t half = conn->link.set_watches.unanswered.len / 2;

    if (half >= WATCHES_BYTES_MIN) {
        conn->session.watches_bytes_max = half;
    }
}

void conn_on_failure(struct corral *client, struct failure failure)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    char server[64];

    if (failure.text == NULL) {
        failure.text = "unknown error";
    }
    client_get_server_address(client, server, sizeof(server));
    if (conn->phase == CONN_UP) {
        client_report_failure(client, FAILED_CONNECTION, failure,
                              "connection to %s lost: %s", server,
                              failure.text);
        search->reason = failure;
        client_set_failure(client, "connection lost", failure.text);
        if (failure.cause == FAILURE_CLOSED) {
            reduce_set_watches_size(conn);
        }
        handle_connection_loss(client);
        return;
    }
    client_report_failure(client, FAILED_ATTEMPT, failure,
                          "cannot establish a session with %s: %s", server,
                          failure.text);
    record_failed_attempt(client, failure);
    conn_close_socket(client);
    conn->phase = CONN_IDLE;
    search->idle_until_ms = 0;
    conn_attempt_failed(client);
}

void conn_disconnect(struct corral *client, const char *reason)
{
    conn_on_failure(client, (struct failure){FAILURE_OTHER, reason, 0});
}

void conn_leave_silent_server(struct corral *client, const char *reason)
{
    client->conn.search.silent_count = 1;
    conn_on_failure(client,
                    (struct failure){FAILURE_TIMEOUT, reason, ETIMEDOUT});
}

void conn_terminate(struct corral *client, int state, int code)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    const struct request_queue *sent = &conn->outbox.sent;
    bool in_doubt = sent->unsent != sent->fresh && code != CORRAL_CLOSING;

    conn_close_socket(client);
    names_destroy(search->names);
    search->names = NULL;
    search->recheck = false;
    conn->phase = CONN_OVER;
    /* Clear alive_since_ms, so that check_session_lost() cannot replace the
     * final state with LOST. */
    atomic_store(&client->alive_since_ms, 0);
    client_set_state(client, (enum corral_state)state);
    /* A write that an earlier connection sent may have been applied, which only
     * CLOSING and CONNECTION_LOSS allow. */
    while (in_doubt && sent->head != sent->fresh) {
        conn_fail_oldest(client, CORRAL_CONNECTION_LOSS);
    }
    conn_fail_all(client, code);
    credentials_fail(client, code);
    client_notify_state(client);
}

static int close_limit_ms(const struct corral *client)
{
    int timeout_ms = corral_timeout_ms(client);

    return timeout_ms < CLOSE_MS ? timeout_ms : CLOSE_MS;
}

void conn_begin_close(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    int limit_ms = close_limit_ms(client);

    client->close_until_ms = now_ms + limit_ms;
    if (conn->phase == CONN_UP) {
        if (client->close.ending == ENDING_CLOSE) {
            int part_ms = limit_ms / CLOSE_DELAY_DIVISOR;

            /* Ordered calls need several round trips, so they get most of the
             * time. */
            client->close_reply_ms =
                ordered_calls_pending(client) ? part_ms : limit_ms - part_ms;
            client->delays_close = true;
            client->close_until_ms -= client->close_reply_ms;
            conn_continue_close(client, now_ms);
        }
        return;
    }
    conn_fail_all(client, CORRAL_CLOSING);
    credentials_fail(client, CORRAL_CLOSING);
    /* Close immediately if there is no session to close. During the handshake,
     * keep waiting, because the server may already have created the session. */
    if (client->close.ending == ENDING_LEAVE ||
        (client->session.id == 0 && conn->phase != CONN_HANDSHAKE)) {
        client->close_until_ms = 0;
    }
}
