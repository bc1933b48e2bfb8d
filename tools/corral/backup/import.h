/* The state of an import. import.c reads the file, import_nodes.c creates the
 * nodes, and import_parents.c completes their parents when all children
 * exist. */
#ifndef CORRAL_TOOLS_CORRAL_BACKUP_IMPORT_H
#define CORRAL_TOOLS_CORRAL_BACKUP_IMPORT_H

#include "tools/corral/backup/export_format.h"
#include "tools/corral/backup/parents.h"
#include "tools/corral/pipeline.h"

/* A node whose requests are under way. Owns its line. */
struct import_node {
    struct import *import;
    struct import_node *next;
    struct copy_node line;
    char *path;
    size_t bytes;
    int32_t version;                   /* of the node to overwrite; -1: any */
    const struct corral_acl_list *acl; /* the ACL to create it with */
    bool acl_last; /* the line's ACL is set after the children exist */
};

struct import {
    struct cli *cli;
    struct corral *client;
    const char *to; /* NULL: the path in the file */
    bool skip, overwrite, no_acl;
    bool renumber, keep_numbers;      /* when counters are too far apart */
    char *root;                       /* the exported path */
    bool headless;                    /* the file has no first line */
    bool ended;                       /* the last line was read */
    uint64_t line, nodes, ephemerals; /* lines and nodes read */
    uint64_t created, skipped, overwritten; /* counted on the client's thread */
    char *made; /* the last path whose parents were created */
    struct copy_parents parents;
    bool parents_checked;
    struct import_acls *acls;
    struct import_node
        *late; /* created, ACL still to be set; under the pipe's mutex */
    struct cli_pipe pipe;
};

/* Takes line and requests its node. Any status but CLI_OK ends the reading. The
 * pipe reports a failure that it has seen. */
int import_node_make(struct import *import, struct copy_node *line);
void import_node_free(struct import_node *node);
/* The path that a path of the file gets. Gives. */
char *import_path(const struct import *import, const char *path);

/* Checks, before anything is changed, how many creates the parents' counters
 * need. CLI_USAGE: too many. */
int import_check_parents(struct import *import);
/* The ACL to create a node with: its own or, if that would keep us from
 * creating its children, one for us only; then acl_last is set. NULL: reported,
 * see *status. */
const struct corral_acl_list *import_acl(struct import *import,
                                         struct import_node *node, int *status);
/* After all nodes exist: brings their counters to the old values and sets the
 * ACLs that had to wait. status: the result so far. */
int import_finish_parents(struct import *import, int status);

#endif
