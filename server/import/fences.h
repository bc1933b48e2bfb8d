/* Lists the subtrees that lose their protection when data with subtree ACLs
 * (fences) is moved to ZooKeeper, which does not enforce them. */
#ifndef CORRAL_SERVER_IMPORT_FENCES_H
#define CORRAL_SERVER_IMPORT_FENCES_H

#include <stdio.h>

struct tree;

/* Prints a warning that lists the subtrees that will be unprotected. Prints
 * nothing if the tree has no enforced subtree ACLs. */
void import_warn_subtree_acls(const struct tree *tree, FILE *out);

#endif
