/* Implements corrald --downgrade, which opens the store as a normal start would
 * and then has the store rewrite it in an older format. */
#include "server/maintenance/downgrade.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "server/config/config.h"
#include "server/import/as_owner.h"
#include "server/import/fences.h"
#include "store/old/downgrade.h"
#include "store/store.h"

int downgrade_run(const struct config *config)
{
    const struct store_options options = {
        .data_dir = config->data_dir,
        .log_dir = config->log_dir,
        .segment_size = config->segment_size,
        .reserve_size = config->disk_reserve,
        .sync = true,
        /* Keep the log segments that the downgrade removes for the archive. */
        .archive = config->archive_dir != NULL,
        .server_id = config->ensemble ? config->my_id : 0,
    };
    char error[512] = "no data found in dataDir";
    struct store *store = NULL;
    uint32_t format = 0;
    int err = ERR_NOT_FOUND;

    as_owner_begin(config->data_dir);
    if (!store_dir_is_unreadable(config->data_dir, error, sizeof(error)) &&
        store_exists_in_dir(config->data_dir)) {
        /* Print the warning about subtree ACLs first, because reading the data
         * after the downgrade would upgrade it again. */
        import_warn_stored_subtree_acls(
            &(struct import_location){config->data_dir, config->log_dir,
                                      options.server_id},
            "a release before 0.3.0");
        err = store_open(&options, &store, error, sizeof(error));
    }
    if (err == 0) {
        err = store_downgrade(store, &format);
        (void)snprintf(error, sizeof(error), "%s", store_failure(store));
    }
    store_close(store);
    as_owner_end();
    if (err != 0) {
        (void)fprintf(stderr, "corrald: cannot downgrade: %s\n", error);
        return EXIT_FAILURE;
    }
    (void)printf(
        "Converted %s to disk format %" PRIu32
        ". You can now start the older release%s.\n",
        config->data_dir, format,
        format == 1 ? "" : ",\nprovided that it supports membership changes");
    return EXIT_SUCCESS;
}
