/* Stores the parts of a restore without repeating paths and ACLs. */
#include "replica/snapshot/part_queue.h"

#include "base/mem.h"
#include "proto/record.h"
#include "proto/stored_value.h"

#define CRC_SIZE 4

struct shared_acl {
    struct map_link link; /* The key is `bytes`. */
    size_t refs;
    uint8_t bytes[];
};

/* Precedes the suffix of a record's key, and the value without the ACL. */
struct packed_record {
    struct shared_acl *acl;
    uint32_t prefix_len, suffix_len, value_len;
    uint8_t crc[CRC_SIZE];
};

struct packed_part {
    /* The packed records, followed by any bytes that could not be packed. */
    struct blob *bytes;
    size_t records_count;
};

void part_queue_init(struct part_queue *queue, uint64_t hash_seed)
{
    *queue = (struct part_queue){0};
    ring_init(&queue->parts, sizeof(struct packed_part));
    map_init(&queue->acls, hash_seed);
}

static struct shared_acl *share_acl(struct part_queue *queue,
                                    struct slice bytes)
{
    struct map_link *link = map_find_bytes(&queue->acls, bytes);
    struct shared_acl *acl;

    if (link != NULL) {
        acl = MAP_ENTRY(link, struct shared_acl, link);
        acl->refs++;
        return acl;
    }
    acl = mem_alloc(sizeof(*acl) + bytes.len);
    *acl = (struct shared_acl){.refs = 1};
    memcpy(acl->bytes, bytes.ptr, bytes.len);
    map_add_bytes(&queue->acls, &acl->link, slice_make(acl->bytes, bytes.len));
    return acl;
}

static void free_acl(struct part_queue *queue, struct shared_acl *acl)
{
    map_remove(&queue->acls, &acl->link);
    mem_free(acl);
}

void part_queue_clear(struct part_queue *queue)
{
    struct map_link *link;

    for (; queue->parts.count > 0; ring_pop(&queue->parts)) {
        blob_unref(((struct packed_part *)ring_at(&queue->parts, 0))->bytes);
    }
    while ((link = map_first(&queue->acls)) != NULL) {
        free_acl(queue, MAP_ENTRY(link, struct shared_acl, link));
    }
    buf_deinit(&queue->pushed_key);
    buf_deinit(&queue->popped_key);
}

void part_queue_deinit(struct part_queue *queue)
{
    part_queue_clear(queue);
    ring_deinit(&queue->parts);
    map_deinit(&queue->acls);
}

static void pack_record(struct part_queue *queue,
                        const struct record_entry *entry, struct buf *out)
{
    struct buf *key = &queue->pushed_key;
    size_t acl_at = stored_value_acl_offset(entry->value);
    size_t prefix = 0, prefix_max = min_size(key->len, entry->key.len);
    struct packed_record record = {
        .acl = share_acl(queue, slice_after(entry->value, acl_at)),
        .value_len = (uint32_t)acl_at};

    while (prefix < prefix_max && key->data[prefix] == entry->key.ptr[prefix]) {
        prefix++;
    }
    key->len = prefix;
    buf_append(key, slice_after(entry->key, prefix));
    record.prefix_len = (uint32_t)prefix;
    record.suffix_len = (uint32_t)(entry->key.len - prefix);
    memcpy(record.crc, entry->value.ptr + entry->value.len, CRC_SIZE);
    buf_append(out, slice_make(&record, sizeof(record)));
    buf_append(out, slice_after(entry->key, prefix));
    buf_append(out, slice_make(entry->value.ptr, acl_at));
}

void part_queue_push(struct part_queue *queue, struct slice records)
{
    struct slice rest = records;
    struct record_entry entry;
    struct buf packed = {0};
    size_t count = 0;

    while (record_next(&rest, &entry) == 0 && !slice_is_absent(entry.value)) {
        pack_record(queue, &entry, &packed);
        records = rest;
        count++;
    }
    buf_append(&packed, records);
    *(struct packed_part *)ring_push(&queue->parts) =
        (struct packed_part){blob_copy(buf_bytes(&packed)), count};
    buf_deinit(&packed);
}

/* Consumes a record of *packed. Stores the key in queue->popped_key, and the
 * value with its CRC in `value`. */
static void unpack_record(struct part_queue *queue, struct slice *packed,
                          struct buf *value)
{
    struct packed_record record;

    memcpy(&record, packed->ptr, sizeof(record));
    *packed = slice_after(*packed, sizeof(record));
    queue->popped_key.len = record.prefix_len;
    buf_append(&queue->popped_key, slice_make(packed->ptr, record.suffix_len));
    *packed = slice_after(*packed, record.suffix_len);
    buf_clear(value);
    buf_append(value, slice_make(packed->ptr, record.value_len));
    *packed = slice_after(*packed, record.value_len);
    buf_append(value, record.acl->link.key.bytes);
    buf_append(value, slice_make(record.crc, CRC_SIZE));
    if (--record.acl->refs == 0) {
        free_acl(queue, record.acl);
    }
}

struct blob *part_queue_pop(struct part_queue *queue)
{
    struct packed_part part = *(struct packed_part *)ring_at(&queue->parts, 0);
    struct slice packed = blob_bytes(part.bytes);
    struct buf records = {0}, value = {0};
    struct blob *result;

    ring_pop(&queue->parts);
    for (size_t i = 0; i < part.records_count; i++) {
        unpack_record(queue, &packed, &value);
        record_put_raw(&records, buf_bytes(&queue->popped_key),
                       buf_bytes(&value));
    }
    buf_append(&records, packed);
    buf_deinit(&value);
    blob_unref(part.bytes);
    result = blob_copy(buf_bytes(&records));
    buf_deinit(&records);
    return result;
}
