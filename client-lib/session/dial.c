/* Finds a server and connects to it, and handles the connection's timeouts and
 * pings. */
#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/auth/secure.h"
#include "client-lib/client.h"
#include "client-lib/net/blocking_job.h"
#include "client-lib/net/find_server.h"
#include "client-lib/net/names.h"
#include "client-lib/net/operator_password.h"
#include "client-lib/reason.h"
#include "io/socket.h"
#include "io/tls/tls.h"

#define ADDRESSES_MAX 256 /* per round of connection attempts */
/* The minimum value of the cap on the backoff between rounds of connection
 * attempts. The cap is derived from the session timeout and could otherwise be
 * 0, in which case attempts that fail immediately would keep drive_step() from
 * returning. */
#define ROUND_PAUSE_MIN_MS 10
#define PROBE_FIRST_MS 200
#define PROBE_MAX_MS 10000
#define WAIT_MAX_MS 3600000

/* Logs a warning after a failed round of connection attempts. Warns only once
 * per outage, and again if the cause changes from unreachable servers to
 * servers that refuse sessions. */
static void warn_about_failed_round(struct corral *client)
{
    static const char unreachable[] = "cannot reach any server";
    static const char refused[] =
        "servers accept connections but do not establish a session: they may "
        "have no quorum";
    static const char plain[] =
        "servers accept connections but do not establish a session: they may "
        "have no quorum or require TLS";
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    struct failure last =
        search->refused.text != NULL ? search->refused : search->reason;
    const char *what = search->refused.text == NULL ? unreachable
                       : conn->secure == NULL && client->hooks.connect == NULL
                           ? plain
                           : refused;

    if (search->warned == NULL ||
        (search->warned == unreachable && what != unreachable)) {
        search->warned = what;
        client_report_failure(client, FAILED_ROUND, last, "%s (%s)", what,
                              last.text);
    }
}

/* Clears the saved errors, which would hide the errors of later attempts. */
static void clear_round_errors(struct search *search)
{
    search->refused.text = NULL;
    search->reached = false;
}

/* Sets the deadline for connect(), the TLS handshake or the session handshake.
 * Each step has a separate deadline, so that a server that is slow but makes
 * progress gets more time than a silent server. */
static void begin_step(struct corral *client)
{
    int64_t now_ms = clock_boot_ms();

    client->conn.link.step_until_ms =
        now_ms + conn_limit_wait_ms(client, INT32_MAX, now_ms);
}

/* Sends the session handshake, whose reply waits for earlier writes. On slow
 * disks, every short attempt would fail, so the step gets at least a quarter of
 * the timeout unless the client has reason to expect another silent server. */
static void begin_handshake_step(struct corral *client)
{
    const struct search *search = &client->conn.search;
    struct link *link = &client->conn.link;
    int64_t now_ms = clock_boot_ms();

    begin_step(client);
    if (search->silent_count == 0 ||
        !deadline_can_skip_server(search->addresses_count,
                                  search->silent_count)) {
        link->step_until_ms =
            later(link->step_until_ms, now_ms + corral_timeout_ms(client) / 4);
    }
    handshake_begin(client, now_ms);
}

/* Returns the time at which the current connection attempt is abandoned. */
static int64_t attempt_deadline_ms(const struct conn *conn)
{
    const struct link *link = &conn->link;
    bool answered = conn->phase == CONN_LOGIN || conn->phase == CONN_RESUMING;

    return !answered && link->step_until_ms != 0 &&
                   link->step_until_ms < link->attempt_until_ms
               ? link->step_until_ms
               : link->attempt_until_ms;
}

