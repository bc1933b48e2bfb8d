/* The state that all links of a relay share, including the state file. */
#ifndef CORRAL_TOOLS_PROXY_LINKS_H
#define CORRAL_TOOLS_PROXY_LINKS_H

#include "base/list.h"
#include "client-lib/guard/state_file.h"
#include "proto/client.h"
#include "tools/proxy/login.h"
#include "tools/proxy/mediator.h"
#include "tools/proxy/servers.h"

#define LINKS_RECENT 1024

struct links {
    struct list all;
    struct event_base *base;
    struct wakeups *wakeups;
    struct servers *servers;
    /* NULL if the relay never closes sessions. */
    struct state *state;
    /* Without a state file, the last servers of recent sessions, indexed by
     * session ID. */
    struct saved_session recent[LINKS_RECENT];
    struct mediator_shared mediation;
    const struct credentials *credentials;
    struct event *changed; /* activated when a link changes its phase */
    struct event *save;    /* timer that calls links_save_state_file() */
    uint8_t *chunk;        /* read buffer of LINK_CHUNK bytes */
    bool save_failed;
};

#define LINK_CHUNK ((size_t)64 * 1024)

/* Writes the state file, which must exist. */
void links_save_state_file(struct links *links);
/* Returns the entry for a session, or NULL. */
struct saved_session *links_find_session(struct links *links, uint64_t id);
void links_add_session(struct links *links,
                       const struct saved_session *session);
/* Adds the session that a client is resuming, if the session is missing. */
void links_add_resumed_session(struct links *links,
                               const struct zk_connect_request *request);
void links_remove_session(struct links *links, uint64_t id);
/* Records the ID of a session's latest connection. If the reply to a resumption
 * is lost, the old ID makes it look like a transfer, and the session expires.
 */
void links_set_connection(struct links *links, uint64_t id,
                          uint64_t connection);

#endif
