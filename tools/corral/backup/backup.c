/* Implements "corral backup", which copies the whole tree of a running ensemble
 * to a file, and "corral backup verify", which checks such a file. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/backup.h"
#include "proto/cluster_id.h"
#include "tools/corral/atomic_file.h"
#include "tools/corral/backup/backup.h"
#include "tools/corral/backup/backup_file.h"
#include "tools/corral/output.h"

enum {
    OPTION_RATE = CLI_OPTION_LAST,
    TRIES = 5, /* Maximum attempts if the leader changes during the backup. */
    MEGABYTE = 1000000,
    RATE_DEFAULT = 20, /* MB/s */
};

struct backup {
    struct corral *client;
    int64_t rate; /* Rate limit in bytes per second, or 0 for none. */
    FILE *file;
    uint64_t bytes;
    bool ignore_digest;
};

const struct cli_option cli_backup_options[] = {
    {OPTION_RATE, "rate", "MB", CLI_INT,
     .help = "limit the transfer to this many megabytes per second;\n"
             "0 means no limit (default: 20 MB/s)"},
    IGNORE_DIGEST_OPTION,
    {0}};
const struct cli_option cli_backup_verify_options[] = {IGNORE_DIGEST_OPTION,
                                                       {0}};

static void throttle_backup(const struct backup *backup, int64_t began_ms)
{
    int64_t wait_ms = 0;

    if (backup->rate > 0) {
        wait_ms = (int64_t)backup->bytes * 1000 / backup->rate -
                  (clock_monotonic_ms() - began_ms);
    }
    if (wait_ms > 0) {
        (void)usleep((useconds_t)wait_ms * 1000);
    }
}

/* Writes part and all subsequent parts of the backup to the file, and frees
 * part. Returns the exit status for local errors, and stores the client's
 * result code in *code. */
static int write_backup_parts(struct cli *cli, struct backup *backup,
                              struct corral_result *part, int *code)
{
    int64_t began_ms = clock_monotonic_ms();
    struct backup_file received = {.name = "backup",
                                   .ignore_digest = backup->ignore_digest};
    struct cli_progress progress;
    int32_t number = 1;
    int status = CLI_OK;

    cli_progress_begin(cli, &progress);
    while (*code == CORRAL_OK) {
        bool last = part->number == 1;

        /* Validate before writing, so that a pipe never receives the end of a
         * corrupt backup. */
        status = backup_file_feed(cli, &received,
                                  slice_make(part->data, part->data_len));
        if (status != CLI_OK) {
            break;
        }
        if (fwrite(part->data, 1, part->data_len, backup->file) <
                part->data_len ||
            (last && fflush(backup->file) != 0)) {
            status = cli_error(cli, CLI_FAILED,
                               "backup: cannot write the backup file: %s",
                               strerror(errno));
            break;
        }
        backup->bytes += part->data_len;
        cli_progress_set(&progress, "MB", backup->bytes / MEGABYTE, 0);
        if (last) {
            break;
        }
        if (cli_is_interrupted(cli)) {
            status = cli_signal_exit_status(cli, cli->signal);
            break;
        }
        throttle_backup(backup, began_ms);
        corral_result_free(part);
        part = NULL;
        *code = client_backup_wait(backup->client, ++number, &part);
    }
    corral_result_free(part);
    backup_file_close(&received);
    cli_progress_end(&progress);
    if (status == CLI_OK && *code == CORRAL_OK) {
        cli_notice(cli, "backup: wrote %" PRIu64 " bytes", backup->bytes);
    }
    return status;
}

int cli_backup_report_error(struct cli *cli, int code, const char *what)
{
    switch (code) {
        case CORRAL_UNIMPLEMENTED:
            return cli_error(cli, CLI_FAILED,
                             "%s: not supported by this server (Apache "
                             "ZooKeeper or an older Corral release)",
                             what);
        case CORRAL_THROTTLED:
            return cli_error(cli, CLI_FAILED,
                             "%s: the server is busy with other backups or "
                             "restores; try again later",
                             what);
        default:
            return cli_fail(cli, code, what, NULL);
    }
}

