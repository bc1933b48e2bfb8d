/* Reports the server's version to clients and monitoring tools. */
#include <config.h>

#include "base/zookeeper_version.h"
#include "server/admin/admin_internal.h"

/* BUILD_TIME is normally defined by server/local.mk. */
#ifndef BUILD_TIME
#define BUILD_TIME "1970-01-01 00:00 UTC"
#endif

const char admin_version_labels[] =
    "version=\"" PACKAGE_VERSION "\",zookeeper=\"" ZOOKEEPER_VERSION "\"";

void admin_version(struct buf *out)
{
    buf_append_text(out, ZOOKEEPER_FULL_VERSION ", built on " BUILD_TIME);
}

bool admin_version_page(struct admin_job *job, struct buf *out)
{
    (void)out;
    json_text(&job->json, "version", PACKAGE_VERSION);
    json_text(&job->json, "zookeeper", ZOOKEEPER_VERSION);
    json_text(&job->json, "built", BUILD_TIME);
    return true;
}
