/* Tests requests that are retried until they receive a reply. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "client-lib/recipes/common/retry.h"
#include "tests/unit/client/fake.h"

struct probe {
    struct recipe recipe;
    struct retry *request;
    struct call call;
    int sent;
    bool freed;
};

static void end(void *recipe)
{
    (void)recipe;
}

static void probe_free(void *recipe)
{
    struct probe *probe = recipe;

    probe->freed = true;
}

static const struct recipe_type type = {.end = end, .free = probe_free};

static int send_exists(void *arg, corral_done_fn *done, void *done_arg)
{
    struct probe *probe = arg;

    probe->sent++;
    return corral_exists(probe->recipe.client, "/n", NULL, done, done_arg);
}

static void answer(void *arg, const struct corral_result *result)
{
    struct probe *probe = arg;

    cr_assert_null(probe->request);
    call_done(&probe->call, result);
}

static void start(struct fake *fake, struct probe *probe)
{
    fake_start(fake, FAKE_TIMEOUT_MS);
    recipe_init(&probe->recipe, fake->client, &type);
    corral_unlisten(fake->client, probe->recipe.listener);
    retry_start(&probe->request, &probe->recipe, send_exists, answer, probe);
}

static void throttle(struct fake *fake)
{
    fake_code(fake, fake_expect(fake, ZK_OP_EXISTS).xid, ZK_THROTTLED_OP);
}

Test(recipe_retry, request_is_retried_after_throttling_and_connection_loss)
{
    struct probe probe = {.sent = 0};
    struct fake fake;

    start(&fake, &probe);
    throttle(&fake);
    fake_expect(&fake, ZK_OP_EXISTS);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_code(&fake, fake_expect(&fake, ZK_OP_EXISTS).xid, ZK_NO_NODE);
    fake_until_called(&fake, &probe.call);
    call_was(&probe.call, CORRAL_NO_NODE);
    cr_assert_eq(probe.sent, 3);
    recipe_unref(&probe.recipe);
    cr_assert(probe.freed);
    fake_finish(&fake);
}

Test(recipe_retry, stopped_request_is_not_retried_and_gets_no_callback)
{
    struct probe probe = {.sent = 0};
    struct call after = {.count = 0};
    struct fake fake;

    start(&fake, &probe);
    recipe_unref(&probe.recipe);
    retry_stop(&probe.request);
    retry_stop(&probe.request);
    cr_assert_not(probe.freed, "its answer is still to come");
    throttle(&fake);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, call_done, &after),
                 CORRAL_OK);
    fake_data(&fake, fake_expect(&fake, ZK_OP_GET_DATA).xid, "");
    fake_until_called(&fake, &after);
    call_was(&after, CORRAL_OK);
    cr_assert(probe.freed);
    cr_assert_eq(probe.call.count, 0);
    fake_finish(&fake);
}

Test(recipe_retry, closing_the_client_aborts_the_backoff)
{
    struct probe probe = {.sent = 0};
    struct fake fake;

    start(&fake, &probe);
    recipe_unref(&probe.recipe);
    for (int i = 0; i < 5; i++) {
        throttle(&fake);
    }
    fake_finish(&fake);
    call_was(&probe.call, CORRAL_CLOSING);
    cr_assert(probe.freed);
}

/* Closes the connection, as ZooKeeper does when a request is too large. */
static void hang_up_on(struct fake *fake, enum zk_op op)
{
    fake_expect(fake, op);
    fake_hang_up(fake);
    (void)fake_accept(fake);
    fake_welcome(fake, FAKE_TIMEOUT_MS);
}

struct tracked_write {
    struct retry_writer writer;
    enum write_outcome outcome;
    struct call call;
    int sent;
};

static int send_delete(void *arg, corral_done_fn *done, void *done_arg)
{
    struct tracked_write *write = arg;

    write->sent++;
    return corral_delete(write->writer.client, "/n", -1, done, done_arg);
}

static void keep_outcome(void *arg, enum write_outcome outcome,
                         const struct corral_result *result)
{
    struct tracked_write *write = arg;

    write->outcome = outcome;
    call_done(&write->call, result);
}

static void start_write(struct fake *fake, struct tracked_write *write,
                        enum write_policy policy)
{
    *write = (struct tracked_write){.writer.client = fake->client};
    retry_write(&write->writer, policy, send_delete, keep_outcome, write);
}

static void expect_interruption(struct fake *fake, struct tracked_write *write)
{
    fake_until_called(fake, &write->call);
    call_was(&write->call, CORRAL_CONNECTION_LOSS);
    cr_assert_eq(write->outcome, WRITE_INTERRUPTED);
}

