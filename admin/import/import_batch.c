/* Combines the creates of a large import into multis, which cost the servers
 * far less than individual requests.
 *
 * Several multis are outstanding (see client-lib/recipes/batch_window.h). A
 * rejected multi has changed nothing, so its znodes and the rest of the file
 * are sent individually, and import_nodes.c handles the result of each. Each
 * multi checks that the last znode of its predecessor exists. It can therefore
 * overtake rejected znodes only if that znode existed before, which is an
 * error. An import that accepts existing znodes sends no multis.
 *
 * Servers without restoreZnode receive no multis, because ZooKeeper closes the
 * connection if a request exceeds its size limit, which is unknown. */
#include <string.h>

#include "admin/import/import_internal.h"
#include "base/clock.h"
#include "proto/path.h"

/* Znodes are collected until they fill half of the window or this many bytes,
 * and are sent as consecutive multis, which the servers commit together. */
#define BURST_BYTES 200000

struct sent_multi {
    struct import *import;
    struct import_batch batch;
    int64_t sent_ms;
};

static size_t create_size(const struct import_node *node)
{
    return strlen(node->import->access->chroot) +
           import_create_size(&node->line, node->path);
}

static void append_node(struct import_batch *batch, struct import_node *node)
{
    node->next = NULL;
    *(batch->first == NULL ? &batch->first : &batch->last->next) = node;
    batch->last = node;
    batch->count++;
    batch->bytes += create_size(node);
    batch->memory += node->bytes;
}

/* Removes the first znode from a batch, and returns it or NULL. */
static struct import_node *take_node(struct import_batch *batch)
{
    struct import_node *node = batch->first;

    if (node != NULL) {
        batch->first = node->next;
    }
    if (batch->first == NULL) {
        *batch = (struct import_batch){0};
    }
    return node;
}

/* This function and the following ones return false if the pipeline has
 * stopped. */
static bool send_individually(struct import_batch *batch)
{
    while (batch->first != NULL) {
        if (!import_send_node(take_node(batch))) {
            return false;
        }
    }
    return true;
}

static bool wait_for_replies(struct import *import)
{
    if (!pipeline_reserve(&import->pipe, PIPELINE_ALONE)) {
        return false;
    }
    pipeline_release(&import->pipe, PIPELINE_ALONE);
    return true;
}

/* Waits for the outstanding multis, and resends the rejected znodes. */
static bool settle_multis(struct import *import)
{
    struct import_batches *batches = &import->batches;

    if (!batches->awaits_replies) {
        return true;
    }
    if (!wait_for_replies(import)) {
        return false;
    }
    batches->awaits_replies = false;
    batches->disabled = batches->rejected.first != NULL;
    for (size_t i = 0; i < batches->until_failure; i++) {
        if (!import_send_node(take_node(&batches->rejected))) {
            return false;
        }
    }
    /* The same create will probably fail again, and stop the import. */
    return wait_for_replies(import) && send_individually(&batches->rejected);
}

/* Returns the number of creates up to and including the failed one. */
static size_t count_until_failure(const struct corral_result *result,
                                  size_t creates)
{
    size_t after = 0;

    for (size_t i = 0; i < result->parts_count; i++) {
        if (result->parts[i].code == result->code) {
            after = result->parts_count - 1 - i;
            break;
        }
    }
    return creates - min_size(after, creates);
}

static void on_multi_reply(void *arg, const struct corral_result *result)
{
    struct sent_multi *multi = arg;
    struct import *import = multi->import;
    size_t count = multi->batch.count, memory = multi->batch.memory;
    struct import_node *node;

    /* If the multi may have been applied, a second create would mistake the
     * import's own znodes for existing ones. */
    while (import_may_be_applied(result->code) &&
           (node = take_node(&multi->batch)) != NULL) {
        import->result->created += result->code == CORRAL_OK;
        (void)pipeline_record_result(&import->pipe, result->code, node->path);
        import_node_free(node);
    }
    (void)pthread_mutex_lock(&import->pipe.mutex);
    if (multi->batch.first != NULL && import->batches.rejected.first == NULL) {
        import->batches.until_failure = count_until_failure(result, count);
    }
    while ((node = take_node(&multi->batch)) != NULL) {
        append_node(&import->batches.rejected, node);
    }
    batch_window_update(&import->batches.window, count,
                        clock_monotonic_ms() - multi->sent_ms);
    (void)pthread_mutex_unlock(&import->pipe.mutex);
    mem_free(multi);
    pipeline_release_many(&import->pipe, count, memory);
}

