/* Tests that no kind of work starves another, and that work which spans several
 * steps survives whatever happens between them. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "replica/replica_internal.h"
#include "tests/unit/replica/peers.h"

/* With this budget, a list of CHILDREN names takes about ten steps. */
#define UNITS 40
#define CHILDREN 800
#define STEPS_MAX 2000

static struct rig rig;
static struct test_client *writer, *readers[4];

static void begin(void)
{
    char path[32];

    rig_init(&rig);
    rig.config.slice_units = UNITS;
    rig.config.output_mark = UINT32_MAX;
    rig_serve(&rig);
    writer = rig_connect(&rig);
    rig_make(&rig, writer, "/p", "");
    for (int i = 0; i < CHILDREN; i++) {
        snprintf(path, sizeof(path), "/p/n%03d", i);
        rig_make(&rig, writer, path, "");
        rig_make(&rig, writer, path + 2, "");
    }
    rig_pass(&rig, 1500);
    for (size_t i = 0; i < 4; i++) {
        readers[i] = rig_connect(&rig);
    }
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_scheduler, .init = begin, .fini = end);

static struct client_request list(const char *path)
{
    return request_watch(ZK_OP_GET_CHILDREN, path, false);
}

static void one_step(void)
{
    while (rig_disk(&rig)) {
    }
    rig_continue(&rig);
}

/* Sends the request until the client has this many outstanding. */
static void keep_busy(struct test_client *client, size_t outstanding,
                      struct client_request request)
{
    client->quiet = true;
    while (client->asked_count < outstanding) {
        rig_send(&rig, client, request);
    }
}

static const char *text_of(struct test_client *client)
{
    *buf_extend(&client->text, 1) = '\0';
    client->text.len--;
    return (const char *)client->text.data;
}

static struct client_request large_multi(struct client_request part)
{
    static struct client_request parts[200];

    for (size_t i = 0; i < 200; i++) {
        parts[i] = part;
    }
    return request_multi(ZK_OP_MULTI, parts, 200);
}

Test(replica_scheduler, long_reads_do_not_starve_waiting_writes)
{
    int steps = 0;

    /* The later writes wait in the inbox while the multi is prepared. */
    rig_send(&rig, writer, large_multi(request_set("/p", "", -1)));
    keep_busy(writer, 20, request_set("/p", "", -1));
    while (writer->asked_count > 0) {
        for (size_t i = 0; i < 4; i++) {
            keep_busy(readers[i], 1, list("/p"));
        }
        one_step();
        cr_assert_lt(++steps, STEPS_MAX);
    }
}

Test(replica_scheduler, a_deferred_short_read_does_not_wait_for_long_reads)
{
    int steps = 0, steps_after_write = 0;

    /* Applying the multi exhausts the budget, so the read is deferred. */
    rig_send(&rig, writer, large_multi(request_set("/n000", "", -1)));
    rig_send(&rig, writer, request_watch(ZK_OP_GET_DATA, "/n000", false));
    while (writer->asked_count > 0) {
        for (size_t i = 0; i < 4; i++) {
            keep_busy(readers[i], 1, list("/p"));
        }
        steps_after_write += writer->asked_count == 1;
        one_step();
        cr_assert_lt(++steps, STEPS_MAX);
    }
    cr_assert_geq(steps_after_write, 1);
    cr_assert_leq(steps_after_write, 3);
}

Test(replica_scheduler, forwarded_writes_do_not_starve_the_leaders_clients)
{
    static struct peers peers;
    struct test_client *local;
    const struct znode *own, *forwarded;
    uint64_t session;
    char path[32];

    peers_init(&peers, 1, 3, 0);
    peers.rig.config.zab.proposals_inflight_max = 1;
    peers_lead(&peers);
    session = peers_session(&peers, 2, 1);
    local = rig_connect(&peers.rig);
    peers_by_hand(&peers);
    for (unsigned i = 0; i < 10; i++) {
        snprintf(path, sizeof(path), "/forwarded%u", i);
        peers_request(&peers, 2, session, 1, 2 + i,
                      request_create(path, "", ZK_PERSISTENT));
    }
    rig_send(&peers.rig, local, request_create("/own", "", ZK_PERSISTENT));
    peers_settle(&peers);
    own = tree_find(peers.rig.replica->tree, SLICE_LITERAL("/own"));
    forwarded =
        tree_find(peers.rig.replica->tree, SLICE_LITERAL("/forwarded3"));
    cr_assert(own != NULL && forwarded != NULL);
    cr_assert_lt(znode_czxid(own), znode_czxid(forwarded));
    peers_finish(&peers);
}

