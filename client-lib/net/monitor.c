/* Shares the state of failover.h within a process, and performs its checks. */
#include "client-lib/net/monitor.h"

#include <errno.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/list.h"
#include "base/mem.h"
#include "client-lib/auth/secure.h"
#include "client-lib/net/four_letter.h"
#include "io/thread.h"
#include "io/tls/tls.h"
#include "proto/frame.h"
#include "proto/resume.h"

/* A busy session takes the shared lock at most once per this interval. */
#define PUBLISH_MS 50
/* How often the session that has started checks looks for their results. */
#define RESULTS_POLL_MS 40
#define OTHERS_CHECKED_MAX 4
#define PROBED_MAX 5
#define WAKE_ALL_INTERVAL_MS 500
#define FORGET_MS 60000

struct server {
    struct list link;
    struct host_address address;
    struct server_health health;
    struct list monitors;
    int32_t sessions; /* the length of that list */
    /* The watcher that sends the idle probes, or NULL. Another watcher may take
     * over at prober_until_ms, because a callback can block the prober. */
    struct monitor *prober;
    int64_t prober_until_ms;
    struct monitor *checker; /* the session that started the latest checks */
    size_t next_other;       /* rotates the checks through a long list */
    int64_t woken_ms;
    /* When a probe was last sent, and when one was last answered. */
    int64_t probed_ms, answered_ms;
    size_t jobs; /* the checks and probes that are running */
};

struct monitor {
    struct waker owner;
    _Atomic bool woken;
    bool is_stranded;
    int64_t polled_ms, due_ms;
    /* These fields are protected by the shared lock. */
    struct list link;
    struct server *server;
    unsigned forks; /* `server` is valid only if this equals shared.forks */
    bool watching;
};

struct check_job {
    struct server *server;
    struct host_address address;
    char *host;
    struct secure *secure;
    bool is_corral;
    int probe_limit_ms; /* 0 for a check */
    int64_t started_ms;
};

static struct {
    pthread_mutex_t lock;
    struct list servers;
    size_t monitors_count;
    unsigned forks;
} shared;

/* ---- The shared records ---- */

/* Starts without any records. In a child process, the parent's records refer to
 * threads that do not exist, and one of those threads may hold the lock. */
static void reset_shared(void)
{
    (void)pthread_mutex_init(&shared.lock, NULL);
    list_init(&shared.servers);
    shared.forks++;
}

static void init_shared(void)
{
    reset_shared();
    CHECK(pthread_atfork(NULL, NULL, reset_shared) == 0);
}

static void lock_shared(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, init_shared);
    (void)pthread_mutex_lock(&shared.lock);
}

static void unlock_shared(void)
{
    (void)pthread_mutex_unlock(&shared.lock);
}

static void forget_unused_servers(void)
{
    int64_t now_ms = clock_boot_ms();

    LIST_EACH (&shared.servers, at, after) {
        struct server *server = LIST_ENTRY(at, struct server, link);

        if (list_empty(&server->monitors) && server->jobs == 0 &&
            (shared.monitors_count == 0 ||
             now_ms > later(server->health.last.ended_ms, server->probed_ms) +
                          FORGET_MS)) {
            list_remove(at);
            mem_free(server);
        }
    }
}

static struct server *find_server(const struct host_address *address)
{
    LIST_EACH (&shared.servers, at, after) {
        struct server *server = LIST_ENTRY(at, struct server, link);

        if (host_address_equal(&server->address, address)) {
            return server;
        }
    }
    return NULL;
}

static struct server *find_or_add_server(const struct host_address *address)
{
    struct server *server = find_server(address);

    if (server == NULL) {
        forget_unused_servers();
        server = MEM_NEW(struct server);
        server->address =
            (struct host_address){.addr = address->addr, .len = address->len};
        list_init(&server->monitors);
        list_push_back(&shared.servers, &server->link);
    }
    return server;
}

static struct server *server_of(const struct monitor *monitor)
{
    return monitor->forks == shared.forks ? monitor->server : NULL;
}

bool monitor_avoids(const struct host_address *address)
{
    const struct server *server;
    bool avoids;

    lock_shared();
    server = find_server(address);
    avoids =
        server != NULL && failover_avoids(&server->health, clock_boot_ms());
    unlock_shared();
    return avoids;
}

