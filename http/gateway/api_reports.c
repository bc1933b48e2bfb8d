/* Queues and runs the API calls that need a report from every server.
 * Collecting reports blocks, so each collection runs on a background thread. */
#include <string.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "http/gateway/gateway_internal.h"

enum {
    REPORT_TIMEOUT_MS = 3000,
    JOBS_MAX = 100,
    /* The maximum number of concurrent collections. Each collection opens a
     * session on every server. */
    RUNNING_JOBS_MAX = 4
};

/* A queued or running collection of reports for one API call. */
struct report_job {
    struct list link; /* entry in gateway->report_jobs */
    struct background *background;
    struct call *call; /* accessed only on the listener thread */
    /* False while the job is queued. Accessed only on the listener thread. */
    bool begun;
    enum zk_op op;
    char *query; /* may be NULL */
    /* The path to redact, or NULL. If set, op and query are not used. */
    char *redact_path;
    bool recursive;
    reports_reply_fn *answer;
    struct owned_access own;
    struct tls_upgrade upgrade;
    struct owned_access upgrade_texts; /* owns the strings of upgrade */
    struct server_login login;
    /* Holds the credential strings that the fields login and own point to. */
    struct buf user;
    struct reports reports;
};

static void free_report_job(void *arg)
{
    struct report_job *job = arg;

    reports_deinit(&job->reports);
    mem_free(job->query);
    mem_free(job->redact_path);
    buf_wipe(&job->user);
    server_access_copy_deinit(&job->own);
    server_access_copy_deinit(&job->upgrade_texts);
    mem_free(job);
}

static void run_report_job(void *arg)
{
    struct report_job *job = arg;
    const char *why;

    if (job->redact_path != NULL) {
        const struct forget_request request = {job->redact_path,
                                               job->recursive};

        (void)redact_history_on_all_servers(&job->own.access, &request,
                                            &job->reports, &why);
    } else {
        (void)reports_collect(&job->own.access, job->op, job->query,
                              &job->reports, &why);
    }
}

static struct report_job *find_queued_job(const struct gateway *gateway)
{
    LIST_EACH (&gateway->report_jobs, at, after) {
        struct report_job *job = LIST_ENTRY(at, struct report_job, link);

        if (!job->begun) {
            return job;
        }
    }
    return NULL;
}

static void on_report_job_done(void *arg);

/* Starts queued jobs until the concurrency limit is reached. The list is
 * searched again for each job, because sending a reply can dispatch the
 * connection's next request, which modifies the list. */
static void start_queued_jobs(struct gateway *gateway)
{
    struct report_job *job;

    while (gateway->report_jobs_running < RUNNING_JOBS_MAX &&
           (job = find_queued_job(gateway)) != NULL) {
        job->begun = true;
        gateway->report_jobs_running++;
        if (http_is_disconnected(job->call->request)) {
            /* The client has disconnected, so complete the job without querying
             * any server. */
            on_report_job_done(job);
            free_report_job(job);
        } else {
            background_start(&job->background, gateway,
                             &(struct background_work){run_report_job,
                                                       on_report_job_done,
                                                       free_report_job, job});
        }
    }
}

static void on_report_job_done(void *arg)
{
    struct report_job *job = arg;
    struct gateway *gateway = job->call->session->gateway;

    gateway->report_jobs_count--;
    gateway->report_jobs_running--;
    list_remove(&job->link);
    job->answer(job->call, &job->reports);
    start_queued_jobs(gateway);
}

/* Uses the operator credentials in file, which the other servers also accept.
 * The HTTP client must already have been verified as an administrator on this
 * server. */
static void use_operator_credentials(struct report_job *job, const char *file)
{
    const char *why;
    char *colon;

    if (text_file_read_first_line(file, &job->user, &why) != 0) {
        return;
    }
    colon = strchr((char *)job->user.data, ':');
    if (colon != NULL) {
        *colon = '\0';
        job->login = (struct server_login){(char *)job->user.data, colon + 1};
        job->own.access.logins_count = 1;
    }
}

static void use_caller_credentials(struct report_job *job,
                                   const struct api_session *session)
{
    buf_append(&job->user, buf_bytes(&session->user));
    if (session->user.len > 0 && session->by_sasl) {
        const char *name = (char *)job->user.data;

        job->own.access.client.sasl = "DIGEST-MD5";
        job->own.access.client.sasl_user = name;
        job->own.access.client.sasl_password = name + strlen(name) + 1;
    } else if (session->user.len > 0) {
        job->login = (struct server_login){"digest", (char *)job->user.data};
        job->own.access.logins_count = 1;
    }
}

/* Queues the job and takes ownership of it. Replies with 503 if the queue is
 * full or the gateway is stopping. */
static void enqueue_report_job(struct call *call, struct report_job *job,
                               bool as_operator)
{
    struct gateway *gateway = call->session->gateway;
    const struct ensemble *ensemble = call->session->ensemble;

    if (gateway->stopping || gateway->report_jobs_count >= JOBS_MAX) {
        free_report_job(job);
        call_reply_busy(call);
        return;
    }
    job->call = call;
    server_access_copy_init(&job->own, &ensemble->options, REPORT_TIMEOUT_MS);
    job->own.access.logins = &job->login;
    if (as_operator) {
        use_operator_credentials(job, ensemble->operator_file);
    } else {
        use_caller_credentials(job, call->session);
    }
    if (job->user.len > 0) {
        server_access_copy_init(&job->upgrade_texts, &ensemble->upgrade.options,
                                0);
        job->upgrade = ensemble->upgrade;
        job->upgrade.options = job->upgrade_texts.access.client;
        job->own.access.upgrade = &job->upgrade;
    }
    list_push_back(&gateway->report_jobs, &job->link);
    gateway->report_jobs_count++;
    start_queued_jobs(gateway);
}

void api_reports_collect(struct call *call, enum zk_op op, const char *query,
                         bool as_operator, reports_reply_fn *answer)
{
    struct report_job *job = MEM_NEW(struct report_job);

    job->op = op;
    job->query = query == NULL ? NULL : mem_copy_text(query);
    job->answer = answer;
    enqueue_report_job(call, job, as_operator);
}

void api_reports_forget(struct call *call, const struct forget_request *request,
                        reports_reply_fn *answer)
{
    struct report_job *job = MEM_NEW(struct report_job);

    job->redact_path = mem_copy_text(request->path);
    job->recursive = request->recursive;
    job->answer = answer;
    enqueue_report_job(call, job,
                       call->session->ensemble->operator_file != NULL);
}

void api_reports_cancel_all(struct gateway *gateway)
{
    while (!list_empty(&gateway->report_jobs)) {
        struct report_job *job =
            LIST_ENTRY(gateway->report_jobs.next, struct report_job, link);
        struct call *call = job->call;

        list_remove(&job->link);
        if (job->begun) {
            /* Abandoning the work may free the job, so do not use it
             * afterward. */
            background_abandon(&job->background);
        } else {
            free_report_job(job);
        }
        call_refuse(call, 503, "BUSY", "the server is shutting down");
    }
}
