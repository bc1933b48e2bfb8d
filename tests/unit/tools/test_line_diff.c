/* Tests of the difference between two texts. */
#include <criterion/criterion.h>

#include "base/buf.h"
#include "tools/corral/history/line_diff.h"

static void append(void *out, char sign, struct slice line)
{
    buf_printf(out, "%c", sign);
    buf_append(out, line);
}

static void expect(const char *before, const char *after, const char *wanted)
{
    struct buf out = {0};

    line_diff(slice_from_text(before), slice_from_text(after), append, &out);
    cr_expect_str_eq(buf_text(&out), wanted);
    buf_deinit(&out);
}

Test(line_diff, only_changed_lines_and_their_context_are_shown)
{
    expect("a\n", "a\n", "");
    expect("", "a", "+a");
    expect("a\n", "", "-a\n");
    expect("a", "a\n", "-a+a\n");
    expect("a\na\n", "a\na\na\n", " a\n a\n+a\n");
    expect("1\nx\ny\n2\n", "x\nz\ny\n", "-1\n x\n+z\n y\n-2\n");
    expect("1\na\nb\nc\nd\ne\n2\n", "a\nb\nc\nd\ne\n3\n",
           "-1\n a\n b\n. d\n e\n-2\n+3\n");
}

static void count(void *counts, char sign, struct slice line)
{
    (void)line;
    ((int *)counts)[sign == '-' ? 0 : sign == '+' ? 1 : 2]++;
}

Test(line_diff, very_long_changed_range_is_shown_as_fully_replaced)
{
    struct buf before = {0}, after = {0};
    int counts[3] = {0};

    for (int i = 0; i < 50000; i++) {
        buf_printf(&before, "%d\n", i);
        buf_printf(&after, "%d\n", i + 1);
    }
    line_diff(buf_bytes(&before), buf_bytes(&after), count, counts);
    cr_expect(counts[0] == 50000 && counts[1] == 50000 && counts[2] == 0);
    buf_deinit(&before);
    buf_deinit(&after);
}
