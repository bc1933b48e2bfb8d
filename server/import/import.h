/* The corrald commands that import the data of a ZooKeeper server and export it
 * again. They block, print to standard output and standard error, and need as
 * much memory as a server with the same tree. */
#ifndef CORRAL_SERVER_IMPORT_IMPORT_H
#define CORRAL_SERVER_IMPORT_IMPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The location of a Corral server's data. */
struct import_location {
    const char *data_dir, *log_dir;
    uint64_t server_id; /* the server's id, or 0 if it is standalone */
};

struct import_options {
    const char *from; /* ZooKeeper's dataDir or its version-2 subdirectory */
    /* ZooKeeper's dataLogDir. NULL searches for the logs, and "none" imports
     * only a snapshot. */
    const char *from_log;
    struct import_location to;
    uint64_t data_max; /* size of the largest znode that clients can read */
    bool check;        /* only validate the data, and write nothing */
    /* The server continues in ZooKeeper's place, with ZooKeeper's zoo.cfg. */
    bool in_place;
    /* For in_place, the version of the dynamic configuration file, or 0. */
    uint64_t members_zxid;
    /* For in_place, members_hash_voters() of zoo.cfg, or 0 if standalone. */
    uint64_t voters_hash;
    bool reconfig_enabled; /* for in_place, zoo.cfg's reconfigEnabled */
    /* For in_place with a dynamicConfigFile, the file in which ZooKeeper keeps
     * a configuration that may not be committed yet. Otherwise NULL. */
    char *pending_file;
    /* For in_place, true if the server can resynchronize instead of importing
     * files that are incomplete. */
    bool observer;
    /* True if the import replaces the data of a server that has acknowledged
     * nothing in Corral. The accepted epoch, replaced_epoch, is preserved. */
    bool replaces;
    uint32_t replaced_epoch;
    /* With `replaces`, a file in data_dir that shows that Corral has run.
     * It is removed, so that the import is retried after a failure. */
    const char *started_marker;
};

/* The subdirectory of data_dir that holds the imported files until all of them
 * are durable. */
#define IMPORT_DIR "importing"

enum import_result {
    IMPORT_DONE,
    IMPORT_SKIPPED, /* An observer's files are incomplete. */
    IMPORT_FAILED,
};

/* Runs the import, and prints its outcome. */
enum import_result import_run(const struct import_options *options);

struct export_options {
    struct import_location from; /* the server must be stopped */
    /* The target directory. It is created if necessary and must not contain
     * ZooKeeper data. */
    const char *to;
    /* The ids of the voters, each of which gets a directory TO/ID. If
     * voters_count is 0, TO itself becomes the dataDir of a standalone
     * server. */
    const uint32_t *voters;
    size_t voters_count;
    bool without_subtree_acls; /* export even if subtree ACLs are enforced */
};

/* Runs the export and returns the process's exit status. */
int export_run(const struct export_options *options);
/* Prints the text `before`, followed by the time in UTC. Prints nothing if
 * time_ms is 0, which means that the time is unknown. */
void import_print_time(const char *before, int64_t time_ms);
/* Returns true if data_dir has no data because an import was interrupted. */
bool import_was_interrupted(const char *data_dir);

#endif
