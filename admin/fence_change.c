/* Changes the subtree ACL (fence) of a path. The current fence is read first,
 * and is then replaced in a single multi so that the path is never unprotected.
 * The parent znode /zookeeper/fences is created with the first fence and
 * deleted with the last. */
#include "admin/fence_change.h"

#include <string.h>

#include "admin/password.h"
#include "base/mem.h"
#include "client-lib/wait.h"
#include "proto/path.h"

enum {
    /* The maximum number of operations in the multi: deleting the enforced and
     * the dry-run fence, and then either creating the new fence or deleting the
     * empty parent znode. */
    OPS_MAX = 3,
    /* the maximum number of attempts if other clients change fences
     * concurrently */
    TRIES = 5
};

/* The state of a fence_change() call in progress. */
struct fence_update {
    struct corral *client;
    struct fence_change *change;
    struct fence_list list;
    char *nodes[FENCE_KINDS];
    int tries;
    corral_done_fn *done;
    void *arg;
};

static const char without_fences[] =
    "a server does not support subtree ACLs because it runs ZooKeeper or an "
    "older Corral release ('corral status' shows the versions)";

const char *fence_validate_path(const char *path)
{
    struct slice text = slice_from_text(path);

    if (fence_path_is_valid(text)) {
        return NULL;
    }
    if (!path_is_valid(text)) {
        return "invalid path";
    }
    return text.len > FENCE_PATH_MAX
               ? "the path of a subtree ACL must be at most 1024 bytes (use an "
                 "ancestor znode)"
               : "/zookeeper is reserved and cannot have a subtree ACL";
}

const char *fence_list_explain_error(int code)
{
    switch (code) {
        case CORRAL_NO_AUTH:
            return "only a superuser can list or change subtree ACLs "
                   "(authenticate with the credentials in operator.auth in a "
                   "server's dataDir, or run 'corral --operator' as the "
                   "server's user)";
        case CORRAL_UNIMPLEMENTED:
            return "subtree ACLs exist, but this server does not enforce them "
                   "because it runs ZooKeeper or an older Corral release (see "
                   "'corral status')";
        default:
            return NULL;
    }
}

static void free_update(struct fence_update *update)
{
    fence_list_deinit(&update->list);
    mem_free(update->nodes[FENCE_ENFORCED]);
    mem_free(update->nodes[FENCE_TRIAL]);
    mem_free(update);
}

/* Reports the result to the caller and frees the operation. */
static void complete_update(struct fence_update *update, int code,
                            const char *why)
{
    update->change->why = why;
    update->done(update->arg, &(struct corral_result){.code = code});
    free_update(update);
}

/* Returns an error message for a rejected ACL. The cause is a guess, because
 * the server does not report which entry it rejected. */
static const char *explain_invalid_acl(const struct corral_acl_list *acl)
{
    const char *problem = "invalid ACL scheme or ID: expected world:anyone, "
                          "digest:USER:PASSWORD, sasl:NAME, x509:CN=NAME or "
                          "ip:ADDRESS[/BITS] (host names are not allowed)";

    for (size_t i = 0; i < acl->count; i++) {
        const struct corral_acl *entry = &acl->items[i];
        bool is_x509 = strcmp(entry->scheme, "x509") == 0;

        if (is_x509 && strpbrk(entry->id, "=:") == NULL) {
            return "invalid ACL scheme or ID: an x509 entry needs the "
                   "certificate's subject, as in x509:CN=NAME:cdrwa ('corral "
                   "whoami' shows a client's subject)";
        }
        if (is_x509 || strcmp(entry->scheme, "sasl") == 0) {
            problem = "invalid ACL scheme or ID (x509 requires TLS and sasl "
                      "requires SASL to be configured in zoo.cfg)";
        }
    }
    return problem;
}

/* Returns a static message that explains why the multi failed, or NULL. */
static const char *explain_multi_error(const struct fence_update *update,
                                       const struct corral_result *result)
{
    switch (result->code) {
        case CORRAL_INVALID_ACL:
            return update->list.parent == FENCES_PARENT_NONE &&
                           result->parts_count > 0 &&
                           result->parts[0].code == CORRAL_INVALID_ACL
                       ? without_fences
                       : explain_invalid_acl(&update->change->acl);
        case CORRAL_UNIMPLEMENTED:
            return "a server in the ensemble runs a release that does not "
                   "support subtree ACLs; upgrade it first ('corral status' "
                   "shows the versions)";
        case CORRAL_QUOTA_EXCEEDED:
            return "the limit of 4096 subtree ACLs (including dry runs) has "
                   "been reached, or a server's disk or memory is full (see "
                   "'corral status')";
        case CORRAL_CONNECTION_LOSS:
            return "connection lost; the change may or may not have been "
                   "applied (check with 'corral subtree-acl list')";
        default:
            return fence_list_explain_error(result->code);
    }
}

static void on_fences_read(void *arg, const struct corral_result *result);

static int read_fences(struct fence_update *update)
{
    fence_list_deinit(&update->list);
    update->tries++;
    return fence_list_read(update->client, update->change->path, &update->list,
                           on_fences_read, update);
}

static void on_fences_written(void *arg, const struct corral_result *result)
{
    struct fence_update *update = arg;
    int code = result->code;

    if (code != CORRAL_NO_NODE && code != CORRAL_NODE_EXISTS &&
        code != CORRAL_NOT_EMPTY) {
        complete_update(update, code, explain_multi_error(update, result));
    } else if (update->tries == TRIES) {
        complete_update(update, CORRAL_BAD_VERSION,
                        "another client is changing subtree ACLs at the same "
                        "time; try again");
    } else if ((code = read_fences(update)) != CORRAL_OK) {
        complete_update(update, code, NULL);
    }
}

