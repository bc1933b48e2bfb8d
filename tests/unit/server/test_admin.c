/* Tests of the four-letter commands against a fake server. */
#include <regex.h>
#include <stdio.h>

#include "admin_rig.h"

#define CONNS 20000

/* Returns the whole reply as text. The caller must free the result. */
static char *ask(const char *word, struct slice rest, int *slices)
{
    return admin_rig_run(admin_begin(admin_rig_loop(), word, rest, false),
                         slices);
}

static void expect(const char *word, const char *text)
{
    int slices;
    char *got = ask(word, SLICE_LITERAL(""), &slices);

    cr_expect_str_eq(got, text, "%s", word);
    mem_free(got);
}

TestSuite(server_admin, .init = admin_rig_set_up);

Test(server_admin, most_commands_are_unavailable_while_not_serving)
{
    static const char *const others[] = {"srvr", "stat", "cons", "crst", "srst",
                                         "conf", "dump", "wchs", "wchc", "wchp",
                                         "dirs", "mntr", "hash"};

    fake.server.serving = false;
    expect("ruok", "imok");
    expect("isro", "null");
    expect("gtmk", "306");
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        expect(others[i],
               "This ZooKeeper instance is not currently serving requests\n");
    }
    cr_expect_eq(fake.holds_most, 0);
    cr_expect_eq(fake.resets[0] + fake.resets[1], 0);
}

/* The output matches that of a ZooKeeper server that has lost its quorum. */
Test(server_admin, isro_and_srvr_report_read_only_mode)
{
    int slices;
    char *got;

    fake.membership.ensemble = true;
    fake.server.serving = false;
    fake.server.read_only = true;
    fake.server.role = ZAB_LOOKING;
    expect("isro", "ro");
    got = ask("srvr", SLICE_LITERAL(""), &slices);
    cr_assert_not_null(
        strstr(got, "\nREAD-ONLY mode; serving only read-only clients\n"));
    cr_assert_not_null(strstr(got, "\nMode: read-only\n"));
    mem_free(got);
}

Test(server_admin, srvr_uses_zookeepers_mode_names)
{
    static const struct {
        enum zab_role role;
        const char *line;
    } modes[] = {{ZAB_LEADING, "Mode: leader\n"},
                 {ZAB_FOLLOWING, "Mode: follower\n"},
                 {ZAB_OBSERVING, "Mode: observer\n"}};
    int slices;

    fake.membership.ensemble = true;
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        char *text;

        fake.server.role = modes[i].role;
        text = ask("srvr", SLICE_LITERAL(""), &slices);
        cr_expect(strstr(text, modes[i].line) != NULL, "%s", text);
        mem_free(text);
    }
}

static void expect_has(const char *word, const char *part)
{
    int slices;
    char *text = ask(word, SLICE_LITERAL(""), &slices);

    cr_expect_not_null(strstr(text, part), "no %s in:\n%s", part, text);
    mem_free(text);
}

static void expect_lacks(const char *word, const char *part)
{
    int slices;
    char *text = ask(word, SLICE_LITERAL(""), &slices);

    cr_expect_null(strstr(text, part), "%s in:\n%s", part, text);
    mem_free(text);
}

Test(server_admin, only_the_leader_reports_proposal_sizes)
{
    expect_lacks("srvr", "Proposal");
    fake.membership.ensemble = true;
    expect_has("srvr", "\nProposal sizes last/min/max: -1/-1/-1\n");
    expect_has("mntr", "zk_min_proposal_size\t-1\n");
    fake.server.zab = (struct zab_counts){.proposals = 3,
                                          .proposal_size_last = 7,
                                          .proposal_size_min = 5,
                                          .proposal_size_max = 9};
    expect_has("stat", "\nProposal sizes last/min/max: 7/5/9\n");
    expect_has("mntr", "zk_last_proposal_size\t7\n");
    fake.server.role = ZAB_FOLLOWING;
    expect_lacks("srvr", "Proposal");
    expect_lacks("mntr", "proposal_size");
}

