/* Implements GET /v1/ensemble, which reports the status of all servers.
 *
 * Requests that arrive during a poll of the servers, or shortly after it, share
 * its result, so a hundred open web consoles cause no more load than one.
 * Callers who may not read /zookeeper/config use a separate poll. That poll
 * covers only the gateway's configured servers and the members that those
 * servers disclose without authentication. */

#include <event2/event.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/admin/servers.h"
#include "http/gateway/gateway_internal.h"

enum {
    ASK_MS = 1500,
    FRESH_MS = 1000,
    CONNECT_MS = 500,
};

struct waiter {
    struct list link;
    struct call *call;
};

/* A pending read of /zookeeper/config, which determines whether the caller may
 * see the membership. */
struct reading {
    struct call *call; /* NULL if the call stopped waiting for the read */
    /* Limits the wait, because the read may never complete without a quorum. */
    struct event *late;
};

/* The input and the result of the background thread that polls the servers. */
struct asking {
    struct survey *survey; /* accessed only on the listener thread */
    struct own_access own;
    char *members; /* the known membership, which is passed to servers_ask() */
    struct servers servers;
};

void survey_init(struct survey *survey)
{
    list_init(&survey->waiting);
}

void survey_finish(struct survey *survey)
{
    buf_finish(&survey->answer);
}

static void free_asking(void *arg)
{
    struct asking *asking = arg;

    own_access_finish(&asking->own);
    servers_finish(&asking->servers);
    mem_free(asking->members);
    mem_free(asking);
}

static void answer(struct call *call, const struct survey *survey)
{
    http_answer(call->request, 200, "application/json",
                buf_bytes(&survey->answer));
    call_free(call);
}

/* Replies to all waiting calls, with the result of the poll if heard is true,
 * and otherwise with 503. */
static void answer_all(struct survey *survey, bool heard)
{
    while (!list_empty(&survey->waiting)) {
        struct waiter *waiter =
            LIST_ENTRY(survey->waiting.next, struct waiter, link);

        list_remove(&waiter->link);
        if (heard) {
            answer(waiter->call, survey);
        } else {
            call_refuse(waiter->call, 503, "BUSY", "the API is ending");
        }
        mem_free(waiter);
    }
}

static void on_asked(void *arg)
{
    const struct asking *asking = arg;
    struct survey *survey = asking->survey;
    struct json json = {.out = &survey->answer};

    buf_clear(&survey->answer);
    servers_json(&asking->servers, &json);
    buf_append_text(&survey->answer, "\n");
    survey->answered_ms = clock_monotonic_ms();
    answer_all(survey, true);
}

static void ask_servers(void *arg)
{
    struct asking *asking = arg;
    const char *why;

    (void)servers_ask(&asking->own.access, asking->members, &asking->servers,
                      &why);
}

/* Replies from a recent poll, or waits for a new one. may_read is true if the
 * caller may read the membership. */
static void answer_by_survey(struct call *call, bool may_read)
{
    struct ensemble *ensemble = call->session->ensemble;
    struct survey *survey = &ensemble->surveys[may_read];
    const char *members = may_read ? buf_text(&ensemble->members) : "";
    bool first = list_empty(&survey->waiting);
    struct waiter *waiter;
    struct asking *asking;

    if (survey->answered_ms != 0 &&
        clock_monotonic_ms() - survey->answered_ms < FRESH_MS) {
        answer(call, survey);
        return;
    }
    waiter = MEM_NEW(struct waiter);
    waiter->call = call;
    list_push_back(&survey->waiting, &waiter->link);
    if (first) {
        asking = MEM_NEW(struct asking);
        asking->survey = survey;
        own_access_init(&asking->own, &ensemble->options, ASK_MS);
        asking->members = mem_copy_text(members);
        background_start(&survey->asking, call->session->gateway,
                         &(struct background_work){ask_servers, on_asked,
                                                   free_asking, asking});
    }
}

static void on_members(void *arg, const struct corral_result *result)
{
    struct reading *reading = arg;
    struct call *call = reading->call;

    event_free(reading->late);
    mem_free(reading);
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
    answer_by_survey(call, call->session->reads_members);
}

static void on_late(evutil_socket_t fd, short what, void *arg)
{
    struct reading *reading = arg;
    struct call *call = reading->call;

    (void)fd;
    (void)what;
    reading->call = NULL;
    answer_by_survey(call, call->session->reads_members);
}

void api_ensemble_get(struct call *call)
{
    static const struct timeval connects = {0, CONNECT_MS * 1000L};
    struct reading *reading;

    /* While the client is disconnected, for example without a quorum, use the
     * last known membership. */
    if (corral_state(call->client) != CORRAL_STATE_CONNECTED &&
        call->session->reads_members) {
        answer_by_survey(call, true);
        return;
    }
    reading = MEM_NEW(struct reading);
    reading->call = call;
    reading->late =
        evtimer_new(http_base(call->session->gateway->http), on_late, reading);
    CHECK(reading->late != NULL && evtimer_add(reading->late, &connects) == 0);
    if (corral_get(call->client, "/zookeeper/config", NULL, on_members,
                   reading) != CORRAL_OK) {
        event_free(reading->late);
        mem_free(reading);
        answer_by_survey(call, false);
    }
}

void survey_end(struct survey *survey)
{
    background_drop(&survey->asking);
    answer_all(survey, false);
}
