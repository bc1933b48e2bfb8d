/* Creates TLS contexts, which hold the certificates and verification settings
 * of one endpoint. */
#include <arpa/inet.h>
#include <ctype.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdatomic.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "io/tls/tls_internal.h"

/* Key exchange groups, in order of preference. X25519 comes first because a
 * system's openssl.cnf may prefer P-384, whose handshake takes seven times as
 * much CPU time. The client's order decides. In TLS 1.2, a client's list also
 * limits the curves that the server's certificate may use. */
static const char *const groups[] = {"X25519", "P-256", "P-384", "P-521"};
#define GROUPS ARRAY_SIZE(groups)
#define CHEAP_GROUPS 2

/* Size of the session cache, which serves clients that resume without a ticket,
 * such as Java 8. */
#define SESSIONS_MAX 2000

static const char session_id_context[] = "corral";

/* Reads the private key from the separate key file into contents. */
static int read_separate_key_file(const struct tls_settings *settings,
                                  struct contents *contents, struct buf *why)
{
    struct tls_store store = settings->own;
    struct contents apart;
    int err;

    store.file = settings->own_key;
    err = contents_read(&apart, &store, true, why);
    if (err == 0 && apart.key == NULL) {
        err = contents_report_error(&store, "no private key found", why);
    }
    EVP_PKEY_free(contents->key);
    contents->key = apart.key;
    apart.key = NULL;
    contents_deinit(&apart);
    return err;
}

static int read_cert_and_key(const struct tls_settings *settings,
                             struct contents *contents, struct buf *why)
{
    const struct tls_store *own = &settings->own;
    int err = contents_read(contents, own, settings->own_key == NULL, why);

    if (err == 0 && settings->own_key != NULL) {
        err = read_separate_key_file(settings, contents, why);
    }
    if (err != 0) {
        return err;
    }
    if (contents->key == NULL) {
        return contents_report_error(own, "no private key found", why);
    }
    if (!contents_put_leaf_cert_first(contents)) {
        return contents_report_error(
            own, "no certificate matches the private key", why);
    }
    if (settings->own_is_server && !verify_is_server_certificate(sk_X509_value(
                                       contents->certificates, 0))) {
        return contents_report_error(
            own,
            "not a server certificate, because it lacks the extended key usage "
            "serverAuth (use a certificate from corral cert server)",
            why);
    }
    return 0;
}

static int load_cert_and_key(SSL_CTX *ssl, const struct tls_settings *settings,
                             struct buf *why)
{
    const struct tls_store *own = &settings->own;
    struct contents contents = {0};
    int err;

    if (own->file == NULL) {
        return 0;
    }
    err = read_cert_and_key(settings, &contents, why);
    if (err == 0) {
        X509 *first = sk_X509_shift(contents.certificates);

        if (SSL_CTX_use_cert_and_key(ssl, first, contents.key,
                                     contents.certificates, 1) != 1) {
            err = contents_report_error(own, NULL, why);
        }
        X509_free(first);
    }
    if (err == 0) {
        /* Sort the chain and omit the root, because the file may list the
         * certificates in any order. */
        (void)SSL_CTX_build_cert_chain(
            ssl, SSL_BUILD_CHAIN_FLAG_UNTRUSTED | SSL_BUILD_CHAIN_FLAG_NO_ROOT |
                     SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR |
                     SSL_BUILD_CHAIN_FLAG_CLEAR_ERROR);
    }
    contents_deinit(&contents);
    return err;
}

static int load_trust_store(SSL_CTX *ssl, const struct tls_settings *settings,
                            struct buf *why)
{
    X509_STORE *store = SSL_CTX_get_cert_store(ssl);
    struct contents contents;
    int err, count;

    if (settings->trust.file == NULL) {
        (void)SSL_CTX_set_default_verify_paths(ssl);
        return 0;
    }
    err = contents_read(&contents, &settings->trust, false, why);
    count = sk_X509_num(contents.certificates);
    if (err == 0 && count == 0) {
        err = contents_report_error(&settings->trust, "no certificate found",
                                    why);
    }
    for (int i = contents.trusted > 0 ? count - contents.trusted : 0;
         err == 0 && i < count; i++) {
        X509 *certificate = sk_X509_value(contents.certificates, i);

        /* Decode the extensions before threads share the certificate. OpenSSL
         * would otherwise cache them during the first handshake, with atomic
         * operations that ThreadSanitizer cannot see. */
        (void)X509_get_extension_flags(certificate);
        ERR_clear_error(); /* Verification reports invalid extensions. */
        /* Advertise the CA's name, so that a client with several certificates
         * can choose the right one. */
        if (X509_STORE_add_cert(store, certificate) != 1 ||
            (settings->server &&
             SSL_CTX_add_client_CA(ssl, certificate) != 1)) {
            err = contents_report_error(&settings->trust, NULL, why);
        }
    }
    /* As in Java, treat every certificate in the trust store as a trust anchor,
     * even if it is not self-signed. */
    (void)X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    contents_deinit(&contents);
    return err;
}

