/* Handles resume and replay requests. resume.h describes the design. */
#include "base/check.h"
#include "base/mem.h"
#include "replica/replica_internal.h"
#include "znode/acl_table.h"

/* A client may ask for less after a refusal, but each request costs a search.
 */
#define REQUESTS_MAX 3
/* The positions of idle clients with persistent watches are updated at this
 * interval, so that the other servers can replay from there even if they have
 * a short buffer. With many such clients, each gets fewer updates. */
#define POSITIONS_INTERVAL_MS 200
#define POSITIONS_AT_ONCE 200
/* A client resends its requests within this time after a replay. */
#define RESENDS_MS 1000
/* The number of records or events that are skipped for one unit of budget. */
#define SKIPS_PER_UNIT 16
/* The most unreadable subtrees that the watches of one replay may overlap. */
#define DENIED_SUBTREES_MAX 64

/* The state of a connection between its resume and replay requests. */
struct replay {
    struct replay_cursor cursor;
    /* The offset and index of the next event in the record at the cursor. */
    size_t event_offset;
    int32_t event_index;
    bool events; /* True if the events after `position` are replayed. */
    struct resume_position position;
    /* The results between these zxids are replayed, excluding the first. */
    zxid_t results_after, results_until;
    /* The common prefix of the watched paths, which rules out most events. */
    struct buf prefix;
    bool has_watches;
    unsigned skips;
    /* The progress of assume_withheld_events(). The link remains valid, because
     * a change to a subtree ACL ends the replay. */
    struct map_link *last_fence;
    size_t denied_subtrees;
};

void resume_init(struct replica *r)
{
    ring_init(&r->resume.watchers, sizeof(uint64_t));
    ring_init(&r->resume.recipients, sizeof(uint64_t));
}

void resume_deinit(struct replica *r)
{
    ring_deinit(&r->resume.watchers);
    ring_deinit(&r->resume.recipients);
}

void resume_free_replay(struct conn *conn)
{
    if (conn->replay != NULL) {
        buf_deinit(&conn->replay->prefix);
        mem_free(conn->replay);
        conn->replay = NULL;
    }
}

/* ---- Notices ---- */

static void send_notice(struct replica *r, struct conn *conn,
                        enum resume_notice notice)
{
    /* A refusal has no zxid, because the client has not restored its watches
     * yet and must not take the zxid as seen. */
    buf_clear(&r->scratch);
    resume_notice_encode(notice, conn->resumable ? r->zxid_delivered : 0,
                         &r->scratch);
    reply_send_packet(r, conn, buf_bytes(&r->scratch));
}

void resume_notify(struct replica *r, struct conn *conn,
                   enum resume_notice notice)
{
    /* Before the replay, earlier writes may have unreported results. */
    if (notice == RESUME_DRAINED ? conn_tracks_position(conn)
                                 : conn->resumable) {
        send_notice(r, conn, notice);
    }
}

void resume_on_persistent_watch(struct replica *r, struct conn *conn)
{
    if (conn->resumable && !conn->receives_positions) {
        conn->receives_positions = true;
        *(uint64_t *)ring_push(&r->resume.watchers) = conn_id(conn);
    }
}

void resume_on_first_event(struct replica *r, struct conn *conn)
{
    if (r->delivery.result.unordered && conn->receives_positions &&
        conn_tracks_position(conn)) {
        *(uint64_t *)ring_push(&r->resume.recipients) = conn_id(conn);
    }
}

bool resume_end_events(struct replica *r)
{
    struct ring *recipients = &r->resume.recipients;

    for (; recipients->count > 0; ring_pop(recipients)) {
        struct conn *conn = conn_find(r, *(uint64_t *)ring_at(recipients, 0));

        if (budget_exhausted(&r->budget)) {
            return false;
        }
        budget_charge(&r->budget, COST_EVENT);
        if (conn != NULL) {
            conn->position_is_partial = false;
            buf_clear(&r->scratch);
            resume_notice_encode(RESUME_POSITION, r->delivery.zxid,
                                 &r->scratch);
            packet_send_copy(r, conn, buf_bytes(&r->scratch));
        }
    }
    return true;
}

