/* Prints the output of "corral migrate status" as a table or as JSON. */
#include <inttypes.h>
#include <stdio.h>

#include "tools/corral/migrate/migrate.h"
#include "tools/corral/output.h"

static void print_server_row(const struct migration *migration,
                             const struct migration_server *server)
{
    char zxid[32] = "-", checked[32] = "-", line[1024];
    bool bad = !server->answered || server->differs || server->too_large ||
               server->stage == STAGE_LOOKING || server->stage == STAGE_OTHER;

    if (server->answered) {
        (void)snprintf(zxid, sizeof(zxid), "0x%" PRIx64, server->zxid);
    }
    if (server->differs) {
        (void)snprintf(checked, sizeof(checked), "DIFFERS");
    } else if (server->zxid_checked != 0) {
        (void)snprintf(checked, sizeof(checked), "0x%" PRIx64,
                       server->zxid_checked);
    }
    (void)snprintf(
        line, sizeof(line), "%-24s %-10s %-14s %-14s %s%s", server->address,
        server->answered ? server->stage_name : "-", zxid, checked,
        !server->answered   ? server->why
        : server->reason[0] ? server->reason
        : server->source[0] ? "from "
                            : "",
        server->answered && server->reason[0] == '\0' ? server->source : "");
    cli_println(migration->cli, bad ? CLI_RED : CLI_PLAIN, line);
}

static void print_status_json(const struct migration *migration)
{
    struct json json = cli_json_begin(NULL, NULL);

    json_open(&json, "servers", '[');
    for (size_t i = 0; i < migration->servers_count; i++) {
        const struct migration_server *server = &migration->servers[i];

        json_open(&json, NULL, '{');
        json_text(&json, "server", server->address);
        json_text(&json, "stage", server->stage_name);
        json_hex(&json, "zxid", (int64_t)server->zxid);
        json_hex(&json, "checked", (int64_t)server->zxid_checked);
        json_bool(&json, "differs", server->differs);
        json_bool(&json, "too_large", server->too_large);
        json_text(&json, "reason",
                  server->answered ? server->reason : server->why);
        json_close(&json, '}');
    }
    json_close(&json, ']');
    cli_print_json(&json);
}

static void print_status_table(const struct migration *migration)
{
    migration_print(migration, CLI_DIM, "%-24s %-10s %-14s %-14s %s", "SERVER",
                    "STAGE", "ZXID", "CHECKED", "ZOOKEEPER");
    for (size_t i = 0; i < migration->servers_count; i++) {
        print_server_row(migration, &migration->servers[i]);
    }
}

static size_t count_servers_in_stage(const struct migration *migration,
                                     enum migration_stage stage)
{
    size_t count = 0;

    for (size_t i = 0; i < migration->servers_count; i++) {
        const struct migration_server *server = &migration->servers[i];

        count += server->answered && server->stage == stage ? 1 : 0;
    }
    return count;
}

static bool is_following(const struct migration_server *server, uint64_t wanted)
{
    (void)wanted;
    return server->stage == STAGE_FOLLOWING;
}

const struct migration_server *
migration_find_unfit_server(const struct migration *migration)
{
    for (size_t i = 0; i < migration->servers_count; i++) {
        const struct migration_server *server = &migration->servers[i];

        if (server->answered && (server->differs || server->too_large)) {
            return server;
        }
    }
    return NULL;
}

int migration_print_status(struct migration *migration)
{
    const struct migration_server *joined =
        migration_find_joined_server(migration);
    const struct migration_server *unfit =
        migration_find_unfit_server(migration);

    if (migration->cli->json) {
        print_status_json(migration);
    } else {
        print_status_table(migration);
    }
    if (migration_has_taken_over(migration)) {
        migration_print(
            migration, CLI_PLAIN, "%s",
            count_servers_in_stage(migration, STAGE_MOVED) ==
                    migration->servers_count
                ? "All Corral servers have taken over from ZooKeeper. Next: "
                  "remove the migrateFrom lines from their zoo.cfg."
                : "Some Corral servers have taken over from ZooKeeper. Next: "
                  "run 'corral migrate finish' to switch over the rest.");
        return CLI_OK;
    }
    if (joined != NULL) {
        migration_print(
            migration, CLI_PLAIN,
            "%s was told to take over, but a quorum has not confirmed the "
            "switchover. Next: run 'corral migrate finish' to resume, or "
            "'corral migrate abort' to return to ZooKeeper.",
            joined->address);
        return CLI_FAILED;
    }
    if (migration_has_quorum(migration, false, is_following, 0)) {
        migration_print(
            migration, CLI_PLAIN,
            "The Corral servers are following ZooKeeper, which still serves "
            "all clients. Next: %s. To cancel, stop "
            "the Corral servers; ZooKeeper is not affected.",
            unfit == NULL    ? "run 'corral migrate finish'"
            : unfit->differs ? "read the log of the server whose data differs"
                             : TOO_LARGE_REMEDY);
        return CLI_OK;
    }
    migration_print(migration, CLI_PLAIN,
                    "Not enough Corral servers are following ZooKeeper yet; "
                    "check their logs.");
    return CLI_FAILED;
}
