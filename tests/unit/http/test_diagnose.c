/* Tests how corral status diagnoses servers from their replies. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "tests/unit/http/health_fixture.h"

#define APACHE                                                            \
    "Zookeeper version: 3.9.3-c26634f34490bb0ea7a09cc51e05ede3b4e320ee, " \
    "built on 2024-10-17 23:21 UTC\nLatency min/avg/max: 0/0.5/3\n"       \
    "Received: 9\nSent: 8\nConnections: 3\nOutstanding: 1\n"

/* Assesses the servers, and returns true if the ensemble serves clients. */
static bool serves(struct server_state *states, size_t count)
{
    return assess_members(states, count, 0, 0)->serves;
}

Test(server_diagnosis, apache_srvr_and_mntr_replies_are_parsed)
{
    struct server_state state;

    state_parse_replies(&state, APACHE "Zxid: 0x200000010\nMode: leader\n",
                        "zk_version\t3.9.3\nzk_quorum_size\t3.0\n"
                        "zk_synced_followers\t1.0\n",
                        NULL);
    cr_expect(state.answered);
    cr_expect_eq(state.role, SERVER_ROLE_LEADER);
    cr_expect_str_eq(state.version, "3.9.3");
    cr_expect_eq(state.zxid, 0x200000010);
    cr_expect_eq(state.connections, 3);
    cr_expect_eq(state.outstanding, 1);
    cr_expect_eq(state.report.disk_free_bytes, HEALTH_UNKNOWN);
    cr_expect(serves(&state, 1));
    cr_expect_str_eq(problem_of(&state), "1 of 2 followers are synced");
}

Test(server_diagnosis, an_unknown_role_keeps_its_name_and_counts_as_serving)
{
    struct server_state state;

    state_parse_replies(&state, "Mode: witness\n", NULL, NULL);
    cr_expect_eq(state.role, SERVER_ROLE_UNKNOWN);
    cr_expect_str_eq(state.role_name, "witness");
    cr_expect(serves(&state, 1));
    cr_expect_str_eq(problem_of(&state), "");
}

Test(server_diagnosis, leader_is_not_blamed_for_a_follower_known_to_be_down)
{
    struct server_state states[3];
    const char *leader = "zk_quorum_size\t3\nzk_synced_followers\t1\n";

    state_parse_replies(&states[0], "Zxid: 0x200000010\nMode: leader\n", leader,
                        NULL);
    state_parse_replies(&states[1], "Zxid: 0x200000010\nMode: follower\n", NULL,
                        NULL);
    state_parse_replies(&states[2], NULL, NULL, NULL);
    cr_expect(serves(states, 3));
    cr_expect_str_eq(problem_of(&states[0]), "");
    cr_expect_str_neq(problem_of(&states[2]), "");
    cr_expect(serves(states, 2));
    cr_expect_str_eq(problem_of(&states[0]), "1 of 2 followers are synced");
}

/* UBSan detects an overflow in the number of missing followers. */
Test(server_diagnosis, extreme_follower_counts_do_not_overflow)
{
    static const char *const replies[] = {
        "zk_synced_followers\t9223372036854775807\n",
        "zk_quorum_size\t1\nzk_synced_followers\t9223372036854775807\n",
        "zk_quorum_size\t-9223372036854775808\nzk_synced_followers\t1\n"};

    for (size_t i = 0; i < sizeof(replies) / sizeof(replies[0]); i++) {
        struct server_state states[3];

        state_parse_replies(&states[0], "Mode: leader\n", replies[i], NULL);
        state_parse_replies(&states[1], NULL, NULL, NULL);
        state_parse_replies(&states[2], NULL, NULL, NULL);
        (void)serves(states, 3);
        cr_expect_str_eq(problem_of(&states[0]), "");
    }
}

