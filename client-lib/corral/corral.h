/* This C client library works with Corral and Apache ZooKeeper servers.
 *
 * Each client represents one session. Asynchronous functions return immediately
 * and deliver their result to a callback. Each also has a blocking form, whose
 * name ends in _wait, with the same arguments and results. The descriptions
 * below often omit the CORRAL_ prefix of constants.
 *
 * Threads. By default, a client runs a dedicated thread. The client may be used
 * from any thread, including from callbacks. Callbacks run on the client's
 * thread, one at a time, in the order of the replies. A _wait function would
 * deadlock on that thread, so it returns CORRAL_WOULD_DEADLOCK instead. The
 * client cannot read replies while a callback runs. If callbacks block for two
 * thirds of the session timeout, the client's state becomes LOST, which means
 * that the session may expire at any time.
 *
 * A client on a libevent event_base or another loop (loop.h) has no thread.
 * Call such a client only from the loop's thread, which also runs the
 * callbacks. On such a client, _wait functions return CORRAL_WOULD_DEADLOCK.
 *
 * Ownership. If the client needs an argument after a call has returned, it
 * makes a copy. A result that is passed to a callback is valid until the
 * callback returns. The caller must free the result of a _wait function with
 * corral_result_free(). Running out of memory terminates the process.
 *
 * Completion. If a call returns CORRAL_OK, its callback is called exactly once,
 * with CORRAL_CLOSING if the client is closed first. If a call returns an
 * error, the callback is never called. A callback never runs inside the call
 * that registered it. After CORRAL_CONNECTION_LOSS or CORRAL_OPERATION_TIMEOUT,
 * a write may or may not have been applied.
 *
 * Ordering. The servers execute a client's requests in the order of the calls.
 * Without a connection, a request waits for up to one session timeout, and then
 * fails with CONNECTION_LOSS. It fails sooner if the state changes to LOST
 * during the wait, or if fail_fast is set.
 *
 * Reconnects. Unlike ZooKeeper, Corral replays missed replies and events, so a
 * request that is pending at a disconnection is normally applied exactly once.
 * The request can still fail with CONNECTION_LOSS if the state becomes LOST,
 * no_replay is set, or the replay fails. See docs/develop/c-library.md.
 *
 * NULL. If a required pointer is NULL, functions that return a code return
 * BAD_ARGUMENTS, and all other functions do nothing or return an empty value.
 *
 * fork(). A client that runs a dedicated thread belongs to the parent process.
 * In the child process, calls on the client and its recipes return
 * CORRAL_INVALID_STATE, and closing or destroying them has no effect. The child
 * process can open a new client.
 *
 * Compatibility. Only struct corral_op and the structs named ..._options can
 * gain fields, so always initialize the whole struct. */
#ifndef CORRAL_CORRAL_H
#define CORRAL_CORRAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <corral/codes.h>

#ifdef __cplusplus
extern "C" {
#endif

#define CORRAL_API __attribute__((visibility("default")))

/* Marks functions that take an options struct. They are defined inline at the
 * end of the header, so that they can pass the struct's compile-time size to
 * the library, which exports only their _sized forms. To define such a function
 * yourself, for example in a mock, define CORRAL_NO_INLINE before including
 * this header. */
#ifdef CORRAL_NO_INLINE
#define CORRAL_SIZED CORRAL_API
#else
#define CORRAL_SIZED static __inline__
#endif

/* The version of this header. CORRAL_VERSION is a single number for
 * comparisons: version 1.2.3 is 1002003. */
#define CORRAL_VERSION_MAJOR 0
#define CORRAL_VERSION_MINOR 8
#define CORRAL_VERSION_PATCH 0
#define CORRAL_VERSION                                              \
    (CORRAL_VERSION_MAJOR * 1000000 + CORRAL_VERSION_MINOR * 1000 + \
     CORRAL_VERSION_PATCH)

struct corral;       /* an opaque client handle */
struct corral_queue; /* an opaque queue handle (see queues.h) */
struct event_base;   /* a libevent event loop */

/* For any code, corral_code_text() returns a static description ("no node") and
 * corral_code_name() a static name ("CORRAL_NO_NODE"). Both are thread-safe. */
CORRAL_API const char *corral_code_text(int code);
CORRAL_API const char *corral_code_name(int code);

/* Returns the version of the library as a static string. */
CORRAL_API const char *corral_version(void);

/* Returns details about the last failed call on this thread. In a callback, the
 * details describe the callback's result. Example: "request too large: 2000060
 * bytes, but the limit is 1048575 (request_size_max)". Returns "" if there are
 * no details. The string is valid until the thread's next libcorral call. */
CORRAL_API const char *corral_reason(void);

struct corral_stat {
    int64_t czxid, mzxid;
    int64_t ctime, mtime; /* ms since the Unix epoch, by the leader's clock */
    int32_t version, cversion, aversion;
    int64_t ephemeral_owner; /* the owner's session ID; 0 if not ephemeral */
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
    int perms; /* a mask of enum corral_perm; 0 in corral_whoami() results */
    const char *scheme, *id;
};

struct corral_acl_list {
    const struct corral_acl *items;
    size_t count;
};

/* Predefined ACLs: all permissions for everyone, read permission for everyone,
 * and all permissions for the znode's creator. */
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
    int64_t ttl_ms;                    /* used only by the TTL kinds */
    const struct corral_acl_list *acl; /* NULL selects the default ACL */
    struct corral_queue *queue;        /* used only by CORRAL_OP_PUT */
    int64_t priority;                  /* used only by CORRAL_OP_PUT */
};

