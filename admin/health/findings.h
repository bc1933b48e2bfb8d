/* Collects the findings of one server in order of priority. findings.def lists
 * the possible findings. */
#ifndef CORRAL_ADMIN_HEALTH_FINDINGS_H
#define CORRAL_ADMIN_HEALTH_FINDINGS_H

#include <stddef.h>

#include "proto/wait_reason.h"

#define FINDINGS_MAX 16
#define FINDING_MESSAGE_SIZE (WAIT_TEXT_SIZE + 40)

enum finding_code {
    FINDING_NONE,
#define FINDING(code, severity, message, advice) FINDING_##code,
#include "admin/health/findings.def"
};

enum finding_severity {
    SEVERITY_WARNING, /* A condition that may become a problem. */
    SEVERITY_PROBLEM, /* A condition that makes the server unhealthy. */
    /* A problem that explains why the server is not serving clients. A server
     * keeps only its highest cause, because the advice for a less specific
     * cause, such as 'corrald --new-ensemble', could destroy data. */
    SEVERITY_CAUSE,
};

struct finding {
    enum finding_code code;
    enum finding_severity severity;
    const char *name;   /* the code as text, in uppercase */
    const char *advice; /* the recommended action, or NULL */
    char message[FINDING_MESSAGE_SIZE];
};

/* Initialize this struct to zero. The highest priority comes first. */
struct findings {
    struct finding items[FINDINGS_MAX];
    size_t count;
};

/* Adds a finding. If the list is full, the lowest finding is dropped. */
void findings_add(struct findings *findings, enum finding_code code);
/* Like findings_add(), for a finding whose message has a detail. */
void findings_add_detail(struct findings *findings, enum finding_code code,
                         const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool findings_contain(const struct findings *findings, enum finding_code code);
/* Returns true if a higher finding has the same advice as the finding at this
 * index. Both then describe one fault, so only the higher is displayed. */
bool findings_is_redundant(const struct findings *findings, size_t index);
/* These functions return the highest problem or warning, or NULL. */
const struct finding *findings_problem(const struct findings *findings);
const struct finding *findings_warning(const struct findings *findings);

#endif
