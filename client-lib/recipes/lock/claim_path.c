/* Refuses a lock on the path of a held semaphore, and the reverse. The two
 * would not exclude each other, and a lock's znodes would count as leases.
 *
 * The checks use the listings that a contender needs anyway. A child that is
 * named like a lease, or like Curator's parent of the leases, could also be the
 * path of another lock, so a lock reads such a child before it fails. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/lock/claim.h"

#define CURATOR_LEASES "leases"

bool claim_probe_for_semaphore(struct corral_claim *claim,
                               const struct corral_result *listing,
                               corral_done_fn *done)
{
    if (claim->lease_path != NULL || claim->path_probed) {
        return false;
    }
    for (size_t i = 0; i < listing->names_count; i++) {
        const char *name = listing->names[i];

        /* In kazoo's layout, the path contains the number of leases. */
        if ((listing->stat->data_length > 0 && lock_queue_is_bare_id(name)) ||
            strcmp(name, CURATOR_LEASES) == 0) {
            char *path = recipe_join_path(claim->queue_path, name);

            claim->path_probed = true;
            recipe_read(&claim->queue_watch, claim->recipe.client,
                        RECIPE_CHILDREN, path, done, claim);
            mem_free(path);
            return true;
        }
    }
    return false;
}

int claim_check_probe(const struct corral_result *probe)
{
    bool held = probe->code == CORRAL_OK && probe->stat->ephemeral_owner != 0;

    for (size_t i = 0; i < probe->names_count && !held; i++) {
        held = lock_queue_parse_name(probe->names[i]).role == LOCK_ROLE_LEASE;
    }
    return held ? reason_bad_arguments("the path is in use as a semaphore "
                                       "(choose another path for the lock)")
                : CORRAL_OK;
}

int claim_check_leases(const struct corral_result *listing)
{
    /* A lock's contender that finds a lease is about to leave. */
    for (size_t i = 0; i < listing->names_count; i++) {
        if (lock_queue_is_bare_id(listing->names[i])) {
            return CORRAL_OK;
        }
    }
    return lock_queue_first(listing->names, listing->names_count) != NULL
               ? reason_bad_arguments("the path is in use as a lock (choose "
                                      "another path for the semaphore)")
               : CORRAL_OK;
}
