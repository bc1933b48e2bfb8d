/* Compares a subtree at two points in time. The two states are read page by
 * page and merged in path order, so only the differences are kept in memory. */
#include <corral/revert.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "client-lib/sized.h"
#include "client-lib/wait.h"
#include "proto/path.h"

#define FIRST_CHUNK 4096

/* The read position in one of the two states being compared. */
struct side {
    enum corral_moment moment;
    int64_t at;
    int64_t *zxid; /* points to from_zxid or to_zxid in the diff */
    bool resolved, missing;
    struct corral_page *page; /* the current page; NULL before the first page */
    size_t used;              /* number of entries consumed from the page */
};

struct comparison {
    /* The public part. It must be the first field, because the caller's pointer
     * is cast back to struct comparison. */
    struct corral_diff diff;
    struct arena *arena;
    struct corral_difference *items;
    size_t capacity;
    struct corral *client;
    const char *path, *cluster;
    struct corral_diff_options options;
    struct side from, to, *asked;
    struct buf last; /* the most recently compared path */
    /* The most recent unreadable znode, whose descendants are skipped, or
     * NULL. */
    const char *closed;
    corral_diff_fn *done;
    void *arg;
};

SIZED_ASSERT_NO_PADDING(struct corral_diff_options, cancelled);

static void on_page(void *arg, const struct corral_page *page);

static void finish_comparison(struct comparison *job, int code,
                              const char *reason)
{
    corral_page_free(job->from.page);
    corral_page_free(job->to.page);
    buf_deinit(&job->last);
    job->diff.code = code;
    job->diff.reason = entries_copy_text(job->arena, reason);
    job->diff.items = job->items;
    if (code != CORRAL_OK) {
        job->diff.count = 0;
    }
    reason_set(job->diff.reason);
    job->done(job->arg, &job->diff);
}

/* Returns the side's next entry without consuming it, or NULL if the current
 * page is exhausted. */
static const struct corral_entry *peek_entry(const struct side *side)
{
    return side->page != NULL && side->used < side->page->entries_count
               ? &side->page->entries[side->used]
               : NULL;
}

/* Returns a side that needs another page, or NULL if each side either has an
 * entry available or has been read completely. */
static struct side *side_needing_page(struct comparison *job)
{
    struct side *sides[] = {&job->from, &job->to};

    for (size_t i = 0; i < 2; i++) {
        const struct corral_page *page = sides[i]->page;

        if (!sides[i]->missing && peek_entry(sides[i]) == NULL &&
            (page == NULL || page->next != NULL)) {
            return sides[i];
        }
    }
    return NULL;
}

/* Requests the side's next page. The first request for each side only resolves
 * its point in time to a zxid. */
static int request_page(struct comparison *job, struct side *side)
{
    struct corral_history_options options = {
        .question = CORRAL_HISTORY_STATE,
        .moment = CORRAL_AT_ZXID,
        .at = *side->zxid,
        .flags = job->options.flags | CORRAL_HISTORY_VALUES,
        .depth = job->options.depth,
        .next = side->page == NULL ? NULL : side->page->next,
    };

    if (!side->resolved) {
        options = entries_make_zxid_lookup(side->moment, side->at);
    }
    options.cluster = job->cluster;
    job->asked = side;
    return corral_history(job->client, job->path, &options, on_page, job);
}

/* Adds an item to the diff if the two states of path differ. */
static void record_difference(struct comparison *job, const char *path,
                              const struct corral_entry *from,
                              const struct corral_entry *to)
{
    int differs = entries_difference_mask(from, to);
    struct corral_difference *item;

    if (differs == 0 ||
        (job->closed != NULL &&
         path_is_within(slice_from_text(path), slice_from_text(job->closed)))) {
        return;
    }
    job->items = mem_grow(job->items, &job->capacity, job->diff.count + 1,
                          sizeof(*job->items));
    item = &job->items[job->diff.count++];
    *item = (struct corral_difference){entries_copy_text(job->arena, path),
                                       differs, entry_copy(job->arena, from),
                                       entry_copy(job->arena, to)};
    /* If the znode is unreadable, its children may be visible at only one of
     * the two points in time. Skip the children, so that they are not reported
     * as created or deleted. */
    if ((differs & CORRAL_DIFFERS_UNREADABLE) != 0 && from != NULL &&
        to != NULL) {
        job->closed = item->path;
    }
}

/* Compares the next path. Returns false if the comparison has finished and the
 * callback has been invoked. */
