/* Implements "corral restore", which replaces the ensemble's tree with the tree
 * in a backup. The leader first receives the entire new tree and then replaces
 * the old tree atomically. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admin/fence_change.h"
#include "admin/members.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/backup.h"
#include "proto/record.h"
#include "proto/recovery.h"
#include "proto/restore_wait.h"
#include "proto/txn.h"
#include "tools/corral/backup/backup.h"
#include "tools/corral/backup/backup_file.h"
#include "tools/corral/backup/builtin_acls.h"
#include "tools/corral/ensemble/reports.h"
#include "tools/corral/output.h"
#include "znode/tree.h"

#define CONFIG_PATH "/zookeeper/config"

enum {
    CHUNK_SIZE = 128 * 1024, /* Maximum bytes of records in one request. */
    POLL_INTERVAL_MS =
        200, /* Polling interval while waiting for the new tree. */
    RESULT_TIMEOUT_MS = 600000,
    MEGABYTE = 1000000,
};

struct restore {
    const char *hosts;     /* Host list as the user specified it. */
    struct corral *client; /* Client connected to the leader. */
    /* True if the server's last reply said that it is the leader. */
    bool leads;
    /* True while searching for the leader again after ZK_RESTORE_END was sent.
     * Errors are not reported during that search. */
    bool again;
    bool lock_wait_reported;
    /* False if the user has chosen not to wait for former lock holders. */
    bool delays_locks;
    /* The czxid of the new tree's config znode, or 0 if unknown. */
    int64_t zxid;
    int64_t before; /* The czxid of the old tree's config znode. */
    char *given;    /* Copy of hosts, into which cli->hosts may point. */
    /* Hosts from /zookeeper/config, into which cli->hosts may point. */
    struct buf members;
    struct buf piece;
    struct builtin_acls builtins;
    uint64_t bytes;
    /* Numbers of znodes read, and of the ephemerals among them, which are not
     * restored. */
    uint64_t znodes, ephemerals;
    struct fence_list fences; /* Fences (subtree ACLs) of the old tree. */
    bool brings_fences;
    struct cli_progress progress;
};

enum {
    OPTION_ARCHIVE = CLI_OPTION_LAST,
    OPTION_MIN_ZXID,
    OPTION_LOCK_WAIT,
    OPTION_NO_LOCK_WAIT
};

const struct cli_option cli_restore_options[] = {
    {'y', "yes", .help = "do not ask for confirmation"},
    CLI_AT_OPTION_WITH("replay the archive up to this point in time, such as\n"
                       "2026-01-31T12:00:00Z or 0x1f (requires --archive)"),
    {OPTION_ARCHIVE, "archive", "DIR",
     .help = "directory of archived transaction logs (the servers'\n"
             "archiveDir; requires --at)"},
    {OPTION_MIN_ZXID, "min-zxid", "ZXID",
     .help = "make new zxids and fencing tokens greater than ZXID"},
    {OPTION_LOCK_WAIT, "lock-wait",
     .help = "delay new locks until former lock holders have timed out (the "
             "default)"},
    {OPTION_NO_LOCK_WAIT, "no-lock-wait",
     .help = "do not delay new locks; use this option only if all former lock "
             "holders have stopped"},
    IGNORE_DIGEST_OPTION,
    {0}};

static int select_lock_wait(const struct cli *cli, const struct cli_args *args,
                            struct restore *restore)
{
    restore->delays_locks = !cli_has_opt(args, OPTION_NO_LOCK_WAIT);
    if (cli_has_opt(args, OPTION_LOCK_WAIT) && !restore->delays_locks) {
        return cli_error(
            cli, CLI_USAGE,
            "restore: --lock-wait and --no-lock-wait cannot be used together");
    }
    return CLI_OK;
}

/* Appends a record that tells the leader the last zxid that the old ensemble or
 * an earlier restore may have issued, so that the leader issues only higher
 * zxids after the restore. That zxid may be later than the zxids of all znodes.
 * It is sent as the mzxid of the config znode, which the leader does not
 * otherwise restore. */
static int append_last_zxid_record(struct cli *cli, const struct cli_args *args,
                                   const struct backup_file *file,
                                   struct buf *records)
{
    const char *text = cli_opt_value(args, OPTION_MIN_ZXID);
    struct znode_record record = {.path = SLICE_LITERAL(CONFIG_PATH)};
    uint32_t epochs;
    zxid_t last;

