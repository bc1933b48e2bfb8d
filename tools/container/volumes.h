/* Inspects the mounts of a container and the data in them. */
#ifndef CORRAL_TOOLS_CONTAINER_VOLUMES_H
#define CORRAL_TOOLS_CONTAINER_VOLUMES_H

#include <sys/types.h>

#include "tools/container/settings.h"

/* The default directories of ZooKeeper's images. */
#define VOLUMES_OFFICIAL_DATA "/data"
#define VOLUMES_OFFICIAL_LOG "/datalog"
#define VOLUMES_BITNAMI_DATA "/bitnami/zookeeper/data"
#define VOLUMES_CONFLUENT_TOP "/var/lib/zookeeper"
#define VOLUMES_CONFLUENT_DATA VOLUMES_CONFLUENT_TOP "/data"
#define VOLUMES_CONFLUENT_LOG VOLUMES_CONFLUENT_TOP "/log"

/* volumes_image_by_mounts() returns the image in whose directories the user has
 * mounted volumes. volumes_image_by_data() returns the image whose directories
 * contain ZooKeeper's data. Both return IMAGE_NONE unless exactly one image
 * matches. */
enum image volumes_image_by_mounts(void);
enum image volumes_image_by_data(void);
/* Searches all volumes for a directory that contains ZooKeeper's data. Returns
 * its path, which the caller must free, or NULL. */
char *volumes_find_zookeeper_data(void);
/* Returns true if dir contains ZooKeeper's data (a version-2 directory). */
bool volumes_have_zookeeper_data(const char *dir);

enum storage {
    STORAGE_TEMPORARY, /* an anonymous volume or the container's own layer */
    STORAGE_SPECIAL,   /* a user's mount that is read-only or in memory */
    STORAGE_DURABLE    /* any other volume that the user has mounted */
};
/* Returns the kind of storage that holds dir, which need not exist. */
enum storage volumes_get_storage_type(const char *dir);
/* Returns true if dir contains Corral's state files. */
bool volumes_have_corral_state(const char *dir);
/* Returns true if dir contains Corral's transaction log. */
bool volumes_have_log(const char *dir);
/* Returns true if path is dir itself or lies below dir. */
bool volumes_path_is_within(const char *path, const char *dir);

struct user {
    uid_t id;
    gid_t group;
};
/* The ID of the user "zookeeper", which owns the official image's volumes. */
#define VOLUMES_USER_ID 1000
/* Returns the user of the process, unless that is root. Otherwise, returns the
 * owner of dir, or the ID `otherwise` if dir is missing or belongs to root.
 * Other vendors' images use different users, and keeping the owner of the data
 * allows a rollback to them. */
struct user volumes_choose_user(const char *dir, uid_t otherwise);

#endif
