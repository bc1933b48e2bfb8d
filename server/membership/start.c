/* Contains the rules for starting a server, which README summarizes. This file
 * is pure. */
#include "server/membership/start.h"

#include <inttypes.h>

#include "proto/members_location.h"
#include "proto/server_id.h"
#include "proto/store_op.h"
#include "server/config/config.h"
#include "server/migrate/cluster.h"

struct decision {
    const struct start_facts *facts;
    struct start_probe *probe;
    enum start_status status;
};

/* Returns a fact. If the fact is missing, the rules continue with false, but
 * their result is discarded, and only the first missing fact is requested. */
static bool ask_about(struct decision *decision, struct start_probe probe)
{
    const struct start_facts *facts = decision->facts;

    if ((facts->answered >> probe.fact & 1) == 0 &&
        decision->status == START_DECIDED) {
        decision->status = START_NEEDS_FACT;
        *decision->probe = probe;
    }
    return (facts->answers >> probe.fact & 1) != 0;
}

static bool ask(struct decision *decision, enum start_fact fact)
{
    return ask_about(decision, (struct start_probe){.fact = fact});
}

/* ---- voters ---- */

bool start_has_other_voters(const struct membership *membership)
{
    for (size_t i = 0; membership->ensemble && i < membership->servers_count;
         i++) {
        if (!membership->servers[i].observer &&
            membership->servers[i].id != membership->my_id) {
            return true;
        }
    }
    return false;
}

/* Returns true if the server lines that the saved membership overrides include
 * another voter. These lines apply again if the server loses its data. */
static bool zoo_cfg_lists_other_voters(const struct config *config)
{
    return config->overridden_voters > 1 ||
           (config->overridden_voters == 1 &&
            config->overridden_voter_number != server_number(config->my_id));
}

/* Returns the last stored zxid if zoo.cfg makes this server the only voter, and
 * otherwise 0. */
static zxid_t configured_alone_at(const struct config *config,
                                  const struct membership *membership,
                                  const struct durable_state *durable)
{
    if (config->joins ||
        (config->overridden_voters > 0 ? zoo_cfg_lists_other_voters(config)
                                       : start_has_other_voters(membership))) {
        return 0;
    }
    return durable->zxid_last != 0 ? durable->zxid_last
                                   : durable->zxid_checkpoint;
}

/* ---- relocation ---- */

static bool runs_at_stored_address(struct decision *decision,
                                   const struct member *stored,
                                   const struct member *configured)
{
    return stored != NULL &&
           ask_about(decision, (struct start_probe){FACT_RUNS_AT_STORED_ADDRESS,
                                                    stored, configured});
}

/* Returns true if the configuration differs from a dynamic record only because
 * membership commands have made the configuration outdated. */
static bool commands_explain_difference(struct decision *decision)
{
    const struct start_facts *facts = decision->facts;
    const struct member_list *configured = &facts->configured;
    const struct member_list *recorded = &facts->record->now;
    const struct member_list *known = &facts->known;
    uint64_t my_id = facts->config->my_id;
    const struct member *own = members_find(configured, my_id);
    const struct member *stored = members_find(recorded, my_id);

    /* Releases up to 0.5.0 did not write the file. With data from such a
     * release, the file is missing or describes the directory's previous data.
     */
    if (!members_share_address(known, recorded)) {
        /* A single line with "localhost" identifies no machine. */
        bool placeholder = configured->count == 1 &&
                           !members_are_distributed(configured) &&
                           members_are_distributed(recorded);

        return members_share_address(configured, recorded) ||
               runs_at_stored_address(decision, stored,
                                      placeholder ? NULL : own);
    }
    if (members_same_location(configured, known, my_id)) {
        return true;
    }
    if (stored == NULL) { /* This server has been removed. */
        stored = members_find(known, my_id);
    }
    /* The configuration of a formerly standalone server may name no machine. */
    return (own == NULL || (configured->count == 1 &&
                            members_have_peer_address(known, own))) &&
           runs_at_stored_address(decision, stored, NULL);
}

static enum relocation detect_relocation(struct decision *decision)
{
    const struct start_facts *facts = decision->facts;
    const struct members *record = facts->record;

