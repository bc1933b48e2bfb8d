/* Implements point-in-time recovery for "corral restore --at". Loads the tree
 * from a backup and replays the later transactions from the log archive. */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/history/moment_text.h"
#include "proto/record.h"
#include "proto/txn.h"
#include "tools/corral/backup/backup.h"
#include "tools/corral/backup/backup_file.h"
#include "tools/corral/output.h"
#include "znode/tree.h"

/* The zxid range of an archive file, which is named log.FIRST-LAST. */
struct archive_file {
    zxid_t first, last;
};

struct replay {
    struct cli *cli;
    const struct backup_file *backup;
    const char *archive;
    const struct replay_target *end;
    struct tree *tree;
    struct arena *arena;
    zxid_t zxid; /* Last zxid applied to the tree. */
    /* Time of the last replayed transaction, or 0 if there is none. */
    int64_t time_ms;
    /* Name of the first archive file that was skipped because it belongs to
     * another ensemble, or NULL. It is reset by each file from the backup's own
     * ensemble. */
    char *foreign;
    bool reached;
};

bool replay_parse_target(const char *text, struct replay_target *end)
{
    struct moment moment;

    if (parse_point_in_time(text, clock_wall_ms(), &moment) != NULL) {
        return false;
    }
    *end = moment.kind == CORRAL_AT_ZXID
               ? (struct replay_target){.zxid = (uint64_t)moment.at}
               : (struct replay_target){.time_ms = moment.at};
    return moment.kind == CORRAL_AT_TIME || end->zxid != 0;
}

static int load_backup_tree(struct replay *replay, struct backup_file *file)
{
    struct znode_record znode;
    struct record_entry entry;
    struct slice records;
    int status;

    tree_load_begin(replay->tree);
    do {
        status = backup_file_next(replay->cli, file, &records);
        if (status != CLI_OK) {
            return status;
        }
        for (struct slice list = records; record_next(&list, &entry) == 0;) {
            arena_reset(replay->arena);
            if (entry.key.ptr[0] == 'n' &&
                (record_get_znode(&entry, replay->arena, &znode) != 0 ||
                 tree_load(replay->tree, &znode) != 0)) {
                return backup_file_report_corruption(replay->cli, file,
                                                     "invalid znode record");
            }
        }
    } while (records.len > 0);
    tree_load_end(replay->tree);
    return CLI_OK;
}

/* Orders archive files by their first zxid. Among files with the same first
 * zxid, the longest comes first. */
static int compare_archive_files(const void *a, const void *b)
{
    const struct archive_file *left = a;
    const struct archive_file *right = b;

    if (left->first != right->first) {
        return left->first < right->first ? -1 : 1;
    }
    return (left->last < right->last) - (left->last > right->last);
}

static int list_archive_files(const struct replay *replay,
                              struct archive_file **pieces, size_t *count)
{
    DIR *dir = opendir(replay->archive);
    const struct dirent *entry;
    size_t capacity = 0;

    if (dir == NULL) {
        return cli_error(replay->cli, CLI_USAGE, "%.512s: %s", replay->archive,
                         strerror(errno));
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the directory is ours alone */
    while ((entry = readdir(dir)) != NULL) {
        struct archive_file piece;

        if (sscanf(entry->d_name, // NOLINT(cert-err34-c)
                   "log.%16" SCNx64 "-%16" SCNx64, &piece.first,
                   &piece.last) == 2) {
            *pieces =
                mem_grow(*pieces, &capacity, *count + 1, sizeof(**pieces));
            (*pieces)[(*count)++] = piece;
        }
    }
    (void)closedir(dir);
    if (*count > 0) {
        qsort(*pieces, *count, sizeof(**pieces), compare_archive_files);
    }
    return CLI_OK;
}

static int replay_records(struct replay *replay, const struct backup_file *file,
                          struct slice records)
{
    const struct replay_target *end = replay->end;
    struct slice payload;
    struct txn txn;
    zxid_t zxid;
    int err;

