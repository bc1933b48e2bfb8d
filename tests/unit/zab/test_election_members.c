/* Tests how one observer or voter handles the VOTEs of other servers while the
 * membership changes. A data ID distinguishes a machine from a replacement that
 * has the same server ID. During the restart wait, an election that depends on
 * a restarted voter waits for the absent voters. */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "proto/txn.h"
#include "zab/zab_internal.h"

#define SELF 3
#define REPLACEMENT_DATA 7

static struct zab *zab;
static struct peer_msg vote; /* The last VOTE that this server sent. */
static zxid_t checkpoint;    /* The zxid that the fake store reports. */
static uint32_t restart_wait;
static bool joins; /* The joinEnsemble setting. */
static bool standalone;

static void step(const struct zab_input *input)
{
    struct zab_effects effects = {0};

    zab_step(zab, input, &effects);
    for (size_t i = 0; i < effects.count; i++) {
        const struct zab_effect *effect = &effects.items[i];
        struct store_result result = {.type = effect->store.type,
                                      .seq = effect->store.seq,
                                      .reader_id = effect->store.reader_id,
                                      .last = true,
                                      .zxid = checkpoint};

        if (effect->type == ZAB_SEND && effect->message.type == PEER_VOTE) {
            vote = effect->message;
        } else if (effect->type == ZAB_STORE &&
                   effect->store.type == STORE_READ_SNAP) {
            step(&(struct zab_input){.type = ZAB_IN_RESULT, .result = &result});
        }
    }
    mem_free(effects.items);
}

/* Starts this server at zxid 2.9 in epoch 2. If of_record is true, the members
 * are also stored in a membership record. */
static void start_server(const struct members *members, bool of_record)
{
    struct zab_config config = {.self_id = SELF,
                                .members = members->now.items,
                                .members_count = members->now.count,
                                .ticks_init_max = 1000,
                                .ticks_sync_max = 500,
                                .ticks_heartbeat = 5,
                                .ticks_leader_timeout = 35,
                                .ticks_restart_wait = restart_wait,
                                .proposals_inflight_max = 16,
                                .members_of_record = joins,
                                .joins = joins,
                                .standalone = standalone,
                                .members_change = true};
    struct durable_state durable = {.epoch_accepted = 2,
                                    .epoch_current = 2,
                                    .zxid_checkpoint = zxid_make(2, 9),
                                    .zxid_committed = zxid_make(2, 9),
                                    .data_id = SELF};
    struct store_members record = {.zxid = zxid_make(2, 8)};
    struct buf bytes = {0};

    if (of_record) {
        members_encode(members, &bytes);
        record.payload = blob_copy(buf_bytes(&bytes));
        durable.members = &record;
        durable.members_count = 1;
        buf_deinit(&bytes);
    }
    checkpoint = durable.zxid_checkpoint;
    zab = zab_create(&config, &durable);
    blob_unref(record.payload);
    step(&(struct zab_input){.type = ZAB_IN_TICK});
}

static void begin_with(const struct members *members, bool of_record)
{
    start_server(members, of_record);
    cr_assert_str_eq(zab_phase_name(zab), "election");
}

/* Starts this server with voters 1 and 2. Each data ID equals the server ID. */
static void begin(bool votes, bool of_record)
{
    struct member members[] = {{.id = 1, .weight = 1, .data = 1},
                               {.id = 2, .weight = 1, .data = 2},
                               {.id = SELF, .weight = votes, .data = SELF}};

    begin_with(&(struct members){.now = {members, 3}}, of_record);
}

static void link_to(uint64_t id, bool up)
{
    step(&(struct zab_input){.type = up ? ZAB_IN_PEER_UP : ZAB_IN_PEER_DOWN,
                             .peer_id = id});
}

static void says(uint64_t id, uint64_t candidate, uint64_t round, uint64_t data)
{
    struct peer_msg msg = {
        .type = PEER_VOTE, .epoch = 2, .zxid = zxid_make(2, 9)};

    msg.vote.candidate = candidate;
    msg.vote.round = round;
    msg.vote.state = PEER_LOOKING;
    msg.vote.members = zxid_make(2, 8);
    msg.vote.data = data;
    step(&(struct zab_input){
        .type = ZAB_IN_MESSAGE, .peer_id = id, .message = &msg});
}

