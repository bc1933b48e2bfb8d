/* Reads the checkpoint in chunks, either to load the tree or to send a snapshot
 * to a learner. */
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "store/checkpoint.h"

static struct checkpoint_reader *
find_reader(struct checkpoint *checkpoint, enum store_owner owner, uint64_t id)
{
    for (size_t i = 0; i < checkpoint->readers_count; i++) {
        struct checkpoint_reader *reader = &checkpoint->readers[i];

        if (reader->owner == owner && reader->id == id) {
            return reader;
        }
    }
    return NULL;
}

static int skip_marker_record(struct checkpoint_reader *reader)
{
    const struct run_entry *entry = run_merge_entry(&reader->merge);

    return entry != NULL && slice_equal_text(entry->key, "m")
               ? run_merge_next(&reader->merge)
               : 0;
}

/* Creates a reader and appends the marker record to list. The marker is sent
 * first because it contains the number of records that follow. */
static int open_reader(struct checkpoint *checkpoint, const struct store_op *op,
                       struct buf *list, struct checkpoint_reader **reader)
{
    const struct checkpoint_files *live = &checkpoint->live;
    struct checkpoint_reader *made;
    int err;

    checkpoint->readers =
        mem_grow(checkpoint->readers, &checkpoint->readers_capacity,
                 checkpoint->readers_count + 1, sizeof(*checkpoint->readers));
    made = &checkpoint->readers[checkpoint->readers_count++];
    *made = (struct checkpoint_reader){
        .owner = op->owner, .id = op->reader_id, .marker = live->marker};
    made->expander = op->acl_records ? NULL : acl_expander_create();
    *reader = made;
    err = run_merge_open(&made->merge, checkpoint->fs, live->runs, live->count);
    err = err != 0 ? err : checkpoint_copy_marker(live, checkpoint->fs, list);
    return err != 0 ? err : skip_marker_record(made);
}

static void close_reader(struct checkpoint *checkpoint,
                         struct checkpoint_reader *reader)
{
    run_merge_close(&reader->merge);
    acl_expander_destroy(reader->expander);
    checkpoint->readers_count--;
    *reader = checkpoint->readers[checkpoint->readers_count];
}

static int append_entry(const struct checkpoint *checkpoint,
                        const struct checkpoint_reader *reader,
                        struct slice raw, struct buf *list)
{
    if (reader->expander == NULL) {
        buf_append(list, raw);
    } else if (acl_expander_convert(reader->expander, raw, list) != 0) {
        return store_fs_report_corruption(checkpoint->fs, checkpoint->live.dir,
                                          0, "an ACL record is missing");
    }
    return 0;
}

int checkpoint_read(struct checkpoint *checkpoint, const struct store_op *op,
                    struct buf *list, zxid_t *zxid, bool *last)
{
    struct checkpoint_reader *reader =
        find_reader(checkpoint, op->owner, op->reader_id);
    const struct run_entry *entry = NULL;
    int err = 0;

    if (reader == NULL) {
        /* Flush the buffered changes, because a reader sees only the immutable
         * files. */
        err = checkpoint_flush(checkpoint);
        if (err != 0) {
            return err;
        }
        err = open_reader(checkpoint, op, list, &reader);
    }
    if (err == 0 && reader->lost) {
        err = ERR_NOT_FOUND;
    }
    *zxid = reader->marker.zxid;
    while (err == 0 && (entry = run_merge_entry(&reader->merge)) != NULL &&
           list->len < op->size_max) {
        err = append_entry(checkpoint, reader, entry->raw, list);
        err = err != 0 ? err : run_merge_next(&reader->merge);
        err = err != 0 ? err : skip_marker_record(reader);
    }
    *last = err != 0 || entry == NULL;
    if (*last) {
        close_reader(checkpoint, reader);
    }
    return err;
}

void checkpoint_read_close(struct checkpoint *checkpoint,
                           enum store_owner owner, uint64_t id)
{
    struct checkpoint_reader *reader = find_reader(checkpoint, owner, id);

    if (reader != NULL) {
        close_reader(checkpoint, reader);
    }
}

void checkpoint_invalidate_readers(struct checkpoint *checkpoint)
{
    for (size_t i = 0; i < checkpoint->readers_count; i++) {
        run_merge_close(&checkpoint->readers[i].merge);
        checkpoint->readers[i].lost = true;
    }
}