/* Prefers an ordinary create, which is cheaper for the servers. That operation
 * cannot use the temporary ACL entry of a parent. */
static struct restore_op build_op(struct import_node *node)
{
    const struct import *import = node->import;
    struct restore_znode znode = import_prepare_restore(node);

    return znode.flags == ZK_ZNODE_CREATE &&
                   (!import->has_acls || import->options.no_acl)
               ? import_ordinary_create(&znode)
               : (struct restore_op){.znode = znode};
}

/* Sends batch as a multi. Returns false, and leaves the znodes to the caller,
 * if an earlier multi was rejected or this one cannot be submitted. */
static bool try_send_multi(struct import *import, struct import_batch batch)
{
    struct import_batches *batches = &import->batches;
    struct sent_multi *multi;
    struct restore_op *ops;
    size_t count = 0;
    char *last_path;
    bool is_rejected;
    int code;

    (void)pthread_mutex_lock(&import->pipe.mutex);
    is_rejected = batches->rejected.first != NULL;
    batches->window_copy = batches->window;
    (void)pthread_mutex_unlock(&import->pipe.mutex);
    if (is_rejected ||
        !pipeline_reserve_many(&import->pipe, batch.count, batch.memory,
                               batch_window_size(&batches->window_copy))) {
        return false;
    }
    ops = MEM_ARRAY(struct restore_op, batch.count + 1);
    if (batches->awaits_replies) {
        ops[count++] = (struct restore_op){.op = {.type = CORRAL_OP_CHECK,
                                                  .path = batches->last_path,
                                                  .version = -1}};
    }
    for (struct import_node *node = batch.first; node != NULL;
         node = node->next) {
        ops[count++] = build_op(node);
    }
    /* The reply can free the nodes at any time after the submission. */
    last_path = mem_copy_text(batch.last->path);
    multi = MEM_NEW(struct sent_multi);
    *multi = (struct sent_multi){import, batch, clock_monotonic_ms()};
    code =
        client_restore_multi(import->client, ops, count, on_multi_reply, multi);
    mem_free(ops);
    mem_free(batches->last_path);
    batches->last_path = last_path;
    if (code != CORRAL_OK) {
        mem_free(multi);
        pipeline_release_many(&import->pipe, batch.count, batch.memory);
        return false;
    }
    batches->awaits_replies = true;
    return true;
}

/* Sends the unsent znodes as multis. Returns false if any znodes remain. */
static bool try_send_multis(struct import *import)
{
    struct import_batch *unsent = &import->batches.unsent;

    while (unsent->first != NULL) {
        size_t count = batch_window_batch_size(&import->batches.window_copy);
        size_t bytes = batch_window_batch_bytes(&import->batches.window_copy);
        struct import_batch batch = {0};

        do {
            append_node(&batch, take_node(unsent));
        } while (unsent->first != NULL && batch.count < count &&
                 batch.bytes + create_size(unsent->first) <= bytes);
        if (!try_send_multi(import, batch)) {
            while (unsent->first != NULL) {
                append_node(&batch, take_node(unsent));
            }
            *unsent = batch;
            return false;
        }
    }
    return true;
}

/* Individual creates must wait for the outstanding multis, which may contain
 * their parents and be rejected. To avoid that wait, even a small batch is a
 * multi if it follows one. */
static bool send_batch(struct import *import, bool is_full)
{
    struct import_batches *batches = &import->batches;
    size_t count = batches->unsent.count;
    bool is_multi = batches->awaits_replies ? count > 0 : is_full && count > 1;

    return (is_multi && try_send_multis(import)) ||
           (settle_multis(import) && send_individually(&batches->unsent));
}

