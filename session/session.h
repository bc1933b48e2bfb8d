/* Sessions: identity, owner, expiry. Pure: time is the caller's now_ms. One
 * thread.
 *
 * The table holds what is replicated (id, time-out, password, the zxid of
 * createSession) and what is local (the attached connection and, on a leader,
 * the owner and the deadline). */
#ifndef CORRAL_SESSION_SESSION_H
#define CORRAL_SESSION_SESSION_H

#include "base/arena.h"
#include "base/blob.h"
#include "base/buf.h"
#include "proto/record.h"
#include "proto/zxid.h"

struct session_table;
struct session;

/* bucket_ms: deadlines are rounded up to a multiple of it (tickTime). */
struct session_table *session_table_create(uint64_t hash_seed,
                                           int32_t bucket_ms);
void session_table_destroy(struct session_table *table); /* table may be NULL */
size_t session_count(const struct session_table *table);
/* Digest of the replicated fields. */
uint64_t session_digest(const struct session_table *table);

/* Ids are never reused: the server's number is the top byte, then come the low
 * 24 bits of the epoch and the counter of createSession's zxid. */
uint64_t session_id_make(uint64_t server_id, zxid_t zxid);
/* An id for a session that only one server knows. Below the server's number are
 * 55 bits, which the caller must never repeat. Epochs do not get that far. */
uint64_t session_id_make_local(uint64_t server_id, uint64_t number);
bool session_id_is_local(uint64_t id);

/* zxid is that of its createSession. The session counts as changed, and has no
 * deadline. */
struct session *session_add(struct session_table *table, uint64_t id,
                            int32_t timeout_ms, const uint8_t password[16],
                            zxid_t zxid);
struct session *session_find(const struct session_table *table, uint64_t id);
void session_remove(struct session_table *table, struct session *session);
/* In order of creation or load; after = NULL for the first. */
struct session *session_next(const struct session_table *table,
                             const struct session *after);

/* The zxid to store for a createSession. It is 0 for a session that ZooKeeper
 * created, as ZooKeeper's snapshots do not contain it. */
static inline zxid_t session_begin_zxid(uint64_t origin_id, zxid_t zxid)
{
    return origin_id == 0 ? 0 : zxid;
}

uint64_t session_id(const struct session *session);
int32_t session_timeout_ms(const struct session *session);
/* A resumed session negotiates its time-out again, as in ZooKeeper. The new one
 * holds from the next touch until the next resume or a restart of the server.
 * The replicated time-out stays that of createSession. */
void session_renegotiate(struct session *session, int32_t timeout_ms);
zxid_t session_zxid(const struct session *session);
/* Compares in constant time. */
bool session_password_equal(const struct session *session,
                            struct slice password);
void session_password_copy(const struct session *session, uint8_t to[16]);

/* On a leader: a close is proposed, so the session can no longer be resumed. */
void session_set_closing(struct session *session, bool closing);
bool session_closing(const struct session *session);

/* Sets the connection of this server that the session uses; 0: none. */
void session_attach(struct session *session, uint64_t conn_id);
uint64_t session_conn(const struct session *session);

/* On a leader: sets the server and connection that own the session. 0, 0:
 * unknown, and the first to send a request becomes the owner. Not
 * replicated. */
void session_set_owner(struct session *session, uint64_t server_id,
                       uint64_t attachment);
uint64_t session_owner(const struct session *session); /* server id */
uint64_t session_attachment(const struct session *session);

/* On a leader: true if the session's change at this zxid has to say who asked
 * (proto/txn.h), which then counts as said. A connection only gains ids, so
 * their number shows a change; a new owner begins anew. */
bool session_who_due(struct session *session, zxid_t zxid, size_t ids_count);
void session_who_forget(struct session *session);
void session_who_forget_all(struct session_table *table);

/* Expiry, on a leader. A session without a deadline never expires, so a new
 * leader calls session_touch_all(). A touch moves the deadline to now +
 * time-out, rounded up to the next bucket. */
void session_touch(struct session_table *table, struct session *session,
                   int64_t now_ms);
void session_prefetch(const struct session *session); /* for session_touch() */
void session_touch_all(struct session_table *table, int64_t now_ms);
void session_forget_deadlines(struct session_table *table);
/* Adds the time during which this process was suspended to every deadline. */
void session_extend_all(struct session_table *table, int64_t late_ms);
int64_t session_deadline_ms(const struct session *session); /* 0: none */
/* Returns at most max ids of expired sessions, earliest first, allocated in the
 * arena. They are returned again until they are removed, touched or closing. */
size_t session_expired(struct session_table *table, int64_t now_ms, size_t max,
                       struct arena *arena, uint64_t **ids);

/* For checkpoints, as in znode/tree.h: writes at most max records; false: there
 * are more. */
bool session_dirty_take(struct session_table *table, size_t max,
                        struct buf *list);
size_t session_dirty_count(const struct session_table *table);
/* Loading: removes all sessions, then adds records that count as unchanged.
 * ERR_CORRUPT: an id occurs twice. */
void session_load_begin(struct session_table *table);
int session_load(struct session_table *table,
                 const struct session_record *record);

#endif
