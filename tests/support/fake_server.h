/* An in-process mock server whose replies and failures are controlled by the
 * test. It produces faults that a real server cannot produce on demand.
 * Sessions are only numbers, and there is no data tree.
 *
 * The server has its own thread, which also runs the hooks. */
#ifndef CORRAL_TESTS_FAKE_SERVER_H
#define CORRAL_TESTS_FAKE_SERVER_H

#include "proto/client.h"

struct fake;

enum fake_does {
    FAKE_ANSWERS,
    FAKE_KEEPS_SILENT,
    FAKE_HANGS_UP,
    FAKE_REFUSES,    /* timeOut 0 in a handshake, otherwise error -115 */
    FAKE_READ_ONLY,  /* accepts the handshake as a read-only server */
    FAKE_MIXES_XIDS, /* replies with the wrong xid */
    FAKE_GARBLES,    /* sends a body that cannot be parsed */
    FAKE_TOO_LONG    /* sends a frame with a negative length */
};

/* A NULL hook is equivalent to one that returns FAKE_ANSWERS. */
struct fake_hooks {
    enum fake_does (*greeted)(void *arg, const struct client_connect *connect);
    enum fake_does (*asked)(void *arg, const struct client_request *request);
    void *arg;
    int timeout_ms;   /* 0 grants the requested session timeout */
    const char *isro; /* the reply to "isro", or NULL for no reply */
};

struct fake *fake_start(const struct fake_hooks *hooks);
void fake_stop(struct fake *fake);
/* Returns "127.0.0.1:PORT". */
const char *fake_hosts(const struct fake *fake);
/* fake_drop_all() closes all connections, and fake_tell() sends a watch event
 * for path to all clients. Any thread may call them. */
void fake_drop_all(struct fake *fake);
void fake_tell(struct fake *fake, int type, const char *path);

#endif