Test(server_diagnosis, each_unhealthy_server_gets_a_problem_description)
{
    struct server_state states[6];

    state_parse_replies(&states[0], "Zxid: 0x200000010\nMode: leader\n", NULL,
                        NULL);
    state_parse_replies(&states[1], "Zxid: 0x20000000e\nMode: follower\n",
                        "zk_disk_low\t1\n", NULL);
    state_parse_replies(&states[2], "Zxid: 0x1ffff0000\nMode: leader\n", NULL,
                        NULL);
    state_parse_replies(
        &states[3],
        "This ZooKeeper instance is not currently serving requests\n", NULL,
        NULL);
    state_parse_replies(&states[4], "Zxid: 0x200000001\nMode: read-only\n",
                        NULL, NULL);
    state_parse_replies(&states[5], "Zxid: 0x200000010\nMode: observer\n", NULL,
                        NULL);
    cr_expect(serves(states, 6));
    cr_expect_str_eq(problem_of(&states[0]), "");
    cr_expect_eq(states[1].lag, 2);
    cr_expect_str_eq(problem_of(&states[1]), "disk full");
    cr_expect_eq(states[2].lag, 16);
    cr_expect_str_eq(problem_of(&states[2]),
                     "stale leader: another leader has a newer zxid");
    cr_expect_eq(states[3].lag, HEALTH_UNKNOWN);
    cr_expect_str_eq(problem_of(&states[3]), "not serving clients");
    cr_expect_not_null(
        strstr(advice_of(&states[3]), "replace this server too"));
    cr_expect_str_eq(problem_of(&states[4]),
                     "read-only: not connected to a leader");
    cr_expect_str_eq(problem_of(&states[5]), "");
    cr_expect_not(serves(&states[3], 2));
}

static bool refuses_writes(const char *leader, const char *one,
                           const char *other)
{
    struct server_state states[3];

    state_parse_replies(&states[0], "Zxid: 0x200000010\nMode: leader\n", leader,
                        NULL);
    state_parse_replies(&states[1], "Zxid: 0x200000010\nMode: follower\n", one,
                        NULL);
    state_parse_replies(&states[2], "Zxid: 0x200000010\nMode: follower\n",
                        other, NULL);
    return assess_members(states, 3, 0, 0)->refuses_writes;
}

Test(server_diagnosis, writes_need_disk_space_on_the_leader_and_on_a_quorum)
{
    const char *leader = "zk_quorum_size\t3\nzk_disk_low\t0\n";
    const char *room = "zk_disk_low\t0\n", *full = "zk_disk_low\t1\n";

    cr_expect_not(refuses_writes(leader, room, room));
    cr_expect_not(refuses_writes(leader, full, room));
    cr_expect(refuses_writes(leader, full, full));
    cr_expect(refuses_writes(full, room, room));
}

/* Returns true if writes are refused while the disks of the listed servers are
 * full. Server 1 leads, and server 2 has three of the six votes. */
static bool refuses_weighted_writes(const char *full)
{
    struct server_state states[4];

    for (int i = 0; i < 4; i++) {
        char hlth[256];

        (void)snprintf(hlth, sizeof(hlth),
                       "server\t%d\ndisk_free_bytes\t9\ndisk_low\t%d\n"
                       "voters\t4\nserver.1=a:1:2\nserver.2=b:1:2\n"
                       "server.3=c:1:2\nserver.4=d:1:2\ngroup.1=1:2:3:4\n"
                       "weight.2=3\nversion=0\n",
                       i + 1, strchr(full, '1' + i) != NULL);
        state_parse_replies(&states[i],
                            i == 0 ? "Mode: leader\n" : "Mode: follower\n",
                            NULL, hlth);
    }
    return assess_members(states, 4, 0, 0)->refuses_writes;
}

Test(server_diagnosis, weights_decide_whether_full_disks_block_writes)
{
    cr_expect(refuses_weighted_writes("2"));
    cr_expect_not(refuses_weighted_writes("34"));
}

Test(server_diagnosis, lagging_follower_is_reported_as_a_problem)
{
    struct server_state states[2];

    state_parse_replies(&states[0], "Zxid: 0x200005000\nMode: leader\n", NULL,
                        NULL);
    state_parse_replies(&states[1], "Zxid: 0x200000010\nMode: follower\n", NULL,
                        NULL);
    cr_expect(serves(states, 2));
    cr_expect_str_eq(problem_of(&states[1]),
                     "lagging behind the leader: reads return stale data");
}

