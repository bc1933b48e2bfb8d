/* Implements "corral migrate", which replaces a ZooKeeper ensemble with the
 * Corral servers that follow it. Each step reports what was done, what comes
 * next, and how to roll back. */
#include "tools/corral/migrate/migrate.h"

#include <inttypes.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include <openssl/evp.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/auth/secure.h"
#include "tools/corral/output.h"

#define COMMAND_SIZE_MAX ((size_t)1024 * 1024)
#define POLL_MS 20
#define READY_EVERY_MS 200
/* how long Corral servers may take to execute a command */
#define DONE_MS 60000

/* ---- Switching over to Corral ---- */

/* Returns true if the server has all transactions up to zxid. A higher zxid
 * with counter 0 is also accepted: it marks the start of an epoch rather than a
 * transaction, and a server reports it after receiving a snapshot at that
 * point. */
static bool has_all_transactions(const struct migration_server *server,
                                 uint64_t zxid)
{
    return server->stage == STAGE_COMPLETE &&
           (server->zxid == zxid ||
            (server->zxid > zxid && zxid_counter(server->zxid) == 0));
}

static bool is_serving(const struct migration_server *server, uint64_t zxid)
{
    (void)zxid;
    return server->stage == STAGE_MOVED && server->serving;
}

static bool has_leader(const struct migration_server *server, uint64_t zxid)
{
    (void)zxid;
    return server->leader != 0;
}

/* Waits until no Corral server sees a ZooKeeper leader. An unreachable leader
 * steps down after syncLimit without followers. Returns false on a timeout. */
static bool wait_until_no_leader(struct migration *migration)
{
    int64_t until_ms = migration_sleep(0) + DONE_MS;

    for (;;) {
        migration_poll_servers(migration);
        if (migration_count_voters(migration, false, has_leader, 0) == 0) {
            return true;
        }
        if (migration_sleep(POLL_MS) > until_ms) {
            return false;
        }
    }
}

/* Returns the log of the stopped server that ZooKeeper would elect as its
 * leader. */
static const struct zookeeper_log *
find_most_recent_log(const struct migration *migration)
{
    const struct zookeeper_log *best = NULL;

    for (size_t i = 0; i < migration->hosts_count; i++) {
        const struct zookeeper_host *host = &migration->hosts[i];
        const struct zookeeper_log *log = &host->log;

        if (migration_host_meets(host, RETIRED_AND_READ) &&
            migration_host_votes(migration, host) &&
            (best == NULL || log->epoch > best->epoch ||
             (log->epoch == best->epoch && log->last > best->last))) {
            best = log;
        }
    }
    return best;
}

/* Sends the remaining transactions to a server, in commands of limited size. */
static bool send_remaining_txns(struct migration *migration,
                                struct migration_server *server,
                                const struct zookeeper_log *log, uint32_t epoch)
{
    struct slice left = buf_bytes(&log->txns);
    bool done = true;

    do {
        struct buf command = {0};

        buf_printf(&command, "append %" PRIu32 "\n", epoch);
        while (left.len > 0 && command.len < COMMAND_SIZE_MAX) {
            size_t size = 4 + (size_t)bytes_load32(left.ptr);

            buf_append(&command, slice_make(left.ptr, size));
            left = slice_after(left, size);
        }
        done = migration_send_command(migration, server, buf_bytes(&command));
        buf_deinit(&command);
    } while (done && left.len > 0);
    return done;
}

/* Identifies the Corral ensemble that replaces ZooKeeper. */
struct ensemble {
    char cluster[33]; /* the cluster ID in hexadecimal */
    uint32_t attempt;
};

/* Tells the servers that still follow ZooKeeper to join the ensemble. If the
 * last argument is true, a majority has already joined, so late servers and
 * servers in other attempts may join too. */
