/* Starts LevelDB's background thread by triggering a compaction, immediately
 * after verifying that a thread can be created. */
#include "server/history/leveldb_thread.h"

#include <leveldb/c.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/portable.h"
#include "store/chapters.h"

/* Probe with two threads, to leave a margin in case another thread starts
 * before the compaction does. */
enum { PROBES = 2, EXIT_WAIT_US = 100, EXIT_WAITS_MAX = 10000 };

struct probe {
    pthread_t thread;
    pthread_mutex_t *gate;
    pid_t tid;
};

static atomic_bool started;

static void *run_probe(void *arg)
{
    struct probe *probe = arg;

    probe->tid = portable_gettid();
    (void)pthread_mutex_lock(probe->gate);
    (void)pthread_mutex_unlock(probe->gate);
    return NULL;
}

/* Joins a probe thread and waits until the kernel has released it, because the
 * thread counts toward the task limit until then. Returns false on timeout. */
static bool await_exit(const struct probe *probe)
{
    (void)pthread_join(probe->thread, NULL);
    for (int i = 0; i < EXIT_WAITS_MAX; i++) {
        if (portable_tgkill(getpid(), probe->tid, 0) != 0) {
            return true;
        }
        (void)usleep(EXIT_WAIT_US);
    }
    return false;
}

static bool can_create_threads(void)
{
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    struct probe probes[PROBES];
    bool exited = true;
    size_t count = 0;

    (void)pthread_mutex_lock(&gate);
    for (; count < PROBES; count++) {
        probes[count].gate = &gate;
        if (pthread_create(&probes[count].thread, NULL, run_probe,
                           &probes[count]) != 0) {
            break;
        }
    }
    (void)pthread_mutex_unlock(&gate);
    for (size_t i = 0; i < count; i++) {
        exited = await_exit(&probes[i]) && exited;
    }
    return exited && count == PROBES;
}

/* Compacts the database. Returns true if a table was written, which proves that
 * the background thread is running. */
static bool force_compaction(leveldb_t *db)
{
    char *tables;
    bool written;

    leveldb_compact_range(db, NULL, 0, NULL, 0);
    tables = leveldb_property_value(db, "leveldb.sstables");
    written = tables != NULL && strstr(tables, "\n ") != NULL;
    leveldb_free(tables);
    return written;
}

const char *leveldb_thread_start(const char *scratch_dir)
{
    const char *failure = "cannot write to the chapter's directory; check the "
                          "free space and the permissions";
    leveldb_writeoptions_t *writing;
    leveldb_options_t *options;
    char *error = NULL;
    leveldb_t *db;

    if (atomic_load(&started)) {
        return NULL;
    }
    chapter_remove_database(scratch_dir);
    options = leveldb_options_create();
    writing = leveldb_writeoptions_create();
    leveldb_options_set_create_if_missing(options, 1);
    db = leveldb_open(options, scratch_dir, &error);
    if (db != NULL) {
        leveldb_put(db, writing, "k", 1, "v", 1, &error);
        if (!can_create_threads()) {
            failure = "cannot start the index thread; raise the task limit "
                      "(ulimit -u, TasksMax or pids.max)";
        } else if (error == NULL && force_compaction(db)) {
            atomic_store(&started, true);
            failure = NULL;
        }
        leveldb_close(db);
    }
    leveldb_free(error);
    leveldb_writeoptions_destroy(writing);
    leveldb_options_destroy(options);
    chapter_remove_database(scratch_dir);
    return failure;
}
