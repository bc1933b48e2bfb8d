/* State and functions of a leader: members, proposals, sessions, the requests
 * of its learners. */
#ifndef CORRAL_REPLICA_ENSEMBLE_LEADER_H
#define CORRAL_REPLICA_ENSEMBLE_LEADER_H

#include "proto/hello.h"
#include "proto/members.h"
#include "proto/server_id.h"
#include "proto/store_op.h"
#include "replica/clients/conns.h"
#include "znode/prep.h"

/* ---- propose.c: a barrier gives a place in the leader's order to a reply
 * without a log record: to a refusal, a sync or a resume. It is sent when
 * everything before it is committed and we still lead. */
enum barrier_kind { BARRIER_REFUSED, BARRIER_SYNC, BARRIER_SESSION };
struct barrier {
    uint64_t number;
    enum barrier_kind kind;
    uint64_t origin_id, origin_request;
    uint64_t via; /* the learner whose link the reply takes: paths below */
    enum zk_code code;
    uint32_t parts_count, part_failed; /* of a refused multi; else 0 */
    /* SESSION: a resume, refused if ok is false. */
    uint64_t session_id;
    int32_t timeout_ms;
    bool ok;
};

/* ---- learner_queue.c: requests and barriers of learners */
struct learner_request {
    uint64_t server_id;   /* 0: its link was closed */
    uint64_t via;         /* the learner whose link the request came on */
    struct peer_msg msg;  /* without payloads */
    struct blob *payload; /* a reference of this entry, or NULL */
    /* A copy of msg's auth ids, in one allocation; or NULL. */
    struct zk_auth *auth;
};
struct learner_queue {
    struct ring requests; /* struct learner_request */
    /* Number of queued requests by server id. */
    uint32_t counts[SERVER_ID_MAX + 1];
    size_t bytes[SERVER_ID_MAX + 1];
    struct ring barriers; /* struct barrier */
    /* By server id: the learner whose link the last request came on, which is
     * the server itself or the follower that feeds it; and the id of that
     * request. Request ids rise. */
    uint16_t paths[SERVER_ID_MAX + 1];
    uint64_t asked[SERVER_ID_MAX + 1];
};

/* ---- role.c: valid from the begin of a role to its end; else all 0 */
struct role {
    uint64_t leader_id; /* the leader that we follow, or we ourselves */
    /* The rest is used by a leader. */
    bool leading;
    int64_t leading_since_ms;
    /* Server that leads when the change of members is complete; 0: any. */
    uint64_t successor;
    /* The time of the last attempt to transfer leadership because the disk was
     * nearly full, or 0. */
    int64_t left_full_disk_ms;
};

/* ---- role.c: the service that clients get */
struct service {
    bool serving;
    bool read_only; /* no leader: clients that accept read-only mode may read */
    int64_t leaderless_since_ms; /* 0: there is a leader */
    uint32_t ticks;              /* since the last check of waiting clients */
};

/* ---- members.c, members_record.c, to_peers.c */
struct replica_members {
    struct store_members record; /* the last one delivered */
    bool joint;                  /* its type is JOINT */
    /* It is a FINAL that does not list this server. */
    bool removed;
    /* Protocol versions of learners; 0: no link. */
    uint32_t versions[MEMBERS_MAX];
    /* By server id: the protocol version of its last link; 0: none yet. */
    uint8_t spoke[SERVER_ID_MAX + 1];
    bool any_older; /* than ours, since the start */
};

/* ---- operators.c: of the other servers, by their index among the members */
struct operators {
    uint64_t server_ids[MEMBERS_MAX]; /* 0: none is known */
    uint8_t bytes[MEMBERS_MAX][HELLO_OPERATOR_SIZE];
    struct slice digests[MEMBERS_MAX]; /* those that are accepted */
};

/* Chooses the digests of members. */
void operators_choose(struct replica *r);
/* A hello of the server had this digest, or none (ptr NULL). */
void operators_take(struct replica *r, uint64_t server_id, struct slice digest);

/* ---- propose.c */
struct proposals {
    struct buf txn_bytes;
    struct ring barriers; /* struct barrier: for the leader's own clients */
    uint64_t barrier_last;
    int64_t quota_logged_ms[2]; /* a write that passed, one that was refused */
    int64_t expensive_logged_ms;
    int64_t last_ms;
    bool frequent; /* the last two came within commit_wait_ms */
};

