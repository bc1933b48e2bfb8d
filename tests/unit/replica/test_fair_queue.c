/* Tests fair queuing, which alternates first between identities and then
 * between the connections of each identity. The rig accumulates effects, as the
 * event loop does during one wake-up. */
#include <criterion/criterion.h>

#include "tests/unit/replica/fair_queue_fixture.h"

static void begin_alone(void)
{
    rig_init(rig);
}

static void end_alone(void)
{
    rig_finish(rig);
}

TestSuite(replica_fair_queue, .init = begin_alone, .fini = end_alone);

/* Starts the server and connects the clients. The `loud` clients are identified
 * only by their address, and have not sent any requests yet. */
static void serve(void)
{
    rig_serve(rig);
    for (size_t i = 0; i < LOUD; i++) {
        loud[i] = known_as(rig_connect(rig), NULL);
    }
    quiet = known_as(rig_connect(rig), "quiet:secret");
}

/* Activates fair queuing with two identities that count as writers. */
static void begin_turns(void)
{
    rig_ask(rig, loud[0], request_path(ZK_OP_SYNC, "/"));
    rig_ask(rig, quiet, request_path(ZK_OP_SYNC, "/"));
    begin_reading();
}

static size_t loud_answers(void)
{
    size_t sum = 0;

    for (size_t i = 0; i < LOUD; i++) {
        sum += loud[i]->answers;
    }
    return sum;
}

/* Sends `count` reads from every `loud` client within one wake-up. */
static void all_get(int count)
{
    rig->hold = true;
    for (size_t i = 0; i < LOUD; i++) {
        get(loud[i], count);
    }
    rig_flush(rig);
}

Test(replica_fair_queue, queued_writes_complete_after_their_client_disconnects)
{
    uint64_t sessions;

    serve();
    sessions = rig_view(rig).sessions;
    begin_turns();
    rig->hold = true;
    set(loud[0], 300);
    rig_send(rig, loud[0], request_plain(ZK_OP_CLOSE_SESSION));
    rig_hang_up(rig, loud[0]);
    rig_flush(rig);
    rig_settle(rig);
    cr_expect_eq(rig_view(rig).sessions, sessions - 1);
    rig_ask(rig, quiet, request_watch(ZK_OP_EXISTS, "/", false));
    cr_expect_not_null(memmem(quiet->text.data, quiet->text.len, " v300 ", 6));
}

Test(replica_fair_queue, queued_requests_wait_while_replies_are_unread)
{
    size_t answers;

    rig->config.output_mark = 10000;
    serve();
    begin_turns();
    rig->hold = true;
    get(loud[0], 200);
    rig_flush(rig);
    rig_settle(rig);
    answers = loud[0]->answers;
    cr_expect(answers > 100 && answers < 120, "%zu of 88 bytes", answers);
    rig_step(rig, &(struct replica_input){.type = REPLICA_CLIENT_DRAINED,
                                          .conn_id = loud[0]->conn_id});
    rig_settle(rig);
    cr_expect_eq(loud[0]->answers, 200);
}

Test(replica_fair_queue, a_single_identity_is_not_throttled)
{
    serve();
    all_get(50);
    cr_assert_eq(loud_answers(), LOUD * 50);
    set(loud[0], 4 * FLIGHT);
    cr_assert_eq(rig_view(rig).outstanding, 4 * FLIGHT);
}

Test(replica_fair_queue,
     connections_with_the_same_credentials_share_an_identity)
{
    serve();
    for (size_t i = 0; i < LOUD; i++) {
        get(known_as(loud[i], "loud:secret"), 1);
    }
    all_get(50);
    cr_assert_eq(loud_answers(), LOUD * 51);
}

Test(replica_fair_queue, same_user_with_another_password_is_another_identity)
{
    serve();
    for (size_t i = 0; i < LOUD; i++) {
        (void)known_as(loud[i], "quiet:guess");
    }
    begin_turns();
    all_get(50);
    get(quiet, 1);
    cr_assert_eq(quiet->answers, 1);
    cr_assert_lt(loud_answers(), 200);
}

Test(replica_fair_queue, a_read_overtakes_the_reads_of_a_busy_identity)
{
    serve();
    begin_turns();
    all_get(50);
    get(quiet, 1);
    cr_assert_eq(quiet->answers, 1);
    cr_assert_lt(loud_answers(), 200);
    rig_settle(rig);
    cr_assert_eq(loud_answers(), LOUD * 50);
}

