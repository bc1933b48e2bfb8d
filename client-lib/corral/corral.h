/* Corral's C client, for servers of Corral and of Apache ZooKeeper.
 *
 * A client is one session. Asynchronous calls return at once and answer through
 * a callback. Each has a blocking form, whose name ends in _wait, with the same
 * arguments and results.
 *
 * Threads. Opened without an event_base, a client has a thread of its own: its
 * calls may come from any thread, also from inside callbacks, and callbacks run
 * on the client's thread, one at a time, in the order of the answers. A _wait
 * form called on the client's own thread could never end, so it returns
 * CORRAL_WOULD_DEADLOCK at once. If callbacks keep the client from reading
 * answers for two thirds of the session's time-out, the session counts as LOST.
 * Opened on an event_base, a client has no thread: calls come from the thread
 * that runs the base, callbacks run there, and _wait forms always return
 * CORRAL_WOULD_DEADLOCK. No callback runs inside the call that asked for it.
 * corral_close() frees the client: no other thread may be in a call on it, or
 * begin one.
 *
 * Ownership. The client copies the arguments that it needs after the call. A
 * callback's result is valid until the callback returns. The caller frees the
 * result of a _wait form with corral_result_free().
 *
 * Answers. A call that returns CORRAL_OK has its callback called exactly once,
 * also when the client is closed (CORRAL_CLOSING). A call that returns anything
 * else never calls back. After CORRAL_CONNECTION_LOSS and
 * CORRAL_OPERATION_TIMEOUT, a write may or may not have been done.
 *
 * Order. The servers execute the requests of one client in the order of the
 * calls. When a connection breaks, its requests without an answer end with
 * CORRAL_CONNECTION_LOSS. Requests made without a connection wait for one, at
 * most for the session's time-out, unless fail_fast is set.
 *
 * The process ends when memory runs out.
 *
 * NULL. A function that returns a code returns CORRAL_BAD_ARGUMENTS if a
 * required pointer is NULL. Other functions do nothing or return an empty value
 * in that case.
 *
 * fork(). A client that runs a dedicated thread belongs to the parent process.
 * In the child process, calls on the client and its recipes return
 * CORRAL_INVALID_STATE, and closing or destroying them has no effect. The child
 * process can open a new client.
 *
 * Cancellation. The blocking forms are cancellation points, with the exceptions
 * listed in docs/client.md. A canceled request continues, and its result is
 * discarded.
 *
 * Compatibility. New releases add fields at the end of structs named
 * ..._options; 0 in a new field keeps the old behaviour. No other struct that
 * callers fill, copy or index changes. See docs/client.md, also for callers
 * from other languages. */
#ifndef CORRAL_CORRAL_H
#define CORRAL_CORRAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CORRAL_API __attribute__((visibility("default")))

/* Functions that read options are defined inline at the end of this header, and
 * pass the size that the options have here. Define CORRAL_NO_INLINE first to
 * define such a function yourself, as mocks do. */
#ifdef CORRAL_NO_INLINE
#define CORRAL_SIZED CORRAL_API
#else
#define CORRAL_SIZED static __inline__
#endif

/* The version of this header; corral_version() returns the library's.
 * CORRAL_VERSION is one number to compare: 1002003 is 1.2.3. */
#define CORRAL_VERSION_MAJOR 0
#define CORRAL_VERSION_MINOR 4
#define CORRAL_VERSION_PATCH 0
#define CORRAL_VERSION                                              \
    (CORRAL_VERSION_MAJOR * 1000000 + CORRAL_VERSION_MINOR * 1000 + \
     CORRAL_VERSION_PATCH)

struct corral;     /* a client; opaque */
struct event_base; /* libevent's */

/* ---- codes --------------------------------------------------------------- */

/* name, number, text. Negative numbers are ZooKeeper's, on the wire and in its
 * C client; those below -1000 are ours. */
