/* Runs one simulation, and each of its branches, in a separate process. */
#include "tests/sim/forked.h"

#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "store/remove_tree.h"

#define CPU_SECONDS_MAX 600 /* of one seed: more means that it hangs */

/* The state of the process that executes a run or a branch. */
struct run {
    struct plan plan;
    struct shared *shared;
    struct sim *sim;
    uint64_t end_us;         /* The faults are healed at this virtual time. */
    unsigned points_entered; /* of plan.path */
    bool is_branch;
    uint64_t first_event; /* Earlier events belong to the parent process. */
    struct observer observer;
};

struct shared *shared_create(void)
{
    void *shared = mmap(NULL, sizeof(struct shared), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    CHECK(shared != MAP_FAILED);
    return shared;
}

static void fill_report(const struct sim *sim, struct report *report)
{
    if (sim_finding(sim) != NULL) {
        (void)snprintf(report->finding, sizeof(report->finding), "%s",
                       sim_finding(sim));
    }
    report->events = sim_events(sim);
    report->hash = sim_hash(sim);
    report->virtual_us = sim_now_us(sim);
    for (size_t i = 0; i < SIM_MARKS_COUNT; i++) {
        struct counter *mark = &report->marks[report->marks_count];

        mark->name = sim_mark(sim, i, &mark->count);
        report->marks_count += mark->name != NULL ? 1 : 0;
    }
    for (size_t i = 0; i < COUNTERS_MAX; i++) {
        struct counter *counter = &report->counters[report->counters_count];

        counter->name = sim_counter(sim, i, &counter->count);
        if (counter->name == NULL) {
            return;
        }
        report->counters_count++;
    }
}

/* Waits for a run or a branch, and reports a crash as a finding. Returns the
 * CPU time that the process and its own branches have used. */
static uint64_t wait_for_child(pid_t pid, struct report *report)
{
    struct rusage usage;
    int status;

    CHECK(wait4(pid, &status, 0, &usage) == pid);
    if (!WIFEXITED(status) || WEXITSTATUS(status) != EXIT_SUCCESS ||
        !report->finished) {
        (void)snprintf(report->finding, sizeof(report->finding),
                       "crash: signal %d, status %d",
                       WIFSIGNALED(status) ? WTERMSIG(status) : 0,
                       WIFEXITED(status) ? WEXITSTATUS(status) : 0);
        report->crashed = true;
        report->finished = true;
    }
    return (uint64_t)((usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) *
                          1000000 +
                      usage.ru_utime.tv_usec + usage.ru_stime.tv_usec);
}

/* Returns the plan of a short branch that begins at the current time. */
static struct plan plan_branch(const struct run *run, uint32_t copy)
{
    struct plan plan = run->plan;
    uint64_t now_us = sim_now_us(run->sim);

