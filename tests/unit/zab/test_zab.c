/* Tests of zab in an ensemble of one. */
#include <criterion/criterion.h>

#include "tests/unit/zab/fixture.h"

Test(zab_single_server, first_start_matches_the_golden_trace)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_create(&f);
    fixture_tick(&f, 1);
    fixture_settle(&f);
    fixture_expect_trace(&f, "> tick\n"
                             "tree begin\n"
                             "store read-snap seq=1 reader=1\n"
                             "store read-snap seq=2 reader=1\n"
                             "> read-snap seq=1 reader=1 "
                             "err=\"not found\"\n"
                             "store read-close seq=3 reader=1\n"
                             "tree end 0.0\n"
                             "store epochs seq=4 accepted=1 current=1\n"
                             "> stored 4\n"
                             "store epochs seq=5 accepted=1 current=1\n"
                             "> stored 5\n"
                             "role: a quorum has acknowledged the new epoch\n"
                             "> read-snap seq=2 reader=1 "
                             "err=\"not found\"\n");
    fixture_propose(&f, 1);
    fixture_propose(&f, 2);
    fixture_barrier(&f, 7);
    fixture_propose(&f, 3);
    fixture_write(&f, 3);
    fixture_expect_trace(&f, "> propose bytes=1\n"
                             "store append seq=6 1.1 committed=0.0 bytes=1\n"
                             "> propose bytes=2\n"
                             "store append seq=7 1.2 committed=0.0 bytes=2\n"
                             "> barrier 7\n"
                             "> propose bytes=3\n"
                             "store append seq=8 1.3 committed=0.0 bytes=3\n"
                             "> stored 8\n"
                             "deliver 1.1 bytes=1\n"
                             "deliver 1.2 bytes=2\n"
                             "barrier done 7\n"
                             "deliver 1.3 bytes=3\n");
    fixture_finish(&f);
}

Test(zab_single_server, leads_only_when_its_epoch_is_durable)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_create(&f);
    cr_assert_eq(zab_role(f.zab), ZAB_LOOKING);
    cr_assert_eq(zab_leader_id(f.zab), 0);
    fixture_tick(&f, 1);
    while (fixture_pending_reads(&f) > 0) {
        fixture_read(&f);
    }
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(zab_role(f.zab), ZAB_LOOKING);
        cr_assert_not(zab_can_propose(f.zab));
        cr_assert_eq(fixture_pending_writes(&f), 1);
        cr_assert_eq(fixture_next_write(&f)->type, STORE_EPOCHS);
        cr_assert_eq(fixture_next_write(&f)->cluster_id[0], 0xab);
        fixture_write(&f, 1);
    }
    cr_assert_eq(zab_role(f.zab), ZAB_LEADING);
    cr_assert_eq(zab_leader_id(f.zab), 1);
    cr_assert_eq(zab_epoch(f.zab), 1);
    cr_assert_eq(disk_model_durable(f.disk)->epoch_current, 1);
    cr_assert_eq(fixture_count(&f, ZAB_ROLE), 1);
    cr_assert(zab_can_propose(f.zab));
    cr_assert_eq(zab_next_zxid(f.zab), zxid_make(1, 1));
    fixture_finish(&f);
}

/* Further ticks must not repeat a request while the disk is slow. */
Test(zab_single_server, ticks_cause_no_effects_while_loading_or_idle)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_create(&f);
    fixture_tick(&f, 1);
    buf_clear(&f.trace);
    fixture_tick(&f, 1);
    fixture_expect_trace(&f, "> tick\n");
    fixture_settle(&f);
    buf_clear(&f.trace);
    fixture_tick(&f, 1);
    fixture_expect_trace(&f, "> tick\n");
    fixture_finish(&f);
}

Test(zab_single_server, a_crash_loses_only_proposals_that_were_not_yet_durable)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_serve(&f);
    for (unsigned i = 0; i < 5; i++) {
        (void)fixture_propose(&f, 1);
    }
    fixture_write(&f, 3);
    cr_assert_eq(fixture_completions(&f), 3);
    fixture_crash(&f);
    fixture_serve(&f);
    cr_assert_eq(f.delivered, zxid_make(1, 3));
    cr_assert_eq(fixture_completions(&f), 3);
    cr_assert_eq(zab_next_zxid(f.zab), zxid_make(2, 1));
    (void)fixture_propose(&f, 1);
    fixture_settle(&f);
    cr_assert_eq(f.delivered, zxid_make(2, 1));
    fixture_finish(&f);
}

