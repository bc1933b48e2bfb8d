/* Copies and moves subtrees, by exporting them into memory and importing that
 * export. Nothing is written until the whole source has been read. */
#include <string.h>

#include "admin/import/import_internal.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/recipes/delete_tree.h"
#include "client-lib/session/server_kind.h"
#include "client-lib/wait.h"

enum { READ_WINDOW = 32 }; /* the number of znodes that are read at once */

struct copy {
    const struct task *task;
    const struct copy_options *options;
    const char *what; /* "copy" or "move" */
    struct corral *client;
    char **tops; /* the roots of the source subtrees */
    size_t tops_count, tops_memory;
    size_t memory_max; /* 0 if there is no limit */
    /* True if the ensemble has subtree ACLs that this client may not read. */
    bool hides_fences;
    /* The following fields belong to the client's thread during the walk. */
    struct buf export;
    uint64_t nodes;
    /* True if the export names a subtree ACL above the tops. */
    bool has_inherited_fence;
    size_t walked; /* the number of subtrees whose walk has ended */
    int refusal;   /* the code of an error that has already been reported */
    struct move move;
    struct walk walk;
    struct pipeline pipe; /* tracks each walk as one request */
};

static struct json begin_line(struct copy *copy)
{
    struct json json = {.out = &copy->export, .letters = true};

    json_open(&json, NULL, '{');
    return json;
}

static void end_line(struct copy *copy)
{
    buf_append_text(&copy->export, "}\n");
}

/* ---- checks -------------------------------------------------------------- */

static size_t estimate_memory(const struct copy *copy)
{
    return copy->tops_memory + copy->export.len + copy->walk.queue.len +
           copy->move.bytes;
}

static bool is_too_large(const struct copy *copy)
{
    return copy->memory_max != 0 && estimate_memory(copy) > copy->memory_max;
}

/* Builds the paths of the source subtrees, and returns a result code. */
static int collect_tops(struct copy *copy)
{
    const struct copy_options *options = copy->options;
    const char *parent = strcmp(options->from, "/") == 0 ? "" : options->from;
    size_t count = options->names_count > 0 ? options->names_count : 1;

    copy->tops = MEM_ARRAY(char *, count);
    for (size_t i = 0; i < count && !is_too_large(copy); i++) {
        copy->tops[i] = options->names_count == 0
                            ? mem_copy_text(options->from)
                            : text_printf("%s/%s", parent, options->names[i]);
        copy->tops_count++;
        copy->tops_memory += IMPORT_STRING_BYTES + strlen(copy->tops[i]);
    }
    return is_too_large(copy)
               ? task_cannot(copy->task, CORRAL_BAD_ARGUMENTS, copy->what,
                             options->from, IMPORT_COPY_TOO_LARGE)
               : CORRAL_OK;
}

static int check_source(const struct copy *copy, const char *top)
{
    if (path_text_is_within(copy->options->to, top)) {
        return task_cannot(
            copy->task, CORRAL_BAD_ARGUMENTS, copy->what, top,
            "the destination must be outside the source subtree");
    }
    if (copy->options->move &&
        delete_tree_check_path(copy->client, top) != CORRAL_OK) {
        return task_cannot(copy->task, CORRAL_BAD_ARGUMENTS, copy->what, top,
                           corral_reason());
    }
    return CORRAL_OK;
}

static int check_sources(const struct copy *copy)
{
    const char *from = copy->options->from;
    enum server_kind kind = SERVER_KEEPER;
    int code = CORRAL_OK;

    for (size_t i = 0; code == CORRAL_OK && i < copy->tops_count; i++) {
        code = check_source(copy, copy->tops[i]);
    }
    if (code == CORRAL_OK) {
        code = task_fail(copy->task,
                         client_identify_server_wait(copy->client, &kind),
                         copy->what, from);
    }
    return code == CORRAL_OK && kind == SERVER_KEEPER
               ? task_cannot(copy->task, CORRAL_BAD_ARGUMENTS, copy->what, from,
                             EXPORT_KEEPER_RISK)
               : code;
}

