/* Creates the znodes of an import with pipelined requests. The server executes
 * them in order, so parents exist before their children. */
#include <string.h>

#include "base/mem.h"
#include "tools/corral/backup/import.h"
#include "tools/corral/text.h"

/* Creates the missing ancestors of path. This is needed for the first znode in
 * the file and for other znodes whose parents are not in the file. */
static int create_ancestors(struct import *import, const char *path)
{
    if (import->made != NULL && cli_path_is_within(path, import->made)) {
        return CLI_OK;
    }
    mem_free(import->made);
    import->made = mem_copy_text(path);
    return cli_make_parents(import->cli, import->client, path, "import");
}

void import_node_free(struct import_node *node)
{
    export_line_deinit(&node->line);
    mem_free(node->path);
    mem_free(node);
}

char *import_destination_path(const struct import *import, const char *path)
{
    char *renamed = import_parents_renumber_path(&import->parents, path);
    char *moved;

    if (import->to == NULL) {
        return renamed;
    }
    moved = cli_path_rebase(renamed, import->root, import->to);
    mem_free(renamed);
    return moved;
}

static void complete_node_import(struct import_node *node, int code)
{
    struct cli_pipeline *pipe = &node->import->pipe;

    if (code == CORRAL_NO_NODE || code == CORRAL_BAD_ARGUMENTS) {
        /* Stop the import, because the znode's children would fail as well. */
        (void)pthread_mutex_lock(&pipe->mutex);
        pipe->stop = true;
        (void)pthread_mutex_unlock(&pipe->mutex);
    }
    if (node->acl_last && code == CORRAL_OK) {
        (void)pthread_mutex_lock(&pipe->mutex);
        node->next = node->import->late;
        node->import->late = node;
        (void)pthread_mutex_unlock(&pipe->mutex);
        cli_pipeline_complete_request(pipe, code, node->path, node->bytes);
        return;
    }
    cli_pipeline_complete_request(pipe, code, node->path, node->bytes);
    import_node_free(node);
}

static void handle_overwrite_result(struct import_node *node, int code)
{
    if (code == CORRAL_OK) {
        node->import->overwritten++;
    } else if (code == CORRAL_BAD_VERSION) {
        node->import->skipped++;
        node->acl_last = false;
        code = CORRAL_OK;
    }
    complete_node_import(node, code);
}

static void on_set_acl_reply(void *arg, const struct corral_result *result)
{
    handle_overwrite_result(arg, result->code);
}

static void on_set_data_reply(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;
    int code = result->code;

    if (code == CORRAL_OK && !node->import->no_acl) {
        code = corral_set_acl(node->import->client, node->path, node->acl,
                              node->version, on_set_acl_reply, node);
        if (code == CORRAL_OK) {
            return;
        }
    }
    handle_overwrite_result(node, code);
}

/* Handles the result of a create. An existing znode is not an error if it is to
 * be skipped or overwritten. */
static void handle_create_result(struct import_node *node, int code)
{
    struct import *import = node->import;
    bool is_root =
        strcmp(node->path, "/") == 0 && cli_get_chroot(import->cli)[0] == '\0';
    bool write = import->overwrite;

    if (is_root && !import->overwrite && !import->skip) {
        /* The root znode always exists, so update it instead of creating it.
         * Expect version 0, so that a root that has already been written is not
         * overwritten. */
        write = node->line.len > 0 || node->line.acl.count > 0;
        node->version = 0;
    }
    if (code == CORRAL_NODE_EXISTS && write) {
        code =
            corral_set(import->client, node->path, node->line.data,
                       node->line.len, node->version, on_set_data_reply, node);
        if (code == CORRAL_OK) {
            return;
        }
    } else if (code == CORRAL_NODE_EXISTS && (import->skip || is_root)) {
        import->skipped++;
        node->acl_last = false;
        code = CORRAL_OK;
    }
    complete_node_import(node, code);
}

/* Handles the reply to the exists request that follows a create rejected with
 * CORRAL_NO_AUTH. That error does not reveal whether the znode exists. */
static void on_exists_reply(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;

    handle_create_result(node, result->code == CORRAL_OK ? CORRAL_NODE_EXISTS
                                                         : CORRAL_NO_AUTH);
}

static void on_create_reply(void *arg, const struct corral_result *result)
{
    struct import_node *node = arg;
    struct import *import = node->import;

    if (result->code == CORRAL_OK) {
        import->created++;
    } else if (result->code == CORRAL_NO_AUTH &&
               (import->skip || import->overwrite) &&
               corral_exists(import->client, node->path, NULL, on_exists_reply,
                             node) == CORRAL_OK) {
        return;
    }
    handle_create_result(node, result->code);
}

int import_create_node(struct import *import, struct export_line *line)
{
    struct import_node *node = MEM_NEW(struct import_node);
    struct corral_create_options options = {0};
    int status, code;

    *node = (struct import_node){
        .import = import,
        .line = *line,
        .path = import_destination_path(import, line->path),
        .version = -1,
    };
    node->bytes = line->len + strlen(node->path) + 256;
    status = create_ancestors(import, node->path);
    if (status == CLI_OK) {
        node->acl = import_choose_acl(import, node, &status);
    }
    if (status != CLI_OK || !cli_pipeline_reserve(&import->pipe, node->bytes)) {
        import_node_free(node);
        return CLI_FAILED;
    }
    options.acl = node->acl;
    code = corral_create(import->client, node->path, node->line.data,
                         node->line.len, &options, on_create_reply, node);
    if (code != CORRAL_OK) {
        complete_node_import(node, code);
    }
    return CLI_OK;
}
