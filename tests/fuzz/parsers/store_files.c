/* Fuzzes the readers of the files in a data directory. The lowest bit of the
 * input's first byte selects whether the checksums are repaired first. */
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/parse.h"
#include "server/history/redactions.h"
#include "store/chapters.h"
#include "store/log.h"
#include "store/old/leveldb_scan.h"
#include "store/run_format.h"
#include "store/state.h"
#include "tests/fuzz/parsers/targets.h"

enum { REPAIR = 1, SALT = 42 };

static void init_fs(struct store_fs *fs)
{
    *fs = (struct store_fs){.sync = false};
    (void)snprintf(fs->data_dir, sizeof(fs->data_dir), "%s", fuzz_dir());
    (void)snprintf(fs->log_dir, sizeof(fs->log_dir), "%s", fuzz_dir());
}

/* Checks that a failure was reported as corruption, with a message. */
static void check_result(const struct store_fs *fs, int err)
{
    CHECK(err == 0 || (err == ERR_CORRUPT && fs->failure[0] != '\0'));
}

/* Stores the CRC of all other bytes in the last four bytes. */
static void repair_trailing_crc(uint8_t *bytes, size_t len)
{
    if (len >= 4) {
        bytes_store32(bytes + len - 4, crc32c(0, slice_make(bytes, len - 4)));
    }
}

/* Copies the input into two files. The first input byte is the size of the
 * first file, in units of the given size. */
static void split_files(struct slice input, size_t unit, struct buf files[2])
{
    size_t len = fuzz_take_byte(&input) * unit;

    len = min_size(len, input.len);
    buf_append(&files[0], slice_make(input.ptr, len));
    buf_append(&files[1], slice_after(input, len));
}

/* ---- The newest valid state file must be loaded, and can be written back. */

static void check_state_round_trip(struct store_fs *fs, struct state *state)
{
    struct state_found found;
    struct state again;

    (void)fuzz_write_file("state.0", (struct slice){0});
    (void)fuzz_write_file("state.1", (struct slice){0});
    CHECK(state_write(fs, state) == 0);
    CHECK(state_load(fs, &again, &found) == 0 && !found.repair);
    CHECK(again.sequence == state->sequence && again.salt == state->salt);
    CHECK(again.epoch_accepted == state->epoch_accepted);
    CHECK(again.epoch_current == state->epoch_current);
    CHECK(again.generation == state->generation && again.base == state->base);
    CHECK(again.flags == state->flags && again.data_id == state->data_id);
}

static void run_state(struct slice input)
{
    bool repair = (fuzz_take_byte(&input) & REPAIR) != 0;
    struct buf files[2] = {{0}};
    struct state_found found;
    struct store_fs fs;
    struct state state;
    int err;

    split_files(input, 1, files);
    for (int i = 0; i < STATE_SLOTS; i++) {
        repair_trailing_crc(files[i].data, repair ? files[i].len : 0);
        (void)fuzz_write_file(i == 0 ? "state.0" : "state.1",
                              buf_bytes(&files[i]));
    }
    init_fs(&fs);
    err = state_load(&fs, &state, &found);
    CHECK(err != ERR_IO);
    for (int i = 0; i < STATE_SLOTS; i++) {
        if (err == 0 && found.slots[i] == STATE_VALID) {
            CHECK(files[i].len == STATE_SIZE);
            CHECK(state.sequence >= bytes_load64(files[i].data + 16));
        }
        CHECK(err != ERR_NOT_FOUND || files[i].len > STATE_SIZE ||
              slice_is_zero(buf_bytes(&files[i])));
        buf_deinit(&files[i]);
    }
    if (err == 0) {
        CHECK(state.format <= STATE_FORMAT_MAX);
        check_state_round_trip(&fs, &state);
    }
}

static void seed_state(fuzz_seed_fn *give, void *arg)
{
    uint8_t input[2 + 2 * STATE_SIZE] = {REPAIR, STATE_SIZE};

    for (size_t i = 0; i < STATE_SLOTS; i++) {
        uint8_t *file = input + 2 + i * STATE_SIZE;

        bytes_store64(file, bytes_load64((const uint8_t *)"CORRALST"));
        bytes_store32(file + 8, STATE_FORMAT);
        bytes_store64(file + 16, 7 + i);
    }
    give(arg, slice_make(input, sizeof(input)));
}

const struct fuzz_target fuzz_state = {.run = run_state, .seeds = seed_state};

/* ---- A log of two segments that passes the scan must be readable to its end,
 * and must be unchanged after its torn tail has been removed. */

