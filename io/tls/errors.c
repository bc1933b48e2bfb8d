/* Reduces OpenSSL's per-thread error queue to a single message. Each function
 * in the failing call chain adds an entry, but most entries, such as "EVP lib",
 * only name the layer in which the failure occurred. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/ssl.h>
#include <string.h>

#include "base/array_size.h"
#include "base/portable.h"
#include "io/tls/tls_internal.h"

/* Replacement messages for errors whose OpenSSL text does not help the user. */
static const struct {
    int library, reason;
    const char *text;
} known[] = {
    {ERR_LIB_PEM, PEM_R_BAD_END_LINE, "a certificate or key in it has no end"},
    {ERR_LIB_PEM, PEM_R_BAD_BASE64_DECODE,
     "a certificate or key in it is damaged"},
    {ERR_LIB_USER, ERROR_CORRUPT_STORE, "is damaged, or not the whole file"},
    {ERR_LIB_USER, ERROR_KEY_PASSWORD,
     "its key has another password than the store; give it the same with: "
     "keytool -keypasswd"},
    {ERR_LIB_SSL, SSL_R_HTTP_REQUEST, "the other end speaks HTTP, not TLS"},
    {ERR_LIB_SSL, SSL_R_WRONG_VERSION_NUMBER,
     "the other end does not speak TLS"},
    {ERR_LIB_SSL, SSL_R_LIBRARY_HAS_NO_CIPHERS,
     "OpenSSL has no algorithms for TLS on this machine: see its openssl.cnf"},
    {ERR_LIB_SSL, SSL_R_EE_KEY_TOO_SMALL,
     "the certificate's key is shorter than this machine's OpenSSL allows"},
    {ERR_LIB_SSL, SSL_R_CA_KEY_TOO_SMALL,
     "an authority's key is shorter than this machine's OpenSSL allows"},
    {ERR_LIB_SSL, SSL_R_CA_MD_TOO_WEAK,
     "the certificate is signed with an algorithm that this machine's OpenSSL "
     "does not allow, such as SHA-1"},
    {ERR_LIB_SSL, SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED,
     "the other end wants a certificate"},
    {ERR_LIB_SSL, SSL_R_TLSV1_ALERT_UNKNOWN_CA,
     "the other end does not trust our certificate's authority"},
    {ERR_LIB_SSL, SSL_R_SSLV3_ALERT_BAD_CERTIFICATE,
     "the other end refuses our certificate"},
    {ERR_LIB_SSL, SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN,
     "the other end refuses our certificate"},
    {ERR_LIB_SSL, SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED,
     "the other end refuses our certificate: it has expired"},
    {ERR_LIB_SSL, SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED,
     "the other end refuses our certificate: it was revoked"},
    {ERR_LIB_SSL, SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE,
     "the other end has no cipher suite or curve in common with us, or wants a "
     "certificate"},
    {ERR_LIB_SSL, SSL_R_TLSV1_ALERT_PROTOCOL_VERSION,
     "the other end has no version of TLS in common with us"},
    {ERR_LIB_SSL, SSL_R_UNSUPPORTED_PROTOCOL,
     "the other end has no version of TLS in common with us"},
};

static bool is_password_error(int library, int reason)
{
    return (library == ERR_LIB_PKCS12 &&
            (reason == PKCS12_R_MAC_VERIFY_FAILURE ||
             reason == PKCS12_R_PKCS12_CIPHERFINAL_ERROR)) ||
           (library == ERR_LIB_PEM &&
            (reason == PEM_R_BAD_DECRYPT || reason == PEM_R_BAD_PASSWORD_READ));
}

/* Returns a replacement message for an error, or NULL to use OpenSSL's text. */
static const char *find_replacement_message(unsigned long error,
                                            const char *password)
{
    int library = ERR_GET_LIB(error), reason = ERR_GET_REASON(error);

    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (known[i].library == library && known[i].reason == reason) {
            return known[i].text;
        }
    }
    if (!is_password_error(library, reason)) {
        return NULL;
    }
    return password == NULL ? "needs a password" : "the password is wrong";
}

/* How informative an error is, in increasing order. The first error with the
 * highest weight is reported. */
enum weight { NOTHING, OTHER_LIBRARY, COMMON, SPECIFIC, KNOWN };

static enum weight error_weight(unsigned long error)
{
    int reason = ERR_GET_REASON(error);

    if (ERR_SYSTEM_ERROR(error) || !ERR_COMMON_ERROR(error)) {
        return SPECIFIC;
    }
    return (reason & ~ERR_RFLAG_COMMON) < ERR_LIB_USER ? OTHER_LIBRARY : COMMON;
}

void errors_describe_and_clear(const char *password, struct buf *out)
{
    enum weight best = NOTHING;
    struct buf text = {0};
    const char *data;
    unsigned long error;
    int flags;

    while ((error = ERR_get_error_all(NULL, NULL, NULL, &data, &flags)) != 0) {
        const char *words = find_replacement_message(error, password);
        enum weight weight = words != NULL ? KNOWN : error_weight(error);

        if (weight <= best) {
            continue;
        }
        best = weight;
        if (words == NULL) {
            words = ERR_SYSTEM_ERROR(error) ? errno_text(ERR_GET_REASON(error))
                                            : ERR_reason_error_string(error);
        }
        buf_clear(&text);
        buf_append_text(&text, words != NULL ? words : "unknown to OpenSSL");
        /* Append the details, such as the name of a missing algorithm. */
        if (weight == COMMON && (flags & ERR_TXT_STRING) != 0 && *data != 0) {
            buf_printf(&text, " (%s)", data);
        }
    }
    if (best == NOTHING) {
        buf_append_text(&text, "OpenSSL gives no reason");
    }
    buf_append(out, buf_bytes(&text));
    buf_deinit(&text);
}
