/* Branching spends more simulation time on rare protocol states. When a run
 * reaches a state that few runs of the campaign have reached, the process forks
 * several times. Each copy continues briefly with different random numbers, and
 * the original run then continues unchanged.
 *
 * A state is a mark or a counter that has just increased, or a mark that
 * closely follows a different mark. */
#ifndef CORRAL_TESTS_SIM_BRANCH_H
#define CORRAL_TESTS_SIM_BRANCH_H

#include "tests/sim/sim_internal.h"

/* States are sampled, and runs can branch, at multiples of this time. */
#define BRANCH_SAMPLE_MS 5
#define BRANCH_DEPTH_MAX 3
#define BRANCH_COPIES 4
/* A branch is healed this long after the end of the second in which it began.
 */
#define BRANCH_SECONDS 1
#define STATES_MAX (1U << 16)

/* The points at which a run changes its random numbers, in ascending order.
 * Together with the seed, they determine the run. */
struct branch_path {
    unsigned depth;
    struct branch_point {
        uint32_t ms; /* virtual time */
        uint32_t copy;
    } points[BRANCH_DEPTH_MAX];
};

/* What a campaign has seen so far. All processes in the campaign share this
 * memory. */
struct campaign {
    uint64_t seeds, seed_events;
    uint64_t branches, branch_events;
    /* The number of runs that reached each state, indexed by state hash. */
    uint32_t runs[STATES_MAX];
};

/* What one run has seen so far. It must be zeroed initially. */
struct observer {
    bool print; /* Prints each state when the run first reaches it. */
    uint64_t marks[SIM_MARKS_COUNT], mark_us[SIM_MARKS_COUNT];
    bool counted[COUNTERS_MAX];
    bool reached[STATES_MAX];
};

/* Records the states that the run has reached since the previous call. Returns
 * true if one of them is rare and the campaign can afford more branches. */
bool branch_observe(struct observer *observer, struct campaign *campaign,
                    const struct sim *sim);
/* Replaces the random numbers with those of the given branch. */
void branch_enter(struct sim *sim, struct branch_point point);

/* Parses "MS:COPY[,MS:COPY...]". Returns false if the text is invalid. */
bool branch_path_parse(const char *text, struct branch_path *path);
/* Prints the --branch option, unless the path is empty. */
void branch_path_print(const struct branch_path *path);

#endif