    /* A standalone server ignores static records. */
    if (record == NULL || (record->is_static && !facts->membership->ensemble) ||
        members_same_location(&facts->configured, &record->now,
                              facts->config->my_id) ||
        (!record->is_static && commands_explain_difference(decision))) {
        return RELOCATION_NONE;
    }
    return members_share_address(&facts->configured, &record->now)
               ? RELOCATION_SERVER
               : RELOCATION_ENSEMBLE;
}

enum start_status start_locate(const struct start_facts *facts,
                               struct start_plan *plan,
                               struct start_probe *probe)
{
    struct decision decision = {facts, probe, START_DECIDED};

    *plan = (struct start_plan){.relocation = detect_relocation(&decision)};
    return decision.status;
}

/* Returns true if a server without server.N lines could listen for the members
 * at its recorded address. */
static bool may_adopt_address(struct decision *decision)
{
    const struct start_facts *facts = decision->facts;
    const struct member *stored =
        members_find(&facts->record->now, facts->config->my_id);
    struct server_line line = {0};
    bool specific = stored != NULL &&
                    server_line_parse(stored->address, &line) == NULL &&
                    server_line_host_is_specific(&line);

    server_line_deinit(&line);
    return facts->config->configured_count == 0 && specific &&
           (facts->config->quorum_listen_on_all ||
            ask_about(decision, (struct start_probe){.fact = FACT_MAY_LISTEN,
                                                     .stored = stored}));
}

/* ---- refusals ---- */

static bool is_empty(const struct durable_state *durable)
{
    return durable->epoch_current == 0 && durable->zxid_last == 0 &&
           durable->zxid_checkpoint == 0;
}

bool start_has_other_identity(uint64_t my_id, uint64_t stored_id,
                              const struct durable_state *durable)
{
    return stored_id != 0 && stored_id != my_id &&
           durable_has_dynamic_members(durable);
}

/* Refuses to start a standalone server with the data of an ensemble member,
 * because the ensemble and this server would both accept writes. */
static enum start_refusal check_standalone(struct decision *decision,
                                           struct start_plan *plan)
{
    const struct start_facts *facts = decision->facts;

    if (start_has_other_identity(facts->config->my_id, facts->stored_id,
                                 facts->durable)) {
        return START_MEMBER_DATA;
    }
    /* A dynamic record takes precedence over zoo.cfg. */
    if (facts->stored_id == 0 || durable_has_dynamic_members(facts->durable)) {
        return START_ALLOWED;
    }
    if (facts->durable->recovering) {
        return START_MEMBER_DATA;
    }
    /* The ID alone proves nothing, because older releases kept the ID when a
     * standalone server used the data. Such a server emptied the list. */
    if (ask(decision, FACT_TREE_LISTS_SERVERS)) {
        return START_MEMBER_DATA_MAY_LEAVE;
    }
    plan->clears_server_id = true;
    return START_ALLOWED;
}

/* Returns true if a server with joinEnsemble that lists only itself has no data
 * of its own, and so depends on the members that contact it. As a standalone
 * server, it would ignore their static record and lead with their data. */
static bool joins_with_own_line(struct decision *decision)
{
    const struct start_facts *facts = decision->facts;
    const struct config *config = facts->config;

    if (!config->joins || facts->membership->ensemble || config->bootstrap ||
        config->sources_count > 0 ||
        membership_own_line(facts->membership) == NULL ||
        durable_has_dynamic_members(facts->durable)) {
        return false;
    }
    return is_empty(facts->durable) ||
           (facts->stored_id == config->my_id &&
            (facts->durable->recovering ||
             ask(decision, FACT_TREE_LISTS_SERVERS)));
}

/* Returns true if --bootstrap is left over from an earlier start. If the option
 * stayed in the start command, the server could form an empty ensemble after it
 * has lost its disk. */
static bool bootstrap_is_left_over(struct decision *decision)
{
    const struct durable_state *durable = decision->facts->durable;

    return decision->facts->config->bootstrap &&
           (durable->zxid_last != 0 || durable->zxid_checkpoint != 0 ||
            durable->recovering || ask(decision, FACT_QUARANTINED_AS_MEMBER));
}

