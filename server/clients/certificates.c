/* Loads the certificates of the TLS client ports at startup, and reloads them
 * when a file changes or on SIGHUP. Existing connections keep their old
 * certificates. */
#include "server/certificates.h"

#include <limits.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "io/tls/tls.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"

#define CHECK_INTERVAL_S 1

static void log_certificate_error(const char *event, const struct buf *why)
{
    struct log_line line;

    log_begin(&line, LOG_ERROR, event);
    log_slice(&line, "reason", buf_bytes(why));
    log_end(&line);
}

static void finish_reload(struct net_certificates *certificates)
{
    struct tls_context *made, *none;
    struct buf why = {0};

    if (certificates_finish_load(certificates->reading, &made, &none, &why) ==
        0) {
        tls_context_destroy(certificates->context);
        certificates->context = made;
        certificates->daily_ms = 0;
        log_event(LOG_INFO, "certificates_read", "days_left=%d",
                  tls_context_days_left(certificates->context));
    } else {
        /* The old certificates remain in use. */
        log_certificate_error("certificates_failed", &why);
    }
    buf_deinit(&why);
    certificates->reading = NULL;
}

/* Checks the certificate's expiry and requests a reload once a day. The reload
 * rotates the session ticket keys, so that a leaked key cannot decrypt older
 * connections. */
static void run_daily_check(struct net_certificates *certificates,
                            const char *key)
{
    bool is_new = certificates->daily_ms == 0;

    if (certificate_check_expiry(certificates->context, key,
                                 &certificates->daily_ms,
                                 clock_monotonic_ms())) {
        certificates->reload_requested |= !is_new;
    }
}

/* Starts a certificate reload if one was requested or the files have changed.
 * Changed files may still be being written, so they are read only after two
 * consecutive checks find the same file metadata. */
static void reload_if_needed(struct net_client *net)
{
    struct net_certificates *certificates = &net->certificates;
    uint64_t stamp;

    if (certificates->reading != NULL) {
        if (!certificates_are_loaded(certificates->reading)) {
            return;
        }
        finish_reload(certificates);
    }
    run_daily_check(certificates,
                    config_tls_certificate_key(&net->config->client_tls));
    stamp = config_tls_files_hash(&net->config->client_tls);
    if (certificates->reload_requested ||
        (stamp == certificates->seen && stamp != certificates->used)) {
        certificates->reload_requested = false;
        certificates->used = stamp;
        certificates->reading =
            certificates_start_load(&net->config->client_tls, false);
    }
    certificates->seen = stamp;
}

static void on_check_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    reload_if_needed(arg);
}

void net_client_reload(struct net_client *net)
{
    if (net->certificates.context != NULL) {
        net->certificates.reload_requested = true;
        reload_if_needed(net);
    }
}

int net_certificates_open(struct net_client *net)
{
    static const struct timeval every = {CHECK_INTERVAL_S, 0};
    struct net_certificates *certificates = &net->certificates;
    const struct config *config = net->config;
    struct buf why = {0};
    int err = config_tls_create_id_rule(&config->client_ids, &certificates->ids,
                                        &why);

    CHECK(err == 0); /* config_read() has already validated the rule. */
    certificates->used = config_tls_files_hash(&config->client_tls);
    certificates->seen = certificates->used;
    err = config_tls_create_context(&config->client_tls, true,
                                    &certificates->context, &why);
    if (err != 0) {
        log_certificate_error("start_failed", &why);
    } else {
        CHECK(event_assign(&certificates->check_timer, net->base, -1,
                           EV_PERSIST, on_check_timer, net) == 0);
        CHECK(event_add(&certificates->check_timer, &every) == 0);
    }
    buf_deinit(&why);
    return err;
}

int net_client_certificate_days(const struct net_client *net)
{
    return net->certificates.context == NULL
               ? INT_MAX
               : tls_context_days_left(net->certificates.context);
}

void net_certificates_close(struct net_client *net)
{
    struct net_certificates *certificates = &net->certificates;

    if (certificates->context != NULL) {
        (void)event_del(&certificates->check_timer);
    }
    if (certificates->reading != NULL) {
        finish_reload(certificates);
    }
    tls_context_destroy(certificates->context);
    tls_id_rule_destroy(certificates->ids);
}
