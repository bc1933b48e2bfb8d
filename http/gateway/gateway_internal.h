/* Declares the types and helpers that the gateway's request handlers share.
 *
 * Each HTTP request is represented by a struct call. gateway.c finds the route,
 * validates the parameters, selects a session and invokes the handler. The
 * handler sends an asynchronous request through the session's client, and the
 * callback sends the HTTP response, even if the HTTP client has disconnected.
 *
 * Every function that completes the response also frees the call, so the call
 * must not be used afterwards. */
#ifndef CORRAL_HTTP_GATEWAY_GATEWAY_INTERNAL_H
#define CORRAL_HTTP_GATEWAY_GATEWAY_INTERNAL_H

#include <corral/corral.h>
#include <stdatomic.h>

#include "admin/fence_list.h"
#include "admin/json.h"
#include "admin/pagers.h"
#include "admin/redact.h"
#include "admin/reports.h"
#include "base/list.h"
#include "client-lib/session/server_kind.h"
#include "http/csrf.h"
#include "http/gateway/background.h"
#include "http/gateway/gateway.h"

/* The cached response to GET /v1/ensemble, and the poll that refreshes it. */
struct status_poll {
    struct buf answer;   /* the JSON response */
    int64_t answered_ms; /* when the last poll completed, or 0 if none has */
    struct list waiting; /* the calls that are waiting for the current poll */
    struct background *poller; /* the running poll, or NULL */
};

/* The pages of /v1/children?values that are in progress (children_values.c). */
struct values_queue {
    struct list waiting;
    size_t running;
    bool starting; /* True while waiting pages are being started. */
};

struct ensemble {
    char *name;
    struct corral_options options;
    int (*connect)(void *arg, const struct gateway_caller *caller);
    void *arg;
    /* Use SASL for Basic credentials, unless a request selects digest. */
    bool sasl;
    /* see struct gateway_ensemble */
    const char *password_refusal;
    char *operator_file; /* the file with the operator credentials, or NULL */
    struct tls_upgrade upgrade;
    struct values_queue values_queue;
    /* The following fields belong to ensemble.c. */
    struct buf members; /* the last known content of /zookeeper/config */
    /* Index 1 is for callers who may read /zookeeper/config, and index 0 for
     * all others. */
    struct status_poll status_polls[2];
};

struct gateway {
    struct http *http;
    struct ensemble *ensembles;
    size_t ensembles_count;
    /* the struct api_session entries that new calls may use */
    struct list sessions;
    /* the sessions that have ended, but still have calls or are closing */
    struct list ended_sessions;
    /* the number of sessions, including those that are closing */
    atomic_size_t sessions_count;
    size_t sessions_max;
    atomic_size_t writes_count; /* See gateway_is_writing(). */
    size_t child_cache_bytes;   /* the total bytes of the sessions' cached child
                                   lists */
    /* the report collections that are queued or running (api_reports.c) */
    struct list report_jobs;
    /* the number of report collections, and how many of them are running */
    size_t report_jobs_count, report_jobs_running;
    /* the running imports, copies and moves (transfer.c) */
    struct list transfers;
    size_t transfers_count;
    /* the number of diffs and plans that are being computed (plans.c) */
    size_t comparing_count;
    gateway_admit_fn *admit; /* NULL admits every request */
    void *admit_arg;
    struct event *sweep;
    atomic_bool closing; /* New calls are refused. */
    bool stopping;
    void *stopped; /* the sem_t that gateway_stop() waits on */
};

/* ---- session.c ----------------------------------------------------------- */

/* A ZooKeeper session that the gateway uses on behalf of HTTP clients. A
 * dedicated session is identified by a token. Requests without a token share
 * one session per combination of client address, identity and ensemble. */
