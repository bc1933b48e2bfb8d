/* Completes the parent znodes of an import after their children exist. It
 * restores each parent's sequence counter, and sets any ACL that was deferred
 * because it would have prevented the import from creating the children. One
 * restoreZnode request does both. The temporary ACLs and temporary children in
 * this file are for servers that lack that operation. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "admin/import/import_internal.h"
#include "base/check.h"
#include "base/mem.h"
#include "client-lib/restore_znode.h"

#define TEN_DIGITS_MAX INT64_C(9999999999)

/* Request size in bytes that every server accepts. */
#define REQUEST_SIZE 32768
/* The size in bytes that is reserved in the pipeline for each request. It is
 * deliberately large, so that only a few requests are in flight at once. */
#define REQUEST_COST (1U << 20)
/* The encoded size of one create and one delete operation together, excluding
 * their paths. */
#define OPS_SIZE 100

/* ---- ACLs ---------------------------------------------------------------- */

/* Caches whether an ACL from the file allows this client to create children. */
struct known_acl {
    struct map_link link;
    bool permits_create;
    uint8_t text[];
};

struct import_acls {
    struct map known; /* Maps the text of an ACL to its struct known_acl. */
    struct corral_acl item;
    /* The whoami reply, which owns the strings in item. */
    struct corral_result *whoami;
};

/* Returns path with its last component replaced by name, which must start with
 * a slash. The caller must free the result. */
static char *make_sibling_path(const char *path, const char *name)
{
    return text_printf("%.*s%s", (int)(strrchr(path, '/') - path), path, name);
}

/* Returns true if the ACL allows this client to create, delete and read. Tests
 * the ACL in a multi that changes nothing: it always fails, because its last
 * operation expects a version that a new znode cannot have. */
static bool acl_permits_create(const struct import *import, const char *path,
                               const struct corral_acl_list *acl)
{
    char *node = make_sibling_path(path, "/" IMPORT_TEMP_NAME);
    char *child =
        make_sibling_path(path, "/" IMPORT_TEMP_NAME "/" IMPORT_TEMP_NAME);
    struct corral_result *result = NULL;
    const struct corral_op ops[] = {
        {.type = CORRAL_OP_CREATE, .path = node, .create.acl = acl},
        {.type = CORRAL_OP_CREATE, .path = child},
        {.type = CORRAL_OP_DELETE, .path = child, .version = -1},
        /* Test the read permission, which a check operation requires. */
        {.type = CORRAL_OP_CHECK, .path = node, .version = -1},
        {.type = CORRAL_OP_DELETE, .path = node, .version = 7},
    };
    bool let = true;

    (void)corral_multi_wait(import->client, ops, 5, &result);
    for (size_t i = 1; result != NULL && i < 4 && i < result->parts_count;
         i++) {
        let = let && result->parts[i].code != CORRAL_NO_AUTH;
    }
    corral_result_free(result);
    mem_free(node);
    mem_free(child);
    return let;
}

static struct known_acl *lookup_or_probe_acl(struct import *import,
                                             const char *path,
                                             const struct corral_acl_list *acl)
{
    struct map_link *link;
    struct known_acl *known;
    struct buf text;

    buf_init(&text);
    for (size_t i = 0; i < acl->count; i++) {
        buf_printf(&text, "%d:%s:%s\n", acl->items[i].perms,
                   acl->items[i].scheme, acl->items[i].id);
    }
    link = map_find_bytes(&import->acls->known, buf_bytes(&text));
    if (link == NULL) {
        known = mem_zalloc(sizeof(*known) + text.len);
        memcpy(known->text, text.data, text.len);
        known->permits_create = acl_permits_create(import, path, acl);
        link = &known->link;
        map_add_bytes(&import->acls->known, link,
                      slice_make(known->text, text.len));
    }
    buf_deinit(&text);
    return MAP_ENTRY(link, struct known_acl, link);
}