static void schedule_next_connect_round(struct corral *client, int64_t now_ms)
{
    struct search *search = &client->conn.search;
    int pause_ms = rotation_backoff_ms(search->rotation);
    int most_ms = corral_timeout_ms(client) / 6;

    /* Cap the backoff at a sixth of the session timeout, so that a short
     * session can still reconnect in time. */
    if (most_ms < ROUND_PAUSE_MIN_MS) {
        most_ms = ROUND_PAUSE_MIN_MS;
    }
    if (pause_ms > most_ms) {
        pause_ms = most_ms;
    }
    if (resume_on_round_end(&client->conn.resumption) || search->succeeded) {
        search->succeeded = false;
        pause_ms = 0;
    }
    search->pausing = true;
    search->idle_until_ms =
        now_ms + conn_limit_wait_ms(client, pause_ms, now_ms);
    /* Skipping a silent server starts the next round at once, but must not hide
     * that the other servers refuse sessions. */
    if (pause_ms > 0 ||
        (search->abandoned > 0 && search->refused.text != NULL)) {
        warn_about_failed_round(client);
    }
    clear_round_errors(search);
    if (search->grace_rounds > 0) {
        search->grace_rounds--;
        if (search->grace_rounds == 0) {
            conn_attempt_failed(client);
        }
    }
}

static void begin_connect_round(struct corral *client)
{
    struct search *search = &client->conn.search;

    search->names_version = names_version(search->names);
    mem_free(search->addresses);
    search->addresses = MEM_ARRAY(struct host_address, ADDRESSES_MAX);
    search->addresses_count =
        names_copy_addresses(search->names, search->addresses, ADDRESSES_MAX);
    search->addresses =
        mem_realloc(search->addresses,
                    (search->addresses_count + 1) * sizeof(*search->addresses));
    if (search->addresses_count == 0 &&
        names_last_error(search->names) != NULL) {
        search->reason =
            (struct failure){FAILURE_OTHER, names_last_error(search->names), 0};
        client_set_failure(client, "cannot resolve the servers' host names",
                           search->reason.text);
    }
    rotation_begin_round(search->rotation, search->addresses,
                         search->addresses_count);
}

/* Restarts the round if background DNS lookups have changed the addresses, so
 * that a server that has moved is found. Abandons a connection attempt to an
 * address that is no longer listed. */
static void apply_resolved_addresses(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;

    (void)names_all_lookups_done(search->names);
    if (search->pausing ||
        names_version(search->names) == search->names_version) {
        return;
    }
    begin_connect_round(client);
    if (conn->phase != CONN_IDLE &&
        !rotation_contains_last_tried(search->rotation)) {
        conn_disconnect(client,
                        "the host name now resolves to a different address");
    }
    clear_round_errors(search);
}

/* Disconnects if the current server is not in the new host list. */
static void verify_server_still_listed(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    struct sockaddr_storage there;
    socklen_t len = sizeof(there);

    if (conn->phase != CONN_UP) {
        return;
    }
    begin_connect_round(client);
    /* Restore the host name, which checks need to verify the certificate. */
    for (size_t i = 0; i < search->addresses_count; i++) {
        if (host_address_equal(&search->addresses[i], &conn->link.address)) {
            conn->link.address = search->addresses[i];
        }
    }
    memset(&there, 0, sizeof(there));
    if (search->addresses_count > 0 &&
        names_have_definite_answers(search->names) &&
        getpeername(conn->link.stream.fd, (struct sockaddr *)&there, &len) ==
            0 &&
        !rotation_contains(search->rotation, (struct sockaddr *)&there, len)) {
        conn_disconnect(client,
                        "the server was removed from the connection string");
    }
}

/* Adopts the results of lookups while the client is connected, so that checks
 * and probes reach the servers at their current addresses. Keeps the old
 * addresses if the new list would offer no other server. */
static void update_addresses(struct corral *client)
{
    struct search *search = &client->conn.search;
    struct host_address first[2];

    search->resolving = !names_all_lookups_done(search->names);
    if (names_version(search->names) != search->names_version &&
        names_copy_addresses(search->names, first, 2) >=
            min_size(search->addresses_count, 2)) {
        begin_connect_round(client);
    }
}

static void poll_name_lookups(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;

    if (conn->phase == CONN_RESOLVING &&
        names_ready_to_connect(search->names, now_ms)) {
        begin_connect_round(client);
        conn->phase = CONN_IDLE;
        search->idle_until_ms = 0;
        if (search->addresses_count == 0) {
            conn_attempt_failed(client);
        }
    }
    if (search->recheck && names_all_lookups_done(search->names)) {
        search->recheck = false;
        verify_server_still_listed(client);
    }
    if (conn->phase == CONN_IDLE || conn->phase == CONN_DIALING ||
        conn->phase == CONN_TLS || conn->phase == CONN_HANDSHAKE ||
        conn->phase == CONN_LOGIN || conn->phase == CONN_RESUMING) {
        apply_resolved_addresses(client);
    } else if (conn->phase == CONN_UP && search->resolving &&
               !search->recheck) {
        update_addresses(client);
    }
}