/* Refuses to start if the configuration does not suit the data. */
static enum start_refusal check_role(struct decision *decision,
                                     struct start_plan *plan)
{
    const struct start_facts *facts = decision->facts;

    if (bootstrap_is_left_over(decision)) {
        return START_BOOTSTRAP_WITH_DATA;
    }
    if (facts->config->sources_count == 0 &&
        cluster_is_following(facts->cluster_id)) {
        return START_UNFINISHED_MIGRATION;
    }
    plan->becomes_member = joins_with_own_line(decision);
    return facts->membership->ensemble || plan->becomes_member
               ? START_ALLOWED
               : check_standalone(decision, plan);
}

/* Returns true if a member would serve an empty tree after corrald
 * --quarantine. That command requires other servers, so zoo.cfg has lost its
 * lines since then. A server that has served in the meantime keeps starting. */
static bool is_quarantined_member_alone(struct decision *decision)
{
    const struct start_facts *facts = decision->facts;
    const struct config *config = facts->config;

    return is_empty(facts->durable) &&
           !membership_has_other_servers(facts->membership) && !config->joins &&
           config->sources_count == 0 &&
           ask(decision, FACT_QUARANTINED_AS_MEMBER);
}

/* Refuses to start if the stored addresses may belong to other servers, and
 * zoo.cfg cannot replace them. May change plan->relocation. */
static enum start_refusal check_location(struct decision *decision,
                                         struct start_plan *plan)
{
    const struct start_facts *facts = decision->facts;

    /* Without the members file, an emptied member would serve an empty tree. */
    if (facts->config->members_file_ignored &&
        facts->durable->members_count == 0 &&
        !start_has_other_voters(facts->membership) && !facts->config->joins) {
        return START_UNCONFIRMED_MEMBERS_FILE;
    }
    if (is_quarantined_member_alone(decision)) {
        return START_QUARANTINED_MEMBER;
    }
    if (plan->relocation == RELOCATION_NONE ||
        membership_own_line(facts->membership) != NULL) {
        return START_ALLOWED;
    }
    plan->relocation = RELOCATION_UNCONFIRMED;
    return may_adopt_address(decision) ? START_ALLOWED : START_NEEDS_OWN_LINE;
}

/* No membership change can commit without a server that is a quorum by itself,
 * so a later membership in the files proves that the log has lost records. */
bool start_has_reverted(const struct membership *membership,
                        const struct durable_state *durable, bool sole_quorum,
                        bool file_is_ahead)
{
    return sole_quorum && start_has_other_voters(membership) &&
           !durable->recovering && file_is_ahead;
}

#define MEMBER_DATA                                                       \
    "the data belongs to server %" PRIu64 " of an ensemble, but zoo.cfg " \
    "configures a standalone server; restore the server.N lines"

void start_format_refusal(enum start_refusal refusal, uint64_t stored_id,
                          struct buf *out)
{
    switch (refusal) {
        case START_ALLOWED:
            break;
        case START_UNFINISHED_MIGRATION:
            buf_append_text(
                out, "dataDir contains data from an unfinished ZooKeeper "
                     "migration: restore the migrateFrom lines in zoo.cfg, or "
                     "move the contents of dataDir elsewhere. If this server "
                     "has already served clients with this data under release "
                     "0.2.0, run corrald --new-ensemble");
            break;
        case START_MEMBER_DATA:
            buf_printf(out, MEMBER_DATA, server_number(stored_id));
            break;
        case START_MEMBER_DATA_MAY_LEAVE:
            buf_printf(out,
                       MEMBER_DATA
                       ", or run 'corrald --new-ensemble' with this "
                       "zoo.cfg to leave the ensemble permanently",
                       server_number(stored_id));
            break;
        case START_UNCONFIRMED_MEMBERS_FILE:
            buf_append_text(
                out, "dataDir/" CONFIG_MEMBERS_FILE
                     " lists an ensemble that zoo.cfg does not confirm; copy "
                     "the server.N lines of that file to zoo.cfg to rejoin the "
                     "ensemble, or delete the file to run alone");
            break;
        case START_QUARANTINED_MEMBER:
            buf_append_text(
                out, "the data of an ensemble member was quarantined, but "
                     "zoo.cfg lists no other servers to resynchronize from; "
                     "restore the server.N lines, or move the left.N "
                     "directories out of dataDir to run alone without data");
            break;
        case START_NEEDS_OWN_LINE:
            buf_append_text(
                out, "the data belongs to an ensemble, and this server cannot "
                     "listen on the address that is stored with the data; add "
                     "this server's server.N line to zoo.cfg");
            break;
        case START_REVERTED:
            buf_append_text(
                out, "dataDir has reverted to an older copy in which this "
                     "server is a quorum by itself, but the dynamicConfigFile "
                     "contains a later membership with other voters; run "
                     "'corrald --quarantine' to resynchronize from those "
                     "voters, or 'corrald --new-ensemble' to continue from the "
                     "older copy and lose all later writes");
            break;
        case START_BOOTSTRAP_WITH_DATA:
            buf_append_text(
                out, "--bootstrap is only for the first start of an ensemble, "
                     "but this server has data, or its data was quarantined; "
                     "remove the option from the start command. To form an "
                     "empty ensemble instead, first move everything except "
                     "myid out of dataDir and dataLogDir");
            break;
    }
}

