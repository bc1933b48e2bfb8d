/* Stops and disables the ZooKeeper servers before the switchover, either by
 * running commands or by instructing the operator, and rolls back on failure.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tools/corral/migrate/migrate.h"

void migration_print_failed_hosts(const struct migration *migration,
                                  enum host_condition what)
{
    for (size_t i = 0; i < migration->hosts_count; i++) {
        const struct zookeeper_host *host = &migration->hosts[i];

        if (!migration_host_meets(host, what)) {
            migration_print(
                migration, CLI_RED, "  server %" PRId64 " on %s: %s", host->id,
                host->name, host->why[0] != '\0' ? host->why : "unreachable");
        }
    }
}

bool migration_check_quorum(const struct migration *migration,
                            enum host_condition what)
{
    const struct zookeeper_config *config;
    const struct zookeeper_voter *voter;
    size_t cursor = 0;

    if (migration_is_host_quorum(migration, what)) {
        return true;
    }
    migration_print_failed_hosts(migration, what);
    for (size_t i = 0; (voter = migration_unlisted_voter(migration, i)) != NULL;
         i++) {
        migration_print(migration, CLI_RED,
                        "  server %" PRId64 " on %s: this voter has no "
                        "migrateFrom line (add the line on every Corral "
                        "server, and restart them)",
                        voter->id, voter->host);
    }
    while ((config = migration_next_config(migration, &cursor)) != NULL) {
        if (config->invalid_key.len > 0) {
            migration_print(migration, CLI_RED,
                            "  cannot parse %.*s in ZooKeeper's configuration",
                            (int)config->invalid_key.len,
                            (const char *)config->invalid_key.ptr);
        }
    }
    return false;
}

/* Rolls back after a failure. Starts a new attempt before ZooKeeper is
 * restarted, so that the two ensembles can never both serve clients. */
int migration_roll_back(struct migration *migration, const char *why)
{
    if (!migration_begin_attempt(migration)) {
        return cli_error(
            migration->cli, CLI_FAILED,
            "%s. Cannot roll back: too few Corral servers confirmed that the "
            "switchover is canceled, so the ZooKeeper servers were not "
            "restarted. Start the Corral servers, then run 'corral migrate "
            "finish' to switch to Corral, or 'corral migrate abort' to return "
            "to ZooKeeper",
            why);
    }
    if (migration->run != NULL) {
        migration_restart_zookeeper(migration);
        migration_print_failed_hosts(migration, REACHED);
        return cli_error(
            migration->cli, CLI_FAILED,
            migration_is_host_quorum(migration, REACHED)
                ? "%s; the ZooKeeper servers were restarted, and the Corral "
                  "servers continue to follow them"
                : "%s; failed to restart a quorum of the ZooKeeper servers "
                  "(run 'corral migrate abort' to retry)",
            why);
    }
    return cli_error(
        migration->cli, CLI_FAILED,
        "%s. To roll back, rename myid.corral to myid on each ZooKeeper server "
        "and start it; the Corral servers continue to follow ZooKeeper",
        why);
}

static int report_unknown_voters(const struct migration *migration)
{
    return cli_error(
        migration->cli, CLI_FAILED,
        "cannot determine ZooKeeper's voters; nothing was changed (pass %s to "
        "--zoo-cfg, with ZooKeeper's current server.N, group.N and weight.N "
        "lines)",
        migration->run != NULL ? "a file on the ZooKeeper hosts"
                               : "a local copy of ZooKeeper's zoo.cfg");
}

static size_t count_voters(const struct migration *migration)
{
    size_t unlisted = 0;

    while (migration_unlisted_voter(migration, unlisted) != NULL) {
        unlisted++;
    }
    return migration_count_hosts(migration, LISTED) + unlisted;
}

