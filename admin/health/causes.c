/* Explains why a server does not reply or does not serve clients. */
#include "admin/health/causes.h"

#include "admin/health/failover.h"
#include "admin/health/replacement.h"

/* Returns true if the certificate of the server on this machine has expired.
 * The operator's queries use that certificate by default. */
static bool has_own_certificate_expired(const struct servers *servers)
{
    bool expired = false;

    for (size_t i = 0; i < servers->count; i++) {
        expired |= servers->items[i].local &&
                   servers->items[i].state.report.certificate_ended > 0;
    }
    return expired;
}

void causes_check_reply(const struct servers *servers,
                        struct server_state *state)
{
    if (state->answered) {
        return;
    }
    if (state_has_tls_failure(state) && has_own_certificate_expired(servers)) {
        findings_add_detail(&state->findings, FINDING_NO_REPLY_OWN_CERTIFICATE,
                            "%s", state->failure_text);
    }
    /* A member that other servers are connected to must not be replaced. */
    findings_add_detail(&state->findings,
                        state->failure == FINDING_NO_REPLY &&
                                failover_is_seen_running(servers, state->number)
                            ? FINDING_NO_REPLY_BUT_RUNNING
                            : state->failure,
                        "%s", state->failure_text);
}

/* ---- waiting servers ---- */

/* A wait code without an entry resolves without intervention. */
static const enum finding_code wait_findings[WAIT_CODES_COUNT] = {
    [WAIT_CODE_NO_QUORUM] = FINDING_NO_QUORUM,
    [WAIT_CODE_NO_QUORUM_WITH_DATA] = FINDING_NO_QUORUM,
    [WAIT_CODE_IMPORTED] = FINDING_IMPORTED,
    [WAIT_CODE_IMPORTS_OUTDATED] = FINDING_IMPORTS_OUTDATED,
    [WAIT_CODE_NOTHING_IMPORTED] = FINDING_NOTHING_IMPORTED,
    [WAIT_CODE_COMPETING_LEADER] = FINDING_WAITING_IN_SPLIT_BRAIN,
    [WAIT_CODE_RESTART_WAIT] = FINDING_RESTART_WAIT,
    [WAIT_CODE_ONLY_COPY] = FINDING_ONLY_COPY,
    [WAIT_CODE_QUORUM_DATA_LOST] = FINDING_QUORUM_DATA_LOST,
    [WAIT_CODE_DATA_LOST] = FINDING_DATA_LOST,
    [WAIT_CODE_EMPTY_BOOTSTRAP] = FINDING_BOOTSTRAP,
    [WAIT_CODE_EMPTY_NO_LEADER] = FINDING_NO_DATA,
    [WAIT_CODE_EMPTY_EXISTING_ENSEMBLE] = FINDING_NO_DATA,
    [WAIT_CODE_EMPTY_PEERS_JOINING] = FINDING_ALL_JOINING,
    [WAIT_CODE_JOIN_PEERS_EMPTY] = FINDING_NOTHING_TO_JOIN,
    [WAIT_CODE_JOIN_NOT_ADDED] = FINDING_NOT_ADDED,
    [WAIT_CODE_JOIN_NO_PEERS] = FINDING_JOINING,
    [WAIT_CODE_JOIN_NO_LEADER] = FINDING_JOINING,
    [WAIT_CODE_JOIN_PEERS_WAITING] = FINDING_JOINING,
    [WAIT_CODE_JOIN_SYNCED] = FINDING_JOINING,
    [WAIT_CODE_REMOVED] = FINDING_REMOVED,
};

const struct server_state *
causes_find_other_revocation_list(const struct servers *servers,
                                  const struct server_state *state)
{
    const struct server_state *longest = &servers->items[0].state;

    for (size_t i = 1; i < servers->count; i++) {
        if (servers->items[i].state.report.revoked_keys >
            longest->report.revoked_keys) {
            longest = &servers->items[i].state;
        }
    }
    return longest->report.revoked_keys <= 0 ||
                   state->report.certificate_days == HEALTH_UNKNOWN ||
                   (state->report.revoked_keys ==
                        longest->report.revoked_keys &&
                    state->report.revoked_keys_checksum ==
                        longest->report.revoked_keys_checksum)
               ? NULL
               : longest;
}

/* Returns true if the server lacks a quorum of the stored voters and zoo.cfg
 * lists different voters. */
static bool waits_with_ignored_edit(const struct server_state *state)
{
    return state->wait_code == WAIT_CODE_NO_QUORUM &&
           state->report.voters_differ[0] != '\0' && !state->has_foreign_peers;
}

