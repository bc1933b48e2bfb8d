/* The parents in an import's file and the counters of their sequential nodes.
 *
 * A server counts the creates below a node and names sequential nodes by that
 * count; no request can set it. So an import brings a new parent's count to the
 * old value by creating nodes, or gives its children lower numbers. Pure. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_PARENTS_H
#define CORRAL_TOOLS_CORRAL_BACKUP_PARENTS_H

#include <corral/corral.h>

#include "base/map.h"

/* The most creates for one parent: they take a minute on Corral, ten on
 * ZooKeeper, and a gigabyte of log. */
#define PARENT_CREATES_MAX INT64_C(10000000)

struct copy_parent {
    struct map_link link;
    int64_t next;         /* next number by the parent's line; -1: unknown */
    int64_t highest;      /* highest number of a child in the file; -1: none */
    int64_t highest_seen; /* like highest, but including user-chosen numbers */
    int64_t children;     /* in the file, without ephemeral nodes */
    int64_t present;      /* on the server; set by import_parents.c */
    /* The numbers of all its children, if they may be needed. */
    int64_t *numbers;
    size_t numbers_count, numbers_capacity;
    bool renumbered; /* children get their index in numbers as number */
    char path[];     /* as in the file */
};

struct copy_parents {
    struct map map;    /* by path */
    bool keep_numbers; /* for copy_parent_renumber() */
};

/* Returns the number at the end of name if a server could have generated it
 * (ten digits, or up to twelve without a leading zero). Otherwise returns -1.
 */
int64_t copy_number_of(const char *name);

void copy_parents_init(struct copy_parents *parents);
void copy_parents_finish(struct copy_parents *parents);
/* Adds a line of the file; next as in copy_parent. is_child: the import creates
 * its parent. Seeing a line again changes only the counts of children: see
 * copy_parents_again(). */
void copy_parents_see(struct copy_parents *parents, const char *path,
                      int64_t next, bool is_child);
/* Corrects the counters that the export recorded modulo 2^31. Call this
 * function after the first pass over the file. */
void copy_parents_unwrap(struct copy_parents *parents);
/* Returns true if a child's number is too high for the recorded counter, and it
 * is unknown whether the counter has wrapped or a user chose the number. */
bool copy_parent_may_have_wrapped(const struct copy_parent *parent);
/* The file is read a second time. Numbers are not collected again. */
void copy_parents_again(struct copy_parents *parents);
struct copy_parent *copy_parents_find(const struct copy_parents *parents,
                                      const char *path);
/* In the order of the file; NULL after the last. */
struct copy_parent *copy_parents_next(const struct copy_parents *parents,
                                      const struct copy_parent *parent);

/* The least value that its count must get; 0: any will do. */
int64_t copy_parent_goal(const struct copy_parent *parent);
/* True: that takes too many creates. */
bool copy_parent_is_far(const struct copy_parent *parent);
/* Numbers its children from 0, in their order. */
void copy_parent_renumber(struct copy_parent *parent);
/* path with the new numbers of its nodes. Gives. */
char *copy_parents_rename(const struct copy_parents *parents, const char *path);

#endif
