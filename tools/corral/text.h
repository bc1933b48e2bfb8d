/* Parses and formats command lines, numbers, durations, ACLs and escaped bytes.
 * This module performs no I/O. Error reasons are static strings. */
#ifndef CORRAL_TOOLS_CORRAL_TEXT_H
#define CORRAL_TOOLS_CORRAL_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <corral/corral.h>

#include "base/buf.h"
#include "base/slice.h"

/* A line split into words with shell-like quoting. Text in single quotes is
 * literal. Elsewhere, a backslash escapes the next character, and double quotes
 * also support \n, \r, \t and \xNN. A word that starts with # begins a
 * comment. */
struct cli_words {
    char **items; /* NULL-terminated array of words. */
    int count;
    char *memory;
};
/* Splits a line into words. Returns ERR_MALFORMED and leaves words empty if a
 * quote is unterminated or an escape such as \x00 is invalid. */
int cli_words_split(const char *line, struct cli_words *words,
                    const char **reason);
void cli_words_deinit(struct cli_words *words);
/* Appends word, quoted so that both cli_words_split() and a shell parse it back
 * unchanged. */
void cli_word_quote(struct buf *out, const char *word);

/* Parses a decimal or 0x-prefixed hexadecimal integer. Returns false if it is
 * invalid or out of range. */
bool cli_parse_int(const char *text, int64_t min, int64_t max, int64_t *value);

/* The latest Unix time that a decimal zxid is assumed to be confused with. */
#define CLI_UNIX_TIME_MAX_MS INT64_C(2000000000000)

enum cli_decimal {
    CLI_NOT_DECIMAL_ZXID,
    CLI_DECIMAL_ZXID,
    CLI_ZXID_OR_TIME, /* The number could also be a Unix time. */
    CLI_ZXID_OR_DATE  /* The number could also be YYYYMMDDhhmm[ss]. */
};
/* Parses a zxid in decimal, as the JSON output prints it in a stat. */
enum cli_decimal cli_parse_decimal_zxid(const char *text, int64_t *zxid);

/* Formats a size, as in "1000", "97.7K" or "1.5M". The result has at most seven
 * characters. */
void cli_size_format(int64_t bytes, char text[16]);
/* Formats a duration, as in "250 ms", "40 s", "17 min", "5 h" or "12 d". A
 * negative value becomes "-". */
void cli_age_format(int64_t ms, char text[24]);

/* An ACL parsed from "scheme:id:perms,...", where perms consists of the letters
 * "cdrwa", or from one of the names open, read and creator. An id may contain a
 * comma unless the text before the comma is a complete entry. */
struct cli_acl {
    struct corral_acl_list list;
    struct corral_acl *items;
    char *memory;
};
int cli_acl_parse(const char *text, struct cli_acl *acl, const char **reason);
void cli_acl_deinit(struct cli_acl *acl);

/* Selects how text is escaped for terminals and logs. Control characters (C0,
 * C1, DEL), invalid UTF-8 and invisible characters become \n, \t, \xNN or
 * \u{NNNN}. */
enum cli_escape {
    /* Keeps the invisible characters that are common in ordinary text. */
    CLI_ESCAPE_LINE,
    /* Like CLI_ESCAPE_LINE, but also keeps newlines and tabs. */
    CLI_ESCAPE_TEXT,
    /* Escapes all control and invisible characters and also trailing spaces, so
     * that distinct names look different. */
    CLI_ESCAPE_NAME
};
void cli_escape(struct buf *out, struct slice bytes, enum cli_escape how);
/* Appends serialized JSON, replacing with \uNNNN the control and invisible
 * characters that JSON allows unescaped. */
void cli_escape_json(struct buf *out, struct slice json);

/* Appends a hex dump with 16 bytes per line, in the form "00000000 68 65 ...
 * |he..|". */
void cli_hex_dump(struct buf *out, struct slice bytes);
/* Decodes pairs of hex digits, skipping whitespace between pairs. Returns false
 * if the text is invalid. */
bool cli_hex_decode(struct buf *out, struct slice text);

#endif
