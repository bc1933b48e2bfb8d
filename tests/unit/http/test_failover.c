/* Tests the prediction of how many voters can be stopped. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "admin/health/failover.h"
#include "tests/unit/http/health_fixture.h"

#define ALL_OF_3 "connected_voters\t1, 2, 3\n"
#define ALL_OF_5 "connected_voters\t1, 2, 3, 4, 5\n"
#define LEADER_OF_3                                              \
    ALL_OF_3 "synced_voters\t1, 2, 3\nvoters\t3\nvoters_up\t3\n" \
             "tolerated_failures\t1\n"
#define LEADER_OF_5                                                    \
    ALL_OF_5 "synced_voters\t1, 2, 3, 4, 5\nvoters\t5\nvoters_up\t5\n" \
             "tolerated_failures\t2\n"
#define HANGS "disk_hangs\t1\n"
#define EXPIRED "certificate_days\t0\ncertificate_ended\t1\n"

static struct server_state states[5];
static const struct servers *servers;

/* Diagnoses an ensemble of voters from their replies to hlth. Server 1 is the
 * leader, and NULL stands for a server that did not reply. */
static struct failover assess(const char *const *replies, size_t count,
                              size_t observers)
{
    for (size_t i = 0; i < count; i++) {
        char hlth[400];

        (void)snprintf(hlth, sizeof(hlth), "disk_free_bytes\t9\n%s",
                       replies[i] != NULL ? replies[i] : "");
        state_parse_replies(&states[i],
                            replies[i] == NULL ? ""
                            : i == 0           ? "Mode: leader\n"
                                               : "Mode: follower\n",
                            NULL, hlth);
        states[i].number = i + 1;
    }
    servers = assess_members(states, count, count + observers, count);
    return servers->failover;
}

#define ASSESS(...)                       \
    assess((const char *[]){__VA_ARGS__}, \
           sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *), 0)

static bool has_problem(size_t number, const char *text)
{
    return strstr(problem_of(&states[number - 1]), text) != NULL;
}

Test(fault_tolerance, a_healthy_ensemble_has_the_tolerance_of_its_quorum)
{
    cr_expect_eq(ASSESS(LEADER_OF_3, ALL_OF_3, ALL_OF_3).tolerated_failures, 1);
    for (size_t i = 0; i < 3; i++) {
        cr_expect_str_empty(problem_of(&states[i]));
    }
}

Test(fault_tolerance,
     voters_that_did_not_reply_count_as_up_if_the_leader_sees_them)
{
    struct failover verdict = ASSESS(LEADER_OF_3, NULL, NULL);

    cr_expect_eq(verdict.voters_up, 3);
    cr_expect_eq(verdict.tolerated_failures, 1);
    cr_expect(failover_is_seen_running(servers, 2));
    cr_expect_not(failover_is_seen_running(servers, 4));
    cr_expect_eq(ASSESS("members_absent\t0\n", NULL, NULL).voters_up, 3);
    cr_expect_eq(ASSESS("members_absent\t1\n", NULL, NULL).voters_up, 2);
}

Test(fault_tolerance, the_tolerance_is_unknown_without_the_leader)
{
    cr_expect_eq(ASSESS(NULL, ALL_OF_3, ALL_OF_3).tolerated_failures,
                 HEALTH_UNKNOWN);
}

Test(fault_tolerance, a_follower_whose_vote_does_not_count_is_a_problem)
{
    struct failover verdict =
        ASSESS(ALL_OF_3 "synced_voters\t1, 2\nvoters\t3\nvoters_up\t2\n"
                        "tolerated_failures\t0\n",
               ALL_OF_3, ALL_OF_3);

    cr_expect_eq(verdict.voters_up, 2);
    cr_expect_eq(verdict.tolerated_failures, 0);
    cr_expect_str_empty(problem_of(&states[1]));
    cr_expect(has_problem(3, "does not count this server's vote"));
}

Test(fault_tolerance, missing_peer_link_reduces_the_fault_tolerance_by_one)
{
    const char *leader = LEADER_OF_5, *cut = "connected_voters\t1, 2, 4, 5\n";
    struct failover verdict =
        ASSESS(leader, ALL_OF_5, "connected_voters\t1, 2, 3\n", cut, cut);

    cr_expect_eq(verdict.tolerated_failures, 1);
    cr_expect_str_empty(problem_of(&states[1]));
    cr_expect(has_problem(3, "running voters: 4, 5"));
    cr_expect(has_problem(4, "running voters: 3"));
}

