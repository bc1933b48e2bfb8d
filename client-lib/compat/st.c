/* The adaptor for libzookeeper_st, which has no I/O thread. The application
 * drives the client by calling zookeeper_interest() and zookeeper_process(),
 * and its callbacks run inside those calls. */
#include <errno.h>
#include <poll.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/compat/adaptor.h"
#include "client-lib/drive.h"

/* The polling interval while a background thread resolves host names or runs a
 * SASL step. The application has no descriptor to wait on for those jobs. */
#define RESOLVING_POLL_MS 10

/* A ZooKeeper error code, and the errno value that accompanies it. */
struct outcome {
    int code, error;
};

struct adaptor {
    /* The process that used the handle last. A daemon may open the handle, fork
     * and continue to use it in the child. */
    struct process_stamp user;
    int depth;    /* nonzero while the client is running callbacks or I/O */
    bool closing; /* a callback has called zookeeper_close() */
    bool broken;  /* a socket has been closed since the last report */
    bool closed;  /* zh->client has been freed, but the handle has not */
    /* Why that socket was closed, or else why the last attempt failed. */
    struct outcome failure;
};

static void on_socket_closing(void *arg)
{
    const zhandle_t *zh = arg;

    zh->adaptor->broken = true;
}

/* Converts a failure to the values with which Apache's client reports it. */
static void on_failure(void *arg, enum failure_scope scope,
                       struct failure failure)
{
    struct adaptor *adaptor = ((zhandle_t *)arg)->adaptor;
    int code = ZCONNECTIONLOSS;

    if (adaptor->broken || scope == FAILED_ROUND) {
        return;
    }
    if (failure.cause == FAILURE_TIMEOUT) {
        code = ZOPERATIONTIMEOUT;
    } else if (failure.error == EMFILE || failure.error == ENFILE) {
        code = ZSYSTEMERROR;
    } else if (scope == FAILED_ATTEMPT &&
               (failure.cause == FAILURE_TLS ||
                failure.cause == FAILURE_CERTIFICATE_EXPIRED)) {
        code = ZSSLCONNECTIONERROR;
    }
    adaptor->failure = (struct outcome){code, failure.error};
}

/* Tries to send a newly submitted request immediately, because the application
 * may be about to poll for the events that zookeeper_interest() returned before
 * the request was made. */
static void on_request_submitted(void *arg)
{
    zhandle_t *zh = arg;

    zh->adaptor->user = process_stamp();
    if (zh->adaptor->depth == 0) {
        drive_flush_requests(zh->client);
    }
}

int adaptor_open(zhandle_t *zh, const struct corral_options *options)
{
    int code;

    zh->adaptor = MEM_NEW(struct adaptor);
    zh->adaptor->user = process_stamp();
    code = drive_open(options, &zh->client);
    if (code != CORRAL_OK) {
        mem_free(zh->adaptor);
        return code;
    }
    zh->client->hooks.fd_closing = on_socket_closing;
    zh->client->hooks.asked = on_request_submitted;
    zh->client->hooks.arg = zh;
    zh->client->hooks.observer = (struct failure_observer){on_failure, zh};
    zh->client->conn.moves_are_visible = true;
    return CORRAL_OK;
}

void adaptor_deliver(struct delivery *delivery,
                     const struct corral_result *result)
{
    delivery->result = result;
    delivery->run(delivery);
}

bool adaptor_is_owner_process(const zhandle_t *zh)
{
    return !stamp_predates_fork(zh->adaptor->user);
}

void adaptor_enter(zhandle_t *zh)
{
    (void)zh; /* no lock is needed with a single thread */
    thread_cancel_disable();
}

void adaptor_leave(zhandle_t *zh)
{
    (void)zh;
    thread_cancel_restore();
}

bool adaptor_run_on_client(zhandle_t *zh, void (*fn)(void *arg), void *arg)
{
    (void)zh;
    fn(arg);
    return true;
}

static void run_io_step(zhandle_t *zh, bool readable, bool writable)
{
    struct adaptor *adaptor = zh->adaptor;

    /* Do not recurse when called from a callback. The outer call will do the
     * work. */
    if (adaptor->depth > 0) {
        return;
    }
    adaptor->depth++;
    adaptor->user = process_stamp();
    thread_cancel_disable();
    drive_step(zh->client, readable, writable);
    thread_cancel_restore();
    adaptor->depth--;
}

/* Waits until a server's address is known, but no longer than the session
 * timeout. Apache's client resolves names synchronously, so programs expect a
 * socket from their first call. Later rounds reuse the known addresses. */
static void await_addresses(zhandle_t *zh)
{
    struct pollfd wake = {.fd = drive_wake_fd(zh->client), .events = POLLIN};
    int64_t until_ms = clock_boot_ms() + corral_timeout_ms(zh->client);

    thread_cancel_disable();
    while (zh->client->conn.phase == CONN_RESOLVING &&
           zh->adaptor->depth == 0 && !zh->adaptor->closing &&
           clock_boot_ms() < until_ms) {
        if (poll(&wake, 1, RESOLVING_POLL_MS) > 0) {
            drive_wake_fd_readable(zh->client);
        }
        run_io_step(zh, false, false);
    }
    thread_cancel_restore();
}

/* Returns the outcome of the I/O steps since the last report. A failed attempt
 * matters only if it has closed a socket or has left the handle without one. */
static struct outcome take_outcome(zhandle_t *zh)
{
    struct adaptor *adaptor = zh->adaptor;
    struct outcome outcome = adaptor->failure;
    int state = atomic_load(&zh->state);

