/* Tracks the operator credentials of the other servers. Each server has a
 * password for the operator of its machine (server/process/operator.h). The
 * servers exchange the digests of these passwords in their hello messages and
 * accept one another's operators. */
#include "base/check.h"
#include "replica/replica_internal.h"

void operators_update_policy(struct replica *r)
{
    struct operators *operators = &r->operators;
    size_t count = 0;

    for (size_t i = 0; i < zab_slots_count(r->zab); i++) {
        if (operators->server_ids[i] != 0 &&
            operators->server_ids[i] == zab_member_id(r->zab, i) &&
            zab_member_is_listed(r->zab, i)) {
            operators->digests[count++] =
                slice_make(operators->bytes[i], HELLO_OPERATOR_SIZE);
        }
    }
    r->policy.operators = operators->digests;
    r->policy.operators_count = count;
}

void operators_set_digest(struct replica *r, uint64_t server_id,
                          struct slice digest)
{
    struct operators *operators = &r->operators;
    size_t slot = zab_member_index(r->zab, server_id);

    if (slot == SIZE_MAX) {
        return;
    }
    operators->server_ids[slot] = slice_is_absent(digest) ? 0 : server_id;
    if (!slice_is_absent(digest)) {
        CHECK(digest.len == HELLO_OPERATOR_SIZE);
        memcpy(operators->bytes[slot], digest.ptr, HELLO_OPERATOR_SIZE);
    }
    operators_update_policy(r);
}
