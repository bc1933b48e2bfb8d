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

enum { ANSWER_MS_MAX = 1000 };

struct making {
    const struct config *config;
    const struct new_ensemble_options *options;
    struct store *store;
    const struct durable_state *durable;
    struct arena *arena;
    struct member_list members; /* the members before the recovery */
    size_t answering;
    zxid_t last; /* the last zxid, including appended transactions */
};

static int fail(const char *why)
{
    (void)fflush(stdout);
    (void)fprintf(stderr, "corrald: no new ensemble: %s\n", why);
    return ERR_INVALID;
}

/* ---- reading the existing data ---- */

static int open_data(struct making *making)
{
    const struct config *config = making->config;
    const struct store_options options = {.data_dir = config->data_dir,
                                          .log_dir = config->log_dir,
                                          .segment_size = config->segment_size,
                                          .reserve_size = config->disk_reserve,
                                          .sync = true,
                                          .server_id = config->my_id};
    char error[512] = "";
    int err;

    if (!store_is_in(config->data_dir)) {
        (void)snprintf(error, sizeof(error),
                       "dataDir %.300s has no data; pass the zoo.cfg of the "
                       "server that you want to recover",
                       config->data_dir);
        return fail(error);
    }
    err = store_open(&options, &making->store, error, sizeof(error));
    if (err == ERR_BUSY) {
        size_t len = strlen(error);

        (void)snprintf(error + len, sizeof(error) - len,
                       "; stop that server first");
    }
    if (err != 0) {
        return fail(error[0] != '\0' ? error : err_text(err));
    }
    making->durable = store_durable(making->store);
    making->last = making->durable->zxid_last != 0
                       ? making->durable->zxid_last
                       : making->durable->zxid_checkpoint;
    return making->durable->recovering || making->durable->epoch_current == 0
               ? fail("this server has no whole copy of the data")
               : 0;
}

/* Returns true if a membership record must be written. A standalone server does
 * not need one. */
static bool has_members(const struct making *making)
{
    return making->config->ensemble || making->durable->members_count > 0;
}

/* Returns true if the data may lack acknowledged writes. Returns false if a
 * standalone server is merely being converted to an ensemble. */
static bool may_have_lost_writes(const struct making *making)
{
    return !making->config->ensemble || !making->durable->alone ||
           making->options->min_zxid != 0;
}

static bool closes_sessions(const struct making *making)
{
    return may_have_lost_writes(making) && !making->options->keep_sessions;
}

static int read_configured_members(struct making *making,
                                   struct member_list *members)
{
    struct buf text = {0};
    const char *wrong;

    config_members_text(making->config, &text);
    wrong = members_text_read(arena_copy(making->arena, buf_bytes(&text)),
                              making->arena, members);
    buf_finish(&text);
    return wrong == NULL ? 0 : fail(wrong);
}

/* Adds this server, which the last membership record no longer contains, with
 * the address from its own configuration. */
static int add_removed_self(struct making *making)
{
    struct member_list configured;
    const struct member *self = NULL;

    if (making->config->ensemble) {
        int err = read_configured_members(making, &configured);

        if (err != 0) {
            return err;
        }
        self = members_find(&configured, making->config->my_id);
    }
    if (self == NULL) {
        return fail("this server was removed from the ensemble and its address "
                    "is unknown; add the server.N lines to its configuration");
    }
    if (making->members.count >= MEMBERS_RECORD_MAX) {
        return fail("this server was removed, and the ensemble already has the "
                    "maximum number of members; use another server's data");
    }
    making->members = members_with(&making->members, self, making->arena);
    return 0;
}

/* Reads the members from the last membership record, or from zoo.cfg if there
 * is no record. If a reconfiguration was in progress, both the old and the new
 * members are included. */
static int find_members(struct making *making)
{
    const struct durable_state *durable = making->durable;
    struct members found;

    if (!has_members(making)) {
        return 0;
    }
    if (durable->members_count == 0) {
        return read_configured_members(making, &making->members);
    }
    if (members_decode(
            blob_bytes(durable->members[durable->members_count - 1].payload),
            making->arena, &found) != 0) {
        return fail("the record of members does not parse");
    }
    making->members = found.now;
    for (size_t i = 0; i < found.old.count; i++) {
        if (members_find(&found.now, found.old.items[i].id) == NULL) {
            making->members = members_with(&making->members,
                                           &found.old.items[i], making->arena);
        }
    }
    return members_find(&making->members, making->config->my_id) != NULL
               ? 0
               : add_removed_self(making);
}

