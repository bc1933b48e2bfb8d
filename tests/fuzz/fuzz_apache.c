/* Fuzzes the decoders of Apache ZooKeeper's formats. The first byte selects a
 * transaction, a snapshot from a file or from a leader, or a log. Corral must
 * be able to log every transaction that is decoded. */
#include "base/check.h"
#include "base/err.h"
#include "proto/apache/log.h"
#include "proto/apache/snapshot.h"
#include "proto/apache/txn.h"
#include "tests/fuzz/fuzz.h"
#include "tests/support/apache_samples.h"

enum { CHOICE_TXN, CHOICE_FILE, CHOICE_SYNC, CHOICE_LOG, CHOICES };
enum { PIECE = 100 };

static void check_txn(struct slice bytes)
{
    struct arena *arena = arena_create(4096);
    struct apache_error error;
    struct apache_txn txn;
    struct txn again;
    struct buf out = {0};

    if (apache_txn_decode(bytes, arena, &txn, &error) == 0) {
        txn_encode(&txn.txn, &out);
        CHECK(txn_decode(buf_bytes(&out), arena, &again) == 0);
        buf_deinit(&out);
    }
    arena_destroy(arena);
}

/* Extracts the next piece of the input. Returns false if none is left. */
static bool next_piece(struct slice *bytes, struct slice *piece)
{
    size_t len = bytes->len < PIECE ? bytes->len : PIECE;

    *piece = slice_make(bytes->ptr, len);
    *bytes = slice_after(*bytes, len);
    return len > 0;
}

static void check_snapshot(struct slice bytes, enum apache_snapshot_form form)
{
    struct apache_snapshot *snapshot = apache_snapshot_create(form);
    struct apache_error error;
    struct apache_item item;
    struct slice piece;
    bool ended = false;
    int err;

    for (;;) {
        err = apache_snapshot_next(snapshot, &item, &error);
        if (err == 0 && item.type == APACHE_ITEM_END) {
            break;
        }
        if (err == ERR_MALFORMED) {
            break;
        }
        if (err == ERR_NOT_FOUND) {
            CHECK(!ended);
            if (next_piece(&bytes, &piece)) {
                apache_snapshot_feed(snapshot, piece);
            } else {
                apache_snapshot_feed_end(snapshot);
                ended = true;
            }
        }
    }
    apache_snapshot_destroy(snapshot);
}

static void check_log(struct slice bytes)
{
    struct apache_log *log = apache_log_create();
    struct apache_log_record record;
    struct apache_error error;
    struct slice piece;
    bool ended = false;

    for (;;) {
        int err = apache_log_next(log, &record, &error);

        if (err == 0) {
            check_txn(record.bytes);
        } else if (err != ERR_NOT_FOUND || ended) {
            break;
        } else if (next_piece(&bytes, &piece)) {
            apache_log_feed(log, piece);
        } else {
            apache_log_feed_end(log);
            ended = true;
        }
    }
    apache_log_destroy(log);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct slice rest;

    if (len == 0) {
        return 0;
    }
    rest = slice_make(bytes + 1, len - 1);
    switch (bytes[0] % CHOICES) {
        case CHOICE_TXN:
            check_txn(rest);
            break;
        case CHOICE_FILE:
            check_snapshot(rest, APACHE_SNAPSHOT_FILE);
            break;
        case CHOICE_SYNC:
            check_snapshot(rest, APACHE_SNAPSHOT_SYNC);
            break;
        default:
            check_log(rest);
            break;
    }
    return 0;
}

static void begin(struct buf *input, uint8_t choice)
{
    buf_clear(input);
    *buf_extend(input, 1) = choice;
}

static void put_snapshot(struct buf *out)
{
    static const struct zk_acl acl[] = {
        {1, {{(const uint8_t *)"ip", 2}, {(const uint8_t *)"::1", 3}}}};
    const struct session_record session = {.id = 7, .timeout_ms = 4000};
    struct znode_record node = {.acl = acl, .acl_count = 1};
    struct apache_writer *writer = apache_writer_create();

    apache_writer_add_acl(writer, acl, 1);
    apache_writer_begin(writer, &session, 1, out);
    node.path = SLICE_LITERAL("/");
    apache_writer_add_znode(writer, &node, out);
    node.path = SLICE_LITERAL("/a");
    node.data = SLICE_LITERAL("data");
    apache_writer_add_znode(writer, &node, out);
    apache_writer_end(writer, out);
    apache_writer_destroy(writer);
}

void fuzz_seeds(fuzz_seed_fn *give, void *arg)
{
    enum { HEADER = 16, SEAL = 13 };
    struct buf input = {0}, log = {0}, snapshot = {0};

    begin(&log, CHOICE_LOG);
    apache_put_log_header(&log);
    for (size_t i = 0; i < APACHE_SAMPLES; i++) {
        begin(&input, CHOICE_TXN);
        apache_sample_txn(i, &input);
        give(arg, buf_bytes(&input));
        apache_put_log_record(&log, slice_after(buf_bytes(&input), 1));
    }
    give(arg, buf_bytes(&log));
    put_snapshot(&snapshot);
    begin(&input, CHOICE_FILE);
    buf_append(&input, buf_bytes(&snapshot));
    give(arg, buf_bytes(&input));
    begin(&input, CHOICE_SYNC);
    buf_append(&input, slice_make(snapshot.data + HEADER,
                                  snapshot.len - HEADER - SEAL));
    apache_put(&input, "s", "BenWasHere");
    give(arg, buf_bytes(&input));
    buf_deinit(&input);
    buf_deinit(&log);
    buf_deinit(&snapshot);
}