/* ---- reading ------------------------------------------------------------- */

static int probe_fences(struct corral *client)
{
    WAIT_FOR(NULL,
             fence_list_probe(client, waiter_complete_with_result, waiting));
}

/* Writes the subtree ACLs that affect the source, or sets hides_fences. */
static int write_fences(struct copy *copy, bool has_chroot)
{
    const char *from = copy->options->from;
    struct fence_list list = {0};
    int code = has_chroot ? probe_fences(copy->client)
                          : fence_list_read_wait(copy->client, from, &list);

    for (size_t i = 0; code == CORRAL_OK && i < list.count; i++) {
        const struct export_fence fence =
            export_fence_from_list(&list.items[i]);

        if (export_includes_fence(from, &fence)) {
            struct json json = begin_line(copy);

            export_json_fence(&json, &fence);
            end_line(copy);
        }
    }
    fence_list_deinit(&list);
    copy->hides_fences =
        code == CORRAL_NO_AUTH || (code == CORRAL_OK && has_chroot);
    if (code == CORRAL_UNIMPLEMENTED) {
        task_warn(copy->task,
                  "the ensemble has subtree ACLs, which are not copied because "
                  "this server does not enforce them");
    }
    return copy->hides_fences || code == CORRAL_NO_NODE ||
                   code == CORRAL_UNIMPLEMENTED
               ? CORRAL_OK
               : task_fail(copy->task, code, copy->what, from);
}

static void refuse_source(struct copy *copy, int code, const char *path,
                          const char *cause)
{
    if (copy->refusal == CORRAL_OK) {
        copy->refusal = task_cannot(copy->task, code, copy->what, path, cause);
    }
    walk_stop(&copy->walk);
}

static void check_size(void *arg, const char *path)
{
    struct copy *copy = arg;

    (void)path;
    if (is_too_large(copy)) {
        refuse_source(copy, CORRAL_BAD_ARGUMENTS, copy->options->from,
                      IMPORT_COPY_TOO_LARGE);
    } else if (pipeline_is_stopped(&copy->pipe)) {
        walk_stop(&copy->walk);
    }
}

static void write_node(struct copy *copy, const struct export_node *node)
{
    struct slice fence = export_hidden_fence(
        node, strcmp(node->path, copy->tops[copy->walked]) == 0);
    struct json json;

    /* Siblings inherit the same subtree ACL, which needs only one line. */
    if (copy->hides_fences && !slice_is_absent(fence) &&
        (fence.len == strlen(node->path) || !copy->has_inherited_fence)) {
        copy->has_inherited_fence |= fence.len < strlen(node->path);
        json = begin_line(copy);
        export_json_hidden_fence(&json, fence);
        end_line(copy);
    }
    json = begin_line(copy);
    export_json_node(&json, node, 0);
    end_line(copy);
    copy->nodes++;
    if (copy->options->move) {
        move_add_source(&copy->move, node);
    }
}

static void on_node_visited(void *arg, const struct walk_node *visited)
{
    struct copy *copy = arg;
    const struct export_node node = export_node_from_walk(visited);

    if (copy->options->move && node.kind == CORRAL_EPHEMERAL) {
        refuse_source(copy, CORRAL_BAD_ARGUMENTS, node.path,
                      "an ephemeral znode belongs to its session");
    } else if (export_node_has_masked_acl(&node)) {
        refuse_source(copy, CORRAL_NO_AUTH, node.path,
                      "reading the digest entries of its ACL requires ADMIN "
                      "permission on the znode");
    } else if (!copy->walk.stopped) {
        write_node(copy, &node);
        (void)pipeline_record_result(&copy->pipe, CORRAL_OK, node.path);
        check_size(copy, node.path);
    }
}

