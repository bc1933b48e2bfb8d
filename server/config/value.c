/* Validates, stores and prints the value of a single configuration key. */
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/array_size.h"
#include "base/byte_size.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/text_file.h"
#include "proto/frame.h"
#include "server/config/config_internal.h"

static bool equals_ignoring_case(const char *a, const char *b)
{
    while (*a != '\0' && tolower((unsigned char)*a) == *b) {
        a++;
        b++;
    }
    return *a == '\0' && *b == '\0';
}

static bool parse_bool(const char *text, bool *value)
{
    *value =
        equals_ignoring_case(text, "true") || equals_ignoring_case(text, "yes");
    return *value || equals_ignoring_case(text, "false") ||
           equals_ignoring_case(text, "no");
}

bool config_parse_int(const char *text, int64_t *value)
{
    return parse_int(slice_from_text(text), PARSE_PLUS | PARSE_HEX, INT64_MIN,
                     INT64_MAX, value);
}

static bool is_float(const char *text)
{
    char *end;

    if (text[strspn(text, "0123456789.eE+-")] != '\0') {
        return false;
    }
    (void)strtod(text, &end);
    return end != text && *end == '\0';
}

/* Returns true if text is a valid autopurge.purgeInterval in the syntax of
 * ZooKeeper 3.10. Zero and negative values are valid and disable purging. */
static bool is_duration(const char *text)
{
    static const char *const units[] = {"", "ms", "s", "m", "h", "d"};
    const char *number = text + (*text == '-' || *text == '+' ? 1 : 0);
    size_t digits = strspn(number, "0123456789");

    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        if (digits > 0 && digits <= 9 &&
            equals_ignoring_case(number + digits, units[i])) {
            return true;
        }
    }
    return false;
}

/* Returns the address of the key's field in struct config. */
static void *config_field(struct config_parser *parser,
                          const struct config_key *key)
{
    return (char *)parser->config + key->offset;
}

static void report_bad_value(struct config_parser *parser,
                             const struct config_key *key,
                             const struct config_entry *entry,
                             const char *wanted)
{
    const char *typo = config_find_typo(entry->value);
    char shown[CONFIG_SANITIZED_SIZE];

    if (key->secret) {
        config_error(parser, entry->line, "%s: invalid value: expected %s%s",
                     entry->key, wanted, typo);
    } else {
        config_error(parser, entry->line,
                     "%s: invalid value \"%s\": expected %s%s", entry->key,
                     config_sanitize(entry->value, shown), wanted, typo);
    }
}

static void store_int(void *field_ptr, size_t width, int64_t value)
{
    if (width == sizeof(bool)) {
        bool flag = value != 0;

        memcpy(field_ptr, &flag, width);
    } else if (width == sizeof(uint64_t)) {
        memcpy(field_ptr, &value, width);
    } else if (width == sizeof(uint32_t)) {
        uint32_t narrow = (uint32_t)value;

        memcpy(field_ptr, &narrow, width);
    } else {
        uint16_t narrow = (uint16_t)value;

        CHECK(width == sizeof(narrow));
        memcpy(field_ptr, &narrow, width);
    }
}

static int64_t load_int(const void *field_ptr, size_t width)
{
    int64_t wide;
    int32_t narrow;
    uint16_t port;
    bool flag;

    if (width == sizeof(flag)) {
        memcpy(&flag, field_ptr, width);
        return flag ? 1 : 0;
    }
    if (width == sizeof(wide)) {
        memcpy(&wide, field_ptr, width);
        return wide;
    }
    if (width == sizeof(narrow)) {
        memcpy(&narrow, field_ptr, width);
        return narrow;
    }
    CHECK(width == sizeof(port));
    memcpy(&port, field_ptr, width);
    return port;
}

