/* Simulates the leader of a learner under test. */
#include "tests/unit/zab/fixture_learner.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "proto/record.h"

#define CLUSTER_ID "sixteen bytes id"

void fixture_start_learner(struct fixture *f)
{
    fixture_create(f);
    fixture_tick(f, 1);
    fixture_settle(f);
    cr_assert(fixture_in_phase(f, "election"));
}

/* Starts the given server. If the epoch is 0, its disk is empty. */
static void init(struct fixture *f, uint64_t id, uint32_t epoch, uint32_t count)
{
    fixture_init(f, FIXTURE_LEARNER, 3, 1);
    f->config.self_id = id;
    f->config.ticks_init_max = 100;
    f->config.ticks_sync_max = 50;
    f->config.ticks_heartbeat = 5;
    f->config.ticks_leader_timeout = 20;
    f->config.seed = 1;
    if (epoch != 0) {
        memcpy(f->durable.cluster_id, CLUSTER_ID, 16);
        fixture_add_epoch(f, epoch, count);
    }
    fixture_start_learner(f);
}

void fixture_init_follower(struct fixture *f, uint32_t count)
{
    init(f, 1, 2, count);
}

void fixture_init_recovering(struct fixture *f)
{
    init(f, 1, 0, 0);
}

void fixture_init_observer(struct fixture *f)
{
    init(f, 4, 2, 0);
}

void leader_sends(struct fixture *f, const struct peer_msg *msg)
{
    if (msg->type == PEER_SYNC_SNAP) {
        f->snap_zxid = msg->zxid;
    }
    fixture_receive(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, msg);
}

void leader_sends_type(struct fixture *f, enum peer_msg_type type,
                       uint32_t epoch, zxid_t zxid)
{
    leader_sends(
        f, &(struct peer_msg){.type = type, .epoch = epoch, .zxid = zxid});
}

void leader_sends_records(struct fixture *f, enum peer_msg_type type,
                          uint32_t epoch, zxid_t first, uint32_t count)
{
    struct blob *payloads[16];
    struct peer_msg msg = {.type = type,
                           .epoch = epoch,
                           .zxid = first,
                           .payloads = payloads,
                           .payloads_count = count};

    cr_assert(count <= 16);
    for (uint32_t i = 0; i < count; i++) {
        payloads[i] = blob_copy(SLICE_LITERAL("new"));
    }
    leader_sends(f, &msg);
    for (uint32_t i = 0; i < count; i++) {
        blob_unref(payloads[i]);
    }
}

void leader_sends_new_epoch(struct fixture *f, uint32_t epoch)
{
    struct peer_msg msg = {.type = PEER_NEW_EPOCH, .epoch = epoch};

    memcpy(msg.new_epoch.cluster_id, CLUSTER_ID, 16);
    leader_sends(f, &msg);
}

void leader_sends_chunk(struct fixture *f, uint32_t epoch, uint32_t number,
                        bool last)
{
    struct buf list = {0};
    char path[16];
    struct blob *payload;
    struct peer_msg msg = {.type = PEER_SNAP_CHUNK,
                           .epoch = epoch,
                           .payloads = &payload,
                           .payloads_count = 1,
                           .snap = {.number = number, .last = last}};

    (void)snprintf(path, sizeof(path), "/%u", number);
    record_put_znode(&list,
                     &(struct znode_record){.path = slice_from_text(path)});
    if (last) {
        record_put_marker(&list, &(struct marker_record){.zxid = f->snap_zxid});
    }
    payload = blob_copy(buf_bytes(&list));
    buf_deinit(&list);
    leader_sends(f, &msg);
    blob_unref(payload);
}

const struct peer_msg *fixture_message(const struct fixture *f,
                                       enum peer_msg_type type)
{
    const struct fixture_event *event = fixture_sent(f, type, 0);

    return event == NULL ? NULL : &event->msg;
}

void run_to_connect(struct fixture *f)
{
    struct peer_msg vote = {.type = PEER_VOTE,
                            .epoch = 1,
                            .vote = {.candidate = FIXTURE_LEADER_ID,
                                     .round = 1,
                                     .state = PEER_ESTABLISHED}};

    fixture_link(f, PEER_LINK_ELECTION, FIXTURE_LEADER_ID, true);
    fixture_receive(f, PEER_LINK_ELECTION, FIXTURE_LEADER_ID, &vote);
    /* The server may back off from a leader after a failed attempt. */
    for (unsigned i = 0; i < 200 && !fixture_in_phase(f, "connecting"); i++) {
        fixture_tick(f, 1);
    }
    cr_assert(fixture_in_phase(f, "connecting"));
    cr_assert_eq(fixture_last(f, ZAB_CONNECT)->peers,
                 1 << (FIXTURE_LEADER_ID - 1));
}

void run_to_follower_info(struct fixture *f)
{
    run_to_connect(f);
    fixture_link(f, PEER_LINK_LEADER, FIXTURE_LEADER_ID, true);
    cr_assert_not_null(fixture_message(f, PEER_FOLLOWER_INFO));
}

void run_to_ack_epoch(struct fixture *f, uint32_t epoch)
{
    run_to_follower_info(f);
    leader_sends_new_epoch(f, epoch);
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK_EPOCH)->epoch, epoch);
}

void run_to_sync(struct fixture *f, uint32_t epoch)
{
    run_to_ack_epoch(f, epoch);
    leader_sends_type(f, PEER_SYNC_DIFF, epoch, zab_last_logged_zxid(f->zab));
    cr_assert(fixture_in_phase(f, "syncing"));
}

void run_to_ack_new_leader(struct fixture *f, uint32_t epoch)
{
    run_to_sync(f, epoch);
    leader_sends_type(f, PEER_NEW_LEADER, epoch, zab_last_logged_zxid(f->zab));
    fixture_settle(f);
    cr_assert_eq(fixture_message(f, PEER_ACK_NEW_LEADER)->epoch, epoch);
}

void run_to_following(struct fixture *f, uint32_t epoch)
{
    run_to_ack_new_leader(f, epoch);
    leader_sends_type(f, PEER_UP_TO_DATE, epoch, zab_last_logged_zxid(f->zab));
    fixture_settle(f);
    cr_assert_neq(zab_role(f->zab), ZAB_LOOKING);
    fixture_clear(f);
}

void fixture_expect_looking(const struct fixture *f)
{
    const struct fixture_event *connect = fixture_last(f, ZAB_CONNECT);

    cr_assert(fixture_in_phase(f, "election"), "it is %s",
              zab_phase_name(f->zab));
    cr_assert_eq(zab_role(f->zab), ZAB_LOOKING);
    cr_assert_not_null(connect);
    cr_assert_eq(connect->peers, 0);
}

void fixture_expect_dropped(const struct fixture *f, const char *why)
{
    const struct fixture_event *drop = fixture_last(f, ZAB_DROP_PEER);

    cr_assert_not_null(drop);
    cr_assert_eq(drop->link, PEER_LINK_LEADER);
    cr_assert_str_eq(drop->why, why);
    fixture_expect_looking(f);
}
