/* Opens the store and creates the replica at startup, translating the server's
 * configuration into the options of each layer. */
#include "server/boot.h"

#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "proto/members_text.h"
#include "server/clients/machine_memory.h"
#include "server/config/config.h"
#include "server/log/audit.h"
#include "server/maintenance/own_data.h"
#include "server/maintenance/zookeeper_data.h"
#include "server/migrate/cluster.h"
#include "server/migrate/migrate.h"
#include "server/process/operator.h"

/* Unapplied transactions may use up to 1/BACKLOG_SHARE of the usable memory. */
#define BACKLOG_SHARE 8

/* A learner accepts delayed commit messages only after none of its clients has
 * had a watch for this long. Clients usually set their watches again soon after
 * each event. */
#define LAZY_AFTER_MS 3000
/* How long a commit message may wait for the next proposal. The actual delay is
 * 1 to 2 ms, because times are rounded to milliseconds. At 1,000 writes per
 * second, the next proposal arrives within that delay. */
#define COMMIT_WAIT_MS 2
#define ZAB_TICK_MS 20 /* the unit of time in the ZAB layer */
/* The initLimit and syncLimit of ZooKeeper's sample configuration. They serve
 * as defaults for a standalone server, which need not set either key. */
#define INIT_LIMIT 10
#define SYNC_LIMIT 5
/* A learner that lacks fewer transactions than this always synchronizes faster
 * with a DIFF than with a snapshot. */
#define SNAP_MISSING_MIN 20000
/* The cost of one snapshot record for a learner, measured in DIFF transactions.
 * Each record adds both a write and a deletion to the learner's checkpoint. */
#define SNAP_RECORD_COST 8

static uint32_t zab_ticks(int64_t ms)
{
    int64_t ticks = (ms + ZAB_TICK_MS - 1) / ZAB_TICK_MS;

    if (ticks < 1) {
        return 1;
    }
    return ticks > UINT32_MAX ? UINT32_MAX : (uint32_t)ticks;
}

static void fill_random(void *bytes, size_t size)
{
    CHECK(getrandom(bytes, size, 0) == (ssize_t)size);
}

/* Returns how long the leader waits for a silent learner before dropping it. A
 * learner whose messages are lost may still hear the leader and keep serving
 * clients. The leader must drop the learner early enough for those clients to
 * reach another server before their sessions expire. */
static int64_t unheard_max_ms(const struct config *config)
{
    int64_t sync = config->sync_limit > 0 ? config->sync_limit : SYNC_LIMIT;
    int64_t max = sync * config->tick_ms;
    int64_t least = 2 * (int64_t)config->leader_timeout_ms;

    if (max > config->session_timeout_ms_min / 2) {
        max = config->session_timeout_ms_min / 2;
    }
    return max > least ? max : least;
}

/* Builds the member list for a migration, in which the ZooKeeper ensemble is
 * the only voter and this server is an observer. The caller must free the
 * result. */
static struct member *make_followed(const struct config *config, size_t *count)
{
    uint64_t leader_id = migrate_leader_id(config->my_id);
    struct member *members = MEM_ARRAY(struct member, 2);
    bool first = config->my_id < leader_id;

    *count = 2;
    members[first ? 0 : 1] = (struct member){.id = config->my_id};
    members[first ? 1 : 0] = (struct member){.id = leader_id, .weight = 1};
    return members;
}

/* Builds the initial member list from the configuration. A standalone server is
 * the only member, regardless of its server line. The caller must free the
 * result. */
static struct member *make_members(const struct config *config, size_t *count)
{
    struct member *members;
    struct member_list list;
    struct buf text = {0};
    struct arena *arena;

    if (config->follows_sources) {
        return make_followed(config, count);
    }
    *count = config->ensemble ? config->servers_count : 1;
    members = MEM_ARRAY(struct member, *count);
    if (!config->ensemble) {
        members[0] = (struct member){.id = config->my_id, .weight = 1};
        return members;
    }
    config_members_text(config, &text);
    arena = arena_create(4096);
    /* Parsing cannot fail, because the same function has already validated the
     * configuration. */
    CHECK(members_text_read(buf_bytes(&text), arena, &list) == NULL);
    CHECK(list.count == *count);
    for (size_t i = 0; i < *count; i++) {
        members[i] = list.items[i];
        members[i].address = (struct slice){NULL, 0};
    }
    buf_finish(&text);
    arena_destroy(arena);
    return members;
}

