/* Tests a session whose in-process server hangs, rejects requests, sends
 * invalid replies or disappears. This is a plain program, because Criterion
 * cannot run under TSan.
 *
 * The name of each test function states the expected behavior. */
#include <corral/corral.h>
#include <event2/event.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/drive.h"
#include "tests/support/fake_server.h"
#include "tests/support/test_clock.h"

#define TIMEOUT_MS 1200
#define DEADLINE_MS 30000

/* Simulates a suspended machine. CLOCK_BOOTTIME advances and its timers expire
 * on resume, while all other clocks stand still. */
static _Atomic int boot_timer = -1;

int timerfd_create(int clock, int flags)
{
    int fd = (int)syscall(SYS_timerfd_create, clock, flags);

    if (clock == CLOCK_BOOTTIME) {
        boot_timer = fd;
    }
    return fd;
}

static void suspend(int seconds)
{
    static const struct itimerspec now = {.it_value = {0, 1}};
    struct itimerspec set;

    test_clock_suspend(seconds * 1000L);
    if (timerfd_gettime(boot_timer, &set) == 0 &&
        set.it_value.tv_sec + set.it_value.tv_nsec > 0) {
        CHECK(timerfd_settime(boot_timer, 0, &now, NULL) == 0);
    }
}

/* The behavior that the test requires of the fake server, and what the server
 * observed. */
struct play {
    _Atomic int greeting, answering; /* enum fake_does */
    /* The op that answering applies to; 0: all. */
    _Atomic int only_op;
    _Atomic int greetings, asked[128], asked_set_watches2;
    _Atomic int set_watches_first; /* before anything but auth */
    _Atomic int64_t session;
    _Atomic int read_only;
    struct fake *fake;
    struct corral *client;
    _Atomic int states[8], events, code, answers, logged;
    char line[512];
};

static enum fake_does on_greeted(void *arg,
                                 const struct client_connect *connect)
{
    struct play *play = arg;

    play->greetings++;
    play->session = (int64_t)connect->request.session_id;
    play->read_only = connect->read_only;
    return (enum fake_does)play->greeting;
}

static enum fake_does on_asked(void *arg, const struct client_request *request)
{
    struct play *play = arg;
    int op = (int)request->op;

    if (op >= 0 && op < 128) {
        play->asked[op]++;
    }
    if (op == ZK_OP_SET_WATCHES2 || op == ZK_OP_SET_WATCHES) {
        play->set_watches_first = play->asked[ZK_OP_DELETE] == 0;
    }
    return play->only_op == 0 || play->only_op == op
               ? (enum fake_does)play->answering
               : FAKE_ANSWERS;
}

static void on_state(void *arg, const struct corral_event *event)
{
    struct play *play = arg;

    CHECK(event->type == CORRAL_EVENT_SESSION);
    CHECK(event->path == NULL);
    play->states[event->state]++;
}

static void on_line(void *arg, enum corral_log_level level, const char *line)
{
    struct play *play = arg;

    CHECK(strstr(line, "secret") == NULL);
    if (level <= CORRAL_LOG_WARN) {
        (void)snprintf(play->line, sizeof(play->line), "%s", line);
        play->logged++;
    }
}

static void on_answer(void *arg, const struct corral_result *result)
{
    struct play *play = arg;

    play->code = result->code;
    play->answers++;
}

static void on_event(void *arg, const struct corral_event *event)
{
    struct play *play = arg;

    (void)event;
    play->events++;
}

static void begin_with(struct play *play, const struct corral_options *options)
{
    struct fake_hooks hooks = {
        .greeted = on_greeted, .asked = on_asked, .arg = play};
    struct corral_options mine = *options;

    play->fake = fake_start(&hooks);
    mine.hosts = fake_hosts(play->fake);
    mine.timeout_ms = TIMEOUT_MS;
    mine.listener = on_state;
    mine.listener_arg = play;
    mine.log = on_line;
    mine.log_arg = play;
    mine.log_level = CORRAL_LOG_DEBUG;
    /* The server cannot replay, and the tests count its pings and requests. */
    mine.no_replay = 1;
    CHECK(corral_open(&mine, &play->client) == CORRAL_OK);
}

