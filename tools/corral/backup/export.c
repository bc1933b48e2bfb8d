/* Implements export and backup export, which write a subtree as JSON lines. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "admin/export_json.h"
#include "admin/path_text.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/history/entries.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/result.h"
#include "client-lib/session/server_kind.h"
#include "proto/path.h"
#include "proto/record.h"
#include "proto/txn.h"
#include "tools/corral/atomic_file.h"
#include "tools/corral/backup/backup.h"
#include "tools/corral/backup/backup_file.h"
#include "tools/corral/backup/import.h"
#include "tools/corral/ensemble/fence.h"
#include "tools/corral/history/read_at.h"
#include "tools/corral/output.h"
#include "tools/corral/pipeline.h"
#include "tools/corral/text.h"

struct export
{
    FILE *file;
    bool no_acl;
    uint64_t nodes;
    bool is_partial; /* A subtree was skipped because the history lacks it. */
    /* Path of the first znode whose ACL has masked passwords, or NULL. */
    char *masked;
    /* True once a backup's /zookeeper/fences has been found to hold subtree
     * ACLs, rather than the znodes of an application. */
    bool has_fences;
    /* True if the ensemble has subtree ACLs that this client may not read. */
    bool hides_fences;
};

#define NO_ACL_OPTION                    \
    CLI_ROW(CLI_OPTION_NO_ACL, "no-acl", \
            .help = "omit ACLs and subtree ACLs from the export")

enum { OPTION_FORCE = CLI_OPTION_LAST };

static const struct cli_option export_options[] = {
    NO_ACL_OPTION,
    CLI_AT_OPTION,
    CLI_ROW(OPTION_FORCE, "force",
            .help = "export even if the server is ClickHouse Keeper"),
    {0}};
static const struct cli_option backup_export_options[] = {
    NO_ACL_OPTION, IGNORE_DIGEST_OPTION, {0}};

static void write_line(struct export *export, struct export_node node)
{
    struct json json = cli_json_begin(NULL, NULL);

    export_json_node(&json, &node, export->no_acl ? EXPORT_NO_ACL : 0);
    cli_write_json(export->file, &json);
    export->nodes++;
    if (!export->no_acl && export->masked == NULL &&
        export_node_has_masked_acl(&node)) {
        export->masked = mem_copy_text(node.path);
    }
}

static void write_hidden_fence(const struct export *export, struct slice path)
{
    struct json json = cli_json_begin(NULL, NULL);

    export_json_hidden_fence(&json, path);
    cli_write_json(export->file, &json);
}

static void write_node(void *arg, const struct walk_node *node)
{
    struct export *export = arg;
    const struct export_node line = export_node_from_walk(node);
    struct slice fence = export_hidden_fence(&line, export->nodes == 0);

    if (export->hides_fences && !slice_is_absent(fence)) {
        write_hidden_fence(export, fence);
    }
    write_line(export, line);
}

static void write_header(FILE *file, const char *path)
{
    struct json json = cli_json_begin(NULL, NULL);

    export_json_header(&json, path);
    cli_write_json(file, &json);
}

static int write_trailer(const struct cli *cli, const struct export *export)
{
    struct json json = cli_json_begin(NULL, NULL);

    json_int(&json, EXPORT_END, (int64_t) export->nodes);
    cli_write_json(export->file, &json);
    if (fflush(export->file) != 0 || ferror(export->file)) {
        return cli_error(cli, CLI_FAILED, "export: cannot write the output: %s",
                         strerror(errno));
    }
    cli_notice(cli, "znodes exported: %" PRIu64, export->nodes);
    return CLI_OK;
}

static void write_fence(const struct export *export,
                        const struct export_fence *fence)
{
    struct json json = cli_json_begin(NULL, NULL);

    export_json_fence(&json, fence);
    cli_write_json(export->file, &json);
}

/* Writes the current subtree ACLs that affect path, or sets hides_fences if the
 * client may not read them. Subtree ACLs must precede the znodes, so that a
 * truncated file does not lose them. Returns the exit status. */
