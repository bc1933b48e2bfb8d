/* Builds the inputs of the pure functions in server/membership/. */
#include "membership_rig.h"

#include "base/mem.h"
#include "proto/members_text.h"

struct member_list world_list(struct world *world, const char *names)
{
    struct member_list list = {0};
    struct buf text = {0};

    for (const char *at = names; *at != '\0'; at += *at == ' ' ? 1 : 2) {
        if (*at != ' ') {
            /* The host "l" stands for localhost, "w" for the wildcard address
             * and "u" for the unknown host. */
            const char name[] = {at[0], '\0'};

            buf_printf(&text, "server.%c=%s:2888:3888\n", at[1],
                       *at == 'l'   ? "localhost"
                       : *at == 'w' ? "0.0.0.0"
                       : *at == 'u' ? SERVER_LINE_UNKNOWN_HOST
                                    : name);
        }
    }
    cr_assert_null(members_text_parse(
        arena_copy(world->arena, buf_bytes(&text)), world->arena, &list));
    buf_deinit(&text);
    return list;
}

void world_init(struct world *world, const char *configured)
{
    struct config *config = &world->config;
    struct member_list list;

    *world = (struct world){.arena = arena_create(4096)};
    list = world_list(world, configured);
    config->my_id = 3;
    config->db_autocreate = config->standalone_enabled = true;
    config->ensemble = list.count > 1;
    config->servers = MEM_ARRAY(struct server_line, list.count + 1);
    config->servers_count = config->configured_count = list.count;
    config->configured = config->servers;
    for (size_t i = 0; i < list.count; i++) {
        config->servers[i].id = list.items[i].id;
        cr_assert_null(
            server_line_parse(list.items[i].address, &config->servers[i]));
    }
    membership_init(&world->membership, config);
    world->facts =
        (struct start_facts){.config = config,
                             .membership = &world->membership,
                             .configured = list,
                             .durable = &world->durable,
                             .cluster_id = world->durable.cluster_id};
}

void world_deinit(struct world *world)
{
    server_lines_free(world->config.servers, world->config.servers_count);
    membership_deinit(&world->membership);
    blob_unref(world->stored.payload);
    arena_destroy(world->arena);
}

void world_store(struct world *world, const char *recorded, bool is_static)
{
    struct buf bytes = {0};

    world->record = (struct members){.now = world_list(world, recorded),
                                     .is_static = is_static};
    members_encode(&world->record, &bytes);
    world->stored = (struct store_members){
        .zxid = 100, .payload = blob_copy(buf_bytes(&bytes))};
    buf_deinit(&bytes);
    world->durable.members = &world->stored;
    world->durable.members_count = 1;
    world->durable.zxid_last = 200;
    world->facts.record = &world->record;
    world->facts.stored_id = 3;
}

unsigned world_decide(struct world *world, unsigned true_facts)
{
    struct start_facts facts = world->facts;
    struct start_probe probe;

    while (start_decide(&facts, &world->plan, &probe) == START_NEEDS_FACT) {
        cr_assert_eq(facts.answered >> probe.fact & 1, 0, "asked twice");
        start_answer(&facts, probe.fact, (true_facts >> probe.fact & 1) != 0);
    }
    return facts.answered;
}
