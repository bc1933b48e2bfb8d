/* This header defines the result codes of libcorral. Applications only need to
 * include corral.h, which includes this header. */
#ifndef CORRAL_CODES_H
#define CORRAL_CODES_H

/* Lists each code as X(name, number, description). The numbers match
 * ZooKeeper's protocol and C client, except that numbers below -1000 are
 * specific to Corral. */
#define CORRAL_CODE_MAP(X)                                                     \
    X(CORRAL_OK, 0, "ok")                                                      \
    X(CORRAL_SYSTEM_ERROR, -1, "system error")                                 \
    X(CORRAL_RUNTIME_INCONSISTENCY, -2, "runtime inconsistency")               \
    X(CORRAL_DATA_INCONSISTENCY, -3, "data inconsistency")                     \
    X(CORRAL_CONNECTION_LOSS, -4, "connection loss")                           \
    X(CORRAL_MARSHALLING_ERROR, -5, "marshalling error")                       \
    X(CORRAL_UNIMPLEMENTED, -6, "operation not supported by the server")       \
    X(CORRAL_OPERATION_TIMEOUT, -7, "operation timeout")                       \
    X(CORRAL_BAD_ARGUMENTS, -8, "bad arguments")                               \
    X(CORRAL_INVALID_STATE, -9, "invalid state")                               \
    X(CORRAL_NEW_CONFIG_NO_QUORUM, -13, "the new configuration has no quorum") \
    X(CORRAL_RECONFIG_IN_PROGRESS, -14, "reconfiguration in progress")         \
    X(CORRAL_NO_NODE, -101, "no node")                                         \
    X(CORRAL_NO_AUTH, -102, "permission denied")                               \
    X(CORRAL_BAD_VERSION, -103, "bad version")                                 \
    X(CORRAL_NO_CHILDREN_FOR_EPHEMERALS, -108,                                 \
      "ephemeral znodes cannot have children")                                 \
    X(CORRAL_NODE_EXISTS, -110, "node exists")                                 \
    X(CORRAL_NOT_EMPTY, -111, "not empty")                                     \
    X(CORRAL_SESSION_EXPIRED, -112, "session expired")                         \
    X(CORRAL_INVALID_ACL, -114, "invalid ACL")                                 \
    X(CORRAL_AUTH_FAILED, -115, "authentication failed")                       \
    X(CORRAL_CLOSING, -116, "client is closing")                               \
    X(CORRAL_SESSION_MOVED, -118, "session moved")                             \
    X(CORRAL_NOT_READ_ONLY, -119, "server is read-only")                       \
    X(CORRAL_EPHEMERAL_ON_LOCAL_SESSION, -120,                                 \
      "a local session cannot create ephemeral znodes")                        \
    X(CORRAL_NO_WATCHER, -121, "no such watcher")                              \
    X(CORRAL_RECONFIG_DISABLED, -123, "reconfiguration is disabled")           \
    X(CORRAL_SESSION_CLOSED_REQUIRE_SASL, -124,                                \
      "the server requires SASL authentication")                               \
    X(CORRAL_QUOTA_EXCEEDED, -125, "quota exceeded")                           \
    X(CORRAL_THROTTLED, -127, "throttled")                                     \
    X(CORRAL_BUSY, -1001, "too many outstanding requests")                     \
    X(CORRAL_WOULD_DEADLOCK, -1002, "blocking call would deadlock")            \
    X(CORRAL_LOST, -1003, "lost ownership")                                    \
    X(CORRAL_REVOKED, -1004, "released at another client's request")           \
    X(CORRAL_HISTORY_UNKNOWN, -1005, "not covered by the retained history")    \
    X(CORRAL_HISTORY_OFF, -1006, "history is disabled on the server")          \
    X(CORRAL_INTERRUPTED, -1007, "interrupted")

enum corral_code {
#define X(name, number, text) name = (number),
    CORRAL_CODE_MAP(X)
#undef X
};

/* Receives a result code. */
typedef void corral_code_fn(void *arg, int code);

#endif
