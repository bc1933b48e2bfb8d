/* The entry point of corral's emulation of ZooKeeper's shell. */
#ifndef CORRAL_TOOLS_CORRAL_ZKCLI_SHELL_H
#define CORRAL_TOOLS_CORRAL_ZKCLI_SHELL_H

#include "tools/corral/cli.h"

#define ZKCLI_SUBCOMMAND "_zkcli"

/* Runs the arguments of zkCli.sh, which must end with NULL, and returns the
 * exit status. */
int zkcli_main(struct cli *cli, char **words, int count);

#endif
