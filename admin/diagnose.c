/* Derives a diagnosis and a recommended action for each server. */
#include "admin/diagnose.h"

#include <stdio.h>
#include <string.h>

#include "admin/diagnose_lag.h"

static const char advice_for_split_brain[] =
    "stop the side that was started from an older copy of the data; see "
    "docs/operate/recovery.md, \"Recover from a reverted data directory\"";

#define CERTIFICATE_DAYS 14
#define SYNC_MS_MAX 250
/* The number of leader elections per ELECTIONS_PERIOD_MS that is tolerated
 * without a warning. A rolling restart stays within this limit. */
#define ELECTIONS_MAX 4
#define ELECTIONS_PERIOD_MS 600000

static bool is_leader(const struct server_state *state)
{
    return state->role == SERVER_ROLE_LEADER;
}

bool diagnose_serves_as_voter(const struct server_state *state)
{
    return is_leader(state) || state->role == SERVER_ROLE_FOLLOWER;
}

bool diagnose_only_ca_expired(const struct server_state *state)
{
    return state->certificate_ended && state->certificate_days > 0;
}

const struct server_state *
diagnose_find_leader(const struct server_state *states, size_t count)
{
    const struct server_state *leader = NULL;

    for (size_t i = 0; i < count; i++) {
        if (is_leader(&states[i]) &&
            (leader == NULL || states[i].zxid > leader->zxid)) {
            leader = &states[i];
        }
    }
    return leader;
}

/* Returns true if the voters without a full disk are too few for a quorum.
 * `full` is the number of followers with a full disk, and full_bits contains
 * their bits in leader->votes. */
static bool full_disks_block_quorum(const struct server_state *leader,
                                    int64_t full, uint64_t full_bits)
{
    if (leader->votes.count > 0) {
        return !quorum_reached(&leader->votes.quorum, ~full_bits);
    }
    /* The leader has reported only the number of voters. */
    return leader->voters > 0 && leader->voters - full < leader->voters / 2 + 1;
}

/* Writes are refused unless the leader and a quorum of voters all have free
 * disk space, and no voter has reached its memory limit. */
bool diagnose_are_writes_refused(const struct server_state *states,
                                 size_t count)
{
    const struct server_state *leader = diagnose_find_leader(states, count);
    uint64_t full_bits = 0;
    int64_t full = 0;

    for (size_t i = 0; i < count; i++) {
        enum server_role role = states[i].role;

        if (states[i].memory_low &&
            (&states[i] == leader || role == SERVER_ROLE_FOLLOWER ||
             role == SERVER_ROLE_STANDALONE)) {
            return true;
        }
        if (states[i].disk_low <= 0) {
            continue;
        }
        if (&states[i] == leader || role == SERVER_ROLE_STANDALONE) {
            return true;
        }
        if (leader != NULL && role == SERVER_ROLE_FOLLOWER) {
            full++;
            full_bits |= members_vote_bit(&leader->votes, states[i].number);
        }
    }
    return leader != NULL && full > 0 &&
           full_disks_block_quorum(leader, full, full_bits);
}

/* Returns true if the server lacks a quorum of the stored voters and zoo.cfg
 * lists different voters. */
static bool waits_with_ignored_edit(const struct server_state *state)
{
    return state->wait_code == WAIT_CODE_NO_QUORUM &&
           state->voters_differ[0] != '\0' && !state->has_foreign_peers;
}

/* Returns the recommended action for a server that is not serving clients, or
 * NULL if the condition resolves without intervention. */
