/* The parts of config, for this folder only. */
#ifndef CORRAL_SERVER_CONFIG_CONFIG_INTERNAL_H
#define CORRAL_SERVER_CONFIG_CONFIG_INTERNAL_H

#include "base/buf.h"
#include "base/slice.h"
#include "server/config/config.h"

#define CONFIG_FILE_MAX ((size_t)1024 * 1024)
#define CONFIG_ENTRIES_MAX 4096
#define CONFIG_KEY_MAX 256
#define CONFIG_VALUE_MAX 4096
#define CONFIG_SERVERS_MAX 64 /* members of an ensemble */

/* What happens to a key. */
enum config_class {
    CONFIG_WORKS,
    CONFIG_IGNORED, /* has no meaning here: listed at the start */
    CONFIG_NOT_YET, /* unsupported and harmless: a warning */
    CONFIG_REFUSED  /* unsupported and not harmless: no start */
};

enum config_type {
    CONFIG_BOOL,     /* yes, no, true, false */
    CONFIG_YES_NO,   /* only one of yes and no has an effect */
    CONFIG_INT,      /* decimal, or 0x and hexadecimal */
    CONFIG_LIMIT,    /* the same; 0 or less means no limit, stored as 0 */
    CONFIG_SIZE,     /* bytes, perhaps with k, M or G */
    CONFIG_FLOAT,    /* checked only */
    CONFIG_DURATION, /* hours, or with ms, s, m, h, d; checked only */
    CONFIG_CHOICE,   /* one of the key's choices; its number is stored */
    CONFIG_TEXT,     /* from here to IDS the field is a text of its own */
    CONFIG_PATH,
    CONFIG_HOST,     /* a name or an address; stored without brackets */
    CONFIG_WORDS,    /* four-letter words */
    CONFIG_DIGEST,   /* super:<base64 of SHA-1> */
    CONFIG_LINES,    /* text; each value is one more line of the field */
    CONFIG_IDS,      /* identities, stored as lines "SCHEME:ID" */
    CONFIG_PROVIDER, /* a Java class: only ZooKeeper's own */
    CONFIG_SERVER,   /* server.N */
    CONFIG_VOTES,    /* group.N, weight.N */
    CONFIG_SOURCE    /* migrateFrom.server.N */
};

static inline bool config_type_is_text(enum config_type type)
{
    return type >= CONFIG_TEXT && type <= CONFIG_IDS;
}

struct config_key {
    /* A name that ends in ".*" or ".X" stands for all keys that begin with it;
     * ".N": with a number at the end. */
    const char *name;
    enum config_class class;
    enum config_type type;
    bool secret;                /* its value is never shown */
    bool stored;                /* the value is stored in a field */
    size_t offset, width;       /* of that field in struct config */
    int64_t min, max, scale;    /* of the value given; field = value * scale */
    const char *const *choices; /* lower case, ended by NULL */
    /* For NOT_YET, REFUSED and YES_NO: the value that changes nothing; NULL:
     * "", no, false. "" for a text that may be empty. */
    const char *harmless;
    /* For NOT_YET and REFUSED: what to use; NULL: it may come. */
    const char *instead;
};

/* A key of the table by its name without "zookeeper."; NULL: unknown. */
const struct config_key *config_key_find(const char *name);
/* The name in the table nearest to an unknown one. */
const char *config_key_nearest(const char *name);
const struct config_key *config_keys(size_t *count);

struct config_place {
    const char *file; /* borrowed */
    size_t line;      /* 0: the file as a whole */
};

struct config_entry {
    char *key, *value; /* trimmed; without "zookeeper." */
    const char *file;  /* borrowed */
    size_t line;
    bool prefixed;   /* the key was written with "zookeeper." */
    bool overridden; /* a later line sets it again */
};

/* The state of reading a configuration. */
struct config_parser {
    struct config *config;
    const char *name; /* the file that is being read, for messages */
    config_report_fn *report;
    void *arg;
    size_t errors;
    struct config_entry *entries;
    size_t entries_count, entries_capacity;
    struct buf ignored; /* ignored keys, separated by commas */
    struct config_place servers[CONFIG_SERVERS_MAX]; /* as config->servers */
    const char *data_dir; /* from the command line, or NULL */
    bool files;           /* may read other files */
};

