/* Tests how the CLI parses input and formats output. */
#include <criterion/criterion.h>
#include <limits.h>

#include "admin/path_text.h"
#include "base/base64.h"
#include "base/duration.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "client-lib/acl_text.h"
#include "proto/path.h"
#include "tools/corral/text.h"

static void check_words(const char *line, int count, const char *const *wanted)
{
    struct cli_words words;
    const char *reason = NULL;

    cr_assert_eq(cli_words_split(line, &words, &reason), 0, "%s: %s", line,
                 reason);
    cr_assert_eq(words.count, count, "%s: %d", line, words.count);
    for (int i = 0; i < count; i++) {
        cr_expect_str_eq(words.items[i], wanted[i]);
    }
    cr_expect_null(words.items[count]);
    cli_words_deinit(&words);
}

#define WORDS(line, ...)                                                       \
    check_words(line,                                                          \
                (int)(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *)), \
                (const char *[]){__VA_ARGS__})

Test(cli_text, a_line_is_split_as_a_shell_splits_it)
{
    WORDS("get /a\n", "get", "/a");
    WORDS("  set\t/a  'two words' ", "set", "/a", "two words");
    WORDS("set /a \"a\\tb\\n\\x41\\\"\"", "set", "/a", "a\tb\nA\"");
    WORDS("set /a '\\n'", "set", "/a", "\\n");
    WORDS("set /a b\\ c", "set", "/a", "b c");
    WORDS("set /a ''", "set", "/a", "");
    WORDS("set /a pre'mid'\"post\"", "set", "/a", "premidpost");
    WORDS("get /a # why", "get", "/a");
    WORDS("get /a#b", "get", "/a#b");
    check_words("", 0, NULL);
    check_words("   # nothing", 0, NULL);
}

Test(cli_text, a_malformed_line_is_refused_with_its_reason)
{
    static const char *const lines[] = {
        "'a", "\"a", "\"\\x4\"", "\"\\x00\"", "\"\\xzz\"", "a\\", "\"a\\"};

    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        struct cli_words words;
        const char *reason = NULL;

        cr_expect_eq(cli_words_split(lines[i], &words, &reason), ERR_MALFORMED,
                     "%s", lines[i]);
        cr_expect_not_null(reason);
        cr_expect_eq(words.count, 0);
    }
}

Test(cli_text, quoted_word_is_parsed_back_unchanged)
{
    static const char *const cases[] = {"a",   "", "a b", "#x", "it's \"so\"\\",
                                        "/ä/ö"};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf out = {0};

        cli_word_quote(&out, cases[i]);
        buf_append(&out, slice_make("", 1));
        check_words((const char *)out.data, 1, &cases[i]);
        buf_deinit(&out);
    }
}

Test(cli_text, integer_parser_rejects_malformed_and_out_of_range_input)
{
    int64_t value = 77;

    cr_expect(cli_parse_int("-5", -10, 10, &value) && value == -5);
    cr_expect(cli_parse_int("0x1f", 0, 100, &value) && value == 31);
    cr_expect(cli_parse_int("9223372036854775807", 0, INT64_MAX, &value));
    value = 77;
    cr_expect_not(cli_parse_int("9223372036854775808", 0, INT64_MAX, &value));
    cr_expect_not(cli_parse_int("", 0, 9, &value));
    cr_expect_not(cli_parse_int("-", -9, 9, &value));
    cr_expect_not(cli_parse_int(" 1", 0, 9, &value));
    cr_expect_not(cli_parse_int("+1", 0, 9, &value));
    cr_expect_not(cli_parse_int("1x", 0, 9, &value));
    cr_expect_not(cli_parse_int("0x", 0, 9, &value));
    cr_expect_not(cli_parse_int("10", 0, 9, &value));
    cr_expect_eq(value, 77);
}

