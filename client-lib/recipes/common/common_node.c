/* Creates a uniquely named znode, or a lock's pair of znodes, exactly once,
 * even if replies are lost, and deletes it reliably. */
#include <stdio.h>
#include <string.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/make_path.h"
#include "client-lib/reason.h"
#include "client-lib/recipes/common/owned_delete.h"
#include "client-lib/recipes/common/retry.h"
#include "client-lib/recipes/lock/claim_queue.h"
#include "client-lib/recipes/lock/long_queue.h"

enum {
    /* The maximum number of times to re-create parents that keep being
     * deleted. */
    PARENTS_TRIES = 100,
    /* The maximum size of data that is copied to a companion. A copy of larger
     * data could make the multi exceed the request size limit. */
    COMPANION_DATA_MAX = 4096,
    COMPANION_PREFIX_SIZE = LOCK_ID_LEN + sizeof(LOCK_COMPANION_SUFFIX)
};

/* The states of a znode's creation. A request is pending in every state except
 * CREATED and FAILED.
 *
 *     state      event                next state
 *     CREATING   created              CREATED
 *                parent is missing    PARENTS
 *                reply was lost       SEARCHING
 *     SEARCHING  znode found          CREATED
 *                znode not found      CREATING
 *     PARENTS    parents created      CREATING
 *     any        error                FAILED */
enum node_state {
    NODE_CREATING,
    /* Sync before searching, because the new server may lag behind the server
     * that forwarded the create request to the leader. After the sync, the new
     * server has the znode if the request succeeded. */
    NODE_SEARCHING,
    NODE_PARENTS,
    NODE_CREATED,
    NODE_FAILED
};

struct recipe_node {
    struct corral *client;
    enum node_state state;
    bool remove_requested; /* recipe_node_remove() has been called */
    uint64_t expirations;  /* client_expirations() when the creation began */
    struct retry_writer writer;
    bool may_exist; /* a create request may have succeeded without a reply */
    char *parent, *prefix; /* prefix is the name without a sequence number */
    char *path;            /* NULL until the znode is known to exist */
    /* The name to use instead of prefix, or NULL after an attempt has failed.
     */
    char *shared_prefix;
    int64_t shared_after_zxid;
    struct shared_node shared, shared_companion;
    bool paired;
    bool hands_over;      /* the deletion also writes the znode */
    char *companion_path; /* NULL unless paired is true and path is known */
    size_t companion_data_len;
    char *successor; /* a path that must exist for the handover, or NULL */
    int deleting;    /* the number of individual deletions in progress */
    enum corral_kind kind;
    struct corral_result *contents;
    bool optional_data, waits_for_space;
    int parents_tries;
    /* The number of times that listing the parent was denied while searching
     * for the znode in order to delete it. Determines the retry backoff. */
    int refusals;
    bool oversized; /* the create request appears to exceed the size limit */
    int code;
    /* The callback for the creation, and later for the removal. */
    corral_code_fn *done;
    void *arg;
};

struct corral_result *recipe_copy_contents(const void *data, size_t len,
                                           const struct corral_acl_list *acl)
{
    static const struct corral_acl none;
    struct corral_result contents = {.data = len == 0 ? "" : data,
                                     .data_len = len};

    /* Keep the pointer non-NULL for an empty ACL, because NULL means an open
     * ACL. */
    if (acl != NULL) {
        contents.acl = acl->count == 0 ? &none : acl->items;
        contents.acl_count = acl->count;
    }
    return result_copy(&contents);
}

int recipe_send_create(struct corral *client, const char *path,
                       enum corral_kind kind,
                       const struct corral_result *contents,
                       corral_done_fn *done, void *arg)
{
    struct corral_acl_list acl = {contents->acl, contents->acl_count};
    struct corral_create_options options = {
        .kind = kind, .acl = contents->acl == NULL ? NULL : &acl};

    return corral_create(client, path, contents->data, contents->data_len,
                         &options, done, arg);
}

