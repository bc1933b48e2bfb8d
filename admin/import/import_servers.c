/* Finds out which features the servers at the destination of an import support,
 * before the import changes anything. */
#include <inttypes.h>

#include "admin/import/import_internal.h"
#include "base/mem.h"
#include "client-lib/restore_znode.h"
#include "client-lib/session/server_kind.h"
#include "client-lib/wait.h"

static int probe_restore(struct corral *client)
{
    WAIT_FOR(NULL, client_probe_restore(client, waiter_complete_with_result,
                                        waiting));
}

/* Returns CORRAL_UNIMPLEMENTED if TTL znodes are disabled. Servers check that
 * before the path and the permissions. The multi always fails, because its last
 * operation expects a version that a new znode cannot have. */
static int probe_ttl(const struct import *import)
{
    const char *path =
        import->options.to != NULL ? import->options.to : import->root;
    const struct corral_op ops[] = {
        {.type = CORRAL_OP_CREATE,
         .path = path,
         .create = {.kind = CORRAL_TTL, .ttl_ms = 1}},
        {.type = CORRAL_OP_DELETE, .path = path, .version = 7}};
    struct corral_result *result = NULL;
    int code = corral_multi_wait(import->client, ops, 2, &result);
    bool answered = result != NULL && result->parts_count > 0;

    corral_result_free(result);
    return answered && code != CORRAL_UNIMPLEMENTED ? CORRAL_OK : code;
}

static void warn_type_is_lost(const struct import *import, const char *type,
                              uint64_t count, const char *cause)
{
    if (count > 0) {
        task_warn(import->task,
                  "%s: %" PRIu64 " %s znode(s) will be imported as persistent "
                  "znodes, which never expire, because %s",
                  import->what, count, type, cause);
    }
}

/* Sets import->lacks_containers and import->lacks_ttls. Returns a result code
 * of the client. */
static int check_types(struct import *import)
{
    static const char keeper[] = "the server is ClickHouse Keeper";
    enum server_kind kind;
    int code = client_identify_server_wait(import->client, &kind);

    if (code == CORRAL_OK && kind == SERVER_KEEPER) {
        import->lacks_containers = import->lacks_ttls = true;
        warn_type_is_lost(import, "container", import->containers, keeper);
        warn_type_is_lost(import, "TTL", import->ttls, keeper);
    } else if (code == CORRAL_OK && import->ttls > 0) {
        code = probe_ttl(import);
    }
    if (code != CORRAL_UNIMPLEMENTED) {
        return code;
    }
    import->lacks_ttls = true;
    warn_type_is_lost(import, "TTL", import->ttls,
                      "the servers do not allow TTL znodes (see the setting "
                      "extendedTypesEnabled)");
    return CORRAL_OK;
}

int import_check_servers(struct import *import)
{
    /* restoreZnode rejects the paths at and below /zookeeper. */
    int code = import->has_system_znodes ? CORRAL_UNIMPLEMENTED
                                         : probe_restore(import->client);

    import->restores = code == CORRAL_OK;
    if (code == CORRAL_OK || code == CORRAL_UNIMPLEMENTED) {
        code = check_types(import);
    }
    return task_fail(import->task, code, import->what, NULL);
}