static void send_join_command(struct migration *migration,
                              const struct ensemble *ensemble, bool is_new,
                              bool majority_joined)
{
    char command[128];

    for (size_t i = 0; i < migration->servers_count; i++) {
        struct migration_server *server = &migration->servers[i];

        server->accepted = migration_has_joined(server, 0);
        if (!migration_is_following(server, 0)) {
            continue;
        }
        /* To form a new ensemble, send the zxid from the last poll, which must
         * still be current. To join an existing ensemble, send 0, because that
         * ensemble accepts a server in any state. */
        (void)snprintf(command, sizeof(command),
                       "join %" PRIx64 " %s %" PRIx32 "%s",
                       is_new ? server->zxid : 0, ensemble->cluster,
                       ensemble->attempt, majority_joined ? " most" : "");
        server->accepted =
            migration_send_command(migration, server, slice_from_text(command));
    }
}

static int switch_over_to_corral(struct migration *migration,
                                 const struct ensemble *ensemble, bool is_new)
{
    send_join_command(migration, ensemble, is_new, false);
    if (!migration_wait_for_quorum(migration, is_serving, 0)) {
        for (size_t i = 0; i < migration->servers_count; i++) {
            const struct migration_server *server = &migration->servers[i];

            if (server->why[0] != '\0') {
                migration_print(migration, CLI_RED, "  %s: %s", server->address,
                                server->why);
            }
        }
        return cli_error(migration->cli, CLI_FAILED,
                         "the Corral servers are not serving clients yet; "
                         "check 'corral migrate status' and the server logs, "
                         "then run 'corral migrate finish' again to resume");
    }
    if (migration_count_voters(migration, false, migration_is_following, 0) >
        0) {
        send_join_command(migration, ensemble, false, true);
        (void)migration_wait_for_quorum(migration, is_serving, 0);
    }
    return CLI_OK;
}

/* Derives the cluster ID deterministically, so that two operators who finish
 * the same migration concurrently do not create two separate ensembles. */
static void derive_cluster_id(const struct migration *migration, zxid_t last,
                              struct ensemble *ensemble)
{
    struct buf text = {0};
    uint8_t hash[32];
    unsigned len;

    buf_printf(&text, "corral migrate %" PRIx64, last);
    if (ensemble->attempt != 0) { /* Omit attempt 0, as older releases do. */
        buf_printf(&text, " attempt %" PRIx32, ensemble->attempt);
    }
    for (size_t i = 0; i < migration->hosts_count; i++) {
        buf_printf(&text, " %s:%u", migration->hosts[i].name,
                   (unsigned)migration->hosts[i].quorum_port);
    }
    CHECK(EVP_Digest(text.data, text.len, hash, &len, EVP_sha256(), NULL) == 1);
    for (size_t i = 0; i < 16; i++) {
        (void)snprintf(ensemble->cluster + 2 * i, 3, "%02x", hash[i]);
    }
    buf_deinit(&text);
}

static bool has_final_digest(const struct migration_server *server, zxid_t last)
{
    return server->answered && server->digest != 0 &&
           has_all_transactions(server, last);
}

/* Returns true if all complete copies are equal, and otherwise prints their
 * digests. Before 3.6, ZooKeeper has no digest that would reveal a wrong copy,
 * and does not log enough to replay every fuzzy snapshot exactly. */
static bool check_copies_are_equal(const struct migration *migration,
                                   zxid_t last)
{
    uint64_t digest = 0;
    bool equal = true;

    for (size_t i = 0; i < migration->servers_count; i++) {
        const struct migration_server *server = &migration->servers[i];

        if (has_final_digest(server, last)) {
            equal &= digest == 0 || digest == server->digest;
            digest = server->digest;
        }
    }
    for (size_t i = 0; i < migration->servers_count && !equal; i++) {
        const struct migration_server *server = &migration->servers[i];

        if (has_final_digest(server, last)) {
            migration_print(migration, CLI_RED, "  %s: digest %016" PRIx64,
                            server->address, server->digest);
        }
    }
    return equal;
}

/* Transfers the last transactions from the stopped ZooKeeper servers, and
 * switches over to Corral. */
