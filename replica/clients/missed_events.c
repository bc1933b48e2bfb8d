/* Reports the changes that watches have missed. Each affected connection has a
 * backlog of notes, which are actions to perform when it regains read access.
 * See missed_events.h for the design. */
#include "replica/clients/missed_events.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "replica/replica_internal.h"

/* The maximum memory for deferred actions (struct note) per connection. Once
 * half of this limit or of missed_events_memory_max is used, only notes with
 * the action RECONNECT are added. */
#define CONN_BYTES_MAX ((size_t)128 * 1024)
#define CONNS_PER_TICK 256

enum action { SEND_EVENT, RESTORE_WATCH, RECONNECT };

/* An action to perform when the connection regains read access to the path. */
struct note {
    struct list link;
    enum action action;
    enum zk_event_type type; /* The event type, for SEND_EVENT. */
    enum watch_list which;   /* The kind of watch, for RESTORE_WATCH. */
    zxid_t zxid_seen;  /* The client's last seen zxid, for RESTORE_WATCH. */
    struct slice path; /* The bytes are stored directly after this struct. */
};

struct backlog {
    struct map_link link; /* Keyed by connection ID. */
    /* The deferred actions (struct note): those of type RECONNECT first, then
     * the others from oldest to newest. */
    struct list notes;
    size_t bytes;
    /* True if the connection must be closed after its other notes are
     * processed. */
    bool reconnect;
    /* The change counter of the subtree ACLs and the client's number of
     * credentials when this backlog was last checked. The connection can regain
     * access only if one of them changes. */
    uint64_t fence_changes;
    size_t auth_count;
};

static struct backlog *backlog_from_link(struct map_link *link)
{
    return link == NULL ? NULL : MAP_ENTRY(link, struct backlog, link);
}

static void drop_note(struct replica *r, struct backlog *backlog,
                      struct note *note)
{
    backlog->bytes -= sizeof(*note) + note->path.len;
    r->missed.bytes -= sizeof(*note) + note->path.len;
    list_remove(&note->link);
    mem_free(note);
}

static void drop_backlog(struct replica *r, struct backlog *backlog)
{
    LIST_EACH (&backlog->notes, at, after) {
        drop_note(r, backlog, LIST_ENTRY(at, struct note, link));
    }
    map_remove(&r->missed.by_conn, &backlog->link);
    mem_free(backlog);
}

void missed_events_init(struct replica *r, uint64_t hash_seed)
{
    map_init(&r->missed.by_conn, hash_seed);
}

void missed_events_deinit(struct replica *r)
{
    while (map_count(&r->missed.by_conn) > 0) {
        drop_backlog(r, backlog_from_link(map_first(&r->missed.by_conn)));
    }
    map_deinit(&r->missed.by_conn);
}

static struct backlog *find_or_add_backlog(struct replica *r,
                                           const struct conn *conn)
{
    struct backlog *backlog =
        backlog_from_link(map_find_number(&r->missed.by_conn, conn_id(conn)));

    if (backlog == NULL) {
        backlog = MEM_NEW(struct backlog);
        list_init(&backlog->notes);
        backlog->fence_changes = r->fences.table->changes;
        backlog->auth_count = conn->auth.count;
        map_add_number(&r->missed.by_conn, &backlog->link, conn_id(conn));
    }
    return backlog;
}

/* Returns the path of the innermost subtree ACL that refuses the read, or an
 * absent slice if the path is one that only the superuser may read. */
static struct slice find_denying_subtree(const struct replica *r,
                                         const struct conn *conn,
                                         struct slice path)
{
    struct fence_request request = {path, ZK_PERM_READ, conn->auth.items,
                                    conn->auth.count};
    struct slice found = {NULL, 0};
    const struct fence *fence;
    size_t at = 0;

    while ((fence = fences_next_covering(r->fences.table, path, &at)) != NULL) {
        if (!fence_allows(r->tree, fence, FENCE_ENFORCED, &request)) {
            found = fence_path(fence);
        }
    }
    return found;
}

static bool has_reconnect_note(struct replica *r, const struct backlog *backlog,
                               struct slice subtree)
{
    LIST_EACH (&backlog->notes, at, after) {
        const struct note *note = LIST_ENTRY(at, struct note, link);

        budget_charge(&r->budget, 1);
        if (note->action != RECONNECT) {
            break;
        }
        if (slice_equal(note->path, subtree)) {
            return true;
        }
    }
    return false;
}

static bool note_fits_limits(const struct replica *r,
                             const struct backlog *backlog, struct slice path,
                             size_t fraction)
{
    size_t size = sizeof(struct note) + path.len;

    return backlog->bytes + size <= CONN_BYTES_MAX / fraction &&
           r->missed.bytes + size <=
               r->config.missed_events_memory_max / fraction;
}