int migration_stop_remotely(struct migration *migration)
{
    int64_t began_ms;

    migration_check_hosts(migration);
    if (!migration_check_quorum(migration, REACHED)) {
        return cli_error(migration->cli, CLI_FAILED,
                         "cannot reach a quorum of the ZooKeeper servers "
                         "with --run; nothing was changed");
    }
    if (!migration_knows_voters(migration)) {
        return report_unknown_voters(migration);
    }
    migration_print(
        migration, CLI_PLAIN,
        "Reading the transaction logs while ZooKeeper is running ...");
    migration_read_logs(migration);
    if (!migration_check_quorum(migration, REACHED)) {
        return cli_error(migration->cli, CLI_FAILED,
                         "cannot read the transaction logs of a quorum of "
                         "the ZooKeeper servers; nothing was changed");
    }
    migration_resolve_other_addresses(migration);
    migration_print(migration, CLI_PLAIN, "Stopping the ZooKeeper servers ...");
    began_ms = migration_sleep(0);
    migration_stop_zookeeper(migration);
    if (!migration_check_quorum(migration, RETIRED)) {
        return migration_roll_back(
            migration, "failed to stop a quorum of the ZooKeeper servers");
    }
    migration_print(migration, CLI_PLAIN,
                    "Stopped %zu of %zu ZooKeeper servers, and renamed myid to "
                    "myid.corral to prevent a restart (%" PRId64 " ms).",
                    migration_count_hosts(migration, RETIRED),
                    count_voters(migration), migration_sleep(0) - began_ms);
    return CLI_OK;
}

/* Waits for the operator to press Enter. Returns false at the end of input. */
static bool wait_for_enter(const struct migration *migration)
{
    int c;

    migration_print(migration, CLI_YELLOW,
                    "Then press Enter to continue, or Ctrl-C to cancel.");
    do {
        c = getchar();
    } while (c != '\n' && c != EOF);
    return c == '\n';
}

/* Returns true if the operator has stopped, disabled and copied a quorum of
 * the ZooKeeper servers. */
static bool verify_manual_stop(struct migration *migration)
{
    migration_check_hosts(migration);
    for (size_t i = 0; i < migration->hosts_count; i++) {
        struct zookeeper_host *host = &migration->hosts[i];

        host->stopped = migration_host_is_down(host, DOWN_MS);
        (void)snprintf(
            host->why, sizeof(host->why), "%s",
            !host->stopped   ? "cannot confirm that the server is stopped"
            : !host->reached ? "no copy of the server's data was found"
                             : "the copy still contains myid; rename that file "
                               "on the ZooKeeper host first");
        host->disabled = host->disabled && host->stopped;
    }
    if (!migration_check_quorum(migration, RETIRED)) {
        return false;
    }
    migration_print_failed_hosts(migration, RETIRED);
    return true;
}

int migration_stop_manually(struct migration *migration)
{
    if (migration->config_given) {
        migration_read_local_configs(migration);
    }
    if (!migration_knows_voters(migration)) {
        return report_unknown_voters(migration);
    }
    if (!migration_check_quorum(migration, LISTED)) {
        return cli_error(migration->cli, CLI_FAILED,
                         "the migrateFrom lines do not name a quorum of the "
                         "ZooKeeper servers; nothing was changed");
    }
    migration_resolve_other_addresses(migration);
    migration_print(migration, CLI_PLAIN, "1. Stop the ZooKeeper servers:");
    for (size_t i = 0; i < migration->hosts_count; i++) {
        migration_print(migration, CLI_PLAIN, "     server %" PRId64 " on %s",
                        migration->hosts[i].id, migration->hosts[i].name);
    }
    migration_print(migration, CLI_PLAIN,
                    "2. On each server, rename dataDir/myid to myid.corral to "
                    "prevent a restart.");
    migration_print(
        migration, CLI_PLAIN,
        "3. Copy the contents of each server's dataDir and dataLogDir (if set) "
        "to %s on this machine, where {id} is the server ID.",
        migration->copies);
    do {
        if (!wait_for_enter(migration)) {
            return migration_roll_back(
                migration, "canceled at the prompt for the manual steps");
        }
    } while (!verify_manual_stop(migration));
    return CLI_OK;
}
