/* Creates lock paths, and deletes those that only libcorral has used. See
 * lock_path.h for the design. */
#include "client-lib/recipes/lock_path.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/parse.h"
#include "client-lib/keeper_ops.h"
#include "client-lib/make_path.h"
#include "client-lib/pinned.h"
#include "client-lib/recipes/retry.h"
#include "client-lib/watch_audit.h"

#define LOCK_MARKER "libcorral lock "
#define SEMAPHORE_MARKER "libcorral semaphore "
#define PROBE_PREFIX "probe-"

enum {
    /* The minimum delay of a report. Each client adds a random delay of up to
     * the same length, so that the reports of many clients rarely conflict. */
    REPORT_DELAY_MS = 1000,
    /* The number of failed writes after which a report is dropped. */
    CONFLICTS_MAX = 16,
    /* The number of releases after which a report is sent without a delay, to
     * limit the memory usage of a busy lock. */
    RELEASES_MAX = 1024,
    WRITES_MAX = 6, /* the operations that delete the paths of a semaphore */
    DATA_SIZE = 64
};

/* Returns the path of the semaphore that a wait queue belongs to, or NULL if
 * there is none. The caller must free the result. */
static char *semaphore_path(const char *queue_path)
{
    struct slice path = slice_from_text(queue_path);
    struct slice suffix = slice_from_text(LOCK_PATH_SEMAPHORE_SUFFIX);

    return slice_ends_with(path, suffix)
               ? text_copy(slice_make(path.ptr, path.len - suffix.len))
               : NULL;
}

/* Writes the data of a lock's path, and returns the length. A count other than
 * 0 is followed by the path's czxid, because the count is wrong in a copy of
 * the znode. */
static size_t format_data(char data[DATA_SIZE], bool semaphore, uint64_t count,
                          int64_t czxid)
{
    const char *marker = semaphore ? SEMAPHORE_MARKER : LOCK_MARKER;

    if (count == 0) {
        return (size_t)snprintf(data, DATA_SIZE, "%s0", marker);
    }
    return (size_t)snprintf(data, DATA_SIZE, "%s%" PRIu64 " 0x%" PRIx64, marker,
                            count, (uint64_t)czxid);
}

bool lock_path_is_marker(const void *data, size_t len)
{
    return slice_starts_with(slice_make(data, len),
                             slice_from_text(LOCK_MARKER));
}

/* ---- reporting and deleting ---------------------------------------------- */

/* The arguments of one call of lock_path_release(). */
struct release {
    int64_t zxid;
    int count;
};

struct report {
    struct map_link link; /* the entry in lock_paths.scheduled */
    struct corral *client;
    char *path;
    /* An array of struct release. The releases are kept separately, because the
     * path may have been deleted and created again between two of them. */
    struct buf releases;
    bool created; /* this client has created the path */
    int64_t due_ms;
    enum {
        REPORT_READ,
        REPORT_READ_SEMAPHORE,
        REPORT_DELETE,
        REPORT_UPDATE
    } step;
    bool sent;          /* the current step's request has been sent */
    bool unconditional; /* the servers cannot check the path's czxid */
    int conflicts;
    /* The following fields come from the last read. */
    bool semaphore;
    int32_t version;
    int64_t czxid;
    uint64_t count; /* the number of children that this client has to report */
    uint64_t total; /* the stored count plus this client's count */
    /* The version of the semaphore's znode, or -1 to keep that znode. */
    int32_t semaphore_version;
};

/* A client's scheduled reports. Exists only while its timer is running. */
struct lock_paths {
    struct map scheduled; /* by path, in order of due_ms */
    int delay_ms;
};

/* The operations of one multi, and the stat that its checks refer to. */
struct writes {
    struct corral_op ops[WRITES_MAX];
    size_t count;
    struct corral_stat stat;
};

/* Appends a check that path is still the znode that was read, if the servers
 * support that. A znode that has replaced the path can have the same version. A
 * semaphore's znode has the same czxid as its wait queue. */
static void add_check(const struct report *report, const char *path,
                      struct writes *writes)
{
    writes->stat = (struct corral_stat){.czxid = report->czxid, .version = -1};
    if (!report->unconditional) {
        writes->ops[writes->count++] =
            (struct corral_op){.type = CORRAL_OP_CHECK_STAT,
                               .path = path,
                               .data = &writes->stat,
                               .len = sizeof(writes->stat)};
    }
}

static void add_delete(const char *path, int32_t version, struct writes *writes)
{
    writes->ops[writes->count++] = (struct corral_op){
        .type = CORRAL_OP_DELETE, .path = path, .version = version};
}

