/* Tests the merging of the load statistics of several servers. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "admin/load_merge.h"

static const char cannot[] = ""; /* stands for an older server's reply */

/* Merges the replies of the servers a:1, b:1 and so on. NULL means no reply. */
static const char *merged(const char *const *answers, size_t count)
{
    static char text[8192];
    struct report items[3] = {0};
    struct reports reports = {.items = items, .count = count};
    struct buf out = {0};
    struct json json = {.out = &out};

    for (size_t i = 0; i < count; i++) {
        (void)snprintf(items[i].server, sizeof(items[i].server), "%c:1",
                       (char)('a' + i));
        if (answers[i] == NULL) {
            items[i].code = CORRAL_CONNECTION_LOSS;
            (void)snprintf(items[i].why, sizeof(items[i].why), "refused");
        } else if (answers[i] == cannot) {
            items[i].code = CORRAL_UNIMPLEMENTED;
        } else {
            buf_append_text(&items[i].lines, answers[i]);
        }
    }
    load_merge(&reports, true, &json);
    (void)snprintf(text, sizeof(text), "%s", buf_text(&out));
    buf_deinit(&out);
    for (size_t i = 0; i < count; i++) {
        buf_deinit(&items[i].lines);
    }
    return text;
}

#define HAS(json, part) cr_expect_not_null(strstr(json, part), "%s", json)

static const char loud[] =
    "{\"period_ms\":10000,\"requests\":8000,\"operations\":{\"getData\":8000},"
    "\"loudest\":{\"addresses\":[{\"address\":\"10.0.0.7\",\"requests\":7990,"
    "\"bytes\":102400}],\"identities\":[],\"subtrees\":[]},\"slowest\":[]}\n";
static const char quiet[] =
    "{\"period_ms\":20000,\"requests\":4000,\"operations\":{\"getData\":1000,"
    "\"setData\":3000},\"reads\":{\"p99_ms\":1},\"writes\":{\"p99_ms\":9},"
    "\"loudest\":{\"addresses\":[{\"address\":\"10.0.0.8\",\"requests\":4000,"
    "\"bytes\":0}],\"identities\":[],\"subtrees\":[]},\"slowest\":[{\"ms\":9,"
    "\"operation\":\"setData\",\"path\":\"/\\u0001\"}],\"later\":[{\"x\":null},"
    "true]}\n";

Test(load_merge, rates_are_summed_and_the_busiest_client_is_named)
{
    const char *const answers[] = {loud, quiet};
    const char *json = merged(answers, 2);

    HAS(json,
        "{\"whole\":true,\"summary\":\"10.0.0.7 sends 80% of all requests. To "
        "list its sessions, run: corral sessions --address 10.0.0.7\","
        "\"has_finding\":true,\"requests_per_second\":1000,"
        "\"operations_per_second\":{\"getData\":850,\"setData\":150},");
    HAS(json, "\"addresses\":[{\"address\":\"10.0.0.7\",\"share\":0.799,"
              "\"requests_per_second\":799,\"bytes_per_second\":10240},");
    HAS(json, "\"slowest\":[{\"server\":\"b:1\",\"ms\":9,"
              "\"operation\":\"setData\",\"path\":\"/\\u0001\"}]");
    /* Fields that later releases add are passed through. */
    HAS(json, "\"later\":[{\"x\":null},true]}]}");
}

Test(load_merge, client_shares_never_add_up_to_more_than_100_percent)
{
    const char *const answers[] = {
        "{\"period_ms\":10000,\"requests\":50,\"loudest\":{\"addresses\":["
        "{\"address\":\"a\",\"requests\":48},"
        "{\"address\":\"b\",\"requests\":16}]}}\n"};

    HAS(merged(answers, 1), "\"address\":\"b\",\"share\":0.25,");
}

Test(load_merge, servers_without_statistics_are_listed)
{
    const char *const answers[] = {quiet, NULL, "no JSON"};
    const char *json = merged(answers, 3);

    HAS(json, "{\"whole\":false,\"summary\":\"No statistics from b:1, c:1. ");
    HAS(json, "{\"server\":\"b:1\",\"problem\":\"refused\"}");
    HAS(json, "{\"server\":\"c:1\",\"problem\":\"the server's reply is not "
              "valid JSON\"}");
}

Test(load_merge, older_server_is_reported_as_unsupported_rather_than_down)
{
    const char *const both[] = {quiet, cannot, NULL};

    HAS(merged(both, 2),
        "\"summary\":\"No statistics from b:1 (ZooKeeper or an older ");
    HAS(merged(both, 3),
        "\"summary\":\"No statistics from b:1, c:1. Run 'corral ");
}

Test(load_merge, summary_names_the_cause_of_slow_writes)
{
    const char *const disk[] = {
        quiet, "{\"period_ms\":60000,\"requests\":60,\"writes\":{\"p99_ms\":150"
               ",\"queue_ms\":1,\"disk_ms\":90,\"quorum_ms\":9}}\n"};
    const char *const once[] = {
        "{\"period_ms\":60000,\"slowest\":[{\"ms\":2500,\"quorum_ms\":2400},"
        "{\"ms\":1500,\"disk_ms\":1500}]}\n"};

    HAS(merged(disk, 2), "\"summary\":\"Write latency (p99) on b:1 is 150 ms, "
                         "mostly waiting for the local disk. ");
    HAS(merged(once, 1), "\"summary\":\"One request on a:1 took 2.5 s, mostly "
                         "waiting for the other servers' disks ");
}

Test(load_merge, summary_names_the_busiest_subtree_and_client_on_overload)
{
    const char *const answers[] = {
        quiet, "{\"period_ms\":10000,\"requests\":300,\"writes\":{"
               "\"p99_ms\":240,\"queue_ms\":200},\"loudest\":{\"addresses\":["
               "{\"address\":\"10.0.0.9\",\"requests\":300,"
               "\"bytes\":60000000}],\"subtrees\":[{\"path\":\"/a\","
               "\"requests\":300,\"bytes\":60000000},{\"path\":\"/b\","
               "\"requests\":3,\"bytes\":0}]}}\n"};

    HAS(merged(answers, 2),
        " cannot keep up. Most of the load is on /a. Most of that load comes "
        "from 10.0.0.9. To list its sessions, run: corral sessions --address "
        "10.0.0.9\",");
}

Test(load_merge, summary_says_that_client_statistics_need_an_administrator)
{
    const char *const answers[] = {
        "{\"period_ms\":0,\"requests\":0,\"loudest\":null,\"slowest\":[]}"};
    const char *json = merged(answers, 1);

    HAS(json, "\"loudest\":null");
    HAS(json, "\"has_finding\":false");
    HAS(json, "No unusual load detected. Only administrators can see "
              "per-client statistics");
}

Test(load_merge, arrays_in_place_of_objects_are_ignored)
{
    const char *const answers[] = {"[1]",
                                   "{\"operations\":[1],\"slowest\":[[2]]}"};
    const char *json = merged(answers, 2);

    HAS(json, "\"operations_per_second\":{}");
    HAS(json, "\"slowest\":[{\"server\":\"b:1\"}]");
}

Test(load_merge, out_of_range_numbers_are_clamped)
{
    const char *const answers[] = {"{\"requests\":1e999}"};

    HAS(merged(answers, 1), "\"requests_per_second\":9007199254740992,");
}
