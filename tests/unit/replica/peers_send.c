/* Sends messages from the simulated peers to replica/ on behalf of a test. */
#include <criterion/criterion.h>

#include "tests/unit/replica/peers.h"

void peers_refuse(struct peers *peers, uint64_t request, int32_t code,
                  zxid_t place)
{
    struct peer_msg msg = {.type = PEER_REFUSED, .zxid = place};

    msg.refused.origin_request = request;
    msg.refused.code = code;
    peers_say(peers, peers->leader, &msg);
}

void peers_sync_reply(struct peers *peers, uint64_t request, zxid_t place)
{
    struct peer_msg msg = {.type = PEER_SYNC_REPLY, .zxid = place};

    msg.sync_reply.origin_request = request;
    peers_say(peers, peers->leader, &msg);
}

uint64_t peers_session(struct peers *peers, uint64_t from, uint64_t request)
{
    struct peer_msg msg = {.type = PEER_OPEN_SESSION};
    struct inspect_session session;
    uint64_t cursor = 0;

    msg.open_session.origin_request = request;
    msg.open_session.timeout_ms = 10000;
    memcpy(msg.open_session.password, "fifteen letters", 16);
    peers_say(peers, from, &msg);
    peers_settle(peers);
    while (inspect_session_next(peers->rig.replica, &cursor, &session)) {
    }
    peers_forget(peers);
    return session.id;
}

void peers_request(struct peers *peers, uint64_t from, uint64_t session_id,
                   uint64_t attachment, uint64_t origin_request,
                   struct client_request request)
{
    static const struct zk_auth auth = {
        {(const uint8_t *)"ip", 2}, {(const uint8_t *)"10.0.0.1", 8}, false};
    struct peer_msg msg = {.type = PEER_REQUEST, .payloads_count = 1};
    struct buf frame = {0};
    struct blob *payload;

    request.xid = 7;
    client_request_encode(&request, &frame);
    payload = blob_copy(slice_after(buf_bytes(&frame), 4));
    buf_deinit(&frame);
    msg.request.session_id = session_id;
    msg.request.attachment = attachment;
    msg.request.origin_request = origin_request;
    msg.request.auth = &auth;
    msg.request.auth_count = 1;
    msg.payloads = &payload;
    peers_say(peers, from, &msg);
}

zxid_t peers_propose_members(struct peers *peers, const struct members *members,
                             const struct txn *txn)
{
    struct peer *leader = &peers->peer[peers->leader];
    struct peer_msg msg = {.type = PEER_PROPOSE};
    struct buf bytes = {0};
    struct blob *payload;

    cr_assert_neq(peers->leader, 0);
    leader->logged = zxid_epoch(leader->logged) == peers->epoch
                         ? leader->logged + 1
                         : zxid_make(peers->epoch, 1);
    if (members != NULL) {
        members_encode(members, &bytes);
    }
    txn_encode(txn, &bytes);
    payload = blob_copy(buf_bytes(&bytes));
    buf_deinit(&bytes);
    msg.zxid = leader->logged;
    msg.payloads = &payload;
    msg.payloads_count = 1;
    peers_say(peers, peers->leader, &msg);
    return leader->logged;
}

zxid_t peers_propose(struct peers *peers, const struct txn *txn)
{
    return peers_propose_members(peers, NULL, txn);
}

void peers_commit(struct peers *peers, zxid_t zxid)
{
    peers_say(peers, peers->leader,
              &(struct peer_msg){.type = PEER_COMMIT, .zxid = zxid});
}

zxid_t peers_deliver(struct peers *peers, const struct txn *txn)
{
    zxid_t zxid = peers_propose(peers, txn);

    rig_settle(&peers->rig);
    peers_commit(peers, zxid);
    rig_settle(&peers->rig);
    return zxid;
}

struct txn peers_opened(const struct peers *peers, uint8_t session)
{
    struct txn txn = {.op = ZK_OP_CREATE_SESSION,
                      .request_op = ZK_OP_CREATE_SESSION,
                      .origin_id = peers->self,
                      .origin_request = peers->asked,
                      .session_id = peers->self << 56 | session};

    txn.create_session.timeout_ms = 10000;
    memcpy(txn.create_session.password, peers->password, 16);
    return txn;
}

struct txn peers_create(const struct peers *peers, const char *path)
{
    struct txn txn = rig_txn_create(path);

    txn.origin_id = peers->self;
    txn.origin_request = peers->asked;
    txn.session_id = peers->session_id;
    return txn;
}

struct test_client *peers_connect(struct peers *peers, uint8_t session)
{
    struct test_client *client = rig_open(&peers->rig);
    struct txn txn;

    rig_handshake(&peers->rig, client);
    txn = peers_opened(peers, session);
    peers_deliver(peers, &txn);
    rig_expect(client, "session 10000\n");
    peers_forget(peers);
    return client;
}

zxid_t peers_last(const struct peers *peers)
{
    return peers->peer[peers->leader].logged;
}
