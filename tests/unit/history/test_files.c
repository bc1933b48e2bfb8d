/* Tests history chapters and their limits, corrupt files, and redaction. A
 * chapter consists of a base snapshot and the log segments that follow it. */
#include <glob.h>
#include <linux/capability.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/err.h"
#include "base/prng.h"
#include "fixture.h"
#include "server/history/index.h"
#include "store/chapters.h"
#include "store/remove_tree.h"

#include <leveldb/c.h>

TestSuite(history_files, .init = past_init, .fini = past_finish);

static struct history_status status(void)
{
    struct history_status now;

    history_status(past.history, &now);
    return now;
}

static bool logged(const char *text)
{
    return strstr(buf_text(&past.log), text) != NULL;
}

static void remove_file(const char *name)
{
    char path[256];

    (void)snprintf(path, sizeof(path), "%s/%s", past.dir, name);
    cr_assert_eq(access(path, F_OK), 0, "%s", path);
    remove_tree(path);
}

Test(history_files, finished_segments_can_be_indexed_in_advance)
{
    past.options.index_in_advance = true;
    past_reopen(NULL);
    change("create /a first");
    settle();
    expect_text(files("history/*/index"), "");
    fill_segments("/a", 2);
    settle();
    cr_expect_eq(status().indexed, past.now.zxid);
    expect_text(files("log.1.1"), "");
    expect_text(state_of("/a", 1), "/a=first");
}

Test(history_files, snapshot_sync_keeps_only_the_applied_part_of_the_old_log)
{
    change("create /a 1");
    change("set /a 2");
    settle();
    change("set /a 3");
    take_copy("set /a 4");
    expect_text(state_of("/a", 2), "/a=2");
    expect_text(state_of("/a", 3), "unknown");
    cr_assert_eq(past.reply.history.chapters_count, 2);
    cr_expect_eq(past.reply.history.chapters[0].last, 2);
    cr_expect_eq(past.reply.history.chapters[1].cause, ZK_HISTORY_REPLACED);
    expect_text(state_of("/a", ZK_HISTORY_START), "/a=4");
}

Test(history_files, snapshot_sync_after_an_empty_chapter_leaves_a_gap)
{
    change("create /a 1");
    begin_chapter();
    settle();
    change("set /a uncommitted");
    take_copy("set /a 3");
    expect_text(state_of("/a", 2), "unknown");
    expect_text(log_of("/a"), "gap /a@3, created /a=1@1");
    cr_expect_eq(past.reply.history.entries[0].flags & ZK_HISTORY_RESTORED, 0);
}

Test(history_files, restoring_a_backup_leaves_a_gap_in_the_history)
{
    change("create /a 1");
    change("set /a 2");
    restore_tree("set /a 3", true);
    expect_text(state_of("/a", 2), "/a=2");
    expect_text(changes_of("/a", 2), "unknown");
    cr_assert_eq(past.reply.history.chapters_count, 2);
    cr_expect_eq(past.reply.history.chapters[0].last, 2);
    cr_expect_eq(past.reply.history.chapters[1].cause, ZK_HISTORY_REPLACED);
    expect_text(state_of("/a", 3), "/a=3");
    expect_text(log_of("/a"), "gap /a@3, set /a=2@2, created /a=1@1");
    cr_expect(past.reply.history.entries[0].flags & ZK_HISTORY_RESTORED);
}

Test(history_files, a_restore_leaves_a_gap_even_without_a_new_base_snapshot)
{
    change("create /a 1");
    restore_tree("set /a 2", false);
    change("create /b");
    settle();
    expect_text(state_of("/a", 1), "/a=1");
    expect_text(state_of("/a", ZK_HISTORY_NOW), "/a=2");
    expect_text(changes_of("/a", 1), "unknown");
}

Test(history_files, oldest_chapters_are_deleted_at_the_size_limit)
{
    past.options.bytes_max = 1 << 20;
    past_reopen(NULL);
    change("create /a first");
    for (int i = 0; i < 8; i++) {
        fill_segments("/a", 1);
        settle();
        cr_expect_leq(status().bytes, 1 << 20);
    }
    cr_expect_gt(status().bytes, 1 << 19);
    cr_expect_gt(status().chapters_count, 1);
    expect_text(state_of("/a", 1), "unknown");
    expect_text(files("history/log.1.1"), "");
    expect_text(changes_of("/b", ZK_HISTORY_START), "");
    cr_expect_eq(past.reply.history.zxid, past.now.zxid);
}

