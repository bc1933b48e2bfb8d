/* Defines the tables of all four-letter commands, HTTP commands and other HTTP
 * pages. */
#include <stdlib.h>
#include <string.h>

#include "base/array_size.h"
#include "server/admin/admin_internal.h"

/* The commands, sorted by HTTP name. CONTRIBUTING.md explains how to add one.
 */
static const struct admin_command commands[] = {
    {"conf", {"configuration", "conf", "config"}, admin_conf, 0},
    {"crst",
     {"connection_stat_reset", "crst"},
     admin_reset_conn_stats,
     ADMIN_CHANGES},
    {"cons", {"connections", "cons"}, admin_cons, 0},
    {"dirs", {"dirs"}, admin_dirs, 0},
    {"dump", {"dump"}, admin_dump, ADMIN_DUMP},
    {"envi",
     {"environment", "env", "envi"},
     admin_envi,
     ADMIN_ALWAYS | ADMIN_JSON_ALWAYS},
    {"gtmk",
     {"get_trace_mask", "gtmk"},
     admin_get_trace_mask,
     ADMIN_ALWAYS | ADMIN_JSON_ALWAYS},
    {"hash", {"hash"}, admin_digests, 0},
    {"hlth",
     {"health", "hlth"},
     admin_health,
     ADMIN_ALWAYS | ADMIN_JSON_ALWAYS},
    {NULL, {"initial_configuration", "icfg"}, admin_initial_conf, 0},
    {"isro",
     {"is_read_only", "isro"},
     admin_isro,
     ADMIN_ALWAYS | ADMIN_MONITORS},
    {NULL, {"last_snapshot", "lsnp"}, admin_last_snapshot, 0},
    {NULL, {"leader", "lead"}, admin_leader, 0},
    {NULL, {"migrate"}, admin_migrate, ADMIN_JSON_ALWAYS},
    {NULL,
     {"migrate_order"},
     admin_migrate_order,
     ADMIN_POST | ADMIN_AUTHORISED | ADMIN_JSON_ALWAYS},
    {"mntr", {"monitor", "mntr"}, admin_mntr, ADMIN_MONITORS},
    {NULL,
     {"observer_connection_stat_reset", "orst"},
     admin_reset_observer_stats,
     ADMIN_CHANGES},
    {NULL, {"observers", "obsr"}, admin_observers, 0},
    {NULL, {"restore", "rest"}, admin_restore, ADMIN_POST | ADMIN_AUTHORISED},
    {"ruok", {"ruok"}, admin_ruok, ADMIN_ALWAYS | ADMIN_MONITORS},
    {"srvr", {"server_stats", "srvr"}, admin_srvr, ADMIN_MONITORS},
    {"stmk",
     {"set_trace_mask", "stmk"},
     admin_set_trace_mask,
     ADMIN_ALWAYS | ADMIN_JSON_ALWAYS | ADMIN_CHANGES},
    {NULL,
     {"shed_connections", "shed"},
     admin_shed_connections,
     ADMIN_POST | ADMIN_AUTHORISED},
    {NULL, {"snapshot", "snap"}, admin_snapshot, ADMIN_AUTHORISED},
    {"srst", {"stat_reset", "srst"}, admin_reset_server_stats, ADMIN_CHANGES},
    {"stat", {"stats", "stat"}, admin_stat, 0},
    {NULL, {"system_properties", "sysp"}, admin_properties, ADMIN_JSON_ALWAYS},
    {NULL, {"voting_view"}, admin_voting_view, 0},
    {"wchs", {"watch_summary", "wchs"}, admin_watch_summary, ADMIN_MONITORS},
    {"wchc", {"watches", "wchc"}, admin_watches, ADMIN_DUMP},
    {"wchp", {"watches_by_path", "wchp"}, admin_watches_by_path, ADMIN_DUMP},
    {NULL, {"zabstate"}, admin_zab_state, ADMIN_JSON_ALWAYS | ADMIN_MONITORS},
};

static const struct admin_command pages[] = {
    {NULL, {"/livez"}, admin_livez, ADMIN_TEXT | ADMIN_ALWAYS},
    {NULL, {"/readyz"}, admin_readyz, ADMIN_TEXT | ADMIN_ALWAYS},
    {NULL, {"/metrics"}, admin_scrape, ADMIN_TEXT | ADMIN_ALWAYS},
    {NULL, {"/version"}, admin_version_page, ADMIN_JSON_ALWAYS},
};

#define COMMANDS ARRAY_SIZE(commands)
#define NAMES ARRAY_SIZE(commands[0].names)

const struct admin_command *admin_find_four_letter(const char *word)
{
    for (size_t i = 0; i < COMMANDS; i++) {
        if (commands[i].word != NULL && strcmp(commands[i].word, word) == 0) {
            return &commands[i];
        }
    }
    return NULL;
}

const struct admin_command *admin_find_command(const char *name)
{
    for (size_t i = 0; i < COMMANDS; i++) {
        for (size_t k = 0; k < NAMES && commands[i].names[k] != NULL; k++) {
            if (strcmp(commands[i].names[k], name) == 0) {
                return &commands[i];
            }
        }
    }
    return NULL;
}

const struct admin_command *admin_find_page(const char *path)
{
    for (size_t i = 0; i < ARRAY_SIZE(pages); i++) {
        if (strcmp(pages[i].names[0], path) == 0) {
            return &pages[i];
        }
    }
    return NULL;
}

const struct admin_command *admin_command_at(size_t index)
{
    return index < COMMANDS ? &commands[index] : NULL;
}
