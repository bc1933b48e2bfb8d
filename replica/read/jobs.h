/* Declares the reads, and the jobs that span several steps. A read first tries
 * to complete within one step. If it is too large, it becomes a job, which the
 * scheduler continues in later steps. */
#ifndef CORRAL_REPLICA_READ_JOBS_H
#define CORRAL_REPLICA_READ_JOBS_H

#include "proto/record.h"
#include "replica/clients/conns.h"
#include "replica/stats/counts.h"
#include "zab/zab.h"
#include "znode/prep.h"
#include "znode/tree.h"

/* The kinds of job, which is work that spans several steps (job.c). */
enum job_type {
    JOB_NONE,
    JOB_CHECKPOINT,
    JOB_NAMES,      /* a list of children (child_list.c) */
    JOB_PAGE,       /* childrenPage, firstChildren and unlockedEntries */
    JOB_EPHEMERALS, /* getEphemerals with a long list */
    JOB_COUNT,      /* getAllChildrenNumber of a large subtree */
    JOB_MULTI_READ,
    JOB_SET_WATCHES,
};
/* The phases of a JOB_PAGE (page.c). */
enum page_phase { PAGE_SCANS, PAGE_SORTS, PAGE_WRITES, PAGE_DONE };
struct page_child {
    /* A sort key that preserves the order of names, although different names
     * may have equal keys. */
    uint64_t key;
    const struct znode *node;
};
struct job_page {
    enum page_phase phase;
    struct slice common; /* A prefix that most of the names share. */
    /* A max-heap during the scan, and a sorted array afterward. */
    struct page_child *items;
    size_t heap_count, count, capacity;
    size_t bytes; /* The encoded size of the names in the heap. */
    /* The number of children that sort after the requested name. */
    size_t after_count;
    bool full; /* True once a name has been evicted from the heap. */
};
/* Identifies the version of a znode's list of children, so that a long read can
 * detect that the list has changed. */
struct list_version {
    zxid_t czxid, pzxid;
    int32_t aversion;
    uint64_t fence_changes;
};
/* The state of a list of children (child_list.c). */
enum list_pass {
    PASS_PERMISSIONS,
    PASS_NAMES,
    PASS_STATS,
    PASS_DATA,
    PASS_DONE,
    PASS_DENIED, /* The client may not read one of the children. */
};
struct job_list {
    enum zk_op op;
    struct zk_list_request request;
    enum list_pass pass;
    size_t count_at; /* The offset of the current array in the reply. */
    uint32_t
        readable_acl_id; /* The last ACL that allowed the client to read. */
};
/* The state of a multiRead (multi_read.c). */
enum multi_read_phase {
    MULTI_READ_VALIDATES,
    MULTI_READ_RUNS,
    MULTI_READ_LISTS, /* The current operation is listing children. */
    MULTI_READ_WATCHES,
    MULTI_READ_DONE,
    MULTI_READ_MEASURED, /* The reply is too large for the job's memory. */
};
struct job_multi {
    enum multi_read_phase phase;
    /* All encoded operations, and those that this phase has not yet read. */
    struct slice ops, left;
    struct requested_watch *watches; /* Freed with the job. */
    size_t watches_count, watches_capacity;
    size_t reserved; /* The bytes that reply_memory.c prepared, or 0. */
};
struct job {
    struct arena *arena;
    enum job_type type;
    struct conn *conn;  /* the connection that sent this read */
    struct blob *frame; /* The request frame of a read. */
    int64_t received_ms;
    /* Decoded from frame, and allocated in arena. For a multiRead, only the
     * xid and the opcode are set. */
    struct client_request request;
    /* These pointers into the tree are valid only while job_data_is_unchanged()
     * returns true, which is checked each time before the job continues. */
    const struct znode *root, *at;
    zxid_t zxid; /* the last applied zxid when the job began */
    /* The version of root's children, for JOB_NAMES and JOB_PAGE. */
    struct list_version version;
    /* Blocks transactions from being applied until the job finishes. */
    bool exclusive;
    size_t index, count;
    struct buf bytes; /* the reply, or a part of the checkpoint's records */
    bool failed;      /* True if the reply exceeds the size limit. */
    size_t size_max;  /* The size limit of the reply. */
    /* The part of the reply beyond this size is only measured, not stored. The
     * value is less than size_max only for a multiRead. */
    size_t stored_max;
    size_t size_omitted; /* The number of bytes that were not stored. */
    enum zk_code code;   /* Any other error that fails the whole request. */
    struct job_list list;
    /* The budget units that the request's lists have spent reading children. */
    uint64_t list_units;
    struct job_multi multi;
    struct job_page page;
    struct buf verdicts; /* Cached ACL checks, for watches.c. */
};

/* The number of znodes visited per budget unit, at about 100 ns each. */
#define NAMES_PER_UNIT 2