/* Writes the backup, restarting it after a connection loss or timeout. again is
 * true if the file can be truncated and rewritten. Otherwise, a restart is
 * possible only while nothing has been written. */
static int write_backup_with_retries(struct cli *cli, struct backup *backup,
                                     bool again)
{
    for (int tries = 1;; tries++) {
        struct corral_result *part = NULL;
        /* Sync first, so that the backup includes every write that was
         * acknowledged to any client before the command started. A backup is
         * only guaranteed to include what its own client has seen. */
        int code = corral_sync_wait(backup->client, "/");
        int status = CLI_OK;

        if (code == CORRAL_OK) {
            code = client_backup_wait(backup->client, 1, &part);
        }
        if (code == CORRAL_OK) {
            status = write_backup_parts(cli, backup, part, &code);
        } else {
            corral_result_free(part);
        }
        if (code == CORRAL_OK) {
            return status;
        }
        if (code == CORRAL_NO_AUTH) {
            return cli_fail_needs_admin_with(
                cli, "backup", "READ permission in every subtree ACL");
        }
        if (code != CORRAL_CONNECTION_LOSS &&
            code != CORRAL_OPERATION_TIMEOUT) {
            return cli_backup_report_error(cli, code, "backup");
        }
        if (tries == TRIES || !(again || backup->bytes == 0)) {
            status = cli_backup_report_error(cli, code, "backup");
            cli_notice(cli, "backup: if 'corral status' reports that the "
                            "server's disk is not responding, select another "
                            "server with -s");
            return status;
        }
        cli_notice(
            cli,
            "backup: interrupted by a connection loss or timeout; restarting");
        if (again && (fseek(backup->file, 0, SEEK_SET) != 0 ||
                      ftruncate(fileno(backup->file), 0) != 0)) {
            return cli_error(cli, CLI_FAILED,
                             "backup: cannot truncate the backup file: %s",
                             strerror(errno));
        }
        backup->bytes = 0;
        (void)corral_connect_wait(backup->client, cli->timeout_ms);
    }
}

enum { CLUSTER_ID_TEXT_SIZE = 2 * CLUSTER_ID_SIZE + 1 };

static void format_cluster_id(const struct backup_head *head,
                              char text[CLUSTER_ID_TEXT_SIZE])
{
    for (size_t i = 0; i < sizeof(head->cluster_id); i++) {
        (void)snprintf(text + 2 * i, 3, "%02x", head->cluster_id[i]);
    }
}

/* Returns false if the file cannot be read or has no backup header. */
static bool read_cluster_id(const char *path, char id[CLUSTER_ID_TEXT_SIZE])
{
    uint8_t bytes[BACKUP_HEAD_SIZE];
    struct backup_chain chain = {0};
    struct backup_head head;
    FILE *file = fopen(path, "re");
    bool found =
        file != NULL && fread(bytes, sizeof(bytes), 1, file) == 1 &&
        backup_get_head(slice_make(bytes, sizeof(bytes)), &chain, &head) == 0;

    if (file != NULL) {
        (void)fclose(file);
    }
    if (found) {
        format_cluster_id(&head, id);
    }
    return found;
}

/* Renames the file that the new backup would replace, if that file has another
 * cluster ID. Otherwise, scheduled backups of an emptied ensemble would destroy
 * the last copy of its data. Returns the exit status. */
