/* Writes a snapshot from another server into a new checkpoint directory, and
 * deletes the directories of old generations. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/checkpoint.h"

#define DIR_PREFIX "checkpoint"
enum { NAME_SIZE = 32, COLLECT_FILES = 8 };
/* Out-of-order records are written to a delta at this size at the latest. */
#define CHANGES_MAX ((size_t)32 << 20)

/* Returns the generation in a name of the form "checkpoint.GENERATION", or 0 if
 * the name has another form. */
static uint32_t parse_generation(const char *name)
{
    char again[NAME_SIZE];
    unsigned long number;

    if (strncmp(name, DIR_PREFIX ".", sizeof(DIR_PREFIX)) != 0) {
        return 0;
    }
    number = strtoul(name + sizeof(DIR_PREFIX), NULL, 10);
    if (number == 0 || number > UINT32_MAX) {
        return 0;
    }
    (void)snprintf(again, sizeof(again), DIR_PREFIX ".%lu", number);
    return strcmp(again, name) == 0 ? (uint32_t)number : 0;
}

bool checkpoint_is_dir_name(const char *name)
{
    return strcmp(name, DIR_PREFIX) == 0 || parse_generation(name) != 0;
}

static void generation_dir_path(const struct store_fs *fs, uint32_t generation,
                                char *dir)
{
    char name[NAME_SIZE];

    (void)snprintf(name, sizeof(name), DIR_PREFIX ".%" PRIu32, generation);
    store_fs_join_path(dir, fs->data_dir, name);
}

/* Writes the path of a generation's checkpoint directory to dir. Falls back to
 * the directory whose name has no generation number, which holds a server's
 * first generation. */
bool checkpoint_dir_path(const struct store_fs *fs, uint32_t generation,
                         char *dir)
{
    generation_dir_path(fs, generation, dir);
    if (access(dir, F_OK) == 0) {
        return true;
    }
    if (errno != ENOENT) {
        return false;
    }
    store_fs_join_path(dir, fs->data_dir, DIR_PREFIX);
    return true;
}

int checkpoint_stage_begin_in_dir(struct checkpoint *checkpoint,
                                  const char *dir, uint32_t generation)
{
    struct checkpoint_files *next = &checkpoint->next;
    struct checkpoint_stage *stage = &checkpoint->stage;

    *next = (struct checkpoint_files){.open = true, .generation = generation};
    memcpy(next->dir, dir, strlen(dir) + 1);
    stage->number = 1;
    return run_write_begin(&stage->base, checkpoint->fs, dir, RUN_BASE, 1, 0);
}

/* Finds the highest generation that is in use or has a directory. */
static int find_highest_generation(const struct checkpoint *checkpoint,
                                   uint32_t *generation)
{
    const char *dir = checkpoint->fs->data_dir;
    DIR *listing = opendir(dir);
    const char *name;

    if (listing == NULL) {
        return store_fs_report_errno(checkpoint->fs, "open", dir);
    }
    *generation = checkpoint->live.generation;
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        uint32_t found = parse_generation(name);

        *generation = found > *generation ? found : *generation;
    }
    CHECK(*generation < UINT32_MAX);
    return file_check_listing(checkpoint->fs, dir);
}

void checkpoint_stage_abort(struct checkpoint *checkpoint)
{
    struct checkpoint_stage *stage = &checkpoint->stage;

    run_write_discard(&stage->base);
    buf_deinit(&stage->last);
    changes_clear(&stage->changes);
    *stage = (struct checkpoint_stage){0};
    checkpoint_files_close(&checkpoint->next);
}

int checkpoint_stage_begin(struct checkpoint *checkpoint)
{
    char dir[STORE_PATH_SIZE];
    uint32_t generation = 0;
    int err;

    checkpoint_stage_abort(checkpoint);
    /* The files of an abandoned snapshot are deleted later. */
    checkpoint->garbage = true;
    err = find_highest_generation(checkpoint, &generation);
    if (err != 0) {
        return err;
    }
    generation_dir_path(checkpoint->fs, generation + 1, dir);
    err = file_make_dir(checkpoint->fs, dir);
    return err != 0
               ? err
               : checkpoint_stage_begin_in_dir(checkpoint, dir, generation + 1);
}

/* Writes an entry to the base if its key is in order, and otherwise buffers it
 * for a delta. Deltas override the base, so after one key has arrived out of
 * order, all later entries must be buffered as well. */
static int stage_snapshot_entry(struct checkpoint *checkpoint,
                                const struct record_entry *entry,
                                struct slice raw)
{
    struct checkpoint_stage *stage = &checkpoint->stage;
    bool next = !slice_is_absent(entry->value) &&
                slice_compare(entry->key, buf_bytes(&stage->last)) > 0;

    /* After an out-of-order key, buffer all later entries too. The one-byte
     * keys of the marker and membership records do not trigger this, because
     * there are so few of them. */
    stage->disordered = stage->disordered || (!next && entry->key.len > 1);
    if (!next || stage->disordered) {
        changes_add(&stage->changes, raw);
        return 0;
    }
    buf_clear(&stage->last);
    buf_append(&stage->last, entry->key);
    return run_write_entry(&stage->base, raw);
}

