/* The parts of a context, for this folder only. */
#ifndef CORRAL_IO_TLS_TLS_INTERNAL_H
#define CORRAL_IO_TLS_TLS_INTERNAL_H

#include <openssl/pkcs7.h>
#include <openssl/ssl.h>

#include "io/tls/tls.h"

struct tls_context {
    SSL_CTX *ssl; /* each stream holds a reference of its own */
    bool server;
    bool hosted;
};

/* ---- host.c ---- */

#define HOST_EXITING "OpenSSL has been shut down because the process is exiting"

/* Enclose all use of OpenSSL in these two calls, which do nothing unless hosted
 * is true. The calls must not be nested. host_enter() returns false if OpenSSL
 * has been shut down; host_leave() is required in that case, too. */
bool host_enter(bool hosted);
void host_leave(bool hosted);

/* What a file holds. */
struct contents {
    STACK_OF(X509) * certificates; /* the key's first, if there is a key */
    /* So many of them, the last ones, are marked as trusted, which Java does in
     * its key stores. 0: the file marks none. */
    int trusted;
    EVP_PKEY *key; /* NULL: none */
    STACK_OF(X509_CRL) * revoked;
};

/* Reads a file of certificates, keys and lists of revoked certificates: PEM, in
 * any order, PKCS12, JKS, or one of them as DER. Without keys none is
 * decrypted. ERR_INVALID: why says it. Finish it in any case. */
int contents_read(struct contents *contents, const struct tls_store *store,
                  bool keys, struct buf *why);
void contents_finish(struct contents *contents);
/* Takes the certificate. False: it is NULL. */
bool contents_add(struct contents *contents, X509 *certificate, bool trusted);
/* Puts the certificate that belongs to the key first. False: there is none. */
bool contents_sort(struct contents *contents);
/* Appends "NAME: FILE: CAUSE"; cause NULL: OpenSSL's. Gives ERR_INVALID. */
int contents_fail(const struct tls_store *store, const char *cause,
                  struct buf *why);

/* For OpenSSL; arg is the password. Without one an encrypted key is an error:
 * OpenSSL would ask at the terminal. */
int password_give(char *to, int size, int writing, void *arg);
/* A key alone. False: it is none, or needs another password. */
bool der_take_key(struct contents *contents, struct slice bytes,
                  const char *password);
/* Adds the certificates and lists of a PKCS7, as authorities send them. */
void der_take_pkcs7(struct contents *contents, const PKCS7 *bag);
/* Add what a text in PEM, DER, or a file of the form JKS holds. False: OpenSSL
 * has the errors. */
bool pem_read(struct contents *contents, struct slice text,
              const char *password, bool keys);
bool der_read(struct contents *contents, struct slice bytes,
              const char *password, bool keys);
bool jks_read(struct contents *contents, struct slice bytes,
              const char *password, bool keys);
bool jks_is(struct slice bytes);

/* Appends the id that the rule finds in a certificate. */
void id_find(const X509 *certificate, const struct tls_id_rule *rule,
             struct buf *id);
/* Appends a name as Java's X500Principal.getName() gives it: exactly from Java
 * 25 on. Those before take each kind of text for UTF-8, also UTF-16 (BMPString)
 * and Latin-1 (T61String); a value that would read as other text so stays
 * exact. */
enum name_form { NAME_EXACT, NAME_BEFORE_JAVA_25 };
void name_print(const X509_NAME *name, enum name_form form, struct buf *out);

/* Errors of ours among OpenSSL's, of ERR_LIB_USER. */
enum {
    ERROR_NOT_WHOLE = 1,
    ERROR_KEY_PASSWORD /* a key has another password than its store */
};
/* Appends what the errors that OpenSSL has collected for this thread come to,
 * and clears them. password: that of the file that was read, or NULL. */
void errors_take(const char *password, struct buf *out);

/* Decides which certificates are valid; mode: SSL_VERIFY_... */
void verify_prepare(SSL_CTX *ssl, int mode);

/* Takes names of cipher suites as Java, the standards or OpenSSL write them,
 * separated by commas. ERR_INVALID: why names the unknown one. */
int ciphers_apply(SSL_CTX *ssl, const char *names, struct buf *why);
/* Is there one that the versions and the machine's settings allow? */
bool ciphers_are_left(SSL_CTX *ssl);

#endif
