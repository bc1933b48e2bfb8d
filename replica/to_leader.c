/* Sends requests to the leader: over the link, or directly if this server
 * leads. */
#include "replica/replica_internal.h"

/* The leader drops a learner's link when too many bytes are outstanding. */
static bool link_possible(const struct replica *r)
{
    return r->service.serving && r->route.ends_queued == 0 &&
           r->role.leader_id != 0 && r->role.leader_id != r->self_id &&
           zab_leader_id(r->zab) == r->role.leader_id &&
           zab_peer_synced(r->zab, r->role.leader_id) &&
           r->waits.entries.count < r->config.outstanding_max &&
           r->waits.bytes < WAITS_BYTES_MAX;
}

bool to_leader_possible(const struct replica *r)
{
    return r->role.leading
               ? propose_takes_requests(r) && r->waits.bytes < WAITS_BYTES_MAX
               : link_possible(r);
}

void leader_take_request(struct replica *r, const struct origin *origin,
                         const struct client_request *request)
{
    if (request->op == ZK_OP_RECONFIG && !origin->session_closing) {
        members_reconfig(r, origin, &request->reconfig);
    } else if (request->op == ZK_OP_MEMBERS && !origin->session_closing) {
        members_ask(r, origin, &request->members);
    } else if (request->op == ZK_OP_END_SESSION && !origin->session_closing) {
        expire_by_request(r, origin, request->session.session_id);
    } else {
        propose_request(r, origin, request);
    }
}

/* The ids are copied, because the connection may be freed before the message is
 * sent. */
static void copy_auth(struct replica *r, const struct origin *origin,
                      struct peer_msg *msg)
{
    struct arena *arena = r->out->bytes;
    struct zk_auth *auth = ARENA_NEW(arena, struct zk_auth, origin->auth_count);

    for (size_t i = 0; i < origin->auth_count; i++) {
        auth[i].scheme = arena_copy(arena, origin->auth[i].scheme);
        auth[i].id = arena_copy(arena, origin->auth[i].id);
        auth[i].super = origin->auth[i].super;
    }
    msg->request.auth = auth;
    msg->request.auth_count = (uint32_t)origin->auth_count;
}

void to_leader_request(struct replica *r, const struct origin *origin,
                       const struct client_request *request, struct slice frame)
{
    struct peer_msg *msg;

    if (r->role.leading) {
        leader_take_request(r, origin, request);
        return;
    }
    msg = peer_send(r, r->role.leader_id, PEER_REQUEST);
    msg->request.session_id = origin->session_id;
    msg->request.attachment = origin->attachment;
    msg->request.origin_request = origin->request;
    copy_auth(r, origin, msg);
    peer_payload(r, msg, blob_copy(frame));
}

void to_leader_sync(struct replica *r, const struct origin *origin)
{
    struct peer_msg *msg;

    if (r->role.leading) {
        propose_barrier(r,
                        &(struct barrier){.kind = BARRIER_SYNC,
                                          .origin_id = origin->id,
                                          .origin_request = origin->request});
        return;
    }
    msg = peer_send(r, r->role.leader_id, PEER_SYNC_REQUEST);
    msg->sync_request.session_id = origin->session_id;
    msg->sync_request.attachment = origin->attachment;
    msg->sync_request.origin_request = origin->request;
}
