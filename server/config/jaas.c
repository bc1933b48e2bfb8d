/* Parses jaas.conf with a tokenizer and a recursive descent parser. */
#include "server/config/jaas.h"

#include <ctype.h>
#include <strings.h>

#include "base/array_size.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/map.h"
#include "base/mem.h"

enum token {
    TOKEN_END,
    TOKEN_TEXT,        /* a bare word or a quoted string */
    TOKEN_PUNCTUATION, /* one of the characters { } = ; */
    TOKEN_ERROR,
};

struct jaas_parser {
    struct jaas *jaas;
    struct map sections; /* the sections seen so far, by name */
    struct slice rest;
    size_t line, next_line; /* line numbers of the current token and of rest */
    enum token token;
    char sign;
    struct buf text;
};

/* Records a syntax error, unless one has been recorded already, and returns
 * false. */
static bool set_syntax_error(struct jaas_parser *reader, const char *error)
{
    if (reader->jaas->error == NULL) {
        reader->jaas->error = error;
        reader->jaas->error_line = reader->line;
    }
    reader->token = TOKEN_ERROR;
    return false;
}

/* ---- tokenizer, compatible with java.io.StreamTokenizer ---- */

/* Returns true if the next byte is the last byte of a line terminator. */
static bool at_line_end(struct slice rest)
{
    return rest.ptr[0] == '\n' ||
           (rest.ptr[0] == '\r' && (rest.len == 1 || rest.ptr[1] != '\n'));
}

static void skip_bytes(struct jaas_parser *reader, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        reader->next_line += at_line_end(slice_after(reader->rest, i)) ? 1 : 0;
    }
    reader->rest = slice_after(reader->rest, count);
}

static bool input_starts_with(const struct jaas_parser *reader,
                              const char *text)
{
    return slice_starts_with(reader->rest, slice_from_text(text));
}

/* Skips whitespace and comments. Returns false if a comment is unterminated. */
static bool skip_space_and_comments(struct jaas_parser *reader)
{
    while (reader->rest.len > 0) {
        if (input_starts_with(reader, "//")) {
            while (reader->rest.len > 0 && !at_line_end(reader->rest)) {
                skip_bytes(reader, 1);
            }
        } else if (input_starts_with(reader, "/*")) {
            reader->line = reader->next_line;
            skip_bytes(reader, 2);
            while (reader->rest.len > 0 && !input_starts_with(reader, "*/")) {
                skip_bytes(reader, 1);
            }
            if (reader->rest.len == 0) {
                return set_syntax_error(reader,
                                        "unterminated comment: missing */");
            }
            skip_bytes(reader, 2);
        } else if (*reader->rest.ptr <= ' ') {
            skip_bytes(reader, 1);
        } else {
            return true;
        }
    }
    return true;
}

/* Parses an escape of up to three octal digits and appends the character as
 * UTF-8. */
static void scan_octal_escape(struct jaas_parser *reader)
{
    size_t digits_max = *reader->rest.ptr <= '3' ? 3 : 2;
    unsigned value = 0;

    for (size_t i = 0; i < digits_max && reader->rest.len > 0 &&
                       *reader->rest.ptr >= '0' && *reader->rest.ptr <= '7';
         i++) {
        value = value * 8 + (*reader->rest.ptr - '0');
        skip_bytes(reader, 1);
    }
    if (value < 0x80) {
        *buf_extend(&reader->text, 1) = (uint8_t)value;
    } else {
        uint8_t *bytes = buf_extend(&reader->text, 2);

        bytes[0] = (uint8_t)(0xc0 | value >> 6);
        bytes[1] = (uint8_t)(0x80 | (value & 0x3f));
    }
}

static void scan_escape(struct jaas_parser *reader)
{
    static const char names[] = "abfnrtv";
    static const char meant[] = "\a\b\f\n\r\t\v";
    uint8_t c = *reader->rest.ptr;
    const char *name = c == '\0' ? NULL : strchr(names, c);

    if (c >= '0' && c <= '7') {
        scan_octal_escape(reader);
        return;
    }
    *buf_extend(&reader->text, 1) =
        name == NULL ? c : (uint8_t)meant[name - names];
    skip_bytes(reader, 1);
}