static void wait_for(const _Atomic int *count, int wanted)
{
    int64_t until_ms = clock_monotonic_ms() + DEADLINE_MS;
    struct timespec some = {0, 500000};

    while (atomic_load(count) < wanted) {
        CHECK(clock_monotonic_ms() < until_ms);
        (void)nanosleep(&some, NULL);
    }
}

static void begin(struct play *play)
{
    memset(play, 0, sizeof(*play));
    begin_with(play, &(struct corral_options){0});
    CHECK(corral_connect_wait(play->client, DEADLINE_MS) == CORRAL_OK);
    wait_for(&play->states[CORRAL_STATE_CONNECTED], 1);
}

static void end(struct play *play)
{
    corral_close(play->client);
    CHECK(play->states[CORRAL_STATE_CLOSED] == 1);
    fake_stop(play->fake);
}

/* ---- the end of sessions ------------------------------------------------- */

static void a_rejected_resume_reports_session_expiry(void)
{
    struct play play = {.greeting = FAKE_REFUSES};
    struct corral_session session = {.id = 7};
    struct corral_options options = {.resume = &session};

    begin_with(&play, &options);
    /* The request may be made before or after the rejection. */
    int code = corral_get(play.client, "/", NULL, on_answer, &play);

    CHECK(corral_connect_wait(play.client, DEADLINE_MS) ==
          CORRAL_SESSION_EXPIRED);
    if (code == CORRAL_OK) {
        wait_for(&play.answers, 1);
        CHECK(play.code == CORRAL_SESSION_EXPIRED);
    }
    wait_for(&play.states[CORRAL_STATE_EXPIRED], 1);
    CHECK(play.session == 7);
    CHECK(corral_get(play.client, "/", NULL, on_answer, &play) ==
          CORRAL_SESSION_EXPIRED);
    CHECK(corral_time_left_ms(play.client) == 0);
    end(&play);
}

static void rejected_credentials_fail_the_client_permanently(void)
{
    struct play play;

    begin(&play);
    play.only_op = ZK_OP_AUTH;
    play.answering = FAKE_REFUSES;
    CHECK(corral_add_auth_wait(play.client, "digest", "secret", 6) ==
          CORRAL_AUTH_FAILED);
    wait_for(&play.states[CORRAL_STATE_AUTH_FAILED], 1);
    CHECK(corral_get(play.client, "/", NULL, NULL, NULL) == CORRAL_AUTH_FAILED);
    end(&play);
}

static void a_session_outlives_its_connection(void)
{
    struct corral_watch watch = {.fn = on_event};
    struct corral_session session;
    struct play play;

    begin(&play);
    watch.arg = &play;
    session = corral_session(play.client);
    CHECK(corral_add_auth_wait(play.client, "digest", "secret", 6) ==
          CORRAL_OK);
    CHECK(corral_add_watch_wait(play.client, "/w", CORRAL_WATCH_PERSISTENT,
                                &watch) == CORRAL_OK);
    CHECK(corral_get_wait(play.client, "/x", &watch, NULL) == CORRAL_OK);
    /* The server closes the connection when it receives this request. */
    play.only_op = ZK_OP_SYNC;
    play.answering = FAKE_HANGS_UP;
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_CONNECTION_LOSS);
    /* This request waits for the next connection, and is sent after the
     * credentials and watches have been restored. */
    CHECK(corral_delete_wait(play.client, "/y", -1) == CORRAL_OK);
    CHECK(play.session == session.id);
    CHECK(corral_session(play.client).id == session.id);
    CHECK(play.asked[ZK_OP_AUTH] == 2);
    CHECK(play.asked[ZK_OP_SET_WATCHES2] == 1);
    CHECK(play.set_watches_first == 1);
    CHECK(play.states[CORRAL_STATE_CONNECTING] == 1);
    CHECK(play.states[CORRAL_STATE_CONNECTED] == 2);
    fake_tell(play.fake, CORRAL_EVENT_DATA, "/w");
    wait_for(&play.events, 1);
    end(&play);
}