    if (adaptor->depth > 0) {
        return (struct outcome){ZOK, 0};
    }
    if (state == ZOO_EXPIRED_SESSION_STATE) {
        outcome = (struct outcome){ZSESSIONEXPIRED, ESTALE};
    } else if (state == ZOO_AUTH_FAILED_STATE) {
        outcome = (struct outcome){ZAUTHFAILED, EACCES};
    } else if (!adaptor->broken && zh->client->conn.link.stream.fd >= 0) {
        outcome = (struct outcome){ZOK, 0};
    } else if (adaptor->broken && outcome.error == 0) {
        outcome = (struct outcome){ZCONNECTIONLOSS, ECONNABORTED};
    }
    adaptor->broken = false;
    adaptor->failure = (struct outcome){ZOK, 0};
    return outcome;
}

static int report_outcome(struct outcome outcome)
{
    if (outcome.error != 0) {
        errno = outcome.error;
    }
    return outcome.code;
}

/* Closes the session and frees the client, but not the handle. Blocks for at
 * most one second. */
static void close_client(zhandle_t *zh)
{
    zh->adaptor->depth++;
    thread_cancel_disable();
    drive_close(zh->client, false);
    while (!drive_is_closed(zh->client)) {
        drive_wait(zh->client);
    }
    drive_free(zh->client);
    thread_cancel_restore();
    zh->client = NULL;
    /* Make further API calls fail. */
    atomic_store(&zh->state, ZOO_EXPIRED_SESSION_STATE);
    zh->adaptor->closed = true;
    zh->adaptor->depth--;
}

int zookeeper_interest(zhandle_t *zh, int *fd, int *interest,
                       struct timeval *tv)
{
    struct drive_interest wants;
    struct outcome outcome;
    int wait_ms;

    if (zh == NULL || fd == NULL || interest == NULL || tv == NULL) {
        return ZBADARGUMENTS;
    }
    *fd = -1;
    *interest = 0;
    *tv = (struct timeval){.tv_sec = 0};
    if (zh->adaptor->closed) {
        return ZOK;
    }
    if (is_unrecoverable(zh) != ZOK) {
        return ZINVALIDSTATE;
    }
    run_io_step(zh, false, false);
    await_addresses(zh);
    if (zh->adaptor->depth == 0 && !zh->adaptor->closing) {
        drive_get_poll_events(zh->client, &wants);
        wait_ms = wants.timeout_ms;
        if ((zh->client->conn.phase == CONN_RESOLVING ||
             zh->client->conn.link.login.step_job != NULL) &&
            (wait_ms < 0 || wait_ms > RESOLVING_POLL_MS)) {
            wait_ms = RESOLVING_POLL_MS;
        }
        if (wait_ms < 0) {
            wait_ms = zoo_recv_timeout(zh) / 3;
        }
        *fd = wants.fd;
        *interest = (wants.fd >= 0 ? ZOOKEEPER_READ : 0) |
                    (wants.fd >= 0 && wants.write ? ZOOKEEPER_WRITE : 0);
        *tv = (struct timeval){.tv_sec = wait_ms / 1000,
                               .tv_usec = wait_ms % 1000 * 1000L};
    }
    outcome = take_outcome(zh);
    if (outcome.code == ZSESSIONEXPIRED || outcome.code == ZAUTHFAILED) {
        outcome.code = ZINVALIDSTATE;
    }
    /* If a callback closed the handle, free only the client for now. Apache's
     * client runs completions only in zookeeper_process(), so the application
     * will call that function once more before it notices the close. */
    if (zh->adaptor->depth == 0 && zh->adaptor->closing) {
        close_client(zh);
    }
    return report_outcome(outcome);
}

static void free_handle(zhandle_t *zh)
{
    mem_free(zh->adaptor);
    handle_free(zh);
}

/* Returns true if the events request a read, but there is no input. A program
 * with edge-triggered events repeats zookeeper_process() until ZNOTHING. */
static bool is_empty_read(const struct conn *conn, int events)
{
    bool connects =
        conn->phase == CONN_DIALING && (events & ZOOKEEPER_WRITE) != 0;

    return (events & ZOOKEEPER_READ) != 0 && !connects &&
           !conn_has_unread_input(conn);
}

int zookeeper_process(zhandle_t *zh, int events)
{
    struct outcome outcome = {ZOK, 0};
    bool empty;

    if (zh == NULL) {
        return ZBADARGUMENTS;
    }
    if (zh->adaptor->closed) {
        free_handle(zh);
        return ZOK;
    }
    if (is_unrecoverable(zh) != ZOK) {
        return ZINVALIDSTATE;
    }
    empty = is_empty_read(&zh->client->conn, events);
    run_io_step(zh, (events & ZOOKEEPER_READ) != 0,
                (events & ZOOKEEPER_WRITE) != 0);
    /* As in Apache's client, only zookeeper_interest() reports a timeout. */
    if (zh->adaptor->failure.code != ZOPERATIONTIMEOUT ||
        is_unrecoverable(zh) != ZOK) {
        outcome = take_outcome(zh);
    }
    if (outcome.code == ZOK && empty) {
        outcome = (struct outcome){ZNOTHING, EAGAIN};
    }
    if (zh->adaptor->depth == 0 && zh->adaptor->closing) {
        close_client(zh);
        free_handle(zh);
    }
    return report_outcome(outcome);
}

void adaptor_close(zhandle_t *zh)
{
    if (zh->adaptor->depth > 0) {
        zh->adaptor->closing = true;
        return;
    }
    if (!zh->adaptor->closed) {
        close_client(zh);
    }
    free_handle(zh);
}
