/* Encodes and decodes checkpoint records and lists of log records. */
#include "proto/record.h"

#include "proto/record.pb-c.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/pb.h"
#include "proto/pb_quick.h"

#define ENTRY_HEADER 8
#define CRC_SIZE 4
#define DELETED UINT32_MAX
#define SESSION_KEY_SIZE 9
#define LOG_HEADER 12
#define PASSWORD_SIZE 16
#define ACL_KEY_PREFIX SLICE_LITERAL("ma")
#define ACL_KEY_SIZE 10
/* A znode record that refers to an ACL record ends with the field acl_empty,
 * the tag of the field acl_record, and the 8-byte ID. */
#define ACL_REFERENCE_PREFIX SLICE_LITERAL("\x60\x01\xc1\x02")
#define ACL_REFERENCE_SIZE 12

/* The first byte of a key, which identifies the type of the record. */
enum {
    KEY_ZNODE = 'n',
    KEY_SESSION = 's',
    KEY_MARKER = 'm',
    KEY_MEMBERS = 'c',
};

/* Completes the entry at the end of the list by appending the CRC of its key
 * and value, and storing the value's size in its header. */
static void finish_entry(struct buf *list, size_t key_len, size_t value_at)
{
    struct slice key, value;
    uint32_t crc;

    (void)buf_extend(list, CRC_SIZE);
    key = slice_make(list->data + value_at - key_len, key_len);
    value = slice_make(list->data + value_at, list->len - CRC_SIZE - value_at);
    CHECK(value.len < DELETED - CRC_SIZE);
    crc = crc32c(crc32c(0, key), value);
    bytes_store32(list->data + value_at + value.len, crc);
    bytes_store32(list->data + value_at - key_len - 4,
                  (uint32_t)(value.len + CRC_SIZE));
}

/* Appends an entry header and reserves space for the key. Returns the address
 * at which the caller must write the key. */
static uint8_t *put_entry_header(struct buf *list, size_t key_len,
                                 uint32_t size)
{
    uint8_t *to;

    CHECK(key_len > 0);
    CHECK(key_len <= UINT32_MAX);
    to = buf_extend(list, ENTRY_HEADER + key_len);
    bytes_store32(to, (uint32_t)key_len);
    bytes_store32(to + 4, size);
    return to + ENTRY_HEADER;
}

static void put_znode_key(struct buf *list, struct slice path, uint32_t size)
{
    uint8_t *key;

    CHECK(path.len > 0);
    key = put_entry_header(list, path.len + 1, size);
    key[0] = KEY_ZNODE;
    memcpy(key + 1, path.ptr, path.len);
}

void record_put_znode(struct buf *list, const struct znode_record *record)
{
    Disk__Znode message;
    Disk__Acl few[PB_ACLS_FEW];
    Disk__Acl *few_pointers[PB_ACLS_FEW];
    struct pb_acls acls = {few, few_pointers, 0, PB_ACLS_FEW};
    size_t count = record->acl_record != 0 ? 0 : record->acl_count;
    size_t many = count > PB_ACLS_FEW ? count : 0;
    size_t value_at;

    if (many > 0) {
        acls.items = MEM_ARRAY(Disk__Acl, many);
        acls.pointers = MEM_ARRAY(Disk__Acl *, many);
        acls.capacity = many;
    }
    disk__znode__init(&message);
    message.czxid = record->czxid;
    message.ctime_ms = (uint64_t)record->ctime_ms;
    pb_set_optional_bytes(&message.has_data, &message.data, record->data);
    message.has_mzxid = record->mzxid != record->czxid;
    message.mzxid = record->mzxid;
    message.has_pzxid = record->pzxid != record->czxid;
    message.pzxid = record->pzxid;
    message.has_mtime_ms = record->mtime_ms != record->ctime_ms;
    message.mtime_ms = (uint64_t)record->mtime_ms;
    message.has_version = record->version != 0;
    message.version = record->version;
    message.has_aversion = record->aversion != 0;
    message.aversion = record->aversion;
    message.has_sequence = record->sequence != 0;
    message.sequence = record->sequence;
    message.has_ephemeral_owner = record->ephemeral_owner != 0;
    message.ephemeral_owner = record->ephemeral_owner;
    message.has_acl_record = record->acl_record != 0;
    message.acl_record = record->acl_record;
    if (!pb_acl_is_open(record->acl, count)) {
        message.has_acl_empty = count == 0;
        message.acl_empty = count == 0;
        message.n_acl = count;
        pb_acl_to_protobuf(&acls, record->acl, count, &message.acl);
    }
    put_znode_key(list, record->path, 0);
    value_at = list->len;
    if (pb_quick_put_znode(&message, list) == 0) {
        pb_pack(&message.base, list);
    }
    finish_entry(list, record->path.len + 1, value_at);
    if (many > 0) {
        mem_free(acls.items);
        mem_free(acls.pointers);
    }
}

