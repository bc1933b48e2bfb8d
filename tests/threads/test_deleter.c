/* Tests the gradual deletion of large files on the real file system of the
 * working directory. The system calls below replace those of libc, in order to
 * observe the deleter thread, to block it, and to simulate a full disk. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "server/disk/deleter.h"
#include "store/store_fs.h"

#define MIB (UINT64_C(1) << 20)
#define AMPLE (4096 * MIB)
#define SIZE (8 * MIB)
#define FILES_MAX 4
#define DEADLINE_S 120
#define EXIT_SKIPPED 77

static atomic_uint_fast64_t free_bytes = AMPLE, largest_step;
static atomic_int steps, dir_syncs;
static atomic_int sync_error;
static atomic_bool hold_syncs;

static uint64_t size_of(int fd)
{
    struct stat st;

    CHECK(fstat(fd, &st) == 0);
    return (uint64_t)st.st_size;
}

int fstatvfs(int fd, struct statvfs *st)
{
    (void)fd;
    *st = (struct statvfs){
        .f_frsize = 1, .f_blocks = AMPLE, .f_bavail = free_bytes};
    return 0;
}

int statvfs(const char *path, struct statvfs *st)
{
    (void)path;
    return fstatvfs(-1, st);
}

int fsync(int fd)
{
    struct stat synced, expected;

    CHECK(fstat(fd, &synced) == 0 && stat(".", &expected) == 0);
    CHECK(synced.st_ino == expected.st_ino);
    while (hold_syncs) {
        (void)usleep(1000);
    }
    dir_syncs++;
    errno = sync_error;
    return sync_error != 0 ? -1 : 0;
}

int ftruncate(int fd, off_t size)
{
    uint64_t step = size_of(fd) - (uint64_t)size;

    CHECK(dir_syncs > 0);
    largest_step = step > largest_step ? step : largest_step;
    dir_syncs = size > 0; /* The next file needs another sync. */
    steps++;
    return (int)syscall(SYS_ftruncate, fd, size);
}

static uint64_t pending_bytes(void)
{
    return file_free_bytes(".") - free_bytes;
}

/* Counts the descriptors that the deleter has opened. */
static int pending_files(void)
{
    int count = 0;

    for (int fd = STDERR_FILENO + 1; fd < 64; fd++) {
        count += (fcntl(fd, F_GETFL) & (O_ACCMODE | O_NOFOLLOW)) ==
                 (O_WRONLY | O_NOFOLLOW);
    }
    return count;
}

/* Waits for the thread to finish, and returns the number of truncations. */
static int finish(void)
{
    hold_syncs = false;
    while (pending_files() > 0 || pending_bytes() > 0) {
        (void)usleep(1000);
    }
    dir_syncs = 0;
    return atomic_exchange(&steps, 0);
}

static int create_file(const char *path, uint64_t size)
{
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL, 0600);

    CHECK(fd >= 0 && fallocate(fd, 0, 0, (off_t)size) == 0);
    return fd;
}

static void create_and_delete(const char *path, uint64_t size)
{
    CHECK(close(create_file(path, size)) == 0);
    CHECK(file_delete(path) == 0);
    CHECK(access(path, F_OK) != 0);
}

static void test_only_large_files_are_freed_in_steps(void)
{
    hold_syncs = true;
    CHECK(file_delete("./a") == -1 && errno == ENOENT);
    create_and_delete("./a", MIB / 2);
    CHECK(pending_bytes() == 0);
    create_and_delete("./a", SIZE);
    CHECK(pending_bytes() / MIB == SIZE / MIB);
    CHECK(finish() == 4 && largest_step == 2 * MIB);
}

static void test_the_directory_may_be_deleted_too(void)
{
    hold_syncs = true;
    create_and_delete("./a", SIZE);
    CHECK(mkdir("./dir", 0700) == 0);
    CHECK(close(create_file("./dir/a", SIZE)) == 0);
    file_remove_dir("./dir");
    CHECK(access("./dir", F_OK) != 0);
    CHECK(finish() == 8);
}

static void test_other_names_keep_the_contents(void)
{
    CHECK(close(create_file("./a", SIZE)) == 0);
    CHECK(link("a", "hard") == 0 && symlink("hard", "soft") == 0);
    CHECK(file_delete("./a") == 0 && file_delete("./soft") == 0);
    CHECK(finish() == 0);
    CHECK(file_delete("./hard") == 0);
    CHECK(finish() == 4);
}

