/* Translates the TLS and SASL settings of ZooKeeper's Java client into corral's
 * environment variables, and runs "corral _zkcli". A variable of corral that is
 * already set takes precedence. */
#include "tools/container/zkcli.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "io/tls/tls.h"
#include "server/config/jaas.h"
#include "tools/container/env_files.h"
#include "tools/container/environment.h"
#include "tools/container/prepare.h"
#include "tools/container/program.h"
#include "tools/container/properties.h"

#define JAAS_FILE_MAX ((size_t)1024 * 1024)

enum { EXIT_INVALID_INVOCATION = 2 };

static void set_default(const char *name, const char *value)
{
    if (value != NULL) {
        (void)setenv(name, value, 0);
    }
}

static bool property_is(const struct properties *properties, const char *key,
                        const char *expected)
{
    const char *value = properties_get(properties, key);

    return value != NULL && strcasecmp(value, expected) == 0;
}

/* ---- TLS ---- */

/* Selects the trusted CAs. corral has no password for a trust store, so it
 * inherits a PEM copy of a protected store. Returns false after printing an
 * error. */
static bool apply_trust_store(const struct properties *properties)
{
    const struct tls_store store = {
        .file = properties_get(properties, "zookeeper.ssl.trustStore.location"),
        .password =
            properties_get(properties, "zookeeper.ssl.trustStore.password")};
    struct buf why = {0};
    char *path;
    int fd;

    if (store.file == NULL || store.password == NULL ||
        getenv("CORRAL_TLS_CA") != NULL ||
        (fd = memfd_create("trust-store", 0)) < 0) {
        set_default("CORRAL_TLS_CA", store.file);
        return true;
    }
    if (tls_store_export_trusted(&store, fd, &why) != 0) {
        (void)fprintf(stderr, "zkCli.sh: cannot read the trust store %s\n",
                      buf_text(&why));
        buf_deinit(&why);
        return false;
    }
    path = text_printf("/proc/self/fd/%d", fd);
    set_default("CORRAL_TLS_CA", path);
    mem_free(path);
    return true;
}

/* Returns false after printing an error. */
static bool apply_tls(const struct properties *properties)
{
    const char *key_store =
        properties_get(properties, "zookeeper.ssl.keyStore.location");

    if (!property_is(properties, "zookeeper.client.secure", "true") &&
        !property_is(properties, "zookeeper.ssl.client.enable", "true")) {
        return true;
    }
    set_default(
        "CORRAL_TLS",
        property_is(properties, "zookeeper.ssl.hostnameVerification", "false")
            ? "any-name"
            : "on");
    if (key_store != NULL) {
        set_default("CORRAL_TLS_CERT", key_store);
        set_default(
            "CORRAL_TLS_PASSWORD",
            properties_get(properties, "zookeeper.ssl.keyStore.password"));
    }
    return apply_trust_store(properties);
}

/* ---- SASL ---- */

/* Selects a SASL mechanism unless one is selected already, and sets the
 * variable that holds the secret. user and secret may be NULL. */
static void use_login(const char *mechanism, const char *user,
                      const char *variable, const char *secret)
{
    char *login = user != NULL ? text_printf("%s:%s", mechanism, user)
                               : mem_copy_text(mechanism);

    if (getenv("CORRAL_SASL") == NULL) {
        set_default("CORRAL_SASL", login);
        set_default(variable, secret);
    }
    mem_free(login);
}

static void apply_bitnami_login(void)
{
    char *user = prepare_get_variable("ZOO_CLIENT_USER");
    char *password = prepare_get_variable("ZOO_CLIENT_PASSWORD");

    if (user != NULL && password != NULL) {
        use_login("DIGEST-MD5", user, "CORRAL_SASL_PASSWORD", password);
    }
    mem_free(user);
    mem_free(password);
}

static const char *module_option(const struct jaas_module *module,
                                 const char *name)
{
    for (size_t i = 0; i < module->options_count; i++) {
        if (strcmp(module->options[i].name, name) == 0) {
            return module->options[i].value;
        }
    }
    return NULL;
}

static void apply_login_module(const struct jaas_module *module)
{
    if (strstr(module->class, "Krb5LoginModule") != NULL) {
        use_login("GSSAPI", module_option(module, "principal"),
                  "CORRAL_SASL_KEYTAB", module_option(module, "keyTab"));
    } else if (module_option(module, "username") != NULL) {
        use_login("DIGEST-MD5", module_option(module, "username"),
                  "CORRAL_SASL_PASSWORD", module_option(module, "password"));
    }
}

/* Applies the client's section of the JAAS file. As in ZooKeeper, an unusable
 * file causes a warning, and the client continues without SASL. */
