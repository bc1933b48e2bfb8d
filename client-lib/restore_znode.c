/* Sends getZnode and the probe for restoreZnode. multi.c builds the other
 * restoreZnode requests. */
#include "client-lib/restore_znode.h"

#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "client-lib/client.h"
#include "client-lib/history/page.h"
#include "proto/history.h"
#include "proto/path.h"

#define ARENA_SIZE 512

struct probe_call {
    corral_done_fn *done;
    void *arg;
};

struct get_call {
    client_znode_fn *done;
    void *arg;
    struct arena *arena; /* holds this struct, the path and the result */
    struct slice path;
    int depth; /* of the path including the chroot */
};

static void on_probed(void *arg, const struct corral_result *result)
{
    struct probe_call *call = arg;
    const struct corral_result supported = {.zxid = result->zxid};

    call->done(call->arg,
               result->code == CORRAL_BAD_ARGUMENTS ? &supported : result);
    mem_free(call);
}

int client_probe_restore(struct corral *client, corral_done_fn *done, void *arg)
{
    /* The leader checks the servers' versions before it rejects this path. */
    struct client_request request = {
        .op = ZK_OP_RESTORE_ZNODE,
        .restore_znode = {.path = SLICE_LITERAL("")}};
    struct probe_call *call = MEM_NEW(struct probe_call);
    const struct completion asked = {.done = on_probed, .arg = call};
    int code;

    *call = (struct probe_call){done, arg};
    code = client_submit(client, &request, &asked);
    if (code != CORRAL_OK) {
        mem_free(call);
    }
    return code;
}

static struct corral_entry convert_znode(const struct get_call *call,
                                         const struct zk_znode_response *znode)
{
    const struct zk_history_entry from = {
        .kind = ZK_HISTORY_NODE,
        .flags = history_sequence_flags(znode->sequence),
        .zxid = znode->stat.mzxid,
        .time = znode->stat.mtime,
        .path = call->path,
        .data = znode->data,
        .acl = znode->acl,
        .acl_count = znode->acl_count,
        .stat = znode->stat,
        .owner = znode->owner};
    struct corral_entry entry = history_convert_entry(&from, 0, call->arena);

    if (acl_is_masked(entry.acl.items, entry.acl.count)) {
        entry.flags |= CORRAL_ENTRY_ACL_MASKED;
    }
    return entry;
}

static void on_znode(void *arg, const struct corral_result *result)
{
    struct get_call *call = arg;

    if (result->code == CORRAL_OK) {
        const struct zk_znode_response *znode = result->data;
        struct corral_entry entry = convert_znode(call, znode);

        call->done(call->arg, CORRAL_OK, &entry,
                   znode->fence_depth < 0 ? -1
                                          : call->depth - znode->fence_depth);
    } else {
        call->done(call->arg, result->code, NULL, -1);
    }
    arena_destroy(call->arena);
}

int client_get_znode(struct corral *client, const char *path,
                     client_znode_fn *done, void *arg)
{
    struct client_request request = {.op = ZK_OP_GET_ZNODE};
    struct full_path whole;
    struct get_call *call;
    struct arena *arena;
    int code = full_path_init(&whole, client, path, false);

    if (code != CORRAL_OK) {
        return code;
    }
    arena = arena_create(ARENA_SIZE);
    call = ARENA_NEW(arena, struct get_call, 1);
    *call = (struct get_call){done, arg, arena,
                              arena_copy(arena, slice_from_text(path)),
                              (int)path_depth(whole.path)};
    request.path.path = whole.path;
    code = client_submit(client, &request,
                         &(struct completion){.done = on_znode, .arg = call});
    full_path_deinit(&whole);
    if (code != CORRAL_OK) {
        arena_destroy(arena);
    }
    return code;
}
