/* Reads an ACL from the command line and hashes the passwords in it.
 *
 * The secret of a digest entry can be a password or a hash. The length usually
 * distinguishes the two, but a random password in base64 can look like a
 * hash. */
#include <string.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/acl_text.h"
#include "client-lib/admin/password.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"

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

/* Appends an ACL id whose secret could be either a password or a SHA-2 or SHA-3
 * hash. The user must say which it is, because a wrong guess would lock the
 * user out. Returns NULL, or an error message. */
static const char *append_ambiguous_id(const struct corral_acl *entry,
                                       struct buf *text)
{
    char *choice = text_copy_env("CORRAL_AMBIGUOUS_DIGEST");
    const char *error = NULL;

    if (choice != NULL && strcmp(choice, "password") == 0) {
        error = password_hash_login(entry->id, text);
    } else if (choice != NULL && strcmp(choice, "hash") == 0) {
        buf_append_text(text, entry->id);
    } else {
        error = "cannot use the ACL: a digest secret could be a password or a "
                "SHA-2 or SHA-3 hash (set CORRAL_AMBIGUOUS_DIGEST to "
                "\"password\" to hash it, or to \"hash\" to store it unchanged "
                "for an Apache ZooKeeper server that uses digestAlg)";
    }
    mem_free(choice);
    return error;
}

/* Appends the id that the servers must store. Returns NULL, or the reason why
 * the entry is invalid. */
static const char *append_acl_id(const struct cli *cli,
                                 const struct corral_acl *entry, bool only_sha1,
                                 struct buf *text)
{
    if (strcmp(entry->scheme, "digest") == 0 && is_own_credential(cli, entry)) {
        return password_hash_login(entry->id, text);
    }
    if (only_sha1 || !password_resembles_long_hash(entry)) {
        return password_hash(entry, text);
    }
    return append_ambiguous_id(entry, text);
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
        reason = append_acl_id(cli, entry, only_sha1, &hashed);
        buf_printf(&hashed, ":%s", perms);
    }
    if (reason != NULL || cli_acl_parse(buf_text(&hashed), acl, &reason) != 0) {
        status = cli_error(cli, CLI_USAGE, "%s", reason);
    }
    cli_acl_deinit(&given);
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
