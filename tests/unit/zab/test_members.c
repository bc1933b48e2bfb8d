/* Tests membership changes (docs/internals/zab.md#members). Server 1 leads in
 * epoch 4, and its history is 3.1 to 3.5. The oracle (oraclePath) can permit
 * one of two voters to continue alone. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture_leader.h"
#include "zab/zab_internal.h"

static struct fixture f;

static void lead(unsigned voters, unsigned observers, uint64_t learners)
{
    fixture_init_leader(&f, voters, observers);
    f.config.members_change = true;
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, learners);
}

static void tear_down(void)
{
    fixture_finish(&f);
}

TestSuite(zab_members, .fini = tear_down);

/* Sends a FOLLOWER_INFO with a data ID, which peer_follower_info() omits. */
static void ask(uint64_t id, uint32_t accepted, uint32_t current, uint64_t data)
{
    peer_sends(&f, id,
               &(struct peer_msg){.type = PEER_FOLLOWER_INFO,
                                  .epoch = accepted,
                                  .zxid = f.durable.zxid_last,
                                  .follower_info.epoch_current = current,
                                  .follower_info.data = data});
}

static void join(uint64_t id)
{
    peer_connect(&f, id, true);
    ask(id, 3, 3, 0);
}

/* The voters change from {1,2,3} to {1,4,5}. With a single record, 4 and 5
 * could elect a leader by the new list, and 2 and 3 by the old list. */
Test(zab_members, joint_record_needs_a_quorum_of_both_member_lists)
{
    zxid_t joint;

    lead(3, 2, BIT(2) | BIT(3) | BIT(4) | BIT(5));
    cr_assert(zab_can_change_members(f.zab));
    joint = fixture_propose_members(&f, BIT(1) | BIT(2) | BIT(3),
                                    BIT(1) | BIT(4) | BIT(5), 0);
    cr_assert_not_null(fixture_sent(&f, PEER_PROPOSE, 4));
    cr_assert_not(zab_can_change_members(f.zab));
    fixture_write_all(&f);
    peer_ack(&f, 4, joint);
    peer_ack(&f, 5, joint);
    cr_assert_lt(zab_committed(f.zab), joint);
    cr_assert_not(zab_must_finalize_members(f.zab));
    peer_ack(&f, 2, joint);
    cr_assert_eq(zab_committed(f.zab), joint);
    cr_assert(zab_must_finalize_members(f.zab));
    cr_assert_not(zab_can_change_members(f.zab));
}

Test(zab_members, final_record_needs_only_a_quorum_of_the_new_members)
{
    zxid_t zxid;

    lead(3, 2, BIT(2) | BIT(3) | BIT(4) | BIT(5));
    zxid = fixture_propose_members(&f, BIT(1) | BIT(2) | BIT(3),
                                   BIT(1) | BIT(4) | BIT(5), 0);
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    peer_ack(&f, 4, zxid);
    fixture_clear(&f);
    zxid = fixture_propose_members(&f, 0, BIT(1) | BIT(4) | BIT(5), 0);
    fixture_write_all(&f);
    cr_assert_null(fixture_sent(&f, PEER_PROPOSE, 2));
    cr_assert_lt(zab_committed(f.zab), zxid);
    peer_ack(&f, 5, zxid);
    cr_assert_eq(zab_committed(f.zab), zxid);
    /* A removed member gets the record. */
    cr_assert_not_null(fixture_sent(&f, PEER_INFORM, 2));
    cr_assert(zab_can_change_members(f.zab));
    cr_assert_not(zab_member_is_listed(f.zab, 1));
    cr_assert_eq(zab_members(f.zab).zxid, zxid);
}

