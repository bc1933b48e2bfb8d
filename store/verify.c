/* Verifies a data directory offline, for corral-dump. */
#include "store/verify.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/err.h"
#include "store/store_internal.h"

/* Reads every record of the checkpoint, and checks the numbers of znodes and
 * sessions against the counts in the marker record. */
static int verify_record_counts(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpoint;
    struct store_op op = {.type = STORE_READ_SNAP, .size_max = 1 << 20};
    struct buf list = {0};
    uint64_t znodes = 0;
    uint64_t sessions = 0;
    char what[128];
    zxid_t zxid;
    bool last = false;
    int err = 0;

    while (err == 0 && !last) {
        struct record_entry entry;
        struct slice rest;

        buf_clear(&list);
        err = checkpoint_read(checkpoint, &op, &list, &zxid, &last);
        rest = buf_bytes(&list);
        while (err == 0 && record_next(&rest, &entry) == 0) {
            znodes += entry.key.ptr[0] == 'n';
            sessions += entry.key.ptr[0] == 's';
        }
    }
    buf_deinit(&list);
    if (err == 0 && (znodes != checkpoint->marker.znode_count ||
                     sessions != checkpoint->marker.session_count)) {
        (void)snprintf(what, sizeof(what),
                       "checkpoint has %" PRIu64 " znodes and %" PRIu64
                       " sessions, but its marker records %" PRIu64
                       " and %" PRIu64,
                       znodes, sessions, checkpoint->marker.znode_count,
                       checkpoint->marker.session_count);
        err = store_fs_report_corruption(&store->fs, store->checkpoint_dir, 0,
                                         what);
    }
    return err;
}

int store_verify(const struct store_options *options, store_finding_fn *found,
                 void *arg, char *error, size_t error_size)
{
    struct store_options given = *options;
    struct store *store;
    int err;

    given.read_only = true;
    store = store_create(&given);
    if (store == NULL) {
        (void)snprintf(error, error_size, "directory path is too long");
        return ERR_INVALID;
    }
    store->fs.found = found;
    store->fs.found_arg = arg;
    err = store_lock_dirs(store);
    if (err == 0) {
        err = store_verify_files(store);
    }
    /* Check that the log and the checkpoint are consistent only if each is
     * intact. */
    if (err == 0) {
        err = store_open_checkpoint(store);
    }
    if (err == 0 && !store->fresh) {
        err = store_check_consistency(store);
    }
    if (err == 0 && store->checkpoint.live.count > 0) {
        err = verify_record_counts(store);
    }
    if (err != 0) {
        return store_abort_open(store, err, error, error_size);
    }
    store_destroy(store);
    return 0;
}
