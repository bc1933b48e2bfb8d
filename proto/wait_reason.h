/* Describes why a server is not serving clients. The hlth command reports a
 * reason as a stable code for programs and as a message for people. */
#ifndef CORRAL_PROTO_WAIT_REASON_H
#define CORRAL_PROTO_WAIT_REASON_H

#include <stdbool.h>
#include <stdint.h>

/* The buffer size for a message. */
#define WAIT_TEXT_SIZE 512
#define WAIT_SECONDS_UNLIMITED UINT32_MAX

/* Only the names from wait_code_name() are sent, never these values. */
enum wait_code {
    /* The server is serving, or it reported a reason that is unknown here. */
    WAIT_CODE_NONE,
#define WAIT(code, name, message, advice) WAIT_CODE_##code,
#include "proto/wait_reasons.def"
    WAIT_CODES_COUNT
};

/* The lists of servers that can accompany a code, in the order of output. */
enum wait_list {
    WAIT_LIST_NOT_VOTING,
    WAIT_LIST_ALSO_NOT_VOTING,
    WAIT_LIST_WITH_DATA,
    WAIT_LIST_WITHOUT_DATA,
    WAIT_LIST_UNREACHABLE,
    WAIT_LIST_ZOOKEEPER,
    WAIT_LIST_ABSENT,
    WAIT_LIST_FOREIGN, /* servers whose data belongs to another ensemble */
    WAIT_LIST_OTHER_SIDE,
    WAIT_LISTS_COUNT
};

/* Initialize this struct to zero. An empty string is omitted from the text. */
struct wait_reason {
    enum wait_code code;
    char leader[24]; /* the leader's server number */
    char phase[16];  /* the name of the protocol phase */
    /* The remaining time, WAIT_SECONDS_UNLIMITED, or 0 to omit the time. */
    uint32_t seconds_left;
    /* The directories that had nothing to import, or NULL. Borrowed. */
    const char *data_dir, *log_dir;
    /* Server numbers, such as "1, 3". Each list holds 64 three-digit ones. */
    char lists[WAIT_LISTS_COUNT][320];
};

/* Returns the stable name of a code, such as "no_quorum". */
const char *wait_code_name(enum wait_code code);
/* Returns the code with that name, or WAIT_CODE_NONE if there is none. */
enum wait_code wait_code_from_name(const char *name);

void wait_reason_add_server(struct wait_reason *reason, enum wait_list list,
                            uint64_t number);
/* Moves a server from WAIT_LIST_UNREACHABLE to WAIT_LIST_ZOOKEEPER. */
void wait_reason_add_zookeeper(struct wait_reason *reason, uint64_t number);
/* Writes the message for people, which is empty for WAIT_CODE_NONE. */
void wait_reason_format(const struct wait_reason *reason,
                        char text[WAIT_TEXT_SIZE]);

#endif
