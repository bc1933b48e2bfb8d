/* Parses and applies the per-user configuration file. */
#include "tools/corral/settings.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin/config_file.h"
#include "base/duration.h"
#include "base/mem.h"
#include "base/parse.h"
#include "base/portable.h"
#include "base/text_file.h"
#include "client-lib/net/hosts.h"
#include "client-lib/net/operator_password.h"
#include "tools/corral/names.h"
#include "tools/corral/output.h"
#include "tools/corral/text.h"
#include "tools/corral/user_files.h"

/* The keys are applied in this order. Those from KEY_TLS on apply only to the
 * file's servers, and those from KEY_AUTH_FILE on are credentials. */
enum key {
    KEY_SERVERS,
    KEY_TIMEOUT,
    KEY_TLS_DIR, /* Only supplies defaults for other keys. */
    KEY_TLS,
    KEY_TLS_CA,
    KEY_AUTH_FILE,
    KEY_TLS_CERT,
    KEY_TLS_KEY,
    KEY_TLS_PASSWORD,
    KEY_SASL,
    KEY_SASL_PASSWORD,
    KEY_SASL_KEYTAB,
    KEY_SASL_SERVICE,
    KEY_COUNT
};

static const struct {
    const char *name;
    bool is_path;
    enum security_option option; /* Used only for the TLS and SASL keys. */
} keys[KEY_COUNT] = {
    [KEY_SERVERS] = {"servers", false, ACCESS_OPTIONS},
    [KEY_TIMEOUT] = {"timeout", false, ACCESS_OPTIONS},
    [KEY_TLS_DIR] = {"tls-dir", true, ACCESS_TLS_DIR},
    [KEY_TLS] = {"tls", false, ACCESS_TLS},
    [KEY_TLS_CA] = {"tls-ca", true, ACCESS_TLS_CA},
    [KEY_AUTH_FILE] = {"auth-file", true, ACCESS_OPTIONS},
    [KEY_TLS_CERT] = {"tls-cert", true, ACCESS_TLS_CERT},
    [KEY_TLS_KEY] = {"tls-key", true, ACCESS_TLS_KEY},
    [KEY_TLS_PASSWORD] = {"tls-password-file", true, ACCESS_TLS_PASSWORD},
    [KEY_SASL] = {"sasl", false, ACCESS_SASL},
    [KEY_SASL_PASSWORD] = {"sasl-password-file", true, ACCESS_SASL_PASSWORD},
    [KEY_SASL_KEYTAB] = {"sasl-keytab", true, ACCESS_SASL_KEYTAB},
    [KEY_SASL_SERVICE] = {"sasl-service", false, ACCESS_SASL_SERVICE},
};

struct cli_settings {
    char *path;              /* NULL if the user has no home directory. */
    char *values[KEY_COUNT]; /* NULL if the key is not in the file. */
    unsigned lines[KEY_COUNT];
    int timeout_ms;
    char *inherited_servers; /* CORRAL_INHERITED_SERVERS, or NULL. */
    bool has_applied_credentials;
    bool asks_for_tls;
};

/* ---- parsing ---- */

/* Makes error messages start with this line of the file, or removes that prefix
 * if line is 0. */
static void set_error_location(struct cli *cli, unsigned line)
{
    mem_free(cli->error_prefix);
    cli->error_prefix =
        line == 0 ? NULL : text_printf("%s:%u: ", cli->settings->path, line);
}

static int report_unknown_key(const struct cli *cli, const char *name)
{
    const char *closest = NULL;
    size_t best = SIZE_MAX;

    /* Do not print arbitrary text, which may be a misplaced secret. */
    if (name[strspn(name, "abcdefghijklmnopqrstuvwxyz"
                          "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_")] != '\0' ||
        name[0] == '\0') {
        return cli_error(cli, CLI_USAGE, "invalid line: expected KEY = VALUE");
    }
    for (size_t i = 0; i < KEY_COUNT; i++) {
        size_t distance = cli_suggestion_distance(name, keys[i].name);

        if (distance < best) {
            best = distance;
            closest = keys[i].name;
        }
    }
    return closest != NULL
               ? cli_error(cli, CLI_USAGE,
                           "unknown key \"%.64s\" (did you mean %s?)", name,
                           closest)
               : cli_error(cli, CLI_USAGE,
                           "unknown key \"%.64s\" (see 'corral help "
                           "configuration')",
                           name);
}

