/* Pipelines requests while limiting how many are outstanding. The calling
 * thread sends the requests, and callbacks on the client's thread record the
 * replies. Imports and setacl -R work this way. Traversals and deleteall send
 * their requests from the client's thread instead, and use the pipeline only
 * for progress, errors and cancellation. */
#ifndef CORRAL_ADMIN_PIPELINE_H
#define CORRAL_ADMIN_PIPELINE_H

#include <pthread.h>

#include "admin/task.h"
#include "client-lib/reason.h"

#define PIPELINE_WINDOW 2000 /* the maximum number of outstanding requests */

/* A request size for which pipeline_reserve() waits for all earlier replies. */
#define PIPELINE_ALONE (SIZE_MAX / 4)

struct pipeline {
    struct task task;
    /* Operation name for errors and progress, such as "delete". */
    const char *what;
    const char *step; /* see struct task_progress */
    size_t bytes_max; /* limits the size of the outstanding requests */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    /* Number and size of outstanding requests. The mutex protects these and all
     * following fields. */
    size_t outstanding, bytes;
    /* Successful and expected requests; total is 0 if unknown. */
    uint64_t done, total;
    uint64_t reserved, failed;
    /* Failed requests that got no reply and may have been applied. */
    uint64_t lost;
    /* True if lost requests are not reported, because they only read or are not
     * counted individually. */
    bool ignores_lost;
    /* An option that the command needs when it is run again, or NULL. */
    const char *retry_option;
    int code;   /* Result code of the first failure. */
    char *path; /* Path of the first failure. */
    struct reason reason;
    /* True if no more requests may be sent, after a fatal error or a
     * cancellation. */
    bool stop;
};

void pipeline_init(struct pipeline *pipe, struct task task, const char *what);
/* Waits until the limits on outstanding requests allow another request of this
 * size, and counts it as outstanding. Returns false if the caller must stop
 * sending. */
bool pipeline_reserve(struct pipeline *pipe, size_t bytes);
/* Like pipeline_reserve(), for a multi that counts as count requests. window
 * replaces PIPELINE_WINDOW. */
bool pipeline_reserve_many(struct pipeline *pipe, size_t count, size_t bytes,
                           size_t window);
/* Records the reply to a request, which then no longer counts as outstanding.
 * An error that would affect all other requests stops the pipeline. May be
 * called from any thread. */
void pipeline_complete_request(struct pipeline *pipe, int code,
                               const char *path, size_t bytes);
/* Releases a request's share of the window without recording a result. May be
 * called from any thread. */
void pipeline_release(struct pipeline *pipe, size_t bytes);
void pipeline_release_many(struct pipeline *pipe, size_t count, size_t bytes);
/* Returns true after an interruption or a fatal error. May be called from any
 * thread. */
bool pipeline_is_stopped(struct pipeline *pipe);
/* Sets the progress of an operation that counts as a single request. Returns
 * false if the caller must stop. May be called from any thread. */
bool pipeline_set_progress(struct pipeline *pipe, uint64_t done,
                           uint64_t total);
/* Records the outcome of one part of a request that remains outstanding.
 * Returns false if the caller must stop. May be called from any thread. */
bool pipeline_record_result(struct pipeline *pipe, int code, const char *path);
/* Waits for all replies, reports the first failure and releases the pipeline.
 * Returns the code of that failure, or CORRAL_INTERRUPTED after a cancellation.
 */
int pipeline_wait_and_deinit(struct pipeline *pipe);

#endif
