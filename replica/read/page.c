/* Implements childrenPage, which returns as many children as fit into a reply,
 * sorted by name and starting after a given name. The tree does not keep
 * children sorted, so every page scans all of them. A max-heap keeps the
 * smallest names, which are then sorted and encoded. The list of children is
 * stable while a page is built (job.c).
 *
 * firstChildren returns a short first page. Its scan keeps more names than the
 * request needs, and caches them for later requests (znode/first_children.h).
 * unlockedEntries does the same, but omits the locked items of a queue
 * (znode/unlocked_entries.h). */
#include "base/check.h"
#include "base/mem.h"
#include "proto/jute.h"
#include "proto/path.h"
#include "replica/replica_internal.h"
#include "znode/first_children.h"
#include "znode/unlocked_entries.h"

/* Pages are large because every page scans all children. */
#define PAGE_SIZE_MAX ((size_t)4 * 1024 * 1024)
/* The size of the reply, excluding the names. */
#define REPLY_OVERHEAD ((size_t)(ZK_REPLY_HEADER_SIZE + 4 + ZK_STAT_SIZE + 4))
/* The cost of a heap operation relative to scanning one child. It is high
 * because the operation makes many comparisons. */
#define COST_HEAP 20
#define COST_LOCK_LOOKUP 2
#define SCANNED_PER_UNIT 2
/* The number of children that are sampled to estimate the common prefix of all
 * names. */
#define SAMPLES 16

enum read_status read_children_page(struct replica *r, struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply)
{
    const struct znode *node;

    reply->code =
        read_lookup_with_acl_check(r, conn, request->page.path, &node);
    return reply->code == ZK_OK ? READ_LONG : READ_ANSWER;
}

enum read_status read_first_children(struct replica *r, struct conn *conn,
                                     const struct client_request *request,
                                     struct client_reply *reply)
{
    const struct zk_first_children_request *first = &request->first_children;
    const struct znode *node;

    reply->code = first->count < 1 || first->count > ZK_FIRST_CHILDREN_MAX
                      ? ZK_BAD_ARGUMENTS
                      : read_lookup_with_acl_check(r, conn, first->path, &node);
    return reply->code == ZK_OK ? READ_INCREMENTAL : READ_ANSWER;
}

enum read_status read_unlocked_entries(struct replica *r, struct conn *conn,
                                       const struct client_request *request,
                                       struct client_reply *reply)
{
    struct slice path = request->first_children.path;
    struct buf taken = {0};
    const struct znode *node;

    if (read_first_children(r, conn, request, reply) == READ_ANSWER) {
        return READ_ANSWER;
    }
    if (path.len > ZK_ENTRIES_PATH_MAX ||
        !slice_equal(path_name(path), QUEUE_ENTRIES)) {
        reply->code = ZK_BAD_ARGUMENTS;
        return READ_ANSWER;
    }
    queue_sibling_path(path, QUEUE_TAKEN, &taken);
    reply->code =
        fence_authorize_read(r, conn, buf_bytes(&taken))
            ? read_lookup_with_acl_check(r, conn, buf_bytes(&taken), &node)
            : ZK_NO_AUTH;
    buf_deinit(&taken);
    return reply->code == ZK_OK ? READ_INCREMENTAL : READ_ANSWER;
}

static bool omits_locked(const struct job *job)
{
    return job->request.op == ZK_OP_UNLOCKED_ENTRIES;
}

static bool is_first_children(const struct job *job)
{
    return job->request.op == ZK_OP_FIRST_CHILDREN || omits_locked(job);
}

static struct first_children *find_cache(struct replica *r,
                                         const struct job *job)
{
    return omits_locked(job) ? tree_unlocked_entries(r->tree, job->root)
                             : tree_first_children(r->tree, job->root);
}

/* Returns the limit on the encoded size of the names in a reply. */
static size_t names_size_max(const struct replica *r)
{
    return min_size(r->config.reply_size_max - REPLY_OVERHEAD, PAGE_SIZE_MAX);
}

/* Takes the page of a firstChildren request from the cache, if the cache has
 * enough children. Returns false otherwise. */
