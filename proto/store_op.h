/* What the pure code requests from the disk, as data. store/ executes it in the
 * server, tests/sim/disk.c in the simulator.
 *
 * There are two lanes. Log lane (EPOCHS, APPEND, TRUNCATE): in order; a result
 * for seq n means that everything up to n in this lane is durable. Slow lane
 * (the rest): in order among themselves, one result each. The checkpoint's ops
 * run beside the log; the others run when no log op waits, at most 50 ms after
 * the request. TRUNCATE, SNAP_BEGIN and SNAP_END wait until both lanes are
 * empty, and block both. PURGE is requested only after the checkpoint's result,
 * which does not mean that it is durable: the log has the same until then. */
#ifndef CORRAL_PROTO_STORE_OP_H
#define CORRAL_PROTO_STORE_OP_H

#include "base/blob.h"
#include "proto/zxid.h"

enum store_op_type {
    STORE_EPOCHS = 1, /* accepted and current epoch, cluster id */
    STORE_APPEND,     /* one log record: zxid, payload */
    STORE_TRUNCATE,   /* drop log records after zxid */
    STORE_PURGE,      /* drop log records up to zxid */
    STORE_CHECKPOINT, /* changed znodes and sessions as of zxid: payload is a
                       * list of proto/record.h, the marker among it */
    STORE_SNAP_BEGIN, /* receive a snapshot into the next generation */
    STORE_SNAP_CHUNK,
    STORE_SNAP_END,   /* the received generation replaces the current one */
    STORE_READ_LOG,   /* records after zxid, up to size_max bytes */
    STORE_READ_SNAP,  /* next chunk of the checkpoint, up to size_max bytes */
    STORE_READ_CLOSE, /* the reader has stopped: free its snapshot */
};

/* True for ops of the log lane. */
static inline bool store_op_is_log(enum store_op_type type)
{
    return type == STORE_EPOCHS || type == STORE_APPEND ||
           type == STORE_TRUNCATE;
}

/* True if the op waits until both lanes are empty, and blocks both. */
static inline bool store_op_is_fence(enum store_op_type type)
{
    return type == STORE_TRUNCATE || type == STORE_SNAP_BEGIN ||
           type == STORE_SNAP_END;
}

/* Each owner numbers its own ops from 1. */
enum store_owner { STORE_FOR_ZAB, STORE_FOR_REPLICA, STORE_FOR_FEED };

/* A record of members (proto/members.h) as it stands in the log. */
struct store_members {
    zxid_t zxid;
    struct blob *payload; /* NULL: there is no record */
};

struct store_op {
    enum store_op_type type;
    enum store_owner owner;
    /* Number given by the owner, which rises; 0: no result is needed. */
    uint64_t seq;
    /* APPEND: for the batch header. SNAP_END: the whole log is committed up to
     * here, or 0. */
    zxid_t zxid_committed;
    uint8_t cluster_id[16]; /* EPOCHS */
    zxid_t zxid;
    uint32_t epoch_accepted, epoch_current;
    struct blob *payload; /* owned reference, or NULL */
    uint64_t reader_id;   /* the reader that this op is for */
    uint32_t size_max;    /* bytes */
    uint64_t tree_bytes; /* CHECKPOINT: the estimated size of the records of all
                          * znodes and sessions; 0: unknown */
    /* CHECKPOINT: the payload is one part of a checkpoint and does not contain
     * the marker. The remaining parts follow in later operations, and all parts
     * take effect when the last part is written. SNAP_END discards the parts of
     * an incomplete checkpoint. */
    bool more;
};

struct store_result {
    enum store_op_type type;
    enum store_owner owner;
    uint64_t seq, reader_id;
    bool last;            /* reads: the last part */
    int err;              /* 0, ERR_IO, ERR_CORRUPT, ERR_NOT_FOUND */
    struct blob *payload; /* reads only: owned by the receiver */
    /* READ_LOG: zxid of the last record returned; READ_SNAP: of the checkpoint;
     * PURGE: the log now begins after it. */
    zxid_t zxid;
    /* SNAP_END: the snapshot's record of members; owned by the receiver. */
    struct store_members members;
};

/* Releases the references of a result. */
static inline void store_result_finish(const struct store_result *result)
{
    blob_unref(result->payload);
    blob_unref(result->members.payload);
}

/* State on disk at the start: from store/, for zab_create(). */
struct durable_state {
    uint32_t epoch_accepted, epoch_current;
    zxid_t zxid_checkpoint;       /* 0: none yet */
    zxid_t zxid_first, zxid_last; /* of the log; 0: empty */
    /* The highest zxid that a batch header or the checkpoint has as
     * committed. */
    zxid_t zxid_committed;
    const zxid_t *epoch_ends; /* last zxid of each epoch in the log, rising */
    size_t epoch_ends_count;
    uint8_t cluster_id[16]; /* all zero: none yet */
    bool recovering;        /* no vote until a complete copy is durable */
    bool alone;             /* so far only a standalone server had these data */
    uint64_t data_id;       /* random id of these data; 0: unknown */
    /* All valid records of members, by rising zxid: the checkpoint's, if any,
     * and those after it in the log. Borrowed. */
    const struct store_members *members;
    size_t members_count;
};

#endif