    while ((err = record_next_log(&records, &zxid, &payload)) == 0) {
        if (zxid <= replay->zxid) {
            continue;
        }
        arena_reset(replay->arena);
        if (txn_decode(payload, replay->arena, &txn) != 0) {
            return backup_file_report_corruption(replay->cli, file,
                                                 "invalid transaction");
        }
        if (end->zxid != 0 ? zxid > end->zxid : txn.time_ms > end->time_ms) {
            replay->reached = true;
            return CLI_OK;
        }
        if (txn.op == ZK_OP_RESTORE) {
            return cli_error(replay->cli, CLI_FAILED,
                             "restore: cannot replay the archive beyond zxid "
                             "0x%" PRIx64 ", at which a backup was restored "
                             "(use a backup taken after that restore)",
                             zxid);
        }
        tree_replay(replay->tree, zxid, &txn, replay->arena);
        replay->zxid = zxid;
        replay->time_ms = txn.time_ms;
        if (zxid == end->zxid) {
            replay->reached = true;
            return CLI_OK;
        }
    }
    return err == ERR_NOT_FOUND ? CLI_OK
                                : backup_file_report_corruption(
                                      replay->cli, file, "invalid record");
}

/* Notes that a file from another ensemble was skipped, taking ownership of
 * name. After corrald --new-ensemble, an archive can contain files from two
 * ensembles for the same zxids. */
static void skip_foreign_file(struct replay *replay, char *name)
{
    if (replay->foreign == NULL) {
        replay->foreign = name;
    } else {
        mem_free(name);
    }
}

static int report_foreign_archive(const struct replay *replay)
{
    return cli_error(
        replay->cli, CLI_USAGE,
        "restore: %.512s belongs to a different ensemble than the backup, so "
        "the replay cannot continue after zxid 0x%" PRIx64
        " (use the archive of the ensemble that was backed up)",
        replay->foreign, replay->zxid);
}

static int replay_archive_file(struct replay *replay,
                               const struct archive_file *piece)
{
    struct cli *cli = replay->cli;
    size_t size = strlen(replay->archive) + 64;
    char *name = mem_alloc(size);
    struct slice records = {0};
    struct backup_file file;
    int status;

    (void)snprintf(name, size, "%s/log.%016" PRIx64 "-%016" PRIx64,
                   replay->archive, piece->first, piece->last);
    status = backup_file_open(cli, name, &file);
    if (status == CLI_OK &&
        memcmp(file.head.cluster_id, replay->backup->head.cluster_id,
               sizeof(file.head.cluster_id)) != 0) {
        backup_file_close(&file);
        skip_foreign_file(replay, name);
        return CLI_OK;
    }
    if (status == CLI_OK && file.head.zxid > replay->zxid) {
        status =
            replay->foreign != NULL
                ? report_foreign_archive(replay)
                : cli_error(cli, CLI_FAILED,
                            "restore: the archive is missing the transactions "
                            "between zxids 0x%" PRIx64 " and 0x%" PRIx64
                            " (use a backup taken after this gap)",
                            replay->zxid, file.head.zxid);
    }
    mem_free(replay->foreign);
    replay->foreign = NULL;
    while (status == CLI_OK && !replay->reached) {
        status = backup_file_next(cli, &file, &records);
        if (status != CLI_OK || records.len == 0) {
            break;
        }
        status = replay_records(replay, &file, records);
    }
    backup_file_close(&file);
    mem_free(name);
    return status;
}

static int report_target_not_reached(const struct replay *replay)
{
    int64_t time_ms =
        replay->time_ms != 0 ? replay->time_ms : replay->backup->head.time_ms;
    char time[40];

    cli_time_format(time_ms, time);
    return cli_error(
        replay->cli, CLI_FAILED,
        "restore: the archive ends at zxid 0x%" PRIx64
        " (%s); later transactions have not been archived yet (use an earlier "
        "--at target, or try again when they have been archived)",
        replay->zxid, time);
}

int replay_archive(struct cli *cli, struct backup_file *file,
                   const char *archive, const struct replay_target *end,
                   struct tree **tree)
{
    struct replay replay = {.cli = cli,
                            .backup = file,
                            .archive = archive,
                            .end = end,
                            .zxid = file->head.zxid};
    struct archive_file *pieces = NULL;
    size_t count = 0;
    int status;

    *tree = NULL;
    if (end->zxid != 0 ? end->zxid < file->head.zxid
                       : end->time_ms < file->head.time_ms) {
        return cli_error(cli, CLI_USAGE,
                         "restore: backup %.300s is newer than the --at target "
                         "(use an older backup)",
                         file->name);
    }
    status = list_archive_files(&replay, &pieces, &count);
    if (status == CLI_OK) {
        replay.tree = tree_create(0);
        replay.arena = arena_create((size_t)64 * 1024);
        status = load_backup_tree(&replay, file);
    }
    replay.reached = end->zxid == replay.zxid;
    for (size_t i = 0; i < count && status == CLI_OK && !replay.reached; i++) {
        if (pieces[i].last > replay.zxid) {
            status = replay_archive_file(&replay, &pieces[i]);
        }
    }
    if (status == CLI_OK && !replay.reached) {
        status = replay.foreign != NULL ? report_foreign_archive(&replay)
                                        : report_target_not_reached(&replay);
    }
    mem_free(replay.foreign);
    mem_free(pieces);
    arena_destroy(replay.arena);
    if (status == CLI_OK) {
        *tree = replay.tree;
    } else {
        tree_destroy(replay.tree);
    }
    return status;
}
