/* Runs the history on a dedicated low-priority thread, which exchanges queries,
 * replies and notifications with the event loop through mailboxes. */
#include "server/history_thread.h"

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
#include "server/history/history.h"
#include "store/chapters.h"
#include "store/store.h"

enum {
    IDLE_MS = 1000,
    /* The polling interval while files are open. It is short because the store
     * may be waiting for deleted files to be closed. */
    FILES_OPEN_MS = 100,
    RING_MS = 20,
    /* The timeout after which a query fails with ZK_HISTORY_BUSY. A pending
     * query blocks the later requests of its connection, including pings. The
     * event loop sends the error if the history thread is waiting for a disk or
     * a CPU. */
    QUESTION_MS = 700,
    OVERDUE_MS = 250,  /* interval of the event loop's check for timeouts */
    STORE_WAIT_MS = 5, /* retry delay while the store starts a new chapter */
    NICENESS = 10,
    ARENA_SIZE = 512,
    /* The memory limit for pending queries. Large queries may use only half of
     * the limit, so that they cannot crowd out ordinary queries. */
    PENDING_BYTES_MAX = 16 << 20,
    LARGE_QUESTION_BYTES = 8 << 10,
};

enum message_type { MESSAGE_QUESTION, MESSAGE_RING, MESSAGE_STOP };

/* A message between the event loop and the history thread. A query's message is
 * sent back to the event loop with the reply filled in. */
struct message {
    struct list link;
    enum message_type type;
    struct history_question question; /* MESSAGE_RING uses only conn_id */
    struct arena *arena;              /* owns the memory of the query */
    /* The number of bytes counted in pending_bytes. */
    size_t size;
    int64_t asked_ms;
    struct buf bytes; /* the reply, or the path for MESSAGE_RING */
};

struct history_thread {
    history_input_fn *input;
    struct loop *loop;
    /* owned by the history thread; NULL if the history is disabled */
    struct history *history;
    const struct chapters *store;
    pthread_t thread;
    struct mailbox questions, answers;
    struct event answered, overdue;
    size_t unanswered, pending_bytes;
    atomic_uint_fast64_t zxid;
    pthread_mutex_t mutex;
    struct history_status status; /* protected by the mutex */
    /* Protected by the mutex. redactions_arena is NULL once the history thread
     * has taken ownership of the list. */
    struct redaction_list redactions;
    struct arena *redactions_arena;
    zxid_t redactions_version; /* Only the loop uses this field. */
};

static struct message *message_create(enum message_type type)
{
    struct message *message = MEM_NEW(struct message);

    message->type = type;
    return message;
}

static struct message *message_take(struct mailbox *box)
{
    struct list *link = mailbox_take(box);

    return link == NULL ? NULL : LIST_ENTRY(link, struct message, link);
}

static void message_destroy(struct message *message)
{
    arena_destroy(message->arena);
    buf_finish(&message->bytes);
    mem_free(message);
}

static void refuse_as_busy(struct history_thread *thread,
                           const struct history_question *question,
                           struct message *message)
{
    history_refuse(question, ZK_HISTORY_BUSY,
                   "the history is being indexed, or has many questions",
                   &message->bytes);
    mailbox_put(&thread->answers, &message->link);
}

static bool refuse_if_overdue(struct history_thread *thread,
                              struct message *message, int64_t now_ms)
{
    if (now_ms - message->asked_ms < QUESTION_MS) {
        return false;
    }
    refuse_as_busy(thread, &message->question, message);
    return true;
}

/* ---- functions that run on the history thread ---- */

static void ring(void *arg, uint64_t conn_id, struct slice path)
{
    struct history_thread *thread = arg;
    struct message *message = message_create(MESSAGE_RING);

    message->question.conn_id = conn_id;
    buf_append(&message->bytes, path);
    mailbox_put(&thread->answers, &message->link);
}

/* Passes the last applied zxid and any new redactions to the history. Returns
 * the current monotonic time. */
static int64_t advance(struct history_thread *thread)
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
        history_redact(thread->history, redactions, arena);
    }
    return now.monotonic_ms;
}

static void publish(struct history_thread *thread)
{
    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    history_status(thread->history, &thread->status);
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
}

/* Runs a query and sends its reply to the event loop. A query that must wait
 * for more indexing goes to the back of the queue, so that other queries can
 * run in the meantime. */
