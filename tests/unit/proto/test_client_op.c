/* Tests of the table of operations. */
#include <criterion/criterion.h>

#include "proto/client_op.h"

Test(proto_client_op, every_operation_is_found_by_its_number)
{
    for (size_t i = 0; i < CLIENT_OPS_COUNT; i++) {
        cr_assert_eq(client_op_find(client_ops[i].op), &client_ops[i]);
    }
}

Test(proto_client_op, lookup_of_an_undefined_opcode_finds_nothing)
{
    static const int32_t unknown[] = {INT32_MIN, -100,    -13,      -9, -2,
                                      10,        23,      24,       99, 108,
                                      109,       1 << 24, INT32_MAX};
    size_t found = 0;

    for (size_t i = 0; i < sizeof(unknown) / sizeof(unknown[0]); i++) {
        cr_assert_null(client_op_find(unknown[i]), "%d", unknown[i]);
    }
    for (int32_t op = -1000; op < 2000; op++) {
        found += client_op_find(op) != NULL;
    }
    cr_assert_eq(found, CLIENT_OPS_COUNT);
}

Test(proto_client_op, internal_and_multi_only_opcodes_are_marked_as_such)
{
    cr_assert_eq(client_op_find(-10)->kind, ZK_OP_INTERNAL);
    cr_assert_eq(client_op_find(20)->kind, ZK_OP_INTERNAL);
    cr_assert_eq(client_op_find(0)->kind, ZK_OP_INTERNAL);
    cr_assert_eq(client_op_find(13)->kind, ZK_OP_NESTED);
}

Test(proto_client_op, error_codes_have_descriptions)
{
    cr_assert_str_eq(zk_code_text(ZK_NO_NODE), "no node");
    cr_assert_str_eq(zk_code_text(0), "ok");
    cr_assert_str_eq(zk_code_text(-999), "unknown code");
}
