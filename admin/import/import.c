/* Creates znodes from an export or from handwritten JSON lines. A first pass
 * validates the file, and a second pass creates the znodes. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "admin/import/import_internal.h"
#include "admin/line_reader.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/scan.h"
#include "proto/path.h"

/* The memory of one parsed JSON value and its key, without their text. */
#define JSON_VALUE_BYTES 160
/* The first pass checks for a cancellation after this many lines. */
#define CANCEL_CHECK_LINES 64

typedef int line_fn(struct import *import, struct export_line *line);

/* Estimates the memory of a parsed line, which can be many times its length. */
static size_t estimate_parsed_size(const char *text, size_t len)
{
    size_t values = 1;
    bool in_string = false;

    for (size_t i = 0; i < len; i++) {
        if (text[i] == '\\') {
            i++;
        } else if (text[i] == '"') {
            in_string = !in_string;
        } else if (!in_string && strchr(",[{", text[i]) != NULL) {
            values++;
        }
        if (in_string && i + 1 < len) {
            i += scan_for_either(slice_make(text + i + 1, len - i - 1), '"',
                                 '\\');
        }
    }
    return len + values * JSON_VALUE_BYTES;
}

static int report_bad_line(const struct import *import, const char *reason)
{
    return task_refuse(import->task, CORRAL_BAD_ARGUMENTS, NULL,
                       "import: line %" PRIu64 ": %s", import->line, reason);
}

/* Compares the znode count in the trailer with the number of znodes read, to
 * detect an incomplete file. */
static int check_node_count(struct import *import, int64_t nodes)
{
    import->ended = true;
    if ((uint64_t)nodes == import->nodes) {
        return CORRAL_OK;
    }
    return task_refuse(
        import->task, CORRAL_BAD_ARGUMENTS, NULL,
        "import: line %" PRIu64 ": %" PRId64 " znodes expected, but %" PRIu64
        " found (if you edited the file, update the count on this line)",
        import->line, nodes, import->nodes);
}

/* Records the exported root, and derives the destination from "under". */
static void set_root(struct import *import, const char *root)
{
    struct import_options *options = &import->options;

    import->root = mem_copy_text(root);
    if (import->result->path != NULL) {
        return; /* This is the second pass. */
    }
    if (options->under == NULL) {
        import->result->path =
            mem_copy_text(options->to != NULL ? options->to : root);
        return;
    }
    import->result->path =
        path_text_rebase(strrchr(root, '/'), "/", options->under);
    options->to = import->result->path;
    import->without_root = strcmp(root, "/") == 0;
}

/* Validates a line against the preceding lines. Sets *take to true if the line
 * describes a znode or a subtree ACL. */
static int check_line(struct import *import, const struct export_line *line,
                      bool *take)
{
    *take = false;
    if (import->ended) {
        return report_bad_line(
            import, "unexpected data after the last line of the export");
    }
    if (import->root == NULL && line->root != NULL) {
        set_root(import, line->root);
        return CORRAL_OK;
    }
    if (line->root != NULL) {
        return report_bad_line(
            import,
            "unexpected export header (only the first line can be a header)");
    }
    if (line->fence != NULL) {
        *take = true;
        return CORRAL_OK;
    }
    if (line->path == NULL) {
        return check_node_count(import, line->nodes);
    }
    if (import->root == NULL) {
        /* The file has no header, so it is a partial export or was written by
         * hand. */
        import->headless = true;
        set_root(import,
                 import->options.to == NULL && import->options.under == NULL
                     ? "/"
                     : line->path);
    }
    import->nodes++;
    if (!path_text_is_within(line->path, import->root)) {
        return report_bad_line(
            import, import->headless
                        ? "the file has no export header, so --to requires "
                          "every path to be below the first path in the file"
                        : "this path is outside the exported subtree, which is "
                          "named in the file's first line");
    }
    *take = true;
    return CORRAL_OK;
}

static int check_file_complete(const struct import *import)
{
    if (import->nodes == 0 && (!import->ended || import->fences_count > 0)) {
        return task_refuse(import->task, CORRAL_BAD_ARGUMENTS, NULL,
                           "import: the input contains no znodes");
    }
    if (import->ended || import->headless) {
        return CORRAL_OK;
    }
    return task_refuse(import->task, CORRAL_BAD_ARGUMENTS, NULL,
                       "import: line %" PRIu64
                       ": the file is truncated: the final line is missing (if "
                       "no znodes are missing, append {\"nodes\":%" PRIu64 "})",
                       import->line, import->nodes);
}

