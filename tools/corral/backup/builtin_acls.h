/* Keeps a restore from opening the built-in znodes to everyone. If the ensemble
 * restricts the ACL of "/", "/zookeeper" or "/zookeeper/quota", and the backup
 * grants ADMIN on that znode to everyone, the znode keeps its current ACL. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_BUILTIN_ACLS_H
#define CORRAL_TOOLS_CORRAL_BACKUP_BUILTIN_ACLS_H

#include "proto/record.h"
#include "tools/corral/cli.h"

enum { BUILTIN_ACLS_COUNT = 3 };

/* The records that a backup has for the built-in znodes, which are sent after
 * all other records. The struct must be zero-initialized. */
struct builtin_acls {
    struct buf records[BUILTIN_ACLS_COUNT];
};

/* Saves a copy of the record and returns true if the znode is built in. */
bool builtin_acls_take(struct builtin_acls *acls,
                       const struct znode_record *record);
/* Appends the records of the built-in znodes to out, with the ACLs that they
 * must have after the restore. Returns the exit status. */
int builtin_acls_append(struct cli *cli, struct corral *client,
                        const struct builtin_acls *acls, struct buf *out);
void builtin_acls_deinit(struct builtin_acls *acls);

#endif
