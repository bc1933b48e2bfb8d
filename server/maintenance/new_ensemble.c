/* Implements corrald --new-ensemble: opens the data, shows the plan
 * (new_ensemble_plan.c) to the operator, and executes it once it is
 * confirmed. */
#include "server/maintenance/new_ensemble.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "admin/recovery.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/text_file.h"
#include "proto/members_text.h"
#include "proto/record.h"
#include "proto/recovery.h"
#include "proto/server_id.h"
#include "proto/txn.h"
#include "server/config/config.h"
#include "server/import/as_owner.h"
#include "server/import/import.h"
#include "server/maintenance/new_ensemble_plan.h"
#include "server/maintenance/other_server.h"
#include "server/membership/membership.h"
#include "store/store.h"

/* The assumed time of data without a log: 2026-01-01T00:00:00Z. Any fixed time
 * in the past orders the recoveries of that data. */
#define UNKNOWN_TIME_MS INT64_C(1767225600000)

struct recovery_run {
    const struct config *config;
    const struct new_ensemble_options *options;
    struct store *store;
    /* Holds the incomplete data while `store` refers to the quarantined
     * data. */
    struct store *incomplete;
    struct new_ensemble_plan plan;
    struct new_ensemble_result result;
    /* What the queries of the other servers have found. */
    bool has_quorum, may_be_serving, newer_data_exists, is_unnecessary;
    bool voter_is_running;
    /* The running members with complete data, by index in plan.members. */
    uint64_t running;
};

static int report_failure(const char *why)
{
    (void)fflush(stdout);
    (void)fprintf(stderr, "corrald: cannot create a new ensemble: %s\n", why);
    return ERR_INVALID;
}

static int report_refusal(const struct recovery_run *recovery,
                          enum start_refusal refusal)
{
    struct buf why = {0};
    int err;

    start_format_refusal(refusal, store_server_id(recovery->store), &why);
    err = report_failure(buf_text(&why));
    buf_deinit(&why);
    return err;
}

/* ---- reading the existing data ---- */