Test(zab_members, removed_leader_commits_its_removal_and_resigns)
{
    uint64_t old = BIT(1) | BIT(2) | BIT(3), now = BIT(2) | BIT(3);
    const struct fixture_event *resign;
    zxid_t zxid;

    lead(3, 0, BIT(2) | BIT(3));
    zxid = fixture_propose_members(&f, old, now, 0);
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    /* The leader is not in the new list. */
    cr_assert_lt(zab_committed(f.zab), zxid);
    peer_ack(&f, 3, zxid);
    zxid = fixture_propose_members(&f, 0, now, 0);
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    cr_assert_lt(zab_committed(f.zab), zxid);
    peer_ack(&f, 3, zxid);
    resign = fixture_sent(&f, PEER_RESIGN, 2);
    cr_assert_not_null(resign);
    cr_assert_neq(resign->msg.resign.successor, 0);
    cr_assert_lt(fixture_find_sent(&f, PEER_COMMIT, 3, 0),
                 fixture_find_sent(&f, PEER_RESIGN, 3, 0));
    peer_connect(&f, 2, false);
    peer_connect(&f, 3, false);
    cr_assert(fixture_in_phase(&f, "election"));
}

/* A former voter may have promised a later epoch. */
Test(zab_members, demoted_voter_with_a_higher_epoch_forces_a_new_epoch)
{
    zxid_t zxid;

    lead(4, 0, BIT(2) | BIT(3));
    zxid = fixture_propose_members(&f, BIT(1) | BIT(2) | BIT(3) | BIT(4),
                                   BIT(1) | BIT(2) | BIT(3), BIT(4));
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    peer_ack(&f, 3, zxid);
    peer_connect(&f, 4, true);
    ask(4, 9, 3, 0);
    cr_assert(fixture_in_phase(&f, "discovery"));
    peer_follower_info(&f, 2, 4);
    cr_assert_eq(fixture_sent(&f, PEER_NEW_EPOCH, 4)->msg.epoch, 10);
}

/* An observer receives no records between NEW_LEADER and UP_TO_DATE. A log read
 * that sends nothing for this reason does not mean that the log was purged. */
Test(zab_members, voter_that_is_demoted_during_a_log_read_stays_connected)
{
    const uint64_t remaining = BIT(1) | BIT(2) | BIT(3);
    struct learner_history has;
    zxid_t zxid;

    fixture_init_leader(&f, 4, 0);
    f.config.members_change = true;
    f.config.history_bytes_max = 1;
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2) | BIT(3));
    has = fixture_history(&f);
    peer_connect(&f, 4, true);
    peer_follower_info(&f, 4, 3);
    peer_ack_epoch(&f, 4, &has);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 4));
    /* The first proposal fills the send window of server 4. */
    for (uint32_t i = 1; i <= 4; i++) {
        fixture_propose(&f, i == 1 ? WINDOW_BYTES : 10);
        fixture_write_all(&f);
        peer_ack(&f, 2, Z(4, i));
        peer_ack(&f, 3, Z(4, i));
    }
    zxid = fixture_propose_members(&f, remaining | BIT(4), remaining, BIT(4));
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    peer_ack(&f, 3, zxid);
    (void)fixture_propose_members(&f, 0, remaining, BIT(4));
    cr_assert_eq(fixture_pending_reads(&f), 1);
    fixture_read(&f);
    cr_assert_null(fixture_dropped(&f, 4));
    cr_assert_eq(fixture_pending_reads(&f), 0);

    peer_ack_new_leader(&f, 4, Z(4, 1));
    fixture_read_all(&f);
    cr_assert_not_null(fixture_sent(&f, PEER_INFORM, 4));
}

/* Suppose that {1,2,4} with observer 3 has changed to {2,3,5}. Server 3 may
 * have acknowledged a transaction that server 2 committed, and then lost its
 * disk. */
Test(zab_members,
     empty_observer_is_sent_the_new_leader_message_only_after_a_ping_round)
{
    struct learner_history has = {.whole = true};
    uint64_t round;

    lead(3, 1, BIT(2));
    peer_connect(&f, 4, true);
    peer_follower_info_recovering(&f, 4);
    peer_ack_epoch(&f, 4, &has);
    fixture_read_all(&f);
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 4));
    fixture_tick(&f, 1);
    round = fixture_sent(&f, PEER_PING, 2)->msg.ping.number;
    cr_assert_neq(round, 0);
    peer_pong(&f, 2, round);
    fixture_read_all(&f);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 4));
}