#define CORRAL_CODE_MAP(X)                                                   \
    X(CORRAL_OK, 0, "ok")                                                    \
    X(CORRAL_SYSTEM_ERROR, -1, "system error")                               \
    X(CORRAL_RUNTIME_INCONSISTENCY, -2, "runtime inconsistency")             \
    X(CORRAL_DATA_INCONSISTENCY, -3, "data inconsistency")                   \
    X(CORRAL_CONNECTION_LOSS, -4, "connection loss")                         \
    X(CORRAL_MARSHALLING_ERROR, -5, "marshalling error")                     \
    X(CORRAL_UNIMPLEMENTED, -6, "not known to the server")                   \
    X(CORRAL_OPERATION_TIMEOUT, -7, "operation timeout")                     \
    X(CORRAL_BAD_ARGUMENTS, -8, "bad arguments")                             \
    X(CORRAL_INVALID_STATE, -9, "invalid state")                             \
    X(CORRAL_NEW_CONFIG_NO_QUORUM, -13, "no quorum of the new config")       \
    X(CORRAL_RECONFIG_IN_PROGRESS, -14, "reconfig in progress")              \
    X(CORRAL_NO_NODE, -101, "no node")                                       \
    X(CORRAL_NO_AUTH, -102, "not authorised")                                \
    X(CORRAL_BAD_VERSION, -103, "bad version")                               \
    X(CORRAL_NO_CHILDREN_FOR_EPHEMERALS, -108, "no children for ephemerals") \
    X(CORRAL_NODE_EXISTS, -110, "node exists")                               \
    X(CORRAL_NOT_EMPTY, -111, "not empty")                                   \
    X(CORRAL_SESSION_EXPIRED, -112, "session expired")                       \
    X(CORRAL_INVALID_ACL, -114, "invalid acl")                               \
    X(CORRAL_AUTH_FAILED, -115, "authentication failed")                     \
    X(CORRAL_CLOSING, -116, "client is closing")                             \
    X(CORRAL_SESSION_MOVED, -118, "session moved")                           \
    X(CORRAL_NOT_READ_ONLY, -119, "server is read-only")                     \
    X(CORRAL_EPHEMERAL_ON_LOCAL_SESSION, -120, "ephemeral on local session") \
    X(CORRAL_NO_WATCHER, -121, "no such watcher")                            \
    X(CORRAL_RECONFIG_DISABLED, -123, "reconfig disabled")                   \
    X(CORRAL_SESSION_CLOSED_REQUIRE_SASL, -124, "session requires sasl")     \
    X(CORRAL_QUOTA_EXCEEDED, -125, "quota exceeded")                         \
    X(CORRAL_THROTTLED, -127, "throttled")                                   \
    X(CORRAL_BUSY, -1001, "too much is outstanding")                         \
    X(CORRAL_WOULD_DEADLOCK, -1002, "a wait on the client's own thread")     \
    X(CORRAL_LOST, -1003, "lost ownership")                                  \
    X(CORRAL_REVOKED, -1004, "given up for somebody who asked")              \
    X(CORRAL_HISTORY_UNKNOWN, -1005, "not in the history")                   \
    X(CORRAL_HISTORY_OFF, -1006, "the history is off")

enum corral_code {
#define X(name, number, text) name = (number),
    CORRAL_CODE_MAP(X)
#undef X
};

/* "no node", and "CORRAL_NO_NODE". Static text, any number. Any thread. */
CORRAL_API const char *corral_code_text(int code);
CORRAL_API const char *corral_code_name(int code);
CORRAL_API const char *corral_version(void);
/* Details of an error, such as "too big: 2000060 bytes, at most 1048575
 * (request_size_max)": of the last call on this thread that did not return OK
 * or, inside a callback, of its result. "" if there are none. Valid until the
 * thread's next call. */
CORRAL_API const char *corral_reason(void);

/* ---- plain data ---------------------------------------------------------- */

struct corral_stat {
    int64_t czxid, mzxid;
    int64_t ctime, mtime; /* ms since 1970, the leader's clock */
    int32_t version, cversion, aversion;
    int64_t ephemeral_owner; /* session id, or 0 */
    int32_t data_length, children_count;
    int64_t pzxid;
};

enum corral_perm {
    CORRAL_PERM_READ = 1,
    CORRAL_PERM_WRITE = 2,
    CORRAL_PERM_CREATE = 4,
    CORRAL_PERM_DELETE = 8,
    CORRAL_PERM_ADMIN = 16,
    CORRAL_PERM_ALL = 31
};

