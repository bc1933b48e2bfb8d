/* Implements the blocking API. Each function makes the corresponding
 * asynchronous call and waits for its callback. */
#include "client-lib/wait.h"

#include <errno.h>

#include "base/clock.h"
#include "client-lib/backup.h"
#include "client-lib/client.h"
#include "client-lib/report.h"
#include "client-lib/result.h"

/* ---- connecting ---------------------------------------------------------- */

static void unlock_client(void *arg)
{
    struct corral *client = arg;

    (void)pthread_mutex_unlock(&client->lock);
}

/* Waits until the client connects, reaches a final state or times out. The
 * caller must hold the client's lock. */
static int wait_until_connected(struct corral *client, int timeout_ms)
{
    struct timespec until = clock_deadline_after(timeout_ms);

    for (;;) {
        enum corral_state state = corral_state(client);
        int code = result_code_for_state(state);

        if (code != CORRAL_OK || state == CORRAL_STATE_CONNECTED ||
            state == CORRAL_STATE_READ_ONLY) {
            return code;
        }
        if (client_interrupted(client)) {
            return CORRAL_INTERRUPTED;
        }
        if (timeout_ms == CORRAL_WAIT_FOREVER) {
            (void)pthread_cond_wait(&client->changed, &client->lock);
        } else if (pthread_cond_timedwait(&client->changed, &client->lock,
                                          &until) == ETIMEDOUT) {
            return CORRAL_OPERATION_TIMEOUT;
        }
    }
}

int corral_connect_wait(struct corral *client, int timeout_ms)
{
    volatile int code = client_may_wait(client);

    if (code != CORRAL_OK) {
        return code;
    }
    (void)pthread_mutex_lock(&client->lock);
    pthread_cleanup_push(unlock_client, client);
    code = wait_until_connected(client, timeout_ms);
    pthread_cleanup_pop(1);
    if (code == CORRAL_OPERATION_TIMEOUT || code == CORRAL_AUTH_FAILED) {
        client_copy_failure_to_reason(client);
    }
    if (code == CORRAL_OPERATION_TIMEOUT && corral_reason()[0] == '\0') {
        reason_set(timeout_ms < 0 ? "the client is not connected yet (to wait "
                                    "without a limit, pass CORRAL_WAIT_FOREVER)"
                                  : "no server responded within the timeout");
    }
    return code;
}

static void close_client(void *arg)
{
    struct corral **client = arg;

    corral_close(*client);
    *client = NULL;
}

int corral_connect(const char *hosts, int timeout_ms, struct corral **client)
{
    const bool forever = timeout_ms == CORRAL_WAIT_FOREVER;
    struct corral_options options = {.hosts = hosts,
                                     .timeout_ms = forever ? 0 : timeout_ms};
    volatile int code = corral_open(&options, client);

    if (code != CORRAL_OK) {
        return code;
    }
    pthread_cleanup_push(close_client, client);
    code = corral_connect_wait(*client, forever ? CORRAL_WAIT_FOREVER
                                                : corral_timeout_ms(*client));
    pthread_cleanup_pop(code != CORRAL_OK);
    return code == CORRAL_OPERATION_TIMEOUT ? CORRAL_CONNECTION_LOSS : code;
}

/* ---- requests ------------------------------------------------------------ */

int corral_create_wait_sized(struct corral *client, const char *path,
                             const void *data, size_t len,
                             const struct corral_create_options *options,
                             struct corral_result **result, size_t size)
{
    WAIT_FOR(result,
             corral_create_sized(client, path, data, len, options,
                                 waiter_complete_with_result, waiting, size));
}

int corral_delete_wait(struct corral *client, const char *path, int32_t version)
{
    WAIT_FOR(NULL, corral_delete(client, path, version,
                                 waiter_complete_with_result, waiting));
}

int corral_exists_wait(struct corral *client, const char *path,
                       const struct corral_watch *watch,
                       struct corral_result **result)
{
    WAIT_FOR(result, corral_exists(client, path, watch,
                                   waiter_complete_with_result, waiting));
}

int corral_get_wait(struct corral *client, const char *path,
                    const struct corral_watch *watch,
                    struct corral_result **result)
{
    WAIT_FOR(result, corral_get(client, path, watch,
                                waiter_complete_with_result, waiting));
}

int corral_set_wait(struct corral *client, const char *path, const void *data,
                    size_t len, int32_t version, struct corral_result **result)
{
    WAIT_FOR(result, corral_set(client, path, data, len, version,
                                waiter_complete_with_result, waiting));
}

int corral_children_wait(struct corral *client, const char *path,
                         const struct corral_watch *watch,
                         struct corral_result **result)
{
    WAIT_FOR(result, corral_children(client, path, watch,
                                     waiter_complete_with_result, waiting));
}