static bool set_int_value(struct config_parser *parser,
                          const struct config_key *key,
                          const struct config_entry *entry)
{
    bool size = key->type == CONFIG_SIZE;
    int64_t value;

    if (!config_parse_int(entry->value, &value) &&
        !(size && byte_size_parse(entry->value, &value))) {
        report_bad_value(parser, key, entry,
                         size ? BYTE_SIZE_FORMS : "a number");
        return false;
    }
    if (key->clamped && (value < key->min || value > key->max)) {
        value = value < key->min ? key->min : key->max;
        config_warning(parser, entry->line,
                       "%s is not between %" PRId64 " and %" PRId64
                       "; using %" PRId64,
                       entry->key, key->min, key->max, value);
    } else if (value < key->min || value > key->max) {
        config_error(parser, entry->line,
                     "%s: %" PRId64 " is not between %" PRId64 " and %" PRId64,
                     entry->key, value, key->min, key->max);
        return false;
    }
    if (key->type == CONFIG_LIMIT && value < 0) {
        value = 0;
    }
    if (key->stored) {
        store_int(config_field(parser, key), key->width, value * key->scale);
    }
    return true;
}

/* Checks a text value for typos such as quotes or a trailing comment. For a
 * secret this is only a warning, because a secret may contain any text. */
static void check_text_for_typos(struct config_parser *parser,
                                 const struct config_key *key,
                                 const struct config_entry *entry)
{
    const char *typo = config_find_typo(entry->value);
    char shown[CONFIG_SANITIZED_SIZE];

    if (*typo != '\0' && key->secret) {
        config_warning(parser, entry->line, "%s%s", entry->key, typo);
    } else if (*typo != '\0') {
        config_error(parser, entry->line, "%s: \"%s\"%s", entry->key,
                     config_sanitize(entry->value, shown), typo);
    }
}

static bool set_text_value(struct config_parser *parser,
                           const struct config_key *key,
                           const struct config_entry *entry)
{
    if (config_has_control_char(entry->value)) {
        report_bad_value(
            parser, key, entry,
            "text without control characters (write a backslash as \\\\)");
        return false;
    }
    if (key->stored) {
        char **text = config_field(parser, key);

        if (entry->value[0] == '\0' && key->type != CONFIG_WORDS) {
            config_error(parser, entry->line, "%s requires a value",
                         entry->key);
            return false;
        }
        if (key->type == CONFIG_TEXT) {
            check_text_for_typos(parser, key, entry);
        }
        mem_free(*text);
        *text = mem_copy_text(entry->value);
    }
    return true;
}

static bool set_host_value(struct config_parser *parser,
                           const struct config_key *key,
                           const struct config_entry *entry)
{
    char *host = config_parse_host(entry->value);

    if (host == NULL) {
        report_bad_value(parser, key, entry, "a plain host name or IP address");
        return false;
    }
    mem_free(*(char **)config_field(parser, key));
    *(char **)config_field(parser, key) = host;
    return true;
}

/* Stores the list of allowed four-letter commands. An unknown command is only a
 * warning, because it may come from an older ZooKeeper release. */
static bool set_four_letter_commands(struct config_parser *parser,
                                     const struct config_key *key,
                                     const struct config_entry *entry)
{
    const char *rest = entry->value;

    if (!set_text_value(parser, key, entry)) {
        return false;
    }
    while (*rest != '\0') {
        size_t len = strcspn(rest, ", \t");
        char word[5] = {0};
        char shown[CONFIG_SANITIZED_SIZE];

        if (len == sizeof(word) - 1) {
            memcpy(word, rest, len);
        }
        if (len > 0 && !(len == 1 && *rest == '*') &&
            (len != sizeof(word) - 1 ||
             frame_four_letter_word((const uint8_t *)word) == NULL)) {
            config_warning(
                parser, entry->line,
                "%s: the list contains an unknown four-letter command: %s%s",
                entry->key, config_sanitize(entry->value, shown),
                config_find_typo(entry->value));
            return true;
        }
        rest += len + (rest[len] != '\0' ? 1 : 0);
    }
    return true;
}

static bool set_bool_value(struct config_parser *parser,
                           const struct config_key *key,
                           const struct config_entry *entry)
{
    bool value;

    if (!parse_bool(entry->value, &value)) {
        report_bad_value(parser, key, entry, "yes, no, true or false");
        return false;
    }
    if (key->stored) {
        memcpy(config_field(parser, key), &value, sizeof(value));
    }
    return true;
}

