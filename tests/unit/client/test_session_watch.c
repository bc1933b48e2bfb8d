/* Tests watches and credentials, including their restoration after a
 * reconnect. */
#include <criterion/criterion.h>

#include <stdio.h>

#include "client-lib/client.h"
#include "tests/unit/client/fake.h"

struct watcher {
    int told, released;
    enum corral_event_type type;
    enum corral_state state;
    char path[64];
};

static void told(void *arg, const struct corral_event *event)
{
    struct watcher *watcher = arg;

    cr_assert_eq(watcher->released, 0, "told after its release");
    watcher->told++;
    watcher->type = event->type;
    watcher->state = event->state;
    (void)snprintf(watcher->path, sizeof(watcher->path), "%s",
                   event->path == NULL ? "" : event->path);
}

static void released(void *arg)
{
    struct watcher *watcher = arg;

    watcher->released++;
}

static struct corral_watch watch(struct watcher *watcher)
{
    return (struct corral_watch){
        .fn = told, .arg = watcher, .release = released};
}

static void get_watching(struct fake *fake, const char *path,
                         struct watcher *watcher)
{
    struct corral_watch one = watch(watcher);
    struct call call = {.count = 0};
    struct client_request request;

    cr_assert_eq(corral_get(fake->client, path, &one, call_done, &call), 0);
    request = fake_expect(fake, ZK_OP_GET_DATA);
    cr_assert(request.path_watch.watch);
    fake_data(fake, request.xid, "d");
    fake_until_called(fake, &call);
    call_was(&call, CORRAL_OK);
}

static void again(struct fake *fake)
{
    fake_hang_up(fake);
    (void)fake_accept(fake);
    fake_welcome(fake, FAKE_TIMEOUT_MS);
}

Test(watch, one_shot_watch_fires_once_and_is_released)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    get_watching(&fake, "/n", &watcher);
    cr_assert_eq(watcher.told, 0);
    fake_event(&fake, ZK_EVENT_DATA_CHANGED, "/n");
    fake_event(&fake, ZK_EVENT_DATA_CHANGED, "/n");
    fake_drive(&fake, 30);
    cr_assert_eq(watcher.told, 1);
    cr_assert_eq(watcher.released, 1);
    cr_assert_eq(watcher.type, CORRAL_EVENT_DATA);
    cr_assert_eq(watcher.state, CORRAL_STATE_CONNECTED);
    cr_assert_str_eq(watcher.path, "/n");
    fake_finish(&fake);
    cr_assert_eq(watcher.released, 1);
}

static void get_fails(int32_t code)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);
    struct call call = {.count = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "/n", &one, call_done, &call), 0);
    fake_code(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, code);
    fake_until_called(&fake, &call);
    call_was(&call, code);
    cr_assert_eq(watcher.released, 1);
    fake_event(&fake, ZK_EVENT_CREATED, "/n");
    fake_drive(&fake, 20);
    cr_assert_eq(watcher.told, 0);
    fake_finish(&fake);
    cr_assert_eq(watcher.released, 1);
}

Test(watch, failed_get_data_sets_no_watch)
{
    get_fails(ZK_NO_NODE);
    get_fails(ZK_NO_AUTH);
}

Test(watch, exists_sets_a_watch_on_a_missing_znode)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);
    struct call call = {.count = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_exists(fake.client, "/n", &one, call_done, &call), 0);
    fake_code(&fake, fake_expect(&fake, ZK_OP_EXISTS).xid, ZK_NO_NODE);
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_NO_NODE);
    cr_assert_eq(watcher.released, 0);
    fake_event(&fake, ZK_EVENT_CREATED, "/n");
    fake_drive(&fake, 20);
    cr_assert_eq(watcher.told, 1);
    cr_assert_eq(watcher.type, CORRAL_EVENT_CREATED);
    cr_assert_eq(watcher.released, 1);
    fake_finish(&fake);
}

Test(watch, watch_is_released_if_its_request_fails_with_connection_loss)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);
    struct call call = {.count = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "/n", &one, call_done, &call), 0);
    fake_expect(&fake, ZK_OP_GET_DATA);
    again(&fake);
    cr_assert_not(fake_hears(&fake, 100), "a watch that never was is set");
    call_was(&call, CORRAL_CONNECTION_LOSS);
    cr_assert_eq(watcher.released, 1);
    fake_finish(&fake);
    cr_assert_eq(watcher.told, 0);
    cr_assert_eq(watcher.released, 1);
}

Test(watch, call_with_bad_arguments_does_not_run_the_watchs_release_callback)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "n", &one, call_done, NULL),
                 CORRAL_BAD_ARGUMENTS);
    fake_finish(&fake);
    cr_assert_eq(watcher.released, 0);
    cr_assert_eq(watcher.told, 0);
}

