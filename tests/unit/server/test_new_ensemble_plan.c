/* Tests which running servers make a recovery dangerous or unnecessary. */
#include <criterion/criterion.h>

#include "base/arena.h"
#include "base/buf.h"
#include "server/maintenance/new_ensemble_plan.h"

/* Five plain voters are becoming the groups 1:2:3 and 4:5. */
Test(new_ensemble_plan, either_list_of_an_unfinished_change_can_have_a_quorum)
{
    struct member plain[5], grouped[5];
    struct members record = {.old = {plain, 5}, .now = {grouped, 5}};
    struct store_members stored = {0};
    struct new_ensemble_plan plan = {
        .durable = {.epoch_current = 1, .members = &stored, .members_count = 1},
        .self_id = 4,
        .ensemble = true,
        .arena = arena_create(4096)};
    struct buf payload = {0};

    for (unsigned i = 0; i < 5; i++) {
        plain[i] = grouped[i] = (struct member){.id = i + 1, .weight = 1};
        grouped[i].group = i < 3 ? 1 : 2;
    }
    members_encode(&record, &payload);
    stored.payload = blob_copy(buf_bytes(&payload));
    cr_assert_null(new_ensemble_plan_prepare(&plan));
    cr_assert(new_ensemble_plan_has_quorum(&plan, 0x07, true));
    cr_assert_not(new_ensemble_plan_has_quorum(&plan, 0x07, false));
    cr_assert(new_ensemble_plan_has_quorum(&plan, 0x1b, false));
    cr_assert_not(new_ensemble_plan_has_quorum(&plan, 0x03, true));
    blob_unref(stored.payload);
    buf_deinit(&payload);
    arena_destroy(plan.arena);
}
