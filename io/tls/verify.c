/* Adjusts OpenSSL's certificate verification to match Java's, and limits how
 * long a session can be resumed without verifying the certificate again. */
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "io/tls/tls_internal.h"

/* ---- trusted certificates ---- */

/* Returns true for errors that concern a CRL. These are ignored for the trust
 * anchor, which is not itself checked (RFC 5280, section 6.1, and as in Java).
 * OpenSSL would otherwise require a CRL from the anchor's issuer. */
static bool is_crl_error(int error)
{
    return error == X509_V_ERR_UNABLE_TO_GET_CRL ||
           error == X509_V_ERR_UNABLE_TO_GET_CRL_ISSUER ||
           error == X509_V_ERR_UNABLE_TO_DECODE_ISSUER_PUBLIC_KEY ||
           error == X509_V_ERR_KEYUSAGE_NO_CRL_SIGN ||
           error == X509_V_ERR_CRL_SIGNATURE_FAILURE ||
           error == X509_V_ERR_CRL_NOT_YET_VALID ||
           error == X509_V_ERR_CRL_HAS_EXPIRED ||
           error == X509_V_ERR_CRL_PATH_VALIDATION_ERROR ||
           error == X509_V_ERR_DIFFERENT_CRL_SCOPE;
}

static bool is_expiry_or_revocation_error(int error)
{
    return error == X509_V_ERR_CERT_NOT_YET_VALID ||
           error == X509_V_ERR_CERT_HAS_EXPIRED ||
           error == X509_V_ERR_CERT_REVOKED;
}

/* The verification callback, which OpenSSL calls for each error and for each
 * valid certificate. Ignores CRL, expiry and revocation errors of the trust
 * anchor; these occur only after the chain is known to end in a trusted
 * certificate. The peer's own certificate can still expire, even if it is the
 * trust anchor. */
