/* Runs one simulation in a separate process, so that a failed CHECK is a result
 * like any other. */
#ifndef CORRAL_TESTS_FORKED_H
#define CORRAL_TESTS_FORKED_H

#include "tests/sim/branch.h"

/* Options of a run; the seed determines the rest. */
struct plan {
    uint64_t seed;
    int voters, observers, clients; /* -1: as drawn */
    int spares;                     /* likewise; 0: members never change */
    int seconds;                    /* virtual; 0: as drawn */
    uint64_t until;                 /* no later event is run; 0: no limit */
    bool history;                   /* the machines keep real ones */
    bool trace;
    uint64_t trace_from;
    int perturb; /* byte that malloc fills memory with */
    struct branch_path path;
    bool branching; /* The run forks further branches at rare states. */
    bool print_states;
};

enum outcome { OUTCOME_OK, OUTCOME_CRASH, OUTCOME_LIVENESS, OUTCOME_WRONG };

/* In memory shared by both processes; names are static text. */
struct report {
    bool finished, crashed;
    char finding[1024];
    uint64_t events, hash, virtual_us, cpu_us;
    unsigned voters, observers, clients, spares;
    struct counter marks[SIM_MARKS_COUNT];
    struct counter counters[COUNTERS_MAX];
    size_t marks_count, counters_count;
};

struct shared {
    struct script script;
    struct report report;
    struct campaign campaign;
    struct plan running; /* the plan of the run or branch in progress */
};

struct shared *shared_create(void);
/* Runs the plan: with the faults of shared->script if it says so; otherwise the
 * script is recorded. After a finding, the plan, the script and the report
 * describe only the run or branch that failed. */
enum outcome forked_run(struct plan *plan, struct shared *shared);
/* Returns only the invariant's name, or "crash". */
void finding_name(const struct report *report, enum outcome outcome, char *name,
                  size_t size);

/* ---- shrink.c: makes plan and script as small as possible with the same
 * finding, and prints its progress. Returns the number of runs. */
unsigned shrink(struct plan *plan, struct shared *shared, enum outcome outcome);
int script_save(const struct script *script, FILE *file);
int script_load(struct script *script, FILE *file);

#endif