static void node_free(struct recipe_node *node)
{
    list_remove(&node->shared.link);
    list_remove(&node->shared_companion.link);
    corral_result_free(node->contents);
    mem_free(node->shared_prefix);
    mem_free(node->parent);
    mem_free(node->prefix);
    mem_free(node->path);
    mem_free(node->companion_path);
    mem_free(node->successor);
    mem_free(node);
}

const char *recipe_node_name(const struct recipe_node *node)
{
    return node->path == NULL ? NULL : recipe_basename(node->path);
}

const char *recipe_node_path(const struct recipe_node *node)
{
    return node->path;
}

const char *recipe_node_companion_path(const struct recipe_node *node)
{
    return node->companion_path;
}

static bool session_was_replaced(const struct recipe_node *node)
{
    return node->expirations != client_expirations(node->client);
}

/* ---- deleting ------------------------------------------------------------ */

static void finish_removal(struct recipe_node *node, int code)
{
    corral_code_fn *done = node->done;
    void *arg = node->arg;

    node_free(node);
    if (done != NULL) {
        done(arg, code);
    }
}

static void on_deleted_individually(void *arg, int code)
{
    struct recipe_node *node = arg;

    if (node->code == CORRAL_OK) {
        node->code = code;
    }
    if (--node->deleting == 0) {
        finish_removal(node, node->code);
    }
}

static void finish_expired_removal(void *node)
{
    finish_removal(node, CORRAL_OK);
}

static void delete_individually(struct recipe_node *node, bool sure)
{
    const char *paths[] = {node->companion_path, node->path};

    if (session_was_replaced(node)) {
        corral_post(node->client, 0, finish_expired_removal, node);
        return;
    }
    node->code = CORRAL_OK;
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        if (paths[i] != NULL) {
            node->deleting++;
            owned_node_remove(node->client,
                              &(struct owned_node){.path = paths[i]}, sure,
                              on_deleted_individually, node);
        }
    }
}

/* Falls back to plain deletions if the multi has failed, for example because
 * one znode of a pair is already gone, or because an ACL or a full disk
 * prevents the write of a handover. */
static void on_delete_multi(void *node, enum write_outcome outcome,
                            const struct corral_result *result)
{
    if (result->code == CORRAL_OK) {
        finish_removal(node, CORRAL_OK);
    } else {
        delete_individually(node, outcome == WRITE_CERTAIN);
    }
}

static int send_delete_multi(void *arg, corral_done_fn *done, void *done_arg)
{
    const struct recipe_node *node = arg;
    const struct corral_op candidates[] = {
        {.type = CORRAL_OP_SET,
         .path = node->hands_over ? node->path : NULL,
         .data = "",
         .version = -1},
        {.type = CORRAL_OP_DELETE, .path = node->companion_path, .version = -1},
        {.type = CORRAL_OP_DELETE, .path = node->path, .version = -1},
        {.type = CORRAL_OP_CHECK, .path = node->successor, .version = -1}};
    struct corral_op ops[ARRAY_SIZE(candidates)];
    size_t count = 0;

    for (size_t i = 0; i < ARRAY_SIZE(candidates); i++) {
        if (candidates[i].path != NULL) {
            ops[count++] = candidates[i];
        }
    }
    return corral_multi(node->client, ops, count, done, done_arg);
}

/* Deletes the znode, atomically with the companion and the handover. */
static void delete_node(struct recipe_node *node)
{
    if ((node->paired || node->hands_over) && !session_was_replaced(node)) {
        retry_write(&node->writer, WRITE_ONCE, send_delete_multi,
                    on_delete_multi, node);
    } else {
        delete_individually(node, true);
    }
}

/* ---- creating ------------------------------------------------------------ */

static void restart_search(void *node);

/* Reports a failure to the caller. If the znode's removal has been requested,
 * also frees node, unless the znode may exist and must still be found and
 * deleted. */
