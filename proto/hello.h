/* The hello, which is the first frame in each direction of a link between
 * servers (see docs/internals/peer-protocol.md). It identifies the sender, the
 * receiver, the kind of link and the supported protocol versions.
 *
 * The frame consists of a length, a CRC-32C, the magic "CRLp" and a Hello
 * message (see peer.proto). Every protocol version can read this frame. */
#ifndef CORRAL_PROTO_HELLO_H
#define CORRAL_PROTO_HELLO_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/slice.h"
#include "proto/lineage.h"

#define HELLO_SIZE_MAX 512U /* excluding the length prefix */
#define HELLO_SIZE_MIN 8U   /* the CRC and the magic */
#define HELLO_REFUSED_MAX 128U
/* The maximum length of the sender's address. A hello that rejects the link
 * omits the address. */
#define HELLO_ADDRESS_MAX 270U
#define HELLO_CALLED_MAX 255U
#define HELLO_CLUSTER_ID_SIZE 16
#define HELLO_OPERATOR_SIZE 34 /* "super:" and a SHA-1 hash in base64 */
#define HELLO_NONCE_SIZE 32
#define HELLO_PROOF_SIZE 32
/* The maximum number of authentication proofs in a hello, which contains one
 * proof for each of the sender's shared secrets. */
#define HELLO_PROOFS_MAX 4

/* The range of protocol versions that are supported for the frames after the
 * hello. */
#define HELLO_VERSION_LEAST 8U
#define HELLO_VERSION 8U

enum hello_link { HELLO_ELECTION = 1, HELLO_QUORUM = 2 };

struct hello {
    /* The range of protocol versions that the sender supports. Both are at
     * least 1. */
    uint32_t version_min, version_max;
    enum hello_link link;
    uint64_t sender, receiver; /* server IDs */
    /* True if cluster_id is set, which is not the case while the sender's
     * history is empty. */
    bool has_cluster;
    uint8_t cluster_id[HELLO_CLUSTER_ID_SIZE];
    /* The reason why the sender rejects the link. ptr is NULL if it does not
     * reject the link. */
    struct slice refused;
    /* A challenge of HELLO_NONCE_SIZE random bytes. ptr is NULL if there is
     * none. */
    struct slice nonce;
    /* The concatenated authentication proofs, which show that the sender knows
     * the shared secrets. ptr is NULL if there are none. */
    struct slice proofs;
    /* The sender's address as host:port:port. ptr is NULL if it is not
     * included. */
    struct slice address;
    /* The host name under which the sender knows the receiver. ptr is NULL if
     * it is not included. The encoder omits it if the address leaves too little
     * space. */
    struct slice called;
    /* The digest ACL ID of the operator credentials on the sender's machine.
     * ptr is NULL if it is not included. The encoder omits this field if
     * `address` and `called` leave too little space in the frame. */
    struct slice operator_digest;
    /* The encoder omits the lineage if the frame has no space left for it. */
    struct lineage lineage;
    /* The last zxid that a fresh import knows ZooKeeper to have committed, or
     * 0. The encoder omits this field if the frame has no space left. */
    uint64_t zookeeper_committed;
    /* The sender's clientPort and secureClientPort, or 0. The encoder omits
     * these fields if the frame has no space left. */
    uint16_t client_port, tls_port;
};

/* Decodes a hello from a frame without its length prefix. The slices point into
 * the arena. Returns ERR_CORRUPT if the checksum is wrong, ERR_TOO_BIG if a
 * size limit is exceeded, and ERR_MALFORMED if the frame is otherwise
 * invalid. */
int hello_decode(struct slice frame, struct arena *arena, struct hello *hello);
/* Appends the hello frame with its length prefix to out. */
void hello_encode(const struct hello *hello, struct buf *out);
/* Returns the highest protocol version that both servers support, or 0 if they
 * have none in common. */
uint32_t hello_common_version(const struct hello *a, const struct hello *b);

#endif