static int write_fences(struct cli *cli, struct export *export,
                        const char *path)
{
    struct fence_list list = {0};
    char *chroot = cli_prepend_chroot(cli, "/");
    char *root = cli_prepend_chroot(cli, path);
    int code = export->no_acl ? CORRAL_OK : cli_fences_read(cli, path, &list);

    for (size_t i = 0; code == CORRAL_OK && i < list.count; i++) {
        struct export_fence fence = export_fence_from_list(&list.items[i]);

        if (export_includes_fence(root, &fence)) {
            /* A subtree ACL above the chroot protects all visible znodes. */
            char *visible = path_text_is_within(fence.path, chroot)
                                ? path_text_rebase(fence.path, chroot, "/")
                                : mem_copy_text("/");

            fence.path = visible;
            write_fence(export, &fence);
            mem_free(visible);
        }
    }
    fence_list_deinit(&list);
    mem_free(root);
    mem_free(chroot);
    export->hides_fences = code == CORRAL_NO_AUTH;
    if (code == CORRAL_UNIMPLEMENTED) {
        cli_warn(cli, "the ensemble has subtree ACLs, which are not exported "
                      "because this server does not enforce them");
        return CLI_OK;
    }
    return export->hides_fences ? CLI_OK : cli_fail(cli, code, "export", path);
}

/* ---- from the history ---------------------------------------------------- */

struct historical_export {
    const struct cli *cli;
    struct export *export;
    bool without_system;
    /* Root of the last subtree that was skipped because the history lacks the
     * root's data, or NULL. */
    char *left_out;
    int status;
};

static void write_historical_node(void *arg, const struct corral_entry *node)
{
    struct historical_export *job = arg;

    if ((job->without_system &&
         path_text_is_within(node->path, "/zookeeper")) ||
        (job->left_out != NULL &&
         path_text_is_within(node->path, job->left_out))) {
        return;
    }
    if ((node->flags & CORRAL_ENTRY_NAME_ONLY) != 0) {
        job->status = cli_fail(job->cli, CORRAL_NO_AUTH, "export", node->path);
    } else if (cli_missing_value_reason(node) != NULL) {
        /* The history no longer has this znode's data. Skip its subtree, so
         * that the other znodes are still exported. */
        job->export->is_partial = true;
        (void)cli_error(job->cli, CLI_OK,
                        "export: skipping %.512s and its descendants: %s",
                        node->path, cli_missing_value_reason(node));
        mem_free(job->left_out);
        job->left_out = mem_copy_text(node->path);
    } else {
        write_line(job->export, export_node_from_entry(node));
    }
}

/* Returns the path of the subtree ACL that covers root or its nearest existing
 * ancestor. The history does not show which znodes are protected, so root
 * itself counts as protected if no such subtree ACL is found. */
static struct slice find_hidden_fence(struct corral *client, const char *root)
{
    struct slice path = slice_from_text(root);

    for (;; path = path_parent(path)) {
        char *text = text_copy(path);
        int levels, code = fence_levels_read_wait(client, text, &levels);

        mem_free(text);
        if (levels >= 0) {
            return export_fence_ancestor(path, levels);
        }
        if (code != CORRAL_NO_NODE || path.len == 1) {
            return slice_from_text(root);
        }
    }
}

static int export_from_history(struct cli *cli, const struct cli_args *args,
                               struct export *export)
{
    const char *path = args->words[0];
    struct historical_export job = {.cli = cli,
                                    .export = export,
                                    .without_system =
                                        strcmp(path, "/") == 0 &&
                                        cli_get_chroot(cli)[0] == '\0'};
    const struct cli_read_at_walk walk = {
        CORRAL_ALL_DEPTHS, CORRAL_HISTORY_VALUES | CORRAL_HISTORY_EXACT_ACLS,
        write_historical_node, &job};
    struct cli_read_at past;
    int status =
        cli_read_at_open(cli, args, path, CORRAL_HISTORY_VALUES, &past);

    if (status == CLI_OK) {
        write_header(export->file, path);
        status = write_fences(cli, export, path);
    }
    if (status == CLI_OK && export->hides_fences) {
        write_hidden_fence(export, find_hidden_fence(cli->client, path));
    }
    if (status == CLI_OK) {
        status = cli_read_at_walk(cli, &past, &walk);
    }
    cli_read_at_deinit(&past);
    mem_free(job.left_out);
    return status != CLI_OK       ? status
           : job.status != CLI_OK ? job.status
           : export->nodes == 0   ? CLI_UNKNOWN
                                  : CLI_OK;
}

/* ---- export -------------------------------------------------------------- */

