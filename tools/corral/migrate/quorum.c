/* Determines ZooKeeper's voters and quorum rules, and whether a set of hosts is
 * a quorum.
 *
 * The migrateFrom lines only say where the hosts are. The voters come from the
 * configurations that ZooKeeper's leader has sent to the Corral servers, that
 * are stored on the hosts, and that appear in the transaction logs. A set of
 * hosts must be a quorum in every configuration that can still be in effect.
 * Quorums intersect, so the remaining servers cannot form a quorum, and the set
 * has every committed transaction. A reconfiguration needs a quorum of the
 * previous configuration, so it cannot commit unnoticed by the set either. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/parse.h"
#include "proto/server_line.h"
#include "tools/corral/migrate/migrate.h"

/* ---- Parsing ---- */

/* Consumes a line, and splits it as a Java property. */
static void next_property(struct slice *text, struct slice *key,
                          struct slice *value)
{
    struct slice line = slice_trim(parse_field(text, '\n'));
    size_t len = 0;

    while (len < line.len && strchr("=: \t", line.ptr[len]) == NULL) {
        len++;
    }
    *key = slice_make(line.ptr, len);
    *value = slice_trim(slice_after(line, len));
    if (value->len > 0 && (value->ptr[0] == '=' || value->ptr[0] == ':')) {
        *value = slice_trim(slice_after(*value, 1));
    }
}

/* Returns true if the key consists of the prefix and a number. */
static bool parse_numbered_key(struct slice key, const char *prefix,
                               int64_t *number)
{
    return slice_starts_with(key, slice_from_text(prefix)) &&
           parse_int(slice_after(key, strlen(prefix)), PARSE_PLUS, INT64_MIN,
                     INT64_MAX, number);
}

static struct zookeeper_voter *find_voter(const struct zookeeper_config *config,
                                          int64_t id)
{
    for (size_t i = 0; i < config->count; i++) {
        if (config->voters[i].id == id) {
            return &config->voters[i];
        }
    }
    return NULL;
}

static bool parse_server(struct zookeeper_config *config, int64_t id,
                         struct slice value)
{
    struct server_line line = {0};
    bool valid =
        server_line_parse_with(parse_until(value, ';'),
                               SERVER_LINE_MULTI_ADDRESS, &line) == NULL;

    if (valid && !line.observer) {
        struct zookeeper_voter *voter = find_voter(config, id);

        if (voter == NULL) {
            config->voters = mem_grow(config->voters, &config->capacity,
                                      config->count + 1, sizeof(*voter));
            voter = &config->voters[config->count++];
        }
        *voter = (struct zookeeper_voter){
            .id = id, .weight = 1, .election_port = line.election_port};
        (void)snprintf(voter->host, sizeof(voter->host), "%s", line.host);
    }
    server_line_deinit(&line);
    return valid;
}

static bool parse_group(struct zookeeper_config *config, int64_t group,
                        struct slice ids)
{
    while (ids.len > 0) {
        struct zookeeper_voter *voter;
        int64_t id;

        if (!parse_int(parse_field(&ids, ':'), PARSE_PLUS, INT64_MIN, INT64_MAX,
                       &id)) {
            return false;
        }
        voter = find_voter(config, id);
        if (voter != NULL) {
            voter->group = group;
        }
    }
    config->has_groups = true;
    return true;
}

static bool parse_weight(struct zookeeper_config *config, int64_t id,
                         struct slice value)
{
    struct zookeeper_voter *voter = find_voter(config, id);

    return voter == NULL ||
           parse_int(value, PARSE_PLUS, 0, INT32_MAX, &voter->weight);
}

/* Reads the servers in a first pass, because the groups and weights that refer
 * to them may come earlier. Ignores all other keys. */
static void parse_config(struct zookeeper_config *config)
{
    for (int pass = 0; pass < 2; pass++) {
        struct slice rest = buf_bytes(&config->text), key, value;

        while (rest.len > 0) {
            bool valid = true;
            int64_t number;

            next_property(&rest, &key, &value);
            if (pass == 0) {
                valid = !parse_numbered_key(key, "server.", &number) ||
                        parse_server(config, number, value);
            } else if (parse_numbered_key(key, "group.", &number)) {
                valid = parse_group(config, number, value);
            } else if (parse_numbered_key(key, "weight.", &number)) {
                valid = parse_weight(config, number, value);
            } else if (slice_equal_text(key, "version")) {
                /* A file name without a version leaves the version at 0. */
                (void)parse_uint(value, 16, UINT64_MAX, &config->version);
            }
            if (!valid) {
                config->invalid_key = key;
            }
        }
    }
}

static void config_deinit(struct zookeeper_config *config)
{
    buf_deinit(&config->text);
    mem_free(config->voters);
}

void migration_add_config(struct migration *migration, struct slice text,
                          bool committed)
{
    struct zookeeper_config config = {.committed = committed};

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] != '\\') { /* Java escapes colons when it saves. */
            buf_append(&config.text, slice_make(text.ptr + i, 1));
        }
    }
    for (size_t i = 0; i < migration->configs_count; i++) {
        struct zookeeper_config *known = &migration->configs[i];

        if (slice_equal(buf_bytes(&known->text), buf_bytes(&config.text))) {
            known->committed |= committed;
            config_deinit(&config);
            return;
        }
    }
    parse_config(&config);
    if (config.count == 0 && config.invalid_key.len == 0) {
        config_deinit(&config);
        return;
    }
    migration->configs =
        mem_grow(migration->configs, &migration->configs_capacity,
                 migration->configs_count + 1, sizeof(config));
    migration->configs[migration->configs_count++] = config;
}