static int validate_value(struct cli *cli, enum key key, const char *value)
{
    struct hosts *hosts;
    const char *why;
    int64_t ms;

    if (value[0] == '\0') {
        return cli_error(cli, CLI_USAGE, "missing value for %s",
                         keys[key].name);
    }
    if (value[0] == '"' || value[0] == '\'') {
        return cli_error(cli, CLI_USAGE, "the value of %s must not be quoted",
                         keys[key].name);
    }
    if (strstr(value, " #") != NULL || strstr(value, "\t#") != NULL) {
        return cli_error(cli, CLI_USAGE, "a comment must be on its own line");
    }
    if (key == KEY_SERVERS) {
        if (hosts_create(value, &hosts, &why) != 0) {
            return cli_error_about(cli, CLI_USAGE, why, value);
        }
        hosts_destroy(hosts);
    } else if (key == KEY_TIMEOUT) {
        if (!duration_parse(value, INT_MAX, &ms) || ms == 0) {
            return cli_error_about(cli, CLI_USAGE, CLI_INVALID_TIMEOUT, value);
        }
        cli->settings->timeout_ms = (int)ms;
    } else if (key == KEY_TLS) {
        struct security_options scratch = {.tls_chosen = false};

        if (!security_set_tls_mode(&scratch, "tls", value)) {
            return cli_error(cli, CLI_USAGE, "%s", scratch.why);
        }
    }
    return CLI_OK;
}

static int parse_line(struct cli *cli, struct slice line, unsigned number)
{
    struct cli_settings *settings = cli->settings;
    struct slice before = parse_until(line, '=');
    char *name, *value;
    size_t key = 0;
    int status;

    if (before.len == line.len) {
        return cli_error(cli, CLI_USAGE, "invalid line: expected KEY = VALUE");
    }
    name = text_copy(slice_trim(before));
    value = text_copy(slice_trim(slice_after(line, before.len + 1)));
    while (key < KEY_COUNT && strcmp(name, keys[key].name) != 0) {
        key++;
    }
    if (key == KEY_COUNT) {
        status = report_unknown_key(cli, name);
    } else if (settings->values[key] != NULL) {
        status = cli_error(cli, CLI_USAGE, "%s is already set on line %u", name,
                           settings->lines[key]);
    } else {
        status = validate_value(cli, (enum key)key, value);
        settings->values[key] = keys[key].is_path
                                    ? cli_resolve_path(value, settings->path)
                                    : mem_copy_text(value);
        settings->lines[key] = number;
    }
    mem_free(name);
    mem_free(value);
    return status;
}

static void set_default_file(struct cli_settings *settings, enum key key,
                             const char *name)
{
    if (settings->values[key] == NULL) {
        settings->values[key] =
            text_printf("%s/%s", settings->values[KEY_TLS_DIR], name);
        settings->lines[key] = settings->lines[KEY_TLS_DIR];
    }
}

/* Converts tls-dir into the keys of its files, because the CA and the
 * credentials are subject to different rules. */
static void expand_tls_dir(struct cli_settings *settings)
{
    set_default_file(settings, KEY_TLS_CA, TLS_DIR_CA);
    if (settings->values[KEY_TLS_CERT] == NULL) {
        set_default_file(settings, KEY_TLS_CERT, TLS_DIR_CERT);
        set_default_file(settings, KEY_TLS_KEY, TLS_DIR_KEY);
    }
}

static int read_file(struct cli *cli)
{
    struct cli_settings *settings = cli->settings;
    struct buf text = {0};
    struct slice rest, line;
    struct stat info;
    const char *why;
    bool required;
    int status = CLI_OK;

    settings->path = config_file_path(&required);
    if (settings->path == NULL) {
        return CLI_OK;
    }
    if (stat(settings->path, &info) == 0) {
        why = config_file_check_permissions(&info);
    } else if (required) {
        why = errno_text(errno);
    } else {
        /* This includes an inaccessible home directory, as after su(1). */
        return CLI_OK;
    }
    if (why != NULL || text_file_read(settings->path, CONFIG_FILE_SIZE_MAX,
                                      &text, &why) != 0) {
        status = cli_error(cli, CLI_USAGE,
                           "cannot use the configuration file %.512s: %s",
                           settings->path, why);
    }
    rest = buf_bytes(&text);
    settings->asks_for_tls = config_text_asks_for_tls(rest);
    for (unsigned number = 1; status == CLI_OK && text_next_line(&rest, &line);
         number++) {
        line = slice_trim(line);
        if (line.len > 0 && line.ptr[0] != '#') {
            set_error_location(cli, number);
            status = parse_line(cli, line, number);
        }
    }
    if (settings->values[KEY_TLS_DIR] != NULL) {
        expand_tls_dir(settings);
    }
    buf_wipe(&text);
    return status;
}