    if (text != NULL && !recovery_parse_zxid(text, &record.mzxid)) {
        return cli_error_about(cli, CLI_USAGE,
                               "restore: --min-zxid expects a decimal or "
                               "0x-prefixed number below 2^62",
                               text);
    }
    if (!recovery_epochs_for_age(file->head.time_ms, clock_wall_ms(),
                                 &epochs) &&
        text == NULL) {
        return cli_error(cli, CLI_FAILED, "restore: " RECOVERY_WRONG_CLOCK);
    }
    last = file->head.zxid;
    if (zxid_epoch(last) < RECOVERY_EPOCH_MAX) {
        last += zxid_make(epochs, 0);
    }
    if (record.mzxid < last) {
        record.mzxid = last;
    }
    record_put_znode(records, &record);
    return CLI_OK;
}

/* Builds the tree as of --at from the backup and the archive. Without --at,
 * leaves *tree NULL, because the file's records can be sent directly. */
static int replay_if_requested(struct cli *cli, const struct cli_args *args,
                               struct backup_file *file, struct tree **tree)
{
    const char *at = cli_opt_value(args, CLI_OPTION_AT);
    const char *archive = cli_opt_value(args, OPTION_ARCHIVE);
    struct replay_target end;

    if (at == NULL && archive == NULL) {
        return CLI_OK;
    }
    if (at == NULL || archive == NULL) {
        return cli_error(cli, CLI_USAGE,
                         "restore: --at and --archive must be used together");
    }
    if (!replay_parse_target(at, &end)) {
        return cli_error_about(
            cli, CLI_USAGE,
            "restore: invalid --at value (expected a zxid such as 0x1f or a "
            "time such as 2026-01-31T12:00:00Z)",
            at);
    }
    return replay_archive(cli, file, archive, &end, tree);
}

/* Reads all subtree ACLs (fences) and returns the client's result code. The
 * list is complete whenever the restore is allowed: if any subtree ACL exists,
 * only the superuser can restore, and the superuser can list them all. */
static int read_fences(struct cli *cli, struct fence_list *fences)
{
    int status;
    struct corral *client = cli_get_root_client(cli, &status);

    return client == NULL ? CORRAL_CONNECTION_LOSS
                          : fence_list_read_wait(client, "/", fences);
}

static int confirm_restore(struct cli *cli, const char *name,
                           const struct backup_file *file, bool delays_locks)
{
    struct fence_list fences = {0};
    char time[40], text[1024];
    int status;
    struct corral *client = cli_get_root_client(cli, &status);

    if (client != NULL) {
        status = cli_fail(
            cli, corral_count_wait(client, "/", cli_reset_result_slot(cli)),
            "restore", NULL);
    }
    if (status != CLI_OK) {
        return status;
    }
    cli_time_format(file->head.time_ms, time);
    (void)snprintf(text, sizeof(text),
                   "This will replace all %" PRId64
                   " znodes on %.300s with the backup %.300s, taken at %s, and "
                   "close all sessions.",
                   (int64_t)cli->answer->number + 1, cli->hosts, name, time);
    cli_warn(cli, text);
    if (delays_locks) {
        cli_warn(cli, "New locks and other ephemeral znodes will then be held "
                      "back for maxSessionTimeout (see --no-lock-wait).");
    }
    if (read_fences(cli, &fences) == CORRAL_OK && fences.count > 0) {
        cli_warn(cli, "Subtree ACLs will also be replaced; any that are not in "
                      "the backup will be removed.");
    }
    fence_list_deinit(&fences);
    return strcmp(name, "-") == 0
               ? cli_error(cli, CLI_USAGE,
                           "restore: --yes is required when the backup is read "
                           "from standard input")
               : cli_confirm(cli, "restore");
}

static int report_leader_lost(const struct cli *cli)
{
    return cli_error(cli, CLI_UNREACHABLE,
                     "restore: lost the connection to the leader; nothing was "
                     "replaced (run the command again)");
}

static int send_restore_step(struct cli *cli, struct restore *restore,
                             enum zk_restore_step step, struct slice records)
{
    int code = client_restore_wait(restore->client, step, records,
                                   cli_reset_result_slot(cli));