Test(server_admin, only_the_leader_reports_learner_metrics)
{
    fake.membership.ensemble = true;
    fake.server.members = 3;
    fake.server.voters = 2;
    fake.server.learners = 2;
    fake.server.synced_voters = 1;
    fake.server.zxid_logged = zxid_make(5, 30);
    fake.learners[0] = (struct inspect_learner){.id = 2,
                                                .up = true,
                                                .synced = true,
                                                .stage = "synced",
                                                .acked = zxid_make(5, 27),
                                                .heard_ms = 40};
    fake.learners[2] = (struct inspect_learner){.id = 9, .stage = "none"};
    expect_has("mntr", "zk_peer_state\tleading - broadcast\n");
    expect_has("mntr", "zk_quorum_size\t2\n");
    expect_has("mntr", "zk_learners\t2\nzk_synced_followers\t1\n");
    expect_has("mntr", "zk_corral_peer_2_stage\tsynced\n"
                       "zk_corral_peer_2_synced\t1\n"
                       "zk_corral_peer_2_lag\t3\n"
                       "zk_corral_peer_2_lag_ms\t0\n"
                       "zk_corral_peer_2_heard_ms\t40\n"
                       "zk_corral_peer_9_stage\taway\n"
                       "zk_corral_peer_9_synced\t0\n");
    expect_lacks("mntr", "peer_9_lag");
    fake.learners[0].acked = zxid_make(4, 99); /* counts only epoch 5 */
    expect_has("mntr", "zk_corral_peer_2_lag\t30\n");
    fake.server.role = ZAB_OBSERVING;
    expect_has("mntr", "zk_peer_state\tobserving - broadcast\n");
    expect_has("mntr", "zk_quorum_size\t2\n");
    expect_lacks("mntr", "zk_synced_followers");
    expect_lacks("mntr", "zk_corral_peer_2_lag");
    fake.membership.ensemble = false;
    expect_lacks("mntr", "zk_peer_state");
}

static bool matches(const char *text, const char *pattern)
{
    regex_t regex;
    bool does;

    cr_assert_eq(regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB), 0);
    does = regexec(&regex, text, 0, NULL, 0) == 0;
    regfree(&regex);
    return does;
}

/* Checks that the keys used by Apache's Nagios, Cacti and Ganglia scripts are
 * within the first 2048 bytes of the mntr output. */
static void expect_in_first_buffer(const char *mntr)
{
    static const char *const keys[] = {"avg_latency",
                                       "max_latency",
                                       "min_latency",
                                       "packets_received",
                                       "packets_sent",
                                       "num_alive_connections",
                                       "outstanding_requests",
                                       "znode_count",
                                       "watch_count",
                                       "ephemerals_count",
                                       "approximate_data_size",
                                       "open_file_descriptor_count",
                                       "max_file_descriptor_count",
                                       "synced_followers",
                                       "pending_syncs"};
    size_t count = fake.server.role == ZAB_LEADING ? 15 : 13;

    for (size_t i = 0; i < count; i++) {
        char key[64];
        const char *at;

        (void)snprintf(key, sizeof(key), "\nzk_%s\t", keys[i]);
        at = strstr(mntr, key);
        cr_assert_not_null(at, "%s", keys[i]);
        cr_expect_lt(strchr(at + 1, '\n') - mntr, 2048, "%s", keys[i]);
    }
}