static bool compare_next_path(struct comparison *job)
{
    const struct corral_entry *from = peek_entry(&job->from),
                              *to = peek_entry(&job->to);
    const char *path;
    int order;

    if (from == NULL && to == NULL) {
        finish_comparison(job,
                          job->from.missing && job->to.missing ? CORRAL_NO_NODE
                                                               : CORRAL_OK,
                          "");
        return false;
    }
    order = from == NULL ? 1
            : to == NULL ? -1
                         : path_text_compare(from->path, to->path);
    path = order <= 0 ? from->path : to->path;
    if (path_text_compare(buf_text(&job->last), path) >= 0) {
        finish_comparison(job, CORRAL_DATA_INCONSISTENCY,
                          "the server returned znodes out of order");
        return false;
    }
    buf_clear(&job->last);
    buf_append_text(&job->last, path);
    record_difference(job, path, order <= 0 ? from : NULL,
                      order >= 0 ? to : NULL);
    job->from.used += order <= 0;
    job->to.used += order >= 0;
    if (arena_used(job->arena) > job->options.bytes_max) {
        finish_comparison(job, CORRAL_MARSHALLING_ERROR,
                          "the differences exceed the memory limit; compare a "
                          "smaller subtree");
        return false;
    }
    return true;
}

/* Compares the available entries, and then requests the next page or finishes
 * the comparison. */
static void continue_comparison(struct comparison *job)
{
    struct side *side;
    int code;

    while ((side = side_needing_page(job)) == NULL) {
        if (!compare_next_path(job)) {
            return;
        }
    }
    code = job->options.cancelled != NULL && job->options.cancelled(job->arg)
               ? CORRAL_CLOSING
               : request_page(job, side);
    if (code != CORRAL_OK) {
        finish_comparison(job, code, "");
    }
}

static void on_page(void *arg, const struct corral_page *page)
{
    struct comparison *job = arg;
    struct side *side = job->asked;

    job->diff.notes |= page->notes;
    if (page->code == CORRAL_NO_NODE && side->page == NULL) {
        side->missing = true;
    } else if (page->code != CORRAL_OK) {
        job->diff.chapters =
            chapters_copy(job->arena, page->chapters, page->chapters_count);
        job->diff.chapters_count = page->chapters_count;
        finish_comparison(job, page->code, page->reason);
        return;
    } else if (!side->resolved) {
        side->resolved = true;
        *side->zxid = entries_zxid_from_page(side->moment, page);
        job->cluster = entries_copy_text(job->arena, page->cluster);
    } else {
        corral_page_free(side->page);
        side->page = corral_page_keep(page);
        side->used = 0;
    }
    continue_comparison(job);
}

void corral_diff_free(struct corral_diff *diff)
{
    struct comparison *job = (struct comparison *)diff;

    if (job != NULL) {
        arena_destroy(job->arena);
        mem_free(job->items);
        mem_free(job);
    }
}

int corral_compare_sized(struct corral *client, const char *path,
                         const struct corral_diff_options *given,
                         corral_diff_fn *done, void *arg, size_t size)
{
    struct corral_diff_options options;
    struct comparison *job;
    int code;

    if (given == NULL || done == NULL) {
        return reason_bad_arguments(
            "the options and the callback must not be NULL");
    }
    code = sized_copy(&options, sizeof(options), given, size);
    if (code != CORRAL_OK) {
        return code;
    }
    if ((options.flags & ~CORRAL_HISTORY_EXACT_ACLS) != 0) {
        return reason_bad_arguments("unsupported flags for a comparison: %d",
                                    options.flags);
    }
    if (options.bytes_max == 0) {
        options.bytes_max = ENTRIES_BYTES_MAX;
    }
    job = MEM_NEW(struct comparison);
    *job = (struct comparison){
        .arena = arena_create(FIRST_CHUNK),
        .client = client,
        .options = options,
        .from = {.moment = options.from_moment,
                 .at = options.from_at,
                 .zxid = &job->diff.from_zxid},
        .to = {.moment = options.to_moment,
               .at = options.to_at,
               .zxid = &job->diff.to_zxid},
        .done = done,
        .arg = arg,
    };
    job->path = entries_copy_text(job->arena, path);
    code = request_page(job, &job->from);
    if (code != CORRAL_OK) {
        corral_diff_free(&job->diff);
    }
    return code;
}

static void discard_diff(void *diff)
{
    corral_diff_free(diff);
}

static void wake_waiter(void *waiter, struct corral_diff *diff)
{
    waiter_complete_with_value(waiter, diff->code, diff, discard_diff);
}

int corral_compare_wait_sized(struct corral *client, const char *path,
                              const struct corral_diff_options *options,
                              struct corral_diff **diff, size_t size)
{
    struct waiter *waiting;
    void *value;
    int code = waiter_begin(&waiting, client, false);

    if (diff != NULL) {
        *diff = NULL;
    }
    if (code == CORRAL_OK) {
        code = corral_compare_sized(client, path, options, wake_waiter, waiting,
                                    size);
    }
    code = waiter_wait_and_release(waiting, code, diff == NULL ? NULL : &value);
    if (diff != NULL) {
        *diff = value;
    }
    return code;
}
