/* Parses the options of a relay, as relay_options.h describes. */
#include "tools/corral/recipes/relay_options.h"

#include <pwd.h>
#include <string.h>
#include <sys/resource.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "client-lib/auth/sasl.h"
#include "client-lib/auth/secure.h"
#include "proto/client.h"
#include "tools/corral/output.h"
#include "tools/corral/passwords.h"
#include "tools/corral/text.h"

static bool find_user(const char *name, uid_t *user)
{
    struct passwd entry, *found = NULL;
    char memory[4096];
    int64_t number;

    if (getpwnam_r(name, &entry, memory, sizeof(memory), &found) == 0 &&
        found != NULL) {
        *user = found->pw_uid;
        return true;
    }
    if (!cli_parse_int(name, 0, UINT32_MAX - 1, &number)) {
        return false;
    }
    *user = (uid_t)number;
    return true;
}

int relay_options_parse_users(struct relay_options *options, const char *names)
{
    char *copy = mem_copy_text(names == NULL ? "" : names);
    char *rest = copy, *name;
    size_t max = RELAY_USERS_MAX - options->users_count;
    int status = CLI_OK;

    while (names != NULL && status == CLI_OK &&
           (name = strsep(&rest, ",")) != NULL) {
        if (options->users_count == RELAY_USERS_MAX) {
            status = cli_error(options->cli, CLI_USAGE,
                               "%s: --user accepts at most %zu users",
                               options->command, max);
        } else if (!find_user(name, &options->users[options->users_count++])) {
            status = cli_error(options->cli, CLI_USAGE,
                               "%s: no such user: '%.64s' (--user expects a "
                               "comma-separated list of user names or IDs)",
                               options->command, name);
        }
    }
    mem_free(copy);
    return status;
}

/* Returns true if the server list contains the relay's own address, which
 * happens if --servers was omitted. Other aliases of that address are detected
 * when the relay connects. */
static bool is_relay_in_server_list(const struct hosts *hosts, uint16_t port)
{
    size_t count;
    const struct host_name *names = hosts_names(hosts, &count);

    for (size_t i = 0; i < count; i++) {
        if (names[i].port == port &&
            text_has_word("127.0.0.1 localhost ::1", names[i].name)) {
            return true;
        }
    }
    return false;
}

int relay_options_parse_servers(struct relay_options *options, uint16_t port)
{
    struct cli *cli = options->cli;
    const char *reason;
    char *message;
    int status;

    if (hosts_create(cli->hosts, &options->hosts, &reason) != 0) {
        return cli_error_about(cli, CLI_USAGE, reason, cli->hosts);
    }
    if (!is_relay_in_server_list(options->hosts, port)) {
        return CLI_OK;
    }
    message = text_printf("%s: the --listen address is also in the server list "
                          "(set --servers to the ensemble's addresses)",
                          options->command);
    status = cli_error_about(cli, CLI_USAGE, message, cli->hosts);
    mem_free(message);
    return status;
}

int relay_options_load_credentials(struct relay_options *options)
{
    struct cli *cli = options->cli;
    const char *refusal = NULL;
    struct corral_options client;

    for (size_t i = 0; i < cli->auths_count && refusal == NULL; i++) {
        refusal = cli_relay_refusal(cli, options->hosts,
                                    slice_from_text(cli->auths[i].cert));
    }
    if (refusal != NULL) {
        return cli_error(cli, CLI_USAGE, "%s: %s", options->command, refusal);
    }
    security_prompt_for_password(&cli->access);
    client = security_client_options(&cli->access);
    if (secure_create(&client, &options->secure) != CORRAL_OK ||
        sasl_user_create(&client, &options->sasl_user) != CORRAL_OK) {
        return cli_error(cli, CLI_USAGE, "%s", corral_reason());
    }
    for (size_t i = 0; i < cli->auths_count; i++) {
        const struct client_request request = {
            .xid = ZK_XID_AUTH,
            .op = ZK_OP_AUTH,
            .auth = {.scheme = slice_from_text(cli->auths[i].scheme),
                     .auth = slice_from_text(cli->auths[i].cert)}};

        client_request_encode(&request, &options->auths);
    }
    return CLI_OK;
}

static void print_warning(void *arg, const char *text)
{
    const struct relay_options *options = arg;

    cli_notice(options->cli, "%s: %s", options->command, text);
}

static const char *check_forwarded_password(void *arg, struct slice credentials)
{
    const struct relay_options *options = arg;

    return options->cli->refuses_passwords
               ? CONFIG_FILE_PASSWORD_REFUSAL
               : cli_relay_refusal(options->cli, options->hosts, credentials);
}

struct relay_settings relay_options_settings(struct relay_options *options,
                                             struct event_base *base)
{
    return (struct relay_settings){
        .base = base,
        .hosts = options->hosts,
        .secure = options->secure,
        .credentials = {options->sasl_user, buf_bytes(&options->auths)},
        .users = options->users,
        .users_count = options->users_count,
        .no_early_moves = options->cli->no_early_moves,
        .password_refusal = check_forwarded_password,
        .password_arg = options,
        .warn = print_warning,
        .arg = options,
    };
}

void relay_options_deinit(struct relay_options *options)
{
    hosts_destroy(options->hosts);
    secure_release(options->secure);
    sasl_user_destroy(options->sasl_user);
    buf_wipe(&options->auths);
}

void relay_raise_descriptor_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        /* On failure, continue with the lower limit. */
        (void)setrlimit(RLIMIT_NOFILE, &limit);
    }
}
