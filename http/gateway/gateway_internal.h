/* What the calls of the gateway share.
 *
 * gateway.c finds the call, checks its parameters and finds its session;
 * nodes.c, children.c, subtree.c, find.c, access.c, multi.c, watch.c, locks.c,
 * line.c answer. A call is asked of a client of the library, whose callback
 * answers the HTTP request, whether its client still listens or not. */
#ifndef CORRAL_HTTP_GATEWAY_GATEWAY_INTERNAL_H
#define CORRAL_HTTP_GATEWAY_GATEWAY_INTERNAL_H

#include <corral/corral.h>
#include <stdatomic.h>

#include "base/list.h"
#include "client-lib/admin/fence_list.h"
#include "client-lib/admin/forget.h"
#include "client-lib/admin/found.h"
#include "client-lib/admin/json.h"
#include "client-lib/admin/reports.h"
#include "http/csrf.h"
#include "http/gateway/background.h"
#include "http/gateway/gateway.h"

/* The last answer to GET /v1/ensemble. */
struct survey {
    struct buf answer;   /* JSON */
    int64_t answered_ms; /* 0: never */
    struct list waiting; /* calls that want the answer that is being made */
    struct background *asking; /* asks the servers; or NULL */
};

struct ensemble {
    char *name;
    struct corral_options options;
    int (*connect)(void *arg, const struct gateway_caller *caller);
    void *arg;
    bool sasl; /* names and passwords are for SASL, unless a call says digest */
    char *operator_file; /* or NULL */
    /* ensemble.c: */
    struct buf members;       /* text of /zookeeper/config */
    struct survey surveys[2]; /* [1]: for callers who may read it */
};

struct gateway {
    struct http *http;
    struct ensemble *ensembles;
    size_t ensembles_count;
    struct list sessions; /* of struct api_session: those that calls may use */
    atomic_size_t sessions_count; /* all, those that are closing included */
    size_t sessions_max;
    size_t names_held; /* bytes of all sessions' names */
    struct list asked; /* api_reports.c: calls that wait for all servers */
    size_t asked_count, asking_count; /* of them; that have a thread */
    size_t comparing_count;  /* plans.c: differences and plans in the making */
    gateway_admit_fn *admit; /* NULL admits every request */
    void *admit_arg;
    struct event *sweep;
    bool closing; /* no new sessions */
    bool stopping;
    void *stopped; /* sem_t that gateway_stop() waits for */
};

/* ---- session.c ----------------------------------------------------------- */

/* One client of the library. Calls with a token have their own, others share
 * one for each client address, identity and ensemble. */
struct api_session {
    struct gateway *gateway;
    struct ensemble *ensemble;
    struct corral *client;
    struct list link;
    char token[GUARD_TOKEN_SIZE];    /* "": shared */
    char *key;                       /* of a shared one; it holds credentials */
    struct sockaddr_storage address; /* of the client that made it */
    char *certificate;               /* that client's; NULL: none */
    /* The credentials of its calls: "name:password", or if by_sasl is set the
     * name and the password, each with a NUL; empty: none. */
    struct buf user;
    bool by_sasl;
    int idle_max_ms;
    int64_t idle_since_ms;
    bool opening;         /* POST /v1/session waits for the servers */
    bool reads_members;   /* it has read /zookeeper/config */
    bool walks;           /* its servers neither search nor list sessions */
    size_t users;         /* calls that are being answered */
    bool over;            /* closed when its last call is answered */
    bool closing, closed; /* the client */
    struct http_request *close_call; /* answered when all is over; or NULL */
    struct list locks;               /* of locks.c */
    struct names *names; /* of children.c: the list that was read last */
};

/* The session that a request means, held until api_session_release(). NULL: the
 * request was answered, as there is none. */
struct api_session *api_session_find(struct gateway *gateway,
                                     struct http_request *request);
/* The same, but a new one with a token: its time-out is the parameter's. */
struct api_session *api_session_create(struct gateway *gateway,
                                       struct http_request *request);
void api_session_release(struct api_session *session);
/* No call will find it any more. */
void api_session_end(struct api_session *session);
void api_session_sweep(struct gateway *gateway, int64_t now_ms);
/* Calls that are not answered yet end with CLOSING. */
void api_session_end_all(struct gateway *gateway);

/* ---- call.c: one request ------------------------------------------------- */

enum tagged { OF_DATA, OF_ACL }; /* what has the version or entity tag */
struct call;
/* version: which may be replaced; -1: any. */
typedef void call_write_fn(struct call *call, int32_t version);

struct call {
    struct api_session *session;
    struct corral *client; /* the session's */
    struct http_request *request;
    const char *path;           /* the node's; lives as long as the request */
    bool has_parents;           /* POST /v1/node: they were made */
    enum tagged condition_of;   /* what call_if() compares */
    call_write_fn *write;       /* called by call_if() if the conditions hold */
    struct corral_result *line; /* of a lock, until its sessions are known */
    struct fence_list *fences;  /* until the servers have counted */
    struct buf out;             /* the answer: call_begin() */
    struct json json;
    bool streams; /* call_write_line() has begun the response */
};

/* Begins the object that call_answer() sends; path: its first field, or NULL.
 */
