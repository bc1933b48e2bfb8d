/* Tests the reading of complete, torn and corrupt ZooKeeper log files. */
#include <criterion/criterion.h>

#include "base/err.h"
#include "proto/apache/log.h"
#include "tests/support/apache_samples.h"

enum { HEADER_SIZE = 16, PADDING = 100 };

static void write_sample(struct buf *file)
{
    struct buf txn = {0};

    apache_put_log_header(file);
    for (size_t i = 0; i < APACHE_SAMPLES; i++) {
        buf_clear(&txn);
        apache_sample_txn(i, &txn);
        apache_put_log_record(file, buf_bytes(&txn));
    }
    buf_deinit(&txn);
}

struct outcome {
    int records, err;
    enum apache_log_end end;
    uint64_t offset;
    struct apache_error error;
};

static struct outcome read_log(struct slice bytes, size_t piece)
{
    struct apache_log *log = apache_log_create();
    struct apache_log_record record;
    struct outcome out = {0};
    bool ended = false;

    for (;;) {
        out.err = apache_log_next(log, &record, &out.error);
        if (out.err == 0) {
            out.records++;
        } else if (out.err != ERR_NOT_FOUND || ended) {
            break;
        } else if (bytes.len == 0) {
            apache_log_feed_end(log);
            ended = true;
        } else {
            size_t len = bytes.len < piece ? bytes.len : piece;

            apache_log_feed(log, slice_make(bytes.ptr, len));
            bytes = slice_after(bytes, len);
        }
    }
    out.end = apache_log_end_status(log, &out.offset);
    apache_log_destroy(log);
    return out;
}

Test(apache_log, complete_log_is_read_with_or_without_padding)
{
    struct buf file = {0};
    uint64_t end;

    write_sample(&file);
    end = file.len;
    for (int padded = 0; padded < 2; padded++) {
        for (size_t piece = 1; piece < file.len; piece += 7) {
            struct outcome out = read_log(buf_bytes(&file), piece);

            cr_assert_eq(out.err, ERR_NOT_FOUND);
            cr_assert_eq(out.records, APACHE_SAMPLES);
            cr_assert_eq(out.end, APACHE_LOG_COMPLETE);
            cr_assert_eq(out.offset, end);
        }
        memset(buf_extend(&file, PADDING), 0, PADDING);
    }
    buf_deinit(&file);
}

Test(apache_log, truncated_last_record_is_reported_as_a_torn_write)
{
    struct buf file = {0};
    struct outcome whole, out;
    size_t last;

    write_sample(&file);
    whole = read_log(slice_make(file.data, file.len - 1), 64);
    last = (size_t)whole.offset;
    cr_assert_eq(whole.records, APACHE_SAMPLES - 1);
    for (size_t len = last + 1; len < file.len; len++) {
        out = read_log(slice_make(file.data, len), 64);
        cr_assert_eq(out.err, ERR_NOT_FOUND);
        cr_assert_eq(out.records, APACHE_SAMPLES - 1);
        cr_assert_eq(out.offset, last);
    }
    cr_assert_eq(out.end, APACHE_LOG_TORN);
    /* A torn record in a preallocated file has the same result. */
    memset(file.data + last + 40, 0, file.len - last - 40);
    memset(buf_extend(&file, PADDING), 0, PADDING);
    out = read_log(buf_bytes(&file), 64);
    cr_assert_eq(out.err, ERR_NOT_FOUND);
    cr_assert_eq(out.end, APACHE_LOG_TORN);
    cr_assert_eq(out.offset, last);
    buf_deinit(&file);
}

Test(apache_log, corruption_before_the_last_record_is_an_error)
{
    struct buf file = {0};
    size_t last;

    write_sample(&file);
    last = (size_t)read_log(slice_make(file.data, file.len - 1), 64).offset;
    for (size_t i = 0; i < last; i++) {
        struct outcome out;

        file.data[i] ^= 0x10;
        out = read_log(buf_bytes(&file), 1000);
        file.data[i] ^= 0x10;
        if (i >= 8 && i < HEADER_SIZE) {
            continue; /* The database ID is unused. */
        }
        cr_assert_eq(out.err, ERR_MALFORMED, "byte %zu", i);
        cr_assert_leq(out.error.offset, i);
    }
    buf_deinit(&file);
}

Test(apache_log, empty_file_is_a_complete_log_without_records)
{
    struct outcome out = read_log((struct slice){0}, 1);

    cr_assert_eq(out.err, ERR_NOT_FOUND);
    cr_assert_eq(out.records, 0);
    cr_assert_eq(out.end, APACHE_LOG_COMPLETE);
}
