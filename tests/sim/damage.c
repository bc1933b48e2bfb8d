/* Reverts disks to older copies, and decides from the actual disks which of the
 * guarantees in docs/guarantees.md the ensemble still owes. */
#include "base/text.h"
#include "tests/sim/sim_internal.h"
#include "zab/zab_internal.h"

/* Uses a separate generator, so that the other options of a seed stay the
 * same. */
void damage_draw_options(struct sim_options *options)
{
    struct prng prng;

    prng_init(&prng, options->seed ^ UINT64_C(0x64616d616765));
    options->faults.any_disk = prng_below(&prng, 4) == 0;
    options->faults.rollback = draw_fault_rate(&prng, 300, 5000);
    /* Few runs would otherwise let a quorum decide a divergence. */
    if (options->faults.lie != 0 && options->spares == 0 &&
        prng_below(&prng, 3) != 0) {
        options->fed = options->unnamed = false;
    }
}

void damage_reset(struct sim *sim)
{
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        struct server *server = server_of(sim, id);

        disk_destroy(server->rollback.copy);
        server->rollback = (struct rollback){0};
        server->digest_sent = 0;
    }
    sim->damage = (struct damage){0};
    sim->differing = 0;
}

/* ---- Progress */

struct survivors {
    const struct sim *sim;
    unsigned lost; /* A machine that does not count, or 0. */
};

static bool can_vote(const void *context, unsigned id, bool wiped)
{
    const struct survivors *survivors = context;
    const struct server *server = &survivors->sim->servers[id];
    const struct zab *zab = server_zab(server);

    if (server->rollback.is_outdated &&
        survivors->sim->damage.may_lose_writes) {
        return false;
    }
    /* Only one machine answers to a number. */
    return !wiped && id != survivors->lost && id != survivors->sim->differing &&
           change_machine(survivors->sim, server->number) == id &&
           disk_whole(server->disk) && change_may_lead(server) &&
           (zab == NULL || !zab_is_recovering(zab));
}

bool damage_quorum_is_intact(const struct sim *sim, unsigned lost)
{
    const struct survivors survivors = {sim, lost};

    return checker_each_has(sim->checker, can_vote, &survivors);
}

bool damage_choose(struct sim *sim, unsigned id)
{
    if (!sim->options.faults.any_disk && !damage_quorum_is_intact(sim, id)) {
        return false;
    }
    sim->damage.has_occurred = true;
    return true;
}

typedef bool machine_test(const struct server *server,
                          const struct member *voter);

/* Returns true if each voter in the list, other than the server number
 * `except`, has a machine that passes the test. */
static bool all_voters(const struct sim *sim, const struct member_list *list,
                       unsigned except, machine_test *test)
{
    for (size_t i = 0; i < list->count; i++) {
        unsigned number = (unsigned)list->items[i].id;
        unsigned id = change_machine(sim, number);

        if (list->items[i].weight > 0 && number != except &&
            (id == 0 || !test(&sim->servers[id], &list->items[i]))) {
            return false;
        }
    }
    return true;
}

static bool all_voters_of(const struct sim *sim, const struct members *members,
                          unsigned except, machine_test *test)
{
    return all_voters(sim, &members->now, except, test) &&
           all_voters(sim, &members->old, except, test);
}

/* Returns the members by which a server counts votes. */
static struct members own_members(const struct sim *sim,
                                  const struct server *server)
{
    const struct members *record = checker_record_of(sim->checker, server->id);

    return record != NULL
               ? *record
               : (struct members){.now = {server->files, server->files_count}};
}

/* A machine with other data cannot show that the voter's data is gone. */
static bool is_up(const struct server *server, const struct member *voter)
{
    return server->up && (voter->data == 0 || voter->data == server->data_id ||
                          !disk_whole(server->disk));
}

