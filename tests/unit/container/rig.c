/* Parses an environment, and prints the resulting configuration. */
#include "rig.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "server/config/config.h"
#include "tools/container/java_options.h"
#include "tools/container/settings.h"

static char *read_file(void *arg, const char *path, const char **why)
{
    (void)arg;
    if (strcmp(path, "/run/secret") == 0) {
        return mem_copy_text("from-a-file");
    }
    *why = "no such file";
    return NULL;
}

static void report(void *arg, bool error, const char *line)
{
    buf_printf(arg, "%s %s\n", error ? "E" : "N", line);
}

static void expect_no_error(void *arg, bool error, const char *line)
{
    (void)arg;
    cr_expect_not(error, "%s", line);
}

void rig_read(const char *const *environment, struct buf *out)
{
    char *copies[ENVIRONMENT_MAX + 1] = {NULL};
    struct settings_input input = {.environment = copies,
                                   .read_file = read_file,
                                   .report = report,
                                   .arg = out};
    struct settings settings;
    struct config config = {0};
    struct buf properties = {0};
    size_t from;

    for (size_t i = 0; environment[i] != NULL; i++) {
        cr_assert_lt(i, ENVIRONMENT_MAX);
        copies[i] = mem_copy_text(environment[i]);
    }
    settings_read(&settings, &input);
    settings.input = &input;
    java_options_format(&settings, &properties);
    buf_deinit(&properties);
    from = out->len;
    settings_print(&settings, "/conf", (struct slice){NULL, 0}, out);
    if (settings.errors == 0) {
        (void)config_parse(&config, "z", (const char *)out->data + from,
                           out->len - from, expect_no_error, NULL);
        config_deinit(&config);
    }
    buf_printf(out, "myid=%s\n",
               settings.my_id != NULL ? settings.my_id : "none");
    buf_append(out, buf_bytes(&settings.jaas));
    buf_append(out, buf_bytes(&settings.secrets));
    settings_deinit(&settings);
    for (size_t i = 0; copies[i] != NULL; i++) {
        mem_free(copies[i]);
    }
}

static bool has_line(struct buf *text, const char *line, size_t len)
{
    const char *at = buf_text(text);

    while ((at = strstr(at, line)) != NULL) {
        if ((at == buf_text(text) || at[-1] == '\n') && at[len] == '\n') {
            return true;
        }
        at++;
    }
    return false;
}

void rig_expect(const char *const *image, const struct rig_row *rows,
                size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *environment[ENVIRONMENT_MAX + 1] = {NULL};
        char *lines = mem_copy_text(rows[i].lines), *rest = lines, *line;
        struct buf text = {0};
        size_t used = 0;

        for (; image[used] != NULL; used++) {
            environment[used] = image[used];
        }
        environment[used] = rows[i].variable;
        rig_read(environment, &text);
        while ((line = strsep(&rest, "\n")) != NULL) {
            cr_expect(has_line(&text, line, strlen(line)),
                      "%s: no line %s in:\n%s", rows[i].variable, line,
                      buf_text(&text));
        }
        buf_deinit(&text);
        mem_free(lines);
    }
}

void rig_expect_all(const char *const *environment, const char *text)
{
    struct buf out = {0};

    rig_read(environment, &out);
    cr_expect_str_eq(buf_text(&out), text);
    buf_deinit(&out);
}
