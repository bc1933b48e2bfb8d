/* Implements corrald --new-ensemble.
 *
 * The data gets a new cluster id and a membership record in which this server
 * is the only voter. The other servers remain in the record as observers. This
 * server therefore keeps connecting to them, and any that comes back learns
 * that its ensemble has been replaced (server/peers/hello.c).
 *
 * All sessions are closed, because any session may have lost an ephemeral
 * znode, and its client would otherwise still believe that it holds a lock. */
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
#include "proto/cluster_id.h"
#include "proto/members_text.h"
#include "proto/record.h"
#include "proto/recovery.h"
#include "proto/server_id.h"
#include "proto/txn.h"
#include "server/config/config.h"
#include "server/import/as_owner.h"
#include "server/import/import.h"
#include "server/stored_sessions.h"
#include "store/store.h"

enum { CONNECT_TIMEOUT_MS = 1000 };

struct recovery_run {
    const struct config *config;
    const struct new_ensemble_options *options;
    struct store *store;
    const struct durable_state *durable;
    struct arena *arena;
    struct member_list members; /* the members before the recovery */
    size_t running_count;
    zxid_t last; /* the last zxid, including appended transactions */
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
    const struct store_options options = {.data_dir = config->data_dir,
                                          .log_dir = config->log_dir,
                                          .segment_size = config->segment_size,
                                          .reserve_size = config->disk_reserve,
                                          .sync = true,
                                          .server_id = config->my_id};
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
    recovery->durable = store_durable_state(recovery->store);
    recovery->last = recovery->durable->zxid_last != 0
                         ? recovery->durable->zxid_last
                         : recovery->durable->zxid_checkpoint;
    return recovery->durable->recovering ||
                   recovery->durable->epoch_current == 0
               ? report_failure("this server does not have a complete copy of "
                                "the data; run this command on another server")
               : 0;
}

/* Returns true if a membership record must be written. A standalone server does
 * not need one. */
static bool needs_members_record(const struct recovery_run *recovery)
{
    return recovery->config->ensemble || recovery->durable->members_count > 0;
}

/* Returns true if the data may lack acknowledged writes. Returns false if a
 * standalone server is merely being converted to an ensemble. */
static bool may_have_lost_writes(const struct recovery_run *recovery)
{
    return !recovery->config->ensemble || !recovery->durable->alone ||
           recovery->options->min_zxid != 0;
}

static bool should_close_sessions(const struct recovery_run *recovery)
{
    return may_have_lost_writes(recovery) && !recovery->options->keep_sessions;
}

static int read_configured_members(struct recovery_run *recovery,
                                   struct member_list *members)
{
    struct buf text = {0};
    const char *wrong;

    config_format_members(recovery->config, &text);
    wrong = members_text_parse(arena_copy(recovery->arena, buf_bytes(&text)),
                               recovery->arena, members);
    buf_deinit(&text);
    return wrong == NULL ? 0 : report_failure(wrong);
}

/* Adds this server, which the last membership record no longer contains, with
 * the address from its own configuration. */
static int add_self_to_members(struct recovery_run *recovery)
{
    struct member_list configured;
    const struct member *self = NULL;

    if (recovery->config->ensemble) {
        int err = read_configured_members(recovery, &configured);

        if (err != 0) {
            return err;
        }
        self = members_find(&configured, recovery->config->my_id);
    }
    if (self == NULL) {
        return report_failure(
            "this server was removed from the ensemble and its address "
            "is unknown; add the server.N lines to its configuration");
    }
    if (recovery->members.count >= MEMBERS_RECORD_MAX) {
        return report_failure("this server was removed from the ensemble and "
                              "cannot be added back because the member list is "
                              "full; run this command on another server");
    }
    recovery->members =
        members_copy_with(&recovery->members, self, recovery->arena);
    return 0;
}

/* Reads the members from the last membership record, or from zoo.cfg if there
 * is no record. If a reconfiguration was in progress, both the old and the new
 * members are included. */