struct corral_acl {
    int perms; /* of enum corral_perm; 0 in what whoami gives */
    const char *scheme, *id;
};

struct corral_acl_list {
    const struct corral_acl *items;
    size_t count;
};

/* world:anyone:cdrwa; world:anyone:r; all permissions for the creator. */
CORRAL_API extern const struct corral_acl_list corral_acl_open;
CORRAL_API extern const struct corral_acl_list corral_acl_read;
CORRAL_API extern const struct corral_acl_list corral_acl_creator;

enum corral_kind {
    CORRAL_PERSISTENT = 0,
    CORRAL_EPHEMERAL = 1,
    CORRAL_PERSISTENT_SEQUENTIAL = 2,
    CORRAL_EPHEMERAL_SEQUENTIAL = 3,
    CORRAL_CONTAINER = 4,
    CORRAL_TTL = 5,
    CORRAL_TTL_SEQUENTIAL = 6
};

struct corral_create_options {
    enum corral_kind kind;
    int64_t ttl_ms;                    /* of the TTL kinds only */
    const struct corral_acl_list *acl; /* NULL: corral_acl_open */
};

/* The result of a request. Only the fields that the call's comment names are
 * set; the others are zero. Strings end with NUL. */
struct corral_result {
    int code;     /* enum corral_code, or another number from the server */
    int64_t zxid; /* of the answer; 0 without one */
    const char *path;
    const void *data; /* NULL: the node has no data at all */
    size_t data_len;
    const struct corral_stat *stat;
    const char *const *names;
    size_t names_count;
    const struct corral_acl *acl;
    size_t acl_count;
    int32_t number;
    const struct corral_result *parts; /* of a multi, in its order */
    size_t parts_count;
};

typedef void corral_done_fn(void *arg, const struct corral_result *result);

/* Frees the result of a _wait form. NULL is fine. Any thread. */
CORRAL_API void corral_result_free(struct corral_result *result);

/* ---- events -------------------------------------------------------------- */

enum corral_state {
    CORRAL_STATE_CONNECTING, /* no connection; the session may still exist */
    CORRAL_STATE_CONNECTED,
    /* Connected to a server without a quorum. Its answers do not keep the
     * session alive: after two thirds of the time-out, LOST is reported, and
     * then READ_ONLY again. */
    CORRAL_STATE_READ_ONLY,
    /* No server has answered for two thirds of the negotiated time-out, counted
     * from when the last answered request was sent. The servers may end the
     * session at any time, so locks and ephemeral nodes must count as lost. The
     * client still looks for a server; if the session has survived, CONNECTED
     * follows. */
    CORRAL_STATE_LOST,
    /* Final: only corral_close() is of use. */
    CORRAL_STATE_EXPIRED,
    CORRAL_STATE_AUTH_FAILED,
    CORRAL_STATE_CLOSED
};
CORRAL_API const char *corral_state_text(enum corral_state state);

enum corral_event_type {
    CORRAL_EVENT_SESSION = -1, /* the state changed; path is NULL */
    CORRAL_EVENT_CREATED = 1,
    CORRAL_EVENT_DELETED = 2,
    CORRAL_EVENT_DATA = 3,
    CORRAL_EVENT_CHILDREN = 4,
    /* corral_remove_watches() removed this watch */
    CORRAL_EVENT_DATA_WATCH_REMOVED = 5,
    CORRAL_EVENT_CHILD_WATCH_REMOVED = 6,
    CORRAL_EVENT_PERSISTENT_WATCH_REMOVED = 7
};
CORRAL_API const char *corral_event_text(enum corral_event_type type);

struct corral_event {
    enum corral_event_type type;
    enum corral_state state;
    const char *path; /* below the chroot */
    int64_t zxid;     /* of the change; -1 if the server does not send it */
};
typedef void corral_event_fn(void *arg, const struct corral_event *event);

/* Called when a node changes. Two watches of one path and kind with the same fn
 * and arg are one. A one-shot watch reports one change. If its request fails,
 * it is not set (exists: "no node" sets it). The client sets watches again on
 * each new connection. One-shot watches then report what they missed;
 * persistent ones do not, since ZooKeeper's servers do not send it. */
