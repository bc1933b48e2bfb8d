/* Parses the Java properties format into entries with a key, a value and a line
 * number, and prints values in that format. */
#include "base/mem.h"
#include "base/parse.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "server/config/config_internal.h"

/* The state of the line reader. Parsing follows Java's Properties.load(),
 * except that bytes above 127 are treated as UTF-8. */
struct properties_reader {
    struct slice rest;
    size_t line; /* 1-based number of the last line read */
};

/* A logical line, in which each line that ends in a backslash is joined with
 * the next. */
struct logical_line {
    struct buf text;
    size_t line; /* number of the first physical line */
};

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\f';
}

static struct slice trim_left(struct slice s)
{
    while (s.len > 0 && is_blank(*s.ptr)) {
        s = slice_after(s, 1);
    }
    return s;
}

static bool read_physical_line(struct properties_reader *reader,
                               struct slice *line)
{
    reader->line++;
    return text_next_line(&reader->rest, line);
}

bool config_line_is_comment(struct slice line)
{
    line = trim_left(line);
    return line.len == 0 || *line.ptr == '#' || *line.ptr == '!';
}

bool config_line_continues(struct slice line)
{
    size_t backslashes = 0;

    while (backslashes < line.len &&
           line.ptr[line.len - 1 - backslashes] == '\\') {
        backslashes++;
    }
    return backslashes % 2 == 1;
}

/* Reads the next logical line, skipping blank lines and comments. Returns false
 * at the end of the text. */
static bool read_logical_line(struct properties_reader *reader,
                              struct logical_line *logical)
{
    struct slice line;

    buf_clear(&logical->text);
    do {
        if (!read_physical_line(reader, &line)) {
            return false;
        }
        line = trim_left(line);
    } while (config_line_is_comment(line));
    logical->line = reader->line;
    while (config_line_continues(line)) {
        buf_append(&logical->text, slice_make(line.ptr, line.len - 1));
        if (!read_physical_line(reader, &line)) {
            return true;
        }
        line = trim_left(line);
    }
    buf_append(&logical->text, line);
    return true;
}

/* Parses four hexadecimal digits as a UTF-16 code unit. */
static bool parse_code_unit(struct slice *s, uint32_t *unit)
{
    uint64_t value;

    if (s->len < 4 ||
        !parse_uint(slice_make(s->ptr, 4), 16, UINT16_MAX, &value)) {
        return false;
    }
    *unit = (uint32_t)value;
    *s = slice_after(*s, 4);
    return true;
}

/* Parses the digits after \u and appends the character as UTF-8. A surrogate
 * pair consumes a second \u escape. */
static bool parse_unicode_escape(struct slice *s, struct buf *out)
{
    uint32_t c, low;
    uint8_t bytes[4];

    if (!parse_code_unit(s, &c) || c == 0 || (c >= 0xdc00 && c < 0xe000)) {
        return false;
    }
    if (c >= 0xd800 && c < 0xdc00) {
        if (s->len < 2 || s->ptr[0] != '\\' || s->ptr[1] != 'u') {
            return false;
        }
        *s = slice_after(*s, 2);
        if (!parse_code_unit(s, &low) || low < 0xdc00 || low >= 0xe000) {
            return false;
        }
        c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
    }
    buf_append(out, slice_make(bytes, utf8_encode(c, bytes)));
    return true;
}

/* Copies one character to out, resolving any escape. Returns false for an
 * invalid \u escape. */
static bool unescape_char(struct slice *s, struct buf *out)
{
    static const char names[] = "tnrf";
    static const char meant[] = "\t\n\r\f";
    const char *name;
    uint8_t c = *s->ptr;

    *s = slice_after(*s, 1);
    if (c == '\\' && s->len > 0) {
        c = *s->ptr;
        *s = slice_after(*s, 1);
        if (c == 'u') {
            return parse_unicode_escape(s, out);
        }
        name = c == '\0' ? NULL : strchr(names, c);
        if (name != NULL) {
            c = (uint8_t)meant[name - names];
        }
    }
    buf_append(out, slice_make(&c, 1));
    return true;
}

/* Parses the key, which ends at an unescaped '=', ':' or blank, and skips the
 * separator. */
static bool parse_key(struct slice *s, struct buf *key)
{
    while (s->len > 0 && *s->ptr != '=' && *s->ptr != ':' &&
           !is_blank(*s->ptr)) {
        if (!unescape_char(s, key)) {
            return false;
        }
    }
    *s = trim_left(*s);
    if (s->len > 0 && (*s->ptr == '=' || *s->ptr == ':')) {
        *s = trim_left(slice_after(*s, 1));
    }
    return true;
}

/* Splits a logical line into its key and its value. Returns false for an
 * invalid \u escape. */
static bool parse_key_and_value(struct slice line, struct buf *key,
                                struct buf *value)
{
    bool ok = parse_key(&line, key);

    while (ok && line.len > 0) {
        ok = unescape_char(&line, value);
    }
    return ok;
}

/* Returns a new entry. The key and the value are trimmed, as in ZooKeeper's
 * QuorumPeerConfig. */