/* Adds a deferred action (a note) to the connection's backlog. If memory is
 * short, stores the action RECONNECT instead, because one reconnection makes up
 * for all events missed in the subtree. */
static void add_backlog_note(struct replica *r, const struct conn *conn,
                             struct note note, struct slice path)
{
    struct backlog *backlog = find_or_add_backlog(r, conn);
    struct note *copy;

    if (note.action == RECONNECT || !note_fits_limits(r, backlog, path, 2)) {
        note.action = RECONNECT;
        path = find_denying_subtree(r, conn, path);
        if (slice_is_absent(path) || !note_fits_limits(r, backlog, path, 1) ||
            has_reconnect_note(r, backlog, path)) {
            return;
        }
    }
    copy = mem_alloc(sizeof(*copy) + path.len);
    *copy = note;
    copy->path = slice_make(copy + 1, path.len);
    if (path.len > 0) {
        memcpy(copy + 1, path.ptr, path.len);
    }
    (note.action == RECONNECT ? list_push_front
                              : list_push_back)(&backlog->notes, &copy->link);
    backlog->bytes += sizeof(*copy) + path.len;
    r->missed.bytes += sizeof(*copy) + path.len;
}

void missed_events_withhold(struct replica *r, const struct conn *conn,
                            enum zk_event_type type, struct slice path,
                            bool one_shot)
{
    add_backlog_note(r, conn,
                     (struct note){.action = one_shot ? SEND_EVENT : RECONNECT,
                                   .type = type},
                     path);
}

/* Returns the enum zk_event_type that a watch would have reported since the
 * zxid `seen`, or 0 if no event was missed. */
static int missed_event_type(enum watch_list which, const struct znode *node,
                             int64_t seen)
{
    if (which == LIST_EXIST) {
        return node == NULL ? 0 : ZK_EVENT_CREATED;
    }
    if (node == NULL) {
        return ZK_EVENT_DELETED;
    }
    if (which == LIST_DATA) {
        return (int64_t)znode_mzxid(node) > seen ? ZK_EVENT_DATA_CHANGED : 0;
    }
    return (int64_t)znode_pzxid(node) > seen ? ZK_EVENT_CHILDREN_CHANGED : 0;
}

/* Returns true if the ACL allows the connection to read. A request can name the
 * same znodes many times, so results are cached in verdicts, which is indexed
 * by ACL ID. verdicts may be NULL. */
static bool may_read(const struct replica *r, const struct conn *conn,
                     uint32_t acl_id, struct buf *verdicts)
{
    enum { UNKNOWN, ALLOWED, DENIED };

    if (verdicts == NULL) {
        return read_allowed(r, conn, acl_id, ZK_PERM_READ);
    }
    if (acl_id >= verdicts->len) {
        size_t missing = (size_t)acl_id + 1 - verdicts->len;

        memset(buf_extend(verdicts, missing), UNKNOWN, missing);
    }
    if (verdicts->data[acl_id] == UNKNOWN) {
        verdicts->data[acl_id] =
            read_allowed(r, conn, acl_id, ZK_PERM_READ) ? ALLOWED : DENIED;
    }
    return verdicts->data[acl_id] == ALLOWED;
}

/* Sets a one-shot watch again for setWatches, or sends the event that the watch
 * has missed, ahead of the setWatches reply. As with any watch, no event is
 * sent if the client lacks READ permission on the znode. */
void missed_events_restore_watch(struct replica *r, struct conn *conn,
                                 enum watch_list which, struct slice path,
                                 zxid_t zxid_seen, struct buf *verdicts)
{
    enum watch_kind kind = which == LIST_CHILD ? WATCH_CHILD : WATCH_DATA;
    const struct znode *node;
    int event;

    /* Defer setting the watch while a subtree ACL denies access, because
     * getData would not set it either. Otherwise, the client could detect a
     * change to the znode by checking whether the watch still exists. */
    if (!fence_authorize_read(r, conn, path)) {
        add_backlog_note(r, conn,
                         (struct note){.action = RESTORE_WATCH,
                                       .which = which,
                                       .zxid_seen = zxid_seen},
                         path);
        /* The previous server may have withheld the event before zxid_seen. */
        if (conn->replay != NULL) {
            missed_events_withhold(r, conn, ZK_EVENT_DATA_CHANGED, path, false);
        }
        return;
    }
    if (resume_restore_watch(r, conn, kind, path)) {
        return;
    }
    (void)read_lookup_znode(r, path, &node);
    event = missed_event_type(which, node, (int64_t)zxid_seen);
    if (event == 0) {
        watch_add(r->watches, kind, path, conn_id(conn));
    } else if (node == NULL ||
               may_read(r, conn, znode_acl_id(node), verdicts)) {
        event_send(r, conn, (enum zk_event_type)event, UINT64_MAX, path);
    }
}

/* Performs the actions of the notes whose paths the connection may now read.
 * Returns false if may_pause is set and the budget is exhausted before the last
 * note. */
