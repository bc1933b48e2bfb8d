/* Compares a subtree at two points in its history, and builds and applies plans
 * that restore an earlier state (undo, revert and undelete). See
 * docs/operate/history.md for details.
 *
 * The rules for threads and completion in corral.h apply. Ownership differs,
 * however: a callback owns the diff or plan that it receives, and must free
 * it. */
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
    int depth; /* how deep to compare, as in a CORRAL_HISTORY_STATE query */
    int flags; /* 0 or CORRAL_HISTORY_EXACT_ACLS */
    size_t bytes_max; /* the memory limit for the result (default 256 MB) */
    /* An optional callback that is polled between pages with the call's arg. If
     * it returns true, the operation fails with CORRAL_CLOSING. Leave it NULL
     * for the _wait functions. */
    bool (*cancelled)(void *arg);
};

/* Flags that describe how a znode differs between two points in time. */
enum corral_differs {
    CORRAL_DIFFERS_CREATED = 1,
    CORRAL_DIFFERS_DELETED = 2,
    CORRAL_DIFFERS_REPLACED = 4, /* the znode was deleted and re-created */
    CORRAL_DIFFERS_DATA = 8,
    CORRAL_DIFFERS_ACL = 16,
    /* The data was written between the two points in time, but one of the
     * values was redacted or lost, so they cannot be compared. */
    CORRAL_DIFFERS_DATA_UNKNOWN = 32,
    /* The ACL was set between the two points in time, but cannot be compared
     * because the password hashes are hidden. */
    CORRAL_DIFFERS_ACL_UNKNOWN = 64,
    /* The client may not read the znode, so its descendants are skipped. */
    CORRAL_DIFFERS_UNREADABLE = 128
};

struct corral_difference {
    const char *path;
    int differs; /* a mask of enum corral_differs */
    /* The znode at each point in time, or NULL if it did not exist then. */
    const struct corral_entry *from, *to;
};

/* The result of a comparison. code is any code of struct corral_page, or
 * MARSHALLING_ERROR if the result would exceed bytes_max. NO_NODE means that
 * the znode existed at neither point in time. */
struct corral_diff {
    int code;
    int notes; /* a mask of enum corral_page_note */
    const char *reason;
    /* The zxids that the two points in time resolved to. */
    int64_t from_zxid, to_zxid;
    const struct corral_difference *items; /* parents precede their children */
    size_t count;
    const struct corral_chapter *chapters; /* set if code is HISTORY_UNKNOWN */
    size_t chapters_count;
};

/* Receives a diff, which the callback must free with corral_diff_free(). */
typedef void corral_diff_fn(void *arg, struct corral_diff *diff);

/* Compares the subtree at path, down to options->depth, at two points in time.
 * Returns the same codes as corral_get(). */
CORRAL_SIZED int corral_compare(struct corral *client, const char *path,
                                const struct corral_diff_options *options,
                                corral_diff_fn *done, void *arg);

/* Like corral_compare(), but waits for the diff and returns its code. The
 * caller must free *diff with corral_diff_free(). If the comparison cannot be
 * started, returns that error and sets *diff to NULL. */
CORRAL_SIZED int corral_compare_wait(struct corral *client, const char *path,
                                     const struct corral_diff_options *options,
                                     struct corral_diff **diff);

/* Frees a diff and all of its entries. Accepts NULL. */
CORRAL_API void corral_diff_free(struct corral_diff *diff);

/* ---- plans --------------------------------------------------------------- */

enum corral_plan_kind {
    /* Reverses the changes that the transaction `at` made to the path and its
     * descendants. moment must be CORRAL_AT_ZXID. Znodes that have changed
     * since that transaction are left unchanged, and so are znodes that were
     * re-created with the same data and then deleted without their parent. */
    CORRAL_PLAN_UNDO = 1,
    /* Restores the path to its state at the given point in time. Fails with
     * NO_NODE if the znode did not exist then. */
    CORRAL_PLAN_REVERT,
    /* Re-creates the missing znodes that existed at the given point in time,
     * and changes no other znodes. Skips sequential znodes, such as queue
     * items, that were restored and then deleted without their parent.
     *
     * CORRAL_AT_NOW has a special meaning here: it selects the state just
     * before the most recent deletion of the path. To cover a whole recursive
     * delete, the plan also includes the preceding deletions in the subtree
     * that were at most 5 seconds apart. For an administrator, they must also
     * come from the same session. The search skips finished queue items, and,
     * if one transaction deleted the path together with descendants, all
     * deletions of single znodes. */
    CORRAL_PLAN_UNDELETE
};

