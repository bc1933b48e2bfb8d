/* Tests the elections of one server. The test acts as the other servers, and
 * disk operations complete without delay. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "base/mem.h"
#include "proto/record.h"
#include "zab/zab.h"

#define SELF 3
#define TICKS_TIMEOUT 35

struct fixture {
    struct zab_config config;
    struct member members[7];
    struct durable_state durable;
    zxid_t ends[4];
    struct zab *zab;
    uint64_t stored; /* The last log operation that is to be reported. */

    /* The effects of the most recent inputs. */
    struct peer_msg vote; /* The last VOTE and its receivers. */
    uint64_t vote_to;
    unsigned votes;
    uint64_t connect; /* The server ID of the last CONNECT, or 0 for a close. */
    unsigned connects;
    unsigned promises; /* Counts STORE_EPOCHS, which needs a quorum. */
    unsigned drops;
    enum peer_link dropped;
};

/* The contents of a peer's VOTE. */
struct say {
    uint64_t from, candidate;
    uint32_t epoch;
    zxid_t zxid;
    uint64_t round;
    enum peer_state state;
    bool no_log;
};

static struct fixture f;

static void step(const struct zab_input *input);

static void take_effect(struct zab_effect *effect)
{
    struct store_result result = {.type = effect->store.type};

    switch (effect->type) {
        case ZAB_SEND:
            if (effect->message.type == PEER_VOTE) {
                f.vote = effect->message;
                f.vote_to = effect->peers;
                f.votes++;
            }
            break;
        case ZAB_CONNECT:
            f.connects++;
            f.connect = 0;
            for (size_t i = 0; i < f.config.members_count; i++) {
                if ((effect->peers >> i & 1) != 0) {
                    f.connect = f.members[i].id;
                }
            }
            break;
        case ZAB_STORE:
            result.seq = effect->store.seq;
            result.reader_id = effect->store.reader_id;
            if (effect->store.type == STORE_EPOCHS) {
                f.promises++;
                f.stored = effect->store.seq;
            } else if (effect->store.type == STORE_READ_SNAP) {
                result.last = true;
                result.zxid = f.durable.zxid_checkpoint;
                result.err = result.zxid == 0 ? ERR_NOT_FOUND : 0;
                step(&(struct zab_input){.type = ZAB_IN_RESULT,
                                         .result = &result});
            }
            break;
        case ZAB_DROP_PEER:
            f.drops++;
            f.dropped = effect->link;
            break;
        case ZAB_FATAL:
            cr_assert_fail("damaged: %s", effect->why);
            break;
        default:
            break;
    }
}

static void step(const struct zab_input *input)
{
    struct zab_effects effects = {0};

    zab_step(f.zab, input, &effects);
    for (size_t i = 0; i < effects.count; i++) {
        take_effect(&effects.items[i]);
    }
    mem_free(effects.items);
}

/* Numbers the voters from 1, followed by the observers. The server under test
 * is SELF, which is at zxid 2.9 in epoch 2. */
static void setup(unsigned voters, unsigned observers)
{
    f = (struct fixture){.config.self_id = SELF};
    for (unsigned i = 0; i < voters + observers; i++) {
        f.members[i] = (struct member){.id = i + 1, .weight = i < voters};
    }
    f.config.members = f.members;
    f.config.members_count = voters + observers;
    f.config.ticks_init_max = 1000;
    f.config.ticks_sync_max = 500;
    f.config.ticks_heartbeat = 5;
    f.config.ticks_leader_timeout = TICKS_TIMEOUT;
    f.config.proposals_inflight_max = 16;
    f.config.seed = 7;
    f.durable.epoch_accepted = 2;
    f.durable.epoch_current = 2;
    f.durable.zxid_checkpoint = zxid_make(2, 9);
    f.durable.zxid_committed = zxid_make(2, 9);
}

static void tick(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        step(&(struct zab_input){.type = ZAB_IN_TICK});
    }
}

static void boot(void)
{
    f.zab = zab_create(&f.config, &f.durable);
    tick(1);
    cr_assert_str_eq(zab_phase_name(f.zab), "election");
}

/* Clears the durable state, as on a new server. */
static void make_empty(void)
{
    f.durable = (struct durable_state){0};
}

static void up(uint64_t id)
{
    step(&(struct zab_input){.type = ZAB_IN_PEER_UP, .peer_id = id});
}

