/* What makes a certificate valid, beyond OpenSSL's own rules, and for how long
 * a connection may be resumed without looking at it again. */
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "io/tls/tls_internal.h"

/* ---- trusted certificates ---- */

/* A trusted certificate is where a chain begins, and is itself not checked (RFC
 * 5280, 6.1; Java does the same): OpenSSL wants a list of revoked certificates
 * for it, too, signed by the authority above it. */
static bool is_about_lists(int error)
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

static bool is_about_authority(int error)
{
    return error == X509_V_ERR_CERT_NOT_YET_VALID ||
           error == X509_V_ERR_CERT_HAS_EXPIRED ||
           error == X509_V_ERR_CERT_REVOKED;
}

/* OpenSSL calls it for each error, and for each certificate without one. These
 * errors come up only when the chain has been found to end in a trusted
 * certificate. That of the other end itself still has an end. */
static int on_verify_error(int ok, X509_STORE_CTX *store)
{
    int error = X509_STORE_CTX_get_error(store);
    int depth = X509_STORE_CTX_get_error_depth(store);
    int last = sk_X509_num(X509_STORE_CTX_get0_chain(store)) - 1;

    if (ok == 1 || depth != last ||
        !(is_about_lists(error) || (depth > 0 && is_about_authority(error)))) {
        return ok;
    }
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

/* ---- resumed connections ---- */

/* Seconds until the first certificate of the chain ends; the last one, which is
 * trusted, counts only if it is the other end's own. */
static long seconds_left(STACK_OF(X509) * chain, long most)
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

/* In TLS 1.2 the list of groups for the key exchange is also that of the curves
 * that certificates may have. The key exchange is over, and the curve was the
 * choice of the authority. */
static void allow_curve(SSL *ssl, const X509 *certificate)
{
    char name[64];
    size_t len;

    if (EVP_PKEY_get_group_name(X509_get0_pubkey(certificate), name,
                                sizeof(name), &len) == 1) {
        (void)SSL_set1_groups_list(ssl, name); /* or it stays refused */
    }
}

static int verify(X509_STORE_CTX *store, void *arg)
{
    SSL *ssl =
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    int ok = X509_verify_cert(store);

    (void)arg;
    if (ok == 1 && SSL_is_server(ssl)) {
        STACK_OF(X509) *chain = X509_STORE_CTX_get0_chain(store);
        SSL_SESSION *session = SSL_get_session(ssl);

        (void)SSL_SESSION_set_timeout(
            session, seconds_left(chain, SSL_SESSION_get_timeout(session)));
        allow_curve(ssl, sk_X509_value(chain, 0));
    }
    return ok;
}

/* A ticket of TLS 1.3 is good for another one, which starts a new lifetime. So
 * all of them say when the first one ends. */
static int mark_ticket(SSL *ssl, void *arg)
{
    SSL_SESSION *session = SSL_get_session(ssl);
    int64_t end_s = (int64_t)time(NULL) + SSL_SESSION_get_timeout(session);

    (void)arg;
    return SSL_session_reused(ssl) == 1 ||
           SSL_SESSION_set1_ticket_appdata(session, &end_s, sizeof(end_s)) == 1;
}

static SSL_TICKET_RETURN take_ticket(SSL *ssl, SSL_SESSION *session,
                                     const unsigned char *key, size_t key_len,
                                     SSL_TICKET_STATUS status, void *arg)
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

void verify_prepare(SSL_CTX *ssl, int mode)
{
    SSL_CTX_set_verify(ssl, mode, on_verify_error);
    SSL_CTX_set_cert_verify_callback(ssl, verify, NULL);
    CHECK(SSL_CTX_set_session_ticket_cb(ssl, mark_ticket, take_ticket, NULL) ==
          1);
}
