/* Signal handling for corrald. During startup, a stop signal exits immediately.
 * Once the event loop runs, signals are handled as events. */
#ifndef CORRAL_SERVER_PROCESS_SIGNALS_H
#define CORRAL_SERVER_PROCESS_SIGNALS_H

struct loop;
struct event_base;
struct signals;

/* Installs the startup handlers. SIGTERM and SIGINT then exit immediately, and
 * SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2 are blocked until signals_open(). Call
 * this function before starting threads. */
void signals_prepare(void);
/* Starts handling signals on the event loop, as described in
 * docs/operate/server.md. The caller must release the result with
 * signals_close(). */
struct signals *signals_open(struct event_base *base, struct loop *loop);
/* Handles the signals that have arrived since the event loop last ran, and
 * defers later stop signals until signals_resume(). A process that restarts its
 * loop would otherwise lose a request to stop. */
void signals_handle_last(struct event_base *base);
void signals_close(struct signals *signals);
/* Delivers the deferred stop signals. Call this function only after the loop
 * has been destroyed, which marks replaced data for quarantine. */
void signals_resume(void);

#endif