static void apply_jaas(const struct properties *properties)
{
    const char *file =
        properties_get(properties, "java.security.auth.login.config");
    const char *section =
        properties_get(properties, "zookeeper.sasl.clientconfig");
    struct buf text = {0};
    struct jaas jaas = {0};
    const char *why = NULL;

    if (file == NULL ||
        property_is(properties, "zookeeper.sasl.client", "false")) {
        return;
    }
    /* A second "=" tells Java to read no other JAAS file. */
    file = jaas_strip_file_prefix(file + (*file == '='));
    if (text_file_read(file, JAAS_FILE_MAX, &text, &why) != 0 ||
        jaas_parse(buf_bytes(&text), &jaas) != 0) {
        (void)fprintf(stderr,
                      "zkCli.sh: cannot read %s: %s; continuing without it\n",
                      file, jaas.error != NULL ? jaas.error : why);
    }
    for (size_t i = 0; jaas.error == NULL && i < jaas.count; i++) {
        if (strcmp(jaas.modules[i].section,
                   section != NULL ? section : "Client") == 0) {
            apply_login_module(&jaas.modules[i]);
            set_default(
                "CORRAL_SASL_SERVICE",
                properties_get(properties, "zookeeper.sasl.client.username"));
        }
    }
    jaas_deinit(&jaas);
    buf_wipe(&text);
}

/* ---- scripts ---- */

static void add_variable(struct properties *properties, const char *name)
{
    char *options = prepare_get_variable(name);

    if (options != NULL) {
        properties_add_options(properties, options);
    }
    mem_free(options);
}

/* Applies the JVM options in the named variables, and then each properties file
 * that an option in args names. Returns false after printing an error. */
static bool apply_settings(const char *const *variables,
                           const char *const *args)
{
    struct properties properties = {0};
    bool valid = true;

    for (; *variables != NULL; variables++) {
        add_variable(&properties, *variables);
    }
    for (; valid && args[0] != NULL && args[1] != NULL; args++) {
        if (strcmp(args[0], "-client-configuration") == 0 ||
            strcmp(args[0], "-zk-tls-config-file") == 0) {
            valid = properties_read_file(&properties, args[1]);
        }
    }
    valid = valid && apply_tls(&properties);
    apply_bitnami_login();
    apply_jaas(&properties);
    properties_deinit(&properties);
    return valid;
}

/* Executes the shell. option precedes args unless it is NULL. */
static int exec_shell(const char *const *variables, const char *option,
                      const char *const *args)
{
    size_t count = 0, first = option != NULL ? 3 : 2;
    const char **words;
    int status;

    env_files_set_caller("zkCli.sh", args[0]);
    environment_warn_if_incomplete();
    if (!apply_settings(variables, args)) {
        return EXIT_INVALID_INVOCATION;
    }
    while (args[count] != NULL) {
        count++;
    }
    words = MEM_ARRAY(const char *, first + count + 1);
    words[0] = "corral";
    words[1] = "_zkcli";
    words[2] = option;
    memcpy(words + first, args, count * sizeof(*args));
    status = program_exec(words);
    mem_free(words);
    return status;
}

int zkcli_run(const char *const *args)
{
    if (args[0] != NULL && strcmp(args[0], "--config") == 0 &&
        args[1] != NULL) {
        (void)setenv("ZOOCFGDIR", args[1], 1);
        args += 2;
    }
    return exec_shell((const char *[]){"CLIENT_JVMFLAGS", "JVMFLAGS", NULL},
                      NULL, args);
}

int zkcli_run_kafka_shell(const char *const *args)
{
    if (args[0] == NULL) {
        (void)puts("USAGE: zookeeper-shell zookeeper_host:port[/path] "
                   "[-zk-tls-config-file file] [args...]");
        return EXIT_FAILURE;
    }
    return exec_shell((const char *[]){"KAFKA_OPTS", NULL}, "-server", args);
}

int zkcli_run_cub(const char *const *args)
{
    struct buf output = {0};
    bool ready;

    if (args[0] == NULL || strcmp(args[0], "zk-ready") != 0 ||
        args[1] == NULL || args[2] == NULL || args[3] != NULL) {
        (void)fputs("usage: cub zk-ready HOST:PORT SECONDS\n", stderr);
        return EXIT_INVALID_INVOCATION;
    }
    /* The check only opens a session, so it needs no permissions. */
    ready = program_succeeds(
        (const char *[]){"corral", "_zkcli", "-server", args[1], "--timeout",
                         args[2], "-waitforconnection", "quit", NULL},
        &output);
    buf_deinit(&output);
    return ready ? EXIT_SUCCESS : EXIT_FAILURE;
}
