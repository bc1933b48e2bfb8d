/* Produces the sessions report, one page at a time. It has a line of JSON for
 * each session that is connected to this server. On the leader, it also lists
 * all other sessions. */
#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "proto/server_id.h"
#include "replica/read/report.h"
#include "replica/replica_internal.h"

/* The limit on the total length of the identities reported for a session,
 * because a client can have many long ones. */
#define IDS_BYTES_MAX ((size_t)512)
/* The cost of formatting a line, relative to skipping one session. */
#define COST_LINE 8
/* The cursor holds the IDs of up to this many sessions from the page. The next
 * page continues after the latest of them that still exists. */
#define CURSOR_IDS 8
#define CURSOR_SIZE (1 + CURSOR_IDS * 20)

/* The position of a page in the session tables. */
struct session_scan {
    const struct session_table *table;
    struct session *at; /* The last session visited, or NULL at the start. */
    uint64_t cursor_ids[CURSOR_IDS];
    size_t cursor_ids_count;
    size_t visits;
};

/* Positions the scan at a cursor. Returns false if the cursor is invalid or
 * none of its sessions exists any longer. */
static bool seek_to_cursor(const struct replica *r, struct slice after,
                           struct session_scan *scan)
{
    char text[CURSOR_SIZE + 1];
    const char *rest = text;

    scan->table = r->sessions;
    if (after.len == 0 || after.len > CURSOR_SIZE) {
        return after.len == 0;
    }
    memcpy(text, after.ptr, after.len);
    text[after.len] = '\0';
    if (*rest++ == 'l') {
        scan->table = r->locals;
    }
    if (*rest == '\0') {
        return true; /* A cursor without IDs means the start of the table. */
    }
    while (rest != NULL && scan->at == NULL) {
        uint64_t id;

        if (sscanf(rest, ",%" SCNx64, &id) != 1) {
            return false;
        }
        scan->at = session_find(scan->table, id);
        rest = strchr(rest + 1, ',');
    }
    return scan->at != NULL;
}

/* Returns the cursor for the next page, which lists the latest session first.
 * It is allocated in r->arena. */
static struct slice format_cursor(const struct replica *r,
                                  const struct session_scan *scan)
{
    char *text = ARENA_NEW(r->arena, char, CURSOR_SIZE + 1);
    size_t len = 0;

    text[len++] = scan->table == r->locals ? 'l' : 'g';
    for (size_t i = scan->cursor_ids_count; i > 0; i--) {
        len += (size_t)snprintf(text + len, CURSOR_SIZE + 1 - len,
                                ",0x%" PRIx64, scan->cursor_ids[i - 1]);
    }
    return slice_make(text, len);
}

/* Records the current session as the latest entry of the page's cursor.
 * Normally this overwrites the previous entry, but once per `every` sessions a
 * new entry is started, so that the cursor holds IDs from across the page. */
static void record_cursor_entry(struct session_scan *scan, size_t every)
{
    if (scan->cursor_ids_count == 0 ||
        (scan->visits % every == 0 && scan->cursor_ids_count < CURSOR_IDS)) {
        scan->cursor_ids_count++;
    }
    scan->cursor_ids[scan->cursor_ids_count - 1] = session_id(scan->at);
    scan->visits++;
}

static void put_connection(const struct replica *r, const struct conn *conn,
                           struct json *json)
{
    int64_t connected_ms = r->wall_ms - conn->counts.established_wall_ms;
    struct slice address = {0};
    size_t remaining = IDS_BYTES_MAX;

    /* Clamp to 0, because the wall clock may have been set back. */
    connected_ms = connected_ms < 0 ? 0 : connected_ms;
    json_open(json, "ids", '[');
    for (size_t i = 0; i < conn->auth.count; i++) {
        const struct zk_auth *auth = &conn->auth.items[i];
        struct slice user = auth_user_name(auth);

        if (slice_equal_text(auth->scheme, "ip")) {
            address = auth->id;
            continue;
        }
        if (remaining <= auth->scheme.len) {
            continue;
        }
        remaining -= auth->scheme.len;
        user.len = min_size(user.len, remaining);
        remaining -= user.len;
        json_open(json, NULL, '{');
        json_slice(json, "scheme", auth->scheme);
        json_slice(json, "id", user);
        json_close(json, '}');
    }
    json_close(json, ']');
    json_slice(json, "address", address);
    json_int(json, "port", conn->port);
    json_int(json, "watches",
             (int64_t)watch_count_for_conn(r->watches, conn_id(conn)));
    json_int(json, "connected_ms", connected_ms);
    /* The last reply shows when the client was last heard from, because every
     * request and ping is answered. */
    json_int(json, "heard_ms",
             conn->counts.last_response_ms == 0
                 ? connected_ms
                 : r->now_ms - conn->counts.last_response_ms);
}

static void put_session(const struct replica *r,
                        const struct session_scan *scan,
                        const struct conn *conn, struct buf *out)
{
    struct json json = {.out = out};
    const struct session *session = scan->at;
    uint64_t id = session_id(session);
    int64_t deadline_ms = session_deadline_ms(session);
    char text[24];

    (void)snprintf(text, sizeof(text), "0x%" PRIx64, id);
    json_open(&json, NULL, '{');
    json_text(&json, "session", text);
    json_int(&json, "timeout_ms", session_timeout_ms(session));
    json_int(&json, "ephemerals", (int64_t)tree_ephemeral_count(r->tree, id));
    json_bool(&json, "local", scan->table == r->locals);
    if (conn != NULL) {
        put_connection(r, conn, &json);
    } else {
        json_int(&json, "owner",
                 (int64_t)server_number(session_owner(session)));
    }
    if (deadline_ms != 0) {
        json_int(&json, "ends_ms", deadline_ms - r->now_ms);
    }
    json_close(&json, '}');
    buf_append_text(out, "\n");
}

enum zk_code sessions_report(struct replica *r, struct report_page *page)
{
    size_t most = max_znodes_per_step(r) * 2, cost = 0;
    struct session_scan scan = {0};

    if (page->query.len > 0) {
        return ZK_BAD_ARGUMENTS;
    }
    if (!seek_to_cursor(r, page->after, &scan)) {
        /* The cursor is stale, so the client must start again. */
        return ZK_OPERATION_TIMEOUT;
    }
    while (cost < most && page->lines->len < page->bytes_max) {
        struct session *next = session_next(scan.table, scan.at);
        const struct conn *conn;

        if (next == NULL) {
            break;
        }
        scan.at = next;
        record_cursor_entry(&scan, most / CURSOR_IDS / COST_LINE + 1);
        conn = conn_find(r, session_conn(next));
        cost++;
        if (conn != NULL || r->role.leading) {
            put_session(r, &scan, conn, page->lines);
            cost += COST_LINE;
        }
    }
    budget_charge(&r->budget, r->config.slice_units / 2);
    if (session_next(scan.table, scan.at) != NULL) {
        page->next = format_cursor(r, &scan);
    } else if (scan.table == r->sessions && session_count(r->locals) > 0) {
        page->next = SLICE_LITERAL("l");
    }
    return ZK_OK;
}