static void repair_segment(struct buf *file, uint32_t *chain)
{
    for (size_t at = 0; file->len - at >= LOG_RECORD_HEADER_SIZE;) {
        uint8_t *item = file->data + at, salt[8];
        uint32_t len = bytes_load32(item + 4);

        if (len == LOG_MAGIC && file->len - at >= LOG_HEADER_SIZE) {
            bytes_store64(salt, SALT);
            bytes_store32(item + 44, *chain);
            *chain = crc32c(crc32c(0, slice_make(salt, 8)),
                            slice_make(item + 4, LOG_HEADER_SIZE - 4));
            at += LOG_HEADER_SIZE;
        } else if (len < file->len && log_record_size(len) <= file->len - at &&
                   bytes_load64(item + 8) != 0) {
            *chain = log_record_crc(*chain, item, len);
            at += log_record_size(len);
        } else {
            at += 8;
            continue;
        }
        bytes_store32(item, *chain);
    }
}

/* Appends all records to list, reading at most size_max bytes at a time. */
static void read_log(struct log *log, size_t size_max, struct buf *list)
{
    zxid_t last = log->floor;
    struct buf part = {0};
    bool at_end = false;

    while (!at_end) {
        buf_clear(&part);
        CHECK(log_read(log, last, size_max, &part, &last, &at_end) == 0);
        CHECK(at_end || part.len > 0);
        buf_append(list, buf_bytes(&part));
    }
    CHECK(last == log->last);
    buf_deinit(&part);
}

static void count_corruption(void *arg, enum store_finding kind,
                             const char *file, uint64_t offset,
                             const char *what)
{
    (void)offset;
    CHECK(file[0] != '\0' && what[0] != '\0');
    *(size_t *)arg += kind == STORE_DAMAGE;
}

/* Checks that corral-dump --verify reaches the same verdict as the server. */
static void verify_log(const struct state *state, int expected)
{
    size_t findings = 0;
    struct store_fs fs;
    struct log log;

    init_fs(&fs);
    fs.found = count_corruption;
    fs.found_arg = &findings;
    CHECK(log_scan(&log, &fs, state) == expected);
    CHECK((findings > 0) == (expected != 0));
    log_close(&log);
}

static void check_log(void)
{
    const struct state state = {.generation = 1, .salt = SALT};
    struct buf before = {0}, after = {0};
    struct store_fs fs;
    struct log log;
    int err;

    init_fs(&fs);
    err = log_scan(&log, &fs, &state);
    check_result(&fs, err);
    verify_log(&state, err);
    if (err == 0) {
        CHECK(log.floor <= log.last && log.committed <= log.last);
        read_log(&log, SIZE_MAX, &before);
        CHECK(log_open(&log, 4096) == 0);
        log_close(&log);
        CHECK(log_scan(&log, &fs, &state) == 0);
        CHECK(log.cut_at == 0 && !log.drop_last);
        read_log(&log, 1, &after);
        CHECK(slice_equal(buf_bytes(&before), buf_bytes(&after)));
    }
    log_close(&log);
    buf_deinit(&before);
    buf_deinit(&after);
}

static void run_log(struct slice input)
{
    bool repair = (fuzz_take_byte(&input) & REPAIR) != 0;
    struct buf files[2] = {{0}};
    uint32_t chain = 0;

    split_files(input, 8, files);
    for (int i = 0; i < 2; i++) {
        const char *path;

        if (repair) {
            repair_segment(&files[i], &chain);
        }
        path = fuzz_write_file(i == 0 ? "log.1.1" : "log.1.3",
                               buf_bytes(&files[i]));
        /* An empty first file stands for a log with only one segment. */
        CHECK(i > 0 || files[i].len > 0 || unlink(path) == 0);
        buf_deinit(&files[i]);
    }
    check_log();
}

/* Appends a batch with one record, whose zxid is the batch's number. */
static void put_batch(struct buf *out, uint64_t number)
{
    const struct log_header header = {.number = number,
                                      .committed = number - 1,
                                      .before = number - 1,
                                      .generation = 1};
    uint8_t record[LOG_RECORD_HEADER_SIZE + 8] = {[7] = 3, [16] = 'a'};

    log_header_encode(&header, SALT, buf_extend(out, LOG_HEADER_SIZE));
    bytes_store64(record + 8, number);
    buf_append(out, slice_make(record, sizeof(record)));
}