/* Returns false once the job's request has failed as a whole. */
static inline bool job_may_succeed(const struct job *job)
{
    return !job->failed && job->code == ZK_OK;
}

/* Appends `size` bytes to the job's reply and returns their address. Returns
 * NULL if the bytes are only measured. Sets job->failed if the reply exceeds
 * its limit. */
static inline uint8_t *job_extend_reply(struct job *job, size_t size)
{
    size_t total = job->bytes.len + job->size_omitted + size;

    if (total > job->stored_max) {
        job->failed = total > job->size_max;
        job->size_omitted += size;
        return NULL;
    }
    return buf_extend(&job->bytes, size);
}

/* The maximum number of operations in a multiRead in Keeper mode. A replicated
 * table reads its whole queue in one request when it starts. The limit bounds
 * the time during which the request keeps writes from being applied. */
#define KEEPER_MULTI_READ_PARTS_MAX 262144
/* The suffix of the log message that reports an oversized batch of reads from
 * ClickHouse. */
#define KEEPER_BATCH_HINT " hint=\"reduce max_block_size in ClickHouse\""

/* Returns the error for a read that exceeds a limit. ClickHouse would react to
 * ZK_MARSHALLING_ERROR by abandoning the session that all its tables share. */
static inline enum zk_code read_limit_error(const struct conn *conn)
{
    return conn->keeper_mode ? ZK_BAD_ARGUMENTS : ZK_MARSHALLING_ERROR;
}

/* Returns the error for a reply that is too large. ZooKeeper sends a multiRead
 * reply of any size, and its client then closes the connection. Report the same
 * connection loss, because applications react to it by reading each znode
 * separately. */
static inline enum zk_code oversized_reply_error(const struct conn *conn,
                                                 enum zk_op op)
{
    return op == ZK_OP_MULTI_READ && !conn->keeper_mode
               ? ZK_CONNECTION_LOSS
               : read_limit_error(conn);
}

/* ---- authorize.c */
/* Looks up a znode and checks that the client has READ permission on it. */
enum zk_code read_lookup_with_acl_check(const struct replica *r,
                                        const struct conn *conn,
                                        struct slice path,
                                        const struct znode **node);
/* Returns true if the credentials belong to an administrator: the superuser,
 * the operator or an identity in config.administrators. */
bool access_is_admin(const struct replica *r, const struct zk_auth *auth,
                     size_t auth_count);
/* Returns true if the ACL of "/" grants ADMIN permission to everyone. */
bool access_root_is_open(const struct replica *r);
/* Returns true if the client may back up the whole tree. It must be an
 * administrator that every subtree ACL allows to read. */
bool access_may_backup(const struct replica *r, const struct conn *conn);
/* Returns true if the client may replace the tree. The rules are those for a
 * backup, except that only a superuser may restore while subtree ACLs are
 * enforced, because a restore removes them. */
bool access_may_restore(const struct replica *r, const struct conn *conn);
bool access_may_redact(const struct replica *r, const struct conn *conn,
                       const struct zk_history_request *request);

/* ---- child_list.c */
/* Validates a request for a list of children, and looks up the parent. The
 * caller must already have checked the parent against the subtree ACLs. */
enum zk_code child_list_find_parent(const struct replica *r,
                                    const struct conn *conn,
                                    const struct client_request *request,
                                    const struct znode **parent);
/* Prepares the job to append the result of the request to its reply. */
void child_list_begin(struct job *job, const struct client_request *request,
                      const struct znode *parent);
/* Continues the list until the budget is exhausted. Returns true if the list is
 * complete or has failed. The caller registers the watch. */
bool continue_child_list(struct replica *r, struct job *job);
/* Returns true if the list reveals more about the children than their names. */
bool child_list_reads_children(const struct job_list *list);
/* These functions append one field to the reply with job_extend_reply(). */
void job_append_bytes(struct replica *r, struct job *job, struct slice bytes);
void job_append_stat(struct job *job, const struct znode *node);

/* ---- multi_read.c */
/* Prepares the job to run a multiRead. The frame must outlive the job. */
void multi_read_begin(struct job *job, struct slice frame);
/* Continues the multiRead until the budget is exhausted. Returns true if it has
 * finished, or has reached the phase MULTI_READ_MEASURED. */
bool continue_multi_read(struct replica *r, struct job *job);
/* Returns true if the reply to a multiRead may be so large that no transaction
 * should wait for the reply's memory, whatever data the tree holds by then. */
bool multi_read_may_be_large(const struct replica *r, const struct conn *conn,
                             struct slice frame);

/* ---- reply_memory.c */
/* Returns true if the connection's next read must wait for the memory of the
 * reply that was measured. The scheduler then resumes the read. */