static void watches_are_restored_in_several_requests(void)
{
    struct play play;
    char path[256];

    begin(&play);
    for (int i = 0; i < 2000; i++) {
        struct corral_watch watch = {.fn = on_event, .arg = &play};

        (void)snprintf(path, sizeof(path), "/%0200d", i);
        CHECK(corral_exists(play.client, path, &watch, NULL, NULL) ==
              CORRAL_OK);
    }
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_OK);
    fake_drop_all(play.fake);
    wait_for(&play.states[CORRAL_STATE_CONNECTED], 2);
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_OK);
    /* The paths total 400 kB, and each request holds at most 128 kB. */
    CHECK(play.asked[ZK_OP_SET_WATCHES] >= 4);
    end(&play);
}

/* ---- silence ------------------------------------------------------------- */

static void session_loss_is_reported_in_time_if_the_server_is_silent(void)
{
    int64_t begun_ms;
    struct play play;

    begin(&play);
    play.answering = FAKE_KEEPS_SILENT;
    play.greeting = FAKE_KEEPS_SILENT;
    begun_ms = clock_monotonic_ms();
    CHECK(corral_get(play.client, "/", NULL, on_answer, &play) == CORRAL_OK);
    wait_for(&play.states[CORRAL_STATE_LOST], 1);
    /* The server's last reply was the connect response just before. */
    CHECK(clock_monotonic_ms() - begun_ms <= TIMEOUT_MS * 2 / 3 + 200);
    CHECK(clock_monotonic_ms() - begun_ms >= TIMEOUT_MS * 2 / 3 - 100);
    CHECK(play.code == CORRAL_CONNECTION_LOSS);
    CHECK(corral_time_left_ms(play.client) == 0);
    /* The client disconnected before it reported LOST. */
    CHECK(play.states[CORRAL_STATE_CONNECTING] == 1);
    play.answering = FAKE_ANSWERS;
    play.greeting = FAKE_ANSWERS;
    fake_drop_all(play.fake);
    wait_for(&play.states[CORRAL_STATE_CONNECTED], 2);
    CHECK(corral_time_left_ms(play.client) > 0);
    end(&play);
}

static void session_loss_is_reported_right_after_a_system_suspend(void)
{
    struct play play = {0};
    struct fake_hooks hooks = {.greeted = on_greeted, .arg = &play};

    play.fake = fake_start(&hooks);
    CHECK(corral_open(&(struct corral_options){.hosts = fake_hosts(play.fake),
                                               .timeout_ms = 200000,
                                               .listener = on_state,
                                               .listener_arg = &play},
                      &play.client) == CORRAL_OK);
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_OK);
    suspend(190); /* the next ping would be due in 66 s */
    wait_for(&play.states[CORRAL_STATE_LOST], 1);
    end(&play);
}

static void an_idle_client_keeps_its_session_alive_with_pings(void)
{
    int64_t until_ms;
    struct play play;

    begin(&play);
    until_ms = clock_monotonic_ms() + 2 * TIMEOUT_MS;
    while (clock_monotonic_ms() < until_ms) {
        struct timespec some = {0, 5000000};

        CHECK(corral_time_left_ms(play.client) > 0);
        (void)nanosleep(&some, NULL);
    }
    CHECK(play.asked[ZK_OP_PING] >= 5);
    CHECK(play.asked[ZK_OP_PING] <= 8);
    CHECK(play.states[CORRAL_STATE_CONNECTING] == 0);
    end(&play);
}

static void a_request_without_a_server_fails_after_the_session_timeout(void)
{
    struct play play = {.greeting = FAKE_HANGS_UP};
    int64_t begun_ms = clock_monotonic_ms();

    begin_with(&play, &(struct corral_options){0});
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_CONNECTION_LOSS);
    CHECK(clock_monotonic_ms() - begun_ms >= TIMEOUT_MS - 50);
    CHECK(corral_add_auth_wait(play.client, "digest", "secret", 6) ==
          CORRAL_CONNECTION_LOSS);
    /* The client keeps the credentials despite the error. */
    play.greeting = FAKE_ANSWERS;
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_OK);
    CHECK(play.asked[ZK_OP_AUTH] == 1);
    end(&play);
}

static void fail_fast_requests_do_not_wait_for_a_server(void)
{
    struct play play = {.greeting = FAKE_HANGS_UP};
    int64_t begun_ms = clock_monotonic_ms();

    begin_with(&play, &(struct corral_options){.fail_fast = true});
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_CONNECTION_LOSS);
    CHECK(clock_monotonic_ms() - begun_ms < TIMEOUT_MS / 2);
    end(&play);
}

