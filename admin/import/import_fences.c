/* Sets the subtree ACLs (fences) of an import, before any data is written.
 *
 * A subtree ACL at or below the exported root moves with the znodes that it
 * covers. A subtree ACL on an ancestor of that root is inherited, and is set
 * only if nothing equivalent protects the destination. */
#include <string.h>

#include "admin/export_json.h"
#include "admin/fence_change.h"
#include "admin/import/import_internal.h"
#include "base/mem.h"
#include "client-lib/lock_wait.h"
#include "proto/path.h"

/* A subtree ACL of the file. The paths include the chroot. */
struct planned_fence {
    const struct export_line *line;
    char *source, *target;
    bool inherited;
    bool added;   /* True once the import has set the subtree ACL. */
    bool needed;  /* True if the subtree ACL must be set at target. */
    bool present; /* True if target already has the subtree ACL. */
};

struct fence_plan {
    const struct import *import;
    /* The client without the chroot, or NULL if there is none. */
    struct corral *client;
    struct fence_list existing;
    struct planned_fence *items;
    size_t count, capacity;
    size_t memory; /* the estimated size of the items */
};

static int refuse(const struct fence_plan *plan, int code, const char *path,
                  const char *why)
{
    return task_cannot(plan->import->task, code,
                       plan->import->is_copy ? "copy the subtree ACL of"
                                             : "import the subtree ACL of",
                       path, why);
}

static int refuse_with_remedy(const struct fence_plan *plan, int code,
                              const char *path, const char *why)
{
    char *text = text_printf(
        "%s; to %s the znodes without subtree ACLs, use %s",
        why != NULL ? why : corral_code_text(code),
        plan->import->is_copy ? "copy" : "import",
        plan->import->is_copy
            ? "'corral export' and 'corral import --no-subtree-acls'"
            : "--no-subtree-acls");
    int status = refuse(plan, code, path, text);

    mem_free(text);
    return status;
}

/* Returns true if the destination already provides the protection of an
 * inherited subtree ACL. That is the case below the same ancestor, whose ACL
 * may have been changed since the export, and below any equal subtree ACL. */
static bool check_covered(const struct fence_plan *plan,
                          struct planned_fence *fence)
{
    bool same_ancestor = false;

    for (size_t i = 0; i < plan->existing.count; i++) {
        const struct export_fence other =
            export_fence_from_list(&plan->existing.items[i]);

        if (other.kind != FENCE_ENFORCED ||
            !path_text_is_within(fence->target, other.path)) {
            continue;
        }
        if (import_acls_equal(other.acl, fence->line->acl)) {
            fence->present = strcmp(other.path, fence->target) == 0;
            return true;
        }
        same_ancestor =
            same_ancestor ||
            (fence->inherited && strcmp(other.path, fence->source) == 0);
    }
    if (same_ancestor) {
        task_warn(plan->import->task,
                  "the subtree ACL at %.512s has changed since "
                  "the export; the current subtree ACL applies "
                  "to the imported znodes",
                  fence->source);
    }
    return same_ancestor;
}

static bool znode_exists(const struct fence_plan *plan, const char *path)
{
    return corral_exists_wait(plan->client, path, NULL, NULL) != CORRAL_NO_NODE;
}

/* Returns true if a subtree ACL at path would affect existing znodes. The root
 * always exists, so the root counts only if applications have created children
 * there. */
static bool is_in_use(const struct fence_plan *plan, const char *path)
{
    struct corral_result *result = NULL;
    bool in_use;

    if (strcmp(path, "/") != 0) {
        return znode_exists(plan, path);
    }
    in_use =
        corral_children_wait(plan->client, path, NULL, &result) != CORRAL_OK;
    for (size_t i = 0; !in_use && i < result->names_count; i++) {
        in_use = strcmp(result->names[i], "zookeeper") != 0;
    }
    corral_result_free(result);
    return in_use;
}