Test(history_files, oldest_chapters_are_deleted_at_the_age_limit)
{
    past.options.days_max = 4;
    past_reopen(NULL);
    change("create /a 1");
    change("set /a 2");
    past.now.monotonic_ms += 2 * 86400000;
    settle();
    cr_expect_eq(status().chapters_count, 2);
    expect_text(state_of("/a", 1), "/a=1");
    past.now.monotonic_ms += 3 * 86400000;
    settle();
    expect_text(state_of("/a", 1), "unknown");
    expect_text(state_of("/a", 2), "/a=2");
}

Test(history_files, history_pauses_while_disk_space_is_low)
{
    struct chapters *store = store_chapters(past.store);
    uint64_t least = store->log_free_min;

    change("create /a 1");
    fill_segments("/a", 1);
    store->log_free_min = UINT64_MAX / 4;
    settle();
    fill_segments("/a", 1);
    expect_text(files("history/*"), "");
    expect_text(log_of("/a"), "off");
    cr_expect(logged("event=history_paused"));
    store->log_free_min = least;
    settle();
    change("set /a again");
    expect_text(log_of("/a"), "set /a=again@34, gap /a@33");
}

Test(history_files, history_pauses_if_the_tree_exceeds_the_size_limit)
{
    past.options.bytes_max = 20000;
    past_reopen(NULL);
    change("create /a");
    fill_segments("/a", 1);
    settle();
    cr_expect_eq(status().state, HISTORY_PAUSED);
    cr_expect_not_null(strstr(status().reason, "historyBytes"));
}

static void three_batches(void)
{
    for (int i = 1; i <= 3; i++) {
        change("create /%d x", i);
        (void)log_of("/");
    }
}

static void expect_rebuilt(void)
{
    expect_text(log_of("/"), "created /3=x@3, created /2=x@2, created /1=x@1");
    cr_expect_eq(status().rebuilds, 1, "%s", buf_text(&past.log));
}

static void flip_log(void)
{
    flip_byte("history/1/index/*.log", 1500);
}

Test(history_files, index_with_a_corrupt_leveldb_log_is_rebuilt)
{
    three_batches();
    past_reopen(flip_log);
    expect_rebuilt();
}

static void flip_table(void)
{
    flip_byte("history/1/index/*.ldb", 100);
}

Test(history_files, index_with_a_corrupt_table_block_is_rebuilt)
{
    three_batches();
    past_reopen(NULL);
    (void)log_of("/"); /* LevelDB converts its log into a table. */
    past_reopen(flip_table);
    expect_rebuilt();
}

/* The changes are the last and largest part of a table. */
static void flip_changes(void)
{
    char path[256];
    struct stat st;

    (void)snprintf(path, sizeof(path), "%s/%s", past.dir,
                   files("history/1/index/*.ldb"));
    cr_assert_eq(stat(path, &st), 0);
    flip_byte("history/1/index/*.ldb", st.st_size * 2 / 3);
}

/* A LevelDB iterator would skip a corrupt block and continue. */
Test(history_files, scan_over_a_corrupt_index_block_returns_all_changes)
{
    change("create /a x");
    for (int i = 0; i < 500; i++) {
        change("set /a %d", i);
    }
    (void)log_of("/");
    past_reopen(NULL);
    (void)log_of("/");
    past_reopen(flip_changes);
    (void)ask(about(ZK_HISTORY_CHANGES, "/", 0));
    cr_expect_eq(past.reply.history.entries_count, 501);
    cr_expect_eq(status().rebuilds, 1);
}

static leveldb_t *open_first_index(void)
{
    leveldb_options_t *options = leveldb_options_create();
    char path[256], *error = NULL;
    leveldb_t *db;

    (void)snprintf(path, sizeof(path), "%s/history/1/index", past.dir);
    leveldb_options_set_max_file_size(options, 1 << 20); /* the minimum */
    db = leveldb_open(options, path, &error);
    cr_assert_null(error);
    leveldb_options_destroy(options);
    return db;
}

