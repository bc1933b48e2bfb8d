/* Implements the commands that describe the ensemble: leader, observers,
 * voting_view, zabstate and last_snapshot. */
#include <inttypes.h>
#include <stdio.h>

#include "base/check.h"
#include "proto/server_id.h"
#include "server/admin/admin_internal.h"
#include "server/config/config.h"
#include "server/membership/membership.h"

#define ADDRESS_SIZE 300
/* ZooKeeper reports this for a value that is not available yet. Corral also
 * uses it for values that it does not track. */
#define UNKNOWN (-1)

bool admin_leader(struct admin_job *job, struct buf *out)
{
    const struct server_line *line;
    struct inspect_server server;

    (void)out;
    admin_inspect_server(job, &server);
    line = membership_find(job->view.membership, server.leader_id);
    if (server.standalone || line == NULL) {
        (void)snprintf(job->error, sizeof(job->error),
                       "server is not initialized");
        return true;
    }
    json_bool(&job->json, "is_leader", server.role == ZAB_LEADING);
    json_int(&job->json, "leader_id", (int64_t)server_number(server.leader_id));
    json_text(&job->json, "leader_ip", line->host);
    return true;
}

/* Formats an address as "10.0.0.1:2888" or "[::1]:2888", and returns text. */
static const char *address_text(const char *host, uint16_t port,
                                char text[ADDRESS_SIZE])
{
    bool six = strchr(host, ':') != NULL;

    (void)snprintf(text, ADDRESS_SIZE, six ? "[%s]:%u" : "%s:%u", host, port);
    return text;
}

static void add_single_item_array(struct json *json, const char *key,
                                  const char *text)
{
    json_open(json, key, '[');
    json_text(json, NULL, text);
    json_close(json, ']');
}

static const char *client_address_text(const struct server_line *line,
                                       char text[ADDRESS_SIZE])
{
    if (line->client_port == 0) {
        return "";
    }
    return address_text(line->client_host != NULL ? line->client_host
                                                  : "0.0.0.0",
                        line->client_port, text);
}

static void add_voter(struct json *json, const struct server_line *line)
{
    char text[ADDRESS_SIZE], id[32];

    (void)snprintf(id, sizeof(id), "%" PRIu64, server_number(line->id));
    json_open(json, id, '{');
    add_single_item_array(json, "server_addresses",
                          address_text(line->host, line->quorum_port, text));
    add_single_item_array(json, "election_addresses",
                          address_text(line->host, line->election_port, text));
    json_text(json, "client_address", client_address_text(line, text));
    json_text(json, "learner_type", "participant");
    json_close(json, '}');
}

bool admin_voting_view(struct admin_job *job, struct buf *out)
{
    const struct membership *membership = job->view.membership;

    (void)out;
    json_open(&job->json, "current_config", '{');
    for (size_t i = 0; membership->ensemble && i < membership->servers_count;
         i++) {
        if (!membership->servers[i].observer) {
            add_voter(&job->json, &membership->servers[i]);
        }
    }
    json_close(&job->json, '}');
    return true;
}

static void add_observer(struct admin_job *job, size_t index,
                         const struct inspect_learner *learner)
{
    struct json *json = &job->json;
    struct net_peer_info info;
    uint64_t unsent = 0;

    if (!loop_peer_info(job->loop, index, &info)) {
        return;
    }
    for (int link = 0; link < PEER_LINKS_COUNT; link++) {
        unsent += info.unsent[link];
    }
    json_open(json, NULL, '{');
    json_text(json, "remote_socket_address", info.address);
    json_int(json, "sid", (int64_t)server_number(learner->id));
    json_int(json, "established", UNKNOWN);
    json_int(json, "queued_packets", UNKNOWN);
    json_int(json, "queued_packets_size", (int64_t)unsent);
    json_int(json, "packets_received", UNKNOWN);
    json_int(json, "packets_sent", UNKNOWN);
    json_int(json, "requests", UNKNOWN);
    json_int(json, "last_zxid", (int64_t)learner->acked);
    json_close(json, '}');
}