/* The result of a request. Each function documents which fields it sets, and
 * the remaining fields are zero. Strings are NUL-terminated. */
struct corral_result {
    int code;     /* an enum corral_code, or another server error number */
    int64_t zxid; /* the zxid in the reply, or 0 if there was no reply */
    const char *path;
    const void *data; /* NULL if the znode's data is null rather than empty */
    size_t data_len;
    const struct corral_stat *stat;
    const char *const *names;
    size_t names_count;
    const struct corral_acl *acl;
    size_t acl_count;
    int32_t number;
    const struct corral_result *parts; /* one per operation of a multi */
    size_t parts_count;
};

typedef void corral_done_fn(void *arg, const struct corral_result *result);

/* Frees the result of a _wait function. Accepts NULL and is thread-safe. */
CORRAL_API void corral_result_free(struct corral_result *result);

enum corral_state {
    CORRAL_STATE_CONNECTING, /* disconnected; the session may still be alive */
    CORRAL_STATE_CONNECTED,
    /* Connected to a server that has no quorum. Replies from such a server do
     * not keep the session alive, so after two thirds of the session timeout
     * the client reports LOST, followed by READ_ONLY again. */
    CORRAL_STATE_READ_ONLY,
    /* No server has confirmed the session for two thirds of the timeout, so it
     * may expire at any time. Treat all locks and ephemeral znodes as lost. The
     * client keeps trying to connect, and reports CONNECTED if the session has
     * survived. Normally, any reply confirms the session. If you have tried to
     * create an ephemeral znode or have set options.resume, only the leader can
     * confirm it, so a client of an isolated follower also becomes LOST. */
    CORRAL_STATE_LOST,
    /* The remaining states are terminal: the client can only be closed. */
    CORRAL_STATE_EXPIRED,
    CORRAL_STATE_AUTH_FAILED,
    CORRAL_STATE_CLOSED
};

enum corral_event_type {
    CORRAL_EVENT_SESSION = -1, /* the client's state changed; path is NULL */
    CORRAL_EVENT_CREATED = 1,
    CORRAL_EVENT_DELETED = 2,
    CORRAL_EVENT_DATA = 3,
    CORRAL_EVENT_CHILDREN = 4,
    /* These three events report a watch removed by corral_remove_watches(). */
    CORRAL_EVENT_DATA_WATCH_REMOVED = 5,
    CORRAL_EVENT_CHILD_WATCH_REMOVED = 6,
    CORRAL_EVENT_PERSISTENT_WATCH_REMOVED = 7,
    /* The watch on path may have missed events, but remains set. Every watch
     * receives this event when renew_session replaces an expired session. After
     * an ordinary reconnect, only persistent watches can receive it. */
    CORRAL_EVENT_GAP = 100
};

/* Return a name, such as "connected" or "created", as a static string. */
CORRAL_API const char *corral_state_text(enum corral_state state);
CORRAL_API const char *corral_event_text(enum corral_event_type type);

