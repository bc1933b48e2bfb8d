/* Drives the real store as corrald does, and injects storage faults. */
#include "tests/sim/real_store.h"

#include <string.h>
#include <sys/stat.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "store/archive.h"
#include "store/run_format.h"
#include "store/store_internal.h"
#include "tests/sim/sim_internal.h"
#include "tests/sim/simfs.h"
#include "tests/sim/store_oracle.h"

#define DATA_DIR SIMFS_ROOT "/corral/data"
#define LOG_DIR SIMFS_ROOT "/corral/log"
#define ARCHIVE_DIR SIMFS_ROOT "/archive"
#define CHAPTERS_KEPT 3
/* The longest time for which a process runs on with corrupt data. A restart
 * then finds the corruption, so that other faults may destroy data again. */
#define SUSPECT_US_MAX (4 * SIM_SECOND)
#define MODIFYING_CALLS                                                        \
    (SIMFS_WRITE | SIMFS_RESIZE | SIMFS_SYNC | SIMFS_SYNC_DIR | SIMFS_CREATE | \
     SIMFS_RENAME | SIMFS_REMOVE)

struct real_store {
    struct sim *sim;
    unsigned id;
    struct prng prng;
    struct disk_model *model;
    struct store_options options;
    size_t spill_bytes; /* 0 selects the store's default. */
    struct simfs *fs;
    struct store *store; /* NULL before the first start and after a wipe. */
    uint64_t salt;       /* Identifies the log of a closed store, or is 0. */
    struct store_oracle *oracle;
    struct archive_check *archive; /* NULL if archiving is disabled. */
    bool used; /* True if operations have run since the store was opened. */
    bool low;
    bool suspect, ever_suspect;
    uint64_t restart_us; /* The time at which a suspect process exits. */
};

static uint64_t below(struct real_store *real, uint64_t bound)
{
    return prng_below(&real->prng, bound);
}

static void trace_log_line(void *arg, struct slice line)
{
    struct real_store *real = arg;

    sim_trace(real->sim, real->id, "! store: %.*s", (int)line.len - 1,
              (const char *)line.ptr);
}

static void enter(struct real_store *real)
{
    simfs_enter(real->fs, real->sim->now_us);
    log_set_sink(trace_log_line, real);
}

static void leave(void)
{
    log_set_sink(NULL, NULL);
    simfs_leave();
}

/* Reports a finding unless `wrong` is NULL. */
static void report(struct real_store *real, const char *wrong,
                   const char *detail)
{
    if (wrong != NULL) {
        sim_fail(real->sim, "Store: server %u: %s%s%s", real->id, wrong,
                 detail[0] == '\0' ? "" : ": ", detail);
    }
}

/* ---- Creation */

static void create_empty_disk(struct real_store *real)
{
    bool short_io = below(real, 2) == 0;

    real->fs = simfs_create(prng_next(&real->prng), short_io);
    if (real->options.archive) {
        real->archive = archive_check_create();
        enter(real);
        CHECK(mkdir(ARCHIVE_DIR, 0700) == 0);
        leave();
        simfs_write_back(real->fs);
    }
    real->oracle = store_oracle_create(real->model, real->archive);
}

struct real_store *real_store_create(struct sim *sim, struct disk_model *model)
{
    struct real_store *real = MEM_NEW(struct real_store);
    struct store_options *options = &real->options;

    real->sim = sim;
    real->model = model;
    prng_init(&real->prng, prng_next(&sim->prngs[PRNG_DISK]));
    *options = (struct store_options){
        .data_dir = DATA_DIR, .sync = true, .quarantine = true};
    options->log_dir = below(real, 2) == 0 ? DATA_DIR : LOG_DIR;
    options->segment_size = UINT64_C(2048) << below(real, 7);
    options->reserve_size = below(real, 4) << 16;
    options->history = below(real, 2) == 0;
    options->archive = below(real, 3) == 0;
    if (options->archive) {
        sim->config.archive_ms = UINT32_C(500) << below(real, 6);
    }
    if (below(real, 2) == 0) {
        real->spill_bytes = (size_t)256 << below(real, 6);
    }
    create_empty_disk(real);
    return real;
}

/* Frees the store as if its process had been killed. */
static void kill_store(struct real_store *real)
{
    simfs_status(real->fs)->fired = SIMFS_STOP;
    if (real->store != NULL) {
        store_destroy(real->store);
        real->store = NULL;
    }
    simfs_end_process(real->fs);
}

