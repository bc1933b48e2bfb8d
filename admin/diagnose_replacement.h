/* Diagnoses an ensemble in which some servers run ZooKeeper and others run
 * Corral. This module performs no I/O. */
#ifndef CORRAL_ADMIN_DIAGNOSE_REPLACEMENT_H
#define CORRAL_ADMIN_DIAGNOSE_REPLACEMENT_H

#include "admin/diagnose.h"

enum replacement_stage {
    REPLACEMENT_NONE,     /* All servers that replied run the same program. */
    REPLACEMENT_WAITING,  /* The replaced servers wait for the switchover. */
    REPLACEMENT_BLOCKED,  /* A replaced server is not ready to take over. */
    REPLACEMENT_SWITCHED, /* Corral has taken over. */
    REPLACEMENT_SPLIT,    /* Corral has taken over, but ZooKeeper serves. */
};

/* Returns the stage, and corrects the problems and the advice that the other
 * functions in diagnose.h have derived for an ensemble of one kind. Call this
 * function after those functions. `voters` is 0 if the number is unknown. */
enum replacement_stage diagnose_replacement(struct server_state *states,
                                            size_t count, size_t voters);

#endif