/* Decides whether a subtree ACL must be set, given what exists at the target
 * path. Returns a result code. */
static int check_target(const struct fence_plan *plan,
                        struct planned_fence *fence)
{
    const struct import *import = plan->import;
    const struct listed_fence *old =
        fence_list_find(&plan->existing, fence->target,
                        fence->line->trial ? FENCE_TRIAL : FENCE_ENFORCED);

    if (old != NULL &&
        import_acls_equal(export_fence_from_list(old).acl, fence->line->acl)) {
        return CORRAL_OK;
    }
    if (old != NULL && import->options.skip) {
        task_warn(import->task,
                  "keeping the existing subtree ACL at %.512s, "
                  "which differs from the exported subtree ACL",
                  fence->target);
        return CORRAL_OK;
    }
    /* Refuse even with --overwrite, because a weaker subtree ACL would expose
     * the existing znodes. */
    if (old != NULL) {
        return refuse(
            plan, CORRAL_NODE_EXISTS, fence->target,
            "the path has a different subtree ACL (use --skip-existing "
            "to keep it, or first change it with 'corral subtree-acl "
            "set')");
    }
    if (import->options.overwrite || !is_in_use(plan, fence->target)) {
        fence->needed = true;
        return CORRAL_OK;
    }
    /* The subtree ACL could lock the users out of the existing znodes, and
     * omitting it could expose the imported znodes. The user must decide. */
    if (!import->options.skip || !fence->line->trial) {
        return refuse(plan, CORRAL_NODE_EXISTS, fence->target,
                      "the znode already exists without the exported subtree "
                      "ACL (use --overwrite to apply the subtree ACL to all of "
                      "its descendants; or use --skip-existing, either after "
                      "'corral subtree-acl set' or with --no-subtree-acls)");
    }
    task_warn(import->task,
              "not setting the exported dry-run subtree "
              "ACL at %.512s, because the znode already "
              "exists (to set it, use 'corral subtree-acl dry-run')",
              fence->target);
    return CORRAL_OK;
}

/* Decides whether and where a subtree ACL must be set. Returns a result
 * code. */
static int plan_fence(const struct fence_plan *plan,
                      struct planned_fence *fence)
{
    /* An export records a subtree ACL above the export's chroot under the path
     * "/". */
    bool may_be_inherited =
        fence->inherited || strcmp(fence->line->fence, "/") == 0;

    if (fence->line->trial ? fence->inherited
                           : may_be_inherited && check_covered(plan, fence)) {
        return CORRAL_OK;
    }
    if (fence->inherited && path_text_is_within(fence->target, fence->source) &&
        !znode_exists(plan, fence->source)) {
        /* The import creates the ancestor, so no other znodes are affected. */
        mem_free(fence->target);
        fence->target = mem_copy_text(fence->source);
    }
    if (fence_validate_path(fence->target) != NULL) {
        return refuse_with_remedy(plan, CORRAL_BAD_ARGUMENTS, fence->target,
                                  fence_validate_path(fence->target));
    }
    for (const struct planned_fence *other = plan->items; other < fence;
         other++) {
        if (!(other->needed || other->present) ||
            other->line->trial != fence->line->trial ||
            strcmp(other->target, fence->target) != 0) {
            continue;
        }
        return import_acls_equal(other->line->acl, fence->line->acl)
                   ? CORRAL_OK
                   : refuse(plan, CORRAL_BAD_ARGUMENTS, other->source,
                            "several subtree ACLs protected the exported "
                            "znodes, but the destination can have only one "
                            "(first give an ancestor of the destination this "
                            "subtree ACL, with 'corral subtree-acl set')");
    }
    return check_target(plan, fence);
}