static void start_resolving(struct corral *client, int64_t now_ms)
{
    conn_resolve_hosts(client, now_ms);
    poll_name_lookups(client, now_ms);
}

void dial_continue_tls(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct link *link = &conn->link;
    int err = tls_handshake(link->stream.tls);

    link->blocked = tls_has_output(link->stream.tls);
    if (err == 0) {
        begin_handshake_step(client);
    } else if (err != ERR_BUSY) {
        errno = EPROTO;
        conn_on_failure(client, conn_last_error(conn));
    }
}

/* Returns true if the socket is connected to itself, which TCP allows when the
 * ephemeral port equals the target port on the local host. */
static bool is_self_connection(int fd)
{
    struct sockaddr_storage here, there;
    socklen_t here_len = sizeof(here), there_len = sizeof(there);

    memset(&here, 0, sizeof(here));
    memset(&there, 0, sizeof(there));
    return getsockname(fd, (struct sockaddr *)&here, &here_len) == 0 &&
           getpeername(fd, (struct sockaddr *)&there, &there_len) == 0 &&
           here_len == there_len && memcmp(&here, &there, here_len) == 0;
}

void dial_on_connect_done(struct corral *client)
{
    struct conn *conn = &client->conn;
    struct link *link = &conn->link;
    int err = socket_error(link->stream.fd);

    if (err != 0) {
        conn_on_failure(client, failure_from_errno(err));
    } else if (is_self_connection(link->stream.fd)) {
        conn_disconnect(client, "no server is listening at this address");
    } else if (conn->secure == NULL) {
        begin_handshake_step(client);
    } else {
        char text[HOST_TEXT_SIZE];

        if (secure_reload_if_changed(&conn->secure) != CORRAL_OK) {
            client_log(client, CORRAL_LOG_WARN,
                       "cannot reload the TLS files, so the previous ones "
                       "remain in use: %s",
                       corral_reason());
        }
        link->stream.tls = secure_create_stream(
            conn->secure, link->stream.fd,
            host_address_name(rotation_last_tried(conn->search.rotation),
                              text));
        conn->phase = CONN_TLS;
        begin_step(client);
        dial_continue_tls(client);
    }
}

static void connect_to_address(struct corral *client,
                               const struct host_address *address,
                               int64_t now_ms)
{
    struct conn *conn = &client->conn;
    struct link *link = &conn->link;
    const struct sockaddr *addr = (const void *)&address->addr;
    int fd;

    (void)pthread_mutex_lock(&client->lock);
    host_address_text(addr, client->server, sizeof(client->server));
    (void)pthread_mutex_unlock(&client->lock);
    link->address = *address;
    link->dialed_ms = now_ms;
    link->attempt_until_ms =
        now_ms + deadline_attempt_limit_ms(corral_timeout_ms(client),
                                           conn->search.addresses_count);
    if (client->hooks.connect != NULL) {
        link->stream.fd = client->hooks.connect(client->hooks.connect_arg);
        if (link->stream.fd < 0) {
            link->stream.fd = -1;
            conn_disconnect(client, "no server is listening at this address");
        } else {
            handshake_begin(client, now_ms);
        }
        return;
    }
    fd = socket_connect(addr, address->len, SOCKET_NO_DELAY);
    if (fd < 0) {
        conn_on_failure(client, failure_from_errno(-fd));
        return;
    }
    link->stream.fd = fd;
    conn->phase = CONN_DIALING;
    begin_step(client);
}

