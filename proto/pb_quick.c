/* Encodes and decodes the most common messages without protobuf-c. The library
 * is slow because it interprets a descriptor of all fields for every message,
 * and each write is packed three times and unpacked once. All other messages
 * are left to the library, which uses the same encoding. */
#include "proto/pb_quick.h"

#include "base/check.h"
#include "proto/pb.h"
#include "proto/peer.pb-c.h"
#include "proto/peer_body.h"
#include "proto/record.h"
#include "proto/record.pb-c.h"
#include "proto/txn.h"

/* The protobuf wire types, which are stored in the low three bits of a tag. */
enum { VARINT = 0, FIXED = 1, BYTES = 2 };
#define TAG(field, how) ((uint8_t)((field) << 3 | (how)))

#define VARINT_SIZE_MAX 10 /* the maximum size of a varint in bytes */
/* An upper bound for the total size of the tags, numbers and lengths in a
 * message. */
#define HEAD_MAX ((size_t)192)
#define ONE_BYTE_VARINT_MAX 0x7f
#define REQUEST_TAG ((uint64_t)PEER__HEAD__BODY_REQUEST << 3 | BYTES)
/* The size of the three fixed64 fields of a forwarded request. */
#define REQUEST_NUMBERS_SIZE (3 * (1 + sizeof(uint64_t)))

/* ---- Encoding. */

static uint8_t *write_varint(uint8_t *to, uint64_t value)
{
    for (; value > 0x7f; value >>= 7) {
        *to++ = (uint8_t)(value | 0x80);
    }
    *to++ = (uint8_t)value;
    return to;
}

static uint8_t *put_varint_field(uint8_t *to, unsigned field, uint64_t value)
{
    *to++ = TAG(field, VARINT);
    return write_varint(to, value);
}

/* Writes an sint32 field, which uses ZigZag encoding. */
static uint8_t *put_sint32_field(uint8_t *to, unsigned field, int32_t value)
{
    uint32_t bits = (uint32_t)value;

    return put_varint_field(to, field,
                            bits << 1 ^ (value < 0 ? UINT32_MAX : 0));
}

/* Writes an int32 field, which is sign-extended to 64 bits. */
static uint8_t *put_int32_field(uint8_t *to, unsigned field, int32_t value)
{
    return put_varint_field(to, field, (uint64_t)(int64_t)value);
}

static uint8_t *put_fixed64_field(uint8_t *to, unsigned field, uint64_t value)
{
    *to++ = TAG(field, FIXED);
    /* Both the host and the wire format are little-endian. */
    memcpy(to, &value, sizeof(value));
    return to + sizeof(value);
}

static uint8_t *put_bytes(uint8_t *to, unsigned field,
                          const ProtobufCBinaryData *bytes)
{
    *to++ = TAG(field, BYTES);
    to = write_varint(to, bytes->len);
    if (bytes->len > 0) {
        memcpy(to, bytes->data, bytes->len);
    }
    return to + bytes->len;
}

static uint8_t *put_slice_field(uint8_t *to, unsigned field, struct slice bytes)
{
    ProtobufCBinaryData data = pb_bytes_from_slice(bytes);

    return put_bytes(to, field, &data);
}

static uint8_t *put_path(uint8_t *to, struct slice path)
{
    CHECK(path.len > 0);
    return put_slice_field(to, 3, path);
}

static uint8_t *put_create_fields(uint8_t *to, const struct txn *txn)
{
    to = put_path(to, txn->create.path);
    if (!slice_is_absent(txn->create.data)) {
        to = put_slice_field(to, 4, txn->create.data);
    }
    if (txn->create.ephemeral_owner != 0) {
        to = put_fixed64_field(to, 6, txn->create.ephemeral_owner);
    }
    if (txn->create.parent_sequence != 0) {
        to = put_varint_field(to, 7, txn->create.parent_sequence);
    }
    return to;
}

static uint8_t *put_set_data_fields(uint8_t *to, const struct txn *txn)
{
    to = put_path(to, txn->set_data.path);
    if (!slice_is_absent(txn->set_data.data)) {
        to = put_slice_field(to, 4, txn->set_data.data);
    }
    return put_sint32_field(to, 5, txn->set_data.version);
}

