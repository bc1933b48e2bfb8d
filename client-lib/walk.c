/* Implements the subtree traversal. See walk.h for the design. */
#include "client-lib/walk.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "client-lib/reason.h"
#include "client-lib/recipe_support.h"
#include "client-lib/restore_znode.h"
#include "client-lib/result.h"

/* A znode with outstanding requests. */
struct step {
    struct walk *walk;
    struct corral_result *acl;     /* kept until the data arrives */
    struct corral_result *content; /* with list_leaves, kept until listed */
    struct walk_details details;
    bool has_details;
    bool repeats; /* getZnode is unsupported, so the znode is requested again */
    bool is_root;
    size_t pending; /* outstanding requests */
    char path[];
};

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char **walk_sorted_names(const struct corral_result *result)
{
    const char **names = MEM_ARRAY(const char *, result->names_count + 1);

    for (size_t i = 0; i < result->names_count; i++) {
        names[i] = result->names[i];
    }
    qsort(names, result->names_count, sizeof(*names), compare_names);
    return names;
}

void walk_init(struct walk *walk, const char *path)
{
    buf_append(&walk->queue, slice_make(path, strlen(path) + 1));
}

void walk_stop(struct walk *walk)
{
    walk->stopped = true;
    walk->queue_at = 0;
    buf_deinit(&walk->queue);
}

/* Removes the next path from the queue. The result is valid until the queue
 * changes again. */
static const char *dequeue_path(struct walk *walk)
{
    struct buf *queue = &walk->queue;
    const char *path;

    if (walk->queue_at > queue->len / 2) {
        queue->len -= walk->queue_at;
        memmove(queue->data, queue->data + walk->queue_at, queue->len);
        walk->queue_at = 0;
    }
    path = (const char *)queue->data + walk->queue_at;
    walk->queue_at += strlen(path) + 1;
    return path;
}

static bool skips_top_level_znode(const struct walk *walk, const char *name)
{
    return (walk->without_system && strcmp(name, "zookeeper") == 0) ||
           (walk->without_keeper && strcmp(name, "keeper") == 0);
}

static void enqueue_children(const struct step *step,
                             const struct corral_result *result)
{
    struct walk *walk = step->walk;
    bool top = strcmp(step->path, "/") == 0;
    const char **names;

    if (walk->stopped) {
        return;
    }
    names = walk_sorted_names(result);
    for (size_t i = 0; i < result->names_count; i++) {
        /* Ignore invalid names, which only a faulty server would send. */
        if (names[i][0] != '\0' && strchr(names[i], '/') == NULL &&
            !(top && skips_top_level_znode(walk, names[i]))) {
            buf_printf(&walk->queue, "%s/%s", top ? "" : step->path, names[i]);
            buf_append(&walk->queue, slice_make("", 1));
        }
    }
    mem_free(names);
    if (walk->queued != NULL) {
        walk->queued(walk->arg, step->path);
    }
}

/* Handles the return code of sending a request. On success, counts the request
 * as outstanding and returns true. Otherwise, reports the error to the `failed`
 * callback. */
static bool track_request(struct step *step, int code, bool listing)
{
    if (code == CORRAL_OK) {
        step->pending++;
    } else {
        step->walk->failed(step->walk->arg, code, step->path, listing);
    }
    return code == CORRAL_OK;
}

/* Returns true if a reply succeeded. Otherwise, reports the error unless it
 * only means that the znode was deleted during the traversal. */
static bool check_reply(const struct step *step, int code, bool listing)
{
    struct walk *walk = step->walk;

    if (code == CORRAL_OK) {
        walk->found = true;
    } else if (code != CORRAL_NO_NODE || !walk->found ||
               (step->is_root && walk->root_must_exist)) {
        walk->failed(walk->arg, code, step->path, listing);
    }
    return code == CORRAL_OK;
}

static void visit_znode(const struct step *step,
                        const struct corral_result *content,
                        const struct corral_stat *stat)
{
    /* The reply to getZnode includes the ACL. */
    const struct walk_node node = {
        step->path, content, step->has_details ? content : step->acl,
        step->has_details ? &step->details : NULL, stat};

    step->walk->visit(step->walk->arg, &node);
}

static void send_requests(struct step *step);

/* Marks one of the znode's requests as answered. After the last reply, frees
 * the znode's state and resumes the traversal, which can now start another
 * znode. */
static void mark_request_answered(struct step *step)
{
    struct walk *walk = step->walk;

    if (--step->pending == 0 && step->repeats) {
        step->repeats = false;
        send_requests(step);
    }
    if (step->pending == 0) {
        corral_result_free(step->acl);
        corral_result_free(step->content);
        mem_free(step);
        walk->active--;
        walk_resume(walk);
    }
}

static void on_page(void *arg, const struct corral_result *result)
{
    struct step *step = arg;

    if (check_reply(step, result->code, true)) {
        enqueue_children(step, result);
        if (!step->walk->stopped && result->number > 0 &&
            result->names_count > 0) {
            (void)track_request(
                step,
                corral_children_page(step->walk->client, step->path,
                                     result->names[result->names_count - 1],
                                     on_page, step),
                true);
        }
    }
    mark_request_answered(step);
}

