/* Encodes and decodes transactions. */
#include "proto/txn.h"

#include "proto/record.pb-c.h"

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "proto/pb.h"
#include "proto/pb_quick.h"

/* The protobuf-c representation of a transaction or of one operation of a
 * multi. Only a long ACL requires a heap allocation. */
struct wire_change {
    Disk__Change change;
    struct pb_acls acls;
    Disk__Acl few_acls[PB_ACLS_FEW];
    Disk__Acl *few_pointers[PB_ACLS_FEW];
};

static int decode_path(const Disk__Change *change, struct slice *path)
{
    if (!change->has_path || change->path.len == 0 ||
        change->path.data[0] != '/') {
        return ERR_MALFORMED;
    }
    *path = pb_bytes_to_slice(&change->path);
    return 0;
}

static bool ephemeral_owner_is_valid(uint64_t owner)
{
    /* A TTL owner consists of the byte 0xff, a 16-bit feature number and the
     * TTL. Only feature 0 is defined, and the TTL must not be 0. */
    return owner >> 56 != 0xff ||
           ((owner & UINT64_C(0x00ffff0000000000)) == 0 &&
            (owner & (uint64_t)ZK_TTL_MS_MAX) != 0);
}

static int decode_create(const Disk__Change *change, struct arena *arena,
                         struct txn *txn)
{
    if (!ephemeral_owner_is_valid(change->ephemeral_owner)) {
        return ERR_MALFORMED;
    }
    txn->create.data = pb_get_optional_bytes(change->has_data, &change->data);
    txn->create.ephemeral_owner = change->ephemeral_owner;
    txn->create.parent_sequence = change->parent_sequence;
    pb_acl_from_protobuf(change->acl, change->n_acl, change->acl_empty, arena,
                         &txn->create.acl, &txn->create.acl_count);
    return decode_path(change, &txn->create.path);
}

static int decode_session_change(const Disk__Change *change, struct txn *txn)
{
    uint8_t *password = txn->create_session.password;

    if (txn->op == ZK_OP_CLOSE_SESSION || txn->op == ZK_OP_MOVE_SESSION ||
        txn->op == ZK_OP_RESTORE) {
        return 0;
    }
    if (txn->op != ZK_OP_CREATE_SESSION || !change->has_timeout_ms ||
        !change->has_password ||
        change->password.len != sizeof(txn->create_session.password)) {
        return ERR_MALFORMED;
    }
    txn->create_session.timeout_ms = change->timeout_ms;
    memcpy(password, change->password.data,
           sizeof(txn->create_session.password));
    return 0;
}

/* Returns true if a request of type request_op can produce a transaction of
 * type op. nested is true within a multi. */
static bool op_matches_request_op(int32_t op, int32_t request_op, bool nested)
{
    const struct client_op *request = client_op_find(request_op);

    switch (op) {
        case ZK_OP_CREATE:
        case ZK_OP_DELETE:
        case ZK_OP_SET_DATA:
        case ZK_OP_SET_ACL:
            return request != NULL && request->txn == op &&
                   !(nested && request_op == ZK_OP_RECONFIG);
        case ZK_OP_CHECK:
            return request_op == op && nested;
        case ZK_OP_MULTI:
        case ZK_OP_CREATE_SESSION:
        case ZK_OP_CLOSE_SESSION:
        case ZK_OP_MOVE_SESSION:
        case ZK_OP_RESTORE:
            return request_op == op && !nested;
        default: /* The opcode was read from disk and may be invalid. */
            return false;
    }
}

struct slice txn_path(const struct txn *txn)
{
    bool has_path = txn->op == ZK_OP_CREATE || txn->op == ZK_OP_DELETE ||
                    txn->op == ZK_OP_SET_DATA || txn->op == ZK_OP_SET_ACL ||
                    txn->op == ZK_OP_CHECK;

    /* Every union member that has a path stores it as its first field. */
    return has_path ? txn->check.path : SLICE_LITERAL("");
}

/* Decodes one change into txn. nested is true if the change is part of a multi.
 * The caller must have zeroed txn, apart from the header fields. */
static int decode_change(const Disk__Change *change, bool nested,
                         struct arena *arena, struct txn *txn)
{
    int32_t request_op =
        change->has_request_op ? change->request_op : change->op;