struct corral_event {
    enum corral_event_type type;
    enum corral_state state;
    const char *path; /* relative to the chroot */
    int64_t zxid;     /* the zxid of the change; -1 if the server omits it */
};
typedef void corral_event_fn(void *arg, const struct corral_event *event);

/* Describes a watch, which calls `fn` when a znode changes. Watches with the
 * same path, kind, fn and arg are merged into one. A one-shot watch reports a
 * single change. A failed request sets no watch, except when corral_exists()
 * fails with NO_NODE.
 *
 * The client restores its watches after each reconnect. One-shot watches then
 * report any change that they missed. Persistent watches do so only if a server
 * can replay the missed events, which ZooKeeper servers cannot. To learn when
 * events may be missing, see enum corral_watch_mode. */
struct corral_watch {
    corral_event_fn *fn;
    void *arg;
    /* An optional callback that drops one reference to arg. Count one reference
     * for each call that takes this watch and returns OK. The callback runs on
     * the client's thread when that call's watch has fired, was removed or was
     * merged into an identical watch, its request failed, or the client was
     * closed. Free arg after the last reference is dropped. */
    void (*release)(void *arg);
    bool session_events; /* also call fn when the client's state changes */
};

enum corral_log_level {
    CORRAL_LOG_ERROR = 1,
    CORRAL_LOG_WARN,
    CORRAL_LOG_INFO,
    CORRAL_LOG_DEBUG
};

/* Receives one log line, which contains no newline and no secrets. May be
 * called on any thread. */
typedef void corral_log_fn(void *arg, enum corral_log_level level,
                           const char *line);

struct corral_session {
    int64_t id;
    uint8_t password[16];
};

enum corral_tls {
    CORRAL_TLS_OFF = 0, /* use plaintext connections */
    /* Require a valid certificate that matches the name or address in hosts. */
    CORRAL_TLS_ON,
    /* Require a valid certificate, but skip hostname verification. Anyone with
     * a certificate from the same CA can impersonate a server. */
    CORRAL_TLS_ANY_NAME,
    /* Do not verify the certificate. An attacker on the network can read and
     * modify all traffic. */
    CORRAL_TLS_INSECURE
};

/* Only hosts is required. Leave any other field 0 to use its default. */
struct corral_options {
    /* The connection string, such as "a:2181,[::1]:2182/chroot". The default
     * port is 2181. The chroot may follow the last host or every host. Host
     * names are resolved again for each round of connection attempts, each on a
     * short-lived thread. */
    const char *hosts;
    /* The session timeout (default 10 s). The server may adjust it. */
    int timeout_ms;
    corral_event_fn *listener; /* receives session events; may be NULL */
    void *listener_arg;
    struct event_base *base; /* the event loop; NULL for a dedicated thread */
    bool read_only;      /* also accept read-only servers that have no quorum */
    bool keep_order;     /* try the hosts in order instead of shuffling them */
    bool fail_fast;      /* fail queued requests after each failed connect */
    bool no_watch_reset; /* do not restore watches after a reconnect */
    const struct corral_session *resume; /* a session to resume, or NULL */
    size_t outstanding_max;       /* limit on requests (default 1,000,000) */
    size_t outstanding_bytes_max; /* limit on request bytes (default 256 MB) */
    uint32_t reply_size_max; /* default 64 MB, or 1 GB for a multi of reads */
    /* The maximum request size in bytes, which should match the servers'
     * jute.maxbuffer (default 1,048,575). */
    uint32_t request_size_max;
    corral_log_fn *log; /* if NULL, warnings and errors go to stderr */
    void *log_arg;
    enum corral_log_level log_level; /* the default is CORRAL_LOG_WARN */
    enum corral_tls tls;
    /* TLS files that have changed are reloaded at the next connect. Servers in
     * a revoked.txt next to ca.crt or tls.crt are refused. */
    const char *tls_ca; /* PEM file of trusted CAs; NULL for the system's CAs */
    const char *tls_cert; /* client certificate and chain file, or NULL */
    const char *tls_key;  /* PEM private key file; NULL if it is in tls_cert */
    const char *tls_password; /* the private key's password, or NULL */
    /* The SASL mechanism: "DIGEST-MD5" (user name and password), "GSSAPI"
     * (Kerberos), or NULL to disable SASL. If a server rejects the client, the
     * state becomes AUTH_FAILED. */
    const char *sasl;
    /* The SASL user name. For GSSAPI, this is a principal in sasl_keytab, and
     * NULL selects the keytab's first principal. */
    const char *sasl_user;
    const char *sasl_password; /* the password for DIGEST-MD5 */
    /* The servers' Kerberos principal, such as "zookeeper/zk.example.com". If
     * NULL, each server's principal is "zookeeper/" followed by its host. */
    const char *sasl_service;
    const char *sasl_keytab; /* GSSAPI keytab; NULL to use kinit's tickets */
    /* An optional file in which the client records its session. Before
     * connecting, the client closes any sessions that a previous run left in
     * this file, which releases the locks of a crashed process. */
    const char *state_file;
    /* The path of the `corral` program, which is started as a helper that
     * closes the session as soon as this process and its children have exited.
     * A path always enables the helper, and "" disables it. NULL means `corral`
     * from PATH if state_file is set, and no helper otherwise. */
    const char *helper;
    /* The ACL of each znode that the client or a recipe creates without an ACL.
     * NULL selects corral_acl_open, except for queue items (see queues.h). */
    const struct corral_acl_list *default_acl;
    int64_t no_replay; /* if not 0, a disconnection fails pending requests */
    /* If not 0, stay on a silent or unhealthy server until the connection times
     * out. By default, the client moves earlier if another server is better. */
    int64_t no_early_moves;
    /* If not 0, the client replaces an expired session, and reports LOST and
     * then CONNECTED instead of EXPIRED. corral_session() returns a new ID, and
     * earlier requests fail with CONNECTION_LOSS. Credentials, watches and
     * recipe handles stay valid, but ephemeral znodes and held locks are gone.
     * With no_watch_reset, the watches are dropped too. The client also opens a
     * new session if the session in `resume` is expired or invalid.
     *
     * A client that has lost a lock in this way cannot write until it releases
     * the lock (see locks.h). */
    int64_t renew_session;
};

