/* Implements corral_members(), which lists a group's members once without
 * watching them. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "client-lib/recipes/gather.h"
#include "client-lib/recipes/retry.h"
#include "client-lib/wait.h"

struct member_listing {
    struct path_call call;
    corral_done_fn *done;
    void *arg;
};

static int compare_paths(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void on_children_listed(void *arg, const struct corral_result *result)
{
    struct member_listing *listing = arg;

    if (result->code == CORRAL_OK || result->code == CORRAL_NO_NODE) {
        char **paths = MEM_ARRAY(char *, result->names_count + 1);

        for (size_t i = 0; i < result->names_count; i++) {
            paths[i] = recipe_join_path(listing->call.path, result->names[i]);
        }
        qsort(paths, result->names_count, sizeof(char *), compare_paths);
        gather_node_data(listing->call.client, paths, result->names_count,
                         listing->done, listing->arg);
    } else {
        listing->done(listing->arg, result);
    }
    mem_free(listing);
}

int corral_members(struct corral *client, const char *path,
                   corral_done_fn *done, void *arg)
{
    struct member_listing listing = {
        {client, path, RECIPE_CHILDREN}, done, arg};

    if (done == NULL) {
        return reason_null_argument("done");
    }
    return path_call_start(&listing.call, sizeof(listing), path_call_send_read,
                           on_children_listed);
}

int corral_members_wait(struct corral *client, const char *path,
                        struct corral_result **result)
{
    WAIT_FOR(result, corral_members(client, path, waiter_complete_with_result,
                                    waiting));
}