void resume_tick(struct replica *r)
{
    struct ring *watchers = &r->resume.watchers;
    size_t turns = POSITIONS_AT_ONCE;

    if (r->now_ms < r->resume.positions_due_ms) {
        return;
    }
    r->resume.positions_due_ms = r->now_ms + POSITIONS_INTERVAL_MS;
    for (size_t left = watchers->count; left > 0 && turns > 0; left--) {
        struct conn *conn = conn_find(r, *(uint64_t *)ring_at(watchers, 0));

        ring_pop(watchers);
        if (conn == NULL) {
            continue;
        }
        turns--;
        *(uint64_t *)ring_push(watchers) = conn_id(conn);
        if (conn->replay == NULL && !conn_awaits_events(r, conn) &&
            (conn->zxid_sent < r->zxid_delivered ||
             conn->position_is_partial) &&
            conn->output < r->config.output_mark) {
            conn->position_is_partial = false;
            send_notice(r, conn, RESUME_POSITION);
        }
    }
}

/* ---- The resume request ---- */

/* Events are checked against the current subtree ACLs, so the check is wrong
 * for an event that precedes a change to them. */
static bool fences_changed_since(const struct replica *r,
                                 const struct replay *replay)
{
    return r->resume.zxid_fences > replay->position.zxid;
}

/* Returns true if the session could have watched every transaction after zxid.
 * An event is checked against the ACL of its time, so a new session must not
 * learn of the changes that an ACL has hidden since. The age of a local session
 * is unknown. */
static bool session_existed_at(const struct conn *conn, zxid_t zxid)
{
    return !conn_is_local(conn) &&
           zxid >= session_created_at_zxid(conn->session);
}

/* Returns false if the client needs events that cannot be replayed. A client
 * with only standard watches gets a replay if that is cheap. */
static bool plan_events(struct replica *r, const struct conn *conn,
                        const struct resume_request *request,
                        struct replay *replay)
{
    bool required = (request->flags & RESUME_EXACT_EVENTS) != 0;
    bool within_txn = request->position.events != RESUME_ALL_EVENTS;
    zxid_t complete = request->position.zxid - (within_txn ? 1 : 0);
    struct replay_cursor cursor;

    replay->position = request->position;
    replay->events = (required || (request->flags & RESUME_EVENTS) != 0) &&
                     !fences_changed_since(r, replay) &&
                     session_existed_at(conn, complete) &&
                     replay_buffer_seek(r, complete, &cursor) &&
                     !(within_txn && replay_buffer_is_unordered(
                                         r, cursor, request->position.zxid)) &&
                     (required || replay_buffer_is_near_end(r, &cursor));
    if (replay->events) {
        replay->cursor = cursor;
        r->resume.marks[RESUME_MARK_WITHIN_TXN] += within_txn ? 1 : 0;
    }
    return replay->events || !required;
}

/* Returns false if the client needs results that cannot be replayed. */
static bool plan_results(struct replica *r, const struct conn *conn,
                         const struct resume_request *request,
                         struct replay *replay)
{
    zxid_t created = session_created_at_zxid(conn->session);
    zxid_t after = request->writes_after;

    if ((request->flags & RESUME_RESULTS) == 0) {
        return true;
    }
    /* The buffer has no results from the time when a session was local. */
    if (conn_is_local(conn) ||
        (after < created && session_id_is_local(conn->session_id))) {
        return false;
    }
    replay->results_after = after > created ? after : created;
    replay->results_until = session_last_write(conn->session)->zxid;
    return after <= r->zxid_delivered &&
           replay_buffer_seek_results(r, conn->session, replay->results_after,
                                      &replay->cursor);
}

static enum resume_notice begin_replay(struct replica *r, struct conn *conn,
                                       const struct resume_request *request)
{
    struct replay replay = {.cursor.zxid = r->zxid_delivered};
    bool has_events = plan_events(r, conn, request, &replay);

    if (!plan_results(r, conn, request, &replay)) {
        r->resume.marks[RESUME_MARK_LACKS_RESULTS]++;
        return RESUME_LACKS_RESULTS;
    }
    if (!has_events) {
        r->resume.marks[RESUME_MARK_LACKS_EVENTS]++;
        return RESUME_LACKS_EVENTS;
    }
    conn->replay = MEM_NEW(struct replay);
    *conn->replay = replay;
    conn->earlier_attempts =
        (uint8_t)min_size((uint32_t)request->attempts, RESUME_ATTEMPTS_MAX - 1);
    return RESUME_ACCEPTED;
}