static int complete_migration(struct migration *migration)
{
    const struct zookeeper_log *best;
    struct ensemble ensemble = {.attempt = migration->attempt};
    uint32_t epoch;

    migration_read_logs(migration);
    migration_find_moved_voters(migration);
    /* The logs may have revealed a reconfiguration. A running server does not
     * count, because it can log a transaction after its log was read. */
    if (!migration_check_quorum(migration, RETIRED)) {
        return migration_roll_back(migration,
                                   "the stopped servers are not a quorum of "
                                   "ZooKeeper's current configuration");
    }
    best = find_most_recent_log(migration);
    if (!migration_check_quorum(migration, RETIRED_AND_READ) || best == NULL) {
        return migration_roll_back(migration,
                                   "cannot read the transaction logs of a "
                                   "quorum of the ZooKeeper servers");
    }
    if (!wait_until_no_leader(migration)) {
        return migration_roll_back(
            migration,
            "a ZooKeeper server that could not be stopped is still the leader");
    }
    epoch = best->epoch > zxid_epoch(best->last) ? best->epoch
                                                 : zxid_epoch(best->last);
    for (size_t i = 0; i < migration->servers_count; i++) {
        struct migration_server *server = &migration->servers[i];

        server->accepted = server->answered &&
                           send_remaining_txns(migration, server, best, epoch);
        if (!server->accepted) {
            migration_print(migration, CLI_RED, "  %s: %s", server->address,
                            server->why);
        }
    }
    if (!migration_wait_for_quorum(migration, has_all_transactions,
                                   best->last)) {
        return migration_roll_back(
            migration, "could not transfer all ZooKeeper transactions to a "
                       "quorum of the Corral servers");
    }
    if (!check_copies_are_equal(migration, best->last)) {
        return migration_roll_back(
            migration, "the Corral servers have different copies of the data "
                       "(stop the servers whose digest is not in the majority, "
                       "empty their dataDir except for myid, and start them)");
    }
    if (migration_find_unfit_server(migration) != NULL) {
        return migration_roll_back(
            migration, "the last transactions made Corral's copy unfit for "
                       "clients (see 'corral migrate status')");
    }
    migration_print(migration, CLI_PLAIN,
                    "The Corral servers have all transactions up to 0x%" PRIx64
                    ". Switching over ...",
                    best->last);
    derive_cluster_id(migration, best->last, &ensemble);
    return switch_over_to_corral(migration, &ensemble, true);
}

/* ---- Commands ---- */

static void warn_about_running_server(const struct migration *migration,
                                      int64_t id, const char *host)
{
    migration_print(migration, CLI_YELLOW,
                    "Could not stop and disable ZooKeeper server %" PRId64
                    " on %s. It cannot commit writes on its own, but may serve "
                    "stale data. Stop it, and rename its dataDir/myid to "
                    "myid.corral.",
                    id, host);
}

/* Reports a successful migration, and lists the servers that need attention. */
static int print_migration_result(const struct migration *migration, int status)
{
    const struct zookeeper_voter *voter;

    if (status != CLI_OK) {
        return status;
    }
    migration_print(
        migration, CLI_GREEN,
        "Done: clients are now served by Corral. Next: remove the migrateFrom "
        "lines from zoo.cfg, and keep the ZooKeeper servers stopped.");
    for (size_t i = 0; i < migration->servers_count; i++) {
        const struct migration_server *server = &migration->servers[i];

        if (!migration_has_joined(server, 0)) {
            migration_print(
                migration, CLI_YELLOW,
                "%s has not joined (%s). Keep its migrateFrom lines, and run "
                "'corral migrate finish' again when it is reachable.",
                server->address,
                server->why[0] != '\0' ? server->why : server->stage_name);
        }
    }
    for (size_t i = 0; i < migration->hosts_count; i++) {
        const struct zookeeper_host *host = &migration->hosts[i];

        if (!migration_host_meets(host, RETIRED)) {
            warn_about_running_server(migration, host->id, host->name);
        }
    }
    for (size_t i = 0; (voter = migration_unlisted_voter(migration, i)) != NULL;
         i++) {
        warn_about_running_server(migration, voter->id, voter->host);
    }
    return CLI_OK;
}

/* Makes servers leave any minority ensemble that a concurrent command created.
 * They follow ZooKeeper again until the next "finish". */
