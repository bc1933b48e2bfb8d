/* Runs the pipelines of admin/pipeline.h with the progress line, messages and
 * signal handling of the CLI. */
#ifndef CORRAL_TOOLS_CORRAL_PIPELINE_H
#define CORRAL_TOOLS_CORRAL_PIPELINE_H

#include "admin/pipeline.h"
#include "client-lib/walk.h"
#include "tools/corral/output.h"

/* Returns a task that prints on stderr. Its pipelines intercept signals, so
 * that Ctrl-C stops further requests. */
struct task cli_task(struct cli *cli);
/* Returns the exit status for the result code of such a task. */
int cli_task_status(struct cli *cli, int code);

/* Describes a traversal. visit runs on the client's thread. */
struct cli_walk {
    const char *path;
    const char *what; /* names the operation in errors and progress */
    enum walk_reads reads;
    bool without_system; /* skips /zookeeper */
    bool without_keeper; /* skips /keeper */
    /* Ignores permission errors for which cli_is_superuser_znode() is true. */
    bool skips_superuser_znodes;
    void (*visit)(void *arg, const struct walk_node *node);
    void *arg;
};
/* Traverses a subtree, skipping znodes that are deleted concurrently. Returns
 * the exit status. */
int cli_walk(struct cli *cli, struct corral *client,
             const struct cli_walk *walk);

/* Returns true if a listing of top has reached a znode that Corral creates for
 * subtree ACLs or redactions. Only the superuser can read these znodes, so the
 * listing must not fail because of them. */
bool cli_is_superuser_znode(const struct cli *cli, const char *top,
                            const char *path);

/* A growable list of owned strings, such as the paths in a subtree. */
struct cli_paths {
    char **items;
    size_t count, capacity;
};
int cli_collect_subtree_paths(struct cli *cli, struct corral *client,
                              const char *path, struct cli_paths *paths);
/* Appends a copy of text, allocated with one spare byte for a trailing
 * slash. */
void cli_paths_add(struct cli_paths *paths, struct slice text);
void cli_paths_deinit(struct cli_paths *paths);

/* Sets the ACL of every znode in a subtree, children before their parents.
 * Returns the exit status. */
int cli_set_subtree_acl(struct cli *cli, struct corral *client,
                        const char *path, const struct corral_acl_list *acl);

#endif