Test(fault_tolerance, missing_link_to_a_stopped_voter_is_not_a_problem)
{
    const char *connected = "connected_voters\t1, 2\nmembers_absent\t1\n";

    (void)ASSESS("connected_voters\t1, 2\nsynced_voters\t1, 2\nvoters\t3\n"
                 "voters_up\t2\ntolerated_failures\t0\n",
                 connected, NULL);
    cr_expect_str_empty(problem_of(&states[1]));
    cr_expect_not(failover_is_seen_running(servers, 3));
    (void)ASSESS("members_absent\t1\n", "members_absent\t1\n", NULL);
    cr_expect_str_empty(problem_of(&states[1]));
}

Test(fault_tolerance,
     missing_links_are_inferred_from_members_absent_on_older_releases)
{
    const char *replies[] = {"members_absent\t0\n", "members_absent\t1\n",
                             "members_absent\t1\n"};

    cr_expect_eq(assess(replies, 3, 0).tolerated_failures, 0);
    cr_expect(has_problem(2, "not connected to all running voters"));
    /* The absent member may be the observer. */
    cr_expect_eq(assess(replies, 3, 1).tolerated_failures, 1);
    cr_expect_str_eq(problem_of(&states[1]),
                     "1 other member is down or not connected");
}

Test(fault_tolerance, full_disk_reduces_the_fault_tolerance_by_one)
{
    cr_expect_eq(ASSESS(LEADER_OF_3, ALL_OF_3 "disk_low\t1\n", ALL_OF_3)
                     .tolerated_failures,
                 0);
}

Test(fault_tolerance, no_voter_can_be_stopped_while_all_disks_hang)
{
    cr_expect_eq(ASSESS(LEADER_OF_3 HANGS, ALL_OF_3 HANGS, ALL_OF_3 HANGS)
                     .tolerated_failures,
                 0);
    cr_expect(has_problem(1, "writes are blocked"));
    cr_expect_str_eq(problem_of(&states[1]), "the disk is not responding");
}

Test(fault_tolerance, a_disk_that_has_recovered_is_not_a_problem)
{
    cr_expect_eq(ASSESS(LEADER_OF_3 "disk_sync_latency_ms\t0\n",
                        ALL_OF_3 "disk_sync_latency_ms\t9000\n", ALL_OF_3)
                     .tolerated_failures,
                 1);
    cr_expect_str_empty(problem_of(&states[1]));
}

Test(fault_tolerance, a_voter_with_two_faults_is_subtracted_once)
{
    cr_expect_eq(ASSESS(LEADER_OF_5, ALL_OF_5, ALL_OF_5,
                        "connected_voters\t1, 2, 3, 4\n",
                        "connected_voters\t1, 2, 3, 5\ndisk_low\t1\n" EXPIRED)
                     .tolerated_failures,
                 1);
}

Test(fault_tolerance, an_expired_certificate_is_a_problem)
{
    static const struct {
        const char *reply, *problem;
        int64_t tolerated;
    } cases[] = {
        {EXPIRED "quorum_certificate_ended\t1\n", "cannot reconnect", 0},
        {EXPIRED "quorum_certificate_ended\t0\n", "TLS clients", 1},
        {EXPIRED, "new TLS connections fail", 0},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect_eq(
            ASSESS(LEADER_OF_3, cases[i].reply, ALL_OF_3).tolerated_failures,
            cases[i].tolerated);
        cr_expect(has_problem(2, cases[i].problem));
        cr_expect_not_null(
            strstr(advice_of(&states[1]), "renew the certificate"));
    }
}

Test(fault_tolerance, an_expired_ca_is_a_problem)
{
    const char *reply = "certificate_days\t90\nquorum_certificate_ended\t1\n";

    cr_expect_eq(ASSESS(LEADER_OF_3, reply, ALL_OF_3).tolerated_failures, 0);
    cr_expect(has_problem(2, "its CA has expired"));
    cr_expect_not_null(
        strstr(advice_of(&states[1]), "renew the CA certificate"));
}