static void on_walk_failure(void *arg, int code, const char *path, bool listing)
{
    struct copy *copy = arg;

    (void)listing;
    (void)pipeline_record_result(&copy->pipe, code, path);
    walk_stop(&copy->walk);
}

static void on_walk_done(void *arg)
{
    struct copy *copy = arg;

    copy->walked++;
    pipeline_release(&copy->pipe, PIPELINE_ALONE);
}

/* Writes the znodes of all source subtrees. */
static int write_nodes(struct copy *copy)
{
    struct pipeline *pipe = &copy->pipe;
    int code;

    pipeline_init(pipe, *copy->task, copy->what);
    pipe->step = "read";
    pipe->ignores_lost = true;
    for (size_t i = 0;
         i < copy->tops_count && pipeline_reserve(pipe, PIPELINE_ALONE); i++) {
        if (copy->refusal != CORRAL_OK) {
            pipeline_release(pipe, PIPELINE_ALONE);
            break;
        }
        copy->walk = (struct walk){.client = copy->client,
                                   .reads = WALK_DATA_AND_ACL,
                                   .window = READ_WINDOW,
                                   .root_must_exist = true,
                                   .visit = on_node_visited,
                                   .queued = check_size,
                                   .failed = on_walk_failure,
                                   .done = on_walk_done,
                                   .arg = copy};
        walk_init(&copy->walk, copy->tops[i]);
        corral_post(copy->client, 0, walk_resume, &copy->walk);
    }
    code = pipeline_wait_and_deinit(pipe);
    return copy->refusal != CORRAL_OK ? copy->refusal : code;
}

static int read_sources(struct copy *copy, bool has_chroot)
{
    struct json json = begin_line(copy);
    int code;

    export_json_header(&json, copy->options->from);
    end_line(copy);
    code = write_fences(copy, has_chroot);
    code = code == CORRAL_OK ? write_nodes(copy) : code;
    json = begin_line(copy);
    json_int(&json, EXPORT_END, (int64_t)copy->nodes);
    end_line(copy);
    return code;
}

/* ---- writing ------------------------------------------------------------- */

static int write_destination(struct copy *copy,
                             const struct import_access *access,
                             struct import_result *result)
{
    const struct copy_options *options = copy->options;
    struct import import = {.task = copy->task,
                            .access = access,
                            .options.to = options->to,
                            .result = result,
                            .what = copy->what,
                            .only_new = true,
                            .without_root = options->names_count > 0,
                            .is_copy = true,
                            .memory = estimate_memory(copy),
                            .move = options->move ? &copy->move : NULL};
    FILE *file = fmemopen(copy->export.data, copy->export.len, "r");
    int code;

    if (file == NULL) {
        return task_fail(copy->task, CORRAL_SYSTEM_ERROR, copy->what, NULL);
    }
    code = import_execute(&import, file);
    (void)fclose(file);
    return code;
}

int copy_subtree(const struct task *task, const struct import_access *access,
                 const struct copy_options *options,
                 struct import_result *result)
{
    struct copy copy = {.task = task,
                        .options = options,
                        .what = options->move ? "move" : "copy",
                        .memory_max = access->memory_max};
    int code = access->connect(access->arg, false, &copy.client);

    code = code == CORRAL_OK ? collect_tops(&copy) : code;
    code = code == CORRAL_OK ? check_sources(&copy) : code;
    code = code == CORRAL_OK ? read_sources(&copy, access->chroot[0] != '\0')
                             : code;
    code = code == CORRAL_OK ? write_destination(&copy, access, result) : code;
    buf_deinit(&copy.export);
    if (code == CORRAL_OK && options->move && !result->atomic) {
        code = move_delete_sources(&copy.move, task, copy.client, result);
    }
    move_deinit(&copy.move);
    for (size_t i = 0; i < copy.tops_count; i++) {
        mem_free(copy.tops[i]);
    }
    mem_free(copy.tops);
    return code;
}