static void scan_quoted_string(struct jaas_parser *reader)
{
    skip_bytes(reader, 1);
    while (reader->rest.len > 0 && *reader->rest.ptr != '"' &&
           *reader->rest.ptr != '\n' && *reader->rest.ptr != '\r') {
        if (*reader->rest.ptr == '\\' && reader->rest.len > 1) {
            skip_bytes(reader, 1);
            scan_escape(reader);
        } else {
            *buf_extend(&reader->text, 1) = *reader->rest.ptr;
            skip_bytes(reader, 1);
        }
    }
    if (reader->rest.len == 0 || *reader->rest.ptr != '"') {
        (void)set_syntax_error(reader, "unterminated quoted string");
        return;
    }
    skip_bytes(reader, 1);
    reader->token = TOKEN_TEXT;
}

static bool is_word_char(uint8_t c)
{
    return isalnum(c) || c >= 0x80 || (c != '\0' && strchr("_-$*.", c) != NULL);
}

static void reject_unexpected_char(struct jaas_parser *reader)
{
    switch (*reader->rest.ptr) {
        case '#':
            (void)set_syntax_error(reader,
                                   "comments must begin with //, not #");
            break;
        case '\'':
            (void)set_syntax_error(
                reader, "single quotes are not supported; use double quotes");
            break;
        default:
            (void)set_syntax_error(reader,
                                   "a value that contains special characters "
                                   "must be in double quotes");
            break;
    }
}

static void next_token(struct jaas_parser *reader)
{
    uint8_t c;

    buf_clear(&reader->text);
    if (reader->token == TOKEN_ERROR || !skip_space_and_comments(reader)) {
        return;
    }
    reader->line = reader->next_line;
    if (reader->rest.len == 0) {
        reader->token = TOKEN_END;
        return;
    }
    c = *reader->rest.ptr;
    if (c == '"') {
        scan_quoted_string(reader);
    } else if (c != '\0' && strchr("{}=;", c) != NULL) {
        reader->token = TOKEN_PUNCTUATION;
        reader->sign = (char)c;
        skip_bytes(reader, 1);
    } else if (is_word_char(c)) {
        reader->token = TOKEN_TEXT;
        while (reader->rest.len > 0 && is_word_char(*reader->rest.ptr)) {
            *buf_extend(&reader->text, 1) = *reader->rest.ptr;
            skip_bytes(reader, 1);
        }
    } else {
        reject_unexpected_char(reader);
    }
}

/* ---- parser for sections, modules and options ---- */

static bool is_punctuation(const struct jaas_parser *reader, char sign)
{
    return reader->token == TOKEN_PUNCTUATION && reader->sign == sign;
}

static bool expect_punctuation(struct jaas_parser *reader, char sign,
                               const char *error)
{
    if (!is_punctuation(reader, sign)) {
        return set_syntax_error(reader, error);
    }
    next_token(reader);
    return true;
}

/* Consumes a text token and returns a copy, which the caller must free. Returns
 * NULL after recording an error. */
static char *expect_text(struct jaas_parser *reader, const char *error)
{
    char *text;

    if (reader->token != TOKEN_TEXT) {
        (void)set_syntax_error(reader, error);
        return NULL;
    }
    if (reader->text.len > 0 &&
        memchr(reader->text.data, '\0', reader->text.len) != NULL) {
        (void)set_syntax_error(reader, "value contains a NUL byte");
        return NULL;
    }
    *buf_extend(&reader->text, 1) = '\0';
    text = mem_copy_text((const char *)reader->text.data);
    next_token(reader);
    return text;
}

static bool parse_control_flag(struct jaas_parser *reader)
{
    static const char *const flags[] = {"required", "requisite", "sufficient",
                                        "optional"};
    char *flag = expect_text(
        reader,
        "missing flag after the login module class (for example, required)");
    bool known = false;

    for (size_t i = 0; flag != NULL && i < ARRAY_SIZE(flags); i++) {
        known |= strcasecmp(flag, flags[i]) == 0;
    }
    if (flag != NULL && !known) {
        (void)set_syntax_error(reader,
                               "expected required, requisite, sufficient or "
                               "optional after the login module class");
    }
    mem_free(flag);
    return known;
}