/* While there is no leader, assume that the next leader is recent enough. */
static bool leader_supports_resume(const struct replica *r)
{
    return leader_supports_version(r, PEER_VERSION_RESUME) &&
           (r->role.leading || r->status.version == 0 ||
            r->status.version >= PEER_VERSION_RESUME);
}

bool resume_handle_request(struct replica *r, struct conn *conn,
                           const struct client_frame *frame)
{
    enum resume_notice notice = RESUME_ACCEPTED;
    struct resume_request request;

    if (conn->state != CONN_OPEN || conn->resumable ||
        conn->resume_requests == REQUESTS_MAX || r->config.replay_bytes == 0 ||
        !leader_supports_resume(r) ||
        resume_request_decode(frame->bytes, &request) != 0) {
        return false;
    }
    conn->resume_requests++;
    if ((request.flags & RESUME_RESTORE) != 0) {
        notice = begin_replay(r, conn, &request);
    }
    conn->resumable = notice == RESUME_ACCEPTED;
    send_notice(r, conn, notice);
    return true;
}

bool resume_restore_watch(struct replica *r, struct conn *conn,
                          enum watch_kind kind, struct slice path)
{
    struct replay *replay = conn->replay;
    size_t common = 0;

    if (replay == NULL || !replay->events) {
        return false;
    }
    watch_add(r->watches, kind, path, conn_id(conn));
    watch_suspend_conn(r->watches, conn_id(conn), true);
    if (!replay->has_watches) {
        replay->has_watches = true;
        buf_append(&replay->prefix, path);
    }
    while (common < min_size(replay->prefix.len, path.len) &&
           replay->prefix.data[common] == path.ptr[common]) {
        common++;
    }
    replay->prefix.len = common;
    return true;
}

/* ---- The replay request ---- */

static void count_skip(struct replica *r, struct replay *replay)
{
    budget_charge(&r->budget, ++replay->skips % SKIPS_PER_UNIT == 0 ? 1 : 0);
}

static bool must_pause(const struct replica *r, const struct conn *conn)
{
    return budget_exhausted(&r->budget) ||
           conn->output >= r->config.output_mark;
}

/* Sends an event if it triggers a watch, with the same permission checks as for
 * a new event. */
static void replay_event(struct replica *r, struct conn *conn, zxid_t zxid,
                         const struct replay_event *event)
{
    struct replay *replay = conn->replay;
    struct slice path = slice_make(event + 1, event->path_len);
    enum zk_event_type type = (enum zk_event_type)event->type;
    size_t size = client_event_size(path) + RESUME_EVENT_INDEX_SIZE;
    uint8_t *packet;
    bool one_shot;

    if (!slice_starts_with(path, buf_bytes(&replay->prefix))) {
        return;
    }
    budget_charge(&r->budget, COST_EVENT);
    budget_charge_path(&r->budget, path.len);
    if (!watch_fire_for_conn(r->watches, type, path, conn_id(conn), r->arena,
                             &one_shot) ||
        (event->acl != NULL && !r->config.skip_acl &&
         !acl_entry_allows(event->acl, ZK_PERM_READ, conn->auth.items,
                           conn->auth.count, &r->budget))) {
        return;
    }
    if (!fence_authorize_read(r, conn, path)) {
        missed_events_withhold(r, conn, type, path, one_shot);
        return;
    }
    packet = packet_alloc(r, size);
    resume_event_write(type, zxid, path, replay->event_index, packet);
    packet_send(r, conn, slice_make(packet, size));
    r->resume.marks[RESUME_MARK_EVENT]++;
}

/* Returns false if the replay must pause before the end of the record. */
static bool replay_record(struct replica *r, struct conn *conn,
                          const struct replay_record *record)
{
    struct replay *replay = conn->replay;
    const struct resume_position *seen = &replay->position;

    while (replay->has_watches && record->zxid >= seen->zxid &&
           replay->event_offset < record->events_size) {
        const struct replay_event *event =
            replay_record_event(record, replay->event_offset);

        if (must_pause(r, conn)) {
            return false;
        }
        if (record->zxid > seen->zxid || replay->event_index >= seen->events) {
            replay_event(r, conn, record->zxid, event);
        }
        count_skip(r, replay);
        replay->event_offset += replay_event_size(event->path_len);
        replay->event_index++;
    }
    if (record->session_id == conn->session_id &&
        record->zxid > replay->results_after &&
        record->zxid <= replay->results_until) {
        budget_charge(&r->budget, COST_EVENT);
        packet_send_copy(r, conn, replay_record_result(record));
        r->resume.marks[RESUME_MARK_RESULT]++;
    }
    count_skip(r, replay);
    replay->event_offset = 0;
    replay->event_index = 0;
    return true;
}