static int write_staged_delta(struct checkpoint *checkpoint)
{
    struct checkpoint_stage *stage = &checkpoint->stage;
    int err = checkpoint_write_run(&checkpoint->next, checkpoint->fs,
                                   ++stage->number, &stage->changes);

    changes_clear(&stage->changes);
    return err;
}

/* Adds a chunk of the incoming snapshot. Most records are written directly to
 * the base file, because other servers send all but the first few records in
 * key order. */
int checkpoint_stage_records(struct checkpoint *checkpoint,
                             struct slice records)
{
    struct checkpoint_stage *stage = &checkpoint->stage;
    struct record_entry entry;
    const uint8_t *begin = records.ptr;
    int err = 0;

    if (!checkpoint->next.open) {
        return ERR_NOT_FOUND;
    }
    while (err == 0 && (err = record_next(&records, &entry)) == 0) {
        struct slice sealed = {entry.value.ptr, entry.value.len + 4};
        struct slice value;

        if (!slice_is_absent(entry.value) &&
            record_verify_value(entry.key, sealed, &value) != 0) {
            return ERR_CORRUPT;
        }
        err = stage_snapshot_entry(
            checkpoint, &entry,
            slice_make(begin, (size_t)(records.ptr - begin)));
        begin = records.ptr;
    }
    if (err == ERR_NOT_FOUND &&
        stage->changes.list.len >=
            min_size(CHANGES_MAX, checkpoint->spill_bytes)) {
        return write_staged_delta(checkpoint);
    }
    return err == ERR_NOT_FOUND ? 0 : err;
}

int checkpoint_stage_end(struct checkpoint *checkpoint, zxid_t zxid)
{
    struct checkpoint_files *next = &checkpoint->next;
    struct run *base = NULL;
    int err;

    if (!next->open) {
        return ERR_NOT_FOUND;
    }
    err = run_write_end(&checkpoint->stage.base, &base);
    if (err != 0) {
        return err;
    }
    next->runs = mem_grow(next->runs, &next->capacity, next->count + 1,
                          sizeof(struct run *));
    memmove(next->runs + 1, next->runs, next->count * sizeof(struct run *));
    next->runs[0] = base;
    next->count++;
    if (checkpoint->stage.changes.list.len > 0) {
        err = write_staged_delta(checkpoint);
    }
    if (err == 0) {
        err = checkpoint_read_marker(next, checkpoint->fs);
    }
    if (err == 0 && next->marker.zxid != zxid) {
        err = ERR_CORRUPT;
    }
    return err;
}

void checkpoint_install_snapshot(struct checkpoint *checkpoint)
{
    CHECK(checkpoint->next.count > 0);
    checkpoint_invalidate_readers(checkpoint);
    checkpoint_merge_abort(checkpoint);
    changes_clear(&checkpoint->changes);
    checkpoint_discard_incoming(checkpoint);
    checkpoint_files_close(&checkpoint->live);
    checkpoint->live = checkpoint->next;
    checkpoint->next = (struct checkpoint_files){0};
    checkpoint_stage_abort(checkpoint);
    checkpoint->marker = checkpoint->live.marker;
    checkpoint->garbage = true;
}

/* Deletes up to COLLECT_FILES files in dir, and then dir itself if it is
 * empty. */
static int remove_some_files(struct store_fs *fs, const char *dir)
{
    DIR *listing = opendir(dir);
    const char *name;
    int count = 0;
    int err = 0;

    if (listing == NULL) {
        return store_fs_report_errno(fs, "open", dir);
    }
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char path[STORE_PATH_SIZE];

        if (err == 0 && count < COLLECT_FILES && strcmp(name, ".") != 0 &&
            strcmp(name, "..") != 0) {
            store_fs_join_path(path, dir, name);
            err = file_unlink(fs, path);
            count++;
        }
    }
    if (err == 0 && count < COLLECT_FILES && rmdir(dir) != 0) {
        err = store_fs_report_errno(fs, "remove directory", dir);
    }
    return err;
}

int checkpoint_collect_garbage(struct checkpoint *checkpoint)
{
    struct store_fs *fs = checkpoint->fs;
    DIR *listing;
    const char *name;
    int err = 0;

    if (!checkpoint->garbage) {
        return 0;
    }
    listing = opendir(fs->data_dir);
    if (listing == NULL) {
        return store_fs_report_errno(fs, "open", fs->data_dir);
    }
    checkpoint->garbage = false;
    while ((name = file_next_dir_entry(&listing)) != NULL) {
        char dir[STORE_PATH_SIZE];

        store_fs_join_path(dir, fs->data_dir, name);
        if (checkpoint_is_dir_name(name) &&
            strcmp(dir, checkpoint->live.dir) != 0 &&
            (!checkpoint->next.open ||
             strcmp(dir, checkpoint->next.dir) != 0)) {
            err = remove_some_files(fs, dir);
            /* More files may remain, so check again in the next call. */
            checkpoint->garbage = true;
            (void)closedir(listing);
            break;
        }
    }
    return err;
}