/* Returns true if a server is waiting forever for a voter without a machine. */
static bool awaits_missing_voter(const struct sim *sim)
{
    if (sim->config.zab.ticks_restart_wait != ZAB_WAIT_UNLIMITED) {
        return false;
    }
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        const struct server *server = &sim->servers[id];
        struct members members = own_members(sim, server);

        if (server->up && sim_is_member(sim, id) &&
            server_zab(server)->restart.absent != 0 &&
            !all_voters_of(sim, &members, 0, is_up)) {
            return true;
        }
    }
    return false;
}

/* Returns true if a server has stopped under the rule SoleVoterStops after a
 * reversion, or after it began a second ensemble. Only an operator can resolve
 * that conflict. */
static bool has_stopped_sole_voter(const struct sim *sim)
{
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        const struct server *server = &sim->servers[id];

        if (server->up && server_zab(server)->competing_leader != 0 &&
            (server->rollback.is_outdated || sim->damage.may_lose_writes)) {
            return true;
        }
    }
    return false;
}

bool damage_owes_progress(const struct sim *sim)
{
    return (!sim->damage.has_occurred || damage_quorum_is_intact(sim, 0)) &&
           !awaits_missing_voter(sim) && !has_stopped_sole_voter(sim);
}

void damage_on_fatal(struct sim *sim, const struct server *server)
{
    if (disk_durable(server->disk)->recovering &&
        !server_lists_other_voter(server)) {
        sim_end(sim, "runs ended by corrupt data on the only voter");
    }
}

/* ---- Durability */

static uint64_t count_expired_waits(const struct sim *sim)
{
    uint64_t count;

    (void)sim_mark(sim, ZAB_MARK_RESTART_WAIT_EXPIRED, &count);
    return count;
}

static bool is_intact(const struct server *server, const struct member *voter)
{
    (void)voter;
    return disk_whole(server->disk) && !server->rollback.is_outdated;
}

/* Returns true if any machine with this server number has an empty disk. */
static bool has_empty_machine(const struct sim *sim, uint64_t number)
{
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        const struct server *server = &sim->servers[id];

        if (!server->spare && server->number == number &&
            disk_is_empty(server->disk)) {
            return true;
        }
    }
    return false;
}

static bool is_machine(const void *context, unsigned id, bool wiped)
{
    return !wiped && id == ((const struct server *)context)->id;
}

/* Returns true if the server is a quorum by itself, which for a JOINT record
 * requires both lists. Only the files that corrald rewrites could reveal such a
 * server's rollback, and simulated servers do not rewrite their files. */
static bool is_sole_quorum(const struct sim *sim, const struct members *members,
                           const struct server *server)
{
    return checker_members_have(sim->checker, members, is_machine, server);
}

static bool is_voter(const struct members *members, unsigned number)
{
    const struct member *now = members_find(&members->now, number);
    const struct member *old = members_find(&members->old, number);

    return (now != NULL && now->weight > 0) || (old != NULL && old->weight > 0);
}

/* Returns true if a machine without data runs under the number of a voter other
 * than `except`. That voter appears emptied, so no server waits for it. */
static bool other_voter_appears_emptied(const struct sim *sim,
                                        const struct members *members,
                                        unsigned except)
{
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        const struct server *server = &sim->servers[id];

        if (server->up && server->number != except &&
            is_voter(members, server->number) && !disk_whole(server->disk)) {
            return true;
        }
    }
    return false;
}

/* Returns true if the guarantees cover this server's rollback. */
static bool rollback_is_covered(const struct sim *sim,
                                const struct server *server)
{
    const struct members *committed = checker_members(sim->checker);
    const struct members own = own_members(sim, server);

    /* A server with an older record may still count only this server's vote. */
    if (server->rollback.was_sole_quorum) {
        return false;
    }
    if (!is_voter(committed, server->number) &&
        !is_voter(&own, server->number)) {
        return true;
    }
    return sim->config.zab.ticks_restart_wait != 0 && sim->options.records &&
           count_expired_waits(sim) == server->rollback.expired_waits &&
           all_voters_of(sim, committed, server->number, is_intact) &&
           all_voters_of(sim, &own, server->number, is_intact) &&
           !other_voter_appears_emptied(sim, committed, server->number) &&
           !is_sole_quorum(sim, &own, server) &&
           !is_sole_quorum(sim, committed, server);
}