static void report_znode_failure(struct recipe_node *node, int code)
{
    corral_code_fn *done = node->done;
    void *arg = node->arg;

    if (session_was_replaced(node)) {
        code = CORRAL_SESSION_EXPIRED;
    }
    node->state = NODE_FAILED;
    node->code = code;
    if (node->remove_requested && node->may_exist && code == CORRAL_NO_AUTH) {
        /* Keep searching, because the znode may exist and would block other
         * clients until the session is closed. */
        node->done = NULL;
        corral_post(node->client, recipe_denied_backoff_ms(++node->refusals),
                    restart_search, node);
    } else if (node->remove_requested) {
        /* The removal has succeeded if the session expired or the znode was
         * certainly never created. */
        bool gone = code == CORRAL_SESSION_EXPIRED ||
                    (!node->may_exist && !recipe_session_ended(code));

        node_free(node);
        code = gone ? CORRAL_OK : code;
    }
    if (done != NULL) {
        done(arg, code);
    }
}

static void on_deferred_failure(void *arg)
{
    struct recipe_node *node = arg;

    report_znode_failure(node, node->code);
}

static void format_companion_prefix(const char *prefix,
                                    char out[COMPANION_PREFIX_SIZE])
{
    (void)snprintf(out, COMPANION_PREFIX_SIZE, "%.*s" LOCK_COMPANION_SUFFIX,
                   LOCK_ID_LEN, prefix);
}

static int send_create_pair(const struct recipe_node *node, const char *path,
                            corral_done_fn *done, void *arg)
{
    const struct corral_result *contents = node->contents;
    struct corral_acl_list acl = {contents->acl, contents->acl_count};
    struct corral_op ops[2];
    char prefix[COMPANION_PREFIX_SIZE];
    char *companion_path;
    int code;

    format_companion_prefix(recipe_basename(path), prefix);
    companion_path = recipe_join_path(node->parent, prefix);
    ops[0] = ops[1] = (struct corral_op){
        .type = CORRAL_OP_CREATE,
        .path = path,
        .data = contents->data,
        .len = contents->data_len,
        .create = {.kind = node->kind,
                   .acl = contents->acl == NULL ? NULL : &acl}};
    ops[0].path = companion_path;
    ops[0].len = node->companion_data_len;
    code = corral_multi(node->client, ops, ARRAY_SIZE(ops), done, arg);
    mem_free(companion_path);
    return code;
}

/* Sends the request that belongs to the current state. */
static int send_request(void *context, corral_done_fn *done, void *arg)
{
    const struct recipe_node *node = context;
    char *path;
    int code;

    if (session_was_replaced(node)) {
        return CORRAL_SESSION_EXPIRED;
    }
    switch (node->state) {
        case NODE_CREATING:
            path = recipe_join_path(node->parent, node->shared_prefix != NULL
                                                      ? node->shared_prefix
                                                      : node->prefix);
            code = node->paired
                       ? send_create_pair(node, path, done, arg)
                       : recipe_send_create(node->client, path, node->kind,
                                            node->contents, done, arg);
            mem_free(path);
            return code;
        case NODE_SEARCHING:
            return recipe_send_synced_read(node->client, RECIPE_CHILDREN,
                                           node->parent, done, arg);
        case NODE_PARENTS:
            return make_path_within_chroot(node->client, node->parent,
                                           CORRAL_CONTAINER, done, arg);
        case NODE_CREATED:
        case NODE_FAILED:
            break;
    }
    UNREACHABLE();
}

static void on_reply(void *arg, const struct corral_result *result);

/* Searches for the znode if the create request got no reply. */
static void on_written(void *arg, enum write_outcome outcome,
                       const struct corral_result *result)
{
    struct recipe_node *node = arg;

    if (node->state == NODE_CREATING && outcome != WRITE_CERTAIN) {
        node->may_exist = true;
        node->oversized = outcome == WRITE_UNCERTAIN &&
                          result->code == CORRAL_CONNECTION_LOSS;
        restart_search(node);
    } else {
        on_reply(node, result);
    }
}

static void enter_state(struct recipe_node *node, enum node_state state)
{
    node->state = state;
    if (state == NODE_SEARCHING) {
        retry_start_detached(node->client, send_request, on_reply, node);
    } else {
        retry_write(&node->writer,
                    state == NODE_CREATING ? WRITE_ONCE : WRITE_REPEATABLE,
                    send_request, on_written, node);
    }
}

