/* Tests reading text files with various encodings and line endings. */
#include <criterion/criterion.h>

#include "admin/line_reader.h"
#include "base/text_file.h"

static void check_lines(struct slice bytes, const char *wanted)
{
    FILE *file = fmemopen((void *)(uintptr_t)bytes.ptr, bytes.len, "r");
    struct line_reader lines;
    struct buf all = {0};
    const char *line;
    size_t len;

    cr_assert_not_null(file);
    line_reader_init(&lines, file);
    while ((line = line_reader_next(&lines, &len)) != NULL) {
        cr_expect_eq(strlen(line), len);
        buf_append(&all, slice_make(line, len));
        buf_append_text(&all, "|");
    }
    cr_expect(slice_equal_text(buf_bytes(&all), wanted), "%.*s is not %s",
              (int)all.len, (const char *)all.data, wanted);
    cr_expect_null(lines.error, "%s: %s", wanted, lines.error);
    buf_deinit(&all);
    line_reader_deinit(&lines);
    (void)fclose(file);
}

Test(cli_lines, utf8_is_read_with_and_without_a_byte_order_mark)
{
    check_lines(SLICE_LITERAL("a\nä b\n"), "a|ä b|");
    check_lines(SLICE_LITERAL("\xef\xbb\xbf"
                              "a\nb"),
                "a|b|");
    check_lines(SLICE_LITERAL("\xef\xbb\xbf"), "");
    check_lines(SLICE_LITERAL("x\n\xef\xbb\xbfy\r\xef\xbb\xbf\xef\xbb\xbfz"),
                "x|y|z|");
    check_lines(SLICE_LITERAL("x\xef\xbb\xbf\n"), "x\xef\xbb\xbf|");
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

Test(cli_lines, nul_byte_or_utf16_stops_reading_with_an_error)
{
    const struct {
        struct slice text;
        uint64_t lines_before;
    } cases[] = {
        {SLICE_LITERAL("ab\nc\0d\n"), 1},
        {SLICE_LITERAL("\xff\xfex\0\n\0"), 0},
        {SLICE_LITERAL("\xfe\xff\0x\0\n"), 0},
        {SLICE_LITERAL("x\0\n\0"), 0},
        {SLICE_LITERAL("\0x\0\n"), 0},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        FILE *file = fmemopen((void *)(uintptr_t)cases[i].text.ptr,
                              cases[i].text.len, "r");
        struct line_reader lines;
        size_t len;

        line_reader_init(&lines, file);
        for (uint64_t line = 0; line < cases[i].lines_before; line++) {
            cr_expect_not_null(line_reader_next(&lines, &len), "%zu", i);
        }
        cr_expect_null(line_reader_next(&lines, &len), "%zu", i);
        cr_expect_str_eq(lines.error, TEXT_HAS_NUL, "%zu", i);
        cr_expect_eq(lines.number, cases[i].lines_before);
        cr_expect_null(line_reader_next(&lines, &len), "%zu", i);
        line_reader_deinit(&lines);
        (void)fclose(file);
    }
}

Test(cli_lines, number_of_the_first_line_with_invalid_utf8_is_recorded)
{
    FILE *file = fmemopen((void *)(uintptr_t) "a\n\xe4\nb\n", 6, "r");
    struct line_reader lines;
    size_t len;

    line_reader_init(&lines, file);
    while (line_reader_next(&lines, &len) != NULL) {
    }
    cr_expect_eq(lines.first_invalid_line, 2);
    cr_expect_null(lines.error);
    line_reader_deinit(&lines);
    (void)fclose(file);
}

/* Long lines are read in parts. */
Test(cli_lines, ends_and_nuls_are_found_in_lines_of_any_length)
{
    char text[1100];

    for (size_t size = 1; size < sizeof(text); size++) {
        for (size_t i = 0; i < 3; i++) {
            struct line_reader lines;
            size_t len = 0;
            FILE *file;

            memset(text, ' ', size);
            text[size] = " \n"[i]; /* The third character is a NUL. */
            file = fmemopen(text, size + 1, "r");
            line_reader_init(&lines, file);
            cr_expect_eq(line_reader_next(&lines, &len) == NULL, i == 2);
            cr_expect_eq(len, i == 2 ? 0 : size + 1 - i);
            cr_expect_null(line_reader_next(&lines, &len));
            cr_expect_eq(lines.error != NULL, i == 2);
            line_reader_deinit(&lines);
            (void)fclose(file);
        }
    }
}
