/* Tests a server's load report for the last minute and the last hour. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/unit/replica/rig.h"

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig.config.super_digest =
        SLICE_LITERAL("super:xQJmxLMiHGwaqBvst5y6rkB6HQs=");
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_activity, .init = begin, .fini = end);

/* Returns the JSON of the load report, which is valid until the next call. */
static const char *load(struct test_client *from, bool history)
{
    static char text[256 * 1024];
    struct client_request request = {.op = ZK_OP_LOAD};
    const char *json;

    request.report.query = SLICE_LITERAL("history");
    request.report.query.len = history ? request.report.query.len : 0;
    buf_clear(&from->text);
    rig_ask(&rig, from, request);
    json = strchr(buf_text(&from->text), '{');
    cr_assert_not_null(json, "%s", buf_text(&from->text));
    (void)snprintf(text, sizeof(text), "%s", json);
    buf_clear(&from->text);
    return text;
}

#define HAS(json, part) cr_expect_not_null(strstr(json, part), "%s", json)
#define LACKS(json, part) cr_expect_null(strstr(json, part), "%s", json)

static struct test_client *administrator(void)
{
    struct test_client *super = rig_connect(&rig);

    rig_ask(&rig, super, request_auth("digest", "super:admin"));
    return super;
}

static size_t count_of(const char *text, const char *part)
{
    size_t count = 0;

    while ((text = strstr(text, part)) != NULL) {
        text += strlen(part);
        count++;
    }
    return count;
}

/* Advances time with one tick and one ping per second. */
static void pass(int64_t ms)
{
    for (; ms > 0; ms -= 1000) {
        rig.now_ms += 1000;
        rig.wall_ms += 1000;
        rig_tick(&rig, 0);
        rig_ask(&rig, client, request_plain(ZK_OP_PING));
    }
}

Test(replica_activity, request_counts_cover_only_the_last_minute)
{
    const char *json;

    rig_make(&rig, client, "/a", "x");
    pass(2000);
    rig_ask(&rig, client, request_watch(ZK_OP_GET_DATA, "/a", false));
    rig_ask(&rig, client, request_watch(ZK_OP_GET_DATA, "/a", false));
    json = load(client, false);
    HAS(json, "\"period_ms\":2000,\"requests\":4,");
    HAS(json,
        "\"operations\":{\"createSession\":1,\"create\":1,\"getData\":2}");
    HAS(json, "\"reads\":{\"count\":2,\"p50_ms\":0.5,\"p99_ms\":1}");
    pass(60000);
    HAS(load(client, false), "\"getData\":2");
    pass(10000);
    json = load(client, false);
    LACKS(json, "getData");
    HAS(json, "\"writes\":{\"count\":0,\"p50_ms\":null,\"p99_ms\":null,"
              "\"queue_ms\":null");
}

Test(replica_activity, percentiles_do_not_exceed_the_slowest_request)
{
    const char *latency = "\"count\":1,\"p50_ms\":130,\"p99_ms\":130";

    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig.now_ms += 130;
    rig_settle(&rig);
    HAS(load(client, false), latency);
    pass(11000);
    /* The point of the completed period has the same values. */
    cr_expect_eq(count_of(load(client, true), latency), 2);
}

Test(replica_activity, slow_write_is_reported_with_a_latency_breakdown)
{
    struct test_client *super = administrator();
    const char *json;

    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig.now_ms += 150;
    rig_settle(&rig);
    json = load(super, false);
    HAS(json, "\"ms\":150,\"operation\":\"create\",\"path\":\"/a\","
              "\"address\":\"127.0.0.1\",\"identity\":null,\"session\":\"0x");
    HAS(json,
        "\"queue_ms\":0,\"disk_ms\":150,\"quorum_ms\":0,\"apply_ms\":0}]");
    HAS(json, "\"writes\":{\"count\":1,");
}

