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
                host->name, host->why[0] != '\0' ? host->why : "out of reach");
        }
    }
}

/* Rolls back after a failure. Starts a new attempt before ZooKeeper is
 * restarted, so that the two ensembles can never both serve clients. */
int migration_roll_back(struct migration *migration, const char *why)
{
    if (!migration_begin_attempt(migration)) {
        return cli_error(migration->cli, CLI_FAILED,
                         "%s, and no majority of Corral's servers says that it "
                         "will not take over: ZooKeeper's servers stay as they "
                         "are. Next: start Corral's, then 'corral migrate "
                         "finish' or 'corral migrate abort'",
                         why);
    }
    if (migration->run != NULL) {
        migration_restart_zookeeper(migration);
        migration_print_failed_hosts(migration, REACHED);
        return cli_error(migration->cli, CLI_FAILED,
                         migration_is_host_majority(migration, REACHED)
                             ? "%s; ZooKeeper's servers were started again, "
                               "and Corral's go on following"
                             : "%s; no majority of ZooKeeper's servers could "
                               "be started again: 'corral migrate abort' "
                               "tries it once more",
                         why);
    }
    return cli_error(migration->cli, CLI_FAILED,
                     "%s. To go back: rename myid.corral to myid, start "
                     "ZooKeeper's servers; Corral's go on following",
                     why);
}

int migration_stop_remotely(struct migration *migration)
{
    int64_t began_ms;

    migration_check_hosts(migration);
    if (!migration_is_host_majority(migration, REACHED)) {
        migration_print_failed_hosts(migration, REACHED);
        return cli_error(migration->cli, CLI_FAILED,
                         "--run reaches no majority of ZooKeeper's servers; "
                         "nothing was changed");
    }
    migration_print(migration, CLI_PLAIN,
                    "Reading ZooKeeper's logs while it runs ...");
    migration_read_logs(migration);
    if (!migration_is_host_majority(migration, REACHED)) {
        migration_print_failed_hosts(migration, REACHED);
        return cli_error(migration->cli, CLI_FAILED,
                         "no majority of ZooKeeper's logs can be read; nothing "
                         "was changed");
    }
    migration_print(migration, CLI_PLAIN, "Stopping ZooKeeper's servers ...");
    began_ms = migration_sleep(0);
    migration_stop_zookeeper(migration);
    if (!migration_is_host_majority(migration, DISABLED)) {
        migration_print_failed_hosts(migration, DISABLED);
        return migration_roll_back(
            migration, "no majority of ZooKeeper's servers has stopped");
    }
    migration_print(
        migration, CLI_PLAIN,
        "%zu of %zu are stopped and cannot start again: their myid is now in "
        "myid.corral (%" PRId64 " ms).",
        migration_count_hosts(migration, DISABLED),
        migration_count_voting_hosts(migration), migration_sleep(0) - began_ms);
    return CLI_OK;
}

/* Waits for the operator to press Enter. Returns false at the end of input. */
static bool wait_for_enter(const struct migration *migration)
{
    int c;

    migration_print(migration, CLI_YELLOW,
                    "Then press Enter. (Ctrl-C: give up.)");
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
        (void)snprintf(host->why, sizeof(host->why), "%s",
                       !host->stopped   ? "it is not known to be stopped"
                       : !host->reached ? "there is no copy of its data"
                                        : "its copy has a myid: rename that "
                                          "on its machine first");
        host->disabled = host->disabled && host->stopped;
    }
    migration_print_failed_hosts(migration, DISABLED);
    return migration_is_host_majority(migration, DISABLED);
}

int migration_stop_manually(struct migration *migration)
{
    migration_print(migration, CLI_PLAIN, "1. Stop ZooKeeper's servers:");
    for (size_t i = 0; i < migration->hosts_count; i++) {
        migration_print(migration, CLI_PLAIN, "     server %" PRId64 " on %s",
                        migration->hosts[i].id, migration->hosts[i].name);
    }
    migration_print(
        migration, CLI_PLAIN,
        "2. On each rename dataDir/myid to myid.corral: then it cannot start "
        "again.");
    migration_print(
        migration, CLI_PLAIN,
        "3. Copy its dataDir, and what is in its dataLogDir if it has one, to "
        "%s here; {id} is the server's number.",
        migration->copies);
    do {
        if (!wait_for_enter(migration)) {
            return migration_roll_back(migration, "nobody confirms it");
        }
    } while (!verify_manual_stop(migration));
    return CLI_OK;
}
