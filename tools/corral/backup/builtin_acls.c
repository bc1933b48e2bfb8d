/* Chooses the ACLs that the built-in znodes have after a restore. */
#include "tools/corral/backup/builtin_acls.h"

#include "base/arena.h"
#include "base/check.h"
#include "client-lib/acl_text.h"
#include "tools/corral/output.h"
#include "znode/acl.h"

static const char *const paths[BUILTIN_ACLS_COUNT] = {"/", "/zookeeper",
                                                      "/zookeeper/quota"};

bool builtin_acls_take(struct builtin_acls *acls,
                       const struct znode_record *record)
{
    for (size_t i = 0; i < BUILTIN_ACLS_COUNT; i++) {
        if (slice_equal_text(record->path, paths[i])) {
            record_put_znode(&acls->records[i], record);
            return true;
        }
    }
    return false;
}

static bool is_open(const struct zk_acl *acl, size_t count)
{
    return count == 0 || acl_allows(acl, count, ZK_PERM_ADMIN, acl_anybody,
                                    ACL_ANYBODY_COUNT);
}

/* Gives the record the znode's current ACL, if that ACL is restricted. The
 * record then points into cli->answer. Returns the exit status. */
static int keep_restricted_acl(struct cli *cli, struct corral *client,
                               const char *path, struct arena *arena,
                               struct znode_record *record)
{
    int code = corral_get_acl_wait(client, path, cli_reset_result_slot(cli));
    const struct corral_result *now = cli->answer;
    struct zk_acl *acl;

    if (code == CORRAL_NO_AUTH ||
        (code == CORRAL_OK && acl_is_masked(now->acl, now->acl_count))) {
        return cli_error(cli, CLI_NO_AUTH,
                         "restore: the backup would open %s to everyone, and "
                         "keeping the current ACL requires ADMIN permission "
                         "on that znode; nothing was replaced (run the command "
                         "as the superuser)",
                         path);
    }
    if (code != CORRAL_OK) {
        return cli_fail(cli, code, "restore: nothing was replaced", path);
    }
    acl = ARENA_NEW(arena, struct zk_acl, now->acl_count);
    for (size_t i = 0; i < now->acl_count; i++) {
        acl[i] = (struct zk_acl){now->acl[i].perms,
                                 {slice_from_text(now->acl[i].scheme),
                                  slice_from_text(now->acl[i].id)}};
    }
    if (!is_open(acl, now->acl_count)) {
        record->acl = acl;
        record->acl_count = now->acl_count;
        record->aversion = now->stat->aversion;
        cli_notice(cli,
                   "keeping the current ACL of %s, because the backup would "
                   "open that znode to everyone",
                   path);
    }
    return CLI_OK;
}

int builtin_acls_append(struct cli *cli, struct corral *client,
                        const struct builtin_acls *acls, struct buf *out)
{
    struct arena *arena = arena_create(4096);
    int status = CLI_OK;

    for (size_t i = 0; i < BUILTIN_ACLS_COUNT && status == CLI_OK; i++) {
        /* A backup omits a built-in znode that was never changed. */
        struct znode_record record = {.path = slice_from_text(paths[i]),
                                      .data = SLICE_LITERAL("")};
        struct slice saved = buf_bytes(&acls->records[i]);
        bool in_backup = saved.len > 0;
        struct record_entry entry;

        if (in_backup) {
            CHECK(record_next(&saved, &entry) == 0);
            CHECK(record_get_znode(&entry, arena, &record) == 0);
        }
        if (is_open(record.acl, record.acl_count)) {
            status = keep_restricted_acl(cli, client, paths[i], arena, &record);
        }
        if (in_backup || record.acl_count > 0) {
            record_put_znode(out, &record);
        }
    }
    arena_destroy(arena);
    return status;
}

void builtin_acls_deinit(struct builtin_acls *acls)
{
    for (size_t i = 0; i < BUILTIN_ACLS_COUNT; i++) {
        buf_deinit(&acls->records[i]);
    }
}