Test(replica_scheduler, forwarded_writes_do_not_each_wait_for_a_large_multi)
{
    static struct peers peers;
    struct test_client *local;
    const struct tree *tree;
    uint64_t session;
    char path[32];

    peers_init(&peers, 1, 3, 0);
    peers.rig.config.slice_units = UNITS;
    peers.rig.config.zab.proposals_inflight_max = 1;
    peers_lead(&peers);
    session = peers_session(&peers, 2, 1);
    local = rig_connect(&peers.rig);
    rig_make(&peers.rig, local, "/own", "");
    peers_by_hand(&peers);
    for (unsigned i = 0; i < 10; i++) {
        snprintf(path, sizeof(path), "/f%u", i);
        peers_request(&peers, 2, session, 1, 2 + i,
                      request_create(path, "", ZK_PERSISTENT));
    }
    for (int i = 0; i < 3; i++) {
        rig_send(&peers.rig, local, large_multi(request_set("/own", "", -1)));
    }
    peers_settle(&peers);
    tree = peers.rig.replica->tree;
    cr_expect_eq(local->asked_count, 0);
    /* Only one multi comes between the first and the tenth write. */
    cr_expect_eq(znode_czxid(tree_find(tree, SLICE_LITERAL("/f9"))),
                 znode_czxid(tree_find(tree, SLICE_LITERAL("/f0"))) + 10);
    peers_finish(&peers);
}

/* With room for one proposal, sends two large multis to the leader, and
 * forwards 20 writes, four of them during the first multi. Returns the
 * number of transactions between the two multis. */
static zxid_t forwarded_between_multis(bool large, uint64_t identity)
{
    static struct peers peers;
    const struct client_request write = request_set("/", "", -1);
    struct test_client *local;
    uint64_t session;
    zxid_t first, second;

    peers_init(&peers, 1, 3, 0);
    peers.rig.config.slice_units = UNITS;
    peers.rig.config.zab.proposals_inflight_max = 1;
    peers_lead(&peers);
    session = peers_session(&peers, 2, 1);
    local = rig_connect(&peers.rig);
    rig_make(&peers.rig, local, "/own", "");
    peers_say(
        &peers, 2,
        &(struct peer_msg){.type = PEER_STATUS, .status.identity = identity});
    peers_by_hand(&peers);
    first = zab_next_zxid(peers.rig.replica->zab);
    for (int i = 0; i < 2; i++) {
        rig_send(&peers.rig, local, large_multi(request_set("/own", "", -1)));
    }
    for (unsigned i = 0; i < 20; i++) {
        if (i == 4) {
            cr_assert(peers.rig.replica->multi.active);
            rig_settle(&peers.rig);
        }
        peers_request(&peers, 2, session, 1, 2 + i,
                      large ? large_multi(write) : write);
    }
    peers_settle(&peers);
    cr_assert_eq(local->asked_count, 0);
    second =
        znode_mzxid(tree_find(peers.rig.replica->tree, SLICE_LITERAL("/own")));
    peers_finish(&peers);
    return second - first - 1;
}

/* The multi costs more than all 20 writes. */
Test(replica_scheduler,
     many_small_forwarded_writes_run_between_two_large_multis)
{
    cr_expect_eq(forwarded_between_multis(false, IDENTITY_NONE), 20);
}

Test(replica_scheduler, local_and_forwarded_large_multis_alternate)
{
    cr_expect_eq(forwarded_between_multis(true, IDENTITY_NONE), 1);
}

Test(replica_scheduler, a_learner_with_several_identities_gets_more_turns)
{
    zxid_t multis = forwarded_between_multis(true, IDENTITY_SEVERAL);

    cr_expect_gt(multis, 1);
    cr_expect_leq(multis, 4);
}

Test(replica_scheduler, forwarding_servers_take_turns)
{
    static struct peers peers;
    const struct tree *tree;
    uint64_t busy, quiet;

    peers_init(&peers, 1, 3, 0);
    peers.rig.config.zab.proposals_inflight_max = 1;
    peers_lead(&peers);
    busy = peers_session(&peers, 2, 1);
    quiet = peers_session(&peers, 3, 1);
    peers_by_hand(&peers);
    for (unsigned i = 0; i < 20; i++) {
        peers_request(&peers, 2, busy, 1, 2 + i, request_set("/", "", -1));
    }
    peers_request(&peers, 3, quiet, 1, 2,
                  request_create("/quiet", "", ZK_PERSISTENT));
    peers_settle(&peers);
    tree = peers.rig.replica->tree;
    cr_expect_lt(znode_czxid(tree_find(tree, SLICE_LITERAL("/quiet"))) + 15,
                 znode_mzxid(tree_find(tree, SLICE_LITERAL("/"))));
    peers_finish(&peers);
}