static void create_acl_cache(struct import *import)
{
    if (import->acls == NULL) {
        import->acls = MEM_NEW(struct import_acls);
        map_init(&import->acls->known, 0);
    }
}

bool import_build_client_only_acl(struct import *import)
{
    struct import_acls *acls;

    if (import->client_only.count > 0) {
        return true;
    }
    if (import->access->has_credentials) {
        import->client_only = corral_acl_creator;
        return true;
    }
    create_acl_cache(import);
    acls = import->acls;
    if (acls->whoami == NULL &&
        corral_whoami_wait(import->client, &acls->whoami) != CORRAL_OK) {
        /* ZooKeeper before 3.7 now closes the connection. Let a request that
         * does not matter discover that. */
        (void)corral_sync_wait(import->client, "/");
    }
    for (size_t i = 0; acls->whoami != NULL && i < acls->whoami->acl_count;
         i++) {
        if (strcmp(acls->whoami->acl[i].scheme, "ip") == 0) {
            acls->item = acls->whoami->acl[i];
            acls->item.perms = CORRAL_PERM_ALL;
            import->client_only = (struct corral_acl_list){&acls->item, 1};
            return true;
        }
    }
    return false;
}

const struct corral_acl_list *
import_choose_acl(struct import *import, struct import_node *node, int *status)
{
    const struct corral_acl_list *acl = &node->line.acl;

    if (acl->count == 0 || import->options.no_acl) {
        return &corral_acl_open;
    }
    if (import->restores ||
        import_parents_find(&import->parents, node->line.path) == NULL) {
        return acl;
    }
    create_acl_cache(import);
    if (lookup_or_probe_acl(import, node->path, acl)->permits_create) {
        return acl;
    }
    if (!import_build_client_only_acl(import)) {
        *status = task_refuse(
            import->task, CORRAL_NO_AUTH, node->path,
            "import: the ACL that the export file gives this znode does not "
            "allow you to create its children (authenticate with --auth, or "
            "use --no-acl to ignore the exported ACLs)");
        return NULL;
    }
    node->acl_last = true;
    return &import->client_only;
}

/* Returns a result code. */
static int set_deferred_acl(struct import *import,
                            const struct import_node *node)
{
    int tries = 0;
    int code;

    do {
        code = corral_set_acl_wait(import->client, node->path, &node->line.acl,
                                   -1, NULL);
    } while (code == CORRAL_CONNECTION_LOSS && ++tries < 5 &&
             corral_connect_wait(import->client, import->access->timeout_ms) ==
                 CORRAL_OK);
    /* A container or TTL znode may have expired in the meantime. */
    return task_fail(
        import->task, code == CORRAL_NO_NODE ? CORRAL_OK : code,
        "import: cannot set the exported ACL, so the znode keeps a "
        "temporary ACL that gives access only to you",
        node->path);
}

/* Sets the deferred ACLs, even if the import has failed. The requests are not
 * pipelined because there are few of them. */
static int set_deferred_acls(struct import *import, int status)
{
    struct import_node *node;

    while ((node = import->late) != NULL) {
        if (node->may_keep_temporary_acl) {
            task_warn(import->task,
                      "%.512s may keep a temporary ACL that "
                      "gives access only to you (check it with "
                      "'corral getacl')",
                      node->path);
        } else {
            int failed = set_deferred_acl(import, node);

            status = status == CORRAL_OK ? failed : status;
        }
        import->late = node->next;
        import_node_free(node);
    }
    return status;
}

static void free_acl_cache(struct import *import)
{
    struct map_link *link;

    if (import->acls == NULL) {
        return;
    }
    while ((link = map_first(&import->acls->known)) != NULL) {
        map_remove(&import->acls->known, link);
        mem_free(MAP_ENTRY(link, struct known_acl, link));
    }
    map_deinit(&import->acls->known);
    corral_result_free(import->acls->whoami);
    mem_free(import->acls);
    import->acls = NULL;
}

