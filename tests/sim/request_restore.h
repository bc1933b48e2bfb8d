/* Generates restoreZnode requests for request_gen.c. */
#ifndef CORRAL_TESTS_SIM_REQUEST_RESTORE_H
#define CORRAL_TESTS_SIM_REQUEST_RESTORE_H

#include "tests/sim/request_gen.h"

/* Fills in a restoreZnode, which is sometimes invalid. */
void gen_restore_znode(struct request_gen *gen, struct client_request *request);
/* Fills a multi with restoreZnode operations, and with ordinary operations that
 * depend on the restored ACLs and counters. */
void gen_restore_plan(struct request_gen *gen, struct client_request *parts,
                      size_t count);

#endif
