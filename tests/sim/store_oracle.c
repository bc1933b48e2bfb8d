/* Compares the results and the recovered state of the real store with the disk
 * model. */
#include "tests/sim/store_oracle.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/store_internal.h"

/* A read of the checkpoint that is in progress. */
struct reader {
    enum store_owner owner;
    uint64_t id;
    zxid_t zxid;
    struct buf records; /* Everything that the read must return. */
    size_t at;
    bool replaced; /* True if a snapshot has replaced the checkpoint. */
};

struct store_oracle {
    struct disk_model *model;
    struct archive_check *archive;
    struct reader *readers;
    size_t readers_count, readers_capacity;
    uint32_t generation; /* The store's generation at the last check. */
    zxid_t committed;    /* The highest zxid that an append called committed. */
    bool recovering;
    bool was_filled; /* True if the disk has ever been short of space. */
};

struct store_oracle *store_oracle_create(struct disk_model *model,
                                         struct archive_check *archive)
{
    struct store_oracle *oracle = MEM_NEW(struct store_oracle);

    oracle->model = model;
    oracle->archive = archive;
    return oracle;
}

struct store_oracle *store_oracle_copy(const struct store_oracle *oracle,
                                       struct disk_model *model,
                                       struct archive_check *archive)
{
    struct store_oracle *copy = store_oracle_create(model, archive);

    copy->generation = oracle->generation;
    copy->committed = oracle->committed;
    copy->recovering = oracle->recovering;
    copy->was_filled = oracle->was_filled;
    return copy;
}

static void close_reader(struct store_oracle *oracle, struct reader *reader)
{
    if (reader != NULL) {
        buf_deinit(&reader->records);
        *reader = oracle->readers[--oracle->readers_count];
    }
}

static void close_all_readers(struct store_oracle *oracle)
{
    while (oracle->readers_count > 0) {
        close_reader(oracle, oracle->readers);
    }
}

void store_oracle_destroy(struct store_oracle *oracle)
{
    close_all_readers(oracle);
    mem_free(oracle->readers);
    mem_free(oracle);
}

static bool same_bytes(const struct blob *a, const struct blob *b)
{
    return a == NULL || b == NULL ? a == b
                                  : slice_equal(blob_bytes(a), blob_bytes(b));
}

static bool same_members(const struct store_members *a,
                         const struct store_members *b)
{
    return a->zxid == b->zxid && same_bytes(a->payload, b->payload);
}

/* ---- Reads of the checkpoint */

static struct reader *find_reader(struct store_oracle *oracle,
                                  const struct store_op *op)
{
    for (size_t i = 0; i < oracle->readers_count; i++) {
        if (oracle->readers[i].owner == op->owner &&
            oracle->readers[i].id == op->reader_id) {
            return &oracle->readers[i];
        }
    }
    return NULL;
}

/* Appends either only the marker or all other records of the list. */
static void copy_records(struct buf *to, struct slice list, bool marker)
{
    struct record_entry entry;
    struct slice before = list;

    while (record_next(&list, &entry) == 0) {
        if (slice_equal_text(entry.key, "m") == marker) {
            buf_append(to, slice_make(before.ptr, before.len - list.len));
        }
        before = list;
    }
}

static struct reader *open_reader(struct store_oracle *oracle,
                                  const struct store_op *op)
{
    const struct store_op all = {.type = STORE_READ_SNAP,
                                 .size_max = UINT32_MAX,
                                 .acl_records = op->acl_records};
    struct store_result result = {0};
    struct reader *reader;

    (void)disk_model_do(oracle->model, &all, &result);
    oracle->readers = mem_grow(oracle->readers, &oracle->readers_capacity,
                               oracle->readers_count + 1, sizeof(*reader));
    reader = &oracle->readers[oracle->readers_count++];
    *reader = (struct reader){
        .owner = op->owner, .id = op->reader_id, .zxid = result.zxid};
    copy_records(&reader->records, blob_bytes(result.payload), true);
    copy_records(&reader->records, blob_bytes(result.payload), false);
    blob_unref(result.payload);
    return reader;
}

