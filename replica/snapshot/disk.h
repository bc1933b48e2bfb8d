/* Declares the operations that transfer the tree to or from the disk:
 * checkpoints, loads, backups and restores. Each submits store operations as
 * effects and continues when their results arrive. */
#ifndef CORRAL_REPLICA_SNAPSHOT_DISK_H
#define CORRAL_REPLICA_SNAPSHOT_DISK_H

#include "replica/read/jobs.h"
#include "replica/snapshot/part_queue.h"

/* The state of the checkpoint in progress and of the last completed one
 * (checkpoint.c). */
struct checkpoint {
    /* The sequence number of the replica's last store operation. */
    uint64_t store_seq;
    /* The sequence number of the operation that writes the checkpoint's last
     * part, or 0 if none is pending. */
    uint64_t seq;
    /* Parts sent to the disk thread but not yet written. */
    unsigned parts_unwritten;
    zxid_t pending_zxid; /* The zxid of the checkpoint in progress. */
    int64_t started_ms;  /* When the checkpoint in progress was started. */
    zxid_t zxid;         /* The zxid of the last durable checkpoint. */
    /* When the last checkpoint became durable, or 0 if that was before
     * startup. */
    int64_t wall_ms;
    uint64_t txns; /* Transactions applied since the last checkpoint started. */
    /* The total size of the transactions counted in txns. */
    uint64_t txn_bytes;
    /* When the first transaction after the start of the last checkpoint was
     * applied, or 0 if there has been none. */
    int64_t dirty_since_ms;
};

/* The removal of old data from the store's files (cleanup.c). */
struct cleanup {
    struct store_cleanup targets, reached;
    int64_t round_due_ms; /* The earliest time for the next round. */
    /* When the targets will be raised, or 0 if there is no reason yet. */
    int64_t redaction_due_ms, archive_due_ms;
};

enum restore_phase {
    RESTORE_STAGING,  /* The tree is not being replaced. */
    RESTORE_DELETING, /* Adding deletions of the old tree to the checkpoint. */
    RESTORE_LOADING,  /* Adding the parts to the tree and the checkpoint. */
    RESTORE_WRITING,  /* Waiting for the checkpoint to become durable. */
};

/* The restore whose log records are being applied (restore_apply.c). */
struct staged_restore {
    enum restore_phase phase;
    struct part_queue parts;
    size_t bytes; /* The total size of the backup's parts so far. */
    /* The next session and znode to delete from the checkpoint, or NULL. */
    const struct session *old_session;
    const struct znode *old_znode;
};

/* ---- checkpoint.c */
bool checkpoint_due(const struct replica *r);
/* Returns true if transactions must wait for the current checkpoint to be
 * written. */
bool checkpoint_needs_backpressure(const struct replica *r);
void checkpoint_start(struct replica *r);
/* Encodes the next batch of changed records. Returns true once the checkpoint
 * has been collected completely. */
bool checkpoint_continue(struct replica *r, struct job *job);
/* Returns true if a checkpoint job or a restore must wait for the disk
 * thread. */
bool checkpoint_waits_for_disk(const struct replica *r);
/* These functions write the checkpoint of a restore, and take ownership of
 * records. The last part must contain the marker. */
void checkpoint_send_part(struct replica *r, struct blob *records);
void checkpoint_finish_restore(struct replica *r, struct blob *records);
/* Describes the latest checkpoint to zab, which uses the description to choose
 * between DIFF and SNAP. */
void checkpoint_report_to_zab(struct replica *r);
void checkpoint_on_store_result(struct replica *r,
                                const struct store_result *result);
/* Submits a store operation on behalf of the replica instead of zab. Its
 * sequence number is left in checkpoint.store_seq. */
void disk_submit_op(struct replica *r, struct store_op *op);

/* ---- cleanup.c */
void cleanup_tick(struct replica *r, zxid_t redacted);
/* Returns true if cleanup_tick() may be called. Its argument `redacted` is the
 * zxid of the latest redaction, which requires a complete tree. */
bool cleanup_can_run(const struct replica *r);
/* Adds the targets that have not been reached to a purge or to the last part of
 * a checkpoint. */
void cleanup_add_targets(struct replica *r, struct store_op *op);
void cleanup_on_store_result(struct replica *r,
                             const struct store_result *result);

/* ---- backup.c */
void backup_init(struct replica *r);
void backup_deinit(struct replica *r);
/* Registers a client request that is waiting for the local disk or for a
 * restore, and returns its request ID. */
uint64_t disk_add_pending_request(struct replica *r, struct conn *conn,
                                  const struct client_frame *frame);
enum frame_outcome backup_handle_request(struct replica *r, struct conn *conn,
                                         const struct client_frame *frame);
void backup_on_store_result(struct replica *r,
                            const struct store_result *result);
void backup_tick(struct replica *r);

/* ---- restore.c */
void restore_init(struct replica *r);
enum frame_outcome restore_handle_request(struct replica *r, struct conn *conn,
                                          const struct client_frame *frame);
/* Returns true if restore_propose() has work that it can do now. */
bool restore_proposal_due(const struct replica *r);
void restore_propose(struct replica *r);
/* Replies to the client, if this server proposed the restore that is about to
 * replace the tree. */
void restore_on_committed(struct replica *r);
void restore_tick(struct replica *r);
void restore_deinit(struct replica *r);

/* ---- restore_apply.c */
void restore_apply_init(struct replica *r);
void restore_apply_deinit(struct replica *r);
/* Stages the part of a restore that a committed transaction carries. Discards
 * the staged parts if the transaction does not continue them. */
void restore_stage_txn(struct replica *r, struct slice payload);
void restore_discard_staged(struct replica *r);
/* Does the next piece of work for a ZK_OP_RESTORE transaction. Returns true
 * once the tree has been replaced. Must not be called while
 * checkpoint_waits_for_disk() is true. */
bool restore_apply_continue(struct replica *r);

/* ---- load.c */

/* The state of loading the tree from disk (load.c). */
struct load {
    bool active;
    /* True once the store has been told to install a received snapshot.
     * Everything stored from then on belongs to the tree that will be loaded,
     * not to the one in memory. */
    bool tree_outdated;
    uint64_t count;     /* The number of loads that have started. */
    uint64_t requested; /* The number of loads, including queued loads. */
    /* Loads up to and including this number produce a tree that a later
     * snapshot has replaced. Only a later load clears tree_outdated. */
    uint64_t last_outdated;
    struct marker_record marker;
    bool marker_seen;
    /* The czxid of /zookeeper/config in the previous tree. A different czxid in
     * the new tree shows that a backup was restored. */
    zxid_t restored;
};

void load_begin(struct replica *r);
/* Loads one chunk of checkpoint records. Takes ownership of payload. */
void load_chunk(struct replica *r, struct blob *payload);
/* The following three functions are the steps of a load that a restore shares.
 * load_verify() finishes the tree, and compares its counts and digests with the
 * marker record. */
void load_clear_tree(struct replica *r);
void load_records(struct replica *r, struct slice list);
void load_verify(struct replica *r, zxid_t zxid);
void load_end(struct replica *r, zxid_t zxid);

#endif
