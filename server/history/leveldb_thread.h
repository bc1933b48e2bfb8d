/* Starts LevelDB's background thread safely.
 *
 * LevelDB creates the thread for the first compaction in the process. If the
 * process has reached its task limit, LevelDB throws an exception that cannot
 * be caught through the C interface, and the process aborts. */
#ifndef CORRAL_SERVER_HISTORY_LEVELDB_THREAD_H
#define CORRAL_SERVER_HISTORY_LEVELDB_THREAD_H

/* Call this before opening an index. Returns NULL if the thread is running, or
 * a static string that says why it could not be started. The first call creates
 * and deletes a database in scratch_dir. */
const char *leveldb_thread_start(const char *scratch_dir);

#endif
