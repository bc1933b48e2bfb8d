/* Work that is queued or takes many steps: deliveries, long reads, loading of
 * the tree. */
#ifndef CORRAL_REPLICA_READ_JOBS_H
#define CORRAL_REPLICA_READ_JOBS_H

#include "proto/record.h"
#include "replica/clients/conns.h"
#include "replica/stats/counts.h"
#include "zab/zab.h"
#include "znode/prep.h"
#include "znode/tree.h"

/* ---- route.c: an effect of zab that is queued */
struct queued_effect {
    enum zab_effect_type type;
    uint64_t value; /* zxid, barrier or (ROLE) the enum zab_role at that time */
    struct blob *payload;
};

/* ---- deliver.c: the txn being delivered */
struct delivery {
    struct arena *arena;
    bool active, reads_done, applied, fired;
    zxid_t zxid;
    struct blob *payload;
    struct txn txn;
    struct apply_result result;
    size_t event_at, audit_at;
    struct audit_multi audit;
    uint64_t *conn_ids; /* recipients of the event being sent */
    size_t conns_count, conn_at;
    bool more; /* the event has more recipients than these */
};

/* ---- read_job.c: work that takes many steps */
enum job_type {
    JOB_NONE,
    JOB_CHECKPOINT,
    JOB_NAMES,      /* getChildren or getChildren2 with a long list */
    JOB_PAGE,       /* childrenPage */
    JOB_EPHEMERALS, /* getEphemerals with a long list */
    JOB_COUNT,      /* getAllChildrenNumber of a large subtree */
    JOB_MULTI_READ,
    JOB_SET_WATCHES,
};
/* read_page.c */
enum page_phase { PAGE_SCANS, PAGE_SORTS, PAGE_WRITES, PAGE_DONE };
struct page_child {
    uint64_t key; /* if names a < b, then their keys are a <= b */
    const struct znode *node;
};
struct job_page {
    enum page_phase phase;
    struct slice common;      /* prefix that most names share */
    struct page_child *items; /* a heap, then its items in order */
    size_t heap_count, count, capacity;
    size_t bytes;  /* size of the heap's names in the reply */
    size_t behind; /* children after the given name */
    bool full;     /* some names were dropped from the heap */
};
/* Identifies the state that a list of children was read from. */
struct list_version {
    zxid_t czxid, pzxid;
    int32_t aversion;
    uint64_t fence_changes;
};
struct job {
    struct arena *arena;
    enum job_type type;
    struct conn *conn;  /* the connection that sent this read */
    struct blob *frame; /* the request of a read */
    int64_t taken_ms;
    struct client_request request; /* decoded from frame, in arena */
    /* The pointers to znodes in a job are valid only while job_is_current()
     * returns true, which is checked before each slice. */
    const struct znode *root, *at;
    zxid_t zxid;                 /* the last applied zxid when the job began */
    struct list_version version; /* of root, for JOB_NAMES and JOB_PAGE */
    /* Blocks transactions from being applied until the job finishes. */
    bool exclusive;
    size_t index, count;
    struct buf bytes; /* the reply, or a part of the checkpoint's records */
    bool failed;      /* the reply is too large */
    struct job_page page;
    struct buf verdicts; /* cached ACL checks, for read_watches.c */
};

/* ---- load.c */
struct load {
    bool active;
    /* The disk was asked to complete a received snapshot: what is stored from
     * now on belongs to the tree that will be loaded, not to this one. */
    bool tree_outdated;
    uint64_t count; /* loads begun */
    struct marker_record marker;
    bool marker_seen;
    zxid_t restored; /* czxid that marks a restore in the previous tree */
};

/* ---- route.c */
struct route {
    struct zab_effects effects;
    struct ring queue;   /* struct queued_effect */
    size_t queued_bytes; /* the total size of the payloads in the queue */
    /* The number of queued effects that must be processed before another long
     * read may begin. */
    size_t before_next_job;
    zxid_t zxid; /* last delivery that zab has emitted */
    /* Ends of roles in the queue: zab has left a role that this replica still
     * has. */
    unsigned ends_queued;
};

/* ---- route.c */
void route_init(struct replica *r);
void route_finish(struct replica *r);
/* Removes and returns the oldest queued effect. The caller owns its payload. */
struct queued_effect route_take(struct replica *r);
void replica_zab(struct replica *r, const struct zab_input *input);
/* The peer has violated the protocol: drops its link, if it is still up. */
void peer_broken(struct replica *r, enum peer_link link, uint64_t peer_id,
                 const char *why);

