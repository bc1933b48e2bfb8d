/* Dispatches history queries to their handlers, and runs the history's
 * background work. */
#include "server/history/history.h"

#include <stdio.h>

#include "base/err.h"
#include "base/mem.h"
#include "server/history/cursor_tags.h"
#include "server/history/subscribers.h"

/* Above this many transactions per second, background indexing is postponed
 * until the load drops or a query needs the index. */
#define BUSY_RATE 20000
#define RATE_MS 1000

struct history {
    struct query_sources sources;
    struct subscribers subscribers;
    bool has_archive;
    /* The time and zxid at which the transaction rate was last sampled. */
    struct history_now counted;
    bool busy;
    /* The zxid up to which the current chapter is read in the background. */
    zxid_t due;
    struct history_progress progress;
};

struct history *history_open(const struct history_options *options)
{
    struct history *history = MEM_NEW(struct history);
    struct query_sources *sources = &history->sources;

    retention_init(&sources->retention, options);
    redactor_init(&sources->redactor, options);
    redactor_load(&sources->redactor, &sources->retention);
    subscribers_init(&history->subscribers, options);
    sources->indexing = (struct indexing_context){
        .segments = &sources->retention.segments,
        .store = options->store,
        .listener = {subscribers_record_change, &history->subscribers},
        .index_memory = options->index_memory,
        .hash_seed = options->hash_seed,
        .in_advance = options->index_in_advance};
    sources->skip_acl = options->skip_acl;
    history->has_archive = options->has_archive;
    return history;
}

void history_close(struct history *history)
{
    if (history == NULL) {
        return;
    }
    subscribers_deinit(&history->subscribers);
    for (size_t i = 0; i < SAVED_WALKS; i++) {
        buf_deinit(&history->sources.saved_walks[i].path);
    }
    redactor_deinit(&history->sources.redactor);
    retention_deinit(&history->sources.retention);
    mem_free(history);
}

void history_remove(const char *data_dir, const char *log_dir)
{
    struct chapters *chapters = MEM_NEW(struct chapters);

    chapters_init(chapters, data_dir, log_dir);
    chapters_remove_all(chapters, "the history is disabled (historyBytes=0)");
    mem_free(chapters);
}

void history_advance(struct history *history, struct history_now now)
{
    int64_t passed_ms = now.monotonic_ms - history->counted.monotonic_ms;

    history->sources.indexing.now_ms = now.monotonic_ms;
    retention_refresh(&history->sources.retention, now);
    retention_enforce(&history->sources.retention);
    if (passed_ms >= RATE_MS) {
        history->busy =
            zxid_epoch(now.zxid) == zxid_epoch(history->counted.zxid) &&
            now.zxid >
                history->counted.zxid + (uint64_t)passed_ms * BUSY_RATE / 1000;
        history->counted = now;
        if (history->sources.redactor.disabled_reason != NULL) {
            redactor_load(&history->sources.redactor,
                          &history->sources.retention);
        }
    }
}

void history_apply_redactions(struct history *history,
                              struct redaction_list list, struct arena *arena)
{
    redactor_apply_replicated(&history->sources.redactor,
                              &history->sources.retention, list, arena);
}

/* Returns true if background work that has reached the zxid `done` should
 * continue. In the current chapter, work is due only when a log segment has
 * been finished. */
static bool work_is_due(struct history *history, const struct chapter *chapter,
                        bool has_base, zxid_t done)
{
    struct retention *retention = &history->sources.retention;

    if (has_base && done >= chapter_last_zxid(chapter, retention->now.zxid)) {
        return false;
    }
    if (chapter != retention_current_chapter(retention)) {
        return true;
    }
    done = has_base ? done : chapter->head.base;
    if (segments_count_after(&retention->segments, &chapter->head, done) > 1) {
        history->due = retention->now.zxid;
    }
    return done < history->due;
}

/* Does one step of a chapter's background work. Returns false if there is
 * nothing to do. */
static bool work_on_chapter(struct history *history, struct chapter *chapter)
{
    struct query_sources *sources = &history->sources;
    const struct chapter_summary *summary = &chapter->reserved;
    zxid_t now = sources->retention.now.zxid;

    if (!summary->failed &&
        work_is_due(history, chapter, summary->has_base, summary->zxid)) {
        (void)chapter_update_summary(chapter, now, &sources->indexing);
        chapter->reserved = chapter->summary;
        return true;
    }
    if (history->busy) {
        return false;
    }
    /* Finish a base checkpoint even if the query has been abandoned, because an
     * index cannot be closed and resumed before that point. */
    if (chapter->loader != NULL) {
        return chapter_update_index(chapter, now, &sources->indexing) != ERR_IO;
    }
    return chapter_is_indexed_in_advance(chapter, &sources->indexing) &&
           work_is_due(history, chapter, chapter->has_base, chapter->indexed) &&
           query_update_index(sources, chapter, NULL) != ERR_IO;
}

