/* The data gets a new cluster id and a membership record in which this server
 * is the only voter. The other servers remain in the record as observers. This
 * server therefore keeps connecting to them, and any server that comes back
 * learns that its ensemble has been replaced (server/peers/hello.c).
 *
 * All sessions are closed, because any session may have lost an ephemeral
 * znode, and its client would otherwise still believe that it holds a lock. A
 * placeholder session then holds back new locks until those clients have timed
 * out (replica/clients/lock_wait.c). */
#include "server/maintenance/new_ensemble_plan.h"

#include <string.h>

#include "base/buf.h"
#include "proto/cluster_id.h"
#include "proto/members_text.h"
#include "proto/quorum.h"
#include "proto/recovery.h"
#include "proto/txn.h"
#include "server/membership/membership.h"

/* Adds this server, which the last membership record no longer contains, with
 * the address from its own configuration. */
static const char *add_self_to_members(struct new_ensemble_plan *plan)
{
    struct member_list configured;
    const struct member *self = NULL;

    if (plan->ensemble) {
        const char *wrong = members_text_parse(plan->configured_members,
                                               plan->arena, &configured);

        if (wrong != NULL) {
            return wrong;
        }
        self = members_find(&configured, plan->self_id);
    }
    if (self == NULL) {
        return "this server was removed from the ensemble and its address "
               "is unknown; add the server.N lines to its configuration";
    }
    if (plan->members.count >= MEMBERS_RECORD_MAX) {
        return "this server was removed from the ensemble and cannot be added "
               "back because the member list is full; run this command on "
               "another server";
    }
    plan->members = members_copy_with(&plan->members, self, plan->arena);
    return NULL;
}

/* Reads the members from the last dynamic record, or from zoo.cfg if there is
 * no such record or the data has been relocated. */
static const char *find_members(struct new_ensemble_plan *plan)
{
    const struct durable_state *durable = &plan->durable;
    struct members found;

    if (!durable_has_dynamic_members(durable) || plan->relocated) {
        const char *wrong = members_text_parse(plan->configured_members,
                                               plan->arena, &plan->members);

        plan->rules[0] = plan->members;
        return wrong;
    }
    if (members_decode(
            blob_bytes(durable->members[durable->members_count - 1].payload),
            plan->arena, &found) != 0) {
        return "the list of ensemble members stored in dataDir is corrupt; "
               "run this command on another server";
    }
    plan->rules[0] = found.now;
    plan->rules[1] = found.old;
    plan->members = addresses_for_recovery(&found, plan->arena);
    return members_find(&plan->members, plan->self_id) != NULL
               ? NULL
               : add_self_to_members(plan);
}

const char *new_ensemble_plan_prepare(struct new_ensemble_plan *plan)
{
    const struct durable_state *durable = &plan->durable;

    if (durable->recovering || durable->epoch_current == 0) {
        return "this server does not have a complete copy of the data; run "
               "this command on another server";
    }
    plan->last =
        durable->zxid_last != 0 ? durable->zxid_last : durable->zxid_checkpoint;
    plan->writes_members =
        plan->ensemble || durable_has_dynamic_members(durable);
    plan->may_lose_writes =
        !plan->ensemble || !durable->alone || plan->min_zxid != 0;
    plan->closes_sessions = plan->may_lose_writes && !plan->keep_sessions;
    return plan->writes_members ? find_members(plan) : NULL;
}

static bool has_quorum_in(const struct new_ensemble_plan *plan,
                          const struct member_list *list, uint64_t voters)
{
    uint64_t listed = 0;

    for (size_t i = 0; i < list->count; i++) {
        const struct member *member =
            members_find(&plan->members, list->items[i].id);

        listed |= (voters >> (member - plan->members.items) & 1) << i;
    }
    return list->count > 0 && quorum_reached_in_list(list, listed);
}

bool new_ensemble_plan_has_quorum(const struct new_ensemble_plan *plan,
                                  uint64_t voters, bool any)
{
    bool now = has_quorum_in(plan, &plan->rules[0], voters);
    bool old = plan->rules[1].count == 0
                   ? now
                   : has_quorum_in(plan, &plan->rules[1], voters);

    return any ? now || old : now && old;
}

static int run_store_op(const struct store_runner *store,
                        const struct store_op *op)
{
    struct store_result result = {0};

    store->run(store->context, op, 1, &result);
    return result.err;
}

/* Returns the accepted epoch to store. The server's next epoch will be higher
 * than this one. */
static uint32_t epoch_to_accept(const struct new_ensemble_plan *plan)
{
    uint32_t accepted = plan->durable.epoch_accepted;
    uint32_t named = zxid_epoch(plan->min_zxid);
    uint32_t aged =
        accepted + (accepted < RECOVERY_EPOCH_MAX ? plan->epochs_for_age : 0);

    return recovery_epoch(named > aged ? named : aged);
}

/* Writes the new cluster id and epochs, and advances *last if epochs are
 * skipped. This must be the first change, because with the old id the server
 * could still follow one of the other servers. */
