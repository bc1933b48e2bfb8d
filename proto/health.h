/* Prints and parses the health report, which is the reply to the four-letter
 * command hlth. health.def lists the fields. */
#ifndef CORRAL_PROTO_HEALTH_H
#define CORRAL_PROTO_HEALTH_H

#include "base/json.h"
#include "proto/wait_reason.h"

#define HEALTH_UNKNOWN (-1)
/* The buffer size for a list of up to 64 server IDs, such as "1, 3". */
#define HEALTH_LIST_SIZE 320

/* Who receives a report. Each audience also sees the fields of the audiences
 * before it. */
enum health_audience {
    /* A client that has not authenticated although the server requires it. */
    HEALTH_PUBLIC,
    /* Such a client of a waiting server, whose wait reason names its peers. */
    HEALTH_WAITING,
    HEALTH_TRUSTED,  /* A client that could open a session. */
    HEALTH_OPERATOR, /* A client of the operator socket. */
};

/* The fields are in the order of output. */
// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding)
struct health_report {
#define NUMBER(name, visibility, description) int64_t name;
#define BOOL(name, visibility, description) bool name;
#define TEXT(name, size, visibility, description) char name[size];
#include "proto/health.def"
};

/* Marks all fields as not reported. */
void health_report_init(struct health_report *report);
/* Marks the fields that the audience must not see as not reported. */
void health_report_restrict(struct health_report *report,
                            enum health_audience audience);
/* Adds the fields to the open object in json. If json is NULL, appends them to
 * out as text. */
void health_report_print(const struct health_report *report, struct json *json,
                         struct buf *out);
/* Initializes the report from its text, which may be NULL. Ignores unknown
 * fields, and truncates values that are too long. */
void health_report_parse(struct health_report *report, const char *text);

/* The remaining functions read the first line of text that starts with key.
 * They also suit the replies to srvr and mntr. text may be NULL. */

/* Returns a pointer to the character after the key, or NULL. */
const char *health_find_value(const char *text, const char *key);
/* Returns the number after the key, or HEALTH_UNKNOWN. */
int64_t health_find_number(const char *text, const char *key);
/* Copies the rest of the line, or "" if there is no such line. */
void health_find_text(const char *text, const char *key, char *to, size_t size);

#endif