static const char *advice_for_wait(const struct server_state *state)
{
    if (state->has_foreign_peers) {
        return "on each server whose data you want to discard, run 'corrald "
               "--quarantine ZOO.CFG'; see docs/operate/ensembles.md, "
               "\"Setting up an ensemble\"";
    }
    if (waits_with_ignored_edit(state)) {
        return "start the missing voters, and then remove any unwanted servers "
               "with 'corral server remove'; if those voters are permanently "
               "gone, or if this data is a copy, stop this server and run "
               "'corrald --new-ensemble ZOO.CFG' to continue alone; see "
               "docs/operate/membership.md, \"Editing zoo.cfg\"";
    }
    switch (state->wait_code) {
        case WAIT_CODE_NO_QUORUM:
        case WAIT_CODE_NO_QUORUM_WITH_DATA:
            /* The unreachable servers may have a quorum of their own. */
            return "start the missing servers, or repair the network between "
                   "them; see docs/operate/ensembles.md, \"Loss of quorum\"";
        case WAIT_CODE_IMPORTED:
            return "replace the next ZooKeeper server, or start the other "
                   "imported servers; see docs/operate/migration.md, "
                   "\"Replacing one server at a time\"";
        case WAIT_CODE_IMPORTS_OUTDATED:
            return "start a server on ZooKeeper's original volumes; see "
                   "docs/operate/migration.md, \"Missing or copied volumes\"";
        case WAIT_CODE_NOTHING_IMPORTED:
            return "mount ZooKeeper's volumes and correct dataDir and "
                   "dataLogDir, or start ZooKeeper on this server again; see "
                   "docs/operate/migration.md, \"Undoing a replacement\"";
        case WAIT_CODE_COMPETING_LEADER:
            return advice_for_split_brain;
        case WAIT_CODE_RESTART_WAIT:
            return "start the absent voters; if they will not return and the "
                   "time left is too long, set restartWaitMs=0 on the running "
                   "voters and restart them, but a server whose disk has "
                   "reverted to an older state can then lose acknowledged "
                   "writes; see docs/operate/ensembles.md, \"Starting without "
                   "all voters\"";
        case WAIT_CODE_ONLY_COPY:
            return "on this server, run: systemctl stop corral; corrald "
                   "--new-ensemble /etc/corral/zoo.cfg; systemctl start corral";
        case WAIT_CODE_QUORUM_DATA_LOST:
            return "start the servers that still have data; if there are too "
                   "few, stop the server with the newest data, even if that "
                   "data is quarantined, and run 'corrald --new-ensemble "
                   "ZOO.CFG' there; see docs/operate/recovery.md, "
                   "\"Recover from the loss of a quorum\"";
        case WAIT_CODE_DATA_LOST:
            return "start the other servers, which must form a quorum without "
                   "this server; if they are permanently lost, stop this "
                   "server and run 'corrald --new-ensemble ZOO.CFG' to recover "
                   "its quarantined data";
        case WAIT_CODE_EMPTY_BOOTSTRAP:
            return "start all voters; a new ensemble forms only when every "
                   "voter is running";
        case WAIT_CODE_EMPTY_NO_LEADER:
        case WAIT_CODE_EMPTY_EXISTING_ENSEMBLE:
            return "start the servers that have data";
        case WAIT_CODE_EMPTY_PEERS_JOINING:
            return "remove joinEnsemble from each zoo.cfg";
        case WAIT_CODE_JOIN_PEERS_EMPTY:
            return "list a server that has data in zoo.cfg; to create a new, "
                   "empty ensemble instead, remove joinEnsemble from each "
                   "zoo.cfg";
        case WAIT_CODE_JOIN_NOT_ADDED:
            return "add the server with 'corral server add'";
        case WAIT_CODE_JOIN_NO_PEERS:
        case WAIT_CODE_JOIN_NO_LEADER:
        case WAIT_CODE_JOIN_PEERS_WAITING:
        case WAIT_CODE_JOIN_SYNCED:
            return "see docs/operate/troubleshooting.md, \"A server does not "
                   "join the ensemble\"";
        case WAIT_CODE_REMOVED:
            return "stop the server, or add it again with 'corral server add'";
        default:
            return NULL;
    }
}

static void set_problem(struct server_state *state, const char *problem,
                        const char *advice)
{
    (void)snprintf(state->problem, sizeof(state->problem), "%s", problem);
    state->advice = advice;
}

static void report_dispute(struct server_state *state)
{
    (void)snprintf(state->problem, sizeof(state->problem),
                   "the voters have different data%s%s%s%s",
                   state->disputed_servers[0] != '\0' ? "; servers: " : "",
                   state->disputed_servers,
                   state->corrupt_servers[0] != '\0' ? "; corrupt: " : "",
                   state->corrupt_servers);
    state->advice =
        "start or add a voter, so that a quorum can decide; a corrupt server "
        "loses its data and its vote if you restart it or run 'corrald "
        "--quarantine ZOO.CFG'; see "
        "docs/operate/recovery.md, \"Repair servers that have different data\"";
}

