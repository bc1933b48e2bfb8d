/* Tracks every record of members that was ever proposed, and the quorums that
 * each record requires. */
#include "base/check.h"
#include "base/mem.h"
#include "tests/sim/checker_internal.h"

void checker_founded(struct checker *c, const struct member *members,
                     size_t count)
{
    struct member *copy = ARENA_NEW(c->rolls_arena, struct member, count);

    memcpy(copy, members, count * sizeof(*members));
    c->rolls_count = 0;
    c->rolls = mem_grow(c->rolls, &c->rolls_capacity, 1, sizeof(c->rolls[0]));
    c->rolls[c->rolls_count++] =
        (struct roll){.members.now = {.items = copy, .count = count}};
}

void checker_members_finish(struct checker *c)
{
    mem_free(c->rolls);
    arena_destroy(c->rolls_arena);
}

void checker_is(struct checker *c, unsigned server, uint64_t number,
                uint64_t data_id)
{
    c->servers[server].identity = (struct identity){number, data_id};
}

void checker_members_proposed(struct checker *c, zxid_t zxid,
                              struct slice payload)
{
    struct roll roll = {.zxid = zxid};

    if (!members_payload_has_record(payload)) {
        return;
    }
    if (members_decode(payload, c->rolls_arena, &roll.members) != 0) {
        sim_fail(c->sim, "Integrity: 0x%llx is no record of members",
                 (unsigned long long)zxid);
        return;
    }
    c->rolls = mem_grow(c->rolls, &c->rolls_capacity, c->rolls_count + 1,
                        sizeof(c->rolls[0]));
    c->rolls[c->rolls_count++] = roll;
}

/* The latest record in this history, or else the members of the files. */
static const struct roll *last_roll(const struct checker *c,
                                    const struct runs *runs, zxid_t upto)
{
    const struct roll *last = &c->rolls[0];

    for (size_t i = 1; i < c->rolls_count; i++) {
        const struct roll *roll = &c->rolls[i];

        if (roll->zxid > last->zxid && roll->zxid <= upto &&
            checker_has(c, runs, roll->zxid)) {
            last = roll;
        }
    }
    return last;
}

const struct members *checker_members(const struct checker *c)
{
    return &last_roll(c, &c->committed, runs_last(&c->committed))->members;
}

zxid_t checker_members_zxid(const struct checker *c)
{
    return last_roll(c, &c->committed, runs_last(&c->committed))->zxid;
}

const struct members *checker_members_at(const struct checker *c, zxid_t zxid,
                                         zxid_t *record)
{
    const struct roll *roll = last_roll(c, &c->committed, zxid);

    *record = roll->zxid;
    return &roll->members;
}

zxid_t checker_dynamic_zxid(const struct checker *c, zxid_t zxid)
{
    const struct roll *roll = last_roll(c, &c->committed, zxid);

    return roll->members.is_static ? 0 : roll->zxid;
}

static bool is_of(const struct identity *identity, const struct member *member)
{
    return member->id == identity->number &&
           (member->data == 0 || member->data == identity->data_id);
}

bool checker_names(const struct checker *c, uint64_t number, uint64_t data_id)
{
    struct identity identity = {number, data_id};
    zxid_t from = checker_members_zxid(c);

    for (size_t i = 0; i < c->rolls_count; i++) {
        const struct roll *roll = &c->rolls[i];
        const struct member *now = members_find(&roll->members.now, number);
        const struct member *old = members_find(&roll->members.old, number);

        if (roll->zxid >= from && ((now != NULL && is_of(&identity, now)) ||
                                   (old != NULL && is_of(&identity, old)))) {
            return true;
        }
    }
    return false;
}

const struct members *checker_rule(const struct checker *c, unsigned server,
                                   zxid_t upto)
{
    return &last_roll(c, &c->servers[server].asked, upto)->members;
}

const struct members *checker_record_of(const struct checker *c,
                                        unsigned server)
{
    const struct members *members =
        checker_rule(c, server, runs_last(&c->servers[server].asked));

    return members == &c->rolls[0].members ? NULL : members;
}

static bool had_disk_of(const struct server *s, const struct member *member)
{
    for (size_t i = 0; i < s->lost_count; i++) {
        if (is_of(&s->lost[i].identity, member)) {
            return true;
        }
    }
    return false;
}

static bool member_has(const struct checker *c, const struct member *member,
                       checker_has_it has, const void *context)
{
    for (unsigned id = 1; id <= c->servers_count; id++) {
        const struct server *s = &c->servers[id];

        if ((is_of(&s->identity, member) && has(context, id, false)) ||
            (had_disk_of(s, member) && has(context, id, true))) {
            return true;
        }
    }
    return false;
}

static bool list_holds(const struct checker *c, const struct member_list *list,
                       checker_has_it has, const void *context)
{
    unsigned groups = 0, held = 0;

    for (size_t i = 0; i < list->count; i++) {
        uint32_t group = list->items[i].group;
        uint64_t total = 0, sum = 0;
        bool first = true;

        for (size_t k = 0; k < i; k++) {
            first &= list->items[k].group != group;
        }
        for (size_t k = i; k < list->count && first; k++) {
            const struct member *member = &list->items[k];

            if (member->group == group && member->weight > 0) {
                total += member->weight;
                sum += member_has(c, member, has, context) ? member->weight : 0;
            }
        }
        groups += total > 0;
        held += sum * 2 > total;
    }
    return held * 2 > groups;
}

bool checker_members_have(const struct checker *c,
                          const struct members *members, checker_has_it has,
                          const void *context)
{
    /* The oracle is used only with two voters that never change. */
    if (c->oracle != 0 &&
        (has(context, c->oracle, false) || has(context, c->oracle, true))) {
        return true;
    }
    return list_holds(c, &members->now, has, context) &&
           (!members_are_joint(members) ||
            list_holds(c, &members->old, has, context));
}

bool checker_quorum_has(const struct checker *c, unsigned server,
                        checker_has_it has, const void *context)
{
    return checker_members_have(
        c, checker_rule(c, server, runs_last(&c->servers[server].asked)), has,
        context);
}

static bool is_in_a_log(const struct checker *c, zxid_t zxid)
{
    for (unsigned id = 1; id <= c->servers_count; id++) {
        if (runs_has(&c->servers[id].asked, zxid)) {
            return true;
        }
    }
    return false;
}

bool checker_each_has(const struct checker *c, checker_has_it has,
                      const void *context)
{
    zxid_t from = checker_members_zxid(c);

    for (size_t i = 0; i < c->rolls_count; i++) {
        zxid_t zxid = c->rolls[i].zxid;

        if ((zxid == from || (zxid > from && is_in_a_log(c, zxid))) &&
            !checker_members_have(c, &c->rolls[i].members, has, context)) {
            return false;
        }
    }
    return true;
}

bool checker_votes(const struct checker *c, unsigned server)
{
    const struct members *members =
        checker_rule(c, server, runs_last(&c->servers[server].asked));
    const struct identity *identity = &c->servers[server].identity;
    const struct member *now = members_find(&members->now, identity->number);
    const struct member *old = members_find(&members->old, identity->number);

    return (now != NULL && now->weight > 0 && is_of(identity, now)) ||
           (old != NULL && old->weight > 0 && is_of(identity, old));
}
