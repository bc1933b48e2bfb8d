/* Encodes and decodes the hello, the first frame on a link between servers. */
#include "proto/hello.h"

#include "proto/peer.pb-c.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/err.h"
#include "proto/pb.h"
#include "proto/server_id.h"

#define LENGTH_SIZE 4U
#define CRC_SIZE 4U

static const char magic[4] = {'C', 'R', 'L', 'p'};

static int validate_hello(const Peer__Hello *in)
{
    if (in->version_min == 0 || in->version_min > in->version_max) {
        return ERR_MALFORMED;
    }
    if (in->link != HELLO_ELECTION && in->link != HELLO_QUORUM) {
        return ERR_MALFORMED;
    }
    if (in->sender == 0 || in->sender > SERVER_ID_MAX) {
        return ERR_MALFORMED;
    }
    if (in->has_cluster_id != 0 &&
        in->cluster_id.len != HELLO_CLUSTER_ID_SIZE) {
        return ERR_MALFORMED;
    }
    if (in->has_refused != 0 && in->refused.len > HELLO_REFUSED_MAX) {
        return ERR_TOO_BIG;
    }
    if (in->has_address != 0 && in->address.len > HELLO_ADDRESS_MAX) {
        return ERR_TOO_BIG;
    }
    if (in->has_called != 0 && in->called.len > HELLO_CALLED_MAX) {
        return ERR_TOO_BIG;
    }
    if (in->has_operator_digest != 0 &&
        in->operator_digest.len != HELLO_OPERATOR_SIZE) {
        return ERR_MALFORMED;
    }
    if (in->has_nonce != 0 && in->nonce.len != HELLO_NONCE_SIZE) {
        return ERR_MALFORMED;
    }
    if (in->has_proofs != 0 &&
        (in->proofs.len % HELLO_PROOF_SIZE != 0 ||
         in->proofs.len / HELLO_PROOF_SIZE - 1 >= HELLO_PROOFS_MAX)) {
        /* The field contains no proof, too many proofs, or an incomplete
         * proof. */
        return ERR_MALFORMED;
    }
    return 0;
}

int hello_decode(struct slice frame, struct arena *arena, struct hello *hello)
{
    const Peer__Hello *in;
    int err;

    if (frame.len > HELLO_SIZE_MAX) {
        return ERR_TOO_BIG;
    }
    if (frame.len < HELLO_SIZE_MIN ||
        memcmp(frame.ptr + CRC_SIZE, magic, sizeof(magic)) != 0) {
        return ERR_MALFORMED;
    }
    if (crc32c(0, slice_after(frame, CRC_SIZE)) != bytes_load32(frame.ptr)) {
        return ERR_CORRUPT;
    }
    in = pb_unpack(&peer__hello__descriptor, arena,
                   slice_after(frame, HELLO_SIZE_MIN));
    if (in == NULL) {
        return ERR_MALFORMED;
    }
    err = validate_hello(in);
    if (err != 0) {
        return err;
    }
    memset(hello, 0, sizeof(*hello));
    hello->version_min = in->version_min;
    hello->version_max = in->version_max;
    hello->link = (enum hello_link)in->link;
    hello->sender = in->sender;
    hello->receiver = in->receiver;
    hello->has_cluster = in->has_cluster_id != 0;
    if (hello->has_cluster) {
        memcpy(hello->cluster_id, in->cluster_id.data, HELLO_CLUSTER_ID_SIZE);
    }
    hello->refused = pb_get_optional_bytes(in->has_refused, &in->refused);
    hello->nonce = pb_get_optional_bytes(in->has_nonce, &in->nonce);
    hello->proofs = pb_get_optional_bytes(in->has_proofs, &in->proofs);
    hello->address = pb_get_optional_bytes(in->has_address, &in->address);
    hello->called = pb_get_optional_bytes(in->has_called, &in->called);
    hello->operator_digest =
        pb_get_optional_bytes(in->has_operator_digest, &in->operator_digest);
    hello->lineage =
        lineage_decode(pb_get_optional_bytes(in->has_lineage, &in->lineage));
    hello->zookeeper_committed =
        zxid_make(in->committed_epoch, in->committed_counter);
    hello->client_port =
        in->client_port <= UINT16_MAX ? (uint16_t)in->client_port : 0;
    hello->tls_port = in->tls_port <= UINT16_MAX ? (uint16_t)in->tls_port : 0;
    return 0;
}