/* Completes the entry whose key is at the end of the list by appending the
 * message as its value. */
static void finish_entry_with_message(struct buf *list, size_t key_len,
                                      const ProtobufCMessage *message)
{
    size_t value_at = list->len;

    pb_pack(message, list);
    finish_entry(list, key_len, value_at);
}

static void put_session_key(uint8_t *to, uint64_t id)
{
    to[0] = KEY_SESSION;
    bytes_store64(to + 1, id);
}

void record_put_session(struct buf *list, const struct session_record *record)
{
    Disk__Session message;

    disk__session__init(&message);
    message.timeout_ms = record->timeout_ms;
    message.password =
        pb_bytes_from_slice(slice_make(record->password, PASSWORD_SIZE));
    message.zxid = record->zxid;
    put_session_key(put_entry_header(list, SESSION_KEY_SIZE, 0), record->id);
    finish_entry_with_message(list, SESSION_KEY_SIZE, &message.base);
}

static Disk__KeptMembers members_to_protobuf(const struct kept_members *record)
{
    Disk__KeptMembers message = DISK__KEPT_MEMBERS__INIT;

    message.zxid = record->zxid;
    message.payload = pb_bytes_from_slice(record->payload);
    return message;
}

void record_put_marker(struct buf *list, const struct marker_record *record)
{
    Disk__KeptMembers members = members_to_protobuf(&record->static_members);
    Disk__Marker message;

    disk__marker__init(&message);
    message.static_members = members.zxid != 0 ? &members : NULL;
    message.zxid = record->zxid;
    message.tree_digest = record->tree_digest;
    message.session_digest = record->session_digest;
    message.znode_count = record->znode_count;
    message.session_count = record->session_count;
    message.has_epochs = record->epochs.size > 0;
    message.epochs = pb_bytes_from_slice(epoch_table_bytes(&record->epochs));
    *put_entry_header(list, 1, 0) = KEY_MARKER;
    finish_entry_with_message(list, 1, &message.base);
}

void record_put_members(struct buf *list, const struct kept_members *record)
{
    Disk__KeptMembers message = members_to_protobuf(record);

    *put_entry_header(list, 1, 0) = KEY_MEMBERS;
    finish_entry_with_message(list, 1, &message.base);
}

static void put_acl_key(struct buf *list, uint64_t id, uint32_t size)
{
    uint8_t *key = put_entry_header(list, ACL_KEY_SIZE, size);

    CHECK(id != 0);
    memcpy(key, ACL_KEY_PREFIX.ptr, ACL_KEY_PREFIX.len);
    bytes_store64(key + ACL_KEY_PREFIX.len, id);
}

void record_put_acl(struct buf *list, const struct acl_record *record)
{
    Disk__AclRecord message;
    struct pb_acls acls = {MEM_ARRAY(Disk__Acl, record->acl_count),
                           MEM_ARRAY(Disk__Acl *, record->acl_count), 0,
                           record->acl_count};

    disk__acl_record__init(&message);
    message.n_acl = record->acl_count;
    pb_acl_to_protobuf(&acls, record->acl, record->acl_count, &message.acl);
    put_acl_key(list, record->id, 0);
    finish_entry_with_message(list, ACL_KEY_SIZE, &message.base);
    mem_free(acls.items);
    mem_free(acls.pointers);
}

void record_delete_acl(struct buf *list, uint64_t id)
{
    put_acl_key(list, id, DELETED);
}

void record_delete_znode(struct buf *list, struct slice path)
{
    put_znode_key(list, path, DELETED);
}

void record_delete_session(struct buf *list, uint64_t id)
{
    put_session_key(put_entry_header(list, SESSION_KEY_SIZE, DELETED), id);
}