static void zab_from(const struct config *config, struct zab_config *zab)
{
    int64_t init = config->init_limit > 0 ? config->init_limit : INIT_LIMIT;

    zab->self_id = config->my_id;
    zab->ticks_init_max = zab_ticks(init * config->tick_ms);
    zab->ticks_sync_max = zab_ticks(unheard_max_ms(config));
    zab->ticks_heartbeat = zab_ticks(config->leader_heartbeat_ms);
    zab->ticks_leader_timeout = zab_ticks(config->leader_timeout_ms);
    zab->bootstrap = config->bootstrap;
    zab->members_change = true;
    /* A nonzero membership version means that the members were copied from an
     * existing ensemble. ZooKeeper also puts this version in the names of its
     * dynamic files. */
    zab->members_of_record = config->joins || config->members_zxid != 0;
    zab->joins = config->joins;
    zab->standalone = !config->ensemble;
    zab->proposals_inflight_max = config->proposals_inflight_max;
    zab->counter_max = config->counter_max;
    zab->snap_missing_min = SNAP_MISSING_MIN;
    zab->snap_record_cost = SNAP_RECORD_COST;
    fill_random(zab->entropy, sizeof(zab->entropy));
    fill_random(&zab->seed, sizeof(zab->seed));
}

static struct slice text_or_absent(const char *text)
{
    return text != NULL ? slice_from_text(text) : (struct slice){NULL, 0};
}

static void replica_from(const struct config *config,
                         struct replica_config *replica)
{
    replica->tick_ms = config->tick_ms;
    replica->session_timeout_ms_min = config->session_timeout_ms_min;
    replica->session_timeout_ms_max = config->session_timeout_ms_max;
    replica->frame_size_max = config->frame_size_max;
    replica->reply_size_max = config->reply_size_max;
    replica->outstanding_max = config->outstanding_max;
    replica->reads_held_max = config->reads_held_max;
    replica->ephemerals_max = config->ephemerals_max;
    replica->children_max = config->children_max;
    replica->children_bytes_max = config->children_bytes_max;
    replica->output_mark = config->output_mark;
    replica->backlog_max = memory_usable() / BACKLOG_SHARE;
    replica->slow_request_ms = config->slow_request_ms;
    fill_random(replica->entropy, sizeof(replica->entropy));
    replica->ttl_nodes = config->ttl_nodes;
    replica->hard_quotas = config->hard_quotas;
    replica->limit_queue_marks = config->limit_queue_marks;
    replica->skip_acl = config->skip_acl;
    replica->zab.fed = config_is_fed(config);
    replica->zab.observers_fed = config->observer_port != 0;
    replica->local_sessions = config->local_sessions;
    replica->local_upgrades = config->local_upgrades;
    replica->leads_only = !config->leader_serves;
    replica->read_only = config->read_only_mode;
    replica->zookeeper_passwords = config->zookeeper_passwords;
    replica->reconfig = config->reconfig;
    replica->standalone_enabled = config->standalone_enabled;
    replica->linearizable_reads = config->linearizable_reads;
    replica->digest_enabled = config->digest_enabled;
    replica->sasl = config->sasl.file != NULL;
    replica->sasl_failed_stay = config->sasl.failed_stay;
    replica->sasl_acls =
        replica->sasl || (config->providers & CONFIG_SASL_PROVIDER) != 0;
    replica->x509_acls = config->secure_port != 0 ||
                         config->client_port_unified ||
                         (config->providers & CONFIG_X509_PROVIDER) != 0;
    replica->x509_by_san = config->client_ids.by_san;
    replica->x509_super = text_or_absent(config->x509_super);
    replica->schemes_required = text_or_absent(config->schemes_required);
    replica->super_digest = text_or_absent(config->super_digest);
    replica->administrators = text_or_absent(config->administrators);
    replica->ensemble_name = text_or_absent(config->ensemble_name);
    replica->audit_user = audit_user();
    replica->container_check_ms = config->container_check_ms;
    replica->container_never_used_ms = config->container_never_used_ms;
    replica->container_max_per_minute = config->container_max_per_minute;
    replica->checkpoint_records = config->checkpoint_records;
    replica->checkpoint_bytes = config->checkpoint_bytes;
    replica->checkpoint_ms = config->checkpoint_ms;
    replica->lazy_after_ms = LAZY_AFTER_MS;
    replica->commit_wait_ms = COMMIT_WAIT_MS;
}

