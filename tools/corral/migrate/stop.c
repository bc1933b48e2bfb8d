/* Stops and disables the ZooKeeper servers before the switchover, either by
 * running commands or by instructing the operator, and rolls back on failure.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tools/corral/migrate/migrate.h"

static bool host_meets_condition(const struct zookeeper_host *host,
                                 enum host_condition what)
{
    return what == REACHED ? host->reached : host->disabled && host->stopped;
}

size_t migration_count_hosts(const struct migration *migration,
                             enum host_condition what)
{
    size_t count = 0;

    for (size_t i = 0; i < migration->hosts_count; i++) {
        count += !migration->hosts[i].observer &&
                 host_meets_condition(&migration->hosts[i], what);
    }
    return count;
}

size_t migration_count_voting_hosts(const struct migration *migration)
{
    size_t count = 0;

    for (size_t i = 0; i < migration->hosts_count; i++) {
        count += migration->hosts[i].observer ? 0 : 1;
    }
    return count;
}

bool migration_is_host_majority(const struct migration *migration,
                                enum host_condition what)
{
    return migration_count_hosts(migration, what) * 2 >
           migration_count_voting_hosts(migration);
}

void migration_print_failed_hosts(const struct migration *migration,
                                  enum host_condition what)
{
    for (size_t i = 0; i < migration->hosts_count; i++) {
        const struct zookeeper_host *host = &migration->hosts[i];

        if (!host_meets_condition(host, what)) {
            migration_print(
                migration, CLI_RED, "  server %" PRId64 " on %s: %s", host->id,
                host->name, host->why[0] != '\0' ? host->why : "unreachable");
        }
    }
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
            migration_is_host_majority(migration, REACHED)
                ? "%s; the ZooKeeper servers were restarted, and the Corral "
                  "servers continue to follow them"
                : "%s; failed to restart a majority of the ZooKeeper servers "
                  "(run 'corral migrate abort' to retry)",
            why);
    }
    return cli_error(
        migration->cli, CLI_FAILED,
        "%s. To roll back, rename myid.corral to myid on each ZooKeeper server "
        "and start it; the Corral servers continue to follow ZooKeeper",
        why);
}

int migration_stop_remotely(struct migration *migration)
{
    int64_t began_ms;

    migration_check_hosts(migration);
    if (!migration_is_host_majority(migration, REACHED)) {
        migration_print_failed_hosts(migration, REACHED);
        return cli_error(migration->cli, CLI_FAILED,
                         "cannot reach a majority of the ZooKeeper servers "
                         "with --run; nothing was changed");
    }
    migration_print(
        migration, CLI_PLAIN,
        "Reading the transaction logs while ZooKeeper is running ...");
    migration_read_logs(migration);
    if (!migration_is_host_majority(migration, REACHED)) {
        migration_print_failed_hosts(migration, REACHED);
        return cli_error(migration->cli, CLI_FAILED,
                         "cannot read the transaction logs of a majority of "
                         "the ZooKeeper servers; nothing was changed");
    }
    migration_print(migration, CLI_PLAIN, "Stopping the ZooKeeper servers ...");
    began_ms = migration_sleep(0);
    migration_stop_zookeeper(migration);
    if (!migration_is_host_majority(migration, DISABLED)) {
        migration_print_failed_hosts(migration, DISABLED);
        return migration_roll_back(
            migration, "failed to stop a majority of the ZooKeeper servers");
    }
    migration_print(migration, CLI_PLAIN,
                    "Stopped %zu of %zu ZooKeeper servers, and renamed myid to "
                    "myid.corral to prevent a restart (%" PRId64 " ms).",
                    migration_count_hosts(migration, DISABLED),
                    migration_count_voting_hosts(migration),
                    migration_sleep(0) - began_ms);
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

/* Returns true if the operator has stopped, disabled and copied a majority of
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
    migration_print_failed_hosts(migration, DISABLED);
    return migration_is_host_majority(migration, DISABLED);
}

int migration_stop_manually(struct migration *migration)
{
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