/* ---- applying ---- */

/* Returns true if the command line or the environment overrides the key. A
 * certificate or SASL user from there also overrides the file's key and
 * password, which belong to another identity. */
static bool is_overridden(const struct cli *cli, enum key key)
{
    const struct security_options *access = &cli->access;
    const struct corral_options *given = &access->options;

    switch (key) {
        case KEY_TLS:
            /* The file must not disable or weaken what the options imply. */
            return access->tls_chosen || given->tls_ca != NULL ||
                   (given->tls != CORRAL_TLS_OFF &&
                    strcmp(cli->settings->values[key], "off") == 0);
        case KEY_TLS_CA:
            return given->tls_ca != NULL;
        case KEY_AUTH_FILE:
            return cli->auth_given;
        case KEY_TLS_CERT:
            return given->tls_cert != NULL;
        case KEY_TLS_KEY:
            return given->tls_cert != NULL || given->tls_key != NULL;
        case KEY_TLS_PASSWORD:
            return given->tls_cert != NULL || given->tls_key != NULL ||
                   given->tls_password != NULL ||
                   access->variables[ACCESS_TLS_PASSWORD] != NULL;
        case KEY_SASL:
            return given->sasl != NULL;
        case KEY_SASL_PASSWORD:
        case KEY_SASL_KEYTAB:
            return given->sasl != NULL || given->sasl_password != NULL ||
                   given->sasl_keytab != NULL ||
                   access->variables[ACCESS_SASL_PASSWORD] != NULL;
        case KEY_SASL_SERVICE:
            return given->sasl_service != NULL;
        default:
            return false;
    }
}

static int apply_key(struct cli *cli, enum key key)
{
    const char *value = cli->settings->values[key];

    set_error_location(cli, cli->settings->lines[key]);
    if (key == KEY_AUTH_FILE) {
        return cli_read_auth_file(cli, value);
    }
    return (key == KEY_TLS
                ? security_set_tls_mode(&cli->access, "tls", value)
                : security_set_option(&cli->access, keys[key].option, value))
               ? CLI_OK
               : cli_error(cli, CLI_USAGE, "%s", cli->access.why);
}

static int apply_security_settings(struct cli *cli, enum cli_settings_use use)
{
    struct cli_settings *settings = cli->settings;
    const char *servers = settings->values[KEY_SERVERS] != NULL
                              ? settings->values[KEY_SERVERS]
                              : CLI_DEFAULT_HOSTS;
    bool matches = cli_hosts_are_subset(cli->hosts, servers);
    bool wanted[KEY_COUNT] = {false};
    int status = CLI_OK;

    /* Decide first, because applying one key would seem to override others. */
    for (size_t key = KEY_TLS; key < KEY_COUNT; key++) {
        wanted[key] =
            settings->values[key] != NULL && !is_overridden(cli, (enum key)key);
    }
    for (size_t key = KEY_TLS; key < KEY_COUNT && status == CLI_OK; key++) {
        bool is_credential = key >= KEY_AUTH_FILE;

        if (!wanted[key]) {
            continue;
        }
        if (!matches) {
            cli->unused_config = settings->path;
        } else if (is_credential && use != CLI_SETTINGS_ALL) {
            /* Omitting a client certificate must not also turn TLS off. */
            if (key == KEY_TLS_CERT && !cli->access.tls_chosen) {
                cli->access.options.tls = CORRAL_TLS_ON;
            }
        } else {
            cli->permitted_hosts = servers;
            settings->has_applied_credentials |= is_credential;
            status = apply_key(cli, (enum key)key);
        }
    }
    /* Let --tls-dir on a later line of the shell override the file. */
    memset(cli->access.is_explicit, 0, sizeof(cli->access.is_explicit));
    return status;
}