bool history_do_background_work(struct history *history)
{
    struct query_sources *sources = &history->sources;
    struct retention *retention = &sources->retention;
    int err;

    redactor_rebuild(&sources->redactor, retention);
    err = redactor_erase_next_file(&sources->redactor, retention);
    if (err == ERR_BUSY) {
        return true;
    }
    if (err == 0) {
        redactor_prune(&sources->redactor, retention);
    }
    if (retention->pause_reason != NULL) {
        return false;
    }
    for (struct chapter *c = retention->newest; c != NULL; c = c->older) {
        if (!c->base_corrupt && work_on_chapter(history, c)) {
            retention->changed = true;
            return true;
        }
    }
    return false;
}

static void set_rejection(struct query_context *query,
                          enum zk_history_outcome outcome, const char *reason)
{
    query->code = ZK_OK;
    query->response =
        (struct zk_history_response){.outcome = (int32_t)outcome,
                                     .cluster = query->response.cluster,
                                     .reason = slice_from_text(reason)};
}

/* Handles a redaction request. Each call erases the values from one file, and
 * sets query->err to ERR_BUSY if the request must be repeated. */
static void handle_redaction_request(struct history *history,
                                     struct query_context *query)
{
    struct redactor *redactor = &history->sources.redactor;
    struct retention *retention = &history->sources.retention;
    struct zk_history_response *response = &query->response;
    zxid_t now = query->question->now;
    int err;

    response->zxid = query->request.zxid < now ? query->request.zxid : now;
    if ((query->request.options & ZK_HISTORY_BY_TIME) != 0 &&
        (!query_find_current_chapter(query) || !query_resolve_zxid(query))) {
        return;
    }
    err = redactor_add(redactor, retention,
                       &(struct redaction){query->request.path,
                                           query->request.depth != 0,
                                           response->zxid});
    if (err != 0) {
        query->code = ZK_SYSTEM_ERROR;
        return;
    }
    err = segments_list(&retention->segments);
    err = err != 0 ? err : redactor_erase_next_file(redactor, retention);
    if (err == ERR_BUSY) {
        query->err = err;
        return;
    }
    if (err != 0 || redactor_store_has_values(redactor, retention)) {
        response->notes |= ZK_HISTORY_STILL_ON_DISK;
    }
    response->notes |= history->has_archive ? ZK_HISTORY_HAS_ARCHIVE : 0;
}

/* Adds the list of chapters to the response. Only administrators see their
 * sizes. */
static void add_chapter_list(struct query_context *query)
{
    struct zk_history_chapter *chapters = ARENA_NEW(
        query->arena, struct zk_history_chapter, HISTORY_CHAPTERS_MAX);
    size_t count =
        retention_describe_chapters(&query->sources->retention, chapters);

    for (size_t i = 0; i < count && !query->question->administers; i++) {
        chapters[i].bytes = 0;
    }
    query->response.chapters = chapters;
    query->response.chapters_count = count;
}

/* Adds the epochs that a subscriber needs in order to check its cursor and to
 * make cursors for the changes in this page. Only a client that asks for the
 * epochs gets them, because other clients may reject a longer reply. */
static void add_epochs(struct query_context *query)
{
    const struct zk_history_request *request = &query->request;

    if (query->err == 0 && request->since_zxid != 0 &&
        (request->question == ZK_HISTORY_CHANGES ||
         request->question == ZK_HISTORY_STATE)) {
        cursor_tags_add(query->question, request->since_zxid, query->arena,
                        &query->response);
    }
    /* The grant can follow these fields only if they are present. */
    if (!slice_is_absent(query->response.grant) &&
        slice_is_absent(query->response.epochs)) {
        query->response.epochs = SLICE_LITERAL("");
    }
    if (!slice_is_absent(query->response.grant) &&
        slice_is_absent(query->response.credential_epochs)) {
        query->response.credential_epochs = SLICE_LITERAL("");
    }
}

/* Returns the reason for a refusal, which begins with the path of the first
 * znode whose value is withheld. The client may see that path. */
static const char *explain_partial_view(struct query_context *query)
{
    const struct zk_history_response *response = &query->response;

    for (size_t i = 0; i < response->entries_count; i++) {
        struct slice path = response->entries[i].path;

        if ((response->entries[i].flags & ZK_HISTORY_WITHHELD) != 0) {
            size_t size = path.len + sizeof(": " ZK_HISTORY_WITHHELD_REASON);
            char *text = ARENA_NEW(query->arena, char, size);

            (void)snprintf(text, size, "%.*s: " ZK_HISTORY_WITHHELD_REASON,
                           (int)path.len, (const char *)path.ptr);
            return text;
        }
    }
    return ZK_HISTORY_WITHHELD_REASON;
}