static int set_fence(const struct fence_plan *plan, struct planned_fence *fence)
{
    struct fence_change change = {.action = fence->line->trial ? FENCE_TRY
                                                               : FENCE_SET,
                                  .path = fence->target,
                                  .acl = fence->line->acl};
    int code = plan->client == NULL ? CORRAL_NO_AUTH
                                    : fence_change_wait(plan->client, &change);

    fence->added = code == CORRAL_OK;
    if (code != CORRAL_OK && !fence->line->trial) {
        return refuse_with_remedy(plan, code, fence->target, change.why);
    }
    /* A dry run protects nothing, so the import can do without it. */
    if (fence->added) {
        task_notice(plan->import->task, "%ssubtree ACL set: %.512s",
                    fence->line->trial ? "dry-run " : "", fence->target);
    } else {
        task_warn(plan->import->task,
                  "dry-run subtree ACL could not be set: %.512s",
                  fence->target);
    }
    return CORRAL_OK;
}

/* Sets either the enforced or the dry-run subtree ACLs. */
static int set_fences(const struct fence_plan *plan, bool trial)
{
    int status = CORRAL_OK;

    for (size_t i = 0; i < plan->count && status == CORRAL_OK; i++) {
        if (plan->items[i].needed && plan->items[i].line->trial == trial) {
            status = set_fence(plan, &plan->items[i]);
        }
    }
    return status;
}

/* Adds a line to the plan if it affects the subtree at top. Returns a result
 * code. */
static int add_fence(struct fence_plan *plan, const struct export_line *line,
                     const char *top)
{
    const struct import *import = plan->import;
    bool inherited = !path_text_is_within(line->fence, top);
    char *target;

    if (inherited && !path_text_is_within(top, line->fence)) {
        return CORRAL_OK;
    }
    target = import_destination_path(import, inherited ? top : line->fence);
    plan->items = mem_grow(plan->items, &plan->capacity, plan->count + 1,
                           sizeof(*plan->items));
    plan->items[plan->count++] = (struct planned_fence){
        .line = line,
        .source = import_prepend_chroot(import, line->fence),
        .target = import_prepend_chroot(import, target),
        .inherited = inherited};
    plan->memory += sizeof(*plan->items) + (size_t)2 * IMPORT_STRING_BYTES +
                    strlen(line->fence) + strlen(target);
    mem_free(target);
    return import_check_memory(import, plan->memory);
}

/* ---- Importing without permission to read the subtree ACLs ---- */

static void on_lock_wait_result(void *arg, const struct corral_result *result)
{
    const struct task *task = arg;

    if (lock_wait_is_reported(result)) {
        task_notice(task, "the import has to wait, because " LOCK_WAIT_REASON);
    }
}

/* The servers reveal the distance only for an existing znode, so an empty
 * ephemeral znode is briefly created if path is missing. */
static int probe_fence_levels(struct task task, struct corral *client,
                              const char *path)
{
    const struct corral_create_options options = {.kind = CORRAL_EPHEMERAL};
    int levels;

    if (fence_levels_read_wait(client, path, &levels) != CORRAL_NO_NODE) {
        return levels;
    }
    /* The sync completes after the query, whose callback uses task. */
    (void)lock_wait_query(client, on_lock_wait_result, &task);
    (void)corral_sync_wait(client, "/");
    if (corral_create_wait(client, path, "", 0, &options, NULL) != CORRAL_OK) {
        return levels;
    }
    (void)fence_levels_read_wait(client, path, &levels);
    return corral_delete_wait(client, path, 0) == CORRAL_OK ? levels : -1;
}

/* Returns the distance from path up to the innermost enforced subtree ACL, or
 * -1 if none is known. path includes the chroot. */
static int find_fence_levels(const struct fence_plan *plan, const char *path)
{
    const struct import *import = plan->import;
    char *visible;
    int levels;

    if (plan->client != NULL) {
        return probe_fence_levels(*import->task, plan->client, path);
    }
    if (!path_text_is_within(path, import->access->chroot)) {
        return -1;
    }
    visible = path_text_rebase(path, import->access->chroot, "/");
    levels = probe_fence_levels(*import->task, import->client, visible);
    mem_free(visible);
    return levels;
}

