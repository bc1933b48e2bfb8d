/* Simulates an operator who maintains the members in zoo.cfg. The operator
 * edits the server.N lines and restarts the servers one at a time. A server can
 * also restart with an earlier revision of the file. */
#include "tests/sim/members_model.h"
#include "tests/sim/sim_internal.h"

#define VOTERS_MAX 7

static struct member_list revision_list(const struct sim *sim, size_t revision)
{
    return (struct member_list){sim->edits.revisions[revision].items,
                                sim->edits.revisions[revision].count};
}

static struct member_list files_list(const struct server *server)
{
    return (struct member_list){server->files, server->files_count};
}

static void add_revision(struct sim *sim, const struct member_list *list)
{
    size_t revision = sim->edits.count++;

    memcpy(sim->edits.revisions[revision].items, list->items,
           list->count * sizeof(list->items[0]));
    sim->edits.revisions[revision].count = list->count;
}

void edit_init(struct sim *sim)
{
    add_revision(
        sim, &(struct member_list){sim->members, sim->options.voters +
                                                     sim->options.observers});
}

/* Returns true if the operator has edited the file, and the file still defines
 * the members. */
static bool is_edited(const struct sim *sim)
{
    return sim->edits.count > 1 && checker_members(sim->checker)->is_static;
}

static struct member_list latest_revision(const struct sim *sim)
{
    return revision_list(sim, sim->edits.count - 1);
}

bool edit_is_pending(const struct sim *sim)
{
    const struct members *members = checker_members(sim->checker);
    struct member_list latest = latest_revision(sim);

    return is_edited(sim) &&
           (members_are_joint(members) ||
            !members_model_same_voters(&members->now, &latest));
}

bool edit_lists(const struct sim *sim, unsigned number)
{
    struct member_list latest = latest_revision(sim);

    return is_edited(sim) && members_find(&latest, number) != NULL;
}

/* Copies a revision into the server's files. corrald requires a line for the
 * server itself, so a server that the revision omits becomes an observer. */
static void write_files(struct sim *sim, struct server *server, size_t revision)
{
    struct member_list list = revision_list(sim, revision);
    struct draft draft;

    draft_init(&draft, &list);
    if (members_find(&list, server->number) == NULL) {
        draft_put(&draft, (struct member){.id = server->number});
    }
    memcpy(server->files, draft.items, sizeof(server->files));
    server->files_count = draft.count;
    server->files_of_record = false;
}

/* Returns true if the server is running and has stored a committed record.
 * Without a record, a server would count votes by the edited file. */
static bool has_committed_record(const struct server *server)
{
    const struct zab *zab = server_zab(server);

    return zab != NULL && zab_members(zab).zxid != 0 &&
           zab_members_are_settled(zab) && disk_whole(server->disk);
}

static void restart_with(struct sim *sim, struct server *server,
                         size_t revision)
{
    sim_trace(sim, server->id, "! restarts with revision %zu of zoo.cfg",
              revision);
    sim->events++;
    server_die(sim, server, true);
    write_files(sim, server, revision);
    server_start(sim, server);
}

/* Restarts one server whose files are not the latest revision. Returns false if
 * no such server is ready for the restart. */
static bool restart_next(struct sim *sim, unsigned first)
{
    struct member_list latest = latest_revision(sim);

    for (unsigned i = 0; i < sim->servers_count; i++) {
        struct server *server =
            server_of(sim, 1 + (first + i) % sim->servers_count);
        struct member_list files = files_list(server);

        if ((server->files_of_record ||
             !members_model_same_voters(&files, &latest)) &&
            has_committed_record(server)) {
            restart_with(sim, server, sim->edits.count - 1);
            return true;
        }
    }
    return false;
}

/* Adds a machine as a voter. Returns the machine if it is still switched off,
 * and otherwise NULL. */
static struct server *draw_new_voter(struct sim *sim, struct prng *prng,
                                     struct draft *draft)
{
    struct server *server =
        server_of(sim, 1 + (unsigned)prng_below(prng, sim->servers_count));
    bool unused = server->spare && server->arrived_us == 0 &&
                  change_machine(sim, server->number) == 0;

    if (unused || change_machine(sim, server->number) == server->id) {
        draft_put(draft, (struct member){.id = server->number, .weight = 1});
    }
    return unused ? server : NULL;
}