Test(replica_fair_queue, identities_get_equal_shares_regardless_of_connections)
{
    serve();
    begin_turns();
    all_get(150);
    rig->hold = true;
    get(quiet, 500);
    rig_flush(rig);
    while (quiet->answers < 500) {
        cr_assert(replica_has_work(rig->replica));
        rig_continue(rig);
    }
    cr_assert_geq(loud_answers(), 400);
    cr_assert_leq(loud_answers(), 600);
}

Test(replica_fair_queue, connections_of_an_identity_take_turns)
{
    serve();
    begin_turns();
    rig->hold = true;
    get(loud[0], 500);
    get(loud[1], 1);
    rig_flush(rig);
    while (loud[1]->answers == 0) {
        rig_continue(rig);
    }
    cr_assert_lt(loud[0]->answers, 400);
}

Test(replica_fair_queue, a_write_overtakes_the_writes_of_a_busy_identity)
{
    serve();
    begin_turns();
    for (size_t i = 0; i < LOUD; i++) {
        set(loud[i], 200);
    }
    set(quiet, 1);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, FLIGHT + 1);
    rig_settle(rig);
    cr_assert_not_null(memmem(quiet->text.data, quiet->text.len, " v126 ", 6));
    cr_assert_eq(loud_answers(), LOUD * 200);
}

Test(replica_fair_queue, reads_are_served_while_the_identitys_writes_are_queued)
{
    serve();
    begin_turns();
    set(loud[0], 2 * FLIGHT);
    get(loud[1], 1);
    cr_assert_eq(loud[1]->answers, 1);
    cr_assert_eq(loud[0]->answers, 0);
}

Test(replica_fair_queue, requests_of_a_connection_stay_in_order)
{
    struct buf expected = {0};

    serve();
    begin_turns();
    rig->hold = true;
    for (int i = 0; i < 200; i++) {
        set(loud[1], 1);
        get(loud[1], 1);
        buf_printf(&expected, "%d setData z%d v%d c1\n%d exists z%d v%d c1\n",
                   2 * i + 1, LOUD + 2 + i, i + 1, 2 * i + 2, LOUD + 2 + i,
                   i + 1);
    }
    rig_flush(rig);
    rig_settle(rig);
    *buf_extend(&expected, 1) = '\0';
    rig_expect(loud[1], (const char *)expected.data);
    buf_deinit(&expected);
}

Test(replica_fair_queue, pings_are_answered_while_requests_are_queued)
{
    serve();
    begin_turns();
    set(loud[0], FLIGHT);
    set(loud[1], 100);
    cr_assert(!loud[1]->paused);
    rig_send(rig, loud[1], request_plain(ZK_OP_PING));
    rig_expect(loud[1], "-2 ping z0\n");
}

Test(replica_fair_queue, a_full_request_queue_pauses_its_connection)
{
    size_t sent = 0;

    serve();
    begin_turns();
    for (; !loud[0]->paused; sent++) {
        cr_assert_lt(sent, 2000);
        set(loud[0], 1);
    }
    cr_assert_gt(sent, FLIGHT + 400);
    rig_settle(rig);
    cr_assert(!loud[0]->paused);
    cr_assert_eq(loud[0]->answers, sent);
}

Test(replica_fair_queue, replies_to_a_write_batch_are_spread_over_several_steps)
{
    serve();
    begin_turns();
    for (size_t i = 0; i < LOUD; i++) {
        set(loud[i], 1);
    }
    rig->hold = true;
    while (rig_disk(rig)) {
    }
    rig_flush(rig);
    cr_assert_gt(loud_answers(), 0);
    cr_assert_lt(loud_answers(), LOUD);
    rig_settle(rig);
    cr_assert_eq(loud_answers(), LOUD);
}

Test(replica_fair_queue,
     a_large_write_fills_the_in_flight_limit_of_its_identity)
{
    static char data[128 * 1024];

    memset(data, 'x', sizeof(data) - 1);
    serve();
    begin_turns();
    for (size_t i = 0; i < LOUD; i++) {
        rig_send(rig, loud[i], request_set("/", data, -1));
        cr_assert(!loud[i]->paused);
    }
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, 1);
}

Test(replica_fair_queue, a_slow_disk_allows_more_writes_in_flight)
{
    serve();
    begin_reading();
    set(quiet, 1);
    rig->now_ms += 4;
    rig_settle(rig);
    rig_pass(rig, 20);
    set(loud[0], 500);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, FLIGHT + 2 * 128);
}

