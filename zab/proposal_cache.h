/* The latest proposals of our history in zxid order, each with a reference to
 * its payload. Delivered ones stay while there is room, so that learners that
 * lag a little are served from memory. */
#ifndef CORRAL_ZAB_PROPOSAL_CACHE_H
#define CORRAL_ZAB_PROPOSAL_CACHE_H

#include <stdbool.h>

#include "base/blob.h"
#include "proto/zxid.h"

struct proposal {
    zxid_t zxid;
    struct blob *payload;
    uint64_t bytes_before; /* of all payloads ever appended before this one */
    uint64_t awaited;      /* learners with a client that waits for it */
};

struct history {
    struct proposal *items; /* a ring; its size is a power of two */
    size_t capacity, first, count;
    uint64_t bytes; /* of all payloads ever appended */
    zxid_t before;  /* zxid before the first item */
    zxid_t last;    /* zxid of the last item; without items, of what the next
                     * one follows */
};

void history_init(struct history *history, zxid_t last);
void history_finish(struct history *history); /* drops what it holds */
/* Drops everything; the next proposal follows last. */
void history_reset(struct history *history, zxid_t last);

/* After (e, n) comes (e, n + 1), or (e', 1) with e' > e: no gaps. */
bool history_follows(zxid_t before, zxid_t zxid);

/* zxid must follow the last one (CHECK). Takes payload. */
void history_append(struct history *history, zxid_t zxid, struct blob *payload);
/* These learners have clients that wait for the last proposal. */
void history_await(struct history *history, uint64_t learners);
/* Learners with clients that wait for a proposal in (from, to]; all learners
 * when from is not in memory. */
uint64_t history_awaited(const struct history *history, zxid_t from, zxid_t to);
/* Drops everything after this zxid. */
void history_truncate(struct history *history, zxid_t after);
/* Drops the oldest delivered proposals while more than bytes_max are held. */
void history_trim(struct history *history, zxid_t delivered, size_t bytes_max);

/* Index of the proposal that follows zxid; SIZE_MAX: it is not in memory, or
 * does not exist. Logarithmic. */
size_t history_after(const struct history *history, zxid_t zxid);
/* index < count; valid until the next change. */
const struct proposal *history_at(const struct history *history, size_t index);
/* Bytes of payloads in (from, to], both in memory or at its edge; SIZE_MAX when
 * from is not in memory. */
size_t history_bytes(const struct history *history, zxid_t from, zxid_t to);

#endif