static int send_update(const struct report *report, corral_done_fn *done,
                       void *arg)
{
    char data[DATA_SIZE];
    struct writes writes = {.count = 0};

    add_check(report, report->path, &writes);
    writes.ops[writes.count++] =
        (struct corral_op){.type = CORRAL_OP_SET,
                           .path = report->path,
                           .data = data,
                           .len = format_data(data, report->semaphore,
                                              report->total, report->czxid),
                           .version = report->version};
    return client_pinned_multi(report->client, writes.ops, writes.count, done,
                               arg);
}

/* Deletes the path unless another child has been created since the read. A
 * delete cannot check the path's cversion, so the multi creates a sequential
 * znode and deletes that znode under the name that it is expected to get. */
static int send_delete(const struct report *report, corral_done_fn *done,
                       void *arg)
{
    char *prefix = recipe_join_path(report->path, PROBE_PREFIX);
    char *probe = text_printf("%s%010" PRIu64, prefix, report->total);
    char *semaphore =
        report->semaphore_version >= 0 ? semaphore_path(report->path) : NULL;
    struct writes writes = {.count = 0};
    int code;

    add_check(report, report->path, &writes);
    writes.ops[writes.count++] =
        (struct corral_op){.type = CORRAL_OP_CREATE,
                           .path = prefix,
                           .create.kind = CORRAL_PERSISTENT_SEQUENTIAL};
    add_delete(probe, -1, &writes);
    add_delete(report->path, report->version, &writes);
    if (semaphore != NULL) {
        add_check(report, semaphore, &writes);
        add_delete(semaphore, report->semaphore_version, &writes);
    }
    code = client_pinned_multi(report->client, writes.ops, writes.count, done,
                               arg);
    mem_free(semaphore);
    mem_free(probe);
    mem_free(prefix);
    return code;
}

static int send_step(void *arg, corral_done_fn *done, void *done_arg)
{
    struct report *report = arg;
    struct close_cleanup *cleanup =
        &client_get_watch_audit_state(report->client)->cleanup;
    int code;

    cleanup->sending = true;
    if (report->step == REPORT_READ) {
        code = corral_get(report->client, report->path, NULL, done, done_arg);
    } else if (report->step == REPORT_READ_SEMAPHORE) {
        char *semaphore = semaphore_path(report->path);

        code = corral_get(report->client, semaphore, NULL, done, done_arg);
        mem_free(semaphore);
    } else if (report->sent) {
        /* Give up after a lost reply, because counting the children twice could
         * hide those of kazoo. */
        code = CORRAL_INVALID_STATE;
    } else if (report->step == REPORT_DELETE) {
        code = send_delete(report, done, done_arg);
    } else {
        code = send_update(report, done, done_arg);
    }
    cleanup->sending = false;
    report->sent = code == CORRAL_OK;
    return code;
}

/* Returns the number of released children that belonged to the znode that was
 * read, as opposed to an earlier znode with the same path. */
static uint64_t count_released_children(const struct report *report)
{
    struct release release;
    uint64_t count = 0;

    for (size_t at = 0; at < report->releases.len; at += sizeof(release)) {
        memcpy(&release, report->releases.data + at, sizeof(release));
        if (release.zxid >= report->czxid) {
            count += (uint64_t)release.count;
        }
    }
    return count;
}

/* Parses the result of the read. Returns false unless libcorral has created the
 * path and the path has its original ACL. Also returns false if this client has
 * only used an earlier znode with the same path. */
static bool parse_path_data(struct report *report,
                            const struct corral_result *result)
{
    struct slice data = slice_make(result->data, result->data_len), marker;
    char expected[DATA_SIZE];
    uint64_t count;

    report->semaphore =
        slice_starts_with(data, slice_from_text(SEMAPHORE_MARKER));
    marker =
        slice_from_text(report->semaphore ? SEMAPHORE_MARKER : LOCK_MARKER);
    report->czxid = result->stat->czxid;
    report->version = result->stat->version;
    report->semaphore_version = -1;
    if (result->stat->aversion != 0 || !slice_starts_with(data, marker) ||
        !parse_uint(parse_until(slice_after(data, marker.len), ' '), 10,
                    INT64_MAX, &count)) {
        return false;
    }
    report->count = count_released_children(report);
    if (report->count == 0 && report->releases.len > 0 && !report->created) {
        return false;
    }
    report->total = count + report->count;
    (void)format_data(expected, report->semaphore, count, report->czxid);
    return slice_equal_text(data, expected);
}

