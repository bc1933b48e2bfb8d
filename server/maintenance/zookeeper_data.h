/* Finds ZooKeeper's snapshots and logs in directories that have no data of
 * Corral's. If corrald started there on ZooKeeper's zoo.cfg, clients would see
 * an empty tree. The same after an import that was interrupted. */
#ifndef CORRAL_SERVER_MAINTENANCE_ZOOKEEPER_DATA_H
#define CORRAL_SERVER_MAINTENANCE_ZOOKEEPER_DATA_H

#include <stdbool.h>

struct buf;

/* True: found; what names one file and says what to do.
 * The directories need not exist, and may be the same. Blocks. */
bool zookeeper_data_find(const char *data_dir, const char *log_dir,
                         struct buf *what);
/* ZooKeeper's files there count no more, unless ZooKeeper changes them: a
 * member whose own data are gone takes a copy of the others', and with the old
 * data it would vote as if it had kept its promises. ERR_IO: see errno. */
int zookeeper_data_give_up(const char *data_dir);

/* As zookeeper_data_find(), but only if no server of ours has ever run here:
 * afterwards ZooKeeper's data are old, and lack what ours acknowledged. */
bool zookeeper_data_is_new(const char *data_dir, const char *log_dir);
/* True: ZooKeeper has run here after Corral, as when somebody went back to it
 * for a while. Each has changes that the other lacks; what says what to do. */
bool zookeeper_data_is_newer(const char *data_dir, const char *log_dir,
                             struct buf *what);
/* False: no client has ever connected to the ZooKeeper that wrote there, which
 * has no log yet. */
bool zookeeper_data_is_used(const char *data_dir, const char *log_dir);

#endif