static void leave_minority_ensembles(struct migration *migration,
                                     const struct ensemble *ensemble)
{
    char command[64];

    for (size_t i = 0; i < migration->servers_count; i++) {
        struct migration_server *server = &migration->servers[i];

        if (migration_has_joined(server, 0) &&
            strcmp(server->cluster, ensemble->cluster) != 0) {
            (void)snprintf(command, sizeof(command), "leave %" PRIx32 " %s",
                           ensemble->attempt, server->cluster);
            (void)migration_send_command(migration, server,
                                         slice_from_text(command));
        }
    }
}

/* Completes an earlier "finish" that did not reach all servers. */
static int resume_migration(struct migration *migration,
                            const struct migration_server *joined)
{
    struct ensemble ensemble = {.attempt = joined->attempt};

    (void)snprintf(ensemble.cluster, sizeof(ensemble.cluster), "%s",
                   joined->cluster);
    migration_print(migration, CLI_PLAIN,
                    "Some Corral servers have already switched over; resuming "
                    "with the remaining servers.");
    migration->attempt = joined->attempt;
    if (migration->run != NULL) {
        migration_check_hosts(migration);
        migration_stop_zookeeper(migration);
    }
    for (size_t i = 0; i < migration->hosts_count && migration->run == NULL;
         i++) {
        struct zookeeper_host *host = &migration->hosts[i];

        host->stopped = host->disabled = migration_host_is_down(host, DOWN_MS);
    }
    if (migration_has_taken_over(migration)) {
        leave_minority_ensembles(migration, &ensemble);
    }
    return switch_over_to_corral(migration, &ensemble, false);
}

/* Sets migration->attempt to the attempt in which a quorum of servers follows
 * ZooKeeper. Returns false if there is no such attempt, which happens after a
 * partial "abort". */
static bool find_quorum_attempt(struct migration *migration)
{
    for (size_t i = 0; i < migration->servers_count; i++) {
        migration->attempt = migration->servers[i].attempt;
        if (migration_has_quorum(migration, false, migration_is_in_attempt,
                                 migration->attempt)) {
            return true;
        }
    }
    return false;
}

/* Returns true if a partial switchover can continue, because no server reports
 * another attempt, another ensemble or a ZooKeeper leader. */
static bool can_resume_switchover(const struct migration *migration,
                                  const struct migration_server *joined)
{
    for (size_t i = 0; i < migration->servers_count; i++) {
        const struct migration_server *server = &migration->servers[i];

        if (server->answered &&
            (server->attempt != joined->attempt || server->leader != 0 ||
             (migration_has_joined(server, 0) &&
              strcmp(server->cluster, joined->cluster) != 0))) {
            return false;
        }
    }
    return true;
}

static bool has_synced(const struct migration_server *server, uint64_t wanted)
{
    (void)wanted;
    return server->epoch > 0;
}

/* Returns true if an earlier "finish" stopped ZooKeeper and was then
 * interrupted. Without --run, the state of ZooKeeper is checked later. */
static bool was_finish_interrupted(struct migration *migration)
{
    if (migration->run != NULL) {
        migration_check_hosts(migration);
    }
    return migration_has_quorum(migration, false, has_synced, 0) &&
           (migration->run == NULL ||
            migration_is_host_quorum(migration, DISABLED));
}

/* Returns true if the server is ready to take over from ZooKeeper. */
static bool is_ready(const struct migration_server *server, uint64_t wanted)
{
    (void)wanted;
    return server->stage == STAGE_FOLLOWING || server->stage == STAGE_COMPLETE;
}

/* Abandons a partially completed command by starting a new attempt. */
static int restart_attempt(struct migration *migration)
{
    int64_t until_ms = migration_sleep(0) + DONE_MS, now_ms;

    migration_print(migration, CLI_PLAIN,
                    "An earlier 'finish' or 'abort' did not reach all Corral "
                    "servers; starting a new migration attempt ...");
    if (!migration_begin_attempt(migration)) {
        (void)migration_print_status(migration);
        return cli_error(
            migration->cli, CLI_FAILED,
            "cannot start a new migration attempt on a quorum of the Corral "
            "servers; start the missing servers and run this command again "
            "(the ZooKeeper servers were not changed)");
    }
    do { /* Wait until a quorum follows again, unless ZooKeeper is stopped. */
        now_ms = migration_sleep(READY_EVERY_MS);
        migration_poll_servers(migration);
    } while (!migration_has_quorum(migration, false, is_ready, 0) &&
             !was_finish_interrupted(migration) && now_ms < until_ms);
    return CLI_OK;
}

