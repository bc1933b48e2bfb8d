/* Prepares the disk of the fixture and completes its pending operations. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "proto/record.h"
#include "tests/unit/zab/fixture.h"

struct blob *fixture_payload(zxid_t zxid, size_t size)
{
    uint8_t *bytes;
    struct blob *blob = blob_create(size, &bytes);

    memset(bytes, 'a' + (int)(zxid % 26), size);
    return blob;
}

/* Copies the disk's state to f->durable. */
static void reload(struct fixture *f)
{
    f->durable = *disk_model_durable(f->disk);
    cr_assert(f->durable.epoch_ends_count <= FIXTURE_EPOCHS_MAX);
    for (size_t i = 0; i < f->durable.epoch_ends_count; i++) {
        f->epoch_ends[i] = f->durable.epoch_ends[i];
    }
    f->durable.epoch_ends = f->epoch_ends;
}

void fixture_crash(struct fixture *f)
{
    zab_destroy(f->zab);
    f->zab = NULL;
    lanes_clear(&f->pending);
    disk_model_process_ends(f->disk);
    reload(f);
}

/* Applies an operation directly to the disk and releases its payload. */
static void prepare(struct fixture *f, const struct store_op *op)
{
    struct store_result result = {0};

    cr_assert_null(disk_model_do(f->disk, op, &result));
    cr_assert_eq(result.err, 0);
    blob_unref(op->payload);
    reload(f);
}

void fixture_set_epochs(struct fixture *f, uint32_t accepted, uint32_t current)
{
    struct store_op op = {.type = STORE_EPOCHS,
                          .epoch_accepted = accepted,
                          .epoch_current = current};

    memcpy(op.cluster_id, f->durable.cluster_id, sizeof(op.cluster_id));
    prepare(f, &op);
}

void fixture_append(struct fixture *f, zxid_t zxid)
{
    struct blob *payload = fixture_payload(zxid, f->record_size);

    prepare(f, &(struct store_op){
                   .type = STORE_APPEND, .zxid = zxid, .payload = payload});
}

void fixture_add_epoch(struct fixture *f, uint32_t epoch, uint32_t count)
{
    fixture_set_epochs(f, epoch, epoch);
    for (uint32_t i = 1; i <= count; i++) {
        fixture_append(f, zxid_make(epoch, i));
    }
}

void fixture_set_checkpoint(struct fixture *f, zxid_t zxid, unsigned chunks,
                            size_t chunk_size)
{
    struct blob *data = fixture_payload(zxid, chunk_size);
    struct buf list = {0};
    char path[16];

    for (unsigned i = 0; i < chunks; i++) {
        (void)snprintf(path, sizeof(path), "/%u", i);
        record_put_znode(&list,
                         &(struct znode_record){.path = slice_from_text(path),
                                                .data = blob_bytes(data)});
    }
    record_put_marker(&list, &(struct marker_record){.zxid = zxid});
    prepare(f, &(struct store_op){.type = STORE_CHECKPOINT,
                                  .zxid = zxid,
                                  .payload = blob_copy(buf_bytes(&list))});
    buf_deinit(&list);
    blob_unref(data);
}

void fixture_compact(struct fixture *f, zxid_t zxid)
{
    fixture_set_checkpoint(f, zxid, 1, FIXTURE_CHUNK_SIZE);
    prepare(f, &(struct store_op){.type = STORE_PURGE, .zxid = zxid});
}

static const struct store_op *pending_op(const struct fixture *f, int lane,
                                         size_t index)
{
    const struct waiting *waiting;

    cr_assert(index < f->pending.lane[lane].count);
    waiting = ring_at(&f->pending.lane[lane], index);
    return &waiting->op;
}

size_t fixture_pending_writes(const struct fixture *f)
{
    return f->pending.lane[LANE_LOG].count;
}

size_t fixture_pending_reads(const struct fixture *f)
{
    size_t count = 0;

    for (size_t i = 0; i < f->pending.lane[LANE_SLOW].count; i++) {
        count += pending_op(f, LANE_SLOW, i)->type != STORE_READ_CLOSE;
    }
    return count;
}

const struct store_op *fixture_next_write(const struct fixture *f)
{
    return pending_op(f, LANE_LOG, 0);
}

const struct store_op *fixture_next_read(const struct fixture *f)
{
    size_t i = 0;

    while (pending_op(f, LANE_SLOW, i)->type == STORE_READ_CLOSE) {
        i++;
    }
    return pending_op(f, LANE_SLOW, i);
}

