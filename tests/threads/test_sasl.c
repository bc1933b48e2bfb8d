/* Tests the SASL authentication thread under TSan. This is a plain program,
 * because Criterion cannot run under TSan.
 *
 * Many clients authenticate concurrently, and each must receive its own
 * replies. The state of a client that disconnects must be discarded, and
 * stopping the thread during authentication must not leak memory. */
#include <event2/event.h>
#include <gsasl.h>
#include <stdio.h>

#include "base/check.h"
#include "base/log.h"
#include "server/loop_input.h"
#include "server/sasl/sasl.h"
#include "server/view.h"

#define CLIENTS 300

static struct config_sasl_user users[] = {{"bob", "secret"}};
static const struct config_sasl config = {.users = users, .users_count = 1};

struct client {
    Gsasl_session *session;
    const char *password;
    bool hangs_up; /* at its second token */
    enum { WAITS, KNOWN, REFUSED, GONE } state;
};

struct loop {
    struct sasl *sasl;
    struct client clients[CLIENTS + 1]; /* by connection, from 1 */
    int known, refused, gone;
};

static int ask(Gsasl *gsasl, Gsasl_session *session, Gsasl_property property)
{
    const struct client *client = gsasl_session_hook_get(session);
    const char *value = property == GSASL_AUTHID     ? "bob"
                        : property == GSASL_PASSWORD ? client->password
                        : property == GSASL_SERVICE  ? "zookeeper"
                        : property == GSASL_HOSTNAME ? "zk-sasl-md5"
                                                     : NULL;

    (void)gsasl;
    return value == NULL ? GSASL_NO_CALLBACK
                         : gsasl_property_set(session, property, value);
}

/* ---- the loop ---- */

static void go_on(struct loop *loop, struct client *client,
                  const struct replica_input *input)
{
    char *token = NULL;
    size_t len = 0;
    int err = gsasl_step(client->session,
                         (const char *)input->authenticated.token.ptr,
                         input->authenticated.token.len, &token, &len);

    CHECK(err == GSASL_NEEDS_MORE);
    sasl_submit_token(loop->sasl, input->conn_id, slice_make(token, len));
    gsasl_free(token);
    if (client->hangs_up) {
        sasl_submit_token(loop->sasl, input->conn_id, (struct slice){NULL, 0});
        client->state = GONE;
        loop->gone++;
    }
}

void loop_input(struct loop *loop, struct replica_input *input)
{
    struct client *client = &loop->clients[input->conn_id];

    CHECK(input->type == REPLICA_AUTHENTICATED);
    if (client->state == GONE) {
        return; /* The reply was already in flight. */
    }
    CHECK(client->state == WAITS);
    switch (input->authenticated.outcome) {
        case REPLICA_SASL_CONTINUE:
            go_on(loop, client, input);
            break;
        case REPLICA_SASL_DONE:
            CHECK(slice_equal_text(input->authenticated.id, "bob"));
            CHECK(client->password == users[0].password);
            client->state = KNOWN;
            loop->known++;
            break;
        case REPLICA_SASL_FAILED:
            CHECK(client->password != users[0].password);
            client->state = REFUSED;
            loop->refused++;
            break;
    }
}

void loop_client_address(const struct loop *loop, uint64_t conn_id, char *text,
                         size_t size)
{
    (void)loop;
    (void)snprintf(text, size, "%d", (int)conn_id);
}

/* ---- the test ---- */

/* Authenticates the clients, and stops when until of them have finished. */
static void log_in(Gsasl *gsasl, int until)
{
    static struct loop loop;
    struct event_base *base = event_base_new();

    loop = (struct loop){0};
    CHECK(sasl_start(base, &config, &loop, &loop.sasl) == 0);
    for (uint64_t id = 1; id <= CLIENTS; id++) {
        struct client *client = &loop.clients[id];

        client->password = id % 5 == 0 ? "guess" : users[0].password;
        client->hangs_up = id % 7 == 0;
        CHECK(gsasl_client_start(gsasl, "DIGEST-MD5", &client->session) ==
              GSASL_OK);
        gsasl_session_hook_set(client->session, client);
        sasl_submit_token(loop.sasl, id, SLICE_LITERAL(""));
    }
    while (loop.known + loop.refused + loop.gone < until) {
        CHECK(event_base_loop(base, EVLOOP_ONCE) == 0);
    }
    sasl_stop(loop.sasl);
    for (uint64_t id = 1; id <= CLIENTS; id++) {
        gsasl_finish(loop.clients[id].session);
    }
    event_base_free(base);
    CHECK(until < CLIENTS || loop.gone == CLIENTS / 7);
    CHECK(until < CLIENTS || loop.refused == CLIENTS / 5 - CLIENTS / 35);
    printf("%d known, %d refused, %d gone\n", loop.known, loop.refused,
           loop.gone);
}

int main(void)
{
    Gsasl *gsasl;

    log_set_level(LOG_ERROR);
    CHECK(gsasl_init(&gsasl) == GSASL_OK);
    gsasl_callback_set(gsasl, ask);
    log_in(gsasl, CLIENTS);
    log_in(gsasl, 0);
    gsasl_done(gsasl);
    return 0;
}
