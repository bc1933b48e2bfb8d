/* Tests the validation and rewriting of DIGEST-MD5 tokens for GNU SASL. */
#include <criterion/criterion.h>

#include "proto/digest_md5.h"

Test(digest_md5, token_is_valid_only_if_every_directive_has_a_value)
{
    static const char *const good[] = {
        "a=", "a=b", "a=\"b,c\",d=1", "a=b,,c=d", "a=b, \t\r\nc=d", "a=b,",
    };
    static const char *const bad[] = {
        "", "a", "a=b,c", "a=b, c", "a,b=c", "a=\"b\",c", "\"a=b\",c", " ",
    };

    for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++) {
        cr_expect(digest_md5_token_is_valid(slice_from_text(good[i])), "%s",
                  good[i]);
    }
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        cr_expect_not(digest_md5_token_is_valid(slice_from_text(bad[i])), "%s",
                      bad[i]);
    }
    cr_expect_not(digest_md5_token_is_valid((struct slice){NULL, 0}));
    cr_expect_not(digest_md5_token_is_valid(SLICE_LITERAL("a=b,c\0=d")));
}

Test(digest_md5, directive_lookup_matches_the_whole_name)
{
    struct slice token = SLICE_LITERAL("a=\"realm=x,realm=\", brealm=,c=realm");

    cr_expect(slice_equal_text(digest_md5_value(token, "a"), "realm=x,realm="));
    cr_expect(slice_equal_text(digest_md5_value(token, "c"), "realm"));
    cr_expect_not_null(digest_md5_value(token, "brealm").ptr);
    cr_expect_eq(digest_md5_value(token, "brealm").len, 0);
    cr_expect_null(digest_md5_value(token, "realm").ptr);
    cr_expect_null(digest_md5_value(token, "brealm=").ptr);
    cr_expect_null(digest_md5_value(SLICE_LITERAL(" realm=x"), "realm").ptr);
}

static void expect_hashed(const char *text, const char *bytes)
{
    struct buf got = {0};

    digest_md5_encode_for_hash(text, &got);
    cr_expect_eq(got.len, strlen(bytes) + 1);
    cr_expect_str_eq((const char *)got.data, bytes);
    buf_deinit(&got);
}

Test(digest_md5, text_is_converted_to_latin1_for_hashing_if_possible)
{
    expect_hashed("", "");
    expect_hashed("bob", "bob");
    expect_hashed("j\u00fcrgen \u00ff", "j\xfcrgen \xff");
    expect_hashed("\u0100\u00fc", "\u0100\u00fc");
    expect_hashed("\u00fc\u20ac", "\u00fc\u20ac");
    expect_hashed("j\xfcrgen", "j\xfcrgen"); /* already Latin-1 */
}

Test(digest_md5, set_name_replaces_only_the_username_directive)
{
    struct buf got = {0};

    digest_md5_set_name(
        SLICE_LITERAL("username=\"j\xfcrgen\", realm=\"a,b\", qop=auth"),
        "j\u00fcrgen", &got);
    cr_expect(slice_equal_text(
        buf_bytes(&got), "username=\"j\u00fcrgen\", realm=\"a,b\", qop=auth"));
    buf_clear(&got);
    digest_md5_set_name(SLICE_LITERAL("rspauth=0"), "bob", &got);
    cr_expect(slice_equal_text(buf_bytes(&got), "rspauth=0"));
    buf_deinit(&got);
}