/* ---- invalid replies ----------------------------------------------------- */

static void a_lie_costs_the_connection(enum fake_does lie, const char *reason)
{
    struct play play;

    begin(&play);
    play.only_op = ZK_OP_SYNC;
    play.answering = (int)lie;
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_CONNECTION_LOSS);
    wait_for(&play.logged, 1);
    play.answering = FAKE_ANSWERS;
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_OK);
    CHECK(strstr(play.line, reason) != NULL);
    end(&play);
}

static void invalid_reply_order_or_length_closes_the_connection(void)
{
    a_lie_costs_the_connection(FAKE_MIXES_XIDS, "out of order");
    a_lie_costs_the_connection(FAKE_TOO_LONG, "exceeds the client's limit");
}

static void a_malformed_reply_body_fails_only_its_request(void)
{
    struct play play;

    begin(&play);
    play.only_op = ZK_OP_GET_DATA;
    play.answering = FAKE_GARBLES;
    CHECK(corral_get_wait(play.client, "/", NULL, NULL) ==
          CORRAL_MARSHALLING_ERROR);
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_OK);
    CHECK(play.states[CORRAL_STATE_CONNECTING] == 0);
    end(&play);
}

static void an_oversized_reply_causes_connection_loss(void)
{
    struct play play = {0};

    begin_with(&play, &(struct corral_options){.reply_size_max = 80});
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    CHECK(corral_get_wait(play.client, "/", NULL, NULL) ==
          CORRAL_CONNECTION_LOSS);
    end(&play);
}

/* ---- limits -------------------------------------------------------------- */

static void requests_over_the_outstanding_limit_return_busy(void)
{
    struct play play = {0};
    struct corral_options options = {.outstanding_max = 10,
                                     .outstanding_bytes_max = 2000,
                                     .request_size_max = 1500};
    char data[1600] = {0};

    begin_with(&play, &options);
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    play.answering = FAKE_KEEPS_SILENT;
    CHECK(corral_set(play.client, "/a", data, 1600, -1, on_answer, &play) ==
          CORRAL_BAD_ARGUMENTS);
    CHECK(corral_set(play.client, "/a", data, 1400, -1, on_answer, &play) ==
          CORRAL_OK);
    CHECK(corral_set(play.client, "/a", data, 1400, -1, on_answer, &play) ==
          CORRAL_BUSY);
    for (int i = 1; i < 10; i++) {
        CHECK(corral_delete(play.client, "/a", -1, on_answer, &play) ==
              CORRAL_OK);
    }
    CHECK(corral_delete(play.client, "/a", -1, on_answer, &play) ==
          CORRAL_BUSY);
    fake_drop_all(play.fake);
    wait_for(&play.answers, 10);
    CHECK(play.code == CORRAL_CONNECTION_LOSS);
    play.answering = FAKE_ANSWERS;
    /* All request slots are free again, and auth requests release theirs. */
    for (int i = 0; i < 20; i++) {
        CHECK(corral_add_auth_wait(play.client, "digest", "secret", 6) ==
              CORRAL_OK);
    }
    CHECK(corral_sync_wait(play.client, "/") == CORRAL_OK);
    end(&play);
}

/* ---- read-only servers --------------------------------------------------- */

static void a_read_only_server_is_used_only_if_enabled(void)
{
    struct play play = {.greeting = FAKE_READ_ONLY};

    begin_with(&play, &(struct corral_options){0});
    /* A second attempt shows that the client rejected the first reply. */
    wait_for(&play.greetings, 2);
    CHECK(corral_connect_wait(play.client, 1) == CORRAL_OPERATION_TIMEOUT);
    CHECK(play.read_only == 0);
    play.greeting = FAKE_ANSWERS;
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    end(&play);
    memset(&play, 0, sizeof(play));
    play.greeting = FAKE_READ_ONLY;
    begin_with(&play, &(struct corral_options){.read_only = true});
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    CHECK(corral_state(play.client) == CORRAL_STATE_READ_ONLY);
    CHECK(play.read_only == 1);
    CHECK(corral_time_left_ms(play.client) == 0);
    /* No other server knows this session, so the client requests a new one. */
    play.greeting = FAKE_ANSWERS;
    fake_drop_all(play.fake);
    wait_for(&play.states[CORRAL_STATE_CONNECTED], 1);
    CHECK(play.session == 0);
    end(&play);
}

