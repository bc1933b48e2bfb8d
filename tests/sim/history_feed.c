/* Followers, which change servers with each step. One that has caught up must
 * have what its identity can read by walking the tree. The client library syncs
 * when it changes servers, so a follower has not caught up on a server that is
 * behind one that answered it earlier. */
#include "base/mem.h"
#include "proto/path.h"
#include "tests/sim/history_internal.h"
#include "tests/sim/model.h"

void followers_draw(struct histories *all)
{
    static const char *const paths[] = {"/", "/", "/h", "/h/a", "/h/a/a", "/l"};

    for (size_t i = 0; i < FOLLOWERS; i++) {
        struct follower *follower = &all->followers[i];

        follower->identity = &history_identities[i % IDENTITIES];
        follower->path = slice_from_text(paths[history_draw(all, 6)]);
        follower->depth = history_draw(all, 8) == 0 ? 0 : ZK_HISTORY_ALL_DEPTHS;
        map_init(&follower->copies, 1);
    }
}

static struct copy *copy_of(struct map_link *link)
{
    return link == NULL ? NULL : MAP_ENTRY(link, struct copy, link);
}

static void drop(struct follower *follower, struct slice top)
{
    for (struct map_link *link = map_first(&follower->copies), *next;
         link != NULL; link = next) {
        next = map_next(&follower->copies, link);
        if (top.len == 1 || path_is_within(link->key.bytes, top)) {
            map_remove(&follower->copies, link);
            mem_free(copy_of(link));
        }
    }
}

void followers_end(struct histories *all)
{
    for (size_t i = 0; i < FOLLOWERS; i++) {
        drop(&all->followers[i], SLICE_LITERAL("/"));
        map_deinit(&all->followers[i].copies);
    }
}

static void put(struct follower *follower, const struct zk_history_entry *entry)
{
    struct copy *copy = copy_of(map_find_bytes(&follower->copies, entry->path));

    if (copy == NULL) {
        copy = mem_zalloc(sizeof(*copy) + entry->path.len);
        memcpy(copy->path, entry->path.ptr, entry->path.len);
        map_add_bytes(&follower->copies, &copy->link,
                      slice_make(copy->path, entry->path.len));
    }
    copy->stat = entry->stat;
    copy->data = model_hash(entry->data);
    copy->data_lost = (entry->flags & ZK_HISTORY_DATA_LOST) != 0;
}

static struct question question_of(struct histories *all, struct server *server,
                                   const struct follower *follower,
                                   int32_t question, zxid_t zxid)
{
    struct slice subscription = history_subscription_encode(
        &(struct history_subscription){.began = follower->began}, all->arena);

    return question_make(
        all, server, follower->identity,
        (struct zk_history_request){.question = question,
                                    .since_zxid = question == ZK_HISTORY_STATE,
                                    .subscription = subscription,
                                    .path = follower->path,
                                    .depth = follower->depth,
                                    .zxid = zxid});
}

/* A node that is missing or closed is a state, too. */
static bool read_state(struct question *q, struct follower *follower)
{
    if (!question_all_pages(q)) {
        return q->code == ZK_NO_NODE || q->code == ZK_NO_AUTH;
    }
    for (size_t i = 0; i < q->count; i++) {
        if ((q->entries[i].flags & ZK_HISTORY_NAME_ONLY) == 0) {
            put(follower, &q->entries[i]);
        }
    }
    return true;
}

static void begin(struct histories *all, struct server *server,
                  struct follower *follower)
{
    struct question q = question_of(all, server, follower, ZK_HISTORY_CHANGES,
                                    history_draw(all, 4) == 0 ? ZK_HISTORY_START
                                                              : ZK_HISTORY_NOW);

    if (q.request.zxid == ZK_HISTORY_START) {
        q.request.question = ZK_HISTORY_LOG;
        q.request.subscription = (struct slice){0};
    }
    drop(follower, SLICE_LITERAL("/"));
    follower->seen = follower->began = q.now->zxid;
    if (question_next_page(&q)) {
        follower->place = q.page.zxid;
        memcpy(follower->cluster_id, q.page.cluster.ptr, q.page.cluster.len);
        q = question_of(all, server, follower, ZK_HISTORY_STATE, q.page.zxid);
        follower->has_state = read_state(&q, follower);
    }
}

