/* Keeps a real store equal to a simulated disk. */
#include "tests/sim/mirror.h"

#include <glob.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "store/remove_tree.h"
#include "store/store.h"

bool mirror_start(struct mirror *mirror)
{
    const struct store_options options = {.data_dir = mirror->dir,
                                          .log_dir = mirror->dir,
                                          .segment_size = mirror->segment_size,
                                          .history = true};

    if (store_open(&options, &mirror->store, mirror->wrong,
                   sizeof(mirror->wrong)) != 0) {
        return false;
    }
    memcpy(mirror->cluster_id, store_durable_state(mirror->store)->cluster_id,
           sizeof(mirror->cluster_id));
    mirror->history = history_open(
        &(struct history_options){.data_dir = mirror->dir,
                                  .log_dir = mirror->dir,
                                  .store = store_chapters(mirror->store),
                                  .bytes_max = mirror->bytes_max,
                                  .index_in_advance = mirror->index_in_advance,
                                  .days_max = 30});
    return true;
}

static bool run(struct mirror *mirror, const struct store_op *op)
{
    struct store_result result;

    store_run(mirror->store, op, 1, &result);
    store_result_release_blobs(&result);
    if (result.err != 0) {
        (void)snprintf(mirror->wrong, sizeof(mirror->wrong),
                       "op %d at 0x%llx gives %d: %.500s", (int)op->type,
                       (unsigned long long)op->zxid, result.err,
                       store_failure(mirror->store));
    }
    return result.err == 0;
}

static void drop_held(struct mirror *mirror)
{
    while (mirror->held_count > 0) {
        blob_unref(mirror->held[--mirror->held_count].payload);
    }
}

/* A server that starts writes the changes since the checkpoint that it has
 * loaded. So the store must then have exactly that one. */
bool mirror_take(struct mirror *mirror, const struct store_op *op,
                 zxid_t checkpoint)
{
    bool fine = true;

    if (op->type == STORE_CHECKPOINT) {
        mirror->held = mem_grow(mirror->held, &mirror->held_capacity,
                                mirror->held_count + 1, sizeof(*op));
        mirror->held[mirror->held_count++] = *op;
        (void)blob_ref(op->payload);
    } else if (op->type == STORE_SNAP_END) {
        drop_held(mirror);
    } else if (op->type == STORE_EPOCHS) {
        memcpy(mirror->cluster_id, op->cluster_id, sizeof(op->cluster_id));
    }
    if (mirror->held_count > 0 && !mirror->held[mirror->held_count - 1].more &&
        mirror->held[mirror->held_count - 1].zxid == checkpoint) {
        for (size_t i = 0; i < mirror->held_count && fine; i++) {
            fine = run(mirror, &mirror->held[i]);
        }
        drop_held(mirror);
    }
    if (op->type == STORE_CHECKPOINT || op->type == STORE_READ_LOG ||
        op->type == STORE_READ_SNAP || op->type == STORE_READ_CLOSE) {
        return fine;
    }
    return fine && run(mirror, op);
}

bool mirror_idle(struct mirror *mirror)
{
    if (store_run_idle_tasks(mirror->store) == 0) {
        return true;
    }
    (void)snprintf(mirror->wrong, sizeof(mirror->wrong), "%.500s",
                   store_failure(mirror->store));
    return false;
}

void mirror_end(struct mirror *mirror)
{
    drop_held(mirror);
    mem_free(mirror->held);
    mirror->held = NULL;
    mirror->held_capacity = 0;
    history_close(mirror->history);
    store_close(mirror->store);
    mirror->history = NULL;
    mirror->store = NULL;
}

/* Adds what matches below the directory. */
static void find(const struct mirror *mirror, const char *pattern, int flags,
                 glob_t *found)
{
    char path[sizeof(mirror->dir) + 32];

    (void)snprintf(path, sizeof(path), "%s/%s", mirror->dir, pattern);
    (void)glob(path, flags, NULL, found); // NOLINT(concurrency-mt-unsafe)
}

void mirror_wipe(struct mirror *mirror, bool with_history)
{
    glob_t found = {0};

    mirror->applied_max = 0;
    find(mirror, with_history ? "*" : "[!h]*", 0, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        remove_tree(found.gl_pathv[i]);
    }
    globfree(&found);
}

/* The file is replaced by a copy: the store's own may be a link to it. */
static const char *damage(const char *path, struct prng *prng)
{
    uint64_t how = prng_below(prng, 4);
    FILE *file = fopen(path, "rb");
    struct buf bytes = {0};
    struct stat st;
    size_t at;

    if (file == NULL) {
        return NULL; /* LevelDB has a thread of its own */
    }
    CHECK(fstat(fileno(file), &st) == 0);
    bytes.len = fread(buf_extend(&bytes, (size_t)st.st_size + 1), 1,
                      (size_t)st.st_size, file);
    (void)fclose(file);
    (void)unlink(path);
    if (how == 0 || bytes.len == 0) {
        buf_deinit(&bytes);
        return "files of a history removed";
    }
    at = prng_below(prng, bytes.len);
    bytes.data[at] ^= (uint8_t)(1U << prng_below(prng, 8));
    file = fopen(path, "wb");
    CHECK(file != NULL);
    (void)fwrite(bytes.data, 1, how == 1 ? at : bytes.len, file);
    CHECK(fclose(file) == 0);
    buf_deinit(&bytes);
    return how == 1 ? "files of a history cut" : "files of a history changed";
}

const char *mirror_damage(struct mirror *mirror, struct prng *prng)
{
    static const char *const kinds[] = {"history/log.*", "history/*/[bd]*.*",
                                        "history/*/index/*", "history/*/head"};
    const char *done = NULL;
    glob_t found = {0};

    find(mirror, kinds[prng_below(prng, 10) / 3], 0, &found);
    if (found.gl_pathc > 0) {
        mirror->damaged = true;
        done = damage(found.gl_pathv[prng_below(prng, found.gl_pathc)], prng);
    }
    globfree(&found);
    return done;
}