/* ---- sequence counters --------------------------------------------------- */

/* Context of a request that reads or raises a parent's sequence counter. */
struct counter_query {
    struct pipeline *pipe;
    struct import_parent *parent;
    char *path;
    struct corral *client;
};

static void init_counters_pipeline(const struct import *import,
                                   struct pipeline *pipe)
{
    import_init_pipeline(import, pipe, "import: restoring sequence counters");
    pipe->step = "counters";
}

/* Reserves a request in the pipeline. Returns NULL if the caller must stop. */
static struct counter_query *create_query(const struct import *import,
                                          struct pipeline *pipe,
                                          struct import_parent *parent)
{
    char *path = import_destination_path(import, parent->path);
    struct counter_query *query;

    if (!pipeline_reserve(pipe, strlen(path))) {
        mem_free(path);
        return NULL;
    }
    query = MEM_NEW(struct counter_query);
    *query = (struct counter_query){pipe, parent, path, import->client};
    return query;
}

static void complete_query(struct counter_query *query, int code)
{
    pipeline_complete_request(query->pipe, code, query->path,
                              strlen(query->path));
    mem_free(query->path);
    mem_free(query);
}

static void on_parent_stat_reply(void *arg, const struct corral_result *result)
{
    struct counter_query *query = arg;
    int code = result->code;

    if (code == CORRAL_OK) {
        query->parent->present = next_sequence(result->stat);
    } else if (code == CORRAL_NO_NODE) { /* The parent has not been created. */
        query->parent->present = 0;
        code = CORRAL_OK;
    } else if (code == CORRAL_NO_AUTH) {
        /* This client may not read the znode. Treat its sequence counter as
         * high enough, so that the counter is left unchanged. */
        query->parent->present = INT64_MAX;
        code = CORRAL_OK;
    }
    complete_query(query, code);
}

/* Reads the current sequence counter of each parent whose target value will not
 * be reached just by creating its children. */
static int read_parent_counters(struct import *import)
{
    struct import_parent *parent = NULL;
    struct pipeline pipe;

    init_counters_pipeline(import, &pipe);
    pipe.step = NULL; /* Reading is also part of the preparation. */
    while ((parent = import_parents_next(&import->parents, parent)) != NULL) {
        struct counter_query *query;
        int code;

        if (import_parent_target_counter(parent) <= parent->children ||
            (import->restores && !import_parent_exceeds_limit(parent))) {
            continue;
        }
        query = create_query(import, &pipe, parent);
        if (query == NULL) {
            break;
        }
        code = corral_exists(import->client, query->path, NULL,
                             on_parent_stat_reply, query);
        if (code != CORRAL_OK) {
            on_parent_stat_reply(query, &(struct corral_result){.code = code});
        }
    }
    return pipeline_wait_and_deinit(&pipe);
}

static bool exceeds_create_limit(const struct import *import,
                                 const struct import_parent *parent)
{
    return !import->options.keep_numbers && import_parent_exceeds_limit(parent);
}

/* Returns true if the import raises the parent's counter to the target value.
 * restoreZnode has no limit, but if the file records no counter, a high target
 * probably comes from an ID in the name of a child. */
static bool restores_counter(const struct import *import,
                             const struct import_parent *parent)
{
    return (import->restores && parent->next >= 0) ||
           !exceeds_create_limit(import, parent);
}

int64_t import_final_counter(const struct import *import,
                             const struct import_parent *parent)
{
    return restores_counter(import, parent)
               ? import_parent_target_counter(parent)
               : 0;
}

