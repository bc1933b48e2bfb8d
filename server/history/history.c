/* Dispatches history queries to their handlers, and runs the history's
 * background work. */
#include "server/history/history.h"

#include "base/err.h"
#include "base/mem.h"
#include "server/history/subscribers.h"

/* Above this many transactions per second, background indexing is postponed
 * until the load drops or a query needs the index. */
#define BUSY_RATE 20000
#define RATE_MS 1000

struct history {
    struct sources sources;
    struct followers followers;
    bool has_archive;
    /* The time and zxid at which the transaction rate was last sampled. */
    struct history_now counted;
    bool busy;
    /* The zxid up to which the current chapter is indexed in the background. */
    zxid_t due;
};

struct history *history_open(const struct history_options *options)
{
    struct history *history = MEM_NEW(struct history);
    struct sources *sources = &history->sources;

    shelf_init(&sources->shelf, options);
    forgotten_init(&sources->forgotten, options);
    forgotten_load(&sources->forgotten, &sources->shelf);
    followers_init(&history->followers, options->hash_seed);
    sources->indexing =
        (struct indexing){.segments = &sources->shelf.segments,
                          .store = options->store,
                          .listener = {followers_changed, &history->followers},
                          .hash_seed = options->hash_seed};
    sources->skip_acl = options->skip_acl;
    history->has_archive = options->has_archive;
    return history;
}

void history_close(struct history *history)
{
    if (history == NULL) {
        return;
    }
    followers_finish(&history->followers);
    for (size_t i = 0; i < SAVED_WALKS; i++) {
        buf_finish(&history->sources.saved_walks[i].path);
    }
    forgotten_finish(&history->sources.forgotten);
    shelf_finish(&history->sources.shelf);
    mem_free(history);
}

void history_remove(const char *data_dir, const char *log_dir)
{
    struct chapters *chapters = MEM_NEW(struct chapters);

    chapters_init(chapters, data_dir, log_dir);
    chapters_remove(chapters, "historyBytes is 0");
    mem_free(chapters);
}

void history_advance(struct history *history, struct history_now now)
{
    int64_t passed_ms = now.monotonic_ms - history->counted.monotonic_ms;

    history->sources.indexing.now_ms = now.monotonic_ms;
    shelf_advance(&history->sources.shelf, now);
    shelf_keep(&history->sources.shelf);
    if (passed_ms >= RATE_MS) {
        history->busy =
            zxid_epoch(now.zxid) == zxid_epoch(history->counted.zxid) &&
            now.zxid >
                history->counted.zxid + (uint64_t)passed_ms * BUSY_RATE / 1000;
        history->counted = now;
        if (history->sources.forgotten.trouble != NULL) {
            forgotten_load(&history->sources.forgotten,
                           &history->sources.shelf);
        }
    }
}

void history_redact(struct history *history, struct redaction_list list,
                    struct arena *arena)
{
    forgotten_replicate(&history->sources.forgotten, &history->sources.shelf,
                        list, arena);
}

/* Returns true if the chapter needs background indexing. The current chapter is
 * indexed only when one of its log segments has been finished. */
static bool is_due(struct history *history, const struct chapter *chapter)
{
    struct shelf *shelf = &history->sources.shelf;
    zxid_t indexed = chapter->has_base ? chapter->indexed : chapter->head.base;

    if (chapter_is_indexed(chapter, shelf->now.zxid)) {
        return false;
    }
    if (chapter != shelf_live(shelf)) {
        return true;
    }
    if (segments_after(&shelf->segments, &chapter->head, indexed) > 1) {
        history->due = shelf->now.zxid;
    }
    return chapter->loader != NULL || indexed < history->due;
}

