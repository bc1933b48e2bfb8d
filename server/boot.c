/* Opens the store and creates the replica at startup, translating the server's
 * configuration into the options of each layer. */
#include "server/boot.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "proto/members_text.h"
#include "proto/tick.h"
#include "server/clients/clients.h"
#include "server/config/config.h"
#include "server/config/memory.h"
#include "server/config/sharing.h"
#include "server/disk/archive.h"
#include "server/import/files/directory.h"
#include "server/log/audit.h"
#include "server/maintenance/own_data.h"
#include "server/maintenance/zookeeper_data.h"
#include "server/membership/membership.h"
#include "server/migrate/migrate.h"
#include "server/process/crash_record.h"
#include "server/process/operator.h"

/* A learner lets the leader delay its commit messages only after none of the
 * learner's clients has had a watch for this long. The wait is needed because
 * clients usually set their watches again soon after each event. */
#define LAZY_AFTER_MS 3000
/* How long the leader may delay a commit message in order to send it together
 * with the next proposal. The actual delay is 1 to 2 ms, because times are
 * rounded to milliseconds. At 1,000 writes per second, the next proposal
 * arrives within that delay. */
#define COMMIT_WAIT_MS 2
/* The syncLimit of ZooKeeper's sample configuration. It serves as the default
 * for a standalone server, which need not set the key. */
#define SYNC_LIMIT 5
/* A learner that lacks fewer transactions than this always synchronizes faster
 * with a DIFF than with a snapshot. */
#define SNAP_MISSING_MIN 20000
/* The cost of one snapshot record for a learner, measured in DIFF transactions.
 * Each record adds both a write and a deletion to the learner's checkpoint. */
#define SNAP_RECORD_COST 8

static uint32_t ms_to_zab_ticks(int64_t ms)
{
    int64_t ticks = (ms + TICK_MS - 1) / TICK_MS;

    if (ticks < 1) {
        return 1;
    }
    return ticks > UINT32_MAX ? UINT32_MAX : (uint32_t)ticks;
}

static void fill_random(void *bytes, size_t size)
{
    CHECK(getrandom(bytes, size, 0) == (ssize_t)size);
}

static int64_t sync_limit_ms(const struct config *config)
{
    return (int64_t)(config->sync_limit > 0 ? config->sync_limit : SYNC_LIMIT) *
           config->tick_ms;
}

/* Returns how long the leader waits for a silent learner before dropping it. A
 * learner whose messages are lost may still hear the leader and keep serving
 * clients. The leader must drop the learner early enough for those clients to
 * reach another server before their sessions expire. */
static int64_t learner_timeout_ms(const struct config *config)
{
    int64_t max = sync_limit_ms(config);
    int64_t least = 2 * (int64_t)config->leader_timeout_ms;

    if (max > config->session_timeout_ms_min / 2) {
        max = config->session_timeout_ms_min / 2;
    }
    return max > least ? max : least;
}

/* Builds the member list for a migration, in which the ZooKeeper ensemble is
 * the only voter and this server is an observer. The caller must free the
 * result. */
static struct member *make_migration_members(const struct config *config,
                                             size_t *count)
{
    uint64_t leader_id = migrate_leader_id(config->my_id);
    struct member *members = MEM_ARRAY(struct member, 2);
    bool first = config->my_id < leader_id;

    *count = 2;
    members[first ? 0 : 1] = (struct member){.id = config->my_id};
    members[first ? 1 : 0] = (struct member){.id = leader_id, .weight = 1};
    return members;
}

/* Builds the initial member list. A standalone server is
 * the only member, regardless of its server line. The caller must free the
 * result. */
static struct member *make_members(const struct config *config,
                                   const struct membership *membership,
                                   size_t *count)
{
    struct member *members;
    struct member_list list;
    struct buf text = {0};
    struct arena *arena;

    if (membership->follows_sources) {
        return make_migration_members(config, count);
    }
    *count = membership->ensemble ? membership->servers_count : 1;
    members = MEM_ARRAY(struct member, *count);
    if (!membership->ensemble) {
        members[0] = (struct member){.id = config->my_id, .weight = 1};
        return members;
    }
    membership_format(membership, &text);
    arena = arena_create(4096);
    /* Parsing cannot fail, because the text comes from a validated
     * configuration or from a membership record. */
    CHECK(members_text_parse(buf_bytes(&text), arena, &list) == NULL);
    CHECK(list.count == *count);
    for (size_t i = 0; i < *count; i++) {
        members[i] = list.items[i];
        members[i].address = (struct slice){NULL, 0};
    }
    buf_deinit(&text);
    arena_destroy(arena);
    return members;
}

