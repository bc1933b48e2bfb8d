/* The state of an import. import.c reads the file, import_nodes.c creates the
 * nodes, and import_parents.c completes their parents when all children
 * exist. Before that, import_servers.c finds out what the servers support, and
 * import_fences.c sets the subtree ACLs. import_atomic.c replaces the pipelined
 * requests of a small import with one transaction, and import_batch.c combines
 * those of a large import into multis. */
#ifndef CORRAL_ADMIN_IMPORT_IMPORT_INTERNAL_H
#define CORRAL_ADMIN_IMPORT_IMPORT_INTERNAL_H

#include "admin/import/export_format.h"
#include "admin/import/import.h"
#include "admin/import/move.h"
#include "admin/import/parents.h"
#include "admin/path_text.h"
#include "admin/pipeline.h"
#include "base/mem.h"
#include "client-lib/recipes/batch_window.h"

#define IMPORT_TEMP_NAME "corral-import" /* Name of temporary znodes. */
/* The memory that an allocated string and a pointer to it need, in addition to
 * the text. */
#define IMPORT_STRING_BYTES 32
#define IMPORT_COPY_TOO_LARGE                                              \
    "the subtree is too large to hold in memory (use 'corral export' and " \
    "'corral import' instead)"

/* A znode whose requests are in flight. It owns its parsed line. */
struct import_node {
    struct import *import;
    struct import_node *next;
    struct export_line line;
    char *path;
    size_t bytes;
    int32_t version; /* Expected version when overwriting, or -1 for any. */
    const struct corral_acl_list *acl; /* ACL to use in the create request. */
    /* True if the ACL from the file is set only after the children exist. */
    bool acl_last;
    /* True if a failed request may have left the znode with a temporary ACL. */
    bool may_keep_temporary_acl;
    int flags; /* ZK_ZNODE_UNFINISHED for a parent, and otherwise 0. */
    /* The znode's previous ACL and the result of writing the data. Both are
     * used while the znode is being overwritten. */
    struct corral_result *old_acl;
    int write_code;
};

/* Consecutive znodes, which are linked through their field `next`. */
struct import_batch {
    struct import_node *first, *last;
    size_t count;
    size_t bytes, memory; /* the estimated sizes of the creates and the nodes */
};

struct import_batches {
    struct import_batch unsent;
    struct batch_window window_copy; /* can be read without the mutex */
    bool awaits_replies;             /* a multi may be outstanding */
    bool disabled;                   /* a multi has been rejected */
    char *last_path;                 /* the last znode of the last multi */
    /* The znodes of the rejected multis, in the order of the file. While multis
     * are outstanding, the pipeline's mutex protects these fields. */
    struct import_batch rejected;
    /* The number of rejected znodes up to and including the failed create. */
    size_t until_failure;
    struct batch_window window;
};

struct import {
    const struct task *task;
    const struct import_access *access;
    struct import_options options;
    struct import_result *result; /* also updated on the client's thread */
    const char *what;             /* "import", "copy" or "move" */
    struct corral *client;
    /* True if the destinations must not exist, and their parents must exist. */
    bool only_new;
    /* True if the root is not imported, and its children are the top znodes. */
    bool without_root;
    /* True if the file has just been read from the destination's ensemble. */
    bool is_copy;
    struct move *move; /* the source znodes of a move, or NULL */
    /* The paths in the file of the imported subtrees' roots. */
    char **tops;
    size_t tops_count, tops_capacity;
    /* The estimated sizes of the requests that create the znodes, and of the
     * znodes' parsed lines. */
    size_t bytes, lines_memory;
    /* The estimated memory that the import keeps, apart from its parents. */
    size_t memory;
    /* True if the import uses restoreZnode. Otherwise, the import uses
     * temporary ACLs and temporary children. */
    bool restores;
    /* True if the servers cannot create the type, which becomes persistent. */
    bool lacks_containers, lacks_ttls;
    char *root;           /* Root path of the exported subtree. */
    bool headless;        /* True if the file has no header line. */
    bool ended;           /* True once the trailer line has been read. */
    uint64_t line, nodes; /* Numbers of lines and znodes read so far. */
    /* What the first pass has found: the numbers of container and TTL znodes,
     * whether any znode has an ACL, and whether any znode is imported into
     * /zookeeper. */
    uint64_t containers, ttls;
    bool has_acls, has_system_znodes;
    char *made; /* Last path whose ancestors were created. */
    /* The lines of the subtree ACLs in the file. */
    struct export_line *fences;
    size_t fences_count, fences_capacity;
    struct fence_plan *fence_plan; /* NULL until import_set_fences() */
    struct import_transaction
        *transaction; /* NULL unless the import is atomic */
    struct import_parents parents;
    bool parents_checked;
    struct import_acls *acls;
    /* An ACL that allows only this client, or an empty list if none is known.
     * Set by import_build_client_only_acl(). */
    struct corral_acl_list client_only;
    /* List of znodes whose ACL must still be set, or whose temporary ACL must
     * be reported. Protected by the pipeline's mutex. */
    struct import_node *late;
    struct import_batches batches;
    struct pipeline pipe;
};

