/* Logs refused clients and requests. The logger counts repeated lines instead
 * of printing each one (see base/log.h). */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "server/clients/clients_internal.h"

void net_format_remote_address(const struct net_from *from, char *text,
                               size_t size)
{
    char address[64];
    bool six;

    net_address_format(from->key, address, sizeof(address));
    six = strchr(address, ':') != NULL;
    (void)snprintf(text, size, six ? "/[%s]:%u" : "/%s:%u", address,
                   from->port);
}

static void begin_refusal_line(struct log_line *line, const char *event,
                               const struct net_from *from, const char *why)
{
    log_begin(line, LOG_WARN, event);
    log_text(line, "reason", why);
    if (from != NULL) {
        char address[64];

        net_address_format(from->key, address, sizeof(address));
        log_text(line, "address", address);
        log_int(line, "port", from->port);
    }
}

void net_log_refused(const struct net_from *from, const char *why)
{
    struct log_line line;

    begin_refusal_line(&line, "client_refused", from, why);
    log_end(&line);
}

void net_log_tls_refused(const struct net_from *from, const char *reason)
{
    struct log_line line;

    begin_refusal_line(&line, "client_refused", from,
                       "the TLS handshake failed");
    log_text(&line, "tls", reason);
    log_end(&line);
}

void net_log_too_big(const char *event, const struct net_from *from,
                     const struct net_size *size)
{
    struct log_line line;

    begin_refusal_line(&line, event, from, size->why);
    log_int(&line, "bytes", size->bytes);
    log_int(&line, "limit", size->max);
    if (size->key != NULL) {
        log_text(&line, "key", size->key);
    }
    log_end(&line);
}
