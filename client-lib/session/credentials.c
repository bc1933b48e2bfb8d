/* Stores the session's credentials for later connections, for the state file
 * and for the helper process. */
#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/portable.h"
#include "client-lib/client.h"
#include "client-lib/net/operator_password.h"

void credentials_publish(struct corral *client)
{
    struct buf frames = {0};

    if (client->conn.phase == CONN_UP && !client->conn.link.read_only &&
        !guarded_record_session(&client->guarded, &client->session,
                                corral_timeout_ms(client))) {
        client_log(client, CORRAL_LOG_WARN,
                   "state_file: %s; this session is not recorded, so it cannot "
                   "be closed after a restart",
                   errno_text(errno));
    }
    if (client->guarded.helper == NULL) {
        return;
    }
    LIST_EACH (&client->conn.session.auths, at, after) {
        buf_append(&frames,
                   buf_bytes(&LIST_ENTRY(at, struct auth, link)->frame));
    }
    helper_send(client->guarded.helper, HELPER_AUTHS, buf_bytes(&frames));
    buf_wipe(&frames);
}

struct auth *credentials_store(struct corral *client, struct slice frame,
                               const struct pending *pending)
{
    struct auth *auth = MEM_NEW(struct auth);
    struct client_request request;

    if (operator_password_is_protected() &&
        client_request_decode(slice_after(frame, sizeof(uint32_t)),
                              client->conn.arena, &request) == 0 &&
        operator_password_matches(request.auth.auth)) {
        client->conn.session.has_operator_password = true;
    }
    buf_append(&auth->frame, frame);
    auth->done = pending->done;
    auth->arg = pending->arg;
    auth->asked_ms = pending->at_ms;
    list_push_back(&client->conn.session.auths, &auth->link);
    return auth;
}

static void free_auth(struct auth *auth)
{
    explicit_bzero(auth->frame.data, auth->frame.len);
    buf_deinit(&auth->frame);
    mem_free(auth);
}

void credentials_complete(struct auth *auth, int code)
{
    struct corral_result result = {.code = code};

    if (auth->told) {
        return;
    }
    auth->told = true;
    reason_set("");
    if (auth->done != NULL) {
        auth->done(auth->arg, &result);
    }
}

void credentials_fail(struct corral *client, int code)
{
    struct list *auths = &client->conn.session.auths;

    while (!list_empty(auths)) {
        struct auth *auth = LIST_ENTRY(auths->next, struct auth, link);

        list_remove(&auth->link);
        credentials_complete(auth, code);
        free_auth(auth);
    }
}

void credentials_dedupe(struct corral *client, struct auth *auth)
{
    LIST_EACH (&client->conn.session.auths, at, after) {
        if (at == &auth->link) {
            return;
        }
        if (slice_equal(buf_bytes(&LIST_ENTRY(at, struct auth, link)->frame),
                        buf_bytes(&auth->frame))) {
            list_remove(&auth->link);
            free_auth(auth);
            return;
        }
    }
}

void credentials_expire(struct corral *client, int64_t before_ms)
{
    LIST_EACH (&client->conn.session.auths, at, after) {
        struct auth *auth = LIST_ENTRY(at, struct auth, link);

        if (auth->asked_ms <= before_ms) {
            credentials_complete(auth, CORRAL_CONNECTION_LOSS);
        }
    }
}

int64_t credentials_oldest_ms(const struct conn *conn)
{
    LIST_EACH (&conn->session.auths, at, after) {
        const struct auth *auth = LIST_ENTRY(at, struct auth, link);

        if (!auth->told) {
            return auth->asked_ms;
        }
    }
    return 0;
}
