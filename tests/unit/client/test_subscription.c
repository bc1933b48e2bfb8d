/* Tests a change feed subscriber with a scripted server, in situations that are
 * rare with real servers. */
#include <corral/follow.h>
#include <criterion/criterion.h>

#include "proto/history.h"
#include "tests/unit/client/fake.h"

#define CLUSTER "\1\2\3\4\5\6\7\10"
#define ID_3 "0102030405060708-0000000000000003"
#define ID_9 "0102030405060708-0000000000000009"

struct fixture {
    struct fake fake;
    struct corral_follower *follower;
    struct buf heard; /* a word for each event, with its id's zxid */
    bool pauses;
};

static bool on_event(void *arg, const struct corral_feed_event *event)
{
    static const char *const words[] = {"", "mark", "current", "stale", "end"};
    struct fixture *fixture = arg;

    buf_printf(&fixture->heard, "%s%s%s ",
               event->entry != NULL ? event->entry->path : words[event->type],
               event->id != NULL ? "@" : "",
               event->id != NULL ? event->id + strlen(event->id) - 1 : "");
    return !fixture->pauses;
}

static void hears(struct fixture *fixture, const char *wanted)
{
    for (int ms = 0; ms < DEADLINE_MS && fixture->heard.len < strlen(wanted);
         ms++) {
        fake_turn(&fixture->fake, 1);
    }
    cr_assert_str_eq(buf_text(&fixture->heard), wanted);
    buf_clear(&fixture->heard);
}

/* Answers the next query and returns it. */
static struct zk_history_request answer(struct fixture *fixture,
                                        struct zk_history_response response)
{
    struct client_request request = fake_expect(&fixture->fake, ZK_OP_HISTORY);

    response.cluster = slice_from_text(CLUSTER);
    fake_reply(&fixture->fake, &(struct client_reply){.op = ZK_OP_HISTORY,
                                                      .xid = request.xid,
                                                      .history = response});
    return request.history;
}

static struct zk_history_response quiet(uint64_t zxid)
{
    return (struct zk_history_response){.zxid = zxid,
                                        .notes = ZK_HISTORY_WATCHING};
}

static void answer_sync(struct fixture *fixture)
{
    fake_reply(&fixture->fake,
               &(struct client_reply){
                   .op = ZK_OP_SYNC,
                   .xid = fake_expect(&fixture->fake, ZK_OP_SYNC).xid,
                   .path.path = slice_from_text("/")});
}

/* Subscribes, and runs until the server has reported that its last zxid is
 * 5. */
static void begin(struct fixture *fixture, struct corral_follow_options options)
{
    *fixture = (struct fixture){.pauses = false};
    options.fn = on_event;
    options.arg = fixture;
    fake_start(&fixture->fake, FAKE_TIMEOUT_MS);
    cr_assert_eq(
        corral_follow(fixture->fake.client, "/", &options, &fixture->follower),
        CORRAL_OK);
    if (options.id != NULL) {
        answer_sync(fixture);
    }
    fake_reply(&fixture->fake,
               &(struct client_reply){
                   .op = ZK_OP_EXISTS,
                   .xid = fake_expect(&fixture->fake, ZK_OP_EXISTS).xid});
    answer(fixture, quiet(5));
}

static void stop(void *follower)
{
    corral_follow_stop(follower);
}

static void finish(struct fixture *fixture)
{
    corral_post(fixture->fake.client, 0, stop, fixture->follower);
    fake_finish(&fixture->fake);
    buf_deinit(&fixture->heard);
}

Test(change_feed_subscriber,
     notification_triggers_a_query_even_if_it_overtakes_a_reply)
{
    struct client_request request;
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.id = NULL});
    answer(&fixture, quiet(5));
    hears(&fixture, "mark@5 current@5 ");
    cr_assert_not(fake_hears(&fixture.fake, 300));
    fake_event(&fixture.fake, ZK_EVENT_CHANGES, "/");
    request = fake_expect(&fixture.fake, ZK_OP_HISTORY);
    fake_event(&fixture.fake, ZK_EVENT_CHANGES, "/");
    fake_reply(&fixture.fake, &(struct client_reply){.op = ZK_OP_HISTORY,
                                                     .xid = request.xid,
                                                     .history = quiet(6)});
    cr_assert_eq(answer(&fixture, quiet(6)).zxid, 6);
    finish(&fixture);
}

