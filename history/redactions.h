/* The set of redactions that this server applies to its history. The set has no
 * size limit: forget.c removes redactions whose values are gone for good. */
#ifndef CORRAL_HISTORY_REDACTIONS_H
#define CORRAL_HISTORY_REDACTIONS_H

#include "base/buf.h"
#include "base/map.h"
#include "proto/redaction.h"

struct redactions {
    struct map by_path[2]; /* Index 1 has the redactions of subtrees. */
    size_t subtree_len_max;
    zxid_t zxid_max;
    /* The number of the next replicated redaction that this server expects. */
    uint64_t next_sequence;
};

void redactions_init(struct redactions *set, uint64_t hash_seed);
void redactions_finish(struct redactions *set);
size_t redactions_count(const struct redactions *set);
/* Copies the redaction. Returns false if the set already had it. Otherwise,
 * sets *from to the first zxid that the set did not cover at that path. */
bool redactions_add(struct redactions *set, const struct redaction *redaction,
                    zxid_t *from);
/* Returns true if the value that was written at mzxid is redacted. */
bool redactions_cover(const struct redactions *set, struct slice path,
                      zxid_t mzxid);

/* Marks every redaction that covers this value. */
void redactions_mark(struct redactions *set, struct slice path, zxid_t mzxid);
/* Clears all marks. If `removes` is true, also removes unmarked redactions. */
void redactions_sweep(struct redactions *set, bool removes);

/* Appends the contents of the file described in docs/disk-format.md. */
void redactions_encode(const struct redactions *set, struct buf *out);
/* Adds the redactions in such a file. Returns false if it is corrupted. */
bool redactions_decode(struct redactions *set, struct slice bytes);

#endif