Test(server_diagnosis, no_quorum_quarantine_and_certificate_expiry_are_reported)
{
    struct server_state states[3];

    state_parse_replies(
        &states[0], "This ZooKeeper instance is not currently serving\n", NULL,
        "server\t2\nwait_code\tno_quorum\nwait_message\tno quorum: too few "
        "voters are reachable; unreachable servers: 1, "
        "3\ndisk_free_bytes\t500\ndisk_low\t0\n");
    state_parse_replies(
        &states[1], "Zxid: 0x100000001\nMode: follower\n", NULL,
        "server\t1\ndisk_free_bytes\t500\ndisk_low\t0\ndamaged\t2\n");
    state_parse_replies(
        &states[2], "Zxid: 0x100000001\nMode: leader\n", NULL,
        "server\t3\ndisk_free_bytes\t500\ndisk_low\t0\ndamaged\t0\n"
        "certificate_days\t13\n");
    cr_expect(serves(states, 3));
    cr_expect_eq(states[0].number, 2);
    cr_expect_eq(states[0].report.disk_free_bytes, 500);
    cr_expect_str_eq(
        problem_of(&states[0]),
        "no quorum: too few voters are reachable; unreachable servers: 1, 3");
    cr_expect_not_null(strstr(advice_of(&states[0]), "repair the network"));
    cr_expect_str_eq(problem_of(&states[1]), "");
    cr_expect_str_eq(warning_of(&states[1]),
                     "corrupt or obsolete data was quarantined in damaged.2");
    cr_expect_str_eq(warning_of(&states[2]),
                     "TLS certificate expires in 13 days");
    cr_expect_not_null(advice_of(&states[2]));
}