static bool set_choice_value(struct config_parser *parser,
                             const struct config_key *key,
                             const struct config_entry *entry)
{
    char wanted[128];
    size_t len = 0;

    for (size_t i = 0; key->choices[i] != NULL; i++) {
        const char *before = i == 0                        ? ""
                             : key->choices[i + 1] == NULL ? " or "
                                                           : ", ";

        if (equals_ignoring_case(entry->value, key->choices[i])) {
            store_int(config_field(parser, key), key->width, (int64_t)i);
            return true;
        }
        len += (size_t)snprintf(wanted + len, sizeof(wanted) - len, "%s%s",
                                before, key->choices[i]);
        CHECK(len < sizeof(wanted));
    }
    report_bad_value(parser, key, entry, wanted);
    return false;
}

static bool set_keeper_features(struct config_parser *parser,
                                const struct config_key *key,
                                const struct config_entry *entry)
{
    if (!config_parse_keeper_features(entry->value,
                                      config_field(parser, key))) {
        report_bad_value(parser, key, entry,
                         "all, none, or a list of features to disable, such as "
                         "-multi_read,-check_stat");
        return false;
    }
    return true;
}

bool config_value_store(struct config_parser *parser,
                        const struct config_key *key,
                        const struct config_entry *entry)
{
    switch (key->type) {
        case CONFIG_BOOL:
        case CONFIG_YES_NO:
            return set_bool_value(parser, key, entry);
        case CONFIG_INT:
        case CONFIG_LIMIT:
        case CONFIG_SIZE:
            return set_int_value(parser, key, entry);
        case CONFIG_FLOAT:
            if (!is_float(entry->value)) {
                report_bad_value(parser, key, entry, "a number");
                return false;
            }
            return true;
        case CONFIG_DURATION:
            if (!is_duration(entry->value)) {
                report_bad_value(parser, key, entry,
                                 "a number of hours or a duration with the "
                                 "unit ms, s, m, h or d");
                return false;
            }
            return true;
        case CONFIG_TEXT:
        case CONFIG_PATH:
            return set_text_value(parser, key, entry);
        case CONFIG_HOST:
            return set_host_value(parser, key, entry);
        case CONFIG_WORDS:
            return set_four_letter_commands(parser, key, entry);
        case CONFIG_CHOICE:
            return set_choice_value(parser, key, entry);
        case CONFIG_DIGEST:
            if (!config_is_digest_id(slice_from_text(entry->value))) {
                report_bad_value(parser, key, entry, "USER:<base64 of SHA-1>");
                return false;
            }
            return set_text_value(parser, key, entry);
        case CONFIG_LINES:
            return config_lines_append(parser, config_field(parser, key),
                                       entry);
        case CONFIG_IDS:
            return config_parse_administrators(
                parser, config_field(parser, key), entry);
        case CONFIG_PROVIDER:
            return config_add_provider(parser, config_field(parser, key),
                                       entry);
        case CONFIG_FEATURES:
            return set_keeper_features(parser, key, entry);
        case CONFIG_SERVER:
            config_add_server(parser, entry);
            return true;
        case CONFIG_VOTES:
            config_add_votes_entry(parser, entry);
            return true;
        case CONFIG_SOURCE:
            config_add_migration_source(parser, entry);
            return true;
    }
    UNREACHABLE();
}

bool config_value_is_harmless(const struct config_key *key, const char *value)
{
    int64_t number, harmless_number;
    bool flag, harmless_flag;

    if (key->class == CONFIG_WORKS || key->class == CONFIG_IGNORED) {
        return key->harmless != NULL && strcmp(value, key->harmless) == 0;
    }
    if (key->harmless == NULL || key->type == CONFIG_TEXT) {
        if (value[0] == '\0' || equals_ignoring_case(value, "false") ||
            equals_ignoring_case(value, "no")) {
            return true;
        }
    }
    if (key->harmless == NULL) {
        return false;
    }
    if (key->type == CONFIG_BOOL) {
        return parse_bool(value, &flag) &&
               parse_bool(key->harmless, &harmless_flag) &&
               flag == harmless_flag;
    }
    if (key->type == CONFIG_INT) {
        return config_parse_int(value, &number) &&
               config_parse_int(key->harmless, &harmless_number) &&
               number == harmless_number;
    }
    return text_has_word_nocase(key->harmless, value);
}