Test(recipe_retry, only_a_repeatable_write_is_resent)
{
    struct tracked_write once, verified, late, repeatable;
    struct fake fake;

    fake_start(&fake, FAKE_TIMEOUT_MS);
    fake_negotiate(&fake);
    start_write(&fake, &once, WRITE_ONCE);
    start_write(&fake, &verified, WRITE_VERIFIED);
    start_write(&fake, &repeatable, WRITE_REPEATABLE);
    fake_expect(&fake, ZK_OP_DELETE);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    start_write(&fake, &late, WRITE_VERIFIED);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    fake_code(&fake, fake_expect(&fake, ZK_OP_DELETE).xid, ZK_NO_NODE);
    fake_until_called(&fake, &repeatable.call);
    call_was(&repeatable.call, CORRAL_NO_NODE);
    cr_assert_eq(repeatable.outcome, WRITE_UNCERTAIN);
    expect_interruption(&fake, &once);
    expect_interruption(&fake, &verified);
    expect_interruption(&fake, &late);
    cr_assert(once.sent == 1 && once.writer.in_doubt);
    cr_assert(verified.sent == 1 && verified.writer.in_doubt);
    cr_assert(late.sent == 0 && !late.writer.in_doubt);
    fake_finish(&fake);
}

Test(recipe_retry, write_is_not_resent_in_a_new_session)
{
    struct tracked_write write;
    struct fake fake;

    fake_init(&fake);
    fake_open(&fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                             .renew_session = 1});
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    start_write(&fake, &write, WRITE_REPEATABLE);
    fake_expect(&fake, ZK_OP_DELETE);
    fake_hang_up(&fake);
    (void)fake_accept(&fake);
    fake_welcome(&fake, 0);
    (void)fake_accept(&fake);
    fake_welcome(&fake, FAKE_TIMEOUT_MS);
    expect_interruption(&fake, &write);
    fake_until(&fake, CORRAL_STATE_CONNECTED);
    cr_assert_eq(corral_get(fake.client, "/n", NULL, NULL, NULL), CORRAL_OK);
    fake_expect(&fake, ZK_OP_GET_DATA);
    fake_finish(&fake);
}

struct verdict {
    struct corral *client;
    int code;
    char reason[100];
};

static void keep_code(void *arg, int code)
{
    struct verdict *verdict = arg;

    verdict->code = code;
    (void)snprintf(verdict->reason, sizeof(verdict->reason), "%s",
                   corral_reason());
}

static void keep_result(void *arg, const struct corral_result *result)
{
    keep_code(arg, result->code);
}

static const char large[1100000];

static int send_large(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct verdict *verdict = arg;

    return corral_set(verdict->client, "/n", large, sizeof(large), -1, done,
                      done_arg);
}

static void start_large(struct fake *fake, struct verdict *verdict)
{
    fake_init(fake);
    fake_open(fake, (struct corral_options){.timeout_ms = FAKE_TIMEOUT_MS,
                                            .request_size_max = 2000000});
    (void)fake_accept(fake);
    fake_welcome(fake, FAKE_TIMEOUT_MS);
    *verdict = (struct verdict){.client = fake->client, .code = 1};
}

static void expect_too_long(struct fake *fake, const struct verdict *verdict)
{
    while (verdict->code == 1) {
        fake_turn(fake, 10);
    }
    cr_assert_eq(verdict->code, CORRAL_CONNECTION_LOSS);
    cr_assert_not_null(
        strstr(verdict->reason, "may exceed the server's jute.maxbuffer: 11"));
}

Test(recipe_retry, oversized_request_fails_after_limited_retries)
{
    struct verdict verdict;
    struct fake fake;

    start_large(&fake, &verdict);
    retry_start_detached(fake.client, send_large, keep_result, &verdict);
    for (int i = 0; i < RETRY_OVERSIZE_LIMIT; i++) {
        hang_up_on(&fake, ZK_OP_SET_DATA);
    }
    expect_too_long(&fake, &verdict);
    fake_finish(&fake);
}

Test(recipe_retry, oversized_znode_creation_fails_after_limited_retries)
{
    const struct corral_result contents = {.data = large,
                                           .data_len = sizeof(large)};
    const struct recipe_node_options options = {.parent = "/p",
                                                .name = "n-",
                                                .kind = CORRAL_EPHEMERAL,
                                                .contents = &contents};
    struct recipe_node *node;
    struct verdict verdict;
    struct fake fake;

    start_large(&fake, &verdict);
    node = recipe_node_create(fake.client, &options, keep_code, &verdict);
    for (int i = 0; i < RETRY_OVERSIZE_LIMIT; i++) {
        struct client_request request;

        hang_up_on(&fake, ZK_OP_CREATE2);
        request = fake_expect(&fake, ZK_OP_SYNC);
        fake_reply(&fake,
                   &(struct client_reply){.xid = request.xid,
                                          .op = ZK_OP_SYNC,
                                          .path.path = request.path.path});
        request = fake_expect(&fake, ZK_OP_GET_CHILDREN2);
        fake_reply(&fake, &(struct client_reply){.xid = request.xid,
                                                 .op = ZK_OP_GET_CHILDREN2});
    }
    expect_too_long(&fake, &verdict);
    recipe_node_remove(node, NULL, NULL);
    fake_finish(&fake);
}