/* Returns the expiry time of a CRL, or NULL if the CRL does not expire or
 * another CRL from the same CA lasts longer. */
static const ASN1_TIME *effective_expiry(const X509_CRL *crl,
                                         STACK_OF(X509_CRL) * all)
{
    const ASN1_TIME *expiry = X509_CRL_get0_nextUpdate(crl);

    for (int i = 0; expiry != NULL && i < sk_X509_CRL_num(all); i++) {
        const X509_CRL *other = sk_X509_CRL_value(all, i);
        const ASN1_TIME *later = X509_CRL_get0_nextUpdate(other);

        if (X509_CRL_cmp(crl, other) == 0 &&
            (later == NULL || ASN1_TIME_compare(later, expiry) > 0)) {
            return NULL;
        }
    }
    return expiry;
}

static void record_crl_expiry(struct tls_context *context,
                              const ASN1_TIME *expiry)
{
    struct tm utc;

    if (expiry != NULL && ASN1_TIME_to_tm(expiry, &utc) == 1 &&
        timegm(&utc) < context->crl_expiry_s) {
        context->crl_expiry_s = timegm(&utc);
    }
}

static int load_crls(struct tls_context *context,
                     const struct tls_settings *settings, struct buf *why)
{
    X509_STORE *store = SSL_CTX_get_cert_store(context->ssl);
    struct contents contents;
    int err, count;

    if (settings->revoked.file == NULL) {
        return 0;
    }
    err = contents_read(&contents, &settings->revoked, false, why);
    count = sk_X509_CRL_num(contents.revoked);
    if (err == 0 && count == 0) {
        err = contents_report_error(
            &settings->revoked, "no certificate revocation list found", why);
    }
    for (int i = 0; err == 0 && i < count; i++) {
        X509_CRL *crl = sk_X509_CRL_value(contents.revoked, i);

        /* Sort the entries before threads share the list. OpenSSL would
         * otherwise sort them during the first handshake. */
        sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
        record_crl_expiry(context, effective_expiry(crl, contents.revoked));
        if (X509_STORE_add_crl(store, crl) != 1) {
            err = contents_report_error(&settings->revoked, NULL, why);
        }
    }
    (void)X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK |
                                          X509_V_FLAG_CRL_CHECK_ALL);
    contents_deinit(&contents);
    return err;
}

/* Appends "NAME: CAUSE" to why and returns ERR_INVALID. name may be NULL. If
 * cause is NULL, OpenSSL's error is used. */
static int report_error(const char *name, const char *cause, struct buf *why)
{
    if (name != NULL) {
        buf_printf(why, "%s: ", name);
    }
    if (cause != NULL) {
        buf_append_text(why, cause);
    } else {
        errors_describe_and_clear(NULL, why);
    }
    return ERR_INVALID;
}

struct shared_revoked *shared_revoked_ref(struct shared_revoked *shared)
{
    if (shared != NULL) {
        atomic_fetch_add(&shared->refs, 1);
    }
    return shared;
}

void shared_revoked_release(struct shared_revoked *shared)
{
    if (shared != NULL && atomic_fetch_sub(&shared->refs, 1) == 1) {
        tls_revoked_deinit(&shared->list);
        mem_free(shared);
    }
}

void tls_context_set_revoked(struct tls_context *context,
                             const struct tls_revoked *list)
{
    struct shared_revoked *shared = NULL;

    if (list->count > 0) {
        shared = shared_revoked_ref(MEM_NEW(struct shared_revoked));
        tls_revoked_inherit(&shared->list, list, SLICE_LITERAL(""));
    }
    shared_revoked_release(context->revoked);
    context->revoked = shared;
}

/* Enables the first count key exchange groups, skipping any that are
 * unavailable (X25519 may be missing in FIPS mode). Keeps OpenSSL's default
 * list if none is available. */
static void set_key_exchange_groups(SSL_CTX *ssl, size_t count)
{
    struct buf list = {0};

    for (size_t i = 0; i < count; i++) {
        /* The OpenSSL macro does not accept a const string. */
        if (SSL_CTX_set1_groups_list(ssl, (char *)(uintptr_t)groups[i]) == 1) {
            buf_printf(&list, "%s%s", list.len > 0 ? ":" : "", groups[i]);
        }
    }
    if (list.len > 0) {
        CHECK(SSL_CTX_set1_groups_list(ssl, buf_text(&list)) == 1);
    }
    buf_deinit(&list);
    ERR_clear_error();
}

