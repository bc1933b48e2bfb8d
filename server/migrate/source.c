/* Runs the thread that searches for ZooKeeper's leader and follows it, and
 * delivers the thread's events to the event loop. */
#include "server/migrate/source_internal.h"

#include <event2/event.h>
#include <event2/event_struct.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text.h"
#include "io/mailbox.h"
#include "io/thread.h"
#include "io/tls/tls.h"
#include "proto/server_id.h"
#include "server/config/config.h"
#include "server/config/tls_load.h"
#include "server/migrate/login.h"

#define PAUSE_MS 100 /* pause after every server has been tried */
#define LOG_INTERVAL_MS 30000
#define REVOKED_INTERVAL_MS 1000
#define CHUNKS_AHEAD 2
#define EVENTS_AT_ONCE 1000
/* The id that we present to ZooKeeper. It cannot collide with a configured
 * server, because myid is below 256. */
#define OBSERVER_ID(my_id) ((UINT64_C(1) << 32) + (my_id))

/* An event in the mailbox from the thread to the loop. */
struct posted {
    struct list link;
    struct source_event event;
};

struct source {
    const struct config *config;
    source_event_fn *on_event;
    void *arg;
    struct mailbox events; /* holds struct posted */
    struct event event;    /* fires when the mailbox has events */
    int stop_fd; /* becomes readable when the thread must disconnect */
    pthread_t thread;

    pthread_mutex_t mutex; /* protects the fields from here to state */
    pthread_cond_t begun_cond;
    bool stopping, leaving, begun;
    zxid_t from;
    unsigned chunks; /* number of chunks that the loop has requested */
    struct source_state state;

    uint64_t
        generation; /* incremented only by the source thread, under the mutex */
    int64_t noted_ms;
    struct tls_revoked revoked; /* used only by the source thread */
    int64_t revoked_due_ms;     /* when the lists must be read again */
};

static void lock_source(struct source *source)
{
    CHECK(pthread_mutex_lock(&source->mutex) == 0);
}

static void unlock_source(struct source *source)
{
    CHECK(pthread_mutex_unlock(&source->mutex) == 0);
}

static void signal_stop(const struct source *source)
{
    uint64_t one = 1;

    CHECK(write(source->stop_fd, &one, sizeof(one)) == sizeof(one));
}

static void on_events(evutil_socket_t fd, short what, void *arg)
{
    struct source *source = arg;
    struct list *link;

    (void)fd;
    (void)what;
    /* Leave the remaining events for the next wake-up, so that other sockets
     * are served too. */
    for (int i = 0;
         i < EVENTS_AT_ONCE && (link = mailbox_take(&source->events)) != NULL;
         i++) {
        struct posted *posted = LIST_ENTRY(link, struct posted, link);

        source->on_event(source->arg, &posted->event);
        mem_free(posted);
    }
}

void source_post(struct source *source, const struct source_event *event)
{
    struct posted *posted = MEM_NEW(struct posted);

    posted->event = *event;
    posted->event.generation = source->generation;
    if (event->type == SOURCE_TXN) {
        lock_source(source);
        source->state.received++;
        source->state.zxid = event->zxid;
        unlock_source(source);
    }
    mailbox_put(&source->events, &posted->link);
}

/* Records why a server could not be followed, and logs that at most every 30
 * seconds. */
static void log_no_leader(struct source *source,
                          const struct server_line *server, const char *why)
{
    int64_t now_ms = clock_monotonic_ms();
    struct log_line line;

    lock_source(source);
    source->state.leader_id = 0;
    (void)snprintf(source->state.address, sizeof(source->state.address),
                   "%s:%u", server->host, server->quorum_port);
    (void)snprintf(source->state.why, sizeof(source->state.why), "%s", why);
    unlock_source(source);
    if (now_ms - source->noted_ms < LOG_INTERVAL_MS) {
        return;
    }
    source->noted_ms = now_ms;
    log_begin(&line, LOG_INFO, "migrate_looking");
    log_int(&line, "server", (int64_t)server_number(server->id));
    log_text(&line, "address", source->state.address);
    log_text(&line, "reason", why);
    log_end(&line);
}

