/* Reads the znodes from which recipe.c builds its report. */
#ifndef CORRAL_ADMIN_RECIPE_ZNODES_H
#define CORRAL_ADMIN_RECIPE_ZNODES_H

#include <corral/corral.h>

/* The most members or running items that a report lists. */
enum { RECIPE_LISTED_MAX = 1000 };

/* The requests, in the order in which they are sent. */
enum recipe_read {
    READ_CHILDREN,
    READ_SEMAPHORE_QUEUE, /* the stat of PATH-__lock__ */
    READ_QUEUE_SIBLING,   /* a stat that exists if the parent is a queue */
    READ_CONTENDERS,      /* the result of corral_claim_line() */
    READ_LIMIT, /* the path's data, if it can be the limit of a semaphore */
    READ_MEMBER_SAMPLE, /* the stats of a few unrecognized children */
    READ_MEMBERS,
    READ_TAKEN,         /* the names of the queue's locks */
    READ_TAKEN_ENTRIES, /* the stats of the locked items that still exist */
    READ_WORKERS,       /* the stats of the first locks of those items */
    READ_ENTRIES,       /* the stat of `entries` */
    READ_FAILED,        /* the stat of `failed/entries` */
    READ_FAILED_NAMES,
    READ_FAILED_ITEMS,
    READ_COUNT
};

struct recipe_znodes {
    char *path;
    /* An element is NULL if the layout did not need the request. Otherwise, its
     * code is OK, NO_NODE or NO_AUTH. */
    struct corral_result *results[READ_COUNT];
    /* The following fields describe the names of the children. */
    bool may_have_contenders;
    bool has_ready; /* `ready` exists alongside the members of a barrier */
    bool is_queue;  /* `entries` and `taken` exist */
    size_t plain_items;
    size_t members; /* counts the children of no other recipe */
};

/* The callback must free znodes, which is NULL unless code is OK. */
typedef void recipe_znodes_fn(void *arg, int code,
                              struct recipe_znodes *znodes);

int recipe_znodes_read(struct corral *client, const char *path,
                       recipe_znodes_fn *done, void *arg);
void recipe_znodes_free(struct recipe_znodes *znodes);

/* Returns the result of a request, or NULL if the request failed or was not
 * sent. */
const struct corral_result *
recipe_znodes_get(const struct recipe_znodes *znodes, enum recipe_read read);
/* Returns true if name is a UUID, like the members of Curator's barrier. */
bool recipe_name_is_uuid(const char *name);
/* Returns true if the client could read one of the parts, and all such parts
 * are ephemeral znodes. list may be NULL. */
bool recipe_znodes_are_ephemeral(const struct corral_result *list);

#endif