static void on_children(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    struct walk *walk = step->walk;
    bool too_long = result->code == CORRAL_MARSHALLING_ERROR;
    bool listed;

    if (step->repeats) {
        mark_request_answered(step);
        return;
    }
    listed = !too_long && check_reply(step, result->code, true);
    /* Visit the znode even if listing its children failed because the list was
     * too long or access was denied. Both errors prove that the znode
     * exists. */
    if ((walk->reads == WALK_PATHS || step->content != NULL) &&
        (listed || too_long || result->code == CORRAL_NO_AUTH)) {
        visit_znode(step, step->content, listed ? result->stat : NULL);
    }
    if (listed) {
        enqueue_children(step, result);
    } else if (too_long && !walk->stopped) {
        (void)track_request(
            step,
            corral_children_page(walk->client, step->path, NULL, on_page, step),
            true);
    }
    mark_request_answered(step);
}

static void request_children(struct step *step)
{
    (void)track_request(step,
                        corral_children(step->walk->client, step->path, NULL,
                                        on_children, step),
                        true);
}

static void on_content(void *arg, const struct corral_result *result)
{
    struct step *step = arg;
    struct walk *walk = step->walk;
    int code = result->code == CORRAL_OK && step->acl != NULL ? step->acl->code
                                                              : result->code;
    bool ok = check_reply(step, code, false);

    if (ok && walk->list_leaves) {
        step->content = result_copy(result);
    } else if (ok) {
        visit_znode(step, result, result->stat);
        if (!walk->stopped && result->stat->children_count > 0) {
            request_children(step);
        }
    }
    mark_request_answered(step);
}

static void on_acl(void *arg, const struct corral_result *result)
{
    struct step *step = arg;

    step->acl = result_copy(result);
    mark_request_answered(step);
}

static void on_znode(void *arg, int code, const struct corral_entry *entry,
                     int fence_levels)
{
    struct step *step = arg;

    if (code == CORRAL_UNIMPLEMENTED) {
        step->repeats = step->walk->lacks_get_znode = true;
        mark_request_answered(step);
    } else if (code != CORRAL_OK) {
        on_content(step, &(struct corral_result){.code = code});
    } else {
        step->has_details = true;
        step->details =
            (struct walk_details){entry->node_kind, entry->ttl_ms,
                                  entry_sequence(entry), fence_levels};
        on_content(step,
                   &(struct corral_result){.data = entry->data,
                                           .data_len = entry->data_len,
                                           .stat = &entry->stat,
                                           .acl = entry->acl.items,
                                           .acl_count = entry->acl.count});
    }
}

/* Requests the data or the stat, and before that the ACL if it is needed.
 * Returns false if a request could not be sent. */
static bool request_content(struct step *step)
{
    struct walk *walk = step->walk;

    if (walk->reads == WALK_DATA_AND_ACL && !walk->lacks_get_znode) {
        return track_request(
            step, client_get_znode(walk->client, step->path, on_znode, step),
            false);
    }
    if (walk->reads == WALK_DATA_AND_ACL &&
        !track_request(step,
                       corral_get_acl(walk->client, step->path, on_acl, step),
                       false)) {
        return false;
    }
    return track_request(
        step,
        (walk->reads == WALK_STAT ? corral_exists : corral_get)(
            walk->client, step->path, NULL, on_content, step),
        false);
}

/* Requests the content and the children of a znode, as far as they are needed.
 * The replies arrive in this order. */
static void send_requests(struct step *step)
{
    const struct walk *walk = step->walk;

    if (walk->reads == WALK_PATHS ||
        (request_content(step) && walk->list_leaves)) {
        request_children(step);
    }
}

static void request_next_znode(struct walk *walk)
{
    const char *path = dequeue_path(walk);
    size_t size = strlen(path) + 1;
    struct step *step = mem_zalloc(sizeof(*step) + size);

    step->walk = walk;
    step->is_root = !walk->found;
    memcpy(step->path, path, size);
    if (walk->expirations == client_expirations(walk->client)) {
        send_requests(step);
    } else {
        reason_set(REASON_EXPIRED);
        walk->failed(walk->arg, CORRAL_CONNECTION_LOSS, step->path, false);
        walk_stop(walk);
    }
    if (step->pending > 0) {
        walk->active++;
    } else {
        mem_free(step);
    }
}

void walk_resume(void *arg)
{
    struct walk *walk = arg;

    if (!walk->started) {
        walk->started = true;
        walk->expirations = client_expirations(walk->client);
    }
    while (walk->queue_at < walk->queue.len && walk->active < walk->window &&
           (walk->paused == NULL || !walk->paused(walk->arg))) {
        request_next_znode(walk);
    }
    if (walk->active == 0 && walk->queue_at == walk->queue.len) {
        walk_stop(walk);
        walk->done(walk->arg);
    }
}
