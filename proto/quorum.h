/* Decides whether a set of servers forms a quorum. A quorum holds more than
 * half of the voting weight. With hierarchical quorums (group.N), it holds more
 * than half of the weight in more than half of the groups.
 *
 * Quorums of two different member lists do not necessarily overlap. During a
 * membership change, a set must therefore be a quorum of both the old and the
 * new list (joint consensus, see docs/internals/zab.md#members). */
#ifndef CORRAL_PROTO_QUORUM_H
#define CORRAL_PROTO_QUORUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/members.h"
#include "proto/zxid.h"

/* The voting weights and groups of one member list. Bitmasks and arrays are
 * indexed by member index. */
struct quorum_votes {
    /* Members with a nonzero weight. If no bit is set, the list is not in
     * use. */
    uint64_t voters;
    /* Voters whose votes are ignored because they do not have the data
     * directory (data ID) that the member list names. */
    uint64_t absent;
    uint32_t weights[MEMBERS_MAX];
    uint8_t groups[MEMBERS_MAX]; /* Group of each member, numbered from 0. */
    size_t groups_count;
    bool plain; /* True if there is only one group and every weight is 1. */
};

struct quorum {
    struct quorum_votes now;
    /* The previous member list. Used only during a membership change. */
    struct quorum_votes old;
    /* True if the quorum oracle allows one of two voters to act as a quorum. */
    bool one_of_two;
};

/* Returns the number that quorum_add() needs for the group of a list's member,
 * which is the index of the group's first member. */
uint32_t quorum_group_number(const struct member_list *list, size_t index);
/* Adds a member to the list. The index must be less than MEMBERS_MAX. A member
 * with weight 0 is an observer and is ignored. */
void quorum_add(struct quorum_votes *votes, size_t index, uint32_t weight,
                uint32_t group);
/* Ignores the vote of a member whose data ID differs from the one in the member
 * list. Its weight still counts towards the total. */
void quorum_exclude_voter(struct quorum_votes *votes, size_t index);

/* Returns the bitmask of the voters in the old or new member list, except for
 * voters excluded by quorum_exclude_voter(). */
uint64_t quorum_voters(const struct quorum *quorum);
/* Returns true if the given members (one bit per member index) form a
 * quorum. */
bool quorum_reached(const struct quorum *quorum, uint64_t members);
/* Works like quorum_reached() for a single list of at most MEMBERS_MAX servers.
 * `members` has one bit per list index. */
bool quorum_reached_in_list(const struct member_list *list, uint64_t members);
/* Returns how many of the given members can fail, whichever they are, while the
 * remaining members still form a quorum. Does not rely on the quorum oracle,
 * whose answer after a failure is unknown. */
unsigned quorum_tolerated_failures(const struct quorum *quorum,
                                   uint64_t members);
/* Returns the highest zxid that a quorum has acknowledged, or 0 if there is
 * none. The acked array is indexed by member index, and the entries of
 * observers are ignored. */
zxid_t quorum_highest_acked(const struct quorum *quorum, const zxid_t *acked);

#endif
