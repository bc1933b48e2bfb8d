/* Tests of how zab starts from checkpoint and log. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture.h"

#include "base/err.h"

static const zxid_t full_log[] = {Z(1, 3), Z(1, 4), Z(1, 5), Z(1, 6),
                                  Z(2, 1), Z(2, 2), Z(2, 3)};

/* Prepares a disk in epoch 2 with the given log and a checkpoint at 1.4. The
 * log is known to be committed up to 2.1. */
static void fill_disk_with(struct fixture *f, const zxid_t *log, size_t count,
                           unsigned chunks)
{
    fixture_init_standalone(f);
    f->durable.cluster_id[0] = 9;
    fixture_set_epochs(f, 2, 2);
    fixture_set_checkpoint(f, Z(1, 4), chunks, FIXTURE_CHUNK_SIZE);
    for (size_t i = 0; i < count; i++) {
        fixture_append(f, log[i]);
    }
    f->durable.zxid_committed = Z(2, 1);
}

static void fill_disk(struct fixture *f)
{
    fill_disk_with(f, full_log, 7, 5);
}

/* Changes the epochs on a prepared disk and keeps its committed zxid. */
static void change_epochs(struct fixture *f, uint32_t accepted,
                          uint32_t current)
{
    zxid_t committed = f->durable.zxid_committed;

    fixture_set_epochs(f, accepted, current);
    f->durable.zxid_committed = committed;
}

/* What is known committed is delivered before the election, the rest when the
 * epoch is taken up; nothing is proposed before all of it is delivered. */
Test(zab_boot, tree_then_committed_log_then_election_then_the_rest)
{
    struct fixture f;

    fill_disk(&f);
    f.records_per_read = 2;
    fixture_create(&f);
    fixture_tick(&f, 1);
    while (f.tree_loads == 0) {
        cr_assert_eq(fixture_pending_writes(&f), 0);
        cr_assert_leq(fixture_pending_reads(&f), 2);
        fixture_read(&f);
    }
    cr_assert_eq(fixture_op_count(&f, STORE_READ_CLOSE),
                 1); /* a chunk had been asked ahead */
    cr_assert_eq(zab_committed(f.zab), zxid_make(2, 1));
    while (fixture_pending_reads(&f) > 0) {
        cr_assert_eq(fixture_pending_writes(&f), 0);
        fixture_read(&f);
    }
    cr_assert_eq(f.delivered, zxid_make(2, 1));
    fixture_write(&f, 1);
    cr_assert_eq(f.delivered, zxid_make(2, 1));
    fixture_write(&f, 1);
    cr_assert_eq(zab_role(f.zab), ZAB_LEADING);
    cr_assert_not(zab_can_propose(f.zab));
    fixture_barrier(&f, 1);
    cr_assert_eq(zab_epoch(f.zab), 3);
    fixture_settle(&f);
    cr_assert_eq(f.delivered, zxid_make(2, 3));
    cr_assert(zab_can_propose(f.zab));
    cr_assert_eq(zab_next_zxid(f.zab), zxid_make(3, 1));
    /* The barrier's place is behind the whole log. */
    cr_assert_eq(fixture_completions(&f), 6);
    cr_assert(fixture_completion(&f, 5)->type == ZAB_BARRIER_DONE);
    cr_assert_eq(disk_model_durable(f.disk)->cluster_id[0], 9);
    fixture_finish(&f);
}

/* However the log is cut into chunks, and whatever was known committed. */
Test(zab_boot, every_chunk_size_and_committed_zxid)
{
    for (size_t chunk = 1; chunk <= 8; chunk++) {
        for (size_t known = 0; known <= 7; known++) {
            struct fixture f;

            fill_disk_with(&f, full_log, 7, (unsigned)(1 + known % 4));
            f.records_per_read = chunk;
            f.durable.zxid_committed = known == 7 ? 0 : full_log[known];
            fixture_serve(&f);
            cr_assert_eq(f.delivered, zxid_make(2, 3));
            cr_assert_eq(fixture_completions(&f), 5);
            fixture_finish(&f);
        }
    }
}

Test(zab_boot, a_checkpoint_without_a_log)
{
    struct fixture f;

    fill_disk_with(&f, NULL, 0, 5);
    f.durable.zxid_committed = f.durable.zxid_checkpoint;
    fixture_serve(&f);
    cr_assert_eq(f.delivered, zxid_make(1, 4));
    cr_assert_eq(fixture_completions(&f), 0);
    fixture_finish(&f);
}

/* A batch header may name what was torn off behind it. */
Test(zab_boot, committed_behind_the_torn_end_is_cut_to_it)
{
    struct fixture f;

    fill_disk(&f);
    f.durable.zxid_committed = zxid_make(2, 9);
    fixture_serve(&f);
    cr_assert_eq(f.delivered, zxid_make(2, 3));
    fixture_finish(&f);
}

Test(zab_boot, epoch_accepted_without_being_taken_up_is_not_used_again)
{
    struct fixture f;

    fill_disk(&f);
    change_epochs(&f, 7, 2);
    fixture_serve(&f);
    cr_assert_eq(zab_epoch(f.zab), 8);
    fixture_finish(&f);
}

