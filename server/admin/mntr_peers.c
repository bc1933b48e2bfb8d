/* Writes the metrics about the ensemble and the other servers.
 *
 * Every line of mntr starts with "zk_", because collectors of ZooKeeper metrics
 * stop at any other line. Corral's own metrics start with "zk_corral_". */
#include "base/check.h"
#include "proto/server_id.h"
#include "server/admin/mntr.h"
#include "server/config/config.h"

/* Returns ZooKeeper's peer_state text for a role. The phase is always
 * "broadcast", because mntr works only while the server is serving. */
static const char *peer_state(enum zab_role role)
{
    switch (role) {
        case ZAB_LEADING:
            return "leading - broadcast";
        case ZAB_FOLLOWING:
            return "following - broadcast";
        case ZAB_OBSERVING:
            return "observing - broadcast";
        case ZAB_LOOKING:
            return NULL;
    }
    UNREACHABLE();
}

void mntr_write_server_state(const struct inspect_server *server,
                             struct metrics *to)
{
    const char *state = peer_state(server->role);

    metric_text(to, METRIC_server_state, admin_mode(server));
    if (!server->standalone && state != NULL) {
        metric_text(to, METRIC_peer_state, state);
    }
}

/* Writes a proposal size metric. As in ZooKeeper, it is -1 before the first
 * proposal. */
static void add_proposal_size(struct metrics *to, enum metric_id id,
                              size_t size, uint64_t proposals)
{
    metric_signed(to, id, proposals > 0 ? (int64_t)size : -1);
}

static void add_leader_metrics(const struct inspect_server *server,
                               struct metrics *to)
{
    const struct zab_counts *zab = &server->zab;

    metric(to, METRIC_leader_uptime, (uint64_t)server->leader_uptime_ms);
    add_proposal_size(to, METRIC_last_proposal_size, zab->proposal_size_last,
                      zab->proposals);
    add_proposal_size(to, METRIC_min_proposal_size, zab->proposal_size_min,
                      zab->proposals);
    add_proposal_size(to, METRIC_max_proposal_size, zab->proposal_size_max,
                      zab->proposals);
}

/* Returns the number of logged proposals that the learner has not acknowledged,
 * counting only those of the current epoch. */
static uint64_t learner_lag(const struct inspect_learner *learner,
                            const struct inspect_server *server)
{
    zxid_t logged = server->zxid_logged;

    if (learner->acked >= logged) {
        return 0;
    }
    return zxid_epoch(learner->acked) == zxid_epoch(logged)
               ? logged - learner->acked
               : zxid_counter(logged);
}

/* Writes the leader's metrics about one learner. */
static void add_learner_metrics(const struct inspect_learner *learner,
                                const struct inspect_server *server,
                                struct metrics *to)
{
    uint64_t number = server_number(learner->id);

    metric_peer_text(to, number, METRIC_corral_peer_stage,
                     learner->up ? learner->stage : "away");
    metric_peer(to, number, METRIC_corral_peer_synced, learner->synced ? 1 : 0);
    if (learner->up) {
        metric_peer(to, number, METRIC_corral_peer_lag,
                    learner_lag(learner, server));
        metric_peer(to, number, METRIC_corral_peer_lag_ms, learner->lag_ms);
        metric_peer(to, number, METRIC_corral_peer_heard_ms, learner->heard_ms);
    }
}

static void add_link_metrics(const struct net_peer_info *info,
                             struct metrics *to)
{
    uint64_t number = server_number(info->id);
    uint64_t unsent = 0;
    bool quorum = false;

    for (int link = 0; link < PEER_LINKS_COUNT; link++) {
        quorum = quorum || (link != PEER_LINK_ELECTION && info->up[link]);
        unsent += info->unsent[link];
    }
    metric_peer(to, number, METRIC_corral_peer_election_link,
                info->up[PEER_LINK_ELECTION] ? 1 : 0);
    metric_peer(to, number, METRIC_corral_peer_quorum_link, quorum ? 1 : 0);
    metric_peer(to, number, METRIC_corral_peer_version, info->version);
    metric_peer(to, number, METRIC_corral_peer_unsent_bytes, unsent);
    metric_peer(to, number, METRIC_corral_peer_bytes_received, info->bytes_in);
    metric_peer(to, number, METRIC_corral_peer_bytes_sent, info->bytes_out);
    metric_peer(to, number, METRIC_corral_peer_connects, info->connects);
    metric_peer(to, number, METRIC_corral_peer_refused, info->refused);
}

static void add_peer_metrics(const struct admin_job *job,
                             const struct inspect_server *server, size_t index,
                             struct metrics *to)
{
    struct inspect_learner learner;
    struct net_peer_info info;

    if (inspect_learner(job->replica, index, &learner)) {
        add_learner_metrics(&learner, server, to);
    }
    if (loop_peer_info(job->loop, index, &info) &&
        info.id != job->view.config->my_id) {
        add_link_metrics(&info, to);
    }
}

void mntr_write_peers(const struct admin_job *job,
                      const struct inspect_server *server, struct metrics *to)
{
    const struct zab_counts *zab = &server->zab;

    metric(to, METRIC_quorum_size, server->voters);
    metric(to, METRIC_looking_count, zab->looks);
    metric_summary(to, METRIC_election_time, &server->election);
    metric_summary(to, METRIC_unavailable_time, &server->unavailable);
    metric(to, METRIC_proposal_count, zab->proposals);
    metric(to, METRIC_commit_count, zab->commits);
    metric(to, METRIC_learner_proposal_received_count, zab->received_proposals);
    metric(to, METRIC_learner_commit_received_count, zab->received_commits);
    metric(to, METRIC_diff_count, zab->diffs);
    metric(to, METRIC_snap_count, zab->snaps);
    metric(to, METRIC_corral_trunc_count, zab->truncs);
    metric_summary(to, METRIC_corral_sync_time, &server->sync);
    metric(to, METRIC_corral_leader_id, server_number(server->leader_id));
    metric(to, METRIC_corral_epoch, server->epoch);
    if (server->role == ZAB_LEADING) {
        add_leader_metrics(server, to);
    }
    for (size_t i = 0; i < server->members; i++) {
        add_peer_metrics(job, server, i, to);
    }
}

void mntr_write_learners(const struct inspect_server *server,
                         struct metrics *to)
{
    metric(to, METRIC_learners, server->learners);
    metric(to, METRIC_synced_followers, server->synced_voters);
    metric(to, METRIC_synced_non_voting_followers, 0);
    metric(to, METRIC_synced_observers, server->synced_observers);
    metric(to, METRIC_pending_syncs, server->pending_syncs);
}