/* Returns true if the ensemble has another voter. A sole voter holds the only
 * complete copy of the data, so its data must never be quarantined. */
static bool others_vote(const struct config *config)
{
    for (size_t i = 0; config->ensemble && i < config->servers_count; i++) {
        if (!config->servers[i].observer &&
            config->servers[i].id != config->my_id) {
            return true;
        }
    }
    return false;
}

/* Logs why the server cannot start and returns ERR_INVALID. */
static int start_failed(const char *reason)
{
    log_one(LOG_ERROR, "start_failed", "reason", reason);
    return ERR_INVALID;
}

static int open_store(const struct config *config, struct store **store)
{
    const struct store_options options = {
        .data_dir = config->data_dir,
        .log_dir = config->log_dir,
        .segment_size = config->segment_size,
        .reserve_size = config->disk_reserve,
        .sync = config->force_sync,
        .archive_ms = config->archive_dir == NULL
                          ? 0
                          : (int64_t)config->archive_seconds * 1000,
        .history = config->history_bytes != 0,
        .set_aside = others_vote(config),
        .server_id = config->ensemble ? config->my_id : 0};
    struct buf zookeepers = {0};
    char error[512] = "";
    int err;

    if (!config->data_dir_autocreate && access(config->data_dir, F_OK) != 0) {
        return start_failed("the data directory does not exist, and "
                            "datadir.autocreate is off");
    }
    if (zookeeper_data_find(config->data_dir, config->log_dir, &zookeepers)) {
        err = start_failed(buf_text(&zookeepers));
        buf_finish(&zookeepers);
        return err;
    }
    err = store_open(&options, store, error, sizeof(error));
    if (err == 0 && (options.set_aside || config->sources_count > 0)) {
        err = own_data_leave(&options, store, error, sizeof(error));
    }
    if (err != 0) {
        (void)start_failed(error[0] != '\0' ? error : err_text(err));
    }
    return err;
}

int boot_open(struct config *config, struct restart_state *left,
              struct store **store, struct replica **replica)
{
    struct replica_config how = {0};
    struct member *members;
    struct buf members_text = {0}, own_address = {0}, password = {0};
    const uint8_t *cluster_id;
    int err = 0;

    *store = left->store;
    *replica = NULL;
    if (left->store == NULL) {
        err = open_store(config, store);
    }
    if (err != 0) {
        return err;
    }
    cluster_id = left->store == NULL ? store_durable(*store)->cluster_id
                                     : left->cluster_id;
    if (config->sources_count == 0 && cluster_follows(cluster_id)) {
        store_close(*store);
        return start_failed(
            "dataDir has a copy of ZooKeeper's ensemble, which this server has "
            "not replaced: put the lines migrateFrom back into zoo.cfg, or "
            "move what is in dataDir away. If it has served clients all the "
            "same, as release 0.2.0 let it: corrald --new-ensemble");
    }
    config->follows_sources =
        config->sources_count > 0 &&
        (cluster_follows(cluster_id) || cluster_is_none(cluster_id));
    if (config->sources_count > 0 && !config->follows_sources &&
        !cluster_has_joined(cluster_id)) {
        log_event(LOG_WARN, "migrate_not",
                  "reason=\"dataDir has other data than ZooKeeper's, which "
                  "migrateFrom does not replace\"");
    }
    members = make_members(config, &how.zab.members_count);
    how.zab.members = members;
    zab_from(config, &how.zab);
    replica_from(config, &how);
    how.data_is_new = members_data_is_new(store_durable(*store)->data_id);
    how.checkpoint_log_bytes = store_segment_size(*store);
    config_members_text(config, &members_text);
    how.members_text = buf_bytes(&members_text);
    if (!config->ensemble && config->servers_count > 0) {
        server_line_print(&config->servers[0], "0.0.0.0:", &own_address);
        how.own_address = buf_bytes(&own_address);
    }
    operator_password(config->data_dir, &password);
    how.operator_password =
        password.len > 0 ? buf_bytes(&password) : (struct slice){NULL, 0};
    *replica =
        left->store != NULL
            ? replica_create_migrated(&how, left->replica, left->cluster_id)
            : replica_create(&how, store_durable(*store));
    replica_destroy(left->replica);
    *left = (struct restart_state){0};
    buf_finish(&members_text);
    buf_finish(&own_address);
    explicit_bzero(password.data, password.len);
    buf_finish(&password);
    mem_free(members);
    return 0;
}