static void down(uint64_t id)
{
    step(&(struct zab_input){.type = ZAB_IN_PEER_DOWN, .peer_id = id});
}

static void quorum_link(enum zab_input_type type, enum peer_link link,
                        uint64_t id)
{
    step(&(struct zab_input){.type = type, .link = link, .peer_id = id});
}

static void say(struct say say)
{
    struct peer_msg msg = {
        .type = PEER_VOTE, .epoch = say.epoch, .zxid = say.zxid};

    msg.vote.candidate = say.candidate;
    msg.vote.round = say.round == 0 ? f.vote.vote.round : say.round;
    msg.vote.state = say.state == 0 ? PEER_LOOKING : say.state;
    msg.vote.no_log = say.no_log;
    msg.vote.recovering = say.no_log;
    step(&(struct zab_input){
        .type = ZAB_IN_MESSAGE, .peer_id = say.from, .message = &msg});
}

/* Sends a peer's vote for itself in the current round, at a zxid of epoch 2. */
static void wants_itself(uint64_t id, uint32_t counter)
{
    say((struct say){id, id, 2, zxid_make(2, counter), 0, 0, false});
}

static void votes_for(uint64_t id, uint64_t candidate, uint32_t counter)
{
    say((struct say){id, candidate, 2, zxid_make(2, counter), 0, 0, false});
}

static void expect_phase(const char *name)
{
    cr_assert_str_eq(zab_phase_name(f.zab), name);
}

static void expect_vote(uint64_t candidate, enum peer_state state)
{
    cr_assert_eq(f.vote.vote.candidate, candidate);
    cr_assert_eq(f.vote.vote.state, state);
}

static void finish(void)
{
    zab_destroy(f.zab);
}

Test(zab_election, vote_is_sent_when_a_link_opens_or_the_vote_changes)
{
    setup(5, 0);
    boot();
    cr_assert_eq(f.votes, 0); /* No peer is connected. */
    up(1);
    cr_assert_eq(f.votes, 1);
    cr_assert_eq(f.vote_to, 0x01);
    expect_vote(SELF, PEER_LOOKING);
    cr_assert_eq(f.vote.epoch, 2);
    cr_assert_eq(f.vote.zxid, zxid_make(2, 9));
    cr_assert_eq(f.vote.vote.round, 1);
    cr_assert_not(f.vote.vote.recovering);
    up(2);
    cr_assert_eq(f.votes, 2);
    cr_assert_eq(f.vote_to, 0x02); /* Server 1 already has the vote. */
    wants_itself(2, 3);            /* This vote is worse than our own. */
    tick(1);
    cr_assert_eq(f.votes, 2);
    wants_itself(1, 20);
    cr_assert_eq(f.votes, 3);
    cr_assert_eq(f.vote_to, 0x03);
    expect_vote(1, PEER_LOOKING);
    cr_assert_eq(f.vote.zxid, zxid_make(2, 20));
    /* A new link resends our VOTE and invalidates the peer's old VOTE. */
    up(1);
    cr_assert_eq(f.vote_to, 0x03);
    expect_vote(SELF, PEER_LOOKING);
    finish();
}

Test(zab_election, votes_are_ordered_by_epoch_then_zxid_then_id)
{
    setup(7, 0);
    boot();
    for (uint64_t id = 1; id <= 7; id++) {
        if (id != SELF) {
            up(id);
        }
    }
    say((struct say){7, 7, 1, zxid_make(1, 99), 0, 0, false});
    expect_vote(SELF, PEER_LOOKING); /* Its epoch is older. */
    wants_itself(1, 9);
    expect_vote(SELF, PEER_LOOKING); /* Its ID is lower. */
    wants_itself(4, 9);
    expect_vote(4, PEER_LOOKING);
    wants_itself(2, 10);
    expect_vote(2, PEER_LOOKING);
    /* The current epoch takes precedence over the zxid. */
    say((struct say){6, 6, 3, zxid_make(1, 5), 0, 0, false});
    expect_vote(6, PEER_LOOKING);
    wants_itself(5, 99);
    expect_vote(6, PEER_LOOKING);
    finish();
}

Test(zab_election, election_ends_immediately_when_all_connected_voters_agree)
{
    setup(5, 0);
    boot();
    up(1);
    up(2);
    votes_for(1, SELF, 9);
    expect_phase("election");
    votes_for(2, SELF, 9);
    expect_phase("discovery");
    expect_vote(SELF, PEER_LEADING);
    cr_assert_eq(zab_leader_id(f.zab), SELF);
    cr_assert_eq(zab_role(f.zab), ZAB_LOOKING); /* It is not established yet. */
    finish();
}