struct corral_plan_options {
    enum corral_plan_kind kind;
    enum corral_moment moment;
    int64_t at;
    /* The zxid of the state to which the plan applies, or 0 for the current
     * state.
     *
     * Use this field to rebuild a plan that you no longer have in memory, for
     * example if one web request displays the plan and another applies it. Copy
     * the old plan's `base` to this field. For UNDO, keep the same `at`. For
     * REVERT and UNDELETE, use CORRAL_AT_ZXID and copy the old plan's `zxid` to
     * `at`. The new plan has the same steps, but is rejected if the affected
     * znodes have changed since `base`. */
    int64_t base;
    /* bytes_max and cancelled work as in struct corral_diff_options. */
    size_t bytes_max;
    bool (*cancelled)(void *arg);
    /* The depth of a REVERT or UNDELETE, as in a CORRAL_HISTORY_STATE query. */
    int depth;
    int unused;
    /* If not 0, existing znodes keep their current ACLs. */
    int keep_acls;
    /* If not 0, replaces the 5 seconds of CORRAL_PLAN_UNDELETE. */
    int pause_ms;
};

enum corral_action {
    CORRAL_STEP_CREATE,
    CORRAL_STEP_SET,
    CORRAL_STEP_DELETE,
    CORRAL_STEP_SET_ACL,
    CORRAL_STEP_STAYS /* the znode differs but is left unchanged */
};

/* Returns the name of an action ("create", "set", "delete", "set-acl" or
 * "stays") as a static string. */
CORRAL_API const char *corral_action_text(enum corral_action action);

/* Lists the explanations for a step as X(name, keyword, description).
 * Most values explain why a znode is left unchanged. However,
 * CORRAL_WHY_UNFINISHED describes a SET_ACL step, and CORRAL_WHY_PARENT
 * describes a CREATE step. CORRAL_WHY_COUNTER is never reported. */
#define CORRAL_WHY_MAP(X)                                                     \
    X(CORRAL_WHY_NONE, "", "")                                                \
    X(CORRAL_WHY_CHANGED, "changed", "the znode has changed since then")      \
    X(CORRAL_WHY_EPHEMERAL, "ephemeral",                                      \
      "ephemeral znodes cannot be restored")                                  \
    X(CORRAL_WHY_HELD, "held",                                                \
      "the znode is ephemeral and belongs to a session")                      \
    X(CORRAL_WHY_FORGOTTEN, "forgotten", "the old value was redacted")        \
    X(CORRAL_WHY_DATA_LOST, "data-lost",                                      \
      "the old value is in a corrupt history file")                           \
    X(CORRAL_WHY_ACL_MASKED, "acl-masked",                                    \
      "no permission to see the password hashes in the ACL")                  \
    X(CORRAL_WHY_UNREADABLE, "unreadable", "no permission to read the znode") \
    X(CORRAL_WHY_NO_PARENT, "no-parent",                                      \
      "the parent znode will not be restored")                                \
    X(CORRAL_WHY_CHILDREN, "children",                                        \
      "the znode has children that will not be deleted")                      \
    X(CORRAL_WHY_KIND, "kind",                                                \
      "the znode was re-created as a different kind, and keeps that kind")    \
    X(CORRAL_WHY_SYSTEM, "system", "/zookeeper is managed by the servers")    \
    X(CORRAL_WHY_PARENT, "parent",                                            \
      "missing parent, restored to its earlier state")                        \
    X(CORRAL_WHY_COUNTER, "counter",                                          \
      "the sequence counter restarts, so new sequential children may reuse "  \
      "old numbers")                                                          \
    X(CORRAL_WHY_UNFINISHED, "unfinished",                                    \
      "removes the temporary ACL entries of an interrupted restore")

enum corral_why {
#define X(name, word, text) name,
    CORRAL_WHY_MAP(X)
#undef X
};

/* Returns the keyword of an explanation, such as "changed", as a static
 * string. */
