/* Tests the quorum rules. */
#include <criterion/criterion.h>

#include "base/prng.h"
#include "proto/quorum.h"

static struct quorum of(unsigned voters, unsigned observers)
{
    struct quorum quorum;

    quorum = (struct quorum){0};
    for (unsigned i = 0; i < voters + observers; i++) {
        quorum_add(&quorum.now, i, i < voters ? 1 : 0, 0);
    }
    return quorum;
}

Test(zab_quorum, half_of_the_voters_is_not_a_quorum)
{
    struct quorum one = of(1, 0), four = of(4, 0), five = of(5, 0);

    cr_assert_not(quorum_reached(&one, 0));
    cr_assert(quorum_reached(&one, 1));
    cr_assert_not(quorum_reached(&four, 0x3));
    cr_assert(quorum_reached(&four, 0x7));
    cr_assert_not(quorum_reached(&five, 0x11));
    cr_assert(quorum_reached(&five, 0x15));
}

Test(zab_quorum, observers_do_not_count)
{
    struct quorum quorum = of(3, 4);
    zxid_t acked[7] = {5, 0, 0, 9, 9, 9, 9};

    cr_assert_not(quorum_reached(&quorum, 0x79));
    cr_assert(quorum_reached(&quorum, 0x03));
    cr_assert_eq(quorum_highest_acked(&quorum, acked), 0);
}

Test(zab_quorum, commit_point_is_the_highest_zxid_acked_by_a_quorum)
{
    struct quorum one = of(1, 0), three = of(3, 0), four = of(4, 0);
    zxid_t a1[1] = {7}, a3[3] = {7, 3, 5}, a4[4] = {9, 2, 4, 8};
    zxid_t same[3] = {4, 4, 1};

    cr_assert_eq(quorum_highest_acked(&one, a1), 7);
    cr_assert_eq(quorum_highest_acked(&three, a3), 5);
    cr_assert_eq(quorum_highest_acked(&four, a4), 4);
    cr_assert_eq(quorum_highest_acked(&three, same), 4);
}

Test(zab_quorum, quorum_is_a_majority_of_the_total_weight)
{
    struct quorum quorum;
    zxid_t acked[3] = {3, 8, 8};

    quorum = (struct quorum){0};
    quorum_add(&quorum.now, 0, 5, 0);
    quorum_add(&quorum.now, 1, 2, 0);
    quorum_add(&quorum.now, 2, 2, 0);
    cr_assert(quorum_reached(&quorum, 0x1));
    cr_assert_not(quorum_reached(&quorum, 0x6));
    cr_assert_eq(quorum_highest_acked(&quorum, acked), 3);
}

Test(zab_quorum, joint_quorum_needs_a_majority_of_both_lists)
{
    struct quorum quorum;
    /* The voters change from {0,1,2} to {0,3,4}. */
    zxid_t acked[5] = {9, 5, 2, 7, 8};

    quorum = (struct quorum){0};
    for (size_t i = 0; i < 3; i++) {
        quorum_add(&quorum.old, i, 1, 0);
        quorum_add(&quorum.now, i == 0 ? 0 : i + 2, 1, 0);
    }
    cr_assert_not(quorum_reached(&quorum, 0x18));
    cr_assert_not(quorum_reached(&quorum, 0x6));
    cr_assert(quorum_reached(&quorum, 0xb));
    cr_assert_eq(quorum_highest_acked(&quorum, acked), 5);
}

Test(zab_quorum, excluded_voter_does_not_count)
{
    struct quorum quorum = of(3, 0);

    quorum_exclude_voter(&quorum.now, 2);
    cr_assert_not(quorum_reached(&quorum, 0x5));
    cr_assert(quorum_reached(&quorum, 0x3));
    cr_assert_eq(quorum_voters(&quorum), 0x3);
}

Test(zab_quorum, hierarchical_quorum_needs_a_majority_in_most_groups)
{
    struct quorum quorum;

    /* There are three groups of three. As in ZooKeeper, the last group is
     * ignored because it has no weight. */
    quorum = (struct quorum){0};
    for (size_t i = 0; i < 9; i++) {
        quorum_add(&quorum.now, i, i < 6 ? 1 : 0, (uint32_t)i / 3);
    }
    cr_assert_not(quorum_reached(&quorum, 0x7));
    cr_assert_not(quorum_reached(&quorum, 0xf));
    cr_assert(quorum_reached(&quorum, 0x1b));
}

Test(zab_quorum, oracle_makes_one_of_two_voters_a_quorum)
{
    struct quorum two = of(2, 1), three = of(3, 0);

    cr_assert_not(quorum_reached(&two, 0x1));
    two.one_of_two = true;
    three.one_of_two = true;
    cr_assert(quorum_reached(&two, 0x1));
    cr_assert_not(quorum_reached(&two, 0x4));
    cr_assert_not(quorum_reached(&three, 0x1));
}

/* Finds the number of tolerated failures by trying every subset. */
static unsigned search_tolerated_failures(const struct quorum *quorum,
                                          uint64_t members)
{
    int fewest = __builtin_popcountll(members);

    for (uint64_t failed = 0; failed <= members; failed++) {
        if (!quorum_reached(quorum, members & ~failed) &&
            __builtin_popcountll(failed) < fewest) {
            fewest = __builtin_popcountll(failed);
        }
    }
    return fewest > 0 ? (unsigned)fewest - 1 : 0;
}

Test(zab_quorum, tolerated_failures_match_an_exhaustive_search)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned round = 0; round < 2000; round++) {
        uint64_t members = prng_below(&prng, 256) | (round & 0xff);
        struct quorum quorum = {0};

        for (size_t i = 0; i < 8; i++) {
            quorum_add(&quorum.now, i,
                       (uint32_t)prng_below(&prng, 4) + (i == 0),
                       (uint32_t)prng_below(&prng, 1 + round % 4));
            if (round % 3 == 0) {
                quorum_add(&quorum.old, i, (uint32_t)prng_below(&prng, 2), 0);
            }
        }
        quorum_exclude_voter(&quorum.now, (size_t)prng_below(&prng, 32));
        cr_assert_eq(quorum_tolerated_failures(&quorum, members),
                     search_tolerated_failures(&quorum, members), "round %u",
                     round);
    }
}