Test(replica_fair_queue, global_request_limit_does_not_pause_a_quiet_connection)
{
    rig->config.outstanding_max = 10;
    serve();
    begin_turns();
    set(loud[0], 1);
    get(loud[0], 20);
    cr_assert(loud[0]->paused);
    set(quiet, 1);
    cr_assert(!quiet->paused);
}

Test(replica_fair_queue,
     connection_with_no_pending_requests_is_unpaused_at_the_global_limit)
{
    rig->config.outstanding_max = 10;
    serve();
    begin_turns();
    set(quiet, 1);
    set(loud[0], 1);
    get(loud[0], 20);
    get(quiet, 1);
    cr_assert(quiet->paused);
    cr_assert(rig_disk(rig)); /* Completes only the first write. */
    work_without_disk();
    cr_assert_eq(quiet->asked_count, 0);
    cr_assert(loud[0]->paused);
    cr_assert(!quiet->paused);
}

Test(replica_fair_queue, a_paused_connection_is_not_unpaused_when_it_closes)
{
    rig->config.outstanding_max = 10;
    serve();
    begin_turns();
    set(loud[0], 1);
    get(loud[0], 20);
    cr_assert(loud[0]->paused);
    rig_hang_up(rig, loud[0]);
    cr_assert(loud[0]->paused);
}

Test(replica_fair_queue,
     a_queue_of_expensive_reads_does_not_starve_queued_writes)
{
    rig->config.slice_units = 40;
    rig->config.output_mark = UINT32_MAX;
    serve();
    /* Listing this many children uses the whole budget of a step. */
    for (int i = 0; i < 90; i++) {
        rig_ask(rig, loud[0],
                request_create("/n", "", ZK_PERSISTENT_SEQUENTIAL));
    }
    begin_turns();
    rig->hold = true;
    set(quiet, 3);
    inspect_freeze_state(rig->replica);
    for (int i = 0; i < 50; i++) {
        rig_send(rig, loud[0], request_watch(ZK_OP_GET_CHILDREN, "/", false));
    }
    inspect_unfreeze_state(rig->replica);
    rig_flush(rig);
    rig->hold = false;
    while (quiet->answers < 3) {
        (void)rig_disk(rig);
        rig_continue(rig);
        cr_assert_lt(loud[0]->answers, 25);
    }
}

Test(replica_fair_queue, fair_queuing_stops_when_one_identity_is_left)
{
    serve();
    begin_turns();
    set(loud[0], 400);
    rig->now_ms += 10000; /* without a tick, so the sessions stay */
    cr_assert(rig_disk(rig));
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding + loud[0]->answers, 400);
    rig_settle(rig);
    cr_assert_eq(loud[0]->answers, 400);
}

Test(replica_fair_queue, queued_writes_complete_across_an_identity_change)
{
    serve();
    begin_turns();
    set(loud[0], 2 * FLIGHT);
    rig_send(rig, loud[0], request_auth("digest", "other:secret"));
    set(loud[0], 2 * FLIGHT);
    rig_settle(rig);
    cr_assert_eq(loud[0]->asked_count, 0);
    cr_assert_eq(rig_view(rig).outstanding, 0);
}

Test(replica_fair_queue, disconnect_with_a_queued_auth_request_drains_the_queue)
{
    uint64_t connections;

    serve();
    begin_turns();
    connections = rig_view(rig).connections;
    rig->hold = true;
    get(quiet, 100);
    rig_send(rig, quiet, request_auth("digest", "other:secret"));
    rig_flush(rig);
    cr_assert_lt(quiet->answers, 100);
    rig_hang_up(rig, quiet);
    cr_expect_geq(quiet->answers, 100);
    cr_expect_eq(rig_view(rig).connections, connections - 1);
}

Test(replica_fair_queue, writes_of_a_closed_connection_count_toward_the_limit)
{
    serve();
    begin_turns();
    set(loud[0], 2 * FLIGHT);
    rig_hang_up(rig, loud[0]);
    set(loud[1], 1);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, 0);
    rig_settle(rig);
    cr_assert_eq(loud[1]->answers, 1);
}

/* ---- Batches */

#define PIPELINES 8
#define DEPTH 100

/* Returns the number of batches of effects that the pending work needs. */
static size_t count_batches(void)
{
    size_t batches = 0;

    do {
        batches += end_wakeup() ? 1 : 0;
    } while (replica_has_work(rig->replica));
    return batches;
}

static void send_pipelined_sets(void)
{
    rig->hold = true;
    for (size_t i = 0; i < PIPELINES; i++) {
        set(loud[i], DEPTH);
    }
}

static void complete_disk_writes(void)
{
    rig->hold = true;
    while (rig_disk(rig)) {
    }
}

