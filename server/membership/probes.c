/* Collects the facts that start.c asks for, by reading files, resolving names,
 * testing addresses and querying other servers. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "io/resolver.h"
#include "io/socket.h"
#include "replica/inspect.h"
#include "server/config/config.h"
#include "server/import/corral_data.h"
#include "server/maintenance/other_server.h"
#include "server/membership/membership_internal.h"
#include "server/membership/start.h"
#include "server/migrate/cluster.h"
#include "server/replace_file.h"
#include "store/store.h"

#define RESOLVE_TIMEOUT_MS 10000

/* Returns a socket that listens on the line's host. Returns ERR_NOT_FOUND if
 * the host cannot be resolved, and ERR_IO if listening fails. */
static int listen_on_host(const struct server_line *line, uint16_t port)
{
    struct addrinfo *found;
    int fd = -1;

    if (!server_line_host_is_specific(line) ||
        resolve(line->host, port, RESOLVE_TIMEOUT_MS, -1, &found) != 0) {
        return ERR_NOT_FOUND;
    }
    for (struct addrinfo *at = found; at != NULL && fd < 0; at = at->ai_next) {
        fd = socket_listen(at->ai_addr, at->ai_addrlen, 0, 1);
    }
    freeaddrinfo(found);
    return fd >= 0 ? fd : ERR_IO;
}

/* Returns true if the stored address is an unused address of this machine, and
 * the configured host is not a second such address. configured can be NULL.
 */
static bool runs_at_stored_address(const struct member *stored,
                                   const struct member *configured)
{
    struct server_line first = {0}, second = {0};
    int fds[] = {-1, -1};

    if (server_line_parse(stored->address, &first) == NULL) {
        fds[0] = listen_on_host(&first, first.election_port);
    }
    if (fds[0] >= 0 && configured != NULL &&
        server_line_parse(configured->address, &second) == NULL &&
        strcmp(first.host, second.host) != 0) {
        fds[1] = listen_on_host(&second, first.election_port);
    }
    server_line_deinit(&first);
    server_line_deinit(&second);
    for (size_t i = 0; i < ARRAY_SIZE(fds); i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]); /* nothing was written */
        }
    }
    return fds[0] >= 0 && fds[1] < 0;
}

/* Returns false if the host resolves, but this server cannot listen there. */
static bool may_listen(const struct member *stored)
{
    struct server_line line = {0};
    int fd;

    CHECK(server_line_parse(stored->address, &line) == NULL);
    fd = listen_on_host(&line, line.election_port);
    if (fd >= 0) {
        (void)close(fd); /* nothing was written */
    }
    server_line_deinit(&line);
    return fd != ERR_IO;
}

static bool others_have_taken_over(const struct config *config,
                                   const struct membership *membership)
{
    for (size_t i = 0; membership->ensemble && i < membership->servers_count;
         i++) {
        const struct server_line *line = &membership->servers[i];
        struct server_state state;

        if (line->id != config->my_id && !line->observer &&
            other_server_query(config, line, &state) ==
                OTHER_SERVER_IN_QUORUM &&
            state.data.state == DATA_COMPLETE &&
            cluster_has_joined(state.data.cluster_id)) {
            return true;
        }
    }
    return false;
}

/* Returns true if a membership change could be written to zoo.cfg. */
static bool config_is_replaceable(const struct config *config)
{
    char *path = config->file != NULL ? realpath(config->file, NULL) : NULL;
    char *temporary;
    bool replaceable;
    int fd;

    if (path == NULL) {
        return false;
    }
    temporary = text_printf("%s" TEMPORARY_SUFFIX, path);
    /* A file that is a mount point, as is common in containers, can be neither
     * linked nor replaced. Other errors of link() prove nothing. */
    (void)unlink(temporary);
    replaceable = link(path, temporary) == 0 || errno != EXDEV;
    (void)unlink(temporary);
    fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0) {
        (void)close(fd); /* nothing was written */
        (void)unlink(temporary);
    }
    mem_free(temporary);
    free(path); /* allocated by realpath() */
    return replaceable && fd >= 0;
}

static bool has_initialize_file(const struct config *config)
{
    char *path = text_printf("%s/" START_INITIALIZE_FILE, config->data_dir);
    bool exists = access(path, F_OK) == 0;

    mem_free(path);
    return exists;
}

