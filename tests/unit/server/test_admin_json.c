/* Tests of the HTTP interface: JSON commands, health checks and metrics. */
#include <stdio.h>

#include "admin_rig.h"
#include "server/admin/admin_internal.h"

static char *answer(const struct admin_request *request, int status)
{
    struct admin_job *job = admin_begin_http(admin_rig_loop(), request);
    struct buf out = {0};

    while (!admin_step(job, &out)) {
        fake.now_ms++;
    }
    cr_expect_eq(admin_status(job), status, "%d", admin_status(job));
    admin_end(job);
    cr_expect_eq(fake.holds, 0);
    buf_append(&out, slice_make("", 1));
    return (char *)out.data;
}

static void expect(const struct admin_request *request, int status,
                   const char *text)
{
    char *got = answer(request, status);

    cr_expect_str_eq(got, text);
    mem_free(got);
}

static void expect_command(const char *name, const char *text)
{
    expect(&(struct admin_request){.name = name, .address = ""}, 200, text);
}

static void expect_part(const struct admin_request *request, const char *part)
{
    char *got = answer(request, 200);

    cr_expect_not_null(strstr(got, part), "no %s in:\n%s", part, got);
    mem_free(got);
}

TestSuite(server_admin_json, .init = admin_rig_set_up);

Test(server_admin_json, json_replies_match_zookeepers_format)
{
    fake.server.watch_conns = 1;
    fake.server.watch_paths = 2;
    fake.server.watches_data = 3;
    expect_command("ruok", "{\n  \"command\" : \"ruok\",\n"
                           "  \"error\" : null\n}\n");
    expect_command("wchs",
                   "{\n  \"num_connections\" : 1,\n"
                   "  \"num_paths\" : 2,\n  \"num_total_watches\" : 3,\n"
                   "  \"command\" : \"watch_summary\",\n"
                   "  \"error\" : null\n}\n");
    expect_command("nosuch\"\n",
                   "{\n  \"command\" : \"nosuch\\u0022\\u000a\",\n"
                   "  \"error\" : \"Unknown command: "
                   "nosuch\\u0022\\u000a\"\n}\n");
    fake.server.serving = false;
    expect_command("mntr", "{\n  \"command\" : \"monitor\",\n"
                           "  \"error\" : \"This ZooKeeper instance is not "
                           "currently serving requests\"\n}\n");
    expect_command("get_trace_mask", "{\n  \"tracemask\" : 306,\n"
                                     "  \"command\" : \"get_trace_mask\",\n"
                                     "  \"error\" : null\n}\n");
}

Test(server_admin_json, four_letter_commands_are_available_over_http)
{
    static const char *const words[] = {
        "conf", "crst", "cons", "dirs", "dump", "envi", "gtmk", "hash", "isro",
        "mntr", "ruok", "srvr", "srst", "stat", "wchs", "wchc", "wchp"};

    fake.config.my_id = fake.membership.my_id = 1;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        char *got;

        cr_assert_eq(admin_find_four_letter(words[i]),
                     admin_find_command(words[i]));
        got = answer(&(struct admin_request){.name = words[i], .address = ""},
                     200);
        cr_expect_not_null(strstr(got, "\"error\" : null\n}\n"), "%s", got);
        mem_free(got);
    }
}

Test(server_admin_json,
     json_lists_and_maps_are_complete_when_built_incrementally)
{
    char *got;

    fake.watches = 6;
    expect_command("wchp", "{\n  \"path_to_session_ids\" : {\n"
                           "    \"/x\" : [ 0, 1 ],\n    \"/y\" : [ 2, 3 ],\n"
                           "    \"/z\" : [ 4, 5 ]\n  },\n"
                           "  \"command\" : \"watches_by_path\",\n"
                           "  \"error\" : null\n}\n");
    fake.watches = 0;
    expect_command("wchc", "{\n  \"session_id_to_watched_paths\" : { },\n"
                           "  \"command\" : \"watches\",\n"
                           "  \"error\" : null\n}\n");
    fake.sessions = 2;
    expect_command("dump",
                   "{\n  \"expiry_time_to_session_ids\" : {\n"
                   "    \"4000\" : [ 2 ],\n    \"6000\" : [ 1 ]\n  },\n"
                   "  \"session_id_to_ephemeral_paths\" : {\n"
                   "    \"1\" : [ \"/e\" ],\n    \"2\" : [ \"/e\" ]\n  },\n"
                   "  \"command\" : \"dump\",\n  \"error\" : null\n}\n");
    fake.conns = 20000;
    got = answer(&(struct admin_request){.name = "cons", .address = ""}, 200);
    cr_expect_not_null(strstr(got, "    \"packets_sent\" : 0\n  }, {\n"));
    cr_expect_not_null(
        strstr(got, "\n  } ],\n  \"secure_connections\" : [ ],"));
    cr_expect_not_null(strstr(got, "\"10.0.0.1:20000\""));
    mem_free(got);
}