Test(cli_text, durations_accept_units_and_default_to_seconds)
{
    int64_t ms;

    cr_expect(duration_parse("500ms", INT_MAX, &ms) && ms == 500);
    cr_expect(duration_parse("10", INT_MAX, &ms) && ms == 10000);
    cr_expect(duration_parse("10s", INT_MAX, &ms) && ms == 10000);
    cr_expect(duration_parse("5m", INT_MAX, &ms) && ms == 300000);
    cr_expect(duration_parse("2h", INT_MAX, &ms) && ms == 7200000);
    cr_expect(duration_parse("1d", INT_MAX, &ms) && ms == 86400000);
    cr_expect(duration_parse("0", INT_MAX, &ms) && ms == 0);
    cr_expect_not(duration_parse("25d", INT_MAX, &ms));
    cr_expect_not(duration_parse("99999999999999999999999s", INT_MAX, &ms));
    cr_expect_not(duration_parse("-1s", INT_MAX, &ms));
    cr_expect_not(duration_parse("1 s", INT_MAX, &ms));
    cr_expect_not(duration_parse("s", INT_MAX, &ms));
    cr_expect_not(duration_parse("", INT_MAX, &ms));
}

Test(cli_text, durations_accept_fractions_and_combined_units)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1 if the text is invalid */
    } cases[] = {{"0.5", 500},
                 {".5s", 500},
                 {"1.5h", 5400000},
                 {"1h30m", 5400000},
                 {"1m1ms", 60001},
                 {"30d", 2592000000},
                 {"2w", 1209600000},
                 {"0.0001", 1},
                 {"1h30", -1},
                 {"1.", -1},
                 {".", -1},
                 {"1.2.3", -1},
                 {"1.2.3s", -1},
                 {"0,5", -1},
                 {"1hm", -1},
                 {"1h 30m", -1},
                 {"1x", -1},
                 {"9223372036854775807ms1ms", -1},
                 {"9223372036854775807.5ms", -1}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int64_t ms = -1;

        cr_expect_eq(duration_parse(cases[i].text, INT64_MAX, &ms),
                     cases[i].ms >= 0, "%s", cases[i].text);
        cr_expect_eq(ms, cases[i].ms, "%s", cases[i].text);
    }
}

Test(cli_text, decimal_zxids_are_distinguished_from_timestamps)
{
    int64_t zxid;

    cr_expect_eq(cli_parse_decimal_zxid("4294967319", &zxid), CLI_DECIMAL_ZXID);
    cr_expect_eq(zxid, 0x100000017);
    cr_expect_eq(cli_parse_decimal_zxid("1769869800", &zxid),
                 CLI_NOT_DECIMAL_ZXID);
    cr_expect_eq(cli_parse_decimal_zxid("1769869800000", &zxid),
                 CLI_ZXID_OR_TIME);
    cr_expect_eq(cli_parse_decimal_zxid("1769869800000000", &zxid),
                 CLI_ZXID_OR_TIME);
    cr_expect_eq(cli_parse_decimal_zxid("202601311430", &zxid),
                 CLI_ZXID_OR_DATE);
    cr_expect_eq(cli_parse_decimal_zxid("20260131143059", &zxid),
                 CLI_ZXID_OR_DATE);
    /* The first zxids of epoch 47 and of the epoch after a restore. */
    cr_expect_eq(cli_parse_decimal_zxid("201863462913", &zxid),
                 CLI_DECIMAL_ZXID);
    cr_expect_eq(cli_parse_decimal_zxid("17596481011713", &zxid),
                 CLI_DECIMAL_ZXID);
    cr_expect_eq(cli_parse_decimal_zxid("", &zxid), CLI_NOT_DECIMAL_ZXID);
}

/* ---- ACLs ---------------------------------------------------------------- */

Test(cli_text, acl_text_is_parsed_into_entries)
{
    struct cli_acl acl;
    const char *reason;

    cr_assert_eq(
        cli_acl_parse("world:anyone:r,digest:u:aB=:cdrwa", &acl, &reason), 0);
    cr_assert_eq(acl.list.count, 2);
    cr_expect_str_eq(acl.list.items[0].scheme, "world");
    cr_expect_str_eq(acl.list.items[0].id, "anyone");
    cr_expect_eq(acl.list.items[0].perms, CORRAL_PERM_READ);
    cr_expect_str_eq(acl.list.items[1].id, "u:aB=");
    cr_expect_eq(acl.list.items[1].perms, CORRAL_PERM_ALL);
    cli_acl_deinit(&acl);

    /* Distinguished names in certificates contain commas. */
    cr_assert_eq(cli_acl_parse("x509:CN=a,O=b:rw,ip:::1:d", &acl, &reason), 0);
    cr_assert_eq(acl.list.count, 2);
    cr_expect_str_eq(acl.list.items[0].id, "CN=a,O=b");
    cr_expect_str_eq(acl.list.items[1].id, "::1");
    cli_acl_deinit(&acl);

    cr_assert_eq(cli_acl_parse("creator", &acl, &reason), 0);
    cr_expect_str_eq(acl.list.items[0].scheme, "auth");
    cli_acl_deinit(&acl);
}

