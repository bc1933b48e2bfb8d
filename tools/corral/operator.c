/* Finds the operator socket, and switches a command's connections to it. */
#include "tools/corral/operator.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/operator_link.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "client-lib/auth/secure.h"
#include "io/blocking.h"
#include "io/unix_socket.h"
#include "tools/corral/output.h"

#define DEFAULT_PORT 2181
#define DEFAULT_NAME "2181" OPERATOR_SOCKET_SUFFIX
#define REPLY_TIMEOUT_MS 3000 /* if TCP can be used instead */
#define RETRY_INTERVAL_MS 100

/* Holds the link, and the state that cli_operator_end() restores. */
struct cli_operator {
    struct operator_link link;
    const char *hosts;
    struct corral *client, *root_client;
    struct cli_barrier *barriers;
};

/* The sockets of the running servers in the default directories. */
struct socket_list {
    char **paths;
    size_t count, capacity;
    size_t system_count; /* The system service's sockets come first. */
    bool denied;         /* The system service's directory is unreadable. */
};

/* ---- finding the socket ---- */

static void add_sockets(struct socket_list *list, const char *dir_path)
{
    DIR *dir = opendir(dir_path);
    const struct dirent *entry;
    size_t first = list->count;

    if (dir == NULL) {
        list->denied |= errno == EACCES;
        return;
    }
    while ((entry = readdir(dir)) != NULL) {
        char *path = text_printf("%s/%s", dir_path, entry->d_name);
        struct stat info;

        if (lstat(path, &info) != 0 || !S_ISSOCK(info.st_mode) ||
            unix_socket_is_stale(path)) {
            mem_free(path);
            continue;
        }
        list->paths = mem_grow(list->paths, &list->capacity, list->count + 1,
                               sizeof(*list->paths));
        list->paths[list->count++] = path;
    }
    (void)closedir(dir);
    /* Make the choice among several suitable servers repeatable. */
    if (list->count > first) {
        qsort(list->paths + first, list->count - first, sizeof(*list->paths),
              text_compare_elements);
    }
}

static void socket_list_init(struct socket_list *list)
{
    char *user_dir = text_printf(OPERATOR_SOCKET_USER_DIR, geteuid());

    *list = (struct socket_list){0};
    /* Only root can create this directory, so its contents are trusted. */
    add_sockets(list, OPERATOR_SOCKET_SYSTEM_DIR);
    list->system_count = list->count;
    if (unix_socket_dir_is_private(user_dir)) {
        add_sockets(list, user_dir);
    }
    mem_free(user_dir);
}

static void socket_list_deinit(struct socket_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        mem_free(list->paths[i]);
    }
    mem_free(list->paths);
}

/* Connects to a listed socket, whose server must belong to the user who owns
 * the socket's directory. Returns 0 or a negative errno value. */
static int open_listed_socket(const struct socket_list *list, size_t index,
                              int timeout_ms, struct operator_link *link)
{
    struct stat dir = {.st_uid = geteuid()};
    int err;

    if (index < list->system_count &&
        stat(OPERATOR_SOCKET_SYSTEM_DIR, &dir) != 0) {
        err = -errno;
        return err != 0 ? err : -EIO;
    }
    err = operator_link_init(link, list->paths[index], timeout_ms);
    if (err == 0 && link->server_uid != dir.st_uid) {
        operator_link_deinit(link);
        return -EPERM;
    }
    return err;
}

/* Returns true if a TCP connection to the default address would reach the
 * server. A server can have the same port on another address or in another
 * network namespace. */
static bool is_default_server(const struct operator_info *info)
{
    return info->loopback_address != NULL && info->network != NULL &&
           strcmp(info->loopback_address, CLI_DEFAULT_HOSTS) == 0 &&
           strtoull(info->network, NULL, 10) == unix_socket_network_id();
}

static bool is_default_address_unused(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(DEFAULT_PORT),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    return blocking_probe(&address, sizeof(address), REPLY_TIMEOUT_MS) ==
           ECONNREFUSED;
}

/* Opens the socket of the server at the default address. Returns -ENOENT if
 * that server has no socket. Sets *path to the socket that the result is
 * about. */
static int open_default_socket(const struct socket_list *list, int timeout_ms,
                               struct operator_link *link, const char **path)
{
    int result = -ENOENT;

    for (size_t i = 0; i < list->count; i++) {
        int err;

        if (strcmp(strrchr(list->paths[i], '/') + 1, DEFAULT_NAME) != 0) {
            continue;
        }
        err = open_listed_socket(list, i, timeout_ms, link);
        if (err == 0 && !is_default_server(&link->info)) {
            operator_link_deinit(link);
            continue;
        }
        *path = list->paths[i];
        result = err;
        if (err == 0) {
            break;
        }
    }
    return result;
}