/* Simulates the loss of the second batch, which leaves the first one's key. */
static void lose_batch(void)
{
    leveldb_writeoptions_t *writing = leveldb_writeoptions_create();
    struct index_progress progress = {.has_base = 1, .zxid = 1};
    leveldb_t *db = open_first_index();
    char *error = NULL;

    leveldb_put(db, writing, "b\0\0\0\0\0\0\0\1", 9, (const char *)&progress,
                sizeof(progress), &error);
    cr_assert_null(error);
    leveldb_close(db);
    leveldb_writeoptions_destroy(writing);
}

Test(history_files, index_with_a_missing_batch_is_rebuilt)
{
    three_batches();
    past_reopen(lose_batch);
    expect_rebuilt();
    cr_expect(logged("a batch is missing"));
}

/* Returns a path of random letters, which fills tables despite compression. */
static const char *long_path(uint64_t number)
{
    static char path[4000] = "/";
    struct prng prng;

    prng_init(&prng, number);
    for (size_t i = 1; i < sizeof(path) - 1; i++) {
        path[i] = (char)('a' + prng_next(&prng) % 26);
    }
    return path;
}

static void make_small_tables(void)
{
    leveldb_t *db = open_first_index();

    leveldb_compact_range(db, NULL, 0, NULL, 0);
    leveldb_close(db);
}

/* leveldb_get() reports the keys of a deleted table as nonexistent. */
Test(history_files, index_is_rebuilt_if_its_tables_are_deleted_while_open)
{
    enum { NODES = 600 }; /* they fit into the write buffer */
    char pattern[256];
    glob_t tables;

    for (uint64_t i = 0; i < NODES; i++) {
        change("create %s x", long_path(i));
    }
    (void)state_of("/0", ZK_HISTORY_NOW);
    past_reopen(make_small_tables);
    (void)state_of("/0", ZK_HISTORY_NOW);
    (void)snprintf(pattern, sizeof(pattern), "%s/history/1/index/*.ldb",
                   past.dir);
    cr_assert_eq(glob(pattern, 0, NULL, &tables), 0);
    for (size_t i = 0; i < tables.gl_pathc; i++) {
        cr_assert_eq(unlink(tables.gl_pathv[i]), 0);
    }
    globfree(&tables);
    for (uint64_t i = 0; i < NODES; i += 40) {
        (void)state_of(long_path(i), ZK_HISTORY_NOW);
        cr_assert_eq(past.reply.history.entries_count, 1);
    }
    cr_expect_eq(status().rebuilds, 1);
}

Test(history_files, corrupt_value_is_reported_as_lost)
{
    change("create /a %01000d", 1);
    fill_segments("/a", 1);
    settle();
    expect_text(state_of("/a", 1), "/a=000000000000");
    flip_byte("history/log.1.1", 500);
    expect_text(state_of("/a", 1), "/a lost");
}

Test(history_files, missing_log_segment_is_reported_as_a_gap)
{
    change("create /a 1; create /b");
    fill_segments("/b", 3);
    remove_file("history/log.1.6");
    change("set /a 2");
    expect_text(log_of("/a"), "set /a=2@26, gap /a@19, created /a=1@1");
    expect_text(state_of("/a", 5), "/a=1");
    expect_text(state_of("/a", 6), "unknown");
    expect_text(state_of("/a", ZK_HISTORY_NOW), "/a=2");
    cr_expect(logged("event=history_gap"));
}

Test(history_files,
     chapter_with_a_missing_snapshot_is_merged_into_the_previous_chapter)
{
    change("create /a 1");
    begin_chapter();
    change("set /a 2");
    remove_file("history/2/base.1");
    expect_text(log_of("/a"), "set /a=2@2, created /a=1@1");
    expect_text(files("history/*"), "history/1");
}

static void lose_segments(void)
{
    change("create /a 1; create /b");
    fill_segments("/b", 1);
    expect_text(files("history/log.*"), "");
}

Test(history_files, a_chapter_begins_when_a_segment_cannot_be_kept)
{
    struct chapters *store = store_chapters(past.store);
    uint64_t least = store->log_free_min;

    store->log_free_min = UINT64_MAX;
    lose_segments();
    store->log_free_min = least;
    change("set /a 2");
    cr_expect_eq(strncmp(log_of("/a"), "set /a=2@18, gap", 16), 0, "%s",
                 buf_text(&past.text));
}

Test(history_files, running_a_release_that_keeps_no_log_segments_leaves_a_gap)
{
    atomic_store(&store_chapters(past.store)->on, false);
    lose_segments();
    past_reopen(restart_store);
    change("set /a 2");
    cr_expect_eq(strncmp(log_of("/a"), "set /a=2@18, gap", 16), 0, "%s",
                 buf_text(&past.text));
}