static void test_readers_and_mappings_keep_the_contents(void)
{
    int mapped = create_file("./a", SIZE), reader;
    char *bytes = mmap(NULL, SIZE, PROT_READ, MAP_SHARED, mapped, 0);

    CHECK(bytes != MAP_FAILED && close(mapped) == 0);
    CHECK(close(create_file("./b", SIZE)) == 0);
    reader = open("./b", O_RDONLY);
    CHECK(reader >= 0);
    CHECK(file_delete("./a") == 0 && file_delete("./b") == 0);
    CHECK(pending_bytes() == 0);
    /* The files that are in use must not block a later file. */
    create_and_delete("./c", SIZE);
    while (pending_files() > 2) {
        (void)usleep(1000);
    }
    CHECK(steps == 4);
    CHECK(size_of(reader) == SIZE && bytes[SIZE - 1] == 0);
    CHECK(close(reader) == 0 && munmap(bytes, SIZE) == 0);
    CHECK(finish() == 12);
}

static void test_a_file_may_be_closed_after_its_deletion(void)
{
    int fd = create_file("./a", SIZE);

    hold_syncs = true;
    CHECK(file_delete("./a") == 0 && close(fd) == 0);
    CHECK(finish() == 4);
}

static void test_a_replaced_file_is_freed_in_steps(void)
{
    CHECK(close(create_file("./a", SIZE)) == 0);
    CHECK(file_replace("./b", "./a") == -1 && errno == ENOENT);
    CHECK(finish() == 0);
    CHECK(close(create_file("./b", 1)) == 0 && file_replace("./b", "./a") == 0);
    CHECK(finish() == 4);
    CHECK(file_delete("./a") == 0 && finish() == 0);
}

static void test_an_unsynced_deletion_is_not_truncated(void)
{
    sync_error = EDQUOT;
    create_and_delete("./a", SIZE);
    CHECK(finish() == 0);
    sync_error = 0;
}

static void test_the_number_of_open_files_is_limited(void)
{
    hold_syncs = true;
    for (int i = 0; i < 2 * FILES_MAX; i++) {
        create_and_delete("./a", MIB);
    }
    CHECK(finish() == FILES_MAX);
}

static void test_a_full_disk_ends_the_pacing(void)
{
    hold_syncs = true;
    create_and_delete("./a", SIZE);
    free_bytes = MIB;
    create_and_delete("./a", 2 * SIZE);
    CHECK(pending_bytes() < 2 * SIZE);
    CHECK(finish() <= 1);
    free_bytes = AMPLE;
}

static void test_a_backlog_enlarges_the_steps_and_can_be_reclaimed(void)
{
    struct store_fs fs = {0}, archive = {.is_archive = true};

    create_and_delete("./a", 520 * MIB);
    while (steps == 0) {
        (void)usleep(1000);
    }
    CHECK(largest_step == 4 * MIB && !store_fs_reclaim_space(&archive));
    CHECK(store_fs_reclaim_space(&fs) && pending_bytes() == 0);
    CHECK(!store_fs_reclaim_space(&fs));
    CHECK(finish() < 250);
    /* A quota may have caused the shortage, so the pacing stays off. */
    create_and_delete("./a", SIZE);
    CHECK(finish() == 0);
}

/* Returns the exit status of a process whose deleter cannot sync. */
static int status_after_failed_sync(void)
{
    pid_t child = fork();
    int status;

    if (child == 0) {
        (void)alarm(DEADLINE_S);
        if (!deleter_start(".", ".", FILES_MAX)) {
            _exit(EXIT_SKIPPED);
        }
        sync_error = EIO;
        create_and_delete("./a", SIZE);
        (void)finish();
        _exit(EXIT_SUCCESS);
    }
    CHECK(waitpid(child, &status, 0) == child && WIFEXITED(status));
    return WEXITSTATUS(status);
}

int main(void)
{
    char dir[32];
    int status;

    (void)alarm(DEADLINE_S);
    (void)snprintf(dir, sizeof(dir), "deleter.%d", (int)getpid());
    CHECK(mkdir(dir, 0700) == 0 && chdir(dir) == 0);
    status = status_after_failed_sync();
    if (status == EXIT_SKIPPED) {
        (void)puts("skipped: the file system is neither ext4 nor XFS");
    } else {
        CHECK(status == EXIT_FAILURE && deleter_start(".", ".", FILES_MAX));
        CHECK(raise(SIGIO) == 0); /* A broken lease must be harmless. */
        test_the_number_of_open_files_is_limited();
        test_only_large_files_are_freed_in_steps();
        test_the_directory_may_be_deleted_too();
        test_other_names_keep_the_contents();
        test_readers_and_mappings_keep_the_contents();
        test_a_file_may_be_closed_after_its_deletion();
        test_a_replaced_file_is_freed_in_steps();
        test_an_unsynced_deletion_is_not_truncated();
        test_a_full_disk_ends_the_pacing();
        test_a_backlog_enlarges_the_steps_and_can_be_reclaimed();
        status = EXIT_SUCCESS;
    }
    CHECK(chdir("..") == 0 && rmdir(dir) == 0);
    return status;
}