static void a_read_only_server_does_not_keep_the_session_alive(void)
{
    struct play play = {0};

    begin_with(&play, &(struct corral_options){.read_only = true});
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    wait_for(&play.states[CORRAL_STATE_CONNECTED], 1);
    play.greeting = FAKE_READ_ONLY;
    fake_drop_all(play.fake);
    wait_for(&play.states[CORRAL_STATE_LOST], 1);
    wait_for(&play.states[CORRAL_STATE_READ_ONLY], 2);
    CHECK(corral_time_left_ms(play.client) == 0);
    CHECK(corral_get_wait(play.client, "/", NULL, NULL) == CORRAL_OK);
    play.greeting = FAKE_ANSWERS;
    fake_drop_all(play.fake);
    wait_for(&play.states[CORRAL_STATE_CONNECTED], 2);
    CHECK(play.states[CORRAL_STATE_LOST] == 1);
    CHECK(corral_time_left_ms(play.client) > 0);
    end(&play);
}

static void a_read_only_client_moves_to_a_writable_server(void)
{
    struct fake_hooks hooks = {.isro = "rw"};
    struct fake *writable = fake_start(&hooks);
    struct play play = {.greeting = FAKE_READ_ONLY};
    char hosts[128], server[64];

    begin_with(&play, &(struct corral_options){.read_only = true});
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    wait_for(&play.states[CORRAL_STATE_READ_ONLY], 1);
    (void)snprintf(hosts, sizeof(hosts), "%s,%s", fake_hosts(play.fake),
                   fake_hosts(writable));
    CHECK(corral_set_hosts(play.client, hosts) == CORRAL_OK);
    wait_for(&play.states[CORRAL_STATE_CONNECTED], 1);
    corral_server(play.client, server, sizeof(server));
    CHECK(strcmp(server, fake_hosts(writable)) == 0);
    end(&play);
    fake_stop(writable);
}

/* ---- removing watches ---------------------------------------------------- */

static void the_server_watch_remains_while_other_watchers_need_it(void)
{
    struct play play, other;
    struct corral_watch mine = {.fn = on_event, .arg = &play};
    struct corral_watch theirs = {.fn = on_event, .arg = &other};

    begin(&play);
    memset(&other, 0, sizeof(other));
    CHECK(corral_get_wait(play.client, "/a", &mine, NULL) == CORRAL_OK);
    /* A request that has no reply yet also needs the server's watch. */
    play.only_op = ZK_OP_GET_DATA;
    CHECK(corral_get(play.client, "/a", &theirs, NULL, NULL) == CORRAL_OK);
    CHECK(corral_remove_watches_wait(play.client, "/a", CORRAL_WATCHES_DATA,
                                     &mine) == CORRAL_OK);
    CHECK(play.asked[ZK_OP_CHECK_WATCHES] == 1);
    CHECK(play.asked[ZK_OP_REMOVE_WATCHES] == 0);
    CHECK(play.events == 1);
    CHECK(other.events == 0);
    CHECK(corral_remove_watches_wait(play.client, "/a", CORRAL_WATCHES_DATA,
                                     &mine) == CORRAL_NO_WATCHER);
    CHECK(corral_remove_watches_wait(play.client, "/a", CORRAL_WATCHES_ANY,
                                     NULL) == CORRAL_OK);
    CHECK(play.asked[ZK_OP_REMOVE_WATCHES] == 1);
    CHECK(other.events == 1);
    end(&play);
}

/* ---- leaving ------------------------------------------------------------- */

static void a_detached_session_can_be_resumed(void)
{
    struct corral_session session;
    struct corral_options options = {.resume = &session};
    struct play play;

    begin(&play);
    session = corral_session(play.client);
    corral_leave(play.client);
    fake_stop(play.fake);
    memset(&play, 0, sizeof(play));
    begin_with(&play, &options);
    CHECK(corral_connect_wait(play.client, DEADLINE_MS) == CORRAL_OK);
    CHECK(play.session == session.id);
    CHECK(corral_session(play.client).id == session.id);
    end(&play);
}

