/* The first frame in each direction of a link between servers: sender,
 * receiver, kind of link, and known versions (docs/peer-protocol.md). The frame
 * is length, CRC-32C, "CRLp", and a `Hello` of peer.proto, which every version
 * can read. */
#ifndef CORRAL_PROTO_HELLO_H
#define CORRAL_PROTO_HELLO_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"

#define HELLO_SIZE_MAX 512U /* of a frame without its length */
#define HELLO_SIZE_MIN 8U   /* CRC and mark */
#define HELLO_REFUSED_MAX 128U
/* The address is left out if the frame has a reason for refusal. */
#define HELLO_ADDRESS_MAX 270U
#define HELLO_CALLED_MAX 255U
#define HELLO_CLUSTER_ID_SIZE 16
#define HELLO_OPERATOR_SIZE 34 /* "super:" and a SHA-1 hash in base64 */
#define HELLO_NONCE_SIZE 32
#define HELLO_PROOF_SIZE 32
#define HELLO_PROOFS_MAX 4 /* a server may have several secrets */

/* Versions of the protocol after this frame. */
#define HELLO_VERSION_LEAST 1U
#define HELLO_VERSION 5U

enum hello_link { HELLO_ELECTION = 1, HELLO_QUORUM = 2 };

struct hello {
    uint32_t version_min, version_max; /* at least 1; min <= max */
    enum hello_link link;
    uint64_t sender, receiver; /* ids of servers */
    bool has_cluster;          /* false: the sender's history is empty */
    uint8_t cluster_id[HELLO_CLUSTER_ID_SIZE];
    struct slice refused; /* reason of a refusal; ptr NULL: no refusal */
    struct slice nonce;   /* HELLO_NONCE_SIZE bytes; ptr NULL: none */
    struct slice proofs;  /* concatenated; ptr NULL: none */
    struct slice address; /* host:port:port of the sender; ptr NULL: none */
    /* The host by which the receiver knows the sender; ptr NULL: none; left out
     * if the address is long. */
    struct slice called;
    /* Digest id of the operator of the sender's machine; ptr NULL: none; left
     * out if the two above are long. */
    struct slice operator_digest;
};

/* frame does not include its length. Slices borrow from the arena. ERR_CORRUPT:
 * wrong checksum; ERR_MALFORMED; ERR_TOO_BIG. */
int hello_decode(struct slice frame, struct arena *arena, struct hello *hello);
/* Appends the frame with its length. */
void hello_encode(const struct hello *hello, struct buf *out);
/* The highest version that both servers know; 0: none. */
uint32_t hello_version(const struct hello *a, const struct hello *b);

#endif