bool history_work(struct history *history)
{
    struct sources *sources = &history->sources;
    struct shelf *shelf = &sources->shelf;
    int err = forgotten_erase(&sources->forgotten, shelf);

    if (err == ERR_BUSY) {
        return true;
    }
    if (err == 0) {
        forgotten_prune(&sources->forgotten, shelf);
    }
    if (shelf->pause != NULL) {
        return false;
    }
    for (struct chapter *c = shelf->newest; c != NULL; c = c->older) {
        if (!history->busy && !c->useless && is_due(history, c) &&
            chapter_index(c, shelf->now.zxid, &sources->indexing) != ERR_IO) {
            shelf->changed = true;
            return true;
        }
    }
    return false;
}

static void refuse(struct asking *asking, enum zk_history_outcome outcome,
                   const char *reason)
{
    asking->code = ZK_OK;
    asking->response =
        (struct zk_history_response){.outcome = (int32_t)outcome,
                                     .cluster = asking->response.cluster,
                                     .reason = slice_from_text(reason)};
}

/* Handles a redaction request. Each call erases the values from one file, and
 * sets asking->err to ERR_BUSY if the request must be repeated. */
static void forget(struct history *history, struct asking *asking)
{
    struct forgotten *forgotten = &history->sources.forgotten;
    struct shelf *shelf = &history->sources.shelf;
    struct zk_history_response *response = &asking->response;
    zxid_t now = asking->question->now;
    int err;

    response->zxid = asking->request.zxid < now ? asking->request.zxid : now;
    if ((asking->request.options & ZK_HISTORY_BY_TIME) != 0 &&
        (!asking_find_live(asking) || !moment_resolve(asking))) {
        return;
    }
    err = forgotten_add(forgotten, shelf,
                        &(struct redaction){asking->request.path,
                                            asking->request.depth != 0,
                                            response->zxid});
    if (err != 0) {
        asking->code = ZK_SYSTEM_ERROR;
        return;
    }
    err = segments_list(&shelf->segments);
    err = err != 0 ? err : forgotten_erase(forgotten, shelf);
    if (err == ERR_BUSY) {
        asking->err = err;
        return;
    }
    if (err != 0 || forgotten_in_store(forgotten, shelf)) {
        response->notes |= ZK_HISTORY_STILL_ON_DISK;
    }
    response->notes |= history->has_archive ? ZK_HISTORY_HAS_ARCHIVE : 0;
}

/* Adds the list of chapters to the response. Only administrators see their
 * sizes. */
static void describe(struct asking *asking)
{
    struct zk_history_chapter *chapters = ARENA_NEW(
        asking->arena, struct zk_history_chapter, HISTORY_CHAPTERS_MAX);
    size_t count = shelf_describe(&asking->sources->shelf, chapters);

    for (size_t i = 0; i < count && !asking->question->administers; i++) {
        chapters[i].bytes = 0;
    }
    asking->response.chapters = chapters;
    asking->response.chapters_count = count;
}

static void ask(struct history *history, struct asking *asking)
{
    const struct zk_history_request *request = &asking->request;
    const struct shelf *shelf = &history->sources.shelf;

    if (history->sources.forgotten.trouble != NULL) {
        refuse(asking, ZK_HISTORY_OFF, history->sources.forgotten.trouble);
    } else if (request->question != ZK_HISTORY_FORGET &&
               shelf_live(shelf) == NULL && shelf_trouble(shelf) != NULL) {
        refuse(asking, ZK_HISTORY_OFF, shelf_trouble(shelf));
    } else if (!slice_is_absent(request->cluster) &&
               !slice_equal(request->cluster, asking->response.cluster)) {
        asking_unknown(asking, "that zxid is of another ensemble");
    } else if (request->question == ZK_HISTORY_FORGET) {
        forget(history, asking);
    } else if (request->question == ZK_HISTORY_CHAPTERS) {
        asking->response.zxid = asking->question->now;
        asking->err = shelf_live(shelf) == NULL ? ERR_BUSY : 0;
    } else if (!asking_find_live(asking)) {
        return;
    } else if (request->question == ZK_HISTORY_LOG) {
        answer_log(asking);
    } else if (request->question == ZK_HISTORY_STATE) {
        answer_state(asking);
    } else {
        answer_changes(asking, followers_quiet(&history->followers, asking));
    }
}

