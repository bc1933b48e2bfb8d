/* Checkpoints, backups, and restores of the whole tree. */
#ifndef CORRAL_REPLICA_SNAPSHOT_DISK_H
#define CORRAL_REPLICA_SNAPSHOT_DISK_H

#include "replica/read/jobs.h"

/* ---- checkpoint.c */
struct checkpoint {
    uint64_t store_seq; /* sequence number of the last store op */
    /* Sequence number of the op that writes it; 0: none. */
    uint64_t seq;
    /* Parts sent to the disk thread but not yet written. */
    unsigned parts_unwritten;
    zxid_t taking;          /* zxid of the checkpoint being collected */
    int64_t started_ms;     /* when its collection began */
    zxid_t zxid;            /* zxid of the last durable checkpoint */
    int64_t wall_ms;        /* when that became durable; 0: before the start */
    uint64_t txns;          /* delivered since the last checkpoint began */
    uint64_t txn_bytes;     /* their bytes */
    int64_t dirty_since_ms; /* first delivery since then; 0: none */
};

/* ---- checkpoint.c */
bool checkpoint_due(const struct replica *r);
bool checkpoint_behind(const struct replica *r); /* deliveries have to wait */
void checkpoint_start(struct replica *r);
bool checkpoint_slice(struct replica *r, struct job *job);
/* Returns true if the job is a checkpoint that must wait for the disk
 * thread. */
bool checkpoint_waits_for_disk(const struct replica *r);
void checkpoint_result(struct replica *r, const struct store_result *result);
/* Starts a store op of replica/'s own, numbered by checkpoint.store_seq. */
void disk_ask(struct replica *r, struct store_op *op);

/* ---- backup.c */
void backup_init(struct replica *r);
void backup_finish(struct replica *r);
/* Adds a wait for a reply of our disk; returns its request id. */
uint64_t disk_wait(struct replica *r, struct conn *conn,
                   const struct client_frame *frame);
enum frame_outcome backup_take(struct replica *r, struct conn *conn,
                               const struct client_frame *frame);
void backup_result(struct replica *r, const struct store_result *result);
void backup_tick(struct replica *r);

/* ---- restore.c */
void restore_init(struct replica *r);
enum frame_outcome restore_take(struct replica *r, struct conn *conn,
                                const struct client_frame *frame);
void restore_result(struct replica *r, const struct store_result *result);
void restore_tick(struct replica *r);
void restore_finish(struct replica *r);

#endif