/* Without the second voter, a record could be committed only for as long as the
 * oracle allows it. */
Test(zab_members,
     wiped_one_of_two_voters_syncs_without_waiting_for_a_membership_record)
{
    struct store_members record = {Z(3, 5),
                                   fixture_members(0, BIT(1) | BIT(2), 0)};
    struct learner_history empty = {.whole = true};

    fixture_init_leader(&f, 2, 0);
    fixture_add_epoch(&f, 3, 5);
    f.durable.members = &record;
    f.durable.members_count = 1;
    fixture_lead(&f, BIT(2));
    blob_unref(record.payload);
    fixture_oracle(&f, true);
    peer_connect(&f, 2, false);
    fixture_clear(&f);
    peer_connect(&f, 2, true);
    ask(2, 0, 0, 23);
    peer_ack_epoch(&f, 2, &empty);
    fixture_read_all(&f);
    fixture_tick(&f, 2);
    fixture_read_all(&f);
    cr_assert_not_null(fixture_sent(&f, PEER_NEW_LEADER, 2));
}

/* The leader may have withdrawn the record, and must then write another one. */
Test(zab_members,
     a_server_reports_that_it_is_joining_until_its_membership_is_committed)
{
    uint64_t all = BIT(1) | BIT(2) | BIT(3);
    struct store_members joint = {Z(3, 5), fixture_members(all, all, 0)};

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.config.members_of_record = f.config.joins = true;
    f.durable.members = &joint;
    f.durable.members_count = 1;
    fixture_start_leader(&f);
    blob_unref(joint.payload);
    fixture_link(&f, PEER_LINK_ELECTION, 2, true);
    peer_vote(&f, 2, PEER_ESTABLISHED, 4, 2);
    cr_assert(fixture_in_phase(&f, "connecting"));
    fixture_link(&f, PEER_LINK_LEADER, 2, true);
    cr_assert(
        fixture_sent(&f, PEER_FOLLOWER_INFO, 2)->msg.follower_info.joining);
}

/* Returns a record at our last zxid. The caller must release the record's
 * payload. */
static struct store_members encode_record(const struct members *members)
{
    struct store_members record = {.zxid = Z(3, 5)};
    struct buf bytes = {0};

    members_encode(members, &bytes);
    record.payload = blob_copy(buf_bytes(&bytes));
    buf_deinit(&bytes);
    return record;
}

Test(zab_members, server_with_the_wrong_data_id_is_not_a_voter)
{
    struct member now[] = {{.id = 1, .weight = 1},
                           {.id = 2, .weight = 1, .data = 22},
                           {.id = 3, .weight = 1}};
    struct store_members found =
        encode_record(&(struct members){.now = {now, 3}});
    zxid_t zxid;

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.durable.members = &found;
    f.durable.members_count = 1;
    fixture_lead(&f, BIT(3));
    blob_unref(found.payload);
    peer_connect(&f, 2, true);
    ask(2, 3, 3, 21);
    cr_assert_not(zab_member_is_voter(f.zab, 1));
    zxid = fixture_propose(&f, 10);
    fixture_write_all(&f);
    cr_assert_null(fixture_sent(&f, PEER_PROPOSE, 2));
    peer_connect(&f, 2, false);
    peer_connect(&f, 2, true);
    ask(2, 3, 3, 22);
    cr_assert(zab_member_is_voter(f.zab, 1));
    cr_assert_lt(zab_committed(f.zab), zxid);
}

Test(zab_members, non_member_occupies_a_peer_slot_only_while_connected)
{
    lead(3, 0, BIT(2));
    cr_assert_eq(zab_member_index(f.zab, 9), SIZE_MAX);
    join(9);
    cr_assert_eq(zab_member_index(f.zab, 9), 3);
    cr_assert_not(zab_member_is_listed(f.zab, 3));
    cr_assert_neq(fixture_find(&f, ZAB_MEMBERS, 0), SIZE_MAX);
    peer_connect(&f, 9, false);
    fixture_tick(&f, 1);
    cr_assert_eq(zab_slots_count(f.zab), 3);
}