/* ---- how the server starts ---- */

/* The migrateFrom lines may have been left in zoo.cfg after the migration, in
 * which case a server that has lost its data must resynchronize from the other
 * Corral servers. */
static enum start_migration decide_migration(struct decision *decision)
{
    const uint8_t *cluster_id = decision->facts->cluster_id;

    if (decision->facts->config->sources_count == 0 ||
        cluster_has_joined(cluster_id)) {
        return START_NO_MIGRATION;
    }
    if (cluster_is_following(cluster_id)) {
        return START_FOLLOW_SOURCES;
    }
    if (!cluster_id_is_unset(cluster_id)) {
        return START_IGNORE_SOURCES_OTHER_DATA;
    }
    return ask(decision, FACT_OTHERS_TOOK_OVER) ? START_IGNORE_SOURCES_COMPLETED
                                                : START_FOLLOW_SOURCES;
}

bool start_needs_initialize_file(const struct config *config,
                                 const struct membership *membership)
{
    return !config->db_autocreate && membership->ensemble &&
           !membership->follows_sources;
}

static void decide_flags(struct decision *decision, struct start_plan *plan)
{
    const struct config *config = decision->facts->config;
    struct membership planned = *decision->facts->membership;

    planned.follows_sources = plan->migration == START_FOLLOW_SOURCES;
    if (plan->relocation == RELOCATION_UNCONFIRMED) {
        /* The adopted address will be the only line. */
        planned.servers_count = 0;
        planned.ensemble = !config->standalone_enabled;
    }
    plan->bootstrap = config->bootstrap;
    /* A nonzero membership version means that the members were copied from an
     * existing ensemble. ZooKeeper also puts this version in the names of its
     * dynamic files. */
    plan->members_of_record = config->joins || planned.version != 0 ||
                              (start_needs_initialize_file(config, &planned) &&
                               !ask(decision, FACT_HAS_INITIALIZE_FILE));
    plan->wants_snapshot =
        !planned.follows_sources && ask(decision, FACT_WAS_QUARANTINED);
    plan->must_stay_alone = !config->joins &&
                            !start_has_other_voters(&planned) &&
                            !zoo_cfg_lists_other_voters(config) &&
                            !ask(decision, FACT_CONFIG_IS_REPLACEABLE);
    plan->configured_alone_at =
        configured_alone_at(config, &planned, decision->facts->durable);
}

/* The order of the checks determines which message the operator sees. */
enum start_status start_decide(const struct start_facts *facts,
                               struct start_plan *plan,
                               struct start_probe *probe)
{
    struct decision decision = {facts, probe, START_DECIDED};

    *plan = (struct start_plan){.relocation = detect_relocation(&decision)};
    plan->refusal = check_role(&decision, plan);
    if (plan->refusal == START_ALLOWED) {
        plan->refusal = check_location(&decision, plan);
    }
    if (plan->refusal == START_ALLOWED) {
        plan->migration = decide_migration(&decision);
        decide_flags(&decision, plan);
    }
    return decision.status;
}
