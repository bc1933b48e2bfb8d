/* Implements the decisions of corrald --import-first. */
#include "server/maintenance/import_first.h"

#include "base/buf.h"
#include "proto/members_text.h"
#include "server/config/config.h"
#include "server/import/files/directory.h"
#include "server/import/import.h"
#include "server/maintenance/zookeeper_data.h"
#include "server/process/operator.h"
#include "store/store.h"

/* Handles a fresh import, which has acknowledged no write and so can always be
 * repeated. An outdated one must not vote, because it lacks writes that this
 * server acknowledged while it ran ZooKeeper. */
static enum import_first_action
decide_for_fresh_import(const struct config *config, bool enabled,
                        uint64_t stamp, struct buf *why)
{
    uint64_t now = apache_directory_stamp(config->data_dir, config->log_dir);

    if (now == stamp || now == APACHE_STAMP_NO_FILES) {
        return IMPORT_FIRST_SKIP;
    }
    if (enabled) {
        return IMPORT_FIRST_IMPORT;
    }
    buf_printf(why,
               "ZooKeeper's files in %.255s have changed since they were "
               "imported. To repeat the import, stop ZooKeeper and start "
               "corrald with --import-first. To keep the earlier import, move "
               "version-2 elsewhere",
               config->data_dir);
    return config->ensemble ? IMPORT_FIRST_REFUSE : IMPORT_FIRST_SKIP;
}

static uint64_t hash_voters(const struct config *config)
{
    struct arena *arena = arena_create(4096);
    struct buf text = {0};
    struct member_list list;
    uint64_t hash = 0;

    config_format_members(config, &text);
    if (config->ensemble &&
        members_text_parse(buf_bytes(&text), arena, &list) == NULL) {
        hash = members_hash_voters(&list);
    }
    buf_deinit(&text);
    arena_destroy(arena);
    return hash;
}

enum import_first_action import_first_decide(const struct config *config,
                                             bool enabled,
                                             struct import_options *import,
                                             struct buf *why)
{
    uint32_t accepted = 0;
    uint64_t stamp = store_read_import_stamp(config->data_dir, &accepted);

    if (config->sources_count > 0) {
        return IMPORT_FIRST_SKIP;
    }
    import->from = config->data_dir;
    import->in_place = true;
    import->members_zxid = config->members_zxid;
    import->voters_hash = hash_voters(config);
    import->reconfig_enabled = config->reconfig;
    if (stamp != 0) {
        import->replaced_epoch = accepted;
        import->started_marker = OPERATOR_FILE;
        return decide_for_fresh_import(config, enabled, stamp, why);
    }
    if (!enabled) {
        return IMPORT_FIRST_SKIP;
    }
    if (zookeeper_data_is_newer(config->data_dir, config->log_dir, why)) {
        return IMPORT_FIRST_REFUSE;
    }
    return zookeeper_data_needs_import(config->data_dir, config->log_dir)
               ? IMPORT_FIRST_IMPORT
               : IMPORT_FIRST_SKIP;
}
