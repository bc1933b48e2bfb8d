/* Checks and stores a semaphore's number of leases, which kazoo keeps in the
 * semaphore's znode. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client-lib/recipes/lock/claim.h"

enum { LIMIT_SIZE = 16 };

int claim_check_lease_limit(struct corral_claim *claim,
                            const struct corral_result *result)
{
    char text[LIMIT_SIZE] = "";
    char *end = text;
    long leases;

    claim->size_missing = result->code == CORRAL_NO_NODE ||
                          (result->code == CORRAL_OK && result->data_len == 0);
    if (result->code != CORRAL_OK || result->data_len == 0 ||
        result->data_len >= sizeof(text)) {
        return CORRAL_OK;
    }
    memcpy(text, result->data, result->data_len);
    leases = strtol(text, &end, 10);
    if (*end != '\0' || leases == claim->leases) {
        return CORRAL_OK;
    }
    return reason_bad_arguments(
        "lease count mismatch: other clients use this semaphore with "
        "%ld leases, not %d (all clients must specify the same number)",
        leases, claim->leases);
}

static int send_limit(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct corral_claim *claim = arg;
    char text[LIMIT_SIZE];
    int len = snprintf(text, sizeof(text), "%d", claim->leases);

    return corral_set(claim->recipe.client, claim->lease_path, text,
                      (size_t)len, 0, done, done_arg);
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
    retry_write(&claim->size_writer, WRITE_ONCE, send_limit, on_stored, claim);
}