/* Starts a server that must fail for the given reason, and frees the fixture.
 * Returns true if the server reported corruption. */
static bool boot_to_end(struct fixture *f, const char *why)
{
    bool corrupt;

    fixture_create(f);
    fixture_tick(f, 1);
    for (unsigned i = 0; i < 100 && f->fatal_reason == NULL; i++) {
        cr_assert(fixture_pending_reads(f) + fixture_pending_writes(f) > 0);
        if (fixture_pending_reads(f) > 0) {
            fixture_read(f);
        } else {
            fixture_write(f, 1);
        }
    }
    cr_assert_str_eq(f->fatal_reason, why);
    corrupt = f->corrupt;
    /* Nothing more comes of it. */
    buf_clear(&f->trace);
    fixture_tick(f, 1);
    fixture_expect_trace(f, "> tick\n");
    cr_assert_not(zab_can_propose(f->zab));
    fixture_finish(f);
    return corrupt;
}

static void boot_to_damage(struct fixture *f, const char *why)
{
    cr_assert(boot_to_end(f, why));
}

Test(zab_boot, a_gap_in_the_log_is_damage)
{
    static const zxid_t gap_at_new_epoch[] = {Z(1, 3), Z(1, 4), Z(1, 5),
                                              Z(1, 6), Z(2, 2), Z(2, 3)};
    static const zxid_t gap_after_checkpoint[] = {Z(1, 6), Z(2, 1)};
    struct fixture f;

    fill_disk_with(&f, gap_at_new_epoch, 6, 5);
    boot_to_damage(&f, "the transaction log has a gap");
    fill_disk_with(&f, gap_after_checkpoint, 2, 5);
    boot_to_damage(&f, "the transaction log has a gap");
}

Test(zab_boot, a_log_that_misses_what_is_committed_is_damage)
{
    struct fixture f;

    fill_disk(&f);
    f.durable.zxid_committed = zxid_make(1, 9);
    boot_to_damage(&f,
                   "committed records are missing from the transaction log");
}

/* What it promised is not known: as one that recovers it would be asked for
 * that too soon. */
Test(zab_boot, a_log_later_than_the_state_files_is_the_end)
{
    struct fixture f;

    fill_disk(&f);
    change_epochs(&f, 1, 1);
    cr_assert_not(
        boot_to_end(&f, "the files state.0 and state.1 in dataDir are older "
                        "than the transaction log (check whether they were "
                        "restored from a backup without the matching log)"));
}

Test(zab_boot, the_last_epoch_is_the_end)
{
    struct fixture f;

    fill_disk(&f);
    change_epochs(&f, UINT32_MAX, 2);
    cr_assert_not(boot_to_end(
        &f,
        "cannot start a new epoch: the maximum epoch number has been reached"));
}

/* What the disk says in answer to the first read. */
static void boot_with_answer(struct store_result answer, const char *why,
                             bool damage)
{
    struct fixture f;
    struct zab_effects effects = {0};

    fill_disk(&f);
    fixture_create(&f);
    fixture_tick(&f, 1);
    if (answer.type == STORE_READ_LOG) {
        while (f.tree_loads == 0) {
            fixture_read(&f);
        }
        while (fixture_next_read(&f)->type != STORE_READ_LOG) {
            fixture_read(&f);
        }
    }
    answer.seq = fixture_next_read(&f)->seq;
    answer.reader_id = fixture_next_read(&f)->reader_id;
    zab_step(f.zab,
             &(struct zab_input){.type = ZAB_IN_RESULT, .result = &answer},
             &effects);
    cr_assert_eq(effects.count, 1);
    cr_assert_eq(effects.items[0].type, ZAB_FATAL);
    cr_assert_str_eq(effects.items[0].why, why);
    cr_assert_eq(effects.items[0].damage, damage);
    free(effects.items);
    blob_unref(answer.payload);
    fixture_finish(&f);
}

Test(zab_boot, answers_of_the_disk_that_cannot_be)
{
    struct store_result snap = {.type = STORE_READ_SNAP, .last = true};
    struct store_result log = {.type = STORE_READ_LOG, .last = true};

    snap.zxid = zxid_make(1, 5);
    boot_with_answer(snap,
                     "the checkpoint in dataDir has an unexpected zxid, so it "
                     "is corrupt or was replaced while the server was running",
                     true);
    snap.err = ERR_CORRUPT;
    boot_with_answer(snap, "cannot read the checkpoint", false);
    snap.err = ERR_NOT_FOUND; /* there is one */
    boot_with_answer(snap, "cannot read the checkpoint", false);

    boot_with_answer(
        log, "the transaction log ends before the last committed record", true);
    log.last = false;
    boot_with_answer(
        log, "the transaction log ends before the last committed record", true);
    log.payload = blob_copy(SLICE_LITERAL("123"));
    boot_with_answer(log, "the transaction log contains a malformed record",
                     true);
    log.payload = NULL;
    log.err = ERR_CORRUPT;
    boot_with_answer(log, "cannot read the transaction log", false);
}