static void encode(const struct asking *asking, struct buf *packet)
{
    struct client_reply reply = {.op = ZK_OP_HISTORY,
                                 .zxid = asking->question->now,
                                 .code = asking->code,
                                 .history = asking->response};
    struct zk_request_header header;

    /* The frame has already been validated. */
    (void)client_header_decode(asking->question->frame, &header);
    reply.xid = header.xid;
    client_reply_write(&reply, buf_extend(packet, client_reply_size(&reply)));
}

static bool wants_watch(const struct asking *asking)
{
    return asking->request.question == ZK_HISTORY_CHANGES &&
           (asking->request.options & ZK_HISTORY_WATCH) != 0 &&
           asking->err == 0 && asking->code == ZK_OK &&
           asking->response.outcome == ZK_HISTORY_ANSWERED &&
           slice_is_absent(asking->response.next);
}

bool history_answer(struct history *history,
                    const struct history_question *question, struct buf *packet)
{
    size_t len = packet->len;
    struct asking asking;
    bool answered;

    asking_init(&asking, &history->sources, question);
    ask(history, &asking);
    if (wants_watch(&asking) && followers_add(&history->followers, &asking)) {
        asking.response.notes |= ZK_HISTORY_WATCHING;
    }
    if (asking.request.question == ZK_HISTORY_CHAPTERS ||
        asking.response.outcome == ZK_HISTORY_UNKNOWN) {
        describe(&asking);
    }
    encode(&asking, packet);
    asking_check(&asking);
    if (shelf_is_outdated(&history->sources.shelf)) {
        asking.err = ERR_BUSY; /* The store has deleted files meanwhile. */
    }
    answered = asking.err != ERR_BUSY;
    packet->len = asking.err != 0 ? len : packet->len;
    if (asking.err == ERR_IO) {
        refuse(&asking, ZK_HISTORY_OFF,
               "the index of the history cannot be built; the server's log has "
               "the reason");
        encode(&asking, packet);
    }
    asking_finish(&asking);
    return answered;
}

void history_refuse(const struct history_question *question,
                    enum zk_history_outcome outcome, const char *reason,
                    struct buf *packet)
{
    struct asking asking;

    asking_init(&asking, NULL, question);
    refuse(&asking, outcome, reason);
    encode(&asking, packet);
    asking_finish(&asking);
}

bool history_ring(struct history *history, history_ring_fn *ring, void *arg)
{
    return followers_ring(&history->followers, &history->sources, ring, arg);
}

/* Invalidates all indexes instead of relying on checksums. A zeroed page would
 * fail its block's checksum, but a table's Bloom filter is verified only
 * once. */
bool history_bears_bus_error(const char *file)
{
    const char *name = strrchr(file, '/');
    size_t len = strlen("/index");

    if (name == NULL || (size_t)(name - file) < len ||
        memcmp(name - len, "/index", len) != 0 ||
        strstr(name, ".ldb") == NULL) {
        return false;
    }
    index_doubt_all();
    return true;
}

void history_status(const struct history *history,
                    struct history_status *status)
{
    const struct shelf *shelf = &history->sources.shelf;
    const struct chapter *live = shelf_live(shelf);
    const char *trouble = history->sources.forgotten.trouble;

    if (trouble == NULL && live == NULL) {
        trouble = shelf_trouble(shelf) != NULL
                      ? shelf_trouble(shelf)
                      : "a new chapter is about to begin";
    }
    *status = (struct history_status){
        .state = trouble == NULL ? HISTORY_ON : HISTORY_PAUSED,
        .reason = trouble == NULL ? "" : trouble,
        .bytes = shelf->bytes,
        .bytes_max = shelf->bytes_max,
        .indexed = live != NULL ? live->indexed : 0,
        .rebuilds = history->sources.indexing.rebuilds};
    status->chapters_count = shelf_describe(shelf, status->chapters);
}
