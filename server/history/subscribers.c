/* Tracks the clients that are waiting for changes, and notifies those whose
 * feeds have new changes. */
#include "server/history/subscribers.h"

#include "base/bytes.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/path.h"

/* The memory limit of one connection, which is enough for roughly ten thousand
 * subscriptions. It also limits the work that the connection adds to each
 * notification round. */
#define CONN_BYTES_MAX ((size_t)16 << 20)
/* STEPS_MAX is the number of changes that one subscribers_notify() call may
 * examine. Starting to read a subscriber's change feed counts as STEPS_PER_FEED
 * changes. */
#define STEPS_MAX 100000
#define STEPS_PER_FEED 50
/* A change to a path longer than this is not matched against the subscribed
 * paths. Instead, every subscriber is checked for new changes. */
#define MATCHED_PATH_MAX 1024
#define WORK_PER_STEP 256
#define ARENA_SIZE 512
#define KEY_PREFIX ((size_t)9)

struct subscribed_path {
    struct map_link link;
    size_t subscribers;
    zxid_t changed; /* The zxid of the last change at or below this path. */
    uint8_t path[];
};

struct subscribed_conn {
    struct map_link link;
    struct list subscribers;
    size_t bytes, reported_bytes;
};

struct subscriber {
    struct map_link link;
    struct list in_conn;
    struct subscribed_conn *conn;
    /* Owns the subscriber's memory, including this struct. */
    struct arena *arena;
    struct subscribed_path *path;
    /* A query for the first entry after `from`. */
    struct history_client_query question;
    zxid_t from, quiet;
    int64_t expires_ms;
    uint64_t round; /* The last round in which this subscriber was checked. */
    bool notified;
};

void subscribers_init(struct subscribers *subscribers,
                      const struct history_options *options)
{
    *subscribers = (struct subscribers){.report_memory = options->report_memory,
                                        .report_arg = options->report_arg,
                                        .round = 1};
    map_init(&subscribers->by_key, options->hash_seed);
    map_init(&subscribers->paths, options->hash_seed);
    map_init(&subscribers->conns, options->hash_seed);
}

static struct subscriber *subscriber_from_link(struct map_link *link)
{
    return link == NULL ? NULL : MAP_ENTRY(link, struct subscriber, link);
}

static size_t subscriber_memory_size(const struct subscriber *subscriber)
{
    return ARENA_SIZE + arena_used(subscriber->arena) +
           subscriber->path->link.key.bytes.len;
}

static void remove_subscriber(struct subscribers *subscribers,
                              struct subscriber *subscriber)
{
    subscriber->conn->bytes -= subscriber_memory_size(subscriber);
    list_remove(&subscriber->in_conn);
    if (--subscriber->path->subscribers == 0) {
        map_remove(&subscribers->paths, &subscriber->path->link);
        mem_free(subscriber->path);
    }
    map_remove(&subscribers->by_key, &subscriber->link);
    arena_destroy(subscriber->arena);
}

static struct subscribed_conn *
find_or_create_conn(struct subscribers *subscribers, uint64_t conn_id)
{
    struct map_link *link = map_find_number(&subscribers->conns, conn_id);
    struct subscribed_conn *conn;

    if (link != NULL) {
        return MAP_ENTRY(link, struct subscribed_conn, link);
    }
    conn = MEM_NEW(struct subscribed_conn);
    list_init(&conn->subscribers);
    map_add_number(&subscribers->conns, &conn->link, conn_id);
    return conn;
}

void subscribers_remove_conn(struct subscribers *subscribers, uint64_t conn_id)
{
    struct subscribed_conn *conn = find_or_create_conn(subscribers, conn_id);

    LIST_EACH (&conn->subscribers, at, after) {
        remove_subscriber(subscribers,
                          LIST_ENTRY(at, struct subscriber, in_conn));
    }
    map_remove(&subscribers->conns, &conn->link);
    mem_free(conn);
}

/* Reports the connection's memory if it has changed. Frees conn if it has no
 * subscribers left. */
static void report_conn_memory(struct subscribers *subscribers,
                               struct subscribed_conn *conn)
{
    uint64_t conn_id = conn->link.key.number;

    if (conn->bytes != conn->reported_bytes &&
        subscribers->report_memory != NULL) {
        conn->reported_bytes = conn->bytes;
        subscribers->report_memory(subscribers->report_arg, conn_id,
                                   conn->bytes);
    }
    if (list_empty(&conn->subscribers)) {
        subscribers_remove_conn(subscribers, conn_id);
    }
}