/* The candidate may need this observer's vote because of a membership record
 * that the observer lacks. After the candidate restarts, the observer's round
 * is higher, but no other server is in that round. */
Test(zab_election_members,
     observer_adopts_the_lower_round_of_a_restarted_candidate)
{
    begin(false, false);
    link_to(1, true);
    says(1, 1, 7, 1);
    cr_assert_eq(vote.vote.candidate, 1);
    link_to(1, false);
    link_to(1, true);
    says(1, 1, 2, 1);
    cr_assert_eq(vote.vote.candidate, 1);
    cr_assert_eq(vote.vote.round, 2);
    zab_destroy(zab);
}

/* This server may have proposed the observer's record, and crashed before
 * logging it. Only a commit proves that this server's data has reverted. */
Test(zab_election_members, sole_voter_stops_only_for_a_committed_later_record)
{
    struct member members[] = {{.id = 1, .weight = 0},
                               {.id = SELF, .weight = 1, .data = SELF}};
    struct peer_msg msg = {.type = PEER_VOTE,
                           .vote = {.round = 1,
                                    .state = PEER_LOOKING,
                                    .members = zxid_make(2, 10),
                                    .members_committed = zxid_make(2, 8)}};
    const struct zab_input input = {
        .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &msg};

    start_server(&(struct members){.now = {members, 2}}, true);
    link_to(1, true);
    step(&input);
    cr_assert_eq(vote.vote.state, PEER_LEADING);
    msg.vote.members_committed = msg.vote.members;
    step(&input);
    cr_assert_eq(zab_competing_leader(zab), 1);
    cr_assert_eq(vote.vote.state, PEER_LOOKING);
    cr_assert_eq(vote.vote.candidate, 0);
    zab_destroy(zab);
}

/* Starts a server with joinEnsemble and with data, but without a membership
 * record. Its zoo.cfg lists no other server. It then hears of a leader. */
static void meet_leader_while_joining(void)
{
    struct member self = {.id = SELF, .weight = 1};
    const struct peer_msg msg = {
        .type = PEER_VOTE,
        .epoch = 3,
        .vote = {.candidate = 1,
                 .round = 1,
                 .state = PEER_ESTABLISHED,
                 .members = zxid_make(2, 10),
                 .members_committed = zxid_make(2, 10)}};

    joins = true;
    start_server(&(struct members){.now = {&self, 1}}, false);
    link_to(1, true);
    step(&(struct zab_input){
        .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &msg});
}

/* An interrupted synchronization can leave a server in this state. */
Test(zab_election_members, joining_server_is_not_a_sole_voter)
{
    meet_leader_while_joining();
    cr_assert_eq(zab_competing_leader(zab), 0);
    cr_assert_eq(vote.vote.state, PEER_FOLLOWING);
    cr_assert_eq(vote.vote.candidate, 1);
    zab_destroy(zab);
}

/* The disk has reverted to the time before the ensemble grew. */
Test(zab_election_members, standalone_server_stops_even_if_configured_to_join)
{
    standalone = true;
    meet_leader_while_joining();
    cr_assert_eq(zab_competing_leader(zab), 1);
    cr_assert_eq(vote.vote.state, PEER_LOOKING);
    zab_destroy(zab);
}

static bool accepts_learner_with_later_record(void)
{
    struct peer_msg info = {
        .type = PEER_FOLLOWER_INFO,
        .epoch = 2,
        .zxid = zxid_make(2, 10),
        .follower_info = {.epoch_current = 2, .members = zxid_make(2, 10)}};
    struct zab_input input = {
        .type = ZAB_IN_PEER_UP, .link = PEER_LINK_LEARNER, .peer_id = 1};

    step(&input);
    input.type = ZAB_IN_MESSAGE;
    input.message = &info;
    step(&input);
    return zab->peers[zab_member_index(zab, 1)].sync.stage != LEARNER_NONE;
}