    if (!op_matches_request_op(change->op, request_op, nested) ||
        change->op == ZK_OP_MULTI) {
        return ERR_MALFORMED;
    }
    txn->op = (enum zk_op)change->op;
    txn->request_op = (enum zk_op)request_op;
    txn->counter_only = nested && change->counter_only;
    if (txn->op == ZK_OP_CREATE) {
        return decode_create(change, arena, txn);
    }
    if (txn->op == ZK_OP_DELETE) {
        return decode_path(change, &txn->remove.path);
    }
    if (txn->op == ZK_OP_CHECK) {
        return decode_path(change, &txn->check.path);
    }
    if (txn->op == ZK_OP_SET_DATA && change->has_version) {
        txn->set_data.data =
            pb_get_optional_bytes(change->has_data, &change->data);
        txn->set_data.version = change->version;
        return decode_path(change, &txn->set_data.path);
    }
    if (txn->op == ZK_OP_SET_ACL && change->has_version) {
        pb_acl_from_protobuf(change->acl, change->n_acl, change->acl_empty,
                             arena, &txn->set_acl.acl, &txn->set_acl.acl_count);
        txn->set_acl.version = change->version;
        return decode_path(change, &txn->set_acl.path);
    }
    return decode_session_change(change, txn);
}

static int decode_multi(const Disk__Txn *message, struct arena *arena,
                        struct txn *txn)
{
    struct txn *ops = ARENA_NEW(arena, struct txn, message->n_parts);

    for (size_t i = 0; i < message->n_parts; i++) {
        int err;

        ops[i] = (struct txn){0};
        err = decode_change(message->parts[i], true, arena, &ops[i]);
        if (err != 0) {
            return err;
        }
    }
    txn->op = ZK_OP_MULTI;
    txn->request_op = ZK_OP_MULTI;
    txn->multi.ops = ops;
    txn->multi.count = message->n_parts;
    return 0;
}

int txn_decode(struct slice bytes, struct arena *arena, struct txn *txn)
{
    const Disk__Txn *message;

    if (pb_quick_get_txn(bytes, arena, txn)) {
        return 0;
    }
    message = pb_unpack(&disk__txn__descriptor, arena, bytes);
    if (message == NULL) {
        return ERR_MALFORMED;
    }
    *txn = (struct txn){
        .session_id = message->session_id,
        .origin_id = message->origin_id,
        .origin_request = message->origin_request,
        .cxid = message->cxid,
        .time_ms = (int64_t)message->time_ms,
        .who = pb_get_optional_bytes(message->has_who, &message->who),
        .epoch_tag = message->epoch_tag,
    };
    if (message->change == NULL) {
        return decode_multi(message, arena, txn);
    }
    if (message->n_parts != 0) {
        return ERR_MALFORMED;
    }
    return decode_change(message->change, false, arena, txn);
}

static size_t pack_or_measure(const ProtobufCMessage *message, struct buf *out)
{
    if (out == NULL) {
        return protobuf_c_message_get_packed_size(message);
    }
    return pb_pack(message, out);
}

static size_t txn_acl_count(const struct txn *txn)
{
    if (txn->op == ZK_OP_CREATE) {
        return txn->create.acl_count;
    }
    return txn->op == ZK_OP_SET_ACL ? txn->set_acl.acl_count : 0;
}

static void put_path(Disk__Change *change, struct slice path)
{
    CHECK(path.len > 0);
    change->has_path = true;
    change->path = pb_bytes_from_slice(path);
}

static void put_version(Disk__Change *change, int32_t version)
{
    change->has_version = true;
    change->version = version;
}

static void fill_change_acl(Disk__Change *change, const struct zk_acl *acl,
                            size_t count, struct pb_acls *acls)
{
    if (pb_acl_is_open(acl, count)) {
        return;
    }
    change->has_acl_empty = count == 0;
    change->acl_empty = count == 0;
    change->n_acl = count;
    pb_acl_to_protobuf(acls, acl, count, &change->acl);
}

static void txn_to_protobuf_change(Disk__Change *change, const struct txn *txn,
                                   struct pb_acls *acls)
{
    disk__change__init(change);
    change->op = txn->op;
    change->has_request_op = txn->request_op != txn->op;
    change->request_op = txn->request_op;
    change->has_counter_only = change->counter_only = txn->counter_only;
    if (txn->op == ZK_OP_CREATE) {
        put_path(change, txn->create.path);
        pb_set_optional_bytes(&change->has_data, &change->data,
                              txn->create.data);
        CHECK(ephemeral_owner_is_valid(txn->create.ephemeral_owner));
        change->has_ephemeral_owner = txn->create.ephemeral_owner != 0;
        change->ephemeral_owner = txn->create.ephemeral_owner;
        change->has_parent_sequence = txn->create.parent_sequence != 0;
        change->parent_sequence = txn->create.parent_sequence;
        fill_change_acl(change, txn->create.acl, txn->create.acl_count, acls);
    } else if (txn->op == ZK_OP_DELETE) {
        put_path(change, txn->remove.path);
    } else if (txn->op == ZK_OP_SET_DATA) {
        put_path(change, txn->set_data.path);
        pb_set_optional_bytes(&change->has_data, &change->data,
                              txn->set_data.data);
        put_version(change, txn->set_data.version);
    } else if (txn->op == ZK_OP_SET_ACL) {
        put_path(change, txn->set_acl.path);
        put_version(change, txn->set_acl.version);
        fill_change_acl(change, txn->set_acl.acl, txn->set_acl.acl_count, acls);
    } else if (txn->op == ZK_OP_CHECK) {
        put_path(change, txn->check.path);
    } else if (txn->op == ZK_OP_CREATE_SESSION) {
        change->has_timeout_ms = true;
        change->timeout_ms = txn->create_session.timeout_ms;
        change->has_password = true;
        change->password = pb_bytes_from_slice(
            slice_make(txn->create_session.password,
                       sizeof(txn->create_session.password)));
    }
}

