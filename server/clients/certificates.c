/* Loads the certificates of the TLS client ports at startup, and reloads them
 * when a file changes or on SIGHUP. Existing connections keep their old
 * certificates, and are closed only if the client's key is revoked. */
#include "server/certificates.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "io/tls/tls.h"
#include "server/clients/clients_internal.h"
#include "server/config/config.h"
#include "server/loop_input.h"

static void apply_new_certificates(struct net_client *net)
{
    const struct tls_context *context = net->certificates.files.current.accepts;
    char key[TLS_FINGERPRINT_TEXT_SIZE];

    net->certificates.daily_ms = 0;
    log_event(LOG_INFO, "certificates_read",
              "days_left=%d revoked_keys=%zu fingerprint=%s",
              tls_context_days_left(context),
              tls_context_revoked(context)->count,
              tls_fingerprint_format(tls_context_fingerprint(context), key));
    for (size_t i = 0; i < net->slots.used; i++) {
        if (net->slots.conns[i] != NULL && net->slots.conns[i]->opened) {
            (void)client_conn_close_if_revoked(net, net->slots.conns[i]);
        }
    }
}

/* Checks the certificate's expiry and requests a reload once a day. The reload
 * rotates the session ticket keys, so that a leaked key cannot decrypt older
 * connections. */
static void run_daily_check(struct net_certificates *certificates,
                            const char *key)
{
    bool is_new = certificates->daily_ms == 0;

    if (certificate_check_expiry(certificates->files.current.accepts, key,
                                 &certificates->daily_ms,
                                 clock_monotonic_ms())) {
        certificates->files.reload_requested |= !is_new;
    }
}

static void on_check_timer(evutil_socket_t fd, short what, void *arg)
{
    struct net_client *net = arg;

    (void)fd;
    (void)what;
    if (certificates_poll(&net->certificates.files, clock_monotonic_ms())) {
        apply_new_certificates(net);
    }
    run_daily_check(&net->certificates,
                    config_tls_certificate_key(&net->config->client_tls));
}

void net_client_reload(struct net_client *net)
{
    net->certificates.files.reload_requested = true;
}

int net_certificates_open(struct net_client *net)
{
    static const struct timeval every = {0, CERTIFICATES_POLL_MS * 1000};
    struct net_certificates *certificates = &net->certificates;
    const struct config *config = net->config;
    struct buf why = {0};
    int err = config_tls_create_id_rule(&config->client_ids, &certificates->ids,
                                        &why);

    CHECK(err == 0); /* config_read() has already validated the rule. */
    err = certificates_open(&certificates->files, config,
                            loop_membership(net->loop), &config->client_tls,
                            &why);
    if (err != 0) {
        log_single_field(LOG_ERROR, "start_failed", "reason", buf_text(&why));
    } else {
        CHECK(event_assign(&certificates->check_timer, net->base, -1,
                           EV_PERSIST, on_check_timer, net) == 0);
        CHECK(event_add(&certificates->check_timer, &every) == 0);
    }
    buf_deinit(&why);
    return err;
}

const struct certificates *net_client_certificates(const struct net_client *net)
{
    return &net->certificates.files;
}

void net_certificates_close(struct net_client *net)
{
    struct net_certificates *certificates = &net->certificates;

    if (certificates->files.current.accepts != NULL) {
        (void)event_del(&certificates->check_timer);
    }
    certificates_close(&certificates->files);
    tls_id_rule_destroy(certificates->ids);
}
