/* Translates a container's environment variables into zoo.cfg settings. This
 * module performs no I/O: the caller supplies callbacks that read files and
 * report problems. */
#ifndef CORRAL_TOOLS_CONTAINER_SETTINGS_H
#define CORRAL_TOOLS_CONTAINER_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/array_size.h"
#include "base/buf.h"

/* The supported ZooKeeper images. The values are bit flags, so that they can be
 * combined into a set. */
enum image {
    IMAGE_NONE = 0,
    IMAGE_OFFICIAL = 1,
    IMAGE_BITNAMI = 2,
    IMAGE_CONFLUENT = 4,
};
/* Returns the only image in the set, or IMAGE_NONE if the set does not contain
 * exactly one image. */
enum image image_if_unique(unsigned images);

struct settings_input {
    char *const *environment; /* NULL-terminated array of NAME=VALUE strings */
    /* The same after zookeeper-env.sh and java.env, or NULL without them. */
    char *const *after_files;
    bool on_host; /* The scripts run outside the image. */
    /* Returns the allocated contents of the file that a NAME_FILE variable
     * names. On failure, returns NULL and sets *why to a static message. */
    char *(*read_file)(void *arg, const char *path, const char **why);
    /* Reports a problem. An error prevents the server from starting, and
     * anything else should be logged as a warning. */
    void (*report)(void *arg, bool error, const char *line);
    void *arg; /* passed to read_file() and report() */
    /* The image that the mounted volumes suggest (mounted_for), and the image
     * that the existing data suggests (filled_by); see volumes.h. They help to
     * choose an image when variables of several images are set. */
    enum image mounted_for, filled_by;
    bool official_in_use; /* Corral has data in the official image's /data */
};

struct settings {
    const struct settings_input *input; /* valid only during settings_read() */
    struct variable *variables;
    size_t variables_count, variables_capacity;
    struct setting *items;
    size_t items_count, items_capacity;
    enum image image; /* the image that the variables were written for */
    /* The directory in which the user can mount a zoo.cfg. Not owned. */
    const char *config_dir;
    char *my_id; /* the server ID, or NULL if none was specified */
    bool given;  /* true if any variable sets a zoo.cfg key */
    size_t errors;
    /* The contents of SETTINGS_JAAS_FILE and SETTINGS_SECRET_FILE, or empty. */
    struct buf jaas, secrets;
};

#define SETTINGS_JAAS_FILE "jaas.conf"
#define SETTINGS_SECRET_FILE "quorum.secret"
#define SETTINGS_CONFIG_DIR "/conf"
#define SETTINGS_BITNAMI_CONFIG_DIR "/opt/bitnami/zookeeper/conf"
#define SETTINGS_BLANKS " \t\r\n"

/* Detects the image and translates the whole environment (see images.c). The
 * caller must call settings_deinit(), even after errors. Keys and values are
 * validated later by config_read(). */
void settings_read(struct settings *settings,
                   const struct settings_input *input);
void settings_deinit(struct settings *settings);
/* Appends the text of zoo.cfg to out. dir is the directory of the credentials
 * files, and before is the previous zoo.cfg. If before refers to a dynamic
 * configuration file, that file's membership is kept instead of the membership
 * from the variables. */
void settings_print(const struct settings *settings, const char *dir,
                    struct slice before, struct buf *out);
/* Appends a comment that identifies the membership in the variables. Returns
 * true if the previous zoo.cfg has the same comment. */
bool settings_print_members_mark(const struct settings *settings,
                                 struct slice before, struct buf *out);
/* Returns the value of a zoo.cfg key, or NULL if the key is not set. */
const char *settings_find(const struct settings *settings, const char *key);
/* Returns true if there are server.N settings, but none with this number. */
bool settings_server_is_missing(const struct settings *settings,
                                const char *number);

/* ---- helpers for the translators in images.h ---- */

/* Initializes settings and loads the variables, without setting any keys. */
void settings_init(struct settings *settings,
                   const struct settings_input *input);

/* These functions report an error or a warning. Both take ownership of line,
 * which must be allocated on the heap. */
void settings_report_error(struct settings *settings, char *line);
void settings_warn(struct settings *settings, char *line);

bool settings_has_variable(const struct settings *settings, const char *name);
/* Works like settings_get_variable(), but does not mark the variable as used.
 */
const char *settings_peek_variable(const struct settings *settings,
                                   const char *name, const char *default_value);
/* Returns the value of a variable and marks the variable as used. If it is
 * unset or empty, returns the given default. */
const char *settings_get_variable(struct settings *settings, const char *name,
                                  const char *default_value);
/* Returns true if the variable is "yes", "true" or "1", and false if it is
 * unset, "no", "false" or "0". For any other value, returns false and reports
 * an error, or a warning if false is the safe reading. */
bool settings_variable_is_true(struct settings *settings, const char *name);
/* Returns the name of the next variable, or NULL if there are no more. Set *at
 * to 0 before the first call. */
const char *settings_next_variable(const struct settings *settings, size_t *at);
/* Returns the name of the next unused variable that begins with prefix, or NULL
 * if there are no more. Set *at to 0 before the first call. */
const char *settings_next_unused_variable(const struct settings *settings,
                                          const char *prefix, size_t *at);
/* Reports a warning that lists all unused variables. */
void settings_warn_unused(struct settings *settings);

/* Sets a zoo.cfg key, replacing any earlier value. */
void settings_set(struct settings *settings, const char *key,
                  struct slice value);
void settings_set_text(struct settings *settings, const char *key,
                       const char *value);
/* Sets a server.N key, and reports an error if the key is already set. name is
 * the environment variable that the error message mentions. */
void settings_set_server(struct settings *settings, const char *name,
                         const char *key, struct slice value);
/* Sets a zoo.cfg key to the value of the named environment variable. Reports an
 * error if the value contains a line break. */
void settings_apply_variable(struct settings *settings, const char *name,
                             const char *key);

/* Maps an environment variable to a zoo.cfg key. */
struct settings_mapping {
    const char *name, *key;
    /* The image's default value, or NULL to use ZooKeeper's default. */
    const char *default_value;
    bool is_switch; /* The value is a boolean: yes, no, true, false, 1 or 0. */
};
void settings_apply_mappings(struct settings *settings,
                             const struct settings_mapping *rows, size_t count);
#define SETTINGS_APPLY_MAPPINGS(settings, rows) \
    settings_apply_mappings((settings), (rows), ARRAY_SIZE(rows))
/* Sets logLevel from a variable that contains a Log4j level, optionally
 * followed by ",APPENDER". */
void settings_apply_log_level(struct settings *settings, const char *name);

/* Returns the value of a variable in a NULL-terminated array of NAME=VALUE
 * strings, or NULL if the variable is unset or empty. */
const char *settings_lookup(char *const *environment, const char *name);
/* Stores the next token of *text in word and advances *text past it. Returns
 * false if there are no more tokens. */
bool settings_next_token(const char **text, const char *separators,
                         struct slice *word);

#endif