static int keep_other_backup(const struct cli *cli,
                             const struct atomic_file *file)
{
    char old_id[CLUSTER_ID_TEXT_SIZE], new_id[CLUSTER_ID_TEXT_SIZE];
    int status = CLI_OK;
    char *kept;

    if (!read_cluster_id(file->target, old_id) ||
        (read_cluster_id(file->part, new_id) && strcmp(old_id, new_id) == 0)) {
        return CLI_OK;
    }
    kept = text_printf("%s.%s", file->target, old_id);
    if (rename(file->target, kept) != 0) {
        status = cli_error(cli, CLI_FAILED,
                           "backup: cannot rename %.512s, which has another "
                           "cluster ID: %s (specify another file)",
                           file->name, strerror(errno));
    } else {
        cli_notice(cli,
                   "backup: the previous file has another cluster ID, and was "
                   "kept as %.512s",
                   kept);
    }
    mem_free(kept);
    return status;
}

int cli_backup(struct cli *cli, const struct cli_args *args)
{
    struct backup backup = {
        .client = cli->client,
        .ignore_digest = cli_has_opt(args, CLI_OPTION_IGNORE_DIGEST),
        .rate = cli_opt_number(args, OPTION_RATE, RATE_DEFAULT) * MEGABYTE};
    struct atomic_file file;
    int status;

    /* Make the file accessible only to its owner, because it contains
     * passwords. */
    status = atomic_file_open(cli, args->words[0], &file);
    if (status != CLI_OK) {
        return status;
    }
    if (isatty(fileno(file.file)) == 1) {
        return atomic_file_finish(
            cli, &file, "bytes",
            cli_error(cli, CLI_USAGE,
                      "backup: refusing to write binary data to a terminal "
                      "(specify a file or redirect the output)"));
    }
    backup.file = file.file;
    status = write_backup_with_retries(cli, &backup, file.part != NULL);
    if (status == CLI_OK && file.part != NULL) {
        status = keep_other_backup(cli, &file);
    }
    file.count = backup.bytes;
    return atomic_file_finish(cli, &file, "bytes", status);
}

/* ---- verify -------------------------------------------------------------- */

static void print_backup_summary(const struct cli *cli,
                                 const struct backup_file *file)
{
    const struct backup_contents *contents = &file->contents;
    bool tree = file->head.kind == BACKUP_TREE;
    zxid_t zxid = tree ? file->head.zxid : contents->last;
    char id[CLUSTER_ID_TEXT_SIZE];
    char time[40];

    format_cluster_id(&file->head, id);
    cli_time_format(file->head.time_ms, time);
    if (cli->json) {
        struct json json = cli_json_begin(NULL, NULL);

        json_hex(&json, "zxid", (int64_t)zxid);
        json_text(&json, "time", time);
        json_text(&json, "ensemble", id);
        if (tree) {
            json_int(&json, "znodes", (int64_t)contents->znodes);
            json_int(&json, "ephemerals", (int64_t)contents->ephemerals);
            json_int(&json, "sessions", (int64_t)contents->sessions);
        } else {
            json_hex(&json, "after", (int64_t)file->head.zxid);
            json_int(&json, "transactions", (int64_t)contents->transactions);
        }
        cli_print_json(&json);
        return;
    }
    cli_ensure_newline();
    (void)printf("zxid      0x%" PRIx64 "\ntime      %s\nensemble  %s\n", zxid,
                 time, id);
    if (tree) {
        (void)printf("znodes    %" PRIu64 ", %" PRIu64
                     " of them ephemeral\nsessions  %" PRIu64 "\n",
                     contents->znodes, contents->ephemerals,
                     contents->sessions);
    } else {
        (void)printf("after     0x%" PRIx64 "\ntransactions  %" PRIu64 "\n",
                     file->head.zxid, contents->transactions);
    }
}

int cli_backup_verify(struct cli *cli, const struct cli_args *args)
{
    struct backup_file file;
    struct slice records;
    int status = backup_file_open(cli, args->words[0], &file);

    file.ignore_digest = cli_has_opt(args, CLI_OPTION_IGNORE_DIGEST);
    do {
        status =
            status == CLI_OK ? backup_file_next(cli, &file, &records) : status;
    } while (status == CLI_OK && records.len > 0);
    if (status == CLI_OK) {
        print_backup_summary(cli, &file);
    }
    backup_file_close(&file);
    return status;
}