CORRAL_API const char *corral_why_word(enum corral_why why);

/* Returns the description of an explanation as a static string. */
CORRAL_API const char *corral_why_text(enum corral_why why);

/* One step of a plan. A znode may need several steps. */
struct corral_step {
    enum corral_action action;
    enum corral_why why;
    const char *path;
    /* The znode's earlier and current states, or NULL where it does not
     * exist. */
    const struct corral_entry *then, *now;
    int code;  /* set by corral_plan_apply() to OK or the step's error */
    bool done; /* true once corral_plan_apply() has applied the step */
};

/* The steps needed to restore an earlier state. code is any code of struct
 * corral_diff. NO_NODE can also mean that the requested transaction or deletion
 * was not found.
 *
 * corral_plan_make() tests the plan by sending the first multi request to the
 * leader as a dry run, which changes nothing. If the test fails, the plan is
 * rejected: it still lists the steps, but `code` and `reason` describe the
 * leader's error. A plan is also rejected, with MARSHALLING_ERROR, if a znode
 * does not fit in one multi. */
struct corral_plan {
    int code;
    int notes; /* a mask of enum corral_page_note */
    const char *reason;
    int64_t zxid; /* the zxid of the state to restore */
    int64_t base; /* the zxid of the state to which the steps apply */
    /* The change being reversed, which shows who made it and when. For UNDO,
     * this is one change of the transaction. For UNDELETE with CORRAL_AT_NOW,
     * it is the first deletion. Otherwise, it is NULL. */
    const struct corral_entry *cause;
    const struct corral_step *steps; /* parents precede their children */
    size_t steps_count;
    size_t changes;  /* the number of steps other than CORRAL_STEP_STAYS */
    int64_t applied; /* the zxid of the last applied multi, or 0 */
    const struct corral_chapter *chapters; /* set if code is HISTORY_UNKNOWN */
    size_t chapters_count;
};

typedef void corral_plan_fn(void *arg, struct corral_plan *plan);

/* Builds a plan without changing any znodes. The callback must free the plan
 * with corral_plan_free(). The plan's code is CORRAL_NO_AUTH if the client may
 * not read a znode, a value or an ACL that the plan needs. An UNDELETE plan
 * skips an existing znode that is unreadable, and gets that code only after it
 * has been applied. Returns the same codes as corral_get(). */
CORRAL_SIZED int corral_plan_make(struct corral *client, const char *path,
                                  const struct corral_plan_options *options,
                                  corral_plan_fn *done, void *arg);

/* Like corral_plan_make(), but waits for the plan and returns its code. The
 * caller must free *plan with corral_plan_free(). If planning cannot be
 * started, returns that error and sets *plan to NULL. */
CORRAL_SIZED int
corral_plan_make_wait(struct corral *client, const char *path,
                      const struct corral_plan_options *options,
                      struct corral_plan **plan);

/* Returns the number of multi requests needed to apply a plan. If the number is
 * 1, the plan is atomic. Otherwise, corral_plan_apply() may need more requests
 * than this number, because it splits any multi that the servers reject as too
 * large or too expensive. */
CORRAL_API size_t corral_plan_transactions(const struct corral_plan *plan);

/* Applies a plan in one or more multis. Each multi fails atomically if any
 * affected znode has been changed or re-created since the zxid plan->base. If a
 * multi other than the first fails, the plan is only partly applied. To finish,
 * make and apply a new plan for the same point in time.
 *
 * The plan must remain valid until done is called, at which point its `code`,
 * `reason`, `applied` and `steps` fields describe the outcome. Returns
 * INVALID_STATE if the plan was rejected, has no changes, or has already been
 * applied. */
CORRAL_API int corral_plan_apply(struct corral *client,
                                 struct corral_plan *plan, corral_plan_fn *done,
                                 void *arg);

/* Like corral_plan_apply(), but waits for the outcome. Returns the plan's code,
 * or the error that prevented the operation from starting. */
CORRAL_API int corral_plan_apply_wait(struct corral *client,
                                      struct corral_plan *plan);

/* Frees a plan and all of its steps. Accepts NULL. */
CORRAL_API void corral_plan_free(struct corral_plan *plan);

/* ---- functions that take the size of their options (see corral.h) -------- */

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
