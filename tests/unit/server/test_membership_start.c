/* Tests of the rules that decide whether and how a server starts. */
#include "base/array_size.h"
#include "membership_rig.h"
#include "proto/members_text.h"
#include "server/migrate/cluster.h"

#define NETWORK \
    (FACT(RUNS_AT_STORED_ADDRESS) | FACT(MAY_LISTEN) | FACT(OTHERS_TOOK_OVER))

static struct world w;

static void tear_down(void)
{
    world_deinit(&w);
}

TestSuite(membership_start, .fini = tear_down);

static void begin(const char *configured)
{
    if (w.arena != NULL) {
        world_deinit(&w);
    }
    world_init(&w, configured);
}

static struct start_plan decide(unsigned true_facts)
{
    (void)world_decide(&w, true_facts);
    return w.plan;
}

Test(membership_start, unchanged_addresses_need_no_network_probe)
{
    static const char *const lists[] = {"a1 a2 a3", "a1 a3", "a1 a2 w3"};

    for (size_t i = 0; i < 2 * ARRAY_SIZE(lists); i++) {
        begin(lists[i / 2]);
        cr_expect_eq(world_decide(&w, 0) & NETWORK, 0);
        world_store(&w, "a1 a2 a3", i % 2 == 0);
        cr_expect_eq(world_decide(&w, 0) & NETWORK, 0);
        cr_expect_eq(w.plan.refusal, START_ALLOWED);
        cr_expect_eq(w.plan.relocation, RELOCATION_NONE);
    }
}

Test(membership_start, relocation_of_a_dynamic_record)
{
    static const struct {
        const char *configured, *recorded, *known;
        /* The results without and with FACT_RUNS_AT_STORED_ADDRESS. */
        enum relocation elsewhere, here;
    } rows[] = {
        {"a1 a2 b3", "a1 a2 a3", "a1 a2 a3", RELOCATION_SERVER,
         RELOCATION_SERVER},
        {"b1 b2 b3", "a1 a2 a3", "a1 a2 a3", RELOCATION_ENSEMBLE,
         RELOCATION_ENSEMBLE},
        /* Commands have moved the servers, and zoo.cfg is outdated. */
        {"b1 b2 b3", "a1 a2 a3", "b1 b2 b3 a4", RELOCATION_ENSEMBLE,
         RELOCATION_NONE},
        {"b1 b2 b3", "a1 a2 a3 a4", "b1 b2 b3 a4", RELOCATION_NONE,
         RELOCATION_NONE},
        /* Releases up to 0.5.0 wrote no known addresses. */
        {"a1 a2 b3", "a1 a2 a3", "", RELOCATION_NONE, RELOCATION_NONE},
        {"b1 b2 b3", "a1 a2 a3", "", RELOCATION_ENSEMBLE, RELOCATION_NONE},
        {"b1 b2 b3", "a1 a2", "", RELOCATION_ENSEMBLE, RELOCATION_ENSEMBLE},
        {"l3", "a1 a2 a3", "", RELOCATION_ENSEMBLE, RELOCATION_NONE},
        {"l3", "l1 l2 l3", "", RELOCATION_NONE, RELOCATION_NONE},
        {"l3", "l1 l2", "", RELOCATION_ENSEMBLE, RELOCATION_ENSEMBLE},
        /* The server was standalone, and may have been removed since. */
        {"", "a1 a2 a3", "a1 a2 a3", RELOCATION_UNCONFIRMED, RELOCATION_NONE},
        {"", "a1 a2", "a1 a2 a3", RELOCATION_UNCONFIRMED, RELOCATION_NONE},
        {"l3", "a1 a2 a3", "a1 a2 l3", RELOCATION_ENSEMBLE, RELOCATION_NONE},
        {"b3", "a1 a2 a3", "a1 a2 a3", RELOCATION_ENSEMBLE,
         RELOCATION_ENSEMBLE},
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        begin(rows[i].configured);
        world_store(&w, rows[i].recorded, false);
        w.facts.known = world_list(&w, rows[i].known);
        cr_expect_eq(decide(0).relocation, rows[i].elsewhere, "row %zu", i);
        cr_expect_eq(decide(FACT(RUNS_AT_STORED_ADDRESS)).relocation,
                     rows[i].here, "row %zu", i);
    }
}

Test(membership_start, only_a_specific_configured_host_is_probed)
{
    struct start_probe probe;

    begin("l3");
    world_store(&w, "a1 a2 a3", false);
    cr_assert_eq(start_locate(&w.facts, &w.plan, &probe), START_NEEDS_FACT);
    cr_expect_eq(probe.stored, &w.record.now.items[2]);
    cr_expect_null(probe.configured);
    w.facts.configured = world_list(&w, "b3");
    cr_assert_eq(start_locate(&w.facts, &w.plan, &probe), START_NEEDS_FACT);
    cr_expect_eq(probe.configured, &w.facts.configured.items[0]);
}