    if (code == CORRAL_OK) {
        restore->leads = cli->answer->number == -1;
        restore->zxid = cli->answer->zxid;
    }
    if (restore->again) {
        return code == CORRAL_OK ? CLI_OK : CLI_FAILED;
    }
    switch (code) {
        case CORRAL_OK:
            return restore->leads || zk_restore_step_begins((int32_t)step)
                       ? CLI_OK
                       : cli_error(cli, CLI_FAILED,
                                   "restore: the leader changed; nothing was "
                                   "replaced (run the command again)");
        case CORRAL_CONNECTION_LOSS:
            /* If the connection is lost during ZK_RESTORE_END, the restore may
             * have succeeded, so let wait_for_restore_result() determine the
             * outcome. */
            return step == ZK_RESTORE_END ? CLI_OK : report_leader_lost(cli);
        case CORRAL_NO_AUTH:
            return cli_fail_needs_admin_with(
                cli, "restore",
                "the superuser while a subtree ACL is enforced");
        case CORRAL_QUOTA_EXCEEDED:
            return cli_error(cli, CLI_FAILED,
                             "restore: not enough disk space on the leader or "
                             "on a majority of the servers, or not enough "
                             "memory; nothing was replaced (the backup must "
                             "fit into treeMemoryMax, and each server needs "
                             "memory for the current znodes and for "
                             "the backup)");
        case CORRAL_UNIMPLEMENTED:
            return cli_error(
                cli, CLI_FAILED,
                "restore: the servers do not support this command, which "
                "requires Corral on all servers; nothing was replaced");
        case CORRAL_BAD_ARGUMENTS:
            return cli_error(cli, CLI_FAILED,
                             "restore: the leader rejected the znodes in the "
                             "backup as invalid; nothing was replaced");
        default:
            return cli_backup_report_error(cli, code, "restore");
    }
}

/* Returns the step that begins the restore. The wait is needed even if the
 * replaced tree has no locks, because another ensemble may have granted them.
 * An equal cluster ID does not rule that out: all copies of a data directory
 * and all imports of the same ZooKeeper data share their ID. */
static enum zk_restore_step choose_first_step(const struct restore *restore)
{
    return restore->delays_locks && !restore->again ? ZK_RESTORE_BEGIN_WAIT
                                                    : ZK_RESTORE_BEGIN_NO_WAIT;
}

/* Connects to each of the hosts in turn and asks it to begin the restore, until
 * one replies as the leader. cli->hosts points into hosts afterward. */
static int find_leader_among_hosts(struct cli *cli, struct restore *restore,
                                   char *hosts, bool *found)
{
    char *rest = hosts;
    char *host;
    int status;

    hosts[strcspn(hosts, "/")] = '\0';
    while (!*found && (host = strsep(&rest, ",")) != NULL) {
        if (host[0] == '\0') {
            continue;
        }
        cli_close_session(cli);
        cli->hosts = host;
        restore->client = cli_get_client(cli, &status);
        if (restore->client == NULL && cli->signal != 0) {
            return status;
        }
        /* Skip an unreachable server, since another one may be the leader. */
        if (restore->client != NULL) {
            if (!restore->again && !restore->lock_wait_reported) {
                restore->lock_wait_reported = cli_report_lock_wait(cli);
            }
            status = send_restore_step(cli, restore, choose_first_step(restore),
                                       (struct slice){0});
            if (status != CLI_OK) {
                return status;
            }
            *found = restore->leads;
        }
    }
    return CLI_OK;
}

/* Finds the leader and begins the restore on it. Tries the servers that the
 * user specified first, and then those listed in /zookeeper/config. */