Test(change_feed_subscriber, subscriber_polls_if_the_server_sets_no_watch)
{
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.mark_ms = 30000});
    answer(&fixture, (struct zk_history_response){.zxid = 6});
    cr_assert_eq(answer(&fixture, quiet(6)).zxid, 6);
    finish(&fixture);
}

Test(change_feed_subscriber,
     bookmarks_advance_an_idle_cursor_but_never_move_it_back)
{
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.mark_ms = 20});
    answer(&fixture, quiet(5));
    hears(&fixture, "mark@5 current@5 ");
    answer(&fixture, quiet(7));
    hears(&fixture, "mark@7 ");
    answer(&fixture, quiet(6));
    hears(&fixture, "mark@7 ");
    finish(&fixture);
}

Test(change_feed_subscriber,
     transaction_whose_last_change_is_hidden_gets_a_bookmark)
{
    const struct zk_history_entry entries[] = {
        {.kind = ZK_HISTORY_SET, .zxid = 6, .path = slice_from_text("/a")},
        {.kind = ZK_HISTORY_SET, .zxid = 8, .path = slice_from_text("/b")}};
    struct zk_history_response part = {.zxid = 5,
                                       .next = slice_from_text("more"),
                                       .entries = entries,
                                       .entries_count = 1};
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.id = NULL});
    answer(&fixture, part);
    part.zxid = 7;
    part.entries++;
    answer(&fixture, part);
    hears(&fixture, "mark@5 /a mark@6 /b ");
    answer(&fixture, quiet(9));
    hears(&fixture, "current@9 ");
    finish(&fixture);
}

/* The earlier server may have omitted events because of an ACL change that this
 * server has not applied yet, even though this server has reached the id. */
Test(change_feed_subscriber,
     subscriber_sends_a_sync_before_resuming_from_a_cursor)
{
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.id = ID_3});
    cr_assert_eq(answer(&fixture, quiet(5)).zxid, 3);
    hears(&fixture, "mark@3 current@5 ");
    finish(&fixture);
}

Test(change_feed_subscriber,
     the_next_server_catches_up_before_the_feed_continues)
{
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.id = NULL});
    answer(&fixture, quiet(5));
    hears(&fixture, "mark@5 current@5 ");
    fake_hang_up(&fixture.fake);
    hears(&fixture, "stale ");
    (void)fake_accept(&fixture.fake);
    fake_welcome(&fixture.fake, FAKE_TIMEOUT_MS);
    answer_sync(&fixture);
    fake_reply(&fixture.fake,
               &(struct client_reply){
                   .op = ZK_OP_EXISTS,
                   .xid = fake_expect(&fixture.fake, ZK_OP_EXISTS).xid});
    cr_assert_eq(answer(&fixture, quiet(6)).zxid, 5);
    hears(&fixture, "current@6 ");
    finish(&fixture);
}

Test(change_feed_subscriber,
     a_cursor_that_is_ahead_even_after_the_sync_is_rejected)
{
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.id = ID_9});
    hears(&fixture, "end ");
    finish(&fixture);
}

Test(change_feed_subscriber,
     paused_subscriber_sends_no_queries_but_sees_the_session_end)
{
    struct fixture fixture;

    begin(&fixture, (struct corral_follow_options){.mark_ms = 1});
    fixture.pauses = true;
    answer(&fixture, quiet(5));
    hears(&fixture, "mark@5 ");
    fake_event(&fixture.fake, ZK_EVENT_CHANGES, "/");
    cr_assert_not(fake_hears(&fixture.fake, 20));
    corral_follow_resume(fixture.follower);
    hears(&fixture, "current@5 ");
    fake_finish(&fixture.fake);
    cr_assert_str_eq(buf_text(&fixture.heard), "end ");
    corral_follow_stop(fixture.follower);
    buf_deinit(&fixture.heard);
}