Test(cli_text, malformed_acl_is_rejected)
{
    static const char *const texts[] = {"",          "world",   "world:any",
                                        ":anyone:r", "a:b:",    "a:b:x",
                                        "a:b:r,",    "a:b:r,c", "a:b:r,,c:d:w"};

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct cli_acl acl;
        const char *reason = NULL;

        cr_expect_eq(cli_acl_parse(texts[i], &acl, &reason), ERR_MALFORMED,
                     "%s", texts[i]);
        cr_expect_not_null(reason);
    }
}

Test(cli_text, permissions_are_formatted_in_cdrwa_order)
{
    char text[6];

    acl_perms_format(CORRAL_PERM_ALL, text);
    cr_expect_str_eq(text, "cdrwa");
    acl_perms_format(CORRAL_PERM_READ | CORRAL_PERM_ADMIN, text);
    cr_expect_str_eq(text, "ra");
    acl_perms_format(0, text);
    cr_expect_str_eq(text, "-");
    for (int perms = 1; perms <= CORRAL_PERM_ALL; perms++) {
        acl_perms_format(perms, text);
        cr_expect_eq(acl_perms_parse(text), perms);
    }
}

static bool accepts_subject(const char *scheme, const char *id)
{
    struct corral_acl entry = {.scheme = scheme, .id = id};

    return acl_check_subject(&entry) == NULL;
}

Test(cli_text, subjects_that_cannot_match_are_rejected)
{
    cr_expect_not(accepts_subject("x509", "cn=a"));
    cr_expect_not(accepts_subject("x509", "CN =a"));
    cr_expect_not(accepts_subject("x509", "CN= a"));
    cr_expect_not(accepts_subject("x509", "CN=a, O=b"));
    cr_expect_not(accepts_subject("x509", "CN=a+Ou=b"));
    cr_expect_not(accepts_subject("x509", "CN=a ,O=b"));
    cr_expect(accepts_subject("x509", "CN=\\ a\\ "));
    cr_expect(accepts_subject("x509", "CN=a b+OU=c,1.2.3=#1300,C=de"));
    cr_expect(accepts_subject("x509", "CN=a\\, o=b\\"));
    cr_expect(accepts_subject("x509", "spiffe://a/b,cn=c"));
    cr_expect(accepts_subject("x509", "cn"));
    cr_expect(accepts_subject("x509", ""));
    cr_expect(accepts_subject("sasl", "cn=a"));
}

/* ---- bytes --------------------------------------------------------------- */

static void check_escape(struct slice bytes, enum cli_escape how,
                         const char *wanted)
{
    struct buf out = {0};

    cli_escape(&out, bytes, how);
    cr_expect(slice_equal_text(buf_bytes(&out), wanted), "%.*s is not %s",
              (int)out.len, (const char *)out.data, wanted);
    buf_deinit(&out);
}

