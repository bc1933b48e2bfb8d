/* Implements the SASL thread. It keeps an exchange for each client from the
 * first token until authentication succeeds or fails, or the connection
 * closes. */
#include "server/sasl/sasl.h"

#include <event2/event.h>
#include <event2/event_struct.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/check.h"
#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "io/mailbox.h"
#include "io/thread.h"
#include "server/loop_input.h"
#include "server/view.h"

enum sasl_request_kind { TOKEN, DISCONNECTED, RELOAD, STOP };

struct sasl_request {
    struct list link;
    enum sasl_request_kind kind;
    uint64_t conn_id;
    struct buf token;
};

struct reply {
    struct list link;
    uint64_t conn_id;
    struct sasl_answer answer;
};

struct client {
    struct map_link link; /* in sasl->clients, keyed by connection id */
    struct sasl_exchange *exchange;
};

struct sasl {
    struct loop *loop;
    pthread_t thread;
    struct mailbox requests; /* requests from the loop to the SASL thread */
    struct mailbox replies;  /* replies from the SASL thread to the loop */
    struct event event;      /* fires when replies are available */
    /* makes the thread exit without handling queued requests */
    atomic_bool stopping;

    /* Only the SASL thread uses the remaining fields. */
    struct sasl_server *server;
    struct map clients;
};

static void request_free(struct sasl_request *request)
{
    buf_deinit(&request->token);
    mem_free(request);
}

static void reply_free(struct reply *reply)
{
    sasl_answer_deinit(&reply->answer);
    mem_free(reply);
}

static void log_auth_failure(struct sasl *sasl, const struct reply *reply)
{
    struct log_line line;
    char address[80];

    loop_client_address(sasl->loop, reply->conn_id, address, sizeof(address));
    log_begin(&line, LOG_WARN, "sasl_failed");
    log_text(&line, "reason", reply->answer.why);
    log_slice(&line, "user", buf_bytes(&reply->answer.id));
    log_text(&line, "address", address);
    log_end(&line);
}

static void report_result(struct sasl *sasl, const struct reply *reply)
{
    const struct sasl_answer *answer = &reply->answer;
    struct replica_input input = {.type = REPLICA_AUTHENTICATED,
                                  .conn_id = reply->conn_id};

    if (answer->outcome == REPLICA_SASL_FAILED) {
        log_auth_failure(sasl, reply);
    }
    input.authenticated.outcome = answer->outcome;
    input.authenticated.id = buf_bytes(&answer->id);
    input.authenticated.super = answer->super;
    if (answer->has_token) {
        input.authenticated.token = answer->token.len == 0
                                        ? SLICE_LITERAL("")
                                        : buf_bytes(&answer->token);
    }
    loop_input(sasl->loop, &input);
}

static void on_replies(evutil_socket_t fd, short what, void *arg)
{
    struct sasl *sasl = arg;
    struct list *link;

    (void)fd;
    (void)what;
    while ((link = mailbox_take(&sasl->replies)) != NULL) {
        struct reply *reply = LIST_ENTRY(link, struct reply, link);

        report_result(sasl, reply);
        reply_free(reply);
    }
}

static struct client *find_or_add_client(struct sasl *sasl, uint64_t conn_id)
{
    struct map_link *link = map_find_number(&sasl->clients, conn_id);
    struct client *client;

    if (link != NULL) {
        return MAP_ENTRY(link, struct client, link);
    }
    client = MEM_NEW(struct client);
    client->exchange = sasl_exchange_create(sasl->server);
    map_add_number(&sasl->clients, &client->link, conn_id);
    return client;
}

static void remove_client(struct sasl *sasl, struct client *client)
{
    map_remove(&sasl->clients, &client->link);
    sasl_exchange_destroy(client->exchange);
    mem_free(client);
}

