/* Tests of opening a data directory. */
#include "store_test.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/log.h"
#include "proto/server_id.h"

static struct bench bench;

static void start(void)
{
    bench_init(&bench);
}

static void stop(void)
{
    bench_finish(&bench);
}

TestSuite(store_open, .init = start, .fini = stop);

#define E1 (UINT64_C(1) << 32)

Test(store_open, empty_directory_is_initialized_as_a_new_store)
{
    const struct durable_state *durable;

    bench_open(&bench);
    durable = store_durable_state(bench.store);
    cr_assert_eq(durable->epoch_accepted, 0);
    cr_assert_eq(durable->zxid_checkpoint, 0);
    cr_assert_eq(durable->zxid_last, 0);
    cr_assert_eq(durable->zxid_committed, 0);
    cr_assert_not(durable->recovering);
    cr_assert(has_file(&bench, "state.0"));
    cr_assert(has_file(&bench, "state.1"));
}

Test(store_open, probe_needs_no_descriptor_and_stores_nothing)
{
    const struct store_op probe = {.type = STORE_EPOCHS, .probe = true};
    struct store_result result;
    struct rlimit limit;

    bench_open(&bench);
    epochs(&bench, 2, 2);
    store_run(bench.store, &probe, 1, &result);
    cr_expect_eq(result.err, 0);
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, limit.rlim_max}),
                 0);
    store_run(bench.store, &probe, 1, &result);
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    cr_expect_eq(result.err, 0);
    bench_close(&bench);
    bench_open(&bench);
    cr_expect_eq(store_durable_state(bench.store)->epoch_accepted, 2);
}

Test(store_open, missing_directories_are_created)
{
    char dir[512];

    (void)snprintf(dir, sizeof(dir), "%s/a/b", bench.dir);
    bench.options.log_dir = dir;
    bench_open(&bench);
    put(&bench, E1 + 1);
    cr_assert(has_file(&bench, "a/b/log.1.100000001"));
    cr_assert(has_file(&bench, "a/b/lock"));
}

static void must_belong_to(const char *path, uid_t owner)
{
    struct stat status;

    cr_assert_eq(stat(path, &status), 0);
    cr_assert_eq(status.st_uid, owner, "%s belongs to %u", path, status.st_uid);
}

Test(store_open, files_created_by_root_belong_to_the_directory_owner)
{
    char path[512];
    static const char *const names[] = {"", "/lock", "/state.0", "/checkpoint",
                                        "/log.1.100000001"};

    if (geteuid() != 0) {
        stop(); /* Criterion does not clean up after a skipped test. */
        cr_skip_test("only root gives files away");
    }
    cr_assert_eq(chown(bench.dir, 1234, 1234), 0);
    bench_open(&bench);
    put(&bench, E1 + 1);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        (void)snprintf(path, sizeof(path), "%s%s", bench.dir, names[i]);
        must_belong_to(path, 1234);
    }
}

Test(store_open, second_instance_fails_with_the_pid_of_the_lock_holder)
{
    struct bench second = bench;
    char pid[32];

    bench_open(&bench);
    cr_assert_eq(bench_try_open(&second), ERR_BUSY);
    cr_assert_null(second.store);
    (void)snprintf(pid, sizeof(pid), "pid %d", (int)getpid());
    cr_assert_not_null(strstr(second.error, pid), "%s", second.error);
    cr_assert_eq(verify(&second), ERR_BUSY);
    bench_close(&bench);
    cr_assert_eq(bench_try_open(&second), 0);
    store_close(second.store);
}

/* ---- after a killed process ---- */

static int ending[2]; /* a byte on this pipe makes the child exit */

static void *hold_on(void *arg)
{
    char byte;

    (void)arg;
    (void)!read(ending[0], &byte, 1);
    _exit(0);
}

static void end_it(void)
{
    cr_assert_eq(write(ending[1], "", 1), 1);
    bench_on_wait = NULL;
}

