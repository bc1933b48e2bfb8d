/* Decides whether a password may be sent over a plaintext connection. */
#include "tools/corral/passwords.h"

#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/parse.h"
#include "base/text_file.h"
#include "client-lib/admin/tls_upgrade.h"
#include "tools/corral/output.h"

static bool lists_host(struct slice hosts, struct slice host)
{
    bool found = false;

    while (hosts.len > 0 && !found) {
        found = slice_equal(parse_field(&hosts, ','), host);
    }
    return found;
}

/* Returns true if the hosts are the proxy of the guard that has started this
 * process. The guard decides for itself whether to forward a password. */
static bool is_own_guard(const char *hosts)
{
    char *guard = text_copy_env(CLI_GUARD_VARIABLE);
    bool found = hosts != NULL && guard != NULL;
    struct slice rest = slice_from_text(found ? hosts : "");

    while (found && rest.len > 0) {
        found = lists_host(parse_until(slice_from_text(guard), '/'),
                           parse_until(parse_field(&rest, ','), '/'));
    }
    mem_free(guard);
    return found;
}

static bool is_refused(const struct cli *cli, const char *hosts,
                       const char *scheme)
{
    return cli->refuses_passwords && strcmp(scheme, "ip") != 0 &&
           !is_own_guard(hosts);
}

static bool has_refused_password(const struct cli *cli, const char *hosts)
{
    const char *sasl = cli_client_options(cli).sasl;
    /* An eavesdropper can guess the password from a DIGEST-MD5 exchange. */
    bool found = sasl != NULL && strcasecmp(sasl, "DIGEST-MD5") == 0 &&
                 is_refused(cli, hosts, "sasl");

    for (size_t i = cli->auths_first; i < cli->auths_count && !found; i++) {
        found = is_refused(cli, hosts, cli->auths[i].scheme);
    }
    return found;
}

int cli_check_password(const struct cli *cli, const char *scheme)
{
    return is_refused(cli, cli->hosts, scheme)
               ? cli_error(cli, CLI_USAGE, CONFIG_FILE_PASSWORD_REFUSAL)
               : CLI_OK;
}

int cli_check_passwords(const struct cli *cli, const char *hosts)
{
    return has_refused_password(cli, hosts)
               ? cli_error(cli, CLI_USAGE, CONFIG_FILE_PASSWORD_REFUSAL)
               : CLI_OK;
}

const char *cli_session_refusal(const struct cli *cli, const char *hosts)
{
    const char *refusal =
        has_refused_password(cli, hosts) ? CONFIG_FILE_PASSWORD_REFUSAL : NULL;

    if (cli->operator_link != NULL ||
        !security_defaults_to_plaintext(&cli->access)) {
        return refusal;
    }
    for (size_t i = 0; i < cli->auths_count && refusal == NULL; i++) {
        refusal =
            tls_upgrade_refusal(hosts, slice_from_text(cli->auths[i].cert));
    }
    return refusal;
}