/* Returns CLI_OK unless a server's copy of the data is unfit for clients. */
static int check_copied_data(const struct migration *migration)
{
    const struct migration_server *server =
        migration_find_unfit_server(migration);

    if (server == NULL) {
        return CLI_OK;
    }
    if (server->differs) {
        return cli_error(migration->cli, CLI_FAILED,
                         "the data on %s differs from ZooKeeper's (see the "
                         "server's log); nothing was changed",
                         server->address);
    }
    return cli_error(migration->cli, CLI_FAILED,
                     "%s: %s; nothing was changed (" TOO_LARGE_REMEDY ")",
                     server->address,
                     server->leader != 0 ? server->reason
                                         : "a znode is too large for clients");
}

static int finish_migration(struct migration *migration)
{
    const struct migration_server *joined =
        migration_find_joined_server(migration);
    int status = CLI_OK;

    if (migration_has_taken_over(migration) ||
        (joined != NULL && can_resume_switchover(migration, joined))) {
        return print_migration_result(migration,
                                      resume_migration(migration, joined));
    }
    if (joined != NULL ||
        (migration_has_quorum(migration, false, migration_is_following, 0) &&
         !find_quorum_attempt(migration))) {
        status = restart_attempt(migration);
    }
    if (status != CLI_OK) {
        return status;
    }
    if (!find_quorum_attempt(migration) ||
        (!migration_has_quorum(migration, false, is_ready, 0) &&
         !was_finish_interrupted(migration))) {
        (void)migration_print_status(migration);
        return cli_error(
            migration->cli, CLI_FAILED,
            "the Corral servers are not ready to take over; nothing was "
            "changed (run this command again when 'corral migrate status' "
            "shows a quorum of the voters in the stage 'following')");
    }
    status = check_copied_data(migration);
    if (status != CLI_OK) {
        return status;
    }
    migration->known = UINT64_MAX;
    for (size_t i = 0; i < migration->servers_count; i++) {
        const struct migration_server *server = &migration->servers[i];

        if (server->answered && server->zxid != 0 &&
            server->zxid < migration->known) {
            migration->known = server->zxid;
        }
    }
    status = migration->run != NULL ? migration_stop_remotely(migration)
                                    : migration_stop_manually(migration);
    return print_migration_result(
        migration, status == CLI_OK ? complete_migration(migration) : status);
}

static int abort_migration(struct migration *migration)
{
    if (migration_has_taken_over(migration)) {
        return cli_error(
            migration->cli, CLI_FAILED,
            "cannot abort: Corral has already taken over and may have accepted "
            "writes (see \"Rolling back to ZooKeeper\" in "
            "docs/operate/migration.md)");
    }
    if (!migration_begin_attempt(migration)) {
        (void)migration_print_status(migration);
        return cli_error(
            migration->cli, CLI_FAILED,
            "cannot abort: too few Corral servers confirmed that the "
            "switchover is canceled; nothing was changed. Start the Corral "
            "servers and run this command again. If they are permanently lost, "
            "make sure that they stay stopped, then rename myid.corral to myid "
            "on each ZooKeeper "
            "server and start it");
    }
    if (migration->run == NULL) {
        migration_print(migration, CLI_PLAIN,
                        "On each ZooKeeper server, rename dataDir/myid.corral "
                        "to myid and start the server. The Corral servers will "
                        "resume following ZooKeeper, or you can stop them.");
        return CLI_OK;
    }
    migration_restart_zookeeper(migration);
    migration_print_failed_hosts(migration, REACHED);
    if (migration_count_hosts(migration, REACHED) <
        migration_count_hosts(migration, LISTED)) {
        return cli_error(
            migration->cli, CLI_FAILED,
            "failed to start some ZooKeeper servers; run this command again");
    }
    migration_print(migration, CLI_GREEN,
                    "The ZooKeeper servers were restarted with their myid "
                    "files restored. The Corral servers will resume following "
                    "ZooKeeper, or you can stop them.");
    return CLI_OK;
}

