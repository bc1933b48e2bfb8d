/* Commands of corrald that take over the data of a ZooKeeper server, and give
 * them back. They print to standard output and error, block, and need as much
 * memory as a server with that tree. */
#ifndef CORRAL_SERVER_IMPORT_IMPORT_H
#define CORRAL_SERVER_IMPORT_IMPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Ours. */
struct import_place {
    const char *data_dir, *log_dir;
    uint64_t server_id; /* of an ensemble's member; 0: standalone */
};

struct import_options {
    const char *from;     /* ZooKeeper's dataDir, or its version-2 */
    const char *from_log; /* its dataLogDir; NULL: look for it; "none": the
                           * snapshot is all there is */
    struct import_place to;
    uint64_t data_max; /* of a znode: clients cannot read more */
    bool check;        /* writes nothing */
};

/* Where the files are until all of them are durable, in data_dir. */
#define IMPORT_DIR "importing"

/* Returns the exit status. */
int import_run(const struct import_options *options);

struct export_options {
    struct import_place from; /* its server is stopped */
    const char *to;           /* created; may not have ZooKeeper's data yet */
    /* The voters, each of which gets a directory TO/NUMBER; 0: none, and TO is
     * the dataDir of a standalone server. */
    const uint32_t *voters;
    size_t voters_count;
};

int export_run(const struct export_options *options);
/* Prints "BEFORE... UTC"; 0: nothing, as the time is not known. */
void import_print_time(const char *before, int64_t time_ms);
/* Is data_dir without data because an import did not come to its end? */
bool import_was_interrupted(const char *data_dir);

#endif