struct corral_watch {
    corral_event_fn *fn;
    void *arg;
    /* Called when the client no longer needs arg: the watch fired or was
     * removed, its request failed, the client was closed, or an equal watch is
     * already set. Called once for each call that took this watch and returned
     * OK, so count the calls that share an arg. May be NULL. The client's
     * thread. */
    void (*release)(void *arg);
    bool session_events; /* also report changed states */
};

/* ---- a client's life ----------------------------------------------------- */

enum corral_log_level {
    CORRAL_LOG_ERROR = 1,
    CORRAL_LOG_WARN,
    CORRAL_LOG_INFO,
    CORRAL_LOG_DEBUG
};
/* One line, no newline, no secrets. Any thread. */
typedef void corral_log_fn(void *arg, enum corral_log_level level,
                           const char *line);

struct corral_session {
    int64_t id;
    uint8_t password[16];
};

/* How the server's certificate is checked. */
enum corral_tls {
    CORRAL_TLS_OFF = 0, /* plain connections */
    /* It must be valid, and for the name or address in hosts. */
    CORRAL_TLS_ON,
    /* It must be valid, for any name: every holder of a certificate of the same
     * authority can pretend to be a server. */
    CORRAL_TLS_ANY_NAME,
    /* It is not checked: an attacker on the network can read and change
     * everything. */
    CORRAL_TLS_INSECURE
};

/* Only hosts is required; everything else may be 0. */
struct corral_options {
    /* "a:2181,[::1]:2182/chroot"; the default port is 2181. The chroot follows
     * the last host, or each host. Names are looked up again in each round of
     * attempts, each on a short-lived thread. */
    const char *hosts;
    int timeout_ms;            /* requested; 0: 10 s. The server decides */
    corral_event_fn *listener; /* of session events; may be NULL */
    void *listener_arg;
    struct event_base *base; /* NULL: a thread of the client's own */
    bool read_only;  /* also connect to a server without a quorum, for reads */
    bool keep_order; /* do not shuffle the hosts */
    bool fail_fast;  /* see Order above: requests end at each failed attempt */
    bool no_watch_reset; /* do not set watches again after a reconnect */
    const struct corral_session *resume; /* NULL: a new session */
    size_t outstanding_max;       /* requests without an answer; 0: 1,000,000 */
    size_t outstanding_bytes_max; /* their bytes; 0: 256 MB */
    uint32_t reply_size_max;      /* bytes of one frame received; 0: 64 MB */
    uint32_t request_size_max; /* jute.maxbuffer of the servers; 0: 1,048,575 */
    corral_log_fn *log;        /* NULL: warnings and errors go to stderr */
    void *log_arg;
    enum corral_log_level log_level; /* 0: warnings */
    enum corral_tls tls;
    /* Files. Changed ones are read again at the next connect. */
    const char *tls_ca;       /* PEM: authorities; NULL: the system's */
    const char *tls_cert;     /* ours, with its chain; NULL: none */
    const char *tls_key;      /* PEM: its key; NULL: it is in tls_cert */
    const char *tls_password; /* of the key; NULL: none */
    /* The SASL mechanism: "DIGEST-MD5" (user, password) or "GSSAPI" (Kerberos);
     * NULL: no SASL. If a server refuses the client, its state becomes
     * AUTH_FAILED. */
    const char *sasl;
    const char *sasl_user;     /* GSSAPI: of sasl_keytab; NULL: its first */
    const char *sasl_password; /* of DIGEST-MD5 */
    /* The servers' Kerberos principal: NULL for "zookeeper" at each server's
     * host, or "zookeeper/zk.example.com" for all. */
    const char *sasl_service;
    const char *sasl_keytab; /* of GSSAPI; NULL: the tickets of kinit */
    /* A dead program holds nothing (docs/client.md). The session is written to
     * this file, and what the last run has left there is ended before the
     * client connects. NULL: no file. */
    const char *state_file;
    /* The program `corral`, which is started to end the session as soon as this
     * process and its children are gone. NULL: with a state_file the one in
     * PATH, else none; "": none. */
    const char *helper;
};