/* Creates a client and starts connecting in the background. *client is set
 * before the first callback runs, and must be freed with corral_close().
 * Returns BAD_ARGUMENTS if options->hosts is malformed or if a file named in
 * `options`, such as tls_ca, is unusable. Returns SYSTEM_ERROR if a thread or a
 * file descriptor cannot be created, or options->helper cannot be started. */
CORRAL_SIZED int corral_open(const struct corral_options *options,
                             struct corral **client);

/* Removes the time limit of a call. Every function that takes a time limit, as
 * wait_ms or timeout_ms or in options->wait_ms, accepts this value. */
#define CORRAL_WAIT_FOREVER INT32_MIN

/* Opens a client with the session timeout timeout_ms, and waits up to
 * timeout_ms for a connection. With WAIT_FOREVER, the wait is unlimited and the
 * session has the default timeout. Other negative values are invalid. On error,
 * sets *client to NULL. Errors include CONNECTION_LOSS (no server replied in
 * time) and AUTH_FAILED. */
CORRAL_API int corral_connect(const char *hosts, int timeout_ms,
                              struct corral **client);

/* Waits up to timeout_ms until the state is CONNECTED, or READ_ONLY if
 * options.read_only is set. Negative values except WAIT_FOREVER act like 0.
 * Errors: OPERATION_TIMEOUT, SESSION_EXPIRED, AUTH_FAILED, WOULD_DEADLOCK. */
CORRAL_API int corral_connect_wait(struct corral *client, int timeout_ms);

/* Interrupts current and future calls that block while waiting for a connection
 * or for a recipe (lock, queue item, barrier, group membership, cache or change
 * feed). They fail with INTERRUPTED. Other calls, such as releasing a lock,
 * keep working. Any thread or signal handler may call this function before
 * corral_close(). Accepts NULL. */
CORRAL_API void corral_interrupt(struct corral *client);

/* Undoes corral_interrupt(). You must first let interrupted calls return. */
CORRAL_API void corral_interrupt_clear(struct corral *client);

/* Closes the session and frees the client. Accepts NULL. All threads except the
 * caller's must have stopped using the client. Outstanding requests fail with
 * CORRAL_CLOSING, and no callbacks run after that. Waits for the servers for at
 * most one second or the session timeout, whichever is shorter.
 *
 * In a callback, or on an event_base, this function returns immediately, and
 * the client finishes closing after the current callback. An event_base must
 * keep running until the client is closed (see corral_close_notify()). */