int record_next(struct slice *list, struct record_entry *entry)
{
    uint32_t key_len, value_len;

    if (list->len == 0) {
        return ERR_NOT_FOUND;
    }
    if (list->len < ENTRY_HEADER) {
        return ERR_CORRUPT;
    }
    key_len = bytes_load32(list->ptr);
    value_len = bytes_load32(list->ptr + 4);
    *list = slice_after(*list, ENTRY_HEADER);
    if (key_len == 0 || key_len > list->len) {
        return ERR_CORRUPT;
    }
    entry->key = slice_make(list->ptr, key_len);
    *list = slice_after(*list, key_len);
    if (value_len == DELETED) {
        entry->value = (struct slice){0};
        return 0;
    }
    if (value_len < CRC_SIZE || value_len > list->len) {
        return ERR_CORRUPT;
    }
    entry->value = slice_make(list->ptr, value_len - CRC_SIZE);
    *list = slice_after(*list, value_len);
    return 0;
}

void record_put_raw(struct buf *list, struct slice key, struct slice sealed)
{
    uint8_t *to;

    CHECK(sealed.len < DELETED);
    to = put_entry_header(list, key.len, (uint32_t)sealed.len);
    memcpy(to, key.ptr, key.len);
    buf_append(list, sealed);
}

int record_verify_value(struct slice key, struct slice sealed,
                        struct slice *value)
{
    uint32_t crc;

    if (sealed.len < CRC_SIZE) {
        return ERR_CORRUPT;
    }
    *value = slice_make(sealed.ptr, sealed.len - CRC_SIZE);
    crc = crc32c(crc32c(0, key), *value);
    return crc == bytes_load32(sealed.ptr + value->len) ? 0 : ERR_CORRUPT;
}

static bool entry_has_type(const struct record_entry *entry, uint8_t first)
{
    return entry->value.ptr != NULL && entry->key.len > 0 &&
           entry->key.ptr[0] == first;
}

int record_get_znode(const struct record_entry *entry, struct arena *arena,
                     struct znode_record *record)
{
    const Disk__Znode *message;

    if (!entry_has_type(entry, KEY_ZNODE) || entry->key.len < 2 ||
        entry->key.ptr[1] != '/') {
        return ERR_CORRUPT;
    }
    record->path = slice_after(entry->key, 1);
    if (pb_quick_get_znode(entry->value, record)) {
        return 0;
    }
    message = pb_unpack(&disk__znode__descriptor, arena, entry->value);
    if (message == NULL) {
        return ERR_CORRUPT;
    }
    record->data = pb_get_optional_bytes(message->has_data, &message->data);
    record->czxid = message->czxid;
    record->mzxid = message->has_mzxid ? message->mzxid : message->czxid;
    record->pzxid = message->has_pzxid ? message->pzxid : message->czxid;
    record->ctime_ms = (int64_t)message->ctime_ms;
    record->mtime_ms = (int64_t)(message->has_mtime_ms ? message->mtime_ms
                                                       : message->ctime_ms);
    record->version = message->version;
    record->aversion = message->aversion;
    record->sequence = message->sequence;
    record->ephemeral_owner = message->ephemeral_owner;
    record->acl_record = message->acl_record;
    pb_acl_from_protobuf(message->acl, message->n_acl, message->acl_empty,
                         arena, &record->acl, &record->acl_count);
    return record->acl_record != 0 && record->acl_count > 0 ? ERR_CORRUPT : 0;
}

uint64_t record_acl_id(struct slice key)
{
    return key.len == ACL_KEY_SIZE && slice_starts_with(key, ACL_KEY_PREFIX)
               ? bytes_load64(key.ptr + ACL_KEY_PREFIX.len)
               : 0;
}

int record_get_acl(const struct record_entry *entry, struct arena *arena,
                   struct acl_record *record)
{
    const Disk__AclRecord *message;

    record->id = record_acl_id(entry->key);
    if (record->id == 0 || slice_is_absent(entry->value)) {
        return ERR_CORRUPT;
    }
    message = pb_unpack(&disk__acl_record__descriptor, arena, entry->value);
    if (message == NULL || message->n_acl == 0) {
        return ERR_CORRUPT;
    }
    pb_acl_from_protobuf(message->acl, message->n_acl, false, arena,
                         &record->acl, &record->acl_count);
    return 0;
}

uint64_t record_referenced_acl_id(const struct record_entry *entry,
                                  struct arena *arena)
{
    struct slice value = entry->value;
    struct znode_record znode;