Test(zab_members, membership_record_overrides_the_config_at_startup)
{
    struct store_members found = {.zxid = Z(3, 4),
                                  .payload = fixture_members(0, BIT(1), 0)};

    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.durable.members = &found;
    f.durable.members_count = 1;
    f.zab = zab_create(&f.config, &f.durable);
    blob_unref(found.payload);
    cr_assert(zab_is_quorum(f.zab, 1));
    cr_assert_eq(zab_members(f.zab).zxid, Z(3, 4));
}

Test(zab_members, empty_joining_server_never_starts_a_new_ensemble)
{
    fixture_init_leader(&f, 1, 0);
    f.config.members_of_record = f.config.joins = true;
    f.zab = zab_create(&f.config, &f.durable);
    fixture_tick(&f, 1);
    fixture_read_all(&f);
    fixture_tick(&f, 100);
    cr_assert(fixture_in_phase(&f, "election"));
}

/* Two new machines that are configured with three of five members must not
 * lead. */
Test(zab_members, joining_server_is_not_elected_by_its_configured_voters)
{
    fixture_init_leader(&f, 3, 0);
    fixture_add_epoch(&f, 3, 5);
    f.config.members_of_record = f.config.joins = true;
    fixture_start_leader(&f);
    fixture_vote_all(&f);
    cr_assert(fixture_in_phase(&f, "election"));
}

/* The server's configuration lists only the server itself. It has copied data
 * from the ensemble, but no membership record yet. */
Test(zab_members, joining_server_never_elects_itself)
{
    fixture_init_leader(&f, 1, 0);
    fixture_add_epoch(&f, 3, 5);
    f.config.members_of_record = f.config.joins = true;
    fixture_start_leader(&f);
    fixture_tick(&f, 100);
    cr_assert(fixture_in_phase(&f, "election"));
}

Test(zab_members, standalone_server_leads_even_if_configured_to_join)
{
    fixture_init_leader(&f, 1, 0);
    fixture_add_epoch(&f, 3, 5);
    f.config.members_of_record = f.config.joins = true;
    f.config.standalone = true;
    fixture_start_leader(&f);
    cr_assert(fixture_in_phase(&f, "discovery"));
}

/* The server's configuration predates the first membership record, and its
 * synchronization has only just begun. */
Test(zab_members, partly_synced_server_does_not_start_a_new_ensemble)
{
    fixture_init_leader(&f, 1, 0);
    f.durable.epoch_accepted = 4;
    f.zab = zab_create(&f.config, &f.durable);
    fixture_tick(&f, 1);
    fixture_read_all(&f);
    fixture_tick(&f, 100);
    cr_assert(fixture_in_phase(&f, "election"));
}

Test(zab_members, lone_leader_with_an_oracle_cannot_defer_append_results)
{
    lead(2, 0, BIT(2));
    fixture_oracle(&f, true);
    cr_assert(zab_can_defer_append_results(f.zab));
    fixture_link(&f, PEER_LINK_LEARNER, 2, false);
    cr_assert_not(zab_can_defer_append_results(f.zab));
}

Test(zab_members, one_of_two_voters_commits_alone_if_the_oracle_allows)
{
    zxid_t zxid;

    lead(2, 0, BIT(2));
    peer_connect(&f, 2, false);
    zxid = fixture_propose(&f, 10);
    fixture_write_all(&f);
    cr_assert_lt(zab_committed(f.zab), zxid);
    fixture_oracle(&f, true);
    fixture_tick(&f, 100);
    cr_assert_eq(zab_committed(f.zab), zxid);
    cr_assert(fixture_in_phase(&f, "leading"));
    /* The second voter's ACKs are needed again once it has rejoined. */
    fixture_join(&f, 2);
    zxid = fixture_propose(&f, 10);
    fixture_write_all(&f);
    cr_assert_lt(zab_committed(f.zab), zxid);
}