/* Opens a client without waiting for a connection. *client is set before the
 * first callback. BAD_ARGUMENTS (hosts do not parse, a file cannot be used),
 * SYSTEM_ERROR (no thread, no descriptors, the named helper does not start). */
CORRAL_SIZED int corral_open(const struct corral_options *options,
                             struct corral **client);

/* Opens a client with the session timeout timeout_ms, and waits up to
 * timeout_ms for the client to connect. timeout_ms must not be negative. On
 * error, sets *client to NULL. Errors include CONNECTION_LOSS (no server
 * replied in time), AUTH_FAILED, and SESSION_EXPIRED (a resumed session has
 * expired). */
CORRAL_API int corral_connect(const char *hosts, int timeout_ms,
                              struct corral **client);
/* Waits until the state is CONNECTED (or READ_ONLY if options.read_only is
 * set). OPERATION_TIMEOUT, SESSION_EXPIRED, AUTH_FAILED, WOULD_DEADLOCK. */
CORRAL_API int corral_connect_wait(struct corral *client, int timeout_ms);

/* Ends the session and frees the client; NULL is fine. Requests without an
 * answer end with CORRAL_CLOSING; after that, no callback is called. Waits for
 * the servers at most a second, and at most the time-out. On the client's own
 * thread (from a callback, or on an event_base) it returns at once and does the
 * rest after the callback; on a base, the caller runs the base until `closed`
 * is called (corral_close_notify). */
CORRAL_API void corral_close(struct corral *client);
/* The same, never waits, any thread; closed (may be NULL) is called last. */
CORRAL_API void corral_close_notify(struct corral *client,
                                    void (*closed)(void *arg), void *arg);
/* As corral_close(), but leaves the session alive on the servers, to be
 * resumed by options.resume, here or in another process. */
CORRAL_API void corral_leave(struct corral *client);

/* Any thread. */
CORRAL_API enum corral_state corral_state(const struct corral *client);
CORRAL_API struct corral_session
corral_session(const struct corral *client); /* id 0: none yet */
CORRAL_API int corral_timeout_ms(const struct corral *client); /* negotiated */
/* "127.0.0.1:2181" of the current connection, into text; "" without one. */
CORRAL_API void corral_server(const struct corral *client, char *text,
                              size_t size);
/* Time in ms until the state becomes LOST if no server answers; 0 or less: it
 * is LOST, or there is no session. Recipes and fencing rely on it. */
CORRAL_API int corral_time_left_ms(const struct corral *client);

/* Changes the servers. The client leaves its current connection if that server
 * is not among them. The chroot must be the same. BAD_ARGUMENTS. */
CORRAL_API int corral_set_hosts(struct corral *client, const char *hosts);

/* More listeners of session events. fn runs on the client's thread. A listener
 * may remove itself. After unlisten returns (on another thread than the
 * client's: it waits for a running fn) fn is not called any more. */
struct corral_listener;
CORRAL_API struct corral_listener *
corral_listen(struct corral *client, corral_event_fn *fn, void *arg);
CORRAL_API void corral_unlisten(struct corral *client,
                                struct corral_listener *listener);

/* Runs fn on the client's thread after after_ms, in the order of the posts. If
 * the client is closed before, fn runs then. Only posts with an after_ms that
 * are made once the state is CLOSED are dropped. */
CORRAL_API void corral_post(struct corral *client, int after_ms,
                            void (*fn)(void *arg), void *arg);
/* Is this the thread that callbacks run on? */
CORRAL_API bool corral_on_thread(const struct corral *client);

/* ---- requests ------------------------------------------------------------
 *
 * Each returns OK, BAD_ARGUMENTS (a bad path, a size over request_size_max),
 * BUSY (outstanding_max), SESSION_EXPIRED, AUTH_FAILED or CLOSING (the client
 * has ended). Unless it returns OK, done is not called. done may be NULL. Paths
 * are absolute, below the chroot, and checked by ZooKeeper's rules before they
 * are sent. version -1 matches any version. The _wait forms return the result's
 * code, or what the call returned; result may be NULL, and *result is NULL when
 * the call itself failed. */

