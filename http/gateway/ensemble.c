/* Implements GET /v1/ensemble, which reports the status of all servers.
 *
 * Requests that arrive during a poll of the servers, or shortly after it, share
 * its result, so a hundred open web consoles cause no more load than one.
 * Callers who may not read /zookeeper/config use a separate poll. That poll
 * covers only the gateway's configured servers and the members that those
 * servers disclose without authentication. */

#include <event2/event.h>

#include "admin/health/discover.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "http/gateway/gateway_internal.h"

enum {
    POLL_TIMEOUT_MS = 1500,
    FRESH_MS = 1000,
    CONNECT_MS = 500,
};

struct waiter {
    struct list link;
    struct call *call;
};

/* A pending read of /zookeeper/config, which determines whether the caller may
 * see the membership. */
struct config_read {
    struct call *call; /* NULL if the call stopped waiting for the read */
    struct api_session *session; /* valid until the session's client closes */
    /* A timer that limits the wait for the read, which may never complete
     * without a quorum. */
    struct event *late;
};

/* The input and the result of the background thread that polls the servers. */
struct poll_job {
    struct status_poll *status_poll; /* accessed only on the listener thread */
    struct owned_access own;
    char *members; /* the known membership, which is passed to
                      servers_query_status() */
    struct servers servers;
};

void status_poll_init(struct status_poll *status_poll)
{
    list_init(&status_poll->waiting);
}

void status_poll_deinit(struct status_poll *status_poll)
{
    buf_deinit(&status_poll->answer);
}

static void free_poll_job(void *arg)
{
    struct poll_job *job = arg;

    server_access_copy_deinit(&job->own);
    servers_deinit(&job->servers);
    mem_free(job->members);
    mem_free(job);
}

static void reply_with_status(struct call *call,
                              const struct status_poll *status_poll)
{
    http_answer(call->request, 200, "application/json",
                buf_bytes(&status_poll->answer));
    call_free(call);
}

/* Replies to all calls that are waiting for the status poll. Sends the poll's
 * result if heard is true, and otherwise status 503. */
static void reply_to_waiters(struct status_poll *status_poll, bool heard)
{
    while (!list_empty(&status_poll->waiting)) {
        struct waiter *waiter =
            LIST_ENTRY(status_poll->waiting.next, struct waiter, link);

        list_remove(&waiter->link);
        if (heard) {
            reply_with_status(waiter->call, status_poll);
        } else {
            call_refuse(waiter->call, 503, "BUSY",
                        "the server is shutting down");
        }
        mem_free(waiter);
    }
}

static void on_poll_done(void *arg)
{
    const struct poll_job *job = arg;
    struct status_poll *status_poll = job->status_poll;
    struct json json = {.out = &status_poll->answer};

    buf_clear(&status_poll->answer);
    servers_write_json(&job->servers, &json);
    buf_append_text(&status_poll->answer, "\n");
    status_poll->answered_ms = clock_monotonic_ms();
    reply_to_waiters(status_poll, true);
}

static void poll_servers(void *arg)
{
    struct poll_job *job = arg;
    const char *why;

    (void)servers_query_status(&job->own.access, job->members, &job->servers,
                               &why);
}

/* Replies from a recent poll, or waits for a new one. may_read is true if the
 * caller may read the membership. */
static void reply_from_status_poll(struct call *call, bool may_read)
{
    struct ensemble *ensemble = call->session->ensemble;
    struct status_poll *status_poll = &ensemble->status_polls[may_read];
    const char *members = may_read ? buf_text(&ensemble->members) : "";
    bool first = list_empty(&status_poll->waiting);
    struct waiter *waiter;
    struct poll_job *job;

    if (call->session->closing) {
        call_refuse(call, 503, "BUSY", "the server is shutting down");
        return;
    }
    if (status_poll->answered_ms != 0 &&
        clock_monotonic_ms() - status_poll->answered_ms < FRESH_MS) {
        reply_with_status(call, status_poll);
        return;
    }
    waiter = MEM_NEW(struct waiter);
    waiter->call = call;
    list_push_back(&status_poll->waiting, &waiter->link);
    if (first) {
        job = MEM_NEW(struct poll_job);
        job->status_poll = status_poll;
        server_access_copy_init(&job->own, &ensemble->options, POLL_TIMEOUT_MS);
        job->members = mem_copy_text(members);
        background_start(&status_poll->poller, call->session->gateway,
                         &(struct background_work){poll_servers, on_poll_done,
                                                   free_poll_job, job});
    }
}

static void on_config_read(void *arg, const struct corral_result *result)
{
    struct config_read *pending_read = arg;
    struct call *call = pending_read->call;

    if (result->code == CORRAL_SESSION_CLOSED_REQUIRE_SASL) {
        api_session_end_unauthenticated(pending_read->session);
    }
    event_free(pending_read->late);
    mem_free(pending_read);
    if (call == NULL) {
        return;
    }
    if (result->code == CORRAL_OK) {
        struct buf *members = &call->session->ensemble->members;

        buf_clear(members);
        buf_append(members, slice_make(result->data, result->data_len));
        call->session->reads_members = true;
    } else if (result->code == CORRAL_NO_AUTH) {
        call->session->reads_members = false;
    }
    reply_from_status_poll(call, call->session->reads_members);
}

static void on_config_read_timeout(evutil_socket_t fd, short what, void *arg)
{
    struct config_read *pending_read = arg;
    struct call *call = pending_read->call;

    (void)fd;
    (void)what;
    pending_read->call = NULL;
    reply_from_status_poll(call, call->session->reads_members);
}

void api_ensemble_get(struct call *call)
{
    static const struct timeval connects = {0, CONNECT_MS * 1000L};
    struct config_read *pending_read;

    /* While the client is disconnected, for example without a quorum, use the
     * last known membership. */
    if (corral_state(call->client) != CORRAL_STATE_CONNECTED &&
        call->session->reads_members) {
        reply_from_status_poll(call, true);
        return;
    }
    pending_read = MEM_NEW(struct config_read);
    pending_read->call = call;
    pending_read->session = call->session;
    pending_read->late =
        evtimer_new(http_event_base(call->session->gateway->http),
                    on_config_read_timeout, pending_read);
    CHECK(pending_read->late != NULL &&
          evtimer_add(pending_read->late, &connects) == 0);
    if (corral_get(call->client, "/zookeeper/config", NULL, on_config_read,
                   pending_read) != CORRAL_OK) {
        event_free(pending_read->late);
        mem_free(pending_read);
        reply_from_status_poll(call, false);
    }
}

void status_poll_cancel(struct status_poll *status_poll)
{
    background_abandon(&status_poll->poller);
    reply_to_waiters(status_poll, false);
}