static bool read_from_cache(struct replica *r, struct job *job)
{
    const struct first_children *cache = find_cache(r, job);
    struct job_page *page = &job->page;
    size_t children = cache != NULL && cache->complete
                          ? cache->count
                          : znode_children_count(job->root);
    size_t count =
        min_size((size_t)job->request.first_children.count, children);

    /* Only a further cached entry proves that more entries are unlocked. */
    if (cache == NULL ||
        cache->count < count + (omits_locked(job) && !cache->complete)) {
        return false;
    }
    page->items = MEM_ARRAY(struct page_child, count);
    for (size_t i = 0; i < count; i++) {
        page->items[i].node = cache->items[i];
    }
    page->count = count;
    page->after_count = children;
    page->phase = PAGE_WRITES;
    return true;
}

/* Caches the sorted result of a firstChildren scan, and then shortens the page
 * to the requested length. */
static void store_in_cache(struct replica *r, struct job *job)
{
    struct first_children *cache = find_cache(r, job);
    struct job_page *page = &job->page;

    if (cache != NULL) {
        first_children_reset(cache, page->count);
        cache->complete = omits_locked(job) && !page->full;
        for (size_t i = 0; i < page->count; i++) {
            cache->items[i] = page->items[i].node;
        }
    }
    page->count =
        min_size(page->count, (size_t)job->request.first_children.count);
}

static struct slice guess_common_prefix(const struct znode *parent)
{
    const struct znode *last = znode_child_last(parent), *node = NULL;
    struct slice common = last == NULL ? SLICE_LITERAL("") : znode_name(last);

    for (int i = 0;
         i < SAMPLES && (node = znode_child_next(parent, node)) != NULL; i++) {
        struct slice name = znode_name(node);
        size_t len = 0;

        while (len < common.len && len < name.len &&
               common.ptr[len] == name.ptr[len]) {
            len++;
        }
        common.len = len;
    }
    return common;
}

/* Returns a sort key made of the eight bytes after the common prefix. The key
 * decides most comparisons, which avoids the cache misses of reading the
 * names. */
static uint64_t make_sort_key(const struct job_page *page, struct slice name)
{
    size_t skipped = min_size(page->common.len, name.len);
    int order = slice_compare(slice_make(name.ptr, skipped), page->common);
    uint64_t key = 0;

    if (order != 0) {
        return order < 0 ? 0 : UINT64_MAX;
    }
    for (size_t i = 0; i < sizeof(key); i++) {
        key = key << 8 |
              (skipped + i < name.len ? name.ptr[skipped + i] : UINT64_C(0));
    }
    return key;
}

static bool child_sorts_before(const struct page_child *a,
                               const struct page_child *b)
{
    return a->key != b->key
               ? a->key < b->key
               : slice_compare(znode_name(a->node), znode_name(b->node)) < 0;
}

static void heap_swap(struct job_page *page, size_t a, size_t b)
{
    struct page_child child = page->items[a];

    page->items[a] = page->items[b];
    page->items[b] = child;
}

static void heap_push(struct job_page *page, const struct page_child *child)
{
    size_t at = page->heap_count++;

    page->items = mem_grow(page->items, &page->capacity, page->heap_count,
                           sizeof(*page->items));
    page->items[at] = *child;
    page->bytes += jute_size_bytes(znode_name(child->node));
    while (at > 0 &&
           child_sorts_before(&page->items[(at - 1) / 2], &page->items[at])) {
        heap_swap(page, (at - 1) / 2, at);
        at = (at - 1) / 2;
    }
}

/* Removes the largest item from the heap and leaves it in the array just after
 * the heap's end. */
static void heap_pop(struct job_page *page)
{
    size_t last = --page->heap_count, at = 0;

    heap_swap(page, 0, last);
    for (;;) {
        size_t child = 2 * at + 1;

        if (child + 1 < last &&
            child_sorts_before(&page->items[child], &page->items[child + 1])) {
            child++;
        }
        if (child >= last ||
            !child_sorts_before(&page->items[at], &page->items[child])) {
            break;
        }
        heap_swap(page, at, child);
        at = child;
    }
    page->bytes -= jute_size_bytes(znode_name(page->items[last].node));
}

