/* Builds the configuration for SASL client authentication from jaas.conf and
 * validates the related zoo.cfg keys. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "server/config/config_internal.h"
#include "server/config/jaas.h"
#include "server/config/rules.h"

#define DIGEST_MODULE "org.apache.zookeeper.server.auth.DigestLoginModule"
#define KERBEROS_MODULE "com.sun.security.auth.module.Krb5LoginModule"
#define PROVIDERS "org.apache.zookeeper.server.auth."
#define USER_PREFIX "user_"

void config_sasl_deinit(struct config_sasl *sasl)
{
    for (size_t i = 0; i < sasl->users_count; i++) {
        mem_free(sasl->users[i].name);
        mem_free(sasl->users[i].password);
    }
    mem_free(sasl->users);
    mem_free(sasl->file);
    mem_free(sasl->section);
    mem_free(sasl->super_password);
    mem_free(sasl->super_users);
    mem_free(sasl->rules_text);
    name_rules_free(sasl->rules);
    mem_free(sasl->principal);
    mem_free(sasl->keytab);
    *sasl = (struct config_sasl){0};
}

/* ---- zoo.cfg keys ---- */

bool config_lines_append(struct config_parser *parser, char **lines,
                         const struct config_entry *entry)
{
    size_t len = *lines == NULL ? 0 : strlen(*lines);
    size_t more = strlen(entry->value);

    if (config_has_control_char(entry->value)) {
        config_error(parser, entry->line,
                     "%s: the value contains control characters", entry->key);
        return false;
    }
    if (more == 0) {
        return true;
    }
    *lines = mem_realloc(*lines, len + more + 2);
    memcpy(*lines + len, entry->value, more);
    memcpy(*lines + len + more, "\n", 2);
    return true;
}

/* Prints each line of `lines` under a numbered key, such as superUser.1 for the
 * pattern superUser.X. Prints nothing for the plain key superUser, because its
 * values are included in the numbered keys. */
void config_lines_print(const char *family, const char *lines, struct buf *out)
{
    size_t stem = strlen(family) - 1;
    unsigned number = 1;

    if (family[stem] != 'X' || lines == NULL) {
        return;
    }
    for (const char *line = lines; *line != '\0';
         line = strchr(line, '\n') + 1) {
        char key[CONFIG_KEY_MAX];

        (void)snprintf(key, sizeof(key), "%.*s%u", (int)stem, family, number++);
        config_text_print(key, slice_make(line, strcspn(line, "\n")), out);
    }
}

/* ZooKeeper's authentication providers. The digest and ip providers are always
 * enabled, so they have no flag. */
static const struct {
    const char *scheme, *class;
    uint32_t provider;
} providers_known[] = {
    {"sasl", PROVIDERS "SASLAuthenticationProvider", CONFIG_SASL_PROVIDER},
    {"x509", PROVIDERS "X509AuthenticationProvider", CONFIG_X509_PROVIDER},
    {"digest", PROVIDERS "DigestAuthenticationProvider", 0},
    {"ip", PROVIDERS "IPAuthenticationProvider", 0},
    {"ensemble", PROVIDERS "EnsembleAuthenticationProvider",
     CONFIG_ENSEMBLE_PROVIDER},
};
#define PROVIDERS_COUNT ARRAY_SIZE(providers_known)

bool config_add_provider(struct config_parser *parser, uint32_t *providers,
                         const struct config_entry *entry)
{
    for (size_t i = 0; i < PROVIDERS_COUNT; i++) {
        if (strcmp(entry->value, providers_known[i].class) == 0) {
            *providers |= providers_known[i].provider;
            return true;
        }
    }
    if (entry->value[0] == '\0') {
        return true;
    }
    config_error(
        parser, entry->line,
        strstr(entry->value, "X509ZNodeGroupAclProvider") != NULL
            ? "%s: X509ZNodeGroupAclProvider is not supported; use "
              "X509AuthenticationProvider and list certificate names in ACLs"
            : "%s: custom Java classes are not supported; only ZooKeeper's "
              "built-in sasl, x509, digest, ip and ensemble providers are "
              "available",
        entry->key);
    return false;
}

void config_provider_print(uint32_t providers, struct buf *out)
{
    for (size_t i = 0; i < PROVIDERS_COUNT; i++) {
        if ((providers & providers_known[i].provider) != 0) {
            buf_printf(out, "authProvider.%s=%s\n", providers_known[i].scheme,
                       providers_known[i].class);
        }
    }
}

/* Returns true for a known scheme that gives a client an identity. */
static bool is_identity_scheme(struct slice name)
{
    for (size_t i = 0; i < PROVIDERS_COUNT; i++) {
        if (slice_equal_text(name, providers_known[i].scheme)) {
            return providers_known[i].provider != CONFIG_ENSEMBLE_PROVIDER;
        }
    }
    return false;
}