void hello_encode(const struct hello *hello, struct buf *out)
{
    size_t begin = out->len, len;
    struct slice summed;
    uint8_t *frame, lineage[LINEAGE_SIZE_MAX];
    Peer__Hello to;

    peer__hello__init(&to);
    to.version_min = hello->version_min;
    to.version_max = hello->version_max;
    to.link = hello->link;
    to.sender = hello->sender;
    to.receiver = hello->receiver;
    if (hello->has_cluster) {
        pb_set_optional_bytes(
            &to.has_cluster_id, &to.cluster_id,
            slice_make(hello->cluster_id, sizeof(hello->cluster_id)));
    }
    pb_set_optional_bytes(&to.has_refused, &to.refused, hello->refused);
    pb_set_optional_bytes(&to.has_nonce, &to.nonce, hello->nonce);
    pb_set_optional_bytes(&to.has_proofs, &to.proofs, hello->proofs);
    if (to.has_refused == 0) {
        pb_set_optional_bytes(&to.has_address, &to.address, hello->address);
    }
    if (to.has_refused == 0 &&
        hello->address.len + hello->called.len <= HELLO_ADDRESS_MAX) {
        pb_set_optional_bytes(&to.has_called, &to.called, hello->called);
    }
    if (to.has_refused == 0 &&
        hello->address.len + hello->called.len + HELLO_OPERATOR_SIZE <=
            HELLO_ADDRESS_MAX) {
        pb_set_optional_bytes(&to.has_operator_digest, &to.operator_digest,
                              hello->operator_digest);
    }
    if (hello->lineage.known) {
        pb_set_optional_bytes(&to.has_lineage, &to.lineage,
                              lineage_encode(&hello->lineage, lineage));
        to.has_lineage = HELLO_SIZE_MIN + peer__hello__get_packed_size(&to) <=
                         HELLO_SIZE_MAX;
    }
    if (hello->zookeeper_committed != 0) {
        to.committed_epoch = zxid_epoch(hello->zookeeper_committed);
        to.committed_counter = zxid_counter(hello->zookeeper_committed);
        to.has_committed_epoch = to.has_committed_counter = true;
        to.has_committed_epoch = to.has_committed_counter =
            HELLO_SIZE_MIN + peer__hello__get_packed_size(&to) <=
            HELLO_SIZE_MAX;
    }
    to.client_port = hello->client_port;
    to.tls_port = hello->tls_port;
    to.has_client_port = to.has_refused == 0 && to.client_port != 0;
    to.has_tls_port = to.has_refused == 0 && to.tls_port != 0;
    if (HELLO_SIZE_MIN + peer__hello__get_packed_size(&to) > HELLO_SIZE_MAX) {
        to.has_client_port = to.has_tls_port = false;
    }
    CHECK(validate_hello(&to) == 0);
    (void)buf_extend(out, LENGTH_SIZE + HELLO_SIZE_MIN);
    pb_pack(&to.base, out);
    frame = out->data + begin;
    len = out->len - begin - LENGTH_SIZE;
    CHECK(len <= HELLO_SIZE_MAX);
    memcpy(frame + LENGTH_SIZE + CRC_SIZE, magic, sizeof(magic));
    summed = slice_make(frame + LENGTH_SIZE + CRC_SIZE, len - CRC_SIZE);
    bytes_store32(frame, (uint32_t)len);
    bytes_store32(frame + LENGTH_SIZE, crc32c(0, summed));
}

uint32_t hello_common_version(const struct hello *a, const struct hello *b)
{
    uint32_t version =
        a->version_max < b->version_max ? a->version_max : b->version_max;

    return version >= a->version_min && version >= b->version_min ? version : 0;
}
