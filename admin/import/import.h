/* Creates znodes from an export file, and copies and moves subtrees. The CLI
 * and the HTTP gateway share this code.
 *
 * The functions block, so the client must have its own thread. They report
 * every error to the task and return its code, which is CORRAL_BAD_ARGUMENTS
 * for invalid input and CORRAL_INTERRUPTED after a cancellation. */
#ifndef CORRAL_ADMIN_IMPORT_IMPORT_H
#define CORRAL_ADMIN_IMPORT_IMPORT_H

#include <stdio.h>

#include "admin/task.h"
#include "base/json.h"

/* Describes how to reach the ensemble, and what an operation may use. */
struct import_access {
    /* Stores a connected client, or reports an error. An import connects only
     * after it has validated the file. Subtree ACLs require a client without a
     * chroot. If the callback stores NULL for that client, the import behaves
     * as for a user who is not the superuser. */
    int (*connect)(void *arg, bool without_chroot, struct corral **client);
    void *arg;
    const char *chroot; /* "" if there is none */
    bool has_credentials;
    int timeout_ms; /* limits the wait for a reconnection */
    /* The approximate limit on the operation's memory, or 0 for no limit. It
     * includes the export of a copy, but not the file of an import. */
    size_t memory_max;
};

struct import_options {
    /* The new path of the exported root, or NULL to keep the paths. */
    const char *to;
    /* Instead of to: the existing znode that becomes the parent of the exported
     * root. If that root is "/", only its descendants are imported. */
    const char *under;
    bool skip, overwrite, no_acl, no_fences;
    /* Options that apply if advancing a parent's sequence counter would take
     * too long: renumber its sequential children, or keep their numbers. */
    bool renumber, keep_numbers;
};

struct copy_options {
    const char *from, *to;
    /* Unless names_count is 0, only these children of from are copied, and they
     * become children of to. */
    char *const *names;
    size_t names_count;
    bool move;
};

/* What an operation has done, even if it failed. The struct must be zeroed, and
 * the caller must pass it to import_result_deinit(). */
struct import_result {
    char *path;     /* the destination of the exported root, or NULL */
    uint64_t total; /* the znodes to import, excluding ephemeral znodes */
    uint64_t created, skipped, overwritten, deleted, ephemerals;
    char *first_ephemeral; /* the path of a skipped ephemeral znode, or NULL */
    bool started;          /* The operation began to write znodes. */
    bool atomic;           /* All writes were sent in one transaction. */
    bool complete; /* All znodes and their counters are at the destination. */
    /* A write received no reply, so the counts above may be too low. */
    bool uncertain;
};

/* Validates the whole file and then imports it. The file must be seekable. */
int import_subtree(const struct task *task, const struct import_access *access,
                   const struct import_options *options, FILE *file,
                   struct import_result *result);
/* Reads a subtree and imports it at a path that does not exist yet. A move then
 * deletes the source znodes, and stops at a znode that has changed. */
int copy_subtree(const struct task *task, const struct import_access *access,
                 const struct copy_options *options,
                 struct import_result *result);
/* Writes the counts that the CLI and the HTTP API both report. */
void import_result_write_counts(const struct import_result *result,
                                struct json *json);
void import_result_deinit(struct import_result *result);

#endif
