/* Tracks the parent znodes in an import file and their sequence counters.
 *
 * A server counts the creates below each znode and uses that counter to name
 * sequential znodes. Only restoreZnode can set the counter. On servers without
 * that operation, an import either advances a new parent's counter to the
 * original value by creating znodes, or gives the children lower numbers. This
 * module only computes the values and performs no I/O. */
#ifndef CORRAL_ADMIN_IMPORT_PARENTS_H
#define CORRAL_ADMIN_IMPORT_PARENTS_H

#include <corral/corral.h>

#include "base/map.h"

/* Maximum number of creates used to advance one parent's counter. This many
 * take a minute on Corral or ten on ZooKeeper, and write a gigabyte of log. */
#define PARENT_CREATES_MAX INT64_C(10000000)

struct import_parent {
    struct map_link link;
    /* Next sequence number recorded in the file, or -1 if unknown. */
    int64_t next;
    /* Highest generated sequence number of a child in the file, or -1. */
    int64_t highest;
    int64_t children; /* Number of non-ephemeral children in the file. */
    /* Current counter on the server; set by import_parents.c. */
    int64_t present;
    /* Sequence numbers of all children, collected only if they may be
     * renumbered. */
    int64_t *numbers;
    size_t numbers_count, numbers_capacity;
    /* True if each child's new number is its index in numbers. */
    bool renumbered;
    /* True if a child's number is at least 2^31 and far above the counter in
     * the file. That counter may therefore have lost its high bits. */
    bool may_have_wrapped;
    bool in_transaction; /* True if an atomic import creates the znode. */
    bool is_submitted;   /* True if its create precedes those of later lines. */
    bool unfinished; /* True if the znode was sent with ZK_ZNODE_UNFINISHED. */
    char path[];     /* Path as written in the file. */
};

struct import_parents {
    struct map map; /* Maps a path to its struct import_parent. */
    /* Whether to collect numbers for import_parent_renumber(). */
    bool keep_numbers;
    size_t memory; /* the approximate size of the parents and their numbers */
};

/* Returns the number at the end of name if a server could have generated it
 * (ten digits, or up to twelve without a leading zero). Otherwise returns -1.
 */
int64_t parse_sequence_number(const char *name);

void import_parents_init(struct import_parents *parents);
void import_parents_deinit(struct import_parents *parents);
/* Records one znode from the file. next is its next sequence number, or -1 if
 * unknown. is_child is true if the znode counts as a child of its parent in the
 * file. */
void import_parents_add_node(struct import_parents *parents, const char *path,
                             int64_t next, bool is_child);
struct import_parent *import_parents_find(const struct import_parents *parents,
                                          const char *path);
/* Returns the parent after the given one in file order, or the first if parent
 * is NULL. Returns NULL after the last. */
struct import_parent *import_parents_next(const struct import_parents *parents,
                                          const struct import_parent *parent);

/* Returns the minimum value that the parent's sequence counter must reach, or 0
 * if any value is acceptable. */
int64_t import_parent_target_counter(const struct import_parent *parent);
/* Returns true if advancing the parent's counter to its target would take more
 * than PARENT_CREATES_MAX creates. */
bool import_parent_exceeds_limit(const struct import_parent *parent);
/* Renumbers the parent's sequential children from 0, preserving their order. */
void import_parent_renumber(struct import_parent *parent);
/* Returns a copy of path in which renumbered znodes have their new numbers. The
 * caller must free the result. */
char *import_parents_renumber_path(const struct import_parents *parents,
                                   const char *path);

#endif
