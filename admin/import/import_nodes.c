/* Creates the znodes of an import with pipelined requests. The server executes
 * them in order, so parents exist before their children. */
#include <string.h>

#include "admin/export_json.h"
#include "admin/import/import_internal.h"
#include "base/mem.h"
#include "client-lib/reason.h"
#include "client-lib/restore_znode.h"
#include "client-lib/result.h"

void import_node_free(struct import_node *node)
{
    export_line_deinit(&node->line);
    corral_result_free(node->old_acl);
    mem_free(node->path);
    mem_free(node);
}

char *import_destination_path(const struct import *import, const char *path)
{
    char *renamed = import_parents_renumber_path(&import->parents, path);
    char *moved;

    if (import->options.to == NULL) {
        return renamed;
    }
    moved = path_text_rebase(renamed, import->root, import->options.to);
    mem_free(renamed);
    return moved;
}

bool import_acls_equal(struct corral_acl_list a, struct corral_acl_list b)
{
    for (size_t i = 0; i < a.count && i < b.count; i++) {
        if (a.items[i].perms != b.items[i].perms ||
            strcmp(a.items[i].scheme, b.items[i].scheme) != 0 ||
            strcmp(a.items[i].id, b.items[i].id) != 0) {
            return false;
        }
    }
    return a.count == b.count;
}

static void complete_node_import(struct import_node *node, int code)
{
    struct pipeline *pipe = &node->import->pipe;

    if (code == CORRAL_NO_NODE || code == CORRAL_BAD_ARGUMENTS) {
        /* Stop the import, because the znode's children would fail as well. */
        (void)pthread_mutex_lock(&pipe->mutex);
        pipe->stop = true;
        (void)pthread_mutex_unlock(&pipe->mutex);
    }
    node->may_keep_temporary_acl =
        code != CORRAL_OK && (node->may_keep_temporary_acl ||
                              (node->acl_last && import_may_be_applied(code)));
    if ((node->acl_last && code == CORRAL_OK) || node->may_keep_temporary_acl) {
        (void)pthread_mutex_lock(&pipe->mutex);
        node->next = node->import->late;
        node->import->late = node;
        (void)pthread_mutex_unlock(&pipe->mutex);
        pipeline_complete_request(pipe, code, node->path, node->bytes);
        return;
    }
    pipeline_complete_request(pipe, code, node->path, node->bytes);
    import_node_free(node);
}

/* ---- overwriting ----------------------------------------------------------
 */

static void handle_overwrite_result(struct import_node *node, int code)
{
    if (code == CORRAL_OK) {
        node->import->result->overwritten++;
    } else if (code == CORRAL_BAD_VERSION) {
        node->import->result->skipped++;
        node->acl_last = false;
        code = CORRAL_OK;
    }
    complete_node_import(node, code);
}

/* Completes the overwrite with an error if the next request could not be
 * sent. */
static void check_sent(struct import_node *node, int code)
{
    if (code != CORRAL_OK) {
        handle_overwrite_result(node, code);
    }
}

static void on_overwritten(void *arg, const struct corral_result *result)
{
    handle_overwrite_result(arg, result->code);
}

static void write_data(struct import_node *node, corral_done_fn *done)
{
    check_sent(node,
               corral_set(node->import->client, node->path, node->line.data,
                          node->line.len, node->version, done, node));
}

static void write_acl(struct import_node *node,
                      const struct corral_acl_list *acl, corral_done_fn *done)
{
    check_sent(node, corral_set_acl(node->import->client, node->path, acl, -1,
                                    done, node));
}

static void on_unwritable_data(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;
    bool same = result->code == CORRAL_OK &&
                slice_equal(slice_make(result->data, result->data_len),
                            slice_make(node->line.data, node->line.len));

    handle_overwrite_result(node, same ? CORRAL_OK : CORRAL_NO_AUTH);
}

/* Handles the write to a znode that keeps its ACL. That ACL may come from an
 * earlier run of the import and deny the write, which is not an error if the
 * znode already has the data. */
static void on_only_data_written(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;

    if (result->code == CORRAL_NO_AUTH) {
        check_sent(node, corral_get(node->import->client, node->path, NULL,
                                    on_unwritable_data, node));
    } else {
        handle_overwrite_result(node, result->code);
    }
}

/* Returns the counter that the znode must be given together with its ACL, or 0.
 * Raising a counter above 31 bits later would need ADMIN permission, which that
 * ACL may deny. If is_new is true, leaves room for creating the children. */
static int64_t early_counter(const struct import_node *node, bool is_new)
{
    const struct import_parent *parent =
        import_parents_find(&node->import->parents, node->line.path);

    if (parent == NULL || parent->next < 0 ||
        import_parent_target_counter(parent) <= INT32_MAX) {
        return 0;
    }
    return import_parent_target_counter(parent) -
           (is_new ? parent->children : 0);
}

