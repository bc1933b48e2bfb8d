/* Implements weighted and hierarchical quorums. See quorum.h for the rules. */
#include "proto/quorum.h"

#include "base/check.h"

void quorum_add(struct quorum_votes *votes, size_t index, uint32_t weight,
                uint32_t group)
{
    CHECK(index < MEMBERS_MAX);
    CHECK(group < MEMBERS_MAX);
    if (weight == 0) {
        return;
    }
    if (votes->voters == 0) {
        votes->plain = true;
    }
    votes->voters |= UINT64_C(1) << index;
    votes->weights[index] = weight;
    votes->groups[index] = (uint8_t)group;
    votes->plain = votes->plain && weight == 1 && group == 0;
    if (votes->groups_count <= group) {
        votes->groups_count = group + 1;
    }
}

void quorum_exclude_voter(struct quorum_votes *votes, size_t index)
{
    votes->absent |= votes->voters & UINT64_C(1) << index;
}

uint64_t quorum_voters(const struct quorum *quorum)
{
    return (quorum->now.voters & ~quorum->now.absent) |
           (quorum->old.voters & ~quorum->old.absent);
}

/* Returns true if the members hold a majority of the weight in a majority of
 * the groups. As in ZooKeeper, groups with a total weight of zero are
 * ignored. */
static bool has_majority_of_groups(const struct quorum_votes *votes,
                                   uint64_t members)
{
    uint64_t total[MEMBERS_MAX] = {0}, have[MEMBERS_MAX] = {0};
    int groups = 0, held = 0;

    for (uint64_t left = votes->voters; left != 0; left &= left - 1) {
        int i = __builtin_ctzll(left);

        total[votes->groups[i]] += votes->weights[i];
        have[votes->groups[i]] +=
            (members >> i & 1) != 0 ? votes->weights[i] : 0;
    }
    for (size_t i = 0; i < votes->groups_count; i++) {
        groups += total[i] > 0;
        held += have[i] * 2 > total[i];
    }
    return held * 2 > groups;
}

static bool is_quorum_of_list(const struct quorum_votes *votes,
                              uint64_t members, bool one_of_two)
{
    int count;

    members &= votes->voters & ~votes->absent;
    if (!votes->plain) {
        return has_majority_of_groups(votes, members);
    }
    count = __builtin_popcountll(members);
    return count * 2 + one_of_two > __builtin_popcountll(votes->voters);
}

bool quorum_reached(const struct quorum *quorum, uint64_t members)
{
    return is_quorum_of_list(&quorum->now, members, quorum->one_of_two) &&
           (quorum->old.voters == 0 ||
            is_quorum_of_list(&quorum->old, members, quorum->one_of_two));
}

/* Returns the smallest number of failures after which the members hold at most
 * half of the group's weight. In the worst case, the heaviest members fail. */
static unsigned failures_to_lose_group(const struct quorum_votes *votes,
                                       size_t group, uint64_t members)
{
    for (unsigned failures = 0;; failures++) {
        uint64_t total = 0, have = 0;
        int heaviest = -1;

        for (uint64_t left = votes->voters; left != 0; left &= left - 1) {
            int i = __builtin_ctzll(left);

            if (votes->groups[i] != group) {
                continue;
            }
            total += votes->weights[i];
            if ((members >> i & 1) != 0) {
                have += votes->weights[i];
                if (heaviest < 0 ||
                    votes->weights[i] > votes->weights[heaviest]) {
                    heaviest = i;
                }
            }
        }
        if (heaviest < 0 || have * 2 <= total) {
            return failures;
        }
        members &= ~(UINT64_C(1) << heaviest);
    }
}

/* Returns the smallest number of failures after which the members are no quorum
 * of the list. In the worst case, the weakest groups are lost first. */
static unsigned failures_to_lose_list(const struct quorum_votes *votes,
                                      uint64_t members)
{
    unsigned groups_by_cost[MEMBERS_MAX + 1] = {0};
    unsigned failures = 0, groups_to_lose;
    uint64_t groups = 0;

    for (uint64_t left = votes->voters; left != 0; left &= left - 1) {
        groups |= UINT64_C(1) << votes->groups[__builtin_ctzll(left)];
    }
    for (uint64_t left = groups; left != 0; left &= left - 1) {
        groups_by_cost[failures_to_lose_group(
            votes, (size_t)__builtin_ctzll(left), members & ~votes->absent)]++;
    }
    groups_to_lose = ((unsigned)__builtin_popcountll(groups) + 1) / 2;
    for (unsigned cost = 0; groups_to_lose > 0; cost++) {
        for (; groups_by_cost[cost] > 0 && groups_to_lose > 0;
             groups_by_cost[cost]--, groups_to_lose--) {
            failures += cost;
        }
    }
    return failures;
}

unsigned quorum_tolerated_failures(const struct quorum *quorum,
                                   uint64_t members)
{
    unsigned failures = failures_to_lose_list(&quorum->now, members);

    if (quorum->old.voters != 0) {
        unsigned old = failures_to_lose_list(&quorum->old, members);

        failures = old < failures ? old : failures;
    }
    return failures > 0 ? failures - 1 : 0;
}

/* Returns the highest zxid that a quorum has acknowledged. The quadratic search
 * is fast enough because there are few voters. */
zxid_t quorum_highest_acked(const struct quorum *quorum, const zxid_t *acked)
{
    uint64_t voters = quorum_voters(quorum);
    zxid_t best = 0;

    for (uint64_t left = voters; left != 0; left &= left - 1) {
        zxid_t zxid = acked[__builtin_ctzll(left)];
        uint64_t have = 0;

        if (zxid <= best) {
            continue;
        }
        for (uint64_t others = voters; others != 0; others &= others - 1) {
            if (acked[__builtin_ctzll(others)] >= zxid) {
                have |= others & -others;
            }
        }
        if (quorum_reached(quorum, have)) {
            best = zxid;
        }
    }
    return best;
}

uint32_t quorum_group_number(const struct member_list *list, size_t index)
{
    uint32_t first = 0;

    while (list->items[first].group != list->items[index].group) {
        first++;
    }
    return first;
}

bool quorum_reached_in_list(const struct member_list *list, uint64_t members)
{
    struct quorum quorum = {0};

    for (size_t i = 0; i < list->count; i++) {
        quorum_add(&quorum.now, i, list->items[i].weight,
                   quorum_group_number(list, i));
    }
    return quorum_reached(&quorum, members);
}
