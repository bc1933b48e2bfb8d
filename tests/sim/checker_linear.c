/* Checks the order of what the clients see. The zxids of a connection never
 * decrease and are all committed. No request is executed twice, out of order,
 * or after it was rejected. No session ends without a reason. */
#include <string.h>

#include "proto/history.h"
#include "proto/path.h"
#include "proto/redaction.h"
#include "tests/sim/client_internal.h"

/* A session whose requests have been answered for longer than its time-out must
 * be alive at its leader. A server without its leader still answers for a
 * second or two, and clocks are up to 5 % off, hence the bounds. While the
 * clients rest, there are no faults, so any recent reply suffices. */
static void check_expiry(struct clients *clients, const struct client *client,
                         zxid_t zxid)
{
    uint64_t now_us = sim_now_us(clients->sim);
    uint64_t timeout_us = (uint64_t)client->timeout_ms * SIM_MS;
    /* A diverged server reports neither its last replies nor those that it
     * sends before it has reloaded its data. */
    bool lost = client->touched_server == clients->diverged_server &&
                client->touched_us + timeout_us / 3 >= clients->diverged_us &&
                client->touched_us <= clients->reloaded_us;
    /* The leader may drop a removed server even while the clients rest. */
    uint64_t recent_us = sim_is_member(clients->sim, client->touched_server)
                             ? timeout_us * 2 / 3
                             : timeout_us / 3;

    if (clients->resting && !lost
            ? now_us - client->touched_us <= recent_us
            : timeout_us >= 3 * SIM_SECOND &&
                  now_us - client->touched_us <= timeout_us / 4 &&
                  now_us - client->steady_us >= timeout_us * 5 / 4) {
        sim_fail(clients->sim,
                 "Expiry: 0x%llx closes the session of client %u, which was "
                 "answered %llu ms ago",
                 (unsigned long long)zxid, client->index,
                 (unsigned long long)((now_us - client->touched_us) / SIM_MS));
    }
}

/* Returns true if the request writes a value, because every value is unique. */
static bool is_unique(const struct client_request *request)
{
    enum zk_op op = request->op;

    return (op == ZK_OP_SET_DATA && request->set_data.data.len > 0) ||
           ((op == ZK_OP_CREATE || op == ZK_OP_CREATE2) &&
            request->create.data.len > 0);
}

/* Attributes the transaction to a request with the same xid and opcode. Until
 * the connection has received a reply, the transaction may instead belong to
 * the client's previous process, which used the same xids. */
static void note_committed(struct clients *clients, struct client *client,
                           struct ask *ask, zxid_t zxid, const struct txn *txn)
{
    bool answered = client->first != 0 || client->resume.tracker.accepted ||
                    client->resume.phase == PHASE_OPENING ||
                    client->state != CLIENT_OPEN;
    bool sure = answered || is_unique(&ask->request);

    if (txn->op != ZK_OP_CLOSE_SESSION &&
        !replies_predict(clients, client, ask, zxid, txn)) {
        if (answered) {
            replies_fail(clients, client, ask, zxid,
                         "Committed: the model predicts another result");
        }
        return;
    }
    if (client->resume.tracker.drained) {
        replies_fail(clients, client, ask, zxid, "Drained: done all the same");
    } else if (ask->committed != 0 && !ask->doubtful) {
        replies_fail(clients, client, ask, zxid, "Twice: done again");
    } else if (sure && ask->serial <= client->committed_serial) {
        replies_fail(clients, client, ask, zxid,
                     "SessionOrder: done after a later request");
    }
    ask->committed = zxid;
    ask->doubtful = !sure;
    if (sure) {
        client->committed_serial = ask->serial;
    }
}

/* Returns true if the transaction replicates a redaction that this request may
 * have asked for. */
static bool is_redaction_of(const struct ask *ask, const struct txn *txn)
{
    return ask->request.op == ZK_OP_HISTORY &&
           ask->request.history.question == ZK_HISTORY_FORGET &&
           txn->op == ZK_OP_MULTI && txn->multi.count > 0 &&
           path_is_within(txn_path(&txn->multi.ops[0]),
                          SLICE_LITERAL(REDACTIONS_PATH));
}

/* Returns the opcode that the transaction of a request must record. */
static enum zk_op request_op_of(const struct client_request *request)
{
    return zk_op_is_translated(request->op) ? ZK_OP_MULTI : request->op;
}

