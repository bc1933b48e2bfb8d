/* The API of Apache ZooKeeper's C client 3.8, implemented on top of Corral's
 * client. The two implementations are binary compatible: a program compiled
 * against either header runs with either set of libraries.
 *
 * Two libraries implement this API. libzookeeper_mt runs two threads per
 * handle. One performs socket I/O, and the other runs watchers and completions,
 * one at a time, in the order of the server's replies. Define THREADED to
 * declare the synchronous functions, which may be called from any thread,
 * including from watchers and completions.
 *
 * libzookeeper_st has no threads. The program calls zookeeper_interest() to
 * find out which events to wait for, and passes the events that occurred to
 * zookeeper_process(). Watchers and completions run inside these two functions.
 *
 * Ownership. Arguments only need to remain valid during a call. The exceptions
 * are the results array of zoo_amulti() and the output buffers of its
 * operations, which must remain valid until the completion runs. The arguments
 * of a completion or watcher are valid until it returns. The caller must free
 * the vectors that zoo_get_children() and zoo_get_acl() fill in, using
 * deallocate_String_vector() and deallocate_ACL_vector().
 *
 * Errors. Functions return ZOK or a negative value of enum ZOO_ERRORS. Except
 * for zookeeper_close(), they return ZBADARGUMENTS for a NULL handle or an
 * invalid path, and ZINVALIDSTATE once the session is unrecoverable. If an
 * asynchronous function returns ZOK, its completion is called exactly once. */
#ifndef ZOOKEEPER_H_
#define ZOOKEEPER_H_

#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#ifdef HAVE_OPENSSL_H
#include <openssl/types.h>
#endif

#include "proto.h"
#include "recordio.h"
#include "zookeeper.jute.h"
#include "zookeeper_version.h"

#define ZOOAPI

/* ---- error codes ---------------------------------------------------------
 *
 * Codes below ZAPIERROR are the server's response to a request. Codes between 0
 * and ZAPIERROR indicate a system or communication failure. ZSYSTEMERROR and
 * ZAPIERROR mainly serve to delimit these two ranges. */
enum ZOO_ERRORS {
    ZOK = 0,
    ZSYSTEMERROR = -1, /* see errno for details */
    ZRUNTIMEINCONSISTENCY = -2,
    ZDATAINCONSISTENCY = -3,
    ZCONNECTIONLOSS = -4, /* a write may or may not have been applied */
    ZMARSHALLINGERROR = -5,
    ZUNIMPLEMENTED = -6,
    ZOPERATIONTIMEOUT = -7,
    ZBADARGUMENTS = -8,
    ZINVALIDSTATE = -9,
    ZNEWCONFIGNOQUORUM = -13,
    ZRECONFIGINPROGRESS = -14,
    ZSSLCONNECTIONERROR = -15,
    ZAPIERROR = -100,
    ZNONODE = -101,
    ZNOAUTH = -102,
    ZBADVERSION = -103,
    ZNOCHILDRENFOREPHEMERALS = -108,
    ZNODEEXISTS = -110,
    ZNOTEMPTY = -111,
    ZSESSIONEXPIRED = -112,
    ZINVALIDCALLBACK = -113,
    ZINVALIDACL = -114,
    ZAUTHFAILED = -115,
    ZCLOSING = -116,
    ZNOTHING = -117,
    ZSESSIONMOVED = -118,
    ZNOTREADONLY = -119,
    ZEPHEMERALONLOCALSESSION = -120,
    ZNOWATCHER = -121,
    ZRECONFIGDISABLED = -123,
    ZSESSIONCLOSEDREQUIRESASLAUTH = -124,
    ZTHROTTLEDOP = -127
};

