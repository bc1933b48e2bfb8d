/* ZooKeeper's quotas: nodes below /zookeeper/quota, with the limits in their
 * data. Pure. */
#ifndef CORRAL_CLIENT_QUOTA_TEXT_H
#define CORRAL_CLIENT_QUOTA_TEXT_H

#include "base/buf.h"

/* The limits of /a are in the first one at /a. */
#define QUOTA_ROOT "/zookeeper/quota"
#define QUOTA_LIMITS "/zookeeper_limits"
#define QUOTA_STATS "/zookeeper_stats"
/* Why a change is refused. */
#define QUOTA_NESTED                                                       \
    "this server (Apache's, or of release 0.2.0) checks only the nearest " \
    "quota, and another quota stands above or below"
#define QUOTA_CLOSED                                                          \
    "quotas are changed by administrators, and behind a fence only by those " \
    "whom it lets pass"

/* -1: none. */
struct quota {
    int64_t count, bytes;
    int64_t hard_count, hard_bytes;
};
/* Parses the data of a zookeeper_limits or zookeeper_stats node, skipping
 * unknown parts. */
void quota_parse(struct slice data, struct quota *quota);
void quota_format(const struct quota *quota, struct buf *out);

#endif