struct api_session {
    struct gateway *gateway;
    struct ensemble *ensemble;
    struct corral *client;
    struct list link;
    char token[CSRF_TOKEN_SIZE]; /* empty for a shared session */
    /* The lookup key of a shared session. It contains credentials. */
    char *key;
    /* the address of the HTTP client that created the session */
    struct sockaddr_storage address;
    /* the identity from that client's TLS certificate, or NULL */
    char *certificate;
    /* The session's credentials as "name:password". If by_sasl is set, the name
     * and password are separate NUL-terminated strings. Empty for an anonymous
     * session. */
    struct buf user;
    bool by_sasl;
    int idle_max_ms;
    int64_t idle_since_ms;
    bool opening; /* POST /v1/session is waiting for the connection. */
    /* The session has permission to read /zookeeper/config. */
    bool reads_members;
    bool reading_values; /* True while a page of child values is being read. */
    size_t users;        /* the number of calls in progress */
    size_t long_lived_count; /* how many of these calls are long-lived */
    /* The session has ended, and closes when its last call completes. */
    bool ended;
    /* The server rejected the latest connection for lack of authentication. */
    bool lacks_auth;
    /* whether the client is being closed, and whether it has been closed */
    bool closing, closed;
    /* the DELETE request to reply to once the session is closed, or NULL */
    struct http_request *close_call;
    /* the locks that the session holds or waits for (locks.c) */
    struct list locks;
    struct child_list
        *names; /* the cached list of children, or NULL (children.c) */
    /* where the last listing of past children ended, or NULL. It is a single
     * allocation (history_reads.c). */
    struct listing_position *position;
};

/* Returns the session for a request, and opens a shared session if necessary.
 * The caller must call api_session_release(). On failure, replies with an error
 * and returns NULL. */
struct api_session *api_session_find(struct gateway *gateway,
                                     struct http_request *request);
/* Like api_session_find(), but creates a dedicated session with a new token.
 * The "timeout" query parameter sets the session timeout. */
struct api_session *api_session_create(struct gateway *gateway,
                                       struct http_request *request);
/* Returns the client options that all sessions of the ensemble's callers start
 * from. */
struct corral_options api_session_options(const struct ensemble *ensemble);
void api_session_release(struct api_session *session);
/* Removes the session from the gateway so that no new call can use it. The
 * session is closed when its last call completes. */
void api_session_end(struct api_session *session);
/* Ends a session after CORRAL_SESSION_CLOSED_REQUIRE_SASL. The server closes
 * the connection after this error, so further requests would be lost. */
void api_session_end_unauthenticated(struct api_session *session);
void api_session_expire_idle(struct gateway *gateway, int64_t now_ms);
/* Closes all sessions. Calls in progress fail with CORRAL_CLOSING. */
void api_session_end_all(struct gateway *gateway);

/* ---- call.c: one request ------------------------------------------------- */

/* Selects whether a version or entity tag refers to a znode's data or to its
 * ACL. */
enum etag_subject { ETAG_OF_DATA, ETAG_OF_ACL };
struct call;
/* Performs a conditional write. version is the expected version, or -1 for any
 * version. */
typedef void call_write_fn(struct call *call, int32_t version);

struct call {
    struct api_session *session;
    struct corral *client; /* the session's client */
    struct http_request *request;
    const char *path; /* the znode path, valid as long as the request */
    /* True once POST /v1/node has created the missing parent znodes. */
    bool has_parents;
    /* whether call_conditional_write() checks the data version or the ACL
     * version */
    enum etag_subject condition_of;
    call_write_fn
        *write; /* called by call_conditional_write() if the conditions hold */
    /* the report of a recipe, saved while the session reports are collected */
    struct recipe_report *recipe;
    bool only_contenders; /* The call is GET /v1/lock. */
    /* the subtree ACLs, saved while the servers' counts of denied requests are
     * collected, or until an export writes its first line */
    struct fence_list *fences;
    struct usage_call *usage; /* the state of /v1/usage */
    /* If set, call_free() calls this function to free the handler's state. */
    void (*free_state)(struct call *call);
    bool hides_fences; /* an export may not read the subtree ACLs */
    struct children_pager children; /* used by /v1/children */
    struct buf out; /* the response body, started by call_begin_reply() */
    struct json json;
    bool writes;  /* The call counts toward gateway.writes_count. */
    bool streams; /* call_write_line() has begun the response */
    bool
        long_lived; /* The call counts toward the session's long_lived_count. */
};

/* Starts the JSON object that call_reply() sends. Unless path is NULL, it is
 * written as the first field. */
struct json *call_begin_reply(struct call *call, const char *path);
/* Sends the object from call_begin_reply() with the given HTTP status, and
 * frees the call. */
void call_reply(struct call *call, int status);
void call_reply_no_content(
    struct call *call); /* Replies with 204 No Content. */
void call_reply_raw(struct call *call, struct slice data);
/* Sends the object from call_begin_reply() as one line of a streamed response.
 */
void call_write_line(struct call *call);
/* Sends the object from call_begin_reply() as the last line of a streamed
 * response, and frees the call. */
void call_end_stream(struct call *call);
/* Like call_end_stream(), but for an error. See http_abort_stream(). */
void call_abort_stream(struct call *call);
/* Like call_fail(), but sends the error as the last line and aborts the
 * response if it has already begun. */
