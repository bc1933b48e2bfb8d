/* Warns before fenced data go to a server that has no fences. */
#ifndef CORRAL_SERVER_IMPORT_FENCES_H
#define CORRAL_SERVER_IMPORT_FENCES_H

#include "server/import/import.h"

struct tree;

/* Prints that the tree's fenced subtrees are open in the server that is named,
 * as "ZooKeeper". Nothing if there are none. */
void import_print_fences(const struct tree *tree, const char *server);
/* The same for the data of a stopped server. Nothing if they cannot be read. */
void import_print_fences_of(const struct import_place *place,
                            const char *server);

#endif
