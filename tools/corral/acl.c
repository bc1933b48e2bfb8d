/* Reads an ACL from the command line and hashes the passwords in it.
 *
 * The secret of a digest entry can be a password or a hash. Its length usually
 * shows which, but a random password in base64 can look like a hash. */
#include <string.h>

#include "base/mem.h"
#include "client-lib/acl_text.h"
#include "http/gateway/password.h"
#include "http/gateway/servers.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

#define ASK_MS 2000

/* Returns true if the entry's id is also given as a credential, which proves
 * that the secret is a password. */
static bool is_own_credential(const struct cli *cli,
                              const struct corral_acl *entry)
{
    for (size_t i = 0; i < cli->auths_count; i++) {
        if (strcmp(cli->auths[i].scheme, "digest") == 0 &&
            strcmp(cli->auths[i].cert, entry->id) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns true if a server identifies itself as Apache ZooKeeper, which can use
 * a digest algorithm other than SHA-1. */
static bool servers_are_apache(const struct cli *cli)
{
    struct server_access access = {.client = access_options(&cli->access),
                                   .timeout_ms = ASK_MS};
    struct servers servers;
    bool apache = false;
    const char *why;

    access.client.hosts = cli->hosts;
    if (servers_ask(&access, "", &servers, &why) == 0) {
        for (size_t i = 0; i < servers.count; i++) {
            const char *version = servers.items[i].state.version;

            apache |= version[0] != '\0' && strstr(version, "corral") == NULL;
        }
    }
    servers_finish(&servers);
    return apache;
}

/* Appends the id that the servers must store. Returns NULL, or the reason why
 * the entry is invalid. */
static const char *put_id(const struct cli *cli, const struct corral_acl *entry,
                          bool only_sha1, struct buf *text)
{
    if (strcmp(entry->scheme, "digest") == 0 && is_own_credential(cli, entry)) {
        return password_hash_login(entry->id, text);
    }
    if (only_sha1 || !password_resembles_long_hash(entry)) {
        return password_hash(entry, text);
    }
    if (!servers_are_apache(cli)) {
        return "cannot use the ACL: a digest entry looks like a SHA-2 or SHA-3 "
               "hash, which only Apache ZooKeeper supports, and no such server "
               "answered (if it is a password, also pass it with --auth "
               "digest:USER:PASSWORD; otherwise give the SHA-1 hash)";
    }
    cli_notice(cli, "a digest entry looks like a SHA-2 or SHA-3 hash and is "
                    "stored unchanged (if it is a password, also pass it with "
                    "--auth digest:USER:PASSWORD)");
    buf_append_text(text, entry->id);
    return NULL;
}

static int read_acl(const struct cli *cli, const char *text, bool only_sha1,
                    struct cli_acl *acl)
{
    struct buf hashed = {0};
    struct cli_acl given;
    const char *reason;
    int status = CLI_OK;

    if (cli_acl_parse(text, &given, &reason) != 0) {
        return cli_error_about(cli, CLI_USAGE, reason, text);
    }
    reason = NULL;
    for (size_t i = 0; i < given.list.count && reason == NULL; i++) {
        const struct corral_acl *entry = &given.list.items[i];
        char perms[6];

        acl_perms_format(entry->perms, perms);
        buf_printf(&hashed, "%s%s:", i > 0 ? "," : "", entry->scheme);
        reason = put_id(cli, entry, only_sha1, &hashed);
        buf_printf(&hashed, ":%s", perms);
    }
    if (reason != NULL || cli_acl_parse(buf_text(&hashed), acl, &reason) != 0) {
        status = cli_error(cli, CLI_USAGE, "%s", reason);
    }
    cli_acl_finish(&given);
    buf_wipe(&hashed);
    return status;
}

int cli_read_acl(const struct cli *cli, const char *text, struct cli_acl *acl)
{
    return read_acl(cli, text, false, acl);
}

int cli_read_fence_acl(const struct cli *cli, const char *text,
                       struct cli_acl *acl)
{
    return read_acl(cli, text, true, acl);
}
