/* Implements corrald --new-ensemble: opens the data, shows the plan
 * (new_ensemble_plan.c) to the operator, and executes it once it is
 * confirmed. */
#include "server/maintenance/new_ensemble.h"

#include <inttypes.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "io/blocking.h"
#include "io/resolver.h"
#include "proto/members_text.h"
#include "proto/record.h"
#include "proto/server_id.h"
#include "proto/txn.h"
#include "server/config/config.h"
#include "server/import/as_owner.h"
#include "server/import/import.h"
#include "server/maintenance/new_ensemble_plan.h"
#include "server/maintenance/own_data.h"
#include "store/store.h"

enum { CONNECT_TIMEOUT_MS = 1000 };

struct recovery_run {
    const struct config *config;
    const struct new_ensemble_options *options;
    struct store *store;
    struct new_ensemble_plan plan;
    size_t running_count;
};

static int report_failure(const char *why)
{
    (void)fflush(stdout);
    (void)fprintf(stderr, "corrald: cannot create a new ensemble: %s\n", why);
    return ERR_INVALID;
}

/* ---- reading the existing data ---- */

static int open_existing_store(struct recovery_run *recovery)
{
    const struct config *config = recovery->config;
    const struct store_options options = {
        .data_dir = config->data_dir,
        .log_dir = config->log_dir,
        .segment_size = config->segment_size,
        .reserve_size = config->disk_reserve,
        .sync = true,
        .accept_outdated_log = true,
        .server_id = config->ensemble ? config->my_id : 0};
    char error[512] = "";
    int err;

    if (!store_exists_in_dir(config->data_dir)) {
        (void)snprintf(error, sizeof(error),
                       "dataDir %.300s has no data; pass the zoo.cfg of the "
                       "server that you want to recover",
                       config->data_dir);
        return report_failure(error);
    }
    err = store_open(&options, &recovery->store, error, sizeof(error));
    if (err == ERR_BUSY) {
        size_t len = strlen(error);

        (void)snprintf(error + len, sizeof(error) - len,
                       "; stop that server first");
    }
    if (err != 0) {
        return report_failure(error[0] != '\0' ? error : err_text(err));
    }
    return own_data_has_other_identity(config, recovery->store, error,
                                       sizeof(error))
               ? report_failure(error)
               : 0;
}

static int prepare_plan(struct recovery_run *recovery)
{
    struct new_ensemble_plan *plan = &recovery->plan;
    const char *wrong;

    plan->durable = *store_durable_state(recovery->store);
    /* A copy with an outdated log may lack writes, even if it was standalone.
     */
    plan->durable.alone &= !store_log_is_outdated(recovery->store);
    plan->self_id = recovery->config->my_id;
    plan->ensemble = recovery->config->ensemble;
    plan->keep_sessions = recovery->options->keep_sessions;
    plan->min_zxid = recovery->options->min_zxid;
    if (plan->ensemble) {
        struct buf text = {0};

        config_format_members(recovery->config, &text);
        plan->configured_members = arena_copy(plan->arena, buf_bytes(&text));
        buf_deinit(&text);
    }
    wrong = new_ensemble_plan_prepare(plan);
    return wrong == NULL ? 0 : report_failure(wrong);
}

/* Returns the time of the last transaction in the log, or 0 if it is
 * unknown. */
static int64_t last_txn_time_ms(const struct recovery_run *recovery)
{
    struct store_op op = {.type = STORE_READ_LOG,
                          .zxid = recovery->plan.durable.zxid_last - 1,
                          .size_max = 1};
    struct store_result result = {0};
    struct slice list, payload;
    int64_t time_ms = 0;
    struct txn txn;
    zxid_t zxid;

    if (recovery->plan.durable.zxid_last == 0) {
        return 0;
    }
    store_run(recovery->store, &op, 1, &result);
    if (result.err == 0 && result.payload != NULL) {
        list = blob_bytes(result.payload);
        if (record_next_log(&list, &zxid, &payload) == 0 &&
            txn_decode(payload, recovery->plan.arena, &txn) == 0) {
            time_ms = txn.time_ms;
        }
    }
    store_result_release_blobs(&result);
    return time_ms;
}

/* ---- informing the operator ---- */

/* Returns true if the server's election port accepts connections. */
static bool is_server_running(const struct server_line *line)
{
    struct addrinfo *found;
    bool does = false;

    if (resolve(line->host, line->election_port, -1, -1, &found) != 0) {
        return false;
    }
    for (struct addrinfo *at = found; at != NULL && !does; at = at->ai_next) {
        does = blocking_probe(at->ai_addr, at->ai_addrlen,
                              CONNECT_TIMEOUT_MS) == 0;
    }
    freeaddrinfo(found);
    return does;
}

static void print_member(struct recovery_run *recovery,
                         const struct member *member)
{
    struct server_line line = {0};
    bool known = server_line_parse(member->address, &line) == NULL;
    bool on = known && is_server_running(&line);

    recovery->running_count += on ? 1 : 0;
    (void)printf("    server %" PRIu64 " (%s%s%s)%s\n",
                 server_number(member->id), known ? line.host : "",
                 known ? ", " : "", member->weight > 0 ? "voter" : "observer",
                 on ? ": STILL RUNNING" : "");
    server_line_deinit(&line);
}