static bool parse_option(struct jaas_parser *reader, struct jaas_module *module)
{
    struct jaas_option *option;

    module->options =
        mem_grow(module->options, &module->options_capacity,
                 module->options_count + 1, sizeof(*module->options));
    option = &module->options[module->options_count++];
    *option = (struct jaas_option){NULL, NULL};
    option->name =
        expect_text(reader, "missing ; at the end of the login module");
    if (option->name == NULL ||
        !expect_punctuation(reader, '=',
                            "expected an option (name=\"value\") or a ; to end "
                            "the login module")) {
        return false;
    }
    option->value = expect_text(reader, "missing option value");
    if (option->value != NULL && strstr(option->value, "${") != NULL) {
        return set_syntax_error(reader,
                                "Java property references (${...}) are not "
                                "supported; specify the value directly");
    }
    return option->value != NULL;
}

static bool parse_module(struct jaas_parser *reader, const char *section)
{
    struct jaas *jaas = reader->jaas;
    struct jaas_module *module;

    jaas->modules = mem_grow(jaas->modules, &jaas->capacity, jaas->count + 1,
                             sizeof(*jaas->modules));
    module = &jaas->modules[jaas->count++];
    *module = (struct jaas_module){.section = section, .line = reader->line};
    module->class = expect_text(reader, "missing } at the end of the section");
    if (module->class == NULL || !parse_control_flag(reader)) {
        return false;
    }
    while (!is_punctuation(reader, ';')) {
        if (!parse_option(reader, module)) {
            return false;
        }
    }
    next_token(reader);
    return true;
}

static bool parse_section(struct jaas_parser *reader)
{
    struct jaas *jaas = reader->jaas;
    char *name = expect_text(reader, "expected a section name");
    bool ok;

    if (name == NULL) {
        return false;
    }
    if (map_find_bytes(&reader->sections, slice_from_text(name)) != NULL) {
        mem_free(name);
        return set_syntax_error(reader, "duplicate section name");
    }
    jaas->sections =
        mem_grow(jaas->sections, &jaas->sections_capacity,
                 jaas->sections_count + 1, sizeof(*jaas->sections));
    jaas->sections[jaas->sections_count++] = name;
    map_add_bytes(&reader->sections, MEM_NEW(struct map_link),
                  slice_from_text(name));
    ok = expect_punctuation(reader, '{', "expected { after the section name");
    while (ok && !is_punctuation(reader, '}')) {
        ok = parse_module(reader, name);
    }
    if (!ok) {
        return false;
    }
    next_token(reader);
    return expect_punctuation(reader, ';',
                              "expected ; after the } that closes the section");
}

static void free_section_map(struct jaas_parser *reader)
{
    struct map_link *link = map_first(&reader->sections);

    while (link != NULL) {
        struct map_link *next = map_next(&reader->sections, link);

        mem_free(link);
        link = next;
    }
    map_deinit(&reader->sections);
}

int jaas_parse(struct slice text, struct jaas *jaas)
{
    struct jaas_parser reader = {.jaas = jaas, .rest = text, .next_line = 1};

    *jaas = (struct jaas){0};
    map_init(&reader.sections, 0);
    next_token(&reader);
    while (reader.token != TOKEN_END && reader.token != TOKEN_ERROR) {
        (void)parse_section(&reader);
    }
    free_section_map(&reader);
    buf_deinit(&reader.text);
    return jaas->error == NULL ? 0 : ERR_INVALID;
}

void jaas_deinit(struct jaas *jaas)
{
    for (size_t i = 0; i < jaas->count; i++) {
        struct jaas_module *module = &jaas->modules[i];

        for (size_t k = 0; k < module->options_count; k++) {
            mem_free(module->options[k].name);
            mem_free(module->options[k].value);
        }
        mem_free(module->options);
        mem_free(module->class);
    }
    mem_free(jaas->modules);
    for (size_t i = 0; i < jaas->sections_count; i++) {
        mem_free(jaas->sections[i]);
    }
    mem_free(jaas->sections);
    *jaas = (struct jaas){0};
}

const char *jaas_strip_file_prefix(const char *path)
{
    if (strncasecmp(path, "file:", 5) != 0) {
        return path;
    }
    return strncmp(path + 5, "//", 2) == 0 ? path + 7 : path + 5;
}