Test(history_files, history_restarts_after_its_directory_is_deleted)
{
    change("create /a 1");
    expect_text(log_of("/a"), "created /a=1@1");
    remove_file("history");
    settle();
    change("set /a 2");
    past.now.monotonic_ms += 60000; /* This closes the idle index. */
    expect_text(log_of("/a"), "set /a=2@2, gap /a@1");
}

/* Changes the mode, and drops all capabilities so that it applies to root. */
static void set_mode(const char *name, mode_t mode)
{
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    char path[256];

    (void)snprintf(path, sizeof(path), "%s/%s", past.dir, name);
    cr_assert_eq(chmod(path, mode), 0);
    cr_assert_eq(syscall(SYS_capset, &header, none), 0);
}

static void close_index(void)
{
    set_mode("history/1/index", 0500);
}

Test(history_files, read_only_index_disables_queries_until_it_is_writable)
{
    three_batches();
    past_reopen(close_index);
    expect_text(log_of("/1"), "off");
    set_mode("history/1/index", 0700);
    settle();
    expect_text(log_of("/1"), "created /1=x@1");
}

static void close_chapter(void)
{
    set_mode("history/1", 0);
    restart_store();
}

Test(history_files, unreadable_chapter_does_not_stop_recording)
{
    change("create /a 1");
    past_reopen(close_chapter);
    settle();
    settle();
    settle();
    change("set /a 2");
    cr_expect_eq(strncmp(log_of("/a"), "set /a=2@2", 10), 0);
    set_mode("history/1", 0700);
}

/* Creates a history whose first value exists only in a retained segment. */
static void retain_first_value(void)
{
    change("create /a first; create /b");
    fill_segments("/b", 1);
    expect_text(files("log.1.1"), "");
    expect_text(files("history/log.1.1"), "history/log.1.1");
}

/* Opens and closes the store, which must not be open. */
static int try_to_open_store(void)
{
    struct store_options options = {
        .data_dir = past.dir, .log_dir = past.dir, .history = true};
    struct store *store = NULL;
    char error[STORE_ERROR_SIZE];
    int err = store_open(&options, &store, error, sizeof(error));

    store_close(store);
    return err;
}

/* Lets the process open only `count` more files. Returns the old limit. */
static struct rlimit limit_descriptors(unsigned count)
{
    struct rlimit old, limit;
    int lowest_free = dup(STDERR_FILENO);

    cr_assert_eq(close(lowest_free), 0);
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &old), 0);
    limit = (struct rlimit){(rlim_t)lowest_free + count, old.rlim_max};
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    return old;
}

static void start_without_permission_to_list(void)
{
    store_close(past.store);
    past.store = NULL;
    set_mode("history", 0300);
    cr_expect_eq(try_to_open_store(), ERR_IO);
    set_mode("history", 0700);
    restart_store();
}

Test(history_files, a_start_fails_if_the_history_cannot_be_listed)
{
    retain_first_value();
    past_reopen(start_without_permission_to_list);
    expect_text(state_of("/a", 1), "/a=first");
}

/* A listing of the chapters needs two descriptors, but a listing of the
 * segments needs only one. */
Test(history_files, segments_are_kept_while_the_chapters_cannot_be_listed)
{
    struct rlimit old;

    retain_first_value();
    history_close(past.history);
    past.history = history_open(&past.options);
    old = limit_descriptors(1);
    history_advance(past.history, past.now);
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &old), 0);
    expect_text(state_of("/a", 1), "/a=first");
}

Test(history_files, an_inaccessible_chapter_keeps_its_segments)
{
    retain_first_value();
    past_reopen(close_chapter);
    settle();
    change("set /a second");
    settle();
    set_mode("history/1", 0700);
    past_reopen(restart_store);
    expect_text(state_of("/a", 1), "/a=first");
    expect_text(state_of("/a", ZK_HISTORY_NOW), "/a=second");
}

Test(history_files, the_size_limit_covers_segments_of_an_inaccessible_chapter)
{
    change("create /a");
    fill_segments("/a", 20);
    past.options.bytes_max = 1 << 20;
    past_reopen(close_chapter);
    settle();
    cr_expect_leq(status().bytes, 1 << 20);
    expect_text(files("history/log.1.1"), "");
    set_mode("history/1", 0700);
}

