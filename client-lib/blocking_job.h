/* Work that blocks, on a thread of its own. If the client is closed first, the
 * job runs to its end and its result is dropped. */
#ifndef CORRAL_CLIENT_BLOCKING_JOB_H
#define CORRAL_CLIENT_BLOCKING_JOB_H

#include <stdbool.h>

struct blocking_job;
struct corral;

struct blocking_work {
    void (*run)(struct blocking_job *job, void *arg); /* on its thread */
    void (*free)(void *arg); /* the last call, on either thread */
    void *arg;
};

/* Takes work->arg. NULL: no thread could be started, and arg is freed. */
struct blocking_job *blocking_job_start(struct corral *client,
                                        const struct blocking_work *work);
/* The same without a client: calls wake, on the job's thread, when it is done.
 */
struct blocking_job *blocking_job_start_for(void (*wake)(void *arg), void *arg,
                                            const struct blocking_work *work);
/* For run(): does the client still want the result? */
bool blocking_job_is_wanted(struct blocking_job *job);
/* The client is woken when the job is done. */
bool blocking_job_is_done(struct blocking_job *job);
/* Of a job that is done; borrowed. */
void *blocking_job_arg(const struct blocking_job *job);
/* Done or not; NULL is fine. On the client's thread. */
void blocking_job_destroy(struct blocking_job *job);

#endif