/* Checks one chunk. The store may choose where a chunk ends. */
static const char *check_read_snap(struct store_oracle *oracle,
                                   const struct store_op *op,
                                   const struct store_result *result)
{
    struct reader *reader = find_reader(oracle, op);
    struct slice chunk;

    reader = reader != NULL ? reader : open_reader(oracle, op);
    if (result->err != (reader->replaced ? ERR_NOT_FOUND : 0)) {
        return "a read of the checkpoint returns the wrong error code";
    }
    if (result->err == 0) {
        chunk = blob_bytes(result->payload);
        if (result->zxid != reader->zxid ||
            (chunk.len > 0 && (chunk.len > reader->records.len - reader->at ||
                               memcmp(reader->records.data + reader->at,
                                      chunk.ptr, chunk.len) != 0))) {
            return "a read of the checkpoint returns the wrong records";
        }
        reader->at += chunk.len;
        if (result->last != (reader->at == reader->records.len)) {
            return "a read of the checkpoint ends at the wrong record";
        }
    }
    if (result->err != 0 || result->last) {
        close_reader(oracle, reader);
    }
    return NULL;
}

/* ---- The store's choices */

/* Reports the records up to zxid, which are about to leave the log. */
static void expect_in_archive(struct store_oracle *oracle, zxid_t zxid)
{
    const struct store_op all = {.type = STORE_READ_LOG,
                                 .zxid = disk_model_floor(oracle->model),
                                 .size_max = UINT32_MAX};
    struct store_result result = {0};

    if (oracle->archive != NULL) {
        (void)disk_model_do(oracle->model, &all, &result);
        archive_check_expect(oracle->archive, blob_bytes(result.payload), zxid);
        blob_unref(result.payload);
    }
}

/* Flushes the model if the store has flushed. A cleanup repeats the zxid of the
 * durable checkpoint, and may delete unused ACL records. Only an empty buffer
 * in a running store shows that such a checkpoint is durable. */
static const char *follow_checkpoint(struct store_oracle *oracle,
                                     const struct store *store, bool restarted)
{
    zxid_t zxid = checkpoint_durable_zxid(&store->checkpoint);

    if (zxid != disk_model_checkpoint(oracle->model) ||
        (!restarted && store->checkpoint.changes.list.len == 0)) {
        disk_model_flush_if_at(oracle->model, zxid);
    }
    return zxid == disk_model_checkpoint(oracle->model)
               ? NULL
               : "the checkpoint is neither the last durable one nor the "
                 "latest";
}

void store_oracle_note_full_disk(struct store_oracle *oracle)
{
    oracle->was_filled = true;
}

/* A store that lacks space may purge the records that only learners need. */
static zxid_t purge_limit(const struct store_oracle *oracle,
                          const struct store_op *op)
{
    return oracle->was_filled && op->retained_bytes_max != 0 ? UINT64_MAX
                                                             : op->zxid;
}

/* Purges the model up to floor, which must not be beyond limit. */
static const char *follow_purge(struct store_oracle *oracle, zxid_t floor,
                                zxid_t limit)
{
    if (floor == disk_model_floor(oracle->model)) {
        return NULL;
    }
    if (floor > limit || floor > disk_model_checkpoint(oracle->model)) {
        return "the log has lost records that were not to be purged";
    }
    expect_in_archive(oracle, floor);
    return disk_model_purge_exactly(oracle->model, floor)
               ? NULL
               : "the log begins after a record that it did not contain";
}

/* ---- Operations */

/* Applies an operation to the model. The caller must release the result. */
static const char *apply(struct store_oracle *oracle, const struct store_op *op,
                         struct store_result *result)
{
    const char *wrong;

    *result = (struct store_result){.zxid = op->zxid};
    wrong = disk_model_do(oracle->model, op, result);
    if (op->type == STORE_EPOCHS && op->epoch_current != 0) {
        oracle->recovering = false;
    }
    if (op->type == STORE_SNAP_END && result->err == 0) {
        for (size_t i = 0; i < oracle->readers_count; i++) {
            oracle->readers[i].replaced = true;
        }
    }
    return wrong;
}

static const char *check_result(struct store_oracle *oracle,
                                const struct store_op *op,
                                const struct store_result *result)
{
    struct store_result expected;
    const char *wrong;

    if (op->type == STORE_READ_SNAP) {
        return check_read_snap(oracle, op, result);
    }
    if (op->type == STORE_READ_CLOSE) {
        close_reader(oracle, find_reader(oracle, op));
        return NULL;
    }
    if (op->type == STORE_PURGE && result->err == 0) {
        return follow_purge(oracle, result->zxid, purge_limit(oracle, op));
    }
    wrong = apply(oracle, op, &expected);
    if (wrong == NULL && result->err != expected.err) {
        wrong = "an operation returns the wrong error code";
    } else if (wrong == NULL && result->err == 0 &&
               (result->zxid != expected.zxid ||
                result->last != expected.last ||
                !same_bytes(result->payload, expected.payload) ||
                !same_members(&result->members, &expected.members))) {
        wrong = op->type == STORE_READ_LOG
                    ? "a read of the log returns the wrong records"
                    : "an operation returns the wrong result";
    }
    store_result_release_blobs(&expected);
    return wrong;
}

