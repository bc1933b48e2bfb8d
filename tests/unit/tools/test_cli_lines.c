/* Tests reading text files with various encodings and line endings. */
#include <criterion/criterion.h>

#include "tools/corral/text_file.h"

static void check_lines(struct slice bytes, const char *wanted)
{
    FILE *file = fmemopen((void *)(uintptr_t)bytes.ptr, bytes.len, "r");
    struct cli_lines lines;
    struct buf all = {0};
    const char *line;
    size_t len;

    cr_assert_not_null(file);
    cli_lines_init(&lines, file);
    while ((line = cli_lines_next(&lines, &len)) != NULL) {
        cr_expect_eq(strlen(line), len);
        buf_append(&all, slice_make(line, len));
        buf_append_text(&all, "|");
    }
    cr_expect(slice_equal_text(buf_bytes(&all), wanted), "%.*s is not %s",
              (int)all.len, (const char *)all.data, wanted);
    cr_expect_null(lines.error, "%s: %s", wanted, lines.error);
    buf_deinit(&all);
    cli_lines_deinit(&lines);
    (void)fclose(file);
}

Test(cli_lines, utf8_is_read_with_and_without_a_byte_order_mark)
{
    check_lines(SLICE_LITERAL("a\nä b\n"), "a|ä b|");
    check_lines(SLICE_LITERAL("\xef\xbb\xbf"
                              "a\nb"),
                "a|b|");
    check_lines(SLICE_LITERAL("\xef\xbb\xbf"), "");
    check_lines(SLICE_LITERAL("\xef\xbc\x88\n"), "（|"); /* Resembles a BOM. */
    check_lines(SLICE_LITERAL("a"), "a|");
    check_lines(SLICE_LITERAL("\n"), "|");
    check_lines(SLICE_LITERAL("\n\na\n\n"), "||a||");
}

Test(cli_lines, crlf_and_cr_line_endings_are_accepted)
{
    check_lines(SLICE_LITERAL("a \r\n\r\nb\r\n"), "a ||b|");
    check_lines(SLICE_LITERAL("a\rb\r\rc"), "a|b||c|");
    check_lines(SLICE_LITERAL("a\n\rb\r\n\nc\r\n"), "a||b||c|");
}

Test(cli_lines, utf16_is_decoded_in_both_byte_orders)
{
    check_lines(SLICE_LITERAL("\xff\xfe"
                              "a\0\r\0\n\0\xe4\0\n\0"),
                "a|ä|");
    check_lines(SLICE_LITERAL("\xfe\xff\0a\0\n\x20\xac\0\r\0\n"), "a|€|");
    /* These inputs have no byte order mark, a surrogate pair, or a 0x0a byte
     * that is not a line ending. */
    check_lines(SLICE_LITERAL("a\0\n\0"), "a|");
    check_lines(SLICE_LITERAL("\0a\0\n"), "a|");
    check_lines(SLICE_LITERAL("\xfe\0\n\0"), "þ|");
    check_lines(SLICE_LITERAL("\xff\xfe\x3d\xd8\x00\xde"), "\xf0\x9f\x98\x80|");
    check_lines(SLICE_LITERAL("\xff\xfe\x0a\x01"), "Ċ|");
}

Test(cli_lines, nul_byte_or_invalid_utf16_stops_reading_with_an_error)
{
    const struct slice texts[] = {
        SLICE_LITERAL("ab\nc\0d\n"),
        SLICE_LITERAL("\xff\xfe"
                      "a\0\n\0b"),
        SLICE_LITERAL("\xff\xfe"
                      "a\0\n\0\x3d\xd8"
                      "a\0"),
        SLICE_LITERAL("\xff\xfe"
                      "a\0\n\0\x00\xdc"
                      "a\0"),
    };

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        FILE *file =
            fmemopen((void *)(uintptr_t)texts[i].ptr, texts[i].len, "r");
        struct cli_lines lines;
        size_t len;

        cli_lines_init(&lines, file);
        cr_expect_not_null(cli_lines_next(&lines, &len), "%zu", i);
        cr_expect_null(cli_lines_next(&lines, &len), "%zu", i);
        cr_expect_not_null(lines.error, "%zu", i);
        cr_expect_eq(lines.number, 1);
        cr_expect_null(cli_lines_next(&lines, &len), "%zu", i);
        cli_lines_deinit(&lines);
        (void)fclose(file);
    }
}

Test(cli_lines, number_of_the_first_line_with_invalid_utf8_is_recorded)
{
    FILE *file = fmemopen((void *)(uintptr_t) "a\n\xe4\nb\n", 6, "r");
    struct cli_lines lines;
    size_t len;

    cli_lines_init(&lines, file);
    while (cli_lines_next(&lines, &len) != NULL) {
    }
    cr_expect_eq(lines.first_invalid_line, 2);
    cr_expect_null(lines.error);
    cli_lines_deinit(&lines);
    (void)fclose(file);
}
