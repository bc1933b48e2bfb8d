/* Implements wchc, wchp and wchs, which list the watches by connection, list
 * them by path, and count them. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/admin/admin_internal.h"

bool admin_watch_summary(struct admin_job *job, struct buf *out)
{
    struct inspect_server server;

    admin_inspect_server(job, &server);
    if (job->as_json) {
        struct json *json = &job->json;

        json_int(json, "num_connections", (int64_t)server.watch_conns);
        json_int(json, "num_paths", (int64_t)server.watch_paths);
        json_int(json, "num_total_watches", (int64_t)server.watches_data);
    } else {
        buf_printf(out,
                   "%" PRIu64 " connections watching %" PRIu64 " paths\n"
                   "Total watches:%" PRIu64 "\n",
                   server.watch_conns, server.watch_paths, server.watches_data);
    }
    return true;
}

static void print_watch(const struct inspect_watch *watch, bool by_path,
                        bool heading, struct buf *out)
{
    if (heading && by_path) {
        buf_append(out, watch->path);
        buf_append_text(out, "\n");
    } else if (heading) {
        buf_printf(out, "0x%" PRIx64 "\n", watch->session_id);
    }
    buf_append_text(out, "\t");
    if (by_path) {
        buf_printf(out, "0x%" PRIx64 "\n", watch->session_id);
    } else {
        buf_append(out, watch->path);
        buf_append_text(out, "\n");
    }
}

static void add_watch_to_json(struct admin_job *job,
                              const struct inspect_watch *watch, bool by_path,
                              bool heading)
{
    struct json *json = &job->json;

    if (heading) {
        char id[32];

        if (job->phase == 3) {
            json_close(json, ']'); /* Close the previous group. */
        }
        (void)snprintf(id, sizeof(id), "%" PRId64, (int64_t)watch->session_id);
        json_open_escaped_key(json, by_path ? watch->path : slice_from_text(id),
                              '[');
    }
    if (by_path) {
        json_int(json, NULL, (int64_t)watch->session_id);
    } else {
        json_slice(json, NULL, watch->path);
    }
}

/* The header of one watch in job->copy. The path follows it. */
struct copied_watch {
    uint64_t session_id, conn_id;
    uint32_t path_len; /* SAME_PATH if the path equals the previous watch's */
};
#define SAME_PATH UINT32_MAX

#define PATH_GUESS 24
#define PAGE 4096
/* The copy of the watches is limited to half of clientMemoryMax or to this
 * size, whichever is greater. The copy can be far larger than the watch table,
 * which stores a path only once for all connections that watch it. */
#define COPY_MAX_LEAST ((size_t)16 * 1024 * 1024)

/* Allocates the copy buffer and touches its pages before the replica is frozen,
 * because the page faults cost more than the copying. Returns false if it must
 * continue in the next slice. */
static bool prefault_copy_buffer(struct admin_job *job)
{
    if (job->copy.capacity == 0) {
        struct inspect_server server;

        admin_inspect_server(job, &server);
        job->copy_max = max_size(
            COPY_MAX_LEAST, (size_t)(job->view.client_memory.held_max / 2));
        (void)buf_extend(&job->copy, min_size(job->copy_max,
                                              (server.watches_data + 1) *
                                                  (sizeof(struct copied_watch) +
                                                   PATH_GUESS)));
    }
    for (; job->copy_at < job->copy.len; job->copy_at += PAGE) {
        if (admin_slice_expired(job)) {
            return false;
        }
        job->copy.data[job->copy_at] = 0;
    }
    buf_clear(&job->copy);
    job->copy_at = 0;
    return true;
}