Test(server_diagnosis, certificate_expiry_warning_states_the_remaining_days)
{
    static const char *const cases[][2] = {
        {"certificate_days\t9\ncertificate_ended\t0\n",
         "TLS certificate expires in 9 days"},
        {"certificate_days\t1\ncertificate_ended\t0\n",
         "TLS certificate expires in 1 day"},
        {"certificate_days\t0\ncertificate_ended\t0\n",
         "TLS certificate expires in less than a day"},
        {"certificate_days\t90\nquorum_certificate_ended\t1\n",
         "CA certificate has expired"},
        {"certificate_days\t0\ncertificate_ended\t1\n",
         "TLS certificate has expired"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct server_state state;

        state_parse_replies(&state, "Zxid: 0x100000001\nMode: leader\n", NULL,
                            cases[i][0]);
        cr_expect(serves(&state, 1));
        cr_expect_str_eq(warning_of(&state), cases[i][1]);
    }
}

/* After a power outage, the other servers reject this server's connections. */
Test(server_diagnosis,
     expired_certificate_is_reported_as_the_cause_of_no_quorum)
{
    struct server_state state;

    state_parse_replies(
        &state, "This ZooKeeper instance is not currently serving\n", NULL,
        "server\t1\nwait_code\tno_quorum\nwait_message\tno quorum: too few "
        "voters are reachable\n"
        "certificate_days\t0\ncertificate_ended\t1\n");
    cr_expect_not(serves(&state, 1));
    cr_expect_str_eq(
        problem_of(&state),
        "TLS certificate has expired; no quorum: too few voters are reachable");
    cr_expect_not_null(strstr(advice_of(&state), "renew the certificate"));

    state_parse_replies(
        &state, "This ZooKeeper instance is not currently serving\n", NULL,
        "server\t1\nwait_code\tno_quorum\nwait_message\tno quorum: too few "
        "voters are reachable\n"
        "certificate_days\t90\nquorum_certificate_ended\t1\n");
    cr_expect_not(serves(&state, 1));
    cr_expect_str_eq(
        problem_of(&state),
        "CA certificate has expired; no quorum: too few voters are reachable");
    cr_expect_not_null(strstr(advice_of(&state), "renew the CA certificate"));
}

Test(server_diagnosis, a_disk_that_hangs_explains_why_a_server_does_not_serve)
{
    struct server_state state;

    state_parse_replies(
        &state, "This ZooKeeper instance is not currently serving\n", NULL,
        "wait_code\telecting\nwait_message\tleader election in progress\n"
        "disk_hangs\t1\n");
    cr_expect_not(serves(&state, 1));
    cr_expect_str_eq(problem_of(&state), "the disk is not responding");
}

Test(server_diagnosis, slow_disk_and_frequent_elections_cause_warnings)
{
    static const char *const cases[][2] = {
        {"sync_ms\t250\nlooks\t4\n", ""},
        {"sync_ms\t600\nlooks\t0\n", "slow disk: write latency is 600 ms"},
        {"sync_ms\t1\ndisk_slow\t1\ndisk_sync_latency_ms\t4000\n",
         "slow disk: write latency is 4000 ms"},
        {"sync_ms\t1\ndisk_slow\t0\ndisk_sync_latency_ms\t20\n", ""},
        {"looks\t7\nrejoins\t7\nleader_changes\t0\n",
         "lost contact with a running leader 7 times in the last 10 minutes"},
        {"looks\t7\nrejoins\t0\nleader_changes\t7\n",
         "the ensemble's leader changed 7 times in the last 10 minutes"},
        {"looks\t7\nrejoins\t3\nleader_changes\t4\n", ""},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct server_state state;

        state_parse_replies(&state, "Zxid: 0x100000001\nMode: follower\n", NULL,
                            cases[i][0]);
        (void)serves(&state, 1);
        cr_expect_str_eq(warning_of(&state), cases[i][1]);
        cr_expect_eq(advice_of(&state) != NULL, cases[i][1][0] != '\0');
    }
}

/* Packaged servers are being joined into an ensemble, and one already has
 * data. */
Test(server_diagnosis,
     new_ensemble_option_is_recommended_only_for_the_server_with_data)
{
    static const char lost[] =
        "wait_code\tquorum_data_lost\nwait_message\tdata lost\n";
    struct server_state states[3];

    state_parse_replies(&states[0], "", NULL,
                        "wait_code\tonly_copy\nwait_message\tonly copy\n");
    state_parse_replies(&states[1], "", NULL, lost);
    state_parse_replies(&states[2], "", NULL, lost);
    cr_expect_not(serves(states, 3));
    cr_expect_not_null(strstr(advice_of(&states[0]), "--new-ensemble"));
    cr_expect_str_eq(
        problem_of(&states[1]),
        "this server has no data and is waiting for the server that has data");
    cr_expect_null(advice_of(&states[1]));
    cr_expect_not(serves(&states[1], 2));
    state_parse_replies(&states[1], "", NULL, lost);
    cr_expect_not(serves(&states[1], 1));
    cr_expect_not_null(
        strstr(advice_of(&states[1]), "Recover from the loss of a quorum"));
}

/* Packaged servers are being joined into an ensemble, and one has not been
 * restarted yet. */
Test(server_diagnosis, standalone_server_among_ensemble_members_is_a_problem)
{
    struct server_state states[2];

    state_parse_replies(&states[0], "", NULL,
                        "wait_code\tno_quorum\nwait_message\tno quorum: too "
                        "few voters are reachable\n");
    state_parse_replies(&states[1], "Mode: standalone\n", NULL, NULL);
    cr_expect_not(serves(states, 2));
    cr_expect_str_eq(
        problem_of(&states[1]),
        "running standalone, with data separate from the ensemble's");

    state_parse_replies(&states[0], "Mode: leader\n", NULL, NULL);
    state_parse_replies(&states[1], "Mode: standalone\n", NULL, NULL);
    cr_expect(serves(states, 2));
    cr_expect_str_eq(
        problem_of(&states[1]),
        "running standalone, with data separate from the ensemble's");

    state_parse_replies(&states[0], "", NULL, "wait_code\tjoin_not_added\n");
    state_parse_replies(&states[1], "Mode: standalone\n", NULL, NULL);
    cr_expect(serves(states, 2));
    cr_expect_str_empty(problem_of(&states[1]));
}

Test(server_diagnosis, advice_depends_on_the_wait_code_and_not_on_the_message)
{
    struct server_state state;

    state_parse_replies(&state, "", NULL,
                        "wait_code\tno_quorum\nwait_message\tany text\n");
    cr_expect_not(serves(&state, 1));
    cr_expect_str_eq(problem_of(&state), "any text");
    cr_expect_not_null(strstr(advice_of(&state), "start the missing servers"));
}

Test(server_diagnosis, an_unknown_wait_reason_is_shown_without_advice)
{
    struct server_state state;

    state_parse_replies(&state, "", NULL,
                        "wait_code\tfuture\nwait_message\tany text\n");
    cr_expect_not(serves(&state, 1));
    cr_expect_str_eq(problem_of(&state), "any text");
    cr_expect_null(advice_of(&state));
}

Test(server_diagnosis, recovery_is_not_recommended_while_a_quorum_exists)
{
    static const char *const isolated[] = {
        "wait_code\tno_quorum\nwait_message\tno quorum\n",
        "wait_code\tno_quorum_with_data\nwait_message\tno quorum\n",
        "wait_code\tquorum_data_lost\nwait_message\trun --new-ensemble\n",
        "wait_code\tonly_copy\nwait_message\trun --new-ensemble\n"};
    static const char *const others[][2] = {
        {"Mode: leader\n", NULL},
        {"Mode: follower\n", NULL},
        {"", "wait_code\trestart_wait\nwait_message\twaiting\n"}};

    for (size_t i = 0; i < ARRAY_SIZE(isolated); i++) {
        for (size_t k = 0; k < ARRAY_SIZE(others); k++) {
            struct server_state states[2];

            state_parse_replies(&states[0], "", NULL, isolated[i]);
            state_parse_replies(&states[1], others[k][0], NULL, others[k][1]);
            (void)serves(states, 2);
            cr_expect_str_not_empty(problem_of(&states[0]));
            cr_expect_null(strstr(problem_of(&states[0]), "--new-ensemble"));
            cr_expect_not_null(strstr(advice_of(&states[0]), "have a quorum"));
        }
    }
}

/* The command may be on the same side of a partition as the isolated server. */
Test(server_diagnosis, recovery_is_not_recommended_for_unreachable_voters)
{
    struct server_state state;

    state_parse_replies(&state, "", NULL,
                        "wait_code\tno_quorum\nwait_message\tno quorum\n");
    cr_expect_not(serves(&state, 1));
    cr_expect_null(strstr(advice_of(&state), "Recovering"));
}

Test(server_diagnosis, a_refusal_that_only_the_peer_reports_is_named)
{
    struct server_state states[2];

    state_parse_replies(&states[0], "", NULL,
                        "server\t1\ndisk_free_bytes\t9\nwait_code\t"
                        "no_quorum\nwait_message\tno quorum\n");
    state_parse_replies(
        &states[1], "Mode: leader\n", NULL,
        "server\t2\ndisk_free_bytes\t9\nauth_mismatch_servers\t1\n");
    cr_expect(serves(states, 2));
    cr_expect_str_eq(problem_of(&states[0]),
                     "not serving clients: the handshake with server 2 is "
                     "refused because the shared secret is wrong or missing");
    cr_expect_str_eq(problem_of(&states[1]), "");
}

Test(server_diagnosis, only_the_leaders_refusal_explains_a_synchronization)
{
    struct server_state states[3];

    state_parse_replies(&states[0], "Mode: leader\n", NULL,
                        "server\t1\ndisk_free_bytes\t9\n");
    state_parse_replies(&states[1], "", NULL,
                        "server\t2\ndisk_free_bytes\t9\nwait_code\tsyncing\n"
                        "wait_message\tsynchronizing\n");
    state_parse_replies(&states[2], "", NULL,
                        "server\t3\ndisk_free_bytes\t9\nwait_code\tsyncing\n"
                        "port_mismatch_servers\t1, 2\n");
    cr_expect(serves(states, 3));
    cr_expect_str_eq(problem_of(&states[1]), "synchronizing");
    cr_expect_not_null(strstr(problem_of(&states[2]), "ports are swapped"));
}

Test(server_diagnosis, a_refused_version_is_blamed_on_the_waiting_server)
{
    struct server_state states[2];

    state_parse_replies(
        &states[0], "Mode: leader\n", NULL,
        "server\t1\ndisk_free_bytes\t9\nversion_mismatch_servers\t2\n");
    state_parse_replies(&states[1], "", NULL, NULL);
    states[1].number = 2;
    cr_expect(serves(states, 2));
    cr_expect_str_eq(
        problem_of(&states[1]),
        "not serving clients: the handshake with server 1 is "
        "refused because there is no common peer protocol version");
    cr_expect_not_null(strstr(advice_of(&states[1]), "0.7.0 or later"));
    cr_expect_str_eq(warning_of(&states[0]), "");
}

Test(server_diagnosis, a_refused_version_is_a_warning_if_no_server_waits)
{
    struct server_state state;

    state_parse_replies(
        &state, "Mode: follower\n", NULL,
        "server\t1\ndisk_free_bytes\t9\nversion_mismatch_servers\t2, 3\n");
    cr_expect(serves(&state, 1));
    cr_expect_str_eq(problem_of(&state), "");
    cr_expect_str_eq(warning_of(&state),
                     "the handshake with servers 2, 3 is refused because there "
                     "is no common peer protocol version");
    cr_expect_not_null(strstr(advice_of(&state), "0.7.0 or later"));
}

Test(server_diagnosis, an_imported_server_keeps_its_advice_despite_a_refusal)
{
    struct server_state state;

    state_parse_replies(&state, "", NULL,
                        "wait_code\timported\nwait_message\timported\n"
                        "port_mismatch_servers\t2\n");
    cr_expect_not(serves(&state, 1));
    cr_expect_not_null(strstr(advice_of(&state), "replace the next ZooKeeper"));
}