/* Attributes the transaction to a request of a lost connection, if the client
 * still waits for the result. */
static void note_held_committed(struct clients *clients, struct client *client,
                                zxid_t zxid, const struct txn *txn)
{
    for (uint32_t k = 0; k < client->resume.held_count; k++) {
        struct ask *ask = &client->resume.held[k];

        if (ask->request.xid == txn->cxid &&
            request_op_of(&ask->request) == txn->request_op) {
            note_committed(clients, client, ask, zxid, txn);
        }
    }
}

/* Each txn of a session must belong to a pending request on the client's
 * current connection, once that connection's handshake is complete
 * (ZOOKEEPER-417: a late request of the old connection). */
void linear_committed(void *context, zxid_t zxid, const struct txn *txn)
{
    struct clients *clients = context;

    if (client_op_find(txn->op)->kind == ZK_OP_INTERNAL ||
        txn->session_id == 0) {
        return; /* txn of a handshake, or of a server itself */
    }
    for (unsigned i = 0; i < clients->count; i++) {
        struct client *client = &clients->items[i];

        if (client->session_id == txn->session_id &&
            txn->op == ZK_OP_CLOSE_SESSION && txn->origin_request == 0 &&
            slice_is_absent(txn->who)) {
            holder_check_expiry(clients, client, zxid);
        }
        if (client->session_id == txn->session_id &&
            client->state != CLIENT_OPEN) {
            note_held_committed(clients, client, zxid, txn);
        }
        if (client->session_id != txn->session_id ||
            client->state != CLIENT_OPEN || client->read_only) {
            continue;
        }
        if (txn->origin_request == 0) {
            /* The close has an author if an administrator requested it. */
            if (slice_is_absent(txn->who)) {
                check_expiry(clients, client, zxid);
            }
            return;
        }
        for (uint32_t k = 0; k < client->asks_count; k++) {
            struct ask *ask = ask_at(client, k);

            if (is_redaction_of(ask, txn)) {
                return;
            }
            if (ask->request.xid == txn->cxid &&
                request_op_of(&ask->request) == txn->request_op) {
                note_committed(clients, client, ask, zxid, txn);
                return;
            }
        }
        if (!client->ends || txn->op != ZK_OP_CLOSE_SESSION) {
            sim_fail(clients->sim,
                     "Moved: 0x%llx is a request of client %u that it does "
                     "not wait for: xid %d, op %d, origin %llu of server %llu",
                     (unsigned long long)zxid, client->index, txn->cxid,
                     txn->op, (unsigned long long)txn->origin_request,
                     (unsigned long long)txn->origin_id);
        }
        return;
    }
}

void linear_attended(struct clients *clients, struct client *client,
                     uint64_t sent_us)
{
    uint64_t pause_us = (uint64_t)client->timeout_ms * SIM_MS / 4;

    (void)clients;
    if (client->read_only) {
        return; /* the session's leader receives nothing from it */
    }
    if (sent_us > client->touched_us + pause_us) {
        client->steady_us = sent_us;
    }
    if (sent_us > client->touched_us) {
        client->touched_us = sent_us;
        client->touched_server = client->server;
    }
}