Test(zab_election, a_quorum_waits_five_ticks_for_the_remaining_votes)
{
    setup(5, 0);
    boot();
    up(1);
    up(2);
    up(4);
    votes_for(1, SELF, 9);
    tick(7);
    votes_for(2, SELF, 9); /* This completes the quorum. Server 4 is silent. */
    tick(4);
    expect_phase("election");
    tick(1);
    expect_phase("discovery");
    finish();
}

/* The failed leader stays connected and does not change its vote. */
Test(zab_election, election_does_not_wait_for_the_failed_leader)
{
    setup(3, 0);
    boot();
    up(1);
    up(2);
    say((struct say){2, 2, 2, 0, 0, PEER_ESTABLISHED, false});
    expect_phase("connecting");
    quorum_link(ZAB_IN_PEER_UP, PEER_LINK_LEADER, 2);
    tick(TICKS_TIMEOUT + 3); /* The leader stays silent. */
    expect_phase("election");
    votes_for(1, SELF, 9);
    expect_phase("discovery");
    finish();
}

Test(zab_election, better_vote_is_adopted_and_restarts_the_wait)
{
    setup(5, 0);
    boot();
    up(1);
    up(2);
    up(4);
    votes_for(1, SELF, 9);
    votes_for(2, SELF, 9);
    tick(4);
    wants_itself(4, 10);
    votes_for(1, 4, 10);
    tick(4);
    expect_phase("election"); /* Server 2 has not seen the better vote. */
    votes_for(2, 4, 10);
    expect_phase("connecting");
    cr_assert_eq(f.connect, 4);
    expect_vote(4, PEER_FOLLOWING);
    finish();
}

Test(zab_election, half_of_the_voters_cannot_elect_a_leader)
{
    setup(4, 0);
    boot();
    up(1);
    votes_for(1, SELF, 9);
    tick(30);
    expect_phase("election");
    up(2);
    votes_for(2, SELF, 9);
    expect_phase("discovery");
    finish();
}

/* See ZOOKEEPER-764. */
Test(zab_election, observers_are_neither_counted_nor_elected)
{
    setup(3, 2);
    boot();
    up(4);
    up(5);
    votes_for(4, SELF, 9);
    votes_for(5, SELF, 9);
    tick(30);
    expect_phase("election");
    up(1);
    say((struct say){1, 4, 9, zxid_make(9, 9), 0, 0, false});
    expect_vote(SELF, PEER_LOOKING);
    say((struct say){4, 4, 9, zxid_make(9, 9), 0, PEER_ESTABLISHED, false});
    expect_phase("election");
    finish();
}

Test(zab_election, server_in_an_older_round_adopts_the_latest_round)
{
    setup(5, 0);
    boot();
    up(1);
    up(2);
    say((struct say){1, 1, 2, zxid_make(2, 4), 8, 0, false});
    cr_assert_eq(f.vote.vote.round, 8);
    expect_vote(SELF, PEER_LOOKING); /* Our own vote is the better one. */
    /* A vote from an older round does not count. */
    say((struct say){2, SELF, 2, zxid_make(2, 9), 7, 0, false});
    votes_for(1, SELF, 9);
    tick(10);
    expect_phase("election");
    votes_for(2, SELF, 9);
    expect_phase("discovery");
    finish();
}

Test(zab_election, later_round_resets_the_vote_to_the_server_itself)
{
    setup(5, 0);
    boot();
    up(1);
    up(2);
    wants_itself(1, 20);
    expect_vote(1, PEER_LOOKING);
    say((struct say){2, 2, 2, zxid_make(2, 4), 5, 0, false});
    expect_vote(SELF, PEER_LOOKING);
    cr_assert_eq(f.vote.vote.round, 5);
    finish();
}

Test(zab_election, established_leader_is_joined_without_a_new_round)
{
    uint64_t round;

    setup(5, 0);
    boot();
    up(1);
    round = f.vote.vote.round;
    say((struct say){1, 1, 2, 0, 99, PEER_ESTABLISHED, false});
    expect_phase("connecting");
    cr_assert_eq(f.connect, 1);
    expect_vote(1, PEER_FOLLOWING);
    cr_assert_eq(f.vote.vote.round, round);
    finish();
}

