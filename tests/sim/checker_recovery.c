/* Follows a recovery with corrald --new-ensemble. The history of the survivor
 * becomes the committed history, so exactly the suffix that the survivor lacks
 * is lost. The recovery must use new zxids, close all sessions, and make the
 * survivor the only voter without dropping any member that it knows. */
#include "base/check.h"
#include "base/mem.h"
#include "tests/sim/checker_internal.h"

uint32_t checker_highest_epoch(const struct checker *c)
{
    return c->reigns_count == 0 ? 0 : (uint32_t)c->reigns_count - 1;
}

static void recommit(struct checker *c, zxid_t zxid)
{
    struct entry *entry = checker_log_entry(c, zxid);
    struct txn txn;

    CHECK(entry != NULL);
    (void)runs_append(&c->committed, zxid);
    (void)checker_log_apply(c, zxid, entry, &txn);
}

void checker_recovery_begin(struct checker *c, unsigned server,
                            const struct durable_state *durable)
{
    const struct runs *log = &c->servers[server].asked;
    struct runs before = c->committed;

    checker_started(c, server, durable);
    c->committed = (struct runs){0};
    model_destroy(c->model);
    c->model = model_create();
    /* The survivor's snapshot contains a prefix of the old history. */
    for (zxid_t zxid = runs_next(&before, 0); zxid != 0 && zxid < log->base;
         zxid = runs_next(&before, zxid)) {
        recommit(c, zxid);
    }
    for (zxid_t zxid = log->base != 0 ? log->base : runs_next(log, 0);
         zxid != 0; zxid = runs_next(log, zxid)) {
        recommit(c, zxid);
    }
    if (runs_last(&c->committed) < runs_last(&before)) {
        sim_count(c->sim, "new ensembles that lost committed writes");
    }
    runs_finish(&before);
    c->recovery.epoch = checker_highest_epoch(c);
    c->recovery.members = *checker_members(c);
    c->recovery.has_record = checker_dynamic_zxid(c, UINT64_MAX) != 0;
}

void checker_recovery_wrote(struct checker *c, unsigned server,
                            const struct store_op *op)
{
    struct server *s = &c->servers[server];
    struct reign *reign;

    checker_durable(c, server, op);
    if (op->type != STORE_APPEND) {
        return;
    }
    reign = checker_log_reign(c, zxid_epoch(op->zxid));
    if (reign == NULL || zxid_epoch(op->zxid) <= c->recovery.epoch ||
        zxid_counter(op->zxid) != reign->count + 1) {
        sim_fail(c->sim,
                 "Recovery: 0x%llx does not follow all zxids up to epoch %u",
                 (unsigned long long)op->zxid, c->recovery.epoch);
        return;
    }
    (void)runs_append(&s->asked, op->zxid);
    reign->leader = server;
    reign->committed = op->zxid;
    reign->entries = mem_grow(reign->entries, &reign->capacity,
                              reign->count + 1, sizeof(reign->entries[0]));
    reign->entries[reign->count++] =
        (struct entry){.hash = model_hash(blob_bytes(op->payload)),
                       .payload = blob_ref(op->payload)};
    checker_members_proposed(c, op->zxid, blob_bytes(op->payload));
    recommit(c, op->zxid);
}

static bool lists_all(const struct member_list *list,
                      const struct member_list *required)
{
    for (size_t i = 0; i < required->count; i++) {
        if (members_find(list, required->items[i].id) == NULL) {
            return false;
        }
    }
    return true;
}

static bool is_only_voter(const struct member_list *list,
                          const struct identity *identity)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct member *member = &list->items[i];

        if (member->id == identity->number
                ? member->weight == 0 || member->data != identity->data_id
                : member->weight > 0) {
            return false;
        }
    }
    return true;
}

void checker_recovery_end(struct checker *c, unsigned server)
{
    const struct identity *identity = &c->servers[server].identity;
    const struct members *members = checker_members(c);

    if (model_sessions_open(c->model) != 0) {
        sim_fail(c->sim, "Recovery: %zu sessions remain open",
                 model_sessions_open(c->model));
    }
    if (!is_only_voter(&members->now, identity) ||
        !is_only_voter(&members->old, identity)) {
        sim_fail(c->sim, "Recovery: server %u is not the only voter", server);
    }
    if (c->recovery.has_record &&
        (!lists_all(&members->now, &c->recovery.members.now) ||
         !lists_all(&members->now, &c->recovery.members.old))) {
        sim_fail(c->sim, "Recovery: a former member is not listed, so it "
                         "cannot learn that its ensemble was replaced");
    }
}