void linear_handshake(struct clients *clients, struct client *client,
                      const struct zk_connect_response *response)
{
    const struct model_session *session;

    if (response->session_id == 0 && client->lost) {
        return;
    }
    if (response->session_id == 0) {
        session = model_session(clients->model, client->session_id);
        if (model_session_is_local(client->session_id) &&
            (session == NULL || session->opened > client->zxid)) {
            /* Only its server knew the session, or its upgrade is newer than
             * all that the client has seen. */
            return;
        }
        if (session == NULL || session->closed == 0) {
            sim_fail(clients->sim,
                     "Expired: client %u is told that session 0x%llx is gone, "
                     "it is open",
                     client->index, (unsigned long long)client->session_id);
        } else if (session->asked && !client->ends) {
            sim_fail(clients->sim,
                     "Ended: session 0x%llx of client %u was closed, which did "
                     "not ask for it and has seen nothing that is lost",
                     (unsigned long long)client->session_id, client->index);
        }
        return;
    }
    session = model_session(clients->model, response->session_id);
    /* A read-only server may still show the state before a recovery closed the
     * sessions that had survived. */
    if (client->session_id != 0 &&
        (client->outlives ||
         (client->lost && !(client->read_only && session != NULL)))) {
        sim_fail(clients->sim,
                 "Outlived: client %u resumes 0x%llx where less is known than "
                 "it has seen",
                 client->index, (unsigned long long)client->session_id);
    }
    if (client->read_only && client->session_id == 0) {
        if (session != NULL) {
            sim_fail(clients->sim,
                     "Sessions: client %u gets 0x%llx to read with, which is "
                     "somebody's",
                     client->index, (unsigned long long)response->session_id);
        }
        return;
    }
    if (session == NULL && model_session_is_local(response->session_id)) {
        if (client->session_id == 0) { /* no other server was asked */
            client->floor = client->zxid_process;
        }
    } else if (session == NULL) {
        sim_fail(clients->sim,
                 "Sessions: client %u gets 0x%llx, which was never opened",
                 client->index, (unsigned long long)response->session_id);
    } else if (session->closed != 0 && session->closed <= client->floor &&
               !client->read_only) {
        sim_fail(clients->sim,
                 "Sessions: client %u gets 0x%llx back from the "
                 "dead",
                 client->index, (unsigned long long)response->session_id);
    }
    if (client->session_id == 0) {
        for (unsigned i = 0; i < clients->count; i++) {
            if (clients->items[i].session_id == response->session_id &&
                !clients->items[i].lost) {
                sim_fail(
                    clients->sim, "Sessions: clients %u and %u both get 0x%llx",
                    i, client->index, (unsigned long long)response->session_id);
            }
        }
    } else if (client->session_id != response->session_id ||
               memcmp(client->password, response->password.ptr, 16) != 0) {
        sim_fail(clients->sim,
                 "Sessions: client %u resumes 0x%llx and gets 0x%llx",
                 client->index, (unsigned long long)client->session_id,
                 (unsigned long long)response->session_id);
    }
}

/* Returns true if a ping has overtaken a request and reveals a new zxid. A
 * client that records this zxid could miss events after a reconnection. A
 * history query sets no watch, and may therefore be overtaken in this way. */
static bool is_ahead_of_reply(struct client *client, zxid_t zxid)
{
    return client->asks_count > 0 &&
           ask_at(client, 0)->request.op != ZK_OP_HISTORY &&
           ask_at(client, 0)->serial <= client->ping_serial &&
           zxid > client->zxid && zxid > client->passed && zxid > client->aside;
}

void linear_header(struct clients *clients, struct client *client,
                   const struct zk_reply_header *header)
{
    zxid_t zxid = header->zxid;

    if (header->xid == ZK_XID_PING && zxid == 0) {
        return; /* Clients do not record this zxid. */
    }
    if (zxid < client->zxid || zxid < client->passed) {
        sim_fail(clients->sim,
                 "Monotone: client %u gets 0x%llx (xid %d) after 0x%llx",
                 client->index, (unsigned long long)zxid, header->xid,
                 (unsigned long long)client->zxid);
    } else if (zxid < client->floor && !client->read_only) {
        sim_fail(clients->sim,
                 "Linearizable: client %u gets 0x%llx (xid %d) on a connection "
                 "that began behind 0x%llx",
                 client->index, (unsigned long long)zxid, header->xid,
                 (unsigned long long)client->floor);
    } else if (zxid > model_zxid(clients->model)) {
        sim_fail(clients->sim,
                 "Integrity: client %u gets 0x%llx, 0x%llx is committed",
                 client->index, (unsigned long long)zxid,
                 (unsigned long long)model_zxid(clients->model));
    } else if (header->xid == ZK_XID_PING && is_ahead_of_reply(client, zxid)) {
        sim_fail(clients->sim,
                 "Watches: client %u gets 0x%llx in a ping that has overtaken "
                 "a request",
                 client->index, (unsigned long long)zxid);
    }
    if (client->first == 0) {
        client->first = zxid;
    }
    client->before =
        client->zxid > client->passed ? client->zxid : client->passed;
    watches_header(clients, client, zxid);
    if (header->xid == ZK_XID_PING) {
        client->passed = zxid;
        if (client->notes_pings) {
            client->zxid_process = zxid;
        }
    } else {
        client->zxid = zxid;
        client->zxid_process = zxid;
    }
    if (zxid > clients->seen) {
        clients->seen = zxid;
    }
}