Test(cli_text, terminal_control_characters_are_escaped)
{
    check_escape(SLICE_LITERAL("\033[2J\a\r\b"), CLI_ESCAPE_TEXT,
                 "\\x1b[2J\\x07\\x0d\\x08");
    check_escape(SLICE_LITERAL("a\nb\tc"), CLI_ESCAPE_LINE, "a\\nb\\tc");
    check_escape(SLICE_LITERAL("a\nb\tc"), CLI_ESCAPE_TEXT, "a\nb\tc");
    check_escape(SLICE_LITERAL("\x7f\0x"), CLI_ESCAPE_LINE, "\\x7f\\x00x");
    /* Check C1 controls in UTF-8 and as raw bytes, and then overlong,
     * surrogate, out-of-range and truncated sequences. */
    check_escape(SLICE_LITERAL("\xc2\x9b"
                               "1m"),
                 CLI_ESCAPE_LINE, "\\x9b1m");
    check_escape(SLICE_LITERAL("\x9b"), CLI_ESCAPE_LINE, "\\x9b");
    check_escape(SLICE_LITERAL("\xc0\x9b"), CLI_ESCAPE_LINE, "\\xc0\\x9b");
    check_escape(SLICE_LITERAL("\xe0\x82\x9b"), CLI_ESCAPE_LINE,
                 "\\xe0\\x82\\x9b");
    check_escape(SLICE_LITERAL("\xed\xa0\x80"), CLI_ESCAPE_LINE,
                 "\\xed\\xa0\\x80");
    check_escape(SLICE_LITERAL("\xf4\x90\x80\x80"), CLI_ESCAPE_LINE,
                 "\\xf4\\x90\\x80\\x80");
    check_escape(SLICE_LITERAL("\xe2\x82"), CLI_ESCAPE_LINE, "\\xe2\\x82");
    /* Check bidirectional overrides and invisible characters. */
    check_escape(SLICE_LITERAL("\xe2\x80\xae\xe2\x80\x8b"), CLI_ESCAPE_LINE,
                 "\\u{202e}\\u{200b}");
    check_escape(SLICE_LITERAL("grün \xf0\x9f\x90\x8e \\"), CLI_ESCAPE_LINE,
                 "grün \xf0\x9f\x90\x8e \\");
}

static void check_json(struct slice json, const char *wanted)
{
    struct buf out = {0};

    cli_escape_json(&out, json);
    cr_expect(slice_equal_text(buf_bytes(&out), wanted), "%.*s is not %s",
              (int)out.len, (const char *)out.data, wanted);
    buf_deinit(&out);
}

Test(cli_text, every_single_byte_is_escaped_and_dumped_correctly)
{
    for (unsigned byte = 0; byte < 256; byte++) {
        const uint8_t text[] = {'<', (uint8_t)byte, '>'};
        bool printable = byte >= ' ' && byte <= '~';
        struct buf out = {0}, wanted = {0};

        cli_escape(&out, slice_make(text, 3), CLI_ESCAPE_LINE);
        if (byte == '\n' || byte == '\t') {
            buf_printf(&wanted, "<\\%c>", byte == '\n' ? 'n' : 't');
        } else if (printable) {
            buf_printf(&wanted, "<%c>", (int)byte);
        } else {
            buf_printf(&wanted, "<\\x%02x>", byte);
        }
        cli_hex_dump(&out, slice_make(text, 3));
        buf_printf(&wanted, "00000000  3c %02x %-42s  |<%c>|\n", byte, "3e",
                   printable ? (int)byte : '.');
        cr_expect_str_eq(buf_text(&out), buf_text(&wanted));
        buf_deinit(&out);
        buf_deinit(&wanted);
    }
}

Test(cli_text, terminal_control_characters_are_escaped_in_json)
{
    check_json(SLICE_LITERAL("{\"a\":\"\\u001b\\\\ x\"}"),
               "{\"a\":\"\\u001b\\\\ x\"}");
    check_json(SLICE_LITERAL("\x7f\xc2\x9b"
                             "2J"),
               "\\u007f\\u009b2J");
    check_json(SLICE_LITERAL("\xe2\x80\xae"), "\\u202e");
    check_json(SLICE_LITERAL("\xf3\xa0\x81\x81"), "\\udb40\\udc41");
    check_json(SLICE_LITERAL("grün \xf0\x9f\x90\x8e"), "grün \xf0\x9f\x90\x8e");
}

Test(cli_text, only_valid_utf8_without_nul_is_text)
{
    cr_expect(utf8_is_text(SLICE_LITERAL("")));
    cr_expect(utf8_is_text(SLICE_LITERAL("ä\n\033")));
    cr_expect_not(utf8_is_text(SLICE_LITERAL("a\0b")));
    cr_expect_not(utf8_is_text(SLICE_LITERAL("\xff")));
    cr_expect_not(utf8_is_text(SLICE_LITERAL("ab\xc3")));
}

Test(cli_text, base64_round_trips)
{
    uint8_t bytes[256];

    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] = (uint8_t)(i * 7);
    }
    for (size_t len = 0; len <= sizeof(bytes); len++) {
        struct buf text = {0}, back = {0};

        base64_encode(&text, slice_make(bytes, len));
        cr_expect_eq(text.len, (len + 2) / 3 * 4);
        cr_expect(base64_decode(&back, buf_bytes(&text)));
        cr_expect(slice_equal(buf_bytes(&back), slice_make(bytes, len)));
        buf_deinit(&text);
        buf_deinit(&back);
    }
}