/* Opens the socket of a system service that is not at the default address, but
 * only for a command that changes nothing. The user may have meant a server
 * that has just exited. */
static bool open_system_socket(const struct cli *cli, int flags,
                               const struct socket_list *list, int timeout_ms,
                               struct operator_link *link)
{
    if (list->system_count != 1 || !is_default_address_unused() ||
        open_listed_socket(list, 0, timeout_ms, link) != 0) {
        return false;
    }
    if ((flags & CLI_INSPECTS) != 0) {
        cli_notice(cli,
                   "no server is listening at " CLI_DEFAULT_HOSTS
                   "; using this machine's server at %.300s",
                   link->address);
        return true;
    }
    cli_notice(cli,
               "to run this command on this machine's server at %.300s, add "
               "--operator",
               link->address);
    operator_link_deinit(link);
    return false;
}

/* Opens the socket for an administrative command that would otherwise connect
 * to the default address. waits is true if the user expects a server to start
 * there. Returns false if the command must use TCP. */
static bool open_automatic_socket(const struct cli *cli, int flags, bool waits,
                                  struct operator_link *link)
{
    int timeout_ms =
        cli->timeout_ms < REPLY_TIMEOUT_MS ? cli->timeout_ms : REPLY_TIMEOUT_MS;
    struct socket_list list;
    const char *path;
    bool opened;
    int err;

    socket_list_init(&list);
    err = open_default_socket(&list, timeout_ms, link, &path);
    opened =
        err == 0 || (err == -ENOENT && !waits &&
                     open_system_socket(cli, flags, &list, timeout_ms, link));
    socket_list_deinit(&list);
    return opened;
}

/* ---- requested sockets ---- */

static int report_socket_error(const struct cli *cli, const char *path, int err)
{
    const char *cause = unix_socket_error_text(err);
    int status = CLI_UNREACHABLE;
    char *text;

    switch (-err) {
        case EACCES:
            status = CLI_NO_AUTH;
            cause = "permission denied; use sudo, or run corral as the user "
                    "that runs the server";
            break;
        case EPERM:
            status = CLI_NO_AUTH;
            cause = "its process does not belong to the owner of the directory";
            break;
        case ENOENT:
        case ECONNREFUSED:
            cause = "no server is listening there; start the server, or check "
                    "operatorSocket in its zoo.cfg";
            break;
        case ETIMEDOUT:
            cause = "the server did not reply within the timeout";
            break;
        case EPROTO:
            cause = "the server is stopping or has too many operator "
                    "connections, or the socket belongs to another program";
            break;
        case ENAMETOOLONG:
            status = CLI_USAGE;
            break;
        default:
            break;
    }
    text = text_printf("cannot use the operator socket (%s)", cause);
    status = cli_error_about(cli, status, text, path);
    mem_free(text);
    return status;
}

static int report_unselected_sockets(const struct cli *cli,
                                     const struct socket_list *list)
{
    char *text =
        cli->hosts == cli_default_hosts && list->count > 1
            ? mem_copy_text("several servers on this machine have an operator "
                            "socket (select a socket with --socket PATH)")
            : text_printf(
                  "no operator socket belongs to %.300s (to use one of "
                  "this machine's sockets anyway, specify --socket PATH)",
                  cli->hosts);
    struct buf paths = {0};
    int status;

    for (size_t i = 0; i < list->count; i++) {
        buf_printf(&paths, "%s%s", i > 0 ? ", " : "", list->paths[i]);
    }
    status = cli_error_about(cli, CLI_USAGE, text, buf_text(&paths));
    mem_free(text);
    buf_deinit(&paths);
    return status;
}

/* Works like open_default_socket(), but tries every socket, and accepts any
 * client port of the command's servers. */
static int open_specified_socket(const struct cli *cli,
                                 const struct socket_list *list,
                                 struct operator_link *link, const char **path)
{
    int result = -ENOENT;

    for (size_t i = 0; i < list->count; i++) {
        int err = open_listed_socket(list, i, cli->timeout_ms, link);

        if (err != 0) {
            *path = list->paths[i];
            result = err;
        } else if (operator_link_is_listed(link, cli->hosts)) {
            return 0;
        } else {
            operator_link_deinit(link);
        }
    }
    return result;
}

/* Opens the socket of a server that the command would use without --operator.
 * If the user has specified no servers and nothing listens at the default
 * address, opens the only socket. If may_retry is true and the socket may still
 * appear, returns CLI_HANDLED instead of reporting an error. */
static int open_any_socket(const struct cli *cli, bool may_retry,
                           struct operator_link *link)
{
    const char *path = OPERATOR_SOCKET_SYSTEM_DIR;
    bool specified = cli->hosts != cli_default_hosts;
    struct socket_list list;
    int err, status;