static size_t count_root_fences(const struct import *import)
{
    size_t count = 0;

    for (size_t i = 0; i < import->fences_count; i++) {
        const struct export_line *line = &import->fences[i];

        count += !line->trial && strcmp(line->fence, "/") == 0;
    }
    return count;
}

/* Returns true if the path of an exported subtree ACL still has a subtree ACL,
 * and the target is at or below that path. */
static bool still_covers_target(const struct fence_plan *plan,
                                const struct planned_fence *fence)
{
    /* The export may have been made with or without the current chroot. */
    const char *path = path_text_is_within(fence->target, fence->source)
                           ? fence->source
                           : fence->line->fence;
    int levels = path_text_is_within(fence->target, path)
                     ? find_fence_levels(plan, path)
                     : -1;

    if (levels < 0 || strcmp(fence->line->fence, "/") != 0) {
        return levels == 0;
    }
    /* "/" stands for every subtree ACL at or above the export's chroot. They
     * can all exist only if the innermost subtree ACL is deep enough. */
    return (size_t)levels + count_root_fences(plan->import) <=
           path_depth(slice_from_text(path)) + 1;
}

/* Returns true if the znodes return to their original path, and the subtree ACL
 * of their ancestor or a deeper one covers that path. Unlike
 * still_covers_target(), this needs no permission on the ancestor. */
static bool restores_below_fence(const struct fence_plan *plan,
                                 const struct planned_fence *fence)
{
    int levels = fence->inherited && plan->import->options.to == NULL
                     ? find_fence_levels(plan, fence->target)
                     : -1;

    return levels >= 0 &&
           (size_t)levels + path_depth(slice_from_text(fence->source)) <=
               path_depth(slice_from_text(fence->target));
}

/* ---- Subtree ACLs whose entries the exporting user could not read ---- */

static bool is_hidden(const struct planned_fence *fence)
{
    return fence->line->acl.count == 0;
}

/* Returns true if the target has its own subtree ACL, or is below the original
 * one. */
static bool is_listed_as_protected(const struct fence_plan *plan,
                                   const struct planned_fence *fence)
{
    bool may_be_above = strcmp(fence->line->fence, "/") == 0;

    for (size_t i = 0; i < plan->existing.count; i++) {
        const struct listed_fence *other = &plan->existing.items[i];

        if (other->kind == FENCE_ENFORCED &&
            path_text_is_within(fence->target, other->path) &&
            (strcmp(other->path, fence->target) == 0 ||
             strcmp(other->path, fence->source) == 0 ||
             (may_be_above &&
              path_text_is_within(fence->source, other->path)))) {
            return true;
        }
    }
    return false;
}

/* Refuses the import unless the destination is already protected. code is the
 * result of listing the subtree ACLs. Returns a result code. */
static int check_hidden_fence(const struct fence_plan *plan,
                              const struct planned_fence *fence, int code)
{
    /* A copy has just seen that the subtree ACL exists. */
    if (plan->import->is_copy &&
        path_text_is_within(fence->target, fence->source)) {
        return CORRAL_OK;
    }
    if (code != CORRAL_OK && code != CORRAL_NO_AUTH) {
        return refuse_with_remedy(plan, code, fence->source,
                                  fence_list_explain_error(code));
    }
    if (code == CORRAL_OK ? is_listed_as_protected(plan, fence)
                          : restores_below_fence(plan, fence) ||
                                still_covers_target(plan, fence) ||
                                find_fence_levels(plan, fence->target) == 0) {
        return CORRAL_OK;
    }
    return refuse_with_remedy(
        plan, CORRAL_NO_AUTH, fence->source,
        plan->import->is_copy
            ? "the znodes could become public, and only a superuser without a "
              "chroot can give the destination the same subtree ACL"
            : "the exporting user could not read subtree ACLs, so the "
              "destination must already have one (run 'corral subtree-acl set' "
              "as the "
              "superuser)");
}