/* Warns if every client can satisfy the required scheme. */
static void warn_about_open_scheme(struct config_parser *parser,
                                   struct slice name)
{
    const char *cause =
        slice_equal_text(name, "ip") ? "every client has an IP address"
        : slice_equal_text(name, "digest") && parser->config->digest_enabled
            ? "any user name and password are accepted"
            : NULL;

    if (cause != NULL) {
        config_warning(parser,
                       config_key_line_number(parser, "enforce.auth.schemes"),
                       "enforce.auth.schemes: the %.*s scheme admits every "
                       "client that can connect, because %s; list only sasl or "
                       "x509, or protect the znodes with ACLs",
                       (int)name.len, (const char *)name.ptr, cause);
    }
}

static void check_schemes(struct config_parser *parser, const char *schemes)
{
    size_t len;

    for (const char *name = schemes; *name != '\0';
         name += len + (name[len] != '\0' ? 1 : 0)) {
        len = strcspn(name, ", ");
        if (len > 0 && !is_identity_scheme(slice_make(name, len))) {
            config_error(parser,
                         config_key_line_number(parser, "enforce.auth.schemes"),
                         "enforce.auth.schemes: expected a comma-separated "
                         "list of digest, ip, sasl or x509");
            return;
        }
        warn_about_open_scheme(parser, slice_make(name, len));
    }
}

static void parse_auth_to_local(struct config_parser *parser)
{
    struct config_sasl *sasl = &parser->config->sasl;
    const char *why;

    if (sasl->rules_text == NULL) {
        return;
    }
    sasl->rules = name_rules_parse(sasl->rules_text, &why);
    if (sasl->rules == NULL) {
        config_error(parser,
                     config_key_line_number(parser, "security.auth_to_local"),
                     "security.auth_to_local: invalid rule: expected %s", why);
    }
}

void config_sasl_validate(struct config_parser *parser)
{
    struct config *config = parser->config;
    bool sasl_alone = config->sasl_required;

    parse_auth_to_local(parser);
    if (config->sasl_required) {
        mem_free(config->schemes_required);
        config->schemes_required = mem_copy_text("sasl");
    } else if (!config->schemes_enforced) {
        mem_free(config->schemes_required);
        config->schemes_required = NULL;
    } else if (config->schemes_required == NULL) {
        config_error(parser,
                     config_key_line_number(parser, "enforce.auth.enabled"),
                     "enforce.auth.enabled requires enforce.auth.schemes (for "
                     "example, sasl)");
    } else {
        check_schemes(parser, config->schemes_required);
        sasl_alone = strcmp(config->schemes_required, "sasl") == 0;
    }
    if (config->sasl.file == NULL && sasl_alone) {
        config_error(
            parser,
            config_key_line_number(parser, config->sasl_required
                                               ? "sessionRequireClientSASLAuth"
                                               : "enforce.auth.schemes"),
            "SASL authentication is required but not configured, so no client "
            "can connect: set " CONFIG_JAAS_KEY
            " to the path of the JAAS file");
    } else if (config->sasl.file == NULL &&
               (config->providers & CONFIG_SASL_PROVIDER) != 0) {
        config_warning(parser, 0,
                       "SASLAuthenticationProvider: clients cannot "
                       "authenticate until " CONFIG_JAAS_KEY
                       " is set to the path of the JAAS file; corrald itself "
                       "does not read JVMFLAGS");
    }
}

/* ---- jaas.conf ---- */

static void replace_text(char **text, const char *with)
{
    mem_free(*text);
    *text = mem_copy_text(with);
}

static void add_user(struct config_sasl *sasl, const char *name,
                     const char *password)
{
    sasl->users = mem_grow(sasl->users, &sasl->users_capacity,
                           sasl->users_count + 1, sizeof(*sasl->users));
    sasl->users[sasl->users_count++] =
        (struct config_sasl_user){mem_copy_text(name), mem_copy_text(password)};
}

/* Orders users by name, and users with the same name by their position in the
 * file. */
static int compare_users(const void *left, const void *right)
{
    const struct config_sasl_user *const *a = left, *const *b = right;
    int order = strcmp((*a)->name, (*b)->name);

    return order != 0 ? order : *a < *b ? -1 : 1;
}

/* Merges users with the same name. As in Java, the last password is used. The
 * user keeps the position of the first occurrence. */
