/* Tests the draining of client connections before a server stops
 * (replica/clients/drain.h). */
#include <criterion/criterion.h>
#include <stdio.h>

#include "replica/replica_internal.h"
#include "tests/unit/replica/peers.h"

static struct peers peers;
static struct rig *const rig = &peers.rig;

static void begin(void)
{
    peers_init(&peers, 1, 3, 0);
    rig->config.replay_bytes = 1024 * 1024;
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_drain, .init = begin, .fini = end);

static void step(enum replica_input_type type)
{
    rig_step(rig, &(struct replica_input){.type = type});
}

static struct test_client *make_resumable(struct test_client *client)
{
    struct buf packet = {0};

    resume_request_encode(&(struct resume_request){0}, &packet);
    rig_frame(rig, client, slice_after(buf_bytes(&packet), 4));
    buf_deinit(&packet);
    cr_assert_eq(client->notice, RESUME_ACCEPTED);
    return client;
}

static void send_create(struct test_client *client, const char *path)
{
    rig_send(rig, client, request_create(path, "", ZK_PERSISTENT));
}

static bool exists(const char *path)
{
    return tree_find(rig->replica->tree, slice_from_text(path)) != NULL;
}

Test(replica_drain, started_requests_are_answered_and_no_others_start)
{
    struct test_client *client;

    peers_lead(&peers);
    client = make_resumable(rig_connect(rig));
    send_create(client, "/started");
    rig_send(rig, client, request_watch(ZK_OP_EXISTS, "/started", false));
    step(REPLICA_DRAIN);
    cr_assert(rig_view(rig).draining);
    cr_assert_not(replica_is_drained(rig->replica));
    send_create(client, "/held");
    peers_pass(&peers, 100);
    cr_assert(replica_is_drained(rig->replica));
    cr_assert_eq(client->answers, 2);
    cr_assert_not(client->closed);
    step(REPLICA_DISCONNECT_CLIENTS);
    peers_pass(&peers, 100);
    cr_assert(client->closed && client->lingers);
    cr_assert_eq(client->notice, RESUME_DRAINED);
    cr_assert_eq(client->notice_zxid, replica_durable_zxid(rig->replica));
    cr_assert(exists("/started") && !exists("/held"));
}

Test(replica_drain, pings_are_answered_without_passing_held_requests)
{
    struct test_client *client;
    zxid_t seen;

    peers_lead(&peers);
    client = rig_connect(rig);
    rig_make(rig, client, "/a", "");
    seen = client->zxid;
    rig_make(rig, rig_connect(rig), "/b", "");
    step(REPLICA_DRAIN);
    send_create(client, "/held");
    rig_ask(rig, client, request_plain(ZK_OP_PING));
    cr_assert_not(client->paused);
    cr_assert_eq(client->answers, 2);
    cr_assert_eq(client->zxid, seen);
}

Test(replica_drain, the_memory_of_held_requests_is_bounded)
{
    struct test_client *client;

    peers_lead(&peers);
    client = rig_connect(rig);
    step(REPLICA_DRAIN);
    for (int i = 0; i < 2000 && !client->paused; i++) {
        send_create(client, "/held");
    }
    cr_assert(client->paused);
    cr_assert(replica_is_drained(rig->replica));
}

Test(replica_drain, a_started_handshake_completes_and_a_new_one_is_refused)
{
    struct test_client *early, *late, *silent;

    peers_lead(&peers);
    early = rig_open(rig);
    late = rig_open(rig);
    silent = rig_open(rig);
    rig_handshake(rig, early);
    step(REPLICA_DRAIN);
    cr_assert_not(replica_is_drained(rig->replica));
    rig_handshake(rig, late);
    rig_settle(rig);
    cr_assert(early->connected && !early->closed);
    cr_assert(late->closed && !late->connected);
    step(REPLICA_DISCONNECT_CLIENTS);
    cr_assert_not(silent->closed);
}

