/* Converts between the code, the message and the legacy sentence of the reason
 * why a server is not serving clients. */
#include "proto/wait_reason.h"

#include <inttypes.h>
#include <string.h>

#include "base/line.h"

/* Never change a name or a legacy text. A message may change, but it must not
 * contain "server.", which tools take for the start of the membership lines in
 * the reply to hlth. */
static const struct {
    const char *name, *message;
    /* The leader's number, if any, goes between legacy and legacy_end. */
    const char *legacy, *legacy_end;
} codes[WAIT_CODES_COUNT] = {
    [WAIT_CODE_NONE] = {"", "", "", ""},
    [WAIT_CODE_ELECTING] = {"electing", "leader election in progress",
                            "no leader is elected yet", ""},
    [WAIT_CODE_ELECTED] =
        {"elected", "elected as leader, waiting for a quorum of followers",
         "elected, waiting for a quorum to follow", ""},
    [WAIT_CODE_SYNCING] = {"syncing", "synchronizing with the leader",
                           "copying from server ", ""},
    [WAIT_CODE_NO_QUORUM] = {"no_quorum",
                             "no quorum: too few voters are reachable",
                             "no quorum of the voters is connected", ""},
    [WAIT_CODE_NO_QUORUM_WITH_DATA] =
        {"no_quorum_with_data",
         "no quorum: too few voters with data are reachable",
         "no quorum of the voters with data is connected", ""},
    [WAIT_CODE_CORRUPT] = {"corrupt", "this server's data is corrupt",
                           "the data are damaged", ""},
    [WAIT_CODE_DATA_LOST] = {"data_lost",
                             "this server has lost its data and is waiting to "
                             "resynchronize from a leader",
                             "data lost, waiting for a leader to copy from",
                             ""},
    [WAIT_CODE_QUORUM_DATA_LOST] =
        {"quorum_data_lost",
         "no quorum: too many voters have lost their data (corrald "
         "--new-ensemble recovers the ensemble from one voter's data)",
         "too many voters have lost their data: corrald --new-ensemble goes on "
         "with what one of them has",
         ""},
    [WAIT_CODE_ONLY_COPY] =
        {"only_copy",
         "only this server has data (run corrald --new-ensemble on this server "
         "to start the ensemble from its data)",
         "only this server has data: corrald --new-ensemble begins the "
         "ensemble with them",
         ""},
    [WAIT_CODE_EMPTY_NO_LEADER] =
        {"empty_no_leader",
         "this server has no data and is waiting to synchronize with a leader",
         "empty, waiting for a leader to copy from", ""},
    [WAIT_CODE_EMPTY_BOOTSTRAP] =
        {"empty_bootstrap",
         "this server has no data and is waiting for all voters to start, or "
         "for an existing leader",
         "empty, waiting for all voters or for a leader", ""},
    [WAIT_CODE_EMPTY_EXISTING_ENSEMBLE] =
        {"empty_existing_ensemble",
         "this server has no data and is waiting for the existing ensemble "
         "because of its dynamicConfigFile or db.autocreate=false (use "
         "--bootstrap to create a new ensemble)",
         "empty, and the dynamicConfigFile is of an ensemble that has data: "
         "waiting for it (--bootstrap begins a new one)",
         ""},
    [WAIT_CODE_EMPTY_PEERS_JOINING] =
        {"empty_peers_joining",
         "cannot create a new ensemble: no server has data, but some servers "
         "are waiting to join an existing ensemble",
         "empty, as all others, but some wait to be added", ""},
    [WAIT_CODE_JOIN_NOT_ADDED] =
        {"join_not_added",
         "not a member yet: waiting to be added to the ensemble",
         "no member yet: waiting to be added", ""},
    [WAIT_CODE_JOIN_PEERS_EMPTY] =
        {"join_peers_empty",
         "not a member yet: waiting to be added to the ensemble, but the other "
         "servers have no data either",
         "no member yet: waiting to be added, but all others are empty, too",
         ""},
    [WAIT_CODE_JOIN_NO_PEERS] = {"join_no_peers",
                                 "not a member yet, and zoo.cfg lists no other "
                                 "servers (list all members in zoo.cfg)",
                                 "no member yet, and the zoo.cfg names no "
                                 "other server: name all members there",
                                 ""},
    [WAIT_CODE_JOIN_NO_LEADER] = {"join_no_leader",
                                  "not a member yet: waiting for a leader",
                                  "no member yet: waiting for a leader", ""},
    [WAIT_CODE_JOIN_PEERS_WAITING] =
        {"join_peers_waiting",
         "not a member yet: waiting for a leader, but no other server can vote "
         "either (on the servers that were already members, remove "
         "joinEnsemble from zoo.cfg and list all members there)",
         "no member yet: waiting for a leader, but the others wait, too: take "
         "joinEnsemble out of the zoo.cfg of those that were members, and name "
         "all members there",
         ""},
    [WAIT_CODE_JOIN_SYNCED] =
        {"join_synced",
         "not a member yet: synchronized, but the leader has not added this "
         "server to the ensemble (corral server replace reports the reason)",
         "no member yet: it has its copy of server ",
         ", which waits to name it: corral member replace says why"},
    [WAIT_CODE_REMOVED] = {"removed",
                           "this server was removed from the ensemble",
                           "no member: it was removed", ""},
    [WAIT_CODE_RESTART_WAIT] =
        {"restart_wait",
         "waiting for the absent voters, because a restarted voter may have "
         "outdated data (restartWaitMs)",
         "waiting for the absent voters after a restart", ""},
};

