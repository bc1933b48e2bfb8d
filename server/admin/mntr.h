/* Declares the traversal that writes all metrics, and the functions that write
 * each group of them. */
#ifndef CORRAL_SERVER_ADMIN_MNTR_H
#define CORRAL_SERVER_ADMIN_MNTR_H

#include "server/admin/admin_internal.h"
#include "server/admin/metrics.h"

void mntr_write_metrics(struct admin_job *job,
                        const struct inspect_server *server,
                        struct metrics *to);

void mntr_write_server_state(const struct inspect_server *server,
                             struct metrics *to);
/* Writes the metrics that exist only on a member of an ensemble. */
void mntr_write_peers(const struct admin_job *job,
                      const struct inspect_server *server, struct metrics *to);
/* Writes the leader's counts of its learners. */
void mntr_write_learners(const struct inspect_server *server,
                         struct metrics *to);
void mntr_write_quotas(const struct admin_job *job, struct metrics *to);

/* Writes the history's metrics. Defined in history.c. */
void mntr_write_history(const struct history_status *history,
                        struct metrics *to);
/* Prints the history lines of the hlth command. */
void health_print_history(const struct history_status *history,
                          struct buf *out);

#endif