/* Returns true if the server's zoo.cfg lists only voters without data, which
 * then behave as they do at their first start. */
static bool may_start_anew(const struct sim *sim, const struct server *server)
{
    if (server->files_of_record || !disk_is_empty(server->disk)) {
        return false;
    }
    for (size_t i = 0; i < server->files_count; i++) {
        if (server->files[i].weight > 0 &&
            !has_empty_machine(sim, server->files[i].id)) {
            return false;
        }
    }
    return sim->damage.has_occurred || checker_committed(sim->checker) != 0;
}

/* Returns true if all members follow the same leader, so that no earlier damage
 * can cause a loss any more. */
static bool is_repaired(const struct sim *sim)
{
    const struct zab *leader = server_zab(&sim->servers[sim_leader(sim)]);

    for (unsigned id = 1; id <= sim->servers_count && leader != NULL; id++) {
        const struct server *server = &sim->servers[id];
        const struct zab *zab = server_zab(server);

        if ((sim_is_member(sim, id) ||
             (zab != NULL && zab_role(zab) == ZAB_LEADING)) &&
            (!server->serving || zab_epoch(zab) != zab_epoch(leader))) {
            return false;
        }
    }
    /* In an earlier epoch, the servers can still repeat a forgotten one. */
    return leader != NULL &&
           zab_epoch(leader) >= checker_highest_epoch(sim->checker);
}

static bool owes_durability(struct sim *sim)
{
    /* A scenario decides for itself which findings it expects. */
    if (sim->options.clients_idle) {
        return true;
    }
    for (unsigned id = 1; id <= sim->servers_count; id++) {
        const struct server *server = server_of(sim, id);

        if (!sim->damage.may_lose_writes && server->up &&
            (may_start_anew(sim, server) ||
             (server->rollback.is_outdated &&
              !rollback_is_covered(sim, server)))) {
            sim_trace(sim, id, "! durability is not owed");
            sim->damage.may_lose_writes = true;
        }
    }
    return !sim->damage.may_lose_writes;
}

void damage_update(struct sim *sim)
{
    bool owed = owes_durability(sim);

    for (unsigned id = 1; id <= sim->servers_count; id++) {
        struct server *server = server_of(sim, id);

        if (server->rollback.copy != NULL &&
            is_sole_quorum(sim, checker_members(sim->checker), server)) {
            server->rollback.was_sole_quorum = true;
        }
        if (server->rollback.is_outdated && server->serving) {
            server->rollback.is_outdated = false;
            if (owed) {
                sim_count(sim, "rollbacks repaired with durability owed");
            }
        }
    }
    if (!owed && is_repaired(sim)) {
        sim_trace(sim, 0, "! the damage is repaired");
        sim->damage.may_lose_writes = false;
        (void)owes_durability(sim);
    }
}

static void end_after_loss(struct sim *sim)
{
    sim_end(sim, "runs ended by a loss that the guarantees allow");
}

void damage_on_finding(struct sim *sim, const char *finding)
{
    /* The invariants that report a lost transaction or a reused epoch. */
    static const char *const names[] = {
        "CommittedLost:", "Leadership:",       "PrefixConsistency:",
        "Agreement:",     "PrimaryIntegrity:", "FalseAlarm:",
    };

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (text_starts_with(finding, names[i]) && !owes_durability(sim)) {
            end_after_loss(sim);
        }
    }
}

/* A server that has forgotten its promise can give a deposed leader a quorum
 * again. The clients could notice this before the checkers of the log do. */
