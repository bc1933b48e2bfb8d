/* Tracks the clients that are waiting for changes, and notifies those whose
 * feeds have new changes. */
#include "server/history/subscribers.h"

#include "base/bytes.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/path.h"

/* The memory limit, which is enough for roughly ten thousand subscribers. */
#define BYTES_MAX ((size_t)16 << 20)
/* STEPS_MAX is the number of changes that one call may examine. Starting to
 * read a feed costs as much as examining STEPS_OF_A_FEED changes. */
#define STEPS_MAX 100000
#define STEPS_OF_A_FEED 50
/* A change to a path longer than this makes every subscriber check its feed. */
#define MATCHED_PATH_MAX 1024
#define WORK_PER_STEP 256
#define ARENA_SIZE 512
#define KEY_PREFIX ((size_t)9)

struct followed_path {
    struct map_link link;
    size_t followers;
    zxid_t changed; /* The zxid of the last change at or below this path. */
    uint8_t path[];
};

struct follower {
    struct map_link link;
    /* Owns the subscriber's memory, including this struct. */
    struct arena *arena;
    struct followed_path *path;
    /* A query for the first entry after `from`. */
    struct history_question question;
    zxid_t from, quiet;
    int64_t expires_ms;
    uint64_t round; /* The last round in which this subscriber was checked. */
    bool rung;
};

void followers_init(struct followers *followers, uint64_t hash_seed)
{
    *followers = (struct followers){.round = 1};
    map_init(&followers->by_key, hash_seed);
    map_init(&followers->paths, hash_seed);
}

static struct follower *follower_of(struct map_link *link)
{
    return link == NULL ? NULL : MAP_ENTRY(link, struct follower, link);
}

static size_t bytes_of(const struct follower *follower)
{
    return ARENA_SIZE + arena_used(follower->arena) +
           follower->path->link.key.bytes.len;
}

static void drop(struct followers *followers, struct follower *follower)
{
    followers->bytes -= bytes_of(follower);
    if (--follower->path->followers == 0) {
        map_remove(&followers->paths, &follower->path->link);
        mem_free(follower->path);
    }
    map_remove(&followers->by_key, &follower->link);
    arena_destroy(follower->arena);
}

void followers_finish(struct followers *followers)
{
    while (map_count(&followers->by_key) > 0) {
        drop(followers, follower_of(map_first(&followers->by_key)));
    }
    map_finish(&followers->by_key);
    map_finish(&followers->paths);
    buf_finish(&followers->key);
}

static struct followed_path *find_path(const struct followers *followers,
                                       struct slice path)
{
    struct map_link *link = map_find_bytes(&followers->paths, path);

    return link == NULL ? NULL : MAP_ENTRY(link, struct followed_path, link);
}

void followers_changed(void *arg, struct slice path, zxid_t zxid)
{
    struct followers *followers = arg;

    /* Treat a long path as a change to all paths, because looking up every
     * ancestor takes time quadratic in the length of the path. */
    path.len = path.len > MATCHED_PATH_MAX ? 0 : path.len;
    if (path.len == 0 && zxid > followers->all_changed) {
        followers->all_changed = zxid;
    }
    while (path.len > 0 && map_count(&followers->paths) > 0) {
        struct followed_path *followed = find_path(followers, path);

        if (followed != NULL && zxid > followed->changed) {
            followed->changed = zxid;
        }
        path = path.len == 1 ? SLICE_LITERAL("") : path_parent(path);
    }
}

/* Returns the subscriber with the query's connection, depth and path, or NULL.
 * Leaves the lookup key in the `key` buffer for reuse. */
static struct follower *find(struct followers *followers,
                             const struct asking *asking)
{
    uint8_t *prefix;

    buf_clear(&followers->key);
    prefix = buf_extend(&followers->key, KEY_PREFIX);
    bytes_store64(prefix, asking->question->conn_id);
    prefix[KEY_PREFIX - 1] = asking->request.depth == 0;
    buf_append(&followers->key, asking->request.path);
    return follower_of(
        map_find_bytes(&followers->by_key, buf_bytes(&followers->key)));
}

/* Detects a change of credentials by comparing the number of identities, which
 * is sufficient because a connection can only gain identities. */
zxid_t followers_quiet(struct followers *followers, const struct asking *asking)
{
    const struct follower *follower = find(followers, asking);

    return follower != NULL && follower->from == asking->request.zxid &&
                   (asking->request.options & ZK_HISTORY_BY_TIME) == 0 &&
                   follower->question.auth_count == asking->question->auth_count
               ? follower->quiet
               : 0;
}

