/* Translates and applies lists of cipher suites. Java uses the standard (IANA)
 * names, whereas OpenSSL has its own names for the TLS 1.2 suites. */
#include <openssl/err.h>
#include <string.h>

#include "base/err.h"
#include "io/tls/tls_internal.h"

static bool has_cipher(const SSL_CTX *ssl, const char *name)
{
    const STACK_OF(SSL_CIPHER) *ciphers = SSL_CTX_get_ciphers(ssl);

    for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); i++) {
        if (strcmp(SSL_CIPHER_get_name(sk_SSL_CIPHER_value(ciphers, i)),
                   name) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns OpenSSL's name for a cipher suite, or NULL if the suite is
 * unavailable. Sets *known if OpenSSL recognizes the standard name. A known
 * suite can be unavailable because it is obsolete, disabled on this machine, or
 * only a signaling value that Java lists among its suites. */
static const char *find_openssl_cipher_name(SSL_CTX *all, const char *name,
                                            bool *known)
{
    const char *found = OPENSSL_cipher_name(name);

    *known = strcmp(found, "(NONE)") != 0;
    if (!*known) {
        found = name;
    }
    return has_cipher(all, found) ? found : NULL;
}

/* Sorts the names into a TLS 1.2 list (lists[0]) and a TLS 1.3 list (lists[1]).
 * As in OpenSSL, suites that are known but unavailable are skipped, provided
 * that at least one suite remains. */
static int split_by_tls_version(const char *names, struct buf lists[2],
                                struct buf *why)
{
    SSL_CTX *all = SSL_CTX_new(TLS_method());
    char left_out[128] = "";
    int err = 0;

    if (all == NULL) {
        errors_describe_and_clear(NULL, why);
        return ERR_INVALID;
    }
    (void)SSL_CTX_set_cipher_list(all, "ALL:COMPLEMENTOFALL");
    (void)SSL_CTX_set_ciphersuites(
        all, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
             "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_CCM_SHA256:"
             "TLS_AES_128_CCM_8_SHA256");
    while (err == 0 && *names != '\0') {
        size_t len = strcspn(names, ",: \t");
        char name[128] = {0};
        const char *found;
        bool known = false;

        memcpy(name, names, len < sizeof(name) ? len : sizeof(name) - 1);
        found = len > 0 ? find_openssl_cipher_name(all, name, &known) : NULL;
        if (found != NULL) {
            struct buf *list = &lists[strncmp(found, "TLS_", 4) == 0 ? 1 : 0];

            buf_printf(list, "%s%s", list->len > 0 ? ":" : "", found);
        } else if (known) {
            memcpy(left_out, name, sizeof(name));
        } else if (len > 0) {
            buf_printf(why, "unknown cipher suite %s", name);
            err = ERR_INVALID;
        }
        names += len + (names[len] != '\0' ? 1 : 0);
    }
    if (err == 0 && left_out[0] != '\0' && lists[0].len + lists[1].len == 0) {
        buf_printf(why,
                   "cipher suite %s is not allowed by the system's OpenSSL "
                   "configuration",
                   left_out);
        err = ERR_INVALID;
    }
    SSL_CTX_free(all);
    return err;
}

/* Sets the cipher suites, and disables a TLS version whose list is empty.
 * Returns false on an OpenSSL error. */
static bool set_cipher_lists(SSL_CTX *ssl, struct buf lists[2])
{
    return (lists[0].len > 0
                ? SSL_CTX_set_cipher_list(ssl, buf_text(&lists[0]))
                : SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION)) == 1 &&
           (lists[1].len > 0
                ? SSL_CTX_set_ciphersuites(ssl, buf_text(&lists[1]))
                : SSL_CTX_set_max_proto_version(ssl, TLS1_2_VERSION)) == 1;
}

int ciphers_apply(SSL_CTX *ssl, const char *names, struct buf *why)
{
    struct buf lists[2] = {{0}};
    int err = split_by_tls_version(names, lists, why);

    if (err == 0 && lists[0].len + lists[1].len > 0 &&
        !set_cipher_lists(ssl, lists)) {
        errors_describe_and_clear(NULL, why);
        err = ERR_INVALID;
    }
    buf_deinit(&lists[0]);
    buf_deinit(&lists[1]);
    ERR_clear_error();
    return err;
}

bool ciphers_any_usable(SSL_CTX *ssl)
{
    SSL *trial = SSL_new(ssl);
    STACK_OF(SSL_CIPHER) *ciphers = SSL_get1_supported_ciphers(trial);
    bool left = sk_SSL_CIPHER_num(ciphers) > 0;

    sk_SSL_CIPHER_free(ciphers);
    SSL_free(trial);
    ERR_clear_error();
    return left;
}

int tls_ciphers_check(const char *ciphers, struct buf *why)
{
    struct buf lists[2] = {{0}};
    int err = split_by_tls_version(ciphers, lists, why);

    buf_deinit(&lists[0]);
    buf_deinit(&lists[1]);
    ERR_clear_error();
    return err;
}