/* Gives path (with the number of sequential nodes) and, if the server has
 * create2 (all since 3.5), stat. options NULL: persistent, open to all. */
CORRAL_SIZED int corral_create(struct corral *client, const char *path,
                               const void *data, size_t len,
                               const struct corral_create_options *options,
                               corral_done_fn *done, void *arg);
CORRAL_API int corral_delete(struct corral *client, const char *path,
                             int32_t version, corral_done_fn *done, void *arg);
/* Gives stat. NO_NODE sets the watch, too. */
CORRAL_API int corral_exists(struct corral *client, const char *path,
                             const struct corral_watch *watch,
                             corral_done_fn *done, void *arg);
/* Gives data and stat. */
CORRAL_API int corral_get(struct corral *client, const char *path,
                          const struct corral_watch *watch,
                          corral_done_fn *done, void *arg);
/* Gives stat. */
CORRAL_API int corral_set(struct corral *client, const char *path,
                          const void *data, size_t len, int32_t version,
                          corral_done_fn *done, void *arg);
/* Gives names (not sorted) and stat. */
CORRAL_API int corral_children(struct corral *client, const char *path,
                               const struct corral_watch *watch,
                               corral_done_fn *done, void *arg);
/* A part of a list that corral_children() does not give because it is too long
 * (MARSHALLING_ERROR). Gives the names that follow after (NULL: from the
 * first), in byte order, stat, and number: how many names follow this page.
 * Each page is consistent. Nodes created or deleted between two pages may or
 * may not be listed; all others are listed once. Only Corral's servers have it:
 * Apache's answer UNIMPLEMENTED and close the connection. */
CORRAL_API int corral_children_page(struct corral *client, const char *path,
                                    const char *after, corral_done_fn *done,
                                    void *arg);
/* Gives acl and stat. */
CORRAL_API int corral_get_acl(struct corral *client, const char *path,
                              corral_done_fn *done, void *arg);
/* Gives stat; version is the node's aversion. */
CORRAL_API int corral_set_acl(struct corral *client, const char *path,
                              const struct corral_acl_list *acl,
                              int32_t version, corral_done_fn *done, void *arg);
/* Gives path. Later reads see every write that any client had an answer to
 * before this call. */
CORRAL_API int corral_sync(struct corral *client, const char *path,
                           corral_done_fn *done, void *arg);
/* Gives names: the session's ephemerals that begin with prefix. */
CORRAL_API int corral_ephemerals(struct corral *client, const char *prefix,
                                 corral_done_fn *done, void *arg);
/* Gives number: of all descendants. */
CORRAL_API int corral_count(struct corral *client, const char *path,
                            corral_done_fn *done, void *arg);
/* Gives acl: the identities of this connection. */
CORRAL_API int corral_whoami(struct corral *client, corral_done_fn *done,
                             void *arg);
/* Gives data (the new membership) and stat. Lists are comma-separated, NULL
 * where none; members replaces all. */
struct corral_reconfig {
    const char *joining, *leaving, *members;
    int64_t from_config; /* -1: any */
};
CORRAL_API int corral_reconfig(struct corral *client,
                               const struct corral_reconfig *change,
                               corral_done_fn *done, void *arg);
/* The same for Corral's servers, with more actions, for superusers; `corral
 * member` uses it. servers: separated by commas; lines as in zoo.cfg for ADD
 * (which also changes the line of a present member) and REPLACE, otherwise
 * numbers. Gives data and stat. */
enum corral_members_action {
    CORRAL_MEMBERS_ADD = 1,
    CORRAL_MEMBERS_REMOVE,
    CORRAL_MEMBERS_UPGRADE, /* no servers: after it no older release can join */
    CORRAL_MEMBERS_LEAD,    /* one: makes it the leader */
    CORRAL_MEMBERS_REPLACE, /* as ADD: others have their numbers */
};
CORRAL_API int corral_change_members(struct corral *client,
                                     enum corral_members_action action,
                                     const char *servers, corral_done_fn *done,
                                     void *arg);
/* Adds credentials, which the client sends again on each new connection. done
 * gets the server's answer; a refusal ends the client (AUTH_FAILED). cert is
 * never logged. */
