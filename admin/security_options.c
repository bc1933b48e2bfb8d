/* Parses the TLS and SASL options and environment variables of the command-line
 * tools. */
#include "admin/security_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array_size.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"

static void set_tls(struct security_options *access, enum corral_tls tls)
{
    access->options.tls = tls;
    access->tls_chosen = true;
}

/* Parses the value of --sasl, which is MECHANISM or MECHANISM:USER. */
static bool set_sasl(struct security_options *access, const char *text)
{
    char *colon;

    mem_free(access->mechanism);
    access->mechanism = mem_copy_text(text);
    colon = strchr(access->mechanism, ':');
    if (colon != NULL) {
        *colon = '\0';
    }
    access->options.sasl = access->mechanism;
    access->options.sasl_user = colon == NULL ? NULL : colon + 1;
    return true;
}

static void wipe_and_free(char *secret)
{
    if (secret != NULL) {
        explicit_bzero(secret, strlen(secret));
        mem_free(secret);
    }
}

static void replace_password(char **password, const char *text)
{
    wipe_and_free(*password);
    *password = mem_copy_text(text);
}

/* Reads a password from the first line of a file. On failure, returns false
 * with the reason in access->why. */
static bool read_password(struct security_options *access, const char *path,
                          char **password)
{
    struct buf line = {0};
    const char *why;
    int err = text_file_read_first_line(path, &line, &why);

    if (err == 0) {
        replace_password(password, (const char *)line.data);
    } else if (err == ERR_NOT_FOUND) {
        (void)snprintf(access->why, sizeof(access->why),
                       "password file %.128s is empty", path);
    } else {
        (void)snprintf(access->why, sizeof(access->why),
                       "cannot read password file %.128s: %s", path, why);
    }
    buf_wipe(&line);
    return err == 0;
}

/* Returns a copy of name that access owns. The original may be freed first, as
 * the words of a line of the corral shell are. */
static const char *keep_name(struct security_options *access,
                             enum security_option option, const char *name)
{
    mem_free(access->names[option]);
    access->names[option] = mem_copy_text(name);
    access->is_explicit[option] = true;
    return access->names[option];
}

/* Returns the path of a file in the directory, unless the option has named
 * another file. access owns the result. */
static const char *default_file(struct security_options *access,
                                enum security_option option,
                                const char *directory, const char *name)
{
    if (!access->is_explicit[option]) {
        mem_free(access->names[option]);
        access->names[option] = text_printf("%s/%s", directory, name);
    }
    return access->names[option];
}

static bool set_tls_dir(struct security_options *access, const char *directory)
{
    struct corral_options *options = &access->options;

    if (directory[0] == '\0') {
        (void)snprintf(access->why, sizeof(access->why),
                       "--tls-dir must not be empty");
        return false;
    }
    options->tls_ca =
        default_file(access, ACCESS_TLS_CA, directory, TLS_DIR_CA);
    if (!access->is_explicit[ACCESS_TLS_CERT]) {
        options->tls_cert =
            default_file(access, ACCESS_TLS_CERT, directory, TLS_DIR_CERT);
        options->tls_key =
            default_file(access, ACCESS_TLS_KEY, directory, TLS_DIR_KEY);
        access->has_directory_key = !access->is_explicit[ACCESS_TLS_KEY];
    }
    return true;
}

bool security_set_option(struct security_options *access,
                         enum security_option option, const char *value)
{
    struct corral_options *options = &access->options;

    switch (option) {
        case ACCESS_TLS:
            set_tls(access, CORRAL_TLS_ON);
            return true;
        case ACCESS_TLS_ANY_NAME:
            set_tls(access, CORRAL_TLS_ANY_NAME);
            return true;
        case ACCESS_TLS_INSECURE:
            set_tls(access, CORRAL_TLS_INSECURE);
            return true;
        case ACCESS_TLS_DIR:
            if (!set_tls_dir(access, value)) {
                return false;
            }
            break;
        case ACCESS_TLS_CA:
            options->tls_ca = keep_name(access, option, value);
            break;
        case ACCESS_TLS_CERT:
            options->tls_cert = keep_name(access, option, value);
            if (access->has_directory_key) {
                options->tls_key =
                    NULL; /* It belongs to another certificate. */
            }
            break;
        case ACCESS_TLS_KEY:
            options->tls_key = keep_name(access, option, value);
            access->has_directory_key = false;
            break;
        case ACCESS_TLS_PASSWORD:
            if (!read_password(access, value, &access->tls_password)) {
                return false;
            }
            options->tls_password = access->tls_password;
            break;
        case ACCESS_SASL:
            return set_sasl(access, value);
        case ACCESS_SASL_PASSWORD:
            if (!read_password(access, value, &access->sasl_password)) {
                return false;
            }
            options->sasl_password = access->sasl_password;
            return true;
        case ACCESS_SASL_KEYTAB:
            options->sasl_keytab = keep_name(access, option, value);
            return true;
        case ACCESS_SASL_SERVICE:
            options->sasl_service = keep_name(access, option, value);
            return true;
        case ACCESS_OPTIONS:
            return true;
    }
    /* Specifying a TLS file implicitly enables TLS. */
    if (!access->tls_chosen) {
        options->tls = CORRAL_TLS_ON;
    }
    return true;
}

void security_options_deinit(struct security_options *access)
{
    wipe_and_free(access->tls_password);
    wipe_and_free(access->sasl_password);
    mem_free(access->mechanism);
    for (size_t i = 0; i < ACCESS_OPTIONS; i++) {
        wipe_and_free(access->variables[i]);
        mem_free(access->names[i]);
    }
    *access = (struct security_options){.tls_chosen = false};
}