void migration_free_configs(struct migration *migration)
{
    for (size_t i = 0; i < migration->configs_count; i++) {
        config_deinit(&migration->configs[i]);
    }
    mem_free(migration->configs);
}

/* ---- Configurations in effect ---- */

/* Returns true if a later configuration has committed. A static configuration
 * has no version, and applies whenever its server starts. */
static bool is_superseded(const struct migration *migration,
                          const struct zookeeper_config *config)
{
    for (size_t i = 0; i < migration->configs_count && config->version != 0;
         i++) {
        if (migration->configs[i].committed &&
            migration->configs[i].version > config->version) {
            return true;
        }
    }
    return false;
}

const struct zookeeper_config *
migration_next_config(const struct migration *migration, size_t *cursor)
{
    while (*cursor < migration->configs_count) {
        const struct zookeeper_config *config =
            &migration->configs[(*cursor)++];

        if (!is_superseded(migration, config)) {
            return config;
        }
    }
    return NULL;
}

bool migration_knows_voters(const struct migration *migration)
{
    for (size_t i = 0; i < migration->configs_count; i++) {
        if (migration->configs[i].committed) {
            return true;
        }
    }
    return false;
}

/* Returns the voter from the first configuration in effect that has it. */
static const struct zookeeper_voter *
find_current_voter(const struct migration *migration, int64_t id)
{
    const struct zookeeper_voter *voter = NULL;
    const struct zookeeper_config *config;
    size_t cursor = 0;

    while (voter == NULL &&
           (config = migration_next_config(migration, &cursor)) != NULL) {
        voter = find_voter(config, id);
    }
    return voter;
}

bool migration_host_votes(const struct migration *migration,
                          const struct zookeeper_host *host)
{
    return migration_knows_voters(migration)
               ? find_current_voter(migration, host->id) != NULL
               : !host->observer;
}

static const struct zookeeper_host *find_host(const struct migration *migration,
                                              int64_t id)
{
    for (size_t i = 0; i < migration->hosts_count; i++) {
        if (migration->hosts[i].id == id) {
            return &migration->hosts[i];
        }
    }
    return NULL;
}

const struct zookeeper_voter *
migration_unlisted_voter(const struct migration *migration, size_t index)
{
    const struct zookeeper_config *config;
    size_t cursor = 0;

    while ((config = migration_next_config(migration, &cursor)) != NULL) {
        for (size_t i = 0; i < config->count; i++) {
            const struct zookeeper_voter *voter = &config->voters[i];

            if (find_host(migration, voter->id) == NULL &&
                find_current_voter(migration, voter->id) == voter &&
                index-- == 0) {
                return voter;
            }
        }
    }
    return NULL;
}

/* ---- Quorums ---- */

bool migration_host_meets(const struct zookeeper_host *host,
                          enum host_condition what)
{
    return ((what & REACHED) == 0 || host->reached) &&
           ((what & DISABLED) == 0 || host->disabled) &&
           ((what & STOPPED) == 0 || host->stopped);
}

size_t migration_count_hosts(const struct migration *migration,
                             enum host_condition what)
{
    size_t count = 0;

    for (size_t i = 0; i < migration->hosts_count; i++) {
        count += migration_host_votes(migration, &migration->hosts[i]) &&
                 migration_host_meets(&migration->hosts[i], what);
    }
    return count;
}

/* A quorum has more than half of the weight in more than half of the groups
 * that have any weight. Without groups, all voters are in group 0, and
 * ZooKeeper ignores the weights. */
static bool is_quorum_of(const struct migration *migration,
                         const struct zookeeper_config *config,
                         enum host_condition what)
{
    size_t groups = 0, won = 0;

    for (size_t i = 0; i < config->count; i++) {
        int64_t total = 0, votes = 0;
        bool first = true; /* Count each group at its first voter. */

        for (size_t k = 0; k < config->count; k++) {
            const struct zookeeper_voter *voter = &config->voters[k];
            const struct zookeeper_host *host = find_host(migration, voter->id);
            int64_t weight = config->has_groups ? voter->weight : 1;

            if (voter->group == config->voters[i].group) {
                first = first && k >= i;
                total += weight;
                votes += host != NULL && migration_host_meets(host, what)
                             ? weight
                             : 0;
            }
        }
        groups += first && total > 0;
        won += first && votes * 2 > total;
    }
    return config->invalid_key.len == 0 && won * 2 > groups;
}

bool migration_is_host_quorum(const struct migration *migration,
                              enum host_condition what)
{
    const struct zookeeper_config *config;
    size_t cursor = 0;

    if (!migration_knows_voters(migration)) {
        return migration_count_hosts(migration, what) * 2 >
               migration_count_hosts(migration, LISTED);
    }
    while ((config = migration_next_config(migration, &cursor)) != NULL) {
        if (!is_quorum_of(migration, config, what)) {
            return false;
        }
    }
    return true;
}
