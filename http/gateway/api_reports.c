/* Queues and runs the API calls that need a report from every server.
 * Collecting reports blocks, so each collection runs on a background thread. */
#include <string.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "http/gateway/gateway_internal.h"

enum {
    ASK_MS = 3000,
    ASKED_MAX = 100,
    /* The maximum number of concurrent collections. Each collection opens a
     * session on every server. */
    ASKING_MAX = 4
};

/* A queued or running collection of reports for one API call. */
struct asking {
    struct list link; /* entry in gateway->asked */
    struct background *background;
    struct call *call; /* accessed only on the listener thread */
    /* False while the job is queued. Accessed only on the listener thread. */
    bool begun;
    enum zk_op op;
    const char *query; /* a static string, or NULL */
    /* The path to redact, or NULL. If set, op and query are not used. */
    char *forgotten;
    bool recursive;
    answer_reports_fn *answer;
    struct own_access own;
    struct server_login login;
    /* the storage for the credentials in login and in own's SASL options */
    struct buf user;
    struct reports reports;
};

static void free_asking(void *arg)
{
    struct asking *asking = arg;

    reports_finish(&asking->reports);
    mem_free(asking->forgotten);
    buf_wipe(&asking->user);
    own_access_finish(&asking->own);
    mem_free(asking);
}

static void ask_servers(void *arg)
{
    struct asking *asking = arg;
    const char *why;

    if (asking->forgotten != NULL) {
        const struct forget_request request = {asking->forgotten,
                                               asking->recursive};

        (void)forget_everywhere(&asking->own.access, &request, &asking->reports,
                                &why);
    } else {
        (void)reports_ask(&asking->own.access, asking->op, asking->query,
                          &asking->reports, &why);
    }
}

static struct asking *find_waiting(const struct gateway *gateway)
{
    LIST_EACH (&gateway->asked, at, after) {
        struct asking *asking = LIST_ENTRY(at, struct asking, link);

        if (!asking->begun) {
            return asking;
        }
    }
    return NULL;
}

static void on_asked(void *arg);

/* Starts queued jobs until the concurrency limit is reached. The list is
 * searched again for each job, because sending a reply can dispatch the
 * connection's next request, which modifies the list. */
static void ask_next(struct gateway *gateway)
{
    struct asking *asking;

    while (gateway->asking_count < ASKING_MAX &&
           (asking = find_waiting(gateway)) != NULL) {
        asking->begun = true;
        gateway->asking_count++;
        if (http_is_gone(asking->call->request)) {
            /* The client has disconnected, so complete the job without querying
             * any server. */
            on_asked(asking);
            free_asking(asking);
        } else {
            background_start(&asking->background, gateway,
                             &(struct background_work){ask_servers, on_asked,
                                                       free_asking, asking});
        }
    }
}

static void on_asked(void *arg)
{
    struct asking *asking = arg;
    struct gateway *gateway = asking->call->session->gateway;

    gateway->asked_count--;
    gateway->asking_count--;
    list_remove(&asking->link);
    asking->answer(asking->call, &asking->reports);
    ask_next(gateway);
}

/* Uses the operator credentials in file, which the other servers also accept.
 * The HTTP client must already have been verified as an administrator on this
 * server. */
static void log_in_as_operator(struct asking *asking, const char *file)
{
    const char *why;
    char *colon;

    if (text_file_line(file, &asking->user, &why) != 0) {
        return;
    }
    colon = strchr((char *)asking->user.data, ':');
    if (colon != NULL) {
        *colon = '\0';
        asking->login =
            (struct server_login){(char *)asking->user.data, colon + 1};
        asking->own.access.logins_count = 1;
    }
}

static void log_in_as_caller(struct asking *asking,
                             const struct api_session *session)
{
    buf_append(&asking->user, buf_bytes(&session->user));
    if (session->user.len > 0 && session->by_sasl) {
        const char *name = (char *)asking->user.data;

        asking->own.access.client.sasl = "DIGEST-MD5";
        asking->own.access.client.sasl_user = name;
        asking->own.access.client.sasl_password = name + strlen(name) + 1;
    } else if (session->user.len > 0) {
        asking->login =
            (struct server_login){"digest", (char *)asking->user.data};
        asking->own.access.logins_count = 1;
    }
}

/* Queues the job and takes ownership of it. Replies with 503 if the queue is
 * full or the gateway is stopping. */
static void enqueue(struct call *call, struct asking *asking, bool as_operator)
{
    struct gateway *gateway = call->session->gateway;
    const struct ensemble *ensemble = call->session->ensemble;

    if (gateway->stopping || gateway->asked_count >= ASKED_MAX) {
        free_asking(asking);
        call_busy(call);
        return;
    }
    asking->call = call;
    own_access_init(&asking->own, &ensemble->options, ASK_MS);
    asking->own.access.logins = &asking->login;
    if (as_operator) {
        log_in_as_operator(asking, ensemble->operator_file);
    } else {
        log_in_as_caller(asking, call->session);
    }
    list_push_back(&gateway->asked, &asking->link);
    gateway->asked_count++;
    ask_next(gateway);
}

void api_reports_ask(struct call *call, enum zk_op op, const char *query,
                     bool as_operator, answer_reports_fn *answer)
{
    struct asking *asking = MEM_NEW(struct asking);

    asking->op = op;
    asking->query = query;
    asking->answer = answer;
    enqueue(call, asking, as_operator);
}

void api_reports_forget(struct call *call, const struct forget_request *request,
                        answer_reports_fn *answer)
{
    struct asking *asking = MEM_NEW(struct asking);

    asking->forgotten = mem_copy_text(request->path);
    asking->recursive = request->recursive;
    asking->answer = answer;
    enqueue(call, asking, call->session->ensemble->operator_file != NULL);
}

void api_reports_end(struct gateway *gateway)
{
    while (!list_empty(&gateway->asked)) {
        struct asking *asking =
            LIST_ENTRY(gateway->asked.next, struct asking, link);
        struct call *call = asking->call;

        list_remove(&asking->link);
        if (asking->begun) {
            /* This call may free the job. */
            background_drop(&asking->background);
        } else {
            free_asking(asking);
        }
        call_refuse(call, 503, "BUSY", "the API is ending");
    }
}