int boot_delete_initialize_file(const struct config *config,
                                const struct membership *membership)
{
    char *path = text_printf("%s/" START_INITIALIZE_FILE, config->data_dir);
    int err = 0;

    if (start_needs_initialize_file(config, membership) && unlink(path) != 0 &&
        errno != ENOENT) {
        char *reason =
            text_printf("cannot delete %s: %s", path, errno_text(errno));

        log_single_field(LOG_ERROR, "start_failed", "reason", reason);
        mem_free(reason);
        err = ERR_IO;
    }
    mem_free(path);
    return err;
}

static void fill_zab_config(const struct config *config,
                            const struct membership *membership,
                            const struct start_plan *plan,
                            struct zab_config *zab)
{
    zab->self_id = config->my_id;
    zab->ticks_init_max = ms_to_zab_ticks(config_init_limit_ms(config));
    zab->ticks_sync_max = ms_to_zab_ticks(learner_timeout_ms(config));
    zab->ticks_disk_max = ms_to_zab_ticks(sync_limit_ms(config));
    zab->limits_observer_lag = config->limits_observer_lag;
    zab->ticks_heartbeat = ms_to_zab_ticks(config->leader_heartbeat_ms);
    zab->ticks_leader_timeout = ms_to_zab_ticks(config->leader_timeout_ms);
    if (config->restart_wait_ms != 0) {
        zab->ticks_restart_wait =
            config->restart_wait_ms < 0
                ? ZAB_WAIT_UNLIMITED
                : ms_to_zab_ticks(config->restart_wait_ms);
    }
    zab->bootstrap = plan->bootstrap;
    zab->members_change = true;
    /* ZooKeeper's reconfig requires a new server to synchronize first. */
    zab->members_only = !config->reconfig;
    zab->members_of_record = plan->members_of_record;
    zab->joins = config->joins;
    zab->wants_snapshot = plan->wants_snapshot;
    zab->standalone = !membership->ensemble;
    zab->proposals_inflight_max = config->proposals_inflight_max;
    zab->counter_max = config->counter_max;
    zab->snap_missing_min = SNAP_MISSING_MIN;
    zab->snap_record_cost = SNAP_RECORD_COST;
    fill_random(zab->entropy, sizeof(zab->entropy));
    fill_random(&zab->seed, sizeof(zab->seed));
}

static struct slice slice_or_null(const char *text)
{
    return text != NULL ? slice_from_text(text) : (struct slice){NULL, 0};
}

static void fill_memory_limits(const struct config *config,
                               struct replica_config *replica)
{
    struct memory_budget budget = memory_budget_get(config);

    replica->tree_memory_max = budget.tree;
    replica->restore_memory_max = budget.restore;
    replica->writes_memory_max = budget.writes;
    replica->backlog_max = budget.backlog;
    replica->ahead_memory_max = budget.ahead;
    replica->checkpoint_memory_max = budget.checkpoint;
    replica->replay_bytes = (uint32_t)budget.replay;
    replica->missed_events_memory_max = budget.missed_events;
    replica->child_names_memory_max = budget.child_names;
}

static void fill_replica_config(const struct config *config,
                                const struct membership *membership,
                                struct replica_config *replica)
{
#define REPLICA(type, name) replica->name = config->name;
#define REPLICA_TEXT(name) replica->name = slice_or_null(config->name);
#include "proto/config_keys.def"
    replica->multi_read = net_multi_read_limits(config);
    fill_memory_limits(config, replica);
    fill_random(replica->entropy, sizeof(replica->entropy));
    replica->zab.fed =
        config->observer_port != 0 && membership_is_observer(membership);
    replica->zab.observers_fed = config->observer_port != 0;
    replica->peer_version_max = (uint8_t)config->peer_version_max;
    replica->leads_only = !config->leader_serves;
    replica->read_only = config->read_only_mode;
    replica->sasl = config->sasl.file != NULL;
    replica->sasl_failed_stay = config->sasl.failed_stay;
    replica->sasl_acls =
        replica->sasl || (config->providers & CONFIG_SASL_PROVIDER) != 0;
    replica->x509_acls = config_clients_may_use_tls(config) ||
                         (config->providers & CONFIG_X509_PROVIDER) != 0;
    replica->restricts_root = config->tls_dir != NULL;
    replica->x509_by_san = config->client_ids.by_san;
    if (config->ensemble_name == NULL &&
        (config->providers & CONFIG_ENSEMBLE_PROVIDER) != 0) {
        replica->ensemble_name = SLICE_LITERAL(""); /* Accept every name. */
    }
    replica->audit_user = audit_user();
    replica->archive_ms =
        config->archive_dir == NULL ? 0 : config->archive_seconds * 1000;
    replica->lazy_after_ms = LAZY_AFTER_MS;
    replica->commit_wait_ms = COMMIT_WAIT_MS;
    replica->import_grace_ms = membership->ensemble ? sync_limit_ms(config) : 0;
}

