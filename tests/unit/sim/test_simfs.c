/* Tests that the simulated file system loses what a real one may lose, and
 * nothing else. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/sim/simfs.h"

#define OLD SIMFS_ROOT "/old"
#define NEW SIMFS_ROOT "/new"
enum { SEEDS = 200, SIZE = 2 * SIMFS_SECTOR };

static struct simfs *fs;

static void stop(void)
{
    if (fs != NULL) {
        simfs_leave();
        simfs_destroy(fs);
        fs = NULL;
    }
}

TestSuite(simfs, .fini = stop);

/* Fills both sectors of a file with the byte. Returns the open descriptor. */
static int fill(const char *path, char byte)
{
    int fd = open(path, O_RDWR | O_CREAT, 0600);
    char bytes[SIZE];

    memset(bytes, byte, sizeof(bytes));
    cr_assert_eq(pwrite(fd, bytes, sizeof(bytes), 0), SIZE);
    return fd;
}

/* Creates a file system in which the file OLD durably contains zeros. */
static void start(uint64_t seed)
{
    stop();
    fs = simfs_create(seed, false);
    simfs_enter(fs, 0);
    cr_assert_eq(close(fill(OLD, 0)), 0);
    simfs_write_back(fs);
}

/* Returns a mask of the sectors that contain ones. Requires that no sector is
 * torn. */
static unsigned sectors_with_ones(const char *path)
{
    int fd = open(path, O_RDONLY);
    char bytes[SIZE];

    cr_assert_eq(read(fd, bytes, sizeof(bytes)), SIZE);
    cr_assert_eq(close(fd), 0);
    cr_assert_eq(memcmp(bytes, bytes + 1, SIMFS_SECTOR - 1), 0);
    cr_assert_eq(memcmp(bytes + SIMFS_SECTOR, bytes + SIMFS_SECTOR + 1,
                        SIMFS_SECTOR - 1),
                 0);
    return (unsigned)(bytes[0] | bytes[SIMFS_SECTOR] << 1);
}

static unsigned existing_names(void)
{
    return (access(OLD, F_OK) == 0 ? 1U : 0U) |
           (access(NEW, F_OK) == 0 ? 2U : 0U);
}

Test(simfs, a_power_failure_keeps_any_subset_of_unsynced_sectors)
{
    unsigned outcomes = 0;

    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        start(seed);
        cr_assert_eq(close(fill(OLD, 1)), 0);
        simfs_end_process(fs);
        cr_assert_eq(sectors_with_ones(OLD), 3);
        simfs_power_failure(fs);
        outcomes |= 1U << sectors_with_ones(OLD);
    }
    cr_assert_eq(outcomes, 0xf);
}

Test(simfs, syncing_a_file_makes_its_data_durable_but_not_its_name)
{
    unsigned lost = 0;

    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        int fd;

        start(seed);
        fd = fill(NEW, 1);
        cr_assert(fsync(fd) == 0 && close(fd) == 0);
        simfs_power_failure(fs);
        if (access(NEW, F_OK) == 0) {
            cr_assert_eq(sectors_with_ones(NEW), 3);
        } else {
            lost++;
        }
    }
    cr_assert(lost > 0 && lost < SEEDS);
}

Test(simfs, a_rename_is_atomic_and_durable_after_a_sync_of_the_directory)
{
    unsigned outcomes[2] = {0};

    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        start(seed);
        cr_assert_eq(rename(OLD, NEW), 0);
        if (seed % 2 == 1) {
            int fd = open(SIMFS_ROOT, O_RDONLY | O_DIRECTORY);

            cr_assert(fsync(fd) == 0 && close(fd) == 0);
        }
        simfs_power_failure(fs);
        outcomes[seed % 2] |= 1U << existing_names();
    }
    cr_assert_eq(outcomes[0], 1 << 1 | 1 << 2);
    cr_assert_eq(outcomes[1], 1 << 2);
}

Test(simfs, a_failed_sync_leaves_unwritten_data_in_the_cache)
{
    unsigned outcomes = 0;

    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        int fd;

        start(seed);
        simfs_set_trap(
            fs, (struct simfs_trap){SIMFS_EIO, SIMFS_SYNC, SIMFS_SYNC, 0});
        fd = fill(OLD, 1);
        cr_assert(fsync(fd) == -1 && errno == EIO);
        cr_assert(fsync(fd) == 0 && close(fd) == 0);
        cr_assert_eq(sectors_with_ones(OLD), 3);
        simfs_power_failure(fs);
        outcomes |= 1U << sectors_with_ones(OLD);
    }
    cr_assert_eq(outcomes, 0xf);
}

Test(simfs, file_changes_fail_after_the_process_is_stopped)
{
    start(1);
    simfs_set_trap(
        fs, (struct simfs_trap){SIMFS_STOP, SIMFS_CREATE, SIMFS_ANY_CALL, 1});
    cr_assert_eq(access(OLD, F_OK), 0);
    cr_assert_eq(link(OLD, NEW), 0);
    cr_assert_eq(unlink(OLD), -1);
    cr_assert_eq(unlink(NEW), -1);
    simfs_end_process(fs);
    cr_assert_eq(existing_names(), 3);
}

Test(simfs, a_file_occupies_space_until_its_last_reference_is_gone)
{
    int old, new;

    start(1);
    old = open(OLD, O_RDONLY);
    new = open(NEW, O_RDWR | O_CREAT, 0600);
    simfs_fill(fs, 0);
    cr_assert_eq(unlink(OLD), 0);
    cr_assert(write(new, "x", 1) == -1 && errno == ENOSPC);
    cr_assert_eq(close(old), 0);
    cr_assert_eq(write(new, "x", 1), 1);
    cr_assert_eq(close(new), 0);
}