bool admin_observers(struct admin_job *job, struct buf *out)
{
    struct inspect_server server;
    struct inspect_learner learner;

    (void)out;
    admin_inspect_server(job, &server);
    json_int(&job->json, "synced_observers", server.synced_observers);
    json_open(&job->json, "observers", '[');
    for (size_t i = 0; i < server.members; i++) {
        if (inspect_learner(job->replica, i, &learner) && !learner.voter &&
            learner.synced) {
            add_observer(job, i, &learner);
        }
    }
    json_close(&job->json, ']');
    return true;
}

/* Does nothing, because Corral keeps none of the per-observer statistics that
 * ZooKeeper resets. */
bool admin_reset_observer_stats(struct admin_job *job, struct buf *out)
{
    (void)job;
    (void)out;
    return true;
}

/* Maps the server's ZAB phase to one of ZooKeeper's four state names. */
static const char *zab_state(const struct inspect_server *server)
{
    switch (server->phase) {
        case ZAB_PHASE_CONNECTING:
        case ZAB_PHASE_PROMISING:
        case ZAB_PHASE_DISCOVERY:
            return "discovery";
        case ZAB_PHASE_SYNCING:
        case ZAB_PHASE_SYNC:
            return "synchronization";
        case ZAB_PHASE_FOLLOWING:
        case ZAB_PHASE_LEADING:
        case ZAB_PHASE_DRAINING:
            return "broadcast";
        default:
            return "election";
    }
}

static void add_address(struct json *json, const char *key, const char *host,
                        uint16_t port)
{
    char text[ADDRESS_SIZE];

    json_open(json, key, '{');
    json_bool(json, "empty", false);
    add_single_item_array(json, "all_addresses",
                          address_text(host, port, text));
    json_open(json, "all_ports", '[');
    json_int(json, NULL, port);
    json_close(json, ']');
    add_single_item_array(json, "all_host_strings", host);
    json_text(json, "one", address_text(host, port, text));
    json_close(json, '}');
}

static void add_own_addresses(struct admin_job *job,
                              const struct inspect_server *server)
{
    const struct config *config = job->view.config;
    const struct server_line *self = membership_own_line(job->view.membership);
    struct json *json = &job->json;
    char text[ADDRESS_SIZE];

    json_int(json, "myid", (int64_t)server_number(config->my_id));
    json_bool(json, "is_leader", server->role == ZAB_LEADING);
    if (self != NULL) {
        add_address(json, "quorum_address", self->host, self->quorum_port);
        add_address(json, "election_address", self->host, self->election_port);
        json_text(json, "client_address",
                  self->client_port != 0 ? client_address_text(self, text)
                                         : NULL);
    }
}

bool admin_zab_state(struct admin_job *job, struct buf *out)
{
    const struct server_line *self = membership_own_line(job->view.membership);
    struct inspect_server server;
    struct json *json = &job->json;
    char zxid[32];

    (void)out;
    admin_inspect_server(job, &server);
    if (server.standalone) {
        json_bool(json, "voting", false);
        json_text(json, "zabstate", "");
        return true;
    }
    add_own_addresses(job, &server);
    json_bool(json, "voting", self != NULL && !self->observer);
    (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, (uint64_t)server.zxid);
    json_text(json, "last_zxid", zxid);
    json_int(json, "zab_epoch", zxid_epoch(server.zxid));
    json_int(json, "zab_counter", (int64_t)zxid_counter(server.zxid));
    json_text(json, "zabstate", zab_state(&server));
    return true;
}

/* Reports the latest checkpoint, which is Corral's equivalent of a snapshot. */
bool admin_last_snapshot(struct admin_job *job, struct buf *out)
{
    struct inspect_server server;
    char zxid[32];

    (void)out;
    admin_inspect_server(job, &server);
    (void)snprintf(zxid, sizeof(zxid), "%" PRIx64,
                   (uint64_t)server.checkpoint_zxid);
    json_text(&job->json, "zxid", zxid);
    json_int(&job->json, "timestamp",
             server.checkpoint_wall_ms == 0 ? UNKNOWN
                                            : server.checkpoint_wall_ms / 1000);
    return true;
}