static void merge_duplicate_users(struct config_sasl *sasl)
{
    size_t count = sasl->users_count, left = 0;
    struct config_sasl_user **sorted =
        MEM_ARRAY(struct config_sasl_user *, count);

    for (size_t i = 0; i < count; i++) {
        sorted[i] = &sasl->users[i];
    }
    if (count > 0) {
        qsort(sorted, count, sizeof(struct config_sasl_user *), compare_users);
    }
    for (size_t i = count; i > 1; i--) {
        struct config_sasl_user *user = sorted[i - 2], *later = sorted[i - 1];

        if (strcmp(user->name, later->name) == 0) {
            mem_free(user->password);
            mem_free(later->name);
            user->password = later->password;
            *later = (struct config_sasl_user){NULL, NULL};
        }
    }
    mem_free(sorted);
    for (size_t i = 0; i < count; i++) {
        if (sasl->users[i].name != NULL) {
            sasl->users[left++] = sasl->users[i];
        }
    }
    sasl->users_count = left;
}

static const char *module_option(const struct jaas_module *module,
                                 const char *name)
{
    const char *value = NULL;

    for (size_t i = 0; i < module->options_count; i++) {
        if (strcmp(module->options[i].name, name) == 0) {
            value = module->options[i].value;
        }
    }
    return value;
}

static void apply_kerberos_module(struct config_parser *parser,
                                  const struct jaas_module *module)
{
    struct config_sasl *sasl = &parser->config->sasl;
    const char *principal = module_option(module, "principal");
    const char *keytab = module_option(module, "keyTab");
    const char *uses = module_option(module, "useKeyTab");
    const char *slash = principal == NULL ? NULL : strchr(principal, '/');
    char shown[CONFIG_SANITIZED_SIZE];

    if (uses == NULL || strcasecmp(uses, "true") != 0) {
        config_error(parser, module->line,
                     "Krb5LoginModule: useKeyTab=true and keyTab are required");
    } else if (slash == NULL || slash == principal) {
        config_error(
            parser, module->line,
            "Krb5LoginModule: invalid principal \"%s\": expected "
            "zookeeper/HOST@REALM",
            config_sanitize(principal == NULL ? "" : principal, shown));
    } else if (keytab != NULL &&
               access(jaas_strip_file_prefix(keytab), R_OK) != 0) {
        config_error(parser, module->line, "cannot read keyTab %s: %s",
                     config_sanitize(keytab, shown), errno_text(errno));
    } else {
        replace_text(&sasl->principal, principal);
        if (keytab != NULL) {
            replace_text(&sasl->keytab, jaas_strip_file_prefix(keytab));
        }
    }
}

/* The known options of Java's login modules, including client options that
 * often appear in the same file. */
static const char options_known[] =
    "username password debug useKeyTab keyTab principal storeKey "
    "useTicketCache "
    "ticketCache renewTGT doNotPrompt isInitiator refreshKrb5Config "
    "useFirstPass "
    "tryFirstPass storePass clearPass";

/* Warns about empty passwords and unknown options. Java silently ignores a
 * misspelled option such as "usr_bob" or "keytab". */
static void check_module_options(struct config_parser *parser,
                                 const struct jaas_module *module)
{
    char shown[CONFIG_SANITIZED_SIZE];

    for (size_t i = 0; i < module->options_count; i++) {
        const struct jaas_option *module_option = &module->options[i];
        bool user =
            strncmp(module_option->name, USER_PREFIX, strlen(USER_PREFIX)) == 0;

        if (user && module_option->value[0] == '\0') {
            config_warning(parser, module->line,
                           "%s has an empty password, so anyone can "
                           "authenticate as this user",
                           config_sanitize(module_option->name, shown));
        } else if (!user &&
                   !text_has_word(options_known, module_option->name)) {
            config_warning(
                parser, module->line,
                "login module option %s is not recognized and has no effect",
                config_sanitize(module_option->name, shown));
        }
    }
}

/* Applies one login module. Like ZooKeeper, accepts users from a module of any
 * class, such as Kafka's PlainLoginModule. */
static void apply_login_module(struct config_parser *parser,
                               const struct jaas_module *module)
{
    struct config_sasl *sasl = &parser->config->sasl;
    size_t users = sasl->users_count;
    char shown[CONFIG_SANITIZED_SIZE];

    for (size_t i = 0; i < module->options_count; i++) {
        const char *name = module->options[i].name;

        if (strncmp(name, USER_PREFIX, strlen(USER_PREFIX)) == 0) {
            add_user(sasl, name + strlen(USER_PREFIX),
                     module->options[i].value);
        }
    }
    if (strcmp(module->class, KERBEROS_MODULE) == 0 ||
        strcmp(module->class, DIGEST_MODULE) == 0) {
        check_module_options(parser, module);
    }
    if (strcmp(module->class, KERBEROS_MODULE) == 0) {
        apply_kerberos_module(parser, module);
    } else if (strcmp(module->class, DIGEST_MODULE) != 0 &&
               sasl->users_count == users) {
        config_error(
            parser, module->line,
            "login module %s is not supported; replace it with " DIGEST_MODULE
            " or " KERBEROS_MODULE,
            config_sanitize(module->class, shown));
    }
}

