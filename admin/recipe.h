/* Reports which recipe uses a path and who takes part in it, for the CLI and
 * the HTTP gateway. It recognizes the layouts of libcorral, kazoo and Curator.
 * docs/internals/recipes.md lists the evidence for each recipe. */
#ifndef CORRAL_ADMIN_RECIPE_H
#define CORRAL_ADMIN_RECIPE_H

#include <corral/corral.h>

#include "admin/session_list.h"
#include "base/buf.h"

enum recipe_kind {
    RECIPE_KIND_LOCK = 1,
    RECIPE_KIND_ELECTION = 2,
    RECIPE_KIND_SEMAPHORE = 4,
    RECIPE_KIND_QUEUE = 8,
    RECIPE_KIND_BARRIER = 16,
    RECIPE_KIND_GROUP = 32
};

enum participant_state {
    PARTICIPANT_HOLDING,
    PARTICIPANT_LEADING,
    PARTICIPANT_WAITING,
    PARTICIPANT_RUNNING, /* processes a queue item, or has passed a barrier */
    PARTICIPANT_MEMBER,
    PARTICIPANT_UNKNOWN /* the layout is ambiguous */
};

struct participant {
    const char *name;
    /* The znode's path and, if the client may read them, its data and stat. */
    const struct corral_result *node;
    enum participant_state state;
};

/* The value of a number that the layout lacks or the client may not read. */
enum { RECIPE_UNKNOWN = -1 };

struct recipe_report {
    /* The mask of the recipes that can have created the znodes. It has several
     * bits if the layout is ambiguous, and none if no recipe is in use. */
    unsigned kinds;
    struct buf summary; /* one or more sentences for the user */
    /* Begins with the holders and waiters of a lock, election or semaphore, in
     * the order of corral_claim_line(). All of these contenders are listed. */
    struct participant *participants;
    size_t participants_count, contenders_count;
    size_t unlisted; /* the number of further members and running items */
    int64_t leases;  /* the limit of a semaphore */
    int64_t waiting, running, failed; /* the numbers of a queue's items */
    /* The names of the first failed items, and their paths and stats in
     * `parts`. May be NULL. */
    const struct corral_result *failed_items;
    struct recipe_znodes *znodes; /* owns the results */
};

/* The callback must free report, which is NULL unless code is OK. */
typedef void recipe_report_fn(void *arg, int code,
                              struct recipe_report *report);

/* Examines path, which need not exist. The znodes are read with several
 * requests, so the report of a busy recipe is not an atomic snapshot. */
int recipe_inspect(struct corral *client, const char *path,
                   recipe_report_fn *done, void *arg);
int recipe_inspect_wait(struct corral *client, const char *path,
                        struct recipe_report **report);
/* Accepts NULL. */
void recipe_report_free(struct recipe_report *report);

static inline bool participant_holds(const struct participant *participant)
{
    return participant->state == PARTICIPANT_HOLDING ||
           participant->state == PARTICIPANT_LEADING;
}

/* Returns the name of a single kind, such as "lock". */
const char *recipe_kind_name(enum recipe_kind kind);
const char *participant_state_name(enum participant_state state);

/* ---- recipe_json.c ---- */

/* Returns the age of a znode, or SESSION_UNKNOWN if the client may not read
 * it. */
int64_t recipe_node_age_ms(const struct corral_result *node);
/* Returns the participant's session, or NULL if sessions is NULL or lacks the
 * session. */
const struct listed_session *
participant_find_session(const struct participant *participant,
                         const struct session_list *sessions);
/* These functions write fields to the current JSON object. sessions may be
 * NULL. The first function omits the participant's name and state. */
void participant_write_json(const struct participant *participant,
                            const struct session_list *sessions,
                            struct json *json);
void recipe_report_write_json(const struct recipe_report *report,
                              const struct session_list *sessions,
                              struct json *json);

#endif
