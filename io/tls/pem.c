/* Parses PEM leniently, to tolerate text that was copied and pasted. A block
 * may start anywhere in a line, after whitespace, quotes or the end of another
 * block. Its lines may be indented, empty, of any length, or joined into
 * one. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/text_file.h"
#include "io/tls/tls_internal.h"

#define LINE_SIZE 64 /* OpenSSL does not accept long base64 lines */

struct block {
    struct slice before; /* text before the BEGIN marker on the same line */
    struct slice label;  /* such as CERTIFICATE */
    struct slice body;
};

/* ---- blocks ---- */

/* Splits text at the first occurrence of mark. Returns false if mark does not
 * occur. */
static bool split_at_marker(struct slice text, const char *mark,
                            struct slice *before, struct slice *after)
{
    size_t len = strlen(mark);
    const uint8_t *at =
        text.len == 0 ? NULL : memmem(text.ptr, text.len, mark, len);

    if (at == NULL) {
        return false;
    }
    *before = slice_make(text.ptr, (size_t)(at - text.ptr));
    *after = slice_after(text, before->len + len);
    return true;
}

static struct slice trim_dashes(struct slice text)
{
    while (text.len > 0 && text.ptr[0] == '-') {
        text = slice_after(text, 1);
    }
    while (text.len > 0 && text.ptr[text.len - 1] == '-') {
        text.len--;
    }
    return text;
}

static struct slice last_line(struct slice text)
{
    size_t len = text.len;

    while (len > 0 && text.ptr[len - 1] != '\n' && text.ptr[len - 1] != '\r') {
        len--;
    }
    return slice_after(text, len);
}

static bool is_comment(struct slice text)
{
    return text.len > 0 && strchr("#;/", text.ptr[0]) != NULL;
}

/* Finds the next PEM block and advances text past it. Returns false if there is
 * no further block or if the next block is unterminated, in which case text
 * still contains its BEGIN marker. */
static bool next_pem_block(struct slice *text, struct block *block)
{
    struct slice before, inside, rest, after, other;

    while (split_at_marker(*text, "-BEGIN ", &before, &inside)) {
        block->before = slice_trim(trim_dashes(last_line(before)));
        if (split_at_marker(inside, "-", &block->label, &rest) &&
            split_at_marker(rest, "-END ", &block->body, &after) &&
            !split_at_marker(block->body, "-BEGIN ", &rest, &other)) {
            block->label = slice_trim(block->label);
            block->body = slice_trim(trim_dashes(block->body));
            *text = after;
            return true;
        }
        if (!is_comment(block->before)) {
            return false;
        }
        *text = inside; /* Skip a BEGIN marker inside a comment. */
    }
    return false;
}

/* Appends the base64 characters of a line, wrapped at LINE_SIZE columns. Skips
 * the escapes \n and \r, which occur in text that was copied from JSON. */
static void append_wrapped_base64(struct slice line, size_t *column,
                                  struct buf *out)
{
    for (size_t i = 0; i < line.len; i++) {
        if (line.ptr[i] == '\\' && i + 1 < line.len &&
            strchr("nr", line.ptr[i + 1]) != NULL) {
            i++;
        } else if (line.ptr[i] > ' ') {
            if (*column == LINE_SIZE) {
                buf_append_text(out, "\n");
                *column = 0;
            }
            buf_append(out, slice_make(line.ptr + i, 1));
            ++*column;
        }
    }
}

/* Appends the block in the canonical form that OpenSSL accepts. */
static void append_canonical_block(const struct block *block, const char *label,
                                   struct buf *out)
{
    struct slice rest = block->body, line;
    size_t column = 0;
    /* A key with legacy encryption has header lines, which must be followed by
     * an empty line. */
    bool headers = false;

    buf_printf(out, "-----BEGIN %s-----\n", label);
    while (text_next_line(&rest, &line)) {
        line = slice_trim(line);
        if (line.len > 0 && memchr(line.ptr, ':', line.len) != NULL) {
            buf_append(out, line);
            buf_append_text(out, "\n");
            headers = true;
        } else if (line.len > 0) {
            buf_append_text(out, headers ? "\n" : "");
            headers = false;
            append_wrapped_base64(line, &column, out);
        }
    }
    buf_printf(out, "\n-----END %s-----\n", label);
}

/* ---- block contents ---- */