static void copy_watch(struct admin_job *job, const struct inspect_watch *watch,
                       bool by_path)
{
    /* Comparing pointers is enough, because all watches on a path share one
     * string. */
    bool same = by_path && watch->path.ptr == job->group_path.ptr;
    struct copied_watch copied = {.session_id = watch->session_id,
                                  .conn_id = watch->conn_id,
                                  .path_len = same ? SAME_PATH
                                                   : (uint32_t)watch->path.len};
    size_t len = same ? 0 : watch->path.len;
    uint8_t *to = buf_extend(&job->copy, sizeof(copied) + len);

    memcpy(to, &copied, sizeof(copied));
    memcpy(to + sizeof(copied), watch->path.ptr, len);
    /* This points into the replica, which is frozen. */
    job->group_path = watch->path;
}

/* Copies the watches while the replica is frozen. Printing is left for later,
 * because it takes ten times as long and requests are blocked in the meantime.
 * Returns false if it must continue in the next slice. */
static bool copy_watches(struct admin_job *job, bool by_path)
{
    struct inspect_watch watch = {0};

    while (job->copy.len <= job->copy_max &&
           inspect_watch_next(job->replica, by_path, &job->iterator, &watch)) {
        if (inspect_path_is_public(job->replica, watch.path)) {
            copy_watch(job, &watch, by_path);
        }
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    return true;
}

static void output_next_copied_watch(struct admin_job *job, bool by_path,
                                     struct buf *out)
{
    const uint8_t *from = job->copy.data + job->copy_at;
    struct inspect_watch watch;
    struct copied_watch copied;
    bool heading;

    memcpy(&copied, from, sizeof(copied));
    job->copy_at += sizeof(copied);
    heading = by_path ? copied.path_len != SAME_PATH
                      : job->phase == 2 || copied.conn_id != job->group;
    if (copied.path_len != SAME_PATH) {
        job->group_path = slice_make(from + sizeof(copied), copied.path_len);
        job->copy_at += copied.path_len;
    }
    watch = (struct inspect_watch){.path = job->group_path,
                                   .session_id = copied.session_id};
    if (job->as_json) {
        add_watch_to_json(job, &watch, by_path, heading);
    } else {
        print_watch(&watch, by_path, heading, out);
    }
    job->phase = 3;
    job->group = copied.conn_id;
}

static void report_list_too_large(struct admin_job *job, struct buf *out)
{
    (void)snprintf(
        job->error, sizeof(job->error),
        "cannot list the watches: the list needs more than %zu bytes "
        "(use wchs for a summary, or raise clientMemoryMax)",
        job->copy_max);
    if (!job->as_json) {
        buf_printf(out, "%s\n", job->error);
    }
}

/* Runs one slice of wchc or wchp. Phase 0 copies the watches, phase 1 starts
 * the output, phase 2 prints the first watch, and phase 3 prints the rest. */
static bool list_watches(struct admin_job *job, bool by_path, struct buf *out)
{
    if (job->phase == 0) {
        if (!job->holds) {
            if (!prefault_copy_buffer(job)) {
                return false;
            }
            admin_freeze_replica(job);
        }
        if (!copy_watches(job, by_path)) {
            return false;
        }
        admin_unfreeze_replica(job);
        if (job->copy.len > job->copy_max) {
            report_list_too_large(job, out);
            return true;
        }
        job->phase = 1;
        job->has_copied = true;
        /* Return before printing anything, so that an HTTP job can be handed to
         * another thread, which then prints the copied watches. */
        return false;
    }
    if (job->phase == 1) {
        job->phase = 2;
        if (job->as_json) {
            json_open(&job->json,
                      by_path ? "path_to_session_ids"
                              : "session_id_to_watched_paths",
                      '{');
        }
    }
    while (job->copy_at < job->copy.len) {
        output_next_copied_watch(job, by_path, out);
        if (admin_slice_expired(job)) {
            return false;
        }
    }
    if (!job->as_json) {
        buf_append_text(out, "\n");
        return true;
    }
    if (job->phase == 3) {
        json_close(&job->json, ']');
    }
    json_close(&job->json, '}');
    return true;
}

bool admin_watches(struct admin_job *job, struct buf *out)
{
    return list_watches(job, false, out);
}

bool admin_watches_by_path(struct admin_job *job, struct buf *out)
{
    return list_watches(job, true, out);
}
