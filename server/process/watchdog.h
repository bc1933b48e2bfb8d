/* A thread that checks whether the event loop, the disk threads and the client
 * threads still make progress.
 *
 * In an ensemble a server whose disk or loop hangs is worse than none: it keeps
 * its sessions and links and does nothing. So the process ends: a line in the
 * log, then abort(). No other server takes over from a standalone one: it only
 * logs, again after each further limit.
 *
 * Only time in which this thread ran counts, so neither a stopped process nor a
 * sleeping machine counts as hung. A disk operation may take any time while it
 * reads, writes or computes. */
#ifndef CORRAL_SERVER_PROCESS_WATCHDOG_H
#define CORRAL_SERVER_PROCESS_WATCHDOG_H

#include <stdbool.h>
#include <stdint.h>

struct watchdog;
struct disk;
struct thread_pulse;

/* To be called on the loop's thread, which it watches. disk may be NULL
 * (tests). limit_ms: at least 10. fatal: ends the process. */
struct watchdog *watchdog_start(struct disk *disk, int64_t limit_ms,
                                bool fatal);
void watchdog_stop(struct watchdog *watchdog); /* NULL is fine */
/* Watches a client thread, too, which moves ten times a second even when it is
 * idle. pulse must live until watchdog_stop(). */
void watchdog_watch(struct watchdog *watchdog,
                    const struct thread_pulse *pulse);
/* The loop has finished a wake-up. */
void watchdog_loop_moved(struct watchdog *watchdog); /* NULL is fine */
/* How often a thread made no progress for the limit. */
uint64_t watchdog_stalls(const struct watchdog *watchdog);

#endif