/* The main thread has exited but another thread has not, as happens when that
 * thread is waiting for the disk. */
Test(store_open, open_waits_for_an_exiting_process_to_release_the_lock)
{
    char path[64], text[256] = "";
    pid_t pid;

    cr_assert_eq(pipe(ending), 0);
    pid = fork();
    cr_assert_geq(pid, 0);
    if (pid == 0) {
        pthread_t thread;

        bench_open(&bench);
        cr_assert_eq(pthread_create(&thread, NULL, hold_on, NULL), 0);
        pthread_exit(NULL);
    }
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    while (strstr(text, ") Z ") == NULL) {
        FILE *file = fopen(path, "r");

        cr_assert_not_null(file);
        cr_assert_not_null(fgets(text, sizeof(text), file));
        (void)fclose(file);
    }
    bench_on_wait = end_it;
    bench_open(&bench);
    cr_assert_null(bench_on_wait, "it did not wait");
    cr_assert_eq(waitpid(pid, NULL, 0), pid);
}

Test(store_open, epochs_survive_a_restart)
{
    const struct durable_state *durable;

    bench_open(&bench);
    epochs(&bench, 5, 4);
    epochs(&bench, 6, 6);
    bench_close(&bench);
    bench_open(&bench);
    durable = store_durable_state(bench.store);
    cr_assert_eq(durable->epoch_accepted, 6);
    cr_assert_eq(durable->epoch_current, 6);
    cr_assert_eq(durable->cluster_id[1], 2);
}

Test(store_open, one_good_state_file_is_enough)
{
    static const char *const names[] = {"state.0", "state.1"};

    log_set_level(LOG_ERROR); /* each repair is a warning */
    bench_open(&bench);
    epochs(&bench, 6, 6);
    put(&bench, E1 + 1);
    bench_close(&bench);
    for (int i = 0; i < 2; i++) {
        for (uint64_t offset = 0; offset < 128; offset++) {
            file_flip(&bench, names[i], offset);
            bench_open(&bench);
            cr_assert_eq(store_durable_state(bench.store)->epoch_accepted, 6);
            bench_close(&bench);
            cr_assert_eq(verify(&bench), 0, "repaired: %s", bench.error);
        }
        file_zero(&bench, names[i], 0, 128);
        bench_open(&bench);
        bench_close(&bench);
    }
}

Test(store_open, verify_reports_a_corrupt_state_file)
{
    bench_open(&bench);
    epochs(&bench, 6, 6);
    bench_close(&bench);
    file_flip(&bench, "state.1", 30);
    cr_assert_eq(verify(&bench), ERR_CORRUPT);
    cr_assert_not_null(strstr(bench.error, "state.1 at offset"));
}

Test(store_open, open_fails_if_both_state_files_are_corrupt)
{
    bench_open(&bench);
    epochs(&bench, 6, 6);
    bench_close(&bench);
    file_flip(&bench, "state.0", 100);
    file_flip(&bench, "state.1", 3);
    cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT);
    cr_assert_not_null(strstr(bench.error, "state.0 at offset 0"));
}

Test(store_open, data_without_state_files_is_corruption)
{
    char path[512];

    bench_open(&bench);
    put(&bench, E1 + 1);
    bench_close(&bench);
    for (int i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/state.%d", bench.dir, i);
        cr_assert_eq(unlink(path), 0);
    }
    cr_assert_eq(bench_try_open(&bench), ERR_CORRUPT);
    cr_assert_not_null(strstr(bench.error, "state.0"));
}

Test(store_open, a_newer_format_is_refused)
{
    uint8_t bytes[128];
    char path[512];
    int fd;

    bench_open(&bench);
    bench_close(&bench);
    (void)snprintf(path, sizeof(path), "%s/state.1", bench.dir);
    fd = open(path, O_RDWR);
    cr_assert_eq(pread(fd, bytes, sizeof(bytes), 0), 128);
    bytes_store32(bytes + 8, 5);
    bytes_store32(bytes + 124, crc32c(0, slice_make(bytes, 124)));
    cr_assert_eq(pwrite(fd, bytes, sizeof(bytes), 0), 128);
    (void)close(fd);
    cr_assert_eq(bench_try_open(&bench), ERR_INVALID);
    cr_assert_not_null(strstr(bench.error, "newer version"));
}