static int for_each_line(struct import *import, FILE *file, line_fn *fn)
{
    struct line_reader lines;
    const char *text;
    size_t len;
    int status = CORRAL_OK;

    line_reader_init(&lines, file);
    while (status == CORRAL_OK &&
           (text = line_reader_next(&lines, &len)) != NULL) {
        struct export_line line;
        struct buf why = {0};
        size_t memory = import->access->memory_max == 0
                            ? 0
                            : estimate_parsed_size(text, len);
        bool take;

        import->line = lines.number;
        if (text[strspn(text, " \t")] == '\0') {
            continue;
        }
        if (lines.first_invalid_line > 0) {
            status = report_bad_line(
                import, "invalid UTF-8 (convert the file to UTF-8)");
            break;
        }
        /* The second pass must not refuse a line, because it writes. */
        if (!import->result->started) {
            status = import_check_memory(import, memory);
        }
        if (status != CORRAL_OK) {
            break;
        }
        if (export_line_parse(text, len, &line, &why) != 0) {
            status = report_bad_line(import, buf_text(&why));
            buf_deinit(&why);
            break;
        }
        line.memory = memory;
        status = check_line(import, &line, &take);
        if (status == CORRAL_OK && take) {
            status = fn(import, &line); /* fn takes ownership of line. */
        } else {
            export_line_deinit(&line);
        }
    }
    if (status == CORRAL_OK && lines.error != NULL) {
        import->line = lines.number + 1;
        status = report_bad_line(import, lines.error);
        task_notice(import->task,
                    "import expects the output of 'corral export'; use 'corral "
                    "restore' for a backup, or 'corrald --import' for a "
                    "ZooKeeper data directory");
    }
    line_reader_deinit(&lines);
    return status == CORRAL_OK ? check_file_complete(import) : status;
}

static void add_top(struct import *import, const char *path)
{
    import->tops = mem_grow(import->tops, &import->tops_capacity,
                            import->tops_count + 1, sizeof(*import->tops));
    import->tops[import->tops_count++] = mem_copy_text(path);
    import->memory += IMPORT_STRING_BYTES + strlen(path);
}

static bool is_omitted_root(const struct import *import,
                            const struct export_line *line)
{
    return import->without_root && strcmp(line->path, import->root) == 0;
}

static void record_node(struct import *import, const struct export_line *line)
{
    /* With --to, the root of the subtree gets a different parent, so do not
     * count it as a child of its original parent. */
    bool is_top =
        import->options.to != NULL && strcmp(line->path, import->root) == 0;
    char *path = import_destination_path(import, line->path);
    char *whole = import_prepend_chroot(import, path);

    import_parents_add_node(&import->parents, line->path, line->sequence,
                            line->kind != CORRAL_EPHEMERAL && !is_top);
    if (line->kind != CORRAL_EPHEMERAL) {
        import->result->total++;
        import->bytes += import_create_size(line, whole);
        import->lines_memory += line->memory;
        if (import->without_root &&
            slice_equal_text(path_parent(slice_from_text(line->path)),
                             import->root)) {
            add_top(import, line->path);
        }
    }
    import->containers += line->kind == CORRAL_CONTAINER;
    import->ttls += line->kind == CORRAL_TTL;
    import->has_acls = import->has_acls || line->acl.count > 0;
    import->has_system_znodes =
        import->has_system_znodes || path_text_is_within(whole, "/zookeeper");
    mem_free(whole);
    mem_free(path);
}

/* Checks the memory for the paths of all ancestors, which the import may have
 * to look up or create. */
static int check_path_memory(const struct import *import, const char *path)
{
    struct slice text = slice_from_text(path);
    uint64_t bytes = (uint64_t)text.len * path_depth(text) / 2;

    return import_check_memory(import,
                               bytes < SIZE_MAX ? (size_t)bytes : SIZE_MAX);
}

