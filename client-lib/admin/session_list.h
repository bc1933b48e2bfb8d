/* The sessions of an ensemble, put together from its servers' reports. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_SESSION_LIST_H
#define CORRAL_CLIENT_LIB_ADMIN_SESSION_LIST_H

#include "client-lib/admin/reports.h"

struct json;
struct cJSON;

enum { SESSION_UNKNOWN = -1 };

struct listed_session {
    int64_t id;
    /* The server that its client is connected to; NULL: none, or unknown. */
    const char *server;
    /* Its last server did not answer, so that its client may be connected. */
    bool maybe_connected;
    bool local;          /* only that server knows it */
    const char *address; /* of its client; NULL: not connected */
    int64_t port;        /* likewise; SESSION_UNKNOWN */
    char *who;           /* identities, as "digest:bob sasl:x"; "": none */
    int64_t timeout_ms, ephemerals;
    /* Of a connected one; otherwise SESSION_UNKNOWN. */
    int64_t watches, connected_ms, heard_ms;
    /* Until it expires, if its client does not return; SESSION_UNKNOWN: it is
     * connected, or no server knows. */
    int64_t ends_ms;
    const struct cJSON *ids;
};

struct session_list {
    struct reports reports;
    struct listed_session *items; /* by id; without those that asked */
    size_t count;
    struct cJSON **parsed; /* what the items point to */
    size_t parsed_count;
    /* All servers have answered. Without the leader's answer the sessions that
     * are not connected are missing. */
    bool whole;
};

/* Reads an id in hexadecimal, with or without 0x. */
bool session_id_parse(const char *text, int64_t *id);
/* Makes the list from reports by ZK_OP_SESSIONS, and takes them over. */
void session_list_make(struct reports *reports, struct session_list *list);
void session_list_finish(struct session_list *list);
/* Adds where its client is, and who it is, to an object. NULL: not known. */
void session_list_client_json(const struct listed_session *session,
                              struct json *json);
/* Adds an object to a list. */
void session_list_json(const struct listed_session *session, struct json *json);

#endif
