/* Lists the subtree ACLs (fences) of an ensemble, and adds up the requests that
 * each fence has denied on all servers. See docs/operate/multi-tenancy.md. Used
 * by the CLI and the HTTP gateway.
 *
 * The client must not have a chroot. The list belongs to the client's thread
 * until the callback runs. */
#ifndef CORRAL_ADMIN_FENCE_LIST_H
#define CORRAL_ADMIN_FENCE_LIST_H

#include "admin/reports.h"
#include "proto/fence.h"

/* The query string of a ZK_OP_LOAD request that asks a server how many requests
 * each subtree ACL (fence) has denied. */
#define FENCES_QUERY "fences"

struct refused_client {
    /* the client's identity, such as "digest:bob" or "ip:10.0.0.7" */
    char *name;
    int64_t requests;
};

struct listed_fence {
    char *path;
    enum fence_kind kind;
    struct corral_result *node; /* the ACL and stat of the fence's znode */
    /* The denied requests, set by fence_list_add_denials(). Clients are sorted
     * by their number of denied requests, highest first. */
    int64_t refused;
    struct refused_client *clients;
    size_t clients_count, clients_capacity;
};

enum fences_parent {
    FENCES_PARENT_NONE,
    FENCES_PARENT_OURS,
    /* /zookeeper/fences is an ordinary application znode, created before Corral
     * reserved that path for subtree ACLs. */
    FENCES_PARENT_FOREIGN
};

struct fence_list {
    /* sorted by path, with an enforced fence before a dry-run fence */
    struct listed_fence *items;
    size_t count;
    enum fences_parent parent;
    /* the number of children of /zookeeper/fences, including those not in
     * items */
    size_t children;
};

/* Returns true if fenced is path itself, an ancestor of path or a descendant of
 * path. */
bool fence_overlaps_path(struct slice fenced, struct slice path);
/* Reads the fences on path, its ancestors and its descendants into list, which
 * must be zeroed. The caller must call fence_list_deinit() even after an error.
 *
 * Fails with CORRAL_NO_AUTH if the client is not the superuser, and with
 * CORRAL_UNIMPLEMENTED if fences exist but the server does not enforce them. */
int fence_list_read(struct corral *client, const char *path,
                    struct fence_list *list, corral_done_fn *done, void *arg);
int fence_list_read_wait(struct corral *client, const char *path,
                         struct fence_list *list);
/* Completes with CORRAL_NO_NODE if the ensemble has no fences. Unlike the other
 * functions, this function also works for a client with a chroot. */
int fence_list_probe(struct corral *client, corral_done_fn *done, void *arg);
/* Stores the distance from an existing znode up to its innermost enforced
 * subtree ACL, or -1 if there is none or the request fails. Any client that may
 * read the znode can ask. Returns the client's result code. */
int fence_levels_read_wait(struct corral *client, const char *path,
                           int *levels);
void fence_list_deinit(struct fence_list *list);
/* Returns the fence with the given path and kind, or NULL if there is none. */
struct listed_fence *fence_list_find(const struct fence_list *list,
                                     const char *path, enum fence_kind kind);
/* Adds the counts of denied requests from the servers' replies to FENCES_QUERY
 * to the list. */
void fence_list_add_denials(struct fence_list *list, struct reports *reports);

/* Returns true if the fence has a format from a newer release, which this
 * release cannot interpret. Such a fence denies access to everyone except the
 * superuser. */
bool listed_fence_denies_all(const struct listed_fence *fence);
/* Writes all fields of the fence except its path to the current JSON object.
 * The denied requests are included only if counted is true. */
void listed_fence_write_json(const struct listed_fence *fence, bool counted,
                             struct json *json);

#endif
