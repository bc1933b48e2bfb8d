/* Queries and controls the Corral servers through the HTTP routes
 * /commands/migrate and /commands/migrate_order. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cJSON.h>

#include "admin/json.h"
#include "base/array_size.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "client-lib/net/four_letter.h"
#include "client-lib/net/operator_password.h"
#include "io/thread.h"
#include "proto/address.h"
#include "proto/members.h"
#include "proto/server_line.h"
#include "tools/corral/migrate/migrate.h"
#include "tools/corral/output.h"

#define ANSWER_MS_MAX 5000

/* ---- Parallel execution ---- */

struct parallel_task {
    struct migration *migration;
    size_t index;
    migration_task_fn *fn;
};

static void *run_task(void *arg)
{
    const struct parallel_task *task = arg;

    task->fn(task->migration, task->index);
    return NULL;
}

void migration_run_parallel(struct migration *migration, size_t count,
                            migration_task_fn *fn)
{
    struct parallel_task *tasks = MEM_ARRAY(struct parallel_task, count + 1);

    for (size_t i = 0; i < count; i++) {
        tasks[i] = (struct parallel_task){
            .migration = migration, .index = i, .fn = fn};
    }
    thread_run_parallel(run_task, tasks, count, sizeof(*tasks));
    mem_free(tasks);
}

/* ---- HTTP ---- */

/* Sends an HTTP request, and returns the NUL-terminated response body, which
 * points into answer. On failure, returns NULL and sets server->why. */
static char *send_http_request(const struct migration *migration,
                               struct migration_server *server,
                               const struct buf *request, struct buf *answer)
{
    int timeout_ms = migration->cli->timeout_ms < ANSWER_MS_MAX
                         ? migration->cli->timeout_ms
                         : ANSWER_MS_MAX;
    struct failure why;
    char *body;

    server->why[0] = '\0';
    if (four_letter_send_raw(server->name, migration->secure,
                             buf_bytes(request), timeout_ms, answer,
                             &why) != 0) {
        (void)snprintf(server->why, sizeof(server->why), "%s", why.text);
        return NULL;
    }
    /* An SSH tunnel accepts the connection even if the server is stopped. */
    if (answer->len == 0) {
        (void)snprintf(server->why, sizeof(server->why), "%s",
                       FAILURE_CLOSED_BY_SERVER.text);
        return NULL;
    }
    buf_append(answer, slice_make("", 1));
    body = strstr((char *)answer->data, "\r\n\r\n");
    if (body == NULL || strncmp((char *)answer->data, "HTTP/1.", 7) != 0) {
        (void)snprintf(
            server->why, sizeof(server->why),
            "not an HTTP server (use the port set by admin.serverPort)");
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
 * scheme, which presents this machine's address and any certificate. */
static void append_auth_header(const struct cli *cli, struct buf *request)
{
    if (cli->auths_count > 0) {
        buf_printf(request, "Authorization: %s %s\r\n", cli->auths[0].scheme,
                   cli->auths[0].cert);
    } else {
        buf_append_text(request, "Authorization: ip\r\n");
    }
}

int migration_check_transport(const struct migration *migration,
                              const char *command)
{
    const struct cli *cli = migration->cli;
    bool is_remote = false;

    for (size_t i = 0; i < migration->servers_count; i++) {
        is_remote |= !address_host_is_local(migration->servers[i].name->name);
    }
    if (is_remote && cli->auths_count > 0 &&
        security_defaults_to_plaintext(&cli->access) &&
        operator_password_matches(slice_from_text(cli->auths[0].cert))) {
        return cli_error(
            cli, CLI_USAGE,
            "%s: cannot send the operator's password unencrypted to another "
            "machine (forward the HTTP ports with 'ssh -L', use --tls-dir, or "
            "set CORRAL_TLS=off to allow plaintext)",
            command);
    }
    return CLI_OK;
}

/* ---- Status queries ---- */

static void copy_json_text(const cJSON *object, const char *key, char *to,
                           size_t size)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(object, key));

    (void)snprintf(to, size, "%s", text != NULL ? text : "");
}

static int64_t get_json_number(const cJSON *object, const char *key)
{
    return (int64_t)json_get_number(object, key, 0);
}