static void overwrite_atomically(struct import_node *node)
{
    /* Write the data first, because the new ACL may deny the write. */
    const struct restore_op ops[] = {
        {.op = {.type = CORRAL_OP_SET,
                .path = node->path,
                .data = node->line.data,
                .len = node->line.len,
                .version = node->version}},
        {.znode = {.path = node->path,
                   .flags = ZK_ZNODE_SET_ACL | node->flags,
                   .sequence = early_counter(node, false),
                   .create.acl = node->acl}}};

    check_sent(node, client_restore_multi(node->import->client, ops, 2,
                                          on_overwritten, node));
}

static struct corral_acl_list old_acl(const struct import_node *node)
{
    return (struct corral_acl_list){node->old_acl->acl,
                                    node->old_acl->acl_count};
}

static void on_old_acl_restored(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;

    node->may_keep_temporary_acl = result->code != CORRAL_OK;
    handle_overwrite_result(node, result->code == CORRAL_OK ? node->write_code
                                                            : result->code);
}

static void on_public_data_written(void *arg,
                                   const struct corral_result *result)
{
    struct import_node *node = arg;

    if (result->code == CORRAL_OK) {
        write_acl(node, node->acl, on_overwritten);
    } else {
        handle_overwrite_result(node, result->code);
    }
}

static void on_private_data_written(void *arg,
                                    const struct corral_result *result)
{
    struct import_node *node = arg;
    const struct corral_acl_list old = old_acl(node);

    node->write_code = result->code;
    /* After a connection loss, the znode may already have the new data. */
    if (result->code == CORRAL_OK || result->code == CORRAL_CONNECTION_LOSS) {
        on_public_data_written(node, result);
    } else {
        write_acl(node, &old, on_old_acl_restored);
    }
}

static void on_made_private(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;

    node->may_keep_temporary_acl = import_may_be_applied(result->code);
    if (result->code == CORRAL_OK) {
        write_data(node, on_private_data_written);
    } else {
        handle_overwrite_result(node, result->code);
    }
}

static bool anyone_may_read(struct corral_acl_list acl)
{
    for (size_t i = 0; i < acl.count; i++) {
        if (strcmp(acl.items[i].scheme, "world") == 0 &&
            (acl.items[i].perms & CORRAL_PERM_READ) != 0) {
            return true;
        }
    }
    return false;
}

/* Chooses how to overwrite a znode, so that the old ACL never exposes the new
 * data and the new ACL never exposes the old data. ZooKeeper's multi cannot
 * change an ACL, so without restoreZnode, only this client has access to a
 * private znode while the data is written. */
static void on_old_acl(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;
    struct import *import = node->import;
    const struct corral_acl_list acl =
        node->acl_last ? node->line.acl : *node->acl;
    bool only_if_unmodified = node->version == 0;

    if (result->code != CORRAL_OK) {
        handle_overwrite_result(node, result->code);
        return;
    }
    node->old_acl = result_copy(result);
    if (only_if_unmodified && result->stat->version != 0) {
        handle_overwrite_result(node, CORRAL_BAD_VERSION);
    } else if ((only_if_unmodified && result->stat->aversion != 0) ||
               import_acls_equal(export_final_acl(old_acl(node)), acl)) {
        node->acl_last = false;
        write_data(node, on_only_data_written);
    } else if (import->restores) {
        overwrite_atomically(node);
    } else if (anyone_may_read(acl)) {
        write_data(node, on_public_data_written);
    } else if (import->client_only.count > 0) {
        write_acl(node, &import->client_only, on_made_private);
    } else {
        reason_set("on this server, you must authenticate with --auth to "
                   "overwrite a znode with private data");
        handle_overwrite_result(node, CORRAL_NO_AUTH);
    }
}

static void overwrite_node(struct import_node *node)
{
    if (node->import->options.no_acl) {
        write_data(node, on_only_data_written);
    } else {
        check_sent(node, corral_get_acl(node->import->client, node->path,
                                        on_old_acl, node));
    }
}

/* ---- creating -------------------------------------------------------------
 */

/* Handles the result of a create. An existing znode is not an error if it is to
 * be skipped or overwritten. */
static void handle_create_result(struct import_node *node, int code)
{
    struct import *import = node->import;
    bool is_root =
        strcmp(node->path, "/") == 0 && import->access->chroot[0] == '\0';
    bool write = import->options.overwrite;

    if (is_root && !import->options.overwrite && !import->options.skip) {
        /* The root znode always exists, so update it instead of creating it.
         * Expect version 0, so that a root that has already been written is not
         * overwritten. */
        write = node->line.len > 0 || node->line.acl.count > 0;
        node->version = 0;
    }
    if (code == CORRAL_NODE_EXISTS && write) {
        overwrite_node(node);
        return;
    }
    if (code == CORRAL_NODE_EXISTS && (import->options.skip || is_root)) {
        import->result->skipped++;
        node->acl_last = false;
        code = CORRAL_OK;
    }
    complete_node_import(node, code);
}

/* Handles the reply for a nonexistent child of a znode that this client may not
 * read. A subtree ACL denies access to that child too, whereas an ordinary ACL
 * does not, and proves that the znode exists. */
