/* Loads the contents of a ZooKeeper data directory into memory. */
#ifndef CORRAL_SERVER_IMPORT_LOAD_H
#define CORRAL_SERVER_IMPORT_LOAD_H

#include "server/import/files/directory.h"
#include "session/session.h"
#include "znode/tree.h"

struct loaded_data {
    struct tree *tree;
    struct session_table *sessions;
    zxid_t zxid;     /* zxid of the last transaction */
    int64_t time_ms; /* time of the last transaction, or 0 if no log was read */
    const char *snapshot;    /* path of the snapshot that was loaded, or NULL */
    uint64_t txns;           /* number of transactions replayed from the logs */
    uint32_t epoch_accepted; /* set only by load_corral_data() */
    /* zxid of the last reconfiguration in the replayed logs, or 0 */
    zxid_t reconfig_zxid;
    struct buf config; /* the data that /zookeeper/config had in ZooKeeper */
    /* Closed sessions whose leftover ephemeral znodes were deleted. */
    uint64_t dead_sessions;
    /* Whether ZooKeeper recorded a digest of the tree, and whether it
     * matches. */
    bool digest_known, digest_equal;
    /* Lines that describe skipped data, without a terminating NUL. */
    struct buf notes;
};

/* Loads the newest valid snapshot and replays the transactions after it. On
 * failure, returns ERR_IO or ERR_MALFORMED and writes the reason to text. The
 * caller must always release loaded with loaded_data_deinit(). */
int load_zookeeper_data(const struct apache_directory *directory,
                        struct loaded_data *loaded,
                        char text[APACHE_TEXT_SIZE]);
void loaded_data_deinit(
    struct loaded_data *loaded); /* accepts a zeroed structure */

#endif
