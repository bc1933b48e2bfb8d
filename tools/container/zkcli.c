/* Translates the TLS and SASL settings of ZooKeeper's Java client into corral's
 * environment variables, and runs "corral _zkcli". A variable of corral that is
 * already set takes precedence. */
#include "tools/container/zkcli.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>

#include "base/array_size.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "io/tls/tls.h"
#include "server/config/jaas.h"
#include "tools/container/env_files.h"
#include "tools/container/environment.h"
#include "tools/container/prepare.h"
#include "tools/container/program.h"
#include "tools/container/properties.h"

#define KAFKA_FILE_OPTION "-zk-tls-config-file"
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

/* Stores the password from the file that STORE.passwordPath names as the
 * property STORE.password. Returns false after printing an error. */
static bool read_password_file(struct properties *properties, const char *store)
{
    char *path_key = text_printf("zookeeper.ssl.%s.passwordPath", store);
    char *key = text_printf("zookeeper.ssl.%s.password", store);
    const char *path = properties_get(properties, path_key), *why = "";
    struct buf line = {0};
    bool valid =
        path == NULL || text_file_read_first_line(path, &line, &why) == 0;

    if (!valid) {
        (void)fprintf(stderr, "zkCli.sh: cannot read %s: %s (correct %s)\n",
                      path, why, path_key);
    } else if (path != NULL) {
        properties_set(properties, key, buf_text(&line));
    }
    buf_wipe(&line);
    mem_free(key);
    mem_free(path_key);
    return valid;
}

/* Selects the trusted CAs. corral has no password for a trust store, so it
 * inherits a PEM copy of a protected store. Returns false after printing an
 * error. */
static bool apply_trust_store(const struct properties *properties)
{
    struct tls_store store = {
        .file = properties_get(properties, "zookeeper.ssl.trustStore.location"),
        .password =
            properties_get(properties, "zookeeper.ssl.trustStore.password")};
    struct buf why = {0};
    char *path;
    int fd;

    if (store.file == NULL) { /* Java then uses the trust store of the JVM. */
        store.file = properties_get(properties, "javax.net.ssl.trustStore");
        store.password =
            properties_get(properties, "javax.net.ssl.trustStorePassword");
    }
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

/* Prints an error and returns true if a property requests a revocation check,
 * which the script would otherwise skip silently. */
static bool requests_revocation_check(const struct properties *properties)
{
    static const char *const keys[] = {
        "zookeeper.ssl.crl", "zookeeper.ssl.crl.enable", "zookeeper.ssl.ocsp",
        "zookeeper.ssl.ocsp.enable"};

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        if (property_is(properties, keys[i], "true")) {
            (void)fprintf(stderr,
                          "zkCli.sh: %s is not supported (remove it, and list "
                          "revoked keys in revoked.txt)\n",
                          keys[i]);
            return true;
        }
    }
    return false;
}

/* Returns false after printing an error. */
static bool apply_tls(struct properties *properties)
{
    const char *key_store;

    if (!property_is(properties, "zookeeper.client.secure", "true") &&
        !property_is(properties, "zookeeper.ssl.client.enable", "true")) {
        return true;
    }
    if (requests_revocation_check(properties) ||
        !read_password_file(properties, "keyStore") ||
        !read_password_file(properties, "trustStore")) {
        return false;
    }
    key_store = properties_get(properties, "zookeeper.ssl.keyStore.location");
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

/* quotes is true for a variable that the JVM splits itself. */
static void add_variable(struct properties *properties, const char *name,
                         bool quotes)
{
    char *options = prepare_get_variable(name);

    if (options != NULL) {
        properties_add_options(properties, options, quotes);
    }
    mem_free(options);
}

/* Adds the properties of a file in which the TLS settings may have Kafka's
 * names. Returns false after printing an error. */
static bool read_kafka_file(struct properties *properties, const char *path)
{
    static const struct {
        const char *kafka, *zookeeper;
    } names[] = {
        {"zookeeper.ssl.client.enable", "zookeeper.client.secure"},
        {"zookeeper.ssl.keystore.location", "zookeeper.ssl.keyStore.location"},
        {"zookeeper.ssl.keystore.password", "zookeeper.ssl.keyStore.password"},
        {"zookeeper.ssl.truststore.location",
         "zookeeper.ssl.trustStore.location"},
        {"zookeeper.ssl.truststore.password",
         "zookeeper.ssl.trustStore.password"}};
    struct properties file = {0};
    bool valid = properties_read_file(&file, path);
    const char *algorithm = properties_find(
        &file, "zookeeper.ssl.endpoint.identification.algorithm");

    buf_append(&properties->pairs, buf_bytes(&file.pairs));
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const char *value = properties_find(&file, names[i].kafka);

        if (value != NULL) {
            properties_set(properties, names[i].zookeeper, value);
        }
    }
    if (algorithm != NULL) {
        properties_set(properties, "zookeeper.ssl.hostnameVerification",
                       strcasecmp(algorithm, "HTTPS") == 0 ? "true" : "false");
    }
    properties_deinit(&file);
    return valid;
}

/* Applies the JVM options, which include those in the named variables, and then
 * each properties file that an option in args names. Returns false after
 * printing an error. */
static bool apply_settings(const char *const *variables,
                           const char *const *args)
{
    struct properties properties = {0};
    bool valid = true;

    add_variable(&properties, "JAVA_TOOL_OPTIONS", true);
    add_variable(&properties, "JDK_JAVA_OPTIONS", true);
    for (; *variables != NULL; variables++) {
        add_variable(&properties, *variables, false);
    }
    add_variable(&properties, "_JAVA_OPTIONS", true);
    for (; valid && args[0] != NULL && args[1] != NULL; args++) {
        if (strcmp(args[0], "-client-configuration") == 0) {
            valid = properties_read_file(&properties, args[1]);
        } else if (strcmp(args[0], KAFKA_FILE_OPTION) == 0) {
            valid = read_kafka_file(&properties, args[1]);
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
    size_t count = 0, used = option != NULL ? 3 : 2;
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
    words = MEM_ARRAY(const char *, used + count + 1);
    words[0] = "corral";
    words[1] = "_zkcli";
    words[2] = option;
    for (size_t i = 0; i < count; i++) {
        /* Kafka accepts this option anywhere, even after the command. */
        if (strcmp(args[i], KAFKA_FILE_OPTION) == 0 && i + 1 < count) {
            i++;
        } else {
            words[used++] = args[i];
        }
    }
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
    return exec_shell((const char *[]){"KAFKA_HEAP_OPTS",
                                       "KAFKA_JVM_PERFORMANCE_OPTS",
                                       "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS",
                                       "KAFKA_OPTS", NULL},
                      "-server", args);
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