/* Creates an SSL_CTX without certificates. Returns NULL if this machine's
 * OpenSSL cannot provide the requested TLS versions. */
static SSL_CTX *create_ssl_ctx(const struct tls_settings *settings)
{
    SSL_CTX *ssl = SSL_CTX_new(settings->server ? TLS_server_method()
                                                : TLS_client_method());

    if (ssl == NULL ||
        SSL_CTX_set_min_proto_version(ssl, settings->versions == TLS_1_3
                                               ? TLS1_3_VERSION
                                               : TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_max_proto_version(
            ssl, settings->versions == TLS_1_2 ? TLS1_2_VERSION : 0) != 1) {
        SSL_CTX_free(ssl);
        return NULL;
    }
    set_key_exchange_groups(
        ssl, settings->server && settings->cheap ? CHEAP_GROUPS : GROUPS);
    (void)SSL_CTX_sess_set_cache_size(ssl, SESSIONS_MAX);
    /* Issue only one session ticket per handshake. Creating a ticket takes a
     * sixth of a handshake's time, because OpenSSL parses the client's
     * certificate again. One is enough, because a client gets a new ticket when
     * it resumes. */
    CHECK(SSL_CTX_set_num_tickets(ssl, 1) == 1);
    (void)SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION |
                                       SSL_OP_IGNORE_UNEXPECTED_EOF);
    (void)SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_read_ahead(ssl, 1);
    /* Clients with certificates cannot resume sessions unless a session ID
     * context is set. */
    CHECK(SSL_CTX_set_session_id_context(
              ssl, (const unsigned char *)session_id_context,
              sizeof(session_id_context) - 1) == 1);
    return ssl;
}

static int create_context(const struct tls_settings *settings,
                          struct tls_context **context, struct buf *why)
{
    static const int modes[] = {
        [TLS_PEER_ANY] = SSL_VERIFY_NONE,
        [TLS_PEER_MAY] = SSL_VERIFY_PEER,
        [TLS_PEER_MUST] = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT};
    struct tls_context made = {.server = settings->server,
                               .servers_only =
                                   settings->server && settings->peer_is_server,
                               .hosted = settings->hosted,
                               .crl_expiry_s = INT64_MAX};
    SSL_CTX *ssl;
    int err;

    ERR_clear_error(); /* Discard errors that other code left on this thread. */
    ssl = made.ssl = create_ssl_ctx(settings);
    if (ssl == NULL) {
        return report_error(settings->own.name, NULL, why);
    }
    err = load_cert_and_key(ssl, settings, why);
    if (err == 0 && settings->peer != TLS_PEER_ANY) {
        err = load_trust_store(ssl, settings, why);
    }
    if (err == 0 && settings->peer != TLS_PEER_ANY) {
        err = load_crls(&made, settings, why);
    }
    if (err == 0 && settings->ciphers != NULL) {
        err = ciphers_apply(ssl, settings->ciphers, why);
    }
    if (err == 0 && !ciphers_any_usable(ssl)) {
        err = report_error(settings->ciphers != NULL ? settings->ciphers_name
                                                     : settings->own.name,
                           "no usable cipher suite for the enabled TLS "
                           "versions and the system's OpenSSL configuration",
                           why);
    }
    if (err != 0) {
        SSL_CTX_free(ssl);
        return err;
    }
    verify_install_callbacks(ssl, modes[settings->peer], made.servers_only);
    *context = MEM_NEW(struct tls_context);
    **context = made;
    return 0;
}

int tls_context_create(const struct tls_settings *settings,
                       struct tls_context **context, struct buf *why)
{
    int err;

    *context = NULL;
    err = host_enter_openssl(settings->hosted)
              ? create_context(settings, context, why)
              : report_error(NULL, HOST_EXITING, why);
    host_leave_openssl(settings->hosted);
    return err;
}

int tls_digests_check(struct buf *why)
{
    const EVP_MD *const digests[] = {EVP_sha1(), EVP_sha256()};
    uint8_t digest[EVP_MAX_MD_SIZE];

    for (size_t i = 0; i < ARRAY_SIZE(digests); i++) {
        if (EVP_Digest("", 0, digest, NULL, digests[i], NULL) != 1) {
            buf_printf(why,
                       "OpenSSL does not provide %s on this system (check "
                       "openssl.cnf)",
                       EVP_MD_get0_name(digests[i]));
            ERR_clear_error();
            return ERR_INVALID;
        }
    }
    return 0;
}