/* Returns true if a JAAS file without a section for clients merely disables
 * SASL for clients, as in ZooKeeper. */
static bool is_server_section_optional(const struct config_parser *parser)
{
    const struct config *config = parser->config;

    return (parser->jaas_is_shared || config->quorum_sasl) &&
           config->sasl.section == NULL &&
           (config->schemes_required == NULL ||
            !text_has_word(config->schemes_required, "sasl"));
}

static void apply_server_section(struct config_parser *parser,
                                 const struct jaas *jaas)
{
    struct config_sasl *sasl = &parser->config->sasl;
    const char *section = sasl->section != NULL ? sasl->section : "Server";
    size_t errors = parser->errors, line = 0;
    char shown[CONFIG_SANITIZED_SIZE];

    for (size_t i = 0; i < jaas->count; i++) {
        if (strcmp(jaas->modules[i].section, section) == 0) {
            line = jaas->modules[i].line;
            apply_login_module(parser, &jaas->modules[i]);
        }
    }
    merge_duplicate_users(sasl);
    if (line == 0 && is_server_section_optional(parser)) {
        config_warning(parser, 0,
                       "the file has no section Server, so clients cannot "
                       "authenticate with SASL");
        mem_free(sasl->file);
        sasl->file = NULL;
    } else if (line == 0) {
        config_error(parser, 0,
                     "section %s is missing or has no login module (set "
                     "sasl.serverconfig to use another section)",
                     config_sanitize(section, shown));
    } else if (sasl->users_count == 0 && sasl->principal == NULL &&
               sasl->super_password == NULL && parser->errors == errors) {
        config_error(parser, line,
                     "no users are defined: DigestLoginModule requires "
                     "user_NAME=\"PASSWORD\" for each user");
    }
}

void config_sasl_parse_jaas(struct config_parser *parser, struct slice bytes)
{
    struct buf text = {0};
    struct jaas jaas;

    if (config_text_decode(parser, bytes, &text)) {
        if (jaas_parse(buf_bytes(&text), &jaas) == 0) {
            config_quorum_auth_apply(parser, &jaas);
            apply_server_section(parser, &jaas);
        } else {
            config_error(parser, jaas.error_line, "%s", jaas.error);
        }
        jaas_deinit(&jaas);
    }
    buf_wipe(&text);
}

void config_sasl_read(struct config_parser *parser)
{
    struct config_sasl *sasl = &parser->config->sasl;
    const char *name = parser->name;
    struct buf bytes = {0};
    char *path;
    char shown[CONFIG_SANITIZED_SIZE];

    if (sasl->file == NULL) {
        return;
    }
    path = mem_copy_text(jaas_strip_file_prefix(sasl->file));
    if (text_file_read_raw(path, CONFIG_FILE_MAX, &bytes) != 0) {
        config_error(parser, config_key_line_number(parser, CONFIG_JAAS_KEY),
                     CONFIG_JAAS_KEY " %s: %s", config_sanitize(path, shown),
                     errno_text(errno));
    } else {
        parser->name = path;
        config_sasl_parse_jaas(parser, buf_bytes(&bytes));
        parser->name = name;
    }
    mem_free(path);
    buf_wipe(&bytes);
}

static void log_config_problem(void *arg, bool error, const char *text)
{
    (void)arg;
    (void)error;
    log_single_field(LOG_WARN, "config", "text", text);
}

static char *copy_text_or_null(const char *text)
{
    return text == NULL ? NULL : mem_copy_text(text);
}

int config_sasl_reload(const struct config_sasl *sasl,
                       struct config_sasl *fresh)
{
    struct config config = {
        .sasl = {.file = copy_text_or_null(sasl->file),
                 .section = copy_text_or_null(sasl->section),
                 .super_password = copy_text_or_null(sasl->super_password),
                 .super_users = copy_text_or_null(sasl->super_users),
                 .rules_text = copy_text_or_null(sasl->rules_text),
                 .remove_host = sasl->remove_host,
                 .remove_realm = sasl->remove_realm}};
    struct config_parser parser = {
        .config = &config, .name = sasl->file, .report = log_config_problem};

    parse_auth_to_local(&parser);
    config_sasl_read(&parser);
    if (parser.errors > 0) {
        config_sasl_deinit(&config.sasl);
    }
    *fresh = config.sasl;
    return parser.errors > 0 ? ERR_INVALID : 0;
}