Test(zab_election_members, sole_voter_needs_the_vote_of_a_later_learner)
{
    struct member members[] = {{.id = 1, .weight = 0},
                               {.id = SELF, .weight = 1, .data = SELF}};

    start_server(&(struct members){.now = {members, 2}}, true);
    link_to(1, true);
    cr_assert_not(accepts_learner_with_later_record());
    says(1, 0, 1, 1);
    cr_assert(accepts_learner_with_later_record());
    zab_destroy(zab);
}

/* Server 1 has restarted without knowing that its demotion is committed. A
 * voter that supports server 1 would wait for this server indefinitely. */
Test(zab_election_members, demoted_candidate_can_still_receive_a_vote)
{
    struct member members[] = {{.id = 1, .weight = 0},
                               {.id = 2, .weight = 1, .data = 2},
                               {.id = SELF, .weight = 1, .data = SELF}};
    struct peer_msg msg = {.type = PEER_VOTE,
                           .epoch = 3,
                           .vote = {.candidate = 1,
                                    .round = 1,
                                    .state = PEER_LOOKING,
                                    .members = zxid_make(2, 8)}};

    begin_with(&(struct members){.now = {members, 3}}, true);
    for (uint64_t id = 1; id <= 2; id++) {
        link_to(id, true);
        step(&(struct zab_input){
            .type = ZAB_IN_MESSAGE, .peer_id = id, .message = &msg});
        cr_assert_eq(vote.vote.candidate, id == 1 ? SELF : 1);
    }
    zab_destroy(zab);
}

/* Server 2 would otherwise alternate between this server and server 1. */
Test(zab_election_members,
     demoted_candidate_gets_a_vote_if_a_voter_has_an_outdated_membership)
{
    struct member members[] = {{.id = 1, .weight = 0},
                               {.id = 2, .weight = 1, .data = 2},
                               {.id = SELF, .weight = 1, .data = SELF}};
    struct peer_msg msg = {.type = PEER_VOTE,
                           .epoch = 1,
                           .vote = {.candidate = 2,
                                    .round = 1,
                                    .state = PEER_LOOKING,
                                    .members = zxid_make(1, 1)}};

    begin_with(&(struct members){.now = {members, 3}}, true);
    link_to(1, true);
    link_to(2, true);
    step(&(struct zab_input){
        .type = ZAB_IN_MESSAGE, .peer_id = 2, .message = &msg});
    msg.epoch = 3;
    msg.vote.candidate = 1;
    msg.vote.members = zxid_make(2, 8);
    step(&(struct zab_input){
        .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &msg});
    cr_assert_eq(vote.vote.candidate, 1);
    zab_destroy(zab);
}

/* Servers 1 and 3 are a quorum of both lists. In each case, only one list has
 * another quorum that includes the restarted server 3. */
Test(zab_election_members, the_restart_wait_applies_to_old_and_new_voters)
{
    struct member all[] = {{.id = 1, .weight = 1, .data = 1},
                           {.id = 2, .weight = 1, .data = 2},
                           {.id = SELF, .weight = 1, .data = SELF}};
    struct member two[] = {all[0], all[2]};
    struct members changes[] = {{.old = {all, 3}, .now = {two, 2}},
                                {.old = {two, 2}, .now = {all, 3}}};

    restart_wait = 100;
    for (size_t i = 0; i < 2; i++) {
        begin_with(&changes[i], true);
        link_to(1, true);
        says(1, SELF, 1, 1);
        for (unsigned ticks = 0; ticks < restart_wait; ticks++) {
            cr_assert_str_eq(zab_phase_name(zab), "election");
            step(&(struct zab_input){.type = ZAB_IN_TICK});
        }
        cr_assert_str_eq(zab_phase_name(zab), "discovery");
        zab_destroy(zab);
    }
}

/* Server 1 needs only our vote, because of a record that we have missed. It
 * gives up on each attempt long before our wait expires. */