static int find_leader(struct cli *cli, struct restore *restore)
{
    const char *given = restore->hosts;
    struct buf text = {0};
    bool found = false;
    int status;
    struct corral *client = cli_get_root_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    if (corral_get_wait(client, CONFIG_PATH, NULL,
                        cli_reset_result_slot(cli)) == CORRAL_OK) {
        buf_append(&text, slice_make(cli->answer->data, cli->answer->data_len));
    }
    buf_clear(&restore->members);
    (void)members_client_addresses(
        buf_text(&text), given, cli_client_options(cli).tls != CORRAL_TLS_OFF,
        &restore->members);
    buf_append(&restore->members, slice_make("", 1));
    buf_deinit(&text);
    mem_free(restore->given);
    restore->given = mem_copy_text(given);
    status = find_leader_among_hosts(cli, restore, restore->given, &found);
    if (status == CLI_OK && !found) {
        status = find_leader_among_hosts(cli, restore,
                                         (char *)restore->members.data, &found);
    }
    if (status == CLI_OK && !found && restore->again) {
        status = CLI_UNREACHABLE;
    } else if (status == CLI_OK && !found) {
        status =
            cli_error(cli, CLI_UNREACHABLE,
                      "restore: the leader is not among the servers of "
                      "%.300s (list all servers of the ensemble in --servers)",
                      given);
    }
    return status;
}

/* Appends the znode records of one block to the send buffer. Omits sessions and
 * ephemeral znodes, because a restore closes all sessions. */
static int buffer_znode_records(struct restore *restore, struct slice records,
                                struct arena *arena)
{
    struct record_entry entry;
    struct znode_record znode;
    int err;