static zxid_t get_json_zxid(const cJSON *object, const char *key)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(object, key));

    return text != NULL ? strtoull(text, NULL, 16) : 0;
}

/* Merges one ZooKeeper host from a server's reply into the list. The name is
 * validated because it is substituted into the --run and --stop commands. A
 * routable name replaces a local address, because each Corral server may know
 * the ZooKeeper server on its own machine only by a local address. */
static void merge_zookeeper_host(struct migration *migration, const cJSON *item,
                                 bool first)
{
    int64_t id = get_json_number(item, "id");
    struct zookeeper_host *host = migration->hosts;
    char name[sizeof(host->name)];

    copy_json_text(item, "host", name, sizeof(name));
    if (name[0] == '-' || !server_line_host_is_valid(slice_from_text(name))) {
        (void)snprintf(name, sizeof(name), "%s", "invalid");
    }
    while (host < migration->hosts + migration->hosts_count && host->id != id) {
        host++;
    }
    if (host == migration->hosts + migration->hosts_count) {
        if (!first || migration->hosts_count == MEMBERS_MAX) {
            return;
        }
        migration->hosts_count++;
        host->id = id;
        host->quorum_port = (uint16_t)get_json_number(item, "quorum_port");
        host->election_port = (uint16_t)get_json_number(item, "election_port");
        host->observer = cJSON_IsTrue(cJSON_GetObjectItem(item, "observer"));
    } else if (!address_host_is_local(host->name) ||
               address_host_is_local(name)) {
        return;
    }
    memcpy(host->name, name, sizeof(name));
}

static void merge_zookeeper_hosts(struct migration *migration,
                                  const cJSON *list)
{
    bool first = migration->hosts_count == 0;
    const cJSON *item;

    if (migration->hosts == NULL) {
        migration->hosts = MEM_ARRAY(struct zookeeper_host, MEMBERS_MAX);
    }
    cJSON_ArrayForEach(item, list)
    {
        merge_zookeeper_host(migration, item, first);
    }
}

const struct zookeeper_host *
migration_find_local_host(const struct migration *migration)
{
    const struct zookeeper_host *hidden = NULL;
    bool others = false;

    for (size_t i = 0; i < migration->hosts_count; i++) {
        if (!address_host_is_local(migration->hosts[i].name)) {
            others = true;
        } else if (hidden == NULL) {
            hidden = &migration->hosts[i];
        }
    }
    return others ? hidden : NULL;
}

static enum migration_stage parse_stage(const char *name)
{
    static const char *const names[] = {
        [STAGE_NONE] = "none",           [STAGE_OTHER] = "other",
        [STAGE_LOOKING] = "looking",     [STAGE_COPYING] = "copying",
        [STAGE_FOLLOWING] = "following", [STAGE_COMPLETE] = "complete",
        [STAGE_MOVED] = "moved",
    };

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        if (names[i] != NULL && strcmp(names[i], name) == 0) {
            return (enum migration_stage)i;
        }
    }
    return STAGE_UNKNOWN;
}

static void parse_server_state(struct migration_server *server,
                               const cJSON *state)
{
    copy_json_text(state, "stage", server->stage_name,
                   sizeof(server->stage_name));
    server->stage = parse_stage(server->stage_name);
    copy_json_text(state, "cluster", server->cluster, sizeof(server->cluster));
    copy_json_text(state, "address", server->source, sizeof(server->source));
    copy_json_text(state, "reason", server->reason, sizeof(server->reason));
    server->id = get_json_number(state, "id");
    server->voters = get_json_number(state, "voters");
    members_parse_votes(
        cJSON_GetStringValue(cJSON_GetObjectItem(state, "members")),
        &server->votes);
    server->epoch = get_json_number(state, "epoch");
    server->leader = get_json_number(state, "leader");
    server->attempt = (uint32_t)get_json_number(state, "attempt");
    server->observer = cJSON_IsTrue(cJSON_GetObjectItem(state, "observer"));
    server->zxid = get_json_zxid(state, "zxid");
    server->zxid_checked = get_json_zxid(state, "zxid_checked");
    server->digest = get_json_zxid(state, "digest");
    server->serving = cJSON_IsTrue(cJSON_GetObjectItem(state, "serving"));
    server->differs = cJSON_IsTrue(cJSON_GetObjectItem(state, "differs"));
    server->too_large = cJSON_IsTrue(cJSON_GetObjectItem(state, "too_large"));
    server->answered = server->stage_name[0] != '\0';
    if (!server->answered) {
        const char *message =
            cJSON_GetStringValue(cJSON_GetObjectItem(state, "message"));
        const char *error =
            cJSON_GetStringValue(cJSON_GetObjectItem(state, "error"));

        if (message == NULL && error != NULL &&
            strstr(error, "Not auth") == error) {
            message = error;
        }
        (void)snprintf(server->why, sizeof(server->why), "%s",
                       message != NULL
                           ? message
                           : "not a Corral server that supports migration");
    }
}

