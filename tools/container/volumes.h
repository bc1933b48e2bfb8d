/* Inspects the mounts of a container and the data in them. */
#ifndef CORRAL_TOOLS_CONTAINER_VOLUMES_H
#define CORRAL_TOOLS_CONTAINER_VOLUMES_H

#include "tools/container/settings.h"

/* The default directories of ZooKeeper's images. */
#define VOLUMES_OFFICIAL_DATA "/data"
#define VOLUMES_OFFICIAL_LOG "/datalog"
#define VOLUMES_BITNAMI_DATA "/bitnami/zookeeper/data"
#define VOLUMES_CONFLUENT_TOP "/var/lib/zookeeper"
#define VOLUMES_CONFLUENT_DATA VOLUMES_CONFLUENT_TOP "/data"
#define VOLUMES_CONFLUENT_LOG VOLUMES_CONFLUENT_TOP "/log"

/* The image in whose directories somebody has mounted volumes, and the one in
 * whose directories ZooKeeper has left data. IMAGE_NONE: none, or several. */
enum image volumes_mounted_for(void);
enum image volumes_filled_by(void);
/* Gives a directory of any volume that has ZooKeeper's data. NULL: none has. */
char *volumes_find_data(void);
bool volumes_have_data(const char *dir);

enum storage {
    STORAGE_TEMPORARY, /* an anonymous volume or the container's own layer */
    STORAGE_SPECIAL, /* a mount of the user's that is read-only or in memory */
    STORAGE_DURABLE  /* any other mount of the user's */
};
/* Returns the kind of storage that holds dir, which need not exist. */
enum storage volumes_storage_of(const char *dir);
/* Returns true if dir contains Corral's state files. */
bool volumes_have_state(const char *dir);
/* Returns true if dir contains Corral's transaction log. */
bool volumes_have_log(const char *dir);
/* Returns true if path is dir itself or lies below dir. */
bool volumes_path_is_in(const char *path, const char *dir);

#endif