/* Wherever a start crashes, the server never reuses a promised epoch and keeps
 * its cluster ID. */
Test(zab_single_server, the_epoch_rises_at_every_start)
{
    struct fixture f;
    uint32_t before = 0;

    fixture_init_standalone(&f);
    for (unsigned i = 0; i < 12; i++) {
        fixture_create(&f);
        fixture_tick(&f, 1);
        while (fixture_pending_reads(&f) > 0) {
            fixture_read(&f);
        }
        for (unsigned stores = 0; stores < i % 3; stores++) {
            fixture_write(&f, 1);
        }
        if (zab_role(f.zab) == ZAB_LEADING) {
            cr_assert(zab_epoch(f.zab) > before);
            before = zab_epoch(f.zab);
            fixture_settle(&f);
            (void)fixture_propose(&f, 1);
            fixture_settle(&f);
        }
        fixture_crash(&f);
        f.config.entropy[0]++;
    }
    cr_assert_eq(before, 8);
    /* The ID was created with the first promise, and later starts keep it. */
    cr_assert_eq(disk_model_durable(f.disk)->cluster_id[0], 0xac);
    fixture_finish(&f);
}

Test(zab_single_server, full_window_blocks_proposals_until_one_is_delivered)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_serve(&f);
    for (unsigned i = 0; i < 8; i++) {
        cr_assert(zab_can_propose(f.zab));
        cr_assert_not(zab_window_full(f.zab));
        (void)fixture_propose(&f, 1);
    }
    cr_assert(zab_window_full(f.zab));
    cr_assert_not(zab_can_propose(f.zab));
    fixture_barrier(&f, 1); /* A barrier needs no window capacity. */
    fixture_write(&f, 1);
    cr_assert(zab_can_propose(f.zab));
    (void)fixture_propose(&f, 1);
    cr_assert_not(zab_can_propose(f.zab));
    fixture_settle(&f);
    cr_assert_eq(f.delivered, zxid_make(1, 9));
    fixture_finish(&f);
}

Test(zab_single_server, one_stored_notification_covers_all_earlier_writes)
{
    struct fixture f;

    fixture_init_standalone(&f);
    fixture_serve(&f);
    (void)fixture_propose(&f, 1);
    (void)fixture_propose(&f, 1);
    (void)fixture_propose(&f, 1);
    fixture_write(&f, 2);
    cr_assert_eq(zab_committed(f.zab), zxid_make(1, 2));
    cr_assert_eq(fixture_completions(&f), 2);
    fixture_write(&f, 1);
    cr_assert_eq(fixture_completions(&f), 3);
    fixture_finish(&f);
}

Test(zab_single_server, counter_exhaustion_starts_a_new_epoch_without_election)
{
    struct fixture f;

    fixture_init_standalone(&f);
    f.config.counter_max = 3;
    fixture_serve(&f);
    (void)fixture_propose(&f, 1);
    (void)fixture_propose(&f, 1);
    cr_assert(zab_can_propose(f.zab));
    (void)fixture_propose(&f, 1);
    cr_assert_not(zab_can_propose(f.zab));
    cr_assert_not(zab_window_full(f.zab));
    fixture_barrier(&f, 1);
    buf_clear(&f.trace);
    fixture_write(&f, 2);
    fixture_write(&f, 1);
    fixture_barrier(&f, 2);
    fixture_write(&f, 1);
    cr_assert_eq(zab_role(f.zab), ZAB_LEADING);
    cr_assert_not(zab_can_propose(f.zab));
    fixture_write(&f, 1);
    fixture_expect_trace(&f, "> stored 7\n"
                             "deliver 1.1 bytes=1\n"
                             "deliver 1.2 bytes=1\n"
                             "> stored 8\n"
                             "deliver 1.3 bytes=1\n"
                             "barrier done 1\n"
                             "store epochs seq=9 accepted=2 current=1\n"
                             "> barrier 2\n"
                             "barrier done 2\n"
                             "> stored 9\n"
                             "store epochs seq=10 accepted=2 current=2\n"
                             "> stored 10\n"
                             "role: a quorum has acknowledged the new epoch\n");
    cr_assert(zab_can_propose(f.zab));
    cr_assert_eq(fixture_propose(&f, 1), zxid_make(2, 1));
    fixture_settle(&f);
    fixture_crash(&f);
    fixture_serve(&f); /* The log has no gap between the two epochs. */
    cr_assert_eq(f.delivered, zxid_make(2, 1));
    cr_assert_eq(zab_epoch(f.zab), 3);
    fixture_finish(&f);
}