Test(zab_election, server_number_0_can_be_the_leader)
{
    setup(4, 0);
    f.members[3].id = 256; /* ID 256 stands for server number 0. */
    boot();
    up(256);
    say((struct say){256, 256, 2, 0, 99, PEER_ESTABLISHED, false});
    cr_assert_eq(f.connect, 256);
    finish();
}

Test(zab_election, established_leader_with_the_higher_epoch_is_joined)
{
    setup(5, 0);
    f.zab = zab_create(&f.config, &f.durable);
    up(1);
    up(2);
    say((struct say){1, 1, 7, 0, 1, PEER_ESTABLISHED, false});
    say((struct say){2, 2, 5, 0, 1, PEER_ESTABLISHED, false});
    tick(1);
    cr_assert_eq(f.connect, 1);
    finish();
}

Test(zab_election, unestablished_leader_is_joined_if_a_quorum_follows_it)
{
    setup(5, 0);
    boot();
    up(1);
    up(2);
    up(4);
    say((struct say){1, 1, 2, 0, 5, PEER_LEADING, false});
    say((struct say){2, 1, 2, 0, 5, PEER_FOLLOWING, false});
    tick(10);
    expect_phase("election");
    say((struct say){4, 1, 2, 0, 5, PEER_FOLLOWING, false});
    expect_phase("connecting");
    cr_assert_eq(f.connect, 1);
    finish();
}

Test(zab_election, votes_of_peers_that_have_already_decided_still_count)
{
    setup(3, 0);
    boot();
    up(2);
    wants_itself(2, 20);
    cr_assert_eq(f.connect, 2); /* All connected voters agree. */
    finish();
    setup(3, 0);
    boot();
    up(1);
    up(2);
    wants_itself(2, 20);
    expect_phase("election");
    say((struct say){2, 2, 2, 0, 0, PEER_LEADING, false});
    expect_vote(2, PEER_LOOKING); /* The vote does not change. */
    votes_for(1, 2, 20);
    expect_phase("connecting");
    cr_assert_eq(f.connect, 2);
    finish();
}

/* Otherwise, relayed votes could elect an unreachable candidate forever. */
Test(zab_election, server_votes_for_a_candidate_only_while_connected_to_it)
{
    setup(7, 0);
    boot();
    up(1);
    votes_for(1, 5, 40);
    expect_vote(SELF, PEER_LOOKING);
    up(5);
    wants_itself(5, 40);
    expect_vote(5, PEER_LOOKING);
    down(5);
    expect_vote(SELF, PEER_LOOKING);
    finish();
}

Test(zab_election, observer_never_votes_but_joins_an_established_leader)
{
    setup(2, 1);
    boot();
    expect_phase("election");
    up(1);
    up(2);
    expect_vote(0, PEER_LOOKING);
    wants_itself(1, 1);
    votes_for(2, 1, 1);
    tick(200);
    expect_phase("election");
    expect_vote(0, PEER_LOOKING);
    say((struct say){1, 1, 3, 0, 4, PEER_ESTABLISHED, false});
    cr_assert_eq(f.connect, 1);
    finish();
}

/* The server may have lost writes that it acknowledged. */
Test(zab_election, a_recovering_server_does_not_vote)
{
    setup(3, 0);
    f.durable = (struct durable_state){
        .epoch_accepted = 2, .epoch_current = 2, .recovering = true};
    boot();
    up(1);
    up(2);
    expect_vote(0, PEER_LOOKING);
    cr_assert(f.vote.vote.recovering);
    cr_assert_not(f.vote.vote.no_log);
    wants_itself(1, 1);
    /* The server abstains even if the other servers have never had data. */
    say((struct say){1, 0, 0, 0, 0, 0, true});
    say((struct say){2, 0, 0, 0, 0, 0, true});
    tick(200);
    expect_vote(0, PEER_LOOKING);
    cr_assert_eq(f.connects, 0);
    say((struct say){2, 2, 3, 0, 4, PEER_ESTABLISHED, false});
    cr_assert_eq(f.connect, 2);
    finish();
}

/* Data without a current epoch is left by an unfinished synchronization. */
Test(zab_election, server_with_an_unfinished_sync_does_not_vote)
{
    setup(3, 0);
    f.durable.epoch_current = 0;
    boot();
    up(1);
    up(2);
    say((struct say){1, 0, 0, 0, 0, 0, true});
    say((struct say){2, 0, 0, 0, 0, 0, true});
    expect_vote(0, PEER_LOOKING);
    cr_assert_not(f.vote.vote.no_log);
    finish();
}

