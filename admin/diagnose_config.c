/* Diagnoses configuration mistakes that look like network faults. */
#include "admin/diagnose_config.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"

static const struct {
    const char *cause, *advice;
} mismatches[STATE_MISMATCHES_COUNT] = {
    [STATE_MISMATCH_SECRET] = {"the shared secret is wrong or missing",
                               "give all servers the same secret in "
                               "quorumSecretFile, or the same quorum.auth "
                               "passwords; see docs/operate/security.md, "
                               "\"Using a shared secret\""},
    [STATE_MISMATCH_PORTS] = {"the quorum and election ports are swapped",
                              "use the same server.N=HOST:QUORUM_PORT:"
                              "ELECTION_PORT lines on all servers, and restart "
                              "each server whose zoo.cfg you correct"},
    [STATE_MISMATCH_VERSION] =
        {"there is no common peer protocol version",
         "upgrade the older servers; this release connects only to Corral "
         "0.7.0 or later, without a peerProtocolVersion below 8; see "
         "docs/operate/upgrading.md"},
};

static bool contains(const struct server_ids *ids, uint64_t id)
{
    for (size_t i = 0; i < ids->count; i++) {
        if (ids->items[i] == id) {
            return true;
        }
    }
    return false;
}

/* Returns the servers with which state has the mismatch. Includes those that
 * report it themselves, because a server without a secret accepts a handshake
 * and does not learn why the other end then closes the link. */
static struct server_ids find_peers(const struct server_state *state,
                                    const struct server_state *states,
                                    size_t count, size_t mismatch)
{
    struct server_ids peers = state->mismatches[mismatch];

    for (size_t i = 0; i < count && peers.count < STATE_IDS_MAX; i++) {
        if (contains(&states[i].mismatches[mismatch], state->number) &&
            !contains(&peers, states[i].number)) {
            peers.items[peers.count++] = states[i].number;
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
           !state->disk_hangs && !state->certificate_ended &&
           !state->quorum_crl_expired;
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
        return contains(peers, leader->number);
    }
    return peers->count > 0;
}

/* Appends text such as "the handshake with servers 1, 2 is refused because". */
static void describe_refusal(const struct server_ids *peers, size_t mismatch,
                             struct buf *out)
{
    buf_printf(out, "the handshake with server%s ",
               peers->count == 1 ? "" : "s");
    for (size_t i = 0; i < peers->count; i++) {
        buf_printf(out, "%s%" PRIu64, i > 0 ? ", " : "", peers->items[i]);
    }
    buf_printf(out, " is refused because %s", mismatches[mismatch].cause);
}

static void report_mismatch(struct server_state *state,
                            const struct server_ids *peers, size_t mismatch)
{
    struct buf text = {0};

    describe_refusal(peers, mismatch, &text);
    (void)snprintf(state->problem, sizeof(state->problem), "%s: %s",
                   state->role == SERVER_ROLE_READ_ONLY ? "read-only"
                                                        : "not serving clients",
                   buf_text(&text));
    state->advice = mismatches[mismatch].advice;
    buf_deinit(&text);
}

/* Warns on behalf of the first server that has refused another version. The
 * refused server may not have been queried, or may follow a leader whose
 * release is between the two. */
static void warn_of_versions(struct server_state *states, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct server_state *state = &states[i];
        const struct server_ids *peers =
            &state->mismatches[STATE_MISMATCH_VERSION];
        struct buf text = {0};

        if (peers->count > 0 && state->warning[0] == '\0') {
            describe_refusal(peers, STATE_MISMATCH_VERSION, &text);
            (void)snprintf(state->warning, sizeof(state->warning), "%s",
                           buf_text(&text));
            if (state->advice == NULL) {
                state->advice = mismatches[STATE_MISMATCH_VERSION].advice;
            }
            buf_deinit(&text);
            return;
        }
    }
}

void diagnose_refused_handshakes(struct server_state *states, size_t count)
{
    const struct server_state *leader = diagnose_find_leader(states, count);
    bool versions_reported = false;

    for (size_t i = 0; i < count; i++) {
        for (size_t mismatch = 0; mismatch < STATE_MISMATCHES_COUNT;
             mismatch++) {
            bool of_versions = mismatch == STATE_MISMATCH_VERSION;
            struct server_ids peers =
                find_peers(&states[i], states, count, mismatch);

            if ((waits_for_links(&states[i]) ||
                 (of_versions && waits_silently(&states[i]))) &&
                explains_wait(&states[i], &peers, leader)) {
                report_mismatch(&states[i], &peers, mismatch);
                versions_reported |= of_versions;
                break;
            }
        }
    }
    if (!versions_reported) {
        warn_of_versions(states, count);
    }
}

void diagnose_loopback_clients(struct server_state *states, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct server_state *state = &states[i];

        if (state->clients_loopback_only && diagnose_serves_as_voter(state) &&
            state->problem[0] == '\0' && state->warning[0] == '\0') {
            (void)snprintf(state->warning, sizeof(state->warning),
                           "accepts clients only on a loopback address, "
                           "although other servers are on other machines");
            state->advice =
                "unless all clients connect through a local proxy, change "
                "clientPortAddress, secureClientPortAddress or the client "
                "address in the server.N line, and restart the server";
        }
    }
}
