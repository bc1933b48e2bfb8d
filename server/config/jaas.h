/* A parser for Java's jaas.conf, which consists of sections of login modules
 * with options:
 *
 *     Server {
 *         org.apache.zookeeper.server.auth.DigestLoginModule required
 *             user_bob="secret";
 *     };
 *
 * The parser checks only the syntax and does not interpret any module. */
#ifndef CORRAL_SERVER_CONFIG_JAAS_H
#define CORRAL_SERVER_CONFIG_JAAS_H

#include "base/slice.h"

struct jaas_option {
    char *name, *value;
};

struct jaas_module {
    const char *section; /* one of jaas->sections */
    char *class;         /* the login module's Java class name */
    size_t line;
    struct jaas_option *options;
    size_t options_count, options_capacity;
};

struct jaas {
    /* the modules of all sections, in file order */
    struct jaas_module *modules;
    size_t count, capacity;
    /* the names of all sections, in file order */
    char **sections;
    size_t sections_count, sections_capacity;
    /* The location and description of a syntax error. The description never
     * quotes the file, which may contain secrets. */
    size_t error_line;
    const char *error;
};

/* Parses text, accepting Java's syntax and also unquoted numbers. On failure,
 * returns ERR_INVALID and sets jaas->error. The caller must always call
 * jaas_deinit(). */
int jaas_parse(struct slice text, struct jaas *jaas);
void jaas_deinit(struct jaas *jaas);
/* Returns the path of a JAAS file or a keytab without a file: prefix. Java also
 * accepts the forms file:/PATH and file:///PATH. */
const char *jaas_strip_file_prefix(const char *path);

#endif
