/* Declares the state and functions that a leader uses to propose transactions,
 * change the membership, track session owners and queue the requests of its
 * learners. The state of the server's current role is also declared here. */
#ifndef CORRAL_REPLICA_ENSEMBLE_LEADER_H
#define CORRAL_REPLICA_ENSEMBLE_LEADER_H

#include "proto/hello.h"
#include "proto/members.h"
#include "proto/server_id.h"
#include "proto/store_op.h"
#include "replica/clients/conns.h"
#include "replica/tenants/fair_queue.h"
#include "znode/prep.h"

/* A barrier orders a reply that has no log record (a rejection, a sync or a
 * session resume) relative to transactions. The reply is sent once all earlier
 * proposals are committed and this server is confirmed to still be the leader
 * (propose.c). */
enum barrier_kind { BARRIER_REFUSED, BARRIER_SYNC, BARRIER_SESSION };
struct barrier {
    uint64_t number;
    enum barrier_kind kind;
    uint64_t origin_id, origin_request;
    /* The ID of the learner to send the reply through, which is the requesting
     * server or its observer master (see learner_queue.paths). */
    uint64_t via;
    enum zk_code code;
    /* For a rejected multi, the number of operations and the index of the one
     * that failed. Otherwise 0. */
    uint32_t parts_count, part_failed;
    /* True if the code is ZK_QUOTA_EXCEEDED because disk space or memory is
     * low. */
    bool no_space;
    /* For BARRIER_SESSION, the result of a session resume. ok is false if the
     * resume was rejected. */
    uint64_t session_id;
    int32_t timeout_ms;
    bool ok;
};

/* A forwarded request that is waiting in the leader's queue
 * (learner_queue.c). */
struct learner_request {
    uint64_t via;         /* The learner on whose link the request arrived. */
    struct peer_msg msg;  /* The message, without its payloads. */
    struct blob *payload; /* An owned reference to the payload, or NULL. */
    /* A copy of the message's credentials in a single allocation, or NULL. */
    struct zk_auth *auth;
    /* The last committed zxid when the request arrived. A request waits for an
     * unknown session only until this zxid has been applied, because the sender
     * cannot have seen a later transaction. The exception is the epoch's
     * initial history, which the leader applies before it handles requests. */
    zxid_t zxid_committed;
    bool prefetched; /* See prefetch_learner_requests(). */
};
/* A server that has forwarded requests to this leader. */
struct forwarder {
    uint64_t server_id;
    struct ring requests; /* Waiting requests (struct learner_request). */
    size_t bytes;         /* The total size of the waiting requests. */
    struct waiter waiter;
    struct source source;
    struct contention identities; /* Those that the learner has reported. */
};
struct learner_queue {
    /* Indexed by server ID. An entry is NULL until it is needed. */
    struct forwarder *forwarders[SERVER_ID_MAX + 1];
    struct ring barriers; /* Incomplete barriers (struct barrier). */
    /* For each server ID, the learner on whose link that server's last request
     * arrived. This is the server itself or its observer master. */
    uint16_t paths[SERVER_ID_MAX + 1];
    /* For each server ID, the ID of the last request from each of the server's
     * two most recently seen processes. */
    uint64_t last_request_ids[SERVER_ID_MAX + 1][2];
};

/* The state of the server's current role (role.c). All fields are 0 between
 * roles. */
struct role {
    uint64_t leader_id; /* The ID of the leader, which may be this server. */
    /* True on the leader. The remaining fields are used only by the leader. */
    bool leading;
    int64_t leading_since_ms;
    /* The server to transfer leadership to once resign_zxid is applied, or
     * 0. */
    uint64_t successor;
    zxid_t resign_zxid;
    /* Requests wait until this zxid is applied. It belongs to the last
     * automatic change of the membership or of /zookeeper/config. */
    zxid_t quiet_zxid;
    /* The number of built-in znodes that root_acl.c has yet to handle. Requests
     * wait until it is 0. */
    size_t root_acls_due;
    /* True from the client's last restore request until the restore is applied
     * or aborted. Nothing else may be proposed during that time. */
    bool restoring;
    zxid_t restore_zxid; /* The last restore that this leader proposed, or 0. */
};

