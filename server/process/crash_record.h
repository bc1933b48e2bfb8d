/* Detects a server that crashes repeatedly while applying the same transaction,
 * and logs the zxid and the recovery procedure at the next start.
 *
 * The replica keeps the zxid of the transaction that it is applying in a marker
 * in memory. A signal handler or the watchdog copies the marker to a small file
 * in dataDir, so applying a transaction needs no system call.
 *
 * No handler runs when the kernel's out-of-memory (OOM) killer terminates the
 * process. To cover that case, the marker is a shared mapping of the file from
 * startup until the server has replayed its log. The mapping is then replaced
 * with ordinary memory, because a store to a mapped file can wait for the disk,
 * which the event loop must not do while it serves clients.
 *
 * The file also keeps the counters of errors that can end the process before a
 * monitoring system has read them.
 *
 * The record is only a diagnostic aid. It is never synced, and the server runs
 * without it if the file cannot be written. docs/internals/disk-format.md
 * describes the format. */
#ifndef CORRAL_SERVER_PROCESS_CRASH_RECORD_H
#define CORRAL_SERVER_PROCESS_CRASH_RECORD_H

#include <stdbool.h>
#include <stdint.h>

struct durable_state;

/* These values are stored in the file. */
enum crash_cause {
    CRASH_NONE,
    CRASH_ABORT, /* a failed CHECK, or SIGABRT from another process */
    CRASH_FAULT, /* SIGSEGV, SIGBUS, SIGILL or SIGFPE */
    CRASH_HANG,  /* the watchdog found that the event loop is hung */
    CRASH_OUT_OF_MEMORY,
};

enum crash_counter {
    COUNTER_FATAL_ERRORS,
    COUNTER_DIGEST_MISMATCHES,
    CRASH_COUNTERS,
};

/* Determines how the previous run ended, logs event=crash_loop if necessary,
 * and begins the record of this run. Call this function on the event loop
 * thread while the data directory is locked. Returns the marker for
 * replica_config.applying_zxid, which remains valid until the process exits. */
uint64_t *crash_record_open(const char *data_dir,
                            const struct durable_state *durable);
/* Records that the server has applied all committed transactions, so that
 * earlier crashes are resolved. Only the first call has an effect. */
void crash_record_caught_up(void);
/* Records an orderly exit. Does nothing if the record is not open. */
void crash_record_close(void);

/* The following functions are async-signal-safe. */

/* Increments a counter, and writes it to the file. A fatal error is counted at
 * most once in each process. Any thread may call this function. */
void crash_record_count(enum crash_counter counter);
/* Returns the value of a counter, which includes earlier runs. */
uint32_t crash_record_counter(enum crash_counter counter);
/* Records whether the event loop is hung. Any thread may call this function. */
void crash_record_set_hung(bool hung);
/* Records that the calling thread has received a fatal signal. */
void crash_record_note_signal(int signal_number);
/* Handles a SIGBUS at the given address. Returns true if the address is in the
 * mapped record, in which case the faulting store can be retried. */
bool crash_record_recover_from_sigbus(const void *address);
/* Records that the calling thread runs the event loop from now on. */
void crash_record_adopt_loop(void);

#endif
