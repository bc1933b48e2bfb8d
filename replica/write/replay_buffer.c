/* Stores the records that replay_buffer.h describes. */
#include "base/mem.h"
#include "proto/resume.h"
#include "replica/replica_internal.h"
#include "znode/acl_table.h"

/* The usual size of a block is this fraction of the buffer, up to a maximum. */
#define BLOCKS_MIN 16
#define BLOCK_BYTES_MAX ((size_t)64 * 1024)
/* A record larger than this fraction of the buffer is not stored, because
 * copying it would delay the event loop for little benefit. */
#define RECORD_SHARE 4
#define NEAR_END_BLOCKS 4
/* The most results of a session that one search visits. */
#define LINKS_MAX 1024

struct replay_block {
    /* The last zxid before the block, and the last zxid in the block. */
    zxid_t zxid_before, zxid_last;
    int64_t written_ms;
    /* The ACLs that the block's events refer to, each with one pin. */
    struct acl_entry **acls;
    size_t acls_count, acls_capacity;
    size_t used, capacity;
    _Alignas(uint64_t) uint8_t bytes[];
};

static struct replay_block *block_at(const struct replay_buffer *buffer,
                                     size_t index)
{
    return *(struct replay_block **)ring_at(&buffer->blocks, index);
}

static size_t block_index(const struct replay_buffer *buffer, uint64_t at)
{
    return (uint32_t)((uint32_t)(at >> 32) - buffer->first_number);
}

static uint64_t block_address(const struct replay_buffer *buffer, size_t index)
{
    return (uint64_t)(uint32_t)(buffer->first_number + index) << 32;
}

static const struct replay_record *record_in(const struct replay_block *block,
                                             uint64_t at)
{
    return (const void *)(block->bytes + (uint32_t)at);
}

void replay_buffer_init(struct replica *r)
{
    ring_init(&r->replay.blocks, sizeof(struct replay_block *));
}

static void discard_oldest_block(struct replay_buffer *buffer)
{
    struct replay_block *block = block_at(buffer, 0);

    for (size_t i = 0; i < block->acls_count; i++) {
        buffer->bytes -= sizeof(struct acl_entry *);
        buffer->bytes -= acl_entry_unpin(block->acls[i]);
    }
    buffer->bytes -= block->capacity;
    buffer->floor = block->zxid_last;
    buffer->first_number++;
    if (buffer->last == block) {
        buffer->last = NULL;
    }
    ring_pop(&buffer->blocks);
    mem_free(block->acls);
    mem_free(block);
}

static void discard_all_blocks(struct replica *r)
{
    while (r->replay.blocks.count > 0) {
        discard_oldest_block(&r->replay);
    }
    r->replay.floor = r->zxid_delivered;
}

void replay_buffer_deinit(struct replica *r)
{
    discard_all_blocks(r);
    ring_deinit(&r->replay.blocks);
}

void replay_buffer_reset(struct replica *r)
{
    discard_all_blocks(r);
    r->replay.loaded = r->zxid_delivered;
}

/* A client's position can be one timeout old when its connection fails, and the
 * client has another timeout to reconnect. */
void replay_buffer_tick(struct replica *r)
{
    if (r->replay.blocks.count > 0 &&
        r->now_ms - block_at(&r->replay, 0)->written_ms >
            2 * (int64_t)r->config.session_timeout_ms_max) {
        discard_oldest_block(&r->replay);
    }
}

/* Returns the newest block, after making sure that it has `size` free bytes. */
static struct replay_block *reserve(struct replica *r, size_t size)
{
    struct replay_buffer *buffer = &r->replay;
    struct replay_block *block = buffer->last;
    size_t capacity;

    if (block != NULL && block->capacity - block->used >= size) {
        return block;
    }
    capacity = max_size(
        size, min_size(r->config.replay_bytes / BLOCKS_MIN, BLOCK_BYTES_MAX));
    block = mem_alloc(sizeof(*block) + capacity);
    *block = (struct replay_block){.zxid_before = buffer->last == NULL
                                                      ? buffer->floor
                                                      : buffer->last->zxid_last,
                                   .capacity = capacity};
    *(struct replay_block **)ring_push(&buffer->blocks) = block;
    buffer->bytes += capacity;
    buffer->last = block;
    return block;
}

/* Keeps the ACL for as long as the block exists, because the tree frees an ACL
 * that no znode uses. Returns NULL if everyone may read the znode. */
static const struct acl_entry *pin_acl(struct replica *r,
                                       struct replay_block *block, uint32_t id)
{
    struct acl_entry *acl = tree_acl_entry(r->tree, id);

    if (acl_entry_is_public(acl)) {
        return NULL;
    }
    if (block->acls_count == 0 || block->acls[block->acls_count - 1] != acl) {
        block->acls =
            mem_grow(block->acls, &block->acls_capacity, block->acls_count + 1,
                     sizeof(struct acl_entry *));
        block->acls[block->acls_count++] = acl;
        r->replay.bytes += sizeof(struct acl_entry *) + acl_entry_pin(acl);
    }
    return acl;
}

/* Returns the size of the delivery's events, or a size above `max`. */
static size_t measure_events(const struct apply_result *result, size_t max)
{
    size_t size = 0;

    for (size_t i = 0; i < result->events_count && size <= max; i++) {
        size += replay_event_size(result->events[i].path.len);
    }
    return size;
}

