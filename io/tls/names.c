/* Formats a certificate's subject as Java's X500Principal.getName() does.
 * Existing ZooKeeper ACLs contain that text, and OpenSSL's format differs from
 * it. */
#include <string.h>

#include "base/array_size.h"
#include "base/check.h"
#include "base/utf8.h"
#include "io/tls/tls_internal.h"

/* The attributes that Java prints by name. All other attributes are printed as
 * numeric OIDs. */
static const struct {
    int nid;
    const char *name;
} keywords[] = {
    {NID_commonName, "CN"},        {NID_countryName, "C"},
    {NID_localityName, "L"},       {NID_stateOrProvinceName, "ST"},
    {NID_organizationName, "O"},   {NID_organizationalUnitName, "OU"},
    {NID_streetAddress, "STREET"}, {NID_domainComponent, "DC"},
    {NID_userId, "UID"},
};

/* ---- Java-compatible UTF-8 decoding ---- */

/* Returns the byte at index i, or 0 (which is not a continuation byte) if i is
 * out of range. */
static uint8_t byte_at(struct slice text, size_t i)
{
    return i < text.len ? text.ptr[i] : 0;
}

static bool is_continuation_byte(uint8_t c)
{
    return (c & 0xc0) == 0x80;
}

/* Returns the number of bytes that Java consumes for the invalid UTF-8 sequence
 * at the start of text. */
static size_t invalid_sequence_length(struct slice text)
{
    uint8_t first = text.ptr[0], second = byte_at(text, 1);

    if (first < 0xe0 || first > 0xf4 || !is_continuation_byte(second) ||
        (first == 0xe0 && second < 0xa0) || (first == 0xf0 && second < 0x90) ||
        (first == 0xf4 && second >= 0x90)) {
        return 1;
    }
    /* An encoded UTF-16 surrogate counts as a single invalid character. */
    if (first == 0xed && second >= 0xa0 &&
        is_continuation_byte(byte_at(text, 2))) {
        return 3;
    }
    return first >= 0xf0 && is_continuation_byte(byte_at(text, 2)) ? 3 : 2;
}

/* Removes the first character from text and returns it. Returns U+FFFD for an
 * invalid sequence. */
static struct slice next_character(struct slice *text)
{
    uint32_t character;
    size_t len = utf8_decode(*text, &character);
    struct slice taken = slice_make(text->ptr, len);

    if (len == 0) {
        len = invalid_sequence_length(*text);
        taken = SLICE_LITERAL("\xef\xbf\xbd");
    }
    *text = slice_after(*text, len);
    return taken;
}

/* ---- values ---- */

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\r';
}

static void append_escaped_text(struct buf *out, struct slice text)
{
    const uint8_t *first = text.ptr, *last = text.ptr + text.len;

    while (first < last && is_blank(*first)) {
        first++;
    }
    while (last > first && is_blank(last[-1])) {
        last--;
    }
    while (text.len > 0) {
        const uint8_t *here = text.ptr;
        struct slice character = next_character(&text);
        uint8_t c = character.ptr[0];

        if (c == 0) {
            buf_append_text(out, "\\00");
            continue;
        }
        if (here < first || here >= last || strchr(",=+<>#;\"\\", c) != NULL) {
            buf_append_text(out, "\\");
        }
        buf_append(out, character);
    }
}

/* Appends "#" followed by the value's DER encoding in hexadecimal. */
static void append_der_as_hex(struct buf *out, const ASN1_STRING *value)
{
    ASN1_TYPE *any = ASN1_TYPE_new();
    uint8_t *bytes = NULL;
    int len;

    CHECK(any != NULL);
    CHECK(ASN1_TYPE_set1(any, ASN1_STRING_type(value), value) == 1);
    len = i2d_ASN1_TYPE(any, &bytes);
    buf_append_text(out, "#");
    for (int i = 0; i < len; i++) {
        buf_printf(out, "%02x", bytes[i]);
    }
    OPENSSL_free(bytes);
    ASN1_TYPE_free(any);
}

static const char *attribute_keyword(const ASN1_OBJECT *type)
{
    int nid = OBJ_obj2nid(type);

    for (size_t i = 0; i < ARRAY_SIZE(keywords); i++) {
        if (keywords[i].nid == nid) {
            return keywords[i].name;
        }
    }
    return NULL;
}

/* Returns true for the ASN.1 string types that Java prints as text. */
static bool is_string_type(int type)
{
    return type == V_ASN1_UTF8STRING || type == V_ASN1_PRINTABLESTRING ||
           type == V_ASN1_IA5STRING || type == V_ASN1_T61STRING ||
           type == V_ASN1_BMPSTRING;
}

static void append_oid(struct buf *out, const ASN1_OBJECT *type)
{
    int len = OBJ_obj2txt(NULL, 0, type, 1);

    CHECK(len > 0);
    (void)OBJ_obj2txt((char *)buf_extend(out, (size_t)len + 1), len + 1, type,
                      1);
    out->len--; /* Remove the terminating NUL. */
}

/* Appends the string value of an attribute. Java versions before 25 decode
 * every ASN.1 string type as UTF-8, so a crafted BMPString (UTF-16) could be
 * read as a different name. To prevent that, a value whose raw bytes are valid
 * text is always decoded according to its real type. */
static void append_value(struct buf *out, const ASN1_STRING *value,
                         enum name_form form)
{
    struct slice bytes = slice_make(ASN1_STRING_get0_data(value),
                                    (size_t)ASN1_STRING_length(value));
    uint8_t *text = NULL;
    int len;

    if (form == NAME_BEFORE_JAVA_25 && !utf8_is_text(bytes)) {
        append_escaped_text(out, bytes);
        return;
    }
    len = ASN1_STRING_to_UTF8(&text, value);
    if (len < 0) {
        append_der_as_hex(out, value);
    } else {
        append_escaped_text(out, slice_make(text, (size_t)len));
    }
    OPENSSL_free(text);
}

static void append_entry(struct buf *out, const X509_NAME_ENTRY *entry,
                         enum name_form form)
{
    const ASN1_OBJECT *type = X509_NAME_ENTRY_get_object(entry);
    const ASN1_STRING *value = X509_NAME_ENTRY_get_data(entry);
    const char *name = attribute_keyword(type);

    if (name == NULL) {
        append_oid(out, type);
    } else {
        buf_append_text(out, name);
    }
    buf_append_text(out, "=");
    if (name != NULL && is_string_type(ASN1_STRING_type(value))) {
        append_value(out, value, form);
    } else {
        append_der_as_hex(out, value);
    }
}

void name_print(const X509_NAME *name, enum name_form form, struct buf *out)
{
    int end = X509_NAME_entry_count(name);

    /* Print the relative distinguished names in reverse order, but keep the
     * order of the attributes within each one. */
    while (end > 0) {
        int set = X509_NAME_ENTRY_set(X509_NAME_get_entry(name, end - 1));
        int begin = end - 1;

        while (begin > 0 && X509_NAME_ENTRY_set(
                                X509_NAME_get_entry(name, begin - 1)) == set) {
            begin--;
        }
        for (int i = begin; i < end; i++) {
            append_entry(out, X509_NAME_get_entry(name, i), form);
            buf_append_text(out, i + 1 < end ? "+" : begin > 0 ? "," : "");
        }
        end = begin;
    }
}