/* Returns true if the server sees no quorum although a quorum may exist. */
static bool is_isolated(const struct servers *servers,
                        const struct server_state *state)
{
    bool has_quorum = servers->quorum_unknown;

    for (size_t i = 0; i < servers->count; i++) {
        has_quorum |= state_is_in_quorum(&servers->items[i].state);
    }
    return has_quorum && (state_has_lost_majority(state) ||
                          state->wait_code == WAIT_CODE_NO_QUORUM ||
                          state->wait_code == WAIT_CODE_NO_QUORUM_WITH_DATA ||
                          state->wait_code == WAIT_CODE_DATA_LOST);
}

/* Returns true for an empty server that a formerly standalone server is
 * joining. The empty server reports that data was lost, but the operator must
 * act on the server that has the data. */
static bool waits_for_only_copy(const struct servers *servers,
                                const struct server_state *state)
{
    bool found = false;

    for (size_t i = 0; i < servers->count; i++) {
        found |= servers->items[i].state.wait_code == WAIT_CODE_ONLY_COPY;
    }
    return found && state->wait_code == WAIT_CODE_QUORUM_DATA_LOST;
}

static void describe_wait(const struct server_state *state, bool isolated,
                          struct buf *out)
{
    const struct health_report *report = &state->report;

    if (isolated && state_has_lost_majority(state)) {
        /* The server's own message recommends 'corrald --new-ensemble', which
         * would split the ensemble and discard acknowledged writes. */
        buf_append_text(out, "not connected to the ensemble's quorum");
    } else if (state->role == SERVER_ROLE_READ_ONLY) {
        buf_append_text(out, "read-only: not connected to a leader");
    } else if (state->certificate_ended) {
        /* The other servers refuse connections from such a server. */
        buf_printf(out, "%s certificate has expired; %s",
                   state_only_ca_expired(state) ? "CA" : "TLS",
                   report->wait_message);
    } else if (waits_with_ignored_edit(state)) {
        buf_printf(out,
                   "no quorum: the list of servers in zoo.cfg is ignored, and "
                   "the voters are still %s",
                   report->voters_differ);
    } else {
        buf_append_text(out, report->wait_message);
    }
}

/* Returns the finding whose advice suits a waiting server best. */
static enum finding_code classify_wait(const struct servers *servers,
                                       const struct server_state *state,
                                       bool isolated)
{
    if (replacement_is_suspended(servers, state)) {
        return FINDING_WAITING_DURING_REPLACEMENT;
    }
    if (state->wait_code == WAIT_CODE_NO_QUORUM &&
        causes_find_other_revocation_list(servers, state) != NULL) {
        return FINDING_WAITING_POSSIBLY_REVOKED;
    }
    if (state->certificate_ended) {
        return state_only_ca_expired(state)
                   ? FINDING_WAITING_WITH_EXPIRED_CA
                   : FINDING_WAITING_WITH_EXPIRED_CERTIFICATE;
    }
    if (state->has_foreign_peers) {
        return FINDING_FOREIGN_DATA;
    }
    if (isolated && servers->quorum_unknown) {
        return FINDING_WAITING; /* The TLS failures must be resolved first. */
    }
    if (waits_with_ignored_edit(state)) {
        return isolated ? FINDING_ISOLATED_WITH_IGNORED_EDIT
                        : FINDING_NO_QUORUM_WITH_IGNORED_EDIT;
    }
    if (isolated) {
        return FINDING_ISOLATED;
    }
    return wait_findings[state->wait_code] != FINDING_NONE
               ? wait_findings[state->wait_code]
               : FINDING_WAITING;
}

void causes_check_wait(const struct servers *servers,
                       struct server_state *state)
{
    struct findings *findings = &state->findings;
    bool isolated = is_isolated(servers, state);
    struct buf reason = {0};

    if (state->wait_code == WAIT_CODE_NO_QUORUM &&
        state->report.crl_expired > 0) {
        findings_add(findings, FINDING_CRL_PREVENTS_QUORUM);
    }
    /* A disk that hangs is also the reason why its server does not serve. */
    if (!state->answered || state_is_serving(state) ||
        state->report.disk_hangs) {
        return;
    }
    if (state->lagging && state->wait_code == WAIT_CODE_SYNCING) {
        findings_add(findings, FINDING_CATCHING_UP);
    }
    if (!isolated && waits_for_only_copy(servers, state)) {
        findings_add(findings, FINDING_WAITING_FOR_ONLY_COPY);
    }
    describe_wait(state, isolated, &reason);
    if (reason.len == 0 && state->wait_code == WAIT_CODE_NONE) {
        findings_add(findings, FINDING_NOT_SERVING);
    } else {
        findings_add_detail(
            findings, classify_wait(servers, state, isolated), "%s",
            reason.len > 0 ? buf_text(&reason) : "not serving clients");
    }
    buf_deinit(&reason);
}

