/* Queries and controls the Corral servers through the HTTP routes
 * /commands/migrate and /commands/migrate_order. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cJSON.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client-lib/four_letter.h"
#include "io/thread.h"
#include "proto/address.h"
#include "proto/members.h"
#include "proto/server_line.h"
#include "tools/corral/migrate/migrate.h"

#define ANSWER_MS_MAX 5000

/* ---- Parallel execution ---- */

struct errand {
    struct move *move;
    size_t index;
    move_errand_fn *fn;
};

static void *run_errand(void *arg)
{
    const struct errand *errand = arg;

    errand->fn(errand->move, errand->index);
    return NULL;
}

void move_at_once(struct move *move, size_t count, move_errand_fn *fn)
{
    struct errand *errands = MEM_ARRAY(struct errand, count + 1);

    for (size_t i = 0; i < count; i++) {
        errands[i] = (struct errand){.move = move, .index = i, .fn = fn};
    }
    thread_each(run_errand, errands, count, sizeof(*errands));
    mem_free(errands);
}

/* ---- HTTP ---- */

/* Sends an HTTP request, and returns the NUL-terminated response body, which
 * points into answer. On failure, returns NULL and sets server->why. */
static char *ask(const struct move *move, struct move_server *server,
                 const struct buf *request, struct buf *answer)
{
    int timeout_ms = move->cli->timeout_ms < ANSWER_MS_MAX
                         ? move->cli->timeout_ms
                         : ANSWER_MS_MAX;
    const char *why;
    char *body;

    server->why[0] = '\0';
    if (word_exchange(server->name, move->secure, buf_bytes(request),
                      timeout_ms, answer, &why) != 0) {
        (void)snprintf(server->why, sizeof(server->why), "%s", why);
        return NULL;
    }
    buf_append(answer, slice_make("", 1));
    body = strstr((char *)answer->data, "\r\n\r\n");
    if (body == NULL || strncmp((char *)answer->data, "HTTP/1.", 7) != 0) {
        (void)snprintf(server->why, sizeof(server->why),
                       "it does not speak HTTP: name the port of the web page "
                       "(admin.serverPort)");
        return NULL;
    }
    return body + 4;
}

/* Writes the request line and common headers. The Host is always "localhost",
 * because the listener checks it to prevent DNS rebinding and may not know the
 * name that the operator used. */
static void begin_request(const char *what, struct buf *request)
{
    buf_printf(request,
               "%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n", what);
}

/* Writes the Authorization header from --auth. Without --auth, uses the ip
 * scheme, which is sufficient if the root znode has an open ACL. */
static void put_credentials(const struct cli *cli, struct buf *request)
{
    if (cli->auths_count > 0) {
        buf_printf(request, "Authorization: %s %s\r\n", cli->auths[0].scheme,
                   cli->auths[0].cert);
    } else {
        buf_append_text(request, "Authorization: ip\r\n");
    }
}

/* ---- Status queries ---- */

static void take_text(const cJSON *object, const char *key, char *to,
                      size_t size)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(object, key));

    (void)snprintf(to, size, "%s", text != NULL ? text : "");
}

static int64_t take_number(const cJSON *object, const char *key)
{
    const cJSON *item = cJSON_GetObjectItem(object, key);

    return cJSON_IsNumber(item) ? (int64_t)item->valuedouble : 0;
}

static zxid_t take_zxid(const cJSON *object, const char *key)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(object, key));

    return text != NULL ? strtoull(text, NULL, 16) : 0;
}

/* Merges one ZooKeeper host from a server's reply into the list. The name is
 * validated because it is substituted into the --run and --stop commands. A
 * routable name replaces a local address, because each Corral server may know
 * the ZooKeeper server on its own machine only by a local address. */
static void take_host(struct move *move, const cJSON *item, bool first)
{
    int64_t id = take_number(item, "id");
    struct move_host *host = move->hosts;
    char name[sizeof(host->name)];

    take_text(item, "host", name, sizeof(name));
    if (name[0] == '-' || !server_line_is_host(slice_from_text(name))) {
        (void)snprintf(name, sizeof(name), "%s", "invalid");
    }
    while (host < move->hosts + move->hosts_count && host->id != id) {
        host++;
    }
    if (host == move->hosts + move->hosts_count) {
        if (!first || move->hosts_count == MEMBERS_MAX) {
            return;
        }
        move->hosts_count++;
        host->id = id;
        host->quorum_port = (uint16_t)take_number(item, "quorum_port");
        host->election_port = (uint16_t)take_number(item, "election_port");
        host->observer = cJSON_IsTrue(cJSON_GetObjectItem(item, "observer"));
    } else if (!address_host_is_local(host->name) ||
               address_host_is_local(name)) {
        return;
    }
    memcpy(host->name, name, sizeof(name));
}