Test(membership_start, a_server_without_lines_adopts_a_usable_address)
{
    begin("");
    world_store(&w, "a1 a2 a3", false);
    cr_expect_eq(decide(0).refusal, START_NEEDS_OWN_LINE);
    cr_expect_eq(decide(FACT(MAY_LISTEN)).refusal, START_ALLOWED);
    cr_expect_eq(w.plan.relocation, RELOCATION_UNCONFIRMED);
    w.config.quorum_listen_on_all = true;
    cr_expect_eq(decide(0).refusal, START_ALLOWED);
    w.config.configured_count = 1;
    cr_expect_eq(decide(0).refusal, START_NEEDS_OWN_LINE);
    begin("");
    world_store(&w, "a1 a2 u3", false);
    cr_expect_eq(decide(FACT(MAY_LISTEN)).refusal, START_NEEDS_OWN_LINE);
    w.record.now =
        members_copy_with(&w.record.now, &(struct member){.id = 3}, w.arena);
    cr_expect_eq(decide(FACT(MAY_LISTEN)).refusal, START_NEEDS_OWN_LINE);
}

Test(membership_start, a_standalone_server_refuses_the_data_of_a_member)
{
    begin("b3");
    world_store(&w, "a1 a2 a3", true);
    cr_expect_eq(decide(FACT(TREE_LISTS_SERVERS)).refusal,
                 START_MEMBER_DATA_MAY_LEAVE);
    cr_expect_not(w.plan.clears_server_id);
    cr_expect_eq(decide(0).refusal, START_ALLOWED);
    cr_expect(w.plan.clears_server_id);
    cr_expect_eq(w.plan.relocation, RELOCATION_NONE);
    w.facts.stored_id = 2;
    cr_expect_eq(decide(0).refusal, START_ALLOWED);
    w.durable.recovering = true;
    cr_expect_eq(decide(0).refusal, START_MEMBER_DATA);
    begin("a3");
    world_store(&w, "a1 a2 a3", false);
    cr_expect_eq(decide(FACT(TREE_LISTS_SERVERS)).refusal, START_ALLOWED);
    cr_expect_not(w.plan.clears_server_id);
    w.facts.stored_id = 2;
    cr_expect_eq(decide(0).refusal, START_MEMBER_DATA);
}

Test(membership_start, a_joining_server_is_standalone_only_with_its_own_data)
{
    begin("a3");
    cr_expect_not(decide(0).becomes_member);
    w.config.joins = true;
    cr_expect(decide(0).becomes_member);
    w.config.bootstrap = true;
    cr_expect_not(decide(0).becomes_member);
    w.config.bootstrap = false;
    world_store(&w, "a1 a2 a3", true);
    cr_expect(decide(FACT(TREE_LISTS_SERVERS)).becomes_member);
    cr_expect_eq(w.plan.refusal, START_ALLOWED);
    cr_expect_not(decide(0).becomes_member);
    cr_expect(w.plan.clears_server_id);
    w.facts.stored_id = 0;
    cr_expect_not(decide(FACT(TREE_LISTS_SERVERS)).becomes_member);
}

Test(membership_start, an_emptied_member_does_not_run_alone)
{
    begin("a3");
    w.config.members_file_ignored = true;
    cr_expect_eq(decide(0).refusal, START_UNCONFIRMED_MEMBERS_FILE);
    w.config.joins = true;
    cr_expect_eq(decide(0).refusal, START_ALLOWED);
    w.config.joins = false;
    world_store(&w, "a1 a2 a3", false);
    cr_expect_eq(decide(0).refusal, START_ALLOWED);
    begin("a1 a3");
    w.config.members_file_ignored = true;
    cr_expect_eq(decide(0).refusal, START_ALLOWED);
}

Test(membership_start, a_quarantined_member_does_not_run_alone)
{
    const unsigned member = FACT(WAS_QUARANTINED) | FACT(QUARANTINED_AS_MEMBER);
    zxid_t *const zxids[] = {&w.durable.zxid_last, &w.durable.zxid_checkpoint};

    begin("a1 a3");
    cr_expect_eq(decide(member).refusal, START_ALLOWED);
    begin("a3");
    cr_expect_eq(decide(FACT(WAS_QUARANTINED)).refusal, START_ALLOWED);
    for (size_t i = 0; i < 2; i++) {
        cr_expect_eq(decide(member).refusal, START_QUARANTINED_MEMBER);
        w.config.joins = true;
        cr_expect_eq(decide(member).refusal, START_ALLOWED);
        w.config.joins = false;
        *zxids[i] = 1;
        cr_expect_eq(decide(member).refusal, START_ALLOWED);
        *zxids[i] = 0;
    }
    w.config.sources_count = 1;
    cr_expect_eq(decide(member).refusal, START_ALLOWED);
    w.config.sources_count = 0;
    w.durable.epoch_current = 1;
    cr_expect_eq(decide(member).refusal, START_ALLOWED);
}