/* Logs why the server cannot start and returns ERR_INVALID. */
static int log_start_failure(const char *reason)
{
    log_single_field(LOG_ERROR, "start_failed", "reason", reason);
    return ERR_INVALID;
}

/* Returns false if corrald --new-ensemble would reject the data as corrupt. */
static bool may_be_recoverable(struct store_options options)
{
    struct store *store;
    char error[512];
    int err;

    options.read_only = options.accept_outdated_log = true;
    options.history = false;
    err = store_open(&options, &store, error, sizeof(error));
    store_close(store);
    return err != ERR_CORRUPT;
}

static int open_store(const struct config *config,
                      const struct membership *membership, bool replaced,
                      struct store **store)
{
    const struct store_options options = {
        .data_dir = config->data_dir,
        .log_dir = config->log_dir,
        .segment_size = config->segment_size,
        .reserve_size = config->disk_reserve,
        .checkpoint_bytes = (size_t)memory_budget_get(config).checkpoint,
        .sync = config->force_sync,
        .archive = config->archive_dir != NULL,
        .history = config->history_bytes != 0,
        .quarantine = replaced || start_has_other_voters(membership),
        .finish_quarantine = membership->ensemble,
        .server_id = membership->ensemble ? config->my_id : 0};
    struct buf zookeeper_message = {0};
    char error[512] = "";
    int err;

    if (!config->data_dir_autocreate && access(config->data_dir, F_OK) != 0) {
        return log_start_failure(
            "the data directory does not exist and datadir.autocreate is "
            "false; create the directory, or correct dataDir");
    }
    if (zookeeper_data_find(config->data_dir, config->log_dir,
                            &zookeeper_message)) {
        err = log_start_failure(buf_text(&zookeeper_message));
        buf_deinit(&zookeeper_message);
        return err;
    }
    err = store_open(&options, store, error, sizeof(error));
    if (err == 0 && replaced && !store_durable_state(*store)->recovering) {
        store_close(*store);
        return log_start_failure(
            "cannot mark the replaced data for quarantine; repair the disk, "
            "and run 'corrald --quarantine' before starting the server");
    }
    if (err == 0 && (options.quarantine || config->sources_count > 0)) {
        err = own_data_discard_if_empty(&options, store, error, sizeof(error));
    }
    if (err == ERR_CORRUPT && !options.quarantine) {
        char *reason = text_printf("%s; restore a backup%s", error,
                                   may_be_recoverable(options)
                                       ? ", or run 'corrald --new-ensemble' to "
                                         "continue without the last writes"
                                       : "");

        (void)log_start_failure(reason);
        mem_free(reason);
    } else if (err != 0) {
        (void)log_start_failure(error[0] != '\0' ? error : err_text(err));
    }
    return err;
}

static int log_refusal(enum start_refusal refusal, const struct store *store)
{
    struct buf reason = {0};
    int err;

    start_format_refusal(refusal, store_server_id(store), &reason);
    err = log_start_failure(buf_text(&reason));
    buf_deinit(&reason);
    return err;
}

/* Changes the store and logs as the plan requires. Returns 0 if the server may
 * start. */
