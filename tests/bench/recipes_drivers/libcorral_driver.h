/* Declares what the workloads of recipes-driver share. */
#ifndef LIBCORRAL_DRIVER_H
#define LIBCORRAL_DRIVER_H

#include <corral/recipes.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

enum {
    SESSION_TIMEOUT_MS = 30000,
    ITEM_SIZE = 100,
    PRIORITY = 100,
    PATH_SIZE = 128,
    ITEMS_MAX = 1 << 24 /* limits the numbers of the items in one run */
};

/* The state of one command, which all of its threads share. */
struct run {
    char recipe[16], path[PATH_SIZE];
    int size, sessions_count, job_ms;
    long first_item;
    double warmup_s, measure_s;
    struct corral **sessions;

    /* Only one thread at a time calls count_operation(). */
    long total, total_at_start;
    long phase_min; /* the operations that warm-up and measurement each need */
    double warm_at, started_at;
    atomic_bool stopped;

    pthread_mutex_t mutex;
    atomic_long next_item;
    struct corral_queue **queues; /* one handle for each session */
    atomic_bool *finished;        /* indexed by item number */
    atomic_bool dismissed;
    sem_t capacity; /* the number of items that the producers may add */
    sem_t drained;

    atomic_int holders;
    atomic_long entering, leaving;
    pthread_barrier_t all_inside;
    sem_t seen_joined, seen_left, seen_all;
};

struct worker {
    struct run *run;
    struct corral *session;
    int index;
    pthread_t thread;
};

/* These functions report a failure to the script and exit. */
void must(int code, const char *operation);
void must_have(bool success, const char *resource);
void verify(bool condition, const char *violation);

void wait_for_go(void);
void count_operation(struct run *run);
struct worker *start_workers(struct run *run, void *(*work)(void *));
void join_workers(const struct run *run, struct worker *workers);
struct corral_member *join(struct corral *session, const char *path,
                           const char *name);

/* Runs one of the workloads that only interfaces.py uses. */
void run_other_workload(struct run *run);

#endif