static void destroy_disk(struct real_store *real)
{
    enter(real);
    kill_store(real);
    leave();
    simfs_destroy(real->fs);
    store_oracle_destroy(real->oracle);
    archive_check_destroy(real->archive);
}

void real_store_destroy(struct real_store *real)
{
    if (real != NULL) {
        destroy_disk(real);
        mem_free(real);
    }
}

/* Empties the directories as "corrald --quarantine" does. */
static void move_data_aside(struct real_store *real)
{
    char error[STORE_ERROR_SIZE] = "";
    uint64_t number;

    enter(real);
    kill_store(real);
    simfs_fill(real->fs, UINT64_MAX);
    if (!store_exists_in_dir(real->options.data_dir) ||
        store_move_data_aside(&real->options,
                              below(real, 2) == 0 ? &number : NULL, error,
                              sizeof(error)) != 0) {
        report(real, "the data cannot be moved aside", error);
    }
    leave();
    store_oracle_destroy(real->oracle);
    real->oracle = store_oracle_create(real->model, NULL);
}

void real_store_wipe(struct real_store *real)
{
    if (real->store != NULL && real->archive == NULL && below(real, 2) == 0) {
        move_data_aside(real);
    } else {
        destroy_disk(real);
        create_empty_disk(real);
    }
    real->suspect = real->ever_suspect = false;
    real->salt = 0;
}

bool real_store_can_copy(const struct real_store *real)
{
    return real->store != NULL && !real->store->failed &&
           !real_store_has_fault(real);
}

struct real_store *real_store_copy(const struct real_store *real,
                                   struct disk_model *model)
{
    struct real_store *copy = MEM_NEW(struct real_store);

    *copy = *real;
    copy->model = model;
    copy->fs = simfs_copy(real->fs);
    copy->store = NULL;
    copy->salt = real->store->state.salt;
    copy->archive = archive_check_copy(real->archive);
    copy->oracle = store_oracle_copy(real->oracle, model, copy->archive);
    return copy;
}

/* ---- Failures */

/* Judges the outcome of a call into the store. `failure` is the store's error
 * message, or NULL if the call has succeeded. Returns false if the process
 * ends. */
static bool process_continues(struct real_store *real, const char *failure)
{
    struct simfs_status *status = simfs_status(real->fs);

    if (status->fired == SIMFS_STOP) {
        sim_trace(real->sim, real->id, "! stops in a system call");
        sim_count(real->sim, "crashes inside the store");
        return false;
    }
    if (failure != NULL) {
        sim_trace(real->sim, real->id, "! store fails: %s", failure);
        if (status->fired == SIMFS_EIO) {
            sim_count(real->sim, "exits after an I/O error");
        } else if (status->was_full) {
            sim_count(real->sim, "exits on a full disk");
        } else if (!real->suspect) {
            report(real, "the store fails without a fault", failure);
        }
        return false;
    }
    /* Keep the status if the store reports its failure in the next call. */
    if (!real->store->failed) {
        if (status->sync_failed) {
            report(real, "the store continues after a failed sync", "");
        }
        *status = (struct simfs_status){0};
    }
    return !real->sim->failed;
}

static void end_process(struct real_store *real)
{
    kill_store(real);
    if (below(real, 3) != 0) {
        sim_trace(real->sim, real->id, "! power failure");
        simfs_power_failure(real->fs);
    }
}

/* ---- Recovery */

static void ignore_finding(void *arg, enum store_finding kind, const char *file,
                           uint64_t offset, const char *what)
{
    (void)arg;
    (void)kind;
    (void)file;
    (void)offset;
    (void)what;
}

/* Checks that "corral-dump --verify" does not mistake the remains of a crash
 * for corruption. */
static void verify_offline(struct real_store *real)
{
    char error[STORE_ERROR_SIZE] = "";
    int err = store_verify(&real->options, ignore_finding, NULL, error,
                           sizeof(error));

    if (err != 0 && !simfs_status(real->fs)->was_full &&
        !(err == ERR_CORRUPT && real->suspect)) {
        report(real, "the verification of intact data fails", error);
    }
    simfs_end_process(real->fs);
}

static void set_startup_trap(struct real_store *real)
{
    struct simfs_trap trap = {SIMFS_STOP, SIMFS_ANY_CALL, MODIFYING_CALLS, 0};

    if (below(real, 2) == 0) {
        trap.fault = SIMFS_EIO;
        trap.targets = 1U << below(real, SIMFS_CALL_KINDS);
    }
    trap.skip = (unsigned)below(real, UINT64_C(2) << below(real, 6));
    simfs_set_trap(real->fs, trap);
}