/* Starts a new generation and reports its leader to the loop. */
static void report_leader_found(struct source *source,
                                const struct server_line *server,
                                uint32_t epoch)
{
    struct source_event event = {
        .type = SOURCE_FOUND, .epoch = epoch, .server_id = server->id};

    lock_source(source);
    source->generation++;
    source->begun = false;
    source->state.leader_id = server->id;
    source->state.why[0] = '\0';
    (void)snprintf(source->state.address, sizeof(source->state.address),
                   "%s:%u", server->host, server->quorum_port);
    unlock_source(source);
    source->noted_ms = INT64_MIN / 2;
    source_post(source, &event);
}

/* Combines the list with the keys that were revoked earlier. The listeners save
 * those keys, and report any errors in the files. */
static void read_revoked_keys(struct source *source)
{
    const struct config *config = source->config;
    char *remembered =
        text_printf("%s/" REMEMBERED_KEYS_FILE, config->data_dir);
    struct tls_revoked earlier = source->revoked;
    struct buf text = {0};

    source->revoked = (struct tls_revoked){0};
    tls_revoked_read_valid(&earlier, remembered, NULL);
    tls_revoked_read_valid(&source->revoked, config->peer_tls.revoked_keys_file,
                           &text);
    tls_revoked_inherit(&source->revoked, &earlier, buf_bytes(&text));
    source->revoked_due_ms = clock_monotonic_ms() + REVOKED_INTERVAL_MS;
    tls_revoked_deinit(&earlier);
    buf_deinit(&text);
    mem_free(remembered);
}

static bool is_peer_revoked(void *arg, const struct tls_stream *stream)
{
    struct source *source = arg;
    struct tls_fingerprint key;

    if (clock_monotonic_ms() < source->revoked_due_ms) {
        return false;
    }
    read_revoked_keys(source);
    return tls_peer_fingerprint(stream, &key) &&
           tls_revoked_contains(&source->revoked, key);
}

/* Returns NULL without TLS, or on failure. Makes the link deny revoked keys. */
static struct tls_context *
create_tls_context(struct source *source, struct link *link, struct buf *why)
{
    const struct config *config = source->config;
    struct tls_context *tls = NULL;

    if (config->peers_use_tls) {
        (void)config_tls_create_context(&config->peer_tls, false, &tls, why);
    }
    if (tls != NULL && config->peer_tls.revoked_keys_file != NULL) {
        read_revoked_keys(source);
        tls_context_set_revoked(tls, &source->revoked);
        link->is_revoked = is_peer_revoked;
        link->arg = source;
    }
    return tls;
}

/* Connects to a server and, if it is the leader, follows it until the
 * connection ends. Returns true if it was the leader. */
static bool try_server(struct source *source, const struct server_line *server)
{
    const struct config *config = source->config;
    struct link link = {.stream.fd = -1, .stop_fd = source->stop_fd};
    struct buf why = {0};
    struct tls_context *tls = create_tls_context(source, &link, &why);
    struct follow *follow = NULL;
    uint32_t epoch;
    int err = 0;

    if (why.len > 0) {
        (void)snprintf(link.why, sizeof(link.why), "%.*s", (int)why.len,
                       (const char *)why.data);
        err = ERR_INVALID;
    }
    if (err == 0) {
        err = link_open(&link, server, tls, config->peer_tls.check_server_name);
    }
    if (err == 0 && config->sources_password_file != NULL) {
        err = link_login(&link, config->sources_password_file);
    }
    if (err == 0) {
        follow = follow_create(source, &link, OBSERVER_ID(config->my_id),
                               config->sync_limit * config->tick_ms,
                               config->init_limit * config->tick_ms);
        err = follow_register_observer(follow, &epoch);
    }
    if (err == 0) {
        report_leader_found(source, server, epoch);
        follow_run(follow);
        source_post(source, &(struct source_event){.type = SOURCE_LOST});
    }
    log_no_leader(source, server, link.why);
    follow_destroy(follow);
    link_close(&link);
    tls_context_destroy(tls);
    buf_deinit(&why);
    return err == 0;
}

/* Clears a pending request to disconnect. Returns false if the thread must
 * exit. */