static bool is_usable(const struct sim *sim, const struct member_list *list,
                      const struct server *added)
{
    const struct members change = {.old = checker_members(sim->checker)->now,
                                   .now = *list};
    size_t voters = 0;

    for (size_t i = 0; i < list->count; i++) {
        unsigned number = (unsigned)list->items[i].id;

        voters += list->items[i].weight > 0;
        if (change_machine(sim, number) == 0 &&
            (added == NULL || added->number != number)) {
            return false;
        }
    }
    /* A file with a single line configures a standalone server. */
    return list->count > 1 && voters > 0 && voters <= VOTERS_MAX &&
           !members_model_same_voters(&change.old, list) &&
           !change_shares_vote(sim, &change);
}

/* Writes a new revision that adds, removes, demotes or exchanges a voter. */
static void begin_edit(struct sim *sim, struct prng *prng)
{
    struct member_list list = latest_revision(sim);
    size_t index = (size_t)prng_below(prng, list.count);
    uint64_t choice = prng_below(prng, 5);
    struct server *added = NULL;
    struct draft draft;

    draft_init(&draft, &list);
    if (choice == 0) {
        draft.items[index].weight = 0;
    } else if (choice <= 2) {
        draft_remove(&draft, draft.items[index].id);
    }
    if (choice >= 2) {
        added = draw_new_voter(sim, prng, &draft);
    }
    list = draft_list(&draft);
    if (!is_usable(sim, &list, added)) {
        return;
    }
    add_revision(sim, &list);
    buf_clear(&sim->scratch);
    members_model_print_servers(&list, " ", &sim->scratch);
    sim_trace(sim, 0, "! revision %zu of zoo.cfg: %s", sim->edits.count - 1,
              buf_text(&sim->scratch));
    sim_count(sim, "edits of zoo.cfg");
    if (added != NULL) {
        /* The machine has never run, so its disk is empty. */
        added->spare = false;
        added->arrived_us = sim->now_us;
        restart_with(sim, added, sim->edits.count - 1);
    }
}

void edit_continue(struct sim *sim, struct prng *prng)
{
    if (sim->options.spares == 0 || !checker_members(sim->checker)->is_static ||
        (is_edited(sim) &&
         restart_next(sim, (unsigned)prng_below(prng, sim->servers_count)))) {
        return;
    }
    if (!edit_is_pending(sim) && sim->edits.count < EDIT_REVISIONS_MAX) {
        begin_edit(sim, prng);
    }
}

void edit_restart_outdated(struct sim *sim, struct prng *prng)
{
    struct server *server =
        server_of(sim, 1 + (unsigned)prng_below(prng, sim->servers_count));
    size_t revision;

    if (sim->edits.count == 1 || server->spare) {
        return;
    }
    revision = (size_t)prng_below(prng, sim->edits.count - 1);
    /* Data without a record dates from the time of the first revision. */
    if (disk_whole(server->disk) &&
        checker_record_of(sim->checker, server->id) == NULL) {
        revision = 0;
    }
    sim_count(sim, "restarts with an outdated zoo.cfg");
    restart_with(sim, server, revision);
}

void edit_finish(struct sim *sim)
{
    if (is_edited(sim) && restart_next(sim, 0)) {
        sim->calm_since_us = sim->now_us;
    }
}

void edit_note_start(struct sim *sim, const struct server *server)
{
    struct member_list files = files_list(server);

    /* Only observers have numbers that do not fit into the bitmask. */
    if (server->files_of_record || server->number >= MEMBERS_MAX) {
        return;
    }
    for (size_t i = 0; i < sim->edits.count; i++) {
        struct member_list list = revision_list(sim, i);

        if (members_model_same_voters(&files, &list)) {
            sim->edits.revisions[i].users |= UINT64_C(1) << server->number;
        }
    }
}

static bool majority_is_among(const struct member_list *list, uint64_t numbers)
{
    size_t voters = 0, found = 0;

    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].weight > 0) {
            voters++;
            found += numbers >> list->items[i].id & 1;
        }
    }
    return 2 * found > voters;
}

bool edit_explains(const struct sim *sim, const struct members *change)
{
    for (size_t i = 0; i < sim->edits.count; i++) {
        struct member_list list = revision_list(sim, i);
        uint64_t users = sim->edits.revisions[i].users;

        if (members_model_same_voters(&list, &change->now) &&
            majority_is_among(&change->old, users) &&
            majority_is_among(&change->now, users)) {
            return true;
        }
    }
    return false;
}

bool edit_leaves_observer(const struct sim *sim, const struct server *server)
{
    return !server->files_of_record && checker_members(sim->checker)->is_static;
}