void damage_on_message(struct sim *sim, const struct server *server,
                       const struct peer_msg *msg)
{
    if (server->rollback.is_outdated && msg->type == PEER_ACK_NEW_LEADER &&
        msg->epoch < checker_highest_epoch(sim->checker) &&
        !owes_durability(sim)) {
        end_after_loss(sim);
    }
}

/* A server that has forgotten that it added a voter can lead alone in an
 * earlier epoch. No other server has to acknowledge that epoch. */
void damage_on_serving(struct sim *sim, const struct server *server)
{
    struct members own;

    if (!server->serving || !server->rollback.is_outdated) {
        return;
    }
    own = own_members(sim, server);
    if (is_sole_quorum(sim, &own, server) &&
        zab_epoch(server_zab(server)) < checker_highest_epoch(sim->checker) &&
        !owes_durability(sim)) {
        end_after_loss(sim);
    }
}

/* ---- Rollbacks */

static void copy_disk(struct sim *sim, struct server *server, struct prng *prng)
{
    unsigned other = draw_range(prng, 1, sim->servers_count);
    struct disk *copy = disk_copy(server->disk);

    if (copy == NULL) {
        return;
    }
    sim_trace(sim, server->id, "! disk is copied");
    disk_destroy(server->rollback.copy);
    server->rollback.copy = copy;
    server->rollback.number = server->number;
    server->rollback.data_id = server->data_id;
    /* An earlier rollback may still await its repair. */
    server->rollback.was_sole_quorum &= server->rollback.is_outdated;
    checker_disk_copied(sim->checker, server->id);
    sim->damage.copied = server->id;
    /* A rollback is dangerous only if another voter lacks the same writes. */
    if (other != server->id && other != sim_leader(sim)) {
        server_die(sim, server_of(sim, other), true);
        sim->damage.stopped = other;
    }
}

static void revert_disk(struct sim *sim, struct server *server, bool polite)
{
    struct rollback *rollback = &server->rollback;

    server_die(sim, server, polite);
    sim_trace(sim, server->id, "! disk reverts to its copy");
    sim_count(sim, rollback->data_id == server->data_id
                       ? "disk rollbacks"
                       : "disk rollbacks to an earlier data ID");
    disk_revert(server->disk, rollback->copy);
    checker_disk_reverted(sim->checker, server->id);
    server->data_id = rollback->data_id;
    *rollback = (struct rollback){.is_outdated = true,
                                  .was_sole_quorum = rollback->was_sole_quorum,
                                  .expired_waits = count_expired_waits(sim)};
    server_start(sim, server);
    if (sim->damage.stopped != 0) {
        server_start(sim, server_of(sim, sim->damage.stopped));
    }
    sim->damage.copied = sim->damage.stopped = 0;
}

void damage_roll_back(struct sim *sim, struct prng *prng)
{
    struct server *server =
        server_of(sim, sim->damage.copied != 0 && prng_below(prng, 4) != 0
                           ? sim->damage.copied
                           : draw_range(prng, 1, sim->servers_count));
    const struct rollback *rollback = &server->rollback;

    if (server->spare || sim->histories != NULL) {
        return;
    }
    sim->events++;
    /* corrald refuses to start with the data of another server number. */
    if (rollback->copy == NULL || rollback->number != server->number) {
        if (server->up) {
            copy_disk(sim, server, prng);
        }
    } else if ((sim->options.faults.any_disk ||
                all_voters_of(sim, checker_members(sim->checker),
                              server->number, is_intact)) &&
               damage_choose(sim, server->id)) {
        /* The leader would usually repair the disk at once. */
        if (sim_leader(sim) != 0 && prng_below(prng, 2) == 0) {
            server_die(sim, server_of(sim, sim_leader(sim)),
                       prng_below(prng, 2) == 0);
        }
        revert_disk(sim, server, prng_below(prng, 2) == 0);
    }
}