void call_fail_stream(struct call *call, int code, const char *about);
/* Registers resume to run when the client has consumed the output so far or has
 * disconnected. NULL removes the registration. */
void call_set_resume_callback(struct call *call, void (*resume)(void *arg),
                              void *arg);
/* Returns true if the HTTP client has disconnected or the session is closing. A
 * paused call must check this before it resumes, because a shutdown frees
 * call->client without waiting for the call. */
bool call_is_cancelled(const struct call *call);
/* Sends the object from call_begin_reply() with the HTTP status that
 * corresponds to a client error code. */
void call_reply_error(struct call *call, int code);
/* Replies with the error for a client error code. about is the affected path,
 * or NULL. */
void call_fail(struct call *call, int code, const char *about);
/* Like call_fail(), but uses message instead of the code's default text, unless
 * message is NULL. */
void call_fail_with_message(struct call *call, int code, const char *message);
/* Returns true if code is CORRAL_OK. Otherwise, replies with an error for the
 * call's path and returns false. */
bool call_check_result(struct call *call, int code);
/* A request callback that replies with 204 on success, and otherwise with the
 * error. arg is the call. */
void call_on_done(void *arg, const struct corral_result *result);
/* Replies with the path and stat of a znode. */
void call_reply_stat(struct call *call, int status, const char *path,
                     const struct corral_stat *stat);
/* Checks the result of submitting an asynchronous request, and replies with an
 * error if that failed. Otherwise, the request's callback must reply. */
void call_fail_on_error(struct call *call, int code);
void call_refuse(struct call *call, int status, const char *name,
                 const char *message);
/* Replies with 400 and the message in why, and frees why. */
void call_refuse_input(struct call *call, const char *name, struct buf *why);
/* Calls http_try_mark_long_lived() for a stream or a wait for a lock. DELETE
 * /v1/session ends such calls instead of waiting for them. */
bool call_try_mark_long_lived(struct call *call);
/* Returns the code with which to report an error. A call that was ended by
 * DELETE /v1/session fails like any later call with that session's token. */
int call_translate_error(const struct call *call, int code);
/* Replies with 503 and Retry-After, for example when call_try_mark_long_lived()
 * refuses another long-lived request. */
void call_reply_busy(struct call *call);
/* Frees the call. Use this function if the response was sent without the
 * helpers above. */
void call_free(struct call *call);

/* Returns true if the call uses a dedicated session. Otherwise, replies with
 * 400 and returns false. what names the feature that requires the session. */
bool call_require_dedicated_session(struct call *call, const char *what);
/* Parses the query parameter name as an integer between least and most. Leaves
 * *value unchanged if the parameter is absent. If it is invalid, replies with
 * 400 and returns false. */
bool call_parse_number(struct call *call, const char *name, int64_t least,
                       int64_t most, int64_t *value);
/* Like call_parse_number(), for a request that does not have a struct call yet.
 */
bool request_parse_number(struct http_request *request, const char *name,
                          int64_t least, int64_t most, int64_t *value);
/* Parses the request body like input_parse_text(). On failure, replies with 400
 * and returns NULL. */
struct cJSON *call_parse_body(struct call *call);

/* ---- conditions.c: If-Match, If-None-Match, ?version= -------------------- */

/* Adds the ETag header to the response. */
void call_add_etag(struct call *call, enum etag_subject what,
                   const struct corral_stat *stat);
/* Evaluates If-Match and If-None-Match for a read. Returns true if the read may
 * proceed. Otherwise, replies with 304 or an error and returns false. */
bool call_check_read_conditions(struct call *call, enum etag_subject what,
                                const struct corral_stat *stat);
/* Returns true if the request's conditions allow creating a znode. Otherwise,
 * replies with an error and returns false. */
bool call_check_create_conditions(struct call *call);
/* Calls write if the request's conditions are met, and otherwise replies with
 * an error. */
void call_conditional_write(struct call *call, enum etag_subject what,
                            call_write_fn *write);

/* ---- Request handlers ---- */

typedef void call_fn(struct call *call);
call_fn api_node_get, api_node_create, api_node_set, api_node_delete;
call_fn api_children_get, api_count_get;
call_fn api_find_get, api_du_get, api_usage_get;
call_fn api_tree_get, api_tree_delete, api_export_get;
call_fn api_import_post, api_copy_post;
call_fn api_acl_get, api_acl_set, api_quota_get, api_quota_set,
    api_quota_delete;