/* Asserts that epochs never decrease, and that an epoch and a cluster ID are
 * durable before the first record of that epoch. */
static void check_standalone_write(struct fixture *f, const struct store_op *op)
{
    const struct durable_state *disk = disk_model_durable(f->disk);

    if (op->type == STORE_EPOCHS) {
        cr_assert(op->epoch_accepted >= disk->epoch_accepted);
        cr_assert(op->epoch_current >= disk->epoch_current);
        cr_assert(op->epoch_current <= op->epoch_accepted);
    } else {
        cr_assert_eq(zxid_epoch(op->zxid), disk->epoch_current);
        cr_assert_neq(disk->cluster_id[0], 0);
        cr_assert(op->zxid_committed < op->zxid);
    }
}

/* Applies the oldest operation of a queue. The caller must release the result
 * with store_result_release_blobs(). */
static struct store_result execute(struct fixture *f, int lane)
{
    const struct store_op *op = pending_op(f, lane, 0);
    struct store_result result = {.type = op->type,
                                  .owner = op->owner,
                                  .seq = op->seq,
                                  .reader_id = op->reader_id};
    const char *error = disk_model_do(f->disk, op, &result);

    cr_assert_null(error, "%s", error);
    lanes_pop(&f->pending, lane);
    return result;
}

void fixture_write(struct fixture *f, size_t count)
{
    struct zab_input input = {.type = ZAB_IN_STORED};

    cr_assert(count > 0);
    for (size_t i = 0; i < count; i++) {
        if (f->mode == FIXTURE_STANDALONE) {
            check_standalone_write(f, fixture_next_write(f));
        }
        input.stored_seq = execute(f, LANE_LOG).seq;
    }
    fixture_input(f, &input);
}

void fixture_write_all(struct fixture *f)
{
    while (fixture_pending_writes(f) > 0) {
        fixture_write(f, fixture_pending_writes(f));
    }
}

/* Shortens the result of a log read to at most `count` records. */
static void limit_records(struct store_result *result, size_t count)
{
    struct blob *all = result->payload;
    struct slice list = blob_bytes(all), rest = list, payload;

    for (size_t i = 0; i < count && rest.len > 0; i++) {
        cr_assert_eq(record_next_log(&rest, &result->zxid, &payload), 0);
    }
    result->last = result->last && rest.len == 0;
    result->payload = blob_copy(slice_make(list.ptr, list.len - rest.len));
    blob_unref(all);
}

static void complete_background_op(struct fixture *f)
{
    struct store_result result = execute(f, LANE_SLOW);

    if (result.type == STORE_READ_LOG && result.err == 0 &&
        f->records_per_read > 0) {
        limit_records(&result, f->records_per_read);
    }
    /* The state machine accepts both an empty chunk and ERR_NOT_FOUND for a
     * missing checkpoint. The disk model returns the former, so standalone mode
     * covers the latter. */
    if (result.type == STORE_READ_SNAP && result.zxid == 0 &&
        f->mode == FIXTURE_STANDALONE) {
        blob_unref(result.payload);
        result.payload = NULL;
        result.last = false;
        result.err = ERR_NOT_FOUND;
    }
    fixture_input(
        f, &(struct zab_input){.type = ZAB_IN_RESULT, .result = &result});
    store_result_release_blobs(&result);
}

void fixture_read(struct fixture *f)
{
    while (pending_op(f, LANE_SLOW, 0)->type == STORE_READ_CLOSE) {
        (void)execute(f, LANE_SLOW);
    }
    complete_background_op(f);
}

void fixture_read_all(struct fixture *f)
{
    while (fixture_pending_reads(f) > 0) {
        fixture_read(f);
    }
}

bool fixture_disk_step(struct fixture *f)
{
    if (lanes_count(&f->pending) == 0) {
        return false;
    }
    if (lanes_next(&f->pending, true) == LANE_LOG) {
        fixture_write(f, 1);
    } else {
        complete_background_op(f);
    }
    return true;
}

void fixture_settle(struct fixture *f)
{
    if (f->mode != FIXTURE_STANDALONE) {
        while (fixture_disk_step(f)) {
        }
        return;
    }
    fixture_write_all(f);
    while (fixture_pending_reads(f) > 0) {
        fixture_read(f);
        fixture_write_all(f);
    }
}