int import_check_parents(struct import *import)
{
    struct import_parent *parent = NULL;
    int status = read_parent_counters(import);
    bool checked = import->parents_checked;

    import->parents_checked = true;
    while (status == CORRAL_OK && !checked &&
           (parent = import_parents_next(&import->parents, parent)) != NULL) {
        if (parent->may_have_wrapped) {
            task_warn(
                import->task,
                "a child of %.512s has a number above the exported "
                "sequence counter, which older servers report modulo 2^31; "
                "if the child is sequential, export again from upgraded "
                "servers or correct \"sequence\" in the file, and repeat "
                "the import with %s",
                parent->path, import_retry_option(import));
        }
        if (exceeds_create_limit(import, parent) && import->options.renumber) {
            import_parent_renumber(parent);
        }
        if (import_parent_target_counter(parent) > TEN_DIGITS_MAX &&
            import_parent_target_counter(parent) <= ZK_SEQUENCE_RAISE_MAX) {
            task_warn(import->task,
                      "the sequence counter of %.512s has more than "
                      "ten digits, which breaks the locks and queues "
                      "of some clients, such as kazoo",
                      parent->path);
        }
        if (import_parent_target_counter(parent) > ZK_SEQUENCE_RAISE_MAX) {
            return task_refuse(import->task, CORRAL_BAD_ARGUMENTS, parent->path,
                               "import: the sequence counter is above the "
                               "maximum of 10^15 (use --renumber)");
        }
        if (restores_counter(import, parent)) {
            continue;
        }
        if (parent->next >= 0) {
            status = task_refuse(
                import->task, CORRAL_BAD_ARGUMENTS, NULL,
                "import: advancing the sequence counter to %" PRId64
                " would be slow on these servers (use --keep-numbers to do so "
                "anyway, or "
                "--renumber to number the sequential znodes from 0): %.512s",
                parent->next, parent->path);
        } else {
            task_notice(
                import->task,
                "new sequential znodes will have lower numbers than the "
                "imported ones (use --keep-numbers to prevent this): %.512s",
                parent->path);
        }
    }
    return status;
}

struct counter_advance {
    struct pipeline *pipe;
    const char *path;
};

static void on_advance_reply(void *arg, const struct corral_result *result)
{
    const struct counter_advance *advance = arg;

    /* A container or TTL znode may have expired in the meantime. */
    pipeline_complete_request(advance->pipe,
                              result->code == CORRAL_NO_NODE ? CORRAL_OK
                                                             : result->code,
                              advance->path, REQUEST_COST);
}

/* Advances a parent's sequence counter to its target value by repeatedly
 * creating and deleting a temporary child, with many pairs in each multi. */
static int advance_counter(struct import *import, struct import_parent *parent)
{
    int64_t missing = import_parent_target_counter(parent) - parent->present;
    char *path = import_destination_path(import, parent->path);
    struct buf name = {0};
    struct pipeline pipe;
    struct counter_advance advance = {&pipe, path};
    size_t most;
    struct corral_op *ops;
    int status;

    buf_printf(&name, "%s/" IMPORT_TEMP_NAME,
               strcmp(path, "/") == 0 ? "" : path);
    most = REQUEST_SIZE / (OPS_SIZE + 2 * name.len) + 1;
    CHECK(most > 0);
    ops = MEM_ARRAY(struct corral_op, 2 * most);
    for (size_t i = 0; i < most; i++) {
        ops[2 * i] = (struct corral_op){.type = CORRAL_OP_CREATE,
                                        .path = buf_text(&name)};
        ops[2 * i + 1] = (struct corral_op){
            .type = CORRAL_OP_DELETE, .path = buf_text(&name), .version = -1};
    }
    init_counters_pipeline(import, &pipe);
    pipe.total = ((uint64_t)missing + most - 1) / most;
    while (missing > 0 && pipeline_reserve(&pipe, REQUEST_COST)) {
        size_t count = (uint64_t)missing < most ? (size_t)missing : most;
        int code = corral_multi(import->client, ops, 2 * count,
                                on_advance_reply, &advance);

        if (code != CORRAL_OK) {
            on_advance_reply(&advance, &(struct corral_result){.code = code});
        }
        missing -= (int64_t)count;
    }
    status = pipeline_wait_and_deinit(&pipe);
    mem_free(ops);
    buf_deinit(&name);
    mem_free(path);
    return status;
}