static void seed_log(fuzz_seed_fn *give, void *arg)
{
    struct buf input = {0};

    bytes_store16(buf_extend(&input, 2), REPAIR << 8);
    for (uint64_t number = 1; number <= 4; number++) {
        if (number == 3) {
            input.data[1] = (uint8_t)(input.len / 8);
        }
        put_batch(&input, number);
    }
    give(arg, buf_bytes(&input));
    /* End the log with a segment that has a record but no batch header. */
    input.data[1] = (uint8_t)((input.len - log_record_size(3)) / 8);
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
}

const struct fuzz_target fuzz_log = {.run = run_log, .seeds = seed_log};

/* ---- Merging a base run and a delta run of a checkpoint must yield the newest
 * entry for each key that has not been deleted. */

static void repair_run(struct buf *file)
{
    size_t end = file->len - min_size(file->len, RUN_FOOTER_SIZE);

    for (size_t at = 0; end - at >= RUN_BLOCK_HEADER;) {
        size_t len = min_size(bytes_load32(file->data + at + 4),
                              end - at - RUN_BLOCK_HEADER);

        bytes_store32(file->data + at,
                      crc32c(0, slice_make(file->data + at + 4, 4 + len)));
        at += RUN_BLOCK_HEADER + len;
    }
    if (file->len >= RUN_FOOTER_SIZE) {
        repair_trailing_crc(file->data + end, RUN_FOOTER_SIZE);
    }
}

/* Returns true if all entries of the run can be read and are sorted. */
static bool is_sorted_run(struct store_fs *fs, struct run *run)
{
    struct run_cursor cursor;
    struct buf previous = {0};
    int err = run_cursor_open(&cursor, fs, run);
    bool sorted = true;

    while (err == 0 && cursor.entry.key.len > 0) {
        sorted &= slice_compare(buf_bytes(&previous), cursor.entry.key) < 0;
        buf_clear(&previous);
        buf_append(&previous, cursor.entry.key);
        err = run_cursor_next(&cursor);
    }
    check_result(fs, err);
    CHECK(run_verify(fs, run) == 0 || err != 0);
    run_cursor_close(&cursor);
    buf_deinit(&previous);
    return err == 0 && sorted;
}

static void check_merge(struct store_fs *fs, struct run *const runs[2])
{
    struct run_cursor base, delta;
    struct run_merge merge;

    CHECK(run_merge_open(&merge, fs, runs, 2) == 0);
    CHECK(run_cursor_open(&base, fs, runs[0]) == 0);
    CHECK(run_cursor_open(&delta, fs, runs[1]) == 0);
    while (base.entry.key.len > 0 || delta.entry.key.len > 0) {
        int order = base.entry.key.len == 0 ? 1
                    : delta.entry.key.len == 0
                        ? -1
                        : slice_compare(base.entry.key, delta.entry.key);
        const struct run_entry *next = order < 0 ? &base.entry : &delta.entry;

        if (!next->deleted) {
            CHECK(run_merge_entry(&merge) != NULL);
            CHECK(slice_equal(run_merge_entry(&merge)->raw, next->raw));
            CHECK(run_merge_next(&merge) == 0);
        }
        CHECK(order > 0 || run_cursor_next(&base) == 0);
        CHECK(order < 0 || run_cursor_next(&delta) == 0);
    }
    CHECK(run_merge_entry(&merge) == NULL);
    run_cursor_close(&base);
    run_cursor_close(&delta);
    run_merge_close(&merge);
}

static void run_checkpoint(struct slice input)
{
    bool repair = (fuzz_take_byte(&input) & REPAIR) != 0, usable = true;
    struct buf files[2] = {{0}};
    struct run *runs[2];
    struct store_fs fs;

    split_files(input, 1, files);
    init_fs(&fs);
    for (int i = 0; i < 2; i++) {
        int err;

        if (repair) {
            repair_run(&files[i]);
        }
        (void)fuzz_write_file(i == 0 ? "base.1" : "delta.1",
                              buf_bytes(&files[i]));
        buf_deinit(&files[i]);
        err = run_open(&fs, fuzz_dir(), i == 0 ? RUN_BASE : RUN_DELTA, 1,
                       &runs[i]);
        check_result(&fs, err);
        usable &= err == 0 && is_sorted_run(&fs, runs[i]);
    }
    if (usable) {
        check_merge(&fs, runs);
    }
    run_unref(runs[0]);
    run_unref(runs[1]);
}

/* Appends a run with one block for each letter in keys. An uppercase letter
 * deletes the corresponding lowercase key. */