Test(cli_text, base64_allows_only_whitespace_between_digits)
{
    static const char text[] = "YWJjZGVmZ2hpamtsbW4=";

    for (int at = 0; at < (int)sizeof(text); at++) {
        for (const char *extra = " \n=-\xc1"; *extra != '\0'; extra++) {
            struct buf changed = {0}, out = {0};
            bool valid = *extra == ' ' || *extra == '\n';

            buf_printf(&changed, "%.*s%c%s", at, text, *extra, text + at);
            cr_expect_eq(base64_decode(&out, buf_bytes(&changed)), valid);
            cr_expect(!valid ||
                      slice_equal_text(buf_bytes(&out), "abcdefghijklmn"));
            buf_deinit(&changed);
            buf_deinit(&out);
        }
    }
}

Test(cli_text, invalid_base64_is_rejected)
{
    static const char *const texts[] = {
        "a", "ab", "abc", "ab=", "a===", "ab=c", "ab*d", "abcd=", "===="};

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct buf out = {0};

        cr_expect_not(base64_decode(&out, slice_from_text(texts[i])), "%s",
                      texts[i]);
        buf_deinit(&out);
    }
}

Test(cli_text, hex_input_is_decoded_and_bytes_are_formatted_as_a_hex_dump)
{
    struct buf out = {0};

    cr_expect(cli_hex_decode(&out, SLICE_LITERAL("00 fF\n7a")));
    cr_expect(slice_equal(buf_bytes(&out), SLICE_LITERAL("\0\xffz")));
    cr_expect_not(cli_hex_decode(&out, SLICE_LITERAL("0")));
    cr_expect_not(cli_hex_decode(&out, SLICE_LITERAL("0 0")));
    cr_expect_not(cli_hex_decode(&out, SLICE_LITERAL("0g")));
    buf_clear(&out);
    cli_hex_dump(&out, SLICE_LITERAL("0123456789abcdef\033"));
    cr_expect(slice_equal_text(
        buf_bytes(&out),
        "00000000  30 31 32 33 34 35 36 37  38 39 61 62 63 64 65 66  "
        "|0123456789abcdef|\n"
        "00000010  1b                                                "
        "|.|\n"));
    buf_deinit(&out);
}

/* ---- paths --------------------------------------------------------------- */

Test(cli_text, paths_sort_in_depth_first_order)
{
    static const char *const order[] = {"/",    "/a",   "/a/b", "/a/b/c",
                                        "/a/c", "/a b", "/a!",  "/b"};
    size_t count = sizeof(order) / sizeof(order[0]);

    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < count; j++) {
            int wanted = i < j ? -1 : i > j;

            cr_expect_eq(path_text_compare(order[i], order[j]), wanted, "%s %s",
                         order[i], order[j]);
        }
    }
}

static void check_move(const char *path, const char *from, const char *to,
                       const char *wanted)
{
    char *moved = path_text_rebase(path, from, to);

    cr_expect_str_eq(moved, wanted);
    mem_free(moved);
}

Test(cli_text, path_is_rebased_from_one_root_to_another)
{
    check_move("/a/b", "/a", "/x", "/x/b");
    check_move("/a", "/a", "/x", "/x");
    check_move("/a/b", "/", "/x", "/x/a/b");
    check_move("/", "/", "/x", "/x");
    check_move("/a/b", "/a", "/", "/b");
    check_move("/a", "/a", "/", "/");
    check_move("/", "/", "/", "/");
}

Test(cli_text, ages_are_formatted_in_a_suitable_unit)
{
    static const struct {
        int64_t ms;
        const char *text;
    } ages[] = {
        {-1, "-"},        {0, "0 ms"},         {999, "999 ms"},
        {1000, "1 s"},    {119999, "119 s"},   {120000, "2 min"},
        {7200000, "2 h"}, {172799999, "47 h"}, {172800000, "2 d"},
    };

    for (size_t i = 0; i < sizeof(ages) / sizeof(ages[0]); i++) {
        char text[24];

        cli_age_format(ages[i].ms, text);
        cr_expect_str_eq(text, ages[i].text);
    }
}