/* Refuses an unsafe export from ClickHouse Keeper. Sets *without_keeper if the
 * export is allowed but would include Keeper's system znodes. */
static int check_keeper(struct cli *cli, const struct cli_args *args,
                        bool *without_keeper)
{
    const char *path = args->words[0];
    enum server_kind kind;
    int code = client_identify_server_wait(cli->client, &kind);

    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "export", path);
    }
    if (kind != SERVER_KEEPER) {
        return CLI_OK;
    }
    if (client_is_keeper_system_path(cli->client, path)) {
        return cli_error(cli, CLI_FAILED, "export: " EXPORT_KEEPER_SYSTEM);
    }
    if (!cli_has_opt(args, OPTION_FORCE)) {
        return cli_error(cli, CLI_FAILED,
                         "export: " EXPORT_KEEPER_RISK
                         " (use --force to export anyway)");
    }
    *without_keeper = strcmp(path, "/") == 0 && cli_get_chroot(cli)[0] == '\0';
    if (*without_keeper) {
        (void)cli_error(cli, CLI_OK,
                        "export: skipping /keeper, which contains the system "
                        "znodes of ClickHouse Keeper");
    }
    return CLI_OK;
}

static int export_to_file(struct cli *cli, struct corral *client,
                          const struct cli_args *args, struct atomic_file *file,
                          bool *is_partial)
{
    const char *path = args->words[0];
    struct export export = {.file = file->file,
                            .no_acl = cli_has_opt(args, CLI_OPTION_NO_ACL)};
    struct cli_walk walk = {
        .path = path,
        .what = "export",
        .reads = WALK_DATA_AND_ACL,
        .without_system = true,
        .visit = write_node,
        .arg = &export,
    };
    int status;

    if (cli_has_opt(args, CLI_OPTION_AT)) {
        status = export_from_history(cli, args, &export);
    } else {
        status = check_keeper(cli, args, &walk.without_keeper);
        if (status == CLI_OK) {
            write_header(export.file, path);
            status = write_fences(cli, &export, path);
        }
        if (status == CLI_OK) {
            status = cli_walk(cli, client, &walk);
        }
    }
    if (status == CLI_OK && export.masked != NULL) {
        status = cli_error_about(cli, CLI_NO_AUTH,
                                 "export: no permission to read the password "
                                 "hashes in an ACL (authenticate with ADMIN "
                                 "permission on the znode, or use --no-acl)",
                                 export.masked);
    }
    mem_free(export.masked);
    file->count = export.nodes;
    *is_partial = export.is_partial;
    return status == CLI_OK ? write_trailer(cli, &export) : status;
}

static int run_export(struct cli *cli, const struct cli_args *args)
{
    struct atomic_file file;
    bool is_partial = false;
    int status =
        atomic_file_open(cli, args->count > 1 ? args->words[1] : "-", &file);

    if (status == CLI_OK) {
        status = export_to_file(cli, cli->client, args, &file, &is_partial);
        status = atomic_file_finish(cli, &file, "znodes", status);
    }
    /* Keep a partial export, because no later attempt could export more. */
    return status == CLI_OK && is_partial ? CLI_UNKNOWN : status;
}

/* ---- from a backup --------------------------------------------------------
 */

static char *copy_string_to_arena(struct arena *arena, struct slice bytes)
{
    char *text = ARENA_NEW(arena, char, bytes.len + 1);

    memcpy(text, bytes.ptr, bytes.len);
    text[bytes.len] = '\0';
    return text;
}

static struct corral_acl_list convert_acl(const struct znode_record *record,
                                          struct arena *arena)
{
    return (struct corral_acl_list){
        result_convert_acl(record->acl, record->acl_count, arena),
        record->acl_count};
}

typedef void record_fn(struct export *export, const char *root,
                       const struct znode_record *record, struct arena *arena);