/* ---- multi.c: the multi that is being prepared over several steps */
struct large_multi {
    /* True while the multi is in progress. No other transaction may be
     * proposed. */
    bool active;
    /* True once preparation has begun. No transaction may be applied either. */
    bool preparing;
    bool abandoned; /* the peer link that carried the request was closed */
    /* The learner whose link carried the request, or 0 for a local client. */
    uint64_t via;
    struct arena *arena; /* holds everything that the fields below point to */
    struct origin origin;
    struct client_request request;
    struct prep_context context;
    struct txn txn;
};

/* ---- learner_queue.c */
void learner_queue_init(struct replica *r);
void learner_queue_finish(struct replica *r);
void learner_queue_add(struct replica *r, uint64_t server_id, uint64_t via,
                       const struct peer_msg *msg);
/* Removes the oldest request and returns it; the caller frees it with
 * learner_queue_free(). */
void learner_queue_take(struct replica *r, struct learner_request *remote);
void learner_queue_free(struct learner_request *remote);
/* A learner's link has closed: drops what came on it. */
void learner_queue_forget(struct replica *r, uint64_t via);
/* Zab no longer leads: drops all requests and barriers. This happens at once,
 * not at the queued end of the role: by then a new leadership may have
 * begun. */
void learner_queue_drop(struct replica *r);
/* The barriers up to this number are complete: sends REFUSED, SYNC_REPLY or
 * REVALIDATE_REPLY for each, with place as its zxid. */
void learner_queue_answer(struct replica *r, uint64_t number, zxid_t place);

/* ---- members_record.c */
/* A record of members was delivered or loaded: the next checkpoints include it.
 * Takes payload; NULL: there is no record. */
void members_record_set(struct replica *r, zxid_t zxid, struct blob *payload);
int members_record_load(struct replica *r, const struct record_entry *entry);
/* The table of members has changed: pushes REPLICA_MEMBERS. */
void members_report(struct replica *r);
/* Appends the last record to a checkpoint. */
void members_record_store(const struct replica *r, struct buf *list);

/* ---- propose.c */
/* This server leads, and its queue has room. */
bool propose_possible(const struct replica *r);
/* For clients' requests also no change of fences or limits is in flight. */
bool propose_takes_requests(const struct replica *r);
void propose_context(const struct replica *r, const struct origin *origin,
                     struct prep_context *context);
/* Checks a request, and either proposes its transaction or rejects the request.
 * Returns false without doing anything if the request is a multi that cannot be
 * prepared in one step. */
bool propose_request(struct replica *r, const struct origin *origin,
                     const struct client_request *request);
/* Proposes the transaction that prep has produced, or refuses the request. */
void propose_prepared(struct replica *r, const struct origin *origin,
                      const struct client_request *request,
                      const struct prep_context *context, struct txn *txn,
                      const struct prep_result *result);
void propose_txn(struct replica *r, const struct txn *txn);
/* Proposes a transaction that changes the members. */
void propose_members(struct replica *r, const struct members *members,
                     const struct txn *txn);
void propose_refusal(struct replica *r, const struct origin *origin,
                     enum zk_code code);
/* The who of a transaction that origin asks for; in r->arena. */
struct slice propose_who(struct replica *r, const struct origin *origin);
/* Closes a session for the administrator `by`; NULL: it has expired. */
void propose_close(struct replica *r, struct session *session,
                   const struct origin *by);
/* Gives the barrier its place in the leader's order. */
void propose_barrier(struct replica *r, const struct barrier *barrier);

/* ---- multi.c */
void multi_init(struct replica *r);
void multi_finish(struct replica *r);
/* Proposes or refuses a multi, which was decoded from frame. If the multi is
 * large, the scheduler completes it by calling multi_continue() whenever
 * multi_due() returns true. */
void multi_propose(struct replica *r, const struct origin *origin,
                   const struct client_request *request, struct slice frame);
bool multi_due(const struct replica *r);
void multi_continue(struct replica *r);

/* ---- members.c */
/* Updates /zookeeper/config when a leadership begins and proposals are
 * possible. */
void members_show(struct replica *r);
/* The members by the last record, or else by the configuration; allocated in
 * r->arena. */
