/* Error codes for runtime failures that a correct program must expect and
 * handle.
 *
 * A function that can fail returns 0 on success or a negative ERR_* code.
 * ZooKeeper's result codes for clients, such as "no node" or "bad version", are
 * not errors in this sense. They are defined by enum zk_code in
 * proto/client_op.h. */
#ifndef CORRAL_BASE_ERR_H
#define CORRAL_BASE_ERR_H

#define ERR_MAP(X)                                    \
    X(ERR_IO, -1, "I/O error")                        \
    X(ERR_CORRUPT, -2, "data is corrupt")             \
    X(ERR_MALFORMED, -3, "malformed data")            \
    X(ERR_TOO_BIG, -4, "configured limit exceeded")   \
    X(ERR_NOT_FOUND, -5, "not found")                 \
    X(ERR_BUSY, -6, "queue is full, try again later") \
    X(ERR_CLOSED, -7, "closed")                       \
    X(ERR_INVALID, -8, "invalid argument or setting")

enum err {
    ERR_OK = 0,
#define X(name, value, text) name = (value),
    ERR_MAP(X)
#undef X
};

/* Returns a static description of an error code, or "unknown error" if the code
 * is not defined. */
const char *err_text(int err);

#endif