/* Returns the time of the last transaction in the log, or 0 if it is
 * unknown. */
static int64_t last_time_ms(const struct making *making)
{
    struct store_op op = {.type = STORE_READ_LOG,
                          .zxid = making->durable->zxid_last - 1,
                          .size_max = 1};
    struct store_result result = {0};
    struct slice list, payload;
    int64_t time_ms = 0;
    struct txn txn;
    zxid_t zxid;

    if (making->durable->zxid_last == 0) {
        return 0;
    }
    store_run(making->store, &op, 1, &result);
    if (result.err == 0 && result.payload != NULL) {
        list = blob_bytes(result.payload);
        if (record_next_log(&list, &zxid, &payload) == 0 &&
            txn_decode(payload, making->arena, &txn) == 0) {
            time_ms = txn.time_ms;
        }
    }
    store_result_finish(&result);
    return time_ms;
}

/* ---- informing the operator ---- */

/* Returns true if the server's election port accepts connections. */
static bool answers(const struct server_line *line)
{
    struct addrinfo *found;
    bool does = false;

    if (resolve(line->host, line->election_port, -1, -1, &found) != 0) {
        return false;
    }
    for (struct addrinfo *at = found; at != NULL && !does; at = at->ai_next) {
        does = blocking_probe(at->ai_addr, at->ai_addrlen, ANSWER_MS_MAX) == 0;
    }
    freeaddrinfo(found);
    return does;
}

static void print_member(struct making *making, const struct member *member)
{
    struct server_line line = {0};
    bool known = server_line_parse(member->address, &line) == NULL;
    bool on = known && answers(&line);

    making->answering += on ? 1 : 0;
    (void)printf("    server %" PRIu64 " (%s%s%s)%s\n",
                 server_number(member->id), known ? line.host : "",
                 known ? ", " : "", member->weight > 0 ? "voter" : "observer",
                 on ? ": IT IS ON" : "");
    server_line_finish(&line);
}

static void print_losses(struct making *making)
{
    (void)printf("Server %" PRIu64 " becomes an ensemble of its own.\n\n"
                 "Its last write is zxid 0x%" PRIx64,
                 server_number(making->config->my_id), making->last);
    import_print_time(", of ", last_time_ms(making));
    (void)printf(".\nWhat the others acknowledged later is lost. If one of "
                 "them still has its data\nand a later zxid, do this there "
                 "instead.\n\nThese servers must be off:\n");
    for (size_t i = 0; i < making->members.count; i++) {
        if (making->members.items[i].id != making->config->my_id) {
            print_member(making, &making->members.items[i]);
        }
    }
    (void)printf("One that is switched on later sets its data aside, and "
                 "takes a copy.\n\n");
}

static void print_plan(struct making *making)
{
    if (has_members(making)) {
        print_losses(making);
    } else {
        (void)printf("This server will continue from its present data.\n\n"
                     "Its last write is zxid 0x%" PRIx64,
                     making->last);
        import_print_time(", of ", last_time_ms(making));
        (void)printf(".\nAny later writes are lost.\n\n");
    }
    if (closes_sessions(making)) {
        (void)printf(
            "All sessions will be closed, which releases all locks.\n\n");
    }
}

static void print_promotions(const struct making *making, const char *head)
{
    bool any = false;

    for (size_t i = 0; i < making->members.count; i++) {
        const struct member *member = &making->members.items[i];

        if (member->id != making->config->my_id && member->weight > 0) {
            (void)printf("%s    corral --auth-file %s/operator.auth member "
                         "promote %" PRIu64 "\n",
                         any ? "" : head, making->config->data_dir,
                         server_number(member->id));
            any = true;
        }
    }
}

/* Asks the operator for confirmation. With --yes, fails instead if any other
 * server is still running. */
static int ask(const struct making *making)
{
    char answer[16] = "";

    if (making->options->sure) {
        return making->answering == 0
                   ? 0
                   : fail("a server is on that must be off. If another "
                          "program has its port, go on without --yes");
    }
    (void)printf("Type yes to go on: ");
    (void)fflush(stdout);
    if (fgets(answer, sizeof(answer), stdin) == NULL ||
        strcmp(answer, "yes\n") != 0) {
        return fail("not confirmed (type yes, or use --yes in a script)");
    }
    return 0;
}

/* ---- writing the changes ---- */