/* Whether and how this server is serving clients (role.c). */
struct service {
    bool serving;
    /* True if there is no leader and the server is serving read-only
     * clients. */
    bool read_only;
    /* The time at which the server stopped serving, or 0 while it has a
     * leader. */
    int64_t leaderless_since_ms;
    /* The last time at which this server was the leader and in contact with a
     * quorum, or received a message from the leader under which it was
     * serving. */
    int64_t leader_contact_ms;
    /* How long this server has been paused or throttled since that contact. */
    int64_t paused_ms;
    uint32_t ticks; /* Ticks since waiting clients were last checked. */
    /* The time until which a pause has postponed that check, or 0. */
    int64_t check_after_ms;
};

/* The ensemble's membership and the protocol versions of its servers
 * (members.c, members_record.c, to_peers.c). */
struct replica_members {
    /* The last membership record that was applied is in `record` if it is
     * dynamic, and otherwise in `static_record`. The other payload is NULL. */
    struct store_members record, static_record;
    /* members_hash_voters() of the static record and of zoo.cfg. */
    uint64_t static_voters, configured_voters;
    /* If the data is relocated, the zxid of the last record at startup. The
     * value is 0 otherwise, or once a later record contains the configured
     * addresses. */
    zxid_t relocated_zxid;
    /* True if the last record is a JOINT record, which means that a membership
     * change is in progress. */
    bool joint;
    /* True if requests are held back until the next tick, so that the leader
     * can then propose an automatic membership change. */
    bool record_due;
    /* True if this server has been removed, which means that the last record
     * completes a membership change (FINAL) and does not list this server. */
    bool removed;
    /* The protocol version of the last link to each server, by server ID, or 0
     * if there has been none. */
    uint8_t last_versions[SERVER_ID_MAX + 1];
    /* The highest ID of a voter in any record that this process has seen. */
    uint64_t voter_id_max;
};

/* The operator password digests of the other servers, by member index
 * (operators.c). */
struct operators {
    /* 0 if no digest is known for the slot. */
    uint64_t server_ids[MEMBERS_MAX];
    uint8_t bytes[MEMBERS_MAX][HELLO_OPERATOR_SIZE];
    /* The digests that are currently accepted. */
    struct slice digests[MEMBERS_MAX];
};

/* Rebuilds the list of accepted operator digests from the current members. */
void operators_update_policy(struct replica *r);
/* Records the operator digest from a server's hello message. digest is absent
 * if the server sent none. */
void operators_set_digest(struct replica *r, uint64_t server_id,
                          struct slice digest);

/* The leader's state for proposing transactions and barriers (propose.c). */
struct proposals {
    struct buf txn_bytes;
    /* Pending barriers (struct barrier) for requests from the leader's own
     * clients. */
    struct ring barriers;
    uint64_t barrier_last;
    /* When an exceeded soft quota (index 0) and hard quota (index 1) were last
     * logged. */
    int64_t quota_logged_ms[2];
    int64_t expensive_logged_ms;
    int64_t last_ms;
    /* True if the last two proposals were at most commit_wait_ms apart. */
    bool frequent;
};

