/* Searches the copied tree for a znode that is too large for clients to read,
 * because ZooKeeper runs with a larger jute.maxbuffer than this server. */
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/log.h"
#include "proto/record.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/migrate/migrate_internal.h"
#include "server/view.h"

/* Searches use at most 1/PAUSE_FACTOR of the elapsed time. */
#define PAUSE_FACTOR 10
#define NODES_PER_SLICE 1000
#define PATH_SHOWN_MAX 100

bool size_check_is_current(const struct migrate *migrate)
{
    const struct size_check *sizes = &migrate->sizes;

    return sizes->done && !sizes->walking &&
           (sizes->suspect <= sizes->zxid || migrate->last <= sizes->zxid);
}

void size_check_tick(struct migrate *migrate)
{
    struct size_check *sizes = &migrate->sizes;
    int64_t now_ms = clock_monotonic_ms();
    struct inspect_point point;
    struct loop_view view;
    bool switching = migrate->server_id == 0, outdated;

    /* Clients wait during the switchover, so search then only if necessary, and
     * without a pause. */
    if (sizes->walking || migrate->stage != MIGRATE_FOLLOWING ||
        (switching && size_check_is_current(migrate))) {
        return;
    }
    loop_view(migrate->loop, &view);
    inspect_point(view.replica, &point);
    outdated = point.zxid != sizes->zxid &&
               (sizes->suspect > sizes->zxid || sizes->problem[0] != '\0');
    if (point.whole && (!sizes->done ||
                        (outdated && (switching || now_ms >= sizes->due_ms)))) {
        inspect_freeze_state(view.replica);
        sizes->walking = true;
        sizes->cursor = NULL;
        sizes->zxid = point.zxid;
        sizes->began_ms = now_ms;
    }
}

static void report_znode(struct size_check *sizes,
                         const struct znode_record *record, uint64_t limit)
{
    bool is_new = sizes->problem[0] == '\0';
    struct log_line line;

    (void)snprintf(sizes->problem, sizeof(sizes->problem),
                   "znode %.*s has %zu bytes, but clients can read at most "
                   "%" PRIu64,
                   (int)min_size(record->path.len, PATH_SHOWN_MAX),
                   (const char *)record->path.ptr, record->data.len, limit);
    if (is_new) {
        log_begin(&line, LOG_ERROR, "migrate_too_large");
        log_slice(&line, "path", record->path);
        log_int(&line, "bytes", (int64_t)record->data.len);
        log_int(&line, "limit", (int64_t)limit);
        log_end(&line);
    }
}

void size_check_work(struct migrate *migrate)
{
    uint64_t limit = config_max_znode_size(migrate->config);
    struct size_check *sizes = &migrate->sizes;
    struct znode_record record;
    struct loop_view view;

    loop_view(migrate->loop, &view);
    for (int i = 0; i < NODES_PER_SLICE && sizes->walking; i++) {
        if (!inspect_record_next(view.replica, &sizes->cursor, &sizes->path,
                                 &record)) {
            sizes->problem[0] = '\0';
            sizes->walking = false;
        } else if (record.data.len > limit) {
            report_znode(sizes, &record, limit);
            sizes->walking = false;
        }
    }
    if (!sizes->walking) {
        int64_t now_ms = clock_monotonic_ms();

        inspect_unfreeze_state(view.replica);
        sizes->done = true;
        sizes->due_ms = now_ms + (now_ms - sizes->began_ms) * PAUSE_FACTOR;
    }
}
