/* The set of redactions that this server applies to its history. The set has no
 * size limit, but redact.c removes a redaction once its values have been erased
 * from all files. */
#ifndef CORRAL_SERVER_HISTORY_REDACTIONS_H
#define CORRAL_SERVER_HISTORY_REDACTIONS_H

#include "base/buf.h"
#include "base/map.h"
#include "proto/redaction.h"

struct redactions {
    /* Index 0 holds the redactions of single znodes, and index 1 those of
     * subtrees. */
    struct map by_path[2];
    size_t subtree_len_max;
    zxid_t zxid_max;
    /* The number of the next replicated redaction that this server expects. */
    uint64_t next_sequence;
};

void redactions_init(struct redactions *set, uint64_t hash_seed);
void redactions_deinit(struct redactions *set);
size_t redactions_count(const struct redactions *set);
/* Adds a copy of the redaction. Returns false if the set already covers it.
 * Otherwise, sets *from to the first zxid that was not previously covered for
 * that path. */
bool redactions_add(struct redactions *set, const struct redaction *redaction,
                    zxid_t *from);
/* Returns true if the value that was written at mzxid is redacted. */
bool redactions_cover(const struct redactions *set, struct slice path,
                      zxid_t mzxid);

/* Marks every redaction that covers the value written to path at mzxid, so that
 * redactions_sweep() keeps it. */
void redactions_mark(struct redactions *set, struct slice path, zxid_t mzxid);
/* Clears all marks. If `removes` is true, also removes unmarked redactions. */
void redactions_sweep(struct redactions *set, bool removes);

/* Returns true if the list contains every redaction of the set. */
bool redactions_are_in_list(struct redactions *set,
                            const struct redaction_list *list);

/* Appends the set to out in the file format that docs/internals/disk-format.md
 * describes. */
void redactions_encode(const struct redactions *set, struct buf *out);
/* Adds the redactions from the output of redactions_encode(). Returns false if
 * the data is corrupted. */
bool redactions_decode(struct redactions *set, struct slice bytes);

#endif