static void close_segment(void)
{
    set_mode("history/log.1.1", 0);
}

Test(history_files, unreadable_log_from_before_a_snapshot_sync_is_kept)
{
    change("create /a 1");
    change("set /a 2");
    change("set /a 3");
    take_copy("set /a 4");
    past_reopen(close_segment);
    settle();
    set_mode("history/log.1.1", 0600);
    settle();
    expect_text(state_of("/a", 2), "/a=2");
    expect_text(state_of("/a", 3), "unknown");
}

Test(history_files,
     value_in_a_temporarily_unreadable_segment_is_not_reported_as_lost)
{
    retain_first_value();
    settle();
    expect_text(state_of("/a", 1), "/a=first");
    close_segment();
    expect_text(state_of("/a", 1), "off");
    cr_expect(logged("event=history_failed"));
    set_mode("history/log.1.1", 0600);
    expect_text(state_of("/a", 1), "/a=first");
}

static const char *forget(const char *path, zxid_t zxid)
{
    return ask(about(ZK_HISTORY_FORGET, path, zxid));
}

Test(history_files, redaction_erases_values_from_later_restore_records)
{
    change("create /key hunter2; create /b");
    fill_segments("/b", 1);
    restore_tree("set /b restored", true);
    fill_segments("/b", 2);
    settle();
    expect_text(forget("/key", 1), "");
    cr_expect_not(files_contain("history", "hunter"));
    cr_expect(files_contain("history", "restored"));
}

Test(history_files, redaction_erases_values_from_segments_and_snapshots)
{
    change("create /a kept; create /s; create /s/key hunter2; create /b");
    begin_chapter();
    change("set /s/key hunter3; set /a too");
    change("set /s/key good");
    fill_segments("/b", 2);
    settle();
    cr_assert(files_contain("history/2", "hunter2"));
    expect_text(forget("/s", 2), "");
    cr_expect_not(files_contain("history", "hunter"));
    cr_expect_eq(
        past.reply.history.notes & ZK_HISTORY_STILL_ON_DISK,
        files_contain("checkpoint", "hunter") ? ZK_HISTORY_STILL_ON_DISK : 0);
    remove_file("history/forgotten");
    past_reopen(NULL);
    expect_text(log_of("/s/key"), "set /s/key=good@3, set /s/key@2 forgotten, "
                                  "created /s/key@1 forgotten");
    expect_text(state_of("/s/key", 1), "/s/key forgotten");
    expect_text(log_of("/a"), "set /a=too@2, created /a=kept@1");
}

Test(history_files, redacted_value_in_the_live_log_is_hidden_then_erased)
{
    change("create /key hunter2; create /b");
    change("set /key good");
    expect_text(forget("/key", 1), "");
    cr_expect_eq(past.reply.history.notes, ZK_HISTORY_STILL_ON_DISK);
    past_reopen(NULL);
    expect_text(state_of("/key", 1), "/key forgotten");
    fill_segments("/b", 1);
    settle();
    cr_expect_not(files_contain(".", "hunter"));
    expect_text(state_of("/key", 2), "/key=good");
}

static void flip_orders(void)
{
    flip_byte("history/forgotten", 10);
}

static void close_orders(void)
{
    set_mode("history/forgotten", 0);
}

/* Passes the redaction of /key to the history as if the tree contained it.
 * `first` is the number of older redactions that the tree no longer has. */
static void replicate_redaction(uint64_t first)
{
    static const struct redaction item = {
        {(const uint8_t *)"/key", 4}, true, 1};

    history_apply_redactions(past.history,
                             (struct redaction_list){.items = &item,
                                                     .count = 1,
                                                     .first = first,
                                                     .next = first + 1,
                                                     .first_czxid = 2},
                             arena_create(64));
}

static void write_and_redact(void)
{
    change("create /key hunter2; create /other hunter3");
    change("set /key good; set /other good");
    expect_text(forget("/key", 1), "");
    replicate_redaction(0);
    (void)history_do_background_work(past.history);
}

static void reopen_with_damage(void (*damage)(void))
{
    past_reopen(damage);
    expect_text(state_of("/key", 1), "off");
    expect_text(forget("/other", 1), "off");
    cr_expect_eq(status().state, HISTORY_PAUSED);
    cr_expect_not_null(strstr(status().reason, "history/forgotten"));
}

