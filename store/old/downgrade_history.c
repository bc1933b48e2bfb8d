/* Rewrites the checkpoint files of the history for releases that do not support
 * ACL records.
 *
 * Each file is replaced atomically, and keeps its ACL records, which older
 * releases skip. The files that have not been rewritten yet can therefore still
 * refer to those records, so the conversion can be interrupted at any point. */
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "proto/acl_expander.h"
#include "store/old/downgrade.h"
#include "store/store_internal.h"

/* The state of converting one chapter. */
struct conversion {
    /* Separate from the store's, because a corrupt chapter is not an error. */
    struct store_fs fs;
    struct checkpoint_files files;
    struct acl_expander *expander;
    struct run_writer writer;
    bool changed; /* True if the new file differs from the old file. */
};

static int copy_entries(struct conversion *conversion, struct run *run)
{
    struct run_cursor cursor;
    struct buf copy = {0};
    int err = run_cursor_open(&cursor, &conversion->fs, run);

    while (err == 0 && cursor.entry.key.len > 0) {
        struct slice raw = cursor.entry.raw;

        buf_clear(&copy);
        err = acl_expander_convert(conversion->expander, raw, &copy);
        if (copy.len > 0 && !slice_equal(buf_bytes(&copy), raw)) {
            raw = buf_bytes(&copy);
            conversion->changed = true;
        }
        err = err != 0 ? err : run_write_entry(&conversion->writer, raw);
        err = err != 0 ? err : run_cursor_next(&cursor);
    }
    run_cursor_close(&cursor);
    buf_deinit(&copy);
    return err;
}

static int convert_file(struct conversion *conversion, struct run *run)
{
    const char *dir = conversion->files.dir;
    char index[STORE_PATH_SIZE];
    struct run *written = NULL;
    int err = run_write_begin(&conversion->writer, &conversion->fs, dir,
                              run->kind, run->number, 0);

    conversion->changed = false;
    err = err != 0 ? err : copy_entries(conversion, run);
    if (err == 0 && conversion->changed) {
        /* Delete the index first, because it contains offsets into the file. */
        store_fs_join_path(index, dir, CHAPTER_INDEX);
        chapter_remove_database(index);
        err = run_write_end(&conversion->writer, &written);
    }
    run_write_discard(&conversion->writer);
    run_unref(written);
    return err;
}

static int convert_chapter(struct store *store, uint64_t number)
{
    struct conversion *conversion = MEM_NEW(struct conversion);
    struct checkpoint_files *files = &conversion->files;
    int err;

    conversion->fs = store->fs;
    conversion->expander = acl_expander_create();
    chapter_path(store->chapters.data_dir, number, files->dir);
    err = checkpoint_files_open(files, &conversion->fs);
    for (size_t i = 0; i < files->count && err == 0; i++) {
        err = convert_file(conversion, files->runs[i]);
    }
    if (err == ERR_BUSY) {
        err = store_report_disk_full(store, "convert the history in",
                                     store->chapters.data_dir);
    } else if (err == ERR_CORRUPT) {
        err = 0; /* The chapter is a gap in the history for every release. */
    } else if (err != 0) {
        memcpy(store->fs.failure, conversion->fs.failure,
               sizeof(store->fs.failure));
    }
    checkpoint_files_close(files);
    acl_expander_destroy(conversion->expander);
    mem_free(conversion);
    return err;
}

/* Returns true if a restore follows the chapter in the same log. An older
 * release would try to index that restore as a part of the chapter. */
static bool precedes_restore(const struct chapter_head *heads, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        if (heads[i].replaces && heads[i].generation == heads[0].generation) {
            return true;
        }
    }
    return false;
}

static void delete_chapter(const char *dir, const struct chapter_head *head)
{
    char path[STORE_PATH_SIZE];

    chapter_path(dir, head->number, path);
    chapter_log_deletion(LOG_WARN, path, head->base, 0,
                         "an older release cannot read the history that "
                         "precedes a restore");
    chapter_remove(path);
}

int store_downgrade_history(struct store *store)
{
    const char *dir = store->chapters.data_dir;
    struct chapter_head *heads;
    size_t count;
    int err =
        chapters_list(dir, &heads, &count) != 0
            ? store_fs_report_errno(&store->fs, "read the chapters in", dir)
            : 0;

    for (size_t i = 0; i < count && err == 0; i++) {
        if (precedes_restore(heads + i, count - i)) {
            delete_chapter(dir, &heads[i]);
        } else {
            err = convert_chapter(store, heads[i].number);
        }
    }
    mem_free(heads);
    return err;
}