Test(zab_members,
     leader_permitted_by_the_oracle_keeps_leading_without_a_silent_voter)
{
    struct learner_history has;

    lead(2, 0, BIT(2));
    fixture_oracle(&f, true);
    peer_connect(&f, 2, false);
    peer_connect(&f, 2, true);
    ask(2, 4, 4, 21);
    has = fixture_history(&f);
    peer_ack_epoch(&f, 2, &has);
    fixture_tick(&f, f.config.ticks_sync_max + 1);
    cr_assert_not_null(fixture_dropped(&f, 2));
    cr_assert(fixture_in_phase(&f, "leading"));
}

/* Starts server 1 with the oracle's permission and a record of the members.
 * Server 2 has the data ID 23, votes for server 1 and connects to it. */
static void elect_with_other_disk(const struct members *members)
{
    struct store_members record = encode_record(members);

    fixture_init_leader(&f, 2, 0);
    fixture_add_epoch(&f, 3, 5);
    f.durable.members = &record;
    f.durable.members_count = 1;
    fixture_start_leader(&f);
    blob_unref(record.payload);
    fixture_link(&f, PEER_LINK_ELECTION, 2, true);
    fixture_receive(&f, PEER_LINK_ELECTION, 2,
                    &(struct peer_msg){.type = PEER_VOTE,
                                       .epoch = 3,
                                       .zxid = Z(3, 5),
                                       .vote.candidate = 1,
                                       .vote.round = f.round,
                                       .vote.state = PEER_LOOKING,
                                       .vote.members = Z(3, 5),
                                       .vote.data = 23});
    fixture_oracle(&f, true);
    peer_connect(&f, 2, true);
    ask(2, 3, 3, 23);
    for (int i = 0; i < 20; i++) {
        fixture_tick(&f, 1);
        fixture_write_all(&f);
    }
}

Test(zab_members, the_oracle_applies_if_the_other_voters_disk_was_replaced)
{
    struct member now[] = {{.id = 1, .weight = 1},
                           {.id = 2, .weight = 1, .data = 21}};

    elect_with_other_disk(&(struct members){.now = {now, 2}});
    cr_assert(fixture_in_phase(&f, "leading"));
}

Test(zab_members, the_oracle_applies_while_a_voters_disk_is_being_replaced)
{
    struct member old[] = {{.id = 1, .weight = 1},
                           {.id = 2, .weight = 1, .data = 21}};
    struct member now[] = {{.id = 1, .weight = 1},
                           {.id = 2, .weight = 1, .data = 23}};

    elect_with_other_disk(&(struct members){.old = {old, 2}, .now = {now, 2}});
    cr_assert(fixture_in_phase(&f, "leading"));
}

Test(zab_members, the_oracle_does_not_apply_while_the_voters_change)
{
    struct member old[] = {{.id = 1, .weight = 1}, {.id = 3, .weight = 1}};
    struct member now[] = {{.id = 1, .weight = 1},
                           {.id = 2, .weight = 1, .data = 21}};

    elect_with_other_disk(&(struct members){.old = {old, 2}, .now = {now, 2}});
    cr_assert(fixture_in_phase(&f, "election"));
}

static void request_transfer(uint64_t successor)
{
    fixture_input(
        &f, &(struct zab_input){.type = ZAB_IN_RESIGN, .peer_id = successor});
}

static void raise_epoch(void)
{
    fixture_input(&f, &(struct zab_input){.type = ZAB_IN_RAISE, .epoch = 9});
}

static void acknowledge_new_epoch(uint64_t id)
{
    struct learner_history has = fixture_history(&f);

    fixture_write_all(&f);
    peer_ack_epoch(&f, id, &has);
    fixture_write_all(&f);
    peer_ack_new_leader(&f, id, has.last);
}