/* ---- Checks ---- */

static enum health query_health(const struct check_job *job)
{
    const struct four_letter_server target = {&job->address, job->secure,
                                              job->host};
    struct buf answer = {0};
    enum health result = HEALTH_UNUSABLE;
    struct failure why;
    int err = 0;

    /* Identify the server first, because ZooKeeper logs an error for hlth. */
    if (!job->is_corral) {
        err = four_letter_send(&target, FRAME_VERSION_QUERY,
                               FAILOVER_CHECK_TIMEOUT_MS, &answer, &why);
    }
    if (job->is_corral ||
        (err == 0 && strstr(buf_text(&answer), "corral-") != NULL)) {
        buf_clear(&answer);
        err = four_letter_send(&target, "hlth", FAILOVER_CHECK_TIMEOUT_MS,
                               &answer, &why);
    }
    if (err == 0) {
        result = failover_parse_health(buf_bytes(&answer));
    } else if (why.cause == FAILURE_TIMEOUT || why.cause == FAILURE_REFUSED ||
               why.cause == FAILURE_UNREACHABLE) {
        result = HEALTH_DOWN;
    }
    buf_deinit(&answer);
    return result;
}

static void free_check_job(struct check_job *job)
{
    secure_release(job->secure);
    mem_free(job->host);
    mem_free(job);
}

static bool lacks_descriptors(void)
{
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0) {
        return errno == EMFILE || errno == ENFILE;
    }
    (void)close(fd);
    return false;
}

/* Returns true if a server responds. Every kind of server answers this command,
 * even without a quorum, whereas a load balancer without a server does not.
 * Also returns true without a file descriptor, which only leaving can free. */
static bool answers_probe(const struct check_job *job)
{
    const struct four_letter_server target = {&job->address, job->secure,
                                              job->host};
    struct buf answer = {0};
    struct failure why;
    bool answered;

    (void)four_letter_send(&target, "srvr", job->probe_limit_ms, &answer, &why);
    answered = answer.len > 0 || lacks_descriptors();
    buf_deinit(&answer);
    return answered;
}

static void *run_job(void *arg)
{
    struct check_job *job = arg;
    bool is_probe = job->probe_limit_ms != 0;
    bool answered = is_probe && answers_probe(job);
    struct health_check check = {.started_ms = job->started_ms};

    if (!is_probe) {
        check.result = query_health(job);
    }
    check.ended_ms = clock_boot_ms();
    lock_shared();
    if (!is_probe) {
        failover_end_check(&job->server->health, &check);
    } else if (answered) {
        job->server->answered_ms = check.ended_ms;
    }
    job->server->jobs--;
    forget_unused_servers();
    unlock_shared();
    free_check_job(job);
    tls_thread_cleanup();
    return NULL;
}

/* Returns false if no thread could be started. */
static bool start_job(struct server *server, const struct host_address *address,
                      const struct monitor_servers *servers, int probe_limit_ms,
                      int64_t now_ms)
{
    char text[HOST_TEXT_SIZE];
    struct check_job *job = MEM_NEW(struct check_job);
    pthread_t thread;

    *job = (struct check_job){
        .server = server,
        .address = server->address,
        .host = mem_copy_text(host_address_name(address, text)),
        .secure = secure_ref(servers->secure),
        .is_corral = servers->is_corral,
        .probe_limit_ms = probe_limit_ms,
        .started_ms = now_ms,
    };
    if (!thread_try_start(&thread, run_job, job)) {
        free_check_job(job);
        return false;
    }
    (void)pthread_detach(thread);
    server->jobs++;
    return true;
}

static void start_check(const struct host_address *address,
                        const struct monitor_servers *servers, int64_t now_ms)
{
    struct server *server = find_or_add_server(address);

    if (failover_begin_check(&server->health, now_ms) &&
        !start_job(server, address, servers, 0, now_ms)) {
        server->health.checking_ms = 0; /* The ordinary deadline applies. */
    }
}

