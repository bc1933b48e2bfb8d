/* Creates a new ensemble from one stopped server whose data may lack
 * acknowledged writes, either because most of the other servers are lost or
 * because the data is an older copy
 * (docs/operate/recovery.md#recover-from-the-loss-of-a-quorum). */
#ifndef CORRAL_SERVER_MAINTENANCE_NEW_ENSEMBLE_H
#define CORRAL_SERVER_MAINTENANCE_NEW_ENSEMBLE_H

#include <stdbool.h>

#include "proto/zxid.h"

struct config;

struct new_ensemble_options {
    bool assume_yes;    /* do not ask for confirmation */
    bool keep_sessions; /* the operator knows that no write was lost */
    bool no_lock_wait;  /* the operator knows that no lock holder is running */
    zxid_t min_zxid;    /* new zxids must be greater than this; 0: unknown */
};

/* Prints which data may be lost and the state of the other servers, asks for
 * confirmation, and modifies the data. Returns the exit status, and reports
 * errors on standard error. An interrupted run can safely be repeated. */
int new_ensemble_run(const struct config *config,
                     const struct new_ensemble_options *options);

#endif
