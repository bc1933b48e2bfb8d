/* Parses and applies the auth_to_local rules, which map Kerberos principals to
 * user names. */
#include "server/config/rules.h"

#include <ctype.h>
#include <regex.h>

#include "base/mem.h"

#define GROUPS_MAX 10 /* a replacement can refer to $0 through $9 */

struct name_rule {
    bool is_default;
    size_t parts; /* number of principal components, excluding the realm */
    char *format;
    bool matches, replaces, everywhere;
    regex_t match, from;
    char *to;
};

struct name_rules {
    struct name_rule *items;
    size_t count, capacity;
};

/* ---- parsing rules ---- */

/* Consumes the input up to and including the character `end`. Returns a copy of
 * the text before that character, or NULL if it is missing. The caller must
 * free the result. */
static char *consume_until(const char **rest, char end)
{
    const char *at = strchr(*rest, end);
    char *text;

    if (at == NULL) {
        return NULL;
    }
    text = text_copy(slice_make(*rest, (size_t)(at - *rest)));
    *rest = at + 1;
    return text;
}

/* Compiles a POSIX regular expression. Rejects the Java-only constructs that
 * would mean something else in POSIX. */
static bool compile_regex(regex_t *regex, const char *text, bool anchor)
{
    static const char *const javas[] = {
        "(?",  "*?",  "+?",  "??",  "*+",  "++",  "?+",  "&&", "\\d",
        "\\D", "\\p", "\\P", "\\Q", "\\h", "\\v", "\\R", NULL};
    char *anchored;
    bool good = true;

    for (size_t i = 0; javas[i] != NULL; i++) {
        good &= strstr(text, javas[i]) == NULL;
    }
    anchored = text_printf(anchor ? "^(%s)$" : "%s", text);
    good = good && regcomp(regex, anchored, REG_EXTENDED) == 0;
    mem_free(anchored);
    return good;
}

/* Parses the [N:FORMAT] part of a rule. */
static bool parse_format(const char **rest, struct name_rule *rule)
{
    if (**rest != '[' || !isdigit((unsigned char)(*rest)[1]) ||
        (*rest)[2] != ':') {
        return false;
    }
    rule->parts = (size_t)((*rest)[1] - '0');
    *rest += 3;
    rule->format = consume_until(rest, ']');
    return rule->format != NULL;
}

/* Parses the optional (REGEX) part of a rule. */
static bool parse_match_regex(const char **rest, struct name_rule *rule)
{
    char *text;

    if (**rest != '(') {
        return true;
    }
    (*rest)++;
    text = consume_until(rest, ')');
    rule->matches = text != NULL && compile_regex(&rule->match, text, true);
    mem_free(text);
    return rule->matches;
}

/* Parses the optional s/REGEX/TEXT/ part of a rule, which may end in g. */
static bool parse_replacement(const char **rest, struct name_rule *rule)
{
    char *from;

    if (strncmp(*rest, "s/", 2) != 0) {
        return true;
    }
    *rest += 2;
    from = consume_until(rest, '/');
    rule->to = from == NULL ? NULL : consume_until(rest, '/');
    rule->replaces =
        rule->to != NULL && compile_regex(&rule->from, from, false);
    mem_free(from);
    rule->everywhere = **rest == 'g';
    *rest += rule->everywhere ? 1 : 0;
    return rule->replaces;
}

static bool parse_rule(const char **rest, struct name_rule *rule)
{
    if (strncmp(*rest, "DEFAULT", 7) == 0) {
        *rest += 7;
        rule->is_default = true;
        return true;
    }
    if (strncmp(*rest, "RULE:", 5) != 0) {
        return false;
    }
    *rest += 5;
    return parse_format(rest, rule) && parse_match_regex(rest, rule) &&
           parse_replacement(rest, rule);
}

void name_rules_free(struct name_rules *rules)
{
    for (size_t i = 0; rules != NULL && i < rules->count; i++) {
        struct name_rule *rule = &rules->items[i];

        if (rule->matches) {
            regfree(&rule->match);
        }
        if (rule->replaces) {
            regfree(&rule->from);
        }
        mem_free(rule->format);
        mem_free(rule->to);
    }
    if (rules != NULL) {
        mem_free(rules->items);
    }
    mem_free(rules);
}

struct name_rules *name_rules_parse(const char *text, const char **why)
{
    struct name_rules *rules = MEM_NEW(struct name_rules);