/* Returns true if the leader counts fewer voters than a majority, or still
 * counts itself, which means that no commit has overtaken its disk. */
static bool writes_wait_for_hung_disk(const struct server_state *leader)
{
    const struct server_ids *up = &leader->synced_voters;

    for (size_t i = 0; i < up->count; i++) {
        if (up->items[i] == leader->number) {
            return true;
        }
    }
    return up->count == 0 || 2 * leader->voters_up <= leader->voters;
}

/* Records the server's most serious problem, unless it already has one. */
static void diagnose_problem(struct server_state *state,
                             const struct server_state *leader,
                             bool refuses_writes)
{
    if (state->problem[0] != '\0') {
        return;
    }
    if (state->disk_hangs) {
        /* This is also the reason why such a server does not serve. */
        set_problem(state,
                    (state == leader && writes_wait_for_hung_disk(leader)) ||
                            state->role == SERVER_ROLE_STANDALONE
                        ? "the disk is not responding: writes are blocked"
                        : "the disk is not responding",
                    "check the disk's load and health (iostat -x, smartctl)");
    } else if (state->lagging && state->wait_code == WAIT_CODE_SYNCING) {
        diagnose_report_lag(state, false);
    } else if (state->role == SERVER_ROLE_NONE ||
               state->role == SERVER_ROLE_LOOKING) {
        set_problem(state,
                    state->wait_message[0] != '\0' ? state->wait_message
                                                   : "not serving clients",
                    state->wait_message[0] != '\0'
                        ? advice_for_wait(state)
                        : "check the server's log for the reason; if you are "
                          "replacing ZooKeeper and this server still runs it, "
                          "replace this server too");
        /* Report an expired certificate as the cause, because the other servers
         * refuse connections from a server whose certificate has expired. */
        if (state->certificate_ended) {
            (void)snprintf(state->problem, sizeof(state->problem),
                           "%s certificate has expired; %s",
                           diagnose_only_ca_expired(state) ? "CA" : "TLS",
                           state->wait_message);
        } else if (waits_with_ignored_edit(state)) {
            (void)snprintf(state->problem, sizeof(state->problem),
                           "no quorum: the list of servers in zoo.cfg is "
                           "ignored, and the voters are still %s",
                           state->voters_differ);
        }
    } else if (state->role == SERVER_ROLE_READ_ONLY) {
        set_problem(state, "read-only: not connected to a leader",
                    advice_for_wait(state));
    } else if (state->competing_leader) {
        set_problem(state,
                    "split brain: this server is the only voter, but another "
                    "server has a later membership",
                    advice_for_split_brain);
    } else if (leader != NULL && state != leader && is_leader(state)) {
        set_problem(state, "stale leader: another leader has a newer zxid",
                    NULL);
    } else if (state->tree_corrupt) {
        set_problem(state,
                    "the data in memory is corrupt, so the server refuses "
                    "clients",
                    "start any missing voter; do not restart this server "
                    "before you have read docs/operate/recovery.md, \"Repair "
                    "servers that have different data\"");
    } else if (state->disputed) {
        report_dispute(state);
    } else if (state->memory_low) {
        set_problem(state,
                    refuses_writes ? "memory full: writes are rejected"
                                   : "memory full",
                    "delete znodes or raise treeMemoryMax; see "
                    "docs/operate/server.md, \"Full memory\"");
    } else if (state->disk_low > 0) {
        set_problem(
            state,
            refuses_writes ? "disk full: writes are rejected" : "disk full",
            "free up disk space; see docs/operate/server.md, \"Full disk\"");
    } else if (state->connections_full) {
        set_problem(
            state, "connection limit reached: new clients are refused",
            "find the client with the most connections ('corral sessions --by "
            "address'), or raise maxCnxns or the file descriptor limit");
    } else if (state->lost > 0) {
        (void)snprintf(state->problem, sizeof(state->problem),
                       "the ensemble has lost committed writes; this server "
                       "has kept them in lost.%lld",
                       (long long)state->lost);
        state->advice =
            "recover the writes that you need, and then delete that directory "
            "from dataDir and dataLogDir; see docs/operate/recovery.md, "
            "\"Recover lost writes\"";
    } else if (state->lagging) {
        diagnose_report_lag(state, true);
    }
}