    socket_list_init(&list);
    err = specified ? open_specified_socket(cli, &list, link, &path)
                    : open_default_socket(&list, cli->timeout_ms, link, &path);
    if (err == -ENOENT && list.count == 1 && !specified) {
        path = list.paths[0];
        /* The default address may be the second port of this server. */
        err = is_default_address_unused()
                  ? open_listed_socket(&list, 0, cli->timeout_ms, link)
                  : open_specified_socket(cli, &list, link, &path);
    } else if (err == -ENOENT && list.count == 0 && list.denied) {
        err = -EACCES;
    }
    if (err != -ENOENT) {
        status = err == 0 ? CLI_OK : report_socket_error(cli, path, err);
    } else if (may_retry && (specified || list.count <= 1)) {
        status = CLI_HANDLED;
    } else if (list.count > 0) {
        status = report_unselected_sockets(cli, &list);
    } else {
        status = cli_error(
            cli, CLI_UNREACHABLE,
            "cannot find an operator socket in " OPERATOR_SOCKET_SYSTEM_DIR
            " or " OPERATOR_SOCKET_USER_DIR
            " (check that a server is running on this machine, and run corral "
            "as the server's user or specify the socket with --socket PATH)",
            geteuid());
    }
    socket_list_deinit(&list);
    return status;
}

/* Works like open_any_socket(), but opens the socket that the user named. */
static int open_named_socket(const struct cli *cli, bool may_retry,
                             struct operator_link *link)
{
    int err = operator_link_init(link, cli->socket_path, cli->timeout_ms);

    if (may_retry && (err == -ENOENT || err == -ECONNREFUSED)) {
        return CLI_HANDLED;
    }
    return err == 0 ? CLI_OK : report_socket_error(cli, cli->socket_path, err);
}

static int wait_for_socket(struct cli *cli, int wait_ms,
                           struct operator_link *link)
{
    int64_t deadline_ms = clock_monotonic_ms() + wait_ms;

    for (;;) {
        bool may_retry = clock_monotonic_ms() < deadline_ms;
        int status = cli->socket_path != NULL
                         ? open_named_socket(cli, may_retry, link)
                         : open_any_socket(cli, may_retry, link);

        if (status != CLI_HANDLED) {
            return status;
        }
        (void)poll(NULL, 0, RETRY_INTERVAL_MS);
        if (cli_is_interrupted(cli)) {
            return cli_signal_exit_status(cli, cli->signal);
        }
    }
}

static int check_request(const struct cli *cli, int flags)
{
    if ((flags & (CLI_PROXY | CLI_OWN_SERVERS)) != 0) {
        return cli_error(cli, CLI_USAGE,
                         "this command cannot use the operator socket (omit "
                         "--operator and --socket)");
    }
    if (cli->servers_option_given && !cli->shell) {
        return cli_error(cli, CLI_USAGE,
                         "--servers cannot be combined with --operator or "
                         "--socket, which select a server on this machine");
    }
    /* Every path would silently refer to a different znode. */
    if (cli_get_chroot(cli)[0] != '\0') {
        return cli_error_about(
            cli, CLI_USAGE,
            "the operator socket cannot be used while CORRAL_SERVERS or the "
            "configuration file specifies a chroot",
            cli->hosts);
    }
    return CLI_OK;
}

/* ---- switching ---- */

/* Returns the TLS settings with which this machine's server would identify
 * itself to the other servers. */
static struct corral_options server_tls(const struct operator_info *info)
{
    return (struct corral_options){
        .tls = info->tls_any_name != NULL ? CORRAL_TLS_ANY_NAME : CORRAL_TLS_ON,
        .tls_ca = info->tls_ca,
        .tls_cert = info->tls_cert,
        .tls_key = info->tls_key,
        .tls_password = info->tls_password};
}

static struct tls_upgrade plan_tls_upgrade(const struct operator_info *info)
{
    struct tls_upgrade upgrade = {.options = server_tls(info)};
    const char *colon =
        info->tls_address == NULL ? NULL : strrchr(info->tls_address, ':');

    if (colon != NULL) {
        upgrade.local_port = (uint16_t)strtoul(colon + 1, NULL, 10);
        upgrade.is_unified = strcmp(info->address, info->tls_address) == 0;
    }
    return upgrade;
}

static bool tls_files_are_usable(const struct corral_options *options)
{
    struct secure *secure;

    if (secure_create(options, &secure) != CORRAL_OK) {
        return false;
    }
    secure_release(secure);
    return true;
}