Test(watch, close_releases_watches_that_never_fired)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    get_watching(&fake, "/n", &watcher);
    fake_finish(&fake);
    cr_assert_eq(watcher.told, 0);
    cr_assert_eq(watcher.released, 1);
}

Test(watch, watches_are_restored_before_other_requests_on_reconnect)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct call call = {.count = 0};
    struct client_request request;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    get_watching(&fake, "/n", &watcher);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    cr_assert_eq(corral_get(fake.client, "/m", NULL, call_done, &call), 0);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    request = fake_expect(&fake, ZK_OP_SET_WATCHES);
    cr_assert_eq(request.xid, ZK_XID_SET_WATCHES);
    cr_assert_eq(request.set_watches.relative_zxid, 7);
    cr_assert_eq(request.set_watches.data_count, 1);
    cr_assert(slice_equal_text(request.set_watches.data[0], "/n"));
    fake_event(&fake, ZK_EVENT_DATA_CHANGED, "/n"); /* a missed event */
    fake_code(&fake, ZK_XID_SET_WATCHES, ZK_OK);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    cr_assert_eq(watcher.told, 1);
    again(&fake);
    cr_assert_not(fake_hears(&fake, 50), "what has fired is set again");
    fake_finish(&fake);
}

Test(watch, many_watches_are_restored_in_several_requests)
{
    enum { WATCHES = 100, SIZE_MAX_ASKED = 2000 };
    struct fake fake;
    static struct watcher watchers[WATCHES];
    struct call call = {.count = 0};
    size_t paths = 0, frames = 0;

    fake_init(&fake);
    fake_open(&fake,
              (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                      .request_size_max = SIZE_MAX_ASKED});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    for (int i = 0; i < WATCHES; i++) {
        char path[128];

        (void)snprintf(path, sizeof(path), "/%0100d", i);
        get_watching(&fake, path, &watchers[i]);
    }
    again(&fake);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &call), 0);
    while (paths < WATCHES) {
        struct slice frame = fake_frame(&fake);
        struct client_request request;

        arena_reset(fake.arena);
        cr_assert_eq(client_request_decode(frame, fake.arena, &request), 0);
        cr_assert_eq(request.op, ZK_OP_SET_WATCHES);
        cr_assert_leq(frame.len, SIZE_MAX_ASKED);
        paths += request.set_watches.data_count;
        frames++;
        if (frames == 1) { /* Only one request is sent at a time. */
            fake_drive(&fake, 50);
            cr_assert_eq(fake.in_at, fake.in.len);
        }
        fake_code(&fake, ZK_XID_SET_WATCHES, ZK_OK);
    }
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    cr_assert_eq(paths, WATCHES);
    cr_assert_lt(frames, 20, "%zu frames", frames);
    cr_assert_not(fake_hears(&fake, 50));
    fake_finish(&fake);
    for (int i = 0; i < WATCHES; i++) {
        cr_assert_eq(watchers[i].released, 1);
    }
}

Test(watch, persistent_watches_are_restored_with_set_watches2)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);
    struct call call = {.count = 0};
    struct client_request request;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_add_watch(fake.client, "/n", CORRAL_WATCH_RECURSIVE,
                                  &one, call_done, &call),
                 0);
    request = fake_expect(&fake, ZK_OP_ADD_WATCH);
    cr_assert_eq(request.path_type.type, ZK_ADD_WATCH_PERSISTENT_RECURSIVE);
    fake_reply(&fake, &(struct client_reply){.xid = request.xid,
                                             .op = ZK_OP_ADD_WATCH});
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    fake_event(&fake, ZK_EVENT_CREATED, "/n/a/b");
    fake_event(&fake, ZK_EVENT_DELETED, "/n/a/b");
    fake_drive(&fake, 20);
    cr_assert_eq(watcher.told, 2);
    cr_assert_str_eq(watcher.path, "/n/a/b");
    again(&fake);
    request = fake_expect(&fake, ZK_OP_SET_WATCHES2);
    cr_assert_eq(request.set_watches.recursive_count, 1);
    fake_finish(&fake);
    cr_assert_eq(watcher.released, 1);
}

Test(watch, watches_are_released_on_disconnect_with_the_no_watch_reset_option)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                             .no_watch_reset = true});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    get_watching(&fake, "/n", &watcher);
    again(&fake);
    cr_assert_not(fake_hears(&fake, 50));
    cr_assert_eq(watcher.told, 0);
    cr_assert_eq(watcher.released, 1);
    fake_finish(&fake);
    cr_assert_eq(watcher.released, 1);
}

