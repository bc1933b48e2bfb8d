/* Implements weighted and hierarchical quorums. See quorum.h for the rules. */
#include "zab/quorum.h"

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