/* ---- Running the plan ---- */

static int plan_and_set_fences(struct fence_plan *plan)
{
    int code = plan->client == NULL
                   ? CORRAL_NO_AUTH
                   : fence_list_read_wait(plan->client, "/", &plan->existing);
    int status = CORRAL_OK;

    for (size_t i = 0; i < plan->count && status == CORRAL_OK; i++) {
        struct planned_fence *fence = &plan->items[i];

        status = task_check_cancelled(plan->import->task, plan->import->what);
        if (status != CORRAL_OK) {
            break;
        }
        if (is_hidden(fence)) {
            status = check_hidden_fence(plan, fence, code);
        } else if (code == CORRAL_OK) {
            status = plan_fence(plan, fence);
        } else if (fence->line->trial) {
            fence->needed = !fence->inherited;
        } else if (code == CORRAL_NO_AUTH &&
                   (restores_below_fence(plan, fence) ||
                    still_covers_target(plan, fence))) {
            task_warn(plan->import->task,
                      "the exported znodes were protected by a "
                      "subtree ACL at %.512s; only the superuser "
                      "can check that the destination has the same "
                      "protection",
                      fence->line->fence);
        } else {
            status = refuse_with_remedy(
                plan, code, fence->source,
                plan->client == NULL
                    ? "subtree ACLs cannot be set through a chroot"
                    : fence_list_explain_error(code));
        }
    }
    /* Enforcing a subtree ACL stops the dry run at the same path. */
    status = status == CORRAL_OK ? set_fences(plan, false) : status;
    return status == CORRAL_OK ? set_fences(plan, true) : status;
}

int import_set_fences(struct import *import)
{
    struct fence_plan *plan = MEM_NEW(struct fence_plan);
    int status = CORRAL_OK;

    plan->import = import;
    import->fence_plan = plan;
    for (size_t i = 0; i < import->fences_count && status == CORRAL_OK; i++) {
        const struct export_line *line = &import->fences[i];

        if (!fence_overlaps_path(slice_from_text(line->fence),
                                 slice_from_text(import->root))) {
            return task_refuse(import->task, CORRAL_BAD_ARGUMENTS, line->fence,
                               "import: the file has a subtree ACL outside the "
                               "exported subtree");
        }
        status = task_check_cancelled(import->task, import->what);
        for (size_t k = 0; k < import->tops_count && status == CORRAL_OK; k++) {
            status = add_fence(plan, line, import->tops[k]);
        }
    }
    if (status != CORRAL_OK || plan->count == 0) {
        return status;
    }
    status = import->access->connect(import->access->arg, true, &plan->client);
    return status == CORRAL_OK ? plan_and_set_fences(plan) : status;
}

static void remove_fence(const struct fence_plan *plan,
                         const struct planned_fence *fence)
{
    struct fence_change change = {
        .action = fence->line->trial ? FENCE_REMOVE_TRIAL : FENCE_REMOVE,
        .path = fence->target};
    int code = fence_change_wait(plan->client, &change);

    /* Removing an enforced subtree ACL also removes the dry run at its path. */
    if (code != CORRAL_OK && code != CORRAL_NO_NODE) {
        task_warn(plan->import->task,
                  "an unused subtree ACL may remain at %.512s", fence->target);
    }
}

void import_finish_fences(struct import *import, bool undo)
{
    struct fence_plan *plan = import->fence_plan;

    if (plan == NULL) {
        return;
    }
    for (size_t i = 0; i < plan->count; i++) {
        if (undo && plan->items[i].added) {
            remove_fence(plan, &plan->items[i]);
        }
        mem_free(plan->items[i].source);
        mem_free(plan->items[i].target);
    }
    mem_free(plan->items);
    fence_list_deinit(&plan->existing);
    mem_free(plan);
    import->fence_plan = NULL;
}