/* Applies the security options of the corral that runs this process, if they
 * are for the selected servers. They then count as this process's options. Sets
 * *found if it applies any. */
static int apply_inherited_options(struct cli *cli, bool *found)
{
    char *servers = text_copy_env(INHERITED_PREFIX "SERVERS");
    const char *auths = getenv(INHERITED_PREFIX "AUTH");
    bool tls = false, sasl = false;

    cli->settings->inherited_servers = servers;
    if (servers == NULL || !cli_hosts_are_subset(cli->hosts, servers)) {
        return CLI_OK;
    }
    if ((!cli->tls_option_given &&
         !security_read_inherited(&cli->access, "CORRAL_TLS", &tls)) ||
        (!cli->sasl_option_given &&
         !security_read_inherited(&cli->access, "CORRAL_SASL", &sasl))) {
        return cli_error(cli, CLI_USAGE, "%s", cli->access.why);
    }
    cli->tls_option_given |= tls;
    cli->sasl_option_given |= sasl;
    *found = tls || sasl;
    if (auths == NULL || cli->auth_given) {
        return CLI_OK;
    }
    *found = cli->auth_option_given = true;
    return cli_parse_credentials(cli, auths);
}

/* Applies the inherited options, and then the file's security settings. */
static int apply_scoped_settings(struct cli *cli, enum cli_settings_use use)
{
    bool inherits = false;
    int status = use == CLI_SETTINGS_ALL
                     ? apply_inherited_options(cli, &inherits)
                     : CLI_OK;

    if (status == CLI_OK) {
        status = apply_security_settings(cli, use);
    }
    if (inherits) {
        cli->settings->has_applied_credentials = true;
        /* Only the selected servers are known to be in both lists. */
        cli->permitted_hosts = cli->permitted_hosts != NULL
                                   ? cli->hosts
                                   : cli->settings->inherited_servers;
    }
    return status;
}

static int apply_file(struct cli *cli, enum cli_settings_use use)
{
    struct cli_settings *settings = cli->settings;
    int status;

    if (settings != NULL) {
        bool conflicts = use == CLI_SETTINGS_NONE
                             ? cli->permitted_hosts != NULL
                             : use == CLI_SETTINGS_NO_CREDENTIALS &&
                                   settings->has_applied_credentials;

        return !conflicts
                   ? CLI_OK
                   : cli_error(
                         cli, CLI_USAGE,
                         "cannot run this command in the corral shell, which "
                         "has loaded credentials or TLS settings from %.512s "
                         "that the command must not use (run it outside the "
                         "corral shell)",
                         cli->settings->inherited_servers != NULL ||
                                 settings->path == NULL
                             ? "its environment or configuration file"
                             : settings->path);
    }
    if (use == CLI_SETTINGS_NONE) {
        cli->refuses_passwords = security_defaults_to_plaintext(&cli->access) &&
                                 config_file_asks_for_tls();
        return CLI_OK;
    }
    settings = cli->settings = MEM_NEW(struct cli_settings);
    status = read_file(cli);
    if (status == CLI_OK) {
        if (!cli->hosts_given && settings->values[KEY_SERVERS] != NULL) {
            cli->hosts = settings->values[KEY_SERVERS];
        }
        if (!cli->timeout_given && settings->timeout_ms > 0) {
            cli->timeout_ms = settings->timeout_ms;
        }
        /* The operator socket may belong to other servers than the file's. */
        if (!cli->operator_requested) {
            status = apply_scoped_settings(cli, use);
            cli->refuses_passwords =
                security_defaults_to_plaintext(&cli->access) &&
                settings->asks_for_tls;
        }
    }
    set_error_location(cli, 0);
    return status;
}

int cli_settings_apply(struct cli *cli, enum cli_settings_use use)
{
    int status = apply_file(cli, use);

    operator_password_set_protected(
        security_defaults_to_plaintext(&cli->access));
    return status;
}

void cli_settings_free(struct cli *cli)
{
    if (cli->settings == NULL) {
        return;
    }
    for (size_t key = 0; key < KEY_COUNT; key++) {
        mem_free(cli->settings->values[key]);
    }
    mem_free(cli->settings->inherited_servers);
    mem_free(cli->settings->path);
    mem_free(cli->settings);
    cli->settings = NULL;
    cli->permitted_hosts = cli->unused_config = NULL;
}