/* A list is printed as its label, the server numbers and the hint. */
static const struct {
    const char *label, *legacy_label, *hint;
} lists[WAIT_LISTS_COUNT] = {
    [WAIT_LIST_NOT_VOTING] = {"; servers that cannot vote: ",
                              "; without a vote: ", ""},
    [WAIT_LIST_ALSO_NOT_VOTING] = {"; other servers that cannot vote: ",
                                   "; also without a vote: ", ""},
    [WAIT_LIST_WITH_DATA] = {"; servers with data: ", "; not empty: ", ""},
    [WAIT_LIST_WITHOUT_DATA] = {"; servers without data: ", "; without data: ",
                                ""},
    [WAIT_LIST_UNREACHABLE] = {"; unreachable servers: ", "; no link to: ", ""},
    [WAIT_LIST_ABSENT] = {"; absent voters: ", "; absent voters: ", ""},
    [WAIT_LIST_FOREIGN] = {"; servers with data from a different ensemble: ",
                           "; with data of another ensemble: ",
                           " (see corrald --quarantine)"},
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

static void append_lists(const struct wait_reason *reason, bool legacy,
                         struct line *line)
{
    for (size_t i = 0; i < WAIT_LISTS_COUNT; i++) {
        if (reason->code != WAIT_CODE_NONE && reason->lists[i][0] != '\0') {
            line_printf(line, "%s%s%s",
                        legacy ? lists[i].legacy_label : lists[i].label,
                        reason->lists[i], lists[i].hint);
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
    append_lists(reason, false, &line);
}

void wait_reason_format_legacy(const struct wait_reason *reason,
                               char text[WAIT_TEXT_SIZE])
{
    struct line line = {.size = WAIT_TEXT_SIZE};

    line.text = text;
    line_printf(&line, "%s%s%s", codes[reason->code].legacy, reason->leader,
                codes[reason->code].legacy_end);
    if (reason->phase[0] != '\0') {
        line_printf(&line, " (%s)", reason->phase);
    }
    append_lists(reason, true, &line);
}

/* Copies the leading characters of text that occur in accept, without trailing
 * spaces. Returns the text after them. */
static const char *copy_span(const char *text, const char *accept, char *to,
                             size_t size)
{
    struct line line = {.size = size};
    size_t len = strspn(text, accept);

    while (len > 0 && text[len - 1] == ' ') {
        len--;
    }
    line.text = to;
    line_printf(&line, "%.*s", (int)len, text);
    return text + len;
}

bool wait_reason_parse_legacy(const char *text, struct wait_reason *reason)
{
    size_t matched = 0;

    *reason = (struct wait_reason){0};
    /* Use the longest match, because some sentences extend other ones. */
    for (int code = 0; code < WAIT_CODES_COUNT; code++) {
        size_t len = strlen(codes[code].legacy);

        if (len > matched && strncmp(text, codes[code].legacy, len) == 0) {
            reason->code = (enum wait_code)code;
            matched = len;
        }
    }
    if (matched == 0) {
        return false;
    }
    text = copy_span(text + matched, "0123456789", reason->leader,
                     sizeof(reason->leader));
    if (strncmp(text, " (", 2) == 0) {
        text = copy_span(text + 2, "abcdefghijklmnopqrstuvwxyz", reason->phase,
                         sizeof(reason->phase));
    }
    for (size_t i = 0; i < WAIT_LISTS_COUNT; i++) {
        const char *label = strstr(text, lists[i].legacy_label);

        if (label != NULL) {
            (void)copy_span(label + strlen(lists[i].legacy_label),
                            "0123456789, ", reason->lists[i],
                            sizeof(reason->lists[i]));
        }
    }
    return true;
}