/* Falls back to a password from the environment if one is needed and no option
 * supplied it. */
struct corral_options
security_client_options(const struct security_options *access)
{
    struct corral_options options = access->options;

    if (options.tls_cert != NULL && options.tls_password == NULL) {
        options.tls_password = access->variables[ACCESS_TLS_PASSWORD];
    }
    if (options.sasl_user != NULL && options.sasl_keytab == NULL &&
        options.sasl_password == NULL) {
        options.sasl_password = access->variables[ACCESS_SASL_PASSWORD];
    }
    return options;
}

bool security_defaults_to_plaintext(const struct security_options *access)
{
    return access->options.tls == CORRAL_TLS_OFF && !access->tls_chosen;
}

void security_prompt_for_password(struct security_options *access)
{
    const struct corral_options options = security_client_options(access);
    char prompt[128];
    char *typed;

    if (options.sasl == NULL || strcasecmp(options.sasl, "DIGEST-MD5") != 0 ||
        options.sasl_user == NULL || options.sasl_password != NULL ||
        isatty(STDIN_FILENO) != 1) {
        return;
    }
    (void)snprintf(prompt, sizeof(prompt),
                   "Password for %.64s: ", options.sasl_user);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): only the main thread prompts */
    typed = getpass(prompt);
    if (typed != NULL) {
        replace_password(&access->sasl_password, typed);
        access->options.sasl_password = access->sasl_password;
        access->has_typed_password = true;
        explicit_bzero(typed, strlen(typed));
    }
}

/* ---- environment variables ---- */

static const char *const modes[] = {
    [CORRAL_TLS_OFF] = "off",
    [CORRAL_TLS_ON] = "on",
    [CORRAL_TLS_ANY_NAME] = "any-name",
    [CORRAL_TLS_INSECURE] = "insecure",
};

const char *security_tls_mode_name(enum corral_tls mode)
{
    return modes[mode];
}

bool security_set_tls_mode(struct security_options *access, const char *name,
                           const char *text)
{
    for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
        if (strcmp(text, modes[i]) == 0) {
            set_tls(access, (enum corral_tls)i);
            return true;
        }
    }
    (void)snprintf(access->why, sizeof(access->why),
                   "invalid %s value \"%.64s\": expected on, off, "
                   "any-name or insecure",
                   name, text);
    return false;
}

/* The supported environment variables. Passwords are only saved for
 * security_client_options(), whereas the other variables are applied
 * immediately. */
static const struct {
    const char *name;
    enum security_option option;
} variables[] = {
    {"CORRAL_TLS", ACCESS_TLS},
    {"CORRAL_TLS_DIR", ACCESS_TLS_DIR},
    {"CORRAL_TLS_CA", ACCESS_TLS_CA},
    {"CORRAL_TLS_CERT", ACCESS_TLS_CERT},
    {"CORRAL_TLS_KEY", ACCESS_TLS_KEY},
    {"CORRAL_TLS_PASSWORD", ACCESS_TLS_PASSWORD},
    {"CORRAL_SASL", ACCESS_SASL},
    {"CORRAL_SASL_KEYTAB", ACCESS_SASL_KEYTAB},
    {"CORRAL_SASL_SERVICE", ACCESS_SASL_SERVICE},
    {"CORRAL_SASL_PASSWORD", ACCESS_SASL_PASSWORD},
};
#define VARIABLES ARRAY_SIZE(variables)

/* Applies variables[i], whose value is in the environment variable `name`. */
static bool read_variable(struct security_options *access, size_t i,
                          const char *name)
{
    enum security_option option = variables[i].option;
    char *value = text_copy_env(name);

    access->variables[option] = value;
    if (value == NULL || value[0] == '\0' || option == ACCESS_TLS_PASSWORD ||
        option == ACCESS_SASL_PASSWORD) {
        return true;
    }
    return option == ACCESS_TLS ? security_set_tls_mode(access, name, value)
                                : security_set_option(access, option, value);
}

bool security_read_inherited(struct security_options *access, const char *group,
                             bool *found)
{
    bool known = true;

    for (size_t i = 0; i < VARIABLES; i++) {
        if (text_starts_with(variables[i].name, group) &&
            access->variables[variables[i].option] != NULL) {
            return true;
        }
    }
    for (size_t i = 0; known && i < VARIABLES; i++) {
        if (text_starts_with(variables[i].name, group)) {
            char *name = security_inherited_name(variables[i].name);

            known = read_variable(access, i, name);
            *found |= access->variables[variables[i].option] != NULL;
            mem_free(name);
        }
    }
    return known;
}

char *security_inherited_name(const char *name)
{
    return text_printf(INHERITED_PREFIX "%s", name + strlen("CORRAL_"));
}

bool security_read_environment(struct security_options *access)
{
    bool known = true;

    for (size_t i = 0; known && i < VARIABLES; i++) {
        known = read_variable(access, i, variables[i].name);
    }
    /* Let --tls-dir on the command line override the variables. */
    memset(access->is_explicit, 0, sizeof(access->is_explicit));
    return known;
}

bool security_is_env_variable(const char *item)
{
    struct slice name = slice_make(item, strcspn(item, "="));

    for (size_t i = 0; i < VARIABLES; i++) {
        if (slice_equal_text(name, variables[i].name)) {
            return true;
        }
    }
    return text_starts_with(item, INHERITED_PREFIX);
}
