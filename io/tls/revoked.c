/* Computes key fingerprints, and reads and searches lists of revoked keys. */
#include "io/tls/revoked.h"

#include <errno.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/text_file.h"

#define FILE_SIZE_MAX ((size_t)4 * 1024 * 1024)
#define PREFIX_LEN (sizeof(TLS_FINGERPRINT_PREFIX) - 1)

struct tls_fingerprint tls_fingerprint_of(const struct x509_st *certificate)
{
    /* ASN1_item_digest() only reads the key, but the parameter is not const. */
    void *public_key = (void *)(uintptr_t)X509_get_X509_PUBKEY(certificate);
    struct tls_fingerprint key;

    /* Encoding a parsed certificate's key fails only if memory is exhausted. */
    CHECK(ASN1_item_digest(ASN1_ITEM_rptr(X509_PUBKEY), EVP_sha256(),
                           public_key, key.bytes, NULL) == 1);
    return key;
}

bool tls_fingerprint_parse(struct slice text, struct tls_fingerprint *key)
{
    if (text.len != TLS_FINGERPRINT_TEXT_SIZE - 1 ||
        memcmp(text.ptr, TLS_FINGERPRINT_PREFIX, PREFIX_LEN) != 0) {
        return false;
    }
    for (size_t i = 0; i < sizeof(key->bytes); i++) {
        int high = parse_hex_digit(text.ptr[PREFIX_LEN + 2 * i]);
        int low = parse_hex_digit(text.ptr[PREFIX_LEN + 2 * i + 1]);

        if (high < 0 || low < 0) {
            return false;
        }
        key->bytes[i] = (uint8_t)(high * 16 + low);
    }
    return true;
}

const char *tls_fingerprint_format(struct tls_fingerprint key,
                                   char text[TLS_FINGERPRINT_TEXT_SIZE])
{
    memcpy(text, TLS_FINGERPRINT_PREFIX, PREFIX_LEN + 1);
    for (size_t i = 0; i < sizeof(key.bytes); i++) {
        (void)snprintf(text + PREFIX_LEN + 2 * i, 3, "%02x", key.bytes[i]);
    }
    return text;
}

/* Returns true if the list contains the key. Sets *index to the position at
 * which the key is or belongs. */
static bool search(const struct tls_revoked *list, struct tls_fingerprint key,
                   size_t *index)
{
    size_t end = list->count;

    for (*index = 0; *index < end;) {
        size_t middle = (*index + end) / 2;
        int order = memcmp(&list->keys[middle], &key, sizeof(key));

        if (order == 0) {
            *index = middle;
            return true;
        }
        if (order < 0) {
            *index = middle + 1;
        } else {
            end = middle;
        }
    }
    return false;
}

bool tls_revoked_contains(const struct tls_revoked *list,
                          struct tls_fingerprint key)
{
    size_t index;

    return search(list, key, &index);
}

bool tls_revoked_equal(const struct tls_revoked *a, const struct tls_revoked *b)
{
    return a->count == b->count &&
           (a->count == 0 ||
            memcmp(a->keys, b->keys, a->count * sizeof(*a->keys)) == 0);
}

static uint32_t checksum_of(struct tls_fingerprint key)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < sizeof(key.bytes); i += 4) {
        sum += bytes_load32(key.bytes + i);
    }
    return sum;
}

bool tls_revoked_add(struct tls_revoked *list, struct tls_fingerprint key)
{
    size_t index;

    if (search(list, key, &index)) {
        return false;
    }
    list->keys =
        mem_grow(list->keys, &list->capacity, list->count + 1, sizeof(key));
    memmove(&list->keys[index + 1], &list->keys[index],
            (list->count++ - index) * sizeof(key));
    list->keys[index] = key;
    list->checksum += checksum_of(key);
    return true;
}

void tls_revoked_remove(struct tls_revoked *list, struct tls_fingerprint key)
{
    size_t index;

    if (search(list, key, &index)) {
        memmove(&list->keys[index], &list->keys[index + 1],
                (--list->count - index) * sizeof(key));
        list->checksum -= checksum_of(key);
    }
}

void tls_revoked_inherit(struct tls_revoked *list,
                         const struct tls_revoked *earlier, struct slice text)
{
    struct tls_revoked undone = {0};
    struct slice line;

    while (text_next_line(&text, &line)) {
        struct slice first = {0};
        struct tls_fingerprint key;

        while (first.len == 0 && line.len > 0) {
            first = slice_trim(parse_field(&line, '#'));
        }
        /* This also matches the active lines, whose keys are in list. */
        if (tls_fingerprint_parse(first, &key) &&
            !tls_revoked_contains(list, key)) {
            (void)tls_revoked_add(&undone, key);
        }
    }
    for (size_t i = 0; i < earlier->count; i++) {
        if (!tls_revoked_contains(&undone, earlier->keys[i])) {
            (void)tls_revoked_add(list, earlier->keys[i]);
        }
    }
    tls_revoked_deinit(&undone);
}

int tls_revoked_read(struct tls_revoked *list, const char *file,
                     struct buf *text, struct buf *why)
{
    struct slice rest, line;
    const char *cause;
    int err = 0;

    if (access(file, F_OK) != 0 && errno == ENOENT) {
        return 0;
    }
    if (text_file_read(file, FILE_SIZE_MAX, text, &cause) != 0) {
        buf_printf(why, "%s: %s", file, cause);
        return ERR_INVALID;
    }
    rest = buf_bytes(text);
    list->has_text = rest.len > 0;
    for (size_t number = 1; text_next_line(&rest, &line); number++) {
        struct tls_fingerprint key;

        line = slice_trim(parse_until(line, '#'));
        if (tls_fingerprint_parse(line, &key)) {
            (void)tls_revoked_add(list, key);
        } else if (line.len > 0 && err == 0) {
            buf_printf(why,
                       "%s: line %zu: expected \"" TLS_FINGERPRINT_PREFIX
                       "\" and 64 hexadecimal digits",
                       file, number);
            err = ERR_INVALID;
        }
    }
    return err;
}

void tls_revoked_read_valid(struct tls_revoked *list, const char *file,
                            struct buf *text)
{
    struct buf contents = {0}, why = {0};

    if (file != NULL) {
        (void)tls_revoked_read(list, file, &contents, &why);
    }
    if (text != NULL) {
        buf_append(text, buf_bytes(&contents));
        buf_append_text(text, "\n");
    }
    buf_deinit(&contents);
    buf_deinit(&why);
}

void tls_revoked_deinit(struct tls_revoked *list)
{
    mem_free(list->keys);
    *list = (struct tls_revoked){0};
}