/* Reports an error at a line; line 0: in the file as a whole. */
void config_problem(struct config_parser *parser, size_t line,
                    const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void config_warning(struct config_parser *parser, size_t line,
                    const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* "WHAT: KEY (FILE:LINE)MORE" */
void config_key_line(struct config_parser *parser, bool error, const char *what,
                     const struct config_entry *entry, const char *more);
/* The line of a key, 0 when it was not given. */
size_t config_line(const struct config_parser *parser, const char *key);
/* Makes input fit to be shown: short, on one line, printable. */
#define CONFIG_SHOWN_SIZE 80
const char *config_shown(const char *text, char shown[CONFIG_SHOWN_SIZE]);

/* Adds a file's settings to parser->entries and marks keys given twice. False:
 * it is not text. */
bool config_entries_add(struct config_parser *parser, struct slice bytes);
/* Decodes a file's bytes into text. False: they are none, which was reported.
 */
bool config_text_take(struct config_parser *parser, struct slice bytes,
                      struct buf *text);
bool config_line_is_comment(struct slice line); /* or blank */
/* After an odd number of backslashes at the end the next line continues it. */
bool config_line_continues(struct slice line);
/* Splits text into parser->entries. */
void config_text_split(struct config_parser *parser, struct slice text);

/* Removes the entries at index `from` or later that have the prefix
 * "zookeeper." and could weaken security or durability. Logs a warning for each
 * removed entry. */
void config_drop_unsafe_prefixed(struct config_parser *parser, size_t from);

/* Finds what was surely not meant as a part of a value. Gives ": WHAT", to be
 * added to a message, or "". */
const char *config_find_typo(const char *value);
/* The same for an unknown key. */
const char *config_key_typo(const char *key);
bool config_has_invisible(const char *text);
/* Control characters are never allowed in a value. */
bool config_has_control(const char *text);
/* Checks the paths of directories and the log, when all keys are read. */
void config_paths_check(struct config_parser *parser);
void config_path_check(struct config_parser *parser, const char *key,
                       const char *path);
/* Checks the keys ssl.*; then, if TLS is used, their files. */
void config_tls_join(struct config_parser *parser);
void config_tls_try(struct config_parser *parser);

/* Checks the entry's value and stores it. False: the problem was reported. */
bool config_value_take(struct config_parser *parser,
                       const struct config_key *key,
                       const struct config_entry *entry);
/* True: the value leaves a NOT_YET or REFUSED key without effect. */
bool config_value_harmless(const struct config_key *key, const char *value);
void config_value_print(const struct config *config,
                        const struct config_key *key, struct buf *out);
/* A whole decimal or 0x number. */
bool config_value_int(const char *text, int64_t *value);

/* Adds a server.N entry to config->servers. */
void config_votes_take(struct config_parser *parser,
                       const struct config_entry *entry);
void config_server_take(struct config_parser *parser,
                        const struct config_entry *entry);
/* Adds a migrateFrom.server.N entry to config->sources. */
void config_source_take(struct config_parser *parser,
                        const struct config_entry *entry);
/* Gives the host, without brackets, if the whole text is one; else NULL. */
char *config_server_host(const char *text);
/* Reports an error or a warning about the server line with this index. */
void config_server_report(struct config_parser *parser, bool error,
                          size_t index, const char *what);
/* Server lines by number: server.0, whose id is the highest, comes first. */
const struct server_line *config_server_shown(const struct config *config,
                                              size_t index);
/* Prints a server line as in zoo.cfg, without the end of the line; any stands
 * for a client address that was not given. */
void config_server_print(const struct server_line *line, const char *any,
                         struct buf *out);

/* KEY=TEXT, as a properties file has it. */
void config_text_print(const char *key, struct slice text, struct buf *out);
/* For types LINES and PROVIDER. */
/* True if the text is a SHA-1 hash in base64. */
bool config_is_sha1(struct slice text);
/* Replaces *lines. */
bool config_administrators_take(struct config_parser *parser, char **lines,
                                const struct config_entry *entry);
bool config_lines_take(struct config_parser *parser, char **lines,
                       const struct config_entry *entry);
void config_lines_print(const char *family, const char *lines, struct buf *out);
bool config_provider_take(struct config_parser *parser, uint32_t *providers,
                          const struct config_entry *entry);
void config_provider_print(uint32_t providers, struct buf *out);

/* Checks the keys about SASL and required schemes against one another. */
void config_sasl_join(struct config_parser *parser);
/* Reads the jaas.conf, if there is one. */
void config_sasl_read(struct config_parser *parser);
/* The same from its bytes. */
void config_sasl_take(struct config_parser *parser, struct slice bytes);

/* Adds the entries of dynamicConfigFile, if there is one. */
void config_dynamic_split(struct config_parser *parser);
/* Checks the servers before it is known which of them we are. */
void config_ensemble_join(struct config_parser *parser);
/* Finds out which server we are, by dataDir/myid or because there is one, and
 * applies its line. */
void config_ensemble_settle(struct config_parser *parser);

#endif