static int write_cluster_id(const struct new_ensemble_plan *plan,
                            const struct store_runner *store, uint32_t random,
                            zxid_t *last)
{
    const struct durable_state *durable = &plan->durable;
    struct store_op op = {.type = STORE_EPOCHS,
                          .epoch_accepted = epoch_to_accept(plan),
                          .epoch_current = durable->epoch_current};

    /* The lost servers may have used any zxid in the skipped epochs, so start a
     * new epoch for the transactions of the recovery. */
    if (op.epoch_accepted > durable->epoch_accepted) {
        op.epoch_current = ++op.epoch_accepted;
        *last = zxid_make(op.epoch_current, 0);
    }
    memcpy(op.cluster_id, durable->cluster_id, sizeof(op.cluster_id));
    cluster_id_advance(op.cluster_id, random);
    return run_store_op(store, &op);
}

/* Appends the transaction to the log, after the contents of `bytes`. Frees that
 * buffer. */
static int append_txn(const struct store_runner *store, zxid_t zxid,
                      struct buf *bytes, const struct txn *txn)
{
    struct store_op op = {.type = STORE_APPEND, .zxid = zxid};
    int err;

    txn_encode(txn, bytes);
    op.payload = blob_copy(buf_bytes(bytes));
    buf_deinit(bytes);
    err = run_store_op(store, &op);
    blob_unref(op.payload);
    return err;
}

/* Appends empty transactions that lead to the recovery's epoch in steps small
 * enough to preserve the epoch table. If the data is an old copy, the table
 * then excludes the lost transactions, and the server closes the sessions that
 * have seen them. Advances *last, which is the start of the recovery's epoch.
 */
static int preserve_epoch_table(const struct new_ensemble_plan *plan,
                                const struct store_runner *store,
                                int64_t time_ms, zxid_t *last)
{
    const struct txn txn = {.op = ZK_OP_MULTI,
                            .request_op = ZK_OP_MULTI,
                            .time_ms = time_ms,
                            .epoch_tag = plan->epoch_tag};
    uint32_t epoch = zxid_epoch(plan->last), target = zxid_epoch(*last);
    int err = 0;

    while (err == 0 && epoch < target) {
        struct buf bytes = {0};

        epoch += (uint32_t)min_size(target - epoch, RECOVERY_SKIPPED_EPOCHS);
        *last = zxid_make(epoch, 1);
        err = append_txn(store, *last, &bytes, &txn);
    }
    return err;
}

/* Creates the placeholder, closes all other sessions if the plan says so, and
 * advances *last. */
static int replace_sessions(const struct new_ensemble_plan *plan,
                            const struct store_runner *store, int64_t time_ms,
                            zxid_t *last, struct new_ensemble_result *result)
{
    struct txn txn = {.op = ZK_OP_CREATE_SESSION,
                      .request_op = ZK_OP_CREATE_SESSION,
                      .origin_id = plan->self_id,
                      .time_ms = time_ms};
    int err;

    txn.create_session.timeout_ms = plan->lock_wait_ms;
    memcpy(txn.create_session.password, plan->placeholder_password,
           sizeof(txn.create_session.password));
    err = stored_sessions_close(store, &plan->durable, time_ms, last,
                                plan->lock_wait_ms != 0 ? &txn : NULL,
                                plan->closes_sessions ? &result->sessions_closed
                                                      : NULL);
    result->lock_wait_ms = txn.create_session.timeout_ms;
    result->placeholder_id = txn.session_id;
    return err;
}

/* Appends a membership record in which this server is the only voter. The
 * record describes a reconfiguration in progress, with identical old and new
 * members. The server completes it after becoming the leader, which publishes
 * the members in /zookeeper/config. */
static int write_members(const struct new_ensemble_plan *plan,
                         const struct store_runner *store, int64_t time_ms,
                         zxid_t zxid)
{
    struct member *all =
        ARENA_NEW(plan->arena, struct member, plan->members.count);
    struct members record = {.now = {all, plan->members.count}};
    struct txn txn = {
        .op = ZK_OP_MULTI, .request_op = ZK_OP_MULTI, .time_ms = time_ms};
    struct buf bytes = {0};

    for (size_t i = 0; i < plan->members.count; i++) {
        bool self = plan->members.items[i].id == plan->self_id;

        all[i] = plan->members.items[i];
        all[i].group = 0;
        all[i].data = self ? plan->durable.data_id : 0;
        members_text_set_role(&all[i], !self, plan->arena);
    }
    record.old = record.now;
    members_encode(&record, &bytes);
    return append_txn(store, zxid, &bytes, &txn);
}

/* The membership record is written last. The server has no quorum until then,
 * so an interrupted run cannot produce a partially recovered ensemble. */
int new_ensemble_plan_write(const struct new_ensemble_plan *plan,
                            const struct store_runner *store, int64_t time_ms,
                            uint32_t random, struct new_ensemble_result *result)
{
    zxid_t last = plan->last;
    int err = write_cluster_id(plan, store, random, &last);

    *result = (struct new_ensemble_result){0};
    if (err == 0 && !plan->may_lose_writes) {
        err = preserve_epoch_table(plan, store, time_ms, &last);
    }
    /* A conversion keeps the sessions, but still waits for lock holders that an
     * old copy would not know. */
    if (err == 0 && !plan->keep_sessions) {
        err = replace_sessions(plan, store, time_ms, &last, result);
    }
    return err != 0 || !plan->writes_members
               ? err
               : write_members(plan, store, time_ms, last + 1);
}