/* False: it has to begin again. */
static bool apply(const struct question *q, struct follower *follower,
                  const struct zk_history_entry *entry)
{
    struct question below;

    if (entry->kind == ZK_HISTORY_DELETED ||
        entry->kind == ZK_HISTORY_EXPIRED || entry->kind == ZK_HISTORY_GONE) {
        drop(follower, entry->path);
        return true;
    }
    put(follower, entry);
    if (entry->kind != ZK_HISTORY_APPEARED || entry->stat.num_children == 0) {
        return true;
    }
    below =
        question_of(q->all, q->server, follower, ZK_HISTORY_STATE, entry->zxid);
    below.request.path = entry->path;
    sim_count(q->all->sim, "subtrees that appeared to a follower");
    return read_state(&below, follower);
}

/* The children's part of a stat has no entries. */
static bool is_copy(const struct copy *copy, const struct was *was)
{
    return copy->stat.czxid == was->stat.czxid &&
           copy->stat.mzxid == was->stat.mzxid &&
           copy->stat.aversion == was->stat.aversion &&
           (copy->data_lost || copy->data == model_hash(was->data));
}

static void compare(const struct question *q, const struct follower *follower)
{
    size_t count = 0;

    for (size_t i = 0; i < q->now->nodes_count; i++) {
        const struct was *was = q->now->nodes[i];
        const struct copy *copy =
            copy_of(map_find_bytes(&follower->copies, was->path));
        bool readable =
            question_covers(q, was->path) &&
            past_may_walk(q->now, follower->path, was->path, q->identity);

        count += readable;
        if (readable ? copy == NULL || !is_copy(copy, was) : copy != NULL) {
            question_fail(q, "its follower has %s %.*s",
                          !readable      ? "the closed"
                          : copy == NULL ? "no"
                                         : "another",
                          (int)was->path.len, was->path.ptr);
            past_trace(q->all, q->all->past.moments, q->now, was->path);
            return;
        }
    }
    if (count != map_count(&follower->copies)) {
        question_fail(q, "its follower has a node that is deleted");
    }
    sim_count(q->all->sim, "followers compared with the tree");
}

/* Takes the entries up to the place that the last page gave. */
static void take(const struct question *q, struct follower *follower,
                 zxid_t place)
{
    zxid_t before = follower->place + 1;

    for (size_t i = 0; i < q->count && q->entries[i].zxid <= place; i++) {
        const struct zk_history_entry *entry = &q->entries[i];
        bool last = i + 1 == q->count || entry[1].zxid != entry->zxid;

        if (entry->zxid < before ||
            (!last && (entry->flags & ZK_HISTORY_ENDS_TXN) != 0)) {
            question_fail(q, "0x%llx is out of order, or ends too early",
                          (unsigned long long)entry->zxid);
        }
        before = entry->zxid;
        question_check_change(q, entry);
        follower->has_state = follower->has_state && apply(q, follower, entry);
    }
    if (follower->identity == history_identities) {
        question_check_complete(q, follower->place, place);
    }
    follower->place = place;
}

void follower_step(struct histories *all, struct server *server,
                   struct follower *follower)
{
    struct question q;
    zxid_t place;

    if (!follower->has_state) {
        begin(all, server, follower);
    }
    place = follower->place;
    q = question_of(all, server, follower, ZK_HISTORY_CHANGES, place);
    q.request.cluster =
        slice_make(follower->cluster_id, sizeof(follower->cluster_id));
    while (follower->has_state && question_next_page(&q)) {
        place = q.page.zxid;
        if (slice_is_absent(q.page.next) || history_draw(all, 8) == 0) {
            break;
        }
    }
    if (q.count > 0 || place > follower->place) {
        follower->seen =
            q.now->zxid > follower->seen ? q.now->zxid : follower->seen;
    }
    if (place < follower->place) {
        question_fail(&q, "the place goes back");
    } else if (place > follower->place) {
        take(&q, follower, place);
    }
    if (q.code == ZK_OK && q.page.outcome == ZK_HISTORY_UNKNOWN) {
        if ((q.page.notes & ZK_HISTORY_VALUES_WITHHELD) != 0 &&
            place >= follower->began) {
            question_fail(&q, "a value after its start is withheld");
        }
        sim_count(all->sim, "followers that were told to read anew");
        follower->has_state = false;
    } else if (follower->has_state && q.code == ZK_OK &&
               q.page.outcome == ZK_HISTORY_ANSWERED && place == q.now->zxid &&
               place >= follower->seen) {
        compare(&q, follower);
    }
}
