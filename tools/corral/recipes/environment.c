/* Builds the environment of a command, including the connection settings. */
#include "tools/corral/recipes/environment.h"

#include <limits.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"

struct environment {
    char **items; /* owned */
    size_t count, capacity;
};

static void wipe_and_free(char *item)
{
    explicit_bzero(item, strlen(item));
    mem_free(item);
}

/* Removes the variable whose name is in `name`, which may end with "=VALUE". */
static void unset_variable(struct environment *env, const char *name)
{
    size_t len = strcspn(name, "="), kept = 0;

    for (size_t i = 0; i < env->count; i++) {
        if (strncmp(env->items[i], name, len) == 0 &&
            env->items[i][len] == '=') {
            wipe_and_free(env->items[i]);
        } else {
            env->items[kept++] = env->items[i];
        }
    }
    env->count = kept;
}

/* Takes ownership of item. */
static void append_item(struct environment *env, char *item)
{
    env->items =
        mem_grow(env->items, &env->capacity, env->count + 1, sizeof(char *));
    env->items[env->count++] = item;
}

/* Sets a variable, or removes it if value is NULL. */
static void set_variable(struct environment *env, const char *name,
                         const char *value)
{
    unset_variable(env, name);
    if (value != NULL) {
        append_item(env, text_printf("%s=%s", name, value));
    }
}

/* Makes the path absolute, because the command may change its directory. */
static void set_path(struct environment *env, const char *name,
                     const char *path)
{
    char directory[PATH_MAX];

    if (path == NULL || path[0] == '/' ||
        getcwd(directory, sizeof(directory)) == NULL) {
        set_variable(env, name, path);
    } else {
        unset_variable(env, name);
        append_item(env, text_printf("%s=%s/%s", name, directory, path));
    }
}

/* Passes a security option in its inherited variable, and removes the ordinary
 * variable, which would take precedence. */
static void pass_option(struct environment *env, const char *name,
                        const char *value, bool is_path)
{
    char *inherited = security_inherited_name(name);

    unset_variable(env, name);
    (is_path ? set_path : set_variable)(env, inherited, value);
    mem_free(inherited);
}

static void set_credentials(struct environment *env, const struct cli *cli)
{
    struct buf text = {0};

    for (size_t i = cli->auths_first; i < cli->auths_count; i++) {
        buf_printf(&text, "%s%s:%s", text.len > 0 ? "\n" : "",
                   cli->auths[i].scheme, cli->auths[i].cert);
    }
    pass_option(env, "CORRAL_AUTH", buf_text(&text), false);
    buf_wipe(&text);
}

static void set_tls(struct environment *env,
                    const struct corral_options *options)
{
    pass_option(env, "CORRAL_TLS", security_tls_mode_name(options->tls), false);
    unset_variable(env, "CORRAL_TLS_DIR");
    pass_option(env, "CORRAL_TLS_CA", options->tls_ca, true);
    pass_option(env, "CORRAL_TLS_CERT", options->tls_cert, true);
    pass_option(env, "CORRAL_TLS_KEY", options->tls_key, true);
    pass_option(env, "CORRAL_TLS_PASSWORD", options->tls_password, false);
}

static void set_sasl(struct environment *env,
                     const struct corral_options *options)
{
    char *login = options->sasl_user == NULL
                      ? NULL
                      : text_printf("%s:%s", options->sasl, options->sasl_user);

    pass_option(env, "CORRAL_SASL", login != NULL ? login : options->sasl,
                false);
    pass_option(env, "CORRAL_SASL_PASSWORD", options->sasl_password, false);
    pass_option(env, "CORRAL_SASL_KEYTAB", options->sasl_keytab, true);
    pass_option(env, "CORRAL_SASL_SERVICE", options->sasl_service, false);
    mem_free(login);
}

/* Returns true if the job inherits security options from this process. */
static bool passes_options(const struct cli *cli)
{
    return cli != NULL &&
           (cli->auth_option_given || cli->tls_option_given ||
            cli->sasl_option_given || cli->access.has_typed_password);
}

static void set_connection(struct environment *env, const struct cli *cli)
{
    const struct corral_options options = security_client_options(&cli->access);

    if (cli->servers_option_given || cli->operator_link != NULL) {
        set_variable(env, "CORRAL_SERVERS", cli->hosts);
    }
    if (cli->operator_requested) {
        set_path(env, "CORRAL_SOCKET", cli->socket_path);
    }
    if (passes_options(cli)) {
        set_variable(env, INHERITED_PREFIX "SERVERS", cli->hosts);
    }
    if (cli->auth_option_given) {
        set_credentials(env, cli);
    }
    if (cli->tls_option_given) {
        set_tls(env, &options);
    }
    if (cli->sasl_option_given || cli->access.has_typed_password) {
        set_sasl(env, &options);
    }
}

char **job_environment_create(const struct cli *cli,
                              const struct job_options *options)
{
    struct environment env = {.items = NULL};

    for (char **old = environ; *old != NULL; old++) {
        /* The options of an enclosing corral may be for other servers. */
        if (passes_options(cli) && text_starts_with(*old, INHERITED_PREFIX)) {
            continue;
        }
        if (options->hides_variable == NULL || !options->hides_variable(*old)) {
            append_item(&env, mem_copy_text(*old));
        }
    }
    if (cli != NULL) {
        set_connection(&env, cli);
    }
    for (char *const *extra = options->extra_env;
         extra != NULL && *extra != NULL; extra++) {
        unset_variable(&env, *extra);
        append_item(&env, mem_copy_text(*extra));
    }
    append_item(&env, NULL);
    return env.items;
}

void job_environment_free(char **env)
{
    for (char **item = env; *item != NULL; item++) {
        wipe_and_free(*item);
    }
    mem_free(env);
}