void members_now(struct replica *r, struct member_list *list);
/* The version that clients see. */
zxid_t members_version(const struct replica *r);
/* Sets the host by which other servers know this one. */
void members_take_host(struct replica *r, struct slice host);
/* Notes the protocol version of a learner whose link is up; 0: the link is
 * down. */
void members_note_version(struct replica *r, uint64_t server_id,
                          uint32_t version);
/* True if the member's copy of the data is up to date. */
bool members_is_here(const struct replica *r, uint64_t id);
/* True if all members that the change leaves unchanged have such a copy, and
 * can read records of members. */
bool members_all_can(const struct replica *r, const struct members *change);
/* True if records of members may be written: there is one already, or no data
 * of these members come from an older release. */
bool members_may_change(const struct replica *r, const struct members *change);
/* Begins a change with a JOINT record. When that is committed a FINAL record
 * follows, which also answers origin. */
void members_begin_change(struct replica *r, const struct origin *origin,
                          const struct members *members);
/* A record was delivered, and its request answered. */
void members_changed(struct replica *r);
/* A voter whose disk was emptied has lost its vote with its data. When it has a
 * copy again, the leader returns the vote by a change. */
void members_tick(struct replica *r);
bool members_end_due(const struct replica *r);
void members_end_change(struct replica *r);

/* ---- members_change.c */
/* Requests to a leader: each is checked, then begins a change or is refused. */
void members_reconfig(struct replica *r, const struct origin *origin,
                      const struct zk_reconfig_request *request);
void members_ask(struct replica *r, const struct origin *origin,
                 const struct zk_members_request *request);

/* ---- owner.c: the server and connection that own a session */
/* The origin of a REQUEST or SYNC_REQUEST. */
struct origin owner_origin(uint64_t server_id, const struct peer_msg *msg);
/* On a leader: handles the opening and resuming of sessions, for learners and
 * for its own clients. */
void owner_on_open(struct replica *r, uint64_t server_id,
                   const struct peer_msg *msg);
void owner_on_revalidate(struct replica *r, uint64_t server_id,
                         const struct peer_msg *msg);
void owner_on_reclaim(struct replica *r, uint64_t server_id,
                      const struct peer_msg *msg);
/* Checks that the request comes from the session's owner. Otherwise it is
 * dropped, and its origin receives SESSION_MOVED (or its connection here is
 * closed). */
bool owner_accepts(struct replica *r, struct session *session,
                   const struct origin *origin);
/* A queued request extends its session at once, as its link may close before
 * the request is processed. */
void owner_touch(struct replica *r, uint64_t server_id,
                 const struct peer_msg *msg);
/* A leadership begins: only our own connections are known to own sessions. */
void owner_begin(struct replica *r);
/* On a learner: closes the connection whose session has moved, at once. */
void owner_on_moved(struct replica *r, const struct peer_msg *msg);
/* A request of a session was delivered: if it came through another server, our
 * connection no longer owns the session. */
void owner_delivered(struct replica *r, const struct txn *txn);
int32_t owner_clamp_timeout(const struct replica *r, int32_t asked_ms);
/* Sends an OPEN_SESSION or REVALIDATE of ours to the leader. */
void owner_ask(struct replica *r, struct peer_msg *msg);

/* ---- role.c: our role, its leader, and the effect of changed members */
bool role_due(const struct replica *r); /* a role can begin now */
void role_begin(struct replica *r);     /* as leader, follower or observer */
/* A queued ZAB_ROLE has ended the role. */
void role_end(struct replica *r);
/* Closes connections that waited too long. */
void role_tick(struct replica *r);
void role_set_serving(struct replica *r, bool serving);

/* ---- from_learners.c */
/* via is the learner whose link the message came on. msg is borrowed. */
void from_learner(struct replica *r, uint64_t via, const struct peer_msg *msg);
bool from_learners_due(const struct replica *r);
void from_learners_take(struct replica *r);

/* ---- expire.c, containers.c, long_lists.c */
void expire_extend(struct replica *r, uint32_t ticks_late);
void expire_sessions(struct replica *r);
/* endSession: ends the session in place of its client. */
void expire_by_request(struct replica *r, const struct origin *origin,
                       uint64_t id);
void containers_init(struct replica *r);
void containers_finish(struct replica *r);
void containers_end(struct replica *r); /* our leadership has ended */
void containers_tick(struct replica *r);
void long_lists_init(struct replica *r);
void long_lists_tick(struct replica *r);

#endif