/* Records what the import must know about a line before it changes anything. */
static int record_line(struct import *import, struct export_line *line)
{
    int status = import->line % CANCEL_CHECK_LINES == 0
                     ? task_check_cancelled(import->task, import->what)
                     : CORRAL_OK;

    if (line->fence != NULL && !import->options.no_acl &&
        !import->options.no_fences) {
        import->fences =
            mem_grow(import->fences, &import->fences_capacity,
                     import->fences_count + 1, sizeof(*import->fences));
        import->fences[import->fences_count++] = *line;
        import->memory += sizeof(*line) + line->memory;
        return status;
    }
    if (line->path != NULL && !is_omitted_root(import, line)) {
        status = status == CORRAL_OK ? check_path_memory(import, line->path)
                                     : status;
        if (status == CORRAL_OK) {
            record_node(import, line);
        }
    } else if (line->path != NULL && (line->len > 0 || line->acl.count > 0)) {
        task_warn(import->task, "skipping the data and ACL of /, because only "
                                "its descendants are imported");
    }
    export_line_deinit(line);
    return status;
}

static int compare_paths(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

/* Checks that each znode of an export of "/" is at or below a top znode,
 * because only the top znodes inherit the subtree ACLs. */
static int check_tops(struct import *import)
{
    const struct import_parent *parent = NULL;
    int status = CORRAL_OK;

    if (import->tops_count > 1) {
        qsort((void *)import->tops, import->tops_count, sizeof(char *),
              compare_paths);
    }
    while (status == CORRAL_OK &&
           (parent = import_parents_next(&import->parents, parent)) != NULL) {
        char *top = text_copy(
            slice_make(parent->path, 1 + strcspn(parent->path + 1, "/")));

        if (top[1] != '\0' &&
            (import->tops_count == 0 ||
             bsearch((void *)&top, (void *)import->tops, import->tops_count,
                     sizeof(char *), compare_paths) == NULL)) {
            status = task_refuse(import->task, CORRAL_BAD_ARGUMENTS, top,
                                 "import: the file has descendants of this "
                                 "znode, but not the znode itself");
        }
        mem_free(top);
    }
    return status;
}

/* Validates the whole file before anything is changed, and then rewinds it. */
static int check_file(struct import *import, FILE *file)
{
    int status = for_each_line(import, file, record_line);

    if (status == CORRAL_OK && import->root == NULL) {
        set_root(import, "/"); /* The file consists of a trailer. */
    }
    if (status == CORRAL_OK && !import->without_root) {
        add_top(import, import->root);
    } else if (status == CORRAL_OK && !import->is_copy) {
        status = check_tops(import);
    }
    if (status == CORRAL_OK && fseek(file, 0, SEEK_SET) != 0) {
        status = task_refuse(import->task, CORRAL_BAD_ARGUMENTS, NULL,
                             "import: cannot rewind the file: %s",
                             errno_text(errno));
    }
    return status;
}

/* Checks that a top znode can be created, for an import that must not mix with
 * existing znodes. */
static int check_destination(const struct import *import, const char *top)
{
    char *path = import_destination_path(import, top);
    int code = corral_exists_wait(import->client, path, NULL, NULL);

    if (code == CORRAL_OK) {
        code = task_refuse(import->task, CORRAL_NODE_EXISTS, NULL,
                           "%s: %.512s already exists", import->what, path);
    } else {
        code = code == CORRAL_NO_NODE
                   ? CORRAL_OK
                   : task_fail(import->task, code, import->what, path);
    }
    mem_free(path);
    return code;
}

static int check_destinations(const struct import *import)
{
    struct slice to = slice_from_text(import->options.to);
    char *parent =
        text_copy(import->without_root || to.len == 1 ? to : path_parent(to));
    int code = CORRAL_OK;

    /* Other errors are ignored, because a create needs no READ permission. */
    if (corral_exists_wait(import->client, parent, NULL, NULL) ==
        CORRAL_NO_NODE) {
        code = task_refuse(import->task, CORRAL_NO_NODE, NULL,
                           "%s: the parent %.512s does not exist", import->what,
                           parent);
    }
    mem_free(parent);
    for (size_t i = 0; code == CORRAL_OK && i < import->tops_count; i++) {
        code = task_check_cancelled(import->task, import->what);
        code = code == CORRAL_OK ? check_destination(import, import->tops[i])
                                 : code;
    }
    return code;
}

/* Runs the checks that need the servers, and sets the subtree ACLs. */
static int prepare_destination(struct import *import)
{
    int status =
        import->access->connect(import->access->arg, false, &import->client);

    if (status == CORRAL_OK) {
        status = import_check_servers(import);
    }
    if (status == CORRAL_OK && import->only_new) {
        status = check_destinations(import);
    }
    if (status == CORRAL_OK) {
        status = import_check_parents(import);
    }
    return status == CORRAL_OK ? import_set_fences(import) : status;
}

static int import_line(struct import *import, struct export_line *line)
{
    struct import_result *result = import->result;

    if (line->kind == CORRAL_EPHEMERAL && result->ephemerals++ == 0) {
        result->first_ephemeral = mem_copy_text(line->path);
    }
    if (line->fence != NULL || line->kind == CORRAL_EPHEMERAL ||
        is_omitted_root(import, line)) {
        export_line_deinit(line);
        return CORRAL_OK;
    }
    if (import->transaction != NULL) {
        import_add_to_transaction(import, line);
        return CORRAL_OK;
    }
    return import_create_node(import, line);
}

/* Runs the second pass. */
static int import_lines(struct import *import, FILE *file)
{
    mem_free(import->root);
    import->root = NULL;
    import->nodes = 0;
    import->ended = false;
    import->result->started = true;
    return for_each_line(import, file, import_line);
}

static void suggest_options(const struct import *import)
{
    if (import->pipe.code == CORRAL_NODE_EXISTS) {
        task_notice(import->task,
                    "use --skip-existing to keep existing znodes, or "
                    "--overwrite to replace their data and ACLs");
    }
    if (import->pipe.code == CORRAL_NO_AUTH && import->options.overwrite) {
        task_notice(import->task,
                    "if an earlier run has already imported this znode, the "
                    "imported ACL may deny you access; use --skip-existing to "
                    "complete the import");
    }
}

static int import_pipelined(struct import *import, FILE *file)
{
    int status, flushed, failed;

    /* The callbacks that overwrite znodes need this ACL, and cannot wait. */
    if (!import->restores && import->has_acls && !import->options.no_acl &&
        (import->options.overwrite || strcmp(import->result->path, "/") == 0)) {
        (void)import_build_client_only_acl(import);
    }
    import_init_pipeline(import, &import->pipe, import->what);
    import->pipe.step = "create";
    import->pipe.total = import->result->total;
    import->pipe.ignores_lost = import->is_copy;
    status = import_lines(import, file);
    flushed = import_flush_batches(import);
    status = status == CORRAL_OK ? flushed : status;
    failed = pipeline_wait_and_deinit(&import->pipe);
    import_discard_batches(import);
    import->result->uncertain = import->pipe.lost > 0;
    if (!import->is_copy) {
        suggest_options(import);
    }
    return import_complete_parents(import,
                                   failed != CORRAL_OK ? failed : status);
}

static void import_deinit(struct import *import)
{
    for (size_t i = 0; i < import->fences_count; i++) {
        export_line_deinit(&import->fences[i]);
    }
    mem_free(import->fences);
    for (size_t i = 0; i < import->tops_count; i++) {
        mem_free(import->tops[i]);
    }
    mem_free(import->tops);
    import_parents_deinit(&import->parents);
    mem_free(import->root);
    mem_free(import->made);
}

int import_execute(struct import *import, FILE *file)
{
    struct import_result *result = import->result;
    int status;

    import_parents_init(&import->parents);
    import->parents.keep_numbers = import->options.renumber;
    status = check_file(import, file);
    if (status == CORRAL_OK) {
        status = prepare_destination(import);
    }
    if (status == CORRAL_OK) {
        status =
            import_begin_transaction(import)
                ? import_end_transaction(import, import_lines(import, file))
                : import_pipelined(import, file);
    }
    result->complete = status == CORRAL_OK;
    import_finish_fences(import, import->only_new && !result->complete &&
                                     result->created == 0 &&
                                     !result->uncertain);
    import_deinit(import);
    return status;
}

int import_subtree(const struct task *task, const struct import_access *access,
                   const struct import_options *options, FILE *file,
                   struct import_result *result)
{
    struct import import = {.task = task,
                            .access = access,
                            .options = *options,
                            .result = result,
                            .what = "import",
                            .only_new = options->under != NULL &&
                                        !options->skip && !options->overwrite};

    return import_execute(&import, file);
}

void import_result_write_counts(const struct import_result *result,
                                struct json *json)
{
    json_int(json, "created", (int64_t)result->created);
    json_int(json, "skipped", (int64_t)result->skipped);
    json_int(json, "overwritten", (int64_t)result->overwritten);
    json_int(json, "ephemerals_left_out", (int64_t)result->ephemerals);
}

void import_result_deinit(struct import_result *result)
{
    mem_free(result->path);
    mem_free(result->first_ephemeral);
}