static void restart_search(void *node)
{
    enter_state(node, NODE_SEARCHING);
}

/* Notifies the caller that the znode exists, or deletes the znode if its
 * removal has been requested. The znode's path must already be stored. */
static void handle_node_exists(struct recipe_node *node)
{
    node->state = NODE_CREATED;
    if (node->shared_prefix != NULL) {
        long_queue_register(node->client, &node->shared, node->path);
        if (node->paired) {
            long_queue_register(node->client, &node->shared_companion,
                                node->companion_path);
        }
    }
    if (node->remove_requested) {
        delete_node(node);
    } else {
        node->done(node->arg, CORRAL_OK);
    }
}

/* Returns true if name is the unique prefix, followed by a sequence number if
 * the znode is sequential. */
static bool is_own_name(const struct recipe_node *node, const char *prefix,
                        const char *name)
{
    size_t len = strlen(prefix);

    if (strncmp(name, prefix, len) != 0) {
        return false;
    }
    name += len;
    if (node->kind != CORRAL_EPHEMERAL_SEQUENTIAL) {
        return *name == '\0';
    }
    name += *name == '-';
    return *name != '\0' && name[strspn(name, "0123456789")] == '\0';
}

static const char *find_own_name(const struct recipe_node *node,
                                 const char *prefix,
                                 const struct corral_result *listing)
{
    for (size_t i = 0; i < listing->names_count; i++) {
        if (is_own_name(node, prefix, listing->names[i])) {
            return listing->names[i];
        }
    }
    return NULL;
}

/* Continues after an attempt that has left no znode behind. Later attempts use
 * the unique name. */
static void handle_node_missing(struct recipe_node *node)
{
    mem_free(node->shared_prefix);
    node->shared_prefix = NULL;
    node->may_exist = false;
    if (node->remove_requested) {
        report_znode_failure(node, CORRAL_NO_NODE);
    } else if (node->oversized) {
        reason_set_possibly_oversized(node->contents->data_len);
        report_znode_failure(node, CORRAL_CONNECTION_LOSS);
    } else {
        enter_state(node, NODE_CREATING);
    }
}

static void on_orphans_deleted(void *node, int code)
{
    if (code == CORRAL_OK) {
        handle_node_missing(node);
    } else {
        report_znode_failure(node, code);
    }
}

static void delete_orphans(struct recipe_node *node,
                           const struct corral_result *listing)
{
    /* The two names of a pair have only the ID in common. */
    size_t len = node->paired ? LOCK_ID_LEN : strlen(node->shared_prefix);
    struct shared_create create = {.parent = node->parent,
                                   .prefix =
                                       slice_make(node->shared_prefix, len),
                                   .after_zxid = node->shared_after_zxid};

    long_queue_delete_orphans(node->client, &create, listing,
                              on_orphans_deleted, node);
}

static void search_children(struct recipe_node *node,
                            const struct corral_result *listing)
{
    char prefix[COMPANION_PREFIX_SIZE];
    const char *name, *companion = NULL;

    if (node->shared_prefix != NULL) {
        delete_orphans(node, listing);
        return;
    }
    name = find_own_name(node, node->prefix, listing);
    if (node->paired) {
        format_companion_prefix(node->prefix, prefix);
        companion = find_own_name(node, prefix, listing);
    }
    if (name == NULL && companion == NULL) {
        handle_node_missing(node);
        return;
    }
    /* Another client may already have deleted one znode of a pair. Give that
     * znode a path that does not exist, so that the lock detects the loss and
     * deletes the remaining znode. */
    node->path =
        recipe_join_path(node->parent, name != NULL ? name : node->prefix);
    if (node->paired) {
        node->companion_path = recipe_join_path(
            node->parent, companion != NULL ? companion : prefix);
    }
    handle_node_exists(node);
}