static struct config_entry make_entry(const struct buf *key,
                                      const struct buf *value)
{
    static const char prefix[] = "zookeeper.";
    struct config_entry entry = {0};
    char *name = text_copy(slice_trim(buf_bytes(key)));
    bool prefixed = strncmp(name, prefix, sizeof(prefix) - 1) == 0;

    entry.key = mem_copy_text(prefixed ? name + sizeof(prefix) - 1 : name);
    entry.prefixed = prefixed;
    mem_free(name);
    entry.value = text_copy(slice_trim(buf_bytes(value)));
    return entry;
}

static void add_entry(struct config_parser *parser, const struct buf *key,
                      const struct buf *value, size_t line)
{
    struct config_entry entry = make_entry(key, value);

    entry.file = parser->name;
    entry.line = line;
    parser->entries = mem_grow(parser->entries, &parser->entries_capacity,
                               parser->entries_count + 1, sizeof(entry));
    parser->entries[parser->entries_count++] = entry;
}

/* Returns true if the key contains only printable ASCII, so that messages can
 * quote it. */
static bool is_printable_key(const struct buf *key)
{
    for (size_t i = 0; i < key->len; i++) {
        if (key->data[i] <= ' ' || key->data[i] > '~') {
            return false;
        }
    }
    return true;
}

static void report_unprintable_key(struct config_parser *parser, size_t line,
                                   struct buf *key)
{
    char shown[CONFIG_SANITIZED_SIZE];
    const char *text = buf_text(key);

    config_error(
        parser, line, "invalid characters in key %s%s",
        config_sanitize(text, shown),
        config_has_invisible_char(text)
            ? ": it contains an invisible character, such as a no-break space"
            : "");
}

static void parse_entry(struct config_parser *parser,
                        const struct logical_line *logical)
{
    struct buf key = {0}, value = {0};
    bool ok = parse_key_and_value(buf_bytes(&logical->text), &key, &value);

    if (!ok) {
        config_error(parser, logical->line,
                     "invalid escape sequence: \\u must be followed by four "
                     "hexadecimal digits");
    } else if (key.len == 0) {
        config_error(parser, logical->line, "missing key before the value");
    } else if (!is_printable_key(&key)) {
        report_unprintable_key(parser, logical->line, &key);
    } else if (key.len > CONFIG_KEY_MAX) {
        config_error(parser, logical->line, "key is longer than %d bytes",
                     CONFIG_KEY_MAX);
    } else if (value.len > CONFIG_VALUE_MAX) {
        config_error(parser, logical->line, "value is longer than %d bytes",
                     CONFIG_VALUE_MAX);
    } else {
        add_entry(parser, &key, &value, logical->line);
    }
    buf_deinit(&key);
    buf_deinit(&value);
}

bool config_text_decode(struct config_parser *parser, struct slice bytes,
                        struct buf *text)
{
    const char *why;
    size_t line = 1;

    if (bytes.len > CONFIG_FILE_MAX) {
        config_error(parser, 0, "file is larger than %zu bytes",
                     CONFIG_FILE_MAX);
        return false;
    }
    if (text_decode(bytes, text, &why) == 0) {
        return true;
    }
    for (size_t i = 0; i < text->len; i++) {
        line += text->data[i] == '\n' ? 1 : 0;
    }
    config_error(parser, line, "%s", why);
    return false;
}

void config_text_split(struct config_parser *parser, struct slice text)
{
    struct properties_reader reader = {.rest = text};
    struct logical_line logical = {{0}, 0};
    size_t count = parser->entries_count;

    while (read_logical_line(&reader, &logical)) {
        /* Count rejected lines too, to limit the number of error messages. */
        if (count++ >= CONFIG_ENTRIES_MAX) {
            config_error(parser, logical.line,
                         "too many settings (the maximum is %d)",
                         CONFIG_ENTRIES_MAX);
            break;
        }
        parse_entry(parser, &logical);
    }
    buf_deinit(&logical.text);
}

struct config_entry config_text_first_entry(struct slice text)
{
    struct properties_reader reader = {.rest = text};
    struct logical_line logical = {{0}, 0};
    struct buf key = {0}, value = {0};
    struct config_entry entry;

    (void)read_logical_line(&reader, &logical);
    (void)parse_key_and_value(buf_bytes(&logical.text), &key, &value);
    entry = make_entry(&key, &value);
    buf_wipe(&logical.text);
    buf_wipe(&value);
    buf_deinit(&key);
    return entry;
}

void config_text_print(const char *key, struct slice text, struct buf *out)
{
    buf_printf(out, "%s=", key);
    for (size_t i = 0; i < text.len; i++) {
        switch (text.ptr[i]) {
            case '\\':
                buf_append_text(out, "\\\\");
                break;
            case '\n':
                buf_append_text(out, "\\n");
                break;
            case '\r':
                buf_append_text(out, "\\r");
                break;
            default:
                buf_append(out, slice_make(text.ptr + i, 1));
        }
    }
    buf_append_text(out, "\n");
}