CORRAL_API void corral_close(struct corral *client);

/* Like corral_close(), but never blocks. If closed is not NULL, it is called as
 * the client's last callback. Any thread may call this function. */
CORRAL_API void corral_close_notify(struct corral *client,
                                    void (*closed)(void *arg), void *arg);

/* Like corral_close(), but leaves the session open on the servers, so that this
 * or another process can resume it with options.resume. */
CORRAL_API void corral_leave(struct corral *client);

/* Returns the client's current state. Thread-safe. */
CORRAL_API enum corral_state corral_state(const struct corral *client);

/* Returns the session's ID and password. The ID is 0 if no session has been
 * established yet. Thread-safe. */
CORRAL_API struct corral_session corral_session(const struct corral *client);

/* Returns the negotiated session timeout in milliseconds. Thread-safe. */
CORRAL_API int corral_timeout_ms(const struct corral *client);

/* Writes the address of the connected server, such as "127.0.0.1:2181", to
 * text, a buffer of size bytes. Writes "" if the client is disconnected. */
CORRAL_API void corral_server(const struct corral *client, char *text,
                              size_t size);

/* Returns the milliseconds until the state becomes LOST if no server confirms
 * the session, or 0 or less if the state is LOST or there is no session. */
CORRAL_API int corral_time_left_ms(const struct corral *client);

/* Replaces the list of servers, and disconnects from the current server if it
 * is not in the new list. Returns BAD_ARGUMENTS if the `hosts` string is
 * malformed or would change the client's chroot. */
CORRAL_API int corral_set_hosts(struct corral *client, const char *hosts);

/* corral_listen() registers an additional listener for session events, whose fn
 * runs on the client's thread. It returns NULL if an argument is invalid.
 *
 * corral_unlisten() removes a listener, and may be called from the listener
 * itself. When called from another thread, it waits for a running fn to return.
 * After corral_unlisten() returns, fn is never called again. */
struct corral_listener;
CORRAL_API struct corral_listener *
corral_listen(struct corral *client, corral_event_fn *fn, void *arg);
CORRAL_API void corral_unlisten(struct corral *client,
                                struct corral_listener *listener);

/* Schedules fn to run on the client's thread after after_ms milliseconds.
 * Functions with the same delay run in the order in which they were posted. If
 * the client is closed first, fn runs early, during the close. Once the state
 * is CLOSED, a new call with a positive after_ms is ignored. */
CORRAL_API void corral_post(struct corral *client, int after_ms,
                            void (*fn)(void *arg), void *arg);

/* Returns true if the calling thread is the one that runs the callbacks. */
CORRAL_API bool corral_on_thread(const struct corral *client);

/* ---- requests ------------------------------------------------------------
 *
 * Each function returns OK if the request was queued, or one of these errors:
 *
 * - BAD_ARGUMENTS: the path is invalid or the request exceeds request_size_max.
 * - BUSY: the limit on outstanding requests has been reached.
 * - SESSION_EXPIRED, AUTH_FAILED or CLOSING: the client is no longer usable.
 *
 * done and watch are optional. Paths start with "/", are relative to the
 * chroot, and are validated by ZooKeeper's rules before they are sent. A
 * version of -1 matches any version. */

/* Creates a znode. If options is NULL, the znode is persistent and has the
 * default ACL. The result contains path, which includes any sequence number,
 * and stat if the server supports create2 (ZooKeeper 3.5 and later). */
CORRAL_SIZED int corral_create(struct corral *client, const char *path,
                               const void *data, size_t len,
                               const struct corral_create_options *options,
                               corral_done_fn *done, void *arg);

/* Deletes a znode that has the given version and no children. */
CORRAL_API int corral_delete(struct corral *client, const char *path,
                             int32_t version, corral_done_fn *done, void *arg);

/* Checks whether a znode exists. The result contains stat. */
CORRAL_API int corral_exists(struct corral *client, const char *path,
                             const struct corral_watch *watch,
                             corral_done_fn *done, void *arg);

/* Reads a znode. The result contains data and stat. */
CORRAL_API int corral_get(struct corral *client, const char *path,
                          const struct corral_watch *watch,
                          corral_done_fn *done, void *arg);