static void write_events(struct replica *r, struct replay_block *block)
{
    const struct apply_result *result = &r->delivery.result;

    for (size_t i = 0; i < result->events_count; i++) {
        const struct tree_event *event = &result->events[i];
        struct replay_event *to = (void *)(block->bytes + block->used);

        *to = (struct replay_event){pin_acl(r, block, event->acl_id),
                                    event->type, (uint32_t)event->path.len};
        memcpy(to + 1, event->path.ptr, event->path.len);
        block->used += replay_event_size(event->path.len);
    }
}

/* Returns true if a client may ask for the result of the transaction. */
static bool has_result(const struct txn *txn)
{
    return txn->cxid > 0 && txn->op != ZK_OP_CLOSE_SESSION &&
           resume_can_repeat(txn->request_op);
}

void replay_buffer_append(struct replica *r, struct session *session)
{
    const struct delivery *d = &r->delivery;
    struct replay_buffer *buffer = &r->replay;
    size_t max = r->config.replay_bytes / RECORD_SHARE;
    struct replay_record record = {.zxid = d->zxid};
    size_t events_size, result_size = 0, size;
    struct replay_block *block;
    struct client_reply result;

    if (max == 0 || d->txn.op == ZK_OP_RESTORE) {
        replay_buffer_reset(r);
        return;
    }
    if (session != NULL && has_result(&d->txn)) {
        txn_result_build(r, &result);
        result_size = client_reply_size(&result);
        record.session_id = d->txn.session_id;
        record.previous = *session_last_write(session);
        session_last_write(session)->zxid = d->zxid;
    }
    events_size = measure_events(&d->result, max);
    size = sizeof(record) + events_size + replay_padded(result_size);
    if (size > max) {
        discard_all_blocks(r);
        return;
    }
    record.events_size = (uint32_t)events_size;
    record.result_size = result_size & INT32_MAX;
    record.unordered = d->result.unordered;
    block = reserve(r, size);
    if (result_size > 0) {
        session_last_write(session)->at =
            block_address(buffer, buffer->blocks.count - 1) + block->used;
    }
    memcpy(block->bytes + block->used, &record, sizeof(record));
    block->used += sizeof(record);
    write_events(r, block);
    if (result_size > 0) {
        client_reply_write(&result, block->bytes + block->used);
        block->used += replay_padded(result_size);
    }
    block->zxid_last = d->zxid;
    block->written_ms = r->now_ms;
    budget_charge_bytes(&r->budget, size);
    while (buffer->bytes > r->config.replay_bytes) {
        discard_oldest_block(buffer);
    }
}

bool replay_buffer_seek(const struct replica *r, zxid_t zxid,
                        struct replay_cursor *cursor)
{
    const struct replay_buffer *buffer = &r->replay;
    size_t low = 0, high = buffer->blocks.count;

    if (zxid < buffer->floor || zxid > r->zxid_delivered) {
        return false;
    }
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;

        if (block_at(buffer, middle)->zxid_before <= zxid) {
            low = middle;
        } else {
            high = middle;
        }
    }
    *cursor = (struct replay_cursor){
        block_address(buffer, low),
        high == 0 ? buffer->floor : block_at(buffer, low)->zxid_before};
    return true;
}

bool replay_buffer_is_near_end(const struct replica *r,
                               const struct replay_cursor *cursor)
{
    return r->replay.blocks.count - block_index(&r->replay, cursor->at) <=
           NEAR_END_BLOCKS;
}

/* Moves *cursor back to zxid, unless the cursor is there already. */
static bool seek_back(const struct replica *r, zxid_t zxid,
                      struct replay_cursor *cursor)
{
    return cursor->zxid <= zxid || replay_buffer_seek(r, zxid, cursor);
}

bool replay_buffer_seek_results(struct replica *r, struct session *session,
                                zxid_t zxid, struct replay_cursor *cursor)
{
    const struct replay_buffer *buffer = &r->replay;
    struct session_write write = *session_last_write(session);

    if (zxid < buffer->loaded) {
        return false;
    }
    for (unsigned links = 0; write.zxid > zxid; links++) {
        if (links == LINKS_MAX) {
            return seek_back(r, zxid, cursor);
        }
        if (write.zxid <= buffer->floor) {
            return false;
        }
        if (write.zxid <= cursor->zxid) {
            *cursor = (struct replay_cursor){write.at, write.zxid - 1};
        }
        budget_charge(&r->budget, 1);
        write =
            record_in(block_at(buffer, block_index(buffer, write.at)), write.at)
                ->previous;
    }
    return true;
}

const struct replay_record *replay_buffer_read(const struct replica *r,
                                               struct replay_cursor *cursor)
{
    const struct replay_buffer *buffer = &r->replay;
    size_t index = block_index(buffer, cursor->at);

    /* The cursor may be at the end of a block that has been discarded. */
    if (index >= buffer->blocks.count) {
        index = 0;
        cursor->at = block_address(buffer, 0);
    }
    for (; index < buffer->blocks.count; index++) {
        const struct replay_block *block = block_at(buffer, index);

        if ((uint32_t)cursor->at < block->used) {
            return record_in(block, cursor->at);
        }
        if (index + 1 < buffer->blocks.count) {
            cursor->at = block_address(buffer, index + 1);
        }
    }
    return NULL;
}

bool replay_buffer_is_unordered(struct replica *r, struct replay_cursor cursor,
                                zxid_t zxid)
{
    const struct replay_record *record;

    while ((record = replay_buffer_read(r, &cursor)) != NULL &&
           record->zxid < zxid) {
        budget_charge_bytes(&r->budget, sizeof(*record));
        replay_cursor_advance(&cursor, record);
    }
    return record == NULL || record->unordered;
}