static void answer(struct history_thread *thread, struct message *message,
                   int64_t now_ms)
{
    if (refuse_if_overdue(thread, message, now_ms)) {
        return;
    }
    if (!history_answer(thread->history, &message->question, &message->bytes)) {
        mailbox_put(&thread->questions, &message->link);
        publish(thread);
        if (thread->status.state != HISTORY_ON) {
            (void)poll(NULL, 0, STORE_WAIT_MS);
        }
        return;
    }
    mailbox_put(&thread->answers, &message->link);
}

static void *run(void *arg)
{
    struct history_thread *thread = arg;
    struct pollfd questions = {.fd = thread->questions.fd, .events = POLLIN};
    int64_t rung_ms = 0, worked_ms = 0;
    bool followed = false;

    /* Lower this thread's priority, which LevelDB's background thread inherits.
     * If the call fails, the history merely competes with requests for CPU
     * time. */
    (void)setpriority(PRIO_PROCESS, (id_t)portable_gettid(), NICENESS);
    for (;;) {
        struct message *message = message_take(&thread->questions);
        int64_t now_ms;

        if (message != NULL && message->type == MESSAGE_STOP) {
            message_destroy(message);
            return NULL;
        }
        now_ms = advance(thread);
        if (now_ms - rung_ms >= RING_MS) {
            rung_ms = now_ms;
            followed = history_ring(thread->history, ring, thread);
            publish(thread);
        }
        if (message != NULL) {
            answer(thread, message, now_ms);
            followed = true;
        }
        /* Queries take priority, but background work must still run
         * periodically so that redacted values are eventually erased. */
        if (message != NULL && now_ms - worked_ms < IDLE_MS) {
            continue;
        }
        worked_ms = now_ms;
        if (!history_work(thread->history) && message == NULL) {
            (void)poll(&questions, 1, /* errors just cause another pass */
                       followed ? (int)(rung_ms + RING_MS - now_ms)
                       : atomic_load(&thread->store->files_open) ? FILES_OPEN_MS
                                                                 : IDLE_MS);
        }
    }
}

/* ---- functions that run on the event loop thread ---- */

/* Passes replies and notifications from the history thread to the replica. Any
 * remaining messages keep the descriptor readable, so the callback runs
 * again. */
static void on_answers(evutil_socket_t fd, short what, void *arg)
{
    struct history_thread *thread = arg;
    struct message *message;

    (void)fd;
    (void)what;
    while ((message = message_take(&thread->answers)) != NULL) {
        struct replica_input input = {.type = message->type == MESSAGE_RING
                                                  ? REPLICA_HISTORY_NEWS
                                                  : REPLICA_HISTORY_ANSWER,
                                      .conn_id = message->question.conn_id,
                                      .frame = buf_bytes(&message->bytes)};
        bool is_page = message->type == MESSAGE_QUESTION;

        thread->input(thread->loop, &input);
        thread->pending_bytes -= message->size;
        message_destroy(message);
        if (is_page) {
            thread->unanswered--;
            break; /* let other clients' requests run between replies */
        }
    }
}

static void look_for_overdue(struct history_thread *thread)
{
    static const struct timeval soon = {.tv_usec = OVERDUE_MS * 1000L};

    if (thread->unanswered > 0 && !evtimer_pending(&thread->overdue, NULL)) {
        CHECK(evtimer_add(&thread->overdue, &soon) == 0);
    }
}

/* Fails the queued queries that have timed out. */
static void on_overdue(evutil_socket_t fd, short what, void *arg)
{
    struct history_thread *thread = arg;
    int64_t now_ms = clock_monotonic_ms();
    struct message *message;
    struct list waiting;

    (void)fd;
    (void)what;
    list_init(&waiting);
    while ((message = message_take(&thread->questions)) != NULL) {
        if (!refuse_if_overdue(thread, message, now_ms)) {
            list_push_back(&waiting, &message->link);
        }
    }
    while (!list_empty(&waiting)) {
        struct list *link = waiting.next;

        list_remove(link);
        mailbox_put(&thread->questions, link);
    }
    look_for_overdue(thread);
}