Test(zab_election_members,
     the_restart_wait_is_not_reset_when_the_leader_retries_its_election)
{
    struct member members[] = {{.id = 1, .weight = 1},
                               {.id = 2, .weight = 1},
                               {.id = SELF, .weight = 1},
                               {.id = 4, .weight = 1}};
    struct peer_msg msg = {
        .type = PEER_VOTE,
        .epoch = 3,
        .vote = {.candidate = 1, .members = zxid_make(3, 2)}};

    restart_wait = 100;
    begin_with(&(struct members){.now = {members, 4}}, true);
    link_to(1, true);
    for (unsigned ticks = 0; vote.vote.state != PEER_FOLLOWING; ticks++) {
        cr_assert_lt(ticks, 2 * restart_wait);
        msg.vote.round = 1 + ticks / 20;
        msg.vote.state = ticks % 20 == 0 ? PEER_LOOKING : PEER_LEADING;
        step(&(struct zab_input){
            .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &msg});
        step(&(struct zab_input){.type = ZAB_IN_TICK});
    }
    zab_destroy(zab);
}

/* A record that this server lacks has added server 9, which is now leading. */
Test(zab_election_members,
     a_restarted_voter_follows_a_leader_missing_from_its_config)
{
    struct member members[] = {{.id = 2, .weight = 1, .data = 2},
                               {.id = SELF, .weight = 1, .data = SELF}};
    struct peer_msg msg = {.type = PEER_VOTE,
                           .epoch = 3,
                           .vote = {.candidate = 9,
                                    .round = 1,
                                    .state = PEER_FOLLOWING,
                                    .members = zxid_make(3, 2),
                                    .data = 2}};
    struct zab_input input = {
        .type = ZAB_IN_MESSAGE, .peer_id = 2, .message = &msg};

    restart_wait = ZAB_WAIT_UNLIMITED;
    begin_with(&(struct members){.now = {members, 2}}, true);
    link_to(2, true);
    step(&input);
    link_to(9, true);
    input.peer_id = msg.vote.data = 9;
    msg.vote.state = PEER_ESTABLISHED;
    step(&input);
    cr_assert_eq(vote.vote.state, PEER_FOLLOWING);
    cr_assert_eq(vote.vote.candidate, 9);
    zab_destroy(zab);
}

/* The leader has received a new disk. This server has missed the record, and in
 * the second case, so has the leader's other follower. */
Test(zab_election_members,
     a_restarted_voter_follows_a_leader_whose_disk_was_replaced)
{
    const zxid_t records[] = {zxid_make(3, 2), zxid_make(2, 8)};

    restart_wait = ZAB_WAIT_UNLIMITED;
    for (size_t i = 0; i < 2; i++) {
        struct peer_msg msg = {.type = PEER_VOTE,
                               .epoch = 3,
                               .vote = {.candidate = 1,
                                        .round = 1,
                                        .state = PEER_ESTABLISHED,
                                        .members = records[0],
                                        .data = REPLACEMENT_DATA}};
        struct zab_input input = {
            .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &msg};

        begin(true, true);
        link_to(1, true);
        link_to(2, true);
        step(&input);
        cr_assert_eq(vote.vote.state, PEER_LOOKING);
        input.peer_id = msg.vote.data = 2;
        msg.vote.state = PEER_FOLLOWING;
        msg.vote.members = records[i];
        step(&input);
        cr_assert_eq(vote.vote.state, PEER_FOLLOWING);
        cr_assert_eq(vote.vote.candidate, 1);
        zab_destroy(zab);
    }
}

/* Returns true if this server follows server 1 while server 2 is absent. */
static bool follows_without_server_2(enum peer_state state, zxid_t record,
                                     bool enforces_wait)
{
    struct peer_msg msg = {.type = PEER_VOTE,
                           .epoch = 3,
                           .vote = {.candidate = 1,
                                    .round = 1,
                                    .state = PEER_LOOKING,
                                    .members = record,
                                    .data = 1}};
    const struct zab_input input = {
        .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &msg};

    begin(true, true);
    link_to(1, true);
    step(&input);
    msg.vote.state = state;
    msg.vote.enforces_wait = enforces_wait;
    step(&input);
    zab_destroy(zab);
    return vote.vote.state == PEER_FOLLOWING;
}

/* Server 2 may not be a member according to the leader's record. */
Test(zab_election_members, a_leader_with_another_record_takes_over_the_wait)
{
    const enum peer_state states[] = {PEER_LEADING, PEER_ESTABLISHED};

    restart_wait = ZAB_WAIT_UNLIMITED;
    for (size_t i = 0; i < 2; i++) {
        cr_assert(follows_without_server_2(states[i], zxid_make(3, 2), true));
        cr_assert(follows_without_server_2(states[i], zxid_make(2, 7), true));
        cr_assert_not(
            follows_without_server_2(states[i], zxid_make(2, 8), true));
        cr_assert_not(
            follows_without_server_2(states[i], zxid_make(3, 2), false));
    }
}

