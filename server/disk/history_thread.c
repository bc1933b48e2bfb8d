/* Runs the history on a dedicated low-priority thread, which exchanges queries,
 * replies and notifications with the event loop through mailboxes. */
#include "server/disk/history_thread.h"

#include <event2/event.h>
#include <event2/event_struct.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "io/mailbox.h"
#include "io/thread.h"
#include "replica/inspect.h"
#include "replica/replica.h"
#include "server/config/config.h"
#include "server/config/memory.h"
#include "server/history/history.h"
#include "store/chapters.h"
#include "store/store.h"

enum {
    IDLE_MS = 1000,
    /* The history thread's polling interval while it has history files open.
     * The interval is short because the store may be waiting for deleted files
     * to be closed. */
    FILES_OPEN_MS = 100,
    NOTIFY_INTERVAL_MS = 20,
    /* The timeout after which a queued query fails with ZK_HISTORY_BUSY,
     * because a pending query blocks the later requests of its connection. A
     * running query fails after its timeout_ms, but no earlier than a queued
     * query. The event loop sends the error if the history thread is waiting
     * for a disk or a CPU. */
    QUERY_TIMEOUT_MS = 700,
    TIMEOUT_CHECK_MS =
        250,           /* interval of the event loop's check for timeouts */
    STORE_WAIT_MS = 5, /* retry delay while the store starts a new chapter */
    NICENESS = 10,
    ARENA_SIZE = 512,
    /* Large queries may use only half of the memory for pending queries, so
     * that they cannot crowd out ordinary queries. */
    LARGE_QUERY_BYTES = 8 << 10,
};

enum message_type {
    MESSAGE_QUERY,
    MESSAGE_ABANDONED, /* a query that the event loop has already failed */
    MESSAGE_NOTIFY,
    MESSAGE_MEMORY,
    MESSAGE_UNSUBSCRIBE,
    MESSAGE_STOP
};

/* A message between the event loop and the history thread. A query's message is
 * sent back to the event loop with the reply filled in. */
struct history_message {
    struct list link;
    enum message_type type;
    struct history_client_query question; /* other types use only conn_id */
    struct arena *arena;                  /* owns the memory of the query */
    /* The number of bytes counted in pending_bytes. */
    size_t size;
    size_t subscription_bytes; /* for MESSAGE_MEMORY */
    int64_t submitted_ms;
    struct history_progress progress; /* as of the query's last attempt */
    struct buf bytes; /* the reply, or the path for MESSAGE_NOTIFY */
};

struct history_thread {
    history_input_fn *input;
    history_charge_fn *charge;
    struct loop *loop;
    /* owned by the history thread; NULL if the history is disabled */
    struct history *history;
    const struct chapters *store;
    pthread_t thread;
    struct mailbox queries, replies;
    struct event answered, overdue;
    size_t unanswered, pending_bytes, pending_max;
    atomic_uint_fast64_t zxid;
    pthread_mutex_t mutex;
    struct history_status status; /* protected by the mutex */
    /* The query that the history thread is working on, or NULL if there is none
     * or the event loop has failed it. Protected by the mutex. The event loop
     * may read only type, question and submitted_ms. */
    const struct history_message *running;
    /* Protected by the mutex. redactions_arena is NULL once the history thread
     * has taken ownership of the list. */
    struct redaction_list redactions;
    struct arena *redactions_arena;
    zxid_t redactions_version; /* Only the loop uses this field. */
};

static struct history_message *message_create(enum message_type type)
{
    struct history_message *message = MEM_NEW(struct history_message);

    message->type = type;
    return message;
}

static struct history_message *message_pop(struct mailbox *box)
{
    struct list *link = mailbox_take(box);

    return link == NULL ? NULL : LIST_ENTRY(link, struct history_message, link);
}

static void message_destroy(struct history_message *message)
{
    arena_destroy(message->arena);
    buf_deinit(&message->bytes);
    mem_free(message);
}

static void refuse_as_busy(struct history_thread *thread,
                           const struct history_client_query *question,
                           struct history_message *message)
{
    history_reject_query(
        question, ZK_HISTORY_BUSY,
        message->progress.text[0] != '\0'
            ? message->progress.text
            : "the history is busy with indexing or other queries",
        &message->bytes);
    mailbox_put(&thread->replies, &message->link);
}

static bool is_overdue(const struct history_message *message, int64_t now_ms)
{
    return message->type == MESSAGE_QUERY &&
           now_ms - message->submitted_ms >= QUERY_TIMEOUT_MS;
}

/* ---- functions that run on the history thread ---- */

static void queue_notification(void *arg, uint64_t conn_id, struct slice path)
{
    struct history_thread *thread = arg;
    struct history_message *message = message_create(MESSAGE_NOTIFY);

    message->question.conn_id = conn_id;
    buf_append(&message->bytes, path);
    mailbox_put(&thread->replies, &message->link);
}

