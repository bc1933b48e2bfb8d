/* Runs the rules of server/membership/ for a simulated server. A server's
 * address depends only on its number, so no data is ever a copy.
 * tests/unit/server/test_membership_addresses.c covers copies. */
#include "base/check.h"
#include "base/mem.h"
#include "server/config/config.h"
#include "server/membership/addresses.h"
#include "server/membership/start.h"
#include "tests/sim/members_model.h"
#include "tests/sim/sim_internal.h"

struct startup {
    struct arena *arena;
    struct membership membership;
    struct member_list configured;
    struct address_trust trust;
};

void startup_destroy(struct startup *startup)
{
    if (startup != NULL) {
        server_lines_free(startup->membership.servers,
                          startup->membership.servers_count);
        addresses_trust_deinit(&startup->trust);
        arena_destroy(startup->arena);
        mem_free(startup);
    }
}

static struct startup *read_files(const struct server *server)
{
    struct startup *startup = MEM_NEW(struct startup);
    struct server_line *lines =
        MEM_ARRAY(struct server_line, server->files_count + 1);
    struct member *items;
    struct buf address = {0};

    startup->arena = arena_create(4096);
    items = ARENA_NEW(startup->arena, struct member, server->files_count + 1);
    for (size_t i = 0; i < server->files_count; i++) {
        buf_clear(&address);
        members_model_print_address(&server->files[i], &address);
        items[i] = server->files[i];
        items[i].address = arena_copy(startup->arena, buf_bytes(&address));
        lines[i].id = items[i].id;
        CHECK(server_line_parse(items[i].address, &lines[i]) == NULL);
    }
    buf_deinit(&address);
    startup->configured = (struct member_list){items, server->files_count};
    startup->membership =
        (struct membership){.my_id = server->number,
                            .ensemble = true,
                            .servers = lines,
                            .servers_count = server->files_count};
    return startup;
}

/* Returns false for the records of scenarios, which may have no addresses. */
static bool has_addresses(const struct members *record)
{
    for (size_t i = 0; i < record->now.count; i++) {
        if (record->now.items[i].address.len == 0) {
            return false;
        }
    }
    return record->now.count > 0;
}

static bool answer(const struct sim *sim, enum start_fact fact)
{
    return fact == FACT_RUNS_AT_STORED_ADDRESS ||
           (fact == FACT_CONFIG_IS_REPLACEABLE &&
            !sim->options.features.read_only_config);
}

void startup_decide(struct sim *sim, struct server *server,
                    const struct durable_state *durable,
                    struct replica_config *config)
{
    struct startup *startup = read_files(server);
    const struct config file = {.my_id = server->number,
                                .joins = config->zab.joins,
                                .bootstrap = config->zab.bootstrap,
                                .db_autocreate = true,
                                .configured_count = server->files_count};
    struct start_facts facts = {.config = &file,
                                .membership = &startup->membership,
                                .configured = startup->configured,
                                .durable = durable,
                                .stored_id = server->number,
                                .cluster_id = durable->cluster_id};
    struct store_members last = {0};
    struct members record = {0};
    struct start_probe probe;
    struct start_plan plan;

    if (durable->members_count > 0) {
        last = durable->members[durable->members_count - 1];
        CHECK(members_decode(blob_bytes(last.payload), startup->arena,
                             &record) == 0);
    }
    facts.record = has_addresses(&record) ? &record : NULL;
    while (start_decide(&facts, &plan, &probe) == START_NEEDS_FACT) {
        start_answer(&facts, probe.fact, answer(sim, probe.fact));
    }
    if (plan.refusal != START_ALLOWED) {
        sim_fail(sim, "Addresses: server %u refuses to start (%d)", server->id,
                 (int)plan.refusal);
    }
    config->zab.bootstrap = plan.bootstrap;
    config->zab.members_of_record = plan.members_of_record;
    config->zab.wants_snapshot = plan.wants_snapshot;
    config->must_stay_alone = plan.must_stay_alone;
    config->configured_alone_at = plan.configured_alone_at;
    config->relocated = plan.relocation == RELOCATION_ENSEMBLE;
    if (plan.relocation != RELOCATION_NONE) {
        sim_count(sim, "starts with files that share no server with the data");
    }
    addresses_trust_init(&startup->trust, server->number, &record, last.zxid,
                         plan.relocation, durable->epoch_current != 0);
    startup_destroy(server->startup);
    server->startup = startup;
}

/* Returns true if the line has the member's only correct address, or no address
 * because no usable source has one. */
static bool line_is_correct(const struct startup *startup,
                            const struct inspect_member *member,
                            const struct server_line *line,
                            bool must_use_record)
{
    struct server_line expected = {0};
    struct buf address = {0};
    bool correct;

    if (line->host == NULL) {
        return members_find(&startup->configured, member->id) == NULL &&
               (!must_use_record || member->address.len == 0);
    }
    members_model_print_address(&(struct member){.id = member->id}, &address);
    CHECK(server_line_parse(buf_bytes(&address), &expected) == NULL);
    correct = line->id == member->id &&
              server_line_same_peer_address(line, &expected);
    server_line_deinit(&expected);
    buf_deinit(&address);
    return correct;
}

void startup_check_addresses(struct sim *sim, struct server *server)
{
    struct startup *startup = server->startup;
    struct arena *arena = arena_create(4096);
    struct address_evidence evidence = {.configured = startup->configured,
                                        .caught_up = server->serving};
    struct member_addresses table = {0};
    bool lists_self;

    evidence.zxid =
        inspect_members_record(server->replica, arena, &evidence.record);
    /* A member must be able to reach all other members. */
    lists_self = has_addresses(&evidence.record) &&
                 members_find(&evidence.record.now, server->number) != NULL;
    table.count = inspect_members(server->replica, arena, table.members);
    addresses_choose(&table, &startup->membership,
                     addresses_trust_update(&startup->trust, &evidence));
    for (size_t i = 0; i < table.count; i++) {
        if (!line_is_correct(startup, &table.members[i], &table.lines[i],
                             lists_self)) {
            sim_fail(sim, "Addresses: server %u lacks the address of %u",
                     server->id, (unsigned)table.members[i].id);
        }
    }
    addresses_deinit(&table);
    arena_destroy(arena);
}