    plan.path.points[plan.path.depth++] =
        (struct branch_point){(uint32_t)(now_us / SIM_MS), copy};
    plan.seconds = (int)(now_us / SIM_SECOND) + 1 + BRANCH_SECONDS;
    return plan;
}

/* Turns a forked process into the branch that the shared memory describes. */
static void become_branch(struct run *run)
{
    run->plan = run->shared->running;
    run->end_us = (uint64_t)run->plan.seconds * SIM_SECOND;
    run->is_branch = true;
    run->first_event = sim_events(run->sim);
    run->observer.print = false;
}

/* Runs the branches one after another. This function returns in each branch,
 * and finally in the caller's process. If a branch fails, that process exits
 * instead, which leaves the branch's results in the shared memory. */
static void fork_branches(struct run *run)
{
    struct shared *shared = run->shared;
    const struct report report = shared->report;
    const uint32_t faults = shared->script.count;

    for (uint32_t copy = 1; copy <= BRANCH_COPIES; copy++) {
        pid_t pid;

        shared->running = plan_branch(run, copy);
        (void)fflush(NULL);
        pid = fork();
        CHECK(pid >= 0);
        if (pid == 0) {
            become_branch(run);
            return;
        }
        (void)wait_for_child(pid, &shared->report);
        if (shared->report.finding[0] != '\0') {
            _exit(EXIT_SUCCESS);
        }
        shared->report = report;
        shared->script.count = faults;
        shared->running = run->plan;
    }
}

static uint64_t last_event; /* the value of --until */

static bool is_at_last_event(struct sim *sim)
{
    return sim_events(sim) >= last_event;
}

/* Advances the run by one sampling interval. Returns false if it must stop. */
static bool run_interval(struct run *run)
{
    struct sim *sim = run->sim;
    uint64_t end_us = sim_now_us(sim) + BRANCH_SAMPLE_MS * SIM_MS;

    last_event = run->plan.until;
    if (last_event != 0 &&
        sim_run_until(sim, is_at_last_event, end_us - sim_now_us(sim))) {
        return false;
    }
    return sim_run(sim, end_us - sim_now_us(sim));
}

/* Runs the part of the simulation in which faults occur. */
static void run_with_faults(struct run *run)
{
    const struct branch_path *path = &run->plan.path;

    run->observer.print = run->plan.print_states;
    while (sim_now_us(run->sim) < run->end_us && run_interval(run)) {
        bool is_rare =
            (run->plan.branching || run->plan.print_states) &&
            branch_observe(&run->observer, &run->shared->campaign, run->sim);

        if (is_rare && run->plan.branching &&
            run->points_entered == path->depth &&
            path->depth < BRANCH_DEPTH_MAX) {
            fork_branches(run);
        }
        /* A forked branch and its replay both begin here. */
        if (run->points_entered < path->depth &&
            path->points[run->points_entered].ms * SIM_MS ==
                sim_now_us(run->sim)) {
            branch_enter(run->sim, path->points[run->points_entered++]);
        }
    }
}

static void add_to_campaign(const struct run *run)
{
    struct campaign *campaign = &run->shared->campaign;

    if (run->is_branch) {
        campaign->branches++;
        campaign->branch_events += sim_events(run->sim) - run->first_event;
    } else if (run->plan.branching) {
        campaign->seeds++;
        campaign->seed_events += sim_events(run->sim);
    }
}

/* Returns the duration of the faults. Most runs are short, because the final
 * checks find many bugs, but a few runs let their data and epochs accumulate.
 */
static uint64_t draw_seconds(uint64_t seed)
{
    struct prng prng;

    prng_init(&prng, seed + 1);
    if (load_is_in_seed(seed)) {
        return 8; /* All phases of the load must fit. */
    }
    return prng_below(&prng, 64) == 0 ? 40 : draw_range(&prng, 4, 12);
}

static void child(const struct plan *plan, struct shared *shared,
                  const char *dir)
{
    struct rlimit limit = {CPU_SECONDS_MAX, CPU_SECONDS_MAX};
    struct sim_options options;
    struct sim *sim;
    uint64_t for_us;
    struct run *run;
    void *shift;

    (void)setrlimit(RLIMIT_CPU, &limit);
    limit = (struct rlimit){0, 0};
    (void)setrlimit(RLIMIT_CORE, &limit);
    (void)mallopt(M_PERTURB, plan->perturb);
    shift = mem_alloc((size_t)plan->perturb * 100 + 1); /* changes addresses */
    sim_options_draw(plan->seed, &options);
    for_us = (plan->seconds > 0 ? (uint64_t)plan->seconds
                                : draw_seconds(plan->seed)) *
             SIM_SECOND;
    if (options.slow && !plan->history && plan->seconds <= 0) {
        for_us *= SLOW_TIME_FACTOR;
    }
    options.voters =
        plan->voters >= 0 ? (unsigned)plan->voters : options.voters;
    options.observers =
        plan->observers >= 0 ? (unsigned)plan->observers : options.observers;
    options.clients =
        plan->clients >= 0 ? (unsigned)plan->clients : options.clients;
    options.spares =
        plan->spares >= 0 ? (unsigned)plan->spares : options.spares;
    if (options.spares == 0) {
        options.faults.arrive = options.faults.change = 0;
    } else {
        /* Observers that followers feed are not members. */
        options.fed = options.unnamed = false;
    }
    if (plan->history) {
        options.history_dir = dir;
        log_set_level(plan->trace ? LOG_INFO : LOG_ERROR);
    }
    options.trace = plan->trace ? stdout : NULL;
    options.trace_from = plan->trace_from;
    if (plan->trace) { /* keeps the last line before a crash */
        (void)setvbuf(stdout, NULL, _IOLBF, 0);
    }
    shared->report.voters = options.voters;
    shared->report.observers = options.observers;
    shared->report.clients = options.clients;
    shared->report.spares = options.spares;
    sim = sim_create_scripted(&options, &shared->script);
    run = MEM_NEW(struct run);
    run->plan = *plan;
    run->shared = shared;
    run->sim = sim;
    run->end_us = for_us;
    run_with_faults(run);
    if (plan->until == 0 && sim_finding(sim) == NULL) {
        /* A machine that was added later must not found another ensemble. */
        if (sim_must_settle(sim) && options.lose_all && options.spares == 0 &&
            !options.slow) {
            sim_lose_all(sim);
            (void)sim_must_settle(sim);
        }
    }
    add_to_campaign(run);
    fill_report(sim, &shared->report);
    sim_destroy(sim);
    mem_free(run);
    mem_free(shift);
    (void)fflush(NULL);
    shared->report.finished = true;
}

/* In memory, where that is possible. */
static void make_dir(char *dir, size_t size)
{
    const char *parent = getenv("TMPDIR"); // NOLINT(concurrency-mt-unsafe)

    if (access("/dev/shm", W_OK) == 0) {
        parent = "/dev/shm";
    }
    (void)snprintf(dir, size, "%s/corral-sim-XXXXXX",
                   parent != NULL ? parent : "/tmp");
    CHECK(mkdtemp(dir) != NULL);
}

enum outcome forked_run(struct plan *plan, struct shared *shared)
{
    char dir[200];
    pid_t pid;

    memset(&shared->report, 0, sizeof(shared->report));
    shared->running = *plan;
    if (!shared->script.replay) {
        shared->script.count = 0;
    }
    if (plan->history) {
        make_dir(dir, sizeof(dir));
    }
    (void)fflush(NULL);
    pid = fork();
    CHECK(pid >= 0);
    if (pid == 0) {
        child(plan, shared, dir);
        exit(EXIT_SUCCESS); // NOLINT(concurrency-mt-unsafe)
    }
    shared->report.cpu_us = wait_for_child(pid, &shared->report);
    if (plan->history) {
        remove_tree(dir);
    }
    if (shared->report.finding[0] == '\0') {
        return OUTCOME_OK;
    }
    *plan = shared->running;
    plan->branching = false;
    if (shared->report.crashed) {
        return OUTCOME_CRASH;
    }
    return strncmp(shared->report.finding, "Liveness", 8) == 0
               ? OUTCOME_LIVENESS
               : OUTCOME_WRONG;
}

void finding_name(const struct report *report, enum outcome outcome, char *name,
                  size_t size)
{
    size_t len = strcspn(report->finding, ":");

    if (outcome == OUTCOME_CRASH) {
        (void)snprintf(name, size, "crash");
    } else {
        (void)snprintf(name, size, "%.*s", (int)len, report->finding);
    }
}