static void note_committed(struct store_oracle *oracle,
                           const struct store_op *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ops[i].type == STORE_APPEND &&
            ops[i].zxid_committed > oracle->committed) {
            oracle->committed = ops[i].zxid_committed;
        }
    }
}

const char *store_oracle_check_batch(struct store_oracle *oracle,
                                     const struct store *store,
                                     const struct store_op *ops,
                                     const struct store_result *results,
                                     size_t count)
{
    const char *wrong = NULL;

    note_committed(oracle, ops, count);
    for (size_t i = 0; i < count && wrong == NULL; i++) {
        wrong = check_result(oracle, &ops[i], &results[i]);
    }
    oracle->generation = store->state.generation;
    return wrong != NULL ? wrong : follow_checkpoint(oracle, store, false);
}

/* ---- Recovery */

static bool same_epochs(const struct durable_state *a,
                        const struct durable_state *b)
{
    return a->epoch_accepted == b->epoch_accepted &&
           a->epoch_current == b->epoch_current &&
           memcmp(a->cluster_id, b->cluster_id, sizeof(a->cluster_id)) == 0;
}

/* Returns the length of the prefix of a batch of appends and epoch changes that
 * leads to the recovered state. Returns 0 if there is no such prefix. */
static size_t count_recovered_log_ops(struct store_oracle *oracle,
                                      const struct durable_state *found,
                                      const struct store_op *ops, size_t count)
{
    struct durable_state state = *disk_model_durable(oracle->model);

    state.recovering = oracle->recovering;
    for (size_t i = 0; i < count; i++) {
        if (ops[i].type == STORE_APPEND) {
            state.zxid_last = ops[i].zxid;
        } else {
            state.epoch_accepted = ops[i].epoch_accepted;
            state.epoch_current = ops[i].epoch_current;
            state.recovering = state.recovering && state.epoch_current == 0;
            memcpy(state.cluster_id, ops[i].cluster_id,
                   sizeof(state.cluster_id));
        }
        if (state.zxid_last == found->zxid_last && same_epochs(&state, found) &&
            state.recovering == found->recovering) {
            return i + 1;
        }
    }
    return 0;
}

/* Returns the number of interrupted operations that have taken effect. */
static size_t count_recovered_ops(struct store_oracle *oracle,
                                  const struct store *store,
                                  const struct store_op *ops, size_t count)
{
    if (count == 0) {
        return 0;
    }
    if (ops[0].type == STORE_APPEND || ops[0].type == STORE_EPOCHS) {
        return count_recovered_log_ops(oracle, &store->durable, ops, count);
    }
    CHECK(count == 1);
    switch ((int)ops[0].type) {
        case STORE_TRUNCATE:
            return store->log.last <= ops[0].zxid;
        case STORE_CHECKPOINT:
            return !ops[0].more &&
                   store->durable.zxid_checkpoint == ops[0].zxid;
        case STORE_SNAP_END:
            return store->state.generation != oracle->generation;
        default:
            return 0;
    }
}

static void apply_unacknowledged(struct store_oracle *oracle,
                                 const struct store_op *op)
{
    struct store_result result;

    (void)apply(oracle, op, &result);
    store_result_release_blobs(&result);
}

static size_t take_payload_size(struct store_result *result)
{
    size_t size = result->payload == NULL ? 0 : blob_bytes(result->payload).len;

    store_result_release_blobs(result);
    return size;
}

/* Flushes the model if the store has recovered a checkpoint that repeats the
 * zxid of the durable one. Such a checkpoint only deletes unused ACL records,
 * so the size shows which of the two checkpoints has survived. */
static void follow_repeated_checkpoint(struct store_oracle *oracle,
                                       struct store *store)
{
    const struct store_op all = {.type = STORE_READ_SNAP,
                                 .reader_id = UINT64_MAX,
                                 .size_max = UINT32_MAX,
                                 .acl_records = true};
    struct store_result expected = {0}, found;
    struct disk_model *durable;

    if (!disk_model_repeats_checkpoint(oracle->model)) {
        return;
    }
    /* Use a copy, because a read flushes the model. */
    durable = disk_model_copy(oracle->model);
    (void)disk_model_do(durable, &all, &expected);
    disk_model_destroy(durable);
    store_run(store, &all, 1, &found);
    if (take_payload_size(&found) < take_payload_size(&expected)) {
        disk_model_flush_if_at(oracle->model,
                               disk_model_checkpoint(oracle->model));
    }
}

