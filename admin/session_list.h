/* Builds the list of all sessions in an ensemble from the reports of its
 * servers. */
#ifndef CORRAL_ADMIN_SESSION_LIST_H
#define CORRAL_ADMIN_SESSION_LIST_H

#include "admin/reports.h"

struct json;
struct cJSON;

enum { SESSION_UNKNOWN = -1 };

struct listed_session {
    int64_t id;
    /* The server to which the client is connected, or NULL if the client is
     * disconnected or the server is unknown. */
    const char *server;
    /* True if the session's last server did not reply, so the client may still
     * be connected to it. */
    bool maybe_connected;
    bool local; /* True for a local session, which only one server knows. */
    /* the client's IP address, or NULL if it is disconnected */
    const char *address;
    int64_t port; /* the client's port, or SESSION_UNKNOWN */
    /* the client's identities, such as "digest:bob sasl:x"; may be empty */
    char *who;
    int64_t timeout_ms, ephemerals;
    /* These fields are SESSION_UNKNOWN unless the client is connected. */
    int64_t watches, connected_ms, heard_ms;
    /* The time until the session expires unless its client reconnects.
     * SESSION_UNKNOWN if the client is connected or no server reported the
     * time. */
    int64_t ends_ms;
    const struct cJSON *ids;
};

struct session_list {
    struct reports reports;
    /* The sessions, sorted by ID. The temporary sessions that were opened to
     * query the servers are excluded. */
    struct listed_session *items;
    size_t count;
    /* the parsed JSON objects, which own the strings in items */
    struct cJSON **parsed;
    size_t parsed_count;
    /* True if all servers replied. If the leader did not reply, disconnected
     * sessions are missing from the list. */
    bool whole;
};

/* Parses a hexadecimal session ID with an optional "0x" prefix. Returns false
 * if the text is invalid or the ID is 0. */
bool session_id_parse(const char *text, int64_t *id);
/* Builds the list from the replies to ZK_OP_SESSIONS, and takes ownership of
 * reports. The caller must call session_list_deinit(). */
void session_list_from_reports(struct reports *reports,
                               struct session_list *list);
void session_list_deinit(struct session_list *list);
/* Writes the connection and the identities of the session's client to the
 * current JSON object. session is NULL if it is unknown. */
void listed_session_write_client_json(const struct listed_session *session,
                                      struct json *json);
/* Writes the session as an object in the current JSON array. */
void listed_session_write_json(const struct listed_session *session,
                               struct json *json);

#endif