void subscribers_deinit(struct subscribers *subscribers)
{
    while (map_count(&subscribers->conns) > 0) {
        subscribers_remove_conn(subscribers,
                                map_first(&subscribers->conns)->key.number);
    }
    map_deinit(&subscribers->conns);
    map_deinit(&subscribers->by_key);
    map_deinit(&subscribers->paths);
    buf_deinit(&subscribers->key);
}

static struct subscribed_path *
find_subscribed_path(const struct subscribers *subscribers, struct slice path)
{
    struct map_link *link = map_find_bytes(&subscribers->paths, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct subscribed_path, link);
}

void subscribers_record_change(void *arg, struct slice path, zxid_t zxid)
{
    struct subscribers *subscribers = arg;

    /* Treat a long path as a change to all paths, because looking up every
     * ancestor takes time quadratic in the length of the path. */
    path.len = path.len > MATCHED_PATH_MAX ? 0 : path.len;
    if (path.len == 0 && zxid > subscribers->all_changed) {
        subscribers->all_changed = zxid;
    }
    while (path.len > 0 && map_count(&subscribers->paths) > 0) {
        struct subscribed_path *subscribed =
            find_subscribed_path(subscribers, path);

        if (subscribed != NULL && zxid > subscribed->changed) {
            subscribed->changed = zxid;
        }
        path = path.len == 1 ? SLICE_LITERAL("") : path_parent(path);
    }
}

/* Returns the subscriber with the query's connection, depth and path, or NULL.
 * Leaves the lookup key in the `key` buffer for reuse. */
static struct subscriber *find_subscriber(struct subscribers *subscribers,
                                          const struct query_context *query)
{
    uint8_t *prefix;

    buf_clear(&subscribers->key);
    prefix = buf_extend(&subscribers->key, KEY_PREFIX);
    bytes_store64(prefix, query->question->conn_id);
    prefix[KEY_PREFIX - 1] = query->request.depth == 0;
    buf_append(&subscribers->key, query->request.path);
    return subscriber_from_link(
        map_find_bytes(&subscribers->by_key, buf_bytes(&subscribers->key)));
}

/* Detects a change of credentials by comparing the number of identities, which
 * is sufficient because a connection can only gain identities. */
zxid_t subscribers_unchanged_until(struct subscribers *subscribers,
                                   const struct query_context *query)
{
    const struct subscriber *subscriber = find_subscriber(subscribers, query);

    return subscriber != NULL && subscriber->from == query->request.zxid &&
                   (query->request.options & ZK_HISTORY_BY_TIME) == 0 &&
                   subscriber->question.auth_count ==
                       query->question->auth_count
               ? subscriber->quiet
               : 0;
}

static void build_probe_query(struct subscriber *subscriber,
                              const struct query_context *query)
{
    struct client_request request = {.op = ZK_OP_HISTORY,
                                     .history = {.question = ZK_HISTORY_CHANGES,
                                                 .path = query->request.path,
                                                 .depth = query->request.depth,
                                                 .zxid = subscriber->from,
                                                 .limit = 1}};
    struct history_client_query question = *query->question;
    struct buf frame = {0};

    client_request_encode(&request, &frame);
    question.frame = slice_after(buf_bytes(&frame), sizeof(int32_t));
    /* The authors of changes and the epochs are not needed here. */
    question.administers = false;
    question.epochs = (struct slice){0};
    subscriber->question =
        history_client_query_copy(&question, subscriber->arena);
    buf_deinit(&frame);
}

/* Merges two subscriptions that have the same connection and path but different
 * zxids. The client is then notified of changes after the earlier zxid. */
