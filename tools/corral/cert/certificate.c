/* Builds X.509 certificates that strict verifiers, such as browsers, accept. */
#include "tools/corral/cert/certificate.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <strings.h>

#include "base/array_size.h"
#include "base/text_file.h"
#include "tools/corral/cert/subject.h"

enum {
    /* Lets a machine whose clock is slow accept a new certificate. */
    BACKDATE_SECONDS = 3600,
    SERIAL_BITS = 127
};

void cert_pair_deinit(struct cert_pair *pair)
{
    X509_free(pair->cert);
    EVP_PKEY_free(pair->key);
    *pair = (struct cert_pair){0};
}

const char *cert_openssl_error(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    ERR_clear_error();
    return reason != NULL ? reason : "unknown OpenSSL error";
}

bool cert_append_random(struct buf *out, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        unsigned char byte;

        if (RAND_bytes(&byte, 1) != 1) {
            return false;
        }
        buf_printf(out, "%02x", byte);
    }
    return true;
}

/* ---- creating ---- */

static bool add_attribute(X509 *cert, const char *field, const char *value,
                          size_t len)
{
    X509_NAME *subject = X509_NAME_dup(X509_get_subject_name(cert));
    bool added = subject != NULL &&
                 X509_NAME_add_entry_by_txt(subject, field, MBSTRING_ASC,
                                            (const unsigned char *)value,
                                            (int)len, -1, 0) == 1 &&
                 X509_set_subject_name(cert, subject) == 1;

    X509_NAME_free(subject);
    return added;
}

/* Sets a unique subject, so that a browser can trust the CAs of several
 * ensembles. */
static bool set_ca_subject(X509 *cert)
{
    struct buf name = {0};
    bool ok;

    buf_append_text(&name, "Corral CA ");
    ok = cert_append_random(&name, 4) &&
         add_attribute(cert, "CN", buf_text(&name), name.len);
    buf_deinit(&name);
    return ok;
}

/* Sets a subject that differs from every client's subject. Verifiers ignore the
 * common name, so the first label can replace a host name that is too long. */
static bool set_server_subject(X509 *cert, const char *host)
{
    static const char unit[] = "Corral servers";
    size_t len = strlen(host);

    return add_attribute(cert, "OU", unit, strlen(unit)) &&
           add_attribute(cert, "CN", host,
                         len <= CERT_COMMON_NAME_MAX ? len
                                                     : strcspn(host, "."));
}