static void poll_server(struct migration *migration, size_t index)
{
    struct migration_server *server = &migration->servers[index];
    struct buf request = {0}, answer = {0};
    char *body;

    begin_request("GET /commands/migrate", &request);
    /* Credentials are needed if admin.commandsRequireAuth is set. */
    append_auth_header(migration->cli, &request);
    buf_append_text(&request, "\r\n");
    body = send_http_request(migration, server, &request, &answer);
    /* The request may contain a password. */
    explicit_bzero(request.data, request.len);
    server->answered = false;
    if (body != NULL) {
        server->state = cJSON_Parse(body);
        parse_server_state(server, server->state);
    }
    buf_deinit(&request);
    buf_deinit(&answer);
}

void migration_poll_servers(struct migration *migration)
{
    migration_run_parallel(migration, migration->servers_count, poll_server);
    for (size_t i = 0; i < migration->servers_count; i++) {
        struct migration_server *server = &migration->servers[i];

        if (server->answered) {
            const char *config = cJSON_GetStringValue(
                cJSON_GetObjectItem(server->state, "zookeeper_config"));

            merge_zookeeper_hosts(
                migration, cJSON_GetObjectItem(server->state, "zookeeper"));
            /* A server that has lost ZooKeeper's leader may have missed a
             * change. With --run, "finish" then continues only if an earlier
             * run has already disabled ZooKeeper. */
            if (config != NULL) {
                migration_add_config(migration, slice_from_text(config),
                                     migration->run != NULL ||
                                         server->stage == STAGE_FOLLOWING);
            }
        }
        cJSON_Delete(server->state);
        server->state = NULL;
    }
}

int64_t migration_sleep(int ms)
{
    (void)usleep((useconds_t)ms * 1000);
    return clock_monotonic_ms();
}

/* ---- Commands ---- */

bool migration_send_command(struct migration *migration,
                            struct migration_server *server,
                            struct slice command)
{
    struct buf request = {0}, answer = {0};
    cJSON *state = NULL;
    char *body;

    begin_request("POST /commands/migrate_order", &request);
    append_auth_header(migration->cli, &request);
    buf_printf(&request, "Content-Length: %zu\r\n\r\n", command.len);
    buf_append(&request, command);
    body = send_http_request(migration, server, &request, &answer);
    if (body != NULL) {
        state = cJSON_Parse(body);
        copy_json_text(state, "error", server->why, sizeof(server->why));
        if (state == NULL) {
            (void)snprintf(server->why, sizeof(server->why),
                           "invalid JSON in the server's reply");
        }
    }
    cJSON_Delete(state);
    /* The request may contain a password. */
    explicit_bzero(request.data, request.len);
    buf_deinit(&request);
    buf_deinit(&answer);
    return server->why[0] == '\0';
}

int migration_check_administrator(struct migration *migration,
                                  const char *command)
{
    for (size_t i = 0; i < migration->servers_count; i++) {
        struct migration_server *server = &migration->servers[i];

        if (!server->answered) {
            continue;
        }
        /* A server checks the credentials before it rejects an empty
         * command. */
        (void)migration_send_command(migration, server, SLICE_LITERAL(""));
        if (text_starts_with(server->why, "Not auth")) {
            return cli_error(migration->cli, CLI_NO_AUTH,
                             "%s: not authorized: %s does not accept you as an "
                             "administrator; nothing was changed (list your "
                             "identity under 'administrators' in the zoo.cfg "
                             "of every Corral server, restart those servers, "
                             "and use --auth, --auth-file or --tls-dir)",
                             command, server->address);
        }
        server->why[0] = '\0';
    }
    return CLI_OK;
}
