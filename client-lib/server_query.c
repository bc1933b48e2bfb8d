/* Reports the kind of the connected server to the recipes, the tools and the
 * HTTP API. */
#include "base/mem.h"
#include "client-lib/client.h"
#include "client-lib/session/server_kind.h"
#include "client-lib/wait.h"
#include "proto/history.h"

struct identify_call {
    struct corral *client;
    corral_done_fn *done;
    void *arg;
};

static void on_identified(void *arg, const struct corral_result *result)
{
    struct identify_call *call = arg;
    enum server_kind kind = call->client->conn.link.server.kind;
    const struct corral_result identified = {.number = (int32_t)kind};

    call->done(call->arg, kind == SERVER_UNKNOWN ? result : &identified);
    mem_free(call);
}

int client_probe_for_corral(struct corral *client, corral_done_fn *done,
                            void *arg)
{
    /* Submit a harmless request that waits for the identification. */
    struct client_request request = {
        .op = ZK_OP_EXISTS, .path_watch.path = SLICE_LITERAL(ZK_HISTORY_PROBE)};
    const struct completion asked = {
        .done = done, .arg = arg, .only_corral = true};

    return client_submit(client, &request, &asked);
}

int client_identify_server(struct corral *client, corral_done_fn *done,
                           void *arg)
{
    struct identify_call *call = MEM_NEW(struct identify_call);
    int code;

    *call = (struct identify_call){client, done, arg};
    code = client_probe_for_corral(client, on_identified, call);
    if (code != CORRAL_OK) {
        mem_free(call);
    }
    return code;
}

static int wait_for_identification(struct corral *client,
                                   struct corral_result **result)
{
    WAIT_FOR(result, client_identify_server(client, waiter_complete_with_result,
                                            waiting));
}

int client_identify_server_wait(struct corral *client, enum server_kind *kind)
{
    struct corral_result *result = NULL;
    int code = wait_for_identification(client, &result);

    *kind =
        code == CORRAL_OK ? (enum server_kind)result->number : SERVER_UNKNOWN;
    corral_result_free(result);
    return code;
}
