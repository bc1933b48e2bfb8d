/* Makes keys and certificates for tests. */
#include "tests/support/certificates.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"

#define DAY_S 86400L

static void read_issuer(const struct certificate *issuer, X509 **certificate,
                        EVP_PKEY **key)
{
    FILE *in = fopen(issuer->file, "r");

    CHECK(in != NULL);
    *certificate = PEM_read_X509(in, NULL, NULL, NULL);
    rewind(in);
    *key = PEM_read_PrivateKey(in, NULL, NULL, NULL);
    CHECK(*certificate != NULL && *key != NULL);
    fclose(in);
}

static void extend(X509 *certificate, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);

    CHECK(extension != NULL);
    CHECK(X509_add_ext(certificate, extension, -1) == 1);
    X509_EXTENSION_free(extension);
}

static X509 *make(const struct certificate_options *options, EVP_PKEY *key)
{
    static long serial;
    X509 *certificate = X509_new();
    X509_NAME *subject;

    CHECK(certificate != NULL);
    (void)X509_set_version(certificate, X509_VERSION_3);
    (void)ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++serial);
    (void)X509_gmtime_adj(X509_getm_notBefore(certificate), -2 * DAY_S);
    (void)X509_gmtime_adj(X509_getm_notAfter(certificate),
                          options->expired        ? -DAY_S
                          : options->lasts_s != 0 ? options->lasts_s
                                                  : DAY_S);
    (void)X509_set_pubkey(certificate, key);
    subject = X509_NAME_new();
    (void)X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
                                     (const unsigned char *)options->name, -1,
                                     -1, 0);
    CHECK(X509_set_subject_name(certificate, subject) == 1);
    X509_NAME_free(subject);
    extend(certificate, NID_basic_constraints,
           options->authority ? "critical,CA:TRUE" : "critical,CA:FALSE");
    if (options->san != NULL) {
        extend(certificate, NID_subject_alt_name, options->san);
    }
    if (options->usage != NULL) {
        extend(certificate, NID_ext_key_usage, options->usage);
    }
    return certificate;
}

static FILE *create_file(struct certificate *made)
{
    FILE *out;
    int fd;

    (void)strcpy(made->file, "/tmp/corral-tls-XXXXXX");
    fd = mkstemp(made->file);
    CHECK(fd >= 0);
    out = fdopen(fd, "w");
    CHECK(out != NULL);
    return out;
}

void certificate_make_as(struct certificate *made,
                         const struct certificate_options *options)
{
    EVP_PKEY *key =
        EVP_EC_gen(options->curve != NULL ? options->curve : "P-256");
    EVP_PKEY *signer = key;
    X509 *certificate, *parent;
    FILE *out;

    CHECK(key != NULL);
    certificate = make(options, key);
    parent = certificate;
    if (options->issuer != NULL) {
        read_issuer(options->issuer, &parent, &signer);
    }
    (void)X509_set_issuer_name(certificate, X509_get_subject_name(parent));
    CHECK(X509_sign(certificate, signer, EVP_sha256()) > 0);

    out = create_file(made);
    CHECK(PEM_write_X509(out, certificate) == 1);
    CHECK(PEM_write_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) == 1);
    CHECK(fclose(out) == 0);
    if (options->issuer != NULL) {
        X509_free(parent);
        EVP_PKEY_free(signer);
    }
    X509_free(certificate);
    EVP_PKEY_free(key);
}

void certificate_make(struct certificate *made, const char *name,
                      const char *host, const struct certificate *issuer)
{
    char san[128];

    (void)snprintf(san, sizeof(san), "DNS:%s", host);
    certificate_make_as(
        made, &(struct certificate_options){.name = name,
                                            .san = san,
                                            .issuer = issuer,
                                            .authority = issuer == NULL});
}

void certificate_list_make(struct certificate *made,
                           const struct certificate *issuer,
                           const struct certificate *revoked, bool old)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *time = ASN1_TIME_new();
    X509 *parent, *certificate;
    EVP_PKEY *signer, *key;
    FILE *out;

    CHECK(list != NULL && time != NULL);
    read_issuer(issuer, &parent, &signer);
    CHECK(X509_CRL_set_version(list, X509_CRL_VERSION_2) == 1);
    CHECK(X509_CRL_set_issuer_name(list, X509_get_subject_name(parent)) == 1);
    (void)X509_gmtime_adj(time, -2 * DAY_S);
    CHECK(X509_CRL_set1_lastUpdate(list, time) == 1);
    (void)X509_gmtime_adj(time, old ? -DAY_S : DAY_S);
    CHECK(X509_CRL_set1_nextUpdate(list, time) == 1);
    if (revoked != NULL) {
        X509_REVOKED *entry = X509_REVOKED_new();

        CHECK(entry != NULL);
        read_issuer(revoked, &certificate, &key);
        CHECK(X509_REVOKED_set_serialNumber(
                  entry, X509_get_serialNumber(certificate)) == 1);
        (void)X509_gmtime_adj(time, -DAY_S);
        CHECK(X509_REVOKED_set_revocationDate(entry, time) == 1);
        CHECK(X509_CRL_add0_revoked(list, entry) == 1);
        X509_free(certificate);
        EVP_PKEY_free(key);
    }
    CHECK(X509_CRL_sign(list, signer, EVP_sha256()) > 0);
    out = create_file(made);
    CHECK(PEM_write_X509_CRL(out, list) == 1);
    CHECK(fclose(out) == 0);
    ASN1_TIME_free(time);
    X509_CRL_free(list);
    X509_free(parent);
    EVP_PKEY_free(signer);
}