static void take_hosts(struct move *move, const cJSON *list)
{
    bool first = move->hosts_count == 0;
    const cJSON *item;

    if (move->hosts == NULL) {
        move->hosts = MEM_ARRAY(struct move_host, MEMBERS_MAX);
    }
    cJSON_ArrayForEach(item, list)
    {
        take_host(move, item, first);
    }
}

const struct move_host *move_find_hidden(const struct move *move)
{
    const struct move_host *hidden = NULL;
    bool others = false;

    for (size_t i = 0; i < move->hosts_count; i++) {
        if (!address_host_is_local(move->hosts[i].name)) {
            others = true;
        } else if (hidden == NULL) {
            hidden = &move->hosts[i];
        }
    }
    return others ? hidden : NULL;
}

static void take_state(struct move_server *server, const cJSON *state)
{
    take_text(state, "stage", server->stage, sizeof(server->stage));
    take_text(state, "cluster", server->cluster, sizeof(server->cluster));
    take_text(state, "address", server->source, sizeof(server->source));
    take_text(state, "reason", server->reason, sizeof(server->reason));
    server->id = take_number(state, "id");
    server->voters = take_number(state, "voters");
    server->epoch = take_number(state, "epoch");
    server->leader = take_number(state, "leader");
    server->attempt = (uint32_t)take_number(state, "attempt");
    server->observer = cJSON_IsTrue(cJSON_GetObjectItem(state, "observer"));
    server->zxid = take_zxid(state, "zxid");
    server->zxid_checked = take_zxid(state, "zxid_checked");
    server->serving = cJSON_IsTrue(cJSON_GetObjectItem(state, "serving"));
    server->differs = cJSON_IsTrue(cJSON_GetObjectItem(state, "differs"));
    server->answered = server->stage[0] != '\0';
    if (!server->answered) {
        const char *message =
            cJSON_GetStringValue(cJSON_GetObjectItem(state, "message"));

        (void)snprintf(server->why, sizeof(server->why), "%s",
                       message != NULL
                           ? message
                           : "it is no server of Corral's that can migrate");
    }
}

static void ask_server(struct move *move, size_t index)
{
    struct move_server *server = &move->servers[index];
    struct buf request = {0}, answer = {0};
    char *body;

    begin_request("GET /commands/migrate", &request);
    /* Credentials are needed if admin.commandsRequireAuth is set. */
    put_credentials(move->cli, &request);
    buf_append_text(&request, "\r\n");
    body = ask(move, server, &request, &answer);
    /* The request may contain a password. */
    explicit_bzero(request.data, request.len);
    server->answered = false;
    if (body != NULL) {
        server->state = cJSON_Parse(body);
        take_state(server, server->state);
    }
    buf_finish(&request);
    buf_finish(&answer);
}

void move_ask(struct move *move)
{
    move_at_once(move, move->servers_count, ask_server);
    for (size_t i = 0; i < move->servers_count; i++) {
        struct move_server *server = &move->servers[i];

        if (server->answered) {
            take_hosts(move, cJSON_GetObjectItem(server->state, "zookeeper"));
        }
        cJSON_Delete(server->state);
        server->state = NULL;
    }
}

int64_t move_wait(int ms)
{
    (void)usleep((useconds_t)ms * 1000);
    return clock_monotonic_ms();
}

/* ---- Commands ---- */

bool move_order(struct move *move, struct move_server *server,
                struct slice order)
{
    struct buf request = {0}, answer = {0};
    cJSON *state = NULL;
    char *body;

    begin_request("POST /commands/migrate_order", &request);
    put_credentials(move->cli, &request);
    buf_printf(&request, "Content-Length: %zu\r\n\r\n", order.len);
    buf_append(&request, order);
    body = ask(move, server, &request, &answer);
    if (body != NULL) {
        state = cJSON_Parse(body);
        take_text(state, "error", server->why, sizeof(server->why));
        if (state == NULL) {
            (void)snprintf(server->why, sizeof(server->why),
                           "its answer does not parse");
        }
    }
    cJSON_Delete(state);
    /* The request may contain a password. */
    explicit_bzero(request.data, request.len);
    buf_finish(&request);
    buf_finish(&answer);
    return server->why[0] == '\0';
}