static void expect_successor(uint64_t id)
{
    const struct fixture_event *resign = fixture_sent(&f, PEER_RESIGN, id);

    cr_assert_not_null(resign);
    cr_assert_eq(resign->msg.resign.successor, id);
}

Test(zab_members,
     a_leadership_transfer_takes_precedence_over_a_pending_epoch_change)
{
    zxid_t zxid;

    lead(3, 0, BIT(2) | BIT(3));
    zxid = fixture_propose(&f, 10);
    raise_epoch();
    request_transfer(3);
    fixture_write_all(&f);
    peer_ack(&f, 3, zxid);
    expect_successor(3);
}

Test(zab_members, a_leadership_transfer_waits_for_an_epoch_change_in_progress)
{
    lead(3, 0, BIT(2) | BIT(3));
    raise_epoch();
    cr_assert(fixture_in_phase(&f, "discovery"));
    request_transfer(3);
    acknowledge_new_epoch(2);
    cr_assert_not(zab_can_propose(f.zab));
    cr_assert_null(fixture_sent(&f, PEER_RESIGN, 2), "the leader waits for 3");
    acknowledge_new_epoch(3);
    fixture_tick(&f, 1);
    expect_successor(3);
}

Test(zab_members,
     a_pending_leadership_transfer_is_canceled_if_the_leader_steps_down)
{
    lead(3, 0, BIT(2) | BIT(3));
    (void)fixture_propose(&f, 10);
    fixture_write_all(&f);
    request_transfer(3);
    peer_connect(&f, 2, false);
    peer_connect(&f, 3, false);
    fixture_tick(&f, 1);
    cr_assert(fixture_in_phase(&f, "election"));
    cr_assert_eq(f.zab->successor, 0);
}

/* Removes server 3. With a counter_max of 2, a new epoch begins at once. */
static zxid_t remove_third_server(uint32_t counter_max)
{
    uint64_t now = BIT(1) | BIT(2);
    zxid_t zxid;

    fixture_init_leader(&f, 3, 0);
    f.config.members_change = f.config.members_only = true;
    f.config.counter_max = counter_max;
    fixture_add_epoch(&f, 3, 5);
    fixture_lead(&f, BIT(2) | BIT(3));
    zxid = fixture_propose_members(&f, now | BIT(3), now, 0);
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    zxid = fixture_propose_members(&f, 0, now, 0);
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    cr_assert_eq(fixture_sent(&f, PEER_INFORM, 3)->msg.zxid, zxid);
    fixture_clear(&f);
    return zxid;
}

static void expect_third_server_is_dropped(void)
{
    cr_assert_null(fixture_dropped(&f, 3));
    fixture_heartbeats(&f, f.config.ticks_leader_timeout + 2, BIT(2) | BIT(3));
    cr_assert_str_eq(fixture_dropped(&f, 3)->why,
                     "the learner has been removed");
    cr_assert_null(fixture_sent(&f, PEER_INFORM, 3));
    cr_assert_null(fixture_sent(&f, PEER_NEW_LEADER, 3));
}

Test(zab_members, removed_learner_gets_nothing_after_its_removal)
{
    zxid_t zxid;

    (void)remove_third_server(0);
    zxid = fixture_propose(&f, 10);
    fixture_write_all(&f);
    peer_ack(&f, 2, zxid);
    cr_assert_eq(zab_committed(f.zab), zxid);
    expect_third_server_is_dropped();
}

Test(zab_members, removed_learner_is_dropped_after_an_in_place_epoch_change)
{
    zxid_t zxid = remove_third_server(2);
    struct learner_history has = fixture_history(&f);

    fixture_write_all(&f);
    has.last = zxid;
    peer_ack_epoch(&f, 2, &has);
    peer_ack_epoch(&f, 3, &has);
    fixture_write_all(&f);
    peer_ack_new_leader(&f, 2, zxid);
    cr_assert_eq(zab_epoch(f.zab), 5);
    expect_third_server_is_dropped();
}