/* A large multi that is being prepared over several steps (multi.c). */
struct large_multi {
    /* True while the multi is in progress. No other transaction may be
     * proposed. */
    bool active;
    /* True once preparation of the multi has begun. While this is set, no
     * transaction may be applied. */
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
void learner_queue_deinit(struct replica *r);
struct forwarder *learner_queue_forwarder(struct replica *r,
                                          uint64_t server_id);
/* Charges work on a transaction to the server that has forwarded it, if any. */
void learner_queue_charge(struct replica *r, uint64_t server_id,
                          uint64_t units);
void learner_queue_add(struct replica *r, struct forwarder *forwarder,
                       uint64_t via, const struct peer_msg *msg);
/* Removes and returns the oldest request. The caller must free it with
 * learner_request_free(). */
struct learner_request learner_queue_pop(struct forwarder *forwarder);
void learner_request_free(struct learner_request *remote);
/* Discards the requests and barriers that arrived on a learner's link, after
 * the link has closed. */
void learner_queue_discard_link(struct replica *r, uint64_t via);
/* Discards all requests and barriers. Call this function as soon as zab stops
 * leading, without waiting for the queued role change, because a new leadership
 * may have begun by then. */
void learner_queue_clear(struct replica *r);
/* Sends a REFUSED, SYNC_REPLY or REVALIDATE_REPLY message for each completed
 * barrier up to and including `number`. Each message carries the given zxid. */
void learner_queue_send_replies(struct replica *r, uint64_t number,
                                zxid_t zxid);

/* ---- members_record.c */
/* Fills *list, which is allocated in r->arena, with the members in zoo.cfg. */
void members_get_configured(const struct replica *r, struct member_list *list);
/* Stores a membership record that was applied or loaded, so that later
 * checkpoints include it. Takes ownership of payload, which is NULL if there is
 * no record. */
void members_record_set(struct replica *r, zxid_t zxid, struct blob *payload);
/* Derives r->standalone from the last applied membership record, or from the
 * configuration if there is no record. */
void members_update_standalone(struct replica *r);
int members_record_load(struct replica *r, const struct record_entry *entry);
/* Emits REPLICA_MEMBERS and refreshes the accepted operator digests after the
 * member table has changed. */
void members_notify_changed(struct replica *r);
/* Adds the last membership record, if there is one, to a checkpoint. A static
 * record is added to the marker, which then borrows the payload. */
void members_record_encode(const struct replica *r, struct buf *list,
                           struct marker_record *marker);

/* ---- propose.c */
/* Returns true if this server is the leader and can propose a transaction
 * now. */
bool can_propose_txn(const struct replica *r);
/* Returns true if the leader can accept a client request. In addition to
 * can_propose_txn(), this requires prep_can_accept_request(), that no
 * membership change is waiting to complete, and that the backlogs of
 * uncommitted and unapplied transactions are small. */
bool propose_accepts_requests(const struct replica *r);
/* Proposes a transaction that changes nothing, unless this server cannot
 * propose or another transaction is in progress. */
void propose_empty_txn_if_idle(struct replica *r);
/* Initializes the context for preparing the next transaction on behalf of
 * origin. */
void propose_init_context(const struct replica *r, const struct origin *origin,
                          struct prep_context *context);
/* Checks a request, and either proposes its transaction or rejects the request.
 * Returns false without doing anything if the request is a multi that cannot be
 * prepared in one step. */
bool propose_request(struct replica *r, const struct origin *origin,
                     const struct client_request *request);
/* Proposes the transaction that prep has produced, or refuses the request. */
void propose_prepared_request(struct replica *r, const struct origin *origin,
                              const struct client_request *request,
                              const struct prep_context *context,
                              struct txn *txn,
                              const struct prep_result *result);
void propose_txn(struct replica *r, const struct txn *txn);
/* Returns the epoch tag that the next proposal will record, or 0 if that
 * proposal is not the first of its epoch. */
uint64_t propose_next_epoch_tag(const struct replica *r);
/* Proposes a part of a restore. op is ZK_OP_RESTORE for the last part, and
 * otherwise ZK_OP_MULTI. */
struct restore_part;
void propose_restore_part(struct replica *r, const struct restore_part *part,
                          enum zk_op op);
/* Proposes a transaction together with a membership record. members may be
 * NULL. */
void propose_txn_with_members(struct replica *r, const struct members *members,
                              const struct txn *txn);
/* Replies to a request with the given result code without proposing a
 * transaction, using a barrier to keep the reply in order. */
void propose_rejection(struct replica *r, const struct origin *origin,
                       enum zk_code code);
/* Returns the encoded author (the "who" field) for a transaction from origin.
 * The result is allocated in r->arena. */
struct slice propose_encode_author(struct replica *r,
                                   const struct origin *origin);
/* Proposes closing a session. `by` is the administrator who requested it, or
 * NULL if the session has expired. */
void propose_session_close(struct replica *r, struct session *session,
                           const struct origin *by);
/* Submits a barrier to zab, ordered after everything proposed so far. */
void propose_barrier(struct replica *r, const struct barrier *barrier);

/* ---- multi.c */
void multi_init(struct replica *r);
void multi_deinit(struct replica *r);
/* Proposes or refuses a multi, which was decoded from frame. If the multi is
 * large, the scheduler completes it by calling large_multi_continue() whenever
 * large_multi_can_continue() returns true. */
void multi_propose(struct replica *r, const struct origin *origin,
                   const struct client_request *request, struct slice frame);
bool large_multi_can_continue(const struct replica *r);
void large_multi_continue(struct replica *r);

/* ---- root_acl.c */
/* Starts restricting the built-in znodes if the tree is new. Called at the
 * start of a leadership. */
void root_acl_begin(struct replica *r);
/* Proposes the ACLs for which there was no capacity earlier. */
void root_acl_continue(struct replica *r);

/* ---- members.c */
/* Updates /zookeeper/config from this server's configuration if necessary.
 * Called at the start of a leadership, once proposals are possible. */
void members_publish_config(struct replica *r);
/* Fills *list with the current members. Unless a dynamic record exists, the
 * addresses and the observers come from zoo.cfg. A relocated ensemble always
 * uses the addresses in zoo.cfg. The list is allocated in r->arena, as in the
 * next two functions. */
void members_get_current(struct replica *r, struct member_list *list);
/* Fills *list with the members of the last applied record and returns true, if
 * that record is static. */
bool members_get_static(const struct replica *r, struct member_list *list);
/* Works like members_get_static() for a dynamic record. */
bool members_get_dynamic(const struct replica *r, struct member_list *list);
/* Returns true if zoo.cfg lists other voters than the static record does. */
bool members_differ_from_config(const struct replica *r);
/* Returns true if a request that is conditional on config_id may proceed,
 * provided that no change is in progress. */
bool members_version_matches(const struct replica *r, int64_t config_id);
/* Records the host name by which other servers know this server. */
void members_set_own_host(struct replica *r, struct slice host);
/* Returns true if the member has an up-to-date copy of the data. */
bool members_is_synced(const struct replica *r, uint64_t id);
/* Starts a membership change by proposing a JOINT record, which lists both the
 * old and the new members. Once that record is committed, the leader proposes a
 * FINAL record, which completes the change and answers the request from
 * origin. */
void members_begin_change(struct replica *r, const struct origin *origin,
                          const struct members *members);
/* Answers the request from origin without changing the membership, and then
 * transfers leadership to the successor, which may be this server. */
void members_move_leader(struct replica *r, const struct origin *origin,
                         uint64_t successor);
/* Performs any requested leadership transfer. Called after a transaction has
 * been applied and its request answered. */
void members_resign_if_due(struct replica *r);
/* Returns true if the first (JOINT) record of a membership change is committed,
 * so that the leader must now propose the FINAL record to complete the
 * change. */
bool members_change_needs_finalizing(const struct replica *r);
void members_finalize_change(struct replica *r);

/* ---- members_auto.c */
/* Returns a copy of the list in which each voter has the data ID that the next
 * membership record should contain. `recorded` lists the present members. */
struct member_list members_assign_data_ids(struct replica *r,
                                           const struct member_list *list,
                                           const struct member_list *recorded);
/* Starts a membership change if this server is the leader and the last
 * membership record is missing or out of date. */
void members_tick(struct replica *r);

/* ---- members_change.c */
/* Handles a reconfig request on the leader, and either starts the membership
 * change or rejects the request. members_handle_request() does the same for
 * Corral's own members request. */
void members_handle_reconfig(struct replica *r, const struct origin *origin,
                             const struct zk_reconfig_request *request);
void members_handle_request(struct replica *r, const struct origin *origin,
                            const struct zk_members_request *request);

/* ---- owner.c: the server and connection that own a session */
/* Returns the origin of a REQUEST or SYNC_REQUEST message. */
struct origin owner_origin_from_msg(uint64_t server_id,
                                    const struct peer_msg *msg);
/* These functions run on the leader, and open, resume and reclaim sessions for
 * the clients of any server. */
void owner_on_open_session(struct replica *r, uint64_t server_id,
                           const struct peer_msg *msg);
void owner_on_revalidate(struct replica *r, uint64_t server_id,
                         const struct peer_msg *msg);
void owner_on_reclaim(struct replica *r, uint64_t server_id,
                      const struct peer_msg *msg);
/* Returns true if the request comes from the connection that owns the session.
 * A session without an owner is assigned to origin. If another connection owns
 * the session, returns false after sending SESSION_MOVED to the requesting
 * server, or after closing the requesting connection if it is local. */
bool owner_check_request(struct replica *r, struct session *session,
                         const struct origin *origin);
/* Extends the sessions named in a request that is about to be queued, because
 * its link may close before the request is processed. */
void owner_touch_sessions(struct replica *r, uint64_t server_id,
                          const struct peer_msg *msg);
/* Resets the session owners at the start of a leadership, when only this
 * server's own connections are known. */
void owner_reset_for_new_leader(struct replica *r);
/* Handles SESSION_MOVED on a learner by immediately closing the connection that
 * has lost its session. */
void owner_on_session_moved(struct replica *r, const struct peer_msg *msg);
/* Closes the session's local connection if the applied transaction shows that
 * the session is now in use on another server. session may be NULL. */
void owner_on_txn_applied(struct replica *r, const struct txn *txn,
                          const struct session *session);
int32_t owner_clamp_session_timeout(const struct replica *r, int32_t asked_ms);
/* Sends an OPEN_SESSION or REVALIDATE message to the leader, or handles it
 * directly if this server is the leader. */
void owner_request_session(struct replica *r, struct peer_msg *msg);

/* ---- role.c */
/* Returns true if zab has a new role that this server can start. */
bool role_can_begin(const struct replica *r);
/* Starts serving as the leader, a follower or an observer. */
void role_begin(struct replica *r);
/* Ends the current role when the queued ZAB_ROLE effect is processed. */
void role_end(struct replica *r);
/* Records that a message has arrived on the link to the leader. */
void role_on_leader_message(struct replica *r);
/* Closes the connections that have been without a leader for too long. */
void role_tick(struct replica *r, uint32_t ticks_late);
void role_set_serving(struct replica *r, bool serving);
/* Disconnects the clients for which conn_refusal() has a reason. Global
 * sessions continue on other servers, and local sessions end. */
void role_close_refused_conns(struct replica *r);

/* ---- from_learners.c */
/* Handles a message from a learner. `via` is the learner on whose link the
 * message arrived. msg is borrowed. */
void from_learner_handle_message(struct replica *r, uint64_t via,
                                 const struct peer_msg *msg);
/* Handles the queued requests of a server until one must wait. */
void from_learners_resume(struct replica *r, struct forwarder *forwarder);

/* ---- expire.c, containers.c, long_lists.c */
void expire_extend_after_stall(struct replica *r, uint32_t ticks_late);
void expire_sessions(struct replica *r);
/* Returns true if the session is unknown, but may have been created by a
 * committed transaction that the leader has not applied yet. */
bool session_may_be_unapplied(const struct replica *r, uint64_t id);
/* Handles endSession, with which an administrator closes another client's
 * session. */
void expire_session_on_request(struct replica *r, const struct origin *origin,
                               uint64_t id);
void containers_init(struct replica *r);
void containers_deinit(struct replica *r);
/* Discards the list of container and TTL znodes that the leader was about to
 * delete. Call this when leadership ends. */
void containers_clear_candidates(struct replica *r);
void containers_tick(struct replica *r);
/* Proposes the transaction that exempts r->container_to_retain from deletion,
 * if that path is set and zab can accept a proposal. */
void containers_retain(struct replica *r);
void long_lists_init(struct replica *r);
void long_lists_tick(struct replica *r);

#endif
