/* Keeps the findings of a server sorted by their position in findings.def. */
#include "admin/health/findings.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "admin/tls_probe.h"

static const struct {
    const char *name;
    enum finding_severity severity;
    const char *message, *advice;
} table[] = {
#define FINDING(code, severity, message, advice) \
    [FINDING_##code] = {#code, SEVERITY_##severity, message, advice},
#include "admin/health/findings.def"
};

/* Inserts a finding, and removes every cause except the highest. */
static void insert(struct findings *findings, const struct finding *finding)
{
    size_t at = findings->count, kept = 0;
    bool has_cause = false;

    for (; at > 0 && findings->items[at - 1].code > finding->code; at--) {
        if (at < FINDINGS_MAX) {
            findings->items[at] = findings->items[at - 1];
        }
    }
    if (at < FINDINGS_MAX) {
        findings->items[at] = *finding;
    }
    findings->count += findings->count < FINDINGS_MAX;
    for (size_t i = 0; i < findings->count; i++) {
        bool is_cause = findings->items[i].severity == SEVERITY_CAUSE;

        if (!is_cause || !has_cause) {
            memmove(&findings->items[kept++], &findings->items[i],
                    sizeof(*finding));
        }
        has_cause |= is_cause;
    }
    findings->count = kept;
}

void findings_add_detail(struct findings *findings, enum finding_code code,
                         const char *format, ...)
{
    const char *message = table[code].message, *slot = strstr(message, "%s");
    struct finding finding = {.code = code,
                              .severity = table[code].severity,
                              .name = table[code].name,
                              .advice = table[code].advice};
    char detail[WAIT_TEXT_SIZE + 32];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(detail, sizeof(detail), format, args);
    va_end(args);
    (void)snprintf(
        finding.message, sizeof(finding.message), "%.*s%s%s",
        (int)(slot != NULL ? (size_t)(slot - message) : strlen(message)),
        message, detail, slot != NULL ? slot + 2 : "");
    insert(findings, &finding);
}

void findings_add(struct findings *findings, enum finding_code code)
{
    findings_add_detail(findings, code, "%s", "");
}

bool findings_contain(const struct findings *findings, enum finding_code code)
{
    for (size_t i = 0; i < findings->count; i++) {
        if (findings->items[i].code == code) {
            return true;
        }
    }
    return false;
}

bool findings_is_redundant(const struct findings *findings, size_t index)
{
    const char *advice = findings->items[index].advice;

    for (size_t i = 0; i < index && advice != NULL; i++) {
        if (findings->items[i].advice != NULL &&
            strcmp(findings->items[i].advice, advice) == 0) {
            return true;
        }
    }
    return false;
}

static const struct finding *find_highest(const struct findings *findings,
                                          bool warning)
{
    for (size_t i = 0; i < findings->count; i++) {
        if ((findings->items[i].severity == SEVERITY_WARNING) == warning) {
            return &findings->items[i];
        }
    }
    return NULL;
}

const struct finding *findings_problem(const struct findings *findings)
{
    return find_highest(findings, false);
}

const struct finding *findings_warning(const struct findings *findings)
{
    return find_highest(findings, true);
}
