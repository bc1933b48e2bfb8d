/* Tests SASL authentication with slow servers, under all faults that a seed
 * selects. */
#include <criterion/criterion.h>
#include <string.h>

#include "tests/sim/sim.h"

static uint64_t counter(const struct sim *sim, const char *name)
{
    const char *found;
    uint64_t count = 0;

    for (size_t i = 0; (found = sim_counter(sim, i, &count)) != NULL; i++) {
        if (strcmp(found, name) == 0) {
            return count;
        }
    }
    return 0;
}

Test(sasl, authentication_under_faults_violates_no_invariant)
{
    uint64_t logins = 0;

    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct sim_options options;
        struct sim *sim;

        sim_options_draw(seed, &options);
        options.sasl = true;
        if (options.spares > 0) {
            /* Disable observer masters, as corral-sim does, because a
             * membership change may remove all followers. */
            options.fed = options.unnamed = false;
        } else {
            /* The simulator supports these faults only with spares. */
            options.faults.arrive = options.faults.change = 0;
        }
        sim = sim_create(&options);
        if (sim_run(sim, 20 * SIM_SECOND)) {
            (void)sim_must_settle(sim);
        }
        /* Corruption beyond the guarantees ends a run without a violation. */
        cr_expect_null(sim_finding(sim), "seed %u: %s", (unsigned)seed,
                       sim_finding(sim) == NULL ? "" : sim_finding(sim));
        logins += counter(sim, "logins by SASL");
        sim_destroy(sim);
    }
    cr_assert_gt(logins, 100);
}