static bool is_serving(const struct server_state *state)
{
    return state->role != SERVER_ROLE_NONE &&
           state->role != SERVER_ROLE_LOOKING &&
           state->role != SERVER_ROLE_READ_ONLY;
}

/* Records a problem for the leader if too few followers are synced. Servers
 * that are known not to be serving report their own problem, so they are not
 * counted here. */
static void check_missing_followers(struct server_state *leader,
                                    const struct server_state *states,
                                    size_t count)
{
    int64_t missing;

    if (leader->problem[0] != '\0' || leader->synced_followers < 0 ||
        leader->synced_followers >= leader->voters) {
        return;
    }
    missing = leader->voters - 1 - leader->synced_followers;
    for (size_t i = 0; i < count; i++) {
        missing -= !is_serving(&states[i]);
    }
    if (missing > 0) {
        (void)snprintf(leader->problem, sizeof(leader->problem),
                       "%lld of %lld followers are synced",
                       (long long)leader->synced_followers,
                       (long long)leader->voters - 1);
    }
}

bool diagnose_all_members_connected(const struct server_state *state)
{
    return state->members_absent == 0 && (diagnose_serves_as_voter(state) ||
                                          state->role == SERVER_ROLE_OBSERVER);
}

void diagnose_absent_members(struct server_state *states, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (states[i].problem[0] != '\0') {
            /* A problem that is already reported may explain why members are
             * absent, so do not add another. */
            return;
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct server_state *state = &states[i];

        if (state->members_absent > 0) {
            (void)snprintf(state->problem, sizeof(state->problem),
                           "%lld other member%s down or not connected",
                           (long long)state->members_absent,
                           state->members_absent == 1 ? " is" : "s are");
            state->advice =
                "list all servers in --servers to find out which are affected";
            return;
        }
    }
}

