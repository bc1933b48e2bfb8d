/* Parses and formats ZooKeeper quotas, which are stored as text in the znodes
 * below /zookeeper/quota. */
#ifndef CORRAL_CLIENT_QUOTA_TEXT_H
#define CORRAL_CLIENT_QUOTA_TEXT_H

#include "base/buf.h"

/* The components of the paths of quota znodes. For example, the limits of /a
 * are stored in /zookeeper/quota/a/zookeeper_limits. */
#define QUOTA_ROOT "/zookeeper/quota"
#define QUOTA_LIMITS "/zookeeper_limits"
#define QUOTA_STATS "/zookeeper_stats"
/* Error messages for rejected quota changes. */
#define QUOTA_NESTED                                                  \
    "an ancestor or descendant already has a quota, and this server " \
    "(Apache ZooKeeper or an older Corral) does not support nested quotas"
#define QUOTA_PERMISSIONS                                                     \
    "READ permission in any subtree ACL (fence) on the path, and permission " \
    "to change the znodes below " QUOTA_ROOT
#define QUOTA_HARD_PERMISSION                                             \
    "where other clients may change quotas, a hard limit requires ADMIN " \
    "permission on the path"
#define QUOTA_CLOSED                                       \
    "changing a quota requires an administrator who also " \
    "has " QUOTA_PERMISSIONS "; " QUOTA_HARD_PERMISSION

/* A quota's limits or usage. A field is -1 if it is not set. */
struct quota {
    int64_t count, bytes;
    int64_t hard_count, hard_bytes;
};
/* Parses the data of a zookeeper_limits or zookeeper_stats node, skipping
 * unknown parts. */
void quota_parse(struct slice data, struct quota *quota);
void quota_format(const struct quota *quota, struct buf *out);

#endif