Test(server_admin, mntr_output_is_compatible_with_monitoring_scripts)
{
    static const enum zab_role roles[] = {ZAB_LEADING, ZAB_FOLLOWING,
                                          ZAB_OBSERVING, ZAB_LOOKING};
    const uint64_t most = UINT64_MAX;

    fake.membership.ensemble = true;
    fake.server = (struct inspect_server){
        .serving = true,
        .members = 3,
        .received = most,
        .sent = most,
        .outstanding = most,
        .latency_ms_min = most,
        .latency_ms_max = most,
        .latency_ms_avg = 123456789.1234,
        .znodes = most,
        .ephemerals = most,
        .data_size = most,
        .watches = most,
    };
    for (size_t i = 0; i < 3; i++) {
        fake.learners[i] =
            (struct inspect_learner){.id = i + 1, .stage = "snapshot"};
        fake.peers[i] = (struct net_peer_info){.id = i + 1, .bytes_in = most};
    }
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++) {
        int slices;
        char *text, *line, *rest;

        fake.server.role = roles[i];
        text = ask("mntr", SLICE_LITERAL(""), &slices);
        expect_in_first_buffer(text);
        cr_expect(matches(text, "^zk_version\t3\\.[0-9]+\\.[0-9]+-[^ ]+, built "
                                "on [0-9]{4}-[0-9]{2}-[0-9]{2} "
                                "[0-9]{2}:[0-9]{2} UTC\n"),
                  "%.80s", text);
        rest = strchr(text, '\n') + 1;
        while ((line = strsep(&rest, "\n")) != NULL && *line != '\0') {
            cr_expect(matches(line,
                              "^zk_[A-Za-z0-9_.-]+\t(-?[0-9]{1,19}(\\.[0-9]+)?|"
                              "leader|follower|observer|looking|"
                              "[a-z]+ing - broadcast|away|snapshot)$"),
                      "%s", line);
        }
        mem_free(text);
    }
}

Test(server_admin, mntr_reports_the_links_to_other_servers)
{
    fake.membership.ensemble = true;
    fake.config.my_id = fake.membership.my_id = 2;
    fake.server.role = ZAB_FOLLOWING;
    fake.server.members = 3;
    fake.peers[0].id = 1;
    fake.peers[1].id = 2; /* this server */
    fake.peers[2] = (struct net_peer_info){
        .id = 3,
        .up = {[PEER_LINK_ELECTION] = true, [PEER_LINK_LEADER] = true},
        .version = 7,
        .unsent = {[PEER_LINK_ELECTION] = 100, [PEER_LINK_LEADER] = 20},
        .bytes_in = 5,
        .bytes_out = 6,
        .connects = 8,
        .refused = 9};
    expect_has("mntr", "zk_corral_peer_1_election_link\t0\n"
                       "zk_corral_peer_1_quorum_link\t0\n");
    expect_has("mntr", "zk_corral_peer_3_election_link\t1\n"
                       "zk_corral_peer_3_quorum_link\t1\n"
                       "zk_corral_peer_3_version\t7\n"
                       "zk_corral_peer_3_unsent_bytes\t120\n"
                       "zk_corral_peer_3_bytes_received\t5\n"
                       "zk_corral_peer_3_bytes_sent\t6\n"
                       "zk_corral_peer_3_connects\t8\n"
                       "zk_corral_peer_3_refused\t9\n");
    expect_lacks("mntr", "zk_corral_peer_2_");
}

Test(server_admin, mntr_sums_quotas_by_top_level_znode)
{
    expect_has("mntr", "zk_corral_quotas\t0\n");
    expect_lacks("mntr", "_per_namespace");
    fake.quotas[0] = (struct inspect_quota){.path = SLICE_LITERAL("/b/c"),
                                            .count_limit = 5,
                                            .bytes_limit = -1,
                                            .count = 2,
                                            .bytes = 30};
    fake.quotas[1] = (struct inspect_quota){.path = SLICE_LITERAL("/a \n\tx"),
                                            .count_limit = INT64_MAX,
                                            .bytes_limit = -1};
    fake.quotas[2] = (struct inspect_quota){.path = SLICE_LITERAL("/b/d/e"),
                                            .count_limit = -1,
                                            .bytes_limit = -1,
                                            .count = 7,
                                            .bytes = 100};
    fake.quotas[3] = (struct inspect_quota){.path = SLICE_LITERAL("/a \n\tx/y"),
                                            .count_limit = 1,
                                            .bytes_limit = 9};
    fake.quotas_count = 4;
    expect_has("mntr", "zk_corral_quotas\t4\n"
                       "zk_a___x_quota_count_limit_per_namespace\t"
                       "9223372036854775807\n"
                       "zk_a___x_quota_count_usage_per_namespace\t0\n"
                       "zk_a___x_quota_bytes_limit_per_namespace\t9\n"
                       "zk_a___x_quota_bytes_usage_per_namespace\t0\n"
                       "zk_b_quota_count_limit_per_namespace\t5\n"
                       "zk_b_quota_count_usage_per_namespace\t9\n"
                       "zk_b_quota_bytes_limit_per_namespace\t-1\n"
                       "zk_b_quota_bytes_usage_per_namespace\t130\n");
    fake.quotas_count = 1001;
    expect_has("mntr", "zk_corral_quotas\t1001\n");
    expect_lacks("mntr", "_per_namespace");
}