call_fn api_fences_get, api_fences_put, api_fences_post, api_fences_delete;
call_fn api_sync_post, api_multi_post, api_whoami_get;
call_fn api_watch_get, api_changes_get, api_ensemble_get;
call_fn api_lock_get, api_lock_post, api_lock_delete;
call_fn api_recipe_get, api_requeue_post;
call_fn api_log_get, api_history_get, api_forget_post;
/* These handlers serve both GET and POST. */
call_fn api_diff_get, api_undo, api_revert, api_undelete;
/* The handlers for reads with the "at" parameter, in history_reads.c. */
call_fn historical_node_get, historical_acl_get, historical_children_get,
    historical_tree_get, historical_export_get;
call_fn api_session_post, api_session_get, api_session_delete;

/* Returns true if a digest secret resembles a SHA-2 or SHA-3 hash. Such a
 * secret is a hash on ZooKeeper and a password on other servers, so
 * api_acl_hash() then needs the result of client_identify_server(). */
bool api_acl_is_ambiguous(const struct corral_acl_list *acl);
/* Replaces the items of acl with copies in arena whose passwords are hashed.
 * Returns NULL on success, or a static error message. */
const char *api_acl_hash(const struct call *call, struct arena *arena,
                         enum server_kind server, struct corral_acl_list *acl);
/* Like call_check_result(), for a request that creates a znode or sets its
 * data. If the write would exceed a quota, the error names that quota. */
bool call_check_write_result(struct call *call, int code);

/* The number of znodes that a call reads or deletes concurrently. */
enum { SUBTREE_WINDOW = 64 };
/* Limits the bytes of the paths that a call stores for a subtree. */
#define SUBTREE_PATHS_MAX ((size_t)256 << 20)
/* Reads the subtree ACLs for an export into call->fences, and then calls next.
 * If they cannot be read, a response header reports the omission. */
void api_fences_read_for_export(struct call *call, call_fn *next);
/* Sends one znode of an export. The first znode is preceded by the header and
 * by the subtree ACLs. */
struct export_node;
void subtree_write_export(struct call *call, const struct export_node *node);
/* Begins the last line of a listing. The caller must end the stream. */
void subtree_write_summary(struct call *call, int64_t nodes, int64_t limit,
                           int64_t unreadable);

/* Replies with at most limit children, including their data and stats. list
 * describes the page like a result of corral_children_page(), and is copied. */
void children_reply_with_values(struct call *call,
                                const struct corral_result *list, size_t limit);
/* Rejects the pages that have waited too long. */
void values_queue_expire(struct values_queue *queue, int64_t now_ms);
/* Frees the session's cached list of children. */
void api_children_drop_cache(struct api_session *session);
/* Returns the path of a lock that the session has lost and not yet released, or
 * NULL. */
const char *api_locks_find_lost(struct api_session *session);
/* Destroys the session's locks. Must be called before its client is closed. */
void api_locks_destroy_all(struct api_session *session);

call_fn api_sessions_get, api_sessions_delete, api_load_get;

/* What a server's load report reveals about the client that requested it. */
struct load_privileges {
    bool administers;
    bool restricted; /* Subtree ACLs may hide znodes from the client. */
};
struct load_privileges load_privileges_of(const struct corral_result *report);

/* ---- api_reports.c ---- */
/* Replies to a call after the reports of all servers have been collected. */
typedef void reports_reply_fn(struct call *call, struct reports *reports);
/* Collects a report from every server and then calls answer. Uses the caller's
 * credentials, or the operator credentials if as_operator is true, in which
 * case the caller must already have been verified as an administrator. query
 * is copied, and may be NULL. */
void api_reports_collect(struct call *call, enum zk_op op, const char *query,
                         bool as_operator, reports_reply_fn *answer);
/* Sends a redaction to every server and then calls answer. Uses the operator
 * credentials if they are configured, so the caller's permission must already
 * have been verified on this server. */
void api_reports_forget(struct call *call, const struct forget_request *request,
                        reports_reply_fn *answer);
/* Fails all pending report calls with 503, without waiting for the servers. */
void api_reports_cancel_all(struct gateway *gateway);

/* ---- transfer.c ---- */
/* Fails all imports, copies and moves with 503, without waiting for them. */
void transfers_abandon_all(struct gateway *gateway);

/* ---- ensemble.c ---- */
void status_poll_init(struct status_poll *status_poll);
void status_poll_deinit(struct status_poll *status_poll);
/* Abandons the running poll and fails the waiting calls with 503. */
void status_poll_cancel(struct status_poll *status_poll);

#endif
