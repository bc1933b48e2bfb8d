/* Text that people type and read: words of a line, numbers, times, ACLs, bytes
 * as text and back. Pure. Errors come with a reason, which is static text. */
#ifndef CORRAL_TOOLS_CORRAL_TEXT_H
#define CORRAL_TOOLS_CORRAL_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <corral/corral.h>

#include "base/buf.h"
#include "base/slice.h"

/* The words of a line, quoted as in a shell: '...' is taken as it is; in "..."
 * and without quotes \ takes the next character; in "..." also \n, \r, \t and
 * \xNN work. A word that begins with # starts a comment. */
struct cli_words {
    char **items; /* NULL after the last */
    int count;
    char *memory;
};
/* ERR_MALFORMED: an open quote, or \x00. Then words is empty. */
int cli_words_split(const char *line, struct cli_words *words,
                    const char **reason);
void cli_words_finish(struct cli_words *words);
/* Appends word so that cli_words_split() gives it back, and a shell, too. */
void cli_word_quote(struct buf *out, const char *word);

/* Decimal, or hexadecimal with 0x. False: not a number, or out of range. */
bool cli_parse_int(const char *text, int64_t min, int64_t max, int64_t *value);
/* "500ms", "10s", "5m", "2h", "1d"; without a unit seconds. False: not a time,
 * or over max ms. */
bool cli_parse_time(const char *text, int64_t max, int64_t *ms);

/* Bytes: "1000", "100k", "1M", "2G", powers of 1024. False: not a size. */
bool cli_parse_size(const char *text, int64_t *bytes);
/* "1000", "97.7K", "1.5M", at most six characters below 10 P. */
void cli_size_format(int64_t bytes, char text[16]);
/* "250 ms", "40 s", "17 min", "5 h", "12 d"; "-" for less than 0. */
void cli_age_format(int64_t ms, char text[24]);

/* "scheme:id:perms,...", perms of "cdrwa"; or the words open, read, creator. An
 * id may contain a comma, unless the text before it is an entry by itself. */
struct cli_acl {
    struct corral_acl_list list;
    struct corral_acl *items;
    char *memory;
};
int cli_acl_parse(const char *text, struct cli_acl *acl, const char **reason);
void cli_acl_finish(struct cli_acl *acl);

/* For terminals and log lines: control characters (C0, C1, DEL), bytes that are
 * not UTF-8, and letters that nobody sees become \n, \t, \xNN or \u{NNNN}. */
enum cli_escape {
    CLI_ESCAPE_LINE, /* but for unseen letters that are usual in texts */
    CLI_ESCAPE_TEXT, /* the same, but for newline and tab */
    CLI_ESCAPE_NAME /* all, and blanks at the end: no two names look the same */
};
void cli_escape(struct buf *out, struct slice bytes, enum cli_escape how);
/* The same within JSON: characters that JSON allows unescaped become \uNNNN. */
void cli_escape_json(struct buf *out, struct slice json);

/* "00000000  68 65 ...  |he..|" lines of 16. */
void cli_hex_dump(struct buf *out, struct slice bytes);
/* Pairs of digits, blanks between them skipped. */
bool cli_hex_decode(struct buf *out, struct slice text);

/* True: path is root or below it. */
bool cli_path_is_below(const char *path, const char *root);
/* path, which begins with from, moved to to. Gives. */
char *cli_path_move(const char *path, const char *from, const char *to);

#endif
