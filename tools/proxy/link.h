/* A link is one relayed connection of the application, or a connection that
 * the relay opens itself to close a session. The server side of a link can
 * outlive the client side. As long as the server keeps that socket open, no
 * other client has taken over the session. */
#ifndef CORRAL_TOOLS_PROXY_LINK_H
#define CORRAL_TOOLS_PROXY_LINK_H

#include "tools/proxy/connector.h"
#include "tools/proxy/dial.h"
#include "tools/proxy/endpoint.h"
#include "tools/proxy/links.h"

enum link_phase {
    LINK_NEW,            /* reading the client's first bytes */
    LINK_CONNECTING,     /* waiting for the connector */
    LINK_RELAYING,       /* relaying, or moving the session to another server */
    LINK_DRAINED,        /* waiting for the client to read its last replies */
    LINK_HELD,           /* the client has left; the session is kept open */
    LINK_PROBING_SERVER, /* probing a server that has closed the connection */
    LINK_RESUMING,       /* resuming a session, without a client, to close it */
    LINK_CHECKING_OWNER, /* checking that the session has not moved */
    LINK_CLOSING         /* waiting for the reply to closeSession */
};

struct link {
    struct list link; /* entry in links->all */
    struct links *links;
    enum link_phase phase;
    struct endpoint client, server;
    struct endpoint_events server_events;
    struct connector *connector; /* the search for a server, or NULL */
    struct host_address address; /* the address of the latest server */
    struct dial *probe;          /* used in phase LINK_PROBING_SERVER */
    struct buf first;            /* client data that is not yet forwarded */
    /* The client sent a four-letter command or TLS, which is relayed without
     * parsing. */
    bool raw;
    /* Handles the relayed bytes while a client that is not raw is connected. */
    struct mediator *mediator;
    int64_t mediator_due_ms; /* the time for which the timer is set, or 0 */
    struct monitor *monitor; /* exists together with the mediator */
    struct wakeup wakeup;
    bool is_isro;    /* the four-letter command is "isro" */
    bool may_resume; /* after a timeout, another server can close the session */
    bool closing;    /* the client has closed the session itself */
    uint64_t requested_session; /* the session that the client wants to resume,
                                   or 0 */
    uint64_t session; /* session ID, or 0 if there is none or it is unknown */
    int32_t timeout_ms;
    struct event *timer;
};

/* Creates a link without any connection. See opening.h. */
struct link *link_allocate(struct links *links, enum link_phase phase);
void link_set_phase(struct link *link, enum link_phase phase);
/* Forwards the handshake reply and the client's buffered input, and continues
 * to relay. May destroy the link. */
void link_start_relaying(struct link *link,
                         const struct connector_result *result);
/* Performs the actions that the mediator wants. May destroy the link. */
void link_poll(struct link *link);
/* Forwards no more requests, and destroys the link once the client has received
 * the replies to the earlier requests. */
void link_drain(struct link *link);
/* Sends closeSession, and destroys the link after the reply. */
void link_close_session(struct link *link);
/* Removes the link's session from the state file and destroys the link. Used
 * when the session has ended, has moved or is abandoned. */
void link_drop_session(struct link *link);
/* Closes the session of a link in phase LINK_HELD, unless another client has
 * taken it over. */
void link_close_held_session(struct link *link);
/* Closes all but the newest server connections of departed clients, to make
 * room for a new connection. A held connection is the only safe way to close a
 * session on some servers, so it is not given up earlier. */
void link_limit_held_connections(const struct links *links);
void link_destroy(struct link *link);
struct link *link_find(const struct links *links, uint64_t session);

#endif
