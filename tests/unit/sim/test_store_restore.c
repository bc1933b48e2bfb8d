/* Interrupts a quarantine and the restore of the quarantined data. */
#include <criterion/criterion.h>
#include <errno.h>

#include "base/log.h"
#include "store/store_internal.h"
#include "tests/sim/simfs.h"

#define LOG_DIR SIMFS_ROOT "/log"
#define E1 (UINT64_C(1) << 32)
#define WRITE_CALLS (SIMFS_ANY_CALL & ~(SIMFS_READ | SIMFS_LIST | SIMFS_LOOKUP))
enum { SEEDS_PER_CALL = 20, RESTORED_EPOCH = 9 };

static struct store_options options = {.data_dir = SIMFS_ROOT "/data",
                                       .log_dir = LOG_DIR,
                                       .segment_size = 4096,
                                       .sync = true,
                                       .quarantine = true};
static struct simfs *fs;
static struct store *store;
static char error[STORE_ERROR_SIZE];

static void cut_power(void)
{
    simfs_status(fs)->fired = SIMFS_STOP;
    if (store != NULL) {
        store_destroy(store);
        store = NULL;
    }
    simfs_power_failure(fs);
}

static const struct durable_state *restart(void)
{
    cut_power();
    cr_assert_eq(store_open(&options, &store, error, sizeof(error)), 0, "%s",
                 error);
    return store_durable_state(store);
}

static int run(struct store_op op)
{
    struct store_result result;

    store_run(store, &op, 1, &result);
    blob_unref(op.payload);
    return result.err;
}

static int set_epoch(uint32_t epoch)
{
    return run((struct store_op){
        .type = STORE_EPOCHS, .epoch_accepted = epoch, .epoch_current = epoch});
}

/* Writes five records of two sectors each, and erases the last record. */
static void create_shortened_log(void)
{
    uint8_t bytes[960];

    memset(bytes, 'x', sizeof(bytes));
    (void)restart();
    cr_assert_eq(set_epoch(1), 0);
    for (zxid_t zxid = E1 + 1; zxid <= E1 + 5; zxid++) {
        struct store_op op = {.type = STORE_APPEND, .zxid = zxid};

        op.payload = blob_copy(slice_make(bytes, sizeof(bytes)));
        cr_assert_eq(run(op), 0);
    }
    simfs_write_back(fs);
    cut_power();
    simfs_corrupt(fs, LOG_DIR "/log.1.100000004", 1024, 1024);
}

/* Restores the quarantined data, as corrald --new-ensemble does. */
static int try_restore(void)
{
    struct store *copy;
    int err;

    store->options.accept_outdated_log = true;
    err = store_open_quarantined(store, &copy, error, sizeof(error));
    store_close(copy);
    err = err != 0 ? err : store_restore_quarantined(store);
    return err != 0 ? err : set_epoch(RESTORED_EPOCH);
}

Test(store_restore, an_interruption_neither_loses_the_data_nor_grants_a_vote)
{
    bool interrupted = true;

    log_set_level(LOG_ERROR);
    for (unsigned seed = 0; interrupted; seed++) {
        fs = simfs_create(seed, false);
        simfs_enter(fs, UINT64_C(1000000000));
        create_shortened_log();
        simfs_set_trap(fs,
                       (struct simfs_trap){SIMFS_STOP, WRITE_CALLS, WRITE_CALLS,
                                           seed / SEEDS_PER_CALL});
        if (store_open(&options, &store, error, sizeof(error)) == 0) {
            (void)try_restore();
        }
        interrupted = !simfs_has_trap(fs);
        if (restart()->epoch_current != RESTORED_EPOCH) {
            cr_assert(store_durable_state(store)->recovering);
            cr_assert_eq(try_restore(), 0, "seed %u: %s", seed, error);
        }
        cr_assert_eq(restart()->zxid_last, E1 + 4);
        cut_power();
        simfs_leave();
        simfs_destroy(fs);
    }
}

Test(store_restore, a_full_disk_during_the_quarantine_keeps_the_data)
{
    bool failed = true;

    log_set_level(LOG_ERROR);
    for (unsigned call = 0; failed; call++) {
        fs = simfs_create(call, false);
        simfs_enter(fs, UINT64_C(1000000000));
        create_shortened_log();
        simfs_set_trap(
            fs, (struct simfs_trap){SIMFS_EIO, WRITE_CALLS, WRITE_CALLS, call});
        simfs_set_errno(fs, ENOSPC);
        (void)store_open(&options, &store, error, sizeof(error));
        failed = !simfs_has_trap(fs);
        cr_assert(restart()->recovering);
        cr_assert_eq(try_restore(), 0, "call %u: %s", call, error);
        cr_assert_eq(restart()->zxid_last, E1 + 4);
        cut_power();
        simfs_leave();
        simfs_destroy(fs);
    }
}

Test(store_restore, a_quarantine_on_a_full_disk_uses_the_reserve)
{
    options.reserve_size = 65536;
    options.server_id = 1;
    fs = simfs_create(1, false);
    simfs_enter(fs, UINT64_C(1000000000));
    (void)restart();
    cr_assert_eq(reserve_replenish(&store->reserves[0]), 0);
    cr_assert(store->reserves[0].held);
    simfs_write_back(fs);
    create_shortened_log();
    simfs_fill(fs, 0);
    options.server_id = 0; /* A standalone zoo.cfg must not erase the ID. */
    cr_assert(restart()->recovering);
    cr_assert(store->reserves[0].released);
    cr_assert_eq(store_server_id(store), 1);
    cr_assert_eq(try_restore(), 0, "%s", error);
    cut_power();
    simfs_leave();
    simfs_destroy(fs);
}
