/* Names and formats the reason why a server is not serving clients. */
#include "proto/wait_reason.h"

#include <inttypes.h>
#include <string.h>

#include "base/line.h"
#include "base/parse.h"

static const struct {
    const char *name, *message;
} codes[WAIT_CODES_COUNT] = {
    [WAIT_CODE_NONE] = {"", ""},
#define WAIT(code, name, message, advice) [WAIT_CODE_##code] = {name, message},
#include "proto/wait_reasons.def"
};

/* A list is printed as its label and the server numbers. */
static const char *const labels[WAIT_LISTS_COUNT] = {
    [WAIT_LIST_NOT_VOTING] = "servers that cannot vote",
    [WAIT_LIST_ALSO_NOT_VOTING] = "other servers that cannot vote",
    [WAIT_LIST_WITH_DATA] = "servers with data",
    [WAIT_LIST_WITHOUT_DATA] = "servers without data",
    [WAIT_LIST_UNREACHABLE] = "unreachable servers",
    [WAIT_LIST_ZOOKEEPER] = "servers that run ZooKeeper",
    [WAIT_LIST_ABSENT] = "absent voters",
    [WAIT_LIST_FOREIGN] = "servers with data from a different ensemble",
    [WAIT_LIST_OTHER_SIDE] = "servers on the other side",
};

const char *wait_code_name(enum wait_code code)
{
    return codes[code].name;
}

enum wait_code wait_code_from_name(const char *name)
{
    for (int code = 0; code < WAIT_CODES_COUNT; code++) {
        if (strcmp(name, codes[code].name) == 0) {
            return (enum wait_code)code;
        }
    }
    return WAIT_CODE_NONE;
}

void wait_reason_add_server(struct wait_reason *reason, enum wait_list list,
                            uint64_t number)
{
    struct line line = {.text = reason->lists[list],
                        .size = sizeof(reason->lists[list]),
                        .len = strlen(reason->lists[list])};

    line_printf(&line, "%s%" PRIu64, line.len > 0 ? ", " : "", number);
}

void wait_reason_add_zookeeper(struct wait_reason *reason, uint64_t number)
{
    char *unreachable = reason->lists[WAIT_LIST_UNREACHABLE];
    char before[sizeof(reason->lists[0])];
    struct slice rest;
    uint64_t other;

    memcpy(before, unreachable, sizeof(before));
    unreachable[0] = '\0';
    for (rest = slice_from_text(before); rest.len > 0;) {
        if (parse_uint(parse_field(&rest, ','), 10, UINT64_MAX, &other) &&
            other != number) {
            wait_reason_add_server(reason, WAIT_LIST_UNREACHABLE, other);
        }
        rest = slice_after(rest, rest.len > 0 ? 1 : 0); /* the space */
    }
    wait_reason_add_server(reason, WAIT_LIST_ZOOKEEPER, number);
}

static void append_lists(const struct wait_reason *reason, struct line *line)
{
    for (size_t i = 0; i < WAIT_LISTS_COUNT; i++) {
        if (reason->code != WAIT_CODE_NONE && reason->lists[i][0] != '\0') {
            line_printf(line, "; %s: %s", labels[i], reason->lists[i]);
            if (i == WAIT_LIST_FOREIGN) {
                line_printf(line, " (see corrald --quarantine)");
            }
        }
    }
}

void wait_reason_format(const struct wait_reason *reason,
                        char text[WAIT_TEXT_SIZE])
{
    struct line line = {.size = WAIT_TEXT_SIZE};

    line.text = text;
    line_printf(&line, "%s", codes[reason->code].message);
    if (reason->leader[0] != '\0') {
        line_printf(&line, "; leader: server %s", reason->leader);
    }
    if (reason->phase[0] != '\0') {
        line_printf(&line, "; phase: %s", reason->phase);
    }
    if (reason->seconds_left == WAIT_SECONDS_UNLIMITED) {
        line_printf(&line, "; time left: unlimited");
    } else if (reason->seconds_left != 0) {
        line_printf(&line, "; time left: %" PRIu32 " s", reason->seconds_left);
    }
    append_lists(reason, &line);
    if (reason->data_dir != NULL) {
        line_printf(&line, "; searched: %s/version-2", reason->data_dir);
        if (strcmp(reason->data_dir, reason->log_dir) != 0) {
            line_printf(&line, ", %s/version-2", reason->log_dir);
        }
    }
}
