/* Simulates the learners of a leader under test. */
#include "tests/unit/zab/fixture_leader.h"

#include <criterion/criterion.h>
#include <string.h>

void fixture_init_leader(struct fixture *f, unsigned voters, unsigned observers)
{
    fixture_init(f, FIXTURE_LEADER, voters, observers);
    f->config.ticks_init_max = 200;
    f->config.ticks_sync_max = 100;
    f->config.ticks_heartbeat = 5;
    f->config.ticks_leader_timeout = 35;
    f->config.proposals_inflight_max = 64;
    f->config.seed = 1;
    f->durable.cluster_id[0] = 0xee;
}

void fixture_start_leader(struct fixture *f)
{
    fixture_create(f);
    fixture_tick(f, 1);
    fixture_read_all(f);
    cr_assert(fixture_in_phase(f, "election") || f->config.members_count == 1);
}

void peer_vote(struct fixture *f, uint64_t id, enum peer_state state,
               uint32_t epoch, uint64_t candidate)
{
    struct peer_msg msg = {.type = PEER_VOTE,
                           .epoch = epoch,
                           .zxid = f->durable.zxid_last,
                           .vote.candidate = candidate,
                           .vote.round = f->round,
                           .vote.state = state,
                           .vote.no_log = f->durable.zxid_last == 0};

    fixture_receive(f, PEER_LINK_ELECTION, id, &msg);
}

void fixture_vote_all(struct fixture *f)
{
    for (size_t i = 1; i < f->config.members_count; i++) {
        fixture_link(f, PEER_LINK_ELECTION, i + 1, true);
    }
    for (size_t i = 1; i < f->config.members_count; i++) {
        if (f->members[i].weight && fixture_in_phase(f, "election")) {
            peer_vote(f, i + 1, PEER_LOOKING, f->durable.epoch_current, 1);
        }
    }
    fixture_tick(f, 6);
}

void peer_connect(struct fixture *f, uint64_t id, bool up)
{
    fixture_link(f, PEER_LINK_LEARNER, id, up);
}

void peer_sends(struct fixture *f, uint64_t id, const struct peer_msg *msg)
{
    fixture_receive(f, PEER_LINK_LEARNER, id, msg);
}

void peer_follower_info(struct fixture *f, uint64_t id, uint32_t accepted)
{
    peer_sends(f, id,
               &(struct peer_msg){
                   .type = PEER_FOLLOWER_INFO,
                   .epoch = accepted,
                   .zxid = f->durable.zxid_last,
                   .follower_info.voting = true,
                   .follower_info.joining = (f->joining & BIT(id)) != 0,
                   .follower_info.epoch_current = f->durable.epoch_current});
}

void peer_follower_info_recovering(struct fixture *f, uint64_t id)
{
    peer_sends(f, id, &(struct peer_msg){.type = PEER_FOLLOWER_INFO});
}

void peer_ack_epoch(struct fixture *f, uint64_t id,
                    const struct learner_history *has)
{
    struct peer_msg msg = {.type = PEER_ACK_EPOCH,
                           .epoch = f->epoch,
                           .zxid = has->last,
                           .ack_epoch.counted = has->counted,
                           .ack_epoch.whole = has->whole,
                           .ack_epoch.epoch_current = has->epoch_current,
                           .ack_epoch.checkpoint = has->checkpoint,
                           .ack_epoch.epoch_ends = has->ends,
                           .ack_epoch.epoch_ends_count = has->ends_count};

    peer_sends(f, id, &msg);
}

void peer_ack_new_leader(struct fixture *f, uint64_t id, zxid_t zxid)
{
    peer_sends(f, id,
               &(struct peer_msg){.type = PEER_ACK_NEW_LEADER,
                                  .epoch = f->epoch,
                                  .zxid = zxid});
}

void peer_ack(struct fixture *f, uint64_t id, zxid_t zxid)
{
    peer_sends(
        f, id,
        &(struct peer_msg){.type = PEER_ACK, .epoch = f->epoch, .zxid = zxid});
}

void peer_pong(struct fixture *f, uint64_t id, uint64_t number)
{
    peer_sends(f, id,
               &(struct peer_msg){.type = PEER_PONG, .ping.number = number});
}

void peer_snap_ack(struct fixture *f, uint64_t id, uint32_t number)
{
    peer_sends(f, id,
               &(struct peer_msg){.type = PEER_SNAP_ACK,
                                  .epoch = f->epoch,
                                  .snap.number = number});
}

void fixture_elect(struct fixture *f)
{
    fixture_start_leader(f);
    if (f->early_follower_info) {
        peer_connect(f, 2, true);
        peer_follower_info(f, 2, 6);
    }
    fixture_vote_all(f);
    cr_assert(fixture_in_phase(f, "discovery"));
    fixture_clear(f);
}

