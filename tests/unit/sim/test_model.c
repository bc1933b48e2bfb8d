/* Tests that the reference model computes the right states from a valid
 * history, and reports an invalid history. */
#include <criterion/criterion.h>

#include "tests/sim/model_write.h"
#include "tests/unit/sim/rig.h"
#include "znode/tree.h"

#define SESSION UINT64_C(0x0100000100000001)

static struct rig rig;
static struct model *model;
static struct arena *arena;

static void up(void)
{
    rig_init(&rig);
    model = model_create();
    arena = arena_create(1024);
}

static void down(void)
{
    arena_destroy(arena);
    model_destroy(model);
    rig_finish(&rig);
}

TestSuite(sim_model, .init = up, .fini = down);

static const char *apply(zxid_t zxid, const struct blob *blob)
{
    struct txn txn;

    cr_assert_eq(txn_decode(blob_bytes(blob), arena, &txn), 0);
    return model_apply(model, zxid, &txn);
}

static const struct model_state *at(const char *path, zxid_t zxid)
{
    return model_at(model, slice_from_text(path), zxid);
}

Test(sim_model, returns_the_state_of_a_znode_at_each_zxid)
{
    cr_assert_null(apply(1, rig_session(&rig, SESSION)));
    cr_assert_null(apply(2, rig_create(&rig, SESSION, 1, "/a", "x")));
    cr_assert_null(apply(3, rig_set(&rig, SESSION, 2, "/a", "y", 1)));
    cr_assert_null(apply(4, rig_create(&rig, SESSION, 3, "/a/b", "z")));
    cr_assert_null(apply(5, rig_delete(&rig, SESSION, 4, "/a/b")));
    cr_assert_null(apply(6, rig_delete(&rig, SESSION, 5, "/a")));
    cr_assert_not(at("/a", 1)->exists);
    cr_assert_eq(at("/a", 2)->data, model_hash(SLICE_LITERAL("x")));
    cr_assert_eq(at("/a", 3)->version, 1);
    cr_assert_eq(at("/a", 4)->children_count, 1);
    cr_assert_eq(at("/a", 4)->pzxid, 4);
    cr_assert_eq(at("/a", 5)->children_count, 0);
    cr_assert_not(at("/a", 6)->exists);
    cr_assert_not(at("/unknown", 6)->exists);
}

/* Checks one watch event of the transaction at zxid. */
static void expect_event(zxid_t zxid, size_t index, enum zk_event_type type,
                         const char *path)
{
    const struct model_txn *txn =
        model_txn(model, model_txns_upto(model, zxid) - 1);

    cr_assert_lt(index, txn->events_count);
    cr_assert_eq(txn->events[index].type, type);
    cr_assert(slice_equal_text(txn->events[index].node->path, path));
}

Test(sim_model, predicts_the_watch_events_of_each_transaction)
{
    cr_assert_null(apply(1, rig_session(&rig, SESSION)));
    cr_assert_null(apply(2, rig_create(&rig, SESSION, 1, "/a", "x")));
    cr_assert_null(apply(3, rig_create(&rig, SESSION, 2, "/a/b", "z")));
    cr_assert_null(apply(4, rig_set(&rig, SESSION, 3, "/a", "y", 1)));
    expect_event(2, 0, ZK_EVENT_CREATED, "/a");
    expect_event(2, 1, ZK_EVENT_CHILDREN_CHANGED, "/");
    expect_event(3, 0, ZK_EVENT_CREATED, "/a/b");
    expect_event(3, 1, ZK_EVENT_CHILDREN_CHANGED, "/a");
    expect_event(4, 0, ZK_EVENT_DATA_CHANGED, "/a");
    cr_assert_eq(model_txn(model, 0)->events_count, 0);
    cr_assert_eq(model_txn(model, 3)->events_count, 1);
}

Test(sim_model, keeps_old_states_after_many_updates)
{
    cr_assert_null(apply(1, rig_session(&rig, SESSION)));
    cr_assert_null(apply(2, rig_create(&rig, SESSION, 1, "/a", "x")));
    for (int i = 1; i <= 1000; i++) {
        struct txn txn = {
            .session_id = SESSION,
            .op = ZK_OP_SET_DATA,
            .request_op = ZK_OP_SET_DATA,
            .set_data = {.path = SLICE_LITERAL("/a"), .version = i}};

        cr_assert_null(model_apply(model, (zxid_t)(2 + i), &txn));
    }
    cr_assert_eq(at("/a", 5)->version, 3);
    cr_assert_eq(at("/a", 1000)->version, 998);
}

Test(sim_model, rejects_transactions_that_conflict_with_the_state)
{
    cr_assert_not_null(apply(1, rig_create(&rig, SESSION, 1, "/a", "x")));
    cr_assert_null(apply(2, rig_session(&rig, SESSION)));
    cr_assert_not_null(apply(2, rig_create(&rig, SESSION, 1, "/b", "x")));
    cr_assert_null(apply(3, rig_create(&rig, SESSION, 1, "/a", "x")));
    cr_assert_not_null(apply(4, rig_create(&rig, SESSION, 2, "/a", "x")));
    cr_assert_not_null(apply(5, rig_create(&rig, SESSION, 2, "/n/b", "x")));
    cr_assert_not_null(apply(6, rig_set(&rig, SESSION, 2, "/a", "y", 5)));
    cr_assert_not_null(apply(7, rig_set(&rig, SESSION, 2, "/n", "y", 1)));
    cr_assert_not_null(apply(8, rig_delete(&rig, SESSION, 2, "/n")));
    cr_assert_not_null(apply(9, rig_session(&rig, SESSION)));
}