static void try_next_address(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    const struct host_address *address = NULL;

    if (!search->pausing) {
        if (client->options.no_early_moves == 0 &&
            !rotation_postpone(search->rotation, monitor_avoids) &&
            now_ms < search->left_ms + FAILOVER_NO_RETURN_MS &&
            conn->resumption.search == REPLAY_UNREFUSED &&
            rotation_has_untried_address(search->rotation)) {
            rotation_begin_round(search->rotation, search->addresses,
                                 search->addresses_count);
            search->idle_until_ms = now_ms + FAILOVER_RETRY_PAUSE_MS;
            return;
        }
        address = rotation_next_address(search->rotation);
    }
    if (address != NULL) {
        connect_to_address(client, address, now_ms);
    } else if (search->pausing) {
        search->pausing = false;
        conn->phase = CONN_RESOLVING;
        start_resolving(client, now_ms);
    } else {
        schedule_next_connect_round(client, now_ms);
    }
}

/* Reports the LOST state if no reply has confirmed the session for two thirds
 * of its timeout, and reports CONNECTED again once a reply does. */
static void check_session_lost(struct corral *client, int64_t now_ms)
{
    int64_t since = atomic_load(&client->alive_since_ms);
    enum corral_state state = corral_state(client);
    bool alive = since != 0 &&
                 now_ms < deadline_lost_ms(since, corral_timeout_ms(client));

    if (state == CORRAL_STATE_LOST) {
        /* Recover from LOST if a reply on the current connection has shown that
         * the session is alive. */
        if (alive && client->conn.phase == CONN_UP) {
            client_change_state(client, CORRAL_STATE_CONNECTED);
        }
        return;
    }
    if (since == 0 || alive) {
        return;
    }
    /* Clear the timestamp, so that LOST is reported only once until a server
     * with a quorum replies again. */
    atomic_store(&client->alive_since_ms, 0);
    /* Keep the connection if slow callbacks have left input unread. The
     * application still receives those replies, and a ping reply among them may
     * show that the session is alive. */
    if (state == CORRAL_STATE_CONNECTED &&
        !conn_has_unread_input(&client->conn)) {
        conn_leave_silent_server(client,
                                 client->conn.link.silence.probing_ms != 0
                                     ? "the server stopped responding"
                                     : "the session was not confirmed for "
                                       "two thirds of its timeout");
    }
    client_log(client, CORRAL_LOG_WARN,
               "the session is presumed lost: it was not confirmed for two "
               "thirds of its timeout");
    client_set_state(client, CORRAL_STATE_LOST);
    /* Fail the requests that are waiting for a connection, so that every
     * blocking call returns now. */
    if (client->conn.phase != CONN_UP && !client->closing) {
        conn_fail_submitted(client);
        credentials_expire(client, INT64_MAX);
    }
    client_notify_state(client);
    /* After reporting LOST, return to READ_ONLY, because a read-only connection
     * can still serve reads. */
    if (state == CORRAL_STATE_READ_ONLY) {
        client_change_state(client, CORRAL_STATE_READ_ONLY);
    }
}

static void poll_writable_server_search(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    struct probe *probe = &conn->link.probe;
    const struct host_address *found;
    struct host_address writable;
    size_t count;
    int error;

    if (probe->job == NULL) {
        if (now_ms >= probe->at_ms) {
            probe->at_ms = now_ms + PROBE_MAX_MS;
            /* Do not search for a writable server if a connect hook supplies
             * the sockets. The server is then a Corral server, which closes the
             * connection itself when it becomes writable again. */
            if (client->hooks.connect == NULL) {
                probe->job = find_server_start_rw_probe(
                    client_waker(client), search->addresses,
                    search->addresses_count, conn->secure);
            }
        }
        return;
    }
    if (!blocking_job_is_done(probe->job)) {
        return;
    }
    found = find_server_result(probe->job, &count, &error);
    if (count > 0) {
        writable = found[0];
    }
    blocking_job_destroy(probe->job);
    probe->job = NULL;
    if (count > 0) {
        rotation_begin_round(search->rotation, &writable, 1);
        conn_disconnect(
            client,
            "switching from a read-only server to one that accepts writes");
        return;
    }
    probe->pause_ms *= 2;
    if (probe->pause_ms < PROBE_FIRST_MS) {
        probe->pause_ms = PROBE_FIRST_MS;
    } else if (probe->pause_ms > PROBE_MAX_MS) {
        probe->pause_ms = PROBE_MAX_MS;
    }
    probe->at_ms = now_ms + probe->pause_ms;
}