/* Each batch costs system calls for the disk and for the sockets. With one
 * batch per round, proposing these writes would take about 100 batches, and
 * replying to them would take about 50. */
Test(replica_fair_queue,
     a_reader_does_not_split_pipelined_writes_into_small_batches)
{
    size_t batches;

    serve();
    begin_reading();
    send_pipelined_sets();
    batches = count_batches();
    cr_expect_leq(batches, 6, "%zu batches of proposals", batches);
    cr_assert_eq(rig_view(rig).outstanding, PIPELINES * DEPTH);
    complete_disk_writes();
    batches = count_batches();
    cr_expect_leq(batches, 6, "%zu batches of replies", batches);
    cr_assert_eq(loud_answers(), PIPELINES * DEPTH);
}

Test(replica_fair_queue, another_identity_or_a_tick_flushes_the_write_batch)
{
    serve();
    begin_reading();
    send_pipelined_sets();
    cr_assert(!end_wakeup() && !end_wakeup());
    cr_assert_lt(rig_view(rig).outstanding, 70);
    get(quiet, 1);
    cr_assert(end_wakeup());
    cr_assert_eq(quiet->answers, 1);
    cr_assert(!end_wakeup());
    rig_tick(rig, 0);
    cr_assert(end_wakeup());
    cr_assert(!end_wakeup());
    set(quiet, 1);
    cr_assert(end_wakeup());
}

/* Checks that no effects are deferred, that the connections of the busy
 * identity alternate, and that the low limit on writes in flight applies. */
static void expect_small_batches(void)
{
    send_pipelined_sets();
    do {
        cr_assert(end_wakeup());
    } while (replica_has_work(rig->replica));
    cr_assert_leq(rig_view(rig).outstanding, FLIGHT + 3);
    complete_disk_writes();
    (void)count_batches();
    cr_assert_gt(loud[3]->answers, 0);
}

Test(replica_fair_queue, a_second_writer_keeps_the_batches_small)
{
    serve();
    begin_turns();
    expect_small_batches();
}

Test(replica_fair_queue, a_frequent_reader_keeps_the_batches_small)
{
    serve();
    begin_reading();
    get(quiet, 10);
    expect_small_batches();
}

Test(replica_fair_queue, an_infrequent_reader_allows_large_write_batches)
{
    serve();
    for (int i = 0; i < 3; i++) {
        rig->now_ms += 1000;
        set(loud[0], 1);
        get(quiet, 10);
        rig_settle(rig);
    }
    send_pipelined_sets();
    cr_assert(!end_wakeup());
}

Test(replica_fair_queue, a_batch_replies_to_at_most_eight_connections)
{
    serve();
    begin_reading();
    for (size_t i = 0; i < LOUD; i++) {
        set(loud[i], 1);
    }
    complete_disk_writes();
    while (!end_wakeup()) {
    }
    cr_assert_gt(loud_answers(), 0);
    cr_assert_leq(loud_answers(), 8);
}

Test(replica_fair_queue, a_connection_cannot_keep_the_front_of_the_write_queue)
{
    serve();
    begin_reading();
    rig->hold = true;
    set(loud[0], 500);
    set(loud[1], 1);
    (void)count_batches();
    complete_disk_writes();
    while (loud[1]->answers == 0) {
        rig->hold = false;
        rig_continue(rig);
    }
    cr_assert_lt(loud[0]->answers, 250);
}

Test(replica_fair_queue, a_second_writer_lowers_the_limit_on_writes_in_flight)
{
    rig->config.outstanding_max = 400;
    serve();
    begin_reading();
    set(loud[0], 600);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, 350 - 3); /* One counts as four. */
    set(quiet, 1);
    cr_assert_eq(rig_view(rig).outstanding, 350 - 3 + 1);
    rig_settle(rig);
    set(loud[0], 600);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, FLIGHT);
}

Test(replica_fair_queue, close_session_does_not_make_a_reader_count_as_a_writer)
{
    serve();
    begin_reading();
    set(loud[0], 1);
    rig_ask(rig, quiet, request_plain(ZK_OP_CLOSE_SESSION));
    set(loud[0], 2 * FLIGHT);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, 2 * FLIGHT);
}

Test(replica_fair_queue, a_linearizable_reader_counts_as_a_writer)
{
    rig->config.linearizable_reads = true;
    serve();
    begin_reading();
    rig_settle(rig);
    set(loud[0], 2 * FLIGHT);
    work_without_disk();
    cr_assert_eq(rig_view(rig).outstanding, FLIGHT);
}