/* Elects this server, and returns the flag enforces_wait of its VOTE. */
static bool enforces_wait_as_leader(const struct members *members)
{
    begin_with(members, true);
    link_to(1, true);
    link_to(2, true);
    cr_assert_not(vote.vote.enforces_wait);
    says(1, SELF, 1, 1);
    says(2, SELF, 1, 2);
    cr_assert_eq(vote.vote.state, PEER_LEADING);
    zab_destroy(zab);
    return vote.vote.enforces_wait;
}

Test(zab_election_members, only_an_unlimited_wait_for_every_voter_is_announced)
{
    struct member all[] = {{.id = 1, .weight = 1, .data = 1},
                           {.id = 2, .weight = 1, .data = 2},
                           {.id = SELF, .weight = 1, .data = SELF}};
    struct members members = {.now = {all, 3}};

    restart_wait = 100;
    cr_assert_not(enforces_wait_as_leader(&members));
    restart_wait = ZAB_WAIT_UNLIMITED;
    cr_assert(enforces_wait_as_leader(&members));
    members.old = (struct member_list){all + 1, 2};
    cr_assert_not(enforces_wait_as_leader(&members));
    members.old = (struct member_list){0};
    all[0].weight = 3;
    cr_assert_not(enforces_wait_as_leader(&members));
    all[0].weight = 0;
    cr_assert_not(enforces_wait_as_leader(&members));
}

/* Servers 1 and 2 do not wait, as in release 0.4.0. If they took turns at being
 * elected with our vote, one of them would always be absent. */
Test(zab_election_members,
     a_voter_keeps_its_elected_candidate_during_the_restart_wait)
{
    struct peer_msg msg = {.type = PEER_VOTE,
                           .epoch = 3,
                           .vote = {.candidate = 1,
                                    .round = 1,
                                    .state = PEER_LOOKING,
                                    .members = zxid_make(2, 8),
                                    .data = 1}};
    const struct zab_input input = {
        .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &msg};

    restart_wait = ZAB_WAIT_UNLIMITED;
    begin(true, true);
    link_to(1, true);
    link_to(2, true);
    step(&input);
    msg.vote.state = PEER_LEADING;
    step(&input);
    says(2, 2, 2, 2);
    cr_assert_eq(vote.vote.round, 1);
    cr_assert_eq(vote.vote.candidate, 1);
    says(1, 1, 2, 1);
    cr_assert_eq(vote.vote.round, 2);
    zab_destroy(zab);
}

/* Such a server could not follow, because its promises do not count. */
Test(zab_election_members, vote_with_the_wrong_data_id_does_not_count)
{
    for (uint64_t data = 1; data <= 7; data += 6) {
        begin(true, true);
        link_to(1, true);
        says(1, SELF, 1, data);
        for (unsigned i = 0; i < 10; i++) {
            step(&(struct zab_input){.type = ZAB_IN_TICK});
        }
        cr_assert_str_eq(zab_phase_name(zab),
                         data == 1 ? "discovery" : "election");
        zab_destroy(zab);
    }
}

/* Logs a JOINT record that transfers the vote of server 1 to new data. */
static void begin_replacement(void)
{
    struct member old[] = {{.id = 1, .weight = 1, .data = 1},
                           {.id = 2, .weight = 1, .data = 2},
                           {.id = SELF, .weight = 1, .data = SELF}};
    struct member now[] = {old[0], old[1], old[2]};

    now[0].data = REPLACEMENT_DATA;
    begin_with(&(struct members){.old = {old, 3}, .now = {now, 3}}, true);
}

static void wait_for_election(void)
{
    for (unsigned i = 0; i < 10; i++) {
        step(&(struct zab_input){.type = ZAB_IN_TICK});
    }
}

/* Each machine with the ID 1 belongs to only one of the two lists. If such a
 * machine's vote counted for both lists, the machine could elect servers 2 and
 * 3 in turn forever, although neither can complete discovery without the
 * other. */
