/* The costs of the replica's work, in the units of base/budget.h. The tree
 * charges separately for lookups, permission checks and changes. */
#ifndef CORRAL_REPLICA_COSTS_H
#define CORRAL_REPLICA_COSTS_H

/* The budget of one step, which takes about a millisecond. The field
 * slice_units of replica_config overrides it. */
#define SLICE_UNITS 4000
/* The default of replica_config.flight_bytes. */
#define FLIGHT_BYTES 1024

#define COST_FRAME 4         /* handles a small request */
#define COST_RESUME 1        /* resumes a waiter, or skips a turn */
#define COST_EVENT 1         /* sends a watch event */
#define COST_DELIVERY 3      /* delivers a committed transaction */
#define COST_WATCH 4         /* restores a watch for setWatches */
#define COST_MULTI_READ_OP 4 /* runs one operation of a multiRead */
#define COST_AUDIT_LINE 8    /* formats a line of the audit log */
#define COST_USAGE_LINE 4    /* formats a line of the usage report */
#define COST_OLD_RECORD 4    /* deletes a record that a restore replaces */

/* Fair queuing (tenants/fair_queue.h) counts the following costs toward each
 * client identity's share, in addition to the work done for its requests. */
#define COST_SOCKET 32 /* reads and writes the socket of a connection */
#define COST_READ 2
#define COST_WRITE 6 /* proposes a write, and later applies it */

#endif