/* Keeps 20 connections of one identity busy with a request. Returns how many of
 * these requests complete while another identity's request is waiting. */
static size_t answers_before(struct client_request busy,
                             struct client_request quiet)
{
    struct test_client *clients[20];
    size_t answers = 0;

    rig_send(&rig, writer, request_auth("digest", "quiet:secret"));
    for (size_t i = 0; i < 20; i++) {
        clients[i] = rig_connect(&rig);
    }
    for (size_t i = 0; i < 20; i++) {
        keep_busy(clients[i], 1, busy);
    }
    keep_busy(writer, 1, quiet);
    for (int steps = 0; writer->asked_count > 0; steps++) {
        one_step();
        cr_assert_lt(steps, STEPS_MAX);
    }
    for (size_t i = 0; i < 20; i++) {
        answers += clients[i]->asked_count == 0;
    }
    rig_settle(&rig);
    return answers;
}

Test(replica_scheduler, a_long_read_overtakes_those_of_a_busy_identity)
{
    cr_expect_leq(answers_before(list("/p"), list("/p")), 1);
}

Test(replica_scheduler, a_write_overtakes_large_multis_of_a_busy_identity)
{
    cr_expect_leq(answers_before(large_multi(request_set("/p", "", -1)),
                                 request_set("/n000", "", -1)),
                  1);
}

/* If the write were committed first, applying it would have to finish the list,
 * and no other request could run in the meantime. */
Test(replica_scheduler, a_list_before_a_write_does_not_delay_another_identity)
{
    const struct client_request get = request_watch(ZK_OP_EXISTS, "/", false);

    rig_send(&rig, writer, request_auth("digest", "quiet:secret"));
    rig_ask(&rig, readers[0], get);
    rig_ask(&rig, writer, get);
    keep_busy(readers[0], 1, list("/p"));
    rig_send(&rig, readers[0], request_set("/n000", "", -1));
    one_step();
    one_step();
    rig_send(&rig, writer, get);
    cr_expect_eq(writer->asked_count, 0);
    cr_expect_eq(readers[0]->asked_count, 2);
    rig_settle(&rig);
    cr_expect_eq(readers[0]->asked_count, 0);
}

Test(replica_scheduler, identities_share_long_reads_by_cost_not_by_count)
{
    /* A cached list would not be a long read. */
    rig.replica->config.child_names_memory_max = 1;
    rig_send(&rig, writer, request_auth("digest", "other:secret"));
    rig_make(&rig, writer, "/q", "");
    for (int i = 0; i < CHILDREN / 4; i++) {
        rig_ask(&rig, writer,
                request_create("/q/", "", ZK_PERSISTENT_SEQUENTIAL));
    }
    keep_busy(writer, 60, list("/q"));
    keep_busy(readers[0], 60, list("/p"));
    for (int steps = 0; writer->asked_count > 0; steps++) {
        one_step();
        cr_assert_lt(steps, STEPS_MAX);
    }
    /* Each list of /p is four times as long as a list of /q. */
    cr_expect_geq(readers[0]->asked_count, 30);
    cr_expect_leq(readers[0]->asked_count, 52);
    rig_settle(&rig);
}

Test(replica_scheduler, a_waiting_read_does_not_slow_down_the_running_read)
{
    struct client_request read =
        large_multi(request_watch(ZK_OP_GET_DATA, "/p", false));
    int steps = 0;

    /* Applying the write waits for the multiRead, which waits for the list. */
    read.op = ZK_OP_MULTI_READ;
    writer->quiet = true;
    keep_busy(readers[0], 1, list("/p"));
    rig_send(&rig, writer, read);
    rig_send(&rig, writer, request_set("/n000", "", -1));
    while (writer->asked_count > 0) {
        one_step();
        cr_assert_lt(++steps, CHILDREN / 8);
    }
}

Test(replica_scheduler, writes_do_not_starve_a_long_read)
{
    int steps = 0;

    keep_busy(writer, 200, request_create("/p/s", "", ZK_EPHEMERAL_SEQUENTIAL));
    one_step();
    rig_send(&rig, readers[0], list("/p"));
    while (readers[0]->asked_count > 0) {
        keep_busy(writer, 200,
                  request_create("/p/s", "", ZK_EPHEMERAL_SEQUENTIAL));
        one_step();
        cr_assert_lt(++steps, STEPS_MAX);
    }
}