CORRAL_API int corral_add_auth(struct corral *client, const char *scheme,
                               const void *cert, size_t len,
                               corral_done_fn *done, void *arg);

enum corral_op_type {
    CORRAL_OP_CREATE,
    CORRAL_OP_DELETE,
    CORRAL_OP_SET,
    CORRAL_OP_CHECK,
    CORRAL_OP_GET,      /* these two make a multi of reads: */
    CORRAL_OP_CHILDREN, /* not together with the others */
    /* A check that also fails for a node that was deleted and created again.
     * data is a struct corral_stat, len its size. BAD_VERSION unless the node
     * has its czxid, version and aversion (-1: any version). Only Corral's
     * servers since 0.3.0 have it: others refuse the whole multi. */
    CORRAL_OP_CHECK_STAT
};

struct corral_op {
    enum corral_op_type type;
    const char *path;
    const void *data; /* CREATE, SET, CHECK_STAT */
    size_t len;
    int32_t version;                     /* DELETE, SET, CHECK */
    struct corral_create_options create; /* CREATE */
};
/* Writes are atomic; reads succeed or fail one by one. A Corral server accepts
 * at most 10,000 operations in one multi, and the client library accepts at
 * most 131,072. Gives parts: CREATE path and stat, SET stat, GET data and stat,
 * CHILDREN names, and each a code. When a write fails, the result's code is
 * that of the failing part. */
CORRAL_SIZED int corral_multi(struct corral *client,
                              const struct corral_op *ops, size_t count,
                              corral_done_fn *done, void *arg);

enum corral_watch_mode {
    CORRAL_WATCH_PERSISTENT = 0,
    CORRAL_WATCH_RECURSIVE = 1 /* and all descendants; no CHILDREN events */
};
/* Sets a watch that stays. The node need not exist. */
CORRAL_API int corral_add_watch(struct corral *client, const char *path,
                                enum corral_watch_mode mode,
                                const struct corral_watch *watch,
                                corral_done_fn *done, void *arg);

enum corral_watch_kind {
    CORRAL_WATCHES_CHILD = 1,
    CORRAL_WATCHES_DATA = 2,
    CORRAL_WATCHES_ANY = 3,
    CORRAL_WATCHES_PERSISTENT = 4,
    CORRAL_WATCHES_RECURSIVE = 5,
    CORRAL_WATCHES_LOCAL = 16 /* added: also if no server answers */
};
/* Removes watches of path: the one with this fn and arg, or all if watch is
 * NULL. Each gets a ..._WATCH_REMOVED event. NO_WATCHER. */
CORRAL_API int corral_remove_watches(struct corral *client, const char *path,
                                     int kind, const struct corral_watch *watch,
                                     corral_done_fn *done, void *arg);

/* ---- the blocking forms -------------------------------------------------- */

CORRAL_SIZED int corral_create_wait(struct corral *client, const char *path,
                                    const void *data, size_t len,
                                    const struct corral_create_options *options,
                                    struct corral_result **result);
CORRAL_API int corral_delete_wait(struct corral *client, const char *path,
                                  int32_t version);
CORRAL_API int corral_exists_wait(struct corral *client, const char *path,
                                  const struct corral_watch *watch,
                                  struct corral_result **result);
CORRAL_API int corral_get_wait(struct corral *client, const char *path,
                               const struct corral_watch *watch,
                               struct corral_result **result);
CORRAL_API int corral_set_wait(struct corral *client, const char *path,
                               const void *data, size_t len, int32_t version,
                               struct corral_result **result);
CORRAL_API int corral_children_wait(struct corral *client, const char *path,
                                    const struct corral_watch *watch,
                                    struct corral_result **result);
CORRAL_API int corral_children_page_wait(struct corral *client,
                                         const char *path, const char *after,
                                         struct corral_result **result);
CORRAL_API int corral_get_acl_wait(struct corral *client, const char *path,
                                   struct corral_result **result);
CORRAL_API int corral_set_acl_wait(struct corral *client, const char *path,
                                   const struct corral_acl_list *acl,
                                   int32_t version,
                                   struct corral_result **result);