Test(zab_election, first_election_needs_all_voters_present_and_empty)
{
    setup(3, 1);
    make_empty();
    boot();
    up(1);
    cr_assert(f.vote.vote.no_log);
    say((struct say){1, 0, 0, 0, 0, 0, true});
    tick(200);
    expect_vote(0, PEER_LOOKING); /* Server 2 may know of an ensemble. */
    up(2);
    expect_vote(0, PEER_LOOKING);
    say((struct say){2, 0, 0, 0, 0, 0, true});
    expect_vote(SELF, PEER_LOOKING);
    /* The vote is withdrawn when a voter disconnects. */
    down(1);
    expect_vote(0, PEER_LOOKING);
    up(1);
    say((struct say){1, SELF, 0, 0, 0, 0, true});
    /* All must vote: server 2 may be about to lead servers that lost disks. */
    tick(10);
    expect_phase("election");
    say((struct say){2, SELF, 0, 0, 0, 0, true});
    expect_phase("discovery");
    finish();
}

Test(zab_election, empty_server_does_not_vote_if_a_peer_has_data)
{
    setup(3, 0);
    make_empty();
    boot();
    up(1);
    up(2);
    say((struct say){1, 0, 0, 0, 0, 0, true});
    wants_itself(2, 1);
    tick(200);
    expect_vote(0, PEER_LOOKING);
    finish();
}

Test(zab_election, bootstrap_option_grants_a_vote_only_to_a_server_without_data)
{
    setup(3, 0);
    make_empty();
    f.config.bootstrap = true;
    boot();
    up(1);
    expect_vote(SELF, PEER_LOOKING);
    finish();
    setup(3, 0);
    f.durable.epoch_current = 0;
    f.config.bootstrap = true;
    boot();
    up(1);
    expect_vote(0, PEER_LOOKING);
    finish();
}

Test(zab_election, the_only_voter_elects_itself)
{
    setup(1, 2);
    f.config.self_id = 1;
    make_empty();
    f.zab = zab_create(&f.config, &f.durable);
    tick(1);
    expect_phase("discovery");
    finish();
}

Test(zab_election, resigned_server_votes_only_for_other_servers)
{
    setup(3, 0);
    boot();
    up(1);
    up(2);
    expect_vote(SELF, PEER_LOOKING);
    step(&(struct zab_input){.type = ZAB_IN_RESIGN});
    expect_vote(0, PEER_LOOKING);
    wants_itself(1, 2); /* It gets our vote although it has less data. */
    expect_vote(1, PEER_LOOKING);
    votes_for(2, 1, 2);
    cr_assert_eq(f.connect, 1);
    finish();
}

Test(zab_election, vote_is_withdrawn_from_a_candidate_that_abstains)
{
    setup(3, 0);
    boot();
    up(1);
    up(2);
    wants_itself(2, 20);
    votes_for(1, 0, 0);
    expect_vote(2, PEER_FOLLOWING);
    finish();
    setup(3, 0);
    boot();
    up(1);
    up(2);
    wants_itself(1, 3);
    wants_itself(2, 20);
    expect_vote(2, PEER_LOOKING);
    votes_for(2, 0, 0);
    expect_vote(SELF, PEER_LOOKING);
    votes_for(1, SELF, 9);
    expect_phase("discovery");
    finish();
}

Test(zab_election, unreachable_leader_is_retried_with_bounded_backoff)
{
    unsigned waited = 0, longest = 0;

    setup(3, 0);
    boot();
    up(1);
    up(2);
    say((struct say){1, 1, 3, 0, 9, PEER_ESTABLISHED, false});
    for (unsigned attempt = 1; attempt <= 8; attempt++) {
        cr_assert_eq(f.connect, 1);
        quorum_link(ZAB_IN_PEER_DOWN, PEER_LINK_LEADER, 1);
        cr_assert_eq(f.connect, 0);
        expect_phase("election");
        for (waited = 0; f.connect == 0; waited++) {
            cr_assert_lt(waited, 130);
            tick(1);
        }
        longest = waited > longest ? waited : longest;
    }
    cr_assert_gt(longest, 30);
    /* A different leader is joined immediately. */
    quorum_link(ZAB_IN_PEER_DOWN, PEER_LINK_LEADER, 1);
    say((struct say){2, 2, 4, 0, 9, PEER_ESTABLISHED, false});
    cr_assert_eq(f.connect, 2);
    finish();
}