/* Returns the number of steps that a multiRead takes if the writer sends
 * this many large multis after it. The read blocks committed transactions. */
static int steps_for_multi_read(size_t multis)
{
    static struct client_request parts[2000];
    struct client_request write = large_multi(request_set("/n000", "", -1));
    int steps = 0;

    for (size_t i = 0; i < 2000; i++) {
        parts[i] = request_watch(ZK_OP_GET_DATA, "/p", false);
    }
    rig_settle(&rig); /* An idle server forgets the deficit of a read. */
    keep_busy(readers[0], 1, request_multi(ZK_OP_MULTI_READ, parts, 2000));
    keep_busy(writer, multis, write);
    while (readers[0]->asked_count > 0) {
        one_step();
        cr_assert_lt(++steps, STEPS_MAX);
    }
    return steps;
}

Test(replica_scheduler, large_multis_do_not_starve_a_long_read)
{
    int alone = steps_for_multi_read(0);
    int shared = steps_for_multi_read(30);

    cr_expect_lt(shared, 3 * alone, "%d steps instead of %d", shared, alone);
    /* The read must not starve the multis either. */
    cr_expect_geq(rig.replica->route.queue.count, 2);
    rig_settle(&rig);
    cr_expect_eq(writer->asked_count, 0);
}

Test(replica_scheduler, multis_and_long_reads_do_not_starve_another_writer)
{
    rig_send(&rig, writer, large_multi(request_set("/p", "", -1)));
    keep_busy(readers[1], 5, request_set("/n001", "", -1));
    for (int steps = 0; readers[1]->asked_count > 0; steps++) {
        keep_busy(readers[0], 2,
                  request_path(ZK_OP_GET_ALL_CHILDREN_NUMBER, "/p"));
        keep_busy(writer, 4, large_multi(request_set("/p", "", -1)));
        one_step();
        cr_assert_lt(steps, STEPS_MAX);
    }
}

Test(replica_scheduler, pipelined_long_reads_do_not_starve_other_work)
{
    uint64_t checkpoints = rig.replica->counts.checkpoints;
    int steps = 0;

    keep_busy(readers[0], 4, list("/p"));
    rig_send(&rig, readers[1], list("/p"));
    rig_send(&rig, writer, request_set("/n000", "", -1));
    while (readers[1]->asked_count > 0 ||
           rig.replica->counts.checkpoints == checkpoints) {
        keep_busy(readers[0], 4, list("/p"));
        rig.now_ms += 10;
        one_step();
        cr_assert_lt(++steps, STEPS_MAX);
    }
}

Test(replica_scheduler, sessions_expire_despite_continuous_large_multis)
{
    struct client_request multi = large_multi(request_set("/p", "", -1));

    for (int i = 0; i < 400 && !readers[0]->closed; i++) {
        keep_busy(writer, 1, multi);
        cr_assert(rig.replica->multi.active);
        rig.now_ms += 100;
        rig_tick(&rig, 0);
        rig_settle(&rig);
    }
    cr_assert(readers[0]->closed);
    cr_assert(!writer->closed);
}

Test(replica_scheduler, a_list_of_the_empty_path_sees_a_concurrent_delete)
{
    rig_send(&rig, readers[0], list(""));
    rig_send(&rig, writer, request_delete("/n000", -1));
    one_step();
    cr_assert_eq(writer->asked_count, 0);
    rig_settle(&rig);
    cr_assert_not_null(strstr(text_of(readers[0]), "(n001 n002 "));
}

Test(replica_scheduler, a_long_list_is_denied_by_a_concurrent_acl_change)
{
    static const struct zk_acl closed = {
        ZK_PERM_ADMIN,
        {{(const uint8_t *)"world", 5}, {(const uint8_t *)"anyone", 6}}};
    struct client_request request = {.op = ZK_OP_SET_ACL};

    request.set_acl = (struct zk_set_acl_request){.path = SLICE_LITERAL("/p"),
                                                  .acl = &closed,
                                                  .acl_count = 1,
                                                  .version = -1};
    rig_send(&rig, readers[0], list("/p"));
    rig_send(&rig, writer, request);
    one_step();
    cr_assert_eq(writer->asked_count, 0);
    rig_settle(&rig);
    cr_assert_not_null(strstr(text_of(readers[0]), " -102\n"));
}

/* The writer's deletion waits for its own read, which waits for the lists of
 * another client. The writer hangs up after every possible number of steps. */
