/* Reads the fences of an ensemble (docs/tenants.md), and adds up whom they have
 * refused at each server. Used by corral, too.
 *
 * The client has no chroot, and the list belongs to its thread until the
 * callback. */
#ifndef CORRAL_CLIENT_LIB_ADMIN_FENCE_LIST_H
#define CORRAL_CLIENT_LIB_ADMIN_FENCE_LIST_H

#include "client-lib/admin/reports.h"
#include "proto/fence.h"

#define FENCES_QUERY "fences" /* of ZK_OP_LOAD */

struct refused_client {
    char *name; /* "digest:bob", "ip:10.0.0.7" */
    int64_t requests;
};

struct listed_fence {
    char *path;
    enum fence_kind kind;
    struct corral_result *node; /* its ACL and stat */
    /* By fence_list_count(). The client with most requests is the first. */
    int64_t refused;
    struct refused_client *clients;
    size_t clients_count, clients_capacity;
};

enum fences_parent {
    FENCES_PARENT_NONE,
    FENCES_PARENT_OURS,
    FENCES_PARENT_FOREIGN /* somebody made it before there were fences */
};

struct fence_list {
    struct listed_fence *items; /* by path; a fence before its trial */
    size_t count;
    enum fences_parent parent;
    size_t children; /* of the parent, listed or not */
};

/* Is the fenced path above, at or below the other one? */
bool fence_concerns(struct slice fenced, struct slice path);
/* Reads the fences above, at and below path into a zeroed list, which is to be
 * finished in any case. NO_AUTH: the client is not the super user.
 * UNIMPLEMENTED: the tree has fences, but the server does not enforce them. */
int fence_list_read(struct corral *client, const char *path,
                    struct fence_list *list, corral_done_fn *done, void *arg);
int fence_list_read_wait(struct corral *client, const char *path,
                         struct fence_list *list);
void fence_list_finish(struct fence_list *list);
/* NULL: there is none. */
struct listed_fence *fence_list_find(const struct fence_list *list,
                                     const char *path, enum fence_kind kind);
/* Adds the reports of all servers to FENCES_QUERY. */
void fence_list_count(struct fence_list *list, struct reports *reports);

/* A newer release has made it: it lets only the super user pass. */
bool listed_fence_is_closed(const struct listed_fence *fence);
/* Adds all fields but the path to an object. */
void listed_fence_json(const struct listed_fence *fence, bool counted,
                       struct json *json);

#endif
