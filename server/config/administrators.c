/* Parses the value of the "administrators" key, a comma-separated list of
 * identities in the SCHEME:ID form that ACLs use. */
#include <strings.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "base/parse.h"
#include "proto/address.h"
#include "server/config/config_internal.h"

static const char *const schemes[] = {"digest", "sasl", "x509", "ip"};
#define SCHEMES_COUNT ARRAY_SIZE(schemes)

/* Returns the authentication scheme that text starts with, or NULL. */
static const char *find_scheme(const char *text)
{
    for (size_t i = 0; i < SCHEMES_COUNT; i++) {
        size_t len = strlen(schemes[i]);

        if (strncasecmp(text, schemes[i], len) == 0 && text[len] == ':') {
            return schemes[i];
        }
    }
    return NULL;
}

/* Returns the length of the first identity in text. X.509 ids contain commas,
 * so a comma ends an identity only if a scheme follows it. */
static size_t identity_length(const char *text)
{
    size_t end = strcspn(text, ",");

    while (text[end] == ',') {
        const char *next = text + end + 1;

        if (find_scheme(next + strspn(next, " \t")) != NULL) {
            break;
        }
        end += 1 + strcspn(next, ",");
    }
    return end;
}

/* Returns true if id seems to contain a second identity whose scheme was
 * omitted. A comma inside a certificate subject is either escaped with a
 * backslash or followed by NAME=VALUE. */
static bool contains_second_identity(const char *scheme, struct slice id)
{
    for (size_t i = 0; i < id.len; i++) {
        struct slice rest = parse_until(slice_after(id, i + 1), ',');

        if (id.ptr[i] != ',' || (i > 0 && id.ptr[i - 1] == '\\')) {
            continue;
        }
        if (strcmp(scheme, "sasl") == 0 || rest.len == 0 ||
            memchr(rest.ptr, '=', rest.len) == NULL) {
            return true;
        }
    }
    return false;
}

/* Returns an error message if id is not valid for the scheme, or NULL if it
 * is. */
static const char *validate_identity(const char *scheme, struct slice id)
{
    struct address_prefix prefix;

    if (strcmp(scheme, "digest") == 0) {
        return config_is_digest_id(id)
                   ? NULL
                   : "invalid digest identity: expected USER:HASH, where HASH "
                     "is the output of printf USER:PASSWORD | openssl sha1 "
                     "-binary | base64";
    }
    if (strcmp(scheme, "ip") == 0) {
        return address_prefix_parse(id, &prefix)
                   ? NULL
                   : "invalid ip identity: expected ADDRESS or ADDRESS/BITS";
    }
    if (contains_second_identity(scheme, id)) {
        return "each identity needs its own scheme prefix, as in sasl:A, "
               "sasl:B";
    }
    return id.len > 0 ? NULL : "missing ID after the scheme";
}

bool config_parse_administrators(struct config_parser *parser, char **lines,
                                 const struct config_entry *entry)
{
    const char *rest = entry->value;
    const char *typo = config_find_typo(rest);
    struct buf list = {0};

    if (config_has_control_char(rest)) {
        typo = ": the value contains control characters";
    }
    while (*rest != '\0' && *typo == '\0') {
        const char *scheme = find_scheme(rest);
        const char *fault = "expected a comma-separated list of digest:..., "
                            "sasl:..., x509:... or ip:... identities";
        size_t len = identity_length(rest);

        if (scheme != NULL) {
            size_t before = strlen(scheme) + 1;
            struct slice id =
                slice_trim(slice_make(rest + before, len - before));

            fault = validate_identity(scheme, id);
            buf_printf(&list, "%s:%.*s\n", scheme, (int)id.len,
                       (const char *)id.ptr);
        }
        if (fault != NULL) {
            config_error(parser, entry->line, "%s: %s", entry->key, fault);
            buf_deinit(&list);
            return false;
        }
        rest += len;
        rest += strspn(rest, ", \t");
    }
    if (*typo != '\0') {
        config_error(parser, entry->line, "%s%s", entry->key, typo);
        buf_deinit(&list);
        return false;
    }
    mem_free(*lines);
    *lines = list.len == 0 ? NULL : mem_copy_text(buf_text(&list));
    buf_deinit(&list);
    return true;
}
