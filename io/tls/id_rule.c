/* Derives a client's ID from the subject alternative names or the subject of
 * its certificate. */
#include <openssl/x509v3.h>
#include <regex.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "io/tls/tls_internal.h"

#define MATCHES_MAX 10 /* the whole match and nine capture groups */

struct tls_id_rule {
    enum tls_id_type type;
    regex_t match, extract;
    size_t group;
};

/* Returns an error message if the regular expression uses Java syntax that
 * POSIX would silently interpret differently, and NULL otherwise. */
static const char *find_java_only_syntax(const char *expression)
{
    for (const char *c = expression; *c != '\0'; c++) {
        if (strncmp(c, "(?", 2) == 0) {
            return "groups that begin with (? are not supported";
        }
        if (*c == '\\') {
            c++;
            if (strchr("acdefhknprtuvxzADEGHKNPQRVXZ0123456789", *c) != NULL) {
                return "unsupported escape sequence: the supported letter "
                       "escapes are \\w, \\W, \\s, \\S, \\b and \\B";
            }
        } else if (strchr("*+?}", *c) != NULL && (c[1] == '?' || c[1] == '+')) {
            return "lazy and possessive quantifiers (*?, +?, ?? and *+) are "
                   "not supported";
        }
    }
    return NULL;
}

static int compile_regex(regex_t *compiled, const char *expression,
                         size_t group, struct buf *why)
{
    const char *reason;
    char text[128];
    int error;

    expression = expression != NULL ? expression : ".*";
    reason = find_java_only_syntax(expression);
    if (reason == NULL) {
        error = regcomp(compiled, expression, REG_EXTENDED);
        if (error == 0 && compiled->re_nsub >= group) {
            return 0;
        }
        if (error == 0) {
            regfree(compiled);
            reason =
                "the regular expression has too few capture groups for the "
                "value of ssl.x509.clientCertIdSanExtractMatcherGroupIndex";
        } else {
            (void)regerror(error, compiled, text, sizeof(text));
            reason = text;
        }
    }
    buf_append_text(why, reason);
    return ERR_INVALID;
}

int tls_id_rule_create(enum tls_id_type type, const char *match,
                       const char *extract, size_t group,
                       struct tls_id_rule **rule, struct buf *why)
{
    struct tls_id_rule *made = MEM_NEW(struct tls_id_rule);

    *rule = NULL;
    CHECK(group < MATCHES_MAX);
    if (compile_regex(&made->match, match, 0, why) != 0) {
        mem_free(made);
        return ERR_INVALID;
    }
    if (compile_regex(&made->extract, extract, group, why) != 0) {
        regfree(&made->match);
        mem_free(made);
        return ERR_INVALID;
    }
    made->type = type;
    made->group = group;
    *rule = made;
    return 0;
}

void tls_id_rule_destroy(struct tls_id_rule *rule)
{
    if (rule != NULL) {
        regfree(&rule->match);
        regfree(&rule->extract);
        mem_free(rule);
    }
}

/* Returns the text of an alternative name, or NULL if the name has a different
 * type or contains a NUL or UTF8_INVALID_BYTE byte. */
static const char *alt_name_text(const GENERAL_NAME *name,
                                 enum tls_id_type type)
{
    int found;
    const ASN1_STRING *value = GENERAL_NAME_get0_value(name, &found);
    const char *text;

    if (found != (int)type) {
        return NULL;
    }
    text = (const char *)ASN1_STRING_get0_data(value);
    return strlen(text) == (size_t)ASN1_STRING_length(value) &&
                   strstr(text, UTF8_INVALID_BYTE) == NULL
               ? text
               : NULL;
}

/* Appends the part of name that the rule's capture group matches to id. Returns
 * false if that part is missing or empty. */
static bool extract_id_from_name(const char *name,
                                 const struct tls_id_rule *rule, struct buf *id)
{
    regmatch_t found[MATCHES_MAX];
    const regmatch_t *part = &found[rule->group];

    if (regexec(&rule->extract, name, MATCHES_MAX, found, 0) != 0 ||
        part->rm_eo <= part->rm_so) {
        return false;
    }
    buf_append(id, slice_make(name + part->rm_so,
                              (size_t)(part->rm_eo - part->rm_so)));
    return true;
}

/* Extracts the ID from the alternative name that matches the rule. Returns
 * false unless exactly one name matches and yields an ID. */
static bool find_id_in_alt_names(const GENERAL_NAMES *names,
                                 const struct tls_id_rule *rule, struct buf *id)
{
    const char *fitting = NULL;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const char *text =
            alt_name_text(sk_GENERAL_NAME_value(names, i), rule->type);

        if (text != NULL && regexec(&rule->match, text, 0, NULL, 0) == 0) {
            if (fitting != NULL) {
                return false;
            }
            fitting = text;
        }
    }
    return fitting != NULL && extract_id_from_name(fitting, rule, id);
}

static void print_subject(const X509_NAME *name, struct buf *id)
{
    size_t before = id->len;
    struct buf other = {0};

    name_print(name, NAME_EXACT, id);
    name_print(name, NAME_BEFORE_JAVA_25, &other);
    if (!slice_equal(buf_bytes(&other), slice_after(buf_bytes(id), before))) {
        buf_append_text(id, UTF8_INVALID_BYTE);
        buf_append(id, buf_bytes(&other));
    }
    buf_deinit(&other);
}

void id_from_certificate(const X509 *certificate,
                         const struct tls_id_rule *rule, struct buf *id)
{
    GENERAL_NAMES *names;
    bool found;

    if (rule != NULL && rule->type != TLS_SUBJECT) {
        names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
        found = find_id_in_alt_names(names, rule, id);
        GENERAL_NAMES_free(names);
        if (found) {
            return;
        }
    }
    print_subject(X509_get_subject_name(certificate), id);
}