static int find_members(struct recovery_run *recovery)
{
    const struct durable_state *durable = recovery->durable;
    struct members found;

    if (!needs_members_record(recovery)) {
        return 0;
    }
    if (durable->members_count == 0) {
        return read_configured_members(recovery, &recovery->members);
    }
    if (members_decode(
            blob_bytes(durable->members[durable->members_count - 1].payload),
            recovery->arena, &found) != 0) {
        return report_failure("the list of ensemble members stored in dataDir "
                              "is corrupt; run this command on another server");
    }
    recovery->members = found.now;
    for (size_t i = 0; i < found.old.count; i++) {
        if (members_find(&found.now, found.old.items[i].id) == NULL) {
            recovery->members = members_copy_with(
                &recovery->members, &found.old.items[i], recovery->arena);
        }
    }
    return members_find(&recovery->members, recovery->config->my_id) != NULL
               ? 0
               : add_self_to_members(recovery);
}

/* Returns the time of the last transaction in the log, or 0 if it is
 * unknown. */
static int64_t last_txn_time_ms(const struct recovery_run *recovery)
{
    struct store_op op = {.type = STORE_READ_LOG,
                          .zxid = recovery->durable->zxid_last - 1,
                          .size_max = 1};
    struct store_result result = {0};
    struct slice list, payload;
    int64_t time_ms = 0;
    struct txn txn;
    zxid_t zxid;

    if (recovery->durable->zxid_last == 0) {
        return 0;
    }
    store_run(recovery->store, &op, 1, &result);
    if (result.err == 0 && result.payload != NULL) {
        list = blob_bytes(result.payload);
        if (record_next_log(&list, &zxid, &payload) == 0 &&
            txn_decode(payload, recovery->arena, &txn) == 0) {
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
                 server_number(recovery->config->my_id), recovery->last);
    import_print_time(", at ", last_txn_time_ms(recovery));
    (void)printf(
        ".\nAny later writes that other servers acknowledged will be lost. If "
        "another server\nstill has its data and a later zxid, run this command "
        "on that server instead.\n\nThese servers must be stopped:\n");
    for (size_t i = 0; i < recovery->members.count; i++) {
        if (recovery->members.items[i].id != recovery->config->my_id) {
            print_member(recovery, &recovery->members.items[i]);
        }
    }
    (void)printf("When one of them is started again, it will quarantine its "
                 "data and resynchronize\nfrom a snapshot.\n\n");
}

static void print_plan(struct recovery_run *recovery)
{
    if (needs_members_record(recovery)) {
        print_data_loss_warning(recovery);
    } else {
        (void)printf("This server will continue from its current data.\n\nIts "
                     "last write is zxid 0x%" PRIx64,
                     recovery->last);
        import_print_time(", at ", last_txn_time_ms(recovery));
        (void)printf(".\nAny later writes will be lost.\n\n");
    }
    if (should_close_sessions(recovery)) {
        (void)printf(
            "All sessions will be closed, which releases all locks.\n\n");
    }
}

static void print_promote_commands(const struct recovery_run *recovery,
                                   const char *head)
{
    bool any = false;

    for (size_t i = 0; i < recovery->members.count; i++) {
        const struct member *member = &recovery->members.items[i];

        if (member->id != recovery->config->my_id && member->weight > 0) {
            (void)printf("%s    corral --auth-file %s/operator.auth server "
                         "promote %" PRIu64 "\n",
                         any ? "" : head, recovery->config->data_dir,
                         server_number(member->id));
            any = true;
        }
    }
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

static int run_store_op(struct recovery_run *recovery,
                        const struct store_op *op)
{
    struct store_result result = {0};

    store_run(recovery->store, op, 1, &result);
    return result.err == 0 ? 0 : report_failure(store_failure(recovery->store));
}

/* Returns the accepted epoch to store. The server's next epoch will be higher
 * than this one. */
static uint32_t epoch_to_accept(const struct recovery_run *recovery)
{
    uint32_t accepted = recovery->durable->epoch_accepted;
    uint32_t named = zxid_epoch(recovery->options->min_zxid);

    return may_have_lost_writes(recovery)
               ? recovery_epoch(named > accepted ? named : accepted)
               : accepted;
}

/* Writes the new cluster id and epochs. This must be the first change, because
 * with the old id the server could still follow one of the other servers. */
static int write_cluster_id(struct recovery_run *recovery)
{
    const struct durable_state *durable = recovery->durable;
    struct store_op op = {.type = STORE_EPOCHS,
                          .epoch_accepted = epoch_to_accept(recovery),
                          .epoch_current = durable->epoch_current};
    uint32_t step;

    /* The lost servers may have used any zxid in the skipped epochs, so start a
     * new epoch for the transactions of the recovery. */
    if (op.epoch_accepted > durable->epoch_accepted) {
        op.epoch_current = ++op.epoch_accepted;
        recovery->last = zxid_make(op.epoch_current, 0);
    }
    CHECK(getrandom(&step, sizeof(step), 0) == sizeof(step));
    memcpy(op.cluster_id, durable->cluster_id, sizeof(op.cluster_id));
    cluster_id_advance(op.cluster_id, step);
    return run_store_op(recovery, &op);
}

static int close_sessions(struct recovery_run *recovery)
{
    size_t count;
    int err = stored_sessions_close(recovery->store, clock_wall_ms(),
                                    &recovery->last, &count);

    if (err != 0) {
        const char *failure = store_failure(recovery->store);

        return report_failure(failure[0] != '\0' ? failure : err_text(err));
    }
    (void)printf("Sessions closed: %zu.\n", count);
    return 0;
}

/* Appends a membership record in which this server is the only voter. The
 * record describes a reconfiguration in progress, with identical old and new
 * members. The server completes it after becoming the leader, which publishes
 * the members in /zookeeper/config. */
static int write_members(struct recovery_run *recovery)
{
    struct member *all =
        ARENA_NEW(recovery->arena, struct member, recovery->members.count);
    struct members record = {.now = {all, recovery->members.count}};
    struct txn txn = {.op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI};
    struct store_op op = {.type = STORE_APPEND, .zxid = recovery->last + 1};
    struct buf bytes = {0};
    int err;

    for (size_t i = 0; i < recovery->members.count; i++) {
        bool self = recovery->members.items[i].id == recovery->config->my_id;

        all[i] = recovery->members.items[i];
        all[i].group = 0;
        all[i].data = self ? recovery->durable->data_id : 0;
        members_text_set_role(&all[i], !self, recovery->arena);
    }
    record.old = record.now;
    txn.time_ms = clock_wall_ms();
    members_encode(&record, &bytes);
    txn_encode(&txn, &bytes);
    op.payload = blob_copy(buf_bytes(&bytes));
    buf_deinit(&bytes);
    err = run_store_op(recovery, &op);
    blob_unref(op.payload);
    return err;
}

/* Writes all changes, with the membership record last. The server has no quorum
 * until that record is written, so an interrupted run cannot produce a
 * partially recovered ensemble. */
static int write_all_changes(struct recovery_run *recovery)
{
    int err = write_cluster_id(recovery);

    if (err == 0 && should_close_sessions(recovery)) {
        err = close_sessions(recovery);
    }
    return err != 0 || !needs_members_record(recovery)
               ? err
               : write_members(recovery);
}

int new_ensemble_run(const struct config *config,
                     const struct new_ensemble_options *options)
{
    struct recovery_run recovery = {
        .config = config, .options = options, .arena = arena_create(4096)};
    int err;

    as_owner_begin(config->data_dir);
    err = open_existing_store(&recovery);
    err = err != 0 ? err : find_members(&recovery);
    if (err == 0 && may_have_lost_writes(&recovery)) {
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
        (void)printf("Done. Start corrald as usual.\n");
        print_promote_commands(&recovery,
                               "When this server is serving and the others are "
                               "running, promote them to voters:\n");
    }
    arena_destroy(recovery.arena);
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