static void check_connection_timers(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;
    const struct link *link = &conn->link;
    int timeout_ms = corral_timeout_ms(client);

    if (conn_may_ping(conn) &&
        now_ms >= deadline_ping_ms(link->sent_ms, timeout_ms)) {
        conn_queue_ping(conn, now_ms);
    }
    if (corral_state(client) == CORRAL_STATE_READ_ONLY) {
        poll_writable_server_search(client, now_ms);
    }
}

static void expire_queued_requests(struct corral *client, int64_t now_ms)
{
    struct outbox *outbox = &client->conn.outbox;
    int64_t timeout_ms = corral_timeout_ms(client);

    while (!request_queue_empty(&outbox->sent) &&
           now_ms >= request_queue_at(&outbox->sent, outbox->sent.head)->at_ms +
                         timeout_ms) {
        if (outbox->sent.head != outbox->sent.fresh) {
            conn_fail_submitted(client); /* The request is in doubt. */
        } else {
            conn_fail_oldest(client, CORRAL_CONNECTION_LOSS);
        }
    }
    credentials_expire(client, now_ms - timeout_ms);
}

static void poll_password_check(struct corral *client)
{
    struct link *link = &client->conn.link;
    enum tls_offer offer;

    if (link->password_check == NULL ||
        !blocking_job_is_done(link->password_check)) {
        return;
    }
    offer = operator_password_check_result(link->password_check);
    blocking_job_destroy(link->password_check);
    link->password_check = NULL;
    if (offer == TLS_OFFER_NONE) {
        link->passed_password_check = true;
    } else if (offer == TLS_OFFER_UNKNOWN) {
        conn_disconnect(client,
                        "cannot send the operator's password unencrypted to a "
                        "server that does not report whether it offers TLS "
                        "(set CORRAL_TLS=off to allow plaintext)");
    } else {
        client_report_failure(client, FAILED_AUTH,
                              (struct failure){.cause = FAILURE_OTHER},
                              OPERATOR_PASSWORD_NEEDS_TLS);
        client_set_failure(client, "cannot authenticate",
                           OPERATOR_PASSWORD_NEEDS_TLS);
        conn_terminate(client, CORRAL_STATE_AUTH_FAILED, CORRAL_AUTH_FAILED);
    }
}

void conn_tick(struct corral *client, int64_t now_ms)
{
    struct conn *conn = &client->conn;

    check_session_lost(client, now_ms);
    poll_password_check(client);
    poll_name_lookups(client, now_ms);
    while (conn->phase == CONN_IDLE && now_ms >= conn->search.idle_until_ms) {
        try_next_address(client, now_ms);
    }
    switch (client_phase(client)) {
        case CONN_IDLE:
        case CONN_RESOLVING:
        case CONN_OVER:
            break;
        case CONN_DIALING:
        case CONN_TLS:
        case CONN_HANDSHAKE:
        case CONN_LOGIN:
        case CONN_RESUMING:
            if (now_ms >= attempt_deadline_ms(conn)) {
                conn->search.slow_handshake |= conn->phase == CONN_HANDSHAKE;
                if (conn->search.silent_count > 0) {
                    conn->search.silent_count++;
                }
                conn_on_failure(
                    client, (struct failure){FAILURE_TIMEOUT,
                                             "timed out waiting for the server",
                                             ETIMEDOUT});
            } else if (conn->phase == CONN_LOGIN) {
                login_tick(client);
            }
            break;
        case CONN_UP:
            check_connection_timers(client, now_ms);
            break;
    }
    if (conn->phase != CONN_UP && conn->phase != CONN_OVER) {
        expire_queued_requests(client, now_ms);
    }
}

/* ---- changing the host list ---------------------------------------------- */