static void wire_change_init(struct wire_change *wire, const struct txn *txn)
{
    size_t acls = txn_acl_count(txn);

    wire->acls = (struct pb_acls){
        .items = wire->few_acls,
        .pointers = wire->few_pointers,
        .capacity = PB_ACLS_FEW,
    };
    if (acls > PB_ACLS_FEW) {
        wire->acls.items = MEM_ARRAY(Disk__Acl, acls);
        wire->acls.pointers = MEM_ARRAY(Disk__Acl *, acls);
        wire->acls.capacity = acls;
    }
    txn_to_protobuf_change(&wire->change, txn, &wire->acls);
}

static void wire_change_deinit(struct wire_change *wire)
{
    if (wire->acls.items != wire->few_acls) {
        mem_free(wire->acls.items);
        mem_free(wire->acls.pointers);
    }
}

/* Encodes one operation of a multi as a separate message. Protobuf merges
 * concatenated messages by joining their lists, so the operations can be
 * encoded one at a time, and 10,000 operations need no more temporary memory
 * than one. */
static size_t encode_multi_op(const struct txn *part, struct buf *out)
{
    Disk__TxnPart message = DISK__TXN_PART__INIT;
    struct wire_change wire;
    Disk__Change *change = &wire.change;
    size_t size;

    CHECK(op_matches_request_op(part->op, part->request_op, true));
    wire_change_init(&wire, part);
    message.n_parts = 1;
    message.parts = &change;
    size = pack_or_measure(&message.base, out);
    wire_change_deinit(&wire);
    return size;
}

/* Appends the encoded transaction to out and returns its size. If out is NULL,
 * only computes the size. */
static size_t encode_or_measure(const struct txn *txn, struct buf *out)
{
    Disk__Txn message = DISK__TXN__INIT;
    Disk__TxnPart end = DISK__TXN_PART__INIT;
    struct wire_change wire;
    size_t size = out == NULL ? 0 : pb_quick_put_txn(txn, out);

    if (size != 0) {
        return size;
    }
    CHECK(op_matches_request_op(txn->op, txn->request_op, false));
    message.session_id = txn->session_id;
    message.time_ms = (uint64_t)txn->time_ms;
    message.has_origin_id = txn->origin_id != 0;
    message.origin_id = txn->origin_id;
    message.has_origin_request = txn->origin_request != 0;
    message.origin_request = txn->origin_request;
    message.has_cxid = txn->cxid != 0;
    message.cxid = txn->cxid;
    if (txn->op != ZK_OP_MULTI) {
        pb_set_optional_bytes(&message.has_who, &message.who, txn->who);
        wire_change_init(&wire, txn);
        message.change = &wire.change;
        size = pack_or_measure(&message.base, out);
        wire_change_deinit(&wire);
        return size;
    }
    size = pack_or_measure(&message.base, out);
    for (size_t i = 0; i < txn->multi.count; i++) {
        size += encode_multi_op(&txn->multi.ops[i], out);
    }
    pb_set_optional_bytes(&end.has_who, &end.who, txn->who);
    return size + pack_or_measure(&end.base, out);
}

/* Encodes the epoch tag as a separate message, so that the fast encoder does
 * not have to handle this rare field. */
static size_t encode_epoch_tag(const struct txn *txn, struct buf *out)
{
    Disk__TxnPart message = DISK__TXN_PART__INIT;

    message.has_epoch_tag = true;
    message.epoch_tag = txn->epoch_tag;
    return txn->epoch_tag == 0 ? 0 : pack_or_measure(&message.base, out);
}

void txn_encode(const struct txn *txn, struct buf *out)
{
    (void)encode_or_measure(txn, out);
    (void)encode_epoch_tag(txn, out);
}

size_t txn_encoded_size(const struct txn *txn)
{
    return encode_or_measure(txn, NULL) + encode_epoch_tag(txn, NULL);
}