static bool parse_certificate(struct contents *contents, BIO *in)
{
    X509 *certificate =
        PEM_read_bio_X509_AUX(in, NULL, pem_password_callback, NULL);

    return certificate != NULL &&
           sk_X509_push(contents->certificates, certificate) > 0;
}

static bool parse_crl(struct contents *contents, BIO *in)
{
    X509_CRL *list =
        PEM_read_bio_X509_CRL(in, NULL, pem_password_callback, NULL);

    return list != NULL && sk_X509_CRL_push(contents->revoked, list) > 0;
}

static bool parse_pkcs7(struct contents *contents, BIO *in)
{
    PKCS7 *bag = PEM_read_bio_PKCS7(in, NULL, pem_password_callback, NULL);

    if (bag != NULL) {
        der_add_pkcs7_contents(contents, bag);
    }
    PKCS7_free(bag);
    return bag != NULL;
}

static const struct {
    const char *label, *plain; /* plain is the label that OpenSSL expects */
    bool (*take)(struct contents *contents, BIO *in);
} kinds[] = {
    {"CERTIFICATE", "CERTIFICATE", parse_certificate},
    {"X509 CERTIFICATE", "CERTIFICATE", parse_certificate},
    {"TRUSTED CERTIFICATE", "TRUSTED CERTIFICATE", parse_certificate},
    {"X509 CRL", "X509 CRL", parse_crl},
    {"PKCS7", "PKCS7", parse_pkcs7},
    {"PKCS #7 SIGNED DATA", "PKCS7", parse_pkcs7},
    {"CMS", "PKCS7", parse_pkcs7},
};

static bool parse_private_key(struct contents *contents,
                              const struct block *block, const char *password)
{
    struct buf plain = {0};
    uint8_t *der = NULL;
    char label[64];
    long len = 0;
    BIO *in;

    (void)snprintf(label, sizeof(label), "%.*s", (int)block->label.len,
                   (const char *)block->label.ptr);
    append_canonical_block(block, label, &plain);
    in = BIO_new_mem_buf(plain.data, (int)plain.len);
    CHECK(in != NULL);
    /* Avoid PEM_read_bio_PrivateKey(), which leaks memory when it is used with
     * a non-default library context. */
    if (PEM_bytes_read_bio(&der, &len, NULL, PEM_STRING_EVP_PKEY, in,
                           pem_password_callback,
                           (void *)(uintptr_t)password) == 1) {
        (void)der_parse_private_key(contents, slice_make(der, (size_t)len),
                                    password);
        OPENSSL_clear_free(der, (size_t)len);
    }
    if (contents->key == NULL && password != NULL &&
        memmem(plain.data, plain.len, "ENCRYPTED", 9) != NULL) {
        /* Report a password error, because decryption with a wrong password can
         * succeed and produce an invalid key. */
        ERR_raise(ERR_LIB_PEM, PEM_R_BAD_DECRYPT);
    }
    BIO_free(in);
    buf_wipe(&plain);
    return contents->key != NULL;
}

/* Parses a block that contains a certificate, a CRL or a PKCS7 bundle. Other
 * blocks, such as key parameters, are skipped. */
static bool parse_non_key_block(struct contents *contents,
                                const struct block *block)
{
    struct buf plain = {0};
    bool ok = true;

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (slice_equal_text(block->label, kinds[i].label)) {
            BIO *in;

            append_canonical_block(block, kinds[i].plain, &plain);
            in = BIO_new_mem_buf(plain.data, (int)plain.len);
            CHECK(in != NULL);
            ok = kinds[i].take(contents, in);
            BIO_free(in);
        }
    }
    buf_deinit(&plain);
    return ok;
}

bool pem_read(struct contents *contents, struct slice text,
              const char *password, bool keys)
{
    struct slice before, after;
    struct block block;
    bool ok = true;

    while (ok && next_pem_block(&text, &block)) {
        if (is_comment(block.before) && is_comment(block.body)) {
            continue;
        }
        if (!slice_ends_with(block.label, SLICE_LITERAL("PRIVATE KEY"))) {
            ok = parse_non_key_block(contents, &block);
        } else if (keys && contents->key == NULL) {
            ok = parse_private_key(contents, &block, password);
        }
    }
    if (ok && split_at_marker(text, "-BEGIN ", &before, &after)) {
        ERR_raise(ERR_LIB_PEM, PEM_R_BAD_END_LINE);
        ok = false;
    }
    return ok;
}