static void discard_report(void *arg, bool error, const char *text)
{
    (void)arg;
    (void)error;
    (void)text;
}

bool config_setting_is_valid(const char *key, const char *value)
{
    const struct config_key *row = config_key_find(key);
    struct config scratch = {0};
    struct config_parser parser = {
        .config = &scratch, .name = "", .report = discard_report};
    struct config_entry entry = {0};
    bool valid;

    if (row == NULL) {
        return false;
    }
    /* Lines that describe servers can be validated only together. */
    if (row->type >= CONFIG_SERVER || config_value_is_harmless(row, value)) {
        return true;
    }
    entry.key = mem_copy_text(key);
    entry.value = mem_copy_text(value);
    valid = config_value_store(&parser, row, &entry) && parser.errors == 0;
    if (row->stored && config_type_is_text(row->type)) {
        mem_free(*(char **)config_field(&parser, row));
    }
    mem_free(entry.key);
    mem_free(entry.value);
    return valid;
}

static void print_int(const struct config_key *key, int64_t value,
                      struct buf *out)
{
    if (value < key->min || value > key->max) {
        buf_printf(out, "# %s is not set\n", key->name);
    } else {
        buf_printf(out, "%s=%" PRId64 "\n", key->name, value);
    }
}

void config_value_print(const struct config *config,
                        const struct config_key *key, struct buf *out)
{
    const void *field_ptr = (const char *)config + key->offset;
    const char *text;
    bool flag;

    if (!key->stored) {
        return;
    }
    switch (key->type) {
        case CONFIG_BOOL:
            memcpy(&flag, field_ptr, sizeof(flag));
            buf_printf(out, "%s=%s\n", key->name, flag ? "true" : "false");
            return;
        case CONFIG_YES_NO:
            memcpy(&flag, field_ptr, sizeof(flag));
            buf_printf(out, "%s=%s\n", key->name, flag ? "yes" : "no");
            return;
        case CONFIG_INT:
        case CONFIG_LIMIT:
        case CONFIG_SIZE:
            print_int(key, load_int(field_ptr, key->width) / key->scale, out);
            return;
        case CONFIG_CHOICE:
            buf_printf(out, "%s=%s\n", key->name,
                       key->choices[load_int(field_ptr, key->width)]);
            return;
        case CONFIG_TEXT:
        case CONFIG_PATH:
        case CONFIG_HOST:
        case CONFIG_WORDS:
        case CONFIG_DIGEST:
        case CONFIG_IDS:
            memcpy(&text, field_ptr, sizeof(text));
            if (text == NULL && config_tls_dir_has_default(config, key->name)) {
                buf_printf(out, "%s=\n", key->name);
            } else if (text == NULL) {
                buf_printf(out, "# %s is not set\n", key->name);
            } else if (key->secret) {
                buf_printf(out, "# %s is set\n", key->name);
            } else {
                config_text_print(key->name, slice_from_text(text), out);
            }
            return;
        case CONFIG_LINES:
            memcpy(&text, field_ptr, sizeof(text));
            config_lines_print(key->name, text, out);
            return;
        case CONFIG_PROVIDER:
            config_provider_print((uint32_t)load_int(field_ptr, key->width),
                                  out);
            return;
        case CONFIG_FEATURES:
            config_keeper_features_print(
                key->name, (uint32_t)load_int(field_ptr, key->width), out);
            return;
        case CONFIG_FLOAT:
        case CONFIG_DURATION:
        case CONFIG_SERVER:
        case CONFIG_VOTES:
        case CONFIG_SOURCE:
            return; /* these types have no field to print */
    }
}