static void start_checks(struct server *server,
                         const struct monitor_servers *servers, int64_t now_ms)
{
    size_t checked = 0;

    start_check(servers->current, servers, now_ms);
    for (size_t i = 0; i < servers->count && checked < OTHERS_CHECKED_MAX;
         i++) {
        const struct host_address *other =
            &servers->all[server->next_other++ % servers->count];

        if (!host_address_equal(other, servers->current)) {
            start_check(other, servers, now_ms);
            checked++;
        }
    }
}

int64_t monitor_probe(const struct monitor_servers *servers, int64_t since_ms,
                      int timeout_ms, int64_t now_ms)
{
    int64_t interval_ms = deadline_probe_interval_ms(timeout_ms);
    size_t first = (size_t)((now_ms - since_ms) / interval_ms) * PROBED_MAX;
    int64_t answered_ms = 0;

    lock_shared();
    for (size_t i = 0; i < servers->count; i++) {
        const struct server *server = find_server(&servers->all[i]);

        answered_ms = later(answered_ms, server ? server->answered_ms : 0);
    }
    for (size_t i = 0;
         answered_ms < since_ms && i < min_size(servers->count, PROBED_MAX);
         i++) {
        const struct host_address *address =
            &servers->all[(first + i) % servers->count];
        struct server *server = find_or_add_server(address);

        if (now_ms < server->probed_ms + interval_ms) {
            continue;
        }
        server->probed_ms = now_ms;
        if (!start_job(server, address, servers, timeout_ms / 6 + 1, now_ms)) {
            answered_ms = now_ms; /* The ordinary deadline applies. */
        }
    }
    unlock_shared();
    return answered_ms;
}

/* ---- Sessions ---- */

static void wake(struct monitor *monitor)
{
    if (!atomic_exchange(&monitor->woken, true)) {
        monitor->owner.wake(monitor->owner.arg);
    }
}

static void wake_other_sessions(const struct monitor *monitor, int64_t now_ms)
{
    struct server *server = monitor->server;

    if (now_ms >= server->woken_ms + WAKE_ALL_INTERVAL_MS) {
        server->woken_ms = now_ms;
        LIST_EACH (&server->monitors, at, after) {
            if (at != &monitor->link) {
                wake(LIST_ENTRY(at, struct monitor, link));
            }
        }
    }
}

/* Passes the duty to send idle probes to another watcher, if there is one. */
static void stop_watching(struct monitor *monitor)
{
    struct server *server = monitor->server;

    monitor->watching = false;
    if (server->prober != monitor) {
        return;
    }
    server->prober = NULL;
    LIST_EACH (&server->monitors, at, after) {
        struct monitor *next = LIST_ENTRY(at, struct monitor, link);

        if (next->watching) {
            server->prober = next;
            wake(next);
            return;
        }
    }
}

static void attach(struct monitor *monitor, const struct host_address *address,
                   bool watching, int64_t now_ms)
{
    struct server *server = server_of(monitor);

    if (server == NULL) {
        server = monitor->server = find_or_add_server(address);
        monitor->forks = shared.forks;
        server->sessions++;
        list_push_back(&server->monitors, &monitor->link);
    }
    monitor->watching = watching;
    if (!watching) {
        stop_watching(monitor);
    } else if (server->prober == NULL || now_ms >= server->prober_until_ms) {
        server->prober = monitor;
    }
}

struct monitor *monitor_create(struct waker owner)
{
    struct monitor *monitor = MEM_NEW(struct monitor);

    monitor->owner = owner;
    lock_shared();
    shared.monitors_count++;
    unlock_shared();
    return monitor;
}

void monitor_stop(struct monitor *monitor)
{
    /* Only the owner changes this pointer, so the test needs no lock. */
    if (monitor->server == NULL) {
        return;
    }
    lock_shared();
    if (server_of(monitor) != NULL) {
        stop_watching(monitor);
        list_remove(&monitor->link);
        monitor->server->sessions--;
        if (monitor->server->checker == monitor) {
            monitor->server->checker = NULL;
        }
    }
    monitor->server = NULL;
    unlock_shared();
    monitor->is_stranded = false;
    monitor->due_ms = 0;
}