int import_flush_batches(struct import *import)
{
    return send_batch(import, false) && settle_multis(import)
               ? CORRAL_OK
               : CORRAL_INTERRUPTED;
}

void import_discard_batches(struct import *import)
{
    struct import_node *node;

    while ((node = take_node(&import->batches.rejected)) != NULL ||
           (node = take_node(&import->batches.unsent)) != NULL) {
        import_node_free(node);
    }
    mem_free(import->batches.last_path);
    import->batches.last_path = NULL;
}

/* Takes ownership of node. Returns a result code. */
static int add_to_batch(struct import *import, struct import_node *node)
{
    struct import_batch *batch = &import->batches.unsent;
    size_t window = batch_window_size(&import->batches.window_copy);
    bool is_full = batch->count >= window / 2 ||
                   batch->bytes + create_size(node) > BURST_BYTES ||
                   batch->memory + node->bytes > import->pipe.bytes_max / 2;

    if (is_full && !send_batch(import, true)) {
        import_node_free(node);
        return CORRAL_INTERRUPTED;
    }
    append_node(batch, node);
    return CORRAL_OK;
}

/* The root znode usually exists, which would cause a rejection. */
static bool may_batch(const struct import *import,
                      const struct import_node *node)
{
    return import->restores && !import->batches.disabled &&
           !import->options.skip && !import->options.overwrite &&
           node->path[1] != '\0';
}

/* Returns true if an earlier line of the file describes the line's parent. */
static bool follows_parent(const struct import *import,
                           const struct export_line *line)
{
    const struct import_parent *parent;
    char *path;

    if (line->path[1] == '\0') {
        return false;
    }
    path = text_copy(path_parent(slice_from_text(line->path)));
    parent = import_parents_find(&import->parents, path);
    mem_free(path);
    return parent != NULL && parent->is_submitted;
}

/* Creates the missing ancestors of a znode. This is needed for the first znode
 * in the file and for other znodes whose parents are not in the file. */
static int create_ancestors(struct import *import,
                            const struct import_node *node)
{
    const char *path = node->path;
    char *parent;
    bool is_known;
    int code;

    if (import->only_new || path[1] == '\0' ||
        (import->made != NULL && path_text_is_within(path, import->made))) {
        return CORRAL_OK;
    }
    parent = text_copy(path_parent(slice_from_text(path)));
    is_known =
        parent[1] == '\0' || follows_parent(import, &node->line) ||
        (import->made != NULL && path_text_is_within(import->made, parent));
    /* An ancestor in an unsent batch would otherwise get the open ACL. */
    code = is_known ? CORRAL_OK : import_flush_batches(import);
    if (!is_known && code == CORRAL_OK) {
        code = task_fail(import->task,
                         corral_make_path_wait(import->client, parent),
                         import->what, parent);
    }
    mem_free(import->made);
    import->made = mem_copy_text(path);
    mem_free(parent);
    return code;
}

int import_create_node(struct import *import, struct export_line *line)
{
    struct import_node *node = MEM_NEW(struct import_node);
    struct import_parent *as_parent =
        import_parents_find(&import->parents, line->path);
    int status;

    *node = (struct import_node){
        .import = import,
        .line = *line,
        .path = import_destination_path(import, line->path),
        .version = -1,
    };
    node->bytes = line->len + line->memory + strlen(node->path) + 256;
    status = create_ancestors(import, node);
    if (as_parent != NULL) {
        as_parent->is_submitted = true;
    }
    if (status == CORRAL_OK) {
        node->acl = import_choose_acl(import, node, &status);
    }
    if (status == CORRAL_OK && may_batch(import, node)) {
        return add_to_batch(import, node);
    }
    if (status == CORRAL_OK) {
        status = import_flush_batches(import);
    }
    if (status != CORRAL_OK) {
        import_node_free(node);
        return status;
    }
    return import_send_node(node) ? CORRAL_OK : CORRAL_INTERRUPTED;
}
