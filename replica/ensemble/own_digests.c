/* Records the digests of this server's tree and sessions, and verifies the
 * running digests against the data. */
#include "replica/replica_internal.h"
#include "znode/verify.h"

#define DIGEST_INTERVAL 128

static uint32_t digest_interval(const struct replica *r)
{
    return r->config.digest_interval != 0 ? r->config.digest_interval
                                          : DIGEST_INTERVAL;
}

bool digest_is_periodic(const struct replica *r, zxid_t zxid)
{
    return zxid_counter(zxid) % digest_interval(r) == 0;
}

void digest_record_current(struct replica *r)
{
    if (r->digests.count == DIGESTS_MAX) {
        memmove(r->digests.items, r->digests.items + 1,
                (DIGESTS_MAX - 1) * sizeof(r->digests.items[0]));
        r->digests.count--;
    }
    r->digests.items[r->digests.count++] =
        (struct inspect_digest){.zxid = r->zxid_delivered,
                                .digest = tree_digest(r->tree),
                                .sessions = session_digest(r->sessions)};
}

bool digest_record_latest(struct replica *r)
{
    const struct digests *digests = &r->digests;

    if (r->load.active || r->delivery.active || r->zxid_delivered == 0) {
        return false;
    }
    if (digests->count == 0 ||
        digests->items[digests->count - 1].zxid != r->zxid_delivered) {
        /* A periodic digest still includes a session that its transaction
         * closes, so it cannot be recomputed from a loaded state. */
        if (digest_is_periodic(r, r->zxid_delivered)) {
            return false;
        }
        digest_record_current(r);
    }
    return true;
}

/* ---- The self-check */

void digest_check_request(struct replica *r)
{
    if (r->digests.check != SELF_CHECK_FAILED) {
        r->digests.check = SELF_CHECK_DUE;
    }
}

bool digest_check_due(const struct replica *r)
{
    return r->digests.check == SELF_CHECK_DUE && !r->load.active;
}

void digest_check_continue(struct replica *r)
{
    uint64_t difference;

    if (!tree_verify(r->tree, &difference)) {
        return;
    }
    if (difference == 0 &&
        session_recompute_digest(r->sessions) == session_digest(r->sessions)) {
        r->digests.check = SELF_CHECK_PASSED;
        return;
    }
    r->digests.check = SELF_CHECK_FAILED;
    replica_log(r, REPLICA_ERROR, "tree_corrupt",
                "zxid=0x%llx tree=%016llx recomputed=%016llx",
                (unsigned long long)r->zxid_delivered,
                (unsigned long long)tree_digest(r->tree),
                (unsigned long long)(tree_digest(r->tree) - difference));
}