struct json *call_begin(struct call *call, const char *path);
/* Frees the call, too: the last thing that is done with it. */
void call_answer(struct call *call, int status);
void call_answer_nothing(struct call *call); /* 204 */
void call_answer_raw(struct call *call, struct slice data);
/* Sends the object from call_begin() as one line of a streamed response. */
void call_write_line(struct call *call);
/* Sends the object as the last line, and frees the call. */
void call_end_lines(struct call *call);
/* Like call_fail(), but sends the error as the last line if the response has
 * already begun. */
void call_fail_lines(struct call *call, int code, const char *about);
/* Registers resume to run when the client has consumed the output so far or has
 * disconnected. NULL removes the registration. */
void call_on_resume(struct call *call, void (*resume)(void *arg), void *arg);
/* Sends the object with the status of a code of the library. */
void call_answer_error(struct call *call, int code);
/* code: of the library; about: a path, or NULL. */
void call_fail(struct call *call, int code, const char *about);
/* The same with a message that says more than the code's text; or NULL. */
void call_fail_as(struct call *call, int code, const char *message);
/* False: code is an error about its node, and the call has failed. */
bool call_check(struct call *call, int code);
/* A request's callback that answers 204, or that it has failed. */
void call_on_done(void *arg, const struct corral_result *result);
/* Answers with the stat of a node. */
void call_answer_stat(struct call *call, int status, const char *path,
                      const struct corral_stat *stat);
/* Checks what a function of the library returned. If it is OK, the function's
 * callback answers the call. */
void call_ask(struct call *call, int code);
void call_refuse(struct call *call, int status, const char *name,
                 const char *message);
/* 400 for what the caller sent. Frees why. */
void call_refuse_input(struct call *call, const char *name, struct buf *why);
/* 503: http_may_last() says no. */
void call_busy(struct call *call);
/* For a call whose request is answered without call_answer(). */
void call_free(struct call *call);

/* False: refused, as its session is shared. what: wants one of its own. */
bool call_has_own_session(struct call *call, const char *what);
/* Of ?name=; leaves *value where there is none. False: refused. */
bool call_number(struct call *call, const char *name, int64_t least,
                 int64_t most, int64_t *value);
/* The same before there is a call. False: answered. */
bool request_number(struct http_request *request, const char *name,
                    int64_t least, int64_t most, int64_t *value);

/* ---- conditions.c: If-Match, If-None-Match, ?version= -------------------- */

/* Adds the header ETag. */
void call_add_tag(struct call *call, enum tagged what,
                  const struct corral_stat *stat);
/* Checks the conditions of a read. False: answered. */
bool call_wants(struct call *call, enum tagged what,
                const struct corral_stat *stat);
/* May a node be created? False: answered. */
bool call_may_create(struct call *call);
/* Writes if the conditions hold, else answers. */
void call_if(struct call *call, enum tagged what, call_write_fn *write);

/* ---- the calls ----------------------------------------------------------- */

typedef void call_fn(struct call *call);
call_fn api_node_get, api_node_create, api_node_set, api_node_delete;
call_fn api_children_get, api_count_get;
call_fn api_find_get, api_du_get;
call_fn api_tree_get, api_tree_delete, api_export_get;
call_fn api_acl_get, api_acl_set, api_quota_get, api_quota_set,
    api_quota_delete;
call_fn api_fences_get, api_fences_put, api_fences_post, api_fences_delete;
call_fn api_sync_post, api_multi_post, api_whoami_get;
call_fn api_watch_get, api_changes_get, api_ensemble_get;
call_fn api_lock_get, api_lock_post, api_lock_delete;
call_fn api_log_get, api_history_get, api_forget_post;
call_fn api_diff_get, api_undo, api_revert, api_undelete; /* GET and POST */
/* past.c: the reads with ?at= */
call_fn past_node_get, past_acl_get, past_children_get, past_tree_get,
    past_export_get;
call_fn api_session_post, api_session_get, api_session_delete;

/* Finds by reading each node, for servers that cannot search. */
void subtree_find(struct call *call, const struct search_request *asked);
/* Sends one znode of an export, preceded by the header if it is the first. */
struct export_node;
void subtree_write_export(struct call *call, const struct export_node *node);

void api_names_drop(struct api_session *session); /* children.c */
void api_locks_drop(
    struct api_session *session); /* locks.c: before its client ends */

call_fn api_sessions_get, api_sessions_delete, api_load_get;

/* api_reports.c */
/* Answers with what all servers have reported. */
typedef void answer_reports_fn(struct call *call, struct reports *reports);
/* Asks all servers with the caller's credentials, or with operator_file for a
 * caller that has proved to be an administrator here. query: static text, or
 * NULL. */
void api_reports_ask(struct call *call, enum zk_op op, const char *query,
                     bool as_operator, answer_reports_fn *answer);
/* Has all servers forget: with operator_file if there is one, so the caller
 * must have proved the right to it here. */
void api_reports_forget(struct call *call, const struct forget_request *request,
                        answer_reports_fn *answer);
/* Answers waiting calls without waiting for servers. */
void api_reports_end(struct gateway *gateway);

/* ensemble.c */
void survey_init(struct survey *survey);
void survey_finish(struct survey *survey);
/* Answers waiting calls without waiting for servers. */
void survey_end(struct survey *survey);

#endif