/* ---- refused handshakes ---- */

/* Returns the servers with which state has the mismatch. Includes those that
 * report it themselves, because a server without a secret accepts a handshake
 * and does not learn why the other end then closes the link. */
static struct server_ids find_peers(const struct server_state *state,
                                    const struct servers *servers,
                                    size_t mismatch)
{
    struct server_ids peers = state->mismatches[mismatch];

    for (size_t i = 0; i < servers->count && peers.count < STATE_IDS_MAX; i++) {
        if (server_ids_contain(&servers->items[i].state.mismatches[mismatch],
                               state->number) &&
            !server_ids_contain(&peers, servers->items[i].state.number)) {
            peers.items[peers.count++] = servers->items[i].state.number;
        }
    }
    return peers;
}

/* Returns true if the server waits, and has no problem that the operator must
 * resolve before its links matter. */
static bool waits_for_links(const struct server_state *state)
{
    return state->wait_code != WAIT_CODE_NONE &&
           state->wait_code != WAIT_CODE_IMPORTED &&
           state->wait_code != WAIT_CODE_REMOVED &&
           state->wait_code != WAIT_CODE_CORRUPT && !state->has_foreign_peers &&
           !state->report.disk_hangs && !state->certificate_ended &&
           state->report.quorum_crl_expired <= 0;
}

/* Returns true if the server does not serve and gives no reason, as is the case
 * for a release that is too old to report one. */
static bool waits_silently(const struct server_state *state)
{
    return state->answered && state->wait_code == WAIT_CODE_NONE &&
           (state->role == SERVER_ROLE_NONE ||
            state->role == SERVER_ROLE_LOOKING);
}

/* Returns true if the refusals by these peers can be why the server waits. A
 * synchronizing server needs only its link to the leader. */
static bool explains_wait(const struct server_state *state,
                          const struct server_ids *peers,
                          const struct server_state *leader)
{
    if (state->wait_code == WAIT_CODE_SYNCING && leader != NULL) {
        return server_ids_contain(peers, leader->number);
    }
    return peers->count > 0;
}

static void add_refusal(struct server_state *state, enum finding_code code,
                        const char *prefix, const struct server_ids *peers)
{
    struct buf list = {0};

    server_ids_format(peers, &list);
    findings_add_detail(&state->findings, code,
                        "%sthe handshake with server%s %s", prefix,
                        peers->count == 1 ? "" : "s", buf_text(&list));
    buf_deinit(&list);
}

void causes_check_handshakes(const struct servers *servers,
                             struct server_state *state)
{
    static const enum finding_code codes[STATE_MISMATCHES_COUNT] = {
        [STATE_MISMATCH_SECRET] = FINDING_SECRET_MISMATCH,
        [STATE_MISMATCH_PORTS] = FINDING_PORT_MISMATCH,
        [STATE_MISMATCH_VERSION] = FINDING_VERSION_MISMATCH};

    for (size_t i = 0; i < STATE_MISMATCHES_COUNT; i++) {
        struct server_ids peers = find_peers(state, servers, i);

        if ((waits_for_links(state) ||
             (i == STATE_MISMATCH_VERSION && waits_silently(state))) &&
            explains_wait(state, &peers, servers->leader)) {
            add_refusal(state, codes[i],
                        state->role == SERVER_ROLE_READ_ONLY
                            ? "read-only: "
                            : "not serving clients: ",
                        &peers);
        }
    }
}

void causes_check_refused_version(const struct servers *servers,
                                  struct server_state *state)
{
    const struct server_ids *peers = &state->mismatches[STATE_MISMATCH_VERSION];
    bool reported = false;

    for (size_t i = 0; i < servers->count; i++) {
        const struct findings *findings = &servers->items[i].state.findings;

        reported |= findings_contain(findings, FINDING_VERSION_MISMATCH) ||
                    findings_contain(findings, FINDING_VERSION_REFUSED);
    }
    if (!reported && peers->count > 0) {
        add_refusal(state, FINDING_VERSION_REFUSED, "", peers);
    }
}