bool subscribers_add(struct subscribers *subscribers,
                     const struct query_context *query)
{
    struct subscriber *subscriber = find_subscriber(subscribers, query);
    struct subscribed_conn *conn =
        find_or_create_conn(subscribers, query->question->conn_id);
    struct slice path = query->request.path;
    zxid_t from = query->response.zxid;
    struct subscribed_path *subscribed;
    struct arena *arena;

    if (subscriber != NULL) {
        from = !subscriber->notified && subscriber->quiet < from &&
                       subscriber->from != query->request.zxid
                   ? subscriber->quiet
                   : from;
        remove_subscriber(subscribers, subscriber);
    }
    if (conn->bytes > CONN_BYTES_MAX) {
        report_conn_memory(subscribers, conn);
        return false;
    }
    subscribed = find_subscribed_path(subscribers, path);
    if (subscribed == NULL) {
        subscribed = mem_zalloc(sizeof(*subscribed) + path.len);
        subscribed->changed = query->live->indexed;
        memcpy(subscribed->path, path.ptr, path.len);
        map_add_bytes(&subscribers->paths, &subscribed->link,
                      slice_make(subscribed->path, path.len));
    }
    subscribed->subscribers++;
    arena = arena_create(ARENA_SIZE);
    subscriber = ARENA_NEW(arena, struct subscriber, 1);
    *subscriber = (struct subscriber){
        .conn = conn,
        .arena = arena,
        .path = subscribed,
        .from = from,
        .quiet = from,
        .expires_ms =
            query->sources->retention.now.monotonic_ms + ZK_HISTORY_WATCH_MS};
    build_probe_query(subscriber, query);
    map_add_bytes(&subscribers->by_key, &subscriber->link,
                  arena_copy(arena, buf_bytes(&subscribers->key)));
    list_push_back(&conn->subscribers, &subscriber->in_conn);
    conn->bytes += subscriber_memory_size(subscriber);
    report_conn_memory(subscribers, conn);
    return true;
}

/* Returns true if the subscriber may have unread changes. Errors also return
 * true, so that the client's next query reports them. */
static bool has_unread_changes(const struct subscribers *subscribers,
                               struct subscriber *subscriber,
                               struct query_sources *sources,
                               const struct chapter *live, size_t *steps)
{
    struct query_context query;
    bool has_changes;

    if (subscriber->quiet >= live->head.base &&
        subscriber->quiet >= subscriber->path->changed &&
        subscriber->quiet >= subscribers->all_changed) {
        if (sources->retention.now.zxid > subscriber->quiet) {
            subscriber->quiet = sources->retention.now.zxid;
        }
        return false;
    }
    query_context_init(&query, sources, &subscriber->question);
    if (query_find_current_chapter(&query)) {
        query_answer_changes(&query, subscriber->quiet);
    }
    query_check_indexes(&query);
    has_changes =
        query.err != 0 || query.response.entries_count > 0 ||
        query.response.outcome != ZK_HISTORY_ANSWERED ||
        /* Notify the client if the page stopped in the middle of a
         * transaction, because only the client can resume from there. */
        (!slice_is_absent(query.response.next) &&
         query.response.zxid <= subscriber->quiet);
    subscriber->quiet = has_changes ? subscriber->quiet : query.response.zxid;
    *steps += STEPS_PER_FEED +
              max_size(query.steps, (size_t)(query.work / WORK_PER_STEP));
    query_context_deinit(&query);
    return has_changes;
}

bool subscribers_notify(struct subscribers *subscribers,
                        struct query_sources *sources,
                        history_notify_fn *notify, void *arg)
{
    struct retention *retention = &sources->retention;
    struct map_link *link = map_first(&subscribers->by_key);
    struct chapter *live = retention_current_chapter(retention);
    size_t steps = 0;
    bool waits = false;

    while (link != NULL) {
        struct subscriber *subscriber = subscriber_from_link(link);

        link = map_next(&subscribers->by_key, link);
        if (retention->now.monotonic_ms >= subscriber->expires_ms) {
            struct subscribed_conn *conn = subscriber->conn;

            remove_subscriber(subscribers, subscriber);
            report_conn_memory(subscribers, conn);
            continue;
        }
        if (subscriber->notified || subscriber->round == subscribers->round ||
            steps > STEPS_MAX) {
            waits = waits || !subscriber->notified;
            continue;
        }
        subscriber->round = subscribers->round;
        if (live != NULL) {
            int err = query_update_index(sources, live, NULL);

            live->feed_ms = sources->indexing.now_ms;
            live = err == 0 ? retention_current_chapter(retention) : NULL;
        }
        subscriber->notified =
            live == NULL ||
            has_unread_changes(subscribers, subscriber, sources, live, &steps);
        if (subscriber->notified) {
            notify(arg, subscriber->question.conn_id,
                   subscriber->path->link.key.bytes);
        }
        waits = waits || !subscriber->notified;
    }
    subscribers->round += steps <= STEPS_MAX;
    return waits;
}