/* ---- other hosts --------------------------------------------------------- */

static void the_client_leaves_a_server_removed_from_its_host_list(void)
{
    struct play play;
    struct fake *other;
    char server[64];

    begin(&play);
    other = fake_start(NULL);
    CHECK(corral_set_hosts(play.client, "127.0.0.1:1/root") ==
          CORRAL_BAD_ARGUMENTS);
    CHECK(corral_set_hosts(play.client, fake_hosts(other)) == CORRAL_OK);
    wait_for(&play.states[CORRAL_STATE_CONNECTED], 2);
    corral_server(play.client, server, sizeof(server));
    CHECK(strcmp(server, fake_hosts(other)) == 0);
    end(&play);
    fake_stop(other);
}

/* ---- without a thread ---------------------------------------------------- */

struct looped {
    struct event_base *base;
    struct corral *client;
    int answers, closed;
};

static void on_closed(void *arg)
{
    struct looped *looped = arg;

    looped->closed++;
    (void)event_base_loopbreak(looped->base);
}

static void close_it(void *arg)
{
    struct looped *looped = arg;

    corral_close_notify(looped->client, on_closed, looped);
}

static void close_in_answer(void *arg, const struct corral_result *result)
{
    struct looped *looped = arg;

    CHECK(result->code == CORRAL_OK);
    CHECK(corral_on_thread(looped->client));
    if (++looped->answers == 1000) {
        corral_post(looped->client, 0, close_it, looped);
    }
}

static void a_client_on_an_event_base_needs_no_thread(void)
{
    struct fake *fake = fake_start(NULL);
    struct looped looped = {.base = event_base_new()};
    struct corral_options options = {.hosts = fake_hosts(fake),
                                     .base = looped.base,
                                     .timeout_ms = 5000,
                                     .log_level = CORRAL_LOG_ERROR};

    CHECK(corral_open(&options, &looped.client) == CORRAL_OK);
    CHECK(corral_sync_wait(looped.client, "/") == CORRAL_WOULD_DEADLOCK);
    CHECK(corral_connect_wait(looped.client, 1) == CORRAL_WOULD_DEADLOCK);
    for (int i = 0; i < 1000; i++) {
        CHECK(corral_get(looped.client, "/a", NULL, close_in_answer, &looped) ==
              CORRAL_OK);
    }
    CHECK(looped.answers == 0);
    fake_drop_all(fake);
    CHECK(event_base_dispatch(looped.base) == 0);
    CHECK(looped.answers == 1000);
    CHECK(looped.closed == 1);
    event_base_free(looped.base);
    fake_stop(fake);
}

static void corral_on_thread_is_false_on_the_callers_thread(void)
{
    struct play play;

    begin(&play);
    CHECK(!corral_on_thread(play.client));
    CHECK(corral_get(play.client, "/", NULL, on_answer, &play) == CORRAL_OK);
    wait_for(&play.answers, 1);
    end(&play);
}

int main(void)
{
    test_clock_start();
    a_rejected_resume_reports_session_expiry();
    rejected_credentials_fail_the_client_permanently();
    a_session_outlives_its_connection();
    watches_are_restored_in_several_requests();
    session_loss_is_reported_in_time_if_the_server_is_silent();
    session_loss_is_reported_right_after_a_system_suspend();
    an_idle_client_keeps_its_session_alive_with_pings();
    a_request_without_a_server_fails_after_the_session_timeout();
    fail_fast_requests_do_not_wait_for_a_server();
    invalid_reply_order_or_length_closes_the_connection();
    a_malformed_reply_body_fails_only_its_request();
    an_oversized_reply_causes_connection_loss();
    requests_over_the_outstanding_limit_return_busy();
    a_read_only_server_is_used_only_if_enabled();
    a_read_only_server_does_not_keep_the_session_alive();
    a_read_only_client_moves_to_a_writable_server();
    the_server_watch_remains_while_other_watchers_need_it();
    a_detached_session_can_be_resumed();
    the_client_leaves_a_server_removed_from_its_host_list();
    a_client_on_an_event_base_needs_no_thread();
    corral_on_thread_is_false_on_the_callers_thread();
    (void)printf("client states: ok\n");
    return 0;
}