static void put_run(struct buf *out, enum run_kind kind, const char *keys)
{
    for (const char *at = keys; *at != '\0'; at++) {
        uint8_t key = (uint8_t)(*at | 0x20);
        struct buf entry = {0};

        if (key != (uint8_t)*at) {
            record_delete_znode(&entry, slice_make(&key, 1));
        } else {
            record_put_raw(
                &entry, slice_make((uint8_t[]){'n', key}, 2),
                slice_from_text(kind == RUN_BASE ? "base" : "delta"));
        }
        bytes_store64(buf_extend(out, RUN_BLOCK_HEADER), entry.len);
        buf_append(out, buf_bytes(&entry));
        buf_deinit(&entry);
    }
    buf_append(out, RUN_MAGIC);
    bytes_store64(buf_extend(out, 8), 1);
    bytes_store64(buf_extend(out, 8), strlen(keys));
    bytes_store64(buf_extend(out, 8), (uint64_t)kind << 32);
}

static void seed_checkpoint(fuzz_seed_fn *give, void *arg)
{
    struct buf input = {0};

    bytes_store16(buf_extend(&input, 2), REPAIR << 8);
    put_run(&input, RUN_BASE, "abd");
    input.data[1] = (uint8_t)(input.len - 2);
    put_run(&input, RUN_DELTA, "aBc");
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
}

const struct fuzz_target fuzz_run = {.run = run_checkpoint,
                                     .seeds = seed_checkpoint};

/* ---- The checkpoints of older releases are LevelDB databases. The input is a
 * manifest, which has the format of a LevelDB log, and a table. */

enum { FRAGMENT_HEADER = 7, TABLE_FOOTER = 48, BLOCK_TRAILER = 5 };

static void store_masked_crc(uint8_t *to, struct slice bytes)
{
    uint32_t crc = crc32c(0, bytes);

    bytes_store32(to, __builtin_bswap32((crc >> 15 | crc << 17) + 0xa282ead8U));
}

static void repair_manifest(struct buf *file)
{
    for (size_t at = 0; file->len - at >= FRAGMENT_HEADER;) {
        uint8_t *fragment = file->data + at;
        size_t len = min_size(fragment[4] | (size_t)fragment[5] << 8,
                              file->len - at - FRAGMENT_HEADER);

        store_masked_crc(fragment, slice_make(fragment + 6, 1 + len));
        at += FRAGMENT_HEADER + len;
    }
}

static void repair_block(struct buf *file, uint64_t at, uint64_t size)
{
    if (at < file->len && size < file->len &&
        at + size + BLOCK_TRAILER <= file->len) {
        store_masked_crc(file->data + at + size + 1,
                         slice_make(file->data + at, (size_t)size + 1));
    }
}

/* Repairs the two blocks in the footer, and a single data block before them. */
static void repair_table(struct buf *file)
{
    struct slice footer = slice_after(
        buf_bytes(file), file->len - min_size(file->len, TABLE_FOOTER));
    uint64_t handles[4];

    for (size_t i = 0; i < 4; i++) {
        (void)parse_varint(&footer, &handles[i]);
    }
    repair_block(file, 0, handles[0] - BLOCK_TRAILER);
    repair_block(file, handles[0], handles[1]);
    repair_block(file, handles[2], handles[3]);
}

/* Checks that removing a torn tail leaves a complete, equivalent manifest. */
static void check_manifest(struct slice file)
{
    struct leveldb_version version, again;
    struct leveldb_tail tail;
    struct store_fs fs;
    int err;

    init_fs(&fs);
    err = leveldb_version_load(&fs, fuzz_write_file("manifest", file), &version,
                               &tail);
    check_result(&fs, err);
    if (err == 0 && tail.torn) {
        CHECK(tail.offset < file.len);
        file.len = (size_t)tail.offset;
        CHECK(leveldb_version_load(&fs, fuzz_write_file("manifest", file),
                                   &again, &tail) == 0);
        CHECK(!tail.torn && again.log_number == version.log_number);
        CHECK(map_count(&again.tables) == map_count(&version.tables));
        leveldb_version_deinit(&again);
    }
    leveldb_version_deinit(&version);
}

static bool is_valid_table(struct slice file)
{
    struct buf scratch = {0};
    struct store_fs fs;
    int err;

    init_fs(&fs);
    err = leveldb_table_scan(&fs, fuzz_write_file("table", file), file.len,
                             &scratch);
    check_result(&fs, err);
    buf_deinit(&scratch);
    return err == 0;
}

static void run_leveldb(struct slice input)
{
    uint8_t choice = fuzz_take_byte(&input);
    struct buf files[2] = {{0}};

    split_files(input, 1, files);
    if ((choice & REPAIR) != 0) {
        repair_manifest(&files[0]);
        repair_table(&files[1]);
    }
    check_manifest(buf_bytes(&files[0]));
    if (is_valid_table(buf_bytes(&files[1]))) {
        /* A checksum must cover every byte before the footer. */
        files[1].data[choice / 2 % (files[1].len - TABLE_FOOTER)] ^= 1;
        CHECK(!is_valid_table(buf_bytes(&files[1])));
    }
    buf_deinit(&files[0]);
    buf_deinit(&files[1]);
}