enum {
    OPTION_RUN = CLI_OPTION_LAST,
    OPTION_STOP,
    OPTION_START,
    OPTION_CONFIG,
    OPTION_COPIES
};

#define RUN_HELP                                       \
    "command that opens a shell on a ZooKeeper host; " \
    "{host} and {id} stand for the host name and server ID"
#define SERVERS_NOTE                                                  \
    "SERVERS lists the HTTP addresses of the Corral servers, "        \
    "as comma-separated HOST:PORT pairs (see 'admin.serverPort' and " \
    "docs/operate/migration.md).\n"
#define EXAMPLE_SERVERS "c1:8090,c2:8090,c3:8090"

static const struct cli_option finish_options[] = {
    {OPTION_RUN, "run", "COMMAND",
     .help = RUN_HELP "\n"
                      "(default: prompt for the manual steps)"},
    {OPTION_STOP, "stop", "COMMAND",
     .help = "command that stops ZooKeeper on its host\n"
             "(default: systemctl stop zookeeper)"},
    {OPTION_START, "start", "COMMAND",
     .help = "command that restarts ZooKeeper if the migration fails\n"
             "(default: systemctl start zookeeper)"},
    {OPTION_CONFIG, "zoo-cfg", "FILE",
     .help = "path of zoo.cfg on the ZooKeeper hosts or, without --run, of a "
             "local copy, which ZooKeeper 3.4 requires\n"
             "(default with --run: /etc/zookeeper/conf/zoo.cfg)"},
    {OPTION_COPIES, "copies", "DIR",
     .help = "without --run, the local directories into which you copy the "
             "stopped ZooKeeper servers' data when prompted; {id} stands for "
             "each server's ID (default: ./zookeeper-{id})"},
    {0}};
static const struct cli_option abort_options[] = {
    {OPTION_RUN, "run", "COMMAND", .help = RUN_HELP},
    {OPTION_START, "start", "COMMAND",
     .help = "command that starts ZooKeeper on its host\n"
             "(default: systemctl start zookeeper)"},
    {OPTION_CONFIG, "zoo-cfg", "FILE",
     .help = "path of zoo.cfg on the ZooKeeper hosts\n"
             "(default: /etc/zookeeper/conf/zoo.cfg)"},
    {OPTION_STOP, "stop", .value = "COMMAND"},
    {OPTION_COPIES, "copies", .value = "DIR"},
    {0}};

static const char *option_or_default(const struct cli_args *args, int id,
                                     const char *usual)
{
    const char *value = cli_opt_value(args, id);

    return value != NULL ? value : usual;
}

static void init_server_list(struct migration *migration)
{
    const struct host_name *names =
        hosts_names(migration->parsed, &migration->servers_count);

    migration->servers =
        MEM_ARRAY(struct migration_server, migration->servers_count + 1);
    for (size_t i = 0; i < migration->servers_count; i++) {
        struct migration_server *server = &migration->servers[i];

        server->name = &names[i];
        (void)snprintf(server->address, sizeof(server->address),
                       strchr(names[i].name, ':') != NULL ? "[%s]:%u" : "%s:%u",
                       names[i].name, (unsigned)names[i].port);
    }
}

static void free_migration(struct migration *migration)
{
    for (size_t i = 0; i < migration->hosts_count; i++) {
        buf_deinit(&migration->hosts[i].log.txns);
        buf_deinit(&migration->hosts[i].config_lines);
    }
    migration_free_configs(migration);
    mem_free(migration->hosts);
    mem_free(migration->servers);
    hosts_destroy(migration->parsed);
    secure_release(migration->secure);
}

