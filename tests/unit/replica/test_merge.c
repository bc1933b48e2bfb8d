/* Tests that ZAB messages that are sent together are merged. They are never
 * merged across a message from replica/, which must keep its position between
 * two commits. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "tests/unit/replica/peers.h"

#define ATTACHMENT UINT64_C(100)

static struct peers peers;
static struct rig *const rig = &peers.rig;

static void begin_as(bool leads)
{
    peers_init(&peers, leads ? 3 : 1, 3, 0);
    if (leads) {
        peers_lead(&peers);
    } else {
        peers_follow(&peers, 3);
    }
    peers_by_hand(&peers);
}

static void lead(void)
{
    begin_as(true);
}

static void follow(void)
{
    begin_as(false);
}

static void end(void)
{
    peers_finish(&peers);
}

TestSuite(replica_message_merging, .fini = end);

static void ask(uint64_t session, uint64_t origin_request, const char *path,
                const char *data)
{
    peers_request(&peers, 1, session, ATTACHMENT, origin_request,
                  request_create(path, data, ZK_PERSISTENT));
}

static void acked(uint32_t counter)
{
    peers_say(&peers, 1,
              &(struct peer_msg){.type = PEER_ACK,
                                 .zxid = zxid_make(peers.epoch_seen, counter)});
}

Test(replica_message_merging, proposals_of_one_wakeup_are_merged, .init = lead)
{
    uint64_t session = peers_session(&peers, 1, ATTACHMENT);
    char path[16];

    rig->hold = true;
    for (uint64_t i = 0; i < 5; i++) {
        snprintf(path, sizeof(path), "/n%d", (int)i);
        ask(session, 101 + i, path, "");
    }
    rig_flush(rig);
    peers_expect_order(&peers, "12 propose z2 x5\n");
    peers_settle(&peers);
    cr_assert_eq(rig_view(rig).zxid, zxid_make(peers.epoch_seen, 6));
}

Test(replica_message_merging, merging_stops_at_the_message_size_limit,
     .init = lead)
{
    uint64_t session = peers_session(&peers, 1, ATTACHMENT);
    static char data[100 * 1024 + 1];
    char path[16];

    memset(data, 'x', sizeof(data) - 1);
    rig->hold = true;
    for (uint64_t i = 0; i < 5; i++) {
        snprintf(path, sizeof(path), "/n%d", (int)i);
        ask(session, 101 + i, path, data);
    }
    rig_flush(rig);
    peers_expect_order(&peers, "12 propose z2 x2\n12 propose z4 x2\n"
                               "12 propose z6 x1\n");
}

Test(replica_message_merging, already_sent_proposals_are_not_merged,
     .init = lead)
{
    uint64_t session = peers_session(&peers, 1, ATTACHMENT);

    ask(session, 101, "/a", "");
    ask(session, 102, "/b", "");
    peers_expect_order(&peers, "12 propose z2 x1\n12 propose z3 x1\n");
}

Test(replica_message_merging, commits_of_one_wakeup_are_merged, .init = lead)
{
    uint64_t session = peers_session(&peers, 1, ATTACHMENT);

    ask(session, 101, "/a", "");
    ask(session, 102, "/b", "");
    rig_settle(rig);
    peers_forget(&peers);
    rig->hold = true;
    acked(2);
    acked(3);
    rig_flush(rig);
    peers_expect_order(&peers, "12 commit z3\n");
}

/* Otherwise, the learner would apply z3 before the rejection that follows
 * z2. */
Test(replica_message_merging, commits_are_not_merged_across_a_refusal,
     .init = lead)
{
    uint64_t session = peers_session(&peers, 1, ATTACHMENT);

    ask(session, 101, "/a", "");
    ask(session, 102, "/a", "");
    ask(session, 103, "/b", "");
    rig_settle(rig);
    peers_forget(&peers);
    rig->hold = true;
    acked(2);
    acked(3);
    rig_flush(rig);
    peers_expect_order(&peers,
                       "12 commit z2\n1 refused z2 -110\n12 commit z3\n");
}

Test(replica_message_merging, acks_of_one_wakeup_are_merged, .init = follow)
{
    struct test_client *client = peers_connect(&peers, 1);
    struct txn txn;

    rig_send(rig, client, request_create("/a", "", ZK_PERSISTENT));
    txn = peers_create(&peers, "/a");
    peers_propose(&peers, &txn);
    txn.origin_request = 0;
    txn.create.path = SLICE_LITERAL("/b");
    txn.create.parent_sequence = 2;
    peers_propose(&peers, &txn);
    peers_forget(&peers);
    rig->hold = true;
    while (rig_disk(rig)) {
        /* Each iteration delivers one disk result. */
    }
    rig_flush(rig);
    peers_expect_order(&peers, "3 ack z3\n");
}

/* A message for a new link must not be sent on the old link. */
Test(replica_message_merging, a_proposal_is_still_sent_when_a_link_breaks,
     .init = lead)
{
    uint64_t session = peers_session(&peers, 1, ATTACHMENT);

    rig->hold = true;
    ask(session, 101, "/a", "");
    peers_cut(&peers, 1);
    rig_send(rig, rig_open(rig), request_plain(ZK_OP_PING));
    rig_flush(rig);
    peers_expect_order(&peers, "12 propose z2 x1\n");
}