static void handle_request(struct sasl *sasl,
                           const struct sasl_request *request)
{
    struct client *client = find_or_add_client(sasl, request->conn_id);
    struct reply *reply;

    /* Discard the exchange of a closed connection. If the connection had none,
     * this removes the entry that the lookup above has just created. */
    if (request->kind == DISCONNECTED) {
        remove_client(sasl, client);
        return;
    }
    reply = MEM_NEW(struct reply);
    reply->conn_id = request->conn_id;
    sasl_exchange_step(client->exchange, buf_bytes(&request->token),
                       &reply->answer);
    if (reply->answer.outcome != REPLICA_SASL_CONTINUE) {
        remove_client(sasl, client);
    }
    mailbox_put(&sasl->replies, &reply->link);
}

/* Reloads jaas.conf. Exchanges in progress keep the old settings. */
static void reload_jaas_config(struct sasl *sasl)
{
    struct sasl_server *fresh;

    if (sasl_server_reload(sasl->server, &fresh) == 0) {
        sasl_server_destroy(sasl->server);
        sasl->server = fresh;
        log_event(LOG_INFO, "reloaded", "what=jaas.conf");
    }
}

static void *sasl_thread_main(void *arg)
{
    struct sasl *sasl = arg;

    while (!atomic_load(&sasl->stopping)) {
        struct sasl_request *request = LIST_ENTRY(mailbox_wait(&sasl->requests),
                                                  struct sasl_request, link);

        if (request->kind == RELOAD) {
            reload_jaas_config(sasl);
        } else if (request->kind != STOP) {
            handle_request(sasl, request);
        }
        request_free(request);
    }
    return NULL;
}

int sasl_start(struct event_base *base, const struct config_sasl *config,
               struct loop *loop, struct sasl **sasl)
{
    struct sasl_server *server;
    struct sasl *made;
    struct buf why = {0};
    int err = sasl_server_create(config, &server, &why);

    *sasl = NULL;
    if (err != 0) {
        log_single_field(LOG_ERROR, "start_failed", "reason", buf_text(&why));
        buf_deinit(&why);
        return err;
    }
    made = MEM_NEW(struct sasl);
    made->server = server;
    made->loop = loop;
    mailbox_init(&made->requests);
    mailbox_init(&made->replies);
    /* A fixed hash seed is safe, because clients cannot choose their connection
     * ids. */
    map_init(&made->clients, 0);
    CHECK(event_assign(&made->event, base, made->replies.fd,
                       EV_READ | EV_PERSIST, on_replies, made) == 0);
    CHECK(event_add(&made->event, NULL) == 0);
    thread_start(&made->thread, sasl_thread_main, made);
    *sasl = made;
    return 0;
}

static void submit_request(struct sasl *sasl, enum sasl_request_kind kind,
                           uint64_t conn_id, struct slice token)
{
    struct sasl_request *request = MEM_NEW(struct sasl_request);

    request->kind = kind;
    request->conn_id = conn_id;
    buf_append(&request->token, token);
    mailbox_put(&sasl->requests, &request->link);
}

void sasl_stop(struct sasl *sasl)
{
    struct map_link *client;
    struct list *link;

    if (sasl == NULL) {
        return;
    }
    atomic_store(&sasl->stopping, true);
    submit_request(sasl, STOP, 0, (struct slice){0});
    CHECK(pthread_join(sasl->thread, NULL) == 0);
    (void)event_del(&sasl->event);
    while ((link = mailbox_take(&sasl->requests)) != NULL) {
        request_free(LIST_ENTRY(link, struct sasl_request, link));
    }
    while ((link = mailbox_take(&sasl->replies)) != NULL) {
        reply_free(LIST_ENTRY(link, struct reply, link));
    }
    while ((client = map_first(&sasl->clients)) != NULL) {
        remove_client(sasl, MAP_ENTRY(client, struct client, link));
    }
    map_deinit(&sasl->clients);
    mailbox_deinit(&sasl->requests);
    mailbox_deinit(&sasl->replies);
    sasl_server_destroy(sasl->server);
    mem_free(sasl);
}

void sasl_submit_token(struct sasl *sasl, uint64_t conn_id, struct slice token)
{
    submit_request(sasl, slice_is_absent(token) ? DISCONNECTED : TOKEN, conn_id,
                   token);
}

void sasl_reload(struct sasl *sasl)
{
    if (sasl != NULL) {
        submit_request(sasl, RELOAD, 0, (struct slice){0});
    }
}