    /* Checking the last bytes rules out most records cheaply. The rest must be
     * decoded, because a znode's data can end with the same bytes. */
    return value.len >= ACL_REFERENCE_SIZE &&
                   slice_starts_with(
                       slice_after(value, value.len - ACL_REFERENCE_SIZE),
                       ACL_REFERENCE_PREFIX) &&
                   record_get_znode(entry, arena, &znode) == 0
               ? znode.acl_record
               : 0;
}

void record_put_expanded_znode(struct buf *list,
                               const struct record_entry *znode,
                               struct slice acl)
{
    size_t value_at;

    CHECK(znode->value.len >= ACL_REFERENCE_SIZE);
    put_znode_key(list, slice_after(znode->key, 1), 0);
    value_at = list->len;
    buf_append(list, slice_make(znode->value.ptr,
                                znode->value.len - ACL_REFERENCE_SIZE));
    buf_append(list, acl);
    finish_entry(list, znode->key.len, value_at);
}

/* Unpacks each session into a temporary arena, because the caller does not
 * provide one. This is fast enough for 100,000 sessions. */
int record_get_session(const struct record_entry *entry,
                       struct session_record *record)
{
    struct arena *arena;
    const Disk__Session *message;
    int err = ERR_CORRUPT;

    if (!entry_has_type(entry, KEY_SESSION) ||
        entry->key.len != SESSION_KEY_SIZE) {
        return ERR_CORRUPT;
    }
    arena = arena_create(256);
    message = pb_unpack(&disk__session__descriptor, arena, entry->value);
    if (message != NULL && message->password.len == PASSWORD_SIZE) {
        record->id = bytes_load64(entry->key.ptr + 1);
        record->timeout_ms = message->timeout_ms;
        memcpy(record->password, message->password.data, PASSWORD_SIZE);
        record->zxid = message->zxid;
        err = 0;
    }
    arena_destroy(arena);
    return err;
}

int record_get_marker(const struct record_entry *entry,
                      struct marker_record *record)
{
    struct arena *arena;
    const Disk__Marker *message;

    if (!entry_has_type(entry, KEY_MARKER) || entry->key.len != 1) {
        return ERR_CORRUPT;
    }
    arena = arena_create(256);
    message = pb_unpack(&disk__marker__descriptor, arena, entry->value);
    if (message != NULL) {
        *record = (struct marker_record){
            .zxid = message->zxid,
            .tree_digest = message->tree_digest,
            .session_digest = message->session_digest,
            .znode_count = message->znode_count,
            .session_count = message->session_count,
        };
        epoch_table_load(&record->epochs, pb_bytes_to_slice(&message->epochs),
                         message->zxid);
    }
    arena_destroy(arena);
    return message != NULL ? 0 : ERR_CORRUPT;
}

int record_get_members(const struct record_entry *entry, struct arena *arena,
                       struct kept_members *record)
{
    const Disk__KeptMembers *message = NULL;

    if (entry->key.len == 1 && entry_has_type(entry, KEY_MEMBERS)) {
        message =
            pb_unpack(&disk__kept_members__descriptor, arena, entry->value);
    } else if (entry->key.len == 1 && entry_has_type(entry, KEY_MARKER)) {
        const Disk__Marker *marker =
            pb_unpack(&disk__marker__descriptor, arena, entry->value);

        if (marker != NULL && marker->static_members == NULL) {
            return ERR_NOT_FOUND;
        }
        message = marker != NULL ? marker->static_members : NULL;
    }
    if (message == NULL || message->payload.len == 0) {
        return ERR_CORRUPT;
    }
    record->zxid = message->zxid;
    record->payload = pb_bytes_to_slice(&message->payload);
    return 0;
}

void record_put_log(struct buf *list, zxid_t zxid, struct slice payload)
{
    uint8_t *to = buf_extend(list, LOG_HEADER);

    CHECK(payload.len <= UINT32_MAX);
    bytes_store64(to, zxid);
    bytes_store32(to + 8, (uint32_t)payload.len);
    buf_append(list, payload);
}

int record_next_log(struct slice *list, zxid_t *zxid, struct slice *payload)
{
    uint32_t len;

    if (list->len == 0) {
        return ERR_NOT_FOUND;
    }
    if (list->len < LOG_HEADER) {
        return ERR_CORRUPT;
    }
    *zxid = bytes_load64(list->ptr);
    len = bytes_load32(list->ptr + 8);
    *list = slice_after(*list, LOG_HEADER);
    if (len > list->len) {
        return ERR_CORRUPT;
    }
    *payload = slice_make(list->ptr, len);
    *list = slice_after(*list, len);
    return 0;
}