struct learner_history fixture_history(const struct fixture *f)
{
    struct learner_history has = {
        .counted = true,
        .whole = true,
        .epoch_current = f->durable.epoch_current,
        .checkpoint = f->durable.zxid_checkpoint,
        .last = f->durable.zxid_last,
        .ends_count = (uint32_t)f->durable.epoch_ends_count,
    };

    memcpy(has.ends, f->epoch_ends, sizeof(has.ends));
    if (has.last < has.checkpoint) {
        has.last = has.checkpoint;
    }
    return has;
}

void fixture_lead(struct fixture *f, uint64_t learners)
{
    fixture_elect(f);
    for (uint64_t id = 2; id <= f->config.members_count; id++) {
        if ((learners & BIT(id)) != 0) {
            peer_connect(f, id, true);
            peer_follower_info(f, id, f->durable.epoch_accepted);
        }
    }
    fixture_write_all(f);
    for (uint64_t id = 2; id <= f->config.members_count; id++) {
        struct learner_history has = fixture_history(f);

        if ((learners & BIT(id)) != 0) {
            peer_ack_epoch(f, id, &has);
        }
    }
    fixture_write_all(f);
    for (uint64_t id = 2; id <= f->config.members_count; id++) {
        if ((learners & BIT(id)) != 0) {
            peer_ack_new_leader(f, id, fixture_history(f).last);
        }
    }
    fixture_read_all(f);
    cr_assert(fixture_in_phase(f, "leading"));
    cr_assert(zab_can_propose(f->zab));
    fixture_clear(f);
}

void fixture_join(struct fixture *f, uint64_t id)
{
    struct learner_history has = fixture_history(f);
    const struct fixture_event *event;

    peer_connect(f, id, true);
    peer_follower_info(f, id, f->durable.epoch_accepted);
    peer_ack_epoch(f, id, &has);
    fixture_read_all(f);
    event = fixture_sent(f, PEER_NEW_LEADER, id);
    cr_assert_not_null(event);
    peer_ack_new_leader(f, id, event->msg.zxid);
}

void fixture_heartbeats(struct fixture *f, unsigned count, uint64_t learners)
{
    for (unsigned i = 0; i < count; i++) {
        fixture_tick(f, 1);
        for (uint64_t id = 2; id <= f->config.members_count; id++) {
            if ((learners & BIT(id)) != 0) {
                peer_pong(f, id, 0);
            }
        }
    }
}

static struct member_list list_of(uint64_t voters, uint64_t observers,
                                  struct member *items)
{
    struct member_list list = {.items = items};

    for (uint64_t id = 1; id < 64 && voters != 0; id++) {
        if (((voters | observers) & BIT(id)) != 0) {
            items[list.count++] =
                (struct member){.id = id, .weight = (voters & BIT(id)) != 0};
        }
    }
    return list;
}

struct blob *fixture_members(uint64_t old, uint64_t now, uint64_t observers)
{
    struct member items[2][64];
    struct members members = {.old = list_of(old, 0, items[0]),
                              .now = list_of(now, observers, items[1])};
    struct buf bytes = {0};
    struct blob *blob;

    members_encode(&members, &bytes);
    blob = blob_copy(buf_bytes(&bytes));
    buf_deinit(&bytes);
    return blob;
}

zxid_t fixture_propose_members(struct fixture *f, uint64_t old, uint64_t now,
                               uint64_t observers)
{
    return fixture_propose_blob(f, fixture_members(old, now, observers));
}

void fixture_next_barrier(struct fixture *f)
{
    f->barriers++;
    fixture_barrier(f, f->barriers);
}

void fixture_purged(struct fixture *f, zxid_t zxid)
{
    fixture_input(f,
                  &(struct zab_input){.type = ZAB_IN_PURGED, .purged = zxid});
}

void fixture_checkpoint(struct fixture *f, zxid_t zxid, uint64_t records)
{
    fixture_input(f, &(struct zab_input){
                         .type = ZAB_IN_CHECKPOINT,
                         .checkpoint = {.zxid = zxid, .records = records}});
}

void fixture_oracle(struct fixture *f, bool yes)
{
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_ORACLE, .oracle = yes});
}

void fixture_resign(struct fixture *f)
{
    fixture_input(f, &(struct zab_input){.type = ZAB_IN_RESIGN});
}

const struct fixture_event *fixture_dropped(const struct fixture *f,
                                            uint64_t id)
{
    for (size_t i = 0; i < f->events_count; i++) {
        const struct fixture_event *event = &f->events[i];

        if (event->type == ZAB_DROP_PEER && event->link == PEER_LINK_LEARNER &&
            event->peers == BIT(id - 1)) {
            return event;
        }
    }
    return NULL;
}

uint64_t fixture_mark(const struct fixture *f, enum zab_mark mark)
{
    return zab_coverage_marks(f->zab)[mark];
}
