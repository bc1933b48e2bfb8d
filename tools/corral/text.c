/* Parses command-line input and formats values for display. */
#include "tools/corral/text.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/scan.h"
#include "base/text.h"
#include "base/utf8.h"
#include "client-lib/acl_text.h"

#define DIGITS "0123456789"

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* Parses an escape sequence inside double quotes and returns its byte, or -1 if
 * it is invalid. *at points just after the backslash and is advanced past the
 * sequence. */
static int parse_escape_sequence(const char **at)
{
    char c = **at;

    if (c == '\0') {
        return -1;
    }
    (*at)++;
    switch (c) {
        case 'n':
            return '\n';
        case 'r':
            return '\r';
        case 't':
            return '\t';
        case 'x': {
            int high = parse_hex_digit((*at)[0]);
            int low = high < 0 ? -1 : parse_hex_digit((*at)[1]);

            if (low < 0 || high * 16 + low == 0) {
                return -1;
            }
            *at += 2;
            return high * 16 + low;
        }
        default:
            return (unsigned char)c;
    }
}

/* Copies one word from *at to *to, removing its quotes, and advances both
 * pointers. Returns NULL, or a static error message if the word is
 * malformed. */
static const char *parse_word(const char **at, char **to)
{
    char quote = '\0';

    while (**at != '\0' && (quote != '\0' || !is_blank(**at))) {
        char c = *(*at)++;

        if (quote == '\0' && (c == '\'' || c == '"')) {
            quote = c;
        } else if (quote != '\0' && c == quote) {
            quote = '\0';
        } else if (c == '\\' && quote == '"') {
            int byte = parse_escape_sequence(at);

            if (byte < 0) {
                return "invalid escape sequence: \\x requires two hexadecimal "
                       "digits other than 00";
            }
            *(*to)++ = (char)byte;
        } else if (c == '\\' && quote == '\0') {
            if (**at == '\0') {
                return "unexpected end of line after a backslash";
            }
            *(*to)++ = *(*at)++;
        } else {
            *(*to)++ = c;
        }
    }
    *(*to)++ = '\0';
    return quote == '\0' ? NULL : "missing closing quote";
}

void cli_words_deinit(struct cli_words *words)
{
    mem_free(words->items);
    mem_free(words->memory);
    *words = (struct cli_words){0};
}

int cli_words_split(const char *line, struct cli_words *words,
                    const char **reason)
{
    size_t len = strlen(line);
    const char *at = line;
    char *to;

    words->count = 0;
    /* Unquoting never lengthens a word, and each word's NUL replaces the
     * separator after it. */
    words->memory = mem_alloc(len + 2);
    words->items = MEM_ARRAY(char *, len / 2 + 2);
    to = words->memory;
    for (;;) {
        while (is_blank(*at)) {
            at++;
        }
        if (*at == '\0' || *at == '#') {
            return 0;
        }
        words->items[words->count] = to;
        *reason = parse_word(&at, &to);
        if (*reason != NULL) {
            cli_words_deinit(words);
            return ERR_MALFORMED;
        }
        words->count++;
    }
}

void cli_word_quote(struct buf *out, const char *word)
{
    if (*word == '\0') {
        buf_append_text(out, "''");
    }
    for (; *word != '\0'; word++) {
        if (strchr(" \t\r\n'\"\\#$`&;|<>()[]{}*?!~^", *word) != NULL) {
            buf_append_text(out, "\\");
        }
        buf_append(out, slice_make(word, 1));
    }
}

bool cli_parse_int(const char *text, int64_t min, int64_t max, int64_t *value)
{
    return parse_int(slice_from_text(text), PARSE_HEX, min, max, value);
}

/* Returns true if number is a Unix time from 2017 to 2033 in milliseconds,
 * microseconds or nanoseconds. */
static bool resembles_unix_time(int64_t number)
{
    while (number > CLI_UNIX_TIME_MAX_MS) {
        number /= 1000;
    }
    return number >= INT64_C(1500000000000);
}

/* Returns true if number has the form YYYYMMDDhhmm, with a year from 2000 to
 * 2099. */
