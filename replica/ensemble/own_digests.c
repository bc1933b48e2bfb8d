/* Records the digests of this server's tree and sessions, and verifies the
 * running digests against the data. */
#include "replica/replica_internal.h"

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
        digest_record_current(r);
    }
    return true;
}

/* ---- The self-check */

bool digest_check_due(const struct replica *r)
{
    return r->digests.check == SELF_CHECK_DUE && r->job.type == JOB_NONE &&
           !r->load.active && !restore_is_staged(r);
}

void digest_check_start(struct replica *r)
{
    r->job.type = JOB_DIGEST;
    r->job.exclusive = true;
    r->job.root = r->job.at = tree_find(r->tree, SLICE_LITERAL("/"));
    r->digests.recomputed = 0;
}

bool digest_check_continue(struct replica *r, struct job *job)
{
    struct digests *digests = &r->digests;
    bool intact;

    do {
        digests->recomputed +=
            tree_recompute_digest(r->tree, job->at, &job->bytes);
        budget_charge(&r->budget, 1);
        budget_charge_bytes(&r->budget,
                            job->bytes.len + znode_data(job->at).len);
        job->at = znode_walk_next(job->root, job->at);
    } while (job->at != NULL && !budget_exhausted(&r->budget));
    if (job->at != NULL) {
        return false;
    }
    intact =
        digests->recomputed == tree_digest(r->tree) &&
        session_recompute_digest(r->sessions) == session_digest(r->sessions);
    digests->check = intact ? SELF_CHECK_PASSED : SELF_CHECK_FAILED;
    if (!intact) {
        replica_log(r, REPLICA_ERROR, "tree_corrupt",
                    "zxid=0x%llx tree=%016llx recomputed=%016llx",
                    (unsigned long long)r->zxid_delivered,
                    (unsigned long long)tree_digest(r->tree),
                    (unsigned long long)digests->recomputed);
    }
    return true;
}
