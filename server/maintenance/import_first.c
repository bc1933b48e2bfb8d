/* Implements corrald --import-first. */
#include "server/maintenance/import_first.h"

#include <errno.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "proto/members_text.h"
#include "server/config/config.h"
#include "server/import/files/directory.h"
#include "server/import/import.h"
#include "server/maintenance/takeover.h"
#include "server/maintenance/zookeeper_data.h"
#include "server/process/operator.h"
#include "store/store.h"

enum action { SKIP, IMPORT, REFUSE };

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

void import_first_set_options(const struct config *config,
                              struct import_options *import)
{
    import->from = config->data_dir;
    import->in_place = true;
    import->members_zxid = config->members_zxid;
    import->voters_hash = hash_voters(config);
    import->reconfig_enabled = config->reconfig;
    import->observer = config_is_observer(config);
    if (config->dynamic_file != NULL) {
        import->pending_file = text_printf("%s.dynamic.next", config->file);
    }
}

/* Handles Corral data that has acknowledged no write, but does not reflect
 * ZooKeeper's current files. Such data must not vote, because it lacks writes
 * that this server acknowledged while it ran ZooKeeper. */
static enum action replace_unused_data(bool enabled,
                                       struct import_options *import,
                                       struct buf *why)
{
    import->replaces = true;
    import->started_marker = OPERATOR_FILE;
    if (enabled) {
        return IMPORT;
    }
    buf_printf(why,
               "ZooKeeper's files in %.255s have changed since Corral last "
               "started. To import them, stop ZooKeeper and start corrald with "
               "--import-first. To keep Corral's data, move version-2 "
               "out of dataDir and dataLogDir",
               import->from);
    return REFUSE;
}

static enum action decide(const struct config *config, bool enabled,
                          struct import_options *import, struct buf *why)
{
    const char *data_dir = config->data_dir, *log_dir = config->log_dir;
    struct store_origin origin = store_read_origin(data_dir);

    import->replaced_epoch = origin.epoch_accepted;
    if (origin.import_stamp != 0) {
        return takeover_is_outdated(config, origin.import_stamp)
                   ? replace_unused_data(enabled, import, why)
                   : SKIP;
    }
    if (origin.blank) {
        return zookeeper_data_is_current(data_dir, log_dir) &&
                       !apache_directory_is_locked_out(data_dir, log_dir, NULL)
                   ? replace_unused_data(enabled, import, why)
                   : SKIP;
    }
    if (!import_was_interrupted(data_dir) &&
        zookeeper_data_is_newer(data_dir, log_dir, why)) {
        return REFUSE;
    }
    if (enabled && zookeeper_data_needs_import(data_dir, log_dir)) {
        return IMPORT;
    }
    if (enabled && !store_exists_in_dir(data_dir) &&
        !zookeeper_data_is_current(data_dir, log_dir)) {
        struct log_line line;

        log_begin(&line, LOG_INFO, "nothing_to_import");
        log_text(&line, "data_dir", data_dir);
        log_text(&line, "log_dir", log_dir);
        log_end(&line);
    }
    return SKIP;
}

static bool run_import(const struct import_options *import, struct buf *why)
{
    enum import_result result;

    log_flush();
    log_set_level(LOG_WARN);
    result = import_run(import);
    log_flush();
    if (result == IMPORT_SKIPPED &&
        zookeeper_data_mark_obsolete(import->from) != 0) {
        buf_printf(why, "cannot write to %.255s: %s", import->from,
                   errno_text(errno));
        return false;
    }
    return result != IMPORT_FAILED && fflush(stdout) == 0;
}

bool import_first_run(const struct config *config, bool enabled,
                      struct import_options *import)
{
    struct buf why = {0};
    enum action action = SKIP;
    bool may_start;

    import_first_set_options(config, import);
    if (config->sources_count == 0) {
        action = decide(config, enabled, import, &why);
    }
    if (action == IMPORT) {
        /* ZooKeeper may have been given other data since the last import. */
        takeover_save_committed(config, 0, 0);
    }
    may_start =
        action == SKIP || (action == IMPORT && run_import(import, &why));
    if (why.len > 0) {
        log_flush();
        (void)fprintf(stderr, "corrald: %s\n", buf_text(&why));
    }
    buf_deinit(&why);
    mem_free(import->pending_file);
    return may_start;
}
