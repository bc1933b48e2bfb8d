/* The command-line options of corrald. */
#ifndef CORRAL_SERVER_OPTIONS_H
#define CORRAL_SERVER_OPTIONS_H

#include <stdbool.h>

#include "server/join/join.h"
#include "server/maintenance/new_ensemble.h"

struct config;

struct options {
    const char *file, *check_file, *data_dir, *log_file;
    const char *import_from, *import_log, *export_to;
    bool without_subtree_acls;
    int port;      /* -1 if not specified */
    int log_level; /* -1 if not specified */
    bool bootstrap, check, ephemeral, import_first, new_ensemble;
    bool login_link, set_aside;
    struct new_ensemble_options recovery;
    struct join_options join;
};

/* Parses and validates the command line. Returns -1 to continue, or the status
 * with which the process must exit. */
int options_parse(int argc, char **argv, struct options *options);
/* Applies the command-line options, which take precedence over the
 * configuration file. */
void options_apply(const struct options *options, struct config *config);

#endif
