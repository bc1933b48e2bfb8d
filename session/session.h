/* The session table, which tracks the identity, owner and expiration of each
 * session. It never reads a clock, so callers pass the time as now_ms. It is
 * not thread-safe.
 *
 * A session's ID, timeout, password and creation zxid are replicated. Its
 * attached connection is local to each server, and its owner and deadline exist
 * only on the leader. */
#ifndef CORRAL_SESSION_SESSION_H
#define CORRAL_SESSION_SESSION_H

#include "base/arena.h"
#include "base/blob.h"
#include "base/buf.h"
#include "proto/record.h"
#include "proto/zxid.h"

struct session_table;
struct session;

/* Creates an empty table. Session deadlines are rounded up to a multiple of
 * bucket_ms, which corresponds to tickTime. */
struct session_table *session_table_create(uint64_t hash_seed,
                                           int32_t bucket_ms);
/* Frees the table and all its sessions. Accepts NULL. */
void session_table_destroy(struct session_table *table);
size_t session_count(const struct session_table *table);
/* Returns a hash of the replicated fields of all sessions, for comparing
 * replicas. */
uint64_t session_digest(const struct session_table *table);

/* Builds a session ID that is never reused. The top byte is the server number,
 * followed by the low 24 bits of the epoch and the counter of the createSession
 * zxid. */
uint64_t session_id_make(uint64_t server_id, zxid_t zxid);
/* Builds the ID of a local session, which only one server knows. The low 55
 * bits come from `number`, which the caller must never repeat. Bit 55 marks the
 * ID as local, since no epoch grows large enough to set that bit. */
uint64_t session_id_make_local(uint64_t server_id, uint64_t number);
bool session_id_is_local(uint64_t id);

/* Adds the session that the createSession transaction at zxid created. The
 * session is marked dirty for the next checkpoint, and has no deadline yet. */
struct session *session_add(struct session_table *table, uint64_t id,
                            int32_t timeout_ms, const uint8_t password[16],
                            zxid_t zxid);
struct session *session_find(const struct session_table *table, uint64_t id);
/* Returns the placeholder session of a recovery (proto/recovery.h), or NULL if
 * there is none. */
const struct session *
session_find_placeholder(const struct session_table *table);
void session_remove(struct session_table *table, struct session *session);
/* Iterates over the sessions in the order in which they were added. Pass NULL
 * to get the first session. Returns NULL at the end. */
struct session *session_next(const struct session_table *table,
                             const struct session *after);

/* Returns the creation zxid to store for a new session. This is 0 for a session
 * that Apache ZooKeeper created (origin_id 0), because ZooKeeper's snapshots do
 * not record that zxid. */
static inline zxid_t session_creation_zxid(uint64_t origin_id, zxid_t zxid)
{
    return origin_id == 0 ? 0 : zxid;
}

/* Recomputes session_digest(), which is otherwise updated incrementally. */
uint64_t session_recompute_digest(const struct session_table *table);

uint64_t session_id(const struct session *session);
int32_t session_timeout_ms(const struct session *session);
/* Sets the timeout that a client negotiated when it resumed the session, as
 * ZooKeeper allows. The timeout applies from the next session_touch() until the
 * session is resumed again or the server restarts. The replicated timeout does
 * not change. */
void session_set_negotiated_timeout(struct session *session,
                                    int32_t timeout_ms);
/* Returns the timeout that is guaranteed even if the leader changes. Until the
 * session's server has reconnected, a new leader knows only the replicated
 * timeout. */
int32_t session_guaranteed_timeout_ms(const struct session *session);
zxid_t session_created_at_zxid(const struct session *session);

/* Locates the result of a write in a server's replay buffer. */
struct session_write {
    zxid_t zxid;
    uint64_t at;
};
/* Returns the session's last write since this server loaded the session. The
 * zxid is 0 if there is none. The caller maintains the value. */
struct session_write *session_last_write(struct session *session);

/* Returns true if the password is correct. Compares in constant time. */
bool session_password_equal(const struct session *session,
                            struct slice password);
void session_password_copy(const struct session *session, uint8_t to[16]);

/* Marks a session whose closeSession the leader has proposed. A closing session
 * cannot be resumed. */
void session_set_closing(struct session *session, bool closing);
bool session_closing(const struct session *session);

/* Sets the local connection that the session uses. 0 means no connection. */
void session_attach(struct session *session, uint64_t conn_id);
uint64_t session_conn(const struct session *session);

/* Records, on the leader only, the server and connection that own the session.
 * If both are 0, the owner is unknown, and the first connection to send a
 * request becomes the owner. */
void session_set_owner(struct session *session, uint64_t server_id,
                       uint64_t attachment);
/* Returns the ID of the server that owns the session. */
uint64_t session_owner(const struct session *session);
/* Returns the value that identifies the owning connection on its server. */
uint64_t session_owner_conn_token(const struct session *session);

/* Returns true if the session's transaction at this zxid must include its
 * author (the `who` field in proto/txn.h), and records that it does. The author
 * is included once per window of zxids, and again after the owner or the
 * identities change. Comparing ids_count is sufficient, because a connection
 * never loses identities. Leader only. */
bool session_must_record_author(struct session *session, zxid_t zxid,
                                size_t ids_count);
/* Makes the session's next transaction include its author. */
void session_reset_author(struct session *session);
void session_reset_all_authors(struct session_table *table);

/* Sets the session's deadline to now_ms plus its timeout, rounded up to the
 * next bucket. Deadlines are tracked only on the leader. A session without a
 * deadline never expires, so a new leader must call session_touch_all(). */
void session_touch(struct session_table *table, struct session *session,
                   int64_t now_ms);
/* Prefetches a session into the CPU cache ahead of session_touch(). */
void session_prefetch(const struct session *session);
void session_touch_all(struct session_table *table, int64_t now_ms);
void session_clear_deadlines(struct session_table *table);
/* Postpones every deadline by late_ms, the time for which this process was
 * suspended. */
void session_extend_all(struct session_table *table, int64_t late_ms);
/* Returns the session's deadline, or 0 if it has none. */
int64_t session_deadline_ms(const struct session *session);
/* Finds up to max expired sessions, earliest first, and returns their number.
 * Sets *ids to an array allocated in the arena. A session is reported again by
 * each call until it is removed, touched or marked as closing. */
size_t session_find_expired(struct session_table *table, int64_t now_ms,
                            size_t max, struct arena *arena, uint64_t **ids);

/* Appends up to max checkpoint records for added and removed sessions to
 * `list`, and marks those sessions as clean. Returns false if more changes
 * remain. znode/tree.h has the equivalent for znodes. */
bool session_encode_dirty(struct session_table *table, size_t max,
                          struct buf *list);
size_t session_dirty_count(const struct session_table *table);
/* Removes all sessions in preparation for loading a checkpoint. */
void session_load_begin(struct session_table *table);
/* Adds a session from a checkpoint without marking it dirty. Returns
 * ERR_CORRUPT if the record is invalid or its ID already exists. */
int session_load(struct session_table *table,
                 const struct session_record *record);

#endif