/* Scans the next child, and adds it to the heap if it belongs on the page.
 * Returns the cost. */
static size_t scan_next_child(struct replica *r, struct job *job)
{
    struct job_page *page = &job->page;
    bool first = is_first_children(job);
    size_t bytes_max = first ? SIZE_MAX : names_size_max(r);
    size_t count_max = first ? FIRST_CHILDREN_CACHED : SIZE_MAX;
    size_t cost = COST_HEAP;
    struct page_child child;
    struct slice name;

    if (job->at == NULL) {
        if (first && read_from_cache(r, job)) {
            return 1;
        }
        page->common = guess_common_prefix(job->root);
    }
    job->at = znode_child_next(job->root, job->at);
    if (job->at == NULL) {
        page->count = page->heap_count;
        page->phase = PAGE_SORTS;
        return 1;
    }
    name = znode_name(job->at);
    budget_charge_bytes(&r->budget, name.len);
    if (!first && slice_compare(name, job->request.page.after) <= 0) {
        return 1;
    }
    page->after_count++;
    child = (struct page_child){make_sort_key(page, name), job->at};
    if (page->full && child_sorts_before(&page->items[0], &child)) {
        return 1;
    }
    if (omits_locked(job)) {
        struct slice path = job->request.first_children.path;

        budget_charge_bytes(&r->budget,
                            COST_LOCK_LOOKUP * (path.len + name.len));
        if (queue_entry_is_locked(r->tree, path, name)) {
            page->after_count--;
            return COST_LOCK_LOOKUP;
        }
    }
    heap_push(page, &child);
    /* Always keep at least one name, however long it is, so that the next
     * request makes progress. */
    while ((page->bytes > bytes_max && page->heap_count > 1) ||
           page->heap_count > count_max) {
        heap_pop(page);
        page->full = true;
        cost += COST_HEAP;
    }
    budget_charge_bytes(&r->budget, COST_HEAP * name.len);
    return cost;
}

static size_t heap_sort_step(struct replica *r, struct job *job)
{
    struct job_page *page = &job->page;

    if (page->heap_count == 0) {
        if (is_first_children(job)) {
            store_in_cache(r, job);
        }
        page->phase = PAGE_WRITES;
        return 1;
    }
    budget_charge_bytes(&r->budget,
                        COST_HEAP * znode_name(page->items[0].node).len);
    heap_pop(page);
    return COST_HEAP;
}

static void write_name(struct replica *r, struct job *job)
{
    struct jute_writer writer;
    struct slice name;

    if (job->count == job->page.count) {
        job->page.phase = PAGE_DONE;
        return;
    }
    name = znode_name(job->page.items[job->count].node);
    /* The scan of firstChildren does not limit the size. Sorting has left
     * page.bytes at zero. */
    job->page.bytes += jute_size_bytes(name);
    if (job->count > 0 && job->page.bytes > names_size_max(r)) {
        job->page.phase = PAGE_DONE;
        return;
    }
    job->count++;
    writer.at = buf_extend(&job->bytes, jute_size_bytes(name));
    jute_write_bytes(&writer, name);
    budget_charge_bytes(&r->budget, name.len);
}

bool continue_children_page(struct replica *r, struct job *job)
{
    struct job_page *page = &job->page;
    /* The work that has not been deducted from the budget yet, measured in
     * scanned children. */
    size_t uncharged = 0;

    do {
        size_t cost = 1;

        switch (page->phase) {
            case PAGE_SCANS:
                cost = scan_next_child(r, job);
                break;
            case PAGE_SORTS:
                cost = heap_sort_step(r, job);
                break;
            case PAGE_WRITES:
                write_name(r, job);
                break;
            case PAGE_DONE:
                UNREACHABLE();
        }
        uncharged += cost;
        budget_charge(&r->budget, uncharged / SCANNED_PER_UNIT);
        uncharged %= SCANNED_PER_UNIT;
    } while (page->phase != PAGE_DONE && !budget_exhausted(&r->budget));
    return page->phase == PAGE_DONE;
}
