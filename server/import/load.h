/* All that a data directory of ZooKeeper's says, in memory. */
#ifndef CORRAL_SERVER_IMPORT_LOAD_H
#define CORRAL_SERVER_IMPORT_LOAD_H

#include "server/import/files/directory.h"
#include "session/session.h"
#include "znode/tree.h"

struct loaded {
    struct tree *tree;
    struct session_table *sessions;
    zxid_t zxid;            /* of the last transaction */
    int64_t time_ms;        /* its time; 0: no log was read */
    const char *snapshot;   /* path of the one that was used; NULL: none */
    uint64_t txns;          /* of the logs */
    uint64_t dead_sessions; /* whose ephemerals were deleted, as nobody would */
    bool digest_known, digest_equal; /* ZooKeeper's own, of the whole tree */
    struct buf notes;                /* lines about what was left out; no NUL */
};

/* Takes the newest snapshot that is whole, and the transactions behind it.
 * ERR_IO, ERR_MALFORMED: text has the reason. */
int load_directory(const struct apache_directory *directory,
                   struct loaded *loaded, char text[APACHE_TEXT_SIZE]);
void load_finish(struct loaded *loaded); /* zeroed is fine */

#endif