Test(replica_activity, four_slowest_requests_of_each_minute_are_kept)
{
    const char *json;

    rig_make(&rig, client, "/a", "");
    for (int i = 1; i <= 10; i++) {
        rig_send(&rig, client, request_set("/a", "", -1));
        rig.now_ms += i % 2 == 0 ? 100 + i : i;
        rig_settle(&rig);
    }
    json = load(client, false);
    cr_expect_eq(count_of(json, "\"operation\":"), 4);
    HAS(json, "\"ms\":104");
    HAS(json, "\"ms\":110");
    LACKS(json, "\"ms\":102");
    pass(60000);
    rig_send(&rig, client, request_create("/b", "", ZK_PERSISTENT));
    rig.now_ms += 5;
    rig_settle(&rig);
    cr_expect_eq(count_of(load(client, false), "\"operation\":"), 5);
    pass(300000);
    cr_expect_eq(count_of(load(client, false), "\"operation\":"), 0);
    cr_expect_eq(count_of(load(client, true), "\"operation\":"), 5);
    pass(3600000);
    cr_expect_eq(count_of(load(client, true), "\"operation\":"), 0);
}

Test(replica_activity, only_administrators_see_paths_and_client_identities)
{
    struct test_client *super = administrator();
    const char *json;

    rig_ask(&rig, client, request_auth("digest", "app:secret"));
    rig_send(&rig, client, request_create("/app", "", ZK_PERSISTENT));
    rig.now_ms += 7;
    rig_settle(&rig);
    rig_make(&rig, client, "/app/b", "");
    rig_make(&rig, client, "/app/b/c", "");
    json = load(client, true);
    HAS(json, "\"loudest\":null");
    HAS(json, "\"ms\":7");
    LACKS(json, "/app");
    LACKS(json, "127.0.0.1");
    LACKS(json, "digest");
    json = load(super, true);
    HAS(json, "\"path\":\"/app/b\",\"requests\":2,");
    HAS(json, "\"identity\":\"digest:app\",\"requests\":");
    HAS(json, "\"address\":\"127.0.0.1\",\"requests\":");
    LACKS(json, "secret");
    LACKS(json, "/app/b/c");
}

Test(replica_activity, busiest_identity_is_listed_first)
{
    struct test_client *super = administrator();
    struct test_client *loud = rig_connect(&rig);
    const char *json;
    uint64_t requests = 0;

    rig_ask(&rig, loud, request_auth("digest", "loud:x"));
    rig_make(&rig, client, "/a", "x");
    for (int i = 0; i < 5000; i++) {
        rig_ask(&rig, i % 10 == 0 ? client : loud,
                request_watch(ZK_OP_GET_DATA, "/a", false));
    }
    json = load(super, false);
    json = strstr(json, "\"identities\":[{\"identity\":\"digest:loud\"");
    cr_assert_not_null(json);
    (void)sscanf(strstr(json, "\"requests\":"), "\"requests\":%lu", &requests);
    cr_expect(requests > 4300 && requests < 4700, "%lu", requests);
}

Test(replica_activity, last_hour_has_one_data_point_per_ten_seconds)
{
    const char *json;

    rig_make(&rig, client, "/a", "x");
    pass(30000);
    json = load(client, true);
    HAS(json, "\"history\":[{\"time\":1600000000");
    cr_expect_eq(count_of(json, "\"connections\":1,\"reads\""), 3);
    HAS(json, "\"writes\":{\"count\":1,");
    LACKS(load(client, false), "history");
    pass(3600000);
    json = load(client, true);
    cr_expect_eq(count_of(json, "\"connections\":1,\"reads\""), 360);
    LACKS(json, "\"writes\":{\"count\":1,");
}

/* A pause produces one long data point, which is dropped an hour later. */
Test(replica_activity, process_pause_is_reported_as_one_long_data_point)
{
    const char *json;

    pass(20000);
    rig.now_ms += 300000;
    rig_tick(&rig, 0);
    client = rig_connect(&rig); /* the old session has expired */
    pass(10000);
    HAS(load(client, true), "\"period_ms\":300000,");
    rig.now_ms += 3600000;
    rig_tick(&rig, 0);
    client = rig_connect(&rig);
    json = load(client, true);
    HAS(json, "\"period_ms\":3600000,");
    LACKS(json, "\"period_ms\":300000,");
}
