/* Writes a checkpoint that is too large for memory, using an external merge
 * sort.
 *
 * The records of a checkpoint must become durable together, in one sorted run.
 * As the records arrive, they are sorted in batches and written to spill files,
 * which are unnamed temporary runs. The spill files are merged after the last
 * record has arrived. A crash before the merge leaves no files behind, and the
 * data is still in the log. */
#include "base/mem.h"
#include "store/checkpoint.h"

/* The maximum number of spill files. Each file needs a descriptor, and a buffer
 * during the merge. */
#define SPILLS_MAX 32
/* The run number of spill files. No permanent run has this number. */
#define SPILL_NUMBER 0

static void release_spill_files(struct checkpoint_incoming *incoming)
{
    while (incoming->spills_count > 0) {
        run_unref(incoming->spills[--incoming->spills_count]);
    }
}

void checkpoint_discard_incoming(struct checkpoint *checkpoint)
{
    struct checkpoint_incoming *incoming = &checkpoint->incoming;

    release_spill_files(incoming);
    mem_free(incoming->spills);
    changes_clear(&incoming->changes);
    *incoming = (struct checkpoint_incoming){0};
}

/* Starts writing the checkpoint file (run) with the given number, and copies
 * into it the newest entry for each key in the spill files. */
static int merge_spills(struct checkpoint *checkpoint, uint64_t number,
                        struct run_writer *writer)
{
    const struct checkpoint_incoming *incoming = &checkpoint->incoming;
    enum run_kind kind = number == 1 ? RUN_BASE : RUN_DELTA;
    struct run_merge merge = {0};
    const struct run_entry *entry;
    int err = run_write_begin(writer, checkpoint->fs, checkpoint->live.dir,
                              kind, number, 0);

    if (err == 0) {
        err = run_merge_open(&merge, checkpoint->fs, incoming->spills,
                             incoming->spills_count);
    }
    while (err == 0 && (entry = run_merge_entry(&merge)) != NULL) {
        if (kind == RUN_DELTA || !entry->deleted) {
            err = run_write_entry(writer, entry->raw);
        }
        err = err != 0 ? err : run_merge_next(&merge);
    }
    run_merge_close(&merge);
    return err;
}

/* Merges all spill files into one, to stay within SPILLS_MAX. */
static int combine_spills(struct checkpoint *checkpoint)
{
    struct checkpoint_incoming *incoming = &checkpoint->incoming;
    struct run_writer writer;
    struct run *run;
    int err = merge_spills(checkpoint, SPILL_NUMBER, &writer);

    if (err == 0) {
        err = run_write_end_temporary(&writer, &run);
    }
    run_write_discard(&writer);
    if (err == 0) {
        release_spill_files(incoming);
        incoming->spills[incoming->spills_count++] = run;
    }
    return err;
}

int checkpoint_spill(struct checkpoint *checkpoint)
{
    struct checkpoint_incoming *incoming = &checkpoint->incoming;
    struct changes *changes = &incoming->changes;
    struct run_writer writer;
    struct run *run;
    int err = run_write_begin(&writer, checkpoint->fs, checkpoint->live.dir,
                              RUN_DELTA, SPILL_NUMBER, 0);

    changes_sort(changes);
    for (size_t i = 0; i < changes->count && err == 0; i++) {
        err = run_write_entry(&writer, changes->entries[i].raw);
    }
    if (err == 0) {
        err = run_write_end_temporary(&writer, &run);
    }
    run_write_discard(&writer);
    if (err != 0) {
        return err;
    }
    changes_clear(changes);
    incoming->spills =
        mem_grow(incoming->spills, &incoming->spills_capacity,
                 incoming->spills_count + 1, sizeof(struct run *));
    incoming->spills[incoming->spills_count++] = run;
    return incoming->spills_count < SPILLS_MAX ? 0 : combine_spills(checkpoint);
}

int checkpoint_write_spilled(struct checkpoint *checkpoint)
{
    struct checkpoint_files *live = &checkpoint->live;
    uint64_t last = live->count == 0 ? 0 : live->runs[live->count - 1]->number;
    struct run_writer writer = {0};
    struct run *run;
    int err = checkpoint->incoming.changes.list.len == 0
                  ? 0
                  : checkpoint_spill(checkpoint);

    if (err == 0) {
        err = merge_spills(checkpoint, last + 1, &writer);
    }
    if (err == 0) {
        err = run_write_end(&writer, &run);
    }
    run_write_discard(&writer);
    if (err != 0) {
        return err;
    }
    live->runs = mem_grow(live->runs, &live->capacity, live->count + 1,
                          sizeof(struct run *));
    live->runs[live->count++] = run;
    checkpoint_discard_incoming(checkpoint);
    return 0;
}
