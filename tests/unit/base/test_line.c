/* Tests of lines that are written into a fixed buffer. */
#include <criterion/criterion.h>
#include <string.h>

#include "base/line.h"

Test(base_line, successive_writes_are_appended)
{
    char text[32];
    struct line line = {.text = text, .size = sizeof(text)};

    line_printf(&line, "a=%d", 1);
    line_printf(&line, " b=%s", "two");
    cr_expect_str_eq(text, "a=1 b=two");
    cr_expect_eq(line.len, strlen(text));
}

/* As with snprintf(), the caller learns how much space the text needs. */
Test(base_line, overflow_is_truncated_but_counted_in_the_length)
{
    char text[8] = "xxxxxxx";
    struct line line = {.text = text, .size = 5};

    line_printf(&line, "abc");
    line_printf(&line, "def");
    line_printf(&line, "ghi");
    cr_expect_str_eq(text, "abcd");
    cr_expect_eq(text[5], 'x');
    cr_expect_eq(line.len, 9);
}

Test(base_line, zero_size_buffer_only_counts_the_length)
{
    struct line line = {0};

    line_printf(&line, "%s", "abc");
    cr_expect_eq(line.len, 3);
}