Test(watch, watch_can_opt_in_to_session_events)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);
    struct call call = {.count = 0};

    one.session_events = true;
    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "/n", &one, call_done, &call), 0);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    fake_hang_up(&fake);
    fake_until(&fake, CORRAL_STATE_CONNECTING);
    cr_assert_eq(watcher.told, 1);
    cr_assert_eq(watcher.type, CORRAL_EVENT_SESSION);
    cr_assert_eq(watcher.state, CORRAL_STATE_CONNECTING);
    cr_assert_eq(watcher.released, 0);
    fake_finish(&fake);
    cr_assert_eq(watcher.released, 1);
}

Test(watch, removed_watch_is_notified_and_released)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);
    struct call call = {.count = 0}, none = {.count = 0};
    struct client_request request;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    get_watching(&fake, "/n", &watcher);
    cr_assert_eq(corral_remove_watches(fake.client, "/n", CORRAL_WATCHES_DATA,
                                       &one, call_done, &call),
                 0);
    request = fake_request(&fake);
    cr_assert(request.op == ZK_OP_REMOVE_WATCHES ||
              request.op == ZK_OP_CHECK_WATCHES);
    fake_code(&fake, request.xid, ZK_OK);
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    cr_assert_eq(watcher.told, 1);
    cr_assert_eq(watcher.type, CORRAL_EVENT_DATA_WATCH_REMOVED);
    cr_assert_eq(watcher.released, 1);
    cr_assert_eq(corral_remove_watches(fake.client, "/n", CORRAL_WATCHES_DATA,
                                       &one, call_done, &none),
                 0);
    /* The server reports success, but the client has no such watch. */
    fake_code(&fake, fake_request(&fake).xid, ZK_OK);
    fake_until_called(&fake, &none);
    call_was(&none, CORRAL_NO_WATCHER);
    fake_finish(&fake);
}

static void removal_comes(struct fake *fake, enum zk_op op)
{
    struct client_request request = fake_expect(fake, op);

    cr_assert(slice_equal_text(request.path_type.path, "/n"));
    fake_code(fake, request.xid, ZK_OK);
}

/* Each removal sees the other watch, which still needs the server's watch. */
Test(watch, server_watch_is_removed_with_the_last_local_watch)
{
    struct fake fake;
    struct watcher watchers[2] = {{.told = 0}, {.told = 0}};
    struct call calls[2] = {{.count = 0}, {.count = 0}};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    get_watching(&fake, "/n", &watchers[0]);
    get_watching(&fake, "/n", &watchers[1]);
    for (int i = 0; i < 2; i++) {
        struct corral_watch one = watch(&watchers[i]);

        cr_assert_eq(corral_remove_watches(fake.client, "/n",
                                           CORRAL_WATCHES_DATA, &one, call_done,
                                           &calls[i]),
                     0);
    }
    removal_comes(&fake, ZK_OP_CHECK_WATCHES);
    removal_comes(&fake, ZK_OP_CHECK_WATCHES);
    removal_comes(&fake, ZK_OP_REMOVE_WATCHES);
    cr_assert_not(fake_hears(&fake, 50));
    for (int i = 0; i < 2; i++) {
        call_was(&calls[i], CORRAL_OK);
        cr_assert_eq(watchers[i].released, 1);
    }
    fake_finish(&fake);
}

Test(watch, event_paths_are_relative_to_the_chroot)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct corral_watch one = watch(&watcher);
    struct call call = {.count = 0};
    struct client_request request;
    char hosts[80];

    fake_init(&fake);
    (void)snprintf(hosts, sizeof(hosts), "%s/app", fake.hosts);
    fake_open(&fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                             .hosts = hosts});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "/", &one, call_done, &call), 0);
    request = fake_expect(&fake, ZK_OP_GET_DATA);
    cr_assert(slice_equal_text(request.path_watch.path, "/app"));
    fake_data(&fake, request.xid, "d");
    fake_until_called(&fake, &call);
    call_was(&call, CORRAL_OK);
    fake_event(&fake, ZK_EVENT_DELETED, "/");
    fake_event(&fake, ZK_EVENT_DELETED, "/apple");
    fake_event(&fake, ZK_EVENT_DELETED, "/app");
    fake_drive(&fake, 20);
    cr_assert_eq(watcher.told, 1);
    cr_assert_str_eq(watcher.path, "/");
    fake_finish(&fake);
}

/* ---- credentials --------------------------------------------------------- */

static void give_auth(struct fake *fake, const char *cert, struct call *call)
{
    struct client_request request;

    cr_assert_eq(corral_add_auth(fake->client, "digest", cert, strlen(cert),
                                 call_done, call),
                 0);
    request = fake_expect(fake, ZK_OP_AUTH);
    cr_assert_eq(request.xid, ZK_XID_AUTH);
    cr_assert(slice_equal_text(request.auth.scheme, "digest"));
    cr_assert(slice_equal_text(request.auth.auth, cert));
}

