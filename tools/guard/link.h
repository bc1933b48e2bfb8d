/* One connection of the program, or one that the relay needs to end a session.
 * Its socket to the server may outlive the client's: as long as the server
 * keeps that open, nobody else has taken the session over. */
#ifndef CORRAL_TOOLS_GUARD_LINK_H
#define CORRAL_TOOLS_GUARD_LINK_H

#include "base/list.h"
#include "client-lib/guard/state_file.h"
#include "tools/guard/dial.h"
#include "tools/guard/endpoint.h"
#include "tools/guard/login.h"

enum link_phase {
    LINK_BEGINS,  /* reads the client's first bytes */
    LINK_DIALS,   /* waits for a server */
    LINK_GREETS,  /* with credentials: waits for the handshake's answer, logs in
                   */
    LINK_PASSES,  /* bytes go both ways */
    LINK_HELD,    /* the client is gone; the server may not know it */
    LINK_ASKS,    /* the server has hung up: is it still there? */
    LINK_RESUMES, /* without a client: waits for the handshake's answer */
    LINK_TESTS,   /* has asked the leader whether the session is still ours */
    LINK_CLOSES   /* has closed the session */
};

/* What all links of a relay share. */
struct links {
    struct list all;
    struct event_base *base;
    struct servers *servers;
    struct state *state;
    const struct credentials *credentials;
    struct event *changed; /* active after a link has changed its phase */
    struct event *save;    /* a timer for links_save() */
    uint8_t *chunk;        /* of LINK_CHUNK bytes, for what passes */
    bool save_failed;
};

#define LINK_CHUNK ((size_t)64 * 1024)

struct link {
    struct list link; /* links->all */
    struct links *links;
    enum link_phase phase;
    struct half client, server;
    struct dial *dial;
    size_t server_index;
    struct buf first;          /* what came before the server could take it */
    struct relay_login *login; /* NULL: none is in progress */
    struct buf answer;         /* to the handshake, while it is held back */
    bool raw;         /* a four-letter word, or TLS: nothing to understand */
    bool asks_role;   /* the word is isro */
    bool closing;     /* the client has closed the session itself */
    uint64_t asked;   /* the session that the client wants to resume, or 0 */
    uint64_t session; /* 0: none, or not known yet */
    int32_t timeout_ms;
    struct event *timer;
};

/* Writes the file. */
void links_save(struct links *links);
/* fd: taken. */
void link_create(struct links *links, int fd);
/* Resumes a session of the file and closes it. If no server gives it back, the
 * link ends after a while, and the session stays in the file. */
void link_resume(struct links *links, const struct saved_session *session);
/* For a link that is LINK_HELD: closes the session if it is still ours. */
void link_end(struct link *link);
void link_destroy(struct link *link);
struct link *link_find(const struct links *links, uint64_t session);

#endif