static void print_data_loss_warning(struct recovery_run *recovery)
{
    (void)printf("Server %" PRIu64
                 " will form a new ensemble as its only voter.\n\nIts last "
                 "write is zxid 0x%" PRIx64,
                 server_number(recovery->config->my_id), recovery->plan.last);
    import_print_time(", at ", last_txn_time_ms(recovery));
    (void)printf(
        ".\nAny later writes that other servers acknowledged will be lost. If "
        "another server\nstill has its data and a later zxid, run this command "
        "on that server instead.\n\nThese servers must be stopped:\n");
    for (size_t i = 0; i < recovery->plan.members.count; i++) {
        if (recovery->plan.members.items[i].id != recovery->config->my_id) {
            print_member(recovery, &recovery->plan.members.items[i]);
        }
    }
    (void)printf("When one of them is started again, it will quarantine its "
                 "data and resynchronize\nfrom a snapshot.\n\n");
}

static void print_plan(struct recovery_run *recovery)
{
    if (store_log_is_outdated(recovery->store)) {
        (void)printf("The end of the transaction log in %s is missing or "
                     "corrupt.\nThis is expected if the log was copied earlier "
                     "than the rest of the data.\n\n",
                     recovery->config->log_dir);
    }
    if (recovery->plan.writes_members) {
        print_data_loss_warning(recovery);
    } else {
        (void)printf("This server will continue from its current data.\n\nIts "
                     "last write is zxid 0x%" PRIx64,
                     recovery->plan.last);
        import_print_time(", at ", last_txn_time_ms(recovery));
        (void)printf(".\nAny later writes will be lost.\n\n");
    }
    if (recovery->plan.closes_sessions) {
        (void)printf(
            "All sessions will be closed, which releases all locks.\n\n");
    }
}

/* Prints heading and a promote command for each other server that was a voter,
 * or for each that was an observer. Prints nothing if there is no such server.
 */
static void print_promote_commands(const struct recovery_run *recovery,
                                   bool voters, const char *heading)
{
    for (size_t i = 0; i < recovery->plan.members.count; i++) {
        const struct member *member = &recovery->plan.members.items[i];

        if (member->id != recovery->config->my_id &&
            (member->weight > 0) == voters) {
            (void)printf("%s    corral --auth-file %s/operator.auth server "
                         "promote %" PRIu64 "\n",
                         heading, recovery->config->data_dir,
                         server_number(member->id));
            heading = "";
        }
    }
}

static void print_next_steps(const struct recovery_run *recovery)
{
    (void)printf("Done. Start corrald as usual.\n");
    if (recovery->plan.members.count > 1) {
        (void)printf("\nThis server is the only voter. When it is serving, "
                     "start the other servers that\n"
                     "are available, which join as observers. If a server "
                     "exits because its data\n"
                     "belongs to the old ensemble, start that server again.\n");
    }
    print_promote_commands(
        recovery, false,
        "\nIf the observers are to replace lost voters, as in a failover to a "
        "standby\n"
        "region, promote each observer once it is running:\n");
    print_promote_commands(recovery, true,
                           "\nPromote a former voter only once it is running "
                           "again and should vote:\n");
}

/* Asks the operator for confirmation. With --yes, fails instead if any other
 * server is still running. */
static int confirm_recovery(const struct recovery_run *recovery)
{
    char answer[16] = "";

    if (recovery->options->assume_yes) {
        return recovery->running_count == 0
                   ? 0
                   : report_failure(
                         "another server is still running; stop the servers "
                         "marked STILL RUNNING and try again. If an unrelated "
                         "program is listening on such a server's election "
                         "port, omit --yes and confirm at the prompt");
    }
    (void)printf("Type yes to continue: ");
    (void)fflush(stdout);
    if (fgets(answer, sizeof(answer), stdin) == NULL ||
        strcmp(answer, "yes\n") != 0) {
        return report_failure(
            "not confirmed (type yes, or use --yes in a script)");
    }
    return 0;
}

/* ---- writing the changes ---- */

static void run_store_ops(void *store, const struct store_op *ops, size_t count,
                          struct store_result *results)
{
    store_run(store, ops, count, results);
}

static int write_all_changes(const struct recovery_run *recovery)
{
    const struct store_runner store = {run_store_ops, recovery->store};
    uint32_t random;
    size_t closed;
    int err;

    CHECK(getrandom(&random, sizeof(random), 0) == sizeof(random));
    err = new_ensemble_plan_write(&recovery->plan, &store, clock_wall_ms(),
                                  random, &closed);
    if (err == 0 && !recovery->plan.writes_members) {
        err = store_clear_server_id(recovery->store);
    }
    if (err != 0) {
        const char *failure = store_failure(recovery->store);

        return report_failure(failure[0] != '\0' ? failure : err_text(err));
    }
    if (recovery->plan.closes_sessions) {
        (void)printf("Sessions closed: %zu.\n", closed);
    }
    return 0;
}

int new_ensemble_run(const struct config *config,
                     const struct new_ensemble_options *options)
{
    struct recovery_run recovery = {
        .config = config, .options = options, .plan.arena = arena_create(4096)};
    int err;

    as_owner_begin(config->data_dir);
    err = open_existing_store(&recovery);
    err = err != 0 ? err : prepare_plan(&recovery);
    if (err == 0 && recovery.plan.may_lose_writes) {
        print_plan(&recovery);
        err = confirm_recovery(&recovery);
    } else if (err == 0) {
        (void)printf("Server %" PRIu64
                     " will initialize the ensemble with its data.\n",
                     server_number(config->my_id));
    }
    err = err != 0 ? err : write_all_changes(&recovery);
    store_close(recovery.store);
    as_owner_end();
    if (err == 0) {
        print_next_steps(&recovery);
    }
    arena_destroy(recovery.plan.arena);
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
