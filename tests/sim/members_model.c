/* Predicts the result of a request to change the membership. */
#include "tests/sim/members_model.h"

#include <string.h>

#include "base/check.h"

void draft_init(struct draft *draft, const struct member_list *list)
{
    draft->count = list->count;
    for (size_t i = 0; i < list->count; i++) {
        draft->items[i] = list->items[i];
    }
}

void draft_put(struct draft *draft, struct member member)
{
    size_t at = 0;

    while (at < draft->count && draft->items[at].id < member.id) {
        at++;
    }
    if (at == draft->count || draft->items[at].id != member.id) {
        memmove(&draft->items[at + 1], &draft->items[at],
                (draft->count - at) * sizeof(member));
        draft->count++;
    }
    draft->items[at] = member;
}

void draft_remove(struct draft *draft, uint64_t id)
{
    size_t kept = 0;

    for (size_t i = 0; i < draft->count; i++) {
        if (draft->items[i].id != id) {
            draft->items[kept++] = draft->items[i];
        }
    }
    draft->count = kept;
}

bool members_model_equal(const struct member_list *a,
                         const struct member_list *b)
{
    for (size_t i = 0; i < a->count && i < b->count; i++) {
        if (a->items[i].id != b->items[i].id ||
            a->items[i].weight != b->items[i].weight ||
            a->items[i].group != b->items[i].group) {
            return false;
        }
    }
    return a->count == b->count;
}

static struct member_list copy_voters(const struct member_list *list,
                                      struct draft *voters)
{
    voters->count = 0;
    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].weight > 0) {
            draft_put(voters, list->items[i]);
        }
    }
    return draft_list(voters);
}

bool members_model_same_voters(const struct member_list *a,
                               const struct member_list *b)
{
    struct draft first, second;
    const struct member_list x = copy_voters(a, &first);
    const struct member_list y = copy_voters(b, &second);

    return members_model_equal(&x, &y);
}

bool members_model_is_standalone(const struct sim_options *options,
                                 const struct member_list *members)
{
    return members->count == 1 &&
           (!options->reconfig || options->standalone_enabled);
}

/* ---- requests */

static void reject_if(struct change_errors *errors, bool condition,
                      enum zk_code code)
{
    for (size_t i = 0; i < errors->count; i++) {
        condition = condition && errors->codes[i] != code;
    }
    if (condition) {
        CHECK(errors->count < sizeof(errors->codes) / sizeof(errors->codes[0]));
        errors->codes[errors->count++] = code;
    }
}

static bool has_groups(const struct member_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].group != 0) {
            return true;
        }
    }
    return false;
}

static void apply_server_lines(const struct sim_options *options,
                               const struct change_spec *spec,
                               const struct member_list *base,
                               struct draft *next, struct change_errors *errors)
{
    for (size_t i = 0; i < spec->joining.count; i++) {
        struct member member = spec->joining.items[i];
        const struct member *before = members_find(base, member.id);

        reject_if(errors, spec->form == FORM_REPLACE && before == NULL,
                  ZK_NO_NODE);
        if (spec->form != FORM_COMPLETE) {
            /* A server line contains only the role. */
            member.weight = member.weight > 0;
            member.group = 0;
        }
        if (!form_is_reconfig(spec->form) && before != NULL) {
            member.group = before->group;
            if ((member.weight > 0 && before->weight > 0) ||
                members_model_is_standalone(options, base)) {
                member.weight = before->weight;
            }
        }
        draft_put(next, member);
    }
}

static void apply_server_numbers(const struct change_spec *spec,
                                 const struct member_list *base,
                                 struct draft *next,
                                 struct change_errors *errors)
{
    for (size_t i = 0; i < spec->leaving.count; i++) {
        uint64_t id = spec->leaving.items[i].id;
        const struct member *before = members_find(base, id);

        reject_if(errors, spec->form != FORM_INCREMENTAL && before == NULL,
                  ZK_NO_NODE);
        if (spec->form == FORM_LEAD) {
            reject_if(errors, before != NULL && before->weight == 0,
                      ZK_BAD_ARGUMENTS);
        } else {
            draft_remove(next, id);
        }
    }
}

static void check_voters(const struct sim_options *options,
                         const struct change_spec *spec,
                         const struct member_list *next,
                         struct change_errors *errors)
{
    bool needs_two =
        form_is_reconfig(spec->form) && options->standalone_enabled;
    size_t voters = 0;

    for (size_t i = 0; i < next->count; i++) {
        const struct member *member = &next->items[i];

        voters += member->weight > 0;
        reject_if(errors,
                  member->weight > 0 && member->group == 0 && has_groups(next),
                  ZK_BAD_ARGUMENTS);
    }
    reject_if(errors, voters < (needs_two ? 2U : 1U), ZK_BAD_ARGUMENTS);
}

struct change_errors members_model_apply(const struct sim_options *options,
                                         const struct change_spec *spec,
                                         const struct member_list *base,
                                         int64_t version, struct draft *next)
{
    struct change_errors errors = {.count = 0};
    bool reconfig = form_is_reconfig(spec->form);
    struct member_list result;

    draft_init(next, base);
    if (spec->form == FORM_COMPLETE) {
        next->count = 0;
    }
    apply_server_numbers(spec, base, next, &errors);
    apply_server_lines(options, spec, base, next, &errors);
    result = draft_list(next);
    check_voters(options, spec, &result, &errors);
    reject_if(&errors, !spec->authorized, ZK_NO_AUTH);
    reject_if(&errors, reconfig && !options->reconfig, ZK_RECONFIG_DISABLED);
    reject_if(&errors,
              reconfig && options->standalone_enabled && base->count == 1,
              ZK_UNIMPLEMENTED);
    reject_if(&errors,
              spec->version != -1 && version != -1 && spec->version != version,
              ZK_BAD_VERSION);
    reject_if(&errors,
              spec->form == FORM_UNKNOWN ||
                  (spec->form == FORM_INCREMENTAL && has_groups(base)),
              ZK_BAD_ARGUMENTS);
    reject_if(&errors, spec->defect != ZK_OK, spec->defect);
    return errors;
}

/* ---- text */

void members_model_print_address(const struct member *member, struct buf *out)
{
    buf_printf(out, "10.0.1.%u:2888:3888:%s;0.0.0.0:2181", (unsigned)member->id,
               member->weight > 0 ? "participant" : "observer");
}

void members_model_print_servers(const struct member_list *list,
                                 const char *separator, struct buf *out)
{
    for (size_t i = 0; i < list->count; i++) {
        buf_printf(out, "server.%u=", (unsigned)list->items[i].id);
        members_model_print_address(&list->items[i], out);
        buf_append_text(out, separator);
    }
}

void members_model_print_groups(const struct member_list *list, struct buf *out)
{
    uint32_t last = 0;

    for (size_t i = 0; i < list->count; i++) {
        last = list->items[i].group > last ? list->items[i].group : last;
    }
    for (uint32_t group = 1; group <= last; group++) {
        size_t found = 0;

        for (size_t i = 0; i < list->count; i++) {
            if (list->items[i].group != group) {
                continue;
            }
            if (found++ == 0) {
                buf_printf(out, "group.%u=%u", group,
                           (unsigned)list->items[i].id);
            } else {
                buf_printf(out, ":%u", (unsigned)list->items[i].id);
            }
        }
        buf_append_text(out, found > 0 ? "," : "");
    }
    for (size_t i = 0; i < list->count && last > 0; i++) {
        buf_printf(out, "weight.%u=%u,", (unsigned)list->items[i].id,
                   list->items[i].weight);
    }
}