static int run_migrate_command(struct cli *cli, const struct cli_args *args)
{
    int (*fn)(struct migration * migration) =
        strcmp(args->name, "migrate status") == 0   ? migration_print_status
        : strcmp(args->name, "migrate finish") == 0 ? finish_migration
                                                    : abort_migration;
    struct corral_options how = security_client_options(&cli->access);
    struct migration migration = {
        .cli = cli,
        .run = cli_opt_value(args, OPTION_RUN),
        .stop =
            option_or_default(args, OPTION_STOP, "systemctl stop zookeeper"),
        .start =
            option_or_default(args, OPTION_START, "systemctl start zookeeper"),
        .config = option_or_default(args, OPTION_CONFIG,
                                    "/etc/zookeeper/conf/zoo.cfg"),
        .config_given = cli_opt_value(args, OPTION_CONFIG) != NULL,
        .copies = option_or_default(args, OPTION_COPIES, "./zookeeper-{id}"),
    };
    uint8_t hash[32];
    const char *why;
    int status;

    if (EVP_Digest("", 0, hash, NULL, EVP_sha256(), NULL) != 1) {
        return cli_error(cli, CLI_FAILED,
                         "SHA256 is not available in OpenSSL on this machine "
                         "(check openssl.cnf)");
    }
    if (hosts_create(args->words[0], &migration.parsed, &why) != 0) {
        return cli_error_about(cli, CLI_USAGE, why, args->words[0]);
    }
    if (secure_create(&how, &migration.secure) != CORRAL_OK) {
        hosts_destroy(migration.parsed);
        return cli_error(cli, CLI_USAGE, "%s", corral_reason());
    }
    init_server_list(&migration);
    status = migration_check_transport(&migration, args->name);
    if (status != CLI_OK) {
        free_migration(&migration);
        return status;
    }
    /* A shell may exit before reading its script. */
    (void)signal(SIGPIPE, SIG_IGN);
    migration_poll_servers(&migration);
    if (migration.hosts == NULL) {
        (void)migration_print_status(&migration);
        status = cli_error(cli, CLI_UNREACHABLE,
                           "no Corral server replied (SERVERS must list the "
                           "HTTP addresses; forward each admin.serverPort "
                           "with 'ssh -L' if it accepts only local "
                           "connections)");
    } else if (migration.hosts_count == 0) {
        status = cli_error(cli, CLI_FAILED,
                           "no migration is configured: the servers' zoo.cfg "
                           "has no migrateFrom.server.N lines");
    } else if (fn != migration_print_status &&
               migration_find_local_host(&migration) != NULL) {
        const struct zookeeper_host *host =
            migration_find_local_host(&migration);

        status = cli_error(cli, CLI_FAILED,
                           "cannot locate ZooKeeper server %" PRId64
                           " because %s is a local address; specify its host "
                           "name in migrateFrom.server.%" PRId64
                           " on at least one Corral server",
                           host->id, host->name, host->id);
    } else {
        status = fn == migration_print_status
                     ? CLI_OK
                     : migration_check_administrator(&migration, args->name);
        status = status == CLI_OK ? fn(&migration) : status;
    }
    free_migration(&migration);
    return status;
}

const struct cli_command cli_migrate_commands[] = {
    {"migrate status", "SERVERS",
     "Show the progress of a migration from ZooKeeper.", NULL, 1, 1,
     run_migrate_command, CLI_OWN_SERVERS,
     .example = "migrate status " EXAMPLE_SERVERS, .notes = SERVERS_NOTE},
    {"migrate finish",
     "SERVERS [--run 'ssh {host} sh'] [--stop COMMAND]\n"
     "       [--start COMMAND] [--zoo-cfg FILE] [--copies DIR]",
     "Stop ZooKeeper and switch over to Corral.", finish_options, 1, 1,
     run_migrate_command, CLI_OWN_SERVERS,
     .example = "migrate finish " EXAMPLE_SERVERS " --run 'ssh root@{host} sh'",
     .notes = SERVERS_NOTE},
    {"migrate abort",
     "SERVERS [--run 'ssh {host} sh'] [--start COMMAND]\n"
     "       [--zoo-cfg FILE]",
     "Cancel a migration before Corral has taken over.", abort_options, 1, 1,
     run_migrate_command, CLI_OWN_SERVERS,
     .example = "migrate abort " EXAMPLE_SERVERS " --run 'ssh root@{host} sh'",
     .notes = SERVERS_NOTE "--stop and --copies are accepted for symmetry with "
                           "'migrate finish', but\n"
                           "have no effect.\n"},
    {0}};
