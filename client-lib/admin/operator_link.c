/* Routes connections to the local server through its operator socket. */
#include "client-lib/admin/operator_link.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "client-lib/client.h"
#include "io/unix_socket.h"

int operator_link_init(struct operator_link *link, const char *path,
                       int timeout_ms)
{
    int64_t deadline_ms = clock_monotonic_ms() + timeout_ms;
    const char *why;
    int fd;

    *link = (struct operator_link){0};
    fd = unix_socket_connect(path, &link->server_uid);
    if (fd < 0) {
        return fd;
    }
    if (four_letter_send_on_socket(fd, OPERATOR_SOCKET_QUERY, timeout_ms,
                                   &link->reply, &why) != 0 ||
        !operator_info_decode(buf_bytes(&link->reply), &link->info)) {
        operator_link_deinit(link);
        return clock_monotonic_ms() >= deadline_ms ? -ETIMEDOUT : -EPROTO;
    }
    link->path = mem_copy_text(path);
    link->address = link->info.address != NULL ? link->info.address
                                               : link->info.tls_address;
    return 0;
}

void operator_link_deinit(struct operator_link *link)
{
    mem_free(link->path);
    buf_wipe(&link->reply);
    *link = (struct operator_link){0};
}

/* Returns a connected socket or a negative errno value. Fails if another user
 * has taken over the path since the server stopped. */
static int connect_to_socket(void *arg)
{
    const struct operator_link *link = arg;
    uid_t uid;
    int fd = unix_socket_connect(link->path, &uid);

    if (fd >= 0 && uid != link->server_uid) {
        (void)close(fd);
        return -EPERM;
    }
    return fd;
}

/* Opens a client of the socket, which needs neither TLS nor SASL. */
static int open_local_client(const struct operator_link *link,
                             const struct corral_options *given,
                             struct corral **client)
{
    struct corral_options options = *given;
    /* Use a numeric host, because the client waits for name resolution even
     * though it does not connect to the result. */
    char *hosts = text_printf("127.0.0.1%s", strrchr(link->address, ':'));
    int code;

    options.hosts = hosts;
    options.tls = CORRAL_TLS_OFF;
    options.tls_ca = options.tls_cert = NULL;
    options.tls_key = options.tls_password = NULL;
    options.sasl = options.sasl_user = options.sasl_password = NULL;
    options.sasl_service = options.sasl_keytab = NULL;
    code = client_open_with_connector(&options, connect_to_socket,
                                      (void *)(uintptr_t)link, client);
    mem_free(hosts);
    return code;
}

int operator_link_open_client(const struct operator_link *link,
                              const struct corral_options *options,
                              struct corral **client)
{
    int code;

    if (link != NULL && strcmp(options->hosts, link->address) == 0) {
        return open_local_client(link, options, client);
    }
    code = corral_open(options, client);
    if (code == CORRAL_OK && link != NULL && link->info.credentials != NULL) {
        /* A failure closes the session, and the next call reports it. */
        (void)corral_add_auth(*client, "digest", link->info.credentials,
                              strlen(link->info.credentials), NULL, NULL);
    }
    return code;
}

static bool is_local_server(const struct operator_link *link,
                            const struct host_name *name)
{
    char *address =
        text_printf(strchr(name->name, ':') != NULL ? "[%s]:%u" : "%s:%u",
                    name->name, (unsigned)name->port);
    bool local = strcmp(address, link->address) == 0;

    mem_free(address);
    return local;
}

/* Returns true if the local client port accepts both TLS and plaintext. */
static bool has_unified_port(const struct operator_link *link)
{
    return link->info.address != NULL && link->info.tls_address != NULL &&
           strcmp(link->info.address, link->info.tls_address) == 0;
}

int operator_link_send_word(const struct operator_link *link,
                            const struct host_name *name,
                            const struct secure *secure, const char *word,
                            int timeout_ms, struct buf *answer,
                            const char **why)
{
    int fd;

    if (link == NULL || !is_local_server(link, name)) {
        int err = four_letter_send_to_host(name, secure, word, timeout_ms,
                                           answer, why);

        /* Four-letter commands contain no secrets, and must also reach the
         * servers that have not been switched to TLS yet. */
        return err != 0 && link != NULL && secure != NULL &&
                       has_unified_port(link) && four_letter_was_cut_off(*why)
                   ? four_letter_send_to_host(name, NULL, word, timeout_ms,
                                              answer, why)
                   : err;
    }
    fd = connect_to_socket((void *)(uintptr_t)link);
    if (fd < 0) {
        *why = unix_socket_error_text(fd == -ENOENT ? -ECONNREFUSED : fd);
        return ERR_IO;
    }
    return four_letter_send_on_socket(fd, word, timeout_ms, answer, why);
}