    while (isspace((unsigned char)*text)) {
        text++;
    }
    while (*text != '\0') {
        rules->items = mem_grow(rules->items, &rules->capacity,
                                rules->count + 1, sizeof(*rules->items));
        rules->items[rules->count] = (struct name_rule){0};
        if (!parse_rule(&text, &rules->items[rules->count++])) {
            name_rules_free(rules);
            *why = "DEFAULT or RULE:[N:FORMAT](REGEX)s/REGEX/TEXT/, with POSIX "
                   "regular expressions";
            return NULL;
        }
        while (isspace((unsigned char)*text)) {
            text++;
        }
    }
    return rules;
}

/* ---- applying rules ---- */

/* Expands a rule's format, in which $0 is the realm and $1 and $2 are the
 * principal's components. */
static void expand_format(const char *format, const char *const parts[3],
                          struct buf *out)
{
    for (const char *c = format; *c != '\0'; c++) {
        if (c[0] == '$' && c[1] >= '0' && c[1] <= '2') {
            const char *part = parts[*++c - '0'];

            buf_append_text(out, part == NULL ? "" : part);
        } else {
            buf_append(out, slice_make(c, 1));
        }
    }
}

static void append_replacement(const char *to, const char *text,
                               const regmatch_t *groups, struct buf *out)
{
    for (const char *c = to; *c != '\0'; c++) {
        if (c[0] == '$' && isdigit((unsigned char)c[1])) {
            const regmatch_t *group = &groups[*++c - '0'];

            if (group->rm_so >= 0) {
                buf_append(out,
                           slice_make(text + group->rm_so,
                                      (size_t)(group->rm_eo - group->rm_so)));
            }
        } else {
            c += *c == '\\' && c[1] != '\0' ? 1 : 0;
            buf_append(out, slice_make(c, 1));
        }
    }
}

static void apply_substitution(const struct name_rule *rule, const char *text,
                               struct buf *out)
{
    regmatch_t groups[GROUPS_MAX];
    int flags = 0;

    while (regexec(&rule->from, text, GROUPS_MAX, groups, flags) == 0) {
        buf_append(out, slice_make(text, (size_t)groups[0].rm_so));
        append_replacement(rule->to, text, groups, out);
        text += groups[0].rm_eo;
        if (groups[0].rm_eo == groups[0].rm_so && *text != '\0') {
            /* Advance by one character after an empty match, to avoid an
             * endless loop. */
            buf_append(out, slice_make(text++, 1));
        }
        flags = REG_NOTBOL;
        if (!rule->everywhere || *text == '\0') {
            break;
        }
    }
    buf_append_text(out, text);
}

static bool apply_rule(const struct name_rule *rule, const char *const parts[3],
                       struct buf *name)
{
    struct buf base = {0};
    const char *text;
    bool fits;

    if (rule->parts != (parts[2] == NULL ? 1 : 2)) {
        return false;
    }
    expand_format(rule->format, parts, &base);
    text = buf_text(&base);
    fits = !rule->matches || regexec(&rule->match, text, 0, NULL, 0) == 0;
    if (fits && rule->replaces) {
        apply_substitution(rule, text, name);
    } else if (fits) {
        buf_append_text(name, text);
    }
    buf_deinit(&base);
    return fits;
}

bool name_rules_apply(const struct name_rules *rules,
                      const char *const parts[3], const char *default_realm,
                      struct buf *name)
{
    static const struct name_rule usual = {.is_default = true};
    const struct name_rule *items = rules == NULL ? &usual : rules->items;
    size_t count = rules == NULL ? 1 : rules->count;

    for (size_t i = 0; i < count; i++) {
        size_t before = name->len;

        if (items[i].is_default && strcmp(parts[0], default_realm) == 0) {
            buf_append_text(name, parts[1]);
            return true;
        }
        if (!items[i].is_default && apply_rule(&items[i], parts, name)) {
            struct slice made = slice_after(buf_bytes(name), before);

            /* As in Hadoop, reject a result that is empty or still contains "/"
             * or "@". */
            if (made.len > 0 && memchr(made.ptr, '/', made.len) == NULL &&
                memchr(made.ptr, '@', made.len) == NULL) {
                return true;
            }
            name->len = before;
            return false;
        }
    }
    return false;
}
