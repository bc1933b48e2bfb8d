/* Generates random requests for every operation in proto/client_ops.def. The
 * simulated clients and the replica's fuzz target both use this generator.
 *
 * Most requests are valid and refer to a small tree below GEN_ROOT, so that
 * they conflict with one another. Some have unusual or invalid fields. */
#ifndef CORRAL_TESTS_SIM_REQUEST_GEN_H
#define CORRAL_TESTS_SIM_REQUEST_GEN_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/prng.h"
#include "proto/client.h"

#define GEN_ROOT "/t"
/* The virtual znodes that a client of ClickHouse Keeper reads first. */
#define GEN_KEEPER_FLAGS "/keeper/feature_flags"
#define GEN_KEEPER_SIZE "/keeper/max_request_size"

/* Digest credentials that the generator sends in auth packets, and the IDs that
 * they produce. Generated ACLs refer to these IDs. Use GEN_SUPER_ID as the
 * server's super_digest. */
#define GEN_ALICE "alice:secret"
#define GEN_ALICE_ID "alice:aYXlLOpEooaV1cRAvUL1fp9Qt7E="
#define GEN_BOB "bob:hunter2"
#define GEN_BOB_ID "bob:1Yu1ryCXOIF7lyFzbmQ5J+MJOZc="
#define GEN_SUPER "super:simulated"
#define GEN_SUPER_ID "super:zrXrxaZP8CK5kY02I8ZGDJ9brAs="
#define GEN_CREDENTIALS_MAX 4096U /* the server rejects longer credentials */
/* A value for the server's ensemble_name. */
#define GEN_ENSEMBLE "simulated"
/* The SASL token that completes an exchange, and the resulting ID. The test's
 * SASL verifier must continue the exchange after an empty token, and must fail
 * it after any other token. */
#define GEN_SASL_PASSWORD "password"
#define GEN_SASL_ID "user"

/* A source of random choices. If prng is NULL, the choices consume `bytes`, and
 * are 0 after all bytes have been consumed. */
struct gen_source {
    struct prng *prng;
    struct slice bytes;
};

/* Returns a number below bound, which must not be 0. */
uint64_t gen_below(struct gen_source *source, uint64_t bound);
/* Returns true once in `times` calls on average, and false if the source has no
 * bytes left. */
bool gen_one_in(struct gen_source *source, uint64_t times);

/* An optional view of the tree, with which more requests succeed. */
struct gen_tree {
    /* Returns false if the znode does not exist. */
    bool (*stat)(void *context, struct slice path, struct zk_stat *stat);
    /* Returns the path of the child at this index, which is less than the
     * znode's number of children. The path must outlive the request. */
    struct slice (*child)(void *context, struct slice path, size_t index);
    void *context;
};

/* The state of a generator. Only `source` and `arena` are required. */
struct request_gen {
    struct gen_source source;
    struct arena *arena; /* owns the memory of the generated requests */
    struct gen_tree tree;
    /* The operations that must not be generated, as GEN_BIT() values. */
    uint64_t omitted;
    bool fences; /* allows requests that create subtree ACLs */
    /* Allows requests that can lock all clients out of the tree, or that the
     * reference model cannot predict. */
    bool unrestricted;
    /* Nonempty values contain both numbers, and are therefore unique. */
    unsigned author;
    uint64_t values;

    /* Values from earlier replies, which later requests refer to. */
    uint64_t session_id;
    zxid_t zxid;
};

#define GEN_BIT(name) (UINT64_C(1) << CLIENT_OP_##name)
/* The operations that change or copy the ensemble if the client is
 * authorized. */
#define GEN_ENSEMBLE_OPS                                      \
    (GEN_BIT(RECONFIG) | GEN_BIT(MEMBERS) | GEN_BIT(BACKUP) | \
     GEN_BIT(RESTORE) | GEN_BIT(END_SESSION))

/* Returns a random set of operations to omit from a run (swarm testing). */
uint64_t request_gen_draw_omitted(struct gen_source *source);

/* Generates a request for a random operation that is not omitted. Occasionally
 * the opcode is unknown. The caller must set the xid. */
void request_gen_draw(struct request_gen *gen, struct client_request *request);
/* Generates a request for the given operation. */
void request_gen_draw_op(struct request_gen *gen, enum client_op_row row,
                         struct client_request *request);
/* Appends the request to out, with its length prefix, and occasionally
 * truncates its body. Unlike client_request_encode(), this function also
 * accepts internal and unknown opcodes. */
void request_gen_encode(struct request_gen *gen,
                        const struct client_request *request, struct buf *out);

#endif