/* Omits the companion's copy of the data, or else the data itself if it is
 * optional. Returns false if nothing is left to omit. */
static bool omit_optional_data(struct recipe_node *node)
{
    if (node->companion_data_len > 0) {
        node->companion_data_len = 0;
    } else if (node->optional_data && node->contents->data_len > 0) {
        node->contents->data_len = 0;
    } else {
        return false;
    }
    return true;
}

static void on_reply(void *arg, const struct corral_result *result)
{
    struct recipe_node *node = arg;
    int code = result->code;

    if (node->state == NODE_CREATING && code == CORRAL_OK) {
        if (node->paired) {
            node->companion_path = mem_copy_text(result->parts[0].path);
        }
        node->path =
            mem_copy_text(node->paired ? result->parts[1].path : result->path);
        handle_node_exists(node);
    } else if (node->state == NODE_CREATING && node->shared_prefix != NULL &&
               (code == CORRAL_NO_NODE || code == CORRAL_NODE_EXISTS)) {
        handle_node_missing(node);
    } else if (node->state == NODE_CREATING && code == CORRAL_NO_NODE &&
               !node->remove_requested &&
               node->parents_tries++ < PARENTS_TRIES) {
        enter_state(node, NODE_PARENTS);
    } else if ((node->state == NODE_PARENTS && code == CORRAL_OK) ||
               (node->state == NODE_CREATING && !node->remove_requested &&
                code == CORRAL_QUOTA_EXCEEDED && omit_optional_data(node))) {
        /* After creating the parent, create the child even if removal has been
         * requested, because the servers may keep a container that has never
         * had a child. */
        enter_state(node, NODE_CREATING);
    } else if (node->state == NODE_SEARCHING &&
               (code == CORRAL_OK || code == CORRAL_NO_NODE)) {
        search_children(node, result);
    } else if (code == CORRAL_QUOTA_EXCEEDED && node->waits_for_space &&
               !node->remove_requested) {
        node->writer.waits_for_space = true;
        handle_node_missing(node);
    } else {
        report_znode_failure(node, code);
    }
}

struct recipe_node *
recipe_node_create(struct corral *client,
                   const struct recipe_node_options *options,
                   corral_code_fn *done, void *arg)
{
    struct recipe_node *node = MEM_NEW(struct recipe_node);

    node->client = node->writer.client = client;
    node->expirations = client_expirations(client);
    node->parent = mem_copy_text(options->parent);
    node->prefix = mem_copy_text(options->name);
    if (options->shared_name != NULL) {
        node->shared_prefix = mem_copy_text(options->shared_name);
        node->shared_after_zxid = options->shared_after_zxid;
    }
    list_init(&node->shared.link);
    list_init(&node->shared_companion.link);
    node->paired = options->paired;
    if (node->paired && options->contents->data_len <= COMPANION_DATA_MAX) {
        node->companion_data_len = options->contents->data_len;
    }
    node->kind = options->kind;
    node->contents = result_copy(options->contents);
    node->optional_data = options->optional_data;
    node->waits_for_space = options->waits_for_space;
    node->done = done;
    node->arg = arg;
    enter_state(node, NODE_CREATING);
    return node;
}

void recipe_node_remove(struct recipe_node *node, corral_code_fn *done,
                        void *arg)
{
    CHECK(!node->remove_requested);
    node->remove_requested = true;
    node->writer.waits_for_space = false;
    node->done = done;
    node->arg = arg;
    if (node->state == NODE_CREATED) {
        delete_node(node);
    } else if (node->state == NODE_FAILED) {
        corral_post(node->client, 0, on_deferred_failure, node);
    }
}

void recipe_node_hand_over(struct recipe_node *node, bool shared_successor_only,
                           corral_code_fn *done, void *arg)
{
    CHECK(node->state == NODE_CREATED);
    if (shared_successor_only && node->shared_prefix != NULL) {
        node->successor = long_queue_neighbor(node->path, 1);
    }
    node->hands_over = !shared_successor_only || node->successor != NULL;
    recipe_node_remove(node, done, arg);
}