static uint8_t *put_txn_operation(uint8_t *to, const struct txn *txn)
{
    to = put_sint32_field(to, 1, txn->op);
    if (txn->request_op != txn->op) {
        to = put_sint32_field(to, 2, txn->request_op);
    }
    return txn->op == ZK_OP_CREATE ? put_create_fields(to, txn)
                                   : put_set_data_fields(to, txn);
}

/* Returns true if the fast path supports the transaction's operation. TTL
 * znodes are left to the general code, which validates their ephemeralOwner. */
static bool has_fast_path(const struct txn *txn)
{
    if (txn->op == ZK_OP_CREATE) {
        return (txn->request_op == ZK_OP_CREATE ||
                txn->request_op == ZK_OP_CREATE2) &&
               zk_owner_kind(txn->create.ephemeral_owner) != ZK_NODE_TTL;
    }
    return txn->op == ZK_OP_SET_DATA && txn->request_op == ZK_OP_SET_DATA;
}

size_t pb_quick_put_txn(const struct txn *txn, struct buf *out)
{
    size_t before = out->len, size, texts;
    uint8_t *begin, *to, *body;

    if (!has_fast_path(txn) ||
        (txn->op == ZK_OP_CREATE &&
         !pb_acl_is_open(txn->create.acl, txn->create.acl_count))) {
        return 0;
    }
    texts = txn->op == ZK_OP_CREATE
                ? txn->create.path.len + txn->create.data.len
                : txn->set_data.path.len + txn->set_data.data.len;
    begin = buf_extend(out, HEAD_MAX + texts + txn->who.len);
    to = put_fixed64_field(begin, 1, txn->session_id);
    to = put_fixed64_field(to, 2, (uint64_t)txn->time_ms);
    if (txn->origin_id != 0) {
        to = put_fixed64_field(to, 3, txn->origin_id);
    }
    if (txn->origin_request != 0) {
        to = put_fixed64_field(to, 4, txn->origin_request);
    }
    if (txn->cxid != 0) {
        to = put_sint32_field(to, 5, txn->cxid);
    }
    *to++ = TAG(6, BYTES);
    /* The length prefix is not known until the body is encoded, so encode the
     * body at an offset and then move it into position. */
    body = to + VARINT_SIZE_MAX;
    size = (size_t)(put_txn_operation(body, txn) - body);
    to = write_varint(to, size);
    memmove(to, body, size);
    to += size;
    if (!slice_is_absent(txn->who)) {
        to = put_slice_field(to, 9, txn->who);
    }
    size = (size_t)(to - begin);
    out->len = before + size;
    return size;
}

size_t pb_quick_put_znode(const Disk__Znode *znode, struct buf *out)
{
    size_t before = out->len;
    uint8_t *begin, *to;

    if (znode->n_acl > 0 || znode->has_acl_empty) {
        return 0;
    }
    begin = buf_extend(out, HEAD_MAX + znode->data.len);
    to = put_fixed64_field(begin, 1, znode->czxid);
    to = put_fixed64_field(to, 2, znode->ctime_ms);
    if (znode->has_data) {
        to = put_bytes(to, 3, &znode->data);
    }
    if (znode->has_mzxid) {
        to = put_fixed64_field(to, 4, znode->mzxid);
    }
    if (znode->has_pzxid) {
        to = put_fixed64_field(to, 5, znode->pzxid);
    }
    if (znode->has_mtime_ms) {
        to = put_fixed64_field(to, 6, znode->mtime_ms);
    }
    if (znode->has_version) {
        to = put_int32_field(to, 7, znode->version);
    }
    if (znode->has_aversion) {
        to = put_int32_field(to, 8, znode->aversion);
    }
    if (znode->has_sequence) {
        to = put_varint_field(to, 9, znode->sequence);
    }
    if (znode->has_ephemeral_owner) {
        to = put_fixed64_field(to, 10, znode->ephemeral_owner);
    }
    out->len = before + (size_t)(to - begin);
    return out->len - before;
}

/* Returns the size of an encoded auth ID whose lengths each need one byte. */
static size_t auth_size(const Peer__Auth *auth)
{
    return 6 + auth->scheme.len + auth->id.len;
}

