/* Decides which settings a member sends to a joining server (corrald --join),
 * and reads and edits the text of a zoo.cfg without applying it. */
#ifndef CORRAL_SERVER_CONFIG_SHARING_H
#define CORRAL_SERVER_CONFIG_SHARING_H

#include "base/buf.h"

struct config;
struct server_line;

enum config_sharing {
    CONFIG_UNCLASSIFIED, /* an unknown or unsupported key, which is not sent */
    CONFIG_MACHINE,      /* describes one machine, and is not sent */
    CONFIG_SHARED,       /* the member's value replaces the local value */
    CONFIG_FALLBACK,     /* the member's value applies if no local one is set */
    CONFIG_PASSWORD      /* only the name of the key is sent */
};

enum config_sharing config_key_sharing(const char *name);
bool config_key_is_path(const char *name);
/* Returns true if the key's value must not be printed. */
bool config_key_is_secret(const char *name);

/* Appends the settings for a joining server in zoo.cfg format: the keys that
 * the file sets and that are not CONFIG_MACHINE, and the effective timeouts.
 * The machine keys myid, clientPort and clientPortAddress, and the server.N
 * line of a standalone server, describe this server.
 * standalone_line is the server.N line of a standalone server, or NULL. */
void config_format_shared(const struct config *config,
                          const struct server_line *standalone_line,
                          struct buf *out);

struct config_setting {
    char *key, *value; /* an alias is replaced by the key's usual name */
};

struct config_settings {
    struct config_setting *items;
    size_t count, capacity;
};

/* Splits text into its settings, without validating the keys or values. Returns
 * false after printing a syntax error that refers to the file as name. The
 * caller must call config_settings_deinit() in either case. */
bool config_settings_parse(struct slice text, const char *name,
                           struct config_settings *settings);
void config_settings_deinit(struct config_settings *settings);
void config_settings_add(struct config_settings *settings, const char *key,
                         const char *value);
/* Returns the value of the key, or NULL if the key is not set. */
const char *config_settings_get(const struct config_settings *settings,
                                const char *key);
/* Appends the settings in zoo.cfg format. */
void config_settings_print(const struct config_settings *settings,
                           struct buf *out);
/* Appends a copy of the zoo.cfg text in which the lines that set one of the
 * keys in `keys` are comments. */
void config_comment_out(struct slice text, const struct config_settings *keys,
                        struct buf *out);
/* Returns true if text contains a control character, which no value may
 * contain. */
bool config_has_control_char(const char *text);

#endif
