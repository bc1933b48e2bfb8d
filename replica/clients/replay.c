/* Handles replay requests. resume.h describes the design. */
#include "base/check.h"
#include "replica/replica_internal.h"
#include "znode/acl_table.h"

/* A client resends its requests within this time after a replay. */
#define RESENDS_MS 1000
/* The number of records or events that are skipped for one unit of budget. */
#define SKIPS_PER_UNIT 16
/* The most unreadable subtrees that the watches of one replay may overlap. */
#define DENIED_SUBTREES_MAX 64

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
    if (replay->has_watches && replay_is_stale(&r->resume, replay)) {
        conn_close(r, conn, "a subtree ACL changed during the replay");
        return FRAME_HANDLED;
    }
    if (replay->has_watches && conn->receives_positions &&
        !assume_withheld_events(r, conn)) {
        return conn_wait(r, conn, WAIT_CPU);
    }
    if (replay->denied_subtrees > DENIED_SUBTREES_MAX) {
        resume_notify(r, conn, RESUME_GAP);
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
