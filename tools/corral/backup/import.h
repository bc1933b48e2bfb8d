/* Declares "corral import", and how it opens its input. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_IMPORT_H
#define CORRAL_TOOLS_CORRAL_BACKUP_IMPORT_H

#include "tools/corral/cli.h"

/* Opens the input so that it can be read twice. Input from a pipe is first
 * copied to a temporary file. Returns NULL after reporting an error of the
 * command what. The caller must pass the result to cli_close_input(). */
FILE *cli_open_rewindable(const struct cli *cli, const char *what,
                          const char *name);

extern const struct cli_option cli_import_options[];
int cli_import(struct cli *cli, const struct cli_args *args);

#endif