/* Fails a query that lacks a withheld value, so that no subscriber, export or
 * undo can work from a partial view. A LOG query is still useful to a person,
 * unless it asks for exact ACLs in order to restore the znodes. */
static void refuse_partial_view(struct query_context *query)
{
    const struct zk_history_request *request = &query->request;

    if ((query->response.notes & ZK_HISTORY_VALUES_WITHHELD) != 0 &&
        (request->question != ZK_HISTORY_LOG ||
         (request->options & ZK_HISTORY_EXACT_ACLS) != 0)) {
        set_rejection(query, ZK_HISTORY_UNKNOWN, explain_partial_view(query));
        query->response.notes = ZK_HISTORY_VALUES_WITHHELD;
    }
}

static void dispatch_query(struct history *history, struct query_context *query)
{
    const struct zk_history_request *request = &query->request;
    const struct retention *retention = &history->sources.retention;

    if (history->sources.redactor.disabled_reason != NULL) {
        set_rejection(query, ZK_HISTORY_OFF,
                      history->sources.redactor.disabled_reason);
    } else if (request->question != ZK_HISTORY_FORGET &&
               retention_current_chapter(retention) == NULL &&
               retention_pause_reason(retention) != NULL) {
        set_rejection(query, ZK_HISTORY_OFF, retention_pause_reason(retention));
    } else if (!slice_is_absent(request->cluster) &&
               !slice_equal(request->cluster, query->response.cluster)) {
        query_set_outcome_unknown(query,
                                  "the zxid belongs to a different ensemble");
    } else if (!query_accept_subscription(query)) {
        query_set_outcome_unknown(
            query, "the cursor was issued for different credentials, so "
                   "resuming from it could skip changes");
    } else if (request->question == ZK_HISTORY_FORGET) {
        handle_redaction_request(history, query);
    } else if (request->question == ZK_HISTORY_CHAPTERS) {
        query->response.zxid = query->question->now;
        query->err =
            retention_current_chapter(retention) == NULL ? ERR_BUSY : 0;
    } else if (!query_find_current_chapter(query)) {
        query_answer_feed_start(query);
    } else if (request->question == ZK_HISTORY_LOG) {
        query_answer_log(query);
    } else if (request->question == ZK_HISTORY_STATE) {
        query_answer_state(query);
    } else {
        query_answer_changes(
            query, subscribers_unchanged_until(&history->subscribers, query));
    }
}

static void encode_reply(const struct query_context *query, struct buf *packet)
{
    struct client_reply reply = {.op = ZK_OP_HISTORY,
                                 .zxid = query->question->now,
                                 .code = query->code,
                                 .history = query->response};
    struct zk_request_header header;

    /* The frame has already been validated. */
    (void)client_header_decode(query->question->frame, &header);
    reply.xid = header.xid;
    client_reply_write(&reply, buf_extend(packet, client_reply_size(&reply)));
}

static bool should_subscribe(const struct query_context *query)
{
    return query->request.question == ZK_HISTORY_CHANGES &&
           (query->request.options & ZK_HISTORY_WATCH) != 0 &&
           query->err == 0 && query->code == ZK_OK &&
           query->response.outcome == ZK_HISTORY_ANSWERED &&
           slice_is_absent(query->response.next);
}

/* Estimates how much of the chapter has been indexed. */
static unsigned percent_indexed(const struct chapter *chapter, zxid_t now)
{
    const struct chapter_summary *summary = &chapter->summary;
    zxid_t from = summary->has_base ? summary->zxid : chapter->head.base;
    zxid_t last = chapter_last_zxid(chapter, now);
    uint64_t total = summary->records;

    if (last > from) {
        total += zxid_epoch(from) == zxid_epoch(last) ? last - from
                                                      : zxid_counter(last);
    }
    return chapter->records >= total
               ? 99
               : (unsigned)(chapter->records * 100 / total);
}

/* Numbers the chapters from the newest, which is the order in which a log query
 * reads them. */
static struct history_progress
describe_progress(const struct query_context *query)
{
    const struct retention *retention = &query->sources->retention;
    struct history_progress progress = {""};
    unsigned number = 0;

    for (const struct chapter *c = query->awaited; c != NULL; c = c->newer) {
        number++;
    }
    if (query->awaits_summary) {
        (void)snprintf(progress.text, sizeof(progress.text),
                       "reading history chapter %u of %u", number,
                       (unsigned)retention->count);
    } else if (query->awaited != NULL) {
        (void)snprintf(progress.text, sizeof(progress.text),
                       "indexing history chapter %u of %u (%u%%)", number,
                       (unsigned)retention->count,
                       percent_indexed(query->awaited, retention->now.zxid));
    }
    return progress;
}