/* Switches to the quarantined data, if the server has not replaced it yet. */
static int open_quarantined_data(struct recovery_run *recovery)
{
    char error[512], why[640];
    struct store *copy;
    int err =
        store_open_quarantined(recovery->store, &copy, error, sizeof(error));

    if (err == ERR_NOT_FOUND) {
        return 0;
    }
    if (err != 0) {
        (void)snprintf(why, sizeof(why),
                       "the quarantined data is unusable: %s; run this command "
                       "on another server, or restore a backup",
                       error);
        return report_failure(why);
    }
    recovery->incomplete = recovery->store;
    recovery->store = copy;
    return 0;
}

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
        .finish_quarantine = true,
        .server_id = config->ensemble ? config->my_id : 0};
    char error[512] = "";
    int err;

    if (store_dir_is_unreadable(config->data_dir, error, sizeof(error))) {
        return report_failure(error);
    }
    if (!store_exists_in_dir(config->data_dir)) {
        (void)snprintf(error, sizeof(error),
                       "dataDir %.300s has no data; pass the zoo.cfg of the "
                       "server that you want to recover",
                       config->data_dir);
        return report_failure(error);
    }
    err = store_open(&options, &recovery->store, error, sizeof(error));
    if (err != 0) {
        return report_failure(error[0] != '\0' ? error : err_text(err));
    }
    err = open_quarantined_data(recovery);
    if (err != 0) {
        return err;
    }
    return start_has_other_identity(config->my_id,
                                    store_server_id(recovery->store),
                                    store_durable_state(recovery->store))
               ? report_refusal(recovery, START_MEMBER_DATA)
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
    plan->lock_wait_ms = recovery->options->no_lock_wait
                             ? 0
                             : recovery->config->session_timeout_ms_max;
    CHECK(getrandom(plan->placeholder_password,
                    sizeof(plan->placeholder_password),
                    0) == sizeof(plan->placeholder_password));
    CHECK(getrandom(&plan->epoch_tag, sizeof(plan->epoch_tag), 0) ==
          sizeof(plan->epoch_tag));
    plan->epoch_tag |= 1; /* 0 would mean that the epoch has no tag. */
    plan->min_zxid = recovery->options->min_zxid;
    plan->relocated = membership_detect_relocation(
                          recovery->config, &plan->durable) != RELOCATION_NONE;
    if (plan->relocated && recovery->config->configured_count == 0) {
        return report_refusal(recovery, START_NEEDS_OWN_LINE);
    }
    if (plan->ensemble || plan->relocated) {
        struct buf text = {0};

        if (plan->relocated) {
            membership_format_configured(recovery->config, &text);
        } else {
            config_format_members(recovery->config, &text);
        }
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

/* Makes this recovery overtake any earlier recovery of the same data. */
static int add_age_to_plan(struct recovery_run *recovery)
{
    struct new_ensemble_plan *plan = &recovery->plan;
    int64_t data_ms = last_txn_time_ms(recovery);
    bool plausible =
        recovery_epochs_for_age(data_ms != 0 ? data_ms : UNKNOWN_TIME_MS,
                                clock_wall_ms(), &plan->epochs_for_age);

    return plausible || plan->min_zxid != 0
               ? 0
               : report_failure(RECOVERY_WRONG_CLOCK);
}

/* ---- informing the operator ---- */

static uint64_t member_bit(const struct recovery_run *recovery,
                           const struct member *member)
{
    return UINT64_C(1) << (member - recovery->plan.members.items);
}

/* Describes a server that is running without a quorum. */
static void print_waiting_server(struct recovery_run *recovery,
                                 const struct member *member,
                                 const struct server_data *data)
{
    struct server_data ours = {.epoch = recovery->plan.durable.epoch_current,
                               .zxid = recovery->plan.last};

    memcpy(ours.cluster_id, recovery->plan.durable.cluster_id,
           sizeof(ours.cluster_id));
    if (data->state != DATA_COMPLETE) {
        (void)printf(": running without data");
    } else if (!recovery_data_is_related(data, &ours)) {
        (void)printf(": STILL RUNNING with the data of another ensemble");
        recovery->may_be_serving = true;
    } else {
        bool newer = recovery_data_is_newer(data, &ours);

        (void)printf(": running without a quorum, %szxid 0x%" PRIx64,
                     newer ? "has NEWER DATA, " : "", data->zxid);
        recovery->newer_data_exists |= newer;
        recovery->running |= member_bit(recovery, member);
        recovery->voter_is_running |= member->weight > 0;
    }
}

static void print_member(struct recovery_run *recovery,
                         const struct member *member)
{
    struct server_line line = {.id = member->id};
    bool known = server_line_parse(member->address, &line) == NULL;
    struct server_state reported;
    enum other_server_state state =
        known ? other_server_query(recovery->config, &line, &reported)
              : OTHER_SERVER_ABSENT;

    (void)printf("    server %" PRIu64 " (%s%s%s)", server_number(member->id),
                 known ? line.host : "", known ? ", " : "",
                 member->weight > 0 ? "voter" : "observer");
    switch (state) {
        case OTHER_SERVER_ABSENT:
            (void)printf(": stopped or unreachable");
            break;
        case OTHER_SERVER_UNKNOWN:
            (void)printf(": STILL RUNNING, but no answer on its client port");
            recovery->may_be_serving = true;
            break;
        case OTHER_SERVER_IN_QUORUM:
            (void)printf(": STILL RUNNING with a quorum");
            recovery->has_quorum = true;
            recovery->may_be_serving = true;
            break;
        case OTHER_SERVER_WITHOUT_QUORUM:
            print_waiting_server(recovery, member, &reported.data);
            if (reported.data.state != DATA_COMPLETE &&
                reported.report.damaged > 0) {
                (void)printf(", but its quarantined data could be newer");
            }
            break;
    }
    (void)printf("\n");
    server_line_deinit(&line);
}

static void print_other_servers(struct recovery_run *recovery)
{
    const struct member_list *members = &recovery->plan.members;
    const struct member *self = members_find(members, recovery->config->my_id);

    (void)printf("The other servers are:\n");
    for (size_t i = 0; i < members->count; i++) {
        if (members->items[i].id != recovery->config->my_id) {
            print_member(recovery, &members->items[i]);
        }
    }
    (void)printf(
        "They will quarantine their data and resynchronize from this "
        "server. Make sure\nthat the unreachable servers stay stopped until "
        "this server is running.\n\n");
    if (new_ensemble_plan_has_quorum(&recovery->plan, recovery->running,
                                     true)) {
        (void)printf("WARNING: A quorum of the voters is STILL RUNNING with "
                     "data, and will form a\nquorum as soon as those voters "
                     "can reach each other.\n\n");
        recovery->may_be_serving = true;
    } else if (recovery->may_be_serving) {
        (void)printf("WARNING: The old ensemble may still be serving clients. "
                     "If you continue, both\nensembles can accept writes and "
                     "grant the same locks.\n\n");
    }
    recovery->is_unnecessary =
        recovery->voter_is_running && self != NULL && self->weight > 0 &&
        !store_log_is_outdated(recovery->store) &&
        new_ensemble_plan_has_quorum(
            &recovery->plan, recovery->running | member_bit(recovery, self),
            false);
    if (recovery->is_unnecessary) {
        (void)printf("WARNING: Starting this server as usual would restore the "
                     "quorum without losing\nany writes.\n\n");
    }
    if (recovery->newer_data_exists) {
        (void)printf("WARNING: If you continue, the newer data of the other "
                     "servers will be lost.\n\n");
    }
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
        "on that server instead.\n\n");
    if (recovery->plan.members.count > 1) {
        print_other_servers(recovery);
    }
}