static bool run_probe(const struct start_probe *probe,
                      const struct start_facts *facts, struct store *store)
{
    const struct config *config = facts->config;

    switch (probe->fact) {
        case FACT_RUNS_AT_STORED_ADDRESS:
            return runs_at_stored_address(probe->stored, probe->configured);
        case FACT_MAY_LISTEN:
            return may_listen(probe->stored);
        case FACT_TREE_LISTS_SERVERS:
            return corral_data_lists_servers(store, config->data_dir);
        case FACT_OTHERS_TOOK_OVER:
            return others_have_taken_over(config, facts->membership);
        case FACT_CONFIG_IS_REPLACEABLE:
            return config_is_replaceable(config);
        case FACT_HAS_INITIALIZE_FILE:
            return has_initialize_file(config);
        case FACT_WAS_QUARANTINED:
            return store_was_moved_aside(config->data_dir);
        case FACT_QUARANTINED_AS_MEMBER:
            return store_has_moved_member_data(config->data_dir);
    }
    CHECK(false);
    return false;
}

/* Returns the last membership record, or NULL. */
static const struct members *
decode_last_record(const struct durable_state *durable, struct arena *arena)
{
    struct members *record = ARENA_NEW(arena, struct members, 1);

    return durable->members_count > 0 &&
                   members_decode(
                       blob_bytes(durable->members[durable->members_count - 1]
                                      .payload),
                       arena, record) == 0
               ? record
               : NULL;
}

/* Returns the facts that start_locate() needs. record may be NULL. */
static struct start_facts read_addresses(const struct config *config,
                                         const struct membership *membership,
                                         const struct members *record,
                                         struct arena *arena)
{
    struct start_facts facts = {
        .config = config, .membership = membership, .record = record};

    if (record != NULL) {
        facts.configured = members_from_lines(config->configured,
                                              config->configured_count, arena);
        facts.known = known_addresses_read(config->data_dir, arena);
    }
    return facts;
}

static enum relocation locate(const struct config *config,
                              const struct members *record, struct arena *arena)
{
    struct membership membership;
    struct start_facts facts;
    struct start_probe probe;
    struct start_plan plan;

    membership_init(&membership, config);
    facts = read_addresses(config, &membership, record, arena);
    while (start_locate(&facts, &plan, &probe) == START_NEEDS_FACT) {
        start_answer(&facts, probe.fact, run_probe(&probe, &facts, NULL));
    }
    membership_deinit(&membership);
    return plan.relocation;
}

enum relocation
membership_detect_relocation(const struct config *config,
                             const struct durable_state *durable)
{
    struct arena *arena = arena_create(4096);
    enum relocation relocation =
        locate(config, decode_last_record(durable, arena), arena);

    arena_destroy(arena);
    return relocation;
}

bool membership_file_is_relocated(const struct config *config)
{
    struct arena *arena = arena_create(4096);
    const struct members saved = {
        .now =
            members_from_lines(config->servers, config->servers_count, arena)};
    bool relocated = config->members_file_used &&
                     locate(config, &saved, arena) != RELOCATION_NONE;

    arena_destroy(arena);
    return relocated;
}

/* Makes this server's recorded address the only line of the membership. */
static void adopt_recorded_address(struct membership *membership,
                                   const struct config *config,
                                   const struct members *record)
{
    const struct member *stored = members_find(&record->now, config->my_id);
    struct server_line *line = MEM_NEW(struct server_line);

    CHECK(server_line_parse(stored->address, line) == NULL);
    line->id = config->my_id;
    membership_set(membership, config, line, 1, &(struct member_list){0},
                   membership->version);
}

void membership_plan_start(struct membership *membership,
                           const struct config *config, struct store *store,
                           const uint8_t *migrated_cluster_id,
                           struct start_plan *plan)
{
    struct arena *arena = arena_create(4096);
    const struct durable_state *durable = store_durable_state(store);
    /* A store that has stayed open cannot have been relocated. */
    const struct members *record =
        migrated_cluster_id == NULL ? decode_last_record(durable, arena) : NULL;
    struct start_facts facts =
        read_addresses(config, membership, record, arena);
    struct start_probe probe;

    facts.durable = durable;
    facts.stored_id = store_server_id(store);
    facts.cluster_id =
        migrated_cluster_id != NULL ? migrated_cluster_id : durable->cluster_id;
    while (start_decide(&facts, plan, &probe) == START_NEEDS_FACT) {
        start_answer(&facts, probe.fact, run_probe(&probe, &facts, store));
    }
    if (plan->refusal == START_ALLOWED) {
        membership->follows_sources = plan->migration == START_FOLLOW_SOURCES;
        membership->ensemble |= plan->becomes_member;
        if (record != NULL && plan->relocation == RELOCATION_UNCONFIRMED) {
            adopt_recorded_address(membership, config, record);
        }
    }
    arena_destroy(arena);
}

bool membership_has_reverted(const struct membership *membership,
                             const struct config *config,
                             const struct store *store,
                             const struct replica *replica)
{
    struct inspect_server server;

    inspect_server(replica, &server);
    return start_has_reverted(
        membership, store_durable_state(store), server.sole_quorum,
        members_file_is_ahead(replica, config, membership));
}