static bool process_backlog(struct replica *r, struct backlog *backlog,
                            struct conn *conn, bool may_pause)
{
    if (backlog->fence_changes == r->fences.table->changes &&
        backlog->auth_count == conn->auth.count) {
        return true;
    }
    LIST_EACH (&backlog->notes, at, after) {
        struct note *note = LIST_ENTRY(at, struct note, link);

        budget_charge(&r->budget, 1);
        if (conn->state == CONN_DISCONNECTED ||
            !fence_permits(r, conn, note->path, ZK_PERM_READ)) {
            continue;
        }
        switch (note->action) {
            case SEND_EVENT:
                event_send(r, conn, note->type, UINT64_MAX, note->path);
                break;
            case RESTORE_WATCH:
                missed_events_restore_watch(r, conn, note->which, note->path,
                                            note->zxid_seen, NULL);
                break;
            case RECONNECT:
                backlog->reconnect = true;
                break;
        }
        drop_note(r, backlog, note);
        if (may_pause && budget_exhausted(&r->budget) &&
            !list_empty(&backlog->notes)) {
            return false; /* Continue in a later tick. */
        }
    }
    backlog->fence_changes = r->fences.table->changes;
    backlog->auth_count = conn->auth.count;
    return true;
}

void missed_events_send_before_read(struct replica *r, struct conn *conn)
{
    struct map *by_conn = &r->missed.by_conn;
    struct backlog *backlog =
        map_count(by_conn) == 0
            ? NULL
            : backlog_from_link(map_find_number(by_conn, conn_id(conn)));

    if (backlog != NULL) {
        (void)process_backlog(r, backlog, conn, false);
    }
}

static void move_to_end(struct map *by_conn, struct backlog *backlog)
{
    uint64_t id = backlog->link.key.number;

    map_remove(by_conn, &backlog->link);
    map_add_number(by_conn, &backlog->link, id);
}

/* Reports what a client that tracks its position has missed. Returns false if
 * may_pause is set and the budget is exhausted first. */
static bool announce(struct replica *r, struct backlog *backlog,
                     struct conn *conn, bool may_pause)
{
    if (conn == NULL || !conn->resumable) {
        return true;
    }
    if (!process_backlog(r, backlog, conn, may_pause)) {
        return false;
    }
    if (backlog->reconnect) {
        resume_notify(r, conn, RESUME_GAP);
    }
    return true;
}

void missed_events_on_credentials(struct replica *r, struct conn *conn)
{
    struct backlog *backlog =
        backlog_from_link(map_find_number(&r->missed.by_conn, conn_id(conn)));

    if (backlog != NULL && !tree_is_busy(r) && r->job.type == JOB_NONE) {
        (void)announce(r, backlog, conn, false);
    }
}

bool missed_events_announce_gaps(struct replica *r)
{
    struct missed_events *missed = &r->missed;

    if (missed->fence_changes != r->fences.table->changes) {
        missed->fence_changes = r->fences.table->changes;
        missed->unannounced = map_count(&missed->by_conn);
    }
    for (; missed->unannounced > 0; missed->unannounced--) {
        struct backlog *backlog =
            backlog_from_link(map_first(&missed->by_conn));
        struct conn *conn;

        CHECK(backlog != NULL); /* No backlog is dropped during a delivery. */
        conn = conn_find(r, backlog->link.key.number);
        if (budget_exhausted(&r->budget) || !announce(r, backlog, conn, true)) {
            return false;
        }
        budget_charge(&r->budget, 1);
        move_to_end(&missed->by_conn, backlog);
    }
    return true;
}

struct conn *missed_events_catch_up(struct replica *r)
{
    struct map *by_conn = &r->missed.by_conn;
    size_t left = min_size(map_count(by_conn), CONNS_PER_TICK);

    /* Wait while a transaction is being applied, because a partially applied
     * multi that replaces a subtree ACL leaves the subtree unprotected. Also
     * wait for any job, which may be iterating over the watches. */
    if (r->delivery.active || r->job.type != JOB_NONE) {
        return NULL;
    }
    for (; left > 0 && !budget_exhausted(&r->budget); left--) {
        struct backlog *backlog = backlog_from_link(map_first(by_conn));
        struct conn *conn;

        if (backlog == NULL) {
            break;
        }
        conn = conn_find(r, backlog->link.key.number);
        budget_charge(&r->budget, 1);
        if (conn != NULL && process_backlog(r, backlog, conn, true) &&
            backlog->reconnect && conn->state != CONN_DISCONNECTED) {
            drop_backlog(r, backlog);
            return conn;
        }
        if (conn == NULL || list_empty(&backlog->notes)) {
            drop_backlog(r, backlog);
        } else {
            move_to_end(by_conn, backlog);
        }
    }
    return NULL;
}