#ifdef __cplusplus
extern "C" {
#endif

/* Returns the description of an error code as a static string. Accepts any
 * number. */
ZOOAPI const char *zerror(int c);

/* ---- constants ----------------------------------------------------------- */

typedef enum {
    ZOO_LOG_LEVEL_ERROR = 1,
    ZOO_LOG_LEVEL_WARN = 2,
    ZOO_LOG_LEVEL_INFO = 3,
    ZOO_LOG_LEVEL_DEBUG = 4
} ZooLogLevel;

extern ZOOAPI const int ZOO_PERM_READ;
extern ZOOAPI const int ZOO_PERM_WRITE;
extern ZOOAPI const int ZOO_PERM_CREATE;
extern ZOOAPI const int ZOO_PERM_DELETE;
extern ZOOAPI const int ZOO_PERM_ADMIN;
extern ZOOAPI const int ZOO_PERM_ALL;

/* The identity that matches everyone (world:anyone), and the identity that
 * stands for all of the client's authenticated identities (auth:). */
extern ZOOAPI struct Id ZOO_ANYONE_ID_UNSAFE;
extern ZOOAPI struct Id ZOO_AUTH_IDS;

/* Predefined ACLs: all permissions for everyone, read permission for everyone,
 * and all permissions for the znode's creator. */
extern ZOOAPI struct ACL_vector ZOO_OPEN_ACL_UNSAFE;
extern ZOOAPI struct ACL_vector ZOO_READ_ACL_UNSAFE;
extern ZOOAPI struct ACL_vector ZOO_CREATOR_ALL_ACL;

#define ZOO_CONFIG_NODE "/zookeeper/config"

/* Flags for zookeeper_init(). ZOO_READONLY allows connections to read-only
 * servers that have no quorum. ZOO_NO_LOG_CLIENTENV suppresses the startup log
 * messages about the client's environment. */
#define ZOO_READONLY 1
#define ZOO_NO_LOG_CLIENTENV 2

/* I/O event flags for zookeeper_interest() and zookeeper_process(). */
extern ZOOAPI const int ZOOKEEPER_WRITE;
extern ZOOAPI const int ZOOKEEPER_READ;

/* Modes for creating a znode. ZOO_SEQUENCE is the legacy flag for sequential
 * znodes. */
extern ZOOAPI const int ZOO_PERSISTENT;
extern ZOOAPI const int ZOO_EPHEMERAL;
extern ZOOAPI const int ZOO_PERSISTENT_SEQUENTIAL;
extern ZOOAPI const int ZOO_EPHEMERAL_SEQUENTIAL;
extern ZOOAPI const int ZOO_CONTAINER;
extern ZOOAPI const int ZOO_PERSISTENT_WITH_TTL;
extern ZOOAPI const int ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL;
extern ZOOAPI const int ZOO_SEQUENCE;

/* The states of a handle. Negative states are unrecoverable. */
extern ZOOAPI const int ZOO_EXPIRED_SESSION_STATE;
extern ZOOAPI const int ZOO_AUTH_FAILED_STATE;
extern ZOOAPI const int ZOO_CONNECTING_STATE;
extern ZOOAPI const int ZOO_ASSOCIATING_STATE;
extern ZOOAPI const int ZOO_CONNECTED_STATE;
extern ZOOAPI const int ZOO_READONLY_STATE;
extern ZOOAPI const int ZOO_SSL_CONNECTING_STATE;
extern ZOOAPI const int ZOO_NOTCONNECTED_STATE;

/* The event types that are passed to watchers. */
extern ZOOAPI const int ZOO_CREATED_EVENT;
extern ZOOAPI const int ZOO_DELETED_EVENT;
extern ZOOAPI const int ZOO_CHANGED_EVENT;
extern ZOOAPI const int ZOO_CHILD_EVENT;
extern ZOOAPI const int ZOO_SESSION_EVENT; /* the state changed; path is "" */
extern ZOOAPI const int ZOO_NOTWATCHING_EVENT;

/* ---- types --------------------------------------------------------------- */

typedef struct _zhandle zhandle_t;

typedef struct _zcert {
    char *certstr;
    char *ca;
    char *cert;
    char *key;
    char *passwd;
} zcert_t;

typedef struct _zsock {
    int sock;
    zcert_t *cert;
#ifdef HAVE_OPENSSL_H
    SSL *ssl_sock;
    SSL_CTX *ssl_ctx;
#endif
} zsock_t;

/* The ID and password of a session, which zookeeper_init() can resume. */
typedef struct {
    int64_t client_id;
    char passwd[16];
} clientid_t;

/* One operation of a multi. Initialize it with one of the zoo_..._op_init()
 * functions. */
typedef struct zoo_op {
    int type;
    union {
        struct {
            const char *path;
            const char *data;
            int datalen;
            char *buf;
            int buflen;
            const struct ACL_vector *acl;
            int flags;
            int64_t ttl;
        } create_op;
        struct {
            const char *path;
            int version;
        } delete_op;
        struct {
            const char *path;
            const char *data;
            int datalen;
            int version;
            struct Stat *stat;
        } set_op;
        struct {
            const char *path;
            int version;
        } check_op;
    };
} zoo_op_t;

/* The result of one operation of a multi. For a create, value points to the
 * operation's path buffer. For a set, stat points to the operation's stat. */
typedef struct zoo_op_result {
    int err;
    char *value;
    int valuelen;
    struct Stat *stat;
} zoo_op_result_t;

/* Initializes a create operation. For null data, pass NULL as value and -1 as
 * valuelen. The path of the new znode is written to path_buffer, truncated if
 * necessary and always NUL-terminated. path_buffer may be NULL if
 * path_buffer_len is 0. */
void zoo_create_op_init(zoo_op_t *op, const char *path, const char *value,
                        int valuelen, const struct ACL_vector *acl, int mode,
                        char *path_buffer, int path_buffer_len);

/* Initialize a delete, set or version check operation. A version of -1 matches
 * any version. */
void zoo_delete_op_init(zoo_op_t *op, const char *path, int version);
void zoo_set_op_init(zoo_op_t *op, const char *path, const char *buffer,
                     int buflen, int version, struct Stat *stat);
void zoo_check_op_init(zoo_op_t *op, const char *path, int version);

/* Receives watch and session events. watcherCtx is the context that was
 * registered with the watcher, or the handle's context for the default watcher.
 * Session events are delivered to the default watcher and to all registered
 * watchers, which remain registered. */
typedef void (*watcher_fn)(zhandle_t *zh, int type, int state, const char *path,
                           void *watcherCtx);
typedef void (*log_callback_fn)(const char *message);

/* ---- handle lifecycle ---------------------------------------------------- */

/* Creates a handle and starts connecting, without waiting for the connection.
 * host is a connection string such as "a:2181,b:2181/chroot". fn is the default
 * watcher, and recv_timeout is the requested session timeout in milliseconds.
 * clientid is a session to resume, or NULL. The caller must free the handle
 * with zookeeper_close().
 *
 * On failure, returns NULL and sets errno, for example to ENOENT if none of the
 * hosts exists, or to EINVAL for an invalid argument or a failure of DNS. */
ZOOAPI zhandle_t *zookeeper_init(const char *host, watcher_fn fn,
                                 int recv_timeout, const clientid_t *clientid,
                                 void *context, int flags);

/* Like zookeeper_init(), but sends the handle's log messages to
 * log_callback. */
ZOOAPI zhandle_t *zookeeper_init2(const char *host, watcher_fn fn,
                                  int recv_timeout, const clientid_t *clientid,
                                  void *context, int flags,
                                  log_callback_fn log_callback);

/* Like zookeeper_init(), but connects with TLS. cert has the form
 * "ca,certificate,key,password", where the first three fields are file names.
 * Empty fields and missing trailing fields are ignored. Server certificates
 * must match the names in host, unless the environment contains
 * CORRAL_TLS=any-name. */
ZOOAPI zhandle_t *zookeeper_init_ssl(const char *host, const char *cert,
                                     watcher_fn fn, int recv_timeout,
                                     const clientid_t *clientid, void *context,
                                     int flags);

/* The SASL parameters of zookeeper_init_sasl(). The client uses DIGEST-MD5 or
 * GSSAPI, whichever comes first in mechlist. callbacks has the format defined
 * in <sasl/sasl.h>, but the Cyrus SASL library is not required. */
struct sasl_callback;
typedef struct zoo_sasl_params {
    const char *service;
    const char *host;
    const char *mechlist;
    const struct sasl_callback *callbacks;
} zoo_sasl_params_t;

/* Like zookeeper_init2(), but authenticates with SASL unless sasl_params is
 * NULL. The callbacks are invoked once, during this call, to obtain the user
 * name and password. */
ZOOAPI zhandle_t *zookeeper_init_sasl(const char *host, watcher_fn fn,
                                      int recv_timeout,
                                      const clientid_t *clientid, void *context,
                                      int flags, log_callback_fn log_callback,
                                      zoo_sasl_params_t *sasl_params);

/* Returns SASL callbacks that supply the given user and realm, and read the
 * password from the first line of password_file. The caller must free() the
 * result, and keep the strings valid until then. */
ZOOAPI struct sasl_callback *
zoo_sasl_make_basic_callbacks(const char *user, const char *realm,
                              const char *password_file);

/* Closes the session and frees the handle. Outstanding requests complete with
 * ZCLOSING. When called from a watcher or completion, returns immediately and
 * finishes closing after that callback returns. Returns ZOK or
 * ZBADARGUMENTS. */
ZOOAPI int zookeeper_close(zhandle_t *zh);

/* Closes the socket of zsock, if it is open. */
ZOOAPI void close_zsock(zsock_t *zsock);

/* Returns the handle's state, such as ZOO_CONNECTED_STATE. */
ZOOAPI int zoo_state(zhandle_t *zh);

/* Returns ZINVALIDSTATE if the handle can only be closed, or ZOK otherwise. */
ZOOAPI int is_unrecoverable(zhandle_t *zh);

/* Returns the session's ID and password. The pointer is valid until the handle
 * is closed, and its contents change when the session does. */
ZOOAPI const clientid_t *zoo_client_id(zhandle_t *zh);

/* Returns the session timeout in milliseconds: the requested value at first,
 * and the negotiated value once the handle has connected. */
ZOOAPI int zoo_recv_timeout(zhandle_t *zh);

/* Get and set the context that is passed to the default watcher. */
ZOOAPI const void *zoo_get_context(zhandle_t *zh);
ZOOAPI void zoo_set_context(zhandle_t *zh, void *context);

/* Replaces the default watcher and returns the previous one. */
ZOOAPI watcher_fn zoo_set_watcher(zhandle_t *zh, watcher_fn newFn);

/* Replaces the list of servers. The current connection stays open if its server
 * is in the new list. Returns ZOK, ZBADARGUMENTS or ZINVALIDSTATE. */
ZOOAPI int zoo_set_servers(zhandle_t *zh, const char *hosts);

/* Has no effect, because host names are resolved once per round of connection
 * attempts. */
ZOOAPI int zoo_set_servers_resolution_delay(zhandle_t *zh, int delay_ms);

/* Advances to the next server in the list. Intended for tests. */
ZOOAPI void zoo_cycle_next_server(zhandle_t *zh);

/* Returns the "host:port" of the connected server or, while disconnected, of
 * the current server in the list. The string is in a thread-local buffer.
 * Intended for tests. */
ZOOAPI const char *zoo_get_current_server(zhandle_t *zh);

/* Stores the address of the connected server in addr, and returns addr. Returns
 * NULL if the handle is disconnected. */
ZOOAPI struct sockaddr *zookeeper_get_connected_host(zhandle_t *zh,
                                                     struct sockaddr *addr,
                                                     socklen_t *addr_len);

/* If yesOrNo is nonzero, handles that are created afterward try the servers in
 * the given order instead of shuffling them. */
ZOOAPI void zoo_deterministic_conn_order(int yesOrNo);

#ifndef THREADED
/* Reports what the event loop should wait for: the descriptor in *fd (-1 if
 * there is none), a mask of ZOOKEEPER_READ and ZOOKEEPER_WRITE in *interest,
 * and the timeout in *tv. If no server's address is known, waits for the lookup
 * for at most the session timeout. Returns ZOK, ZBADARGUMENTS or ZINVALIDSTATE.
 * If a connection has failed, sets errno and returns ZCONNECTIONLOSS,
 * ZOPERATIONTIMEOUT, ZSSLCONNECTIONERROR or ZSYSTEMERROR. The next socket may
 * have the same descriptor. */
ZOOAPI int zookeeper_interest(zhandle_t *zh, int *fd, int *interest,
                              struct timeval *tv);

/* Processes the I/O events that occurred. Pass 0 as events if the wait timed
 * out. Returns ZOK, ZNOTHING (there was nothing to read, which is not an
 * error), ZBADARGUMENTS, ZINVALIDSTATE, ZSESSIONEXPIRED or ZAUTHFAILED. Reports
 * a failed connection as zookeeper_interest() does, except for a timeout. */
ZOOAPI int zookeeper_process(zhandle_t *zh, int events);
#endif

/* ---- logging ------------------------------------------------------------- */

/* Sets the log level for the whole process. 0 disables logging. */
ZOOAPI void zoo_set_debug_level(ZooLogLevel logLevel);
ZOOAPI void zoo_set_log_stream(FILE *logStream);

/* Get and set a handle's log callback. If the callback is NULL, messages go to
 * the log stream. */
ZOOAPI log_callback_fn zoo_get_log_callback(const zhandle_t *zh);
ZOOAPI void zoo_set_log_callback(zhandle_t *zh, log_callback_fn callback);

/* ---- asynchronous functions ----------------------------------------------
 *
 * A completion receives the request's result code in rc, and the caller's data
 * pointer in data. Its other arguments are valid only if rc is ZOK. */

typedef void (*void_completion_t)(int rc, const void *data);
typedef void (*stat_completion_t)(int rc, const struct Stat *stat,
                                  const void *data);

/* value_len is -1 if the znode's data is null. */
typedef void (*data_completion_t)(int rc, const char *value, int value_len,
                                  const struct Stat *stat, const void *data);
typedef void (*strings_completion_t)(int rc,
                                     const struct String_vector *strings,
                                     const void *data);
typedef void (*string_stat_completion_t)(int rc, const char *string,
                                         const struct Stat *stat,
                                         const void *data);
typedef void (*strings_stat_completion_t)(int rc,
                                          const struct String_vector *strings,
                                          const struct Stat *stat,
                                          const void *data);
typedef void (*string_completion_t)(int rc, const char *value,
                                    const void *data);
typedef void (*acl_completion_t)(int rc, struct ACL_vector *acl,
                                 struct Stat *stat, const void *data);

/* Create a znode. ttl is in milliseconds, and must be -1 for modes that have no
 * TTL. The create2 variants also report the znode's stat. */
ZOOAPI int zoo_acreate(zhandle_t *zh, const char *path, const char *value,
                       int valuelen, const struct ACL_vector *acl, int mode,
                       string_completion_t completion, const void *data);
ZOOAPI int zoo_acreate_ttl(zhandle_t *zh, const char *path, const char *value,
                           int valuelen, const struct ACL_vector *acl, int mode,
                           int64_t ttl, string_completion_t completion,
                           const void *data);
ZOOAPI int zoo_acreate2(zhandle_t *zh, const char *path, const char *value,
                        int valuelen, const struct ACL_vector *acl, int mode,
                        string_stat_completion_t completion, const void *data);
ZOOAPI int zoo_acreate2_ttl(zhandle_t *zh, const char *path, const char *value,
                            int valuelen, const struct ACL_vector *acl,
                            int mode, int64_t ttl,
                            string_stat_completion_t completion,
                            const void *data);

/* Deletes a znode if its version matches. -1 matches any version. */
ZOOAPI int zoo_adelete(zhandle_t *zh, const char *path, int version,
                       void_completion_t completion, const void *data);

/* Check whether a znode exists. If watch is nonzero, a watch is set for the
 * default watcher. Here and below, the variants with a "w" in their name use
 * the given watcher instead. These two functions set the watch even if the
 * result is ZNONODE. */
ZOOAPI int zoo_aexists(zhandle_t *zh, const char *path, int watch,
                       stat_completion_t completion, const void *data);
ZOOAPI int zoo_awexists(zhandle_t *zh, const char *path, watcher_fn watcher,
                        void *watcherCtx, stat_completion_t completion,
                        const void *data);

/* Read a znode's data and stat. */
ZOOAPI int zoo_aget(zhandle_t *zh, const char *path, int watch,
                    data_completion_t completion, const void *data);
ZOOAPI int zoo_awget(zhandle_t *zh, const char *path, watcher_fn watcher,
                     void *watcherCtx, data_completion_t completion,
                     const void *data);

/* Read the ensemble's configuration from ZOO_CONFIG_NODE, ignoring the
 * chroot. */
ZOOAPI int zoo_agetconfig(zhandle_t *zh, int watch,
                          data_completion_t completion, const void *data);
ZOOAPI int zoo_awgetconfig(zhandle_t *zh, watcher_fn watcher, void *watcherCtx,
                           data_completion_t completion, const void *data);

/* Reconfigures the ensemble. Each list is comma-separated, or NULL if unused. A
 * version of -1 matches any configuration. */
ZOOAPI int zoo_areconfig(zhandle_t *zh, const char *joining,
                         const char *leaving, const char *members,
                         int64_t version, data_completion_t dc,
                         const void *data);

/* Replaces a znode's data if its version matches. -1 matches any version. */
ZOOAPI int zoo_aset(zhandle_t *zh, const char *path, const char *buffer,
                    int buflen, int version, stat_completion_t completion,
                    const void *data);

/* List a znode's children. The children2 variants also report its stat. */
ZOOAPI int zoo_aget_children(zhandle_t *zh, const char *path, int watch,
                             strings_completion_t completion, const void *data);
ZOOAPI int zoo_awget_children(zhandle_t *zh, const char *path,
                              watcher_fn watcher, void *watcherCtx,
                              strings_completion_t completion,
                              const void *data);
ZOOAPI int zoo_aget_children2(zhandle_t *zh, const char *path, int watch,
                              strings_stat_completion_t completion,
                              const void *data);
ZOOAPI int zoo_awget_children2(zhandle_t *zh, const char *path,
                               watcher_fn watcher, void *watcherCtx,
                               strings_stat_completion_t completion,
                               const void *data);

/* Ensures that subsequent reads see every write that was acknowledged to any
 * client before this call. */
ZOOAPI int zoo_async(zhandle_t *zh, const char *path,
                     string_completion_t completion, const void *data);

/* Read and replace a znode's ACL. version refers to the ACL version. */
ZOOAPI int zoo_aget_acl(zhandle_t *zh, const char *path,
                        acl_completion_t completion, const void *data);
ZOOAPI int zoo_aset_acl(zhandle_t *zh, const char *path, int version,
                        struct ACL_vector *acl, void_completion_t,
                        const void *data);

/* Executes count operations atomically, and stores their outcomes in results,
 * which must remain valid until the completion runs. */
ZOOAPI int zoo_amulti(zhandle_t *zh, int count, const zoo_op_t *ops,
                      zoo_op_result_t *results, void_completion_t,
                      const void *data);

/* Adds credentials, which are resent on each new connection. If the server
 * rejects them, the result is ZAUTHFAILED and the handle becomes
 * unrecoverable. */
ZOOAPI int zoo_add_auth(zhandle_t *zh, const char *scheme, const char *cert,
                        int certLen, void_completion_t completion,
                        const void *data);

typedef enum {
    ZWATCHTYPE_CHILD = 1,
    ZWATCHTYPE_DATA = 2,
    ZWATCHTYPE_ANY = 3
} ZooWatcherType;

/* Removes the watch on path that has the given watcher and watcherCtx. The
 * _all_ variants remove every watch on path. If local is nonzero, the watches
 * are removed even if no server is reachable. Fails with ZNOWATCHER if no watch
 * matches. Despite its declared type, completion must be the function pointer
 * itself, cast to void_completion_t *. */
ZOOAPI int zoo_aremove_watches(zhandle_t *zh, const char *path,
                               ZooWatcherType wtype, watcher_fn watcher,
                               void *watcherCtx, int local,
                               void_completion_t *completion, const void *data);
ZOOAPI int zoo_aremove_all_watches(zhandle_t *zh, const char *path,
                                   ZooWatcherType wtype, int local,
                                   void_completion_t *completion,
                                   const void *data);
ZOOAPI int zoo_remove_all_watches(zhandle_t *zh, const char *path,
                                  ZooWatcherType wtype, int local);

/* ---- synchronous functions (libzookeeper_mt only) ------------------------
 *
 * Each function sends the same request as its asynchronous form, waits for the
 * reply, and returns the result code. */

#ifdef THREADED
/* Create a znode. See zoo_create_op_init() for the use of path_buffer. */
ZOOAPI int zoo_create(zhandle_t *zh, const char *path, const char *value,
                      int valuelen, const struct ACL_vector *acl, int mode,
                      char *path_buffer, int path_buffer_len);
ZOOAPI int zoo_create_ttl(zhandle_t *zh, const char *path, const char *value,
                          int valuelen, const struct ACL_vector *acl, int mode,
                          int64_t ttl, char *path_buffer, int path_buffer_len);
ZOOAPI int zoo_create2(zhandle_t *zh, const char *path, const char *value,
                       int valuelen, const struct ACL_vector *acl, int mode,
                       char *path_buffer, int path_buffer_len,
                       struct Stat *stat);
ZOOAPI int zoo_create2_ttl(zhandle_t *zh, const char *path, const char *value,
                           int valuelen, const struct ACL_vector *acl, int mode,
                           int64_t ttl, char *path_buffer, int path_buffer_len,
                           struct Stat *stat);
ZOOAPI int zoo_delete(zhandle_t *zh, const char *path, int version);
ZOOAPI int zoo_exists(zhandle_t *zh, const char *path, int watch,
                      struct Stat *stat);
ZOOAPI int zoo_wexists(zhandle_t *zh, const char *path, watcher_fn watcher,
                       void *watcherCtx, struct Stat *stat);

/* Read a znode's data. On input, *buffer_len is the capacity of buffer. On
 * output, it is the number of bytes copied, or -1 if the data is null. Data
 * that does not fit is truncated. */
ZOOAPI int zoo_get(zhandle_t *zh, const char *path, int watch, char *buffer,
                   int *buffer_len, struct Stat *stat);
ZOOAPI int zoo_wget(zhandle_t *zh, const char *path, watcher_fn watcher,
                    void *watcherCtx, char *buffer, int *buffer_len,
                    struct Stat *stat);
ZOOAPI int zoo_getconfig(zhandle_t *zh, int watch, char *buffer,
                         int *buffer_len, struct Stat *stat);
ZOOAPI int zoo_wgetconfig(zhandle_t *zh, watcher_fn watcher, void *watcherCtx,
                          char *buffer, int *buffer_len, struct Stat *stat);
ZOOAPI int zoo_reconfig(zhandle_t *zh, const char *joining, const char *leaving,
                        const char *members, int64_t version, char *buffer,
                        int *buffer_len, struct Stat *stat);
ZOOAPI int zoo_set(zhandle_t *zh, const char *path, const char *buffer,
                   int buflen, int version);
ZOOAPI int zoo_set2(zhandle_t *zh, const char *path, const char *buffer,
                    int buflen, int version, struct Stat *stat);
ZOOAPI int zoo_get_children(zhandle_t *zh, const char *path, int watch,
                            struct String_vector *strings);
ZOOAPI int zoo_wget_children(zhandle_t *zh, const char *path,
                             watcher_fn watcher, void *watcherCtx,
                             struct String_vector *strings);
ZOOAPI int zoo_get_children2(zhandle_t *zh, const char *path, int watch,
                             struct String_vector *strings, struct Stat *stat);
ZOOAPI int zoo_wget_children2(zhandle_t *zh, const char *path,
                              watcher_fn watcher, void *watcherCtx,
                              struct String_vector *strings, struct Stat *stat);
ZOOAPI int zoo_get_acl(zhandle_t *zh, const char *path, struct ACL_vector *acl,
                       struct Stat *stat);
ZOOAPI int zoo_set_acl(zhandle_t *zh, const char *path, int version,
                       const struct ACL_vector *acl);
ZOOAPI int zoo_multi(zhandle_t *zh, int count, const zoo_op_t *ops,
                     zoo_op_result_t *results);
ZOOAPI int zoo_remove_watches(zhandle_t *zh, const char *path,
                              ZooWatcherType wtype, watcher_fn watcher,
                              void *watcherCtx, int local);
#endif

#ifdef __cplusplus
}
#endif

#endif