static bool is_complete(const struct replica *r, const struct replay *replay)
{
    return replay->cursor.zxid >=
           (replay->has_watches ? r->zxid_delivered : replay->results_until);
}

/* The previous server may have withheld events of a recursive watch because of
 * a subtree ACL, in which case the client must learn of the gap when it regains
 * access (missed_events.h). Assume so for every subtree that the client watches
 * and cannot read. Returns false if the budget is exhausted first. */
static bool assume_withheld_events(struct replica *r, const struct conn *conn)
{
    const struct map *fences = &r->fences.table->by_path;
    struct replay *replay = conn->replay;
    struct map_link *link = replay->last_fence == NULL
                                ? map_first(fences)
                                : map_next(fences, replay->last_fence);
    bool one_shot;

    for (; link != NULL && replay->denied_subtrees <= DENIED_SUBTREES_MAX;
         link = map_next(fences, link)) {
        struct slice path = fence_path(MAP_ENTRY(link, struct fence, link));

        if (budget_exhausted(&r->budget)) {
            return false;
        }
        budget_charge(&r->budget, COST_EVENT);
        budget_charge_path(&r->budget, path.len);
        replay->last_fence = link;
        if (!fence_permits(r, conn, path, ZK_PERM_READ) &&
            watch_fire_for_conn(r->watches, ZK_EVENT_DATA_CHANGED, path,
                                conn_id(conn), r->arena, &one_shot)) {
            replay->denied_subtrees++;
            missed_events_withhold(r, conn, ZK_EVENT_DATA_CHANGED, path, false);
        }
    }
    return true;
}

static void finish_replay(struct replica *r, struct conn *conn,
                          const struct client_frame *frame)
{
    struct client_reply reply = {.xid = frame->header.xid,
                                 .op = ZK_OP_REPLAY,
                                 .zxid = r->zxid_delivered};

    conn->resends_end_ms = r->now_ms + RESENDS_MS;
    resume_free_replay(conn);
    watch_suspend_conn(r->watches, conn_id(conn), false);
    replies_send_in_order(r, conn, &reply, frame->received_ms);
}

enum frame_outcome resume_replay(struct replica *r, struct conn *conn,
                                 const struct client_frame *frame)
{
    struct replay *replay = conn->replay;

    if (replay == NULL) {
        replies_send_error(r, conn, frame, ZK_BAD_ARGUMENTS);
        return FRAME_HANDLED;
    }
    if (!conn_reply_queue_is_empty(conn)) {
        return conn_wait(r, conn, WAIT_CONNECTION); /* Wait for setWatches. */
    }
    if (replay->has_watches && fences_changed_since(r, replay)) {
        conn_close(r, conn, "a subtree ACL changed during the replay");
        return FRAME_HANDLED;
    }
    if (replay->has_watches && conn->receives_positions &&
        !assume_withheld_events(r, conn)) {
        return conn_wait(r, conn, WAIT_CPU);
    }
    if (replay->denied_subtrees > DENIED_SUBTREES_MAX) {
        send_notice(r, conn, RESUME_GAP);
        conn_close(r, conn, "the client watches too many unreadable subtrees");
        return FRAME_HANDLED;
    }
    while (!is_complete(r, replay)) {
        const struct replay_record *record;

        if (replay->cursor.zxid < r->replay.floor) {
            conn_close(r, conn, "the replay fell behind the replay buffer");
            return FRAME_HANDLED;
        }
        record = replay_buffer_read(r, &replay->cursor);
        CHECK(record != NULL);
        if (must_pause(r, conn) || !replay_record(r, conn, record)) {
            return conn_wait(r, conn, WAIT_CPU);
        }
        replay_cursor_advance(&replay->cursor, record);
    }
    finish_replay(r, conn, frame);
    return FRAME_HANDLED;
}
