/* Tests that history queries are ordered with a connection's other requests. */
#include <criterion/criterion.h>

#include "tests/unit/replica/rig.h"

static struct rig rig;
static struct test_client *client;

static void begin(void)
{
    rig_init(&rig);
    rig_serve(&rig);
    client = rig_connect(&rig);
}

static void end(void)
{
    rig_finish(&rig);
}

TestSuite(replica_history, .init = begin, .fini = end);

static struct client_request question(enum zk_history_question question,
                                      const char *path)
{
    return (struct client_request){
        .op = ZK_OP_HISTORY,
        .history = {.question = question, .path = slice_from_text(path)}};
}

static void answer(int32_t xid)
{
    struct client_reply reply = {.xid = xid, .op = ZK_OP_HISTORY};
    struct buf packet = {0};

    client_reply_write(&reply, buf_extend(&packet, client_reply_size(&reply)));
    rig_step(&rig, &(struct replica_input){.type = REPLICA_HISTORY_ANSWER,
                                           .conn_id = client->conn_id,
                                           .frame = buf_bytes(&packet)});
    buf_deinit(&packet);
    rig_settle(&rig);
}

Test(replica_history, query_waits_for_earlier_writes_and_blocks_later_ones)
{
    struct test_client *other = rig_connect(&rig);

    rig_send(&rig, client, request_create("/a", "", ZK_PERSISTENT));
    rig_send(&rig, client, question(ZK_HISTORY_LOG, "/a"));
    rig_ask(&rig, client, request_create("/b", "", ZK_PERSISTENT));
    rig_expect_log(&rig, "history conn=1 now=100000003");
    rig_expect(client, "1 create z3 /a\n");
    rig_make(&rig, other, "/c", "");
    cr_expect_eq(replica_durable_zxid(rig.replica), 0x100000004);
    answer(2);
    rig_expect(client, "2 history z3 outcome=0 zxid=0\n3 create z5 /b\n");
}

Test(replica_history, invalid_or_unauthorized_query_is_rejected_unexecuted)
{
    rig_ask(&rig, client, question(ZK_HISTORY_LOG, "/a/"));
    rig_ask(&rig, client, question(ZK_HISTORY_FORGET + 1, "/a"));
    rig_ask(&rig, client, question(ZK_HISTORY_FORGET, "/a"));
    rig_expect(client, "1 history z1 -8\n2 history z1 -8\n"
                       "3 history z1 -102\n");
    cr_expect_null(strstr(buf_text(&rig.log), "history"));
}

Test(replica_history, an_answer_for_a_closed_connection_is_dropped)
{
    rig_ask(&rig, client, question(ZK_HISTORY_LOG, "/"));
    rig_hang_up(&rig, client);
    answer(1);
    rig_expect(client, "");
}
