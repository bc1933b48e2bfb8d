/* A work budget, which limits how long one step of the event loop takes.
 *
 * Work is counted instead of timed, so that the same inputs always produce the
 * same effects. One unit corresponds to about a quarter of a microsecond. The
 * code that does the work charges for it, and loops whose length depends on a
 * client check the budget before they continue.
 *
 * The total never decreases. To measure or limit one piece of work, compare the
 * values of budget_spent() before and after the work. */
#ifndef CORRAL_BASE_BUDGET_H
#define CORRAL_BASE_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The number of bytes that can be copied, compared or hashed for one unit. */
#define BUDGET_BYTES_PER_UNIT 512
/* The number of path bytes that can be processed for one unit. Paths cost more
 * than other data, because a path can have one ancestor for every two bytes. */
#define BUDGET_PATH_BYTES_PER_UNIT 32

/* Tracks the work done in event loop steps. A zeroed budget is valid and has no
 * units left to spend. */
struct budget {
    uint64_t spent; /* Total units of work done since the budget was created. */
    uint64_t limit; /* the value of spent at which the current step ends */
};

/* Begins a step that may spend the given number of units. */
static inline void budget_grant(struct budget *budget, uint64_t units)
{
    budget->limit = budget->spent + units;
}

/* Uses up the current step's allowance, so that loops stop, without adding to
 * the total of spent units. */
static inline void budget_yield(struct budget *budget)
{
    budget->limit = budget->spent;
}

static inline void budget_charge(struct budget *budget, uint64_t units)
{
    /* Store atomically for budget_sample_spent(). Only one thread charges, so
     * an ordinary store instruction is sufficient. */
    __atomic_store_n(&budget->spent, budget->spent + units, __ATOMIC_RELAXED);
}

static inline void budget_charge_bytes(struct budget *budget, size_t bytes)
{
    budget_charge(budget, bytes / BUDGET_BYTES_PER_UNIT);
}

static inline void budget_charge_path(struct budget *budget, size_t path_len)
{
    budget_charge(budget, path_len / BUDGET_PATH_BYTES_PER_UNIT);
}

static inline uint64_t budget_spent(const struct budget *budget)
{
    return budget->spent;
}

/* Works like budget_spent(), but any thread may call it at any time. */
static inline uint64_t budget_sample_spent(const struct budget *budget)
{
    return __atomic_load_n(&budget->spent, __ATOMIC_RELAXED);
}

static inline bool budget_exhausted(const struct budget *budget)
{
    return budget->spent >= budget->limit;
}

/* Returns the units that the current step may still spend. */
static inline uint64_t budget_left(const struct budget *budget)
{
    return budget_exhausted(budget) ? 0 : budget->limit - budget->spent;
}

#endif
