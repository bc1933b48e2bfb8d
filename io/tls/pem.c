/* Parses the certificates, CRLs and private key in a PEM file. */
#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/text_file.h"
#include "io/tls/tls_internal.h"

struct block {
    char *label; /* such as CERTIFICATE */
    char *headers;
    uint8_t *der;
    long len;
};

static bool has_label(const struct block *block, const char *label)
{
    return strcmp(block->label, label) == 0;
}

static bool parse_private_key(struct contents *contents, struct block *block,
                              const char *password)
{
    EVP_CIPHER_INFO encryption = {0};
    long len = block->len;

    /* Avoid PEM_read_bio_PrivateKey(), which leaks memory when it is used with
     * a non-default library context. */
    if (PEM_get_EVP_CIPHER_INFO(block->headers, &encryption) == 1 &&
        PEM_do_header(&encryption, block->der, &len, pem_password_callback,
                      (void *)(uintptr_t)password) == 1 &&
        der_parse_private_key(contents, slice_make(block->der, (size_t)len),
                              password)) {
        return true;
    }
    if (encryption.cipher == NULL && !has_label(block, PEM_STRING_PKCS8)) {
        ERR_raise(ERR_LIB_USER, ERROR_PEM_DAMAGED);
    } else if (password != NULL) {
        /* Report a password error, because decryption with a wrong password can
         * succeed and produce an invalid key. */
        ERR_raise(ERR_LIB_PEM, PEM_R_BAD_DECRYPT);
    }
    return false;
}

/* Parses a block that contains a certificate, a CRL or a PKCS7 bundle. Other
 * blocks, such as key parameters, are skipped. */
static bool parse_non_key_block(struct contents *contents,
                                const struct block *block)
{
    const uint8_t *at = block->der;
    bool ok = true;

    if (has_label(block, PEM_STRING_X509) ||
        has_label(block, PEM_STRING_X509_OLD) ||
        has_label(block, PEM_STRING_X509_TRUSTED)) {
        X509 *certificate = d2i_X509_AUX(NULL, &at, block->len);

        ok = certificate != NULL &&
             sk_X509_push(contents->certificates, certificate) > 0;
    } else if (has_label(block, PEM_STRING_X509_CRL)) {
        X509_CRL *list = d2i_X509_CRL(NULL, &at, block->len);

        ok = list != NULL && sk_X509_CRL_push(contents->revoked, list) > 0;
    } else if (has_label(block, PEM_STRING_PKCS7) ||
               has_label(block, PEM_STRING_PKCS7_SIGNED) ||
               has_label(block, PEM_STRING_CMS)) {
        PKCS7 *bag = d2i_PKCS7(NULL, &at, block->len);

        ok = bag != NULL;
        if (ok) {
            der_add_pkcs7_contents(contents, bag);
        }
        PKCS7_free(bag);
    } else { /* A stray space or dash must not hide a known label. */
        size_t len = strlen(block->label);

        ok = len > 0 && strchr(" -", block->label[0]) == NULL &&
             strchr(" -", block->label[len - 1]) == NULL;
    }
    if (!ok) {
        ERR_raise(ERR_LIB_USER, ERROR_PEM_DAMAGED);
    }
    return ok;
}

/* Copies the lines to `out`. Removes a byte order mark from each line, because
 * files may have been concatenated. Returns the number of lines that have a
 * BEGIN or END marker and are not comments. */
static size_t copy_lines(struct slice text, struct buf *out)
{
    struct slice line;
    size_t markers = 0;

    /* Allocate once, because growing would leave keys in freed memory. */
    (void)buf_extend(out, text.len + 2);
    buf_clear(out);
    while (text_next_line(&text, &line)) {
        if (slice_starts_with(line, SLICE_LITERAL("\xef\xbb\xbf"))) {
            line = slice_after(line, 3);
        }
        buf_append(out, line);
        buf_append_text(out, "\n");
        line = slice_trim(line);
        if (line.len > 0 && strchr("#;", line.ptr[0]) == NULL &&
            !slice_starts_with(line, SLICE_LITERAL("//")) &&
            (memmem(line.ptr, line.len, "-BEGIN ", 7) != NULL ||
             memmem(line.ptr, line.len, "-END ", 5) != NULL)) {
            markers++;
        }
    }
    return markers;
}

bool pem_read(struct contents *contents, struct slice text,
              const char *password, bool keys)
{
    struct buf lines = {0};
    size_t markers = copy_lines(text, &lines);
    BIO *in = BIO_new_mem_buf(buf_text(&lines), (int)lines.len);
    struct block block;
    size_t blocks = 0;
    bool ok = true;

    CHECK(in != NULL);
    while (ok && PEM_read_bio(in, &block.label, &block.headers, &block.der,
                              &block.len) == 1) {
        if (!slice_ends_with(slice_from_text(block.label),
                             SLICE_LITERAL("PRIVATE KEY"))) {
            ok = parse_non_key_block(contents, &block);
        } else if (keys && contents->key == NULL) {
            ok = parse_private_key(contents, &block, password);
        }
        OPENSSL_free(block.label);
        OPENSSL_free(block.headers);
        OPENSSL_clear_free(block.der, (size_t)block.len);
        blocks++;
    }
    BIO_free(in);
    buf_wipe(&lines);
    /* OpenSSL silently skips a block whose BEGIN marker is not alone on its
     * line. That would drop a CA or a CRL, so every marker must belong to a
     * block that was read. */
    if (ok && markers != 2 * blocks) {
        ERR_raise(ERR_LIB_USER, ERROR_PEM_DAMAGED);
        ok = false;
    }
    return ok;
}