bool reply_memory_wait(struct replica *r, struct conn *conn);
/* Makes the connection the holder of the memory, which must be free. */
void reply_memory_allocate(struct replica *r, struct conn *conn);
/* Prepares more of the memory. When the memory is ready, the read of its holder
 * waits to become the job. */
void reply_memory_continue(struct replica *r);
/* Stops the connection from waiting and returns the reply memory. The result is
 * empty unless the connection holds that memory. The caller must free the
 * result. */
struct buf reply_memory_take(struct replica *r, struct conn *conn);
/* Stops the connection from waiting and frees any reply memory that the
 * connection holds. */
void reply_memory_release(struct replica *r, struct conn *conn);

/* ---- list.c, page.c, watches.c
 *
 * The result of starting a read. */
enum read_status {
    READ_ANSWER,
    READ_LONG,        /* The read must run as a job. */
    READ_INCREMENTAL, /* The read is valid, and needs job_try_in_one_step(). */
};
/* The following functions try to complete a read in one step. They fill in
 * *reply and return READ_ANSWER, or return how the read must continue. */
enum read_status read_children(struct replica *r, struct conn *conn,
                               const struct client_request *request,
                               struct client_reply *reply);
enum read_status read_first_children(struct replica *r, struct conn *conn,
                                     const struct client_request *request,
                                     struct client_reply *reply);
enum read_status read_unlocked_entries(struct replica *r, struct conn *conn,
                                       const struct client_request *request,
                                       struct client_reply *reply);
enum read_status read_children_page(struct replica *r, struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply);
enum read_status read_ephemerals(struct replica *r, struct conn *conn,
                                 const struct client_request *request,
                                 struct client_reply *reply);
enum read_status read_descendant_count(struct replica *r, struct conn *conn,
                                       const struct client_request *request,
                                       struct client_reply *reply);
enum read_status read_filtered_list(struct replica *r, struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply);
enum read_status
handle_set_watches_request(struct replica *r, struct conn *conn,
                           const struct client_request *request,
                           struct client_reply *reply);
enum zk_code handle_children_sample(struct replica *r, struct conn *conn,
                                    const struct client_request *request,
                                    struct client_reply *reply);
enum zk_code handle_add_watch_request(struct replica *r, struct conn *conn,
                                      const struct client_request *request,
                                      struct client_reply *reply);
enum zk_code
handle_check_or_remove_watches(struct replica *r, struct conn *conn,
                               const struct client_request *request,
                               struct client_reply *reply);
/* The following functions continue a job until the budget is exhausted, and
 * return true if it has finished. */
bool continue_ephemerals(struct replica *r, struct job *job);
bool continue_children_page(struct replica *r, struct job *job);
bool continue_descendant_count(struct replica *r, struct job *job);
bool continue_set_watches(struct replica *r, struct job *job);
/* Returns true if the znode has too many children to list in one step. */
bool child_list_is_too_long_for_step(const struct replica *r,
                                     const struct znode *node);

/* ---- find.c */
void find_init(struct replica *r);
void find_deinit(struct replica *r);
/* Ends the walks that belong to closed connections. */
void find_tick(struct replica *r);
enum zk_code find_handle_request(struct replica *r, struct conn *conn,
                                 const struct client_request *request,
                                 struct client_reply *reply);

/* ---- read.c */
/* Runs a read and sends its reply. Returns false, without side effects, if the
 * read is too long for one step and must run as a job. */
bool run_read_request(struct replica *r, struct conn *conn,
                      const struct client_frame *frame);
/* Returns true if the request might turn out to be a long read in
 * run_read_request(). */
bool read_may_be_long(struct replica *r, const struct client_frame *frame);

/* ---- job.c */
void job_init(struct replica *r);
void job_deinit(struct replica *r);
/* Starts a job for a long read. `held` is the blob that contains the frame, and
 * the job keeps a reference to it. */
void read_job_begin(struct replica *r, struct conn *conn,
                    const struct client_frame *frame, struct blob *held);
/* Runs a multiRead or a list of children as a temporary job, and sends the
 * reply. Returns false, without replying or setting watches, if the read
 * exceeds its work budget. Another job may be running at the same time. */
bool job_try_in_one_step(struct replica *r, struct conn *conn,
                         const struct client_frame *frame);
/* Runs the job for one step. Returns true if it has finished. If the job has
 * only measured the reply, the job stops but this function returns false, and
 * the read must run again (see reply_memory.c). */
bool job_continue(struct replica *r);
/* Returns true if committed transactions may be applied, which is the case
 * unless the current job needs the tree to stay unchanged (job.exclusive). */
bool job_allows_delivery(const struct replica *r);
/* Returns false if a transaction has modified data that the job has already
 * read. The caller must then cancel the job. */
bool job_data_is_unchanged(const struct replica *r);
/* Returns true if a long read may begin now. */
bool job_may_begin(const struct replica *r);
void job_cancel(struct replica *r);

#endif
