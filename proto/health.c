/* Implements the codec of the health report from the table in health.def. */
#include "proto/health.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void health_report_init(struct health_report *report)
{
    health_report_parse(report, NULL);
}

/* Fills a hidden field with its value from a report without any fields. */
static void hide_field(bool hidden, void *field, const void *unreported,
                       size_t size)
{
    if (hidden) {
        memcpy(field, unreported, size);
    }
}

void health_report_restrict(struct health_report *report,
                            enum health_audience audience)
{
    struct health_report empty;

    health_report_init(&empty);
#define NUMBER(name, visibility, description)                              \
    hide_field(audience < HEALTH_##visibility, &report->name, &empty.name, \
               sizeof(empty.name));
#define BOOL NUMBER
#define TEXT(name, size, visibility, description) \
    NUMBER(name, visibility, description)
#include "proto/health.def"
}

static void print_number(struct json *json, struct buf *out, const char *name,
                         int64_t value, bool present)
{
    if (present && json != NULL) {
        json_int(json, name, value);
    } else if (present) {
        buf_printf(out, "%s\t%" PRId64 "\n", name, value);
    }
}

static void print_text(struct json *json, struct buf *out, const char *name,
                       const char *text, bool present)
{
    if (present && json != NULL) {
        json_text(json, name, text[0] != '\0' ? text : NULL);
    } else if (present && text[0] != '\0') {
        buf_printf(out, "%s\t%s\n", name, text);
    }
}

void health_report_print(const struct health_report *report, struct json *json,
                         struct buf *out)
{
#define NUMBER(name, visibility, description)    \
    print_number(json, out, #name, report->name, \
                 report->name != HEALTH_UNKNOWN);
#define BOOL(name, visibility, description) \
    print_number(json, out, #name, report->name, true);
#define FLAG(name, visibility, description) \
    print_number(json, out, #name, 1, report->name);
#define TEXT(name, size, visibility, description) \
    print_text(json, out, #name, report->name, true);
#define DETAIL(name, size, condition, visibility, description) \
    print_text(json, out, #name, report->name, condition);
#include "proto/health.def"
}

const char *health_find_value(const char *text, const char *key)
{
    size_t len = strlen(key);

    while (text != NULL && *text != '\0') {
        if (strncmp(text, key, len) == 0) {
            return text + len;
        }
        text = strchr(text, '\n');
        text = text == NULL ? NULL : text + 1;
    }
    return NULL;
}

int64_t health_find_number(const char *text, const char *key)
{
    const char *value = health_find_value(text, key);

    return value == NULL ? HEALTH_UNKNOWN : strtoll(value, NULL, 10);
}

void health_find_text(const char *text, const char *key, char *to, size_t size)
{
    const char *value = health_find_value(text, key);

    value = value == NULL ? "" : value;
    (void)snprintf(to, size, "%.*s", (int)strcspn(value, "\r\n"), value);
}

void health_report_parse(struct health_report *report, const char *text)
{
    *report = (struct health_report){0};
#define NUMBER(name, visibility, description) \
    report->name = health_find_number(text, #name "\t");
#define BOOL(name, visibility, description) \
    report->name = health_find_number(text, #name "\t") > 0;
#define TEXT(name, size, visibility, description) \
    health_find_text(text, #name "\t", report->name, size);
#include "proto/health.def"
}
