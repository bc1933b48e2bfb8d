/* Tests the detection of directories that have ZooKeeper data but no Corral
 * data. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "server/maintenance/zookeeper_data.h"

struct place {
    char dir[32], data[64], log[64];
};

static void make(struct place *place)
{
    char below[96];

    (void)snprintf(place->dir, sizeof(place->dir), "/tmp/corral-test-%.6s",
                   "XXXXXXx");
    cr_assert_not_null(mkdtemp(place->dir));
    (void)snprintf(place->data, sizeof(place->data), "%s/data", place->dir);
    (void)snprintf(place->log, sizeof(place->log), "%s/log", place->dir);
    cr_assert_eq(mkdir(place->data, 0700), 0);
    cr_assert_eq(mkdir(place->log, 0700), 0);
    (void)snprintf(below, sizeof(below), "%s/version-2", place->data);
    cr_assert_eq(mkdir(below, 0700), 0);
    (void)snprintf(below, sizeof(below), "%s/version-2", place->log);
    cr_assert_eq(mkdir(below, 0700), 0);
}

static void finish(const struct place *place)
{
    char below[96];

    (void)snprintf(below, sizeof(below), "%s/version-2", place->data);
    cr_assert_eq(rmdir(below), 0);
    (void)snprintf(below, sizeof(below), "%s/version-2", place->log);
    cr_assert_eq(rmdir(below), 0);
    cr_assert_eq(rmdir(place->data), 0);
    cr_assert_eq(rmdir(place->log), 0);
    cr_assert_eq(rmdir(place->dir), 0);
}

static void put(const struct place *place, const char *name, const char *text,
                char path[128])
{
    FILE *file;

    (void)snprintf(path, 128, "%s/%s", place->dir, name);
    file = fopen(path, "w");
    cr_assert_not_null(file);
    (void)fputs(text, file);
    (void)fclose(file);
}

static void expect(const struct place *place, const char *path)
{
    struct buf what = {0};
    bool found = zookeeper_data_find(place->data, place->log, &what);

    cr_expect_eq(found, path != NULL, "%s", path != NULL ? path : "nothing");
    if (found && path != NULL) {
        char start[256];

        (void)snprintf(start, sizeof(start), "found ZooKeeper data in %s ",
                       path);
        cr_expect_eq(strncmp(buf_text(&what), start, strlen(start)), 0, "%s",
                     buf_text(&what));
        cr_expect(strstr(buf_text(&what), "corrald --import"));
    }
    buf_deinit(&what);
}

Test(server_zookeeper_data, zookeeper_files_are_detected_in_data_and_log_dirs)
{
    static const struct {
        const char *name, *text;
        bool zookeepers;
    } files[] = {
        {"data/version-2/snapshot.0", "ZKSN", true},
        {"data/version-2/snapshot.1f00000A", "ZKSN", true},
        {"data/version-2/snapshot.3.gz", "\x1f\x8b", true},
        {"data/version-2/snapshot.3.snappy", "\x82SNAPPY", true},
        {"data/version-2/log.1", "ZKLG", true},
        {"log/version-2/log.200000001", "ZKLG", true},
        {"data/snapshot.7", "ZKSN", true}, /* dataDir=.../version-2 */
        {"log/log.7", "ZKLG", true},
        {"data/version-2/snapshot.0", "", false}, /* was never written */
        {"data/version-2/currentEpoch", "1", false},
        {"data/myid", "1", false},
        {"data/log.1", "ts=2026-01-31 a log of something else", false},
        {"data/snapshot.jpg", "ZKSN", false},
        {"data/log.", "ZKLG", false},
    };
    struct place place;

    make(&place);
    expect(&place, NULL);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        char path[128];

        put(&place, files[i].name, files[i].text, path);
        expect(&place, files[i].zookeepers ? path : NULL);
        cr_assert_eq(unlink(path), 0);
    }
    finish(&place);
    expect(&place, NULL); /* there are no directories */
}

/* If Corral has its own data, the server keeps using that data. */
Test(server_zookeeper_data, zookeeper_files_are_ignored_if_corral_data_exists)
{
    static const struct {
        const char *name;
        bool ours;
    } files[] = {
        {"data/state.0", true},    {"data/state.1", true},
        {"data/checkpoint", true}, {"data/checkpoint.3", true},
        {"log/log.1.0", true},     {"log/log.2.1f", true},
        {"log/log.next", true},    {"data/damaged.1", true},
        {"data/lock", false},      {"data/reserve", false},
        {"data/myid", false},      {"data/log.1.gz", false},
    };
    char snapshot[128];
    struct place place;

    make(&place);
    put(&place, "data/version-2/snapshot.5", "ZKSN", snapshot);
    for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
        char path[128];

        put(&place, files[i].name, "", path);
        expect(&place, files[i].ours ? NULL : snapshot);
        cr_assert_eq(unlink(path), 0);
    }
    cr_assert_eq(unlink(snapshot), 0);
    finish(&place);
}

/* An import is incomplete until its state file exists. Clients would otherwise
 * find an empty tree. */
Test(server_zookeeper_data, interrupted_import_is_detected)
{
    char importing[128], checkpoint[128], state[128];
    struct buf what = {0};
    struct place place;

    make(&place);
    (void)snprintf(importing, sizeof(importing), "%s/importing", place.data);
    cr_assert_eq(mkdir(importing, 0700), 0);
    put(&place, "data/checkpoint.2", "", checkpoint);
    cr_assert(zookeeper_data_find(place.data, place.log, &what));
    cr_assert(strstr(buf_text(&what), "was interrupted"));
    put(&place, "data/state.0", "", state);
    expect(&place, NULL);
    cr_assert_eq(unlink(checkpoint), 0);
    cr_assert_eq(unlink(state), 0);
    cr_assert_eq(rmdir(importing), 0);
    finish(&place);
    buf_deinit(&what);
}

Test(server_zookeeper_data,
     zookeeper_data_marked_as_obsolete_is_detected_again_if_modified)
{
    const struct timespec later = {.tv_sec = INT32_MAX};
    char path[128], mark[128];
    struct place place;

    make(&place);
    put(&place, "data/version-2/snapshot.1", "ZKSN", path);
    expect(&place, path);
    cr_expect(zookeeper_data_needs_import(place.data, place.log));
    cr_assert_eq(zookeeper_data_mark_obsolete(place.data), 0);
    expect(&place, NULL);
    cr_expect_not(zookeeper_data_needs_import(place.data, place.log));
    cr_assert_eq(
        utimensat(AT_FDCWD, path, (struct timespec[]){later, later}, 0), 0);
    expect(&place, path);
    (void)snprintf(mark, sizeof(mark), "%s/zookeeper.old", place.data);
    cr_assert_eq(unlink(mark), 0);
    put(&place, "data/operator.auth", "", mark);
    cr_expect_not(zookeeper_data_needs_import(place.data, place.log),
                  "Corral has run here");
    expect(&place, path);
    cr_assert_eq(unlink(mark), 0);
    cr_assert_eq(unlink(path), 0);
    finish(&place);
}