Test(server_admin_json, stmk_takes_the_trace_mask_as_a_parameter)
{
    struct admin_request request = {.name = "stmk", .address = ""};

    expect_part(&request, "\"setTraceMask requires long traceMask argument\"");
    request.trace_mask = "x";
    expect_part(&request, "argument, got x\"");
    request.trace_mask = "514";
    expect_part(&request, "\"tracemask\" : 514,");
    expect_command("gtmk", "{\n  \"tracemask\" : 514,\n"
                           "  \"command\" : \"get_trace_mask\",\n"
                           "  \"error\" : null\n}\n");
}

static void expect_refused(const struct admin_request *request, int status,
                           const char *error)
{
    char *got = answer(request, status);

    cr_expect_not_null(strstr(got, error), "%s", got);
    cr_expect_eq(fake.closed, 0);
    mem_free(got);
}

Test(server_admin_json, shedding_connections_requires_an_administrator)
{
    struct admin_request request = {
        .name = "shed", .address = "10.0.0.9", .body = SLICE_LITERAL("{}")};

    fake.conns = 10;
    fake.may_administer = ZK_NO_AUTH;
    expect_refused(&request, 405, "requires POST");
    request.post = true;
    expect_refused(&request, 401, "Auth info is missing for the command");
    request.authorization = "foo bar";
    expect_refused(&request, 401, "Not authenticated");
    request.authorization = "ip";
    expect_refused(&request, 403, "Not authorized");
    fake.may_administer = ZK_OK;
    expect_refused(&request, 400, "percentage");
    request.body = SLICE_LITERAL("{\"percentage\": 101}");
    expect_refused(&request, 400, "percentage");
    request.body = SLICE_LITERAL(" {\"percentage\" :30 } ");
    expect_part(&request, "\"connections_shed\" : 3,\n"
                          "  \"percentage_requested\" : 30,\n");
    cr_expect_eq(fake.closed, 3);
}

Test(server_admin_json, readyz_lists_the_failed_checks)
{
    struct admin_request ready = {.path = "/readyz"};

    fake.server.zxid = zxid_make(5, 1);
    fake.server.zxid_committed = zxid_make(5, 9);
    expect(&ready, 200, "ok");
    ready.verbose = "";
    expect(&ready, 200,
           "[+]quorum ok\n[+]caught_up ok\n[+]disk ok\n[+]shutdown "
           "ok\n[+]import ok\n[+]stored ok\n"
           "readyz check passed\n");
    ready.verbose = NULL;
    fake.server.serving = false;
    fake.server.disk_low = true;
    fake.server.zxid_committed = zxid_make(5, 20002);
    expect(&ready, 503,
           "[-]quorum failed: no quorum: too few voters are reachable\n"
           "[-]caught_up failed: 20001 transactions behind\n"
           "[-]disk failed: low disk space, writes are rejected: 0 MB free\n"
           "[+]shutdown ok\n[+]import ok\n[+]stored ok\nreadyz check failed\n");
    ready.exclude = "caught_up";
    expect(&ready, 503,
           "[-]quorum failed: no quorum: too few voters are reachable\n"
           "[-]disk failed: low disk space, writes are rejected: 0 MB free\n"
           "[+]shutdown ok\n[+]import ok\n[+]stored ok\nreadyz check failed\n");
    fake.server.serving = true;
    fake.server.zxid_committed = fake.server.zxid;
    ready.exclude = "disk";
    expect(&ready, 200, "ok");
    ready.exclude = "disc";
    expect(&ready, 400,
           "invalid exclude parameter: /readyz has no such check (see "
           "/readyz?verbose)\n");
    expect(&(struct admin_request){.path = "/livez"}, 200, "ok");
}

Test(server_admin_json, metrics_are_exported_in_prometheus_format)
{
    struct admin_request scrape = {.path = "/metrics"};

    fake.membership.ensemble = true;
    fake.config.my_id = fake.membership.my_id = 9;
    fake.server.members = 3;
    fake.server.znodes = 7;
    fake.learners[0] = (struct inspect_learner){
        .id = 1, .up = true, .heard_ms = 40, .stage = "synced"};
    fake.learners[1] =
        (struct inspect_learner){.id = 2, .up = true, .stage = "synced"};
    histogram_add(&fake.reads, 3);
    histogram_add(&fake.steps[INSPECT_SYNCED], 3);
    expect_part(&scrape, "# TYPE znode_count untyped\nznode_count 7\n");
    expect_part(&scrape, "corral_peer_heard_seconds{peer=\"1\"} 0.04\n"
                         "corral_peer_heard_seconds{peer=\"2\"} 0\n");
    expect_part(&scrape, "readlatency{quantile=\"0.99\"} 3.98\n"
                         "readlatency_sum 3\nreadlatency_count 1\n");
    expect_part(&scrape,
                "corral_request_duration_seconds_bucket{kind=\"read\","
                "le=\"0.002\"} 0\ncorral_request_duration_seconds_bucket{"
                "kind=\"read\",le=\"0.004\"} 1\n");
    expect_part(&scrape,
                "corral_write_step_seconds_count{step=\"synced\"} 1\n");
    expect_part(&scrape, "corral_role{role=\"leader\"} 1\n");
}