static bool resembles_date(int64_t number)
{
    int64_t month = number / 1000000 % 100, day = number / 10000 % 100;

    return number / INT64_C(10000000000) == 20 && month >= 1 && month <= 12 &&
           day >= 1 && day <= 31 && number / 100 % 100 < 24 &&
           number % 100 < 60;
}

enum cli_decimal cli_parse_decimal_zxid(const char *text, int64_t *zxid)
{
    /* Corral's first epoch is 1, so smaller numbers are not zxids. */
    const int64_t zxid_min = INT64_C(1) << 32;

    if (text[strspn(text, DIGITS)] != '\0' ||
        !parse_int(slice_from_text(text), 0, zxid_min, INT64_MAX, zxid)) {
        return CLI_NOT_DECIMAL_ZXID;
    }
    if (resembles_date(*zxid) || resembles_date(*zxid / 100)) {
        return CLI_ZXID_OR_DATE;
    }
    return resembles_unix_time(*zxid) ? CLI_ZXID_OR_TIME : CLI_DECIMAL_ZXID;
}

void cli_size_format(int64_t bytes, char text[16])
{
    static const char units[] = "KMGTPE";
    double value = (double)bytes;
    int unit = -1;

    /* Use the next unit for any value that would be printed as 1024.0 or
     * more. */
    while (value >= 1023.95) {
        value /= 1024;
        unit++;
    }
    if (unit < 0) {
        (void)snprintf(text, 16, "%d", (int)bytes);
    } else {
        (void)snprintf(text, 16, "%.1f%c", value, units[unit]);
    }
}

void cli_age_format(int64_t ms, char text[24])
{
    static const struct {
        int64_t ms;
        const char *name;
    } units[] = {{86400000, "d"}, {3600000, "h"}, {60000, "min"}, {1000, "s"}};

    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        /* Use minutes, hours or days only for a count of at least 2, so that 90
         * seconds is shown as "90 s" and not "1 min". */
        int64_t least = units[i].ms == 1000 ? 1 : 2;

        if (ms >= least * units[i].ms) {
            (void)snprintf(text, 24, "%" PRId64 " %s", ms / units[i].ms,
                           units[i].name);
            return;
        }
    }
    (void)snprintf(text, 24, ms < 0 ? "-" : "%" PRId64 " ms", ms);
}

/* ---- ACLs ---------------------------------------------------------------- */

/* Splits "scheme:id:perms" in place. Returns NULL, or a static error message if
 * the entry is malformed. */
static const char *parse_acl_entry(char *text, struct corral_acl *entry)
{
    char *first = strchr(text, ':');
    char *last = strrchr(text, ':');

    if (first == NULL || first == last) {
        return "invalid ACL: expected SCHEME:ID:PERMS";
    }
    if (first == text || memchr(text, ',', (size_t)(first - text)) != NULL) {
        return "invalid ACL: an entry has no scheme (expected SCHEME:ID:PERMS)";
    }
    *first = *last = '\0';
    entry->scheme = text;
    entry->id = first + 1;
    entry->perms = acl_perms_parse(last + 1);
    if (entry->perms < 0) {
        /* Put the colons back, because the caller may retry with more text if
         * the id contains a comma. */
        *first = *last = ':';
        return "invalid ACL: permissions must consist of the letters cdrwa";
    }
    return NULL;
}

void cli_acl_deinit(struct cli_acl *acl)
{
    mem_free(acl->items);
    mem_free(acl->memory);
    *acl = (struct cli_acl){0};
}

int cli_acl_parse(const char *text, struct cli_acl *acl, const char **reason)
{
    const struct corral_acl_list *named = acl_by_name(text);
    char *entry, *comma;
    size_t most = 1;

    *acl = (struct cli_acl){0};
    if (named != NULL) {
        acl->list = *named;
        return 0;
    }
    for (const char *at = text; *at != '\0'; at++) {
        most += *at == ',';
    }
    acl->memory = mem_copy_text(text);
    acl->items = MEM_ARRAY(struct corral_acl, most);
    acl->list.items = acl->items;
    entry = acl->memory;
    comma = entry;
    for (;;) {
        comma = strchr(comma, ',');
        if (comma != NULL) {
            *comma = '\0';
        }
        *reason = parse_acl_entry(entry, &acl->items[acl->list.count]);
        if (*reason == NULL) {
            acl->list.count++;
            if (comma == NULL) {
                return 0;
            }
            entry = comma + 1;
        } else if (comma == NULL) {
            cli_acl_deinit(acl);
            return ERR_MALFORMED;
        } else {
            *comma = ','; /* Treat this comma as part of the id. */
        }
        comma++;
    }
}

