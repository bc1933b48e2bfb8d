/* Tests the verification of a tree that changes between the steps. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "fixture.h"

#include "base/prng.h"
#include "znode/verify.h"

#define ZNODES 30

static void change_znode(struct world *world, struct prng *prng)
{
    const struct zk_acl acl = {
        ZK_PERM_READ, {SLICE_LITERAL("world"), SLICE_LITERAL("anyone")}};
    uint64_t choice = prng_below(prng, 3);
    char path[16];

    (void)snprintf(path, sizeof(path), "/a/%u",
                   (unsigned)prng_below(prng, ZNODES));
    if (find(world, path) == NULL) {
        apply_create(world, path, "old", 0);
    } else if (choice == 0) {
        apply_delete(world, path);
    } else if (choice == 1) {
        apply_set(world, path, "new");
    } else {
        apply_set_acl(world, path, &acl, 1);
    }
}

static bool is_intact(struct world *world, struct prng *prng)
{
    uint64_t difference;

    do {
        change_znode(world, prng);
        budget_grant(tree_budget(world->tree), 1);
    } while (!tree_verify(world->tree, &difference));
    return difference == 0;
}

Test(znode_verify, only_a_wrong_bit_fails_while_the_tree_changes)
{
    for (uint64_t seed = 0; seed < 50; seed++) {
        struct world world;
        struct prng prng;

        prng_init(&prng, seed);
        world_init(&world, 1);
        apply_create(&world, "/a", "", 0);
        for (unsigned i = 0; i < 10; i++) {
            cr_assert(is_intact(&world, &prng));
        }
        while (find(&world, "/a/0") == NULL) {
            change_znode(&world, &prng);
        }
        *(uint8_t *)(uintptr_t)znode_data(find(&world, "/a/0")).ptr ^= 1;
        cr_assert_not(is_intact(&world, &prng));
        cr_assert_not(is_intact(&world, &prng));
        world_finish(&world);
    }
}