/* ---- access.c */
/* Finds the node and checks READ permission on it. */
enum zk_code read_find_readable(const struct replica *r,
                                const struct conn *conn, struct slice path,
                                const struct znode **node);
/* True for the superuser, the operator, and identities that
 * config.administrators names; where the ACL of "/" is closed, also for those
 * that have all permissions on it. */
bool access_administers(const struct replica *r, const struct zk_auth *auth,
                        size_t auth_count);
/* True if the client may copy the whole tree: an administrator whom every fence
 * lets read. Who administers by the ACL of "/" must also be able to read every
 * znode. */
bool access_to_backup(const struct replica *r, const struct conn *conn);
/* The same to replace the tree; if that ends fences, only the super user may.
 */
bool access_to_restore(const struct replica *r, const struct conn *conn);
bool access_to_forget(const struct replica *r, const struct conn *conn,
                      const struct zk_history_request *request);
/* The path of a read of one node, which has to pass the fences; else ptr NULL.
 */
struct slice read_path(const struct client_request *request);

/* ---- read_list.c, read_page.c, read_watches.c */
enum read_status { READ_ANSWER, READ_LONG };
enum read_status read_names(struct replica *r, struct conn *conn,
                            const struct client_request *request,
                            struct client_reply *reply);
enum read_status read_page(struct replica *r, struct conn *conn,
                           const struct client_request *request,
                           struct client_reply *reply);
enum read_status read_ephemerals(struct replica *r, struct conn *conn,
                                 const struct client_request *request,
                                 struct client_reply *reply);
enum read_status read_count(struct replica *r, struct conn *conn,
                            const struct client_request *request,
                            struct client_reply *reply);
enum read_status read_multi(struct replica *r, struct conn *conn,
                            const struct client_request *request,
                            struct client_reply *reply);
enum read_status read_set_watches(struct replica *r, struct conn *conn,
                                  const struct client_request *request,
                                  struct client_reply *reply);
enum zk_code read_add_watch(struct replica *r, struct conn *conn,
                            const struct client_request *request);
enum zk_code read_check_watches(struct replica *r, struct conn *conn,
                                const struct client_request *request);
bool read_list_slice(struct replica *r, struct job *job);
bool read_page_slice(struct replica *r, struct job *job);
bool read_count_slice(struct replica *r, struct job *job);
bool read_multi_slice(struct replica *r, struct job *job);
bool read_set_watches_slice(struct replica *r, struct job *job);
/* Returns true if the znode has too many children to list in one step. */
bool read_list_is_long(const struct replica *r, const struct znode *node);

/* ---- find.c */
void find_init(struct replica *r);
void find_finish(struct replica *r);
void find_tick(struct replica *r); /* ends the walks of closed connections */
enum zk_code read_found(struct replica *r, struct conn *conn,
                        const struct zk_find_request *request,
                        struct zk_find_response *reply);

/* ---- read.c */
/* Answers a read. False: it is long and must become a job; nothing was done. */
bool read_run(struct replica *r, struct conn *conn,
              const struct client_frame *frame);
/* Returns true if the request might turn out to be a long read in
 * read_run(). */
bool read_may_be_long(struct replica *r, const struct client_frame *frame);

/* ---- read_job.c */
void job_init(struct replica *r);
void job_finish(struct replica *r);
/* held is the blob that contains frame. */
void read_job_begin(struct replica *r, struct conn *conn,
                    const struct client_frame *frame, struct blob *held);
bool job_slice(struct replica *r); /* false: the job is not complete */
/* Returns true if transactions may be applied, which is the case when there is
 * no job or the job is not exclusive. */
bool job_allows_delivery(const struct replica *r);
/* Returns false if a transaction has modified data that the job has already
 * read. The caller must then cancel the job. */
bool job_is_current(const struct replica *r);
/* Returns true if a long read may begin now. */
bool job_may_begin(const struct replica *r);
void job_cancel(struct replica *r);

/* ---- deliver.c, load.c */
void deliver_init(struct replica *r);
void deliver_finish(struct replica *r);
void deliver_begin(struct replica *r, zxid_t zxid, struct blob *payload);
bool deliver_slice(struct replica *r); /* false: the delivery is not complete */
void load_begin(struct replica *r);
void load_chunk(struct replica *r, struct blob *payload);
void load_end(struct replica *r, zxid_t zxid);

#endif
