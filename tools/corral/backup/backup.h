/* Copies of the whole tree: backup.c and restore.c. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_H
#define CORRAL_TOOLS_CORRAL_BACKUP_BACKUP_H

#include "tools/corral/cli.h"

extern const struct cli_option cli_backup_options[];
extern const struct cli_option cli_restore_options[];

int cli_backup(struct cli *cli, const struct cli_args *args);
int cli_backup_verify(struct cli *cli, const struct cli_args *args);
int cli_restore(struct cli *cli, const struct cli_args *args);
/* What both say of a code; what: "backup". Gives the exit status. */
int cli_backup_failed(struct cli *cli, int code, const char *what);

/* ---- replay.c */

struct backup_file;
struct tree;

/* Where a restore is to end: with this zxid, or before the first transaction
 * that is later than this time. */
struct replay_end {
    uint64_t zxid;   /* 0: by time */
    int64_t time_ms; /* since 1970 */
};
/* A zxid or a time, as moment_parse() reads them. */
bool replay_end_parse(const char *text, struct replay_end *end);
/* The backup's tree with what the archive has behind it, up to the end. Gives.
 * An error was reported: its exit status, and *tree is NULL. */
int replay(struct cli *cli, struct backup_file *file, const char *archive,
           const struct replay_end *end, struct tree **tree);

#endif