size_t pb_quick_put_request(const Peer__Head *head, struct buf *out)
{
    const Peer__Request *request = head->request;
    size_t before = out->len, size = REQUEST_NUMBERS_SIZE;
    uint8_t *begin, *to, *length;

    if (head->body_case != PEER__HEAD__BODY_REQUEST || head->has_observer ||
        head->n_payload_sizes != 1) {
        return 0;
    }
    for (size_t i = 0; i < request->n_auth; i++) {
        if (auth_size(request->auth[i]) > ONE_BYTE_VARINT_MAX) {
            return 0;
        }
        size += 2 + auth_size(request->auth[i]);
    }
    begin = buf_extend(out, HEAD_MAX + size);
    to = put_varint_field(begin, 1, head->type);
    to = put_varint_field(to, 2, head->epoch);
    to = put_fixed64_field(to, 3, head->zxid);
    *to++ = TAG(4, BYTES);
    length = to;
    to = write_varint(length + 1, head->payload_sizes[0]);
    *length = (uint8_t)(to - length - 1);
    to = write_varint(write_varint(to, REQUEST_TAG), size);
    to = put_fixed64_field(to, 1, request->session_id);
    to = put_fixed64_field(to, 2, request->attachment);
    to = put_fixed64_field(to, 3, request->origin_request);
    for (size_t i = 0; i < request->n_auth; i++) {
        *to++ = TAG(4, BYTES);
        *to++ = (uint8_t)auth_size(request->auth[i]);
        to = put_bytes(to, 1, &request->auth[i]->scheme);
        to = put_bytes(to, 2, &request->auth[i]->id);
        to = put_varint_field(to, 3, request->auth[i]->super != 0);
    }
    out->len = before + (size_t)(to - begin);
    return out->len - before;
}

/* ---- Decoding. */

static inline bool get_varint(struct slice *from, uint64_t *value)
{
    *value = 0;
    /* Most values fit into one byte. */
    if (from->len > 0 && from->ptr[0] < 0x80) {
        *value = from->ptr[0];
        *from = slice_after(*from, 1);
        return true;
    }
    for (unsigned i = 0; i < VARINT_SIZE_MAX - 1 && i < from->len; i++) {
        *value |= (uint64_t)(from->ptr[i] & 0x7f) << (7 * i);
        if (from->ptr[i] < 0x80) {
            *from = slice_after(*from, i + 1);
            return true;
        }
    }
    return false;
}

/* Reads an sint32 value, which uses ZigZag encoding. */
static bool get_sint32(struct slice *from, int32_t *value)
{
    uint64_t number;

    if (!get_varint(from, &number) || number > UINT32_MAX) {
        return false;
    }
    *value = (int32_t)((uint32_t)number >> 1 ^ (0U - (uint32_t)(number & 1)));
    return true;
}

static bool get_fixed64(struct slice *from, uint64_t *value)
{
    if (from->len < sizeof(*value)) {
        return false;
    }
    memcpy(value, from->ptr, sizeof(*value));
    *from = slice_after(*from, sizeof(*value));
    return true;
}

static bool get_bytes(struct slice *from, struct slice *bytes)
{
    uint64_t len;

    if (!get_varint(from, &len) || len > from->len) {
        return false;
    }
    *bytes = slice_make(from->ptr, (size_t)len);
    *from = slice_after(*from, (size_t)len);
    return true;
}

/* Consumes the next byte and returns true if it equals tag. This is sufficient
 * to find a field, because both this file and protobuf-c write fields in
 * numerical order. */
static bool consume_tag(struct slice *from, uint8_t tag)
{
    if (from->len == 0 || from->ptr[0] != tag) {
        return false;
    }
    *from = slice_after(*from, 1);
    return true;
}

/* Reads an optional fixed64 field. Returns false only if the field is present
 * and malformed. */
static bool get_optional_fixed64(struct slice *from, unsigned field,
                                 uint64_t *value)
{
    return !consume_tag(from, TAG(field, FIXED)) || get_fixed64(from, value);
}

static bool get_optional_bytes(struct slice *from, unsigned field,
                               struct slice *bytes)
{
    return !consume_tag(from, TAG(field, BYTES)) || get_bytes(from, bytes);
}

static bool get_create_fields(struct slice from, struct slice path,
                              struct txn *txn)
{
    txn->create.path = path;
    pb_acl_from_protobuf(NULL, 0, false, NULL, &txn->create.acl,
                         &txn->create.acl_count);
    return get_optional_bytes(&from, 4, &txn->create.data) &&
           get_optional_fixed64(&from, 6, &txn->create.ephemeral_owner) &&
           (!consume_tag(&from, TAG(7, VARINT)) ||
            get_varint(&from, &txn->create.parent_sequence)) &&
           from.len == 0;
}

