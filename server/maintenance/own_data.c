/* Removes or quarantines a server's local data, so that the server
 * resynchronizes from the other servers. */
#include "server/maintenance/own_data.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/text_file.h"
#include "server/config/config.h"
#include "server/import/as_owner.h"
#include "server/import/corral_data.h"
#include "server/maintenance/quorum_check.h"
#include "server/maintenance/zookeeper_data.h"
#include "store/store.h"

int own_data_discard_if_empty(const struct store_options *options,
                              struct store **store, char *error,
                              size_t error_size)
{
    int err;

    if (!store_durable_state(*store)->alone) {
        return 0;
    }
    if (corral_data_has_znodes(*store, options->data_dir)) {
        log_event(
            LOG_WARN, "own_data",
            "reason=\"this server has data from before it was configured as "
            "part of an ensemble: if the ensemble already exists, run "
            "'corrald --quarantine' to quarantine the data and resynchronize "
            "from the other servers; otherwise, run 'corrald --new-ensemble' "
            "to initialize the ensemble with this data\"");
        return 0;
    }
    store_close(*store);
    *store = NULL;
    err = store_move_data_aside(options, NULL, error, error_size);
    if (err != 0) {
        return err;
    }
    log_event(LOG_INFO, "own_data_left",
              "reason=\"the data from before this server joined the ensemble "
              "contained no znodes\"");
    return store_open(options, store, error, error_size);
}

static int report_failure(const char *why)
{
    (void)fprintf(stderr, "corrald: cannot quarantine the data: %s\n", why);
    return EXIT_FAILURE;
}

static bool ask_for_confirmation(void)
{
    char answer[256] = "";

    (void)fputs("Type yes to continue: ", stderr);
    return fgets(answer, sizeof(answer), stdin) != NULL &&
           text_is_confirmation(answer);
}

/* Warns if the ensemble may depend on this server's data, and returns true if
 * the data may be moved. Without a terminal, refuses only if the running
 * servers prove that the quorum would be lost, because a script may stop all
 * servers. */
static bool confirm_quarantine(const struct config *config, bool assume_yes)
{
    struct buf voters = {0};
    enum quorum_verdict verdict = quorum_check_without_self(config, &voters);

    if (verdict != QUORUM_UNAFFECTED) {
        (void)fprintf(
            stderr,
            "corrald: warning: %s:\n%sA server without data cannot vote. If a "
            "majority of the voters has no data, the\nensemble does not "
            "recover by itself.\n",
            verdict == QUORUM_LOST
                ? "the other voters have no quorum without this server"
                : "cannot verify that the other voters have their data",
            buf_text(&voters));
    }
    buf_deinit(&voters);
    if (verdict == QUORUM_UNAFFECTED || assume_yes) {
        return true;
    }
    return isatty(STDIN_FILENO) == 1 ? ask_for_confirmation()
                                     : verdict == QUORUM_UNKNOWN;
}

int own_data_quarantine(const struct config *config, bool assume_yes)
{
    const struct store_options options = {
        .data_dir = config->data_dir, .log_dir = config->log_dir, .sync = true};
    char error[512] = "";
    uint64_t number;
    int err;

    if (!config_has_other_servers(config)) {
        return report_failure(
            "the configuration lists no other servers to resynchronize from; "
            "add the ensemble's server.N lines to zoo.cfg first");
    }
    if (store_dir_is_unreadable(config->data_dir, error, sizeof(error)) ||
        store_dir_is_unreadable(config->log_dir, error, sizeof(error))) {
        return report_failure(error);
    }
    if (!store_exists_in_dir(config->data_dir) &&
        !store_exists_in_dir(config->log_dir)) {
        return report_failure("no data found in dataDir");
    }
    if (!confirm_quarantine(config, assume_yes)) {
        return report_failure(
            "not confirmed; start all voters, and try again when 'corral "
            "status' shows that they are up (or use --yes to continue anyway)");
    }
    as_owner_begin(config->data_dir);
    err = zookeeper_data_mark_obsolete(config->data_dir);
    if (err == 0) {
        err = store_move_data_aside(&options, &number, error, sizeof(error));
    }
    as_owner_end();
    if (err != 0) {
        return report_failure(error[0] != '\0' ? error : err_text(err));
    }
    (void)printf("Moved the data to %s/left.%" PRIu64
                 ".\nStart corrald as usual. It will resynchronize from the "
                 "other servers, which must\nhave a quorum without it. If the "
                 "disk cannot hold both copies, first delete everything\nin "
                 "left.%" PRIu64 " except state.0 and state.1.\n",
                 config->data_dir, number, number);
    return EXIT_SUCCESS;
}
