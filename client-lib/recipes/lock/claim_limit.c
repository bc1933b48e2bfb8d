/* Checks and stores a semaphore's number of leases, which kazoo keeps in the
 * semaphore's znode.
 *
 * The servers may delete the container of an idle semaphore at any time, and
 * its limit with it. A contender with another limit does not wait for that, but
 * replaces the limit. It does so at the front of the wait queue, where no other
 * client can take a lease. The contenders after it notice the new mzxid when
 * they count the leases. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client-lib/recipes/lock/claim.h"

enum {
    LIMIT_SIZE = 16,
    /* The servers keep a container with this ACL version, because kazoo or a
       counter uses it. See znode/container.h. */
    RETAINED_AVERSION = 1000000000
};

/* Examines a read of the semaphore's znode. Returns true if the znode contains
 * a limit other than the claim's. */
static bool limit_differs(struct corral_claim *claim,
                          const struct corral_result *result)
{
    char text[LIMIT_SIZE] = "";
    char *end = text;

    claim->size_missing = result->code == CORRAL_NO_NODE ||
                          (result->code == CORRAL_OK && result->data_len == 0);
    if (result->code != CORRAL_OK || result->data_len == 0 ||
        result->data_len >= sizeof(text)) {
        return false;
    }
    memcpy(text, result->data, result->data_len);
    claim->stored_size = strtol(text, &end, 10);
    return *end == '\0' && claim->stored_size != claim->leases;
}

static int report_mismatch(const struct corral_claim *claim)
{
    return reason_bad_arguments(
        "lease count mismatch: other clients use this semaphore with "
        "%ld leases, not %d (all clients must specify the same number)",
        claim->stored_size, claim->leases);
}

int claim_check_lease_limit(struct corral_claim *claim,
                            const struct corral_result *result)
{
    claim->size_differs = limit_differs(claim, result);
    claim->size_mzxid = result->code == CORRAL_OK && !claim->size_differs
                            ? result->stat->mzxid
                            : 0;
    return claim->size_differs && result->stat->children_count > 0
               ? report_mismatch(claim)
               : CORRAL_OK;
}

static int send_limit(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_claim *claim = arg;
    char text[LIMIT_SIZE];
    int len = snprintf(text, sizeof(text), "%d", claim->leases);

    return corral_set(claim->recipe.client, claim->lease_path, text,
                      (size_t)len, claim->size_stat.version, done, done_arg);
}

/* Ignores failures, because the next holder tries again. */
static void on_stored(void *arg, enum write_outcome outcome,
                      const struct corral_result *result)
{
    (void)arg;
    (void)outcome;
    (void)result;
}

void claim_store_lease_limit(struct corral_claim *claim)
{
    claim->size_stat.version = 0;
    retry_write(&claim->size_writer, WRITE_ONCE, send_limit, on_stored, claim);
}

/* ---- changing the limit -------------------------------------------------- */

static void read_limit(struct corral_claim *claim);

static void on_replaced(void *arg, enum write_outcome outcome,
                        const struct corral_result *result)
{
    struct corral_claim *claim = arg;
    int code = result->code;

    if (outcome == WRITE_INTERRUPTED || code == CORRAL_BAD_VERSION ||
        code == CORRAL_NO_NODE) {
        read_limit(claim);
    } else {
        claim->size_done(claim, code == CORRAL_NO_AUTH ? report_mismatch(claim)
                                                       : code);
    }
}

/* Searches for the znode, because its stat does not reveal its type. */
static int send_find_container(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_claim *claim = arg;

    return client_find_containers(claim->recipe.client, claim->lease_path, done,
                                  done_arg);
}

static void on_container_found(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;
    bool temporary = result->code == CORRAL_OK && result->parts_count > 0 &&
                     claim->size_stat.aversion < RETAINED_AVERSION;

    if (result->code == CORRAL_NO_NODE) {
        read_limit(claim);
    } else if (temporary && claim->size_stat.children_count == 0) {
        retry_write(&claim->size_writer, WRITE_REPEATABLE, send_limit,
                    on_replaced, claim);
    } else {
        /* An edit of a permanent znode does not affect the waiting clients. */
        claim->size_done(claim, temporary || claim->size_differs
                                    ? report_mismatch(claim)
                                    : CORRAL_OK);
    }
}

static void on_limit_read(void *arg, const struct corral_result *result)
{
    struct corral_claim *claim = arg;

    if (limit_differs(claim, result)) {
        claim->size_stat = *result->stat;
        retry_start(&claim->size_read, &claim->recipe, send_find_container,
                    on_container_found, claim);
    } else {
        claim->size_done(claim, CORRAL_OK);
    }
}

static void read_limit(struct corral_claim *claim)
{
    recipe_read(&claim->queue_watch, claim->recipe.client, RECIPE_GET,
                claim->lease_path, on_limit_read, claim);
}

bool claim_verify_lease_limit(struct corral_claim *claim,
                              const struct corral_result *leases,
                              corral_code_fn *done)
{
    if (claim->layout == CORRAL_LAYOUT_CURATOR) {
        return false;
    }
    claim->size_missing |= leases->code == CORRAL_NO_NODE;
    if (leases->code != CORRAL_OK || claim->size_verified ||
        leases->stat->mzxid == claim->size_mzxid) {
        return false;
    }
    /* The first write of a missing limit is not a change. */
    if (claim->size_missing && leases->stat->version <= 1) {
        return false;
    }
    claim->size_verified = true;
    claim->size_done = done;
    read_limit(claim);
    return true;
}
