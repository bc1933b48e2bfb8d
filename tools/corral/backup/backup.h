/* Declares the commands that back up and restore the whole tree (backup.c and
 * restore.c), and the log replay for point-in-time recovery (replay.c). */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_H
#define CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_H

#include "tools/corral/cli.h"

#define IGNORE_DIGEST_OPTION                                                 \
    {                                                                        \
        CLI_OPTION_IGNORE_DIGEST, "ignore-digest",                           \
            .help =                                                          \
                "accept a backup whose znodes do not match its digest and\n" \
                "may therefore be corrupt"                                   \
    }

extern const struct cli_option cli_backup_options[];
extern const struct cli_option cli_backup_verify_options[];
extern const struct cli_option cli_restore_options[];

int cli_backup(struct cli *cli, const struct cli_args *args);
int cli_backup_verify(struct cli *cli, const struct cli_args *args);
int cli_restore(struct cli *cli, const struct cli_args *args);
/* Reports a client error code for the command named by what ("backup" or
 * "restore"). Returns the exit status. */
int cli_backup_report_error(struct cli *cli, int code, const char *what);

/* ---- replay.c */

struct backup_file;
struct tree;

/* The target of a point-in-time restore. Replay stops after the transaction
 * with this zxid, or before the first transaction that is later than this
 * time. */
struct replay_target {
    uint64_t zxid;   /* Target zxid, or 0 to use time_ms. */
    int64_t time_ms; /* Target time in milliseconds since the Unix epoch. */
};
/* Parses a zxid or a time in the syntax of parse_point_in_time(). Returns false
 * if text is neither. */
bool replay_parse_target(const char *text, struct replay_target *end);
/* Loads the backup's tree and replays the archived transactions that follow it,
 * up to end. The caller must destroy *tree. On failure, reports the error, sets
 * *tree to NULL and returns the exit status. */
int replay_archive(struct cli *cli, struct backup_file *file,
                   const char *archive, const struct replay_target *end,
                   struct tree **tree);

#endif