/* Returns true if a semaphore's znode was created together with its wait queue,
 * and if its only modification is the write of the number of leases. */
static bool is_unmodified_semaphore(const struct report *report,
                                    const struct corral_result *result)
{
    const struct corral_stat *stat = result->stat;
    uint64_t leases;

    return result->code == CORRAL_OK && stat->czxid == report->czxid &&
           stat->aversion == 0 &&
           (stat->version == 0 ||
            (stat->version == 1 &&
             parse_uint(slice_make(result->data, result->data_len), 10,
                        INT32_MAX, &leases)));
}

/* Selects the step that follows a reply. Returns false if none remains. */
static bool advance(struct report *report, const struct corral_result *result)
{
    if (report->step == REPORT_READ) {
        if (result->code != CORRAL_OK || !parse_path_data(report, result)) {
            return false;
        }
        /* cversion counts both the creation and the deletion of each child. */
        if (result->stat->children_count == 0 &&
            (uint32_t)result->stat->cversion == (uint32_t)(2 * report->total)) {
            report->step =
                report->semaphore ? REPORT_READ_SEMAPHORE : REPORT_DELETE;
            return true;
        }
    } else if (report->step == REPORT_READ_SEMAPHORE) {
        if (is_unmodified_semaphore(report, result)) {
            report->semaphore_version = result->stat->version;
        }
        report->step = REPORT_DELETE;
        return true;
    } else if (!report->unconditional &&
               check_stat_is_unsupported(result->code)) {
        report->unconditional = true;
        return true;
    } else if (report->step == REPORT_UPDATE) {
        report->step = REPORT_READ;
        return result->code == CORRAL_BAD_VERSION &&
               ++report->conflicts < CONFLICTS_MAX;
    } else if (result->code == CORRAL_OK ||
               result->code == CORRAL_INVALID_STATE) {
        return false;
    }
    report->step = REPORT_UPDATE;
    return report->count > 0;
}

static void on_step_reply(void *arg, const struct corral_result *result)
{
    struct report *report = arg;

    if (advance(report, result)) {
        report->sent = false;
        retry_start_detached(report->client, send_step, on_step_reply, report);
        return;
    }
    client_get_watch_audit_state(report->client)->cleanup.running--;
    buf_deinit(&report->releases);
    mem_free(report->path);
    mem_free(report);
}

/* Takes ownership of a report that is no longer scheduled. */
static void start_report(struct report *report)
{
    client_get_watch_audit_state(report->client)->cleanup.running++;
    retry_start_detached(report->client, send_step, on_step_reply, report);
}

/* Starts the reports that are due at now_ms. Returns the next scheduled report,
 * or NULL if there is none. */
static const struct report *start_due_reports(struct corral *client,
                                              int64_t now_ms)
{
    struct watch_audit *audit = client_get_watch_audit_state(client);
    struct map_link *link;

    while ((link = map_first(&audit->lock_paths->scheduled)) != NULL) {
        struct report *report = MAP_ENTRY(link, struct report, link);

        if (report->due_ms > now_ms) {
            return report;
        }
        map_remove(&audit->lock_paths->scheduled, link);
        start_report(report);
    }
    return NULL;
}

static void start_all_reports(struct corral *client)
{
    (void)start_due_reports(client, INT64_MAX);
}

static void on_report_timer(void *client)
{
    struct watch_audit *audit = client_get_watch_audit_state(client);
    int64_t now_ms = corral_state(client) == CORRAL_STATE_CLOSED
                         ? INT64_MAX
                         : clock_boot_ms();
    const struct report *next = start_due_reports(client, now_ms);

    if (next != NULL) {
        corral_post(client, (int)(next->due_ms - now_ms), on_report_timer,
                    client);
        return;
    }
    map_deinit(&audit->lock_paths->scheduled);
    mem_free(audit->lock_paths);
    audit->lock_paths = NULL;
    audit->cleanup.start = NULL;
}

static struct lock_paths *get_lock_paths(struct corral *client)
{
    struct watch_audit *audit = client_get_watch_audit_state(client);

    if (audit->lock_paths == NULL) {
        uint64_t seed = recipe_random();

        audit->lock_paths = MEM_NEW(struct lock_paths);
        map_init(&audit->lock_paths->scheduled, seed);
        audit->lock_paths->delay_ms =
            REPORT_DELAY_MS + (int)(seed % REPORT_DELAY_MS);
        audit->cleanup.start = start_all_reports;
        corral_post(client, audit->lock_paths->delay_ms, on_report_timer,
                    client);
    }
    return audit->lock_paths;
}