CORRAL_API int corral_sync_wait(struct corral *client, const char *path);
CORRAL_API int corral_ephemerals_wait(struct corral *client, const char *prefix,
                                      struct corral_result **result);
CORRAL_API int corral_count_wait(struct corral *client, const char *path,
                                 struct corral_result **result);
CORRAL_API int corral_whoami_wait(struct corral *client,
                                  struct corral_result **result);
CORRAL_API int corral_reconfig_wait(struct corral *client,
                                    const struct corral_reconfig *change,
                                    struct corral_result **result);
CORRAL_API int corral_change_members_wait(struct corral *client,
                                          enum corral_members_action action,
                                          const char *servers,
                                          struct corral_result **result);
CORRAL_API int corral_add_auth_wait(struct corral *client, const char *scheme,
                                    const void *cert, size_t len);
CORRAL_SIZED int corral_multi_wait(struct corral *client,
                                   const struct corral_op *ops, size_t count,
                                   struct corral_result **result);
CORRAL_API int corral_add_watch_wait(struct corral *client, const char *path,
                                     enum corral_watch_mode mode,
                                     const struct corral_watch *watch);
CORRAL_API int corral_remove_watches_wait(struct corral *client,
                                          const char *path, int kind,
                                          const struct corral_watch *watch);

/* Creates path and its missing parents (persistent, open to all). OK if path
 * exists. */
CORRAL_API int corral_make_path(struct corral *client, const char *path,
                                corral_done_fn *done, void *arg);
CORRAL_API int corral_make_path_wait(struct corral *client, const char *path);

/* ---- functions that read options ------------------------------------------
 *
 * F_sized is F with the size that the options, or one op, have for the caller:
 * fields beyond it count as 0. BAD_ARGUMENTS: a field is set that this library
 * does not know. */

CORRAL_API int corral_open_sized(const struct corral_options *options,
                                 struct corral **client, size_t size);
CORRAL_API int corral_create_sized(struct corral *client, const char *path,
                                   const void *data, size_t len,
                                   const struct corral_create_options *options,
                                   corral_done_fn *done, void *arg,
                                   size_t size);
CORRAL_API int
corral_create_wait_sized(struct corral *client, const char *path,
                         const void *data, size_t len,
                         const struct corral_create_options *options,
                         struct corral_result **result, size_t size);
CORRAL_API int corral_multi_sized(struct corral *client,
                                  const struct corral_op *ops, size_t count,
                                  corral_done_fn *done, void *arg, size_t size);
CORRAL_API int corral_multi_wait_sized(struct corral *client,
                                       const struct corral_op *ops,
                                       size_t count,
                                       struct corral_result **result,
                                       size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_open(const struct corral_options *options,
                             struct corral **client)
{
    return corral_open_sized(options, client, sizeof(*options));
}

CORRAL_SIZED int corral_create(struct corral *client, const char *path,
                               const void *data, size_t len,
                               const struct corral_create_options *options,
                               corral_done_fn *done, void *arg)
{
    return corral_create_sized(client, path, data, len, options, done, arg,
                               sizeof(*options));
}

CORRAL_SIZED int corral_create_wait(struct corral *client, const char *path,
                                    const void *data, size_t len,
                                    const struct corral_create_options *options,
                                    struct corral_result **result)
{
    return corral_create_wait_sized(client, path, data, len, options, result,
                                    sizeof(*options));
}

CORRAL_SIZED int corral_multi(struct corral *client,
                              const struct corral_op *ops, size_t count,
                              corral_done_fn *done, void *arg)
{
    return corral_multi_sized(client, ops, count, done, arg, sizeof(*ops));
}

CORRAL_SIZED int corral_multi_wait(struct corral *client,
                                   const struct corral_op *ops, size_t count,
                                   struct corral_result **result)
{
    return corral_multi_wait_sized(client, ops, count, result, sizeof(*ops));
}
#endif

#ifdef __cplusplus
}

/* C++ has these names without `struct` and `enum`, too: the functions of the
 * same names hide the types. */
typedef struct corral_session corral_session_t;
typedef struct corral_reconfig corral_reconfig_t;
typedef enum corral_state corral_state_t;
#endif

#endif
