/* Prepares a large multi or recursive delete on the leader over several steps.
 *
 * The tree and the pending changes must not change until the multi is complete,
 * so the leader neither applies nor proposes any other transaction in the
 * meantime. Reads are served as usual. */
#include "base/check.h"
#include "replica/replica_internal.h"

#define ARENA_SIZE ((size_t)4 * 1024)

void multi_init(struct replica *r)
{
    r->multi.arena = arena_create(ARENA_SIZE);
}

void multi_deinit(struct replica *r)
{
    prep_cancel(r->prep);
    arena_destroy(r->multi.arena);
}

/* Starts a large multi. Copies the request and the client's credentials,
 * because the connection may be closed before the multi is complete. */
static void begin_large_multi(struct replica *r, const struct origin *origin,
                              struct slice frame)
{
    struct large_multi *multi = &r->multi;

    CHECK(client_request_decode(arena_copy(multi->arena, frame), multi->arena,
                                &multi->request) == 0);
    multi->origin = *origin;
    multi->origin.auth =
        auth_copy(origin->auth, origin->auth_count, multi->arena);
    multi->via = origin->id == r->self_id ? 0 : r->learners.paths[origin->id];
    multi->abandoned = false;
    multi->active = true;
}

void multi_propose(struct replica *r, const struct origin *origin,
                   const struct client_request *request, struct slice frame)
{
    if (!propose_request(r, origin, request)) {
        begin_large_multi(r, origin, frame);
    }
}

/* Returns true if the peer link was closed or this server is no longer the
 * leader. In both cases the client's server resends the multi, like any other
 * write in flight. */
static bool is_abandoned(const struct replica *r)
{
    return r->multi.abandoned || r->route.ends_queued > 0;
}

bool large_multi_can_continue(const struct replica *r)
{
    return r->multi.active &&
           (r->multi.preparing || is_abandoned(r) || zab_can_propose(r->zab));
}

static void end_large_multi(struct replica *r)
{
    r->multi.active = false;
    r->multi.preparing = false;
    arena_reset(r->multi.arena);
}

void large_multi_continue(struct replica *r)
{
    struct large_multi *multi = &r->multi;
    struct prep_result result;

    if (is_abandoned(r)) {
        prep_cancel(r->prep);
        end_large_multi(r);
    } else if (!multi->preparing) {
        multi->preparing = true;
        propose_init_context(r, &multi->origin, &multi->context);
        multi->context.disk_low = status_disk_low(r);
        multi->context.memory_low = space_tree_is_full(r);
        multi->context.memory_exhausted = space_ceiling_is_reached(r);
        prep_begin(r->prep, &multi->request, &multi->context, multi->arena,
                   &multi->txn);
    } else if (!zab_can_propose(r->zab) ||
               multi->context.zxid != zab_next_zxid(r->zab)) {
        /* The leader is moving to a new epoch, which invalidates the multi's
         * zxid. Cancel the preparation, and restart it after the epoch
         * change. */
        prep_cancel(r->prep);
        multi->preparing = false;
    } else if (prep_continue(r->prep, budget_left(&r->budget), &result)) {
        propose_prepared_request(r, &multi->origin, &multi->request,
                                 &multi->context, &multi->txn, &result);
        end_large_multi(r);
    }
}