    while ((err = record_next(&records, &entry)) == 0) {
        struct slice sealed = {entry.value.ptr, entry.value.len + 4};

        if (slice_is_absent(entry.value)) {
            return -1;
        }
        if (entry.key.ptr[0] != 'n') {
            continue;
        }
        arena_reset(arena);
        err = record_get_znode(&entry, arena, &znode);
        if (err != 0) {
            return err;
        }
        restore->znodes++;
        restore->brings_fences |= slice_equal_text(znode.path, FENCES_PATH);
        if (zk_owner_kind(znode.ephemeral_owner) == ZK_NODE_EPHEMERAL) {
            restore->ephemerals++;
        } else if (!builtin_acls_take(&restore->builtins, &znode)) {
            record_put_raw(&restore->piece, entry.key, sealed);
        }
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

static int send_chunk(struct cli *cli, struct restore *restore)
{
    struct buf *piece = &restore->piece;
    size_t len = min_size(piece->len, CHUNK_SIZE);
    int status = send_restore_step(cli, restore, ZK_RESTORE_RECORDS,
                                   slice_make(piece->data, len));

    piece->len -= len;
    memmove(piece->data, piece->data + len, piece->len);
    restore->bytes += len;
    cli_progress_set(&restore->progress, "MB", restore->bytes / MEGABYTE, 0);
    return status;
}

static int send_backup_file(struct cli *cli, struct restore *restore,
                            struct backup_file *file)
{
    struct arena *arena = arena_create(4096);
    struct slice records = {0};
    int status;

    do {
        status = backup_file_next(cli, file, &records);
        if (status == CLI_OK &&
            buffer_znode_records(restore, records, arena) != 0) {
            status = backup_file_report_corruption(cli, file, "invalid record");
        }
        while (status == CLI_OK &&
               restore->piece.len >
                   (records.len > 0 ? (size_t)CHUNK_SIZE : 0)) {
            status = send_chunk(cli, restore);
        }
        if (status == CLI_OK && cli_is_interrupted(cli)) {
            status = cli_signal_exit_status(cli, cli->signal);
        }
    } while (status == CLI_OK && records.len > 0);
    arena_destroy(arena);
    return status;
}

static void buffer_znode(struct restore *restore, const struct tree *tree,
                         const struct znode *node, struct arena *arena)
{
    struct znode_record record = {.path = znode_path(node, arena),
                                  .data = znode_data(node),
                                  .mzxid = znode_mzxid(node),
                                  .pzxid = znode_pzxid(node),
                                  .version = znode_version(node),
                                  .aversion = znode_aversion(node),
                                  .sequence = znode_sequence(node),
                                  .ephemeral_owner = znode_owner(node)};
    struct zk_stat stat;

    restore->znodes++;
    restore->brings_fences |= slice_equal_text(record.path, FENCES_PATH);
    if (zk_owner_kind(record.ephemeral_owner) == ZK_NODE_EPHEMERAL) {
        restore->ephemerals++;
        return;
    }
    znode_stat(node, &stat);
    record.czxid = stat.czxid;
    record.ctime_ms = stat.ctime;
    record.mtime_ms = stat.mtime;
    record.acl = tree_acl(tree, znode_acl_id(node), &record.acl_count);
    if (!builtin_acls_take(&restore->builtins, &record)) {
        record_put_znode(&restore->piece, &record);
    }
}

static int send_tree(struct cli *cli, struct restore *restore,
                     const struct tree *tree)
{
    const struct znode *root = tree_find(tree, SLICE_LITERAL("/"));
    struct arena *arena = arena_create(4096);
    int status = CLI_OK;

    for (const struct znode *node = root; node != NULL && status == CLI_OK;
         node = znode_walk_next(root, node)) {
        arena_reset(arena);
        buffer_znode(restore, tree, node, arena);
        while (status == CLI_OK && restore->piece.len > (size_t)CHUNK_SIZE) {
            status = send_chunk(cli, restore);
        }
    }
    arena_destroy(arena);
    return status;
}

/* Sends the built-in znodes, and any other records that are still buffered. */
static int send_last_records(struct cli *cli, struct restore *restore)
{
    int status = builtin_acls_append(cli, restore->client, &restore->builtins,
                                     &restore->piece);

    while (status == CLI_OK && restore->piece.len > 0) {
        status = send_chunk(cli, restore);
    }
    return status;
}

static int64_t read_config_czxid(struct cli *cli, struct corral *client,
                                 int *code)
{
    *code = corral_sync_wait(client, "/");
    if (*code == CORRAL_OK) {
        *code = corral_exists_wait(client, CONFIG_PATH, NULL,
                                   cli_reset_result_slot(cli));
    }
    return *code == CORRAL_OK ? cli->answer->stat->czxid : 0;
}

static bool confirm_request_discarded(struct cli *cli, struct restore *restore)
{
    cli_close_session(cli);
    cli->hosts = restore->hosts;
    restore->again = true;
    return find_leader(cli, restore) == CLI_OK;
}

/* Prints the result of the restore. The znode counts match those of "corral
 * backup verify". */
static void print_restore_result(const struct cli *cli,
                                 const struct restore *restore, int64_t zxid)
{
    char without[64] = "";

    if (restore->ephemerals > 0) {
        (void)snprintf(without, sizeof(without),
                       ", %" PRIu64 " of them ephemeral and therefore skipped",
                       restore->ephemerals);
    }
    cli_notice(cli, "restored: %" PRIu64 " znodes%s, at zxid 0x%" PRIx64,
               restore->znodes, without, (uint64_t)zxid);
    if (cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        json_hex(&json, "zxid", zxid);
        json_int(&json, "znodes", (int64_t)restore->znodes);
        json_int(&json, "ephemerals", (int64_t)restore->ephemerals);
        cli_print_json(&json);
    }
}

/* Warns about each enforced fence (subtree ACL) that the restore removed
 * because the backup does not contain it. */
static void warn_about_removed_fences(struct cli *cli,
                                      const struct restore *restore)
{
    const struct fence_list *before = &restore->fences;
    struct fence_list now = {0};
    int code = restore->brings_fences ? read_fences(cli, &now) : CORRAL_OK;

    if (code == CORRAL_UNIMPLEMENTED) {
        cli_notice(cli, "%s", fence_list_explain_error(code));
    }
    for (size_t i = 0; i < before->count && code == CORRAL_OK; i++) {
        const struct listed_fence *fence = &before->items[i];

        if (fence->kind == FENCE_ENFORCED &&
            fence_list_find(&now, fence->path, FENCE_ENFORCED) == NULL) {
            cli_notice(
                cli,
                "the subtree ACL at %.512s was removed because it is "
                "not in the backup; use 'corral subtree-acl set' to protect "
                "the subtree again",
                fence->path);
        }
    }
    fence_list_deinit(&now);
}

/* Waits for the ensemble and reports whether the tree was replaced. Every
 * restore recreates /zookeeper/config, so its czxid identifies the tree. If the
 * leader has changed, the new leader may have kept the old tree. */
static int wait_for_restore_result(struct cli *cli, struct restore *restore)
{
    int64_t end_ms = clock_monotonic_ms() + RESULT_TIMEOUT_MS;

    for (bool first = true;; first = false) {
        int status;
        /* If the reply to ZK_RESTORE_END was lost, that request may still take
         * effect later. The outcome is certain only once the leader lets this
         * client begin a new restore, which proves that the old request was
         * discarded. Look for the new tree first, because an older leader
         * delays a new restore during a wait for locks. */
        bool sure = restore->zxid != 0 ||
                    (!first && confirm_request_discarded(cli, restore));
        struct corral *client = cli_get_root_client(cli, &status);
        int code = CORRAL_CONNECTION_LOSS;
        int64_t czxid =
            client == NULL ? 0 : read_config_czxid(cli, client, &code);

        if (code == CORRAL_OK && czxid != restore->before &&
            (restore->zxid == 0 || czxid == restore->zxid)) {
            print_restore_result(cli, restore, czxid);
            warn_about_removed_fences(cli, restore);
            (void)cli_report_lock_wait(cli);
            return CLI_OK;
        }
        if (code == CORRAL_OK && sure) {
            return cli_error(
                cli, CLI_FAILED,
                "restore: the leader was lost before the restore completed; "
                "nothing was replaced (run the command again)");
        }
        if (cli->signal != 0 || clock_monotonic_ms() >= end_ms) {
            return cli_error(
                cli, CLI_UNREACHABLE,
                "restore: cannot determine the outcome; to check, run 'corral "
                "stat " CONFIG_PATH
                "': the restore succeeded if the czxid differs from 0x%" PRIx64,
                (uint64_t)restore->before);
        }
        (void)usleep(POLL_INTERVAL_MS * 1000);
    }
}

int cli_restore(struct cli *cli, const struct cli_args *args)
{
    struct backup_file file;
    struct restore restore = {.hosts = cli->hosts};
    struct tree *tree = NULL;
    int status = backup_file_open(cli, args->words[0], &file);
    int code;

    file.ignore_digest = cli_has_opt(args, CLI_OPTION_IGNORE_DIGEST);
    if (status == CLI_OK && file.head.kind != BACKUP_TREE) {
        status = cli_error(
            cli, CLI_USAGE,
            "%.512s: file is an archived transaction log, not a backup",
            file.name);
    }
    if (status == CLI_OK) {
        status = select_lock_wait(cli, args, &restore);
    }
    if (status == CLI_OK) {
        status = append_last_zxid_record(cli, args, &file, &restore.piece);
    }
    if (status == CLI_OK) {
        status = replay_if_requested(cli, args, &file, &tree);
    }
    if (status == CLI_OK && !cli_has_opt(args, 'y')) {
        status =
            confirm_restore(cli, args->words[0], &file, restore.delays_locks);
    }
    if (status == CLI_OK) {
        status = find_leader(cli, &restore);
    }
    if (status == CLI_OK) {
        /* Ignore errors, because the subtree ACLs are needed only for a
         * warning. */
        (void)read_fences(cli, &restore.fences);
        cli_progress_begin(cli, &restore.progress);
        status = tree == NULL ? send_backup_file(cli, &restore, &file)
                              : send_tree(cli, &restore, tree);
        cli_progress_end(&restore.progress);
    }
    if (status == CLI_OK) {
        status = send_last_records(cli, &restore);
    }
    /* In the shell, Ctrl-C does not interrupt a restore that is held back. */
    if (status == CLI_OK && cli_is_interrupted(cli)) {
        status = cli_signal_exit_status(cli, cli->signal);
    }
    if (status == CLI_OK) {
        restore.before = read_config_czxid(cli, restore.client, &code);
        restore.zxid = 0;
        status = code == CORRAL_OK
                     ? send_restore_step(cli, &restore, ZK_RESTORE_END,
                                         (struct slice){0})
                     : report_leader_lost(cli);
    }
    /* Close the session, because a restore ends all sessions. */
    cli_close_session(cli);
    cli->hosts = restore.hosts;
    if (status == CLI_OK) {
        status = wait_for_restore_result(cli, &restore);
    }
    if (restore.again) {
        cli_close_session(cli);
        cli->hosts = restore.hosts;
    }
    fence_list_deinit(&restore.fences);
    builtin_acls_deinit(&restore.builtins);
    buf_deinit(&restore.piece);
    buf_deinit(&restore.members);
    mem_free(restore.given);
    tree_destroy(tree);
    backup_file_close(&file);
    return status;
}