static void queue_memory_report(void *arg, uint64_t conn_id, size_t bytes)
{
    struct history_thread *thread = arg;
    struct history_message *message = message_create(MESSAGE_MEMORY);

    message->question.conn_id = conn_id;
    message->subscription_bytes = bytes;
    mailbox_put(&thread->replies, &message->link);
}

/* Passes the last applied zxid and any new redactions to the history. Returns
 * the current monotonic time. */
static int64_t advance_history(struct history_thread *thread)
{
    struct history_now now = {atomic_load(&thread->zxid), clock_monotonic_ms(),
                              clock_wall_ms()};
    struct redaction_list redactions;
    struct arena *arena;

    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    redactions = thread->redactions;
    arena = thread->redactions_arena;
    thread->redactions_arena = NULL;
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
    history_advance(thread->history, now);
    if (arena != NULL) {
        history_apply_redactions(thread->history, redactions, arena);
    }
    return now.monotonic_ms;
}

static void publish_status(struct history_thread *thread)
{
    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    history_status(thread->history, &thread->status);
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
}

/* Replaces the running query, and returns the previous value. */
static const struct history_message *
exchange_running(struct history_thread *thread,
                 const struct history_message *message)
{
    const struct history_message *previous;

    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    previous = thread->running;
    thread->running = message;
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
    return previous;
}

/* Runs a query and sends its reply to the event loop. A query that must wait
 * for more indexing goes to the back of the queue, so that other queries can
 * run in the meantime. If an abandoned query has subscribed, the subscription
 * remains, and causes at most one unnecessary notification. */
static void run_query(struct history_thread *thread,
                      struct history_message *message, int64_t now_ms)
{
    bool overdue = is_overdue(message, now_ms);
    bool answered =
        !overdue && history_answer_query(thread->history, &message->question,
                                         &message->bytes);

    if (exchange_running(thread, NULL) == NULL) {
        message->type = MESSAGE_ABANDONED;
        mailbox_put(&thread->replies, &message->link);
    } else if (overdue) {
        refuse_as_busy(thread, &message->question, message);
    } else if (answered) {
        mailbox_put(&thread->replies, &message->link);
    } else {
        /* The zxid of a query can be applied before it is stored. */
        bool waits_for_log = message->question.now > atomic_load(&thread->zxid);

        message->progress = history_last_progress(thread->history);
        mailbox_put(&thread->queries, &message->link);
        publish_status(thread);
        if (thread->status.state != HISTORY_ON) {
            (void)poll(NULL, 0, STORE_WAIT_MS);
        } else if (waits_for_log) {
            (void)poll(NULL, 0, 1);
        }
    }
}

static void *history_thread_main(void *arg)
{
    struct history_thread *thread = arg;
    struct pollfd queries = {.fd = thread->queries.fd, .events = POLLIN};
    int64_t notified_ms = 0, worked_ms = 0;
    bool has_subscribers = false;

    /* Lower this thread's priority, which LevelDB's background thread inherits.
     * If the call fails, the history merely competes with requests for CPU
     * time. */
    (void)setpriority(PRIO_PROCESS, (id_t)portable_gettid(), NICENESS);
    for (;;) {
        struct history_message *message = message_pop(&thread->queries);
        int64_t now_ms;

        if (message != NULL && message->type == MESSAGE_STOP) {
            message_destroy(message);
            return NULL;
        }
        if (message != NULL && message->type == MESSAGE_UNSUBSCRIBE) {
            history_unsubscribe(thread->history, message->question.conn_id);
            message_destroy(message);
            continue;
        }
        /* The query counts as running from here, because the steps before
         * run_query() can also wait for the disk. */
        (void)exchange_running(thread, message);
        now_ms = advance_history(thread);
        if (now_ms - notified_ms >= NOTIFY_INTERVAL_MS) {
            has_subscribers = history_notify_subscribers(
                thread->history, queue_notification, thread);
            /* Leave time for queries, however many subscribers there are. */
            now_ms = notified_ms = clock_monotonic_ms();
            publish_status(thread);
        }
        if (message != NULL) {
            run_query(thread, message, now_ms);
            has_subscribers = true;
        }
        /* Queries take priority, but background work must still run
         * periodically so that redacted values are eventually erased. */
        if (message != NULL && now_ms - worked_ms < IDLE_MS) {
            continue;
        }
        worked_ms = now_ms;
        if (!history_do_background_work(thread->history) && message == NULL) {
            (void)poll(&queries, 1, /* errors just cause another pass */
                       has_subscribers
                           ? (int)(notified_ms + NOTIFY_INTERVAL_MS - now_ms)
                       : atomic_load(&thread->store->files_open) ? FILES_OPEN_MS
                                                                 : IDLE_MS);
        }
    }
}