/* Exports the znode of a record, if the znode is at or below root. */
static void write_node_record(struct export *export, const char *root,
                              const struct znode_record *record,
                              struct arena *arena)
{
    static const enum corral_kind kinds[] = {
        [ZK_NODE_PERSISTENT] = CORRAL_PERSISTENT,
        [ZK_NODE_EPHEMERAL] = CORRAL_EPHEMERAL,
        [ZK_NODE_CONTAINER] = CORRAL_CONTAINER,
        [ZK_NODE_TTL] = CORRAL_TTL};
    enum zk_node_kind kind = zk_owner_kind(record->ephemeral_owner);
    const struct export_node node = {
        .path = copy_string_to_arena(arena, record->path),
        .data = record->data,
        .acl = convert_acl(record, arena),
        .sequence = (int64_t)record->sequence,
        .kind = kind_to_recreate(kinds[kind], record->aversion),
        .ttl_ms =
            kind == ZK_NODE_TTL ? zk_owner_ttl_ms(record->ephemeral_owner) : 0,
    };

    if (path_text_is_within(node.path, root) &&
        (strcmp(root, "/") != 0 ||
         !path_text_is_within(node.path, "/zookeeper"))) {
        write_line(export, node);
    }
}

/* Exports the subtree ACL that a record defines, if it affects root. */
static void write_fence_record(struct export *export, const char *root,
                               const struct znode_record *record,
                               struct arena *arena)
{
    const struct slice parent = SLICE_LITERAL(FENCES_PATH "/");
    struct export_fence fence = {.denies_all = record->data.len > 0};
    struct slice path;

    if (slice_equal_text(record->path, FENCES_PATH)) {
        export->has_fences =
            fence_is_parent_acl(record->acl, record->acl_count);
    }
    if (!export->has_fences || !slice_starts_with(record->path, parent) ||
        !fence_name_parse(slice_after(record->path, parent.len), arena, &path,
                          &fence.kind)) {
        return;
    }
    fence.path = copy_string_to_arena(arena, path);
    fence.acl = convert_acl(record, arena);
    if (export_includes_fence(root, &fence)) {
        write_fence(export, &fence);
    }
}