Test(server_admin, conf_shows_the_ensemble)
{
    char host[] = "10.0.0.1", address[] = "::1";
    struct server_line servers[2] = {{.id = 4,
                                      .host = host,
                                      .quorum_port = 2888,
                                      .election_port = 3888,
                                      .client_port = 2181},
                                     {.id = 9,
                                      .host = address,
                                      .quorum_port = 2889,
                                      .election_port = 3889,
                                      .observer = true}};

    expect_lacks("conf", "membership");
    fake.membership.ensemble = true;
    fake.config.my_id = fake.membership.my_id = 9;
    fake.config.init_limit = 10;
    fake.config.sync_limit = 5;
    fake.membership.servers = servers;
    fake.membership.servers_count = 2;
    expect_has("conf", "\nserverId=9\ninitLimit=10\nsyncLimit=5\n"
                       "electionAlg=3\nelectionPort=3889\nquorumPort=2889\n"
                       "peerType=1\nmembership: \n"
                       "server.4=10.0.0.1:2888:3888:participant;0.0.0.0:2181\n"
                       "server.9=[::1]:2889:3889:observer\nversion=0");
}

Test(server_admin, dump_on_a_follower_omits_global_session_deadlines)
{
    fake.membership.ensemble = true;
    fake.server.role = ZAB_FOLLOWING;
    fake.server.sessions = 2;
    fake.sessions = 2;
    expect_has("dump", "SessionTracker dump:\nGlobal Sessions(2):\n"
                       "0x1\t0ms\n0x2\t0ms\nephemeral nodes dump:\n");
    fake.server.sessions = fake.sessions = 0;
    expect_has("dump", "Global Sessions(0):\nephemeral nodes dump:\n");
    fake.config.local_sessions = true;
    fake.server.local_sessions = 2;
    expect_has("dump", "SessionTracker dump:\nLocal Session Sets (1)/(2):\n"
                       "2 expire at ");
    expect_has("dump", "\n\t0xa1\n\t0xa2\nGlobal Sessions(0):\n");
    fake.server.role = ZAB_LEADING;
    expect_has("dump", "\t0xa2\nGlobal Session Sets (0)/(0):\n");
}

Test(server_admin, average_latency_is_formatted_as_in_java)
{
    static const struct {
        double value;
        const char *text;
    } cases[] = {{0, "0/0.0/0\n"},
                 {0.25, "0/0.25/0\n"},
                 {12.34567, "0/12.3457/0\n"},
                 {100, "0/100.0/0\n"}};
    int slices;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char *text;

        fake.server.latency_ms_avg = cases[i].value;
        text = ask("srvr", SLICE_LITERAL(""), &slices);
        cr_expect(strstr(text, cases[i].text) != NULL, "%s", text);
        mem_free(text);
    }
}

Test(server_admin,
     cons_lists_all_connections_when_its_output_is_built_incrementally)
{
    int slices;
    char *text;
    size_t lines = 0;

    fake.conns = CONNS;
    text = ask("cons", SLICE_LITERAL(""), &slices);
    for (const char *c = text; *c != '\0'; c++) {
        lines += *c == '\n' ? 1 : 0;
    }
    cr_expect_eq(lines, CONNS + 1);
    cr_expect_gt(slices, 1);
    cr_expect_eq(fake.holds_most, 0); /* the state was never frozen */
    mem_free(text);
}