static struct corral_op make_delete_op(const char *path)
{
    return (struct corral_op){
        .type = CORRAL_OP_DELETE, .path = path, .version = -1};
}

static struct corral_op make_create_op(const char *path,
                                       const struct corral_acl_list *acl)
{
    return (struct corral_op){
        .type = CORRAL_OP_CREATE, .path = path, .create.acl = acl};
}

/* Sends the multi that deletes the old fence znodes and creates the new one.
 * acl is the ACL of the new fence, or NULL if the change only removes
 * fences. */
static int write_fences(struct fence_update *update,
                        const struct corral_acl_list *acl)
{
    const struct fence_change *change = update->change;
    /* The casts are safe because these slices refer to NUL-terminated string
     * literals. */
    const struct corral_acl mark = {
        .perms = fence_parent_acl.perms,
        .scheme = (const char *)fence_parent_acl.id.scheme.ptr,
        .id = (const char *)fence_parent_acl.id.id.ptr};
    const struct corral_acl_list parent_acl = {.items = &mark, .count = 1};
    bool of_trial =
        change->action == FENCE_TRY || change->action == FENCE_REMOVE_TRIAL;
    struct corral_op ops[OPS_MAX];
    size_t count = 0;

    if (update->list.parent == FENCES_PARENT_NONE) {
        ops[count++] = make_create_op(FENCES_PATH, &parent_acl);
    } else {
        if (change->had[FENCE_TRIAL]) {
            ops[count++] = make_delete_op(update->nodes[FENCE_TRIAL]);
        }
        if (change->had[FENCE_ENFORCED] && !of_trial) {
            ops[count++] = make_delete_op(update->nodes[FENCE_ENFORCED]);
        }
    }
    if (acl != NULL) {
        ops[count++] = make_create_op(
            update->nodes[of_trial ? FENCE_TRIAL : FENCE_ENFORCED], acl);
    } else if (count == update->list.children) {
        ops[count++] = make_delete_op(FENCES_PATH);
    }
    return corral_multi(update->client, ops, count, on_fences_written, update);
}

/* Returns an error message if the action requires an existing fence or dry-run
 * fence that the path does not have. Otherwise, returns NULL. */
static const char *check_fence_exists(const struct fence_change *change)
{
    if (change->had[FENCE_TRIAL]) {
        return NULL;
    }
    switch (change->action) {
        case FENCE_ENFORCE:
            return "no ACL was specified, and this path has no dry-run subtree "
                   "ACL to enforce (specify an ACL)";
        case FENCE_REMOVE_TRIAL:
            return "no dry-run subtree ACL at this path";
        case FENCE_REMOVE:
            return change->had[FENCE_ENFORCED] ? NULL
                                               : "no subtree ACL at this path";
        default:
            return NULL;
    }
}

static void on_fences_read(void *arg, const struct corral_result *result)
{
    struct fence_update *update = arg;
    struct fence_change *change = update->change;
    const struct listed_fence *trial =
        fence_list_find(&update->list, change->path, FENCE_TRIAL);
    struct corral_acl_list acl = change->acl;
    int code = result->code;

    change->had[FENCE_TRIAL] = trial != NULL;
    change->had[FENCE_ENFORCED] =
        fence_list_find(&update->list, change->path, FENCE_ENFORCED) != NULL;
    if (code != CORRAL_OK) {
        complete_update(update, code, fence_list_explain_error(code));
        return;
    }
    if (update->list.parent == FENCES_PARENT_FOREIGN) {
        complete_update(
            update, CORRAL_NODE_EXISTS,
            "the znode " FENCES_PATH
            " already exists and is used for another purpose; save its "
            "contents, then run: corral deleteall " FENCES_PATH);
        return;
    }
    if (check_fence_exists(change) != NULL) {
        complete_update(update, CORRAL_NO_NODE, check_fence_exists(change));
        return;
    }
    if (change->action == FENCE_ENFORCE && trial != NULL) {
        acl = (struct corral_acl_list){.items = trial->node->acl,
                                       .count = trial->node->acl_count};
    }
    code = write_fences(update, acl.count > 0 ? &acl : NULL);
    if (code != CORRAL_OK) {
        complete_update(update, code, NULL);
    }
}

int fence_change(struct corral *client, struct fence_change *change,
                 corral_done_fn *done, void *arg)
{
    struct fence_update *update;
    struct arena *arena;
    int code;

    for (size_t i = 0; i < change->acl.count; i++) {
        /* An empty password usually comes from an unset variable in a
         * script. */
        if (password_is_empty(&change->acl.items[i])) {
            change->why = "the digest password must not be empty, because any "
                          "client could then access the subtree";
            return CORRAL_INVALID_ACL;
        }
    }
    update = MEM_NEW(struct fence_update);
    arena = arena_create(4096);
    *update = (struct fence_update){
        .client = client, .change = change, .done = done, .arg = arg};
    for (int kind = 0; kind < FENCE_KINDS; kind++) {
        struct slice node = fence_node_path(slice_from_text(change->path),
                                            (enum fence_kind)kind, arena);

        update->nodes[kind] =
            text_printf("%.*s", (int)node.len, (const char *)node.ptr);
    }
    arena_destroy(arena);
    code = read_fences(update);
    if (code != CORRAL_OK) {
        free_update(update);
    }
    return code;
}

int fence_change_wait(struct corral *client, struct fence_change *change)
{
    WAIT_FOR(NULL, fence_change(client, change, waiter_complete_with_result,
                                waiting));
}