/* Passes the znode records of one backup block to write. */
static int write_records(struct export *export, const char *root,
                         struct slice records, struct arena *arena,
                         record_fn *write)
{
    struct znode_record record;
    struct record_entry entry;
    int err;

    while ((err = record_next(&records, &entry)) == 0) {
        arena_reset(arena);
        if (entry.key.ptr[0] != 'n') {
            continue;
        }
        err = record_get_znode(&entry, arena, &record);
        if (err != 0) {
            return err;
        }
        write(export, root, &record, arena);
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

/* Passes all znode records of a backup to write. Returns the exit status. */
static int scan_backup(struct cli *cli, struct backup_file *backup,
                       struct export *export, const char *root,
                       record_fn *write)
{
    struct arena *arena = arena_create(4096);
    struct slice records;
    int status = backup_file_rewind(cli, backup);

    while (status == CLI_OK &&
           (status = backup_file_next(cli, backup, &records)) == CLI_OK &&
           records.len > 0) {
        if (write_records(export, root, records, arena, write) != 0) {
            status =
                backup_file_report_corruption(cli, backup, "invalid record");
        }
    }
    arena_destroy(arena);
    return status;
}

/* Exports a subtree from a backup, which is read twice so that the subtree ACLs
 * precede the znodes. No sorting is needed, because a backup stores parents
 * before their children. */
static int export_backup(struct cli *cli, struct backup_file *backup,
                         const struct cli_args *args, struct atomic_file *file)
{
    struct export export = {.file = file->file,
                            .no_acl = cli_has_opt(args, CLI_OPTION_NO_ACL)};
    const char *root = args->words[1];
    int status = CLI_OK;

    write_header(export.file, root);
    if (!export.no_acl) {
        status = scan_backup(cli, backup, &export, root, write_fence_record);
    }
    if (status == CLI_OK) {
        status = scan_backup(cli, backup, &export, root, write_node_record);
    }
    /* No warning about masked passwords is needed, because a backup contains
     * the complete ACLs. */
    mem_free(export.masked);
    if (status == CLI_OK && export.nodes == 0) {
        status = cli_error_about(cli, CLI_NO_NODE,
                                 "backup export: znode not found in the backup",
                                 root);
    }
    file->count = export.nodes;
    return status == CLI_OK ? write_trailer(cli, &export) : status;
}

static bool is_same_file(const char *a, const char *b)
{
    struct stat first, second;

    return stat(a, &first) == 0 && stat(b, &second) == 0 &&
           first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

static int run_backup_export(struct cli *cli, const struct cli_args *args)
{
    struct backup_file backup;
    struct atomic_file file;
    FILE *input = cli_open_rewindable(cli, "backup export", args->words[0]);
    int status;

    if (input == NULL) {
        return CLI_USAGE;
    }
    status = backup_file_open_stream(cli, args->words[0], input, &backup);
    backup.ignore_digest = cli_has_opt(args, CLI_OPTION_IGNORE_DIGEST);
    if (status == CLI_OK && backup.head.kind != BACKUP_TREE) {
        status = cli_error(
            cli, CLI_USAGE,
            "%.512s: file is an archived transaction log, not a backup",
            backup.name);
    }
    if (status == CLI_OK && args->count > 2 &&
        is_same_file(args->words[0], args->words[2])) {
        status = cli_error(cli, CLI_USAGE,
                           "cannot write to %.512s: it is the backup that is "
                           "being read (specify another file)",
                           args->words[2]);
    }
    if (status == CLI_OK) {
        status = atomic_file_open(cli, args->count > 2 ? args->words[2] : "-",
                                  &file);
    }
    if (status == CLI_OK) {
        status = atomic_file_finish(cli, &file, "znodes",
                                    export_backup(cli, &backup, args, &file));
    }
    backup_file_close(&backup);
    return status;
}

const struct cli_command cli_copy_commands[] = {
    {"export", "[--no-acl] [--at TIME|ZXID] [--force] PATH [FILE]",
     "Export a subtree as JSON lines.", export_options, 1, 2, run_export,
     CLI_CLIENT, .example = "export /app app.jsonl",
     .notes = "The export contains the znode and its descendants, except "
              "/zookeeper. Without --at, an export can include changes that "
              "were made while it was running. Only the superuser can export "
              "the entries of subtree ACLs. If password hashes in an ACL are "
              "hidden from you, "
              "the export fails unless you specify --no-acl. FILE gets mode "
              "0600.\n"},
    {"import",
     "[--to PATH] [--skip-existing | --overwrite] [--no-acl]\n"
     "       [--no-subtree-acls] [--keep-numbers | --renumber] [FILE]",
     "Create znodes from an export.", cli_import_options, 0, 1, cli_import,
     .example = "import --to /copy app.jsonl",
     .notes = "The import restores each znode's data, ACL, type, TTL and "
              "sequence counter, and skips ephemeral znodes. An existing znode "
              "is an error unless you specify --skip-existing or --overwrite. "
              "Only the superuser can import subtree ACLs.\n"
              "\n"
              "To resume an interrupted import, repeat the command, adding "
              "--skip-existing unless you used --overwrite. The ACLs that the "
              "first run imported can deny access to the second run.\n"},
    {"backup verify", "FILE", "Verify a backup file and print a summary.",
     cli_backup_verify_options, 1, 1, cli_backup_verify, CLI_LOCAL,
     .example = "backup verify corral.backup"},
    {"backup export", "[--no-acl] BACKUP PATH [FILE]",
     "Export a subtree from a backup file as JSON lines.",
     backup_export_options, 2, 3, run_backup_export, CLI_LOCAL,
     .example =
         "backup export corral.backup /app | corral import --skip-existing"},
    {"backup", "[--rate MB] FILE",
     "Save a consistent snapshot of all znodes to a file.", cli_backup_options,
     1, 1, cli_backup, CLI_CLIENT | CLI_ADMIN | CLI_INSPECTS,
     .example = "backup corral.backup",
     .notes = "If FILE is '-', the backup is written to standard output. "
              "Otherwise, the file appears only when the backup is complete "
              "and matches its digest. "
              "If FILE is a backup with another cluster ID, it is kept as "
              "FILE.ID. Only administrators can create a backup.\n"},
    {"restore", "[--yes] [--at TIME|ZXID --archive DIR] FILE",
     "Replace all znodes with the contents of a backup.", cli_restore_options,
     1, 1, cli_restore, CLI_ADMIN, .example = "restore corral.backup",
     .notes = "A restore closes all sessions and does not restore ephemeral "
              "znodes. Only administrators can restore a backup. While a "
              "subtree ACL is enforced, a restore requires the superuser.\n"
              "\n"
              "New locks and ephemeral znodes are then delayed for at least "
              "maxSessionTimeout, so that former lock holders time out. The "
              "command itself does not wait. If such a delay is already in "
              "progress, it restarts, even with --no-lock-wait.\n"},
    {0}};