/* ---- bytes as text ------------------------------------------------------- */

/* Code points that control terminals, are invisible, or look like a space:
 * control characters, Unicode's Default_Ignorable_Code_Point and White_Space,
 * the blank Braille pattern, and annotation marks. visible() in
 * http/console/text.js has the same list, and
 * tests/system/cli/test_invisible_characters.py checks that the two agree. */
static const struct code_point_range {
    uint32_t first, last;
    /* True if the range is common in ordinary text in some languages. */
    bool in_texts;
} invisible_ranges[] = {
    {0, 0x1f, false},         {0x7f, 0x9f, false},
    {0xa0, 0xa0, true},       {0xad, 0xad, true},
    {0x34f, 0x34f, true},     {0x61c, 0x61c, false},
    {0x115f, 0x1160, true},   {0x1680, 0x1680, true},
    {0x17b4, 0x17b5, true},   {0x180b, 0x180f, true},
    {0x2000, 0x200a, true},   {0x200b, 0x200f, false},
    {0x2028, 0x202e, false},  {0x202f, 0x202f, true},
    {0x205f, 0x205f, true},   {0x2060, 0x206f, false},
    {0x2800, 0x2800, true},   {0x3000, 0x3000, true},
    {0x3164, 0x3164, true},   {0xfe00, 0xfe0f, true},
    {0xfeff, 0xfeff, false},  {0xffa0, 0xffa0, true},
    {0xfff0, 0xfffb, false},  {0x1bca0, 0x1bca3, true},
    {0x1d173, 0x1d17a, true}, {0xe0000, 0xe00ff, false},
    {0xe0100, 0xe01ef, true}, {0xe01f0, 0xe0fff, false},
};

static bool is_invisible(uint32_t character, bool in_name)
{
    for (size_t i = 0; i < ARRAY_SIZE(invisible_ranges) &&
                       invisible_ranges[i].first <= character;
         i++) {
        if (character <= invisible_ranges[i].last) {
            return in_name || !invisible_ranges[i].in_texts;
        }
    }
    return false;
}

static bool is_printable_ascii(uint8_t c)
{
    return c >= 0x20 && c < 0x7f;
}

/* Appends the printable ASCII characters at the start of bytes, and returns
 * their number. */
static size_t append_printable(struct buf *out, struct slice bytes)
{
    size_t len = 0;

    while (len < bytes.len && is_printable_ascii(bytes.ptr[len])) {
        len++;
    }
    buf_append(out, slice_make(bytes.ptr, len));
    return len;
}

static void format_hex_byte(uint8_t *to, uint8_t byte)
{
    static const uint8_t digits[] = "0123456789abcdef";

    to[0] = digits[byte >> 4];
    to[1] = digits[byte & 15];
}

static void append_byte_escape(struct buf *out, uint8_t byte)
{
    buf_append_text(out, "\\x");
    format_hex_byte(buf_extend(out, 2), byte);
}

void cli_escape(struct buf *out, struct slice bytes, enum cli_escape how)
{
    size_t blanks = 0; /* Number of trailing spaces in a name. */

    while (how == CLI_ESCAPE_NAME && bytes.len > 0 &&
           bytes.ptr[bytes.len - 1] == ' ') {
        bytes.len--;
        blanks++;
    }
    for (size_t i = append_printable(out, bytes); i < bytes.len;
         i += append_printable(out, slice_after(bytes, i))) {
        uint32_t character = 0;
        size_t len = utf8_decode(slice_after(bytes, i), &character);
        bool keep =
            how == CLI_ESCAPE_TEXT && (character == '\n' || character == '\t');

        if (len == 0) {
            append_byte_escape(out, bytes.ptr[i]);
            len = 1;
        } else if (!is_invisible(character, how == CLI_ESCAPE_NAME) || keep) {
            buf_append(out, slice_make(bytes.ptr + i, len));
        } else if (character == '\n' || character == '\t') {
            buf_append_text(out, character == '\n' ? "\\n" : "\\t");
        } else if (character < 0x100) {
            append_byte_escape(out, (uint8_t)character);
        } else {
            buf_printf(out, "\\u{%x}", character);
        }
        i += len;
    }
    for (; blanks > 0; blanks--) {
        buf_append_text(out, "\\x20");
    }
}