/* Starts processes until one has opened the store. Returns false after a
 * finding. */
static bool open_store(struct real_store *real, bool with_faults)
{
    while (!real->sim->failed) {
        char error[STORE_ERROR_SIZE] = "";
        int err;

        if (with_faults && below(real, 3) == 0) {
            set_startup_trap(real);
        }
        err = store_open(&real->options, &real->store, error, sizeof(error));
        simfs_set_trap(real->fs, (struct simfs_trap){0});
        if (err != 0 && simfs_status(real->fs)->was_full) {
            simfs_fill(real->fs, UINT64_MAX); /* The operator frees space. */
        } else if (err != 0 &&
                   simfs_status(real->fs)->fired == SIMFS_NO_FAULT) {
            report(real, "the store cannot be opened", error);
        }
        if (process_continues(real, err != 0 ? error : NULL)) {
            return true;
        }
        end_process(real);
    }
    return false;
}

static void measure_space(struct real_store *real)
{
    struct store_space space;

    store_space(real->store, &space);
    real->low = space.low;
}

/* Opens the store and checks its contents. `salt` identifies the log that the
 * store must find, and is 0 for an empty disk. */
static struct real_store_recovery recover(struct real_store *real,
                                          uint64_t salt,
                                          const struct store_op *ops,
                                          size_t count)
{
    const struct sim *sim = real->sim;
    struct real_store_recovery recovery = {0};

    if (!open_store(real, sim->options.faults.storage != 0 && !sim->calm)) {
        return recovery;
    }
    recovery.quarantined =
        real->store->durable.recovering && real->store->state.salt != salt;
    if (recovery.quarantined && !real->suspect) {
        report(real, "the store has quarantined intact data", "");
    }
    report(real,
           store_oracle_check_recovery(real->oracle, real->store,
                                       recovery.quarantined, ops, count,
                                       &recovery.durable_count),
           store_failure(real->store));
    if (real->spill_bytes != 0) {
        real->store->checkpoint.spill_bytes = real->spill_bytes;
    }
    atomic_store(&real->store->chapters.chapter_bytes,
                 4 * real->options.segment_size);
    measure_space(real);
    real->suspect = real->used = false;
    return recovery;
}

void real_store_open(struct real_store *real, unsigned id)
{
    if (real->store == NULL) {
        real->id = id;
        real->options.server_id = id;
        enter(real);
        (void)recover(real, real->salt, NULL, 0);
        leave();
    }
}

struct real_store_recovery real_store_restart(struct real_store *real,
                                              const struct store_op *ops,
                                              size_t count, bool clean)
{
    struct real_store_recovery recovery = {0};
    uint64_t salt;

    if (real->sim->failed) {
        return recovery;
    }
    salt = real->store->state.salt;
    enter(real);
    if (clean) {
        store_close(real->store);
        real->store = NULL;
    }
    end_process(real);
    if (below(real, 4) == 0) {
        verify_offline(real);
    }
    recovery = recover(real, salt, ops, count);
    leave();
    return recovery;
}

const struct durable_state *real_store_durable(const struct real_store *real)
{
    return real->store == NULL || real->used ? NULL
                                             : store_durable_state(real->store);
}

/* ---- Operations */

/* Returns true if corrald would exit after this result. The oracle judges all
 * other errors. */
static bool is_fatal(const struct real_store *real,
                     const struct store_result *result)
{
    return result->err == ERR_IO ||
           (result->err == ERR_CORRUPT && real->suspect);
}

static void fail_results(struct store_result *results, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        results[i] = (struct store_result){.err = ERR_IO};
    }
}

bool real_store_run(struct real_store *real, const struct store_op *ops,
                    size_t count, struct store_result *results)
{
    bool failed = false;
    bool continues;

    if (real->store == NULL) {
        CHECK(real->sim->failed);
        fail_results(results, count);
        return false;
    }
    enter(real);
    real->used = true;
    store_run(real->store, ops, count, results);
    for (size_t i = 0; i < count; i++) {
        failed = failed || is_fatal(real, &results[i]);
    }
    continues =
        process_continues(real, failed ? store_failure(real->store) : NULL);
    if (continues) {
        report(real,
               store_oracle_check_batch(real->oracle, real->store, ops, results,
                                        count),
               store_failure(real->store));
        if (store_space_is_stale(real->store)) {
            measure_space(real);
        }
    } else {
        for (size_t i = 0; i < count; i++) {
            store_result_release_blobs(&results[i]);
        }
        fail_results(results, count);
    }
    leave();
    return continues;
}