static bool get_set_data_fields(struct slice from, struct slice path,
                                struct txn *txn)
{
    txn->set_data.path = path;
    return get_optional_bytes(&from, 4, &txn->set_data.data) &&
           consume_tag(&from, TAG(5, VARINT)) &&
           get_sint32(&from, &txn->set_data.version) && from.len == 0;
}

static bool get_txn_operation(struct slice from, struct txn *txn)
{
    struct slice path;
    int32_t op, request_op;

    if (!consume_tag(&from, TAG(1, VARINT)) || !get_sint32(&from, &op)) {
        return false;
    }
    request_op = op;
    if ((consume_tag(&from, TAG(2, VARINT)) &&
         !get_sint32(&from, &request_op)) ||
        !consume_tag(&from, TAG(3, BYTES)) || !get_bytes(&from, &path) ||
        path.len == 0 || path.ptr[0] != '/') {
        return false;
    }
    txn->op = (enum zk_op)op;
    txn->request_op = (enum zk_op)request_op;
    return (op == ZK_OP_CREATE     ? get_create_fields(from, path, txn)
            : op == ZK_OP_SET_DATA ? get_set_data_fields(from, path, txn)
                                   : false) &&
           has_fast_path(txn);
}

struct slice txn_guess_path(struct slice from)
{
    struct slice field;
    uint64_t ignored;

    /* Skip the numbers that precede the change, and then those that precede the
     * path within the change. */
    while (from.len > sizeof(uint64_t) && (from.ptr[0] & 7) == FIXED) {
        from = slice_after(from, 1 + sizeof(uint64_t));
    }
    if ((!consume_tag(&from, TAG(5, VARINT)) || get_varint(&from, &ignored)) &&
        consume_tag(&from, TAG(6, BYTES)) && get_varint(&from, &ignored) &&
        consume_tag(&from, TAG(1, VARINT)) && get_varint(&from, &ignored) &&
        (!consume_tag(&from, TAG(2, VARINT)) || get_varint(&from, &ignored)) &&
        consume_tag(&from, TAG(3, BYTES)) && get_bytes(&from, &field)) {
        return field;
    }
    return (struct slice){NULL, 0};
}

bool pb_quick_get_txn(struct slice from, struct arena *arena, struct txn *txn)
{
    uint64_t time_ms;
    struct slice change;

    *txn = (struct txn){0};
    if (!consume_tag(&from, TAG(1, FIXED)) ||
        !get_fixed64(&from, &txn->session_id) ||
        !consume_tag(&from, TAG(2, FIXED)) || !get_fixed64(&from, &time_ms) ||
        !get_optional_fixed64(&from, 3, &txn->origin_id) ||
        !get_optional_fixed64(&from, 4, &txn->origin_request) ||
        (consume_tag(&from, TAG(5, VARINT)) &&
         !get_sint32(&from, &txn->cxid)) ||
        !consume_tag(&from, TAG(6, BYTES)) || !get_bytes(&from, &change)) {
        return false;
    }
    if (from.len > 0) {
        if (!consume_tag(&from, TAG(9, BYTES)) ||
            !get_bytes(&from, &txn->who) || from.len > 0) {
            return false;
        }
        txn->who = arena_copy(arena, txn->who);
    }
    txn->time_ms = (int64_t)time_ms;
    /* Copy the change into the arena, because the transaction's path and data
     * will point into it. */
    return get_txn_operation(arena_copy(arena, change), txn);
}

static bool get_optional_int32(struct slice *from, unsigned field,
                               int32_t *value)
{
    uint64_t number = 0;

    if (consume_tag(from, TAG(field, VARINT)) && !get_varint(from, &number)) {
        return false;
    }
    *value = (int32_t)(uint32_t)number;
    return true;
}