Test(store_open, verifying_a_data_directory_changes_no_files)
{
    uint64_t before;

    bench_open(&bench);
    put_range(&bench, E1 + 1, E1 + 100);
    cr_assert_eq(checkpoint(&bench, E1 + 50, 500), 0);
    put_range(&bench, E1 + 101, E1 + 200);
    bench_close(&bench);
    before = tree_hash(bench.dir);
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
    cr_assert_eq(tree_hash(bench.dir), before);
}

static void leave_torn(struct bench *b)
{
    bench_open(b);
    put_range(b, E1 + 1, E1 + 100);
    cr_assert_eq(checkpoint(b, E1 + 50, 500), 0);
    put_range(b, E1 + 101, E1 + 200);
}

Test(store_open, read_only_open_changes_no_files)
{
    uint64_t before;
    zxid_t zxid;

    bench_in_child(&bench, leave_torn);
    file_flip(&bench, "log.1.100000001", 8800); /* in the last batch */
    before = tree_hash(bench.dir);
    cr_assert_eq(verify(&bench), 0, "%s", bench.error);
    bench.options.read_only = true;
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1000, &zxid), 500);
    cr_assert_eq(zxid, E1 + 50);
    bench_close(&bench);
    cr_assert_eq(tree_hash(bench.dir), before);
    bench.options.read_only = false;
    bench_open(&bench);
}

Test(store_open, read_only_open_accepts_an_empty_but_not_a_missing_directory)
{
    zxid_t zxid;

    bench.options.read_only = true;
    bench_open(&bench);
    cr_assert_eq(read_checkpoint(&bench, 1, 1000, &zxid), 0);
    bench_close(&bench);
    bench.options.data_dir = "/nonexistent/corral";
    cr_assert_eq(bench_try_open(&bench), ERR_IO);
    cr_assert_not_null(strstr(bench.error, "/nonexistent/corral"));
}

Test(store_open, leftover_files_are_removed_and_unknown_files_are_kept)
{
    static const char *const names[] = {"log.next", "log.7.5", "log.junk",
                                        "reserve"};
    char path[512];

    bench_open(&bench);
    put(&bench, E1 + 1);
    bench_close(&bench);
    for (size_t i = 0; i < 4; i++) {
        int fd;

        (void)snprintf(path, sizeof(path), "%s/%s", bench.dir, names[i]);
        fd = open(path, O_CREAT | O_RDWR, 0600);
        cr_assert_eq(write(fd, "garbage", 7), 7);
        (void)close(fd);
    }
    (void)snprintf(path, sizeof(path), "%s/checkpoint.copy", bench.dir);
    cr_assert_eq(mkdir(path, 0700), 0);
    bench_open(&bench);
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    cr_assert_not(has_file(&bench, "log.7.5"));
    cr_assert(has_file(&bench, "log.junk"), "not ours to remove");
    cr_assert_not(has_file(&bench, "reserve"));
    cr_assert_not(has_file(&bench, "checkpoint.copy"));
    expect_log(&bench, 0, E1 + 1, E1 + 1);
}

Test(store_open, reserve_file_is_created_and_resized_when_idle)
{
    struct store_space space;

    bench.options.reserve_size = 1 << 20;
    bench_open(&bench);
    cr_assert_not(has_file(&bench, "reserve"));
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    cr_assert_eq(file_length(&bench, "reserve"), 1 << 20);
    store_space(bench.store, &space);
    cr_assert_not(space.low);
    cr_assert_gt(space.free_bytes, 1 << 20);
    bench_close(&bench);
    bench.options.reserve_size = 2 << 20;
    bench_open(&bench);
    cr_assert_eq(store_run_idle_tasks(bench.store), 0);
    cr_assert_eq(file_length(&bench, "reserve"), 2 << 20);
}