/* Applies what the store has recovered of the interrupted batch. A truncation
 * or a purge may have removed only some of the records that it covers. */
static const char *follow_recovery(struct store_oracle *oracle,
                                   struct store *store,
                                   const struct store_op *ops, size_t count,
                                   size_t *recovered)
{
    bool purging = count > 0 && ops[0].type == STORE_PURGE;
    const char *wrong;

    note_committed(oracle, ops, count);
    *recovered = count_recovered_ops(oracle, store, ops, count);
    for (size_t i = 0; i < *recovered; i++) {
        apply_unacknowledged(oracle, &ops[i]);
    }
    if (count > 0 && ops[0].type == STORE_TRUNCATE && *recovered == 0) {
        apply_unacknowledged(oracle,
                             &(struct store_op){.type = STORE_TRUNCATE,
                                                .zxid = store->log.last});
    }
    follow_repeated_checkpoint(oracle, store);
    wrong = follow_checkpoint(oracle, store, true);
    return wrong != NULL ? wrong
                         : follow_purge(oracle, store->log.floor,
                                        purging ? purge_limit(oracle, ops) : 0);
}

static const char *follow_quarantine(struct store_oracle *oracle,
                                     const struct durable_state *found)
{
    struct store_op epochs = {.type = STORE_EPOCHS,
                              .epoch_accepted = found->epoch_accepted};

    if (found->epoch_accepted <
        disk_model_durable(oracle->model)->epoch_accepted) {
        return "the quarantine has lost the accepted epoch";
    }
    memcpy(epochs.cluster_id, found->cluster_id, sizeof(epochs.cluster_id));
    disk_model_wipe(oracle->model);
    apply_unacknowledged(oracle, &epochs);
    oracle->recovering = true;
    oracle->committed = 0;
    return NULL;
}

static const char *compare_durable(struct store_oracle *oracle,
                                   const struct durable_state *found)
{
    const struct durable_state *expected = disk_model_durable(oracle->model);

    if (!same_epochs(found, expected) ||
        found->recovering != oracle->recovering || found->alone) {
        return "the recovered epochs, cluster ID or flags are wrong";
    }
    if (found->zxid_first != expected->zxid_first ||
        found->zxid_last != expected->zxid_last ||
        found->epoch_ends_count != expected->epoch_ends_count ||
        (found->epoch_ends_count > 0 &&
         memcmp(found->epoch_ends, expected->epoch_ends,
                found->epoch_ends_count * sizeof(zxid_t)) != 0)) {
        return "the recovered log has the wrong range of zxids";
    }
    if (found->zxid_committed > oracle->committed &&
        found->zxid_committed > expected->zxid_checkpoint) {
        return "the recovered log calls an uncommitted record committed";
    }
    if (found->members_count != expected->members_count) {
        return "the number of recovered membership records is wrong";
    }
    for (size_t i = 0; i < found->members_count; i++) {
        if (!same_members(&found->members[i], &expected->members[i])) {
            return "a recovered membership record is wrong";
        }
    }
    return NULL;
}

/* Reads the whole log or the whole checkpoint, and checks the result. */
static const char *compare_contents(struct store_oracle *oracle,
                                    struct store *store,
                                    enum store_op_type type)
{
    const struct store_op op = {.type = type,
                                .zxid = disk_model_floor(oracle->model),
                                .size_max = UINT32_MAX};
    struct store_result result;
    const char *wrong;

    store_run(store, &op, 1, &result);
    wrong = store_oracle_check_batch(oracle, store, &op, &result, 1);
    store_result_release_blobs(&result);
    return wrong;
}

const char *store_oracle_check_recovery(struct store_oracle *oracle,
                                        struct store *store, bool quarantined,
                                        const struct store_op *ops,
                                        size_t count, size_t *recovered)
{
    const char *wrong;

    *recovered = 0;
    wrong = quarantined ? follow_quarantine(oracle, &store->durable)
                        : follow_recovery(oracle, store, ops, count, recovered);
    close_all_readers(oracle);
    disk_model_process_ends(oracle->model);
    if (wrong == NULL) {
        wrong = compare_durable(oracle, &store->durable);
    }
    if (wrong == NULL) {
        wrong = compare_contents(oracle, store, STORE_READ_LOG);
    }
    return wrong != NULL ? wrong
                         : compare_contents(oracle, store, STORE_READ_SNAP);
}