bool diagnose_archives(struct server_state *states, size_t count)
{
    int64_t backup_time = 0;
    bool any_gap = false;

    /* A backup from any server makes earlier gaps irrelevant. */
    for (size_t i = 0; i < count; i++) {
        if (states[i].backup_time > backup_time) {
            backup_time = states[i].backup_time;
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct server_state *state = &states[i];
        bool has_gap = state->archive_lost_time > backup_time;

        any_gap |= has_gap;
        if (state->problem[0] == '\0' && state->archive_failure[0] != '\0') {
            (void)snprintf(state->problem, sizeof(state->problem),
                           "cannot archive the transaction log: %s",
                           state->archive_failure);
            state->advice =
                "make sure that archiveDir exists, has free space and is "
                "writable by the server's user; under systemd, add it to "
                "ReadWritePaths and restart the service; see "
                "docs/operate/backup.md, \"Point-in-time recovery\"";
        } else if (state->problem[0] == '\0' && state->warning[0] == '\0' &&
                   has_gap) {
            (void)snprintf(state->warning, sizeof(state->warning),
                           "the archive of the transaction log has a gap");
            state->advice = "take a new backup";
        }
    }
    return any_gap;
}

int64_t diagnose_slow_disk_ms(const struct server_state *state)
{
    if (state->disk_slow == 1) {
        return state->disk_sync_latency_ms;
    }
    return state->sync_ms > SYNC_MS_MAX ? state->sync_ms : STATE_UNKNOWN;
}

static void warn_certificate_expiry(struct server_state *state)
{
    long long days = state->certificate_days;

    (void)snprintf(state->warning, sizeof(state->warning),
                   state->certificate_ended ? "TLS certificate has expired"
                   : days == 0 ? "TLS certificate expires in less than a day"
                   : days == 1 ? "TLS certificate expires in 1 day"
                               : "TLS certificate expires in %lld days",
                   days);
}

/* Sets the server's warning to the most serious condition that is not a failure
 * yet but may become one. */
static void diagnose_warning(struct server_state *state)
{
    const char *advice = NULL;

    if (diagnose_only_ca_expired(state)) {
        (void)snprintf(state->warning, sizeof(state->warning),
                       "CA certificate has expired");
        advice = "renew the CA certificate, and replace it in the trust stores "
                 "and certificate chains";
    } else if (state->certificate_ended ||
               (state->certificate_days != STATE_UNKNOWN &&
                state->certificate_days < CERTIFICATE_DAYS)) {
        warn_certificate_expiry(state);
        advice = "renew the certificate (the server reloads it automatically); "
                 "see docs/operate/tls.md, \"Renewing a certificate\"";
    } else if (state->voters_differ[0] != '\0') {
        (void)snprintf(state->warning, sizeof(state->warning),
                       "zoo.cfg does not match the ensemble, whose voters are "
                       "%s",
                       state->voters_differ);
        advice = "restart the servers of the new list with the same server.N "
                 "lines, one at a time, and if the leader is not among them, "
                 "run 'corral leader move ID'; to remove half of the voters or "
                 "more, use 'corral server remove' instead; see "
                 "docs/operate/membership.md, \"Editing zoo.cfg\"";
    } else if (state->damaged > 0) {
        (void)snprintf(
            state->warning, sizeof(state->warning),
            "corrupt or obsolete data was quarantined in damaged.%lld",
            (long long)state->damaged);
        advice =
            state->data.state == DATA_INCOMPLETE
                ? "keep that directory until the server has resynchronized"
                : "unless the log contains event=replaced, check the disk for "
                  "errors (smartctl, dmesg); then delete that directory from "
                  "dataDir and dataLogDir";
    } else if (diagnose_slow_disk_ms(state) != STATE_UNKNOWN) {
        (void)snprintf(state->warning, sizeof(state->warning),
                       "slow disk: write latency is %lld ms",
                       (long long)diagnose_slow_disk_ms(state));
        advice = "check the disk's load and health (iostat -x, smartctl), or "
                 "move dataLogDir to a dedicated disk";
    } else if (state->rejoins > ELECTIONS_MAX) {
        (void)snprintf(state->warning, sizeof(state->warning),
                       "lost contact with a running leader %lld times in the "
                       "last 10 minutes",
                       (long long)state->rejoins);
        advice = "check the host and its network for pauses; event=role in "
                 "this server's log shows when they occurred, and "
                 "event=peer_down in the leader's log shows why";
    }
    /* An expired certificate may be the reason why the server is not serving,
     * so this advice takes precedence. */
    if (state->advice == NULL || state->certificate_ended) {
        state->advice = advice;
    }
}

static void warn_of_leader_changes(struct server_state *state, int64_t changes,
                                   bool restarted)
{
    if (state->warning[0] != '\0') {
        return;
    }
    (void)snprintf(
        state->warning, sizeof(state->warning),
        "%sthe ensemble's leader changed %lld times in the last 10 minutes",
        restarted ? "this server restarted recently, and " : "",
        (long long)changes);
    if (state->advice == NULL) {
        state->advice =
            restarted ? "check the server's log and the system log for crashes "
                        "or out-of-memory kills"
                      : "the cause may be on any server: event=role in the "
                        "logs shows which leaders failed or paused";
    }
}

/* Warns about frequent leader changes, and attributes the warning to the likely
 * cause. A server that keeps running counts every leader change, so a high
 * count does not implicate that server. The likely cause is a server that has
 * missed some of the changes because it was restarted. */
static void check_leader_changes(struct server_state *states, size_t count)
{
    struct server_state *witness = NULL;
    bool explained = false;

    for (size_t i = 0; i < count; i++) {
        if (states[i].leader_changes > ELECTIONS_MAX &&
            (witness == NULL ||
             states[i].leader_changes > witness->leader_changes)) {
            witness = &states[i];
        }
    }
    for (size_t i = 0; witness != NULL && i < count; i++) {
        struct server_state *state = &states[i];

        if (state->uptime_ms != STATE_UNKNOWN &&
            state->uptime_ms < ELECTIONS_PERIOD_MS &&
            state->uptime_ms < witness->uptime_ms &&
            state->leader_changes < witness->leader_changes) {
            warn_of_leader_changes(state, witness->leader_changes, true);
            explained = true;
        }
    }
    if (witness != NULL && !explained) {
        warn_of_leader_changes(witness, witness->leader_changes, false);
    }
}

/* Corrects the diagnosis when a formerly standalone server joins new, empty
 * servers. The empty servers report that data was lost, but the operator must
 * act on the server that has the data, so their advice is removed. */
static void correct_data_loss_diagnosis(struct server_state *states,
                                        size_t count)
{
    bool found = false;

    for (size_t i = 0; i < count; i++) {
        found |= states[i].wait_code == WAIT_CODE_ONLY_COPY;
    }
    for (size_t i = 0; i < count && found; i++) {
        if (states[i].wait_code == WAIT_CODE_QUORUM_DATA_LOST) {
            set_problem(&states[i],
                        "this server has no data and is waiting for the server "
                        "that has data",
                        NULL);
        }
    }
}

bool diagnose_is_in_quorum(const struct server_state *state)
{
    return diagnose_serves_as_voter(state) ||
           state->role == SERVER_ROLE_OBSERVER ||
           state->wait_code == WAIT_CODE_ELECTING ||
           state->wait_code == WAIT_CODE_ELECTED ||
           state->wait_code == WAIT_CODE_SYNCING ||
           state->wait_code == WAIT_CODE_RESTART_WAIT;
}

/* Corrects the diagnosis of servers that see no quorum although a quorum
 * exists. Their own messages may recommend 'corrald --new-ensemble', which
 * would split the ensemble and discard acknowledged writes. */
static void correct_isolated_servers(struct server_state *states, size_t count)
{
    bool has_quorum = false;

    for (size_t i = 0; i < count; i++) {
        has_quorum |= diagnose_is_in_quorum(&states[i]);
    }
    for (size_t i = 0; i < count && has_quorum; i++) {
        struct server_state *state = &states[i];

        switch (state->wait_code) {
            case WAIT_CODE_QUORUM_DATA_LOST:
            case WAIT_CODE_ONLY_COPY:
                set_problem(state, "not connected to the ensemble's quorum",
                            state->advice);
                break;
            case WAIT_CODE_NO_QUORUM:
            case WAIT_CODE_NO_QUORUM_WITH_DATA:
            case WAIT_CODE_DATA_LOST:
                break;
            default:
                continue;
        }
        if (!state->has_foreign_peers && !state->certificate_ended) {
            state->advice =
                waits_with_ignored_edit(state)
                    ? "the other servers have a quorum; to rejoin them, use "
                      "their server.N lines and make sure that they are "
                      "reachable; only if this data is a copy, stop this "
                      "server and run 'corrald --new-ensemble ZOO.CFG' to "
                      "continue alone"
                    : "the other servers have a quorum; repair the network "
                      "between them and this server, and compare the server.N "
                      "lines in their zoo.cfg files";
        }
    }
}

static const char *rejected_files_advice(const struct server_state *state)
{
    return strstr(state->certificates_rejected, "list lacks keys") != NULL
               ? "install the latest revoked.txt; if that list is incomplete, "
                 "first run 'corral cert revoke FINGERPRINT' for each line of "
                 "the file revoked-keys in the server's dataDir"
               : "the server keeps a usable certificate, and revoked keys stay "
                 "revoked; correct the files before you restart the server "
                 "(search its log for certificates_failed)";
}

/* Reports a server whose revocation list differs from the longest list, which
 * is normally the newest. */
static void check_revocation_list(struct server_state *state,
                                  const struct server_state *states,
                                  size_t count)
{
    const struct server_state *longest = &states[0];

    for (size_t i = 1; i < count; i++) {
        if (states[i].revoked_keys > longest->revoked_keys) {
            longest = &states[i];
        }
    }
    if (longest->revoked_keys <= 0 ||
        state->certificate_days == STATE_UNKNOWN ||
        (state->revoked_keys == longest->revoked_keys &&
         state->revoked_keys_checksum == longest->revoked_keys_checksum)) {
        return;
    }
    if (state->wait_code == WAIT_CODE_NO_QUORUM) {
        state->advice =
            "another server has a different revocation list, which may deny "
            "this server's key; if this server's log contains \"revoked\", "
            "install a new key from 'corral cert server'; otherwise, start the "
            "missing servers or repair the network";
    }
    if (state->problem[0] != '\0') {
        return;
    }
    (void)snprintf(state->problem, sizeof(state->problem),
                   "revocation list differs from the list of server %llu: "
                   "revoked keys may still have access",
                   (unsigned long long)longest->number);
    state->advice =
        state->revoked_keys == STATE_UNKNOWN
            ? "upgrade this server, because its release ignores revoked.txt"
            : "install the current revoked.txt in the tlsDir of every server";
}

static void check_tls_files(struct server_state *states, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct server_state *state = &states[i];

        /* An expired CRL is a likely cause of a lost quorum. */
        if (state->crl_expired && (state->problem[0] == '\0' ||
                                   state->wait_code == WAIT_CODE_NO_QUORUM)) {
            set_problem(state,
                        "a CRL has expired: the server rejects all "
                        "certificates from that CA",
                        "replace the file in ssl.crlFile or ssl.quorum.crlFile "
                        "with a current certificate revocation list (CRL)");
        } else if (state->problem[0] == '\0' &&
                   state->certificates_rejected[0] != '\0') {
            (void)snprintf(state->problem, sizeof(state->problem),
                           "new TLS files were rejected: %s",
                           state->certificates_rejected);
            state->advice = rejected_files_advice(state);
        } else {
            check_revocation_list(state, states, count);
        }
    }
}

