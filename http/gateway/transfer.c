/* Runs the importer on a background thread, and streams its progress. */
#include "http/gateway/transfer.h"

#include <event2/event.h>

#include "base/check.h"
#include "base/mem.h"

enum {
    TRANSFERS_MAX = 4, /* the maximum number of concurrent transfers */
    PROGRESS_MS = 200, /* the interval between progress lines */
    SESSION_TIMEOUT_MS = 15 * 1000
};

/* ---- the background thread ----------------------------------------------- */

static void record_progress(void *arg, const struct task_progress *progress)
{
    struct transfer *transfer = arg;

    if (progress->step != NULL) {
        (void)pthread_mutex_lock(&transfer->mutex);
        transfer->progress = *progress;
        (void)pthread_mutex_unlock(&transfer->mutex);
    }
}

static bool is_cancelled(void *arg)
{
    const struct transfer *transfer = arg;

    return transfer->cancelled;
}

/* Never leaves the chroot, to which the gateway confines its callers. */
static int get_client(void *arg, bool without_chroot, struct corral **client)
{
    const struct worker_client *worker = arg;

    *client =
        without_chroot && worker->chroot[0] != '\0' ? NULL : worker->client;
    return CORRAL_OK;
}

static int import_body(struct transfer *transfer, const struct task *task,
                       const struct import_access *access)
{
    FILE *file;
    int code;

    /* Some C libraries cannot open an empty buffer. */
    if (transfer->file.len == 0) {
        buf_append_text(&transfer->file, "\n");
    }
    file = fmemopen(transfer->file.data, transfer->file.len, "r");
    if (file == NULL) {
        return task_fail(task, CORRAL_SYSTEM_ERROR, "import", NULL);
    }
    code = import_subtree(task, access, &transfer->import, file,
                          &transfer->result);
    (void)fclose(file);
    return code;
}

static void run_transfer(void *arg)
{
    struct transfer *transfer = arg;
    struct worker_client *worker = &transfer->worker;
    const struct task task = {.report = transfer_record_message,
                              .progress = record_progress,
                              .is_cancelled = is_cancelled,
                              .arg = transfer};
    const struct import_access access = {.connect = get_client,
                                         .arg = worker,
                                         .chroot = worker->chroot,
                                         .has_credentials =
                                             worker->has_credentials,
                                         .timeout_ms = SESSION_TIMEOUT_MS,
                                         .memory_max = transfer->memory_max};
    /* Sync, because this session may use a server that has not yet applied the
     * caller's earlier writes. */
    int code = corral_sync_wait(worker->client, "/");

    if (code != CORRAL_OK) {
        transfer->code = task_fail(&task, code, "cannot open a session", NULL);
    } else if (transfer->copy.from != NULL) {
        transfer->code =
            copy_subtree(&task, &access, &transfer->copy, &transfer->result);
    } else {
        transfer->code = import_body(transfer, &task, &access);
    }
    worker_client_close(worker);
}

/* ---- the listener thread ------------------------------------------------- */

static void free_transfer(struct transfer *transfer)
{
    if (transfer->worker.chroot != NULL) {
        worker_client_deinit(&transfer->worker);
    }
    for (size_t i = 0; i < transfer->copy.names_count; i++) {
        mem_free(transfer->names[i]);
    }
    mem_free(transfer->names);
    mem_free(transfer->from);
    mem_free(transfer->to);
    buf_deinit(&transfer->file);
    import_result_deinit(&transfer->result);
    transfer_messages_deinit(&transfer->notices);
    transfer_messages_deinit(&transfer->warnings);
    buf_deinit(&transfer->error);
    (void)pthread_mutex_destroy(&transfer->mutex);
    mem_free(transfer);
}

static void release_transfer(void *arg)
{
    struct transfer *transfer = arg;

    if (--transfer->references == 0) {
        free_transfer(transfer);
    }
}

static void cancel_transfer(void *arg)
{
    struct transfer *transfer = arg;

    transfer->cancelled = true;
}

/* Returns the error with which the caller's own session would refuse a write.
 */
static int check_writable(struct api_session *session)
{
    if (session->ended && session->token[0] != '\0') {
        return CORRAL_SESSION_EXPIRED;
    }
    if (api_locks_find_lost(session) != NULL) {
        return CORRAL_LOST;
    }
    return corral_state(session->client) == CORRAL_STATE_READ_ONLY
               ? CORRAL_NOT_READ_ONLY
               : CORRAL_OK;
}

/* Writes a progress line even if nothing has changed, so that the client can
 * tell a slow transfer from a lost connection. */
