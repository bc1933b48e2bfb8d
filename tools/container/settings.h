/* The environment of a container, and the settings of a zoo.cfg that it means.
 * Pure: the caller reads the files that variables name. */
#ifndef CORRAL_TOOLS_CONTAINER_SETTINGS_H
#define CORRAL_TOOLS_CONTAINER_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"

/* ZooKeeper's images. Each is a bit, so that they make sets. */
enum image {
    IMAGE_NONE = 0,
    IMAGE_OFFICIAL = 1,
    IMAGE_BITNAMI = 2,
    IMAGE_CONFLUENT = 4,
};
/* The image of a set that has exactly one, else IMAGE_NONE. */
enum image image_only(unsigned images);

struct settings_input {
    char *const *environment; /* NAME=VALUE; the last one is NULL */
    /* Gives the text of the file that NAME_FILE names; NULL: *why, which is
     * static, says the reason. */
    char *(*read_file)(void *arg, const char *path, const char **why);
    /* An error stops the start; what is no error belongs into the log. */
    void (*report)(void *arg, bool error, const char *line);
    void *arg; /* of both */
    /* Files often have variables of several images. Then the volumes tell: see
     * volumes.h. */
    enum image mounted_for, filled_by;
    bool official_in_use; /* Corral has data in the official image's /data */
};

struct settings {
    const struct settings_input *input; /* while they are read */
    struct variable *variables;
    size_t variables_count, variables_capacity;
    struct setting *items;
    size_t items_count, items_capacity;
    const char *config_dir; /* of a zoo.cfg that is mounted; borrowed */
    char *my_id;            /* NULL: not given */
    bool given;             /* some variable sets a key of the zoo.cfg */
    size_t errors;
    /* The contents of SETTINGS_JAAS_FILE and SETTINGS_SECRET_FILE, or empty. */
    struct buf jaas, secrets;
};

#define SETTINGS_JAAS_FILE "jaas.conf"
#define SETTINGS_SECRET_FILE "quorum.secret"
#define SETTINGS_CONFIG_DIR "/conf"
#define SETTINGS_BITNAMI_CONFIG_DIR "/opt/bitnami/zookeeper/conf"
#define SETTINGS_BLANKS " \t\r\n"

/* Reads the whole environment: images.c. The caller finishes the settings, also
 * when there are errors. Keys and values are checked by config_read(). */
void settings_read(struct settings *settings,
                   const struct settings_input *input);
void settings_finish(struct settings *settings);
/* Appends the zoo.cfg. dir has the jaas.conf and the secrets. before, the file
 * as it was, has the members if they were changed since it was written. */
void settings_print(const struct settings *settings, const char *dir,
                    struct slice before, struct buf *out);
const char *settings_find(const struct settings *settings, const char *key);
/* Are there servers, but none with this number? */
bool settings_lack_server(const struct settings *settings, const char *number);

/* ---- for those who read the variables of an image ---- */

/* Takes the variables, but sets nothing yet. */
void settings_begin(struct settings *settings,
                    const struct settings_input *input);

/* Both take the text, which is the heap's. */
void settings_error(struct settings *settings, char *line);
void settings_note(struct settings *settings, char *line);

bool settings_has(const struct settings *settings, const char *name);
/* As settings_get(), but the variable does not count as used. */
const char *settings_peek(const struct settings *settings, const char *name,
                          const char *standard);
/* The value of a variable, or standard if it is not set or empty. */
const char *settings_get(struct settings *settings, const char *name,
                         const char *standard);
/* Is it yes, true or 1? What is not their contrary either is an error. */
bool settings_is_yes(struct settings *settings, const char *name);
/* The next variable that nobody has asked for and that begins with prefix: from
 * 0 on. NULL: there are no more. */
const char *settings_next(const struct settings *settings, const char *prefix,
                          size_t *at);
/* Names those that nobody has asked for. */
void settings_note_unused(struct settings *settings);

/* A later value replaces an earlier one, as in a zoo.cfg. */
void settings_set(struct settings *settings, const char *key,
                  struct slice value);
void settings_set_text(struct settings *settings, const char *key,
                       const char *value);
/* Sets server.N, of which a variable has only one. */
void settings_set_server(struct settings *settings, const char *name,
                         const char *key, struct slice value);
/* Sets key to the value of a variable, which has one line. */
void settings_take(struct settings *settings, const char *name,
                   const char *key);

/* A variable that sets one key. */
struct settings_row {
    const char *name, *key;
    const char *standard; /* the image's own value; NULL: ZooKeeper's */
    bool is_switch;       /* yes, no, true, false, 1 or 0 */
};
void settings_take_rows(struct settings *settings,
                        const struct settings_row *rows, size_t count);
#define SETTINGS_TAKE_ROWS(settings, rows) \
    settings_take_rows((settings), (rows), sizeof(rows) / sizeof((rows)[0]))
/* Java's options, of which -Dzookeeper.KEY=VALUE and some others are keys of a
 * zoo.cfg. */
void settings_take_java_options(struct settings *settings, const char *name);
/* A level as Java's log libraries name it, perhaps with ",APPENDER" behind. */
void settings_take_level(struct settings *settings, const char *name);

/* Takes what is before the next of separators. False: the text ends. */
bool settings_take_word(const char **text, const char *separators,
                        struct slice *word);

#endif