/* ---- Background work */

/* Archives the waiting segments as server/disk/archive.c does. Sometimes checks
 * the archive and then lets all of its files expire. */
static void run_archive(struct real_store *real)
{
    struct archive archive = {.data_dir = real->options.data_dir,
                              .log_dir = real->options.log_dir,
                              .dir = ARCHIVE_DIR};
    struct simfs_status *status = simfs_status(real->fs);
    int err;

    while ((err = archive_next_segment(&archive)) != 0 && err != ERR_IO) {
        if (err == ERR_CORRUPT && !real->ever_suspect) {
            report(real, "the archive calls a segment corrupt", archive.error);
        }
        sim_count(real->sim, "log segments archived");
    }
    if (status->fired == SIMFS_NO_FAULT && !status->was_full) {
        if (err != 0 && !real->suspect) {
            report(real, "archiving fails without a fault", archive.error);
        }
        if (err == 0 && !real_store_has_fault(real) && below(real, 8) == 0) {
            report(real,
                   archive_check_files(real->archive, ARCHIVE_DIR,
                                       !real->ever_suspect),
                   "");
            (void)archive_expire(&archive, INT64_MAX / 1000);
        }
    }
    /* The server survives an error of the archive. */
    status->sync_failed = false;
}

/* Deletes old chapters as the history thread does. */
static void trim_history(struct real_store *real)
{
    struct chapters *chapters = store_chapters(real->store);
    struct chapter_head *heads;
    size_t count;

    (void)chapters_list(chapters->data_dir, &heads, &count);
    mem_free(heads);
    while (count-- > CHAPTERS_KEPT && chapters_drop_oldest(chapters)) {
        sim_count(real->sim, "chapters of a real store deleted");
    }
}

/* Checks that a second process cannot use the directories. */
static void check_lock(struct real_store *real)
{
    char error[STORE_ERROR_SIZE] = "";
    struct store *second;

    if (store_open(&real->options, &second, error, sizeof(error)) != ERR_BUSY) {
        report(real, "a second process is not locked out", error);
        store_close(second);
    }
}

static void run_other_threads(struct real_store *real)
{
    if (real->archive != NULL && below(real, 8) == 0) {
        run_archive(real);
    }
    if (real->options.history && below(real, 32) == 0) {
        trim_history(real);
    }
    if (!real_store_has_fault(real) && below(real, 256) == 0) {
        check_lock(real);
    }
}

bool real_store_maintain(struct real_store *real, bool idle)
{
    const struct sim *sim = real->sim;
    bool continues;
    int err;

    if (real->store == NULL ||
        (real->suspect && (sim->calm || sim->now_us >= real->restart_us))) {
        return false;
    }
    if (sim->calm) {
        simfs_set_trap(real->fs, (struct simfs_trap){0});
    }
    enter(real);
    err = idle ? store_run_idle_tasks(real->store)
               : store_do_maintenance(real->store);
    if (err == 0) {
        measure_space(real);
    }
    continues =
        process_continues(real, err != 0 ? store_failure(real->store) : NULL);
    if (continues && !real->store->failed) {
        report(
            real,
            store_oracle_check_batch(real->oracle, real->store, NULL, NULL, 0),
            "");
        run_other_threads(real);
        continues = process_continues(real, NULL);
    }
    leave();
    return continues;
}

/* ---- Faults */

/* Chooses a file of the store, and returns the length of its contents. */
static uint64_t choose_file(const struct store *store, struct prng *prng,
                            char *path)
{
    const struct checkpoint_files *live = &store->checkpoint.live;
    const struct log *log = &store->log;
    uint64_t kind = prng_below(prng, 9);

    if (kind == 8 && store->end_record.zxid != 0) {
        memcpy(path, store->end_record.path, STORE_PATH_SIZE);
        return END_RECORD_SIZE;
    }
    if (kind < 4 && log->count > 0) {
        size_t at = kind < 2 ? log->count - 1 : prng_below(prng, log->count);

        log_segment_path(log, &log->segments[at], path);
        return log->segments[at].end;
    }
    if (kind < 7 && live->count > 0) {
        const struct run *run = live->runs[prng_below(prng, live->count)];

        memcpy(path, run->path, strlen(run->path) + 1);
        return run->size + RUN_FOOTER_SIZE;
    }
    store_fs_join_path(path, store->fs.data_dir,
                       prng_below(prng, 2) == 0 ? "state.0" : "state.1");
    return STATE_SIZE;
}