static void on_child_exists_reply(void *arg, const struct corral_result *result)
{
    handle_create_result(arg, result->code == CORRAL_NO_NODE
                                  ? CORRAL_NODE_EXISTS
                                  : CORRAL_NO_AUTH);
}

/* Handles the reply to the exists request that follows a create rejected with
 * CORRAL_NO_AUTH. That error does not reveal whether the znode exists. */
static void on_exists_reply(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;

    if (result->code == CORRAL_NO_AUTH) {
        char *child = path_text_rebase("/" IMPORT_TEMP_NAME, "/", node->path);
        int code = corral_exists(node->import->client, child, NULL,
                                 on_child_exists_reply, node);

        mem_free(child);
        if (code == CORRAL_OK) {
            return;
        }
    }
    handle_create_result(node, result->code == CORRAL_OK ? CORRAL_NODE_EXISTS
                                                         : CORRAL_NO_AUTH);
}

static void on_create_reply(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;
    struct import *import = node->import;

    if (result->code == CORRAL_OK) {
        import->result->created++;
    } else if (result->code == CORRAL_NO_AUTH &&
               (import->options.skip || import->options.overwrite) &&
               corral_exists(import->client, node->path, NULL, on_exists_reply,
                             node) == CORRAL_OK) {
        return;
    }
    handle_create_result(node, result->code);
}

/* Returns true if the create of a znode needs additional requests. */
static bool reserves_numbers(const struct import_node *node)
{
    const struct import *import = node->import;
    const struct import_parent *parent =
        import->options.skip
            ? import_parents_find(&import->parents, node->line.path)
            : NULL;

    return parent != NULL && parent->next >= 0 && parent->highest >= 0;
}

/* Creates a parent and reserves its children's numbers, because a child would
 * be skipped if a running application got that child's name. The reservation
 * before the create keeps an existing parent from expiring, and the one after
 * it covers a parent that an application has just created. Their errors are
 * ignored, because finishing the parent repeats the request and reports
 * them. */
static int create_and_reserve(struct import_node *node,
                              const struct restore_znode *znode)
{
    struct corral *client = node->import->client;
    /* The reply to the first request may free the node at any time. */
    char *path = mem_copy_text(znode->path);
    const struct restore_znode existing = {.path = path,
                                           .flags = ZK_ZNODE_UNFINISHED,
                                           .sequence = znode->sequence};
    int code;

    (void)client_restore_znode(client, &existing, NULL, NULL);
    code = client_restore_znode(client, znode, on_create_reply, node);
    if (code == CORRAL_OK) {
        (void)client_restore_znode(client, &existing, NULL, NULL);
    }
    mem_free(path);
    return code;
}

struct corral_create_options
import_create_options(const struct import *import,
                      const struct export_line *line)
{
    bool lacks_type = line->kind == CORRAL_CONTAINER ? import->lacks_containers
                                                     : import->lacks_ttls;

    return lacks_type ? (struct corral_create_options){0}
                      : (struct corral_create_options){.kind = line->kind,
                                                       .ttl_ms = line->ttl_ms};
}

size_t import_create_size(const struct export_line *line, const char *path)
{
    size_t bytes = IMPORT_OP_BYTES + strlen(path) + line->len;

    for (size_t i = 0; i < line->acl.count; i++) {
        bytes += 3 * sizeof(int32_t) + strlen(line->acl.items[i].scheme) +
                 strlen(line->acl.items[i].id);
    }
    return bytes;
}

struct restore_znode import_prepare_restore(struct import_node *node)
{
    const struct import *import = node->import;
    const struct export_line *line = &node->line;
    struct import_parent *parent =
        import_parents_find(&import->parents, line->path);
    struct restore_znode znode = {.path = node->path,
                                  .data = line->data,
                                  .len = line->len,
                                  .create =
                                      import_create_options(import, line)};

    znode.create.acl = node->acl;
    if (parent != NULL) {
        parent->unfinished = true;
        node->flags = ZK_ZNODE_UNFINISHED;
        znode.sequence = reserves_numbers(node)
                             ? import_parent_target_counter(parent)
                             : early_counter(node, true);
    }
    znode.flags = ZK_ZNODE_CREATE | node->flags;
    return znode;
}

static int send_create(struct import_node *node)
{
    const struct import *import = node->import;
    const struct export_line *line = &node->line;
    struct restore_znode znode;

    if (!import->restores) {
        struct corral_create_options options =
            import_create_options(import, line);

        options.acl = node->acl;
        return corral_create(import->client, node->path, line->data, line->len,
                             &options, on_create_reply, node);
    }
    znode = import_prepare_restore(node);
    return reserves_numbers(node) ? create_and_reserve(node, &znode)
                                  : client_restore_znode(import->client, &znode,
                                                         on_create_reply, node);
}

bool import_send_node(struct import_node *node)
{
    int code;

    if (!pipeline_reserve(&node->import->pipe, node->bytes)) {
        import_node_free(node);
        return false;
    }
    code = send_create(node);
    if (code != CORRAL_OK) {
        complete_node_import(node, code);
    }
    return true;
}