void conn_set_hosts(struct corral *client, struct hosts *hosts)
{
    struct conn *conn = &client->conn;
    struct search *search = &conn->search;
    struct link *link = &conn->link;

    /* Drop all references to host names, which are freed with the old host
     * list. */
    blocking_job_destroy(link->probe.job);
    link->probe.job = NULL;
    link->address.name = NULL;
    for (size_t i = 0; i < search->addresses_count; i++) {
        search->addresses[i].name = NULL;
    }
    names_destroy(search->names);
    hosts_destroy(search->hosts);
    search->hosts = hosts;
    search->names = conn_create_resolver(client);
    rotation_clear(search->rotation);
    search->names_version = 0;
    search->pausing = false;
    switch (client_phase(client)) {
        case CONN_OVER:
            return;
        case CONN_DIALING:
        case CONN_TLS:
        case CONN_HANDSHAKE:
        case CONN_LOGIN:
        case CONN_RESUMING:
            conn_disconnect(client, "the connection string was changed");
            clear_round_errors(search);
            return;
        case CONN_IDLE:
        case CONN_RESOLVING:
            conn->phase = CONN_IDLE;
            search->idle_until_ms = 0;
            clear_round_errors(search);
            return;
        case CONN_UP:
            search->recheck = true;
            start_resolving(client, clock_boot_ms());
            return;
    }
}

/* ---- computing the next timeout ------------------------------------------ */

static void shorten_wait(int64_t *wait_ms, int64_t due_ms, int64_t now_ms)
{
    int64_t left_ms = due_ms <= now_ms ? 0 : due_ms - now_ms;

    if (due_ms != INT64_MAX && (*wait_ms < 0 || left_ms < *wait_ms)) {
        *wait_ms = left_ms;
    }
}

int conn_wait_ms(const struct corral *client, int64_t now_ms)
{
    const struct conn *conn = &client->conn;
    const struct search *search = &conn->search;
    const struct outbox *outbox = &conn->outbox;
    const struct link *link = &conn->link;
    int64_t timeout_ms = corral_timeout_ms(client);
    int64_t since = atomic_load(&client->alive_since_ms);
    int64_t wait_ms = -1;

    switch (client_phase(client)) {
        case CONN_OVER:
            return -1;
        case CONN_IDLE:
            shorten_wait(&wait_ms, search->idle_until_ms, now_ms);
            break;
        case CONN_RESOLVING:
            if (names_ready_deadline_ms(search->names) != 0) {
                shorten_wait(&wait_ms, names_ready_deadline_ms(search->names),
                             now_ms);
            }
            break;
        case CONN_DIALING:
        case CONN_TLS:
        case CONN_HANDSHAKE:
        case CONN_LOGIN:
        case CONN_RESUMING:
            shorten_wait(&wait_ms, attempt_deadline_ms(conn), now_ms);
            break;
        case CONN_UP:
            if (conn_oldest_is_withheld(conn)) {
                return 0;
            }
            if (!link->blocked) {
                shorten_wait(&wait_ms, conn_confirmation_due_ms(client),
                             now_ms);
                shorten_wait(&wait_ms, conn_set_watches_due_ms(conn), now_ms);
            }
            if (conn_may_ping(conn)) {
                shorten_wait(&wait_ms,
                             deadline_ping_ms(link->sent_ms, (int)timeout_ms),
                             now_ms);
            }
            if (corral_state(client) == CORRAL_STATE_READ_ONLY &&
                link->probe.job == NULL) {
                shorten_wait(&wait_ms, link->probe.at_ms, now_ms);
            }
            break;
    }
    if (since != 0 && corral_state(client) != CORRAL_STATE_LOST) {
        shorten_wait(&wait_ms, deadline_lost_ms(since, (int)timeout_ms),
                     now_ms);
    }
    if (conn->phase != CONN_UP && !request_queue_empty(&outbox->sent)) {
        shorten_wait(&wait_ms,
                     request_queue_at(&outbox->sent, outbox->sent.head)->at_ms +
                         timeout_ms,
                     now_ms);
    }
    if (conn->phase != CONN_UP && !list_empty(&conn->session.auths)) {
        int64_t asked_ms = credentials_oldest_ms(conn);

        if (asked_ms != 0) {
            shorten_wait(&wait_ms, asked_ms + timeout_ms, now_ms);
        }
    }
    /* Cap the wait, so that it fits in an int. */
    return wait_ms > WAIT_MAX_MS ? WAIT_MAX_MS : (int)wait_ms;
}