bool pb_quick_get_znode(struct slice from, struct znode_record *record)
{
    uint64_t ctime, mtime;

    if (!consume_tag(&from, TAG(1, FIXED)) ||
        !get_fixed64(&from, &record->czxid) ||
        !consume_tag(&from, TAG(2, FIXED)) || !get_fixed64(&from, &ctime)) {
        return false;
    }
    record->data = (struct slice){0};
    record->mzxid = record->pzxid = record->czxid;
    record->sequence = 0;
    record->ephemeral_owner = 0;
    record->acl_record = 0;
    mtime = ctime;
    if (!get_optional_bytes(&from, 3, &record->data) ||
        !get_optional_fixed64(&from, 4, &record->mzxid) ||
        !get_optional_fixed64(&from, 5, &record->pzxid) ||
        !get_optional_fixed64(&from, 6, &mtime) ||
        !get_optional_int32(&from, 7, &record->version) ||
        !get_optional_int32(&from, 8, &record->aversion) ||
        (consume_tag(&from, TAG(9, VARINT)) &&
         !get_varint(&from, &record->sequence)) ||
        !get_optional_fixed64(&from, 10, &record->ephemeral_owner) ||
        from.len > 0) {
        return false;
    }
    record->ctime_ms = (int64_t)ctime;
    record->mtime_ms = (int64_t)mtime;
    pb_acl_from_protobuf(NULL, 0, false, NULL, &record->acl,
                         &record->acl_count);
    return true;
}

static bool get_uint32(struct slice *from, uint32_t *value)
{
    uint64_t number;

    if (!get_varint(from, &number) || number > UINT32_MAX) {
        return false;
    }
    *value = (uint32_t)number;
    return true;
}

static bool get_auth(struct slice from, Peer__Auth *auth)
{
    struct slice scheme, id;

    if (!consume_tag(&from, TAG(1, BYTES)) || !get_bytes(&from, &scheme) ||
        !consume_tag(&from, TAG(2, BYTES)) || !get_bytes(&from, &id) ||
        !consume_tag(&from, TAG(3, VARINT)) || from.len != 1 ||
        from.ptr[0] > 1) {
        return false;
    }
    *auth = (Peer__Auth)PEER__AUTH__INIT;
    auth->scheme = pb_bytes_from_slice(scheme);
    auth->id = pb_bytes_from_slice(id);
    auth->super = from.ptr[0];
    return true;
}

static bool get_request(struct slice from, struct peer_body *body)
{
    Peer__Request *request = &body->request;
    struct slice auth;

    *request = (Peer__Request)PEER__REQUEST__INIT;
    request->auth = body->few_pointers;
    if (!consume_tag(&from, TAG(1, FIXED)) ||
        !get_fixed64(&from, &request->session_id) ||
        !consume_tag(&from, TAG(2, FIXED)) ||
        !get_fixed64(&from, &request->attachment) ||
        !consume_tag(&from, TAG(3, FIXED)) ||
        !get_fixed64(&from, &request->origin_request)) {
        return false;
    }
    for (size_t i = 0; from.len > 0; i++) {
        if (i == PEER_AUTH_FEW || !consume_tag(&from, TAG(4, BYTES)) ||
            !get_bytes(&from, &auth) || !get_auth(auth, &body->few_auth[i])) {
            return false;
        }
        request->auth[request->n_auth++] = &body->few_auth[i];
    }
    return true;
}

bool pb_quick_get_request(struct slice from, struct arena *arena,
                          struct peer_body *body, Peer__Head *head)
{
    struct slice sizes, request;
    uint64_t tag;

    *head = (Peer__Head)PEER__HEAD__INIT;
    if (!consume_tag(&from, TAG(1, VARINT)) ||
        !get_uint32(&from, &head->type) || head->type != PEER_REQUEST ||
        !consume_tag(&from, TAG(2, VARINT)) ||
        !get_uint32(&from, &head->epoch) ||
        !consume_tag(&from, TAG(3, FIXED)) ||
        !get_fixed64(&from, &head->zxid) ||
        !consume_tag(&from, TAG(4, BYTES)) || !get_bytes(&from, &sizes) ||
        !get_varint(&from, &tag) || tag != REQUEST_TAG ||
        !get_bytes(&from, &request) || from.len > 0) {
        return false;
    }
    head->n_payload_sizes = 1;
    head->payload_sizes = ARENA_NEW(arena, uint32_t, 1);
    head->body_case = PEER__HEAD__BODY_REQUEST;
    head->request = &body->request;
    /* Copy the request into the arena, because the auth IDs point into it. */
    return get_uint32(&sizes, head->payload_sizes) && sizes.len == 0 &&
           get_request(arena_copy(arena, request), body);
}