static int run(struct making *making, const struct store_op *op)
{
    struct store_result result = {0};

    store_run(making->store, op, 1, &result);
    return result.err == 0 ? 0 : fail(store_failure(making->store));
}

/* Returns the accepted epoch to store. The server's next epoch will be higher
 * than this one. */
static uint32_t epoch_to_accept(const struct making *making)
{
    uint32_t accepted = making->durable->epoch_accepted;
    uint32_t named = zxid_epoch(making->options->min_zxid);

    return may_have_lost_writes(making)
               ? recovery_epoch(named > accepted ? named : accepted)
               : accepted;
}

/* Writes the new cluster id and epochs. This must be the first change, because
 * with the old id the server could still follow one of the other servers. */
static int write_id(struct making *making)
{
    const struct durable_state *durable = making->durable;
    struct store_op op = {.type = STORE_EPOCHS,
                          .epoch_accepted = epoch_to_accept(making),
                          .epoch_current = durable->epoch_current};
    uint32_t step;

    /* The lost servers may have used any zxid in the skipped epochs, so start a
     * new epoch for the transactions of the recovery. */
    if (op.epoch_accepted > durable->epoch_accepted) {
        op.epoch_current = ++op.epoch_accepted;
        making->last = zxid_make(op.epoch_current, 0);
    }
    CHECK(getrandom(&step, sizeof(step), 0) == sizeof(step));
    memcpy(op.cluster_id, durable->cluster_id, sizeof(op.cluster_id));
    cluster_id_advance(op.cluster_id, step);
    return run(making, &op);
}

static int close_sessions(struct making *making)
{
    size_t count;
    int err = stored_sessions_close(making->store, clock_wall_ms(),
                                    &making->last, &count);

    if (err != 0) {
        const char *failure = store_failure(making->store);

        return fail(failure[0] != '\0' ? failure : err_text(err));
    }
    (void)printf("Sessions closed: %zu.\n", count);
    return 0;
}

/* Appends a membership record in which this server is the only voter. The
 * record describes a reconfiguration in progress, with identical old and new
 * members. The server completes it after becoming the leader, which publishes
 * the members in /zookeeper/config. */
static int write_members(struct making *making)
{
    struct member *all =
        ARENA_NEW(making->arena, struct member, making->members.count);
    struct members record = {.now = {all, making->members.count}};
    struct txn txn = {.op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI};
    struct store_op op = {.type = STORE_APPEND, .zxid = making->last + 1};
    struct buf bytes = {0};
    int err;

    for (size_t i = 0; i < making->members.count; i++) {
        bool self = making->members.items[i].id == making->config->my_id;

        all[i] = making->members.items[i];
        all[i].group = 0;
        all[i].data = self ? making->durable->data_id : 0;
        members_text_set_role(&all[i], !self, making->arena);
    }
    record.old = record.now;
    txn.time_ms = clock_wall_ms();
    members_encode(&record, &bytes);
    txn_encode(&txn, &bytes);
    op.payload = blob_copy(buf_bytes(&bytes));
    buf_finish(&bytes);
    err = run(making, &op);
    blob_unref(op.payload);
    return err;
}

/* Writes all changes, with the membership record last. The server has no quorum
 * until that record is written, so an interrupted run cannot produce a
 * partially recovered ensemble. */
static int write_all(struct making *making)
{
    int err = write_id(making);

    if (err == 0 && closes_sessions(making)) {
        err = close_sessions(making);
    }
    return err != 0 || !has_members(making) ? err : write_members(making);
}

int new_ensemble_run(const struct config *config,
                     const struct new_ensemble_options *options)
{
    struct making making = {
        .config = config, .options = options, .arena = arena_create(4096)};
    int err;

    as_owner_begin(config->data_dir);
    err = open_data(&making);
    err = err != 0 ? err : find_members(&making);
    if (err == 0 && may_have_lost_writes(&making)) {
        print_plan(&making);
        err = ask(&making);
    } else if (err == 0) {
        (void)printf("Server %" PRIu64 " begins the ensemble with its data.\n",
                     server_number(config->my_id));
    }
    err = err != 0 ? err : write_all(&making);
    store_close(making.store);
    as_owner_end();
    if (err == 0) {
        (void)printf("Done. Start corrald as ever.\n");
        print_promotions(&making, "When it serves and the others run, too, "
                                  "give them their votes:\n");
    }
    arena_destroy(making.arena);
    return err == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