static void print_plan(struct recovery_run *recovery)
{
    if (recovery->incomplete != NULL) {
        (void)printf(
            "This server has quarantined its data, which will be restored. The "
            "data may lack\nthe last writes. If a server has not quarantined "
            "its data, prefer that server.\n\n");
    } else if (store_log_is_outdated(recovery->store)) {
        (void)printf(
            "The transaction log in %s is incomplete or does not match the "
            "other files.\nThis is expected if one directory was copied "
            "earlier than the rest of the data.\n\n",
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

/* Prints heading and a command that promotes the other former voters, or the
 * other former observers. Prints nothing if there is no such server. */
static void print_promote_command(const struct recovery_run *recovery,
                                  bool voters, const char *heading)
{
    struct buf numbers = {0};

    for (size_t i = 0; i < recovery->plan.members.count; i++) {
        const struct member *member = &recovery->plan.members.items[i];

        if (member->id != recovery->config->my_id &&
            (member->weight > 0) == voters) {
            buf_printf(&numbers, " %" PRIu64, server_number(member->id));
        }
    }
    if (numbers.len > 0) {
        (void)printf("%s    corral server promote%s\n", heading,
                     buf_text(&numbers));
    }
    buf_deinit(&numbers);
}

static void print_next_steps(const struct recovery_run *recovery)
{
    (void)printf("Done. Start corrald as usual.\n");
    if (recovery->result.placeholder_id != 0) {
        (void)printf(
            "\nFor the first %" PRId64 " s, new locks and other ephemeral "
            "znodes will wait, so that\nformer lock holders can time out. If "
            "all of them have stopped, end the wait with:\n"
            "    corral session close 0x%" PRIx64 "\n",
            ((int64_t)recovery->result.lock_wait_ms + 999) / 1000,
            recovery->result.placeholder_id);
    }
    if (recovery->plan.members.count > 1) {
        (void)printf("\nThis server is the only voter. The other servers "
                     "rejoin as observers when they\nare running.\n");
    }
    print_promote_command(
        recovery, false,
        "\nIf the observers are to replace lost voters, as in a failover to a "
        "standby\nregion, promote them:\n");
    print_promote_command(recovery, true,
                          "\nTo promote the former voters as they return, run "
                          "this command on this machine:\n");
}

/* Asks the operator for confirmation. With --yes, fails instead if another
 * server may be serving clients or has newer data. */
static int confirm_recovery(const struct recovery_run *recovery)
{
    char answer[256] = "";

    if (recovery->plan.relocated && recovery->has_quorum) {
        return report_failure(
            "this data was copied or moved from another address, and the "
            "servers that are STILL RUNNING would quarantine their data; "
            "remove their lines from zoo.cfg, or stop them");
    }
    if (!recovery->options->assume_yes) {
        (void)printf("Type yes to continue: ");
        (void)fflush(stdout);
        return fgets(answer, sizeof(answer), stdin) != NULL &&
                       text_is_confirmation(answer)
                   ? 0
                   : report_failure(
                         "not confirmed (type yes, or use --yes in a script)");
    }
    if (recovery->may_be_serving) {
        return report_failure(
            "the old ensemble may still be serving clients; if it is, start "
            "this server as usual. Otherwise, stop the servers that are STILL "
            "RUNNING and try again, or omit --yes and confirm at the prompt");
    }
    if (recovery->is_unnecessary) {
        return report_failure(
            "this server and the running voters can form a quorum; start this "
            "server as usual. To recover anyway, stop those voters, or omit "
            "--yes and confirm at the prompt");
    }
    if (recovery->newer_data_exists) {
        return report_failure(
            "another server has newer data; stop that server and run this "
            "command there. To discard the newer data, omit --yes and confirm "
            "at the prompt");
    }
    return 0;
}

/* ---- writing the changes ---- */

static void run_store_ops(void *store, const struct store_op *ops, size_t count,
                          struct store_result *results)
{
    store_run(store, ops, count, results);
}

static int restore_quarantined_data(struct recovery_run *recovery)
{
    store_close(recovery->store);
    recovery->store = recovery->incomplete;
    recovery->incomplete = NULL;
    /* Prepare the plan again, because it refers to the closed store. */
    return store_restore_quarantined(recovery->store) != 0
               ? report_failure(store_failure(recovery->store))
               : prepare_plan(recovery);
}

static int write_all_changes(struct recovery_run *recovery)
{
    const struct store_runner store = {run_store_ops, recovery->store};
    uint32_t random;
    int err;

    CHECK(getrandom(&random, sizeof(random), 0) == sizeof(random));
    err = new_ensemble_plan_write(&recovery->plan, &store, clock_wall_ms(),
                                  random, &recovery->result);
    if (err == 0 && !recovery->plan.writes_members) {
        err = store_set_server_id(recovery->store, 0);
    }
    if (err != 0) {
        const char *failure = store_failure(recovery->store);

        return report_failure(failure[0] != '\0' ? failure : err_text(err));
    }
    if (recovery->plan.closes_sessions) {
        (void)printf("Sessions closed: %zu.\n",
                     recovery->result.sessions_closed);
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
    err = err != 0 ? err : add_age_to_plan(&recovery);
    if (err == 0 && recovery.plan.may_lose_writes) {
        print_plan(&recovery);
        err = confirm_recovery(&recovery);
    } else if (err == 0) {
        (void)printf("Server %" PRIu64
                     " will initialize the ensemble with its data.\n",
                     server_number(config->my_id));
    }
    if (err == 0 && recovery.incomplete != NULL) {
        err = restore_quarantined_data(&recovery);
    }
    err = err != 0 ? err : write_all_changes(&recovery);
    store_close(recovery.store);
    store_close(recovery.incomplete);
    as_owner_end();
    if (err == 0) {
        print_next_steps(&recovery);
    }
    arena_destroy(recovery.plan.arena);
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