void monitor_destroy(struct monitor *monitor)
{
    monitor_stop(monitor);
    lock_shared();
    shared.monitors_count--;
    forget_unused_servers();
    unlock_shared();
    mem_free(monitor);
}

static enum failover_action decide(struct monitor *monitor,
                                   const struct monitor_servers *servers,
                                   struct failover_view view, int64_t now_ms)
{
    struct server *server = monitor->server;
    bool suspects = failover_suspects(&server->health, &view, now_ms);
    struct server_health *others =
        suspects ? MEM_ARRAY(struct server_health, servers->count) : NULL;
    enum failover_action action;
    size_t count = 0;

    for (size_t i = 0; suspects && i < servers->count; i++) {
        const struct server *other = find_server(&servers->all[i]);

        if (other != NULL && other != server) {
            others[count++] = other->health;
        }
    }
    monitor->is_stranded = count > 0;
    for (size_t i = 0; i < count; i++) {
        monitor->is_stranded &= failover_avoids(&others[i], now_ms);
    }
    view.watching = server->prober == monitor;
    action = failover_decide(&server->health, &view, others, count, now_ms,
                             &monitor->due_ms);
    mem_free(others);
    if (action == FAILOVER_CHECK || (suspects && server->checker == NULL)) {
        server->checker = monitor;
    }
    if (suspects && server->checker == monitor && action != FAILOVER_LEAVE) {
        monitor->due_ms = earlier(monitor->due_ms, now_ms + RESULTS_POLL_MS);
    } else if (view.waiting_ms == 0 && !view.watching &&
               action == FAILOVER_STAY) {
        monitor->due_ms = INT64_MAX;
    }
    if (view.watching) {
        server->prober_until_ms = monitor->due_ms + FAILOVER_SILENCE_MS;
    }
    return action;
}

enum failover_action monitor_poll(struct monitor *monitor,
                                  const struct monitor_servers *servers,
                                  const struct failover_view *view,
                                  int64_t now_ms)
{
    enum failover_action action;

    if (now_ms < earlier(monitor->due_ms, monitor->polled_ms + PUBLISH_MS) &&
        !atomic_load(&monitor->woken)) {
        /* Publish a change soon, even if the session becomes idle. */
        if (view->watching && !monitor->watching) {
            monitor->due_ms = earlier(monitor->due_ms,
                                      monitor->polled_ms + FAILOVER_SILENCE_MS);
        }
        return FAILOVER_STAY;
    }
    lock_shared();
    atomic_store(&monitor->woken, false);
    monitor->polled_ms = now_ms;
    attach(monitor, servers->current, view->watching, now_ms);
    action = decide(monitor, servers, *view, now_ms);
    if (action == FAILOVER_CHECK) {
        start_checks(monitor->server, servers, now_ms);
        action = FAILOVER_STAY;
    } else if (action == FAILOVER_LEAVE) {
        wake_other_sessions(monitor, now_ms);
    }
    unlock_shared();
    return action;
}

bool monitor_is_stranded(const struct monitor *monitor)
{
    return monitor->is_stranded;
}

int64_t monitor_due_ms(const struct monitor *monitor,
                       const struct failover_view *view)
{
    /* The session may have sent a request since the last decision. */
    return view->waiting_ms == 0 || view->waiting_ms < monitor->polled_ms
               ? monitor->due_ms
               : earlier(monitor->due_ms,
                         view->waiting_ms + FAILOVER_SILENCE_MS);
}

void monitor_on_ping_reply(struct monitor *monitor, int64_t sent_ms,
                           struct slice body, int64_t now_ms)
{
    lock_shared();
    if (server_of(monitor) != NULL) {
        /* The server budgets probes per connection, so a process can use the
         * shares of all its sessions. */
        failover_on_ping_reply(
            &monitor->server->health, sent_ms,
            resume_ping_interval_ms(body) / monitor->server->sessions, now_ms);
    }
    unlock_shared();
    monitor->due_ms = 0;
}

void monitor_on_advice(struct monitor *monitor, int64_t now_ms)
{
    lock_shared();
    if (server_of(monitor) != NULL) {
        failover_on_advice(&monitor->server->health, now_ms);
    }
    unlock_shared();
    monitor->due_ms = 0;
}
