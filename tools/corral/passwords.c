/* Decides whether a password may be sent over a plaintext connection. */
#include "tools/corral/passwords.h"

#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/parse.h"
#include "base/text_file.h"
#include "client-lib/net/operator_password.h"
#include "proto/address.h"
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

/* Returns why the credentials must not be sent to the hosts, if they are the
 * operator's. Otherwise, returns NULL. */
static const char *operator_refusal(const struct cli *cli, const char *hosts,
                                    struct slice credentials)
{
    return cli->operator_link == NULL &&
                   security_defaults_to_plaintext(&cli->access)
               ? operator_password_refusal(hosts, credentials)
               : NULL;
}

int cli_check_password(const struct cli *cli, const char *scheme,
                       const char *credentials)
{
    const char *refusal =
        is_refused(cli, cli->hosts, scheme)
            ? CONFIG_FILE_PASSWORD_REFUSAL
            : operator_refusal(cli, cli->hosts, slice_from_text(credentials));

    return refusal != NULL ? cli_error(cli, CLI_USAGE, "%s", refusal) : CLI_OK;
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

    for (size_t i = 0; i < cli->auths_count && refusal == NULL; i++) {
        refusal =
            operator_refusal(cli, hosts, slice_from_text(cli->auths[i].cert));
    }
    return refusal;
}

const char *cli_relay_refusal(const struct cli *cli, const struct hosts *hosts,
                              struct slice credentials)
{
    size_t count;
    const struct host_name *names = hosts_names(hosts, &count);

    if (!operator_password_matches(credentials) ||
        !security_defaults_to_plaintext(&cli->access)) {
        return NULL;
    }
    for (size_t i = 0; i < count; i++) {
        if (!address_host_is_local(names[i].name)) {
            return "cannot send the operator's password unencrypted to another "
                   "machine (use --tls-dir, or set CORRAL_TLS=off to allow "
                   "plaintext)";
        }
    }
    return NULL;
}