Test(server_admin, dump_groups_sessions_by_when_they_expire)
{
    int slices;
    char *text, *row;

    fake.sessions = 14;
    text = ask("dump", SLICE_LITERAL(""), &slices);
    cr_expect(strstr(text, "SessionTracker dump:\nSession Sets (7)/(14):\n2 "
                           "expire at ") == text,
              "%s", text);
    /* Sessions 7 and 14 are in bucket 0, which comes first. */
    row = strstr(text, "\t0x7\n\t0xe\n2 expire at ");
    cr_expect_not_null(row, "%s", text);
    cr_expect(row < strstr(text, "\t0x3\n\t0xa\n"), "%s", text); /* bucket 1 */
    cr_expect_not_null(strstr(text, "Sessions with Ephemerals (14):\n0x1:\n\t/e"
                                    "\n0x2:\n"),
                       "%s", text);
    cr_expect_not_null(strstr(text, "Connections Sets (0)/(0):\n"));
    mem_free(text);
}

Test(server_admin,
     wchp_and_wchc_group_watches_even_when_output_is_built_incrementally)
{
    int slices;
    char *text;

    fake.watches = 6;
    expect("wchp", "/x\n\t0x0\n\t0x1\n/y\n\t0x2\n\t0x3\n/z\n\t0x4\n\t0x5\n\n");
    expect("wchc", "0x0\n\t/x\n\t/y\n\t/z\n0x1\n\t/x\n\t/y\n\t/z\n\n");
    fake.watches = 300000;
    text = ask("wchp", SLICE_LITERAL(""), &slices);
    cr_expect_gt(slices, 1);
    cr_expect_not_null(strstr(text, "\n/y\n"));
    cr_expect_null(strstr(strstr(text, "\n/y\n") + 1, "\n/y\n"));
    mem_free(text);
}

Test(server_admin, next_dump_waits_as_long_as_the_previous_dump_took)
{
    struct buf out = {0};
    struct admin_job *job;
    int64_t began_ms = fake.now_ms;

    fake.watches = 3000000;
    cr_expect(admin_is_dump("wchp") && admin_is_dump("wchc"));
    cr_expect(admin_is_dump("dump") && !admin_is_dump("wchs"));
    cr_expect(admin_may_dump(admin_rig_loop()));
    job = admin_begin(admin_rig_loop(), "wchp", SLICE_LITERAL(""), false);
    cr_expect_not(admin_step(job, &out));
    cr_expect_eq(fake.holds, 1);
    cr_expect_not(admin_may_dump(admin_rig_loop()));
    fake.now_ms += 500;
    admin_end(job); /* the client disconnected */
    cr_expect_eq(fake.holds, 0);
    cr_expect_not(admin_may_dump(admin_rig_loop()));
    fake.now_ms = began_ms + 999;
    cr_expect_not(admin_may_dump(admin_rig_loop()));
    fake.now_ms = began_ms + 1000;
    cr_expect(admin_may_dump(admin_rig_loop()));
    buf_deinit(&out);
}

Test(server_admin, small_dump_does_not_delay_the_next_dump)
{
    fake.watches = 3;
    expect("wchp", "/x\n\t0x0\n/y\n\t0x1\n/z\n\t0x2\n\n");
    cr_expect_eq(fake.holds_most, 1);
    cr_expect(admin_may_dump(admin_rig_loop()));
}

Test(server_admin,
     crst_resets_connection_statistics_and_srst_resets_server_statistics)
{
    expect("crst", "Connection stats reset.\n");
    cr_expect(fake.resets[0] == 0 && fake.resets[1] == 1);
    expect("srst", "Server stats reset.\n");
    cr_expect(fake.resets[0] == 1 && fake.resets[1] == 1);
}

Test(server_admin, stmk_reads_an_eight_byte_mask_after_the_command)
{
    int slices;
    char *text;

    cr_expect(admin_needs_argument("stmk", SLICE_LITERAL("1234567")));
    cr_expect_not(admin_needs_argument("stmk", SLICE_LITERAL("12345678")));
    cr_expect_not(admin_needs_argument("ruok", SLICE_LITERAL("")));
    text = ask("stmk", SLICE_LITERAL("\0\0\0\0\0\0\2\2"), &slices);
    cr_expect_str_eq(text, "514");
    mem_free(text);
    expect("gtmk", "514");
}
