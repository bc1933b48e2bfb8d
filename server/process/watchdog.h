/* A thread that checks whether the event loop, the disk threads and the client
 * threads are making progress.
 *
 * In an ensemble, a hung server is worse than a stopped one, because it keeps
 * its sessions and links without doing any work. The watchdog therefore logs
 * the stall and calls abort(). No other server can take over from a standalone
 * server, so there the watchdog only logs the stall, once per timeout period.
 * The same applies on every server to a thread that waits for the disk, because
 * zab/ decides whether another server would do better.
 *
 * A thread is hung if it is blocked, or spins, for the whole timeout without
 * making progress. The event loop makes progress when it completes a wake-up or
 * charges work to its budget. A wake-up that exceeds the timeout but keeps
 * charging work is logged as busy, and counts as hung only after ten timeouts.
 * A disk operation may take any length of time as long as it reads, writes or
 * computes.
 *
 * Time counts only while the watchdog itself runs, so a stopped process or a
 * suspended machine is not considered hung. The time that a thread spends
 * waiting for a CPU does not count either.
 *
 * The watchdog also sends the keep-alive notifications to systemd. They
 * continue during a stall, so that systemd does not terminate a standalone
 * server. */
#ifndef CORRAL_SERVER_PROCESS_WATCHDOG_H
#define CORRAL_SERVER_PROCESS_WATCHDOG_H

#include <stdbool.h>
#include <stdint.h>

struct watchdog;
struct budget;
struct disk;
struct thread_pulse;

/* Starts the watchdog. Call this function on the event loop thread. limit_ms is
 * the timeout and must be at least 10. If fatal is true, a stall that is not
 * caused by the disk aborts the process. loop_work counts the work of the event
 * loop, and must remain valid until watchdog_stop(). disk may be NULL in tests.
 */
struct watchdog *watchdog_start(struct disk *disk,
                                const struct budget *loop_work,
                                int64_t limit_ms, bool fatal);
void watchdog_stop(struct watchdog *watchdog); /* accepts NULL */
/* Adds a client thread to the watched threads. The thread must advance its
 * counter ten times a second, even when idle. pulse must remain valid until
 * watchdog_stop(). */
void watchdog_add_client_thread(struct watchdog *watchdog,
                                const struct thread_pulse *pulse);
/* Records that the calling thread runs the event loop from now on. */
void watchdog_adopt_loop(struct watchdog *watchdog);
/* Records that the event loop has completed a wake-up. */
void watchdog_note_loop_progress(struct watchdog *watchdog); /* accepts NULL */
/* Returns true from a stall of the checkpoint thread until that thread makes
 * progress again. watchdog may be NULL. */
bool watchdog_checkpoint_is_blocked(const struct watchdog *watchdog);
/* Returns the number of stalls that have been detected. */
uint64_t watchdog_stall_count(const struct watchdog *watchdog);

#endif