static void copy_question(struct follower *follower,
                          const struct asking *asking)
{
    struct client_request request = {.op = ZK_OP_HISTORY,
                                     .history = {.question = ZK_HISTORY_CHANGES,
                                                 .path = asking->request.path,
                                                 .depth = asking->request.depth,
                                                 .zxid = follower->from,
                                                 .limit = 1}};
    struct history_question question = *asking->question;
    struct buf frame = {0};

    client_request_encode(&request, &frame);
    question.frame = slice_after(buf_bytes(&frame), sizeof(int32_t));
    /* The authors of changes are not needed here. */
    question.administers = false;
    follower->question = history_question_copy(&question, follower->arena);
    buf_finish(&frame);
}

/* Merges two subscriptions that have the same connection and path but different
 * zxids. The client is then notified of changes after the earlier zxid. */
bool followers_add(struct followers *followers, const struct asking *asking)
{
    struct follower *follower = find(followers, asking);
    struct slice path = asking->request.path;
    zxid_t from = asking->response.zxid;
    struct followed_path *followed;
    struct arena *arena;

    if (follower != NULL) {
        from = !follower->rung && follower->quiet < from &&
                       follower->from != asking->request.zxid
                   ? follower->quiet
                   : from;
        drop(followers, follower);
    }
    if (followers->bytes > BYTES_MAX) {
        return false;
    }
    followed = find_path(followers, path);
    if (followed == NULL) {
        followed = mem_zalloc(sizeof(*followed) + path.len);
        followed->changed = asking->live->indexed;
        memcpy(followed->path, path.ptr, path.len);
        map_add_bytes(&followers->paths, &followed->link,
                      slice_make(followed->path, path.len));
    }
    followed->followers++;
    arena = arena_create(ARENA_SIZE);
    follower = ARENA_NEW(arena, struct follower, 1);
    *follower = (struct follower){.arena = arena,
                                  .path = followed,
                                  .from = from,
                                  .quiet = from,
                                  .expires_ms =
                                      asking->sources->shelf.now.monotonic_ms +
                                      ZK_HISTORY_WATCH_MS};
    copy_question(follower, asking);
    map_add_bytes(&followers->by_key, &follower->link,
                  arena_copy(arena, buf_bytes(&followers->key)));
    followers->bytes += bytes_of(follower);
    return true;
}

/* Returns true if the subscriber may have unread changes. Errors also return
 * true, so that the client's next query reports them. */
static bool has_news(const struct followers *followers,
                     struct follower *follower, struct sources *sources,
                     const struct chapter *live, size_t *steps)
{
    struct asking asking;
    bool news;

    if (follower->quiet >= live->head.base &&
        follower->quiet >= follower->path->changed &&
        follower->quiet >= followers->all_changed) {
        if (sources->shelf.now.zxid > follower->quiet) {
            follower->quiet = sources->shelf.now.zxid;
        }
        return false;
    }
    asking_init(&asking, sources, &follower->question);
    if (asking_find_live(&asking)) {
        answer_changes(&asking, follower->quiet);
    }
    asking_check(&asking);
    news = asking.err != 0 || asking.response.entries_count > 0 ||
           asking.response.outcome != ZK_HISTORY_ANSWERED ||
           /* Notify the client if the page stopped in the middle of a
            * transaction, because only the client can resume from there. */
           (!slice_is_absent(asking.response.next) &&
            asking.response.zxid <= follower->quiet);
    follower->quiet = news ? follower->quiet : asking.response.zxid;
    *steps += STEPS_OF_A_FEED +
              max_size(asking.steps, (size_t)(asking.work / WORK_PER_STEP));
    asking_finish(&asking);
    return news;
}

bool followers_ring(struct followers *followers, struct sources *sources,
                    history_ring_fn *ring, void *arg)
{
    struct shelf *shelf = &sources->shelf;
    struct map_link *link = map_first(&followers->by_key);
    struct chapter *live = shelf_live(shelf);
    size_t steps = 0;
    bool waits = false;

    while (link != NULL) {
        struct follower *follower = follower_of(link);

        link = map_next(&followers->by_key, link);
        if (shelf->now.monotonic_ms >= follower->expires_ms) {
            drop(followers, follower);
            continue;
        }
        if (follower->rung || follower->round == followers->round ||
            steps > STEPS_MAX) {
            waits = waits || !follower->rung;
            continue;
        }
        follower->round = followers->round;
        if (live != NULL && !chapter_is_indexed(live, shelf->now.zxid)) {
            shelf->changed = true;
        }
        if (live != NULL) {
            int err = chapter_index(live, shelf->now.zxid, &sources->indexing);

            live = err == 0 ? shelf_live(shelf) : NULL;
        }
        follower->rung = live == NULL ||
                         has_news(followers, follower, sources, live, &steps);
        if (follower->rung) {
            ring(arg, follower->question.conn_id,
                 follower->path->link.key.bytes);
        }
        waits = waits || !follower->rung;
    }
    followers->round += steps <= STEPS_MAX;
    return waits;
}