/* Flips a bit, zeroes a sector, or zeroes the rest of a file, which turns a log
 * segment into an older version. */
static void corrupt_file(struct real_store *real, struct prng *prng)
{
    char path[STORE_PATH_SIZE];
    uint64_t size = choose_file(real->store, prng, path);
    uint64_t kind = prng_below(prng, 4);
    uint64_t offset, zeros = 0;

    if (size == 0) {
        return;
    }
    /* Prefer the end, where corruption resembles a torn write. */
    offset = size - 1 -
             prng_below(prng, prng_below(prng, 2) == 0
                                  ? size
                                  : min_size((size_t)size, SIMFS_SECTOR));
    if (kind == 0) {
        offset -= offset % SIMFS_SECTOR;
        zeros = size - offset < SIMFS_SECTOR ? size - offset : SIMFS_SECTOR;
    } else if (kind == 1) {
        zeros = size - offset;
    }
    sim_trace(real->sim, real->id, "! corrupts %s at %llu (%llu zeros)", path,
              (unsigned long long)offset, (unsigned long long)zeros);
    /* This also makes the end record durable. The guarantees exclude a loss of
     * the log's end together with a power failure that loses the end record. */
    simfs_write_back(real->fs);
    simfs_corrupt(real->fs, path, offset, (size_t)zeros);
}

static void inject_corruption(struct real_store *real, struct prng *prng)
{
    sim_count(real->sim, "corruptions of files and reads");
    real->suspect = real->ever_suspect = true;
    real->restart_us = real->sim->now_us + prng_below(prng, SUSPECT_US_MAX);
    if (prng_below(prng, 4) != 0) {
        corrupt_file(real, prng);
        return;
    }
    sim_trace(real->sim, real->id, "! will corrupt a read");
    simfs_set_trap(real->fs,
                   (struct simfs_trap){SIMFS_BAD_READ, SIMFS_READ, SIMFS_READ,
                                       (unsigned)prng_below(prng, 4)});
}

/* Waits for a random kind of call, so that rare calls such as renames are hit
 * as often as writes to the log. */
void real_store_inject_fault(struct real_store *real, struct prng *prng,
                             bool may_lose)
{
    unsigned call = 1U << prng_below(prng, SIMFS_CALL_KINDS);
    struct simfs_trap trap = {SIMFS_EIO, call, call, 0};
    uint64_t kind = prng_below(prng, 4);

    if (real->store == NULL || real->store->failed) {
        return;
    }
    if (kind == 0 && may_lose && !real->suspect) {
        inject_corruption(real, prng);
        return;
    }
    if (kind >= 2) {
        trap.fault = SIMFS_STOP;
        trap.targets = MODIFYING_CALLS;
    }
    trap.skip = (unsigned)prng_below(prng, kind >= 2 ? 10 : 3);
    sim_trace(real->sim, real->id, "! will %s %u calls after call 0x%x",
              kind >= 2 ? "stop" : "get EIO", trap.skip, call);
    simfs_set_trap(real->fs, trap);
}

void real_store_stop_soon(struct real_store *real)
{
    unsigned skip = (unsigned)below(real, UINT64_C(2) << below(real, 4));

    simfs_set_trap(real->fs, (struct simfs_trap){SIMFS_STOP, SIMFS_ANY_CALL,
                                                 MODIFYING_CALLS, skip});
}

bool real_store_has_fault(const struct real_store *real)
{
    return real->suspect || simfs_has_trap(real->fs) ||
           simfs_status(real->fs)->fired != SIMFS_NO_FAULT;
}

bool real_store_is_suspect(const struct real_store *real)
{
    return real->suspect;
}

void real_store_fill(struct real_store *real, bool full)
{
    uint64_t ample = real->options.reserve_size + real->options.segment_size;

    if (!full) {
        simfs_fill(real->fs, UINT64_MAX);
    } else {
        simfs_fill(real->fs, below(real, 3) == 0 ? 0 : below(real, ample));
        store_oracle_note_full_disk(real->oracle);
    }
}

bool real_store_is_low(const struct real_store *real)
{
    return real->low;
}
