/* Tests the formatting of client-supplied strings and of transactions. */
#include <criterion/criterion.h>

#include "proto/text.h"

static struct buf out;

static void setup(void)
{
    buf_init(&out);
}

static void teardown(void)
{
    buf_deinit(&out);
}

TestSuite(proto_text, .init = setup, .fini = teardown);

static void assert_text(const char *expected)
{
    buf_append(&out, slice_make("", 1));
    cr_assert_str_eq((const char *)out.data, expected);
    buf_clear(&out);
}

static bool out_has(const char *text)
{
    size_t len = strlen(text);

    for (size_t i = 0; i + len <= out.len; i++) {
        if (memcmp(out.data + i, text, len) == 0) {
            return true;
        }
    }
    return false;
}

Test(proto_text, quoting_escapes_control_characters_and_quotes)
{
    text_append_quoted(&out, SLICE_LITERAL("/a\n\"b\"\\\t\r\x1b[2J\xc3\0"));
    assert_text("\"/a\\n\\\"b\\\"\\\\\\t\\r\\x1b[2J\\xc3\\x00\"");
    text_append_quoted(&out, slice_make(NULL, 0));
    assert_text("null");
    text_append_quoted(&out, SLICE_LITERAL(""));
    assert_text("\"\"");
}

Test(proto_text, long_strings_are_truncated)
{
    uint8_t bytes[257];

    memset(bytes, 'x', sizeof(bytes));
    text_append_quoted(&out, slice_make(bytes, 256));
    cr_assert_eq(out.len, 258);
    cr_assert_not(out_has("..."));
    buf_clear(&out);
    text_append_quoted(&out, slice_make(bytes, 257));
    cr_assert_eq(out.len, 261);
    cr_assert(out_has("x...\""));
}

Test(proto_text, a_session_password_is_never_shown)
{
    struct txn txn = {.session_id = 0x10,
                      .cxid = 1,
                      .op = ZK_OP_CREATE_SESSION,
                      .create_session = {30000, "secret-password"}};

    txn_format(&txn, &out);
    assert_text("createSession session=0x10 cxid=1 timeout=30000");
}

Test(proto_text, a_long_multi_is_truncated)
{
    struct txn ops[20];
    struct txn txn = {.session_id = 1, .op = ZK_OP_MULTI};

    for (size_t i = 0; i < 20; i++) {
        ops[i] =
            (struct txn){.op = ZK_OP_DELETE, .remove = {SLICE_LITERAL("/a")}};
    }
    txn.multi.ops = ops;
    txn.multi.count = 2;
    txn_format(&txn, &out);
    assert_text("multi session=0x1 cxid=0 [delete path=\"/a\"; "
                "delete path=\"/a\"]");
    txn.multi.count = 20;
    txn_format(&txn, &out);
    cr_assert(out_has("; and 12 more]"));
}

Test(proto_text, formatted_transaction_shows_its_operation_and_fields)
{
    struct txn part = {.op = ZK_OP_CHECK, .check = {SLICE_LITERAL("/c")}};
    struct txn txn = {
        .session_id = 1, .cxid = 2, .op = ZK_OP_MULTI, .multi = {&part, 1}};

    txn_format(&txn, &out);
    assert_text("multi session=0x1 cxid=2 [check path=\"/c\"]");
    txn = (struct txn){.session_id = 1,
                       .op = ZK_OP_CREATE,
                       .create = {.path = SLICE_LITERAL("/d"),
                                  .ephemeral_owner = 1,
                                  .parent_sequence = 4}};
    txn_format(&txn, &out);
    assert_text("create session=0x1 cxid=0 path=\"/d\" data=null acls=0 "
                "owner=0x1 sequence=4");
    txn = (struct txn){
        .session_id = 1,
        .op = ZK_OP_SET_DATA,
        .set_data = {SLICE_LITERAL("/a"), SLICE_LITERAL("secret"), 1}};
    txn_format(&txn, &out);
    assert_text("setData session=0x1 cxid=0 path=\"/a\" data=6B version=1");
}
