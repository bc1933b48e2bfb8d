/* Implements the HTTP commands that 'corral migrate' uses to query and control
 * a migration from ZooKeeper. */
#include <stdio.h>

#include "proto/server_id.h"
#include "server/admin/admin_internal.h"
#include "server/config/config.h"
#include "server/loop_input.h"
#include "server/membership/membership.h"

static void add_hex_field(struct json *json, const char *key, uint64_t value)
{
    char text[32];

    (void)snprintf(text, sizeof(text), "0x%llx", (unsigned long long)value);
    json_text(json, key, text);
}

static void add_cluster_id(const struct admin_job *job, struct json *json)
{
    uint8_t id[PEER_CLUSTER_ID_SIZE];
    char text[2 * sizeof(id) + 1] = "";

    if (inspect_cluster_id(job->replica, id)) {
        for (size_t i = 0; i < sizeof(id); i++) {
            (void)snprintf(text + 2 * i, 3, "%02x", id[i]);
        }
    }
    json_text(json, "cluster", text);
}

static int64_t count_voters(const struct membership *membership)
{
    int64_t voters = 0;

    for (size_t i = 0; i < membership->servers_count; i++) {
        voters += membership->servers[i].observer ? 0 : 1;
    }
    return voters;
}

/* Adds the members, whose groups and weights define the quorum. */
static void add_members(const struct membership *membership, struct json *json)
{
    struct buf text = {0};

    membership_format(membership, &text);
    json_slice(json, "members", buf_bytes(&text));
    buf_deinit(&text);
}

static void add_zookeeper_servers(const struct config *config,
                                  struct json *json)
{
    json_open(json, "zookeeper", '[');
    for (size_t i = 0; i < config->sources_count; i++) {
        const struct server_line *line = &config->sources[i];

        json_open(json, NULL, '{');
        json_int(json, "id", (int64_t)server_number(line->id));
        json_text(json, "host", line->host);
        json_int(json, "quorum_port", line->quorum_port);
        json_int(json, "election_port", line->election_port);
        json_bool(json, "observer", line->observer);
        json_close(json, '}');
    }
    json_close(json, ']');
}

static void add_replication_status(const struct migrate_view *view,
                                   struct json *json)
{
    json_int(json, "leader", (int64_t)server_number(view->leader_id));
    json_text(json, "address", view->address);
    json_text(json, "reason", view->why);
    json_int(json, "received", (int64_t)view->received);
    add_hex_field(json, "zxid_checked", view->zxid_checked);
    json_bool(json, "differs", view->differs);
    json_bool(json, "too_large", view->too_large);
    json_slice(json, "zookeeper_config", view->config);
}

/* Adds a digest of the tree and the sessions, unless they are being changed. */
static void add_digest(const struct admin_job *job, struct json *json)
{
    struct inspect_point point;

    inspect_point(job->replica, &point);
    if (point.whole) {
        add_hex_field(json, "digest", point.tree_digest ^ point.session_digest);
    }
}

bool admin_migrate(struct admin_job *job, struct buf *out)
{
    const struct config *config = job->view.config;
    struct json *json = &job->json;
    struct inspect_server server;
    struct migrate_view view;
    bool follows = loop_migrate_view(job->loop, &view);
    bool other =
        !follows && config->sources_count > 0 && !loop_has_migrated(job->loop);

    (void)out;
    inspect_server(job->replica, &server);
    json_text(json, "stage",
              follows                        ? view.stage
              : other                        ? "other"
              : loop_has_migrated(job->loop) ? "moved"
                                             : "none");
    if (other) {
        json_text(
            json, "reason",
            "its dataDir contains data that was not copied from ZooKeeper: "
            "stop the server, move the data elsewhere, and restart the server");
    }
    json_int(json, "id", (int64_t)server_number(config->my_id));
    json_int(json, "voters",
             job->view.membership->ensemble ? count_voters(job->view.membership)
                                            : 1);
    add_members(job->view.membership, json);
    add_hex_field(json, "zxid", server.zxid);
    add_hex_field(json, "zxid_logged", server.zxid_logged);
    json_int(json, "epoch", server.epoch);
    json_bool(json, "serving", server.serving && !follows);
    add_cluster_id(job, json);
    json_int(json, "attempt", loop_migration_attempt(job->loop));
    json_bool(json, "observer", membership_is_observer(job->view.membership));
    add_zookeeper_servers(config, json);
    if (follows) {
        add_replication_status(&view, json);
        add_digest(job, json);
    }
    return true;
}

bool admin_migrate_order(struct admin_job *job, struct buf *out)
{
    char why[LOOP_WHY_SIZE] = "";

    (void)out;
    if (loop_run_migrate_command(job->loop, job->request->body, why) != 0) {
        job->status = 409;
        (void)snprintf(job->error, sizeof(job->error), "%s", why);
    }
    return true;
}