Test(store_open, failed_write_reports_the_operation_and_the_reason)
{
    struct store_op op = {.type = STORE_APPEND, .zxid = E1 + 1};
    struct store_result result;
    char path[512];

    bench_open(&bench);
    /* Put a directory at the path of the next segment. */
    (void)snprintf(path, sizeof(path), "%s/log.1.100000001", bench.dir);
    cr_assert_eq(mkdir(path, 0700), 0);
    op.payload = blob_copy(SLICE_LITERAL("x"));
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, ERR_IO);
    cr_assert_not_null(strstr(store_failure(bench.store), "rename"));
    cr_assert_not_null(strstr(store_failure(bench.store), "directory"));
    store_run(bench.store, &op, 1, &result);
    cr_assert_eq(result.err, ERR_IO, "never tried again");
    blob_unref(op.payload);
}

/* ---- the server ID of the data ---- */

static void as_server(uint64_t id)
{
    bench.options.server_id = id;
    bench_open(&bench);
    bench_close(&bench);
}

static void expect_not_of_two(void)
{
    uint64_t before = tree_hash(bench.dir);

    bench.options.server_id = 2;
    cr_assert_eq(bench_try_open(&bench), ERR_INVALID);
    cr_assert_not_null(
        strstr(bench.error, "belongs to server 1, but myid contains 2"), "%s",
        bench.error);
    cr_assert_eq(tree_hash(bench.dir), before);
}

/* The server was first started with a wrong myid, and never joined a quorum. */
Test(store_open, server_id_can_change_until_an_epoch_is_accepted)
{
    as_server(7);
    as_server(2);
    as_server(1);
    bench.options.server_id = 1;
    bench_open(&bench);
    epochs(&bench, 1, 0); /* accepts an epoch, but logs nothing */
    bench_close(&bench);
    expect_not_of_two();
}

Test(store_open, data_of_server_0_is_refused_with_another_server_id)
{
    bench.options.server_id = SERVER_ID_MAX;
    bench_open(&bench);
    epochs(&bench, 1, 1);
    bench_close(&bench);
    as_server(SERVER_ID_MAX);
    bench.options.server_id = 2;
    cr_assert_eq(bench_try_open(&bench), ERR_INVALID);
    cr_assert_not_null(
        strstr(bench.error, "belongs to server 0, but myid contains 2"), "%s",
        bench.error);
}

Test(store_open, server_id_cannot_change_after_a_record_is_logged)
{
    bench.options.server_id = 1;
    bench_open(&bench);
    put(&bench, E1 + 1);
    bench_close(&bench);
    expect_not_of_two();
}

Test(store_open, data_of_another_server_is_refused)
{
    bench.options.server_id = 1;
    bench_open(&bench);
    epochs(&bench, 5, 4);
    put(&bench, E1 + 1);
    bench_close(&bench);
    expect_not_of_two();
    as_server(1);
}

Test(store_open,
     data_without_a_server_id_belongs_to_the_first_server_that_opens_it)
{
    bench_open(&bench);
    epochs(&bench, 1, 1);
    bench_close(&bench);
    as_server(1);
    expect_not_of_two();
    as_server(0); /* a standalone server can open any data */
    expect_not_of_two();
}

Test(store_open, corrupt_data_of_another_server_is_not_quarantined)
{
    bench.options.server_id = 1;
    bench_open(&bench);
    put(&bench, E1 + 1);
    bench_close(&bench);
    file_flip(&bench, "log.1.100000001", 40);
    bench.options.quarantine = true;
    expect_not_of_two();
    as_server(1);
    cr_assert(has_file(&bench, "damaged.1"));
    expect_not_of_two();
}