static int on_verify_error(int ok, X509_STORE_CTX *store)
{
    int error = X509_STORE_CTX_get_error(store);
    int depth = X509_STORE_CTX_get_error_depth(store);
    int last = sk_X509_num(X509_STORE_CTX_get0_chain(store)) - 1;

    if (ok == 1 || depth != last ||
        !(is_crl_error(error) ||
          (depth > 0 && is_expiry_or_revocation_error(error)))) {
        return ok;
    }
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

const char *tls_context_verify(const struct tls_context *context,
                               const struct tls_context *verifier,
                               bool checks_dates)
{
    STACK_OF(X509) *chain = NULL;
    const char *cause = NULL;
    X509_STORE_CTX *store;

    if (SSL_CTX_get_verify_mode(verifier->ssl) == SSL_VERIFY_NONE) {
        return NULL;
    }
    (void)SSL_CTX_get0_chain_certs(context->ssl, &chain);
    store = X509_STORE_CTX_new();
    CHECK(store != NULL);
    CHECK(X509_STORE_CTX_init(store, SSL_CTX_get_cert_store(verifier->ssl),
                              SSL_CTX_get0_certificate(context->ssl),
                              chain) == 1);
    (void)X509_STORE_CTX_set_default(store, context->server ? "ssl_server"
                                                            : "ssl_client");
    X509_STORE_CTX_set_verify_cb(store, on_verify_error);
    if (!checks_dates) {
        X509_STORE_CTX_set_flags(store, X509_V_FLAG_NO_CHECK_TIME);
    }
    if (X509_verify_cert(store) != 1) {
        cause = X509_verify_cert_error_string(X509_STORE_CTX_get_error(store));
    } else if (verifier->servers_only &&
               !verify_is_server_certificate(
                   SSL_CTX_get0_certificate(context->ssl))) {
        cause = "it must be reissued with the extended key usages serverAuth "
                "and clientAuth";
    }
    X509_STORE_CTX_free(store);
    ERR_clear_error();
    return cause;
}

/* ---- session resumption ---- */

/* Returns the number of seconds until the earliest expiry in the chain, limited
 * to most. The trust anchor is ignored unless it is the peer's own
 * certificate. */
static long seconds_until_chain_expiry(STACK_OF(X509) * chain, long most)
{
    int count = sk_X509_num(chain);

    for (int i = 0; i < count && (i == 0 || i < count - 1); i++) {
        int days, seconds;

        if (ASN1_TIME_diff(&days, &seconds, NULL,
                           X509_get0_notAfter(sk_X509_value(chain, i))) != 1) {
            return 0;
        }
        if (days < most / 86400 + 1 && days * 86400L + seconds < most) {
            most = days * 86400L + seconds;
        }
    }
    return most > 0 ? most : 0;
}

/* Allows the curve of the client's certificate. In TLS 1.2, the list of key
 * exchange groups also restricts the curves of certificates. Changing the list
 * is safe here, because the key exchange group has already been chosen and the
 * CA has approved the curve. */
static void allow_certificate_curve(SSL *ssl, const X509 *certificate)
{
    char name[64];
    size_t len;

    if (EVP_PKEY_get_group_name(X509_get0_pubkey(certificate), name,
                                sizeof(name), &len) == 1) {
        /* On failure, the certificate's curve remains disallowed. */
        (void)SSL_set1_groups_list(ssl, name);
    }
}

static int verify_certificate_chain(X509_STORE_CTX *store, void *arg)
{
    SSL *ssl =
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    const struct shared_revoked *revoked = SSL_get_app_data(ssl);
    int ok = X509_verify_cert(store);

    (void)arg;
    if (ok == 1 && revoked != NULL &&
        tls_revoked_contains(
            &revoked->list,
            tls_fingerprint_of(X509_STORE_CTX_get0_cert(store)))) {
        X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
        return 0;
    }
    if (ok == 1 && SSL_is_server(ssl)) {
        STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(store);
        SSL_SESSION *session = SSL_get_session(ssl);

        (void)SSL_SESSION_set_timeout(
            session, seconds_until_chain_expiry(
                         chain, SSL_SESSION_get_timeout(session)));
        allow_certificate_curve(ssl, sk_X509_value(chain, 0));
    }
    return ok;
}

bool verify_is_server_certificate(X509 *certificate)
{
    return (X509_get_extension_flags(certificate) & EXFLAG_XKUSAGE) != 0 &&
           (X509_get_extended_key_usage(certificate) & XKU_SSL_SERVER) != 0;
}

/* Verifies the chain and requires a server certificate. Resumption cannot
 * bypass this check, because contexts share neither their session caches nor
 * their ticket keys. */
static int verify_server_chain(X509_STORE_CTX *store, void *arg)
{
    int ok = verify_certificate_chain(store, arg);

    if (ok == 1 &&
        !verify_is_server_certificate(X509_STORE_CTX_get0_cert(store))) {
        X509_STORE_CTX_set_error(store, VERIFY_NOT_A_SERVER);
        return 0;
    }
    return ok;
}

/* Stores the original session's expiry time in a ticket. In TLS 1.3, each
 * resumption issues a new ticket with a fresh lifetime, so a session could
 * otherwise be extended indefinitely. */
static int store_expiry_in_ticket(SSL *ssl, void *arg)
{
    SSL_SESSION *session = SSL_get_session(ssl);
    int64_t end_s = (int64_t)time(NULL) + SSL_SESSION_get_timeout(session);

    (void)arg;
    return SSL_session_reused(ssl) == 1 ||
           SSL_SESSION_set1_ticket_appdata(session, &end_s, sizeof(end_s)) == 1;
}

static SSL_TICKET_RETURN
check_ticket_expiry(SSL *ssl, SSL_SESSION *session, const unsigned char *key,
                    size_t key_len, SSL_TICKET_STATUS status, void *arg)
{
    void *mark = NULL;
    size_t len = 0;
    int64_t end_s = 0;

    (void)ssl;
    (void)key;
    (void)key_len;
    (void)arg;
    if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) {
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    if (SSL_SESSION_get0_ticket_appdata(session, &mark, &len) == 1 &&
        len == sizeof(end_s)) {
        memcpy(&end_s, mark, len);
    }
    if (end_s <= (int64_t)time(NULL)) {
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE
                                        : SSL_TICKET_RETURN_USE_RENEW;
}

void verify_install_callbacks(SSL_CTX *ssl, int mode, bool servers_only)
{
    SSL_CTX_set_verify(ssl, mode, on_verify_error);
    SSL_CTX_set_cert_verify_callback(
        ssl, servers_only ? verify_server_chain : verify_certificate_chain,
        NULL);
    CHECK(SSL_CTX_set_session_ticket_cb(ssl, store_expiry_in_ticket,
                                        check_ticket_expiry, NULL) == 1);
}
