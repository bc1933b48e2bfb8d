/* A reference model of the reconfig and members requests. It works on a
 * structured description of a request, and shares no code with the validation
 * in replica/ensemble/members_change.c. */
#ifndef CORRAL_TESTS_SIM_MEMBERS_MODEL_H
#define CORRAL_TESTS_SIM_MEMBERS_MODEL_H

#include "proto/client.h"
#include "proto/members.h"
#include "tests/sim/sim.h"

/* A member list that can be edited. It is sorted by server number. */
struct draft {
    struct member items[MEMBERS_MAX];
    size_t count;
};

enum change_form {
    FORM_COMPLETE,    /* reconfig with a complete list */
    FORM_INCREMENTAL, /* reconfig with joining and leaving servers */
    FORM_ADD,         /* this and the following are actions of members */
    FORM_REMOVE,
    FORM_REPLACE,
    FORM_LEAD,
    FORM_UPGRADE,
    FORM_UNKNOWN, /* an action that does not exist */
};

struct change_spec {
    enum change_form form;
    struct member_list joining; /* the server lines of the request */
    struct member_list leaving; /* the server numbers in the request */
    int64_t version;            /* the required version, or -1 */
    bool authorized;
    /* The error that a deliberate defect in the text must cause, or ZK_OK. */
    enum zk_code defect;
};

/* The errors that apply to a request. It must be rejected if there is any. */
struct change_errors {
    enum zk_code codes[8];
    size_t count;
};

static inline struct member_list draft_list(const struct draft *draft)
{
    return (struct member_list){draft->items, draft->count};
}

static inline bool form_is_reconfig(enum change_form form)
{
    return form == FORM_COMPLETE || form == FORM_INCREMENTAL;
}

void draft_init(struct draft *draft, const struct member_list *list);
/* Inserts the member, or replaces the member with the same number. */
void draft_put(struct draft *draft, struct member member);
void draft_remove(struct draft *draft, uint64_t id);

/* Returns true if both lists have the same numbers, weights and groups. */
bool members_model_equal(const struct member_list *a,
                         const struct member_list *b);
/* The same, but ignores observers. */
bool members_model_same_voters(const struct member_list *a,
                               const struct member_list *b);
/* Returns true if the server must behave as a standalone server. */
bool members_model_is_standalone(const struct sim_options *options,
                                 const struct member_list *members);
/* Applies a request to the members `base`, whose version is `version`, or -1 if
 * the version is unknown. The result ignores which servers are reachable. */
struct change_errors members_model_apply(const struct sim_options *options,
                                         const struct change_spec *spec,
                                         const struct member_list *base,
                                         int64_t version, struct draft *next);

/* Appends the text after "server.N=". */
void members_model_print_address(const struct member *member, struct buf *out);
/* Appends a line for each server, each followed by the separator. */
void members_model_print_servers(const struct member_list *list,
                                 const char *separator, struct buf *out);
/* Appends the group and weight lines, each followed by a comma. */
void members_model_print_groups(const struct member_list *list,
                                struct buf *out);

#endif
