/* Combines the creates of a large import into multis, which cost the servers
 * far less than individual requests.
 *
 * A rejected multi has changed nothing, so its znodes are sent again
 * individually, and import_nodes.c handles the result of each. Nothing is sent
 * while a multi is outstanding, so the znodes are still created in the order of
 * the file. The next batch is parsed in the meantime.
 *
 * Servers without restoreZnode receive no multis, because ZooKeeper closes the
 * connection if a request exceeds its size limit, which is unknown. */
#include <string.h>

#include "admin/import/import_internal.h"
#include "proto/path.h"

/* A multi needs one round trip, as does a window of individual requests. A
 * smaller multi would therefore slow the import on a link with high latency. */
#define BATCH_NODES PIPELINE_WINDOW
/* Keeps a multi below the servers' default limit on the size of a request. */
#define BATCH_BYTES_MAX 800000
/* Limits the batches that are sent individually after a rejection. */
#define PAUSE_MAX 16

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

/* Waits for the outstanding multi, and resends its znodes if it was rejected.
 */
static bool settle_multi(struct import *import)
{
    struct import_batches *batches = &import->batches;

    if (!batches->awaits_reply) {
        return true;
    }
    if (!pipeline_reserve(&import->pipe, 0)) {
        return false;
    }
    pipeline_release(&import->pipe, 0);
    batches->awaits_reply = false;
    if (batches->sent.first == NULL) {
        batches->next_pause = 0;
        return true;
    }
    /* Back off, because the following znodes probably exist too. */
    batches->pause = batches->next_pause;
    batches->next_pause = (unsigned)min_size(2 * batches->pause + 1, PAUSE_MAX);
    return send_individually(&batches->sent);
}

static void on_multi_reply(void *arg, const struct corral_result *result)
{
    struct import *import = arg;
    struct import_node *node;

    /* If the multi may have been applied, a second create would mistake the
     * import's own znodes for existing ones. */
    while (import_may_be_applied(result->code) &&
           (node = take_node(&import->batches.sent)) != NULL) {
        import->result->created += result->code == CORRAL_OK;
        (void)pipeline_record_result(&import->pipe, result->code, node->path);
        import_node_free(node);
    }
    pipeline_release(&import->pipe, PIPELINE_ALONE);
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

static bool send_multi(struct import *import)
{
    struct import_batches *batches = &import->batches;
    struct restore_op *ops;
    size_t count = 0;

    if (!pipeline_reserve(&import->pipe, PIPELINE_ALONE)) {
        return false;
    }
    batches->sent = batches->unsent;
    batches->unsent = (struct import_batch){0};
    batches->awaits_reply = true;
    ops = MEM_ARRAY(struct restore_op, batches->sent.count);
    for (struct import_node *node = batches->sent.first; node != NULL;
         node = node->next) {
        ops[count++] = build_op(node);
    }
    if (client_restore_multi(import->client, ops, count, on_multi_reply,
                             import) != CORRAL_OK) {
        pipeline_release(&import->pipe, PIPELINE_ALONE);
    }
    mem_free(ops);
    return true;
}

static bool send_batch(struct import *import)
{
    struct import_batches *batches = &import->batches;

    if (!settle_multi(import)) {
        return false;
    }
    if (batches->pause > 0) {
        batches->pause--;
    } else if (batches->unsent.count == BATCH_NODES) {
        return send_multi(import);
    }
    return send_individually(&batches->unsent);
}

int import_flush_batches(struct import *import)
{
    return send_batch(import) && settle_multi(import) ? CORRAL_OK
                                                      : CORRAL_INTERRUPTED;
}

void import_discard_batches(struct import *import)
{
    struct import_node *node;

    while ((node = take_node(&import->batches.sent)) != NULL ||
           (node = take_node(&import->batches.unsent)) != NULL) {
        import_node_free(node);
    }
}

/* Takes ownership of node. Returns a result code. */
static int add_to_batch(struct import *import, struct import_node *node)
{
    struct import_batch *batch = &import->batches.unsent;
    size_t bytes = strlen(import->access->chroot) +
                   import_create_size(&node->line, node->path);
    bool is_full = batch->count == BATCH_NODES ||
                   batch->bytes + bytes > BATCH_BYTES_MAX ||
                   batch->memory + node->bytes > import->pipe.bytes_max / 2;

    if (is_full && !send_batch(import)) {
        import_node_free(node);
        return CORRAL_INTERRUPTED;
    }
    *(batch->first == NULL ? &batch->first : &batch->last->next) = node;
    batch->last = node;
    batch->count++;
    batch->bytes += bytes;
    batch->memory += node->bytes;
    return CORRAL_OK;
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
    if (status == CORRAL_OK && import->restores &&
        node->bytes <= BATCH_BYTES_MAX && !import_reserves_numbers(node)) {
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