/* Marks the bytes with which the characters that cli_escape_json() escapes can
 * begin. The JSON writer has already escaped the characters below a space. */
static void mark_first_bytes(bool marks[256])
{
    for (size_t i = 0; i < ARRAY_SIZE(invisible_ranges); i++) {
        const struct code_point_range *range = &invisible_ranges[i];
        uint8_t first[4], last[4];

        if (!range->in_texts && range->last >= ' ') {
            (void)utf8_encode(range->first, first);
            (void)utf8_encode(range->last, last);
            for (unsigned byte = first[0]; byte <= last[0]; byte++) {
                marks[byte] = (byte & 0xc0) != 0x80; /* a continuation byte */
            }
        }
    }
}

/* Returns the offset of the next marked byte, or json.len. */
static size_t find_marked(struct slice json, size_t at, const bool marks[256])
{
    while (json.len - at >= SCAN_WIDTH &&
           scan_first((scan_matches)(scan_load(json.ptr + at) >= 0x7f)) ==
               SCAN_WIDTH) {
        at += SCAN_WIDTH;
    }
    while (at < json.len && !marks[json.ptr[at]]) {
        at++;
    }
    return at;
}

void cli_escape_json(struct buf *out, struct slice json)
{
    bool suspect[256] = {false};
    size_t written = 0;

    mark_first_bytes(suspect);
    for (size_t i = 0; (i = find_marked(json, i, suspect)) < json.len; i++) {
        uint32_t character;
        size_t len = utf8_decode(slice_after(json, i), &character);

        if (len == 0 || !is_invisible(character, false)) {
            continue;
        }
        buf_append(out, slice_make(json.ptr + written, i - written));
        written = i + len;
        if (character < 0x10000) {
            buf_printf(out, "\\u%04x", character);
        } else {
            buf_printf(out, "\\u%04x\\u%04x",
                       0xd800 + ((character - 0x10000) >> 10),
                       0xdc00 + (character & 0x3ff));
        }
    }
    buf_append(out, slice_after(json, written));
}

void cli_hex_dump(struct buf *out, struct slice bytes)
{
    for (size_t line = 0; line < bytes.len; line += 16) {
        size_t n = min_size(bytes.len - line, 16);
        uint8_t *columns;

        buf_printf(out, "%08zx ", line);
        /* Each byte takes three columns, and a space divides the two halves. */
        columns = memset(buf_extend(out, 3 * 16 + 1), ' ', 3 * 16 + 1);
        for (size_t i = 0; i < n; i++) {
            format_hex_byte(columns + 1 + 3 * i + i / 8, bytes.ptr[line + i]);
        }
        buf_append_text(out, "  |");
        columns = buf_extend(out, n);
        for (size_t i = 0; i < n; i++) {
            uint8_t c = bytes.ptr[line + i];

            columns[i] = is_printable_ascii(c) ? c : '.';
        }
        buf_append_text(out, "|\n");
    }
}

bool cli_hex_decode(struct buf *out, struct slice text)
{
    int high = -1;

    for (size_t i = 0; i < text.len; i++) {
        char c = (char)text.ptr[i];
        int value = parse_hex_digit(c);

        if (high < 0 && is_blank(c)) {
            continue;
        }
        if (value < 0) {
            return false;
        }
        if (high < 0) {
            high = value;
        } else {
            *buf_extend(out, 1) = (uint8_t)(high * 16 + value);
            high = -1;
        }
    }
    return high < 0;
}

/* ---- paths --------------------------------------------------------------- */
