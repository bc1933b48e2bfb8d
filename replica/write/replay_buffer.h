/* Keeps the results and watch events of recent transactions in memory, so that
 * any server can replay them to a client that has lost its connection
 * (clients/resume.h).
 *
 * Each transaction becomes one record. Records are appended to blocks, and the
 * oldest block is discarded when the buffer is full or the block is too old for
 * any session to need. The results of a session are linked backward, starting
 * at the session. A server can therefore tell that a session has no missing
 * result even if the buffer is short. */
#ifndef CORRAL_REPLICA_WRITE_REPLAY_BUFFER_H
#define CORRAL_REPLICA_WRITE_REPLAY_BUFFER_H

#include "base/ring.h"
#include "proto/client.h"
#include "session/session.h"

struct acl_entry;
struct replica;

/* A record is followed by its events, and then by its result. */
struct replay_record {
    zxid_t zxid;
    uint64_t session_id; /* 0 if the record has no result. */
    struct session_write previous;
    uint32_t events_size;
    unsigned result_size : 31;
    unsigned unordered : 1; /* See struct apply_result. */
};

/* An event is followed by its path. */
struct replay_event {
    const struct acl_entry *acl; /* NULL if everyone may read the znode. */
    uint32_t type, path_len;
};

/* Identifies the next record to read. */
struct replay_cursor {
    /* The block's number in the upper half, and an offset in the lower half. */
    uint64_t at;
    zxid_t zxid; /* The records up to this zxid are no longer needed. */
};

struct replay_buffer {
    struct ring blocks;        /* Pointers to the blocks, oldest first. */
    struct replay_block *last; /* The newest block, or NULL. */
    uint32_t first_number;     /* The number of the oldest block. */
    size_t bytes;              /* The memory of the blocks and their ACLs. */
    /* The buffer has every transaction after `floor`. The sessions know their
     * last writes after `loaded`. */
    zxid_t floor, loaded;
};

void replay_buffer_init(struct replica *r);
void replay_buffer_deinit(struct replica *r);
/* Empties the buffer after the tree has been replaced. */
void replay_buffer_reset(struct replica *r);
/* Records the transaction that is being delivered. session is the transaction's
 * session, or NULL. */
void replay_buffer_append(struct replica *r, struct session *session);
/* Discards the oldest block if no session can need it any more. */
void replay_buffer_tick(struct replica *r);

/* Sets *cursor to a record that is not later than the first record after zxid.
 * Returns false if the buffer does not reach back to zxid. */
bool replay_buffer_seek(const struct replica *r, zxid_t zxid,
                        struct replay_cursor *cursor);
/* Returns true if other servers may order the events of this transaction
 * differently. cursor must be the result of a search for zxid - 1. */
bool replay_buffer_is_unordered(struct replica *r, struct replay_cursor cursor,
                                zxid_t zxid);
/* Returns true if only a small part of the buffer follows the cursor. */
bool replay_buffer_is_near_end(const struct replica *r,
                               const struct replay_cursor *cursor);
/* Moves *cursor back to the session's first result after zxid, if there is an
 * earlier one. Returns false if the buffer may lack such a result. */
bool replay_buffer_seek_results(struct replica *r, struct session *session,
                                zxid_t zxid, struct replay_cursor *cursor);
/* Returns the record at the cursor, or NULL at the end of the buffer. The
 * cursor's zxid must not be below the floor. */
const struct replay_record *replay_buffer_read(const struct replica *r,
                                               struct replay_cursor *cursor);

static inline size_t replay_padded(size_t size)
{
    return (size + 7) & ~(size_t)7;
}

static inline size_t replay_event_size(size_t path_len)
{
    return sizeof(struct replay_event) + replay_padded(path_len);
}

static inline const struct replay_event *
replay_record_event(const struct replay_record *record, size_t offset)
{
    return (const void *)((const uint8_t *)(record + 1) + offset);
}

/* Returns the packet that contains the result of the record's write. */
static inline struct slice
replay_record_result(const struct replay_record *record)
{
    return slice_make((const uint8_t *)(record + 1) + record->events_size,
                      record->result_size);
}

/* Moves the cursor past the record that replay_buffer_read() has returned. */
static inline void replay_cursor_advance(struct replay_cursor *cursor,
                                         const struct replay_record *record)
{
    cursor->at += sizeof(*record) + record->events_size +
                  replay_padded(record->result_size);
    cursor->zxid = record->zxid;
}

#endif
