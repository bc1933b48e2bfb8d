/* Reads an ACL from the command line and hashes the passwords in it.
 *
 * The secret of a digest entry can be a password or a hash. The length usually
 * distinguishes the two, but a random password in base64 can look like a
 * hash. */
#include <string.h>

#include "admin/password.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/acl_text.h"
#include "client-lib/session/server_kind.h"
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

/* Sets *only_sha1 if the server supports no other digest algorithm, which is
 * true of every server except ZooKeeper. Returns an exit status. */
static int check_only_sha1(struct cli *cli, bool *only_sha1)
{
    enum server_kind kind;
    int status, code;
    struct corral *client = cli_get_client(cli, &status);

    if (client == NULL) {
        return status;
    }
    code = client_identify_server_wait(client, &kind);
    *only_sha1 = kind != SERVER_ZOOKEEPER;
    return cli_fail(cli, code, "cannot identify the server", NULL);
}

/* Reports error unless it is NULL, and returns the exit status. */
static int status_from_error(const struct cli *cli, const char *error)
{
    return error == NULL ? CLI_OK : cli_error(cli, CLI_USAGE, "%s", error);
}

/* Appends an ACL id whose secret could be either a password or a SHA-2 or SHA-3
 * hash. If the server may use such hashes, the user must say which it is,
 * because a wrong guess would lock the user out. Returns an exit status. */
static int append_ambiguous_id(struct cli *cli, const struct corral_acl *entry,
                               struct buf *text)
{
    char *choice = text_copy_env("CORRAL_AMBIGUOUS_DIGEST");
    bool is_password = choice != NULL && strcmp(choice, "password") == 0;
    bool is_hash = choice != NULL && strcmp(choice, "hash") == 0;
    int status = choice == NULL ? check_only_sha1(cli, &is_password) : CLI_OK;

    mem_free(choice);
    if (status != CLI_OK) {
        return status;
    }
    if (is_password) {
        return status_from_error(cli, password_hash_login(entry->id, text));
    }
    if (is_hash) {
        buf_append_text(text, entry->id);
        return CLI_OK;
    }
    return cli_error(
        cli, CLI_USAGE,
        "cannot use the ACL: a digest secret could be a password or a SHA-2 or "
        "SHA-3 hash (set CORRAL_AMBIGUOUS_DIGEST to \"password\" to hash it, "
        "or to \"hash\" to store it unchanged for an Apache ZooKeeper server "
        "that uses digestAlg)");
}

/* Appends the id that the servers must store. Returns an exit status. */
static int append_acl_id(struct cli *cli, const struct corral_acl *entry,
                         bool only_sha1, struct buf *text)
{
    const char *error = acl_check_subject(entry);

    if (error != NULL) {
        return cli_error_about(cli, CLI_USAGE, error, entry->id);
    }
    if (strcmp(entry->scheme, "digest") == 0 && is_own_credential(cli, entry)) {
        error = password_hash_login(entry->id, text);
    } else if (only_sha1 || !password_resembles_long_hash(entry)) {
        error = password_hash(entry, text);
    } else {
        return append_ambiguous_id(cli, entry, text);
    }
    return status_from_error(cli, error);
}

static int read_acl(struct cli *cli, const char *text, bool only_sha1,
                    struct cli_acl *acl)
{
    struct buf hashed = {0};
    struct cli_acl given;
    const char *reason;
    int status = CLI_OK;

    if (cli_acl_parse(text, &given, &reason) != 0) {
        return cli_error_about(cli, CLI_USAGE, reason, text);
    }
    for (size_t i = 0; i < given.list.count && status == CLI_OK; i++) {
        const struct corral_acl *entry = &given.list.items[i];
        char perms[6];

        acl_perms_format(entry->perms, perms);
        buf_printf(&hashed, "%s%s:", i > 0 ? "," : "", entry->scheme);
        status = append_acl_id(cli, entry, only_sha1, &hashed);
        buf_printf(&hashed, ":%s", perms);
    }
    if (status == CLI_OK &&
        cli_acl_parse(buf_text(&hashed), acl, &reason) != 0) {
        status = cli_error(cli, CLI_USAGE, "%s", reason);
    }
    cli_acl_deinit(&given);
    buf_wipe(&hashed);
    return status;
}

int cli_read_acl(struct cli *cli, const char *text, struct cli_acl *acl)
{
    return read_acl(cli, text, false, acl);
}

int cli_read_fence_acl(struct cli *cli, const char *text, struct cli_acl *acl)
{
    return read_acl(cli, text, true, acl);
}