Test(replica_drain, an_unanswered_write_rules_out_the_notice)
{
    struct test_client *busy, *idle;

    peers_follow(&peers, 2);
    busy = make_resumable(peers_connect(&peers, 1));
    idle = make_resumable(peers_connect(&peers, 2));
    send_create(busy, "/a");
    step(REPLICA_DRAIN);
    peers_pass(&peers, 2000);
    cr_assert_not(replica_is_drained(rig->replica));
    step(REPLICA_DISCONNECT_CLIENTS);
    cr_assert(busy->closed && idle->closed);
    cr_assert_eq(busy->notice, RESUME_ACCEPTED);
    cr_assert_eq(idle->notice, RESUME_DRAINED);
}

Test(replica_drain, a_write_that_lost_its_leader_is_still_awaited)
{
    struct test_client *client;

    peers_follow(&peers, 2);
    client = peers_connect(&peers, 1);
    send_create(client, "/a");
    peers_lose_leader(&peers);
    step(REPLICA_DRAIN);
    cr_assert_not(replica_is_drained(rig->replica));
    peers_pass(&peers, 1500);
    cr_assert_not(replica_is_drained(rig->replica));
    cr_assert_not(client->closed);
}

Test(replica_drain, queued_reads_are_awaited_only_briefly)
{
    struct test_client *client;

    rig->config.output_mark = 200;
    peers_lead(&peers);
    client = make_resumable(rig_connect(rig));
    send_create(client, "/a");
    for (int i = 0; i < 10; i++) {
        rig_send(rig, client, request_watch(ZK_OP_EXISTS, "/a", false));
    }
    step(REPLICA_DRAIN);
    cr_assert_not(replica_is_drained(rig->replica));
    rig_settle(rig);
    cr_assert_not(replica_is_drained(rig->replica));
    peers_pass(&peers, 100);
    cr_assert_lt(client->answers, 11);
    cr_assert(replica_is_drained(rig->replica));
    step(REPLICA_DISCONNECT_CLIENTS);
    cr_assert_eq(client->notice, RESUME_ACCEPTED);
}

Test(replica_drain, only_clients_that_may_have_unread_replies_linger)
{
    struct test_client *idle, *pipelining, *sequential;

    peers_lead(&peers);
    idle = rig_connect(rig);
    pipelining = rig_connect(rig);
    sequential = rig_connect(rig);
    send_create(idle, "/a");
    send_create(idle, "/b");
    peers_pass(&peers, 1100);
    send_create(pipelining, "/c");
    send_create(pipelining, "/d");
    rig_make(rig, sequential, "/e", "");
    step(REPLICA_DRAIN);
    cr_assert(replica_is_drained(rig->replica));
    step(REPLICA_DISCONNECT_CLIENTS);
    cr_assert(pipelining->lingers);
    cr_assert_not(idle->lingers || sequential->lingers);
}

Test(replica_drain, the_notice_follows_all_events_of_a_transaction)
{
    enum { PARTS = 40 };
    struct client_request parts[PARTS];
    char paths[PARTS][8];
    struct test_client *watcher, *writer;

    rig->config.slice_units = 4;
    peers_lead(&peers);
    watcher = make_resumable(rig_connect(rig));
    writer = rig_connect(rig);
    rig_ask(rig, watcher, request_type(ZK_OP_ADD_WATCH, "/", 1));
    for (int i = 0; i < PARTS; i++) {
        (void)snprintf(paths[i], sizeof(paths[i]), "/%d", i);
        parts[i] = request_create(paths[i], "", ZK_PERSISTENT);
    }
    peers_by_hand(&peers);
    rig_send(rig, writer, request_multi(ZK_OP_MULTI, parts, PARTS));
    while (watcher->events == 0) {
        if (replica_has_work(rig->replica)) {
            step(REPLICA_CONTINUE);
        } else {
            cr_assert(rig_disk(rig) || peers_next(&peers));
        }
    }
    step(REPLICA_DRAIN);
    step(REPLICA_DISCONNECT_CLIENTS);
    cr_assert_lt(watcher->events, PARTS);
    cr_assert(replica_is_disconnecting(rig->replica));
    rig_settle(rig);
    cr_assert_not(replica_is_disconnecting(rig->replica));
    cr_assert_eq(watcher->events, PARTS);
    cr_assert_eq(watcher->notice, RESUME_DRAINED);
    cr_assert_eq(watcher->notice_zxid, replica_durable_zxid(rig->replica));
}
