/* Checks from this machine that a ZooKeeper server has stopped, and that its
 * migrateFrom line names the machine on which the voter runs. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "io/blocking.h"
#include "proto/address.h"
#include "tools/corral/migrate/migrate.h"

/* The timeout for an address that may be unreachable from this machine. It is
 * short, because no ensemble is serving clients in the meantime. */
#define MOVED_CONNECT_MS 250

static size_t resolve(const char *host, uint16_t port,
                      struct host_address addresses[HOST_ADDRESSES_MAX])
{
    struct host_name name = {.name = (char *)(uintptr_t)host, .port = port};
    int error;

    return hosts_resolve(&name, AF_UNSPEC, addresses, HOST_ADDRESSES_MAX,
                         &error);
}

/* Returns 0 if an address accepts a connection, ECONNREFUSED if all of them
 * refuse it, and another errno value otherwise. */
static int probe(const struct host_address *addresses, size_t count,
                 int timeout_ms)
{
    int result = count > 0 ? ECONNREFUSED : EHOSTUNREACH;

    for (size_t i = 0; i < count && result == ECONNREFUSED; i++) {
        result =
            blocking_probe(&addresses[i].addr, addresses[i].len, timeout_ms);
    }
    return result;
}

bool migration_host_is_down(const struct zookeeper_host *host, int timeout_ms)
{
    struct host_address addresses[HOST_ADDRESSES_MAX];
    size_t count = resolve(host->name, host->election_port, addresses);

    return probe(addresses, count, timeout_ms) == ECONNREFUSED;
}

/* Returns true if ZooKeeper knows the host's server by another address. That
 * alone proves nothing, because ZooKeeper may use addresses that are valid only
 * on its own machine or in a container network. */
static bool has_other_address(const struct zookeeper_voter *voter,
                              const struct zookeeper_host *host)
{
    return voter->id == host->id &&
           (voter->election_port != host->election_port ||
            strcmp(voter->host, host->name) != 0) &&
           (!address_host_is_local(voter->host) ||
            address_host_is_local(host->name));
}

static void resolve_other_address(struct migration *migration, size_t index)
{
    struct zookeeper_host *host = &migration->hosts[index];
    const struct zookeeper_config *config;
    size_t cursor = 0;

    while ((config = migration_next_config(migration, &cursor)) != NULL) {
        for (size_t i = 0; i < config->count; i++) {
            const struct zookeeper_voter *voter = &config->voters[i];

            if (has_other_address(voter, host)) {
                (void)snprintf(host->other.text, sizeof(host->other.text),
                               "%.120s:%u", voter->host,
                               (unsigned)voter->election_port);
                host->other.count = resolve(voter->host, voter->election_port,
                                            host->other.addresses);
                return;
            }
        }
    }
}

void migration_resolve_other_addresses(struct migration *migration)
{
    migration_run_parallel(migration, migration->hosts_count,
                           resolve_other_address);
}

/* Returns true if the host lacks transactions that all Corral servers have, as
 * does a machine from which the voter has moved away. */
static bool is_outdated(const struct migration *migration,
                        const struct zookeeper_log *log)
{
    return migration->known != UINT64_MAX && log->last < migration->known &&
           zxid_make(log->epoch, 0) < migration->known;
}

static void find_moved_voter(struct migration *migration, size_t index)
{
    struct zookeeper_host *host = &migration->hosts[index];

    if (!host->stopped || host->other.text[0] == '\0') {
        return;
    }
    if (probe(host->other.addresses, host->other.count, MOVED_CONNECT_MS) ==
        0) {
        host->stopped = false;
        (void)snprintf(host->why, sizeof(host->why),
                       "this server is running on %s (correct its migrateFrom "
                       "line)",
                       host->other.text);
    } else if (host->reached && is_outdated(migration, &host->log)) {
        host->stopped = false;
        (void)snprintf(host->why, sizeof(host->why),
                       "the data is outdated, and ZooKeeper expects this "
                       "server on %s (check its migrateFrom line)",
                       host->other.text);
    }
}

void migration_find_moved_voters(struct migration *migration)
{
    migration_run_parallel(migration, migration->hosts_count, find_moved_voter);
}