Test(auth, credentials_are_resent_first_after_a_reconnect)
{
    struct fake fake;
    struct watcher watcher = {.told = 0};
    struct call first = {.count = 0}, second = {.count = 0}, get = {.count = 0};
    struct client_request request;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    get_watching(&fake, "/n", &watcher);
    give_auth(&fake, "u:1", &first);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    give_auth(&fake, "u:2", &second);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    fake_until_called(&fake, &second);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    cr_assert_eq(corral_get(fake.client, "/m", NULL, call_done, &get), 0);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    request = fake_expect(&fake, ZK_OP_AUTH);
    cr_assert(slice_equal_text(request.auth.auth, "u:1"));
    request = fake_expect(&fake, ZK_OP_AUTH);
    cr_assert(slice_equal_text(request.auth.auth, "u:2"));
    fake_expect(&fake, ZK_OP_SET_WATCHES);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    fake_code(&fake, ZK_XID_SET_WATCHES, ZK_OK);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "d");
    fake_until_called(&fake, &get);
    call_was(&get, CORRAL_OK);
    fake_finish(&fake);
    call_was(&first, CORRAL_OK);
    call_was(&second, CORRAL_OK);
}

/* An application may add the same credentials repeatedly, such as every
 * hour. */
Test(auth, duplicate_credentials_are_resent_only_once)
{
    struct fake fake;
    struct call calls[3] = {{.count = 0}};
    struct client_request request;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    give_auth(&fake, "u:1", &calls[0]);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    give_auth(&fake, "u:2", &calls[1]);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    give_auth(&fake, "u:1", &calls[2]);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    fake_until_called(&fake, &calls[2]);
    for (int i = 0; i < 3; i++) {
        call_was(&calls[i], CORRAL_OK);
    }
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    request = fake_expect(&fake, ZK_OP_AUTH);
    cr_assert(slice_equal_text(request.auth.auth, "u:1"));
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    request = fake_expect(&fake, ZK_OP_AUTH);
    cr_assert(slice_equal_text(request.auth.auth, "u:2"));
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    cr_assert_not(fake_hears(&fake, 100));
    fake_finish(&fake);
}

/* Servers reply to an auth request immediately, ahead of earlier requests. */
Test(auth, auth_reply_may_overtake_earlier_requests)
{
    struct fake fake;
    struct call get = {.count = 0}, auth = {.count = 0};
    int32_t xid;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &get), 0);
    xid = fake_expect(&fake, ZK_OP_GET_DATA).xid;
    give_auth(&fake, "u:1", &auth);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    fake_data(&fake, xid, "d");
    fake_until_called(&fake, &get);
    call_was(&auth, CORRAL_OK);
    call_was(&get, CORRAL_OK);
    cr_assert_eq(request_queue_in_flight(&fake.client->conn.outbox.sent), 0);
    fake_finish(&fake);
}

Test(auth, rejected_credentials_fail_all_requests_permanently)
{
    struct fake fake;
    struct call auth = {.count = 0}, waits = {.count = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    give_auth(&fake, "wrong", &auth);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &waits), 0);
    fake_expect(&fake, ZK_OP_GET_DATA);
    fake_code(&fake, ZK_XID_AUTH, ZK_AUTH_FAILED);
    fake_until(&fake, CORRAL_STATE_AUTH_FAILED);
    fake_until_called(&fake, &waits);
    call_was(&auth, CORRAL_AUTH_FAILED);
    call_was(&waits, CORRAL_AUTH_FAILED);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &waits),
                 CORRAL_AUTH_FAILED);
    fake_drive(&fake, 200);
    cr_assert_eq(fake.accepted, 1);
    fake_finish(&fake);
    cr_assert_eq(waits.count, 1);
}

/* The connection closes before the reply. The client resends the credentials on
 * the next connection, and the callback receives that result. */
Test(auth, pending_auth_completes_once_after_a_reconnect)
{
    struct fake fake;
    struct call auth = {.count = 0};

    fake_start(&fake, FAKE_TIMEOUT_MS);
    give_auth(&fake, "u:1", &auth);
    again(&fake);
    fake_expect(&fake, ZK_OP_AUTH);
    fake_code(&fake, ZK_XID_AUTH, ZK_OK);
    fake_until_called(&fake, &auth);
    cr_assert_eq(auth.count, 1);
    fake_finish(&fake);
    cr_assert_eq(auth.count, 1);
    corral_result_free(auth.result);
}
