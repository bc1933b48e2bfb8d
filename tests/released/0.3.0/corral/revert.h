/* Differences between two moments of the history, and plans that bring earlier
 * states back: undo and revert. docs/history.md has the rules.
 *
 * Threads and answers are as in corral.h. Unlike there, a callback owns the
 * diff or plan that it gets, and has to free it. */
#ifndef CORRAL_REVERT_H
#define CORRAL_REVERT_H

#include <corral/history.h>

#ifdef __cplusplus
extern "C" {
#endif

/* ---- differences --------------------------------------------------------- */

struct corral_diff_options {
    enum corral_moment from_moment, to_moment;
    int64_t from_at, to_at;
    int depth;        /* as of CORRAL_HISTORY_STATE */
    int flags;        /* 0 or CORRAL_HISTORY_EXACT_ACLS */
    size_t bytes_max; /* of memory for the differences; 0: 256 MB */
    /* Asked with the call's arg between pages. True ends the work with
     * CORRAL_CLOSING. May be NULL; leave it so in a _wait form. */
    bool (*cancelled)(void *arg);
};

enum corral_differs {
    CORRAL_DIFFERS_CREATED = 1,
    CORRAL_DIFFERS_DELETED = 2,
    CORRAL_DIFFERS_REPLACED = 4, /* deleted, and created again */
    CORRAL_DIFFERS_DATA = 8,
    CORRAL_DIFFERS_ACL = 16,
    /* It was written between the moments, and a value is forgotten or lost. */
    CORRAL_DIFFERS_DATA_UNKNOWN = 32,
    /* The ACL was set between the moments, and its hashes are hidden. */
    CORRAL_DIFFERS_ACL_UNKNOWN = 64,
    /* The client may not read the node. Nothing below it is compared. */
    CORRAL_DIFFERS_UNREADABLE = 128
};

struct corral_difference {
    const char *path;
    int differs;                          /* of enum corral_differs */
    const struct corral_entry *from, *to; /* NULL: the node is not there */
};

/* code is that of a page, or MARSHALLING_ERROR above bytes_max. NO_NODE: the
 * node is there at neither moment. */
struct corral_diff {
    int code;
    int notes; /* of enum corral_page_note */
    const char *reason;
    int64_t from_zxid, to_zxid;            /* what the moments meant */
    const struct corral_difference *items; /* parents first */
    size_t count;
    const struct corral_chapter *chapters; /* with HISTORY_UNKNOWN */
    size_t chapters_count;
};

typedef void corral_diff_fn(void *arg, struct corral_diff *diff);

/* Compares path at two moments. Returns as corral_get() does. */
CORRAL_SIZED int corral_compare(struct corral *client, const char *path,
                                const struct corral_diff_options *options,
                                corral_diff_fn *done, void *arg);
/* Returns the diff's code, or what the call returned: *diff is NULL then. */
CORRAL_SIZED int corral_compare_wait(struct corral *client, const char *path,
                                     const struct corral_diff_options *options,
                                     struct corral_diff **diff);
CORRAL_API void corral_diff_free(struct corral_diff *diff); /* NULL is fine */

/* ---- plans --------------------------------------------------------------- */

enum corral_plan_kind {
    /* Takes back what the transaction `at`, a CORRAL_AT_ZXID, did at and below
     * the path. Nodes that have changed since stay. */
    CORRAL_PLAN_UNDO = 1,
    /* Makes the path as it was at the moment. NO_NODE: it was not there. */
    CORRAL_PLAN_REVERT,
    /* Creates the nodes that were there at the moment and are missing, and
     * changes no others. With CORRAL_AT_NOW the moment is that before the path
     * was last deleted, with the run of deletions below it that led to this. */
    CORRAL_PLAN_UNDELETE
};

struct corral_plan_options {
    enum corral_plan_kind kind;
    enum corral_moment moment;
    int64_t at;
    /* The state that the plan starts from; 0: the present. With `zxid` and
     * `base` of an earlier plan this one has the same steps, and is refused if
     * their nodes have changed since. */
    int64_t base;
    size_t bytes_max; /* these two: as of a diff */
    bool (*cancelled)(void *arg);
    int depth; /* REVERT, UNDELETE: as of CORRAL_HISTORY_STATE */
    int unused;
};

enum corral_action {
    CORRAL_STEP_CREATE,
    CORRAL_STEP_SET,
    CORRAL_STEP_DELETE,
    /* A multi cannot have it: a request of its own, after the multi. */
    CORRAL_STEP_SET_ACL,
    CORRAL_STEP_STAYS /* something differs, and is left as it is */
};
/* "create", "set", "delete", "set-acl", "stays". Static text. */
CORRAL_API const char *corral_action_text(enum corral_action action);

/* name, word, text. The last two are remarks on a CREATE. */
#define CORRAL_WHY_MAP(X)                                                      \
    X(CORRAL_WHY_NONE, "", "")                                                 \
    X(CORRAL_WHY_CHANGED, "changed", "it has changed since")                   \
    X(CORRAL_WHY_EPHEMERAL, "ephemeral",                                       \
      "it was ephemeral, and belonged to its session")                         \
    X(CORRAL_WHY_HELD, "held", "it is ephemeral, and belongs to its session")  \
    X(CORRAL_WHY_FORGOTTEN, "forgotten", "its value was forgotten")            \
    X(CORRAL_WHY_DATA_LOST, "data-lost", "the file with its value is damaged") \
    X(CORRAL_WHY_ACL_MASKED, "acl-masked",                                     \
      "passwords in its ACL are hidden from you")                              \
    X(CORRAL_WHY_UNREADABLE, "unreadable", "you may not read it")              \
    X(CORRAL_WHY_NO_PARENT, "no-parent", "its parent does not come back")      \
    X(CORRAL_WHY_CHILDREN, "children", "it has children that stay")            \
    X(CORRAL_WHY_KIND, "kind",                                                 \
      "it was created again as another kind of node, which it remains")        \
    X(CORRAL_WHY_SYSTEM, "system", "/zookeeper belongs to the servers")        \
    X(CORRAL_WHY_PARENT, "parent", "a missing parent, as it was then")         \
    X(CORRAL_WHY_COUNTER, "counter",                                           \
      "its counter begins again: new sequential children may get old numbers")

enum corral_why {
#define X(name, word, text) name,
    CORRAL_WHY_MAP(X)
#undef X
};
CORRAL_API const char *corral_why_word(enum corral_why why); /* static text */
CORRAL_API const char *corral_why_text(enum corral_why why);

/* A node may have several steps. */
struct corral_step {
    enum corral_action action;
    enum corral_why why;
    const char *path;
    const struct corral_entry *then, *now; /* NULL: the node is not there */
    int code;  /* corral_plan_apply(): why this step failed, or OK */
    bool done; /* corral_plan_apply() has done it */
};

/* code is that of a diff; NO_NODE also means that there is no such transaction
 * or deletion. A plan with steps and a code that is not OK is refused, and
 * reason says why: MARSHALLING_ERROR if it does not fit into one multi,
 * otherwise what the leader answered to a trial that changes nothing. */
struct corral_plan {
    int code;
    int notes; /* of enum corral_page_note */
    const char *reason;
    int64_t zxid; /* of the state that comes back */
    int64_t base; /* of the state that the steps change */
    /* UNDO: a change of the transaction. UNDELETE with CORRAL_AT_NOW: the first
     * deletion. It says who made it, and when. Otherwise NULL. */
    const struct corral_entry *cause;
    const struct corral_step *steps; /* parents first */
    size_t steps_count;
    size_t changes;  /* steps other than STAYS */
    int64_t applied; /* corral_plan_apply(): the multi's zxid; 0: none */
    const struct corral_chapter *chapters; /* with HISTORY_UNKNOWN */
    size_t chapters_count;
};

typedef void corral_plan_fn(void *arg, struct corral_plan *plan);

/* Makes a plan, and changes nothing. Returns as corral_get() does. */
CORRAL_SIZED int corral_plan_make(struct corral *client, const char *path,
                                  const struct corral_plan_options *options,
                                  corral_plan_fn *done, void *arg);
/* Returns the plan's code, or what the call returned: *plan is NULL then. */
CORRAL_SIZED int
corral_plan_make_wait(struct corral *client, const char *path,
                      const struct corral_plan_options *options,
                      struct corral_plan **plan);

/* Sends one multi, which fails as a whole if a node of a step has changed or
 * was created again since plan->base. If it succeeds, the ACLs are set one by
 * one. The plan must live until done is called; by then its code, reason,
 * applied and steps have the outcome. INVALID_STATE: the plan is refused, has
 * no changes, or was applied before. */
CORRAL_API int corral_plan_apply(struct corral *client,
                                 struct corral_plan *plan, corral_plan_fn *done,
                                 void *arg);
/* Returns the plan's code, or what the call returned. */
CORRAL_API int corral_plan_apply_wait(struct corral *client,
                                      struct corral_plan *plan);
CORRAL_API void corral_plan_free(struct corral_plan *plan); /* NULL is fine */

/* ---- functions that read options: as in corral.h ------------------------- */

CORRAL_API int corral_compare_sized(struct corral *client, const char *path,
                                    const struct corral_diff_options *options,
                                    corral_diff_fn *done, void *arg,
                                    size_t size);
CORRAL_API int
corral_compare_wait_sized(struct corral *client, const char *path,
                          const struct corral_diff_options *options,
                          struct corral_diff **diff, size_t size);
CORRAL_API int corral_plan_make_sized(struct corral *client, const char *path,
                                      const struct corral_plan_options *options,
                                      corral_plan_fn *done, void *arg,
                                      size_t size);
CORRAL_API int
corral_plan_make_wait_sized(struct corral *client, const char *path,
                            const struct corral_plan_options *options,
                            struct corral_plan **plan, size_t size);

#ifndef CORRAL_NO_INLINE
CORRAL_SIZED int corral_compare(struct corral *client, const char *path,
                                const struct corral_diff_options *options,
                                corral_diff_fn *done, void *arg)
{
    return corral_compare_sized(client, path, options, done, arg,
                                sizeof(*options));
}

CORRAL_SIZED int corral_compare_wait(struct corral *client, const char *path,
                                     const struct corral_diff_options *options,
                                     struct corral_diff **diff)
{
    return corral_compare_wait_sized(client, path, options, diff,
                                     sizeof(*options));
}

CORRAL_SIZED int corral_plan_make(struct corral *client, const char *path,
                                  const struct corral_plan_options *options,
                                  corral_plan_fn *done, void *arg)
{
    return corral_plan_make_sized(client, path, options, done, arg,
                                  sizeof(*options));
}

CORRAL_SIZED int
corral_plan_make_wait(struct corral *client, const char *path,
                      const struct corral_plan_options *options,
                      struct corral_plan **plan)
{
    return corral_plan_make_wait_sized(client, path, options, plan,
                                       sizeof(*options));
}
#endif

#ifdef __cplusplus
}
#endif

#endif
