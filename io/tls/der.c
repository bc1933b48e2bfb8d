/* Parses DER files: PKCS12 key stores, and the certificates, CRLs, PKCS7
 * bundles and keys that Windows and certificate authorities produce. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <string.h>

#include "base/check.h"
#include "io/tls/tls_internal.h"

/* The OID of the Oracle attribute that marks a certificate as trusted. */
#define TRUSTED_KEY_USAGE "2.16.840.1.113894.746875.1.1"

int pem_password_callback(char *to, int size, int writing, void *arg)
{
    const char *password = arg;
    size_t len = password != NULL ? strlen(password) : 0;

    (void)writing;
    if (password == NULL || len > (size_t)size) {
        return -1;
    }
    /* OpenSSL does not expect a terminating NUL. */
    for (size_t i = 0; i < len; i++) {
        to[i] = password[i];
    }
    return (int)len;
}

/* ---- PKCS12 ---- */

static bool add_private_key(struct contents *contents,
                            const PKCS8_PRIV_KEY_INFO *info)
{
    if (contents->key == NULL && info != NULL) {
        contents->key = EVP_PKCS82PKEY(info);
    }
    return contents->key != NULL;
}

static bool add_encrypted_key(struct contents *contents,
                              const PKCS12_SAFEBAG *bag, const char *password)
{
    PKCS8_PRIV_KEY_INFO *info = PKCS12_decrypt_skey(bag, password, -1);
    bool ok = add_private_key(contents, info);

    PKCS8_PRIV_KEY_INFO_free(info);
    return ok;
}

/* Returns true if Java has marked the certificate as trusted. Java does not
 * trust the other certificates in the file, because the server's own chain may
 * end at a public CA that issues certificates to anyone. */
static bool is_marked_trusted(const PKCS12_SAFEBAG *bag)
{
    const STACK_OF(X509_ATTRIBUTE) *all = PKCS12_SAFEBAG_get0_attrs(bag);
    char name[sizeof(TRUSTED_KEY_USAGE) + 1];

    for (int i = 0; i < sk_X509_ATTRIBUTE_num(all); i++) {
        X509_ATTRIBUTE *attribute = sk_X509_ATTRIBUTE_value(all, i);

        (void)OBJ_obj2txt(name, sizeof(name),
                          X509_ATTRIBUTE_get0_object(attribute), 1);
        if (strcmp(name, TRUSTED_KEY_USAGE) == 0) {
            return true;
        }
    }
    return false;
}

static bool add_certificate_bag(struct contents *contents,
                                const PKCS12_SAFEBAG *bag)
{
    return PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Certificate &&
           contents_add_certificate(contents, PKCS12_SAFEBAG_get1_cert(bag),
                                    is_marked_trusted(bag));
}

static bool add_crl_bag(struct contents *contents, const PKCS12_SAFEBAG *bag)
{
    X509_CRL *list = PKCS12_SAFEBAG_get_bag_nid(bag) == NID_x509Crl
                         ? PKCS12_SAFEBAG_get1_crl(bag)
                         : NULL;

    return list != NULL && sk_X509_CRL_push(contents->revoked, list) > 0;
}

/* Adds the contents of PKCS12 bags. Only the first private key is used, and
 * other kinds of secrets are skipped. */
static bool add_pkcs12_bags(struct contents *contents,
                            const STACK_OF(PKCS12_SAFEBAG) * bags,
                            const char *password, bool keys)
{
    bool ok = bags != NULL;

    for (int i = 0; ok && i < sk_PKCS12_SAFEBAG_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
        int kind = PKCS12_SAFEBAG_get_nid(bag);
        bool key_wanted = keys && contents->key == NULL;

        if (kind == NID_keyBag && key_wanted) {
            ok = add_private_key(contents, PKCS12_SAFEBAG_get0_p8inf(bag));
        } else if (kind == NID_pkcs8ShroudedKeyBag && key_wanted) {
            ok = add_encrypted_key(contents, bag, password);
        } else if (kind == NID_certBag) {
            ok = add_certificate_bag(contents, bag);
        } else if (kind == NID_crlBag) {
            ok = add_crl_bag(contents, bag);
        }
    }
    return ok;
}

/* Verifies the password against the store's MAC. Programs encode an empty
 * password either as NULL or as "", so both are tried and *password is updated.
 * The password is not verified if the MAC is missing or uses an unavailable
 * algorithm, since anyone who can modify the file could also remove the MAC. */