/* Replaces a znode's data if its version matches. The result contains stat. */
CORRAL_API int corral_set(struct corral *client, const char *path,
                          const void *data, size_t len, int32_t version,
                          corral_done_fn *done, void *arg);

/* Lists a znode's children. The result contains names (unsorted) and stat. */
CORRAL_API int corral_children(struct corral *client, const char *path,
                               const struct corral_watch *watch,
                               corral_done_fn *done, void *arg);

/* Lists one page of a znode's children. Use this function if corral_children()
 * fails with MARSHALLING_ERROR because the list is too long. Set `after` to the
 * last name of the previous page, or to NULL for the first page. The result
 * contains stat and the page's `names`, sorted in byte order. Its `number`
 * field is the count of the children after this page.
 *
 * Each page is consistent. Children that are created or deleted between two
 * pages may or may not be listed, and all other children are listed exactly
 * once. Fails with UNIMPLEMENTED on servers other than Corral. */
CORRAL_API int corral_children_page(struct corral *client, const char *path,
                                    const char *after, corral_done_fn *done,
                                    void *arg);

/* Reads a znode's ACL. The result contains acl and stat. */
CORRAL_API int corral_get_acl(struct corral *client, const char *path,
                              corral_done_fn *done, void *arg);

/* Replaces a znode's ACL if version matches the znode's aversion. The result
 * contains stat. */
CORRAL_API int corral_set_acl(struct corral *client, const char *path,
                              const struct corral_acl_list *acl,
                              int32_t version, corral_done_fn *done, void *arg);

/* Ensures that subsequent reads see every write that was acknowledged to any
 * client before this call. The result contains path. */
CORRAL_API int corral_sync(struct corral *client, const char *path,
                           corral_done_fn *done, void *arg);

/* Lists this session's ephemeral znodes whose paths start with prefix. The
 * result contains the paths in names. */
CORRAL_API int corral_ephemerals(struct corral *client, const char *prefix,
                                 corral_done_fn *done, void *arg);

/* Counts all descendants of a znode. The result's number holds the count. */
CORRAL_API int corral_count(struct corral *client, const char *path,
                            corral_done_fn *done, void *arg);

/* Lists the identities of this connection. The result contains them in acl. */
CORRAL_API int corral_whoami(struct corral *client, corral_done_fn *done,
                             void *arg);

/* A membership change. `joining` adds servers, `leaving` removes servers, and
 * `members` replaces all servers. Each is a comma-separated list, or NULL. */
struct corral_reconfig {
    const char *joining, *leaving, *members;
    int64_t from_config; /* the expected config version, or -1 for any */
};

/* Applies change. The result contains data (the new membership) and stat. */
CORRAL_API int corral_reconfig(struct corral *client,
                               const struct corral_reconfig *change,
                               corral_done_fn *done, void *arg);

enum corral_members_action {
    CORRAL_MEMBERS_ADD = 1,
    CORRAL_MEMBERS_REMOVE,
    CORRAL_MEMBERS_LEAD = 4, /* transfer leadership to the one given server */
    CORRAL_MEMBERS_REPLACE,  /* give existing server IDs to new machines */
};

/* Changes the membership of a Corral ensemble, even without reconfigEnabled.
 * The client must be an administrator (see docs/operate/security.md). Unless
 * the servers set skipACL, write access to /zookeeper/config also suffices.
 *
 * `servers` is a comma-separated list. For ADD (which can also update a server)
 * and REPLACE, it contains zoo.cfg server lines. For other actions, it contains
 * server IDs. If the call fails with CORRAL_RECONFIG_IN_PROGRESS, retry it. */
CORRAL_API int corral_change_members(struct corral *client,
                                     enum corral_members_action action,
                                     const char *servers, corral_done_fn *done,
                                     void *arg);

/* Adds credentials, which the client resends on each new connection. done
 * receives the server's reply. If the server rejects the credentials, the
 * client enters the terminal AUTH_FAILED state. `cert` is never logged. */
CORRAL_API int corral_add_auth(struct corral *client, const char *scheme,
                               const void *cert, size_t len,
                               corral_done_fn *done, void *arg);