/* Works like server_tls(), but omits files that are unusable. */
static struct corral_options borrow_server_tls(const struct cli *cli,
                                               struct operator_link *link)
{
    struct corral_options options = server_tls(&link->info);

    if (tls_files_are_usable(&options)) {
        return options;
    }
    /* Continue, because the local server is reachable without these files. */
    cli_notice(cli,
               "cannot use the server's certificate for connections to other "
               "servers (%s); specify a client certificate instead (see "
               "'corral help tls')",
               corral_reason());
    link->tls_files_unusable = true;
    /* Keep the CA, or the other servers' certificates would seem invalid. */
    options.tls_cert = options.tls_key = options.tls_password = NULL;
    return tls_files_are_usable(&options)
               ? options
               : (struct corral_options){.tls = CORRAL_TLS_ON};
}

/* Chooses between the plaintext and the TLS ports of the other servers. TLS
 * options take precedence over the server's files. SASL is never needed,
 * because the operator credentials are always accepted. */
static struct corral_options choose_transport(const struct cli *cli,
                                              struct operator_link *link)
{
    struct corral_options given = security_client_options(&cli->access);
    const struct operator_info *info = &link->info;

    if (!cli->tls_option_given && info->prefers_tls == NULL &&
        info->address != NULL) {
        /* Four-letter commands contain no secrets, so only sessions depend on
         * whether the other servers accept this server's certificate. */
        if (!cli->access.tls_chosen || given.tls != CORRAL_TLS_OFF) {
            link->upgrade = plan_tls_upgrade(info);
        }
        return (struct corral_options){0};
    }
    if (info->tls_address != NULL) {
        link->address = info->tls_address;
    }
    if (!cli->tls_option_given) {
        return borrow_server_tls(cli, link);
    }
    return (struct corral_options){.tls = given.tls,
                                   .tls_ca = given.tls_ca,
                                   .tls_cert = given.tls_cert,
                                   .tls_key = given.tls_key,
                                   .tls_password = given.tls_password};
}

/* Takes ownership of the link. Sets the shell's session aside, so that the
 * session survives and never has the operator's role. */
static void switch_to_socket(struct cli *cli, const struct operator_link *link)
{
    struct cli_operator *operator_state = MEM_NEW(struct cli_operator);

    *operator_state = (struct cli_operator){.link = *link,
                                            .hosts = cli->hosts,
                                            .client = cli->client,
                                            .root_client = cli->root_client,
                                            .barriers = cli->barriers};
    secure_use_server_list(link->info.revoked_keys);
    secure_use_trust_password(link->info.trust_password);
    cli->operator_options = choose_transport(cli, &operator_state->link);
    cli->operator_state = operator_state;
    cli->operator_link = &operator_state->link;
    cli->hosts = operator_state->link.address;
    cli->client = cli->root_client = NULL;
    cli->barriers = NULL;
    cli->auths_first = cli->operator_requested ? cli->environment_auths_count
                                               : cli->auths_count;
}

static bool has_credentials(const struct cli *cli)
{
    struct corral_options given = security_client_options(&cli->access);

    return cli->auths_count > 0 || cli->auth_given || given.sasl != NULL ||
           given.tls != CORRAL_TLS_OFF;
}

int cli_operator_begin(struct cli *cli, int flags, int wait_ms)
{
    bool automatic =
        (flags & CLI_ADMIN) != 0 && cli->hosts == cli_default_hosts &&
        !cli->servers_option_given && !cli->credential_option_given;
    struct operator_link link = {0};
    int status = cli->operator_requested ? check_request(cli, flags) : CLI_OK;

    if (status != CLI_OK || cli->operator_link != NULL) {
        return status;
    }
    if (cli->operator_requested || (automatic && cli->socket_path != NULL)) {
        if (cli->timeout_given && wait_ms < cli->timeout_ms) {
            wait_ms = cli->timeout_ms;
        }
        status = wait_for_socket(cli, wait_ms, &link);
        if (status == CLI_OK) {
            switch_to_socket(cli, &link);
        }
    } else if (automatic && !has_credentials(cli) &&
               open_automatic_socket(
                   cli, flags, wait_ms > 0 || cli->timeout_given, &link)) {
        switch_to_socket(cli, &link);
    }
    return status;
}

void cli_operator_end(struct cli *cli)
{
    struct cli_operator *operator_state = cli->operator_state;

    if (operator_state == NULL) {
        return;
    }
    cli_close_session(cli);
    cli->hosts = operator_state->hosts;
    cli->client = operator_state->client;
    cli->root_client = operator_state->root_client;
    cli->barriers = operator_state->barriers;
    cli->auths_first = 0;
    cli->operator_state = NULL;
    cli->operator_link = NULL;
    operator_link_deinit(&operator_state->link);
    mem_free(operator_state);
}
