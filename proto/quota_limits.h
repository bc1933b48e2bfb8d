/* Parses the contents of a quota's zookeeper_limits znode. The server and the
 * tools share this parser, so that the tools show the limits that the server
 * enforces. */
#ifndef CORRAL_PROTO_QUOTA_LIMITS_H
#define CORRAL_PROTO_QUOTA_LIMITS_H

#include "base/slice.h"

struct quota_limits { /* A negative value means that there is no limit. */
    int64_t count_soft, bytes_soft, count_hard, bytes_hard;
};

#define QUOTA_LIMITS_NONE ((struct quota_limits){-1, -1, -1, -1})

/* Parses text such as "count=1,bytes=-1=;byteHardLimit=5;countHardLimit=7",
 * whose fields may appear in any order. A value that is not a number means no
 * limit, and a value that is out of range is clamped. */
void quota_limits_parse(struct slice text, struct quota_limits *limits);

#endif