Test(history_files, corrupt_redaction_file_is_rebuilt_from_the_tree)
{
    write_and_redact();
    reopen_with_damage(flip_orders);
    replicate_redaction(0);
    settle();
    past_reopen(NULL);
    expect_text(state_of("/key", 1), "/key forgotten");
    expect_text(state_of("/other", 1), "/other=hunter3");
}

Test(history_files, rebuild_waits_until_the_tree_has_caught_up)
{
    write_and_redact();
    past.options.startup_zxid = 3;
    reopen_with_damage(flip_orders);
    settle();
    expect_text(state_of("/key", 1), "off");
    change("create /later");
    replicate_redaction(0);
    settle();
    expect_text(state_of("/key", 1), "/key forgotten");
}

static void expect_pause_until_the_file_is_removed(uint64_t first)
{
    reopen_with_damage(flip_orders);
    replicate_redaction(first);
    settle();
    expect_text(state_of("/other", 1), "off");
    cr_expect_not(logged("event=history_dropped"));
    remove_file("history/forgotten");
    settle();
    cr_expect_eq(status().state, HISTORY_ON);
    expect_text(state_of("/key", 2), "/key=good");
}

Test(history_files, file_with_an_unreplicated_redaction_is_not_rebuilt)
{
    write_and_redact();
    expect_text(forget("/other", 1), "");
    expect_pause_until_the_file_is_removed(0);
}

Test(history_files, file_is_not_rebuilt_if_the_tree_has_dropped_redactions)
{
    write_and_redact();
    expect_pause_until_the_file_is_removed(5);
}

Test(history_files, redactions_apply_once_their_file_is_readable_again)
{
    write_and_redact();
    reopen_with_damage(close_orders);
    set_mode("history/forgotten", 0600);
    settle();
    expect_text(state_of("/key", 1), "/key forgotten");
}

Test(history_files,
     redaction_with_a_wrong_ensemble_id_or_the_start_keyword_is_rejected)
{
    struct zk_history_request request = about(ZK_HISTORY_FORGET, "/a", 1);

    change("create /a 1");
    request.cluster = SLICE_LITERAL("another ensemble");
    expect_text(ask(request), "unknown");
    expect_text(state_of("/a", 1), "/a=1");
    request.zxid = ZK_HISTORY_START;
    cr_expect_not(history_request_valid(&request));
}

Test(history_files, redaction_runs_in_steps_and_does_not_repeat_work)
{
    change("create /key hunter2; create /b");
    fill_segments("/b", 6);
    settle();
    expect_text(forget("/key", ZK_HISTORY_NOW), "");
    cr_expect_geq(past.tries, 6);
    cr_expect_not(files_contain("history", "hunter"));
    change("set /key hunter3");
    fill_segments("/b", 0);
    settle();
    expect_text(forget("/key", ZK_HISTORY_NOW), "");
    cr_expect_lt(past.tries, 6);
    cr_expect_not(files_contain("history", "hunter"));
}

static size_t redactions_file_size(void)
{
    char path[256];
    struct stat st;

    (void)snprintf(path, sizeof(path), "%s/history/forgotten", past.dir);
    cr_assert_eq(stat(path, &st), 0);
    return (size_t)st.st_size;
}

Test(history_files,
     thousands_of_redactions_are_accepted_and_pruned_once_obsolete)
{
    change("create /erased hunter2; create /s; create /s/live hunter3; "
           "create /b");
    change("delete /erased");
    expect_text(forget("/erased", ZK_HISTORY_NOW), "");
    expect_text(forget("/s", ZK_HISTORY_NOW), "");
    fill_segments("/b", 1);
    for (int i = 0; i < 2000; i++) {
        char path[32];

        (void)snprintf(path, sizeof(path), "/token%d", i);
        cr_assert_str_eq(forget(path, 1), "");
    }
    cr_expect_gt(redactions_file_size(), 20000);
    settle();
    cr_expect_lt(redactions_file_size(), 100);

    /* The checkpoint still has the second value, so its redaction remains. */
    past_reopen(NULL);
    begin_chapter();
    settle();
    expect_text(state_of("/erased", 1), "/erased forgotten");
    expect_text(state_of("/s/live", ZK_HISTORY_NOW), "/s/live forgotten");
    cr_expect_not(files_contain("history", "hunter"));
}
