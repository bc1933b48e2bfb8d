/* Tests that the replica releases large temporary buffers. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/replica_internal.h"
#include "tests/unit/replica/rig.h"

Test(replica_buffers, the_output_array_shrinks_after_a_burst)
{
    static struct replica r;
    static struct replica_effects effects;

    replica_effects_init(&effects);
    r.out = &effects;
    for (int burst = 0; burst < 2; burst++) {
        for (int i = 0; i < 20000; i++) {
            effect_push(&r, REPLICA_LOG);
        }
        replica_effects_clear(&effects);
        cr_expect_lt(effects.capacity, 10000);
    }
    replica_effects_deinit(&effects);
}

Test(replica_buffers, the_buffer_for_a_large_transaction_is_released)
{
    static char data[2 * 1024 * 1024];
    static struct rig rig;

    memset(data, 'x', sizeof(data) - 1);
    rig_init(&rig);
    rig.config.frame_size_max = 2 * sizeof(data);
    rig_serve(&rig);
    rig_make(&rig, rig_connect(&rig), "/large", data);
    cr_assert_not_null(tree_find(rig.replica->tree, SLICE_LITERAL("/large")));
    cr_expect_lt(rig.replica->proposals.txn_bytes.capacity, sizeof(data));
    rig_finish(&rig);
}