static void seed_leveldb(fuzz_seed_fn *give, void *arg)
{
    const struct slice manifest = SLICE_LITERAL(
        /* A complete record with the comparator and the three counters. */
        "CRC.\x09\0\x01\x01\x01x\x02\x03\x03\x04\x04\x05"
        /* A record in two fragments that adds and deletes a table. */
        "CRC.\x06\0\x02\x07\0\x09\x30\0\0"
        "CRC.\x03\0\x04\x06\0\x09");
    const struct slice table = SLICE_LITERAL(
        /* A data block, an empty metaindex block, and the index block. */
        "data\0CRC."
        "\0CRC."
        "\0\x01\x02k\0\x04\0\0\0\0\0CRC."
        /* The footer's handles. */
        "\x09\0\x0e\x0a");
    struct buf input = {0};

    bytes_store16(buf_extend(&input, 2),
                  (uint16_t)(REPAIR << 8 | manifest.len));
    buf_append(&input, manifest);
    buf_append(&input, table);
    memset(buf_extend(&input, TABLE_FOOTER - 12), 0, TABLE_FOOTER - 12);
    buf_append_text(&input, "\x57\xfb\x80\x8b\x24\x75\x47\xdb");
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
}

const struct fuzz_target fuzz_leveldb = {.run = run_leveldb,
                                         .seeds = seed_leveldb};

/* ---- The input is the head file of a chapter of the history, and the file of
 * redactions, which must survive a round trip. */

static void check_chapter_head(struct slice file)
{
    char dir[STORE_PATH_SIZE];
    struct chapter_head *heads;
    size_t count;

    store_fs_join_path(dir, fuzz_dir(), "1");
    CHECK(mkdir(dir, 0700) == 0 || access(dir, F_OK) == 0);
    (void)fuzz_write_file("1/head", file);
    CHECK(chapters_list(fuzz_dir(), &heads, &count) == 0 && count <= 1);
    CHECK(count == 0 ||
          (heads->number == 1 && heads->base == bytes_load64(file.ptr + 24)));
    mem_free(heads);
}

static void check_redactions(struct slice file)
{
    struct redactions set, again;
    struct buf encoded = {0};

    redactions_init(&set, 1);
    redactions_init(&again, 2);
    if (redactions_decode(&set, file)) {
        redactions_encode(&set, &encoded);
        CHECK(redactions_decode(&again, buf_bytes(&encoded)));
        CHECK(redactions_count(&again) == redactions_count(&set));
        CHECK(again.next_sequence == set.next_sequence);
        CHECK(again.zxid_max == set.zxid_max);
        CHECK(redactions_cover(&again, SLICE_LITERAL("/a/b"), 5) ==
              redactions_cover(&set, SLICE_LITERAL("/a/b"), 5));
    }
    redactions_deinit(&set);
    redactions_deinit(&again);
    buf_deinit(&encoded);
}

static void run_history(struct slice input)
{
    bool repair = (fuzz_take_byte(&input) & REPAIR) != 0;
    struct buf files[2] = {{0}};

    split_files(input, 1, files);
    if (repair && files[1].len >= 4) {
        repair_trailing_crc(files[0].data, files[0].len);
        bytes_store32(files[1].data,
                      crc32c(0, slice_after(buf_bytes(&files[1]), 4)));
    }
    check_chapter_head(buf_bytes(&files[0]));
    check_redactions(buf_bytes(&files[1]));
    buf_deinit(&files[0]);
    buf_deinit(&files[1]);
}

static void seed_history(fuzz_seed_fn *give, void *arg)
{
    static const uint8_t head[52] = "CORRALH1";
    struct redactions set;
    struct buf input = {0};
    zxid_t from;

    bytes_store16(buf_extend(&input, 2), REPAIR << 8 | sizeof(head));
    buf_append(&input, slice_make(head, sizeof(head)));
    redactions_init(&set, 1);
    CHECK(redactions_add(
        &set, &(struct redaction){SLICE_LITERAL("/a"), true, 7}, &from));
    redactions_encode(&set, &input);
    give(arg, buf_bytes(&input));
    redactions_deinit(&set);
    buf_deinit(&input);
}

const struct fuzz_target fuzz_history = {.run = run_history,
                                         .seeds = seed_history};