Test(zab_election_members,
     a_vote_counts_only_toward_the_member_list_that_has_its_data_id)
{
    const uint64_t data_ids[] = {1, REPLACEMENT_DATA};

    for (size_t i = 0; i < 2; i++) {
        begin_replacement();
        link_to(1, true);
        says(1, SELF, 1, data_ids[i]);
        wait_for_election();
        cr_assert_str_eq(zab_phase_name(zab), "election");
        link_to(2, true);
        says(2, SELF, 1, 2);
        wait_for_election();
        cr_assert_str_eq(zab_phase_name(zab), "discovery");
        zab_destroy(zab);
    }
}

/* Starts three voters without data, and returns the candidate that this server
 * votes for. peer_record is the membership record that the others report. */
static uint64_t first_vote(bool files_of_record, zxid_t peer_record)
{
    struct member members[] = {{.id = 1, .weight = 1},
                               {.id = 2, .weight = 1},
                               {.id = SELF, .weight = 1}};
    struct zab_config config = {.self_id = SELF,
                                .members = members,
                                .members_count = 3,
                                .members_of_record = files_of_record,
                                .ticks_init_max = 1000,
                                .ticks_sync_max = 500,
                                .ticks_heartbeat = 5,
                                .ticks_leader_timeout = 35,
                                .proposals_inflight_max = 16,
                                .members_change = true};

    zab = zab_create(&config, &(struct durable_state){0});
    step(&(struct zab_input){.type = ZAB_IN_TICK});
    for (uint64_t id = 1; id <= 2; id++) {
        struct peer_msg msg = {.type = PEER_VOTE};

        link_to(id, true);
        msg.vote.round = vote.vote.round;
        msg.vote.state = PEER_LOOKING;
        msg.vote.members = peer_record;
        msg.vote.no_log = msg.vote.recovering = true;
        step(&(struct zab_input){
            .type = ZAB_IN_MESSAGE, .peer_id = id, .message = &msg});
    }
    cr_assert_str_eq(zab_phase_name(zab), "election");
    zab_destroy(zab);
    return vote.vote.candidate;
}

/* Checks the rule Founders. A membership record proves that the ensemble has
 * existed, so its empty voters must not start a new one. */
Test(zab_election_members,
     empty_voters_with_a_membership_record_do_not_start_a_new_ensemble)
{
    cr_assert_eq(first_vote(false, 0), SELF);
    cr_assert_eq(first_vote(true, 0), 0);
    cr_assert_eq(first_vote(false, zxid_make(2, 8)), 0);
}

/* Starts a recovering server whose log ends with a membership record in which
 * it is the only voter. Returns true if the server refuses to start. */
static bool refuses_with_configured_voters(size_t count)
{
    struct member members[] = {{.id = SELF, .weight = 1},
                               {.id = SELF + 1, .weight = 1}};
    struct zab_config config = {.self_id = SELF,
                                .members = members,
                                .members_count = count,
                                .ticks_init_max = 1000,
                                .ticks_sync_max = 500,
                                .ticks_heartbeat = 5,
                                .ticks_leader_timeout = 35,
                                .proposals_inflight_max = 16,
                                .members_change = true};
    struct store_members record = {.zxid = zxid_make(1, 1)};
    struct durable_state durable = {.epoch_accepted = 5,
                                    .zxid_first = record.zxid,
                                    .zxid_last = record.zxid,
                                    .recovering = true,
                                    .members = &record,
                                    .members_count = 1};
    struct buf bytes = {0};
    bool refuses;

    members_encode(&(struct members){.now = {members, 1}}, &bytes);
    record.payload = blob_copy(buf_bytes(&bytes));
    zab = zab_create(&config, &durable);
    refuses = zab->refusal != NULL;
    cr_assert_not(zab_may_vote(zab));
    zab_destroy(zab);
    blob_unref(record.payload);
    buf_deinit(&bytes);
    return refuses;
}

Test(zab_election_members,
     recovering_former_single_voter_starts_only_if_configured_with_peers)
{
    cr_assert(refuses_with_configured_voters(1));
    cr_assert_not(refuses_with_configured_voters(2));
}