static bool should_keep_running(struct source *source)
{
    uint64_t ignored;
    bool stopping;

    lock_source(source);
    stopping = source->stopping;
    if (source->leaving && !stopping) {
        (void)!read(source->stop_fd, &ignored, sizeof(ignored));
        source->leaving = false;
    }
    unlock_source(source);
    return !stopping;
}

static void *source_thread_main(void *arg)
{
    struct source *source = arg;
    const struct config *config = source->config;

    for (size_t i = 0; should_keep_running(source); i++) {
        const struct server_line *server =
            &config->sources[i % config->sources_count];

        if (try_server(source, server) ||
            (i + 1) % config->sources_count == 0) {
            struct pollfd stop = {.fd = source->stop_fd, .events = POLLIN};

            (void)poll(&stop, 1, PAUSE_MS);
        }
    }
    return NULL;
}

struct source *source_start(struct event_base *base,
                            const struct config *config,
                            source_event_fn *on_event, void *arg)
{
    struct source *source = MEM_NEW(struct source);

    source->config = config;
    source->on_event = on_event;
    source->arg = arg;
    source->noted_ms = INT64_MIN / 2;
    source->stop_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    CHECK(source->stop_fd >= 0);
    mailbox_init(&source->events);
    CHECK(event_assign(&source->event, base, source->events.fd,
                       EV_READ | EV_PERSIST, on_events, source) == 0);
    CHECK(event_add(&source->event, NULL) == 0);
    CHECK(pthread_mutex_init(&source->mutex, NULL) == 0);
    CHECK(portable_cond_init_monotonic(&source->begun_cond) == 0);
    thread_start(&source->thread, source_thread_main, source);
    return source;
}

void source_stop(struct source *source)
{
    struct list *link;

    if (source == NULL) {
        return;
    }
    lock_source(source);
    source->stopping = true;
    source->leaving = true;
    CHECK(pthread_cond_signal(&source->begun_cond) == 0);
    unlock_source(source);
    signal_stop(source);
    CHECK(pthread_join(source->thread, NULL) == 0);
    (void)event_del(&source->event);
    (void)close(source->stop_fd);
    while ((link = mailbox_take(&source->events)) != NULL) {
        struct posted *posted = LIST_ENTRY(link, struct posted, link);

        blob_unref(posted->event.payload);
        mem_free(posted);
    }
    mailbox_deinit(&source->events);
    tls_revoked_deinit(&source->revoked);
    CHECK(pthread_cond_destroy(&source->begun_cond) == 0);
    CHECK(pthread_mutex_destroy(&source->mutex) == 0);
    mem_free(source);
}

/* ---- Functions called on the loop thread ---- */

void source_begin(struct source *source, uint64_t generation, zxid_t zxid)
{
    lock_source(source);
    if (generation == source->generation) {
        source->begun = true;
        source->from = zxid;
        source->chunks = CHUNKS_AHEAD;
        CHECK(pthread_cond_signal(&source->begun_cond) == 0);
    }
    unlock_source(source);
}

void source_want_chunk(struct source *source, uint64_t generation)
{
    lock_source(source);
    source->chunks += generation == source->generation ? 1 : 0;
    unlock_source(source);
}

void source_leave(struct source *source, uint64_t generation)
{
    lock_source(source);
    if (generation == source->generation && !source->leaving) {
        source->leaving = true;
        CHECK(pthread_cond_signal(&source->begun_cond) == 0);
        signal_stop(source);
    }
    unlock_source(source);
}

void source_get_state(struct source *source, struct source_state *state)
{
    lock_source(source);
    *state = source->state;
    unlock_source(source);
}

/* ---- Functions called on the source thread ---- */

int source_wait(struct source *source, zxid_t *zxid)
{
    int err;

    lock_source(source);
    while (!source->begun && !source->leaving) {
        CHECK(pthread_cond_wait(&source->begun_cond, &source->mutex) == 0);
    }
    *zxid = source->from;
    err = source->leaving ? ERR_CLOSED : 0;
    unlock_source(source);
    return err;
}

bool source_may_send_chunk(struct source *source)
{
    bool may;

    lock_source(source);
    may = source->chunks > 0;
    source->chunks -= may ? 1 : 0;
    unlock_source(source);
    return may;
}