/* ---- functions that run on the event loop thread ---- */

void history_thread_unsubscribe(struct history_thread *thread, uint64_t conn_id)
{
    struct history_message *message = message_create(MESSAGE_UNSUBSCRIBE);

    message->question.conn_id = conn_id;
    mailbox_put(&thread->queries, &message->link);
}

/* Passes replies and notifications from the history thread to the replica. Any
 * remaining messages keep the descriptor readable, so the callback runs
 * again. */
static void on_replies(evutil_socket_t fd, short what, void *arg)
{
    struct history_thread *thread = arg;
    struct history_message *message;

    (void)fd;
    (void)what;
    while ((message = message_pop(&thread->replies)) != NULL) {
        struct replica_input input = {.type = message->type == MESSAGE_NOTIFY
                                                  ? REPLICA_HISTORY_CHANGES
                                                  : REPLICA_HISTORY_ANSWER,
                                      .conn_id = message->question.conn_id,
                                      .frame = buf_bytes(&message->bytes)};
        bool is_page = message->type == MESSAGE_QUERY;

        if (is_page || message->type == MESSAGE_NOTIFY) {
            thread->input(thread->loop, &input);
        } else if (message->type == MESSAGE_MEMORY &&
                   !thread->charge(thread->loop, input.conn_id,
                                   message->subscription_bytes)) {
            history_thread_unsubscribe(thread, input.conn_id);
        }
        thread->pending_bytes -= message->size;
        message_destroy(message);
        if (is_page) {
            thread->unanswered--;
            break; /* let other clients' requests run between replies */
        }
    }
}

static void schedule_timeout_check(struct history_thread *thread)
{
    static const struct timeval soon = {.tv_usec = TIMEOUT_CHECK_MS * 1000L};

    if (thread->unanswered > 0 && !evtimer_pending(&thread->overdue, NULL)) {
        CHECK(evtimer_add(&thread->overdue, &soon) == 0);
    }
}

/* Fails the running query if it has timed out. The history thread still uses
 * the query's message, so the reply needs a new message, and the query counts
 * in pending_bytes until it returns as MESSAGE_ABANDONED. */
static void abandon_running_if_overdue(struct history_thread *thread,
                                       int64_t now_ms)
{
    const struct history_message *running;

    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    running = thread->running;
    if (running != NULL && is_overdue(running, now_ms) &&
        now_ms - running->submitted_ms >= running->question.timeout_ms) {
        struct history_message *reply = message_create(MESSAGE_QUERY);

        reply->question.conn_id = running->question.conn_id;
        history_reject_query(&running->question, ZK_HISTORY_BUSY,
                             "the history is waiting for the disk or for a CPU",
                             &reply->bytes);
        mailbox_put(&thread->replies, &reply->link);
        thread->running = NULL;
    }
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
}

/* Fails the queries that have timed out. */
static void on_timeout_check(evutil_socket_t fd, short what, void *arg)
{
    struct history_thread *thread = arg;
    int64_t now_ms = clock_monotonic_ms();
    struct history_message *message;
    struct list waiting;

    (void)fd;
    (void)what;
    abandon_running_if_overdue(thread, now_ms);
    list_init(&waiting);
    while ((message = message_pop(&thread->queries)) != NULL) {
        if (is_overdue(message, now_ms)) {
            refuse_as_busy(thread, &message->question, message);
        } else {
            list_push_back(&waiting, &message->link);
        }
    }
    while (!list_empty(&waiting)) {
        struct list *link = waiting.next;

        list_remove(link);
        mailbox_put(&thread->queries, link);
    }
    schedule_timeout_check(thread);
}