struct tls_context *tls_context_copy(const struct tls_context *context)
{
    struct tls_context *copy = MEM_NEW(struct tls_context);

    CHECK(SSL_CTX_up_ref(context->ssl) == 1);
    *copy = *context;
    copy->revoked = shared_revoked_ref(context->revoked);
    return copy;
}

int tls_context_days_left(const struct tls_context *context)
{
    const X509 *own = SSL_CTX_get0_certificate(context->ssl);
    int days = 0, seconds = 0;

    CHECK(own != NULL);
    /* Compare with the current time. This fails only if the expiry time is
     * invalid. */
    (void)ASN1_TIME_diff(&days, &seconds, NULL, X509_get0_notAfter(own));
    return days < 0 || seconds < 0 ? -1 : days;
}

static bool is_host_name(struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!isalnum(name.ptr[i]) && name.ptr[i] != '-' && name.ptr[i] != '.') {
            return false;
        }
    }
    return name.len > 0;
}

static void append_name(const GENERAL_NAME *name, struct buf *names)
{
    char address[INET6_ADDRSTRLEN];
    const ASN1_STRING *value;
    struct slice bytes;

    if (name->type != GEN_DNS && name->type != GEN_IPADD) {
        return;
    }
    value = GENERAL_NAME_get0_value(name, NULL);
    bytes = slice_make(ASN1_STRING_get0_data(value),
                       (size_t)ASN1_STRING_length(value));
    if (name->type == GEN_DNS && is_host_name(bytes)) {
        buf_append(names, bytes);
        buf_append_text(names, "\n");
    } else if (name->type == GEN_IPADD && (bytes.len == 4 || bytes.len == 16)) {
        buf_printf(names, "%s\n",
                   inet_ntop(bytes.len == 4 ? AF_INET : AF_INET6, bytes.ptr,
                             address, sizeof(address)));
    }
}

void tls_context_names(const struct tls_context *context, struct buf *names)
{
    GENERAL_NAMES *all =
        X509_get_ext_d2i(SSL_CTX_get0_certificate(context->ssl),
                         NID_subject_alt_name, NULL, NULL);

    for (int i = 0; i < sk_GENERAL_NAME_num(all); i++) {
        append_name(sk_GENERAL_NAME_value(all, i), names);
    }
    GENERAL_NAMES_free(all);
}

bool tls_context_allows_client_auth(const struct tls_context *context)
{
    /* Without the extension, OpenSSL reports that all usages are allowed. */
    return (X509_get_extended_key_usage(
                SSL_CTX_get0_certificate(context->ssl)) &
            XKU_SSL_CLIENT) != 0;
}

bool tls_context_allows_server_auth(const struct tls_context *context)
{
    return X509_check_purpose(SSL_CTX_get0_certificate(context->ssl),
                              X509_PURPOSE_SSL_SERVER, 0) == 1;
}

bool tls_context_is_not_yet_valid(const struct tls_context *context)
{
    return ASN1_TIME_cmp_time_t(
               X509_get0_notBefore(SSL_CTX_get0_certificate(context->ssl)),
               time(NULL)) > 0;
}

struct tls_fingerprint
tls_context_fingerprint(const struct tls_context *context)
{
    return tls_fingerprint_of(SSL_CTX_get0_certificate(context->ssl));
}

const struct tls_revoked *tls_context_revoked(const struct tls_context *context)
{
    static const struct tls_revoked none;

    return context->revoked != NULL ? &context->revoked->list : &none;
}

bool tls_context_crl_has_expired(const struct tls_context *context)
{
    return time(NULL) >= context->crl_expiry_s;
}

bool tls_context_chain_has_expired(const struct tls_context *context)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    STACK_OF(X509) *chain = NULL;
    bool expired;

    (void)SSL_CTX_get0_chain_certs(context->ssl, &chain);
    expired = check != NULL &&
              X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context->ssl),
                                  SSL_CTX_get0_certificate(context->ssl),
                                  chain) == 1 &&
              X509_verify_cert(check) != 1 &&
              X509_STORE_CTX_get_error(check) == X509_V_ERR_CERT_HAS_EXPIRED;
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return expired;
}

void tls_context_destroy(struct tls_context *context)
{
    if (context != NULL) {
        if (host_enter_openssl(context->hosted)) {
            SSL_CTX_free(context->ssl);
        }
        host_leave_openssl(context->hosted);
        shared_revoked_release(context->revoked);
        mem_free(context);
    }
}
