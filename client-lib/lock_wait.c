/* Asks a server whether it is holding back new locks. */
#include "client-lib/lock_wait.h"

#include "client-lib/client.h"
#include "client-lib/wait.h"
#include "proto/history.h"

bool lock_wait_is_possible(struct corral *client)
{
    return !client->conn.session.lock_wait_is_over;
}

int lock_wait_query(struct corral *client, corral_done_fn *done, void *arg)
{
    struct client_request probe = {
        .op = ZK_OP_EXISTS, .path_watch.path = SLICE_LITERAL(ZK_HISTORY_PROBE)};

    return client_submit(client, &probe,
                         &(struct completion){.done = done, .arg = arg});
}

bool lock_wait_is_reported(const struct corral_result *result)
{
    return result->code == CORRAL_OK && result->stat->czxid == 0 &&
           result->stat->version == ZK_PROBE_LOCK_WAIT;
}

bool lock_wait_handle_result(struct corral *client,
                             const struct corral_result *result)
{
    bool waiting = lock_wait_is_reported(result);

    /* A read-only client gets a new session after the recovery. */
    client->conn.session.lock_wait_is_over =
        !waiting && corral_state(client) == CORRAL_STATE_CONNECTED &&
        (result->code == CORRAL_OK || result->code == CORRAL_NO_NODE);
    return waiting;
}

static int query_wait(struct corral *client, struct corral_result **result)
{
    WAIT_FOR(result,
             lock_wait_query(client, waiter_complete_with_result, waiting));
}

bool lock_wait_is_active(struct corral *client)
{
    struct corral_result *result = NULL;
    bool active = query_wait(client, &result) == CORRAL_OK &&
                  lock_wait_is_reported(result);

    corral_result_free(result);
    return active;
}