static bool add_extension(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX context;
    X509_EXTENSION *extension;
    bool ok;

    X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
    X509V3_set_ctx_nodb(&context);
    extension = X509V3_EXT_nconf_nid(NULL, &context, nid, value);
    ok = extension != NULL && X509_add_ext(cert, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return ok;
}

/* Adds a host to a list in OpenSSL's syntax, unless the list contains it. */
static void add_host(struct buf *list, const char *host)
{
    struct buf item = {0};

    buf_printf(&item, "%s:%s", cert_is_ip_address(host) ? "IP" : "DNS", host);
    if (!text_has_word_nocase(buf_text(list), buf_text(&item))) {
        buf_printf(list, "%s%s", list->len > 0 ? "," : "", buf_text(&item));
    }
    buf_deinit(&item);
}

static bool add_hosts(X509 *cert, char *const *names, int count)
{
    static const char *const loopback[] = {"localhost", "127.0.0.1", "::1"};
    struct buf list = {0};
    bool ok;

    for (int i = 0; i < count; i++) {
        add_host(&list, names[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(loopback); i++) {
        add_host(&list, loopback[i]);
    }
    ok = add_extension(cert, NULL, NID_subject_alt_name, buf_text(&list));
    buf_deinit(&list);
    return ok;
}

static bool describe_ca(X509 *cert)
{
    return set_ca_subject(cert) &&
           add_extension(cert, cert, NID_basic_constraints,
                         "critical,CA:TRUE,pathlen:0") &&
           add_extension(cert, cert, NID_key_usage,
                         "critical,keyCertSign,cRLSign");
}

static bool describe_leaf(X509 *cert, X509 *issuer, const char *usages)
{
    /* Identify the issuer only by its key, which stays the same when the CA's
     * certificate is renewed. */
    return add_extension(cert, issuer, NID_authority_key_identifier, "keyid") &&
           add_extension(cert, issuer, NID_basic_constraints,
                         "critical,CA:FALSE") &&
           add_extension(cert, issuer, NID_key_usage,
                         "critical,digitalSignature") &&
           add_extension(cert, issuer, NID_ext_key_usage, usages);
}

static bool sign(X509 *cert, EVP_PKEY *key, time_t expires)
{
    BIGNUM *serial = BN_new();
    bool ok =
        serial != NULL &&
        BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) ==
            1 &&
        BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(cert)) != NULL &&
        X509_gmtime_adj(X509_getm_notBefore(cert), -BACKDATE_SECONDS) != NULL &&
        ASN1_TIME_set(X509_getm_notAfter(cert), expires) != NULL &&
        X509_sign(cert, key, EVP_sha256()) > 0;

    BN_free(serial);
    return ok;
}

bool cert_create(struct cert_pair *pair, enum cert_kind kind,
                 char *const *names, int count, const struct cert_pair *ca,
                 time_t expires)
{
    X509 *cert = pair->cert = X509_new();
    bool ok;

    pair->key = EVP_EC_gen("P-256");
    if (cert == NULL || pair->key == NULL ||
        X509_set_version(cert, X509_VERSION_3) != 1 ||
        X509_set_pubkey(cert, pair->key) != 1 ||
        !add_extension(cert, NULL, NID_subject_key_identifier, "hash")) {
        return false;
    }
    if (kind == CERT_CA) {
        ca = pair;
        ok = describe_ca(cert);
    } else if (kind == CERT_SERVER) {
        ok = set_server_subject(cert, names[0]) &&
             describe_leaf(cert, ca->cert, "serverAuth,clientAuth") &&
             add_hosts(cert, names, count);
    } else {
        ok = add_attribute(cert, "CN", names[0], strlen(names[0])) &&
             describe_leaf(cert, ca->cert, "clientAuth");
    }
    return ok &&
           X509_set_issuer_name(cert, X509_get_subject_name(ca->cert)) == 1 &&
           sign(cert, ca->key, expires);
}

bool cert_renew(struct cert_pair *pair, const struct cert_pair *ca,
                time_t expires)
{
    /* Sign a copy, because OpenSSL caches the hash of a used certificate. */
    X509 *copy = X509_dup(pair->cert);

    if (copy == NULL || !sign(copy, ca->key, expires)) {
        X509_free(copy);
        return false;
    }
    X509_free(pair->cert);
    pair->cert = copy;
    return true;
}

/* ---- reading ---- */

bool cert_parse_certificate(struct cert_pair *pair, struct slice pem)
{
    BIO *in = BIO_new_mem_buf(pem.ptr, (int)pem.len);

    pair->cert = in == NULL ? NULL : PEM_read_bio_X509(in, NULL, NULL, NULL);
    BIO_free(in);
    return pair->cert != NULL;
}

bool cert_parse_key(struct cert_pair *pair, struct slice pem)
{
    char password[] = ""; /* Prevents OpenSSL from prompting. */
    BIO *in = BIO_new_mem_buf(pem.ptr, (int)pem.len);

    pair->key =
        in == NULL ? NULL : PEM_read_bio_PrivateKey(in, NULL, NULL, password);
    BIO_free(in);
    return pair->key != NULL;
}

bool cert_matches_key(const struct cert_pair *pair)
{
    return X509_check_private_key(pair->cert, pair->key) == 1;
}

bool cert_is_signed_by(const struct cert_pair *pair, const struct cert_pair *ca)
{
    return X509_verify(pair->cert, X509_get0_pubkey(ca->cert)) == 1;
}

static time_t to_time(const ASN1_TIME *when)
{
    struct tm utc;

    return ASN1_TIME_to_tm(when, &utc) == 1 ? timegm(&utc) : 0;
}

time_t cert_start(const struct cert_pair *pair)
{
    return to_time(X509_get0_notBefore(pair->cert));
}

time_t cert_expiry(const struct cert_pair *pair)
{
    return to_time(X509_get0_notAfter(pair->cert));
}

void cert_append_hosts(const struct cert_pair *pair, struct buf *out)
{
    GENERAL_NAMES *names =
        X509_get_ext_d2i(pair->cert, NID_subject_alt_name, NULL, NULL);
    const char *separator = "";

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        char address[INET6_ADDRSTRLEN];
        int type, len;
        const ASN1_STRING *value =
            GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);

        if (type != GEN_DNS && type != GEN_IPADD) {
            continue;
        }
        len = ASN1_STRING_length(value);
        if (type == GEN_DNS) {
            buf_printf(out, "%s%.*s", separator, len,
                       (const char *)ASN1_STRING_get0_data(value));
        } else if (len == 4 || len == 16) {
            buf_printf(out, "%s%s", separator,
                       inet_ntop(len == 4 ? AF_INET : AF_INET6,
                                 ASN1_STRING_get0_data(value), address,
                                 sizeof(address)));
        }
        separator = ",";
    }
    GENERAL_NAMES_free(names);
}

/* ---- encoding ---- */

/* Appends the contents of a memory BIO if written is true, and frees the BIO.
 * Returns written. */
static bool drain(BIO *bio, bool written, struct buf *out)
{
    if (written) {
        char *data;
        long len = BIO_get_mem_data(bio, &data);

        buf_append(out, slice_make(data, (size_t)len));
    }
    BIO_free(bio);
    return written;
}

void cert_append_subject(const struct cert_pair *pair, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_mem());

    (void)drain(bio,
                bio != NULL &&
                    X509_NAME_print_ex(bio, X509_get_subject_name(pair->cert),
                                       0, XN_FLAG_RFC2253) > 0,
                out);
}

bool cert_encode_certificate(const struct cert_pair *pair, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_mem());

    return drain(bio, bio != NULL && PEM_write_bio_X509(bio, pair->cert) == 1,
                 out);
}

bool cert_encode_key(const struct cert_pair *pair, struct buf *out)
{
    BIO *bio = BIO_new(BIO_s_secmem());

    return drain(bio,
                 bio != NULL &&
                     PEM_write_bio_PrivateKey(bio, pair->key, NULL, NULL, 0,
                                              NULL, NULL) == 1,
                 out);
}

/* Uses Triple DES and SHA-1, because older versions of macOS and Windows cannot
 * import files that use OpenSSL's default algorithms. */
bool cert_encode_pkcs12(const struct cert_pair *pair, const char *name,
                        const char *password, struct buf *out)
{
    const int cipher = NID_pbe_WithSHA1And3_Key_TripleDES_CBC;
    PKCS12 *bundle = PKCS12_create(password, name, pair->key, pair->cert, NULL,
                                   cipher, cipher, PKCS12_DEFAULT_ITER, -1, 0);
    BIO *bio = BIO_new(BIO_s_mem());
    bool ok = bundle != NULL && bio != NULL &&
              PKCS12_set_mac(bundle, password, -1, NULL, 0, PKCS12_DEFAULT_ITER,
                             EVP_sha1()) == 1 &&
              i2d_PKCS12_bio(bio, bundle) == 1;

    PKCS12_free(bundle);
    return drain(bio, ok, out);
}