enum corral_op_type {
    CORRAL_OP_CREATE,
    CORRAL_OP_DELETE,
    CORRAL_OP_SET,
    CORRAL_OP_CHECK,
    /* GET and CHILDREN are reads, which cannot be combined with the other
     * operations in one multi. */
    CORRAL_OP_GET,
    CORRAL_OP_CHILDREN,
    /* Like CHECK, but also fails if the znode was deleted and re-created. data
     * points to a struct corral_stat, and len is the size of that struct. Fails
     * with BAD_VERSION unless the znode's czxid, version and aversion match the
     * struct, in which version and aversion may be -1 to match any value. On
     * servers other than Corral, the entire multi fails. */
    CORRAL_OP_CHECK_STAT,
    CORRAL_OP_PUT /* adds an item to a queue (see corral_queue_put()) */
};

struct corral_op {
    enum corral_op_type type;
    const char *path;
    const void *data; /* used by CREATE, SET, CHECK_STAT and PUT */
    size_t len;
    int32_t version;                     /* used by DELETE, SET and CHECK */
    struct corral_create_options create; /* used by CREATE and PUT */
};

/* Executes several operations in one request. Writes are applied atomically,
 * whereas reads succeed or fail individually. A Corral server accepts at most
 * 262,144 writes or 65,536 reads.
 *
 * `parts` has one entry per operation, each with a `code`. An entry also has
 * `path` and stat for CREATE, the item's `path` for PUT, `stat` for SET, `data`
 * and stat for GET, and `names` for CHILDREN. If a write fails, its code
 * becomes the code of the whole result. */
CORRAL_SIZED int corral_multi(struct corral *client,
                              const struct corral_op *ops, size_t count,
                              corral_done_fn *done, void *arg);

/* In every mode, a watch also receives CORRAL_EVENT_GAP after each reconnect at
 * which the server cannot replay all missed events. With ZooKeeper servers or
 * no_replay, this happens at every reconnect. The event contains the watched
 * path, and arrives after the client's listeners learn of the reconnect.
 *
 * After CORRAL_EVENT_GAP, read the watched znodes again, and retry any read
 * that fails with CONNECTION_LOSS. The watch normally remains set and reports
 * every later change. However, with no_watch_reset, a reconnect removes the
 * watch. If the new server refuses to restore the watch, the client retries,
 * and reports another gap when it succeeds. */
enum corral_watch_mode {
    CORRAL_WATCH_PERSISTENT = 0,
    CORRAL_WATCH_RECURSIVE = 1, /* also watch descendants; no CHILDREN events */
    /* These two modes are synonyms of the modes above. */
    CORRAL_WATCH_PERSISTENT_REPORT_GAPS = 16,
    CORRAL_WATCH_RECURSIVE_REPORT_GAPS = 17
};

/* Adds a persistent watch, which remains set after it fires. The znode does not
 * need to exist. */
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
    /* A flag to combine with one of the kinds above: remove the watches locally
     * even if no server is reachable. */
    CORRAL_WATCHES_LOCAL = 16
};

/* Removes the watch on path whose fn and arg match those in `watch`. If `watch`
 * is NULL, removes all watches on path. kind is an enum corral_watch_kind. Each
 * removed watch receives a ..._WATCH_REMOVED event. Fails with NO_WATCHER if no
 * watch matches. */
CORRAL_API int corral_remove_watches(struct corral *client, const char *path,
                                     int kind, const struct corral_watch *watch,
                                     corral_done_fn *done, void *arg);

/* ---- blocking functions --------------------------------------------------
 *
 * Each function waits for the reply and returns the result's code. The full
 * result is stored in *result, unless you pass NULL. If the request cannot be
 * queued, the function returns that error and sets *result to NULL. */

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

/* Creates `path` and any missing parents as persistent znodes with the default
 * ACL. Succeeds if `path` already exists. */
CORRAL_API int corral_make_path(struct corral *client, const char *path,
                                corral_done_fn *done, void *arg);
CORRAL_API int corral_make_path_wait(struct corral *client, const char *path);

/* ---- functions that take the size of their options -----------------------
 *
 * Each _sized function behaves like the function without that suffix. size is
 * the size of the options struct, or of one struct corral_op, as compiled into
 * the caller. Fields beyond `size` are treated as 0. Returns BAD_ARGUMENTS if
 * the caller has set a field that this version of the library does not know. */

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

/* In C++, the functions with the same names hide these three types. */
typedef struct corral_session corral_session_t;
typedef struct corral_reconfig corral_reconfig_t;
typedef enum corral_state corral_state_t;
#endif

#endif