struct history_thread *
history_thread_start(struct event_base *base, const struct config *config,
                     struct store *store, history_input_fn *input,
                     history_charge_fn *charge, struct loop *loop)
{
    struct history_thread *thread = MEM_NEW(struct history_thread);
    const struct durable_state *durable = store_durable_state(store);
    struct history_options options = {
        .data_dir = config->data_dir,
        .log_dir = config->log_dir,
        .store = store_chapters(store),
        .bytes_max = config->history_bytes,
        .days_max = config->history_days,
        .startup_zxid = durable->zxid_last != 0 ? durable->zxid_last
                                                : durable->zxid_checkpoint,
        .index_in_advance = config->history_index_in_advance,
        .report_memory = queue_memory_report,
        .report_arg = thread,
        .sync = config->force_sync,
        .skip_acl = config->skip_acl,
        .has_archive = config->archive_dir != NULL};

    thread->input = input;
    thread->charge = charge;
    thread->loop = loop;
    thread->store = options.store;
    thread->status.reason =
        "the history is disabled on this server (historyBytes=0)";
    mailbox_init(&thread->replies);
    CHECK(pthread_mutex_init(&thread->mutex, NULL) == 0);
    CHECK(event_assign(&thread->answered, base, thread->replies.fd,
                       EV_READ | EV_PERSIST, on_replies, thread) == 0);
    CHECK(event_add(&thread->answered, NULL) == 0);
    if (config->history_bytes == 0) {
        history_remove(config->data_dir, config->log_dir);
        return thread;
    }
    CHECK(getrandom(&options.hash_seed, sizeof(options.hash_seed), 0) ==
          sizeof(options.hash_seed));
    thread->pending_max = (size_t)memory_budget_get(config).history_queries;
    options.index_memory = (size_t)memory_budget_get(config).history_index;
    thread->history = history_open(&options);
    history_status(thread->history, &thread->status);
    mailbox_init(&thread->queries);
    CHECK(evtimer_assign(&thread->overdue, base, on_timeout_check, thread) ==
          0);
    if (!thread_try_start(&thread->thread, history_thread_main, thread)) {
        history_close(thread->history);
        thread->history = NULL;
        mailbox_deinit(&thread->queries);
        thread->status = (struct history_status){
            .state = HISTORY_PAUSED,
            .reason = "cannot start the history thread; raise the task limit "
                      "and restart the server"};
        /* Stop retaining files, because no thread would enforce the limits. */
        atomic_store(&options.store->on, false);
        log_single_field(LOG_WARN, "history_paused", "reason",
                         thread->status.reason);
    }
    return thread;
}

static void destroy_mailbox(struct mailbox *box)
{
    struct history_message *message;

    while ((message = message_pop(box)) != NULL) {
        message_destroy(message);
    }
    mailbox_deinit(box);
}

void history_thread_stop(struct history_thread *thread)
{
    if (thread == NULL) {
        return;
    }
    if (thread->history != NULL) {
        mailbox_put(&thread->queries, &message_create(MESSAGE_STOP)->link);
        CHECK(pthread_join(thread->thread, NULL) == 0);
        history_close(thread->history);
        (void)event_del(&thread->overdue);
        destroy_mailbox(&thread->queries);
    }
    (void)event_del(&thread->answered);
    destroy_mailbox(&thread->replies);
    arena_destroy(thread->redactions_arena);
    CHECK(pthread_mutex_destroy(&thread->mutex) == 0);
    mem_free(thread);
}

static void pass_redactions(struct history_thread *thread,
                            const struct replica *replica)
{
    zxid_t version = inspect_redactions_version(replica);
    struct redaction_list list;
    struct arena *arena;

    if (version == thread->redactions_version) {
        return;
    }
    thread->redactions_version = version;
    arena = arena_create(ARENA_SIZE);
    list = inspect_redactions(replica, arena);
    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    arena_destroy(thread->redactions_arena);
    thread->redactions = list;
    thread->redactions_arena = arena;
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
}

/* Passes the redactions before publishing the zxid, so that the history thread
 * never sees a zxid without the redactions up to that zxid. */
void history_thread_advance(struct history_thread *thread,
                            const struct replica *replica)
{
    zxid_t zxid = replica_durable_zxid(replica);

    if (zxid != 0 && thread->history != NULL &&
        zxid != atomic_load_explicit(&thread->zxid, memory_order_relaxed)) {
        pass_redactions(thread, replica);
    }
    atomic_store_explicit(&thread->zxid, zxid, memory_order_release);
}

static bool has_memory_for_query(const struct history_thread *thread,
                                 const struct history_client_query *question)
{
    return thread->pending_bytes < (question->frame.len > LARGE_QUERY_BYTES
                                        ? thread->pending_max / 2
                                        : thread->pending_max);
}

void history_thread_submit(struct history_thread *thread,
                           const struct history_client_query *question)
{
    struct history_message *message = message_create(MESSAGE_QUERY);

    message->question.conn_id = question->conn_id;
    thread->unanswered++;
    if (thread->history == NULL) {
        history_reject_query(question, ZK_HISTORY_OFF, thread->status.reason,
                             &message->bytes);
        mailbox_put(&thread->replies, &message->link);
        return;
    }
    if (!has_memory_for_query(thread, question)) {
        refuse_as_busy(thread, question, message);
        return;
    }
    message->arena = arena_create(ARENA_SIZE);
    message->question = history_client_query_copy(question, message->arena);
    message->size = ARENA_SIZE + arena_used(message->arena);
    message->submitted_ms = clock_monotonic_ms();
    thread->pending_bytes += message->size;
    mailbox_put(&thread->queries, &message->link);
    schedule_timeout_check(thread);
}

void history_thread_status(struct history_thread *thread,
                           struct history_status *status)
{
    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    *status = thread->status;
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
}
