/* What each signal does. */
#ifndef CORRAL_SERVER_PROCESS_SIGNALS_H
#define CORRAL_SERVER_PROCESS_SIGNALS_H

struct loop;
struct event_base;
struct signals;

/* Before threads start. SIGTERM and SIGINT end the process at once; other
 * signals wait for signals_open(). */
void signals_prepare(void);
/* From now on signals do what docs/operations.md says. */
struct signals *signals_open(struct event_base *base, struct loop *loop);
void signals_close(struct signals *signals);

#endif