int corral_children_page_wait(struct corral *client, const char *path,
                              const char *after, struct corral_result **result)
{
    WAIT_FOR(result,
             corral_children_page(client, path, after,
                                  waiter_complete_with_result, waiting));
}

static int submit_and_wait(struct corral *client,
                           struct client_request *request,
                           struct corral_result **result)
{
    WAIT_FOR(result, client_submit(client, request,
                                   &(struct completion){
                                       .done = waiter_complete_with_result,
                                       .arg = waiting}));
}

int client_backup_wait(struct corral *client, int32_t number,
                       struct corral_result **result)
{
    struct client_request request = {.op = ZK_OP_BACKUP,
                                     .backup.number = number};

    return submit_and_wait(client, &request, result);
}

int client_restore_wait(struct corral *client, enum zk_restore_step step,
                        struct slice records, struct corral_result **result)
{
    struct client_request request = {.op = ZK_OP_RESTORE,
                                     .restore = {(int32_t)step, records}};

    return submit_and_wait(client, &request, result);
}

int client_report_wait(struct corral *client, enum zk_op op, const char *query,
                       const char *after, struct corral_result **result)
{
    struct client_request request = {.op = op};

    if (query != NULL) {
        request.report.query = slice_from_text(query);
    }
    if (after != NULL) {
        request.report.after = slice_from_text(after);
    }
    return submit_and_wait(client, &request, result);
}

int client_change_members_if_wait(struct corral *client,
                                  enum corral_members_action action,
                                  const char *servers, int64_t version)
{
    struct client_request request = {
        .op = ZK_OP_MEMBERS,
        .members = {.action = (int32_t)action,
                    .servers = slice_from_text(servers),
                    .config_id = version}};

    return submit_and_wait(client, &request, NULL);
}

int client_end_session_wait(struct corral *client, int64_t id)
{
    struct client_request request = {.op = ZK_OP_END_SESSION,
                                     .session.session_id = (uint64_t)id};

    return submit_and_wait(client, &request, NULL);
}

int corral_get_acl_wait(struct corral *client, const char *path,
                        struct corral_result **result)
{
    WAIT_FOR(result, corral_get_acl(client, path, waiter_complete_with_result,
                                    waiting));
}

int corral_set_acl_wait(struct corral *client, const char *path,
                        const struct corral_acl_list *acl, int32_t version,
                        struct corral_result **result)
{
    WAIT_FOR(result, corral_set_acl(client, path, acl, version,
                                    waiter_complete_with_result, waiting));
}

int corral_sync_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL,
             corral_sync(client, path, waiter_complete_with_result, waiting));
}

int corral_ephemerals_wait(struct corral *client, const char *prefix,
                           struct corral_result **result)
{
    WAIT_FOR(result, corral_ephemerals(client, prefix,
                                       waiter_complete_with_result, waiting));
}

int corral_count_wait(struct corral *client, const char *path,
                      struct corral_result **result)
{
    WAIT_FOR(result,
             corral_count(client, path, waiter_complete_with_result, waiting));
}

int corral_whoami_wait(struct corral *client, struct corral_result **result)
{
    WAIT_FOR(result,
             corral_whoami(client, waiter_complete_with_result, waiting));
}

int corral_reconfig_wait(struct corral *client,
                         const struct corral_reconfig *change,
                         struct corral_result **result)
{
    WAIT_FOR(result, corral_reconfig(client, change,
                                     waiter_complete_with_result, waiting));
}

int corral_change_members_wait(struct corral *client,
                               enum corral_members_action action,
                               const char *servers,
                               struct corral_result **result)
{
    WAIT_FOR(result,
             corral_change_members(client, action, servers,
                                   waiter_complete_with_result, waiting));
}

int corral_add_auth_wait(struct corral *client, const char *scheme,
                         const void *cert, size_t len)
{
    WAIT_FOR(NULL, corral_add_auth(client, scheme, cert, len,
                                   waiter_complete_with_result, waiting));
}

int corral_multi_wait_sized(struct corral *client, const struct corral_op *ops,
                            size_t count, struct corral_result **result,
                            size_t size)
{
    WAIT_FOR(result,
             corral_multi_sized(client, ops, count, waiter_complete_with_result,
                                waiting, size));
}

int corral_add_watch_wait(struct corral *client, const char *path,
                          enum corral_watch_mode mode,
                          const struct corral_watch *watch)
{
    WAIT_FOR(NULL, corral_add_watch(client, path, mode, watch,
                                    waiter_complete_with_result, waiting));
}

int corral_remove_watches_wait(struct corral *client, const char *path,
                               int kind, const struct corral_watch *watch)
{
    WAIT_FOR(NULL, corral_remove_watches(client, path, kind, watch,
                                         waiter_complete_with_result, waiting));
}

int corral_make_path_wait(struct corral *client, const char *path)
{
    WAIT_FOR(NULL, corral_make_path(client, path, waiter_complete_with_result,
                                    waiting));
}