static void schedule_report(struct corral *client, const char *path,
                            struct release release, bool created)
{
    struct lock_paths *paths;
    struct map_link *link;
    struct report *report = NULL;

    if (result_code_for_state(corral_state(client)) != CORRAL_OK) {
        return;
    }
    paths = get_lock_paths(client);
    link = map_find_bytes(&paths->scheduled, slice_from_text(path));
    if (link != NULL) {
        report = MAP_ENTRY(link, struct report, link);
        map_remove(&paths->scheduled, link);
        if (release.count > 0 &&
            report->releases.len == RELEASES_MAX * sizeof(struct release)) {
            /* This report cannot delete the path of the busy lock, because the
             * current release is left to the next report. */
            start_report(report);
            report = NULL;
        }
    }
    if (report == NULL) {
        report = MEM_NEW(struct report);
        report->client = client;
        report->path = mem_copy_text(path);
    }
    report->created = report->created || created;
    if (release.count > 0) {
        buf_append(&report->releases, slice_make(&release, sizeof(release)));
    }
    report->due_ms = clock_boot_ms() + paths->delay_ms;
    map_add_bytes(&paths->scheduled, &report->link,
                  slice_from_text(report->path));
}

void lock_path_release(struct corral *client, const char *path, int count,
                       int64_t zxid)
{
    schedule_report(client, path,
                    (struct release){.zxid = zxid, .count = count}, false);
}

/* ---- creating ------------------------------------------------------------ */

struct creation {
    struct corral *client;
    char *path;
    bool semaphore;
    corral_done_fn *done;
    void *arg;
};

/* Handles a multi that the server has rejected. Returns the result of starting
 * the replacement request. */
static int create_without_marker(const struct creation *creation, int code)
{
    char *path = code == CORRAL_NO_NODE ? recipe_parent_path(creation->path)
                                        : mem_copy_text(creation->path);
    /* Containers suffice for the ancestors, and for the wait queue of an
     * existing semaphore, which kazoo re-creates. After other errors, such as a
     * byte quota that the marker exceeds, the path stays forever. */
    enum corral_kind kind = code == CORRAL_NO_NODE || code == CORRAL_NODE_EXISTS
                                ? CORRAL_CONTAINER
                                : CORRAL_PERSISTENT;

    code = make_path_within_chroot(creation->client, path, kind, creation->done,
                                   creation->arg);
    mem_free(path);
    return code;
}

static void on_created(void *arg, const struct corral_result *result)
{
    struct creation *creation = arg;
    int code = result->code;

    if (code == CORRAL_OK) {
        /* Schedule the deletion now, in case no child is ever created. */
        schedule_report(creation->client, creation->path, (struct release){0},
                        true);
        creation->done(creation->arg, result);
    } else if (code == CORRAL_NODE_EXISTS && !creation->semaphore) {
        creation->done(creation->arg, &(struct corral_result){0});
    } else if (recipe_may_retry(code) ||
               (code = create_without_marker(creation, code)) != CORRAL_OK) {
        creation->done(creation->arg, &(struct corral_result){.code = code});
    }
    mem_free(creation->path);
    mem_free(creation);
}

static int send_create(struct creation *creation)
{
    char data[DATA_SIZE];
    char *semaphore =
        creation->semaphore ? semaphore_path(creation->path) : NULL;
    const struct corral_op ops[] = {
        {.type = CORRAL_OP_CREATE,
         .path = creation->path,
         .data = data,
         .len = format_data(data, creation->semaphore, 0, 0)},
        {.type = CORRAL_OP_CREATE, .path = semaphore, .data = ""}};
    int code = corral_multi(creation->client, ops, semaphore != NULL ? 2 : 1,
                            on_created, creation);

    mem_free(semaphore);
    return code;
}

int lock_path_create(struct corral *client, const char *path, bool semaphore,
                     corral_done_fn *done, void *arg)
{
    struct creation *creation;
    int code;

    /* Never mark the chroot for deletion. */
    if (strcmp(path, semaphore ? "/" LOCK_PATH_SEMAPHORE_SUFFIX : "/") == 0) {
        return make_path_within_chroot(client, path, CORRAL_CONTAINER, done,
                                       arg);
    }
    creation = MEM_NEW(struct creation);
    *creation = (struct creation){.client = client,
                                  .path = mem_copy_text(path),
                                  .semaphore = semaphore,
                                  .done = done,
                                  .arg = arg};
    code = send_create(creation);
    if (code != CORRAL_OK) {
        mem_free(creation->path);
        mem_free(creation);
    }
    return code;
}