Test(sim_model, rejects_a_decreasing_sequence_number)
{
    cr_assert_null(apply(1, rig_session(&rig, SESSION)));
    cr_assert_null(
        apply(2, rig_create(&rig, SESSION, 1, "/n-0000000004", "x")));
    cr_assert_null(
        apply(3, rig_create(&rig, SESSION, 2, "/n-0000000006", "x")));
    cr_assert_not_null(
        apply(4, rig_create(&rig, SESSION, 3, "/n-0000000005", "x")));
}

Test(sim_model, closing_a_session_deletes_its_ephemeral_znodes)
{
    struct txn txn = {.session_id = SESSION,
                      .op = ZK_OP_CREATE,
                      .request_op = ZK_OP_CREATE,
                      .create = {.path = SLICE_LITERAL("/e"),
                                 .data = SLICE_LITERAL("x"),
                                 .ephemeral_owner = SESSION}};

    cr_assert_null(apply(1, rig_session(&rig, SESSION)));
    cr_assert_null(model_apply(model, 2, &txn));
    cr_assert(at("/e", 2)->exists);
    cr_assert_null(apply(3, rig_close(&rig, SESSION, 1)));
    cr_assert_not(at("/e", 3)->exists);
    cr_assert_eq(model_session(model, SESSION)->closed, 3);
    cr_assert_eq(model_sessions_open(model), 0);
}

Test(sim_model, comparison_with_a_tree_detects_missing_changed_and_extra_znodes)
{
    struct tree *tree = tree_create(1);
    struct apply_result result;
    struct txn txn;

    cr_assert_null(model_compare(model, tree));
    cr_assert_null(apply(1, rig_session(&rig, SESSION)));
    cr_assert_null(apply(2, rig_create(&rig, SESSION, 1, "/a", "x")));
    cr_assert_not_null(model_compare(model, tree)); /* a missing znode */
    cr_assert_eq(txn_decode(blob_bytes(rig.blobs[1]), arena, &txn), 0);
    cr_assert(tree_apply(tree, 2, &txn, arena, &result));
    cr_assert_null(model_compare(model, tree));
    cr_assert_null(apply(3, rig_set(&rig, SESSION, 2, "/a", "y", 1)));
    cr_assert_not_null(model_compare(model, tree)); /* different data */
    cr_assert_null(apply(4, rig_delete(&rig, SESSION, 3, "/a")));
    cr_assert_not_null(model_compare(model, tree)); /* an extra znode */
    tree_destroy(tree);
}

Test(sim_model, a_ttl_znode_expires_only_after_its_ttl)
{
    struct txn create = {.op = ZK_OP_CREATE,
                         .request_op = ZK_OP_CREATE_TTL,
                         .time_ms = 1000,
                         .create = {.path = SLICE_LITERAL("/t"),
                                    .ephemeral_owner = zk_owner_from_ttl(50)}};
    struct txn expire = {.op = ZK_OP_DELETE,
                         .request_op = ZK_OP_DELETE_CONTAINER,
                         .time_ms = 1050,
                         .remove = {SLICE_LITERAL("/t")}};

    cr_assert_null(model_apply(model, 1, &create));
    cr_assert_null(model_find_expired(model, 1050));
    cr_assert_not_null(model_find_expired(model, 1051));
    cr_assert_not_null(model_apply(model, 2, &expire));
    expire.time_ms++;
    cr_assert_null(model_apply(model, 3, &expire));
    cr_assert_null(model_find_expired(model, 1051));
}

/* Returns true if the model lets a recursive delete of /a delete these three
 * paths in this order. */
static bool accepts_deletes(const char *first, const char *second,
                            const char *third)
{
    const struct slice path = SLICE_LITERAL("/a");
    const struct sim_features features = {0};
    const struct model_view view = {.model = model,
                                    .zxid = model_zxid(model),
                                    .features = &features,
                                    .arena = arena};
    const struct client_request request = {.op = ZK_OP_REMOVE_RECURSIVE,
                                           .remove_recursive = {path, 3}};
    struct txn changes[] = {
        {.op = ZK_OP_DELETE, .remove = {slice_from_text(first)}},
        {.op = ZK_OP_DELETE, .remove = {slice_from_text(second)}},
        {.op = ZK_OP_DELETE, .remove = {slice_from_text(third)}},
        {.op = ZK_OP_CHECK, .check = {path}}};
    const struct txn txn = {.op = ZK_OP_MULTI, .multi = {changes, 4}};
    struct model_outcome outcome;

    model_predict_write(&view, &request, view.zxid + 1, 0, &outcome);
    cr_assert_eq(outcome.code, ZK_OK);
    return model_txns_equal(&outcome.txn, &txn);
}

Test(sim_model,
     a_recursive_delete_must_delete_each_child_once_before_its_parent)
{
    cr_assert_null(apply(1, rig_session(&rig, SESSION)));
    cr_assert_null(apply(2, rig_create(&rig, SESSION, 1, "/a", "")));
    cr_assert_null(apply(3, rig_create(&rig, SESSION, 2, "/a/b", "")));
    cr_assert_null(apply(4, rig_create(&rig, SESSION, 3, "/a/c", "")));
    cr_assert(accepts_deletes("/a/b", "/a/c", "/a"));
    cr_assert(accepts_deletes("/a/c", "/a/b", "/a"));
    cr_assert_not(accepts_deletes("/a/b", "/a", "/a/c"));
    cr_assert_not(accepts_deletes("/a/b", "/a/b", "/a"));
    cr_assert_not(accepts_deletes("/a/b", "/x/c", "/a"));
}