struct history_thread *history_thread_start(struct event_base *base,
                                            const struct config *config,
                                            struct store *store,
                                            history_input_fn *input,
                                            struct loop *loop)
{
    struct history_thread *thread = MEM_NEW(struct history_thread);
    struct history_options options = {.data_dir = config->data_dir,
                                      .log_dir = config->log_dir,
                                      .store = store_chapters(store),
                                      .bytes_max = config->history_bytes,
                                      .days_max = config->history_days,
                                      .sync = config->force_sync,
                                      .skip_acl = config->skip_acl,
                                      .has_archive =
                                          config->archive_dir != NULL};

    thread->input = input;
    thread->loop = loop;
    thread->store = options.store;
    thread->status.reason = "historyBytes is 0 on this server";
    mailbox_init(&thread->answers);
    CHECK(pthread_mutex_init(&thread->mutex, NULL) == 0);
    CHECK(event_assign(&thread->answered, base, thread->answers.fd,
                       EV_READ | EV_PERSIST, on_answers, thread) == 0);
    CHECK(event_add(&thread->answered, NULL) == 0);
    if (config->history_bytes == 0) {
        history_remove(config->data_dir, config->log_dir);
        return thread;
    }
    CHECK(getrandom(&options.hash_seed, sizeof(options.hash_seed), 0) ==
          sizeof(options.hash_seed));
    thread->history = history_open(&options);
    history_status(thread->history, &thread->status);
    mailbox_init(&thread->questions);
    CHECK(evtimer_assign(&thread->overdue, base, on_overdue, thread) == 0);
    if (!thread_try(&thread->thread, run, thread)) {
        history_close(thread->history);
        thread->history = NULL;
        mailbox_finish(&thread->questions);
        thread->status = (struct history_status){
            .state = HISTORY_PAUSED,
            .reason = "cannot start the history's thread; raise the task limit "
                      "and restart the server"};
        /* Stop retaining files, because no thread would enforce the limits. */
        atomic_store(&options.store->on, false);
        log_one(LOG_WARN, "history_paused", "reason", thread->status.reason);
    }
    return thread;
}

static void empty(struct mailbox *box)
{
    struct message *message;

    while ((message = message_take(box)) != NULL) {
        message_destroy(message);
    }
    mailbox_finish(box);
}

void history_thread_stop(struct history_thread *thread)
{
    if (thread == NULL) {
        return;
    }
    if (thread->history != NULL) {
        mailbox_put(&thread->questions, &message_create(MESSAGE_STOP)->link);
        CHECK(pthread_join(thread->thread, NULL) == 0);
        history_close(thread->history);
        (void)event_del(&thread->overdue);
        empty(&thread->questions);
    }
    (void)event_del(&thread->answered);
    empty(&thread->answers);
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
    zxid_t zxid = replica_applied(replica);

    if (zxid != 0 && thread->history != NULL &&
        zxid != atomic_load_explicit(&thread->zxid, memory_order_relaxed)) {
        pass_redactions(thread, replica);
    }
    atomic_store_explicit(&thread->zxid, zxid, memory_order_release);
}

static bool has_room(const struct history_thread *thread,
                     const struct history_question *question)
{
    return thread->pending_bytes < (question->frame.len > LARGE_QUESTION_BYTES
                                        ? PENDING_BYTES_MAX / 2
                                        : PENDING_BYTES_MAX);
}

void history_thread_ask(struct history_thread *thread,
                        const struct history_question *question)
{
    struct message *message = message_create(MESSAGE_QUESTION);

    message->question.conn_id = question->conn_id;
    thread->unanswered++;
    if (thread->history == NULL) {
        history_refuse(question, ZK_HISTORY_OFF, thread->status.reason,
                       &message->bytes);
        mailbox_put(&thread->answers, &message->link);
        return;
    }
    if (!has_room(thread, question)) {
        refuse_as_busy(thread, question, message);
        return;
    }
    message->arena = arena_create(ARENA_SIZE);
    message->question = history_question_copy(question, message->arena);
    message->size = ARENA_SIZE + arena_used(message->arena);
    message->asked_ms = clock_monotonic_ms();
    thread->pending_bytes += message->size;
    mailbox_put(&thread->questions, &message->link);
    look_for_overdue(thread);
}

void history_thread_status(struct history_thread *thread,
                           struct history_status *status)
{
    CHECK(pthread_mutex_lock(&thread->mutex) == 0);
    *status = thread->status;
    CHECK(pthread_mutex_unlock(&thread->mutex) == 0);
}