static bool check_password(PKCS12 *store, const char **password)
{
    if (!PKCS12_mac_present(store) ||
        PKCS12_verify_mac(store, *password, -1) == 1) {
        return true;
    }
    if (*password == NULL || **password == '\0') {
        *password = *password == NULL ? "" : NULL;
        if (PKCS12_verify_mac(store, *password, -1) == 1) {
            return true;
        }
    }
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
        return true;
    }
    ERR_raise(ERR_LIB_PKCS12, PKCS12_R_MAC_VERIFY_FAILURE);
    return false;
}

static bool parse_pkcs12(struct contents *contents, PKCS12 *store,
                         const char *password, bool keys)
{
    bool ok = check_password(store, &password);
    STACK_OF(PKCS7) *parts = ok ? PKCS12_unpack_authsafes(store) : NULL;

    ok = parts != NULL;
    for (int i = 0; ok && i < sk_PKCS7_num(parts); i++) {
        PKCS7 *part = sk_PKCS7_value(parts, i);
        STACK_OF(PKCS12_SAFEBAG) *bags =
            PKCS7_type_is_encrypted(part)
                ? PKCS12_unpack_p7encdata(part, password, -1)
                : PKCS12_unpack_p7data(part);

        ok = add_pkcs12_bags(contents, bags, password, keys);
        sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    }
    sk_PKCS7_pop_free(parts, PKCS7_free);
    return ok;
}

/* ---- other DER formats ---- */

void der_add_pkcs7_contents(struct contents *contents, const PKCS7 *bag)
{
    const PKCS7_SIGNED *all = PKCS7_type_is_signed(bag) ? bag->d.sign : NULL;

    for (int i = 0; all != NULL && i < sk_X509_num(all->cert); i++) {
        X509 *certificate = sk_X509_value(all->cert, i);

        CHECK(X509_up_ref(certificate) == 1);
        CHECK(sk_X509_push(contents->certificates, certificate) > 0);
    }
    for (int i = 0; all != NULL && i < sk_X509_CRL_num(all->crl); i++) {
        X509_CRL *list = sk_X509_CRL_value(all->crl, i);

        CHECK(X509_CRL_up_ref(list) == 1);
        CHECK(sk_X509_CRL_push(contents->revoked, list) > 0);
    }
}

/* Parses a certificate, a CRL or a PKCS7 bundle. Returns false if the bytes are
 * none of these. */
static bool parse_cert_crl_or_pkcs7(struct contents *contents,
                                    struct slice bytes)
{
    const uint8_t *at = bytes.ptr;
    X509 *certificate = d2i_X509(NULL, &at, (long)bytes.len);
    X509_CRL *list = NULL;
    PKCS7 *bag = NULL;

    if (certificate != NULL) {
        return sk_X509_push(contents->certificates, certificate) > 0;
    }
    at = bytes.ptr;
    list = d2i_X509_CRL(NULL, &at, (long)bytes.len);
    if (list != NULL) {
        return sk_X509_CRL_push(contents->revoked, list) > 0;
    }
    at = bytes.ptr;
    bag = d2i_PKCS7(NULL, &at, (long)bytes.len);
    if (bag != NULL) {
        der_add_pkcs7_contents(contents, bag);
    }
    PKCS7_free(bag);
    return bag != NULL;
}

bool der_parse_private_key(struct contents *contents, struct slice bytes,
                           const char *password)
{
    const uint8_t *at = bytes.ptr;
    BIO *in = BIO_new_mem_buf(bytes.ptr, (int)bytes.len);

    CHECK(in != NULL);
    contents->key = d2i_AutoPrivateKey(NULL, &at, (long)bytes.len);
    if (contents->key == NULL) {
        contents->key = d2i_PKCS8PrivateKey_bio(in, NULL, pem_password_callback,
                                                (void *)(uintptr_t)password);
    }
    BIO_free(in);
    return contents->key != NULL;
}

bool der_read(struct contents *contents, struct slice bytes,
              const char *password, bool keys)
{
    const uint8_t *at = bytes.ptr;
    PKCS12 *store = d2i_PKCS12(NULL, &at, (long)bytes.len);
    bool ok;

    if (store != NULL) {
        ok = parse_pkcs12(contents, store, password, keys);
        PKCS12_free(store);
        return ok;
    }
    ok = parse_cert_crl_or_pkcs7(contents, bytes) ||
         (keys && der_parse_private_key(contents, bytes, password));
    if (ok) {
        /* Discard the errors from the formats that did not match. */
        ERR_clear_error();
    }
    return ok;
}
