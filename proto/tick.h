/* The tick, which is the unit of time in zab/ and replica/, and the delays
 * after a pause of the process, on which the event loop and the replica must
 * agree. The tick is unrelated to the key tickTime. */
#ifndef CORRAL_PROTO_TICK_H
#define CORRAL_PROTO_TICK_H

#define TICK_MS 20

/* How long the event loop reads only from other servers, and not from clients,
 * after a pause. If the pause lasted more than half the leader timeout, another
 * server may have become the leader. */
#define RESUME_GRACE_MS 200
/* The time that the replica gives the leader to send a heartbeat after a pause.
 */
#define AFTER_PAUSE_MS 160

_Static_assert(AFTER_PAUSE_MS + TICK_MS <= RESUME_GRACE_MS,
               "the replica must check its leader before clients are read");

#endif