Test(replica_scheduler, a_waiting_write_survives_its_clients_disconnect)
{
    char path[32];

    for (int steps = 0; steps < 60; steps++) {
        snprintf(path, sizeof(path), "/p/n%03d", steps);
        buf_clear(&readers[0]->text);
        rig_send(&rig, readers[0], list("/"));
        rig_send(&rig, readers[0], list("/p"));
        rig_send(&rig, writer,
                 request_path(ZK_OP_GET_ALL_CHILDREN_NUMBER, "/p"));
        rig_send(&rig, writer, request_delete(path, -1));
        for (int i = 0; i < steps; i++) {
            one_step();
        }
        rig_hang_up(&rig, writer);
        rig_settle(&rig);
        cr_assert_eq(readers[0]->asked_count, 0);
        cr_assert_not_null(strstr(text_of(readers[0]), "n798 n799)\n"));
        cr_assert_null(tree_find(rig.replica->tree, slice_from_text(path)));
        rig_resume(&rig, writer);
        rig_settle(&rig);
    }
}

/* A write that waits for its client's earlier read is applied as soon as that
 * client disconnects, even if another client's list has become exclusive in the
 * meantime. That list must restart again. */
Test(replica_scheduler, an_exclusive_list_sees_the_write_of_a_closed_connection)
{
    const struct replica *r = rig.replica;

    /* Occupy the disk, so that the two deletes are committed together. */
    rig_send(&rig, readers[1], request_set("/n000", "", -1));
    rig_send(&rig, readers[1], request_delete("/p/n000", -1));
    rig_send(&rig, readers[0], list("/p"));
    rig_send(&rig, writer, list("/"));
    rig_send(&rig, writer, request_delete("/p/n001", -1));

    /* The first delete restarts the list while the second delete is waiting. */
    for (int steps = 0; job_allows_delivery(r) || r->job.count < CHILDREN / 2;
         steps++) {
        one_step();
        cr_assert_lt(steps, STEPS_MAX);
    }
    cr_assert(r->delivery.active && r->delivery.waits_for_job);

    rig_hang_up(&rig, writer);
    one_step();
    cr_assert_null(tree_find(r->tree, SLICE_LITERAL("/p/n001")));
    cr_assert_eq(readers[0]->asked_count, 1);
    rig_settle(&rig);
    cr_assert_not_null(strstr(text_of(readers[0]), "(n002 n003 "), "%.60s",
                       text_of(readers[0]));
    cr_assert_not_null(strstr(text_of(readers[0]), "n798 n799)\n"));
}

Test(replica_scheduler, a_write_after_many_long_reads_does_not_block_others)
{
    keep_busy(readers[0], 20, list("/p"));
    rig_send(&rig, readers[0], request_set("/n000", "", -1));
    one_step();
    rig_send(&rig, writer, request_set("/n001", "", -1));
    while (writer->asked_count > 0) {
        one_step();
    }
    cr_assert_gt(readers[0]->asked_count, 15);
    rig_settle(&rig);
    cr_assert_eq(readers[0]->asked_count, 0);
}

/* Each of many clients sends these reads and then a write. Returns how many of
 * the clients are still waiting when another client's write has completed. */
static size_t waiting_after_a_write(struct client_request read, size_t reads)
{
    struct test_client *clients[12];
    size_t waiting = 0;

    for (size_t i = 0; i < 12; i++) {
        clients[i] = rig_connect(&rig);
    }
    for (size_t i = 0; i < 12; i++) {
        keep_busy(clients[i], 1, request_set("/n000", "", -1));
        keep_busy(clients[i], 1 + reads, read);
        rig_send(&rig, clients[i], request_set("/n000", "", -1));
    }
    rig_send(&rig, writer, request_set("/n001", "", -1));
    while (writer->asked_count > 0) {
        one_step();
    }
    for (size_t i = 0; i < 12; i++) {
        waiting += clients[i]->asked_count > 0;
    }
    rig_settle(&rig);
    for (size_t i = 0; i < 12; i++) {
        cr_assert_eq(clients[i]->asked_count, 0);
    }
    cr_assert_eq(rig.replica->conns.long_readers, 0);
    return waiting;
}

Test(replica_scheduler, long_reads_of_many_writers_do_not_block_others)
{
    cr_assert_geq(waiting_after_a_write(list("/p"), 1), 6);
}

Test(replica_scheduler,
     write_queued_behind_many_short_lists_does_not_block_other_clients)
{
    char path[32];

    for (int i = 0; i < 90; i++) {
        snprintf(path, sizeof(path), "/n002/%d", i);
        rig_make(&rig, writer, path, "");
    }
    cr_assert_geq(waiting_after_a_write(list("/n002"), 20), 6);
}