Test(membership_start, the_cluster_id_decides_about_a_migration)
{
    begin("a1 a2 a3");
    cr_expect_eq(decide(0).migration, START_NO_MIGRATION);
    w.config.sources_count = 1;
    w.config.db_autocreate = false;
    cr_expect_eq(decide(FACT(WAS_QUARANTINED)).migration, START_FOLLOW_SOURCES);
    cr_expect_not(w.plan.wants_snapshot || w.plan.members_of_record);
    cr_expect_eq(decide(FACT(OTHERS_TOOK_OVER)).migration,
                 START_IGNORE_SOURCES_COMPLETED);
    w.durable.cluster_id[5] = 1;
    cr_expect_eq(decide(0).migration, START_IGNORE_SOURCES_OTHER_DATA);
    cluster_make_joined_id(0, w.durable.cluster_id);
    cr_expect_eq(decide(0).migration, START_NO_MIGRATION);
    cluster_make_following_id(0, w.durable.cluster_id);
    cr_expect_eq(decide(FACT(OTHERS_TOOK_OVER)).migration,
                 START_FOLLOW_SOURCES);
    w.config.sources_count = 0;
    cr_expect_eq(decide(0).refusal, START_UNFINISHED_MIGRATION);
}

Test(membership_start, bootstrap_is_refused_at_later_starts)
{
    zxid_t *const zxids[] = {&w.durable.zxid_last, &w.durable.zxid_checkpoint};

    begin("a1 a2 a3");
    w.config.bootstrap = true;
    w.durable.epoch_accepted = 1; /* The first election was interrupted. */
    cr_expect_eq(decide(0).refusal, START_ALLOWED);
    for (size_t i = 0; i < 2; i++) {
        *zxids[i] = 1;
        cr_expect_eq(decide(0).refusal, START_BOOTSTRAP_WITH_DATA);
        *zxids[i] = 0;
    }
    cr_expect_eq(decide(FACT(QUARANTINED_AS_MEMBER)).refusal,
                 START_BOOTSTRAP_WITH_DATA);
    w.durable.recovering = true;
    cr_expect_eq(decide(0).refusal, START_BOOTSTRAP_WITH_DATA);
}

Test(membership_start, an_empty_server_may_have_to_wait_for_an_ensemble)
{
    begin("a1 a2 a3");
    w.config.bootstrap = true;
    cr_expect_not(decide(0).members_of_record || w.plan.wants_snapshot);
    cr_expect(w.plan.bootstrap);
    cr_expect(decide(FACT(WAS_QUARANTINED)).wants_snapshot);
    w.config.bootstrap = false;
    cr_expect_not(decide(0).bootstrap);
    w.config.db_autocreate = false;
    cr_expect(decide(0).members_of_record);
    cr_expect_not(decide(FACT(HAS_INITIALIZE_FILE)).members_of_record);
    w.membership.version = 1;
    cr_expect(decide(FACT(HAS_INITIALIZE_FILE)).members_of_record);
    begin("a3");
    w.config.db_autocreate = false;
    cr_expect_not(decide(0).members_of_record);
    w.config.joins = true;
    cr_expect(decide(0).members_of_record);
}

Test(membership_start, a_sole_voter_may_grow_only_if_zoo_cfg_can_record_that)
{
    begin("a1 a3");
    w.durable.zxid_checkpoint = 7;
    cr_expect_not(decide(0).must_stay_alone);
    cr_expect_eq(w.plan.configured_alone_at, 0);
    w.membership.servers[0].observer = true;
    cr_expect(decide(0).must_stay_alone);
    cr_expect_eq(w.plan.configured_alone_at, 7);
    w.durable.zxid_last = 9;
    cr_expect_not(decide(FACT(CONFIG_IS_REPLACEABLE)).must_stay_alone);
    cr_expect_eq(w.plan.configured_alone_at, 9);
    w.config.overridden_voters = 1;
    w.config.overridden_voter_number = 3;
    cr_expect(decide(0).must_stay_alone);
    cr_expect_eq(w.plan.configured_alone_at, 9);
    w.config.overridden_voter_number = 1;
    cr_expect_not(decide(0).must_stay_alone);
    w.config.overridden_voters = 2;
    cr_expect_not(decide(0).must_stay_alone);
    cr_expect_eq(w.plan.configured_alone_at, 0);
    w.config.overridden_voters = 0;
    w.config.joins = true;
    cr_expect_not(decide(0).must_stay_alone);
    cr_expect_eq(w.plan.configured_alone_at, 0);
}

Test(membership_start, data_has_reverted_only_if_all_signs_agree)
{
    begin("a1 a3");
    for (unsigned signs = 0; signs < 16; signs++) {
        w.membership.ensemble = (signs & 1) != 0;
        w.durable.recovering = (signs & 2) == 0;
        cr_expect_eq(start_has_reverted(&w.membership, &w.durable,
                                        (signs & 4) != 0, (signs & 8) != 0),
                     signs == 15);
    }
}

Test(membership_start, each_refusal_has_a_message)
{
    begin("");
    for (int refusal = START_ALLOWED; refusal <= START_REVERTED; refusal++) {
        struct buf text = {0};

        start_format_refusal((enum start_refusal)refusal, 3, &text);
        cr_expect_eq(text.len > 0, refusal != START_ALLOWED);
        buf_deinit(&text);
    }
}