struct history_progress history_last_progress(const struct history *history)
{
    return history->progress;
}

bool history_answer_query(struct history *history,
                          const struct history_client_query *question,
                          struct buf *packet)
{
    size_t len = packet->len;
    struct query_context query;
    bool answered;

    query_context_init(&query, &history->sources, question);
    dispatch_query(history, &query);
    if (query.address_matters) {
        set_rejection(&query, ZK_HISTORY_UNKNOWN,
                      "the subscription began at another IP address and an ACL "
                      "uses the ip scheme, so continuing could skip changes");
    }
    refuse_partial_view(&query);
    if (query.awaited != NULL && !query.awaits_summary) {
        /* The summary provides the total for the progress. The zxids alone do
         * not tell how many operations the transactions contain. */
        (void)chapter_update_summary(query.awaited,
                                     history->sources.retention.now.zxid,
                                     &history->sources.indexing);
    }
    history->progress = describe_progress(&query);
    if (should_subscribe(&query) &&
        subscribers_add(&history->subscribers, &query)) {
        query.response.notes |= ZK_HISTORY_WATCHING;
    }
    if (query.request.question == ZK_HISTORY_CHAPTERS ||
        query.response.outcome == ZK_HISTORY_UNKNOWN) {
        add_chapter_list(&query);
    }
    add_epochs(&query);
    encode_reply(&query, packet);
    query_check_indexes(&query);
    if (retention_list_is_stale(&history->sources.retention)) {
        /* Retry, because the store has deleted history files during the
         * query. */
        query.err = ERR_BUSY;
    }
    answered = query.err != ERR_BUSY;
    packet->len = query.err != 0 ? len : packet->len;
    if (query.err == ERR_IO) {
        set_rejection(
            &query, ZK_HISTORY_OFF,
            "cannot read or index the history; see the server log for details");
        encode_reply(&query, packet);
    }
    query_context_deinit(&query);
    return answered;
}

void history_reject_query(const struct history_client_query *question,
                          enum zk_history_outcome outcome, const char *reason,
                          struct buf *packet)
{
    struct query_context query;

    query_context_init(&query, NULL, question);
    set_rejection(&query, outcome, reason);
    encode_reply(&query, packet);
    query_context_deinit(&query);
}

bool history_notify_subscribers(struct history *history,
                                history_notify_fn *notify, void *arg)
{
    return subscribers_notify(&history->subscribers, &history->sources, notify,
                              arg);
}

void history_unsubscribe(struct history *history, uint64_t conn_id)
{
    subscribers_remove_conn(&history->subscribers, conn_id);
}

/* Returns true if the part of the path before `end` ends with `suffix`. */
static bool has_suffix_at(const char *path, const char *end, const char *suffix)
{
    size_t len = strlen(suffix);

    return (size_t)(end - path) >= len && memcmp(end - len, suffix, len) == 0;
}

/* Marks all indexes as corrupt, because LevelDB's checksums might not detect
 * the unreadable page once it is replaced with zeros. A data block would fail
 * its checksum, but a table's Bloom filter is verified only once. */
bool history_recover_from_sigbus(const char *file)
{
    const char *name = strrchr(file, '/');

    if (name == NULL || strstr(name, ".ldb") == NULL ||
        (!has_suffix_at(file, name, "/" CHAPTER_INDEX) &&
         !has_suffix_at(file, name, "/" CHAPTER_SCRATCH))) {
        return false;
    }
    index_invalidate_all();
    return true;
}

void history_status(const struct history *history,
                    struct history_status *status)
{
    const struct retention *retention = &history->sources.retention;
    const struct chapter *live = retention_current_chapter(retention);
    const char *reason = history->sources.redactor.disabled_reason;
    size_t i = 0;

    if (reason == NULL && live == NULL) {
        reason = retention_pause_reason(retention) != NULL
                     ? retention_pause_reason(retention)
                     : "the server is starting a new history chapter";
    }
    *status = (struct history_status){
        .state = reason == NULL ? HISTORY_ON : HISTORY_PAUSED,
        .reason = reason == NULL ? "" : reason,
        .bytes = retention->bytes,
        .bytes_max = retention->bytes_max,
        .indexed = live != NULL && live->scope == NULL ? live->indexed : 0,
        .rebuilds = history->sources.indexing.rebuilds};
    status->chapters_count =
        retention_describe_chapters(retention, status->chapters);
    for (const struct chapter *c = retention->oldest; c != NULL; c = c->newer) {
        status->restored[i++] = chapter_follows_restore(c);
    }
}