static int advance_counters(struct import *import)
{
    struct import_parent *parent = NULL;
    int status = import_check_parents(import);

    while (status == CORRAL_OK &&
           (parent = import_parents_next(&import->parents, parent)) != NULL) {
        if (import_parent_target_counter(parent) > parent->children &&
            import_parent_target_counter(parent) > parent->present &&
            !exceeds_create_limit(import, parent)) {
            status = advance_counter(import, parent);
        }
    }
    return status;
}

/* ---- restoreZnode -------------------------------------------------------- */

/* Handles the stat of a parent that this client was not allowed to finish. If
 * the client may not read the parent either, the parent is left unchanged. An
 * earlier run of the import may have finished that parent. */
static void on_denied_parent_stat(void *arg, const struct corral_result *result)
{
    struct counter_query *query = arg;

    if (query->parent->next > INT32_MAX) {
        task_warn(&query->pipe->task,
                  "the sequence counter of %.512s may be too low: "
                  "raising it above 2147483647 requires ADMIN permission",
                  query->path);
    }
    complete_query(query,
                   result->code == CORRAL_NO_AUTH ? CORRAL_OK : CORRAL_NO_AUTH);
}

static void on_parent_finished(void *arg, const struct corral_result *result)
{
    struct counter_query *query = arg;

    if (result->code != CORRAL_NO_AUTH ||
        corral_exists(query->client, query->path, NULL, on_denied_parent_stat,
                      query) != CORRAL_OK) {
        /* A parent that already existed may have expired in the meantime. */
        complete_query(query, result->code == CORRAL_NO_NODE ? CORRAL_OK
                                                             : result->code);
    }
}

/* Raises the counter of each parent and removes the parent's temporary ACL
 * entries. This includes the parents that were skipped, which an interrupted
 * import may have left unfinished. */
static int finish_parents(struct import *import)
{
    struct import_parent *parent = NULL;
    struct pipeline pipe;

    init_counters_pipeline(import, &pipe);
    while ((parent = import_parents_next(&import->parents, parent)) != NULL) {
        struct restore_znode znode = {.sequence =
                                          import_final_counter(import, parent)};
        struct counter_query *query;
        int code;

        if (!parent->unfinished && znode.sequence == 0) {
            continue;
        }
        query = create_query(import, &pipe, parent);
        if (query == NULL) {
            break;
        }
        znode.path = query->path;
        code = client_restore_znode(import->client, &znode, on_parent_finished,
                                    query);
        if (code != CORRAL_OK) {
            complete_query(query, code);
        }
    }
    return pipeline_wait_and_deinit(&pipe);
}

/* Finishes the parents, unless the import has stopped early. The final ACLs
 * could then prevent a second run from creating the remaining children. */
static int finish_unless_stopped(struct import *import, int status)
{
    bool stopped =
        import->pipe.stop || (status != CORRAL_OK && import->pipe.failed == 0);
    int finished = stopped ? status : finish_parents(import);
    /* With --skip-existing, a skipped parent may have been changed too. */
    bool changed = import->result->created + import->result->overwritten > 0 ||
                   (import->options.skip && import->result->skipped > 0);

    if (finished != CORRAL_OK && changed && !import->is_copy) {
        task_warn(import->task,
                  "the import is incomplete; until you run it again with %s, "
                  "sequence counters may be too low, container and TTL znodes "
                  "may not expire, and parents may have temporary ACL entries",
                  import_retry_option(import));
    }
    return status != CORRAL_OK ? status : finished;
}

int import_complete_parents(struct import *import, int status)
{
    if (import->restores) {
        return finish_unless_stopped(import, status);
    }
    if (status == CORRAL_OK) {
        status = advance_counters(import);
    }
    status = set_deferred_acls(import, status);
    free_acl_cache(import);
    return status;
}
