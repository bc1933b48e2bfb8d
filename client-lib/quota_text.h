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
#define QUOTA_NESTED                                                       \
    "this server (Apache's, or of release 0.2.0) checks only the nearest " \
    "quota, and another quota stands above or below"
#define QUOTA_CLOSED                                                          \
    "quotas are changed by administrators, and behind a fence only by those " \
    "whom it lets pass"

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