/* Returns true if the server is a member of an ensemble, with or without a
 * quorum. A server that is waiting to be added does not count, because it may
 * be joining a standalone server. */
static bool is_ensemble_member(const struct server_state *state)
{
    switch (state->wait_code) {
        case WAIT_CODE_NO_QUORUM:
        case WAIT_CODE_NO_QUORUM_WITH_DATA:
        case WAIT_CODE_EMPTY_NO_LEADER:
        case WAIT_CODE_EMPTY_BOOTSTRAP:
        case WAIT_CODE_EMPTY_EXISTING_ENSEMBLE:
        case WAIT_CODE_EMPTY_PEERS_JOINING:
        case WAIT_CODE_RESTART_WAIT:
        case WAIT_CODE_IMPORTED:
        case WAIT_CODE_IMPORTS_OUTDATED:
        case WAIT_CODE_NOTHING_IMPORTED:
            return true;
        default:
            return diagnose_serves_as_voter(state);
    }
}

/* Returns true if the server runs standalone although other servers form an
 * ensemble. Its clients then see a different data tree. */
static bool is_stray_standalone(const struct server_state *state,
                                const struct server_state *states, size_t count)
{
    bool members = false;

    for (size_t i = 0; i < count; i++) {
        members |= is_ensemble_member(&states[i]);
    }
    return members && state->role == SERVER_ROLE_STANDALONE;
}

bool diagnose_ensemble(struct server_state *states, size_t count)
{
    const struct server_state *leader = diagnose_find_leader(states, count);
    bool refuses_writes = diagnose_are_writes_refused(states, count);
    bool served = false;

    for (size_t i = 0; i < count; i++) {
        struct server_state *state = &states[i];

        if (!state->competing_leader &&
            is_stray_standalone(state, states, count)) {
            set_problem(
                state,
                "running standalone, with data separate from the ensemble's",
                "add the ensemble's server.N lines to zoo.cfg, create the myid "
                "file and restart the server; see docs/operate/ensembles.md, "
                "\"Setting up an ensemble\"");
            continue;
        }
        diagnose_measure_lag(state, leader, states, count);
        diagnose_problem(state, leader, refuses_writes);
        diagnose_warning(state);
        served |= is_serving(state) && !state->tree_corrupt;
    }
    for (size_t i = 0; i < count; i++) {
        check_missing_followers(&states[i], states, count);
    }
    check_leader_changes(states, count);
    correct_data_loss_diagnosis(states, count);
    correct_isolated_servers(states, count);
    check_tls_files(states, count);
    return served;
}
