/* Tests that slow requests are logged with the time of each step. */
#include <criterion/criterion.h>

#include "replica/replica_internal.h"
#include "replica/stats/activity.h"
#include "tests/unit/replica/rig.h"

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig.config.slow_request_ms = 100;
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_slow_requests, .init = begin, .fini = end);

Test(replica_slow_requests, slow_write_is_logged_with_the_time_of_each_step)
{
    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_send(&rig, client, request_watch(ZK_OP_EXISTS, "/a", false));
    rig.now_ms += 150;
    rig_settle(&rig);
    rig_expect_log(&rig, " cxid=1 op=create path=\"/a\" proposed=0 synced=150 "
                         "committed=150 answered=150\n");
    rig_expect_log(&rig, " cxid=2 op=exists path=\"/a\" answered=150\n");
}

Test(replica_slow_requests, step_latencies_are_recorded_for_successful_writes)
{
    struct inspect_server view;

    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_send(&rig, client, request_watch(ZK_OP_EXISTS, "/a", false));
    rig.now_ms += 50;
    rig_settle(&rig);
    /* A rejected write records no step latencies. */
    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_settle(&rig);
    view = rig_view(&rig);
    for (int i = 0; i < INSPECT_STEPS; i++) {
        cr_assert_eq(histogram_count(&view.steps[i]), 1, "step %d", i);
        cr_assert_eq(view.steps[i].sum, i == INSPECT_PROPOSED ? 0 : 50);
    }
}

/* A later slow request without a path, such as a replay, would report the path
 * after the earlier request has been freed. */
Test(replica_slow_requests, path_of_a_read_is_not_kept_after_the_reply)
{
    rig_ask(&rig, client, request_watch(ZK_OP_EXISTS, "/a", false));
    cr_assert_null(rig.replica->reading.ptr);
    rig_ask(&rig, client, request_watch(ZK_OP_GET_CHILDREN, "/", false));
    cr_assert_null(rig.replica->reading.ptr);
}

/* A long read spans many steps, so other reads run in between. */
Test(replica_slow_requests, long_read_is_logged_with_its_own_path)
{
    struct test_client *other;

    end();
    rig_init(&rig);
    rig.config.slow_request_ms = 100;
    rig.config.slice_units = 4;
    rig_serve(&rig);
    client = rig_connect(&rig);
    other = rig_connect(&rig);
    rig_make(&rig, client, "/long", "");
    for (int i = 0; i < 100; i++) {
        rig_ask(&rig, client, request_create("/long/n", "", 2));
    }
    rig_send(&rig, client, request_watch(ZK_OP_GET_CHILDREN, "/long", false));
    rig_ask(&rig, other, request_watch(ZK_OP_EXISTS, "/other", false));
    rig_send(&rig, client, request_watch(ZK_OP_GET_CHILDREN, "/long", false));
    rig.now_ms += 150;
    rig_settle(&rig);
    rig_expect_log(&rig, " op=getChildren path=\"/long\" answered=150\n");
}

/* No subtree ACL matches an invalid path, so the report could not hide it. */
Test(replica_slow_requests, the_load_report_omits_invalid_paths)
{
    const struct activity_minute *minute;

    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_send(&rig, client, request_watch(ZK_OP_GET_DATA, "//secret", false));
    rig.now_ms += 150;
    rig_settle(&rig);
    minute = &rig.replica->activity
                  ->minutes[(rig.now_ms / 60000 + 1) % ACTIVITY_MINUTES];
    cr_assert_eq(minute->count, 2);
    cr_assert_eq(minute->slow[0].path_len, strlen("/a"));
    cr_assert_eq(minute->slow[1].op->op, ZK_OP_GET_DATA);
    cr_assert_eq(minute->slow[1].path_len, 0);
}

Test(replica_slow_requests, request_below_the_threshold_is_not_logged)
{
    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig.now_ms += 99;
    rig_settle(&rig);
    *buf_extend(&rig.log, 1) = '\0';
    cr_assert_null(strstr((const char *)rig.log.data, "slow_request"));
}
