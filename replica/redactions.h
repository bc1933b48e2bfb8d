/* Reads the redactions that are stored in the tree (proto/redaction.h). These
 * functions may be called only while replica_applied() is not 0. */
#ifndef CORRAL_REPLICA_REDACTIONS_H
#define CORRAL_REPLICA_REDACTIONS_H

#include "proto/redaction.h"

struct replica;

/* Returns a value that changes whenever the list of redactions changes. */
zxid_t replica_redactions_version(const struct replica *replica);
/* Returns a copy of the list, which is allocated in the arena. */
struct redaction_list replica_redactions(const struct replica *replica,
                                         struct arena *arena);

#endif