static int carry_out_plan(const struct start_plan *plan, uint64_t my_id,
                          struct store *store)
{
    if (plan->clears_server_id && store_set_server_id(store, 0) != 0) {
        return log_start_failure(store_failure(store));
    }
    if (plan->refusal != START_ALLOWED) {
        return log_refusal(plan->refusal, store);
    }
    if (plan->becomes_member && store_set_server_id(store, my_id) != 0) {
        return log_start_failure(store_failure(store));
    }
    if (plan->migration == START_IGNORE_SOURCES_OTHER_DATA) {
        log_event(LOG_WARN, "migrate_not",
                  "reason=\"ignoring migrateFrom because dataDir contains data "
                  "that was not copied from ZooKeeper\"");
    } else if (plan->migration == START_IGNORE_SOURCES_COMPLETED) {
        log_event(LOG_WARN, "migrate_not",
                  "reason=\"ignoring migrateFrom because the other servers "
                  "have completed the migration\"");
    }
    return 0;
}

/* Appends the location of ZooKeeper's logs, escaped for a quoted log field. */
static void format_import_dir(const struct config *config,
                              const struct store *store, struct buf *out)
{
    if (store_durable_state(store)->import_stamp == APACHE_STAMP_NO_FILES) {
        buf_append_text(out, "the directory that was imported");
        return;
    }
    for (const char *at = config->log_dir; *at != '\0'; at++) {
        buf_printf(out, *at == '"' || *at == '\\' ? "\\%c" : "%c", *at);
    }
    buf_append_text(out, "/version-2");
}

int boot_open(const struct config *config, struct membership *membership,
              struct restart_state *previous, struct store **store,
              struct replica **replica, enum relocation *relocation)
{
    struct replica_config settings = {0};
    struct member *members;
    struct buf members_text = {0}, own_address = {0}, password = {0};
    struct buf shared = {0}, import_dir = {0};
    const struct server_line *standalone_line = NULL;
    struct archive_counts archive;
    struct start_plan plan;
    int err = 0;

    *store = previous->store;
    *replica = NULL;
    if (previous->store == NULL) {
        err = open_store(config, membership, previous->replaced, store);
    }
    if (err != 0) {
        return err;
    }
    membership_plan_start(membership, config, *store,
                          previous->store != NULL ? previous->cluster_id : NULL,
                          &plan);
    err = carry_out_plan(&plan, config->my_id, *store);
    if (err != 0) {
        store_close(*store);
        return err;
    }
    *relocation = plan.relocation;
    members = make_members(config, membership, &settings.zab.members_count);
    settings.zab.members = members;
    fill_zab_config(config, membership, &plan, &settings.zab);
    fill_replica_config(config, membership, &settings);
    settings.relocated = plan.relocation == RELOCATION_ENSEMBLE;
    settings.must_stay_alone = plan.must_stay_alone;
    settings.configured_alone_at = plan.configured_alone_at;
    settings.checkpoint_log_bytes = store_segment_size(*store);
    membership_format(membership, &members_text);
    settings.members_text = buf_bytes(&members_text);
    if (!membership->ensemble && membership->servers_count > 0) {
        standalone_line = &membership->servers[0];
        server_line_print(standalone_line, "0.0.0.0:", &own_address);
        settings.own_address = buf_bytes(&own_address);
    }
    config_format_shared(config, standalone_line, &shared);
    settings.shared_settings = buf_bytes(&shared);
    settings.known_id_max = membership_highest_known_id(config);
    archive_get_counts(&archive);
    settings.backup_time_ms = archive.backup_time_ms;
    format_import_dir(config, *store, &import_dir);
    settings.import_dir = buf_bytes(&import_dir);
    settings.applying_zxid =
        crash_record_open(config->data_dir, store_durable_state(*store));
    operator_create_password(config->data_dir, &password);
    settings.operator_password =
        password.len > 0 ? buf_bytes(&password) : (struct slice){NULL, 0};
    *replica = previous->store != NULL
                   ? replica_create_migrated(&settings, previous->replica,
                                             previous->cluster_id)
                   : replica_create(&settings, store_durable_state(*store));
    replica_destroy(previous->replica);
    *previous = (struct restart_state){0};
    buf_deinit(&members_text);
    buf_deinit(&own_address);
    buf_deinit(&shared);
    buf_deinit(&import_dir);
    explicit_bzero(password.data, password.len);
    buf_deinit(&password);
    mem_free(members);
    if (membership_has_reverted(membership, config, *store, *replica)) {
        err = log_refusal(START_REVERTED, *store);
        replica_destroy(*replica);
        *replica = NULL;
        crash_record_close();
        store_close(*store);
    }
    return err;
}