/* Of five voters, server 4 is down, and only this server can reach server 5,
 * the best candidate. Servers 1 and 2 vote for this server, which votes for 5,
 * so no candidate has three votes. The election must still end
 * (ZOOKEEPER-3109). */
Test(zab_election, candidate_of_an_undecided_round_is_ignored_in_the_next_round)
{
    unsigned waited = 0;
    uint64_t round;

    setup(5, 0);
    boot();
    up(1);
    up(2);
    up(5);
    wants_itself(5, 40);
    votes_for(1, SELF, 9);
    votes_for(2, SELF, 9);
    expect_vote(5, PEER_LOOKING);
    round = f.vote.vote.round;
    while (f.vote.vote.round == round) {
        waited++;
        cr_assert_lt(waited, 80);
        tick(1);
    }
    expect_vote(SELF, PEER_LOOKING);
    wants_itself(5, 40); /* This candidate is ignored in the new round. */
    votes_for(1, SELF, 9);
    votes_for(2, SELF, 9);
    tick(6);
    expect_phase("discovery");
    finish();
}

Test(zab_election, votes_are_also_exchanged_while_loading_or_connecting)
{
    setup(5, 0);
    f.zab = zab_create(&f.config, &f.durable);
    up(1); /* The first tick has not happened yet. */
    expect_vote(0, PEER_LOOKING);
    say((struct say){1, 1, 3, 0, 1, PEER_ESTABLISHED, false});
    tick(1);
    cr_assert_eq(f.connect, 1);
    up(2);
    cr_assert_eq(f.vote_to, 0x02);
    expect_vote(1, PEER_FOLLOWING);
    say((struct say){2, 2, 4, 0, 2, PEER_ESTABLISHED, false});
    cr_assert_eq(f.connect, 1); /* Joining server 1 has not failed. */
    down(1);
    expect_phase("connecting"); /* Only the election link was lost. */
    finish();
}

Test(zab_election, invalid_vote_closes_the_election_link)
{
    struct peer_msg ping = {.type = PEER_PING};

    setup(3, 0);
    boot();
    up(1);
    say((struct say){1, 1, 2, 0, UINT64_MAX, 0, false});
    cr_assert_eq(f.drops, 1);
    up(1);
    say((struct say){1, 1, 2, 0, 1, (enum peer_state)9, false});
    cr_assert_eq(f.drops, 2);
    wants_itself(1, 30); /* The link has already been closed. */
    expect_vote(SELF, PEER_LOOKING);
    up(1);
    step(&(struct zab_input){
        .type = ZAB_IN_MESSAGE, .peer_id = 1, .message = &ping});
    cr_assert_eq(f.drops, 3);
    cr_assert_eq(f.dropped, PEER_LINK_ELECTION);
    finish();
}

/* A peer that claims the maximum round must not prevent an election. */
Test(zab_election, election_succeeds_at_the_maximum_round_number)
{
    setup(3, 0);
    boot();
    up(1);
    up(2);
    say((struct say){1, 1, 2, zxid_make(2, 4), UINT64_MAX - 1, 0, false});
    tick(200);
    cr_assert_eq(f.vote.vote.round, UINT64_MAX - 1);
    expect_phase("election");
    votes_for(2, SELF, 9);
    tick(10);
    expect_phase("discovery");
    finish();
}

/* A learner that mistook this server for the leader must not be left
 * waiting. */
Test(zab_election, learners_are_disconnected_if_another_server_wins)
{
    struct peer_msg info = {.type = PEER_FOLLOWER_INFO, .epoch = 2};

    setup(3, 0);
    boot();
    up(1);
    quorum_link(ZAB_IN_PEER_UP, PEER_LINK_LEARNER, 1);
    step(&(struct zab_input){.type = ZAB_IN_MESSAGE,
                             .link = PEER_LINK_LEARNER,
                             .peer_id = 1,
                             .message = &info});
    cr_assert_eq(f.drops, 0); /* The link is kept until the election ends. */
    up(2);
    wants_itself(2, 20);
    votes_for(1, 2, 20);
    cr_assert_eq(f.connect, 2);
    cr_assert_eq(f.drops, 1);
    cr_assert_eq(f.dropped, PEER_LINK_LEARNER);
    finish();
}