/* Returns the option with which an interrupted import must be run again. */
static inline const char *import_retry_option(const struct import *import)
{
    return import->options.overwrite ? "--overwrite" : "--skip-existing";
}

/* Returns true if a request with this result may have been applied. */
static inline bool import_may_be_applied(int code)
{
    return code == CORRAL_OK || code == CORRAL_CONNECTION_LOSS ||
           code == CORRAL_SESSION_EXPIRED || code == CORRAL_OPERATION_TIMEOUT;
}

/* Returns an ordinary create, which ignores the flags and the counter. */
static inline struct restore_op
import_ordinary_create(const struct restore_znode *znode)
{
    return (struct restore_op){.op = {.type = CORRAL_OP_CREATE,
                                      .path = znode->path,
                                      .data = znode->data,
                                      .len = znode->len,
                                      .create = znode->create}};
}

/* Returns the path with the chroot. The caller must free the result. */
static inline char *import_prepend_chroot(const struct import *import,
                                          const char *path)
{
    const char *chroot = import->access->chroot;

    return path_text_rebase(path, "/", chroot[0] == '\0' ? "/" : chroot);
}

/* Runs an import. The caller sets the fields from task to move, except client,
 * and may set memory. */
int import_execute(struct import *import, FILE *file);

/* Returns true if the memory limit allows this many more bytes. */
bool import_has_memory(const struct import *import, size_t bytes);
/* Reports an error unless import_has_memory(). Returns a result code. */
int import_check_memory(const struct import *import, size_t bytes);
/* Initializes a pipeline whose requests stay within the memory limit. */
void import_init_pipeline(const struct import *import, struct pipeline *pipe,
                          const char *what);

/* Finds out whether the servers support restoreZnode and the znode types in the
 * file, and warns about the types that they lack. Changes nothing. Returns a
 * result code. */
int import_check_servers(struct import *import);

/* Sets the subtree ACLs that the imported znodes need. Call this function
 * before any znode is written. Nothing is changed if the client may not set
 * subtree ACLs or if the subtree ACLs conflict. Returns a result code. */
int import_set_fences(struct import *import);
/* Frees import->fence_plan. If undo is true, first removes the subtree ACLs
 * that the import has set. */
void import_finish_fences(struct import *import, bool undo);

/* Starts an atomic import, and returns false if the import is too large. */
bool import_begin_transaction(struct import *import);
/* Adds the create of a znode to the transaction, taking ownership of line. */
void import_add_to_transaction(struct import *import, struct export_line *line);
/* Sends the transaction if status is CORRAL_OK, and frees it. Returns the
 * updated status. */
int import_end_transaction(struct import *import, int status);

/* Creates a znode now or with a later batch, taking ownership of line. The
 * caller must stop reading on any status other than CORRAL_OK. Failed requests
 * are reported by the pipeline. */
int import_create_node(struct import *import, struct export_line *line);
/* Sends all remaining znodes, so that later requests follow their creates.
 * Returns CORRAL_INTERRUPTED if the pipeline has stopped. */
int import_flush_batches(struct import *import);
/* Frees the znodes that remain after the pipeline has stopped. */
void import_discard_batches(struct import *import);

/* Returns the restoreZnode operation that creates a znode. */
struct restore_znode import_prepare_restore(struct import_node *node);
/* Creates a znode with its own request, taking ownership of node. Returns false
 * if the pipeline has stopped. */
bool import_send_node(struct import_node *node);
/* Estimates the size of the operation that creates a znode at path. */
size_t import_create_size(const struct export_line *line, const char *path);
/* Returns the type and TTL with which the servers can create the znode. */
struct corral_create_options
import_create_options(const struct import *import,
                      const struct export_line *line);
void import_node_free(struct import_node *node);
/* Maps a path in the file to its destination path, applying --to and
 * --renumber. The caller must free the result. */
char *import_destination_path(const struct import *import, const char *path);

/* Returns true if two ACLs have the same entries in the same order. */
bool import_acls_equal(struct corral_acl_list a, struct corral_acl_list b);

/* Checks, before anything is changed, how many creates are needed to advance
 * the parents' sequence counters. Returns CORRAL_BAD_ARGUMENTS if a parent
 * needs too many. */
int import_check_parents(struct import *import);
/* Returns the value to which the import raises the counter of a parent, or 0.
 */
int64_t import_final_counter(const struct import *import,
                             const struct import_parent *parent);
/* Sets import->client_only, based on this client's credentials or on the
 * client's address as the server sees it. Returns false if neither is
 * available. */
bool import_build_client_only_acl(struct import *import);
/* Returns the ACL with which to create a znode. If restoreZnode is not used and
 * the znode's own ACL would prevent this client from creating its children,
 * returns a temporary ACL that allows only this client, and sets
 * node->acl_last. On failure, reports the error, sets *status and returns NULL.
 */
const struct corral_acl_list *
import_choose_acl(struct import *import, struct import_node *node, int *status);
/* Raises the parents' sequence counters to their exported values and gives the
 * parents their final ACLs. Call this function after import->pipe has been
 * drained. status is the result code so far, and the updated status is
 * returned. */
int import_complete_parents(struct import *import, int status);

#endif
