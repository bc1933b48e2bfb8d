/* Many requests at once, with a limit on unanswered ones. The main thread
 * sends, callbacks count the answers. Walks over a subtree and changes of many
 * nodes use it. */
#ifndef CORRAL_TOOLS_CORRAL_PIPELINE_H
#define CORRAL_TOOLS_CORRAL_PIPELINE_H

#include "client-lib/admin/walk.h"
#include "tools/corral/output.h"

#define CLI_PIPE_WINDOW 2000 /* the maximum number of outstanding requests */

struct cli_pipe {
    struct cli *cli;
    const char *what; /* "delete", for errors and progress */
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    size_t outstanding, bytes; /* under the mutex, as all below */
    uint64_t done, total;      /* total 0: not known */
    uint64_t failed;
    uint64_t lost; /* of those: without an answer, and so perhaps done */
    bool reads;    /* nothing is changed */
    int code;      /* of the first failure */
    char *path;    /* path of that failure */
    char reason[REASON_SIZE];
    bool stop; /* send no more: the rest would fail, too */
    struct cli_progress progress;
};

/* Takes over signals: Ctrl-C stops the sending. */
void cli_pipe_init(struct cli_pipe *pipe, struct cli *cli, const char *what);
/* Waits until a request of this size fits, and counts it as sent. False: send
 * no more. */
bool cli_pipe_send(struct cli_pipe *pipe, size_t bytes);
/* A request was answered. A failure that all others would have, too, stops the
 * pipe. Any thread. */
void cli_pipe_answered(struct cli_pipe *pipe, int code, const char *path,
                       size_t bytes);
/* Records the outcome of one part of a request that remains outstanding.
 * Returns false if the caller must stop. May be called from any thread. */
bool cli_pipe_record(struct cli_pipe *pipe, int code, const char *path);
/* Waits for all answers, reports a failure, frees the pipe. Gives the exit
 * status. */
int cli_pipe_finish(struct cli_pipe *pipe);

/* Describes a traversal. visit runs on the client's thread. */
struct cli_walk {
    const char *path;
    const char *what; /* names the operation in errors and progress */
    enum walk_reads reads;
    bool without_system; /* skips /zookeeper */
    void (*visit)(void *arg, const struct walk_node *node);
    void *arg;
};
/* Skips nodes that are deleted meanwhile. Gives the exit status. */
int cli_walk(struct cli *cli, struct corral *client,
             const struct cli_walk *walk);

/* All paths of a walk. */
struct cli_paths {
    char **items;
    size_t count, capacity;
};
int cli_paths_below(struct cli *cli, struct corral *client, const char *path,
                    struct cli_paths *paths);
/* Copies the text, with room for a slash behind it. */
void cli_paths_add(struct cli_paths *paths, struct slice text);
void cli_paths_finish(struct cli_paths *paths);

/* Changes a node and all below it, from the end: children come before their
 * parents. */
struct cli_change {
    const char *what, *done;           /* "deleteall", "deleted" */
    const struct corral_acl_list *acl; /* to set; NULL: deletes them */
};
int cli_change_below(struct cli *cli, struct corral *client, const char *path,
                     const struct cli_change *how);

#endif