static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct transfer *transfer = arg;
    struct call *call = transfer->call;
    struct task_progress progress;
    struct json *json;

    (void)fd;
    (void)what;
    if (call_is_cancelled(call) || check_writable(call->session) != CORRAL_OK) {
        transfer->cancelled = true;
    }
    if (transfer->cancelled ||
        http_unsent_bytes(call->request) >= HTTP_UNSENT_MAX) {
        return;
    }
    (void)pthread_mutex_lock(&transfer->mutex);
    progress = transfer->progress;
    (void)pthread_mutex_unlock(&transfer->mutex);
    json = call_begin_reply(call, NULL);
    json_text(json, "step", progress.step);
    json_int(json, "count", (int64_t)progress.done);
    json_int(json, "total", (int64_t)progress.total);
    call_write_line(call);
}

/* Separates the transfer from the gateway and from the HTTP connection. */
static void unregister_transfer(struct transfer *transfer)
{
    list_remove(&transfer->link);
    transfer->call->session->gateway->transfers_count--;
    event_free(transfer->timer);
    http_on_disconnect(transfer->call->request, NULL, NULL);
}

static void on_synced(void *arg, const struct corral_result *result)
{
    (void)result;
    transfer_reply(arg);
    release_transfer(arg);
}

/* Syncs the caller's ordinary session before the reply, so that the caller's
 * next read sees the new znodes. */
static void on_transfer_done(void *arg)
{
    struct transfer *transfer = arg;
    struct call *call = transfer->call;

    unregister_transfer(transfer);
    if (call_is_cancelled(call) || !transfer->result.started ||
        corral_sync(call->client, "/", on_synced, transfer) != CORRAL_OK) {
        on_synced(transfer, NULL);
    }
}

static void start_thread(struct transfer *transfer)
{
    static const struct timeval interval = {0, PROGRESS_MS * 1000L};
    struct call *call = transfer->call;
    struct gateway *gateway = call->session->gateway;

    gateway->transfers_count++;
    list_push_back(&gateway->transfers, &transfer->link);
    transfer->timer = event_new(http_event_base(gateway->http), -1, EV_PERSIST,
                                on_timer, transfer);
    CHECK(transfer->timer != NULL &&
          event_add(transfer->timer, &interval) == 0);
    http_on_disconnect(call->request, cancel_transfer, transfer);
    transfer->references = 2;
    transfer->code = CORRAL_SYSTEM_ERROR; /* remains if no thread can start */
    background_start(&transfer->background, gateway,
                     &(struct background_work){run_transfer, on_transfer_done,
                                               release_transfer, transfer});
}

/* Starts the transfer once the caller's ordinary session has shown that the
 * servers accept the caller and can write. */
static void on_session_checked(void *arg, const struct corral_result *result)
{
    struct transfer *transfer = arg;
    struct call *call = transfer->call;
    int code = call_is_cancelled(call) ? CORRAL_CLOSING : result->code;

    if (code == CORRAL_OK || code == CORRAL_NO_AUTH || code == CORRAL_NO_NODE) {
        code = check_writable(call->session);
    }
    if (code == CORRAL_OK &&
        (call->session->gateway->transfers_count >= TRANSFERS_MAX ||
         !call_try_mark_long_lived(call))) {
        call_reply_busy(call);
        free_transfer(transfer);
        return;
    }
    if (code == CORRAL_OK) {
        code = worker_client_open(&transfer->worker, call->session,
                                  SESSION_TIMEOUT_MS);
    }
    if (code == CORRAL_OK) {
        start_thread(transfer);
    } else {
        call_fail(call, code, NULL);
        free_transfer(transfer);
    }
}

void transfer_start(struct call *call, struct transfer *transfer)
{
    int code;

    transfer->call = call;
    transfer->progress.step = "prepare";
    /* Round up, because 0 would mean no limit. */
    transfer->memory_max =
        http_memory_max(call->session->gateway->http) / TRANSFERS_MAX + 1;
    (void)pthread_mutex_init(&transfer->mutex, NULL);
    http_set_handler_memory(call->request, transfer->file.capacity);
    code = corral_exists(call->client, "/", NULL, on_session_checked, transfer);
    if (code != CORRAL_OK) {
        on_session_checked(transfer, &(struct corral_result){.code = code});
    }
}

void transfers_abandon_all(struct gateway *gateway)
{
    LIST_EACH (&gateway->transfers, at, after) {
        struct transfer *transfer = LIST_ENTRY(at, struct transfer, link);

        transfer->cancelled = true;
        unregister_transfer(transfer);
        worker_client_detach(&transfer->worker);
        background_abandon(&transfer->background);
        call_fail_stream(transfer->call, CORRAL_CLOSING,
                         "the gateway is shutting down, and the request may "
                         "have been applied in part");
        release_transfer(transfer);
    }
}
